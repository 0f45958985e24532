# SPDX-License-Identifier: Apache-2.0
"""Measures how long the recovery point stands still while data waits.

Without new data, an agent reports a new recovery point only every 30 s, and that is no standstill. So this watches only
for as long as a measurement commits steadily. The node's answers cost CPU time, and that is measured too."""
import re
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor, wait
from typing import TypeVar

from cluster import Daemon

POLL_S = 2
RECOVERY_POINT = re.compile(r"^kembar_log_safe_until_timestamp_seconds\S* (\S+)", re.MULTILINE)
Outcome = TypeVar("Outcome")


def longest_standstill(node: Daemon, commit_steadily: Callable[[], Outcome]) -> tuple[float, Outcome]:
    """Returns the seconds, and the function's result. The node has one log."""
    point, moved, longest = None, time.monotonic(), 0.0
    with ThreadPoolExecutor(1) as pool:
        committing = pool.submit(commit_steadily)
        while not committing.done():
            found, now = RECOVERY_POINT.search(node.get("/metrics")[1]), time.monotonic()
            longest = max(longest, now - moved)
            if found and found[1] != point:
                point, moved = found[1], now
            wait([committing], POLL_S)
    return max(longest, time.monotonic() - moved), committing.result()
