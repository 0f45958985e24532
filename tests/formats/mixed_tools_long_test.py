#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
# Subjects: notify kembarctl
"""The notifier and kembarctl of the last release work with today's nodes, and today's work with its nodes. An
upgrade ends no alarm."""
import datetime
import os

from cluster import BIN, main, wait_for
from documents_case import DocumentsCase
from notify_case import MailServer, NotifyCase, Webhook, mail_to, webhook_to
from releases import LAST, programs_of, using
from waits import wait_safe

# Long enough for a warning to be sent, and for an alarm that has ended to be reported as over.
MINUTES = (1, 1, 1, 16)
LASTING = ("files-not-recorded", "config-mistaken")


class MixedTools(NotifyCase, DocumentsCase):
    def setUp(self):
        super().setUp()
        self.old = programs_of(LAST)
        self.mail = self.serve(MailServer)

    def open_office(self, programs):
        with using(programs):
            self.cluster = self.start_cluster("tebo", "jambi")
            self.cluster.append("lama", "isi")
            wait_safe(self.cluster.status)
            self.configure(self.cluster, mail_to(self.mail.port))
            self.notify()
        self.assertEqual(len(self.mail.received), 1, "the weekly report")

    def alarms(self):
        """Without the notifier's own, which comes and goes with its runs."""
        return {one["id"] for one in self.cluster.status()["alarms"]} - {"undelivered"}

    def wait_only_alarms(self, *ids):
        wait_for(f"the alarms {ids}", lambda: self.alarms() == set(ids), 120)

    def new_mail(self, programs, code=0):
        """Runs the notifier of these programs several times. Returns what it has sent."""
        before = len(self.mail.received)
        with using(programs):
            for minutes in MINUTES:
                self.notify(minutes=minutes, code=code)
        return self.mail.received[before:]

    def verdict(self, programs):
        """What a script or a monitor gets from this kembarctl."""
        with using(programs):
            status = self.cluster.status()
            return {"safe": status["safe"], "state": status["state"], "check": self.cluster.try_ctl("check").code,
                    "alarms": sorted((one["id"], one["severity"], one["nodes"]) for one in status["alarms"])}

    def lose_the_mirror(self):
        self.cluster["jambi"].kill9()
        self.cluster.wait_state("stalled")

    def assert_its_end_is_sent(self, notifier, nodes):
        with using(nodes):
            self.cluster["jambi"].start()
        self.cluster.wait_level()
        self.wait_only_alarms()
        [end] = self.new_mail(notifier)
        self.assertIn("OVER since", end)
        self.assertNotIn("CRITICAL", end)

    def check_tools(self, tools, nodes):
        self.open_office(nodes)
        cluster = self.cluster
        with using(tools):
            self.assertEqual(cluster.append("baru", "isi").json()["sites"], 2)
            cluster.wait_level()
            self.assertEqual([one["package"] for one in cluster.packages("jambi")], ["test/1"])
            self.assertEqual([one["package"] for one in cluster.ctl_json("package", "find", "test")], ["test/1"])
            self.assertEqual([node["errors"] for node in cluster.ctl_json("verify")["nodes"]], [[], []])
            self.assertEqual([one["item"] for one in cluster.records("jambi") if one["package"] == "test/1"],
                             ["lama", "baru"])
        self.assertEqual(self.verdict(tools), {"safe": True, "state": "protected", "check": 0, "alarms": []})
        self.assertEqual(self.new_mail(tools), [])

        self.lose_the_mirror()
        wait_for("both tools to agree", lambda: self.verdict(tools) == self.verdict(nodes))
        self.assertEqual(self.verdict(tools)["check"], 2)
        [alarm] = self.new_mail(tools)
        self.assertRegex(alarm, "(?s)CRITICAL since .*needed-node-silent")
        self.assert_its_end_is_sent(tools, nodes)
        with using(tools):
            self.assertEqual(cluster.ctl_json("--yes", "switchover", "--to", "jambi")["lost"], "none")

    def test_a_critical_alarm_outlasts_the_upgrade_of_the_notifier(self):
        self.open_office(self.old)
        self.lose_the_mirror()
        self.assertEqual(len(self.new_mail(self.old)), 1)
        self.assertEqual(self.new_mail(BIN), [])
        self.assert_its_end_is_sent(notifier=BIN, nodes=BIN)

    def test_old_tools_with_todays_nodes(self):
        self.check_tools(tools=self.old, nodes=BIN)

    def test_todays_tools_with_old_nodes(self):
        self.check_tools(tools=BIN, nodes=self.old)

    def raise_lasting_alarms(self):
        """With the old programs. One alarm comes from the agent, one from a node, and one from the notifier."""
        self.open_office(self.old)
        with open(self.cluster["jambi"].config_path, "a", encoding="utf-8") as config:
            config.write('[[log]]\nid = "salah ketik"\n')
        self.write("paket/1/a.pdf", b"isi")
        os.symlink("a.pdf", f"{self.uploads}/paket/1/latest.pdf")
        with using(self.old):
            self.cluster["jambi"].terminate()
            self.cluster["jambi"].start()
            self.agent = self.start_agent(self.cluster, "canary_every_s = 1")
        self.wait_only_alarms(*LASTING)
        chat = self.serve(Webhook)
        chat.status = 500
        self.configure(self.cluster, mail_to(self.mail.port) + webhook_to(chat))
        sent = "".join(self.new_mail(self.old, code=1))
        for word in (*LASTING, "webhook chat"):
            self.assertIn(word, sent)

    def upgrade_daemons(self, notifier):
        for daemon in (self.cluster["jambi"], self.cluster["tebo"], self.agent):
            self.assertEqual(daemon.terminate(), 0)
            daemon.start()
            now = datetime.datetime.now(datetime.timezone.utc)
            wait_for("a new report of the agent", lambda: any(
                one["item"].startswith("progress/") and datetime.datetime.fromisoformat(one["time"]) > now
                for one in self.cluster.records()), 120)
            self.cluster.wait_level()
            if daemon is not self.agent:
                self.cluster.accept_lack(at=daemon.name)  # the old node has not missed the database
            self.wait_only_alarms(*LASTING)
            self.assertEqual(self.new_mail(notifier, code=1), [], f"after the upgrade of {daemon.name}")

    def upgrade_notifier(self):
        """Its state file no longer has the names of files, so their alarm is sent once more. No alarm ends."""
        again = self.new_mail(BIN, code=1)
        self.assertEqual([one for one in again if "OVER" in one], [])
        self.assertEqual("".join(again).count("What files-not-recorded means"), 1, again)
        self.assertEqual(self.new_mail(BIN, code=1), [], again)

    def test_the_notifier_is_upgraded_first(self):
        self.raise_lasting_alarms()
        self.upgrade_notifier()
        self.upgrade_daemons(notifier=BIN)

    def test_the_notifier_is_upgraded_last(self):
        self.raise_lasting_alarms()
        self.upgrade_daemons(notifier=self.old)
        self.upgrade_notifier()
        os.remove(self.state)
        self.mail.received.clear()
        self.notify(code=1)
        self.assertIn("files-not-recorded", "".join(self.mail.received), "only the state file has held it back")


if __name__ == "__main__":
    main()
