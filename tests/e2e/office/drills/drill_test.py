#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
"""Restore drills: one that passes, one on a machine without PostgreSQL, one whose question gets another answer,
one with rows that violate a constraint, and one with a document that is damaged at both sites. Both sites
show each result. Nothing is left behind, even when a drill is killed.
"""
import contextlib
import glob
import os
import shutil
import signal
import subprocess

from cluster import main, program, say, wait_for
from documents_case import DocumentsAgent, DocumentsCase
from pack_damage import flip_inside, packs
from pg_case import DATABASE, OFTEN, LogTail, PgTest

FILES = 5
SCHEMA = """
CREATE ROLE auditor;
CREATE TABLE paket (id serial PRIMARY KEY, nama text);
CREATE TABLE peserta (id int PRIMARY KEY, pkt_id int REFERENCES paket);
ALTER TABLE peserta ENABLE ROW LEVEL SECURITY;
CREATE POLICY periksa ON peserta FOR SELECT TO auditor USING (true);
INSERT INTO paket (nama) SELECT 'Paket ' || n FROM generate_series(1, 50) n;
INSERT INTO peserta SELECT n, n FROM generate_series(1, 50) n;
"""
MAPPING = """
[[package]]
table = "public.paket"
prefix = "paket/"
title = "nama"
[[document]]
path = "paket/{key}/**"
package = "paket/{key}"
"""
QUESTIONS = """
[[drill_check]]
sql = "SELECT count(*), max(nama) FROM paket"
expect = "50|%s"
"""


