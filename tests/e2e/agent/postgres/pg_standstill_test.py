# SPDX-License-Identifier: Apache-2.0
# Tier: both, in the first with Standstill.test_the_mirror_is_lost
"""If SPSE stands still, `status` says that first, and its advice works. A failed side job spares the stream."""
import pathlib
import re
import shlex
import subprocess

from cluster import SOURCE, main, program, run, wait_for
from pg_case import DATABASE
from pg_session import ask, open_session
from small_office import times_said
from vanished_case import VanishedCase
from waits import wait_copied

BID = "INSERT INTO tawaran (paket_id) VALUES (1)"
WAITING = "SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'SyncRep'"
RECIPE = pathlib.Path(SOURCE, "docs/reference/postgresql.md").read_text(encoding="utf-8").split("## Commits that")[1]


class Standstill(VanishedCase):
    def setUp(self):
        super().setUp()
        self.capture()
        self.admin("GRANT pg_read_all_stats TO kembar")  # as `protect` does

    def admin(self, sql):
        return self.server.sql("postgres", f"SET synchronous_commit = local; {sql}")

    def await_standby(self, name="epns"):
        self.admin(re.search(r"```sql\n(.*?)```", RECIPE, re.S)[1].replace("'epns_prod'", f"'{name}'"))
        wait_for("the log to know the setting", lambda: self.agent.tail.update().json(
            "office/postgres/epns").get("standby_names") == name)
        self.admin("CHECKPOINT")  # the sessions learn of it from the checkpointer

    def begin(self, sql=BID):
        client = subprocess.Popen([*self.server.psql_args(DATABASE), "-c", sql])
        self.addCleanup(client.wait)
        self.addCleanup(client.kill)
        return client

    def stuck_bid(self):
        before, client = int(self.admin(WAITING)), self.begin()
        wait_for("the commit to wait", lambda: int(self.admin(WAITING)) > before)
        return client

    def guard(self):
        return run(program("kembar-agent"), "--config", self.agent.config_path, "--guard")

    def told_first(self, name):
        alarm = self.alarm(name)
        self.assertEqual((next(iter(self.alarms())), alarm["severity"]), (name, "critical"))
        parts = [" ".join(part.split()) for part in self.cluster.try_ctl("status").out.split("\n\n")]
        self.assertRegex(parts[0], r"^Critical: [^.]*the application is blocked")
        self.assertRegex(parts[-1], r"^Next: [^-]*(end the waiting|end that session|start that standby)")
        return alarm

    def type_psql(self, command):
        words = shlex.split(command)
        self.assertEqual(words[:5], ["runuser", "-u", "postgres", "--", "psql"])
        options = list(zip(words[5::2], words[6::2]))
        self.assertIn(("-p", str(self.server.port)), options)
        for statement in (value for option, value in options if option == "-c"):
            self.admin(statement)

    def goes_on(self, client, name):
        self.assertEqual(client.wait(60), 0)
        wait_for(f"the end of {name}", lambda: name not in self.alarms(), 60)

    def test_the_mirror_is_lost(self):
        self.await_standby()
        self.cluster["jambi"].kill9()
        bid = self.stuck_bid()
        self.assertIn("ALTER SYSTEM", self.told_first("commits-wait")["advice"])
        self.assertIn("- Call the server room in Jambi", self.cluster.try_ctl("status").out)
        self.assertIsNone(bid.poll(), "Kembar has released a commit")
        self.type_psql(self.cluster.status()["next"][0]["command"])
        self.goes_on(bid, "commits-wait")

    def test_the_agent_is_frozen(self):
        self.await_standby()
        self.agent.pause()
        bid = self.stuck_bid()
        self.assertEqual(self.guard().code, 0)
        self.told_first("commits-wait")
        self.agent.resume()
        self.goes_on(bid, "commits-wait")

    def test_nobody_can_look_after_a_restart(self):
        self.await_standby()
        self.agent.kill9()
        self.admin("ALTER ROLE kembar CONNECTION LIMIT 0")
        bid = self.stuck_bid()
        wait_for("the timer's alarm", lambda: self.guard().code == 1 and "commits-wait" in self.alarms(), poll_s=2)
        self.admin("ALTER ROLE kembar CONNECTION LIMIT -1; ALTER DATABASE postgres CONNECTION LIMIT 0")
        self.agent.start()
        self.goes_on(bid, "commits-wait")
        self.agent.kill9()
        self.server.set(max_connections=12, superuser_reserved_connections=9)
        self.server.restart()
        bids = [self.stuck_bid() for _ in range(2)]
        ask(open_session(self, self.server.admin), "SET work_mem = 64")
        self.agent.start()
        alarm = self.told_first("commits-wait")
        self.assertIn("cannot look", alarm["text"])
        self.assertNotIn("first-copy", self.alarms())
        self.type_psql(alarm["advice"][alarm["advice"].index("runuser "):])
        self.goes_on(bids[0], "commits-wait")

    def test_another_standby(self):
        self.await_standby("epsn")
        bid = self.stuck_bid()
        self.told_first("commits-wait-for-other")
        self.assertNotIn("commits-wait", self.alarms())
        self.assertRegex(self.check_setup(self.agent).out, "FIX  commits: .*this agent has the name epns")
        self.await_standby()
        self.goes_on(bid, "commits-wait-for-other")

    def test_a_lock_of_a_command(self):
        holder = open_session(self, self.server)
        ask(holder, "SET application_name = kembarctl; BEGIN; LOCK paket IN ACCESS SHARE MODE")
        job = self.begin("VACUUM FULL paket")
        alarm = self.told_first("statements-wait")
        self.admin(re.search(r"SELECT \S+\)", alarm["advice"])[0].replace(
            "NUMBER", re.search(r"session (\d+)", alarm["text"])[1]))
        self.goes_on(job, "statements-wait")

    def test_the_recipe_and_its_checks(self):
        self.await_standby()
        job = re.search(r"```sh\nsudo -u postgres (.*) epns_prod\n", RECIPE)[1]
        for _ in range(3):
            self.assertEqual(run("env", *shlex.split(job), self.server.dsn(DATABASE)).code, 0)
            self.sql(BID)
        self.assertEqual(self.at_mirror("SELECT count(*) FROM tawaran"), "453")
        self.admin(f"ALTER ROLE epns CONNECTION LIMIT -1; ALTER DATABASE {DATABASE} SET synchronous_commit = local")
        said = self.check_setup(self.agent).out
        self.assertIn("FIX  synchronous_commit: the role epns has synchronous_commit = local", said)
        self.assertIn("waiting synchronous commits of epns can take all connections", said)
        self.assertNotIn("FIX  max_connections", said)
        self.admin(";".join(re.findall(r"-c '(ALTER ROLE .*?)'", said)))
        self.assertNotRegex(self.check_setup(self.agent).out, "do not wait|all connections")

    def test_a_repair_waits_and_a_restore_does_not(self):
        before = self.cluster.records()[-1]["index"]
        self.sql("DELETE FROM tawaran WHERE id = 30")
        self.wait_captured(self.agent)
        dsn = self.server.create_database("pulih")
        self.await_standby("lain")
        self.cluster.ctl("--yes", "restore", "postgres", "--dsn", dsn)
        with subprocess.Popen([program("kembarctl"), "--node", self.cluster["tebo"].address, "--yes", "restore",
                               "package", "paket/1", "--as-of", str(before), "--dsn", self.agent.dsn],
                              stderr=subprocess.PIPE, stdout=subprocess.DEVNULL, text=True) as repair:
            try:
                wait_for("the repair to wait", lambda: self.admin(WAITING) == "1")
            finally:
                self.await_standby()
            self.assertIn("this one waits for lain", repair.stderr.read())
        self.assertEqual((repair.returncode, self.sql("SELECT count(*) FROM tawaran")), (0, "450"))

    def test_failed_side_jobs_spare_the_stream(self):
        def bid_arrives():
            item = "row/public.tawaran/" + self.sql(BID + " RETURNING id")
            wait_for("the bid", lambda: any(one["item"] == item for one in self.cluster.records("jambi")))

        self.admin("SELECT pg_create_physical_replication_slot(concat('lain', n))"
                   " FROM generate_series(2, current_setting('max_replication_slots')::int) n")
        self.sql("ALTER TABLE paket ADD catatan text DEFAULT 'baru'")
        self.assertIn("replication slots", self.alarm("capture-fails")["text"])
        bid_arrives()
        self.admin("SELECT pg_drop_replication_slot('lain2')")
        locker = open_session(self, self.server.admin)
        ask(locker, "BEGIN; LOCK pg_largeobject_metadata")
        wait_for("a look to fail", lambda: times_said(self.agent, "lock timeout"))
        bid_arrives()
        ask(locker, "COMMIT")
        self.admin("SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE application_name = 'epns-agent'")
        bid_arrives()
        wait_copied(self.agent, "paket", 90)
        wait_for("the end of the alarm", lambda: "capture-fails" not in self.alarms(), 60)
        self.assertEqual(self.at_mirror("SELECT count(catatan) FROM paket"), "30")
        self.assertEqual(self.agent.metric("kembar_agent_reconnects_total"), 0)


if __name__ == "__main__":
    main()
