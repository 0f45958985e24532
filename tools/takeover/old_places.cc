// SPDX-License-Identifier: Apache-2.0
#include "tools/takeover/old_places.h"

#include <algorithm>
#include <array>
#include <filesystem>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "replicator/base/json.h"
#include "replicator/log/record.h"
#include "replicator/schema/percent.h"
#include "replicator/schema/writer.h"
#include "tools/documents/tree.h"
#include "tools/documents/weak_hashes.h"
#include "tools/plan/asked_past.h"
#include "tools/switching/late_list.h"
#include "tools/target/database.h"
#include "tools/write_rows/compare.h"

namespace kembar::admin {
namespace {

std::string OnThisHost(const std::string& place) { return client::HostName() + ":" + place; }

// Follows the late rows of packages to the rows and files that they name.
class LateOwners {
 public:
  void Take(const capture::Mapping& mapping, const restore::OtherRow& one) {
    const TableName& root = mapping.RuleTable(*one.table);
    const capture::RowAttachments found = mapping.attachments().Of(root, *one.row);
    LateRow row{one.item, one.package, found.holder, {}, mapping.DocumentsOf(root, *one.row)};
    for (const AttachmentNumber& number : found.attachment.numbers)
      row.numbers.push_back(HolderOfNumber(number.table, number.number));
    row.files.push_back(found.attachment.document.value_or(found.attachment.folder));
    rows_.push_back(std::move(row));
  }
  bool IsFull() const { return rows_.size() >= kRowsMax; }

  // Adds the rows that were taken.
  void Settle(LateFind* find) {
    for (bool grown = true; std::exchange(grown, false);) {
      for (LateRow& row : rows_) {
        if (row.package == kNoPackage && row.holder && holders_.contains(*row.holder))
          row.package = holders_.at(*row.holder);
        if (row.package == kNoPackage) continue;
        for (const NameId number : row.numbers)
          grown = holders_.emplace(number, row.package).second || grown;
        for (const std::string& file : row.files) files_.emplace(file, row.package);
      }
    }
    for (const LateRow& row : std::exchange(rows_, {}))
      find->Add(row.package, /*is_file=*/false, row.item.substr(sizeof kRowPrefix - 1));
  }

  std::optional<std::string> OfFile(const std::string& item) const {
    if (files_.contains(item)) return files_.at(item);
    for (const std::string_view folder : FoldersOfDocument(item)) {
      if (const auto found = files_.find(folder); found != files_.end()) return found->second;
    }
    return std::nullopt;
  }

 private:
  static constexpr size_t kRowsMax = 100'000;  // after a migration, every row may differ
  struct LateRow {
    std::string item, package;
    std::optional<NameId> holder;
    std::vector<NameId> numbers;
    std::vector<std::string> files;
  };
  std::vector<LateRow> rows_;
  std::map<NameId, std::string> holders_;
  std::map<std::string, std::string, std::less<>> files_;
};

class Examination {
 public:
  Examination(const client::LogHandle& handle, AskedPast* past, const OldPlaces& places)
      : handle_(handle), past_(past), places_(places) {}

  Result<TakeoverBook> Run() {
    RETURN_IF_ERROR(Examine(places_.rows_source, /*is_database=*/true));
    RETURN_IF_ERROR(Examine(places_.files_source, /*is_database=*/false));
    RecordQuarantines(handle_, places_.site);
    return std::move(found_);
  }

 private:
  // A place that stays can be examined again, and the person sees the list in any case.
  Status Tell(Status recorded) const {
    if (recorded.ok() || places_.is_replaced) return recorded;
    handle_.audience()->Warn(recorded.Prepend(Msg("the list of late data is not in the log")));
    return {};
  }

  // The record before the claim that has followed the last claim of this place; 0: there is none.
  Result<uint64_t> FindParting(const std::string& source, bool is_database) {
    ASSIGN_OR_RETURN(book_, ReadTakeoverBook(handle_));
    uint64_t next = 1, parted = 0;
    const PastQuery claims{.package = kNoPackage,
                           .prefix = WriterItemName(source, WriterItem::kClaim),
                           .as_of = kNewestRecord,
                           .older = true,
                           .with_payload = true,
                           .strict = true};
    const std::string& place = is_database ? places_.dsn : places_.dir;
    RETURN_IF_ERROR(past_->Versions(claims, [&](const PastVersion& one) {
      const bool is_ours =
          IsSeatAt(DecodeWriterClaim(one.payload).seat, client::HostName(), place, is_database);
      if (is_ours) parted = next - 1;
      next = one.index;
      return !is_ours;
    }));
    return parted;
  }

