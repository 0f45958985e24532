# SPDX-License-Identifier: Apache-2.0
"""Two institutions whose callers have the rights of tests/authors.txt."""
import os
from unittest import mock

from cluster import SOURCE, run
from documents_case import DocumentsCase, read


def lines_of(word):
    """The cells of the lines of tests/authors.txt that begin with this word."""
    with open(os.path.join(SOURCE, "tests", "authors.txt"), encoding="utf-8") as file:
        return [[cell.strip() for cell in line.split("|")[1:]] for line in file if line.startswith(word + " |")]


SOURCES = dict(lines_of("source"))
CALLERS = {name: rest for name, *rest in lines_of("caller")}


class AuthorsCase(DocumentsCase):
    def make_institutions(self):
        """Tebo and Jambi, not started yet. Commands are typed by the caller `admin`."""
        cluster = self.cluster = self.make_cluster("tebo", "jambi")
        entries = "".join(f'[[caller]]\nwho = "spiffe://{who}"\nmay = {["status", "read", *rights.split()]}\n'
                          for who, rights, _ in CALLERS.values())
        trusted = self.path("authorities.pem")
        section = f'[tls]\ncertificate = "{self.folder}/{{}}.pem"\nauthorities = "{trusted}"\n'
        for node in cluster:
            os.mkdir(self.path(node.name))
            own = [who.split("/", 1)[1] for who, *_ in CALLERS.values() if who.startswith(node.name)]
            done = run("env", "-C", self.path(node.name), os.path.join(SOURCE, "deploy", "certificates.sh"), "site",
                       f"{node.name}.go.id", f"node/{node.name}", *own)
            self.assertEqual(done.code, 0, str(done))
            node.tls = section.format(f"{node.name}/node-{node.name}")
            node.tls += f'access = "{self.path("access.toml", entries)}"\n'
        self.path("authorities.pem", b"".join(read(self.path(f"{node.name}/authority.pem")) for node in cluster))
        cluster.agent_tls = section.format("tebo/agent-spse")
        self.enterContext(mock.patch.dict(os.environ, KEMBAR_TLS_CERT=self.certificate("admin"), KEMBAR_TLS_CA=trusted))
        cluster.configure()
        return cluster

    def certificate(self, caller):
        institution, kind, name = CALLERS[caller][0].split("/")
        return self.path(f"{institution.split('.')[0]}/{kind}-{name}.pem")

    def try_as(self, caller, *words):
        return self.cluster.try_ctl("--tls-cert", self.certificate(caller), "--yes", *words)

    def append_as(self, caller, source, package, item, payload="{}"):
        """Without a source, the caller appends under its own name."""
        return self.try_as(caller, "append", "--package", package, "--item", item, "--file",
                           self.path("payload", payload), *(("--source", source) if source else ()))
