#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
# Subjects: office/takeover office/site docs
"""An office reads the whole guide, once in each language. Each output that the guide shows must be printed.

The test prints all that the commands have printed, so a page can be corrected from it.
Each server in Jambi is a copy of Tebo's virtual machine.
"""
import contextlib
import re
from datetime import datetime, timezone
from zoneinfo import ZoneInfo

from application import DATABASE, PASSWORD, ROLE, UPLOADS, USER, Application, file_sums, row_sums
from cluster import Awaited, main, say, wait_for
from guide import YES, Reader, install_command
from office import DebianPostgres, OfficeTest
from printed import INSTALL, PAGES, RUNBOOK, printed
from roots import POSTGRES
from runbook import DISASTER, LOST_MIRROR, WAY_HOME, commands
from spse_office import Spse, empty_office
from waits import wait_safe

SPSE = Spse(datetime.now(ZoneInfo("Asia/Jakarta")), "2026/07")
ENTRIES = [*SPSE.tenders, *(SPSE.bid(number) for number in range(1, 3 * len(SPSE.tenders) + 1))]
EXAMPLE = SPSE.tenders[6]  # the tender that the guide shows
KEY = EXAMPLE.package.removeprefix("paket/")
FILES = [entry.file.path for entry in ENTRIES if getattr(entry, "tender", entry) is EXAMPLE]
BID = f"{UPLOADS}/{FILES[1]}"


def upload(server, entries):
    files = "".join(f"{entry.file.path} {len(entry.file.content)}\n" for entry in entries)
    server.shell(f"umask 077; cd {UPLOADS}; mkdir -p {SPSE.folder}; while read -r path size; do"
                 f" head -c $size /dev/urandom >$path; done <<'END'\n{files}END", USER)


class InventedSpse(Application):
    """Each tender has three bids. It writes only when the test tells it to."""

    def fill(self):
        self.sql(empty_office())
        for first in range(0, len(ENTRIES), 20):  # the length of a command is limited
            self.sql("".join(entry.sql() for entry in ENTRIES[first:first + 20]))
        upload(self.server, ENTRIES)

    def start(self):
        pass


def sums_of(server):
    return row_sums(server, "psql", DATABASE) + file_sums(server, UPLOADS)


