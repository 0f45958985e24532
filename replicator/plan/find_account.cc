// SPDX-License-Identifier: Apache-2.0
#include "replicator/plan/find_account.h"

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "replicator/health/evidence/reports.h"
#include "replicator/log/record.h"
#include "replicator/plan/cached_log_history.h"
#include "replicator/plan/file_version.h"
#include "replicator/plan/late_files.h"
#include "replicator/schema/attachment.h"
#include "replicator/schema/items.h"

namespace kembar {
namespace {

// The latest recovery point that the cross check (cross_check.h) allows; INT64_MAX: no limit. The
// capture of a database that SPSE has left goes on reporting. Only the folder's capture, which sees
// files without rows, reports the limit.
Result<int64_t> LimitOfDoubts(LogHistory* log, const std::vector<PartProof>& captures,
                              uint64_t as_of) {
  int64_t limit_us = INT64_MAX;
  const HistoryQuery reports{.package = kNoPackage,
                             .prefix = kProgressPrefix,
                             .as_of = as_of,
                             .with_payload = true,
                             .strict = true};
  RETURN_IF_ERROR(log->Versions(reports, [&](const LoggedVersion& one) {
    const std::optional<CaptureReport> report = DecodeCaptureReport(one.payload);
    if (report && report->doubt.limit_us != 0 &&
        std::ranges::count(captures, ParseItem(one.item).key, &PartProof::name) > 0)
      limit_us = std::min(limit_us, report->doubt.limit_us);
    return true;
  }));
  return limit_us;
}

Result<int64_t> FindRowsRecoveryPoint(LogHistory* log, const AccountScope& scope,
                                      const Shortfall& shortfall) {
  int64_t until_us = INT64_MAX;
  // A later report proves an earlier commit too, unless a migration was still to be recorded.
  uint64_t proven_at = scope.restored_us != 0 ? scope.last : scope.as_of;
  for (const PartProof& capture : scope.captures) {
    if (!capture.name.starts_with(kDatabaseSources)) continue;
    if (std::ranges::count(shortfall.unfinished, capture.name) > 0) return int64_t{0};
    until_us = std::min(until_us, capture.time_us);
    if (scope.restored_us == 0) continue;
    until_us = std::min(until_us, scope.restored_us);
    const ShortfallScope then{scope.as_of, scope.last, scope.restored_us};
    ASSIGN_OR_RETURN(const bool migrates, MayLackMigration(log, capture.name, then));
    if (migrates) proven_at = scope.as_of;
  }
  if (until_us == INT64_MAX) return int64_t{0};  // no database is captured
  ASSIGN_OR_RETURN(const std::optional<int64_t> reported_us, RowsArrivedUntil(log, proven_at));
  until_us = std::min(until_us, reported_us.value_or(0));
  for (const uint64_t index : std::set{scope.as_of, scope.last}) {
    ASSIGN_OR_RETURN(const int64_t limit_us, LimitOfDoubts(log, scope.captures, index));
    until_us = std::min(until_us, limit_us);
  }
  // The recovery point of everything holds for the rows too.
  return std::max(until_us, scope.safe_until_us);
}

Result<std::string> StoredMappingAt(LogHistory* log, uint64_t as_of) {
  LoggedVersion newest;
  const HistoryQuery mappings{.package = kNoPackage,
                              .prefix = kMappingPrefix,
                              .as_of = as_of,
                              .with_payload = true,
                              .strict = true};
  RETURN_IF_ERROR(log->Versions(mappings, [&newest](const LoggedVersion& one) {
    if (!one.deleted && one.index > newest.index) newest = one;
    return true;
  }));
  return std::move(newest.payload);
}

// Sets what the mapping's rules can prove about files. Counting texts is enough, because a mapping
// with a table of files is stored in one form (tools/common/mapping/mapping.cc): each line of such
// a rule is a comment prefix that ends in a blank, and then `[[files]]` or `key = JSON`.
void TakeProofOfMapping(std::string_view stored, RecoveryAccount* account) {
  const auto count = [stored](std::string_view text) {
    size_t found = 0;
    for (size_t at = stored.find(text); at != std::string_view::npos;
         at = stored.find(text, at + 1))
      ++found;
    return found;
  };
  // A row that names a folder does not say how many files belong there.
  if (AssignmentOfMapping(stored) != Assignment::kByRows || count(" folder = \"") > 0) return;
  const bool has_others = MappingHasRule(stored, "document") || count(kDoubtfulFiles) > 0;
  account->proof = has_others ? FileProof::kPartial : FileProof::kFull;
  // Each table of files must name a column with a hash. A "document_column" has only a path.
  account->hashed = !MappingHasRule(stored, "document_column") &&
                    count(" hash = \"") - count(" hash = \"\"") == count(" [[files]]\n");
}

void TakeShortfall(const Shortfall& shortfall, RecoveryAccount* account) {
  const auto add = [&](const auto& one) {
    for (const std::string& path : one.files) {
      const auto named = shortfall.own_names.find(path);
      account->AddMissing(one.package, path, shortfall.overwritten.contains(path),
                          named == shortfall.own_names.end() ? "" : named->second);
    }
  };
  for (const LackedFiles& one : shortfall.incomplete) add(one);
  for (const Spoiled& one : shortfall.spoiled) {
    using enum Spoiled::Kind;
    if (one.kind == kRows || one.kind == kReplaced) {
      add(one);
    } else if (one.kind != kUnfit && one.package != kNoPackage) {  // no row names that file
      account->proof = std::min(account->proof, FileProof::kPartial);
    }
  }
  if (!shortfall.unfinished.empty() || !shortfall.unknown.empty() || !shortfall.erased.empty())
    account->proof = FileProof::kNone;
}

// The rows of the tables of files, and the files, that were recorded after the recovery point.
struct RecentUploads {
  std::map<std::string, Attachment> rows;  // by the item of the attachment
  std::map<std::string, FileMarks> files;  // by item
  bool placed_by_path = false;  // the folder's capture may have rules that the log does not hold
};

Result<RecentUploads> ReadRecentUploads(LogHistory* log, const AccountScope& scope) {
  ASSIGN_OR_RETURN(const uint64_t safe, log->IndexAt(scope.safe_until_us, scope.as_of));
  ASSIGN_OR_RETURN(const std::optional<uint64_t> cut, EndBeforeCut(log, scope.as_of));
  RecentUploads recent;
  RETURN_IF_ERROR(log->Records(safe, scope.as_of, [&](const LoggedVersion& one) {
    if (IsDocument(one.item) && one.source.starts_with(kDocumentsSources)) {
      const Result<Document> file = DecodeDocument(one.payload);  // a deletion has none
      if (file.ok()) recent.files[one.item] = MarksOf(*file);
      if (file.ok() && one.package != kNoPackage) recent.placed_by_path = true;
    } else if (one.item.starts_with(kAttachmentPrefix) && one.index <= cut.value_or(scope.as_of)) {
      recent.rows.erase(one.item);
      Result<Attachment> row = DecodeAttachment(one.payload);
      if (row.ok() && !row->document.value_or("").empty()) recent.rows[one.item] = *std::move(row);
    }
    return true;
  }));
  return recent;
}

// Adds the files of new rows that no package leads to, such as a vendor's licence. The account
// never calls the files outside the packages complete, so the search may end early.
Status AddMissingOutsidePackages(LogHistory* log, uint64_t last, const RecentUploads& recent,
                                 RecoveryAccount* account) {
  constexpr size_t kLookupsMax = 1'000;
  std::set<std::string> known;
  for (const auto& [package, files] : account->missing)
    known.insert(files.paths.begin(), files.paths.end());
  size_t lookups = 0;
  for (const auto& [attachment, row] : recent.rows) {
    const std::string& item = *row.document;
    const std::string path = ParseItem(item).key;
    if (recent.files.contains(item) || !known.insert(path).second) continue;
    if (++lookups > kLookupsMax) break;
    bool logged = false;
    RETURN_IF_ERROR(log->Versions({"", item, last}, [&](const LoggedVersion& one) {
      logged = one.item == item;
      return !logged;
    }));
    if (!logged) account->AddMissing(kNoPackage, path);
  }
  return {};
}

// A row may leave its hash empty, and the agent may not have computed that kind of hash.
bool AreAllHashed(const RecentUploads& recent) {
  return std::ranges::all_of(recent.rows, [&recent](const auto& one) {
    const Attachment& row = one.second;
    const auto file = recent.files.find(*row.document);
    return row.stated.algorithm != HashKind::kNone &&
           (file == recent.files.end() ||
            CompareWithStated(file->second, MarksOf(row.stated)) != Flaw::kUnchecked);
  });
}

}  // namespace

Result<Shortfall> SearchPackages(LogHistory* log, ShortfallScope scope,
                                 const std::map<std::string, bool>& packages,
                                 std::optional<CapturesAsOf> captures) {
  ASSIGN_OR_RETURN(const std::optional<uint64_t> cut, EndBeforeCut(log, scope.as_of));
  for (const auto& [package, misses_documents] : packages) {
    // Half of a transaction can make a package look complete.
    if (misses_documents || cut) scope.lacking.push_back(package);
  }
  if (!captures) {
    ASSIGN_OR_RETURN(captures, FindCapturesAsOf(log, scope.as_of, scope.last));
  }
  return FindShortfall(log, scope, *captures);
}

Result<RecoveryAccount> FindRecoveryAccount(LogHistory* log, const AccountScope& scope,
                                            const Shortfall& shortfall) {
  RecoveryAccount account{.safe_until_us = scope.safe_until_us};
  ASSIGN_OR_RETURN(account.rows_until_us, FindRowsRecoveryPoint(log, scope, shortfall));
  if (account.safe_until_us != 0 && account.rows_until_us != 0) {
    ASSIGN_OR_RETURN(const std::string mapping, StoredMappingAt(log, scope.as_of));
    TakeProofOfMapping(mapping, &account);
  }
  TakeShortfall(shortfall, &account);
  if (account.proof == FileProof::kNone) return account;
  ASSIGN_OR_RETURN(const RecentUploads recent, ReadRecentUploads(log, scope));
  if (scope.has_unassigned || recent.placed_by_path) account.proof = FileProof::kPartial;
  account.hashed = account.hashed && AreAllHashed(recent);
  CachedLogHistory cached(log);
  RETURN_IF_ERROR(AddMissingOutsidePackages(&cached, scope.last, recent, &account));
  return account;
}

Result<AccountInTime> FindAccountInTime(LogHistory* log, const ReadRules& rules,
                                        const AccountScope& scope, const AccountSearch& find) {
  RecoveryAccount points{.safe_until_us = scope.safe_until_us};
  const auto search = [&]() -> Result<RecoveryAccount> {
    ASSIGN_OR_RETURN(const CapturesAsOf captures, FindCapturesAsOf(log, scope.as_of, scope.last));
    ASSIGN_OR_RETURN(points.rows_until_us,
                     FindRowsRecoveryPoint(log, scope, {.unfinished = captures.unfinished}));
    return find(captures);
  };
  Result<RecoveryAccount> whole = search();
  // A search for the shortfall never fails, so only the clock shows that it was cut short.
  if (whole.status().code() == Code::kTimeout || !rules.CheckTime().ok())
    return AccountInTime{std::move(points), /*late=*/true};
  RETURN_IF_ERROR(whole.status());
  return AccountInTime{*std::move(whole)};
}

}  // namespace kembar
