#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
# Subjects: agent/postgres restore/changes
"""A table that is reloaded from a dump loses its newest rows. Every command says so, and leads back to them."""
from cluster import main
from pg_case import PgTest
from reloaded_office import ADD_KEY, ReloadedOffice


class Reload(PgTest):
    def test_a_table_comes_back_without_its_key(self):
        office = ReloadedOffice(self)
        office.dump_and_bid()
        office.pg_restore("--clean")
        office.assert_found("package show")
        office.sql(ADD_KEY)
        office.assert_silent()


if __name__ == "__main__":
    main()