class GuideTest(OfficeTest):
    application_class = InventedSpse
    jambi_is_a_copy = True

    def test_english(self):
        self.read_the_guide("en")

    def test_indonesian(self):
        self.read_the_guide("id")

    def test_the_usual_ways_are_short(self):
        """Commands that only read are not counted. The invented SPSE needs none to start or stop, so 2 are added."""
        def count(lines):
            return sum(not re.search("status|--dry-run", line) for line in lines) + 2

        self.install("en", drill=False)
        self.prepare_jambi()
        self.follow(DISASTER, 3, PASSWORD, PASSWORD)  # the rehearsal asks for the same command
        for pattern in ("kembarctl page set --office *", "kembarctl account add *"):
            self.type("tebo", printed(INSTALL, pattern))
        self.assertLessEqual(count([*self.reader.typed["tebo"], *self.reader.typed["jambi"], *self.typed]), 12)
        self.wait_tebo_safe()
        self.safe_sums = sums_of(self.tebo)
        self.take_over()  # with one answer

        self.typed = []
        self.go_home()
        self.assertLessEqual(count(self.typed), 8, self.typed)
        self.assertEqual(sums_of(self.tebo), self.safe_sums)
        self.wait_tebo_safe()

    def test_five_bids_behind_a_cut_line(self):
        self.install("en")
        self.wait_tebo_safe()
        self.prepare_the_copy()
        self.network.cut(self.jambi)
        late = SPSE.tenders[6:11]
        for number, tender in enumerate(late, 1):
            self.bid(self.tebo, tender, number)
        self.wait_package_state("at-risk")
        self.step("five bids wait")
        self.take_over()
        self.network.mend(self.jambi)
        self.bid(self.jambi, SPSE.tenders[20], 1)  # SPSE uses the number and the path again

        self.tebo.power_on()
        self.type("tebo", printed(RUNBOOK, "kembarctl source leave"), "leave")
        wait_for("Tebo to catch up", lambda: not self.status(self.jambi)["left_out"], 120, poll_s=1)
        self.assert_late(late)
        self.type("tebo", printed(RUNBOOK, "kembarctl acknowledge tebo *", TEXT="the committees have the list"))
        self.wait_tebo_safe()
        self.follow(WAY_HOME, 3)
        self.follow(WAY_HOME, 4, "tebo")
        self.wait_agent_retired(self.jambi)
        self.wait_tebo_safe()
        self.assertEqual(sums_of(self.tebo), sums_of(self.jambi))
        self.assert_late(late)
        self.step("at home")

    def bid(self, server, tender, number):
        bid = SPSE.bid(len(ENTRIES) + number, tender)
        upload(server, [bid])
        server.shell(f"psql -v ON_ERROR_STOP=1 -d {DATABASE} <<'END'\nSET ROLE {ROLE}; {bid.sql()}END", "postgres")

    def assert_late(self, tenders):
        listed = self.type("tebo", printed(RUNBOOK, "kembarctl quarantine list"))
        self.assertEqual(re.findall(r"(?m)^ +(paket/\d+): 3 rows and 1 file", listed), [one.package for one in tenders])
        self.assertNotIn("Outside the packages", listed)
        stated = self.type("tebo", printed(RUNBOOK, "kembarctl report > *") + " && cat berita-acara.md")
        for tender in tenders:
            self.assertIn(f"{tender.code} {tender.title}", stated.partition("too late")[2])

    def install(self, language, drill=True):
        self.open_office(DebianPostgres(), {"tebo": "Debian 12", "jambi": "Debian 12"})
        for server in self.servers.values():
            server.shell("ln -sf /usr/share/zoneinfo/Asia/Jakarta /etc/localtime")
        self.reader = self.follow_the_guide(language, drill)
        self.language, self.screen, self.typed = language, self.reader.screen, []
        for server in self.servers.values():
            server.shell("mkdir /DISK")
        self.reader.follow(5)

    def read_the_guide(self, language):
        self.install(language)
        for part in (self.check_the_packages, self.prepare_jambi, self.give_the_page, self.week_month_year,
                     self.get_a_package_back, self.get_values_back, self.get_much_back, self.answer_alarms,
                     self.replace_the_mirror, self.take_over, self.go_home, self.accept_a_gap, self.remove_kembar):
            part()
            self.step(part.__name__)
        for number in PAGES:
            with self.subTest(page=number):
                self.assertFalse(differences := self.screen.differences(number), "\n".join(differences))

    def type(self, site, line, *answers, code=0):
        self.typed.append(line)
        terminal = self.type_in(self.language, site, line)
        for answer in answers:
            terminal.answer(r"(Type|Ketik|Enter) .*: $", answer + "\n")
        shown = self.screen.note(line, terminal.finish(code))
        say(f"{site}# {line}\n{shown}")
        return shown

    def repeat(self, page, site, line):
        """Types a command that changes nothing, until it prints what this page shows. The end of the test tells if it
        never has."""
        def fits():
            self.type(site, line, code=None)
            return not self.screen.differences(page, only=line)

        with contextlib.suppress(Awaited):
            wait_for(f"`{line}` to print what page {page} shows", fits, 30, poll_s=3)

    def wait_tebo_safe(self):
        wait_safe(lambda: self.status(self.tebo), 120, poll_s=1)

    def wait_package_state(self, state):
        show = f"kembarctl --output json package show {EXAMPLE.package}"
        wait_for(f"the package to be {state}", lambda: self.tebo.try_shell(show).json()["state"] == state, 60, poll_s=1)

    def install_spse(self, server):
        """As its installer does: a user, an empty folder, and a fresh database."""
        server.shell(f"useradd --create-home {USER}; install -d -m 750 -o {USER} -g {USER} /home/file {UPLOADS}")
        server.shell(f"psql -c 'CREATE ROLE {ROLE} LOGIN' -c 'CREATE DATABASE {DATABASE} OWNER {ROLE}';"
                     f"psql -d {DATABASE} -c 'SET ROLE {ROLE}; CREATE TABLE paket (pkt_id int)'", "postgres")

    def check_the_packages(self):
        self.wait_tebo_safe()
        self.repeat(3, "tebo", printed(INSTALL, "kembarctl status"))
        for pattern in ("kembarctl package find *", "kembarctl package show *", "kembarctl mapping check *",
                        "systemctl reload kembar-agent"):
            self.type("tebo", printed(INSTALL, pattern))

    def prepare_the_copy(self):
        """It keeps its old database and uploads. Tebo then takes a bid that only the log can bring there."""
        who = "uname -n; cat /etc/machine-id; psql -Atc 'SELECT system_identifier FROM pg_control_system()'"
        self.assertEqual(*(one.shell(who, "postgres") for one in self.servers.values()))
        self.bid(self.tebo, SPSE.tenders[30], 90)
        accepted = datetime.now(timezone.utc)
        self.wait_tebo_safe()
        wait_for("the bid to be safe", lambda: datetime.fromisoformat(self.status(self.jambi)["safe_until"]) > accepted,
                 120, poll_s=1)
        self.safe_sums = sums_of(self.tebo)
        self.type("jambi", printed(INSTALL, "kembarctl takeover --dry-run"))

    def prepare_jambi(self):
        """The guide shows a server on which PostgreSQL and SPSE were installed anew."""
        self.jambi.shell(f"pg_dropcluster --stop {POSTGRES} main; pg_createcluster --start {POSTGRES} main")
        self.jambi.shell(f"rm -r /home/file; userdel --remove {USER}")
        self.install_spse(self.jambi)
        self.type("jambi", printed(INSTALL, "kembarctl takeover --rehearse"), "set-aside", YES[self.language].strip())
        self.type("jambi", printed(INSTALL, "kembarctl takeover --dry-run"))

    def give_the_page(self):
        for pattern in ("kembarctl page set --office *", "kembarctl account add *", "kembarctl account remove *",
                        "kembarctl report *"):
            self.type("tebo", printed(INSTALL, pattern))

    def week_month_year(self):
        for pattern in ("kembarctl drill list", "kembarctl space"):
            self.type("tebo", printed(INSTALL, pattern))
        self.type("jambi", printed(INSTALL, "kembar-certificates renew *"))
        self.type("jambi", printed(INSTALL, "kembarctl takeover --rehearse"), YES[self.language].strip())
        self.type("tebo", printed(INSTALL, "kembarctl incident expect *"))
        self.tebo.shell("kembarctl incident expect --for 0")
        for pattern in ("systemctl stop kembar-agent", "runuser * psql *ALTER PUBLICATION *"):
            self.type("tebo", printed(INSTALL, pattern))
        self.application.sql("ALTER TABLE dok_lelang DROP CONSTRAINT dok_lelang_pkey;"
                             "UPDATE dok_lelang SET dll_id = dll_id + 1;"
                             "ALTER TABLE dok_lelang ADD PRIMARY KEY (dll_id)")
        self.type("tebo", printed(INSTALL, "systemctl start kembar-agent"))
        compare = printed(RUNBOOK, "kembarctl compare postgres *")
        wait_for("the log to have the upgrade", lambda: self.tebo.try_shell(compare).code == 0, 90, poll_s=1)
        self.wait_tebo_safe()

    def get_a_package_back(self):
        self.application.sql(f"DELETE FROM paket WHERE pkt_id = {KEY};"
                             f"DELETE FROM content WHERE blb_path IN {tuple(FILES)}")
        self.tebo.shell(f"cd {UPLOADS}; rm {' '.join(FILES)}")
        self.repeat(10, "tebo", printed(RUNBOOK, "kembarctl package show *"))
        self.type("tebo", printed(RUNBOOK, "kembarctl restore package *"))
        self.wait_package_state("complete")
        self.assertIn(EXAMPLE.package, self.type("tebo", printed(INSTALL, "kembarctl package list")))
        self.tebo.shell(f"rm {BID}")
        self.repeat(4, "tebo", printed(INSTALL, "kembarctl package list *"))
        self.type("tebo", printed(RUNBOOK, "kembarctl restore documents * --path *"))
        self.wait_package_state("complete")

    def get_values_back(self):
        others = f"SELECT * FROM paket WHERE pkt_id <> {KEY} ORDER BY 1"
        right = self.application.as_postgres(others, DATABASE)
        self.application.sql("UPDATE paket SET pkt_pagu = 0")
        self.application.sql(f"UPDATE paket SET pkt_pagu = {EXAMPLE.budget + 1} WHERE pkt_id = {KEY}")
        listing = printed(RUNBOOK, "kembarctl change list")
        self.repeat(10, "tebo", listing)
        number = re.search(r"(\d+) (at|pada) .*\s+public.paket: 40 ", self.type("tebo", listing))[1]
        shown = self.type("tebo", printed(RUNBOOK, "kembarctl change undo N", N=number), "undo")
        self.screen.note(printed(RUNBOOK, "kembarctl change undo N"), shown)
        self.assertEqual(self.application.as_postgres(others, DATABASE), right)
        self.wait_tebo_safe()

    def get_much_back(self):
        self.tebo.shell(f"for file in {UPLOADS}/2026/07/*; do echo encrypted >$file; done", USER)
        self.repeat(10, "tebo", printed(RUNBOOK, "kembarctl incident list"))
        self.type("tebo", printed(RUNBOOK, "kembarctl restore documents * --overwrite *"))
        self.wait_tebo_safe()

    def answer_alarms(self):
        self.tebo.shell("systemctl stop kembar-agent")
        self.type("tebo", printed(RUNBOOK, "kembarctl doctor"), code=1)
        self.tebo.shell("systemctl start kembar-agent")
        self.network.cut(self.jambi)
        self.repeat(11, "tebo", printed(RUNBOOK, "kembarctl status"))
        self.network.mend(self.jambi)
        self.wait_tebo_safe()

    def replace_the_mirror(self):
        """The takeover that follows shows that the new mirror is good."""
        steps = commands(self.language, *LOST_MIRROR)
        self.jambi.power_off()
        self.jambi = self.replace_server("jambi", DebianPostgres())
        self.join_new_server(self.language, steps)
        Reader(self.servers, self.application, self.language).add_receivers("jambi")
        self.wait_tebo_safe()
        _, site, line = steps[-1]
        self.assertRegex(self.type(site, line), "Safe|Aman")
        self.prepare_the_copy()

    def follow(self, section, step, *answers, code=0):
        for number, site, line in commands(self.language, section):
            if number == step:
                self.type(site, line, *answers, code=code)

    def take_over(self):
        self.tebo.power_off()
        self.repeat(8, "jambi", printed(RUNBOOK, "kembarctl status"))
        self.follow(DISASTER, 2, "jambi")
        self.assertEqual(sums_of(self.jambi), self.safe_sums)
        self.follow(DISASTER, 3, PASSWORD, PASSWORD)

    def go_home(self):
        self.replace_tebo(DebianPostgres())
        self.typed.append(install_command(self.systems["tebo"]))
        self.install_spse(self.tebo)
        for line, shown in self.join_tebo(self.language, mail=True).items():
            self.typed.append(line)
            self.screen.note(line, shown)
        self.assertNotIn("distrust", self.jambi.shell("kembarctl access"))
        self.tebo.shell("mkdir /DISK")
        self.type("tebo", printed(INSTALL, "mv * /DISK"))
        self.wait_tebo_safe()
        self.repeat(9, "tebo", printed(RUNBOOK, "kembarctl status"))
        self.follow(WAY_HOME, 3, code=1)
        self.follow(WAY_HOME, 4, "set-aside", "tebo")
        self.follow(WAY_HOME, 5, PASSWORD, PASSWORD)
        self.wait_agent_retired(self.jambi)

    def accept_a_gap(self):
        self.tebo.shell(f"rm {BID}")
        accept = printed(INSTALL, "kembarctl acknowledge *")
        for site, server in self.servers.items():
            wait_for(f"{site} to miss the file", lambda server=server: any(
                alarm["id"] == "packages-incomplete" for alarm in self.status(server)["alarms"]), 60, poll_s=1)
            self.type(site, accept.replace("tebo", site), "accept")
        self.wait_tebo_safe()

    def remove_kembar(self):
        self.type("tebo", printed(INSTALL, "kembarctl unprotect"), "unprotect")


if __name__ == "__main__":
    main()
