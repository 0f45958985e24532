#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
# Subjects: docs
"""One bad week in the office: each smaller accident of the runbook happens, and its commands are typed as printed.

takeover_long_test.py follows the disaster and the way home. The servers take long to make, so this is one test.
"""
import contextlib
import json
import os
import re
import shlex

from application import DATABASE, PASSWORD, TENDER, UPLOADS, USER, file_sums, row_sums
from cluster import SOURCE, Awaited, main, wait_for
from office import DebianPostgres, OfficeTest
from printed import INSTALL, QUARANTINE, RESTORE, RUNBOOK, printed
from servers import Terminal
from waits import wait_shown

TENDER_CODE, BID = 10024875000, "2026/07/20310007001.pdf"
OWN_KEY = {"paket/10024518000": "paket/4711"}  # the guide's package, and this application's
PACKAGE = f"""
ALTER TABLE lelang_seleksi ALTER lls_id TYPE bigint; ALTER TABLE peserta ALTER lls_id TYPE bigint;
ALTER SEQUENCE lelang_seleksi_lls_id_seq AS bigint;
INSERT INTO paket VALUES (4711, 'Jalan desa', 5000000, 2); INSERT INTO lelang_seleksi VALUES ({TENDER_CODE}, 4711, 1);
SELECT setval('paket_pkt_id_seq', 5000), setval('lelang_seleksi_lls_id_seq', {TENDER_CODE})
"""
UPLOAD = f"""cd {UPLOADS}; mkdir -p 2026/07 4711; echo bid >{BID}; for n in $(seq 150); do echo $n >4711/$n.pdf; done"""
COLLEAGUE = "KEMBAR_TLS_CERT=/etc/kembar/person-budi.pem "


