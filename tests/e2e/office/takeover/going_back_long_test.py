#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
# Subjects: common/incidents
"""The new agent expects what a takeover has left out, and nothing else. A repair counts only what it replaces."""
import datetime
import os

from cluster import Agent, main, wait_for
from going_back_case import FILES, GoingBackCase
from local_office import tree
from pg_case import DATABASE
from restore_plans import brief
from waits import wait_recorded


def now():
    return datetime.datetime.now(datetime.timezone.utc).isoformat()


def contents(folder):
    return {path: facts[-1] for path, facts in tree(folder).items() if facts[-1]}


class GoingBackTest(GoingBackCase):
    def upgrade(self):
        """It is announced, so it opens no incident. Returns the sums and the time from before."""
        good, moment = self.fill(), now()
        self.cluster.ctl("incident", "expect", "--for", "1h")
        self.tebo.server.sql(DATABASE, "INSERT INTO paket (nama) SELECT n FROM generate_series(1, 500) n")
        for name in (".doc", ".odt"):
            self.write(self.tebo, name)
        wait_recorded(self.tebo)
        self.remove(self.tebo, ".pdf")
        wait_recorded(self.tebo)
        self.cluster.ctl("incident", "expect", "--for", "0")
        return good, moment

    def test_a_time_whose_last_commit_arrives_after_the_damage(self):
        tebo, office = self.tebo, self.office
        self.fill()
        tebo.agent.stop()
        self.store_bid(tebo)
        good, moment = tebo.sums(), now()
        for name in (".doc", ".odt"):
            self.write(tebo, name)
        office.start_agent(office.files_section(self.office.mapping_key()))
        wait_for("the incident", self.open_incidents, 60)
        self.wait_in_log(".odt")
        tebo.agent.stop()
        office.start_agent(office.rows_section(), office.files_section())
        wait_recorded(tebo)
        self.lose_to_jambi(moment)
        self.jambi.agent.start(wait=False)
        self.assert_becomes_safe(self.jambi, good, incidents=1)

    def test_a_time_with_a_warm_directory_and_an_agent_that_is_killed(self):
        warm, sink = self.path("warm"), Agent("warm", self.folder)
        os.mkdir(warm)
        self.agents.append(sink)
        sink.write_sections(self.cluster, f'[documents_sink]\ndir = "{warm}"\n').start()
        good, moment = self.upgrade()
        tail = self.tebo.agent.tail
        canary = tail.update().latest["document/.kembar-canary"]
        self.tebo.agent.terminate()
        self.tebo.agent.start()
        wait_for("a later canary", lambda: tail.update().latest["document/.kembar-canary"] != canary)
        wait_for("the warm directory to have the upgrade", lambda: contents(warm) == contents(self.tebo.dir))
        self.take_over(self.jambi, "--as-of", moment)
        self.tebo.agent.stop()
        os.remove(f"{self.jambi.dir}/paket/2/laporan.pdf")  # SPSE works already
        del good[2]["paket/2/laporan.pdf"]
        steps = ("writer/documents/file_prod/claim", "document/paket/1/7.doc")
        for item, before in [(item, tail.update().latest[item]) for item in steps]:
            self.jambi.agent.start(wait=False)
            wait_for(item, lambda: tail.update().latest[item] != before, 60, poll_s=0.01)
            self.jambi.agent.stop()
        self.jambi.agent.start(wait=False)
        self.assert_becomes_safe(self.jambi, good, 0)
        wait_for("the warm directory to go back", lambda: contents(warm) == contents(self.jambi.dir))

    def test_on_the_own_server_into_the_same_folder(self):
        good, inode = self.fill(), os.stat(self.tebo.dir).st_ino
        self.encrypt()
        self.take_over(self.tebo, "--as-of", "last-good")
        before = len(self.incidents())
        self.tebo.agent.stop()
        self.tebo.agent.start(wait=False)
        self.assert_becomes_safe(self.tebo, good, before)
        self.assertEqual(os.stat(self.tebo.dir).st_ino, inode)

    def test_a_missing_disk_is_an_alarm_until_it_is_back(self):
        good, moment = self.upgrade()
        self.lose_to_jambi(moment)
        os.rename(self.jambi.dir, self.path("disk"))
        os.mkdir(self.jambi.dir)
        self.jambi.agent.start(wait=False)
        wait_for("the alarm", lambda: "canary file is gone" in str(self.cluster.status()["alarms"]), 60)
        self.jambi.agent.stop()
        os.replace(self.path("disk"), self.jambi.dir)
        self.jambi.agent.start(wait=False)
        self.assert_becomes_safe(self.jambi, good, 0)

    def test_new_ransomware_is_an_incident_whose_advice_brings_the_good_files(self):
        good = self.fill()
        self.encrypt()
        self.lose_to_jambi("last-good")
        before = len(self.incidents())
        self.write(self.jambi, ".doc")
        self.jambi.agent.start(wait=False)
        wait_for("the alarm", lambda: "files-lost" in str(self.cluster.status()["alarms"]), 60)
        self.cluster.ctl("restore", "documents", "--to", self.jambi.dir, "--overwrite", "--as-of", "last-good")
        self.assert_becomes_safe(self.jambi, good, before + 1)

    def test_a_loss_after_a_takeover_of_the_newest_state_is_an_incident(self):
        self.fill()
        self.encrypt()
        self.lose_to_jambi("newest")
        restored, before = self.jambi.sums(), len(self.incidents())
        self.remove(self.jambi, ".doc")
        self.jambi.agent.start(wait=False)
        incident, = wait_for("an incident", self.open_incidents, 60)
        self.assertEqual(incident["lost"], FILES)
        self.cluster.ctl("restore", "documents", "--to", self.jambi.dir, "--as-of", "last-good")
        self.assert_becomes_safe(self.jambi, restored, before + 1)


class RepairTest(GoingBackCase):
    def test_a_repair_counts_only_what_it_replaces(self):
        tebo, moment = self.tebo, now()
        dsn = tebo.server.dsn(DATABASE)

        def lost(*words, code=0):
            done = self.cluster.try_ctl("--output", "json", "restore", *words, "--as-of", moment)
            self.assertEqual(done.code, code, str(done))
            return [one[2:] for one in brief(done.json()) if one[0] == "later-work"]

        self.store_bid(tebo)
        tebo.server.sql(DATABASE, "UPDATE paket SET nama = 'diubah' WHERE id = 1; DELETE FROM paket WHERE id = 2")
        tebo.upload("paket/1/penawaran.pdf", b"changed")
        os.remove(f"{tebo.dir}/paket/2/laporan.pdf")
        wait_recorded(tebo)
        self.assertEqual(lost("documents", "--to", self.path("empty")), [(0, 2, ["paket/1"])])
        package = ["package", "paket/1", "--dsn", dsn, "--dir", tebo.dir]
        self.assertEqual(lost(*package, code=1) + lost(*package, "--keep-newer"), [])
        self.assertEqual(lost(*package, "--overwrite", "--dry-run"), [(1, 1, ["paket/1"])])
        for words, counts in ((["postgres", "--dsn", dsn, "--table", "public.paket"], (1, 0)),
                              (["documents", "--to", tebo.dir], (0, 1))):
            self.assertEqual(lost(*words, code=1), [])
            self.assertEqual(lost(*words, "--overwrite"), [(*counts, ["paket/1"])])
            wait_recorded(tebo)
            self.assertEqual(lost(*words, "--overwrite"), [])


if __name__ == "__main__":
    main()
