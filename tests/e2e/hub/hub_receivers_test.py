#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: first
# Subjects: notify
"""Three offices at a hub, of which one dies and one has a wrong clock: who gets which mail."""
import glob
import pathlib

from cluster import main, say, wait_for
from hub_case import alarms_of
from province_case import OPERATOR, ProvinceCase, official

NAMES = ("bungo", "kerinci", "tebo")


class HubReceiversTest(ProvinceCase):
    def told(self, *names, code=0):
        """Exactly the operator and these offices get a mail. None of an office names another one."""
        mails = self.mails(code)
        self.assertEqual(set(mails), {OPERATOR, *map(official, names)}, mails)
        for name in names:
            self.assertNotRegex(mails[official(name)].lower(), "|".join(set(NAMES) - {name}))
        return mails

    def set_clock_ahead(self, office):
        office.terminate()
        (library,) = glob.glob("/usr/lib/*/faketime/libfaketimeMT.so.1")
        office.start(env={"LD_PRELOAD": library, "FAKETIME": "+3m", "DONT_FAKE_MONOTONIC": "1"})
        for name in ("faketime_shm", "sem.faketime_sem"):  # a killed program leaves these behind
            self.addCleanup(pathlib.Path(f"/dev/shm/{name}_{office.process.pid}").unlink, missing_ok=True)

    def test_each_office_hears_of_its_own_trouble(self):
        self.open_hub().boot()
        bungo, tebo = (self.record(self.admit(name, "--mail-to", official(name))) for name in ("bungo", "tebo"))
        kerinci = self.record(self.admit("kerinci"))
        self.wait_safe_at_hub(bungo, kerinci, tebo)
        self.assertRegex(self.at_hub("hub", "status").out, r"(?s)^Safe.*no receiver.*dies:\s+kerinci\.")
        self.hub.write("notify.toml", self.hub.read("notify.toml") +
                       f'[[mail]]\nlogs = ["kerinci"]\nto = ["{official("kerinci")}"]\n')
        self.assertNotIn("receiver", self.at_hub("hub", "status").out)

        self.mail.refused = [official("bungo")]
        self.assertIn("Weekly report: all is well", self.told("kerinci", "tebo", code=1)[official("tebo")])
        self.assertEqual(self.safe_at_hub(), {"kerinci", "tebo"})
        self.assertIn(official("bungo"), str(bungo.status("bungo")))
        self.assertNotIn("bungo", tebo.ctl("hub", "status").out + str(tebo.status("tebo")))
        self.mail.refused = []
        self.assertIn(official("bungo"), self.told("bungo")[OPERATOR])

        tebo.agent.kill9()
        tebo.kill9()
        self.set_clock_ahead(bungo)
        # A site that is away for less than 20 seconds may be restarting.
        wait_for("more than a restart", lambda: any(
            (node["lag_seconds"] or 0) > 21 for node in self.hub.status("tebo")["nodes"]), 60, poll_s=1)
        mails = self.told("bungo", "tebo")
        say("\n".join(mails.values()))
        for address in (OPERATOR, official("tebo")):
            self.assertRegex(mails[address], "(?s)kembarctl invite tebo.*tebo is NOT safe now. Data up to")
        for address in (OPERATOR, official("bungo")):
            self.assertIn("bungo: the clock here and the clock of bungo differ", mails[address])
        self.assertNotRegex(mails[OPERATOR], "kerinci|kembarctl takeover")
        self.assertRegex(self.at_hub("--log", "tebo", "status").out,
                         "the server is lost: .*\n +kembarctl invite tebo")
        self.assertIn("of 3 logs, 2 are critical", self.at_hub("hub", "status").out)
        self.assertEqual(self.safe_at_hub(), {"kerinci"})
        self.assertEqual(self.hub.labelled("kembar_alarm", log="", id="clocks-far-apart"), 1)
        self.assertNotIn("bungo", kerinci.ctl("hub", "status").out + str(kerinci.status("kerinci")))

        self.hub.write("access.toml", self.hub.read("access.toml") + "bungo = 1\n")
        wait_for("a fault of the hub", lambda: "access-unreadable" in alarms_of(self.hub))
        self.assertEqual(self.safe_at_hub(), set())
        self.assertIn("access.toml cannot be read", self.told(*NAMES)[official("kerinci")])
        self.assertIn("bungo", str(self.hub.status("kerinci")))
        self.assertNotIn("bungo", str(kerinci.status("kerinci")))


if __name__ == "__main__":
    main()
