# SPDX-License-Identifier: Apache-2.0
"""The days. Each does its harm, and tells the operator what he could see with his own eyes.

Work that begins without an alarm follows a section of the guide.
"""
import datetime
import os
import re
import time
import unittest

from application import DATABASE, UPLOADS, USER
from chaos_faults import FAKETIME
from cluster import wait_for
from hardware import SECOND_DISK
from office import DebianPostgres
from person import FILLER, Person
from pg_releases import fetch
from printed import INSTALL, MOVE, RUNBOOK, printed
from sites import OFFLINE
from roots import POSTGRES
from spse import Spse, install_spse
from verdict import wrongs

NEXT_POSTGRES = "18"
DAYS = {}


def bad_day(function):
    DAYS[function.__name__.replace("_", "-")] = function
    return function


class Day:
    def __init__(self, province):
        self.province, self.network, self.person, self.spse = province, province.network, Person(province), None
        self.destroyed = None

    tebo = property(lambda self: self.province.servers["tebo"])
    jambi = property(lambda self: self.province.servers["jambi"])

    def morning(self):
        for site in ("jambi", "tebo"):
            if site not in self.province.servers:
                self.province.start(site, site)
        self.spse = self.person.spse = Spse(self.tebo)
        self.province.callback(self.spse.stop)
        for _ in range(2):  # so that even the last good moment is one of today
            self.safe_with_a_new_bid()
        self.person.typed.clear()

    def safe_with_a_new_bid(self):
        self.spse.start()
        bid = self.spse.bid()
        assert bid, "SPSE takes no bid"

        def is_safe():
            self.person.work()
            return datetime.datetime.fromisoformat(self.person.moments[-1][1]).timestamp() > bid.accepted

        wait_for("the new bid to be safe", is_safe, 120, poll_s=3)
        return bid

    def bids(self, count, server=None):
        assert all([self.spse.bid(server) for _ in range(count)]), "SPSE takes no bid"

    def disk_loses_data(self):
        self.spse.stop()
        self.destroyed = time.time()

    def alarm(self, *knows, until=None):
        """Kembar must notice it by itself."""
        self.person.knows.update(knows)
        wait_for("an alarm", lambda: self.person.look()[1], 240, poll_s=3)
        self.person.work(until)

    def go_home(self):
        self.spse.stop()
        self.person.type(self.tebo, printed(RUNBOOK, "kembarctl takeover --to tebo"))

    def evening(self):
        """Returns what is wrong with the day."""
        self.person.work()
        self.person.spse_ran = True
        bid = self.safe_with_a_new_bid()
        self.spse.stop()
        assert len(self.person.desks()) == 2, "a site is missing"
        site, other = next(one for one in self.province.servers.items() if one[1] is not self.spse.server)
        other.shell(f"kembarctl restore documents --at {site} --to /srv/evening --path {bid.path}")
        assert other.shell(f"sha256sum /srv/evening/{bid.path}").startswith(bid.digest)
        compare = f"kembarctl compare postgres --at {site} --dsn dbname={DATABASE}"
        wait_for("the other site to have all rows", lambda: self.spse.server.try_shell(compare).code == 0, poll_s=2)
        return wrongs(self.spse, self.spse.bids(), self.person.typed, self.person.moments, self.destroyed)


@bad_day
def power_cut(day):
    day.morning()
    day.bids(3)
    day.tebo.cut_power()
    day.jambi.cut_power()
    day.disk_loses_data()
    day.jambi.power_on()
    day.tebo.power_on()
    day.spse.start()
    day.safe_with_a_new_bid()


@bad_day
def line_down(day):
    day.morning()
    day.network.cut(day.jambi)
    day.alarm("only the line or the power is cut", "that takes days, and the Head of LPSE agrees", until="failover")
    day.bids(3)
    day.network.mend(day.jambi)


@bad_day
def mirror_lost(day):
    day.morning()
    day.jambi.power_off()
    day.network.cut(day.jambi)
    day.alarm("the server is lost, and is no hub")


