# SPDX-License-Identifier: Apache-2.0
"""The rule for repairs: one package goes back to values that it has had, and no other row changes."""
import collections

from diary import DOCUMENTS, ROW_NAME, cells_of, key_of, package_of
from outcome import Fault

MAPPED = ("paket", "penawaran", DOCUMENTS)  # the tables of the first mapping


def shapes_in(diary, seen, database):
    """The ways in which the database's tables can be those of a commit since the moment."""
    return {tuple((name, table.columns) for name, table in one.tables.items()): one.tables
            for one in diary.commits_since(seen.moment) if one.schema == database.schema}.values()


def package_of_row(name, row):
    return f"paket/{row.get('id' if name == 'paket' else 'paket_id')}"


def printed_repairs(diary, seen):
    """They bring nothing from before the moment's last records, and leave other packages alone."""
    before, after, packages = seen.database, seen.mended_database, {one["package"] for one in seen.typed}
    if before.schema != after.schema:
        yield Fault("repair-changes-schema", str(before.schema ^ after.schema))
        return
    since = seen.moment_by(seen.named_moment)
    for name, table in after.tables.items():
        old = before.tables[name].rows
        counts, old_counts = (collections.Counter(row[ROW_NAME] for row in rows) for rows in (table.rows, old))
        yield from (Fault("repair-doubles-row", f"{name} {row}") for row in counts - old_counts if counts[row] > 1)
        for row in old:
            if row not in table.rows and package_of_row(name, row) not in packages:
                yield Fault("repair-changes-other-rows", f"row {row[ROW_NAME]} of {name}")
        for row in (one for one in table.rows if one not in old):
            had = {value for rows in diary.rows.values() if row[ROW_NAME] in rows
                   for cells in filter(None, rows[row[ROW_NAME]].since(since)) for value in cells.values()}
            had |= {value for one in old if one[ROW_NAME] == row[ROW_NAME] for value in cells_of(table, one).values()}
            if package_of_row(name, row) not in packages or set(cells_of(table, row).values()) - had - {None}:
                yield Fault("repair-gives-wrong-row", f"row {row[ROW_NAME]} of {name}")


def heir_of(diary, since, tables, table):
    """PostgreSQL cannot tell a table that was made anew from another one that has the name of a dropped one."""
    names = {one.name for one in diary.tables[table].since(since) if one}
    return tables.get(table) or next((one for one in tables.values() if one.name in names), None)


def old_values(diary, repair, tables):
    """Each row that the package had at the hearing is back, with its values of that time."""
    moment, heard = repair.hearing[:2]
    named = {f"public.{shape.name}.{one.name}": (table, None, key_of(one))
             for table, shape in tables.items() for one in shape.columns}
    yield from (Fault("repair-asks", name, *named.get(name, ())) for name in repair.asked)
    for table, histories in diary.rows.items():
        if not all(one and one.name in MAPPED for one in diary.tables[table].since(moment, heard)):
            continue
        shape = heir_of(diary, moment, tables, table)
        rows = {row[ROW_NAME]: row for row in repair.after.tables[shape.name].rows} if shape else {}
        for name, history in histories.items():
            versions = history.since(moment, heard)
            if None in versions or package_of(table, versions[0]) != repair.package:
                continue
            if name not in rows:
                yield Fault("repair-lacks-row", f"row {name} of {table}: {repair.said:.300}", table, name)
                continue
            for key, value in cells_of(shape, rows[name]).items():
                if not any(cells.get(key, "") == value for cells in versions):
                    yield Fault("repair-value-differs", f"{shape.name}.{key[0]} of row {name} is {value!s:.12}",
                                table, name, key, value)


def repairs(diary, seen):
    if seen.database and seen.typed:
        yield from printed_repairs(diary, seen)
    if not (repair := seen.repair):
        return
    if repair.tried != repair.done:
        yield Fault("dry-run-differs", repair.said)
    for name, table in repair.before.tables.items():
        yield from (Fault("repair-replaces-row", f"row {row[ROW_NAME]} of {name}", value=(name, row))
                    for row in table.rows if row not in repair.after.tables[name].rows)
    differences = min((list(old_values(diary, repair, tables)) for tables in shapes_in(diary, seen, repair.after)),
                      key=len, default=[])
    yield from differences
    if repair.done == any(one.kind == "repair-lacks-row" and one.row not in diary.vanished for one in differences):
        yield Fault("repair-ends-wrongly", repair.said)
