#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The structure of the tree, as a test: layering by #include, no cycles, namespaces, limits on files and
functions, an opening comment in each file, every test compiled in, no links to nowhere in the docs.

Usage: structure.py SOURCE_DIR. Prints each breach as FILE:LINE: text; exit status 1 if there is one.
"""
import os
import re
import subprocess
import sys

LICENCE = "SPDX-License-Identifier: Apache-2.0"
FILE_LINES_MAX = 600
FUNCTION_LINES_MAX = 70
LINE_CHARS_MAX = 100

# Subjects of tests that no folder of C++ has.
OTHER_SUBJECTS = {"deploy", "docs", "formats", "hub", "power"}

# The pure core may use these and the standard library only.
PURE = "replicator/"
PURE_SYSTEM = re.compile(r"^(openssl/|intel-ipsec-mb|uni(ctype|str|width)\.h|nlohmann/|[a-z_]+>?$)")
PURE_BANNED = {"thread", "condition_variable", "future", "chrono", "filesystem", "fstream", "random"}

BANNED = [
    (re.compile(r"\bstd::this_thread::sleep"), "sleeping is not synchronising: wait for a condition"),
    (re.compile(r"\.detach\(\)"), "threads are joined"),
    (re.compile(r"\bassert\("), "use CHECK, which stays on in release"),
    (re.compile(r'InstalledProgram\("kembarctl"\)'), "no program starts kembarctl: call the library"),
    (re.compile(r'\bMsg \w+\("'), "gettext finds a pattern only in the form Msg(\"...\")"),
    (re.compile(r"\bFIXME\b|\bTODO\b|\bXXX\b"), "say it in an issue"),
]

# The product makes JSON values only with ParseJson. Two readers make none, and have limits of their own.
BARE_JSON = re.compile(r"::(parse|sax_parse|accept|from_cbor|from_msgpack)\(")
NOT_JSON = re.compile(r"toml::parse|[^\w]::accept")
JSON_PARSERS = {"replicator/base/json.cc": "parse", "replicator/schema/document.cc": "sax_parse",
                "tools/copies/import/row.cc": "sax_parse"}

# One module reads PostgreSQL's slots and drops them. It also makes the statement that an operator is told to type.
SLOT_SQL = re.compile(r"pg_replication_slots|pg_drop_replication_slot|DROP_REPLICATION_SLOT")
SLOT_MODULE = ("tools/common/postgres/server_state.", "tools/common/postgres/ownership.")

errors = []


def error(path, line, text):
    errors.append(f"{path}:{line}: {text}")


def sources(root):
    for top in ("replicator", "node", "tools", "tests", "proto"):
        for folder, _, names in os.walk(os.path.join(root, top)):
            for name in sorted(names):
                if name.endswith((".h", ".cc", ".proto", ".py", ".sh")):
                    yield os.path.relpath(os.path.join(folder, name), root)


def read_layers(root):
    """The folders that the files of each folder may include from. The first one is its own."""
    table = subprocess.check_output(["cmake", "-P", os.path.join(root, "deploy/layers.cmake")], text=True)
    rows = [line.removeprefix("-- ").rstrip(";").split(";") for line in table.splitlines()]
    return {row[0]: row for row in rows}


def check_includes(path, lines, layers, graph):
    layer = os.path.dirname(path)
    for number, line in enumerate(lines, 1):
        match = re.match(r'\s*#include\s+(["<])([^">]+)[">]', line)
        if not match:
            continue
        target = match.group(2)
        if match.group(1) == '"':
            graph.setdefault(path, []).append((target, number))
            folder = os.path.dirname(target)
            if path.startswith("tests/"):
                if folder not in layers and not target.startswith("tests/"):
                    error(path, number, f"{target} is in no layer")
            elif layer not in layers:
                error(path, number, "deploy/layers.cmake has no row for this folder")
            elif folder not in layers[layer]:
                error(path, number, f"{layer} may not include {target}")
            elif folder == "node/migrate" and layer == "node" and path != "node/main.cc":
                error(path, number, "only the main function of kembard includes the code for older formats")
        elif path.startswith(PURE):
            if not PURE_SYSTEM.match(target) or target in PURE_BANNED:
                error(path, number, f"the pure core may not include <{target}>")


def check_namespaces(path, lines):
    """A file of the tools is in the namespace of one of its folders. A block of forward declarations may differ."""
    folders = path.replace("kembarctl", "ctl").split("/")[1:-1]
    for number, line in enumerate(lines, 1):
        if (match := re.fullmatch(r"\}  // namespace kembar(?:::(\w+))?", line)) and match[1] not in folders:
            error(path, number, f"the namespace must be kembar::NAME, with one of these names: {', '.join(folders)}")


def check_cycles(graph):
    state = {}

    def visit(path, trail):
        state[path] = "open"
        for target, number in graph.get(path, []):
            if state.get(target) == "open":
                error(path, number, "include cycle: " + " -> ".join(trail + [path, target]))
            elif target not in state:
                visit(target, trail + [path])
        state[path] = "done"

    for path in list(graph):
        if path not in state:
            visit(path, [])


def check_functions(path, lines):
    """Top-level and member function bodies: from a line that opens one to its closing brace."""
    depth_start = None
    for number, line in enumerate(lines, 1):
        opens = re.match(r"^(?:  )?[A-Za-z_~][^;#]*\)[^;]*\{\s*$", line) or (
            re.match(r"^(?:  )?\s*.*\)\s*(const)?\s*(override)?\s*\{\s*$", line)
            and not line.startswith("    ")
        )
        if depth_start is None and opens and not re.match(r"^\s*(namespace|class|struct|enum)", line):
            indent = len(line) - len(line.lstrip())
            depth_start = (number, indent)
        elif depth_start and re.match(r"^ {%d}\}" % depth_start[1], line):
            length = number - depth_start[0] + 1
            if length > FUNCTION_LINES_MAX:
                error(path, depth_start[0], f"function of {length} lines (at most {FUNCTION_LINES_MAX})")
            depth_start = None


def check_text(path, lines):
    if len(lines) > FILE_LINES_MAX:
        error(path, 1, f"file of {len(lines)} lines (at most {FILE_LINES_MAX})")
    head = [l for l in lines[:9] if l.strip() and not l.startswith(("#!", "# Tier: ", "# Subjects: "))] + ["", ""]
    if not head[0].endswith(LICENCE):
        error(path, 1, f"begins without the line {LICENCE}")
    # A file that implements a header needs no comment of its own: the header says what it is for.
    own_header = f'#include "{os.path.splitext(path)[0]}.h"'
    if head[1] != own_header and (head[1].startswith("#include") or not head[1].startswith(("//", "#", '"""'))):
        error(path, 1, "begins without a comment that says what it is")
    for number, line in enumerate(lines, 1):
        if path.endswith((".h", ".cc")):
            if len(line) > LINE_CHARS_MAX:
                error(path, number, f"line of {len(line)} characters")
            code = line.split("//")[0]
            for pattern, why in BANNED:
                if pattern.search(code if "FIXME" not in pattern.pattern else line):
                    error(path, number, why)
            call = BARE_JSON.search(NOT_JSON.sub("", code))
            if call and not path.startswith("tests/") and JSON_PARSERS.get(path) != call.group(1):
                error(path, number, "deep JSON ends the program: use ParseJson of replicator/base/json.h")
            if SLOT_SQL.search(code) and not path.startswith(("tests/", *SLOT_MODULE)):
                error(path, number, "use ReadSlots, DropSlot or DropSlotStatement of tools/common/postgres")


