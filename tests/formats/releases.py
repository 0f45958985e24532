# SPDX-License-Identifier: Apache-2.0
"""The programs of the released commits, built from the history of this repository.

    old = programs_of(LAST)      # a directory with kembard, kembarctl and kembar-agent
    with using(old):
        cluster["jambi"].start()

A release is built with the tools of its time, which are Debian 12's own, and loads Debian's C++ runtime.
A build takes some minutes. It is kept in KEMBAR_RELEASES, so it is made once on a machine.
"""
import fcntl
import os
import shutil
import subprocess
import sys
import sysconfig
import unittest
from unittest import mock

import cluster

RELEASES = ("0b13305", "b027521b", "8300af15", "5898c7f1", "5430a72f", "77d31861", "f5a654a8", "6ac8d3f8", "e57fb526",
            "60c51bec")
COMMITS = {"0.1.0": "b027521b", "0.2.0": "8300af15", "0.3.0": "5898c7f1", "0.4.0": "5430a72f",
           "0.5.0": "77d31861", "0.6.0": "f5a654a8", "0.7.0": "6ac8d3f8", "0.8.0": "e57fb526",
           "0.9.0": "60c51bec"}  # by version
LAST = COMMITS["0.9.0"]  # tests build only this one. The others are built once, to freeze an example
PACKAGED = RELEASES[2:]  # these have examples of archives and hubs
WITHOUT_QUICKSTART = RELEASES[:3]  # these have no preset for the shortest build
CACHE = os.environ.get("KEMBAR_RELEASES", "/var/tmp/kembar-releases")
PROGRAMS = ("kembard", "kembar-agent", "kembarctl")
# The type Release gives some libraries -O1, and these cannot use headers that were precompiled with -O0.
UNOPTIMISED = ("-DCMAKE_BUILD_TYPE=Quick", "-DCMAKE_CXX_FLAGS_QUICK=-O0")
DEBIANS_TOOLS = {"PATH": f"/usr/bin:{os.environ['PATH']}", "CXX": "/usr/bin/g++",
                 "LDFLAGS": f"-Wl,-rpath,/lib/{sysconfig.get_config_var('MULTIARCH')}"}


def _step(*words, **options):
    done = subprocess.run(words, capture_output=True, check=False, env=os.environ | DEBIANS_TOOLS, **options)
    assert done.returncode == 0, f"{words}: {(done.stdout + done.stderr).decode(errors='replace')[-3000:]}"
    return done.stdout


def programs_of(commit, optimised=False):
    """Tests take the quicker build. A measurement needs the `optimised` one, which has only the PROGRAMS."""
    home = os.path.join(CACHE, f"{commit}-optimised" if optimised else commit)
    programs = os.path.join(home, "bin")
    os.makedirs(CACHE, exist_ok=True)
    with open(home + ".lock", "wb") as lock:  # a test of another lane may be building it
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not all(os.path.exists(os.path.join(programs, name)) for name in PROGRAMS):
            _build(commit, optimised, home)
    return programs


def unpack_source(commit, folder):
    if cluster.run("git", "-C", cluster.SOURCE, "cat-file", "-e", commit).code != 0:
        raise unittest.SkipTest(f"this copy of the source has no history with commit {commit}")
    os.makedirs(folder, exist_ok=True)
    _step("tar", "-x", "-C", folder, input=_step("git", "-C", cluster.SOURCE, "archive", commit))


def _build(commit, optimised, home):
    source = os.path.join(home, "source")
    shutil.rmtree(home, ignore_errors=True)
    unpack_source(commit, source)
    print(f"building commit {commit} in {home}, once; this takes some minutes", file=sys.stderr)
    _step(os.path.join(cluster.SOURCE, "deploy/install-deps.sh"), "old-releases")
    _step("deploy/install-deps.sh", cwd=source)
    if not optimised and commit not in WITHOUT_QUICKSTART:
        _step("cmake", "--preset", "quickstart", "-B", "build", cwd=source)
    else:
        _step("cmake", "--preset", "release", *([] if optimised else UNOPTIMISED), cwd=source)
    targets = PROGRAMS
    if commit not in RELEASES[:2] and not optimised:
        targets += ("kembar-notify",)
    _step("cmake", "--build", "build", "-j", str(os.cpu_count()), "--target", *targets, cwd=source)
    if os.path.isdir(share := os.path.join(source, "build", "share")):  # `kembarctl init` reads it
        os.rename(share, os.path.join(home, "share"))
    os.rename(os.path.join(source, "build", "bin"), os.path.join(home, "bin"))  # only a whole build gets this name
    shutil.rmtree(source)


def using(programs):
    """Within this context, the harness starts the programs of this directory."""
    return mock.patch.object(cluster, "BIN", programs)
