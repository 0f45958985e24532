# SPDX-License-Identifier: Apache-2.0
"""One of many small offices that share a PostgreSQL and two nodes. Each has its own database, uploads, agent and log.
It follows its log, so that waiting starts no program."""
import contextlib
import copy
import hashlib
import json
import random
import re
import shlex
import subprocess
import threading

from cluster import HANG_S, RUN_S, Agent, payload_of, program, wait_for
from editing_application import MAPPING, STATED, EditingApplication


def commands_in(text):
    """The repairs that an output offers, each as the words after `kembarctl`."""
    return [shlex.split(one) for one in re.findall(r"kembarctl ((?:restore \w+|change undo) .*)", text)]


class EditedOffice(contextlib.ExitStack):
    def __init__(self, seed, server, cluster, folder):
        super().__init__()
        self.random, self.name, self.folder, self.dir = random.Random(seed), f"s{seed}", folder, f"{folder}/uploads"
        self.server, self.cluster = copy.copy(server), copy.copy(cluster)
        self.server.office = self.cluster.log = self.name
        self.stated = self.random.choice(sorted(STATED))
        self.transcript = [f"the rows state the {self.stated}"]
        self.agent = Agent("spse", folder)
        self.newest, self._marks = {}, 0  # the newest record of each item

    def install(self):
        self.server.sql("postgres", f"CREATE DATABASE {self.name} OWNER epns STRATEGY file_copy")
        self.callback(self._drop_database)
        self._session = self._start(*self.server.psql_args(self.name))
        self.sql("CREATE TABLE mark (id int PRIMARY KEY);")
        return EditingApplication(self.sql, self.dir, self.random)

    def protect(self):
        tebo, jambi = (f"{node.name}={node.address}" for node in self.cluster)
        self.cluster.ctl("log", "create", self.name, "--primary", tebo, "--mirror", jambi)
        with open(f"{self.folder}/mapping.toml", "w", encoding="utf-8") as out:
            out.write(MAPPING + STATED[self.stated])
        self.agent.write_sections(
            self.cluster, f'[postgres]\nname = "spse"\nslot = "{self.name}"\nmapping = "mapping.toml"\n'
            f'dsn = "{self.server.dsn(self.name, user="kembar")}"\n'
            f'[documents]\nname = "uploads"\ndir = "{self.dir}"\nsettle_ms = 200\n').start(wait=False)
        self.callback(self.agent.stop)
        reader = self._start(program("kembarctl"), "--node", self.cluster.addresses, "--log", self.name, "--output",
                             "json", "log", "read", "--follow")
        follower = threading.Thread(target=self._follow, args=(reader.stdout,))
        follower.start()
        self.callback(follower.join)
        self.callback(reader.kill)
        self.wait("the initial sync", lambda: all(
            self._payload(f"progress/{source}").get("until") for source in ("postgres/spse", "documents/uploads")))

    def sql(self, statements):
        print(statements, "SELECT 'done';", file=self._session.stdin, flush=True)
        lines = []
        while (line := self._session.stdout.readline()) != "done\n":
            assert line, f"psql has ended at: {statements}"
            lines.append(line.rstrip("\n"))
        return lines

    def wait(self, what, predicate):
        wait_for(what, predicate, RUN_S, poll_s=0.3)

    def wait_edits_recorded(self, application, deletions=True):
        """Until the log has all rows and files. Without `deletions`, it may still have files that are gone."""
        self._marks += 1
        self.sql(f"INSERT INTO mark VALUES ({self._marks});")
        self.wait("the rows", lambda: (mark := self.newest.get(f"row/public.mark/{self._marks}"))
                  and self.newest["transaction/postgres/spse"]["index"] > mark["index"])
        wanted = dict.fromkeys(application.sent if deletions else ())
        for file in application.folder.glob("2*/*"):
            wanted[str(file.relative_to(self.dir))] = hashlib.sha256(file.read_bytes()).hexdigest()
        for path, digest in wanted.items():
            self.wait(path, lambda: self._payload(f"document/{path}").get("sha256") == digest)

    def last_good(self):
        """The last good record of the incident; None: there is no incident."""
        return min((self._payload(item)["last_good_index"] for item in list(self.newest)
                    if item.startswith("incident/") and "last_good_index" in self._payload(item)), default=None)

    def type(self, *words):
        """Runs kembarctl. DSN and DIR stand for the application's database and uploads."""
        values = {"DSN": self.server.dsn(self.name, user="epns"), "DIR": self.dir}
        log = [] if "--log" in words else ["--log", self.name]
        done = self.cluster.try_ctl("--yes", "--timeout", HANG_S, *log, *(values.get(word, word) for word in words))
        done.text = done.err + done.out
        self.transcript.append(f"$ kembarctl {shlex.join(words)}\n{done.text[:5000]}(exit code {done.code})")
        return done

    def _payload(self, item):
        record = self.newest.get(item)
        return json.loads(record and record["kind"] != "delete" and payload_of(record) or "{}")

    def _follow(self, lines):
        for line in lines:
            if line.endswith("\n"):
                record = json.loads(line)
                self.newest[record["item"]] = record

    def _start(self, *args):
        process = self.enter_context(subprocess.Popen(args, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True))
        self.callback(process.kill)
        return process

    def _drop_database(self):
        self.wait("the agent's sessions to end",
                  lambda: self.server.try_sql("postgres", f"DROP DATABASE {self.name}").code == 0)
