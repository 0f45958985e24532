#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
"""An application is at each site. HAProxy, with the sample in deploy/config, sends everybody to the one whose node is primary."""
import http.server
import os
import shutil
import subprocess
import threading
import time
import unittest
import urllib.request

from cluster import SOURCE, ClusterTest, die_with_parent, free_port, main, say, wait_for


def application(site):
    """Answers every request with the name of its site."""
    class Handler(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            self.send_response(200)
            self.end_headers()
            self.wfile.write(site.encode())

        def log_message(self, *_):
            pass

    server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    return server


@unittest.skipUnless(shutil.which("haproxy"), "HAProxy is not installed (deploy/install-deps.sh test)")
class Haproxy(ClusterTest):
    def start_haproxy(self, cluster):
        with open(os.path.join(SOURCE, "deploy", "config", "haproxy.cfg"), encoding="utf-8") as sample:
            text = sample.read()
        port = free_port()
        changes = {"0.0.0.0:80": f"127.0.0.1:{port}"}
        for node, address in ((cluster["tebo"], "10.1.0.5"), (cluster["jambi"], "10.2.0.5")):
            server = application(node.name)
            self.addCleanup(server.server_close)
            self.addCleanup(server.shutdown)
            changes[f"{address}:9000 check port 7481"] = (
                f"127.0.0.1:{server.server_port} check port {node.http_port}")
        for old, new in changes.items():
            self.assertIn(old, text)
            text = text.replace(old, new)
        config = self.path("haproxy.cfg", text)
        process = subprocess.Popen(["haproxy", "-q", "-f", config], preexec_fn=die_with_parent)
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        return f"http://127.0.0.1:{port}/"

    def wait_for_site(self, address, site):
        """Returns how long it took."""
        def asks():
            try:
                with urllib.request.urlopen(address, timeout=5) as answer:
                    return answer.read().decode()
            except OSError as error:
                return str(error)

        began = time.monotonic()
        wait_for(f"the application of {site}", lambda: asks() == site)
        return time.monotonic() - began

    def test_the_application_follows_the_primary(self):
        cluster = self.start_cluster("tebo", "jambi")
        address = self.start_haproxy(cluster)
        self.wait_for_site(address, "tebo")
        cluster["tebo"].kill9()
        cluster.failover("jambi", "tebo")
        after_failover = self.wait_for_site(address, "jambi")
        cluster["tebo"].start()
        cluster.wait_level()
        cluster.ctl("--yes", "switchover", "--to", "tebo")
        after_switchover = self.wait_for_site(address, "tebo")
        say(f"HAProxy moved {after_failover:.1f} s after the failover, and back {after_switchover:.1f} s after the switchover")


if __name__ == "__main__":
    main()
