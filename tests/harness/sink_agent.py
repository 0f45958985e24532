# SPDX-License-Identifier: Apache-2.0
"""The agent that keeps a warm standby of a database."""
from cluster import Agent

FILLED = "is filled from"


class SinkAgent(Agent):
    """One kembar-agent with only [sink]."""

    def fill(self, cluster, dsn):
        return self.write_sections(cluster, f'[sink]\ndsn = "{dsn}"\nat = "jambi"')

    def state(self):
        for line in self.get("/metrics")[1].split("\n"):
            if line.startswith("kembar_agent_sink_state{") and line.endswith(" 1"):
                return line.split('state="')[1].split('"')[0]
        return None

    def sink_metric(self, name):
        return self.metric(f"kembar_agent_sink_{name}")

    def fillings(self):
        """How many times all its processes have begun to fill the standby."""
        return self.log_tail(1_000_000).count(FILLED)
