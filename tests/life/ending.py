# SPDX-License-Identifier: Apache-2.0
"""The operator takes over, and types what Kembar prints. Then the application looks at what it has got."""
import datetime
import math
import os
import pathlib
import re
import shlex
import subprocess

import sites
from cluster import payload_of, wait_for
from diary import LETTERS, RESERVED, ROW_NAME, digest_of
from init_case import join_new_server
from judge import Hearing, Refusal, Repair, Table
from libpq import Connection, Refused
from uploads import USER
from witness import metric
from world import DATABASE

# The cause of a refusal, the words that show it, and the option with which the operator goes on.
WAYS_ON = (("first copy", "first copy", "--accept-loss"),
           ("failover", "not provably complete", "--accept-loss"),
           ("incident", "incident .* is open", "--as-of newest"),
           ("migration", "changing its tables", r"--as-of \d+|--accept-loss"))
# No agent has reached the log. The plan says so, and only the primary site changes.
EMPTY_LOG = "The log holds no database and no directory."
COLUMNS = """SELECT relname, attname, format_type(atttypid, atttypmod) AS type FROM pg_class c
  JOIN pg_attribute ON attrelid = c.oid AND attnum > 0 AND NOT attisdropped
  WHERE relnamespace = 'public'::regnamespace AND relkind = 'r' ORDER BY attnum"""


async def tables_of(connection):
    tables = {}
    for column in await connection.run(COLUMNS):
        tables.setdefault(column["relname"], Table([], [])).columns.append((column["attname"], column["type"]))
    for name, table in tables.items():
        table.rows.extend(await connection.run(f"SELECT * FROM {name}"))
    return tables


