#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
# Subjects: agent/documents
"""A file whose sync fails is recorded all the same. The other site names it, until the disk has it."""
import os

from cluster import main, wait_for
from documents_case import DocumentsCase, read

BID = "paket/7/penawaran.pdf"
FAILING_SYNC = r"""
#include <sys/syscall.h>
#include <unistd.h>
#include <cerrno>
#include <cstdlib>
extern "C" int fsync(int fd) {
  if (access(getenv("BROKEN"), F_OK) != 0) return syscall(SYS_fsync, fd);
  errno = EIO;
  return -1;
}
"""


class FailedSync(DocumentsCase):
    def test_the_alarm_comes_and_ends(self):
        def alarms():
            return [one["text"] for one in cluster.status("jambi")["alarms"] if one["id"] == "uploads-not-synced"]

        cluster = self.start_cluster("tebo", "jambi")
        agent = self.start_agent(cluster)
        agent.terminate()
        agent.start(env=dict(self.preloaded(FAILING_SYNC), BROKEN=self.path("broken", "")))
        self.write(BID, content := self.content(1_200_000))
        wait_for("the alarm", lambda: any(BID in text and "Input/output error" in text for text in alarms()))
        self.wait_first_copy(cluster)
        self.assertEqual(read(os.path.join(self.restore_documents(cluster, "--path", BID)[0], BID)), content)
        os.remove(self.path("broken"))
        wait_for("the end of the alarm", lambda: not alarms(), 120)


if __name__ == "__main__":
    main()
