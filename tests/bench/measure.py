# SPDX-License-Identifier: Apache-2.0
"""The measurements `failover`, `postgres`, `restore` and `site-failover` of kembar-bench. Each function gets the options of
its command and returns the value that --output json prints."""
import contextlib
import json
import os
import re
import shutil
import signal
import statistics
import subprocess
import tempfile
import time

from builds import builds_of, busy_seconds, cpu_seconds, median_ratio
from cluster import Agent, Cluster, program, wait_for
from office_tables import add_office_tables
from pg_server import PgServer, absent
from silent_address import silent_address

COPY_SECONDS = 300


# -- failover

def failover(args):
    """Clients append without pause while kembarctl fails over as an operator would."""
    where = ["--node", getattr(args, "node", os.environ.get("KEMBAR_NODE", ""))]
    if "log" in args:
        where += ["--log", args.log]
    command = [args.kembarctl or program("kembarctl"), *where, "--output", "json", "--yes", "failover", "--to", args.to]
    for name in args.without:
        command += ["--without", name]
    with tempfile.NamedTemporaryFile("r", encoding="ascii") as acked:
        load = subprocess.Popen(
            [program("kembar-load"), *where, "--seconds", "3600", "--source",
             f"bench/failover/{os.getpid()}", "--acked", acked.name], stderr=subprocess.DEVNULL)
        try:
            return measure_failover(command, acked, args)
        finally:
            load.kill()
            load.wait()


def measure_failover(command, acked, args):
    if args.kill_pid:
        os.kill(args.kill_pid, signal.SIGKILL)
    began = time.monotonic()
    running = subprocess.Popen(command, stdout=subprocess.PIPE, text=True)
    acknowledged = []  # (index, seconds since the command)
    ended = []         # seconds until the command ended, and its output

    def first_of_new_primary():
        now = time.monotonic() - began
        acknowledged.extend((int(line.split()[2]), now) for line in acked)
        if not ended and running.poll() is not None:
            assert running.returncode == 0, "kembarctl failover failed; it said why above"
            ended.extend((now, json.load(running.stdout)))
        return ended and next((at for index, at in acknowledged if index >= ended[1]["from_index"]), None)

    first = wait_for("an acknowledgement by the new primary", first_of_new_primary,
                     getattr(args, "timeout", 30), poll_s=0.001)
    return {"primary": args.to, "epoch": ended[1]["epoch"], "command_seconds": round(ended[0], 3),
            "first_ack_seconds": round(first, 3), "kembarctl": ended[1]}


# -- postgres

def drop_slot(server, database, name):
    wait_for("the slot to be free", lambda: server.slot(name)["active"] == "f")
    server.sql(database, f"SELECT pg_drop_replication_slot('{name}')")


