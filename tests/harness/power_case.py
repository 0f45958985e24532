# SPDX-License-Identifier: Apache-2.0
"""An office on two computers whose power can be cut (power.py). Its agent has the default settings and the rights of
its service. Jambi has a warm directory. The application syncs no upload, and the test keeps its own list of the bids.
"""
import collections
import concurrent.futures
import contextlib
import hashlib
import itertools
import os
import pathlib
import shutil
import threading
import time

from cluster import Agent, say, wait_for
from pg_case import DATABASE, CaptureTest
from pg_server import PgServer, SqlError
from power import Computer, cut
from waits import seconds_of, wait_recovery_point

SCHEMA = """
CREATE TABLE konten (id int PRIMARY KEY, jalur text, ukuran int, sidik text);
CREATE TABLE paket (id int PRIMARY KEY, konten int);
"""
MAPPING = """
[[package]]
table = "public.paket"
prefix = "paket/"
[[files]]
table = "public.konten"
number = "id"
path = "jalur"
size = "ukuran"
hash = "sidik"
algorithm = "sha256"
[[attachment]]
table = "public.paket"
column = "konten"
"""
RIGHTS = "+dac_read_search,+lease"
AS_SERVICE = ["setpriv", "--reuid", "nobody", "--regid", "nogroup", "--clear-groups", "--pdeathsig", "keep",
              "--inh-caps", RIGHTS, "--ambient-caps", RIGHTS]

# Each bid has a package of its own. `described`: its row states its size and its hash.
Bid = collections.namedtuple("Bid", "number path sha256 described")


def is_whole(bid, folder):
    file = pathlib.Path(folder, bid.path)
    return file.exists() and hashlib.sha256(file.read_bytes()).hexdigest() == bid.sha256


class Site(Computer):
    """Its uploads are on the disk `home`, if it has one."""

    def __init__(self, case, name, rights, **disks):
        super().__init__(case, name, **disks)
        self.dir, self.etc = self.path("home" if "home" in disks else "root", "uploads"), self.path("root", "etc")
        self.node = self.plug(case.cluster[name])
        self.node.data = self.path("root", "data")
        self.server = None
        self.agent = self.plug(Agent("spse" if name == "tebo" else "warm", case.path(f"{name}-agent")), *rights)
        self.agent.config_path = os.path.join(self.etc, "agent.toml")
        case.agents.append(self.agent)
        os.mkdir(self.dir)
        os.mkdir(self.etc)
        shutil.copy(os.path.join(case.cluster.folder, "agent-other.pem"), f"{self.etc}/agent-spse.pem")

    def install_postgres(self):
        self.server = self.plug(PgServer(self.name, office=DATABASE, below=self.path("root")))
        self.case.servers.append(self.server)
        self.age()
        return self.server.start()

    def boot(self):
        """Only the agent is left to the test."""
        super().boot()
        self.node.start()
        if self.server:
            self.server.start()


