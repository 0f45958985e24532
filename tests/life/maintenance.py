# SPDX-License-Identifier: Apache-2.0
"""The office's nightly jobs, started as docs/reference/postgresql.md says. Bidders log in meanwhile."""
import asyncio
import time

from libpq import Connection
from world import DATABASE

CATALOGS = "SELECT relname FROM pg_class WHERE relnamespace = 'pg_catalog'::regnamespace AND relkind = 'r'"


class Maintenance:
    def __init__(self, spse, server):
        self.spse, self.server = spse, server

    def _log_in(self):
        began = time.monotonic()
        Connection(self.spse.dsn).close()
        self.spse.diary.logins.append(time.monotonic() - began)

    async def _keep_logging_in(self):
        while True:
            await asyncio.to_thread(self._log_in)
            await asyncio.sleep(0.2)

    # -- steps

    async def maintain(self, dice, how):
        """It meets no migration. The step vacuum_full does the same to a table of the application."""
        async with self.spse.session(None, alone=True), asyncio.TaskGroup() as group:
            logins = group.create_task(self._keep_logging_in())
            with Connection(self.server.dsn(DATABASE)) as admin:
                await admin.run("SET synchronous_commit = local")
                names = [row["relname"] for row in await admin.run(CATALOGS)]
                for name in dice.sample(names, len(names)):
                    await self.spse.run(admin, f"{how} {name}")
                await self.spse.run(admin, "VACUUM ANALYZE")
            logins.cancel()
