# SPDX-License-Identifier: Apache-2.0
"""The days. Each does its harm, and tells the operator what he could see with his own eyes.

Work that begins without an alarm follows a section of the guide.
"""
import heapq
import os
import re
import unittest
from collections.abc import Callable

from application import DATABASE, PASSWORD, ROLE, UPLOADS, USER
from cells import as_postgres
from chaos_faults import FAKETIME
from cluster import wait_for
from day import Day
from deadline_load import plan_bids, small_uploads
from hardware import SECOND_DISK
from office import DebianPostgres
from person import FILLER, SCREEN_LINES, flat
from pg_releases import fetch
from printed import INSTALL, MOVE, RUNBOOK, printed
from sites import OFFLINE
from roots import POSTGRES
from spse import install_spse, psql_for

NEXT_POSTGRES = "18"
DAYS: dict[str, Callable[[Day], None]] = {}


def bad_day(function):
    DAYS[function.__name__.replace("_", "-")] = function
    return function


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
    day.wait_for_alarm("stalled")
    day.judge_views()
    day.bids(3)
    day.network.mend(day.jambi)


@bad_day
def power_returns_before_the_link(day):
    """Neither node has heard the other since its start."""
    day.morning()
    day.spse.stop()
    day.network.cut(day.jambi)
    for server in (day.tebo, day.jambi):
        server.shut_down()
        server.power_on()
    day.spse.start()
    day.wait_for_alarm("stalled")
    day.judge_views()
    shown = flat(day.tebo.try_shell("kembarctl status").out)
    assert any("takeover" in (step["command"] or "") for step in day.person.read(day.jambi)), "Jambi offers no takeover"
    day.network.mend(day.jambi)
    assert "not known until Jambi responds" in shown and " 0 complete" not in shown, shown


def begin_deadline(day):
    """Bids come faster than the link carries them, and small uploads never pause."""
    day.morning()
    day.network.make_thin(day.jambi, "2mbit")
    bids = plan_bids(seed=1, count=8, seconds=20, median_bytes=500_000, large_bytes=28_000_000)
    day.spse.run_on(day.tebo, heapq.merge(bids, small_uploads(seed=1), key=lambda one: one.due_s))
    wait_for("a backlog", lambda: day.tebo.try_shell("kembarctl --output json status").json()["backlog"], 120, poll_s=3)


@bad_day
def backlog_at_a_deadline(day):
    begin_deadline(day)
    day.alarm()


@bad_day
def server_lost_at_a_deadline(day):
    begin_deadline(day)
    day.network.cut(day.tebo)
    day.disk_loses_data()
    day.tebo.power_off()
    day.network.make_thin(day.jambi, "100mbit")
    day.alarm("the server is lost", "the server is new", until="takeover")


@bad_day
def mirror_lost(day):
    day.morning()
    day.jambi.power_off()
    day.network.cut(day.jambi)
    day.alarm("the server is lost, and is no hub")


@bad_day
def failed_upgrade_of_spse(day):
    """Its administrator has not read the guide. He undoes the upgrade from his own dump. An upgrade outlasts a
    canary, so Kembar sees that the database was set back. The office does not want the upgraded rows."""
    day.morning()
    day.spse.stop()
    day.tebo.shell(f"pg_dump --create {DATABASE} >/tmp/before.sql", "postgres")
    canary = "SELECT max(at) FROM kembar.canary"
    dumped = as_postgres(day.tebo, canary)
    wait_for("a newer canary", lambda: as_postgres(day.tebo, canary) != dumped, 90, poll_s=3)
    day.spse.sql("ALTER TABLE paket ADD pkt_tahun int DEFAULT 2026; ALTER TABLE peserta RENAME psr_harga TO harga")
    wait_for("the upgrade in the log", lambda: day.tebo.try_shell(
        f"kembarctl compare postgres --dsn dbname={DATABASE}").code == 0, 90, poll_s=3)
    day.person.type(day.tebo, printed(INSTALL, "systemctl stop kembar-agent"))
    day.tebo.shell(f"dropdb --force {DATABASE}; psql -qv ON_ERROR_STOP=1 -f /tmp/before.sql", "postgres")
    day.person.type(day.tebo, printed(INSTALL, "systemctl start kembar-agent"))
    day.alarm("the Head of LPSE gives them up")


