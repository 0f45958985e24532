# SPDX-License-Identifier: Apache-2.0
"""An office with default settings, plain roles and certificates, whose mirror is at the other end of a real line."""
import contextlib
import os
import tempfile
from pathlib import Path

from cluster import Agent, wait_for
from line import Line, Shape
from office_tables import add_office_tables
from pg_server import PgServer

SHAPE = Shape(mbit=5, round_trip_ms=30)


class LineOffice:
    def __init__(self, stack: contextlib.ExitStack, shape: Shape = SHAPE, schema: str = "", mapping: str = "") -> None:
        """Returns when the office has its first recovery point. `schema` is SQL that adds to the usual tables."""
        folder = stack.enter_context(tempfile.TemporaryDirectory(prefix="kembar-bench-"))
        self.wire = stack.enter_context(Line(shape))
        self.sites = self.wire.cluster(folder)
        self.server = PgServer("office", office="epns")
        stack.callback(self.server.destroy)
        self.server.start().create_database("epns")
        add_office_tables(self.server, "epns")
        self.server.sql("epns", schema)
        self.uploads = os.path.join(folder, "uploads")
        os.mkdir(self.uploads)
        self.sites.start()
        self.sites.create_log("tebo")
        self.agent = Agent("other", os.path.join(folder, "agent"))
        stack.callback(self.agent.stop)
        Path(self.agent.folder, "mapping.toml").write_text(mapping, encoding="utf-8")
        mapped = 'mapping = "mapping.toml"\n' if mapping else ""
        self.agent.write_sections(
            self.sites, f'[postgres]\nname = "epns"\ndsn = "{self.server.dsn("epns", user="kembar")}"\n{mapped}'
                        f'[documents]\nname = "epns"\ndir = "{self.uploads}"\n{mapped}').start()
        wait_for("the first copy", lambda: self.sites.status()["safe_until"], 300, poll_s=0.5)
