// SPDX-License-Identifier: Apache-2.0
#include "tools/agent/postgres/rows/load_rows.h"

#include <algorithm>
#include <string>
#include <utility>

#include "node/service/log.h"

namespace kembar::agent {
namespace {

// The payload may also count added rows.
bool IsMarker(const std::string& payload, const Marker& marker) {
  const Result<Marker> read = capture::DecodeMarker(payload);
  return read.ok() && capture::EncodeMarker(*read) == capture::EncodeMarker(marker);
}

class RowLoader {
 public:
  RowLoader(const common::PostgresConfig& config, const std::stop_token& stop, LogClient* log,
            CapturedState* state)
      : config_(config), stop_(stop), log_(log), state_(state) {}

  // kDiverged: the log no longer has the record at that point.
  Status FollowFrom(const UndoLog::Point& point) {
    const auto diverged = [] { return Status(Code::kDiverged, Msg()); };
    if (point.index >= log_->as_of()) return diverged();
    for (const auto& [name, shape] : state_->tables) state_->packages.Learn(shape);
    return log_->ReadFrom(point.index, log_->as_of(), [&](const history::Version& record) {
      if (record.index > point.index) return Follow(record);
      const bool same = record.item == TransactionItem(config_.Source(), true) &&
                        IsMarker(record.payload, point.marker);
      return same ? Status() : diverged();
    });
  }

  Status ListAll() {
    LogInfo("source={} listing all rows of the log", config_.Source());
    state_->undo = {};
    state_->packages = mapping::PackageIndex(&config_.mapping);
    state_->attachments = {};
    state_->orphans = {};
    state_->keyless.clear();
    for (const auto& [name, shape] : state_->tables) state_->packages.Learn(shape);
    const auto note_attachment = [this](const history::Version& version) {
      state_->attachments.NoteItem(version.item, version.sha256);
      return Tick();
    };
    RETURN_IF_ERROR(
        log_->List({.package = kNoPackage, .item_prefix = kAttachmentPrefix}, note_attachment));
    RETURN_IF_ERROR(log_->List({.item_prefix = kRowPrefix}, [this](const history::Version& row) {
      if (const ItemName name = ParseItem(row.item); name.kind == ItemKind::kRow) Put(row, name, 0);
      state_->attachments.NoteRow(row.item);
      return Tick();
    }));
    for (const auto& [name, table] : state_->tables) {
      if (!MayWait(table)) continue;
      RETURN_IF_ERROR(
          log_->List({.package = kNoPackage, .item_prefix = RowPrefix(name), .with_payload = true},
                     [this](const history::Version& row) { return NoteOrphan(row); }));
    }
    return {};
  }

  // Rows without a record of their table come from an interrupted copy. The next copy takes them.
  void AddUnrecordedTables() {
    for (const TableName& name : unrecorded_) state_->Record({.name = name, .root = name});
  }

 private:
  Status Tick() const {
    return stop_.stop_requested() ? Status(Code::kCancelled, Msg("stopping")) : Status();
  }

  bool MayWait(const TableShape& table) const {
    return config_.mapping.FindMember(config_.mapping.RuleTable(table)) != nullptr;
  }

  Status NoteOrphan(const history::Version& version) {
    const auto table = state_->tables.find(ParseItem(version.item).table);
    if (table == state_->tables.end() || !MayWait(table->second)) return {};
    // A person may have appended something that is no row. That waits for no parent.
    const Result<capture::Row> row = capture::DecodeRow(version.payload);
    if (!row.ok()) return {};
    const mapping::Placement place = state_->packages.Place(table->second, version.item, *row);
    state_->orphans.Add(place.awaits, version.item);
    // Its parent has come, but the agent stopped before it moved this row.
    if (place.package != kNoPackage && !state_->pending.contains(table->first)) {
      const mapping::Mapping& mapping = config_.mapping;
      state_->ReconcileMembers(mapping, mapping.Rank(mapping.RuleTable(table->second)));
    }
    return Tick();
  }

  // Without a key, there are at least `equal` such rows.
  void Put(const history::Version& row, const ItemName& name, uint32_t equal) {
    if (!state_->tables.contains(name.table)) unrecorded_.insert(name.table);
    state_->SetPackage(row.item, row.package);
    const auto key = ParseKeylessKey(name.key);
    if (!key) return;
    const uint32_t had = state_->keyless[name.table].Of(key->digest);
    state_->SetEqualRows(name.table, key->digest,
                         std::max({had, equal, static_cast<uint32_t>(key->n)}));
  }

  void Delete(const history::Version& row, const ItemName& name) {
    if (state_->packages.Of(row.item) == row.package) state_->SetPackage(row.item, kNoPackage);
    const auto key = ParseKeylessKey(name.key);
    if (!key) return;
    deleted_ = {row.item, state_->keyless[name.table].Of(key->digest)};
    state_->SetEqualRows(name.table, key->digest,
                         std::min(deleted_.second, static_cast<uint32_t>(key->n - 1)));
  }

  Status Follow(const history::Version& record) {
    const auto [deleted, equal] = std::exchange(deleted_, {});
    const ItemName name = ParseItem(record.item);
    if (name.kind == ItemKind::kRow && record.deleted) {
      Delete(record, name);
    } else if (name.kind == ItemKind::kRow) {
      Put(record, name, deleted == record.item ? equal : 0);
      if (record.package == kNoPackage) RETURN_IF_ERROR(NoteOrphan(record));
    } else if (name.kind == ItemKind::kTable && record.deleted) {
      unrecorded_.erase(name.table);
    } else if (record.package == kNoPackage && record.item.starts_with(kAttachmentPrefix)) {
      std::optional<Digest> payload;
      if (!record.deleted) payload = Sha256({record.payload});
      state_->attachments.Follow(record.item, payload, &state_->undo);
    }
    return Tick();
  }

  const common::PostgresConfig& config_;
  const std::stop_token& stop_;
  LogClient* const log_;
  CapturedState* const state_;
  std::set<TableName> unrecorded_;
  // The row without a key that the last record has deleted, and the count of its equals before
  // that. If the next record puts it into another package, that count holds again.
  std::pair<std::string, uint32_t> deleted_;
};

}  // namespace

Status LoadRows(const common::PostgresConfig& config, const std::stop_token& stop, LogClient* log,
                CapturedState* state) {
  RowLoader loader(config, stop, log, state);
  // The last session may have changed the memory for batches that never arrived. So go back to its
  // last acknowledged point, and replay the log from there.
  const std::optional<UndoLog::Point> point = state->undo.Rewind();
  Status loaded = point ? loader.FollowFrom(*point) : Status();
  if (!point || loaded.code() == Code::kDiverged || loaded.code() == Code::kCorrupt)
    loaded = loader.ListAll();
  loader.AddUnrecordedTables();
  return loaded;
}

}  // namespace kembar::agent
