# SPDX-License-Identifier: Apache-2.0
"""Notes how long the recovery point stands still while an agent captures, in any measurement of kembar-bench.

The first node of each such agent is asked for its metrics. The answers cost CPU time, and that is measured too."""
import os
import re
import sys
import tempfile
import threading
import time
import tomllib
from collections.abc import Callable
from pathlib import Path
from typing import TypeVar

from cluster import Agent, Daemon

POLL_S = 2
Figures = TypeVar("Figures")


class Standstills:
    def __init__(self) -> None:
        self._nodes: dict[str, Daemon] = {}  # by address
        self._seen = tempfile.TemporaryFile("ab+", buffering=0)  # a file, because some measurements fork

    def notice(self, daemon: Daemon) -> None:
        """Takes a program that has just started."""
        if address := getattr(daemon, "address", None):
            self._nodes[address] = daemon
        elif isinstance(daemon, Agent):
            config = tomllib.loads(Path(daemon.config_path).read_text(encoding="utf-8"))
            if config.keys() & {"postgres", "documents"}:
                nodes = [self._nodes[one] for one in config["agent"]["nodes"] if one in self._nodes]
                threading.Thread(target=self._watch, args=(daemon, nodes, config["agent"]["log"]), daemon=True).start()

    def _watch(self, agent: Agent, nodes: list[Daemon], log: str) -> None:
        """An initial sync has no recovery point, and one from before the agent's start is not its fault."""
        process, point, moved = agent.process, 0.0, time.monotonic()
        metric = re.compile(rf'^kembar_log_safe_until_timestamp_seconds{{log="{re.escape(log)}"}} (\S+)', re.MULTILINE)
        started = time.time()
        while process.poll() is None:
            found = next((metric.search(node.get("/metrics")[1]) for node in nodes if node.running()), None)
            now = time.monotonic()
            if point >= int(started):
                self._seen.write(f"{moved} {now}\n".encode())
            if found and float(found[1]) != point:
                point, moved = float(found[1]), now
            time.sleep(POLL_S)

    def longest(self, since: float) -> float | None:
        """In seconds, counted from this monotonic time on. None: there was no recovery point."""
        text = os.pread(self._seen.fileno(), os.fstat(self._seen.fileno()).st_size, 0)
        spans = (map(float, line.split()) for line in text.splitlines())
        return max((end - max(begin, since) for begin, end in spans if end > since), default=None)

    def reported(self, measure: Callable[..., Figures]) -> Callable[..., Figures]:
        """Makes each run of a measurement end with a line on standard error, if it had a recovery point."""
        def run(*arguments: object) -> Figures:
            began = time.monotonic()
            figures = measure(*arguments)
            if (seconds := self.longest(began)) is not None:
                print(f"longest standstill of the recovery point: {seconds:.0f} s", file=sys.stderr)
            return figures

        return run


STANDSTILLS = Standstills()
Daemon.observers.append(STANDSTILLS.notice)
