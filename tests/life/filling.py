# SPDX-License-Identifier: Apache-2.0
"""The time between SPSE's start and the last old file. The new agent runs, SPSE writes and deletes, and the fill and
the agent are killed. In the end SPSE removes its new files, so that the folder can be judged as the takeover's."""
import asyncio
import os
import pathlib
import time

from cluster import HANG_S, PATIENCE, Agent, program
from diary import digest_of
from outcome import Fill
from uploads import files_below, give_away

RECENT_S = 86_400


class Filling:
    def __init__(self, ending):
        self.ending, self.world, self.dice = ending, ending.world, ending.chapter.dice
        self.keyboard, self.top = ending.chapter.keyboard, pathlib.Path(ending.place.uploads)
        self.agent = Agent("baru", ending.place.agent.folder)
        self.agent.config_path = f"{self.agent.folder}/agent.toml"
        self.written = {}

    def _times(self):
        return {path: (self.top / path).stat().st_mtime for path in files_below(self.top)}

    def _write(self):
        """Among the old files, whose folders must be there already."""
        path, content = f"izin/{self.dice.randrange(3)}/baru-{len(self.written)}.bin", self.dice.randbytes(2_000)
        if not (self.top / path).parent.exists() and self.world.plan.first_copy:
            path = os.path.basename(path)
        (self.top / path).write_bytes(content)
        give_away(self.top / path)
        self.written[path] = digest_of(content)

    def _remove(self, path):
        os.remove(self.top / path)
        self.written[path] = None

    def _log(self):
        return self.ending.read_log(after=self.ending.seen.log.last_index)

    async def _await_recorded(self):
        """If they never are, the judge says so."""
        deadline = time.monotonic() + 2 * HANG_S * PATIENCE
        while time.monotonic() < deadline:
            log = await asyncio.to_thread(self._log)
            if all(log.ends_with(path, digest) for path, digest in self.written.items()):
                return
            await asyncio.sleep(1)

    async def _work_while_killing(self, command):
        self._write()
        await self._await_recorded()
        self._remove(next(iter(self.written)))
        for _ in range(self.dice.randint(1, 4)):
            self._write()
            await self.keyboard.kill_after(self.dice.uniform(0.02, 0.5), command)
            if self.dice.random() < 0.3:
                self.agent.kill9()
                self.agent.start()

    async def run(self):
        first, programs = self._times(), self.world.programs
        recent = {path for path, changed in first.items() if changed > time.time() - RECENT_S}
        words = ["takeover", "--fill", "--config-dir", self.agent.folder]
        self.world.callback(self.agent.stop)
        self.world.start_written_agent(self.ending.place._replace(agent=self.agent))
        self.world.programs = programs
        await self._work_while_killing([program("kembarctl"), "--node", self.world.cluster.addresses, *words])
        done = await self.keyboard.type(*words)
        await self._await_recorded()
        files = files_below(self.top)
        found = {path: digest_of(files[path]) if path in files else None for path in self.written}
        pending = {path: changed for path, changed in self._times().items() if path not in {*first, *self.written}}
        fill = Fill(pending, recent, dict(self.written), found, self._log(), [done.err] * (done.code != 0))
        for path in filter(found.get, found):
            self._remove(path)
        await self._await_recorded()
        self.agent.stop()
        return fill
