# SPDX-License-Identifier: Apache-2.0
"""Real S3 servers on loopback, for tests and benchmarks.

    server = start_s3(self)                      # in a test; start_s3(self, Radosgw) in the long tier
    server.make_bucket("arsip", lock=True)
    section = "[archive]\\n" + server.toml("arsip")

SeaweedFS and MinIO come from conda-forge by micromamba. Debian's radosgw is only unpacked, so that no service starts.
All are kept in KEMBAR_S3_SERVERS.
"""
import base64
import datetime
import fcntl
import glob
import hashlib
import hmac
import http.client
import json
import os
import re
import shutil
import subprocess
import tempfile
import unittest
import urllib.parse
import uuid
from xml.etree import ElementTree

from cluster import PATIENCE, die_with_parent, free_port, run, tail_of, wait_for

CACHE = os.environ.get("KEMBAR_S3_SERVERS", "/var/tmp/kembar-s3")
ACCESS_KEY = "KEMBARTESTKEY"
SECRET_KEY = "only/for+tests"
ADMIN_KEY = "KEMBARTESTADMIN"  # has the same secret


def _fetched(name, fetch):
    """The folder that `fetch` has filled, now or in an earlier run. Skips the test if that fails."""
    home = os.path.join(CACHE, name)
    whole = os.path.join(home, "whole")  # a fetch that was cut short is done again
    os.makedirs(CACHE, exist_ok=True)
    with open(home + ".lock", "w", encoding="utf-8") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not os.path.exists(whole):
            shutil.rmtree(home, ignore_errors=True)
            done = fetch(home)
            if done.code != 0:
                raise unittest.SkipTest(f"{name} cannot be fetched here, and {CACHE} has no copy: {done.err[-200:]}")
            with open(whole, "w", encoding="utf-8"):
                pass
    return home


def _from_conda_forge(name, package):
    return _fetched(name, lambda prefix: run(
        "timeout", "120", "micromamba", "create", "--yes", "--quiet", "--prefix", prefix, "--override-channels",
        "--channel", "conda-forge", package, seconds=150))


def _quoted(text, safe=""):
    return urllib.parse.quote(text, safe=safe)


