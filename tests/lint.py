#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Reads the source files with a compiler. There are four checks:

  alone    compiles each file of the product by itself.
  tidy     runs clang-tidy on every file, also on the tests. ONLY_IN_NEW_CODE counts only in new lines (new_code.py).
  gcc      lets g++ read the product with the warnings of the release, which the first tier does not build.
  analyze  runs clang's static analyzer along the paths of the product. It is too slow for tests/run.sh.

clang-tidy spends much of its time on the headers of libraries. So it reads many files together
(TIDY_GROUPS), and the names in their anonymous namespaces must differ.

Usage: lint.py alone|tidy|gcc|analyze BUILD_DIR [JOBS]. BUILD_DIR is a build by clang with at least the target
kembar_grpc_pch, because its generated and precompiled headers are used. Prints what was found; exit status 1 if there was anything.
What passed is not read again while no source file has changed.
"""
import concurrent.futures
import functools
import hashlib
import itertools
import json
import os
import re
import shlex
import subprocess
import sys
import tempfile

import new_code

ROOT = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
PRODUCT = ("tools", "node", "replicator", "proto/wire")  # the largest first
# clang-tidy reads each group of folders as one file. A file belongs to the first group that fits.
TIDY_GROUPS = (["tests/unit"], ["tools"], ["node", "proto/wire"], ["tests"], ["replicator"])
COSTLY = ("<spdlog/", "<nlohmann/json.hpp", "<rocksdb/", "<CLI/", ".grpc.pb.h")  # parts of the names of headers
ENTRIES = ("main", "LLVMFuzzerTestOneInput")  # several files of a group define these
# The speed of tests' own code does not matter, GoogleTest's fixtures have protected destructors, and a test's seed is
# fixed on purpose.
NOT_IN_TESTS = ["--checks=-performance-*,-cppcoreguidelines-virtual-class-destructor,-bugprone-random-generator-seed"]
# These checks are younger than the code in which they find something, or have learned to see more since.
ONLY_IN_NEW_CODE = {
    "bugprone-assignment-in-if-condition", "bugprone-command-processor", "bugprone-inc-dec-in-conditions",
    "bugprone-random-generator-seed", "bugprone-return-const-ref-from-parameter",
    "bugprone-suspicious-stringview-data-usage", "bugprone-throwing-static-initialization",
    "bugprone-unchecked-string-to-number-conversion", "performance-inefficient-vector-operation"}
ANALYZER = ["--checks=-*,clang-analyzer-*,-clang-analyzer-cplusplus.NewDeleteLeaks",
            *(f"--extra-arg={word}" for word in ("-Xclang", "-analyzer-config", "-Xclang", "mode=shallow"))]


def members(path):
    """The source files that a unity file puts together; a file by itself stands for itself."""
    if not path.endswith("_cxx.cxx"):
        return [path]
    with open(path, encoding="utf-8") as file:
        return re.findall(r'^#include "(.*)"$', file.read(), re.M)


@functools.cache
def sources(build):
    """Returns the command that compiles each file of the project, without input and output."""
    with open(os.path.join(build, "compile_commands.json"), encoding="utf-8") as file:
        database = json.load(file)
    commands = {}
    for entry in database:
        words = shlex.split(entry["command"].split(" -o ")[0])
        compiler = next(i for i, word in enumerate(words) if os.path.basename(word).startswith("clang"))
        commands.update((name, words[compiler:]) for name in members(entry["file"]))
    return commands


@functools.cache
def included(path):
    """The headers that a file includes, also through headers of the project. Those of libraries begin with <."""
    with open(path, encoding="utf-8") as file:
        names = set(re.findall(r'^#include "?(<.*>|[^"]*)', file.read(), re.M))
    own = [os.path.join(ROOT, name) for name in names if os.path.exists(os.path.join(ROOT, name))]
    return frozenset(names).union(*map(included, own))


def options_of(build):
    """The options that name headers, macros and the language, for all files together."""
    options = {}
    for command in sources(build).values():
        for before, word in zip(command, command[1:]):
            if word.startswith(("-D", "-I", "-std=")):
                options[word] = None
            elif before == "-isystem":
                options[before + word] = None
    return list(options)


def weight(headers):
    """Estimates how long these headers take to compile."""
    return len(headers) + 20 * sum(any(library in name for name in headers) for library in COSTLY)


def shared_by(files):
    return frozenset.intersection(*map(included, files))


def alike_files(build):
    """Groups the files of the product that include much the same. Two groups are joined while that saves time."""
    @functools.cache
    def has_pch(file):
        return "-include-pch" in without_common_headers(sources(build)[file])

    @functools.cache
    def saving(files):
        return (len(files) - 1.5) * weight(shared_by(files)) if len(files) > 1 else 0

    def gain(pair):
        same_start = has_pch(pair[0][0]) == has_pch(pair[1][0])
        return saving(pair[0] + pair[1]) - saving(pair[0]) - saving(pair[1]) if same_start else 0

    product = tuple(f"{ROOT}/{folder}/" for folder in PRODUCT)
    groups = [(source,) for source in sorted(sources(build)) if source.startswith(product)]
    gain = functools.cache(gain)
    while gain(pair := max(itertools.combinations(groups, 2), key=gain)) > 0:
        groups = [group for group in groups if group not in pair] + [pair[0] + pair[1]]
    return sorted(groups, key=len, reverse=True)


def without_common_headers(command):
    """The precompiled standard headers would hide a missing #include."""
    text = re.sub(r" -Xclang -include(-pch)? -Xclang \S*/kembar_pch\.dir/\S*", "", shlex.join(command))
    return shlex.split(text)


