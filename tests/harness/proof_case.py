# SPDX-License-Identifier: Apache-2.0
"""Common parts of the tests about proofs: two institutions with their own authorities, and the auditor's commands."""
import base64
import os
from unittest import mock

from cluster import SOURCE, run
from documents_case import DocumentsCase, read
from proofs import Proofs


def contents_of(proof):
    """All that a reader can get out of a proof: its text, and its frames and notes."""
    lines = [line.split(b" ") for line in read(proof).split(b"\n")]
    return read(proof) + b"".join(base64.b64decode(words[1]) for words in lines
                                  if words[0] in (b"record", b"checkpoint"))


def write_at_once(test, path, content, mode=0o640):
    """In one step, so that a slow machine cannot add a version that is half written."""
    target = os.path.join(test.uploads, path)
    os.makedirs(os.path.dirname(target), exist_ok=True)
    os.replace(DocumentsCase.write(test, "../next", content, mode), target)


class ProofCase(DocumentsCase):
    cluster = None
    write = write_at_once

    @property
    def proofs(self):
        return Proofs(self, self.cluster)

    def start_institutions(self, grants="", **options):
        """Tebo and Jambi. Commands are typed by a person of Tebo, who may also administer at Jambi. `grants`: more
        lines of Tebo's access.toml."""
        cluster = self.cluster = self.make_cluster("tebo", "jambi")
        access = self.path("access.toml", '[[caller]]\nwho = "spiffe://tebo.go.id/person/siti"\n'
                                          'may = ["status", "read", "append", "administer"]\n')
        files = {"tebo": self.path("access-tebo.toml", read(access) + grants.encode())} if grants else {}
        trusted = self.path("authorities.pem")
        section = f'[tls]\ncertificate = "{self.folder}/{{}}.pem"\nauthorities = "{trusted}"\n'
        for node in cluster:
            home = self.path(node.name)
            os.mkdir(home)
            done = run("env", "-C", home, os.path.join(SOURCE, "deploy", "certificates.sh"), "site",
                       f"{node.name}.go.id", f"node/{node.name}", "person/siti", "agent/uji")
            self.assertEqual(done.code, 0, str(done))
            node.tls = section.format(f"{node.name}/node-{node.name}") + \
                f'access = "{files.get(node.name, access)}"\n'
        self.path("authorities.pem", b"".join(read(self.path(f"{node.name}/authority.pem")) for node in cluster))
        cluster.agent_tls = section.format("tebo/agent-uji")
        self.enterContext(mock.patch.dict(os.environ, KEMBAR_TLS_CERT=self.path("tebo/person-siti.pem"),
                                          KEMBAR_TLS_CA=trusted))
        cluster.configure(**options)
        cluster.start()
        cluster.create_log("tebo")
        return cluster
