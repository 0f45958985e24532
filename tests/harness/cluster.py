# SPDX-License-Identifier: Apache-2.0
"""The harness of the end-to-end tests: starts real nodes in a temporary directory and asks for their state.

    class MyTest(ClusterTest):
        def test_it(self):
            cluster = self.start_cluster("tebo", "jambi")     # log "tebo", tebo is primary
            cluster.ctl("import", "rup", path)
            cluster["tebo"].kill9()

Nothing here sleeps to let something happen. The harness asks again until a condition is true, or until a
deadline; the error then names the condition and what was seen last.
"""
import base64
import ctypes
import functools
import json
import os
import random
import re
import shutil
import signal
import socket
import subprocess
import tempfile
import time
import unittest
import urllib.error
import urllib.request
from unittest import mock

BIN = os.environ.get("KEMBAR_BIN") or os.path.join(
    os.path.dirname(os.path.abspath(__file__)), "..", "..", "build", "bin")
SOURCE = os.path.abspath(os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", ".."))
LOG = "tebo"
POLL_S = 0.05
# Sanitizers make everything slower, so run.sh sets this factor for all deadlines.
PATIENCE = float(os.environ.get("KEMBAR_PATIENCE", "1"))
# These only end a hang. A test with a shorter deadline must say which promise of the product it checks.
HANG_S = 60  # of one event or one answer
RUN_S = 180  # of a program, which may wait several times for a node that is silent
PR_SET_PDEATHSIG = 1


def program(name):
    return os.path.join(BIN, name)


class Awaited(AssertionError):
    """A condition did not become true before the deadline."""


def wait_for(what, predicate, seconds=HANG_S, poll_s=POLL_S):
    """Calls `predicate` until it returns a true value, and returns that value."""
    deadline = time.monotonic() + seconds * PATIENCE
    while True:
        began = time.monotonic()
        seen = predicate()
        if seen:
            return seen
        if time.monotonic() > deadline:
            raise Awaited(f"waited {seconds * PATIENCE:.0f} s for {what}; seen last: {seen!r}")
        # A question that starts a program must leave the processors to what it waits for.
        time.sleep(max(poll_s, min(3 * (time.monotonic() - began), 0.3)))


# Tests run side by side, and a node that is restarted needs its port again. So a process claims blocks of ports for
# itself. The claim is an abstract socket, which ends with the process.
PORT_BLOCKS = range(15_000, 32_000, 50)  # below the range from which the kernel takes ports for clients
# The logs in tests/formats name their members by ports of these blocks, and kembarctl asks whoever listens there.
FROZEN_BLOCKS = {15_050, 15_150, 15_450, 15_550, 16_050, 16_150, 16_850, 17_350, 17_400, 17_850, 18_250, 18_400, 18_500,
                 18_800, 19_700, 20_000, 21_200, 21_950, 22_400, 23_650, 24_600, 25_700, 27_700, 27_900, 28_000, 28_700,
                 29_300, 29_350, 29_800, 31_250, 31_400, 31_550}
_port_claims, _own_ports = [], []
os.register_at_fork(after_in_child=_own_ports.clear)


def _claim_ports():
    blocks = [first for first in PORT_BLOCKS if first not in FROZEN_BLOCKS]
    for first in random.SystemRandom().sample(blocks, len(blocks)):
        with socket.socket(socket.AF_UNIX) as claim:
            try:
                claim.bind(f"\0kembar-test-ports-{first}")
            except OSError:
                continue
            _port_claims.append(claim.detach())
        return range(first, first + PORT_BLOCKS.step)
    raise AssertionError("running tests have claimed all ports")


def free_port():
    """A port on which nobody listens, and which no other test gets."""
    while True:
        try:
            port = _own_ports.pop()
        except IndexError:
            _own_ports.extend(_claim_ports())
            continue
        with socket.socket() as probe:
            try:
                probe.bind(("127.0.0.1", port))
            except OSError:
                continue
        return port


def die_with_parent():
    ctypes.CDLL(None).prctl(PR_SET_PDEATHSIG, signal.SIGKILL)


def tail_of(path, lines):
    """The last lines of a log file."""
    try:
        with open(path, encoding="utf-8", errors="replace") as log:
            return "".join(log.readlines()[-lines:])
    except OSError:
        return "(no log)\n"


class Outcome:
    """How a program ended."""

    def __init__(self, args, done):
        self.args, self.code = args, done.returncode
        self.out, self.err = done.stdout, done.stderr

    def json(self):
        return json.loads(self.out)

    def json_lines(self):
        return [json.loads(line) for line in self.out.split("\n") if line]

    def __str__(self):
        words = " ".join(os.path.basename(str(word)) for word in self.args)
        return f"`{words}` exit {self.code}\n  stdout: {self.out[-800:]!r}\n  stderr: {self.err[-800:]!r}"


def run(*args, seconds=RUN_S, env=None):
    """Runs a program to its end."""
    args = [str(arg) for arg in args]
    done = subprocess.run(
        args, capture_output=True, text=True, timeout=seconds * PATIENCE, check=False,
        stdin=subprocess.DEVNULL, env=dict(os.environ, KEMBAR_NODE="", **(env or {})))
    return Outcome(args, done)


class Daemon:
    """A daemon of this project, with its folder, log and HTTP port."""

    PROGRAM = ""
    observers = []  # each is called with every daemon that has started

    def __init__(self, name, folder):
        self.name, self.folder = name, folder
        self.http_port = free_port()
        self.http = f"http://127.0.0.1:{self.http_port}"
        self.config_path = os.path.join(folder, f"{self.PROGRAM}.toml")
        self.log_path = os.path.join(folder, f"{self.PROGRAM}.log")
        self.process = None
        self.launcher = []  # words before the program, which end by executing it
        os.makedirs(folder, exist_ok=True)

    def start(self, *options, wait=True, env=None):
        assert not self.running(), f"{self.name} runs already"
        with open(self.log_path, "ab") as log:
            self.process = subprocess.Popen(
                [*self.launcher, program(self.PROGRAM), "--config", self.config_path, *options],
                stdin=subprocess.DEVNULL, stdout=log, stderr=log, preexec_fn=die_with_parent,
                env=dict(os.environ, **(env or {})))
        for observer in self.observers:
            observer(self)
        if wait:
            wait_for(f"{self.name} to listen", self._listens)
        return self

    def start_refused(self, seconds=HANG_S):
        """Starts a program that must refuse to run. Returns how it ended."""
        return run(program(self.PROGRAM), "--config", self.config_path, seconds=seconds)

    def running(self):
        return self.process is not None and self.process.poll() is None

    def kill9(self):
        self._signal(signal.SIGKILL)
        self.process.wait()

    def terminate(self, seconds=HANG_S):
        """SIGTERM; returns the exit code."""
        self._signal(signal.SIGTERM)
        return self.process.wait(timeout=seconds * PATIENCE)

    def reload(self):
        """SIGHUP; returns what the program says about it."""
        def said():
            with open(self.log_path, encoding="utf-8", errors="replace") as log:
                return [line for line in log if re.search("the configuration (was|stays)", line)]

        before = len(said())
        self._signal(signal.SIGHUP)
        return wait_for(f"{self.name} to read its configuration", lambda: said()[before:])[0]

    def pause(self):
        self._signal(signal.SIGSTOP)

    def resume(self):
        self._signal(signal.SIGCONT)

    def stop(self):
        if self.running():
            self.resume()
            self.process.kill()
            self.process.wait()

    def get(self, path, seconds=HANG_S):
        """(status, body) of an HTTP GET; (0, "") if there is no answer."""
        try:
            with urllib.request.urlopen(self.http + path, timeout=seconds * PATIENCE) as answer:
                return answer.status, answer.read().decode()
        except urllib.error.HTTPError as error:
            return error.code, error.read().decode()
        except OSError:
            return 0, ""

    def metric(self, name):
        """The sum of a metric over all its labels; None if it does not exist."""
        values = [float(line.rsplit(" ", 1)[1]) for line in self.get("/metrics")[1].split("\n")
                  if line.startswith((name + " ", name + "{"))]
        return sum(values) if values else None

    def labelled(self, name, **labels):
        """One sample of a metric; None if it does not exist."""
        for line in self.get("/metrics")[1].split("\n"):
            wanted = [f'{label}="{value}"' for label, value in labels.items()]
            if line.startswith(name + "{") and all(part in line for part in wanted):
                return float(line.rsplit(" ", 1)[1])
        return None

    def log_tail(self, lines=25):
        return tail_of(self.log_path, lines)

    def _signal(self, number):
        assert self.running(), f"{self.name} does not run"
        self.process.send_signal(number)

    def _listens(self):
        if not self.running():
            raise Awaited(f"{self.name} ended with {self.process.returncode}:\n{self.log_tail()}")
        return self.get("/healthz")[0] != 0


class Node(Daemon):
    """One kembard with its configuration and data directory."""

    PROGRAM = "kembard"

    def __init__(self, name, folder):
        super().__init__(name, folder)
        self.port = free_port()
        self.address = f"127.0.0.1:{self.port}"
        self.data = os.path.join(folder, "data")
        self.tls = ""  # a section of the configuration

    def write_config(self, peers, node="", limits="", usual_times=False):
        """`peers`: (name, address) pairs; an empty address lets that node dial this one. Tests take shorter times than
        the usual ones."""
        text = [f'[node]\nname = "{self.name}"\nlisten = "{self.address}"\n'
                f'http = "127.0.0.1:{self.http_port}"\ndata = "{self.data}"\n'
                f'disk_reserve = "16MiB"\n{node}\n']
        for name, address in peers:
            text.append(f'[[peer]]\nname = "{name}"\naddress = "{address}"\n\n')
        times = "" if usual_times else "heartbeat_ms = 100\nsilence_ms = 1000\n"
        text.append(f"[limits]\n{times}{limits}\n{self.tls}")
        with open(self.config_path, "w", encoding="utf-8") as out:
            out.write("".join(text))

    def wipe(self):
        assert not self.running(), f"{self.name} still runs"
        shutil.rmtree(self.data)


class Agent(Daemon):
    """One kembar-agent that captures a PostgreSQL database into a cluster's log."""

    PROGRAM = "kembar-agent"

    def write_sections(self, cluster, sections, agent=""):
        """`sections`: what it captures or fills, as TOML. `agent`: more lines of [agent]."""
        nodes = ", ".join(f'"{node.address}"' for node in cluster)
        with open(self.config_path, "w", encoding="utf-8") as out:
            out.write(f'[agent]\nname = "{self.name}"\nnodes = [{nodes}]\nlog = "{cluster.log}"\n'
                      f'http = "127.0.0.1:{self.http_port}"\n{agent}\n{sections}\n{cluster.agent_tls}')
        return self

    def write_config(self, cluster, dsn, mapping="", postgres="", agent=""):
        """`mapping`: a path; `postgres`, `agent`: more lines of these sections."""
        if mapping:
            postgres = f'mapping = "{mapping}"\n{postgres}'
        return self.write_sections(cluster, f'[postgres]\nname = "{self.name}"\ndsn = "{dsn}"\n{postgres}', agent)


def accept_lack(ctl, site, alarm="no-database"):
    """A person of this site accepts that the office has only one source, as soon as the site raises that alarm. Only
    then can it be Safe. `ctl` runs kembarctl for the office's log, with --yes and --output json."""
    def accepted():
        done = ctl("acknowledge", site, "--id", alarm, "--reason", "this office has one source")
        return done.code == 0 and done.json()["acknowledged"]

    wait_for(f"{site} to accept {alarm}", accepted)


class Cluster:
    """Several nodes with one log."""

    def __init__(self, folder, names, log=LOG):
        self.folder, self.log = folder, log
        self.nodes = {name: Node(name, os.path.join(folder, name)) for name in names}
        self.agent_tls = ""  # a section of each agent's configuration

    def certify(self):
        """Gives the nodes and agents certificates of one institution. Returns the environment of an operator."""
        os.makedirs(self.folder, exist_ok=True)
        done = run("env", "-C", self.folder, os.path.join(SOURCE, "deploy", "certificates.sh"), "site", "tebo.go.id",
                   "person/siti", "agent/other", *(f"node/{name}" for name in self.nodes))
        assert done.code == 0, str(done)
        section = f'[tls]\ncertificate = "{self.folder}/{{}}.pem"\nauthorities = "{self.folder}/authorities.pem"\n'
        for node in self:
            node.tls = section.format(f"node-{node.name}")
        self.agent_tls = section.format("agent-other")
        return {"KEMBAR_TLS_CERT": f"{self.folder}/person-siti.pem", "KEMBAR_TLS_CA": f"{self.folder}/authorities.pem"}

    def __getitem__(self, name):
        return self.nodes[name]

    def __iter__(self):
        return iter(self.nodes.values())

    @property
    def addresses(self):
        return ",".join(node.address for node in self)

    def configure(self, **options):
        """Makes every node a peer of every other node."""
        for node in self:
            others = [(peer.name, peer.address) for peer in self if peer is not node]
            node.write_config(others, **options)

    def start(self, *names):
        """Starts them all at once, then waits for each."""
        for name in names or self.nodes:
            self[name].start(wait=False)
        for name in names or self.nodes:
            wait_for(f"{name} to listen", self[name]._listens)

    def create_log(self, primary, *options):
        mirrors = []
        for node in self:
            if node.name != primary:
                mirrors += ["--mirror", f"{node.name}={node.address}"]
        self.ctl("log", "create", self.log, "--primary", f"{primary}={self[primary].address}",
                 *mirrors, *options)
        self.wait_state("protected")

    def try_ctl(self, *args, node=None, seconds=RUN_S):
        """Runs kembarctl and returns how it ended. `node`: ask only this node."""
        where = self[node].address if node else self.addresses
        return run(program("kembarctl"), "--node", where, *args, seconds=seconds)

    def ctl(self, *args, **options):
        done = self.try_ctl(*args, **options)
        assert done.code == 0, str(done)
        return done

    def ctl_json(self, *args, **options):
        return self.ctl("--output", "json", *args, **options).json()

    def status(self, node=None):
        """The status as JSON; None if no node answers."""
        done = self.try_ctl("--output", "json", "--log", self.log, "status", node=node)
        return done.json() if done.out.strip() else None

    def accept_lack(self, alarm="no-database", at=None):
        """At all sites, or at the node `at`."""
        for name in [at] if at else self.nodes:
            accept_lack(functools.partial(self.try_ctl, "--yes", "--output", "json", "--log", self.log), name, alarm)

    def node_status(self, name):
        status = self.status()
        return next((n for n in status["nodes"] if n["name"] == name), None) if status else None

    def wait_state(self, state, seconds=HANG_S):
        def reached():
            status = self.status()
            return status if status and status["state"] == state else None

        return wait_for(f"state {state} of log {self.log}", reached, seconds)

    def wait_level(self, seconds=HANG_S):
        """Waits until all nodes answer and have committed the same last record."""
        def level():
            status = self.status()
            if not status or status["state"] != "protected":
                return None
            # Just after a restart, the primary has not resumed yet, and the state is what a mirror remembers.
            if not any(n["role"] == "primary" for n in status["nodes"]):
                return None
            nodes = [n for n in status["nodes"] if n["name"] in self.nodes]
            last = status["last_index"]
            same = all(n["durable_index"] == n["commit_index"] == last for n in nodes)
            whole = len(nodes) == len(self.nodes) and all(n["reachable"] for n in nodes)
            return status if whole and same else None

        return wait_for("all nodes to be level", level, seconds)

    def records(self, at=None):
        """All committed records, read from the node `at` or from the primary."""
        where = ["--at", at] if at else []
        return self.ctl("--output", "json", "--log", self.log, "log", "read", *where,
                        seconds=120).json_lines()

    def packages(self, at=None):
        where = ["--at", at] if at else []
        return self.ctl_json("--log", self.log, "package", "list", *where)

    def append(self, item, content, *options, node=None, seconds=RUN_S):
        """Appends one item of package "test/1". Returns how kembarctl ended."""
        path = os.path.join(self.folder, "append.bin")
        with open(path, "wb") as out:
            out.write(content.encode())
        return self.try_ctl("--output", "json", "--log", self.log, "append", "--package", "test/1",
                            "--item", item, "--file", path, *options, node=node, seconds=seconds)

    def append_and_leave(self, primary, item, content, *options):
        """For an append that cannot be acknowledged: its client is killed when the primary has the record on disk."""
        held = self.node_status(primary)["durable_index"]
        path = os.path.join(self.folder, "waiting.bin")
        with open(path, "wb") as out:
            out.write(content.encode())
        with subprocess.Popen(
                [program("kembarctl"), "--node", self.addresses, "--log", self.log, "--timeout", str(RUN_S), "append",
                 "--package", "test/1", "--item", item, "--file", path, *options],
                stdin=subprocess.DEVNULL, preexec_fn=die_with_parent) as client:
            try:
                wait_for(f"{primary} to hold {item}", lambda: self.node_status(primary)["durable_index"] > held)
                assert client.poll() is None, f"the append of {item} has ended with {client.returncode}"
            finally:
                client.kill()

    def failover(self, to, *without, options=()):
        args = ["--yes", "--log", self.log, "failover", "--to", to, *options]
        for name in without:
            args += ["--without", name]
        return self.ctl_json(*args)

    def stop(self):
        for node in self:
            node.stop()


class ClusterTest(unittest.TestCase):
    """A test with its own clusters. If it fails, it prints the end of the nodes' logs."""

    CERTIFICATES = False  # True: as in a real installation; kembarctl then speaks to the cluster that was made last

    def setUp(self):
        self.folder = tempfile.mkdtemp(prefix="kembar-e2e-")
        self.clusters = []
        self.addCleanup(self._clean_up)

    def make_cluster(self, *names, **options):
        folder = os.path.join(self.folder, f"cluster{len(self.clusters)}")
        cluster = Cluster(folder, names)
        self.clusters.append(cluster)
        if self.CERTIFICATES:
            self.enterContext(mock.patch.dict(os.environ, cluster.certify()))
        cluster.configure(**options)
        return cluster

    def start_cluster(self, *names, **options):
        """The first name is that of the primary."""
        cluster = self.make_cluster(*names, **options)
        cluster.start()
        cluster.create_log(names[0])
        return cluster

    def path(self, name, content=None):
        path = os.path.join(self.folder, name)
        if content is not None:
            with open(path, "wb") as out:
                out.write(content if isinstance(content, bytes) else content.encode())
        return path

    def preloaded(self, source):
        """Builds a library of this C++ text. Returns the environment in which a program uses its functions."""
        built = run("c++", "-shared", "-fPIC", "-o", self.path("preloaded.so"), self.path("preloaded.cc", source))
        self.assertEqual(built.code, 0, str(built))
        return {"LD_PRELOAD": self.path("preloaded.so")}

    def small_disk(self, mebibytes):
        """A small file system of its own. Returns where it is."""
        if os.geteuid() != 0 or shutil.which("mount") is None:
            self.skipTest("a small tmpfs can be mounted by root only")
        mount = self.path("small")
        os.mkdir(mount)
        done = run("mount", "-t", "tmpfs", "-o", f"size={mebibytes}m", "tmpfs", mount)
        if done.code != 0:
            self.skipTest(f"no tmpfs can be mounted here: {done.err.strip()}")
        # The nodes are stopped only after this, so unmount lazily.
        self.addCleanup(run, "umount", "-l", mount)
        return mount

    def sample(self, *options):
        path = self.path("sample.json")
        done = run("python3", "-B", os.path.join(SOURCE, "deploy", "sample", "make_sample.py"), *options, path)
        self.assertEqual(done.code, 0, str(done))
        return path

    def assert_one_line_error(self, done, *words, code=None, notes=""):
        """The program failed, printed no data, and ended with one line of error. A node may log before it.
        Lines that begin with `notes` may come before it too."""
        self.assertNotEqual(done.code, 0, str(done))
        if code is not None:
            self.assertEqual(done.code, code, str(done))
        self.assertEqual(done.out, "", str(done))
        lines = [line for line in done.err.split("\n") if line.strip() and not (notes and line.startswith(notes))]
        self.assertEqual([line for line in lines if line.startswith("error:")], lines[-1:], str(done))
        if not done.args[0].endswith(("kembard", "kembar-agent")):
            self.assertEqual(len(lines), 1, str(done))
        lines = lines[-1:]
        for word in words:
            self.assertIn(word.lower(), lines[0].lower(), str(done))

    def show_logs(self):
        """Whether to print the end of all logs: if the test failed, or always."""
        result = self._outcome.result
        failed = any(test is self for test, _ in result.failures + result.errors)
        return failed or bool(os.environ.get("KEMBAR_SHOW_LOGS"))

    def _clean_up(self):
        show = self.show_logs()
        statuses = {}
        for cluster in self.clusters:
            if show:
                statuses[id(cluster)] = cluster.status()
            cluster.stop()
        if show:
            for cluster in self.clusters:
                print(f"--- status: {json.dumps(statuses.get(id(cluster)))}")
                for node in cluster:
                    print(f"--- log of {node.name} ({node.address})\n{node.log_tail()}", flush=True)
        if os.environ.get("KEMBAR_KEEP"):
            print(f"kept: {self.folder}", flush=True)
        else:
            shutil.rmtree(self.folder, ignore_errors=True)


def payload_of(record):
    """The bytes of a record as kembarctl prints it."""
    if "payload_base64" in record:
        return base64.b64decode(record["payload_base64"])
    return record["payload"].encode()


def say(text):
    print(text, flush=True)


def main():
    unittest.main(verbosity=2)
