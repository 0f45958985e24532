#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: first
"""What kembar-certificates records of people's certificates, which of them it renews, and for which CA it revokes."""
import pathlib
import re
import shutil

from cluster import ClusterTest, free_port, main, program, run


class HoldersTest(ClusterTest):
    def type(self, words, site="tebo"):
        folder = pathlib.Path(self.path(site))
        folder.mkdir(exist_ok=True)
        done = run("env", "-C", folder, program("kembar-certificates"), *words.split())
        self.assertEqual(done.code, 0, str(done))
        return done.out

    def file(self, name, site="tebo"):
        return pathlib.Path(self.path(site), name)

    def accepts(self, certificate):
        asked = run(program("kembarctl"), "--certificates", "accepts", self.file("authorities.pem"), certificate)
        return asked.out == "accepted\n"

    def test_holders_are_recorded_and_renewed(self):
        self.type("site tebo.go.id node/tebo person/operator")
        for name, days in (("wulan", 365), ("guest", 364)):
            self.assertEqual("neither watched" in self.type(f"person tebo.go.id {name} {days}"), days < 365)
            self.file(f"person-{name}.pem").unlink()
            self.assertNotIn("PRIVATE", self.file(f"person-{name}.crt").read_text())
        said = self.type("renew")
        self.assertEqual(re.findall(r"made person-(\w+)", said), ["operator", "wulan"])
        self.assertRegex(said, r"person-guest.pem was not renewed.* until \d{4}-")
        self.assertNotIn("spelling", self.type("revoke person/guest --yes"))
        self.assertIn("Its people are: guest operator wulan", self.type("revoke person/wulam --yes"))

    def test_a_name_of_init_is_revoked_only_for_its_ca(self):
        for site in ("tebo", "jambi"):
            self.type(f"site tebo.go.id node/{site} person/operator person/colleague person/budi", site)
        self.type(f"trust {self.file('authority.pem', 'jambi')}")
        shutil.copy(self.file("person-colleague.pem", "jambi"), self.file("visitor.pem"))
        self.type("revoke person/colleague person/budi --yes")
        self.assertEqual([self.accepts(self.file(f"person-{name}.pem", site))
                          for name in ("colleague", "budi") for site in ("tebo", "jambi")], [False, True, False, False])

    def test_a_hub_is_told_of_its_other_nodes(self):
        self.type("site hub.go.id node/hub1 person/operator person/colleague")
        self.file("kembard.toml").write_text('[node]\nname = "hub1"\ndata = "data"\nlisten = "127.0.0.1:%d"\n'
                                             '[tls]\ncertificate = "node-hub1.pem"\nauthorities = "authorities.pem"\n'
                                             '[mirror]\nhub_for = ["*"]\n' % free_port())
        said = self.type("renew --revoke-old --yes")
        self.assertRegex(said, r"certificates revoke hub.go.id/node/hub1 \\\n +--issued-until")
        self.assertRegex(said, r"(?s)on every node:\n.*renew --revoke-old /DISK.*on each.*renew /DISK")
        said = self.type("revoke person/colleague --yes")
        self.assertRegex(said, "other nodes.*\n.*revoke hub.go.id/person/colleague")


if __name__ == "__main__":
    main()
