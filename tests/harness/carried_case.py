# SPDX-License-Identifier: Apache-2.0
"""Common parts of the tests about a carried disk: two sites, and a line that is measured and can be made thin."""
import os
import shlex
import shutil

from cluster import free_port, wait_for
from content_releases import SHORT_WAIT
from documents_case import snapshot
from printed import INSTALL, printed
from proxy import Proxy
from release_case import ReleaseCase

TRICKLE = 1024  # bytes a second: the records pass, and hardly any content


class CarriedCase(ReleaseCase):
    def setUp(self):
        super().setUp()
        self.cluster = self.make_cluster("tebo", "jambi")
        self.tebo, self.jambi = self.cluster
        self.line = Proxy(free_port(), self.jambi.address)
        self.addCleanup(self.line.stop)
        self.limit(0)
        self.cluster.start()
        self.cluster.create_log("tebo")
        self.disk = self.path("disk")

    def limit(self, bytes_per_s, at_jambi=""):
        """Sets link_limit for contents at both sites. 0: no limit."""
        limits = "".join(f'[[link_limit]]\nfrom = "{begin}"\nto = "{end}"\ncatch_up = "100MiB"\n'
                         f'blobs = "{bytes_per_s}"\n'
                         for begin, end in (("00:00", "12:00"), ("12:00", "00:00")) if bytes_per_s)
        self.tebo.write_config([("jambi", self.line.address)], SHORT_WAIT, limits, usual_times=True)
        self.jambi.write_config([("tebo", "")], SHORT_WAIT, limits + at_jambi, usual_times=True)
        for node in self.cluster:
            if node.running():
                self.assertNotIn("stays", node.reload())

    def crossed(self):
        return self.line.forward.bytes + self.line.backward.bytes

    def copy_to_disk(self):
        shutil.copytree(self.uploads, self.disk)

    def put_on_disk(self, path, content):
        os.makedirs(os.path.dirname(os.path.join(self.disk, path)), exist_ok=True)
        with open(os.path.join(self.disk, path), "wb") as file:
            file.write(content)

    def carry(self, site, *options, disk=None, code=0):
        typed = printed(INSTALL, "kembarctl import contents *",
                        replace={"jambi": site, "/media/disk": disk or self.disk})
        done = self.cluster.try_ctl("--output", "json", *shlex.split(typed)[1:], *options, seconds=900)
        self.assertEqual(done.code, code, str(done))
        return done.json()

    def give_new_disk(self, node):
        node.kill9()
        node.wipe()
        node.start()
        self.cluster.wait_level()

    def lacking(self, site):
        return self.cluster.node_status(site)["documents"]

    def wait_filled(self, site, seconds=60):
        wait_for(f"{site} to hold all documents", lambda: all(
            package["state"] == "complete" for package in self.cluster.packages(at=site)), seconds, poll_s=0.3)
        target, _ = self.restore_documents(self.cluster, "--at", site)
        self.assertEqual(snapshot(target), snapshot(self.uploads))
        shutil.rmtree(target)
