#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""kembar-bench: measurements from a client's side.

`append` runs the load generator kembar-load, which must be fast and therefore is a program of its own.
The other commands start nodes and servers with the harness of the end-to-end tests.
"""
import argparse
import functools
import json
import os
import statistics
import subprocess
import sys
import tempfile

BIN = os.path.dirname(os.path.abspath(sys.argv[0]))
LOAD = os.path.join(BIN, "kembar-load")
os.environ.setdefault("KEMBAR_BIN", BIN)
for part in ("harness", "peers", "formats"):
    sys.path.append(os.path.join(os.path.dirname(os.path.realpath(__file__)), "..", part))


class Parser(argparse.ArgumentParser):
    """Prints a wrong command line as one line, like the other programs."""

    def __init__(self, **options):
        super().__init__(allow_abbrev=False, **options)

    def error(self, message):
        print(f"error: {message} (hint: see kembar-bench --help)", file=sys.stderr)
        sys.exit(2)


class Version(argparse.Action):
    def __call__(self, parser, *_):
        done = subprocess.run([LOAD, "--version"], capture_output=True, text=True, check=True)
        print(done.stdout.replace("kembar-load", "kembar-bench"), end="")
        parser.exit()


def shared_options():
    """Adds the options that may come before or after the command."""
    options = Parser(add_help=False, argument_default=argparse.SUPPRESS)
    options.add_argument("--node", help="where nodes are, HOST:PORT[,HOST:PORT...] (KEMBAR_NODE)")
    options.add_argument("--log", help="the log (default: the only one)")
    options.add_argument("--timeout", type=float, help="seconds until an append is given up (30)")
    options.add_argument("--output", choices=("table", "json"))
    return options


def line_options(command):
    parts = ["check", "commits", "delay", "documents", "first-copy", "catch-up"]
    command.add_argument("--only", nargs="+", choices=parts, default=parts, metavar="PART",
                         help=f"measure only these of {', '.join(parts)}; the first four need root")
    command.add_argument("--clients", type=int, nargs="+", default=[1, 16], help="pgbench -c (1 16)")
    command.add_argument("--mbit", type=float, nargs="+", help="the link's megabits a second (5; documents: 10 100)")
    command.add_argument("--round-trip", type=float, help="the link's round trip in ms (30; documents: 40)")
    command.add_argument("--jitter", type=float, help="by how many ms the round trip varies (0; documents: 20)")
    command.add_argument("--loss", type=float, help="the percentage of packets that each direction loses (0)")
    command.add_argument("--queue", type=float, help="how many ms of packets a router holds (250)")
    command.add_argument("--tcp", choices=("cubic", "bbr", "reno"), help="the sites' congestion control (cubic)")
    command.add_argument("--kembar-bin", help="the directory of kembard (default: that of this program)")


def parse():
    shared = shared_options()
    parser = Parser(prog="kembar-bench", description=__doc__.split("\n", maxsplit=1)[0],
                    parents=[shared])
    parser.add_argument("--version", action=Version, nargs=0, default=argparse.SUPPRESS,
                        help="print the version")
    commands = parser.add_subparsers(dest="command", metavar="COMMAND")
    commands.add_parser("append", parents=[shared], add_help=False,
                        help="clients that append as fast as they can; see append --help")
    failover = commands.add_parser(
        "failover", parents=[shared],
        help="the time from the command to the first append that is acknowledged again")
    failover.add_argument("--to", required=True, help="the node that becomes primary")
    failover.add_argument("--without", action="append", default=[], help="a lost node; may be repeated")
    failover.add_argument("--kembarctl", help="the program (default: the one beside this)")
    failover.add_argument("--kill-pid", type=int,
                          help="a process to kill when the clock starts: the primary")

    def local(name, about, compares=False, **numbers):
        """A measurement that starts its own servers. `numbers`: the default and the meaning of each option.
        `compares`: it runs the programs of --release in its own rounds. Otherwise it is run once for each build."""
        command = commands.add_parser(name, parents=[shared], help=about)
        command.add_argument("--dir", default=tempfile.gettempdir(),
                             help="where to make directories: on the disk that is measured")
        command.add_argument("--repeat", type=int, default=1,
                             help="run the whole measurement so often; medians are shown (1)")
        command.add_argument("--release", metavar="VERSION", nargs=1 if compares else "+", default=[],
                             help="also measure the programs of this release, commit or directory; they are built once")
        command.set_defaults(compares=compares)
        for option, (value, meaning) in numbers.items():
            command.add_argument(f"--{option}", type=type(value), default=value, help=f"{meaning} ({value})")
        return command

    comparing = functools.partial(local, compares=True)

    comparing("capture", "the CPU time of a captured transaction, while pgbench works at a steady rate",
              seconds=(5, "how long each rate is measured in each round"),
              rounds=(3, "how often each is measured; medians are shown")
              ).add_argument("--rates", type=int, nargs="+", default=[50, 500], help="transactions a second (50 500)")
    postgres = local(
        "postgres", "what capture costs a PostgreSQL server, beside pg_recvlogical and its own synchronous standby",
        clients=(16, "pgbench -c"), scale=(10, "pgbench -s"),
        seconds=(8, "how long each way is measured in each round"),
        rounds=(2, "how often each way is measured; medians are shown"))
    postgres.add_argument("--pg-bin", help="the directory of initdb (default: that of the newest server)")
    postgres.add_argument("--kembar-bin", help="the directory of kembard (default: that of this program)")
    postgres.add_argument("--keep", action="store_true", help="keep the directories of the server and the nodes")
    comparing("restore", "how long an initial sync and a restore take, beside pg_dump | pg_restore",
              rows=(1_000_000, "rows of the table"), rounds=(1, "how often each is measured; medians are shown"),
              updates=(0, "how often each row is updated while it is captured"))
    comparing("compare", "records that are durable at two sites, beside PostgreSQL, etcd and Redis",
              seconds=(3.0, "how long each system is measured in each round"),
              rounds=(3, "how often each is measured; medians are shown"), size=(1000, "bytes of a record")
              ).add_argument("--clients", type=int, nargs="+", default=[1, 16, 64, 256], help="(1 16 64 256)")
    local("certificates", "what mutual TLS and rights cost, with and without a network delay",
          seconds=(2.0, "how long each load is measured in each round"), line=(10, "the link's round trip in ms"),
          rounds=(7, "how often each is measured; medians are shown"), size=(1000, "bytes of a record"))
    local("attack", "how long honest appends take while somebody misuses a node that this command starts",
          seconds=(3.0, "how long each attack lasts in each round"), rounds=(3, "how often; medians are shown"))
    local("hub", "the same load on one of many logs and on all of them, and what idle logs cost",
          size=(1000, "bytes of a record"), seconds=(3.0, "how long each number of logs is measured in each round"),
          rounds=(3, "how often each is measured; medians are shown")
          ).add_argument("--logs", type=int, nargs="+", default=[1, 10, 100, 1000], help="(1 10 100 1000)")
    local("bucket", "memory, local storage, index and requests of a hub that keeps its documents in SeaweedFS",
          logs=(600, "logs of the hub; each gets one document"), files=(2_000, "more documents, in one log"),
          bytes=(200_000_000, "bytes in these"), room=(64, "the hub's local storage in MiB"))
    local("offices", "how soon a hub serves filled offices after a restart, with a new index, and after its loss",
          records=(100_000, "records of each office"), size=(300, "bytes of a record"),
          files=(1_000, "documents of each office"), bytes=(20_000_000, "bytes in these"),
          cache=(64, "the hub's cache in MiB")
          ).add_argument("--offices", type=int, nargs="+", default=[5, 50], help="each has a node and a link (5 50)")
    local("province", "how long small offices wait at a hub with certificates, during a large one's initial sync",
          offices=(11, "small offices, each with a database, files and an agent"), small=(2_000, "rows of each"),
          rows=(2_000_000, "rows of the large office"), seconds=(20, "how long it is measured before that sync"),
          nodes=(1, "several: it measures the cost and the loss of a node instead. They share an S3 store, and each "
                    "has --offices offices without a database"))
    local("scrub", "what appends lose while the scrub reads at its default rate",
          bytes=(500_000_000, "bytes of the log's records"), size=(1000, "bytes of a record"),
          seconds=(2.0, "how long each load is measured in each round"),
          rounds=(7, "how often each is measured; medians are shown"))
    local("signatures", "what appends lose while the sites sign checkpoints", size=(1000, "bytes of a record"),
          seconds=(1.2, "how long each load is measured in each round"),
          rounds=(9, "how often each is measured; medians are shown"))
    local("length", "how a node with a long log starts and answers, beside a log with a hundredth of the records",
          records=(10_000_000, "records of the long log"))
    local("site-failover",
          "the time from the failover until an application works at the other site, with its rows and files",
          files=(2_000, "uploaded files"), bytes=(200_000_000, "bytes in all files"),
          rows=(200_000, "rows of the database"))
    takeover = local("takeover", "the runbook's takeover, cold and warm, beside pg_restore and rsync; it needs root",
                     rows=(2_000_000, "rows of the database"), tables=(200, "its tables"),
                     files=(100_000, "uploaded files"))
    takeover.add_argument("--file-bytes", type=int, default=8_000, help="the mean size of a file (8000)")
    takeover.add_argument("--link-mbit", type=float, default=0, metavar="RATE",
                          help="measure instead a new server that is filled over a link of this rate")
    parts = ["cold", "warm", "open", "waiting"]
    takeover.add_argument("--only", nargs="+", choices=parts, default=parts, metavar="PART",
                          help=f"measure only these of {', '.join(parts)}")
    large = local("large-office", "the initial sync, searches, a restart, capture and takeovers of an office with "
                                  "packages, each beside PostgreSQL's own tools; it needs root",
                  tables=(200, "tables of the database"), rate=(50, "transactions a second of the part capture"),
                  seconds=(20, "how long the part capture lasts"),
                  rest=(60, "seconds between the initial sync and the look at the nodes' memory"))
    large.add_argument("--rows", type=int, nargs="+", default=[200_000, 2_000_000],
                       help="rows of each office; it has a twentieth as many files of 8 kB (200000 2000000)")
    parts = ["initial-sync", "restart", "questions", "capture", "cold", "warm", "waiting"]
    large.add_argument("--only", nargs="+", choices=parts, default=parts, metavar="PART",
                       help=f"measure only these of {', '.join(parts)}")
    comparing("catch-up", "how fast an empty mirror gets a log, beside cp and rsync, and how long live records take meanwhile",
              bytes=(200_000_000, "bytes of the log's records"), mbit=(5, "the slow link's megabits a second"),
              seconds=(5, "how long live records are measured"), rounds=(3, "how often it catches up; medians are shown"))
    local("documents", "how long files take to the other site and back, beside cp, rsync and restic",
          small=(1_000, "how many small files"), large=(4, "how many large files"),
          bytes=(100_000_000, "bytes in all small files, and in all large ones"),
          rounds=(2, "how often each is measured; medians are shown"))
    local("archive", "how fast the archive is written and restored, beside restic on the same S3 server",
          files=(500, "how many files"), bytes=(1_000_000_000, "bytes in all files"),
          rounds=(2, "how often each is measured; medians are shown"))
    line_options(local(
        "line", "commits, delays and documents on a slow link, beside PostgreSQL's standby, rsync and restic",
        seconds=(12, "how long pgbench runs, and how long the documents fill the link; delays take half of it"),
        scale=(16, "pgbench -s"), files=(20, "how many documents cross the link"),
        bytes=(0, "bytes of the initial sync and of the catch-up; 0 means 1 GB and 500 MB"),
        rounds=(3, "how often the initial sync and the catch-up are measured; medians are shown")))
    years = local("years", "how each operation grows with ten times the size, and with thirty times the history",
                  files=(200_000, "files of the large office; the small one has a tenth"),
                  rows=(30_000, "living rows of the offices with a history"),
                  jobs=(1, "how many of the four offices run at once; more than one disturbs the column `seconds`"))
    parts = ["size", "updated", "refilled"]
    years.add_argument("--only", nargs="+", choices=parts, default=parts, metavar="PART",
                       help=f"measure only these of {', '.join(parts)}")
    local("undo", "how long a wrong UPDATE takes to be listed and undone, and how long the application waits",
          rows=(2_000_000, "rows of the database"), tables=(200, "its tables"),
          changed=(100_000, "rows that the UPDATE changes"))
    local("arrival", "the replication lag and the age of the recovery point on 5 Mbit/s; it needs root",
          seconds=(60, "how long the office works, and works on after the bulk job"),
          bytes=(1_000_000, "bytes of an upload"), rows=(300_000, "rows that the bulk job inserts")
          ).add_argument("--kembar-bin", help="the directory of kembard (default: that of this program)")
    deadline = local("deadline", "how soon bids are protected at a tender's deadline on a slow link, and which alarms "
                                 "are raised meanwhile; it needs root",
                     mbit=(5.0, "the link's megabits a second"), seed=(1, "chooses the sizes and times of the bids"),
                     bids=(20, "how many bids arrive"), seconds=(180, "the time from the start to the deadline"))
    deadline.add_argument("--bid-mb", type=float, default=5, help="the median size of a bid in MB (5)")
    deadline.add_argument("--large-mb", type=float, default=300, help="the size of one early bid; 0 means none (300)")
    deadline.add_argument("--kembar-bin", help="the directory of kembard (default: that of this program)")
    local("idle", "the records, bytes, packets and CPU time of a day on which nobody works; it needs root",
          seconds=(1_200, "how long it is measured"), settle=(40, "seconds between the initial sync and the measurement")
          ).add_argument("--beside", metavar="DIR", help="the directory of other programs, which run at the same time")
    args, rest = parser.parse_known_args()
    if rest and args.command != "append":
        parser.error(f"{rest[0]} is not known")
    if args.command is None:
        parser.error("a command is needed")
    if getattr(args, "repeat", 1) < 1:
        parser.error("--repeat must be at least 1")
    return args, rest


def append(args, rest):
    """Replaces this process by kembar-load, so that a signal to it stops the load."""
    given = [f"--{name}={value}" for name, value in vars(args).items() if name != "command"]
    os.execv(LOAD, [LOAD, *given, *rest])


def medians(results):
    """Joins results of one shape. Each number is a median of its own."""
    first = results[0]
    if isinstance(first, dict):
        keys = dict.fromkeys(key for one in results for key in one)
        return {key: medians([one[key] for one in results if key in one]) for key in keys}
    if isinstance(first, list):
        return [medians(parts) for parts in zip(*results)]
    return statistics.median_low(results) if all(isinstance(one, (int, float)) for one in results) else first


def results_by_build(measure, args):
    """The builds take turns, and every second run has the reverse order, so that a drift of the machine hits all."""
    from builds import builds_of
    results = {build: [] for build in builds_of(args)}
    for run in range(args.repeat):
        for build in list(results)[::-1 if run % 2 else 1]:
            with build.in_use():
                results[build].append(measure(args))
    return {build.name: medians(of_build) for build, of_build in results.items()}


def cell(value):
    if isinstance(value, dict):
        return ", ".join(f"{key} {part}" for key, part in value.items())
    return " ".join(f"{part:.0f}" for part in value) if isinstance(value, list) else str(value)


def print_table(rows):
    """Prints Markdown, as in docs/internals/performance.md. A single result gets one line for each of its figures.
    A result with a summary consists of several tables."""
    if isinstance(rows, dict) and "summary" in rows:
        for title, table in rows.items():
            if table:
                print(f"### {title}")
                print_table(table)
        return
    if isinstance(rows, dict) and "figures" in rows:
        rows = rows["figures"]
    if isinstance(rows, dict):
        rows = [{"figure": key, "value": value} for key, value in rows.items()]
    keys = list(dict.fromkeys(key for row in rows for key in row))
    lines = [keys, ["---"] * len(keys), *([cell(row.get(key, "")) for key in keys] for row in rows)]
    widths = [max(map(len, column)) for column in zip(*lines)]
    for line in lines:
        print("|", " | ".join(cell.ljust(width) for cell, width in zip(line, widths)), "|")


def main():
    args, rest = parse()
    if args.command == "append":
        append(args, rest)
    if getattr(args, "kembar_bin", None):
        os.environ["KEMBAR_BIN"] = args.kembar_bin
    # import the harness only here, because that takes time
    modules = {"compare": "compare", "hub": "compare", "length": "compare", "catch-up": "transfer",
               "documents": "transfer", "certificates": "compare", "attack": "attack", "scrub": "scrub"}
    modules["signatures"] = "signatures"
    modules["archive"] = "archive_speed"
    modules.update(years="years", idle="idle", arrival="arrival", takeover="takeover_speed", undo="undo_speed")
    modules["line"] = "line_rows"
    modules["deadline"] = "deadline"
    modules["bucket"] = "bucket"
    modules["offices"] = "offices"
    modules["province"] = "province"
    modules["capture"] = "capture"
    modules["large-office"] = "large_office"
    by_build = getattr(args, "release", []) and not args.compares
    module = __import__(modules.get(args.command, "measure"))
    try:
        measure = getattr(module, args.command.replace("-", "_"))
        result = (results_by_build(measure, args) if by_build else
                  medians([measure(args) for _ in range(getattr(args, "repeat", 1))]))
    except (AssertionError, OSError, subprocess.SubprocessError) as error:
        print("error:", " ".join(str(error).split()), file=sys.stderr)
        return 1
    if getattr(args, "output", "table") == "json":
        print(json.dumps(result))
    elif by_build:
        for name, figures in result.items():
            print(f"## {name}")
            print_table(figures)
    else:
        print_table(result)
    return 0


if __name__ == "__main__":
    sys.exit(main())
