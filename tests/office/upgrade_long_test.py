#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
# Subjects: office/takeover deploy
"""An office that the last release has set up is upgraded by the installers, while its application works. It has that
release's samples, tight limits, both warm copies, an archive, and a program of its own that appends to packages.

The answers keep their meaning. Each site is Safe after the steps of docs/more/upgrade.md, which are taken from that
page. So a change that asks more of an office fails here, until the page has its step.
"""
import contextlib
import datetime
import glob
import os
import re
import shutil
import sys
import tempfile
import time
from unittest import mock

from application import DATABASE, SELDOM, UPLOADS, Application, file_sums, row_sums
from cluster import SOURCE, Awaited, main, run, wait_for
from guide import Reader
from office import DebianPostgres, OfficeTest
from printed import printed, text_of
from servers import Terminal
from waits import wait_recovery_point

sys.path.append(os.path.join(SOURCE, "tests", "formats"))
from frozen import read, without_new_keys  # noqa: E402
from history import CONTRACTS  # noqa: E402
from releases import COMMITS, programs_of, unpack_source  # noqa: E402

PAGE = "docs/more/upgrade.md"
SYSTEMS = {"tebo": "another Debian, or Ubuntu", "jambi": "Debian 12"}
AGENT, NEW = "/etc/kembar/agent.toml", "/srv/baru"
WARM_DATABASE, WARM_DIRECTORY, WARM_PASSWORD = "epns_siaga", "/home/file/file_siaga", "sandi-siaga"
DRILL_AGE_MAX_S = 60
# Until the next release, today's programs have the number of the last one.
RUNNING_NODE = "grep -om1 '/.*/kembard$' /proc/$(systemctl show -p MainPID --value kembard)/maps | xargs sha256sum"
CHECK = "kembarctl check --warn-source 60 --crit-source 90"
# The whole answer must stay, because it is about the past, or about what nobody changes.
SETTLED = ("package list --as-of {then} --at {site}", "package show paket/7 --as-of {then} --at {site}",
           "package show bayar/1 --payload --at {site}", "package history bayar/1 --at {site}",
           "package history bayar/2 --at {site}", "package show manual/1 --at {site}", "package find Meja",
           "manual list --all", "account list", "incident list", "quarantine list", "drill list",
           "verify-proof paket.proof --keys keys.txt")
# Times and counters move on. So each key must stay, but only these keep their values.
MOVING = {"status": {"log", "primary", "mode", "state", "safe", "alarms", "left_out", "sync_mirrors", "drill"},
          "log list": {"log", "primary", "state", "safe", "severity", "incomplete"},
          "source list": {"source", "retired", "troubles"},
          "recovery": {"log", "site", "drill", "age_seconds_max", "restore_seconds_max"}}


def only_values_of(keys, answer):
    if isinstance(answer, list):
        return [only_values_of(keys, one) for one in answer]
    return {key: value if key in keys else None for key, value in answer.items()}


@contextlib.contextmanager
def debians_runtime():
    """An earlier release packs the libraries that ldd names, and asks dpkg for their licences. So ldd must name
    Debian's C++ runtime, with which that release was built, and not the one of our compiler."""
    runtime = re.search(r"\S+/libstdc\+\+\.so\.6\.[\d.]+$", run("dpkg", "--listfiles", "libstdc++6").out, re.M)[0]
    with tempfile.TemporaryDirectory(prefix="kembar-runtime-") as folder:
        os.symlink(runtime, f"{folder}/libstdc++.so.6")
        with open(f"{folder}/ldd", "w", encoding="utf-8") as script:
            script.write(f'#!/bin/sh\nLD_LIBRARY_PATH={folder} exec {shutil.which("ldd")} "$@"\n')
        os.chmod(f"{folder}/ldd", 0o755)
        with mock.patch.dict(os.environ, PATH=f"{folder}:{os.environ['PATH']}"):
            yield


class SteadyReport(Application):
    """Each reload of its report brings all rows back. Lost ones would raise the note `deletions-unseen`."""
    seldom = [SELDOM[0].format(n=0), *SELDOM[1:]]


