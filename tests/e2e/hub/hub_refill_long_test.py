#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
"""A new hub reads the packs that it has taken over, without waiting for the usual time of the scrub."""
import shutil

from cluster import free_port, main, wait_for
from documents_case import DocumentsCase, snapshot
from hub_bucket_case import S3, kembard
from hub_case import set_blobs, wait_all_sent
from proxy import Proxy
from s3_servers import SeaweedFS, start_s3


class RefilledHubTest(DocumentsCase):
    @classmethod
    def setUpClass(cls):
        cls.server = start_s3(cls, SeaweedFS)

    def test_a_spoiled_pack_is_fetched_again(self):
        self.server.make_bucket("spoiled")
        line = Proxy(free_port(), self.server.address)
        self.addCleanup(line.stop)
        cluster = self.make_cluster("tebo", "hub")
        hub = cluster["hub"]
        set_blobs(hub, S3 + self.server.toml("spoiled", f"http://{line.address}"))
        cluster.start()
        cluster.create_log("tebo")
        self.write("paket/1/a.pdf", self.content(900_000))
        agent = self.start_agent(cluster)
        self.identical(cluster)
        agent.terminate()
        wait_all_sent(hub)
        hub.kill9()
        shutil.rmtree(hub.data)
        cluster["tebo"].stop()  # so that no spot check finds the damage
        size, key = max((size, key) for key, size in self.server.objects("spoiled").items())
        self.assertEqual(self.server.request("PUT", f"spoiled/{key}", body=bytes(size))[0], 200)
        self.assertEqual(kembard(hub, "--take-bucket", key.split("/")[1]).code, 0)

        line.cut()  # the first run ends before it has seen a pack
        hub.start()
        hub.kill9()
        line.heal()
        hub.start()
        wait_for("the damage to be found", lambda: hub.metric("kembar_blob_failed_checks_total"))
        cluster["tebo"].start()
        wait_for("the repair", lambda: hub.metric("kembar_blob_bytes") >= 900_000)
        cluster.wait_level()
        self.assertEqual(snapshot(self.restore_documents(cluster, "--at", "hub")[0]), snapshot(self.uploads))


if __name__ == "__main__":
    main()
