#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
"""The moment passes a row only with its schema, and no migration takes safe rows away unnoticed."""
from catalog_case import MOVE, CatalogCase
from cluster import main
from pg_case import DATABASE


class Catalog(CatalogCase):
    def test_a_loosened_rule_and_moved_rows(self):
        self.sql("ALTER TABLE asal ALTER n DROP NOT NULL; INSERT INTO asal VALUES (10, NULL)")
        self.pass_moment()
        self.lose_after(MOVE)
        self.check_steps_back()
        self.assertEqual(self.jambi.server.admin.sql(DATABASE, "SELECT id FROM asal WHERE n IS NULL"), "10")


if __name__ == "__main__":
    main()
