# SPDX-License-Identifier: Apache-2.0
# Tier: first
"""What a node does when a caller meets a limit (docs/reference/configuration.md): it refuses clearly, lives on, and says
truthfully whether it can serve."""
import contextlib
import socket

from chaos_rpc import Connection, Refused, data, number
from cluster import HANG_S, LOG, ClusterTest, main, wait_for


class LimitsTest(ClusterTest):
    def test_limits(self):
        self.cluster = self.start_cluster("tebo", "jambi", limits="connections = 16")
        tebo = self.cluster["tebo"]
        for part in (self.orders_beyond_all_limits, self.all_connections_in_use):
            with self.subTest(part.__name__):
                part(tebo)
        self.assertEqual(self.cluster.append("item/1", "x").code, 0)
        self.assertEqual(tebo.metric("kembar_log_source_names"), 1)
        self.assertGreater(tebo.metric("kembar_threads"), 5)
        self.assertGreater(tebo.metric("kembar_resident_bytes"), 1 << 20)

    def orders_beyond_all_limits(self, tebo):
        """Each of these once ended the node, or its log."""
        def config(address=tebo.address, more=b""):
            return data(1, data(1, "tebo") + data(2, address)) + more + number(4, 3)

        big, epoch = "a" * 100_000, number(2, 5 << 40)
        many = b"".join(data(2, data(1, f"n{i}") + data(2, "h:1")) for i in range(100))
        orders = [("CreateLog", data(1, "lain") + data(2, config()) + data(3, big), "longer than"),
                  ("CreateLog", data(1, "lain") + data(2, config(more=many)), "more than 64 nodes"),
                  ("CreateLog", data(1, "lain") + data(2, config(big)), "address of node tebo is longer than 1024 bytes"),
                  ("ChangeConfig", data(1, LOG) + data(2, config()) + data(3, big), "actor: longer than"),
                  ("Promote", data(1, LOG) + epoch + data(3, data(2, "tebo") + data(3, config()) + data(7, big)),
                   "longer than"),
                  ("Fence", data(1, LOG) + epoch + data(3, big), "candidate"),
                  ("Fence", data(1, LOG) + epoch + data(3, "\x1b]0;x\x07\nKEMBAR OK"), "candidate"),
                  ("Fence", data(1, LOG) + number(2, (1 << 64) - (1 << 20)) + data(3, "nobody"), "too high")]
        with contextlib.closing(Connection(tebo.address, HANG_S)) as connection:
            for method, request, why in orders:
                with self.assertRaisesRegex(Refused, why):
                    connection.call_long(f"/kembar.v1.Admin/{method}", request, HANG_S)

    def all_connections_in_use(self, tebo):
        self.assertEqual(tebo.get("/healthz")[0], 200)
        with contextlib.ExitStack() as flood:
            def refused_with_one_more():
                flood.enter_context(socket.create_connection(("127.0.0.1", tebo.port), HANG_S)).sendall(b"PRI")
                return tebo.get("/healthz")[0] == 503

            wait_for("/healthz to say that the node is deaf", refused_with_one_more)
            self.assertIn("no new client is taken", tebo.get("/healthz")[1])
        wait_for("/healthz to be well again", lambda: tebo.get("/healthz")[0] == 200)


if __name__ == "__main__":
    main()
