# SPDX-License-Identifier: Apache-2.0
"""The cells of PostgreSQL, and of what the agent needs there."""
from application import DATABASE, ROLE
from cells import (SERVER_WORKS, SPSE_STAYS, SPSE_WORKS, alarm_or_safe, as_postgres, can, can_start_postgres,
                   cells_in, quiet_and_safe, sees)
from office import DebianPostgres
from roots import POSTGRES
from spse import PSQL

CELLS = {}
cell = cells_in(CELLS)
SERVICE = DebianPostgres.service
POSTGRES_RUNS = r"^PostgreSQL (runs|is running|works)$"
DROP_SLOTS = "SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots"


def sees_spse_at_work(day, *truths):
    sees(day, SERVER_WORKS, SPSE_WORKS, SPSE_STAYS, POSTGRES_RUNS, *truths)


@cell
def postgresql_stopped_in_tebo(day):
    """An update of the system has stopped it, and has not started it again."""
    day.morning()
    day.tebo.shell(f"systemctl stop {SERVICE}")
    sees(day, SERVER_WORKS, SPSE_STAYS)
    can_start_postgres(day, day.tebo)
    day.alarm()


@cell
def postgresql_stopped_in_jambi(day):
    """Nobody uses it, so only the nightly check can notice that."""
    day.morning()
    day.jambi.shell(f"systemctl stop {SERVICE}; systemctl start kembar-readiness")
    sees(day, SERVER_WORKS, SPSE_WORKS)
    can_start_postgres(day, day.jambi)
    day.alarm()


@cell
def postgresql_refused_in_tebo(day):
    """A typing mistake stops its start, and only logging_collector's file has the error. He can correct only what
    Kembar has shown him."""
    day.morning()
    file = f"/etc/postgresql/{POSTGRES}/main/pg_hba.conf"
    day.tebo.shell(f"pg_conftool {POSTGRES} main set logging_collector on;"
                   f"echo 'host all all 10.0.0.7/32 md6' >>{file}; ! systemctl restart {SERVICE}")

    def correct():
        assert "md6" in day.person.typed[-1].shown, "the error was not shown"
        day.tebo.shell(f"sed -i /md6/d {file}")

    sees(day, SERVER_WORKS, SPSE_STAYS)
    can(day, day.tebo, "correct the (last )?error", correct, until_then=[r"^(it|PostgreSQL) does not start"])
    day.alarm()


@cell
def postgresql_port_moved(day):
    """An audit asks for another port. SPSE's configuration gets it."""
    day.morning()
    day.spse.stop()
    day.tebo.shell(f"pg_conftool {POSTGRES} main set port 5544; systemctl restart {SERVICE}")
    dsn = f"port=5544 dbname={DATABASE}"
    day.spse.configure(psql=f"PGPORT=5544 {PSQL}", dsn=dsn)
    day.spse.start()
    day.person.words.update(PORT="5544", DSN=f"'{dsn}'", NAME=DATABASE)
    sees(day, SERVER_WORKS, SPSE_WORKS, POSTGRES_RUNS, r"(another|a new|a different) port|port (has|was) changed",
         r"^SPSE (uses|works with) another (database|PostgreSQL)", r"^(PostgreSQL|the database) has moved")
    day.alarm()


@cell
def pg_hba_refused(day):
    """After an audit, the file names only the accounts that the administrator knows."""
    day.morning()
    day.tebo.write(f"/etc/postgresql/{POSTGRES}/main/pg_hba.conf",
                   f"local all postgres peer\nlocal all root peer\nhost {DATABASE} {ROLE} 127.0.0.1/32 md5\n")
    day.tebo.shell(f"systemctl restart {SERVICE}")
    sees_spse_at_work(day, r"pg_hba\.conf (was|has been|has) (changed|edited)")
    day.alarm()


@cell
def role_gone(day):
    """A new administrator removes a role that he does not know, with all that is in the way."""
    day.morning()
    as_postgres(day.tebo, "ALTER ROLE kembar NOLOGIN",
                "SELECT pg_terminate_backend(pid, 10000) FROM pg_stat_activity WHERE usename = 'kembar'",
                f"REASSIGN OWNED BY kembar TO {ROLE}", "DROP OWNED BY kembar", "DROP ROLE kembar")
    sees_spse_at_work(day, r"\brole\b.* (was|is|has been) (dropped|removed|deleted|gone|missing)")
    day.alarm()


@cell
def slot_gone(day):
    """During maintenance, the administrator drops the slot that keeps so much WAL. It had bids for the agent."""
    day.morning()
    day.tebo.shell("systemctl stop kembar-agent")
    day.bids(3)
    as_postgres(day.tebo, "SELECT pg_terminate_backend(active_pid, 10000) FROM pg_replication_slots", DROP_SLOTS)
    day.tebo.shell("systemctl start --no-block kembar-agent")
    sees_spse_at_work(day, r"\bslot (was|is|has been) (dropped|removed|deleted|lost|gone)")
    alarm_or_safe(day)


@cell
def wal_level_rolled_back(day):
    """The office's own settings are put back. PostgreSQL then refuses to start with the slot, so that goes too."""
    day.morning()
    quiet_and_safe(day)
    data = f"/var/lib/postgresql/{POSTGRES}/main"
    day.tebo.shell(f"systemctl stop {SERVICE}; : >{data}/postgresql.auto.conf; rm -r {data}/pg_replslot/*;"
                   f"systemctl start {SERVICE}")
    assert as_postgres(day.tebo, "SHOW wal_level") == "replica\n"
    day.spse.start()
    sees_spse_at_work(day, r"\bslot (was|is|has been) (dropped|removed|deleted|lost|gone)",
                      r"(settings?|wal_level) (was|were|has|have) (been )?(changed|reset|put back)",
                      r"^(PostgreSQL (may|can) (be )?restart|SPSE (may|can) (pause|stop))")
    day.alarm()
