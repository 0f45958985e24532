# SPDX-License-Identifier: Apache-2.0
"""Types the operator's commands. In some lives, a command is killed, and is typed again later."""
import asyncio
import contextlib
import os
import random
import re
import shlex
import signal
import subprocess
import time

from cluster import HANG_S, PATIENCE, die_with_parent, program
from spse import NothingToDo


class Keyboard:
    def __init__(self, world, say):
        self.world, self.say = world, say
        self.dice = random.Random(world.plan.seed)
        self.killed = 0

    async def type(self, *words, node=None, meanwhile=asyncio.sleep, may_kill=True):
        """`node`: it asks only this one. `meanwhile(seconds)` is what happens between a kill and the next attempt."""
        cluster, words = self.world.cluster, ["--yes", "--output", "json", *map(str, words)]
        if self.world.plan.kills and may_kill and "--dry-run" not in words:
            # The dice choose the time, so the command's output has no part in it.
            seconds = self.dice.uniform(0, 3 if "takeover" in words else 0.4)
            where = cluster[node].address if node else cluster.addresses
            if await self.kill_after(seconds, [program("kembarctl"), "--node", where, *words]):
                self.killed += 1
                self.say(f"killed after {seconds:.2f} s: kembarctl {shlex.join(words)}")
                await meanwhile(self.dice.uniform(0.3, 2))
        done = await asyncio.to_thread(cluster.try_ctl, *words, node=node)
        self.say(f"kembarctl {shlex.join(words)}\n{done.err}{done.out}ended with {done.code}")
        return done

    async def insist(self, *words, server=None):
        """The operator tries again while the sites are in trouble, and gives printed SQL to `server`. Returns the
        answer."""
        deadline = time.monotonic() + 2 * HANG_S * PATIENCE
        while (done := await self.type("--timeout", "3", *words)).code != 0:
            if re.search(r"incident \d+ is open", done.err):  # the judge asks whether that incident is right
                raise NothingToDo
            if printed := server and re.search(r"""-c "ALTER SYSTEM .*?pg_reload_conf\(\)'""", done.err, re.S):
                for statement in shlex.split(printed[0])[1::2]:  # each follows a -c of psql
                    server.sql("postgres", statement)
            assert time.monotonic() < deadline, str(done)
            await asyncio.sleep(2)
        return done.json()

    async def kill_after(self, seconds, command):
        """False: it had ended by then. The operator, who has not seen that, types it again all the same."""
        with open(f"{self.world.folder}/killed.log", "ab") as log, subprocess.Popen(
                command, stdin=subprocess.DEVNULL, stdout=log, stderr=log, start_new_session=True,
                preexec_fn=die_with_parent) as process:
            try:
                await asyncio.sleep(seconds)
            finally:
                with contextlib.suppress(ProcessLookupError):
                    os.killpg(process.pid, signal.SIGKILL)
        return process.returncode == -signal.SIGKILL
