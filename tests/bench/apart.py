# SPDX-License-Identifier: Apache-2.0
"""Runs measurements at the same time, each in a process of its own, because the harness keeps its state in modules."""
import multiprocessing
from collections.abc import Callable, Sequence
from concurrent.futures import ProcessPoolExecutor
from typing import TypeVar

import cluster

T = TypeVar("T")


def each_apart(measures: Sequence[Callable[[], T]], at_once: int) -> list[T]:
    """Returns their results in the same order."""
    with ProcessPoolExecutor(at_once, multiprocessing.get_context("fork"), cluster.die_with_parent) as pool:
        running = [pool.submit(measure) for measure in measures]
        try:
            return [one.result() for one in running]
        finally:
            pool.shutdown(cancel_futures=True)
