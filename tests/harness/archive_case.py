# SPDX-License-Identifier: Apache-2.0
"""Common parts of the tests about the archive, and the two tests that run on each kind of S3 server."""
import datetime
import glob
import os
import re
import shutil
import types
import unittest
import uuid

from cluster import program, run
from documents_case import DocumentsCase, read
from s3_servers import start_s3
from takeover_case import TakeoverCase
from waits import wait_initial_sync, wait_recorded


class Archive:
    """A folder with archive.toml and a key, as /etc/kembar has them."""

    def __init__(self, folder, place):
        os.makedirs(folder)
        self.folder, self.place = folder, place
        self.config, self.key = os.path.join(folder, "archive.toml"), os.path.join(folder, "archive.key")
        self.configure()

    def configure(self, more=""):
        with open(self.config, "w", encoding="utf-8") as out:
            out.write(f'[archive]\n{self.place}key_file = "archive.key"\n{more}\n')

    def make_key(self):
        done = run(program("kembarctl"), "archive", "key", "--to", self.key)
        assert done.code == 0, str(done)
        return self

    def words(self, command, *more, cluster=None):
        nodes = ["--node", cluster.addresses] if cluster else []
        return [program("kembarctl"), *nodes, "--output", "json", "archive", command, "--config", self.config, *more]

    def type(self, command, *more, cluster=None, code=0):
        done = run(*self.words(command, *more, cluster=cluster), seconds=180)
        assert done.code == code, str(done)
        return done

    def run(self, cluster, *more):
        return self.type("run", *more, cluster=cluster).json()["logs"][0]


def start_from_copy(test, copy):
    """Makes tebo the only site of the log that was restored into `copy`, and appends a record."""
    cluster = test.make_cluster("tebo", "jambi")
    done = run(program("kembard"), "--config", cluster["tebo"].config_path, "--restore", copy)
    test.assertEqual(done.code, 0, str(done))
    cluster.start("tebo")
    cluster.failover("tebo", "jambi", options=["--accept-loss"])
    test.assertEqual(cluster.append("baru", "isi").code, 0)
    return cluster


def share_server(kind):
    """For setUpModule: one server for all tests. Tests without a bucket run while it warms up."""
    WithBucket.s3 = start_s3(types.SimpleNamespace(addCleanup=unittest.addModuleCleanup), kind)


class WithBucket:
    s3 = None

    def new_archive(self, name="etc", lock=True):
        self.bucket = f"arsip-{uuid.uuid4().hex[:8]}"
        self.s3.make_bucket(self.bucket, lock=lock)
        return Archive(self.path(name), self.s3.toml(self.bucket)).make_key()

    def send(self, method, key, version=None, body=b"", **query):
        if version:
            query["versionId"] = version
        return self.s3.request(method, f"{self.bucket}/{key}", query, body)[:2]

    def cover(self, keys):
        """Adds an object with the name of each folder, and of each beginning that could be taken for one. MinIO lists
        nothing below A/ while an object A exists, and calls that intended: github.com/minio/minio/issues/20167."""
        for name in sorted({key[:found.start()] for key in keys for found in re.finditer("[/_]", key)}, reverse=True):
            self.assertEqual(self.send("PUT", name, body=b"x")[0], 200)

    def contents(self):
        """The bytes of the steps' objects, by key and version."""
        found = {}
        for key, version, _ in self.s3.versions(self.bucket):
            if re.search("[/_](heads|packs)[/_]", key):
                status, found[key, version] = self.send("GET", key, version)
                self.assertEqual(status, 200, key)
        return found


