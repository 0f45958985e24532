#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Runs flake8 on Python files, shellcheck on shell files, and mypy --strict on Python files that are not tests.

A file's language is known from its suffix or its first line. Tests are the files named *_test.py, and all files in
the folders below tests/. The files that tests/lint_exempt.txt lists are not read.

Usage: lint_scripts.py SOURCE_DIR. Prints what was found; exit status 1 if there was anything.
"""
import os
import re
import subprocess
import sys
import tempfile


def language(path: str) -> str:
    """Returns "python", "shell", or nothing."""
    with open(path, "rb") as file:
        first_line = file.readline(200)
    if path.endswith(".py") or re.match(rb"#!.*\bpython[\d.]*\b", first_line):
        return "python"
    if path.endswith((".sh", ".bash")) or re.match(rb"#!.*\b(ba|da|k)?sh\b", first_line):
        return "shell"
    return ""


def is_test(path: str) -> bool:
    return path.endswith("_test.py") or bool(re.match(r"tests/[^/]+/", path))


def files_to_read() -> list[str]:
    """The files that git tracks or would track, without the exempt ones."""
    with open("tests/lint_exempt.txt", encoding="utf-8") as file:
        exempt = set(file.read().splitlines())
    listed = subprocess.run(["git", "ls-files", "-z", "--cached", "--others", "--exclude-standard"],
                            stdout=subprocess.PIPE, text=True, check=True).stdout
    return sorted(path for path in set(listed.split("\0")) - exempt
                  if os.path.isfile(path) and not os.path.islink(path))


def main() -> int:
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    os.chdir(sys.argv[1])
    languages = {path: language(path) for path in files_to_read()}
    python = [path for path in languages if languages[path] == "python"]
    shell = [path for path in languages if languages[path] == "shell"]
    typed = [path for path in python if not is_test(path)]
    with tempfile.TemporaryDirectory() as cache:
        commands = [["flake8", "--max-line-length=120", *python]] if python else []
        commands += [["shellcheck", "--external-sources", "--format=gcc", *shell]] if shell else []
        # One file at a time, because scripts of two folders may have the same name.
        commands += [["mypy", "--strict", "--follow-imports=silent", "--no-error-summary", f"--cache-dir={cache}", path]
                     for path in typed]
        codes = [subprocess.run(command, check=False).returncode for command in commands]
    print(f"files read: flake8 {len(python)}, mypy {len(typed)}, shellcheck {len(shell)}")
    return 1 if any(codes) else 0


if __name__ == "__main__":
    sys.exit(main())
