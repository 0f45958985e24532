#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Runs ctest for the second tier, and leaves out what has passed with exactly these programs and tests.

It takes the arguments of ctest. As soon as a test has passed, its key goes into the folder `passed` of the build. So
an interruption loses only the tests that were running. A test that has skipped a case is not remembered.
The docs are part of the key only for the tests that may read them.
"""
import argparse
import ast
import collections
import functools
import hashlib
import json
import os
import pathlib
import re
import subprocess
import sys
from typing import Any, NamedTuple
from xml.etree import ElementTree

from tally import skipped_cases

ROOT = pathlib.Path(__file__).resolve().parents[1]
PROGRAMS = ("kembard", "kembarctl", "kembar-agent", "kembar-notify")
Test = dict[str, Any]  # as ctest describes it
# A Python file may read the docs if one of its strings has this. Packages and `cmake --install` copy the manual.
NAMES_DOCS = re.compile(r"\.md\b|\bdocs\b|\bpackage\.sh\b|\bContainerfile\b|^--install$")


@functools.cache
def digest_at(path: pathlib.Path, _changed_ns: int) -> str:
    return hashlib.sha256(path.read_bytes()).hexdigest()


def digests(paths: list[pathlib.Path]) -> dict[str, str]:
    return {str(path): digest_at(path, path.stat().st_ctime_ns) for path in paths if os.path.isfile(path)}


class Shared(NamedTuple):
    """What the keys of all tests are made of."""
    code: str
    docs: str


def shared_key(build: pathlib.Path) -> Shared:
    """What any test may depend on. No test imports another one."""
    names = subprocess.check_output(["git", "ls-files", "-z", "--cached", "--others", "--exclude-standard"],
                                    cwd=ROOT, text=True).split("\0")
    docs = {name for name in names if name.endswith(".md") or name.startswith("docs/")}
    files = [ROOT / name for name in names if not name.endswith("_test.py") and name not in docs]
    settings = {name: value for name, value in os.environ.items()
                if name.startswith(("KEMBAR_", "GTEST_")) and name != "KEMBAR_JOBS"}
    return Shared(json.dumps([digests(files + [build / "bin" / name for name in PROGRAMS]), settings], sort_keys=True),
                  json.dumps(digests([ROOT / name for name in docs]), sort_keys=True))


@functools.cache
def modules_named(name: str) -> list[pathlib.Path]:
    return list((ROOT / "tests").rglob(f"{name}.py"))


@functools.cache
def read_script(path: pathlib.Path) -> tuple[bool, list[pathlib.Path]]:
    """Whether a string of this file names the docs, and the files that it may import. Docstrings do not count."""
    nodes = list(ast.walk(ast.parse(path.read_bytes())))
    docstrings = {node.value for node in nodes if isinstance(node, ast.Expr)}
    strings = [node.value for node in nodes
               if isinstance(node, ast.Constant) and isinstance(node.value, str) and node not in docstrings]
    imported = [alias.name for node in nodes if isinstance(node, ast.Import) for alias in node.names]
    imported += [node.module for node in nodes if isinstance(node, ast.ImportFrom) and node.module]
    return any(map(NAMES_DOCS.search, strings)), [file for name in imported for file in modules_named(name)]


def may_read_docs(test: Test) -> bool:
    """Some unit tests compare a page with the code. A Python test is judged by its strings and those of its imports."""
    if any(one["name"] == "LABELS" and "unit" in one["value"] for one in test["properties"]):
        return True
    files = [pathlib.Path(word) for word in test.get("command", []) if word.endswith(".py")]
    for path in files:  # the list grows
        try:
            names_docs, imported = read_script(path)
        except SyntaxError:  # the test will report it
            return True
        if names_docs:
            return True
        files += [file for file in imported if file not in files]
    return False


def key_of(test: Test, shared: Shared) -> str:
    command = test.get("command", [])  # ctest names none if the program is missing
    own = json.dumps([command, digests([pathlib.Path(word) for word in command])])
    return hashlib.sha256((shared.code + (shared.docs if may_read_docs(test) else "") + own).encode()).hexdigest()


def run(ctest: list[str], build: pathlib.Path, left: dict[str, Test], shared: Shared) -> int:
    """Shows what `ctest --output-on-failure` would. It takes the tests that it remembers out of `left`."""
    keys = {name: key_of(test, shared) for name, test in left.items()}
    outputs: dict[str, list[str]] = collections.defaultdict(list)
    # The report of ctest is written only at its end. With --verbose, each line comes at once, after its test's number.
    with subprocess.Popen([*ctest, "--verbose"], stdout=subprocess.PIPE) as process:
        assert process.stdout is not None
        for line in (raw.decode(errors="replace") for raw in process.stdout):
            if said := re.match(r"(\d+): (.*)", line, re.S):
                outputs[said[1]].append(said[2])
            elif ended := re.match(r" *\d+/\d+ Test +#(\d+): (\S+) \.*( +Passed )?", line):
                name, output = ended[2], "".join(outputs.pop(ended[1], []))
                # A file may have been changed while the test ran.
                if ended[3] and not skipped_cases(output) and keys[name] == key_of(left[name], shared_key(build)):
                    (build / "passed" / name).write_text(keys[name])
                    del left[name]
                print(line if ended[3] or "***Skipped" in line else line + output, end="", flush=True)
            elif re.match(r" +Start +\d+: ", line):
                print(line, end="", flush=True)
    return process.returncode


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, allow_abbrev=False)
    parser.add_argument("--test-dir", type=pathlib.Path, required=True)
    parser.add_argument("--output-junit", required=True)
    options, arguments = parser.parse_known_args()
    build, ctest = options.test_dir, ["ctest", "--test-dir", str(options.test_dir), *arguments]
    tests = json.loads(subprocess.check_output([*ctest, "--show-only=json-v1"]))["tests"]
    (build / "passed").mkdir(exist_ok=True)
    known, shared = {path.name: path.read_text() for path in (build / "passed").iterdir()}, shared_key(build)
    left = {test["name"]: test for test in tests if known.get(test["name"]) != key_of(test, shared)}
    passed = [test["name"] for test in tests if test["name"] not in left]
    if passed:
        print(f"{len(passed)} of {len(tests)} tests have passed with these programs and tests. "
              f"To run them again, delete {build / 'passed'}.")
        print(f"{len(left)} left:", *left, flush=True)
    code, report = 0, ElementTree.Element("testsuite")
    if left:
        try:
            code = run([*ctest, "--output-junit", options.output_junit, "-R", f"^({'|'.join(left)})$"], build, left,
                       shared)
        finally:
            if left:
                print(f"{len(left)} left for the next run:", *left, flush=True)
        report = ElementTree.parse(options.output_junit).getroot()
    for name in passed:
        ElementTree.SubElement(report, "testcase", name=name, status="run")
    ElementTree.ElementTree(report).write(options.output_junit)
    return code


if __name__ == "__main__":
    sys.exit(main())
