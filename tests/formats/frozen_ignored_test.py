#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: first
"""A primary of 0.2.0 has taken any record from any source. Today's programs ignore what does not count, and name it.
Neither resubmit nor an import makes it count. And `unprotect` removes what that release's agent has left in PostgreSQL.

8300af15-ignored*.tar.xz were made by that commit's programs:
frozen_ignored_test.py FreezeFiles.freeze FreezeRows.freeze"""
import json
import os
import shutil
import sys

from authors_case import SOURCES, lines_of
from cluster import SOURCE, Agent, main, program, run, wait_for
from documents_case import DocumentsCase, read
from freeze import HERE, pack
from frozen import unpack_sites
from interfaces import assert_keys_kept
from pg_case import DATABASE, SLOT, PgTest
from pg_server import bin_dir
from releases import programs_of, using

COMMIT = "8300af15"
DRILL = SOURCES["job"]
# What a program of the office has appended: package, item, and whether the record is ignored.
OWN = (("kas/1", "transaction/17", False), ("kas/1", "row/kas.bayar/1", True), ("kas/1", "document/kuitansi.pdf", True),
       ("kas/1", "table/harga.csv", False), ("kas/2", "sequence/1", False), ("kas/3", "row/kas.bayar/2", True))
TABLES = ("CREATE TABLE bid (id int PRIMARY KEY, price numeric); CREATE TABLE sesi (a int);"
          "CREATE TABLE penuh (a int); ALTER TABLE penuh REPLICA IDENTITY FULL")


def schema_of(server):
    dump = run(os.path.join(bin_dir(), "pg_dump"), "-s", server.dsn(DATABASE)).out
    return "".join(line for line in dump.splitlines(True) if "restrict " not in line)


def open_example(test, name):
    """Returns the cluster, which does not run yet, and the indices of the records that do not count."""
    cluster = unpack_sites(test, f"{COMMIT}-{name}")
    return cluster, json.loads(read(os.path.join(cluster.folder, "tebo", "ignored.json")))


class FilesTest(DocumentsCase):
    def setUp(self):
        super().setUp()
        self.cluster, self.ignored = open_example(self, "ignored")

    def test_restores_exports_and_histories_name_them(self):
        cluster = self.cluster
        cluster.start()
        cluster.wait_level()
        for site in cluster.nodes:
            target, restored = self.restore_documents(cluster, "--at", site, name=site + "-restored")
            self.assertEqual(read(os.path.join(target, "paket/1/a.pdf")), b"the bid", site)
            self.assertEqual([one["index"] for one in restored["ignored"]], self.ignored, site)
            assert_keys_kept("ignored", "restore documents", {"ignored": restored["ignored"]})
            for package in ("kas/1", "kas/2", "kas/3"):
                history = cluster.ctl_json("package", "history", package, "--at", site)
                self.assertEqual([(one["package"], one["item"], one["ignored"]) for one in history],
                                 [one for one in OWN if one[0] == package])
            self.assertEqual([one["package"] for one in cluster.packages(site)], ["kas/1", "kas/2", "paket/1"])
        self.assertEqual([one["errors"] for one in cluster.ctl_json("verify")["nodes"]], [[], []])
        self.assertEqual(cluster.ctl_json("incident", "list"), [])

        cluster.ctl("export", "--to", self.path("export"))
        done = run(sys.executable, os.path.join(SOURCE, "tools/reader/kembar_read.py"), self.path("export"),
                   "--to", self.path("read"))
        self.assertEqual((done.code, "is ignored" in done.out), (0, True), str(done))
        self.assertEqual(read(self.path("read/files/paket/1/a.pdf")), b"the bid")
        new = self.start_cluster("bungo", "tanjab")
        self.assertIn("records are left out", new.ctl("import", "export", self.path("export")).out)
        self.assertEqual(read(os.path.join(self.restore_documents(new, name="new")[0], "paket/1/a.pdf")), b"the bid")

    def test_resubmit_makes_no_account_of_an_agent(self):
        cluster = self.cluster
        cluster.start("jambi")
        cluster.failover("jambi", "tebo", options=("--accept-loss",))
        cluster.start("tebo")
        wait_for("the repair", lambda: cluster.try_ctl("--yes", "repair", "--node", "tebo").code == 0)
        wait_for("a quarantine", lambda: cluster.try_ctl("quarantine", "show").out.count("account/") == 2)
        done = cluster.ctl_json("quarantine", "resubmit")
        self.assertEqual((done["resubmitted"], [one["item"] for one in done["left_out"]]), (1, ["account/tamu"]))
        self.assertEqual([one["name"] for one in cluster.ctl_json("account", "list")], ["budi", "ketua"])


