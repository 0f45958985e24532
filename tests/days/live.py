# SPDX-License-Identifier: Apache-2.0
"""Lives through bad days, each in a process of its own, and prints their table."""
import argparse
import contextlib
import functools
import multiprocessing
import os
import sys
import tempfile
import traceback
import unittest

from days import DAYS, Day
from hardware import require_loop_devices
from matrix import CELLS
from person import ONLY_READS
from sites import Province, install, kept_disks
from servers import require_servers

# Each wrong hint must spoil its day in this way. It replaces a text in all that `status` prints.
PLANTED = {
    "failover-for-takeover": ("old-server-returns", "kembarctl takeover", "kembarctl failover", "lead nowhere"),
    "newest-for-last-good": ("ransomware", "--as-of last-good", "--as-of newest", "is lost|files are back|nowhere"),
    "wrong-site": ("database-disk-dead", "takeover --to tebo", "takeover --to jambi", "was refused"),
}
SCENARIOS, GROUPS = {**DAYS, **CELLS}, {"days": DAYS, "matrix": CELLS}


def live(disks, name):
    """Returns the verdict, its reasons, and what the operator has typed."""
    with Province(disks) as province:
        day = Day(province)
        if name in PLANTED:
            name, right, wrong, _ = PLANTED[name]
            day.person.misread = lambda text: text.replace(right, wrong)
        try:
            SCENARIOS[name](day)
            wrongs = day.evening()
        except unittest.SkipTest as why:
            return "skipped", [str(why)], []
        except Exception as error:  # a fault of the bed spoils this day too, and the others go on
            traceback.print_exc(file=sys.stdout)
            wrongs = [str(error) if isinstance(error, AssertionError) else f"the test bed has failed: {error!r}"]
        for server in day.person.desks() if wrongs and day.spse else []:
            print(server.try_shell("journalctl -n 20 -o cat -u kembard -u kembar-agent | cut -c -300").out)
        return "wrong" if wrongs else "right", wrongs, day.person.typed


def live_into_file(disks, logs, name):
    with open(os.path.join(logs, name), "w", buffering=1, encoding="utf-8") as log:
        with contextlib.redirect_stdout(log), contextlib.redirect_stderr(log):
            return name, *live(disks, name)


@contextlib.contextmanager
def installed():
    require_servers()
    require_loop_devices()
    if folder := os.environ.get("KEMBAR_DAY_DISKS"):
        yield kept_disks(folder)
        return
    with tempfile.TemporaryDirectory(prefix="kembar-days-") as folder:
        yield install(folder)


def live_all(disks, names, logs, jobs):
    """Returns the verdicts."""
    print("| day | verdict | changing commands until SPSE runs | in all | lines of the longest output |", flush=True)
    verdicts = []
    with multiprocessing.Pool(jobs) as pool:
        for name, verdict, wrongs, typed in pool.imap_unordered(functools.partial(live_into_file, disks, logs), names):
            changing = [one for one in typed if not ONLY_READS.search(one.line)]
            print(f"| {name} | {verdict} | {sum(not one.spse_ran for one in changing)} | {len(changing)} |",
                  max((len(one.shown.splitlines()) for one in typed), default=0), "|",
                  *(f"\n    {why[:1000]}" for why in wrongs[:8]), flush=True)
            verdicts.append(verdict)
    return verdicts


def main():
    parser = argparse.ArgumentParser(prog="tests/days/run.sh", description=__doc__, epilog=(
        f"`days` stands for {', '.join(DAYS)}. `matrix` stands for {', '.join(CELLS)}. "
        f"These have a wrong hint, and must fail: {', '.join(PLANTED)}. "
        "KEMBAR_DAY_DISKS names a folder that keeps the installed disks for later runs."))
    parser.add_argument("days", nargs="*", metavar="DAY", default=["days"], help="the default is `days`")
    parser.add_argument("--jobs", type=int, default=3, help="how many days run at once")
    args = parser.parse_args()
    names = list(dict.fromkeys(name for word in args.days for name in GROUPS.get(word, [word])))
    if unknown := set(names) - {*SCENARIOS, *PLANTED}:
        parser.error(f"there is no day {min(unknown)} (hint: see --help)")
    logs = tempfile.mkdtemp(prefix="kembar-days-logs-")
    print(f"All that the operator types and reads is in {logs}.", flush=True)
    try:
        with installed() as disks:
            verdicts = live_all(disks, names, logs, args.jobs)
    except unittest.SkipTest as why:
        print(f"No day can run: {why}")
        verdicts = []
    print(f"{verdicts.count('right')} passed, {verdicts.count('wrong')} failed")
    return "wrong" in verdicts or "right" not in verdicts


if __name__ == "__main__":
    sys.exit(main())
