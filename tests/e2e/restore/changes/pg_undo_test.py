#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: first
"""A wrong UPDATE and a wrong DELETE are found and undone, and all later work stays."""
from cluster import main
from interfaces import assert_keys_kept
from undo_case import UndoCase

NO_RAISE = """CREATE FUNCTION tolak() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN RAISE 'a trigger has fired'; END $$;
CREATE TRIGGER tolak BEFORE UPDATE ON tawar FOR EACH ROW WHEN (NEW.harga > 99 AND OLD.harga = 0)
  EXECUTE PROCEDURE tolak();
INSERT INTO tawar (paket, harga) SELECT 1 + n % 10, n FROM generate_series(21, 100) n;"""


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
