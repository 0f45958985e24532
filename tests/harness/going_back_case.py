# SPDX-License-Identifier: Apache-2.0
"""An office with enough files for an incident, whose takeover goes back to an earlier moment."""
import os
import shutil
import time

from cluster import wait_for
from office_applications import USER
from takeover_case import TakeoverCase
from waits import wait_recorded, wait_safe_after

FILES = 120


class GoingBackCase(TakeoverCase):
    def write(self, site, name):
        for number in range(FILES):
            path = f"{site.dir}/paket/1/{number}{name}"
            with open(path, "wb") as file:
                file.write(self.random.randbytes(self.random.randint(100, 200)))
            shutil.chown(path, USER, USER)

    def remove(self, site, name):
        for number in range(FILES):
            os.remove(f"{site.dir}/paket/1/{number}{name}")

    def fill(self):
        """Returns the sums of the good office."""
        for name in (".pdf", ".doc"):
            self.write(self.tebo, name)
        wait_recorded(self.tebo)
        return self.tebo.sums()

    def encrypt(self):
        """Half of the files keep their names."""
        self.remove(self.tebo, ".pdf")
        for name in (".doc", ".pdf.locked"):
            self.write(self.tebo, name)
        wait_for("an incident about all", lambda: sum(one["lost"] for one in self.incidents()) == 2 * FILES, 60)
        self.wait_in_log(".pdf.locked")

    def wait_in_log(self, name):
        """The log may also have an item for the owner that a file had before `write` changed it."""
        wait_for(name, lambda: FILES == sum(item.startswith("document/") and item.endswith(name)
                                            for item in self.tebo.agent.tail.update().latest))
        self.cluster.wait_level()

    def incidents(self):
        return self.cluster.ctl_json("incident", "list")

    def open_incidents(self):
        return [one for one in self.incidents() if one["open"]]

    def lose_to_jambi(self, moment):
        """Tebo's node comes back as the mirror."""
        self.lose(self.tebo)
        self.take_over(self.jambi, "--without", "tebo", "--as-of", moment)
        self.cluster["tebo"].start()

    def assert_becomes_safe(self, site, sums, incidents):
        """The log has had so many incidents, and gets no further one."""
        def status():
            seen = self.cluster.status()
            self.assertEqual(len(self.incidents()), incidents, seen["alarms"])
            return seen

        wait_safe_after(status, time.time(), 90, poll_s=1)
        wait_recorded(site)
        self.assert_has(site, sums)
        self.assertEqual([one["open"] for one in self.incidents()], [False] * incidents)
