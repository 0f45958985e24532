#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: first
"""Types the commands of docs/reference/grpc.md, with Debian's own gRPC for Python."""
import os
import pathlib
import shutil
import subprocess
from unittest import mock

from cluster import SOURCE, Cluster, ClusterTest, main, run, wait_for

PAGE = pathlib.Path(SOURCE, "docs/reference/grpc.md")
# What 0.3.0 has declared in the place of the oneof.
RELEASED = "s/oneof after { \\(.*\\) }/optional \\1/"


class OwnClient(ClusterTest):
    def setUp(self):
        super().setUp()
        self.sites = Cluster(self.path("sites"), ("tebo", "jambi"), log="uji")
        self.addCleanup(self.sites.stop)
        self.enterContext(mock.patch.dict(os.environ, self.sites.certify()))
        self.sites.configure()
        self.sites.start()
        self.sites.create_log("tebo")

    def test_it_appends_reads_and_watches(self):
        text = PAGE.read_text(encoding="utf-8").split("```\n")[1]
        for printed, here in (("/usr/share/kembar/proto", f"{SOURCE}/proto"), ("agent-example", "agent-other"),
                              ("/usr/share/kembar", f"{SOURCE}/deploy/client"), ("/etc/kembar", self.sites.folder),
                              ("10.1.0.5:7401", self.sites["tebo"].address)):
            text = text.replace(printed, here)
        generate, copy, start = text.splitlines()
        shutil.copytree(f"{SOURCE}/proto/kembar", self.path("old/kembar"))
        released = (f"sed -i '{RELEASED}' kembar/v1/log.proto; grep optional kembar/v1/log.proto; protoc --python_out=."
                    " --plugin=protoc-gen-grpc=/usr/bin/grpc_python_plugin --grpc_out=. kembar/v1/*.proto")
        for name, first in (("new", generate), ("old", released)):
            os.makedirs(self.path(name), exist_ok=True)
            done = run("env", "-C", self.path(name), "sh", "-ec", f"{first}; {copy}")
            self.assertEqual(done.code, 0, str(done))
            self.check_example(name, start)

    def check_example(self, name, command):
        said = pathlib.Path(self.path(name), "said")
        example = self.enterContext(subprocess.Popen(["sh", "-c", f"exec {command}"], cwd=said.parent,
                                                     stdout=self.enterContext(said.open("w"))))
        self.addCleanup(example.kill)
        wait_for("the example to read", lambda: example.poll() is not None or "read" in said.read_text())
        self.assertRegex(said.read_text(), r"^appended record \d+ at 2 sites\nread Selamat pagi\n")
        self.sites.ctl("append", "--package", "paket/1", "--item", name, "--file", self.path("bid", "a bid"))
        wait_for("the example to see a new record", lambda: f" paket/1 {name}\n" in said.read_text())


if __name__ == "__main__":
    main()
