// SPDX-License-Identifier: Apache-2.0
// situation.h — what has happened to an office, and which steps lead back to "Safe".
//
// `status`, `doctor`, `incident list`, the mail and the status page show these steps, and choose
// none themselves. One cause raises many alarms, so a situation has the cause with its effects.
// A person does each step whose condition holds, in their order. A condition asks what only he can
// know. A step that accepts a loss always has one. tests/days/ follows the steps to their end.
//
// Pure.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "replicator/health/alarms.h"
#include "replicator/health/runbook.h"

namespace kembar {

struct SituationFacts {
  struct Site {
    std::string name;
    bool answers = true;
    bool left_out = false;
    bool hub = false;       // it cannot run SPSE
    bool diverged = false;  // its log contradicts that of the primary site, so it has stopped
  };
  struct Raised {
    Alarm alarm;
    std::vector<std::string> sites = {};  // that raise it
  };

  std::string log;
  std::string primary;
  std::vector<Site> sites = {};  // of two mirrors, the one with more records comes first
  OfficeSites office = {};
  std::map<std::string, std::string> places = {};  // of each capture; see SourceSeen::place
  std::vector<Raised> alarms = {};                 // why the log is not safe, the worst first
  bool captures = true;                            // false: there is no SPSE to take over
  bool names_log = false;  // commands must name the log, also at a site that is no hub
};

struct NextStep {
  Msg when;  // empty: always
  Msg text;
  std::string at;       // the site; empty: any, or the text names the server
  std::string command;  // for a shell. A word in capitals stands for what only a person knows
  Runbook page = Runbook::kNoSection;
};

struct Situation {
  enum class Kind : uint8_t {
    kStandstill,
    kTwoPrimaries,
    kVersions,
    kRefusedSite,
    kPrimaryAway,
    kMirrorAway,
    kFullSite,
    kTakeoverBegun,
    kIncident,
    kUnreadSource,
    kOther,
  };
  Kind kind = Kind::kOther;
  std::string site;            // the one that it is about; may be empty
  std::vector<size_t> alarms;  // places in SituationFacts::alarms; the worst first, never empty
  std::vector<NextStep> steps;
};

// Each alarm belongs to one situation. The most urgent situation comes first.
std::vector<Situation> SituationsOf(const SituationFacts& facts);
// What to do now: the steps of the first situation. If SPSE stands still, those of its cause
// follow.
std::vector<NextStep> NextSteps(const std::vector<Situation>& situations);

// What one node knows. `reasons` are those of its verdict.
SituationFacts SituationAtNode(const NodeFacts& node, const std::string& log,
                               const std::vector<Alarm>& reasons);

// The step without its command and its page.
Msg StepSentence(const NextStep& step);
// The lines that follow "Next: ". Each command has a line of its own.
std::vector<Msg> StepLines(const std::vector<NextStep>& steps);

}  // namespace kembar
