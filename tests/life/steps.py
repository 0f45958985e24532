# SPDX-License-Identifier: Apache-2.0
"""Draws the plan of a life from a seed. Nothing here has input or output.

A step names its table or its files by a number, which chooses among those that exist then. So each part of a plan is a
plan too, and a life can be shortened.
"""
import dataclasses
import json
import random

PICK = range(100)
SHORT = (0, 0, 0, 0.5, 2)  # seconds
LONG = (1, 3, 6, 12)
SOME = (1, 3, 10)
SITES = ("tebo", "jambi")
PROGRAMS = ("agent", "agent", "tebo", "jambi", "warm")

# Each kind of step with the values of its arguments. A method of the same name carries it out.
ROWS = {
    "write": dict(table=PICK, how=("insert", "update", "delete", "mixed", "rekey"), rows=SOME, seconds=SHORT),
    "keep_open": dict(table=PICK, seconds=(4, 8, 16), commit=(True, True, False)),
    "reserve_id": dict(table=PICK),
    "number_letters": dict(letters=(1, 300)),
}
FILES = {
    "upload": dict(files=SOME, kb=(1, 30, 200), where=("folder", "folder", "named", "row"), seconds=SHORT),
    "replace": dict(files=SOME, how=("in place", "by rename", "same size and time"), seconds=SHORT),
    "move": dict(files=(1, 10, 30), how=("rename", "rename", "link", "folder")),
    "convert": dict(files=SOME),
    "delete": dict(files=(1, 3)),
    "row_to_file": dict(files=SOME),
    "file_to_row": dict(files=SOME),
}
CHANGES = {
    "add_table": dict(key=(True, True, False), seconds=SHORT),
    "drop_table": dict(table=PICK, again=(False, True)),
    "rename_table": dict(table=PICK, again=(False, False, True), seconds=SHORT),
    "rebuild_table": dict(table=PICK),
    "add_column": dict(table=PICK, how=("empty", "default", "computed", "filled"), seconds=SHORT),
    "drop_column": dict(table=PICK, column=PICK, again=(False, True)),
    "rename_column": dict(table=PICK, column=PICK, how=("plain", "plain", "swap", "again"), seconds=SHORT),
    "retype_column": dict(table=PICK, column=PICK, how=("cast", "using"), seconds=SHORT),
    "change_key": dict(table=PICK, key=("id", "nomor", "id, nomor", "")),
    "change_sequence": dict(table=PICK, how=("jump", "rename", "replace")),
    "truncate": dict(table=PICK, rows=(0, 5), restart=(False, True)),
    "vacuum_full": dict(table=PICK),
    "move_data": dict(table=PICK, what=("rows", "values"), seconds=SHORT),
    "loosen_rule": dict(table=PICK),
}
TROUBLE = {
    "remap": dict(members=(True, False), folders=(True, False)),
    "thin_line": dict(kb_per_s=(30, 100, 300), seconds=(6, 12, 20)),
    "cut_line": dict(how=("closed", "silent", "one way"), seconds=LONG),
    "kill": dict(program=PROGRAMS, seconds=(0, 1, 4)),
    "freeze": dict(program=PROGRAMS, seconds=(1, 3, 6)),
    "wrong_clock": dict(program=PROGRAMS, by=("+7h", "-7h", "+90", "-90"), seconds=(3, 6, 12)),
    "lose_slot": dict(),
    "zero_page": dict(table=PICK, page=PICK, audit=(True, True, False)),
    "audit": dict(),
    "reset_wal": dict(),
    "reload_dump": dict(),
    "full_disk": dict(site=SITES, free_mb=(12, 17), seconds=(3, 6, 12)),
    "full_quota": dict(site=SITES, kb=(100, 1000), seconds=(3, 6)),
    "release": dict(copy=(False, True)),
}
KINDS = {**ROWS, **FILES, **CHANGES, **TROUBLE, "spoil_warm": dict(how=("crash", "row", "file")),
         "maintain": dict(how=("VACUUM FULL", "VACUUM FULL", "REINDEX TABLE"))}
