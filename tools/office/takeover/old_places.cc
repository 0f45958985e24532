// SPDX-License-Identifier: Apache-2.0
#include "tools/office/takeover/old_places.h"

#include <map>
#include <optional>
#include <utility>

#include "replicator/base/json.h"
#include "replicator/log/record.h"
#include "replicator/schema/percent.h"
#include "tools/common/files/tree.h"
#include "tools/common/history/log_reader.h"
#include "tools/common/settings/writer_instance.h"
#include "tools/common/target/database.h"
#include "tools/office/switching/late_data.h"
#include "tools/office/takeover/divergence.h"
#include "tools/restore/plan/document_snapshot.h"
#include "tools/restore/plan/remote_plan.h"
#include "tools/restore/rows/compare.h"

namespace kembar::office {
namespace {

std::string OnThisHost(const std::string& place) { return client::HostName() + ":" + place; }

// Follows the late rows of packages to the rows and files that they name.
class LateOwners {
 public:
  void Take(const mapping::Mapping& mapping, const restore::OtherRow& one) {
    const TableName& root = mapping.RuleTable(*one.table);
    const mapping::RowAttachments found = mapping.attachments().Of(root, *one.row);
    LateRow row{one.item,
                one.package,
                found.holder,
                {},
                mapping.DocumentsOf(root, *one.row),
                Sha256({one.payload}),
                one.logged_package};
    for (const AttachmentNumber& number : found.attachment.numbers)
      row.numbers.push_back(HolderOfNumber(number.table, number.number));
    row.files.push_back(found.attachment.document.value_or(found.attachment.folder));
    rows_.push_back(std::move(row));
  }
  bool IsFull() const { return rows_.size() >= kRowsMax; }

  // A database that was set back has rows in old versions, which are not late. So this drops each
  // row that equals a version which was current between `reached` (a record that the database is
  // known to have had) and `last` (the last one of its writer). Versions come newest first.
  Status ForgetLogged(history::LogReader* log, const Divergence& divergence) {
    if (rows_.empty() || divergence.reached >= divergence.last) return {};
    std::map<std::string, Digest> unknown;
    for (const LateRow& row : rows_) unknown[row.item] = row.sha256;
    std::pair<std::string, std::string> passed;  // the item whose remaining versions are too old
    const history::ListQuery query{.item_prefix = kRowPrefix,
                                   .as_of = history::AtIndex(divergence.last),
                                   .versions_max = history::kAllVersions,
                                   .deleted = true};
    RETURN_IF_ERROR(log->List(query, [&](const history::Version& one) {
      const auto row = unknown.find(one.item);
      if (row == unknown.end() || passed == std::pair(one.package, one.item)) return Status();
      if (one.index <= divergence.reached) passed = {one.package, one.item};
      if (!one.deleted && one.sha256 == row->second) unknown.erase(row);
      return Status();
    }));
    std::erase_if(rows_, [&unknown](const LateRow& row) { return !unknown.contains(row.item); });
    return {};
  }

  // Adds the rows that were taken.
  // A row without a package inherits that of a row which names its number. Such chains come in any
  // order, so this iterates to a fixed point.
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
    for (const LateRow& row : std::exchange(rows_, {})) {
      const bool is_placed = row.package != kNoPackage || row.logged_package.empty();
      find->Add(is_placed ? row.package : row.logged_package, /*is_file=*/false,
                row.item.substr(sizeof kRowPrefix - 1));
    }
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
    Digest sha256;
    std::string logged_package;
  };
  std::vector<LateRow> rows_;
  std::map<NameId, std::string> holders_;
  std::map<std::string, std::string, std::less<>> files_;
};

// The database is examined before the folder, because its late rows tell the packages of late files
// (`owners_`), and its canary tells whether the server is a clone (`is_clone_`).
class Examination {
 public:
  Examination(const client::LogHandle& handle, history::LogReader* log_history,
              const OldPlaces& places)
      : handle_(handle), log_history_(log_history), places_(places) {}

  Result<TakeoverHistory> Run() {
    RETURN_IF_ERROR(Examine(places_.database));
    RETURN_IF_ERROR(Examine(places_.folder));
    if (places_.has_node) RecordQuarantines(handle_, places_.site);
    return std::move(found_);
  }

 private:
  // A place that stays can be examined again, and the person sees the list in any case.
  Status WarnUnlessRequired(Status recorded) const {
    if (recorded.ok() || places_.is_replaced) return recorded;
    handle_.audience()->Warn(recorded.Prepend(Msg("the list of late data is not in the log")));
    return {};
  }

