# SPDX-License-Identifier: Apache-2.0
"""Other versions of PostgreSQL, from conda-forge.

They are kept in KEMBAR_PG_SERVERS.
"""
import os
import shutil
import time

from cluster import run

CACHE = os.environ.get("KEMBAR_PG_SERVERS", "/var/tmp/kembar-postgresql")  # whoever runs the server must get in
# A slow line must not use up the time of the test. After so much fetching, the rest is skipped, and says so.
FETCH_SECONDS = 180
spent = []  # the seconds of each fetch


def fetch(version):
    """Where the server's programs are; None when they cannot be fetched."""
    home = os.path.join(CACHE, version)
    whole = os.path.join(home, "whole")  # a fetch that was cut short is done again
    if not os.path.exists(whole):
        micromamba = shutil.which("micromamba")
        if micromamba is None or sum(spent) > FETCH_SECONDS:
            return None
        shutil.rmtree(home, ignore_errors=True)
        began = time.monotonic()
        done = run("timeout", "90", micromamba, "create", "--yes", "--quiet", "--prefix", home, "--override-channels",
                   "--channel", "conda-forge", f"postgresql={version}", "tzdata", seconds=120)
        spent.append(time.monotonic() - began)
        if done.code != 0:
            print(f"PostgreSQL {version} could not be fetched: {done}", flush=True)
            return None
        with open(whole, "w", encoding="utf-8"):
            pass
    return os.path.join(home, "bin")
