# SPDX-License-Identifier: Apache-2.0
"""The measurement `years` of kembar-bench: how the cost of each operation grows with an office's size and history."""
import contextlib
import os
import tempfile
from argparse import Namespace
from collections.abc import Callable
from functools import partial
from typing import Any

from apart import each_apart
from pg_server import absent
from years_office import FILES_OF_PACKAGE, Cost, Office

SIZE, SIZE_LIMIT = 10, 13.0
HISTORY, HISTORY_LIMIT = 30, 1.5
FIND_LIMIT_S = 1.0
READ_ALL_HISTORY = ("prove", "first archive run", "first export", "index made again", "a new mirror")

Costs = dict[str, Cost]


def cost_of_questions(office: Office) -> Costs:
    """These take milliseconds, so each is asked three times. Processor time is the median, and the rest the most."""
    questions = {"status": ("status",), "package list": ("package", "list"),
                 "package show": ("package", "show", "paket/1"), "package find": ("package", "find", "Batanghari"),
                 "cut list": ("cut", "list")}
    costs = {"the page's list of packages": office.cost(office.show_page, office.nodes)}
    for name, words in questions.items():
        tries = [office.cost(partial(office.ctl, *words), office.nodes) for _ in range(3)]
        costs[name] = Cost(sorted(one.cpu_s for one in tries)[1], max(one.memory_mib for one in tries),
                           max(one.seconds for one in tries))
    return costs


def cost_of_copies(office: Office, with_files: bool) -> Costs:
    archive = ("archive", "run", "--config", office.new_archive())
    export = ("export", "--to", office.path(office.new_target()))
    database = ("postgres", "--dsn", office.server.create_database(office.new_target()))
    commands: dict[str, tuple[str, ...]] = {
        "first archive run": archive, "second archive run": archive, "first export": export, "second export": export,
        "restore postgres": ("restore", *database), "compare postgres": ("compare", *database)}
    if with_files:
        files = ("restore", "documents", "--to")
        commands["restore documents --package"] = (*files, office.path(office.new_target()), "--package", "paket/1")
        commands["restore documents"] = (*files, office.path(office.new_target()))
        commands["drill"] = ("drill", "run", "--dir", office.folder)
    # This comes last, because the nodes keep the memory in which they have read a package's history.
    commands["prove"] = ("prove", "--package", "paket/1", "--to", office.path(office.new_target()))
    return {name: office.cost(partial(office.ctl, *words), office.nodes) for name, words in commands.items()}


def cost_of_operations(office: Office, with_files: bool) -> Costs:
    """Each program is started anew first, so that its memory is not that of earlier work."""
    everybody = [*office.nodes, office.agent]
    costs = {}
    for name, site, lost in (("a new mirror", "jambi", ""), ("index made again", "jambi", "index"),
                             ("start of a node", "tebo", None)):
        office.stop_node(site, lost)
        # A new mirror is also the work of the primary.
        daemons = office.nodes if lost == "" else [office.cluster[site]]
        costs[name] = office.cost(partial(office.start_node, site), daemons)
    office.stop_node("jambi")
    office.start_node("jambi")
    office.agent.terminate()
    costs["start of the agent"] = office.cost(office.start_agent, everybody)
    costs["audit"] = office.cost(office.audit, everybody)
    return costs | cost_of_questions(office) | cost_of_copies(office, with_files)


def of_size(files: int) -> list[Costs]:
    with contextlib.ExitStack() as stack:
        office = Office(stack, files, rows=files // FILES_OF_PACKAGE)
        first_copy = office.cost(office.start_agent, [*office.nodes, office.agent])
        return [{"first copy": first_copy} | cost_of_operations(office, with_files=True)]


def of_history(rows: int, refill: bool) -> list[Costs]:
    """The costs when each row was written once, and when it was written HISTORY times."""
    with contextlib.ExitStack() as stack:
        office = Office(stack, FILES_OF_PACKAGE, rows)
        office.start_agent()

        def write(rounds: int) -> None:
            for _ in range(rounds):
                office.write_again(refill)
            office.wait_streamed()
            office.wait_counted()

        def measure() -> Costs:
            costs = cost_of_operations(office, with_files=False)
            office.stop_node("tebo")
            office.start_node("tebo")
            office.wait_streamed()
            return costs | {"one more round of writing": office.cost(partial(write, 1), [*office.nodes, office.agent])}

        young = measure()
        write(HISTORY - 2)
        # The agent compares a table once after it was emptied. That is no part of the start which is measured.
        office.agent.terminate()
        office.start_agent()
        return [young, measure()]


def compared(office: str, before: Costs, after: Costs, limit_of: Callable[[str], float | None]) -> list[dict[str, Any]]:
    rows = []
    for name, old in before.items():
        new, limit = after[name], limit_of(name)
        ratios = round(new.cpu_s / old.cpu_s, 2), round(new.memory_mib / old.memory_mib, 2)
        rows.append({"office": office, "operation": name, "cpu_s_before": round(old.cpu_s, 3),
                     "cpu_s": round(new.cpu_s, 3), "cpu_ratio": ratios[0], "memory_mib_before": old.memory_mib,
                     "memory_mib": new.memory_mib, "memory_ratio": ratios[1], "seconds": round(new.seconds, 2),
                     "limit": limit, "mark": "exempt" if limit is None else "ok" if max(ratios) <= limit else "OVER"})
    return rows


def years(args: Namespace) -> list[dict[str, Any]]:
    assert args.files >= SIZE * FILES_OF_PACKAGE, f"--files must be at least {SIZE * FILES_OF_PACKAGE}"
    assert args.rows >= 1 and args.jobs >= 1, "--rows and --jobs must be at least 1"
    assert os.path.isdir(args.dir), f"--dir {args.dir} is no directory"
    assert not absent(), absent()
    tempfile.tempdir = args.dir
    offices = {"size": [partial(of_size, args.files), partial(of_size, args.files // SIZE)],
               "updated": [partial(of_history, args.rows, False)], "refilled": [partial(of_history, args.rows, True)]}
    parts = [part for part in offices if part in args.only]
    results = iter(each_apart([office for part in parts for office in offices[part]], args.jobs))
    rows = []
    for part in parts:
        if part == "size":
            (large,), (small,) = next(results), next(results)
            rows += compared(f"{args.files} files", small, large, lambda _: SIZE_LIMIT)
            seconds = large["package find"].seconds
            rows.append({"office": f"{args.files} files", "operation": "package find, in seconds",
                         "seconds": round(seconds, 2), "limit": FIND_LIMIT_S,
                         "mark": "ok" if seconds < FIND_LIMIT_S else "OVER"})
        else:
            young, old = next(results)
            rows += compared(f"{args.rows} rows {part}", young, old,
                             lambda name: None if name in READ_ALL_HISTORY else HISTORY_LIMIT)
    return rows