class OldOffice(OfficeTest):
    application_class = SteadyReport
    VERSION = "0.9.0"
    WARM_ROLE = ("kembar_standby", f"PASSWORD '{WARM_PASSWORD}'")  # its name in the sample, and its options

    def packages_of(self, version, systems):
        """Returns the installers and the source of a release."""
        source = self.enterContext(tempfile.TemporaryDirectory(prefix="kembar-source-"))
        unpack_source(COMMITS[version], source)
        with debians_runtime():
            return super().make_packages(systems, source, programs_of(COMMITS[version])), source

    def make_packages(self, systems):
        self.shared = {**self.shared, NEW: super().make_packages(systems)}
        packages, self.old_source = self.packages_of(self.VERSION, systems)
        return packages

    def root_of(self, site, packages):
        for folder in self.shared.values():  # another version may need other libraries
            super().root_of(site, glob.glob(f"{folder}/*.deb"))
        return super().root_of(site, packages)

    def sample(self, name):
        return read(os.path.join(self.old_source, "deploy", "config", name))

    def ask(self, server, command):
        done = server.try_shell(f"kembarctl --output json {command}")
        self.assertTrue(done.out, str(done))
        return done.json()

    # ---- With the earlier release ----

    def set_up_office(self):
        """Returns the reader of the guide, who has not yet said who gets the alarms."""
        self.open_office(DebianPostgres(), SYSTEMS)
        self.application.sql("ALTER TABLE lelang_seleksi ADD auditupdate timestamptz DEFAULT now()")  # for drill.toml
        reader = Reader(self.servers, self.application)
        reader.install(SYSTEMS)
        reader.set_up(mail=False)
        self.assign_documents()
        DebianPostgres().install(self.jambi)
        self.start_warm_copies()
        limits, count = re.subn(r"(?m)^(age_seconds_max = )900", rf"\g<1>{DRILL_AGE_MAX_S}", self.sample("drill.toml"))
        self.assertEqual(count, 1)
        self.jambi.write("/etc/kembar/drill.toml", limits)
        self.position = 0
        self.step(f"{self.VERSION} is set up")
        return reader

    def start_warm_copies(self):
        role, options = self.WARM_ROLE
        self.jambi.shell(f"psql -v ON_ERROR_STOP=1 <<'END'\nCREATE ROLE {role} LOGIN {options};"
                         f"GRANT SET ON PARAMETER session_replication_role TO {role};"
                         f"CREATE DATABASE {WARM_DATABASE} OWNER {role}; ALTER SYSTEM SET wal_level = logical\nEND",
                         "postgres")
        sample = self.sample("agent.toml").replace("spse-tebo", "siaga")
        sinks = re.sub(r"(?m)^# (?=\[|\w+ = )", "", sample[sample.index("# [sink]"):])
        self.jambi.write(AGENT, sample[:sample.index("[postgres]")] + sinks.replace("PASSWORD", WARM_PASSWORD))
        self.jambi.shell(f"install -d -o kembar {WARM_DIRECTORY}; systemctl restart postgresql kembar-agent")

    def append(self, package, *items):
        """As the program of the treasury."""
        for item in items:
            self.position += 1
            self.tebo.shell(f"echo 'dibayar {item}' >bayar; kembarctl append --package {package} --item {item}"
                            f" --file bayar --title Pembayaran --source keuangan --position {self.position}")

    def use_the_office(self, *own_items):
        """Stores one thing of each kind, and notes what the release answers."""
        self.append("bayar/1", *own_items)
        self.append("bayar/2", own_items[0])
        self.append("paket/7", own_items[0])
        # Without a scan, so that a restore gives just the files of the application.
        self.tebo.write("manual.csv", CONTRACTS.format(value=15_000_000).replace("spk.pdf", ""))
        self.tebo.shell("kembarctl import manual manual.csv; kembarctl account add siti --all")
        self.wait_all_servers_safe()
        self.then = self.status(self.tebo)["commit_index"]
        self.jambi.write("/etc/kembar/archive.toml", '[archive]\ndirectory = "/srv/arsip"\nkey_file = "archive.key"\n')
        self.jambi.shell("mkdir /srv/arsip; kembarctl archive key --to /etc/kembar/archive.key; kembarctl archive run;"
                         "kembarctl export --to /srv/salinan")
        for server in self.servers.values():
            server.shell("kembarctl --timeout 90 prove --package paket/7 --to paket.proof;"
                         "kembarctl checkpoint --keys >keys.txt")
        self.application.stop()
        self.wait_warm_copies()
        self.application.sql("UPDATE lelang_seleksi SET auditupdate = now()")
        self.wait_new_recovery_point()
        self.jambi.shell("kembarctl drill run")
        self.said = self.answers()
        self.application.start()
        self.assertCountEqual([one["item"] for one in self.said["jambi", SETTLED[2]]["items"]], own_items)
        self.step(f"the office is Safe with {self.VERSION}")

    # ---- What must hold ----

    def wait_or_show_status(self, what, fits):
        try:
            wait_for(what, fits, 180, poll_s=2)
        except Awaited as late:
            self.fail("\n".join([str(late), *(one.try_shell("kembarctl status").out for one in self.servers.values())]))

    def wait_all_servers_safe(self):
        self.wait_or_show_status("Safe", lambda: all(
            server.try_shell(printed(PAGE, "kembarctl status")).out.lower().startswith("safe")
            and server.try_shell(CHECK).code == 0 for server in self.servers.values()))

    def wait_new_recovery_point(self):
        """A recovery point from before an upgrade proves nothing about the new programs."""
        wait_recovery_point(lambda: self.status(self.jambi), time.time(), 180, poll_s=2)

    def wait_warm_copies(self):
        """The application must be stopped."""
        def warm():
            return row_sums(self.jambi, "psql", WARM_DATABASE) + file_sums(self.jambi, WARM_DIRECTORY)

        wanted = row_sums(self.tebo, self.application.psql, DATABASE) + file_sums(self.tebo, UPLOADS)
        self.wait_new_recovery_point()
        with contextlib.suppress(Awaited):  # the next line shows what differs
            wait_for("the warm copies to equal the office", lambda: warm() == wanted, 180, poll_s=2)
        self.assertEqual(warm(), wanted, self.jambi.try_shell("kembarctl status").out)

    def answers(self):
        said = {}
        with self.application.paused():  # each of its migrations holds the moment back
            self.wait_new_recovery_point()
            self.wait_all_servers_safe()
            for site, server in self.servers.items():
                for command, keys in MOVING.items():
                    said[site, command] = only_values_of(keys, self.ask(server, command))
                for command in SETTLED:
                    said[site, command] = self.ask(server, command.format(then=self.then, site=site))
        return said

    def assert_safe_with_the_same_answers(self, server):
        for asked, answer in self.answers().items():
            with self.subTest(upgraded=server.name, asked=asked):
                self.assertEqual(without_new_keys(answer, self.said[asked]), self.said[asked])
        server.shell(printed(PAGE, "kembarctl doctor"))
        self.step(f"{server.name} is Safe, and the answers are the same")

    # ---- With today's programs ----

    def upgrade(self, server, folder=NEW, options=""):
        before = server.shell(RUNNING_NODE)
        command = re.search(rf"\| {SYSTEMS[server.name]} \| `(.*?)` \|", text_of(PAGE))[1]
        Terminal(server, f"cd {folder}; {command} {options}").finish()
        version = server.shell(printed(PAGE, "kembard --version")).split()[1]
        self.assertNotEqual(server.shell(RUNNING_NODE), before)
        self.wait_or_show_status(f"the node to run {version}", lambda: (server.name, version) in [
            (node["name"], node["version"]) for node in self.status(server)["nodes"]])
        self.step(f"{server.name} has {version}")

    def assert_all_goes_on(self):
        self.append("bayar/3", "transaction/sp2d-18")
        self.assertEqual([one["item"] for one in self.ask(self.tebo, "package show bayar/3")["items"]],
                         ["transaction/sp2d-18"])
        self.let_it_work()
        self.assert_mirror_has_everything()
        self.wait_warm_copies()
        [archived] = self.ask(self.jambi, "archive run")["logs"]
        self.assertLess(archived["new_records"], archived["records"])
        self.jambi.shell("kembarctl archive verify; kembarctl export --to /srv/salinan --check-all; kembarctl verify")
        wait_for("the last transaction to be older than a drill may be",
                 lambda: self.idle_seconds() > DRILL_AGE_MAX_S + 5, 300, poll_s=5)
        self.jambi.shell("kembarctl drill run")
        self.jambi.shell("systemctl start kembar-drill kembar-readiness kembar-notify")
        self.tebo.shell("systemctl start kembar-guard")
        self.wait_all_servers_safe()
        self.step("a drill has passed in the idle office")

    def idle_seconds(self):
        return time.time() - datetime.datetime.fromisoformat(self.ask(self.jambi, "cut list")[0]["time"]).timestamp()

    def test_an_upgrade_and_a_takeover(self):
        self.set_up_office().add_receivers("tebo", "jambi")
        self.use_the_office("catatan/1", "catatan/2")
        for server in (self.jambi, self.tebo):
            self.upgrade(server)
            self.assert_safe_with_the_same_answers(server)
        self.assert_all_goes_on()
        had = row_sums(self.tebo, self.application.psql, DATABASE), file_sums(self.tebo, UPLOADS)
        self.tebo.power_off()
        done = self.ask(self.jambi, "--yes takeover --to jambi --without tebo")
        self.assertEqual((row_sums(self.jambi, "psql", done["database"]), file_sums(self.jambi, done["dir"])), had)


if __name__ == "__main__":
    main()
