# SPDX-License-Identifier: Apache-2.0
"""`kembar-bench province --nodes N`: what a hub of several nodes costs, and how it gets over the loss of one."""
import argparse
import statistics
import time
from collections.abc import Callable
from typing import Any

from builds import cpu_seconds, cpu_seconds_of_ended
from light_hub_case import LightHubCase
from measure import memory_of
from province_case import OPERATOR


def seconds_of(work: Callable[[], Any], clock: Callable[[], float] = time.monotonic) -> float:
    began = clock()
    work()
    return round(clock() - began, 2)


def at_rest(hub: LightHubCase, seconds: int) -> dict[str, float]:
    """The costs are those of one node, as the median of all."""
    def status() -> None:
        done = hub.at_hub("--output", "json", "hub", "status")
        assert sum(row["safe"] for row in done.json() if row["log"]) == sum(map(len, hub.offices.values())), str(done)

    before = [cpu_seconds([node]) for node in hub.nodes]
    time.sleep(seconds)
    used = [cpu_seconds([node]) - began for node, began in zip(hub.nodes, before)]
    for node in hub.nodes:
        hub.mails_of(node)  # the first run sends each receiver a report
    return {"idle_cpu_percent": round(100 * statistics.median(used) / seconds, 1),
            "memory_mib": statistics.median(map(memory_of, hub.nodes)),
            "notify_cpu_s": statistics.median(seconds_of(lambda: hub.mails_of(node), cpu_seconds_of_ended)
                                              for node in hub.nodes),
            "hub_status_s": seconds_of(status)}


def restart(hub: LightHubCase, node: Any) -> dict[str, float]:
    node.terminate()
    return {"restart_safe_s": seconds_of(lambda: hub.wait_offices_safe(node.start())),
            "restart_cpu_s": round(cpu_seconds([node]), 2)}


def loss(hub: LightHubCase, node: Any, neighbour: Any) -> dict[str, float]:
    """`loss_told_s` is one run of the neighbour's notifier, which its timer starts every minute."""
    def tell() -> None:
        mails = hub.mails_of(neighbour)
        assert list(mails) == [OPERATOR] and node.name in mails[OPERATOR].lower(), mails

    def replace() -> None:
        hub.replace(node)
        hub.wait_offices_safe(node)

    node.kill9()
    return {"loss_told_s": seconds_of(tell), "replaced_safe_s": seconds_of(replace),
            "replaced_fetched_bytes": int(node.metric("kembar_blob_exchange_received_bytes_total"))}


def measure_nodes(hub: LightHubCase, args: argparse.Namespace) -> dict[str, float]:
    hub.open_nodes(args.nodes)
    hub.open_offices(args.offices)
    first, second = hub.nodes[:2]
    return {"nodes": args.nodes, "offices": args.nodes * args.offices, **at_rest(hub, args.seconds),
            **restart(hub, first), **loss(hub, first, second)}
