#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Copies source files and puts the defects of mutants.txt into the copies. A variable switches one of
them on, so that all are compiled at once and the code that ships carries no hooks.

Usage: mutate.py SOURCE_DIR OUT_DIR FILE…

A mutant in mutants.txt is a line `NAME: what is broken`, then `@ FILE`, then the text `- OLD` that
stands once in that file and the text `+ NEW` in its place. Lines that follow each other make one text.
OLD and NEW are either expressions of one type, or whole statements. Where OLD needs some text around
it to be found, [[ ]] stand around what is replaced. A line `? SEED` names a seed that has caught a
rare defect before; that seed is tried first.
"""
import json
import os
import re
import sys


def read_mutants(path):
    """[(name, what, [(file, old, new)])], and {name: seed}"""
    mutants, seeds = [], {}
    for number, line in enumerate(open(path, encoding="utf-8"), 1):
        line = line.rstrip("\n")
        if not line or line[0] == "#":
            continue
        mark, text = line[0], line[2:]
        if line[:2] == "@ ":
            file = text
        elif mark == "?":
            seeds[mutants[-1][0]] = int(text)
        elif mark == "-" and last != "-":
            mutants[-1][2].append([file, text, ""])
        elif mark == "-":
            mutants[-1][2][-1][1] += "\n" + text
        elif mark == "+":
            edit = mutants[-1][2][-1]
            edit[2] += ("\n" if edit[2] else "") + text
        elif ": " in line:
            mutants.append((*line.split(": ", 1), []))
        else:
            sys.exit(f"{path}:{number}: not a line of a mutant")
        last = mark
    return mutants, seeds


errors = []


def find(text, old, where):
    """Where `old` stands, or the part of it in [[ ]], whatever the white space."""
    pattern = r"\s*".join(re.escape(word) for word in old.split())
    pattern = pattern.replace(r"\[\[", "(").replace(r"\]\]", ")")
    found = list(re.finditer(pattern, text))
    if len(found) != 1:
        errors.append(f"{where}: stands {len(found)} times, not once: {old}")
        return 0, 0
    return found[0].span(1 if "[[" in old else 0)


def switch(old, broken):
    """`old`, or what stands in its place when a defect is switched on."""
    for number, new in broken:
        on = f"::kembar::broken == {number}"
        if old.endswith((";", "}")):
            old = f"if ({on}) {{ {new} }} else {{ {old} }}"
        else:
            old = f"({on} ? ({new}) : ({old}))"
    return old


def main():
    source, out, files = sys.argv[1], sys.argv[2], sys.argv[3:]
    here = os.path.dirname(os.path.abspath(__file__))
    mutants, seeds = read_mutants(os.path.join(here, "mutants.txt"))
    for file in files:
        text = open(os.path.join(source, file), encoding="utf-8").read()
        places = {}
        for number, (name, _, edits) in enumerate(mutants, 1):
            for edited, old, new in edits:
                if edited == file:
                    places.setdefault(find(text, old, name), []).append((number, new))
        end = len(text)
        for start, stop in sorted(places, reverse=True):
            if stop > end:
                errors.append(f"{file}: two mutants overlap at: {text[start:stop]}")
            text = text[:start] + switch(text[start:stop], places[start, stop]) + text[stop:]
            end = start
        write(os.path.join(out, file.replace("/", "_")),
              "namespace kembar { extern int broken; }\n" + text)
    if errors:
        sys.exit("\n".join(errors))
    lines = ['#include "tests/sim/mutants.h"', "namespace kembar { int broken = 0; }",
             "const std::vector<kembar::sim::Mutant> kembar::sim::kMutants = {"]
    lines += [f"    {{{json.dumps(name)}, {json.dumps(what)}, {json.dumps('/content/' in edits[0][0])}, "
              f"{seeds.get(name, 0)}}}," for name, what, edits in mutants] + ["};\n"]
    write(os.path.join(out, "mutants.cc"), "\n".join(lines))


def write(path, text):
    os.makedirs(os.path.dirname(path), exist_ok=True)
    if not os.path.exists(path) or open(path, encoding="utf-8").read() != text:
        open(path, "w", encoding="utf-8").write(text)


main()
