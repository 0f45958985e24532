# SPDX-License-Identifier: Apache-2.0
"""Common parts of the tests about disks that rot: two sites with records and documents, most of them in finished
files, and what a user can read from one site."""
import glob
import hashlib
import itertools
import os
import shutil

from cluster import payload_of, wait_for
from documents_case import DocumentsCase, read, snapshot
from waits import wait_alarm

DAMAGE_ALARMS = {"files-damaged", "data-damaged", "peer-damaged", "peer-trouble", "status-unreadable"}


def flip_where(node, pattern, content):
    """Flips a bit of `content` in the file of the node that holds it."""
    piece = content[len(content) // 2:][:24]
    path, = [path for path in glob.glob(os.path.join(node.data, pattern), recursive=True) if piece in read(path)]
    at = read(path).index(piece)
    with open(path, "r+b") as file:
        file.seek(at)
        file.write(bytes([piece[0] ^ 8]))


class RotCase(DocumentsCase):
    def start_office(self, records, scrub_every_s=1):
        """Record N is item "row" of package tender/N, and has a block of RocksDB for itself."""
        self.cluster = self.start_cluster("tebo", "jambi", node=f"scrub_every_s = {scrub_every_s}")
        self.tebo, self.jambi = self.cluster
        self.payloads, self.documents, self.numbers = {}, {}, itertools.count()
        agent = self.start_agent(self.cluster)
        for number in range(4):
            self.documents[number] = self.content(9_000)
            self.write(f"paket/{number}/dokumen.pdf", self.documents[number])
        self.wait_first_copy(self.cluster)
        self.assertEqual(agent.terminate(), 0)
        for _ in range(records):
            self.append()
        self.restart_all()

    def restart_all(self):
        """A start moves the write-ahead logs into tables."""
        self.cluster.wait_level()
        for node in self.cluster:
            self.assertEqual(node.terminate(), 0)
        self.cluster.start()
        self.cluster.wait_level()

    def append(self, size=20_000, package=None):
        package = package or f"tender/{next(self.numbers)}"
        self.payloads[package] = self.content(size)
        self.cluster.ctl("append", "--package", package, "--item", "row", "--file",
                         self.path("row", self.payloads[package]))

    def alarms(self, node):
        """The alarms of this node, by their ids."""
        status = self.cluster.status(node=node.name) or {"alarms": []}
        return {alarm["id"]: alarm for alarm in status["alarms"] if node.name in alarm["nodes"]}

    def wait_own_alarm(self, node, name):
        return wait_alarm(lambda: self.cluster.status(node.name) or {}, name,
                          holds=lambda alarm: node.name in alarm["nodes"])

    def states(self, node):
        done = self.cluster.try_ctl("--output", "json", "package", "list", "--at", node.name)
        return {package["package"]: package["state"] for package in done.json()} if done.code == 0 else {}

    def is_whole(self, node):
        states = self.states(node)
        return (len(states) == len(self.payloads) + len(self.documents) and set(states.values()) == {"complete"}
                and not DAMAGE_ALARMS & set(self.alarms(node)))

    def wait_intact(self, node):
        wait_for(f"{node.name} to be whole", lambda: self.is_whole(node), 60)

    def wait_scrubbed(self, node):
        """Waits for a whole pass that begins after this call."""
        for _ in range(2):
            before = node.metric("kembar_scrubbed_timestamp_seconds")
            wait_for(f"a pass of the scrub at {node.name}",
                     lambda before=before: node.metric("kembar_scrubbed_timestamp_seconds") != before)

    def read_all(self, node):
        """Reads the log and restores the documents from this site. Returns "right", "failed" with an error, "silent"
        if something is missing without an error, or "wrong" if it got wrong bytes."""
        done = self.cluster.try_ctl("--output", "json", "log", "read", "--at", node.name)
        got = {record["package"]: payload_of(record) for record in done.json_lines() if record["item"] == "row"}
        target = self.path("restored")
        restored = self.cluster.try_ctl("restore", "documents", "--to", target, "--at", node.name)
        files = {path: facts[0] for path, facts in snapshot(target).items() if path.startswith(b"paket/")}
        shutil.rmtree(target, ignore_errors=True)
        wanted = {f"paket/{number}/dokumen.pdf".encode(): hashlib.sha256(content).hexdigest()
                  for number, content in self.documents.items()}
        if not got.items() <= self.payloads.items() or not files.items() <= wanted.items():
            return "wrong"
        if (done.code == 0 and got != self.payloads) or (restored.code == 0 and files != wanted):
            return "silent"
        return "right" if done.code == restored.code == 0 else "failed"
