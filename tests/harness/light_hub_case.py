# SPDX-License-Identifier: Apache-2.0
"""A hub of several nodes on one S3 store, with offices so light that one machine holds dozens.

Each office is set up by `init` and `invite`. It has its own CA, a node, and an agent for its uploads, but no database.
"""
import os
import re
import shutil

from cluster import free_port, program, run, wait_for
from hub_case import set_blobs, wait_all_sent
from notify_case import MailServer
from province_case import OPERATOR, ProvinceCase, by_log, official
from s3_servers import start_s3

BUCKET = "hub"
LONGEST_S = 600


class LightHubCase(ProvinceCase):
    """`offices` has the offices of each node. `hub` is the node on which the inherited methods work."""

    launcher = ()

    def server(self, name):
        server = super().server(name)
        server.launcher = list(self.launcher)
        return server

    def open_nodes(self, count):
        self.launcher = ["setsid"]  # Linux shares the CPUs between sessions, and one share is too little for all nodes
        self.hosts = (f"127.{free_port() % 250 + 1}.{number // 250}.{number % 250 + 2}" for number in range(60_000))
        self.mail, self.s3 = self.serve(MailServer), start_s3(self).settle()
        self.s3.make_bucket(BUCKET)
        self.offices = {self.server(f"hub{number + 1}"): [] for number in range(count)}
        self.nodes = list(self.offices)
        listed = ", ".join(f'"{node.name}={node.address}"' for node in self.nodes)
        for node in self.nodes:
            for name in ("authority.pem", "authority.key") if node is not self.nodes[0] else ():
                shutil.copy(f"{self.nodes[0].folder}/{name}", node.folder)
            self.finish(self.begin(node, "init", "--hub", "--site", node.name, "--institution", "provinsi.go.id",
                                   *self.mail_options(OPERATOR), *node.own))
            node.write("kembard.toml",
                       node.read("kembard.toml").replace("[mirror]\n", f"[mirror]\nhub_nodes = [{listed}]\n"))
            set_blobs(node, f'store = "s3"\nupload_after_s = 5\n{self.s3.toml(BUCKET)}')
            node.boot()

    def open_offices(self, count):
        """So many for each node. Returns when all are Safe, and their documents are in the bucket."""
        for self.hub, offices in self.offices.items():
            for number in range(count):
                name = f"kabupaten{self.hub.name.removeprefix('hub')}-{number}"
                offices.append(self.admit(name, "--mail-to", official(name)))
        for self.hub, offices in self.offices.items():
            for office in offices:
                self.record(office)
        for node in self.nodes:
            self.wait_offices_safe(node)
            wait_all_sent(node)

    def wait_offices_safe(self, node):
        """Until this node calls all its offices Safe, and their packages complete."""
        def whole():
            assert node.running(), node.log_tail()
            metrics = node.get("/metrics")[1]
            safe, complete = by_log(metrics, "safe"), by_log(metrics, "packages", ',state="complete"')
            return all(safe.get(office.name) and complete.get(office.name) for office in self.offices[node])

        wait_for(f"the offices of {node.name} to be Safe", whole, LONGEST_S, poll_s=0.5)

    def mails_of(self, node):
        self.hub = node
        return self.mails()

    def replace(self, node):
        """Starts a killed node as a new server would, which has only the backup of its configuration."""
        shutil.rmtree(f"{node.folder}/data")
        os.mkdir(f"{node.folder}/data")
        folders = {key.split("/")[1] for key in self.s3.objects(BUCKET, "packs/")}
        own, = (folder for folder in folders if re.search(rf"\b{node.name}$", folder))
        done = run(program("kembard"), "--config", node.config_path, "--take-bucket", own, seconds=LONGEST_S)
        self.assertEqual(done.code, 0, str(done))
        node.start()
