#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Reads every source file of the product with clang: each by itself, or together with its
neighbours under clang-tidy, which is much faster than one by one.

Usage: lint.py alone|tidy BUILD_DIR [JOBS]. BUILD_DIR is a build by clang that is complete,
because its precompiled headers are used. Prints what was found; exit status 1 if there was
anything. What passed is not read again while no source file has changed.
"""
import concurrent.futures
import hashlib
import json
import os
import re
import shlex
import subprocess
import sys

PRODUCT = ("replicator/", "node/", "tools/", "proto/wire/")


def members(path):
    """The source files that a unity file puts together; a file by itself stands for itself."""
    if not path.endswith("_cxx.cxx"):
        return [path]
    with open(path, encoding="utf-8") as file:
        return re.findall(r'^#include "(.*)"$', file.read(), re.M)


def units(build):
    """(entry of the compile database, product files in it) for all that holds such files."""
    root = os.path.dirname(os.path.abspath(__file__)).removesuffix("tests")
    with open(os.path.join(build, "compile_commands.json"), encoding="utf-8") as file:
        database = json.load(file)
    for entry in database:
        files = [name for name in members(entry["file"])
                 if name.startswith(tuple(root + folder for folder in PRODUCT))]
        if files:
            yield entry, files


def compile_alone(entry, source):
    command = shlex.split(entry["command"].split(" -o ")[0])
    compiler = next(i for i, word in enumerate(command) if os.path.basename(word).startswith("clang"))
    return run([*command[compiler:], "-fsyntax-only", source], entry["directory"])


def tidy(build, source):
    return run(["clang-tidy", "-p", build, "--quiet", source], build)


def run(command, directory):
    """What the command complains of, or nothing."""
    done = subprocess.run(command, cwd=directory, capture_output=True, text=True, check=False)
    found = [line for line in (done.stdout + done.stderr).splitlines()
             if re.search(r"(error|warning): ", line)]
    if done.returncode and not found:
        found = [f"{shlex.join(command)}: exit status {done.returncode}", done.stderr]
    return found


def fingerprint():
    """A digest of every file that can change the result."""
    root = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
    names = subprocess.run(["git", "ls-files", "--cached", "--others", "--exclude-standard", "--", "*.h", "*.cc",
                            "*.proto", "*CMakeLists.txt", ".clang-tidy"],
                           cwd=root, capture_output=True, text=True, check=True).stdout.split()
    digest = hashlib.sha256()
    for name in sorted(name for name in names if os.path.exists(os.path.join(root, name))):
        with open(os.path.join(root, name), "rb") as file:
            digest.update(name.encode() + hashlib.sha256(file.read()).digest())
    return digest.hexdigest()


def main():
    what, build = sys.argv[1], os.path.abspath(sys.argv[2])
    jobs = int(sys.argv[3]) if len(sys.argv) > 3 else os.cpu_count()
    passed, now = os.path.join(build, f"lint-{what}-passed"), fingerprint()
    if os.path.exists(passed):
        with open(passed, encoding="utf-8") as file:
            if file.read() == now:
                print("nothing has changed since this passed")
                return
    with concurrent.futures.ThreadPoolExecutor(jobs) as pool:
        if what == "alone":
            work = [pool.submit(compile_alone, entry, source)
                    for entry, files in units(build) for source in files]
        else:
            work = [pool.submit(tidy, build, entry["file"]) for entry, _ in units(build)]
        found = sorted({line for job in work for line in job.result()})
    print(f"{len(work)} compilations", *found, sep="\n")
    if found or not work:
        sys.exit(1)
    with open(passed, "w", encoding="utf-8") as file:
        file.write(now)


main()
