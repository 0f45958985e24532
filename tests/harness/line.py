# SPDX-License-Identifier: Apache-2.0
"""A line between two sites, with a rate, a round trip, jitter and loss. It carries packets, so TCP behaves as it does
on a real line. It needs root.

    with Line(Shape(mbit=5, round_trip_ms=30)) as line:
        cluster = line.cluster(folder)     # tebo is at the near site, and jambi at the far one
        cluster.start()
        cluster.create_log("tebo")
        line.cut()
        line.mend()
        line.carried().payload

Inside `with`, this thread is at the near site, and so is each program and thread that it starts.

    near site --- router === wirefilter === router --- far site

The sites and the routers are network namespaces, with no way to any other network. They have no names, so they end
with the last process in them. Each router limits the rate with the kernel's tbf, and drops what its queue cannot
hold. vde's wirefilter adds delay, jitter and loss, because not every kernel has netem. It keeps the order of packets.
"""
import contextlib
import ctypes
import dataclasses
import os
import shutil
import subprocess
import tempfile
from collections.abc import Iterator
from typing import Any, NamedTuple
from unittest import mock

from cluster import HANG_S, Cluster, Node, die_with_parent, run, wait_for

CLONE_NEWNET = 0x40000000
PACKET_BYTES = 1514
HEADER_BYTES = 66  # Ethernet, IP, and TCP with time stamps
LIBC = ctypes.CDLL(None, use_errno=True)


def absent() -> str:
    """Why no line can be made here; empty if one can."""
    for name, package in (("ip", "iproute2"), ("tc", "iproute2"), ("wirefilter", "vde-wirefilter")):
        if shutil.which(name) is None:
            return f"a line needs the program {name} (hint: apt install {package})"
    tried = run("unshare", "--net", "sh", "-ec", "ip link add name a type veth; ip tuntap add b mode tap; "
                "tc qdisc add dev b root tbf rate 1mbit burst 3000 limit 3000; echo 1 >/proc/sys/net/ipv4/ip_forward")
    return f"a line needs root, network namespaces, veth, tap and tbf: {tried.err.strip()}" if tried.code else ""


@dataclasses.dataclass(frozen=True)
class Shape:
    """What a line is like. Both directions are the same."""
    mbit: float
    round_trip_ms: float
    jitter_ms: float = 0     # the round trip is up to so much shorter or longer; a busy line tends to the longest
    loss_percent: float = 0  # of the packets in each direction
    queue_ms: float = 250    # what a router holds before it drops packets
    tcp: str = "cubic"       # the sites' congestion control; cubic is the default of Debian and of Red Hat


class Traffic(NamedTuple):
    """What has entered the line; usually both directions together."""
    packets: int
    bytes: int

    @property
    def payload(self) -> int:
        """The bytes without the headers of the packets."""
        return self.bytes - HEADER_BYTES * self.packets

    def since(self, earlier: "Traffic") -> "Traffic":
        return Traffic(self.packets - earlier.packets, self.bytes - earlier.bytes)


def _check(result: int) -> None:
    if result != 0:
        raise OSError(ctypes.get_errno(), f"network namespace: {os.strerror(ctypes.get_errno())}")


@contextlib.contextmanager
def _coming_back() -> Iterator[None]:
    """At the end, this thread is in the network namespace in which it is now."""
    with open("/proc/thread-self/ns/net", "rb") as home:
        try:
            yield
        finally:
            _check(LIBC.setns(home.fileno(), CLONE_NEWNET))


@contextlib.contextmanager
def in_network_of(pid: int) -> Iterator[None]:
    """Sockets that this thread makes meanwhile belong to the network namespace of that process."""
    with _coming_back(), open(f"/proc/{pid}/ns/net", "rb") as theirs:
        _check(LIBC.setns(theirs.fileno(), CLONE_NEWNET))
        yield


class Host:
    """A network namespace of its own."""

    def __init__(self, address: str) -> None:
        self.address = address
        with _coming_back():
            _check(LIBC.unshare(CLONE_NEWNET))
            self._handle = os.open("/proc/thread-self/ns/net", os.O_RDONLY)
        self.path = f"/proc/{os.getpid()}/fd/{self._handle}"

    @contextlib.contextmanager
    def entered(self) -> Iterator[None]:
        """Sockets and programs that this thread makes meanwhile belong to this host, and stay there."""
        with _coming_back():
            _check(LIBC.setns(self._handle, CLONE_NEWNET))
            yield

    def shell(self, script: str) -> None:
        with self.entered():
            done = run("sh", "-ec", script)
        assert done.code == 0, str(done)

    def close(self) -> None:
        os.close(self._handle)


class SiteNode(Node):
    """A node at one end of a line. Questions to its HTTP port do not cross the line."""

    def __init__(self, name: str, folder: str, site: Host) -> None:
        super().__init__(name, folder)
        self.site, self.address = site, f"{site.address}:{self.port}"

    def start(self, *options: str, **how: Any) -> Any:
        with self.site.entered():
            return super().start(*options, **how)

    def get(self, path: str, seconds: float = HANG_S) -> Any:
        with self.site.entered():
            return super().get(path, seconds)


