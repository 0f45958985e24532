// SPDX-License-Identifier: Apache-2.0
#include "tools/restore/repair/file_planner.h"

#include <unistd.h>

#include <algorithm>
#include <ranges>
#include <tuple>

#include "replicator/log/record.h"
#include "replicator/schema/percent.h"
#include "tools/common/client/erased_contents.h"
#include "tools/common/files/suspects.h"
#include "tools/common/history/log_reader.h"
#include "tools/common/target/folder.h"
#include "tools/restore/repair/deletion.h"

namespace kembar::restore {
namespace {

using history::Version;
using PathState = FileOfRow::State;

bool LeadAlike(const Attachment& a, const Attachment& b) {
  return std::tie(a.row, a.document, a.folder, a.stated) ==
         std::tie(b.row, b.document, b.folder, b.stated);
}

// The rows that had one number at a boundary.
struct RowsOfNumber {
  std::vector<Attachment> rows;  // without those that have got another file since
  std::string foreign_path;      // none is as it was, and another row leads to this now
  std::string foreign_row;       // the item of that row
  bool lives = false;            // one of them has never been deleted since
};

// Rows often name a file by a number, which is the key of a row in a table of files. `items` are
// all rows that have ever had one number. The application may reuse it after a deletion, and a row
// that comes back must not lead to somebody else's file.
Result<RowsOfNumber> ReadNumberAt(const std::map<std::string, ItemVersions>& items,
                                  uint64_t boundary) {
  RowsOfNumber found;
  bool had_rows = false, has_same = false;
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
      found.foreign_row = now->row;
    }
    if (!then) continue;
    had_rows = true;
    has_same = has_same || same;
    found.lives = found.lives || std::ranges::none_of(versions, [boundary](const Version& one) {
                    return one.deleted && one.index > boundary;
                  });
    if (same || !now) found.rows.push_back(*std::move(then));
  }
  if (!had_rows || has_same) found.foreign_path.clear();
  return found;
}

// Until when the row had this path. The rows of a change may reach the log long after the files
// that were written after it, so the period ends before the first version with a later time.
HeldUntil HeldBefore(const ItemVersions& versions, const RowOrigin& origin) {
  HeldUntil held = origin.held;
  for (const Version& one : versions) {
    if (origin.held.index != kNewestRecord && one.time_us > held.time_us)
      held.index = std::min(held.index, one.index - 1);
  }
  return held;
}

// A file that was written just before the change may be recorded after it. But an old mtime alone
// proves nothing, because a copy keeps it.
Transit TransitOf(const ItemVersions& versions, const HeldUntil& held) {
  Transit transit{.as_of = held.index, .last_row_us = held.time_us};
  for (const Version& one : versions) {
    if (one.deleted || one.index <= transit.as_of) continue;
    const Result<Document> document = DecodeDocument(one.payload);
    if (!document.ok()) continue;  // ChooseDocument takes it for no content
    const int64_t written_us = document->mtime_ns / 1'000;
    if (written_us <= held.time_us && held.time_us - written_us < kDeletionGapUs)
      transit.as_of = one.index;
  }
  return transit;
}

bool IsForeign(const FileOfRow& file) {
  return file.state == PathState::kForeignFile || file.taker;
}

// Whether the file had only been moved before the change, to the path of one of the others.
bool WasMoved(const FileOfRow& file, const std::vector<const FileOfRow*>& others) {
  return file.left_early && file.own && std::ranges::any_of(others, [&file](const FileOfRow* one) {
           return one->own && one->own->index > file.own->index &&
                  one->own->document.sha256 == file.own->document.sha256 &&
                  one->own->document.mtime_ns == file.own->document.mtime_ns;
         });
}