# These come before all other steps, in rounds: a mistake, later work, and a repair. A table's number is its place among
# paket, penawaran, rekanan, riwayat and dokumen.
MISTAKES = {
    "wrong_update": dict(table=(0, 1, 1, 2, 4), column=PICK, rows=(3, 10, 30), how=("value", "value", "package")),
    "wrong_delete": dict(table=(1, 2, 4, 4), rows=(3, 10)),
    "reload_table": dict(table=(1, 1, 2), refill=("old rows", "old keys", "new keys"), transactions=(1, 2)),
    "delete_package": dict(),
}
MENDING = {
    "meet_mistake": dict(how=("same value", "other value", "deletion", "key", "path", "path")),
    "mend": dict(by=("undo", "undo", "package", "package", "table"), then=("--overwrite", "--keep-newer"),
                 as_of=(True, False)),
}
# The model of repairs knows a row by its table's name and its id, so no step between a mistake and its repair changes
# these. Nor does one hide a write from the agent.
LATER_WORK = {"write": dict(how=("insert", "update", "delete", "mixed")), "upload": dict(kb=(1, 30)),
              "replace": dict(how=("in place", "by rename")), "move": {}, "convert": {}, "delete": {},
              "row_to_file": {}, "file_to_row": {}}
LATER_CHANGES = ("add_column", "add_column", "drop_column", "rename_column", "retype_column", "retype_column",
                 "rebuild_table", "vacuum_full")
BREAK_THE_STREAM = {"lose_slot", "reset_wal", "reload_dump"}
LISTS_OF_STEPS = ("mistakes", "steps", "in_jambi", "at_home")
# Kinds with many forms are drawn more often.
WEIGHTS = dict(upload=2, move=3, add_column=2, rename_column=3, retype_column=2, move_data=2, kill=2)
# Each sort of day: how many kinds it may have of FILES, of CHANGES and of TROUBLE, and what is going on from its start.
DAYS = (
    (((1, 2, 4), (1, 2, 4), (1, 2, 3)), {}),
    (((0, 1, 3), (0, 1, 3), (0, 1, 2)), {}),
    # A deadline: uploads wait for the line.
    (((1, 2, 3), (0, 0, 1), (0, 0, 1)), dict(
        thin_line=dict(kb_per_s=[100], seconds=[20]), upload=dict(files=[10], kb=[200], where=["folder", "named"]))),
    # An upgrade while a job runs: PostgreSQL gives the agent no snapshot.
    (((0, 0, 1), (1, 2, 3), (0, 0, 1)), dict(keep_open=dict(seconds=[8, 16]))),
)


@dataclasses.dataclass(frozen=True)
class Step:
    at: float  # seconds since the first step could begin
    kind: str
    arguments: dict
    dice: int = 0  # the seed of all that the arguments leave open

    def __str__(self):
        return f"{self.at:5.1f} s  {self.kind} " + " ".join(f"{key}={value!r}" for key, value in self.arguments.items())


