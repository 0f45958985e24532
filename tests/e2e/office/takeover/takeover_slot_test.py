#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
# Subjects: common/postgres office/rebuild
"""A takeover rebuilds SPSE's own server, whose agent has a replication slot with a name of the office's choice."""
from pathlib import Path

from cluster import main
from pg_case import DATABASE, SLOT
from takeover_case import TakeoverCase


class OwnSlotTest(TakeoverCase):
    def slots(self):
        """Each permanent slot, and whether it belongs to the database that has the office's name."""
        return self.tebo.server.admin.sql("postgres", f"""
            SELECT string_agg(slot_name || ' ' || (database = '{DATABASE}'), ', ' ORDER BY slot_name::text COLLATE "C")
            FROM pg_replication_slots WHERE NOT temporary""")

    def record_with_the_slot_epns(self):
        """Returns an index before the last bid. The agent is stopped."""
        tebo, config = self.tebo, Path(self.tebo.agent.config_path)
        tebo.agent.stop()
        tebo.server.admin.sql(DATABASE, f"SELECT pg_copy_logical_replication_slot('{SLOT}', 'epns')")
        config.write_text(config.read_text().replace(f'slot = "{SLOT}"', 'slot = "epns"'))
        self.start_agent_of(tebo)
        before = self.cluster.status()["commit_index"]
        self.start_agent_of(tebo)
        tebo.agent.stop()
        return before

    def test_only_the_configured_slot_is_dropped(self):
        tebo, before = self.tebo, self.record_with_the_slot_epns()
        for name in ("epns_laporan", "kembaran"):  # of other programs
            tebo.server.admin.sql(DATABASE, f"SELECT pg_create_logical_replication_slot('{name}', 'pgoutput')")
        self.assertEqual(self.slots(), f"epns true, epns_laporan true, {SLOT} true, kembaran true")

        done = self.take_over(tebo, "--as-of", before)
        self.assertEqual(self.slots(), "epns_laporan false, kembaran false")
        self.assertRegex(done.out, "(?s)inactive replication slot epns_laporan .*inactive replication slot kembaran ")

        self.start_agent_of(tebo)
        self.assertEqual(self.slots(), "epns true, epns_laporan false, kembaran false")

    def test_a_slot_that_stays_with_its_database_is_named_and_its_name_given_up(self):
        before = self.record_with_the_slot_epns()
        done = self.take_over(self.tebo, "--as-of", before, "--database", "epns_baru")
        self.assertIn("inactive replication slot epns ", done.out)
        self.assertNotIn('slot = "epns"', Path(self.tebo.agent.config_path).read_text())


if __name__ == "__main__":
    main()
