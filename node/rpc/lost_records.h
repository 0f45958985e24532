// SPDX-License-Identifier: Apache-2.0
// lost_records.h — tells a caller which records this node's disk has lost (`past_damage` in
// log.proto and tender.proto, and DamageHeld in admin.proto).
//
// Thread-safety: functions over a store, which may be read from any thread.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "kembar/v1/admin.pb.h"
#include "kembar/v1/tender.pb.h"
#include "node/rpc/services.h"
#include "replicator/log/items.h"

namespace kembar {

// Describes a gap, with what the index knows about it.
Status DescribeGap(const ServiceParts& parts, const std::string& log, uint64_t first, uint64_t last,
                   v1::LostRecords* out);

// Adds the gaps up to `as_of` of which the index knows nothing. kCorrupt if there is one and the
// caller must get every record.
Status AddUnindexed(const ServiceParts& parts, const std::string& log, uint64_t as_of,
                    const v1::ListItemsRequest& request, v1::ListItemsResponse* out);

// Returns the *stand-in* of a damaged version: the newest older one that can be read. kNotFound:
// there is none, or a deletion comes first. It describes the damaged version in `lost`.
Result<Record> ReadStandIn(const Store& store, const std::string& log, const ItemVersion& version,
                           v1::LostItem* lost);

// Like ReadMany, but `lost` is called for each version that cannot be read, and `each` gets the
// frame of its stand-in.
Status ReadManyPastDamage(const Store& store, const std::string& log, const ItemQuery& query,
                          const std::function<bool(std::string_view frame, uint64_t found)>& each,
                          const std::function<bool(const v1::LostItem&)>& lost);

// False: no damage is known.
bool DescribeDamage(const NodeState& state, const std::string& log, v1::DamageHeld* out);

}  // namespace kembar
