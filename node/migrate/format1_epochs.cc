// SPDX-License-Identifier: Apache-2.0
#include "node/migrate/format1_epochs.h"

#include <algorithm>
#include <utility>

#include "replicator/base/digest.h"

namespace kembar::format1 {
namespace {

constexpr uint64_t NumberOfOld(uint64_t epoch) { return epoch >> 20; }

uint64_t DirectoryOfNode(std::string_view node) { return DirectoryOf(UuidOf(node)); }

bool IsOldControl(const Record& record) {
  return record.kind == RecordKind::kEpochStart || record.kind == kConfigKind;
}

// Format 1 has two differences: a member is "NAME ADDRESS", and there is the key `solo`.
Result<ControlState> DecodeOldControl(std::string_view payload) {
  std::string text;
  bool solo = false;
  while (!payload.empty()) {
    std::string line(payload.substr(0, payload.find('\n')));
    payload.remove_prefix(std::min(line.size() + 1, payload.size()));
    if (line.starts_with("member=") || line.starts_with("left_out=")) {
      line.insert(std::min(line.find(' '), line.size()), " 0");
    }
    if (line.starts_with("solo=")) {
      solo = line == "solo=true";
    } else {
      text += line + "\n";
    }
  }
  ASSIGN_OR_RETURN(ControlState state, DecodeControl(text));
  Config& config = state.config;
  if (solo) {
    state.assurance = "max-availability lets the primary go on alone";
    for (Member& member : std::exchange(config.members, {})) {
      (member.name == state.primary ? config.members : config.left_out)
          .push_back(std::move(member));
    }
  }
  for (auto* group : {&config.members, &config.left_out}) {
    for (Member& member : *group) member.directory = DirectoryOfNode(member.name);
  }
  RETURN_IF_ERROR(ValidateControl(state));
  return state;
}

// Returns the name of the primary.
Result<std::string> ConvertControl(Record* record) {
  ASSIGN_OR_RETURN(const ControlState state, DecodeOldControl(record->payload));
  record->kind = RecordKind::kEpochStart;
  record->item = "epoch";
  record->payload = EncodeControl(state);
  return state.primary;
}

}  // namespace

std::string UuidOf(std::string_view node) {
  std::string uuid = ToHex(Sha256({"a data directory of format 1, converted for node ", node}));
  uuid.resize(32);
  uuid[12] = uuid[16] = '8';  // version 8 of RFC 9562, and its variant
  for (const size_t dash : {20U, 16U, 12U, 8U}) uuid.insert(dash, "-");
  return uuid;
}

Status EpochConverter::Convert(Record* record) {
  if (IsOldControl(*record)) {
    ASSIGN_OR_RETURN(const std::string primary, ConvertControl(record));
    const uint64_t number = NumberOfOld(record->epoch);
    // The same number means the same primary, which has restarted or changed the configuration.
    // That takes the next count. The check refuses a step back, and an overflow of either field.
    const bool goes_on = current_ != 0 && number == NumberOfOld(old_);
    const uint64_t next = goes_on ? current_ + 1 : MakeEpoch(number, DirectoryOfNode(primary));
    if (next <= current_ || EpochNumber(next) != number || (goes_on && EpochCount(next) == 0)) {
      return {Code::kCorrupt, Msg("its epoch cannot follow epoch {}", {EpochText(current_)})};
    }
    old_ = record->epoch;
    current_ = next;
  }
  if (current_ == 0 || record->epoch != old_) {
    return {Code::kCorrupt, Msg("no record begins its epoch")};
  }
  record->epoch = current_;
  return {};
}

// The count is the lowest 20 bits in both formats. The primary is not known here, so its directory
// is 0. That does no harm, because a quarantined record never enters the log's history of epochs.
Status EpochConverter::ConvertQuarantined(Record* record) {
  record->epoch = MakeEpoch(NumberOfOld(record->epoch), 0) + EpochCount(record->epoch);
  return IsOldControl(*record) ? ConvertControl(record).status() : Status();
}

// If the log lacks an epoch of its present primary, that epoch's count is not known. The next count
// is the lowest that it can have.
uint64_t EpochConverter::ConvertPromised(uint64_t epoch, const std::string& candidate) const {
  if (epoch <= old_) return current_;
  if (NumberOfOld(epoch) == NumberOfOld(old_)) return current_ + 1;
  return MakeEpoch(NumberOfOld(epoch), candidate.empty() ? 0 : DirectoryOfNode(candidate));
}

HardState EpochConverter::Convert(const Promises& promises, uint64_t last_index) const {
  const HardState& old = promises.hard;
  HardState hard = old;
  hard.promised_epoch = ConvertPromised(old.promised_epoch, old.promised_to);
  // Only the promise names a node. It is the primary of the seen epoch if the numbers agree.
  const bool same = NumberOfOld(old.seen_epoch) == NumberOfOld(old.promised_epoch);
  hard.seen_epoch = ConvertPromised(old.seen_epoch, same ? old.promised_to : "");
  // A node that holds less than it has acknowledged must not prove a failover complete. Today that
  // is expressed by a seen epoch beyond its records, which makes Enough (replicator/core/enough.cc)
  // raise a doubt. An empty log has no epoch whose count could be raised, and any epoch that it has
  // seen is beyond its records already.
  if (last_index != 0 && promises.must_reach > last_index) {
    hard.seen_epoch = std::max(hard.seen_epoch, current_ + 1);
  }
  // A replica requires seen_epoch <= promised_epoch.
  hard.promised_epoch = std::max(hard.promised_epoch, hard.seen_epoch);
  return hard;
}

}  // namespace kembar::format1
