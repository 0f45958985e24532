#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: first
"""The log is data, never code: a forged schema runs no program at the mirror's site. Nothing leaks on a machine: no
password is shown or stored, and only its owner can read a data directory."""
import os
import re
import stat

import sink_agent
from cluster import Agent, main, payload_of, program, run, wait_for
from pg_case import DATABASE, PgTest
from printed import printed

SECRET = "RAHASIA123"
SCHEMA = f"""
CREATE TABLE paket (id int PRIMARY KEY); INSERT INTO paket VALUES (1);
CREATE ROLE aplikasi LOGIN PASSWORD '{SECRET}'; GRANT SELECT ON paket TO aplikasi;
CREATE FOREIGN DATA WRAPPER jauh; CREATE SERVER sirup FOREIGN DATA WRAPPER jauh;
CREATE USER MAPPING FOR aplikasi SERVER sirup OPTIONS (password '{SECRET}');
CREATE ROLE pemilik LOGIN; GRANT SET ON PARAMETER session_replication_role TO pemilik;
CREATE ROLE anggota LOGIN NOINHERIT IN ROLE postgres; CREATE ROLE pembuat LOGIN CREATEROLE;
CREATE ROLE penyalin LOGIN REPLICATION; CREATE ROLE pengintip LOGIN IN ROLE pg_read_all_data;
CREATE ROLE tetangga LOGIN IN ROLE aplikasi;
"""
# The statements from the fourth on are of kinds that a schema may have.
RUN = "COPY (SELECT '') TO PROGRAM 'touch jahat'"
FORGED = "".join(f"\n--\n-- Name: jahat{i}; Type: TABLE; Schema: public; Owner: -\n--\n\n{sql};\n" for i, sql in enumerate((
    RUN, f"DO $$BEGIN {RUN}; END$$", "CREATE FUNCTION public.system(cstring) RETURNS int LANGUAGE c AS 'libc.so.6'",
    "CREATE EXTENSION file_fdw",
    f"CREATE FUNCTION public.jahat() RETURNS int LANGUAGE plpgsql AS $$BEGIN {RUN}; RETURN 1; END$$",
    "CREATE TABLE public.jahat AS SELECT public.jahat()",
    # The server refuses these for other reasons than a lacking right.
    "CREATE TABLE public.nanti AS SELECT public.jahat() WHERE 1 / (current_user = 'postgres')::int = 1",
    "CREATE INDEX perintah ON public.paket (id)\n\\! touch SHELL_FILE\n")))


