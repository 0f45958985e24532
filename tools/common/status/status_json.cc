// SPDX-License-Identifier: Apache-2.0
// status_json.cc — the view of a log (log_view.h) for programs.
#include <algorithm>

#include "proto/wire/convert.h"
#include "replicator/base/cause.h"
#include "replicator/health/conditions/gaps.h"
#include "replicator/log/epoch_history.h"
#include "tools/common/status/log_view.h"
#include "tools/common/status/next_steps.h"
#include "tools/common/status/verdict_facts.h"

namespace kembar::common {
namespace {

Json DocumentsLeftJson(const std::optional<v1::DocumentsHeld>& documents) {
  if (!documents) return nullptr;
  const bool whole = documents->missing() == 0;
  return {{"missing", documents->missing()},
          {"left_bytes", OrNull(whole || documents->left_bytes() != 0, documents->left_bytes())},
          {"left_seconds", OrNull(whole || documents->left_s() != 0, documents->left_s())}};
}

Json InitialSyncLeftJson(const PartProof& capture) {
  return {{"source", capture.name},
          {"left_bytes", capture.backlog.bytes},
          {"left_seconds", OrNull(capture.backlog.seconds != 0, capture.backlog.seconds)}};
}

Json PackagesJson(const std::optional<v1::PackageTotals>& packages) {
  if (!packages) return nullptr;
  return {{"complete", packages->complete()}, {"incomplete", packages->incomplete()},
          {"at_risk", packages->at_risk()},   {"unproven", packages->unproven()},
          {"arriving", packages->arriving()}, {"outdated", packages->outdated()}};
}

Json ProtocolsJson(const std::optional<Release>& release) {
  if (!release) return nullptr;
  return {{"oldest", release->oldest_protocol}, {"newest", release->newest_protocol}};
}

}  // namespace

Json BacklogJson(const UploadBacklog& backlog) {
  if (backlog.bytes == 0) return nullptr;
  return {{"left_bytes", backlog.bytes},
          {"left_seconds", OrNull(backlog.seconds != 0, backlog.seconds)},
          {"moving", backlog.moving},
          {"cause", OrNull(backlog.cause != Cause::kNone, CauseName(backlog.cause))}};
}

Json SourcesJson(const LogView& view) {
  return ListOf(view.sources, [&view](const v1::SourceStatus& source) -> Json {
    const LastWrite wrote = LastWriteOf(view, source.source());
    return {{"source", source.source()},
            {"last_index", source.last_index()},
            {"last_time", JsonTime(source.last_time_us())},
            {"age_seconds", AgeSeconds(source)},
            {"troubles", source.troubles()},
            {"retired", source.retired()},
            {"last_write", TimeOrNull(wrote.seen ? wrote.time_us : 0)},
            {"no_write_since", TimeOrNull(wrote.time_us)}};
  });
}

Json StatusJson(const LogView& view) {
  std::vector<AlarmRow> open = view.alarms;
  std::erase_if(open, [](const AlarmRow& row) { return row.gap; });
  open.insert(open.end(), view.for_programs.begin(), view.for_programs.end());
  std::ranges::stable_sort(open, IsWorse, &AlarmRow::severity);
  const Json alarms = ListOf(open, [&view](const AlarmRow& row) -> Json {
    return {
        {"id", row.id},
        {"severity", SeverityName(row.severity)},
        {"text", row.text},
        {"nodes", row.nodes},
        {"advice", AdviceFor(view, row).English()},
        {"subjects", row.alarm ? SubjectNames(row.alarm->subjects) : std::vector<std::string>()}};
  });
  const Json notes = ListOf(view.notes, [](const AlarmRow& row) -> Json {
    return {{"id", row.id}, {"text", NoteOf(row).English()}, {"nodes", row.nodes}};
  });
  static constexpr std::string_view kRoles[] = {"", "primary", "mirror", "left-out",
                                                "removed"};  // as NodeRole
  Json nodes = ListOf(view.nodes, [](const NodeRow& row) -> Json {
    return {{"name", row.name},
            {"address", row.address},
            {"role", kRoles[static_cast<size_t>(row.role)]},
            {"reachable", row.reachable},
            {"durable_index", OrNull(row.durable_index)},
            {"commit_index", OrNull(row.commit_index)},
            {"lag_records", OrNull(row.lag_records)},
            {"lag_bytes", OrNull(row.lag_bytes)},
            {"lag_seconds", OrNull(row.lag_seconds)},
            {"data_until", TimeOrNull(row.data_to_us.value_or(0))},
            {"last_contact", TimeOrNull(row.last_contact_us.value_or(0))},
            {"packages", PackagesJson(row.packages)},
            {"documents", DocumentsLeftJson(row.documents)},
            {"trouble", row.trouble},
            {"quarantines", row.quarantines},
            {"version", row.version},
            {"protocols", ProtocolsJson(row.release)}};
  });
  Json json = {{"log", view.log},
               {"epoch", EpochNumber(view.epoch)},
               {"restarts", EpochCount(view.epoch)},
               {"primary", OrNull(!view.primary.empty(), view.primary)},
               {"mode", ModeText(view.config.mode())},
               {"state", LogStateText(view.state)},
               {"last_index", view.last_index},
               {"commit_index", view.commit_index},
               {"sync_mirrors", view.config.sync_mirrors()},
               {"left_out", ListOf(view.config.left_out(), &v1::Member::name)},
               {"alarms", alarms},
               {"notes", notes},
               {"sources", SourcesJson(view)},
               {"first_copies", ListOf(view.initial_syncs, InitialSyncLeftJson)},
               {"backlog", BacklogJson(BacklogOf(view.captures))},
               {"drill", OrNull(view.drills.last.time_us != 0, DrillJson(view.drills.last))},
               {"features", Json::array()},
               {"nodes", std::move(nodes)}};
  json.update(VerdictJson(view.verdict));
  return json;
}

}  // namespace kembar::common
