# SPDX-License-Identifier: Apache-2.0
"""What the application did at one site, and when: its commits in their order, its files, and the trouble that it had.

Each value that the application writes begins with a number of nine or more digits that it uses only once: its *mark*.
"""
import collections
import dataclasses
import hashlib
import math

# `identity` lasts as long as the column. `meaning` counts the migrations that have computed its values anew.
Column = collections.namedtuple("Column", "name type identity meaning", defaults=[0])
Shape = collections.namedtuple("Shape", "name columns")
# `rows`: {ROW_NAME: cells}. A table that is made anew gets another `oid`, and a rewritten one another `file`.
# `lines` are its part of the schema.
Table = collections.namedtuple("Table", "name columns rows oid file lines")
# The whole database after a transaction. `tables` are by their identities. `schema` is PostgreSQL's own description,
# as a set of (the name of a table or of another object, one line).
Commit = collections.namedtuple("Commit", "act xid schema tables")
# `path` is None while the content lies in the row. `row` is None for a file that no row names.
Document = collections.namedtuple("Document", "path digest mark row package")
# What a file or a folder has beside its content. A folder's time is None.
Attributes = collections.namedtuple("Attributes", "owner mode time")
# `before` and `after` are the places in Diary.commits of the commit before its first one, and of its last one.
Mistake = collections.namedtuple("Mistake", "kind begun before after")
# Each table has this column, which tells its rows apart and never changes.
ROW_NAME = "nomor"
# The table whose rows have a document, with the columns for a path and for a content.
DOCUMENTS, PATH, CONTENT = "dokumen", "berkas", "isi"
LETTERS = "nomor_surat"  # a sequence that the application calls by itself
RESERVED = 1_400_000_000  # ids above this are chosen by hand


def digest_of(content):
    return hashlib.sha256(content).hexdigest()


def key_of(column):
    return column.identity, column.meaning


def cells_of(shape, row):
    """A row by the identities and meanings of its columns. A scale does not change a number."""
    return {key_of(column): row[column.name] and row[column.name].removesuffix(".00") for column in shape.columns}


def marks_in(cells):
    firsts = (value[:30].partition(" ")[0] for value in cells.values() if value)
    return [mark for mark in firsts if len(mark) >= 9 and mark.isdigit()]


def package_of(table, cells):
    number = cells.get(("id" if table == "paket" else "paket_id", 0))
    return number and f"paket/{number}"


@dataclasses.dataclass
class Act:
    """It took effect between these two times."""
    begun: float
    accepted: float = math.inf


@dataclasses.dataclass
class Cause:
    """A trouble, with the alarms that it calls for. alarms.py has them by `kind`."""
    kind: str
    act: Act
    about: str = ""  # the site, the table or the incident that its alarm names
    due: bool = False  # it was bad enough that its alarm must come


class History:
    """The versions of one thing. None: it does not exist."""

    def __init__(self):
        self.versions = [(Act(-math.inf, -math.inf), None)]

    def add(self, act, value):
        self.versions.append((act, value))

    @property
    def newest(self):
        return self.versions[-1][1]

    def since(self, moment, until=math.inf):
        """The last version that was accepted before the moment, and all later ones that had begun by `until`."""
        first = max(n for n, (act, _) in enumerate(self.versions) if act.accepted < moment)
        return [self.versions[first][1]] + [value for act, value in self.versions[first + 1:] if act.begun <= until]


def histories():
    return collections.defaultdict(History)


class Diary:
    def __init__(self):
        self.commits = []
        self.tables = histories()  # the shapes, by the table's identity
        self.rows = collections.defaultdict(histories)  # by that, and by ROW_NAME
        self.files = histories()  # the digests, by path
        self.attributes = collections.defaultdict(set)  # all that each (path, digest) has had; a folder has no digest
        self.documents = histories()  # each keeps its name when it is moved or converted
        self.opened = 0.0  # what was accepted before this time is the matter of the first copy
        self.waiting_since = math.inf  # from then on, commits wait for both sites
        self.vanished = {}  # the rows that the disk has lost, each with that time. The commits keep them.
        self.moved = set()  # the marks that a migration has moved into another table
        self.kept = set()  # the rows that the last takeover has brought under an incident
        self.doubted = set()  # the paths that got a write with the old time before that takeover, unseen
        self.cleared = {}  # {row: (its table, its versions)} for those that the committee has deleted at the start
        self.clocks = []  # (an Act, by how many seconds a clock was wrong then)
        self.on_postgres_10 = False
        self.letter = 0  # the last number of LETTERS
        self.causes = []
        self.mistakes = []
        self.repairs = []  # the Acts of the commits that are the operator's commands, and not SPSE's
        self.done = 0.0  # when the last step or transaction has ended
        self.waits = []  # (seconds, statement) for each statement that has waited for a lock of Kembar
        self.logins = []  # how many seconds each has taken during maintenance
        self.errors = []  # of statements

    def add_commit(self, act, xid, schema, storage):
        """The histories have the new versions already. `storage`: {a table's name: (oid, file)}."""
        tables = {identity: Table(*shape.newest, {name: row.newest for name, row in self.rows[identity].items()
                                                  if row.newest}, *storage[shape.newest.name],
                                  frozenset(one for one in schema if one[0] == shape.newest.name))
                  for identity, shape in self.tables.items() if shape.newest}
        self.commits.append(Commit(act, xid, schema, tables))

    def commits_since(self, moment):
        """The last one that was accepted before the moment, and all later ones."""
        return self.commits[max((n for n, one in enumerate(self.commits) if one.act.accepted < moment), default=0):]

    def states_since(self, moment, table):
        """The table at each of these commits. None: it does not exist."""
        return [commit.tables.get(table) for commit in self.commits_since(moment)]

    def has_changed(self, moment, table, what):
        """Whether `what(state)` has changed since the moment, or the table has come or gone."""
        return len({state and what(state) for state in self.states_since(moment, table)}) > 1
