#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
# Subjects: hub
"""A hub takes over a changed configuration while it runs: offices join and leave, and a greedy one is
refused alone. No other link is dropped. A wrong file changes nothing. Who leaves takes a copy of his log,
and nothing of it stays."""
import os

from cluster import ClusterTest, main, run, wait_for

QUOTA = '[[log]]\nid = "{log}"\nquota = "{quota}"\n'
MIB = 1 << 20


class ReloadTest(ClusterTest):
    def setUp(self):
        super().setUp()
        self.cluster = self.make_cluster("hub", "tebo", "bungo")
        self.configure("tebo")
        for name in ("tebo", "bungo"):
            self.cluster[name].write_config([("hub", self.cluster["hub"].address)])
        self.cluster.start()

    def configure(self, *offices, more=""):
        self.cluster["hub"].write_config([(office, "") for office in offices], limits=more)

    def reload(self, *offices, **options):
        self.configure(*offices, **options)
        return self.cluster["hub"].reload()

    def create(self, office, log=None):
        cluster = self.cluster
        cluster.ctl("log", "create", log or office, "--primary", f"{office}={cluster[office].address}",
                    "--mirror", f"hub={cluster['hub'].address}", node=office)

    def wait_state(self, log, state):
        wait_for(f"{log} to be {state}", lambda: self.cluster.try_ctl(
            "--output", "json", "--log", log, "status").out.find(f'"state":"{state}"') > 0)

    def links_lost(self, office):
        with open(self.cluster["hub"].log_path, encoding="utf-8") as log:
            return sum(f"link_down peer={office}" in line for line in log)

    def append(self, log, size):
        path = self.path("load", os.urandom(size))  # a store cannot make these bytes smaller
        return self.cluster.try_ctl("--log", log, "--timeout", "5", "append", "--package", "test/1",
                                    "--item", "load", "--file", path)

    def test_an_office_joins_and_leaves(self):
        self.create("tebo")
        self.create("bungo")
        self.wait_state("tebo", "protected")
        self.wait_state("bungo", "stalled")

        with open(self.cluster["hub"].config_path, "a", encoding="utf-8") as config:
            config.write("[[peer]]\nnaem = 1\n")
        self.assertIn("stays as it was", self.cluster["hub"].reload())
        self.assertIn("naem", self.cluster["hub"].log_tail(3))

        self.assertIn("read again", self.reload("tebo", "bungo"))
        self.wait_state("bungo", "protected")
        self.assertIn("a restart is needed for limits.queue_max",
                      self.reload("tebo", more="queue_max = 100\n"))
        self.wait_state("bungo", "stalled")
        self.assertEqual(self.append("tebo", 10).code, 0)
        self.assertEqual(self.links_lost("tebo"), 0)

    def test_an_office_leaves_for_good(self):
        """Its log is copied, the copy is checked, and the hub keeps nothing of it."""
        cluster, hub = self.cluster, self.cluster["hub"]
        self.reload("tebo", "bungo")
        for office in ("tebo", "bungo"):
            self.create(office)
            self.wait_state(office, "protected")
        secret = "rahasia-kantor-tebo"
        scan = self.path("berita-acara.pdf", secret * 10_000)
        rows = self.path("rows.csv", "package,title,unit,value,method,vendor,contract_number,contract_date,"
                         "recommendation_letter,attachments\r\npaket/1,Rehab jalan,PUPR,1000,PL,CV Maju,1,"
                         f"2019-08-05,,{os.path.basename(scan)}\r\n")
        cluster.ctl("--log", "tebo", "import", "manual", rows)
        packages = wait_for("the document to be at the hub", lambda: (
            lambda listed: listed[0]["state"] == "complete" and listed)(
                cluster.ctl_json("--log", "tebo", "package", "list")))
        copy = self.path("copy")
        remove = ("--yes", "--log", "tebo", "log", "remove", "--at", "hub", "--to", copy)
        refused = cluster.try_ctl(*remove, node="hub")
        self.assert_one_line_error(refused, "lets tebo bring log tebo back", "reload", code=1)

        cluster.ctl("--yes", "--log", "tebo", "member", "remove", "hub")
        self.assertIn("read again", self.reload("bungo"))
        removed = cluster.ctl_json(*remove, node="hub")
        hub.kill9()  # its documents may not be deleted yet
        hub.start()
        self.assertEqual((removed["removed_from"], removed["missing_chunks"]), ("hub", 0))
        wait_for("the end of the removal", lambda: "log_removed log=tebo" in hub.log_tail(500))
        listed = cluster.ctl_json("log", "list", node="hub")
        self.assertEqual([log["log"] for log in listed if log["node"] == "hub"], ["bungo"])
        self.assertNotEqual(run("grep", "-rlF", secret, hub.data).code, 0)
        self.wait_state("bungo", "protected")
        self.assertEqual(self.append("tebo", 10).code, 0, "the office itself goes on")

        other = self.start_cluster("arsip", "salinan")
        imported = other.ctl_json("import", "export", copy)
        self.assertEqual(imported["appended"], imported["read"])
        self.assertEqual(other.ctl_json("import", "export", copy)["appended"], 0)

        def content(listed):
            return [[package[key] for key in ("package", "title", "value", "items", "documents", "state")]
                    for package in listed]

        wait_for("the same packages, whole at both sites",
                 lambda: content(other.packages()) == content(packages))

        # The copy does not undo a later correction, not even in the log that it comes from.
        correct = ("append", "--package", "paket/1", "--item", "catatan", "--file")
        old, new = self.path("old", "lama"), self.path("new", "diperbaiki")
        other.ctl(*correct, old)
        later = self.path("later")
        other.ctl_json("export", "--to", later)
        other.ctl(*correct, new)
        self.assertEqual(other.ctl_json("import", "export", later)["appended"], 0)
        records = os.path.join(later, "tebo.records")
        os.truncate(records, os.path.getsize(records) // 2)
        cut = other.try_ctl("import", "export", later)
        self.assert_one_line_error(cut, "nothing was imported", "--incomplete", code=1)

    def test_a_greedy_office_is_refused_alone(self):
        """20 offices share a small disk. First the quota stops the greedy one, then what is reserved."""
        cluster, hub = self.cluster, self.cluster["hub"]
        hub.stop()
        hub.data = os.path.join(self.small_disk(320), "data")
        small = 'write_buffer = "4MiB"\n'
        self.configure("tebo", "bungo", more=small + QUOTA.format(log="*", quota="4MiB"))
        hub.start()
        modest = [f"kantor-{number}" for number in range(1, 20)]
        for log in ["rakus", *modest]:
            self.create("bungo" if log == "kantor-1" else "tebo", log)
        for log in ["rakus", *modest]:
            self.wait_state(log, "protected")

        def fill_until_refused():
            return wait_for("the greedy one to be refused", lambda: (
                lambda done: done.code != 0 and done)(self.append("rakus", 2 * MIB)), 120).err

        def check_others():
            for log in modest:
                self.assertEqual(self.append(log, 10_000).code, 0, log)
            wait_for("all other logs to be well", lambda: ["rakus"] == [
                log["log"] for log in cluster.ctl_json("hub", "status", node="hub") if log["severity"] != "ok"])

        self.assertIn("over its quota of 4MiB", fill_until_refused())
        check_others()
        self.reload("tebo", "bungo", more=small + '[[log]]\nid = "*"\nreserve = "4MiB"\n')
        wait_for("the greedy one to go on", lambda: self.append("rakus", 10).code == 0)
        self.assertIn("is reserved for other logs", fill_until_refused())
        check_others()
        self.assertEqual(self.links_lost("tebo") + self.links_lost("bungo"), 0)


if __name__ == "__main__":
    main()
