# SPDX-License-Identifier: Apache-2.0
"""An office whose rows name their files, and that takes further bids while ransomware encrypts them."""
from cluster import wait_for
from going_back_case import GoingBackCase
from local_office import tree
from pg_case import DATABASE
from waits import wait_no_difference


class GoodFilesCase(GoingBackCase):
    MORE_RULES = '[[document_column]]\ntable = "public.paket"\ncolumn = "berkas"\n'
    MORE_SCHEMA = "ALTER TABLE paket ADD berkas text"

    @staticmethod
    def contents_in(files):
        return {path: facts[-1] for path, facts in files.items() if facts[-1]}

    def contents(self, folder):
        return self.contents_in(tree(folder))

    def upload_recorded(self, path):
        tail, item = self.tebo.agent.tail, f"document/{path}"
        before = tail.update().latest.get(item)
        self.tebo.upload(path, self.random.randbytes(500))
        wait_for(item, lambda: tail.update().latest.get(item) != before)

    def attack(self):
        """Two bids come after it began, and it encrypts one of them too. Returns the sums without its damage."""
        tebo = self.tebo
        files = self.fill()[2]
        self.encrypt()
        for path in ("paket/1/late.bin", "paket/1/later.bin"):
            self.upload_recorded(path)
            tebo.server.sql(DATABASE, f"INSERT INTO paket (nama, berkas) VALUES ('bid', '{path}')")
            files[path] = tree(tebo.dir)[path]
        self.upload_recorded("paket/1/late.bin")
        wait_no_difference(self.cluster.try_ctl, *tebo.rows_to_compare(), "--as-of", "newest")
        self.cluster.wait_level()
        return *tebo.sums()[:2], files
