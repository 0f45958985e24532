#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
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

    def init(self, institution):
        done = run(program("kembarctl"), "init", "--alone", "--site", "tebo", "--institution", institution,
                   "--address", "127.0.0.1:7401", "--dir", self.etc, "--data", self.path("data"))
        self.assertEqual(done.code, 0, str(done))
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


if __name__ == "__main__":
    main()
