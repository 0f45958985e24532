# SPDX-License-Identifier: Apache-2.0
"""The commands that make and check the proof of a package (docs/auditor/proof.md)."""
from cluster import program, run


class Proofs:
    """Their files lie in the test's folder. An auditor, who only checks them, needs no cluster."""

    def __init__(self, test, cluster=None):
        self.test, self.cluster = test, cluster

    def try_prove(self, package, *options, name="paket.proof"):
        return self.cluster.try_ctl("prove", "--package", package, "--to", self.test.path(name), *options, seconds=120)

    def prove(self, package, *options, name="paket.proof"):
        """Writes the proof, and then the keys. Returns the path of the proof."""
        done = self.try_prove(package, "--timeout", "90", *options, name=name)
        self.test.assertEqual(done.code, 0, str(done))
        self.test.path("keys.txt", self.cluster.ctl("checkpoint", "--keys").out)
        return self.test.path(name)

    def try_verify(self, proof, *options, keys="keys.txt", language="en"):
        """As an auditor, who has no node and no certificate."""
        return run(program("kembarctl"), "verify-proof", proof, "--keys", self.test.path(keys), *options,
                   env={"KEMBAR_LANG": language, "KEMBAR_TLS_CERT": "", "KEMBAR_TLS_CA": ""})

    def verified(self, proof, *options):
        done = self.try_verify(proof, "--output", "json", *options)
        self.test.assertEqual(done.code, 0, str(done))
        return done.json()

    def has(self, proof, content):
        """Whether the proof shows that a file with this content belonged to its package."""
        done = self.try_verify(proof, "--output", "json", "--file", self.test.path("in hand", content))
        self.test.assertEqual((done.json()["holds"], done.code),
                              (True, 0 if done.json()["file"]["belonged"] else 1), done)
        return done.code == 0

    def told(self, proof):
        """For each document: its state, and the way and the end of each version."""
        return {one["path"]: (one["state"], [(version["way"], version["end"]) for version in one["versions"]])
                for one in self.verified(proof)["documents"]}
