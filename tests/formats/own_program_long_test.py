#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
"""What a program of the office has appended with 0.2.0 is listed, or is marked in the history of its package."""
from cluster import main
from proof_case import ProofCase
from releases import programs_of, using

# Package, item, and whether the record is ignored.
APPENDED = (("paket/1", "transaction/17", False), ("paket/1", "row/kas.bayar/1", True),
            ("paket/1", "document/kuitansi.pdf", True), ("paket/1", "table/harga.csv", False),
            ("paket/2", "sequence/1", False), ("paket/3", "row/kas.bayar/2", True),
            ("paket/1", "row/kas.bayar/3", True))


class OwnProgramTest(ProofCase):
    def put(self, package, item):
        return self.cluster.ctl_json("append", "--package", package, "--item", item, "--source", "keuangan",
                                     "--file", self.path("payload", f"isi {item}"))["index"]

    def restart(self):
        for name in self.cluster.nodes:
            self.cluster[name].terminate()
        self.cluster.start()
        self.cluster.wait_level()

    def history(self, *words):
        records = self.cluster.ctl_json("package", "history", *words)
        self.assertEqual([one["payload"] for one in records], [f"isi {one['item']}" for one in records])
        return [(one["package"], one["item"], one["ignored"]) for one in records]

    def assert_histories(self, site):
        for code in "123":
            self.assertEqual(self.history(code, "--at", site), [one for one in APPENDED if one[0] == f"paket/{code}"])

    def test_after_each_release_has_built_the_index(self):
        with using(programs_of("8300af15")):
            cluster = self.cluster = self.start_cluster("tebo", "jambi")
        indices = [self.put(package, item) for package, item, _ in APPENDED]
        self.put("-", "transaction/18")
        self.assert_histories("tebo")

        with using(programs_of("5898c7f1")):
            self.restart()
        self.assertEqual(cluster.packages("tebo"), [])
        self.assertEqual(self.history("2"), [("paket/2", "sequence/1", True)])

        self.restart()
        for site in cluster.nodes:
            listed = [(one["package"], item["item"], False) for one in cluster.packages(site)
                      for item in cluster.ctl_json("package", "show", one["package"], "--at", site)["items"]]
            self.assertCountEqual(listed, [one for one in APPENDED if not one[2]])
            self.assert_histories(site)
        self.assertEqual(self.history("paket/1", "--as-of", indices[1]), list(APPENDED[:2]))
        self.assertEqual(self.history("-"), [("-", "transaction/18", True)])
        self.assert_one_line_error(cluster.try_ctl("package", "history", "paket/3", "--as-of", indices[1]),
                                   "has no package paket/3")
        self.assertEqual(cluster.ctl("package", "history", "1").out.count("put (ignored)"), 3)
        self.put("paket/2", "transaction/19")
        self.assertNotIn("ignored", cluster.ctl("package", "history", "2").out)
        proven = self.proofs.verified(self.proofs.prove("paket/1"))
        self.assertCountEqual([one["item"] for one in proven["items"]], ["transaction/17", "table/harga.csv"])
        # The index fits the log, and an ignored record is no document.
        verified = cluster.ctl("verify").out
        for site in cluster.nodes:
            self.assertRegex(verified, rf"(?m)^{site} +\d+ +0 +0$")


if __name__ == "__main__":
    main()
