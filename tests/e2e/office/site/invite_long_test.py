#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
"""Joining is always a code: a replacement server, a third site, and offices at a hub."""
import os
import re
import shutil

from cluster import main, program, run, wait_for
from init_case import CODE, InitCase
from page_case import Visitor


class InviteTest(InitCase):
    def test_a_second_authority_of_the_own_institution_needs_both_sites(self):
        allow = ["--allow-institution", "tebo.go.id"]
        for at_first, at_second, lacking in (([], allow, "tebo"), (allow, [], "jambi"), (allow, allow, None)):
            tebo, jambi = self.server("tebo"), self.server("jambi")
            first = self.begin(tebo, "init", "--site", "tebo", "--code", CODE, *tebo.own, *at_first)
            self.assertTrue(any(CODE in line for line in first.stderr))
            done = run(program("kembarctl"), "init", "--site", "jambi", "--institution", "tebo.go.id", "--code", CODE,
                       "--join", tebo.address, *jambi.own, *at_second)
            if lacking:
                self.assert_one_line_error(done, f"add at {lacking} the option --allow-institution tebo.go.id")
                self.assertEqual([os.path.exists(server.config_path) for server in (tebo, jambi)], [False, False])
                self.assertIsNone(first.poll(), "the first site goes on waiting")
            else:
                self.assertIn("tebo belongs to the institution tebo.go.id", done.out)
            first.kill()

    def test_init_sets_up_the_page(self):
        tebo, jambi = self.pair()
        host, port = re.search(r"https://([\d.]+):(\d+)/", jambi.said).groups()
        jambi.page_port = int(port)
        self.assertRegex(jambi.said, r"([0-9A-F]{2}:){31}[0-9A-F]{2}")
        password = tebo.ctl("account", "add", "siti", "--all").json()["password"]
        wait_for("the account at the mirror", lambda: "account/siti" in jambi.ctl("log", "read", "--at", "jambi").out)
        self.assertEqual(Visitor(jambi, host=host).log_in("siti", password), 303)

    def holds(self, server, log):
        wait_for(f"the record at {server.name}",
                 lambda: f'"payload":"{log}"' in server.ctl("--log", log, "log", "read", "--at", server.name).out)

    def test_it_offers_to_distrust_the_replaced_server(self):
        old, jambi = self.pair()
        # A CA that was skipped is offered again at the next replacement.
        for typed, trusted in (("\n", 2), ("distrust\ndistrust\n", 1)):
            old.stop()
            if jambi.status("tebo")["primary"] != "jambi":
                self.assertEqual(jambi.ctl("failover", "--to", "jambi", "--without", "tebo").code, 0)
            wait_for("Jambi to miss Tebo", lambda: not any(
                node["reachable"] for node in jambi.status("tebo")["nodes"] if node["name"] == "tebo"))
            old = self.server("tebo")
            said = self.replace_at_terminal(jambi, old, typed)
            self.assertIn("Type distrust", said)
            self.assertEqual("Warning: no member uses the CA" in said, trusted > 1, said)
            cas = jambi.ctl("access", "--dir", jambi.folder).json()["authorities"]
            self.assertEqual([ca["institution"] for ca in cas].count("tebo.go.id"), trusted)
            old.sees("tebo", "tebo", "jambi")

    def test_a_replacement_and_a_third_site(self):
        old, jambi = self.pair()
        tebo = self.server("tebo")
        waiting, words = self.invite(jambi, "Tebo")
        before = jambi.read("authorities.pem")
        self.assertIn("still responds", run(program("kembarctl"), *words, *tebo.own).err)
        old.stop()
        shutil.rmtree(old.folder)
        self.assertEqual(jambi.ctl("failover", "--to", "jambi", "--without", "tebo").code, 0)
        for right, wrong, error in ((words[-1], CODE, "not the code"), ("tebo", "bungo", "invitation is for tebo"),
                                    ("tebo.go.id", "jambi.go.id", "belongs to the institution tebo.go.id")):
            typed = [wrong if word == right else word for word in words]
            self.assert_one_line_error(run(program("kembarctl"), *typed, *tebo.own), error)
        self.assertEqual(jambi.read("authorities.pem"), before)
        self.finish(self.begin(tebo, *words, *tebo.own))
        tebo.boot()
        self.finish(waiting)
        for server in (tebo, jambi):
            server.sees("tebo", "tebo", "jambi")
        self.assertNotIn(old.address, jambi.read("kembard.toml") + jambi.read("kembarctl.toml"))
        self.holds(tebo, "tebo")
        self.assertEqual(tebo.ctl("switchover", "--to", "tebo").code, 0)

        padang = self.server("padang")
        self.assertRegex(self.join(tebo, padang), r"(?s)Jambi must trust Padang.*kembarctl invite padang")
        self.join(jambi, padang)
        for server in (tebo, jambi, padang):
            server.sees("tebo", "tebo", "jambi", "padang")
        self.holds(padang, "tebo")

    def test_offices_join_a_hub(self):
        hub, bungo = self.server("hub"), self.server("bungo")
        self.finish(self.begin(hub, "init", "--hub", "--site", "hub", "--institution", "provinsi.go.id", *hub.own))
        own = '[[caller]]\nwho = "spiffe://provinsi.go.id/*"\nmay = ["status", "read", "append", "administer"]\n'
        nobody = '\n# Nobody else.\n[[caller]]\nwho = "*"\nmay = []\n'
        hub.write("access.toml", own + nobody)
        hub.boot()
        self.join(hub, bungo)
        bungo.sees("bungo", "bungo", "hub")
        self.append(bungo, "bungo")
        self.holds(hub, "bungo")
        self.assertTrue(hub.read("access.toml").startswith(own) and hub.read("access.toml").endswith(nobody))

        thief = self.server("sarolangun")
        waiting, words = self.invite(hub, thief.name)
        for more, error in ((["--id", "bungo"], "another office"), (["--institution", "bungo.go.id"], "another CA")):
            self.assert_one_line_error(run(program("kembarctl"), *words, *thief.own, *more), error)
        waiting.kill()

        tebo, _ = self.pair()
        self.assertIn("kembarctl invite hub", self.join(hub, tebo))
        tebo.sees("tebo", "tebo", "jambi", "hub")
        self.holds(hub, "tebo")
        self.assertNotEqual(bungo.ctl("--log", "tebo", "log", "read").code, 0)
        bungo.sees("bungo", "bungo", "hub")


if __name__ == "__main__":
    main()
