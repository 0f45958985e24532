#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
"""After a break-in, the guide has Jambi delete Tebo's CA. That shuts the old keys out, and a new server still joins."""
import re
import unittest

import slips_steps as steps
from cluster import main, wait_for
from machine import CODE
from slips_offices import ADDRESS, offices_of_test

CERTIFICATE = re.compile(r"(?s)-----BEGIN CERTIFICATE-----.*?-----END CERTIFICATE-----\n")
READ_AT_JAMBI = f"kembarctl --node {ADDRESS['jambi']}:7401 package list --at jambi"


class CompromisedTest(unittest.TestCase):
    def setUp(self):
        self.offices = offices_of_test(self.addCleanup)
        self.offices.open()
        self.offices.wait_office_recorded("tebo")
        self.tebo, self.jambi = self.offices["tebo"], self.offices["jambi"]

    def delete_ca_of_tebo(self):
        trusted = self.jambi.folder / "etc/authorities.pem"
        [stolen] = CERTIFICATE.findall((self.tebo.folder / "etc/authority.pem").read_text(encoding="utf-8"))
        text = trusted.read_text(encoding="utf-8")
        self.assertIn(stolen, text)
        trusted.write_text(text.replace(stolen, ""), encoding="utf-8")

    def test_the_old_keys_stay_refused_while_a_new_server_joins(self):
        tebo, jambi = self.tebo, self.jambi
        tebo.type(READ_AT_JAMBI)
        tebo.type("systemctl stop kembar-agent; systemctl stop kembard")
        steps.take(self.offices, steps.until("jambi: kembarctl --yes takeover --to jambi --without tebo"))
        self.delete_ca_of_tebo()
        wait_for("the old keys to be refused", lambda: not tebo.works(READ_AT_JAMBI), poll_s=0.5)
        self.offices.restart()
        self.offices.home["tebo"] = "jambi"
        jambi.sql("INSERT INTO tawaran VALUES (4, 1, 'after the takeover')")
        self.offices.wait_office_recorded("tebo")

        spare = self.offices.add_server("spare")
        waiting = jambi.begin(f"kembarctl --yes invite tebo --code {CODE}")
        self.assertTrue(waiting.says(CODE), waiting.said)
        spare.type(spare.joining(f"{ADDRESS['jambi']}:7402", "tebo") + " --institution tebo.go.id")
        waiting.succeed()
        wait_for("the new server to have the bid",
                 lambda: "public.tawaran/4" in str(spare.ask("package show paket/1 --at tebo")), poll_s=0.5)
        self.assertFalse(tebo.works(READ_AT_JAMBI))


if __name__ == "__main__":
    main()