@bad_day
def subfolder_deleted(day):
    day.morning()
    day.bids(5)
    day.spse.folder = "2026/09"
    day.safe_with_a_new_bid()
    day.tebo.shell(f"rm -r {UPLOADS}/2026/08")
    day.person.words["PATH"] = "2026/08"
    day.alarm("a file or a folder was deleted from the disk by mistake")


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
    day.alarm("it goes on in Jambi")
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
              "the server is lost or broken into, and you distrust the rows")
    day.go_home()
    assert not day.tebo.shell(f"find {UPLOADS} -name '*.locked'"), "the encrypted files are back"


@bad_day
def ransomware_over_a_weekend(day):
    """All packages are hit, and SPSE takes further bids before anybody reads the alarm. Every bid that was safe
    before the attack must survive, and so must the later ones. A bid that is encrypted before the agent has read it
    cannot; every_document_test.py has that case."""
    day.morning()
    day.spse.stop()
    day.work_until_safe(day.spse.accepted[-1])
    day.disk_loses_data()
    day.tebo.shell(f"cd {UPLOADS}; for file in */*/*; do head -c 9000 /dev/urandom >$file; done;"
                   "for file in */*/*1.pdf; do mv $file $file.locked; done; echo pay >README.locked", USER)
    day.wait_for_alarm("files-lost")
    day.bids(10)
    paths = " ".join(f"--path {bid.path}" for bid in day.spse.accepted[-10:])
    wait_for("the later bids in Jambi", lambda: day.jambi.try_shell(
        f"kembarctl restore documents --to /srv/arrived --at jambi --as-of newest {paths}").code == 0, poll_s=3)
    day.person.truths.append("and you trust the rows")
    day.alarm("somebody has broken in", "the server is new", until="takeover")
    assert set(day.spse.accepted) <= day.spse.bids(), "the takeover has dropped a bid"
    assert not day.jambi.shell(f"find {UPLOADS} -name '*.locked'"), "the encrypted files are back"
    shown = next(one.shown for one in day.person.typed if "takeover" in one.line)
    # Not splitlines(): that would count each update of the progress line, which stays on one line of the screen.
    assert len(shown.rstrip("\n").split("\n")) <= 2 * SCREEN_LINES, "the takeover fills more than two screens"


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
    day.alarm("the database is lost, and cannot be repaired")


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


def let_certificates_expire(server, days=0):
    """In so many days and 20 seconds."""
    server.shell(f"""cd /etc/kembar; for file in node-*.pem agent-*.pem person-*.pem; do
        openssl pkey -in $file >/tmp/ending
        openssl x509 -in $file -x509toreq -key $file -copy_extensions copy | LD_PRELOAD={FAKETIME} \
            FAKETIME=-86380 openssl x509 -req -copy_extensions copy -CA authority.pem -days {days + 1} \
            -CAkey {OFFLINE}/authority.key -set_serial $RANDOM >>/tmp/ending
        cat /tmp/ending >$file; done""")


def wait_for_expiry(server):
    wait_for("their end", lambda: server.try_shell("openssl x509 -in /tmp/ending -checkend 0").code, poll_s=2)


@bad_day
def certificates_expired(day):
    """Nobody has heeded the warnings. Both sites were set up on one day, so all certificates end together."""
    day.morning()
    for server in (day.tebo, day.jambi):
        let_certificates_expire(server)
    wait_for_expiry(day.jambi)
    day.jambi.shut_down()  # an open link outlasts its certificates
    day.jambi.power_on()
    day.alarm("its certificate has expired", "the server and its network link work")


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


# ---- SPSE works somewhere else than Kembar believes. A false Safe fails in the evening.

OTHER_DATABASE = "SPSE uses another database, such as a promoted standby"
OTHER_FOLDER = "the uploads have moved to another folder"
STANDBY_ADDRESS, NAS, COPY = "10.1.0.8", "/srv/nas/unggahan", "epns_baru"


