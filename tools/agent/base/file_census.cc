// SPDX-License-Identifier: Apache-2.0
#include "tools/agent/base/file_census.h"

#include <algorithm>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "replicator/health/evidence/reports.h"
#include "replicator/log/record.h"
#include "replicator/schema/items.h"

namespace kembar::agent {
namespace {

constexpr size_t kAssignedFilesExamined = 24, kMissedFilesExamined = 5'000;

class FileCensusReader {
 public:
  FileCensusReader(history::LogReader* log, uint64_t as_of, const std::stop_token& stop)
      : log_(log), as_of_(as_of), stop_(stop) {}

  Result<FileCensus> Run() {
    RETURN_IF_ERROR(ReadReferences());
    RETURN_IF_ERROR(
        List({.prefix = kDocumentPrefix}, [this](const LoggedVersion& one) { TakeFile(one); }));
    for (const auto& [id, file] : named_) {
      if (!known_.HasFile(file)) known_.Learn(file, FilePatterns::Kind::kNeverCame);
    }
    RETURN_IF_ERROR(LearnAssignedFiles());
    return std::move(known_);
  }

 private:
  Status List(HistoryQuery query, const std::function<void(const LoggedVersion&)>& each) const {
    query.as_of = as_of_;
    RETURN_IF_ERROR(log_->Versions(query, [&](const LoggedVersion& version) {
      each(version);
      return !stop_.stop_requested();
    }));
    return stop_.stop_requested() ? Status(Code::kCancelled, Msg("stopping")) : Status::Ok();
  }

  // The names with the lowest hashes are a fair sample.
  void TakeReference(const std::string& row, const std::string& file) {
    known_.AddReference(row, file);
    named_.emplace(IdOfName(file), file);
    if (named_.size() > kMissedFilesExamined) named_.erase(std::prev(named_.end()));
  }

  Status ReadReferences() {
    const HistoryQuery rows{.living = true, .referring = true};
    RETURN_IF_ERROR(List(rows, [this](const LoggedVersion& row) {
      for (const std::string& file : row.documents) TakeReference(row.item, file);
    }));
    const HistoryQuery attachments{
        .package = kNoPackage, .prefix = kAttachmentPrefix, .living = true, .any_order = true};
    return List(attachments, [this](const LoggedVersion& one) {
      VisitReferences(one.payload, std::bind_front(&FileCensusReader::TakeReference, this));
    });
  }

  // A deleted file is known, but it is no example: its row was probably deleted with it.
  void TakeFile(const LoggedVersion& file) {
    if (file.item == DocumentItem(kCanaryFile)) return;
    known_.AddFile(file.item);
    if (file.deleted) return;
    if (known_.IsNamed(file.item)) return known_.Learn(file.item, FilePatterns::Kind::kWithRow);
    if (file.package == kNoPackage) return known_.Learn(file.item, FilePatterns::Kind::kWithoutRow);
    assigned_[file.index] = {file.package, file.item};
    if (assigned_.size() > kAssignedFilesExamined) assigned_.erase(assigned_.begin());
  }

  // Whether all captures had finished their initial sync before this record.
  Result<bool> WasSynced(uint64_t index) const {
    size_t captures = 0, synced = 0;
    const history::ListQuery query{.package = kNoPackage,
                                   .item_prefix = kProgressPrefix,
                                   .as_of = history::AtIndex(index),
                                   .with_payload = true};
    const Status listed = log_->List(query, [&](const history::Version& report) {
      ++captures;
      if (DecodeCaptureReport(report.payload).value_or(CaptureReport{}).until_us != 0) ++synced;
      return Status::Ok();
    });
    if (listed.code() == Code::kCorrupt) return false;  // that is an alarm of its own
    RETURN_IF_ERROR(listed);
    return captures > 1 && synced == captures;
  }

  // Whether a row of its package changed when this file was written.
  Result<bool> CameWithRow(const history::Version& file) const {
    constexpr uint32_t kRowVersions = 8;
    const Result<Document> document = DecodeDocument(file.payload);
    if (!document.ok()) return false;
    const int64_t written_us = AppearedUs(*document);
    const HistoryQuery rows{
        .package = file.package, .prefix = kRowPrefix, .older = true, .older_max = kRowVersions};
    uint64_t newest = 0;
    RETURN_IF_ERROR(List(rows, [&](const LoggedVersion& row) {
      const bool near = row.time_us > written_us - kRowBeforeFileUs &&
                        row.time_us < written_us + kOtherHalfWithinUs;
      if (near) newest = std::max(newest, row.index);
    }));
    return newest == 0 ? Result<bool>(false) : WasSynced(newest);
  }

  // No row names a file that only its path assigns. So the times of the newest ones must show
  // whether such files come with rows. Those of the initial sync show nothing.
  Status LearnAssignedFiles() {
    std::vector<std::string> with_row;
    for (const auto& [index, name] : assigned_) {
      ASSIGN_OR_RETURN(const bool synced, WasSynced(index));
      if (!synced || stop_.stop_requested()) continue;
      const auto read = log_->Get(name.first, name.second, history::AtIndex(index));
      if (read.status().code() == Code::kCorrupt) continue;
      RETURN_IF_ERROR(read.status());
      const std::optional<history::Version>& file = *read;
      if (!file) continue;
      ASSIGN_OR_RETURN(const bool came_with_row, CameWithRow(*file));
      came_with_row ? with_row.push_back(file->item)
                    : known_.Learn(file->item, FilePatterns::Kind::kWithoutRow);
    }
    if (with_row.size() < kBidsForDoubt) return {};  // so few may be chance
    for (const std::string& file : with_row) known_.Learn(file, FilePatterns::Kind::kWithRow);
    return {};
  }

  history::LogReader* const log_;
  const uint64_t as_of_;
  const std::stop_token stop_;
  FileCensus known_;
  std::map<NameId, std::string> named_;                               // some files that rows name
  std::map<uint64_t, std::pair<std::string, std::string>> assigned_;  // package and item, by record
};

}  // namespace

Result<FileCensus> ReadFileCensus(history::LogReader* log, uint64_t as_of,
                                  const std::stop_token& stop) {
  return FileCensusReader(log, as_of, stop).Run();
}

void VisitReferences(std::string_view attachment, const EachReference& each) {
  const Result<Attachment> row = DecodeAttachment(attachment);
  if (!row.ok()) return;
  if (row->document && !row->document->empty()) each(row->row, *row->document);
  if (!row->folder.empty()) each(row->row, row->folder);
}

}  // namespace kembar::agent