class OfficeFromArchive(WithBucket, TakeoverCase):
    def attack(self, genuine):
        """Does all that the bucket's own key allows."""
        forger = self.make_forger()
        forger.append("penawaran", "palsu " * 1000)
        Archive(self.path("forger"), self.s3.toml(self.bucket)).make_key().run(forger)
        forger.stop()
        forged = {name: body for name, body in self.contents().items() if name not in genuine}
        self.assertTrue(forged)
        folder = next(iter(genuine))[0].split("_")[1]
        for (key, _), body in [*forged.items(), *genuine.items()]:
            _, _, kind, name = key.split("_", 3)
            for number in (name[:10], "0000000099"):
                self.assertEqual(self.send("PUT", f"kembar_{folder}_{kind}_{number}{name[10:]}", body=body)[0], 200)
        self.cover(key for key, _ in genuine)
        bodies = list(genuine.values())
        for place, (key, version) in enumerate(genuine):
            for body in (bodies[place - 1], self.random.randbytes(len(bodies[place]))):
                self.assertEqual(self.send("PUT", key, body=body)[0], 200)
            self.assertIn(self.send("DELETE", key, version)[0], (400, 403))
        for key in self.s3.objects(self.bucket):
            self.assertEqual(self.send("DELETE", key)[0], 204)
        self.assertEqual(self.s3.objects(self.bucket), {})

    def make_forger(self):
        """Another log of the same name. Its node has a certificate that the tests' operator trusts."""
        forger = type(self.cluster)(self.path("forger-site"), ("tebo", "jambi"))
        self.clusters.append(forger)
        for node in forger:
            node.tls = self.cluster[node.name].tls
        forger.configure()
        forger.start()
        forger.create_log("tebo")
        return forger

    def test_the_office_comes_back_from_the_bucket_and_the_paper(self):
        archive = self.new_archive()
        archive.run(self.cluster)
        self.store_bid(self.tebo)
        wait_recorded(self.tebo)
        wait_initial_sync(self.cluster)
        self.cluster.wait_level()
        last = archive.run(self.cluster, "--at", "jambi")
        self.assertEqual(last["signed_records"], last["records"])
        sums, records = self.tebo.sums(), self.cluster.records()[:last["records"]]

        genuine = self.contents()
        secrets = [b"Jalan 200", b"Penawaran", b"penawaran.pdf", b"public.paket", b"of another user", b"tebo.go.id"]
        secrets += [read(path)[:32] for path in glob.glob(f"{self.tebo.dir}/paket/*/**/*.pdf", recursive=True)]
        names = " ".join(key for key, _ in genuine)
        for secret in secrets:
            self.assertFalse(any(secret in body for body in genuine.values()), secret)
        for word in ["tebo", *(entry[3][:12] for entry in sums[2].values() if entry[3])]:
            self.assertNotIn(word, names)

        paper = read(archive.key).decode()
        self.lose(self.tebo)
        self.cluster["jambi"].kill9()
        for node in self.cluster:
            node.wipe()
        self.tebo.server.stop()
        for folder in (self.tebo.dir, archive.folder):
            shutil.rmtree(folder)
        self.attack(genuine)

        typed = Archive(self.path("new-server"), self.s3.toml(self.bucket))
        self.path(typed.key, paper.lower().replace(" ", "").replace("0", "o"))
        copy = self.path("copy")
        restored = typed.type("restore", "--to", copy).json()
        self.assertEqual((restored["root"], restored["signed_records"]), (last["root"], last["records"]))
        self.assertTrue(typed.type("verify").json()["logs"][0]["intact"])
        node = self.cluster["jambi"]
        filled = run(program("kembard"), "--config", node.config_path, "--restore", copy)
        self.assertEqual(filled.code, 0, str(filled))
        node.start()
        self.take_over(self.jambi, "--without", "tebo", "--accept-loss", "--emergency")
        self.assert_has(self.jambi, sums)
        self.assertEqual(self.cluster.records()[:len(records)], records)
        self.assertEqual(typed.run(self.cluster)["unsigned_records"], 0, "the same archive goes on")


class LocksOfArchive(WithBucket, DocumentsCase):
    def locked_days(self, key, version):
        status, body = self.send("GET", key, version, retention="")
        self.assertEqual(status, 200, body)
        self.assertIn(b">COMPLIANCE<", body)
        until = datetime.datetime.fromisoformat(body.decode().split("<RetainUntilDate>")[1][:19] + "+00:00")
        return round((until - datetime.datetime.now(datetime.timezone.utc)) / datetime.timedelta(days=1))

    def doctor(self, archive):
        return run(program("kembarctl"), "--output", "json", "doctor", "--dir", archive.folder)

    def test_locks_are_proven_and_renewed(self):
        cluster = self.start_cluster("tebo", "jambi")
        unlocked = self.new_archive("unlocked", lock=False)
        refused = self.doctor(unlocked)
        self.assertEqual((refused.code, [fault["what"] for fault in refused.json()["faults"]]), (1, ["object lock"]))
        unlocked.type("run", cluster=cluster, code=1)

        archive = self.new_archive()
        archive.configure("lock_days = 2")
        self.assertIn("not been written", self.doctor(archive).json()["notes"][0]["warning"])
        self.assertGreater(archive.run(cluster)["sampled_steps"], 0)
        healthy = self.doctor(archive)
        self.assertEqual((healthy.code, healthy.json()["notes"]), (0, []), str(healthy))
        genuine = self.contents()
        self.assertEqual({self.locked_days(*name) for name in genuine}, {2})
        for key, _ in genuine:
            self.send("PUT", key, body=b"rubbish")
            self.send("DELETE", key)
        # Two days are less than three quarters of these thirty, so the locks are due.
        archive.configure("lock_days = 30")
        self.assertTrue(archive.run(cluster)["renewed"])
        self.assertEqual({self.locked_days(*name) for name in genuine}, {30})
        again = archive.run(cluster)
        self.assertEqual((again["renewed"], again["steps"]), (False, 0), "its own reports are no news")
        archive.type("verify")
