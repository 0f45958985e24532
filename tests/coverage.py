#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Lists the functions of the product that no test has entered. `tests/run.sh --coverage` calls its three steps.

Usage: coverage.py clear|prepare|list BUILD_DIR, for a build of the preset `coverage`.

  clear    forgets what was counted.
  prepare  lets every user count, because the services run under users of their own.
  list     writes BUILD_DIR/never-entered.txt, and prints how many functions of each folder it names.
"""
import collections
import pathlib
import re
import shutil
import subprocess
import sys

ROOT = pathlib.Path(__file__).resolve().parents[1]
COUNTERS = pathlib.Path("/dev/shm/kembar-coverage")  # as in CMakeLists.txt
PROGRAMS = ("kembard", "kembarctl", "kembar-agent", "kembar-notify")
PRODUCT = ("node", "proto", "replicator", "tools")


def output_of(*words: object, given: str = "") -> str:
    return subprocess.run([str(word) for word in words], input=given, stdout=subprocess.PIPE, text=True,
                          check=True).stdout


def clear(_: pathlib.Path) -> None:
    if COUNTERS.exists():
        shutil.rmtree(COUNTERS)
    COUNTERS.mkdir()


def prepare(build: pathlib.Path) -> None:
    for name in PROGRAMS:
        output_of(build / "bin" / name, "--version")
    for counters in COUNTERS.iterdir():
        counters.chmod(0o666)


def never_entered(lcov: str, build: pathlib.Path) -> dict[tuple[str, int], str]:
    """The symbol of each, by its file and line. A template is entered if one of its instances is."""
    symbols: dict[tuple[str, int], str] = {}
    for record in lcov.split("SF:")[1:]:
        path = (build / record.partition("\n")[0]).resolve()
        if not any(path.is_relative_to(ROOT / folder) for folder in PRODUCT):
            continue
        lines = {symbol: int(line) for line, symbol in re.findall(r"^FN:(\d+),(.*)", record, re.M)}
        entered = {lines[symbol] for symbol in re.findall(r"^FNDA:[1-9]\d*,(.*)", record, re.M)}
        for symbol, line in lines.items():
            name = symbol.rpartition(":")[2]
            if line not in entered and name.startswith("_ZN"):  # a lambda has no counter
                symbols[str(path.relative_to(ROOT)), line] = name
    return dict(sorted(symbols.items()))


def list_functions(build: pathlib.Path) -> None:
    merged, listing = build / "entered.profdata", build / "never-entered.txt"
    output_of("llvm-profdata-22", "merge", "-o", merged, *COUNTERS.iterdir())
    programs = [path for path in sorted((build / "bin").iterdir()) if path.name.startswith((*PROGRAMS, "unit_"))]
    symbols = never_entered(output_of("llvm-cov-22", "export", "--format=lcov", f"--instr-profile={merged}",
                                      *(f"--object={path}" for path in programs)), build)
    names = output_of("c++filt", "--no-params", given="\n".join(symbols.values()))
    names = re.sub(r"kembar::|\(anonymous namespace\)::|\[abi:cxx11\]", "", names)
    listing.write_text("".join(f"{file}:{line}: {name}\n" for (file, line), name in zip(symbols, names.splitlines())))
    for folder, count in collections.Counter(file.rpartition("/")[0] for file, _ in symbols).items():
        print(f"{count:5} {folder}")
    print(f"{listing} names these {len(symbols)} functions")


if __name__ == "__main__":
    STEPS = {"clear": clear, "prepare": prepare, "list": list_functions}
    if len(sys.argv) != 3 or sys.argv[1] not in STEPS:
        sys.exit(__doc__)
    STEPS[sys.argv[1]](pathlib.Path(sys.argv[2]).resolve())
