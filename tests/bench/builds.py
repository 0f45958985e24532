# SPDX-License-Identifier: Apache-2.0
"""The builds of Kembar that a measurement compares, and the processor time that programs use."""
import contextlib
import dataclasses
import os
import resource
import statistics
import time
import unittest
from argparse import Namespace
from collections.abc import Iterable, Iterator
from pathlib import Path
from typing import Any
from unittest import mock

import cluster
import releases

OURS = "Kembar"


@dataclasses.dataclass(frozen=True)
class Build:
    name: str
    daemons: str  # the directory of kembard and kembar-agent

    @contextlib.contextmanager
    def in_use(self) -> Iterator[None]:
        """Within this context, the harness starts the daemons of this build. All other programs are today's."""
        def path_of(name: str) -> str:
            return os.path.join(self.daemons if name in releases.DAEMONS else cluster.BIN, name)

        with mock.patch.object(cluster, "program", path_of):
            yield


def builds_of(args: Namespace) -> list[Build]:
    """The programs of this tree, and then those of --release."""
    builds = [Build(OURS, cluster.BIN)]
    if args.release:
        try:
            programs = releases.programs_of(releases.COMMITS.get(args.release, args.release), optimised=True)
        except unittest.SkipTest as why:
            raise AssertionError(f"--release: {why} (hint: name one of {', '.join(releases.COMMITS)})") from None
        builds.append(Build(f"{OURS} {args.release}", programs))
    return builds


def cpu_seconds(daemons: Iterable[Any]) -> float:
    """The processor time that these running programs have used."""
    # Linux gives each process a clock. /proc counts only in hundredths of a second.
    return sum(time.clock_gettime(~daemon.process.pid << 3 | 2) for daemon in daemons)


def cpu_seconds_of_ended() -> float:
    """The processor time of all programs that this one has run to their end."""
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime


def cpu_with_children(pid: int) -> float:
    """The processor time of a process, of its children that have ended, and of those that run."""
    def fields(path: Path) -> list[str]:
        return path.read_text(errors="replace").rsplit(")", 1)[1].split()

    while True:
        own = fields(Path(f"/proc/{pid}/stat"))[11:15]
        ticks = sum(map(int, own))
        for path in Path("/proc").glob("[0-9]*"):
            with contextlib.suppress(FileNotFoundError, ProcessLookupError):
                other = fields(path / "stat")
                ticks += sum(map(int, other[11:15])) if int(other[1]) == pid else 0
        if own[2:] == fields(Path(f"/proc/{pid}/stat"))[13:15]:  # no child has ended meanwhile
            return ticks / os.sysconf("SC_CLK_TCK")


def busy_seconds() -> float:
    """The processor time that this machine has used."""
    with open("/proc/stat", encoding="ascii") as stat:
        user, nice, system, _idle, _wait, irq, soft = map(int, stat.readline().split()[1:8])
    return (user + nice + system + irq + soft) / os.sysconf("SC_CLK_TCK")


def median_ratio(values: Iterable[float], bases: Iterable[float]) -> float:
    """Each value is divided by the base of its own round, so that a slow moment hits both."""
    return round(statistics.median(value / base for value, base in zip(values, bases, strict=True)), 2)
