# SPDX-License-Identifier: Apache-2.0
"""An application that takes a bid every three seconds, and the ledger of what it has accepted.

The ledger is outside the servers, and uses nothing of Kembar. The application does not sync its uploads.
"""
import dataclasses
import hashlib
import re
import threading
import time

from application import DATABASE, PASSWORD, ROLE, UPLOADS, USER, file_sums
from deadline_load import OPEN_TENDER

EVERY_S, FIRST_PACKAGE, PACKAGES = 3, 4701, 60
FOR_BIDS = """CREATE SEQUENCE nomor START 1000000; ALTER TABLE peserta ADD psr_harga numeric;
UPDATE peserta SET psr_harga = psr_id * 1000"""
BID = """INSERT INTO peserta SELECT nextval('nomor'), lls_id, {price} FROM lelang_seleksi WHERE pkt_id = {package};
INSERT INTO content VALUES (currval('nomor'), '{path}', 'Penawaran.pdf', {size});
INSERT INTO dok_penawaran SELECT n, n, n FROM currval('nomor') n"""
BIDS = """SELECT pkt_id, blb_path, psr_harga FROM lelang_seleksi JOIN peserta USING (lls_id)
JOIN dok_penawaran USING (psr_id) JOIN content USING (ctn_id)"""


@dataclasses.dataclass(frozen=True)
class Bid:
    package: int
    path: str
    price: int
    digest: str
    accepted: float = dataclasses.field(default=0, compare=False)


@dataclasses.dataclass(frozen=True)
class Settings:
    """Where the application works, by its own configuration."""
    psql: str
    uploads: str
    dsn: str = f"dbname={DATABASE}"  # that database, for root on its server


def psql_for(database, host="127.0.0.1", role=ROLE):
    return f"PGPASSWORD={PASSWORD} psql -XAtq -v ON_ERROR_STOP=1 -h {host} -U {role} {database}"


PSQL = psql_for(DATABASE)


def install_spse(server):
    """As its installer does: a user, a role, an empty folder, and a fresh database."""
    server.shell(f"id {USER} || useradd --create-home {USER};"
                 f"install -d -m 750 -o {USER} -g {USER} /home/file {UPLOADS}")
    server.shell(f"""psql -c "CREATE ROLE {ROLE} LOGIN PASSWORD '{PASSWORD}'" """
                 f"-c 'CREATE DATABASE {DATABASE} OWNER {ROLE}'", "postgres")
    server.shell(f"{PSQL} -c 'CREATE TABLE paket (pkt_id int)'", USER)


def read_bids(server, settings, user=USER):
    """Those whose rows this role finds, with what this user reads in their files."""
    server.shell(f"find {settings.uploads}/ -name '*.pdf' -exec cat {{}} + >/dev/null", user)
    sums = {line[68:]: line[:64] for line in file_sums(server, settings.uploads).splitlines()}
    rows = [line.split("|") for line in server.shell(f'{settings.psql} -c "{BIDS}"', user).splitlines()]
    return {Bid(int(package), path, int(price), sums.get(path)) for package, path, price in rows}


class Bidders:
    """They call `send` with a size until they are stopped. `load` has submissions of deadline_load.py."""

    def __init__(self, send, load=()):
        def work():
            began = time.monotonic()
            for submission in load:
                if self._stop.wait(began + submission.due_s - time.monotonic()):
                    return
                is_overdue = time.monotonic() > began + submission.due_s + EVERY_S
                if not (is_overdue and submission.tender == OPEN_TENDER):  # on a slow machine, the bids go first
                    send(submission.size)
            while not self._stop.wait(EVERY_S):
                send(None)

        self._stop, self._thread = threading.Event(), threading.Thread(target=work)
        self._thread.start()

    def stop(self):
        self._stop.set()
        self._thread.join()


class Spse:
    """`server` is the one that the office keeps. `running` has each server on which SPSE takes bids now."""

    def __init__(self, server):
        self.server, self.folder, self.running, self._changed, self._turn = server, "2026/08", {}, {}, threading.Lock()
        self.accepted, self.refused = sorted(self.bids(), key=lambda bid: bid.path), []

    def settings(self, server=None):
        return self._changed.get(server or self.server) or Settings(PSQL, UPLOADS)

    def configure(self, **changes):
        """Its administrator edits its configuration, and tells Kembar nothing."""
        self._changed[self.server] = dataclasses.replace(self.settings(), **changes)

    def sql(self, statement):
        return self.server.shell(f'{self.settings().psql} -c "{statement}"', USER)

    def bids(self):
        return read_bids(self.server, self.settings())

    def bid(self, server=None, size=None):
        """Returns the bid, if it was accepted. With a size, its file has random bytes."""
        with self._turn:
            number, settings = len(self.accepted) + len(self.refused), self.settings(server)
            content = f"bid {number} " * 500
            bid = Bid(FIRST_PACKAGE + number % PACKAGES, f"{self.folder}/b{number}.pdf", 7000 + number,
                      hashlib.sha256(content.encode()).hexdigest())
            rows = BID.format(size=size or len(content), **vars(bid))
            write = (f"head -c {size} /dev/urandom >{bid.path}; sha256sum <{bid.path}" if size
                     else f"printf %s '{content}' >{bid.path}")
            done = (server or self.server).try_shell(
                f"{settings.psql} -c 'TABLE nomor'; umask 077; cd {settings.uploads}; mkdir -p {self.folder};"
                f"{write}; {settings.psql} -c \"{rows}\"", USER)
            digest = re.search(r"[0-9a-f]{64}", done.out)
            bid = dataclasses.replace(bid, accepted=time.time(), digest=digest[0] if digest else bid.digest)
            (self.refused if done.code else self.accepted).append(bid)
            return None if done.code else bid

    def run_on(self, server, load=()):
        self.stop(server)
        self.running[server] = Bidders(lambda size: server.machine is not None and self.bid(server, size), load)

    def start(self, server=None):
        self.stop()
        self.server = server or self.server
        self.run_on(self.server)

    def stop(self, server=None):
        if bidders := self.running.pop(server or self.server, None):
            bidders.stop()

    def stop_others(self):
        for server in set(self.running) - {self.server}:
            self.stop(server)
