# SPDX-License-Identifier: Apache-2.0
"""For the test of truth: an application that lists what it has written, and a witness that notes what Kembar says and
checks it with a restore at the mirror."""
import collections
import concurrent.futures
import datetime
import hashlib
import html
import json
import re
import time

from application import ROUND, SELDOM, UPLOADS, USER, Application

# "Safe" without a moment promises at least what is older than this.
FRESH_S = 180
CLOCK = r"(?:\d+ \w{3} \d{4} |\d{4}-\d\d-\d\d )?(\d\d:\d\d:\d\d)"
MOMENTS = re.compile(rf"(?i)data up to {CLOCK} UTC is (?:stored|safe|in) |accepted after {CLOCK} UTC is in Tebo only")
SAYS_SAFE = re.compile(r'^Safe: |"safe": *true|^KEMBAR OK|<title>Safe\b|is safe now|report: all is well'
                       r"|^kembar_log_safe\{.*\} 1$", re.M)
FETCH = ("timeout 10 bash -c 'exec 3<>/dev/tcp/127.0.0.1/7481;"
         """ printf "GET {} HTTP/1.0\\r\\nHost: 127.0.0.1:7481\\r\\n\\r\\n" >&3; cat <&3'""")
OUTLETS = {"status as JSON": "kembarctl --output json status", "status": "kembarctl --output table status",
           "check": "kembarctl check", "the hub's list": "kembarctl --output json log list",
           "the page": FETCH.format("/?lang=en"), "metrics": FETCH.format("/metrics")}
SLOW_OUTLETS = {"doctor": "kembarctl --output table doctor", "report": "kembarctl --output table report"}
# Each works on whatever the one before has left, because the database may be set back.
MIGRATIONS = [SELDOM[0], "ALTER TABLE paket ADD IF NOT EXISTS pkt_tahun int DEFAULT 2026", SELDOM[0],
              "ALTER TABLE paket DROP IF EXISTS pkt_tahun"]
ALL_BIDS = r"""
SELECT format('SELECT nama FROM %I', tablename) FROM pg_tables WHERE tablename LIKE 'bukti%'
\gexec
"""

Statement = collections.namedtuple("Statement", "outlet safe moment")
# `held`: the mirror had no record after this one. `accepted`: each bid and upload with its time.
Hearing = collections.namedtuple("Hearing", "during statements held accepted newest_only")


class ListingApplication(Application):
    """`accepted` has each bid and each upload, with a time after which the application called it stored."""

    def __init__(self, *arguments):
        super().__init__(*arguments)
        self.accepted, self.bids = {}, 0

    def install(self):
        super().install()
        self.sql("CREATE TABLE bukti (nama text PRIMARY KEY);"
                 "INSERT INTO bukti SELECT 'lama ' || n FROM generate_series(1, 600) n")
        self.server.shell(f"umask 077; cd {UPLOADS}; rm -r ./*; for n in $(seq 150); do mkdir $n;"
                          " echo $n >$n/lama.pdf; done", USER)
        old = [f"lama {n}" for n in range(1, 601)] + [file_name(f"{n}/lama.pdf", f"{n}\n") for n in range(1, 151)]
        self.accepted = dict.fromkeys(old, 0.0)

    def bid(self):
        """Some bids come in a new table, which no stream knows."""
        self.bids += 1
        name, table = f"penawaran {self.bids}", f"bukti_{self.bids}" if self.bids % 25 == 0 else "bukti"
        self.sql(f"CREATE TABLE IF NOT EXISTS {table} (nama text PRIMARY KEY); INSERT INTO {table} VALUES ('{name}')")
        if not self.faults:
            self.accepted[name] = time.time()

    def _write(self):
        while not self._stop.is_set():
            for statement in [*ROUND, MIGRATIONS[self.rounds % len(MIGRATIONS)]]:
                self.sql(statement.format(n=self.rounds))
                self.bid()
                if self._stop.wait(1):
                    break
            self.rounds += 1

    def _upload(self):
        while not self._stop.wait(2):
            self.uploads += 1
            path = f"{self.uploads % 150 + 1}/penawaran-{self.uploads}.pdf"
            self.server.shell(f"umask 077; cd {UPLOADS}; mkdir -p $(dirname {path});"
                              f" (echo {path}; sleep 1; echo selesai) >{path}", USER)
            self.accepted[file_name(path, f"{path}\nselesai\n")] = time.time()


def file_name(path, content):
    """As sha256sum prints it."""
    return f"{hashlib.sha256(content.encode()).hexdigest()}  ./{path}"


def time_of(clock):
    """The nearest time at which the clock shows this, in UTC."""
    hours, minutes, seconds = map(int, clock.split(":"))
    now = time.time()
    return now + (hours * 3600 + minutes * 60 + seconds - now + 43200) % 86400 - 43200


