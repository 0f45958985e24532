#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Checks replicator/text/id.po against the source with gettext's tools: each pattern has a translation with the same
places, and no translation is left over. No pattern may have a phrase for which the guide has another term,
and the STORED patterns keep their wording.

Usage: texts.py SOURCE_DIR [--update]. --update first adds new patterns to id.po and removes old ones.
Prints what is wrong; exit status 1 if there is anything.
"""
import glob
import importlib
import os
import re
import subprocess
import sys
import tempfile

PO = "replicator/text/id.po"
# A table that is not captured is accepted with a hash of its English reason (SubjectOf in the agent's stats.h). Another
# wording would raise its critical alarm again.
STORED = ["it is unlogged", "it has neither a primary key nor REPLICA IDENTITY FULL", "no right to read sequence {}",
          "no right to read {}", "large objects", "its key has the generated column {}",
          "it has the generated column {}, so REPLICA IDENTITY FULL would make its updates fail",
          "it belongs to the role {}, and kembarctl doctor names the command for that"]
# The functions that take a pattern. See replicator/base/msg.h and tools/kembarctl/terminal/lines.h.
KEYWORDS = ["Msg", "MsgPattern", "Say", "SayLine", "SayTable"]
# The same in the trial (deploy/try/output.sh). The demo speaks only English.
SHELL_KEYWORDS = ["say", "fail", "fail_usage", "tell", "step", "note:2", "row:1", "section:1"]
DEMO = {"deploy/try/demo.sh", "deploy/try/import.sh"}
NAMED_WORDS = re.compile(r"\bMsgPattern (k\w+)\(")
CHOICE = re.compile(r"\{[^{}|]*\|[^{}]*\}")
# Phrases for which the guide has another word. See docs/reference/glossary.md.
RETIRED = {r"packages?\}? (is|are) (not )?whole": "complete", r"^at.risk$": "perhaps at one site only",
           r"\b(a|the|this|no|another) sinks?\b": "agent or warm standby", r"agent's log\b": "journal",
           r"warm cop(y|ies)": "warm standby", r"(?<!, )first cop(y|ies)": "initial sync",
           r"(?<!\bin a )\bmoments?\b": "recovery point", r"(?<!server )(?<![\w{-])room\b": "disk space",
           r"(cross(es)?|spares?|check|and|only) the lines?\b|\bthe line (works|may)": "network",
           r"\bline between|\ba line of \d": "network",
           r"(?<!certificate )\bauthority (of|here)|\b(its|second|another|no) authority(?!\.)": "CA",
           r"certificate (has ended|ends)|ends in \{\} \{day": "expires", r"\bends with \d": "exits with",
           r"does not answer|has not answered|^no answer": "is not responding", r"st(and|ood)s? still": "is stalled",
           r"\bmend(s|ed)?\b": "repair", r"\bby (itself|themselves)": "automatically", r"\banew\b": "again",
           r"\balso (if|when|while)\b": "even if", r"(?<!synchronous )commits wait": "synchronous commits wait",
           r"way home|going home": "failback", r"two histories": "split brain", r"disturbance": "outage",
           r"processor time": "CPU time"}


def run(*command: str) -> bool:
    return subprocess.run(command, check=False).returncode == 0


def extract_programs(template: str) -> bool:
    sources = sorted(path for top in ("replicator", "proto", "node", "tools") for suffix in ("h", "cc")
                     for path in glob.glob(f"{top}/**/*.{suffix}", recursive=True))
    constants: set[str] = set()
    for path in sources:
        with open(path, encoding="utf-8") as file:
            constants.update(NAMED_WORDS.findall(file.read()))
    keywords = [f"--keyword={name}" for name in ["", *KEYWORDS, *sorted(constants)]]
    return run("xgettext", "--c++", "--from-code=UTF-8", "--add-location=file", *keywords, "-o", template, *sources)


def add_scripts(template: str) -> bool:
    scripts = sorted({"deploy/try.sh", *glob.glob("deploy/try/*.sh")} - DEMO)
    if not run("xgettext", "--language=Shell", "--from-code=UTF-8", "--add-location=file", "--join-existing",
               *(f"--keyword={name}" for name in ["", *SHELL_KEYWORDS]), "-o", template, *scripts):
        return False
    # xgettext takes a pattern such as "10 % of" for a format of printf.
    return run("sed", "-i", "/^#, c-format$/d", template)


def places(pattern: str) -> list[str]:
    """The places of a pattern, sorted. "{}" gets its number, so a translation may have another order."""
    names = re.findall(r"\{([^{}]*)\}", CHOICE.sub("", pattern))
    numbers = iter(range(1, len(names) + 1))
    return sorted({name or str(next(numbers)) for name in names})


def faults_of(english: str, text: str) -> list[str]:
    faults = []
    if places(english) != places(text):
        faults.append("has other places")
    if english.count("} | ") != text.count("} | "):
        faults.append("has other columns")
    if set(re.findall(r"(?<![\w-])--[a-z][a-z-]*[a-z]", english)) - set(re.findall(r"--[a-z][a-z-]*[a-z]", text)):
        faults.append("lacks an option")
    return faults


def main() -> int:
    if len(sys.argv) < 2 or sys.argv[2:] not in ([], ["--update"]):
        sys.exit(__doc__)
    os.chdir(sys.argv[1])
    sys.path.append(os.path.dirname(PO))
    read_po = importlib.import_module("make_catalog").read_po
    with tempfile.NamedTemporaryFile(suffix=".pot") as template:
        good = extract_programs(template.name) and add_scripts(template.name)
        if good and sys.argv[2:]:
            good = (run("msgmerge", "--quiet", "--update", "--backup=none", "--no-fuzzy-matching", PO, template.name)
                    and run("msgattrib", "--no-obsolete", "--width=120", "--add-location=file", "-o", PO, PO))
        good = good and run("msgfmt", "--check-format", "-o", os.devnull, PO) and run("msgcmp", PO, template.name)
        used, rows = read_po(template.name), read_po(PO)
    faults = [f"{PO}: no source has this pattern: {english}" for english in rows if english not in used]
    with open("tools/agent/postgres/server/database.h", encoding="utf-8") as header:  # one of them is no pattern
        reasons = {*used, *re.findall(r'"(.*)"', header.read())}
    faults += [f"accepted gaps store this text, so it must stay: {text}" for text in STORED if text not in reasons]
    faults += [f"{PO}: the translation {fault}: {english}" for english, text in rows.items() if text
               for fault in faults_of(english, text)]
    faults += [f"write {word}, as the guide does: {text}" for text in used for phrase, word in RETIRED.items()
               if re.search(phrase, text, re.IGNORECASE)]
    print("\n".join([*faults, f"{len(rows)} patterns checked"]))
    return 0 if good and rows and not faults else 1


if __name__ == "__main__":
    sys.exit(main())
