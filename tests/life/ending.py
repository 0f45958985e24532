# SPDX-License-Identifier: Apache-2.0
"""The operator takes over, and types what Kembar prints. Then the application looks at what it has got."""
import asyncio
import math
import os
import pathlib
import re
import shlex
import subprocess
import time

import sites
from catalog import database_of
from cluster import payload_of, wait_for
from diary import LETTERS, RESERVED, ROW_NAME, Act, Cause, digest_of, key_of
from filling import Filling
from init_case import join_new_server
from judge_repairs import shapes_in
from libpq import Connection, Refused
from outcome import Hearing, MirrorLog, Record, Refusal, Repair, seconds_of
from uploads import USER, attributes_of, files_below
from witness import metric
from world import DATABASE

# The cause of a refusal, the words that show it, and the option with which the operator goes on.
WAYS_ON = (("first copy", "initial sync|first copy", "--accept-loss"),  # as an error says it, and as JSON does
           ("first copy", "has never held any data", "--accept-loss"),
           ("failover", "not provably complete", "--accept-loss"),
           ("incident", "incident .* is open", "--as-of newest"),
           ("loosened rule", "violates check constraint", "--accept-loss"),
           ("migration", "changing its tables", r"--as-of \d+|--accept-loss"))
# No agent has reached the log. The answer says so, and only the primary site changes.
EMPTY_LOG = "The log holds no database and no directory."


