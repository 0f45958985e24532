# SPDX-License-Identifier: Apache-2.0
"""The cluster of a chaos run and its operator: starts and stops nodes, checks what they hold, and runs the
commands that the runbook allows."""
import collections
import json
import os
import shutil
import subprocess
import threading
import time

from chaos_links import Links, Weather
from chaos_rpc import Refused, log_status, quarantine_entries, quarantined_records
from chaos_writers import Writer, open_book
from cluster import LOG, PATIENCE, Awaited, Cluster, program, say, wait_for

EPOCH_BITS = 20  # of an epoch's count; see shown() in chaos_rpc.py
RECOVERY_S = 120
SMALL_MIB = 96
SMALL_MIB_PER_SECOND = 0.5
LIMITS = 'write_buffer = "2MiB"\ncache = "16MiB"\nappend_wait_ms = 10000\n'


class Tail:
    """The records that one disk of a node held as a primary, and the records in its quarantine."""

    def __init__(self, node):
        self.node = node
        self.held = {}  # epoch in which it was primary: durable index
        self.quarantined = []  # records as chaos_rpc.quarantined_records returns them
        self.entries = []


class SmallDisk:
    """A tmpfs under one node's data directory. Without the right to mount, there is none."""

    def __init__(self, node, seconds):
        self.node, self.mount = node, os.path.join(node.folder, "small")
        size = SMALL_MIB + int(seconds * SMALL_MIB_PER_SECOND)
        os.makedirs(self.mount)
        self.trouble = self._mount(size)
        if not self.trouble:
            node.data = os.path.join(self.mount, "data")

    def _mount(self, mib):
        if os.geteuid() != 0 or shutil.which("mount") is None:
            return "only root can mount a small tmpfs"
        done = subprocess.run(["mount", "-t", "tmpfs", "-o", f"size={mib}m", "tmpfs", self.mount],
                              capture_output=True, text=True, check=False)
        return "" if done.returncode == 0 else f"no tmpfs can be mounted: {done.stderr.strip()}"

    def fill(self, leave):
        """Fills it until only `leave` bytes are free."""
        with open(os.path.join(self.mount, "ballast"), "wb") as ballast:
            for _ in range(20):  # the node writes meanwhile
                space = os.statvfs(self.mount)
                size = space.f_bavail * space.f_frsize - leave
                if size <= 0:
                    return
                try:
                    os.posix_fallocate(ballast.fileno(), os.fstat(ballast.fileno()).st_size, size)
                except OSError:
                    continue

    def free(self):
        path = os.path.join(self.mount, "ballast")
        if os.path.exists(path):
            os.remove(path)

    def unmount(self, keep_to=None):
        if self.trouble:
            return
        if keep_to and os.path.isdir(self.node.data):
            shutil.copytree(self.node.data, keep_to, dirs_exist_ok=True)
        subprocess.run(["umount", "-l", self.mount], check=False)


class Watch(threading.Thread):
    """Asks every node regularly what it holds, and notices if a node ended by itself."""

    def __init__(self, world):
        super().__init__(daemon=True)
        self._world, self._ended = world, threading.Event()

    def run(self):
        while not self._ended.wait(0.25):
            for node in self._world.cluster:
                self._world.look_at(node)

    def stop(self):
        self._ended.set()
        self.join()


