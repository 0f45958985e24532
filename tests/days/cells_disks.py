# SPDX-License-Identifier: Apache-2.0
"""The cells of disks, and of the files in /etc/kembar."""
import os

from application import UPLOADS, USER
from cells import (SERVER_WORKS, SPSE_STAYS, SPSE_WORKS, alarm_or_safe, can, can_start_postgres, cells_in,
                   quiet_and_safe, restart, sees)
from cluster import wait_for
from days import let_certificates_expire, wait_for_expiry
from hardware import SECOND_DISK
from office import DebianPostgres
from person import MAKE_ROOM
from sites import OFFLINE

CELLS = {}
cell = cells_in(CELLS)
NODE_FOLDER, DATABASE_FOLDER = "/var/lib/kembar", "/var/lib/postgresql"
FIRST, SPARE = "first", "spare"


def disk_is(state):
    """A condition about the disk of this cell, which is never that of the database."""
    return rf"^(?!.*(database|PostgreSQL)).*\bdisk\b.* (is|was|has|has been|shows) (really |only |just )?({state})"


DISK_IS_DEAD = disk_is("dead|died|broken|failed|failing|faulty|damaged|lost|(I/O )?errors")
DISK_IS_NEW = disk_is("new|replaced|empty|checked") + r"|\b(has|is) a new(, empty)? disk"
DISK_IS_FULL = r"\bdisk\b.* is (nearly |almost )?full"
REPLACE_DISK = r"\b(replace|check|repair|test) .*\bdisk|\bdisk (checked|replaced|repaired)|\bnew(, empty)? disk"


def morning_with_a_disk(day, site, folder, service):
    """That folder has a disk of its own, as the guide advises. A spare one lies ready. Returns the server."""
    server = day.province.start(site, site, added_disks=(FIRST, SPARE))
    server.shell(f"systemctl stop {service}; cp -aT {folder} {SECOND_DISK}/{FIRST}; find {folder} -mindepth 1 -delete")
    enter_disk(server, FIRST, folder)
    server.shell(f"mount {folder}; systemctl start --no-block {service}")
    day.morning()
    sees(day, SERVER_WORKS)
    return server


def enter_disk(server, name, folder, options="nofail"):
    server.shell(f"echo '{SECOND_DISK}/{name} {folder} none bind,{options}' >/etc/fstab; systemctl daemon-reload")


def mount_spare(server, folder):
    """It is root's, as mkfs leaves it."""
    server.shell(f"umount --lazy {folder}")
    enter_disk(server, SPARE, folder)
    server.shell(f"mount {folder}")


@cell
def node_disk_gone_in_tebo(day):
    """SPSE works on. The disk is replaced when a step asks for that, without a restart of the server."""
    tebo = morning_with_a_disk(day, "tebo", NODE_FOLDER, "kembard")
    tebo.break_disk(FIRST)
    sees(day, SPSE_WORKS, SPSE_STAYS)
    can(day, tebo, REPLACE_DISK, lambda: mount_spare(tebo, NODE_FOLDER), [DISK_IS_DEAD], [DISK_IS_NEW])
    day.alarm()


@cell
def node_disk_gone_in_jambi(day):
    """The data centre replaces the dead disk and restarts the server, before anybody has read an alarm."""
    jambi = morning_with_a_disk(day, "jambi", NODE_FOLDER, "kembard")
    jambi.break_disk(FIRST)
    enter_disk(jambi, SPARE, NODE_FOLDER)
    restart(day, jambi)
    sees(day, SPSE_WORKS, DISK_IS_NEW)
    alarm_or_safe(day)  # a mirror fills itself again


@cell
def node_disk_stopped_in_jambi(day):
    """The server starts without that disk, as when nobody has unlocked it."""
    jambi = morning_with_a_disk(day, "jambi", NODE_FOLDER, "kembard")
    enter_disk(jambi, FIRST, NODE_FOLDER, "noauto")
    restart(day, jambi)
    sees(day, SPSE_WORKS)
    can(day, jambi, r"\b(mount|unlock|attach) ", lambda: jambi.shell(f"mount {NODE_FOLDER}"),
        until_then=[r"^(?!.*uploads).*(not (mounted|attached|unlocked)|unmounted|without (its|the) disk)"])
    day.alarm()


