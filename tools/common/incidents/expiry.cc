// SPDX-License-Identifier: Apache-2.0
#include "tools/common/incidents/expiry.h"

#include <algorithm>
#include <cstdlib>
#include <map>
#include <utility>
#include <vector>

#include "replicator/base/decimal.h"
#include "replicator/base/time.h"
#include "replicator/log/record.h"
#include "tools/common/history/captured.h"
#include "tools/common/history/folder_cover.h"
#include "tools/common/incidents/references.h"

namespace kembar::incidents {
namespace {

// Ordinary work goes on during a clean-up, as when somebody logs out. It may add one deletion
// to 50.
constexpr size_t kStrayDeletionsMax = 20;
size_t StrayDeletionsAmong(size_t deletions) {
  return std::min(deletions / 50, kStrayDeletionsMax);
}

// Somebody may write a row or two while a table is emptied. So few rows show no limit of age.
constexpr size_t kKeptRowsMin = 3;

// Compares the deleted rows with the kept ones by one column. Times are in UTC, so their texts have
// their order.
class ColumnOfAges {
 public:
  explicit ColumnOfAges(const capture::Column& column)
      : name_(column.name),
        numbers_(column.type == "integer" || column.type == "bigint"),
        usable_(numbers_ || IsColumnOfTimes(column)) {}

  void Take(const capture::Row& row, bool deleted) {
    if (!usable_) return;
    const std::string time(row.Text(name_).value_or(""));
    if (time.empty()) {
      usable_ = !deleted;
      return;
    }
    if (digits_ == 0) digits_ = time.size();
    // Numbers are compared as texts, which is right only if they have the same length.
    usable_ = !numbers_ || time.size() == digits_;
    if (deleted) {
      ++deleted_;
      newest_deleted_.insert(time);
      if (newest_deleted_.size() > kStrayDeletionsMax + 1)
        newest_deleted_.erase(newest_deleted_.begin());
    } else {
      ++kept_;
      if (oldest_kept_.empty() || time < oldest_kept_) oldest_kept_ = time;
      newest_kept_ = std::max(newest_kept_, time);
    }
  }

  // Whether the deleted rows are older than all kept ones. A few "strays" may be newer, but not as
  // new as the newest kept row. newest_deleted_ holds one more than may stray, which is enough
  // here.
  bool ShowsExpiry(int64_t now_us, size_t kept_min) const {
    if (!usable_ || deleted_ == 0 || kept_ < kept_min || *newest_deleted_.rbegin() >= newest_kept_)
      return false;
    const auto strays = std::ranges::count_if(
        newest_deleted_, [this](const std::string& time) { return time >= oldest_kept_; });
    return std::cmp_less_equal(strays, StrayDeletionsAmong(deleted_)) &&
           (!numbers_ || CountsTime(now_us));
  }

  bool IsOlderThanAllKept(const capture::Row& row, int64_t now_us) const {
    ColumnOfAges with_it = *this;
    with_it.Take(row, /*deleted=*/true);
    return with_it.ShowsExpiry(now_us, kKeptRowsMin);
  }
  bool usable() const { return usable_; }

 private:
  // Numbers are times if the newest is near the present, in seconds or milliseconds since 1970.
  bool CountsTime(int64_t now_us) const {
    constexpr size_t kOfSeconds = 10, kOfMilliseconds = 13;
    uint64_t seconds = 0;
    return (digits_ == kOfSeconds || digits_ == kOfMilliseconds) &&
           ReadNumber(newest_kept_.substr(0, kOfSeconds), &seconds) &&
           std::abs(static_cast<int64_t>(seconds) * 1'000'000 - now_us) < 31 * kDayUs;
  }