class Pgbench:
    """Runs pgbench on one server in five ways. Nothing is tuned: fsync is on everywhere, and the server, its
    standby, the agent and both nodes share one disk."""

    WAYS = ("without capture", "pg_recvlogical into a file", "asynchronous capture", "synchronous through Kembar",
            "PostgreSQL's synchronous standby")

    def __init__(self, args, server):
        self.args, self.server = args, server
        self.tps = {way: [] for way in self.WAYS}
        self.latency_ms = {way: [] for way in self.WAYS}
        self.cpu_us = {way: [] for way in self.WAYS}  # of the whole machine, for a transaction
        self.captured = []  # for each round: rows a second, and seconds from the last commit until it was at both sites
        server.pgbench("postgres", "-i", "-q", "-s", str(args.scale), seconds=3600)
        add_office_tables(server, "postgres")

    def measure(self, way):
        # so that no checkpoint of the run before disturbs it
        self.server.sql("postgres", "CHECKPOINT")
        before = busy_seconds()
        report = self.server.pgbench(
            "postgres", "-n", "-M", "prepared", "-c", str(self.args.clients), "-j", "2",
            "-T", str(self.args.seconds), seconds=self.args.seconds + 120)
        self.tps[way].append(float(re.search(r"tps = ([\d.]+)", report)[1]))
        self.cpu_us[way].append(1e6 * (busy_seconds() - before) / (self.tps[way][-1] * self.args.seconds))
        self.latency_ms[way].append(float(re.search(r"latency average = ([\d.]+)", report)[1]))

    def measure_synchronous(self, way, standby, knows=lambda: True):
        """Makes commits wait for `standby`. `knows` says whether it has noticed that."""
        self.server.set(synchronous_standby_names=standby)
        self.server.reload()
        wait_for(f"{standby} to be synchronous", lambda: self.server.sql(
            "postgres", "SELECT count(*) FROM pg_stat_replication WHERE sync_state = 'sync' "
                        "AND state = 'streaming'") == "1" and knows(), 60)
        # The agent's stream learns of the setting up to two seconds after its metric. This run is not measured.
        self.server.pgbench("postgres", "-n", "-T", "3")
        self.measure(way)
        self.server.set(synchronous_standby_names="")
        self.server.reload()

    def with_capture(self):
        with (contextlib.nullcontext(tempfile.mkdtemp(prefix="kembar-bench-")) if self.args.keep
              else tempfile.TemporaryDirectory(prefix="kembar-bench-")) as folder:
            cluster = Cluster(folder, ("tebo", "jambi"))
            agent = Agent("bench", os.path.join(folder, "agent"))
            try:
                cluster.configure()
                cluster.start()
                cluster.create_log("tebo")
                agent.write_config(cluster, self.server.dsn("postgres"),
                                   postgres='slot = "kembar"\nset_replica_identity = true')
                agent.start()
                wait_for("the first copy", lambda: agent.labelled("kembar_agent_state", state="streaming"), COPY_SECONDS)
                cluster.wait_level(COPY_SECONDS)
                wait_at_rest(cluster)
                self.measure("asynchronous capture")
                ended = time.monotonic()
                self.server.wait_confirmed("kembar", COPY_SECONDS)
                behind = time.monotonic() - ended
                rows = 4 * self.tps["asynchronous capture"][-1] * self.args.seconds  # a transaction changes four rows
                self.captured.append((rows / (self.args.seconds + behind), behind))
                self.measure_synchronous("synchronous through Kembar", "bench", lambda: agent.metric("kembar_agent_synchronous"))
            finally:
                agent.stop()
                cluster.stop()
        drop_slot(self.server, "postgres", "kembar")

    def with_recvlogical(self):
        """The same changes, as a stream into a file at this site."""
        with tempfile.NamedTemporaryFile(prefix="kembar-bench-") as file:
            process = subprocess.Popen(
                ["pg_recvlogical", "-d", self.server.dsn("postgres"), "--slot=file", "--create-slot", "--start",
                 f"--file={file.name}", "--plugin=pgoutput", "--option=proto_version=1",
                 "--option=publication_names=kembar"], env=PgServer.environment())
            try:
                wait_for("pg_recvlogical", lambda: (self.server.slot("file") or {}).get("active") == "t")
                self.measure("pg_recvlogical into a file")
                assert os.path.getsize(file.name), "pg_recvlogical has written nothing"
            finally:
                process.terminate()
                process.wait()
        drop_slot(self.server, "postgres", "file")

    def with_standby(self):
        standby = PgServer("standby", programs=self.args.pg_bin)
        try:
            standby.copy_from(self.server)
            standby.start(wait=False)
            self.measure_synchronous("PostgreSQL's synchronous standby", "standby")
        finally:
            standby.destroy()

    def figures(self):
        alone = statistics.median(self.tps["without capture"])
        figures = [{"way": way, "tps": round(statistics.median(self.tps[way])),
                    "latency_ms": round(statistics.median(self.latency_ms[way]), 2),
                    "ratio": round(statistics.median(self.tps[way]) / alone, 2),
                    "cpu_us": round(statistics.median(self.cpu_us[way])), "tps_of_rounds": self.tps[way]} for way in self.WAYS]
        rows, behind = map(statistics.median, zip(*self.captured))
        figures[self.WAYS.index("asynchronous capture")].update(rows_per_second=round(rows), behind_s=round(behind, 1))
        return figures


