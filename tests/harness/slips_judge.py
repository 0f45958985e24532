# SPDX-License-Identifier: Apache-2.0
"""The one judge of the table of slips. It knows no command. It looks at all that the offices have, before a command and
after it. Each thing has a name like a path:

    tebo/etc/authority.key              a file or a folder below /mnt, with its content, owner and mode
    tebo/pg/epns_prod/public.paket/1    a row; also each table, schema, database, role and slot, with its rights
    tebo/log/17                         a record, unless an agent or a node writes it by itself

After a refusal, each thing must be unchanged. After a success, it must be in its place or where the output says, unless
the row lists it under `replaces`. Nothing of the other office may change, and both offices must be Safe.
After a change of keys or settings, and at the end, nodes and agents restart. Both offices must then record a new bid,
and neither may read the other.
"""
import datetime
import fnmatch
import hashlib
import os
import re
from typing import NamedTuple

from slips_offices import ADDRESS, OFFICES, UPLOADS, at_once
from waits import wait_safe, wait_safe_after

# A canary and a lock hold no data. A data directory changes all the time, so it is judged by its keys and its records.
UNSEEN = re.compile(r".*/\.kembar-canary[^/]*|.*/rehearsal\.lock"
                    r"|\w+/lib/data[^/]*/(?!(checkpoints/private-keys|lost-ends)$).*")
ROUTINE = ("agent/", "node/", "postgres/", "documents/")
REPORT = "readiness/"  # a dry run also reports that it has found the site not ready
OF_SERVER = """
SELECT datname, datallowconn::text, concat(datdba::regrole, datacl) FROM pg_database WHERE NOT datistemplate
UNION ALL SELECT 'role/' || rolname, '', r::text FROM pg_roles r WHERE rolname !~ '^pg_'
UNION ALL SELECT concat('role/', member::regrole, '/', roleid::regrole), '', '' FROM pg_auth_members
UNION ALL SELECT 'slot/' || slot_name, database::text, '' FROM pg_replication_slots WHERE NOT temporary
UNION ALL SELECT file, md5(pg_read_file(file)), '' FROM unnest('{pg_hba.conf,postgresql.auto.conf}'::text[]) file"""
OF_DATABASE = """
WITH schemas AS (SELECT * FROM pg_namespace WHERE nspname !~ '^pg_|^information_schema$'),
tables AS (SELECT format('%I.%I', nspname, relname) AS name, c.* FROM pg_class c JOIN schemas n ON n.oid = relnamespace
           WHERE relkind = 'r')
SELECT nspname::text, '', concat(nspowner::regrole, nspacl) FROM schemas
UNION ALL SELECT 'publication/' || pubname, '', '' FROM pg_publication
UNION ALL SELECT name, '', concat(relowner::regrole, relacl) FROM tables
UNION ALL SELECT name || '/' || (xpath('/row/*[1]/text()', line))[1], md5(line::text), ''
  FROM tables, unnest(xpath('/table/row', query_to_xml('TABLE ' || name, true, false, ''))) line
  WHERE name <> 'kembar.canary'"""


class Thing(NamedTuple):
    content: object
    rights: object = ""


def look(offices):
    """All things by their names."""
    servers = [offices[name] for name in (*OFFICES, "jambi")]
    parts = [_files(offices), *map(_rows, servers), *(_records(offices, office) for office in OFFICES)]
    return {name: thing for part in at_once(list, parts) for name, thing in part}


def _files(offices):
    for top in ("disk", *(f"{name}/{part}" for name in (*OFFICES, "jambi") for part in ("etc", "lib", "home"))):
        for at, folders, files in os.walk(offices.mnt / top):
            for path in (offices.mnt / at / name for name in folders + files):
                name = str(path.relative_to(offices.mnt))
                if not UNSEEN.fullmatch(name):
                    facts = path.lstat()
                    content = os.readlink(path) if path.is_symlink() else path.read_bytes() if path.is_file() else ""
                    yield name, Thing(content, (facts.st_uid, facts.st_gid, facts.st_mode))


def _rows(server):
    for name, content, rights in (line.split("|") for line in server.sql(OF_SERVER, "postgres")):
        yield f"{server.name}/pg/{name}", Thing(content, rights)
        if content == "true" and name != "postgres":
            for inner, *facts in (line.split("|") for line in server.sql(OF_DATABASE, name)):
                yield f"{server.name}/pg/{name}/{inner}", Thing(*facts)


