#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
"""A primary of an earlier release takes any record from any source. Today's readers ignore what does not count, at
that primary and at a mirror of today. A restore names it, and neither resubmit nor an import makes it count."""
import json
import os
import sys

from authors_case import SOURCES, lines_of
from cluster import SOURCE, main, run, wait_for
from documents_case import DocumentsCase, read
from interfaces import assert_keys_kept
from pg_case import DATABASE, PgTest
from releases import programs_of, using

DRILL = SOURCES["job"]


class OldPrimary:
    def start_mixed(self):
        cluster = self.cluster = self.make_cluster("tebo", "jambi")
        cluster.configure()
        with using(programs_of("8300af15")):
            cluster.start("tebo")
        cluster.start("jambi")
        cluster.create_log("tebo")
        return cluster

    def put(self, source, package, item, payload="{}"):
        return self.cluster.ctl_json("append", "--package", package, "--item", item, "--source", source,
                                     "--file", self.path("payload", payload))["index"]


class ForgedItemsTest(OldPrimary, DocumentsCase):
    def test_each_line_of_the_table(self):
        cluster, forged = self.start_mixed(), []
        for _, package, item, authors, _ in lines_of("item"):
            # That release refused SQL from other sources already.
            if not item.startswith("schema/"):
                forged += [self.put(source, package, item) for name, source in SOURCES.items()
                           if name not in authors.split()]
        cluster.wait_level()
        _, restored = self.restore_documents(cluster, "--at", "jambi")
        self.assertEqual([one["index"] for one in restored["ignored"]], forged)
        self.assertEqual(cluster.packages("jambi"), [])
        verified = cluster.try_ctl("--output", "json", "verify").json()["nodes"]
        self.assertEqual([one["errors"] for one in verified if one["name"] == "jambi"], [[]])
        cluster["tebo"].kill9()  # while it answers, the status has the old primary's own view
        status = cluster.status("jambi")
        self.assertEqual((status["sources"], cluster.ctl_json("incident", "list")), ([], []))

    def test_a_document_keeps_its_content_and_a_copy_gives_nothing_more_authority(self):
        cluster = self.start_mixed()
        self.write("paket/1/a.pdf", b"the bid")
        self.write("paket/1/b.pdf", b"another")
        agent = self.start_agent(cluster)
        self.identical(cluster)
        agent.terminate()
        other = next(json.loads(one["payload"]) for one in cluster.records() if one["item"].endswith("/b.pdf"))
        forged = [self.put(source, "paket/1", "document/paket/1/a.pdf", json.dumps({**other, "path": "paket/1/a.pdf"}))
                  for source in ("agent/drill", DRILL)]
        cluster.wait_level()
        for site in cluster.nodes:
            target, restored = self.restore_documents(cluster, "--at", site, name=site + "-restored")
            self.assertEqual(read(os.path.join(target, "paket/1/a.pdf")), b"the bid", site)
            self.assertEqual([one["index"] for one in restored["ignored"]], forged, site)
            self.assertEqual(self.compare_documents(cluster, "--dir", self.uploads, "--at", site).code, 0, site)
            assert_keys_kept("ignored", "restore documents", {"ignored": restored["ignored"]})

        cluster.ctl("export", "--to", self.path("export"))
        done = run(sys.executable, os.path.join(SOURCE, "tools/reader/kembar_read.py"), self.path("export"),
                   "--to", self.path("read"))
        self.assertEqual((done.code, done.out.count("is ignored")), (0, 2), str(done))
        self.assertEqual(read(self.path("read/files/paket/1/a.pdf")), b"the bid")
        new = self.start_cluster("bungo", "tanjab")
        self.assertIn("2 records are left out", new.ctl("import", "export", self.path("export")).out)
        self.assertEqual(self.compare_documents(new, "--dir", self.uploads).code, 0)

    def test_resubmit_makes_no_account_of_an_agent(self):
        cluster = self.start_mixed()
        cluster.ctl("account", "add", "ketua", "--all")
        account = next(one["payload"] for one in cluster.records() if one["item"] == "account/ketua")
        cluster.ctl("--yes", "config", "set", "--mode", "max-performance")
        cluster.wait_level()
        cluster["jambi"].kill9()
        self.put(DRILL, "-", "account/tamu", account)
        cluster.ctl("account", "add", "budi", "--all")
        cluster["tebo"].kill9()
        cluster.start("jambi")
        cluster.failover("jambi", "tebo", options=("--accept-loss",))
        cluster.start("tebo")
        wait_for("the repair", lambda: cluster.try_ctl("--yes", "repair", "--node", "tebo").code == 0)
        wait_for("a quarantine", lambda: cluster.try_ctl("quarantine", "show").out.count("account/") == 2)
        done = cluster.ctl_json("quarantine", "resubmit")
        self.assertEqual((done["resubmitted"], [one["item"] for one in done["left_out"]]), (1, ["account/tamu"]))
        self.assertEqual([one["name"] for one in cluster.ctl_json("account", "list")], ["budi", "ketua"])


class ForgedRowsTest(OldPrimary, PgTest):
    def test_a_bid_keeps_its_price(self):
        cluster, server = self.start_mixed(), self.start_server()
        server.create_database(DATABASE)
        server.sql(DATABASE, "CREATE TABLE bid (id int PRIMARY KEY, price numeric); INSERT INTO bid VALUES (1, 1.5)")
        agent = self.start_agent(cluster, server, mapping="")
        self.wait_captured(agent)
        forged = [self.put("agent/drill", "-", f"row/public.bid/{key}", json.dumps({"id": key, "price": "999"}))
                  for key in ("1", "9")]
        server.sql(DATABASE, "INSERT INTO bid VALUES (2, 2.5)")
        self.wait_captured(agent)
        for site in cluster.nodes:
            restored = self.restore(cluster, site, server, site)
            self.assertEqual(server.sql(site, "SELECT sum(price) FROM bid"), "4.0", site)
            self.assertEqual([one["index"] for one in restored["ignored"]], forged, site)
            cluster.ctl("compare", "postgres", "--dsn", agent.dsn, "--at", site)


if __name__ == "__main__":
    main()
