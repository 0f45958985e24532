#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: first
"""`kembarctl access`, and the commands that end access: what they do, and that a refusal changes nothing."""
import pathlib
import re
import shutil
import subprocess

from cluster import PATIENCE, main, program, run, wait_for
from init_case import InitCase


def files_of(server):
    return {path.name: (path.read_bytes(), path.stat().st_mode) for path in pathlib.Path(server.folder).iterdir()
            if re.search(r"\.(pem|key|crt|toml|kembar)", path.name)}


class AccessTest(InitCase):
    def setUp(self):
        super().setUp()
        self.tebo, self.jambi = self.pair()
        self.trusted = shutil.copy(f"{self.tebo.folder}/authorities.pem", self.path("trusted.pem"))
        self.ours, self.theirs = (self.access(server)["institution"] for server in (self.tebo, self.jambi))

    def access(self, server):
        return run(program("kembarctl"), "--output", "json", "access", "--dir", server.folder).json()

    def type(self, server, words, answer=None, code=0):
        """Without an answer, there is no terminal."""
        done = subprocess.run(["bash", "-ec", f"{program('kembar-certificates')} {words}"], cwd=server.folder,
                              stdin=self.terminal(answer + "\n") if answer else subprocess.DEVNULL, check=False,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=120 * PATIENCE)
        self.assertEqual(done.returncode, code, done.stdout)
        return done.stdout

    def reads(self, server, key, seconds=60):
        """A refused kembarctl retries until its timeout."""
        return run(program("kembarctl"), "--node", server.address, "--tls-cert", key, "--tls-ca", self.trusted,
                   "--timeout", seconds, "log", "read", "--at", server.name, "--from", "1", "--to", "1").code == 0

    def issue(self, name, copy):
        self.type(self.tebo, f"person {self.ours} {name}")
        return shutil.copy(f"{self.tebo.folder}/person-{name}.pem", self.path(copy))

    def test_access_is_shown_and_ended(self):
        for step in (self.shown, self.refusals, self.a_name, self.an_institution, self.the_nodes_own_certificate):
            print(step.__name__, flush=True)
            step(self.tebo, self.jambi)

    def shown(self, tebo, _):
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

    def refusals(self, tebo, jambi):
        before = files_of(tebo)
        own_id = next(one["key_id"] for one in self.access(tebo)["authorities"] if one["institution"] == self.ours)
        for words, reason in (("revoke person/budi person/Operator", "would be locked out"),
                              ("revoke node/tebo", "would be locked out"),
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
        rights = tebo.read("access.toml")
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

    def the_nodes_own_certificate(self, tebo, _):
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