def fail_over_to_a_standby(day):
    """The office has a streaming standby on a second machine. SPSE keeps its server and its uploads."""
    tebo, data = day.province.start("tebo", "tebo"), f"/var/lib/postgresql/{POSTGRES}/main"
    standby = day.province.buy("standby", STANDBY_ADDRESS)
    del day.province.servers["standby"]  # it is no site
    for server in (tebo, standby):
        server.shell(f"pg_conftool {POSTGRES} main set listen_addresses '*'; cd /etc/postgresql/{POSTGRES}/main;"
                     "echo 'host all all 10.1.0.0/24 scram-sha-256' >>pg_hba.conf;"
                     f"echo 'host replication postgres {STANDBY_ADDRESS}/32 trust' >>pg_hba.conf;"
                     f"systemctl stop {DebianPostgres.service}")
    tebo.shell(f"systemctl start {DebianPostgres.service}")
    standby.shell(f"rm -r {data}; pg_basebackup --host {tebo.address} --pgdata {data} --write-recovery-conf"
                  " --checkpoint fast", "postgres")
    standby.shell(f"systemctl start {DebianPostgres.service}")
    day.morning()
    day.spse.stop()
    tebo.shell(f"systemctl stop {DebianPostgres.service}")
    standby.shell("psql -c 'SELECT pg_promote()'", "postgres")
    dsn = f"host={STANDBY_ADDRESS} dbname={DATABASE} user={ROLE} password={PASSWORD}"
    day.spse.configure(psql=psql_for(DATABASE, STANDBY_ADDRESS), dsn=dsn)
    day.person.words["DSN"] = f"'{dsn}'"
    day.person.knows.add(OTHER_DATABASE)


@bad_day
def standby_promoted(day):
    fail_over_to_a_standby(day)
    day.bids(3)


@bad_day
def standby_promoted_and_old_database_starts(day):
    fail_over_to_a_standby(day)
    day.tebo.shell(f"systemctl start {DebianPostgres.service}")
    wait_for("the agent to connect again", lambda: day.tebo.shell(
        "psql -XAtc \"SELECT 1 FROM pg_replication_slots WHERE active\"", "postgres"), 90, poll_s=2)
    day.bids(3)


def copy_uploads_to_a_nas(day):
    day.morning()
    day.spse.stop()
    nas = os.path.dirname(NAS)
    day.tebo.shell(f"mkdir {nas}; mount --bind {SECOND_DISK} {nas}; chmod 755 {nas}; cp -a {UPLOADS} {NAS}")
    day.person.words["DIR"] = NAS
    day.person.knows.add(OTHER_FOLDER)


@bad_day
def uploads_moved_to_a_nas(day):
    """The old folder stays."""
    copy_uploads_to_a_nas(day)
    day.spse.configure(uploads=NAS)
    day.bids(3)
    day.wait_for_alarm("source-in-doubt")
    for command in ("doctor", "protect --spse-is-here --dry-run"):
        done = day.tebo.try_shell(f"kembarctl {command}")
        assert f"kembarctl protect --spse-is-here --documents {NAS}" in flat(done.out + done.err), done
    shown = flat(day.tebo.try_shell(f"kembarctl package show paket/{day.spse.accepted[-3].package}").out)
    assert "do not ask for a new upload yet" in shown and "again in SPSE" not in shown, shown


@bad_day
def uploads_moved_behind_a_link(day):
    """SPSE keeps its path."""
    copy_uploads_to_a_nas(day)
    day.tebo.shell(f"mv {UPLOADS} {UPLOADS}.old; ln -s {NAS} {UPLOADS}; rm -r {UPLOADS}.old")
    day.bids(3)


def switch_to_a_copy_of_the_database(day):
    day.tebo.shell(f"createdb -O {ROLE} {COPY}; pg_dump {DATABASE} | psql -qv ON_ERROR_STOP=1 {COPY}", "postgres")
    day.spse.configure(psql=psql_for(COPY), dsn=f"dbname={COPY}")


