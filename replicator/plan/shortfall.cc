// SPDX-License-Identifier: Apache-2.0
#include "replicator/plan/shortfall.h"

#include <algorithm>
#include <utility>

#include "replicator/log/record.h"
#include "replicator/plan/cached_log_history.h"
#include "replicator/plan/file_history.h"
#include "replicator/plan/fitting_files.h"
#include "replicator/plan/new_uploads.h"
#include "replicator/schema/attachment.h"
#include "replicator/schema/document.h"
#include "replicator/schema/items.h"
#include "replicator/schema/other_data.h"

namespace kembar {
namespace {

// Judges one package. A document is "lost" if no content in the log fits it, not even a later one.
class InconsistencyFinder {
 public:
  // What was lost already at the record `safe` was not whole at the recovery point. The rows are
  // restored as of the record `rows_to`.
  InconsistencyFinder(LogHistory* log, FileHistory* files, const std::string& package,
                      const ShortfallScope& scope, uint64_t safe, uint64_t rows_to)
      : log_(log),
        files_(files),
        scope_(scope),
        safe_(safe),
        rows_to_(rows_to),
        rows_{.package = package} {}

  // `named` gets the items of the documents that the package needs and lacks.
  Status Run(Shortfall* found, std::set<std::string>* named) {
    ASSIGN_OR_RETURN(now_, Restored());
    LackedFiles lacked{package()};
    for (const auto& [name, document] : now_) {
      if (document.flaw == Flaw::kNotWhole) broken_.insert(document.index);
    }
    for (const auto& [name, document] : now_) {
      if (!IsLack(document.flaw)) continue;
      named->insert(document.item);
      if (!document.name.empty()) found->own_names[name] = document.name;
      if (document.flaw == Flaw::kErased) {
        found->erased.push_back({package(), name, document.erasure_id});
        continue;
      }
      ASSIGN_OR_RETURN(const bool helped, FindHelp(document, found));
      if (!helped) lacked.files.push_back(name);
    }
    if (!lacked.files.empty()) found->incomplete.push_back(std::move(lacked));
    // The command that goes back furthest is typed last. It keeps what the others have brought.
    const auto first = std::ssize(found->spoiled);
    while (!rollbacks_.empty()) {
      RETURN_IF_ERROR(TakeEarliestRollbacks());
      RETURN_IF_ERROR(FindKept());
      found->spoiled.insert(found->spoiled.begin() + first, rows_);
    }
    return {};
  }

 private:
  using Needed = std::map<std::string, NeededDocument>;  // by NameOfNeeded
  using Rows = std::map<std::string, LoggedVersion>;     // the living ones, by item
  struct Rollback {
    const NeededDocument* document = nullptr;  // in now_
    uint64_t whole_at = 0;
    bool by_other_rows = false;
  };

  const std::string& package() const { return rows_.package; }

  Result<const Needed*> At(uint64_t index) {
    constexpr size_t kStatesKept = 256;
    if (states_.size() >= kStatesKept) states_.clear();
    const auto [state, is_new] = states_.try_emplace(index);
    if (is_new && index != 0) {
      ASSIGN_OR_RETURN(const auto documents, log_->Documents(package(), index));
      for (const NeededDocument& one : documents) state->second[NameOfNeeded(one)] = one;
    }
    return &state->second;  // it is valid until the next call
  }

  // What the package needs after the restore, whose files may be newer than its rows.
  Result<Needed> Restored() {
    ASSIGN_OR_RETURN(const Needed* const newest, At(scope_.as_of));
    Needed restored = *newest;
    if (rows_to_ == scope_.as_of) return restored;
    ASSIGN_OR_RETURN(const Needed* const then, At(rows_to_));
    for (const auto& [name, document] : Needed(restored)) {
      if (!IsRowItem(document.row) || then->contains(name)) continue;
      // A restored row may name the folder of a later file.
      ASSIGN_OR_RETURN(const auto naming, RowsOfFile(log_, document, rows_to_));
      if (std::ranges::all_of(naming, [](const Attachment& row) { return row.folder.empty(); }))
        restored.erase(name);
    }
    for (const auto& [name, document] : *then) {
      if (!IsRowItem(document.row)) continue;
      const NeededDocument later = std::exchange(restored[name], document);
      if (later.flaw == Flaw::kNotWhole) broken_.insert(later.index);
      // The file has changed since `rows_to_`. The flaw is only a placeholder that makes Run call
      // FindHelp, which tells whether the later content fits the earlier row.
      if (later.index != document.index && !IsLack(document.flaw))
        restored[name].flaw = Flaw::kHashDiffers;
    }
    return restored;
  }