class Ending:
    def __init__(self, world, diary, outcome, say):
        self.world, self.diary, self.outcome, self.say = world, diary, outcome, say
        self.here = "jambi"  # where SPSE will run

    def _type(self, *words):
        done = self.world.cluster.try_ctl("--yes", "--output", "json", *words,
                                          node="jambi" if self.here == "jambi" else None)
        self.say(f"kembarctl {shlex.join(words)}\n{done.err}{done.out}ended with {done.code}")
        return done

    async def run(self):
        jambi = self.world.cluster["jambi"]
        wait_for("Jambi to answer", lambda: metric(jambi.get("/metrics")[1], "durable_index"))
        if self.world.plan.new_server:
            self._join_new_server(jambi)
        answer = await self._take_over()
        self._read_log()
        if answer:
            self.outcome.taken_over = True
            if answer["safe_until"]:
                moment = datetime.datetime.fromisoformat(answer["safe_until"]).timestamp()
                self.outcome.hearings.append(Hearing(moment, math.inf, math.inf))
            if "shortfall" in answer:
                self._follow(answer["shortfall"])
            if answer["database"]:
                await self._use_database()
            if answer["dir"]:
                self._use_files()
            if answer["database"] and self.world.plan.repair:
                await self._repair(self.world.plan.repair)

    def _join_new_server(self, jambi):
        new = sites.server("tebo", f"{self.world.folder}/tebo-new", 3)
        self.world.callback(new.stop)
        sites.sit_at(jambi)
        # Nobody sets up a new server before the old one is missed. Until then, `init --join` is rightly refused.
        wait_for("Jambi to miss Tebo", lambda: jambi.status("tebo")["state"] == "no-primary", poll_s=0.5)
        try:
            self.say(join_new_server(jambi, new))
        except AssertionError as refusal:
            if not (printed := re.search(r"kembarctl (failover [-\w ]*--accept-loss)", str(refusal))):
                raise
            self.outcome.refusals.append(Refusal("failover", str(refusal)))
            self._type(*printed[1].split(), "--emergency", "--reason", "a fire")
            self.say(join_new_server(jambi, new))
        self.here, self.world.cluster.nodes["tebo"] = "tebo", new
        sites.sit_at(new)

    def _type_takeover(self, *options):
        world = self.world
        where = (["--without", "tebo", "--config-dir", world.warm.folder] if self.here == "jambi" else
                 ["--config-dir", world.cluster["tebo"].folder])
        return self._type("takeover", "--to", self.here, *where, "--dsn", world.there.dsn("postgres"),
                          "--dir", world.restored, "--no-start", *options)

    async def _take_over(self):
        """Returns the answer. None: Kembar refuses, and shows no way on."""
        options = {}
        while (done := self._type_takeover(*" ".join(options.values()).split())).code != 0:
            cause = self._note_refusal(done.err.rpartition("error:")[2], options)
            if not cause:
                return None
            if cause == "incident":
                await self._restore_last_good()
            if cause == "failover":  # --accept-loss would accept all other doubts too, so the operator reads them
                for lack in self._type_takeover("--dry-run").json()["lacks"]:
                    self._note_refusal(f"{lack['what']} {lack['hint']}", options)
            if USER and self.outcome.refused("first copy") and self._plan_asks_for_owner(options):
                options["--owner"] = f"--owner {USER}:{USER}"
        if EMPTY_LOG in done.err:
            self.outcome.refusals.append(Refusal("first copy", EMPTY_LOG))
            return None
        self.outcome.keeps_rows = "the database had lost" in " ".join(done.err.split())
        return done.json()

    def _plan_asks_for_owner(self, options):
        """A log without any file cannot know SPSE's user. With a file, it must."""
        plan = self._type_takeover("--dry-run", *" ".join(options.values()).split())
        return "SPSE's user with --owner" in plan.out and not any(
            record["item"].startswith("document/") for record in self._ask_for_log().json_lines())

    def _note_refusal(self, text, options):
        """Adds the printed option, and returns the cause. None: the text shows no new way on."""
        text = " ".join(text.split())
        cause, option = next(((cause, re.search(option, text)) for cause, words, option in WAYS_ON
                              if re.search(words, text)), ("other", None))
        again = self.outcome.refused(cause)
        self.outcome.refusals.append(Refusal(cause, text))
        if again or not option:
            return None
        options[option[0].split()[0]] = option[0]
        return cause

    async def _restore_last_good(self):
        dsn = self.world.there.create_database("lama")
        self._type("restore", "postgres", "--trust-schema", "--at", "jambi", "--as-of", "last-good", "--dsn", dsn)
        with Connection(dsn) as connection:
            tables = await tables_of(connection)
        self.outcome.last_good = {row[ROW_NAME] for table in tables.values() for row in table.rows}

    def _ask_for_log(self):
        return self.world.cluster.ctl("--output", "json", "log", "read", "--at", "jambi", node="jambi")

    def _read_log(self):
        """Looks for marks and digests in the bytes of the records, so it needs to know no format."""
        done = self._ask_for_log()
        pathlib.Path(self.world.folder, "records.json").write_text(done.out, encoding="utf-8")
        for record in done.json_lines():
            if "payload" in record or "payload_base64" in record:
                for mark in re.findall(rb"\b[0-9a-f]{9,64}\b", payload_of(record)):
                    self.outcome.logged.setdefault(mark.decode(), record["index"])

    def _follow(self, shortfall):
        self.outcome.given_up = {path for package in shortfall["incomplete"] for path in package["files"]}
        self.outcome.named = self.outcome.given_up | {path for one in shortfall["spoiled"] for path in one["files"]}
        # Where Kembar leaves it to the committee, that asks for the documents which were changed and not withdrawn.
        wanted = {one.path for history in self.diary.documents.values() if history.newest and len(history.versions) > 2
                  for _, one in history.versions if one}
        for package in shortfall["spoiled"]:
            if not package.get("doubtful") or wanted.intersection(package["files"]):
                self._type(*shlex.split(package["command"])[1:])

    async def _repair(self, package):
        """Deletes a tender by mistake, and brings it back from before all migrations."""
        first = min(self.outcome.hearings, key=lambda hearing: hearing.held, default=None)
        if not first or first.held == math.inf:
            return
        words = ["restore", "package", f"paket/{package}", "--as-of", str(first.held), "--overwrite", "--dsn",
                 self.world.there.dsn(DATABASE, user="kembar"), "--dir", self.world.restored]
        with Connection(self.world.there.dsn(DATABASE, user="epns")) as connection:
            for name, table in self.outcome.tables.items():
                if "paket_id" in dict(table.columns):
                    await connection.run(f"DELETE FROM {name} WHERE paket_id = {package}")
            await connection.run(f"DELETE FROM paket WHERE id = {package}")
            before = await tables_of(connection)
            tried = self._type(*words, "--dry-run")
            if asked := re.findall(r"--set\s+(\S+)=VALUE", tried.err):
                words += [f"--set={column}=1" for column in asked]
                tried = self._type(*words, "--dry-run")
            done = self._type(*words)
            taken = tried.json().get("taken_rows", []) if tried.out else []
            self.outcome.repair = Repair(str(package), first, before, await tables_of(connection), tried.code == 0,
                                         done.code == 0, done.err + done.out, asked,
                                         [(row["table"], row["package"]) for row in taken])

    async def _use_database(self):
        try:
            with Connection(self.world.there.dsn(DATABASE, user="epns")) as connection:
                self.outcome.tables = await tables_of(connection)
                for name, table in self.outcome.tables.items():
                    columns = [column for column, _ in table.columns if column not in ("id", "paket_id")]
                    (new,) = await connection.run(f"INSERT INTO {name} ({', '.join(columns)}) "
                                                  f"VALUES ({', '.join('1' * len(columns))}) RETURNING id")
                    if any(RESERVED > int(row["id"]) >= int(new["id"]) for row in table.rows):
                        self.outcome.unusable.append(f"the sequence of {name} is behind its rows, at {new['id']}")
                    if int(new["id"]) > RESERVED:
                        self.outcome.unusable.append(f"the sequence of {name} has jumped to {new['id']}")
                self.outcome.next_letter = int((await connection.run(f"SELECT nextval('{LETTERS}')"))[0]["nextval"])
        except Refused as error:
            self.outcome.unusable.append(str(error))

    def _use_files(self):
        top = pathlib.Path(self.world.restored)
        files = [path for path in top.rglob("*") if path.is_file() and not path.name.startswith(".kembar")]
        self.outcome.files = {os.path.relpath(path, top): digest_of(path.read_bytes()) for path in files}
        done = subprocess.run(["touch", top / "baru", *files, *{path.parent / "baru" for path in files}], user=USER,
                              group=USER, capture_output=True, text=True, check=False)
        self.outcome.unusable += done.stderr.splitlines()