@dataclasses.dataclass(frozen=True)
class Plan:
    steps: tuple
    mistakes: tuple = ()  # these steps come first, one by one; `at` is the pause before each
    lost_at: float | None = None  # None: the site is lost when all steps have ended, and the office has come to rest
    first_copy: bool = False  # the steps begin together with the agent, and not when a moment has been stated
    rows_copied: bool = False  # the loss waits for the first copy of the rows, however slow the machine is
    warm: bool = False
    new_server: bool = False  # Jambi does not run SPSE, but fills a new server in Tebo
    reopens: bool = False  # the office has old files, and SPSE starts before they are back
    repair: int = 0  # after the takeover, this package is deleted, and brought back as it was at the first moment
    waiting: bool = False  # commits wait for both sites
    accepts: bool = False  # where the takeover offers both, the operator types --accept-loss, and not --as-of
    kills: bool = False  # the operator's commands are killed, and typed again
    goes_home: bool = False  # SPSE then takes the steps `in_jambi`, goes home, takes those `at_home`, and is lost again
    in_jambi: tuple = ()
    at_home: tuple = ()
    works_on: bool = False  # SPSE works in Jambi again after the way home was killed
    usual_periods: bool = False
    schema_check_s: int = 2
    batch_records: int = 4096
    upload_kb_per_s: int = 0
    postgres: str = ""  # the office's version; empty: the installed one
    planted: str = ""  # a fault of planted.py
    seed: int = 0
    name: str = ""

    def __str__(self):
        settings = [f"{key}={value!r}" for key, value in self._settings().items() if key not in ("lost_at", "name")]
        end = "at rest" if self.lost_at is None else f"{self.lost_at:5.1f} s"
        mistakes = [*self.mistakes, "at rest  the other steps begin"] * bool(self.mistakes)
        later = [*self.in_jambi, "at rest  SPSE goes home", *self.at_home] * self.goes_home
        return "\n".join(map(str, [" ".join(settings), *mistakes, *self.steps, f"{end}  the site is lost", *later]))

    def _settings(self):
        return {key: value for key, value in vars(self).items()
                if key not in LISTS_OF_STEPS and (key == "name" or value != getattr(Plan, key))}

    def to_json(self):
        """With one line for each step."""
        lists = {name: ",".join("\n  " + json.dumps(vars(step)) for step in getattr(self, name))
                 for name in LISTS_OF_STEPS if name == "steps" or getattr(self, name)}
        return json.dumps(self._settings())[:-1] + "".join(f', "{key}": [{one}]' for key, one in lists.items()) + "}\n"

    @staticmethod
    def from_json(text):
        fields = json.loads(text)
        return Plan(**fields | {name: tuple(Step(**step) for step in fields.get(name, ())) for name in LISTS_OF_STEPS})

    def has(self, *kinds):
        return any(step.kind in kinds for step in self.steps)

    def without(self, is_off):
        return dataclasses.replace(self, **{name: tuple(step for step in getattr(self, name) if not is_off(step))
                                            for name in LISTS_OF_STEPS})


def draw_kinds(dice, counts):
    """A life has only a few kinds of step. So these meet often, and no other kind hides what they do together."""
    kinds = [kind for kind in ROWS if dice.random() < (0.5 if kind in ("write", "keep_open") else 0.15)]
    for family, choices in zip((FILES, CHANGES, TROUBLE), counts):
        kinds += dice.choices(list(family), [WEIGHTS.get(kind, 1) for kind in family], k=dice.choice(choices))
    # Without the stream, nobody can tell a row that has vanished from one that was deleted.
    return [kind for kind in kinds if kind not in BREAK_THE_STREAM or "zero_page" not in kinds] or ["write"]


def draw_step(dice, kind, latest, **narrowed):
    forms = (KINDS | MISTAKES | MENDING)[kind]
    arguments = {name: dice.choice(narrowed.get(name, values)) for name, values in forms.items()}
    return Step(round(dice.uniform(0, latest), 1), kind, arguments, dice.randrange(1 << 30))


def draw(seed, postgres=""):
    dice = random.Random(seed)
    length = dice.uniform(4, 10)
    tables = dice.sample(PICK, dice.choice((1, 2, 5)))
    counts, background = dice.choice(DAYS)
    steps = [draw_step(dice, kind, 1, **narrowed) for kind, narrowed in background.items()]
    for kind in draw_kinds(dice, counts):
        for _ in range(dice.randint(1, 8 if kind == "write" else 3 if kind in FILES else 2)):
            steps.append(draw_step(dice, kind, length, table=tables))
    steps.sort(key=lambda step: step.at)
    first_copy, rests = dice.random() < 0.2, dice.random() < 0.35
    lost_at = round(dice.uniform(0.5, length) if first_copy else steps[-1].at + dice.choice((0.3, 1, 2, 4, 6)), 1)
    kinds, ending = {step.kind for step in steps}, dice.random()
    # The sites of `init` keep their usual wait for a release, and their usual reserve.
    new_server = ending > 0.85 and not kinds & {"release", "full_disk"}
    repair = dice.randint(1, 8) * (dice.random() < 0.5 and bool(kinds & CHANGES.keys()))
    plan = Plan(steps=tuple(step for step in steps if rests or step.at < lost_at), lost_at=None if rests else lost_at,
                first_copy=first_copy, warm=ending < 0.3, new_server=new_server, repair=repair,
                schema_check_s=dice.choice((2, 5) if rests or first_copy else (2, 2, 5, 60)),
                batch_records=dice.choice((4096, 4096, 8)), upload_kb_per_s=dice.choice((0, 0, 300)),
                rows_copied=first_copy and dice.random() < 0.5, postgres=postgres, seed=seed, name=str(seed))
    plan = draw_circumstances(dice, plan)
    # Each round waits for several moments. And the repair after the takeover goes back to the first moment.
    if plan.first_copy or plan.usual_periods or plan.schema_check_s > 5 or plan.repair:
        return plan
    return dataclasses.replace(plan, mistakes=draw_round(dice))


