# SPDX-License-Identifier: Apache-2.0
"""Runs lives side by side, each in a process of its own, and shortens one that fails. README.md has the usage."""
import argparse
import collections
import contextlib
import itertools
import multiprocessing.connection
import os
import pathlib
import re
import shutil
import signal
import sys
import tempfile
import traceback

import cluster
import pg_releases
import pg_server
import steps
from exceptions import EXCEPTIONS
from life import live
from outcome import Fault
from planted import PLANTED
from switched_off import OFF, switch_off
from world import make_template

IN_MEMORY = "/dev/shm"
ROOM_FOR_A_LIFE = 400 << 20

# `endings`: what the takeovers have refused or named. `kept`: the folder with the plan and the logs.
Result = collections.namedtuple("Result", "plan faults excused endings kept")


def kind_of(fault):
    return f"{fault.rule}: {fault.kind}"


def kinds_of(result):
    return collections.Counter(map(kind_of, result.faults))


def ending_of(attempt):
    words = ["a refused" if attempt.done.code else "a", attempt.command, attempt.option, attempt.given and "--set"]
    return " ".join(filter(None, words))


def endings_of(life):
    outcomes = [chapter.seen for chapter in life.chapters]
    named = any(seen.answer["shortfall"][key] for seen in outcomes if seen.answer for key in ("spoiled", "incomplete"))
    return (sorted({f"a refusal ({refusal.cause})" for seen in outcomes for refusal in seen.refusals})
            + ["a named loss"] * named + ["a killed command"] * bool(life.keyboard.killed)
            + ["a second disaster"] * (len(outcomes) == 3) + sorted(set(map(ending_of, outcomes[0].attempts))))


class Search(contextlib.ExitStack):
    def __init__(self, jobs, keep):
        super().__init__()
        self.jobs, self.keep, self._templates = jobs, keep, {}
        roomy = os.path.isdir(IN_MEMORY) and shutil.disk_usage(IN_MEMORY).free > jobs * ROOM_FOR_A_LIFE
        tempfile.tempdir = self.enter_context(
            tempfile.TemporaryDirectory(prefix="kembar-life-", dir=IN_MEMORY if roomy else None))
        os.chmod(tempfile.tempdir, 0o755)
        self._running = {}  # each process, by the pipe for its result
        self.callback(self._end_all)

    def _end_all(self):
        for process in self._running.values():
            process.terminate()
        for process in self._running.values():
            process.join()

    def _template(self, office, version=""):
        if (office, version) not in self._templates:
            programs = pg_releases.fetch(version) if version else pg_server.bin_dir()
            if not programs:
                sys.exit(f"error: PostgreSQL {version} could not be fetched")
            self._templates[office, version] = make_template(office, programs)
        return self._templates[office, version]

    def _live(self, plan, templates, pipe):
        cluster.die_with_parent()
        with tempfile.TemporaryDirectory() as folder:
            os.chmod(folder, 0o755)
            try:
                life = live(plan, folder, *templates)
                faults, excused, endings = life.faults, life.excused, endings_of(life)
            except Exception:  # a life that could not be judged has failed
                faults, excused, endings = [Fault("not-judged", traceback.format_exc(), rule="no rule")], {}, []
            kept = self._keep(plan, folder) if faults or plan.planted or os.environ.get("KEMBAR_KEEP") else None
        pipe.send(Result(plan, faults, excused, endings, kept))

    def _keep(self, plan, folder):
        os.makedirs(self.keep, exist_ok=True)
        kept = pathlib.Path(tempfile.mkdtemp(prefix=f"{plan.name}-", dir=self.keep))
        (kept / "plan.json").write_text(plan.to_json(), encoding="utf-8")
        for pattern in ("*.json", "*.pickle", "*.log", "*/*.log"):
            for path in pathlib.Path(folder).glob(pattern):
                shutil.copy(path, kept / "-".join(path.relative_to(folder).parts))
        return kept

    def results(self, plans):
        """In the order in which the lives end."""
        waiting = collections.deque(plans)
        while waiting or self._running:
            while waiting and len(self._running) < self.jobs:
                plan, (ours, theirs) = waiting.popleft(), multiprocessing.Pipe(duplex=False)
                templates = self._template(True, plan.postgres), self._template(False)
                process = multiprocessing.get_context("fork").Process(target=self._live, args=(plan, templates, theirs))
                process.start()
                theirs.close()
                self._running[ours] = process
            for pipe in multiprocessing.connection.wait(self._running):
                result = pipe.recv()
                self._running.pop(pipe).join()
                yield result

    def shorten(self, result):
        """Leaves steps out for as long as the first kind of fault stays."""
        kind, plans = kind_of(result.faults[0]), steps.shorter(result.plan)
        while some := list(itertools.islice(plans, self.jobs)):
            if failed := [one for one in self.results(some) if kind in kinds_of(one)]:
                result = min(failed, key=lambda one: len(one.plan.steps + one.plan.mistakes))
                plans = steps.shorter(result.plan)
        return result


