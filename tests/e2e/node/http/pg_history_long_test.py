#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
"""A package has one history: with each version of its files, and without Kembar's own rewrites as changes."""
import hashlib

from cluster import main, wait_for
from documents_case import read
from local_office import Office
from office_applications import BID_RULES, Bids
from page_case import committee_of
from pg_case import DATABASE, PgTest
from waits import wait_mirrored, wait_no_difference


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
        page = committee_of(cluster)
        office.start_split_agents()
        wait_mirrored(cluster)
        before = self.stated("paket/2")["last_change"]
        tebo.upload("2.doc", b"a cheaper bid")
        wait_for("both versions", lambda: self.history("paket/2").count("document/2.doc") == 2)
        stated, digest = self.stated("paket/2"), hashlib.sha256(b"bid 2").hexdigest()
        self.assertGreater(stated["last_change"], before)
        self.assertEqual([(one["sha256"], one["fate"]) for one in stated["earlier_versions"]], [(digest, "replaced")])
        self.assertIn(digest, page("tebo", "/package?package=paket/2"))
        said = cluster.ctl("restore", "package", "paket/2", "--dsn", tebo.server.dsn(DATABASE), "--dir", tebo.dir).out
        office.type_all(line for line in said.splitlines() if line.startswith("  kembarctl restore documents"))
        self.assertEqual(read(f"{tebo.dir}/2.doc"), b"bid 2")
        self.assertNotIn("2.doc", page("tebo", "/package?package=paket/2"))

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
        self.assertNotIn("Deleted", page("tebo", "/?lang=en"))

        listed = {one["package"]: one["state"] for one in cluster.ctl_json("package", "list")}
        self.assertEqual((listed["paket/6"], listed.get("paket/4")), ("regrouped", None),
                         "only the first has a file left")


if __name__ == "__main__":
    main()
