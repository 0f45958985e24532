# SPDX-License-Identifier: Apache-2.0
"""The steps that happen to the office, and those of its operator. Each trouble ends after its time."""
import asyncio
import contextlib
import pathlib
import signal

from chaos_faults import FAKETIME
from diary import ROW_NAME
from libpq import Connection, Refused
from spse import NothingToDo, is_member, until
from world import DATABASE, answers

PAGE = 8192
FAKED = {"LD_PRELOAD": FAKETIME, "FAKETIME_DONT_FAKE_MONOTONIC": "1", "ASAN_OPTIONS": "verify_asan_link_order=0"}


class Trouble:
    def __init__(self, world, spse):
        self.world, self.spse = world, spse
        self._troubled = set()
        self._killed, self._environments = set(), {}
        self.misconfigured = set()  # the programs that run with a configuration that has been corrected since

    @contextlib.asynccontextmanager
    async def alone(self, thing):
        """One thing has one trouble at a time."""
        await until(lambda: thing not in self._troubled)
        self._troubled.add(thing)
        try:
            yield
        finally:
            self._troubled.remove(thing)

    @contextlib.asynccontextmanager
    async def program(self, name):
        async with self.alone(name):
            if name not in self.world.programs or not self.world.programs[name].running():
                raise NothingToDo
            yield self.world.programs[name]

    async def restart(self, daemon, seconds=0, env=None):
        daemon.stop()
        self._killed.add(daemon)
        await asyncio.sleep(seconds)
        daemon.start(wait=False, env=env)
        self._killed.remove(daemon)
        self.misconfigured.discard(daemon)
        self._environments[daemon] = env
        for name in ("faketime_shm", "sem.faketime_sem") if env else ():  # a killed program leaves these behind
            self.world.callback(pathlib.Path(f"/dev/shm/{name}_{daemon.process.pid}").unlink, missing_ok=True)
        while daemon.running() and not (await asyncio.to_thread(daemon.get, "/healthz"))[0]:
            await asyncio.sleep(0.1)

    def ended_programs(self):
        """Those that have ended by themselves."""
        return [one for one in self.world.programs.values() if not one.running() and one not in self._killed]

    def end_in_jambi(self):
        """Before a takeover, the operator sees to it that Jambi's programs run, with the right time."""
        for daemon in (self.world.cluster["jambi"], self.world.warm):
            if daemon in self._killed | self.misconfigured or self._environments.get(daemon):
                daemon.stop()
                daemon.start()
            elif daemon.running():
                daemon.resume()

    # -- steps

    async def thin_line(self, dice, kb_per_s, seconds):
        async with self.alone("rate"):
            self.world.line.backward.bytes_per_s = kb_per_s * 1000
            await asyncio.sleep(seconds)
            self.world.line.backward.bytes_per_s = 0

    async def cut_line(self, dice, how, seconds):
        line = self.world.line
        async with self.alone("line"):
            if how == "closed":
                line.cut()
            else:
                for direction in dice.sample((line.forward, line.backward), 1 if how == "one way" else 2):
                    direction.hold()
            await asyncio.sleep(seconds)
            line.heal()

    async def kill(self, dice, program, seconds):
        async with self.program(program) as daemon:
            await self.restart(daemon, seconds)

    async def freeze(self, dice, program, seconds):
        async with self.program(program) as daemon:
            daemon.pause()
            await asyncio.sleep(seconds)
            daemon.resume()

    async def wrong_clock(self, dice, program, by, seconds):
        async with self.alone("clock"), self.program(program) as daemon:
            await self.restart(daemon, env={**FAKED, "FAKETIME": by})
            await asyncio.sleep(seconds)
            await self.restart(daemon)

    async def lose_slot(self, dice):
        slot = "FROM pg_replication_slots WHERE slot_name = 'kembar_spse'"
        async with self.alone("postgres"):
            with Connection(self.world.office.dsn(DATABASE)) as admin:
                while await admin.run(f"SELECT pg_terminate_backend(active_pid) {slot}"):
                    await asyncio.sleep(0.02)
                    with contextlib.suppress(Refused):  # its reader has not left yet, or is back
                        return await admin.run(f"SELECT pg_drop_replication_slot(slot_name) {slot}")

    async def zero_page(self, dice, table, page, audit):
        """PostgreSQL crashes, and one page of a table is empty afterwards. It then silently lacks these rows."""
        server, diary = self.world.office, self.spse.diary
        async with self.alone("postgres"), self.spse.closed():
            name = diary.tables[self.spse.pick(table, lasting=False)].newest.name
            with Connection(server.dsn(DATABASE)) as admin:
                rows = await admin.run(f"SELECT {ROW_NAME}, (ctid::text::point)[0] AS page, "
                                       f"pg_relation_filepath('{name}') AS path FROM {name}")
                await admin.run("CHECKPOINT")
            if not rows:
                raise NothingToDo
            hit = rows[page % len(rows)]
            server.stop("immediate")
            with open(f"{server.data}/{hit['path']}", "r+b") as file:
                file.seek(int(hit["page"]) * PAGE)
                file.write(bytes(PAGE))
            diary.vanished.update(row[ROW_NAME] for row in rows if row["page"] == hit["page"])
            server.start(wait=False)
            await until(lambda: answers(server))
            with Connection(server.dsn(DATABASE)) as admin:
                # The recovery may have written the page again. An index must not lead to the page's next rows.
                left = await admin.run(f"REINDEX TABLE {name}; SELECT {ROW_NAME} FROM {name}")
                if not left and server.major() == 10:
                    diary.emptied_on_10.update(row[ROW_NAME] for row in rows)
            diary.vanished.difference_update(row[ROW_NAME] for row in left)
        if audit:
            await self.audit(dice)

    async def reset_wal(self, dice):
        server = self.world.office
        async with self.alone("postgres"), self.spse.closed():
            with Connection(server.dsn(DATABASE)) as admin:
                await admin.run("CHECKPOINT")
            server.stop("immediate")
            server.reset_wal()
            server.start(wait=False)
            await until(lambda: answers(server))

    async def reload_dump(self, dice):
        """The database is dumped, dropped, and made anew. The agent is stopped meanwhile, because of its slot."""
        async with self.program("agent") as agent, self.alone("postgres"), self.spse.closed():
            agent.stop()
            self._killed.add(agent)
            await asyncio.to_thread(self.world.reload_office)
            await self.restart(agent)

    async def audit(self, dice):
        async with self.program("agent") as agent:
            agent.process.send_signal(signal.SIGUSR1)

    async def remap(self, dice, members, folders):
        async with self.program("agent") as agent:
            shapes = [table.newest for table in self.spse.diary.tables.values() if table.newest and members]
            self.world.write_mapping([shape.name for shape in shapes if is_member(shape)], folders)
            agent.process.send_signal(signal.SIGHUP)
