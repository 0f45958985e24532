# SPDX-License-Identifier: Apache-2.0
"""Common parts of the tests that cut a line again and again, and count the bytes that it carries."""
import hashlib
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor

from cluster import Cluster, free_port, say, wait_for
from documents_case import DocumentsCase, read
from proxy import Proxy


class CutLineCase(DocumentsCase):
    def through_proxy(self, cluster: Cluster) -> Proxy:
        """Starts the two nodes, linked through a proxy, and creates the log."""
        proxy = Proxy(free_port(), cluster["jambi"].address)
        self.addCleanup(proxy.stop)
        cluster["tebo"].write_config([("jambi", proxy.address)], usual_times=True)
        cluster["jambi"].write_config([("tebo", "")], usual_times=True)
        cluster.start()
        cluster.create_log("tebo")
        return proxy

    def carry(self, proxy: Proxy, size: int, cut_after: int, done: Callable[[], bool]) -> None:
        """Cuts the link whenever it has carried `cut_after` bytes, until `size` bytes have arrived once."""
        began, cuts = proxy.forward.bytes, 0
        while True:
            due = proxy.forward.bytes + cut_after
            wait_for("the line to carry more", lambda: proxy.forward.bytes >= due or done(), 900, poll_s=0.02)
            carried = proxy.forward.bytes - began
            # Pieces have headers, each new link has a handshake, and the bytes that were in flight are lost.
            self.assertLess(carried, 1.1 * size + 100_000 * (cuts + 1), "what had arrived was sent again")
            if done():
                break
            proxy.cut()
            proxy.heal()
            cuts += 1
        say(f"{size} bytes took {carried} bytes on the line, with {cuts} cuts")
        self.assertGreaterEqual(cuts, size // cut_after // 2)

    def carry_row(self, cluster: Cluster, proxy: Proxy, size: int, cut_after: int) -> None:
        row = self.path("row", self.content(size))
        with ThreadPoolExecutor() as pool:
            appended = pool.submit(cluster.ctl, "--timeout", 300, "append", "--package", "paket/1", "--item", "row",
                                   "--file", row, node="tebo", seconds=320)
            self.carry(proxy, size, cut_after, appended.done)
            appended.result()

    def carry_upload(self, cluster: Cluster, proxy: Proxy, size: int, cut_after: int) -> None:
        content = self.content(size)
        self.write("paket/1/penawaran.rhs", content)
        agent = self.start_agent(cluster)
        self.carry(proxy, size, cut_after, lambda: agent.documents("files") == 1)
        wait_for("the mirror to hold the upload", lambda: cluster["jambi"].metric("kembar_blob_bytes") == size)
        target, _ = self.restore_documents(cluster)
        restored = read(f"{target}/paket/1/penawaran.rhs")
        self.assertEqual(hashlib.sha256(restored).digest(), hashlib.sha256(content).digest())