  Result<Rows> RowsAt(const std::string& in_package, const std::string& prefix,
                      uint64_t index) const {
    Rows rows;
    RETURN_IF_ERROR(log_->Versions({in_package, prefix, index}, [&rows](const LoggedVersion& one) {
      if (!one.deleted) rows[one.item] = one;
      return true;
    }));
    return rows;
  }

  // Leaves the contents that are whole, and are what the rows state at this record.
  Result<LoggedContents> Fitting(LoggedContents contents, const NeededDocument& document,
                                 uint64_t index) const {
    if (contents.empty()) return contents;
    ASSIGN_OR_RETURN(const std::vector<StatedFile> stated, StatedAt(log_, document, index));
    std::erase_if(contents, [&](const LoggedContent& content) {
      return broken_.contains(content.index) || MismatchOf(content, stated) != Flaw::kNone;
    });
    return contents;
  }

  // The record of the content that a restore as of `index` takes; 0: there is none.
  Result<uint64_t> Chosen(const LoggedContents& all, const NeededDocument& document,
                          uint64_t index) {
    if (all.size() < 2) return all.empty() ? 0 : all.front().index;
    ASSIGN_OR_RETURN(const auto stated, StatedAt(log_, document, std::min(index, rows_to_)));
    if (!transit_ || transit_->as_of != index) {
      ASSIGN_OR_RETURN(transit_,
                       FindTransit(log_, index, scope_.later_is_suspect && index == scope_.as_of));
    }
    return ChooseVersion(all, stated, *transit_)->index;
  }

  Result<bool> IsLost(const NeededDocument& document, uint64_t index) const {
    if (!IsLack(document.flaw)) return false;
    if (document.flaw == Flaw::kErased) return true;
    ASSIGN_OR_RETURN(LoggedContents contents, files_->Of(document.item));
    ASSIGN_OR_RETURN(contents, Fitting(std::move(contents), document, index));
    return contents.empty();
  }
  Result<bool> IsLostAt(const std::string& name, uint64_t index) {
    ASSIGN_OR_RETURN(const Needed* const needed, At(index));
    return needed->contains(name) ? IsLost(needed->at(name), index) : Result<bool>(false);
  }

  // False: neither the restore nor a command after it surely makes up for the document.
  Result<bool> FindHelp(const NeededDocument& document, Shortfall* found) {
    ASSIGN_OR_RETURN(const LoggedContents all, files_->Of(document.item));
    ASSIGN_OR_RETURN(const LoggedContents fitting, Fitting(all, document, rows_to_));
    ASSIGN_OR_RETURN(const bool is_new,
                     all.empty() ? new_uploads_.Includes(document) : Result<bool>(false));
    if (is_new) return false;
    if (fitting.empty()) return FindEarlierRows(document);
    ASSIGN_OR_RETURN(const uint64_t restored, Chosen(all, document, scope_.as_of));
    if (std::ranges::count(fitting, restored, &LoggedContent::index) != 0) return true;
    if (!broken_.contains(restored) && fitting.front().index < restored)
      found->overwritten.insert(NameOfNeeded(document));
    // The file had this content before the recovery point, so that is what was promised. And an
    // emptied file is no half of a change. So an earlier version is only offered.
    ASSIGN_OR_RETURN(const auto stated, StatedAt(log_, document, rows_to_));
    const bool emptied = MismatchOf(*std::ranges::find(all, restored, &LoggedContent::index),
                                    stated) == Flaw::kEmptied;
    if ((restored <= safe_ || emptied) && fitting.front().index < restored) {
      if (scope_.offers)
        RETURN_IF_ERROR(OfferEarlierFit(log_, package(), document, rows_to_, restored, files_));
      return false;
    }
    files_->BringBack(Spoiled::Kind::kReplaced, package(), fitting.front());
    return true;
  }

