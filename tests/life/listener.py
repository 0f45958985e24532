# SPDX-License-Identifier: Apache-2.0
"""Notes what Kembar says during a life, with the records that the mirror held then."""
import asyncio
import math
import time

from outcome import Hearing, Words, seconds_of
from witness import metric

MOMENTS_EVERY_S, WORDS_EVERY_S = 1, 2.5


class Listener:
    def __init__(self, cluster, mirror, diary, seen, say):
        self.cluster, self.mirror, self.diary, self.seen, self.say = cluster, mirror, diary, seen, say

    async def _metric(self, name, what):
        _, page = await asyncio.to_thread(self.cluster[name].get, "/metrics", 2)
        return max(metric(page, what), default=0)

    async def _held(self):
        """If the mirror does not answer, a statement must hold for what it has in the end."""
        return int(await self._metric(self.mirror, "durable_index")) or math.inf

    async def _hear(self, moment, by):
        hearings = self.seen.hearings
        known = max((one.moment for one in hearings if by != self.mirror or one.by == by), default=self.diary.opened)
        if moment > known:
            place = len(hearings)
            hearings.append(Hearing(moment, math.inf, math.inf, by))
            if (held := await self._held()) < math.inf:
                hearings[place] = Hearing(moment, time.time(), held, by)

    async def _ask(self, *words):
        done = await asyncio.to_thread(self.cluster.try_ctl, "--output", "json", "--timeout", "5", *words)
        return done.json() if done.out.strip() else None

    async def ask(self, when):
        """Adds the answers to the words that were seen, and returns them."""
        asked, status = time.time(), await self._ask("status")
        heard = time.time()
        if status and status["safe_until"] and when == "at work":
            await self._hear(seconds_of(status["safe_until"]), "status")
        packages = await self._ask("package", "list")
        self.seen.words.append(Words(when, asked, heard, await self._held(), status, packages))
        self.say(f"safe: {status and status['safe']}, alarms: {status and [one['id'] for one in status['alarms']]}, "
                 f"{[(one['package'], one['state']) for one in packages or [] if one['state'] != 'complete']}")
        return self.seen.words[-1]

    async def follow_moments(self, name):
        while True:
            await self._hear(await self._metric(name, "safe_until_timestamp_seconds"), name)
            await asyncio.sleep(MOMENTS_EVERY_S)

    async def follow_words(self):
        while True:
            await asyncio.sleep(WORDS_EVERY_S)
            await self.ask("at work")
