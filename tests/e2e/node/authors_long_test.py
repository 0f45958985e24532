#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
"""Walks tests/authors.txt at a real primary: for each kind of item and each caller, what the primary answers."""
from authors_case import CALLERS, SOURCES, AuthorsCase, lines_of
from cluster import main


class AuthorsLongTest(AuthorsCase):
    def gets_in(self, caller, package, item):
        for source in ("", *(SOURCES[name] for name in CALLERS[caller][2].split())):
            done = self.append_as(caller, source, package, item)
            if done.code == 0:
                return True
            self.assertRegex(" ".join(done.err.split()), "may append|may not append|no right here|only people of")
        return False

    def test_the_primary_answers_as_the_table_says(self):
        cluster = self.make_institutions()
        cluster.start()
        cluster.create_log("tebo")
        for _, package, item, _, callers in lines_of("item"):
            self.assertEqual({one for one in CALLERS if self.gets_in(one, package, item)}, set(callers.split()), item)
        # The index must agree with the records. Only the payloads of these documents are wrong.
        errors = cluster.try_ctl("--output", "json", "verify").json()["nodes"][0]["errors"]
        self.assertEqual([error for error in errors if "sha256 and chunks are required" not in error], [])


if __name__ == "__main__":
    main()
