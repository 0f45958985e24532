// SPDX-License-Identifier: Apache-2.0
#include "tools/client/needs.h"

#include <algorithm>
#include <functional>
#include <optional>
#include <tuple>
#include <utility>

#include "proto/wire/convert.h"
#include "replicator/log/record.h"
#include "replicator/schema/items.h"
#include "tools/client/reader.h"

namespace kembar::client {
namespace {

// For more holders than this, one listing of all attachments is faster than a call for each.
constexpr size_t kHoldersAskedMax = 500;

// Follows the numbers of packages step by step: each round reads the rows of the numbers that the
// round before has found.
class NeedsFinder {
 public:
  NeedsFinder(NodeStubs* node, const std::string& log, const v1::AsOf& as_of,
              const std::vector<std::string>& packages)
      : node_(node), log_(log), as_of_(as_of), only_(packages) {}

  Result<Needs> Run() {
    if (only_.empty()) RETURN_IF_ERROR(ReadPackage("", kAttachmentPrefix));
    for (const std::string& package : only_) {
      RETURN_IF_ERROR(ReadPackage(package, AttachmentsOf(HolderOfPackage(package))));
    }
    while (!next_.empty()) RETURN_IF_ERROR(ReadRound(std::exchange(next_, {})));
    std::ranges::sort(needs_.lost, {}, [](const LostNumber& one) {
      return std::tie(one.package, one.what.table, one.what.number);
    });
    return std::move(needs_);
  }

 private:
  // A package that holds a number.
  struct Asker {
    std::string package;
    AttachmentNumber number;
    bool answered = false;
  };
  using Round = std::unordered_map<NameId, std::vector<Asker>>;
  using Take = std::function<void(const AttachmentName&, const Attachment&)>;

  Status List(const std::string& prefix, const std::function<bool(const AttachmentName&)>& wanted,
              const Take& take) const {
    return ForEachLiving(
        node_, log_, as_of_, kNoPackage, prefix, [&](const v1::ItemVersion& version) -> Status {
          const std::optional<AttachmentName> name = ParseAttachmentItem(version.item());
          if (!name || !wanted(*name)) return {};
          ASSIGN_OR_RETURN(
              const Attachment attachment,
              DecodeAttachment(version.payload()).Prepend(Msg("record {}", {version.index()})));
          take(*name, attachment);
          return {};
        });
  }

  void AddUser(const std::string& item, const std::string& package) {
    std::vector<std::string>& users = needs_.packages[IdOfName(item)];
    // Packages mostly come in order, and one file may have thousands.
    const auto at = std::ranges::lower_bound(users, package);
    if (at == users.end() || *at != package) users.insert(at, package);
  }

  void AddDocument(const std::string& item, const std::string& package, const StatedFile& stated) {
    DocumentNeed& need = needs_.documents.try_emplace(item, DocumentNeed{package}).first->second;
    if (stated != StatedFile() && std::ranges::count(need.stated, stated) == 0) {
      need.stated.push_back(stated);
    }
    AddUser(item, package);
  }

  void Ask(const std::string& package, const std::vector<AttachmentNumber>& numbers) {
    for (const AttachmentNumber& number : numbers) {
      const NameId holder = HolderOfNumber(number.table, number.number);
      const auto [known, is_new] =
          optional_.try_emplace({HolderOfPackage(package), holder}, number.optional);
      if (!is_new && (number.optional || !known->second)) continue;
      known->second = number.optional;
      next_[holder].push_back({package, number});
    }
  }

  // Reads what the rows of a package ("": of all) name themselves.
  Status ReadPackage(const std::string& package, const std::string& attachments) {
    v1::ListItemsRequest request = ItemsRequest(log_, as_of_, package);
    request.set_referring(true);
    request.set_living(true);
    RETURN_IF_ERROR(ListItems(node_, request, [this](const v1::ItemVersion& row) {
      if (row.kind() != v1::RECORD_KIND_PUT) return true;
      for (const std::string& item : row.documents()) AddDocument(item, row.package(), {});
      return true;
    }));
    return List(
        attachments, [](const AttachmentName& name) { return !name.ByNumber(); },
        [this](const AttachmentName&, const Attachment& row) { Ask(row.package, row.numbers); });
  }

  void Lose(const Asker& asker, Flaw flaw) {
    needs_.lost.push_back(
        {asker.package,
         {.flaw = flaw, .table = asker.number.table, .number = asker.number.number}});
  }

  Status ReadRound(Round round) {
    const auto wanted = [&round](const AttachmentName& name) {
      return round.contains(name.holder);
    };
    const auto take = [&](const AttachmentName& name, const Attachment& row) {
      if (!only_.empty()) needs_.rows[row.row] = row.package;
      for (Asker& asker : round.at(name.holder)) {
        asker.answered = true;
        AddUser(row.row, asker.package);
        Ask(asker.package, row.numbers);
        if (!row.document) continue;
        if (row.document->empty()) {
          Lose(asker, Flaw::kNoFile);
        } else {
          AddDocument(*row.document, asker.package, row.stated);
        }
      }
    };
    const bool many = round.size() > kHoldersAskedMax;
    if (many) RETURN_IF_ERROR(List(kAttachmentPrefix, wanted, take));
    for (const auto& [holder, askers] : round) {
      if (!many) RETURN_IF_ERROR(List(AttachmentsOf(holder), wanted, take));
      for (const Asker& asker : askers) {
        if (!asker.answered && !asker.number.optional) Lose(asker, Flaw::kNoRow);
      }
    }
    return {};
  }

  NodeStubs* const node_;
  const std::string& log_;
  const v1::AsOf& as_of_;
  const std::vector<std::string>& only_;
  Needs needs_;
  Round next_;
  // The numbers that were asked for, by package and holder. True: no row insists on it so far.
  std::map<std::pair<NameId, NameId>, bool> optional_;
};

}  // namespace

const std::vector<std::string>& Needs::PackagesOf(std::string_view item) const {
  static const std::vector<std::string> kNobody;
  const auto found = packages.find(IdOfName(item));
  return found == packages.end() ? kNobody : found->second;
}

Result<Needs> FindNeeds(NodeStubs* node, const std::string& log, const v1::AsOf& as_of,
                        const std::vector<std::string>& packages) {
  return NeedsFinder(node, log, as_of, packages).Run().Prepend(Msg("read what rows refer to"));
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
          .release = in.release()};
}

Assignment AssignmentOf(const v1::Package& package) {
  const v1::Assignment said = package.assignment();
  const bool known = said >= v1::ASSIGNMENT_NOT_NEEDED && said <= v1::ASSIGNMENT_BY_ROWS;
  return known ? FromProtoEnum<Assignment>(said) : Assignment::kNotNeeded;
}

}  // namespace kembar::client
