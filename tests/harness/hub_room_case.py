# SPDX-License-Identifier: Apache-2.0
"""A hub with 20 logs holds ten times as many bytes as its local room. It survives kill -9 and a minute without its
bucket, and restores equal. Its quotas count what is in the bucket, and `log remove` erases it there."""
import os
import time
import types

from cluster import free_port, program, run, say, wait_for
from documents_case import DocumentsAgent, DocumentsCase, snapshot
from hub_case import RoomWatch, alarms_of, bytes_in, set_blobs, wait_all_sent
from proxy import Proxy
from s3_servers import SeaweedFS, start_s3

LOGS = [f"kab-{number}" for number in range(20)]
ROOM_BYTES = 32 << 20
FILE_BYTES, FILES = 2 << 20, 8  # of each log
ALL_BYTES = len(LOGS) * FILES * FILE_BYTES
AWAY_S = 60


class OneLog(types.SimpleNamespace):
    """What an agent needs to know of a cluster."""

    def __iter__(self):
        return iter(self.nodes)


class RoomOfHub(DocumentsCase):
    SERVER = SeaweedFS

    def start_offices(self, cluster):
        """One node stands for the servers of all offices. They do not wait for the hub."""
        office, hub = cluster["office"], cluster["hub"]
        for log in LOGS:
            cluster.ctl("log", "create", log, "--primary", f"office={office.address}", "--mirror", f"hub={hub.address}",
                        "--mode", "max-performance")
            os.mkdir(os.path.join(self.uploads, log))
            self.agents.append(DocumentsAgent("uji", self.path(f"agent-{log}")).write_config(
                OneLog(nodes=[office], log=log, agent_tls=""), os.path.join(self.uploads, log),
                "canary_every_s = 0").start())

    def upload(self, numbers):
        for number in numbers:
            for log in LOGS:
                self.write(f"{log}/paket/{number}/penawaran.pdf", self.content(FILE_BYTES))

    def wait_held(self, node, least):
        wait_for(f"{node.name} to hold {least} bytes", lambda: (node.metric("kembar_blob_bytes") or 0) >= least, 180)

    def do_without_the_bucket(self, cluster, line):
        hub = cluster["hub"]
        line.cut()
        back_at = time.monotonic() + AWAY_S
        self.upload(range(4, FILES))
        wait_for("the alarm", lambda: "documents-wait" in alarms_of(hub), 60)
        self.assertRegex(hub.get("/healthz")[1], f"new documents wait.* 32 MiB .*{line.address}")
        hub.kill9()
        hub.start()
        self.wait_held(cluster["office"], ALL_BYTES)
        index = cluster.ctl_json("--log", LOGS[0], "append", "--package", "uji/1", "--item", "row", "--file",
                                 self.path("row", "goes on"))["index"]
        wait_for("the record at the hub",
                 lambda: (hub.labelled("kembar_log_durable_index", log=LOGS[0]) or 0) >= index)
        wait_for("the alarm after the start", lambda: "documents-wait" in alarms_of(hub), 60)
        wait_for("the minute to pass", lambda: time.monotonic() > back_at, AWAY_S, poll_s=1)
        self.assertLess(hub.metric("kembar_blob_bytes"), ALL_BYTES)
        line.heal()

    def test_ten_times_the_room(self):
        server = start_s3(self, self.SERVER)
        server.make_bucket("hub")
        line = Proxy(free_port(), server.address)
        self.addCleanup(line.stop)
        cluster = self.make_cluster("office", "hub", usual_times=True)
        hub = cluster["hub"]
        blobs = f'store = "s3"\nlocal_room = "32MiB"\n{server.toml("hub", f"http://{line.address}")}'
        set_blobs(hub, blobs)
        cluster.start()
        self.start_offices(cluster)
        server.settle()
        with RoomWatch(hub) as room:
            self.upload(range(4))
            for share in (1, 2):
                self.wait_held(hub, share * ALL_BYTES // 6)
                hub.kill9()
                hub.start()
            self.do_without_the_bucket(cluster, line)
            self.wait_held(hub, ALL_BYTES)
        say(f"{ALL_BYTES >> 20} MiB are held; packs took at most {room.most / 2**20:.1f} MiB of the local disk")
        self.assertGreaterEqual(ALL_BYTES, 10 * ROOM_BYTES)
        self.assertTrue(ROOM_BYTES / 2 < room.most <= ROOM_BYTES, room.most)
        wait_for("the end of the alarms", lambda: not alarms_of(hub) & {"documents-wait", "bucket-away"})
        self.assertNotRegex(hub.log_tail(100_000), "file_damaged|it is fetched again")
        for log in LOGS:
            wait_for(f"the records of {log}", lambda log=log: cluster.try_ctl(
                "--log", log, "compare", "documents", "--dir", os.path.join(self.uploads, log)).code == 0, 60)
            last = cluster["office"].labelled("kembar_log_commit_index", log=log)
            wait_for(f"{log} at the hub", lambda: hub.labelled("kembar_log_commit_index", log=log) >= last)
        self.stop_agents()
        self.check_restored_node(cluster, server)
        cluster.ctl("--yes", "--log", LOGS[0], "member", "remove", "hub")
        cluster["office"].kill9()
        for log in LOGS:
            cluster.ctl("--log", log, "restore", "documents", "--at", "hub", "--to", self.path(f"restored-{log}"),
                        node="hub")
            self.assertEqual(snapshot(self.path(f"restored-{log}")), snapshot(os.path.join(self.uploads, log)))
        self.check_quota_and_removal(cluster, server, blobs)

    def check_restored_node(self, cluster, server):
        """`kembard --restore` fills an empty hub with more than its room."""
        for log in LOGS[-3:]:
            cluster.ctl("--log", log, "export", "--to", self.path("export"))
        server.make_bucket("restored")
        other = self.make_cluster("hub")
        set_blobs(other["hub"], f'store = "s3"\nlocal_room = "32MiB"\n{server.toml("restored")}')
        done = run(program("kembard"), "--config", other["hub"].config_path, "--restore", self.path("export"))
        self.assertEqual(done.code, 0, str(done))
        self.assertLessEqual(bytes_in(other["hub"], "blobs/**/*.pack"), ROOM_BYTES)
        other.start()
        other.ctl("--log", LOGS[-3], "restore", "documents", "--at", "hub", "--to", self.path("again"))
        self.assertEqual(snapshot(self.path("again")), snapshot(os.path.join(self.uploads, LOGS[-3])))

    def check_quota_and_removal(self, cluster, server, blobs):
        hub = cluster["hub"]
        set_blobs(hub, f'{blobs}upload_after_s = 1\n[[log]]\nid = "{LOGS[1]}"\nquota = "18MiB"\n'
                       '[mirror]\naccept_logs = []\n')
        self.assertIn("read again", hub.reload())
        wait_all_sent(hub)
        wait_for("the quota to count the bucket", lambda: "quota-near" in alarms_of(hub), 30)

        def logs_in_bucket():
            return {key.split("/")[2].replace("_2D", "-") for key in server.objects("hub", "packs/")}

        self.assertEqual(logs_in_bucket(), set(LOGS))
        removed = cluster.ctl_json("--yes", "--log", LOGS[0], "log", "remove", "--at", "hub", "--to", self.path("copy"),
                                   node="hub")
        self.assertEqual(removed["missing_chunks"], 0)
        wait_for("the log to leave the bucket", lambda: logs_in_bucket() == set(LOGS[1:]))
