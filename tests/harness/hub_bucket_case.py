# SPDX-License-Identifier: Apache-2.0
"""For each kind of S3 server: the S3 client, and what an operator does with the bucket of a hub."""
import os
import re
import shutil
import sys

import metric_names
from chaos_faults import with_clock
from cluster import SOURCE, free_port, program, run, wait_for
from documents_case import DocumentsCase, snapshot
from hub_case import alarms_of, bytes_in, set_blobs, wait_all_sent
from proxy import Proxy
from s3_case import check_client, check_packs
from s3_faults import Faults
from s3_servers import SeaweedFS, start_s3

S3 = 'store = "s3"\nupload_after_s = 1\n'


def kembard(node, *options):
    return run(program("kembard"), "--config", node.config_path, *options)


class BucketOfHub(DocumentsCase):
    SERVER = SeaweedFS

    @classmethod
    def setUpClass(cls):
        cls.server = start_s3(cls, cls.SERVER)

    def bucket(self, name, endpoint=None):
        self.server.make_bucket(name)
        return self.server.toml(name, endpoint)

    def restored(self, cluster, site, name):
        return snapshot(self.restore_documents(cluster, "--at", site, name=name)[0])

    def test_the_client_and_the_packs(self):
        check_client(self, self.server)
        check_packs(self, self.server)

    def test_a_wrong_section_is_named(self):
        hub = self.make_cluster("hub")["hub"]
        keys = self.bucket("checked")
        for lines, words in (('store = "cloud"', "neither"), (S3, "needs a bucket"),
                             (S3 + keys.replace("127.0.0.1", "s3.example"), "only on loopback"),
                             (S3 + keys.replace("/secret", "/none"), "secret_key_file")):
            set_blobs(hub, lines)
            self.assert_one_line_error(hub.start_refused(), words)
        set_blobs(hub, S3 + keys.replace("checked", "absent"))
        self.assertIn("the bucket does not exist", kembard(hub, "--check").out)
        set_blobs(hub, S3 + keys)
        self.assertRegex(kembard(hub, "--check").out, "ok +bucket")
        late = run(*with_clock("-2h"), program("kembard"), "--config", hub.config_path, "--check",
                   env={"FAKETIME_DONT_FAKE_MONOTONIC": "1", "ASAN_OPTIONS": "verify_asan_link_order=0"})
        self.assertIn("the clocks of this server and the S3 server differ", late.out)
        self.assertEqual(self.server.objects("checked"), {})

    def test_the_check_tries_all_that_a_hub_needs(self):
        """Garage has no listing of versions; github.com/lusingander/stu/issues/18 quotes its table."""
        hub, front = self.make_cluster("hub")["hub"], Faults(self.server)
        self.addCleanup(front.stop)
        self.server.make_bucket("tried")
        self.server.make_bucket("versions", lock=True)
        for bucket, faults, said in (("tried", {"versions=$": "unknown"}, "ok +bucket"),
                                     ("tried", {"versions=$": "denied"}, "ok +bucket"),
                                     ("tried", {"^PUT .*/packs/": "denied"}, "FIX .*write .*AccessDenied"),
                                     ("tried", {"^PUT .*/owners/": "denied"}, "FIX .*write .*AccessDenied"),
                                     ("tried", {"^GET .*[.]pack$": "denied"}, "FIX .*read .*AccessDenied"),
                                     ("tried", {"list-type": "denied"}, "FIX .*list .*AccessDenied"),
                                     ("versions", {}, "ok +bucket"),
                                     ("versions", {"versions=$": "denied"}, "FIX .*keeps versions"),
                                     ("versions", {"^DELETE .*versionId": "denied"}, "FIX .*keeps what is erased"),
                                     ("tried", {"^DELETE": "denied"}, "FIX .*delete .*AccessDenied")):
            with self.subTest(bucket=bucket, faults=faults):
                self.assertEqual(self.server.objects(bucket), {})
                front.faults = faults
                set_blobs(hub, S3 + self.server.toml(bucket, front.endpoint))
                self.assertRegex(kembard(hub, "--check").out, said)

    def test_blob_files_move_to_the_bucket_and_come_back_to_the_disk(self):
        sys.path.append(os.path.join(SOURCE, "tests", "formats"))
        from frozen import unpack
        cluster, _ = unpack(self, "b027521b")
        hub = cluster["jambi"]
        line = Proxy(free_port(), self.server.address)
        self.addCleanup(line.stop)
        keys = self.bucket("moved", f"http://{line.address}")
        set_blobs(hub, S3 + keys)
        cluster.start()
        cluster.wait_level()
        wait_all_sent(hub)
        self.assertEqual(metric_names.not_exported(metric_names.BUCKET, hub.get("/metrics")[1]), [])
        self.assertEqual(bytes_in(hub, "blobs/*.blob") + bytes_in(hub, "blobs/**/*.pack"), 0)
        files = self.restored(cluster, "tebo", "office")
        self.assertTrue(files)
        self.assertEqual(self.restored(cluster, "jambi", "bucket"), files)

        line.cut()
        self.assertIn("the bucket cannot be used", cluster.try_ctl("verify").out)
        wait_for("the alarm", lambda: "bucket-away" in alarms_of(hub))
        self.assertEqual(cluster.append("row", "goes on").code, 0)
        line.heal()
        wait_for("the end of the alarm", lambda: "bucket-away" not in alarms_of(hub))
        self.assertEqual(hub.metric("kembar_blob_failed_checks_total"), 0)

        self.assert_one_line_error(kembard(hub, "--leave-bucket"), "in use")
        self.assertEqual(hub.terminate(), 0)
        set_blobs(hub, keys)
        self.assert_one_line_error(hub.start_refused(), "are in a bucket", "--leave-bucket")
        self.assertIn("All packs are on the local disk", kembard(hub, "--leave-bucket").out)
        set_blobs(hub, S3 + keys)
        checked = kembard(hub, "--check")
        self.assertEqual((checked.code, "--take-bucket" in checked.out), (0, False), str(checked))
        set_blobs(hub, "")
        line.cut()
        hub.start()
        cluster.wait_level()
        self.assertEqual(self.restored(cluster, "jambi", "disk"), files)
        self.assertEqual(hub.metric("kembar_blob_exchange_received_bytes_total"), 0)

    def test_a_new_server_takes_the_packs_of_a_lost_one(self):
        cluster = self.make_cluster("tebo", "hub")
        hub = cluster["hub"]
        blobs = S3 + self.bucket("taken")
        set_blobs(hub, blobs)
        cluster.start()
        cluster.create_log("tebo")
        self.write("paket/1/a.pdf", self.content(1_500_000))
        agent = self.start_agent(cluster)
        self.identical(cluster)
        agent.terminate()
        wait_all_sent(hub)
        other = self.make_cluster("hub2")["hub2"]
        set_blobs(other, blobs)
        refused = kembard(other, "--take-bucket", "unknown")
        self.assert_one_line_error(refused, "has no folder unknown")
        folder = re.search(r"it has these: ([\w-]+)", refused.err)[1]
        self.assert_one_line_error(kembard(other, "--take-bucket", folder), "of node hub, and is in use")
        hub.kill9()
        shutil.rmtree(hub.data)

        self.assertIn(f"--take-bucket {folder}", kembard(hub, "--check").out)
        self.assertNotIn("--take-bucket", kembard(other, "--check").out)
        taken = kembard(hub, "--take-bucket", folder)
        self.assertEqual(taken.code, 0, str(taken))
        hub.start()
        cluster.wait_level()
        wait_for("the index", lambda: hub.metric("kembar_blob_bytes") == 1_500_000)
        self.assertEqual(self.restored(cluster, "hub", "restored"), snapshot(self.uploads))
        self.assertEqual(hub.metric("kembar_blob_exchange_received_bytes_total"), 0)
