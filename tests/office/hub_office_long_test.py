#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
# Subjects: office/takeover hub
"""Jambi is a hub with two offices, on a thin line. Tebo is destroyed, and a new server follows the printed page.

Then that server changes its address, and Redmine moves to a third one. Bungo stays Safe.
"""
import contextlib
import re
import threading

from application import Application, file_sums, row_sums
from cluster import main, say, wait_for
from guide import Reader, install_command
from office import DebianPostgres
from printed import MOVE, RUNBOOK, printed
from redmine import DATABASE, UPLOADS, RedminePostgres, RedmineTest
from runbook import DISASTER, commands
from servers import Server, Terminal

# What a reader types at each question. A group of the pattern is the word that is asked for.
ANSWERS = {r"Type (\w+) to continue: ": r"\1", r"becomes\s+primary\s+to\s+continue: ": "jambi",
           r"Type yes(, no or later| or no): ": "yes", r"uploads, or - for none: ": UPLOADS, r"\]: ": ""}


class HubOfficeTest(RedmineTest):
    def test_a_new_server_is_filled_from_the_hub(self):
        self.open_hub()
        with self.bungo_stays_safe():
            self.replace_destroyed_server()
        self.change_address()
        self.move()

    def type(self, server, line, code=0, more=None):
        terminal = Terminal(server, f"export KEMBAR_LOG=tebo; {line}" if server is self.jambi else line)
        shown = terminal.finish(code, answers={**(more or {}), **ANSWERS})
        say(f"{server.name}# {line}\n{shown}")
        return shown

    def join(self, server, invite, join=None, asks=False, replaces=False):
        """If the server replaces another, returns the printed command that ends the old one's access."""
        hub = Terminal(self.jambi, invite)
        if asks:
            hub.answer(r"(?s)what is known.*Type jambi to continue: ", "jambi\n")
        shown = hub.expect(r"sudo (kembarctl init --join .*)\n")[1]
        self.assertEqual(shown, join or shown)
        code = hub.expect(r"\b\w{4}-\w{4}-\w{4}\b")[0]
        self.type(server, shown, more={"other site shows: ": code})
        say(hub.finish())
        self.assertEqual(re.findall(r"Warning.{0,23}", hub.shown), ["Warning: no member uses the CA"] * replaces)
        return re.search(r"sudo (kembar-certificates distrust \w+)", hub.shown)[1] if replaces else None

    def enter_receivers(self, server):
        Reader({"tebo": server}, None).add_receivers("tebo")

    def open_hub(self):
        self.open_redmine()
        self.application.stop()
        for _ in range(10):
            self.application.add_issue([400_000, 5000])
        self.tebo.shell(f"find {UPLOADS} -type f -exec touch -d '3 years ago' {{}} +")
        self.bungo = self.add_server(
            "bungo", Server("bungo", "10.3.0.5", self.jambi.root, self.network, self.jambi.shared))
        DebianPostgres().install(self.bungo)
        Application(self.bungo, DebianPostgres.programs).install()
        for server in self.servers.values():
            Terminal(server, install_command("Debian 12")).finish()
        self.type(self.jambi, "kembarctl init --hub")
        self.network.make_thin(self.jambi, "5mbit")
        for office in (self.tebo, self.bungo):
            self.join(office, f"kembarctl invite {office.name}")
        self.assign_documents(self.bungo)
        for server in self.servers.values():
            self.enter_receivers(server)
        for office in (self.tebo, self.bungo):
            self.assert_safe_now(office)
        self.step("both offices are safe")

    @contextlib.contextmanager
    def bungo_stays_safe(self):
        seen, stop = [], threading.Event()

        def watch():
            while not stop.wait(3):
                seen.append(self.bungo.try_shell("kembarctl status").out)

        watcher = threading.Thread(target=watch)
        watcher.start()
        try:
            yield
        finally:
            stop.set()
            watcher.join()
        self.assertTrue(seen)
        self.assertEqual([text for text in seen if not text.startswith("Safe")], [])

    def take_over(self, line):
        shown = " ".join(self.type(self.tebo, line, more={"to keep it under another name: ": "set-aside"}).split())
        self.assertRegex(shown, "Type set-aside to keep it .*Type tebo to continue")
        return shown

    def replace_destroyed_server(self):
        rights = self.tebo.shell("cat /etc/kembar/access.toml")
        self.tebo.power_off()
        self.replace_tebo(RedminePostgres())
        self.invite, self.init, _ = [line for _, _, line in commands("en", DISASTER, place=2)]
        status = self.type(self.jambi, "kembarctl status", None)
        safe = re.search(r"Data up to (.*) is safe in Jambi", status)[1]
        complete = re.search(r"What SPSE accepted after (.*) may be missing", status)[1]
        self.type(self.jambi, self.join(self.tebo, self.invite, self.init, asks=True, replaces=True))
        shown = self.take_over(printed(RUNBOOK, "kembarctl takeover --to tebo --wait-for open"))
        self.assertIn(f"gets all data up to {safe}", shown)
        self.assertIn(f"check what they sent after {complete}", shown)
        self.assertEqual(self.tebo.shell("cat /etc/kembar/access.toml"), rights)
        self.application.server = self.tebo
        self.application.serve()
        self.assertIn("old files are still to come", shown)
        wait_for("the service to bring them",
                 lambda: "The fill has ended" in self.tebo.shell("journalctl -u kembar-fill"), 120, poll_s=2)
        self.assertEqual(self.application.downloads(), self.application.bids)
        self.enter_receivers(self.tebo)
        self.assert_safe_now(self.tebo)
        self.step("Redmine serves its old attachments on the new server")

    def change_address(self):
        self.network.readdress(self.tebo, "10.1.0.9")
        self.assertRegex(self.type(self.tebo, "kembarctl doctor", code=1), r"toml has 10.1.0.5:7401, which is no")
        self.type(self.tebo, printed(MOVE, "sed -i *OLD*").replace("OLD", "10.1.0.5").replace("NEW", "10.1.0.9"))
        for pattern in ("systemctl restart kembard", "systemctl try-restart kembar-agent"):
            self.type(self.tebo, printed(MOVE, pattern))
        self.assert_safe_now(self.tebo)
        self.join(self.tebo, self.invite, self.init)
        self.assert_safe_now(self.tebo)
        for server in (self.tebo, self.jambi):
            self.type(server, "kembarctl doctor")
        self.step("the address is changed")

    def move(self):
        old = self.tebo
        for pattern in ("kembarctl switchover --to jambi", "systemctl disable --now kembard"):
            self.type(old, printed(MOVE, pattern))
        self.type(self.jambi, printed(MOVE, "kembarctl failover --to jambi --without tebo"))
        self.tebo = self.add_server("tebo", Server("tebo3", "10.1.0.7", old.root, self.network, old.shared))
        RedminePostgres().install(self.tebo)
        Terminal(self.tebo, install_command("Debian 12")).finish()
        distrust = self.join(self.tebo, self.invite, self.init, replaces=True)
        wait_for("the log to arrive", lambda: "no log yet" not in self.tebo.try_shell("kembarctl status").err, 60)
        self.enter_receivers(self.tebo)
        self.assert_safe_now(self.tebo)
        self.application.add_issue([1_500_000])  # the takeover must wait for it
        self.application.shut_down()
        self.assertIn("Then nothing is lost", self.take_over(printed(RUNBOOK, "kembarctl takeover --to tebo")))
        self.assertEqual(*(row_sums(one, "psql", DATABASE) + file_sums(one, UPLOADS) for one in (old, self.tebo)))
        old.power_off()
        self.type(self.jambi, distrust)
        self.assert_safe_now(self.tebo)
        self.step("Redmine's data has moved")


if __name__ == "__main__":
    main()
