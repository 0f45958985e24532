#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
"""The released programs, built from the history, beside today's: upgrades while clients append and an agent captures,
failovers between two versions, the way back, and versions that cannot work together."""
import os

import history
from cluster import BIN, Agent, main, program, run, say, wait_for
from frozen import kembard, read, root_of
from load import Load, check_acked
from pg_case import PgTest
from releases import COMMITS, programs_of, using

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

    def features(self, cluster):
        return {(one["on"], *one["waits_for"]) for one in cluster.status()["features"]}

    def test_the_mirror_and_then_the_primary_are_upgraded_under_load(self):
        old = programs_of("b027521b")
        cluster, office = self.start_office(old)  # jambi is the primary
        load = Load(cluster, "uji", clients=4).start()
        self.addCleanup(load.stop)
        for daemon in (cluster["tebo"], cluster["jambi"], office.agent):
            load.wait_acked(load.count() + 200)
            self.restart(daemon, TODAY)
            load.wait_acked(load.count() + 200, seconds=60)
            if daemon.name == "tebo":
                self.assertEqual(self.features(cluster), {(False, "jambi")})
                self.assertIn("Jambi has the older version 0.1.0.\nUntil it is upgraded", cluster.try_ctl("status").out)
        load.stop()
        self.work(office, "baru")
        wait_for("both sites to sign", lambda: cluster.try_ctl("checkpoint", "--covering", 1).code == 0)
        self.assertEqual(self.features(cluster), {(True,)})
        self.assertNotIn("older version", cluster.try_ctl("status").out)
        for site in ("tebo", "jambi"):
            acknowledged = check_acked(self, load.acked(), cluster.records(site), site)
        say(f"{acknowledged} appends were acknowledged during the upgrade; both sites hold all")

    def fail_over_in_both_directions_with_either_tool(self, old):
        """In the end, tebo and the agent have today's programs."""
        cluster, office = self.start_office(old)
        # An older node does not search, and lists all packages. Today's tool must choose among them.
        self.assertIn("paket/1", [one["package"] for one in cluster.ctl_json("package", "find", "1")])
        self.assert_one_line_error(cluster.try_ctl("package", "find", "absent"), "no package has", code=1)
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
        old = programs_of(COMMITS["0.9.0"])
        cluster, office = self.fail_over_in_both_directions_with_either_tool(old)
        for daemon in (cluster["tebo"], office.agent):
            self.restart(daemon, old)
        with using(old):
            self.work(office, "kembali")
            cluster.ctl("verify")

    def test_a_release_without_packs_fails_over_with_today_and_comes_back(self):
        old = programs_of("b027521b")
        cluster, office = self.fail_over_in_both_directions_with_either_tool(old)
        # The way back: the old programs refuse packs, and open everything else that today's have written.
        self.assertEqual(cluster["tebo"].terminate(), 0)
        with using(old):
            self.assert_one_line_error(cluster["tebo"].start_refused(), "blobs has format 3", "another version")
        self.assertEqual(kembard(cluster["tebo"], "--migrate-back").code, 0)
        with using(old):
            cluster["tebo"].start()
        self.restart(office.agent, old)
        with using(old):
            self.work(office, "kembali")
            cluster.ctl("verify")

    def test_an_office_of_format_1_is_converted_and_its_agents_go_on(self):
        old = programs_of("0b13305")
        cluster, office = self.start_office(old)
        standby = Agent("siaga", self.path("siaga")).write_sections(
            cluster, f'[sink]\ndsn = "{office.server.create_database("siaga")}"\n')
        self.agents.append(standby)
        with using(old):
            standby.start()
        self.wait_standby_equal(office)
        in_use = kembard(cluster["tebo"], "--migrate")
        self.assert_one_line_error(in_use, "in use", code=1)
        self.assertIn("FIX  data format 1", kembard(cluster["tebo"], "--check").out)
        for daemon in (standby, office.agent):
            daemon.terminate()
        with using(old):
            cluster.ctl("--yes", "config", "set", "--mode", "max-performance")
            cluster.wait_level()
            cluster["tebo"].terminate()
            self.assertEqual(cluster.append("hanya-jambi", "the mirror lacks this").code, 0)
        office.server.sql(history.DATABASE, "UPDATE paket SET pkt_nama = 'sementara' WHERE pkt_id = 1")
        office.server.sql(history.DATABASE, "UPDATE paket SET pkt_nama = 'selama migrasi' WHERE pkt_id = 1")

        behind = kembard(cluster["tebo"], "--migrate")
        cluster["tebo"].start()
        self.check_both_versions_are_named(cluster, office)
        cluster["jambi"].terminate()
        self.assertNotEqual(root_of(kembard(cluster["jambi"], "--migrate")), root_of(behind))
        cluster["jambi"].start()
        cluster.wait_level()
        office.agent.start()
        standby.start()
        self.work(office, "sesudah")
        self.wait_standby_equal(office)
        # Only the slot still had this version. A new copy would have missed it.
        self.assertIn("sementara", cluster.ctl("--output", "json", "log", "read").out)
        self.assertEqual(office.agent.metric("kembar_agent_slots_lost_total"), 0)
        self.assertEqual([entry["node"] for entry in cluster.ctl_json("quarantine", "list")], ["tebo"])

    def wait_standby_equal(self, office):
        def equal():
            rows = [office.server.try_sql(name, "SELECT * FROM paket, dokumen ORDER BY 1, dok_id").out
                    for name in (history.DATABASE, "siaga")]
            return rows[0] == rows[1]

        wait_for("the standby to be equal", equal, 60)

    def check_both_versions_are_named(self, cluster, office):
        """tebo has today's programs, and the primary jambi those of format 1."""
        both = r"node jambi has version 0\.1\.0 \(log format 1\), and .* has version " + \
            run(program("kembard"), "--version").out.split()[1]
        tebo = cluster["tebo"]
        wait_for("the link to be refused", lambda: tebo.labelled("kembar_peer_refused", peer="jambi"))
        status = cluster.try_ctl("status").out
        self.assertRegex(" ".join(status.split()), both)
        self.assertNotRegex(status, "failover|rebuild")
        self.assertEqual([alarm["nodes"] for alarm in cluster.status()["alarms"] if alarm["id"] == "versions-differ"],
                         [["tebo"]])
        plan = os.path.join(office.folder, "imports/rup.json")
        for node, command in ((None, ("--timeout", "1", "import", "rup", plan)),
                              ("jambi", ("export", "--to", self.path("copy")))):
            self.assertRegex(cluster.try_ctl(*command, node=node).err, both)
        self.assertRegex(kembard(tebo, "--check").out, both)
        office.agent.start()
        wait_for("the agent to try three times", lambda: office.agent.metric("kembar_agent_reconnects_total") >= 3, 120)
        office.agent.terminate()
        self.assertEqual(read(office.agent.log_path).count("source=postgres/epns the versions cannot work"), 1)
        self.assertEqual(read(tebo.log_path).count("the versions cannot work together"), 1)


if __name__ == "__main__":
    main()
