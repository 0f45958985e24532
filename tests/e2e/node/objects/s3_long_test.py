# SPDX-License-Identifier: Apache-2.0
# Tier: long
# Subjects: hub
"""The S3 client, and packs in a bucket, against radosgw as a second opinion. The cases are in tests/unit."""
import unittest

from cluster import main
from s3_case import check_client, check_packs
from s3_servers import Radosgw, start_s3


class RadosgwTest(unittest.TestCase):
    def test_the_client_and_the_packs(self):
        server = start_s3(self, Radosgw)
        check_client(self, server)
        check_packs(self, server)


if __name__ == "__main__":
    main()
