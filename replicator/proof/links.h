// SPDX-License-Identifier: Apache-2.0
// links.h — during which parts of a log a document belonged to a package, by records alone.
//
// A document belongs to a package while its own record is in it, while a row of the package names
// it, or while the items `attachment/…` lead to it (docs/reference/mapping.md). All records of one
// such way must be the newest versions of their items at the same index. So a path or a number that
// another package uses later does not give this package a further file.
//
// The node that makes a proof and the auditor who checks it both ask here.
//
// Pure.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "replicator/log/record.h"
#include "replicator/schema/attachment.h"

namespace kembar::proof {

// The package of an entry that stands for a withheld record. Such a record names another package.
// Its entry is a put that has only an index and an item.
inline constexpr std::string_view kWithheldPackage;
RecordView WithheldEntry(uint64_t index, std::string_view item);

inline constexpr uint64_t kNoEnd = UINT64_MAX;

// The indices from `from` to before `to`.
struct Period {
  uint64_t from = 0;
  uint64_t to = kNoEnd;

  bool operator==(const Period&) const = default;
  bool empty() const { return from >= to; }
  Period And(const Period& other) const {
    return {std::max(from, other.from), std::min(to, other.to)};
  }
};

enum class Way : uint8_t { kOwn, kRow, kAttachment };

struct Link {
  Period period;
  Way way = Way::kOwn;
  std::string row = {};  // the item of the package's row at which the way begins
  StatedFile stated = {};
  uint64_t last = 0;  // the attachment that names the document or its folder; 0: none does
};

struct Links {
  // How long each put is the newest version of its item, by its index.
  std::map<uint64_t, Period> lives;
  // The links to each document, by its item. The log may lack the document.
  std::map<std::string, std::vector<Link>, std::less<>> documents;
  // The same for the folders that rows name. The entries in them are also among `documents`.
  std::map<std::string, std::vector<Link>, std::less<>> folders;
  // The indices of the attachments that are on a way from the package.
  std::set<uint64_t> attachments;

  // The links that have led to this put of a document, each cut to the life of the put.
  std::vector<Link> To(const RecordView& put) const;
};

// `entries` are puts and deletions with ascending indices. They may have any content.
Links FindLinks(std::string_view package, std::span<const RecordView> entries);

}  // namespace kembar::proof
