#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
"""If one transaction has damaged several packages, the advice is its undo, and only then."""
import os
import re
import shlex

from attachments_case import FILES, AttachmentsCase
from cluster import main, wait_for
from documents_case import read
from interfaces import assert_keys_kept
from pg_case import DATABASE


class SharedChange(AttachmentsCase):
    def type(self, command):
        words = shlex.split(re.sub(" --dsn DSN --dir DIR", "", command.partition("kembarctl ")[2]))
        return self.cluster.ctl("--yes", *words, "--dsn", self.server.dsn(DATABASE, user="epns"), "--dir", self.uploads)

    def change(self, sql, *files):
        """Returns its number."""
        self.sql(f"BEGIN; {sql}; COMMIT")
        for number in files:
            os.remove(f"{self.uploads}/{number}.pdf")
        self.wait_rows_and_files()
        return max(one["index"] for one in self.cluster.ctl_json("change", "list", "--top", 100)["changes"])

    def withdraw(self, *numbers):
        chosen = ", ".join(map(str, numbers))
        return self.change(f"DELETE FROM dok_penawaran WHERE psr_id IN ({chosen});"
                           f"DELETE FROM content WHERE ctn_id_content IN ({chosen})", *numbers)

    def shared(self, package):
        return [(one["index"], one["has_all"]) for one in self.show(package)["deleted"]["shared_changes"]]

    def undos_in_status(self, incomplete):
        self.wait_packages(["incomplete" if number in incomplete else "complete" for number in range(1, 10)])

        def steps():
            status = self.cluster.try_ctl("--output", "json", "status").json()
            counted = f"{len(incomplete)} packages are incomplete" in str(status["alarms"])
            return counted and status["next"]

        return [step["command"] for step in wait_for("the alarm", steps, 90) if "change undo" in str(step["command"])]

    def assert_back(self, *numbers):
        self.wait_rows_and_files()
        for number in numbers:
            self.assertEqual(read(f"{self.uploads}/{number}.pdf"), self.sent[f"{number}.pdf"])
            self.assertEqual((self.show(number)["state"], self.show(number)["deleted"]), ("complete", None))

    def test_the_advice(self):
        self.open_office(9)
        for number in range(1, 10):
            self.upload(number, f"{number}.pdf")
            self.attach(number, number)
        self.use_mapping(self.shipped + FILES)
        self.wait_rows_and_files()
        self.check_deleted_bids()
        self.check_deleted_documents()
        self.assertEqual(self.sql("SELECT count(*) FROM dok_penawaran WHERE psr_id = 4"), "0")
        self.assertFalse(os.path.exists(self.uploads + "/4.pdf"))

    def check_deleted_bids(self):
        self.withdraw(4)
        slip = self.withdraw(1, 2, 3)
        self.assertEqual((self.shared(1), self.shared(4)), ([(slip, True)], []))
        self.assertRegex(self.text(1), rf"Next: kembarctl change undo {slip} .* kembarctl restore package paket/1")
        assert_keys_kept("package show with a shared change", "package show", {"deleted": self.show(1)["deleted"]})
        planned = self.type("kembarctl restore package paket/1 --dry-run --output json").json()
        assert_keys_kept("restore package with a shared change", "restore package",
                         {"shared_changes": planned["shared_changes"]})
        said = self.type("kembarctl restore package paket/1").out
        self.assertNotIn("separately", said)
        self.assertNotIn("held back", self.type(re.search(rf"kembarctl change undo {slip} .*", said)[0]).out)
        self.assert_back(1, 2, 3)

        self.withdraw(1, 2)
        self.type("kembarctl restore package paket/1")
        self.assert_back(1)
        self.assertEqual(self.shared(2), [], "no other package lacks anything now")
        self.type("kembarctl restore package paket/2")

        # An undo refuses a transaction that has both removed and added keys.
        self.change("DELETE FROM dok_penawaran WHERE psr_id IN (2, 3); UPDATE peserta SET psr_id = 20 WHERE psr_id = 2")
        self.assertEqual(self.shared(3), [])

    def check_deleted_documents(self):
        for number in (5, 6):
            self.change(f"DELETE FROM content WHERE ctn_id_content = {number}", number)
        self.assertEqual((self.undos_in_status({5, 6}), self.shared(5)), ([], []))
        slip = self.change("DELETE FROM content WHERE ctn_id_content IN (7, 8, 9)", 7, 8, 9)
        self.assertEqual(self.shared(8), [(slip, True)])
        (command,) = self.undos_in_status({5, 6, 7, 8, 9})
        self.assertEqual(command, f"kembarctl change undo {slip}")
        self.type(command)
        self.assert_back(7, 8, 9)


if __name__ == "__main__":
    main()
