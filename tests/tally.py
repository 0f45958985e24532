#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Prints the end of a run of tests/run.sh: the most expensive tests, what was skipped and why, what failed, the counts.

A test of ctest is a program with many cases. The program counts as one that passed or failed. Each case that it
skipped counts as one that was skipped, and a program that skipped all its cases has not passed. A skip is also a
failure, unless docs/internals/testing.md lists its reason.
The exit status is 0 only if none failed and some passed.
"""
import argparse
import dataclasses
import pathlib
import re
import sys
from xml.etree import ElementTree

MANUAL = "docs/internals/testing.md"
CPU_TIME = re.compile(r"\nCPU time: ([\d.]+) s\n(?!.*\nCPU time: )", re.S)  # the last line of tests/cpu_time.py


@dataclasses.dataclass
class Tally:
    passed: int = 0
    failed: list[str] = dataclasses.field(default_factory=list)
    skipped: list[str] = dataclasses.field(default_factory=list)
    costs: list[tuple[float, float, str]] = dataclasses.field(default_factory=list)  # CPU time, wall time, name


def skipped_cases(output: str) -> list[str]:
    """One reason for each case that unittest or GoogleTest says it has skipped."""
    count = 0
    reasons: list[str] = []
    for summary, reason in (
        (r"^(?:OK|FAILED) \(.*\bskipped=(\d+)", r"\bskipped ['\"](.*)['\"]$"),
        (r"^\[  SKIPPED \] (\d+) tests?\b", r": Skipped\n(.*)"),
    ):
        # The last summary is that of the program itself. An earlier one is of a program that it has started.
        if counts := re.findall(summary, output, re.M):
            count += int(counts[-1])
            reasons += re.findall(reason, output, re.M)
    return [reason or "no reason is given" for reason in (reasons + [""] * count)[:count]]


def allowed_reasons() -> list[str]:
    """The words in backticks, from the first column of the manual's table of skips."""
    manual = (pathlib.Path(__file__).resolve().parents[1] / MANUAL).read_text(encoding="utf-8")
    section = manual.partition("\n## Skipped cases\n")[2].partition("\n## ")[0]
    return re.findall(r"`([^`]+)`", " ".join(re.findall(r"^\|[^|]*", section, re.M)))


def some_case_passed(output: str) -> bool:
    return bool(re.search(r"(^|\.\.\. )ok$|^\[  PASSED  \] [1-9]", output, re.M))


def why_failed(output: str) -> list[str]:
    """GoogleTest's first complaint, or else the last lines."""
    lines = output.splitlines()
    complaints = [number for number, line in enumerate(lines) if line.endswith(": Failure")]
    return lines[complaints[0]:complaints[0] + 12] if complaints else lines[-20:]


def add_report(tally: Tally, path: str) -> None:
    """Adds a report of `ctest --output-junit`."""
    try:
        tests = list(ElementTree.parse(path).iter("testcase"))
    except (OSError, ElementTree.ParseError) as error:
        tally.failed.append(f"ctest wrote no report: {error}")
        return
    if not tests:
        tally.failed.append("ctest found no test where some were expected (hint: the subject may need --long)")
    allowed = allowed_reasons()
    for test in tests:
        name, output = test.get("name", ""), test.findtext("system-out", "")
        if cost := CPU_TIME.search(output):
            tally.costs.append((float(cost[1]), float(test.get("time", 0)), name))
            output = output[:cost.start()]
        skipped = skipped_cases(output)
        tally.skipped += [f"{name}: {reason}" for reason in skipped]
        has_skips = test.find("skipped[@message='SKIP_REGULAR_EXPRESSION_MATCHED']") is not None
        if test.get("status") != "run" and not has_skips:  # also a program that is missing or disabled
            tally.failed.append("\n  ".join([name, *why_failed(output)]))
        elif unlisted := [reason for reason in skipped if not any(words in reason for words in allowed)]:
            tally.failed.append(f"{name}: {MANUAL} does not list this reason for a skip: {unlisted[0]}")
        elif not skipped or some_case_passed(output):
            tally.passed += 1


def print_costs(costs: list[tuple[float, float, str]]) -> None:
    print(f"The tests took {sum(cpu for cpu, _, _ in costs):.0f} s of CPU time. The most expensive ones:")
    for cpu, wall, name in sorted(costs, reverse=True)[:10]:
        print(f"{cpu:8.1f} s CPU {wall:7.1f} s wall  {name}")


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--report", action="append", default=[], metavar="FILE", help="a report of ctest")
    parser.add_argument("--passed", action="append", default=[], metavar="NAME", help="another check that passed")
    parser.add_argument("--failed", action="append", default=[], metavar="NAME", help="another check that failed")
    parser.add_argument("--skipped", action="append", default=[], metavar="WHY", help="another check that did not run")
    parser.add_argument("--note", action="append", default=[], metavar="TEXT", help="a line to print above the counts")
    options = parser.parse_args()
    tally = Tally(passed=len(options.passed), failed=options.failed, skipped=options.skipped)
    for path in options.report:
        add_report(tally, path)
    if tally.costs:
        print_costs(tally.costs)
    for text in tally.skipped:
        print(f"SKIPPED: {text}")
    for text in tally.failed:
        print(f"FAILED: {text}")
    for text in options.note:
        print(text)
    print(f"{tally.passed} passed, {len(tally.failed)} failed, {len(tally.skipped)} skipped")
    return 0 if tally.passed and not tally.failed else 1


if __name__ == "__main__":
    sys.exit(main())
