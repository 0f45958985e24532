#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: first
# Subjects: office/site hub
"""Three commands bring the office of a hub back."""
from cluster import main
from init_case import join_new_server
from new_server_case import NewServerCase


class NewServerTest(NewServerCase):
    def test_three_commands(self):
        self.open_office()
        self.record_uploads()
        self.agent.kill9()
        self.lose_node()
        moment = self.moment_at_hub()
        self.assertRegex(join_new_server(self.hub, self.new), "(?s)what is known.*complete:.*takeover --to tebo")
        done = self.take_over(self.new)
        self.assert_restored(done, "first.pdf")
        self.assertGreaterEqual(done.json()["safe_until"], moment)
        self.assertRegex(" ".join(done.err.split()), "What SPSE accepted after [^.]* may be missing")
        self.assertEqual(self.new.read("access.toml"), self.old.read("access.toml"))


if __name__ == "__main__":
    main()
