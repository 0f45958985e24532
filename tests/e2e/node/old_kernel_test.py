#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: first
"""A node on Linux 3.10, which CentOS 7 has. SO_COOKIE came with Linux 4.12 (commit 5daab9db7b65)."""
import platform
import socket
import unittest

from cluster import ClusterTest, main, wait_for
from old_kernel import become_old

CONNECTIONS_OF_ONE_ADDRESS = 1024  # the default


@unittest.skipUnless(platform.machine() == "x86_64", "the old kernel is imitated for x86-64")
class OldKernelTest(ClusterTest):
    def test_closed_connections_are_forgotten(self):
        become_old()
        cluster = self.start_cluster("tebo", "jambi")
        for _ in range(CONNECTIONS_OF_ONE_ADDRESS + 50):
            with socket.create_connection(("127.0.0.1", cluster["tebo"].port)) as connection:
                connection.sendall(b"not HTTP/2\r\n")
        wait_for("the node to serve this address", lambda: cluster.try_ctl("log", "list", node="tebo").code == 0)


if __name__ == "__main__":
    main()
