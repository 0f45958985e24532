# SPDX-License-Identifier: Apache-2.0
"""Runs measurements at the same time, each in a process of its own, because the harness keeps its state in modules."""
import multiprocessing
from collections.abc import Callable, Sequence
from concurrent.futures import ProcessPoolExecutor
from typing import TypeVar

import cluster

T = TypeVar("T")


def _with_ports(first: int, count: int, measure: Callable[[], T]) -> T:
    cluster.die_with_parent()
    cluster.FIRST_PORT, cluster.PORTS = first, count
    return measure()


def each_apart(measures: Sequence[Callable[[], T]], at_once: int) -> list[T]:
    """Returns their results in the same order. Each has its own range of ports."""
    share = cluster.PORTS // len(measures)
    with ProcessPoolExecutor(at_once, multiprocessing.get_context("fork")) as pool:
        running = [pool.submit(_with_ports, cluster.FIRST_PORT + number * share, share, measure)
                   for number, measure in enumerate(measures)]
        try:
            return [one.result() for one in running]
        finally:
            pool.shutdown(cancel_futures=True)
