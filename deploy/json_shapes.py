#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Prints the shape of each JSON answer in tests/interfaces.txt. manual.cmake appends this to the installed json.md."""
import pathlib
import re
import textwrap

LIST = pathlib.Path(__file__).resolve().parent.parent / "tests" / "interfaces.txt"


def shape(types: dict[str, set[str]], path: str) -> str:
    """The value at `path` in a short form, such as `{name: text, sites: [text]}`."""
    stem = path.removesuffix(".")
    keys = sorted(match[1] for other in types if (match := re.fullmatch(re.escape(stem) + r"\.([^.\[]+)", other)))
    forms = []
    for kind in sorted(types[path] - {"null"}):
        if kind == "object":
            forms.append("{" + ", ".join(f"{key}: {shape(types, f'{stem}.{key}')}" for key in keys) + "}")
        elif kind == "list":
            forms.append(f"[{shape(types, path + '[]') if path + '[]' in types else ''}]")
        else:
            forms.append(kind)
    return " or ".join(forms) or "null"


def main() -> None:
    answers: dict[str, dict[str, set[str]]] = {}
    for command, path, kind in re.findall(r"(?m)^json (.*?) (\..*): (\w+)$", LIST.read_text(encoding="utf-8")):
        answers.setdefault(command, {}).setdefault(path, set()).add(kind)
    for command, types in sorted(answers.items()):
        text = textwrap.fill(shape(types, "."), 120, break_long_words=False, break_on_hyphens=False)
        print(f"\n## {command}\n```text\n{text}\n```")


if __name__ == "__main__":
    main()
