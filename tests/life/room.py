# SPDX-License-Identifier: Apache-2.0
"""The steps in which a site has no room, and in which the sites release a content."""
import asyncio
import os
import re
import shutil
import time

from cluster import HANG_S, PATIENCE
from sites import edit_config
from spse import NothingToDo


class Room:
    def __init__(self, world, trouble, uploads):
        self.world, self.trouble, self.uploads = world, trouble, uploads

    async def _type(self, *words):
        """The operator tries again while the sites are in trouble. Returns the answer."""
        deadline = time.monotonic() + 2 * HANG_S * PATIENCE
        words = ("--yes", "--output", "json", "--timeout", "3", *words)
        while (done := await asyncio.to_thread(self.world.cluster.try_ctl, *words)).code != 0:
            if re.search(r"incident \d+ is open", done.err):  # the judge asks whether that incident is right
                raise NothingToDo
            assert time.monotonic() < deadline, str(done)
            await asyncio.sleep(2)
        return done.json()

    # -- steps

    async def full_disk(self, dice, site, free_mb, seconds):
        """Another program fills the node's disk, to below or just above its reserve."""
        disk = self.world.disks.get(site)
        if not disk:
            raise NothingToDo
        async with self.trouble.alone(disk):
            with open(f"{disk}/ballast", "wb") as ballast:
                # In small steps, because the node takes room meanwhile.
                while (spare := shutil.disk_usage(disk).free - (free_mb << 20)) > 0:
                    os.posix_fallocate(ballast.fileno(), os.path.getsize(ballast.name), min(spare, 1 << 20))
            try:
                await asyncio.sleep(seconds)
            finally:
                os.remove(ballast.name)

    async def full_quota(self, dice, site, kb, seconds):
        async with self.trouble.program(site) as node:
            edit_config(node, r"\Z", f'\n[[log]]\nid = "tebo"\nquota = "{kb}KiB"\n')
            try:
                await self.trouble.restart(node)
                await asyncio.sleep(seconds)
            finally:
                edit_config(node, r"^\[\[log\]\]\n.*\n.*\n", "")
                self.trouble.misconfigured.add(node)
            await self.trouble.restart(node)

    async def release(self, dice, copy):
        """A dump lies among the uploads for a while. With `copy`, a bid has the same content, and must keep it."""
        dump = self.uploads.write_dump(dice, copy)
        await self._type("restore", "documents", "--path", dump.name, "--to", f"{self.world.folder}/dumps")
        dump.unlink()
        order = await self._type("release", "order", "--path", dump.name, "--reason", "a mistake")
        try:
            for site in ("tebo", "jambi"):
                await self._type("release", "sign", order["id"], "--at", site)
        except NothingToDo:
            await self._type("release", "cancel", order["id"])
            raise
