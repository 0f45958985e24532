// SPDX-License-Identifier: Apache-2.0
#include "tools/common/client/needs.h"

#include <algorithm>
#include <functional>
#include <future>
#include <optional>
#include <ranges>
#include <set>
#include <span>
#include <tuple>
#include <utility>

#include "proto/wire/convert.h"
#include "replicator/log/record.h"
#include "replicator/plan/folder_files.h"
#include "replicator/schema/file_walk.h"
#include "replicator/schema/items.h"

namespace kembar::client {
namespace {

// For more folders than this, one listing of all files is faster than a call for each.
constexpr size_t kFoldersAskedMax = 500;

// Walks breadth-first from packages to their files, with few calls for each round. A "number" is a
// value by which a row refers to another row. An "attachment" is an item beside a row, with the
// numbers that the row holds and the file that it names. It is listed under its "holder": the hash
// of the row's package, or of the row's own number.
class NeedsFinder {
 public:
  NeedsFinder(LogHistory* log, uint64_t as_of, const std::vector<std::string>& packages, bool older)
      : log_(log),
        as_of_(as_of),
        older_(older),
        all_rows_(packages == AllRows()),
        only_(all_rows_ ? std::vector<std::string>() : packages) {}

  Result<Needs> Run() {
    // For all packages, the node searches its whole index. The walk goes on meanwhile.
    auto named = std::async(only_.empty() ? std::launch::async : std::launch::deferred,
                            [this] { return ListNamedDocuments(); });
    for (const std::string& package : Scopes()) RETURN_IF_ERROR(ReadPackage(package));
    RETURN_IF_ERROR(walk_.Run([this](const auto& holders) { return ReadRound(holders); },
                              [this](const Way& way) { Lose(way, Flaw::kNoRow); }));
    if (all_rows_ && all_) AddRowsOutsidePackages(*all_);
    RETURN_IF_ERROR(ReadFolders());
    ASSIGN_OR_RETURN(const std::vector<NamedDocument> documents, named.get());
    std::for_each(documents.rbegin(), documents.rend(),
                  [this](const NamedDocument& one) { PrependDocument(one); });
    std::ranges::sort(needs_.lost, {}, [](const LostNumber& one) {
      return std::tie(one.package, one.what.table, one.what.number);
    });
    return std::move(needs_);
  }

 private:
  // A package that holds a number.
  struct Way {
    std::string package;
    AttachmentNumber number = {};
  };
  struct WayToFolder {
    Way way;
    AttachmentName attachment;  // which names the folder
    uint64_t record = 0;
  };
  struct Folder {
    std::vector<WayToFolder> ways;
    std::vector<FileInFolder> files;
  };
  struct Listed {
    AttachmentName name;
    uint64_t index = 0;
    std::string payload;
  };

  // A document that a row names itself.
  struct NamedDocument {
    std::string item, package;
  };

  // "" stands for all packages.
  std::vector<std::string> Scopes() const {
    return only_.empty() ? std::vector<std::string>{""} : only_;
  }

  Result<std::vector<NamedDocument>> ListNamedDocuments() const {
    std::vector<NamedDocument> named;
    for (const std::string& package : Scopes()) {
      const HistoryQuery rows{
          .package = package, .as_of = as_of_, .older = older_, .living = true, .referring = true};
      RETURN_IF_ERROR(log_->Versions(rows, [&named](const LoggedVersion& row) {
        if (row.deleted) return true;
        for (const std::string& item : row.documents) named.push_back({item, row.package});
        return true;
      }));
    }
    return named;
  }

  // Returns the attachments in the order of their names.
  Result<std::vector<Listed>> List(const std::string& prefix,
                                   std::vector<std::string> names = {}) const {
    const HistoryQuery query{.package = kNoPackage,
                             .prefix = prefix,
                             .as_of = as_of_,
                             .older = older_,
                             .living = true,
                             .any_order = true,
                             .names = std::move(names)};
    std::vector<Listed> listed;
    RETURN_IF_ERROR(log_->Versions(query, [&listed](const LoggedVersion& version) {
      const std::optional<AttachmentName> name = ParseAttachmentItem(version.item);
      if (name && !version.deleted) listed.push_back({*name, version.index, version.payload});
      return true;
    }));
    std::ranges::sort(listed, {},
                      [](const Listed& one) { return std::pair(one.name.holder, one.name.row); });
    return listed;
  }

