#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
"""`revoke NAME` and `distrust INSTITUTION`: what they end, what they keep, and what they refuse."""
import os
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

    def test_what_revoke_says_of_a_name(self):
        def asked(name):
            return self.type(self.tebo, f"revoke {name}", "no", code=1)

        os.remove(self.tebo.folder + "/" + os.path.basename(self.issue("wulan", "person-wulan.pem")))
        self.assertNotIn("spelling", asked("person/wulan"))
        self.assertIn("check the spelling. Its people are: colleague operator wulan", asked("person/wulam"))
        said = self.type(self.tebo, f"revoke {self.theirs}/person/colleague --yes")
        self.assertIn("works here again", said)
        self.type(self.jambi, "renew")
        renewed = f"{self.jambi.folder}/person-colleague.pem"
        self.assertTrue(self.reads(self.tebo, renewed))
        entry = re.search(r"(?s)\[\[caller.*?may = \[]\n", said)[0]
        self.tebo.write("access.toml", entry + self.tebo.read("access.toml"))
        wait_for("the refusal", lambda: not self.reads(self.tebo, renewed, 3))

    def test_new_keys_revoke_the_names_of_init_only_for_their_ca(self):
        self.type(self.tebo, f"person {self.ours} budi 365")
        guest = self.issue("guest", "guest.pem")
        self.assertIn("It is now revoked", self.type(self.tebo, "renew --revoke-old --yes"))
        lines = re.findall(r"revoked-name \S+/(\w+) issued-until \S+( issuer)?", self.tebo.read("authorities.pem"))
        self.assertEqual({name for name, issuer in lines if not issuer}, {"budi", "guest"})
        self.assertEqual(len(lines), 7)
        for server in (self.tebo, self.jambi):
            wait_for("the refusal", lambda at=server: not self.reads(at, guest, 3))
            self.assertTrue(self.reads(server, f"{self.tebo.folder}/person-budi.pem"))

    def test_a_name_and_then_an_institution(self):
        self.a_name(self.tebo, self.jambi)
        self.an_institution(self.tebo, self.jambi)

    def a_name(self, tebo, jambi):
        forgotten = self.issue("budi", "first.pem")
        self.issue("budi", "second.pem")
        said = self.type(tebo, "revoke person/budi", "yes")
        shutil.copy(forgotten, f"{tebo.folder}/person-budi.pem")
        self.assertIn("person-budi.pem was not renewed, because it is revoked", self.type(tebo, "renew"))
        reissued = self.issue("budi", "third.pem")
        self.assertNotRegex(said, "spelling|kembar-certificates revoke")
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

    def trust_all_of(self, server):
        """Lets the holders of the keys connect to each site that this server knows. They know no revocation."""
        cas = re.findall(r"(?s)-----BEGIN.*?END CERTIFICATE-----\n", server.read("authorities.pem"))
        with open(self.trusted, "a", encoding="utf-8") as file:
            file.writelines(cas)

    def test_a_new_server_refuses_what_was_revoked_before_it_joined(self):
        tebo, jambi, padang, successor = self.tebo, self.jambi, self.server("padang"), self.server("jambi")
        by_name, by_serial, valid = (self.issue(name, f"{name}.pem") for name in ("budi", "agus", "siti"))
        of_jambi = f"{jambi.folder}/person-colleague.pem"
        for words in ("person/budi --yes", by_serial, f"{self.theirs}/person/colleague --yes"):
            self.type(tebo, f"revoke {words}")
        self.type(jambi, f"person {self.theirs} wulan")
        self.assertIn("confirmed by Tebo", self.type(jambi, "revoke wulan --yes"))
        received = f"{jambi.folder}/person-wulan.pem"
        jambi.terminate()
        wait_for("Tebo to miss Jambi", lambda: tebo.status("tebo")["state"] != "protected", 90)
        for name in ("authority.pem", "authority.key"):
            shutil.copy(f"{jambi.folder}/{name}", successor.folder)
        self.assertIn("has kept its CA", self.join(tebo, successor))
        self.join(tebo, padang)
        self.trust_all_of(tebo)
        for server in (padang, successor):
            for key in (valid, f"{jambi.folder}/person-operator.pem"):
                wait_for(f"{server.name} to serve {key}", lambda at=server, key=key: self.reads(at, key))
            revoked = by_name, by_serial, of_jambi, received
            self.assertEqual([key for key in revoked if self.reads(server, key, 3)], [])
            self.assertEqual(self.access(server)["warnings"], [])
        self.assertNotIn("wulan", tebo.read("authorities.pem"))

    def test_a_join_revokes_nothing_that_a_site_of_the_same_institution_uses(self):
        tebo, padang, allowed = self.tebo, self.server("padang"), ("--allow-institution", self.ours)
        padang.own += [*allowed, "--institution", self.ours]
        self.join(tebo, padang, *allowed)
        del padang.own[-2:]  # from now on, invite prints the institution
        self.type(tebo, "renew --revoke-old --yes")
        self.join(tebo, padang, *allowed)
        shown = self.access(padang)
        self.assertEqual([bool(one["issuer"]) for one in shown["revoked"] if one["issued_until"]], [True] * 5)
        self.assertEqual([one["revoked"] for one in shown["people"] if "colleague" in one["who"]], [False])
        self.trust_all_of(tebo)
        self.assertTrue(self.reads(tebo, f"{padang.folder}/person-operator.pem"))
        self.assertEqual(shown["warnings"], [])

    def test_a_distrusted_ca_joins_again_only_if_that_is_allowed(self):
        tebo, jambi = self.tebo, self.jambi
        key_id = next(one["key_id"] for one in self.access(tebo)["authorities"] if one["institution"] == self.theirs)
        self.type(tebo, f"distrust {key_id} --stolen --yes")
        wait_for("Tebo to miss Jambi", lambda: tebo.status("tebo")["state"] != "protected", 90)
        before = files_of(tebo)
        waiting, words = self.invite(tebo, "jambi")
        said = self.begin(jambi, *words, *jambi.own).communicate()[1]
        self.assertIn(f"--allow-institution {self.theirs}", " ".join(said.split()))
        self.assertEqual(files_of(tebo), before)
        waiting.kill()
        waiting.wait()
        self.join(tebo, jambi, "--allow-institution", self.theirs)
        tebo.sees("tebo", "tebo", "jambi")

    def test_a_ca_key_on_the_server_may_still_need_replacing(self):
        self.assertIn("move it off this server", self.type(self.tebo, "renew --new-authority"))

    def test_a_node_that_lost_its_disk_is_not_told_to_distrust_its_mirror(self):
        self.jambi.terminate()
        self.tebo.terminate()
        shutil.rmtree(f"{self.tebo.folder}/data")
        self.tebo.start()
        notes = str(self.tebo.ctl("doctor", "--dir", self.tebo.folder).json()["notes"])
        self.assertEqual(re.findall(r"authority\.key|distrust", notes), ["authority.key"])


if __name__ == "__main__":
    main()