  // A database with the old name and a later state was restored since, and has nothing late.
  Result<bool> IsRestoredAfter(uint64_t parted) const {
    ASSIGN_OR_RETURN(const auto connection, places_.connect());
    ASSIGN_OR_RETURN(const uint64_t reached, RecordOfCanary(past_->items(), connection.get()));
    return reached > parted;
  }

  Status Examine(const std::string& source, bool is_database) {
    if (source.empty()) return {};
    const Result<uint64_t> parted = FindParting(source, is_database);
    if (parted.status().code() != Code::kCorrupt) RETURN_IF_ERROR(parted.status());
    if (parted.ok() && *parted == 0) return {};
    LateFind find{
        parted.ok() ? *parted : 0, source, places_.site,
        OnThisHost(is_database ? postgres::KeywordsOf(places_.dsn)["dbname"] : places_.dir)};
    for (const auto& [stopped_at, takeover] : book_.takeovers) {
      if (places_.site.empty() && stopped_at <= find.parted_at) find.site = takeover.from;
    }
    const auto earlier = book_.finds.find(find.Item());
    const bool known = earlier != book_.finds.end();
    if (known && earlier->second.given_up && parted.ok()) {
      found_.finds.insert(*earlier);
      return {};
    }
    Status compared = parted.status();
    if (compared.ok() && is_database) {
      const Result<bool> restored = IsRestoredAfter(find.parted_at);
      if (restored.ok() && *restored) return {};
      compared = restored.status();
    }
    if (compared.ok()) compared = is_database ? CompareRows(&find) : CompareFiles(&find);
    if (!compared.ok()) find.unexamined = compared.what().English();
    if (!compared.ok() && known) find.packages = earlier->second.packages;
    found_.finds[find.Item()] = find;
    return Tell(RecordLateFind(handle_, find, &book_));
  }

  Status CompareRows(LateFind* find) {
    restore::LogReader* const log = past_->items();
    ASSIGN_OR_RETURN(const restore::Boundary boundary,
                     restore::FindBoundary(log, restore::AtIndex(find->parted_at), find->source));
    ASSIGN_OR_RETURN(const restore::Captured captured, restore::ReadCaptured(log, boundary));
    ASSIGN_OR_RETURN(const restore::Migration migration, restore::ReadMigration(log, captured));
    ASSIGN_OR_RETURN(const auto mapping, capture::Mapping::Parse(captured.mapping, find->source));
    ASSIGN_OR_RETURN(const auto connection, places_.connect());
    RETURN_IF_ERROR(connection->BeginReading());
    const auto take = [&](const restore::OtherRow& one) {
      owners_.Take(mapping, one);
      if (owners_.IsFull()) owners_.Settle(find);
    };
    const Result<restore::CompareReport> report = restore::CompareDatabase(
        connection.get(), log, captured, migration, {},
        handle_.audience()->Progress(Msg("The old database, in rows")), take);
    owners_.Settle(find);
    return report.status();
  }

  // The files whose content the log has never had under their path.
  Result<std::set<std::string>> UnknownFiles(const capture::DocumentsOffice& office) {
    std::vector<std::string> patterns;
    if (office.keys.contains("exclude")) {
      for (const auto& one : ParseJson(office.keys.at("exclude"))) {
        if (one.is_string()) patterns.push_back(one.get<std::string>());
      }
    }
    ASSIGN_OR_RETURN(const auto excluded, capture::Exclusion::Parse(patterns));
    ASSIGN_OR_RETURN(const documents::Tree tree, documents::Tree::Open(places_.dir));
    const auto skip = [&](const std::string& path) {
      return documents::IsOwnFile(path) || path == "lost+found" || excluded.Covers(path) ||
             places_.staying.contains(path);
    };
    documents::TreeScan scan = tree.Scan("", {.skip = skip});
    if (!scan.unreadable.empty())
      return Status(Code::kIo, Msg("{} cannot be read", {scan.unreadable.front()}));
    std::map<std::string, std::set<Digest>> of_that_size;
    RETURN_IF_ERROR(past_->FileVersions(kDocumentPrefix, [&](const PastVersion& one) {
      const Result<Document> document = DecodeDocument(one.payload);
      const auto there = document.ok() ? scan.files.find(document->path) : scan.files.end();
      if (there == scan.files.end() || there->second.size != document->size) return true;
      if (documents::HasTime(there->second, document->mtime_ns)) {
        scan.files.erase(there);
      } else {
        of_that_size[document->path].insert(document->sha256);
      }
      return true;
    }));
    std::set<std::string> unknown;
    for (const auto& [path, facts] : scan.files) {
      Document read;
      if (!of_that_size.contains(path) ||
          !documents::ReadContent(tree, path, nullptr, &read).ok() ||
          !of_that_size.at(path).contains(read.sha256))
        unknown.insert(path);
    }
    return unknown;
  }

