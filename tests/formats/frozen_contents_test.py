#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: first
# Subjects: node/erasure
"""Two sites of an earlier version have released one content, and wait to release another. With today's programs the
first stays gone, and the second stays until its wait is over. Their archive, export and proof know both orders.

The example has no certificates, and a wait counts only running time. So it does not grow old.
COMMIT-contents.tar.xz was made by that commit's programs: frozen_contents_test.py Freeze.freeze, with
KEMBAR_FREEZE=COMMIT."""
import json
import os
import shutil

from archive_case import Archive, start_from_copy
from cluster import main, wait_for
from content_releases import DUMP, SHORT_WAIT, Releases, stores
from documents_case import DocumentsCase, read
from freeze import HERE, pack
from frozen import unpack_sites, without_new_keys
from history import files_of
from proof_case import write_at_once
from proofs import Proofs
from reader_case import read_export
from releases import COMMITS, programs_of, using

SCAN, BID = "paket/1/ktp.pdf", "paket/1/penawaran.pdf"
PLACE = 'directory = "disk"\n'
WAIT_S, WAITED_S = 14 * 86_400, 120  # the usual wait, and how much of it has passed in the example


def orders_at(releases, site):
    """Without the sites, whose waits go on."""
    return [{key: value for key, value in one.items() if key != "sites"}
            for one in releases.run("list", "--at", site)]


def waited(releases, order):
    """The seconds that each site has counted."""
    return [WAIT_S - site["wait_left_s"] for site in releases.listed(order)["sites"]]


def restart(cluster, **options):
    for node in cluster:
        node.terminate()
    cluster.configure(**options)
    cluster.start()
    cluster.wait_level()


class Of030(DocumentsCase):
    VERSION = "0.3.0"

    def setUp(self):
        super().setUp()
        self.cluster = unpack_sites(self, f"{COMMITS[self.VERSION]}-contents")
        self.releases, self.proofs = Releases(self, self.cluster), Proofs(self)
        self.example = self.cluster.folder
        self.said = json.loads(read(f"{self.example}/said.json"))
        self.archive = Archive(self.path("archive"), PLACE)
        shutil.copytree(f"{self.example}/archive", self.archive.folder, dirs_exist_ok=True)

    def files_without(self, released):
        return {path: facts for path, facts in self.said["files"].items() if path not in released}

    def assert_past(self, site, *released):
        """A restore of the moment with all three files names the released ones, and gives the others."""
        name = f"{site}-{len(released)}"
        told = self.releases.try_restore("--as-of", self.said["then"], "--at", site, name=name).json()
        self.assertEqual({one["path"]: one["order"] for one in told["released"]},
                         {path: self.said["ids"][path] for path in released})
        self.assertEqual((told["missing"], files_of(self.path(name))), ([], self.files_without(released)))

    def test_the_sites_go_on_with_both_orders(self):
        cluster, orders, waiting = self.cluster, self.said["orders"], self.said["ids"][SCAN]
        cluster.start()
        cluster.wait_level()
        self.assertCountEqual([one["state"] for one in orders], ["done", "waiting"])
        for site in cluster.nodes:
            self.assertEqual(without_new_keys(orders_at(self.releases, site), orders), orders)
            self.assert_past(site, DUMP)
        self.assertGreaterEqual(min(waited(self.releases, waiting)), WAITED_S)
        self.assertEqual([node["errors"] for node in cluster.ctl_json("verify")["nodes"]], [[], []])
        later = self.archive.run(cluster)
        self.assertEqual(later["records"] - later["new_records"], self.said["run"]["records"])

        scan = read(self.path(f"tebo-1/{SCAN}"))
        self.assertTrue(all(stores(node, scan) for node in cluster))
        restart(cluster, node=f"release_wait_s = {WAITED_S}")  # nobody signs again
        self.releases.wait_released(waiting)
        self.releases.wait_erased(scan)
        self.releases.wait_end_recorded(waiting)
        cluster.wait_level()
        for site in cluster.nodes:
            self.assert_past(site, DUMP, SCAN)

    def test_the_archive_of_format_2_fills_a_site(self):
        heads = [name for name in files_of(f"{self.archive.folder}/disk") if "heads" in name]
        self.assertEqual({name.split("_")[0] for name in heads}, {"kembar"})
        [verified] = self.archive.type("verify").json()["logs"]
        self.assertEqual((verified["intact"], verified["complete"]), (True, True))
        restored = self.archive.type("restore", "--to", self.path("copy")).json()
        self.assertEqual(restored["root"], self.said["run"]["root"])
        self.releases = Releases(self, start_from_copy(self, self.path("copy")))
        self.assert_past("tebo", DUMP)

    def test_the_export_and_the_proof_name_the_order(self):
        named = f"RELEASED by the order {self.said['ids'][DUMP]}"
        done = read_export(f"{self.example}/export", "--to", self.path("out"), "--as-of", self.said["then"])
        self.assertEqual(done.code, 0, str(done))
        self.assertIn(named, done.out)
        self.assertEqual(files_of(self.path("out/files")), self.files_without([DUMP]))
        shutil.copy(f"{self.example}/keys.txt", self.folder)
        proof = f"{self.example}/paket.proof"
        self.assertEqual(without_new_keys(self.proofs.verified(proof), self.said["proof"]), self.said["proof"])
        self.assertIn(named, self.proofs.try_verify(proof).out)


