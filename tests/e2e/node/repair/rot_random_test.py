#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: both, in the first with KEMBAR_DAMAGES=8
# Subjects: node/store
"""Random damage in any file of a data directory, at a node that is stopped or running: a flipped bit, a zeroed block,
a shortened or a deleted file. It is harmless, is mended without a person, or is refused with a hint that works. It is
never silent, and no wrong byte is served. KEMBAR_DAMAGES says how many (200), and KEMBAR_SEED which ones."""
import collections
import os
import re
import shutil

from cluster import main, say, wait_for
from documents_case import read
from rot_case import RotCase

DAMAGES = int(os.environ.get("KEMBAR_DAMAGES", 200))
# The same seed chooses other files if RocksDB has compacted at another moment.
os.environ.setdefault("KEMBAR_SEED", "39")
BLOCK = 4096
NOTICED = re.compile("file_damaged|data_damaged|end_lost|it is fetched again|index_rebuil")


class RandomRot(RotCase):
    def damage(self, node):
        """Returns what it has done. Each kind of file is as likely as any other, whatever their number."""
        kinds = collections.defaultdict(list)
        for folder, _, names in os.walk(node.data):
            for name in names:
                kind = re.sub(r"^\w+(\.open)?(?=\.pack)|\d", "", name)
                kinds[os.path.relpath(folder, node.data), kind].append(os.path.join(folder, name))
        # Nearly all bytes of a real directory are in tables and packs.
        choices = [kind for kind in sorted(kinds) for _ in range(4 if kind[1] in (".sst", ".pack") else 1)]
        path = self.random.choice(sorted(kinds[self.random.choice(choices)]))
        how = self.random.choice(["flip", "zero", "shorten", "delete"])
        try:
            used = len(read(path).rstrip(b"\0"))
            at = self.random.randrange(max(used, 1))
            if how == "delete" or used == 0:
                os.remove(path)
            elif how == "shorten":
                os.truncate(path, at)
            else:
                with open(path, "r+b") as file:
                    at -= at % BLOCK if how == "zero" else 0
                    file.seek(at)
                    old = file.read(BLOCK if how == "zero" else 1)
                    file.seek(at)
                    file.write(bytes(len(old)) if how == "zero" else bytes(b ^ 1 << at % 8 for b in old))
        except FileNotFoundError:  # the running node has just replaced it
            return self.damage(node)
        return f"{how} {os.path.relpath(path, node.data)} at {at} of {used}"

    def starts(self, node, *options):
        node.start(*options, wait=False)
        wait_for(f"{node.name} to listen or to refuse", lambda: not node.running() or node.get("/healthz", 1)[0])
        return node.running()

    def follow(self, node, hint):
        """Does what the hint of a refusal says."""
        if "move this directory away" in hint:
            shutil.rmtree(os.path.join(node.data, "blobs"))
            node.start()
            return
        self.assertIn("--rebuild", hint)
        other, = (one for one in self.cluster if one is not node)
        if self.cluster.node_status(other.name)["role"] != "primary":
            self.cluster.failover(other.name, node.name)
        node.start("--rebuild")

    def settle(self, node):
        """Returns whether the node has an alarm about a file that it cannot repair."""
        self.cluster.wait_level()
        self.wait_scrubbed(node)

        def settled():
            text = self.alarms(node).get("files-damaged", {"text": ""})["text"]
            return "given up" if "cannot be repaired" in text else self.is_whole(node)

        return wait_for(f"{node.name} to be whole", settled, 60) == "given up"

    def one_damage(self, node, running):
        self.append(self.random.choice([100, 9_000]))
        self.cluster.wait_level()
        if not running:
            self.assertEqual(node.terminate(), 0)
        logged = os.path.getsize(node.log_path)
        say(f"{'running' if running else 'stopped'} {node.name}: {self.damage(node)}")
        refused = not running and not self.starts(node)
        if refused:
            self.assertEqual(node.process.returncode, 1, node.log_tail())
            self.follow(node, node.log_tail(1))
        elif self.random.random() < 0.3:
            self.cluster.wait_level()
            if (got := self.read_all(node)) in ("silent", "wrong"):
                return got
        if self.settle(node):
            refused = True
            node.kill9()
            self.follow(node, "the runbook says: --rebuild")
            self.assertFalse(self.settle(node))
        noticed = NOTICED.search(read(node.log_path)[logged:].decode(errors="replace"))
        # The node says that it is whole. A restart reads the files that are read only then.
        node.kill9()
        if not self.starts(node):
            say(node.log_tail(1))
            self.follow(node, node.log_tail(1))
            return "silent"
        self.cluster.wait_level()
        if (got := self.read_all(node)) != "right":
            return "wrong" if got == "wrong" else "silent"
        if refused:
            return "refused"
        return "mended" if noticed else "harmless"

    def test_random_damage(self):
        self.start_office(records=10)
        counts = collections.Counter()
        for _ in range(DAMAGES):
            outcome = self.one_damage(self.random.choice(list(self.cluster)), self.random.random() < 0.5)
            counts[outcome] += 1
            say(f"  {outcome}")
        say(f"{DAMAGES} damages: {counts['harmless']} harmless, {counts['mended']} mended without a person, "
            f"{counts['refused']} refused with a hint that works, {counts['silent']} silent, "
            f"{counts['wrong']} with wrong bytes served")
        self.assertEqual((counts["silent"], counts["wrong"]), (0, 0))


if __name__ == "__main__":
    main()
