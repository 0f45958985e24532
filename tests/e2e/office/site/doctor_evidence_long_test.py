#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
"""A check that fails says what it saw, and offers no remedy that this does not support."""
import contextlib
import os
import resource
import socket
import ssl
import sys
import threading

import hanging
from cluster import main, program, run
from documents_case import DocumentsAgent, DocumentsCase


class DoctorEvidence(DocumentsCase):
    def check(self, daemon, what, *before):
        done = run(*before, program(daemon.PROGRAM), "--config", daemon.config_path, "--check", "--json")
        if done.code == hanging.CANNOT:
            self.skipTest(f"this needs root and namespaces: {done.err.strip()}")
        found = next(check for check in done.json() if check["what"] == what)
        self.assertFalse(found["ok"], str(done))
        return found

    def failing(self, call, error, *only):
        if (done := run("strace", "-o", os.devnull, "true")).code != 0:
            self.skipTest(f"nothing can be traced here: {done.err.strip()}")
        return "strace", "-f", "-o", os.devnull, *only, "-e", f"inject={call}:error={error}"

    def serve(self, port, answer):
        listener = socket.create_server(("127.0.0.1", port))
        self.addCleanup(listener.close)
        self.addCleanup(listener.shutdown, socket.SHUT_RDWR)

        def accept():
            with contextlib.suppress(OSError):
                while True:
                    connection = listener.accept()[0]
                    with contextlib.suppress(OSError), connection:
                        answer(connection)
        threading.Thread(target=accept, daemon=True).start()

    def sites(self):
        cluster = self.make_cluster("tebo", "jambi")
        cluster.certify()
        cluster.configure()
        return cluster, cluster["tebo"], cluster["jambi"]

    def test_a_dead_dns_server_is_no_changed_address(self):
        cluster, tebo, jambi = self.sites()
        tebo.address, jambi.address = f"tebo.example:{tebo.port}", f"jambi.example:{jambi.port}"
        cluster.configure()
        for what in ("port", "node jambi"):
            found = self.check(tebo, what, sys.executable, hanging.__file__, "dns", "dead")
            self.assertRegex(found["fault"], "(?i)temporary failure in name resolution")
            self.assertIn("/etc/resolv.conf", found["hint"])

    def test_a_foreign_certificate_is_named(self):
        _, tebo, jambi = self.sites()
        pem = self.path("firewall.pem")
        run("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes",
            "-subj", "/CN=Filter", "-keyout", pem, "-out", pem)
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(pem)
        self.serve(jambi.port, lambda connection: context.wrap_socket(connection, server_side=True).close())
        found = self.check(tebo, "node jambi")
        self.assertIn("CN=Filter", found["fault"])
        self.assertNotRegex(found["hint"], "kembar-certificates trust|Renew")

    def test_another_program_has_the_port(self):
        _, tebo, _ = self.sites()

        def greet(connection):
            connection.sendall(b"SSH-2.0-Other\r\n")
            connection.recv(65536)
        self.serve(tebo.port, greet)
        found = self.check(tebo, "port")
        self.assertRegex(found["fault"], "address already in use.*SSH-2.0-Other")
        self.assertIn("stop the program", found["hint"])

    def test_errors_of_the_system_are_passed_on(self):
        cluster, tebo, _ = self.sites()
        os.makedirs(tebo.data, exist_ok=True)
        found = self.check(tebo, "port", *self.failing("bind", "EACCES"))
        self.assertEqual((found["fault"], found["hint"]), (f"cannot listen on {tebo.address}: permission denied", ""))
        for error, said in (("EMFILE", "Too many open files"), ("EDQUOT", "quota")):
            found = self.check(tebo, "data directory", *self.failing("openat", error, "-P", tebo.data))
            self.assertIn(said, found["fault"])
        pem = f"{cluster.folder}/agent-x.pem"
        with open(pem, "w", encoding="utf-8"):
            done = run(*self.failing("openat", "EIO", "-P", pem), program("kembard"), "--config", tebo.config_path,
                       "--check")
        self.assertRegex(done.out, "cannot warn before a certificate expires: .*agent-x.pem.*Input/output error")
        self.write("a", b"a")
        agent = DocumentsAgent("uji", self.path("agent")).write_config(cluster, self.uploads)
        for error, said in (("ESTALE", "Stale file handle"), ("EMFILE", "Too many open files")):
            found = self.check(agent, "documents", *self.failing("openat", error, "-P", "a"))
            self.assertIn(said, found["fault"])
            self.assertNotIn("CAP_DAC_READ_SEARCH", found["hint"])

    def test_an_impaired_node_and_a_broken_systemctl(self):
        cluster = self.start_cluster("tebo", "jambi")
        tebo, folder = cluster["tebo"], self.path("etc")
        os.mkdir(folder)
        os.symlink(tebo.config_path, f"{folder}/kembard.toml")
        doctor = program("kembarctl"), "--node", tebo.address, "--output", "json", "doctor", "--dir", folder
        limits = resource.prlimit(tebo.process.pid, resource.RLIMIT_NOFILE)
        resource.prlimit(tebo.process.pid, resource.RLIMIT_NOFILE, (20, limits[1]))
        done = run(*doctor)
        self.assertIn("open files, and its limit is 20", done.out)
        self.assertIn("LimitNOFILE", done.json()["next"][0]["command"], str(done))
        resource.prlimit(tebo.process.pid, resource.RLIMIT_NOFILE, limits)
        tebo.pause()
        done = run(*doctor)
        self.assertEqual(done.json()["next"][0]["command"], f"sudo kill -CONT {tebo.process.pid}", str(done))
        self.assertNotIn("stop the program", done.out)
        tebo.stop()
        done = run(sys.executable, hanging.__file__, "systemctl", "echo No bus >&2; exit 1", *doctor)
        if done.code == hanging.CANNOT:
            self.skipTest(f"this needs root and namespaces: {done.err.strip()}")
        self.assertIn("No bus", done.out)
        self.assertNotIn("systemctl restart", done.out)


if __name__ == "__main__":
    main()
