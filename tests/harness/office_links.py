# SPDX-License-Identifier: Apache-2.0
"""The links between the nodes of Tebo and Jambi. Each function starts both nodes, with Tebo as the primary. `options`
are those of `Node.write_config`."""
from typing import NamedTuple
from unittest import mock

from cluster import Cluster, free_port
from proxy import Proxy


class Link(NamedTuple):
    cluster: Cluster
    proxy: Proxy | None = None


def direct_link(test, certificates=True, **options):
    with mock.patch.object(test, "CERTIFICATES", certificates):
        return Link(test.start_cluster("tebo", "jambi", **options))


def proxied_link(test, bytes_per_s=0, dialer="jambi", certificates=True, **options):
    """Only `dialer` connects, so the proxy's `forward` carries its messages. `bytes_per_s` limits each direction."""
    with mock.patch.object(test, "CERTIFICATES", certificates):
        cluster = test.make_cluster("tebo", "jambi")
    listener, = (node for node in cluster if node.name != dialer)
    proxy = Proxy(free_port(), listener.address)
    test.addCleanup(proxy.stop)
    proxy.forward.bytes_per_s = proxy.backward.bytes_per_s = bytes_per_s
    listener.write_config([(dialer, "")], **options)
    cluster[dialer].write_config([(listener.name, proxy.address)], **options)
    cluster.start()
    cluster.create_log("tebo")
    return Link(cluster, proxy)
