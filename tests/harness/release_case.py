# SPDX-License-Identifier: Apache-2.0
"""Common parts of the tests about releases of contents (docs/more/release.md)."""
import glob
import os

from cluster import wait_for
from documents_case import read
from proof_case import ProofCase

SHORT_WAIT = "release_wait_s = 1"
DUMP = "paket/1/dump.sql"


class ReleaseCase(ProofCase):
    def fill(self, cluster):
        """Records DUMP and a bid that stays. `self.then` is a moment with both."""
        self.cluster = cluster
        self.agent = self.start_agent(cluster)
        self.dump, self.bid = self.content(2_500_000), self.content(900)
        self.write(DUMP, self.dump)
        self.write("paket/1/penawaran.pdf", self.bid)
        self.identical(cluster)
        self.then = cluster.wait_level()["last_index"]

    def remove(self, path=DUMP):
        os.remove(os.path.join(self.uploads, path))
        self.identical(self.cluster)

    def try_release(self, *words, node=None):
        return self.cluster.try_ctl("--output", "json", "--yes", "release", *words, node=node)

    def release(self, *words):
        done = self.try_release(*words)
        self.assertEqual(done.code, 0, str(done))
        return done.json()

    def order(self, path=DUMP, *options):
        return self.release("order", "--path", path, "--reason", "left there by mistake", *options)

    def listed(self, order, *options):
        return next(one for one in self.release("list", *options) if one["id"] == order)

    def wait_done(self, order, *options):
        try:
            wait_for("the release", lambda: self.listed(order, *options)["state"] == "done")
        except AssertionError as error:
            raise AssertionError(f"{error}: {self.listed(order)}") from error

    def sign_at_both(self, order):
        for site in ("tebo", "jambi"):
            self.release("sign", order, "--at", site)

    def carry_out(self, path=DUMP):
        """Returns the id of the order, when the log says that it is done."""
        order = self.order(path)["id"]
        self.sign_at_both(order)
        self.wait_done(order)
        self.wait_recorded(order)
        return order

    def wait_recorded(self, order):
        wait_for("the record of the end", lambda: any(
            record["item"].startswith(f"release-done/{order}/") for record in self.cluster.records()))

    def stores(self, node, content):
        """Whether a pack of this node has the first or the last bytes of the content."""
        for pack in glob.glob(os.path.join(node.data, "blobs/**/*.pack"), recursive=True):
            try:
                held = read(pack)
            except FileNotFoundError:
                return self.stores(node, content)  # the node has replaced it meanwhile
            if content[:64] in held or content[-64:] in held:
                return True
        return False

    def wait_erased(self, content, *nodes):
        for node in nodes or self.cluster:
            wait_for(f"{node.name} to free the room", lambda node=node: not self.stores(node, content), 30)

    def try_restore(self, *options, name="restored"):
        return self.cluster.try_ctl("--output", "json", "restore", "documents", "--to", self.path(name), *options)

    def assert_released_in_the_past(self, order, *options, name="restored"):
        done = self.try_restore("--as-of", self.then, *options, name=name)
        self.assertEqual((done.code, done.json()["missing"]), (1, []), str(done))
        self.assertEqual(done.json()["released"], [{"package": "paket/1", "path": DUMP, "order": order}])
        self.assertEqual(os.listdir(self.path(f"{name}/paket/1")), ["penawaran.pdf"])
