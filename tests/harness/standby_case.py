# SPDX-License-Identifier: Apache-2.0
"""A captured database with a warm standby."""
import os

from cluster import wait_for
from pg_case import DATABASE, PgTest
from sink_agent import SinkAgent

STANDBY = "siaga"


class StandbyCase(PgTest):
    def follow(self, source, standby, schema, mapping=""):
        self.source, self.standby = source, standby
        source.create_database(DATABASE)
        source.sql(DATABASE, schema)
        self.cluster = self.start_cluster("tebo", "jambi")
        self.agent = self.start_agent(self.cluster, source, mapping=mapping)
        self.wait_captured(self.agent)
        self.sink = SinkAgent("siaga", os.path.join(self.folder, "sink"))
        self.agents.append(self.sink)
        self.sink.fill(self.cluster, standby.create_database(STANDBY)).start()
        wait_for("the standby to be filled", lambda: self.sink.state() == "following", 60)

    def change(self, sql, query):
        """Changes the source, and waits until the standby gives the same answer to `query`."""
        self.source.sql(DATABASE, sql)
        right = self.source.sql(DATABASE, query)
        wait_for(f"the standby to answer {right!r}", lambda: self.standby.try_sql(STANDBY, query).out == right)
