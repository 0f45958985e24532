#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: first
"""Two sites release a dump that was left in the uploads, and every reader knows that it is gone on purpose.
release_long_test.py has the refusals, the certificates and the other copies."""
import os

from cluster import main
from content_releases import DUMP, SHORT_WAIT, stores
from documents_case import read
from reader_case import read_export
from release_case import ReleaseCase


class ReleaseTest(ReleaseCase):
    def test_the_room_is_freed_and_no_reader_calls_it_damage(self):
        cluster = self.start_cluster("tebo", "jambi", node=SHORT_WAIT)
        self.fill(cluster)
        cluster.ctl("export", "--to", self.path("old"))
        old_proof = self.proofs.prove("paket/1", name="old.proof")
        self.assertNotEqual(self.releases.try_run("order", "--path", DUMP, "--reason", "it is still there").code, 0)
        self.remove()
        records = cluster.records()

        ordered = self.releases.order()
        order = ordered["id"]
        self.assertEqual((ordered["paths"], ordered["bytes"]), ([DUMP], len(self.dump)))
        self.assertEqual([one["package"] for one in ordered["packages"]], ["paket/1"])
        shown = cluster.ctl("--yes", "release", "sign", order, "--at", "jambi").err
        for words in (DUMP, "paket/1, last changed", "left there by mistake", "Erasure cannot reach"):
            self.assertIn(words, shown)
        self.assertEqual([self.releases.listed(order)[key] for key in ("state", "signed_by")], ["ordered", ["jambi"]])
        self.assertTrue(all(stores(node, self.dump) for node in cluster))
        self.releases.run("sign", order, "--at", "tebo")
        self.releases.wait_released(order)
        self.releases.wait_erased(self.dump)
        self.releases.wait_end_recorded(order)
        self.assertEqual(cluster.records()[:len(records)], records)

        self.check_the_sites(order)
        self.check_the_proofs(order, old_proof)
        self.check_the_exports(order)

    def check_the_sites(self, order):
        for site in ("tebo", "jambi"):
            self.assert_released_in_the_past(order, "--at", site, name=site)
        by_path = self.releases.try_restore("--path", DUMP)
        self.assertEqual((by_path.code, by_path.json()["files"], len(by_path.json()["released"])), (1, 0, 1))
        self.assertEqual(self.restore_documents(self.cluster, name="now")[1]["released"], [])
        self.cluster.ctl("verify")
        then = self.cluster.try_ctl("--output", "json", "package", "show", "paket/1", "--as-of", self.then).json()
        self.assertEqual([(one["flaw"], one["release"]) for one in then["flaws"]], [("released", order)])
        self.assertEqual(self.cluster.ctl_json("package", "show", "paket/1")["flaws"], [])

    def check_the_proofs(self, order, old_proof):
        proof = self.proofs.prove("paket/1")
        self.assertIn(f"RELEASED by the order {order}", self.proofs.try_verify(proof).out)
        self.assertTrue(self.proofs.has(proof, self.dump) and self.proofs.has(old_proof, self.dump))

    def check_the_exports(self, order):
        self.assert_one_line_error(self.cluster.try_ctl("export", "--to", self.path("old")), "released", "empty")
        for _ in range(2):
            exported = self.cluster.ctl_json("export", "--to", self.path("new"))
            self.assertEqual((exported["missing_chunks"], exported["released"]), (0, 1))
        done = read_export(self.path("new"), "--to", self.path("out"), "--as-of", self.then)
        self.assertEqual(done.code, 0, str(done))
        self.assertIn(f"RELEASED by the order {order}", done.out)
        self.assertEqual(os.listdir(self.path("out/files/paket/1")), ["penawaran.pdf"])
        self.assertEqual(read(self.path("out/files/paket/1/penawaran.pdf")), self.bid)
        os.remove(self.path("new/tebo.released"))
        self.assertEqual(read_export(self.path("new")).code, 1)


if __name__ == "__main__":
    main()
