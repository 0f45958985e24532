#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
"""`revoke NAME` and `distrust INSTITUTION`: what they end, what they keep, and what they refuse."""
import pathlib
import re
import shutil

from access_case import AccessCase
from cluster import main, wait_for


def files_of(server):
    return {path.name: (path.read_bytes(), path.stat().st_mode) for path in pathlib.Path(server.folder).iterdir()
            if re.search(r"\.(pem|key|crt|toml|kembar)", path.name)}


class RevokeTest(AccessCase):
    def issue(self, name, copy):
        self.type(self.tebo, f"person {self.ours} {name}")
        return shutil.copy(f"{self.tebo.folder}/person-{name}.pem", self.path(copy))

    def test_a_refusal_changes_nothing(self):
        tebo, jambi = self.tebo, self.jambi
        before = files_of(tebo)
        own_id = next(one["key_id"] for one in self.access(tebo)["authorities"] if one["institution"] == self.ours)
        for words, reason in (("revoke person/budi person/Operator", "would be locked out"),
                              ("revoke node/tebo", "would be locked out"),
                              ("revoke $(find person-*.pem -type l)", "only a link"),
                              (f"revoke {self.theirs}/node/jambi", "is a member"),
                              (f"revoke {self.theirs}/node/jambi --issued-until $(date -u +%FT%TZ)", "is a member"),
                              ("revoke person/budi --issued-until yesterday", "not a time"),
                              ("revoke person-budi.pem", "no file"), ("revoke 'person/*'", "neither"),
                              ("revoke bungo.go.id/person/budi", "no CA"),
                              (f"distrust {self.ours}", "own institution"), (f"distrust {self.theirs}", "is a member"),
                              (f"distrust {own_id} --stolen", "stop working"),
                              ("distrust bungo.go.id", "no institution")):
            self.assertIn(reason, self.type(tebo, f"{words} --yes", code=1), words)
        for words, answer in (("revoke colleague", None), ("revoke colleague", "no"), ("renew --revoke-old", "no"),
                              (f"trust {jambi.folder}/authority.pem", "no")):
            self.assertIn("nothing was changed", self.type(tebo, words, answer, code=1))
        self.assertEqual(files_of(tebo), before)

    def test_a_name_and_then_an_institution(self):
        self.a_name(self.tebo, self.jambi)
        self.an_institution(self.tebo, self.jambi)

    def a_name(self, tebo, jambi):
        forgotten = self.issue("budi", "first.pem")
        self.issue("budi", "second.pem")
        said = self.type(tebo, "revoke person/budi", "yes")
        shutil.copy(forgotten, f"{tebo.folder}/person-budi.pem")
        self.assertIn("person-budi.pem was not renewed", self.type(tebo, "renew"))
        reissued = self.issue("budi", "third.pem")
        self.assertTrue(self.reads(jambi, forgotten))
        self.type(jambi, re.search(r"(?m)^ +sudo kembar-certificates ((?:.*\\\n)*.*)", said)[1], "yes")
        for server in (tebo, jambi):
            wait_for("the refusal", lambda at=server: not self.reads(at, forgotten, 3))
            self.assertTrue(self.reads(server, reissued))
        self.assertEqual([bool(one["serial"]) for one in self.access(tebo)["revoked"]], [False, True])

    def an_institution(self, tebo, jambi):
        key = f"{jambi.folder}/person-colleague.pem"
        self.type(tebo, f"revoke {jambi.folder}/person-operator.pem")
        wait_for("a fault", lambda: "the certificate of kembarctl" in jambi.ctl("doctor", "--dir", jambi.folder).out)
        self.assertEqual(tebo.ctl("config", "set", "--mode", "max-performance").code, 0)
        self.assertEqual(tebo.ctl("member", "remove", "jambi").code, 0)
        self.assertIn(f"distrust {self.theirs}", tebo.ctl("doctor", "--dir", tebo.folder).out)
        self.assertTrue(self.reads(tebo, key))
        rights = tebo.read("access.toml") + f"[[ caller ]]\nmay = [\n'read',\n]\nwho = 'spiffe://{self.theirs}/*'\n"
        tebo.write("access.toml", rights + "[[caller")
        before = files_of(tebo)
        self.type(tebo, f"distrust {self.theirs} --yes", code=1)
        self.assertEqual((files_of(tebo), self.access(tebo)["rights"]), (before, None))
        for _ in ("the first run", "as after an interruption between the two files"):
            tebo.write("access.toml", rights)
            self.type(tebo, f"distrust {self.theirs}", "yes")
            self.assertNotIn(f"spiffe://{self.theirs}", tebo.read("access.toml") + tebo.read("authorities.pem"))
        wait_for("the refusal", lambda: not self.reads(tebo, key, 3))
        self.assertIn(f"{self.ours}/agent/drill", tebo.read("access.toml"))
        shown = self.access(tebo)
        self.assertEqual((len(shown["revoked"]), shown["warnings"]), (2, []))
        self.assertNotIn("certificates trust", tebo.ctl("doctor", "--dir", tebo.folder).out)

    def test_a_node_that_lost_its_disk_is_not_told_to_distrust_its_mirror(self):
        self.jambi.terminate()
        self.tebo.terminate()
        shutil.rmtree(f"{self.tebo.folder}/data")
        self.tebo.start()
        notes = str(self.tebo.ctl("doctor", "--dir", self.tebo.folder).json()["notes"])
        self.assertEqual(re.findall(r"authority\.key|distrust", notes), ["authority.key"])


if __name__ == "__main__":
    main()
