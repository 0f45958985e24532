# SPDX-License-Identifier: Apache-2.0
"""What the application did, and when: each version of each table, row and document.

Each value that the application writes begins with a number of nine or more digits that it uses only once: its *mark*.
"""
import collections
import dataclasses
import hashlib
import math

# `identity` lasts as long as the column. `meaning` counts the migrations that have computed its values anew.
Column = collections.namedtuple("Column", "name type identity meaning", defaults=[0])
Shape = collections.namedtuple("Shape", "name columns")
# `path` is None while the content lies in the row. `row` is None for a file that no row names.
Document = collections.namedtuple("Document", "path digest mark row package")
# Each table has this column, which tells its rows apart and never changes.
ROW_NAME = "nomor"
# The table whose rows have a document, with the columns for a path and for a content.
DOCUMENTS, PATH, CONTENT = "dokumen", "berkas", "isi"
LETTERS = "nomor_surat"  # a sequence that the application calls by itself
RESERVED = 1_400_000_000  # ids above this are chosen by hand


def digest_of(content):
    return hashlib.sha256(content).hexdigest()


def cells_of(shape, row):
    """A row by the identities and meanings of its columns. A scale does not change a number."""
    return {(column.identity, column.meaning): row[column.name] and row[column.name].removesuffix(".00")
            for column in shape.columns}


@dataclasses.dataclass
class Act:
    """It took effect between these two times."""
    begun: float
    accepted: float = math.inf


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


class Diary:
    def __init__(self):
        self.tables = collections.defaultdict(History)  # by the table's identity
        self.rows = collections.defaultdict(lambda: collections.defaultdict(History))  # by that, and by ROW_NAME
        self.documents = collections.defaultdict(History)
        self.opened = 0.0  # what was accepted before this time is the matter of the first copy
        self.vanished = set()  # the rows that the disk has lost; nobody has deleted them
        # Those that were all rows of a table on PostgreSQL 10. After a rewrite, nothing tells that from a TRUNCATE.
        self.emptied_on_10 = set()
        self.disguised = False  # a file has got another content under its size and time
        self.letters = History()  # the last number of LETTERS
        self.steps = []  # (kind, Act) of each step that has begun
        self.waits = []  # (seconds, statement) for each statement that has waited for a lock of Kembar
        self.errors = []  # of statements