@bad_day
def database_copied_and_folder_renamed(day):
    """SPSE goes on in a copy of its database on the same server. Later its folder gets another name."""
    day.morning()
    day.spse.stop()
    switch_to_a_copy_of_the_database(day)
    day.person.words.update(DSN=day.spse.settings().dsn, DIR=f"{UPLOADS}_baru")
    day.person.knows.add(OTHER_DATABASE)
    day.bids(3)
    day.judge_safe()
    day.tebo.shell(f"mv {UPLOADS} {UPLOADS}_baru")
    day.spse.configure(uploads=f"{UPLOADS}_baru")
    day.person.knows ^= {OTHER_DATABASE, OTHER_FOLDER}
    day.bids(3)


@bad_day
def database_and_folder_move_together(day):
    """The office would only look quiet, so he follows the guide."""
    copy_uploads_to_a_nas(day)
    switch_to_a_copy_of_the_database(day)
    day.spse.configure(uploads=NAS)
    day.bids(3)
    day.person.type(day.tebo, printed(RUNBOOK, "kembarctl protect --spse-is-here --database *", NAME=COPY))
    day.person.type(day.tebo, printed(RUNBOOK, "kembarctl protect --spse-is-here --documents *", DIR=NAS))


def take_over_from_a_running_server(day):
    """Only the link is down, but Jambi takes Tebo for lost. Both SPSEs then take bids, with equal keys."""
    day.morning()
    day.spse.stop()
    day.work_until_safe(day.spse.accepted[-1])  # else Jambi rightly misses a file that Tebo's SPSE keeps
    day.network.cut(day.tebo)
    day.person.unplugged.add(day.tebo)  # he cannot reach it, so it keeps running
    day.bids(2)
    day.alarm("the server is lost", until="takeover")
    day.person.knows.discard("the server is lost")
    day.bids(2)
    day.bids(4, day.tebo)


def link_returns(day, kept, meanwhile=lambda: None):
    """The office keeps the SPSE of this server. The other one takes bids until a step says to stop it."""
    day.spse.start(kept)
    had = day.spse.bids()
    day.spse.run_on(day.tebo if kept is day.jambi else day.jambi)
    day.person.unplugged.clear()
    day.network.mend(day.tebo)
    meanwhile()
    goes_on = f"it goes on in {kept.host.title()}"
    day.alarm(goes_on, f"{goes_on}, and nobody has broken in there",
              f"{goes_on}, and nobody has broken in or put back an old disk there")
    assert day.spse.server is kept and had <= day.spse.bids(), "the SPSE that the office keeps has lost bids"


@bad_day
def two_spses_and_jambi_goes_on(day):
    def list_too_early():
        day.wait_for_alarm("writer-replaced")
        shown = flat(day.tebo.shell("kembarctl quarantine list"))
        assert "This list is unfinished" in shown and "In all" not in shown, shown

    take_over_from_a_running_server(day)
    link_returns(day, day.jambi, meanwhile=list_too_early)
    lists = [one.shown for one in day.person.typed if "quarantine list" in one.line]
    assert lists and "unfinished" not in "".join(lists), lists


@bad_day
def two_spses_and_tebo_goes_on(day):
    """SPSE's public address still leads to Tebo."""
    take_over_from_a_running_server(day)
    link_returns(day, day.tebo)
    assert printed(RUNBOOK, "kembarctl protect --spse-is-here") in [one.line for one in day.person.typed]


def split_brain(day, stopped):
    """Tebo has also gone on without Jambi. The site with the lower epoch stops when they meet."""
    take_over_from_a_running_server(day)
    failover = printed(RUNBOOK, "kembarctl failover --to tebo --without jambi")
    day.person.type(day.tebo, failover)
    if stopped == "jambi":
        day.person.type(day.tebo, failover)
    else:
        day.person.type(day.jambi, printed(RUNBOOK, "kembarctl failover --to jambi --without tebo"))
    day.bids(2, day.tebo)


@bad_day
def split_brain_stops_tebo_which_goes_on(day):
    split_brain(day, stopped="tebo")
    link_returns(day, day.tebo)


@bad_day
def split_brain_stops_tebo_and_jambi_goes_on(day):
    split_brain(day, stopped="tebo")
    link_returns(day, day.jambi)


@bad_day
def split_brain_stops_jambi_and_tebo_goes_on(day):
    split_brain(day, stopped="jambi")
    link_returns(day, day.tebo)