class Ending:
    def __init__(self, chapter, meanwhile=asyncio.sleep):
        """`meanwhile` is as for Keyboard.type."""
        self.chapter, self.meanwhile = chapter, meanwhile
        self.world, self.diary, self.seen = chapter.world, chapter.diary, chapter.seen
        self.place = chapter.other  # where SPSE will run
        self.lost = not self.seen.planned  # the command must leave the other site out

    async def _type(self, *words):
        return await self.chapter.keyboard.type(*words, node="jambi" if self.lost else None, meanwhile=self.meanwhile)

    def _connect(self):
        return Connection(self.place.server.dsn(DATABASE, user="epns"))

    async def run(self):
        jambi, seen = self.world.cluster["jambi"], self.seen
        wait_for("Jambi to answer", lambda: metric(jambi.get("/metrics")[1], "durable_index"))
        if self.world.plan.new_server:
            await self._join_new_server(jambi)
        self.diary.causes.append(Cause("takeover", Act(time.time())))
        seen.answer = await self._take_over()
        if seen.answer and not seen.planned:
            self.diary.causes.append(Cause("lost site", Act(time.time()), due=self.lost))
        if seen.answer and seen.answer["old_files_follow"]:
            self.diary.causes.append(Cause("fill", Act(0), due=True))
        if seen.answer:
            await self.chapter.listener.ask("after the takeover")
        seen.log = self.read_log()
        if not seen.answer:
            return
        if seen.answer["safe_until"]:
            seen.hearings.append(Hearing(seconds_of(seen.answer["safe_until"]), math.inf, math.inf, "takeover"))
        if seen.answer["old_files_follow"]:
            seen.fill = await Filling(self).run()
        seen.database, seen.files = await self._look()
        await self._follow(seen.answer["shortfall"])
        seen.mended_database, seen.mended_files = await self._look()
        if seen.database:
            await self._use_database()
        if seen.answer["dir"]:
            self._use_files()
        if seen.database and self.world.plan.repair:
            await self._repair(self.world.plan.repair)

    async def _look(self):
        files = {path: digest_of(content) for path, content in files_below(self.place.uploads).items()}
        self.seen.attributes.update(attributes_of(self.place.uploads, files).items())
        if not self.seen.answer["database"]:
            return None, files
        with self._connect() as connection:
            return await database_of(connection), files

    async def _join_new_server(self, jambi):
        new = sites.server("tebo", f"{self.world.folder}/tebo-new", 3)
        self.world.callback(new.stop)
        sites.sit_at(jambi)
        # Nobody sets up a new server before the old one is missed. Until then, `init --join` is rightly refused.
        wait_for("Jambi to miss Tebo", lambda: jambi.status("tebo")["state"] == "no-primary", poll_s=0.5)
        try:
            self.chapter.say(join_new_server(jambi, new))
        except AssertionError as refusal:
            if not (printed := re.search(r"kembarctl (failover [-\w ]*--accept-loss)", str(refusal))):
                raise
            self.seen.refusals.append(Refusal("failover", str(refusal)))
            await self._type(*printed[1].split(), "--emergency", "--reason", "a fire")
            self.chapter.say(join_new_server(jambi, new))
        self.world.cluster.nodes["tebo"] = new
        self.place, self.lost = self.place._replace(site="tebo", agent=new), False
        sites.sit_at(new)

    async def _type_takeover(self, *more):
        site, server, uploads, agent = self.place
        options = [word for option in self.seen.options.items() for word in option if word]
        return await self._type("takeover", "--to", site, *["--without", "tebo"] * self.lost, "--config-dir",
                                agent.folder, "--dsn", server.dsn("postgres"), "--dir", uploads, "--no-start",
                                *["--wait-for", "open"] * self.world.plan.reopens, *options, *more)

    async def _take_over(self):
        """Returns the answer. None: Kembar refuses, and shows no way on."""
        while (done := await self._type_takeover()).code != 0:
            if "all else is done" in done.err and self.seen.refused("loosened rule"):
                break  # the judge sees what was left out
            # --accept-loss would accept all other doubts too, so the operator reads the whole plan first.
            shown = await self._type_takeover("--dry-run")
            plan = shown.json() if shown.out else {"lacks": [], "unknown_values": []}
            self.seen.unknown += plan["unknown_values"]
            cause = self._note_refusal(done.err.rpartition("error:")[2])
            if not cause:
                return None
            if cause == "incident":
                await self._restore_last_good()
            for lack in plan["lacks"] if cause == "failover" else []:
                self._note_refusal(f"{lack['what']} {lack['hint']}")
            # A log without any file cannot know SPSE's user. With a file, it must.
            if USER and "SPSE's user with --owner" in shown.out and not self.read_log().files:
                self.seen.options["--owner"] = f"{USER}:{USER}"
        if EMPTY_LOG in done.json()["remarks"]:
            self.seen.refusals.append(Refusal("first copy", EMPTY_LOG))
            return None
        return done.json()

    def _note_refusal(self, text):
        """Adds the printed option, and returns the cause. None: the text shows no new way on."""
        text = " ".join(text.split()).replace("to accept it too, type the command again", "--accept-loss")
        cause, options = next(((cause, re.findall(option, text)) for cause, words, option in WAYS_ON
                               if re.search(words, text)), ("other", []))
        again = self.seen.refused(cause)
        self.seen.refusals.append(Refusal(cause, text))
        if again or not options:
            return None
        name, _, value = options[-1 if self.world.plan.accepts else 0].partition(" ")
        self.seen.options[name] = value
        return cause

    async def _restore_last_good(self):
        dsn = self.place.server.create_database(self.chapter.spse.name("lama"))
        await self._type("restore", "postgres", "--trust-schema", "--at", "jambi", "--as-of", "last-good", "--dsn", dsn,
                         "--left-out", f"{self.world.folder}/left-out.log")
        with Connection(dsn) as connection:
            tables = (await database_of(connection)).tables
        self.seen.last_good = {row[ROW_NAME] for table in tables.values() for row in table.rows}

    def read_log(self, after=0):
        done = self.world.cluster.ctl("--output", "json", "log", "read", "--at", "jambi", node="jambi")
        pathlib.Path(self.world.folder, "records.json").write_text(done.out, encoding="utf-8")
        records = [Record(one["index"], one["package"], one["item"],
                          payload_of(one).decode(errors="replace") if one["kind"] == "put" else None)
                   for one in done.json_lines() if one["index"] > after]
        return MirrorLog(records)

    async def _follow(self, shortfall):
        # Where Kembar leaves it to the committee, that asks for the documents which were changed and not withdrawn.
        wanted = {one.path for history in self.diary.documents.values() if history.newest and len(history.versions) > 2
                  for _, one in history.versions if one}
        for package in shortfall["spoiled"]:
            if not package["doubtful"] or wanted.intersection(package["files"]):
                self.seen.typed.append(package)
                await self._type(*shlex.split(package["command"])[1:])

    def _unconverted(self, moment, database):
        """The operator knows the upgrade: (a column, its old name) for those whose values it has left as they were."""
        then = self.diary.commits_since(moment)[0].tables
        return {(f"public.{shape.name}.{column.name}", old.name)
                for tables in shapes_in(self.diary, self.seen, database) for table, shape in tables.items()
                if table in then for column in shape.columns for old in then[table].columns
                if key_of(old) == key_of(column)}

    async def _repair(self, package):
        """Deletes a tender by mistake, and brings it back from before all migrations."""
        first = min(self.seen.hearings, key=lambda hearing: hearing.held, default=None)
        if not first or first.held == math.inf:
            return
        words = ["restore", "package", f"paket/{package}", "--as-of", first.held, "--overwrite", "--dsn",
                 self.place.server.dsn(DATABASE, user="kembar"), "--dir", self.place.uploads]
        with self._connect() as connection:
            for name, table in self.seen.database.tables.items():
                if any(column.name == "paket_id" for column in table.columns):
                    await connection.run(f"DELETE FROM {name} WHERE paket_id = {package}")
            await connection.run(f"DELETE FROM paket WHERE id = {package}")
            before = await database_of(connection)
            tried = await self._type(*words, "--dry-run")
            if asked := re.findall(r"--set\s+(\S+)=VALUE", tried.err):
                kept = self._unconverted(first.moment, before) & set(re.findall(r"--set\s+(\S+)=(\w+)", tried.err))
                words += [f"--set={column}={dict(kept).get(column, 1)}" for column in asked]
                tried = await self._type(*words, "--dry-run")
            done = await self._type(*words)
            self.seen.repair = Repair(f"paket/{package}", first, before, (await self._look())[0], tried.code == 0,
                                      done.code == 0, done.err + done.out + tried.out, asked,
                                      tried.json() if tried.out else {})

    async def _use_database(self):
        """It commits nothing."""
        try:
            with self._connect() as connection:
                await connection.run("BEGIN")
                for name, table in self.seen.mended_database.tables.items():
                    columns = [column.name for column in table.columns if column.name not in ("id", "paket_id")]
                    (new,) = await connection.run(f"INSERT INTO {name} ({', '.join(columns)}) "
                                                  f"VALUES ({', '.join('1' * len(columns))}) RETURNING id")
                    if any(RESERVED > int(row["id"]) >= int(new["id"]) for row in table.rows):
                        self.seen.unusable.append(f"the sequence of {name} is behind its rows, at {new['id']}")
                    if int(new["id"]) > RESERVED:
                        self.seen.unusable.append(f"the sequence of {name} has jumped to {new['id']}")
                self.seen.next_letter = int((await connection.run(f"SELECT nextval('{LETTERS}')"))[0]["nextval"])
                await connection.run("ROLLBACK")
        except Refused as error:
            self.seen.unusable.append(str(error))

    def _use_files(self):
        """It changes nothing."""
        paths = {".", *self.seen.mended_files, *filter(None, map(os.path.dirname, self.seen.mended_files))}
        done = subprocess.run(["sh", "-c", 'for one; do [ -r "$one" -a -w "$one" ] || echo "$one is closed"; done', "-",
                               *(f"{self.place.uploads}/{path}" for path in paths)], user=USER, group=USER,
                              capture_output=True, text=True, check=True)
        self.seen.unusable += done.stdout.splitlines()