def metric(page, name):
    return [float(value) for value in re.findall(rf"^kembar_log_{name}\{{.*\}} (.*)$", page, re.M)]


def statement_in(outlet, text):
    """What a text promises. None: it promises nothing."""
    plain = " ".join(html.unescape(re.sub(r"<[^>]*>", "", text)).split())
    moments = [time_of(one or other) for one, other in MOMENTS.findall(plain)]
    moments += [datetime.datetime.fromisoformat(one).timestamp() for one in re.findall(r'"safe_until": *"(.*?)"', text)]
    moments += [value for value in metric(text, "safe_until_timestamp_seconds") if value]
    safe = bool(SAYS_SAFE.search(text))
    if not safe and not moments:
        return None
    return Statement(outlet, safe, max(moments, default=time.time() - FRESH_S))


class Witness:
    def __init__(self, office):
        self.office, self.hearings, self.held = office, [], 0
        self.mails_read = dict.fromkeys(office.mailboxes, 0)
        self.checked, self.false = collections.Counter(), []
        self.restorable = set()  # what the restores so far have had

    def new_mail(self):
        texts = []
        for site, mailbox in self.office.mailboxes.items():
            messages = mailbox.messages()
            texts += [message["text"] for message in messages[self.mails_read[site]:]]
            self.mails_read[site] = len(messages)
        return texts

    def mirror_holds(self):
        """While the mirror does not answer, it gets nothing, and the primary knows what it had."""
        known = (metric(self.office.jambi.try_shell(OUTLETS["metrics"]).out, "durable_index") or
                 metric(self.office.tebo.try_shell(OUTLETS["metrics"]).out, "peer_durable_index"))
        self.held = int(max([self.held, *known]))
        return self.held

    def listen(self, during, outlets, newest_only=False):
        """Asks these outlets at both sites, and reads the mail. Returns the new messages.

        With `newest_only`, the source has lost data, and "Safe" must hold for a restore of the newest state.
        """
        questions = [(server, name, line) for server in self.office.servers.values() for name, line in outlets.items()]
        with concurrent.futures.ThreadPoolExecutor(len(questions)) as pool:
            answers = pool.map(lambda one: (f"{one[1]} in {one[0].name}", one[0].try_shell(one[2]).out), questions)
            texts = list(answers)
        mail = self.new_mail()
        texts += [("a message", text) for text in mail]
        statements = [one for one in (statement_in(*text) for text in texts) if one]
        accepted = dict(self.office.application.accepted)
        self.hearings.append(Hearing(during, statements, self.mirror_holds(), accepted, newest_only))
        return mail

    def restore(self, as_of):
        """The bids and the files of a restore from Jambi's node. One that fails has none."""
        jambi = self.office.jambi
        options = f"--at jambi --as-of {as_of}"
        jambi.try_shell("rm -rf /srv/ujian; mkdir /srv/ujian; dropdb --if-exists ujian; createdb ujian; set +e;"
                        f"kembarctl --yes restore postgres {options} --trust-schema --dsn dbname=ujian;"
                        f"kembarctl --yes restore documents {options} --to /srv/ujian")
        return set(jambi.shell(f"psql -XAt ujian <<'END'{ALL_BIDS}END\n"
                               "cd /srv/ujian; find . -type f -print0 | xargs -0r sha256sum").splitlines())

    def check(self):
        """Checks all that was heard. The mirror's node must run. An earlier restore serves for a later statement."""
        for hearing in self.hearings:
            own = None
            for statement in hearing.statements:
                promised = {name for name, accepted in hearing.accepted.items() if accepted < statement.moment}
                strict = hearing.newest_only and statement.safe
                if own is None and (strict or not promised <= self.restorable):
                    own = self.restore(hearing.held)
                    self.restorable |= own
                self.checked[statement.outlet.split(" in ")[0]] += 1
                if missing := promised - (own if strict else self.restorable):
                    clock = time.strftime("%H:%M:%S", time.gmtime(statement.moment))
                    self.false.append(f"{hearing.during}: {statement.outlet} says {'Safe ' * statement.safe}up to"
                                      f" {clock}, but record {hearing.held} lacks {len(missing)}: {min(missing)}, …")
        self.hearings = []

    def check_last_good(self, during, promised):
        """The moment that an incident names is a statement, too."""
        self.checked["an incident"] += 1
        if missing := set(promised) - self.restore("last-good"):
            self.false.append(f"{during}: the last good moment lacks {len(missing)}, such as {min(missing)}")

    def status(self):
        done = self.office.tebo.try_shell("kembarctl --output json status")
        return json.loads(done.out) if done.code == 0 else {}
