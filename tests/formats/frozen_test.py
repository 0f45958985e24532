#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: both, in the first with KEMBAR_MOMENTS_AT_TEBO=1
# Subjects: node/migrate
"""What each release has stored opens, whole, with today's programs. The examples were made by the releases' own
programs (freeze.py), and are compared with what those programs said about them.

Each moment is restored from both sites. With KEMBAR_MOMENTS_AT_TEBO=N, Tebo restores only the last N."""
import os
import re

import history
from cluster import LOG, Agent, main, program, run, wait_for
from frozen import configurations, kembard, read, unpack
from pg_case import PgTest
from releases import RELEASES

FIRST_MOMENT = {"tebo": -int(os.environ.get("KEMBAR_MOMENTS_AT_TEBO", "0")), "jambi": 0}


class FrozenTest(PgTest):
    def open_example(self, commit):
        cluster, said = unpack(self, commit)
        for node in cluster:
            done = kembard(node, "--migrate")
            self.assertEqual(done.code, 0, str(done))
        cluster.start()
        cluster.wait_level()
        return cluster, said

    def test_every_release_opens_whole(self):
        server = self.start_server()
        for commit in RELEASES:
            with self.subTest(commit):
                cluster, said = self.open_example(commit)
                self.assertEqual([node["errors"] for node in cluster.ctl_json("verify")["nodes"]], [[], []])
                for site in ("tebo", "jambi"):
                    self.check_versions(cluster, site, said)
                    for number, moment in enumerate(said["moments"][FIRST_MOMENT[site]:]):
                        self.check_moment(cluster, site, moment, server, f"{site}_{commit}_{number}")
                self.assertEqual(history.observe_contracts(cluster), said["contracts"])
                self.assertEqual(history.observe_quarantine(cluster), said["quarantine"])
                self.assertEqual([source["source"] for source in cluster.ctl_json("source", "list")],
                                 ["documents/file_prod", "postgres/epns"])
                self.check_goes_on(cluster)
                cluster.stop()

    def check_versions(self, cluster, site, said):
        versions = history.versions_of(cluster.records(site))
        self.assertEqual([version for version in said["versions"] if version not in versions], [])
        # A row may be written again, where the old release kept its documents in another item.
        written = {(package, item, digest) for *_, package, item, digest in said["versions"]}
        self.assertEqual([version for version in versions if tuple(version[-3:]) not in written], [])

    def check_moment(self, cluster, site, moment, server, name):
        self.assertEqual(history.observe(cluster, site, moment["time"]), moment["packages"])
        where = ("--at", site, "--as-of", moment["time"])
        done = cluster.ctl("--yes", "restore", "postgres", "--dsn", server.create_database(name), *where)
        self.assertNotIn("warning", done.err)
        self.assertEqual(history.rows_of(server, name), moment["rows"])
        cluster.ctl("--yes", "restore", "documents", "--to", self.path(name), *where)
        files = history.files_of(self.path(name))
        attachment = "manual/manual/1/027%2FSPK%2F2019/spk.pdf"
        self.assertEqual(read(os.path.join(self.path(name), attachment)), "surat perintah kerja")
        del files[attachment]
        self.assertEqual(files, moment["files"])

    def check_goes_on(self, cluster):
        for kind, name in (("rup", "rup.json"), ("manual", "manual.csv")):
            again = cluster.ctl_json("import", kind, os.path.join(cluster.folder, "imports", name))
            self.assertEqual(again["appended"], 0, name)
        self.assertEqual(cluster.append("baru", "after the upgrade").json()["sites"], 2)
        self.assertEqual(cluster.ctl_json("--yes", "quarantine", "resubmit")["resubmitted"], 1)
        self.assertEqual(cluster.ctl_json("--yes", "switchover", "--to", "tebo")["lost"], "none")
        # The switchover adds its own record, and one for each source that has a writer.
        self.assertIn("never acknowledged", [record.get("payload") for record in cluster.records()[-4:]])
        for path in configurations(cluster):
            done = run(program(os.path.basename(path).removesuffix(".toml")), "--config", path, "--print-config")
            self.assertEqual(done.code, 0, str(done))

    def test_the_export_of_a_release_fills_a_new_log(self):
        example, said = unpack(self, "b027521b")
        cluster = self.start_cluster("tebo", "jambi")
        cluster.ctl("--yes", "--log", LOG, "import", "export", os.path.join(example.folder, "export"))
        cluster.wait_level()
        newest = {**said["moments"][-1], "time": history.now()}
        self.check_moment(cluster, "jambi", newest, self.start_server(), "pulih")

    def test_the_warm_directory_of_a_release_goes_on(self):
        for commit in (RELEASES[1], *RELEASES[3:]):  # the first release had none
            with self.subTest(commit):
                self.check_warm_directory(*self.open_example(commit))

    def check_warm_directory(self, cluster, said):
        sink = Agent("siaga", os.path.join(cluster.folder, "sink"))
        sink.http = "http://" + re.search(r'^http = "(.*)"', read(sink.config_path), re.M)[1]
        self.agents.append(sink.start())
        cluster.append("baru", "after the upgrade")
        last = cluster.wait_level()["last_index"]
        position = os.path.join(cluster.folder, "warm", ".kembar-sink")
        wait_for("the sink to follow", lambda: int(read(position).split()[0]) >= last, 60)
        warm = history.files_of(os.path.join(cluster.folder, "warm"))
        self.assertEqual({path: facts[0] for path, facts in warm.items() if not path.startswith("manual/")},
                         {path: facts[0] for path, facts in said["moments"][-1]["files"].items()})


if __name__ == "__main__":
    main()