class Of040(Of030):
    VERSION = "0.4.0"


class Of050(Of030):
    VERSION = "0.5.0"


class Of060(Of030):
    VERSION = "0.6.0"


class Of070(Of030):
    VERSION = "0.7.0"


class Of080(Of030):
    VERSION = "0.8.0"


class Of090(Of030):
    VERSION = "0.9.0"


class Freeze(DocumentsCase):
    def freeze(self):
        commit = os.environ["KEMBAR_FREEZE"]
        self.enterContext(using(programs_of(commit)))
        cluster = self.start_cluster("tebo", "jambi", node=SHORT_WAIT)
        releases, proofs = Releases(self, cluster), Proofs(self, cluster)
        agent = self.start_agent(cluster)
        contents = {path: self.content(900) for path in (DUMP, SCAN, BID)}
        for path, content in contents.items():
            write_at_once(self, path, content)
        self.identical(cluster)
        said = {"then": cluster.wait_level()["last_index"], "files": files_of(self.uploads)}
        for path in (DUMP, SCAN):
            os.remove(os.path.join(self.uploads, path))
            self.identical(cluster)
        done = releases.carry_out(DUMP)
        releases.wait_erased(contents[DUMP])
        restart(cluster)
        waiting = releases.order(SCAN)["id"]
        releases.sign_at_both(waiting)
        wait_for("both signatures", lambda: releases.listed(waiting)["state"] == "waiting")
        wait_for("a part of the wait", lambda: min(waited(releases, waiting)) > WAITED_S, 2 * WAITED_S, poll_s=5)
        agent.terminate()

        archive = Archive(f"{cluster.folder}/archive", PLACE).make_key()
        os.mkdir(f"{archive.folder}/disk")
        said.update(ids={DUMP: done, SCAN: waiting}, orders=orders_at(releases, "tebo"), run=archive.run(cluster),
                    proof=proofs.verified(proofs.prove("paket/1", name=f"{cluster.folder}/paket.proof")))
        shutil.copy(self.path("keys.txt"), cluster.folder)
        cluster.ctl("export", "--to", f"{cluster.folder}/export")
        cluster.wait_level()
        for node in cluster:
            node.terminate()
        self.path(f"{cluster.folder}/said.json", json.dumps(said, indent=1))
        pack(cluster.folder, os.path.join(HERE, f"{commit}-contents.tar.xz"))


if __name__ == "__main__":
    main()
