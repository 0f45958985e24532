# SPDX-License-Identifier: Apache-2.0
"""The steps in which a site has no room, and in which the sites release a content."""
import contextlib
import os
import shutil

from sites import edit_config
from spse import NothingToDo


class Room:
    def __init__(self, world, trouble, uploads, keyboard):
        self.world, self.trouble, self.uploads, self._type = world, trouble, uploads, keyboard.insist
        self._signed = set()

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
                with self.trouble.cause("full disk", site) as cause:
                    await self.trouble.last(cause, seconds, due=free_mb < 16)
            finally:
                os.remove(ballast.name)

    async def full_quota(self, dice, site, kb, seconds):
        async with self.trouble.program(site) as node:
            edit_config(node, r"\Z", f'\n[[log]]\nid = "tebo"\nquota = "{kb}KiB"\n')
            try:
                with self.trouble.cause("full quota", site) as cause:
                    await self.trouble.restart(node)
                    await self.trouble.last(cause, seconds, due=kb <= 100 and bool(self.trouble.seen.moment))
            finally:
                edit_config(node, r"^\[\[log\]\]\n.*\n.*\n", "")
                self.trouble.misconfigured.add(node)
            await self.trouble.restart(node)

    async def release(self, dice, copy):
        """A dump lies among the uploads for a while. With `copy`, a bid has the same content, and must keep it."""
        dump = self.uploads.write_dump(dice, copy)
        await self._type("restore", "documents", "--path", dump.name, "--to", f"{self.world.folder}/dumps")
        self.uploads.remove(dump.name)
        async with self.trouble.alone("release"):
            with self.trouble.cause("release"):
                with contextlib.suppress(NothingToDo):
                    order = await self._type("release", "order", "--path", dump.name, "--reason", "a mistake")
                    for site in ("tebo", "jambi"):
                        await self._type("release", "sign", order["id"], "--at", site)
                    self._signed.add(order["id"])
                await self.cancel_unsigned()

    async def cancel_unsigned(self):
        """An incident or a lost site may have stopped an order, and a killed command may have left a second one."""
        for one in await self._type("release", "list"):
            if one["id"] not in self._signed and one["state"] == "ordered":
                await self._type("release", "cancel", one["id"])
