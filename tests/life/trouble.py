# SPDX-License-Identifier: Apache-2.0
"""The steps that happen to the office, and those of its operator. Each trouble ends after its time."""
import asyncio
import contextlib
import pathlib
import signal
import time

from alarms import tells_of
from chaos_faults import FAKETIME
from cluster import HANG_S, PATIENCE, wait_for
from diary import ROW_NAME, Act, Cause
from libpq import Connection, Refused
from spse import NothingToDo, is_member, until
from world import DATABASE, answers

PAGE = 8192
FAKED = {"LD_PRELOAD": FAKETIME, "FAKETIME_DONT_FAKE_MONOTONIC": "1", "ASAN_OPTIONS": "verify_asan_link_order=0"}


class Trouble:
    def __init__(self, world, spse, seen):
        self.world, self.spse, self.seen = world, spse, seen
        self._troubled = set()
        self._killed, self._environments = set(), {}
        self.misconfigured = set()  # the programs that run with a configuration that has been corrected since

    @contextlib.contextmanager
    def cause(self, kind, about=""):
        """The diary has this trouble for the time of the block."""
        cause = Cause(kind, Act(time.time()), about)
        self.spse.diary.causes.append(cause)
        yield cause
        cause.act.accepted = time.time()

    async def last(self, cause, seconds, due):
        """A trouble whose alarm is due goes on until that alarm has come, so no life depends on the machine's speed."""
        await asyncio.sleep(seconds)
        with contextlib.suppress(TimeoutError):
            async with asyncio.timeout(HANG_S * PATIENCE):  # wait_for could swallow the end of the chapter
                await until(lambda: not due or any(
                    words.heard > cause.act.begun and tells_of(cause, words.status) for words in self.seen.words))
        cause.due = due

    def _stopping(self, daemon, how):
        kind = {self.world.agent: f"{how} agent", self.world.warm: "warm copy"}.get(daemon, f"{how} node")
        return self.cause(kind, daemon.name)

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
        with self._stopping(daemon, "killed") as cause:
            daemon.stop()
            self._killed.add(daemon)
            await self.last(cause, seconds, due=seconds >= 4 and cause.kind == "killed node")
            await self._start(daemon, env)

    async def _start(self, daemon, env):
        daemon.start(wait=False, env=env)
        self._killed.remove(daemon)
        self.misconfigured.discard(daemon)
        self._environments[daemon] = env
        for name in ("faketime_shm", "sem.faketime_sem") if env else ():  # a killed program leaves these behind
            self.world.callback(pathlib.Path(f"/dev/shm/{name}_{daemon.process.pid}").unlink, missing_ok=True)
        while daemon.running() and not (await asyncio.to_thread(daemon.get, "/healthz"))[0]:
            await asyncio.sleep(0.1)

    def last_words(self):
        """Those of the programs that have ended by themselves."""
        return [f"{one.name}: {one.log_tail(2)}" for one in self.world.programs.values()
                if not one.running() and one not in self._killed]

    def end_in_jambi(self):
        """Before a takeover, the operator sees to the node and to the clock. Nobody starts a warm copy's dead agent."""
        self._killed.discard(self.world.warm)
        for daemon in (self.world.cluster["jambi"], self.world.warm):
            if daemon in self._killed | self.misconfigured or self._environments.get(daemon):
                daemon.stop()
                daemon.start()
            elif daemon.running():
                daemon.resume()
        wait_for("Jambi's PostgreSQL", lambda: answers(self.world.there))

    def end_in_tebo(self):
        self.world.line.heal()
        self.world.line.backward.bytes_per_s = 0

    async def let_commits_wait(self):
        """As docs/reference/postgresql.md says. The sessions learn of it from the checkpointer, a little later."""
        with Connection(self.world.office.dsn(DATABASE)) as admin:
            await admin.run("ALTER SYSTEM SET synchronous_standby_names = 'spse'")
            await admin.run("SELECT pg_reload_conf()")
            async with asyncio.timeout(HANG_S * PATIENCE):
                while not await admin.run("CHECKPOINT; SELECT 1 FROM pg_stat_replication WHERE sync_state = 'sync'"):
                    await asyncio.sleep(0.1)
        self.spse.diary.waiting_since = time.time()

    async def audit_if_damaged(self):
        """The night's audit must find each row that has vanished from a table, unless SPSE has emptied that since."""
        diary = self.spse.diary
        for cause in (one for one in diary.causes if one.kind == "damage"):
            cause.due = any(cause.act.begun in map(diary.vanished.get, table.rows)
                            for table in diary.commits[-1].tables.values())
            await self.audit(None)

    # -- steps

    async def thin_line(self, dice, kb_per_s, seconds):
        async with self.alone("rate"):
            self.world.line.backward.bytes_per_s = kb_per_s * 1000
            with self.cause("thin line"):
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
            with self.cause("cut line") as cause:
                await self.last(cause, seconds, due=seconds >= 6)
            line.heal()

    async def kill(self, dice, program, seconds):
        async with self.program(program) as daemon:
            await self.restart(daemon, seconds)

    async def freeze(self, dice, program, seconds):
        async with self.program(program) as daemon:
            daemon.pause()
            with self._stopping(daemon, "frozen") as cause:
                await self.last(cause, seconds, due=seconds >= 6 and cause.kind == "frozen node")
            daemon.resume()

    async def wrong_clock(self, dice, program, by, seconds):
        async with self.alone("clock"), self.program(program) as daemon:
            with self.cause("wrong clock") as cause:
                self.spse.diary.clocks.append((cause.act, abs(int(by.rstrip("h"))) * (3600 if "h" in by else 1)))
                await self.restart(daemon, env={**FAKED, "FAKETIME": by})
                await self.last(cause, seconds, due=by.endswith("h") and program in self.world.cluster.nodes)
                await self.restart(daemon)

    async def spoil_warm(self, dice, how):
        """Jambi's PostgreSQL crashes, or somebody there changes a warm copy."""
        server, files = self.world.there, sorted(pathlib.Path(self.world.restored).glob("paket/*/*/*.pdf"))
        async with self.program("warm"):
            with self.cause("warm copy"), contextlib.suppress(Refused, FileNotFoundError):  # it may not be filled yet
                if how == "crash":
                    server.stop("immediate")
                    server.start(wait=False)
                    await until(lambda: answers(server))
                elif how == "row":
                    with Connection(server.dsn("siaga")) as admin:
                        await admin.run(f"UPDATE penawaran SET cap = -1 WHERE id = {dice.randint(1, 40)}")
                elif files:
                    with open(dice.choice(files), "r+b") as file:
                        file.write(b"rusak")

    async def lose_slot(self, dice):
        slot = "FROM pg_replication_slots WHERE slot_name = 'kembar_spse'"
        async with self.alone("postgres"):
            with Connection(self.world.office.dsn(DATABASE)) as admin, self.cause("lost slot") as cause:
                while await admin.run(f"SELECT pg_terminate_backend(active_pid) {slot}"):
                    await asyncio.sleep(0.02)
                    with contextlib.suppress(Refused):  # its reader has not left yet, or is back
                        await admin.run(f"SELECT pg_drop_replication_slot(slot_name) {slot}")
                        cause.due = bool(self.seen.moment)
                        return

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
            now = time.time()
            diary.vanished.update({row[ROW_NAME]: now for row in rows if row["page"] == hit["page"]})
            diary.causes += [Cause("stopped database", Act(now, now)), damage := Cause("damage", Act(now, now), name)]
            server.start(wait=False)
            await until(lambda: answers(server))
            with Connection(server.dsn(DATABASE)) as admin:
                # The recovery may have written the page again. An index must not lead to the page's next rows.
                await admin.run("SET synchronous_commit = local")  # as the manual says for each maintenance job
                left = await admin.run(f"REINDEX TABLE {name}; SELECT {ROW_NAME} FROM {name}")
            for row in left:
                diary.vanished.pop(row[ROW_NAME], None)
            if now not in diary.vanished.values():
                diary.causes.remove(damage)
        if audit:
            await self.audit(dice)

    async def reset_wal(self, dice):
        server = self.world.office
        async with self.alone("postgres"), self.spse.closed():
            with Connection(server.dsn(DATABASE)) as admin:
                await admin.run("CHECKPOINT")
            with self.cause("reset"), self.cause("set back"):  # a canary after the checkpoint is lost
                server.stop("immediate")
                server.reset_wal()
                server.start(wait=False)
                await until(lambda: answers(server))

    async def reload_dump(self, dice):
        """The database is dumped, dropped, and made anew. The agent is stopped meanwhile, because of its slot."""
        async with self.program("agent") as agent, self.alone("postgres"), self.spse.closed():
            agent.stop()
            self._killed.add(agent)
            with self.cause("reset"), self.cause("killed agent"):
                await asyncio.to_thread(self.world.reload_office)
                with Connection(self.spse.dsn) as connection:
                    await self.spse.note_storage(connection)
                await self.restart(agent)

    async def audit(self, dice):
        async with self.program("agent") as agent:
            agent.process.send_signal(signal.SIGUSR1)

    async def remap(self, dice, members, folders):
        async with self.program("agent") as agent:
            shapes = [table.newest for table in self.spse.diary.tables.values() if table.newest and members]
            self.world.write_mapping([shape.name for shape in shapes if is_member(shape)], folders)
            with self.cause("reloaded agent"):
                agent.process.send_signal(signal.SIGHUP)
