# SPDX-License-Identifier: Apache-2.0
"""The common part of the tests that compare the real programs with tests/interfaces.txt."""
import json
import os
import re
import sys
import tomllib
import urllib.error
import urllib.request

import interfaces
import reference
from cluster import ClusterTest, run

UPDATE = "--update" in sys.argv


class Finder(ClusterTest):
    """Gathers lines, and compares them with one section of the list."""

    def setUp(self):
        super().setUp()
        self.found = set()
        self.metric_rows = {}
        self.cluster = None

    def compare(self, section):
        sections = interfaces.read_list()[1]
        listed, everywhere = sections.get(section, set()), set().union(*sections.values())
        breaches = interfaces.broken(listed, self.found)
        self.assertFalse(breaches, "\n" + "\n".join(breaches))
        if UPDATE:
            interfaces.add_to_list(section, interfaces.unlisted(everywhere, self.found))
            reference.write("metrics.md", reference.metrics_page(self.metric_rows))
        else:
            rows = reference.documented_metrics()
            self.assertEqual([row for name, row in self.metric_rows.items() if rows.get(name, row) != row], [],
                             "docs/reference/metrics.md differs: run this test with --update")
            # Some JSON keys and metrics appear only at some moments, so a new one is no failure.
            new = {name for name in interfaces.new_names(everywhere, self.found)
                   if not name.startswith(("json ", "metric "))}
            self.assertFalse(new, "\n" + "\n".join(sorted(new)) + "\nare new: run this test with --update")
        self.assertTrue(listed or UPDATE, f"the list has no section {section}")

    def note_json(self, name, done):
        self.assertTrue(done.out.strip(), str(done))
        values = done.json_lines()
        for value in values:
            self.found.update(interfaces.value_lines(f"json {name}", value))
        return values[0]

    def ask(self, command, *options, **where):
        """Runs a command of kembarctl with any exit code. Notes the keys of its answer, and returns the answer."""
        done = self.cluster.try_ctl("--output", "json", "--yes", *command.split(), *options, seconds=120, **where)
        return self.note_json(f"kembarctl {command}", done)

    def note_toml(self, name, text):
        self.found.update(line for line in interfaces.value_lines(f"key {name}", tomllib.loads(text))
                          if not line.endswith(": object"))

    def note_metrics(self, *daemons):
        for daemon in daemons:
            page = daemon.get("/metrics")[1]
            self.found.update(interfaces.metric_lines(page))
            self.metric_rows.update(reference.metric_rows(page))

    def note_routes(self, daemon, query=""):
        """A daemon names its routes when it is asked for one that it lacks."""
        for route in re.findall(r"/\w*", daemon.get("/no-such-route")[1].split("there are")[1]):
            try:
                answer = urllib.request.urlopen(daemon.http + route + query, timeout=30)
            except urllib.error.HTTPError as error:
                answer = error
            with answer:
                kind = answer.headers.get_content_type()
                self.found.add(f"route {daemon.PROGRAM} {route}: {kind}")
                if kind == "application/json":
                    self.found.update(interfaces.value_lines(f"json {daemon.PROGRAM} {route}", json.load(answer)))

    def private(self, mount):
        """Words that run a command after `mount`, which no other process sees."""
        words = ["unshare", "--mount", *([] if os.geteuid() == 0 else ["--map-root-user"]),
                 "sh", "-c", f'{mount} && exec "$@"', "sh"]
        if (done := run(*words, "true")).code != 0:
            self.skipTest(f"no mount namespace can be made here: {done.err.strip()}")
        return words
