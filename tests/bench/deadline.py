# SPDX-License-Identifier: Apache-2.0
"""The measurement `deadline` of kembar-bench: how soon the bids of a tender's last minutes are protected on a slow
link, and what Kembar reports meanwhile. docs/internals/performance.md explains the figures."""
import contextlib
import dataclasses
import functools
import os
import re
import ssl
import subprocess
import sys
import tempfile
import time
from argparse import Namespace
from concurrent.futures import Future, ThreadPoolExecutor

import line
import pg_server
import pg_session
from chaos_rpc import Connection, Fields
from cluster import HANG_S, wait_for
from commit_times import follow_commits
from deadline_figures import Observations, Row, Sample
from deadline_load import MAPPING, SCHEMA, Application, Submission, plan_bids, small_uploads
from line_office import SHAPE, LineOffice

SAMPLE_INTERVAL_S = 0.5
# Field numbers of admin.proto. Only gRPC gives the cause of an alarm.
STATUS_LOGS, STATUS_ALARMS, LOG_COMMIT_INDEX, ALARM_ID, ALARM_CAUSE = 5, 9, 9, 1, 18


class Monitor:
    """Samples each node from its own site, so that a full link delays no sample."""

    def __init__(self, stack: contextlib.ExitStack, office: LineOffice) -> None:
        self.samples: list[Sample] = []
        self._office, self._connections = office, {}
        self._operator = stack.enter_context(ThreadPoolExecutor(1))
        self._statuses: dict[frozenset[str], Future[Row]] = {}  # `kembarctl status`, once for each set of alarms
        tls = ssl.create_default_context(cafile=os.environ["KEMBAR_TLS_CA"])
        tls.check_hostname = False
        tls.set_alpn_protocols(["h2"])
        tls.load_cert_chain(os.environ["KEMBAR_TLS_CERT"])
        for node in office.sites:
            with node.site.entered():
                connection = Connection(node.address, HANG_S, tls)
            self._connections[node.name] = stack.enter_context(contextlib.closing(connection))

    def sample(self) -> Sample:
        code, page = self._office.sites["tebo"].get("/metrics")
        assert code == 200, f"the primary is not responding: {self._office.sites['tebo'].log_tail(3)}"
        now, sent = time.time(), self._office.wire.carried(outbound_only=True).bytes
        metrics = dict(re.findall(r"(?m)^kembar_log_(safe\w*)\S* (\S+)$", page))
        answers = {name: Fields(connection.call("/kembar.v1.Admin/Status", b"", HANG_S)[0])
                   for name, connection in self._connections.items()}
        alarms = frozenset(f"{name}: {alarm.text(ALARM_ID)} ({alarm.text(ALARM_CAUSE) or 'no cause'})"
                           for name, answer in answers.items() for alarm in answer.messages(STATUS_ALARMS))
        if alarms and alarms not in self._statuses:
            self._statuses[alarms] = self._operator.submit(self._office.sites.status)
        self.samples.append(Sample(now, sent, float(metrics["safe_until_timestamp_seconds"]), metrics["safe"] == "1",
                                   answers["tebo"].messages(STATUS_LOGS)[0].number(LOG_COMMIT_INDEX), alarms))
        return self.samples[-1]

    def advice(self) -> dict[str, str]:
        """The steps that `status` has printed during the alarms, each with its command."""
        statuses = [asked.result() for asked in self._statuses.values()]
        assert all(statuses), "kembarctl status has reached no node"
        return {step["text"]: step.get("command", "") for status in statuses for step in status["next"]}


def start_application(stack: contextlib.ExitStack, office: LineOffice) -> Application:
    session = stack.enter_context(subprocess.Popen(office.server.psql_args("epns"), stdin=subprocess.PIPE,
                                                   stdout=subprocess.PIPE, text=True, env=office.server.environment()))
    return Application(functools.partial(pg_session.ask, session), office.uploads, office.uploads + "-staging")


def observe(stack: contextlib.ExitStack, bids: list[Submission], args: Namespace) -> tuple[Observations, Monitor]:
    office = LineOffice(stack, dataclasses.replace(SHAPE, mbit=args.mbit), SCHEMA, MAPPING)
    wait_for("the office to be Safe", lambda: all(node.metric("kembar_log_safe") for node in office.sites), 300)
    application, commits = start_application(stack, office), follow_commits(stack, office.sites)
    timeout_s = 300 + args.seconds + 3 * sum(bid.size for bid in bids) / (args.mbit * 125_000)
    with application.under_load(bids, small_uploads(args.seed)):
        start, monitor = time.time(), Monitor(stack, office)

        def has_passed_all_bids() -> bool:
            assert office.agent.running(), f"the agent has exited: {office.agent.log_tail(3)}"
            sample, last_receipt = monitor.sample(), application.receipts().get(bids[-1])
            return last_receipt is not None and sample.recovery_point >= last_receipt

        wait_for("the recovery point to pass the last bid", has_passed_all_bids, timeout_s, SAMPLE_INTERVAL_S)
    receipts = application.receipts()
    wait_for("all uploads to reach the mirror",
             lambda: all(item in commits for one in receipts for item in one.log_items), timeout_s)
    assert office.wire.carried(outbound_only=True).payload >= sum(one.size for one in receipts), \
        "files were committed that have not crossed the link"
    whole = {one: max(commits[item] for item in one.log_items) for one in receipts}
    return Observations(args.mbit, start, bids, receipts, whole, monitor.samples), monitor


def deadline(args: Namespace) -> Row:
    assert min(args.bids, args.seconds, args.bid_mb) > 0, "--bids, --seconds and --bid-mb must be above 0"
    assert args.large_mb >= 0, "--large-mb must be at least 0"
    assert args.mbit >= 0.5, "--mbit must be at least 0.5, because the small uploads alone need 0.2"
    assert os.path.isdir(args.dir), f"--dir {args.dir} is no directory"
    assert not (missing := pg_server.absent() or line.absent()), missing
    tempfile.tempdir = os.path.abspath(args.dir)
    bids = plan_bids(args.seed, args.bids, args.seconds, round(args.bid_mb * 1e6), round(args.large_mb * 1e6))
    with contextlib.ExitStack() as stack:
        seen, monitor = observe(stack, bids, args)
        for upload in seen.passed_too_early():  # the median of --repeat could hide it
            print(f"warning: the recovery point passed upload {upload.id} before it was whole", file=sys.stderr)
        return {"bids": seen.bid_rows(), "alarms": seen.alarms(), "advice": monitor.advice(), "summary": seen.summary()}
