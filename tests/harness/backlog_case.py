# SPDX-License-Identifier: Apache-2.0
"""An office with three packages, whose bids take minutes to reach the mirror. The folder has its default settings."""
import html
import json
import os
import re

from attachments_case import BASE, FILES, AttachmentsCase
from cluster import Node, wait_for
from pg_case import DATABASE
from waits import wait_safe

MB = 1_000_000
REPAIRS = r"(?i)takeover|retire|find the fault|doctor|missing(?! data)|nowhere|incomplete|ask the committee"


class BacklogCase(AttachmentsCase):
    def open_safe_office(self, documents: str = "") -> None:
        self.open_office(3)
        mapping = self.path("both.toml", self.shipped + FILES)
        self.agent.write_sections(
            self.cluster,
            f'[postgres]\nname = "uji"\ndsn = "{self.server.dsn(DATABASE, user="kembar")}"\nmapping = "{mapping}"\n'
            'slot = "kembar_uji"\npublication = "kembar_uji"\nset_replica_identity = true\n'
            f'[documents]\nname = "uji"\ndir = "{self.uploads}"\nmapping = "{mapping}"\n{documents}').start()
        wait_safe(self.cluster.status, 120, poll_s=1)

    def limit_link(self, blobs: str) -> None:
        limit = f'[[link_limit]]\nfrom = "00:00"\nto = "00:00"\ncatch_up = "1MiB"\nblobs = "{blobs}"\n'
        self.cluster["tebo"].write_config([("jambi", self.cluster["jambi"].address)], limits=limit)
        self.cluster["tebo"].reload()

    def bid(self, package: int, size: int) -> None:
        name = f"{package}.rhs"
        os.rename(self.path(name, self.content(size)), os.path.join(self.uploads, name))
        self.sql(f"INSERT INTO content VALUES ({package}, 1, now(), '{json.dumps({'filepath': BASE + name})}', {size})")
        self.attach(package, package)

    def advice(self, site: str) -> dict[str, str]:
        """By the id of each open alarm."""
        return {alarm["id"]: alarm["advice"] for alarm in self.cluster.status(site)["alarms"]}

    def wait_old_recovery_point(self) -> None:
        wait_for("the warning at both sites",
                 lambda: all(node.labelled("kembar_alarm", id="source-stale") for node in self.cluster), 180, poll_s=1)

    def screen(self, node: Node, *command: str) -> str:
        return " ".join(self.cluster.try_ctl(*command, node=node.name).out.split())

    def page(self, node: Node, path: str) -> str:
        """The text of a page, without its filters."""
        body = re.sub(r"(?s)<(style|select|form|nav)\b.*?</\1>", "", node.get(path)[1])
        return " ".join(html.unescape(re.sub(r"<[^>]*>", " ", body)).split())
