#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
"""Chunks are written once, into packs. A pack is synced before anybody relies on it, and tells what it holds."""
import glob
import os
import re
import shutil
import signal
import subprocess

from cluster import main, wait_for
from documents_case import DocumentsCase, read, snapshot

MIB = 1 << 20


def packs(node):
    return glob.glob(os.path.join(node.data, "blobs", "**", "*.pack"), recursive=True)


def bytes_written(node):
    """All bytes that the node has given to write(2) and its relatives. Sockets are not among them."""
    return int(re.search(rb"wchar: (\d+)", read(f"/proc/{node.process.pid}/io"))[1])


class PacksTest(DocumentsCase):
    def setUp(self):
        super().setUp()
        self.cluster = self.start_cluster("tebo", "jambi")

    def check_alone(self, site):
        for node in self.cluster:
            if node.name != site:
                node.kill9()
        target, _ = self.restore_documents(self.cluster, "--at", site)
        self.assertEqual(snapshot(target), snapshot(self.uploads))

    def test_documents_are_written_once_and_survive_a_kill(self):
        for number in range(7):
            self.write(f"paket/{number}/dokumen.pdf", self.content(10 * MIB))
        before = [bytes_written(node) for node in self.cluster]
        agent = self.start_agent(self.cluster)
        wait_for("the documents", lambda: agent.documents("files") == 7, 120)
        for node, written in zip(self.cluster, before):
            self.assertLess(bytes_written(node) - written, 1.1 * 70 * MIB, node.name)
            self.assertLess(sum(map(os.path.getsize, packs(node))), 1.001 * 70 * MIB, node.name)
            self.assertTrue([path for path in packs(node) if not path.endswith(".open.pack")], node.name)
        self.cluster.wait_level()
        for node in self.cluster:
            node.kill9()
        self.cluster.start()
        self.cluster.wait_level()
        self.check_alone("jambi")

    def test_a_pack_and_its_names_are_synced_before_the_index(self):
        tebo, trace = self.cluster["tebo"], self.path("trace")
        with subprocess.Popen(["strace", "-f", "-y", "-o", trace, "-e", "trace=fsync,fdatasync", "-p",
                               str(tebo.process.pid)], stderr=subprocess.PIPE, text=True) as tracer:
            try:
                if "attached" not in (said := tracer.stderr.readline()):
                    self.skipTest(f"the node cannot be traced here: {said}")
                self.write("paket/1/dokumen.pdf", self.content(1_000))
                self.start_agent(self.cluster)
                self.identical(self.cluster)
                wait_for("the index", lambda: re.search(rb"\.pack>.*/blobs/\d+\.log>", read(trace), re.S))
            finally:
                tracer.send_signal(signal.SIGINT)
                tracer.communicate()
        synced = re.findall(r"sync\(\d+<.*/blobs/(packs[^>]*)>", read(trace).decode())
        pack = os.path.relpath(packs(tebo)[0], os.path.join(tebo.data, "blobs"))
        self.assertEqual(synced, [pack, os.path.dirname(pack), "packs"])

    def test_the_last_copy_makes_its_index_again_as_the_error_says(self):
        for number in range(3):
            self.write(f"paket/{number}/dokumen.pdf", self.content(MIB + number))
        self.start_agent(self.cluster)
        self.identical(self.cluster)
        self.cluster.wait_level()
        jambi = self.cluster["jambi"]
        self.assertEqual(jambi.terminate(), 0)
        blobs = os.path.join(jambi.data, "blobs")
        os.remove(os.path.join(blobs, "CURRENT"))
        self.assert_one_line_error(jambi.start_refused(), 'put its folder "packs" back', code=1)
        os.rename(blobs, self.path("away"))
        shutil.copytree(self.path("away/packs"), os.path.join(blobs, "packs"))
        jambi.start()
        self.cluster.wait_level()
        self.check_alone("jambi")
        self.assertEqual(jambi.metric("kembar_blob_exchange_received_bytes_total"), 0)


if __name__ == "__main__":
    main()
