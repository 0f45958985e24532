#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
"""What each node checks by itself before it deletes released contents (docs/more/release.md), with real nodes that
restart, fail over and are lied to. tests/unit/replicator/erasure has each guard alone."""
import os

from chaos_faults import FAKETIME
from cluster import main, payload_of, wait_for
from content_releases import SHORT_WAIT, stores
from documents_case import read
from hub_case import set_blobs, wait_all_sent
from release_case import ReleaseCase
from s3_servers import start_s3

LONG_WAIT = "release_wait_s = 3600"


def clock(offset):
    return {"LD_PRELOAD": FAKETIME, "FAKETIME": offset, "FAKETIME_DONT_FAKE_MONOTONIC": "1",
            "ASAN_OPTIONS": "verify_asan_link_order=0"}


class GuardsCase(ReleaseCase):
    def start(self, wait=LONG_WAIT):
        self.fill(self.start_cluster("tebo", "jambi", node=wait))
        self.remove()

    def at(self, site, order):
        return self.releases.listed(order, "--at", site)["sites"][0]

    def agree(self):
        order = self.releases.order()["id"]
        self.releases.sign_at_both(order)
        for site in ("tebo", "jambi"):
            wait_for("the wait", lambda site=site: self.at(site, order)["state"] == "waiting")
        return order

    def wait_cosigned(self):
        last = self.cluster.wait_level()["last_index"]
        for site in ("tebo", "jambi"):
            wait_for(f"a checkpoint at {site}",
                     lambda site=site: self.cluster.try_ctl("checkpoint", "--covering", last, "--at", site).code == 0)

    def end_wait(self):
        self.cluster.configure(node=SHORT_WAIT)
        for node in self.cluster:
            if node.running():
                node.reload()

    def wait_why(self, site, order, words):
        wait_for(f"{site} to say {words}", lambda: words in (self.at(site, order)["why"] or ""))
        self.assertTrue(stores(self.cluster[site], self.dump))

    def forge(self, item, payload):
        self.cluster.ctl("append", "--package", "-", "--item", item, "--file", self.path("forged", payload))


