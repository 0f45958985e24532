# SPDX-License-Identifier: Apache-2.0
# Tier: both, in the first with Of090.test_what_was_restored_stays
# Subjects: office/takeover
"""A release has begun a takeover, and was interrupted when the database had got the office's name. Today's programs
continue it by its journal. Rows had passed their files, so the journal has losses and commands.

COMMIT-takeover.tar.xz was made by that commit's programs: frozen_takeover_test.py Freeze.freeze, with
KEMBAR_FREEZE=COMMIT."""
import json
import os
import re
import shutil

from cluster import main, run
from documents_case import snapshot
from freeze import FOLDER, HERE, pack
from frozen import read, unpack_sites, without_new_keys
from local_office import Office, Site, tree
from office_applications import USER, Bids
from office_links import Link, direct_link
from pg_case import DATABASE, PgTest
from releases import COMMITS, programs_of, using
from waits import wait_mirrored, wait_no_difference, wait_recorded

LOST = ("--without", "tebo")
KEPT = ("primary", "as_of", "safe_until", "database", "dir", "losses", "shortfall")  # of the answer
OID = f"SELECT oid FROM pg_database WHERE datname = '{DATABASE}'"


def stock_of(site):
    rows = site.server.sql(DATABASE, "TABLE paket ORDER BY 1; TABLE konten ORDER BY 1; TABLE penawaran ORDER BY 1")
    return {"rows": rows, "files": {path: list(facts) for path, facts in tree(site.dir).items()}}


class Of050(PgTest):
    VERSION = "0.5.0"

    def setUp(self):
        super().setUp()
        self.cluster = unpack_sites(self, f"{COMMITS[self.VERSION]}-takeover")
        self.office = Office(self, Bids(), Link(self.cluster), tebo=Site(self, "tebo", database=False))  # it is lost
        self.jambi = self.office.jambi
        self.said = json.loads(self.for_this_server("said.json"))
        self.path(f"{self.jambi.config_dir}/takeover.state", self.for_this_server("takeover.state"))
        self.cluster.start("jambi")

    def for_this_server(self, name):
        text = read(f"{self.cluster.folder}/{name}").replace(FOLDER, self.folder)
        return re.sub(r"port=\d+", f"port={self.jambi.server.port}", text)

    def unpack_what_was_restored(self):
        """The archive keeps no owners, and no exact times."""
        self.jambi.server.sql("postgres", read(f"{self.cluster.folder}/server.sql"))
        shutil.move(f"{self.cluster.folder}/uploads", self.jambi.dir)
        self.assertEqual(run("chown", "-R", f"{USER}:{USER}", self.jambi.dir).code, 0)
        for path, time_ns in self.said["times"].items():
            os.utime(f"{self.jambi.dir}/{path}", ns=(time_ns, time_ns))

    def continue_it(self):
        """It ends as the release itself has ended it, and the office can work."""
        done = self.office.take_over(self.jambi, *LOST).json()
        self.assertEqual(without_new_keys(done, self.said["answer"]), self.said["answer"])
        self.assertEqual(stock_of(self.jambi), self.said["stock"])
        self.assertEqual(self.office.application.unreadable(self.jambi), [1, 2, 3, 4])
        self.office.type_all(one["command"] for one in done["shortfall"]["spoiled"])
        self.assertEqual(self.office.application.unreadable(self.jambi), [])
        self.jambi.agent.start(wait=False)
        self.jambi.upload("new.doc", b"bid 7")
        wait_recorded(self.jambi, level=False)

    def test_what_was_restored_stays(self):
        self.unpack_what_was_restored()
        restored = self.jambi.server.sql("postgres", OID)
        self.continue_it()
        self.assertEqual(self.jambi.server.sql("postgres", OID), restored)

    def test_what_has_gone_since_is_restored_again(self):
        self.continue_it()


class Of060(Of050):
    VERSION = "0.6.0"


class Of070(Of050):
    VERSION = "0.7.0"


class Of080(Of050):
    VERSION = "0.8.0"


class Of090(Of050):
    VERSION = "0.9.0"


class Freeze(PgTest):
    def freeze(self):
        commit = os.environ["KEMBAR_FREEZE"]
        self.enterContext(using(programs_of(commit)))
        office = Office(self, Bids(), direct_link(self, certificates=False))  # they would grow old
        cluster, jambi, example = office.cluster, office.jambi, self.path("example")
        office.start_split_agents()
        wait_mirrored(cluster)
        office.files_agent.stop()
        office.application.run_job(office.tebo)
        wait_no_difference(cluster.try_ctl, *office.tebo.rows_to_compare())
        office.lose_tebo()
        cluster["tebo"].wipe()
        office.interrupt_takeover(jambi, *LOST)

        cluster["jambi"].terminate()
        shutil.copytree(cluster.folder, example)
        shutil.copytree(jambi.dir, f"{example}/uploads")
        dump = run(f"{jambi.server.programs}/pg_dumpall", "--no-role-passwords", "-d", jambi.server.dsn("postgres"))
        self.assertEqual(dump.code, 0, str(dump))
        texts = {"takeover.state": read(f"{jambi.config_dir}/takeover.state"),
                 "server.sql": re.sub(r"(?m)^(CREATE ROLE postgres;|\\(un)?restrict .*)\n", "", dump.out)}
        times = {os.fsdecode(path): facts[-1] for path, facts in snapshot(jambi.dir).items()}

        cluster.start("jambi")
        answer = office.take_over(jambi, *LOST).json()
        texts["said.json"] = json.dumps({"answer": {key: answer[key] for key in KEPT}, "stock": stock_of(jambi),
                                         "times": times}, indent=1)
        texts.update({f"{node.name}/kembard.toml": read(node.config_path) for node in cluster})
        for name, text in texts.items():
            self.path(f"{example}/{name}", text.replace(cluster.folder, FOLDER).replace(self.folder, FOLDER))
        pack(example, os.path.join(HERE, f"{commit}-takeover.tar.xz"))


if __name__ == "__main__":
    main()
