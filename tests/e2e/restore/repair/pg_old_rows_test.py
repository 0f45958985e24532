#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: first
"""A tender from before an upgrade of SPSE comes back, and nothing else changes."""
import re
import shlex

from cluster import main, wait_for
from old_rows_case import OldRowsCase


class OldRows(OldRowsCase):
    def test_a_tender_fits_the_tables_of_today(self):
        self.open_office("CREATE TABLE pegawai (id serial PRIMARY KEY);"
                         "INSERT INTO pegawai VALUES (DEFAULT), (2147483647)")
        self.sql("DELETE FROM paket WHERE id = 7")
        self.change("ALTER TABLE tawar ALTER harga TYPE numeric(22, 2), ALTER id TYPE bigint, DROP berkas, ADD sah int;"
                    "UPDATE tawar SET sah = 1; ALTER TABLE tawar ALTER sah SET NOT NULL;"
                    "ALTER TABLE tawar RENAME id TO nomor; ALTER TABLE tawar RENAME TO penawaran")
        self.assertIsNone(self.cluster.ctl_json("package", "show", "paket/8")["deleted"])
        # The other rows look as if they were only cast, and all have the same `sah`. That proves nothing.
        said = " ".join(self.repair("package", "paket/7", code=1).err.split())
        # PostgreSQL 17 also marks the columns after a converted one as changed.
        also = ["paket"] if self.server.major() >= 17 else []
        self.assertEqual(re.findall(r"--set public.penawaran.(\w+)=VALUE", said), ["harga", "nomor", *also, "sah"])
        given = [*shlex.split(re.search("keeps the old ones: (.*?);", said)[1]), "--set", "public.penawaran.sah=1"]
        self.assertEqual(self.fitted("package", "paket/7", *given, "--dry-run"), {"public.tawar.berkas": "no-column"})
        self.assertEqual(self.sql("SELECT count(*) FROM paket"), "19")
        self.assertIn("public.tawar.berkas", self.repair("package", "paket/7", *given).out)
        self.assertEqual(self.sql("SELECT * FROM penawaran WHERE paket = 7"), "7|7|70.00|1")
        self.assertEqual(self.sql("SELECT nextval('pegawai_id_seq')"), "2")
        wait_for("the alarm", lambda: "renamed: public.tawar" in self.cluster.try_ctl("--output", "json", "status").out)


if __name__ == "__main__":
    main()