class Guards(GuardsCase):
    def test_only_running_time_counts(self):
        self.start("release_wait_s = 200")
        order, jambi = self.agree(), self.cluster["jambi"]
        wait_for("some of the wait", lambda: self.at("jambi", order)["wait_left_s"] <= 195)
        jambi.kill9()
        jambi.start(env=clock("+400d"))
        self.cluster.wait_level()
        wait_for("the wait", lambda: self.at("jambi", order)["state"] == "waiting")
        self.assertIn(self.at("jambi", order)["wait_left_s"], range(100, 199))
        self.assertTrue(stores(jambi, self.dump))
        self.end_wait()
        self.releases.wait_erased(self.dump)

    def test_a_forged_signature_deletes_nothing(self):
        self.start(SHORT_WAIT)
        order = self.releases.order()["id"]
        self.releases.run("sign", order, "--at", "tebo")
        seal = payload_of(next(one for one in self.cluster.records() if one["item"].startswith("release-signed/")))
        self.forge(f"release-signed/{order}/jambi", seal.replace(b"tebo", b"jambi").decode())
        self.cluster.wait_level()
        for site in ("tebo", "jambi"):
            self.wait_why(site, order, "lacks the signature of jambi")
        self.assertEqual(self.releases.listed(order)["signed_by"], ["tebo"])

    def test_a_cancel_that_the_primary_never_records_stops_both_sites(self):
        self.start()
        order = self.agree()
        self.cluster["tebo"].kill9()
        self.cluster.try_ctl("--yes", "--timeout", "2", "release", "cancel", order, node="jambi")
        self.cluster["jambi"].kill9()
        self.cluster.configure(node=SHORT_WAIT)
        self.cluster.start()
        for site in ("tebo", "jambi"):
            wait_for("the cancel", lambda site=site: self.at(site, order)["state"] == "cancelled")
            self.assertTrue(stores(self.cluster[site], self.dump))
        self.assertNotIn("release-cancelled", str([one["item"] for one in self.cluster.records()]))

    def test_a_new_upload_during_the_wait_keeps_its_part_of_the_content(self):
        self.start()
        order = self.agree()
        again = self.dump[:1 << 20] + b"another end"
        self.write("paket/2/lagi.sql", again)
        self.identical(self.cluster)
        self.end_wait()
        self.releases.wait_released(order)
        self.releases.wait_erased(self.dump[1 << 20:])
        self.cluster.ctl("verify")
        for site in ("tebo", "jambi"):
            target, _ = self.restore_documents(self.cluster, "--at", site, name=site)
            self.assertEqual(read(os.path.join(target, "paket/2/lagi.sql")), again)

    def test_a_mirror_keeps_the_content_until_the_failover_and_then_both_go_on(self):
        self.start()
        order = self.agree()
        self.agent.stop()
        self.wait_cosigned()  # a site that is alone gets no cosignature, and deletes nothing without one
        self.cluster["tebo"].kill9()
        self.cluster.wait_state("no-primary")
        self.end_wait()
        self.wait_why("jambi", order, "not in sync")
        self.cluster.failover("jambi", "tebo")
        self.releases.wait_erased(self.dump, self.cluster["jambi"])
        self.releases.wait_end_recorded(order)
        self.cluster.start("tebo")
        self.releases.wait_erased(self.dump)
        self.cluster.wait_level()
        self.cluster.ctl("verify")

    def test_a_new_index_of_chunks_does_not_bring_the_content_back(self):
        self.start(SHORT_WAIT)
        order, jambi = self.releases.carry_out(), self.cluster["jambi"]
        self.releases.wait_erased(self.dump)
        jambi.kill9()
        for entry in os.scandir(os.path.join(jambi.data, "blobs")):
            if entry.is_file():
                os.remove(entry.path)
        jambi.start()
        self.cluster.wait_level()
        self.identical(self.cluster)
        self.cluster.ctl("verify")
        self.assertEqual(self.at("jambi", order)["state"], "done")
        wait_for("the ledger", lambda: self.cluster.packages("jambi")[0]["state"] == "complete")
        self.assertEqual(jambi.metric("kembar_blob_exchange_received_bytes_total"), 0)

    def test_a_damaged_file_of_signatures_asks_for_a_new_one(self):
        self.start()
        order, jambi = self.agree(), self.cluster["jambi"]
        jambi.kill9()
        with open(os.path.join(jambi.data, "checkpoints/releases"), "ab") as out:
            out.write(b"this line may have been a cancel\n")
        jambi.start()
        self.cluster.wait_level()
        self.end_wait()
        self.wait_why("jambi", order, "lacks the signature of jambi")
        self.releases.run("sign", order, "--at", "jambi")
        self.releases.wait_erased(self.dump)

    def test_each_site_judges_the_age_of_a_folder_by_its_own_clock(self):
        self.start(SHORT_WAIT)
        self.remove("paket/1/penawaran.pdf")
        self.agent.stop()
        self.wait_cosigned()

        def move_clock(site):
            self.cluster[site].terminate()
            self.cluster[site].start(env=clock("+100d"))
            self.cluster.wait_level()

        move_clock("tebo")
        order = self.releases.order("paket/1", "--older-than", "90d")["id"]
        refused = self.releases.try_run("sign", order, "--at", "jambi")
        self.assertNotEqual(refused.code, 0)
        self.assertIn("less than 90 days ago", refused.err)
        move_clock("jambi")
        self.releases.sign_at_both(order)
        self.releases.wait_erased(self.dump)
        self.releases.wait_erased(self.bid)


class Hub(GuardsCase):
    def test_the_content_leaves_the_bucket(self):
        server = start_s3(self)
        server.make_bucket("released")
        cluster = self.make_cluster("tebo", "jambi", node=SHORT_WAIT)
        set_blobs(cluster["jambi"], 'store = "s3"\nupload_after_s = 1\n' + server.toml("released"))
        cluster.start()
        cluster.create_log("tebo")
        self.fill(cluster)
        wait_all_sent(cluster["jambi"])
        self.assertGreater(sum(server.objects("released").values()), len(self.dump))
        self.remove()
        self.releases.carry_out()
        wait_for("the bucket", lambda: sum(server.objects("released").values()) < 100_000, 30)
        self.releases.wait_erased(self.dump)
        target, _ = self.restore_documents(cluster, "--at", "jambi")
        self.assertEqual(read(os.path.join(target, "paket/1/penawaran.pdf")), self.bid)


if __name__ == "__main__":
    main()