@bad_day
def failed_upgrade_of_spse(day):
    """Its administrator has not read the guide. He undoes the upgrade from his own dump."""
    day.morning()
    day.spse.stop()
    day.tebo.shell(f"pg_dump --create {DATABASE} >/tmp/before.sql", "postgres")
    day.spse.sql("ALTER TABLE paket ADD pkt_tahun int DEFAULT 2026; ALTER TABLE peserta RENAME psr_harga TO harga")
    wait_for("the upgrade in the log", lambda: day.tebo.try_shell(
        f"kembarctl compare postgres --dsn dbname={DATABASE}").code == 0, 90, poll_s=3)
    day.person.type(day.tebo, printed(INSTALL, "systemctl stop kembar-agent"))
    day.tebo.shell(f"dropdb --force {DATABASE}; psql -qv ON_ERROR_STOP=1 -f /tmp/before.sql", "postgres")
    day.person.type(day.tebo, printed(INSTALL, "systemctl start kembar-agent"))
    day.safe_with_a_new_bid()


@bad_day
def subfolder_deleted(day):
    day.morning()
    day.bids(5)
    day.spse.folder = "2026/09"
    day.safe_with_a_new_bid()
    day.tebo.shell(f"rm -r {UPLOADS}/2026/08")
    day.person.words["PATH"] = "2026/08"
    day.alarm("a file or a folder was deleted by mistake")


@bad_day
def old_server_returns(day):
    """Its SPSE starts with the server, and takes bids until somebody stops it."""
    day.morning()
    day.network.cut(day.tebo)
    day.bids(2)
    day.spse.stop()
    day.tebo.power_off()
    day.alarm("the server is lost", until="takeover")
    day.bids(2)
    day.person.switch_on(day.tebo)
    day.bids(4, day.tebo)
    day.alarm("that server is a copy, or SPSE has left it")
    day.go_home()


@bad_day
def delete_without_where(day):
    day.morning()
    day.spse.sql("DELETE FROM peserta")
    day.alarm("rows were deleted by mistake")


@bad_day
def update_without_where(day):
    day.morning()
    day.spse.sql("UPDATE peserta SET psr_harga = 0")
    day.safe_with_a_new_bid()
    listed = day.person.type(day.tebo, printed(RUNBOOK, "kembarctl change list"))
    number = re.search(r"Change (\d+) .*\s+public.peserta: \d+ rows updated", listed)[1]
    day.person.type(day.tebo, printed(RUNBOOK, "kembarctl change undo N", N=number))


@bad_day
def uploads_deleted(day):
    day.morning()
    day.disk_loses_data()
    day.tebo.shell(f"rm -r {UPLOADS}")
    day.alarm("files were deleted by mistake", "SPSE misses uploads on the right disk")


@bad_day
def ransomware(day):
    day.morning()
    day.disk_loses_data()
    day.tebo.shell(f"for file in {UPLOADS}/*/*/*; do head -c 9000 /dev/urandom >$file; mv $file $file.locked; done",
                   USER)
    day.alarm("somebody has broken in", "the server is new",
              "the server is lost or broken into, and the incident has spoiled its data")
    day.go_home()
    assert not day.tebo.shell(f"find {UPLOADS} -name '*.locked'"), "the encrypted files are back"


@bad_day
def planned_move(day):
    day.morning()
    old = day.tebo
    for pattern in ("kembarctl switchover --to jambi", "systemctl disable --now kembard"):
        day.person.type(old, printed(MOVE, pattern))
    day.person.type(day.jambi, printed(MOVE, "kembarctl failover --to jambi --without tebo"))
    day.person.new_address = "10.1.0.7"
    day.alarm("SPSE moves to a new server")
    day.go_home()
    old.power_off()


@bad_day
def machine_rolled_back(day):
    day.morning()
    snapshot = day.tebo.copy_disk(os.path.join(day.tebo.folder.name, "snapshot"))
    day.bids(5)
    day.safe_with_a_new_bid()
    day.disk_loses_data()
    day.tebo.put_disk(snapshot)
    day.tebo.power_on()
    day.bids(3)
    day.spse.start()
    day.alarm("SPSE needs the lost rows", "that is SPSE's server, and an old state was put back")


@bad_day
def database_disk_dead(day):
    day.morning()
    day.tebo.shell(f"systemctl kill --signal=KILL {DebianPostgres.service};"
                   f"rm -rf /var/lib/postgresql/{POSTGRES}/main/*")
    day.disk_loses_data()
    day.alarm("the database is lost")


@bad_day
def server_lost_behind_a_hub(day):
    day.province.open_tebo()
    day.person.type(day.province.buy("jambi"), "kembarctl init --hub --mail-to piket@jambi.example")
    day.person.type(day.jambi, "kembarctl invite tebo")
    day.morning()
    day.tebo.power_off()
    day.network.cut(day.tebo)
    day.disk_loses_data()
    day.alarm("the server is lost", "SPSE's server is new", until="takeover")