  std::string name_;
  bool numbers_, usable_;
  size_t digits_ = 0, deleted_ = 0, kept_ = 0;
  std::multiset<std::string> newest_deleted_;
  std::string oldest_kept_, newest_kept_;
};

// A table by itself, or all partitions of one. It is never empty.
using TableParts = std::vector<const capture::TableShape*>;
enum class LossVerdict : uint8_t { kIncident, kExpiry, kRoutine };  // the worst first

// Whether the table has lost its oldest rows. In the packages, that counts only after an
// acceptance. `search` gets its rows.
Result<bool> LostItsOldest(history::LogReader* log, const v1::AsOf& as_of, const TableParts& parts,
                           bool accepted, const ExpiryQuestion& question, ReferenceSearch* search) {
  const capture::TableShape& table = *parts.front();
  std::vector<ColumnOfAges> columns(table.columns.begin(), table.columns.end());
  bool outside = true;
  const auto take = [&](const history::Version& version) -> Status {
    outside = outside && version.package == kNoPackage;
    ASSIGN_OR_RETURN(const capture::Row row, capture::DecodeRow(version.payload));
    const bool deleted = question.deleted.contains(LossId(version.item));
    for (ColumnOfAges& column : columns) column.Take(row, deleted);
    search->TakeOwn(row);
    return {};
  };
  for (const capture::TableShape* part : parts) {
    RETURN_IF_ERROR(log->List(
        {.item_prefix = RowPrefix(part->name), .as_of = as_of, .in_log_order = true}, take));
  }
  // After a holiday, an accepted clean-up may leave a single login.
  const size_t kept_min = accepted && outside ? 1 : kKeptRowsMin;
  return (outside || accepted) && std::ranges::any_of(columns, [&](const ColumnOfAges& column) {
           return column.ShowsExpiry(question.loss.last_good.time_us, kept_min);
         });
}

Status SearchOtherTables(history::LogReader* log, const history::CapturedDatabase& captured,
                         const capture::TableShape& table, ReferenceSearch* search) {
  const auto take = [&](const history::Version& version) -> Status {
    const auto other = captured.tables.find(ParseItem(version.item).table);
    if (other == captured.tables.end() || other->second.root == table.root ||
        history::IsOwn(other->first)) {
      return {};
    }
    ASSIGN_OR_RETURN(const capture::Row row, capture::DecodeRow(version.payload));
    search->TakeOther(other->second, row);
    return search->certain() ? Status(Code::kCancelled, Msg("stopping")) : Status();
  };
  const v1::AsOf as_of = history::AtIndex(captured.boundary.index);
  const Status read =
      log->List({.item_prefix = kRowPrefix, .as_of = as_of, .in_log_order = true}, take);
  return search->certain() ? Status() : read;
}

Result<bool> HasAnyPackage(history::LogReader* log, const v1::AsOf& as_of, const char* prefix) {
  bool found = false;
  const auto take = [&found](const history::Version& version) {
    found = version.package != kNoPackage;
    return found ? Status(Code::kCancelled, Msg("stopping")) : Status();
  };
  const Status read = log->List({.item_prefix = prefix, .as_of = as_of}, take);
  if (!found) RETURN_IF_ERROR(read);
  return found;
}

// Judges the tables of a loss, as they were at its last good recovery point.
struct TableExpiry {
  history::LogReader* log;
  const ExpiryQuestion& question;
  const history::CapturedDatabase& captured;
  const mapping::Mapping& mapping;
  v1::AsOf as_of = history::AtIndex(captured.boundary.index);

  Result<LossVerdict> Of(const std::string& name) const {
    TableParts parts;
    for (const auto& [own, table] : captured.tables) {
      if (own.Encoded() == name || table.root.Encoded() == name) parts.push_back(&table);
    }
    if (parts.empty()) return LossVerdict::kIncident;
    ASSIGN_OR_RETURN(const bool each_alone, OnlyAcceptedPartitionsExpired(name, parts));
    if (each_alone) return LossVerdict::kRoutine;
    const bool accepted = question.routines.contains(name);
    ASSIGN_OR_RETURN(const bool expired, HasExpired(parts, accepted));
    if (!expired) return LossVerdict::kIncident;
    return accepted ? LossVerdict::kRoutine : LossVerdict::kExpiry;
  }

  // A person knows better what chance explains, and what a table holds that was not read yet.
  Result<bool> HasExpired(const TableParts& parts, bool accepted) const {
    if (!accepted && !captured.incomplete.empty()) return false;
    const Referred most = accepted ? Referred::kPerhaps : Referred::kNo;
    for (const capture::TableShape* part : parts) {
      if (ReferenceSearch(*part, mapping, captured.post_data, accepted).Answer() > most)
        return false;
    }
    ReferenceSearch search(*parts.front(), mapping, captured.post_data, accepted);
    ASSIGN_OR_RETURN(const bool oldest,
                     LostItsOldest(log, as_of, parts, accepted, question, &search));
    if (!oldest) return false;
    RETURN_IF_ERROR(SearchOtherTables(log, captured, *parts.front(), &search));
    return search.Answer() <= most;
  }

