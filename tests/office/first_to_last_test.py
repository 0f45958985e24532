#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: first
# Subjects: office/takeover office/site
"""The shortest way through the commands that need systemd: an office is protected, moves to a server whose PostgreSQL
is as Debian installs it, leaves its old server, and removes Kembar."""
from application import DATABASE, TENDER, UPLOADS, USER, file_sums, row_sums
from cluster import main, wait_for
from guide import Reader
from office import DebianPostgres, OfficeTest
from printed import INSTALL, printed
from servers import Terminal

SLOTS = "SELECT count(*) FROM pg_replication_slots"


class FirstToLastTest(OfficeTest):
    def sql(self, server, statement):
        server.write("/tmp/statement.sql", statement)
        return server.shell(f"psql -XAt -v ON_ERROR_STOP=1 -d {DATABASE} -f /tmp/statement.sql", "postgres").strip()

    def sums(self, server):
        return row_sums(server, "psql", DATABASE) + file_sums(server, UPLOADS)

    def agree(self, server, line, word):
        terminal = Terminal(server, line)
        terminal.answer(f"Type {word} .*: ", word + "\n")
        terminal.finish()
        self.step(line)

    def check_each_package_has_its_runtime(self, server):
        """The server has no compiler, and Debian's own C++ library is too old for the programs."""
        self.assertEqual(server.try_shell("command -v g++ cc").out, "")
        for package, program in (("node", "kembard"), ("node", "kembar-notify"), ("agent", "kembar-agent"),
                                 ("tools", "kembarctl")):
            folder = f"/usr/lib/kembar-{package}"
            self.assertEqual(server.shell(f"ldd /usr/bin/{program} | grep -oE '/\\S*/lib(stdc..|gcc_s)\\.so' | sort"),
                             f"{folder}/libgcc_s.so\n{folder}/libstdc++.so\n")
            self.assertIn("GCC RUNTIME LIBRARY EXCEPTION", server.shell(f"cat {folder}/copyright"))

    def test_protect_take_over_leave_and_unprotect(self):
        self.open_office(DebianPostgres(), {"tebo": "Debian 12", "jambi": "Debian 12"})
        tebo, jambi = self.tebo, self.jambi
        reader = Reader(self.servers, self.application)
        reader.install(self.systems)
        self.check_each_package_has_its_runtime(tebo)
        reader.set_up()
        self.assert_test_mails()
        tebo.shell("systemctl stop kembar-agent")
        self.assertIn("The initial sync is finished", tebo.shell("kembarctl --yes protect"))
        self.application.stop()
        self.step("the office is protected")

        DebianPostgres().install(jambi)
        jambi.shell(f"useradd --create-home {USER}")  # as the installation of SPSE does
        self.assertEqual(jambi.shell("psql -XAt -c 'SHOW wal_level'", "postgres"), "replica\n")
        self.agree(jambi, "kembarctl takeover --to jambi", "jambi")
        self.assertEqual(self.sums(jambi), self.sums(tebo))
        self.sql(jambi, TENDER)
        wait_for("Tebo to hold Jambi's tender", lambda: jambi.try_shell(
            f"kembarctl compare postgres --at tebo --dsn dbname={DATABASE}").code == 0, poll_s=1)

        tebo.shell("systemctl start kembar-guard")  # as its timer does within a minute
        self.wait_agent_retired(tebo)
        self.assertEqual((self.sql(tebo, SLOTS), self.sql(jambi, SLOTS)), ("0", "1"))
        sums = self.sums(jambi)
        self.agree(jambi, printed(INSTALL, "kembarctl unprotect"), "unprotect")
        self.assertEqual(self.sql(jambi, SLOTS + "; SELECT count(*) FROM pg_publication"), "0\n0")
        self.assertEqual(self.sums(jambi), sums)


if __name__ == "__main__":
    main()
