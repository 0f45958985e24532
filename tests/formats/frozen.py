# SPDX-License-Identifier: Apache-2.0
"""Unpacks the frozen example of a release (freeze.py), so that today's programs can open it."""
import hashlib
import json
import os
import re
import tarfile

from cluster import Cluster, free_port, program, run
from freeze import FOLDER, HERE


def unpack(test, commit):
    """Returns the cluster, which does not run yet, and what the release said about it."""
    return unpack_sites(test, commit), json.loads(read(os.path.join(HERE, f"{commit}.json")))


def unpack_sites(test, name):
    """The configurations stay as the release read them, except for the folder and the ports."""
    cluster = Cluster(os.path.join(test.folder, f"example{len(test.clusters)}"), ("tebo", "jambi"))
    test.clusters.append(cluster)
    with tarfile.open(os.path.join(HERE, f"{name}.tar.xz")) as archive:
        archive.extractall(cluster.folder)
    ports = {}
    for node in cluster:
        listen, http = re.findall(r'^(?:listen|http) = "127.0.0.1:(\d+)"', read(node.config_path), re.M)
        ports.update({listen: node.port, http: node.http_port})
    for path in configurations(cluster):
        text = re.sub(r"(?<=127\.0\.0\.1:)\d+", lambda old: str(ports.setdefault(old[0], free_port())), read(path))
        with open(path, "w", encoding="utf-8") as file:
            file.write(text.replace(FOLDER, cluster.folder))
    return cluster


def without_new_keys(now, then):
    """A later release may add keys to an answer, at any depth."""
    if isinstance(now, dict) and isinstance(then, dict):
        return {key: without_new_keys(now[key], then[key]) for key in now if key in then}
    if isinstance(now, list) and isinstance(then, list) and len(now) == len(then):
        return list(map(without_new_keys, now, then))
    return now


def configurations(cluster):
    paths = [os.path.join(cluster.folder, site, name)
             for site in sorted(os.listdir(cluster.folder)) for name in ("kembard.toml", "kembar-agent.toml")]
    return [path for path in paths if os.path.exists(path)]


def read(path):
    with open(path, encoding="utf-8") as file:
        return file.read()


def kembard(node, *options, before=()):
    return run(*before, program("kembard"), "--config", node.config_path, *options)


def contents(folder):
    """The digest of each file below a folder."""
    digests = {}
    for inner, _, names in os.walk(folder):
        for name in names:
            with open(os.path.join(inner, name), "rb") as file:
                digests[os.path.relpath(file.name, folder)] = hashlib.file_digest(file, "sha256").hexdigest()
    return digests


def root_of(migration):
    """The Merkle root that `kembard --migrate` has printed."""
    return re.search(r"Merkle root (\w+)", migration.out)[1]