def as_planted(result):
    """A life with a planted fault passes if the right rule has found that fault."""
    wanted = PLANTED[result.plan.planted].caught_by
    if any(re.match(wanted, kind) for kind in kinds_of(result)):
        shutil.rmtree(result.kept)
        return result._replace(faults=[], endings=[f"its fault found by {kind}" for kind in kinds_of(result)])
    return result._replace(faults=[Fault("not-found", wanted, rule="planted"), *result.faults])


def show(result):
    lines = [", ".join([f"life {result.plan.name} {'FAILED' if result.faults else 'passed'}", *result.endings])]
    if result.faults:
        lines += str(result.plan).splitlines()
        for kind, count in kinds_of(result).items():
            lines.append(f"{kind} ({count}): {next(one.text for one in result.faults if kind_of(one) == kind)}")
        lines.append(f"again: tests/life/run.sh --replay {result.kept}/plan.json")
    cluster.say("\n    ".join(lines))


def sum_up(results):
    spent, failed = os.times(), sum(bool(result.faults) for result in results)
    print(f"The lives took {sum(spent[:4]):.0f} s of processor time.")
    for ending, count in sorted(collections.Counter(one for result in results for one in result.endings).items()):
        print(f"{count:4} had {ending}")
    print("Exceptions, with their lives and their differences:")
    for name in EXCEPTIONS:
        counts = [result.excused[name] for result in results if name in result.excused]
        print(f"{len(counts):4} {sum(counts):6}  {name}")
    print(f"Switched off: {', '.join(OFF) or 'nothing'}.")
    for kind in sorted({kind for result in results for kind in kinds_of(result)}):
        names = sorted(result.plan.name for result in results if kind in kinds_of(result))
        print(f"{len(names)} had the fault {kind}: {' '.join(names[:12])}")
    print(f"{len(results) - failed} passed, {failed} failed")
    return 1 if failed else 0


def positive(text):
    if int(text) < 1:
        raise argparse.ArgumentTypeError("must be 1 or more")
    return int(text)


def read_options():
    parser = argparse.ArgumentParser(prog="tests/life/run.sh", description="Tests the programs in KEMBAR_BIN.")
    parser.add_argument("--seeds", type=positive, default=1, metavar="N", help="how many lives to draw")
    parser.add_argument("--base", type=int, default=1, metavar="B", help="the first seed")
    parser.add_argument("--mistakes", action="store_true", help="draw lives that have only mistakes and their repairs")
    parser.add_argument("--postgres", default="", metavar="VERSION", help="the office's PostgreSQL, such as 10.6")
    parser.add_argument("--replay", nargs="+", type=argparse.FileType(), metavar="FILE",
                        help="live the plans in these files, and draw none")
    parser.add_argument("--planted", nargs="*", metavar="NAME",
                        help="live with these faults of planted.py, or with all; each must be found")
    parser.add_argument("--shorten", action="store_true", help="look for a shorter form of each life that fails")
    parser.add_argument("--jobs", type=positive, default=min(3 * len(os.sched_getaffinity(0)), 24), metavar="N",
                        help="how many lives run at once")
    parser.add_argument("--keep", default=os.path.join(tempfile.gettempdir(), f"kembar-lives-{os.getuid()}"),
                        metavar="DIR", help="where the plans and logs of failed lives go")
    options = parser.parse_args()
    if not os.access(cluster.program("kembard"), os.X_OK):
        parser.error(f"{cluster.BIN} has no kembard: build the programs, or set KEMBAR_BIN")
    if pg_server.absent():
        parser.error(pg_server.absent())
    if unknown := set(options.planted or []) - PLANTED.keys():
        parser.error(f"planted.py has no fault {min(unknown)}")
    return options


def main():
    options = read_options()
    draw = steps.draw_mistakes if options.mistakes else steps.draw
    plans = ([steps.Plan.from_json(file.read()) for file in options.replay] if options.replay else
             [switch_off(draw(options.base + n, options.postgres)) for n in range(options.seeds)])
    if options.planted is not None:
        plans = [PLANTED[name].plan for name in options.planted or PLANTED]
    # Debian's pg_dump in PATH is a script that costs more than the dump.
    os.environ.update(PATH=f"{pg_server.bin_dir()}:{os.environ['PATH']}", LC_ALL="C.UTF-8")
    os.umask(0o022)
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(2))
    results = []
    with Search(options.jobs, options.keep) as search:
        for result in search.results(plans):
            results.append(as_planted(result) if result.plan.planted else result)
            show(results[-1])
        for result in results:
            if options.shorten and result.faults:
                cluster.say(f"Life {result.plan.name} is being shortened.")
                show(search.shorten(result))
    return sum_up(results)


if __name__ == "__main__":
    sys.exit(main())
