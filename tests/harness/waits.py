# SPDX-License-Identifier: Apache-2.0
"""The waits that tests share. A wait with another meaning gets another name, and is built on these.

`status` is a function that returns the JSON of `kembarctl status`, such as `cluster.status`. It may return {} while no
node has to answer. The waits for nodes are methods of `Cluster`, and `PgTest.wait_captured` waits for PostgreSQL's WAL.
"""
import datetime
import json
import re
import time

from cluster import HANG_S, POLL_S, Awaited, wait_for


def seconds_of(text):
    """A time of Kembar's JSON, in seconds since 1970; 0 for null."""
    return datetime.datetime.fromisoformat(text).timestamp() if text else 0


def is_safe_after(status, since):
    return status["safe"] and seconds_of(status["safe_until"]) > since


def _wait_answer(ask, what, holds, seconds, poll_s, show):
    answer = None

    def reached():
        nonlocal answer
        answer = ask()
        return answer != {} and holds(answer)

    try:
        wait_for(what, reached, seconds, poll_s)
    except Awaited as late:
        raise Awaited(f"{late}\n{show(answer)}") from None
    return answer


def wait_status(status, what, holds, seconds=HANG_S, poll_s=POLL_S):
    """Returns the first status for which `holds` is true. A failure shows the last one."""
    return _wait_answer(status, what, holds, seconds, poll_s, json.dumps)


def wait_shown(screen, pattern, seconds=HANG_S, poll_s=POLL_S):
    """Until the text that `screen` returns has this pattern. Returns the match. A failure shows the last text."""
    return re.search(pattern, _wait_answer(screen, repr(pattern), re.compile(pattern).search, seconds, poll_s, str))


def wait_safe(status, seconds=HANG_S, poll_s=POLL_S):
    """Until the verdict is Safe. The recovery point may still be older than the last write."""
    return wait_status(status, "Safe", lambda seen: seen["safe"], seconds, poll_s)


def wait_safe_after(status, since, seconds=HANG_S, poll_s=POLL_S):
    """Until the verdict is Safe, with a recovery point after this time."""
    return wait_status(status, f"Safe after {since}", lambda seen: is_safe_after(seen, since), seconds, poll_s)


def wait_recovery_point(status, since, seconds=HANG_S, poll_s=POLL_S):
    """Until the recovery point is after this time, whatever the verdict is."""
    return wait_status(status, f"a recovery point after {since}", lambda seen: seconds_of(seen["safe_until"]) > since,
                       seconds, poll_s)


def wait_alarm(status, *ids, holds=lambda alarm: True, seconds=HANG_S, poll_s=POLL_S):
    """Until an alarm with one of these ids is open, for which `holds` is true. Returns it."""
    def found(seen):
        return [one for one in seen["alarms"] if one["id"] in ids and holds(one)]

    return found(wait_status(status, f"the alarm {' or '.join(ids)}", found, seconds, poll_s))[0]


def wait_initial_sync(cluster, seconds=HANG_S):
    """Until Jambi has a recovery point."""
    wait_for("the initial sync to end", lambda: cluster.node_status("jambi")["data_until"], seconds)


def wait_mirrored(cluster):
    """Until Jambi has all that was written before this call, whatever the verdict is."""
    now = time.time()
    wait_for("Jambi to have all until now", lambda: seconds_of(cluster.node_status("jambi")["data_until"]) > now)


def wait_no_difference(ctl, *words, poll_s=POLL_S):
    """Until `kembarctl compare WORDS` succeeds. `ctl` runs kembarctl, as `cluster.try_ctl` does."""
    wait_for(f"compare {' '.join(words)} to succeed", lambda: ctl("compare", *words).code == 0, poll_s=poll_s)


def wait_recorded(site, level=True):
    """Until the log's newest state equals the database and the uploads of this site of an `Office`. `level`: and until
    both nodes have it."""
    for words in (site.rows_to_compare(), site.files_to_compare()):
        wait_no_difference(site.cluster.try_ctl, *words, "--as-of", "newest")
    if level:
        site.cluster.wait_level()


def wait_copied(agent, table, seconds=HANG_S):
    """Until the agent's copy of this table of the schema public is complete in the log."""
    wait_for(f"the copy of {table}",
             lambda: "storage" in (agent.tail.update().json(f"table/public.{table}") or {}), seconds)


def wait_reports(cluster, count, source=None, seconds=HANG_S):
    """Until the agent has reported so many times more for this source, or for each."""
    def newest():
        return [one["last_index"] for one in cluster.status()["sources"] if source in (None, one["source"])]

    for _ in range(count):
        before = max(newest())
        wait_for("a report", lambda before=before: min(newest()) > before, seconds)


def wait_metric(daemon, name, holds, seconds=HANG_S):
    """Until `holds` is true for this metric. One that is absent counts as 0."""
    wait_for(f"the metric {name} of {daemon.name}", lambda: holds(daemon.metric(name) or 0), seconds)
