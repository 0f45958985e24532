# SPDX-License-Identifier: Apache-2.0
"""Servers that `kembarctl init` sets up.

All servers share this machine, so each has a loopback address and a folder of its own, and the test starts the nodes.
"""
import json
import os
import pty
import re
import shlex
import subprocess
import unittest

from cluster import PATIENCE, ClusterTest, Daemon, die_with_parent, free_port, program, run, wait_for
from interfaces import assert_keys_kept

CODE = "7KQP-2MXD-9RTE"


class Server(Daemon):
    PROGRAM = "kembard"

    def __init__(self, name, folder, host):
        super().__init__(name, folder)
        self.address = f"{host}:{free_port()}"
        self.own = ["--dir", folder, "--data", os.path.join(folder, "data"), "--address", self.address]

    def type(self, *words, stdin=subprocess.DEVNULL):
        return subprocess.Popen([program("kembarctl"), *words], stdin=stdin, stdout=subprocess.PIPE,
                                stderr=subprocess.PIPE, text=True, preexec_fn=die_with_parent)

    def boot(self):
        """Only the port of the status page is changed, because another test may use it."""
        wait_for(f"{self.name} to be set up", lambda: os.path.exists(self.config_path))
        http = f'http = "127.0.0.1:{self.http_port}"'
        self.write("kembard.toml", re.sub(r"(?m)^http = .*", http, self.read("kembard.toml")))
        self.start()

    def read(self, name):
        with open(os.path.join(self.folder, name), encoding="utf-8") as file:
            return file.read()

    def write(self, name, text):
        with open(os.path.join(self.folder, name), "w", encoding="utf-8") as file:
            file.write(text)

    def saved(self):
        """The options that an installed kembarctl takes from its file."""
        saved = dict(re.findall(r'(?m)^(\S+) = "(.*)"$', self.read("kembarctl.toml")))
        return [f"--{key}={saved[key]}" for key in ("node", "tls-cert", "tls-ca")]

    def ctl(self, *words):
        return run(program("kembarctl"), *self.saved(), "--yes", "--output", "json", *words)

    def status(self, log):
        done = self.ctl("--log", log, "status")
        return done.json() if done.out.strip() else {"state": None}

    def sees(self, log, *sites):
        """Waits until these sites count, and all answer this server."""
        def whole():
            status = self.status(log)
            if status["state"] != "protected" or status["left_out"]:
                return False
            # Nobody has entered receivers at these servers, and each of them says so.
            if {alarm["id"] for alarm in status["alarms"]} != {"no-notifier"}:
                return False
            return {node["name"] for node in status["nodes"] if node["reachable"]} == set(sites)

        wait_for(f"{self.name} to see {sites}", whole, 60)


def join_new_server(mirror, new):
    """`invite` and `init --join` for the new server of a lost site. Starts its node, and returns what `invite` has
    said. The third command is new.ctl("takeover", "--to", new.name, ...), which waits for the data."""
    with mirror.type("--yes", "--output", "json", "invite", new.name, "--dir", mirror.folder) as invite:
        try:
            line = invite.stdout.readline()
            assert '"code"' in line and '"command"' in line, line + invite.stderr.read()
            shown = json.loads(line)
            joined = run(program("kembarctl"), *shlex.split(shown["command"])[2:], "--code", shown["code"], *new.own)
            assert joined.code == 0, str(joined)
            new.boot()
            said = invite.communicate(timeout=150 * PATIENCE)[1]
            assert invite.returncode == 0, said
            return said
        finally:
            invite.kill()


@unittest.skipIf(os.path.exists("/run/systemd/system") or os.path.exists("/etc/kembar/kembarctl.toml"),
                 "init would restart the services of this machine")
class InitCase(ClusterTest):
    def setUp(self):
        super().setUp()
        self.hosts = iter(f"127.0.{free_port() % 250 + 1}.{number}" for number in range(2, 99))

    def server(self, name):
        host = next(self.hosts)
        server = Server(name, self.path(f"{name}-{host}"), host)
        self.addCleanup(server.stop)
        return server

    def terminal(self, typed=""):
        """A standard input at which a person has typed this."""
        keyboard, terminal = pty.openpty()
        for end in (keyboard, terminal):
            self.addCleanup(os.close, end)
        os.write(keyboard, typed.encode())
        return terminal

    def begin(self, server, *words, **how):
        process = self.enterContext(server.type(*words, **how))
        self.addCleanup(process.kill)
        return process

    def ended_with(self, code, process):
        out, err = process.communicate(timeout=150 * PATIENCE)
        self.assertEqual(process.returncode, code, out + err)
        return out, err

    def finish(self, process):
        return "".join(self.ended_with(0, process))

    def invite(self, server, name, *options, **how):
        """Returns the waiting command, and the words that it tells the other server to type."""
        waiting = self.begin(server, "--output", "json", "invite", name, "--dir", server.folder, *options, **how)
        shown = json.loads(waiting.stdout.readline() or self.finish(waiting))
        if shown["logs"]:  # a hub shares none with a new office
            assert_keys_kept("invite", "invite", shown)
        return waiting, [*shlex.split(shown["command"])[2:], "--code", shown["code"]]

    def join(self, host, guest, *options):
        waiting, words = self.invite(host, guest.name, *options)
        joining = self.begin(guest, *words, *guest.own)
        if not guest.running():
            self.assertTrue(any("start kembard now" in line for line in joining.stderr))
            guest.boot()
        return self.finish(joining) + self.finish(waiting)

    def replace_at_terminal(self, host, guest, typed):
        """Returns what `invite` has said to a person who has typed this."""
        waiting = self.begin(host, "invite", guest.name, "--dir", host.folder, "--code", CODE,
                             stdin=self.terminal(typed))
        command = next(line for line in waiting.stdout if "init --join" in line)
        self.finish(self.begin(guest, *shlex.split(command)[2:], "--code", CODE, *guest.own))
        guest.boot()
        return self.finish(waiting)

    def pair(self):
        tebo, jambi = self.server("tebo"), self.server("jambi")
        first = self.begin(tebo, "init", "--site", "tebo", "--code", CODE, *tebo.own)
        self.assertTrue(any(CODE in line for line in first.stderr))
        jambi.said = self.finish(
            self.begin(jambi, "init", "--site", "jambi", "--code", CODE, "--join", tebo.address, *jambi.own))
        jambi.boot()
        tebo.boot()
        self.finish(first)
        tebo.sees("tebo", "tebo", "jambi")
        self.append(tebo, "tebo")
        return tebo, jambi

    def append(self, server, log):
        done = server.ctl("--log", log, "append", "--package", "paket/1", "--item", "a", "--file",
                          self.path("penawaran", log))
        self.assertEqual(done.code, 0, str(done))
