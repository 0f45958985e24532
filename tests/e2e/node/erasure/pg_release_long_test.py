#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
"""A file that a living row names is not released. After a release, the drill passes, a warm copy follows, and the
package comes back without the file."""
import os

from cluster import Agent, main, wait_for
from content_releases import SHORT_WAIT
from documents_case import DocumentsAgent
from interfaces import assert_keys_kept
from local_office import OFTEN_KEYS, attach
from pg_case import DATABASE, PgTest
from release_case import ReleaseCase

SCHEMA = """
CREATE TABLE paket (id int PRIMARY KEY, nama text);
CREATE TABLE dokumen (id int PRIMARY KEY, pkt_id int REFERENCES paket, berkas text);
INSERT INTO paket VALUES (1, 'Jalan Tebo Ulu');
INSERT INTO dokumen VALUES (1, 1, '2026/penawaran.pdf'), (2, 1, '2026/ktp.pdf');
"""
MAPPING = """
package = [{table = "public.paket", prefix = "paket/", title = "nama"}]
member = [{table = "public.dokumen", column = "pkt_id", parent = "public.paket"}]
document_column = [{table = "public.dokumen", column = "berkas"}]
"""
CARD = "2026/ktp.pdf"


class PgReleaseTest(PgTest, ReleaseCase):
    def setUp(self):
        super().setUp()
        os.chmod(self.folder, 0o755)  # the server of a drill runs as postgres where we are root
        self.server = self.start_server()
        self.dsn = self.server.create_database(DATABASE)
        self.server.sql(DATABASE, SCHEMA)
        self.card = self.content(5_000)
        self.write(CARD, self.card)
        self.write("2026/penawaran.pdf", self.content(5_000))
        self.cluster = self.start_cluster("tebo", "jambi", node=SHORT_WAIT)
        self.agent = agent = DocumentsAgent("epns", self.path("agent"))
        self.agents.append(agent)
        agent.write_config(self.cluster, self.uploads, "canary_every_s = 0\n", MAPPING,
                           f'[postgres]\nname = "epns"\ndsn = "{self.dsn}"\nmapping = "mapping.toml"\n{OFTEN_KEYS}')
        attach(agent, self.cluster, self.server)
        self.wait_captured(agent.start())
        self.identical(self.cluster)

    def test_an_upload_is_erased_when_its_row_is_gone(self):
        then = self.cluster.wait_level()["last_index"]
        self.remove(CARD)
        self.assert_one_line_error(self.releases.try_run("order", "--path", CARD, "--reason", "by law"),
                                   "dokumen", CARD)
        self.server.sql(DATABASE, "DELETE FROM dokumen WHERE id = 2")
        self.wait_captured(self.agent)
        ordered = self.releases.order(CARD)
        order = ordered["id"]
        self.assertEqual([(one["package"], one["title"]) for one in ordered["packages"]],
                         [("paket/1", "Jalan Tebo Ulu")])
        self.releases.sign_at_both(order)
        self.releases.wait_released(order)
        self.releases.wait_erased(self.card)
        self.releases.wait_end_recorded(order)

        proof = self.proofs.prove("paket/1")
        self.assertIn(f"RELEASED by the order {order}", self.proofs.try_verify(proof).out)
        released = [{"released": one["released"]} for file in self.proofs.verified(proof)["documents"]
                    for one in file["versions"]]
        assert_keys_kept("released in a proof", "verify-proof", {"documents": [{"versions": released}]})
        self.assertIn(f"was erased by the order {order}",
                      self.cluster.try_ctl("package", "show", "paket/1", "--as-of", then).out)
        wait_for("the package", lambda: self.cluster.packages()[0]["state"] == "complete")
        os.mkdir(self.path("scratch"))
        self.assertEqual(self.cluster.ctl_json("drill", "run", "--dir", self.path("scratch"))["result"], "passed")
        self.check_the_warm_copy()
        done = self.cluster.try_ctl("--output", "json", "--yes", "restore", "package", "paket/1", "--dsn", self.dsn,
                                    "--dir", self.uploads)
        self.assertEqual((done.code, done.json()["rows"], done.json()["missing"]), (1, 1, []), str(done))
        self.assertEqual([(one["path"], one["order"]) for one in done.json()["released"]], [(CARD, order)])
        assert_keys_kept("released files", "restore package", {"released": done.json()["released"]})
        self.assertEqual(os.listdir(os.path.join(self.uploads, "2026")), ["penawaran.pdf"])

    def check_the_warm_copy(self):
        os.mkdir(self.path("warm"))
        sink = Agent("siaga", self.path("sink"))
        self.agents.append(sink)
        sink.write_sections(self.cluster, f'[documents_sink]\ndir = "{self.path("warm")}"\nat = "jambi"').start()
        wait_for("the copy to follow", lambda: sink.labelled("kembar_agent_documents_sink_state", state="following"))
        self.assertEqual(os.listdir(self.path("warm/2026")), ["penawaran.pdf"])


if __name__ == "__main__":
    main()
