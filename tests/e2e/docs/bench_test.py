#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
"""Runs the measurements of kembar-bench with small sizes and checks their output, not their figures."""
import json
import os
import shutil
import unittest
from unittest import mock

from cluster import BIN, ClusterTest, main, program, run, say
import line
from pg_server import absent, bin_dir


class Bench(ClusterTest):
    def bench(self, *args, seconds=120):
        done = run(program("kembar-bench"), "--output", "json", *args, seconds=seconds)
        self.assertEqual(done.code, 0, str(done))
        return json.loads(done.out)

    def test_append(self):
        cluster = self.start_cluster("tebo", "jambi")
        append = ["--node", cluster.addresses, "append", "--clients", 2, "--connections", 1, "--records", 3]
        self.assertEqual(self.bench(*append, "--package", "uji/7", "--keep-going")["records"], 6)
        self.assertEqual([package["package"] for package in cluster.packages()], ["uji/7"])
        cluster["jambi"].kill9()
        done = run(program("kembar-bench"), "--timeout", 1, *append, "--stop-on-error")
        self.assertEqual((done.code, done.out), (1, ""), str(done))
        self.assertIn("error: ", done.err)

    def test_failover(self):
        cluster = self.start_cluster("tebo", "jambi")
        result = self.bench("--node", cluster.addresses, "failover", "--to", "jambi", "--without", "tebo",
                            "--kill-pid", cluster["tebo"].process.pid, "--kembarctl", program("kembarctl"))
        self.assertEqual((result["primary"], result["kembarctl"]["lost"]), ("jambi", "none"))
        self.assertLess(0, result["first_ack_seconds"])
        say(f"failover: acknowledged again after {result['first_ack_seconds']} s")

    @unittest.skipIf(absent(), absent())
    def test_postgres(self):
        os.chmod(self.folder, 0o755)  # the server runs as postgres where we are root
        result = self.bench("postgres", "--scale", "1", "--clients", "2", "--seconds", "1", "--rounds", "1",
                            "--pg-bin", bin_dir(), "--kembar-bin", BIN, "--dir", self.folder, "--keep", seconds=300)
        self.assertEqual(sorted(name.split("-")[1] for name in os.listdir(self.folder)), ["bench", "pg"])
        self.assertEqual(len(result["figures"]), 5)
        for figure in result["figures"]:
            self.assertLess(0, figure["tps"], figure)
        say("pgbench without capture, with pg_recvlogical, with Kembar, synchronous, and beside a standby: measured")

    @unittest.skipIf(absent(), absent())
    def test_compare(self):
        figures = self.bench("compare", "--clients", "2", "--seconds", "0.2", "--rounds", "1")
        self.assertIn("PostgreSQL, synchronous standby", [figure["peer"] for figure in figures])
        for figure in figures:
            self.assertLess(0, figure["records_per_second"], figure)
        say(f"compare: {len(figures)} systems measured")

    def test_archive(self):
        figures = self.bench("archive", "--files", 3, "--bytes", 3_000_000, "--rounds", 1)
        self.assertEqual([figure["by"] for figure in figures], ["restic", "Kembar"] * 4)
        for figure in figures:
            self.assertLess(0, figure["ratio"], figure)

    def test_bucket(self):
        figures = self.bench("bucket", "--logs", 3, "--files", 20, "--bytes", 2_000_000, seconds=200)
        value = {figure["what"]: figure["value"] for figure in figures}
        self.assertEqual((value["logs"], value["documents"]), (3, 23))
        self.assertGreater(value["packs sent"], 0)

    def test_offices(self):
        """Six offices of this size must take turns after the loss."""
        figures = self.bench("offices", "--offices", 6, "--records", 4_000, "--size", 1_000, "--files", 21,
                             "--bytes", 210_000, seconds=120)
        self.assertEqual([figure["after"] for figure in figures], ["restart", "new index", "loss"])
        self.assertEqual(figures[-1]["fetched_bytes"], 0)
        self.assertTrue(0 < figures[-1]["tables_percent"] < 1, figures)

    @unittest.skipIf(absent(), absent())
    @unittest.skipIf(os.path.exists("/run/systemd/system"), "init would restart the services of this machine")
    def test_province(self):
        figures = self.bench("province", "--offices", 2, "--small", 80, "--rows", 4_000, "--seconds", 1, seconds=200)
        self.assertLess(0, figures["copy_packages"])
        self.assertTrue(0 < figures["copy_record_max_s"] <= figures["copy_verdict_max_s"], figures)
        self.assertTrue(0 < figures["restart_small_safe_s"] <= figures["restart_all_safe_s"], figures)

    @unittest.skipIf(os.path.exists("/run/systemd/system"), "init would restart the services of this machine")
    def test_province_with_nodes(self):
        figures = self.bench("province", "--nodes", 2, "--offices", 2, "--seconds", 1, seconds=300)
        self.assertEqual((figures["offices"], figures["replaced_fetched_bytes"]), (4, 0))
        self.assertLess(0, figures["notify_cpu_s"])

    def test_hub(self):
        figures = self.bench("hub", "--logs", "1", "3", "--seconds", "0.2", "--rounds", "1")
        self.assertEqual([figure["logs"] for figure in figures], [1, 3])
        for figure in figures:
            self.assertLess(0, figure["records_per_second"], figure)
        say("hub: one busy log, alone and among idle ones")

    def test_certificates(self):
        figures = self.bench("certificates", "--seconds", "0.2", "--rounds", "1")
        self.assertEqual([figure["line_ms"] for figure in figures], 3 * [0] + 3 * [10])

    def test_attack(self):
        for figure in self.bench("attack", "--seconds", "1", "--rounds", "1"):
            self.assertEqual(figure["errors"], 0, figure)
            self.assertLess(figure["memory_mib"], 512, figure)
        say("attack: each honest append was acknowledged, and the node's memory stayed bounded")

    def test_scrub(self):
        figures = self.bench("scrub", "--bytes", "40000000", "--seconds", "0.2", "--rounds", "1")
        self.assertEqual([(row["calls"], row["ratio"] > 0) for row in figures],
                         [("unary", True), ("unary", True), ("stream", True)])

    def test_signatures(self):
        figures = self.bench("signatures", "--seconds", "0.2", "--rounds", "1")
        self.assertEqual([(row["calls"], row["ratio"] > 0) for row in figures], [("unary", True), ("stream", True)])

    def test_length(self):
        short, long = self.bench("length", "--records", "400000", "--repeat", "2")
        self.assertEqual((short["records"], long["records"]), (4000, 400_000))
        self.assertGreater(long["disk_mb"], short["disk_mb"])
        say(f"length: {long['disk_mb']} MB for 400,000 records")

    @unittest.skipIf(absent(), absent())
    def test_site_failover(self):
        result = self.bench("site-failover", "--files", "50", "--bytes", "5000000", "--rows", "1000", seconds=300)
        self.assertEqual({**result, "seconds": 0}, {"files": 50, "bytes": 5_000_000, "rows": 1_000, "seconds": 0})
        self.assertLess(0, result["seconds"])
        say(f"site-failover: an application works at the other site after {result['seconds']} s")

    @unittest.skipIf(absent() or os.geteuid() != 0 or not shutil.which("rsync"), "it needs PostgreSQL, root and rsync")
    def test_takeover(self):
        peers, listed, plan, cold, warm = self.bench("takeover", "--rows", 5000, "--tables", 10, "--files", 1000,
                                                     "--file-bytes", 2000, "--only", "cold", "warm", seconds=400)
        self.assertEqual((cold["what"], warm["what"]), ("cold takeover", "warm takeover"))
        for row, base in ((plan, listed), (cold, peers), (warm, peers)):
            self.assertAlmostEqual(row["ratio"], row["cpu_s"] / base["cpu_s"], delta=0.01)
            self.assertLess(0, min(row["seconds"], row["command_mib"], row["node_mib"]))
        # One block of the log for each attachment would be 20 MB, and one sync for each file 1,000.
        self.assertLess(plan["node_read_mb"], 10)
        self.assertIn(cold["syncs"], range(1, 100))

    @unittest.skipIf(absent() or os.geteuid() != 0 or not shutil.which("rsync"), "it needs PostgreSQL, root and rsync")
    def test_reopening(self):
        office = ("takeover", "--rows", 20_000, "--tables", 10, "--files", 300, "--file-bytes", 60_000)
        for how in (("--only", "open"), ("--link-mbit", 10)):
            peers, opened, filled = self.bench(*office, *how, seconds=400)
            self.assertLess(opened["seconds"], filled["seconds"])
            self.assertAlmostEqual(filled["ratio"], filled["seconds"] / peers["seconds"], delta=0.02)
        self.assertLess(peers["link_mb"], filled["link_mb"])  # the records cross the link too

    @unittest.skipIf(absent() or os.geteuid() != 0 or not shutil.which("rsync"), "it needs PostgreSQL, root and rsync")
    def test_large_office(self):
        figures = self.bench("large-office", "--rows", 4000, "--tables", 10, "--seconds", 1, "--rest", 1, seconds=400)
        rows = {row["what"]: row for row in figures}
        for what in ("initial sync of rows", "read by the mirror in the sync of rows", "a restart until counted",
                     "package list", "package find", "the page's first list", "steady capture", "cold takeover",
                     "warm takeover", "peak memory of the mirror", "memory of the mirror after the sync",
                     "longest standstill of the recovery point", "memory of the agent after the sync of rows"):
            row = rows[what]
            self.assertLess(0, row["ratio"], row)
            self.assertAlmostEqual(row["ratio"], row["value"] / row["base"], delta=0.01 + row["ratio"] / 50)
        for how in ("with --yes", "if the operator needs 10 s"):
            self.assertEqual(rows[f"what a silent address adds {how}"]["unit"], "s")

    def test_any_measurement_runs_the_programs_of_a_release(self):
        release, marks = self.path("release"), self.path("marks")
        os.mkdir(release)
        for name in ("kembard", "kembar-agent", "kembarctl"):
            os.chmod(self.path(f"release/{name}", f'#!/bin/sh\necho {name} >>{marks}\nexec {program(name)} "$@"\n'), 0o755)
        figures = self.bench("hub", "--logs", 1, "--seconds", 0.2, "--rounds", 1, "--release", release)
        self.assertEqual({name: [row["logs"] for row in rows] for name, rows in figures.items()},
                         {"Kembar": [1], release: [1]})
        with open(marks, encoding="ascii") as file:
            started = file.read().split()
        self.assertEqual(started.count("kembard"), 4)  # two pairs of nodes, in one of the two runs
        self.assertIn("kembarctl", started)

    def test_undo(self):
        figures = self.bench("undo", "--rows", 5000, "--tables", 10, "--changed", 500)
        self.assertEqual([one["what"] for one in figures], ["the wrong UPDATE", "change list", "change undo"])
        self.assertLess(0, figures[-1]["command_mib"])

    def test_catch_up(self):
        figures = self.bench("catch-up", "--bytes", "20000000", "--mbit", "1", "--seconds", "1", "--rounds", "1")
        self.assertLessEqual({"Kembar", "cp"}, {figure.get("by") for figure in figures})
        self.assertLess(0, next(figure["cpu_seconds"] for figure in figures if figure.get("by") == "Kembar"))
        say(f"catch-up: {len(figures)} figures")

    @unittest.skipIf(absent(), absent())
    def test_capture_beside_a_release(self):
        # Today's programs stand in for the release, because its optimised build takes a quarter of an hour.
        os.mkdir(os.path.join(self.folder, "8300af15-optimised"))
        os.symlink(BIN, os.path.join(self.folder, "8300af15-optimised", "bin"))
        with mock.patch.dict(os.environ, KEMBAR_RELEASES=self.folder):
            ours, released = self.bench("capture", "--release", "0.2.0", "--rates", 50, "--seconds", 1, "--rounds", 1)
        self.assertEqual((ours["by"], released["by"], released["ratio"]), ("Kembar", "Kembar 0.2.0", 1.0))
        for key in ("agent_us", "primary_us", "mirror_us", "ratio"):
            self.assertLess(0, ours[key], key)

    def test_an_unknown_release_is_refused(self):
        done = run(program("kembar-bench"), "catch-up", "--release", "9.9.9")
        self.assert_one_line_error(done, "--release", code=1)

    @unittest.skipIf(absent(), absent())
    def test_restore(self):
        figures = self.bench("restore", "--rows", 2000, "--rounds", 2)
        for key in ("ratio_first_copy", "ratio_restore", "first_copy_cpu_seconds"):
            self.assertLess(0, figures[key], key)
        self.assertIn("audit_seconds", figures)

    def test_documents(self):
        figures = self.bench("documents", "--small", "20", "--large", "1", "--bytes", "1000000", "--rounds", "1")
        self.assertEqual([figure["by"] for figure in figures].count("Kembar"), 4)
        say(f"documents: {len(figures)} figures")

    @unittest.skipIf(absent() or line.absent(), absent() or line.absent())
    def test_line(self):
        figures = self.bench("line", "--seconds", 1, "--scale", 1, "--clients", 2, "--mbit", 2, "--jitter", 0,
                             "--round-trip", 10, "--files", 2, "--bytes", 4_000_000, "--rounds", 1, seconds=300)
        for figure in figures:
            self.assertEqual(list(figure), ["what", "by", "value", "unit", "ratio"])
        ours = [figure for figure in figures if figure["by"] == "Kembar"]
        for what in ("bytes on the line", "commits that wait", "a new record", "documents, ", "first copy",
                     "bytes that a node writes", "catch-up of", "most memory"):
            self.assertLess(0, next(figure["value"] for figure in ours if figure["what"].startswith(what)), what)
        self.assertEqual(sum(figure["what"].startswith("delay that") for figure in ours), 4)
        self.assertEqual({figure["by"].split()[0].rstrip(",") for figure in figures},
                         {"the", "Kembar", "PostgreSQL's", "rsync", "restic"})
        say(f"line: {len(figures)} figures")

    @unittest.skipIf(absent(), absent())
    def test_years(self):
        figures = self.bench("years", "--files", 200, "--rows", 100, "--jobs", 4, seconds=400)
        rows = {(row["office"], row["operation"]): row for row in figures}
        for office in ("200 files", "100 rows updated", "100 rows refilled"):
            for operation in ("start of the agent", "audit", "package find", "second export", "a new mirror"):
                row = rows[office, operation]
                self.assertLess(0, min(row["cpu_ratio"], row["memory_ratio"]), row)
        self.assertEqual([rows[office, "a new mirror"]["limit"] for office in ("200 files", "100 rows updated")], [13, None])
        self.assertEqual(rows["100 rows refilled", "audit"]["limit"], 1.5)
        self.assertLess(0, rows["200 files", "package find, in seconds"]["seconds"])
        say(f"years: {len(figures)} figures")

    @unittest.skipIf(absent() or line.absent(), absent() or line.absent())
    def test_idle(self):
        figures = {row["what"]: row for row in self.bench("idle", "--seconds", 3, "--settle", 0, "--beside", BIN)}
        self.assertIn("records", figures)
        self.assertLess(0, figures["processor seconds on SPSE's server"]["per_day"])
        self.assertLess(0, figures["packets on the line"]["ratio"])
        self.assertLess(figures["bytes on the line"]["beside"], figures["bytes on the line, with headers"]["beside"])

    @unittest.skipIf(absent() or line.absent(), absent() or line.absent())
    def test_arrival(self):
        done = run(program("kembar-bench"), "--output", "json", "arrival", "--seconds", 3, "--bytes", 10_000,
                   "--rows", 1_000, seconds=300)
        self.assertNotIn("standstill", done.err, "only a figure under steady commits may count one")
        commit, upload, moment, wide, standstill = done.json()
        for row in (commit, upload, moment, wide, standstill):
            self.assertTrue(0.03 <= row["median_s"] <= row["worst_s"], f"nothing is faster than the line: {row}")
        self.assertLess(4_000, wide["line_bytes_an_update"])
        say(f"arrival: {[commit, upload, moment, wide]}")

    @unittest.skipIf(absent() or line.absent(), absent() or line.absent())
    def test_deadline(self):
        result = self.bench("deadline", "--mbit", 4, "--seed", 2, "--bids", 3, "--seconds", 3, "--bid-mb", 0.2,
                            "--large-mb", 6, seconds=400)
        (large, *small), summary = result["bids"], result["summary"]
        self.assertEqual((large["mb"], len(small)), (6, 2))
        self.assertLess(11, large["whole_s"], "nothing is faster than the link")
        self.assertEqual(summary["slowest_bid_below_5_mb_s"], max(bid["whole_s"] for bid in small))
        self.assertEqual(summary["recovery_point_ahead_of_uploads"], 0)
        self.assertLess(0, min(summary["small_uploads"], summary["link_use_while_a_bid_waits"]))
        say(f"deadline: {summary}")

    def test_deadline_refuses_wrong_options(self):
        for option, value in (("--bids", 0), ("--mbit", 0.1), ("--large-mb", -1)):
            self.assert_one_line_error(run(program("kembar-bench"), "deadline", option, value), option, code=1)

    def test_years_and_idle_refuse_wrong_options(self):
        for words, cause in ((("idle", "--beside", self.folder), "there is no program"),
                             (("idle", "--seconds", 0), "--seconds"), (("years", "--files", 19), "--files")):
            self.assert_one_line_error(run(program("kembar-bench"), *words), cause, code=1)

    def test_line_refuses_a_wrong_shape(self):
        done = run(program("kembar-bench"), "line", "--only", "check", "--round-trip", 10, "--jitter", 20)
        self.assert_one_line_error(done, "--jitter", code=1)


if __name__ == "__main__":
    main()
