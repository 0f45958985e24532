# SPDX-License-Identifier: Apache-2.0
"""Checks that the metrics which docs/ and deploy/monitoring name are really exported.

The programs compose the names from prefixes, so a search in the source does not find them. Each part that exports
metrics has its own prefix, and is checked by a test in which it runs anyway.
"""
import glob
import os
import re

from cluster import SOURCE

NODE = "kembar_"
BUCKET = "kembar_bucket_"
POSTGRES = "kembar_agent_"
DOCUMENTS = "kembar_agent_documents_"
SINK = "kembar_agent_sink_"
DOCUMENTS_SINK = "kembar_agent_documents_sink_"
NOT_METRICS = {"kembar_epns_prod", "kembar_read", "kembar_standby"}  # a slot, a program and a role
# The upgrade notes tell people to stop using these.
NOT_METRICS |= {"kembar_write_seconds_total", "kembar_agent_unmapped_rows", "kembar_bucket_old_bytes",
                "kembar_agent_documents_sink_held_deletions"}


def prefix_of(name):
    prefixes = (NODE, BUCKET, POSTGRES, DOCUMENTS, SINK, DOCUMENTS_SINK)
    return max((prefix for prefix in prefixes if name.startswith(prefix)), key=len)


def documented(prefix):
    """The names of one part's metrics that people are told about."""
    names = set()
    for pattern in ("README.md", "docs/*.md", "docs/*/*.md", "deploy/monitoring/*"):
        for path in glob.glob(os.path.join(SOURCE, pattern)):
            if path.endswith("reference/metrics.md"):  # it is made from what the programs export
                continue
            with open(path, encoding="utf-8") as file:
                names.update(re.findall(r"\bkembar_\w*[a-z]\b", file.read()))
    return {name for name in names - NOT_METRICS if prefix_of(name) == prefix}


def not_exported(prefix, *pages):
    """The documented metrics of one part that none of these pages of /metrics has."""
    names = documented(prefix)
    assert names, f"no metric that begins with {prefix} is documented"
    return sorted(names - set(re.findall(r"^(?:# TYPE )?(kembar_\w+)", "\n".join(pages), re.MULTILINE)))
