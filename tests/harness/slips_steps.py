# SPDX-License-Identifier: Apache-2.0
"""What the table of slips needs around its commands: the steps before and after one, and the ways to type one.

A step is a line "SERVER: COMMAND", a function of the offices, or a list of steps. A way to type gets the offices, the
server and the line. It returns the exit code and the output."""
import re
import shlex
import shutil
import time

from cluster import SOURCE, Awaited, run, wait_for
from machine import CODE
from pg_server import bin_dir
from s3_servers import ACCESS_KEY, SECRET_KEY, Minio
from slips_judge import assert_safe
from slips_offices import ADDRESS, OFFICES, UPLOADS
from waits import wait_recovery_point

AGENT_REFUSES = re.compile("level=error|nothing is recorded")


def take(offices, step):
    if isinstance(step, str):
        server, line = step.split(": ", 1)
        offices[server].type(line)
    elif callable(step):
        step(offices)
    else:
        for one in step:
            take(offices, one)


def until(step):
    """Repeats the line until it succeeds."""
    server, line = step.split(": ", 1)
    return lambda offices: wait_for(step, lambda: offices[server].works(line), poll_s=0.5)


def tidy_up(offices):
    """Takes away what a case has made in Jambi, on the disk and on the spare server."""
    jambi = offices["jambi"]
    if "spare" in offices.servers:
        offices.remove_server("spare")
    for name in jambi.sql("SELECT datname FROM pg_database WHERE datname !~ '^(postgres|template)'", "postgres"):
        jambi.sql(f'DROP DATABASE "{name}" WITH (FORCE)', "postgres")
    jambi.type("find /home/file -mindepth 1 -delete")
    offices.empty_disk()


# ---- Ways to type ----

def plainly(_, server, line):
    return server.begin(line).end()


def after(words):
    """With these words of the shell before it."""
    return lambda _, server, line: server.begin(f"{words} {line}").end()


def in_folder(_, server, line):
    """The line ends with `in FOLDER`."""
    line, folder = line.rsplit(" in ", 1)
    return server.begin(f"cd {folder}; {line}").end()


def _begin_stoppable(server, line):
    return server.begin(f"echo $$ >/run/typed.pid; exec {line}")


def _stop(server, typed):
    if typed.process.poll() is None:
        server.works("kill $(</run/typed.pid)")  # it may end by itself meanwhile
    return typed.end()


def _as_daemon(server, line, state_of):
    """A daemon is stopped when `state_of` its log is "works" or "refuses"."""
    typed = _begin_stoppable(server, line)
    try:
        state = wait_for("the program to work or to refuse",
                         lambda: typed.process.poll() is not None or state_of(typed.said), poll_s=0.3)
    except Awaited as late:
        raise AssertionError(f"{late}\n{typed.said}") from None
    code, said = _stop(server, typed)
    # Its first line repeats all settings, so any row would find its words there.
    return code or int(state == "refuses"), re.sub(r'(?m)^.*msg="starting .*\n', "", said)


def as_node_of_root(_, server, line):
    return _as_daemon(server, line, lambda said: "kembard ready" in said and "works")


def as_node(offices, server, line):
    return as_node_of_root(offices, server, f"setpriv --reuid kembar --regid kembar --clear-groups {line}")


def _agent_file(sections, log="tebo", name="spse"):
    return shlex.quote(f'[agent]\nname = "{name}"\nlog = "{log}"\nhttp = "127.0.0.1:7490"\n'
                       f'nodes = ["{ADDRESS[log]}:7401", "{ADDRESS["jambi"]}:7401"]\n[tls]\n'
                       'certificate = "/etc/kembar/agent-spse.pem"\nauthorities = "/etc/kembar/authorities.pem"\n'
                       + sections.replace("] ", "]\n").replace("; ", "\n"))


def _agent_works(server):
    states = re.findall(r'(?m)^kembar_agent_\w*state{.*state="(\w+)".* 1$', server.page(7490, "/metrics"))
    return states and set(states) <= {"following", "streaming", "watching"}


