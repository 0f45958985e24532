#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
# Subjects: node/view node/store
"""0.6.0 ignores the stored summaries of packages, and leaves them behind the log. After the next upgrade, today's nodes
must catch up with everything that 0.6.0 has appended."""
import collections
import os

from cluster import BIN, main, wait_for
from history import DATABASE, MAPPING, SCHEMA, Office
from pg_case import PgTest
from releases import COMMITS, programs_of, using

# Most packages stay untouched, so the nodes update their summaries and do not rebuild them.
MORE = """
INSERT INTO paket (pkt_id, pkt_nama) SELECT n, 'Sumur ' || n FROM generate_series(101, 300) n;
SELECT setval('paket_pkt_id_seq', 300);
DELETE FROM lampiran;  -- the mapping has no rule for its paths
"""
CHANGES = """
UPDATE paket SET pkt_nama = 'Jembatan Sumay' WHERE pkt_id = 1;
INSERT INTO dokumen VALUES (4, 4, 'paket/4/belum ada.pdf');
INSERT INTO paket (pkt_id, pkt_nama) VALUES (6, 'Obat generik');
"""


class SummariesBack(PgTest):
    def restart(self, programs):
        self.office.agent.terminate()
        for node in self.cluster:
            self.assertEqual(node.terminate(), 0)
        with using(programs):
            self.cluster.start()
            self.office.agent.start()

    def assert_packages(self, count, incomplete, titles):
        """Both sites list and count them so."""
        wanted = {"complete": count - len(incomplete), "incomplete": len(incomplete)}

        def listed(site):
            packages = {one["package"]: one for one in self.cluster.packages(site)}
            return {name for name, one in packages.items() if one["state"] != "complete"} == incomplete and packages

        def counted(site):
            counts = self.cluster.node_status(site)["packages"] or {}
            return {state: counts.get(state) for state in wanted} == wanted

        self.office.wait_log_equal()
        for site in self.cluster.nodes:
            wait_for(f"{site} to count {wanted}", lambda: counted(site), 120)
            packages = wait_for(f"{site} to list {incomplete} as incomplete", lambda: listed(site), 120)
            self.assertEqual(collections.Counter(one["state"] for one in packages.values()), wanted)
            self.assertEqual({name: packages[name]["title"] for name in titles}, titles)
        self.assertEqual([node["errors"] for node in self.cluster.ctl_json("verify")["nodes"]], [[], []])

    def test_down_and_up_again(self):
        old = programs_of(COMMITS["0.6.0"])
        cluster = self.cluster = self.start_cluster("tebo", "jambi")
        office = self.office = Office(cluster, self.start_server())
        self.agents.append(office.agent)
        office.server.create_database(DATABASE)
        office.server.sql(DATABASE, SCHEMA + MORE)
        office.write("uploads/paket/1/penawaran.pdf", "penawaran")
        drawing = office.write("uploads/paket/2/gambar.pdf", "gambar")
        office.configure_agent(MAPPING)
        office.agent.start()
        self.assert_packages(205, {"paket/3"}, {"paket/1": "Jalan ruas 1"})

        self.restart(old)
        changed = (206, {"paket/2", "paket/4"}, {"paket/1": "Jembatan Sumay", "paket/6": "Obat generik"})
        with using(old):
            office.server.sql(DATABASE, CHANGES)
            office.write("uploads/paket/3/hilang.pdf", "ketemu")
            os.remove(drawing)
            self.assert_packages(*changed)

        self.restart(BIN)
        self.assert_packages(*changed)
        self.assertEqual([one["package"] for one in cluster.ctl_json("package", "find", "Sumay")], ["paket/1"])
        for node in cluster:
            self.assertNotRegex(node.log_tail(1000), "summaries_discarded|packages_uncounted|level=critical")


if __name__ == "__main__":
    main()
