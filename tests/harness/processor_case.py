# SPDX-License-Identifier: Apache-2.0
"""Nodes on another processor, which Debian's qemu-user emulates."""
import os
import platform
import shlex
from unittest import mock

from cluster import ClusterTest, program


class ProcessorCase(ClusterTest):
    def replicate_on(self, processor):
        """The mirror has this processor, and must compute the same hashes as a primary on the real one."""
        if platform.machine() != "x86_64":
            self.skipTest("the programs are not built for x86-64")
        emulated = self.path("emulated", "#!/bin/sh\nulimit -c 0\n"
                             f'exec qemu-x86_64 -cpu {processor} {shlex.quote(program("kembard"))} "$@"\n')
        os.chmod(emulated, 0o755)
        cluster = self.make_cluster("tebo", "jambi", usual_times=True)
        cluster.start("tebo")
        with mock.patch("cluster.program", return_value=emulated):
            cluster.start("jambi")
        cluster.create_log("tebo")
        self.assertGreater(cluster.ctl_json("import", "rup", self.sample("--packages", "40"))["appended"], 16)
        cluster.wait_level()
        cluster.ctl("verify")
