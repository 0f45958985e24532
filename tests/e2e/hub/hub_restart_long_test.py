#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
"""A hub with many offices is restarted, and finds the incomplete package of each. It says how long that took.
KEMBAR_LOGS and KEMBAR_FILES set the number of offices, and of files in each."""
import os
import re
import time
from concurrent.futures import ThreadPoolExecutor

from attachments_case import BASE, FILES, AttachmentsCase
from cluster import main, say, wait_for

LOGS = int(os.environ.get("KEMBAR_LOGS", "30"))
FILES_OF_OFFICE = int(os.environ.get("KEMBAR_FILES", "400"))
PACKAGES = FILES_OF_OFFICE // 20


def counts_of(node, state):
    """How many packages of each log are in this state. A log that is not counted is left out."""
    lines = [line for line in node.get("/metrics")[1].split("\n")
             if line.startswith("kembar_log_packages{") and f'state="{state}"' in line]
    return {re.search(r'\blog="([^"]+)"', line)[1]: int(line.rsplit(" ", 1)[1]) for line in lines}


def processor_seconds(node):
    with open(f"/proc/{node.process.pid}/stat", encoding="ascii") as stat:
        return sum(map(int, stat.read().rpartition(")")[2].split()[11:13])) / os.sysconf("SC_CLK_TCK")


class HubRestartTest(AttachmentsCase):
    def fill_office(self):
        """Rows lead to all files, and the first file is missing."""
        self.open_office(PACKAGES)
        each = f"FROM generate_series(0, {FILES_OF_OFFICE - 1}) n"
        self.sql(f"INSERT INTO content SELECT n, 1, now(), "
                 f"jsonb_build_object('filepath', '{BASE}' || n % 50 || '/' || n), "
                 f"length('bid ' || n), decode(md5('bid ' || n), 'hex') {each};"
                 f"INSERT INTO dok_penawaran (dok_id, psr_id, dok_id_attachment) "
                 f"SELECT n, 1 + n % {PACKAGES}, n {each}")
        for number in range(1, FILES_OF_OFFICE):
            self.write(f"{number % 50}/{number}", f"bid {number}".encode())
        self.use_mapping(self.shipped + FILES)
        self.identical(self.cluster, seconds=600)
        self.wait_captured(self.agent, 600)
        self.agent.terminate()

    def test_each_office_is_judged_again(self):
        self.fill_office()
        cluster, copy = self.cluster, self.path("copy")
        hub = cluster["jambi"]
        cluster.ctl("export", "--to", copy, seconds=600)

        def add_office(log):
            cluster.ctl("log", "create", log, "--primary", f"tebo={cluster['tebo'].address}",
                        "--mirror", f"jambi={hub.address}")
            cluster.ctl("--log", log, "import", "export", copy, "--from", cluster.log, seconds=600)

        logs = [cluster.log] + [f"office-{number}" for number in range(1, LOGS)]
        with ThreadPoolExecutor(2) as pool:
            list(pool.map(add_office, logs[1:]))

        def judged():
            return (counts_of(hub, "incomplete") == dict.fromkeys(logs, 1)
                    and counts_of(hub, "complete") == dict.fromkeys(logs, PACKAGES - 1))

        wait_for("the hub to have all offices", judged, 1_800, poll_s=1)
        self.assertEqual(hub.terminate(), 0, hub.log_tail())
        began = time.monotonic()
        hub.start()
        wait_for("the hub to judge all offices again", judged, 600, poll_s=0.5)
        say(f"{LOGS} offices with {FILES_OF_OFFICE} files each were judged {time.monotonic() - began:.1f} s after the "
            f"start, with {processor_seconds(hub):.1f} s of processor time")


if __name__ == "__main__":
    main()
