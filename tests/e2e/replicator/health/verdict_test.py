#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: first
""""Safe" is proven. The moment never passes data that is not recorded, and a standby or a notifier that has stopped is
missed. So is a database that nobody records. The office sees the alarms about WAL while its line is down."""
import datetime
import os
import time

from cluster import Agent, main, wait_for
from documents_case import DocumentsCase, read
from pg_case import DATABASE, CaptureTest
from waits import seconds_of, wait_alarm, wait_reports, wait_status


def moment(cluster):
    """`safe_until` in seconds; 0 if there is none."""
    return seconds_of(cluster.status()["safe_until"])


def wait_verdict(cluster, safe):
    status = wait_status(cluster.status, f"safe to be {safe}", lambda seen: seen["safe"] == safe)
    return {one["name"]: one["ok"] for one in status["evidence"]}


def wait_unsafe(cluster, evidence):
    """Waits until the log is not safe, and this evidence is a reason."""
    wait_for(f"{evidence} to fail", lambda: wait_verdict(cluster, False).get(evidence) is False)


class DocumentsVerdict(DocumentsCase):
    def test_the_moment_waits_for_an_upload(self):
        cluster = self.start_cluster("tebo", "jambi")
        wait_unsafe(cluster, "source")
        self.write("paket/1/a.pdf", b"isi")
        agent = self.start_agent(cluster, "canary_every_s = 1")
        cluster.accept_lack()
        wait_for("the capture to be proven", lambda: wait_verdict(cluster, True).get("capture/documents/uji"))
        for node in cluster:
            wait_for("the metric", lambda node=node: node.metric("kembar_log_safe") == 1)

        with open(os.path.join(self.uploads, "paket/1/b.pdf"), "wb", buffering=0) as upload:
            upload.write(b"half")
            begun = time.time()
            wait_reports(cluster, 2, "documents/uji")
            self.assertLess(moment(cluster), begun)
            upload.write(b" and the rest")
        wait_for("the moment to pass the upload", lambda: moment(cluster) > begun + 1)

        agent.kill9()
        self.write("paket/1/c.pdf", b"never recorded")
        lost = time.time()
        cluster.wait_level()
        cluster["tebo"].kill9()
        answer = cluster.ctl_json("--yes", "failover", "--to", "jambi", "--without", "tebo")
        self.assertLess(begun, datetime.datetime.fromisoformat(answer["safe_until"]).timestamp())
        self.assertLess(datetime.datetime.fromisoformat(answer["safe_until"]).timestamp(), lost)
        restored, _ = self.restore_documents(cluster, "--at", "jambi")
        self.assertEqual(read(os.path.join(restored, "paket/1/b.pdf")), b"half and the rest")

    def assert_lacks(self, cluster, alarm, words):
        """In each outlet of each site."""
        wait_alarm(cluster.status, alarm, holds=lambda one: len(one["nodes"]) == 2)
        for node in cluster:
            self.assertEqual(cluster.try_ctl("check", node=node.name).code, 1)
            self.assertEqual(node.metric("kembar_log_safe"), 0)
            for text in (cluster.ctl("status", node=node.name).out, node.get("/?lang=en")[1]):
                self.assertIn(words, text)
                self.assertNotRegex(text, "is safe in|captures nothing")

    def test_the_lack_of_one_source_can_be_accepted_but_not_that_of_both(self):
        cluster = self.start_cluster("tebo", "jambi")
        self.write("paket/1/a.pdf", b"isi")
        agent = self.start_agent(cluster)
        self.assert_lacks(cluster, "no-database", "but no database")
        self.assertEqual(cluster.ctl_json("--yes", "acknowledge", "tebo")["acknowledged"], [])
        self.assertEqual(moment(cluster), 0)
        cluster.accept_lack(at="tebo")
        self.assertEqual([one["nodes"] for one in cluster.status()["alarms"]], [["jambi"]])
        cluster.accept_lack(at="jambi")
        wait_verdict(cluster, True)
        self.assertRegex(" ".join(cluster.ctl("status").out.split()), r"^Safe: the uploads up to .*, but no database\.")

        agent.terminate()
        cluster.ctl("source", "retire", "documents/uji")
        self.assert_lacks(cluster, "nothing-captured", "the database nor the uploads")
        refused = cluster.try_ctl("--yes", "acknowledge", "tebo", "--id", "nothing-captured", "--reason", "x")
        self.assert_one_line_error(refused, "cannot be accepted")
        agent.start()
        wait_verdict(cluster, True)

    def test_a_dead_standby_and_a_dead_notifier_are_missed(self):
        cluster = self.start_cluster("tebo", "jambi")
        self.write("paket/1/a.pdf", b"isi")
        self.start_agent(cluster)
        cluster.accept_lack()
        os.mkdir(self.path("warm"))
        sink = Agent("siaga", self.path("sink")).write_sections(
            cluster, f'[documents_sink]\ndir = "{self.path("warm")}"\nat = "jambi"\nlag_warn_s = 4')
        self.agents.append(sink.start())
        name = wait_for("the standby to report", lambda: next(
            (one for one in wait_verdict(cluster, True) if one.startswith("standby/")), None))
        sink.kill9()

        note = os.path.join(cluster["jambi"].folder, "undelivered")
        with open(note, "w", encoding="ascii"):
            os.utime(note, (time.time() - 600,) * 2)
        wait_unsafe(cluster, "notify/jambi")
        self.assertIn("kembar-notify does not run", cluster.try_ctl("check").out)
        os.utime(note)

        wait_for("the alarm", lambda: "has stopped reporting" in cluster.try_ctl("check").out)
        wait_unsafe(cluster, name)
        cluster.ctl("source", "retire", name)
        self.assertNotIn(name, wait_verdict(cluster, True))


class DatabaseVerdict(CaptureTest):
    def test_a_new_table_holds_the_moment_and_a_cut_line_hides_no_alarm(self):
        server = self.start_server(max_prepared_transactions=1)
        server.create_database(DATABASE)
        server.sql(DATABASE, "CREATE TABLE paket (id int PRIMARY KEY); INSERT INTO paket VALUES (1)")
        cluster = self.start_cluster("tebo", "jambi")
        self.start_agent(cluster, server, mapping="", canary_every_s=1, schema_check_every_s=3600,
                         retained_wal_warn='"8MiB"')
        cluster.accept_lack("no-documents")
        wait_for("a moment", lambda: moment(cluster), 60)
        server.sql(DATABASE, "BEGIN; INSERT INTO paket VALUES (9); PREPARE TRANSACTION 'lama'")  # it delays the copy
        server.sql(DATABASE, "CREATE TABLE baru (id int PRIMARY KEY); INSERT INTO baru VALUES (1)")
        created = time.time()
        wait_reports(cluster, 3, "postgres/epns")
        self.assertLess(moment(cluster), created)
        server.sql(DATABASE, "COMMIT PREPARED 'lama'")
        wait_for("the moment to pass the new table", lambda: moment(cluster) > created, 60)
        self.restore(cluster, "jambi", server, "pulih")
        self.assertEqual(server.sql("pulih", "SELECT id FROM baru"), "1")

        cluster["jambi"].kill9()
        server.sql(DATABASE, "INSERT INTO paket VALUES (2);"
                             "SELECT pg_logical_emit_message(false, 'uji', repeat('x', 10 * 1048576))")
        wait_alarm(cluster.status, "wal-kept")


if __name__ == "__main__":
    main()
