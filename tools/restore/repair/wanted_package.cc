// SPDX-License-Identifier: Apache-2.0
#include "tools/restore/repair/wanted_package.h"

#include <algorithm>
#include <ranges>
#include <tuple>
#include <utility>

#include "node/service/language.h"
#include "replicator/base/escape.h"
#include "replicator/log/record.h"
#include "replicator/schema/attachment.h"
#include "replicator/schema/other_data.h"
#include "replicator/schema/percent.h"
#include "tools/common/client/needs.h"
#include "tools/common/settings/application.h"
#include "tools/restore/plan/incidents.h"
#include "tools/restore/plan/remote_plan.h"
#include "tools/restore/repair/dependents.h"
#include "tools/restore/repair/own_deletions.h"

namespace kembar::restore {
namespace {

using history::AtIndex, history::Version;
using Versions = ItemVersions;

// Reads the history of one package, and of what it needs outside.
class PackageHistoryReader {
 public:
  PackageHistoryReader(std::shared_ptr<client::NodeStubs> node, const std::string& log,
                       std::string package)
      : node_(std::move(node)), name_(log), log_(node_, log), package_(std::move(package)) {}

  history::LogReader* log() { return &log_; }

  // Whether one of the package's own items is deleted. It reads no older versions.
  Result<bool> HasDeleted(const v1::AsOf& as_of) {
    bool found = false;
    RETURN_IF_ERROR(log_.AsOf(as_of).Versions({package_, "", kNewestRecord},
                                              [&found](const LoggedVersion& version) {
                                                found = version.deleted;
                                                return !found;
                                              }));
    return found;
  }

  // Reads these items for VersionsOf, in few calls. A search of all packages is slow, so it is only
  // for those that are elsewhere.
  Status ReadAhead(const std::vector<std::string>& items) {
    ASSIGN_OR_RETURN(auto own, ListVersions(&log_, package_, items, {}, true));
    ASSIGN_OR_RETURN(auto outside, ListVersions(&log_, kNoPackage, items, {}, true));
    std::map<uint64_t, std::string> deleted;
    std::vector<std::string> elsewhere;
    for (const std::string& item : items) {
      Versions& all = ahead_[item] = std::move(own[item]);
      all.append_range(std::views::as_rvalue(outside[item]));
      std::ranges::sort(all, std::greater{}, &Version::index);
      if (all.empty()) elsewhere.push_back(item);
      if (!all.empty() && all.front().deleted) deleted[all.front().index] = item;
    }
    ASSIGN_OR_RETURN(const auto moves, FindMoves(&log_, deleted));
    for (const auto& move : moves) elsewhere.push_back(deleted.at(move.first));
    ASSIGN_OR_RETURN(auto found, ListVersions(&log_, "", elsewhere, {}, true));
    for (const std::string& item : elsewhere) ahead_[item] = std::move(found[item]);
    return {};
  }

  // The versions of one item, with payloads.
  Result<Versions> VersionsOf(const std::string& item) {
    if (!ahead_.contains(item)) RETURN_IF_ERROR(ReadAhead({item}));
    return std::move(ahead_.extract(item).mapped());
  }

  // The rows of the table of files that had this number when it lost the last of them.
  Result<std::vector<std::pair<ItemChange, Attachment>>> LastRowsOf(const std::string& table,
                                                                    const std::string& number,
                                                                    const v1::AsOf& as_of) {
    ASSIGN_OR_RETURN(
        const auto items,
        ListVersions(&log_, kNoPackage, AttachmentsOf(HolderOfNumber(table, number)), as_of, true));
    int64_t last_us = 0;
    for (const auto& [item, versions] : items) last_us = std::max(last_us, versions[0].time_us);
    std::vector<std::pair<ItemChange, Attachment>> rows;
    for (const auto& [item, versions] : items) {
      const Version* const put = NewestPut(versions, {});
      const Version& last = versions.front();
      if (put == nullptr) continue;
      if (last.deleted && last_us - last.time_us > kDeletionGapUs) continue;
      ASSIGN_OR_RETURN(Attachment row, DecodeAttachment(put->payload).Prepend(put->Which()));
      ItemChange change{row.row, last.index, last.time_us, last.deleted};
      rows.emplace_back(std::move(change), std::move(row));
    }
    return rows;
  }

