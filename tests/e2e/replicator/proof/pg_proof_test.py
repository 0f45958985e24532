#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: first
"""The proof of a package whose rows hold numbers of a table of files, as in SPSE, also after a changed mapping."""
from attachments_case import FILES, AttachmentsCase
from cluster import main, wait_for
from proof_case import ProofCase, contents_of

BY_PATH = '[[document]]\npath = "{key}/**"\npackage = "paket/{key}"\n'


class AttachedProofTest(AttachmentsCase, ProofCase):
    def test_files_that_numbers_lead_to(self):
        self.open_office(2)
        for number, path, packages in ((10, "1/satu.rhs", [1]), (11, "2/bersama.pdf", [1, 2]), (12, "2/dua.rhs", [2])):
            self.upload(number, path)
            self.attach(number, *packages)
        self.use_mapping(self.shipped + FILES)
        self.wait_rows_and_files()
        altered = self.content(3_000)
        self.write("1/satu.rhs", altered)
        self.identical(self.cluster)
        proof = self.proofs.prove("1")
        satu = ("present", [("attachment", "replaced"), ("attachment", None)])
        self.assertEqual(self.proofs.told(proof),
                         {"1/satu.rhs": satu, "2/bersama.pdf": ("present", [("attachment", None)])})
        versions = self.proofs.verified(proof)["documents"][0]["versions"]
        self.assertEqual([(one["row"], one["contradicted"]) for one in versions],
                         [("row/public.dok_penawaran/1001", False), ("row/public.dok_penawaran/1001", True)])
        self.assertEqual([self.proofs.has(proof, self.sent[path]) for path in ("1/satu.rhs", "2/dua.rhs")],
                         [True, False])
        self.assert_silent_about_the_other(proof)

        # Now the record of the shared file names the other package.
        self.use_mapping(self.shipped + FILES + BY_PATH)
        wait_for("the shared file to move", lambda: self.proofs.told(self.proofs.prove("1"))["2/bersama.pdf"]
                 == ("withheld", [("attachment", "withheld")]), 60)
        wait_for("the bid to move", lambda: any(one["item"] == "document/1/satu.rhs" and one["package"] == "paket/1"
                                                for one in self.cluster.records()))
        self.assertEqual(self.proofs.told(self.proofs.prove("1"))["1/satu.rhs"], satu)
        self.assert_silent_about_the_other(proof)
        self.assertEqual(self.proofs.told(self.proofs.prove("1", "--with-shared"))["2/bersama.pdf"],
                         ("present", [("attachment", None)]))

        self.sql("DELETE FROM dok_penawaran WHERE dok_id = 1101")
        self.wait_captured(self.agent)
        self.assertEqual(self.proofs.told(self.proofs.prove("1"))["2/bersama.pdf"][0], "detached")

    def assert_silent_about_the_other(self, proof):
        for secret in (b"paket/2", b"Paket 2", b"dua.rhs", b"dok_penawaran/1102"):
            self.assertNotIn(secret, contents_of(proof))


if __name__ == "__main__":
    main()
