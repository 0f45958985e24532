# SPDX-License-Identifier: Apache-2.0
"""The time in which SPSE runs at one site. It works steadily, and its steps overlap. A takeover ends the chapter."""
import asyncio
import contextlib
import random
import re
import time

from cluster import HANG_S, PATIENCE
from diary import Act, Cause, Diary
from exceptions import excuse_for
from judge import wrong_at_rest
from libpq import Refused
from listener import Listener
from maintenance import Maintenance
from mending import Mending
from migrations import Migrations
from mistakes import Mistakes
from outcome import Outcome
from room import Room
from spse import NothingToDo, Spse, until
from steps import CHANGES, MENDING, MISTAKES
from trouble import Trouble
from uploads import Uploads
from world import DATABASE


class Chapter:
    def __init__(self, life, here, other):
        self.world, self.keyboard, self.say = life.world, life.keyboard, life.say
        self.here, self.other = here, other
        self.dice = random.Random(f"{self.world.plan.seed} {len(life.chapters)}")
        self.diary, self.seen = Diary(), Outcome()
        self.spse = Spse(here.server.dsn(DATABASE, user="epns"), self.diary)
        self.uploads = Uploads(self.spse, here.uploads)
        self.listener = Listener(self.world.cluster, other.site, self.diary, self.seen, self.say)
        self.trouble = Trouble(self.world, self.spse, self.seen)
        self.room = Room(self.world, self.trouble, self.uploads, self.keyboard)
        self.mending = Mending(self)
        self._actors = (self.spse, self.uploads, Migrations(self.spse), Maintenance(self.spse, here.server),
                        self.trouble, self.room, Mistakes(self.spse, self.uploads), self.mending)
        self._group, self._tasks = None, []

    @contextlib.asynccontextmanager
    async def running(self):
        """Kembar is heard during this block. All work that is under way at its end is broken off."""
        async with asyncio.TaskGroup() as self._group:
            self._begin(self.listener.follow_words(), self._accept_older_database(),
                        *map(self.listener.follow_moments, ("tebo", "jambi")))
            yield
            for task in self._tasks:
                task.cancel()

    async def _accept_older_database(self):
        """Nothing is recorded until a person has done that. The judge asks whether the alarm was right."""
        words = self.seen.words
        while True:
            count = len(words)
            await until(lambda: len(words) > count)
            for alarm in words[-1].status["alarms"] if words[-1].status and self.world.plan.lost_at is None else []:
                if alarm["id"] in ("database-set-back", "database-made-anew"):
                    number = re.search(r"incident (\d+)", alarm["text"])[1]
                    self.diary.causes.append(accepted := Cause("accepted database", Act(time.time()), number))
                    await self.keyboard.type("--timeout", 3, "incident", "close", number, "--reason", "it is known")
                    accepted.act.accepted = time.time()

    def _begin(self, *jobs):
        tasks = list(map(self._group.create_task, jobs))
        self._tasks += tasks
        return tasks

    async def work(self, steps, seconds=None):
        """Returns when all steps have ended. With `seconds`, it returns at that time, and the work goes on."""
        taken = self._begin(*map(self._take, steps))
        steady = self._begin(self.work_steadily(lambda: seconds is None and all(one.done() for one in taken)))
        if seconds is None:
            await asyncio.wait_for(asyncio.gather(*taken, *steady), 3 * HANG_S * PATIENCE)
        else:
            await asyncio.sleep(seconds)

    async def err_and_mend(self, steps):
        """Takes the steps one by one. The log has all earlier work before each mistake, migration and repair."""
        for step in steps:
            if step.kind in (*MISTAKES, *CHANGES, "mend"):
                await self.await_moment()
                await self.mending.note_rest()
            await (self._take(step) if step.kind in MISTAKES | MENDING else self.work([step]))
        await self.await_moment()

    async def work_steadily(self, enough):
        while True:
            await self._do(self.uploads.bid(self.dice) if self.dice.random() < 0.25 else self.spse.serve(self.dice))
            if enough():
                return
            await asyncio.sleep(self.dice.uniform(0.05, 0.4))

    async def _take(self, step):
        (action,) = (getattr(actor, step.kind) for actor in self._actors if hasattr(actor, step.kind))
        await asyncio.sleep(step.at)
        self.say(f"{await self._do(action(random.Random(step.dice), **step.arguments))}: {step}")

    async def _do(self, action):
        try:
            await action
            return "done"
        except NothingToDo:
            return "without effect"
        except Refused as error:
            self.diary.errors.append(str(error))
            return "failed"
        finally:
            self.diary.done = time.time()

    async def await_moment(self):
        """Waits until the moment has passed all that was done. The wait goes on while files cross the line."""
        done, line = max(self.diary.done, self.diary.opened), self.world.line
        for _ in range(5):
            carried = line.backward.bytes
            with contextlib.suppress(TimeoutError):
                await asyncio.wait_for(until(lambda: self.seen.moment > done), 2 * HANG_S * PATIENCE)
            if line.backward.bytes < carried + 1_000_000:
                break
        self.seen.stalled |= self.seen.moment <= done

    async def rest(self):
        """Gives Kembar the time to say what it must say at rest. The judge gets its last words."""
        await self.await_moment()
        await self.trouble.audit_if_damaged()
        deadline, words = time.monotonic() + HANG_S * PATIENCE, self.seen.words
        while not self.seen.stalled:
            asked = time.time()
            await until(lambda: words and words[-1].asked > asked)
            last = words[-1]._replace(when="at rest")
            if time.monotonic() > deadline or all(excuse_for(self.diary, self.seen, fault)
                                                  for fault in wrong_at_rest(self.diary, self.seen, last)):
                words[-1] = last
                return
