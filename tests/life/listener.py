# SPDX-License-Identifier: Apache-2.0
"""Notes each moment that a node states during a life, with the records that the mirror held then."""
import asyncio
import math
import time

from judge import Hearing
from witness import metric

EVERY_S = 0.7


class Listener:
    def __init__(self, cluster, hearings):
        self.cluster, self.hearings = cluster, hearings

    @property
    def moment(self):
        return max((hearing.moment for hearing in self.hearings), default=0)

    async def _ask(self, name, what):
        _, page = await asyncio.to_thread(self.cluster[name].get, "/metrics")
        return max(metric(page, what), default=0)

    async def listen_to(self, name):
        while True:
            moment = await self._ask(name, "safe_until_timestamp_seconds")
            if moment > self.moment:
                # If the mirror does not answer, the statement must hold for what it has in the end.
                place = len(self.hearings)
                self.hearings.append(Hearing(moment, math.inf, math.inf))
                if held := await self._ask("jambi", "durable_index"):
                    self.hearings[place] = Hearing(moment, time.time(), int(held))
            await asyncio.sleep(EVERY_S)