  void AddUser(const std::string& item, const std::string& package) {
    std::vector<std::string>& users = needs_.packages[IdOfName(item)];
    // Packages mostly come in order, and one file may have thousands.
    const auto at = std::ranges::lower_bound(users, package);
    if (at == users.end() || *at != package) users.insert(at, package);
  }

  void AddDocument(const std::string& item, const std::string& package, const StatedFile& stated) {
    DocumentNeed& need = needs_.documents.try_emplace(item, DocumentNeed{package}).first->second;
    if (std::ranges::count(need.stated, stated) == 0) need.stated.push_back(stated);
    AddUser(item, package);
  }

  // The same for a need that comes before all that were added.
  void PrependDocument(const NamedDocument& named) {
    DocumentNeed& need = needs_.documents[named.item];
    need.package = named.package;
    std::erase(need.stated, StatedFile());
    need.stated.emplace(need.stated.begin());
    AddUser(named.item, named.package);
  }

  void Ask(const std::string& package, const std::vector<AttachmentNumber>& numbers) {
    for (const AttachmentNumber& number : numbers) {
      walk_.Ask(HolderOfPackage(package), HolderOfNumber(number.table, number.number),
                {{package, number}, number.optional});
    }
  }

  // Reads the numbers that the rows of a package ("": of all) hold.
  Status ReadPackage(const std::string& package) {
    ASSIGN_OR_RETURN(
        std::vector<Listed> listed,
        List(package.empty() ? kAttachmentPrefix : AttachmentsOf(HolderOfPackage(package))));
    for (Listed& one : listed) {
      if (one.name.ByNumber()) continue;
      // No number leads to this attachment, so its memory is freed.
      const Result<Attachment> row = DecodeAttachment(std::exchange(one.payload, {}));
      if (row.ok()) {
        Ask(row->package, row->numbers);
        continue;
      }
      Lose({package.empty() ? kNoPackage : package, {"record", std::to_string(one.index)}},
           Flaw::kNotWhole);
    }
    if (package.empty()) all_ = std::move(listed);
    return {};
  }

  void Lose(const Way& way, Flaw flaw) {
    needs_.lost.push_back(
        {way.package, {.flaw = flaw, .table = way.number.table, .number = way.number.number}});
  }

  void Follow(const Way& way, const Result<Attachment>& row, const AttachmentName& name,
              uint64_t index) {
    if (!row.ok()) return Lose(way, Flaw::kNotWhole);
    if (!only_.empty()) needs_.rows[row->row] = row->package;
    AddUser(row->row, way.package);
    Ask(way.package, row->numbers);
    if (!row->folder.empty()) {
      folders_[row->folder].ways.push_back({way, name, index});
    } else if (row->document == "") {
      Lose(way, Flaw::kNoFile);
    } else if (row->document) {
      AddDocument(*row->document, way.package, row->stated);
    }
  }

  void Answer(std::span<const Listed> listed) {
    for (const Listed& one : listed) {
      const auto askers = walk_.Answer(one.name.holder);
      if (askers.empty()) continue;
      const Result<Attachment> row = DecodeAttachment(one.payload);
      for (const auto& asker : askers) Follow(asker.way, row, one.name, one.index);
    }
  }

  void AddRowsOutsidePackages(std::span<const Listed> listed) {
    for (const Listed& one : listed) {
      if (!one.name.ByNumber()) continue;
      const Result<Attachment> row = DecodeAttachment(one.payload);
      if (!row.ok() || !needs_.PackagesOf(row->row).empty()) continue;
      if (!row->folder.empty()) {
        const Way way{kNoPackage, {"", "", /*optional=*/true}};
        folders_[row->folder].ways.push_back({way, one.name, one.index});
      } else if (row->document && !row->document->empty()) {
        AddDocument(*row->document, kNoPackage, row->stated);
      }
    }
  }

  Status ReadRound(const std::vector<NameId>& holders) {
    std::vector<Listed> some;
    if (!all_ && !holders.empty()) {
      ASSIGN_OR_RETURN(some,
                       List("", {std::from_range, std::views::transform(holders, AttachmentsOf)}));
    }
    const std::vector<Listed>& listed = all_ ? *all_ : some;
    const auto of = [](const Listed& one) { return one.name.holder; };
    for (const NameId holder : holders) Answer(std::ranges::equal_range(listed, holder, {}, of));
    return {};
  }