  // The end of the last transaction before the document was lost. It is lost at the record `lost`.
  // 0: there is none, or it was lost at the recovery point already.
  // It is a binary search, so it assumes that the document stays lost once it is.
  Result<uint64_t> BeforeLoss(const std::string& name, uint64_t lost) {
    if (lost <= safe_) return uint64_t{0};
    ASSIGN_OR_RETURN(const bool always, IsLostAt(name, safe_));
    if (always) return uint64_t{0};
    uint64_t whole = safe_;
    while (whole + 1 < lost) {
      const uint64_t middle = whole + (lost - whole) / 2;
      ASSIGN_OR_RETURN(const bool is_lost, IsLostAt(name, middle));
      (is_lost ? lost : whole) = middle;
    }
    return TransactionEndUpTo(log_, whole);
  }

  // A file may have been moved several times, and none of its names has arrived.
  Result<uint64_t> BeforeAllLosses(const NeededDocument& document) {
    uint64_t before = rows_to_;
    for (std::string lost = NameOfNeeded(document); !lost.empty() && before != 0;) {
      ASSIGN_OR_RETURN(before, BeforeLoss(std::exchange(lost, {}), before));
      ASSIGN_OR_RETURN(const Needed* const then, At(before));
      for (const auto& [name, earlier] : *then) {
        if (earlier.row != document.row || now_.contains(name)) continue;
        ASSIGN_OR_RETURN(const bool is_lost, IsLost(earlier, before));
        if (is_lost) lost = name;
      }
    }
    return before;
  }

  enum class Displaced : uint8_t { kNothing, kPerhaps, kSurely };

  // Whether the document may stand for something that the package had at the record `before`. If
  // not, it is a new upload. A row that has given its content to a new row has become shorter.
  Result<Displaced> HasDisplaced(const NeededDocument& document, uint64_t before) {
    ASSIGN_OR_RETURN(const Needed* const needed, At(before));
    for (const auto& [name, earlier] : *needed) {
      if (!earlier.row.empty() && earlier.row == document.row && !now_.contains(name))
        return Displaced::kSurely;
    }
    ASSIGN_OR_RETURN(const Rows then, RowsAt(package(), kRowPrefix, before));
    ASSIGN_OR_RETURN(const Rows now, RowsAt(package(), kRowPrefix, rows_to_));
    Displaced displaced = Displaced::kNothing;
    for (const auto& [item, row] : then) {
      if (!IsRowItem(item)) continue;
      const auto later = now.find(item);
      if (later == now.end() || later->second.bytes < row.bytes) displaced = Displaced::kPerhaps;
      if (item == document.row && later != now.end() && later->second.sha256 != row.sha256)
        return Displaced::kSurely;
    }
    ASSIGN_OR_RETURN(const std::vector<Attachment> outside, RowsOfFile(log_, document, rows_to_));
    for (const Attachment& one : outside) {
      ASSIGN_OR_RETURN(Rows was, RowsAt(one.package, one.row, before));
      ASSIGN_OR_RETURN(Rows is, RowsAt(one.package, one.row, rows_to_));
      const bool changed = was.contains(one.row) && was[one.row].sha256 != is[one.row].sha256;
      if (changed && then.contains(document.row)) return Displaced::kSurely;
    }
    return displaced;
  }

  // No content fits. Rolling the rows back helps only if the document has displaced something.
  Result<bool> FindEarlierRows(const NeededDocument& document) {
    ASSIGN_OR_RETURN(const uint64_t before, BeforeAllLosses(document));
    if (before == 0) return false;
    ASSIGN_OR_RETURN(const Displaced displaced, HasDisplaced(document, before));
    if (displaced == Displaced::kNothing) return false;
    rollbacks_.push_back({&document, before, displaced == Displaced::kPerhaps});
    return true;
  }

  // How many documents of this row are not lost at the record `index`, and how many are.
  Result<std::pair<size_t, size_t>> FilesOfRow(const std::string& row, uint64_t index) {
    std::pair<size_t, size_t> counts;
    ASSIGN_OR_RETURN(const Needed* const then, At(index));
    for (const auto& [name, document] : *then) {
      if (row.empty() || document.row != row) continue;
      ASSIGN_OR_RETURN(const bool lost, IsLost(document, index));
      ++(lost ? counts.second : counts.first);
    }
    return counts;
  }

