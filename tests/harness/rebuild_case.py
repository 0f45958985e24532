# SPDX-License-Identifier: Apache-2.0
"""The days on which SPSE's server lives, and its data is amiss. The agent has its default settings."""
import os
import re
import shlex
import shutil
import subprocess

from cluster import Awaited, wait_for
from home_case import HomeCase
from pg_case import DATABASE


class RebuildCase(HomeCase):
    def start_agents(self):
        tebo = self.tebo
        tebo.agent.write_sections(self.cluster, f"""
[postgres]
name = "spse"
mapping = "{self.path("mapping.toml", self.RULES)}"
dsn = "{tebo.server.dsn(DATABASE, user="kembar")}"
[documents]
name = "file_prod"
dir = "{tebo.dir}"
""").start()

    def copy_disk(self, site):
        """Returns the folder with the copy. The agent stays stopped."""
        copy = self.path(f"copy{len(os.listdir(self.folder))}")
        os.mkdir(copy)
        site.agent.stop()
        site.server.stop()
        for name, folder in (("data", site.server.data), ("uploads", site.dir)):
            if os.path.exists(folder):
                subprocess.run(["cp", "-a", folder, f"{copy}/{name}"], check=True)
        site.server.start()
        return copy

    def put_database(self, site, copy):
        site.server.stop("immediate")
        site.server.wipe()
        subprocess.run(["cp", "-a", f"{copy}/data", site.server.data], check=True)
        site.server.set(port=str(site.server.port), unix_socket_directories=site.server.folder)
        site.server.start()

    def put_uploads(self, site, copy):
        shutil.rmtree(site.dir)
        subprocess.run(["cp", "-a", f"{copy}/uploads", site.dir], check=True)

    def wait_alarm(self, *ids):
        wait_for(f"one of {ids}", lambda: {one["id"] for one in self.cluster.status()["alarms"]} & set(ids), 90)

    def type_hint(self, refused):
        command = re.search(r"kembarctl (takeover .*?)\)?$", refused.err.strip().splitlines()[-1])[1]
        return self.cluster.ctl("--yes", "--output", "json", *shlex.split(command), seconds=120)

    def late(self):
        return [(one["package"], one["rows"], one["files"]) for one in self.statement()["late"]]

    def assert_safe_with(self, site, bids):
        """SPSE has these bids, and a new one becomes safe."""
        self.assertEqual(self.new_bids(site), (bids, bids))
        site.agent.stop()
        site.agent.start(wait=False)
        self.bid(site, 7, 109)
        self.wait_safe()
        self.wait_recorded(site)
        if self.late():
            self.cluster.ctl("--yes", "acknowledge", site.name, "--reason", "the committee knows")
        try:
            wait_for("Safe", lambda: re.search(r"(?m)^(\S+ )?Safe\b", self.cluster.try_ctl("status").out), 60)
        except Awaited:
            self.fail("the office does not become safe:\n" + self.cluster.try_ctl("status").out)
