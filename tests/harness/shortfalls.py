# SPDX-License-Identifier: Apache-2.0
"""An `Office` with the application `Bids` is lost while a job moves its bids."""
from waits import wait_mirrored, wait_no_difference


def take_over_and_name(office, spoiled, incomplete):
    """Every outlet names the same packages. Returns the commands of the last lines."""
    test = office.test

    def commands_in(text):
        return [line.strip() for line in text.splitlines() if line.startswith("    kembarctl restore")]

    planned = office.take_over(office.jambi, "--without", "tebo", "--dry-run").json()["shortfall"]
    test.assertEqual([one["package"] for one in planned["spoiled"]], [f"paket/{n}" for n in spoiled])
    test.assertEqual((planned["incomplete"], planned["unfinished"], planned["unknown"]), (incomplete, [], None))
    commands = [one["command"] for one in planned["spoiled"]]
    words = office.words(office.jambi, "--without", "tebo")
    test.assertEqual(commands_in(office.cluster.ctl(*words, "--dry-run").out), commands)
    done = office.cluster.ctl("--yes", *words, seconds=120)
    test.assertEqual(commands_in(done.err.split("[1/")[0]), commands)
    test.assertEqual(commands_in(done.out), commands)
    test.assertEqual(office.take_over(office.jambi, "--without", "tebo").json()["shortfall"], planned)

    stated = office.cluster.try_ctl("--output", "json", "report").json()["statement"]["shortfall"]
    text = office.cluster.try_ctl("report").out
    for one in stated["spoiled"] + planned["spoiled"]:
        test.assertIn(one.pop("command").split(" --overwrite")[0], text)
    test.assertEqual(stated, planned)
    test.assertEqual(office.application.unreadable(office.jambi), spoiled)
    return commands


def lose_during_job(office, rows_ahead, warm):
    """Returns the commands that the takeover prints."""
    tebo = office.tebo
    office.start_split_agents()
    wait_mirrored(office.cluster)
    if warm:
        office.start_warm_copies(office.jambi, "epns_siaga")
    (office.files_agent if rows_ahead else tebo.agent).stop()
    office.application.run_job(tebo)
    wait_no_difference(office.cluster.try_ctl, *(tebo.rows_to_compare() if rows_ahead else tebo.files_to_compare()))
    office.lose_tebo()
    if rows_ahead:
        return take_over_and_name(office, [1, 2, 3, 4], [{"package": "paket/7", "files": ["new.doc"]}])
    return take_over_and_name(office, [6], [])