class S3Server:
    """What all servers have in common. Requests are signed here, so they do not depend on Kembar's client."""

    BUCKET_MAKER = ACCESS_KEY

    def __init__(self, folder):
        self.folder = folder
        self.port = free_port()
        self.address = f"127.0.0.1:{self.port}"
        self.endpoint = f"http://{self.address}"
        self.log_path = os.path.join(folder, "server.log")
        self.secret_file = os.path.join(folder, "secret")
        self.processes = []
        os.makedirs(folder, exist_ok=True)
        with open(self.secret_file, "w", encoding="utf-8") as out:
            out.write(SECRET_KEY + "\n")

    def stop(self):
        """Kills the server. To take it away for a while, put a Proxy before it."""
        while self.processes:
            process = self.processes.pop()
            process.kill()
            process.wait()

    def settle(self):
        """SeaweedFS lets writes wait during its first 20 s. Call this if that would spoil a test or a measurement."""
        return self._wait_until_it_stores()

    def toml(self, bucket, endpoint=None):
        """The keys of [archive] or [blobs] that name this bucket."""
        return (f'endpoint = "{endpoint or self.endpoint}"\nbucket = "{bucket}"\naccess_key = "{ACCESS_KEY}"\n'
                f'secret_key_file = "{self.secret_file}"\n')

    def request(self, method, path, query=None, body=b"", headers=None, key=ACCESS_KEY):
        """One signed request. `path` is "BUCKET" or "BUCKET/KEY". Returns the status, the body and the headers."""
        now = datetime.datetime.now(datetime.timezone.utc).strftime("%Y%m%dT%H%M%SZ")
        sent = {"host": self.address, "x-amz-date": now, "x-amz-content-sha256": hashlib.sha256(body).hexdigest(),
                **{name.lower(): value for name, value in (headers or {}).items()}}
        if body:
            sent["content-md5"] = base64.b64encode(hashlib.md5(body).digest()).decode()
        target = "/" + _quoted(path, "/")
        asked = "&".join(f"{name}={_quoted(value)}" for name, value in sorted((query or {}).items()))
        names = ";".join(sorted(sent))
        canonical = "\n".join([method, target, asked, *(f"{name}:{sent[name]}" for name in sorted(sent)), "", names,
                               sent["x-amz-content-sha256"]])
        scope = f"{now[:8]}/us-east-1/s3/aws4_request"
        signature = ("AWS4" + SECRET_KEY).encode()
        for part in [*scope.split("/"),
                     f"AWS4-HMAC-SHA256\n{now}\n{scope}\n{hashlib.sha256(canonical.encode()).hexdigest()}"]:
            signature = hmac.digest(signature, part.encode(), "sha256")
        sent["authorization"] = (f"AWS4-HMAC-SHA256 Credential={key}/{scope}, SignedHeaders={names}, "
                                 f"Signature={signature.hex()}")
        connection = http.client.HTTPConnection("127.0.0.1", self.port, timeout=60 * PATIENCE)
        try:
            connection.request(method, target + "?" * bool(asked) + asked, body, sent)
            answer = connection.getresponse()
            return answer.status, answer.read(), answer.headers
        finally:
            connection.close()

    def make_bucket(self, name, lock=False):
        headers = {"x-amz-bucket-object-lock-enabled": "true"} if lock else {}
        status, body, _ = self.request("PUT", name, headers=headers, key=self.BUCKET_MAKER)
        assert status == 200, f"bucket {name}: {status} {body!r}"

    def versions(self, bucket, prefix=""):
        """(key, version, size) of all versions. Markers of deletions are left out."""
        found, query = [], {"versions": "", "prefix": prefix}
        while True:
            page = self._listing(bucket, query)
            found += [(one.findtext("{*}Key"), one.findtext("{*}VersionId"), int(one.findtext("{*}Size")))
                      for one in page.findall("{*}Version")]
            if page.findtext("{*}IsTruncated") != "true":
                return found
            query.update({"key-marker": page.findtext("{*}NextKeyMarker"),
                          "version-id-marker": page.findtext("{*}NextVersionIdMarker") or ""})

    def objects(self, bucket, prefix=""):
        """The size of each object, by its key."""
        found, query = {}, {"list-type": "2", "prefix": prefix}
        while True:
            page = self._listing(bucket, query)
            found.update({one.findtext("{*}Key"): int(one.findtext("{*}Size")) for one in page.findall("{*}Contents")})
            if page.findtext("{*}IsTruncated") != "true":
                return found
            query["continuation-token"] = page.findtext("{*}NextContinuationToken")

    def log_tail(self, lines=25):
        return tail_of(self.log_path, lines)

    def _listing(self, bucket, query):
        status, body, _ = self.request("GET", bucket, query)
        assert status == 200, f"list {bucket}: {status} {body!r}"
        return ElementTree.fromstring(body)

    def _spawn(self, *words, env=None):
        with open(self.log_path, "ab") as log:
            self.processes.append(subprocess.Popen(
                [str(word) for word in words], cwd=self.folder, stdin=subprocess.DEVNULL, stdout=log, stderr=log,
                preexec_fn=die_with_parent, env={"PATH": os.environ["PATH"], "HOME": self.folder, **(env or {})}))

    def _wait_until_it_stores(self):
        def stores():
            assert all(one.poll() is None for one in self.processes), f"the S3 server has ended:\n{self.log_tail()}"
            try:
                self.request("PUT", "ready", key=self.BUCKET_MAKER)
                return self.request("PUT", "ready/probe", body=bytes(100_000))[0] == 200
            except (OSError, http.client.HTTPException):
                return False

        wait_for("the S3 server to store an object", stores, 90, poll_s=0.2)
        return self


class SeaweedFS(S3Server):
    # Kembar's key is no administrator's: for that one, SeaweedFS makes a missing bucket without being asked.
    BUCKET_MAKER = ADMIN_KEY

    def __init__(self, folder):
        super().__init__(folder)
        self.ports = {f"{part}.port{kind}": self.port if (part, kind) == ("s3", "") else free_port()
                      for part in ("master", "volume", "filer", "s3") for kind in ("", ".grpc")}

    def stop(self):
        super().stop()
        for port in self.ports.values():
            for path in glob.glob(f"/tmp/seaweedfs-*-{port}.sock"):
                os.unlink(path)

    def start(self):
        home = _from_conda_forge("seaweedfs", "seaweedfs>=4.18")
        identities = os.path.join(self.folder, "s3.json")
        with open(identities, "w", encoding="utf-8") as out:
            json.dump({"identities": [
                {"name": key, "actions": actions, "credentials": [{"accessKey": key, "secretKey": SECRET_KEY}]}
                for key, actions in ((ADMIN_KEY, ["Admin"]), (ACCESS_KEY, ["Read", "Write", "List"]))]}, out)
        self._spawn(os.path.join(home, "bin", "weed"), "server", f"-dir={self.folder}", "-filer", "-s3",
                    f"-s3.config={identities}", "-ip=127.0.0.1", "-ip.bind=127.0.0.1", "-master.telemetry=false",
                    "-s3.port.iceberg=0", "-s3.iam=false", "-master.volumeSizeLimitMB=1024", "-volume.max=200",
                    "-volume.minFreeSpace=0", *(f"-{name}={port}" for name, port in self.ports.items()))
        return self._wait_until_it_stores()


