// SPDX-License-Identifier: Apache-2.0
#include "tools/agent/postgres/jobs/sequence_records.h"

#include <set>

namespace kembar::agent {

SequenceRecords::Changes SequenceRecords::TakeSql(Names in_sql) {
  Changes changes;
  for (const auto& [oid, name] : in_sql) {
    const auto old = in_sql_.find(oid);
    if (old == in_sql_.end() || old->second == name || !logged_.contains(old->second)) continue;
    changes[name] = logged_.at(old->second);
  }
  for (const auto& [name, state] : changes) logged_[name] = *state;
  in_sql_ = std::move(in_sql);
  return changes;
}

// A sequence that restarts must not overtake the deletion of the rows that have its numbers.
// A new sequence with an old name waits for the next SQL, because the log still has the old table.
bool SequenceRecords::MustWait(const TableName& name, const capture::SequenceState& state,
                               bool descends, bool is_namesake, const Sample& sample) {
  if (logged_.contains(name)) {
    const auto was = postgres::Number<int64_t>(logged_.at(name).last_value);
    const auto is = postgres::Number<int64_t>(state.last_value);
    const bool behind = descends ? is > was : is < was;
    if (behind && is_namesake) return true;
    if (behind && sample.covered < set_back_.try_emplace(name, sample.written).first->second)
      return true;
  }
  set_back_.erase(name);
  return false;
}

SequenceRecords::Changes SequenceRecords::Take(const Sample& sample, bool repeat) {
  const postgres::Sequences& seen = sample.sequences;
  std::map<TableName, TableName> names;  // the name in the database, by that in the log
  for (const auto& [name, oid] : seen.oids) {
    if (in_sql_.contains(oid)) {
      names[in_sql_.at(oid)] = name;
    } else {
      names.try_emplace(name, name);
    }
  }
  std::set<TableName> created;
  for (const auto& [oid, name] : in_sql_) created.insert(name);
  Changes changes;
  for (const auto& [name, there] : names) {
    if (!seen.readable.contains(there)) continue;  // the log keeps its last value
    const capture::SequenceState& state = seen.readable.at(there);
    const bool is_namesake = created.contains(name) && !in_sql_.contains(seen.oids.at(there));
    if (MustWait(name, state, seen.descending.contains(there), is_namesake, sample)) continue;
    // A new sequence differs, too, because its value is never empty.
    if (std::exchange(logged_[name], state) != state || repeat) changes[name] = state;
  }
  std::erase_if(logged_, [&](const auto& entry) {
    if (names.contains(entry.first) || created.contains(entry.first)) return false;
    changes[entry.first] = std::nullopt;
    return true;
  });
  return changes;
}

}  // namespace kembar::agent
