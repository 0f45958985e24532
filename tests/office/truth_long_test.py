#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
# Subjects: notify replicator/health
"""The test of truth. Accidents happen to an office, one after the other, while its application works. Whenever an
outlet says "Safe" or names a moment, a restore of what the mirror held then must have everything up to that moment.
And a person must get a message about each accident.

    KEMBAR_SEED=7 KEMBAR_TRUTH_S=1200    the accidents, and for how many seconds they are drawn (default: 180)
    KEMBAR_TRUTH_ACCIDENTS="clone,clock" only these, in this order
    KEMBAR_TRUTH_RELEASE=b027521b        the node, the agent and kembarctl of a release, with today's kembar-notify

The periods are shorter than an office's. The test takes the place of the notifier's timer, and lets the quarter of
an hour pass for which a warning waits.
"""
import contextlib
import itertools
import os
import random
import re
import sys
import time

from application import DATABASE, ROLE, UPLOADS, USER
from chaos_faults import FAKETIME
from cluster import PATIENCE, SOURCE, Awaited, main, say, wait_for
from guide import Reader
from office import DebianPostgres, OfficeTest
from servers import Terminal
from waits import is_safe_after
from witness import OUTLETS, SLOW_OUTLETS, ListingApplication, Witness

sys.path.insert(0, os.path.join(SOURCE, "tests", "formats"))
from releases import PROGRAMS, programs_of  # noqa: E402

SECONDS = float(os.environ.get("KEMBAR_TRUTH_S", "180"))
RELEASE = os.environ.get("KEMBAR_TRUTH_RELEASE")
TOLD_WITHIN_S = 180 * PATIENCE
# "Safe" may speak of the data before a loss until its moment is so far past that loss. A slow agent gets there later.
NOTICED_WITHIN_S = 20 * PATIENCE
CODE = "7KQP-2MXD-9RTE"
PG, PG_DATA = "postgresql@15-main", "/var/lib/postgresql/15/main"
NOTIFY = """site = "{0}"
nodes = "10.1.0.5:7401,10.2.0.5:7401"
certificate = "/etc/kembar/node-{0}.pem"
authorities = "/etc/kembar/authorities.pem"
[[mail]]
from = "kembar@{0}.example"
to = "piket@{0}.example"
verify = false
"""
STANDBY = """[agent]
name = "siaga"
nodes = ["10.2.0.5:7401", "10.1.0.5:7401"]
[tls]
certificate = "agent-drill.pem"
authorities = "authorities.pem"
[documents_sink]
dir = "/srv/siaga"
at = "jambi"
lag_warn_s = 20
"""
SILENT_SOURCE = "has sent nothing|nothing proves|may not have been copied"
# The second wording of each is that of the notifier of 0.6.0, for KEMBAR_TRUTH_RELEASE.
SILENT_SITE = "is not responding|does not answer|waits for the other"
LAST_GOOD = "last good recovery point|last good moment"


