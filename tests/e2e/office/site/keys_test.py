#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: first
"""No command loses a key that it has not made, or a file that only has a similar name."""
import os
import pathlib

from cluster import SOURCE, ClusterTest, main, program, run


class KeysTest(ClusterTest):
    def setUp(self):
        super().setUp()
        if os.path.isdir("/run/systemd/system"):
            self.skipTest("init would restart a service of this machine")
        self.etc = pathlib.Path(self.path("etc"))
        self.etc.mkdir()
        self.assertEqual(self.certificates("site", "tebokab.go.id", "node/tebo", "agent/spse").code, 0)
        self.assertEqual(self.certificates("page", "tebo").code, 0)
        self.keys = self.keys_now()

    def certificates(self, *words):
        return run("env", "-C", self.etc, os.path.join(SOURCE, "deploy", "certificates.sh"), *words)

    def keys_now(self):
        return {path.name: path.read_text() for path in self.etc.iterdir() if "PRIVATE KEY" in path.read_text()}

    def init(self, institution, code=0):
        done = run(program("kembarctl"), "init", "--alone", "--site", "tebo", "--institution", institution,
                   "--address", "127.0.0.1:7401", "--dir", self.etc, "--data", self.path("data"))
        self.assertEqual(done.code, code, str(done))
        return done

    def test_init_for_another_institution_keeps_each_key_and_says_where(self):
        done = self.init("tebo.go.id")
        now = self.keys_now()
        self.assertEqual(sorted(self.keys), ["agent-spse.pem", "authority.key", "node-tebo.pem", "page.pem"])
        for name, key in self.keys.items():
            self.assertEqual(now[f"{name}.before-1"], key)
            self.assertNotEqual(now[name], key)
            self.assertIn(f"{self.etc}/{name}.before-1", done.err)

    def test_init_for_the_same_institution_uses_its_keys(self):
        (self.etc / "access.toml.new").write_text("# a draft")
        self.init("tebokab.go.id")
        for name in ("authority.key", "node-tebo.pem", "agent-spse.pem"):
            self.assertEqual(self.keys_now()[name], self.keys[name])
        self.assertEqual((self.etc / "access.toml.new").read_text(), "# a draft")

    def test_a_site_is_not_made_again_while_its_authority_is_offline(self):
        offline = self.etc / "authority.key"
        offline.rename(offline.with_suffix(".offline"))
        before = self.keys_now()
        for words, name in ((("site", "tebokab.go.id", "node/tebo"), "node-tebo.pem"),
                            (("authority", "tebokab.go.id"), "authority.pem")):
            self.assert_one_line_error(self.certificates(*words), name, "there already")
        self.assertEqual(self.keys_now(), before)

    def test_a_mistyped_domain_replaces_no_certificate(self):
        self.assert_one_line_error(self.certificates("node", "tebo.go.id", "tebo"), "not replaced", "tebokab.go.id")
        self.assertEqual(self.keys_now(), self.keys)

    def test_a_key_of_another_issuer_is_kept(self):
        (self.etc / "page.pem").write_text(self.keys["node-tebo.pem"])
        (self.etc / "node-tebo.pem").write_text(self.keys["page.pem"])
        for words in 2 * (("page", "tebo"), ("node", "tebokab.go.id", "tebo")):
            self.assertEqual(self.certificates(*words).code, 0)
        self.assertEqual({name: key for name, key in self.keys_now().items() if ".before-" in name}, {
            "page.pem.before-1": self.keys["node-tebo.pem"], "node-tebo.pem.before-1": self.keys["page.pem"]})

    def test_init_knows_a_site_by_its_keys(self):
        self.init("tebokab.go.id")
        for name in ("kembard.toml", "authority.key"):
            (self.etc / name).unlink()
        before = self.keys_now()
        self.assertIn("was set up before", self.init("tebokab.go.id", code=1).err)
        self.assertEqual(self.keys_now(), before)


if __name__ == "__main__":
    main()
