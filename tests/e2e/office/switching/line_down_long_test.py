#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
# Subjects: agent replicator/core
"""An outage of the link, and a second fault during it or just after it."""
import json
import os
import threading
import time

from cluster import main, wait_for
from documents_case import read
from outage_case import OutageCase
from pg_case import DATABASE
from waits import seconds_of, wait_metric, wait_mirrored, wait_recovery_point


class CatchUp(OutageCase):
    BYTES_PER_S = 60_000

    def lose_tebo_during_the_catch_up(self):
        """Jambi gets the records of three large files, but not their contents. Returns when the link was cut."""
        self.tebo.upload("paket/6/lama.doc", b"old bid")
        wait_mirrored(self.cluster)
        self.proxy.cut()
        cut_at = time.time()
        for path in ("paket/6/lama.doc", "paket/7/baru.doc", "7.doc"):
            self.tebo.upload(path, self.office.random.randbytes(4_000_000))
        self.tebo.sql("INSERT INTO penawaran VALUES (7, 7, NULL, '7.doc', NULL)")
        self.wait_recorded_in_tebo()
        wait_for("Tebo's own recovery point", lambda: seconds_of(
            self.cluster.node_status("tebo")["data_until"]) > cut_at + 5, poll_s=0.5)
        last = self.cluster.status()["last_index"]
        self.proxy.heal()
        wait_for("Jambi to have the records", lambda: self.cluster.node_status("jambi")["commit_index"] >= last)
        self.cluster["tebo"].kill9()
        self.assertLess(seconds_of(self.cluster.status()["safe_until"]), cut_at)
        return cut_at

    def test_a_fire_takes_the_last_whole_versions(self):
        cut_at = self.lose_tebo_during_the_catch_up()
        self.agent.kill9()
        done = self.office.take_over(self.jambi, "--without", "tebo").json()
        losses = {one["kind"]: one["subjects"] for one in done["losses"]}
        self.assertEqual((losses["missing-files"], losses["passed-over"]),
                         (["7.doc", "paket/7/baru.doc"], ["paket/6/lama.doc"]), done)
        self.assertEqual(read(f"{self.jambi.dir}/paket/6/lama.doc"), b"old bid")
        self.assertEqual(self.jambi.sql("SELECT berkas FROM penawaran WHERE id = 7"), "7.doc")
        self.assertLess(seconds_of(done["recovery"]["safe_until"]), cut_at)

        # The contents are gone for good, and must not hold a new server of Tebo back.
        self.jambi.agent.start(wait=False)
        self.cluster["tebo"].wipe()
        self.proxy.forward.bytes_per_s = self.proxy.backward.bytes_per_s = 0
        self.cluster["tebo"].start()
        wait_recovery_point(self.cluster.status, time.time(), 120, poll_s=1)

    def test_an_agent_sends_again_what_never_arrived(self):
        self.lose_tebo_during_the_catch_up()
        self.assertEqual(self.cluster.failover("jambi", "tebo")["lost"], "none")
        now = time.time()
        wait_for("a new recovery point", lambda: seconds_of(
            self.cluster.node_status("jambi")["data_until"]) > now, 120, poll_s=0.5)
        self.assertEqual(self.restored("7.doc"), read(f"{self.tebo.dir}/7.doc"))

    def test_a_new_mirror_does_not_pass_over_old_contents(self):
        link = (self.proxy.forward, self.proxy.backward)
        began_at = time.time()
        for way in link:
            way.bytes_per_s = 0
        for number in range(3):
            self.tebo.upload(f"paket/6/{number}.doc", self.office.random.randbytes(4_000_000))
        wait_mirrored(self.cluster)
        self.cluster["jambi"].kill9()
        self.cluster["jambi"].wipe()
        self.cluster.failover("tebo", "jambi")
        now = time.time()
        wait_for("Tebo's own recovery point", lambda: seconds_of(
            self.cluster.node_status("tebo")["data_until"]) > now, poll_s=0.5)
        for way in link:
            way.bytes_per_s = self.BYTES_PER_S
        last = self.cluster.node_status("tebo")["commit_index"]
        self.cluster["jambi"].start()
        wait_for("Jambi to count", lambda: self.cluster.status()["state"] == "protected"
                 and self.cluster.node_status("jambi")["commit_index"] > last, poll_s=0.5)
        self.cluster["tebo"].kill9()
        time.sleep(5)  # Jambi notices that, and makes a new status
        self.assertLess(seconds_of(self.cluster.node_status("jambi")["data_until"]), began_at + 1)
        refused = self.cluster.try_ctl("--yes", "failover", "--to", "jambi", "--without", "tebo")
        self.assertRegex(refused.out + refused.err, "(?s)documents are missing at jambi.*--accept-loss")