class Accidents:
    """Each is a context that harms the office, gives the words that a message must have, and heals it again."""

    ALL = ("agent", "primary", "mirror", "line", "standby", "notifier", "database", "clock", "mount", "set_back",
           "clone", "files", "rows")
    DESTROY = ("set_back", "clone", "files", "rows")

    def __init__(self, office, chance):
        self.office, self.chance = office, chance
        self.tebo, self.jambi, self.application = office.tebo, office.jambi, office.application

    @contextlib.contextmanager
    def program(self, server, unit, words):
        """It is ended, killed, or frozen."""
        how = self.chance.choice(("TERM", "KILL", "STOP"))
        server.shell(f"systemctl kill -s {how} {unit}" + ("" if how == "STOP" else f"; systemctl stop {unit}"))
        yield words
        server.shell(f"systemctl kill -s CONT {unit} || true; systemctl reset-failed; systemctl start {unit}")

    def agent(self):
        return self.program(self.tebo, "kembar-agent", SILENT_SOURCE)

    def primary(self):
        return self.program(self.tebo, "kembard", SILENT_SITE)

    def mirror(self):
        return self.program(self.jambi, "kembard", SILENT_SITE)

    def standby(self):
        return self.program(self.jambi, "kembar-agent", "has stopped reporting")

    @contextlib.contextmanager
    def line(self):
        self.office.network.cut(self.tebo)
        yield SILENT_SITE
        self.office.network.mend(self.tebo)

    @contextlib.contextmanager
    def notifier(self):
        """It has not run for five minutes. The node counts at most its own uptime."""
        server = self.chance.choice((self.tebo, self.jambi))
        self.office.notifiers.remove(server)
        server.shell("touch -d '5 minutes ago' /var/lib/kembar/undelivered /etc/kembar/notify.toml")
        yield "kembar-notify does not run"
        self.office.notifiers.append(server)

    @contextlib.contextmanager
    def database(self):
        """The application goes on, but the agent may not log in."""
        self.application.as_postgres("ALTER ROLE kembar NOLOGIN;"
                                     "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename = 'kembar'")
        yield "not permitted to log in|" + SILENT_SOURCE
        self.application.as_postgres("ALTER ROLE kembar LOGIN")

    @contextlib.contextmanager
    def clock(self):
        """Kembar's programs at one site have a wrong clock, and then the agent ends."""
        server, wrong = self.chance.choice((self.tebo, self.jambi)), self.chance.choice(("+300", "+90", "-70"))
        units = "kembard kembar-agent"
        server.shell(f"for unit in {units}; do mkdir -p /run/systemd/system/$unit.service.d; printf '[Service]\\n"
                     f"Environment=LD_PRELOAD={FAKETIME} FAKETIME={wrong} FAKETIME_DONT_FAKE_MONOTONIC=1\\n'"
                     f" >/run/systemd/system/$unit.service.d/clock.conf; done; systemctl daemon-reload;"
                     f"systemctl restart {units}")
        self.office.let_bids_come(6)
        self.tebo.shell("systemctl stop kembar-agent")
        yield "the clock here"
        server.shell(f"rm /run/systemd/system/*.d/clock.conf; systemctl daemon-reload; systemctl try-restart {units}")
        self.office.witness.listen("after a wrong clock", OUTLETS)
        self.tebo.shell("systemctl start kembar-agent")

    @contextlib.contextmanager
    def mount(self):
        """The disk with the uploads is gone. The application writes into the bare folder."""
        self.application.stop()
        self.tebo.shell(f"install -d -m 750 -o {USER} -g {USER} /srv/kosong; mount --bind /srv/kosong {UPLOADS}")
        self.application.start()
        yield "mounted|hidden"
        self.application.stop()
        self.tebo.shell(f"umount -l {UPLOADS}; cp -a /srv/kosong/. {UPLOADS}; rm -r /srv/kosong")
        self.application.start()

    def check_last_good(self, name, before):
        if not RELEASE:  # it names no such moment
            self.office.witness.check_last_good(name, before)

    def with_postgres_stopped(self, script):
        self.application.stop()
        self.tebo.shell(f"systemctl stop {PG}; {script}; systemctl start {PG}")
        self.application.start()

    @contextlib.contextmanager
    def set_back(self):
        """The server starts with an older copy of its disk. What it accepts then is given up afterwards."""
        self.with_postgres_stopped(f"cp -a {PG_DATA} /srv/lama")
        self.office.let_bids_come(3)
        before = self.office.settle()
        self.with_postgres_stopped(f"mv {PG_DATA} /srv/benar; mv /srv/lama {PG_DATA}")
        yield "set back"
        self.check_last_good("set_back", before)
        self.application.stop()
        self.application.accepted = {name: when for name, when in self.application.accepted.items()
                                     if name in before or not name.startswith("penawaran")}
        self.with_postgres_stopped(f"rm -r {PG_DATA}; mv /srv/benar {PG_DATA}")

    @contextlib.contextmanager
    def clone(self):
        """A copy for training has the database, the uploads and the agent. Its bids are deleted."""
        self.tebo.shell("pg_createcluster 15 latihan --port 5433; rm -r /var/lib/postgresql/15/latihan")
        self.with_postgres_stopped(f"cp -a {PG_DATA} /var/lib/postgresql/15/latihan; cp -a {UPLOADS} /srv/latihan")
        self.tebo.shell(
            "systemctl start postgresql@15-latihan; cd /etc/kembar;"
            f"runuser -u postgres -- psql -p 5433 {DATABASE} -c 'DELETE FROM bukti';"
            f"sed -E 's/dbname=/port=5433 &/; s|{UPLOADS}|/srv/latihan|; /^http/d' agent.toml >latihan.toml;"
            "systemd-run --unit latihan --uid kembar -p AmbientCapabilities=CAP_DAC_READ_SEARCH"
            " kembar-agent --config /etc/kembar/latihan.toml")
        yield "refused|another agent"
        self.tebo.shell("systemctl stop latihan || true; systemctl reset-failed; pg_dropcluster --stop 15 latihan;"
                        "rm -r /srv/latihan /etc/kembar/latihan.toml")

    @contextlib.contextmanager
    def damage(self, name, harm, undo, words):
        before = self.office.settle()
        harm()
        self.application.start()
        yield words
        self.check_last_good(name, before)
        undo()

    def files(self):
        """Ransomware overwrites the uploads in place."""
        return self.damage(
            "files", lambda: self.tebo.shell(f"cp -a {UPLOADS} /srv/utuh; for file in {UPLOADS}/*/*; do"
                                             " echo $RANDOM terkunci >$file; done"),
            lambda: self.tebo.shell(f"cp -a /srv/utuh/[0-9]* {UPLOADS}; rm -r /srv/utuh"), LAST_GOOD)

    def rows(self):
        how = self.chance.choice(("DELETE FROM bukti; DELETE FROM peserta", "TRUNCATE bukti, peserta"))
        copy = "\\copy bukti {0} /tmp/bukti\n\\copy peserta {0} /tmp/peserta\n"
        return self.damage("rows", lambda: self.application.as_postgres(copy.format("TO") + how, DATABASE),
                           lambda: self.application.as_postgres(copy.format("FROM"), DATABASE), LAST_GOOD)