def compile_alone(build, files):
    """Compiles each of the files by itself. The headers that all of them include are compiled only once,
    which hides no missing #include."""
    command = [*without_common_headers(sources(build)[files[0]]), *options_of(build), "-w"]
    common = sorted(shared_by(files))
    found = []
    with tempfile.TemporaryDirectory() as folder:
        if len(files) > 1:
            with open(f"{folder}/shared.h", "w", encoding="utf-8") as file:
                file.writelines(f"#include {name if name[0] == '<' else json.dumps(name)}\n" for name in common)
            found += run([*command, "-fpch-instantiate-templates", "-x", "c++-header", f"{folder}/shared.h", "-o",
                          f"{folder}/shared.pch"], build)
            # clang takes the last precompiled header. That one refers to the one of gRPC.
            command += ["-Xclang", "-include-pch", "-Xclang", f"{folder}/shared.pch"]
        for file in files:
            found += run([*command, "-fdelayed-template-parsing", "-fsyntax-only", file], build)
    return found


def group_of(name):
    return next(group for group in TIDY_GROUPS if name.startswith(tuple(f"{folder}/" for folder in group)))


def joined(build, folders, prefix):
    """Writes a file that includes all files of the folders. Returns its path."""
    files = [f"{ROOT}/{name}" for name in project_files("*.cc") if group_of(name) == folders]
    together = os.path.join(build, f"{prefix}{os.path.basename(folders[0])}.cc")
    with open(together, "w", encoding="utf-8") as file:
        for number, source in enumerate(files):
            file.writelines(f"#define {entry} {entry}_{number}\n" for entry in ENTRIES)
            file.write(f'#include "{source}"\n')
            file.writelines(f"#undef {entry}\n" for entry in ENTRIES)
    return together


def gcc(build, folders):
    command = sources(build)[f"{ROOT}/node/main.cc"]
    warnings = [word for word in command if word.startswith("-W") and "thread-safety" not in word]
    # A class may have a member of an anonymous namespace, because that file is included only here.
    return run(["g++", "-fsyntax-only", *options_of(build), *warnings, "-Wshadow", "-Wno-subobject-linkage",
                joined(build, folders, "gcc-")], build)


def counts(finding, new_lines):
    place = re.fullmatch(r"(.*?):(\d+):\d+: .* \[([^],]*),-warnings-as-errors\]", finding)
    if not place or place[3] not in ONLY_IN_NEW_CODE:
        return True
    return any(int(place[2]) in lines for lines in new_lines.get(os.path.relpath(place[1], ROOT), []))


def tidy(build, folders, analyze):
    """Reads all files of the folders together. `analyze`: only the static analyzer runs, and follows paths."""
    # The analyzer follows paths in included files only if the name of the main file has this word.
    together = joined(build, folders, "UnifiedSource-" if analyze else "tidy-")
    checks = ANALYZER if analyze else [] if folders[0] in PRODUCT else NOT_IN_TESTS
    library = [word for word in sources(build)[f"{ROOT}/node/main.cc"] if word.startswith("--gcc-install-dir=")]
    found = run(["clang-tidy-22", "--quiet", f"--config-file={ROOT}/.clang-tidy", *checks, together, "--", *library,
                 *options_of(build)], build)
    new_lines = new_code.new_lines(ROOT)
    return [finding for finding in found if counts(finding, new_lines)]


def run(command, directory):
    """What the command complains of, or nothing."""
    done = subprocess.run(command, cwd=directory, capture_output=True, text=True, check=False)
    found = [line for line in (done.stdout + done.stderr).splitlines()
             if re.search(r"(error|warning): ", line)]
    if done.returncode and not found:
        found = [f"{shlex.join(command)}: exit status {done.returncode}", done.stderr]
    return found


def project_files(*patterns):
    """The files that git tracks or would track, relative to ROOT."""
    names = subprocess.run(["git", "ls-files", "--cached", "--others", "--exclude-standard", "--", *patterns],
                           cwd=ROOT, capture_output=True, text=True, check=True).stdout.split()
    return sorted(name for name in names if os.path.exists(os.path.join(ROOT, name)))


def fingerprint():
    """A digest of every file that can change the result."""
    digest = hashlib.sha256()
    for name in project_files("*.h", "*.cc", "*.proto", "*CMakeLists.txt", ".clang-tidy", "tests/lint.py"):
        with open(os.path.join(ROOT, name), "rb") as file:
            digest.update(name.encode() + hashlib.sha256(file.read()).digest())
    return digest.hexdigest()


def main():
    if len(sys.argv) < 3 or sys.argv[1] not in ("alone", "tidy", "gcc", "analyze"):
        sys.exit(__doc__)
    what, build = sys.argv[1], os.path.abspath(sys.argv[2])
    jobs = int(sys.argv[3]) if len(sys.argv) > 3 else os.cpu_count()
    passed, now = os.path.join(build, f"lint-{what}-passed"), fingerprint()
    if os.path.exists(passed):
        with open(passed, encoding="utf-8") as file:
            if file.read() == now:
                print("nothing has changed since this passed")
                return
    with concurrent.futures.ThreadPoolExecutor(jobs) as pool:
        if what == "alone":
            work = [pool.submit(compile_alone, build, group) for group in alike_files(build)]
        elif what == "gcc":
            work = [pool.submit(gcc, build, folders) for folders in TIDY_GROUPS if folders[0] in PRODUCT]
        else:
            groups = [group for group in TIDY_GROUPS if what == "tidy" or group[0] in PRODUCT]
            work = [pool.submit(tidy, build, folders, what == "analyze") for folders in groups]
        found = sorted({line for job in work for line in job.result()})
    print(f"{len(work)} groups of files", *found, sep="\n")
    if found or not work:
        sys.exit(1)
    with open(passed, "w", encoding="utf-8") as file:
        file.write(now)


main()