@cell
def uploads_disk_gone(day):
    """SPSE's administrator gives the new disk SPSE's owner, but has no backup of the files."""
    def replace():
        mount_spare(tebo, UPLOADS)
        tebo.shell(f"chown {USER}: {UPLOADS}; chmod 750 {UPLOADS}")

    tebo = morning_with_a_disk(day, "tebo", UPLOADS, "kembar-agent")
    quiet_and_safe(day)
    tebo.break_disk(FIRST)
    sees(day, SPSE_STAYS)
    can(day, tebo, REPLACE_DISK, replace, [DISK_IS_DEAD],
        [DISK_IS_NEW, r"^SPSE (misses|lacks) (uploads|files)", r"^(the )?(files|uploads) (are|were) (lost|missing)"])
    day.alarm()


def fill(day, folder, then=lambda: None):
    """Somebody's backup takes the last byte. Returns the work that removes it."""
    def remove():
        day.tebo.shell(f"rm -f {backup}")
        then()

    backup = f"{folder}/backup.tar"
    day.tebo.shell(f"fallocate -l 17G {backup} || cat /dev/zero >>{backup} || test -s {backup}")
    can(day, day.tebo, MAKE_ROOM, remove, [DISK_IS_FULL])
    return remove


@cell
def uploads_disk_full(day):
    """If no step asks for space, the office makes it because the bidders complain. The backup lies beside SPSE's
    folder, so it is no upload."""
    above = os.path.dirname(UPLOADS)
    morning_with_a_disk(day, "tebo", above, "kembar-agent")
    day.spse.stop()
    remove = fill(day, above)
    assert not day.spse.bid(), "the disk is not full"
    sees(day, SPSE_STAYS)
    alarm_or_safe(day)
    remove()


@cell
def database_disk_full(day):
    """PostgreSQL cannot begin its next file of WAL, and crashes. It may do so again until there is space."""
    tebo = morning_with_a_disk(day, "tebo", DATABASE_FOLDER, DebianPostgres.service)
    day.spse.stop()
    fill(day, DATABASE_FOLDER, then=lambda: can_start_postgres(day, tebo))
    wait_for("PostgreSQL to need a new file", lambda: tebo.try_shell(
        "psql -Xc 'SELECT txid_current()' -c 'SELECT pg_switch_wal()'", "postgres").code)
    sees(day, SPSE_STAYS)
    can_start_postgres(day, tebo)
    day.alarm()


# ---- Keys, certificates and configuration

@cell
def ca_key_gone_in_tebo(day):
    """The yearly renewal is due, and nobody finds the offline disk of the administrator who has left."""
    day.morning()
    let_certificates_expire(day.tebo, days=20)
    day.tebo.shell(f"rm {OFFLINE}/authority.key; systemctl restart kembard")
    sees(day, SERVER_WORKS, SPSE_WORKS, r"key\b.* (is|was|has been) (really )?(lost|gone|missing)",
         r"(nobody|no one|cannot|can not) (can )?(finds?|has) .*key|key\b.* cannot be found")
    day.alarm()


@cell
def certificates_stopped_in_jambi(day):
    """Tebo has renewed its certificates, and Jambi has not. An open link outlasts them, until the next restart."""
    day.morning()
    let_certificates_expire(day.jambi)
    wait_for_expiry(day.jambi)
    restart(day, day.jambi)
    sees(day, SERVER_WORKS, SPSE_WORKS, r"certificates? (has|have|is|are) (ended|expired)",
         r"^you (still )?have .*(key|offline disk)")
    day.alarm()


def can_put_back_etc(day, server, words):
    """The office has last night's backup of /etc."""
    server.shell("cp -a /etc/kembar /var/backups/kembar")
    can(day, server, rf"\bbackup\b|\bput .*\bback\b|{words}",
        lambda: server.shell("cp -aT /var/backups/kembar /etc/kembar"), [r"^(you have|there is) a backup"])


@cell
def config_folder_refused_in_tebo(day):
    """A script for hardening gives all of /etc/kembar to root alone."""
    day.morning()
    can_put_back_etc(day, day.tebo, r"\b(owner|permissions?)\b|\blet .*kembar read|readable")
    day.tebo.shell("chown -R root: /etc/kembar; chmod -R go= /etc/kembar")
    restart(day, day.tebo)
    sees(day, SERVER_WORKS, SPSE_WORKS, SPSE_STAYS, r"(owner|permissions?|rights) .*(changed|wrong)")
    day.alarm()


@cell
def agent_config_gone(day):
    """Somebody has moved the file instead of copying it. The agent lacks it at its next start."""
    day.morning()
    can_put_back_etc(day, day.tebo, r"restore .*(agent\.toml|configuration)")
    day.tebo.shell("rm /etc/kembar/agent.toml; systemctl restart kembar-agent")
    sees(day, SERVER_WORKS, SPSE_WORKS, SPSE_STAYS,
         r"(agent\.toml|configuration|the file) (is|was|has been) (lost|gone|missing|deleted)")
    day.alarm()
