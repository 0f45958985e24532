#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
"""Types the commands of proof.md, restore.md and documents.md in the guide's office, where a tender's code differs from
its package's key. Tests in tests/office type those that need an installed server."""
import datetime
import os
import re
import shlex
import shutil
import time

from cluster import main, program, run, wait_for
from local_office import tree
from office_applications import USER
from office_links import Link
from pg_case import DATABASE, PgTest
from printed import DOCUMENTS, PROOF, RESTORE, printed, text_of
from proof_case import ProofCase
from spse_office import open_spse_office
from waits import wait_recorded

UPLOADS, RESTORED = "/home/file/file_prod", "epns_baru"


class TaskPagesTest(PgTest, ProofCase):
    def setUp(self):
        super().setUp()
        self.start_institutions()
        shutil.copy(self.path("tebo/agent-uji.pem"), f"{self.cluster.folder}/agent-other.pem")  # for `Office`
        office = open_spse_office(self, Link(self.cluster))
        self.tebo, self.application, self.spse = office.tebo, office.application, office.application.spse

    def type(self, line, code=0, role="kembar"):
        """The environment stands for the defaults of an installed server, where root connects as the agent's role."""
        server = self.tebo.server
        done = run("env", "-C", self.folder, f"PATH={os.path.dirname(program('kembarctl'))}:{os.environ['PATH']}",
                   f"KEMBAR_NODE={self.cluster.addresses}", f"PGHOST={server.folder}", f"PGPORT={server.port}",
                   f"PGUSER={role}", "bash", "-o", "pipefail", "-c", line, seconds=120)
        self.assertEqual(done.code, code, f"{line}\n{done.out}{done.err}")
        return done.out

    def change(self, text):
        self.tebo.sql(text)
        self.wait_captured(self.tebo.agent)

    def recovery_point(self):
        """A time after all changes so far, and before the next one."""
        wait_recorded(self.tebo)
        second = int(time.time()) + 1
        wait_for("that time to pass", lambda: time.time() > second + 1)
        return datetime.datetime.fromtimestamp(second, datetime.timezone.utc).isoformat()

    def test_the_pages(self):
        self.tender, self.other = self.spse.tenders[6:8]  # those of the pages
        self.assertNotIn(str(self.tender.code), self.tender.package)
        self.bid = self.spse.bid(7)
        self.prove_a_bid()
        self.repair_rows()
        self.restore_everything()
        self.restore_after_an_upgrade()
        self.watch_the_uploads()

    def prove_a_bid(self):
        self.type(printed(PROOF, "kembarctl prove *"))
        self.path("keys.txt", "".join(
            self.type(printed(PROOF, "kembarctl checkpoint --keys *", {"tebo.go.id": domain}))
            for domain in ("tebo.go.id", "jambi.go.id")))
        verify = printed(PROOF, "kembarctl verify-proof *")
        self.path("penawaran.rhs", self.bid.file.content)
        self.assertRegex(self.type(verify), rf"(?s){self.bid.file.path}.*Both held it")
        self.path("penawaran.rhs", self.spse.bid(8).file.content)
        self.type(verify, code=1)
        self.assertIn(self.bid.file.name, self.type(printed(PROOF, "kembarctl package show") + f" {self.tender.code}"))
        self.assertIn("jambi.go.id/", self.type(printed(PROOF, "kembarctl checkpoint --cosigned")))

        old = self.type("kembarctl checkpoint --keys").splitlines()
        self.type(printed(PROOF, "kembarctl rotate-keys NODE", NODE="tebo") + " --yes")
        wait_for("new keys beside the old ones",
                 lambda: set(self.type("kembarctl checkpoint --keys").splitlines()) > set(old))

    def repair_rows(self):
        rows, before = self.tebo.server.checksum(DATABASE), self.recovery_point()
        for line in (printed(RESTORE, "*--table public.jadwal *", {"2026-11-24 10:00": before}),
                     printed(RESTORE, "*--table SCHEMA.TABLE *", {"SCHEMA.TABLE": "public.jadwal"},
                             DSN=self.example_dsn(DATABASE), TIME=before)):
            self.change(f"DELETE FROM jadwal WHERE dtj_id = {self.tender.code + 1}")
            self.type(line + " --yes")
            self.assertEqual(self.tebo.server.checksum(DATABASE), rows)

        self.wait_captured(self.tebo.agent)
        self.tebo.agent.pause()  # so that the log's newest state keeps these rows
        self.tebo.sql(f"DELETE FROM jadwal WHERE dtj_id IN ({self.tender.code + 1}, {self.other.code + 1})")
        self.type(printed(RESTORE, 'kembarctl compare postgres --dsn "*'), code=1)
        self.type(printed(RESTORE, "* --package paket/*") + " --yes")
        self.tebo.agent.resume()
        self.assertEqual(self.tebo.server.checksum(DATABASE), rows)
        self.wait_captured(self.tebo.agent)
        self.type(printed(RESTORE, "kembarctl compare postgres --dsn DSN", DSN=self.example_dsn(DATABASE)))

    def example_dsn(self, database):
        dsn = re.search(r'connection string, such as `"(.*?)"`', text_of(RESTORE))[1]
        return shlex.quote(dsn.replace("10.1.2.3", "127.0.0.1").replace(DATABASE, database))

    def restore_database(self, line, rows):
        server = self.tebo.server
        self.type(printed(RESTORE, "runuser * createdb *", {"5432": server.port}), role="postgres")
        shown = self.type(line)
        self.assertEqual(server.checksum(RESTORED), rows)
        server.drop_database(RESTORED)
        return shown

    def restore_everything(self):
        def contents(folder):
            return {path: facts[3] for path, facts in tree(folder).items()}

        rows, files, before = self.tebo.server.checksum(DATABASE), contents(self.tebo.dir), self.recovery_point()
        self.restore_database(printed(RESTORE, '*dbname=epns_baru user=epns"'), rows)
        self.restore_database(printed(RESTORE, "kembarctl restore postgres --dsn DSN", DSN=self.example_dsn(RESTORED)),
                              rows)
        for number, line in enumerate((printed(RESTORE, "* --to /home/file/file_prod", {UPLOADS: "files0"}),
                                       printed(RESTORE, "* --to DIR", DIR="files1"))):
            self.type(line)
            self.assertEqual(contents(self.path(f"files{number}")), files)
        self.type(printed(RESTORE, "kembarctl compare documents *", {UPLOADS: self.tebo.dir}))

        self.application.send_bid(self.tebo)
        wait_recorded(self.tebo)
        then = {"2019-07-08T12:00:00+07:00": before}
        shown = self.restore_database(printed(RESTORE, "* postgres * --as-of 2019-*", then), rows)
        self.assertRegex(shown, rf"kembarctl restore documents .*--as-of '?{re.escape(before)}'?\n\Z")
        self.type(printed(RESTORE, "* documents * --as-of 2019-*", {UPLOADS: "earlier", **then}))
        self.assertEqual(contents(self.path("earlier")), files)

    def restore_after_an_upgrade(self):
        key = self.tender.package.removeprefix("paket/")
        prices = f"SELECT sum(psr_harga) FROM peserta WHERE lls_id = {self.tender.code}"
        old = int(self.tebo.sql(prices))
        self.change(f"DELETE FROM paket WHERE pkt_id = {key}")
        self.change("ALTER TABLE peserta ALTER psr_harga TYPE bigint USING psr_harga * 100;"
                    "ALTER TABLE paket ADD tahap text NOT NULL DEFAULT 'baru';"
                    "ALTER TABLE paket ALTER tahap DROP DEFAULT")
        wait_recorded(self.tebo)
        of_the_agent = f"--dsn dbname={DATABASE} --dir {self.tebo.dir}"  # the defaults on an installed server
        self.type(printed(RESTORE, "kembarctl restore package *") + f" --yes {of_the_agent}")
        self.assertEqual(int(self.tebo.sql(prices)), old * 100)
        self.assertEqual(self.tebo.sql(f"SELECT tahap FROM paket WHERE pkt_id = {key}"), "selesai")

    def watch_the_uploads(self):
        self.type(printed(DOCUMENTS, "chown -R") + f" {USER} {self.tebo.dir}")
        os.mkdir(f"{self.tebo.dir}/lama")
        for number in range(120):
            self.path(f"{self.tebo.dir}/lama/{number}.pdf", f"old file {number}")
        wait_recorded(self.tebo)
        os.remove(f"{self.tebo.dir}/.kembar-canary")
        shutil.rmtree(f"{self.tebo.dir}/lama")
        wait_for("the deletions to be held", lambda: self.tebo.agent.metric("kembar_agent_documents_held_deletions"))
        self.type(printed(DOCUMENTS, "touch *", {UPLOADS: self.tebo.dir}))
        wait_recorded(self.tebo)


if __name__ == "__main__":
    main()
