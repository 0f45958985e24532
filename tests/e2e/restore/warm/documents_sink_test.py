#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: both, in the first with KEMBAR_KILLS=10
"""A warm directory at the mirror's site, while files come, change, move and go at the source. Its agent is killed at
random moments. At the end it must equal the source in content, mode and time; then an application takes it over.

KEMBAR_KILLS is the number of kills.
"""
import math
import os
import shutil

import metric_names
from cluster import Agent, main, say, wait_for
from documents_case import DocumentsCase, read, snapshot

KILLS = int(os.environ.get("KEMBAR_KILLS", "50"))
FILES = 300


class DocumentsSinkTest(DocumentsCase):
    def setUp(self):
        super().setUp()
        self.warm = self.path("warm")
        os.mkdir(self.warm)

    def make_sink(self, cluster, more=""):
        self.sink = Agent("siaga", self.path("sink")).write_sections(
            cluster, f'[documents_sink]\ndir = "{self.warm}"\nat = "jambi"\n{more}')
        self.agents.append(self.sink)
        return self.sink

    def test_equals_the_source_after_many_kills(self):
        cluster = self.start_cluster("tebo", "jambi")
        self.start_agent(cluster, "canary_every_s = 0\nincident_min = 100000")
        for number in range(FILES):
            self.write(f"paket/{number % 20}/{number}.pdf", self.content(self.random.randrange(20_000)))
        self.make_sink(cluster).start()
        for _ in range(KILLS):
            for _ in range(self.random.randrange(1, 8)):
                self.change_something()
            self.wait_some_work()
            self.sink.kill9()
            self.sink.start(wait=False)
        self.wait_equal()
        self.sink.kill9()
        self.sink.start()
        wait_for("the sink to have been level", lambda: self.metric("lag_seconds") not in (None, math.inf))
        self.assertEqual(self.metric("written_total"), 0, "copied again what was there already")
        self.assertEqual(metric_names.not_exported(metric_names.DOCUMENTS_SINK, self.sink.get("/metrics")[1]), [])
        say(f"killed {KILLS} times: {len(snapshot(self.warm))} files are equal")
        self.takes_over(cluster)

    def test_a_folder_moves_while_its_new_file_travels(self):
        cluster = self.start_cluster("tebo", "jambi")
        self.write("lama/a.pdf", b"a")
        agent = self.start_agent(cluster)
        self.make_sink(cluster).start()
        self.wait_equal()
        cluster["jambi"].pause()
        self.write("lama/b.pdf", self.content(50_000))
        wait_for("the file to leave", lambda: agent.metric("kembar_agent_documents_bytes_sent_total") >= 50_000)
        os.rename(os.path.join(self.uploads, "lama"), os.path.join(self.uploads, "baru"))
        wait_for("the agent to see the move", lambda: agent.metric("kembar_agent_documents_pending") > 1)
        cluster["jambi"].resume()
        self.wait_equal(60)

    def metric(self, name):
        return self.sink.metric(f"kembar_agent_documents_sink_{name}")

    def change_something(self):
        """A new file, a new version, another mode or time, a deleted file, or a renamed directory."""
        files = [os.path.relpath(os.path.join(folder, name), self.uploads)
                 for folder, _, names in os.walk(os.path.join(self.uploads, "paket")) for name in names]
        path = self.random.choice(sorted(files))
        full = os.path.join(self.uploads, path)
        choice = self.random.randrange(6)
        if choice == 0:
            self.write(f"paket/{self.random.randrange(20)}/baru-{self.random.randrange(10**9)}", self.content(5_000))
        elif choice == 1:
            self.write(path, self.content(os.path.getsize(full)))  # of the same size
        elif choice == 2:
            os.chmod(full, self.random.choice([0o600, 0o644, 0o755]))
        elif choice == 3:
            os.remove(full)
        elif choice == 4:  # a directory takes the name of a file
            os.remove(full)
            self.write(f"{path}/isi.pdf", self.content(3_000_000))
        else:
            os.rename(os.path.dirname(full), os.path.join(self.uploads, f"paket/pindah-{self.random.randrange(10**9)}"))

    def wait_some_work(self):
        """Lets the sink come some way: until it has listed the log, or written something, or is level."""
        wanted = self.random.choice(["files", "written_total", "applied_index", None])
        if wanted:
            wait_for(f"{wanted} of the sink", lambda: self.metric(wanted) or self.metric("lag_seconds") == 0, 120)

    def wait_equal(self, seconds=180):  # deletions alone may wait 30 s for files that do not settle
        def difference():
            source, warm = snapshot(self.uploads), snapshot(self.warm)
            for own in (b".kembar-sink", b".kembar-checked"):
                warm.pop(own, None)
            return [path for path in source.keys() | warm.keys() if source.get(path) != warm.get(path)]

        def equal():
            try:
                self.different = difference()
            except FileNotFoundError as gone:  # the sink has just replaced or deleted it
                self.different = [gone.filename]
            return not self.different

        try:
            wait_for("the warm directory to equal the source", equal, seconds)
        except AssertionError as late:
            self.fail(f"{late}: {sorted(self.different)[:10]}\n{self.sink.get('/healthz')[1]}")

    def takes_over(self, cluster):
        """The site is lost. The directory is taken over, and the sink ends and never writes there again."""
        self.agents[0].kill9()
        cluster["tebo"].kill9()
        cluster.failover("jambi", "tebo")
        report = cluster.ctl_json("sink", "promote", "--dir", self.warm)
        self.assertEqual((report["directory"]["dir"], report["directory"]["incomplete"]), (self.warm, 0))
        wait_for("the sink to end", lambda: not self.sink.running())
        self.assertEqual(self.sink.process.returncode, 1)
        self.assertEqual(self.compare_documents(cluster, "--dir", self.warm).code, 0)
        self.assert_one_line_error(self.sink.start_refused(), self.warm, "is not empty", code=1)
        self.assert_one_line_error(cluster.try_ctl("sink", "promote", "--dir", self.warm), "not a warm standby")

    def test_goes_back_for_an_incident(self):
        cluster = self.start_cluster("tebo", "jambi")
        self.start_agent(cluster, "canary_every_s = 0\nmass_delete_min = 10")
        for number in range(40):
            self.write(f"a/{number}", self.content(1_000))
        self.make_sink(cluster).start()
        self.wait_equal()
        cluster["jambi"].kill9()
        cluster["jambi"].wipe()
        cluster["jambi"].start()  # for a moment, it holds the beginning of the log only
        cluster.wait_level()
        self.write("a/sesudah", b"1")
        self.wait_equal()
        self.assertEqual(self.metric("deleted_total"), 0)
        os.rename(os.path.join(self.uploads, "a"), os.path.join(self.uploads, "b"))
        self.wait_equal()  # nothing is lost
        kept = snapshot(self.warm)
        self.write("baru", b"1")
        self.wait_equal()  # otherwise the folder would be empty, and its deletions would be held
        shutil.rmtree(os.path.join(self.uploads, "b"))
        self.write("lebih baru", b"1")
        [incident] = wait_for("an incident", lambda: cluster.ctl_json("incident", "list"))
        wait_for("the alarm", lambda: "last good recovery point" in self.sink.get("/healthz")[1])
        wait_for("the old files and the new one", lambda: snapshot(self.warm).keys() >= {*kept, b"lebih baru"})
        self.assertEqual(read(os.path.join(self.warm, "baru")), b"1")
        cluster.ctl("--yes", "incident", "close", incident["id"], "--reason", "disengaja")
        self.wait_equal()
        say("41 deletions waited for the end of their incident, a renamed directory did not")


if __name__ == "__main__":
    main()
