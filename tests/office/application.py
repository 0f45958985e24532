# SPDX-License-Identifier: Apache-2.0
"""An application like SPSE, with its own user and role. It knows nothing of Kembar.

It writes tenders, uploads files slowly and with mode 0600, runs migrations, truncates, and makes its own dump.
`faults` lists each statement that failed, or that waited too long for a lock or for a standby. The application runs
one statement at a time, so it never waits for itself. A statement that is only slow on a busy machine is no fault.
"""
import contextlib
import itertools
import shlex
import subprocess
import threading
import time

from cluster import PATIENCE, die_with_parent

USER, ROLE, PASSWORD = "appserv", "epns", "sandi-rahasia-7391"
DATABASE, UPLOADS = "epns_prod", "/home/file/file_prod"
TITLE = "Pembangunan jembatan sungai Batanghari"
# The agent's pg_dump holds its locks as long as it computes, which takes seconds on a busy machine.
WAIT_MAX_S = 10 * PATIENCE
LOOK_EVERY_S = 2  # for a commit that waits for a standby
HUNG_S = 60 * PATIENCE

SCHEMA = f"""
CREATE TABLE paket (pkt_id serial PRIMARY KEY, pkt_nama text NOT NULL, pkt_pagu numeric(20, 2), kgr_id int);
CREATE TABLE lelang_seleksi (lls_id serial PRIMARY KEY, pkt_id int NOT NULL REFERENCES paket, lls_status int);
CREATE TABLE peserta (psr_id serial PRIMARY KEY, lls_id int NOT NULL REFERENCES lelang_seleksi, psr_harga numeric);
CREATE TABLE sesi (nama text, sejak timestamptz);
CREATE TABLE rekap (pkt_id int PRIMARY KEY, pagu numeric);
CREATE TABLE lampiran (id serial PRIMARY KEY, isi bytea);
ALTER TABLE lampiran ALTER isi SET STORAGE EXTERNAL;
INSERT INTO paket (pkt_nama, pkt_pagu, kgr_id) SELECT '{TITLE} ' || n, 987654321 + n, 2 FROM generate_series(1, 200) n;
INSERT INTO lelang_seleksi (pkt_id, lls_status) SELECT pkt_id, 1 FROM paket;
INSERT INTO peserta (lls_id, psr_harga) SELECT lls_id, 900000000 + n FROM lelang_seleksi, generate_series(1, 5) n;
"""
TENDER = f"""
WITH p AS (INSERT INTO paket (pkt_nama, pkt_pagu, kgr_id) VALUES ('{TITLE} baru', 987654321, 2) RETURNING pkt_id),
l AS (INSERT INTO lelang_seleksi (pkt_id, lls_status) SELECT pkt_id, 0 FROM p RETURNING lls_id)
INSERT INTO peserta (lls_id, psr_harga) SELECT lls_id, 912345678 FROM l
"""
ROUND = [
    TENDER,
    "INSERT INTO sesi VALUES ('s{n}', now()); UPDATE sesi SET sejak = now(); DELETE FROM sesi WHERE nama < 's{n}'",
    "UPDATE peserta SET psr_harga = psr_harga - 1 WHERE psr_id % 97 = {n} % 97; DELETE FROM peserta WHERE psr_id = {n}",
    TENDER,
]
# One of these ends each round. After the last one, the tables are as before the first.
SELDOM = [
    "TRUNCATE rekap; INSERT INTO rekap SELECT pkt_id, pkt_pagu FROM paket WHERE pkt_id % 10 = {n} % 10",
    "ALTER TABLE paket ADD COLUMN pkt_tahun int DEFAULT 2026; CREATE INDEX ON paket (pkt_tahun)",
    "dump",
    "CREATE TABLE migrasi (versi int, nama text); INSERT INTO migrasi VALUES ({n}, 'a')",
    "UPDATE migrasi SET nama = 'b'",
    "ALTER TABLE paket DROP COLUMN pkt_tahun; DROP TABLE migrasi",
]
SUMS = """
SELECT format('SELECT %L, count(*), md5(string_agg(t::text, '','' ORDER BY t::text COLLATE "C")) FROM %I t',
              tablename, tablename) FROM pg_tables WHERE schemaname = 'public' ORDER BY tablename::text COLLATE "C"
\\gexec
"""


def row_sums(server, psql, database):
    """The rows of each table as one line, computed without Kembar."""
    return server.shell(f"PGTZ=UTC {psql} -XAt -v ON_ERROR_STOP=1 -d {database} <<'END'{SUMS}END", "postgres")


def file_sums(server, folder):
    return server.shell(f"cd {folder}; find . -type f ! -name '.kembar-*' -print0 | sort -z | xargs -0r sha256sum")


