// SPDX-License-Identifier: Apache-2.0
#include "node/view/refused_writers.h"

#include <algorithm>
#include <utility>

#include "replicator/log/items.h"
#include "replicator/log/record_time.h"
#include "replicator/schema/items.h"
#include "replicator/schema/writer.h"

namespace kembar {
namespace {

// Every status of the node lists these alarms, so their number and size are limited.
constexpr size_t kRefusedAgentsMax = 16;
constexpr size_t kRefusalBytesMax = size_t{8} << 10;

bool ReportsRefusals(std::string_view item) {
  return item.starts_with(kRefusedPrefix) || !SourceOfWriterItem(item, WriterItem::kClaim).empty();
}

}  // namespace

void RefusedWriters::Take(const Record& record, Log* state) {
  // With a claim, the source is recorded again. A stopped agent may have died before it saw that.
  if (const std::string source = SourceOfWriterItem(record.item, WriterItem::kClaim);
      !source.empty()) {
    std::erase_if(state->agents, [&](const auto& agent) {
      const Alarm& alarm = agent.second.alarm;
      return record.kind == RecordKind::kPut && alarm.source == source &&
             alarm.condition == Condition::kWriterStopped;
    });
    return;
  }
  state->agents.erase(record.item);
  // The item is "writer/refused/SOURCE/AGENT", and AGENT has no slash.
  const std::string name = record.item.substr(sizeof kRefusedPrefix - 1);
  if (record.kind != RecordKind::kPut || record.payload.size() > kRefusalBytesMax) return;
  std::vector<Alarm> alarms = DecodeTrouble(record.payload, name.substr(0, name.rfind('/')));
  if (alarms.empty()) return;
  if (state->agents.size() >= kRefusedAgentsMax) {
    const auto last_heard = [](const auto& agent) { return agent.second.time_us; };
    state->agents.erase(std::ranges::min_element(state->agents, {}, last_heard));
  }
  state->agents[record.item] = {std::move(alarms.front()), RecordTime(record)};
}

std::vector<Alarm> RefusedWriters::Of(const std::string& log, int64_t now_us) const {
  std::vector<Alarm> alarms;
  const MutexLock lock(&mutex_);
  const auto known = logs_.find(log);
  if (known == logs_.end()) return alarms;
  for (const auto& [item, agent] : known->second.agents) {
    if (now_us - agent.time_us < kRefusedLastsUs) alarms.push_back(agent.alarm);
  }
  return alarms;
}

Applied RefusedWriters::applied(const std::string& log) const {
  const MutexLock lock(&mutex_);
  const auto known = logs_.find(log);
  return known == logs_.end() ? Applied() : known->second.applied;
}

Status RefusedWriters::Apply(const std::string& log, std::span<const RecordView> records,
                             const Applied& end) {
  const MutexLock lock(&mutex_);
  Log& state = logs_[log];
  for (const RecordView& view : records) {
    if (view.index != 0 && view.package == kNoPackage && ReportsRefusals(view.item) &&
        IsItem(view.kind) && !IsIgnored(view)) {
      Take(ToRecord(view), &state);
    }
  }
  state.applied = end;
  return {};
}

Status RefusedWriters::Rewind(const std::string& log, const Applied& committed) {
  Log state{.applied = committed, .agents = {}};
  const ItemQuery query{.package = kNoPackage,
                        .package_prefix = {},
                        .item_prefix = kWriterPrefix,
                        .as_of = committed.index};
  // A damaged record is left out. An agent that still runs writes the next one soon.
  std::vector<uint64_t> newest;
  RETURN_IF_ERROR(ForEachVersion(*store_, log, query, [&newest](const ItemVersion& version) {
    if (version.kind == RecordKind::kPut && ReportsRefusals(version.item))
      newest.push_back(version.index);
    return true;
  }));
  std::ranges::sort(newest);
  for (const uint64_t index : newest) {
    const Result<Record> record = ReadRecord(*store_, log, index);
    if (record.ok()) Take(*record, &state);
  }
  const MutexLock lock(&mutex_);
  logs_[log] = std::move(state);
  return {};
}

Status RefusedWriters::Forget(const std::string& log) {
  const MutexLock lock(&mutex_);
  logs_.erase(log);
  return {};
}

}  // namespace kembar
