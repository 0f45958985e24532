// SPDX-License-Identifier: Apache-2.0
#include "tools/common/history/drills.h"

#include <absl/strings/str_split.h>

#include <algorithm>
#include <ranges>
#include <set>

#include "replicator/log/record.h"
#include "replicator/text/texts.h"

namespace kembar::history {
namespace {

// Parts of pg_dump's headers.
constexpr const char* kNotOfApplication[] = {"; Type: ROLE;",   "; Type: DATABASE;",
                                             "ACL; Schema: ",   "; Type: COMMENT;",
                                             "; Type: SCHEMA;", "; Schema: kembar"};

// The application's objects, each with the words of each line of its SQL. The dump of a restored
// database differs from the original: it may have other roles, rights and settings, and PostgreSQL
// moves the brackets and casts in expressions.
using SchemaOutline = std::multiset<std::pair<std::string, std::set<std::string>>>;

Result<SchemaOutline> OutlineOfSchema(LogReader* log, const v1::AsOf& as_of) {
  SchemaOutline outline;
  for (const char* item : {kPreDataItem, kPostDataItem}) {
    ASSIGN_OR_RETURN(const auto dump, log->Get(kNoPackage, item, as_of));
    if (!dump) continue;
    std::string object;  // its header, without the owner
    for (const auto part : std::views::split(dump->payload, '\n')) {
      const std::string line(std::string_view{part});
      if (line.starts_with("-- Name: ")) object = line.substr(0, line.find("; Owner: "));
      const auto is_named = [&object](const char* words) { return object.contains(words); };
      if (object.empty() || std::ranges::any_of(kNotOfApplication, is_named) || line.empty() ||
          line.starts_with("--") || line.starts_with("SET ") || line.contains(" OWNER TO "))
        continue;
      outline.emplace(object, absl::StrSplit(line, absl::ByAnyChar(" ()[],:;"), absl::SkipEmpty()));
    }
  }
  return outline;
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
  ASSIGN_OR_RETURN(const auto rehearsed, OutlineOfSchema(log, AtIndex(last.as_of)));
  ASSIGN_OR_RETURN(const auto present, OutlineOfSchema(log, as_of));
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