class PowerCase(CaptureTest):
    CERTIFICATES = True

    def install(self, canary=False, **disks):
        """Tebo's agent is not started yet. `canary`: it may write among the uploads, and does that often."""
        _, self.random = self.seeded()
        self.numbers, self.bids, self.accepted, self.spoiled = itertools.count(1), {}, {}, set()
        self.cluster = self.make_cluster("tebo", "jambi")
        self.tebo = tebo = Site(self, "tebo", [] if canary else AS_SERVICE, **disks)
        self.jambi = jambi = Site(self, "jambi", [], **disks)
        tebo.agent.write_sections(self.cluster, f"""
            [postgres]
            name = "spse"
            dsn = "{tebo.install_postgres().dsn(DATABASE, user="kembar")}"
            mapping = "{self.path("mapping.toml", MAPPING)}"
            [documents]
            name = "uploads"
            dir = "{tebo.dir}"
            {"canary_every_s = 4" if canary else ""}""")
        jambi.agent.write_sections(self.cluster, f'[documents_sink]\ndir = "{jambi.dir}"')
        tebo.server.create_database(DATABASE)
        tebo.server.sql(DATABASE, SCHEMA)
        tebo.age()
        jambi.age()
        self.cluster.configure(usual_times=True)
        self.cluster.start()
        self.cluster.create_log("tebo")
        jambi.agent.start()

    # -- the application

    def take_bids(self, site, count=1, sizes=(900, 40_000, 300_000)):
        """Some files are written in their place, and some are moved there."""
        sql, numbers = "", list(itertools.islice(self.numbers, count))
        for number in numbers:
            content = self.random.randbytes(self.random.choice(sizes))
            bid = self.bids[number] = Bid(number, f"{number // 20}/{number // 4}/{number}.pdf",
                                          hashlib.sha256(content).hexdigest(), number % 2 == 0)
            file = pathlib.Path(site.dir, bid.path)
            file.parent.mkdir(parents=True, exist_ok=True)
            written = file if number % 3 else file.with_suffix(".part")
            written.write_bytes(content)
            written.rename(file)
            stated = f"{len(content)}, '{bid.sha256}'" if bid.described else "NULL, NULL"
            sql += (f"INSERT INTO konten VALUES ({number}, '{bid.path}', {stated});"
                    f"INSERT INTO paket VALUES ({number}, {number});")
        site.server.sql(DATABASE, f"BEGIN; {sql} COMMIT")
        self.accepted.update(dict.fromkeys(numbers, time.time()))

    @contextlib.contextmanager
    def steady_uploads(self):
        def work():
            try:
                while not ended.wait(0.25):
                    self.take_bids(self.tebo)
            except (OSError, SqlError):
                if self.tebo.powered:
                    raise

        ended = threading.Event()
        with concurrent.futures.ThreadPoolExecutor() as pool:
            working = pool.submit(work)
            try:
                yield
            finally:
                ended.set()
                working.result()

    # -- the judge

    def moment(self):
        return seconds_of(self.cluster.status()["safe_until"])

    def moment_passes(self):
        return seconds_of(wait_recovery_point(self.cluster.status, time.time(), 120)["safe_until"])

    def cut_during_work(self, *sites):
        with self.steady_uploads():
            count = len(self.accepted) + self.random.randint(2, 8)
            wait_for("some bids", lambda: len(self.accepted) >= count)
            moment = self.moment_passes()
            cut(*sites)
        self.recover(sites, moment)

    def recover(self, sites, moment):
        """The power returns, and nobody types anything. `moment` was stated before the cut."""
        for site in sites:
            site.boot()
        moment = max(moment, self.moment())
        for site in sites:
            site.agent.start()
        self.take_bids(self.tebo)
        self.judge_office(self.tebo, moment)
        self.moment_passes()
        self.judge_copies()
        say(f"cut at {' and '.join(site.name for site in sites)}: {len(self.whole)} bids are whole, "
            f"and {len(self.spoiled)} from after a moment are not")

    def judge_office(self, site, moment):
        """Only a bid from after the moment may be spoiled. That stays so when later moments pass it."""
        rows = {int(number) for number, in site.server.rows(DATABASE, "SELECT id FROM paket")}
        self.assertEqual(self.accepted.keys() - rows, set())
        spoiled = {number for number in rows if not is_whole(self.bids[number], site.dir)}
        self.assertEqual([number for number in spoiled - self.spoiled if self.accepted.get(number, moment) < moment],
                         [], f"bids from before the moment are spoiled in {site.name}")
        self.spoiled, self.whole = spoiled, [self.bids[number] for number in rows - spoiled]

    def judge_copies(self):
        provable = {f"paket/{bid.number}" for bid in map(self.bids.get, self.spoiled)
                    if bid.described or not os.path.exists(os.path.join(self.tebo.dir, bid.path))}
        for name in self.cluster.nodes:
            def is_rightly_named(name=name):
                states = {one["package"]: one["state"] for one in self.cluster.packages(name)}
                return (all(states.get(package) == "incomplete" for package in provable) and
                        all(states.get(f"paket/{bid.number}") == "complete" for bid in self.whole))

            wait_for(f"{name} to name {provable}, and to call the whole bids complete", is_rightly_named)
            target = self.path("restored")
            done = self.cluster.try_ctl("restore", "documents", "--at", name, "--to", target)
            self.assertEqual([bid.path for bid in self.whole if not is_whole(bid, target)], [], str(done))
            shutil.rmtree(target)
        wait_for("each bid in the warm directory", lambda: all(is_whole(bid, self.jambi.dir) for bid in self.whole))
        self.cluster.ctl("verify")
