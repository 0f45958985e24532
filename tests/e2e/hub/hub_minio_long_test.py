# SPDX-License-Identifier: Apache-2.0
# Tier: long
"""The tests of the S3 client and of a hub, against MinIO."""
import hub_bucket_case
import hub_room_case
from cluster import main
from s3_servers import Minio


class S3Test(hub_bucket_case.BucketOfHub):
    SERVER = Minio


class HubTest(hub_room_case.RoomOfHub):
    SERVER = Minio


if __name__ == "__main__":
    main()
