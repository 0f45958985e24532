// SPDX-License-Identifier: Apache-2.0
// situation.h — the diagnosis: what has happened to an office, and which steps lead back to "Safe".
//
// `status`, `doctor`, `incident list`, the mail and the status page show these steps, and choose
// none themselves. A situation is a cause with its effects. Causes are repaired in the order in
// which the layers depend on each other (remedy.h). Where the facts of the sites prove no cause,
// the step is `doctor` on the server that can tell.
//
// A person does each step whose condition holds, in their order. A condition asks what only he can
// know. A step that gives up data always has one. tests/days/ follows the steps to their end.
//
// Pure.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "replicator/health/alarms/alarms.h"
#include "replicator/health/conditions/runbook.h"
#include "replicator/health/recovery/takeovers.h"

namespace kembar {

struct SituationFacts {
  struct Site {
    std::string name;
    bool answers = true;
    bool left_out = false;
    bool hub = false;       // it cannot run SPSE
    bool diverged = false;  // its log contradicts that of the primary site, so it has stopped
    bool refused = false;   // it runs, but its version does not fit
    Status unreached = {};  // what the reader saw when he could not connect to it
  };
  struct Raised {
    Alarm alarm;
    std::vector<std::string> sites = {};  // that raise it
  };
  // What the planner of a failover says, when the primary site responds but has lost records.
  struct Failover {
    std::string to;         // empty: the planner was not asked, or refuses
    bool complete = false;  // that site provably has all acknowledged records
  };

  std::string log;
  std::string primary;
  std::vector<Site> sites = {};  // of two mirrors, the one with more records comes first
  OfficeSites office = {};
  std::map<std::string, std::string> places = {};  // of each capture; see SourceSeen::place
  std::vector<Raised> alarms = {};                 // why the log is not safe, the worst first
  bool captures = true;                            // false: there is no SPSE to take over
  bool names_log = false;  // commands must name the log, also at a site that is no hub
  std::optional<Failover> primary_lost_data = {};
  std::string here = {};  // the site at whose server the reader types; empty: none
  bool probed = false;    // he has typed `doctor` there
  std::optional<TakeoverRecord> takeover = {};  // the last one, if the reader has looked it up
  // A change that has made several packages incomplete, if the reader has found one; 0: none.
  uint64_t shared_change = 0;

  const Site* Find(const std::string& name) const;
  const std::string& Application() const;  // the site of SPSE's server
};

struct NextStep {
  Msg when;  // empty: always
  Msg text;
  std::string at;       // the site; empty: any, or the text names the server
  std::string command;  // for root's shell. A word in capitals stands for what only a person knows
  Runbook page = Runbook::kNoSection;
  Msg seen = {};  // the evidence that has led to this step; may be empty

  bool operator==(const NextStep&) const = default;
};

struct Situation {
  // What the sites themselves show. Any other cause is an alarm.
  enum class Kind : uint8_t { kAlarm, kPrimaryAway, kMirrorAway, kPrimaryLostData, kSplitBrain };
  Kind kind = Kind::kAlarm;
  Layer layer = Layer::kUpkeep;
  std::string site = {};                // the one that it is about; may be empty
  std::vector<size_t> alarms = {};      // places in SituationFacts::alarms; the worst first
  std::vector<NextStep> steps = {};     // never empty
  std::optional<Condition> cause = {};  // only of kAlarm

  bool Has(Traits any) const { return cause && InfoOf(*cause).Has(any); }
  // Whether it is a backlog. The advice to wait must not hide the steps for a fault.
  bool OnlyWaits(const SituationFacts& facts) const;
};

// Each alarm belongs to one situation. The most urgent situation comes first.
std::vector<Situation> SituationsOf(const SituationFacts& facts);
// What to do now: the steps of the first situation. Those for a blocked SPSE come before them, and
// those for an incident after them.
std::vector<NextStep> NextSteps(const std::vector<Situation>& situations);

// What one node knows. `reasons` are those of its verdict.
SituationFacts SituationAtNode(const NodeFacts& node, const std::string& log,
                               const std::vector<Alarm>& reasons);

// The step without its command and its page.
Msg StepSentence(const NextStep& step);
// The lines that follow "Next: ". Each command has a line of its own.
std::vector<Msg> StepLines(const std::vector<NextStep>& steps);
// The same as one line, without pages.
Msg AdviceOf(const std::vector<NextStep>& steps);

}  // namespace kembar
