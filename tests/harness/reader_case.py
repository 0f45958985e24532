# SPDX-License-Identifier: Apache-2.0
"""Runs tools/reader/kembar_read.py as a user does, where it can import nothing but the standard library."""
import json
import os
import sys

from cluster import SOURCE, run

READER = os.path.join(SOURCE, "tools", "reader", "kembar_read.py")


def read_export(*words):
    return run(sys.executable, "-I", "-S", "-B", READER, *words)


def json_lines(*path):
    with open(os.path.join(*path), encoding="ascii") as lines:
        return [json.loads(line) for line in lines]