class DrillTest(PgTest, DocumentsCase):
    def setUp(self):
        super().setUp()
        self.scratch = self.path("scratch")
        os.mkdir(self.scratch)
        os.chmod(self.folder, 0o755)  # the server of a drill runs as postgres where we are root
        self.server = self.start_server()
        self.server.create_database(DATABASE)
        self.server.sql(DATABASE, SCHEMA)
        for number in range(1, FILES + 1):
            self.write(f"paket/{number}/dokumen.pdf", self.content(5_000))
        self.cluster = self.start_cluster("tebo", "jambi")
        agent = DocumentsAgent("epns", self.path("agent"))
        self.agents.append(agent)
        often = "".join(f"{key} = {value}\n" for key, value in OFTEN.items())
        agent.write_config(self.cluster, self.uploads, "canary_every_s = 0\n", MAPPING,
                           f'[postgres]\nname = "epns"\ndsn = "{self.server.dsn(DATABASE)}"\n'
                           f'mapping = "mapping.toml"\n{often}')
        agent.server, agent.database, agent.cluster = self.server, DATABASE, self.cluster
        agent.tail = LogTail(self.cluster)
        self.agent = agent.start()
        self.wait_captured(self.agent)
        self.identical(self.cluster)

    def drill(self, result, *options):
        """Runs one. Checks its result, that both sites show it, and that nothing is left."""
        done = self.cluster.try_ctl("--output", "json", "drill", "run", "--dir", self.scratch, *options, seconds=120)
        self.assertTrue(done.out, str(done))
        drill = done.json()
        self.assertEqual((drill["result"], drill["site"]), (result, "jambi"), str(done))
        self.assertEqual(done.code, 0 if result == "passed" else 1)
        self.assertEqual(os.listdir(self.scratch), [])
        alarm = {"passed": None, "failed": "drill-failed", "could-not-run": "drill-impossible"}[result]
        for node in self.cluster:
            wait_for(f"{node.name} to show it", lambda: self.shown(node) == (drill["time"], alarm))
            # The status may come from the other node, which has read the record already.
            wait_for(f"the metrics of {node.name}", lambda: node.labelled(
                "kembar_log_drill_passed", log=self.cluster.log) == float(result == "passed"))
            self.assertIn("Last restore drill: ", node.get("/?lang=en")[1])
        return drill

    def shown(self, node):
        """The time of the last drill, and its alarm, as this node alone says."""
        status = self.cluster.status(node=node.name)
        alarms = [a["id"] for a in status["alarms"] if a["id"].startswith("drill-") and node.name in a["nodes"]]
        return (status["drill"] or {}).get("time"), alarms[0] if alarms else None

    def check_killed(self):
        """Server and directory go with the program."""
        def server():
            """The file is empty at first, and initdb has one too, with a negative number."""
            for path in glob.glob(os.path.join(self.scratch, "*", "server", "postmaster.pid")):
                with contextlib.suppress(FileNotFoundError), open(path, encoding="utf-8") as file:
                    return (pid := file.readline().strip()).isdigit() and pid
            return None

        endless = self.path("endless.toml", '[[drill_check]]\nsql = "SELECT 1 FROM pg_sleep(600)"\nexpect = "1"\n')
        killed = subprocess.Popen(
            [program("kembarctl"), "--node", self.cluster.addresses, "drill", "run", "--dir", self.scratch,
             "--config", endless], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        self.addCleanup(killed.kill)
        postmaster = wait_for("its server to start", server)
        killed.send_signal(signal.SIGKILL)
        killed.wait()
        wait_for("everything to be gone", lambda: not os.listdir(self.scratch), 60)
        # The server deletes its pid file before it ends, and init removes the process later still.
        wait_for("its server to be gone", lambda: not os.path.exists(f"/proc/{postmaster}"))

    def break_constraint(self):
        """As a careless repair does: the foreign key is not looked at."""
        self.server.sql(DATABASE, "SET session_replication_role = replica; DELETE FROM paket WHERE id = 7")
        self.wait_captured(self.agent)

    def restore_table(self, as_of):
        """One table of the living database, as of before the careless repair."""
        done = self.cluster.ctl_json("restore", "postgres", "--dsn", self.server.dsn(DATABASE),
                                     "--table", "public.paket", "--as-of", str(as_of))
        self.assertEqual([(t["name"], t["inserted"], t["unchanged"]) for t in done["tables"]], [("public.paket", 1, 49)])
        self.wait_captured(self.agent)

    def damage_document(self):
        """Damages a document at both sites, so that neither can send it to the other."""
        content = self.content(200_000)
        self.write("paket/9/rusak.pdf", content)
        self.identical(self.cluster)
        self.agent.stop()
        for node in self.cluster:
            self.assertEqual(node.terminate(), 0)
        for node in self.cluster:
            flip_inside(max(packs(node)), content)
        self.cluster.start()
        self.cluster.wait_level()

    def test_drills(self):
        questions = self.path("drill.toml", QUESTIONS % "Paket 9")
        passed = self.drill("passed", "--config", questions)
        self.assertEqual((passed["rows"], passed["files"], passed["troubles"]), (100, FILES, []))
        self.check_killed()

        impossible = self.drill("could-not-run", "--programs", self.scratch)
        self.assertIn("there is no PostgreSQL server in", impossible["troubles"][0])
        asked = self.drill("failed", "--config", self.path("lain.toml", QUESTIONS % "Paket 50"))
        self.assertEqual(len(asked["troubles"]), 1, asked)
        self.assertIn("gives 50|Paket 9, not 50|Paket 50", asked["troubles"][0])

        self.drill("passed")  # ends the alarm
        self.break_constraint()
        broken = self.drill("failed")
        self.assertEqual(len(broken["troubles"]), 1, broken)
        self.assertIn("rows violate public.peserta peserta_pkt_id_fkey", broken["troubles"][0])
        self.restore_table(passed["as_of"])
        self.damage_document()
        damaged = self.drill("failed")
        self.assertEqual(len(damaged["troubles"]), 1, damaged)
        self.assertIn("such as paket/9/rusak.pdf", damaged["troubles"][0])
        self.assertEqual(damaged["files"], FILES)

        drills = self.cluster.ctl_json("drill", "list")
        self.assertEqual([drill["result"] for drill in drills],
                         ["failed", "failed", "passed", "failed", "could-not-run", "passed"])
        self.check_recovery(passed)
        say(f"6 drills, the first in {passed['seconds']} s; both sites show each")

    def test_a_drill_ends_at_its_limits(self):
        def limited(keys, sql):
            return "--config", self.path("limits.toml", f'[drill]\n{keys}\n[[drill_check]]\nsql = "{sql}"\nexpect = ""\n')

        endless = self.drill("failed", *limited("seconds_max = 8", "SELECT pg_sleep(86400)"))
        self.assertEqual(len(endless["troubles"]), 1, endless)
        self.assertIn("more than the 8 s that are allowed", endless["troubles"][0])
        cramped = self.drill("could-not-run", *limited('reserve = "900TiB"', "SELECT"))
        self.assertIn("must stay free", cramped["troubles"][0])
        # No size in the log tells of this table. It is four times the room above the reserve.
        reserve = shutil.disk_usage(self.scratch).free // 2**20 - 500
        growing = self.drill("could-not-run", *limited(
            f'reserve = "{reserve}MiB"',
            "CREATE TEMP TABLE besar AS SELECT repeat('x', 1000), generate_series(1, 2000000)"))
        self.assertEqual(len(growing["troubles"]), 1, growing)
        self.assertIn("down to its reserve", growing["troubles"][0])

    def check_recovery(self, passed):
        recovery = self.cluster.ctl_json("recovery")
        self.assertEqual([(row["log"], row["site"]) for row in recovery], [(self.cluster.log, "jambi")])
        self.assertLess(recovery[0]["from"], passed["time"])
        self.assertGreater(recovery[0]["restore_seconds"], 0)
        # The agent was stopped before the last drill.
        self.assertGreater(recovery[0]["unprotected_seconds"], recovery[0]["restore_seconds"])


if __name__ == "__main__":
    main()