  // Makes rows_ the command for the earliest of the rollbacks, and for all that it serves as well.
  // Two rows may never have been whole at the same record.
  Status TakeEarliestRollbacks() {
    rows_.as_of = std::ranges::min(rollbacks_, {}, &Rollback::whole_at).whole_at;
    rows_.files.clear();
    rows_.by_other_rows = true;
    for (const Rollback& rollback : std::exchange(rollbacks_, {})) {
      ASSIGN_OR_RETURN(const auto own, FilesOfRow(rollback.document->row, rollback.whole_at));
      ASSIGN_OR_RETURN(const auto then, FilesOfRow(rollback.document->row, rows_.as_of));
      // At the earlier record this row has fewer whole files or more lost ones: it needs its own
      // command.
      if (rollback.whole_at != rows_.as_of &&
          (then.first < own.first || then.second > own.second)) {
        rollbacks_.push_back(rollback);
        continue;
      }
      rows_.files.push_back(NameOfNeeded(*rollback.document));
      rows_.by_other_rows = rows_.by_other_rows && rollback.by_other_rows;
    }
    return {};
  }

  // A row that has only got another key would be there twice. In the log, its deletion stands
  // beside a new row of its table that has nearly its size.
  Result<std::set<std::string>> RekeyedRows() const {
    constexpr uint64_t kKeyBytesMax = 16;
    ASSIGN_OR_RETURN(const Rows then, RowsAt(package(), kRowPrefix, rows_.as_of));
    std::map<uint64_t, LoggedVersion> deleted, added;  // `deleted` has the versions before
    LoggedVersion later;
    const HistoryQuery rows{package(), kRowPrefix, rows_to_, /*older=*/true};
    RETURN_IF_ERROR(log_->Versions(rows, [&](const LoggedVersion& one) {
      const bool was_there = then.contains(one.item);
      if (was_there && later.item == one.item && later.deleted) deleted[later.index] = one;
      if (!was_there && !one.deleted && one.index > rows_.as_of) added[one.index] = one;
      later = one;
      return true;
    }));
    std::set<std::string> rekeyed;
    for (const auto& [index, row] : deleted) {
      const auto next = added.find(index + 1);
      if (next == added.end() || next->second.documents != row.documents) continue;
      const auto [least, most] = std::minmax(row.bytes, next->second.bytes);
      const bool same_table = ParseItem(row.item).table == ParseItem(next->second.item).table;
      const auto leads_to_file = [&](const auto& one) {
        return one.second.row == next->second.item && IsLack(one.second.flaw);
      };
      if (same_table && most - least <= kKeyBytesMax && std::ranges::none_of(now_, leads_to_file))
        rekeyed.insert(row.item);
    }
    return rekeyed;
  }

  // Going back must not spoil something else. A file from before the recovery point may be recorded
  // after that record, and a row may have left a file since that never arrived.
  Status FindKept() {
    ASSIGN_OR_RETURN(const Needed* const then, At(rows_.as_of));
    ASSIGN_OR_RETURN(std::set<std::string> keep, RekeyedRows());
    std::set<std::string> spoiled_rows;
    for (const std::string& name : rows_.files) spoiled_rows.insert(now_.at(name).row);
    for (const auto& [name, document] : *then) {
      const auto now = now_.find(name);
      const bool is_whole_now = now != now_.end() && !IsLack(now->second.flaw);
      if (is_whole_now && !IsLack(document.flaw) && now->second.index == document.index) continue;
      ASSIGN_OR_RETURN(const LoggedContents all, files_->Of(document.item));
      ASSIGN_OR_RETURN(const LoggedContents fitting, Fitting(all, document, rows_.as_of));
      ASSIGN_OR_RETURN(const uint64_t chosen, Chosen(all, document, rows_.as_of));
      // Either the rollback would take a version that does not fit, so the file is kept out of it;
      // or no version fitted then, so the file and its rows stay as they are.
      if (!fitting.empty() && fitting.front().index != chosen) {
        keep.insert(document.item);
        const bool is_restored =
            fitting.front().index <= scope_.as_of && scope_.as_of <= fitting.front().until;
        if (!is_restored) files_->BringBack(Spoiled::Kind::kReplaced, package(), fitting.front());
      } else if (fitting.empty() && (is_whole_now || now == now_.end()) &&
                 !spoiled_rows.contains(document.row)) {
        keep.insert({document.item, document.row});
        ASSIGN_OR_RETURN(const auto outside, RowsOfFile(log_, document, rows_.as_of));
        for (const Attachment& one : outside) keep.insert(one.row);
      }
    }
    keep.erase("");
    rows_.keep.assign(keep.begin(), keep.end());
    return {};
  }

