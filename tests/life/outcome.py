# SPDX-License-Identifier: Apache-2.0
"""What was seen of Kembar up to one takeover, and the form of a fault."""
import collections
import dataclasses
import datetime
import json
import math
import re

# `rule` is a key of judge.RULES. The last fields say what it is about; `table` and `column` are identities.
Fault = collections.namedtuple("Fault", "kind text table row column value package rule", defaults=[None] * 6)
# `by` had stated this moment at the time `heard`. The mirror had no record after `held` then.
Hearing = collections.namedtuple("Hearing", "moment heard held by")
# The JSON of `status` and of `package list`; None: no answer. `when`: "at work", "at rest" or "after the takeover".
Words = collections.namedtuple("Words", "when asked heard held status packages")
# `cause`: "first copy", "migration", "incident", "failover" or "other".
Refusal = collections.namedtuple("Refusal", "cause text")
# `restore package` as of this hearing, with the tables before and after it. `tried`, `done`: its dry run and the real
# one have ended with 0. `asked`: the columns for which the operator had to give a value. `plan`: the dry run's JSON.
Repair = collections.namedtuple("Repair", "package hearing before after tried done said asked plan")
# One run of a command in the running office: its exit code, its JSON, its errors, and the data after it.
Run = collections.namedtuple("Run", "code answer said database files")
# A repair or an undo of a diary.Mistake, at this `time`, after the commit with this place in the diary. `subject`: the
# package, or the table's identity. `option`: --overwrite, --keep-newer or None. `given`: {column: the value of --set}.
# `tried` is the dry Run, and `done` the real one.
Attempt = collections.namedtuple("Attempt",
                                 "mistake commit time typed command subject option has_as_of given tried done")
# `pending`: {path: its time} for the files that came after SPSE could start. `recent`: the paths of the new files that
# were there. `written`: SPSE's {path: digest} meanwhile, None for a deletion, and `found`: the same in the end. `log`:
# the records since the takeover. `said`: the errors of the fill.
Fill = collections.namedtuple("Fill", "pending recent written found log said")
# `text` is None for a deletion.
Record = collections.namedtuple("Record", "index package item text")


def seconds_of(text):
    return datetime.datetime.fromisoformat(text).timestamp()


class MirrorLog:
    """The mirror's records. Of docs/internals/formats.md, it knows only the names of items, the markers, who has
    ended an incident, and whether a table is copied."""

    def __init__(self, records=()):
        self.first = {}  # the first record with each mark and each digest
        self.xids = collections.defaultdict(list)  # the whole transactions, each with its times of commit
        self.files = collections.defaultdict(list)  # the records of each path
        self.rows = collections.defaultdict(list)  # the records of rows, by package
        self.closed = set()  # the incidents that a person has closed
        self.only_names = set()  # the tables that have a record without column numbers, and no copy after it
        self.last_index = 0
        for record in records:
            self.last_index = record.index
            kind, _, name = record.item.partition("/")
            for mark in re.findall(r"\b[0-9a-f]{9,64}\b", record.text or ""):
                self.first.setdefault(mark, record.index)
            if kind == "transaction" and (marker := json.loads(record.text))["xid"]:
                self.xids[marker["xid"]].append(seconds_of(marker["committed"]))
            elif kind == "document" and not name.startswith(".kembar"):
                self.files[name].append(record)
            elif kind == "incident-ended" and json.loads(record.text).get("by"):
                self.closed.add(name.partition("/")[0])
            elif kind == "row":
                self.rows[record.package].append(record)
            elif kind == "table":
                table = json.loads(record.text or "{}")
                if "storage" in table:
                    self.only_names.discard(name)
                elif table.get("identity", {}).get("width") == 0:
                    self.only_names.add(name)

    def has(self, mark, held=math.inf):
        return mark in self.first and self.first[mark] <= held

    def has_commit(self, commit):
        """Another server, or one that was reset, gives the same xid again."""
        return any(commit.act.begun <= time <= commit.act.accepted for time in self.xids.get(commit.xid, []))

    def file_at(self, path, index=math.inf):
        """The text of its record; None: the log has no such file then. A file may move between packages."""
        texts = {one.package: one.text for one in self.files.get(path, []) if one.index <= index}
        return next(filter(None, texts.values()), None)

    def package_of_file(self, path):
        """The mapping decides that, and a step may have changed it. "-": none."""
        return next((one.package for one in reversed(self.files.get(path, [])) if one.text), "-")

    def ends_with(self, path, digest):
        """None stands for a deletion."""
        return any(digest in one.text if digest and one.text else one.text == digest
                   for one in self.files.get(path, [])[-1:])

    def lacked_files(self, package, index, held):
        """The paths that the package's rows name at `index`, and that have no file from there to `held`."""
        rows = {one.item: one.text for one in self.rows[package] if one.index <= index}
        paths = re.findall(r"berkas/[\w/]+\.pdf", " ".join(filter(None, rows.values())))
        return [path for path in paths if not self.file_at(path, index)
                and not any(index < one.index <= held and one.text for one in self.files.get(path, []))]


@dataclasses.dataclass
class Outcome:
    hearings: list = dataclasses.field(default_factory=list)
    words: list = dataclasses.field(default_factory=list)
    log: MirrorLog = dataclasses.field(default_factory=MirrorLog)
    stalled: bool = False  # the moment has not passed the last step, although the office had time for that
    ended: list = dataclasses.field(default_factory=list)  # the last words of programs that ended by themselves
    attempts: list = dataclasses.field(default_factory=list)
    # The takeover.
    planned: bool = False  # both sites have lived, so nothing may be lost
    refusals: list = dataclasses.field(default_factory=list)
    unknown: list = dataclasses.field(default_factory=list)  # the columns that its plan has called unknown
    options: dict = dataclasses.field(default_factory=dict)  # those that the operator has added
    answer: dict | None = None  # None: it has not taken over
    fill: Fill | None = None
    database: object = None  # a catalog.Database, before any repair
    files: dict = dataclasses.field(default_factory=dict)  # {path: digest}, before any repair
    attributes: set = dataclasses.field(default_factory=set)  # ((path, digest), Attributes), also after each repair
    last_good: set = dataclasses.field(default_factory=set)  # the rows that an incident's last good moment restores
    # When the operator has typed the printed commands.
    typed: list = dataclasses.field(default_factory=list)  # those entries of the answer's `spoiled`
    mended_database: object = None
    mended_files: dict = dataclasses.field(default_factory=dict)
    unusable: list = dataclasses.field(default_factory=list)  # the errors of the next inserts and uploads
    next_letter: float = math.inf
    repair: Repair | None = None

    def refused(self, cause):
        return any(refusal.cause == cause for refusal in self.refusals)

    @property
    def went_back(self):
        return self.options.get("--as-of", "newest") != "newest"

    @property
    def moment(self):
        """The latest one that was stated."""
        return max((hearing.moment for hearing in self.hearings), default=0)

    @property
    def named_moment(self):
        return max((hearing.moment for hearing in self.hearings if hearing.by == "takeover"), default=0)

    def moment_by(self, time):
        """All before this moment had reached the mirror at that time."""
        return max((hearing.moment for hearing in self.hearings if hearing.heard < time), default=0)

    def heard_after(self, time):
        """When it was first heard that the moment had passed that time."""
        return min((hearing.heard for hearing in self.hearings if hearing.moment > time), default=math.inf)
