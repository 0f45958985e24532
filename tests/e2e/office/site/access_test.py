#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: first
"""What `kembarctl access` and `doctor` show, and that a node applies revocations whatever its own certificate is."""
import re

from access_case import AccessCase
from cluster import main, wait_for


class AccessTest(AccessCase):
    def test_access_is_shown_and_ended(self):
        self.shown(self.tebo)
        self.the_nodes_own_certificate(self.tebo)

    def shown(self, tebo):
        self.assertEqual(tebo.ctl("account", "add", "siti", "--all").code, 0)
        entries = "".join(f'[[caller]]\nwho = "spiffe://{self.theirs}/{who}"\n{rest}\n\n' for who, rest in (
            ("person/guest", 'may = ["read"]\nuntil = "2020-01-01"'),
            ("person/audit*", 'may = [\n"read",\n]\nlogs = ["bungo"]')))
        tebo.write("access.toml", entries + tebo.read("access.toml"))
        shown = self.access(tebo)
        self.assertEqual({one["institution"]: one["used_by"] for one in shown["authorities"]},
                         {self.ours: ["tebo"], self.theirs: ["jambi"]})
        rights = {(one["who"].removeprefix("spiffe://"), one["log"]): " ".join(one["may"]) for one in shown["rights"]}
        for who, log, may in ((f"{self.ours}/person/*", "*", "status read append administer report"),
                              (f"{self.theirs}/person/guest", "tebo", ""),
                              (f"{self.theirs}/person/audit*", "bungo", "read"),
                              (f"{self.theirs}/person/audit*", "tebo", "status read append administer report"),
                              (f"{self.theirs}/agent/drill", "tebo", "status read report"),
                              (f"{self.theirs}/agent/*", "tebo",
                               "status read report append:postgres/* append:documents/* append:agent/*")):
            self.assertEqual(rights[who, log], may, who)
        self.assertEqual([(one["name"], one["by"]) for one in shown["accounts"]],
                         [("siti", f"spiffe://{self.ours}/person/operator")])
        notes = str(tebo.ctl("doctor", "--dir", tebo.folder).json()["notes"])
        self.assertEqual(re.findall(r"authority\.key|person-\w+|distrust", notes),
                         ["authority.key", "person-colleague"])

    def the_nodes_own_certificate(self, tebo):
        drill, colleague, operator = (f"{tebo.folder}/{name}.pem"
                                      for name in ("agent-drill", "person-colleague", "person-operator"))
        for file in ("node-tebo.pem", drill):
            self.type(tebo, f"revoke {file}")
        wait_for("the refusal", lambda: not self.reads(tebo, drill, 3))
        tebo.write("node-tebo.pem", "half written")
        self.type(tebo, f"revoke {colleague}")
        wait_for("the refusal", lambda: not self.reads(tebo, colleague, 3))
        self.assertTrue(self.reads(tebo, operator))


if __name__ == "__main__":
    main()