  // Lists the files of one folder, or of all.
  Status ListFiles(const std::string& prefix) {
    return ListFilesBelow(log_, prefix, as_of_, [&](const FileInFolder& file) {
      for (const std::string_view name : FoldersOfDocument(file.item)) {
        const auto folder = folders_.find(name);
        if (folder != folders_.end() && (prefix == kDocumentPrefix || name == prefix))
          folder->second.files.push_back(file);
      }
    });
  }

  Status ReadFolders() {
    const bool many = folders_.size() > kFoldersAskedMax;
    if (many) RETURN_IF_ERROR(ListFiles(kDocumentPrefix));
    for (const auto& [name, folder] : folders_) {
      if (!many) RETURN_IF_ERROR(ListFiles(name));
      for (const WayToFolder& to : folder.ways) {
        const Way& way = to.way;
        const auto since = [this, &to, id = IdOfName(name)] {
          return NamedSince(log_, AttachmentItem(to.attachment), to.record, id);
        };
        ASSIGN_OR_RETURN(const auto ends, EndsInFolder(log_, folder.files, since));
        if (ends.empty() && !way.number.optional) Lose(way, Flaw::kNoFile);
        for (const auto& end : ends) AddDocument(end.first, way.package, {});
      }
    }
    return {};
  }

  LogHistory* const log_;
  const uint64_t as_of_;
  const bool older_;  // older versions of rows count too
  const bool all_rows_;
  const std::vector<std::string> only_;
  Needs needs_;
  FileWalk<Way> walk_;
  std::optional<std::vector<Listed>> all_;  // all attachments, which are listed at most once
  std::map<std::string, Folder, std::less<>> folders_;
};

}  // namespace

const std::vector<std::string>& Needs::PackagesOf(std::string_view item) const {
  static const std::vector<std::string> kNobody;
  const auto found = packages.find(IdOfName(item));
  return found == packages.end() ? kNobody : found->second;
}

Result<Needs> FindNeeds(LogHistory* log, uint64_t as_of, const std::vector<std::string>& packages) {
  return NeedsFinder(log, as_of, packages, /*older=*/false)
      .Run()
      .Prepend(Msg("read what rows refer to"));
}

Result<Needs> FindNeedsOfAllVersions(LogHistory* log, uint64_t as_of) {
  return NeedsFinder(log, as_of, AllRows(), /*older=*/true)
      .Run()
      .Prepend(Msg("read what rows refer to"));
}

NeededDocument NeededFrom(const v1::NeededDocument& in) {
  // A later release may know further flaws.
  const bool known = in.flaw() >= v1::FLAW_NONE && in.flaw() <= v1::FLAW_EMPTIED;
  return {.flaw = known ? FromProtoEnum<Flaw>(in.flaw()) : Flaw::kNotWhole,
          .item = in.item(),
          .row = in.row(),
          .table = in.table(),
          .number = in.number(),
          .index = in.index(),
          .received_us = in.received_us(),
          .size = in.size(),
          .sha256 = in.sha256().size() == Digest().size() ? DigestFromBytes(in.sha256()) : Digest(),
          .stated_size = in.stated_size(),
          .algorithm = in.algorithm(),
          .name = OwnFileName(in.name()),
          .erasure_id = in.release()};
}

Assignment AssignmentOf(const v1::Package& package) {
  const v1::Assignment stated_assignment = package.assignment();
  const bool known =
      stated_assignment >= v1::ASSIGNMENT_NOT_NEEDED && stated_assignment <= v1::ASSIGNMENT_BY_ROWS;
  return known ? FromProtoEnum<Assignment>(stated_assignment) : Assignment::kNotNeeded;
}

PackageState StateOfPackage(const v1::Package& package) {
  const v1::PackageState state = package.state();
  if (state == v1::PACKAGE_STATE_UNSPECIFIED || !v1::PackageState_IsValid(state))
    return PackageState::kAtRisk;
  return FromProtoEnum<PackageState>(state);
}

std::vector<std::string> NotStored(const v1::ShowPackageResponse& shown) {
  std::set<std::string> differing;
  for (const v1::NeededDocument& one : shown.documents()) {
    if (IsOtherContent(NeededFrom(one).flaw)) differing.insert(one.item());
  }
  std::vector<std::string> missing;
  for (const v1::ItemVersion& item : shown.items()) {
    for (const std::string& name : item.missing()) {
      if (!differing.contains(name)) missing.push_back(name);
    }
  }
  return missing;
}

}  // namespace kembar::client
