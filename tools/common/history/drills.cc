// SPDX-License-Identifier: Apache-2.0
#include "tools/common/history/drills.h"

#include <algorithm>

#include "replicator/log/record.h"
#include "replicator/text/texts.h"

namespace kembar::history {
namespace {

// The index has the hashes, so no SQL crosses the link.
Result<std::map<std::string, Digest>> HashesOfSchema(LogReader* log, const v1::AsOf& as_of) {
  std::map<std::string, Digest> hashes;
  const ListQuery query{.package = kNoPackage, .item_prefix = kSchemaPrefix, .as_of = as_of};
  RETURN_IF_ERROR(log->List(query, [&hashes](const Version& one) {
    if (one.item == kPreDataItem || one.item == kPostDataItem) hashes[one.item] = one.sha256;
    return Status::Ok();
  }));
  return hashes;
}

Result<RehearsalNote> ReadLastRehearsal(LogReader* log, const std::string& site,
                                        const v1::AsOf& as_of) {
  ASSIGN_OR_RETURN(const DrillRecords drills, ReadDrills(log));
  const auto found = std::find_if(drills.rbegin(), drills.rend(), [&site](const auto& one) {
    return one.second.kind == DrillKind::kRehearsal && (site.empty() || one.second.site == site);
  });
  if (found == drills.rend()) {
    return RehearsalNote{site.empty()
                             ? Msg("No rehearsal of SPSE is recorded.")
                             : Msg("No rehearsal of SPSE in {} is recorded.", {SiteName(site)})};
  }
  const Drill& last = found->second;
  ASSIGN_OR_RETURN(const auto rehearsed, HashesOfSchema(log, AtIndex(last.as_of)));
  ASSIGN_OR_RETURN(const auto present, HashesOfSchema(log, as_of));
  const bool passed = last.result == DrillResult::kPassed, same = rehearsed == present;
  const std::string where = SiteName(last.site);
  const Msg when = TimestampMsg(last.time_us, /*now_us=*/0);  // always with its date
  const Msg result = passed ? Msg("SPSE was last rehearsed in {} on {}.", {where, when})
                            : Msg("SPSE was last rehearsed in {} on {}, and that rehearsal failed.",
                                  {where, when});
  const Msg schema = same ? Msg("Its database schema has not changed since.")
                          : Msg("Its database schema has changed since. If SPSE was upgraded, {} "
                                "needs the same version.",
                                {where});
  return RehearsalNote{result + " " + schema, passed && same};
}

}  // namespace

Result<DrillRecords> ReadDrills(LogReader* log) {
  DrillRecords drills;
  const ListQuery query{.package = kNoPackage,
                        .item_prefix = kDrillPrefix,
                        .versions_max = kAllVersions,
                        .with_payload = true};
  RETURN_IF_ERROR(log->List(query, [&drills](const Version& version) {
    drills[version.index] = DecodeDrill(version.payload, version.time_us);
    return Status::Ok();
  }));
  return drills;
}

RehearsalNote DescribeLastRehearsal(const LogReader& log, const std::string& site,
                                    const v1::AsOf& as_of) {
  // A damaged record of a drill must not count as a loss of the command that asks.
  const Result<RehearsalNote> note = ReadLastRehearsal(log.Strict().get(), site, as_of);
  if (note.ok()) return *note;
  return {Msg("It is not known when SPSE was last rehearsed: {}.", {note.status().what()})};
}

}  // namespace kembar::history
