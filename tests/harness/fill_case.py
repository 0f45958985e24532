# SPDX-License-Identifier: Apache-2.0
"""Common parts of the tests about `takeover --wait-for open`: an office whose files are years old."""
import os
import subprocess
import time

from cluster import die_with_parent, program, wait_for
from documents_case import read
from local_office import Office, Site
from office_applications import BY_PATH, HashedBids
from office_links import proxied_link
from pg_case import PgTest
from waits import wait_mirrored, wait_no_difference

LONG_AGO = time.time() - 3 * 365 * 86_400


class FillCase(PgTest):
    def open_office(self, files, size):
        """Package 6 has a new file and an old one. `old` are the files that no current work needs."""
        self.bids = HashedBids()
        office = self.office = Office(self, self.bids, proxied_link(self))
        self.cluster, self.random = office.cluster, office.random
        tebo = office.tebo
        for number in range(files):
            tebo.upload(f"paket/{1 + number % 5}/{number}.pdf", self.random.randbytes(size))
        last = ("paket/1/", "paket/2/", "paket/3/")  # the tests look at these while the fill is under way
        for age, path in enumerate(sorted(self.contents(tebo), key=lambda path: (path.startswith(last), path))):
            os.utime(f"{tebo.dir}/{path}", (LONG_AGO - age, LONG_AGO - age))
        tebo.upload("paket/6/baru.pdf", b"of this week")
        self.files = self.contents(tebo)
        self.current = {BY_PATH, "paket/6/baru.pdf"}
        self.old = self.files.keys() - self.current
        office.start_agent(office.rows_section(), office.files_section(office.mapping_key() + "settle_ms = 200\n"))
        wait_mirrored(self.cluster)

    @staticmethod
    def contents(site):
        return {os.path.relpath(f"{at}/{name}", site.dir): read(f"{at}/{name}")
                for at, _, names in os.walk(site.dir) for name in names if not name.startswith(".kembar-")}

    def set_link(self, bytes_per_s):
        proxy = self.office.link.proxy
        proxy.forward.bytes_per_s = proxy.backward.bytes_per_s = bytes_per_s

    def replace_tebo(self, bytes_per_s):
        """Returns the new server, whose node has all records."""
        self.office.lose_tebo()
        self.cluster["tebo"].wipe()
        self.cluster.failover("jambi", "tebo")
        new = Site(self, "baru")
        new.name, new.cluster = "tebo", self.cluster
        os.makedirs(new.config_dir, exist_ok=True)
        subprocess.run(["cp", f"{self.office.tebo.config_dir}/agent-spse.pem", new.config_dir], check=True)
        self.set_link(bytes_per_s)
        self.cluster["tebo"].start()
        wait_for("the new server to count", lambda: self.cluster.status()["state"] == "protected", poll_s=0.5)
        return new

    def fill_words(self, site):
        return ["takeover", "--fill", "--config-dir", site.config_dir]

    def start_fill(self, site):
        """As the service does."""
        fill = self.enterContext(subprocess.Popen(
            [program("kembarctl"), "--node", self.cluster.addresses, *self.fill_words(site)], text=True,
            stdout=subprocess.PIPE, stderr=subprocess.STDOUT, preexec_fn=die_with_parent))
        self.addCleanup(fill.kill)
        return fill

    def alarms(self):
        return {one["id"]: one["text"] for one in self.cluster.status()["alarms"]}

    def wait_equal(self, site):
        wait_no_difference(self.cluster.try_ctl, *site.files_to_compare(), poll_s=0.5)

    def versions(self):
        """The kinds of the records of each file."""
        kinds = {}
        for one in self.cluster.records():
            if one["item"].startswith("document/") and ".kembar-" not in one["item"]:
                kinds.setdefault(one["item"].removeprefix("document/"), []).append(one["kind"])
        return kinds
