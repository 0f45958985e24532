#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
# Subjects: notify office/site
"""Two nodes that know each other from mirror.hub_nodes. Tebo is at hub, and Kerinci at hub2."""
import json
import os
import re
import shlex
import shutil

from cluster import main, program, run, wait_for
from documents_case import snapshot
from init_case import join_new_server
from province_case import OPERATOR, ProvinceCase, official


class HubListTest(ProvinceCase):
    def setUp(self):
        super().setUp()
        self.hub1, self.hub2 = self.open_hub(), self.server("hub2")
        os.makedirs(self.hub2.folder, exist_ok=True)
        for name in ("authority.pem", "authority.key"):
            shutil.copy(f"{self.hub1.folder}/{name}", self.hub2.folder)
        self.finish(self.begin(self.hub2, "init", "--hub", "--site", "hub2", "--institution", "provinsi.go.id",
                               *self.mail_options(OPERATOR), *self.hub2.own))
        for self.hub, name in ((self.hub2, "kerinci"), (self.hub1, "tebo")):
            self.hub.boot()
            setattr(self, name, self.record(self.admit(name, "--mail-to", official(name))))
            self.wait_safe_at_hub(getattr(self, name))

    def list_nodes(self):
        line = "hub_nodes = " + json.dumps([f"{node.name}={node.address}" for node in (self.hub1, self.hub2)])
        for node in (self.hub1, self.hub2):
            node.write("kembard.toml", node.read("kembard.toml").replace("[mirror]\n", f"[mirror]\n{line}\n"))
            node.reload()

    def test_one_node_shows_the_other_and_reports_its_loss(self):
        self.list_nodes()
        self.assertRegex(self.at_hub("log", "list").out, r"(?m)^kerinci +hub2 ")
        self.assertRegex(self.at_hub("--log", "kerinci", "status").out, r"(?s)^Safe.*verdict\s+of\s+Hub2")
        self.assertEqual(self.at_hub("--log", "kerinci", "check").code, 0)
        self.assertNotRegex(self.tebo.ctl("hub", "status").out + str(self.tebo.status("tebo")), "hub2|kerinci")
        report = self.mails()[OPERATOR]
        self.assertIn("Weekly report: all is well", report)
        self.assertNotIn("kerinci", report)

        self.kerinci.kill9()
        wait_for("the verdict of hub2", lambda: self.hub1.status("kerinci")["state"] == "no-primary")
        self.assertRegex(self.at_hub("--log", "kerinci", "status").out, "^Critical: Kerinci (is|has) not respond")
        self.assertEqual(self.mails(), {})

        self.hub2.kill9()
        mails = self.mails()
        self.assertEqual(set(mails), {OPERATOR})
        self.assertRegex(mails[OPERATOR], "CRITICAL.*hub2 .*mirrors 1 office, is not responding")
        self.assertRegex(self.at_hub("hub", "status").out, "^Critical: hub2 is not responding")
        self.assertIn("hub2 is not responding", self.at_hub("--log", "kerinci", "status").err)
        self.assertRegex(self.at_hub("--log", "tebo", "status").out, "(?is)^Safe(?!.*hub2)")

    def test_a_new_server_comes_to_the_wrong_node(self):
        self.kerinci.agent.kill9()
        self.kerinci.kill9()
        new, restored = self.server("kerinci"), self.path("restored")

        def take_over():
            return new.ctl("takeover", "--to", "kerinci", "--no-start", "--config-dir", new.folder, "--dir", restored)

        self.list_nodes()
        waiting, words = self.invite(self.hub1, "kerinci")
        self.assertIn("the hub's node hub2 holds kerinci", waiting.stderr.readline())
        self.assert_one_line_error(run(program("kembarctl"), *words, *new.own), "must invite it on hub2")
        waiting.kill()

        self.hub2.terminate()  # so nobody can know better
        self.assertIn("not known whether it holds kerinci", self.join(self.hub1, new))
        self.hub2.start()
        wait_for("the empty log", lambda: new.status("kerinci")["state"] == "protected")
        refused = take_over()
        self.assert_one_line_error(refused, "has never held any data", "kembarctl invite kerinci")
        stop, *moves = re.search(r"sudo systemctl stop .*\.unused", refused.err)[0].split(" && ")
        self.assertEqual(stop, "sudo systemctl stop kembard")
        new.terminate()
        for move in moves:
            self.assertEqual(run(*shlex.split(move)[1:]).code, 0)
        wait_for("hub2 to miss Kerinci", lambda: self.hub2.status("kerinci")["state"] == "no-primary")
        join_new_server(self.hub2, new)
        done = take_over()
        self.assertEqual(done.code, 0, str(done))
        self.assertEqual(*(snapshot(f"{top}/paket/1") for top in (restored, self.kerinci.uploads)))


if __name__ == "__main__":
    main()
