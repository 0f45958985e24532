// SPDX-License-Identifier: Apache-2.0
#include "replicator/plan/find_account.h"

#include <algorithm>
#include <ranges>
#include <set>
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
// a rule is `[[files]]` or `key = JSON`.
void TakeProofOfMapping(std::string_view stored, RecoveryAccount* account) {
  const auto count = [stored = TextOfMapping(stored)](std::string_view text) {
    size_t found = 0;
    for (size_t at = stored.find(text); at != std::string_view::npos;
         at = stored.find(text, at + 1))
      ++found;
    return found;
  };
  // A row that names a folder does not say how many files belong there.
  if (AssignmentOfMapping(stored) != Assignment::kByRows || count("\nfolder = \"") > 0) return;
  const bool has_others = MappingHasRule(stored, "document") || count(kDoubtfulFiles) > 0;
  account->proof = has_others ? FileProof::kPartial : FileProof::kFull;
  // Each table of files must name a column with a hash. A "document_column" has only a path.
  account->hashed = !MappingHasRule(stored, "document_column") &&
                    count("\nhash = \"") - count("\nhash = \"\"") == count("\n[[files]]\n");
}

// The rows that name files, and the files, that were recorded after the recovery point.
struct RecentUploads {
  uint64_t safe = 0;  // the last record before them; 0: there is no recovery point
  std::multimap<std::string, Attachment> rows;  // by the item of the attachment, or of the row
  std::map<std::string, FileMarks> files;       // by item
  std::set<std::string> awaited;                // the paths that have held the recovery point back
  bool placed_by_path = false;  // the folder's capture may have rules that the log does not hold
};

Result<RecentUploads> ReadRecentUploads(LogHistory* log, const AccountScope& scope) {
  RecentUploads recent;
  if (scope.safe_until_us == 0) return recent;
  ASSIGN_OR_RETURN(recent.safe, log->IndexAt(scope.safe_until_us, scope.as_of));
  ASSIGN_OR_RETURN(const std::optional<uint64_t> cut, EndBeforeCut(log, scope.as_of));
  RETURN_IF_ERROR(log->Records(recent.safe, scope.as_of, [&](const LoggedVersion& one) {
    if (IsDocument(one.item) && one.source.starts_with(kDocumentsSources)) {
      const Result<Document> file = DecodeDocument(one.payload);  // a deletion has none
      if (file.ok()) recent.files[one.item] = MarksOf(*file);
      if (file.ok() && one.package != kNoPackage) recent.placed_by_path = true;
    } else if (one.item.starts_with(kProgressPrefix)) {
      recent.awaited.insert(DecodeCaptureReport(one.payload).value_or(CaptureReport()).waits_for);
    } else if (one.index <= cut.value_or(scope.as_of)) {
      recent.rows.erase(one.item);
      for (const auto& item : one.documents) recent.rows.insert({one.item, {.document = item}});
      if (!one.item.starts_with(kAttachmentPrefix)) return true;
      const Result<Attachment> row = DecodeAttachment(one.payload);
      if (row.ok() && !row->document.value_or("").empty()) recent.rows.emplace(one.item, *row);
    }
    return true;
  }));
  return recent;
}

// The names of what `package` lacked at the recovery point, apart from a content that only this
// site lacks. An application may commit a row just before it stores the file. Then the recovery
// point passes that row and waits for the file, and the package's lacks are no earlier gaps.
Result<std::set<std::string>> LackedAtRecoveryPoint(LogHistory* log, const std::string& package,
                                                    const RecentUploads& recent) {
  std::set<std::string> names;
  if (recent.safe == 0) return names;
  ASSIGN_OR_RETURN(const std::vector<NeededDocument> needed, log->Documents(package, recent.safe));
  for (const NeededDocument& one : needed) {
    if (!IsLack(one.flaw) || one.flaw == Flaw::kNotWhole) continue;
    if (recent.awaited.contains(NameOfNeeded(one))) return std::set<std::string>();
    names.insert(NameOfNeeded(one));
  }
  return names;
}

// It finds the mark of this lack as PackageSummarizer does. `name` is a path, or a number.
Result<bool> IsAcceptedLack(LogHistory* log, uint64_t last, const AcceptedGaps& accepted,
                            const std::string& package, const std::string& name) {
  const auto has = [&](NameId mark) {
    const Alarm gap{.condition = Condition::kPackagesIncomplete,
                    .subjects = {SubjectOfLack(package, mark)}};
    return IsNote(accepted.Split(gap).front());
  };
  if (accepted.empty()) return false;
  const std::string item = DocumentItem(name);
  uint64_t newest = 0;
  RETURN_IF_ERROR(log->Versions({"", item, last}, [&](const LoggedVersion& one) {
    if (one.item == item) newest = std::max(newest, one.index);
    return true;
  }));
  // MarkOfNumber is the id of "TABLE/NUMBER".
  return has(MarkOfFile(item, newest)) || has(IdOfName(name.substr(name.find('/') + 1)));
}

