// SPDX-License-Identifier: Apache-2.0
#include "tools/restore/changes/undo_files.h"

#include <algorithm>
#include <tuple>

#include "replicator/log/record.h"
#include "tools/common/client/erased_contents.h"
#include "tools/common/files/suspects.h"
#include "tools/common/history/log_reader.h"
#include "tools/common/target/folder.h"
#include "tools/restore/repair/deletion.h"

namespace kembar::changes {
namespace {

using restore::ItemVersions;
using FileState = FileOfRow::State;

const Version* VersionAt(const ItemVersions& versions, uint64_t index) {
  const auto found =
      std::ranges::find_if(versions, [index](const Version& one) { return one.index <= index; });
  return found == versions.end() ? nullptr : &*found;
}

bool LeadAlike(const Attachment& a, const Attachment& b) {
  return std::tie(a.row, a.document, a.folder, a.stated) ==
         std::tie(b.row, b.document, b.folder, b.stated);
}

// The rows that had one number at a boundary.
struct RowsOfNumber {
  std::vector<Attachment> rows;  // without those that have got another file since
  std::string foreign_path;      // all were deleted, and another row leads to this now
};

// Rows often name a file by a number, which is the key of a row in a table of files. `items` are
// all rows that have ever had one number. The application may reuse it after a deletion, and a row
// that comes back must not lead to somebody else's file.
Result<RowsOfNumber> ReadNumberAt(const std::map<std::string, ItemVersions>& items,
                                  uint64_t boundary) {
  RowsOfNumber found;
  bool had_rows = false, lives_on = false;
  for (const auto& [item, versions] : items) {
    const Version* const put = VersionAt(versions, boundary);
    std::optional<Attachment> then, now;
    if (put != nullptr && !put->deleted) {
      ASSIGN_OR_RETURN(then, DecodeAttachment(put->payload).Prepend(put->Which()));
    }
    if (!versions[0].deleted) {
      ASSIGN_OR_RETURN(now, DecodeAttachment(versions[0].payload).Prepend(versions[0].Which()));
    }
    const bool same = then && now && LeadAlike(*then, *now);
    if (now && !same) {
      const std::string file = now->document.value_or(now->folder);
      found.foreign_path = file.empty() ? now->row : files::PathOfItem(file);
    }
    if (!then) continue;
    had_rows = true;
    lives_on = lives_on || same || std::ranges::none_of(versions, [boundary](const Version& one) {
                 return one.deleted && one.index > boundary;
               });
    if (same || !now) found.rows.push_back(*std::move(then));
  }
  if (!had_rows || lives_on) found.foreign_path.clear();
  return found;
}

// Until when the row had this path. The rows of a change may reach the log long after the files
// that were written after it, so the period ends before the first version with a later time.
restore::HeldUntil HeldBefore(const ItemVersions& versions, const RowOrigin& origin) {
  restore::HeldUntil held{origin.before, origin.changed_us};
  for (const Version& one : versions) {
    if (one.time_us > held.time_us) held.index = std::min(held.index, one.index - 1);
  }
  return held;
}

// A file that was written just before the change may be recorded after it. But an old mtime alone
// proves nothing, because a copy keeps it.
Transit TransitOf(const ItemVersions& versions, const restore::HeldUntil& held) {
  Transit transit{.as_of = held.index, .last_row_us = held.time_us};
  for (const Version& one : versions) {
    if (one.deleted || one.index <= transit.as_of) continue;
    const Result<Document> document = DecodeDocument(one.payload);
    if (!document.ok()) continue;  // ChooseDocument takes it for no content
    const int64_t written_us = document->mtime_ns / 1'000;
    if (written_us <= held.time_us && held.time_us - written_us < restore::kDeletionGapUs)
      transit.as_of = one.index;
  }
  return transit;
}

}  // namespace

std::optional<RowWithFiles> FilesNamedBy(const mapping::Mapping& mapping,
                                         const capture::TableShape& table, const capture::Row& row,
                                         const RowOrigin& origin) {
  const TableName& name = mapping.RuleTable(table);
  mapping::RowAttachments attached = mapping.attachments().Of(name, row);
  RowWithFiles found{.origin = &origin,
                     .names = std::move(attached.attachment),
                     .documents = mapping.DocumentsOf(name, row),
                     .own_number = attached.holder,
                     .is_package = mapping.FindPackage(name) != nullptr &&
                                   !mapping.documents().empty() && origin.package != kNoPackage};
  if (found.names.numbers.empty() && found.documents.empty() && !found.own_number &&
      !found.names.document && found.names.folder.empty() && !found.is_package)
    return std::nullopt;
  return found;
}

void UndoFiles::OpenFolder() {
  if (tree_) return;
  const Status usable = folder_.dir.empty()
                            ? Status(Code::kNotFound, folder_.unknown)
                            : common::InspectFolderToRepair(log_, folder_.dir).status();
  tree_.emplace(usable.ok() ? files::Tree::Open(folder_.dir) : Result<files::Tree>(usable));
}

const files::Tree* UndoFiles::Folder() {
  OpenFolder();
  return tree_ && tree_->ok() ? &**tree_ : nullptr;
}

Status UndoFiles::CheckFolder() {
  if (!folder_.named) return {};
  OpenFolder();
  return tree_->status();
}

void UndoFiles::ForgetLog() {
  numbers_.clear();
  documents_.clear();
  packages_.clear();
  chosen_.clear();
  files_.clear();
}

// A name that ends with a slash stands for all items below it. All begin with `family`.
Status UndoFiles::Read(const std::string& package, const std::string& family,
                       std::set<std::string> names, ItemsByPrefix* known) {
  constexpr size_t kNamesAskedMax = 100;  // for more, one listing is faster
  std::erase_if(names, [known](const std::string& one) { return !known->try_emplace(one).second; });
  const bool many = names.size() > kNamesAskedMax;
  for (const std::string& prefix : many ? std::set{family} : names) {
    const auto take = [&](const Version& one) {
      for (size_t end = 1; end <= one.item.size(); ++end) {
        if (end < one.item.size() && one.item[end - 1] != '/') continue;
        const std::string name = one.item.substr(0, end);
        if (many ? names.contains(name) : name == prefix) (*known)[name][one.item].push_back(one);
      }
      return Status();
    };
    RETURN_IF_ERROR(log_->List({.package = package,
                                .item_prefix = prefix,
                                .versions_max = history::kAllVersions,
                                .with_payload = true,
                                .deleted = true},
                               take));
  }
  for (const std::string& name : names) {
    for (auto& [item, versions] : known->at(name))
      std::ranges::sort(versions, std::greater{}, &Version::index);
  }
  return {};
}

// Each round goes one step from a number to the rows that had it.
Status UndoFiles::FollowNumbers(const std::set<NameId>& taken, std::vector<RowWithFiles>* rows,
                                std::vector<std::vector<Lead>>* leads) {
  std::set<std::pair<size_t, NameId>> seen;
  std::vector<std::pair<size_t, NameId>> next;
  const auto follow = [&](size_t at, const Attachment& row) {
    if (row.document && !row.document->empty()) (*leads)[at].push_back({*row.document, row.stated});
    if (!row.folder.empty()) (*leads)[at].push_back({row.folder});
    for (const AttachmentNumber& one : row.numbers) {
      const NameId number = HolderOfNumber(one.table, one.number);
      if (taken.contains(number)) (*rows)[at].foreign_path = one.table + " " + one.number;
      if (seen.emplace(at, number).second) next.emplace_back(at, number);
    }
  };
  for (size_t at = 0; at < rows->size(); ++at) {
    const RowWithFiles& row = (*rows)[at];
    if (row.own_number && seen.emplace(at, *row.own_number).second)
      next.emplace_back(at, *row.own_number);
    follow(at, row.names);
  }
  while (!next.empty()) {
    std::set<std::string> names;
    for (const auto& one : next) names.insert(AttachmentsOf(one.second));
    RETURN_IF_ERROR(Read(kNoPackage, kAttachmentPrefix, std::move(names), &numbers_));
    for (const auto& [at, number] : std::exchange(next, {})) {
      RowWithFiles& row = (*rows)[at];
      ASSIGN_OR_RETURN(const RowsOfNumber found,
                       ReadNumberAt(numbers_.at(AttachmentsOf(number)), row.origin->before));
      if (!found.foreign_path.empty()) row.foreign_path = found.foreign_path;
      // A row's own number is only checked for reuse. Its files are in `row.names` already.
      if (number == row.own_number || !found.foreign_path.empty()) continue;
      for (const Attachment& one : found.rows) follow(at, one);
    }
  }
  return {};
}

// Such a path has the package's key in it. So a newer file there is still that package's own.
Result<std::vector<UndoFiles::Lead>> UndoFiles::LeadsOfPackage(const mapping::Mapping& mapping,
                                                               const std::string& package) {
  const auto [known, is_new] = packages_.try_emplace(package);
  std::vector<Lead>& leads = known->second;
  const auto take = [&](const Version& one) {
    if (mapping.PackageOfDocument(files::PathOfItem(one.item)) == package)
      leads.push_back({.name = one.item, .binds = false});
    return Status();
  };
  if (is_new) {
    RETURN_IF_ERROR(
        log_->List({.package = package, .item_prefix = kDocumentPrefix, .deleted = true}, take));
  }
  return leads;
}

FileOfRow* UndoFiles::FileAt(const std::string& item, const ItemVersions& versions,
                             const Lead& lead, const RowOrigin& origin) {
  const auto [known, is_new] = files_.try_emplace({item, origin.before});
  FileOfRow& file = known->second;
  if (!is_new) return &file;
  file = {origin.package, files::PathOfItem(item), origin.changed_us};
  const restore::HeldUntil held = HeldBefore(versions, origin);
  auto best = restore::ChooseDocument(versions, {lead.stated}, TransitOf(versions, held), held);
  if (!versions.empty() && versions[0].deleted) file.logged = FileState::kAbsent;
  // `doubtful`: the content is newer than the change, and nothing proves that it is the row's.
  // `followed`: the path has got another content since the change.
  if (!best || best->doubtful) {
    file.lost = Msg("the log never had it");
    if (best && !versions[0].deleted) file.logged = FileState::kForeignFile;
    return &file;
  }
  if (best->followed && !versions[0].deleted) file.logged = FileState::kForeignFile;
  // The application may delete the files first, and then their rows.
  const Version* const then = VersionAt(versions, held.index);
  if (then != nullptr && then->deleted && held.time_us - then->time_us > restore::kDeletionGapUs)
    file.lost = Msg("it was deleted before the change");
  if (const std::string& by = best->placed.document.source;
      !by.empty() && !by.starts_with(kDocumentsSources))
    file.lost = Msg("the log never had it");  // but only the file of an import
  if (erased_->contains(best->placed.index)) file.lost = Msg("its content was erased on purpose");
  for (const Version& one : versions) {
    if (one.index > best->placed.index) file.until = one.index;
  }
  file.path = best->placed.document.path;
  file.own = std::move(best->placed);
  file.stated = lead.stated;
  return &file;
}

// A file that cannot be looked at is judged by the log, as without the folder.
void UndoFiles::InspectFile(FileOfRow* file) const {
  using restore::PathOccupant;
  constexpr int64_t kCoarseClockUs = 2'000'000;
  const Result<files::FileFacts> facts =
      tree_->ok() ? (*tree_)->Stat(file->path) : Result<files::FileFacts>(tree_->status());
  if (facts.ok() && file->seen == *facts) return;
  file->seen = facts.ok() ? std::optional(*facts) : std::nullopt;
  file->state = file->logged;
  if (!tree_->ok()) return;
  if (facts.ok() && facts->ctime_ns / 1'000 < file->changed_us - kCoarseClockUs) {
    file->state = FileState::kThere;  // nobody has touched it since
  } else if (file->own) {
    const Result<PathOccupant> occupant = restore::PathOccupantOf(**tree_, file->own->document);
    if (!occupant.ok()) return;
    file->state = *occupant == PathOccupant::kNothing ? FileState::kAbsent
                  : *occupant == PathOccupant::kSame  ? FileState::kThere
                                                      : FileState::kForeignFile;
  } else if (facts.ok()) {
    file->state =
        facts->mtime_ns / 1'000 <= file->changed_us ? FileState::kThere : FileState::kForeignFile;
  } else if (facts.status().code() == Code::kNotFound) {
    file->state = FileState::kAbsent;
  }
}

Status UndoFiles::Find(const mapping::Mapping& mapping, const std::set<NameId>& taken_numbers,
                       std::vector<RowWithFiles>* rows) {
  if (rows->empty()) return {};
  OpenFolder();
  if (!erased_) {
    ASSIGN_OR_RETURN(auto node, handle_.Reader());
    erased_ = client::ErasedRecords(handle_, node);
  }
  std::vector<std::vector<Lead>> leads(rows->size());
  RETURN_IF_ERROR(FollowNumbers(taken_numbers, rows, &leads));
  std::set<std::string> names;
  for (size_t at = 0; at < rows->size(); ++at) {
    const RowWithFiles& row = (*rows)[at];
    for (const std::string& item : row.documents) leads[at].push_back({item});
    if (row.is_package) {
      ASSIGN_OR_RETURN(const auto by_path, LeadsOfPackage(mapping, row.origin->package));
      leads[at].insert(leads[at].end(), by_path.begin(), by_path.end());
    }
    for (const Lead& lead : leads[at]) names.insert(lead.name);
  }
  RETURN_IF_ERROR(Read("", kDocumentPrefix, std::move(names), &documents_));
  // Rows of several changes may have had different files at one path. Only one can come back.
  std::map<std::string, Digest> claimed;
  for (size_t at = 0; at < rows->size(); ++at) {
    RowWithFiles& row = (*rows)[at];
    for (const Lead& lead : leads[at]) {
      const bool is_folder = lead.name.ends_with('/');
      auto& items = documents_.at(lead.name);
      if (!is_folder) items.try_emplace(lead.name);
      for (const auto& [item, versions] : items) {
        FileOfRow* const file = FileAt(item, versions, lead, *row.origin);
        InspectFile(file);
        const bool comes = file->state == FileState::kAbsent && file->lost.empty() && file->own;
        const bool contested =
            comes && claimed.try_emplace(item, file->own->document.sha256).first->second !=
                         file->own->document.sha256;
        if (file->state == FileState::kForeignFile || contested) {
          if (lead.binds) row.foreign_path = file->path;
        } else if (file->lost.empty() || (lead.binds && !is_folder)) {
          row.files.push_back(file);
        }
      }
    }
  }
  return {};
}

FilesReport UndoFiles::Choose(const std::vector<RowWithFiles>& rows) {
  chosen_.clear();
  for (const RowWithFiles& row : rows) {
    for (const FileOfRow* const file : row.files) chosen_.try_emplace(file->path, file);
  }
  return Report();
}

FilesReport UndoFiles::Report() const {
  FilesReport report;
  uint64_t until = UINT64_MAX;
  for (const auto& [path, file] : chosen_) {
    if (tree_->ok()) report.dir = folder_.dir;
    if (file->state == FileState::kUnchecked && file->lost.empty()) ++report.unchecked;
    if (file->state != FileState::kAbsent) continue;
    if (!file->lost.empty() || !file->own) {
      report.missing.push_back({file->package, path, file->lost});
      continue;
    }
    Msg why;
    if (!tree_->ok()) {
      why = tree_->status().what();
    } else if (failed_.contains(path)) {
      why = failed_.at(path);
    } else if (has_fetched_ &&
               (!fetched_.contains(path) || fetched_.at(path) != file->own->index)) {
      why = Msg("it was deleted while the undo ran");
    } else {
      report.brought.push_back(path);
      continue;
    }
    report.missing.push_back({file->package, path, std::move(why)});
    report.restorable.push_back(path);
    // Each version is current from its index to `until`. One restore can bring all of them only if
    // these intervals intersect.
    report.as_of = std::max(report.as_of, file->own->index);
    until = std::min(until, file->until);
  }
  if (report.as_of >= until) report.as_of = 0;
  return report;
}

Status UndoFiles::Stage(std::vector<files::PlacedDocument> wanted) {
  ASSIGN_OR_RETURN(const auto node, handle_.Reader());
  // The log forgets the owner of a file with that file.
  uint64_t before = UINT64_MAX;
  for (const files::PlacedDocument& one : wanted)
    before = std::min(before, chosen_.at(one.document.path)->until - 1);
  history::LogReader reader(node, handle_.log());
  ASSIGN_OR_RETURN(
      ownership_.places,
      files::ListPlaces(&reader, before < UINT64_MAX - 1 ? history::AtIndex(before) : v1::AsOf()));
  ASSIGN_OR_RETURN(const auto suspects, files::SuspectContents::Read(&reader));
  for (files::PlacedDocument& one : wanted) {
    const FileOfRow& file = *chosen_.at(one.document.path);
    ASSIGN_OR_RETURN(const bool taken, suspects.TakeTrusted(&reader, {file.stated}, &one));
    if (taken) handle_.audience()->Note(Msg("Note: {}", {restore::TrustedMsg({file.path})}));
  }
  client::Fetcher fetcher(handle_.log(), restore::NodesOf(handle_, {.node = node}));
  std::vector<files::DocumentTrouble> missing;
  RETURN_IF_ERROR(staged_.emplace(**tree_, ownership_)
                      .Fetch(&fetcher, wanted,
                             handle_.audience()->Progress(Msg("restore documents")), &missing));
  for (files::DocumentTrouble& one : missing) failed_[one.path] = std::move(one.why);
  return {};
}

void UndoFiles::Fetch() {
  std::vector<files::PlacedDocument> wanted;
  for (const std::string& path : Report().brought) {
    if (const auto& own = chosen_.at(path)->own) wanted.push_back(*own);
  }
  has_fetched_ = true;
  const Status staged = wanted.empty() ? Status() : Stage(wanted);
  if (!staged.ok()) staged_.reset();
  for (const files::PlacedDocument& one : wanted) {
    fetched_[one.document.path] = one.index;
    if (!staged.ok()) failed_[one.document.path] = staged.what();
  }
}

Result<FilesReport> UndoFiles::Place() {
  has_fetched_ = true;
  FilesReport report = Report();
  if (!staged_) return report;
  staged_->PlaceOnly({report.brought.begin(), report.brought.end()});
  const Status placed = staged_->Place(/*overwrite=*/false);
  if (placed.ok()) return report;
  // A row would lead to the file that has just taken this path.
  if (placed.code() == Code::kExists)
    return placed.WithHint(Msg("run the same command again; it undoes nothing twice"));
  staged_.reset();
  for (const std::string& path : report.brought) failed_[path] = placed.what();
  return Report();
}

void UndoFiles::Keep() {
  if (staged_) staged_->Keep();
}

}  // namespace kembar::changes
