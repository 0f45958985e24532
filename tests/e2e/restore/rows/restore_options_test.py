#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: first
"""What a tired operator meets in a restore: owners, a time in the wrong zone, a repeated command, a damaged export."""
import datetime
import os
import pwd
import shutil

from cluster import main, program, run, wait_for
from documents_case import DocumentsCase, read

CANARY = ".kembar-canary"


def owners(root):
    """The users of a directory and of everything in it."""
    paths = [root] + [os.path.join(at, name) for at, folders, files in os.walk(root) for name in folders + files]
    return {pwd.getpwuid(os.stat(path).st_uid).pw_name for path in paths}


class RestoreOptionsTest(DocumentsCase):
    def setUp(self):
        super().setUp()
        self.cluster = self.start_cluster("tebo", "jambi")
        self.write("paket/1/a.pdf", b"the first bid")
        self.agent = self.start_agent(self.cluster, "canary_every_s = 1")
        self.identical(self.cluster)

    def restore(self, name, *options):
        return self.cluster.try_ctl("restore", "documents", "--to", self.path(name), *options)

    def test_owners(self):
        if os.geteuid() != 0:
            self.skipTest("only root can give files away")
        os.mkdir(self.path("prepared"))
        shutil.chown(self.path("prepared"), "daemon", "daemon")
        self.assertIn("belong to daemon:daemon", self.restore("prepared").err)
        self.assertEqual(owners(self.path("prepared")), {"daemon"})

        self.assertIn("--owner", self.restore("new").err)
        self.assertEqual(owners(self.path("new")), {"root"})
        self.assertEqual(self.restore("new", "--owner", "daemon:bin").code, 0)
        self.assertEqual(owners(self.path("new")), {"daemon"})
        self.assertEqual(os.stat(self.path("new/paket/1/a.pdf")).st_gid, pwd.getpwnam("bin").pw_gid)

        os.mkdir(self.path("shared"))
        self.path("shared/other", "not ours")
        self.assertEqual(self.restore("shared", "--owner", "daemon").code, 0)
        self.assertEqual([os.stat(self.path(path)).st_uid for path in ("shared", "shared/other")], [0, 0])
        self.assertEqual(owners(self.path("shared/paket")), {"daemon"})
        for wrong in ("siapa", "daemon:siapa", ":daemon"):
            self.assert_one_line_error(self.restore("never", "--owner", wrong), "--owner", "has no", code=2)
        self.assertFalse(os.path.exists(self.path("never")))

    def test_times(self):
        def restore(kind, as_of):
            where = ["--to", self.path("files")] if kind == "documents" else ["--dsn", "host=/nonexistent"]
            return run(program("kembarctl"), "--node", self.cluster.addresses, "restore", kind, *where,
                       "--as-of", as_of, env={"TZ": "UTC"})

        now = datetime.datetime.now(datetime.timezone.utc)
        watch = (now + datetime.timedelta(hours=7)).strftime("%F %T.%f")
        for kind in ("documents", "postgres"):
            self.assert_one_line_error(restore(kind, watch), "in the future", "UTC", code=2)
        self.assertFalse(os.path.exists(self.path("files")))
        for zone in ("+07", "+0700", " +07", "+07:00", " WIB"):
            done = restore("documents", watch + zone)
            self.assertEqual(done.code, 0, str(done))
            self.assertNotIn("time zone", done.err)
        self.assertEqual(read(self.path("files/paket/1/a.pdf")), b"the first bid")
        for without_zone in (now.strftime("%F %T.%f"), now.strftime("%F")):
            self.assertRegex(restore("documents", without_zone).err, "this machine's time zone, as .* UTC")

    def test_a_repeated_restore_renews_the_canary(self):
        def canaries():
            return [r["index"] for r in self.cluster.records() if r["item"] == f"document/{CANARY}"]

        first = wait_for("two canaries", lambda: (found := canaries())[1:] and found)[0]
        self.agent.terminate()
        self.assertEqual(self.restore("files", "--as-of", first).code, 0)
        older = read(self.path(f"files/{CANARY}"))
        for options in ([], ["--as-of", first]):
            done = self.restore("files", *options)
            self.assertEqual(done.code, 0, str(done))
            self.assertGreater(read(self.path(f"files/{CANARY}")), older)

    def flip(self, path, at):
        with open(path, "r+b") as file:
            byte = os.pread(file.fileno(), 1, at)[0]
            os.pwrite(file.fileno(), bytes([byte ^ 0x40]), at)

    def test_an_export_mends_its_copy(self):
        self.cluster.append("offer", "one billion")
        self.cluster.append("last", "unharmed")
        self.agent.terminate()
        self.cluster.wait_level()
        copy = self.path("copy")
        self.assertFalse(self.cluster.ctl_json("export", "--to", copy)["mended"])
        records, chunks, end = (f"{copy}/tebo.{kind}" for kind in ("records", "chunks", "end"))
        good = {path: read(path) for path in (records, chunks, end)}
        payload = good[records].index(b"one billion")
        for path, at in ((records, payload), (records, len(good[records]) - 1), (records, 0), (records, 2),
                         (chunks, 0), (end, 10)):
            self.flip(path, at)
            report = self.cluster.ctl_json("export", "--to", copy)
            self.assertEqual((report["mended"], report["missing_chunks"]), (path == records, 0), (path, at))
            self.assertEqual({path: read(path) for path in good}, good, (path, at))

        # A copy that nobody has touched is read only on request.
        self.assertEqual(self.cluster.ctl_json("export", "--to", copy)["read_whole"], report["read_whole"])
        self.assertIn("Everything was read again", self.cluster.ctl("export", "--to", copy, "--check-all").out)

        # A node with another history replaces nothing, however long its log is.
        other = self.start_cluster("tebo", "jambi")
        for number in range(report["records"]):
            other.append(f"item{number}", "other")
        self.flip(records, payload)
        damaged = read(records)
        self.assert_one_line_error(other.try_ctl("export", "--to", copy), "another history")
        self.assertEqual((read(records), read(end)), (damaged, good[end]))


if __name__ == "__main__":
    main()
