// SPDX-License-Identifier: Apache-2.0
#include "tools/common/status/audits.h"

#include "replicator/base/json.h"
#include "replicator/text/texts.h"

namespace kembar::common {
namespace {

Json RecordedValue(const Json& part, const char* key) {
  return part.contains(key) ? part[key] : Json();
}

}  // namespace

std::vector<Status> TroublesOf(const std::string& source, const AuditResult& audit) {
  if (!audit.readable)
    return {Status(Code::kDiverged, Msg("the audit of {} cannot be read", {source}))};
  std::vector<Status> problems;
  for (const AuditedTable& table : audit.tables) {
    if (table.equal) continue;
    if (!table.not_captured.empty()) {
      problems.emplace_back(
          Code::kDiverged,
          Msg("not captured: {} ({})", {table.name, Msg::Finished(table.not_captured)}),
          Msg("kembar-agent --check says what to do. For a damaged table, see page 10 of the "
              "guide"));
    } else {
      problems.emplace_back(
          Code::kDiverged, Msg("table {} is not equal", {table.name}),
          table.vanished > 0 ? Msg("kembarctl incident list")
                             : Msg("kembarctl compare postgres --dsn DSN names packages and rows"));
    }
  }
  if (!audit.files_equal.value_or(true))
    problems.emplace_back(Code::kDiverged, Msg("the files of {} are not equal", {source}));
  return problems;
}

void MergeFiles(const Json& files, Json* all) {
  for (const auto& [key, value] : files.items()) {
    Json& sum = (*all)[key];
    if (sum.is_number_unsigned() && value.is_number_unsigned()) {
      sum = sum.get<uint64_t>() + value.get<uint64_t>();
    } else if (sum.is_array() && value.is_array()) {
      sum.insert(sum.end(), value.begin(), value.end());
    } else if (sum.is_boolean() && value.is_boolean()) {
      sum = sum.get<bool>() && value.get<bool>();
    } else {
      sum = value;
    }
  }
  const auto equal = files.find("equal");
  if (equal == files.end() || *equal != true) (*all)["equal"] = false;
}

void AuditFindings::Add(const std::string& source, uint64_t index, int64_t time_us, int64_t now_us,
                        const std::string& payload) {
  const double age_s = static_cast<double>(now_us - time_us) / 1e6;
  sources_.push_back({source, /*audited=*/true, index, time_us, age_s});
  if (age_s > max_age_h_ * 3600) {
    problems_.emplace_back(Code::kDiverged,
                           Msg("the audit of {} is {} old",
                               {source, DurationMsg(static_cast<int64_t>(age_s * 1000))}));
  }
  const Json json = ParseJson<Json>(payload, kOwnJson);
  if (const Json tables = RecordedValue(json, "tables"); tables.is_array())
    tables_.insert(tables_.end(), tables.begin(), tables.end());
  if (const Json files = RecordedValue(json, "files"); files.is_object())
    MergeFiles(files, &files_);
  problems_.append_range(TroublesOf(source, DecodeAuditResult(source, payload)));
}

void AuditFindings::AddNeverAudited(const std::string& source) {
  sources_.push_back({source});
  problems_.emplace_back(
      Code::kDiverged, Msg("source {} was never audited", {source}),
      Msg("kembar-agent runs an audit every audit_every_s, counted from the "
          "last one; SIGUSR1 asks it for one now, and --dsn or --dir runs one here"));
}

std::vector<AuditFindings::Table> AuditFindings::Tables() const {
  std::vector<Table> tables;
  for (const Json& one : tables_) {
    tables.push_back(
        {RecordedValue(one, "name"), RecordedValue(one, "rows"), RecordedValue(one, "equal")});
  }
  return tables;
}

std::optional<AuditFindings::Files> AuditFindings::AllFiles() const {
  if (files_.empty()) return std::nullopt;
  const auto value = [this](const char* key) { return RecordedValue(files_, key); };
  Files files{value("files"),     value("missing"),   value("extra"),
              value("differing"), value("unsettled"), value("equal")};
  const Json unequal = value("troubles");
  if (!unequal.is_array()) return files;
  for (const Json& one : unequal) {
    files.unequal.push_back(
        {RecordedValue(one, "package"), RecordedValue(one, "path"), RecordedValue(one, "what")});
  }
  return files;
}

Status AuditFindings::Verdict() const {
  if (problems_.empty()) return {};
  const Status& first = problems_.front();
  const size_t more = problems_.size() - 1;
  return {first.code(), more == 0 ? first.what() : Msg("{}, and {} more", {first.what(), more}),
          first.advice()};
}

Json AuditFindings::ToJson() const {
  const auto entry = [](const Source& source) -> Json {
    return {{"source", source.name},
            {"index", OrNull(source.audited, source.index)},
            {"time", OrNull(source.audited, JsonTime(source.time_us))},
            {"age_seconds", OrNull(source.audited, source.age_s)}};
  };
  return {{"tables", tables_}, {"files", files_}, {"sources", ListOf(sources_, entry)}};
}

}  // namespace kembar::common
