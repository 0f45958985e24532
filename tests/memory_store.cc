// SPDX-License-Identifier: Apache-2.0
// memory_store.cc — see memory_store.h.
#include "tests/memory_store.h"

#include <algorithm>

#include "replicator/base/check.h"
#include "replicator/log/items.h"

namespace kembar {

struct MemoryStore::Entry {
  std::string frame;
  Record record;  // without its payload
  std::optional<ItemVersion> version;
  std::string intact = {};  // the frame before it was corrupted; empty: it was not

  // An index has its names from the time when the record was written.
  const std::string& indexed() const { return intact.empty() ? frame : intact; }
};

struct MemoryStore::Change {
  std::string log;
  std::optional<Truncation> truncate;
  std::vector<std::shared_ptr<Entry>> entries;
  std::vector<merkle::Node> nodes;
  std::optional<HardState> hard;
  bool remove = false;
};

struct MemoryStore::LogData {
  using Entries = std::vector<std::shared_ptr<Entry>>;
  struct Quarantine {
    QuarantineInfo info;
    Entries entries;
  };
  using ItemKey = std::pair<std::string, std::string>;  // package, item

  Entries entries;                         // entries[i] has index i + 1
  std::vector<std::vector<Digest>> nodes;  // nodes[level][offset]
  std::vector<Quarantine> quarantines;     // quarantines[i] has id i + 1
  HardState hard;
  bool removed = false;  // nothing else is here then
  // Derived from the entries: stacks of indices, newest last, so that truncation pops.
  std::vector<uint64_t> controls;
  std::map<ItemKey, std::vector<uint64_t>> items;  // the item index, together with `sources`
  std::map<std::string, std::vector<uint64_t>> sources;

  uint64_t last_index() const { return entries.size(); }
  uint64_t LastBatchEnd() const;
  const Entry& At(uint64_t index) const { return *entries[index - 1]; }
  Result<Digest> Node(uint8_t level, uint64_t offset) const;
  merkle::NodeReader NodeReader() const;
  // Fails when the frame's leaf hash differs: the frame is not the one that was written.
  Status CheckFrame(const std::string& log, uint64_t index) const;

