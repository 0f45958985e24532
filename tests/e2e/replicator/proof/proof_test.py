#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: first
"""An auditor asks whether a bid was altered, and checks the answer without any node (docs/auditor/proof.md).
tests/unit/replicator/proof alters each byte of a proof that this test has made.
KEMBAR_KEEP_PROOF=DIR keeps a new one."""
import datetime
import hashlib
import os
import shutil
import time

from cluster import main
from documents_case import read
from proof_case import ProofCase, contents_of

BID, CHEAPER, OTHER = b"Rp 900 juta", b"Rp 850 juta", b"Rp 700 juta"


def seconds(text):
    return datetime.datetime.fromisoformat(text).timestamp()


class ProofTest(ProofCase):
    def test_was_this_bid_altered(self):
        cluster = self.start_institutions()
        self.start_agent(cluster)
        began = time.time()
        self.write("paket/1/penawaran.rhs", BID)
        self.write("paket/RAHASIA/penawaran.rhs", OTHER)
        self.write("paket/3/surat.pdf", b"surat")
        self.identical(cluster)
        early = self.proofs.prove("1", name="early.proof")
        self.assertEqual(self.proofs.told(early), {"paket/1/penawaran.rhs": ("present", [("own", None)])})
        held = seconds(self.proofs.verified(early)["documents"][0]["versions"][0]["held"])
        self.assertTrue(int(began) <= held <= time.time(), held)

        self.write("paket/1/penawaran.rhs", CHEAPER)
        os.remove(os.path.join(self.uploads, "paket/3/surat.pdf"))
        self.identical(cluster)
        deleted = self.proofs.prove("paket/3", name="deleted.proof")
        proof = self.proofs.prove("paket/1")
        of_jambi = self.proofs.prove("paket/1", "--at", "jambi", name="jambi.proof")
        self.assert_one_line_error(self.proofs.try_prove("paket/2"), "has no package paket/2")
        self.assert_one_line_error(self.proofs.try_prove("paket/1", name="."), "ordinary file", code=2)
        self.assertIn("checkpoint --keys | grep '^tebo.go.id/'",
                      self.proofs.try_prove("paket/3", name="other.proof").out)
        cluster.stop()

        self.assertEqual(self.proofs.told(deleted), {"paket/3/surat.pdf": ("deleted", [("own", "deleted")])})
        for one, maker in ((proof, "tebo.go.id/tebo"), (of_jambi, "jambi.go.id/jambi")):
            self.assertEqual(self.proofs.told(one),
                             {"paket/1/penawaran.rhs": ("present", [("own", "replaced"), ("own", None)])})
            self.assertEqual(self.proofs.verified(one)["made_by"], maker)
            self.assertEqual(self.proofs.verified(one)["signers"], ["jambi.go.id/jambi", "tebo.go.id/tebo"])
            for secret in (b"RAHASIA", b"paket/3", hashlib.sha256(OTHER).hexdigest().encode()):
                self.assertNotIn(secret, contents_of(one))
        self.assertEqual([self.proofs.has(proof, one) for one in (BID, CHEAPER, OTHER, b"")],
                         [True, True, False, False])
        self.assertFalse(self.proofs.has(early, CHEAPER))
        self.check_texts(proof)
        self.check_refusals(proof)
        if kept := os.environ.get("KEMBAR_KEEP_PROOF"):
            shutil.copy(proof, os.path.join(kept, "v1.proof"))
            shutil.copy(self.path("keys.txt"), os.path.join(kept, "v1.keys"))

    def check_texts(self, proof):
        bid = self.path("bid", BID)
        english = self.proofs.try_verify(proof, "--file", bid).out
        self.assertRegex(english, r"^Proven: \S+ is version 1 of 2 of paket/1/penawaran.rhs\..*\nATTENTION")
        for part in ("Replaced: 1.", "REPLACED on", "That nothing was left out.", hashlib.sha256(BID).hexdigest()):
            self.assertIn(part, english)
        self.assertNotIn("Their keys name none", english)
        for done, word in ((self.proofs.try_verify(proof, "--file", bid, language="id"), "DIGANTI pada"),
                           (self.proofs.try_verify(proof, "--file", proof, language="id"), "TIDAK TERBUKTI"),
                           (self.proofs.try_verify(bid, language="id"), "tidak sah")):
            self.assertIn(word, done.out + done.err)
            self.assertNotRegex(done.out + done.err, r"(?i)\b(the|is|was|not|it|that|and|of|on)\b")

    def check_refusals(self, proof):
        whole = read(proof)
        for mailed in (whole + b"\n", whole[:-1], whole.replace(b"\n", b"\r\n"), whole.decode().encode("utf-8-sig")):
            self.assertEqual(self.proofs.verified(self.path("mailed", mailed)), self.proofs.verified(proof))
        last = whole.rindex(b"record ")
        for altered in (whole[:last] + whole[whole.index(b"\n", last) + 1:], whole + b"x y\n", whole[:-3],
                        whole.replace(b"package paket/1", b"package paket/2")):
            self.assert_one_line_error(self.proofs.try_verify(self.path("altered", altered)), "was changed", code=1)
        self.assertEqual(self.proofs.try_verify(self.path("altered"), "--output", "json").json()["holds"], False)
        keys = read(self.path("keys.txt")).splitlines(keepends=True)
        self.path("own.txt", b"".join(key for key in keys if key.startswith(b"tebo.go.id/")))
        self.assert_one_line_error(self.proofs.try_verify(proof, keys="own.txt"), "two institutions", code=1)
        self.path("none.txt", "")
        self.assert_one_line_error(self.proofs.try_verify(proof, keys="none.txt"), "is not known", code=1)
        self.assert_one_line_error(self.proofs.try_verify(proof, keys="paket.proof"), "line 1", code=1)
        for missing in ("", self.path("absent"), self.folder):
            self.assertNotEqual(self.proofs.try_verify(proof, "--file", missing).code, 0, missing)

    def test_what_one_site_has_signed_is_not_proven(self):
        cluster = self.cluster = self.start_cluster("tebo", "jambi")
        cluster.ctl("config", "set", "--mode", "max-performance", "--yes")
        self.assertEqual(cluster.append("harga", "900").code, 0)
        self.proofs.prove("test/1")
        cluster["jambi"].kill9()
        self.assertEqual(cluster.append("harga", "850").code, 0)
        self.assert_one_line_error(self.proofs.try_prove("test/1", name="new.proof"), "newest records", "--signed-part")
        self.assertFalse(os.path.exists(self.path("new.proof")))
        part = self.proofs.prove("test/1", "--signed-part")
        self.assertEqual([self.proofs.has(part, b"900"), self.proofs.has(part, b"850")], [True, False])
        for limit in ("1 newer record of this package", "Their keys name none"):
            self.assertIn(limit, self.proofs.try_verify(part).out)
        cluster["jambi"].start()
        cluster.wait_level()
        whole = self.proofs.prove("test/1")
        self.assertTrue(self.proofs.has(whole, b"850"))
        self.assertIn("harga last changed on", self.proofs.try_verify(whole).out)


if __name__ == "__main__":
    main()
