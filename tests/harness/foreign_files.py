# SPDX-License-Identifier: Apache-2.0
"""Common parts of the tests in which the uploads belong to the application, and the agent runs as another user."""
import ctypes
import errno
import json
import os
import shutil
import struct
import subprocess
from typing import BinaryIO

from cluster import HANG_S, die_with_parent, program, run, wait_for
from documents_case import DocumentsAgent, DocumentsCase

APPLICATION = "daemon"
CAPABILITIES = "+dac_read_search,+lease"  # those of the agent's service
PR_SET_SECCOMP, SECCOMP_MODE_FILTER = 22, 2
STATX = {"x86_64": 332, "aarch64": 291}


def as_nobody(capabilities: str) -> list[str]:
    """The words before a command that run it as the user nobody."""
    granted = [f"--inh-caps={capabilities}", f"--ambient-caps={capabilities}"] if capabilities else []
    return ["setpriv", "--reuid=nobody", "--regid=nogroup", "--clear-groups", "--pdeathsig=KILL", *granted]


def forget_statx() -> None:
    """From now on the kernel answers statx as Linux 3.10 does."""
    load_number, jump_if_equal, answer = 0x20, 0x15, 0x06
    steps = [(load_number, 0, 0, 0), (jump_if_equal, 0, 1, STATX[os.uname().machine]),
             (answer, 0, 0, 0x00050000 | errno.ENOSYS), (answer, 0, 0, 0x7FFF0000)]
    code = ctypes.create_string_buffer(b"".join(struct.pack("HBBI", *step) for step in steps))
    if ctypes.CDLL(None).prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER,
                               struct.pack("HP", len(steps), ctypes.addressof(code)), 0, 0) != 0:
        raise OSError("the filter of system calls was refused")
    die_with_parent()


class ForeignFilesCase(DocumentsCase):
    def setUp(self) -> None:
        if os.geteuid() != 0:
            self.skipTest("only root can run the agent as another user")
        super().setUp()
        os.chmod(self.folder, 0o755)
        os.chmod(self.uploads, 0o755)
        shutil.chown(self.uploads, APPLICATION, APPLICATION)
        self.cluster = self.start_cluster("tebo", "jambi")

    def make_agent(self, more: str = "canary_every_s = 1\n") -> DocumentsAgent:
        agent = DocumentsAgent("uji", self.path(f"agent{len(self.agents)}"))
        self.agents.append(agent)
        agent.write_config(self.cluster, self.uploads, more)
        run("chmod", "-R", "a+rX", agent.folder)
        return agent

    def launch(self, agent: DocumentsAgent, before: list[str], old_kernel: bool = False) -> DocumentsAgent:
        with open(agent.log_path, "ab") as log:
            agent.process = subprocess.Popen(
                [*before, program("kembar-agent"), "--config", agent.config_path], stdin=subprocess.DEVNULL,
                stdout=log, stderr=log, preexec_fn=forget_statx if old_kernel else die_with_parent)
        wait_for("the first scan", lambda: agent.documents("reconciliations_total"))
        return agent

    def begin_upload(self, path: str, content: bytes, mode: int = 0o644) -> BinaryIO:
        """Writes the first part of a file of the application, and keeps it open."""
        path = os.path.join(self.uploads, path)
        os.makedirs(os.path.dirname(path), exist_ok=True)
        file: BinaryIO = open(path, "wb", buffering=0)
        self.addCleanup(file.close)
        shutil.chown(path, APPLICATION, APPLICATION)
        os.chmod(path, mode)
        file.write(content)
        return file

    def sizes(self, path: str) -> list[int | None]:
        """The size of each version that the log has of this file. None is a deletion."""
        return [json.loads(record["payload"])["size"] if record["kind"] == "put" else None
                for record in self.cluster.records() if record["item"] == f"document/{path}"]

    def upload(self, path: str, mode: int = 0o644, seconds: int = HANG_S) -> None:
        """Uploads a whole file, and waits until it is recorded."""
        self.begin_upload(path, b"whole", mode).close()
        wait_for(f"{path} to be recorded", lambda: self.sizes(path), seconds)
