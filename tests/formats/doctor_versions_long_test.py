#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
# Subjects: office/site
"""`doctor` tells the agent's critical alarm, also if one of the two is of 0.7.0, which has no /alarms."""
import os

from cluster import BIN, main, program, run, wait_for
from documents_case import DocumentsCase
from releases import programs_of, using


class DoctorVersionsTest(DocumentsCase):
    def test_held_deletions(self):
        versions = (BIN, programs_of("6ac8d3f8"))
        cluster = self.start_cluster("tebo", "jambi")
        for i in range(20):
            self.write(f"paket/{i}/a", self.content(100))
        agent = self.start_agent(cluster, "canary_every_s = 3600")
        wait_for("the canary", lambda: agent.documents("canary_age_seconds") not in (None, float("inf")))
        self.identical(cluster)
        agent.kill9()
        os.rename(self.uploads, self.path("away"))
        os.mkdir(self.uploads)
        os.mkdir(self.path("etc"))
        os.symlink(agent.config_path, self.path("etc/agent.toml"))
        os.symlink(os.path.join(os.path.dirname(agent.config_path), "mapping.toml"), self.path("etc/mapping.toml"))
        for of_agent in versions:
            with using(of_agent):
                agent.start()
            wait_for("the alarm", lambda: agent.get("/healthz")[0] == 503)
            self.assertEqual(agent.get("/alarms")[0], 200 if of_agent == BIN else 404)
            for of_tool in versions:
                with using(of_tool):
                    done = run(program("kembarctl"), "--output", "json", "doctor", "--dir", self.path("etc"))
                told = [fault for fault in done.json()["faults"] if fault["what"] == "running"]
                self.assertEqual(len(told), 1, (of_agent, of_tool, str(done)))
                self.assertRegex(told[0]["fault"], "(?i)the capture needs an operator: the canary file is gone")
                self.assertTrue(told[0]["hint"], told)
            agent.kill9()


if __name__ == "__main__":
    main()
