# SPDX-License-Identifier: Apache-2.0
"""An office of a hub, whose agent records a folder, and the new server that takes its place."""
import os
import pathlib

from cluster import Agent, wait_for
from init_case import InitCase


class NewServerCase(InitCase):
    def setUp(self):
        super().setUp()
        self.hub, self.old, self.new = self.server("hub"), self.server("tebo"), self.server("tebo")
        self.finish(self.begin(self.hub, "init", "--hub", "--site", "hub", *self.hub.own))
        self.hub.boot()

    def open_office(self, *options):
        """Returns what the commands have said. `init` may take this machine's PostgreSQL for that of SPSE."""
        said = self.join(self.hub, self.old, *options)
        pathlib.Path(self.old.folder, "agent.toml").unlink(missing_ok=True)
        self.old.sees("tebo", "tebo", "hub")
        return said

    def record_uploads(self):
        os.makedirs(self.path("uploads"))
        self.path("uploads/first.pdf", "penawaran")
        self.agent = Agent("spse", self.path("agent"))
        self.addCleanup(self.agent.stop)
        with open(self.agent.config_path, "w", encoding="utf-8") as out:
            out.write(f'[agent]\nname = "spse"\nnodes = ["{self.old.address}", "{self.hub.address}"]\n'
                      f'http = "127.0.0.1:{self.agent.http_port}"\n'
                      f'[documents]\nname = "file_prod"\ndir = "{self.path("uploads")}"\nsettle_ms = 200\n'
                      f'[tls]\ncertificate = "{self.old.folder}/agent-spse.pem"\n'
                      f'authorities = "{self.old.folder}/authorities.pem"\n')
        self.agent.start()
        wait_for("the first copy", self.moment_at_hub, 60, poll_s=0.3)
        # That is Tebo's word. The hub shows a record only when it has heard that it is committed.
        held = self.row_of_hub()["durable_index"]
        wait_for("the hub to show it", lambda: self.row_of_hub()["commit_index"] >= held, poll_s=0.3)

    def row_of_hub(self):
        return next(node for node in self.hub.status("tebo")["nodes"] if node["name"] == self.hub.name)

    def moment_at_hub(self):
        return self.row_of_hub()["data_until"]

    def lose_node(self):
        self.old.kill9()
        wait_for("the hub to miss Tebo", lambda: "no-primary" in {
            alarm["id"] for alarm in self.hub.status("tebo")["alarms"]}, poll_s=0.3)

    def take_over(self, server, *options):
        return server.ctl("takeover", "--to", server.name, "--dir", self.path("restored"),
                          "--config-dir", server.folder, "--no-start", *options)

    def assert_restored(self, done, *names):
        self.assertEqual(done.code, 0, str(done))
        self.assertCountEqual([name for name in os.listdir(self.path("restored")) if name[0] != "."], names)
