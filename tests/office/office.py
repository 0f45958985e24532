# SPDX-License-Identifier: Apache-2.0
"""The test bed: the office in Tebo with its application at work, and an empty server in Jambi.

    class MyTest(OfficeTest):
        def test_it(self):
            self.open_office(DebianPostgres(), {"tebo": "Debian 12", "jambi": "Debian 12"})
            self.follow_the_guide()
            self.network.cut(self.jambi)

Before the guide is followed, the servers have nothing of Kembar but the files of its packages in /root.
A test fails if a statement of the application has failed or has waited too long.
"""
import concurrent.futures
import contextlib
import glob
import json
import os
import re
import signal
import subprocess
import sys
import tempfile
import time
import unittest

from application import DATABASE, UPLOADS, Application, file_sums, row_sums
from cluster import BIN, SOURCE, Awaited, die_with_parent, run, wait_for
from guide import Reader, install_command, receivers_of
from printed import INSTALL, printed
from roots import POSTGRES, debian_root
from runbook import WAY_HOME, commands
from servers import Image, Network, Server, Terminal, require_servers

ADDRESSES = {"tebo": "10.1.0.5", "jambi": "10.2.0.5"}
# The rows of the guide's table that the test bed can follow, and what deploy/package.sh calls their packages.
PACKAGES = {"Debian 12": "debian", "another Debian, or Ubuntu": "deb"}


def make_packages(folder, systems, source=SOURCE, programs=BIN):
    os.chmod(folder, 0o755)
    made = run("env", "-C", source, "sh", "-c", printed(INSTALL, "deploy/package.sh *", DIR=folder), seconds=300,
               env={"KEMBAR_BIN": os.path.abspath(programs), "KEMBAR_COMPRESSION": "fast",
                    "KEMBAR_PACKAGES": " ".join({PACKAGES[system] for system in systems})})
    assert made.code == 0, str(made)


class DebianPostgres:
    """PostgreSQL, as Debian installs it."""
    programs, service, shared = f"/usr/lib/postgresql/{POSTGRES}/bin", f"postgresql@{POSTGRES}-main", {}

    def install(self, server):
        server.shell("apt-get install --yes --no-install-recommends postgresql")


class Mailbox:
    """The mail server of a site. It runs outside the server, but in its network."""

    def __init__(self, server):
        self.file = tempfile.NamedTemporaryFile("w", prefix="kembar-mail-")
        self.deleted = 0
        self.process = subprocess.Popen(
            ["nsenter", "--target", str(server.place.holder.pid), "--net", sys.executable, "-B",
             os.path.join(os.path.dirname(os.path.abspath(__file__)), "mailbox_server.py")],
            stdout=self.file, preexec_fn=die_with_parent)

    def received(self):
        """Also the messages that were deleted."""
        with open(self.file.name, encoding="utf-8") as lines:
            return [json.loads(line) for line in lines if line.endswith("\n")]

    def messages(self):
        return self.received()[self.deleted:]

    def empty(self):
        self.deleted += len(self.messages())

    def end(self):
        self.process.kill()
        self.process.wait()
        self.file.close()


