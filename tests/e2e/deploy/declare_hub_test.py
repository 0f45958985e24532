#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: first
"""The installers give `hub_for` to a hub that 0.5.0 has set up, once, and to no other site."""
import os
import pathlib
import tempfile
import tomllib
import unittest

from cluster import SOURCE, main, run

HEAD, MIRROR, PEER = "# Written by kembarctl init.\n[node]\n", "[mirror]\nlogs_per_peer = 1\n", "[[peer]]\n"
DRAFT = '# A draft.\nnodes = ["a:1"]\n'


class DeclareHubTest(unittest.TestCase):
    def role_after(self, config, others):
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        for name, text in {"kembard.toml": config, **others}.items():
            (folder / name).write_text(text)
        for _ in range(2):
            done = run(os.path.join(SOURCE, "deploy/declare_hub.sh"), str(folder))
            self.assertEqual(done.code, 0, str(done))
        return tomllib.loads((folder / "kembard.toml").read_text())["mirror"].get("hub_for")

    def test_each_kind_of_site(self):
        for kind, config, others, role in (
                ("a hub", HEAD + PEER + MIRROR, {"notify.draft.toml": DRAFT}, ["*"]),
                ("a hub without its draft", HEAD + MIRROR + PEER, {}, ["*"]),
                ("a hub with the key", HEAD + MIRROR + 'hub_for = ["bungo"]\n', {}, ["bungo"]),
                ("a mirror", HEAD + PEER + MIRROR, {"notify.draft.toml": DRAFT + 'logs = ["tebo"]\n'}, None),
                ("a mirror without its draft", HEAD + PEER + MIRROR, {}, None),
                ("an office that began alone", HEAD + MIRROR, {"agent.toml": ""}, None),
                ("a file that people wrote", MIRROR + PEER, {}, None)):
            with self.subTest(kind):
                self.assertEqual(self.role_after(config, others), role)


if __name__ == "__main__":
    main()
