# SPDX-License-Identifier: Apache-2.0
"""Lives one plan: opens the office, lets its steps overlap, loses the site, and asks the judge."""
import asyncio
import contextlib
import random
import time

from cluster import HANG_S, PATIENCE
from diary import Act, Diary
from ending import Ending
from judge import Judge, Outcome, alarms_called_for
from libpq import Refused
from listener import Listener
from migrations import Migrations
from room import Room
from spse import NothingToDo, Spse, until
from trouble import Trouble
from uploads import Uploads
from world import DATABASE, World


class Life:
    def __init__(self, world, story):
        self.world, self.plan, self.story = world, world.plan, story
        self.diary, self.outcome = Diary(), Outcome()
        self.spse = Spse(world.office.dsn(DATABASE, user="epns"), self.diary)
        self.uploads, self.trouble = Uploads(self.spse, world.uploads), Trouble(world, self.spse)
        self.actors = (self.spse, self.uploads, Migrations(self.spse), self.trouble,
                       Room(world, self.trouble, self.uploads))
        self.listener = Listener(world.cluster, self.outcome.hearings)

    def say(self, text):
        print(f"{time.strftime('%H:%M:%S')} {time.time() - self.diary.opened:6.2f} s  {text}", file=self.story)

    async def run(self):
        dice = random.Random(self.plan.seed)
        await self.spse.install(dice)
        await self.uploads.install(dice, kb=300 if self.plan.first_copy else 5)
        self.diary.opened = time.time()
        if self.plan.new_server:
            self.diary.steps.append(("init", Act(0, self.diary.opened)))
        self.world.start_agents()
        async with asyncio.TaskGroup() as group:
            listening = [group.create_task(self.listener.listen_to(name)) for name in ("tebo", "jambi")]
            if not self.plan.first_copy:
                await self._await_moment()
            steps = [group.create_task(self._take(step)) for step in self.plan.steps]
            if self.plan.lost_at is None:
                await asyncio.wait_for(asyncio.gather(*steps), 3 * HANG_S * PATIENCE)
                await self._rest()
            else:
                await asyncio.sleep(self.plan.lost_at)
                if self.plan.rows_copied:
                    await asyncio.to_thread(self.world.await_copied_rows)
            self.outcome.ended = [f"{one.name}: {one.log_tail(2)}" for one in self.trouble.ended_programs()]
            self.world.lose_tebo()
            self.say("the site is lost")
            for task in listening + steps:
                task.cancel()
        self.trouble.end_in_jambi()
        await Ending(self.world, self.diary, self.outcome, self.say).run()
        self.say("moments, with the mirror's last record: " +
                 ", ".join(f"{one.moment - self.diary.opened:.2f} s ({one.held})" for one in self.outcome.hearings))

    async def _take(self, step):
        (action,) = (getattr(actor, step.kind) for actor in self.actors if hasattr(actor, step.kind))
        await asyncio.sleep(step.at)
        act = Act(time.time())
        self.diary.steps.append((step.kind, act))
        try:
            await action(random.Random(step.dice), **step.arguments)
            self.say(f"done: {step}")
        except NothingToDo:
            self.say(f"without effect: {step}")
        except Refused as error:
            self.say(f"failed: {step}")
            self.diary.errors.append(str(error))
        act.accepted = time.time()

    async def _await_moment(self):
        """Waits until the moment has passed all that was done. The wait goes on while files cross the line."""
        done = max((act.accepted for _, act in self.diary.steps), default=self.diary.opened)
        for _ in range(5):
            carried = self.world.line.backward.bytes
            with contextlib.suppress(TimeoutError):
                await asyncio.wait_for(until(lambda: self.listener.moment > done), HANG_S * PATIENCE)
            if self.world.line.backward.bytes < carried + 500_000:
                break
        self.outcome.stalled |= self.listener.moment <= done

    async def _rest(self):
        """Waits until no alarm is left that the steps do not call for."""
        await self._await_moment()
        deadline, pause = time.monotonic() + HANG_S * PATIENCE, 0.5
        while True:
            status = await asyncio.to_thread(self.world.cluster.status)
            self.outcome.alarms = {alarm["id"]: alarm["text"] for alarm in status["alarms"]}
            self.say(f"alarms: {self.outcome.alarms}")
            if (self.outcome.alarms.keys() <= alarms_called_for(self.diary) or self.outcome.stalled
                    or time.monotonic() > deadline):
                return
            await asyncio.sleep(pause := min(2 * pause, 8))


def live(plan, folder, office_template, there_template):
    """Returns the faults, and the outcome. The folder gets the logs of all programs, and the story of the life."""
    with World(folder, plan) as world, open(f"{folder}/story.log", "w", encoding="utf-8", buffering=1) as story:
        world.start(office_template, there_template)
        life = Life(world, story)
        asyncio.run(life.run())
    return Judge(life.diary, life.outcome).faults(), life.outcome