class Line:
    """Two sites, `near` and `far`, and the line between them. The addresses are from the range for benchmarks."""

    def __init__(self, shape: Shape) -> None:
        self.shape = shape
        self._stack = contextlib.ExitStack()

    def __enter__(self) -> "Line":
        with contextlib.ExitStack() as stack:
            self.near, self.far, *self._routers = (
                stack.enter_context(contextlib.closing(Host(address)))
                for address in ("198.18.1.2", "198.18.2.2", "198.18.1.1", "198.18.2.1"))
            self._start_wire(stack)
            for site, router in zip((self.near, self.far), self._routers):
                self._connect(site, router)
            self.set_rate(self.shape.mbit)
            self.mend()
            stack.enter_context(self.near.entered())
            self._stack = stack.pop_all()
        return self

    def __exit__(self, *_: object) -> None:
        self._stack.close()

    def cluster(self, folder: str, **options: Any) -> Cluster:
        """Configures the nodes tebo (near) and jambi (far), with certificates, which kembarctl then uses too. They are
        stopped with the line. `options`: those of Node.write_config, but the times are the usual ones."""
        cluster = Cluster(folder, ())
        for name, site in (("tebo", self.near), ("jambi", self.far)):
            cluster.nodes[name] = SiteNode(name, os.path.join(folder, name), site)
        self._stack.enter_context(mock.patch.dict(os.environ, cluster.certify()))
        cluster.configure(**{"usual_times": True, **options})
        self._stack.callback(cluster.stop)
        return cluster

    def set_rate(self, mbit: float) -> None:
        per_ms = mbit * 125
        burst = max(PACKET_BYTES + 100, round(per_ms))
        queue = max(4 * PACKET_BYTES, round(per_ms * self.shape.queue_ms))
        for router in self._routers:
            router.shell(f"tc qdisc replace dev wire root tbf rate {round(mbit * 1e6)}bit burst {burst} limit {queue}")

    def cut(self) -> None:
        """All packets are lost from now on. The sites see no error, as with a line that is broken far away."""
        for router in self._routers:
            router.shell("echo 0 >/proc/sys/net/ipv4/ip_forward")

    def mend(self) -> None:
        for router in self._routers:
            router.shell("echo 1 >/proc/sys/net/ipv4/ip_forward")

    def carried(self, outbound_only: bool = False) -> Traffic:
        """Counts since the line was made. Packets that the line loses count; those that a full queue drops do not.
        `outbound_only`: only those from the near site to the far one."""
        packets = size = 0
        for router in self._routers[:1] if outbound_only else self._routers:
            with router.entered(), open("/proc/thread-self/net/dev", encoding="ascii") as devices:
                counts = next(row for row in devices if row.split(":")[0].strip() == "wire").split(":")[1].split()
            size, packets = size + int(counts[8]), packets + int(counts[9])
        return Traffic(packets, size)

    def _start_wire(self, stack: contextlib.ExitStack) -> None:
        """Gives each router a device `wire`, with wirefilter between the two."""
        home = stack.enter_context(tempfile.TemporaryDirectory(prefix="kembar-line-"))
        # wirefilter splits its two ends at the first colon. So the first end is empty, which means vde's default.
        os.mkdir(os.path.join(home, ".vde2"))
        with open(os.path.join(home, ".vde2", "default.switch"), "w", encoding="ascii") as default:
            default.write("tap://wire\n")
        delay = f"{self.shape.round_trip_ms / 2}+{self.shape.jitter_ms / 2}"
        first, second = self._routers
        with first.entered():
            wire = stack.enter_context(subprocess.Popen(
                ["wirefilter", "-v", ":tap://other", "-d", delay, "-l", str(self.shape.loss_percent)],
                stdin=subprocess.PIPE, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True,
                env=dict(os.environ, HOME=home), preexec_fn=die_with_parent))
            stack.callback(wire.kill)

            def ready() -> bool:
                assert wire.poll() is None, f"wirefilter has ended: {wire.communicate()[1]}"
                return bool(run("ip", "link", "show", "dev", "other").code == 0)

            wait_for("wirefilter to make its devices", ready)
        # A line does not wait for a processor. Where this is not allowed, a busy machine makes the round trip longer.
        with contextlib.suppress(PermissionError):
            os.sched_setscheduler(wire.pid, os.SCHED_FIFO, os.sched_param(1))
        first.shell(f"ip link set dev other netns {second.path}")
        second.shell("ip link set dev other name wire")

    def _connect(self, site: Host, router: Host) -> None:
        # Both ends of the wire have the same hardware address, so they need no ARP, whose packets could be lost.
        router.shell(f"""
            ip link add name site type veth peer name line netns {site.path}
            ip address add {router.address}/24 dev site
            ip link set dev site up
            ip link set dev wire addrgenmode none
            ip link set dev wire address 02:00:00:00:00:01 arp off up
            ip route add default dev wire""")
        site.shell(f"""
            ip link set dev lo up
            ip address add {site.address}/24 dev line
            ip link set dev line up
            ip route add {self.far.address if site is self.near else self.near.address} via {router.address} \\
                congctl {self.shape.tcp}
            echo 1 >/proc/sys/net/ipv4/tcp_no_metrics_save""")
