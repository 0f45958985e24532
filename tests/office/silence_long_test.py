#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
# Subjects: notify replicator/health
"""The test of silence. An office with Redmine, a thin line and default settings has an ordinary day: no check may be
anything but OK, and nobody may get a message. Then a known gap is accepted, and each of five real losses must send one
message that names it.

    KEMBAR_SILENCE_SECONDS=1200    how long the day lasts. Its events come one after the other, even if it is shorter

The operator gives the mapping by hand, as docs/reference/mapping.md says, because `mapping propose` cannot
find Redmine's.
During the day, the notifier runs by its timer. For the losses, the test takes the timer's place, and lets the quarter
of an hour pass for which a warning waits.
"""
import collections
import contextlib
import itertools
import json
import os
import re
import threading
import time

from cluster import PATIENCE, Awaited, main, say, wait_for
from guide import install_command
from printed import INSTALL, printed
from redmine import ARCHIVE, MAPPING, UPLOADS, USER, RedmineTest
from servers import Terminal
from waits import is_safe_after, wait_status

SECONDS = float(os.environ.get("KEMBAR_SILENCE_SECONDS", "1200"))
CHECK_EVERY_S = 2  # at one site or the other
RESTART_S = 60  # after this time, a restart excuses no check
NOTICED_S = 90  # the agent looks at the schema once a minute
REASON = "hilang sejak 2019"
# The office's own report, which a job fills anew each night. It is the one table that Redmine does not make.
REPORT = "CREATE TABLE rekap (issue_id int PRIMARY KEY, judul text);"
FILL_REPORT = "INSERT INTO rekap SELECT id, subject FROM issues;"
REPORT_RULE = '\n[[member]]\ntable = "public.rekap"\ncolumn = "issue_id"\nparent = "public.issues"\n'


class Monitoring:
    """Runs `kembarctl check` at the two sites in turn. A check is excused if a restart lasts at its begin or end."""

    def __init__(self, servers):
        self.servers, self.line = list(servers), printed(INSTALL, "kembarctl check")
        self.made, self.excused, self.bad = 0, 0, []
        self.event, self._restarting, self._ok_at = "the first uploads", False, {}
        self._stop, self._thread = threading.Event(), threading.Thread(target=self._watch)

    def __enter__(self):
        self._thread.start()
        return self

    def __exit__(self, *_):
        alive = self._thread.is_alive()
        self._stop.set()
        self._thread.join()
        assert alive, "the checks have ended before the day"

    def _watch(self):
        for server in itertools.cycle(self.servers):
            begun, restarting = time.monotonic(), self._restarting
            done = server.try_shell(self.line)
            self.made += 1
            if done.code == 0:
                self._ok_at[server.name] = begun
            elif restarting or self._restarting:
                self.excused += 1
            else:
                self.bad.append((self.event, server.name, (done.out + done.err).split("|")[0].strip()))
                say(f"not OK: {self.bad[-1]}")
            if self._stop.wait(CHECK_EVERY_S):
                return

    @contextlib.contextmanager
    def restart(self):
        """It lasts until both sites have said OK again."""
        self._restarting = True
        yield
        ended = time.monotonic()
        with contextlib.suppress(Awaited):  # the next checks count
            wait_for("OK", lambda: all(self._ok_at.get(one.name, 0) > ended for one in self.servers), RESTART_S, 0.2)
        self._restarting = False


