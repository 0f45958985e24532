#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
"""The archive on SeaweedFS: the way back after the loss of everything, and its locks."""
import archive_case
from cluster import main
from s3_servers import SeaweedFS


def setUpModule():
    archive_case.share_server(SeaweedFS)


class OfficeTest(archive_case.OfficeFromArchive):
    pass


class LocksTest(archive_case.LocksOfArchive):
    pass


if __name__ == "__main__":
    main()
