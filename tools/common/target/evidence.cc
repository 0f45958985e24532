// SPDX-License-Identifier: Apache-2.0
#include "tools/common/target/evidence.h"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <optional>

#include "replicator/base/json.h"
#include "replicator/log/record.h"
#include "replicator/schema/items.h"
#include "tools/common/client/writer_gate.h"

namespace kembar::common {
namespace {

// What only an inspection has read is no loss of the command that inspects.
Status ListEvidence(history::LogReader* log, const history::ListQuery& query,
                    const history::LogReader::EachVersion& each) {
  const Status listed = log->Strict()->List(query, each);
  return listed.code() == Code::kCorrupt ? Status() : listed;
}

DatabasePlace PlaceInIdentity(const std::string& payload) try {
  const auto json = ParseJson<nlohmann::json>(payload);
  return {json.value("system_identifier", ""), json.value("database", "")};
} catch (const nlohmann::json::exception&) {
  return {};
}

}  // namespace

Result<ItemVersions> ReadEvidence(history::LogReader* log, const std::string& package,
                                  const std::string& item, uint32_t versions_max,
                                  const v1::AsOf& as_of) {
  ItemVersions versions;
  const history::ListQuery query{.package = package,
                                 .item_prefix = item,
                                 .as_of = as_of,
                                 .versions_max = versions_max,
                                 .with_payload = true};
  RETURN_IF_ERROR(ListEvidence(log, query, [&](history::Version version) {
    if (version.item == item) versions.push_back(std::move(version));
    return Status();
  }));
  std::ranges::sort(versions, std::greater{}, &history::Version::index);
  return versions;
}

Result<ItemVersions> ReadCanaries(history::LogReader* log, const std::string& item,
                                  int64_t written_us) {
  constexpr uint32_t kAtOnce = 256;
  constexpr int64_t kArrivesWithinUs = 240'000'000;  // fewer seconds than kAtOnce
  ASSIGN_OR_RETURN(ItemVersions versions, ReadEvidence(log, kNoPackage, item, kAtOnce));
  if (versions.empty() || versions.back().time_us <= written_us || written_us <= 0) return versions;
  v1::AsOf then;
  then.set_time_us(std::min(written_us + kArrivesWithinUs, versions.back().time_us));
  ASSIGN_OR_RETURN(ItemVersions older, ReadEvidence(log, kNoPackage, item, kAtOnce, then));
  for (history::Version& version : older) {
    if (version.index < versions.back().index) versions.push_back(std::move(version));
  }
  return versions;
}

Result<WriterItems> ReadWriterItems(history::LogReader* log, const std::string& source) {
  ASSIGN_OR_RETURN(
      client::WriterListing found,
      client::ListWriterItems(log->node(), log->name(), source, /*with_payload=*/true,
                              client::Deadline::Never())
          .Prepend(Msg("list items of log {} at {}", {log->name(), log->node()->address})));
  return std::move(found.items);
}

Result<std::vector<RecordedWriterInstance>> ReadWriterInstances(history::LogReader* log,
                                                                std::string_view kind) {
  constexpr uint32_t kClaimsMax = 1'000;
  std::vector<std::string> items;
  const history::ListQuery query{
      .package = kNoPackage,
      .item_prefix = WriterItemPrefix(kind.substr(0, kind.find_last_not_of('/') + 1))};
  RETURN_IF_ERROR(ListEvidence(log, query, [&items](const history::Version& version) {
    if (!SourceOfWriterItem(version.item, WriterItem::kClaim).empty())
      items.push_back(version.item);
    return Status();
  }));
  std::vector<RecordedWriterInstance> instances;
  for (const std::string& item : items) {
    ASSIGN_OR_RETURN(const ItemVersions claims, ReadEvidence(log, kNoPackage, item, kClaimsMax));
    std::optional<WriterClaim> newest;
    bool present = true;
    for (const history::Version& version : claims) {
      WriterItems writer;
      writer.Add(item, version.payload, version.index, version.time_us);
      const WriterClaim claim = writer.claim.value_or(WriterClaim());
      if (!newest) newest = claim;
      // Claims come newest first. The present writer is the unbroken run that equals the newest.
      present = present && claim.id == newest->id &&
                claim.instance.place == newest->instance.place &&
                claim.instance.machine == newest->instance.machine;
      instances.push_back({claim.instance, version.index, claim.id, present});
    }
  }
  return instances;
}

Result<std::vector<DatabasePlace>> ReadDatabasePlaces(history::LogReader* log,
                                                      const std::string& source) {
  std::vector<DatabasePlace> places;
  const history::ListQuery query{.package = kNoPackage,
                                 .item_prefix = kIdentityPrefix + source,
                                 .versions_max = history::kAllVersions,
                                 .with_payload = true};
  RETURN_IF_ERROR(ListEvidence(log, query, [&](const history::Version& version) {
    if (source.empty() || version.item == query.item_prefix)
      places.push_back(PlaceInIdentity(version.payload));
    return Status();
  }));
  return places;
}

}  // namespace kembar::common
