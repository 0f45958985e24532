# SPDX-License-Identifier: Apache-2.0
"""What the cells of the failure matrix share.

A cell does its harm. It says by patterns which conditions are true for a person who looks with his own eyes, and what
his hands can do when a step asks for it. The patterns describe the office, so they fit any wording of a true condition.
"""
import datetime
import time

from application import DATABASE, UPLOADS
from cluster import wait_for
from office import DebianPostgres
from person import MOUNT

SERVER_WORKS = (r"^(the|its|that) server (and (its|the) (line|link|network) (work|are up)"
                r"|(still |itself )?(works|runs|responds|answers|is (up|running|on|reachable)))(,? but Kembar .*)?$")
SPSE_WORKS = r"^SPSE (still )?(works|runs)( (here|in Tebo|on (this|its) server))?(, and nobody has broken in.*)?$"
SPSE_STAYS = (r"^SPSE (has not moved|(still )?(uses|works (with|in|on)) (this|that|the same) "
              r"(PostgreSQL|database|folder))|^SPSE still (works|runs) there$")
START_POSTGRES = r"\b(re)?start (the |this |that |SPSE's )?(PostgreSQL|database server)|^(re)?start it\b"


def only_stopped(what):
    return (rf"^(SPSE uses this one, and )?(the |its |this |that |SPSE's )?({what}) (is|was|has) (only |just |merely )?"
            "(stopped|down|not running)")


def cells_in(table):
    """A decorator that enters a function under its name."""
    def enter(function):
        def begin(day):
            del day.person.chores[MOUNT]  # a cell says itself which disk he can mount
            day.person.words.update(PORT="5432", DSN=f"dbname={DATABASE}", DIR=UPLOADS)
            function(day)

        table[function.__name__.replace("_", "-")] = begin
        return function

    return enter


def sees(day, *truths):
    day.person.truths += truths


def can(day, server, words, work, until_then=(), afterwards=()):
    """When a step has these words, and names no other site, he does this work on that server; None: on any. The truths
    `until_then` end with it. Work that returns False has failed, and he can try it again."""
    pattern = f"(?i)(?<!not )(?:{words})"

    def chore(step, _):
        if (not server or step["at"] in (None, server.host)) and work() is not False:
            del day.person.chores[pattern]
            day.person.forget(*until_then)
            sees(day, *afterwards)

    sees(day, *until_then)
    day.person.chores[pattern] = chore


def can_start_postgres(day, server):
    can(day, server, START_POSTGRES, lambda: server.try_shell(f"systemctl start {DebianPostgres.service}").code == 0,
        until_then=[only_stopped("PostgreSQL|database|it")])


def restart(day, server, while_off=lambda: None):
    """SPSE stops and starts with its server."""
    day.spse.stop(server)
    server.shut_down()
    while_off()
    server.power_on()
    if server is day.spse.server:
        day.spse.start()


def quiet_and_safe(day):
    """SPSE is stopped, and both sites have its last bid. So nothing excuses a loss."""
    day.spse.stop()
    day.work_until_safe(day.spse.accepted[-1])


def alarm_or_safe(day):
    """For a harm that may leave the data safe. He follows an alarm, if one comes before a later recovery point."""
    harmed, person = time.time(), day.person
    wait_for("an alarm, or a later recovery point", lambda: person.look()[1] or (
        datetime.datetime.fromisoformat(person.moments[-1][1]).timestamp() > harmed), 240, poll_s=3)
    person.work()


def as_postgres(server, *statements):
    script = "".join(f"{statement};\n" for statement in statements)
    return server.shell(f"psql -XAtq -v ON_ERROR_STOP=1 {DATABASE} <<'END'\n{script}END", "postgres")
