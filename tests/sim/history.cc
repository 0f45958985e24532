// SPDX-License-Identifier: Apache-2.0
// history.cc — the committed history, what was acknowledged from it, and what is said about it. See
// truth.h.
#include <algorithm>

#include "tests/sim/truth.h"
#include "tests/sim/words.h"

namespace kembar::sim {
namespace {

// So long may a protected log let an append wait.
constexpr int64_t kPatienceUs = 10 * kSecond;

}  // namespace

// ---- What is committed -------------------------------------------------------------------------

// The last record that both logs hold.
Truth::Vertex Truth::Common(Vertex a, Vertex b) const {
  while (a != b) {
    Vertex& later = records_[a].index > records_[b].index ? a : b;
    later = records_[later].before;
  }
  return a;
}

// Whether two logs may differ after their last common record: one of them went on from there on
// somebody's assurance, or after a disk had forgotten something.
bool Truth::MayPart(Vertex a, Vertex b) const {
  bool parts = false;
  while (a != b) {
    Vertex& later = records_[a].index > records_[b].index ? a : b;
    parts |= records_[later].parts;
    later = records_[later].before;
  }
  return parts;
}

void Truth::OnCommit(const std::string& node, uint64_t commit, bool primary, const Config& config) {
  Disk& disk = disks_[node];
  const uint64_t before = std::exchange(disk.commit, commit);
  if (commit == before) return;
  if (commit > disk.log.size()) {
    Fail("P1: " + node + " has committed " + N(commit) + " of " + N(disk.log.size()) +
         " records on its disk");
  }
  if (commit < before) {
    if (honest_) Fail("the commit index of " + node + " falls to " + N(commit));
    return;
  }
  const Vertex vertex = disk.log[commit - 1];
  if (!records_[vertex].batch_end) Fail("P6: " + node + " commits half of a batch");
  if (records_[vertex].committed) return;
  if (!primary) {
    Fail("P1: mirror " + node + " shows " + N(commit) + " as committed; no primary did");
  }
  if (const uint32_t mirrors = HoldersBeside(node, vertex, config);
      mirrors < config.RequiredMirrors()) {
    Fail("P1: " + node + " commits " + N(commit) + ", which is on " + N(mirrors) +
         " mirrors' disks instead of " + N(config.RequiredMirrors()));
  }
  Commit(node, vertex);
}

// How many members beside `node` hold the record, or held it just before on a disk that is gone.
uint32_t Truth::HoldersBeside(const std::string& node, Vertex vertex, const Config& config) const {
  uint32_t holders = 0;
  for (const Member& member : config.members) {
    if (member.name == node) continue;
    const Disk& disk = DiskOf(member.name);
    const bool recent = time_->now_us() - disk.lost_us < slack_us_;
    if (IsOn(disk.log, vertex) || (recent && IsOn(disk.lost, vertex))) ++holders;
  }
  return holders;
}

void Truth::Commit(const std::string& node, Vertex vertex) {
  // The primary may count an acknowledgement long after an old disk has taken that record away.
  for (const auto& [name, disk] : disks_) {
    if (disk.old && IsOn(disk.lost, vertex) && !IsOn(disk.log, vertex)) forgetful_.insert(name);
  }
  std::vector<Vertex> fresh;  // the latest first
  Vertex at = vertex;
  for (; at != 0 && !records_[at].committed; at = records_[at].before) fresh.push_back(at);
  History history;
  if (const auto grows = histories_.find(at); grows != histories_.end()) {
    history = std::move(grows->second);
    histories_.erase(grows);
  } else {
    // An old disk has forgotten its promise, so it may acknowledge to a primary that was replaced.
    if (!honest_ && !forgetful_.empty()) records_[fresh.back()].parts = true;
    for (const auto& [end, other] : histories_) {
      if (MayPart(end, vertex)) continue;
      Fail("P3: " + node + " commits record " + N(records_[vertex].index) + " of epoch " +
           EpochText(records_[vertex].epoch) + ", but another history was committed up to record " +
           N(records_[end].index) + " of epoch " + EpochText(records_[end].epoch));
    }
    for (; at != 0; at = records_[at].before) fresh.push_back(at);  // to tell the sources again
  }
  // What is committed through an epoch that stands on an assurance stands on that assurance too.
  bool parts = false;
  for (const Vertex next : fresh) {
    if (parts && !records_[next].committed) records_[next].parts = true;
    parts |= records_[next].parts;
  }
  for (auto next = fresh.rbegin(); next != fresh.rend(); ++next) {
    records_[*next].committed = true;
    Extend(&history, records_[*next]);
  }
  histories_[vertex] = std::move(history);
}

void Truth::Extend(History* history, const RecordInfo& record) const {
  if (!history->open_source.empty() && history->open_source != record.source) {
    Fail("P6: a batch of " + history->open_source + " is torn at record " + N(record.index));
  }
  if (record.source.empty()) return;
  const auto submitted_batches = submitted_batches_->find(record.source);
  if (submitted_batches == submitted_batches_->end())
    Fail("P6: record " + N(record.index) + " of an unknown source");
  SourceState& at = history->sources[record.source];
  if (at.batch >= submitted_batches->second.size())
    Fail("P6: record " + N(record.index) + " was never sent");
  const SourceBatch& expected = submitted_batches->second[at.batch];
  if (record.position != expected.position) {
    Fail("P6: source " + record.source + ": position " + N(record.position) + " at record " +
         N(record.index) + " where " + N(expected.position) + " is due (doubled or skipped)");
  }
  if (record.payload != expected.payloads[at.offset]) {
    Fail("P6: record " + N(record.index) + " is not what " + record.source + " sent");
  }
  ++at.offset;
  const bool whole = at.offset == expected.payloads.size();
  if (whole != record.batch_end) Fail("P6: batch ends at a wrong record " + N(record.index));
  if (whole) at = {at.batch + 1, 0};
  history->open_source = whole ? "" : record.source;
}

bool Truth::HoldsAllCommitted(const std::string& node) const {
  return std::all_of(histories_.begin(), histories_.end(),
                     [&](const auto& history) { return IsOn(DiskOf(node).log, history.first); });
}

bool Truth::MaySpare(const std::string& node) const {
  // Nor may anybody have heard, or hear soon, of an epoch that only this disk could tell of.
  uint64_t seen = 0;
  uint64_t held = 0;
  for (const auto& [name, disk] : disks_) {
    if (disk.log.empty()) continue;
    seen = std::max(seen, disk.hard.seen_epoch);
    if (name != node) held = std::max(held, records_[disk.log.back()].epoch);
  }
  // Before the first acknowledgement no mirror counts, so no mirror could go on.
  return seen <= held && !histories_.empty() &&
         std::all_of(histories_.begin(), histories_.end(), [&](const auto& history) {
           return !IsOn(DiskOf(node).log, history.first) ||
                  std::any_of(disks_.begin(), disks_.end(), [&](const auto& other) {
                    return other.first != node && IsOn(other.second.log, history.first);
                  });
         });
}

// ---- What was acknowledged ---------------------------------------------------------------------

void Truth::OnAcknowledged(const std::string& node, uint64_t epoch, const std::string& source,
                           size_t batch, uint64_t index) {
  const std::string what = "batch " + N(batch) + " of " + source + " at " + N(index);
  const Disk& disk = DiskOf(node);
  if (index == 0 || index > disk.commit || !records_[disk.log[index - 1]].committed) {
    Fail("P1, P8: " + node + " acknowledges " + what + ", which is not committed");
  }
  const Vertex vertex = disk.log[index - 1];
  const RecordInfo& record = records_[vertex];
  // (What an earlier reign committed may be confirmed by anyone.)
  if (record.epoch == epoch && epoch < disk.answered_epoch) {
    Fail("P2: " + node + " acknowledges after its promise");
  }
  const SourceBatch& sent = submitted_batches_->at(source)[batch];
  if (record.source != source || record.position != sent.position || !record.batch_end) {
    Fail("P6: " + node + " acknowledges " + what + ", where another record stands");
  }
  Acknowledged& known = acknowledged_[{source, batch}];
  if (known.vertex != 0 && known.vertex != vertex && !MayPart(known.vertex, vertex)) {
    Fail("P6: " + what + " was acknowledged at " + N(records_[known.vertex].index) + " before");
  }
  known = {vertex, time_->now_us()};
  disks_[node].acknowledged = vertex;
  recent_.push_back(known);
}

void Truth::OnAcknowledgedAhead(const std::string& node, const std::string& source, size_t batch,
                                uint64_t index) const {
  const std::string says =
      node + " acknowledges batch " + N(batch) + " of " + source + " at " + N(index);
  const std::vector<Vertex>& log = DiskOf(node).log;
  if (index == 0 || index > log.size()) Fail("P7: " + says + ", which is not on its disk");
  const RecordInfo& record = records_[log[index - 1]];
  if (record.source != source || !record.batch_end ||
      record.position != submitted_batches_->at(source)[batch].position) {
    Fail("P7: " + says + ", where another record stands");
  }
}

void Truth::OnShown(const std::string& node, uint64_t committed, uint64_t local,
                    const std::set<std::string>& older) const {
  const Disk& disk = DiskOf(node);
  if (committed > disk.commit) Fail("P8: " + node + " shows " + N(committed) + " as committed");
  if (local <= committed) return;
  const std::string says = "P7: " + node + " runs ahead to " + N(local);
  if (local > disk.log.size()) Fail(says + ", which is not on its disk");
  const RecordInfo& last = records_[disk.log[local - 1]];
  if (!last.batch_end) Fail(says + ", in the middle of a batch");
  uint64_t begin = local;
  while (!records_[disk.log[begin - 1]].begins) --begin;
  for (const Member& member : records_[disk.log[begin - 1]].members) {
    if (member.name != node && older.contains(member.name)) Fail(says + ", of " + member.name);
  }
}

size_t Truth::given_up(const std::string& node) const {
  return static_cast<size_t>(std::count_if(
      acknowledged_.begin(), acknowledged_.end(),
      [&](const auto& entry) { return !IsOn(DiskOf(node).log, entry.second.vertex); }));
}

// ---- Statements --------------------------------------------------------------------------------

// Everything that was acknowledged before is in the log that ends there, or went where histories
// part.
void Truth::CheckComplete(const std::string& what, Vertex end, int64_t before_us) const {
  std::vector<Vertex> log(records_[end].index);
  for (Vertex at = end; at != 0; at = records_[at].before) log[records_[at].index - 1] = at;
  for (const auto& [key, done] : acknowledged_) {
    // What was acknowledged on top of that log is not missing in it.
    const bool held = IsOn(log, done.vertex) || Common(done.vertex, end) == end;
    if (held || done.at_us >= before_us || MayPart(done.vertex, end)) continue;
    Fail(what + ", but the acknowledged batch " + N(key.second) + " of " + key.first +
         " at record " + N(records_[done.vertex].index) + " is missing");
  }
}

void Truth::CheckAcknowledged(const std::string& node) const {
  const std::vector<Vertex>& log = DiskOf(node).log;
  CheckComplete("P1: " + node + " reigns", log.empty() ? 0 : log.back(), INT64_MAX);
}

void Truth::OnComplete(const std::string& node, uint64_t index, int64_t before_us) const {
  const std::vector<Vertex>& log = DiskOf(node).log;
  CheckComplete("P5: the first " + N(index) + " records of " + node + " are called complete",
                index == 0 || index > log.size() ? 0 : log[index - 1], before_us);
}

void Truth::OnNothingLost(uint64_t epoch, const std::set<std::string>& promised) const {
  const Vertex start = begun_.at(epoch);
  const std::string says = "P5: epoch " + EpochText(epoch) + " began with \"lost: none\"";
  CheckComplete(says, start, INT64_MAX);
  // Nobody's assurance excuses the loss of what was on the table. (An old disk may begin an epoch
  // again.)
  if (!honest_ && !saved_.empty()) return;
  for (const std::string& node : promised) {
    const auto found = promised_.find({epoch, node});
    Vertex held = found == promised_.end() ? 0 : found->second;
    // The end of its log may have been committed only later, through an epoch on a false assurance.
    while (held != 0 &&
           (!records_[held].committed || (records_[held].parts && !records_[held].begins))) {
      held = records_[held].before;
    }
    if (Common(start, held) != held && Common(start, held) != start) {
      Fail(says + ", but " + node + ", which promised it, held the committed record " +
           N(records_[held].index) + " of epoch " + EpochText(records_[held].epoch));
    }
  }
}

Truth::Item Truth::LastItem(const std::string& node, uint64_t as_of) const {
  const std::vector<Vertex>& log = DiskOf(node).log;
  const RecordInfo& some = records_[log[as_of / 2]];
  if (some.source.empty() || some.index > as_of) return {};
  for (uint64_t index = as_of; true; --index) {
    const RecordInfo& record = records_[log[index - 1]];
    if (record.package == some.package && record.source == some.source) {
      return {record.package, record.source, index};
    }
  }
}

// Takes what was acknowledged longer ago than the slack into `settled_`.
void Truth::SettleAcknowledged() {
  while (!recent_.empty() && time_->now_us() - recent_.front().at_us > slack_us_) {
    const Vertex vertex = recent_.front().vertex;
    recent_.pop_front();
    const auto on_one_path = [&](Vertex other) {
      const Vertex common = Common(other, vertex);
      return common == other || common == vertex;
    };
    const auto same = std::find_if(settled_.begin(), settled_.end(), on_one_path);
    if (same == settled_.end()) {
      settled_.push_back(vertex);
    } else if (records_[*same].index < records_[vertex].index) {
      *same = vertex;
    }
  }
}

void Truth::CheckProtected(const std::string& node, const ReplicaStatus& status) {
  SettleAcknowledged();
  std::erase_if(forgetful_, [this](const std::string& name) { return HoldsAllCommitted(name); });
  Disk& disk = disks_[node];
  const bool leads = status.role == Role::kPrimary;
  const bool is_protected = status.state == LogState::kProtected;
  if (!is_protected && !(leads && status.state == LogState::kSolo)) {
    disk.waits_since_us = time_->now_us();
    return;
  }
  const std::string says = "P5: " + node + " says \"" + std::string(LogStateName(status.state));
  // A primary shows all of that as soon as its epoch is acknowledged, a mirror holds it.
  const uint64_t shown = leads ? status.commit_index : status.durable_index;
  // (What a primary with an old disk tells its mirrors is old, too.)
  const bool begun = leads ? status.commit_index >= status.control_index : forgetful_.empty();
  const Vertex end = shown == 0 ? 0 : disk.log[shown - 1];
  for (const Vertex vertex : settled_) {
    const uint64_t index = records_[vertex].index;
    const bool seen = index <= shown && IsOn(disk.log, vertex);
    if (begun && !seen && !MayPart(vertex, end)) {
      Fail(says + "\", but lacks record " + N(index) + ", which was acknowledged");
    }
    const Config& config = status.control.config;
    if (seen && leads && is_protected && HoldersBeside(node, vertex, config) == 0) {
      Fail(says + "\", but no mirror holds record " + N(index));
    }
  }
  const bool waits = leads && status.commit_index < status.last_index;
  if (!waits || disk.waits_at != status.commit_index) {
    disk.waits_at = status.commit_index;
    disk.waits_since_us = time_->now_us();
  } else if (time_->now_us() - disk.waits_since_us > kPatienceUs + slack_us_) {
    Fail(says + "\", but has acknowledged nothing for " +
         N(static_cast<uint64_t>(time_->now_us() - disk.waits_since_us) / kSecond) + " s");
  }
}

}  // namespace kembar::sim