  // A partition can be accepted by its own name. Its oldest rows need not be those of its table.
  Result<bool> OnlyAcceptedPartitionsExpired(const std::string& root,
                                             const TableParts& parts) const {
    const auto is_accepted = [&](const capture::TableShape* part) {
      return part->name.Encoded() != root && question.routines.contains(part->name.Encoded());
    };
    if (std::ranges::none_of(parts, is_accepted)) return false;
    size_t explained = 0, others = 0;
    for (const capture::TableShape* part : parts) {
      size_t deleted = 0;
      const auto count = [&](const history::Version& row) {
        deleted += question.deleted.count(LossId(row.item));
        return Status();
      };
      RETURN_IF_ERROR(log->List({.item_prefix = RowPrefix(part->name), .as_of = as_of}, count));
      ASSIGN_OR_RETURN(const bool expired, deleted > 0 && is_accepted(part)
                                               ? HasExpired({part}, true)
                                               : Result<bool>(false));
      (expired ? explained : others) += deleted;
    }
    return explained > 0 && others <= StrayDeletionsAmong(explained + others);
  }
};

Result<LossVerdict> JudgeLostRows(history::LogReader* log, const ExpiryQuestion& question,
                                  const std::string& source) {
  const Loss& loss = question.loss;
  // A purge leaves rows in its tables, and deletes next to nothing `beside` them.
  if (loss.tables.empty() || loss.emptied || loss.beside >= question.rules.min ||
      loss.beside > StrayDeletionsAmong(loss.claimed)) {
    return LossVerdict::kIncident;
  }
  ASSIGN_OR_RETURN(const history::CapturedDatabase captured,
                   history::ReadCaptured(log, history::AtIndex(loss.last_good.index), source));
  ASSIGN_OR_RETURN(const auto mapping, mapping::Mapping::Parse(captured.mapping, "mapping"));
  if (mapping.packages().empty() || captured.post_data.empty()) return LossVerdict::kIncident;
  const TableExpiry expiry{log, question, captured, mapping};
  LossVerdict worst = LossVerdict::kRoutine;
  for (const std::string& name : loss.tables) {
    ASSIGN_OR_RETURN(const LossVerdict verdict, expiry.Of(name));
    if (verdict == LossVerdict::kIncident) return verdict;
    worst = std::min(worst, verdict);
  }
  // That the rows are outside the packages means nothing if the mapping finds no package at all.
  ASSIGN_OR_RETURN(const bool mapping_fits, HasAnyPackage(log, expiry.as_of, kRowPrefix));
  return mapping_fits ? worst : LossVerdict::kIncident;
}

// Nothing in the log shows that a file can be made again. So only a person's word counts.
Result<bool> HaveFilesExpired(history::LogReader* log, const ExpiryQuestion& question) {
  const Loss& loss = question.loss;
  const v1::AsOf as_of = history::AtIndex(loss.last_good.index);
  std::set<std::string> folders = question.routines;
  std::erase_if(folders, [](const std::string& place) { return !place.ends_with('/'); });
  const std::unordered_set<uint64_t> lost(loss.files.begin(), loss.files.end());
  const auto is_lost = [&lost](const std::string& item) { return lost.contains(LossId(item)); };
  // A loss in other folders must not wait until all rows are read.
  std::unordered_set<uint64_t> others = lost;
  const auto take = [&others](const history::Version& file) {
    others.erase(LossId(file.item));
    return Status();
  };
  for (const std::string& folder : folders) {
    RETURN_IF_ERROR(log->List(
        {.package = kNoPackage, .item_prefix = kDocumentPrefix + folder, .as_of = as_of}, take));
  }
  if (lost.empty() || others.size() > StrayDeletionsAmong(lost.size())) return false;
  ASSIGN_OR_RETURN(const history::FileCovers files,
                   history::FindCover(log, as_of, folders, is_lost));
  for (const auto& [item, cover] : files) {
    if (cover == history::FileCover::kNeeded) return false;
  }
  return HasAnyPackage(log, as_of, "");
}

// `deleted` are rows of one table and one package, with the times of their deletions.
Status AddExpiredRows(history::LogReader* log, const std::string& package, const TableName& name,
                      const std::map<std::string, int64_t>& deleted,
                      std::set<std::string>* expired) {
  v1::AsOf after;
  for (const auto& one : deleted) after.set_time_us(std::max(after.time_us(), one.second));
  const Result<history::CapturedDatabase> captured = history::ReadCaptured(log, after, "");
  if (captured.status().code() == Code::kNotFound) return {};
  RETURN_IF_ERROR(captured.status());
  ASSIGN_OR_RETURN(const MemberCleanUp clean_up, CleanUpOfMember(*captured, name));
  if (clean_up != MemberCleanUp::kPossible) return {};
  const capture::TableShape& table = captured->tables.at(name);
  std::vector<ColumnOfAges> columns(table.columns.begin(), table.columns.end());
  const auto keep = [&columns](const history::Version& version) -> Status {
    ASSIGN_OR_RETURN(const capture::Row row, capture::DecodeRow(version.payload));
    for (ColumnOfAges& column : columns) column.Take(row, /*deleted=*/false);
    return {};
  };
  RETURN_IF_ERROR(
      log->List({.item_prefix = RowPrefix(name), .as_of = after, .in_log_order = true}, keep));
  const auto judge = [&](const history::Version& version) -> Status {
    if (version.deleted || !deleted.contains(version.item)) return {};
    ASSIGN_OR_RETURN(const capture::Row row, capture::DecodeRow(version.payload));
    for (const ColumnOfAges& column : columns) {
      if (column.IsOlderThanAllKept(row, after.time_us())) expired->insert(version.item);
    }
    return {};
  };
  return log->List({.package = package,
                    .item_prefix = RowPrefix(name),
                    .as_of = after,
                    .versions_max = 2,
                    .with_payload = true,
                    .deleted = true},
                   judge);
}

}  // namespace

Result<MemberCleanUp> CleanUpOfMember(const history::CapturedDatabase& captured,
                                      const TableName& name) {
  const auto found = captured.tables.find(name);
  if (found == captured.tables.end()) return MemberCleanUp::kNoRule;
  const capture::TableShape& table = found->second;
  ASSIGN_OR_RETURN(const auto mapping, mapping::Mapping::Parse(captured.mapping, "mapping"));
  if (mapping.FindPackage(mapping.RuleTable(table)) != nullptr) return MemberCleanUp::kNeeded;
  const mapping::MemberTable* const rule = mapping.FindMember(mapping.RuleTable(table));
  if (rule == nullptr) return MemberCleanUp::kNoRule;
  if (ReferenceSearch(table, mapping, captured.post_data, /*accepted=*/true).certain()) {
    return MemberCleanUp::kNeeded;
  }
  const auto has_ages = [&](const capture::Column& column) {
    const bool is_id =
        column.name == rule->column || (table.key.size() == 1 && column.name == table.key[0]);
    return IsColumnOfTimes(column) || (!is_id && ColumnOfAges(column).usable());
  };
  return std::ranges::any_of(table.columns, has_ages) ? MemberCleanUp::kPossible
                                                      : MemberCleanUp::kNoAges;
}

Result<std::set<std::string>> FindExpiredRows(history::LogReader* log,
                                              const std::vector<history::Version>& deletions,
                                              int64_t together_us) {
  ASSIGN_OR_RETURN(const IncidentRegistry registry, history::ReadIncidents(log, {}));
  std::map<TableName, std::map<std::string, int64_t>> accepted;
  for (const history::Version& one : deletions) {
    const ItemName name = ParseItem(one.item);
    if (name.kind == ItemKind::kRow && registry.routines().contains(name.table.Encoded())) {
      accepted[name.table][one.item] = one.time_us;
    }
  }
  std::set<std::string> expired;
  for (const auto& [table, rows] : accepted) {
    RETURN_IF_ERROR(AddExpiredRows(log, deletions.front().package, table, rows, &expired));
  }
  // The oldest package has the oldest rows. If it is deleted, they must come back with it.
  std::set<int64_t> others;
  for (const history::Version& one : deletions) {
    if (!expired.contains(one.item)) others.insert(one.time_us);
  }
  for (const history::Version& one : deletions) {
    const auto other = others.lower_bound(one.time_us - together_us);
    if (other != others.end() && *other <= one.time_us + together_us) expired.erase(one.item);
  }
  return expired;
}

Status JudgeExpiry(history::LogReader* log, const ExpiryQuestion& question, Incident* incident) {
  incident->expiry = incident->routine = false;
  if (incident->kind == IncidentKind::kRowsLost && !question.loss.by_move) {
    ASSIGN_OR_RETURN(const LossVerdict verdict, JudgeLostRows(log, question, incident->source));
    incident->expiry = verdict != LossVerdict::kIncident;
    incident->routine = verdict == LossVerdict::kRoutine;
  } else if (incident->kind == IncidentKind::kFilesLost && incident->packages == 0 &&
             incident->held <= question.loss.held) {  // all held deletions are recorded together
    ASSIGN_OR_RETURN(incident->expiry, HaveFilesExpired(log, question));
    incident->routine = incident->expiry;
  }
  if (incident->expiry) incident->lost = question.loss.claimed;
  return {};
}

}  // namespace kembar::incidents
