#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
"""The programs of the last release, beside today's: upgrades while clients append and an agent captures,
failovers between two versions, and the way back."""
import history
from cluster import BIN, main, say, wait_for
from load import Load, check_acked
from pg_case import PgTest
from releases import LAST, programs_of, using

TODAY = BIN


class VersionsTest(PgTest):
    def start_office(self, programs):
        with using(programs):
            cluster = self.start_cluster("tebo", "jambi")
            office = history.Office(cluster, self.start_server())
            self.agents.append(office.agent)
            office.play()
        return cluster, office

    def restart(self, daemon, programs):
        self.assertEqual(daemon.terminate(), 0)
        with using(programs):
            daemon.start()

    def work(self, office, name):
        """The application stores a row and its file. Both must arrive, and be restored from the mirror."""
        office.write(f"uploads/paket/1/{name}.pdf", name * 300_000)
        office.server.sql(history.DATABASE,
                          f"INSERT INTO dokumen SELECT max(dok_id) + 1, 1, 'paket/1/{name}.pdf' FROM dokumen")
        office.wait_log_equal()
        cluster = office.cluster
        mirror = next(node["name"] for node in cluster.status()["nodes"] if node["role"] == "mirror")
        cluster.ctl("--yes", "restore", "postgres", "--at", mirror, "--dsn", office.server.create_database(name))
        self.assertEqual(history.rows_of(office.server, name), history.rows_of(office.server, history.DATABASE))
        cluster.ctl("--yes", "restore", "documents", "--at", mirror, "--to", self.path(name))
        self.assertLessEqual(history.files_of(office.uploads).items(), history.files_of(self.path(name)).items())

    def test_the_mirror_and_then_the_primary_are_upgraded_under_load(self):
        old = programs_of(LAST)
        cluster, office = self.start_office(old)  # jambi is the primary
        load = Load(cluster, "uji", clients=4).start()
        self.addCleanup(load.stop)
        for daemon in (cluster["tebo"], cluster["jambi"], office.agent):
            load.wait_acked(load.count() + 200)
            self.restart(daemon, TODAY)
            load.wait_acked(load.count() + 200, seconds=60)
        load.stop()
        self.work(office, "baru")
        wait_for("both sites to sign", lambda: cluster.try_ctl("checkpoint", "--covering", 1).code == 0)
        for site in ("tebo", "jambi"):
            acknowledged = check_acked(self, load.acked(), cluster.records(site), site)
        say(f"{acknowledged} appends were acknowledged during the upgrade; both sites hold all")

    def fail_over_in_both_directions_with_either_tool(self, old):
        """In the end, tebo and the agent have today's programs."""
        cluster, office = self.start_office(old)
        versions = {"tebo": TODAY, "jambi": old}
        self.restart(cluster["tebo"], TODAY)
        for number, (lost, heir, tool) in enumerate([("jambi", "tebo", TODAY), ("tebo", "jambi", old)] * 2):
            if number == 2:
                self.restart(office.agent, TODAY)
            with using(tool if number < 2 else old if tool == TODAY else TODAY):
                self.work(office, f"sebelum{number}")
                cluster[lost].kill9()
                self.assertEqual(cluster.failover(heir, lost)["lost"], "none")
            if number == 1:
                cluster[lost].wipe()  # the new version gets everything from the old one
            with using(versions[lost]):
                cluster[lost].start()
            wait_for(f"{lost} to count again", lambda: (cluster.status() or {}).get("left_out") == [], 60)
        return cluster, office

    def test_the_newest_release_fails_over_with_today_and_comes_back(self):
        old = programs_of(LAST)
        cluster, office = self.fail_over_in_both_directions_with_either_tool(old)
        for daemon in (cluster["tebo"], office.agent):
            self.restart(daemon, old)
        with using(old):
            self.work(office, "kembali")
            cluster.ctl("verify")


if __name__ == "__main__":
    main()
