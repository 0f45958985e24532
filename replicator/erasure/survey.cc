// SPDX-License-Identifier: Apache-2.0
#include "replicator/erasure/survey.h"

#include <algorithm>
#include <utility>

#include "replicator/base/config_text.h"
#include "replicator/base/escape.h"
#include "replicator/content/earlier_versions.h"
#include "replicator/content/history.h"
#include "replicator/content/inventory.h"
#include "replicator/health/evidence/archive.h"
#include "replicator/log/items.h"
#include "replicator/schema/attachment.h"
#include "replicator/schema/erasure_order.h"
#include "replicator/schema/incident.h"
#include "replicator/schema/items.h"
#include "replicator/schema/limits.h"
#include "replicator/schema/percent.h"

namespace kembar {
namespace {

constexpr size_t kSurveyedTogether = 256;

// Adds the versions of the items with this prefix that `wanted` accepts.
Status AddVersionsOf(const LogAsOf& log, ItemQuery query,
                     const std::function<bool(const std::string& item)>& wanted,
                     VersionsOfPath* found) {
  query.as_of = log.index;
  query.versions_max = UINT64_MAX;
  query.brief = true;
  std::string package, item;
  // Versions come newest first. This one has superseded the next; 0: the next is its item's newest.
  uint64_t newer = 0;
  return ForEachVersion(log.store, log.log, query, [&](const ItemVersion& version) {
    if (!wanted(version.item)) return true;
    if (version.package != package || version.item != item) newer = 0;
    package = version.package;
    item = version.item;
    if (version.kind == RecordKind::kPut && newer == 0) found->living.push_back(version.index);
    if (version.kind == RecordKind::kPut && newer != 0) {
      found->superseded.push_back({version.index, newer});
    }
    newer = version.index;
    return true;
  });
}

// A very long path has only its hash in the name of its item, so its records must be read.
Status AddLongPathsIn(const LogAsOf& log, const std::string& folder, VersionsOfPath* found) {
  const ItemQuery query{.item_prefix = kDocumentPrefix + std::string("~"),
                        .as_of = log.index,
                        .versions_max = UINT64_MAX};
  std::set<std::string> items;
  RETURN_IF_ERROR(ForEachRecord(log.store, log.log, query, [&](const Record& record) {
    const Result<Document> document = DecodeDocument(record.payload);
    if (document.ok() && document->path.starts_with(folder)) items.insert(record.item);
    return true;
  }));
  if (items.empty()) return {};
  return AddVersionsOf(
      log, query, [&items](const std::string& item) { return items.contains(item); }, found);
}

std::vector<Digest> SurveyedChunksOf(const RecordView& record, const ErasureSurvey& survey) {
  std::vector<Digest> chunks = ChunksNamedBy(record.kind, record.item, record.payload);
  std::erase_if(chunks, [&](const Digest& one) { return !survey.chunks.contains(one); });
  return chunks;
}

// `folder` is an Attachment::folder, and may be empty.
bool HasFileIn(const ErasureSurvey& survey, const std::string& folder) {
  const auto first = survey.files.lower_bound(folder);
  return !folder.empty() && first != survey.files.end() && first->first.starts_with(folder);
}

// Decides whether a row that names a file can do without the file's old versions.
class NeedsOfRows {
 public:
  NeedsOfRows(const LogAsOf& log, const ErasureSurvey& survey) : log_(log), survey_(survey) {}

  void NoteLiving(const ItemVersion& version) {
    if (!survey_.files.contains(version.item)) return;
    uint64_t& newest = living_[version.item];
    newest = std::max(newest, version.index);
  }

  // It can if the file is there, and is what the application says about it.
  Status Check(const Msg& row, const std::string& item, const StatedFile& stated = {}) const {
    const auto file = survey_.files.find(item);
    if (file == survey_.files.end()) return {};
    const std::string path = PlainLine(file->second.path);
    const auto living = living_.find(item);
    if (living == living_.end()) {
      return {Code::kPrecondition, Msg("{} still names the deleted file {}", {row, path}),
              Msg("this may be a lost file: restore it, or remove the row in the application")};
    }
    if (!MarksOf(stated).SayAnything()) return {};
    ASSIGN_OR_RETURN(const Record record, ReadRecord(log_.store, log_.log, living->second));
    ASSIGN_OR_RETURN(const Document document, DecodeDocument(record.payload));
    if (!IsLack(CompareWithStated(document, stated))) return {};
    return {Code::kPrecondition,
            Msg("{} states another size or hash than the file {} has now", {row, path}),
            Msg("an older version may be the right one: restore it")};
  }

