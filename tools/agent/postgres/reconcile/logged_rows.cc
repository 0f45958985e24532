// SPDX-License-Identifier: Apache-2.0
#include "tools/agent/postgres/reconcile/logged_rows.h"

#include <algorithm>
#include <cstring>

#include "replicator/base/bytes.h"

namespace kembar::agent {
namespace {

uint64_t BeginningOfName(const std::array<uint32_t, 4>& name) {
  return uint64_t{name[0]} << 32 | name[1];
}

}  // namespace

LoggedRows::Content LoggedRows::Content::Of(const Digest& payload_sha256,
                                            const std::vector<std::string>& documents) {
  size_t hash = 0;
  for (const std::string& item : documents) hash = hash * 31 + std::hash<std::string>()(item);
  return {ReadBigEndian64(AsBytes(payload_sha256)), static_cast<uint32_t>(hash)};
}

LoggedRows::Name LoggedRows::NameOf(const std::string& item) {
  Name name;
  std::memcpy(name.data(), Sha256({item}).data(), sizeof name);
  return name;
}

// The piles are in the order of the names, so each can be sorted by itself.
void LoggedRows::Add(const std::string& item, const std::string& package, const Content& content) {
  static_assert(kPiles == 256 && sizeof(Entry) == 32);
  const auto [number, is_new] =
      package_numbers_.try_emplace(package, static_cast<uint32_t>(packages_.size()));
  if (is_new) packages_.push_back(package);
  const Entry entry{NameOf(item), content.payload, content.documents, number->second};
  piles_.Add(entry.name[0] >> 24, {reinterpret_cast<const char*>(&entry), sizeof entry});
}

Status LoggedRows::Sort() {
  std::vector<Entry> entries;  // of one pile, after those that have not filled a block
  const auto append = [&entries](std::string_view records) {
    const size_t before = entries.size();
    entries.resize(before + records.size() / sizeof(Entry));
    if (!records.empty()) std::memcpy(&entries[before], records.data(), records.size());
    return Status();
  };
  for (size_t pile = 0; pile < kPiles; ++pile) {
    RETURN_IF_ERROR(piles_.Take(pile, append));
    std::sort(entries.begin(), entries.end(), [](const Entry& a, const Entry& b) {
      const uint64_t x = BeginningOfName(a.name), y = BeginningOfName(b.name);
      return x != y ? x < y : a.package < b.package;
    });
    size_t done = 0;
    for (; entries.size() - done >= kBlockRows; done += kBlockRows) {
      AddBlock(std::span(entries).subspan(done, kBlockRows));
    }
    entries.erase(entries.begin(), entries.begin() + static_cast<ptrdiff_t>(done));
  }
  if (!entries.empty()) AddBlock(entries);
  return {};
}

void LoggedRows::AddBlock(std::span<const Entry> entries) {
  sorted_.Add({reinterpret_cast<const char*>(entries.data()), entries.size_bytes()});
  firsts_.push_back(BeginningOfName(entries.front().name));
  taken_.resize(taken_.size() + entries.size());
}

Status LoggedRows::Find(const std::string& item) {
  found_.clear();
  if (firsts_.empty()) return {};
  const Name name = NameOf(item);
  const uint64_t wanted = BeginningOfName(name);
  // The block before the first one that begins with this name may end with it.
  auto block = static_cast<size_t>(std::lower_bound(firsts_.begin(), firsts_.end(), wanted) -
                                   firsts_.begin());
  for (block -= std::min<size_t>(block, 1); block < firsts_.size() && firsts_[block] <= wanted;
       ++block) {
    ASSIGN_OR_RETURN(const std::string_view bytes, sorted_.Read(block));
    const char* at = bytes.data();
    for (size_t i = 0, count = bytes.size() / sizeof(Entry); i < count; ++i, at += sizeof(Entry)) {
      if (std::memcmp(at, &name, sizeof name) != 0) continue;
      Found& one = found_.emplace_back();
      std::memcpy(&one.entry, at, sizeof(Entry));
      one.place = block * kBlockRows + i;
    }
  }
  return {};
}

Result<std::optional<LoggedRows::Row>> LoggedRows::Take(const std::string& item,
                                                        const std::string& package) {
  RETURN_IF_ERROR(Find(item));
  was_taken_before_ =
      std::ranges::any_of(found_, [this](const Found& one) -> bool { return taken_[one.place]; });
  const Found* best = nullptr;
  for (const Found& one : found_) {
    if (taken_[one.place]) continue;
    if (best == nullptr || packages_[one.entry.package] == package) best = &one;
  }
  if (best == nullptr) return std::optional<Row>();
  taken_[best->place] = true;
  const Entry& entry = best->entry;
  return std::optional(Row{packages_[entry.package], {entry.payload, entry.documents}});
}

Result<LoggedRows::Left> LoggedRows::IsLeft(const std::string& item, const std::string& package) {
  RETURN_IF_ERROR(Find(item));
  bool left = false, twin_taken = false;
  for (const Found& one : found_) {
    if (taken_[one.place]) twin_taken = true;
    if (!taken_[one.place] && packages_[one.entry.package] == package) left = true;
  }
  if (!left) return Left::kTaken;
  return twin_taken ? Left::kTwin : Left::kAlone;
}

}  // namespace kembar::agent