  Result<OwnDeletions> Deletions(const std::map<std::string, Versions>& items,
                                 const v1::AsOf& as_of) {
    return FindOwnDeletions(&log_, package_, items, as_of);
  }

  // The deletions of what the package still needs outside itself.
  Result<std::vector<ItemChange>> NeededDeletions(const v1::AsOf& as_of) {
    constexpr size_t kLacksMax = 20;  // each costs some calls
    auto request = client::RequestFor<v1::ShowPackageRequest>(name_);
    request.set_package(package_);
    request.set_living(true);
    *request.mutable_as_of() = as_of;
    ASSIGN_OR_RETURN(const auto shown,
                     client::ReadWhole(node_->tender, &v1::Tender::Stub::ShowPackage, request));
    std::vector<ItemChange> changes;
    size_t lacks = 0;
    for (const v1::NeededDocument& document : shown.documents()) {
      const bool no_row = document.flaw() == v1::FLAW_NO_ROW;
      const bool no_file = document.flaw() == v1::FLAW_NO_FILE && !document.item().empty();
      if ((no_row || no_file) && ++lacks > kLacksMax) break;
      if (no_row) {
        ASSIGN_OR_RETURN(const auto rows, LastRowsOf(document.table(), document.number(), as_of));
        for (const auto& row : rows) changes.push_back(row.first);
      } else if (no_file) {
        ASSIGN_OR_RETURN(Versions versions, VersionsOf(document.item()));
        std::erase_if(versions, [&as_of](const Version& one) { return !IsAtOrBefore(one, as_of); });
        if (versions.empty() || !versions[0].deleted) continue;
        changes.push_back({document.item(), versions[0].index, versions[0].time_us, true});
      }
    }
    return changes;
  }

  Result<client::Needs> Needs(const v1::AsOf& as_of) { return log_.NeedsOf(as_of, {package_}); }

  Result<UnrestoredRows> Left(const std::string& source, const WantedPackage& wanted,
                              Versions deletions) {
    return FindUnrestoredRows(node_.get(), name_, &log_, source, wanted.rows, std::move(deletions));
  }

 private:
  const std::shared_ptr<client::NodeStubs> node_;
  const std::string name_;
  history::LogReader log_;
  const std::string package_;
  std::map<std::string, Versions> ahead_;  // by item
};

// Collects a WantedPackage.
class WantedFinder {
 public:
  WantedFinder(PackageHistoryReader* reader, std::string package, const v1::AsOf& as_of,
               const RestorePlan& plan, Takers* takers)
      : reader_(reader),
        takers_(takers),
        package_(std::move(package)),
        as_of_(as_of),
        captured_(plan.database ? &plan.database->captured : nullptr),
        rows_as_of_(plan.database ? AtIndex(captured_->boundary.index) : as_of),
        transit_(plan.transit) {}