class RunbookTest(OfficeTest):
    def test_each_accident(self):
        self.open_office(DebianPostgres(), {"tebo": "Debian 12", "jambi": "Debian 12"})
        self.prepare()
        self.follow_the_guide()
        self.jambi.shell(f"useradd --create-home {USER}")  # as the installation of SPSE does
        self.assign_documents()
        self.tebo.shell(UPLOAD, USER)
        for accident in (self.an_ordinary_day, self.a_package_is_missing, self.the_agent_and_the_drill,
                         self.files_are_lost, self.a_disk_hides_uploads, self.files_are_deleted_on_purpose,
                         self.rows_are_lost, self.rows_are_deleted_on_purpose, self.certificates,
                         self.a_disk_with_errors, self.a_damaged_write_ahead_log, self.the_primary_is_right,
                         self.the_mirror_is_right, self.postgresql_is_prepared_by_hand, self.tables_are_dropped,
                         self.a_source_ends):
            accident()
            self.step(accident.__name__)

    def prepare(self):
        self.application.stop()
        self.application.sql("DROP TABLE IF EXISTS migrasi;" + PACKAGE)

    def type(self, server, line, agree=None):
        """Types a line at a terminal, and `agree` at its question. Returns what it has shown."""
        terminal = Terminal(server, f"stty rows 50 cols 200; {line}")
        if agree:
            terminal.answer(r"(?i)type [^:]*: $", f"{agree}\n")
        return terminal.finish()

    def until(self, server, line, pattern):
        """Types a line again until it shows this."""
        def screen():
            done = server.try_shell(line)
            return done.out + done.err

        return wait_shown(screen, pattern, 120, poll_s=1)

    def wait_status_says_safe(self):
        self.until(self.tebo, printed(RUNBOOK, "kembarctl status"), r"\ASafe: ")

    def repeat(self, server, line):
        """Types a line again until it succeeds. The runbook allows that for each step."""
        wait_for(f"`{line}` to succeed", lambda: server.try_shell(line).code == 0, 90, poll_s=1)

    def acknowledge_until_safe(self):
        def safe():
            self.jambi.try_shell(printed(RUNBOOK, "kembarctl acknowledge jambi"))
            self.tebo.try_shell(printed(RUNBOOK, "kembarctl acknowledge tebo *", TEXT="seen"))
            return self.tebo.try_shell("kembarctl status").out.startswith("Safe: ")

        with contextlib.suppress(Awaited):  # the next line shows why
            wait_for("the warnings to end", safe, 60, poll_s=1)
        self.wait_status_says_safe()

    def compare_until_equal(self):
        self.repeat(self.tebo, printed(RUNBOOK, "kembarctl compare postgres *"))
        self.repeat(self.tebo, printed(RUNBOOK, "kembarctl compare documents *"))

    def wait_incident(self, kind):
        def found():
            return [one for one in self.incidents() if one["kind"] == kind]

        number = wait_for(f"the incident {kind}", found, 120, poll_s=1)[0]["id"]
        self.assertIn(str(number), self.type(self.tebo, printed(RUNBOOK, "kembarctl incident list")).replace(",", ""))
        return number

    def incidents(self):
        return [one for one in json.loads(self.tebo.shell("kembarctl --output json incident list")) if one["open"]]

    def wait_no_incident(self):
        wait_for("the incident to end", lambda: not self.incidents(), 120, poll_s=1)

    def an_ordinary_day(self):
        self.compare_until_equal()
        self.wait_status_says_safe()
        elsewhere = [printed(RUNBOOK, "export KEMBAR_NODE=*"), printed(RUNBOOK, "export KEMBAR_LOG=*")]
        self.until(self.jambi, "; ".join([*elsewhere, printed(INSTALL, "kembarctl check")]), r"\A\w* ?OK")
        self.until(self.jambi, printed(RUNBOOK, "export KEMBAR_LANG=*") + "; kembarctl status", "lokasi cadangan")
        self.assertIn("Time zone", self.tebo.shell(printed(INSTALL, "timedatectl *")))
        self.assertIn("--code", self.tebo.shell(printed(INSTALL, "kembarctl init --help")))
        self.assertIn("revoke", self.tebo.shell(printed(INSTALL, "kembar-certificates --help")))

    def a_package_is_missing(self):
        rows, files = row_sums(self.tebo, "psql", DATABASE), file_sums(self.tebo, UPLOADS)
        self.application.sql("DELETE FROM lelang_seleksi WHERE pkt_id = 4711; DELETE FROM paket WHERE pkt_id = 4711")
        self.tebo.shell(f"rm {UPLOADS}/{BID}")
        self.until(self.tebo, printed(RUNBOOK, "kembarctl package show *", OWN_KEY), "was deleted at")
        for word in (TENDER_CODE, "desa"):
            self.assertIn("paket/4711", self.type(self.tebo, printed(RUNBOOK, "kembarctl package find *", WORD=word)))
        self.assertIn("delete", self.type(self.tebo, printed(RUNBOOK, "kembarctl package history *", OWN_KEY)))
        self.type(self.tebo, printed(RUNBOOK, "kembarctl restore package *", OWN_KEY))
        self.type(self.tebo, printed(RUNBOOK, "kembarctl restore documents * --path *"))
        self.assertEqual((row_sums(self.tebo, "psql", DATABASE), file_sums(self.tebo, UPLOADS)), (rows, files))
        with open(os.path.join(SOURCE, "deploy", "sample", "manual-procurement.csv"), encoding="utf-8") as sample:
            self.tebo.write("kontrak.csv", sample.read())
        self.type(self.tebo, printed(RUNBOOK, "kembarctl import manual *", FILE="kontrak.csv"))
        self.assertIn("027/SPK", self.tebo.shell("kembarctl manual list"))
        self.compare_until_equal()
        self.type(self.tebo, printed(RUNBOOK, "kembarctl verify"))

    def the_agent_and_the_drill(self):
        self.assertIn("running", self.tebo.shell(printed(RUNBOOK, "systemctl status kembar-agent")))
        self.until(self.tebo, printed(RUNBOOK, "kembarctl doctor"), r"\ASafe: ")
        self.tebo.shell("systemctl kill --signal=USR1 kembar-agent")
        self.repeat(self.tebo, printed(RUNBOOK, "kembarctl audit"))
        self.jambi.shell("systemctl disable --now kembar-drill.timer")
        self.type(self.jambi, "systemctl enable --now kembar-drill.timer")
        self.jambi.shell("systemctl is-active kembar-drill.timer")
        self.assertIn("passed", self.type(self.jambi, printed(RUNBOOK, "kembarctl drill list")))

    def files_are_lost(self):
        files = file_sums(self.tebo, UPLOADS)
        self.tebo.shell(f"for file in {UPLOADS}/4711/*; do echo encrypted >$file; done", USER)
        self.wait_incident("files-lost")
        self.type(self.tebo, printed(RUNBOOK, "kembarctl restore documents * --overwrite *"))
        self.assertEqual(file_sums(self.tebo, UPLOADS), files)
        self.wait_no_incident()

    def a_disk_hides_uploads(self):
        files = file_sums(self.tebo, UPLOADS)
        self.tebo.shell(f"mount -t tmpfs -o mode=755,uid={USER} none {UPLOADS}/7")
        self.until(self.tebo, "kembarctl status; true", "a mount hides")
        self.type(self.tebo, printed(RUNBOOK, "kembarctl restore documents * --as-of newest"))
        self.assertEqual(file_sums(self.tebo, UPLOADS), files)
        self.wait_status_says_safe()

    def files_are_deleted_on_purpose(self):
        self.tebo.shell(f"mount -t tmpfs -o mode=755,uid={USER} none {UPLOADS}/4711")
        self.until(self.tebo, "kembarctl status; true", "a mount hides")
        self.type(self.tebo, printed(RUNBOOK, "touch *"))
        self.compare_until_equal()
        self.wait_no_incident()

    def rows_are_deleted_on_purpose(self):
        self.application.sql("DELETE FROM peserta WHERE psr_id % 2 = 0")
        number = self.wait_incident("rows-lost")
        self.type(self.tebo, printed(RUNBOOK, "kembarctl incident close *", N=number, TEXT="wanted"), agree=number)
        self.assertEqual(self.incidents(), [])
        self.assertIn("raise no incident", self.type(self.tebo, printed(INSTALL, "kembarctl incident expect *")))
        self.tebo.shell("kembarctl incident expect --for 0")

    def rows_are_lost(self):
        rows = row_sums(self.tebo, "psql", DATABASE)
        self.application.sql("DELETE FROM peserta")
        self.wait_incident("rows-lost")
        self.type(self.tebo, printed(RUNBOOK, "kembarctl restore postgres * --table *"))
        self.assertEqual(row_sums(self.tebo, "psql", DATABASE), rows)
        self.wait_no_incident()

    def postgresql_is_prepared_by_hand(self):
        self.tebo.shell("systemctl stop kembar-agent")
        self.application.as_postgres("SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots;"
                                     "DROP OWNED BY kembar CASCADE; DROP ROLE kembar; ALTER SYSTEM RESET ALL", DATABASE)
        self.application.as_postgres(printed(INSTALL, "CREATE ROLE *"))
        self.tebo.shell("systemctl restart postgresql@15-main")
        self.assertNotIn("CREATE ROLE", self.type(self.tebo, printed(INSTALL, "kembarctl protect --yes *")))
        self.type(self.tebo, printed(INSTALL, "kembarctl protect --port *", PORT=5432))
        self.application.sql(TENDER)
        self.compare_until_equal()

    def tables_are_dropped(self):
        rows = row_sums(self.tebo, "psql", DATABASE)
        self.compare_until_equal()
        self.application.sql("DROP TABLE peserta")
        self.wait_incident("rows-lost")
        self.type(self.tebo, "systemctl stop kembar-agent")
        self.type(self.tebo, printed(INSTALL, "*pg_drop_replication_slot*"))
        self.type(self.tebo, printed(RESTORE, "runuser * createdb *"))
        self.tebo.shell(f"umask 077; echo 'localhost:5432:*:epns:{PASSWORD}' >~/.pgpass")
        self.type(self.tebo, printed(RESTORE, '*dbname=epns_baru user=epns"') + " --roles --as-of last-good")
        self.tebo.shell("rm ~/.pgpass")
        self.assertEqual(row_sums(self.tebo, "psql", "epns_baru"), rows)
        self.type(self.tebo, "kembarctl source move postgres/epns_prod", agree="postgres/epns_prod")
        self.tebo.shell("sed -i s/dbname=epns_prod/dbname=epns_baru/ /etc/kembar/agent.toml")
        self.type(self.tebo, "systemctl start kembar-agent")
        self.wait_no_incident()
        self.application.as_postgres("INSERT INTO rekap VALUES (4711, 1)", "epns_baru")
        self.until(self.tebo, "kembarctl package history paket/4711", "row/public.rekap/4711")

    def certificates(self):
        def in_folder(line):
            return self.type(self.jambi, f"cd /etc/kembar; {line}")

        line = re.search(r"revoked \S+ \S+", in_folder("kembar-certificates revoke node-jambi.pem")).group(0)
        self.tebo.shell(f"echo '{line}' >>/etc/kembar/authorities.pem")
        self.until(self.tebo, printed(RUNBOOK, "kembarctl status"), "Jambi cannot be asked")
        self.jambi.shell("mkdir /srv/offline; mv /etc/kembar/authority.key /srv/offline")
        self.type(self.jambi, printed(RUNBOOK, "kembar-certificates renew /*", replace={"/DISK": "/srv/offline"}))
        self.jambi.shell("mv /srv/offline/authority.key /etc/kembar")
        in_folder(printed(RUNBOOK, "kembar-certificates person *", NAME="budi"))
        self.wait_status_says_safe()
        self.type(self.jambi, COLLEAGUE + printed(RUNBOOK, "kembarctl status"))

    def in_the_foreground(self, server, line, until):
        """Runs a node in a terminal until `status` shows this. Then Ctrl-C ends it, and its service takes over."""
        terminal = Terminal(server, f"exec setsid --ctty --wait bash -c {shlex.quote(line)}")
        terminal.expect("kembard ready")
        self.until(server, printed(RUNBOOK, "kembarctl status"), until)
        terminal.interrupt()
        self.type(server, printed(RUNBOOK, "systemctl start kembard"))

    def a_disk_with_errors(self):
        self.wait_status_says_safe()
        self.type(self.tebo, printed(RUNBOOK, "kembarctl switchover *"), agree="jambi")
        self.type(self.tebo, printed(RUNBOOK, "systemctl stop kembard"))
        self.in_the_foreground(self.tebo, printed(RUNBOOK, "runuser * --rebuild"), r"\ASafe: ")
        self.tebo.shell("ls -d /var/lib/kembar/*.damaged-*")
        self.wait_status_says_safe()
        self.tebo.shell("kembarctl --yes switchover --to tebo")

    def a_damaged_write_ahead_log(self):
        self.jambi.shell("systemctl restart kembard")  # a start moves the older records into tables
        for item in ("one", "two"):
            self.append(self.tebo, item)
        self.jambi.shell("systemctl kill --signal=STOP kembard; cd /var/lib/kembar/*/index/..;"
                         "printf X | dd of=$(ls *.log | tail -1) bs=1 seek=13 conv=notrunc;"
                         "systemctl kill --signal=KILL kembard")
        self.until(self.jambi, "journalctl -u kembard", "is damaged")
        self.type(self.jambi, printed(RUNBOOK, "systemctl stop kembard"))
        self.in_the_foreground(self.jambi, printed(RUNBOOK, "runuser * --salvage"), "Jambi.* lost")
        self.acknowledge_until_safe()

    def a_source_ends(self):
        self.tebo.shell("systemctl stop kembar-agent")
        self.type(self.tebo, printed(RUNBOOK, "kembarctl source retire *", NAME="documents/file_prod"))
        self.assertRegex(self.tebo.shell("kembarctl source list"), "(?im)^documents/file_prod .* yes")

    def append(self, server, item):
        server.shell(f"echo {item} | kembarctl append --package uji/1 --item {item} --file -")

    def items(self):
        return self.tebo.shell("kembarctl package history uji/1")

    def split(self, name):
        """The line is down, and Jambi does what the runbook forbids. Jambi then has the alarm."""
        self.wait_status_says_safe()
        self.network.cut(self.jambi)
        self.until(self.tebo, printed(RUNBOOK, "kembarctl status"), "Jambi has not responded since")
        for _ in range(2):  # so that Tebo's epoch is the higher one
            self.type(self.tebo, printed(RUNBOOK, "kembarctl failover --to tebo *"), agree="tebo")
        self.type(self.jambi, printed(RUNBOOK, "kembarctl failover --to jambi --without *"), agree="jambi")
        for server in self.servers.values():
            self.append(server, f"{name}-{server.name}")
        self.network.mend(self.jambi)
        index = self.until(self.jambi, printed(RUNBOOK, "kembarctl status"),
                           r"Jambi: this site takes no more data.* records? (\d+)").group(1)
        self.assertNotEqual(self.type(self.jambi, printed(RUNBOOK, "kembarctl log read * --at tebo", N=index)),
                            self.type(self.jambi, printed(RUNBOOK, "kembarctl log read * --at jambi", N=index)))

    def the_primary_is_right(self):
        self.split("first")
        self.type(self.jambi, printed(RUNBOOK, "kembarctl repair --node jambi *", TEXT="Tebo is right"), agree="jambi")
        self.until(self.jambi, printed(RUNBOOK, "kembarctl status"), "set aside")
        self.acknowledge_until_safe()
        self.assertEqual(re.findall(r"first-\w+", self.items()), ["first-tebo"])

    def the_mirror_is_right(self):
        self.split("second")
        self.type(self.jambi, printed(RUNBOOK, "kembarctl --tls-cert * approve *"))
        self.type(self.jambi, printed(RUNBOOK, "kembarctl failover * --accept-loss"), agree="jambi")
        self.until(self.tebo, printed(RUNBOOK, "kembarctl status"), "Tebo: this site takes no more data")
        self.type(self.tebo, printed(RUNBOOK, "kembarctl repair --node tebo"), agree="tebo")
        self.until(self.tebo, printed(RUNBOOK, "kembarctl quarantine list"), "(?im)^tebo")
        self.assertIn("second-tebo", self.type(self.tebo, printed(QUARANTINE, "kembarctl quarantine show *")))
        self.assertNotIn("second-tebo", self.items())
        self.repeat(self.tebo, printed(QUARANTINE, "kembarctl quarantine resubmit *"))
        self.assertCountEqual(re.findall(r"second-\w+", self.items()), ["second-jambi", "second-tebo"])
        self.repeat(self.tebo, printed(RUNBOOK, "kembarctl acknowledge tebo *", TEXT="seen"))
        self.type(self.tebo, printed(RUNBOOK, "kembarctl report *"))
        self.assertIn("Jambi", self.tebo.shell("cat berita-acara.md"))


if __name__ == "__main__":
    main()