def postgres(args):
    assert args.pg_bin or not absent(), absent()
    tempfile.tempdir = args.dir
    server = PgServer("bench", {"max_wal_size": "4GB", "shared_buffers": "256MB"}, args.pg_bin).start()
    try:
        bench = Pgbench(args, server)
        for _ in range(args.rounds):
            bench.measure("without capture")
            bench.with_capture()
            bench.with_recvlogical()
            bench.with_standby()
    finally:
        if args.keep:
            server.stop()
        else:
            server.destroy()
    return {"clients": args.clients, "scale": args.scale, "seconds": args.seconds,
            "figures": bench.figures()}


# -- restore

TABLE = """CREATE TABLE paket (id bigint PRIMARY KEY, nama text, pagu numeric(15,2), dibuat timestamptz, status int);
INSERT INTO paket SELECT i, 'Pengadaan peralatan kantor ' || md5(i::text), i % 1000000 + 0.25,
  '2019-07-08 00:00+07'::timestamptz + i * interval '1 second', 0 FROM generate_series(1, {}) AS i;
VACUUM ANALYZE paket;"""
ONE_CHANGE = "UPDATE paket SET status = status + 1 WHERE id = 1"


def timed(*command):
    """Runs a program. Returns its seconds and the most memory that it took, in MiB."""
    began = time.monotonic()
    with tempfile.TemporaryFile("w+") as said:
        process = subprocess.Popen(command, stdout=said, stderr=said, env=PgServer.environment())
        _, status, usage = os.wait4(process.pid, 0)
        process.returncode = os.waitstatus_to_exitcode(status)
        said.seek(0)
        assert process.returncode == 0, f"{command[0]} failed: {said.read()[-800:]}"
    return time.monotonic() - began, usage.ru_maxrss // 1024


def wait_at_rest(daemons):
    """A restore comes long after the copy: by then the nodes have counted its packages and compacted its tables."""
    def at_rest():
        before = cpu_seconds(daemons)
        time.sleep(1)
        return cpu_seconds(daemons) - before < 0.1

    wait_for("the nodes to be at rest", at_rest, 3600)


def memory_of(daemon, field="VmHWM"):
    """The peak of its resident memory in MiB, or with VmRSS the present size."""
    with open(f"/proc/{daemon.process.pid}/status", encoding="ascii") as status:
        return int(re.search(rf"{field}:\s+(\d+)", status.read())[1]) // 1024


def dump_and_restore(server):
    """What a user would do instead."""
    os.sync()
    before = busy_seconds()
    seconds, _ = timed("bash", "-c", 'set -o pipefail; pg_dump -Fc -Z0 -d "$0" | pg_restore -d "$1"',
                       server.dsn("sumber"), server.create_database("pembanding"))
    figures = {"pg_dump_restore_seconds": seconds, "pg_dump_restore_cpu_seconds": busy_seconds() - before}
    server.drop_database("pembanding")
    return figures


