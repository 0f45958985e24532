# SPDX-License-Identifier: Apache-2.0
# Tier: long
"""Against SeaweedFS: a hub holds ten times as many bytes as its local room."""
import hub_room_case
from cluster import main


class HubTest(hub_room_case.RoomOfHub):
    pass


if __name__ == "__main__":
    main()
