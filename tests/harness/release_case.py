# SPDX-License-Identifier: Apache-2.0
"""Common parts of the tests about releases of contents (docs/more/release.md)."""
import os

from content_releases import DUMP, Releases
from proof_case import ProofCase


class ReleaseCase(ProofCase):
    @property
    def releases(self):
        return Releases(self, self.cluster)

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

    def assert_released_in_the_past(self, order, *options, name="restored"):
        done = self.releases.try_restore("--as-of", self.then, *options, name=name)
        self.assertEqual((done.code, done.json()["missing"]), (1, []), str(done))
        self.assertEqual(done.json()["released"], [{"package": "paket/1", "path": DUMP, "order": order}])
        self.assertEqual(os.listdir(self.path(f"{name}/paket/1")), ["penawaran.pdf"])