class OfficeTest(unittest.TestCase):
    maxDiff = None
    application_class = Application
    shared = {}  # folders of this machine that both servers may read
    jambi_is_a_copy = False  # each server in Jambi is a copy of Tebo's, from before Kembar was installed

    def setUp(self):
        require_servers()
        signal.signal(signal.SIGTERM, lambda *_: self.fail("the test was told to end"))
        self.begun = time.monotonic()

    def step(self, what):
        print(f"{time.monotonic() - self.begun:4.0f} s  {what}", flush=True)

    def ended_later(self, thing):
        self.addCleanup(thing.end)
        return thing

    def make_packages(self, systems, source=SOURCE, programs=BIN):
        folder = self.enterContext(tempfile.TemporaryDirectory(prefix="kembar-packages-"))
        make_packages(folder, systems.values(), source, programs)
        return folder

    def root_of(self, site, packages):
        return debian_root(packages)

    def add_server(self, site, server):
        self.servers[site] = self.ended_later(server)
        server.power_on()
        server.shell("cp /mnt/*.deb /root")
        self.mailboxes[site] = self.ended_later(Mailbox(server))
        return server

    def replace_server(self, site, postgres):
        """The new server has the address of the old one, and nothing of its disk."""
        old = self.servers[site]
        self.network.cut(old)
        new = self.add_server(site, Server(f"{site}2", old.address, old.root, self.network, old.shared,
                                           image=self.image if site == "jambi" else None))
        postgres.install(new)
        Terminal(new, install_command(self.systems[site])).finish()
        self.servers["jambi" if site == "tebo" else "tebo"].shell("ip neighbour flush all")
        return new

    def replace_tebo(self, postgres):
        self.tebo = self.replace_server("tebo", postgres)

    def type_in(self, language, site, line):
        return Terminal(self.servers[site], f"stty cols 80; KEMBAR_LANG={language} {line}")

    def join_tebo(self, language, mail=False):
        return self.join_new_server(language, commands(language, WAY_HOME), mail)

    def join_new_server(self, language, steps, mail=False):
        """The first of these steps of the runbook. Returns what each command has shown. With `mail`, it names the
        receivers of alarms."""
        invite, join = [(site, line) for step, site, line in steps if step == 1]
        inviting = self.type_in(language, *invite)
        inviting.expect(re.escape(join[1]))
        code = inviting.expect(r"\b\w{4}-\w{4}-\w{4}\b").group(0)
        joining = self.type_in(language, *join)
        joining.answer(r"\(HOST:PORT\).*\]: ", "\n")
        joining.answer(r"(Code|Kode).*: ", code + "\n")
        shown = {join[1]: joining.finish(answers=receivers_of(join[0]) if mail else None),
                 invite[1]: inviting.finish(answers={r"(Type|Ketik) distrust .*: ": "distrust"})}
        print(*shown.values(), flush=True)
        primary = self.servers[invite[0]]
        wait_for("the new server to catch up", lambda: self.status(primary)["state"] == "protected", 90, poll_s=1)
        self.step(f"a new server has joined in {join[0]}")
        return shown

    def wait_agent_retired(self, server):
        """After a planned takeover, without a command on the old server."""
        wait_for(f"{server.name} to retire its agent",
                 lambda: server.try_shell("test -e /etc/kembar/agent.toml").code != 0, 180, poll_s=2)
        self.assertEqual(server.shell("psql -XAtc 'SELECT count(*) FROM pg_replication_slots'", "postgres"), "0\n")
        self.assertEqual(server.try_shell("systemctl is-enabled kembar-agent").out, "disabled\n")

    def open_office(self, postgres, systems):
        """`systems` names the system of each site, as the guide's table does."""
        with concurrent.futures.ThreadPoolExecutor() as meanwhile:
            downloading = meanwhile.submit(debian_root, ["postgresql"])
            packages = self.make_packages(systems)
            downloading.result()
        roots = {name: self.root_of(name, glob.glob(os.path.join(packages, "*.deb"))) for name in ADDRESSES}
        self.step("the packages and the root are made")
        self.systems, self.network = systems, self.ended_later(Network())
        self.servers, self.mailboxes = {}, {}

        def add(site, shared, image=None):
            return self.add_server(site, Server(site, ADDRESSES[site], roots[site], self.network,
                                                {"/mnt": packages, **self.shared, **shared}, image=image))

        self.tebo = add("tebo", postgres.shared)
        postgres.install(self.tebo)
        self.application = self.application_class(self.tebo, postgres.programs)
        self.application.install()
        self.image = self.ended_later(Image(self.tebo)) if self.jambi_is_a_copy else None
        self.jambi = add("jambi", {}, self.image)
        self.addCleanup(self.assert_unharmed)
        self.addCleanup(self.application.stop)
        self.application.start()
        self.step("the application works")

    def assert_unharmed(self):
        self.assertEqual(self.application.faults, [])

    def rights_of_uploads(self):
        """`ls` marks a file that has an ACL. New uploads are left out."""
        return self.tebo.shell(f"ls -ld /home/file {UPLOADS} {UPLOADS}/[0-9]* {UPLOADS}/[0-9]*/* | cut -c 1-11;"
                               f" stat -c '%U %G' /home/file {UPLOADS} {UPLOADS}/[0-9]*/*")

    def assert_test_mails(self):
        for site, mailbox in self.mailboxes.items():
            self.assertIn(f"piket@{site}.example", [message["to"] for message in mailbox.messages()])

    def follow_the_guide(self, language="en", drill=True):
        """From the packages to the first status, with a restore drill before it. Returns the reader."""
        rights = self.rights_of_uploads()
        reader = Reader(self.servers, self.application, language)
        reader.install(self.systems, for_drills=True)
        self.step("Kembar is installed")
        reader.set_up()
        self.step("the first copy is finished")
        self.assertEqual(len(re.findall("are joined|sudah tergabung", reader.first_init)), 1)
        self.assertRegex(reader.first_init,
                         r"(?s)Initial sync: 100 %.*initial sync is finished|Sinkronisasi awal: 100 %.*awal selesai")
        self.assertEqual(self.tebo.shell("stat -c '%U %G %a' /etc/kembar/notify.toml"), "root kembar 640\n")
        self.assert_test_mails()
        if drill:
            reader.type("jambi", printed(INSTALL, "kembarctl drill run"))
        reader.follow(4)
        self.assertLessEqual(sum(len(set(lines)) for lines in reader.typed.values()), 6, reader.typed)
        self.step("the guide is at its end")
        self.assertEqual(self.rights_of_uploads(), rights)
        self.assertEqual(len(self.tebo.shell("ls /var/run/postgresql/.s.PGSQL.????").split()), 1, "a second PostgreSQL")
        self.assert_unharmed()
        return reader

    def assign_documents(self, server=None):
        """Adds a rule for the uploads to the mapping, as the guide says. Without it, the log is never safe."""
        server = server or self.tebo
        server.shell("""printf '\\n[[document]]\\npath = "{key}/**"\\npackage = "paket/{key}"\\n'"""
                     " >>/etc/kembar/spse-mapping.toml; systemctl try-restart kembar-agent")

    def let_it_work(self):
        """Waits until the application has done each kind of its work once more."""
        rounds, uploads = self.application.rounds + len(self.application.seldom), self.application.uploads + 1
        wait_for("the application to work", lambda: self.application.faults or (
            self.application.rounds > rounds and self.application.uploads > uploads), 120, poll_s=0.5)
        self.assert_unharmed()

    def status(self, server):
        done = server.try_shell("kembarctl --output json status")
        self.assertTrue(done.out, f"{server.name}: {done}")
        return json.loads(done.out)

    def alarms(self, server):
        """The severity of each alarm, by its id."""
        return {alarm["id"]: alarm["severity"] for alarm in self.status(server)["alarms"]}

    def run_notifier(self, server, minutes):
        """Runs the notifier as if so many minutes had passed since its last run."""
        path = "/var/lib/kembar/notify.json"
        state = json.loads(server.try_shell(f"cat {path}").out or "{}")
        for alarm in state.get("alarms", {}).values():
            alarm.update(first=alarm["first"] - minutes * 60, last=alarm["last"] - minutes * 60)
        if state:
            server.write(path, json.dumps(state))
        server.try_shell("systemctl reset-failed kembar-notify; systemctl start kembar-notify")

    def assert_mirror_has_everything(self, seconds=90):
        """Stops the application. Then a restore from Jambi's node must give its rows and files, by our own sums."""
        self.application.stop()
        wanted = row_sums(self.tebo, self.application.psql, DATABASE) + file_sums(self.tebo, UPLOADS)
        self.assertIn("paket|", wanted)
        self.jambi.shell("psql -c 'DROP ROLE IF EXISTS root' -c 'CREATE ROLE root LOGIN SUPERUSER'", "postgres")
        restored = []

        def is_equal():
            self.jambi.shell(
                "rm -rf /srv/ujian; dropdb --if-exists ujian; createdb ujian;"
                "kembarctl --yes restore postgres --at jambi --trust-schema --dsn dbname=ujian;"
                "kembarctl --yes restore documents --at jambi --to /srv/ujian")
            restored[:] = [row_sums(self.jambi, "psql", "ujian") + file_sums(self.jambi, "/srv/ujian")]
            return restored == [wanted]

        with contextlib.suppress(Awaited):  # the next line shows what differs
            wait_for("the mirror to have everything", is_equal, seconds, poll_s=2)
        self.assertEqual(restored[0], wanted)
        self.step(f"the mirror has everything, after {self.application.statements} statements"
                  f" and {self.application.uploads} uploads")
