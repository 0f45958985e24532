#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
"""A verifier on golang.org/x/mod/sumdb (tests/verifier) checks a log of 100,000 records, also after a rotation of keys
and after a failover. And what `prove` does with a damaged log, with one institution, and with old nodes."""
import base64
import os
import ssl

import raw_grpc
from chaos_rpc import Fields, data, fields, number
from cluster import LOG, SOURCE, main, program, run, wait_for
from documents_case import read
from proof_case import ProofCase
from rot_case import RotCase, flip_where


GO, GO_PACKAGES = "/usr/lib/go/bin/go", "/usr/share/gocode"


def encoded(raw):
    return base64.b64encode(raw).decode()


class GoVerifierTest(ProofCase):
    def setUp(self):
        super().setUp()
        if not (os.path.exists(GO) and os.path.isdir(GO_PACKAGES + "/src/golang.org/x/mod/sumdb")):
            self.skipTest("Go or golang.org/x/mod is missing; deploy/install-deps.sh test installs them")
        done = run(GO, "build", "-o", self.path("verifier"), os.path.join(SOURCE, "tests", "verifier", "verifier.go"),
                   seconds=300, env={"GO111MODULE": "off", "GOPATH": GO_PACKAGES, "GOCACHE": self.path("go-cache")})
        self.assertEqual(done.code, 0, str(done))

    def go(self, kind, content):
        return run(self.path("verifier"), self.path("keys.txt"), kind, self.path("for-go", content))

    def accepted(self, kind, content):
        done = self.go(kind, content)
        self.assertEqual(done.code, 0, str(done))
        return done.json()

    def add_bid(self):
        self.assertEqual(self.cluster.append("penawaran", f"harga {len(self.bids)}").code, 0)
        self.bids.append(self.cluster.wait_level()["last_index"])

    def check_now(self, *options):
        """Returns the proof, and what Go has read in it."""
        proof = self.proofs.prove("test/1", *options)
        seen = self.accepted("proof", read(proof))
        ours = self.proofs.verified(proof)
        self.assertEqual(seen["records"], [version["index"] for version in ours["items"][0]["versions"]])
        self.assertEqual(len(seen["records"]), len(self.bids))
        self.assertEqual([(one["size"], base64.b64decode(one["root"]).hex()) for one in seen["checkpoints"]],
                         [(one["size"], one["root"]) for one in ours["checkpoints"]])
        newest = self.accepted("checkpoint", self.cluster.ctl("checkpoint", "--cosigned", *options).out)
        self.assertEqual(sorted(newest["cosigners"]), ["jambi.go.id/jambi", "tebo.go.id/tebo"])
        return read(proof), seen

    def test_a_log_of_100000_records(self):
        cluster, self.bids = self.start_institutions(), []
        self.add_bid()
        first, first_seen = self.check_now()
        for part in range(4):
            done = run(program("kembar-load"), "--node", cluster.addresses, "--clients", "1", "--records", "50",
                       "--stream", "--batch", "500", "--size", "40", "--source", f"load{part}", "--package", "lain/1",
                       "--tls-cert", self.path("tebo/agent-uji.pem"), seconds=300)
            self.assertEqual(done.code, 0, str(done))
            self.add_bid()
        proof, seen = self.check_now()
        self.assertGreater(seen["checkpoints"][-1]["size"], 100_000)
        text = self.tree_proof(first, first_seen, proof, seen)
        self.assertEqual(len(self.accepted("text", text)["checkpoints"]), 2)
        self.check_altered(proof, text)

        before = read(self.path("keys.txt"))
        for node in cluster:
            cluster.ctl("--yes", "rotate-keys", node.name, "--tls-cert", self.path(f"{node.name}/person-siti.pem"))
        self.add_bid()
        rotated, _ = self.check_now()
        self.path("keys.txt", before)
        self.assertEqual(self.go("text", rotated).code, 1, "the old keys must not be enough")

        cluster["tebo"].kill9()
        cluster.failover("jambi", "tebo")
        self.accepted("proof", read(self.proofs.prove("test/1")))
        cluster["tebo"].start()
        cluster.wait_level()
        self.add_bid()
        for site in ("jambi", "tebo"):
            self.assertEqual(self.check_now("--at", site)[1]["checkpoints"][-1]["signer"], "jambi.go.id/jambi")
        for old in (first, proof, rotated):
            self.accepted("proof", old)
            self.proofs.verified(self.path("old.proof", old))

    def ask_tree(self, size, indices=(), old_sizes=()):
        tls = ssl.create_default_context(cafile=self.path("authorities.pem"))
        tls.check_hostname = False
        tls.set_alpn_protocols(["h2"])
        tls.load_cert_chain(self.path("tebo/person-siti.pem"))
        request = b"".join([data(1, LOG), number(2, size), *(number(3, one) for one in indices),
                            *(number(4, one) for one in old_sizes)])
        return raw_grpc.call(self.cluster["tebo"].address, "/kembar.v1.Tender/TreeProof", request, 30, tls)

    def tree_proof(self, first, first_seen, proof, seen):
        """The text of a proof whose hashes come from the call TreeProof, and that has the very first checkpoint."""
        def last_of(word, file):
            return [line.split()[1] for line in file.decode().split("\n") if line.startswith(word + " ")][-1]

        def line(word, content, path):
            return " ".join([word, content, *(encoded(path[at:at + 32]) for at in range(0, len(path), 32))]) + "\n"

        size = seen["checkpoints"][-1]["size"]
        answer = self.ask_tree(size, first_seen["records"], [first_seen["checkpoints"][-1]["size"]])
        self.assertEqual(encoded(Fields(answer).bytes(1)), seen["checkpoints"][-1]["root"])
        for arguments, words in (((size + 10**6,), "committed here only"), ((0,), "1 or more"),
                                 ((size, [0]), "no record 0"), ((size, [size + 1]), "has no record"),
                                 ((size, [], [0]), "older tree"), ((size, [1] * 1_001), "at most 1000")):
            self.assertRaisesRegex(OSError, words, self.ask_tree, *arguments)
        return "".join(["kembar-proof/v1\n", line("checkpoint", last_of("checkpoint", first), fields(answer)[3][0]),
                        line("checkpoint", last_of("checkpoint", proof), b""),
                        line("record", last_of("record", first), fields(answer)[2][0])])

    def check_altered(self, proof, text):
        """One bit of each hash and of the frame, and one character of each line of each note."""
        self.assertIn("invalid signature", self.go("proof", proof.replace(b"test/1", b"test/2", 1)).err)
        for word in (word for line in text.splitlines()[1:] for word in line.split()[1:]):
            raw = base64.b64decode(word)
            is_note = raw.startswith(b"kembar/")
            ends = [at for at in range(1, len(raw)) if raw[at] == 10 != raw[at - 1]] if is_note else [len(raw)]
            for end in ends:
                at = end - (5 if raw[end - 1:end] == b"=" else 1)
                altered = raw[:at] + bytes([raw[at] ^ 1]) + raw[at + 1:]
                self.assertEqual(self.go("text", text.replace(word, encoded(altered))).code, 1, (raw, at))


