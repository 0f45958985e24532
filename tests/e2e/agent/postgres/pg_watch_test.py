#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
# Subjects: office/propose
"""One tender names the packages, whose rows name folders. Later a new column and a new table lead to files, and the
printed command mends the mapping."""
import os
import signal

from cluster import main, wait_for
from pg_case import DATABASE
from proposal_case import ProposalCase
from proposal_schemas import Messages


class WatchTest(ProposalCase):
    def alarms(self):
        return {alarm["id"] for alarm in self.cluster.ctl("--output", "json", "status").json()["alarms"]}

    def test_a_mapping_that_the_data_outgrows_is_mended(self):
        self.open(Messages)
        mapping = self.mapping_command("propose", "--example", "2026000005").out
        self.assertIn('\nfolder = "{dibuat:%Y}/{dibuat:%m}/{dibuat:%d}/{id}"', mapping)
        self.capture(mapping)
        needs = self.application.needs
        self.assertEqual(self.files_of("tiket/2"), needs["tiket/2"])
        self.assertEqual([one["package"] for one in self.cluster.ctl_json("package", "find", "2026000005")],
                         ["tiket/5"])

        self.write("kontrak/tiga.pdf", b"kontrak")
        self.server.sql(DATABASE, "ALTER TABLE tiket ADD surat text;"
                                  "UPDATE tiket SET surat = 'kontrak/tiga.pdf' WHERE id = 3")
        wait_for("the alarm", lambda: "files-unassigned" in self.alarms(), 60, poll_s=0.3)
        self.assertRegex(" ".join(self.cluster.ctl("package", "show", "tiket/3").out.split()),
                         "No rule assigns the file kontrak/tiga.pdf.*kembarctl mapping check")
        self.assertNotEqual(self.cluster.ctl_json("package", "show", "tiket/3")["state"], "complete")
        self.write("sanggah/empat.pdf", b"sanggah")
        self.server.sql(DATABASE, "CREATE TABLE sanggah (id int PRIMARY KEY, tiket_id int, surat text);"
                                  "GRANT SELECT ON sanggah TO pembaca;"
                                  "INSERT INTO sanggah VALUES (1, 4, 'sanggah/empat.pdf')")
        wait_for("the new table", lambda: self.cluster.ctl_json("package", "show", "tiket/4")["unassigned_documents"],
                 60, poll_s=0.3)

        mended = self.confirmed(mapping)
        self.assertIn('\n[[member]]\ntable = "public.sanggah"', mended)
        self.path(os.path.join(os.path.dirname(self.agent.config_path), "mapping.toml"), mended)
        self.agent.process.send_signal(signal.SIGHUP)
        os.remove(os.path.join(self.uploads, min(needs["tiket/1"])))
        self.write(min(needs["tiket/2"]), b"")
        self.wait_incomplete({"tiket/1", "tiket/2"})
        self.assertIn("kontrak/tiga.pdf", self.files_of("tiket/3"))
        self.assertIn("sanggah/empat.pdf", self.files_of("tiket/4"))
        self.assertEqual(self.cluster.ctl_json("package", "show", "tiket/2")["flaws"][0]["flaw"], "emptied")
        wait_for("the alarm to end", lambda: "files-unassigned" not in self.alarms(), 60, poll_s=0.3)


if __name__ == "__main__":
    main()
