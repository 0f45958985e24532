# SPDX-License-Identifier: Apache-2.0
"""The commands that release contents (docs/more/release.md), and the waits for their effects."""
import glob
import os

from cluster import wait_for
from documents_case import read

SHORT_WAIT = "release_wait_s = 1"
DUMP = "paket/1/dump.sql"


def stores(node, content):
    """Whether a pack of this node has the first or the last bytes of the content."""
    for pack in glob.glob(os.path.join(node.data, "blobs/**/*.pack"), recursive=True):
        try:
            held = read(pack)
        except FileNotFoundError:
            return stores(node, content)  # the node has replaced it meanwhile
        if content[:64] in held or content[-64:] in held:
            return True
    return False


class Releases:
    def __init__(self, test, cluster):
        self.test, self.cluster = test, cluster

    def try_run(self, *words, node=None):
        return self.cluster.try_ctl("--output", "json", "--yes", "release", *words, node=node)

    def run(self, *words):
        done = self.try_run(*words)
        self.test.assertEqual(done.code, 0, str(done))
        return done.json()

    def order(self, path=DUMP, *options):
        return self.run("order", "--path", path, "--reason", "left there by mistake", *options)

    def listed(self, order, *options):
        return next(one for one in self.run("list", *options) if one["id"] == order)

    def wait_released(self, order, *options):
        try:
            wait_for("the release", lambda: self.listed(order, *options)["state"] == "done")
        except AssertionError as error:
            raise AssertionError(f"{error}: {self.listed(order)}") from error

    def sign_at_both(self, order):
        for site in ("tebo", "jambi"):
            self.run("sign", order, "--at", site)

    def carry_out(self, path=DUMP):
        """Returns the id of the order, when the log says that it is done."""
        order = self.order(path)["id"]
        self.sign_at_both(order)
        self.wait_released(order)
        self.wait_end_recorded(order)
        return order

    def wait_end_recorded(self, order):
        wait_for("the record of the end", lambda: any(
            record["item"].startswith(f"release-done/{order}/") for record in self.cluster.records()))

    def wait_erased(self, content, *nodes):
        for node in nodes or self.cluster:
            wait_for(f"{node.name} to free the room", lambda node=node: not stores(node, content), 30)

    def try_restore(self, *options, name="restored"):
        return self.cluster.try_ctl("--output", "json", "restore", "documents", "--to", self.test.path(name), *options)