class SecondFault(OutageCase):
    def record_a_bid_in_an_outage(self):
        self.proxy.cut()
        self.bids.bid(self.tebo, 1, 100)
        self.wait_recorded_in_tebo()

    def test_an_idle_agent_notices_that_the_log_has_lost_its_records(self):
        self.record_a_bid_in_an_outage()
        written_at = time.time()
        wait_for("Tebo's own recovery point", lambda: seconds_of(
            self.cluster.node_status("tebo")["data_until"]) > written_at, poll_s=0.5)
        self.cluster["tebo"].kill9()
        self.cluster.failover("jambi", "tebo")
        wait_for("the recovery point to pass the bid", lambda: seconds_of(
            self.cluster.node_status("jambi")["data_until"]) > written_at - 5, 120)
        self.agent.kill9()
        self.assertEqual(self.restored("100.doc"), b"bid 100 for 1")
        self.cluster.ctl("compare", *self.tebo.rows_to_compare(), "--as-of", "newest")

    def test_recording_survives_a_restart(self):
        self.record_a_bid_in_an_outage()
        for daemon in (self.agent, self.cluster["tebo"]):
            daemon.kill9()
        self.cluster["tebo"].start()
        wait_for("the bid to be shown", lambda: self.at_tebo("compare", *self.tebo.files_to_compare()).code == 0, 20)
        self.agent.start(wait=False)
        self.bids.bid(self.tebo, 2, 101)
        wait_for("Tebo to go on", lambda: self.cluster.node_status("tebo")["role"] == "primary", 100, poll_s=1)
        self.wait_recorded_in_tebo()
        self.assertEqual(self.restored("101.doc"), b"bid 101 for 2")
        self.proxy.heal()
        wait_mirrored(self.cluster)
        self.office.lose_tebo()
        self.office.take_over(self.jambi, "--without", "tebo")
        self.assertEqual(self.bids.new_bids(self.jambi), ([100, 101], [100, 101]))

    def test_synchronous_commit_is_switched_on_under_load(self):
        self.record_a_bid_in_an_outage()
        returned = []

        def commit(first):
            """Notes the commits that began as synchronous ones, and returned."""
            for number in range(first, first + 10_000):
                done = self.tebo.server.try_sql(DATABASE, f"""BEGIN; INSERT INTO paket VALUES ({number}, 'x');
                    SELECT sync_state FROM pg_stat_replication; SELECT pg_sleep(0.1); COMMIT""")
                if done.code != 0 or "sync" in done.out.split():
                    return returned.append((number, done.code))

        self.tebo.server.admin.sql(DATABASE, "GRANT pg_read_all_stats TO epns")
        clients = [threading.Thread(target=commit, args=(10_000 * n,), daemon=True) for n in (1, 2, 3)]
        for client in clients:
            client.start()
        wait_for("commits", lambda: int(self.tebo.sql("SELECT count(*) FROM paket")) > 40)
        self.make_synchronous()
        self.wait_waiting_commit()
        time.sleep(30)  # the agent gives its session up meanwhile, and begins the next
        self.assertEqual(returned, [])
        self.proxy.heal()
        wait_for("the commits to return", lambda: len(returned) == len(clients), 120)
        self.assertEqual([code for _, code in returned], [0] * len(clients))
        self.assertNotIn("history-gap", [one["id"] for one in self.cluster.status()["alarms"]])

    def test_synchronous_commit_is_switched_off(self):
        self.make_synchronous()
        wait_metric(self.agent, "kembar_agent_synchronous", lambda value: value == 1)
        self.proxy.cut()
        client = threading.Thread(target=self.bids.bid, args=(self.tebo, 1, 100), daemon=True)
        client.start()
        self.wait_waiting_commit()
        time.sleep(30)  # the agent gives its session up meanwhile
        self.tebo.server.set(synchronous_standby_names="")
        self.tebo.server.reload()
        client.join()
        self.bids.bid(self.tebo, 2, 101)
        self.wait_recorded_in_tebo()

    def test_a_drill_and_the_report_claim_only_what_is_committed(self):
        paths = [f"paket/{number % 3 + 1}/lampiran{number}.doc" for number in range(300)]
        for path in paths:
            self.tebo.upload(path, path.encode())
        wait_mirrored(self.cluster)
        self.proxy.cut()
        cut_at = time.time()
        wait_for("Tebo's own recovery point", lambda: seconds_of(
            self.cluster.node_status("tebo")["data_until"]) > cut_at + 65, 150, poll_s=1)
        drilled_at = time.time()
        self.at_tebo("--timeout", 3, "drill", "run", "--at", "tebo", "--dir", self.folder, seconds=120)
        for path in paths:
            os.remove(f"{self.tebo.dir}/{path}")
        wait_for("an incident", lambda: self.cluster.ctl_json("report", node="tebo")["statement"]["cause"] ==
                 "incident", 120, poll_s=1)
        self.assertLess(seconds_of(self.cluster.ctl_json("report", node="tebo")["statement"]["safe_until"]), cut_at)
        self.proxy.heal()
        self.cluster.wait_level()
        (drill,) = self.cluster.ctl_json("drill", "list")
        self.assertGreaterEqual(drill["age_seconds"], int(drilled_at - cut_at))

    def test_an_interrupted_import_is_never_acknowledged(self):
        plans = self.path("rup.json", json.dumps([{"kode_rup": n, "nama_paket": f"Jalan {n}", "pagu": 1000}
                                                  for n in range(1, 51)]))
        self.record_a_bid_in_an_outage()
        for _ in range(2):  # the second run must not take the first one's records for stored
            self.assertEqual(self.at_tebo("--timeout", 3, "import", "rup", plans).code, 1)
        self.bids.bid(self.tebo, 2, 101)
        self.wait_recorded_in_tebo()
        self.proxy.heal()
        self.cluster.wait_level()
        done = self.cluster.ctl_json("import", "rup", plans)
        self.assertEqual(done["appended"] + done["unchanged"], 50)
        items = [one["package"] for one in self.cluster.records("jambi") if one["package"].startswith("rup/")]
        self.assertEqual((len(items), len(set(items))), (50, 50))


if __name__ == "__main__":
    main()
