#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
"""A package has one history: with each version of its files, and without Kembar's own rewrites as changes."""
import hashlib
import os
import sys

from cluster import SOURCE, main, wait_for
from documents_case import read
from local_office import Office
from office_applications import BID_RULES, Bids
from pg_case import DATABASE, PgTest
from waits import wait_mirrored, wait_no_difference

sys.path.append(os.path.join(SOURCE, "tests", "formats"))
from releases import COMMITS, programs_of, using  # noqa: E402


class History(PgTest):
    def history(self, package, rewrite=False):
        return [one["item"] for one in self.cluster.ctl_json("package", "history", package)
                if one["rewrite"] == rewrite]

    def stated(self, package):
        return self.cluster.ctl_json("report", package)["statement"]

    def test_a_replaced_bid_a_migration_and_a_new_mapping(self):
        office = Office(self, Bids())
        tebo = office.tebo
        cluster = self.cluster = office.cluster
        office.start_split_agents()
        wait_mirrored(cluster)
        before = self.stated("paket/2")["last_change"]
        tebo.upload("2.doc", b"a cheaper bid")
        wait_for("both versions", lambda: self.history("paket/2").count("document/2.doc") == 2)
        stated, digest = self.stated("paket/2"), hashlib.sha256(b"bid 2").hexdigest()
        self.assertGreater(stated["last_change"], before)
        self.assertEqual([(one["sha256"], one["fate"]) for one in stated["earlier_versions"]], [(digest, "replaced")])
        self.assertIn(digest, cluster["tebo"].get("/package?package=paket/2")[1])
        said = cluster.ctl("restore", "package", "paket/2", "--dsn", tebo.server.dsn(DATABASE), "--dir", tebo.dir).out
        office.type_all(line for line in said.splitlines() if line.startswith("  kembarctl restore documents"))
        self.assertEqual(read(f"{tebo.dir}/2.doc"), b"bid 2")
        self.assertNotIn("2.doc", cluster["tebo"].get("/package?package=paket/2")[1])

        # The slot is lost, so a migration and a real change come in one copy.
        untouched, changed = (self.stated(name)["last_change"] for name in ("paket/4", "paket/1"))
        tebo.agent.stop()
        wait_for("the slot", lambda: not tebo.server.sql(DATABASE, "SELECT 1 FROM pg_replication_slots WHERE active"))
        tebo.server.admin.sql(DATABASE, "SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots")
        tebo.server.sql(DATABASE, """
            ALTER TABLE penawaran ADD tahun int DEFAULT 2027; ALTER TABLE penawaran RENAME isi TO teks;
            UPDATE penawaran SET teks = 'lain' WHERE id = 1""")
        tebo.agent.start()
        wait_no_difference(cluster.try_ctl, *tebo.rows_to_compare())
        self.assertIn("row/public.penawaran/4", self.history("paket/4", rewrite=True))
        self.assertEqual(self.stated("paket/4")["last_change"], untouched)
        self.assertGreater(self.stated("paket/1")["last_change"], changed)

        tebo.agent.stop()
        tebo.server.sql(DATABASE, "ALTER TABLE penawaran RENAME TO tawaran")
        self.path("mapping.toml", BID_RULES.replace('prefix = "paket/"', 'prefix = "lelang/"')
                  .replace("public.penawaran", "public.tawaran"))
        tebo.agent.start()
        wait_no_difference(cluster.try_ctl, *tebo.rows_to_compare())
        shown = cluster.ctl_json("package", "show", "paket/4")
        self.assertEqual((shown["state"], shown["deleted"]), ("regrouped", None))
        self.assertEqual(self.stated("lelang/4")["last_change"], untouched)
        self.assertEqual(cluster.ctl_json("package", "list", "--state", "deleted"), [])
        self.assertNotIn("was deleted", cluster.ctl("report", "paket/4").out)
        self.assertNotIn("Deleted", cluster["tebo"].get("/?lang=en")[1])

        # A program of 0.3.0 gets only states that it knows, and the lists that it has always got.
        def listed():
            return {one["package"]: one["state"] for one in cluster.ctl_json("package", "list")}

        new = listed()
        self.assertEqual((new["paket/6"], new.get("paket/4")), ("regrouped", None), "only the first has a file left")
        regrouped = [one["package"] for one in cluster.ctl_json("package", "list", "--state", "regrouped")]
        with using(programs_of(COMMITS["0.3.0"])):
            old = cluster.ctl_json("package", "show", "paket/4")
            self.assertEqual((old["state"], old.keys() - shown.keys()), ("deleted", set()))
            self.assertEqual([one["package"] for one in cluster.ctl_json("package", "list", "--state", "deleted")],
                             regrouped)
            self.assertEqual(listed(), new | {"paket/6": "deleted"})


if __name__ == "__main__":
    main()
