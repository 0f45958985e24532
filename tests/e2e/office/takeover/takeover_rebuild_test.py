#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: both, in the first with RebuildTest.test_a_rollback_names_the_later_bids
# Subjects: common/target
"""A takeover looks at the real server, and rebuilds SPSE's own one. The first tier runs one of these days."""
import os
import re
import shlex
import shutil
import subprocess

from cluster import main, run, wait_for
from local_office import Office
from office_applications import HashedBids
from pg_case import DATABASE, PgTest
from waits import wait_alarm, wait_mirrored, wait_recorded, wait_shown

LOST = ("--without", "tebo")


def kinds(done):
    return [one["kind"] for one in done.json()["losses"]]


def has_restored(done):
    return "[2/6]" in done.err


class RebuildTest(PgTest):
    """SPSE's server lives, and its data is amiss. The agent has its default settings."""

    def setUp(self):
        super().setUp()
        self.bids = HashedBids()
        self.office = Office(self, self.bids)
        self.cluster, self.tebo, self.jambi = self.office.cluster, self.office.tebo, self.office.jambi
        self.office.start_agent(self.office.rows_section(keys="", password=None), self.office.files_section(keys=""))
        wait_mirrored(self.cluster)

    def copy_disk(self, site):
        """Returns the folder with the copy. The agent stays stopped."""
        copy = self.path(f"copy{len(os.listdir(self.folder))}")
        os.mkdir(copy)
        site.agent.stop()
        site.server.stop()
        for name, folder in (("data", site.server.data), ("uploads", site.dir)):
            if os.path.exists(folder):
                subprocess.run(["cp", "-a", folder, f"{copy}/{name}"], check=True)
        site.server.start()
        return copy

    def put_database(self, site, copy):
        site.server.stop("immediate")
        site.server.wipe()
        subprocess.run(["cp", "-a", f"{copy}/data", site.server.data], check=True)
        site.server.set(port=str(site.server.port), unix_socket_directories=site.server.folder)
        site.server.start()

    def put_uploads(self, site, copy):
        shutil.rmtree(site.dir)
        subprocess.run(["cp", "-a", f"{copy}/uploads", site.dir], check=True)

    def type_hint(self, refused):
        command = re.search(r"kembarctl (takeover .*?)\)?$", refused.err.strip().splitlines()[-1])[1]
        return self.cluster.ctl("--yes", "--output", "json", *shlex.split(command), seconds=120)

    def late(self):
        return [(one["package"], one["rows"], one["files"]) for one in self.office.statement()["late"]]

    def assert_safe_with(self, site, bids):
        """SPSE has these bids, and a new one becomes safe."""
        self.assertEqual(self.bids.new_bids(site), (bids, bids))
        site.agent.stop()
        site.agent.start(wait=False)
        self.bids.bid(site, 7, 109)
        wait_mirrored(self.cluster)
        wait_recorded(site)
        if self.late():
            self.cluster.ctl("--yes", "acknowledge", site.name, "--reason", "the committee knows")
        wait_shown(lambda: self.cluster.try_ctl("status").out, r"(?m)^(\S+ )?Safe\b")

    def test_a_rollback_names_the_later_bids(self):
        tebo = self.tebo
        snapshot = self.copy_disk(tebo)
        self.assertFalse(has_restored(self.office.take_over(tebo)), "only the agent is stopped")
        tebo.agent.start()
        self.bids.bid(tebo, 1, 100)
        self.bids.bid(tebo, 2, 101)
        self.tebo.sql("UPDATE paket SET nama = 'changed' WHERE id = 5; DELETE FROM penawaran WHERE id = 1")
        wait_mirrored(self.cluster)
        tebo.agent.stop()
        self.put_database(tebo, snapshot)
        self.put_uploads(tebo, snapshot)
        self.bids.bid(tebo, 3, 100)  # SPSE uses the number and the path again
        tebo.agent.start(wait=False)
        wait_alarm(self.cluster.status, "database-set-back", seconds=90)
        tebo.server.admin.sql("postgres", "ALTER ROLE epns PASSWORD 'kept'")
        told = self.cluster.ctl("--yes", *self.office.words(tebo, "--as-of", "last-good"), seconds=120).out
        self.assertRegex(told, r"(?s)paket/3: 2 rows.*Tebo has taken over.*late data.*Next: kembarctl status")
        self.assertNotRegex(told, "letter|password epns'|source leave")
        self.assertEqual([one[:2] for one in self.late()], [("paket/3", 2)])
        self.assertEqual(self.tebo.sql("SELECT paket FROM penawaran WHERE id = 100"), "1")
        self.assert_safe_with(tebo, [100, 101])

    def test_a_dead_database_disk(self):
        tebo = self.tebo
        self.bids.bid(tebo, 1, 100)
        wait_mirrored(self.cluster)
        tebo.agent.stop()
        self.put_database(tebo, self.copy_disk(self.jambi))
        tebo.agent.start(wait=False)
        wait_alarm(self.cluster.status, "capture-blocked", seconds=90)
        tebo.upload("last.doc", b"the other source is awaited")
        self.assertEqual(kinds(self.office.take_over(tebo)), ["gap", "blocked-source"])
        self.assertTrue(os.path.exists(f"{tebo.dir}/last.doc"))
        self.assert_safe_with(tebo, [100])

    def test_the_alarm_of_a_stopped_agent_ends_when_the_next_one_records(self):
        before = self.cluster.status()["commit_index"]
        self.bids.bid(self.tebo, 1, 100)
        wait_mirrored(self.cluster)
        self.office.take_over(self.tebo, "--as-of", before)
        wait_alarm(self.cluster.status, "writer-stopped", seconds=90)  # that agent still runs, and is killed now
        self.assert_safe_with(self.tebo, [])

    def test_tables_are_dropped_while_the_agent_is_stopped(self):
        self.bids.bid(self.tebo, 1, 100)
        wait_mirrored(self.cluster)
        self.tebo.agent.stop()
        self.tebo.server.admin.sql(DATABASE, "DROP SCHEMA public CASCADE")
        self.assertTrue(has_restored(self.office.take_over(self.tebo, "--accept-loss")))
        self.assert_safe_with(self.tebo, [100])

    def test_a_stopped_database_and_a_silent_agent_are_not_called_lost(self):
        self.tebo.server.stop()
        wait_alarm(self.cluster.status, "capture-fails", seconds=90)
        self.assertIn("It has last reported", self.office.take_over(self.jambi, "--timeout", 5, code=1).err)
        self.tebo.agent.stop()
        self.tebo.server.start()
        self.tebo.server.drop_database(DATABASE)
        self.assertIn("--accept-loss", self.office.take_over(self.tebo, code=1).err)

    def test_lost_uploads_come_back_beside_a_healthy_database(self):
        self.bids.bid(self.tebo, 1, 100)
        wait_mirrored(self.cluster)
        shutil.rmtree(self.tebo.dir)
        wait_alarm(self.cluster.status, "capture-fails", "capture-blocked", seconds=90)
        self.tebo.sql("UPDATE paket SET nama = 'last' WHERE id = 1")
        self.office.take_over(self.tebo, "--as-of", "newest")
        self.assertEqual(self.tebo.sql("SELECT nama FROM paket WHERE id = 1"), "last")
        self.assert_safe_with(self.tebo, [100])

    def test_a_copy_of_the_server_is_restored(self):
        tebo, jambi = self.tebo, self.jambi
        self.put_database(jambi, self.copy_disk(tebo))  # with the slot and the canary
        tebo.agent.start()
        self.bids.bid(tebo, 1, 100)
        self.tebo.sql("UPDATE paket SET nama = 'changed'")
        wait_mirrored(self.cluster)
        self.office.lose_tebo()
        self.office.take_over(jambi, *LOST)
        self.assertEqual(self.late(), [])
        self.cluster["tebo"].start()
        self.assert_safe_with(jambi, [100])

    def test_only_the_stream_tells_a_copy_with_the_last_canary(self):
        tebo = self.tebo
        snapshot = self.copy_disk(tebo)
        tebo.agent.start()
        self.bids.bid(tebo, 1, 100)
        wait_mirrored(self.cluster)
        tebo.agent.stop()
        self.put_database(tebo, snapshot)
        self.tebo.sql("UPDATE kembar.canary SET at = now(); SELECT n INTO much FROM generate_series(1, 200000) n")
        self.assertTrue(has_restored(self.office.take_over(tebo, "--accept-loss")))
        self.assertEqual(self.bids.new_bids(tebo), ([100], [100]))

    def test_a_result_stays_without_its_journal_and_a_journal_proves_nothing(self):
        jambi, journal = self.jambi, f"{self.jambi.config_dir}/takeover.state"
        self.office.lose_tebo()
        self.office.take_over(jambi, *LOST)
        self.bids.bid(jambi, 3, 100)
        os.rename(journal, self.path("journal"))
        self.assertFalse(has_restored(self.office.take_over(jambi, *LOST, "--set-aside", DATABASE)))
        os.rename(self.path("journal"), journal)
        self.cluster["tebo"].start()
        self.tebo.agent.start(wait=False)  # it has the same host name, and comes first
        wait_alarm(self.cluster.status, "writer-stopped", seconds=90)
        self.tebo.agent.terminate()
        self.assert_safe_with(jambi, [100])

        jambi.agent.stop()
        jambi.server.drop_database(DATABASE)
        self.assertTrue(has_restored(self.office.take_over(jambi, "--accept-loss")))
        self.assertEqual(self.bids.new_bids(jambi), ([100, 109],) * 2)

    def test_half_of_a_result_is_replaced_only_by_the_printed_command(self):
        self.office.lose_tebo()
        self.office.take_over(self.jambi, *LOST)
        self.bids.bid(self.jambi, 3, 100)
        shutil.rmtree(self.jambi.dir)
        refused = self.office.take_over(self.jambi, *LOST, code=1)
        self.assertIn("SPSE may have worked on it", refused.err)
        self.assertTrue(has_restored(self.type_hint(refused)))
        self.assertEqual(self.late(), [("paket/3", 2, 0)])

    def test_what_cannot_be_told_is_no_success(self):
        tebo = self.tebo
        tebo.agent.stop()
        dump = run(f"{tebo.server.programs}/pg_dump", "--create", tebo.server.dsn(DATABASE)).out
        tebo.server.drop_database(DATABASE)
        tebo.server.sql("postgres", dump)
        refused = self.office.take_over(tebo, "--accept-loss", code=1)
        self.assertIn("cannot be told", refused.err)
        self.assertTrue(has_restored(self.type_hint(refused)))

    def test_an_old_database_that_cannot_be_read_is_named(self):
        self.put_database(self.jambi, self.copy_disk(self.tebo))
        self.jambi.server.sql("postgres", f"ALTER DATABASE {DATABASE} ALLOW_CONNECTIONS false")
        self.office.lose_tebo()
        self.office.take_over(self.jambi, *LOST)
        self.assertRegex(self.cluster.ctl("quarantine", "list").out, r"_before_\w+\s+was\s+not\s+examined")

    def test_all_commands_find_the_same_and_each_hint_works(self):
        admin = self.tebo.server.admin
        admin.sql(DATABASE, "CREATE CAST (bigint AS text) WITH INOUT AS IMPLICIT;"
                            "SET session_replication_role = replica; INSERT INTO penawaran VALUES (50, 4711)")
        self.office.wait_loss("needs-superuser")
        wait_mirrored(self.cluster)
        found = ["not-valid", "refused-parts"]
        self.assertEqual([one["kind"] for one in self.office.drill(code=1)["losses"]], found)
        planned = self.cluster.ctl(*self.office.words(self.jambi, "--dry-run")).out
        self.assertRegex(planned,
                         r"(?s)The drill of .* has failed.*rows violate.*CAST \(bigint AS text\).*--trust-schema")
        self.office.lose_tebo()
        done = self.office.take_over(self.jambi, *LOST, code=1)
        self.assertEqual(kinds(done), found)
        self.assertEqual([one["kind"] for one in self.office.statement()["takeovers"][0]["losses"]], found)
        self.bids.bid(self.jambi, 3, 100)
        self.assertEqual(kinds(self.type_hint(done)), ["not-valid"])
        self.assertEqual(self.jambi.server.admin.sql(DATABASE, "SELECT length(max(id)::bigint) FROM penawaran"), "3")

    def test_the_printed_psql_makes_what_was_left_out(self):
        self.tebo.server.admin.sql(DATABASE, 'CREATE COLLATION pg_catalog.khusus FROM "C"')
        self.tebo.sql("CREATE INDEX urut ON paket (nama COLLATE khusus)")
        wait_for("the index", lambda: any("urut" in one.get("payload", "") for one in self.cluster.records()), 90)
        wait_mirrored(self.cluster)
        self.office.lose_tebo()
        hint = self.office.take_over(self.jambi, *LOST, code=1).err.strip().rpartition("and then: ")[2].rstrip(")")
        self.jambi.server.admin.sql(DATABASE, 'CREATE COLLATION pg_catalog.khusus FROM "C"')
        self.assertEqual(run(*shlex.split(hint)).code, 0)
        self.assertEqual(self.jambi.server.admin.sql(DATABASE, "SELECT to_regclass('urut')"), "urut")


if __name__ == "__main__":
    main()
