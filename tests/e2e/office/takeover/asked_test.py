#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
# Subjects: office/drills
"""A person at a terminal is asked once about what is in the way, and the planned takeover retires the old agent."""
import os
import pty
import subprocess

from cluster import PATIENCE, Outcome, main, program, wait_for
from documents_case import read
from pg_case import DATABASE
from rehearsal_case import AGREED, RehearsalCase
from waits import wait_recorded

SLOTS = "SELECT count(*) FROM pg_replication_slots"


class AskedTest(RehearsalCase):
    def type(self, options, *answers, code=0):
        """A takeover in Jambi, without --dir. Returns what it has printed, on one line."""
        keyboard, terminal = pty.openpty()
        for end in (keyboard, terminal):
            self.addCleanup(os.close, end)
        os.write(keyboard, "".join(answer + "\n" for answer in answers).encode() + b"\x04")
        words = [word for word in self.words(self.jambi, *options) if word not in ("--dir", self.jambi.dir)]
        words = [program("kembarctl"), "--node", self.cluster.addresses, *words]
        done = Outcome(words, subprocess.run(words, stdin=terminal, capture_output=True, text=True, check=False,
                                             timeout=120 * PATIENCE))
        self.assertEqual(done.code, code, str(done))
        return " ".join((done.err + done.out).split())

    def leave_if_due(self, site):
        """As kembar-leave.service does. Returns whether the agent is retired."""
        self.cluster.ctl("--yes", "source", "leave", "--due", "--config-dir", site.config_dir, seconds=120)
        return not os.path.exists(site.agent.config_path)

    def alarms(self):
        return {alarm["id"] for alarm in self.cluster.status()["alarms"]}

    def start_new_agent(self):
        self.start_agent_of(self.jambi)
        wait_for("the old agent to be replaced", lambda: "writer-replaced" in self.alarms(), 60)

    def test_from_the_rehearsal_to_the_retired_agent(self):
        tebo, jambi = self.tebo, self.jambi
        jambi.server.sql("postgres", f"CREATE DATABASE {DATABASE}")
        jambi.server.admin.sql(DATABASE, "CREATE TABLE pemasang ()")
        os.makedirs(jambi.dir)
        self.path(f"{jambi.dir}/contoh.pdf", "of the installer")
        before, saved = self.all_of_jambi(), f"{jambi.config_dir}/takeover.toml"
        for script in (["--yes"], ["--output", "json"]):
            self.assertNotIn("Type ", self.type(["--rehearse", *script], "set-aside", jambi.dir, code=1))
        self.assertIn("is not that of this office", self.type(["--rehearse"], "", code=1))
        # Only a typed path is used, and it is not saved while it is in the way.
        self.assertIn("full path", self.type(["--rehearse", *AGREED], "set-aside", code=1))
        self.assertIn("are not those of this office", self.type(["--rehearse", *AGREED], jambi.dir, "", code=1))
        self.assertFalse(os.path.exists(saved))
        self.type(["--dry-run", "--remember"], code=1)
        wait_for("the warning", lambda: "not-ready" in self.alarms())

        shown = self.type(["--rehearse"], "set-aside", jambi.dir + "/", "set-aside", "yes")
        self.assertRegex(shown, "another name: .*full path .*has 1 file that .*The rehearsal has passed")
        self.assertEqual(self.all_of_jambi(), before)
        wait_for("the warning to end", lambda: "not-ready" not in self.alarms())

        sums = tebo.sums()
        self.assertFalse(self.leave_if_due(tebo))
        shown = self.type([], "jambi")
        self.assertEqual(shown.count("Type "), 1, shown)
        self.assertIn("disables its agent", shown)
        self.assert_has(jambi, sums)
        self.assertEqual(self.files_aside(), ["contoh.pdf"])
        self.assertFalse(self.leave_if_due(tebo), "no other agent records yet")

        self.start_new_agent()
        tebo.sql("INSERT INTO paket (id, nama) VALUES (900, 'terlambat')")
        self.assertTrue(self.leave_if_due(tebo))
        self.assertEqual((tebo.agent.running(), tebo.server.sql("postgres", SLOTS)), (False, "0"))
        self.assertIn("paket/900: 1 row", self.cluster.ctl("quarantine", "list").out)
        # The order is neither for the new server, nor for an agent that the old one gets later.
        jambi.agent.terminate()
        self.assertFalse(self.leave_if_due(jambi))
        self.path(tebo.agent.config_path, read(tebo.agent.config_path + ".retired").decode())
        self.assertFalse(self.leave_if_due(tebo))

    def test_a_script_retires_no_agent_and_a_restore_changes_no_schema(self):
        tebo, jambi = self.tebo, self.jambi
        # PostgreSQL writes this check differently after a restore.
        tebo.sql("CREATE TABLE tahap (id int PRIMARY KEY, nama varchar(9) CHECK (nama IN ('buka', 'tutup')))")
        wait_for("the new table", lambda: b"tahap" in tebo.agent.tail.update().latest["schema/pre-data"])
        wait_recorded(tebo)
        self.answer(self.rehearse(), "yes\n")
        rehearsed = tebo.agent.tail.update().latest["schema/pre-data"]
        self.take_over(jambi)
        self.start_new_agent()
        self.assertFalse(self.leave_if_due(tebo))
        self.assertEqual((tebo.agent.running(), tebo.server.sql("postgres", SLOTS)), (True, "1"))

        wait_for("the new agent's schema", lambda: tebo.agent.tail.update().latest["schema/pre-data"] != rehearsed)
        self.cluster.ctl("--yes", "source", "leave", "--config-dir", tebo.config_dir, seconds=120)
        self.take_over(tebo)
        jambi.agent.stop()
        self.start_agent_of(tebo)
        self.cluster.wait_level()
        self.assertIn("schema has not changed since", self.type(["--dry-run"]))
        tebo.sql("ALTER TABLE tahap ALTER nama TYPE varchar(10)")
        wait_for("the upgrade", lambda: "schema has changed since" in self.type(["--dry-run"]), 90, poll_s=1)


if __name__ == "__main__":
    main()
