# SPDX-License-Identifier: Apache-2.0
"""The S3 client against radosgw, as a second opinion. The cases are in tests/unit/objects."""
import unittest

from cluster import main
from s3_case import check_client
from s3_servers import Radosgw, start_s3


class S3ClientTest(unittest.TestCase):
    def test_radosgw(self):
        check_client(self, start_s3(self, Radosgw))


if __name__ == "__main__":
    main()