  LogHistory* const log_;
  FileHistory* const files_;
  const ShortfallScope& scope_;
  const uint64_t safe_, rows_to_;
  std::vector<Rollback> rollbacks_;  // those that have no command yet
  Spoiled rows_;
  std::map<uint64_t, Needed> states_;  // by record
  Needed now_;
  std::optional<Transit> transit_;  // the one that was needed last
  NewUploads new_uploads_{log_, package(), safe_, rows_to_};
  std::set<uint64_t> broken_;  // the records of contents of which this site lacks a part
};

// What the records after the recovery point have done.
struct LateChanges {
  std::map<std::string, LoggedVersion> deleted;               // documents, by item
  std::map<std::string, std::pair<Digest, int64_t>> written;  // the same: content and mtime
  // The package and the prefix of changed items that can name documents.
  std::set<std::pair<std::string, std::string>> naming;

  void Take(const LoggedVersion& record) {
    if (record.item.starts_with(kAttachmentPrefix)) naming.emplace(kNoPackage, record.item);
    if (record.item.starts_with(kRowPrefix) && record.package != kNoPackage) {
      naming.emplace(record.package, kRowPrefix);
    }
    if (!IsDocument(record.item) || !record.source.starts_with(kDocumentsSources)) return;
    deleted.erase(record.item);
    written.erase(record.item);
    if (record.deleted) {
      deleted[record.item] = record;
    } else if (const Result<Document> document = DecodeDocument(record.payload); document.ok()) {
      written[record.item] = {document->sha256, document->mtime_ns};
    }
  }
};

// If a row has stopped naming a file, both halves of the deletion have arrived.
Status ForgetLeftByRows(LogHistory* log, uint64_t safe, uint64_t as_of, LateChanges* changes) {
  for (const auto& [package, prefix] : changes->naming) {
    if (changes->deleted.empty()) break;
    std::string ended;  // the item whose version at the recovery point has come
    const HistoryQuery query{package, prefix, as_of, /*older=*/true, prefix != kRowPrefix};
    RETURN_IF_ERROR(log->Versions(query, [&](const LoggedVersion& one) {
      if (one.item == ended) return true;
      if (one.index <= safe) ended = one.item;
      for (const std::string& item : one.documents) changes->deleted.erase(item);
      if (one.payload.empty()) return true;
      const Result<Attachment> row = DecodeAttachment(one.payload);
      if (row.ok() && row->document) changes->deleted.erase(*row->document);
      if (!row.ok() || row->folder.empty()) return true;
      auto at = changes->deleted.lower_bound(row->folder);
      while (at != changes->deleted.end() && at->first.starts_with(row->folder))
        at = changes->deleted.erase(at);
      return true;
    }));
  }
  return {};
}

// The last record before which all rows have arrived. On a slow link that is long after the
// recovery point.
Result<uint64_t> RowsArrivedTo(LogHistory* log, uint64_t as_of) {
  ASSIGN_OR_RETURN(const std::optional<int64_t> until_us, RowsArrivedUntil(log, as_of));
  return until_us ? log->IndexAt(*until_us, as_of) : Result<uint64_t>(as_of);
}

// The contents of the files that lie in this package. For the files of no package, which are many,
// it takes only those that came after the recovery point.
Result<std::set<Digest>> ContentsLeftIn(LogHistory* log, const std::string& package, uint64_t as_of,
                                        const LateChanges& changes) {
  std::set<Digest> contents;
  if (package == kNoPackage) {
    for (const auto& [item, file] : changes.written) contents.insert(file.first);
    return contents;
  }
  const HistoryQuery query{package, kDocumentPrefix, as_of, /*older=*/false, /*with_payload=*/true};
  RETURN_IF_ERROR(log->Versions(query, [&contents](const LoggedVersion& one) {
    if (const Result<Document> file = DecodeDocument(one.payload); file.ok())
      contents.insert(file->sha256);
    return true;
  }));
  return contents;
}

// Where no row names a file, nothing tells its deletion from the first half of a conversion.
Status FindLateDeletions(LogHistory* log, uint64_t safe, const ShortfallScope& scope,
                         const std::set<std::string>& named, LateChanges changes,
                         FileHistory* files) {
  const uint64_t as_of = scope.as_of;
  changes.deleted.erase(DocumentItem(kCanaryFile));
  std::erase_if(changes.deleted, [&named](const auto& one) { return named.contains(one.first); });
  RETURN_IF_ERROR(ForgetLeftByRows(log, safe, as_of, &changes));
  if (changes.deleted.empty()) return {};
  ASSIGN_OR_RETURN(const uint64_t rows_to, RowsArrivedTo(log, as_of));
  // An equal file in another package is the same file only if it also has its time.
  std::set<std::pair<Digest, int64_t>> moved;
  for (const auto& [item, file] : changes.written) moved.insert(file);
  std::map<std::string, std::set<Digest>> left;  // by package
  std::map<std::pair<std::string, uint64_t>, std::string> in_order;
  for (const auto& [item, one] : changes.deleted) in_order[{one.package, one.index}] = item;
  for (const auto& [deletion, item] : in_order) {
    ASSIGN_OR_RETURN(const LoggedContents contents, files->Of(item));
    const auto last = std::ranges::find(contents, deletion.second - 1, &LoggedContent::until);
    if (last == contents.end() || moved.contains({last->document.sha256, last->document.mtime_ns}))
      continue;
    // An agent that notes ctimes records a deletion only after all files that may be its copy.
    if (last->document.ctime_ns != 0 && deletion.second <= std::min(rows_to, scope.contents_to))
      continue;
    if (!left.contains(deletion.first)) {
      ASSIGN_OR_RETURN(left[deletion.first], ContentsLeftIn(log, deletion.first, as_of, changes));
    }
    if (left[deletion.first].contains(last->document.sha256)) continue;
    files->BringBack(Spoiled::Kind::kDeleted, deletion.first, *last);
  }
  return {};
}

// The first record after `safe` in which a row of the package that names no file has lost most of
// its bytes; 0: there is none.
Result<uint64_t> FirstShrunkRow(LogHistory* log, const std::string& package, uint64_t safe,
                                uint64_t as_of) {
  constexpr uint64_t kDocumentBytesMin = 1'000;
  uint64_t first = 0;
  LoggedVersion later;
  const HistoryQuery rows{package, kRowPrefix, as_of, /*older=*/true};
  RETURN_IF_ERROR(log->Versions(rows, [&](const LoggedVersion& one) {
    const bool shrunk = one.item == later.item && later.index > safe && !later.deleted &&
                        later.documents.empty() &&
                        one.bytes >= later.bytes + std::max(later.bytes, kDocumentBytesMin);
    if (shrunk && (first == 0 || later.index < first)) first = later.index;
    later = one;
    return true;
  }));
  return first;
}

Status FindShrunkRows(LogHistory* log, uint64_t safe, uint64_t as_of, const LateChanges& changes,
                      Shortfall* found) {
  std::set<std::string> going_back;
  for (const Spoiled& one : found->spoiled) going_back.insert(one.package);
  for (const auto& [package, prefix] : changes.naming) {
    if (prefix != kRowPrefix || going_back.contains(package)) continue;
    ASSIGN_OR_RETURN(const uint64_t shrunk, FirstShrunkRow(log, package, safe, as_of));
    ASSIGN_OR_RETURN(const uint64_t whole, TransactionEndUpTo(log, shrunk));
    if (whole == 0) continue;
    found->spoiled.push_back({.kind = Spoiled::Kind::kShrunk, .package = package, .as_of = whole});
  }
  return {};
}

Status FindInPackages(LogHistory* log, const ShortfallScope& scope, const CapturesAsOf& copies,
                      Shortfall* found) {
  // `safe` is the last record before the recovery point: what happened later was recorded later.
  // The search ends at the folders' last report, which limits the harm of a wrong clock.
  const int64_t recovery_point_us =
      scope.safe_until_us != 0 ? scope.safe_until_us : copies.until_us;
  uint64_t safe = copies.folders_reported_at != 0 ? copies.folders_reported_at : scope.as_of;
  if (copies.until_us != 0) {
    ASSIGN_OR_RETURN(safe, log->IndexAt(recovery_point_us, safe));
  }
  ASSIGN_OR_RETURN(const std::optional<uint64_t> cut, EndBeforeCut(log, scope.as_of));
  const uint64_t rows_to = cut.value_or(scope.as_of);
  FileHistory files(log, scope.last);
  std::set<std::string> named;
  // One package that cannot be read must not hide the others.
  Status failed;
  for (const std::string& package : std::set(scope.lacking.begin(), scope.lacking.end())) {
    const Status judged =
        InconsistencyFinder(log, &files, package, scope, safe, rows_to).Run(found, &named);
    if (judged.code() != Code::kCorrupt) RETURN_IF_ERROR(judged);
    if (failed.ok()) failed = judged;
  }
  LateChanges changes;
  Status late = log->Records(safe, scope.as_of, [&changes](const LoggedVersion& record) {
    changes.Take(record);
    return true;
  });
  if (late.ok() && copies.folders_reported_at != 0) {
    late = FindShrunkRows(log, safe, rows_to, changes, found);
  }
  if (late.ok()) late = FindLateDeletions(log, safe, scope, named, std::move(changes), &files);
  found->spoiled.insert(found->spoiled.begin(), files.spoiled().begin(), files.spoiled().end());
  // Many old offers must not push the needed commands out of a shortened list.
  std::stable_partition(found->spoiled.begin(), found->spoiled.end(),
                        [](const Spoiled& one) { return one.kind != Spoiled::Kind::kUnfit; });
  return failed.ok() ? late : failed;
}

}  // namespace

std::string NameOfNeeded(const NeededDocument& document) {
  if (document.item.empty()) return kAttachmentPrefix + document.table + "/" + document.number;
  return ParseItem(document.item).key;
}

Result<std::optional<uint64_t>> EndBeforeCut(LogHistory* log, uint64_t as_of) {
  ASSIGN_OR_RETURN(const uint64_t end, TransactionEndUpTo(log, as_of));
  bool cut = false;
  const auto visit = [&](const LoggedVersion& one) {
    const bool of_row = one.source.starts_with(kDatabaseSources) &&
                        (IsRowItem(one.item) || one.item.starts_with(kAttachmentPrefix));
    cut = one.index > end && (of_row || one.item.starts_with(kTransactionPartPrefix));
    return !cut;
  };
  if (end != 0) RETURN_IF_ERROR(log->Versions({kNoPackage, kTransactionPartPrefix, as_of}, visit));
  // A person may have chosen a record inside the transaction's first batch.
  if (end != 0 && !cut && as_of != kNewestRecord)
    RETURN_IF_ERROR(log->Records(as_of - 1, as_of, visit));
  return cut ? std::optional(end) : std::nullopt;
}

Shortfall FindShortfall(LogHistory* log, const ShortfallScope& scope, const CapturesAsOf& copies) {
  Shortfall found{.unfinished = copies.unfinished};
  // Nothing was promised yet, and nearly all files may be missing.
  if (!copies.unfinished.empty() && copies.folders_reported_at == 0) return found;
  CachedLogHistory cached(log);
  const Status searched = FindInPackages(&cached, scope, copies, &found);
  if (!searched.ok()) found.unknown = searched.what();
  return found;
}

Result<std::optional<Spoiled>> FindSpoiledRows(LogHistory* log, const std::string& package,
                                               const ShortfallScope& scope) {
  FileHistory files(log, scope.last);
  Shortfall found;
  std::set<std::string> named;
  RETURN_IF_ERROR(InconsistencyFinder(log, &files, package, scope, /*safe=*/0, scope.as_of)
                      .Run(&found, &named));
  if (found.spoiled.empty()) return std::optional<Spoiled>();
  // No other command brings these files.
  Spoiled& rows = found.spoiled.back();
  for (const Spoiled& other : files.spoiled()) {
    if (other.IsDoubtful()) continue;
    for (const std::string& path : other.files) std::erase(rows.keep, DocumentItem(path));
  }
  return std::optional(std::move(rows));
}

}  // namespace kembar
