#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The archive on Ceph's radosgw, as a second opinion."""
import archive_case
from cluster import main
from s3_servers import Radosgw


class OfficeTest(archive_case.OfficeFromArchive):
    SERVER = Radosgw


class LocksTest(archive_case.LocksOfArchive):
    SERVER = Radosgw


if __name__ == "__main__":
    main()
