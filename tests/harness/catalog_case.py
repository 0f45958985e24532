# SPDX-License-Identifier: Apache-2.0
"""Common parts of the tests about the watch of the catalog."""
import re
import time

from cluster import wait_for
from pg_case import DATABASE
from pg_server import IMPLICIT_CASTS
from pg_session import ask, open_session
from takeover_case import TakeoverCase
from waits import wait_recovery_point

MOVE = ("BEGIN; CREATE TABLE arsip (LIKE asal INCLUDING ALL); INSERT INTO arsip SELECT * FROM asal WHERE id < 5;"
        "DELETE FROM asal WHERE id < 5; COMMIT")


class CatalogCase(TakeoverCase):
    """The schema is checked only once an hour, so no period helps."""

    def setUp(self):
        super().setUp()
        self.office.takeover_options = ["--trust-schema"]  # only a superuser may create these casts
        agent = self.tebo.agent
        agent.stop()
        self.tebo.server.admin.sql(DATABASE, IMPLICIT_CASTS)
        self.sql("CREATE TABLE asal (id int PRIMARY KEY, n int NOT NULL);"
                 "INSERT INTO asal SELECT n, n FROM generate_series(1, 9) n")
        with open(agent.config_path, "r+", encoding="utf-8") as file:
            text = re.sub(r"schema_check_every_s = \d+", "schema_check_every_s = 3600", file.read())
            file.seek(0)
            file.write(text.replace("[documents]", "[documents]\ncanary_every_s = 1"))
        agent.start()
        self.pass_moment()

    def sql(self, text):
        return self.tebo.server.sql(DATABASE, text)

    def pass_moment(self, meanwhile="SELECT 1"):
        def status():
            self.sql(meanwhile)
            return self.cluster.try_ctl("--output", "json", "status").json()

        wait_recovery_point(status, time.time() + 1, 150, poll_s=0.2)

    def lose_after(self, sql):
        """An open transaction keeps the agent from copying a table."""
        ask(open_session(self, self.tebo.server), "BEGIN; INSERT INTO sesi VALUES ('a')")
        self.sql(sql + "; INSERT INTO asal VALUES (99, 99)")
        wait_for("the last row",
                 lambda: any(one["item"] == "row/public.asal/99" for one in self.cluster.records()), 60)
        self.cluster.wait_level()
        self.lose(self.tebo)

    def check_steps_back(self):
        refusal = self.take_over(self.jambi, "--without", "tebo", code=1).err
        self.take_over(self.jambi, "--without", "tebo", "--as-of", re.search(r"add --as-of (\d+)", refusal)[1])
        self.assertEqual(self.jambi.server.admin.sql(DATABASE, "SELECT sum(n) FROM asal"), "45")