class RowsTest(PgTest):
    def test_a_bid_keeps_its_price_and_unprotect_leaves_only_what_is_in_doubt(self):
        cluster, ignored = open_example(self, "ignored-rows")
        cluster.start()
        cluster.wait_level()
        server = self.start_server()
        for site in cluster.nodes:
            restored = self.restore(cluster, site, server, site)
            self.assertEqual(server.sql(site, "SELECT sum(price) FROM bid"), "4.0", site)
            self.assertEqual([one["index"] for one in restored["ignored"]], ignored, site)

        server.create_database(DATABASE)
        server.sql(DATABASE, read(os.path.join(cluster.folder, "tebo", "protected.sql")).decode())
        server.sql(DATABASE, f"SELECT pg_create_logical_replication_slot('{SLOT}', 'pgoutput')")
        agent = Agent("spse", self.path("etc")).write_sections(
            cluster, f'[postgres]\nname = "{DATABASE}"\ndsn = "{server.dsn(DATABASE)}"\nslot = "{SLOT}"\n'
            f'publication = "{SLOT}"\n')
        shutil.copyfile(agent.config_path, self.path("etc/agent.toml"))
        done = run(program("kembarctl"), "--yes", "--output", "json", "unprotect", "--config-dir", self.path("etc"))
        self.assertEqual(done.code, 0, str(done))
        self.assertEqual([left["what"] for left in done.json()["left"]],
                         ["public.penuh REPLICA IDENTITY FULL", "public.sesi REPLICA IDENTITY FULL"],
                         "that agent has made no note of which identity it has set")
        assert_keys_kept("what unprotect leaves", "unprotect", done.json())
        server.sql(DATABASE, "ALTER TABLE sesi REPLICA IDENTITY DEFAULT")
        before = read(os.path.join(cluster.folder, "tebo", "before.sql")).decode()
        self.assertEqual((schema_of(server).split("SET row_security")[1], server.slot(SLOT)),
                         (before.split("SET row_security")[1], None))


class Freezing:
    def setUp(self):
        super().setUp()
        self.enterContext(using(programs_of(COMMIT)))
        self.cluster = self.start_cluster("tebo", "jambi")

    def put(self, source, package, item, payload="{}"):
        return self.cluster.ctl_json("append", "--package", package, "--item", item, "--source", source,
                                     "--file", self.path("payload", payload))["index"]

    def save(self, name, ignored, **texts):
        self.cluster.stop()
        files = {"ignored.json": json.dumps(ignored)} | {f"{key}.sql": text for key, text in texts.items()}
        for file, text in files.items():
            with open(os.path.join(self.cluster.folder, "tebo", file), "w", encoding="utf-8") as out:
                out.write(text)
        pack(self.cluster.folder, os.path.join(HERE, f"{COMMIT}-{name}.tar.xz"))


class FreezeFiles(Freezing, DocumentsCase):
    def freeze(self):
        cluster = self.cluster
        self.write("paket/1/a.pdf", b"the bid")
        self.write("paket/1/b.pdf", b"another")
        agent = self.start_agent(cluster)
        wait_for("both files", lambda: sum(one["item"].endswith(".pdf") for one in cluster.records()) == 2)
        agent.terminate()
        other = next(json.loads(one["payload"]) for one in cluster.records() if one["item"].endswith("/b.pdf"))
        ignored = [self.put(source, "paket/1", "document/paket/1/a.pdf", json.dumps({**other, "path": "paket/1/a.pdf"}))
                   for source in ("agent/drill", DRILL)]
        for _, package, item, authors, _ in lines_of("item"):
            if not item.startswith("schema/"):  # that release refused SQL from other sources already
                ignored += [self.put(source, package, item) for name, source in SOURCES.items()
                            if name not in authors.split()]
        for package, item, is_ignored in OWN:
            index = self.put("keuangan", package, item)
            ignored += [index] * is_ignored
        cluster.ctl("account", "add", "ketua", "--all")
        account = next(one["payload"] for one in reversed(cluster.records()) if one["item"] == "account/ketua")
        cluster.ctl("--yes", "config", "set", "--mode", "max-performance")
        cluster.wait_level()
        cluster["jambi"].kill9()
        ignored.append(self.put(DRILL, "-", "account/tamu", account))
        cluster.ctl("account", "add", "budi", "--all")
        self.save("ignored", ignored)


class FreezeRows(Freezing, PgTest):
    def freeze(self):
        server = self.start_server()
        server.create_database(DATABASE)
        server.sql(DATABASE, TABLES + "; INSERT INTO bid VALUES (1, 1.5)")
        before = schema_of(server)
        agent = self.start_agent(self.cluster, server, mapping="")
        self.wait_captured(agent)
        ignored = [self.put("agent/drill", "-", f"row/public.bid/{key}", json.dumps({"id": key, "price": "999"}))
                   for key in ("1", "9")]
        server.sql(DATABASE, "INSERT INTO bid VALUES (2, 2.5)")
        self.wait_captured(agent)
        agent.terminate()
        self.cluster.wait_level()
        self.save("ignored-rows", ignored, before=before, protected=schema_of(server))


if __name__ == "__main__":
    main()
