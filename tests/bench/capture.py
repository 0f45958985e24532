# SPDX-License-Identifier: Apache-2.0
"""`kembar-bench capture`: the processor time that one transaction costs while an application works at a steady rate."""
import contextlib
import os
import re
import statistics
import tempfile
from argparse import Namespace
from typing import Any

from builds import Build, builds_of, cpu_seconds, median_ratio
from cluster import Agent, Cluster, wait_for
from measure import COPY_SECONDS, wait_at_rest
from office_tables import add_office_tables
from pg_server import PgServer, absent


class Office:
    """The tables of pgbench and of an office, with an agent and two nodes of one build."""

    def __init__(self, stack: contextlib.ExitStack, server: PgServer, database: str, build: Build) -> None:
        self._server, self._database = server, database
        dsn = server.create_database(database)
        server.pgbench(database, "-i", "-q")
        add_office_tables(server, database)
        folder = stack.enter_context(tempfile.TemporaryDirectory(prefix="kembar-bench-"))
        cluster, agent = Cluster(folder, ("tebo", "jambi")), Agent("bench", os.path.join(folder, "agent"))
        stack.callback(cluster.stop)
        stack.callback(agent.stop)
        with build.in_use():
            cluster.configure(usual_times=True)
            cluster.start()
            cluster.create_log("tebo")
            agent.write_config(cluster, dsn, postgres=f'slot = "{database}"\nset_replica_identity = true').start()
        wait_for("the first copy", lambda: agent.labelled("kembar_agent_state", state="streaming"), COPY_SECONDS)
        self._daemons = {"agent": agent, "primary": cluster["tebo"], "mirror": cluster["jambi"]}
        wait_at_rest(self._daemons.values())

    def work(self, rate: int, seconds: int) -> dict[str, float]:
        """Microseconds for a transaction, by program. They include what a program does regularly in any case."""
        before = {name: cpu_seconds([daemon]) for name, daemon in self._daemons.items()}
        report = self._server.pgbench(self._database, "-n", "-M", "prepared", "-c", "4", "-R", str(rate),
                                      "-T", str(seconds), seconds=seconds + 120)
        self._server.wait_confirmed(self._database, COPY_SECONDS)
        done = re.search(r"actually processed: (\d+)", report)
        assert done and int(done[1]) > 0, f"pgbench has committed nothing: {report}"
        return {name: 1e6 * (cpu_seconds([daemon]) - before[name]) / int(done[1])
                for name, daemon in self._daemons.items()}


def capture(args: Namespace) -> list[dict[str, Any]]:
    """`ratio` is the time of the agent and the primary, which share SPSE's server, relative to the last build."""
    assert not absent(), absent()
    tempfile.tempdir = args.dir
    builds, rows = builds_of(args), []
    with contextlib.ExitStack() as stack:
        offices = []
        for build in builds:  # each has its own server, because an agent also notices the work of other databases
            server = PgServer(f"bench{len(offices)}", {"max_wal_size": "4GB"}).start()
            stack.callback(server.destroy)
            offices.append(Office(stack, server, "bench", build))
        for rate in args.rates:
            by_build = list(zip(*([office.work(rate, args.seconds) for office in offices] for _ in range(args.rounds))))
            sums = [[one["agent"] + one["primary"] for one in rounds] for rounds in by_build]
            for build, rounds, at_office in zip(builds, by_build, sums):
                rows.append({"rate": rate, "by": build.name,
                             **{f"{name}_us": round(statistics.median(one[name] for one in rounds))
                                for name in rounds[0]},
                             "ratio": median_ratio(at_office, sums[-1])})
    return rows
