#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: both, in the first with RebuildTest.test_a_rollback_names_the_later_bids
# Subjects: common/target
"""A takeover looks at the real server, and rebuilds SPSE's own one. The first tier runs one of these days."""
import os
import shlex
import shutil

from cluster import main, run, wait_for
from pg_case import DATABASE
from rebuild_case import RebuildCase

LOST = ("--without", "tebo")


def kinds(done):
    return [one["kind"] for one in done.json()["losses"]]


def has_restored(done):
    return "[2/6]" in done.err


class RebuildTest(RebuildCase):
    def test_a_rollback_names_the_later_bids(self):
        tebo = self.tebo
        snapshot = self.copy_disk(tebo)
        self.assertFalse(has_restored(self.take_over(tebo)), "only the agent is stopped")
        tebo.agent.start()
        self.bid(tebo, 1, 100)
        self.bid(tebo, 2, 101)
        self.sql("UPDATE paket SET nama = 'changed' WHERE id = 5; DELETE FROM penawaran WHERE id = 1")
        self.wait_safe()
        tebo.agent.stop()
        self.put_database(tebo, snapshot)
        self.put_uploads(tebo, snapshot)
        self.bid(tebo, 3, 100)  # SPSE uses the number and the path again
        tebo.agent.start(wait=False)
        self.wait_alarm("database-set-back")
        tebo.server.admin.sql("postgres", "ALTER ROLE epns PASSWORD 'kept'")
        told = self.cluster.ctl("--yes", *self.words(tebo, "--as-of", "last-good"), seconds=120).out
        self.assertRegex(told, r"(?s)paket/3: 2 rows.*Tebo has taken over.*late data.*Next: kembarctl status")
        self.assertNotRegex(told, "letter|password epns'|source leave")
        self.assertEqual([one[:2] for one in self.late()], [("paket/3", 2)])
        self.assertEqual(self.sql("SELECT paket FROM penawaran WHERE id = 100"), "1")
        self.assert_safe_with(tebo, [100, 101])

    def test_a_dead_database_disk(self):
        tebo = self.tebo
        self.bid(tebo, 1, 100)
        self.wait_safe()
        tebo.agent.stop()
        self.put_database(tebo, self.copy_disk(self.jambi))
        tebo.agent.start(wait=False)
        self.wait_alarm("capture-blocked")
        tebo.upload("last.doc", b"the other source is awaited")
        self.assertEqual(kinds(self.take_over(tebo)), ["gap", "blocked-source"])
        self.assertTrue(os.path.exists(f"{tebo.dir}/last.doc"))
        self.assert_safe_with(tebo, [100])

    def test_the_alarm_of_a_stopped_agent_ends_when_the_next_one_records(self):
        before = self.cluster.status()["commit_index"]
        self.bid(self.tebo, 1, 100)
        self.wait_safe()
        self.take_over(self.tebo, "--as-of", before)
        self.wait_alarm("writer-stopped")  # that agent still runs, and is killed now
        self.assert_safe_with(self.tebo, [])

    def test_tables_are_dropped_while_the_agent_is_stopped(self):
        self.bid(self.tebo, 1, 100)
        self.wait_safe()
        self.tebo.agent.stop()
        self.tebo.server.admin.sql(DATABASE, "DROP SCHEMA public CASCADE")
        self.assertTrue(has_restored(self.take_over(self.tebo, "--accept-loss")))
        self.assert_safe_with(self.tebo, [100])

    def test_a_stopped_database_and_a_silent_agent_are_not_called_lost(self):
        self.tebo.server.stop()
        self.wait_alarm("capture-fails")
        self.assertIn("It has last reported", self.take_over(self.jambi, "--timeout", 5, code=1).err)
        self.tebo.agent.stop()
        self.tebo.server.start()
        self.tebo.server.drop_database(DATABASE)
        self.assertIn("--accept-loss", self.take_over(self.tebo, code=1).err)

    def test_lost_uploads_come_back_beside_a_healthy_database(self):
        self.bid(self.tebo, 1, 100)
        self.wait_safe()
        shutil.rmtree(self.tebo.dir)
        self.wait_alarm("capture-fails", "capture-blocked")
        self.sql("UPDATE paket SET nama = 'last' WHERE id = 1")
        self.take_over(self.tebo, "--as-of", "newest")
        self.assertEqual(self.sql("SELECT nama FROM paket WHERE id = 1"), "last")
        self.assert_safe_with(self.tebo, [100])

    def test_a_copy_of_the_server_is_restored(self):
        tebo, jambi = self.tebo, self.jambi
        self.put_database(jambi, self.copy_disk(tebo))  # with the slot and the canary
        tebo.agent.start()
        self.bid(tebo, 1, 100)
        self.sql("UPDATE paket SET nama = 'changed'")
        self.wait_safe()
        self.lose_tebo()
        self.take_over(jambi, *LOST)
        self.assertEqual(self.late(), [])
        self.cluster["tebo"].start()
        self.assert_safe_with(jambi, [100])

    def test_only_the_stream_tells_a_copy_with_the_last_canary(self):
        tebo = self.tebo
        snapshot = self.copy_disk(tebo)
        tebo.agent.start()
        self.bid(tebo, 1, 100)
        self.wait_safe()
        tebo.agent.stop()
        self.put_database(tebo, snapshot)
        self.sql("UPDATE kembar.canary SET at = now(); SELECT n INTO much FROM generate_series(1, 200000) n")
        self.assertTrue(has_restored(self.take_over(tebo, "--accept-loss")))
        self.assertEqual(self.new_bids(tebo), ([100], [100]))

    def test_a_result_stays_without_its_journal_and_a_journal_proves_nothing(self):
        jambi, journal = self.jambi, f"{self.jambi.config_dir}/takeover.state"
        self.lose_tebo()
        self.take_over(jambi, *LOST)
        self.bid(jambi, 3, 100)
        os.rename(journal, self.path("journal"))
        self.assertFalse(has_restored(self.take_over(jambi, *LOST, "--set-aside", DATABASE)))
        os.rename(self.path("journal"), journal)
        self.cluster["tebo"].start()
        self.tebo.agent.start(wait=False)  # it has the same host name, and comes first
        self.wait_alarm("writer-stopped")
        self.tebo.agent.terminate()
        self.assert_safe_with(jambi, [100])

        jambi.agent.stop()
        jambi.server.drop_database(DATABASE)
        self.assertTrue(has_restored(self.take_over(jambi, "--accept-loss")))
        self.assertEqual(self.new_bids(jambi), ([100, 109],) * 2)

    def test_half_of_a_result_is_replaced_only_by_the_printed_command(self):
        self.lose_tebo()
        self.take_over(self.jambi, *LOST)
        self.bid(self.jambi, 3, 100)
        shutil.rmtree(self.jambi.dir)
        refused = self.take_over(self.jambi, *LOST, code=1)
        self.assertIn("SPSE may have worked on it", refused.err)
        self.assertTrue(has_restored(self.type_hint(refused)))
        self.assertEqual(self.late(), [("paket/3", 2, 0)])

    def test_what_cannot_be_told_is_no_success(self):
        tebo = self.tebo
        tebo.agent.stop()
        dump = run(f"{tebo.server.programs}/pg_dump", "--create", tebo.server.dsn(DATABASE)).out
        tebo.server.drop_database(DATABASE)
        tebo.server.sql("postgres", dump)
        refused = self.take_over(tebo, "--accept-loss", code=1)
        self.assertIn("cannot be told", refused.err)
        self.assertTrue(has_restored(self.type_hint(refused)))

    def test_an_old_database_that_cannot_be_read_is_named(self):
        self.put_database(self.jambi, self.copy_disk(self.tebo))
        self.jambi.server.sql("postgres", f"ALTER DATABASE {DATABASE} ALLOW_CONNECTIONS false")
        self.lose_tebo()
        self.take_over(self.jambi, *LOST)
        self.assertRegex(self.cluster.ctl("quarantine", "list").out, r"_before_\w+\s+was\s+not\s+examined")

    def test_all_commands_find_the_same_and_each_hint_works(self):
        admin = self.tebo.server.admin
        admin.sql(DATABASE, "CREATE CAST (bigint AS text) WITH INOUT AS IMPLICIT;"
                            "SET session_replication_role = replica; INSERT INTO penawaran VALUES (50, 4711)")
        self.wait_loss("needs-superuser")
        self.wait_safe()
        found = ["not-valid", "refused-parts"]
        self.assertEqual([one["kind"] for one in self.drill(code=1)["losses"]], found)
        planned = self.cluster.ctl(*self.words(self.jambi, "--dry-run")).out
        self.assertRegex(planned,
                         r"(?s)The drill of .* has failed.*rows violate.*CAST \(bigint AS text\).*--trust-schema")
        self.lose_tebo()
        done = self.take_over(self.jambi, *LOST, code=1)
        self.assertEqual(kinds(done), found)
        self.assertEqual([one["kind"] for one in self.statement()["takeovers"][0]["losses"]], found)
        self.bid(self.jambi, 3, 100)
        self.assertEqual(kinds(self.type_hint(done)), ["not-valid"])
        self.assertEqual(self.jambi.server.admin.sql(DATABASE, "SELECT length(max(id)::bigint) FROM penawaran"), "3")

    def test_the_printed_psql_makes_what_was_left_out(self):
        self.tebo.server.admin.sql(DATABASE, 'CREATE COLLATION pg_catalog.khusus FROM "C"')
        self.sql("CREATE INDEX urut ON paket (nama COLLATE khusus)")
        wait_for("the index", lambda: any("urut" in one.get("payload", "") for one in self.cluster.records()), 90)
        self.wait_safe()
        self.lose_tebo()
        hint = self.take_over(self.jambi, *LOST, code=1).err.strip().rpartition("and then: ")[2].rstrip(")")
        self.jambi.server.admin.sql(DATABASE, 'CREATE COLLATION pg_catalog.khusus FROM "C"')
        self.assertEqual(run(*shlex.split(hint)).code, 0)
        self.assertEqual(self.jambi.server.admin.sql(DATABASE, "SELECT to_regclass('urut')"), "urut")


if __name__ == "__main__":
    main()