class World:
    """Nodes, links, clients and the operator."""

    def __init__(self, folder, names, options, rng):
        self.folder, self.seed, self.rng = folder, options.seed, rng
        self.counts = collections.Counter()
        self.commands = collections.Counter()
        self.violations = []
        self._lock = threading.Lock()
        self._down, self.paused = set(names), set()
        self.cluster = Cluster(folder, names, LOG)
        self.small = SmallDisk(self.cluster[names[-1]], options.seconds)
        self.links = Links(self.cluster, rng)
        self.tails = {name: [Tail(name)] for name in names}
        self.book = open_book(folder, self.complain)
        self.writers = [Writer(n, self.seed, self.cluster, self.book) for n in range(options.writers)]
        self.weather = Weather(self.links, options.weather_rng, self.count)
        self._watch = Watch(self)

    # ---- Beginning and end ---------------------------------------------------------------------

    def begin(self):
        for node in self.cluster:
            node.write_config(self.links.peers_of(node.name), limits=LIMITS)
        self.cluster.start()
        self._down.clear()
        self.cluster.create_log(next(iter(self.cluster)).name)
        for thread in (*self.writers, self.weather, self._watch):
            thread.start()

    def end(self):
        """Removes all faults, and waits until every client is served and all nodes are in sync."""
        self.weather.stop()
        self.recover()
        self.settle()
        before = dict(self.book.latest)
        wait_for("every client to be acknowledged again", lambda: self._all_served(before), RECOVERY_S)
        for writer in self.writers:
            writer.stop()
        for writer in self.writers:
            writer.join()
        self._watch.stop()
        self.cluster.wait_level(RECOVERY_S)
        for node in self.cluster:
            self.collect_quarantine(node.name)

    def _all_served(self, before):
        return all(self.book.latest[w.source] > before.get(w.source, 0) for w in self.writers)

    def describe(self):
        """Explains a timeout for people."""
        clients = {w.source: w.last_refusal for w in self.writers}
        return f"status: {json.dumps(self.status())}\nlast refusals: {json.dumps(clients, indent=1)}"

    def close(self, failed):
        for thread in (*self.writers, self.weather, self._watch):
            if thread.is_alive():
                thread.stop()
        self.cluster.stop()
        self.small.unmount(os.path.join(self.folder, "small-disk-copy") if failed else None)
        self.links.stop()
        self.book.close()

    # ---- Notes ---------------------------------------------------------------------------------

    def count(self, kind):
        with self._lock:
            self.counts[kind] += 1

    def complain(self, text):
        say(f"VIOLATION: {text}")
        self.violations.append(text)

    def tell(self, text):
        """Writes a line to the diary of the run. Read it together with the nodes' logs."""
        now = time.time()
        stamp = time.strftime("%H:%M:%S", time.localtime(now)) + f".{int(now * 1000) % 1000:03d}"
        with self._lock, open(os.path.join(self.folder, "diary"), "a", encoding="utf-8") as out:
            out.write(f"{stamp} {text}\n")

    def look_at(self, node):
        """Notes the records that this disk holds as a primary. If the final log lacks one, it must be in quarantine."""
        with self._lock:
            if node.name in self._down or node.name in self.paused:
                return
            if not node.running():
                self._down.add(node.name)
                code = node.process.returncode
            else:
                code = None
        if code is not None:
            return self.complain(f"{node.name} ended by itself with {code}:\n{node.log_tail(8)}")
        tail = self.tails[node.name][-1]
        try:
            seen = log_status(node.address, LOG, 0.5)
        except (OSError, Refused):
            return
        if seen and seen[0]:
            tail.held[seen[1]] = max(seen[2], tail.held.get(seen[1], 0))

    # ---- Nodes ---------------------------------------------------------------------------------

    def names(self):
        return list(self.cluster.nodes)

    def expect_end(self, name):
        with self._lock:
            self._down.add(name)

    def kill(self, name):
        self.tell(f"kill -9 {name}")
        self.expect_end(name)
        if self.cluster[name].running():
            self.cluster[name].kill9()

    def stop(self, name):
        self.tell(f"SIGTERM {name}")
        self.expect_end(name)
        code = self.cluster[name].terminate()
        if code != 0:
            self.complain(f"{name} ended with {code} on SIGTERM")

    def start(self, name, env=None):
        self.tell(f"start {name} {env or ''}")
        node = self.cluster[name]
        if not node.running():
            node.start(env=env)
        with self._lock:
            self._down.discard(name)

    def pause(self, name):
        self.tell(f"SIGSTOP {name}")
        with self._lock:
            self.paused.add(name)
        node = self.cluster[name]
        node.pause()
        wait_for(f"{name} to stand still", lambda: _process_state(node.process.pid) == "T")

    def resume(self, name):
        self.tell(f"SIGCONT {name}")
        self.cluster[name].resume()
        with self._lock:
            self.paused.discard(name)

    def new_disk(self, name):
        """Call it when the node gets another data directory."""
        self.tails[name].append(Tail(name))

    def collect_quarantine(self, name):
        """Reads the quarantines. Call it before a disk is removed, and at the end."""
        tail, address = self.tails[name][-1], self.cluster[name].address
        tail.entries = quarantine_entries(address, LOG)
        tail.quarantined = [record for entry in tail.entries
                            for record in quarantined_records(address, LOG, entry[0])]

    # ---- The operator --------------------------------------------------------------------------

    def status(self):
        return self.cluster.status()

    def primary(self):
        """The name of the current primary; None if no primary answers."""
        status = self.status()
        if not status or status["state"] == "no-primary":
            return None
        node = next((n for n in status["nodes"] if n["name"] == status["primary"]), None)
        return node["name"] if node and node["reachable"] and node["role"] == "primary" else None

    def is_whole(self):
        """No member is left out. Otherwise, declaring one lost could lose records that only it holds."""
        status = self.status()
        return bool(status) and not status["left_out"] and status["state"] != "no-primary"

    def failover(self, to, without=()):
        """Fails over like an operator: if kembarctl names a node that holds more, chooses that one. True: done."""
        return self._change("failover", to, [word for name in without for word in ("--without", name)])

    def switchover(self, to):
        return self._change("switchover", to, [])

    def order(self, *command):
        """Runs kembarctl as an operator does who goes on when it is refused. True: done."""
        if command[0] == "switchover":
            return self.switchover(command[-1])
        done = self.cluster.try_ctl("--yes", "--log", LOG, *command)
        self.tell(f"{' '.join(command)}: exit {done.code} {done.err.strip().splitlines()[-1:]}")
        self.commands[command[0] + (" refused" if done.code else "")] += 1
        return done.code == 0

    def cut_off(self, seconds, *command):
        """The operator's machine fails while kembarctl runs."""
        with subprocess.Popen(
                [program("kembarctl"), "--node", self.cluster.addresses, "--yes", "--log", LOG, *command],
                stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as tool:
            try:
                tool.wait(timeout=seconds)
            except subprocess.TimeoutExpired:
                tool.kill()
        self.tell(f"{' '.join(command)} cut off after {seconds:.3f} s: {tool.returncode}")

    def complete_members(self):
        """Adds the nodes that are no members, until all are."""
        def complete():
            members = {node["name"] for node in (self.status() or {"nodes": []})["nodes"]
                       if node["role"] != "removed"}
            missing = [name for name in self.names() if name not in members]
            return members and not [name for name in missing if not self.order(
                "member", "add", f"{name}={self.cluster[name].address}")]

        self.switch_all_on()
        with self.weather.calm():
            self.links.heal()
            wait_for("every node to be a member", lambda: complete() or self._help(), RECOVERY_S)

    def _change(self, command, to, more):
        done = self.cluster.try_ctl("--output", "json", "--yes", "--log", LOG, command, "--to", to, *more)
        self.tell(f"{command} --to {to} {' '.join(more)}: exit {done.code} {done.out.strip()} "
                  f"{done.err.strip().splitlines()[-1:] if done.code else ''}")
        if done.code != 0:
            self.commands[f"{command} refused"] += 1
            return False
        result = done.json()
        # Cut off from its mirrors, the new primary cannot tell yet.
        if result["lost"] != "none" and "has not acknowledged anything yet" not in done.err:
            self.complain(f"{command} to {to} lost {result['lost']}: {done}")
        self.book.raise_floor(result["epoch"] << EPOCH_BITS)
        self.commands[command] += 1
        return True

    def recover(self):
        """Waits until appends are acknowledged again. The operator helps as the runbook says: he starts stopped
        nodes and gives a log without a primary a new one. He leaves out no node."""
        target = self.book.count() + 2 * len(self.writers)
        if self._within(lambda: self.book.count() >= target, 5.0):
            return
        self.switch_all_on()
        with self.weather.calm():
            self.links.heal()
            wait_for("appends to go on after everything is healed",
                     lambda: self.book.count() >= target or self._help(), RECOVERY_S)

    def _within(self, predicate, seconds):
        try:
            return wait_for("something that need not come", predicate, seconds / PATIENCE)
        except Awaited:
            return False

    def switch_all_on(self):
        self.small.free()
        for name in list(self.paused):
            self.resume(name)
        for node in self.cluster:
            if not node.running():
                self.start(node.name)

    def _help(self):
        """Ends a failover that a fault has interrupted. With three nodes, the old primary may still work."""
        primary = self.primary()
        if primary is None:
            for name in self.rng.sample(self.names(), len(self.names())):
                if self.failover(name):
                    break
        elif "failover-unfinished" in [alarm["id"] for alarm in (self.status() or {"alarms": []})["alarms"]]:
            self.failover(primary)
        return False

    def settle(self):
        """Waits until all nodes are members and hold what the primary holds now."""
        mark = []
        with self.weather.calm():
            wait_for("all nodes to be level under load", lambda: self._settled(mark) or self._help(),
                     RECOVERY_S)

    def _settled(self, mark):
        """A mirror's commit index counts only records that it knows to be equal to the primary's."""
        status = self.status()
        if not status or status["state"] != "protected" or status["left_out"]:
            return False
        if any(alarm["severity"] == "critical" for alarm in status["alarms"]):
            return False
        reign = (status["epoch"], status["restarts"])
        if not mark or mark[0] != reign:
            mark[:] = [reign, status["last_index"]]
        nodes = [node for node in status["nodes"] if node["name"] in self.cluster.nodes]
        return len(nodes) == len(self.names()) and all(
            node["reachable"] and node["commit_index"] is not None and node["commit_index"] >= mark[1]
            for node in nodes)


def _process_state(pid):
    with open(f"/proc/{pid}/stat", encoding="ascii") as stat:
        return stat.read().rsplit(")", 1)[1].split()[0]
