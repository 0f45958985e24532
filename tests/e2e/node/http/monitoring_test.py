#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: first
"""What deploy/monitoring has for Prometheus and Grafana fits what nodes and agents really export: each
metric and each label that a rule or a panel names is there, and promtool accepts all of it. The metrics
that docs/ names for a node and for a source of documents are there too.
"""
import json
import os
import re
import subprocess

import metric_names
from cluster import SOURCE, main, run, say, wait_for
from documents_case import DocumentsCase

MONITORING = os.path.join(SOURCE, "deploy", "monitoring")
# Metrics of the source `postgres`, which needs a server: they are taken from where they are made.
POSTGRES_METRICS = os.path.join(SOURCE, "tools", "agent", "postgres", "stream", "stats.cc")
SAMPLE = re.compile(r'^(kembar_\w+)(?:\{(.*)\})? ', re.MULTILINE)
# A metric in an expression, with what is in its braces.
SELECTOR = re.compile(r'(kembar_\w+)(?:\{([^}]*)\})?')
ADDED_BY_PROMETHEUS = {"instance", "job"}


def promtool(*args, text=None):
    return subprocess.run(["promtool", *args], input=text, capture_output=True, text=True,
                          check=False, timeout=60)


def panel_expressions():
    with open(os.path.join(MONITORING, "dashboard.json"), encoding="utf-8") as file:
        panels = json.load(file)["panels"]
    return [(target["expr"], target.get("legendFormat", ""))
            for panel in panels for target in panel["targets"]]


def rule_expressions():
    """Expressions with their annotations, which name labels too."""
    with open(os.path.join(MONITORING, "alerts.yml"), encoding="utf-8") as file:
        rules = file.read().split("- alert: ")[1:]
    return [(rule.split("for: ")[0], rule.split("annotations:")[1]) for rule in rules]


class MonitoringTest(DocumentsCase):
    def exported(self, pages):
        """Each metric with the labels that it has."""
        metrics = {}
        for page in pages:
            for name, labels in SAMPLE.findall(page):
                metrics.setdefault(name, set()).update(re.findall(r'(\w+)="', labels))
        with open(POSTGRES_METRICS, encoding="utf-8") as file:
            for name in re.findall(r'out\.\w+\("(\w+)"', file.read()):
                metrics.setdefault("kembar_agent_" + name, {"source"})
        return metrics

    def check_expression(self, expression, text, metrics):
        selectors = SELECTOR.findall(expression)
        if pattern := re.search(r'__name__=~"([^"]+)"', expression):
            selectors = [(name, "") for name in metrics if re.fullmatch(pattern[1], name)]
        self.assertTrue(selectors or "up{" in expression, expression)
        shown = set(re.findall(r'\{\{ ?(?:\$labels\.)?(\w+) ?\}\}', text)) - {"end"}
        for name, matchers in selectors:
            self.assertIn(name, metrics, expression)
            wanted = set(re.findall(r'(\w+) ?[!=]', matchers)) | shown
            self.assertLessEqual(wanted, metrics[name] | ADDED_BY_PROMETHEUS, f"labels of {expression}")

    def test_rules_and_panels_fit_what_is_exported(self):
        cluster = self.start_cluster("tebo", "jambi")
        agent = self.start_agent(cluster, "canary_every_s = 1")
        self.write("paket/1/a.pdf", self.content(100))
        self.write("lain/b.pdf", self.content(100))
        self.identical(cluster)
        wait_for("the note about a file without a package", lambda: cluster["tebo"].metric("kembar_note"))
        wait_for("the canary", lambda: cluster.ctl_json("source", "list"))
        wait_for("the packages to be counted", lambda: cluster["tebo"].metric("kembar_log_packages"))
        of_mirror = cluster["jambi"].get("/metrics")[1]
        cluster["jambi"].kill9()
        wait_for("an alarm", lambda: cluster["tebo"].labelled("kembar_alarm", severity="critical"))
        pages = [daemon.get("/metrics")[1] for daemon in (cluster["tebo"], agent)]
        for page in pages:
            linted = promtool("check", "metrics", text=page)
            self.assertEqual(linted.returncode, 0, linted.stderr)
        for prefix in (metric_names.NODE, metric_names.DOCUMENTS):
            self.assertEqual(metric_names.not_exported(prefix, of_mirror, *pages), [])
        metrics = self.exported(pages)
        expressions = rule_expressions() + panel_expressions()
        for expression, text in expressions:
            self.check_expression(expression, text, metrics)
        say(f"{len(expressions)} expressions fit {len(metrics)} metrics")

    def test_promtool_accepts_everything(self):
        rules = [{"record": "panel", "expr": expression} for expression, _ in panel_expressions()]
        panels = self.path("panels.json", json.dumps({"groups": [{"name": "panels", "rules": [
            dict(rule, labels={"number": str(number)}) for number, rule in enumerate(rules)]}]}))
        alerts = os.path.join(MONITORING, "alerts.yml")
        for args in (["check", "rules", alerts, panels],
                     ["test", "rules", os.path.join(MONITORING, "alerts_test.yml")]):
            done = run("promtool", *args)
            self.assertEqual(done.code, 0, str(done))


if __name__ == "__main__":
    main()