// A row that names the number of a row that is held back for its file is held back too.
void SpreadForeignPaths(std::vector<RowWithFiles>* rows) {
  std::map<NameId, std::string> paths;
  for (bool more = true; std::exchange(more, false);) {
    for (RowWithFiles& row : *rows) {
      for (const AttachmentNumber& one : row.names.numbers) {
        const auto path = paths.find(HolderOfNumber(one.table, one.number));
        if (path != paths.end() && row.foreign_path.empty()) row.foreign_path = path->second;
      }
      if (row.planned && row.own_number && !row.foreign_path.empty())
        more = paths.try_emplace(*row.own_number, row.foreign_path).second || more;
    }
  }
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

void FilePlanner::OpenFolder() {
  if (tree_) return;
  const Status usable = folder_.dir.empty()
                            ? Status(Code::kNotFound, folder_.unknown)
                            : common::InspectFolderToRepair(log_, folder_.dir).status();
  tree_.emplace(usable.ok() ? files::Tree::Open(folder_.dir) : Result<files::Tree>(usable));
}

const files::Tree* FilePlanner::Folder() {
  OpenFolder();
  return tree_ && tree_->ok() ? &**tree_ : nullptr;
}

Status FilePlanner::CheckFolder() {
  if (!folder_.named) return {};
  OpenFolder();
  return tree_->status();
}

Status FilePlanner::Want(const std::vector<WantedFile>& files, std::set<std::string> kept,
                         Ownership ownership, bool dry_run) {
  kept_ = std::move(kept);
  ownership_ = std::move(ownership);
  wanted_.emplace();
  OpenFolder();
  for (const auto& [placed, held, taker] : files) {
    RETURN_IF_ERROR(tree_->status());
    const std::string &path = placed.document.path, item = DocumentItem(EncodePath(path));
    ASSIGN_OR_RETURN(const PathOccupant occupant, PathOccupantOf(**tree_, placed.document));
    if (occupant == PathOccupant::kNoFile) {
      return {Code::kExists,
              Msg("a folder or a link is in the way of {}", {common::JsonPath(path)}),
              Msg("move it away; nothing was changed")};
    }
    FileOfRow& file = (*wanted_)[item] = {placed.package, path, {}, placed};
    file.state = occupant == PathOccupant::kSame      ? PathState::kThere
                 : occupant == PathOccupant::kNothing ? PathState::kAbsent
                                                      : PathState::kForeignFile;
    if (file.state == PathState::kThere) continue;
    file.taker = taker;
    if (!taker && file.state == PathState::kForeignFile) {
      ASSIGN_OR_RETURN(file.taker, takers_->Of(item, held));
    }
    if (IsForeign(file) && !overwrite_) continue;
    ASSIGN_OR_RETURN(file.owner, ownership_.Of(**tree_, path, false));
    if (!dry_run && geteuid() != 0 && geteuid() != file.owner->user) {
      return {Code::kDenied, Msg("only root can give the files to {}", {file.owner->Text()}),
              Msg("run the command with sudo")};
    }
  }
  return {};
}

void FilePlanner::ForgetLog() {
  numbers_.clear();
  documents_.clear();
  packages_.clear();
  chosen_.clear();
  files_.clear();
}

// A name that ends with a slash stands for all items below it.
Status FilePlanner::Read(const std::string& package, std::set<std::string> names,
                         ItemsByPrefix* known) {
  std::erase_if(names, [known](const std::string& one) { return !known->try_emplace(one).second; });
  ASSIGN_OR_RETURN(const auto items,
                   ListVersions(log_, package, std::vector(std::from_range, names), {}, true));
  for (const auto& [item, versions] : items) {
    for (size_t end = 1; end <= item.size(); ++end) {
      if (end < item.size() && item[end - 1] != '/') continue;
      const std::string name = item.substr(0, end);
      if (names.contains(name)) (*known)[name][item] = versions;
    }
  }
  return {};
}

// Each round goes one step from a number to the rows that had it.
Status FilePlanner::FollowNumbers(const FileNumbers& numbers, std::vector<RowWithFiles>* rows,
                                  std::vector<std::vector<Lead>>* leads) {
  std::set<std::pair<size_t, NameId>> seen;
  std::vector<std::pair<size_t, NameId>> next;
  const auto follow = [&](size_t at, const Attachment& row, bool lives) {
    if (row.document && !row.document->empty())
      (*leads)[at].push_back({.name = *row.document, .stated = row.stated, .lives = lives});
    if (!row.folder.empty()) (*leads)[at].push_back({.name = row.folder, .lives = lives});
    for (const AttachmentNumber& one : row.numbers) {
      const NameId number = HolderOfNumber(one.table, one.number);
      if (numbers.taken.contains(number)) (*rows)[at].foreign_path = one.table + " " + one.number;
      if (seen.emplace(at, number).second) next.emplace_back(at, number);
    }
  };
  for (size_t at = 0; at < rows->size(); ++at) {
    const RowWithFiles& row = (*rows)[at];
    if (row.own_number && seen.emplace(at, *row.own_number).second)
      next.emplace_back(at, *row.own_number);
    follow(at, row.names, false);
  }
  while (!next.empty()) {
    std::set<std::string> names;
    for (const auto& one : next) names.insert(AttachmentsOf(one.second));
    RETURN_IF_ERROR(Read(kNoPackage, std::move(names), &numbers_));
    for (const auto& [at, number] : std::exchange(next, {})) {
      RowWithFiles& row = (*rows)[at];
      ASSIGN_OR_RETURN(const RowsOfNumber found,
                       ReadNumberAt(numbers_.at(AttachmentsOf(number)), row.origin->before));
      if (!found.foreign_path.empty()) {
        ASSIGN_OR_RETURN(const auto taker, takers_->Of(found.foreign_row, row.origin->before));
        if (number == row.own_number) row.taker = taker;
        if (overwrite_ ? taker && !numbers.taken_back.contains(number) : taker || !found.lives)
          row.foreign_path = found.foreign_path;
      }
      // A row's own number is only checked for reuse. Its files are in `row.names` already.
      if (number == row.own_number || !found.foreign_path.empty()) continue;
      for (const Attachment& one : found.rows) follow(at, one, found.lives);
    }
  }
  return {};
}

// Such a path has the package's key in it. So a newer file there is still that package's own.
Result<std::vector<FilePlanner::Lead>> FilePlanner::LeadsOfPackage(const mapping::Mapping& mapping,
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

FileOfRow* FilePlanner::FileAt(const std::string& item, const ItemVersions& versions,
                               const Lead& lead, const RowOrigin& origin) {
  if (wanted_ && wanted_->contains(item)) return &wanted_->at(item);
  const auto [known, is_new] = files_.try_emplace({item, origin.held.index});
  FileOfRow& file = known->second;
  if (!is_new) return &file;
  file = {origin.package, files::PathOfItem(item), origin.held};
  const HeldUntil held = HeldBefore(versions, origin);
  auto best = ChooseDocument(versions, {lead.stated}, TransitOf(versions, held), held);
  if (!versions.empty() && versions[0].deleted) file.logged = PathState::kAbsent;
  // `doubtful`: the content is newer than the change, and nothing proves that it is the row's.
  // `followed`: the path has got another content since the change.
  if (!best || best->doubtful) {
    file.lost = Msg("the log never had it");
    if (best && !versions[0].deleted) file.logged = PathState::kForeignFile;
    return &file;
  }
  if (best->followed && !versions[0].deleted) file.logged = PathState::kForeignFile;
  // The application may delete the files first, and then their rows.
  const Version* const then = VersionAt(versions, held.index);
  file.left_early = then != nullptr && then->deleted;
  if (file.left_early && held.time_us - then->time_us > kDeletionGapUs)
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
void FilePlanner::InspectFile(FileOfRow* file) const {
  constexpr int64_t kCoarseClockUs = 2'000'000;
  const int64_t changed_us = file->held.index == kNewestRecord ? INT64_MAX : file->held.time_us;
  const Result<files::FileFacts> facts =
      tree_->ok() ? (*tree_)->Stat(file->path) : Result<files::FileFacts>(tree_->status());
  if (facts.ok() && file->seen == *facts) return;
  file->seen = facts.ok() ? std::optional(*facts) : std::nullopt;
  file->state = file->logged;
  if (!tree_->ok()) return;
  if (facts.ok() && facts->ctime_ns / 1'000 < changed_us - kCoarseClockUs) {
    file->state = PathState::kThere;  // nobody has touched it since
  } else if (file->own) {
    const Result<PathOccupant> occupant = PathOccupantOf(**tree_, file->own->document);
    if (!occupant.ok()) return;
    file->state = *occupant == PathOccupant::kNothing ? PathState::kAbsent
                  : *occupant == PathOccupant::kSame  ? PathState::kThere
                                                      : PathState::kForeignFile;
  } else if (facts.ok() && file->logged != PathState::kForeignFile) {
    file->state =
        facts->mtime_ns / 1'000 <= changed_us ? PathState::kThere : PathState::kForeignFile;
  } else if (facts.status().code() == Code::kNotFound) {
    file->state = PathState::kAbsent;
  }
}

// With `overwrite`, a row stays away only for a file of another package that is not replaced.
Status FilePlanner::JudgeForeign(const std::string& item, const Lead& lead, const FileOfRow& file,
                                 RowWithFiles* row) {
  if (!lead.binds || kept_.contains(item)) return {};
  const bool is_wanted = wanted_ && wanted_->contains(item), is_folder = lead.name.ends_with('/');
  std::optional<std::string> taker = file.taker;
  if (!is_wanted && (lead.lives || overwrite_ || wanted_)) {
    ASSIGN_OR_RETURN(taker, takers_->Of(item, row->origin->before));
  }
  if (overwrite_ ? taker && !is_wanted && !is_folder : taker || !lead.lives)
    row->foreign_path = file.path;
  if (!taker || !is_folder || !wanted_) return {};
  // Whoever has put a file into the folder has taken all of it.
  for (auto at = wanted_->lower_bound(lead.name);
       at != wanted_->end() && at->first.starts_with(lead.name); ++at) {
    if (at->second.state != PathState::kThere) at->second.taker = taker;
  }
  return {};
}

Status FilePlanner::Find(const mapping::Mapping& mapping, const FileNumbers& numbers,
                         std::vector<RowWithFiles>* rows) {
  if (rows->empty()) return {};
  OpenFolder();
  if (!erased_) {
    ASSIGN_OR_RETURN(auto node, handle_.Reader());
    erased_ = client::ErasedRecords(handle_, node);
  }
  std::vector<std::vector<Lead>> leads(rows->size());
  RETURN_IF_ERROR(FollowNumbers(numbers, rows, &leads));
  std::set<std::string> names;
  for (size_t at = 0; at < rows->size(); ++at) {
    const RowWithFiles& row = (*rows)[at];
    for (const std::string& item : row.documents) leads[at].push_back({item});
    if (row.is_package && !wanted_) {
      ASSIGN_OR_RETURN(const auto by_path, LeadsOfPackage(mapping, row.origin->package));
      leads[at].insert(leads[at].end(), by_path.begin(), by_path.end());
    }
    for (const Lead& lead : leads[at]) {
      if (wanted_ && wanted_->contains(lead.name))
        documents_.try_emplace(lead.name);  // it is known
      names.insert(lead.name);
    }
  }
  RETURN_IF_ERROR(Read("", std::move(names), &documents_));
  // Rows of several changes may have had different files at one path. Only one can come back.
  std::map<std::string, Digest> claimed;
  for (size_t at = 0; at < rows->size(); ++at) {
    RowWithFiles& row = (*rows)[at];
    std::vector<const FileOfRow*> unnamed;  // the row has them only by their folder or path
    for (const Lead& lead : leads[at]) {
      const bool is_folder = lead.name.ends_with('/');
      auto& items = documents_.at(lead.name);
      if (!is_folder) items.try_emplace(lead.name);
      for (const auto& [item, versions] : items) {
        FileOfRow* const file = FileAt(item, versions, lead, *row.origin);
        if (!wanted_ || !wanted_->contains(item)) InspectFile(file);
        // A copy keeps its old time, so only the rows tell whose a new file in the folder is.
        if (is_folder && !versions[0].deleted && versions.back().index > row.origin->before) {
          ASSIGN_OR_RETURN(file->taker, takers_->Of(item, row.origin->before));
        }
        const bool comes = file->state == PathState::kAbsent && file->lost.empty() && file->own;
        const bool contested =
            comes && claimed.try_emplace(item, file->own->document.sha256).first->second !=
                         file->own->document.sha256;
        if (IsForeign(*file) || contested) {
          RETURN_IF_ERROR(JudgeForeign(item, lead, *file, &row));
        } else if (lead.binds && !is_folder) {
          row.files.push_back(file);
        } else if (file->lost.empty()) {
          unnamed.push_back(file);
        }
      }
    }
    for (const FileOfRow* const file : unnamed) {
      if (!WasMoved(*file, unnamed)) row.files.push_back(file);
    }
  }
  SpreadForeignPaths(rows);
  return {};
}

FilesReport FilePlanner::Choose(const std::vector<RowWithFiles>& rows) {
  chosen_.clear();
  if (wanted_) {
    for (const FileOfRow& file : std::views::values(*wanted_)) chosen_[file.path] = &file;
    return Report();
  }
  for (const RowWithFiles& row : rows) {
    for (const FileOfRow* const file : row.files) chosen_.try_emplace(file->path, file);
  }
  return Report();
}

FilesReport FilePlanner::Report() const {
  FilesReport report;
  uint64_t until = UINT64_MAX;
  for (const auto& [path, file] : chosen_) {
    if (tree_->ok()) report.dir = folder_.dir;
    if (file->state == PathState::kUnchecked && file->lost.empty()) ++report.unchecked;
    if (file->state == PathState::kThere) ++report.there;
    if (file->taker && wanted_) report.taken.push_back({*file->taker, path});
    if (wanted_ && IsForeign(*file) && !overwrite_) {
      report.newer.push_back(path);
      continue;
    }
    const bool replaces = wanted_ && file->state == PathState::kForeignFile;
    if (file->state != PathState::kAbsent && !replaces) continue;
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
      report.brought.push_back({*file->own, file->owner, replaces});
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

// Nobody has chosen these files, so their owners and their trusted contents are found here.
Status FilePlanner::ReadFacts(std::vector<files::PlacedDocument>* documents) {
  // The log forgets the owner of a file with that file.
  uint64_t before = UINT64_MAX;
  for (const files::PlacedDocument& one : *documents)
    before = std::min(before, chosen_.at(one.document.path)->until - 1);
  ASSIGN_OR_RETURN(
      ownership_.places,
      files::ListPlaces(log_, before < UINT64_MAX - 1 ? history::AtIndex(before) : v1::AsOf()));
  ASSIGN_OR_RETURN(const auto suspects, files::SuspectContents::Read(log_));
  for (files::PlacedDocument& one : *documents) {
    const FileOfRow& file = *chosen_.at(one.document.path);
    ASSIGN_OR_RETURN(const bool taken, suspects.TakeTrusted(log_, {file.stated}, &one));
    if (taken) handle_.audience()->Note(Msg("Note: {}", {TrustedMsg({file.path})}));
  }
  return {};
}

Status FilePlanner::Stage(std::vector<files::PlacedDocument> documents) {
  if (!wanted_) RETURN_IF_ERROR(ReadFacts(&documents));
  ASSIGN_OR_RETURN(const auto node, handle_.Reader());
  client::Fetcher fetcher(handle_.log(), NodesOf(handle_, {.node = node}));
  std::vector<files::DocumentTrouble> missing;
  RETURN_IF_ERROR(staged_.emplace(**tree_, ownership_)
                      .Fetch(&fetcher, documents,
                             handle_.audience()->Progress(Msg("restore documents")),
                             wanted_ ? nullptr : &missing));
  for (files::DocumentTrouble& one : missing) failed_[one.path] = std::move(one.why);
  return {};
}

Status FilePlanner::Fetch() {
  const std::vector documents(std::from_range,
                              Report().brought | std::views::transform(&BroughtFile::placed));
  has_fetched_ = true;
  const Status staged = documents.empty() ? Status() : Stage(documents);
  if (!staged.ok()) staged_.reset();
  for (const files::PlacedDocument& one : documents) {
    fetched_[one.document.path] = one.index;
    if (!staged.ok()) failed_[one.document.path] = staged.what();
  }
  return wanted_ ? staged : Status();
}

Result<FilesReport> FilePlanner::Place() {
  has_fetched_ = true;
  FilesReport report = Report();
  if (!staged_) return report;
  staged_->PlaceOnly({std::from_range, report.brought | std::views::transform(&BroughtFile::path)});
  const Status placed = staged_->Place(overwrite_);
  if (placed.ok()) return report;
  // A row would lead to the file that has just taken this path.
  if (placed.code() == Code::kExists) return placed.WithHint(RunAgainHint());
  if (wanted_) return placed;
  staged_.reset();
  for (const BroughtFile& file : report.brought) failed_[file.path()] = placed.what();
  return Report();
}

void FilePlanner::Keep() {
  if (staged_) staged_->Keep();
}

}  // namespace kembar::restore
