# SPDX-License-Identifier: Apache-2.0
"""Lives one plan: opens the office, loses the site, and asks the judge. Some lives then go home, and lose it again."""
import asyncio
import collections
import concurrent.futures
import pickle
import time

from chapter import Chapter
from diary import Act, Cause
from ending import Ending
from exceptions import deleted_unseen, written_unseen
from judge import judge
from keyboard import Keyboard
from planted import plant
from world import World


class Life:
    def __init__(self, world, story):
        self.world, self.plan, self.story, self.began = world, world.plan, story, time.time()
        self.keyboard = Keyboard(world, self.say)
        self.chapters, self.faults, self.excused = [], [], collections.Counter()

    def say(self, text):
        print(f"{time.strftime('%H:%M:%S')} {time.time() - self.began:6.2f} s  {text}", file=self.story)

    def _open(self, here, other):
        self.chapters.append(Chapter(self, here, other))
        return self.chapters[-1]

    def _passes(self, chapter):
        moments = (f"{one.moment - chapter.diary.opened:.2f} s ({one.held})" for one in chapter.seen.hearings)
        self.say(f"moments, with the mirror's last record: {', '.join(moments)}")
        with open(f"{self.world.folder}/chapter-{len(self.chapters)}.pickle", "wb") as file:
            pickle.dump((chapter.diary, chapter.seen), file)
        faults, excused = judge(chapter.diary, chapter.seen)
        self.faults += [one._replace(text=f"takeover {len(self.chapters)}: {one.text}") for one in faults]
        self.excused += excused
        return not faults

    async def run(self):
        asyncio.get_running_loop().set_default_executor(concurrent.futures.ThreadPoolExecutor(16))
        for chapter in (self._in_tebo, self._in_jambi, self._at_home)[:3 if self.plan.goes_home else 1]:
            await chapter()
            if not self._passes(self.chapters[-1]):
                return

    async def _in_tebo(self):
        plan, chapter = self.plan, self._open(self.world.tebo, self.world.jambi)
        await chapter.spse.install(chapter.dice)
        await chapter.uploads.install(chapter.dice, kb=300 if plan.first_copy else 5)
        if plan.reopens:
            chapter.uploads.grow_old(chapter.dice)
        self.began = chapter.diary.opened = time.time()
        chapter.diary.causes.append(Cause("first copy", Act(0, self.began)))
        if plan.new_server:
            chapter.diary.causes.append(Cause("init", Act(0, self.began), due=True))
        self.world.start_agents()
        async with chapter.running():
            if not plan.first_copy:
                await chapter.await_moment()
            if plan.mistakes:
                await chapter.err_and_mend(plan.mistakes)
            if plan.waiting:
                await chapter.trouble.let_commits_wait()
            await chapter.work(plan.steps, plan.lost_at)
            if plan.lost_at is None:
                await chapter.rest()
            elif plan.rows_copied:
                await asyncio.to_thread(self.world.await_copied_rows)
            self._lose_tebo(chapter)
        await self._take_over_in_jambi(chapter)

    def _lose_tebo(self, chapter):
        chapter.seen.ended = chapter.trouble.last_words()
        self.world.lose_tebo()
        self.say("the site is lost")

    async def _take_over_in_jambi(self, chapter):
        await chapter.spse.stop(last_letter=True)
        chapter.trouble.end_in_jambi()
        await Ending(chapter).run()

    async def _move_in(self, here, other):
        """SPSE goes on with what the takeover has brought, and the agent starts with the file that it has written."""
        before, chapter = self.chapters[-1], self._open(here, other)
        lasting = [one for one in before.diary.causes if one.kind in ("mapped table gone", "release")]
        chapter.diary.kept = {*before.diary.vanished, *deleted_unseen(before.diary, before.seen)}
        chapter.diary.doubted = written_unseen(before.diary, before.seen)
        chapter.uploads.take_stock(await chapter.spse.take_stock(here.uploads))
        self.began = chapter.diary.opened = time.time()
        self.say(f"SPSE runs in {here.site}")
        chapter.diary.causes += [*lasting, Cause("earlier chapter", Act(0, self.began))]
        self.world.start_written_agent(here)
        return chapter

    async def _leave(self, place):
        """It is refused until the new agent has taken the sources, and while commits wait for the old one."""
        await self.keyboard.insist("source", "leave", "--config-dir", place.agent.folder, server=place.server)

    async def _in_jambi(self):
        """Page 9 of the guide, with the old disk."""
        self.chapters[-1].trouble.end_in_tebo()
        chapter = await self._move_in(self.world.jambi, self.world.tebo)
        async with chapter.running():
            with chapter.trouble.cause("takeover"), chapter.trouble.cause("lost site"):
                await chapter.work(self.plan.in_jambi)
                await asyncio.to_thread(self.world.cluster.start, "tebo")
                await self._leave(self.world.tebo)
                await chapter.await_moment()
                await self.keyboard.type("acknowledge", "tebo", "--reason", "the takeover is known")
                await chapter.room.cancel_unsigned()
            await chapter.rest()
            await chapter.work(())
            chapter.seen.ended = chapter.trouble.last_words()

        async def work_on(seconds):
            end = time.monotonic() + seconds
            await chapter.work_steadily(lambda: time.monotonic() > end)

        chapter.seen.planned = True
        await Ending(chapter, work_on if self.plan.works_on else asyncio.sleep).run()
        await chapter.spse.stop()

    async def _at_home(self):
        chapter = await self._move_in(self.world.tebo, self.world.jambi)
        async with chapter.running():
            with chapter.trouble.cause("takeover"):
                await chapter.await_moment()
                await self._leave(self.world.jambi)
            await chapter.work(self.plan.at_home, max((step.at for step in self.plan.at_home), default=0) + 2)
            self._lose_tebo(chapter)
        await self._take_over_in_jambi(chapter)


def live(plan, folder, office_template, there_template):
    """Returns the life. The folder gets the logs of all programs, the story, and what the judge was given."""
    with World(folder, plan) as world, open(f"{folder}/story.log", "w", encoding="utf-8", buffering=1) as story:
        world.start(office_template, there_template)
        life = Life(world, story)
        if plan.planted:
            plant(life)
        asyncio.run(life.run())
    return life
