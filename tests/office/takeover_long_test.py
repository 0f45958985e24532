#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
# Subjects: office/takeover
"""The day of the disaster and the way home, by the runbook as it is printed.

Tebo is lost. After the runbook's commands, the application stores a bid in Jambi. Then a new, empty server joins in
Tebo, and the office goes home. Once in Bahasa Indonesia with warm copies, after a power cut. Once in English without
them, while the old server lives and must be cut off.
"""
import contextlib
import re
import shlex
import textwrap

from application import DATABASE, PASSWORD, ROLE, TENDER, UPLOADS, USER, Application, file_sums, row_sums
from cluster import main, wait_for
from guide import Reader
from office import DebianPostgres, OfficeTest
from printed import BLOCK, RUNBOOK, printed, text_of
from runbook import DISASTER, TYPED_STEPS, WAY_HOME, commands

WARM_DIR = "/home/file/file_siaga"
OWNERS = """
SELECT relname, relowner::regrole FROM pg_class WHERE relnamespace = 'public'::regnamespace
UNION ALL SELECT datcollate || encoding, datdba::regrole FROM pg_database WHERE datname = current_database()
UNION ALL SELECT md5(lo_get(oid)), lomowner::regrole FROM pg_largeobject_metadata ORDER BY 1
"""
ENGLISH = re.compile(r"\b(the|and|with|its|is)\b")


