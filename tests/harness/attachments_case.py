# SPDX-License-Identifier: Apache-2.0
"""An office with SPSE's chain from a package to a file: paket, lelang_seleksi, peserta, dok_penawaran, content, file.
It has the plain roles of the guide, the test schema, and the mapping that users get."""
import hashlib
import json
import os

from cluster import program, run, wait_for
from documents_case import DocumentsAgent, DocumentsCase, read
from local_office import OFTEN_KEYS, attach
from pg_case import DATABASE, HERE, CaptureTest

BASE = "/home/file/file_prod/"
FILES = f"""
[[files]]
table = "public.content"
number = "ctn_id_content"
path = "blb_path->filepath"
base = "{BASE}"
size = "blb_ukuran"
hash = "blb_hash"
algorithm = "md5"

[[attachment]]
table = "public.dok_penawaran"
column = "dok_id_attachment"
"""


class AttachmentsCase(CaptureTest, DocumentsCase):
    def open_office(self, packages):
        """Package n has one bidder, whose key is n, too."""
        self.server = self.start_server()
        self.server.create_database(DATABASE)
        self.server.file(DATABASE, os.path.join(HERE, "spse_schema.sql"))
        each = f"FROM generate_series(1, {packages}) n"
        self.sql(f"INSERT INTO paket (pkt_id, pkt_nama) SELECT n, 'Paket ' || n {each};"
                 f"INSERT INTO lelang_seleksi (lls_id, pkt_id) SELECT n, n {each};"
                 f"INSERT INTO peserta (psr_id, lls_id, rkn_id) SELECT n, n, 1 {each}")
        self.cluster = self.start_cluster("tebo", "jambi")
        self.sent = {}
        self.shipped = read(self.mapping()).decode()
        self.agent = DocumentsAgent("uji", self.path("agent"))
        self.agents.append(self.agent)
        attach(self.agent, self.cluster, self.server)

    def sql(self, text):
        return self.server.sql(DATABASE, text)

    def use_mapping(self, text):
        """Starts the agent with this mapping, or lets it read the mapping again."""
        self.agent.write_config(
            self.cluster, self.uploads, "canary_every_s = 0\n", text,
            f'[postgres]\nname = "uji"\ndsn = "{self.server.dsn(DATABASE, user="kembar")}"\n'
            f'mapping = "mapping.toml"\n{OFTEN_KEYS}')
        if self.agent.running():
            self.agent.reload()
        else:
            self.agent.start()

    def announce(self, number, path, version=1):
        """Writes the row of a file, but not the file. Its content is self.sent[path]."""
        content = self.sent[path] = self.content(3_000)
        self.sql(f"INSERT INTO content VALUES ({number}, {version}, now(), '{json.dumps({'filepath': BASE + path})}', "
                 f"{len(content)}, '\\x{hashlib.md5(content).hexdigest()}')")
        return content

    def upload(self, number, path, version=1):
        self.write(path, self.announce(number, path, version))

    def attach(self, number, *packages):
        self.sql("INSERT INTO dok_penawaran (dok_id, psr_id, dok_id_attachment) VALUES " +
                 ", ".join(f"({number * 100 + package}, {package}, {number})" for package in packages))

    def wait_rows_and_files(self):
        """Until both sites have them. A file's contents follow its record, and meanwhile its package is at risk."""
        self.wait_captured(self.agent)
        self.identical(self.cluster)
        wait_for("the files' contents at both sites",
                 lambda: all(package["state"] != "at-risk" for package in self.cluster.packages()))

    def wait_packages(self, states, seconds=60, poll_s=0.2):
        """`states` are those of the packages 1, 2, 3… Both sites must say them, and count them."""
        seen = {}

        def reached():
            for node in self.cluster:
                seen[node.name] = [package["state"] for package in self.cluster.packages(node.name)]
                counted = all(node.labelled("kembar_log_packages", state=state) == states.count(state)
                              for state in ("complete", "incomplete", "unproven"))
                if seen[node.name] != states or not counted:
                    return False
            return True

        try:
            wait_for(f"the states {states}", reached, seconds, poll_s)
        except AssertionError as error:
            raise AssertionError(f"{error}: {seen}") from error

    def show(self, package):
        return self.cluster.ctl_json("package", "show", f"paket/{package}")

    def text(self, package, language="en"):
        """What `package show` prints, as one line."""
        done = run(program("kembarctl"), "--node", self.cluster.addresses, "package", "show", f"paket/{package}",
                   env={"KEMBAR_LANG": language})
        return " ".join(done.out.split())