  // Of the plan, it fills only the list of files.
  Result<WantedPackage> Run(const PackageRestoreRequest& wish) {
    if (as_of_.has_index())
      held_ = {as_of_.index(), std::max(transit_.target_us,
                                        captured_ != nullptr ? captured_->boundary.time_us : 0)};
    ASSIGN_OR_RETURN(own_, ListVersions(reader_->log(), package_, "", {}, true));
    for (const auto& [item, versions] : own_) {
      const auto then = std::ranges::find_if(versions, [this](const Version& one) {
        return IsDocument(one.item) ? one.index <= transit_.as_of && !transit_.Excludes(one)
                                    : IsAtOrBefore(one, rows_as_of_);
      });
      if (then != versions.end() && !then->deleted) AddOwn(item, held_);
    }
    if (captured_ != nullptr) RETURN_IF_ERROR(AddNeeds(rows_as_of_));
    if (wish.with_deleted) RETURN_IF_ERROR(AddDeleted());
    if (captured_ != nullptr) {
      wanted_.before_rows = wanted_.earlier.value_or(rows_as_of_.index());
      RETURN_IF_ERROR(AddDependents(wish));
      const SuccessorSearch search{package_, own_, wish.keys, wish.also, wish.with_deleted};
      ASSIGN_OR_RETURN(wanted_.rekeyed, FollowSuccessors(reader_->log(), search, &wanted_.rows));
      RETURN_IF_ERROR(AddLeft(wish.also));
    }
    for (const std::string& item : wish.keep) {
      if (wanted_.rows.erase(item) + documents_.erase(item) > 0) continue;
      return WrongUsage(Msg("--keep: {} has no item {} at that recovery point", {package_, item}),
                        Msg());
    }
    RETURN_IF_ERROR(reader_->ReadAhead({std::from_range, std::views::keys(documents_)}));
    for (const auto& [item, stated] : documents_) RETURN_IF_ERROR(AddDocument(item, stated));
    const bool deleted = first_deleted_ != UINT64_MAX && as_of_.at_case() == v1::AsOf::AT_NOT_SET;
    found_.as_of = deleted ? AtIndex(first_deleted_ - 1) : as_of_;
    return std::move(wanted_);
  }

 private:
  void AddOwn(const std::string& item, const HeldUntil& held) {
    if (IsDocument(item)) Want(item, held);
    if (IsRowItem(item) && captured_ != nullptr) AddRow(item, own_.at(item), UINT64_MAX, package_);
  }

  // Returns what the application states about the file.
  std::vector<StatedFile>& Want(const std::string& document, const HeldUntil& held) {
    HeldUntil& latest = held_files_.try_emplace(document, held).first->second;
    if (held.index > latest.index) latest = held;
    return documents_[document];
  }

  // Takes the newest version up to the restore target and `last`, even if it was deleted since.
  void AddRow(const std::string& item, const Versions& versions, uint64_t last,
              const std::optional<std::string>& owner) {
    const Version* const put = NewestPut(versions, AtIndex(std::min(last, rows_as_of_.index())));
    if (put != nullptr) wanted_.rows.try_emplace(item, WantedRow{*put, versions, false, owner});
  }

  // If another package has changed the row since we had it, we want the version that we last had.
  Status AddOutsideRow(const std::string& item, const HeldUntil& held,
                       const std::optional<std::string>& owner = {}) {
    if (wanted_.rows.contains(item)) return {};
    ASSIGN_OR_RETURN(const Versions versions, reader_->VersionsOf(item));
    uint64_t last = LastOwnVersion(versions, held.index);
    if (!owner && last > held.index && NewestPut(versions, AtIndex(held.index)) != nullptr) {
      ASSIGN_OR_RETURN(const auto taker, takers_->Of(item, held.index));
      if (taker) last = held.index;
    }
    AddRow(item, versions, last, owner);
    return {};
  }

  Status AddNeeds(const v1::AsOf& item_as_of) {
    ASSIGN_OR_RETURN(const client::Needs needs, reader_->Needs(item_as_of));
    std::vector<std::string> rows(std::from_range, std::views::keys(needs.rows));
    std::erase_if(rows, [this](const std::string& row) { return wanted_.rows.contains(row); });
    RETURN_IF_ERROR(reader_->ReadAhead(rows));
    for (const std::string& row : rows) RETURN_IF_ERROR(AddOutsideRow(row, held_));
    for (const auto& [item, need] : needs.documents) {
      if (auto& stated = Want(item, held_); stated.empty()) stated = need.stated;
    }
    for (const client::LostNumber& lost : needs.lost) {
      RETURN_IF_ERROR(AddNumber(lost.what.table, lost.what.number, item_as_of));
    }
    return {};
  }

