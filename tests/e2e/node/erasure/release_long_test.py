#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
"""A release of contents needs both institutions, one person stops it, and every kind of copy honours it."""
import os
import re
import sys
from unittest import mock

from archive_case import Archive, start_from_copy
from cluster import SOURCE, main, wait_for
from content_releases import DUMP, SHORT_WAIT, stores
from documents_case import read
from reader_case import read_export
from release_case import ReleaseCase
from waits import wait_safe

sys.path.insert(0, os.path.join(SOURCE, "tests", "formats"))

HUB = '[[caller]]\nwho = "spiffe://jambi.go.id/person/siti"\nmay = ["status", "read", "report"]\n'


class Guards(ReleaseCase):
    def start(self, wait=SHORT_WAIT):
        self.fill(self.start_cluster("tebo", "jambi", node=wait))
        self.remove()

    def assert_kept(self):
        for site in ("tebo", "jambi"):
            target, _ = self.restore_documents(self.cluster, "--as-of", self.then, "--at", site, name=site)
            self.assertEqual(read(os.path.join(target, DUMP)), self.dump)

    def test_bad_input_orders_nothing(self):
        self.start()
        for words, said in ((("order", "--path", "paket/9", "--reason", "x"), "paket/9"),
                            (("order", "--path", "paket/1/penawaran.pdf", "--reason", "x"), "penawaran.pdf"),
                            (("order", "--path", DUMP, "--reason", " "), "reason"),
                            (("order", "--path", "", "--reason", "x"), "--path"),
                            (("order", "--path", DUMP, "--reason", "x", "--older-than", "soon"), "duration"),
                            (("order", "--path", DUMP, "--reason", "x", "--older-than", "90"), DUMP),
                            (("sign", "4711", "--at", "tebo"), "no order 4711"),
                            (("sign", "0" * 16, "--at", "tebo"), "0" * 16),
                            (("sign", "0" * 16), "--at"),
                            (("cancel", "0" * 16), "0" * 16)):
            with self.subTest(words):
                self.assert_one_line_error(self.releases.try_run(*words), said)
        unconfirmed = self.cluster.try_ctl("release", "order", "--path", DUMP, "--reason", "x")
        self.assertEqual((unconfirmed.code, self.releases.run("list")), (1, []))
        self.assertIn("Erasure cannot reach", unconfirmed.err)

    def test_several_young_files_are_refused(self):
        self.start()
        self.remove("paket/1/penawaran.pdf")
        self.assert_one_line_error(self.releases.try_run("order", "--path", "paket/1", "--reason", "x"), "90")

    def test_the_usual_wait_is_announced_and_one_person_cancels(self):
        self.start(wait="")
        self.cluster.accept_lack()
        order = self.releases.order()["id"]
        wait_for("the alarm", lambda: "release-pending" in str(self.cluster.status()["alarms"]))
        self.assertIn(DUMP, self.cluster.ctl("release", "list").out)
        self.releases.sign_at_both(order)
        wait_for("the wait", lambda: self.releases.listed(order)["state"] == "waiting")
        self.assertTrue(all(site["wait_left_s"] > 13 * 86_400 for site in self.releases.listed(order)["sites"]))
        wait_safe(self.cluster.status)
        self.assertIn("release-pending", str(self.cluster.status()["notes"]))
        self.assertNotIn("RELEASED", self.proofs.try_verify(self.proofs.prove("paket/1")).out)
        self.assertCountEqual(self.releases.run("cancel", order)["sites"], ["tebo", "jambi"])
        self.assertEqual({site["state"] for site in self.releases.listed(order)["sites"]}, {"cancelled"})
        self.assertNotEqual(self.releases.try_run("sign", order, "--at", "jambi").code, 0)
        wait_for("the note to end", lambda: "release-pending" not in str(self.cluster.status()))
        self.assert_kept()

    def test_a_cancel_after_the_first_site_has_deleted_keeps_the_content_for_all_readers(self):
        cluster = self.make_cluster("tebo", "jambi")
        cluster["tebo"].write_config([("jambi", cluster["jambi"].address)], node=SHORT_WAIT)
        cluster.start()
        cluster.create_log("tebo")
        self.fill(cluster)
        self.remove()
        order = self.releases.order()["id"]
        self.releases.sign_at_both(order)
        self.releases.wait_released(order, "--at", "tebo")
        self.assertEqual(self.releases.listed(order)["state"], "waiting")
        cancelled = self.releases.try_run("cancel", order)
        self.assertEqual((cancelled.code, cancelled.json()["sites"]), (1, ["jambi"]))
        self.assert_kept()
        self.assertEqual(cluster.ctl_json("export", "--to", self.path("copy"))["released"], 0)
        self.assertNotIn("RELEASED", read_export(self.path("copy")).out)

    def test_the_plan_of_a_takeover_names_released_files(self):
        self.start()
        order = self.releases.order()["id"]
        self.releases.sign_at_both(order)
        self.releases.wait_released(order)
        words = ["takeover", "--dry-run", "--to", "jambi", "--dir", self.path("here"), "--config-dir", self.path("etc")]
        for moment, released in ((self.then, [{"package": "paket/1", "path": DUMP, "order": order}]), ("newest", [])):
            planned = self.cluster.try_ctl("--output", "json", *words, "--as-of", moment).json()
            self.assertEqual(planned["shortfall"]["released"], released)
        self.assertIn(f"{DUMP} (order {order}). That concerns 1 file",
                      self.cluster.try_ctl(*words, "--as-of", self.then).out)

    def test_a_content_that_another_path_has_stays(self):
        self.fill(self.start_cluster("tebo", "jambi", node=SHORT_WAIT))
        self.write("paket/2/salinan.sql", self.dump)
        self.identical(self.cluster)
        self.remove()
        ordered = self.releases.order()
        self.assertEqual((ordered["other_paths"], ordered["bytes"]), (["paket/2/salinan.sql"], 0))
        self.releases.sign_at_both(ordered["id"])
        self.releases.wait_released(ordered["id"])
        self.cluster.ctl("verify")
        target, _ = self.restore_documents(self.cluster, "--at", "jambi")
        self.assertEqual(read(os.path.join(target, "paket/2/salinan.sql")), self.dump)

    def test_each_institution_signs_at_its_own_node(self):
        self.fill(self.start_institutions(HUB, node=SHORT_WAIT))
        self.remove()
        order = self.releases.order()["id"]
        self.releases.run("sign", order, "--at", "tebo")
        # She may administer at Jambi, but does not belong to its institution.
        self.assertNotEqual(self.releases.try_run("sign", order, "--at", "jambi").code, 0)
        with mock.patch.dict(os.environ, KEMBAR_TLS_CERT=self.path("tebo/agent-uji.pem")):
            self.assertNotEqual(self.releases.try_run("cancel", order).code, 0)
        self.assertEqual([self.releases.listed(order)[key] for key in ("state", "signed_by")], ["ordered", ["tebo"]])
        self.assert_kept()
        with mock.patch.dict(os.environ, KEMBAR_TLS_CERT=self.path("jambi/person-siti.pem")):
            self.releases.run("sign", order, "--at", "jambi")
        self.releases.wait_released(order)
        self.releases.wait_erased(self.dump)
        self.releases.wait_end_recorded(order)
        told = self.proofs.verified(self.proofs.prove("paket/1"))["documents"][0]["versions"][0]["released"]
        self.assertEqual((told["order"], told["proven"], told["done"]), (order, True, True))
        self.assertEqual([re.search(r"\w+\.go\.id", one["person"])[0] for one in told["signed_by"]],
                         ["jambi.go.id", "tebo.go.id"])