  void Append(const std::shared_ptr<Entry>& entry);
  void AddToIndex(const Entry& entry);
  void RebuildIndex();
  void Truncate(const Truncation& truncation);
  void RemoveLast();
};

uint64_t MemoryStore::LogData::LastBatchEnd() const {
  uint64_t index = last_index();
  while (index > 0 && !At(index).record.batch_end) --index;
  return index;
}

Result<Digest> MemoryStore::LogData::Node(uint8_t level, uint64_t offset) const {
  if (level < nodes.size() && offset < nodes[level].size()) return nodes[level][offset];
  return Status(Code::kNotFound,
                Msg("no tree node at level {} offset {}", {uint32_t{level}, offset}));
}

merkle::NodeReader MemoryStore::LogData::NodeReader() const {
  return [this](uint8_t level, uint64_t offset) { return Node(level, offset); };
}

Status MemoryStore::LogData::CheckFrame(const std::string& log, uint64_t index) const {
  if (merkle::HashLeaf(At(index).frame) == nodes[0][index - 1]) return Status::Ok();
  return {Code::kCorrupt, Msg("log {} index {}: frame differs from its leaf hash", {log, index})};
}

void MemoryStore::LogData::Append(const std::shared_ptr<Entry>& entry) {
  entries.push_back(entry);
  if (IsControl(entry->record.kind)) controls.push_back(entry->record.index);
  AddToIndex(*entry);
}

void MemoryStore::LogData::AddToIndex(const Entry& entry) {
  const Record& record = entry.record;
  if (entry.version) {
    ForIndexedNames(*ViewRecord(entry.indexed()),
                    [&](std::string_view package, std::string_view name) {
                      items[{std::string(package), std::string(name)}].push_back(record.index);
                    });
  }
  if (!record.source.empty()) sources[record.source].push_back(record.index);
}

void MemoryStore::LogData::RebuildIndex() {
  items.clear();
  sources.clear();
  for (const std::shared_ptr<Entry>& entry : entries) AddToIndex(*entry);
}

void MemoryStore::LogData::RemoveLast() {
  const std::shared_ptr<Entry> entry = entries.back();
  entries.pop_back();
  const Record& record = entry->record;
  auto pop = [&record](auto* stacks, const auto& key) {
    auto stack = stacks->find(key);
    CHECK(stack != stacks->end() && stack->second.back() == record.index);
    stack->second.pop_back();
    if (stack->second.empty()) stacks->erase(stack);
  };
  if (entry->version) {
    ForIndexedNames(*ViewRecord(entry->indexed()),
                    [&](std::string_view package, std::string_view name) {
                      pop(&items, ItemKey{std::string(package), std::string(name)});
                    });
  }
  if (!record.source.empty()) pop(&sources, record.source);
  if (IsControl(record.kind)) controls.pop_back();
}

void MemoryStore::LogData::Truncate(const Truncation& truncation) {
  if (truncation.after == last_index()) return;
  auto first = entries.begin() + static_cast<ptrdiff_t>(truncation.after);
  quarantines.push_back({.info = {.id = quarantines.size() + 1,
                                  .origin = truncation.origin,
                                  .time_us = truncation.time_us,
                                  .first_index = truncation.after + 1,
                                  .last_index = last_index(),
                                  .acknowledged_to = truncation.acknowledged_to},
                         .entries = Entries(first, entries.end())});
  while (last_index() > truncation.after) RemoveLast();
  for (size_t level = 0; level < nodes.size(); ++level) {
    nodes[level].resize(truncation.after >> level);
  }
}

MemoryStore::MemoryStore(std::string node_uuid)
    : first_uuid_(std::move(node_uuid)),
      node_uuid_(first_uuid_),
      now_(std::make_unique<LogMap>()),
      durable_(std::make_unique<LogMap>()) {}

MemoryStore::~MemoryStore() = default;

// Decodes what `write` brings and CHECKs that it continues the log as `data` has it.
MemoryStore::Change MemoryStore::Prepare(const LogData& data, const LogWrite& write) {
  Change change{write.log, write.truncate, {}, write.nodes, write.hard, write.remove};
  CHECK(!data.removed && !(write.remove && (write.truncate || write.batch || write.hard)));
  CHECK(!write.truncate || write.truncate->after <= data.last_index());
  CHECK(write.batch || write.nodes.empty());
  if (!write.batch) return change;

  uint64_t last = write.truncate ? write.truncate->after : data.last_index();
  uint64_t epoch = last == 0 ? 0 : data.At(last).record.epoch;
  int64_t time_us = last == 0 ? INT64_MIN : data.At(last).record.time_us;
  Result<merkle::Frontier> frontier = merkle::LoadFrontier(last, data.NodeReader());
  std::vector<merkle::Node> completed;
  CHECK_MSG(write.batch->first_index == last + 1, "batch does not continue log " + write.log);
  CHECK(!write.batch->frames.empty());
  for (const std::string& frame : write.batch->frames) {
    Result<RecordView> record = ViewRecord(frame);
    CHECK_MSG(record.ok(), record.status().ToString());
    CHECK(record->index == ++last);
    CHECK(record->epoch >= epoch);
    epoch = record->epoch;
    CHECK(record->time_us >= time_us);
    time_us = record->time_us;
    frontier->Append(merkle::HashLeaf(frame), &completed);
    auto entry = std::make_shared<Entry>();
    entry->frame = frame;
    if (IsItem(record->kind)) entry->version = MakeItemVersion(*record);
    record->payload = {};
    entry->record = ToRecord(*record);
    change.entries.push_back(std::move(entry));
  }
  CHECK_MSG(write.nodes == completed, "tree nodes do not belong to the batch");
  return change;
}

void MemoryStore::Apply(const Change& change, LogMap* logs) {
  LogData& data = (*logs)[change.log];
  if (change.remove) data = LogData{.removed = true};
  if (change.truncate) data.Truncate(*change.truncate);
  for (const std::shared_ptr<Entry>& entry : change.entries) data.Append(entry);
  for (const merkle::Node& node : change.nodes) {
    if (node.level >= data.nodes.size()) data.nodes.resize(size_t{node.level} + 1);
    CHECK(node.offset == data.nodes[node.level].size());
    data.nodes[node.level].push_back(node.hash);
  }
  if (change.hard) data.hard = *change.hard;
}

Status MemoryStore::Write(std::span<const LogWrite> writes) {
  std::lock_guard lock(mutex_);
  RETURN_IF_ERROR(failed_);
  std::vector<Change> changes;
  for (const LogWrite& write : writes) {
    changes.push_back(Prepare(FindLog(write.log), write));
    Apply(changes.back(), now_.get());
  }
  held_.push_back(std::move(changes));
  // A durable Write makes all Writes before it durable too.
  if (!hold_) SyncHeld(held_.size());
  return Status::Ok();
}

// An unknown log reads as an empty one.
const MemoryStore::LogData& MemoryStore::FindLog(const std::string& log) const {
  static const LogData empty;
  auto found = now_->find(log);
  return found == now_->end() ? empty : found->second;
}

Result<std::vector<std::string>> MemoryStore::Logs() const {
  std::lock_guard lock(mutex_);
  std::vector<std::string> names;
  for (const auto& [name, data] : *now_) {
    if (!data.removed) names.push_back(name);
  }
  return names;
}

Result<std::vector<std::string>> MemoryStore::Removed() const {
  std::lock_guard lock(mutex_);
  std::vector<std::string> names;
  for (const auto& [name, data] : *now_) {
    if (data.removed) names.push_back(name);
  }
  return names;
}

Status MemoryStore::FinishRemoval(const std::string& log) {
  std::lock_guard lock(mutex_);
  now_->erase(log);
  durable_->erase(log);
  return failed_;
}

Result<Recovered> MemoryStore::Recover(const std::string& log) const {
  std::lock_guard lock(mutex_);
  const LogData& data = FindLog(log);
  Recovered out;
  out.hard = data.hard;
  out.last_index = data.last_index();
  if (!data.entries.empty()) out.last_time_us = data.entries.back()->record.time_us;
  out.last_batch_end = data.LastBatchEnd();
  ASSIGN_OR_RETURN(out.frontier, merkle::LoadFrontier(data.last_index(), data.NodeReader()));
  for (uint64_t index : data.controls) {
    RETURN_IF_ERROR(data.CheckFrame(log, index));
    ASSIGN_OR_RETURN(const RecordView record, ViewRecord(data.At(index).frame));
    Result<ControlState> control = DecodeControl(record.payload);
    if (!control.ok()) {
      return control.status().Prepend(Msg("log {} index {}", {log, index}));
    }
    out.control = *std::move(control);
    out.control_index = index;
    out.history.Append(EntryOf(record.epoch, index, out.control));
  }
  out.log_uuid = out.control.log_uuid;
  for (const auto& [source, indices] : data.sources) {
    out.positions[source] = {data.At(indices.back()).record.position, indices.back()};
  }
  return out;
}

Result<FrameBatch> MemoryStore::Read(const std::string& log, uint64_t from, uint64_t to,
                                     size_t bytes_max) const {
  std::lock_guard lock(mutex_);
  const LogData& data = FindLog(log);
  if (from == 0 || to < from) return Status(Code::kInvalid, Msg("read of an empty range"));
  if (from > data.last_index()) {
    return Status(Code::kNotFound, Msg("log {} has no index {}", {log, from}));
  }
  ASSIGN_OR_RETURN(merkle::Frontier frontier, merkle::LoadFrontier(from - 1, data.NodeReader()));
  FrameBatch batch;
  batch.first_index = from;
  batch.prev_root = frontier.Root();
  std::vector<merkle::Node> completed;
  for (uint64_t index = from; index <= std::min(to, data.last_index()); ++index) {
    RETURN_IF_ERROR(data.CheckFrame(log, index));
    const std::string& frame = data.At(index).frame;
    frontier.Append(data.nodes[0][index - 1], &completed);
    batch.bytes += frame.size();
    batch.frames.push_back(frame);
    if (batch.bytes >= bytes_max) break;
  }
  batch.root = frontier.Root();
  return batch;
}

Status MemoryStore::Pick(const std::string& log, std::span<const uint64_t> indices,
                         const FrameVisitor& each) const {
  if (!indices.empty() && indices.front() == 0)
    return {Code::kInvalid, Msg("there is no record 0")};
  for (const uint64_t index : indices) {
    ASSIGN_OR_RETURN(const FrameBatch one, MemoryStore::Read(log, index, index, 1));
    if (!each(index, one.frames.front())) break;
  }
  return Status::Ok();
}

Result<Digest> MemoryStore::RootAt(const std::string& log, uint64_t size) const {
  std::lock_guard lock(mutex_);
  const LogData& data = FindLog(log);
  if (size > data.last_index()) {
    return Status(Code::kNotFound, Msg("log {} has no index {}", {log, size}));
  }
  return merkle::RootAt(size, data.NodeReader());
}

Result<Digest> MemoryStore::TreeNode(const std::string& log, uint8_t level, uint64_t offset) const {
  std::lock_guard lock(mutex_);
  return FindLog(log).Node(level, offset);
}

Status MemoryStore::VisitStored(const std::string& log, uint64_t from, uint64_t to,
                                const StoredVisitor& each) const {
  for (uint64_t index = from; index <= to; ++index) {
    std::string frame;
    std::string hashes;
    {
      std::lock_guard lock(mutex_);  // not while `each` runs, which may call the store again
      const LogData& data = FindLog(log);
      if (index > data.last_index()) return {Code::kCorrupt, Msg("the record is missing")};
      frame = data.At(index).frame;
      for (uint8_t level = 0; index % (uint64_t{1} << level) == 0; ++level) {
        hashes += AsBytes(data.nodes[level][(index >> level) - 1]);
      }
    }
    if (!each(frame, hashes)) break;
  }
  return {};
}

Result<std::map<uint64_t, std::string>> MemoryStore::ControlFrames(const std::string& log,
                                                                   uint64_t from,
                                                                   uint64_t to) const {
  std::lock_guard lock(mutex_);
  const LogData& data = FindLog(log);
  std::map<uint64_t, std::string> frames;
  for (const uint64_t index : data.controls) {
    if (from <= index && index <= to) frames[index] = data.At(index).frame;
  }
  return frames;
}

Result<uint64_t> MemoryStore::FindPosition(const std::string& log, const std::string& source,
                                           uint64_t position) const {
  std::lock_guard lock(mutex_);
  const LogData& data = FindLog(log);
  auto found = data.sources.find(source);
  if (found == data.sources.end()) return uint64_t{0};
  const std::vector<uint64_t>& indices = found->second;
  auto match = std::find_if(indices.rbegin(), indices.rend(), [&data, position](uint64_t index) {
    return data.At(index).record.position == position;
  });
  return match == indices.rend() ? uint64_t{0} : *match;
}

Result<SourcePosition> MemoryStore::LastPosition(const std::string& log, const std::string& source,
                                                 uint64_t as_of) const {
  std::lock_guard lock(mutex_);
  const LogData& data = FindLog(log);
  const auto found = data.sources.find(source);
  if (found == data.sources.end()) return SourcePosition();
  std::optional<uint64_t> behind;  // the position of the next batch
  for (auto index = found->second.rbegin(); index != found->second.rend(); ++index) {
    const uint64_t position = data.At(*index).record.position;
    if (position != behind && *index <= as_of) return SourcePosition{position, *index};
    behind = position;
  }
  return SourcePosition();
}

Status MemoryStore::VisitPositions(const std::string& log, const PositionVisitor& each) const {
  std::lock_guard lock(mutex_);
  const LogData& data = FindLog(log);
  for (const auto& [source, indices] : data.sources) {
    for (size_t i = 0; i < indices.size(); ++i) {
      const uint64_t position = data.At(indices[i]).record.position;
      const bool last =
          i + 1 == indices.size() || data.At(indices[i + 1]).record.position != position;
      if (last) each(source, {position, indices[i]});
    }
  }
  return Status::Ok();
}

Status MemoryStore::MarkStale() {
  std::lock_guard lock(mutex_);
  stale_ = true;
  return Status::Ok();
}

Status MemoryStore::VisitItems(const std::string& log, const ItemRange& range,
                               const ItemVisitor& each) const {
  // All versions are gathered first, because the visitor may call the store again.
  std::vector<ItemVersion> versions;
  {
    std::lock_guard lock(mutex_);
    const LogData& data = FindLog(log);
    const auto is_living = [&](const auto& entry) {
      const auto later = std::ranges::upper_bound(entry.second, range.as_of);
      return !entry.first.second.starts_with(kAttributeMark) && later != entry.second.begin() &&
             entry.first.second.starts_with(range.item_prefix) &&
             data.At(*std::prev(later)).version->kind == RecordKind::kPut;
    };
    const auto end_of = [&data](const std::string& package) {
      return data.items.lower_bound({package + '\0', ""});
    };
    for (auto at = data.items.lower_bound({range.package, ""}), next = at; at != data.items.end();
         at = next) {
      const auto& [package, item] = at->first;
      next = std::next(at);
      if (!range.package.empty() && package != range.package) break;
      if (!package.starts_with(range.package_prefix) || !item.starts_with(range.item_prefix)) {
        next = item < range.item_prefix ? data.items.lower_bound({package, range.item_prefix})
                                        : end_of(package);
        continue;
      }
      if (item.starts_with(kAttributeMark)) {
        if (!range.attributes) continue;
        if (range.living && !range.all_attributes && std::none_of(at, end_of(package), is_living))
          continue;
      } else if (range.living && !is_living(*at)) {
        continue;
      }
      const std::vector<uint64_t>& indices = at->second;
      for (auto index = indices.rbegin(); index != indices.rend(); ++index) {
        if (*index > range.as_of) continue;
        versions.push_back(*data.At(*index).version);
        versions.back().item = item;
      }
    }
  }
  for (size_t at = 0; at < versions.size();) {
    const ItemVersion& seen = versions[at];
    const Visit next = each(seen);
    if (next == Visit::kStop) break;
    const auto passed_over = [&](const ItemVersion& version) {
      if (next == Visit::kNext || version.package != seen.package) return false;
      return next == Visit::kNextPackage || version.item == seen.item;
    };
    for (++at; at < versions.size() && passed_over(versions[at]);) ++at;
  }
  return Status::Ok();
}

Result<std::vector<QuarantineInfo>> MemoryStore::Quarantines(const std::string& log) const {
  std::lock_guard lock(mutex_);
  std::vector<QuarantineInfo> infos;
  for (const LogData::Quarantine& quarantine : FindLog(log).quarantines) {
    infos.push_back(quarantine.info);
  }
  return infos;
}

Result<std::vector<std::string>> MemoryStore::QuarantinedFrames(const std::string& log, uint64_t id,
                                                                uint64_t from,
                                                                size_t bytes_max) const {
  std::lock_guard lock(mutex_);
  const LogData& data = FindLog(log);
  if (id == 0 || id > data.quarantines.size()) {
    return Status(Code::kNotFound, Msg("log {} has no quarantine {}", {log, id}));
  }
  const LogData::Quarantine& quarantine = data.quarantines[id - 1];
  if (from > quarantine.info.last_index) {
    return Status(Code::kNotFound, Msg("quarantine {} of log {} has no index {}", {id, log, from}));
  }
  std::vector<std::string> frames;
  size_t bytes = 0;
  uint64_t first = quarantine.info.first_index;
  for (uint64_t i = std::max(from, first) - first; i < quarantine.entries.size(); ++i) {
    frames.push_back(quarantine.entries[i]->frame);
    bytes += frames.back().size();
    if (bytes >= bytes_max) break;
  }
  return frames;
}

void MemoryStore::hold_writes(bool hold) {
  std::lock_guard lock(mutex_);
  hold_ = hold;
}

size_t MemoryStore::unsynced() const {
  std::lock_guard lock(mutex_);
  return held_.size();
}

void MemoryStore::SyncHeld(size_t count) {
  for (size_t i = std::min(count, held_.size()); i > 0; --i) {
    for (const Change& change : held_.front()) Apply(change, durable_.get());
    held_.pop_front();
  }
}

void MemoryStore::Sync() {
  std::lock_guard lock(mutex_);
  SyncHeld(held_.size());
}

void MemoryStore::SyncFirst(size_t count) {
  std::lock_guard lock(mutex_);
  SyncHeld(count);
}

void MemoryStore::Crash(size_t keep) {
  std::lock_guard lock(mutex_);
  failed_ = Status::Ok();
  SyncHeld(keep);
  if (!held_.empty()) *now_ = *durable_;  // otherwise they are the same
  held_.clear();
  if (!stale_) return;
  for (LogMap* logs : {now_.get(), durable_.get()}) {
    for (auto& [name, data] : *logs) data.RebuildIndex();
  }
  stale_ = false;
}

void MemoryStore::FailWrites(Status error) {
  std::lock_guard lock(mutex_);
  CHECK(!error.ok());
  failed_ = std::move(error);
}

void MemoryStore::Wipe() {
  std::lock_guard lock(mutex_);
  now_->clear();
  durable_->clear();
  held_.clear();
  failed_ = Status::Ok();
  node_uuid_ = first_uuid_ + "-" + std::to_string(++wipes_ + 1);
}

struct MemoryStore::Image {
  LogMap logs;
  std::string node_uuid;
};

std::shared_ptr<const MemoryStore::Image> MemoryStore::Save() const {
  std::lock_guard lock(mutex_);
  return std::make_shared<const Image>(Image{*durable_, node_uuid_});
}

void MemoryStore::Restore(const Image& image) {
  std::lock_guard lock(mutex_);
  CHECK(held_.empty());
  *now_ = image.logs;
  *durable_ = image.logs;
  node_uuid_ = image.node_uuid;
  failed_ = Status::Ok();
}

bool MemoryStore::CorruptFrame(const std::string& log, uint64_t index) {
  std::lock_guard lock(mutex_);
  auto found = now_->find(log);
  if (found == now_->end() || index == 0 || index > found->second.last_index()) return false;
  // The entry is shared with durable_ and held_, so the damage outlives a crash.
  Entry& entry = *found->second.entries[index - 1];
  if (entry.intact.empty()) entry.intact = entry.frame;
  std::string& frame = entry.frame;
  char& victim = frame[frame.size() / 2];
  victim = static_cast<char>(victim ^ 1);
  return true;
}

}  // namespace kembar