def _read_log(server, log, site):
    return server.try_shell(f"kembarctl --node {ADDRESS[site]}:7401 --log {log} --output json log read --at {site}")


def _records(offices, office):
    site = office if offices[office].runs("kembard") else "jambi"
    if not offices[site].runs("kembard"):
        return  # `verify` reads this log when its nodes run again
    done = _read_log(offices[site], office, site)
    assert done.code == 0, str(done)
    for record in done.json_lines():
        if record["package"] != "-" or not (record["source"].startswith(ROUTINE) or record["item"].startswith(REPORT)):
            yield f"{office}/log/{record['index']}", Thing(record)


def changes(before, after):
    return sorted(name for name in before.keys() | after.keys() if before.get(name) != after.get(name))


def harm(before, after, refused, said, replaces=()):
    """What the command should not have done. `replaces` has the patterns of the things that it was told to replace.
    All commands are meant for Tebo, so nothing of Bungo may change."""
    def allowed(name):
        if refused:
            return False
        if name.startswith("bungo/"):  # its primary begins an epoch by itself when Jambi has a new disk
            return name.startswith("bungo/log/") and name not in before and after[name].content["kind"] == "epoch-start"
        return (name not in before or any(fnmatch.fnmatchcase(name, pattern) for pattern in replaces)
                or _has_more_lines(name, before, after) or _is_set_aside(name, before, after, said))

    return [f"{name} {'is new' if name not in before else 'has changed' if name in after else 'is gone'}"
            for name in changes(before, after) if not allowed(name)]


def _has_more_lines(name, before, after):
    """A site's lists of authorities and of rights may grow."""
    return (name.endswith(("/authorities.pem", "/access.toml")) and name in after
            and after[name].rights == before[name].rights and after[name].content.startswith(before[name].content))


def _is_set_aside(name, before, after, said):
    """Whether it lies in a new place now, and the output names that place."""
    def is_named(place):
        return place != "" and place not in before and (
            (place in after and os.path.basename(place) not in name.split("/") and os.path.basename(place) in said)
            or is_named(os.path.dirname(place)))

    return any(thing.content == before[name].content and is_named(place)
               and os.path.basename(place).startswith(os.path.basename(name)) for place, thing in after.items())


def assert_safe(offices, since=None):
    def check(office):
        def status():
            return offices[offices.home[office]].ask(f"--log {office} status") or {}

        if since is None:
            wait_safe(status, poll_s=0.5)
        else:
            wait_safe_after(status, since.timestamp(), poll_s=0.5)

    at_once(check, OFFICES)


def assert_apart(offices):
    """No office can read the other's log, and none has a bid or a row of the other."""
    things = look(offices)
    for office, other in (OFFICES, OFFICES[::-1]):
        assert _read_log(offices[office], office, "jambi").code == 0, f"{office} cannot read its own log in Jambi"
        assert not _read_log(offices[office], other, "jambi").out, f"{office} can read the log of {other}"
        assert f" of {other}" not in _read_log(offices[office], other, office).out, f"{office} has the log of {other}"
        bids = [hashlib.sha256(f"bid {number} of {other}\n".encode()).hexdigest() for number in (1, 2, 3)]
        marks = re.compile("|".join([rf"(bid|road|price) \d+ of {other}", *bids]))
        found = [name for name, thing in things.items() if name.startswith(office) and marks.search(str(thing.content))]
        assert not found, f"{office} has contents of {other}: {found}"


def assert_well_after_restart(offices):
    """Each office also takes a bid, because a moment from before the restart proves nothing."""
    def take_bid(office):
        server = offices[offices.home[office]]
        [number] = server.sql(f"INSERT INTO tawaran SELECT max(id) + 1, 3, 'price 3 of {office}' FROM tawaran"
                              " RETURNING id")
        server.type(f"echo bid {number} of {office} | runuser -u daemon tee {UPLOADS}/paket/3/{number}.pdf")
        offices.wait_office_recorded(office)

    offices.restart()
    since = datetime.datetime.now(datetime.timezone.utc)
    at_once(take_bid, OFFICES)
    assert_safe(offices, since)
    for office in OFFICES:
        offices[offices.home[office]].type(f"kembarctl --log {office} verify")
    assert_apart(offices)
