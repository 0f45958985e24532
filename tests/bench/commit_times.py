# SPDX-License-Identifier: Apache-2.0
"""Notes when the primary commits each item. The mirror then has it on its disk, with the contents of a file."""
import contextlib
import json
import subprocess
import threading
import time
from collections.abc import Iterable
from typing import NamedTuple

from cluster import Cluster, die_with_parent, program, wait_for


class Commit(NamedTuple):
    record: int  # its index in the log
    time: float


def follow_commits(stack: contextlib.ExitStack, sites: Cluster) -> dict[str, Commit]:
    """Returns the first commit of each item from now on. A thread adds to the result until the stack is closed."""
    commits: dict[str, Commit] = {}

    def note(lines: Iterable[str]) -> None:
        for record in map(json.loads, lines):
            commits.setdefault(record["item"], Commit(record["index"], time.time()))

    reader = stack.enter_context(subprocess.Popen(
        [program("kembarctl"), "--node", sites["tebo"].address, "--output", "json", "log", "read", "--follow",
         "--from", str(sites.status()["last_index"])], stdout=subprocess.PIPE, text=True, preexec_fn=die_with_parent))
    thread = threading.Thread(target=note, args=(reader.stdout,))
    thread.start()
    stack.callback(thread.join)
    stack.callback(reader.kill)
    wait_for("the reader of the log", lambda: commits)
    return commits
