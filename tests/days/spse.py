# SPDX-License-Identifier: Apache-2.0
"""An application that takes a bid every three seconds, and the ledger of what it has accepted.

The ledger is outside the servers, and uses nothing of Kembar. The application does not sync its uploads.
"""
import dataclasses
import hashlib
import threading
import time

from application import DATABASE, PASSWORD, ROLE, UPLOADS, USER, file_sums

EVERY_S, FIRST_PACKAGE, PACKAGES = 3, 4701, 60
PSQL = f"PGPASSWORD={PASSWORD} psql -XAtq -v ON_ERROR_STOP=1 -h 127.0.0.1 -U {ROLE} {DATABASE}"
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


def install_spse(server):
    """As its installer does: a user, a role, an empty folder, and a fresh database."""
    server.shell(f"id {USER} || useradd --create-home {USER};"
                 f"install -d -m 750 -o {USER} -g {USER} /home/file {UPLOADS}")
    server.shell(f"""psql -c "CREATE ROLE {ROLE} LOGIN PASSWORD '{PASSWORD}'" """
                 f"-c 'CREATE DATABASE {DATABASE} OWNER {ROLE}'", "postgres")
    server.shell(f"{PSQL} -c 'CREATE TABLE paket (pkt_id int)'", USER)


class Spse:
    def __init__(self, server):
        self.server, self.folder = server, "2026/08"
        self.accepted, self.refused = sorted(self.bids(), key=lambda bid: bid.path), []
        self._stop, self._thread, self._turn = threading.Event(), None, threading.Lock()

    def sql(self, statement):
        return self.server.shell(f'{PSQL} -c "{statement}"', USER)

    def bids(self):
        """Those whose rows the application's own role finds, with what its own user reads in their files."""
        self.server.shell(f"find {UPLOADS} -name '*.pdf' -exec cat {{}} + >/dev/null", USER)
        sums = {line[68:]: line[:64] for line in file_sums(self.server, UPLOADS).splitlines()}
        rows = [line.split("|") for line in self.sql(BIDS).splitlines()]
        return {Bid(int(package), path, int(price), sums.get(path)) for package, path, price in rows}

    def bid(self, server=None):
        """Returns the bid, if it was accepted."""
        with self._turn:
            number = len(self.accepted) + len(self.refused)
            content = f"bid {number} " * 500
            bid = Bid(FIRST_PACKAGE + number % PACKAGES, f"{self.folder}/b{number}.pdf", 7000 + number,
                      hashlib.sha256(content.encode()).hexdigest())
            done = (server or self.server).try_shell(
                f"{PSQL} -c 'TABLE nomor'; umask 077; cd {UPLOADS}; mkdir -p {self.folder};"
                f"printf %s '{content}' >{bid.path}; {PSQL} -c \"{BID.format(size=len(content), **vars(bid))}\"", USER)
            bid = dataclasses.replace(bid, accepted=time.time())
            (self.refused if done.code else self.accepted).append(bid)
            return None if done.code else bid

    def _work(self):
        while not self._stop.wait(EVERY_S):
            if self.server.machine is not None:
                self.bid()

    def start(self, server=None):
        self.stop()
        self.server = server or self.server
        self._stop.clear()
        self._thread = threading.Thread(target=self._work)
        self._thread.start()

    def stop(self):
        self._stop.set()
        if self._thread:
            self._thread.join()
