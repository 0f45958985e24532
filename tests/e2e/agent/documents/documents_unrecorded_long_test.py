#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
"""What the agent has seen and not recorded is named at the other site: a damaged upload, a link, and a file whose
path a second directory has."""
import mmap
import os
import re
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

    def spoil(self, name):
        """In a tmpfs, a write into a mapped page that was read before changes no time."""
        path = os.path.join(self.uploads, name)
        before = os.stat(path).st_ctime_ns
        with open(path, "r+b") as file, mmap.mmap(file.fileno(), 0) as page:
            page[0] = page[0] ^ 1
        if os.stat(path).st_ctime_ns != before:
            self.skipTest("this kernel notes the write")

    def rot(self, agent):
        self.spoil(BID)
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

    def open_in_memory(self, *names):
        """Returns the agent, and the content of each file."""
        self.uploads = tempfile.mkdtemp(dir="/dev/shm")
        self.addCleanup(shutil.rmtree, self.uploads)
        good = {name: read(self.write(name, self.content(4096))) for name in names}
        agent = self.start_agent(self.cluster)
        self.identical(self.cluster)
        return agent, good

    def at(self, name):
        return os.path.join(self.uploads, name)

    def wait_suspects(self, agent, *names):
        """The agent has judged all that came before, and names exactly these."""
        marker = self.content(8).hex()
        self.write(marker, b"baru")
        wait_for("the new file", lambda: any(one["item"] == "document/" + marker for one in self.cluster.records()))
        wait_for("the agent to rest", lambda: agent.documents("pending") == 0, 60)

        def named():
            return set(re.findall(r"[\w/]+\.pdf", self.alarm("upload-damaged")))

        wait_for(f"the alarm to name {names}", lambda: named() == set(names), 60)

    def put_back(self, *options):
        self.cluster.ctl("restore", "documents", "--to", self.uploads, "--overwrite", *options)

    def test_known_damage_outlasts_new_modes_and_names(self):
        agent, good = self.open_in_memory(BID)
        self.rot(agent)
        os.chmod(self.at(BID), 0o660)
        self.wait_suspects(agent, BID)
        self.assertEqual(self.restored(), good[BID])
        agent.kill9()
        os.chmod(self.at(BID), 0o600)
        os.link(self.at(BID), self.at("tautan.pdf"))
        agent.start()
        self.wait_suspects(agent, BID, "tautan.pdf")
        self.assertEqual(self.restore_documents(self.cluster, "--path", BID, name="own")[1]["losses"], [],
                         "it is not recorded")
        os.remove(self.at("tautan.pdf"))
        os.rename(self.at("paket"), self.at("arsip"))
        moved = BID.replace("paket", "arsip")
        self.wait_suspects(agent, moved)
        self.put_back("--path", moved)
        self.wait_suspects(agent)
        self.assertEqual(read(self.at(moved)), good[BID])
        self.identical(self.cluster)

    def test_unknown_damage_is_recorded_and_named(self):
        agent, good = self.open_in_memory("owner.pdf", "mode.pdf", "name.pdf", "later.pdf", "sound.pdf")
        agent.terminate()
        for name in good.keys() - {"sound.pdf"}:
            self.spoil(name)
        os.chown(self.at("owner.pdf"), os.getuid(), os.getgid())
        os.chmod(self.at("mode.pdf"), 0o660)
        os.rename(self.at("name.pdf"), self.at("new.pdf"))
        os.rename(self.at("sound.pdf"), self.at("moved.pdf"))
        agent.start()
        self.wait_suspects(agent, "owner.pdf", "mode.pdf", "new.pdf")
        os.rename(self.at("later.pdf"), self.at("heard.pdf"))
        self.wait_suspects(agent, "owner.pdf", "mode.pdf", "new.pdf", "heard.pdf")
        agent.kill9()
        os.chmod(self.at("owner.pdf"), 0o600)
        agent.start()
        self.wait_suspects(agent, "owner.pdf", "mode.pdf", "new.pdf", "heard.pdf")
        self.put_back("--path", "owner.pdf")
        self.assertEqual(read(self.at("owner.pdf")), good["owner.pdf"])
        os.utime(self.at("mode.pdf"))
        os.remove(self.at("new.pdf"))
        self.wait_suspects(agent, "heard.pdf")
        target, _ = self.restore_documents(self.cluster)
        self.assertEqual((read(f"{target}/heard.pdf"), read(f"{target}/mode.pdf")),
                         (good["later.pdf"], read(self.at("mode.pdf"))))

    def test_a_write_that_is_seen_is_no_damage(self):
        agent, good = self.open_in_memory("copied.pdf", "replaced.pdf")
        for name, put in zip(good, (shutil.copy2, os.rename)):
            with tempfile.TemporaryDirectory(dir="/dev/shm") as outside:
                other = self.write(os.path.join(outside, name), self.content(4096))
                shutil.copystat(self.at(name), other)
                put(other, self.at(name))
        self.identical(self.cluster)
        self.assertEqual([one for one in self.cluster.records() if "/suspect/" in one["item"]], [])
        self.wait_suspects(agent)

    def test_a_seen_write_follows_its_file_into_a_new_folder(self):
        agent, _ = self.open_in_memory("moved.pdf")
        before = os.stat(self.at("moved.pdf"))
        agent.pause()  # so that folder has no watch yet
        with open(self.at("moved.pdf"), "r+b") as file:
            file.write(self.content(4096))
        os.utime(file.name, ns=(before.st_atime_ns, before.st_mtime_ns))
        os.mkdir(self.at("new"))
        os.rename(file.name, self.at("new/moved.pdf"))
        agent.resume()
        self.identical(self.cluster)
        self.assertEqual([one for one in self.cluster.records() if "/suspect/" in one["item"]], [])

    def test_a_link_and_a_second_directory(self):
        self.write(BID, b"pertama")
        self.start_agent(self.cluster)
        self.identical(self.cluster)
        link = os.path.join(self.uploads, "paket/7/tautan.pdf")
        os.symlink(self.path("jauh.pdf", "di disk lain"), link)
        self.wait_named("files-not-recorded", "paket/7/tautan.pdf")
        os.remove(link)
        self.wait_ended("files-not-recorded")

        wait_for("the first directory to report", lambda: any(
            one["item"] == "progress/documents/uji" for one in self.cluster.records()))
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