def as_agent(_, server, line):
    """The line ends with sections of the agent's file, such as: [documents] name = "a"; dir = "/b"."""
    line, sections = line.split("[", 1)
    server.type(f"echo {_agent_file('[' + sections)} >/run/agent.toml")
    return _as_daemon(server, f"{line} --config /run/agent.toml",
                      lambda said: "refuses" if AGENT_REFUSES.search(said) else _agent_works(server) and "works")


def with_guest(offices, server, line):
    """The spare server follows the invitation. If it is turned away, the invitation is given up."""
    invite = _begin_stoppable(server, f"env -u KEMBAR_LOG {line} --code {CODE}")
    if not invite.says(CODE):
        return invite.end()
    shown = re.search("kembarctl init --join .*", invite.said)[0]
    code, said = offices["spare"].begin(f"{shown} --code {CODE} --address {ADDRESS['spare']}").end()
    own_code, own_said = _stop(server, invite) if code else invite.end()
    return code or own_code, own_said + said


# ---- Steps ----

def spare(offices):
    offices.add_server("spare")


def recorded(offices):
    offices.wait_office_recorded("tebo")


def end_history_gap(offices):
    """The slot was dropped. A restart before the end of the copy would meet the same gap again."""
    tebo = offices["tebo"]
    wait_recovery_point(lambda: tebo.ask("status") or {}, time.time(), poll_s=0.5)
    tebo.type("systemctl restart kembar-agent")


def stop(server, unit="kembard"):
    return f"{server}: systemctl stop {unit}"


def start(server, unit="kembard"):
    return f"{server}: systemctl start {unit}"


def lost(office):
    return [stop(office), until(f"jambi: kembarctl --log {office} --output json status | grep no-primary")]


def sql(server, text, database="epns_prod"):
    return lambda offices: offices[server].sql(text, database)


def database(name, owner="postgres"):
    return sql("jambi", f"CREATE DATABASE {name} OWNER {owner}", "postgres")


def without_foreign_keys(name):
    """This database in Jambi refuses them, so a restore has something to leave out."""
    return sql("jambi", "CREATE FUNCTION pg_catalog.refuse() RETURNS event_trigger LANGUAGE plpgsql AS $$ BEGIN"
                        " IF current_query() ~ 'FOREIGN.KEY' THEN RAISE insufficient_privilege; END IF; END $$;"
                        "CREATE EVENT TRIGGER refuse ON ddl_command_start EXECUTE FUNCTION refuse();"
                        "ALTER EVENT TRIGGER refuse ENABLE ALWAYS", name)


def without_notifier(server, *logs):
    return lambda offices: [offices.do_without_notifier(server, log) for log in logs]


def namesake(offices):
    """The folder `export` has another office's log, which is called tebo too."""
    done = run("tar", "-xf", f"{SOURCE}/tests/formats/5430a72f.tar.xz", "-C", offices.mnt / "disk", "./export")
    assert done.code == 0, str(done)


def webhook(offices):
    """Something at port 8080 of the spare server takes each message."""
    offices.add_server("spare").start(["python3", "-c", """
import http.server
class Hook(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        self.rfile.read(int(self.headers["Content-Length"]))
        self.send_response(204)
        self.end_headers()
http.server.HTTPServer(("127.0.0.1", 8080), Hook).serve_forever()"""], "root")
    wait_for("the webhook", lambda: offices["spare"].page(8080, "/"))


def file(name, text):
    return f"tebo: echo {shlex.quote(text)} >{name}"


def archive(name, directory, log="tebo"):
    """NAME.toml names an archive of this log, with a key of its own."""
    return [file(f"{name}.toml", f'[archive]\ndirectory = "{directory}"\nkey_file = "{name}.key"\nlogs = ["{log}"]'),
            f"tebo: mkdir -p {directory}; kembarctl archive key --to {name}.key"]


def end_copies(offices):
    """Tells both logs that their warm copies and archives have ended."""
    offices["jambi"].type("systemctl stop kembar-agent; rm -f /etc/kembar/agent.toml")
    for office in OFFICES:
        for name in (one["name"] for one in offices[office].ask("status")["evidence"]):
            if name.startswith("standby/"):
                offices[office].type(f"kembarctl --yes source retire {name}")
            elif name.startswith("archive/"):
                offices[office].type(f"kembarctl --yes archive give-up {name.removeprefix('archive/')} --reason test")


