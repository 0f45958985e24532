#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: both, in the first with Audit.test_a_repair_and_an_unlogged_table_are_told
"""An audit that only reports, one that repairs, an unlogged table, and the metrics of what the agent has written."""
import json
import signal

from cluster import main, payload_of, say, wait_for
from pg_case import DATABASE, PUBLICATION, CaptureTest
from small_office import capture_database
from waits import wait_metric

SCHEMA = """
CREATE TABLE paket (id int PRIMARY KEY); INSERT INTO paket VALUES (1);
CREATE TABLE t (id int PRIMARY KEY, v int); INSERT INTO t VALUES (1, 1), (2, 2);
"""


class Audit(CaptureTest):
    def audit(self, agent):
        """Asks for an audit. Returns how many rows of public.t are (missing, extra, differing)."""
        before = agent.tail.update().json("audit/postgres/epns")
        agent.process.send_signal(signal.SIGUSR1)
        wait_for("the audit", lambda: agent.tail.update().json("audit/postgres/epns") != before, 60)
        table, = [t for t in agent.tail.json("audit/postgres/epns")["tables"] if t["name"] == "public.t"]
        return table["missing"], table["extra"], table["differing"]

    def check_metrics(self, server, agent):
        wait_metric(agent, "kembar_agent_reconciled_rows_total", lambda rows: rows == 3)
        batches = agent.metric("kembar_agent_batches_total")
        began = float(server.sql(DATABASE, "SELECT extract(epoch FROM now()); INSERT INTO t VALUES (3, 3)"))
        wait_metric(agent, "kembar_agent_committed_timestamp_seconds", lambda time: began <= time < began + 600)
        self.assertGreater(agent.metric("kembar_agent_batches_total"), batches)
        self.assertEqual(agent.labelled("kembar_agent_unmapped_rows_total",
                                        source="postgres/epns", table="public.t"), 1)

    def test_audit_without_repair(self):
        mapping = self.path("paket.toml", '[[package]]\ntable = "public.paket"\nprefix = "paket/"\n')
        server, cluster, agent = capture_database(self, SCHEMA, mapping, audit_repair="false")
        self.check_metrics(server, agent)
        for key in (1, 9):
            cluster.ctl("append", "--package", "-", "--item", f"row/public.t/{key}", "--file",
                        self.path("salah.json", f'{{"id":"{key}","v":"99"}}'))
        server.sql(DATABASE, "INSERT INTO paket VALUES (2)")
        self.wait_captured(agent)
        self.assertEqual(self.audit(agent), (0, 1, 1))
        self.assertEqual(self.audit(agent), (0, 1, 1))
        newest = {record["item"]: record for record in cluster.records()}
        self.assertIn(b"99", payload_of(newest["row/public.t/1"]))
        self.assertIn("found 2 differences", agent.get("/healthz")[1])
        self.assertEqual(agent.metric("kembar_agent_audit_repaired_total"), 0)
        server.sql(DATABASE, f"ALTER PUBLICATION {PUBLICATION} DROP TABLE t")
        wait_metric(agent, "kembar_agent_reconciled_rows_total", lambda rows: rows == 5)
        self.assertEqual(self.audit(agent), (0, 0, 0))
        say("an audit without repair leaves the log as it is, until the table is captured again")

    def test_a_row_in_two_packages_among_many_tables(self):
        server, cluster, agent = capture_database(
            self, SCHEMA + "".join(f"CREATE TABLE t{n} AS SELECT 1 AS v FROM t;" for n in range(9)))
        cluster.ctl("append", "--package", "paket/9", "--item", "row/public.t/1", "--file",
                    self.path("kembar.json", '{"id":"1","v":"1"}'))
        server.sql(DATABASE, "INSERT INTO paket VALUES (2)")
        self.wait_captured(agent)
        agent.process.send_signal(signal.SIGUSR1)

        def audits():
            found = [json.loads(payload_of(one)) for one in cluster.records() if one["item"] == "audit/postgres/epns"]
            return len(found) == 2 and [{t["name"]: (t["rows"], t["missing"], t["extra"], t["differing"])
                                         for t in audit["tables"] if "public.t" in t["name"]} for audit in found]

        equal = {f"public.t{n}": (2, 0, 0, 0) for n in ["", *range(9)]}
        self.assertEqual(wait_for("two audits", audits, 60), [{**equal, "public.t": (2, 0, 1, 0)}, equal])
        versions = [(one["package"], one["kind"]) for one in cluster.records() if one["item"] == "row/public.t/1"]
        self.assertEqual(versions, [("-", "put"), ("paket/9", "put"), ("paket/9", "delete")])

    def test_a_repair_and_an_unlogged_table_are_told(self):
        server, cluster, agent = capture_database(self, SCHEMA)
        cluster.ctl("append", "--package", "-", "--item", "row/public.t/1", "--file",
                    self.path("lain.json", '{"id":"1","v":"99"}'))
        server.sql(DATABASE, "INSERT INTO paket VALUES (2)")  # an audit reads the log up to the capture's last batch
        self.wait_captured(agent)
        agent.process.send_signal(signal.SIGUSR1)
        wait_for("the audit and the one that follows it up", lambda: len(
            [record for record in cluster.records() if record["item"] == "audit/postgres/epns"]) == 2, 60)
        wait_metric(agent, "kembar_agent_audit_differences", lambda rows: rows == 0)
        self.assertIn("found 1 difference", agent.get("/healthz")[1], "the repair has ended its own alarm")
        self.assertEqual(self.audit(agent), (0, 0, 0))
        wait_for("the alarm to end", lambda: "difference" not in agent.get("/healthz")[1])

        def told():
            return [one for one in cluster.status("jambi")["alarms"] if one["id"] == "tables-not-captured"]

        server.sql(DATABASE, "CREATE UNLOGGED TABLE cepat (id int PRIMARY KEY)")
        self.assertIn("public.cepat (it is unlogged)", wait_for("the alarm", told, 60)[0]["text"])
        server.sql(DATABASE, "ALTER TABLE cepat SET LOGGED")
        wait_for("the table to be captured", lambda: not told(), 60)


if __name__ == "__main__":
    main()
