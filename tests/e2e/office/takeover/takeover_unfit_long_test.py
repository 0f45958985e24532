# SPDX-License-Identifier: Apache-2.0
# Tier: long
"""Files were emptied or cut at the office before the safe moment. A takeover names each package that `package list`
calls incomplete. It and `package show` print the same commands, which bring the bids back."""
import os

from cluster import main
from interfaces import assert_keys_kept
from local_office import Office
from office_applications import BY_PATH, Bids
from pg_case import DATABASE, PgTest
from waits import wait_mirrored, wait_no_difference

OWN = "paket/3/3.doc"  # its row names it, and its path puts it into the package too


class UnfitTest(PgTest):
    def test_emptied_and_cut_files(self):
        bids = Bids()
        office = Office(self, bids)
        cluster, tebo, jambi = office.cluster, office.tebo, office.jambi
        tebo.upload(OWN, b"bid 3")
        tebo.upload("7.doc", b"")
        tebo.server.sql(DATABASE, f"UPDATE penawaran SET berkas = '{OWN}' WHERE id = 3;"
                                  "INSERT INTO penawaran VALUES (7, 7, NULL, '7.doc', NULL)")
        office.start_split_agents()
        wait_mirrored(cluster)
        for path, size in (("2.doc", 0), (OWN, 0), ("4.doc", 2), (BY_PATH, 0)):
            os.truncate(f"{tebo.dir}/{path}", size)
        wait_no_difference(cluster.try_ctl, *tebo.files_to_compare())
        # SPSE works on. Files without any later row would put the database in doubt, and hold the recovery point back.
        tebo.server.sql(DATABASE, "UPDATE paket SET nama = 'Jalan' WHERE id = 1")
        wait_mirrored(cluster)
        incomplete = [one["package"] for one in cluster.ctl_json("package", "list") if one["state"] == "incomplete"]
        self.assertEqual(incomplete, ["paket/2", "paket/3", "paket/4"])
        office.lose_tebo()

        done = office.take_over(jambi, "--without", "tebo").json()
        self.assertEqual([(one["kind"], one["packages"]) for one in done["losses"]], [("mismatch", incomplete)])
        for key in ("incomplete", "spoiled"):
            self.assertEqual([one["package"] for one in done["shortfall"][key]], incomplete)
        last_lines = cluster.ctl("--yes", *office.words(jambi, "--without", "tebo")).out
        for one in done["shortfall"]["spoiled"]:
            self.assertIn(one["command"], last_lines)
            self.assertIn(one["command"].replace(jambi.dir, "DIR"), cluster.ctl("package", "show", one["package"]).out)
        assert_keys_kept("earlier files of package show", "package show",
                         {"earlier_files": cluster.ctl_json("package", "show", "paket/2")["earlier_files"]})
        self.assertEqual(cluster.ctl_json("package", "show", "paket/2", "--as-of", done["as_of"])["earlier_files"], [])
        for package, kinds in (("paket/3", ["mismatch"]), ("paket/6", [])):
            plan = cluster.ctl_json("restore", "package", package, "--dry-run", "--dir", jambi.dir,
                                    "--dsn", jambi.server.dsn(DATABASE, user="kembar"))
            self.assertEqual([one["kind"] for one in plan["losses"]], kinds)
        self.assertEqual(bids.unreadable(jambi), [2, 3, 4, 6])
        office.type_all(one["command"] for one in done["shortfall"]["spoiled"])
        self.assertEqual(bids.unreadable(jambi), [6], "no row says that the last file must have a content")


if __name__ == "__main__":
    main()
