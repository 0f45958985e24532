#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
# Subjects: agent/documents
"""Faults during the fill of a takeover. In the end the folder has what the office had and what SPSE has done since, and
the log has no change that SPSE did not make."""
import os
import pty
import shutil
import subprocess
import time

from cluster import main, program, run, wait_for
from fill_case import FillCase
from waits import wait_mirrored

STEPS = int(os.environ.get("KEMBAR_ROUNDS", 25))


class Faults(FillCase):
    def reopen_in_jambi(self):
        self.office.lose_tebo()
        jambi = self.office.jambi
        self.office.take_over(jambi, "--without", "tebo", "--wait-for", "open")
        self.assertEqual(self.contents(jambi).keys(), self.current)
        return jambi

    def changes(self):
        return {path: kinds for path, kinds in self.versions().items() if kinds != ["put"]}

    def test_kills_while_spse_works(self):
        self.open_office(files=400, size=60_000)
        new = self.replace_tebo(bytes_per_s=250_000)
        self.office.take_over(new, "--wait-for", "open")
        new.agent.start(wait=False)
        fill, touched = self.start_fill(new), set()
        for step in range(STEPS):
            time.sleep(self.random.random() * 3)
            act = self.random.choice(["fill", "agent", "node", "upload", "overwrite", "delete"])
            path = self.random.choice(sorted(self.old - touched)) if act != "upload" else f"paket/6/{step}.pdf"
            if act == "agent":
                new.agent.kill9()
                new.agent.start(wait=False)
            elif act == "node":
                self.cluster["tebo"].kill9()
                self.cluster["tebo"].start()
            elif act in ("upload", "overwrite"):
                self.files[path] = self.random.randbytes(1_000)
                with open(f"{new.dir}/.kembar-staged", "wb") as file:
                    file.write(self.files[path])
                os.renames(file.name, f"{new.dir}/{path}")
                touched.add(path)
            elif act == "delete" and os.path.exists(f"{new.dir}/{path}"):
                # Otherwise a kill may take the note "delivered", and the file would come back.
                wait_for("the agent to see the file", lambda: self.has_recorded_all(new), 120, poll_s=1)
                os.remove(f"{new.dir}/{path}")
                wait_for("the deletion", lambda path=path: path in self.changes(), 120, poll_s=1)
                del self.files[path]
                touched.add(path)
            if act == "fill" or fill.poll():
                fill.kill()
                fill = self.start_fill(new)
        self.set_link(0)
        fill.kill()
        wait_for("the fill to end", lambda: self.cluster.try_ctl(*self.fill_words(new), seconds=120).code == 0)
        self.assertEqual(self.contents(new), self.files)
        wait_mirrored(self.cluster)
        self.wait_equal(new)
        self.assertLessEqual(self.changes().keys(), touched)
        self.assertNotIn("old-files-coming", self.alarms())

    def has_recorded_all(self, site):
        return self.cluster.try_ctl("compare", *site.files_to_compare()).code == 0

    def test_a_person_is_offered_the_choice(self):
        self.open_office(files=100, size=500_000)
        new = self.replace_tebo(bytes_per_s=40_000)
        wait_for("an estimate", lambda: (self.cluster.node_status("tebo")["documents"]["left_seconds"] or 0) > 700,
                 120, poll_s=1)
        keyboard, terminal = pty.openpty()
        for end in (keyboard, terminal):
            self.addCleanup(os.close, end)
        os.write(keyboard, b"open\ntebo\n")
        done = subprocess.run([program("kembarctl"), "--node", self.cluster.addresses, *self.office.words(new)],
                              stdin=terminal, capture_output=True, text=True, check=False, timeout=240)
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertRegex(" ".join(done.stderr.split()), r"With all files, SPSE can start in about \d+ min.*Type open")
        self.assertEqual(self.contents(new).keys(), self.current)

    def test_an_agent_of_another_release_is_refused(self):
        self.open_office(files=20, size=1_000)
        self.office.lose_tebo()
        agent = self.path("kembar-agent", "#!/bin/sh\necho kembar-agent 0.9.0\n")
        os.chmod(agent, 0o755)
        refused = run(shutil.copy(program("kembarctl"), os.path.dirname(agent)), "--node", self.cluster.addresses,
                      "--yes", *self.office.words(self.office.jambi), "--without", "tebo", "--wait-for", "open")
        self.assertIn("is of another release", refused.err)
        self.assertEqual(self.contents(self.office.jambi), {})

    def test_a_full_disk(self):
        self.open_office(files=100, size=100_000)
        os.makedirs(self.office.jambi.dir)
        if (done := run("mount", "-t", "tmpfs", "-o", "size=40m", "tmpfs", self.office.jambi.dir)).code != 0:
            self.skipTest(f"nothing can be mounted here: {done.err.strip()}")
        self.addCleanup(run, "umount", "-l", self.office.jambi.dir)
        jambi = self.reopen_in_jambi()
        run("mount", "-o", "remount,size=6m", jambi.dir)
        jambi.agent.start(wait=False)
        fill = self.start_fill(jambi)
        wait_for("the alarm", lambda: "old-files-lack-space" in self.alarms(), 120, poll_s=1)
        jambi.upload("paket/6/masih.pdf", b"SPSE still has space")
        run("mount", "-o", "remount,size=40m", jambi.dir)
        self.assertIn("The fill has ended", fill.communicate(timeout=120)[0])
        self.assertEqual(self.contents(jambi), self.files | {"paket/6/masih.pdf": b"SPSE still has space"})
        self.assertEqual(self.changes(), {})

    def test_a_failback_brings_all_files_and_ends_the_fill(self):
        self.open_office(files=150, size=1_000)
        jambi = self.reopen_in_jambi()
        jambi.agent.start(wait=False)
        self.bids.bid(jambi, 1, 100)
        wait_for("the agent", lambda: self.has_recorded_all(jambi), poll_s=1)
        tebo = self.office.tebo
        self.cluster["tebo"].start()
        self.cluster.wait_level()
        os.rename(tebo.dir, f"{tebo.dir}-burnt")
        self.office.take_over(tebo)
        self.assertEqual(self.contents(tebo), self.files | {"100.doc": b"bid 100 for 1"})
        self.assertIn('"ended":true', [one["payload"] for one in self.cluster.records()
                                       if one["item"].endswith("/fill")][-1])
        self.assertNotIn("old-files-coming", self.alarms())
        self.assertIn("No old files", self.cluster.ctl(*self.fill_words(jambi)).out)
        self.assertEqual(self.changes(), {})

    def test_only_a_person_gives_files_up(self):
        self.open_office(files=20, size=1_000)
        jambi = self.reopen_in_jambi()
        jambi.agent.start(wait=False)
        os.rmdir(f"{jambi.dir}/paket/5")
        jambi.upload("paket/5", b"a file where the folder was")
        refused = self.cluster.try_ctl(*self.fill_words(jambi), "--accept-loss")
        self.assertRegex(refused.err, "(?s)4 old files have not come.*paket/5/")
        self.assertIn("old-files-coming", self.alarms())
        self.cluster.ctl("--yes", *self.fill_words(jambi), "--accept-loss")
        lost = {path: ["put", "delete"] for path in self.old if path.startswith("paket/5/")}
        wait_for("their deletions", lambda: self.changes() == lost, poll_s=1)


if __name__ == "__main__":
    main()