  Status Examine(const OldPlace& place) {
    if (place.source.empty()) return {};
    const bool is_database = &place == &places_.database;
    ASSIGN_OR_RETURN(takeover_history_, ReadTakeoverHistory(handle_));
    ASSIGN_OR_RETURN(instances_, common::ReadWriterInstances(log_history_, place.source));
    RETURN_IF_ERROR(handle_.cluster()->Refresh());
    ASSIGN_OR_RETURN(const restore::PlanRequest now, restore::RequestAtSite(handle_, {}));
    DivergenceEvidence signs{common::InstanceOfThisProcess().machine, place.name, is_database,
                             place.is_writer, now.last};
    const std::string name = is_database ? postgres::KeywordsOf(place.name)["dbname"] : place.name;
    LateFind find{0, place.source, places_.site, OnThisHost(name)};
    const Status compared = is_database ? TryEachLogin(&signs, &find)
                                        : CompareFiles(FindDivergence(instances_, signs), &find);
    const Divergence divergence = FindDivergence(instances_, signs);
    for (const auto& [stopped_at, takeover] : takeover_history_.takeovers) {
      if (places_.site.empty() && stopped_at <= divergence.last) find.site = takeover.from;
    }
    // A database's canary (the row that its agent writes regularly) tells whose copy it is. The
    // folder beside it has the same origin. It is a clone if that origin's writer still records
    // (its records reach the end of the log), and this place is not that writer's.
    if (is_database || places_.database.source.empty()) {
      const bool origin_is_recorded =
          divergence.last == now.last &&
          (signs.canary.index != 0 || takeover_history_.takeovers.empty());
      is_clone_ = origin_is_recorded && !place.is_writer && !places_.is_replaced;
    }
    find.of_clone = is_clone_ && divergence.last == now.last;
    // A database is renamed in one step, so one that still has its name was not set aside.
    const LateFind* earlier = EarlierFind(find, divergence, name, /*given_up=*/false);
    if (earlier == nullptr && is_database)
      earlier = EarlierFind(find, divergence, place.aside, /*given_up=*/true);
    if (!compared.ok()) find.unexamined = compared.what().English();
    if (!compared.ok() && earlier != nullptr) find.packages = earlier->packages;
    if (compared.ok() && find.packages.empty() && earlier == nullptr) return {};
    // `parted_at` is part of the find's item. A repeated examination reuses it, and so replaces its
    // earlier result. A new find must not overwrite another one.
    find.parted_at = earlier != nullptr ? earlier->parted_at : divergence.last;
    if (earlier == nullptr && takeover_history_.finds.contains(find.Item()))
      find.parted_at = now.last;
    found_.finds[find.Item()] = find;
    return WarnUnlessRequired(RecordLateFind(handle_, find, &takeover_history_));
  }

  // The result of an earlier look at the same place, which now lies at `where`.
  const LateFind* EarlierFind(const LateFind& find, const Divergence& divergence,
                              const std::string& where, bool given_up) const {
    const LateFind* newest = nullptr;
    for (const auto& [item, one] : takeover_history_.finds) {
      if (one.source == find.source && (one.site == find.site || one.site.empty()) &&
          one.given_up == given_up && one.parted_at >= divergence.first &&
          one.where.ends_with(":" + where) &&
          (newest == nullptr || one.parted_at > newest->parted_at))
        newest = &one;
    }
    return newest;
  }

  Status TryEachLogin(DivergenceEvidence* signs, LateFind* find) {
    Status compared;
    for (const common::ConnectInside& connect : places_.connects) {
      find->packages.clear();
      owners_ = {};
      compared = CompareRows(connect, signs, find);
      if (compared.ok()) break;
    }
    return compared;
  }

  Status CompareRows(const common::ConnectInside& connect, DivergenceEvidence* signs,
                     LateFind* find) {
    const std::unique_ptr<history::LogReader> reader = log_history_->Strict();
    history::LogReader* const log = reader.get();
    ASSIGN_OR_RETURN(const auto connection, connect());
    ASSIGN_OR_RETURN(signs->canary, common::ReadDatabaseCanary(log, connection.get()));
    const Divergence divergence = FindDivergence(instances_, *signs);
    ASSIGN_OR_RETURN(
        const history::CapturedDatabase captured,
        history::ReadCaptured(log, history::AtIndex(divergence.nearest), find->source));
    ASSIGN_OR_RETURN(const restore::Migration migration, restore::ReadMigration(log, captured));
    ASSIGN_OR_RETURN(const auto mapping, mapping::Mapping::Parse(captured.mapping, find->source));
    RETURN_IF_ERROR(connection->BeginReading());
    Status listed;
    const auto settle = [&] {
      if (listed.ok()) listed = owners_.ForgetLogged(log, divergence);
      owners_.Settle(find);
    };
    const auto take = [&](const restore::OtherRow& one) {
      owners_.Take(mapping, one);
      if (owners_.IsFull()) settle();
    };
    const Result<restore::CompareReport> report = restore::CompareDatabase(
        connection.get(), log, captured, migration, {},
        handle_.audience()->Progress(Msg("The old database, in rows")), take);
    settle();
    return report.ok() ? listed : report.status();
  }