class Minio(S3Server):
    """Kembar's key is that of its root user. It also answers for BUCKET.localhost."""

    SETTINGS = {"MINIO_ROOT_USER": ACCESS_KEY, "MINIO_ROOT_PASSWORD": SECRET_KEY, "MINIO_UPDATE": "off",
                "MINIO_BROWSER": "off", "MINIO_DOMAIN": "localhost"}

    @staticmethod
    def program():
        return os.path.join(_from_conda_forge("minio", "minio-server>=2025"), "bin", "minio")

    def start(self):
        self._spawn(self.program(), "server", "--address", self.address, os.path.join(self.folder, "objects"),
                    env=self.SETTINGS)
        return self._wait_until_it_stores()


# Unpacks the packages of Ceph, and those that they need and this machine lacks.
UNPACK_CEPH = r"""
set -e
mkdir -p "$1/debs/partial"
apt-get install --download-only --yes -qq --no-install-recommends -o Dir::Cache::archives="$1/debs" \
  -o Debug::NoLocking=true radosgw ceph-mon ceph-osd
for package in "$1"/debs/*.deb; do dpkg-deb --extract "$package" "$1"; done
rm -r "$1/debs"
test -x "$1/usr/bin/radosgw"
"""

CEPH_CONF = """[global]
fsid = {fsid}
mon host = v2:127.0.0.1:{mon_port}
public addr = 127.0.0.1
cluster addr = 127.0.0.1
ms bind msgr1 = false
auth cluster required = none
auth service required = none
auth client required = none
ms mon client mode = crc
run dir = {folder}
admin socket =
log file = {folder}/server.log
mon cluster log file = {folder}/server.log
crash dir = {folder}
mon data = {folder}/mon
mon data avail crit = 0
osd data = {folder}/osd
osd objectstore = memstore
memstore device bytes = 2147483648
osd class dir = {libraries}/rados-classes
erasure code dir = {libraries}/ceph/erasure-code
plugin dir = {libraries}/ceph
osd pool default size = 1
osd pool default pg num = 1
osd pool default pgp num = 1
osd crush chooseleaf type = 0
rgw data = {folder}
rgw frontends = beast endpoint=127.0.0.1:{port}
rgw thread pool size = 16
"""


class Radosgw(S3Server):
    """One monitor, one store in memory, and the gateway."""

    def start(self):
        home = _fetched("radosgw", lambda prefix: run("bash", "-c", UNPACK_CEPH, "-", prefix, seconds=300))
        libraries = os.path.dirname(glob.glob(f"{home}/usr/lib/*/rados-classes")[0])
        env = {"LD_LIBRARY_PATH": f"{libraries}:{libraries}/ceph:{libraries.replace('/usr/lib/', '/lib/')}",
               "CEPH_CONF": os.path.join(self.folder, "ceph.conf")}
        fsid, osd, mon_port = uuid.uuid4(), uuid.uuid4(), free_port()
        with open(env["CEPH_CONF"], "w", encoding="utf-8") as out:
            out.write(CEPH_CONF.format(fsid=fsid, mon_port=mon_port, folder=self.folder, libraries=libraries,
                                       port=self.port))
        open_door = ["--ms-mon-client-mode=crc", "--auth-client-required=none"]

        def ceph(name, *words):
            done = run(f"{home}/usr/bin/{name}", *words, env=env, seconds=120)
            assert done.code == 0, f"{done}\n{self.log_tail()}"

        monitors = os.path.join(self.folder, "monmap")
        os.mkdir(os.path.join(self.folder, "osd"))
        ceph("monmaptool", "--create", "--fsid", fsid, "--addv", "a", f"[v2:127.0.0.1:{mon_port}]", monitors)
        ceph("ceph-mon", "--mkfs", "-i", "a", "--monmap", monitors)
        self._spawn(f"{home}/usr/bin/ceph-mon", "-f", "-i", "a", env=env)
        python = {"PYTHONPATH": f"{home}/usr/lib/python3/dist-packages"}
        done = run("/usr/bin/python3", "-B", f"{home}/usr/bin/ceph", "osd", "new", osd, env={**env, **python})
        assert done.code == 0 and re.fullmatch(r"0\s*", done.out), f"{done}\n{self.log_tail()}"
        ceph("ceph-osd", "--mkfs", "-i", "0", "--osd-uuid", osd, "--no-mon-config")
        self._spawn(f"{home}/usr/bin/ceph-osd", "-f", "-i", "0", "--no-mon-config", env=env)
        ceph("radosgw-admin", *open_door, "user", "create", "--uid=kembar", "--display-name=kembar",
             f"--access-key={ACCESS_KEY}", f"--secret={SECRET_KEY}")
        self._spawn(f"{home}/usr/bin/radosgw", "-f", *open_door, env=env)
        return self._wait_until_it_stores()


def start_s3(test, kind=SeaweedFS):
    """Starts a server that ends with this test. Given a test's class, it ends with the last test of that class."""
    at_end = test.addClassCleanup if isinstance(test, type) else test.addCleanup
    folder = tempfile.mkdtemp(prefix="kembar-s3-")
    at_end(shutil.rmtree, folder, ignore_errors=True)
    server = kind(folder)
    at_end(server.stop)
    return server.start()
