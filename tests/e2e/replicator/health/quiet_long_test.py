#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
"""An upload, a file of nobody and a restart disturb nobody. A person can accept an old gap, and each new loss is told
with its name all the same. Audits come also if the agent never runs for a whole period.
"""
import contextlib
import datetime
import os
import threading
import time

from attachments_case import FILES, AttachmentsCase
from cluster import main, wait_for
from notify_case import NotifyCase, Webhook, webhook_to
from pg_case import DATABASE
from small_office import capture_database
from waits import wait_safe


@contextlib.contextmanager
def still_written(file):
    """The agent records an open file that has not changed for 30 s."""
    def touch():
        while not ended.wait(5):
            os.utime(file.fileno())

    ended, thread = threading.Event(), threading.Thread(target=touch)
    thread.start()
    try:
        yield
    finally:
        ended.set()
        thread.join()


class QuietTest(AttachmentsCase, NotifyCase):
    def said(self, kind, name):
        return [one for one in self.cluster.status()[kind] if one["id"] == name]

    def accept(self, name, reason):
        for node in self.cluster:
            self.cluster.ctl("acknowledge", node.name, "--id", name, "--reason", reason)

    def start_chat(self, cluster):
        chat = self.serve(Webhook)
        self.configure(cluster, webhook_to(chat))
        self.notify()
        self.assertEqual(len(chat.received), 1)
        return chat

    def test_uploads_gaps_and_losses(self):
        self.open_office(3)
        self.write("rekanan/npwp.pdf", b"of a vendor")
        for number in (1, 2):
            self.upload(number, f"{number}.pdf")
            self.attach(number, number)
        self.use_mapping(self.shipped + FILES)
        wait_safe(self.cluster.status, 90)
        wait_for("the note about the vendor's file", lambda: self.said("notes", "loose-documents"), 60)
        chat = self.start_chat(self.cluster)
        self.assertRegex(chat.received[0], "(?s)all is well.*Note: tebo: at least 33 % of the documents belong to no")

        # The file is still being written when its row is there.
        with open(os.path.join(self.uploads, "3.pdf"), "wb", buffering=0) as file, still_written(file):
            file.write(b"the beginning")
            content = self.announce(3, "3.pdf")
            self.attach(3, 3)
            self.wait_packages(["complete", "complete", "arriving"])
            self.cluster.ctl("check")
            self.assertIn("1 file is on its way", self.text(3))
            self.assertNotIn("ask the committee", self.text(3))
            index = str(self.cluster.status()["commit_index"])
            then = self.cluster.ctl_json("package", "show", "paket/3", "--as-of", index)
            self.assertEqual(then["state"], "incomplete")
            file.seek(0)
            file.write(content)
        self.wait_packages(["complete"] * 3)

        os.unlink(os.path.join(self.uploads, "1.pdf"))
        self.wait_packages(["incomplete", "complete", "complete"])
        self.assertEqual(self.cluster.ctl_json("acknowledge", "tebo", "--reason", "seen")["acknowledged"], [])
        self.assertEqual(self.cluster.try_ctl("acknowledge", "tebo", "--id", "no-such", "--reason", "x").code, 1)
        self.accept("packages-incomplete", "lost in 2019")
        wait_safe(self.cluster.status, 90)
        self.assertRegex(self.said("notes", "packages-incomplete")[0]["text"], "paket/1; accepted by .+: lost in 2019")
        self.assertEqual(self.show(1)["state"], "incomplete")
        for node in self.cluster:
            node.terminate()
            node.start()
        restarted = time.strftime("%Y-%m-%dT%H:%M:%S", time.gmtime(time.time() + 1))
        wait_for("the captures to be back", lambda: (self.cluster.status()["safe_until"] or "") > restarted, 90, 1)
        wait_safe(self.cluster.status, 90)
        self.notify(minutes=20)

        for number, states in ((2, ["incomplete"] * 2 + ["complete"]), (3, ["incomplete"] * 3)):
            os.unlink(os.path.join(self.uploads, f"{number}.pdf"))
            self.wait_packages(states)
            for minutes in (1, 16, 16):
                self.notify(minutes=minutes)
            self.assertEqual(len(chat.received), number, chat.received)
            self.assertIn(f"New: {number} Paket {number}. ", chat.received[-1])

    def test_an_accepted_table_does_not_hold_the_moment_back(self):
        self.open_office(1)
        self.use_mapping(self.shipped + FILES)
        wait_safe(self.cluster.status, 90)
        self.server.admin.sql(DATABASE, "CREATE TABLE orang_lain (id int PRIMARY KEY)")
        wait_for("the alarm at both sites", lambda: any(
            len(alarm["nodes"]) == 2 for alarm in self.said("alarms", "tables-not-captured")), 60)
        self.accept("tables-not-captured", "a cache")
        wait_safe(self.cluster.status, 90)
        stood = self.cluster.status()["safe_until"]
        accepted = time.strftime("%Y-%m-%dT%H:%M:%S", time.gmtime())
        wait_for("the moment to go on", lambda: self.cluster.status()["safe_until"] > max(stood, accepted), 90)

    def test_a_restart_is_not_told_but_a_lost_site_is(self):
        cluster = self.start_cluster("tebo", "jambi")
        cluster.append("item", "data")
        chat = self.start_chat(cluster)
        for node in cluster:
            wait_safe(cluster.status)
            node.terminate()
            self.notify(minutes=1)
            node.start()
            cluster.wait_level()
            self.notify(minutes=1)
        self.assertEqual(len(chat.received), 1, chat.received)
        cluster["tebo"].kill9()
        # A mirror that has just started may not know its lag, but it knows its last contact.
        wait_for("30 s without the site", lambda: any(
            time.time() - datetime.datetime.fromisoformat(node["last_contact"]).timestamp() >= 30
            for node in cluster.status()["nodes"]), 60, 1)
        self.notify()
        self.assertIn("kembarctl failover --to jambi --without tebo", chat.received[1])

    def test_audits_come_although_the_agent_restarts(self):
        server, cluster, agent = capture_database(self, "CREATE TABLE t (id int PRIMARY KEY)", audit_every_s="12")

        def audited():
            if any(item.startswith("audit/") for item in agent.tail.update().latest):
                return True
            agent.terminate()
            agent.start()
            return False

        wait_for("an audit", audited, 60, 5)


if __name__ == "__main__":
    main()
