#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
"""An office that records only its database, only its uploads, or nothing any more, is not Safe. The command that
`status` prints makes it so."""
import time
import unittest

from cluster import main, wait_for
from machine import CODE
from slips_offices import ADDRESS, APPLICATION, POSTGRES, UPLOADS, offices_of_test
from waits import wait_alarm, wait_safe_after

AGENT_FILE = "/etc/kembar/agent.toml"


class BothHalvesTest(unittest.TestCase):
    def setUp(self):
        offices = offices_of_test(self.addCleanup)
        offices.empty_disk()
        self.jambi, self.tebo = map(offices.add_server, ("jambi", "tebo"))
        waiting = self.tebo.begin(f"unset KEMBAR_LOG; kembarctl init --address {ADDRESS['tebo']} --code {CODE}")
        self.assertTrue(waiting.says(CODE), waiting.said)
        self.jambi.type(self.jambi.joining(f"{ADDRESS['tebo']}:7401"))
        waiting.succeed()
        self.tebo.type(POSTGRES + APPLICATION)
        for site in ("tebo", "jambi"):
            offices.do_without_notifier(site, "tebo")

    def status(self):
        return self.tebo.ask("status") or {}

    def follow_the_step(self, alarm):
        wait_alarm(self.status, alarm, holds=lambda one: len(one["nodes"]) == 2, poll_s=0.5)
        wait_for("no other alarm", lambda: [one["id"] for one in self.status()["alarms"]] == [alarm], poll_s=0.5)
        for server in (self.tebo, self.jambi):
            self.assertFalse(server.works("kembarctl check"))
            self.assertNotRegex(server.begin("kembarctl doctor").end()[1], "Safe:|is safe")
        command = self.status()["next"][0]["command"]
        self.tebo.type(command.replace("NAME", "epns_prod").replace("DIR", UPLOADS) + " --yes")

    def wait_safe(self):
        wait_safe_after(self.status, time.time(), 120, poll_s=0.5)

    def retire_both(self):
        for source in self.tebo.ask("source list"):
            self.tebo.type(f"kembarctl --yes source retire {source['source']}")

    def test_the_database_is_added_and_both_are_retired(self):
        self.tebo.type(f"kembarctl --yes protect --database - --documents {UPLOADS}")
        self.follow_the_step("no-database")
        self.wait_safe()
        self.assertIn("public.tawaran/1", str(self.jambi.ask("package show paket/1 --at jambi")))
        self.tebo.type("systemctl stop kembar-agent")
        self.retire_both()
        self.follow_the_step("nothing-captured")
        self.wait_safe()

        self.tebo.type("kembarctl --yes unprotect")
        self.retire_both()
        self.follow_the_step("nothing-captured")
        wait_alarm(self.status, "history-gap", poll_s=0.5)  # unprotect has dropped the slot
        self.tebo.type("systemctl restart kembar-agent")
        self.wait_safe()

    def test_the_uploads_are_added_to_an_edited_file(self):
        self.tebo.type("kembarctl --yes protect --database epns_prod --documents -")
        self.tebo.type(f"echo 'canary_every_s = 7' >>{AGENT_FILE}; chgrp kembar {AGENT_FILE}; chmod 640 {AGENT_FILE}")
        before = self.tebo.type(f"stat -c '%G %a' {AGENT_FILE}; cat {AGENT_FILE}")
        self.follow_the_step("no-documents")
        self.wait_safe()
        self.assertIn(before, self.tebo.type(f"stat -c '%G %a' {AGENT_FILE}; cat {AGENT_FILE}"))


if __name__ == "__main__":
    main()
