# SPDX-License-Identifier: Apache-2.0
"""An office whose application can leave the database or the folder that the agent captures."""
import os
import time

from attachments_case import FILES, AttachmentsCase
from cluster import say, wait_for
from waits import seconds_of, wait_safe_after

ALARM = "source-in-doubt"


class DoubtCase(AttachmentsCase):
    def open_with_bids(self, packages=3):
        """Each package has one bid from before the initial sync."""
        self.open_office(packages)
        for number in range(1, packages + 1):
            self.bid(number, number)
        self.use_mapping(self.shipped + FILES)
        self.wait_safe_without_doubt()

    def save(self, path, content=b"isi"):
        """As an application does it: the file has the present time."""
        os.utime(self.write(path, content))

    def bid(self, number, package, rows=True, file=True):
        """Returns a time before the bid. A half that is left out has gone to another place."""
        began, path = time.time(), f"2026/08/{number}.pdf"
        content = self.announce(number, path) if rows else self.content(3_000)
        if file:
            self.save(path, content)
        if rows:
            self.attach(number, package)
        return began

    def said(self, kind, name, **options):
        return [one for one in self.cluster.status(**options)[kind] if one["id"] == name]

    def recovery_point(self):
        return seconds_of(self.cluster.status()["safe_until"])

    def wait_safe_without_doubt(self, after=0):
        """Waits until the recovery point is `after` seconds beyond now. No doubt may come meanwhile."""
        def status():
            seen = self.cluster.status()
            self.assertNotIn(ALARM, [alarm["id"] for alarm in seen["alarms"]])
            return seen

        wait_safe_after(status, time.time() + after, 90 + after, 0.5)

    def wait_doubt(self, source, first, third_done):
        """`first` is a time before the first lone bid. The third one must never be called safe."""
        def raised():
            status = self.cluster.status()
            self.assertLess(seconds_of(status["safe_until"]), third_done)
            return [one for one in status["alarms"] if one["id"] == ALARM and len(one["nodes"]) == 2]

        alarm, = wait_for("the alarm at both sites", raised, 90, 0.5)
        say(f"{ALARM} came {time.time() - third_done:.0f} s after the third bid")
        self.assertEqual(alarm["severity"], "critical")
        self.assertTrue(alarm["text"].startswith(source + ":"), alarm)
        self.assertTrue(0 < self.recovery_point() < first)