def copy_and_restore(server, args, reads_again):
    """Copies the table to both sites and back. Returns the seconds of each step, and the memory of each program."""
    figures = {}

    @contextlib.contextmanager
    def step(name):
        before, began = busy_seconds(), time.monotonic()
        yield
        figures.update({f"{name}_seconds": time.monotonic() - began, f"{name}_cpu_seconds": busy_seconds() - before})

    with contextlib.ExitStack() as stack:
        folder = stack.enter_context(tempfile.TemporaryDirectory(prefix="kembar-bench-"))
        cluster, agent = Cluster(folder, ("tebo", "jambi")), Agent("bench", os.path.join(folder, "agent"))
        stack.callback(cluster.stop)
        stack.callback(agent.stop)
        cluster.configure()
        cluster.start()
        cluster.create_log("tebo")
        agent.write_config(cluster, server.dsn("sumber"), postgres='slot = "kembar"')
        os.sync()
        with step("first_copy"):
            agent.start()
            wait_for("the first copy", lambda: agent.labelled("kembar_agent_state", state="streaming"), 3600)
            cluster.wait_level(3600)
        with step("updates"):
            for _ in range(args.updates):
                server.sql("sumber", "UPDATE paket SET status = status + 1", seconds=3600)
            server.wait_confirmed("kembar", 3600, ("sumber", ONE_CHANGE))
            cluster.wait_level(3600)
        daemons = {"agent": agent, "primary": cluster["tebo"], "mirror": cluster["jambi"]}
        wait_at_rest(daemons.values())
        ctl = [program("kembarctl"), "--node", cluster.addresses]
        target = server.create_database("pulih")
        os.sync()
        with step("restore"):
            _, most = timed(*ctl, "--yes", "restore", "postgres", "--at", "jambi", "--dsn", target)
        if reads_again:
            with step("compare"):
                most = max(most, timed(*ctl, "compare", "postgres", "--at", "jambi", "--dsn", target)[1])
            with step("audit"):
                timed(*ctl, "audit", "--timeout", "600", "--dsn", server.dsn("sumber"))
        memory = {"kembarctl": most, **{name: memory_of(daemon) for name, daemon in daemons.items()}}
    server.drop_database("pulih")
    drop_slot(server, "sumber", "kembar")
    return figures, memory


def summary(rounds, memories):
    """Medians of the seconds, ratios to pg_dump | pg_restore, and the most memory."""
    figures = {key: round(statistics.median(one[key] for one in rounds if key in one), 1) for key in rounds[0]}
    for step in ("restore", "first_copy"):
        figures[f"ratio_{step}"] = median_ratio((one[f"{step}_seconds"] for one in rounds),
                                                (one["pg_dump_restore_seconds"] for one in rounds))
    return {**figures, "memory_mib": {name: max(one[name] for one in memories) for name in memories[0]}}


def restore(args):
    """Processor time is that of the whole machine. The first round reads the table once more with `compare` and `audit`."""
    assert not absent(), absent()
    tempfile.tempdir = args.dir
    builds = builds_of(args)
    server = PgServer("bench", {"max_wal_size": "4GB", "shared_buffers": "256MB"}).start()
    try:
        server.create_database("sumber")
        server.sql("sumber", TABLE.format(args.rows), seconds=3600)
        rounds = {build: [] for build in builds}
        for number in range(args.rounds):
            beside = dump_and_restore(server)
            for build in builds:
                with build.in_use():
                    seconds, memory = copy_and_restore(server, args, reads_again=number == 0)
                rounds[build].append(({**beside, **seconds}, memory))
    finally:
        server.destroy()
    ours, *released = (summary(*zip(*rounds[build])) for build in builds)
    return {"rows": args.rows, "updates": args.updates, **ours,
            **{f"release_{key}": value for figures in released for key, value in figures.items()}}


# -- site-failover

