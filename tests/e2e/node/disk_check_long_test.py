#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
"""`kembard --check` names a disk that fails, whichever error number says so. strace makes the calls fail."""
import os

from cluster import ClusterTest, main, program, run


class DiskCheck(ClusterTest):
    def test_each_error_of_a_disk_fails_the_check(self):
        if (done := run("strace", "-o", os.devnull, "true")).code != 0:
            self.skipTest(f"nothing can be traced here: {done.err.strip()}")
        cluster = self.make_cluster("tebo")
        cluster.configure()
        node = cluster["tebo"]
        os.makedirs(node.data, mode=0o700, exist_ok=True)

        def causes(error):
            done = run("strace", "-f", "-o", os.devnull, "-P", node.data, "-e", f"inject=openat:error={error}",
                       program("kembard"), "--config", node.config_path, "--check", "--json")
            return [check.get("cause") for check in done.json()]

        for error in ("EIO", "EROFS", "EBADMSG", "ESTALE", "ENOMEDIUM", "EREMOTEIO"):
            self.assertIn("disk-error", causes(error), error)
        self.assertNotIn("disk-error", causes("EOPNOTSUPP"), "it only has no files without a name")


if __name__ == "__main__":
    main()
