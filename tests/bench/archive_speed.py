# SPDX-License-Identifier: Apache-2.0
"""`kembar-bench archive`: how fast the archive is written and restored, beside restic on the same S3 server.

Both get the same files of random bytes. restic reads them from a directory, and Kembar from a node. Each restore
includes the sync of what it has written."""
import contextlib
import os
import shutil
import statistics
import subprocess
import tempfile
import time
from argparse import Namespace
from typing import Any

from cluster import Agent, program, wait_for
from compare import start_pair
from measure import wait_at_rest, write_files
from s3_servers import ACCESS_KEY, SECRET_KEY, SeaweedFS

Timed = tuple[float, int]  # seconds, and the most memory in bytes


def timed(*command: str, env: dict[str, str] | None = None) -> Timed:
    os.sync()
    began = time.monotonic()
    with tempfile.TemporaryFile("w+") as said:
        process = subprocess.Popen(command, stdout=said, stderr=said, env={**os.environ, **(env or {})})
        _, status, usage = os.wait4(process.pid, 0)
        process.returncode = os.waitstatus_to_exitcode(status)
        said.seek(0)
        assert process.returncode == 0, f"{command[0]} failed: {said.read()[-800:]}"
    os.sync()
    return time.monotonic() - began, usage.ru_maxrss * 1024


def with_restic(server: SeaweedFS, bucket: str, source: str, target: str) -> tuple[Timed, Timed]:
    server.make_bucket(bucket)
    env = {"AWS_ACCESS_KEY_ID": ACCESS_KEY, "AWS_SECRET_ACCESS_KEY": SECRET_KEY, "AWS_DEFAULT_REGION": "us-east-1",
           "RESTIC_PASSWORD": "bench"}
    restic = ["restic", "--quiet", "--no-cache", "--repo", f"s3:{server.endpoint}/{bucket}"]
    timed(*restic, "init", env=env)
    return timed(*restic, "backup", source, env=env), timed(*restic, "restore", "latest", "--target", target, env=env)


def with_kembar(server: SeaweedFS, bucket: str, nodes: str, target: str) -> tuple[Timed, Timed]:
    server.make_bucket(bucket, lock=True)
    config = os.path.join(server.folder, f"{bucket}.toml")
    with open(config, "w", encoding="utf-8") as out:
        out.write(f'[archive]\n{server.toml(bucket)}key_file = "{bucket}.key"\nlock_days = 1\n')
    command = [program("kembarctl"), "archive"]
    timed(*command, "key", "--to", os.path.join(server.folder, f"{bucket}.key"))
    return (timed(*command, "run", "--config", config, "--node", nodes),
            timed(*command, "restore", "--config", config, "--to", target))


def archive(args: Namespace) -> list[dict[str, Any]]:
    assert shutil.which("restic"), "restic is not installed"
    tempfile.tempdir = args.dir
    with contextlib.ExitStack() as stack:
        folder = stack.enter_context(tempfile.TemporaryDirectory(prefix="kembar-bench-"))
        source, target = os.path.join(folder, "uploads"), os.path.join(folder, "restored")
        write_files(source, args.files, args.bytes)
        server = SeaweedFS(os.path.join(folder, "s3"))
        stack.callback(server.stop)
        server.start()
        cluster, _ = start_pair(stack)
        agent = Agent("bench", os.path.join(folder, "agent"))
        stack.callback(agent.stop)
        agent.write_sections(cluster, f'[documents]\nname = "bench"\ndir = "{source}"\nsettle_ms = 200\n'
                                      'canary_every_s = 0\n').start()
        wait_for("the documents", lambda: agent.metric("kembar_agent_documents_files") == args.files, 3600)
        agent.stop()
        wait_at_rest(cluster)
        server.settle()
        rounds: dict[str, list[tuple[Timed, Timed]]] = {"restic": [], "Kembar": []}
        for number in range(args.rounds):
            rounds["restic"].append(with_restic(server, f"restic-{number}", source, target))
            shutil.rmtree(target)
            rounds["Kembar"].append(with_kembar(server, f"kembar-{number}", cluster.addresses, target))
            restored = sum(entry.stat().st_size for entry in os.scandir(target))
            assert restored > args.bytes, f"only {restored} bytes were restored"
            shutil.rmtree(target)
    rows = []
    for part, done in enumerate(("written", "restored")):
        speed = {by: args.bytes / 1e6 / statistics.median(one[part][0] for one in rounds[by]) for by in rounds}
        memory = {by: max(one[part][1] for one in rounds[by]) / 1e6 for by in rounds}
        for what, values, unit in ((f"{args.bytes / 1e6:g} MB {done}", speed, "MB/s"),
                                   (f"most memory while it is {done}", memory, "MB")):
            rows += [{"what": what, "by": by, "value": round(value), "unit": unit,
                      "ratio": round(value / values["restic"], 2)} for by, value in values.items()]
    return rows
