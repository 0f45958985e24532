// SPDX-License-Identifier: Apache-2.0
// situation_table.h — the two tables behind situation.h: causes that have effects, and the steps of
// single alarms.
//
// Pure.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "replicator/health/situation.h"

namespace kembar::situation_table {

// What a row is asked about.
struct Case {
  const SituationFacts& facts;
  const SituationFacts::Raised& cause;
  std::string site = {};  // the one that the cause is about
  std::string heir = {};  // the one that goes on without it

  const SituationFacts::Site* Find(const std::string& name) const;
  const std::string& Application() const;  // the site of SPSE's server
  std::string Source() const;              // the capture that the cause is about
};

enum class At : uint8_t { kAny, kSite, kHeir, kSpse };

// A command may have these places, which are quoted for the shell: {site}, {heir}, {spse},
// {uploads}, {source}, {place} of that source, {id} of the alarm, and its first {value}. {log} and
// {tables} are options.
struct StepRow {
  Words when, text;  // "{}" is the heir in `when`, and the site in `text`
  At at = At::kAny;
  std::string_view command = {};
  Runbook page = Runbook::kNoSection;  // none: that of the step before, or of the alarm
};
using Steps = std::vector<NextStep>;
// Adds the rows, with the values of this case.
void Add(const Case& seen, const std::vector<StepRow>& rows, Steps* steps);

inline constexpr Words kAlways;
inline constexpr StepRow kFolderMoved = {Words("the uploads have moved to another folder"),
                                         Words("tell Kembar"), At::kSpse,
                                         "kembarctl protect --spse-is-here --documents DIR"};

struct CauseRow {
  Situation::Kind kind;
  std::vector<Condition> causes;
  std::vector<Condition> effects;  // beside those that Explains knows
  // Adds no step if the row does not fit. It may change the sites of the case.
  void (*add_steps)(Case* seen, Steps* steps);
};
// A cause comes before its effects.
std::span<const CauseRow> CauseRows();

void AddStepsOfAlarm(Case* seen, Steps* steps);

}  // namespace kembar::situation_table
