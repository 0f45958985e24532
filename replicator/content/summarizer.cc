// SPDX-License-Identifier: Apache-2.0
#include "replicator/content/summarizer.h"

#include <algorithm>
#include <sstream>
#include <utility>

#include "replicator/base/json.h"
#include "replicator/content/record_or_empty.h"
#include "replicator/log/items.h"
#include "replicator/log/record_time.h"
#include "replicator/schema/items.h"
#include "replicator/schema/other_data.h"

namespace kembar {
namespace {

// The RowPrefix of each table whose rule has the key `unit`. In the log, a rule has one line for
// each key, in alphabetical order, and its values are JSON.
std::set<std::string> TablesWithUnits(const std::string& mapping) {
  std::set<std::string> prefixes;
  std::istringstream lines(mapping);
  nlohmann::json table;
  for (std::string line; std::getline(lines, line);) {
    if (line.starts_with("table = ")) table = ParseJson(line.substr(line.find('=') + 1));
    if (!line.starts_with("unit = ") || line == R"(unit = "")" || !table.is_string()) continue;
    const Result<TableName> name = ParseTableName(table.get<std::string>());
    if (name.ok()) prefixes.insert(RowPrefix(*name));
  }
  return prefixes;
}

}  // namespace

// In a large log, it takes many look-ups to cost as much as a reading of all files.
PackageSummarizer::PackageSummarizer(const Store& store, SummarizerOptions options)
    : store_(store),
      options_(std::move(options)),
      finder_(store, options_.log, options_.as_of,
              std::clamp<uint64_t>(options_.as_of / 64, FileFinder::kLookUpsMax, 10'000)),
      rewrites_(store, options_.log, options_.as_of) {}

Status PackageSummarizer::All(bool with_gone, const SummaryVisitor& each) {
  constexpr size_t kLookUpsOfAll = 100;  // if there are more, all files will be needed anyway
  finder_.set_look_ups(kLookUpsOfAll);
  return Walk({}, with_gone, each).status();
}

Status PackageSummarizer::Named(const PackageNames& names, const SummaryVisitor& each) {
  state_ = {};
  for (const std::string& name : names) {
    if (name.empty() || name == kNoPackage) continue;
    ASSIGN_OR_RETURN(const bool going, Walk(name, /*with_gone=*/true, each));
    if (!going) break;
  }
  return {};
}

// Visits the package `only`, or all if that is empty. Returns false if `each` wants no more.
Result<bool> PackageSummarizer::Walk(const std::string& only, bool with_gone,
                                     const SummaryVisitor& each) {
  PackageSummary summary;
  Status failed;
  const auto finish = [&] {
    if (summary.last_index == 0) return true;
    failed = Finish(&summary);
    return failed.ok() && each(std::exchange(summary, {}));
  };
  bool going = true;
  const auto visit = [&](const ItemVersion& version) {
    if (version.package == kNoPackage) return Visit::kNextPackage;
    if (version.package != summary.package) {
      going = finish();
      if (!going) return Visit::kStop;
      summary = {{}, version.package};
      state_ = {};
    }
    Add(version, &summary);
    return Visit::kNextItem;
  };
  const ItemRange range{.package = only,
                        .as_of = options_.as_of,
                        .attributes = true,
                        .living = true,
                        .all_attributes = with_gone};
  RETURN_IF_ERROR(store_.VisitItems(options_.log, range, visit));
  going = going && finish();
  RETURN_IF_ERROR(failed);
  return going;
}

// Adds the newest version of a living item, or of a package's attribute.
void PackageSummarizer::Add(const ItemVersion& version, PackageSummary* summary) {
  if (version.item == kTitleItem) {
    summary->title = version.title;
    state_.titled_by = version.index;
  } else if (version.item == kValueItem) {
    summary->value = version.value;
  } else if (version.item == kUnitItem) {
    summary->units = {version.unit};
    state_.unit_stated_by = version.index;
  } else if (version.item.starts_with(kAttributeMark)) {  // the newest deletion of some kind
    state_.deletions[version.item] = version.index;
    state_.had_rows = state_.had_rows || version.item != kDeletedOtherItem;
    state_.had_namesake = state_.had_namesake || version.item == kDeletedNamesakeItem;
  } else {
    summary->gone = false;
    summary->captured = summary->captured || version.item.starts_with(kRowPrefix);
    if (!version.unit.empty()) state_.units.insert(version.unit);
    if (IsDocument(version.item)) {
      Need({{.document = IdOfName(version.item), .index = version.index}, version.item});
    } else {
      ++summary->items;
    }
    for (const std::string& document : version.documents) {
      const NameId id = IdOfName(document);
      Need({{.document = id}, document, version.item});
      state_.needs[state_.places.at(id)].named = true;
    }
  }
  if (version.index > summary->last_index) {
    summary->last_index = version.index;
    summary->last_time_us = version.time_us;
  }
}

// A document counts once, with its worst flaw (the later in Flaw). The package's own come before
// the rows. An end that an attachment leads to (`last`) replaces one without, because Describe
// takes the stated name, size and hash from there.
void PackageSummarizer::Need(PackageNeed need) {
  if (need.end.document != 0) {
    const auto [known, is_new] = state_.places.try_emplace(need.end.document, state_.needs.size());
    if (!is_new) {
      FileEnd& end = state_.needs[known->second].end;
      if (need.end.flaw > end.flaw || (end.last == 0 && need.end.last != 0)) end = need.end;
      return;
    }
  }
  state_.needs.push_back(std::move(need));
}

// Finds the documents outside of the package.
Status PackageSummarizer::Finish(PackageSummary* summary) {
  ASSIGN_OR_RETURN(summary->deleted, IsDeleted(*summary));
  if (summary->deleted) {
    ASSIGN_OR_RETURN(summary->regrouped, IsRegrouped(summary->package));
  }
  RETURN_IF_ERROR(FindUnits(summary));
  RETURN_IF_ERROR(FindNamed(summary));
  if (summary->captured) RETURN_IF_ERROR(FollowRows(summary));
  for (const PackageNeed& need : state_.needs) {
    const FileEnd& end = need.end;
    if (end.flaw == Flaw::kNone) {
      summary->sound.push_back(end.index);
      continue;
    }
    summary->flawed.push_back({end.flaw, end.index, end.document, end.last});
    if (options_.marks && IsLack(end.flaw) && end.flaw != Flaw::kNotWhole) {
      ASSIGN_OR_RETURN(summary->flawed.back().mark, MarkOfLack(summary->package, need));
    }
  }
  std::ranges::sort(summary->sound);
  std::vector<NameId>& names = summary->names;
  std::ranges::sort(names);
  names.erase(std::unique(names.begin(), names.end()), names.end());
  names.shrink_to_fit();
  summary->sound.shrink_to_fit();
  ASSIGN_OR_RETURN(summary->predates_loss,
                   MayHaveLostFiles(store_, options_.log, options_.unfinished, summary->package));
  return {};
}

// Deleted: all items are gone, or only files are left of a package that had rows, or its own row is
// deleted. That row has given the package its title, and is a "namesake": its key ends the
// package's name.
Result<bool> PackageSummarizer::IsDeleted(const PackageSummary& summary) const {
  if (summary.gone || (state_.had_rows && !summary.captured && summary.items == 0)) return true;
  if (!state_.had_namesake) return false;
  ASSIGN_OR_RETURN(const Record titled, ReadRecordOrEmpty(store_, options_.log, state_.titled_by));
  if (!IsRowItem(titled.item)) return false;
  if (NameOfDeletion(summary.package, titled.item) != kDeletedNamesakeItem) return false;
  ASSIGN_OR_RETURN(const ItemVersion own,
                   FindItem(store_, options_.log, options_.as_of, summary.package, titled.item));
  return own.kind == RecordKind::kDelete;
}

// The package's own row decides, or else the newest deletion of the most telling kind.
Result<bool> PackageSummarizer::IsRegrouped(const std::string& package) {
  ASSIGN_OR_RETURN(Record row, ReadRecordOrEmpty(store_, options_.log, state_.titled_by));
  const bool titled = IsRowItem(row.item);
  for (const auto name : {kDeletedNamesakeItem, kDeletedRowItem, kDeletedOtherItem}) {
    if (IsRowItem(row.item) || !state_.deletions.contains(name)) continue;
    ASSIGN_OR_RETURN(row,
                     ReadRecordOrEmpty(store_, options_.log, state_.deletions.find(name)->second));
  }
  if (row.item.empty()) return false;
  ASSIGN_OR_RETURN(const ItemVersion last,
                   FindItem(store_, options_.log, options_.as_of, package, row.item));
  if (last.kind != RecordKind::kDelete) return false;
  ASSIGN_OR_RETURN(const Rewrites::Fate fate, rewrites_.FateOf(last));
  // The own row may have changed as it moved. Any other item proves a move only if it is unchanged.
  return titled ? fate != Rewrites::Fate::kDeleted : fate == Rewrites::Fate::kRewritten;
}

// A package belongs to each work unit that one of its rows names. If none does any more, it keeps
// those that they have named last. A table that has lost the key `unit` in the mapping keeps its
// old statements, and these must give nobody access. So only the tables count that have this key,
// and that of the last statement.
Status PackageSummarizer::FindUnits(PackageSummary* summary) {
  if (std::ranges::equal(state_.units, summary->units)) return {};  // all agree with the last one
  ASSIGN_OR_RETURN(const Record last,
                   ReadRecordOrEmpty(store_, options_.log, state_.unit_stated_by));
  if (!IsRowItem(last.item)) return {};
  ASSIGN_OR_RETURN(const auto mapping, NewestMappingText(store_, options_.log, options_.as_of));
  std::set<std::string> tables = TablesWithUnits(mapping);
  tables.insert(RowPrefix(ParseItem(last.item).table));
  std::map<int64_t, std::set<std::string>> by_end;
  ItemVersion newer;
  const auto visit = [&](const ItemVersion& version) {
    const int64_t end_us = newer.item == version.item ? newer.time_us : INT64_MAX;
    newer = version;
    if (version.kind != RecordKind::kPut || version.unit.empty()) return Visit::kNext;
    by_end[end_us].insert(version.unit);
    return Visit::kNextItem;
  };
  for (const std::string& rows : tables)
    RETURN_IF_ERROR(
        store_.VisitItems(options_.log, {summary->package, rows, options_.as_of}, visit));
  if (!by_end.empty()) summary->units.assign_range(by_end.rbegin()->second);
  return {};
}

// Looks for the documents whose paths stand in the package's rows.
Status PackageSummarizer::FindNamed(PackageSummary* summary) {
  for (PackageNeed& need : state_.needs) {
    if (!need.named) continue;
    summary->names.push_back(need.end.document);
    if (need.end.index == 0) {
      ASSIGN_OR_RETURN(need.end.index, finder_.FindDocument(need.item));
    }
    if (need.end.index == 0) {
      need.end.flaw = Flaw::kNoFile;
      continue;
    }
    ASSIGN_OR_RETURN(need.end.flaw, finder_.FlawOfNamed(need.item));
  }
  return {};
}

// Looks for the documents to which the attachments of the package's rows lead.
Status PackageSummarizer::FollowRows(PackageSummary* summary) {
  ASSIGN_OR_RETURN(const FilesOfPackage files, finder_.Follow(summary->package));
  std::vector<NameId>& names = summary->names;
  names.insert(names.end(), files.holders.begin(), files.holders.end());
  names.insert(names.end(), files.names.begin(), files.names.end());
  summary->attachments_to = files.last_index;
  for (const FileEnd& end : files.ends) {
    if (end.document != 0) names.push_back(end.document);
    Need({end});
  }
  // Another rule may have assigned a watched file.
  for (const std::string& item : files.watched) {
    if (!state_.places.contains(IdOfName(item))) summary->unassigned_documents.push_back(item);
  }
  summary->refers =
      !files.ends.empty() ||
      std::ranges::any_of(state_.needs, [](const PackageNeed& need) { return !need.row.empty(); });
  return {};
}

// The id by which a person accepts this lack (PackageInfo::lacks). It includes the index of the
// file's newest version, so a second loss gets a new id. During an initial sync, most documents
// have not come yet. Their ids need no record, which saves the reads of Describe.
Result<NameId> PackageSummarizer::MarkOfLack(const std::string& package, const PackageNeed& need) {
  const FileEnd& end = need.end;
  if (end.document == 0) return end.number.record == 0 ? MarkOfNumber({}, {}) : end.mark;
  if (end.index == 0 && end.item.empty() && (need.item.empty() || IsDocument(need.item))) {
    ASSIGN_OR_RETURN(const uint64_t deletion, finder_.NewestDeletion(end.document));
    if (deletion == 0) return need.item.empty() ? end.mark : MarkOfFile(need.item, 0);
  }
  ASSIGN_OR_RETURN(const NeededDocument lack, Describe(need));
  uint64_t newest = lack.index;  // or the file's deletion
  if (lack.item.empty()) return MarkOfNumber(lack.table, lack.number);
  for (const std::string& place : {package, std::string(kNoPackage)}) {
    const auto version = FindItem(store_, options_.log, options_.as_of, place, lack.item);
    if (version.status().code() != Code::kNotFound) RETURN_IF_ERROR(version.status());
    if (version.ok()) newest = std::max(newest, version->index);
  }
  return MarkOfFile(lack.item, newest);
}

Status PackageSummarizer::ReadAttachmentsOfNeeds() {
  std::set<uint64_t> records;
  for (const PackageNeed& need : state_.needs)
    records.insert({need.end.first, need.end.number.record, need.end.last});
  records.erase(0);
  const std::vector<uint64_t> ascending(std::from_range, records);
  const auto keep = [&](size_t position, const std::string_view* payload) {
    Result<Attachment> read = DecodeAttachment(payload != nullptr ? *payload : "");
    if (read.ok()) state_.attachments[ascending[position]] = *std::move(read);
  };
  return PickPayloads(store_, options_.log, ascending, keep);
}

Result<Attachment> PackageSummarizer::AttachmentAt(uint64_t index) const {
  if (state_.attachments.contains(index)) return state_.attachments.at(index);
  ASSIGN_OR_RETURN(const Record record, ReadRecordOrEmpty(store_, options_.log, index));
  Result<Attachment> attachment = DecodeAttachment(record.payload);
  return attachment.ok() ? std::move(attachment) : Attachment();
}

Result<NeededDocument> PackageSummarizer::Describe(const PackageNeed& need,
                                                   bool first_receipt) const {
  const FileEnd& end = need.end;
  ASSIGN_OR_RETURN(const Attachment first, AttachmentAt(end.first));
  ASSIGN_OR_RETURN(const Attachment holding, AttachmentAt(end.number.record));
  ASSIGN_OR_RETURN(const Attachment last, AttachmentAt(end.last));
  NeededDocument out{.flaw = end.flaw,
                     .item = end.item.empty() ? last.document.value_or(need.item) : end.item,
                     .row = need.item.empty() ? first.row : need.row,
                     .index = end.index,
                     .algorithm = std::string(HashName(last.stated.algorithm)),
                     .name = last.name};
  if (end.number.nth < holding.numbers.size()) {
    out.table = holding.numbers[end.number.nth].table;
    out.number = holding.numbers[end.number.nth].number;
  }
  if (end.flaw == Flaw::kSizeDiffers) out.stated_size = last.stated.size.value_or(0);
  ASSIGN_OR_RETURN(const Record record, ReadRecordOrEmpty(store_, options_.log, end.index));
  out.received_us = RecordTime(record);
  if (const Result<Document> document = DecodeDocument(record.payload); document.ok()) {
    out.received_us = document->ReceivedUs(RecordTime(record));
    out.size = document->size;
    out.sha256 = document->sha256;
    if (first_receipt) RETURN_IF_ERROR(FindFirstReceipt(record, &out));
  }
  return out;
}

// The record of a file that was deleted or replaced, and then restored, has the time of the
// restore. An earlier version with the same content tells when the log first got it.
Status PackageSummarizer::FindFirstReceipt(const Record& newest, NeededDocument* document) const {
  constexpr uint64_t kVersionsSearchedMax = 1'000;
  const ItemQuery query{.package = newest.package,
                        .item_prefix = newest.item,
                        .as_of = newest.index,
                        .versions_max = kVersionsSearchedMax,
                        .brief = true};
  std::vector<uint64_t> puts;
  RETURN_IF_ERROR(ForEachVersion(store_, options_.log, query, [&](const ItemVersion& version) {
    if (version.item != newest.item) return false;  // the shortest name comes first
    if (version.kind == RecordKind::kPut && version.index < newest.index)
      puts.push_back(version.index);
    return true;
  }));
  for (const uint64_t index : puts) {
    ASSIGN_OR_RETURN(const Record record, ReadRecordOrEmpty(store_, options_.log, index));
    const Result<Document> earlier = DecodeDocument(record.payload);
    if (!earlier.ok() || earlier->sha256 != document->sha256) continue;
    document->received_us =
        std::min(document->received_us, earlier->ReceivedUs(RecordTime(record)));
  }
  return {};
}

}  // namespace kembar
