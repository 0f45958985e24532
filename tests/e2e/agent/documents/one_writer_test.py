#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: first
# Subjects: common/target
"""A directory has one writer: a clone and the old agent are refused and named, and `switchover` waits for the agent."""
import os
import shutil
import socket

from cluster import main, wait_for
from documents_case import DocumentsCase
from alarm_text import alarm_text

SOURCE = "documents/uji"


class OneWriterTest(DocumentsCase):
    def upload(self, path):
        """With the time of today, as the application does it."""
        os.utime(self.write(path, self.content(100)))

    def kinds(self, cluster, path):
        return [record["kind"] for record in cluster.records() if record["item"] == "document/" + path]

    def recorded(self, cluster, path):
        wait_for(f"{path} to be recorded", lambda: self.kinds(cluster, path))

    def begin(self, canary_every_s):
        cluster = self.start_cluster("tebo", "jambi")
        self.options = f"canary_every_s = {canary_every_s}"
        self.upload("paket/1/kak.pdf")
        agent = self.start_agent(cluster, self.options)
        self.identical(cluster)
        wait_for("the source to be listed", lambda: cluster.ctl_json("source", "list"))
        return cluster, agent

    def test_a_clone_is_refused_without_a_canary(self):
        cluster, agent = self.begin(canary_every_s=0)
        real, self.uploads = self.uploads, shutil.copytree(self.uploads, self.path("latihan"))
        clone = self.start_agent(cluster, self.options)
        text = wait_for("the clone to be named", lambda: alarm_text(cluster, "writer-refused"))
        for word in (SOURCE, socket.gethostname(), self.uploads):
            self.assertIn(word, text)
        self.assertEqual(cluster.try_ctl("check").code, 2)
        self.upload("paket/9/latihan.pdf")
        self.uploads = real
        self.upload("paket/2/penawaran.pdf")
        self.identical(cluster)
        self.assertEqual(clone.terminate(), 0)
        wait_for("the alarm to end with the clone", lambda: not alarm_text(cluster, "writer-refused"))
        self.assertEqual(self.kinds(cluster, "paket/9/latihan.pdf"), [])
        self.assertEqual(self.kinds(cluster, "paket/2/penawaran.pdf"), ["put"])

        # The same files on a new disk are the same writer, and so is the bare mount point of that disk.
        agent.kill9()
        self.uploads = shutil.copytree(real, self.path("baru"))
        agent = self.start_agent(cluster, self.options)
        self.upload("paket/3/hps.pdf")
        self.identical(cluster)
        agent.kill9()
        os.rename(self.uploads, self.path("disk"))
        os.mkdir(self.uploads)
        self.upload("paket/4/tanpa-disk.pdf")
        agent.start()
        self.recorded(cluster, "paket/4/tanpa-disk.pdf")

    def test_the_agent_leaves_a_former_primary_that_still_takes_chunks(self):
        cluster, _ = self.begin(canary_every_s=0)
        for site in ("jambi", "tebo"):
            cluster.ctl("--yes", "switchover", "--to", site)
            self.upload(f"paket/2/{site}.pdf")
            self.recorded(cluster, f"paket/2/{site}.pdf")
        self.identical(cluster)

    def test_the_way_home(self):
        cluster, old = self.begin(canary_every_s=1)
        old.pause()
        self.upload("paket/1/terakhir.pdf")
        old.resume()
        self.assertEqual(cluster.ctl_json("--yes", "switchover", "--to", "jambi")["not_waited_for"], [])
        self.assertEqual(self.kinds(cluster, "paket/1/terakhir.pdf"), ["put"])

        left = self.uploads
        self.uploads, _ = self.restore_documents(cluster, name="home")
        os.remove(os.path.join(self.uploads, "paket/1/terakhir.pdf"))
        self.start_agent(cluster, self.options)
        wait_for("the new agent to be refused", lambda: alarm_text(cluster, "writer-refused"))
        self.assert_one_line_error(cluster.try_ctl("--yes", "source", "move", "documents/lain"), "documents/lain")
        self.assertEqual(cluster.try_ctl("source", "move", SOURCE).code, 1, "it asks first")
        cluster.ctl("--yes", "source", "move", SOURCE)
        self.assertIn(left, wait_for("the old agent to be named", lambda: alarm_text(cluster, "writer-replaced")))
        wait_for("the new agent's alarm to end", lambda: not alarm_text(cluster, "writer-refused"))
        self.upload("paket/2/penawaran.pdf")
        self.assertIn("1 file was", wait_for("the lacking file's incident", lambda: alarm_text(cluster, "files-lost")))
        cluster.ctl("--yes", "incident", "close", str(cluster.ctl_json("incident", "list")[0]["id"]),
                    "--reason", "known")
        self.recorded(cluster, "paket/2/penawaran.pdf")

        # A restart does not bring the old agent back.
        self.assertEqual(old.terminate(), 0)
        wait_for("its alarm to end", lambda: not alarm_text(cluster, "writer-replaced"))
        old.start()
        wait_for("it to be named again", lambda: alarm_text(cluster, "writer-replaced"))
        self.identical(cluster)
        self.assertEqual(self.kinds(cluster, "paket/2/penawaran.pdf"), ["put"])

        old.terminate()
        old.start("--accept-new-database")
        wait_for("the other one to be replaced", lambda: self.uploads in (alarm_text(cluster, "writer-replaced") or ""))


if __name__ == "__main__":
    main()