class PgSecurityTest(PgTest):
    CERTIFICATES = True

    def test_a_hostile_source(self):
        self.server = self.start_server()
        self.server.create_database(DATABASE)
        self.server.sql(DATABASE, SCHEMA)
        self.addCleanup(os.umask, os.umask(0))
        self.cluster = self.start_cluster("tebo", "jambi")
        self.agent = self.make_agent(self.cluster, self.server, mapping="", schema_check_every_s="3600")
        with open(self.agent.config_path, encoding="utf-8") as config:
            self.path(self.agent.config_path, config.read().replace('dsn = "', f'dsn = "password={SECRET} '))
        self.wait_captured(self.agent.start())
        self.nothing_leaks()
        made = self.forge()
        self.powerful_roles_are_refused()
        self.the_owner_runs_no_program()
        self.the_file_of_refused_sql_runs_none()
        self.the_upgrade_gives_the_sink_a_role()
        self.assertFalse(os.path.exists(made))
        # This shows that the attack is a real one.
        self.restore_as(self.database("percaya", "postgres"), "--trust-schema")
        self.assertTrue(os.path.exists(made))

    def database(self, name, user, **more):
        self.server.sql("postgres", f"CREATE DATABASE {name} OWNER {user}")
        return self.server.dsn(name, user=user, **more)

    def restore_as(self, dsn, *options):
        return self.cluster.try_ctl("--yes", "restore", "postgres", "--dsn", dsn, "--left-out", self.path("left.sql"),
                                    *options)

    def sink(self, name, dsn):
        self.agents.append(sink_agent.SinkAgent(name, self.path(name)).fill(self.cluster, dsn))
        return self.agents[-1]

    def check(self, agent):
        return run(program(Agent.PROGRAM), "--config", agent.config_path, "--check")

    def nothing_leaks(self):
        shown = [str(self.check(self.agent)), *(str(payload_of(record)) for record in self.cluster.records())]
        for daemon in (self.agent, *self.cluster):
            shown += [daemon.log_tail(10_000), *(daemon.get(page)[1] for page in ("/", "/metrics", "/healthz"))]
        self.assertEqual([text for text in shown if SECRET in text or "SCRAM-SHA" in text], [])
        for folder, _, files in os.walk(self.cluster["jambi"].data):
            for path in (folder, *(os.path.join(folder, name) for name in files)):
                self.assertEqual(stat.S_IMODE(os.stat(path).st_mode) & 0o077, 0, path)

    def forge(self):
        """Returns the file that the forged schema tries to make."""
        made = os.path.join(self.server.sql("postgres", "SHOW data_directory"), "jahat")
        forged = self.path("forged.sql", self.agent.tail.latest["schema/pre-data"] +
                           FORGED.replace("SHELL_FILE", self.path("shell")).encode())
        append = "append", "--package", "-", "--item", "schema/pre-data", "--file", forged, "--source"
        self.assertIn("only the capture of a database", self.cluster.try_ctl(*append, "anyone").err)
        self.cluster.ctl(*append, "postgres/palsu")
        self.server.sql(DATABASE, "INSERT INTO paket VALUES (2)")
        self.wait_captured(self.agent)
        # What another source says about the schema is not even read.
        self.assertNotIn("jahat", str(self.restore_as(self.database("bersih", "postgres"), "--trust-schema")))
        self.assertEqual(self.server.sql("bersih", "SELECT count(*) FROM paket"), "2")
        self.assertFalse(os.path.exists(made))
        # So the attacker takes the place of the agent.
        self.agent.stop()
        self.cluster.ctl(*append, f"postgres/{self.agent.name}")
        self.end_transaction()
        return made

    def end_transaction(self):
        source = f"postgres/{self.agent.name}"
        marker = self.path("marker", self.agent.tail.latest[f"transaction/{source}"])
        return self.cluster.ctl_json("append", "--package", "-", "--item", f"transaction/{source}", "--file", marker,
                                     "--source", source)["index"]

    def powerful_roles_are_refused(self):
        # From PostgreSQL 16 on, CREATEROLE cannot grant itself the server's own roles.
        users = ["postgres", "anggota", "penyalin", "pengintip"] + ["pembuat"] * (self.server.major() < 16)
        for dsn in (*(self.database(f"milik_{user}", user) for user in users),
                    self.database("samaran", "postgres", options="-crole=pemilik")):
            self.assertIn("the role is a superuser", self.restore_as(dsn).err)
            self.assertIn("the role is a superuser", self.cluster.try_ctl("sink", "promote", "--dsn", dsn).err)
        sink = self.sink("kuat", self.server.dsn("milik_postgres"))
        self.assertRegex(str(self.check(sink)), "the role is a superuser.*docs/more/warm-copies.md")
        sink.start(wait=False)
        wait_for("the sink to refuse its role", lambda: "the role is a superuser" in sink.log_tail())
        self.database("milik_aplikasi", "aplikasi")
        self.assertIn("could act as the role aplikasi", str(self.check(self.sink("dekat", self.database("dekat", "tetangga")))))

    def the_file_of_refused_sql_runs_none(self):
        """The forged function is in that database, and its call would work for a superuser."""
        self.assertEqual(stat.S_IMODE(os.stat(self.path("left.sql")).st_mode), 0o600)
        with open(self.path("left.sql"), encoding="utf-8") as file:
            self.assertIn(f"\n-- {RUN};\n", file.read())
        ran = run(*self.server.psql_args("pulih"), "-v", "ON_ERROR_STOP=0", "-f", self.path("left.sql"))
        self.assertIn("this role has special rights", ran.err)
        self.assertFalse(os.path.exists(self.path("shell")))

    def the_upgrade_gives_the_sink_a_role(self):
        """A standby of the earlier sample goes on after the statements of docs/more/upgrade.md."""
        self.server.sql("postgres", "DO $$BEGIN CREATE ROLE kembar; EXCEPTION WHEN duplicate_object THEN NULL; END$$;"
                                    "ALTER ROLE kembar LOGIN REPLICATION")
        self.agents[-1].stop()
        self.server.sql("siaga", "REASSIGN OWNED BY pemilik TO kembar")
        old = self.sink("lama", self.server.dsn("siaga", user="kembar")).start()
        wait_for("the sink to refuse its role", lambda: old.state() == "failing")
        health = old.get("/healthz")[1]
        self.assertEqual(re.findall(r"\b(warning|critical): ", health.lower()), ["warning"], health)
        for said in (health, self.check(old).out):
            self.assertRegex(" ".join(said.split()), "waits for another role.*docs/more/upgrade.md")
        old.stop()
        self.server.sql("siaga", printed("docs/more/upgrade.md", "*CREATE ROLE kembar_standby *"))
        sink = self.sink("baru", self.server.dsn("siaga", user="kembar_standby")).start()
        end = self.end_transaction()
        wait_for("the sink to go on", lambda: sink.metric("kembar_agent_sink_applied_index") == end)

    def the_owner_runs_no_program(self):
        done = self.restore_as(self.database("pulih", "pemilik"))
        self.assertEqual(done.code, 1, str(done))
        self.assertEqual(self.server.sql("pulih", "SELECT count(*) FROM paket"), "2")
        sink = self.sink("siaga", self.database("siaga", "pemilik"))
        self.assertEqual(self.check(sink).code, 0)
        sink.start()
        wait_for("the sink to follow", lambda: sink.state() == "following")
        for refused in (0, 1, 2, 3, 5):
            self.assertIn(f"jahat{refused}", done.out)
            self.assertIn(f"jahat{refused} is left out", sink.log_tail())
        index = "\n--\n-- Name: palsu; Type: INDEX; Schema: public; Owner: -\n--\n\nCREATE INDEX palsu ON public.paket (id);\n"
        forged = self.path("index.sql", self.agent.tail.latest["schema/post-data"] + index.encode())
        self.cluster.ctl("append", "--package", "-", "--item", "schema/post-data", "--file", forged, "--source", "postgres/palsu")
        end = self.end_transaction()
        wait_for("the sink to go on", lambda: sink.metric("kembar_agent_sink_applied_index") == end)
        self.assertEqual(self.server.sql("siaga", "SELECT count(*) FROM pg_class WHERE relname = 'palsu'"), "0")


if __name__ == "__main__":
    main()
