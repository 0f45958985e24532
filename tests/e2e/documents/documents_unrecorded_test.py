#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""What the agent has seen and not recorded is named at the other site: a damaged upload, a link, and a file whose
path a second directory has."""
import mmap
import os
import shutil
import signal
import tempfile

from cluster import main, wait_for
from documents_case import DocumentsAgent, DocumentsCase, read

BID = "paket/7/penawaran.pdf"


class Unrecorded(DocumentsCase):
    def setUp(self):
        super().setUp()
        self.cluster = self.start_cluster("tebo", "jambi")

    def alarm(self, condition):
        return next((one["text"] for one in self.cluster.status("jambi")["alarms"] if one["id"] == condition), "")

    def wait_named(self, condition, name):
        wait_for(f"{condition} to name {name}", lambda: name in self.alarm(condition), 60)

    def wait_ended(self, condition):
        wait_for(f"{condition} to end", lambda: not self.alarm(condition), 60)

    def restored(self):
        return read(os.path.join(self.restore_documents(self.cluster)[0], BID))

    def rot(self, agent):
        """In a tmpfs, a write into a mapped page that was read before changes no time. An audit then finds it."""
        path = os.path.join(self.uploads, BID)
        before = os.stat(path).st_ctime_ns
        with open(path, "r+b") as file, mmap.mmap(file.fileno(), 0) as page:
            page[0] = page[0] ^ 1
        if os.stat(path).st_ctime_ns != before:
            self.skipTest("this kernel notes the write")
        agent.process.send_signal(signal.SIGUSR1)
        self.wait_named("upload-damaged", BID)

    def test_a_damaged_upload(self):
        self.uploads = tempfile.mkdtemp(dir="/dev/shm")
        self.addCleanup(shutil.rmtree, self.uploads)
        good = self.content(4096)
        path = self.write(BID, good)
        agent = self.start_agent(self.cluster)
        self.identical(self.cluster)
        self.rot(agent)
        self.assertIn(BID, self.cluster.try_ctl("audit").out)

        # Another mapping makes the agent record every file again.
        agent.terminate()
        agent.write_config(self.cluster, self.uploads, "canary_every_s = 0", mapping="").start()
        self.write("baru.pdf", b"baru")
        wait_for("the new file", lambda: agent.documents("files") == 2 and agent.documents("pending") == 0)
        self.assertIn(BID, agent.get("/healthz")[1])
        self.assertEqual(self.restored(), good)

        self.cluster.ctl("restore", "documents", "--to", self.uploads, "--overwrite", "--path", BID)
        self.assertEqual(read(path), good)
        self.wait_ended("upload-damaged")

        wait_for("the file to leave its package", lambda: any(
            (one["item"], one["package"]) == ("document/" + BID, "-") for one in self.cluster.records()))
        self.rot(agent)
        os.utime(path)
        self.wait_ended("upload-damaged")
        self.identical(self.cluster)

    def test_a_link_and_a_second_directory(self):
        self.write(BID, b"pertama")
        self.start_agent(self.cluster)
        self.identical(self.cluster)
        link = os.path.join(self.uploads, "paket/7/tautan.pdf")
        os.symlink(self.path("jauh.pdf", "di disk lain"), link)
        self.wait_named("files-not-recorded", "paket/7/tautan.pdf")
        os.remove(link)
        self.wait_ended("files-not-recorded")

        self.uploads = self.path("kedua")
        self.write(BID, b"kedua")
        self.write("paket/7/lain.pdf", b"lain")
        second = DocumentsAgent("kedua", self.path("agent-kedua"))
        self.agents.append(second)
        second.write_config(self.cluster, self.uploads, "canary_every_s = 0").start()
        self.wait_named("files-not-recorded", BID)
        wait_for("its other file", lambda: second.documents("files") == 1)
        self.assertEqual(self.restored(), b"pertama")


if __name__ == "__main__":
    main()
