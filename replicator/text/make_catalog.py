#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Makes the table of replicator/text/catalog.h out of a .po file. The build runs it, and so needs no gettext.

Usage: make_catalog.py ID.PO OUTPUT.CC
"""
import ast
import json
import sys


def read_po(path: str) -> dict[str, str]:
    """The translation of each pattern; an empty one if it has none, or is marked as fuzzy."""
    rows: dict[str, str] = {}
    with open(path, encoding="utf-8") as file:
        entries = file.read().split("\n\n")
    for entry in entries:
        texts = {"msgid": "", "msgstr": ""}
        key = ""
        for line in entry.split("\n"):
            if line.startswith(("msgid ", "msgstr ")):
                key, line = line.split(" ", 1)
            if line.startswith('"'):
                texts[key] += ast.literal_eval(line)
        if texts["msgid"]:
            rows[texts["msgid"]] = "" if "#, fuzzy" in entry else texts["msgstr"]
    return rows


def main() -> None:
    rows = sorted((english.encode(), text) for english, text in read_po(sys.argv[1]).items() if text)
    # A literal with sv knows its length. Counting the letters of all rows is more than a compiler will evaluate.
    lines = ["    {" + ", ".join(json.dumps(s, ensure_ascii=False) + "sv" for s in (english.decode(), text)) + "},\n"
             for english, text in rows]
    with open(sys.argv[2], "w", encoding="utf-8") as out:
        out.write('#include "replicator/text/catalog.h"\n\n'
                  'std::span<const kembar::CatalogRow> kembar::CatalogRows() {\n'
                  '  using namespace std::string_view_literals;\n'
                  f'  static constexpr CatalogRow kRows[] = {{\n{"".join(lines)}  }};\n  return kRows;\n}}\n')


if __name__ == "__main__":
    main()
