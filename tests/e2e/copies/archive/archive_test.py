#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: first
"""The archive on a disk: its key, its part in the verdict, an interrupted run, damage, and two histories."""
import glob
import os
import shlex
import shutil
import signal

from archive_case import Archive
from cluster import main, program, run, wait_for
from documents_case import DocumentsCase, read, snapshot
from interfaces import assert_keys_kept
from printed import RUNBOOK, printed
from waits import wait_safe, wait_status

# The program is killed when the head of its first step has got its name.
KILLED_AFTER_A_STEP = r"""
#include <dlfcn.h>
#include <csignal>
#include <cstring>
extern "C" int rename(const char* from, const char* to) noexcept {
  static const auto real = reinterpret_cast<int (*)(const char*, const char*)>(dlsym(RTLD_NEXT, "rename"));
  const int result = real(from, to);
  if (result == 0 && std::strstr(to, "_heads_") != nullptr) std::raise(SIGKILL);
  return result;
}
"""


class DiskTest(DocumentsCase):
    def setUp(self):
        super().setUp()
        self.cluster = self.start_cluster("tebo", "jambi")
        self.disk = self.path("disk")
        os.mkdir(self.disk)
        self.archive = Archive(self.path("etc"), f'directory = "{self.disk}"\n').make_key()

    def objects(self, kind):
        return sorted(glob.glob(f"{self.disk}/kembar_*_{kind}_*"))

    def wait_archive_alarms(self, *ids):
        """At both sites, and in the evidence."""
        status = wait_status(self.cluster.status, f"the alarms {ids}", lambda seen: [
            (alarm["id"], sorted(alarm["nodes"])) for alarm in seen["alarms"] if "archive" in alarm["id"]
        ] == [(one, ["jambi", "tebo"]) for one in ids])
        evidence = [one["ok"] for one in status["evidence"] if one["name"].startswith("archive/")]
        if ids:
            self.assertEqual((evidence, status["safe"]), ([False], False))
        return evidence

    def test_a_key_is_never_overwritten_and_mistakes_are_found(self):
        paper = read(self.archive.key).decode()
        self.assertEqual(os.stat(self.archive.key).st_mode & 0o777, 0o600)
        self.assert_one_line_error(self.cluster.try_ctl("archive", "key", "--to", self.archive.key), "never")
        self.assertEqual(read(self.archive.key).decode(), paper)
        self.archive.run(self.cluster)
        target = ["restore", "--to", self.path("copy")]
        self.assert_one_line_error(self.archive.type(*target, "--log", "bungo", code=1), "--log: tebo")
        self.path(self.archive.key, paper[:-2] + ("A" if paper[-2] != "A" else "B"))
        self.assert_one_line_error(self.archive.type(*target, code=1), "line 4")
        os.unlink(self.archive.key)
        self.assert_one_line_error(self.archive.make_key().type(*target, code=1), "no archive with the key")
        self.assertFalse(os.path.exists(self.path("copy")))

    def test_each_log_has_an_archive_of_its_own(self):
        tebo, jambi = self.cluster
        self.cluster.ctl("log", "create", "bungo", "--primary", f"jambi={jambi.address}", "--mirror",
                         f"tebo={tebo.address}")
        wait_for("the second log", lambda: self.cluster.try_ctl("--log", "bungo", "append", "--package", "p/1",
                                                                "--item", "a", "--file", self.path("a", "a")).code == 0)
        roots = {one["log"]: one["root"] for one in self.archive.type("run", cluster=self.cluster).json()["logs"]}
        self.assertEqual(roots.keys(), {"bungo", "tebo"})
        objects = self.objects("heads") + self.objects("packs")
        one, other = {os.path.basename(path).split("_")[1] for path in objects}
        for path in objects:
            shutil.copy(path, path.replace(one, other) if one in path else path.replace(other, one))
        target = ["restore", "--to", self.path("copy")]
        self.assert_one_line_error(self.archive.type(*target, code=1), "--log: bungo, tebo")
        for log, root in roots.items():
            self.assertEqual(self.archive.type(*target, "--log", log).json()["root"], root)

    def test_an_overdue_archive_is_not_safe(self):
        self.assertEqual(self.cluster.append("a", "isi").code, 0)
        os.rmdir(self.disk)
        self.archive.type("run", cluster=self.cluster, code=1)
        self.wait_archive_alarms("archive-fails")
        os.mkdir(self.disk)
        self.archive.run(self.cluster)
        self.assertEqual(self.wait_archive_alarms(), [True])
        wait_safe(self.cluster.status, 60)
        self.archive.configure("overdue_s = 1")
        self.archive.run(self.cluster)
        self.cluster["jambi"].kill9()
        self.cluster.start("jambi")
        self.wait_archive_alarms("archive-late")
        self.assertNotEqual(self.cluster.try_ctl("check").code, 0)
        self.cluster.ctl("--yes", *shlex.split(printed(RUNBOOK, "sudo kembarctl archive give-up"))[2:])
        self.assertEqual(self.wait_archive_alarms(), [])

    def test_a_killed_run_continues_and_damage_is_written_again(self):
        agent = self.start_agent(self.cluster)
        large = self.content(70_000_000)
        self.write("paket/1/gambar.zip", large)
        self.identical(self.cluster)
        killed = run(*self.archive.words("run", cluster=self.cluster), env=self.preloaded(KILLED_AFTER_A_STEP))
        self.assertEqual((killed.code, len(self.objects("heads"))), (-signal.SIGKILL, 1), str(killed))
        # The records of the first step name parts that were still to come.
        unfinished = self.archive.type("verify", code=1).json()["logs"][0]
        self.assertEqual((unfinished["intact"], unfinished["complete"]), (True, False))
        # A step has 32 MiB.
        self.assertLess(self.archive.run(self.cluster)["bytes"], len(large) - 30_000_000)
        self.write("paket/2/salinan.zip", large[:3 << 20])
        self.identical(self.cluster)
        agent.stop()
        self.assertLess(self.archive.run(self.cluster)["bytes"], 500_000, "these chunks are archived already")

        for pack in glob.glob(f"{self.disk}/kembar_*_packs_0000000003_*"):
            self.path(pack, read(pack)[:-1])
        copy = self.path("copy")
        self.assertFalse(self.archive.type("restore", "--to", self.path("part"), code=1).json()["complete"])
        self.assertIn("--from-step 3", self.archive.type("verify", cluster=self.cluster, code=1).err)
        self.wait_archive_alarms("archive-damaged")
        advised = shlex.split(printed(RUNBOOK, "sudo kembarctl archive run"))[2:]
        self.assertIn("--from-step 3", self.cluster.try_ctl(*advised, "--config", self.archive.config).err)
        self.archive.run(self.cluster, "--from-step", "3")
        self.wait_archive_alarms()
        self.archive.type("restore", "--to", copy)
        self.cluster.stop()
        node = self.cluster["jambi"]
        node.wipe()
        self.assertEqual(run(program("kembard"), "--config", node.config_path, "--restore", copy).code, 0)
        node.start()
        self.assertEqual(snapshot(self.restore_documents(self.cluster)[0]), snapshot(self.uploads))

    def test_a_failover_with_loss_makes_two_histories(self):
        tebo, jambi = self.cluster
        self.archive.run(self.cluster)
        self.cluster.wait_level()
        jambi.kill9()
        shutil.copytree(jambi.data, self.path("earlier"))
        jambi.start()
        self.assertEqual(self.cluster.append("penawaran", "hilang").code, 0)
        old = self.archive.run(self.cluster)
        self.cluster.stop()
        jambi.wipe()
        shutil.copytree(self.path("earlier"), jambi.data)
        jambi.start()
        self.cluster.failover("jambi", "tebo", options=["--accept-loss"])
        tebo.wipe()
        tebo.start()
        self.cluster.wait_level()
        before = self.objects("heads")
        self.assertIn("--new-history", self.archive.type("run", cluster=self.cluster, code=1).err)
        self.assertEqual(self.objects("heads"), before)
        self.wait_archive_alarms("archive-damaged")
        new = self.archive.run(self.cluster, "--new-history", "--reason", "banjir di Tebo")
        self.wait_archive_alarms()
        self.archive.type("verify")
        refused = self.archive.type("restore", "--to", self.path("copy"), code=1).json()
        self.assertFalse(os.path.exists(self.path("copy")))
        because = {one["history"]: one["left_because"] for one in refused["histories"]}
        assert_keys_kept("histories", "archive restore", refused)
        self.assertEqual(because.keys(), {old["history"], new["history"]})
        self.assertIn("banjir di Tebo", because[old["history"]])
        for one in (old, new):
            restored = self.archive.type("restore", "--to", self.path(one["history"]), "--history", one["history"])
            self.assertEqual(restored.json()["root"], one["root"])


if __name__ == "__main__":
    main()
