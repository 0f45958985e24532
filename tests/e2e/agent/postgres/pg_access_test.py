#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: first
# Subjects: common/postgres
"""PostgreSQL takes the agent's access away. The alarms and --check have the cause, and one printed command repairs all
that is missing."""
import json
import os
import re
import shlex

from cluster import main, program, run, wait_for
from pg_case import DATABASE, CaptureTest
from small_office import capture_database


class AccessTest(CaptureTest):
    def cause_of(self, alarm):
        told = self.agent.tail.update().json("trouble/postgres/epns") or []
        return next((one.get("cause", "") for one in told if one["id"] == alarm), None)

    def wait_cause(self, alarm, cause):
        wait_for(f"{alarm} to have the cause {cause}", lambda: self.cause_of(alarm) == cause, 60)

    def check(self, what="database"):
        self.check_setup(self.agent)
        said = run(program("kembar-agent"), "--config", os.path.join(self.server.folder, "check.toml"), "--check",
                   "--json")
        return next(one for one in json.loads(said.out) if one["what"] == what)

    def type_hint(self, fault):
        """The test's server has its socket in a folder of its own."""
        options = shlex.split(re.search(r"runuser -u postgres -- psql (.*)", fault["hint"])[1])
        self.assertEqual(options[:2], ["-p", str(self.server.port)])
        done = run(os.path.join(self.server.programs, "psql"), "-X", "-v", "ON_ERROR_STOP=1", "-h", "127.0.0.1", "-U",
                   "postgres", *options)
        self.assertEqual(done.code, 0, str(done))

    def shut_out(self, sql):
        self.server.admin.sql(DATABASE, sql + "; SELECT pg_terminate_backend(pid) FROM pg_stat_activity"
                                              " WHERE application_name ~ '^epns' AND pid <> pg_backend_pid()")

    def test_each_loss_has_its_cause_and_one_repair(self):
        server, _, self.agent = capture_database(self, "CREATE TABLE paket (id int PRIMARY KEY)")
        self.server = server

        server.admin.sql(DATABASE, f"REVOKE epns FROM kembar; REVOKE CREATE ON DATABASE {DATABASE} FROM kembar")
        self.wait_cause("canary-off", "access-lacking")
        self.assertEqual((fault := self.check())["cause"], "access-lacking")
        self.type_hint(fault)
        self.assertEqual(self.check(), {"what": "database", "ok": True})
        self.wait_cause("canary-off", None)

        server.admin.sql(DATABASE, "DROP SCHEMA kembar CASCADE")
        wait_for("a new canary", lambda: server.admin.try_sql(DATABASE, "TABLE kembar.canary").out.strip(), 60)

        self.shut_out("DROP OWNED BY kembar; DROP ROLE kembar")
        self.wait_cause("capture-blocked", "login-refused")
        self.assertEqual((fault := self.check())["cause"], "login-refused")
        self.type_hint(fault)
        server.sql(DATABASE, "INSERT INTO paket VALUES (1)")
        self.wait_captured(self.agent)
        self.assertEqual(self.check(), {"what": "database", "ok": True})

        with open(os.path.join(server.data, "pg_hba.conf"), "w", encoding="utf-8") as rules:
            rules.write("host all postgres,epns 127.0.0.1/32 trust\n")
        server.restart()
        self.assertIn(f'host "{DATABASE}" kembar 127.0.0.1/32 scram-sha-256', self.check()["hint"])
        server.stop()
        self.assertEqual(self.check()["cause"], "postgres-down")


if __name__ == "__main__":
    main()
