#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
"""The archive on Ceph's radosgw, as a second opinion."""
import archive_case
from cluster import main
from s3_servers import Radosgw


def setUpModule():
    archive_case.share_server(Radosgw)


class OfficeTest(archive_case.OfficeFromArchive):
    pass


class LocksTest(archive_case.LocksOfArchive):
    pass


if __name__ == "__main__":
    main()