  // Adds the deleted rows of a number that the package holds, and what they need.
  Status AddNumber(const std::string& table, const std::string& number,
                   const v1::AsOf& item_as_of) {
    if (!numbers_.emplace(table, number).second) return {};
    ASSIGN_OR_RETURN(const auto rows, reader_->LastRowsOf(table, number, item_as_of));
    if (rows.empty()) {
      found_.referenced.dangling.push_back(
          {package_, table + " " + number, Msg("the log never had it")});
    }
    for (const auto& found : rows) {
      const Attachment& row = found.second;
      const HeldUntil held =
          found.first.deleted ? HeldUntil{found.first.index - 1, found.first.time_us} : held_;
      RETURN_IF_ERROR(AddOutsideRow(row.row, held));
      if (row.document && !row.document->empty()) Want(*row.document, held).push_back(row.stated);
      if (!row.folder.empty() && found.first.deleted) {  // its files, as they were with the row
        ASSIGN_OR_RETURN(const client::Needs then, reader_->Needs(AtIndex(found.first.index - 1)));
        for (const auto& file : then.documents) {
          if (file.first.starts_with(row.folder)) Want(file.first, held);
        }
      }
      for (const AttachmentNumber& next : row.numbers) {
        if (!next.optional) RETURN_IF_ERROR(AddNumber(next.table, next.number, item_as_of));
      }
    }
    return {};
  }

  Status AddDeleted() {
    ASSIGN_OR_RETURN(const OwnDeletions found, reader_->Deletions(own_, {}));
    const std::optional<Deletion>& deletion = found.last;
    if (!deletion || !deletion->standing) return {};  // nothing lost, or replaced by later work
    for (const ItemChange& change : deletion->items) {
      AddOwn(change.item, {change.index - 1, change.time_us});
      const auto detached = found.detached.find(change.item);
      if (detached != found.detached.end() && wanted_.rows.contains(change.item)) {
        wanted_.rows.at(change.item).detached = detached->second;
      }
    }
    // A row may have left the package before it was deleted. The earlier record counts.
    uint64_t first = UINT64_MAX;
    int64_t lost_us = INT64_MAX;
    for (const ItemChange& change : deletion->items) {
      if (IsDocument(change.item)) continue;
      first = std::min(first, own_.at(change.item).front().index);
      lost_us = std::min(lost_us, change.time_us);
    }
    if (first == UINT64_MAX || captured_ == nullptr) return {};
    ASSIGN_OR_RETURN(
        const history::TransactionBoundary before,
        history::FindBoundary(reader_->log(), AtIndex(first - 1), captured_->boundary.source));
    wanted_.earlier = before.index;
    held_ = {before.index, lost_us};
    return AddNeeds(AtIndex(before.index));
  }

  Status AddChildren(const PackageRestoreRequest& wish, std::vector<Version> rows, uint64_t index,
                     const HeldUntil& held) {
    ASSIGN_OR_RETURN(const auto found, FindDependents(reader_->log(), wish.tables, wish.keys, index,
                                                      std::move(rows)));
    for (const Version& row : found) RETURN_IF_ERROR(AddOutsideRow(row.item, held, package_));
    return {};
  }

  Status AddDependents(const PackageRestoreRequest& wish) {
    std::vector<Version> rows, living;
    for (const auto& [item, row] : wanted_.rows) {
      if (row.put.package != package_) continue;
      rows.push_back(row.put);
      if (wanted_.earlier && !row.Until()) living.push_back(row.put);
    }
    // What hangs on the rest of the package is still its own, even if it was written again.
    if (!living.empty())
      RETURN_IF_ERROR(AddChildren(wish, std::move(living), rows_as_of_.index(), {}));
    return AddChildren(wish, std::move(rows), wanted_.before_rows, held_);
  }

