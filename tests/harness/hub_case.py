# SPDX-License-Identifier: Apache-2.0
"""Common parts of the tests and the benchmark of a hub that keeps its packs in a bucket."""
import contextlib
import glob
import http.server
import os
import re
import threading

from cluster import free_port, wait_for


def set_blobs(node, lines):
    """Replaces the section [blobs], which is the last one of the node's configuration."""
    with open(node.config_path, encoding="utf-8") as file:
        text = file.read().split("\n[blobs]\n")[0]
    with open(node.config_path, "w", encoding="utf-8") as file:
        file.write(f"{text}\n[blobs]\n{lines}")


class _Refuser(http.server.BaseHTTPRequestHandler):
    """It knows no method, so each request gets an error."""

    def log_message(self, *_):
        pass


def set_refusing_bucket(test, node):
    """Makes the node a hub whose bucket cannot be used. That needs no S3 server."""
    server = test.enterContext(http.server.ThreadingHTTPServer(("127.0.0.1", free_port()), _Refuser))
    threading.Thread(target=server.serve_forever, args=(0.05,)).start()
    test.addCleanup(server.shutdown)
    secret = test.path("bucket-secret", "rahasia")
    os.chmod(secret, 0o600)
    set_blobs(node, f'store = "s3"\nendpoint = "http://127.0.0.1:{server.server_port}"\nbucket = "hub"\n'
                    f'access_key = "kunci"\nsecret_key_file = "{secret}"\n')


def alarms_of(node):
    return set(re.findall(r'^kembar_alarm\{.*\bid="([^"]+)"', node.get("/metrics")[1], re.M))


def bytes_in(node, pattern):
    """The size of the files of the data directory that match. The node may delete them meanwhile."""
    total = 0
    for path in glob.glob(os.path.join(node.data, pattern), recursive=True):
        with contextlib.suppress(FileNotFoundError):
            total += os.path.getsize(path)
    return total


def wait_all_sent(node):
    wait_for("all packs to be in the bucket", lambda: node.metric("kembar_bucket_local_bytes") == 0, 90)


def add_document(cluster, log, folder, content):
    """Imports a package with one attachment into this log, as a small office would."""
    os.makedirs(folder, exist_ok=True)
    with open(os.path.join(folder, "spk.pdf"), "wb") as file:
        file.write(content)
    with open(os.path.join(folder, "rows.csv"), "w", encoding="utf-8") as file:
        file.write("package,title,unit,value,method,vendor,contract_number,contract_date,recommendation_letter,"
                   "attachments\npaket/1,Rehab jalan,PUPR,1000,PL,CV Maju,1,2019-08-05,,spk.pdf\n")
    cluster.ctl("--log", log, "import", "manual", file.name, seconds=120)


class RoomWatch(threading.Thread):
    """Notes the most bytes that the packs of a node have taken on its disk, as long as `with` lasts."""

    def __init__(self, node, every_s=0.05):
        super().__init__(daemon=True)
        self.node, self.every_s, self.most, self.ended = node, every_s, 0, threading.Event()

    def __enter__(self):
        self.start()
        return self

    def __exit__(self, *_):
        self.ended.set()
        self.join()

    def run(self):
        while not self.ended.wait(self.every_s):
            # Packs only grow. So those that still exist after all were measured have all been this large at once.
            sizes = {}
            for path in glob.glob(os.path.join(self.node.data, "blobs", "packs", "*", "*.pack")):
                with contextlib.suppress(FileNotFoundError):
                    sizes[path] = os.path.getsize(path)
            self.most = max(self.most, sum(size for path, size in sizes.items() if os.path.exists(path)))
