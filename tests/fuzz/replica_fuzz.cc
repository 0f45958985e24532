// SPDX-License-Identifier: Apache-2.0
// replica_fuzz.cc — one honest node, jambi, whose peers say anything, also as its primary. On a
// hub, one office must not be able to end the process of all others.
//
// The bytes choose events. Their values lie near the node's own state, so that they pass the first
// checks. No CHECK may fail, the node must be able to restart, and only its own operator may make
// it give up committed records.
#include <fuzzer/FuzzedDataProvider.h>

#include <optional>

#include "replicator/base/check.h"
#include "replicator/base/utf8.h"
#include "replicator/core/pump.h"
#include "tests/memory_store.h"

namespace kembar {
namespace {

constexpr char kLog[] = "log";
constexpr char kSelf[] = "jambi";

class Victim final : PumpOwner {
 public:
  explicit Victim(FuzzedDataProvider* bytes) : bytes_(bytes) {}

  void Run() {
    Restart();
    if (Rarely()) Step(CreateLog{++ticket_, Control(kSelf)});
    while (bytes_->remaining_bytes() > 0) {
      state_ = pump_->Find(kLog)->status(now_);
      CHECK(IsUtf8(state_.control.primary));  // otherwise nobody could read the status
      Rarely() ? ActHere() : HearPeer();
      while (!writes_.empty() && !Rarely()) Write();
    }
    Restart();
  }

 private:
  unsigned Below(unsigned end) { return bytes_->ConsumeIntegralInRange(0U, end - 1); }
  bool Rarely() { return Below(4) == 3; }
  uint64_t Near(uint64_t usual) {
    if (!Rarely()) return usual;
    return Rarely() ? bytes_->ConsumeIntegral<uint64_t>() : usual + Below(9) - 4;
  }
  std::string Peer() { return Rarely() ? "padang" : "tebo"; }
  uint64_t NewEpoch(const std::string& of) const {
    return MakeEpoch(EpochNumber(state_.hard.promised_epoch) + 1, DirectoryOf(of));
  }
  Digest RootAt(uint64_t index) {
    return Rarely() || index >= trees_.size() ? Digest{} : trees_[index].Root();
  }

  ControlState Control(const std::string& primary) {
    ControlState state{.log_uuid = "uuid", .primary = primary, .lossy = Rarely()};
    for (const std::string name : {"tebo", kSelf, "padang"}) {
      if (Rarely()) continue;
      auto& list = Rarely() ? state.config.left_out : state.config.members;
      list.push_back({.name = name, .directory = Near(DirectoryOf(name))});
    }
    state.config.mode = static_cast<Mode>(Below(3));
    state.config.sync_mirrors = static_cast<uint32_t>(Near(1));
    return state;
  }

  // It is well-formed, because the link refuses any other.
  EpochHistory History(const EpochEntry& last) {
    if (!Rarely()) return {};
    std::vector<EpochEntry> entries = state_.history.entries();
    std::erase_if(entries, [&](const EpochEntry& entry) {
      return entry.epoch >= last.epoch || entry.first_index >= last.first_index;
    });
    entries.push_back(last);
    return EpochHistory::WellFormed(entries) ? EpochHistory(std::move(entries)) : EpochHistory();
  }

  SharedBatch Batch(const std::string& from, uint64_t epoch) {
    const uint64_t before = std::min<uint64_t>(Near(state_.last_index), trees_.size() - 1);
    merkle::Frontier tree = trees_[before];
    FrameBatch batch{.first_index = before + 1, .prev_root = RootAt(before)};
    uint64_t last_epoch = state_.history.LastEpoch();
    for (unsigned left = 1 + Below(3); left > 0; --left) {
      Record record{.index = tree.size() + 1,
                    .epoch = Near(epoch),
                    .time_us = static_cast<int64_t>(Near(1)),
                    .batch_end = !Rarely(),
                    .source = Rarely() ? "" : "spse",
                    .position = Near(before),
                    .item = "row"};
      if (std::exchange(last_epoch, record.epoch) != record.epoch) {
        record.kind = RecordKind::kEpochStart;
        record.payload = EncodeControl(Control(!Rarely() ? from : Rarely() ? "\xff" : kSelf));
      }
      batch.bytes += batch.frames.emplace_back(EncodeRecord(record)).size();
      std::vector<merkle::Node> nodes;
      tree.Append(merkle::HashLeaf(batch.frames.back()), &nodes);
    }
    batch.root = tree.Root();
    return std::make_shared<FrameBatch>(std::move(batch));
  }

