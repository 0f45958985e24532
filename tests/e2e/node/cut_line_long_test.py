#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
"""An upload of 800 MB and a row of 16 MiB, over 1 Mbit/s with 2 % loss and a cut every five minutes.

That takes two hours, so the test is scaled. Its line is 20 times as fast, and its upload is 20 times smaller. The
upload is still cut 21 times. The row keeps its size, and so it is cut far more often than on the real line.
KEMBAR_LINE_SCALE=1 runs the test without scaling."""
import os
import unittest

from cluster import main, wait_for
from cut_line_case import CutLineCase
from line import Line, Shape, absent

SCALE = int(os.environ.get("KEMBAR_LINE_SCALE", 20))
UPLOAD_BYTES = 800_000_000 // SCALE
BYTES_BETWEEN_CUTS = 300 * 125_000 // SCALE
ROW_BYTES = 16 << 20


@unittest.skipIf(absent(), absent())
class CutLineLongTest(CutLineCase):
    def test_a_row_and_an_upload_arrive_once(self):
        with Line(Shape(mbit=SCALE, round_trip_ms=40 / SCALE, loss_percent=2)) as line:
            cluster = line.cluster(self.path("sites"))
            proxy = self.through_proxy(cluster)
            self.carry_row(cluster, proxy, ROW_BYTES, BYTES_BETWEEN_CUTS)
            self.carry_upload(cluster, proxy, UPLOAD_BYTES, BYTES_BETWEEN_CUTS)
            line.set_rate(1000)
            cluster.wait_level()
            wait_for("both sites to have the same records", lambda: cluster.try_ctl("verify").code == 0, 60)


if __name__ == "__main__":
    main()