Status TakeShortfall(LogHistory* log, uint64_t last, const RecentUploads& recent,
                     const Shortfall& shortfall, RecoveryAccount* account) {
  const auto add = [&](const std::string& package, const std::string& path) {
    const auto named = shortfall.own_names.find(path);
    account->AddMissing(package, path, shortfall.overwritten.contains(path),
                        named == shortfall.own_names.end() ? "" : named->second);
  };
  ASSIGN_OR_RETURN(const auto accepted,
                   ReadAcceptedGaps(log, Condition::kPackagesIncomplete, last));
  for (const auto& [package, paths] : shortfall.incomplete) {
    ASSIGN_OR_RETURN(const auto lacked_then, LackedAtRecoveryPoint(log, package, recent));
    for (const std::string& path : paths) {
      ASSIGN_OR_RETURN(const bool is_accepted, IsAcceptedLack(log, last, accepted, package, path));
      const bool changed =
          shortfall.overwritten.contains(path) || recent.files.contains(DocumentItem(path));
      if (is_accepted || (lacked_then.contains(path) && !changed)) {
        MissingFiles& gaps = (is_accepted ? account->accepted : account->earlier)[package];
        gaps.paths.insert(path);
        ++gaps.count;
      } else {
        add(package, path);
      }
    }
  }
  for (const Spoiled& one : shortfall.spoiled) {
    using enum Spoiled::Kind;
    if (one.kind == kRows || one.kind == kReplaced) {
      for (const std::string& path : one.files) add(one.package, path);
    } else if (one.kind != kUnfit && one.package != kNoPackage) {  // no row names that file
      account->proof = std::min(account->proof, FileProof::kPartial);
    }
  }
  if (!shortfall.unfinished.empty() || !shortfall.unknown.empty() || !shortfall.erased.empty())
    account->proof = FileProof::kNone;
  return {};
}

// Adds the files of new rows that no package leads to, such as a vendor's licence, or a bid that
// the mapping misses. Such a file is lost if none of its versions fits the row.
Status AddMissingOutsidePackages(LogHistory* log, uint64_t last, const RecentUploads& recent,
                                 RecoveryAccount* account) {
  constexpr size_t kLookupsMax = 1'000;
  std::set<std::string> known;
  for (const auto* list : {&account->missing, &account->earlier, &account->accepted}) {
    for (const auto& [package, files] : *list) known.insert_range(files.paths);
  }
  size_t lookups = 0;
  for (const Attachment& row : std::views::values(recent.rows)) {
    const std::string& item = *row.document;
    const std::string path = ParseItem(item).key;
    const auto fits = [&row](const FileMarks& file) {
      return !IsLack(CompareWithStated(file, MarksOf(row.stated)));
    };
    bool logged = recent.files.contains(item) && fits(recent.files.at(item));
    if (logged || !known.insert(path).second) continue;
    if (++lookups > kLookupsMax) break;
    const HistoryQuery versions{"", item, last, /*older=*/true, /*with_payload=*/true};
    RETURN_IF_ERROR(log->Versions(versions, [&](const LoggedVersion& one) {
      const Result<Document> file = DecodeDocument(one.payload);  // a deletion has none
      logged = one.item == item && file.ok() && fits(MarksOf(*file));
      return !logged;
    }));
    if (!logged) account->AddMissing(kNoPackage, path, /*overwritten=*/false, row.name);
  }
  if (lookups > kLookupsMax) account->proof = std::min(account->proof, FileProof::kPartial);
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

Result<AcceptedGaps> ReadAcceptedGaps(LogHistory* log, Condition condition, uint64_t last) {
  AcceptedGaps accepted;
  const std::string key = AcceptanceKey(InfoOf(condition).id);
  const HistoryQuery query{kNoPackage, kAcknowledgedPrefix, last, /*older=*/true,
                           /*with_payload=*/true};
  RETURN_IF_ERROR(log->Versions(query, [&](const LoggedVersion& one) {
    if (!one.item.ends_with(key)) return true;
    if (const auto consent = DecodeGapConsent(one.payload)) accepted.Add(*consent);
    return true;
  }));
  return accepted;
}

Result<RecoveryAccount> FindRecoveryAccount(LogHistory* log, const AccountScope& scope,
                                            const Shortfall& shortfall) {
  RecoveryAccount account{.safe_until_us = scope.safe_until_us};
  ASSIGN_OR_RETURN(account.rows_until_us, FindRowsRecoveryPoint(log, scope, shortfall));
  if (account.safe_until_us != 0 && account.rows_until_us != 0) {
    ASSIGN_OR_RETURN(const std::string mapping, StoredMappingAt(log, scope.as_of));
    TakeProofOfMapping(mapping, &account);
  }
  ASSIGN_OR_RETURN(RecentUploads recent, ReadRecentUploads(log, scope));
  if (scope.has_unassigned || recent.placed_by_path)
    account.proof = std::min(account.proof, FileProof::kPartial);
  account.hashed = account.hashed && AreAllHashed(recent);
  // Without a capture of the uploads, the log lacks files that SPSE had until the disaster.
  const auto is_folder = [](const auto& one) { return one.name.starts_with(kDocumentsSources); };
  if (std::ranges::none_of(scope.captures, is_folder)) recent.safe = 0;
  CachedLogHistory cached(log);
  RETURN_IF_ERROR(TakeShortfall(&cached, scope.last, recent, shortfall, &account));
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