class Application:
    """`programs` is the folder with psql and pg_dump."""
    typed_folder = ""  # `init` finds the uploads by itself
    seldom = SELDOM

    def __init__(self, server, programs):
        self.server, self.psql, self.pg_dump = server, f"{programs}/psql", f"{programs}/pg_dump"
        self.faults, self.statements, self.rounds, self.uploads = [], 0, 0, 0
        self._threads, self._stop, self._turn = [], threading.Event(), threading.RLock()

    def as_postgres(self, sql, database="postgres"):
        return self.server.shell(f"{self.psql} -XAt -v ON_ERROR_STOP=1 -d {database} <<'END'\n{sql}\nEND", "postgres")

    def install(self):
        self.as_postgres(f"CREATE ROLE {ROLE} LOGIN PASSWORD '{PASSWORD}'; CREATE DATABASE {DATABASE} OWNER {ROLE};"
                         f"CREATE DATABASE epns_latihan OWNER {ROLE}")
        self.server.shell(f"useradd --create-home {USER}; install -d -m 750 -o {USER} -g {USER} /home/file {UPLOADS}")
        self.fill()
        assert not self.faults, self.faults

    def fill(self):
        self.server.shell(f"umask 077; cd {UPLOADS}; for n in $(seq 40); do mkdir $n;"
                          f" head -c $((n * 5000)) /dev/urandom >\"$n/{TITLE} $n.pdf\"; done", USER)
        self.sql(SCHEMA)

    def sql(self, statement):
        self._run(statement, f"{self.psql} -Xq -v ON_ERROR_STOP=1 -c {shlex.quote(statement)}")

    def write_scans(self):
        """Writes 5 MB of WAL. The database does not grow."""
        self.sql("TRUNCATE lampiran; INSERT INTO lampiran (isi)"
                 " SELECT repeat(md5(random()::text), 8000)::bytea FROM generate_series(1, 20)")

    def _run(self, what, command):
        script = (f"PGHOST=127.0.0.1 PGUSER={ROLE} PGPASSWORD={PASSWORD} PGDATABASE={DATABASE}"
                  f" PGOPTIONS='-c lock_timeout={WAIT_MAX_S * 1000:.0f}' {command}")
        with self._turn, subprocess.Popen(self.server.command(script, USER), stdin=subprocess.DEVNULL, text=True,
                                          stdout=subprocess.DEVNULL, stderr=subprocess.PIPE,
                                          preexec_fn=die_with_parent) as process:
            fault = self._watch(process)
            process.kill()
            self.statements += 1
        if fault:
            self.faults.append(f"{what.strip()}: {fault}")

    def _watch(self, process):
        """Returns what is wrong with a statement. lock_timeout ends one that waits for a lock."""
        begun = time.monotonic()
        while time.monotonic() - begun < HUNG_S:
            with contextlib.suppress(subprocess.TimeoutExpired):
                errors = process.communicate(timeout=LOOK_EVERY_S)[1]
                return process.returncode != 0 and (errors.strip() or f"exit code {process.returncode}")
            if self.as_postgres(f"SELECT 1 FROM pg_stat_activity WHERE usename = '{ROLE}' AND wait_event = 'SyncRep'"):
                return "its commit waits for a standby"
        return "it hangs"

    def _write(self):
        while not self._stop.is_set():
            for statement in [*ROUND, self.seldom[self.rounds % len(self.seldom)]]:
                if statement == "dump":
                    self._run("pg_dump", f"{self.pg_dump} --lock-wait-timeout={WAIT_MAX_S * 1000:.0f}")
                else:
                    self.sql(statement.format(n=self.rounds))
                self._stop.wait(0.3)
            self.rounds += 1

    def _upload(self):
        for number in itertools.count(self.uploads):
            self.server.shell(f"umask 077; mkdir -p {UPLOADS}/baru; for part in 1 2; do head -c 150000 /dev/urandom;"
                              f" sleep 1; done >'{UPLOADS}/baru/penawaran {number}.pdf'", USER)
            self.uploads += 1
            if self._stop.wait(5):
                return

    def _guarded(self, work):
        try:
            work()
        except (AssertionError, OSError, subprocess.SubprocessError) as error:
            self.faults.append(str(error))

    def start(self):
        self._stop.clear()
        self._threads = [threading.Thread(target=self._guarded, args=(work,)) for work in (self._write, self._upload)]
        for thread in self._threads:
            thread.start()

    def stop(self):
        self._stop.set()
        for thread in self._threads:
            thread.join()

    def paused(self):
        """For `with`: the application sends no statement, as during a restart that was announced."""
        return self._turn
