// SPDX-License-Identifier: Apache-2.0
#include "replicator/schema/incident.h"

#include <algorithm>
#include <iterator>
#include <nlohmann/json.hpp>
#include <tuple>
#include <utility>

#include "replicator/base/decimal.h"
#include "replicator/base/json.h"
#include "replicator/base/time.h"
#include "replicator/schema/authors.h"
#include "replicator/schema/items.h"

namespace kembar {
namespace {

using IncidentJson = nlohmann::ordered_json;

constexpr std::string_view kIncidentKindNames[] = {"files-lost",        "rows-lost",
                                                   "directory-hidden",  "rows-vanished",
                                                   "database-set-back", "database-made-anew"};
constexpr char kEverySource[] = "all";
constexpr size_t kRegistryEntriesMax = 1'000;
constexpr size_t kIncidentBytesMax = size_t{16} << 10;
constexpr int64_t kExpectedSecondsMax = int64_t{366} * 86'400;

// These return an empty value if the key is missing or has another type.
std::vector<std::string> IncidentTexts(const IncidentJson& json, const char* key) {
  std::vector<std::string> texts;
  if (const auto found = json.find(key); found != json.end()) {
    for (const IncidentJson& text : *found) {
      if (text.is_string()) texts.push_back(text.get<std::string>());
    }
  }
  return texts;
}
bool IncidentFlag(const IncidentJson& json, const char* key) {
  const auto found = json.find(key);
  return found != json.end() && found->is_boolean() && found->get<bool>();
}
int64_t IncidentTime(const IncidentJson& json, const char* key, int64_t otherwise) {
  const Result<int64_t> time_us = ParseTime(TextAt(json, key));
  return time_us.ok() ? *time_us : otherwise;
}

// An incident that cannot be read still counts. Its name gives the last good record.
Incident DecodeIncident(const std::string& name, const IncidentJson& json, int64_t time_us) {
  const size_t slash = name.find('/');
  Incident incident{.id = name.substr(0, slash),
                    .source = name.substr(slash + 1),
                    .time_us = IncidentTime(json, "time", time_us),
                    .last_good_index = NumberAt(json, "last_good_index"),
                    .last_good_time_us = IncidentTime(json, "last_good_time", time_us),
                    .lost = NumberAt(json, "lost"),
                    .packages = NumberAt(json, "packages"),
                    .held = NumberAt(json, "held")};
  if (uint64_t first = 0; incident.last_good_index == 0) {
    incident.last_good_index = ReadNumber(incident.id, &first) && first > 1 ? first - 1 : 1;
  }
  if (incident.source.starts_with(kDocumentsSources)) incident.kind = IncidentKind::kFilesLost;
  for (size_t i = 0; i < std::size(kIncidentKindNames); ++i) {
    if (kIncidentKindNames[i] == TextAt(json, "kind")) {
      incident.kind = static_cast<IncidentKind>(i);
    }
  }
  if (const std::string value = TextAt(json, "value"); IsDecimal(value)) {
    incident.value = value;
  }
  incident.examples = IncidentTexts(json, "examples");
  incident.tables = IncidentTexts(json, "tables");
  incident.folders = IncidentTexts(json, "folders");
  incident.subjects = IncidentTexts(json, "subjects");
  incident.dsn = TextAt(json, "dsn");
  if (const auto rows = json.find("rows"); rows != json.end()) {
    for (const IncidentJson& row : *rows) {
      if (row.is_number_unsigned()) incident.rows.insert(row.get<uint64_t>());
    }
  }
  return incident;
}

// The end of an expiry must not end the incident into which it grows at the same time.
std::string NameOfIncidentEnd(const Incident& incident) {
  return incident.id + (incident.expiry ? "-expiry/" : "/") + incident.source;
}

}  // namespace

std::string_view IncidentKindName(IncidentKind kind) {
  return kIncidentKindNames[static_cast<size_t>(kind)];
}

std::string IncidentItem(const Incident& incident) {
  return (incident.expiry ? kExpiryPrefix : kIncidentPrefix) + incident.id + "/" + incident.source;
}

std::string EncodeIncident(const Incident& incident) {
  IncidentJson json = {{"kind", IncidentKindName(incident.kind)},
                       {"time", JsonTime(incident.time_us)},
                       {"last_good_index", incident.last_good_index},
                       {"last_good_time", JsonTime(incident.last_good_time_us)},
                       {"lost", incident.lost},
                       {"packages", incident.packages},
                       {"value", incident.value},
                       {"examples", incident.examples},
                       {"held", incident.held},
                       {"tables", incident.tables},
                       {"subjects", incident.subjects}};
  if (incident.kind == IncidentKind::kRowsVanished) {
    json["dsn"] = incident.dsn;
    json["rows"] = incident.rows;
  }
  if (!incident.folders.empty()) json["folders"] = incident.folders;
  return JsonLine(json);
}

std::string IncidentEndItem(const Incident& incident) {
  return kIncidentEndPrefix + NameOfIncidentEnd(incident);
}

std::string EncodeIncidentEnd(const IncidentEnd& end) {
  return JsonLine<IncidentJson>({{"by", end.by}, {"reason", end.reason}});
}

std::string ExpectationItem(const std::string& source) {
  return kIncidentExpectPrefix + (source.empty() ? kEverySource : source);
}

std::string EncodeExpectation(int64_t for_s, const std::string& by, const std::string& reason) {
  return JsonLine<IncidentJson>({{"for_s", for_s}, {"by", by}, {"reason", reason}});
}

std::string RoutineItem(const std::string& place) { return kRoutinePrefix + place; }

std::string EncodeRoutine(bool accepted, const std::string& reason) {
  return JsonLine<IncidentJson>({{"accepted", accepted}, {"reason", reason}});
}

std::string EncodeAcceptance(const Acceptance& acceptance) {
  // Without `everywhere`, a warm folder of release 0.9.0 would ask a person again.
  return JsonLine<IncidentJson>({{"deletions", acceptance.deletions}, {"everywhere", true}});
}

std::string EncodeWatchNote(const WatchNote& note) {
  return JsonLine<IncidentJson>({{"percent", note.rules.percent},
                                 {"min", note.rules.min},
                                 {"since", note.since},
                                 {"judged", note.judged}});
}

void IncidentRegistry::Take(std::string_view item, std::string_view payload, uint64_t index,
                            int64_t time_us, std::string_view source) {
  const std::string name(item.substr(item.find('/') + 1));
  payload = payload.substr(0, kIncidentBytesMax);
  const IncidentJson json = ParseJson<IncidentJson>(payload);
  if (const bool expiry = item.starts_with(kExpiryPrefix);
      expiry || item.starts_with(kIncidentPrefix)) {
    Incident& incident = (expiry ? expiries_ : incidents_)[name];
    incident = DecodeIncident(name, json, time_us);
    incident.expiry = expiry;
    incident.routine = expiry && IncidentFlag(json, "routine");
    incident.index = index;
    // Readers walk back from that record, so it must be one that the log has.
    incident.last_good_index = std::min(incident.last_good_index, index);
  } else if (item.starts_with(kIncidentEndPrefix)) {
    const bool closed = !TextAt(json, "by").empty();
    ends_[name] = {closed ? AuthorName(source) : "", TextAt(json, "reason"), index, time_us};
  } else if (item.starts_with(kIncidentExpectPrefix)) {
    const auto for_s = static_cast<int64_t>(
        std::min(NumberAt(json, "for_s"), static_cast<uint64_t>(kExpectedSecondsMax)));
    expected_[name] = {time_us, time_us + for_s * 1'000'000};
  } else if (item.starts_with(kIncidentAcceptPrefix)) {
    accepted_[name] = {NumberAt(json, "deletions"), index, IncidentFlag(json, "left_out")};
  } else if (item.starts_with(kRoutinePrefix)) {
    routines_.erase(name);
    if (IncidentFlag(json, "accepted")) routines_.insert(name);
  } else if (item.starts_with(kIncidentWatchPrefix)) {
    watched_[name] = {{std::clamp<uint64_t>(NumberAt(json, "percent"), 1, 100),
                       std::max<uint64_t>(NumberAt(json, "min"), 1)},
                      NumberAt(json, "since"),
                      NumberAt(json, "judged")};
  }
  KeepFew();
}

void IncidentRegistry::SetBack(int64_t time_us) {
  for (auto& [source, span] : expected_) {
    if (span.from_us > time_us) span = {time_us, time_us + (span.until_us - span.from_us)};
  }
}

void IncidentRegistry::KeepFew() {
  if (incidents_.size() > kRegistryEntriesMax) {
    const auto rank = [this](const auto& entry) {  // ended ones go first, then the newest
      return std::pair(ends_.contains(entry.first), entry.second.index);
    };
    const auto dropped = std::ranges::max_element(incidents_, {}, rank);
    ends_.erase(dropped->first);
    incidents_.erase(dropped);
  }
  if (expiries_.size() > kRegistryEntriesMax) {
    const auto age = [](const auto& entry) { return entry.second.index; };
    expiries_.erase(std::ranges::min_element(expiries_, {}, age));
  }
  if (ends_.size() > 3 * kRegistryEntriesMax) {
    // The ends may come before what they end. Those of old expiries are the first to go.
    const auto rank = [this](const auto& end) {
      return std::tuple(incidents_.contains(end.first),
                        end.first.find("-expiry/") == std::string::npos, end.second.index);
    };
    ends_.erase(std::ranges::min_element(ends_, {}, rank));
  }
  if (routines_.size() > kRegistryEntriesMax) routines_.erase(routines_.begin());
  if (expected_.size() > kRegistryEntriesMax) expected_.erase(expected_.begin());
  if (accepted_.size() > kRegistryEntriesMax) accepted_.erase(accepted_.begin());
  if (watched_.size() > kRegistryEntriesMax) watched_.erase(watched_.begin());
}

std::vector<Incident> IncidentRegistry::All(const std::string& source) const {
  std::vector<Incident> all;
  for (const auto& [name, incident] : incidents_) {
    if (!source.empty() && incident.source != source) continue;
    all.push_back(incident);
    if (const auto end = ends_.find(name); end != ends_.end()) all.back().end = end->second;
  }
  std::ranges::stable_sort(all, {}, &Incident::last_good_index);
  return all;
}

std::vector<Incident> IncidentRegistry::Open(const std::string& source) const {
  std::vector<Incident> open = All(source);
  std::erase_if(open, [](const Incident& incident) { return incident.end.has_value(); });
  return open;
}

std::vector<Incident> IncidentRegistry::Expiries(const std::string& source) const {
  std::vector<Incident> all;
  for (const auto& [name, expiry] : expiries_) {
    if ((!source.empty() && expiry.source != source) || incidents_.contains(name)) continue;
    all.push_back(expiry);
    const auto end = ends_.find(NameOfIncidentEnd(expiry));
    if (end != ends_.end()) all.back().end = end->second;
  }
  std::ranges::stable_sort(all, {}, &Incident::last_good_index);
  return all;
}

std::vector<Incident> IncidentRegistry::AllAndExpiries(const std::string& source) const {
  std::vector<Incident> all = All(source);
  for (Incident& expiry : Expiries(source)) all.push_back(std::move(expiry));
  std::ranges::stable_sort(all, {}, &Incident::last_good_index);
  return all;
}

bool IncidentRegistry::Expects(const std::string& source, int64_t time_us) const {
  const auto covers = [&](const std::string& name) {
    const auto span = expected_.find(name);
    return span != expected_.end() && span->second.from_us <= time_us &&
           time_us < span->second.until_us;
  };
  return !expected_.empty() && (covers(source) || covers(kEverySource));
}

Acceptance IncidentRegistry::AcceptanceOf(const std::string& source) const {
  const auto found = accepted_.find(source);
  return found == accepted_.end() ? Acceptance() : found->second;
}

const Incident* EarliestIncident(const std::vector<Incident>& incidents) {
  if (incidents.empty()) return nullptr;
  return &*std::ranges::min_element(incidents, {}, &Incident::last_good_index);
}

uint64_t LastGoodIndex(const std::vector<Incident>& open) {
  std::vector<Incident> spoiling;
  std::ranges::copy_if(open, std::back_inserter(spoiling), SpoilsNewest);
  const Incident* const earliest = EarliestIncident(spoiling);
  return earliest == nullptr ? 0 : earliest->last_good_index;
}

}  // namespace kembar