class NoProofTest(ProofCase, RotCase):
    def test_a_gap_costs_only_the_proofs_that_need_it(self):
        self.start_office(records=12, scrub_every_s=604_800)
        self.proofs.prove("tender/11")
        for node in self.cluster:
            self.assertEqual(node.terminate(), 0)
            flip_where(node, "*.sst", self.payloads["tender/5"])
        self.cluster.start()
        self.cluster.wait_level()
        self.assert_one_line_error(self.proofs.try_prove("tender/5"), "index")
        self.wait_own_alarm(self.tebo, "data-damaged")
        proven = []
        for package, payload in self.payloads.items():
            done = self.proofs.try_prove(package)
            if done.code == 0:
                self.assertTrue(self.proofs.has(self.path("paket.proof"), payload))
                proven.append(package)
            else:
                self.assert_one_line_error(done, "index", "A disk with errors")
        self.assertNotIn("tender/5", proven)
        # The hashes of a gap's right edge are kept, so that all later records can be proven.
        self.assertLessEqual({f"tender/{later}" for later in range(6, 12)}, set(proven))

    def test_two_sites_of_one_institution(self):
        self.CERTIFICATES = True
        self.cluster = self.start_cluster("tebo", "jambi")
        self.assertEqual(self.cluster.append("harga", "900").code, 0)
        last = self.cluster.wait_level()["last_index"]

        def cosigned():
            note = self.cluster.try_ctl("checkpoint").out
            return "tebo.go.id/jambi" in note and int(note.split("\n")[1]) >= last

        wait_for("both sites to sign", cosigned)
        self.assert_one_line_error(self.proofs.try_prove("test/1", "--timeout", "3"), "another institution")


if __name__ == "__main__":
    main()