def check_registered(root, path):
    """Each folder of tests must be built (tests/CMakeLists.txt); a test elsewhere would not run."""
    if path.endswith("_test.cc"):
        folder = os.path.dirname(path).removeprefix("tests/unit/")
        with open(os.path.join(root, "tests/CMakeLists.txt"), encoding="utf-8") as cmake:
            if folder not in " ".join(re.findall(r"kembar_unit\(\w+ ([^)]*)", cmake.read())).split():
                error(path, 1, "tests/CMakeLists.txt does not build this folder")
    if path.startswith("tests/e2e/") and path.endswith("_test.py"):
        with open(os.path.join(root, "tests/e2e/CMakeLists.txt"), encoding="utf-8") as cmake:
            if "*_test.py" not in cmake.read():
                error(path, 1, "no glob in tests/e2e/CMakeLists.txt covers this test")


def check_subjects(path, lines, layers):
    """A subject is a folder of the code, so that a change finds its tests."""
    known = {folder.removeprefix("tools/") for folder in [*layers, *map(os.path.dirname, layers)]} | OTHER_SUBJECTS
    named = [word for line in lines if line.startswith("# Subjects: ") for word in line.split()[2:]]
    for subject in re.findall(r"^tests/(?:e2e|unit)/(.*)/", path) + named:
        if subject not in known:
            error(path, 1, f"the subject {subject} is no folder of deploy/layers.cmake")
    if path.endswith("_long_test.py") and "# Tier: long" not in lines:
        error(path, 1, "its name says long, and its tier does not")


def check_test_imports(path, lines):
    if re.fullmatch(r"tests/e2e/[^/]+\.py", path):
        error(path, 1, "a test lies in the folder of its subject, and what tests share in tests/harness")
    for number, line in enumerate(lines, 1):
        if re.match(r"\s*(from|import) \w+_test\b", line):
            error(path, number, "nothing imports a test: move what is shared to tests/harness")


def check_docs(root):
    for folder, _, names in os.walk(root):
        if "/build" in folder or "/.git" in folder or "/var" in folder:
            continue
        for name in names:
            if not name.endswith(".md"):
                continue
            path = os.path.join(folder, name)
            with open(path, encoding="utf-8") as handle:
                for number, line in enumerate(handle, 1):
                    for target in re.findall(r"\]\(([^)#:]+)(?:#[^)]*)?\)", line):
                        if not os.path.exists(os.path.join(folder, target)):
                            error(os.path.relpath(path, root), number, f"link to nowhere: {target}")


def main():
    root = sys.argv[1]
    layers = read_layers(root)
    graph = {}
    count = 0
    for path in sources(root):
        count += 1
        with open(os.path.join(root, path), encoding="utf-8") as handle:
            lines = handle.read().split("\n")
        if lines and lines[-1] == "":
            lines.pop()
        check_text(path, lines)
        check_registered(root, path)
        if path.endswith(("_test.py", "_test.cc")):
            check_subjects(path, lines, layers)
        if path.endswith(".py"):
            check_test_imports(path, lines)
        if path.endswith((".h", ".cc")):
            check_includes(path, lines, layers, graph)
            check_functions(path, lines)
            if path.startswith("tools/"):
                check_namespaces(path, lines)
    check_cycles(graph)
    check_docs(root)
    for line in errors:
        print(line)
    print(f"{count} files checked, {len(errors)} breaches")
    return 1 if errors or count == 0 else 0


if __name__ == "__main__":
    sys.exit(main())
