# SPDX-License-Identifier: Apache-2.0
"""Common parts of the tests about what the agent does beside an application's daily work."""
import os
import time
from pathlib import Path
from typing import Any

from cluster import wait_for
from pg_case import DATABASE, SLOT, CaptureTest
from waits import seconds_of, wait_recovery_point

# The real pg_dump, which notes each dump of the schema, and waits while the file `gate` exists.
PG_DUMP = """#!/bin/sh
case "$*" in *pre-data*) echo >>{folder}/dumps; while [ -e {folder}/gate ]; do sleep 0.05; done;; esac
exec {programs}/pg_dump "$@"
"""


class RoutineCase(CaptureTest):
    def open_office(self, sql: str, keys: str = "", mapping: str = "", **server: Any) -> None:
        """The agent has its default periods. `keys` are more lines of [postgres]."""
        self.server = self.start_server(**server)
        self.server.create_database(DATABASE)
        self.sql(sql)
        self.cluster = self.start_cluster("tebo", "jambi", usual_times=True)
        os.chmod(self.path("pg_dump", PG_DUMP.format(folder=self.folder, programs=self.server.programs)), 0o755)
        self.gate = Path(self.path("gate"))
        self.addCleanup(self.gate.unlink, missing_ok=True)
        self.agent = self.make_agent(self.cluster, self.server, mapping="")
        self.agent.write_config(self.cluster, self.agent.dsn, mapping and self.path("mapping.toml", mapping),
                                f'slot = "{SLOT}"\n{keys}')
        self.agent.start(env={"PATH": f"{self.folder}:{os.environ['PATH']}"})
        wait_for("the first copy", lambda: self.agent.tail.update().json("transaction/postgres/epns"), 120)

    def sql(self, text: str) -> str:
        return str(self.server.sql(DATABASE, text))

    def dumps(self) -> int:
        return os.path.getsize(self.path("dumps"))

    def said(self, words: str) -> int:
        return Path(self.agent.log_path).read_text(encoding="utf-8").count(words)

    def moment(self) -> float:
        return seconds_of(self.cluster.status()["safe_until"])

    def pass_moment(self) -> None:
        wait_recovery_point(self.cluster.status, time.time(), 90, poll_s=0.5)
