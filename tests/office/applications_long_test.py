#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
# Subjects: office/propose
"""Applications of Debian, each filled through its own code, get the mapping that is proposed for them. At most, a
person names one tender and says yes.
No file may be in a wrong package, nearly all must be in the right one, and a lost file makes only its package
incomplete.
"""
import json
import os
import re
import shutil
import types

from cluster import BIN, main, run, say, wait_for
from documents_case import read
from pg_case import DATABASE
from proposal_case import READER, ProposalCase
from proposal_schemas import Messages
from roots import FRESH_REDMINE, MEDIAWIKI, REQUEST_TRACKER, TRYTON, application_root, redmine_root
from servers import must
from trial_case import QUICKSTART

FILL = os.path.join(os.path.dirname(os.path.abspath(__file__)), "fill")
# The root stays as it is. The uploads are /mnt there, and the scripts are in /media.
INSIDE = """mount -t tmpfs none "$2"; mkdir "$2/upper" "$2/work" "$2/root"
mount -t overlay -o "lowerdir=$1,upperdir=$2/upper,workdir=$2/work" none "$2/root"
mount --bind "$3" "$2/root/mnt"; mount --bind "$4" "$2/root/media"; mount --rbind /dev "$2/root/dev"
mount -t proc none "$2/root/proc"; chroot "$2/root" env -i PATH=/usr/bin:/bin LANG=C.UTF-8 sh -ec "$5"
"""


class ApplicationsTest(ProposalCase):
    def setUp(self):
        if os.geteuid() != 0:
            self.skipTest("the applications run in roots of their own, which needs root")
        super().setUp()
        self.server = self.start_server()
        self.server.create_database(DATABASE)
        self.address = f"postgresql://epns@127.0.0.1:{self.server.port}/"

    def fill(self, root, script):
        """Returns the rows to which the application ties each file."""
        scripts, memory = shutil.copytree(FILL, self.path("fill")), self.path("memory")
        os.mkdir(memory)
        must("unshare", "--mount", "--pid", "--fork", "--kill-child", "sh", "-ec", INSIDE, "-", root, memory,
             self.uploads, scripts, script, seconds=1200)
        self.server.admin.sql(DATABASE, READER)
        return json.loads(read(os.path.join(scripts, "truth.json")))

    def judge(self, truth, tables, example="", key_column="id"):
        """`tables` are those that a person may call the packages."""
        named = ["--example", example] if example else []
        report = self.mapping_command("propose", "--output", "json", *named).json()
        mapping = self.confirmed(report["mapping"]) if example else report["mapping"]
        packages = [rule["table"].removeprefix("public.") for rule in report["rules"] if rule["kind"] == "package"]
        self.assertTrue(packages and set(packages) <= tables, mapping)
        self.assertIn("The mapping fits", self.mapping_command("check", self.path("proposed.toml", mapping)).out)
        names = [f"{table}/{key}" for table in packages
                 for key in self.server.sql(DATABASE, f"SELECT {key_column} FROM {table}").split()]
        self.application = types.SimpleNamespace(needs=names)
        self.capture(mapping)
        tied = {(name, path) for path, rows in truth.items() for name in rows if name in names}
        given = set()

        def nearly_all():
            given.clear()
            given.update((name, path) for name in names for path in self.files_of(name))
            self.assertEqual(given - tied, set(), mapping)
            return len(given) >= 0.95 * len(tied)

        wait_for("95 % of the files to be in their packages", nearly_all, 120)
        say(f"{packages}: {len(truth)} files, {len(tied)} tied to a package, {len(given)} in the right one, 0 wrong")
        if not example:
            self.assertEqual(report["files_assigned"], len(given))
        name, path = max(one for one in given if not one[1].endswith(".txt"))
        self.assertRegex(self.cluster.ctl("package", "show", name).out,
                         r"(Dokumen.Penawaran|Brosur|Adendum).[-\d]+\.pdf")
        os.remove(os.path.join(self.uploads, path))
        self.wait_incomplete({package for package, file in given if file == path})

    def fill_redmine(self, script):
        root = redmine_root([])
        installed = read(root + FRESH_REDMINE).decode().split("\\connect redmine_default\n")[1].split("\\connect")[0]
        self.server.sql(DATABASE, re.sub(r"(?m)^(ALTER .* OWNER TO .*|\\(un)?restrict .*)$", "", installed))
        return self.fill(root, f"cd /usr/share/redmine; export DATABASE_URL={self.address}{DATABASE};"
                               f" REDMINE_INSTANCE=default ruby bin/rails runner -e production /media/{script}")

    def test_redmine(self):
        self.judge(self.fill_redmine("redmine.rb"), {"projects", "issues"})

    def test_the_trial_on_redmine(self):
        files = len(self.fill_redmine("redmine.rb"))
        # Some files belong to a project and to no issue, so the example assigns fewer files than the guess does.
        done = run(QUICKSTART, "--dir", self.path("trial"), "--dsn", self.server.dsn(DATABASE, user="pembaca"),
                   "--uploads", self.uploads, "--example", "Pengadaan obat desa 15", "--force-example",
                   env={"KEMBAR_BIN": os.path.abspath(BIN)})
        self.assertEqual(done.code, 0, str(done))
        self.assertRegex(done.out, rf"(?s) (\d{{3,}}) of \1 rows.* {files} of {files} files.* 120 of 120 packages")

    def test_redmine_with_one_project_and_one_person(self):
        self.judge(self.fill_redmine("small_redmine.rb 'Tender Kabupaten' 1"), {"issues"})

    def test_redmine_with_more_tables_about_people_than_about_issues(self):
        self.judge(self.fill_redmine("small_redmine.rb tender 4"), {"issues"})

    def test_tryton(self):
        self.judge(self.fill(application_root("tryton", TRYTON), f"""
            export TRYTOND_DATABASE__URI={self.address} TRYTOND_DATABASE__PATH=/mnt TRYTONPASSFILE=/tmp/password
            echo sandi-admin-5502 >/tmp/password
            trytond-admin -d {DATABASE} -u purchase --activate-dependencies --email admin@example.org
            python3 /media/tryton.py {DATABASE}"""), {"purchase_purchase"})

    def test_request_tracker(self):
        truth = self.fill(application_root("request-tracker", REQUEST_TRACKER),
                          f"sh /media/request_tracker.sh {self.server.port} {DATABASE}")
        self.judge(truth, {"tickets"}, "Pengadaan obat desa 14")

    def test_mediawiki(self):
        truth = self.fill(application_root("mediawiki", MEDIAWIKI),
                          f"sh /media/mediawiki.sh {self.server.port} {DATABASE}")
        self.judge(truth, {"page"}, "Pengadaan obat desa 14", "page_id")

    def test_a_folder_for_each_message(self):
        application = Messages(self.uploads, 30)
        self.server.sql(DATABASE, application.sql())
        self.server.admin.sql(DATABASE, READER)
        self.judge({path: [name] for name, paths in application.needs.items() for path in paths}, {"tiket"},
                   "Pengadaan Obat Desa 15")


if __name__ == "__main__":
    main()
