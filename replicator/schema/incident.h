// SPDX-License-Identifier: Apache-2.0
// incident.h — the items in which a log keeps its incidents (docs/internals/formats.md), and what
// they say together.
//
// The agent writes an incident, and writes it again when the loss grows. Its end is another item,
// so that a late update cannot open it again. Decoders accept any bytes, and skip unknown keys.
//
// Thread-safety: pure functions and values.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "replicator/schema/incident_rules.h"

namespace kembar {

enum class IncidentKind : uint8_t {
  kFilesLost,
  kRowsLost,
  kHidden,  // only earlier releases have written it
  kRowsVanished,
  kSetBack,
  kRecreated
};
std::string_view IncidentKindName(IncidentKind kind);  // such as "rows-lost"
// Whether the capture records nothing while such an incident is open.
inline bool StopsCapture(IncidentKind kind) { return kind >= IncidentKind::kSetBack; }
// Whether the capture opens and ends such an incident. The others show in the records of the log.
inline bool IsFoundByCapture(IncidentKind kind) { return kind >= IncidentKind::kRowsVanished; }

struct IncidentEnd {
  std::string by = {};  // a person; empty: the agent saw that nothing is missing any more
  std::string reason = {};
  uint64_t index = 0;  // of its record
  int64_t time_us = 0;
};

struct Incident {
  std::string id = {};  // the first free number after that of the last good record
  std::string source = {};
  IncidentKind kind = IncidentKind::kRowsLost;
  int64_t time_us = 0;  // when it was noticed
  uint64_t last_good_index = 0;
  int64_t last_good_time_us = 0;
  uint64_t lost = 0;                       // files or rows
  uint64_t packages = 0;                   // how many packages they belong to
  std::string value = "0";                 // the sum of these packages' values, in rupiah
  std::vector<std::string> examples = {};  // the most valuable of these packages
  uint64_t held = 0;                       // how many of the lost rows the log keeps
  std::vector<std::string> tables = {};    // the tables that have lost much
  std::vector<std::string> folders = {};   // those that have, if no package is concerned
  // The tables or packages by which it was first told. They stay the same while the loss grows.
  std::vector<std::string> subjects = {};
  // Only for kRowsVanished: how to reach the database, without a password; and the IdOfName of the
  // `held` rows, or of kIncidentRowsMax of them. There are none once the log has let them go.
  std::string dsn = {};
  std::set<uint64_t> rows = {};
  // An earlier release has taken it for the application's own clean-up. It blocks nothing.
  bool expiry = false;
  bool routine = false;  // an expiry that a person has accepted for good; nobody is told of it
  // These two are not in the payload.
  uint64_t index = 0;  // of its newest record; 0: the log does not have it yet
  std::optional<IncidentEnd> end = {};
};

inline constexpr size_t kIncidentRowsMax = 400;

// False: the newest state of the log has all that the source has lost, and recording goes on. Then
// no warm standby must pause, and no restore needs a choice.
inline bool SpoilsNewest(const Incident& incident) {
  if (incident.expiry) return false;
  return incident.kind != IncidentKind::kRowsVanished || incident.held < incident.lost;
}

std::string IncidentItem(const Incident& incident);
std::string EncodeIncident(const Incident& incident);
std::string IncidentEndItem(const Incident& incident);
std::string EncodeIncidentEnd(const IncidentEnd& end);

// Announces that `source` (empty: every source) loses data on purpose, from the record's time on.
std::string ExpectationItem(const std::string& source);
std::string EncodeExpectation(int64_t for_s, const std::string& by, const std::string& reason);

// A person accepts the clean-ups of a table ("public.sessions") or of a folder ("thumbs/") for
// good, or takes that back.
std::string RoutineItem(const std::string& place);
std::string EncodeRoutine(bool accepted, const std::string& reason);

// The capture says that a person wants the losses that follow. For a database these are all losses
// up to the end of its next transaction.
struct Acceptance {
  uint64_t deletions = 0;  // for a directory: so many deletions follow
  uint64_t index = 0;      // of its record; 0: there is none
  bool left_out = false;   // stored by earlier releases: a takeover has left these files out
};
std::string EncodeAcceptance(const Acceptance& acceptance);

// The agent says by which rules it judges a source. Records up to `since` are never judged.
struct WatchNote {
  IncidentRules rules = {};
  uint64_t since = 0;
  uint64_t judged = 0;  // the log has all incidents that the records up to this one show
  bool operator==(const WatchNote&) const = default;
};
std::string EncodeWatchNote(const WatchNote& note);

// The newest versions of all items that begin with kIncidentItems. They may come in any order.
class IncidentRegistry {
 public:
  // `source` is that of the record, which must count. It says who has ended an incident.
  void Take(std::string_view item, std::string_view payload, uint64_t index, int64_t time_us,
            std::string_view source);

  // The clock was set back to this time. An announcement from the future begins now.
  void SetBack(int64_t time_us);

  // These two return the oldest first. An empty `source` means every source.
  std::vector<Incident> All(const std::string& source = {}) const;
  std::vector<Incident> Open(const std::string& source = {}) const;
  // All and Open leave these out. An expiry that has grown into an incident is none any more.
  std::vector<Incident> Expiries(const std::string& source = {}) const;
  std::vector<Incident> AllAndExpiries(const std::string& source = {}) const;
  // The tables and folders whose clean-ups are accepted for good.
  const std::set<std::string>& routines() const { return routines_; }
  // Whether a person has announced that `source` loses data at this time.
  bool Expects(const std::string& source, int64_t time_us) const;
  Acceptance AcceptanceOf(const std::string& source) const;
  const std::map<std::string, WatchNote>& watched() const { return watched_; }

 private:
  struct Span {
    int64_t from_us = 0, until_us = 0;
  };
  // A log has few incidents. A lying client must not fill a node's memory with them.
  void KeepFew();

  std::map<std::string, Incident> incidents_;  // by "ID/SOURCE", as are the ends
  std::map<std::string, IncidentEnd> ends_;
  std::map<std::string, Span> expected_;  // by source, as are the next two
  std::map<std::string, Acceptance> accepted_;
  std::map<std::string, WatchNote> watched_;
  std::map<std::string, Incident> expiries_;  // by "ID/SOURCE"
  std::set<std::string> routines_;
};

// Returns the incident with the earliest last good time; null if `incidents` is empty.
const Incident* EarliestIncident(const std::vector<Incident>& incidents);
// The last good record of a log with these open incidents; 0 if none spoils its newest state.
uint64_t LastGoodIndex(const std::vector<Incident>& open);

}  // namespace kembar
