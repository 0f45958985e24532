# SPDX-License-Identifier: Apache-2.0
"""The weeks after a takeover. As in SPSE, a bid leads to its file by a number, and the file's row has its hash."""
import contextlib
import hashlib
import os
import shutil

from pg_case import DATABASE
from plan_case import PlanCase
from shortfall_case import RULES


class HomeCase(PlanCase):
    RULES = RULES.replace('size = "ukuran"', 'size = "ukuran"\nhash = "sidik"\nalgorithm = "md5"')

    def setUp(self):
        super().setUp()
        self.sql("ALTER TABLE konten ADD sidik text")
        self.start_safe()

    def bid(self, site, package, number):
        content = b"bid %d for %d" % (number, package)
        site.upload(f"{number}.doc", content)
        site.server.admin.sql(DATABASE, f"""BEGIN;
            INSERT INTO konten VALUES ({number}, '{number}.doc', {len(content)}, '{hashlib.md5(content).hexdigest()}');
            INSERT INTO penawaran VALUES ({number}, {package}, NULL, NULL, {number}); COMMIT""")

    def new_bids(self, site):
        """Their numbers by the rows, and by the files."""
        rows = site.server.admin.rows(DATABASE, "SELECT id FROM penawaran WHERE id > 99 ORDER BY 1")
        return [int(row[0]) for row in rows], [n for n in range(100, 110) if os.path.exists(f"{site.dir}/{n}.doc")]

    def statement(self):
        return self.cluster.try_ctl("--output", "json", "report").json()["statement"]

    @contextlib.contextmanager
    def no_configuration(self, site):
        """A takeover fails meanwhile, when the database has got the office's name."""
        folders = [f"{site.config_dir}/spse-mapping.toml{end}" for end in ("", ".before-takeover")]
        for folder in folders:
            os.makedirs(f"{folder}/in-the-way")
        yield
        for folder in folders:
            shutil.rmtree(folder)

    def interrupt(self, site, *more):
        with self.no_configuration(site):
            self.assertIn("[5/6]", self.take_over(site, *more, code=1).err)
