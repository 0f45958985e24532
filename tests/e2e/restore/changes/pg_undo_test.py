#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: both, in the first with Undo.test_two_slips_among_honest_work
"""A wrong UPDATE and a wrong DELETE are found and undone, and all later work stays."""
import re
import subprocess

from cluster import main, program, wait_for
from interfaces import assert_keys_kept
from old_rows_case import MAPPING
from pg_session import ask, open_session
from undo_case import TWIN, UndoCase
from waits import wait_no_difference

NO_RAISE = """CREATE FUNCTION tolak() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN RAISE 'a trigger has fired'; END $$;
CREATE TRIGGER tolak BEFORE UPDATE ON tawar FOR EACH ROW WHEN (NEW.harga > 99 AND OLD.harga = 0)
  EXECUTE PROCEDURE tolak();
INSERT INTO tawar (paket, harga) SELECT 1 + n % 10, n FROM generate_series(21, 100) n;"""

TIED = """CREATE TABLE label (paket int REFERENCES paket ON DELETE CASCADE, nama text);
INSERT INTO label VALUES (1, 'a'), (2, 'a'), (2, 'a'), (2, 'b');
CREATE TABLE nilai (id int PRIMARY KEY, tawar int); INSERT INTO nilai SELECT n, n FROM generate_series(1, 6) n;
CREATE TABLE atur (kunci text PRIMARY KEY, isi int); INSERT INTO atur VALUES ('a', 1), ('b', 2);"""
SCORES = MAPPING.replace('"public.paket"}]', '"public.paket"}, '
                         '{table = "public.nilai", column = "tawar", parent = "public.tawar"}]')
SLOW_VACUUM = """ALTER TABLE tawar SET (autovacuum_enabled = off, autovacuum_vacuum_cost_delay = 100,
  autovacuum_vacuum_cost_limit = 1, fillfactor = 10);
INSERT INTO tawar (paket, harga, berkas) SELECT 1, n, repeat('x', 1500) FROM generate_series(1, 600) n;"""