class Copies(ReleaseCase):
    def setUp(self):
        super().setUp()
        self.fill(self.start_cluster("tebo", "jambi", node=SHORT_WAIT))
        self.remove()

    def new_archive(self, name):
        os.mkdir(self.path(f"{name}-disk"))
        return Archive(self.path(name), f'name = "{name}"\ndirectory = "{self.path(f"{name}-disk")}"\n').make_key()

    def wait_nothing_missing(self, cluster):
        wait_for("verify to pass", lambda: cluster.try_ctl("verify").code == 0)

    def test_the_old_archive_holds_the_order_first_and_a_new_one_lacks_the_content(self):
        old = self.new_archive("old")
        old.run(self.cluster)
        order = self.releases.order()["id"]
        self.releases.sign_at_both(order)
        wait_for("the sites to wait for the archive", lambda: all(
            "archive" in (site["why"] or "") for site in self.releases.listed(order)["sites"]))
        self.assertTrue(all(stores(node, self.dump) for node in self.cluster))
        old.run(self.cluster)
        self.releases.wait_released(order)
        self.releases.wait_end_recorded(order)
        new = self.new_archive("new")
        for archive in (old, new):
            self.assertEqual(archive.run(self.cluster)["missing_chunks"], 0)
            self.assertTrue(archive.type("verify").json()["logs"][0]["complete"])
        new.type("restore", "--to", self.path("copy"))
        self.assertNotIn(self.dump[:64], read(self.path("copy/tebo.chunks")))
        self.assertEqual(read_export(self.path("copy")).code, 0)

        self.write("paket/2/lagi.sql", self.dump)
        self.write("paket/2/salinan.pdf", self.bid)
        self.identical(self.cluster)
        self.assertGreater(new.run(self.cluster)["bytes"], len(self.dump))
        self.assertTrue(new.type("verify").json()["logs"][0]["complete"])
        self.write("paket/3/lagi.sql", self.dump)
        self.identical(self.cluster)
        self.assertLess(new.run(self.cluster)["bytes"], 100_000)

    def test_a_node_and_another_log_are_filled_from_an_export(self):
        order = self.releases.carry_out()
        self.cluster.ctl("export", "--to", self.path("copy"))
        self.agent.stop()
        self.cluster.stop()
        self.cluster = start_from_copy(self, self.path("copy"))
        self.releases.wait_released(order)
        self.assert_released_in_the_past(order)
        self.cluster.ctl("export", "--to", self.path("again"))
        self.assertEqual(read_export(self.path("again")).code, 0)

        other = self.start_cluster("tebo", "jambi")
        imported = other.ctl_json("import", "export", self.path("copy"))
        self.assertEqual((imported["released"], imported["missing_chunks"]), (1, 0))
        self.assertEqual(other.ctl_json("import", "export", self.path("copy"))["appended"], 0)
        other.wait_level()
        self.wait_nothing_missing(other)

    def test_a_mirror_with_a_new_disk_does_not_wait_for_the_content(self):
        order = self.releases.carry_out()
        self.cluster["jambi"].kill9()
        self.cluster["jambi"].wipe()
        self.cluster.start("jambi")
        self.cluster.wait_level()
        self.releases.wait_released(order)
        self.wait_nothing_missing(self.cluster)
        self.assert_released_in_the_past(order, "--at", "jambi")
        self.cluster.ctl("export", "--to", self.path("copy"), "--at", "jambi")
        self.assertEqual(read_export(self.path("copy")).code, 0)
        archive = self.new_archive("new")
        archive.run(self.cluster, "--at", "jambi")
        self.assertTrue(archive.type("verify").json()["logs"][0]["complete"])

    def test_the_proof_stays_the_same_when_both_sites_get_new_disks(self):
        self.releases.carry_out()
        before = self.proofs.verified(self.proofs.prove("paket/1"))["documents"]
        keys = set(self.cluster.ctl("checkpoint", "--keys").out.split())
        self.agent.stop()
        for site in ("jambi", "tebo"):
            if site == "tebo":
                self.cluster.ctl("--yes", "switchover", "--to", "jambi")
            self.cluster[site].kill9()
            self.cluster[site].wipe()
            self.cluster.start(site)
            self.cluster.wait_level()
            self.wait_nothing_missing(self.cluster)
            wait_for("the old keys", lambda site=site: keys <= set(
                self.cluster.ctl("checkpoint", "--keys", "--at", site).out.split()))
        self.assertIn("keys of tebo are listed on the word of jambi",
                      self.cluster.ctl("checkpoint", "--keys", "--at", "tebo").err)
        for site in ("jambi", "tebo"):
            self.assertEqual(self.proofs.verified(self.proofs.prove("paket/1", "--at", site, name=site))["documents"],
                             before)

    def test_an_order_says_that_the_newest_version_stays(self):
        self.write(DUMP, b"living")
        self.identical(self.cluster)
        ordered = self.releases.order()
        for told in (ordered, self.releases.run("sign", ordered["id"], "--at", "jambi"),
                     self.releases.listed(ordered["id"])):
            self.assertEqual([(one["path"], one["versions"]) for one in told["staying"]], [(DUMP, 1)])
        self.assertIn(f"NOT released: 1 version of {DUMP}: the newest", self.cluster.ctl("release", "list").out)

    def test_the_package_comes_back_without_the_content(self):
        order = self.releases.carry_out()
        os.mkdir(self.path("spse"))
        done = self.cluster.try_ctl("--output", "json", "--yes", "restore", "package", "paket/1", "--as-of", self.then,
                                    "--dir", self.path("spse"))
        self.assertEqual((done.code, done.json()["files"], done.json()["missing"]), (1, 1, []), str(done))
        self.assertEqual([one["order"] for one in done.json()["released"]], [order])
        self.assertEqual(os.listdir(self.path("spse/paket/1")), ["penawaran.pdf"])

    def test_no_older_version_takes_the_place_of_a_released_one(self):
        self.write(DUMP, b"second")
        self.identical(self.cluster)
        second = self.cluster.wait_level()["last_index"]
        self.write(DUMP, b"living")
        self.identical(self.cluster)
        order = self.releases.carry_out()
        self.then = second
        self.assert_released_in_the_past(order)
        self.assertEqual(read(os.path.join(self.restore_documents(self.cluster, name="now")[0], DUMP)), b"living")


if __name__ == "__main__":
    main()
