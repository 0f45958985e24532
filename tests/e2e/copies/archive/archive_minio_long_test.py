#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
"""The archive on MinIO: the tests of every server, an archive of format 1, a bad object, and buckets by host name."""
import datetime
import os
import tarfile

import archive_case
from cluster import SOURCE, main
from documents_case import read
from s3_faults import Faults
from s3_servers import Minio


def setUpModule():
    archive_case.share_server(Minio)


class OfficeTest(archive_case.OfficeFromArchive):
    pass


class LocksTest(archive_case.LocksOfArchive):
    def behind_faults(self):
        archive, front = self.new_archive(), Faults(self.s3)
        self.addCleanup(front.stop)
        archive.place = self.s3.toml(self.bucket, f"http://localhost:{front.server_port}")
        archive.configure("lock_days = 2")
        return archive, front

    def test_format_1_goes_on_and_doctor_says_how_it_becomes_safe(self):
        archive = self.new_archive()
        until = (datetime.datetime.now(datetime.timezone.utc) + datetime.timedelta(days=2)).strftime("%FT%TZ")
        lock = {"x-amz-object-lock-mode": "COMPLIANCE", "x-amz-object-lock-retain-until-date": until}
        with tarfile.open(os.path.join(SOURCE, "tests", "formats", "archive-1.tar.xz")) as example:
            example.extractall(self.path("old"))
            keys = [one.name.split("disk/")[1] for one in example if one.isfile() and "disk/" in one.name]
        self.path(archive.key, read(self.path("old/archive.key")))
        for key in keys:
            self.s3.request("PUT", f"{self.bucket}/{key}", body=read(self.path(f"old/disk/{key}")), headers=lock)
        archive.type("restore", "--to", self.path("copy"))
        cluster = archive_case.start_from_copy(self, self.path("copy"))
        later = archive.run(cluster)
        self.assertTrue(later["renewed"] and 0 < later["new_records"] < later["records"], later)
        self.assertIn("--from-step 1", str(self.doctor(archive).json()["notes"]))

        again = archive.run(cluster, "--from-step", "1")
        self.assertEqual(self.doctor(archive).json()["notes"], [])
        self.assertEqual(archive.type("restore", "--to", self.path("both")).json()["root"], again["root"])
        self.cover(key for key, _ in self.contents())
        self.assertEqual(self.s3.versions(self.bucket, "kembar/"), [], "MinIO hides folders")
        self.assertEqual(archive.type("restore", "--to", self.path("hidden")).json()["root"], again["root"])

    def test_a_bad_pack_is_named_and_all_other_locks_are_renewed(self):
        cluster = self.start_cluster("tebo", "jambi")
        archive, front = self.behind_faults()
        for number in range(3):
            self.assertEqual(cluster.append(f"row-{number}", "isi").code, 0)
            archive.run(cluster)
        genuine = self.contents()
        bad = next(key for key, _ in genuine if "_packs_0000000002_" in key)
        front.faults = {bad: "bad-object"}
        archive.configure("lock_days = 30")
        failed = archive.type("run", cluster=cluster, code=1)
        self.assertRegex(failed.err, f"{bad[:40]}.*--from-step 2")
        self.assertEqual([key for key, version in genuine if self.locked_days(key, version) != 30], [bad])
        front.met.clear()
        repaired = archive.run(cluster, "--from-step", "2", "--past-damage")
        self.assertEqual((repaired["renewed"], repaired["left_steps_not_renewed"]), (True, 1))
        renewed = [path for method, path in front.met if method == "PUT" and "retention" in path and "_000" in path]
        self.assertEqual(len(renewed), 2, "the first run has kept its progress")

    def test_a_bucket_is_addressed_by_host_name(self):
        """github.com/peak/s5cmd/issues/518 quotes how Alibaba OSS refuses a bucket in the path."""
        cluster = self.start_cluster("tebo", "jambi")
        archive, front = self.behind_faults()
        front.wants_host = True
        root = archive.run(cluster)["root"]
        self.assertEqual(sum(count for (_, path), count in front.met.items() if self.bucket in path), 1)
        front.met.clear()
        archive.configure("lock_days = 2\nbucket_in_host = true")
        self.assertEqual(archive.type("restore", "--to", self.path("copy")).json()["root"], root)
        self.assertEqual([path for _, path in front.met if self.bucket in path], [])


if __name__ == "__main__":
    main()
