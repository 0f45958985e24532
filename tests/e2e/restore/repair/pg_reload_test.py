#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: first
# Subjects: agent/postgres restore/changes
"""A table that is reloaded from a dump loses its newest rows. Every command says so, and leads back to them."""
from cluster import main
from reload_case import ADD_KEY, ReloadCase


class Reload(ReloadCase):
    def test_a_table_comes_back_without_its_key(self):
        self.open_reloads()
        self.dump_and_bid()
        self.pg_restore("--clean")
        self.assert_found("package show")
        self.sql(ADD_KEY)
        self.assert_silent()


if __name__ == "__main__":
    main()
