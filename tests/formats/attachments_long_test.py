#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
"""Attachments between two versions: the released programs read what today's agent writes, and today's nodes judge
what the released agent wrote."""
from attachments_case import FILES, AttachmentsCase
from cluster import BIN, main, wait_for
from documents_case import snapshot
from pg_case import DATABASE
from releases import programs_of, using


class AttachmentsVersionsTest(AttachmentsCase):
    def test_the_released_programs_read_attachments(self):
        old = programs_of("b027521b")
        with using(old):
            self.open_office(2)
        self.upload(11, "a/penawaran.pdf")
        self.attach(11, 1)
        self.announce(12, "a/hilang.pdf")
        self.attach(12, 2)
        self.use_mapping(self.shipped + FILES)
        self.identical(self.cluster)
        self.wait_captured(self.agent)
        with using(old):
            wait_for("the old nodes to ignore the attachments", lambda: [
                (one["items"], one["state"]) for one in self.cluster.packages()] == [(4, "complete")] * 2, 60)
            self.cluster.ctl("compare", "postgres", "--dsn", self.server.dsn(DATABASE))
            self.restore(self.cluster, "jambi", self.server, "pulih")
            self.assertEqual(snapshot(self.restore_documents(self.cluster)[0]), snapshot(self.uploads))
        # Today's kembarctl follows the numbers itself.
        target, _ = self.restore_documents(self.cluster, "--package", "1", name="one")
        self.assertEqual(snapshot(target), snapshot(self.uploads))
        for node in self.cluster:
            self.assertEqual(node.terminate(), 0)
            node.start()
        self.wait_packages(["complete", "incomplete"])
        with using(old):
            self.assertIn("hilang.pdf", self.cluster.ctl("package", "show", "paket/2").out)

    def test_the_log_of_the_released_agent_gets_a_true_answer(self):
        self.open_office(1)
        self.upload(11, "a/penawaran.pdf")
        self.attach(11, 1)
        with using(programs_of("b027521b")):
            self.use_mapping(self.shipped)
        self.identical(self.cluster)
        self.wait_packages(["unproven"])
        first = next(one["time"] for one in self.cluster.records() if one["item"] == "document/a/penawaran.pdf")
        self.assertEqual(self.agent.terminate(), 0)
        with using(BIN):
            self.use_mapping(self.shipped + FILES)
        self.wait_packages(["complete"])
        self.assertEqual([item["time"] for item in self.show(1)["items"] if "stored_in" in item], [first])


if __name__ == "__main__":
    main()
