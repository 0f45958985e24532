// SPDX-License-Identifier: Apache-2.0
// acknowledged.cc — see acknowledged.h.
#include "node/view/acknowledged.h"

#include <algorithm>
#include <map>
#include <string_view>

#include "replicator/health/alarms.h"
#include "replicator/log/control.h"
#include "replicator/log/items.h"
#include "replicator/schema/items.h"

namespace kembar {
namespace {

// By the key of the alarm, and then by the name of the site: the sources of the records.
using People = std::map<std::string, std::map<std::string, std::set<std::string>>>;

// The institution in a source "kembarctl/spiffe://INSTITUTION/person/NAME"; of others: empty.
std::string_view InstitutionOfPerson(std::string_view source) {
  const std::string before = std::string(kPersonSource) + "spiffe://";
  if (!source.starts_with(before)) return {};
  source.remove_prefix(before.size());
  const std::string_view institution = source.substr(0, source.find('/'));
  return source.substr(institution.size()).starts_with("/person/") ? institution : "";
}

// What somebody says about a loss before it has happened is left out.
Result<People> ReadPeople(const Store& store, const std::string& log, uint64_t as_of,
                          const EpochHistory& history) {
  std::map<std::string, uint64_t> begun;  // by the key of the alarm: the first record of the epoch
  for (const EpochEntry& entry : history.LatestLosses()) {
    begun[AcknowledgementKey(Condition::kLossAccepted, std::to_string(entry.epoch))] =
        entry.first_index;
  }
  People people;
  Status read;
  // Each costs every status a read of the disk. Beyond these, an alarm stays.
  size_t left = 1'000;
  const ItemQuery query{.package = kNoPackage,
                        .item_prefix = kAcknowledgedPrefix,
                        .as_of = as_of,
                        .versions_max = UINT64_MAX};
  RETURN_IF_ERROR(ForEachVersion(store, log, query, [&](const ItemVersion& version) {
    if (left-- == 0) return false;
    const Result<Record> record = ReadRecord(store, log, version.index);
    read = record.status();
    if (!read.ok()) return false;
    const std::string rest = version.item.substr(query.item_prefix.size());
    const size_t slash = std::min(rest.find('/'), rest.size() - 1);
    const std::string key = rest.substr(slash + 1);
    if (version.index > begun[key]) people[key][rest.substr(0, slash)].insert(record->source);
    return true;
  }));
  RETURN_IF_ERROR(read);
  return people;
}

// `sites` are those whose people have acknowledged it.
Result<bool> HasSecondPerson(const Store& store, const std::string& log, const EpochEntry& entry,
                             const std::map<std::string, std::set<std::string>>& sites) {
  ASSIGN_OR_RETURN(const Record first, ReadRecord(store, log, entry.first_index));
  ASSIGN_OR_RETURN(const ControlState state, DecodeControl(first.payload));
  if (!state.approved_by.empty()) return true;
  for (const auto& [site, sources] : sites) {
    for (const std::string& source : sources) {
      if (!InstitutionOfPerson(source).empty() && source != kPersonSource + state.actor)
        return true;
    }
  }
  return false;
}

}  // namespace

Result<Acknowledged> ReadAcknowledged(const Store& store, const std::string& log,
                                      const std::string& site, uint64_t as_of,
                                      const EpochHistory& history, const std::string& institution) {
  ASSIGN_OR_RETURN(People people, ReadPeople(store, log, as_of, history));
  Acknowledged out;
  const auto is_ours = [&institution](const std::string& source) {
    return institution.empty() || InstitutionOfPerson(source) == institution;
  };
  for (const auto& [key, sites] : people) {
    if (sites.contains(site) && std::ranges::any_of(sites.at(site), is_ours)) out.keys.insert(key);
  }
  if (institution.empty()) return out;
  for (const EpochEntry& entry : history.LatestLosses()) {
    const std::string key =
        AcknowledgementKey(Condition::kLossAccepted, std::to_string(entry.epoch));
    ASSIGN_OR_RETURN(const bool second, HasSecondPerson(store, log, entry, people[key]));
    if (!second) out.losses_by_one_person.insert(entry.epoch);
  }
  return out;
}

}  // namespace kembar
