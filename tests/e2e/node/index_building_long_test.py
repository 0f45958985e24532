#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
# Subjects: hub node/store
"""A hub with a large and a small log makes its index again. A library holds that work still, so nothing races."""
import os
import shutil
from concurrent.futures import ThreadPoolExecutor

from cluster import ClusterTest, main, program, run, wait_for
from hub_case import alarms_of

# While the file HOLD exists, the thread that makes the index cannot read a block of records.
HOLD = r"""
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <unistd.h>
extern "C" ssize_t pread(int fd, void* to, size_t bytes, off_t at) {
  char thread[16] = "";
  prctl(PR_GET_NAME, thread);
  while (at > 100000 && !strcmp(thread, "kembar-repairs") && !access(getenv("HOLD"), F_OK)) usleep(10000);
  return syscall(SYS_pread64, fd, to, bytes, at);
}
extern "C" ssize_t pread64(int fd, void* to, size_t bytes, off64_t at) { return pread(fd, to, bytes, at); }
"""


class IndexBuilding(ClusterTest):
    def test_the_small_log_is_safe_and_the_large_one_can_fail_over(self):
        cluster = self.start_cluster("tebo", "jambi")
        office, hub, large = cluster["tebo"], cluster["jambi"], cluster.log
        filled = run(program("kembar-load"), "--node", office.address, "--stream", "--clients", 1, "--batch", 500,
                     "--records", 50, "--size", 100, seconds=120)
        self.assertEqual(filled.code, 0, str(filled))
        cluster.ctl("log", "create", "bungo", "--primary", f"tebo={office.address}", "--mirror", f"jambi={hub.address}")
        cluster.ctl("--log", "bungo", "append", "--package", "paket/1", "--item", "a", "--file", hub.config_path)
        hub.terminate()
        shutil.rmtree(f"{hub.data}/index")
        held = {**self.preloaded(HOLD), "HOLD": self.path("hold", ""), "ASAN_OPTIONS": "verify_asan_link_order=0"}
        hub.start(env=held)

        once = ("row", "once", "--source", "kasir", "--position", 1)
        first = cluster.append(*once)
        self.assertEqual(first.code, 0, str(first))
        hub.kill9()
        hub.start(env=held)
        wait_for("the small log to be safe", lambda: hub.labelled("kembar_log_safe", log="bungo") == 1)
        wait_for("this alarm alone", lambda: alarms_of(hub) == {"index-building"})
        self.assertEqual(hub.labelled("kembar_log_safe", log=large), 0)
        self.assertIn("is making the index of this log", hub.get(f"/?log={large}&lang=en")[1])
        self.assertRegex(cluster.try_ctl("--log", large, "status").out, r"has\s+read\s+0\s+of\s+250\d\d\s+records")
        refused = cluster.try_ctl("--log", large, "--timeout", 1, "package", "list", "--at", "jambi")
        self.assertEqual((refused.code, refused.out), (1, ""))
        self.assertIn("is making the index", refused.err)

        office.kill9()
        cluster.failover("jambi", "tebo")
        with ThreadPoolExecutor() as pool:
            packages, again = pool.submit(cluster.packages), pool.submit(cluster.append, *once)
            wait_for("an append that must wait", lambda: hub.metric("kembar_refused_appends_total"))
            os.unlink(held["HOLD"])
            self.assertEqual(len(packages.result()), 2)
            self.assertEqual(again.result().json()["index"], first.json()["index"])
        self.assertNotIn("index-building", alarms_of(hub))
        self.assertNotRegex(hub.log_tail(1000), "follow_failed|repair_failed|release_fails|packages_uncounted")


if __name__ == "__main__":
    main()
