#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Finds the lines of C++ that were written after OLD_CODE. Only they must follow the layout of clang-format 22, and the
checks that clang-tidy has gained.

Usage: new_code.py SOURCE_DIR checks their layout; exit status 1 if it differs. With --fix, it corrects them.
"""
import os
import re
import subprocess
import sys

OLD_CODE = "60c51bec"
FILES = ("--", "*.h", "*.cc")


def git(root: str, *words: str) -> str:
    done = subprocess.run(["git", "-C", root, *words], capture_output=True, text=True, check=False)
    if done.returncode:
        sys.exit(f"error: {done.stderr.strip()} (hint: the linters need a clone with the history back to {OLD_CODE})")
    return done.stdout


def new_lines(root: str, since: str = OLD_CODE) -> dict[str, list[range]]:
    """The numbers of the new lines of each file. They may be committed or not."""
    lines: dict[str, list[range]] = {}
    changes = git(root, "diff", "--unified=0", "--find-renames", "--no-prefix", "--no-color", "--no-ext-diff", since,
                  *FILES)
    _, *parts = re.split(r"(?m)^--- .*\n\+\+\+ (.*)\n", changes)
    for name, hunks in zip(parts[::2], parts[1::2]):
        for first, count in re.findall(r"(?m)^@@ \S+ \+(\d+)(?:,(\d+))? @@", hunks):
            if count != "0":
                lines.setdefault(name, []).append(range(int(first), int(first) + int(count or 1)))
    for name in git(root, "ls-files", "--others", "--exclude-standard", *FILES).splitlines():
        with open(os.path.join(root, name), "rb") as file:
            lines[name] = [range(1, len(file.readlines()) + 2)]
    return lines


def has_layout(root: str, lines: dict[str, list[range]], fix: bool = False) -> bool:
    mode = ["-i"] if fix else ["--dry-run", "-Werror"]
    codes = [subprocess.run(["clang-format-22", *mode, *(f"--lines={one[0]}:{one[-1]}" for one in ranges), name],
                            cwd=root, check=False).returncode for name, ranges in lines.items()]
    return not any(codes)


def main() -> int:
    if len(sys.argv) < 2 or sys.argv[2:] not in ([], ["--fix"]):
        sys.exit(__doc__)
    root = sys.argv[1]
    if has_layout(root, new_lines(root), fix=bool(sys.argv[2:])):
        return 0
    print(f"error: new code has another layout (hint: {sys.argv[0]} {root} --fix)", file=sys.stderr)
    return 1


if __name__ == "__main__":
    sys.exit(main())