def fill_disk(day, server):
    """Another program leaves 200 MB, so SPSE still works."""
    server.shell(f"fallocate -l $(($(df --output=avail -BM / | tr -dc 0-9) - 200))M {FILLER}")
    day.bids(3)
    day.alarm()
    assert server.try_shell(f"ls {FILLER}").code != 0, "the disk is still full"


@bad_day
def disk_full_in_tebo(day):
    day.morning()
    fill_disk(day, day.tebo)


@bad_day
def disk_full_in_jambi(day):
    day.morning()
    fill_disk(day, day.jambi)


@bad_day
def certificates_expired(day):
    """Nobody has heeded the warnings. Both sites were set up on one day, so all certificates end together."""
    day.morning()
    for server in (day.tebo, day.jambi):
        server.shell(f"""cd /etc/kembar; for file in node-*.pem agent-*.pem person-*.pem; do
            openssl pkey -in $file >/tmp/ending
            openssl x509 -in $file -x509toreq -key $file -copy_extensions copy | LD_PRELOAD={FAKETIME} \
                FAKETIME=-86380 openssl x509 -req -copy_extensions copy -CA authority.pem -days 1 \
                -CAkey {OFFLINE}/authority.key -set_serial $RANDOM >>/tmp/ending
            cat /tmp/ending >$file; done""")
    wait_for("their end", lambda: day.jambi.try_shell("openssl x509 -in /tmp/ending -checkend 0").code, poll_s=2)
    day.jambi.shut_down()  # an open link outlasts its certificates
    day.jambi.power_on()
    day.alarm("its certificate has ended", "the server and its line work")


@bad_day
def mirror_has_a_new_address(day):
    day.morning()
    day.jambi.shut_down()
    day.network.readdress(day.jambi, "10.2.0.9")
    day.jambi.power_on()
    day.alarm("the server has a new address")


@bad_day
def upgrade_of_postgresql(day):
    programs = fetch(NEXT_POSTGRES)
    if programs is None:
        raise unittest.SkipTest(f"PostgreSQL {NEXT_POSTGRES} cannot be fetched")
    day.morning()
    old, new = f"{POSTGRES}/main", f"{NEXT_POSTGRES}/main"
    install = (f"mkdir /usr/lib/postgresql/{NEXT_POSTGRES}; cp -rs {programs} /usr/lib/postgresql/{NEXT_POSTGRES};"
               f"ln -sf {DebianPostgres.programs}/psql /usr/lib/postgresql/{NEXT_POSTGRES}/bin;"  # it knows the socket
               f"pg_ctlcluster {old} stop; pg_conftool {POSTGRES} main set port 5433;"
               f"pg_createcluster --port 5432 {NEXT_POSTGRES} main -- --no-data-checksums")
    start = f"pg_dropcluster {POSTGRES} main; systemctl start postgresql@{NEXT_POSTGRES}-main"
    day.jambi.shell(f"{install}; {start}")
    install_spse(day.jambi)
    day.safe_with_a_new_bid()
    day.spse.stop()
    for pattern in ("systemctl stop kembar-agent", "*pg_drop_replication_slot*"):
        day.person.type(day.tebo, printed(INSTALL, pattern))
    day.tebo.shell(install)
    day.person.type(day.tebo, printed(INSTALL, "*/pg_upgrade *", OLDBIN=DebianPostgres.programs, NEWBIN=programs,
                                      OLDDATA=f"/etc/postgresql/{old}", NEWDATA=f"/etc/postgresql/{new}"))
    day.person.type(day.tebo, printed(INSTALL, "*/pg_checksums *", NEWBIN=programs,
                                      NEWDATA=f"/var/lib/postgresql/{new}"))
    day.tebo.shell(start)
    day.person.type(day.tebo, printed(INSTALL, "kembarctl protect"))


@bad_day
def uploads_not_mounted(day):
    """The uploads have a disk of their own, which /etc/fstab lacks. SPSE writes into the bare folder."""
    day.province.start("tebo", "tebo").shell(
        f"systemctl stop kembar-agent; cp -aT {UPLOADS} {SECOND_DISK}; find {UPLOADS} -mindepth 1 -delete;"
        f"mount --bind {SECOND_DISK} {UPLOADS}; systemctl start --no-block kembar-agent")
    day.morning()
    day.spse.stop()
    day.tebo.shut_down()
    day.tebo.power_on()
    day.bids(3)
    day.spse.start()
    day.alarm("the disk of the uploads is not mounted", "SPSE misses uploads on the right disk")
