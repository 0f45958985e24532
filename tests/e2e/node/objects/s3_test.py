# SPDX-License-Identifier: Apache-2.0
# Tier: long
# Subjects: hub
"""Against SeaweedFS: the S3 client, and what an operator does with the bucket of a hub."""
import hub_bucket_case
from cluster import main


class S3Test(hub_bucket_case.BucketOfHub):
    pass


if __name__ == "__main__":
    main()
