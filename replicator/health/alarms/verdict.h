// SPDX-License-Identifier: Apache-2.0
// verdict.h — whether a log is safe, and its recovery point (docs/internals/operating-rules.md).
//
// "Safe" must be proven. It needs every piece of evidence, and no open alarm. Every place that says
// "Safe" or names a recovery point takes both from here: a node with VerdictOf, kembarctl and
// kembar-notify from LogView::verdict (tools/common/status/log_view.h).
//
// Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "replicator/health/alarms/alarms.h"
#include "replicator/health/evidence/proof.h"

namespace kembar {

struct VerdictFacts {
  LogProof proof;
  std::string primary;
  size_t mirrors_needed = 1;
  std::vector<PartProof> notifiers;  // kembar-notify at each site that has it, by the site's name
  DrillsSeen drills;
  std::vector<Alarm> alarms;  // all open alarms of the log and of its nodes
  // The worst open alarm whose condition this version does not know.
  Severity other_alarms = Severity::kOk;
  std::vector<ArchiveReport> archives = {};
  bool uncounted = false;  // no node has looked whether the packages are whole
};

// One thing that must hold.
struct Evidence {
  // "source", "capture/SOURCE", "sites", "packages", "standby/AGENT/KIND", "notify/SITE",
  // "drill", "archive/NAME" or "alarms"
  std::string name;
  bool ok = false;
  int64_t time_us = 0;  // the time of the fact; 0: it has none
  Msg text;
};

struct LogVerdict {
  bool safe = false;
  Severity severity = Severity::kUnknown;  // kOk exactly if it is safe
  // Everything that SPSE accepted before this time can be restored at the other site. This is true
  // also while the log is not safe. 0: no such recovery point is known.
  int64_t safe_until_us = 0;
  std::string primary = {};
  std::vector<std::string> mirrors = {};  // the other sites that hold everything up to then
  std::vector<SiteProof> sites = {};      // each with its own recovery point, the primary first
  bool captures_nothing = false;          // only imports and appends feed the log
  // Both are true for a whole office. A person may have accepted the lack of one.
  bool captures_rows = false, captures_files = false;
  std::vector<Evidence> evidence = {};
  // Why it is not safe, the worst first: the open alarms, and the evidence that is missing.
  std::vector<Alarm> reasons = {};

  // The recovery point of one site; 0: not known. After a failover, this is the one that counts.
  int64_t UntilAt(const std::string& site) const;
  // What people and programs are told is safe. It is 0 while an alarm says that the database or the
  // uploads are not recorded, because `safe_until_us` then describes only the rest.
  int64_t SafeUntil() const;
};

LogVerdict JudgeSafety(const VerdictFacts& facts);

// The verdict as one node sees it. `alarms` may be all of NodeAlarms(node): those of other logs are
// ignored.
LogVerdict VerdictOf(const NodeFacts& node, const std::string& log,
                     const std::vector<Alarm>& alarms);

// The time up to which a complete package is known to be complete, if SPSE may have gone on since:
// the recovery point is old, or too few sites answer. 0: no recovery point is known. Nothing: the
// evidence is fresh.
std::optional<int64_t> StaleRecoveryPoint(const LogFacts& log, const LogVerdict& verdict);
// The same for a tool. `cut_off`: too few sites answer. `alone`: the log has no other member.
std::optional<int64_t> StaleRecoveryPoint(const LogVerdict& verdict, bool cut_off, bool alone);

// Whether this reason is evidence that is missing, and so no alarm of a node.
bool IsGap(Condition condition);
// A node's report about its kembar-notify. `alarms` are those that the node raises.
PartProof NotifierProof(const std::string& site, int64_t ran_us, const std::vector<Alarm>& alarms);

// The verdict in one sentence, without the severity and the full stop: "all tender data up to
// 13:56:04 WIB is stored in Tebo and in Jambi", or else the worst reason.
std::string VerdictSentence(const LogVerdict& verdict, int64_t now_us, Language language);
// "Data up to 13:56:04 WIB is safe in Jambi." Empty: there is no SafeUntil.
std::string SafeUntilSentence(const LogVerdict& verdict, int64_t now_us, Language language);

}  // namespace kembar