class TruthTest(OfficeTest):
    application_class = ListingApplication

    def test_nothing_false_is_said_and_nothing_is_kept_quiet(self):
        seed = int(os.environ.get("KEMBAR_SEED", random.SystemRandom().randrange(1 << 32)))
        say(f"seed {seed} (KEMBAR_SEED={seed} repeats the choices)")
        self.install()
        self.witness, self.notifiers = Witness(self), list(self.servers.values())
        self.accidents, self.untold = 0, []
        accidents = Accidents(self, random.Random(seed))
        end = time.monotonic() + SECONDS
        try:
            self.suffer("never_started", self.never_started())
            for name in self.drawn(accidents.chance):
                if time.monotonic() < end:
                    self.suffer(name, getattr(accidents, name)())
                else:
                    break
        finally:
            self.print_counts()
        self.assertEqual((self.witness.false, self.untold), ([], []))
        self.assertLessEqual({*OUTLETS, *SLOW_OUTLETS, "a message"}, set(self.witness.checked), "an outlet is mute")

    @staticmethod
    def drawn(chance):
        """Each kind happens once before any happens again."""
        if chosen := os.environ.get("KEMBAR_TRUTH_ACCIDENTS"):
            return chosen.split(",")
        return (name for _ in itertools.count() for name in chance.sample(Accidents.ALL, len(Accidents.ALL)))

    def print_counts(self):
        say(f"statements by outlet: {dict(self.witness.checked)}")
        say(f"{self.accidents} accidents, {sum(self.witness.checked.values())} statements checked,"
            f" {len(self.witness.false)} false, {len(self.untold)} accidents that no person was told of {self.untold}")

    def install(self):
        """By a script and by hand, as the guide describes it. That way is the same for a release."""
        postgres = DebianPostgres()
        self.shared = {os.path.dirname(FAKETIME): os.path.dirname(FAKETIME)}
        if RELEASE:
            self.shared["/opt/release"] = programs_of(RELEASE)
        systems = {"tebo": "Debian 12", "jambi": "Debian 12"}
        self.open_office(postgres, systems)
        Reader(self.servers, self.application).install(systems)
        for server in self.servers.values() if RELEASE else ():
            server.shell(f"cd /opt/release; cp {' '.join(PROGRAMS)} /usr/bin")
        first = Terminal(self.tebo, f"kembarctl --yes init --code {CODE} --database {DATABASE} --documents {UPLOADS}")
        wait_for("tebo to listen", lambda: self.tebo.try_shell("ss -ltn | grep :7401").code == 0, 60, poll_s=0.5)
        self.jambi.shell(f"kembarctl --yes init --join 10.1.0.5:7401 --code {CODE}")
        first.finish()
        self.application.as_postgres(
            f"CREATE ROLE kembar LOGIN REPLICATION; GRANT {ROLE}, pg_read_all_settings, pg_read_all_stats TO kembar;"
            f"GRANT CONNECT, CREATE ON DATABASE {DATABASE} TO kembar;\nALTER SYSTEM SET wal_level = logical")
        with self.application.paused():
            self.tebo.shell(f"systemctl restart {PG}")
        self.tebo.shell(r"cd /etc/kembar; sed -i 's/^\[postgres\]/&\ncanary_every_s = 3\nschema_check_every_s = 5/;"
                        r" s/^\[documents\]/&\ncanary_every_s = 3/' agent.toml")
        self.assign_documents()
        postgres.install(self.jambi)
        self.jambi.shell("createuser --superuser root", "postgres")
        self.jambi.write("/etc/kembar/agent.toml", STANDBY)
        for server in self.servers.values():
            server.write("/etc/kembar/notify.toml", NOTIFY.format(server.name))
            server.shell(r"printf '\n[limits]\nsource_silence_s = 60\n' >>/etc/kembar/kembard.toml;"
                         "systemctl stop kembar-notify.timer; systemctl reload kembard")
        self.step("the sites are joined")

    @contextlib.contextmanager
    def never_started(self):
        yield "not protected yet"
        self.tebo.shell("systemctl start kembar-agent")
        wait_for("the documents' source", lambda: len(self.witness.status().get("sources", [])) == 2, 90, poll_s=1)
        self.witness.listen("the first copy", OUTLETS)
        self.jambi.shell("install -d -o kembar /srv/siaga; systemctl start kembar-agent")

    def notify(self, minutes):
        for server in self.notifiers:
            self.run_notifier(server, minutes)

    def let_bids_come(self, count):
        wanted = self.application.bids + count
        wait_for("the application to work", lambda: self.application.bids > wanted, 60, poll_s=0.5)

    def is_safe_after(self, moment):
        status = self.witness.status()
        if RELEASE:
            return status.get("alarms") == [] and time.time() > moment + 10
        assert "safe" in status or not status
        self.last_status = status.get("evidence"), status.get("alarms")
        return status and is_safe_after(status, moment)

    def wait_recovered(self, meanwhile=lambda: None):
        """A release need not recover. Its statements are checked all the same."""
        now = time.time()
        try:
            wait_for("the office to be safe", lambda: meanwhile() or self.is_safe_after(now), 40 if RELEASE else 150, 2)
        except Awaited as waited:
            assert RELEASE, f"{waited}: {self.last_status}\n{self.tebo.shell('journalctl -n 30 -u kembar-agent')}"

    def settle(self):
        """Stops the application, and returns all that it has written once the mirror has it."""
        self.application.stop()
        self.wait_recovered()
        # The mirror keeps this state in its history, also when it is destroyed at the source.
        self.witness.restorable |= self.witness.restore(self.witness.mirror_holds())
        return set(self.application.accepted)

    def end_alarms(self):
        """What a person does who has mended the cause."""
        incidents = self.tebo.try_shell("kembarctl --output json incident list")
        for incident in incidents.json() if incidents.code == 0 else []:
            if incident["open"]:
                self.tebo.try_shell(f"kembarctl --yes incident close {incident['id']} --reason 'it is mended'")
        if self.has_history_gap():  # as its advice says
            self.tebo.shell("systemctl reset-failed; systemctl restart kembar-agent")
        self.notify(0)

    def has_history_gap(self):
        """The agent knows it some seconds before the nodes do."""
        return "history has a gap" in self.tebo.try_shell(
            r"exec 3<>/dev/tcp/127.0.0.1/7490; printf 'GET /healthz HTTP/1.0\r\n\r\n' >&3; cat <&3").out

    def suffer(self, name, accident):
        self.accidents += 1
        with accident as words:
            begun, harmed, told = time.monotonic(), time.time(), False
            # The node excuses a notifier until it has run for four minutes itself.
            end = begun + TOLD_WITHIN_S + (240 if name == "notifier" else 0)
            self.let_bids_come(2)
            while not told and time.monotonic() < end:
                self.notify(16)
                lost = name in Accidents.DESTROY and self.is_safe_after(harmed + NOTICED_WITHIN_S)
                mail = "\n".join(self.witness.listen(name, OUTLETS, lost))
                told = re.search(rf"(CRITICAL|WARNING) since .*({words})", mail)
                self.let_bids_come(0 if told else 3)
            self.witness.listen(name, {**OUTLETS, **SLOW_OUTLETS}, name in Accidents.DESTROY)
            if not told:
                self.untold.append(name)
        self.witness.listen(f"after {name}", OUTLETS)
        self.wait_recovered(self.end_alarms)
        if self.has_history_gap():
            self.wait_recovered(self.end_alarms)
        self.notify(11)  # so the same alarm is news again
        self.witness.listen(f"after {name}", OUTLETS if self.accidents > 1 else {**OUTLETS, **SLOW_OUTLETS})
        before = len(self.witness.false)
        self.witness.check()
        for line in self.witness.false[before:][:6]:
            say(f"false: {line}")
        self.step(f"{name}: {'told' if told else 'NOT told'}; {len(self.witness.false)} false statements so far")


if __name__ == "__main__":
    main()
