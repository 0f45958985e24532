// SPDX-License-Identifier: Apache-2.0
#include "replicator/content/file_finder.h"

#include <algorithm>
#include <ranges>
#include <tuple>

#include "replicator/content/earlier_versions.h"
#include "replicator/content/record_or_empty.h"
#include "replicator/log/items.h"
#include "replicator/schema/file_fit.h"
#include "replicator/schema/file_walk.h"
#include "replicator/schema/items.h"

namespace kembar {
namespace {

constexpr size_t kPayloadsAtOnce = 1'024;

// Every readable document has a SHA-256, so no marks stand for a record that cannot be read.
FileMarks MarksOfPayload(const std::string_view* payload) {
  if (payload == nullptr) return {};
  const Result<Document> document = DecodeDocument(*payload);
  return document.ok() ? MarksOf(*document) : FileMarks();
}

// Whether an item of "-" begins with `prefix` and is not deleted.
Result<bool> HasLooseItem(const Store& store, const std::string& log, uint64_t as_of,
                          const std::string& prefix) {
  bool found = false;
  const ItemRange range{
      .package = kNoPackage, .item_prefix = prefix, .as_of = as_of, .brief = true, .living = true};
  RETURN_IF_ERROR(store.VisitItems(log, range, [&found](const ItemVersion& /*version*/) {
    found = true;
    return Visit::kStop;
  }));
  return found;
}

// Whether a pattern has put a captured document into a package. Imports put their own there.
Result<bool> HasDocumentAssignedByPath(const Store& store, const std::string& log, uint64_t as_of) {
  bool found = false;
  Status failed;
  const ItemRange range{
      .item_prefix = kDocumentPrefix, .as_of = as_of, .brief = true, .living = true};
  RETURN_IF_ERROR(store.VisitItems(log, range, [&](const ItemVersion& version) {
    if (version.package == kNoPackage) return Visit::kNextPackage;
    const Result<Record> record = ReadRecord(store, log, version.index);
    if (record.status().code() != Code::kCorrupt) failed = record.status();
    found = record.ok() && record->source.starts_with(kDocumentsSources);
    return found || !failed.ok() ? Visit::kStop : Visit::kNextPackage;
  }));
  RETURN_IF_ERROR(failed);
  return found;
}

}  // namespace

Result<std::string> NewestMappingText(const Store& store, const std::string& log, uint64_t as_of) {
  uint64_t newest = 0;
  const ItemRange range{
      .package = kNoPackage, .item_prefix = kMappingPrefix, .as_of = as_of, .brief = true};
  RETURN_IF_ERROR(store.VisitItems(log, range, [&newest](const ItemVersion& version) {
    if (version.kind == RecordKind::kPut) newest = std::max(newest, version.index);
    return Visit::kNextItem;
  }));
  ASSIGN_OR_RETURN(Record record, ReadRecordOrEmpty(store, log, newest));
  return std::move(record.payload);
}

Status PickPayloads(const Store& store, const std::string& log, std::span<const uint64_t> indices,
                    const EachPayload& each) {
  for (size_t next = 0; next < indices.size();) {
    const size_t end = std::min(next + kPayloadsAtOnce, indices.size());
    const auto give = [&](uint64_t /*index*/, std::string_view frame) {
      const Result<RecordView> record = ViewRecord(frame);
      each(next++, record.ok() ? &record->payload : nullptr);
      return true;
    };
    const Status read = store.Pick(log, indices.subspan(next, end - next), give);
    if (read.code() != Code::kCorrupt) RETURN_IF_ERROR(read);
    // Pick stops at a damaged record. The rest of this group is read one by one.
    for (; next < end; ++next) {
      ASSIGN_OR_RETURN(const Record record, ReadRecordOrEmpty(store, log, indices[next]));
      const std::string_view payload = record.payload;
      each(next, payload.empty() ? nullptr : &payload);
    }
  }
  return {};
}

// Sorts `listed` by record.
Status FileFinder::ReadPayloads(std::vector<Listed>* listed, const EachPayload& each) const {
  std::ranges::sort(*listed, {}, &Listed::record);
  std::vector<uint64_t> indices(std::from_range, std::views::transform(*listed, &Listed::record));
  return PickPayloads(store_, log_, indices, each);
}

// A step keeps ids instead of names, so that those of a whole log fit into memory. Until all is
// read, `items_` keeps the names too, because a look-up in the index needs them.
void FileFinder::AddSteps(const Listed& listed, const std::string_view* payload,
                          std::deque<Step>* steps) {
  const auto add = [&](Step::Kind kind, NameId target) -> Step& {
    return steps->emplace_back(
        Step{.holder = listed.id, .record = listed.record, .target = target, .kind = kind});
  };
  const Result<Attachment> read = DecodeAttachment(payload != nullptr ? *payload : "");
  if (!read.ok()) {
    add(Step::kUnreadable, 0);
    return;
  }
  uint32_t nth = 0;
  for (const AttachmentNumber& one : read->numbers) {
    const Step::Kind kind = one.optional ? Step::kOptionalNumber : Step::kNumber;
    Step& step = add(kind, HolderOfNumber(one.table, one.number));
    step.nth = nth++;
    step.mark = MarkOfNumber(one.table, one.number);
  }
  for (const AttachmentNumber& one : read->watched.numbers) {
    add(Step::kWatchedNumber, HolderOfNumber(one.table, one.number));
  }
  for (const std::string& item : read->watched.documents) {
    if (!IsDocument(item)) continue;
    const NameId id = add(Step::kWatchedFile, IdOfName(item)).target;
    if (!read_all_) items_.try_emplace(id, item);
  }
  if (!read->folder.empty()) {
    folders_.try_emplace(add(Step::kFolder, IdOfName(read->folder)).target, read->folder);
  } else if (!read->document) {
    if (nth == 0) add(Step::kNothing, 0);
  } else if (read->document->empty()) {
    add(Step::kNoPath, 0);
  } else {
    const NameId id = IdOfName(*read->document);
    Step& step = add(Step::kFile, id);
    step.stated = MarksOf(read->stated);
    step.mark = MarkOfFile(*read->document, 0);
    if (!read_all_) items_.try_emplace(id, *read->document);
  }
}

Status FileFinder::ReadSteps(const std::string& prefix, std::deque<Step>* steps) {
  std::vector<Listed> listed;
  const ItemRange range{
      .package = kNoPackage, .item_prefix = prefix, .as_of = as_of_, .brief = true, .living = true};
  RETURN_IF_ERROR(store_.VisitItems(log_, range, [&listed](const ItemVersion& version) {
    const std::optional<AttachmentName> name = ParseAttachmentItem(version.item);
    if (name) listed.push_back({version.index, name->holder});
    return Visit::kNextItem;
  }));
  return ReadPayloads(&listed, [&](size_t position, const std::string_view* payload) {
    AddSteps(listed[position], payload, steps);
  });
}

Status FileFinder::ListDocuments(std::vector<Listed>* listed) const {
  const ItemRange range{
      .item_prefix = kDocumentPrefix, .as_of = as_of_, .brief = true, .living = true};
  return store_.VisitItems(log_, range, [listed](const ItemVersion& version) {
    listed->push_back({version.index, IdOfName(version.item)});
    return Visit::kNextItem;
  });
}

Status FileFinder::ReadAll() {
  read_all_ = true;
  items_ = {};
  RETURN_IF_ERROR(ReadSteps(kAttachmentPrefix, &all_steps_));
  std::sort(all_steps_.begin(), all_steps_.end(), [](const Step& a, const Step& b) {
    return std::tie(a.holder, a.record, a.nth, a.kind) <
           std::tie(b.holder, b.record, b.nth, b.kind);
  });
  std::vector<Listed> listed;
  RETURN_IF_ERROR(ListDocuments(&listed));
  all_documents_.reserve(listed.size());
  // "Marks" are a file's size and hashes, for a comparison with what its row states. If no row
  // states anything, only the empty files are worth decoding (Flaw::kEmptied). Their payload has
  // the hash of no bytes.
  const bool stated =
      std::ranges::any_of(all_steps_, [](const Step& step) { return step.stated.SayAnything(); });
  const std::string of_nothing = ToHex(Sha256({std::string_view()}));
  const auto add = [&](size_t position, const std::string_view* payload) {
    if (!stated && payload != nullptr && payload->find(of_nothing) == payload->npos)
      payload = nullptr;
    all_documents_.push_back(
        {listed[position].id, listed[position].record, MarksOfPayload(payload)});
  };
  RETURN_IF_ERROR(ReadPayloads(&listed, add));
  std::ranges::sort(all_documents_, [](const Found& a, const Found& b) {
    return std::tie(a.id, b.index) < std::tie(b.id, a.index);
  });
  return {};
}

Status FileFinder::CountLookUp() { return read_all_ || look_ups_-- > 0 ? Status() : ReadAll(); }

Result<std::vector<FileFinder::Step>> FileFinder::StepsOf(NameId holder) {
  RETURN_IF_ERROR(CountLookUp());
  if (read_all_) {
    return std::vector<Step>(std::ranges::lower_bound(all_steps_, holder, {}, &Step::holder),
                             std::ranges::upper_bound(all_steps_, holder, {}, &Step::holder));
  }
  std::deque<Step> steps;
  RETURN_IF_ERROR(ReadSteps(AttachmentsOf(holder), &steps));
  return std::vector<Step>(steps.begin(), steps.end());
}

Result<FileFinder::Found> FileFinder::Find(NameId id, bool with_marks) {
  RETURN_IF_ERROR(CountLookUp());
  if (read_all_) {
    const auto at = std::ranges::lower_bound(all_documents_, id, {}, &Found::id);
    return at != all_documents_.end() && at->id == id ? *at : Found();
  }
  Found found{.id = id};
  const ItemRange range{.item_prefix = items_.at(id), .as_of = as_of_, .brief = true};
  RETURN_IF_ERROR(store_.VisitItems(log_, range, [&](const ItemVersion& version) {
    if (version.item == range.item_prefix && version.kind == RecordKind::kPut) {
      found.index = std::max(found.index, version.index);
    }
    return Visit::kNextPackage;  // the shortest name comes first
  }));
  if (found.index == 0 || !with_marks) return found;
  ASSIGN_OR_RETURN(const Record record, ReadRecordOrEmpty(store_, log_, found.index));
  const std::string_view payload = record.payload;
  found.marks = MarksOfPayload(&payload);
  return found;
}

Result<uint64_t> FileFinder::FindDocument(const std::string& item) {
  if (!IsDocument(item)) return uint64_t{0};
  const NameId id = IdOfName(item);
  if (!read_all_) items_.try_emplace(id, item);
  ASSIGN_OR_RETURN(const Found found, Find(id, false));
  return found.index;
}

Result<Flaw> FileFinder::FlawOf(const Found& found, const StatedMarks& stated) const {
  if (found.index == 0) return Flaw::kNoFile;
  // The record cannot be read, or ReadAll has had no reason to decode it.
  if (found.marks.hashes.back() == 0) return stated.SayAnything() ? Flaw::kNotWhole : Flaw::kNone;
  bool had_content = false;
  if (found.marks.size == 0) {
    ASSIGN_OR_RETURN(const Record record, ReadRecord(store_, log_, found.index));
    ASSIGN_OR_RETURN(had_content, HadContent(store_, log_, found.index, record.item));
  }
  return FitToRow(found.marks, had_content, stated);
}

Result<Flaw> FileFinder::FlawOfNamed(const std::string& item) {
  const NameId id = IdOfName(item);
  if (!read_all_) items_.try_emplace(id, item);
  ASSIGN_OR_RETURN(const Found found, Find(id, true));
  return FlawOf(found, {});
}

Status FileFinder::EndInFolder(const Step& step, bool optional, FileEnd way,
                               FilesOfPackage* files) {
  const std::string folder = folders_.at(step.target);
  files->names.push_back(step.target);
  ASSIGN_OR_RETURN(auto inside,
                   FilesInFolder(store_, log_, as_of_, folder, step.record, step.target));
  if (inside.empty() && !optional) inside[folder] = 0;
  way.last = step.record;
  for (const auto& [item, index] : inside) {
    way.item = item;
    way.document = IdOfName(item);
    way.index = index;
    ASSIGN_OR_RETURN(way.flaw, index == 0 ? Result<Flaw>(Flaw::kNoFile) : FlawOfNamed(item));
    files->ends.push_back(way);
  }
  return {};
}

Result<uint64_t> FileFinder::NewestDeletion(NameId id) {
  std::unordered_map<NameId, uint64_t> read;
  if (!all_deletions_) {
    const ItemRange range{
        .item_prefix = read_all_ ? kDocumentPrefix : items_.at(id), .as_of = as_of_, .brief = true};
    RETURN_IF_ERROR(store_.VisitItems(log_, range, [&read](const ItemVersion& version) {
      if (version.kind == RecordKind::kDelete) {
        uint64_t& newest = read[IdOfName(version.item)];
        newest = std::max(newest, version.index);
      }
      return Visit::kNextItem;
    }));
    if (!read_all_) return read[id];
    all_deletions_ = std::move(read);
  }
  const auto found = all_deletions_->find(id);
  return found == all_deletions_->end() ? 0 : found->second;
}

Result<std::vector<AbsentFile>> FileFinder::AbsentFiles() {
  std::vector<AbsentFile> absent;
  ASSIGN_OR_RETURN(const std::string mapping, NewestMappingText(store_, log_, as_of_));
  const bool has_paths = MappingHasRule(mapping, "document_column");
  if (!has_paths && !MappingHasRule(mapping, "files")) return absent;
  if (!read_all_) RETURN_IF_ERROR(ReadAll());
  const auto lacks = [this](NameId id) {
    return !std::ranges::binary_search(all_documents_, id, {}, &Found::id);
  };
  std::vector<Listed> rows_of_files;  // read together, because an initial sync lacks all files
  for (const Step& step : all_steps_) {
    if (step.kind == Step::kFolder) {
      ASSIGN_OR_RETURN(
          const auto inside,
          FilesInFolder(store_, log_, as_of_, folders_.at(step.target), step.record, step.target));
      for (const auto& [item, index] : inside) {
        if (index == 0) absent.push_back({item, step.record});
      }
    } else if (step.kind == Step::kFile && lacks(step.target)) {
      rows_of_files.push_back({step.record});
    }
  }
  Status decoded;
  const auto add = [&](size_t position, const std::string_view* payload) {
    const Result<Attachment> row = DecodeAttachment(payload != nullptr ? *payload : "");
    if (row.ok()) absent.push_back({row->document.value_or(""), rows_of_files[position].record});
    if (!row.ok()) decoded = row.status();
  };
  RETURN_IF_ERROR(ReadPayloads(&rows_of_files, add));
  RETURN_IF_ERROR(decoded);
  if (has_paths) {
    const ItemRange rows{
        .package = kNoPackage, .item_prefix = kRowPrefix, .as_of = as_of_, .living = true};
    RETURN_IF_ERROR(store_.VisitItems(log_, rows, [&](const ItemVersion& row) {
      for (const std::string& item : row.documents) {
        if (lacks(IdOfName(item))) absent.push_back({item, row.index});
      }
      return Visit::kNextItem;
    }));
  }
  for (AbsentFile& one : absent) {
    ASSIGN_OR_RETURN(one.deletion, NewestDeletion(IdOfName(one.item)));
  }
  return absent;
}

// Lists the files to which a watched step leads. A deleted file counts only if it was deleted after
// the row began to name it.
Status FileFinder::Watch(const Step& step, FilesOfPackage* files) {
  std::vector<Step> lasts = {step};
  if (step.kind == Step::kWatchedNumber) {
    files->names.push_back(step.target);
    ASSIGN_OR_RETURN(lasts, StepsOf(step.target));
  }
  for (const Step& last : lasts) {
    files->names.push_back(last.target);
    if (last.kind == Step::kFolder) {
      ASSIGN_OR_RETURN(
          const auto inside,
          FilesInFolder(store_, log_, as_of_, folders_.at(last.target), step.record, step.target));
      for (const auto& file : inside) files->watched.insert(file.first);
    }
    if (last.kind != Step::kFile && last.kind != Step::kWatchedFile) continue;
    ASSIGN_OR_RETURN(Found found, Find(last.target, false));
    if (found.index == 0) {
      ASSIGN_OR_RETURN(found.index, NewestDeletion(last.target));
      if (found.index == 0) continue;
      ASSIGN_OR_RETURN(const uint64_t since, NamedSince(store_, log_, step.record, step.target));
      if (found.index < since) continue;
    }
    const Result<Record> record = ReadRecord(store_, log_, found.index);
    if (record.status().code() != Code::kCorrupt) RETURN_IF_ERROR(record.status());
    files->watched.insert(record.ok() ? record->item : kDocumentPrefix + std::string("?"));
  }
  return {};
}

// `step` is kFile, kNoPath or kUnreadable.
Result<FileEnd> FileFinder::EndAt(const Step& step, FileEnd way) {
  way.last = step.record;
  way.flaw = step.kind == Step::kUnreadable ? Flaw::kNotWhole : Flaw::kNoFile;
  if (step.kind != Step::kFile) return way;
  way.document = step.target;
  way.mark = step.mark;
  ASSIGN_OR_RETURN(const Found found, Find(step.target, true));
  way.index = found.index;
  ASSIGN_OR_RETURN(way.flaw, FlawOf(found, step.stated));
  return way;
}

// A breadth-first search from the package's holder (file_walk.h). `read` fetches the steps of one
// level. `take` continues a way at a number, or ends it at a file or a folder.
Result<FilesOfPackage> FileFinder::Follow(const std::string& package) {
  FilesOfPackage files{.holders = {HolderOfPackage(package)}};
  if (!has_attachments_) {
    ASSIGN_OR_RETURN(has_attachments_, HasLooseItem(store_, log_, as_of_, kAttachmentPrefix));
  }
  if (!*has_attachments_) return files;
  const NameId start = files.holders.front();
  FileWalk<FileEnd> walk;
  const auto take = [&](const Step& step, FileWalk<FileEnd>::Asker at) -> Status {
    files.last_index = std::max(files.last_index, step.record);
    if (step.holder == start) at.way.first = step.record;
    if (step.kind == Step::kFolder) return EndInFolder(step, at.optional, at.way, &files);
    if (step.kind == Step::kWatchedNumber || step.kind == Step::kWatchedFile)
      return Watch(step, &files);
    if (step.kind == Step::kNumber || step.kind == Step::kOptionalNumber) {
      const FileEnd way{
          .first = at.way.first, .number = {step.record, step.nth}, .mark = step.mark};
      walk.Ask(start, step.target, {way, step.kind == Step::kOptionalNumber});
    } else if (step.kind != Step::kNothing) {
      ASSIGN_OR_RETURN(files.ends.emplace_back(), EndAt(step, at.way));
    }
    return {};
  };
  const auto read = [&](const std::vector<NameId>& holders) -> Status {
    for (const NameId holder : holders) {
      if (holder != start) files.holders.push_back(holder);
      ASSIGN_OR_RETURN(const std::vector<Step> steps, StepsOf(holder));
      for (const Step& step : steps) {
        for (const auto& asker : walk.Answer(holder)) RETURN_IF_ERROR(take(step, asker));
      }
    }
    return {};
  };
  walk.Ask(start, start, {.way = {}, .optional = true});
  RETURN_IF_ERROR(walk.Run(
      read, [&files](const FileEnd& way) { files.ends.emplace_back(way).flaw = Flaw::kNoRow; }));
  return files;
}

Result<Assignment> AssignmentOfLog(const Store& store, const std::string& log, uint64_t as_of) {
  ASSIGN_OR_RETURN(const std::string mapping, NewestMappingText(store, log, as_of));
  const Assignment assignment = AssignmentOfMapping(mapping);
  if (assignment == Assignment::kByRows) return assignment;
  // The source of documents may have a mapping of its own, which the log does not hold.
  ASSIGN_OR_RETURN(const bool by_path, HasDocumentAssignedByPath(store, log, as_of));
  if (by_path) return Assignment::kByPath;
  // The mapping's way of assigning matters only if a folder is captured at all.
  for (const std::string& prefix :
       {kProgressPrefix + std::string(kDocumentsSources), std::string(kDocumentPrefix)}) {
    ASSIGN_OR_RETURN(const bool captured, HasLooseItem(store, log, as_of, prefix));
    if (captured) return assignment;
  }
  return Assignment::kNotNeeded;
}

Result<bool> HasDoubtfulFiles(const Store& store, const std::string& log, uint64_t as_of) {
  ASSIGN_OR_RETURN(const std::string mapping, NewestMappingText(store, log, as_of));
  return mapping.find(kDoubtfulFiles) != std::string::npos;
}

Result<bool> PathsMayAssign(const Store& store, const std::string& log, uint64_t as_of) {
  ASSIGN_OR_RETURN(const std::string mapping, NewestMappingText(store, log, as_of));
  if (AssignmentOfMapping(mapping) != Assignment::kByRows || MappingHasRule(mapping, "document"))
    return true;
  return HasDocumentAssignedByPath(store, log, as_of);
}

}  // namespace kembar
