// SPDX-License-Identifier: Apache-2.0
#include "replicator/core/damage.h"

#include <algorithm>
#include <iterator>
#include <optional>
#include <utility>

namespace kembar {
namespace {

// Failing to read a record takes about as long as reading this many bytes.
constexpr size_t kLostRecordBytes = 256;

// Checks one record, and adds it to the frontier, if that is known.
bool IsSound(std::string_view frame, std::string_view hashes,
             std::optional<merkle::Frontier>* frontier) {
  const Digest leaf = DigestFromBytes(hashes.substr(0, sizeof(Digest)));
  bool sound = merkle::HashLeaf(frame) == leaf;
  if (!*frontier) return sound;
  std::vector<merkle::Node> nodes;
  (*frontier)->Append(leaf, &nodes);
  for (const merkle::Node& node : nodes) {
    sound = sound && hashes.substr(node.level * sizeof(Digest)).starts_with(AsBytes(node.hash));
  }
  return sound;
}

Result<bool> IsReadable(const LogStore& store, const std::string& log, uint64_t index) {
  const Status read =
      store.Pick(log, std::span(&index, 1), [](uint64_t, std::string_view) { return true; });
  if (read.code() != Code::kCorrupt) RETURN_IF_ERROR(read);
  return read.ok();
}

// The gap ends where the tree's edge is known. That may be after the last unreadable record.
Result<FrameBatch> GapFrom(const LogStore& store, const std::string& log, uint64_t from,
                           uint64_t last, uint64_t to) {
  ASSIGN_OR_RETURN(const Digest before, store.RootAt(log, from - 1));
  Result<merkle::Frontier> after = FrontierAt(store, log, last);
  while (after.status().code() == Code::kCorrupt &&
         last < std::min(to, from + kLostRecordsMax - 1)) {
    after = FrontierAt(store, log, ++last);
  }
  RETURN_IF_ERROR(after.status());
  FrameBatch gap{.first_index = from,
                 .frames = std::vector<std::string>(last + 1 - from),
                 .prev_root = before,
                 .root = after->Root(),
                 .lost_edge = after->edge()};
  ASSIGN_OR_RETURN(auto controls, store.ControlFrames(log, from, last));
  for (auto& [index, frame] : controls) {
    gap.bytes += frame.size();
    gap.frames[index - from] = std::move(frame);
  }
  return gap;
}

}  // namespace

// ---- IndexRanges -------------------------------------------------------------------------------

void IndexRanges::Add(uint64_t first, uint64_t last) {
  auto next = ranges_.upper_bound(first);
  if (next != ranges_.begin() && std::prev(next)->second + 1 >= first) --next;
  for (; next != ranges_.end() && next->first - 1 <= last; next = ranges_.erase(next)) {
    first = std::min(first, next->first);
    last = std::max(last, next->second);
  }
  ranges_[first] = last;
}

void IndexRanges::Remove(uint64_t first, uint64_t last) {
  if (first > last) return;
  if (const uint64_t end = LastOf(last); end > last) ranges_[last + 1] = end;
  const auto next = ranges_.erase(ranges_.lower_bound(first), ranges_.upper_bound(last));
  if (next == ranges_.begin()) return;
  uint64_t& end_before = std::prev(next)->second;
  end_before = std::min(end_before, first - 1);
}

uint64_t IndexRanges::LastOf(uint64_t index) const {
  const auto next = ranges_.upper_bound(index);
  return next == ranges_.begin() || std::prev(next)->second < index ? 0 : std::prev(next)->second;
}

uint64_t IndexRanges::After(uint64_t index) const {
  if (Contains(index + 1)) return index + 1;
  const auto next = ranges_.upper_bound(index);
  return next == ranges_.end() ? 0 : next->first;
}

uint64_t IndexRanges::count() const {
  uint64_t sum = 0;
  for (const auto& [first, last] : ranges_) sum += last + 1 - first;
  return sum;
}

// ---- Checking ----------------------------------------------------------------------------------

Result<merkle::Frontier> FrontierAt(const LogStore& store, const std::string& log, uint64_t size) {
  return merkle::LoadFrontier(
      size, [&](uint8_t level, uint64_t offset) { return store.TreeNode(log, level, offset); });
}

// VisitStored stops at the first unreadable record. So each round of the loop checks one readable
// run, notes the record that ended it, and goes on after that. The tree's edge before a run may be
// lost too. Then only the leaves of that run can be checked.
Result<CheckedRecords> CheckRecords(const LogStore& store, const std::string& log, uint64_t from,
                                    uint64_t to, size_t bytes_max) {
  CheckedRecords checked{.next = from};
  while (checked.next <= to && checked.bytes < bytes_max && !checked.ended) {
    const uint64_t first = checked.next;
    std::optional<merkle::Frontier> frontier;
    const auto check = [&](std::string_view frame, std::string_view hashes) {
      if (checked.next == first) {
        Result<merkle::Frontier> before = FrontierAt(store, log, first - 1);
        if (before.ok()) frontier = *std::move(before);
      }
      if (!IsSound(frame, hashes, &frontier)) checked.damaged.Add(checked.next, checked.next);
      ++checked.next;
      checked.bytes += frame.size() + hashes.size();
      return checked.bytes < bytes_max;
    };
    const Status read = store.VisitStored(log, first, to, check);
    if (read.ok()) break;
    if (read.code() != Code::kCorrupt) return read;
    // A record that cannot be read may also lie beyond the end, if the log was truncated.
    checked.ended = store.TreeNode(log, 0, checked.next - 1).status().code() == Code::kNotFound;
    if (checked.ended) break;
    checked.damaged.Add(checked.next, checked.next);
    ++checked.next;
    checked.bytes += kLostRecordBytes;
  }
  return checked;
}

// ---- Reading -----------------------------------------------------------------------------------

Result<RecordsOrGap> ReadRecordsOrGap(const LogStore& store, const std::string& log, uint64_t from,
                                      uint64_t to, size_t bytes_max) {
  RecordsOrGap found{.last = from - 1};
  size_t bytes = 0;
  const Status read =
      store.VisitStored(log, from, to, [&](std::string_view frame, std::string_view hashes) {
        if (!hashes.starts_with(AsBytes(merkle::HashLeaf(frame)))) return false;
        found.frames.emplace_back(frame);
        ++found.last;
        bytes += frame.size();
        return bytes < bytes_max;
      });
  if (read.code() != Code::kCorrupt) RETURN_IF_ERROR(read);
  if (!found.frames.empty()) return found;
  while (found.last < std::min(to, from + kGapRecordsMax - 1)) {
    const Result<bool> readable = IsReadable(store, log, found.last + 1);
    if (readable.status().code() == Code::kNotFound && found.last >= from) break;
    RETURN_IF_ERROR(readable.status());
    // The record was repaired just now.
    if (*readable && found.last < from) return ReadRecordsOrGap(store, log, from, to, bytes_max);
    if (*readable) break;
    ++found.last;
  }
  return found;
}

Result<FrameBatch> ReadPastDamage(const LogStore& store, const std::string& log, uint64_t from,
                                  uint64_t to, size_t bytes_max) {
  Result<FrameBatch> batch = store.Read(log, from, to, bytes_max);
  if (batch.status().code() != Code::kCorrupt) return batch;
  ASSIGN_OR_RETURN(const RecordsOrGap found, ReadRecordsOrGap(store, log, from, to, bytes_max));
  if (found.frames.empty()) return GapFrom(store, log, from, found.last, to);
  return store.Read(log, from, found.last, bytes_max);
}

PeerRead ReadForPeerPastDamage(const Store& store, const std::string& log, const ReadAndSend& order,
                               const std::function<bool(uint64_t index)>& is_lost) {
  PeerRead result = ReadForPeer(store, log, order);
  if (result.done.status.code() != Code::kCorrupt) return result;
  Result<FrameBatch> read =
      ReadPastDamage(store, log, order.first_index, order.last_index, order.bytes_max);
  if (!read.ok() || (!read->lost_edge.empty() && !is_lost(order.first_index))) return result;
  result.done.status = {};
  result.done.last_index = read->last_index();
  result.done.bytes = read->bytes;
  result.entries.batch = std::make_shared<const FrameBatch>(*std::move(read));
  return result;
}

Result<std::vector<ItemVersion>> ItemsAmong(const ItemIndex& index, const std::string& log,
                                            const IndexRanges& records) {
  std::vector<ItemVersion> found;
  if (records.empty()) return found;
  const uint64_t lowest = records.ranges().begin()->first;
  const ItemRange range{.as_of = records.ranges().rbegin()->second, .brief = true};
  RETURN_IF_ERROR(index.VisitItems(log, range, [&](const ItemVersion& version) {
    if (records.Contains(version.index)) found.push_back(version);
    return version.index > lowest ? Visit::kNext : Visit::kNextItem;
  }));
  std::ranges::sort(found, {}, &ItemVersion::index);
  return found;
}

}  // namespace kembar
