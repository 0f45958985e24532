#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
# Subjects: office/takeover copies/archive
"""Both servers are lost. From the bucket and the key on paper, the office comes back by the runbook as printed."""
import re
import socket

from application import DATABASE, PASSWORD, ROLE, TENDER, UPLOADS, USER, Application, file_sums, row_sums
from cluster import main, wait_for
from guide import install_command
from line import in_network_of
from office import ADDRESSES, DebianPostgres, OfficeTest
from printed import RUNBOOK, printed
from proxy import Proxy
from s3_servers import ACCESS_KEY, SECRET_KEY, start_s3
from servers import Server, Terminal

ARCHIVE = "docs/more/archive.md"
KEY_FILE = "/etc/kembar/archive.key"


class AllLostTest(OfficeTest):
    def test_the_office_comes_back_from_the_archive(self):
        self.s3 = start_s3(self)
        self.s3.make_bucket("arsip", lock=True)
        self.open_office(DebianPostgres(), {"tebo": "Debian 12", "jambi": "Debian 12"})
        self.follow_the_guide()
        self.let_it_work()
        self.application.stop()
        self.application.sql("DROP TABLE IF EXISTS migrasi")  # the agent finds a new table only within a minute
        comparisons = (f"kembarctl compare documents --at jambi --dir {UPLOADS}; kembarctl compare postgres --at jambi"
                       f" --dsn 'host=127.0.0.1 dbname={DATABASE} user={ROLE} password={PASSWORD}'")
        wait_for("everything to be captured", lambda: self.tebo.try_shell(comparisons).code == 0, 60, poll_s=1)
        sums = self.sums()

        self.give_bucket(self.jambi)
        self.type(self.jambi, printed(ARCHIVE, "sudo kembarctl archive key *")).finish()
        paper = self.jambi.shell(f"cat {KEY_FILE}")
        self.assertEqual(self.jambi.shell("systemctl is-enabled kembar-archive.timer"), "enabled\n")
        self.archive_by_the_timer(self.jambi)
        self.step("the archive is written")

        for name in ADDRESSES:
            self.replace(name)
        self.tebo, self.jambi = self.servers["tebo"], self.servers["jambi"]
        self.tebo.shell("mkdir -p /etc/kembar")
        self.give_bucket(self.tebo)
        self.tebo.write(KEY_FILE, paper.lower())
        self.step("both servers are new")

        init = self.type(self.tebo, printed(RUNBOOK, "sudo kembarctl init --alone *"))
        init.answer(r"\(HOST:PORT\).*\]: ", "\n")
        init.finish()
        for pattern in ("sudo kembarctl archive restore *", "sudo systemctl stop kembard", "sudo kembard * --restore *",
                        "sudo systemctl start kembard"):
            print(self.type(self.tebo, printed(RUNBOOK, pattern)).finish(), flush=True)
        takeover = self.type(self.tebo, printed(RUNBOOK, "sudo kembarctl takeover --to tebo * --emergency"))
        takeover.answer(r"Type .*: ", "tebo\n")
        print(takeover.finish(), flush=True)
        self.assertEqual(self.sums(), sums)
        self.step("the office is back")

        invite = self.type(self.tebo, printed(RUNBOOK, "sudo kembarctl invite jambi"))
        join = self.type(self.jambi, invite.expect(r"(sudo kembarctl init --join .*?)\r?\n").group(1))
        code = invite.expect(r"\b\w{4}-\w{4}-\w{4}\b").group(0)
        join.answer(r"Domain of its institution.*\]: ", "\n")
        join.answer(r"\(HOST:PORT\).*\]: ", "\n")
        join.answer(r"Code.*: ", code + "\n")
        print(join.finish(), invite.finish(), flush=True)
        wait_for("Jambi to catch up", lambda: self.status(self.tebo)["state"] == "protected", 90, poll_s=1)
        self.tebo.shell(f"psql -c \"ALTER ROLE {ROLE} PASSWORD '{PASSWORD}'\"", "postgres")
        application = Application(self.tebo, DebianPostgres.programs)
        application.sql(TENDER)
        self.assertEqual(application.faults, [])
        wait_for("a new tender to reach Jambi", lambda: self.tebo.try_shell(comparisons).code == 0, 60, poll_s=1)
        self.archive_by_the_timer(self.tebo)
        self.step("a second site has joined, and the same archive goes on")

    def sums(self):
        return row_sums(self.tebo, "psql", DATABASE) + file_sums(self.tebo, UPLOADS)

    def type(self, server, line):
        return Terminal(server, re.sub("^sudo ", "", line))  # the servers have no sudo, and root types

    def give_bucket(self, server):
        """Plain HTTP is allowed on loopback only, so the S3 server appears there."""
        with in_network_of(server.place.holder.pid):
            listener = socket.create_server(("127.0.0.1", self.s3.port))
        self.addCleanup(Proxy(self.s3.port, self.s3.address, listener).stop)
        server.shell("umask 077; touch /etc/kembar/archive.secret")
        server.write("/etc/kembar/archive.secret", SECRET_KEY + "\n")
        server.write("/etc/kembar/archive.toml",
                     f'[archive]\nendpoint = "{self.s3.endpoint}"\nbucket = "arsip"\naccess_key = "{ACCESS_KEY}"\n'
                     'secret_key_file = "archive.secret"\nkey_file = "archive.key"\nlock_days = 1\n')

    def archive_by_the_timer(self, server):
        before = len(self.s3.versions("arsip"))
        done = server.try_shell("systemctl start kembar-archive")
        self.assertEqual(done.code, 0, server.shell("journalctl -u kembar-archive"))
        self.assertGreater(len(self.s3.versions("arsip")), before)

    def replace(self, name):
        """The new server has the address of the old one, and nothing of its disk."""
        old = self.servers[name]
        old.power_off()
        self.network.cut(old)
        new = self.servers[name] = self.ended_later(
            Server(f"{name}2", ADDRESSES[name], old.root, self.network, old.shared))
        new.power_on()
        new.shell(f"cp /mnt/*.deb /root; useradd --create-home {USER}")
        DebianPostgres().install(new)
        Terminal(new, install_command("Debian 12")).finish()


if __name__ == "__main__":
    main()