  // A row that has come back since still shows when it was deleted.
  Status AddLeft(const std::set<TableName>& also) {
    Versions deletions;
    for (const auto& [item, row] : wanted_.rows) {
      const auto own = own_.find(item);
      if (own == own_.end()) continue;
      const auto next = std::find_if(
          own->second.rbegin(), own->second.rend(),
          [after = row.put.index](const Version& one) { return one.deleted && one.index > after; });
      if (next != own->second.rend()) deletions.push_back(*next);
    }
    RETURN_IF_ERROR(DropRebuilds(reader_->log(), &deletions));
    wanted_.left = reader_->Left(captured_->boundary.source, wanted_, std::move(deletions));
    if (also.empty()) return {};
    RETURN_IF_ERROR(wanted_.left.status());
    for (const std::string& item : std::exchange(wanted_.left->items, {})) {
      if (also.contains(ParseItem(item).table)) RETURN_IF_ERROR(AddOutsideRow(item, held_));
      if (!wanted_.rows.contains(item)) wanted_.left->items.insert(item);
    }
    return {};
  }

  Status AddDocument(const std::string& item, const std::vector<StatedFile>& stated) {
    const auto own = own_.find(item);
    const bool here = own != own_.end() && !own->second.front().deleted;
    ASSIGN_OR_RETURN(const Versions versions,
                     here ? Result<Versions>(own->second) : reader_->VersionsOf(item));
    const HeldUntil& held = held_files_.at(item);
    auto best = ChooseDocument(versions, stated, transit_, held);
    std::optional<std::string> taker;
    // `followed`: the path got another content after we lost it. `doubtful`: even `best` is that
    // late, and no size or hash speaks for it. If the path has a taker, that content is not ours.
    if (best && (best->followed || best->doubtful)) {
      ASSIGN_OR_RETURN(taker, takers_->Of(item, held.index));
      const std::string& now = versions[0].package;
      if (!versions[0].deleted && now != kNoPackage && now != package_ &&
          now != best->placed.package)
        taker = now;
    }
    if (!best || (best->doubtful && taker)) {
      found_.referenced.dangling.push_back(
          {package_, ShownItem(item), WhyNoVersion(!best && !ContentsOf(versions).empty())});
    } else if (const std::string& by = best->placed.document.source;
               by.empty() || by.starts_with(kDocumentsSources)) {  // not those of an import
      found_.referenced.NoteIfDiffers(package_, best->placed.document.path, best->mismatch);
      if (best->set_back) found_.referenced.set_back.push_back({package_, ShownItem(item), {}});
      wanted_.files[item] = {.held = held.index, .taker = taker};
      found_.documents.push_back(std::move(best->placed));
      if (versions[0].deleted) first_deleted_ = std::min(first_deleted_, versions[0].index);
    }
    return {};
  }

