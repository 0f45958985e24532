#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: first
"""Behind PgBouncer, each command and the sink refuse and say why, the guard works, and the application finds its
connection as it has left it.

PgBouncer greets a client with a process number of its own: github.com/psycopg/psycopg2/issues/955. It does not say in
which mode it pools: github.com/pgbouncer/pgbouncer/issues/249.
"""
import os
import subprocess

from cluster import LOG, die_with_parent, free_port, main, program, run, wait_for
from pg_case import DATABASE, SLOT, CaptureTest
from pg_server import bin_dir
from sink_agent import SinkAgent
from small_office import capture_database

PGBOUNCER = "/usr/sbin/pgbouncer"
SESSION = "SELECT pg_backend_pid(), string_agg(name, ' ' ORDER BY name) FROM pg_settings WHERE source = 'session'"


class Pooler(CaptureTest):
    def start_pooler(self, server):
        """It has one connection for each role, so every client gets the same one."""
        port, settings = free_port(), os.path.join(server.folder, "pool.ini")
        with open(settings + ".users", "w", encoding="utf-8") as users:
            users.write('"epns" ""\n"kembar" ""\n')
        with open(settings, "w", encoding="utf-8") as out:
            out.write(f"[databases]\n* = host=127.0.0.1 port={server.port}\n[pgbouncer]\nlisten_addr = 127.0.0.1\n"
                      f"listen_port = {port}\nunix_socket_dir =\nauth_type = trust\nauth_file = {settings}.users\n"
                      "pool_mode = transaction\ndefault_pool_size = 1\n")
        pooler = subprocess.Popen([PGBOUNCER, "-q", *["-u", "postgres"] * (os.geteuid() == 0), settings],
                                  preexec_fn=die_with_parent)
        self.addCleanup(pooler.wait)
        self.addCleanup(pooler.kill)
        return port

    def test_nothing_stays_on_a_shared_connection(self):
        if not os.path.exists(PGBOUNCER):
            self.skipTest("PgBouncer is not installed (deploy/install-deps.sh test)")
        mapping = self.path("mapping.toml", '[[package]]\ntable = "public.paket"\nprefix = "paket/"\n')
        server, cluster, agent = capture_database(
            self, "CREATE TABLE paket (id int PRIMARY KEY, nama text); INSERT INTO paket VALUES (5, 'a')", mapping)
        port = self.start_pooler(server)
        dsn, agents_dsn = (server.dsn(DATABASE, port=port, user=role) for role in ("epns", "kembar"))

        def sessions():
            return [run(os.path.join(bin_dir(), "psql"), "-XAt", one, "-c", SESSION).out for one in (dsn, agents_dsn)]

        wait_for("the pooler", lambda: all(sessions()))
        before = sessions()
        refusal = rf"(?s)port={port} \S+ is a pooler.*it has the port {server.port}"
        for command in ("restore package paket/5 --dry-run", "restore postgres", "compare postgres", "audit",
                        "mapping propose"):
            done = cluster.try_ctl("--yes", "--log", LOG, *command.split(), "--dsn", dsn)
            self.assertEqual(done.code, 1, str(done))
            self.assertRegex(done.err, refusal)
            self.assertEqual(sessions(), before, command)

        sink = SinkAgent("siaga", os.path.join(self.folder, "sink")).fill(cluster, dsn)
        done = run(program("kembar-agent"), "--config", sink.config_path)
        self.assertEqual(done.code, 1, str(done))
        self.assertRegex(done.err, refusal)

        # An earlier release may have made its slot through a pooler. That slot keeps its guard.
        agent.stop()
        agent.write_config(cluster, agents_dsn, postgres=f'slot = "{SLOT}"\nretained_wal_max = "1MiB"')
        self.assertRegex(self.check_setup(agent).out, refusal)
        server.admin.sql(DATABASE, "SELECT pg_logical_emit_message(false, 'uji', repeat('x', 4000000));"
                                   "SELECT txid_current()")
        done = run(program("kembar-agent"), "--config", agent.config_path, "--guard")
        self.assertEqual((done.code, server.slot(SLOT)), (0, None), str(done))
        self.assertEqual(sessions(), before)


if __name__ == "__main__":
    main()