def path_of(folder, number):
    return os.path.join(folder, str(number // 100), f"{number}.pdf")


def write_files(folder, files, size):
    """Writes `files` files that have `size` random bytes together."""
    for number in range(files):
        path = path_of(folder, number)
        os.makedirs(os.path.dirname(path), exist_ok=True)
        with open(path, "wb") as file:
            file.write(os.urandom((number + 1) * size // files - number * size // files))


class Site:
    """One site's database, uploads directory and agent."""

    def __init__(self, name, folder):
        self.server = PgServer(name, {"max_wal_size": "4GB", "shared_buffers": "256MB"}).start()
        self.dsn = self.server.create_database("epns")
        self.uploads = os.path.join(folder, f"uploads-{name}")
        os.mkdir(self.uploads)
        self.agent = Agent("epns", os.path.join(folder, f"agent-{name}"))

    def fill(self, args):
        self.server.sql("epns", TABLE.format(args.rows), seconds=3600)
        write_files(self.uploads, args.files, args.bytes)

    def capture(self, cluster):
        """Waits until the log has everything."""
        self.agent.write_sections(cluster, f'[postgres]\nname = "epns"\ndsn = "{self.dsn}"\nslot = "kembar"\n'
                                           f'[documents]\nname = "epns"\ndir = "{self.uploads}"\nsettle_ms = 200\n')
        self.agent.start("--accept-new-database")
        wait_for("the first copy", lambda: self.agent.labelled("kembar_agent_state", state="streaming"), 3600)
        self.server.wait_confirmed("kembar", 3600, ("epns", ONE_CHANGE))
        wait_for("the documents", lambda: self.agent.metric("kembar_agent_documents_lag_seconds") < 5, 3600)

    def follow(self, cluster):
        """Waits until this site's standby has what the log has now."""
        self.agent.write_sections(cluster, f'[sink]\ndsn = "{self.dsn}"\nat = "jambi"\n'
                                           f'[documents_sink]\ndir = "{self.uploads}"\nat = "jambi"\n')
        self.agent.start()
        for sink in ("sink", "documents_sink"):
            wait_for(f"{sink} to be level", lambda name=sink: self.agent.metric(f"kembar_agent_{name}_lag_seconds") < 5, 3600)

    def destroy(self):
        self.agent.stop()
        self.server.destroy()
        shutil.rmtree(self.uploads, ignore_errors=True)


def site_failover(args):
    """Destroys a site with its database and files, and lets an application go on at the other one."""
    assert not absent(), absent()
    tempfile.tempdir = args.dir
    with tempfile.TemporaryDirectory(prefix="kembar-bench-") as folder, contextlib.ExitStack() as stack:
        cluster = Cluster(folder, ("tebo", "jambi"))
        tebo, jambi = Site("tebo", folder), Site("jambi", folder)
        try:
            cluster.configure()
            cluster.start()
            cluster.create_log("tebo")
            tebo.fill(args)
            tebo.capture(cluster)
            cluster.wait_level(3600)
            jambi.follow(cluster)
            cluster["tebo"].kill9()
            stack.enter_context(silent_address(cluster["tebo"]))
            cluster["tebo"].wipe()
            tebo.destroy()
            began = time.monotonic()
            cluster.failover("jambi", "tebo")
            cluster.ctl("--timeout", "600", "sink", "promote", "--dsn", jambi.dsn, "--dir", jambi.uploads, seconds=900)
            jambi.server.sql("epns", "INSERT INTO paket VALUES (0, 'sesudah bencana', 1, now(), 1)")
            with open(path_of(jambi.uploads, args.files - 1), "rb") as file:
                assert file.read(1), "the file is empty"
            seconds = round(time.monotonic() - began, 1)
            jambi.agent.stop()
            jambi.capture(cluster)
            cluster.ctl("compare", "postgres", "--dsn", jambi.dsn, seconds=3600)
            cluster.ctl("compare", "documents", "--dir", jambi.uploads, seconds=3600)
            rows = int(jambi.server.sql("epns", "SELECT count(*) FROM paket")) - 1
            files = sum(len(names) for folder, _, names in os.walk(jambi.uploads) if folder != jambi.uploads)
            assert (rows, files) == (args.rows, args.files), f"{rows} rows and {files} files are left"
            return {"files": files, "bytes": args.bytes, "rows": rows, "seconds": seconds}
        finally:
            cluster.stop()
            tebo.destroy()
            jambi.destroy()