  PackageHistoryReader* const reader_;
  Takers* const takers_;
  const std::string package_;
  const v1::AsOf as_of_;
  const history::CapturedDatabase* const captured_;  // null: the log holds no database
  const v1::AsOf rows_as_of_;                        // the end of the last transaction until as_of_
  const Transit transit_;
  HeldUntil held_;  // until when the package had what is being added; AddDeleted moves it back
  std::map<std::string, Versions> own_;
  std::map<std::string, HeldUntil> held_files_;
  std::map<std::string, std::vector<StatedFile>> documents_;
  std::set<std::pair<std::string, std::string>> numbers_;
  uint64_t first_deleted_ = UINT64_MAX;  // the oldest deletion of one of the documents
  WantedPackage wanted_;
  DocumentSnapshot& found_ = wanted_.plan.files.found;
};

}  // namespace

Result<std::optional<PackageDeletion>> FindPackageDeletion(const client::LogHandle& handle,
                                                           const std::string& package,
                                                           const v1::AsOf& as_of) {
  ASSIGN_OR_RETURN(auto node, handle.Reader());
  PackageHistoryReader reader(std::move(node), handle.log(), package);
  std::map<std::string, Versions> items;
  ASSIGN_OR_RETURN(const bool has_deleted, reader.HasDeleted(as_of));
  if (has_deleted) {
    ASSIGN_OR_RETURN(items, ListVersions(reader.log(), package, "", as_of, false));
  }
  ASSIGN_OR_RETURN(const OwnDeletions of_items, reader.Deletions(items, as_of));
  const std::optional<Deletion>& own = of_items.last;
  ASSIGN_OR_RETURN(const auto needed, reader.NeededDeletions(as_of));
  if (!own && needed.empty()) return std::optional<PackageDeletion>();
  // What the package still needs outranks an own deletion that later work has replaced.
  Deletion deletion{.items = needed, .standing = true};
  if (own && (own->standing || needed.empty())) {
    deletion = *own;
    for (const ItemChange& change : needed) {
      const bool known = std::ranges::count(own->items, change.item, &ItemChange::item) > 0;
      if (!known) deletion.items.push_back(change);
    }
  }
  std::ranges::sort(deletion.items, {}, &ItemChange::index);
  const auto command = [&](uint64_t target) {
    return common::ApplicationCommand("restore package " + ShellWord(package)) +
           (target == 0 ? "" : " --as-of " + std::to_string(target) + " --keep-newer") +
           (handle.options().log.empty() ? "" : " --log " + ShellWord(handle.log()));
  };
  // Nobody may have meant these, so a later deletion must not hide them.
  std::map<int64_t, std::vector<ItemChange>, std::greater<>> unseen;
  for (const ItemChange& change : of_items.unseen) {
    if (std::ranges::count(deletion.items, change.item, &ItemChange::item) == 0)
      unseen[change.time_us].push_back(change);
  }
  const auto describe = [&command](int64_t time_us, const std::vector<ItemChange>& changes,
                                   bool with_target) {
    DeletedItems one{time_us, std::ranges::min(changes, {}, &ItemChange::index).index - 1, {}, {}};
    for (const ItemChange& change : changes) one.items.push_back(change.item);
    one.command = command(with_target ? one.as_of : 0);
    return one;
  };
  bool needs_target = !deletion.standing || as_of.at_case() != v1::AsOf::AT_NOT_SET;
  if (!needs_target) {
    // While an incident is open, a restore needs an explicit restore target.
    ASSIGN_OR_RETURN(const auto incidents, OpenIncidentsForPackages(handle));
    needs_target = !incidents.empty();
  }
  const int64_t time_us = (deletion.whole ? own->items : deletion.items).front().time_us;
  PackageDeletion found{
      describe(time_us, deletion.items, needs_target), deletion.whole, deletion.standing, {}};
  for (const auto& [at_us, changes] : unseen)
    found.unseen.push_back(describe(at_us, changes, true));
  for (const ItemChange& change : deletion.items) {
    const auto row = items.find(change.item);
    if (row != items.end() && IsRowItem(row->first) && row->second[0].deleted)
      found.row_records.insert(row->second[0].index);
  }
  return std::optional(std::move(found));
}

Result<WantedPackage> FindWantedPackage(const client::LogHandle& handle, const std::string& package,
                                        PlanRequest request, const PackageRestoreRequest& wish,
                                        Takers* takers) {
  ASSIGN_OR_RETURN(auto node, handle.Reader());
  PackageHistoryReader reader(std::move(node), handle.log(), package);
  WantedPackage wanted;
  request.scope.packages = {package};
  request.scope.pick = [&](const RestorePlan& begun) -> Result<DocumentSnapshot> {
    ASSIGN_OR_RETURN(wanted,
                     WantedFinder(&reader, package, request.as_of, begun, takers).Run(wish));
    if (wanted.rows.empty() && wanted.plan.files.found.documents.empty()) {
      return Status(Code::kNotFound,
                    Msg("the log has nothing of package {} at that recovery point", {package}),
                    Msg("kembarctl package show {}", {ShellWord(package)}));
    }
    return std::move(wanted.plan.files.found);
  };
  ASSIGN_OR_RETURN(wanted.plan, MakePlan(handle, request));
  // The plan has left out erased contents, and may have taken an earlier one that it trusts.
  auto chosen = std::exchange(wanted.files, {});
  for (const files::PlacedDocument& one : wanted.plan.files.found.documents) {
    const std::string item = DocumentItem(EncodePath(one.document.path));
    (wanted.files[item] = chosen[item]).placed = one;
  }
  return wanted;
}

}  // namespace kembar::restore
