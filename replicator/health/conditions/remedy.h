// SPDX-License-Identifier: Apache-2.0
// remedy.h — how the tables of conditions and causes say what a person must do.
//
// Pure.
#pragma once

#include <array>
#include <cstdint>
#include <initializer_list>
#include <string_view>

#include "replicator/base/msg.h"
#include "replicator/health/conditions/runbook.h"

namespace kembar {

// A list in a constant table. One that is too long does not compile.
template <class T, size_t kSizeMax>
class FixedList {
 public:
  constexpr FixedList() = default;
  constexpr FixedList(std::initializer_list<T> items) {  // NOLINT(google-explicit-constructor)
    for (const T& item : items) items_.at(size_++) = item;
  }
  constexpr const T* begin() const { return items_.data(); }
  constexpr const T* end() const { return items_.data() + size_; }
  constexpr size_t size() const { return size_; }

 private:
  std::array<T, kSizeMax> items_ = {};
  size_t size_ = 0;
};

// What Kembar depends on. Each layer needs those before it, so it is repaired after them.
enum class Layer : uint8_t {
  kServer,  // its disks and its clock
  kNode,
  kCertificates,
  kLink,
  kPrimary,
  kPostgres,
  kData,     // of SPSE: its rows and uploads, and where they are
  kAccess,   // of the agent to them
  kCapture,  // the agent's own work
  kUpkeep,   // further copies, drills, mail, and what people must take note of
};

// Where a step is done.
enum class At : uint8_t {
  kAny,
  kSite,   // the site that the alarm is about
  kOther,  // the site that faces it: the one that raises the alarm, or that goes on without it
  kSpse,
};

// What the facts must show for a step to be offered.
enum class Only : uint16_t {
  kAlways = 0,
  kWithTables = 1 << 0,  // the incident names tables or folders
  kForUploads = 1 << 1,  // the alarm is about a folder
  kNotForUploads = 1 << 2,
  kNoBreakIn = 1 << 3,  // no incident is open, and none was answered by the last takeover
  kSiteKnown = 1 << 4,  // the host that the alarm names belongs to a site that SPSE has left
  kSiteUnknown = 1 << 5,
  kMayBeLost = 1 << 6,   // nothing shows that the primary site responds
  kLackedHere = 1 << 7,  // other sites have the files that this one lacks
  kLackedEverywhere = 1 << 8,
  kNoIncident = 1 << 9,   // otherwise a takeover needs --as-of, which the incident's steps choose
  kInPackages = 1 << 10,  // the opposite of TouchesNoPackage
  kOutsidePackages = 1 << 11,
};
constexpr Only operator|(Only one, Only other) {
  return static_cast<Only>(static_cast<uint16_t>(one) | static_cast<uint16_t>(other));
}

// A command may have these places, which are quoted for the shell: {site}, {other}, {spse},
// {uploads}, {source}, {place} of that source, {id} of the alarm, {name} of what it is about, the
// {file} that it names first, and the {database} and {table} of an incident. These are options:
// {log}, an incident's {tables} and {paths}, and the first of them as its {clean_up}. {given} is
// Alarm::command, and {change} is SituationFacts::shared_change.
struct StepRow {
  MsgPattern when, text;  // "{}" is the other site in `when`, and the site in `text`
  At at = At::kAny;
  std::string_view command = {};
  Runbook page = Runbook::kNoSection;  // none: that of the step before, or of the remedy
  Only only = Only::kAlways;
  bool swapped = false;   // the two sites change their parts
  bool for_psql = false;  // `command` has statements for PostgreSQL's superuser, parted by ";"

  constexpr StepRow If(Only fact) const {
    StepRow row = *this;
    row.only = fact;
    return row;
  }
  constexpr StepRow Swapped() const {
    StepRow row = *this;
    row.swapped = true;
    return row;
  }
  constexpr StepRow InPsql() const {
    StepRow row = *this;
    row.for_psql = true;
    return row;
  }
};

struct Remedy {
  Layer layer = Layer::kUpkeep;
  Runbook page = Runbook::kNoSection;
  FixedList<StepRow, 7> steps = {};
};

}  // namespace kembar