  Status CompareFiles(LateFind* find) {
    restore::LogReader* const log = past_->items();
    const v1::AsOf then = restore::AtIndex(find->parted_at);
    ASSIGN_OR_RETURN(const auto stored, log->Get(kNoPackage, kOfficePrefix + find->source, then));
    capture::DocumentsOffice office = capture::DecodeDocumentsOffice(stored ? stored->payload : "");
    ASSIGN_OR_RETURN(const std::set<std::string> paths, UnknownFiles(office));
    if (paths.empty()) return {};
    const PastQuery mappings{.package = kNoPackage,
                             .prefix = kMappingPrefix + std::string(kDatabaseSources),
                             .as_of = find->parted_at,
                             .with_payload = true};
    RETURN_IF_ERROR(past_->Versions(mappings, [&office](const PastVersion& one) {
      if (office.mapping.empty()) office.mapping = one.payload;
      return true;
    }));
    ASSIGN_OR_RETURN(const auto mapping, capture::Mapping::Parse(office.mapping, find->source));
    ASSIGN_OR_RETURN(const client::Needs needs, log->NeedsOf(then, {}));
    for (const std::string& path : paths) {
      const std::string item = DocumentItem(EncodePath(path));
      std::optional<std::string> package = owners_.OfFile(item);
      if (!package && needs.documents.contains(item)) package = needs.documents.at(item).package;
      if (!package) package = mapping.PackageOfDocument(path);
      find->Add(package.value_or(kNoPackage), /*is_file=*/true, JsonPath(path));
    }
    return {};
  }

  const client::LogHandle& handle_;
  AskedPast* const past_;
  const OldPlaces& places_;
  TakeoverBook book_, found_;
  LateOwners owners_;
};

}  // namespace

bool IsSeatAt(const Seat& seat, const std::string& host, const std::string& place,
              bool is_database) {
  if (seat.host != host) return false;
  if (!is_database)
    return std::filesystem::path(seat.place) / "" == std::filesystem::path(place) / "";
  std::map<std::string, std::string> theirs = postgres::KeywordsOf(seat.place),
                                     ours = postgres::KeywordsOf(place);
  return std::ranges::all_of(std::array{"port", "dbname"}, [&](const char* key) {
    return ours[key].empty() || ours[key] == theirs[key];
  });
}

Result<TakeoverBook> ExamineOldPlaces(const client::LogHandle& handle, const OldPlaces& places) {
  ASSIGN_OR_RETURN(auto node, handle.Reader());
  AskedPast past(handle, std::move(node));
  return Examination(handle, &past, places).Run();
}

Status NoteSetAside(const client::LogHandle& handle, const std::string& source,
                    const std::string& before, const std::string& now, TakeoverBook* found) {
  for (const auto& [item, find] : found->finds) {
    if (find.source != source || find.where != OnThisHost(before)) continue;
    LateFind moved = find;
    moved.given_up = true;
    moved.where = OnThisHost(now);
    return RecordLateFind(handle, moved, found);
  }
  return {};
}

TakeoverBook LateAtSite(const client::LogHandle& handle, const std::string& site) {
  Result<TakeoverBook> book = ReadTakeoverBook(handle);
  if (!book.ok()) {
    handle.audience()->Warn(book.status());
    return {};
  }
  std::erase_if(book->finds, [&site](const auto& one) { return one.second.site != site; });
  return *std::move(book);
}

std::set<std::string> FindNeededFiles(const FilesCopy& files, const std::string& dir) {
  std::set<std::string> needed;
  const Result<documents::Tree> tree = documents::Tree::Open(dir);
  if (!tree.ok()) return needed;
  for (const auto& [path, stated] : files.found.referenced.stated_of_dangling) {
    const auto uses = [all = &stated](HashKind kind) {
      return std::ranges::count(*all, kind, &StatedFile::algorithm) > 0;
    };
    if (!uses(HashKind::kMd5) && !uses(HashKind::kSha1) && !uses(HashKind::kSha256)) continue;
    documents::WeakHashes hashes(uses(HashKind::kMd5), uses(HashKind::kSha1));
    const auto hash = [&hashes](const Digest&, const std::string& bytes) {
      hashes.Update(bytes);
      return Status::Ok();
    };
    Document read;
    if (documents::ReadContent(*tree, path, hash, &read).ok() && hashes.Finish(&read).ok() &&
        MismatchOf(read, stated) == Flaw::kNone)
      needed.insert(path);
  }
  return needed;
}

}  // namespace kembar::admin