  Status CheckAttachment(std::string_view payload, const std::function<Msg(std::string)>& name) {
    ASSIGN_OR_RETURN(const Attachment attachment, DecodeAttachment(payload));
    if (HasFileIn(survey_, attachment.folder)) {
      ASSIGN_OR_RETURN(const auto files,
                       FilesInFolder(log_.store, log_.log, log_.index, attachment.folder));
      for (const auto& file : files) RETURN_IF_ERROR(Check(name(attachment.row), file.first));
    }
    if (!attachment.document) return {};
    return Check(name(attachment.row), *attachment.document, attachment.stated);
  }

 private:
  const LogAsOf& log_;
  const ErasureSurvey& survey_;
  std::map<std::string, uint64_t> living_;  // the newest record of each file that is there
};

Status CheckQuarantinedRecord(uint64_t set, const RecordView& record, const ErasureSurvey& survey,
                              const std::string& id, NeedsOfRows* needs) {
  Msg name = Msg("record {} in quarantine {}", {record.index, set});
  if (record.item == ErasureItem({ErasureAct::kCancelled, id})) {
    return {Code::kPrecondition, Msg("{} cancels this release", {name})};
  }
  if (record.kind != RecordKind::kPut) return {};
  if (!SurveyedChunksOf(record, survey).empty()) {
    return {Code::kPrecondition, Msg("{} has some of the same content", {name}),
            Msg("see: kembarctl quarantine list")};
  }
  for (const std::string_view item : record.documents) {
    RETURN_IF_ERROR(needs->Check(name, std::string(item)));
  }
  if (record.package != kNoPackage || !record.item.starts_with(kAttachmentPrefix)) return {};
  return needs->CheckAttachment(record.payload, [&name](const std::string&) { return name; });
}

// Goes from the rows that name the files back to the rows of packages, one level in each pass.
Status AddPackagesOfAttachments(const LogAsOf& log, const ErasureSurvey& survey,
                                PackageNames* names) {
  const ItemQuery query{.package = kNoPackage,
                        .item_prefix = kAttachmentPrefix,
                        .as_of = log.index,
                        .versions_max = UINT64_MAX};
  std::set<NameId> holders;
  const auto is_on_the_way = [&holders](const AttachmentNumber& one) {
    return holders.contains(HolderOfNumber(one.table, one.number));
  };
  while (true) {
    const size_t known = holders.size();
    RETURN_IF_ERROR(ForEachRecord(log.store, log.log, query, [&](const Record& record) {
      const std::optional<AttachmentName> name = ParseAttachmentItem(record.item);
      const Result<Attachment> row = DecodeAttachment(record.payload);
      if (!name || !row.ok()) return true;  // a deletion
      if (survey.files.contains(row->document.value_or("")) || HasFileIn(survey, row->folder) ||
          std::ranges::any_of(row->numbers, is_on_the_way)) {
        names->insert(row->package);
        if (name->ByNumber()) holders.insert(name->holder);
      }
      return true;
    }));
    if (holders.size() == known) return {};
  }
}

}  // namespace

Result<VersionsOfPath> FindVersionsOfPath(const LogAsOf& log, std::string path) {
  VersionsOfPath found{.is_folder = path.ends_with('/')};
  if (found.is_folder) path.pop_back();
  if (!IsPlainPath(path)) {
    return Status(Code::kInvalid, Msg("{} is not the path of a file or a folder", {Quoted(path)}),
                  Msg("write it from the directory of the documents on, such as 2026/tender.pdf"));
  }
  if (!found.is_folder) {
    const std::string file = DocumentItem(EncodePath(path));
    RETURN_IF_ERROR(AddVersionsOf(
        log, {.item_prefix = file}, [&file](const std::string& item) { return item == file; },
        &found));
    found.is_folder = found.living.empty() && found.superseded.empty();
  }
  if (found.is_folder) {
    RETURN_IF_ERROR(AddVersionsOf(
        log, {.item_prefix = kDocumentPrefix + EncodePath(path) + "/"},
        [](const std::string&) { return true; }, &found));
    RETURN_IF_ERROR(AddLongPathsIn(log, path + "/", &found));
  }
  std::ranges::sort(found.superseded, {}, &VersionsOfPath::Put::index);
  return found;
}

// The visitor runs between two reads, so it may take long.
Status ForEachDocumentOf(const LogAsOf& log, std::span<const uint64_t> puts,
                         const DocumentVisitor& each) {
  while (!puts.empty()) {
    std::vector<std::string> frames;
    size_t bytes = 0;
    const auto keep = [&](uint64_t /*index*/, std::string_view frame) {
      bytes += frames.emplace_back(frame).size();
      return bytes < kDocumentPayloadMax;
    };
    RETURN_IF_ERROR(
        log.store.Pick(log.log, puts.first(std::min(puts.size(), kSurveyedTogether)), keep));
    if (frames.empty()) return {Code::kInternal, Msg("the store gave no record")};
    for (const std::string& frame : frames) {
      ASSIGN_OR_RETURN(const RecordView record, ViewRecord(frame));
      Result<Document> document = DecodeDocument(record.payload);
      if (record.kind != RecordKind::kPut || !IsDocument(record.item) || !document.ok()) {
        return {Code::kPrecondition, Msg("record {} is no version of a file", {record.index})};
      }
      RETURN_IF_ERROR(each(record, *std::move(document)));
    }
    puts = puts.subspan(frames.size());
  }
  return {};
}

Result<ErasureSurvey> SurveyErasure(const LogAsOf& log, std::span<const uint64_t> puts) {
  ErasureSurvey survey;
  std::map<std::pair<std::string, std::string>, std::vector<uint64_t>> by_item;
  RETURN_IF_ERROR(ForEachDocumentOf(log, puts, [&](const RecordView& record, Document document) {
    const std::string package(record.package), item(record.item);
    by_item[{package, item}].push_back(record.index);
    survey.packages.insert(package);
    // People see the name of the item, because that says which file the record is a version of.
    ErasureSurvey::File& file = survey.files[item];
    file.path = DecodePath(item.substr(sizeof kDocumentPrefix - 1)).value_or(document.path);
    ++file.versions;
    file.bytes += document.size;
    for (size_t i = 0; i < document.chunks.size(); ++i) {
      survey.chunks[document.chunks[i]] = document.ChunkBytes(i);
    }
    return Status();
  }));
  for (const auto& [name, indices] : by_item) {
    VersionsOfPath found;
    const std::string& item = name.second;
    RETURN_IF_ERROR(AddVersionsOf(
        log, {.package = name.first, .item_prefix = item},
        [&item](const std::string& one) { return one == item; }, &found));
    // The versions came newest first, and the search needs them ascending.
    std::ranges::reverse(found.superseded);
    for (const uint64_t index : indices) {
      const auto put =
          std::ranges::lower_bound(found.superseded, index, {}, &VersionsOfPath::Put::index);
      if (put == found.superseded.end() || put->index != index) {
        return Status(Code::kPrecondition,
                      Msg("record {} is not a deleted or replaced version of {}",
                          {index, PlainLine(survey.files.at(item).path)}));
      }
      survey.last_superseded_at = std::max(survey.last_superseded_at, put->superseded_at);
    }
  }
  return survey;
}

// Three things can need an old content: a row that names the file, an attachment, and a record in
// quarantine. The first pass also tells `needs` which files still exist, so it must end before any
// check. A quarantined record that the log has too is no obstacle of its own.
Status CheckNobodyNeeds(const LogAsOf& log, const ErasureSurvey& survey, const std::string& id) {
  NeedsOfRows needs(log, survey);
  const auto row_name = [](const std::string& row) { return Msg("the row {}", {PlainLine(row)}); };
  std::map<std::string, std::string> named;  // a row for each file that one names
  RETURN_IF_ERROR(ForEachVersion(log.store, log.log, {.as_of = log.index, .living = true},
                                 [&](const ItemVersion& version) {
                                   if (version.kind != RecordKind::kPut) return true;
                                   needs.NoteLiving(version);
                                   for (const std::string& item : version.documents) {
                                     if (survey.files.contains(item))
                                       named.emplace(item, version.item);
                                   }
                                   return true;
                                 }));
  for (const auto& [item, row] : named) RETURN_IF_ERROR(needs.Check(row_name(row), item));
  Status needed;
  const ItemQuery attachments{
      .package = kNoPackage, .item_prefix = kAttachmentPrefix, .as_of = log.index, .living = true};
  RETURN_IF_ERROR(ForEachRecord(log.store, log.log, attachments, [&](const Record& record) {
    if (record.kind == RecordKind::kPut) needed = needs.CheckAttachment(record.payload, row_name);
    return needed.ok();
  }));
  RETURN_IF_ERROR(needed);
  return ForEachQuarantinedRecord(
      log, [&](uint64_t set, const RecordView& record, std::string_view frame) {
        const Status checked = CheckQuarantinedRecord(set, record, survey, id, &needs);
        return checked.ok() || IsAlsoInLog(log, record.index, frame) ? Status() : checked;
      });
}

Result<std::vector<Digest>> ChunksUnneededOutsideLedger(const LogAsOf& log,
                                                        const ErasureSurvey& survey) {
  std::set<Digest> others;
  for (const auto& [digest, size] : survey.chunks) others.insert(digest);
  RETURN_IF_ERROR(SpareOutsideLedger(log, &others));
  return std::vector<Digest>(others.begin(), others.end());
}

Status CheckNoIncident(const LogAsOf& log) {
  IncidentRegistry incidents;
  const ItemQuery query{.package = kNoPackage, .item_prefix = kIncidentItems, .as_of = log.index};
  RETURN_IF_ERROR(ForEachRecord(log.store, log.log, query, [&incidents](const Record& record) {
    if (record.kind == RecordKind::kPut) {
      incidents.Take(record.item, record.payload, record.index, record.time_us, record.source);
    }
    return true;
  }));
  const std::vector<Incident> open = incidents.Open();
  if (open.empty()) return {};
  return {Code::kPrecondition,
          Msg("incident {} is open, and its recovery may need old versions",
              {PlainLine(open.front().id)}),
          Msg("see: kembarctl incident list")};
}

Status CheckArchivesHold(const LogAsOf& log, uint64_t order_index) {
  std::string behind;
  const ItemQuery query{.package = kNoPackage, .item_prefix = kArchivePrefix, .as_of = log.index};
  RETURN_IF_ERROR(ForEachRecord(log.store, log.log, query, [&](const Record& record) {
    if (record.kind != RecordKind::kPut) return true;
    const ArchiveReport report = DecodeArchiveReport(record.payload);
    if (!report.given_up && report.records < order_index) behind = record.item;
    return behind.empty();
  }));
  if (behind.empty()) return {};
  return {Code::kPrecondition,
          Msg("the archive {} does not hold the order yet",
              {PlainLine(behind.substr(sizeof kArchivePrefix - 1))}),
          Msg("on the server that writes it: sudo kembarctl archive run")};
}

Result<std::vector<ConcernedPackage>> PackagesOfErasure(const LogAsOf& log,
                                                        const ErasureSurvey& survey) {
  PackageNames names(survey.packages.begin(), survey.packages.end());
  const auto is_erased = [&survey](const std::string& item) { return survey.files.contains(item); };
  const ItemQuery all{.as_of = log.index, .versions_max = UINT64_MAX};
  RETURN_IF_ERROR(ForEachVersion(log.store, log.log, all, [&](const ItemVersion& version) {
    if (std::ranges::any_of(version.documents, is_erased)) names.insert(version.package);
    return true;
  }));
  RETURN_IF_ERROR(AddPackagesOfAttachments(log, survey, &names));
  names.erase("");
  std::vector<ConcernedPackage> packages;
  const InventoryScope scope{.log = log.log, .as_of = log.index};
  RETURN_IF_ERROR(ForPackages(log.store, scope, names, [&packages](const PackageInfo& one) {
    packages.push_back({one.package, one.title, one.last_time_us});
    return true;
  }));
  for (ConcernedPackage& one : packages) {
    ASSIGN_OR_RETURN(const auto history,
                     HistoryOfPackage(log.store, log.log, log.index, one.package));
    one.last_time_us = history.last_change_us;
  }
  return packages;
}

}  // namespace kembar
