#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
"""A takeover does what its dry run said. The office moves back and forth, each time into surroundings that a seed
draws. While the dry run says no, the takeover changes nothing. The operator then types the hints. When the dry run
says yes, the takeover must end with 0 and equal data. The server that the office has left ends its agent."""
import collections
import os
import re
import shlex
import shutil

from cluster import main, run, say, wait_for
from office_applications import USER
from pg_case import DATABASE
from takeover_case import TakeoverCase
from waits import wait_recorded

ROUNDS = int(os.environ.get("KEMBAR_ROUNDS", 16))
# The first rounds have each surrounding once.
FIRST_ROUNDS = [{"second disk", "extension", "name taken", "installed"},
                {"bind mount", "little room", "link", "standby differs", "lost"}]
EXTENSIONS = ["earthdistance", "pageinspect", "pg_trgm", "pgstattuple", "pg_buffercache", "hstore", "sslinfo"]


class SurroundingsTest(TakeoverCase):
    def mount(self, *words):
        os.makedirs(words[-1], exist_ok=True)
        if (done := run("mount", *words)).code != 0:
            self.skipTest(f"nothing can be mounted here: {done.err.strip()}")
        self.addCleanup(run, "umount", "-l", words[-1])

    def add_extension(self, site):
        name = self.extensions.pop(0)
        site.server.admin.sql(DATABASE, f"CREATE EXTENSION {name} CASCADE")
        if name == "earthdistance":
            site.server.sql(DATABASE, "CREATE TABLE lokasi (id int PRIMARY KEY, titik earth);"
                                      "INSERT INTO lokasi VALUES (1, ll_to_earth(-1.4, 102.4))")
        wait_for("the extension to be recorded", lambda: name.encode() in self.tail.update().latest["schema/pre-data"])

    def arrange(self, old, new, drawn, number):
        """Each round has a new folder, because the mounts of the last one stay."""
        new.dir = self.path(f"{new.name}-uploads-{number}")
        if "extension" in drawn and self.extensions:
            self.add_extension(old)
        self.store_bid(old)
        wait_recorded(old)
        if "standby differs" in drawn:
            self.start_differing_standby(new, f"siaga_{number}")
        if "name taken" in drawn:
            new.server.sql("postgres", f"DROP DATABASE IF EXISTS {DATABASE}; CREATE DATABASE {DATABASE}")
            new.server.admin.sql(DATABASE, "CREATE TABLE pemasangan_baru ()")
        if drawn & {"second disk", "little room"}:
            size = "size=1m" if "little room" in drawn else "size=50m"
            self.mount("-t", "tmpfs", "-o", size, "tmpfs", f"{new.dir}/paket/1")
        if "bind mount" in drawn:
            os.mkdir(self.path(f"disk-{number}"))
            self.mount("--bind", self.path(f"disk-{number}"), f"{new.dir}/paket/2")
        if "installed" not in drawn:  # an older copy, with a file in each mount that must be set aside
            shutil.copytree(f"{old.dir}/paket/2", f"{new.dir}/paket/2", dirs_exist_ok=True,
                            ignore=shutil.ignore_patterns(".kembar-aside*"))
            for folder in ("", "paket/1", "paket/2"):
                os.makedirs(f"{new.dir}/{folder}", exist_ok=True)
                self.path(f"{new.dir}/{folder}/lama.pdf", "never recorded")
            os.truncate(f"{new.dir}/paket/2/lama.pdf", shutil.disk_usage(self.folder).free // 5)  # too large to copy
        if "link" in drawn:
            os.makedirs(f"{new.dir}/paket/1", exist_ok=True)
            os.symlink(self.folder, f"{new.dir}/paket/1/baru")

    def start_differing_standby(self, site, database):
        dsn = self.office.make_standby(site, database)
        for name in EXTENSIONS[:len(EXTENSIONS) - len(self.extensions)]:
            site.server.admin.sql(database, f"CREATE EXTENSION {name} CASCADE")
        site.agent.write_sections(self.cluster, f'[sink]\ndsn = "{dsn}"\n').start()
        wait_for("the standby to be filled", lambda: ": following" in site.agent.get("/healthz")[1])
        site.server.admin.sql(database, "DELETE FROM paket WHERE id <= 20")

    def follow(self, site, lack):
        """Types the first command of the hint. For room, a person must enlarge the disk."""
        self.counts["lack: " + re.search("superuser|not that of|of room|a link", lack["what"]).group(0)] += 1
        if "of room" in lack["what"]:
            done = run("mount", "-o", "remount,size=50m", f"{site.dir}/paket/1")
        elif lack["hint"].startswith("mv "):
            done = run(*shlex.split(lack["hint"]))
            os.remove(shlex.split(lack["hint"])[-1])  # so that the trees can be compared
        else:
            words = shlex.split(re.search("kembarctl ([^;]*)", lack["hint"]).group(1))
            return self.assertIn(self.cluster.try_ctl(*words).code, (0, 1))
        self.assertEqual(done.code, 0, str(done))

    def dry_run(self, site):
        return self.cluster.try_ctl("--output", "json", *self.words(site, "--dry-run")).json()

    def leave(self, site):
        doctor = self.cluster.try_ctl("--output", "json", "doctor", "--dir", site.config_dir)
        self.assertEqual(doctor.json()["faults"], [], str(doctor))
        self.assertNotIn("source move", doctor.out)
        self.assertIn("kembarctl source leave", doctor.out)
        self.cluster.ctl("--yes", "source", "leave", "--config-dir", site.config_dir)
        self.assertFalse(site.agent.running() or os.path.exists(site.agent.config_path))
        self.assertEqual(site.server.sql("postgres", "SELECT slot_name FROM pg_replication_slots"), "")

    def move(self, old, new, drawn):
        lacks = self.dry_run(new)["lacks"]
        if any("superuser" not in lack["what"] for lack in lacks):
            self.take_over(new, code=1)
            self.assertEqual(self.cluster.status()["primary"], old.name)
        self.counts["not ready" if lacks else "ready at once"] += 1
        for lack in lacks:
            self.follow(new, lack)
        self.assertEqual(self.dry_run(new)["lacks"], [])
        wait_recorded(old)
        sums = old.sums()
        if "lost" in drawn:
            self.lose(old)
        self.take_over(new, *(["--without", old.name, "--accept-loss"] if "lost" in drawn else []))
        self.assert_has(new, sums)
        if "installed" not in drawn:
            kept = run("sh", "-c", 'find "$0" "$0".before-* -name lama.pdf', new.dir).out.split()
            self.assertEqual(len(kept), 3, f"the files that were never recorded: {kept}")
            inside = [os.path.relpath(path, new.dir)[:7] for path in kept if ".kembar-aside" in path]
            self.assertEqual(inside, ["paket/2"] if "bind mount" in drawn else [], kept)
        self.counts["taken over with equal data"] += 1
        if "lost" in drawn:
            self.cluster[old.name].start()
        self.start_agent_of(new)
        self.cluster.wait_level()
        refused = self.cluster.try_ctl("--yes", "source", "leave", "--config-dir", new.config_dir)
        self.assert_one_line_error(refused, "still needed")
        self.leave(old)

    def test_whenever_the_dry_run_says_ready(self):
        self.counts, self.extensions, self.tail = collections.Counter(), [*EXTENSIONS], self.tebo.agent.tail
        old, new = self.tebo, self.jambi
        new.server.sql("postgres", "CREATE ROLE kembar LOGIN")
        for number in range(ROUNDS):
            drawn = {one for one in sorted(set.union(*FIRST_ROUNDS)) if self.random.random() < 0.4}
            drawn = FIRST_ROUNDS[number] if number < len(FIRST_ROUNDS) else drawn
            say(f"to {new.name}: {sorted(drawn)}")
            self.counts.update(drawn)
            self.arrange(old, new, drawn, number)
            self.move(old, new, drawn)
            old, new = new, old
        say(", ".join(f"{what} {count}" for what, count in sorted(self.counts.items())))

    def test_the_files_go_where_the_application_waits_for_them(self):
        tebo, jambi = self.tebo, self.jambi
        sums = tebo.sums()
        self.lose(tebo)
        shutil.rmtree(tebo.dir)
        os.mkdir(tebo.dir)
        words = ["--yes", "--output", "json", "takeover", "--to", "jambi", "--without", "tebo", "--no-start",
                 "--dsn", jambi.server.dsn("postgres"), "--config-dir", jambi.config_dir]
        for owner, files, taken in (("root", [], False), ("bin", [], False), (USER, ["lain"], False), (USER, [], True)):
            shutil.chown(tebo.dir, owner)
            paths = [self.path(f"{tebo.dir}/{name}", "") for name in files]
            self.assertEqual(self.cluster.try_ctl(*words, "--dry-run").json()["dir"] == tebo.dir, taken, (owner, files))
            for path in paths:
                os.remove(path)
        self.assertIn(tebo.dir, self.cluster.ctl(*words).err)
        jambi.dir = tebo.dir
        self.assert_has(jambi, sums)


if __name__ == "__main__":
    main()