  Message Say(const std::string& from) {
    const uint64_t epoch =
        Near(Rarely() ? NewEpoch(Rarely() ? kSelf : from) : state_.hard.promised_epoch);
    const uint64_t index = Near(state_.last_index);
    switch (Below(6)) {
      case 0: {
        const SharedBatch batch = Batch(from, epoch);
        return Entries{.epoch = epoch,
                       .primary = from,
                       .log_uuid = "uuid",
                       .batch = batch,
                       .history = History({epoch, Near(batch->first_index), Rarely(), Rarely()}),
                       .commit_index = index};
      }
      case 1:
        return Heartbeat{.epoch = epoch,
                         .primary = from,
                         .log_uuid = "uuid",
                         .seq = Near(1),
                         .last_index = Near(index),
                         .commit_index = Near(index),
                         .probe_index = index,
                         .probe_root = RootAt(index)};
      case 2:
        return Position{.epoch = epoch,
                        .seq = Near(beats_[from].seq),
                        .directory = Near(DirectoryOf(from)),
                        .history = History({Near(epoch), Near(index)}),
                        .received_index = Near(index),
                        .durable_index = index,
                        .durable_root = RootAt(index),
                        .commit_index = Near(index),
                        .probe_index = Near(beats_[from].probe_index),
                        .probe_match = !Rarely()};
      case 3: return Ack{epoch, DirectoryOf(from), index, RootAt(index)};
      case 4:
        return Refusal{static_cast<Refusal::Why>(1 + Below(4)), epoch, from, index,
                       Rarely() ? "" : "no"};
      default: return Fetch{epoch, index};
    }
  }

  void HearPeer() {
    const std::string from = Peer();
    Step(Received{from, Say(from)});
  }

  void ActHere() {
    switch (Below(9)) {
      case 0: now_.mono_ms += int64_t{200} * Below(200); return Step(Tick{});
      case 1: return Restart();
      case 2: return Rarely() ? Step(Disconnected{Peer()}) : Step(Connected{Peer()});
      case 3: return Step(AppendNote{++ticket_, "note"});
      case 4: return Step(FenceRequest{++ticket_, NewEpoch(kSelf), kSelf});
      case 5: return Step(PromoteRequest{++ticket_, state_.hard.promised_epoch, Control(kSelf)});
      case 6: return Step(ChangeConfig{++ticket_, Control(kSelf).config, "budi", "why"});
      case 7: return Step(RepairRequest{++ticket_, "budi", "why"});
      default:
        for (ReadAndSend& order : std::exchange(reads_, {}))
          Step(ReadForPeer(store_, kLog, std::move(order)).done);
    }
  }

  void Step(Event event) {
    pump_->Step(kLog, std::move(event), now_);
    pump_->Finish(now_);
  }

  void Write() {
    const std::vector<LogWrite> group = writes_.TakeGroup();
    CHECK(store_.Write(group).ok());
    pump_->Written(FinishGroup(store_, group, {}), now_);
    pump_->Finish(now_);
  }

  void Restart() {
    while (!writes_.empty()) writes_.TakeGroup();
    reads_.clear();
    pump_.emplace(ReplicaOptions{.self = kSelf}, &store_, static_cast<PumpOwner*>(this), true);
    CHECK(pump_->Open(kLog, now_).ok());
    trees_.resize(1);
    if (const auto held = store_.Read(kLog, 1, UINT64_MAX, SIZE_MAX); held.ok()) Grow(*held);
    for (const char* peer : {"tebo", "padang"}) Step(Connected{peer});
  }

  void Grow(const FrameBatch& batch) {
    std::vector<merkle::Node> nodes;
    for (const std::string& frame : batch.frames) {
      trees_.push_back(trees_.back());
      trees_.back().Append(merkle::HashLeaf(frame), &nodes);
    }
  }

  void OnWrites(std::vector<LogWrite> writes) override {
    for (const LogWrite& write : writes) {
      if (write.truncate) {
        CHECK(write.truncate->after >= state_.commit_index ||
              write.truncate->origin.find("by budi") != std::string::npos);
        trees_.resize(write.truncate->after + 1);
      }
      if (write.batch) Grow(*write.batch);
    }
    writes_.Add(std::move(writes));
  }
  void OnSend(const std::string& /*log*/, Send send) override {
    if (const auto* beat = std::get_if<Heartbeat>(&send.message)) beats_[send.peer] = *beat;
  }
  void OnRead(const std::string& /*log*/, ReadAndSend order) override {
    reads_.push_back(std::move(order));
  }
  void OnReply(const std::string& /*log*/, const Reply& /*reply*/) override {}
  void OnCommit(const std::string& /*log*/, uint64_t /*commit*/, uint64_t /*local*/) override {}

  FuzzedDataProvider* const bytes_;
  MemoryStore store_{kSelf};
  std::optional<Pump> pump_;
  WriteQueue writes_{SIZE_MAX};
  std::vector<ReadAndSend> reads_;
  std::vector<merkle::Frontier> trees_;     // of the node's first 0, 1, 2 … records
  std::map<std::string, Heartbeat> beats_;  // the last one to each peer
  ReplicaStatus state_;                     // before the present event
  Now now_{1'000, 1};
  Ticket ticket_ = 0;
};

}  // namespace
}  // namespace kembar

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  FuzzedDataProvider bytes(data, size);
  kembar::Victim(&bytes).Run();
  return 0;
}
