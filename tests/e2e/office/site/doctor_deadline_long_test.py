#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
"""`doctor` and `--check` end beside something that never answers, name it, and keep their other results."""
import contextlib
import os
import pty
import signal
import subprocess
import sys

import hanging
from cluster import PATIENCE, RUN_S, main, program, run
from documents_case import DocumentsCase
from pg_case import PgTest
from small_office import capture_database


def server_of(test, **daemons):
    """A folder like /etc/kembar."""
    folder = test.path("etc")
    os.mkdir(folder)
    for name, daemon in daemons.items():
        os.symlink(daemon.config_path, f"{folder}/{name}.toml")
    return folder


def doctor(cluster, folder):
    return [program("kembarctl"), "--node", cluster.addresses, "--output", "json", "doctor", "--dir", folder]


def faults_of(done):
    return {fault["what"]: f"{fault['fault']} / {fault['hint']}" for fault in done.json()["faults"]}


class DoctorDeadline(DocumentsCase):
    def beside(self, *words):
        done = run(sys.executable, hanging.__file__, *words)
        if done.code == hanging.CANNOT:
            self.skipTest(f"this needs root and namespaces: {done.err.strip()}")
        return done

    def office(self):
        cluster = self.start_cluster("tebo", "jambi")
        self.write("paket/1/a", b"a")
        agent = self.start_agent(cluster)
        self.identical(cluster)
        folder = server_of(self, kembard=cluster["tebo"], agent=agent)
        os.symlink(f"{agent.folder}/mapping.toml", f"{folder}/mapping.toml")
        return cluster, agent, folder

    def test_the_uploads_hang(self):
        cluster, _, folder = self.office()
        passed = run(*doctor(cluster, folder)).json()["passed"]
        done = self.beside("folder", self.uploads, *doctor(cluster, folder))
        self.assertEqual((done.code, list(faults_of(done))), (1, ["documents"]), str(done))
        self.assertIn(f"no answer from {self.uploads} ", faults_of(done)["documents"])
        self.assertGreaterEqual(done.json()["passed"], passed - 3, "only the checks of that folder are missing")

    def test_the_data_disk_hangs(self):
        cluster = self.make_cluster("tebo")
        cluster.configure()
        node = cluster["tebo"]
        os.makedirs(node.data, exist_ok=True)
        done = self.beside("folder", node.data, program("kembard"), "--config", node.config_path, "--check", "--json")
        failed = [check["fault"] for check in done.json() if not check["ok"]]
        self.assertEqual((done.code, len(failed)), (1, 1), str(done))
        self.assertIn(node.data, failed[0])
        self.assertIn({"what": "port", "ok": True}, done.json())

    def test_a_thread_of_doctor_itself_hangs(self):
        cluster = self.start_cluster("tebo", "jambi")
        folder = server_of(self)
        done = self.beside("folder", folder, *doctor(cluster, folder))
        self.assertEqual(done.code, 1, str(done))
        self.assertIn(f"no answer from {folder}", str(faults_of(done)))

    def test_the_settings_hang(self):
        for command in ("doctor", "space"):
            done = self.beside("folder", "/etc/kembar", program("kembarctl"), command)
            self.assertEqual(done.code, 1, str(done))
            self.assertIn("no answer from /etc/kembar", done.err)

    def test_systemctl_hangs(self):
        cluster = self.start_cluster("tebo", "jambi")
        cluster["tebo"].terminate()
        done = self.beside("systemctl", "exec sleep 600", *doctor(cluster, server_of(self, kembard=cluster["tebo"])))
        self.assertIn("no answer from the program systemctl", faults_of(done)["running"])

    def test_the_dns_server_is_silent(self):
        cluster = self.make_cluster("tebo")
        cluster.certify()
        node = cluster["tebo"]
        node.address = f"tebo.example:{node.port}"
        cluster.configure()
        done = self.beside("dns", "silent", *doctor(cluster, server_of(self, kembard=node)))
        self.assertIn("the DNS lookup of tebo.example", faults_of(done)["port"])
        self.assertNotIn("An address changes", done.out)

    def test_a_terminal_shows_the_silent_site(self):
        cluster, _, folder = self.office()
        cluster["jambi"].pause()
        screen, terminal = pty.openpty()
        self.addCleanup(os.close, screen)
        with os.fdopen(terminal) as errors:
            done = subprocess.run(doctor(cluster, folder), stdout=subprocess.PIPE, stderr=errors, text=True,
                                  check=False, timeout=RUN_S * PATIENCE, env=dict(os.environ, COLUMNS="200"))
        shown = b""
        with contextlib.suppress(OSError):  # that is how a terminal ends
            while True:
                shown += os.read(screen, 4096)
        self.assertRegex(shown.decode(), f"waiting for kembard at {cluster['jambi'].address}")
        self.assertIn(f"{cluster['jambi'].address} is not responding", done.stdout)
        self.assertNotIn("has not finished", done.stdout, "no check waits for that site after another")


class FrozenPostgres(PgTest):
    def test_postgres_is_frozen(self):
        server, cluster, agent = capture_database(self, "CREATE TABLE paket (id int PRIMARY KEY)", self.mapping())
        with open(f"{server.data}/postmaster.pid", encoding="utf-8") as file:
            postmaster = int(file.readline())
        os.kill(postmaster, signal.SIGSTOP)
        try:
            done = run(*doctor(cluster, server_of(self, kembard=cluster["tebo"], agent=agent)))
        finally:
            os.kill(postmaster, signal.SIGCONT)
        self.assertIn(str(server.port), faults_of(done)["database"])
        self.assertNotIn("nodes", faults_of(done))


if __name__ == "__main__":
    main()