def warm_role(server):
    return sql(server, "DO $$ BEGIN IF to_regrole('kembar_standby') IS NULL THEN CREATE ROLE kembar_standby LOGIN;"
                       "END IF; END $$; GRANT SET ON PARAMETER session_replication_role TO kembar_standby", "postgres")


def warm(office, *before):
    """Jambi's agent keeps the database warm_OFFICE, and the folder /home/file/warm_OFFICE."""
    name = f"warm_{office}"
    sections = f'[sink] dsn = "dbname={name} user=kembar_standby"; [documents_sink] dir = "/home/file/{name}"'
    return [warm_role("jambi"), database(name, "kembar_standby"), before,
            f"jambi: install -d -o kembar /home/file/{name};"
            f"echo {_agent_file(sections, office, name)} >/etc/kembar/agent.toml", start("jambi", "kembar-agent"),
            lambda offices: wait_for("the warm copies", lambda: _agent_works(offices["jambi"]), poll_s=0.3),
            until(f"jambi: test -e /home/file/{name}/.kembar-sink")]


def resting_warm(office, *before):
    """Its agent does not run, so only the copies themselves can tell whose they are."""
    return [warm(office, *before), stop("jambi", "kembar-agent"), "jambi: rm /etc/kembar/agent.toml"]


def acknowledged(offices):
    """All sites confirm their warnings, such as that about a new primary. These come one by one."""
    def safe():
        for office in OFFICES:
            for site in (office, "jambi"):
                offices[site].ask(f"--log {office} acknowledge {site} --reason test")
        return all(offices[office].works("kembarctl check") for office in OFFICES)

    wait_for("both offices to be Safe after all warnings are confirmed", safe, poll_s=0.5)


def approved(site, log):
    return f"{site}: kembarctl --yes --tls-cert /etc/kembar/person-colleague.pem --log {log} approve {site} --remove"


def follow_takeover(offices):
    """If Jambi has taken over, the application runs there, and the old server gives up its agent."""
    if offices["jambi"].runs("kembar-agent"):
        offices.home["tebo"] = "jambi"
        take(offices, [start("tebo"), until("tebo: kembarctl --yes source leave"), acknowledged])


def bucket(offices):
    """Jambi keeps its packs in a bucket. The file `folder` has the name of its folder there."""
    jambi = offices["jambi"]
    offices.altered = True
    shutil.copy(Minio.program(), offices.mnt / "bin")
    jambi.type(f"mkdir -p /srv/s3/hub; echo {SECRET_KEY} >/srv/secret; chown kembar /srv/secret; chmod 600 /srv/secret")
    jambi.start(["env", "HOME=/srv", *map("=".join, Minio.SETTINGS.items()), "/mnt/bin/minio", "server",
                 "--address", "127.0.0.1:9000", "/srv/s3"], "root")
    wait_for("the bucket", lambda: "200 OK" in jambi.page(9000, "/minio/health/cluster"))
    keys = ('[blobs]\nstore = "s3"\nupload_after_s = 1\nendpoint = "http://127.0.0.1:9000"\nbucket = "hub"\n'
            f'access_key = "{ACCESS_KEY}"\nsecret_key_file = "/srv/secret"')
    take(offices, [f"jambi: echo '{keys}' >>/etc/kembar/kembard.toml; systemctl restart kembard",
                   until("jambi: find /srv/s3/hub -name '*.pack' | grep -oP -m 1 '\\w+-jambi' >folder")])


APPEND = "echo note | kembarctl append --package catatan/1 --file - --item"
# The first package has other contents now than at the record in the file `then`.
CHANGED = ["tebo: kembarctl --output json log read | wc -l >then",
           f"tebo: echo a mistake $RANDOM >{UPLOADS}/paket/1/penawaran.pdf",
           sql("tebo", "UPDATE tawaran SET isi = 'a mistake ' || random() WHERE id = 1"), recorded]
OVERWRITTEN = [sql("tebo", "UPDATE tawaran SET isi = 'a mistake ' || random() WHERE id = 1"), recorded,
               "tebo: kembarctl change list --top 1000 --table public.tawaran | grep -oP '^Change \\K[0-9]+'"
               " | sort -n | tail -1 >id"]
