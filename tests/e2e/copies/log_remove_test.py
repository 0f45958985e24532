#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: first
"""`log remove` deletes a log only when its copy has all that any site has."""
import glob
import os

from cluster import main, wait_for
from documents_case import DocumentsCase, read
from rot_case import flip_where

# No pack can be read while the file of the variable GATE exists.
SLOW_PACKS = r"""
#include <dlfcn.h>
#include <unistd.h>
#include <cstdlib>
#include <filesystem>
extern "C" ssize_t pread(int fd, void* to, size_t size, off_t at) {
  static const auto real = reinterpret_cast<decltype(&pread)>(dlsym(RTLD_NEXT, "pread"));
  std::error_code error;
  const auto path = std::filesystem::read_symlink("/proc/self/fd/" + std::to_string(fd), error);
  while (path.extension() == ".pack" && at > 0 && access(std::getenv("GATE"), F_OK) == 0) usleep(10000);
  return real(fd, to, size, at);
}
"""


class LogRemoveTest(DocumentsCase):
    def setUp(self):
        super().setUp()
        self.cluster = self.start_cluster("tebo", "jambi")
        self.tebo, self.jambi = self.cluster
        self.bids = [self.content(30_000) for _ in range(3)]
        agent = self.start_agent(self.cluster)
        for number, bid in enumerate(self.bids):
            self.write(f"paket/{number}/penawaran.pdf", bid)
        self.identical(self.cluster)
        self.assertEqual(agent.terminate(), 0)
        self.cluster.wait_level()

    def remove(self, node, *options):
        return self.cluster.try_ctl("--yes", "--output", "json", "--log", "tebo", "log", "remove", "--at", node.name,
                                    "--to", self.path("copy"), *options)

    def holds_log(self, node):
        return any(log["node"] == node.name for log in self.cluster.ctl_json("log", "list", node=node.name))

    def leave_jambi(self):
        """Afterwards tebo is stopped, and so is jambi, which has no peer any more."""
        self.cluster.ctl("--yes", "member", "remove", "jambi")
        for node in self.cluster:
            node.terminate()
            node.write_config([])

    def test_a_document_that_the_node_has_lost_is_named_and_keeps_the_log(self):
        self.leave_jambi()
        flip_where(self.jambi, "blobs/**/*.pack", self.bids[1])
        self.jambi.start()
        self.assert_one_line_error(self.remove(self.jambi), "nothing was deleted", "paket/1/penawaran.pdf",
                                   "--incomplete", code=1)
        self.assertTrue(self.holds_log(self.jambi))
        removed = wait_for("the removal", lambda: (done := self.remove(self.jambi, "--incomplete")).code == 0 and done)
        self.assertEqual(removed.json()["missing_chunks"], 1)
        self.assertFalse(self.holds_log(self.jambi))

    def test_another_site_gives_what_the_node_has_lost(self):
        self.leave_jambi()
        flip_where(self.jambi, "blobs/**/*.pack", self.bids[1])
        self.cluster.start()
        removed = wait_for("the removal", lambda: (done := self.remove(self.jambi)).code == 0 and done)
        self.assertEqual(removed.json()["missing_chunks"], 0)
        self.assertIn(self.bids[1], read(self.path("copy/tebo.chunks")))

    def test_nothing_is_deleted_while_the_node_reads_its_packs(self):
        self.cluster.ctl("export", "--to", self.path("copy"))  # so that no command waits for a pack
        self.leave_jambi()
        self.jambi.start()  # a start writes the index of the packs into tables
        self.jambi.terminate()
        tables = glob.glob(os.path.join(self.jambi.data, "blobs", "*.sst"))
        self.assertTrue(tables)
        for path in tables:
            os.remove(path)
        self.jambi.start(env={**self.preloaded(SLOW_PACKS), "GATE": self.path("gate", "")})
        self.assert_one_line_error(self.remove(self.jambi, "--incomplete"), "still reading its documents", code=1)
        os.remove(self.path("gate"))
        wait_for("the removal", lambda: self.remove(self.jambi).code == 0)
        for bid in self.bids:
            self.assertIn(bid, read(self.path("copy/tebo.chunks")))

    def test_the_copy_has_the_contents_of_the_quarantine(self):
        self.cluster.ctl("--yes", "config", "set", "--mode", "max-performance")
        self.cluster.wait_level()
        self.jambi.terminate()
        late = self.content(30_000)
        self.write("paket/9/terlambat.pdf", late)
        agent = self.start_agent(self.cluster)
        self.identical(self.cluster)
        agent.stop()
        self.tebo.terminate()
        self.jambi.start()
        self.cluster.failover("jambi", "tebo", options=["--accept-loss"])
        self.tebo.start()
        # Tebo had acknowledged the upload, so it gives it up only on an order.
        wait_for("the repair", lambda: self.cluster.try_ctl("--yes", "repair", "--node", "tebo").code == 0)
        wait_for("a quarantine", lambda: self.cluster.ctl_json("quarantine", "list"))
        # The record that takes tebo in again comes by itself, and tebo must learn that it is committed.
        wait_for("tebo to count again", lambda: self.cluster.status()["restarts"] > 0)
        self.cluster.wait_level()
        self.cluster.ctl("--yes", "member", "remove", "tebo")
        self.tebo.terminate()
        self.tebo.write_config([])
        self.tebo.start()
        removed = wait_for("the node to have read its documents",
                           lambda: "still reading" not in (done := self.remove(self.tebo)).err and done)
        self.assertEqual(removed.code, 0, str(removed))
        self.assertEqual(removed.json()["missing_in_quarantine"], [])
        self.assertIn(late, read(self.path("copy/tebo.chunks")))


if __name__ == "__main__":
    main()
