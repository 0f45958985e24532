#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Builds targets of a preset, and says every few seconds how far it is and how long it will take.

Usage: build.py [--jobs N] [--indent N] PRESET DIR TARGET...
The output of the tools goes to DIR/build.log. If the build fails, its errors are shown, and the exit code is 1.
"""
import argparse
import json
import os
import re
import subprocess
import sys
import time
from typing import IO

ROOT = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
TELL_EVERY_S = 15
# The work of compiling is estimated in bytes of source. The headers of a file count as so many.
HEADERS, PRECOMPILED_HEADERS = 25_000, 120_000
USUAL_BYTES_PER_S = 14_000  # on one processor; it is the guess until this machine has shown its own speed
BYTES_FOR_A_FAIR_SAMPLE = 200_000


def work_of(source: str) -> int:
    """A unity file stands for the sources that it includes. What the build generates compiles fast."""
    if "cmake_pch" in source:
        return PRECOMPILED_HEADERS
    if source.endswith("/joined.cc"):
        return 0
    members = [source]
    if source.endswith("_cxx.cxx"):
        with open(source, encoding="utf-8") as file:
            members = re.findall(r'^#include "(.*)"$', file.read(), re.M)
    written = [name for name in members if os.path.exists(name) and ".pb." not in name]
    return sum(map(os.path.getsize, written)) + (HEADERS if not source.endswith("_cxx.cxx") or written else 0)


def planned_work(folder: str, targets: list[str]) -> dict[str, int]:
    """The work for each object that the targets need."""
    commands = subprocess.run(["ninja", "-C", folder, "-t", "commands", *targets], capture_output=True, text=True,
                              check=False).stdout
    needed = set(re.findall(r" -o (\S+) -c ", commands))
    with open(os.path.join(folder, "compile_commands.json"), encoding="utf-8") as file:
        sources = {entry["command"].split(" -o ")[1].split()[0]: entry["file"] for entry in json.load(file)}
    return {output: work_of(source) for output, source in sources.items() if output in needed}


def seconds_spent(folder: str) -> dict[str, float]:
    """For each object that was ever built here, how long that took."""
    try:
        with open(os.path.join(folder, ".ninja_log"), encoding="utf-8") as file:
            rows = [line.split("\t") for line in file]
    except FileNotFoundError:
        return {}
    return {row[3]: (int(row[1]) - int(row[0])) / 1000 for row in rows if len(row) == 5}


def seconds_in_all(work: dict[str, int], spent: dict[str, float], jobs: int) -> float:
    done = [output for output in work if output in spent]
    seconds = sum(spent[output] for output in done) + BYTES_FOR_A_FAIR_SAMPLE / USUAL_BYTES_PER_S
    speed = (sum(work[output] for output in done) + BYTES_FOR_A_FAIR_SAMPLE) / seconds
    return sum(work.values()) / speed / jobs


def duration(seconds: float) -> str:
    minutes, tens = divmod(round(seconds / 10), 6)
    return " ".join(([f"{minutes} min"] if minutes else []) + ([f"{tens * 10} s"] if tens or not minutes else []))


def progress(passed: float, in_all: float) -> str:
    if in_all - passed < 10:
        return f"building: nearly done, after {duration(passed)}"
    return f"building: {passed / in_all:.0%} done, about {duration(in_all - passed)} left".replace("%", " %")


def build(options: argparse.Namespace, log: IO[str]) -> bool:
    folder = os.path.abspath(options.dir)
    # A plain `cmake -B build` leaves Makefiles, and the presets use Ninja.
    fresh = [] if os.path.exists(os.path.join(folder, "build.ninja")) else ["--fresh"]
    if subprocess.run(["cmake", "--preset", options.preset, "-B", folder, *fresh], cwd=ROOT, stdout=log, stderr=log,
                      check=False).returncode:
        return False
    work = planned_work(folder, options.targets)
    is_first = not any(output in work for output in seconds_spent(folder))
    began = time.monotonic()
    with subprocess.Popen(["ninja", "-C", folder, "-j", str(options.jobs), *options.targets], stdout=log,
                          stderr=log) as ninja:
        pause = 2
        while True:
            try:
                return ninja.wait(pause) == 0
            except subprocess.TimeoutExpired:
                pause = TELL_EVERY_S
            passed = time.monotonic() - began
            line = progress(passed, seconds_in_all(work, seconds_spent(folder), options.jobs))
            if not is_first:  # it is not known how much has changed
                with open(log.name, encoding="utf-8", errors="replace") as file:
                    steps = re.findall(r"^\[(\d+)/(\d+)\]", file.read(), re.M)
                line = "building what has changed" + (": step {} of {}".format(*steps[-1]) if steps else "")
            print(" " * options.indent + line, flush=True)


def main() -> int:
    parser = argparse.ArgumentParser(description="Builds targets of a preset, and says how far it is.")
    parser.add_argument("--jobs", type=int, default=len(os.sched_getaffinity(0)))
    parser.add_argument("--indent", type=int, default=0)
    parser.add_argument("preset")
    parser.add_argument("dir")
    parser.add_argument("targets", nargs="+")
    options = parser.parse_args()
    path = os.path.join(options.dir, "build.log")
    try:
        os.makedirs(options.dir, exist_ok=True)
        with open(path, "w", encoding="utf-8") as log:
            if build(options, log):
                return 0
        with open(path, encoding="utf-8", errors="replace") as log:
            lines = log.read().splitlines()
    except OSError as error:
        print(f"error: {error}", file=sys.stderr)
        return 1
    except KeyboardInterrupt:
        return 130
    errors = [line for line in lines if re.search("error:|FAILED|CMake Error", line)]
    print(*(errors[:40] or lines[-40:]), f"error: the build failed (hint: see {path})", sep="\n", file=sys.stderr)
    return 1


if __name__ == "__main__":
    sys.exit(main())
