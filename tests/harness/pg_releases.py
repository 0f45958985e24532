# SPDX-License-Identifier: Apache-2.0
"""Other versions of PostgreSQL, from conda-forge."""
import os
import shutil
import time

from cluster import run

CACHE = os.environ.get("KEMBAR_PG_SERVERS", "/var/tmp/kembar-postgresql")  # whoever runs the server must get in
# A slow line must not use up the time of the test: what is not here by then is skipped, and says so.
FETCH_UNTIL = time.monotonic() + 180


def fetch(version):
    """Where the server's programs are; None when they cannot be fetched."""
    home = os.path.join(CACHE, version)
    whole = os.path.join(home, "whole")  # a fetch that was cut short is done again
    if not os.path.exists(whole):
        micromamba = shutil.which("micromamba")
        if micromamba is None or time.monotonic() > FETCH_UNTIL:
            return None
        shutil.rmtree(home, ignore_errors=True)
        if run("timeout", "90", micromamba, "create", "--yes", "--quiet", "--prefix", home, "--override-channels",
               "--channel", "conda-forge", f"postgresql={version}", "tzdata", seconds=120).code != 0:
            return None
        with open(whole, "w", encoding="utf-8"):
            pass
    return os.path.join(home, "bin")