class SilenceTest(RedmineTest):
    def test_silent_on_an_ordinary_day_and_loud_for_each_loss(self):
        self.open_redmine()
        self.enter_the_past()
        self.jambi.shell(f"install -d -o {USER} -g {USER} {UPLOADS}")  # the guide's page 5, or Jambi is not ready
        self.network.make_thin(self.jambi, "1mbit")
        self.follow_the_guide()
        self.give_mapping(MAPPING + REPORT_RULE)
        for site, server in self.servers.items():
            server.shell("systemctl start kembar-notify")
            mails = [message["text"] for message in self.mailboxes[site].received()]
            self.assertEqual(["This is a test" in mail for mail in mails], [True], mails)
        with self.subTest("the office is safe after the guide"):
            self.wait_for_the_mapping()
            self.wait_ok()
        with self.subTest("an ordinary day"):
            self.an_ordinary_day()
        for server in self.servers.values():
            server.shell("systemctl stop kembar-notify.timer")
        with self.subTest("a gap is accepted"):
            self.accept_a_gap()
        for loss in (self.a_file_is_deleted, self.thirty_files_are_overwritten, self.bids_go_into_an_unlogged_table,
                     self.a_table_is_emptied, self.a_link_replaces_a_folder):
            with self.subTest(loss.__name__):
                self.assert_told_once(loss)
                self.step(f"{loss.__name__}: one message at each site")

    def enter_the_past(self):
        """Each part is large enough for an incident. More than a tenth of the files belong to no package."""
        redmine = self.application
        redmine.add_project("lama")
        self.expired = [redmine.add_issue([1000] * 10, "lama") for _ in range(15)]
        self.old = [redmine.add_issue([2000]) for _ in range(110)]
        for _ in range(50):
            redmine.upload(1000)
        redmine.sql(REPORT + FILL_REPORT)
        self.step("Redmine has its old tenders")

    def wait_for_the_mapping(self):
        """The agent copies the database again for it, which belongs to the set-up."""
        now = time.time()
        wait_status(lambda: self.status(self.tebo), "the packages of the mapping", lambda status: all(
            node["packages"]["complete"] >= len(self.old) for node in status["nodes"]) and is_safe_after(status, now),
            NOTICED_S, poll_s=2)

    def wait_ok(self):
        for server in self.servers.values():
            with contextlib.suppress(Awaited):  # the next line shows why
                wait_for("OK", lambda: server.try_shell("kembarctl check").code == 0, NOTICED_S, poll_s=2)
            server.shell("kembarctl check")

    def an_ordinary_day(self):
        events = (self.the_nightly_refill, self.a_purge_is_announced, self.the_mirror_restarts, self.the_purge_is_over,
                  self.a_folder_is_moved, self.the_agent_restarts, self.the_primary_restarts,
                  self.postgresql_restarts, self.jambi_is_upgraded, self.tebo_is_upgraded, self.the_nightly_refill)
        counts, uploads, begun = self.mail_counts(), self.application.uploads, time.monotonic()
        with Monitoring(self.servers.values()) as self.monitoring:
            for number, event in enumerate(events, 1):
                time.sleep(max(0, begun + SECONDS * number / (len(events) + 2) - time.monotonic()))
                self.monitoring.event = event.__name__
                event()
                self.step(f"{event.__name__}; {len(self.monitoring.bad)} checks were not OK so far")
            time.sleep(max(30 * PATIENCE, begun + SECONDS - time.monotonic()))  # for what the last event causes
        for server in self.servers.values():
            server.shell("systemctl start kembar-notify")
        messages = [f"{site}: {text}" for site, texts in self.mail_since(counts).items() for text in texts]
        bad = collections.Counter((event, re.sub(r"\d+", "#", text)) for event, _, text in self.monitoring.bad)
        for line in [f"{count} checks after {event}: {text}" for (event, text), count in bad.items()] + messages:
            say(line)
        say(f"{time.monotonic() - begun:.0f} s with {self.application.uploads - uploads} uploads:"
            f" {self.monitoring.made} checks made, {bad.total()} not OK outside the restarts"
            f" ({self.monitoring.excused} within), {len(messages)} messages sent")
        self.assertEqual((bad.total(), len(messages)), (0, 0), "checks that were not OK, and messages")
        self.assertGreater(self.application.uploads, uploads)

    def the_nightly_refill(self):
        self.application.sql("TRUNCATE rekap; SELECT pg_sleep(5);" + FILL_REPORT)

    def a_purge_is_announced(self):
        self.tebo.shell(printed(INSTALL, "kembarctl incident expect *"))
        self.application.delete_project("lama", self.expired)

    def the_purge_is_over(self):
        self.tebo.shell("kembarctl incident expect --for 0")

    def a_folder_is_moved(self):
        self.application.move_to_archive()

    def restart(self, server, unit):
        """The notifier's timer can fire at any moment, so here it does at the worst one."""
        with self.monitoring.restart():
            server.shell(f"systemctl restart {unit} & systemctl start kembar-notify; wait $!")

    def the_agent_restarts(self):
        self.restart(self.tebo, "kembar-agent")

    def the_mirror_restarts(self):
        self.restart(self.jambi, "kembard")

    def the_primary_restarts(self):
        self.restart(self.tebo, "kembard")

    def postgresql_restarts(self):
        with self.monitoring.restart(), self.application.paused():
            self.tebo.shell("systemctl restart postgresql@15-main")

    def upgrade(self, server):
        """The packages have the version that is installed, so apt needs an option. dpkg treats it as an upgrade."""
        started = "systemctl show --property InvocationID kembard"
        before = server.shell(started)
        with self.monitoring.restart():
            Terminal(server, install_command("Debian 12") + " --reinstall").finish()
        self.assertNotEqual(server.shell(started), before)

    def jambi_is_upgraded(self):
        self.upgrade(self.jambi)

    def tebo_is_upgraded(self):
        self.upgrade(self.tebo)

    def alarms_about(self, server, pattern):
        return [alarm for alarm in self.status(server)["alarms"] if re.search(pattern, json.dumps(alarm))]

    def wait_incomplete_count(self, count):
        """Returns when both nodes have counted so many packages, or more."""
        wait_for(f"{count} incomplete packages", lambda: all(
            node["packages"]["incomplete"] >= count for node in self.status(self.tebo)["nodes"]), NOTICED_S, poll_s=2)

    def accept_a_gap(self):
        """An old row has no file, and the office gives it up. Each site accepts that for itself."""
        self.tebo.shell(f"rm '{self.application.path_of(self.old[0])}'")
        name = rf"paket/{self.old[0]}\b"
        self.wait_incomplete_count(1)
        for site, server in self.servers.items():
            alarm = wait_for(f"an alarm with {name}", lambda: self.alarms_about(server, name), NOTICED_S, poll_s=2)[0]
            terminal = Terminal(server, f"kembarctl acknowledge {site} --reason '{REASON}' --id {alarm['id']}")
            terminal.expect(name)
            terminal.answer("Type accept .*: ", "accept\n")
            terminal.finish()
        self.wait_ok()
        for server in self.servers.values():
            self.assertRegex(json.dumps(self.status(server)["notes"]), REASON)
        package = self.tebo.try_shell(f"kembarctl --output json package show paket/{self.old[0]}").json()
        self.assertEqual(package["state"], "incomplete")
        self.assertEqual(self.half_an_hour_of_mail(), {"tebo": [], "jambi": []})
        self.step("a gap is accepted, and the office is safe")

    def half_an_hour_of_mail(self):
        counts = self.mail_counts()
        for minutes in (0, 16, 16):
            for server in self.servers.values():
                self.run_notifier(server, minutes)
        return self.mail_since(counts)

    def assert_told_once(self, loss):
        """`loss` does the harm, and returns a pattern for its name. The losses before it stay as they are."""
        name = loss()
        with contextlib.suppress(Awaited):  # the messages are what counts
            wait_for("an alarm", lambda: all(self.alarms_about(one, name) for one in self.servers.values()),
                     NOTICED_S, poll_s=2)
        for site, texts in self.half_an_hour_of_mail().items():
            say(f"{loss.__name__}, in {site}: {texts}")
            self.assertEqual([bool(re.search(name, text)) for text in texts], [True], f"{name} in {site}: {texts}")

    def a_file_is_deleted(self):
        self.tebo.shell(f"rm '{self.application.path_of(self.old[1])}'")
        return rf"paket/{self.old[1]}\b"

    def thirty_files_are_overwritten(self):
        issues = self.old[2:32]
        self.tebo.shell(";".join(f"echo terkunci >'{self.application.path_of(issue)}'" for issue in issues), USER)
        self.wait_incomplete_count(32)
        return rf"paket/({'|'.join(map(str, issues))})\b"

    def bids_go_into_an_unlogged_table(self):
        self.application.sql("CREATE UNLOGGED TABLE harga_lelang (id int PRIMARY KEY, harga numeric);"
                             "INSERT INTO harga_lelang SELECT id, 912345678 FROM issues")
        return "harga_lelang"

    def a_table_is_emptied(self):
        self.application.sql("DELETE FROM watchers")
        return "watchers"

    def a_link_replaces_a_folder(self):
        """Redmine follows the link, and Kembar does not."""
        self.tebo.shell(f"mv {UPLOADS}/{ARCHIVE} /srv; ln -s /srv/{ARCHIVE} {UPLOADS}")
        return "files-not-recorded"  # a mail names no file


if __name__ == "__main__":
    main()