def draw_round(dice):
    """A mistake, later work that mostly concerns the same table, and a repair."""
    mistake = draw_step(dice, dice.choice(list(MISTAKES)), 0)
    tables = [mistake.arguments["table"]] if "table" in mistake.arguments else [0, 1, 4]
    work = [draw_step(dice, "meet_mistake", 0.5) for _ in range(dice.choice((0, 1, 2, 3)))]
    for kind in dice.sample(["write", "write", *LATER_WORK], dice.choice((0, 1, 2, 3))):
        work.append(draw_step(dice, kind, 0.5, table=tables, seconds=[0], **LATER_WORK[kind]))
    for kind in dice.choices(LATER_CHANGES, k=dice.choice((0, 0, 1, 1, 2))):
        work.append(draw_step(dice, kind, 0.5, table=tables, seconds=[0]))
    dice.shuffle(work)
    return (mistake, *work, draw_step(dice, "mend", 0))


def draw_mistakes(seed, postgres=""):
    """A life that has only rounds of mistakes, and then loses the site."""
    dice = random.Random(f"mistakes {seed}")
    return Plan(steps=(), mistakes=tuple(step for _ in range(4) for step in draw_round(dice)),
                batch_records=dice.choice((4096, 4096, 8)), schema_check_s=60, postgres=postgres, seed=seed,
                name=f"mistakes-{seed}")


def draw_circumstances(dice, plan):
    more = dict(accepts=dice.random() < 0.5, kills=dice.random() < 0.35, usual_periods=dice.random() < 0.12)
    # docs/reference/postgresql.md says when commits must not wait.
    more["waiting"] = dice.random() < 0.25 and not (
        plan.first_copy or plan.has(*BREAK_THE_STREAM) or plan.postgres and plan.has("truncate"))
    if plan.warm and dice.random() < 0.7:
        step = draw_step(dice, dice.choice(("kill", "freeze", "spoil_warm", "spoil_warm")), plan.lost_at or 6,
                         program=["warm"])
        more["steps"] = tuple(sorted((*plan.steps, step), key=lambda one: one.at))
    # An older PostgreSQL may refuse the schema of a newer one.
    if dice.random() < 0.25 and not (plan.first_copy or plan.new_server or plan.postgres):
        work, trouble = [*ROWS, *FILES, *FILES, *CHANGES], dice.choice(("kill", "freeze", "cut_line", "thin_line"))
        more.update(goes_home=True, repair=0, works_on=dice.random() < 0.5, kills=dice.random() < 0.6,
                    in_jambi=tuple(draw_step(dice, kind, 3) for kind in dice.sample(work, 3)),
                    at_home=tuple(draw_step(dice, kind, 4) for kind in (*dice.sample(work, 3), trouble)))
    if dice.random() < 0.25:
        steps = (*more.get("steps", plan.steps), draw_step(dice, "maintain", plan.lost_at or 6))
        more["steps"] = tuple(sorted(steps, key=lambda one: one.at))
    more["reopens"] = dice.random() < (0.2 if plan.warm else 0.6)
    return dataclasses.replace(plan, **more)


def shorter(plan):
    """Plans that lack a part of this one. Those that lack most come first."""
    for name in ("steps", "mistakes"):
        steps = getattr(plan, name)
        size = len(steps)
        while size:
            for first in range(0, len(steps), size):
                yield dataclasses.replace(plan, **{name: steps[:first] + steps[first + size:]})
            size //= 2
    for name in ("goes_home", "in_jambi", "at_home", "kills", "waiting", "usual_periods", "warm", "new_server",
                 "reopens", "repair", "first_copy", "batch_records", "upload_kb_per_s"):
        if getattr(plan, name) != getattr(Plan, name):
            yield dataclasses.replace(plan, **{name: getattr(Plan, name)})