class Undo(UndoCase):
    def test_two_slips_among_honest_work(self):
        self.open_twins(NO_RAISE, transaction_records_max=32)
        then = self.cluster.status()["commit_index"]
        update = self.slip("UPDATE tawar SET harga = 1; UPDATE tawar SET harga = 0;"
                           "UPDATE tawar SET paket = 1 WHERE id = 5; INSERT INTO paket VALUES (99, 'baru')")
        self.work("UPDATE tawar SET berkas = 'baru' WHERE id = 1; UPDATE tawar SET harga = 77 WHERE id IN (2, 4);"
                  "DELETE FROM tawar WHERE id = 3; UPDATE tawar SET harga = 0 WHERE id = 4;"
                  "INSERT INTO paket VALUES (99, 'baru') ON CONFLICT DO NOTHING")
        delete = self.slip("DELETE FROM paket WHERE id BETWEEN 18 AND 20")
        self.check_list(update, delete)
        self.check_repair(then, update)

        before = self.rows()
        planned = self.undo(update, delete, "--dry-run")
        self.assertEqual(self.rows(), before)
        self.assertEqual((planned["values"], planned["returned"]), (95, 6))
        self.assertEqual([[row["package"] for row in planned[key]] for key in ("staying", "deleted_later", "inserted")],
                         [["paket/2", "paket/4"], ["paket/3"], ["paket/99"]])
        assert_keys_kept("change undo", "change undo", planned)

        command = self.begin_undo(update, delete)
        # The question blocks nobody, and what is done meanwhile counts too.
        self.work("BEGIN; LOCK paket, tawar IN EXCLUSIVE MODE; COMMIT;"
                  "UPDATE tawar SET harga = 5 WHERE id = 6; UPDATE tawar SET harga = 0 WHERE id = 6")
        said = command.communicate("undo\n")[0]
        self.assertEqual(command.returncode, 0, said)
        self.assertRegex(said, r"paket/6 +public.tawar +6 +harga")
        self.assert_as_twin()
        self.assertIn("a trigger has fired", str(self.server.try_sql(
            self.agent.database, "UPDATE tawar SET harga = 100 WHERE id = 4")))
        self.assertEqual(self.undo(delete, update)["tables"], [])
        self.assert_as_twin()
        self.assertEqual([one["rows"] for one in self.listed("--package", "paket/20")], [101, 99, 6])
        self.assert_refused("is not the number of a change", update - 1)
        self.assert_refused("both removes and adds keys", self.slip("UPDATE tawar SET id = 500 WHERE id = 9"))

    def test_what_is_certain_comes_back(self):
        self.open_twins(TIED, SCORES)
        self.work("DELETE FROM tawar WHERE id = 3")  # its score is an orphan from now on
        slips = [self.slip("DELETE FROM nilai; DELETE FROM paket WHERE id < 3; DELETE FROM atur"),
                 self.slip("INSERT INTO atur VALUES ('a', 0)")]
        self.server.sql(TWIN, "DELETE FROM paket WHERE id = 1; DELETE FROM nilai WHERE id IN (1, 4, 5)")
        self.work("INSERT INTO paket VALUES (1, 'baru'); DELETE FROM tawar WHERE id IN (4, 5);"
                  "INSERT INTO tawar VALUES (5, 9)")
        held = [("public.label", "parent-taken"), ("public.nilai", "parent-held"), ("public.nilai", "parent-missing"),
                ("public.nilai", "parent-taken"), ("public.paket", "key-taken"), ("public.tawar", "parent-taken")]
        for returned in (9, 0):
            answer = self.undo(*slips)
            self.assertCountEqual([(row["table"], row["cause"]) for row in answer["held_back"]], held)
            self.assertEqual((answer["returned"], answer["inserted"]), (returned, []))
            self.assert_as_twin()
        assert_keys_kept("change undo with held rows", "change undo", {"held_back": answer["held_back"]})
        self.work("DELETE FROM label WHERE nama = 'b'")
        said = self.undo_text(*slips)
        self.assertIn("Nothing was changed. 6 rows are held back.", said)
        self.assertRegex(said, r"- public.label \S+ its parent in public.paket was replaced")
        self.assert_as_twin()
        table = re.search(r"kembarctl change list --table (\S+)", said)[1]
        parent = next(one["index"] for one in self.listed("--table", table) if one["deleted"] == 2 and
                      one["tables"] == [table] and "paket/4" in one["packages"])
        self.assertEqual(self.undo(*slips, parent)["returned"], 2)

    def test_it_says_what_is_in_its_way(self):
        self.open_twins(SLOW_VACUUM)
        slip = self.slip("UPDATE paket SET nama = id")
        self.undo(self.slip("UPDATE paket SET nama = -id"))
        numbers = [slip]
        for _ in ("the wrong correction", "its undo"):
            numbers = re.search(r"in 20 rows. .* kembarctl change undo ([\d ]+) ", self.undo_text(*numbers))[1].split()
        self.assertEqual(self.undo(*numbers)["values"], 20)

        slip = self.slip("DELETE FROM tawar")
        reader = open_session(self, self.server)
        ask(reader, "SET application_name = 'lupa'; BEGIN; LOCK tawar IN ACCESS SHARE MODE")
        pid = self.sql("SELECT pid FROM pg_stat_activity WHERE application_name = 'lupa'")
        # The same timeout limits the wait for the agent, whose timers alone can take five seconds.
        refusal = self.assert_refused(rf"session {pid} \(.*lupa\) keeps a lock on .*tawar", slip, "--timeout", 20)
        self.sql(re.search(r"SELECT pg_terminate_backend\(\d+\)", refusal)[0])
        self.server.set(autovacuum="on", autovacuum_naptime=1)
        self.server.reload()
        self.sql("ALTER TABLE tawar RESET (autovacuum_enabled)")
        vacuums = "SELECT 1 FROM pg_locks WHERE relation = 'tawar'::regclass AND mode = 'ShareUpdateExclusiveLock'"
        wait_for("autovacuum", lambda: self.sql(vacuums), 60)
        self.undo(slip, "--timeout", 90)  # the vacuum would take twice as long
        self.assertIn("canceling autovacuum task", self.server.log_tail(1000))
        self.assert_as_twin()

    def test_spse_commits_while_a_repair_meets_an_open_transaction(self):
        self.open_twins()
        other = open_session(self, self.server)
        for words in (("change", "undo"), ("restore", "package", "paket/1"),
                      ("restore", "postgres", "--table", "public.tawar")):
            then = self.cluster.status()["commit_index"]
            slip = self.slip("DELETE FROM tawar WHERE paket = 1")
            more = {"undo": [slip], "package": [], "postgres": ["--as-of", then]}[words[1]]
            ask(other, "BEGIN; UPDATE tawar SET harga = harga WHERE paket = 2")
            command = self.enterContext(subprocess.Popen(
                [program("kembarctl"), "--node", self.cluster.addresses, "--yes", "--timeout", "120", *words,
                 *map(str, more), "--dsn", self.dsn], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True))
            self.addCleanup(command.kill)
            self.read_until(command, "The tables are in use")
            for _ in range(20):  # each would fail if it had to queue behind the repair
                self.sql("SET lock_timeout = '3s';"
                         "UPDATE tawar SET harga = harga WHERE paket = 3; SELECT pg_sleep(0.1)")
            self.assertIsNone(command.poll())
            ask(other, "ROLLBACK")
            said = command.communicate()[0]
            self.assertEqual(command.returncode, 0, said)
            self.assert_as_twin()
            wait_no_difference(self.cluster.try_ctl, "postgres", "--dsn", self.dsn, "--as-of", "newest")

    def check_list(self, update, delete):
        answer = self.cluster.ctl_json("change", "list")
        assert_keys_kept("change list", "change list", answer)
        first, second = answer["changes"][:2]
        self.assertEqual([one["rows"] for one in answer["changes"]], [101, 6, 2, 1, 1, 1])
        self.assertEqual((first["index"], first["inserted"], first["columns"], len(first["packages"])),
                         (update, 1, ["public.tawar.harga", "public.tawar.paket"], 21))
        self.assertEqual((second["index"], second["deleted"], second["tables"]),
                         (delete, 6, ["public.paket", "public.tawar"]))
        self.assertEqual(self.listed("--table", "public.paket"), [first, second])
        self.assertEqual(self.listed("--since", update + 1, "--top", 1), [second])

    def check_repair(self, then, update):
        before, table = self.rows(), ("postgres", "--table", "public.tawar", "--as-of", then)
        refusal = self.repair(*table, code=1)
        self.assertIn(f"kembarctl change undo {update}", refusal.out)
        self.assertLess(sum(1 + len(line) // 80 for line in (refusal.out + refusal.err).splitlines()), 24)
        self.assertEqual(len(self.repair(*table, "--output", "json", code=1).json()["refused"]), 96)
        tried = self.repair(*table, "--overwrite", "--dry-run", "--output", "json").json()
        self.assertEqual(tried["later_work"],
                         {"rows": 96, "changes": 4, "largest": update, "rows_of_largest": 96, "rows_of_others": 3})
        assert_keys_kept("later work", "restore postgres", {key: tried[key] for key in ("dry_run", "later_work")})
        self.repair("postgres", "--dry-run", code=2)
        self.assertEqual(self.rows(), before)


if __name__ == "__main__":
    main()