DELETED = [f"tebo: rm -f {UPLOADS}/paket/2/penawaran.pdf",
           sql("tebo", "DELETE FROM tawaran WHERE id = 2; DELETE FROM paket WHERE id = 2"), recorded]
# Jambi has an older copy of the uploads, with a file of its own.
STALE_COPY = (f"jambi: cp -a /mnt/tebo/home/file_prod /home/file; echo older >{UPLOADS}/paket/1/penawaran.pdf;"
              f"echo only here >{UPLOADS}/paket/1/lama.pdf")
# A copy of Tebo's database, which lacks the last bid.
TRAINING_COPY = [sql("tebo", "CREATE DATABASE latihan"),
                 f"tebo: {bin_dir()}/pg_dump epns_prod | psql -q latihan",
                 sql("tebo", "DELETE FROM tawaran WHERE id = 3", "latihan")]
DUMP = [f"tebo: echo dump $RANDOM >{UPLOADS}/paket/3/dump.sql", recorded, f"tebo: rm {UPLOADS}/paket/3/dump.sql",
        recorded]
ORDER = [DUMP, "tebo: kembarctl --yes --output json release order --path paket/3/dump.sql --reason test"
               """ | grep -oP '"id": ?"\\K\\w+' >id"""]


def cancel_orders(offices):
    for order in offices["tebo"].ask("release list"):
        if order["state"] != "cancelled":
            offices["tebo"].type(f"kembarctl --yes release cancel {order['id']}")


INCIDENT = [sql("tebo", "INSERT INTO paket SELECT n, 'old' FROM generate_series(101, 250) n"), recorded,
            sql("tebo", "DELETE FROM paket WHERE id > 100"),
            until("""tebo: kembarctl --output json incident list | grep -oP '"id": ?"?\\K\\d+' >id""")]
ALONE = "kembarctl --yes failover --accept-loss --emergency --reason test"
# Each site has gone on alone. Tebo has done so twice, so its epoch is the higher one. The agent rests, because
# a record of it in the history that is given up would be a gap in the other one.
TWO_HISTORIES = [stop("tebo", "kembar-agent"), lost("tebo"),
                 f"jambi: {ALONE} --to jambi --without tebo; {APPEND} jambi", stop("jambi"),
                 start("tebo"), [f"tebo: {ALONE} --to tebo --without jambi; {APPEND} tebo"] * 2, start("jambi"),
                 until("jambi: kembarctl --output json status | grep log-stopped"), start("tebo", "kembar-agent")]
# Tebo warns that its disk may have lost writes.
SALVAGED = [stop("tebo"),
            lambda offices: as_node(offices, offices["tebo"], "kembard --config /etc/kembar/kembard.toml --salvage"),
            start("tebo"), until("tebo: kembarctl status | grep 'once lost'")]
REJOINED = until("""tebo: kembarctl --output json status | grep -E '"left_out": ?\\[\\]'""")


def quarantine(offices):
    """Jambi has a record of Tebo's log in quarantine. The next cases use it too."""
    if not offices["jambi"].ask("quarantine list"):
        take(offices, [TWO_HISTORIES, "jambi: kembarctl --yes repair --node jambi --reason test", REJOINED,
                       acknowledged, assert_safe])


def third_site(offices):
    """The spare server is a further mirror of Tebo."""
    offices.altered = True
    spare(offices)
    for host in ("tebo", "jambi"):
        code, said = with_guest(offices, offices[host], "kembarctl --yes --log tebo invite spare")
        assert code == 0, said
    take(offices, [without_notifier("spare", "tebo"), assert_safe])


# The spare server has been a mirror of Tebo, and still has the log.
FORMER_SITE = [third_site, "tebo: kembarctl --yes member remove spare"]
DISMISSED = [FORMER_SITE, r"spare: sed -i -e '/^\[\[peer/,/^institution/d' -e 's/^accept_logs.*/accept_logs = []/'"
                          " /etc/kembar/kembard.toml; systemctl restart kembard", approved("spare", "tebo")]