  // The files whose content the log has never had under their path.
  Result<std::set<std::string>> UnknownFiles(const mapping::DocumentsOffice& office) {
    std::vector<std::string> patterns;
    if (office.keys.contains("exclude")) {
      for (const auto& one : ParseJson(office.keys.at("exclude"))) {
        if (one.is_string()) patterns.push_back(one.get<std::string>());
      }
    }
    ASSIGN_OR_RETURN(const auto excluded, mapping::Exclusion::Parse(patterns));
    ASSIGN_OR_RETURN(const files::Tree tree, files::Tree::Open(places_.folder.name));
    const auto skip = [&](const std::string& path) {
      return files::IsOwnFile(path) || path == "lost+found" || excluded.Covers(path) ||
             places_.staying.contains(path);
    };
    files::TreeScan scan = tree.Scan("", {.skip = skip});
    if (!scan.unreadable.empty())
      return Status(Code::kIo, Msg("{} cannot be read", {scan.unreadable.front()}));
    std::map<std::string, std::set<Digest>> of_that_size;
    RETURN_IF_ERROR(
        restore::ForEachFileVersion(log_history_, kDocumentPrefix, [&](const LoggedVersion& one) {
          const Result<Document> document = DecodeDocument(one.payload);
          const auto there = document.ok() ? scan.files.find(document->path) : scan.files.end();
          if (there == scan.files.end() || there->second.size != document->size) return;
          if (files::HasTime(there->second, document->mtime_ns)) {
            scan.files.erase(there);
          } else {
            of_that_size[document->path].insert(document->sha256);
          }
        }));
    std::set<std::string> unknown;
    for (const auto& [path, facts] : scan.files) {
      Document read;
      if (!of_that_size.contains(path) || !files::ReadContent(tree, path, nullptr, &read).ok() ||
          !of_that_size.at(path).contains(read.sha256))
        unknown.insert(path);
    }
    return unknown;
  }

  Status CompareFiles(const Divergence& divergence, LateFind* find) {
    history::LogReader* const log = log_history_;
    const v1::AsOf then = history::AtIndex(divergence.last);
    ASSIGN_OR_RETURN(const auto stored, log->Get(kNoPackage, kOfficePrefix + find->source, then));
    mapping::DocumentsOffice office = mapping::DecodeDocumentsOffice(stored ? stored->payload : "");
    ASSIGN_OR_RETURN(std::set<std::string> paths, UnknownFiles(office));
    // An interrupted run has named its files before it moved them.
    if (const LateFind* const begun =
            EarlierFind(*find, divergence, places_.folder.aside, /*given_up=*/true)) {
      for (const auto& [package, late] : begun->packages) {
        for (const std::string& name : late.names) paths.erase(DecodePath(name).value_or(""));
      }
      found_.finds[begun->Item()] = *begun;
    }
    if (paths.empty()) return {};
    const HistoryQuery mappings{.package = kNoPackage,
                                .prefix = kMappingPrefix + std::string(kDatabaseSources),
                                .as_of = divergence.last,
                                .with_payload = true};
    RETURN_IF_ERROR(log_history_->Versions(mappings, [&office](const LoggedVersion& one) {
      if (office.mapping.empty()) office.mapping = one.payload;
      return true;
    }));
    ASSIGN_OR_RETURN(const auto mapping, mapping::Mapping::Parse(office.mapping, find->source));
    ASSIGN_OR_RETURN(const client::Needs needs, log->NeedsOf(then, {}));
    for (const std::string& path : paths) {
      const std::string item = DocumentItem(EncodePath(path));
      std::optional<std::string> package = owners_.OfFile(item);
      if (!package && needs.documents.contains(item)) package = needs.documents.at(item).package;
      if (!package) package = mapping.PackageOfDocument(path);
      find->Add(package.value_or(kNoPackage), /*is_file=*/true, common::JsonPath(path));
    }
    return {};
  }

  const client::LogHandle& handle_;
  history::LogReader* const log_history_;
  const OldPlaces& places_;
  TakeoverHistory takeover_history_, found_;
  std::vector<common::RecordedWriterInstance> instances_;  // of the source that is examined
  LateOwners owners_;
  bool is_clone_ = false;
};

}  // namespace

Result<TakeoverHistory> ExamineOldPlaces(const client::LogHandle& handle, const OldPlaces& places) {
  ASSIGN_OR_RETURN(auto node, handle.Reader());
  history::LogReader log_history(std::move(node), handle.log(), SkippingDamage());
  return Examination(handle, &log_history, places).Run();
}

Status NoteSetAside(const client::LogHandle& handle, const std::string& source,
                    const std::string& where, TakeoverHistory* found) {
  for (const auto& [item, find] : found->finds) {
    if (find.source != source) continue;
    LateFind moved = find;
    moved.given_up = true;
    moved.where = OnThisHost(where);
    RETURN_IF_ERROR(RecordLateFind(handle, moved, found));
  }
  return {};
}

TakeoverHistory LateAtSite(const client::LogHandle& handle, const std::string& site) {
  Result<TakeoverHistory> history = ReadTakeoverHistory(handle);
  if (!history.ok()) {
    handle.audience()->Warn(history.status());
    return {};
  }
  std::erase_if(history->finds, [&site](const auto& one) { return one.second.site != site; });
  return *std::move(history);
}

}  // namespace kembar::office
