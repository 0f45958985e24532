#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Makes the frozen example of a release, with that release's own programs. Run it once, when a commit is released.

Usage: PYTHONPATH=tests/harness unshare --uts sh -c 'hostname tebo && tests/formats/freeze.py COMMIT'

It writes COMMIT.tar.xz and COMMIT.json beside this file. The archive has the data directories and configurations of
both sites, the agent's files, the imported files and an export. The JSON file has what the programs said about them.
"""
import json
import os
import sys
import tarfile
import tempfile

from cluster import Cluster
from history import Office
from pg_server import PgServer
from releases import programs_of, using

HERE = os.path.dirname(os.path.abspath(__file__))
FOLDER = "/srv/office"  # stands for the example's folder in its configurations


def play(cluster, server):
    office = Office(cluster, server)
    try:
        cluster.configure()
        cluster.start()
        cluster.create_log("tebo")
        office.play()
        office.agent.terminate()
        office.fill_warm_directory()
        described = office.describe()
        if "export" in cluster.ctl("--help").out.split():
            cluster.ctl("export", "--to", os.path.join(cluster.folder, "export"))
        cluster["jambi"].terminate()
        cluster["tebo"].kill9()  # so that one directory must be recovered
    finally:
        office.agent.stop()
        cluster.stop()
    return described


def pack(folder, archive):
    def plain(entry):
        entry.uid, entry.gid, entry.uname, entry.gname = 0, 0, "", ""
        return None if os.path.basename(entry.name) in ("kembard.log", "kembar-agent.log", "append.bin") else entry

    for site in os.listdir(folder):
        for name in ("kembard.toml", "kembar-agent.toml"):
            if os.path.exists(path := os.path.join(folder, site, name)):
                with open(path, encoding="utf-8") as file:
                    text = file.read()
                with open(path, "w", encoding="utf-8") as file:
                    file.write(text.replace(folder, FOLDER))
    with tarfile.open(archive, "w:xz") as out:
        out.add(folder, arcname=".", filter=plain)


def main():
    commit = sys.argv[1]
    server = PgServer().start()
    try:
        with tempfile.TemporaryDirectory(prefix="kembar-") as folder, using(programs_of(commit)):
            described = play(Cluster(folder, ("tebo", "jambi")), server)
            pack(folder, os.path.join(HERE, f"{commit}.tar.xz"))
    finally:
        server.destroy()
    with open(os.path.join(HERE, f"{commit}.json"), "w", encoding="utf-8") as file:
        file.write("{\n" + ",\n".join(f'"{key}": {json.dumps(value)}' for key, value in described.items()) + "\n}\n")


if __name__ == "__main__":
    main()
