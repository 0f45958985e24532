# SPDX-License-Identifier: Apache-2.0
"""`kembar-bench province`: how long small offices wait at their hub, while a large one makes its first copy.

All sites are set up by `init` and `invite`, and keep the default settings. The small offices enter new packages, one
after the other. The hub's metrics tell when it holds the rows of each, and when its verdict counts that package.
"""
import collections
import contextlib
import itertools
import statistics
import sys
import tempfile
import time

from builds import cpu_seconds
from cluster import wait_for
from light_hub_case import LightHubCase
from measure import memory_of
from pg_server import PgServer, absent
from province_case import by_log
from province_nodes import measure_nodes

BIDS = 39  # rows of a package, beside its own
LOOK_EVERY_S, PACKAGE_EVERY_S, LONGEST_S = 0.2, 1, 1800  # more would take the processors from the copy
TABLES = """CREATE TABLE paket (id int PRIMARY KEY, nama text);
CREATE TABLE penawaran (id bigserial PRIMARY KEY, paket_id int, penyedia text, harga numeric(15,2));"""
MAPPING = ('[[package]]\ntable = "public.paket"\nprefix = "paket/"\ntitle = "nama"\n'
           '[[member]]\ntable = "public.penawaran"\ncolumn = "paket_id"\nparent = "public.paket"\n')


def spread(name, seconds):
    return {f"{name}_median_s": round(statistics.median(seconds), 2), f"{name}_max_s": round(max(seconds), 2)}


class Province(LightHubCase):
    def show_logs(self):
        """No test runs, so none has failed."""
        return False

    def open(self, args):
        slots = str(2 * args.offices + 10)
        self.postgres = PgServer("bench", {"max_wal_size": "4GB", "max_replication_slots": slots,
                                           "max_wal_senders": slots, "max_connections": str(10 * args.offices + 50)})
        self.addCleanup(self.postgres.destroy)
        self.postgres.start()
        self.packages = collections.Counter()
        self.open_hub().boot()
        self.large = self.open_office("besar", args.rows)
        self.small = [self.open_office(f"kecil{number}", args.small) for number in range(args.offices)]
        self.postgres.sql("postgres", "CHECKPOINT")
        for office in self.small:
            self.capture(office)
        wait_for("the small offices", lambda: len(self.whole(self.look())) == args.offices, LONGEST_S, poll_s=1)

    def open_office(self, name, rows):
        self.postgres.create_database(name)
        self.postgres.sql(name, TABLES)
        self.enter(name, max(rows // (BIDS + 1), 1))
        self.postgres.sql(name, "VACUUM ANALYZE")
        return self.admit(name)

    def enter(self, name, packages):
        numbers = f"generate_series({self.packages[name] + 1}, {self.packages[name] + packages}) AS n"
        self.packages[name] += packages
        self.postgres.sql(name, f"""BEGIN; INSERT INTO paket SELECT n, 'Rehab jalan ' || n FROM {numbers};
            INSERT INTO penawaran (paket_id, penyedia, harga) SELECT n, 'CV ' || md5(n || '/' || bid), n * 1000.25
            FROM {numbers}, generate_series(1, {BIDS}) AS bid; COMMIT;""", seconds=LONGEST_S)

    def capture(self, office):
        self.record(office, f'[postgres]\nname = "{office.name}"\ndsn = "{self.postgres.dsn(office.name)}"\n'
                            'mapping = "mapping.toml"\n', MAPPING)

    def look(self):
        assert self.hub.running(), self.hub.log_tail()
        return self.hub.get("/metrics")[1]

    def whole(self, metrics):
        """The offices that the hub calls Safe, with all their packages complete."""
        complete = by_log(metrics, "packages", ',state="complete"')
        return {log for log, safe in by_log(metrics, "safe").items()
                if safe and complete.get(log) == self.packages[log]}

    def watch(self, has_ended):
        """The small offices work until `has_ended`. What is under way then is still awaited."""
        names = [office.name for office in self.small]
        turns, waits = itertools.cycle(names), collections.defaultdict(list)
        awaited = []  # what is awaited, the log, the value that it must reach, and since when
        began = next_at = time.monotonic()
        ended, unsafe, cpu_s = None, 0, cpu_seconds([self.hub])
        while not ended or awaited:
            asked = time.monotonic()
            metrics = self.look()
            now = time.monotonic()
            assert now - began < LONGEST_S, self.hub.get("/healthz")[1]
            waits["answer"].append(now - asked)
            unsafe += not all(map(by_log(metrics, "safe").get, names))
            reached = {"record": by_log(metrics, "durable_index"),
                       "verdict": by_log(metrics, "packages", ',state="complete"')}
            for what, log, value, since in list(awaited):
                if reached[what].get(log, 0) >= value:
                    waits[what].append(now - since)
                    awaited.remove((what, log, value, since))
            if not ended and now >= next_at:
                log, next_at = next(turns), now + PACKAGE_EVERY_S
                # The rows of two packages could not be told apart.
                if ("record", log) not in (one[:2] for one in awaited):
                    self.enter(log, 1)
                    awaited += [("record", log, reached["record"][log] + BIDS + 1, time.monotonic()),
                                ("verdict", log, self.packages[log], time.monotonic())]
            if not ended and has_ended(now - began, metrics):
                ended = now
            time.sleep(LOOK_EVERY_S / (4 if any(one[0] == "record" for one in awaited) else 1))
        return {"s": round(ended - began, 1), "packages": len(waits["record"]), **spread("record", waits["record"]),
                **spread("verdict", waits["verdict"]), **spread("answer", waits["answer"]),
                "not_safe_percent": round(100 * unsafe / len(waits["answer"]), 1), "memory_mib": memory_of(self.hub),
                "hub_cpu_s": round(cpu_seconds([self.hub]) - cpu_s, 1)}

    def restart(self):
        after = {}

        def all_whole():
            for log in self.whole(self.look()):
                after.setdefault(log, round(time.monotonic() - began, 1))
            return len(after) == len(self.packages)

        self.hub.terminate()
        began = time.monotonic()
        self.hub.start(wait=False)
        wait_for("all offices to be Safe", all_whole, LONGEST_S, poll_s=LOOK_EVERY_S)
        return {"small_safe_s": max(after[office.name] for office in self.small), "all_safe_s": max(after.values()),
                "memory_mib": memory_of(self.hub)}


def province(args):
    assert args.nodes > 1 or not absent(), absent()
    assert not getattr(Province, "__unittest_skip__", False), "init would restart the services of this machine"
    assert min(args.offices, args.nodes) > 0, "--offices and --nodes must be at least 1"
    assert args.nodes == 1 or args.seconds > 0, "--seconds must be at least 1"
    tempfile.tempdir = args.dir
    sites = Province()
    with contextlib.redirect_stdout(sys.stderr), contextlib.ExitStack() as stack:
        stack.callback(sites.doCleanups)
        sites.setUp()
        if args.nodes > 1:
            return measure_nodes(sites, args)
        sites.open(args)
        parts = {"before": sites.watch(lambda seconds, _: seconds >= args.seconds)}
        sites.capture(sites.large)
        parts["copy"] = sites.watch(lambda _, metrics: sites.large.name in sites.whole(metrics))
        parts["restart"] = sites.restart()
    return {f"{part}_{name}": value for part, figures in parts.items() for name, value in figures.items()}