class TakeoverTest(OfficeTest):
    def test_english_without_warm_copies(self):
        self.there_and_back("en", warm=False)

    def test_indonesian_with_warm_copies(self):
        self.there_and_back("id", warm=True)

    def there_and_back(self, language, warm):
        self.language, self.shown = language, {}
        self.open_office(DebianPostgres(), {"tebo": "Debian 12", "jambi": "Debian 12"})
        self.application.sql("SELECT lo_from_bytea(0, 'kontrak')")
        self.tebo.shell(f"umask 027; mkdir -p {UPLOADS}/kosong/dalam", USER)
        self.follow_the_guide()
        self.jambi.shell(f"useradd --create-home {USER}")  # as the installation of SPSE does
        if warm:
            self.start_warm_copies()
        self.jambi.shell("systemctl start kembar-readiness")
        self.assertIn("could take over", self.jambi.shell("journalctl -u kembar-readiness"))
        self.let_it_work()
        self.application.stop()
        self.application.sql("DROP TABLE IF EXISTS migrasi")  # the agent finds a new table only within a minute
        self.wait_equal_at_jambi(self.tebo, UPLOADS)
        if warm:  # after a dropped table, the standby waits up to two minutes for the new schema
            self.application.sql(TENDER)
            count = "psql -XAt -c 'SELECT count(*) FROM paket' -d "
            wait_for("the standby to have the last tender", lambda: self.tebo.shell(count + DATABASE, "postgres") ==
                     self.jambi.try_shell(count + "epns_siaga", "postgres").out, 150, poll_s=1)
        sums = self.sums(self.tebo, UPLOADS)
        with self.power_cut() if warm else self.tebo_in_other_hands():
            self.follow(DISASTER, 2, 3)
        folder = WARM_DIR if warm else UPLOADS
        self.assertIn(folder, self.shown[DISASTER, 2])
        self.assertFalse("tidak berada pada titik pemulihan itu" in self.shown[DISASTER, 2],
                         "the warm copy was not used:\n" + self.jambi.shell("journalctl -u kembar-agent"))
        self.assertEqual(self.sums(self.jambi, folder), sums)
        self.store_bid(self.jambi, folder, "di jambi")
        self.wait_equal_at_jambi(self.jambi, folder)
        self.step("a bid of Jambi is captured")

        self.replace_tebo(DebianPostgres())
        self.tebo.shell(f"useradd --create-home {USER}")
        self.join_tebo(language)
        Reader(self.servers, self.application).add_receivers("tebo")  # the notifier, as the runbook says
        # The warm standby was at another path than the one that SPSE uses in Tebo.
        self.follow(WAY_HOME, 3, code=int(warm))
        self.assertEqual(WARM_DIR in self.shown[WAY_HOME, 3], warm)
        self.store_bid(self.jambi, folder, "terakhir")  # the takeover must wait for it
        sums = self.sums(self.jambi, folder)
        self.follow(WAY_HOME, 4, 5, folder=UPLOADS if warm else None)
        self.wait_agent_retired(self.jambi)
        self.assertEqual(self.sums(self.tebo, UPLOADS), sums)
        self.store_bid(self.tebo, UPLOADS, "di rumah")
        self.wait_equal_at_jambi(self.tebo, UPLOADS)
        wait_for("no alarm of the takeover", lambda: not self.alarms(self.jambi), 60, poll_s=1)
        self.assertEqual({*self.shown, (WAY_HOME, 1)}, TYPED_STEPS)
        self.step("the office is at home")

    @contextlib.contextmanager
    def power_cut(self):
        self.tebo.power_off()
        self.step("the power is cut in Tebo")
        yield

    @contextlib.contextmanager
    def tebo_in_other_hands(self):
        """It lives, so the takeover is refused until Jambi has cut it off."""
        cut_off = printed(RUNBOOK, "ip route add blackhole *")
        refused = self.jambi.try_shell(printed(RUNBOOK, "kembarctl takeover --to jambi --without tebo") + " --yes")
        self.assertEqual((refused.code, self.status(self.jambi)["primary"]), (1, "tebo"), str(refused))
        self.assertIn("ip route add blackhole", refused.err)

        def ended_links():
            return self.jambi.shell("journalctl _COMM=kembard").count("link_down peer=tebo")

        before = ended_links()
        self.jambi.shell(cut_off)
        self.assertIn("Wait half a minute", text_of("docs/guide/08-take-over.md"))
        wait_for("the link to end within the runbook's wait", lambda: ended_links() > before, 30, poll_s=1)
        self.step("Tebo lives, and is cut off")
        yield
        self.tebo.power_off()
        self.jambi.shell(printed(RUNBOOK, "ip route del blackhole *"))

    def sums(self, server, folder):
        owners = server.shell(f"psql -XAt -d {DATABASE} -c {shlex.quote(OWNERS)}", "postgres")
        modes = server.shell(f"cd {folder}; find . ! -name '.kembar-*' -printf '%p %u %g %m\\n' | sort")
        self.assertIn(f"./kosong/dalam {USER} {USER} 750", modes)
        return row_sums(server, "psql", DATABASE) + owners + file_sums(server, folder) + modes

    def wait_equal_at_jambi(self, server, folder):
        """Until Jambi's node has all rows and files of this server."""
        comparisons = (f"kembarctl compare documents --at jambi --dir {folder}; kembarctl compare postgres --at jambi"
                       f" --dsn 'host=127.0.0.1 dbname={DATABASE} user={ROLE} password={PASSWORD}'")
        wait_for("everything to be captured", lambda: server.try_shell(comparisons).code == 0, 60, poll_s=1)

    def start_warm_copies(self):
        """By the three blocks of the page about them."""
        steps = {kind: textwrap.dedent(block).replace("'PASSWORD'", "'siaga'").replace("=PASSWORD", "=siaga")
                 for kind, block in BLOCK.findall(text_of("docs/more/warm-copies.md"))}
        self.jambi.shell(f"psql -v ON_ERROR_STOP=1 <<'END'\n{steps['sql']}END", "postgres")
        # Here only these two may log in with a password, so the takeover must let its own role in.
        self.jambi.shell(f"sed -i -E 's/^(host +all +)all/\\1{ROLE},kembar_standby/'"
                         " /etc/postgresql/15/main/pg_hba.conf")
        self.jambi.write("/etc/kembar/agent.toml", steps["toml"])
        self.jambi.shell(steps["sh"])

    def follow(self, number, *steps, code=0, folder=None):
        """`folder`: the takeover asks for the folder of the uploads, and gets this one."""
        for step, site, line in commands(self.language, number):
            if step not in steps:
                continue
            terminal = self.type_in(self.language, site, line)
            if "takeover --to" in line:
                if folder:
                    terminal.answer(r"(full path|path lengkap) .*: ", folder + "\n")
                terminal.answer(rf"(Type|Ketik) {site} .*: ", site + "\n")
            if "password" in line:
                self.assertIn(line, self.shown[number, step - 1])
                for question in ("Enter new password.*: ", "Enter it again: "):
                    terminal.answer(question, PASSWORD + "\n")
            shown = self.shown[number, step] = terminal.finish(code)
            print(f"{site}# {line}\n{shown}", flush=True)
            if "takeover" in line:
                self.check_words(shown)

    def check_words(self, shown):
        for line in re.split(r"[\r\n]", re.sub(r"\x1b\[[0-9;]*[a-zA-Z]", "", shown)):
            self.assertLessEqual(len(line), 80, line)
            self.assertFalse(self.language == "id" and ENGLISH.search(line), line)

    def store_bid(self, server, folder, name):
        """With the application's own user, role and password."""
        application = Application(server, DebianPostgres.programs)
        application.sql(TENDER)
        self.assertEqual(application.faults, [], ROLE)
        server.shell(f"umask 077; cd {folder}; cat 1/* >/dev/null; mkdir '{name}';"
                     f" head -c 90000 /dev/urandom | tee 'baru/{name}.pdf' >'{name}/penawaran.pdf'", USER)
        self.assertNotEqual(server.try_shell(f"ls {folder}", "postgres").code, 0, "another user can see the bids")


if __name__ == "__main__":
    main()
