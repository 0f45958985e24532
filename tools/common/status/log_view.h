// SPDX-License-Identifier: Apache-2.0
// log_view.h — combines the status answers of all nodes into one view of a log, with everything
// that is wrong.
//
// Each node raises its own alarms (replicator/health). The view adds only what one node cannot see:
// which nodes do not answer, and how far the nodes are apart. A value that no node has reported
// stays unset and is shown as unknown.
//
// Pure.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "replicator/health/alarms/verdict.h"
#include "replicator/health/diagnosis/situation.h"
#include "replicator/health/evidence/drill.h"
#include "replicator/health/recovery/takeovers.h"
#include "replicator/schema/protocols.h"
#include "tools/common/client/cluster.h"
#include "tools/common/json/json.h"

namespace kembar::common {

// The role of a node in a log. kRemoved: it still holds the log but is no longer a member.
enum class NodeRole : uint8_t { kUnknown, kPrimary, kMirror, kLeftOut, kRemoved };

struct NodeRow {
  std::string name;
  std::string address;
  NodeRole role = NodeRole::kUnknown;
  bool reachable = false;                 // it answered this program
  bool misfit = false;                    // it is unreachable because we refuse its certificate
  bool linked = false;                    // another node is in contact with it
  bool counts = false;                    // it is a member: its acknowledgements count
  std::optional<uint64_t> durable_index;  // if it does not answer: the last acknowledged index
  std::optional<uint64_t> commit_index;
  std::optional<uint64_t> lag_records;
  std::optional<uint64_t> lag_bytes;  // reported by the primary
  std::optional<double> lag_seconds;
  std::optional<int64_t> last_contact_us;  // its last contact with any other node of the log
  std::optional<int64_t> contact_ms_ago;   // the same, measured without any wall clock
  // The site can restore all that the sources accepted before this time.
  std::optional<int64_t> data_to_us;
  std::optional<v1::PackageTotals> packages;
  std::string trouble;
  std::string version;
  std::optional<Release> release;  // as the node says, or as its primary has heard it last
  std::optional<std::string> versions_differ;  // set if that is why it cannot be asked
  uint64_t quarantines = 0;
  std::optional<v1::DocumentsHeld> documents = {};
  bool hub = false;       // it says that it cannot run the SPSE of this log
  bool diverged = false;  // it has stopped, because its log contradicts that of the primary
  Status error = {};      // why it is not reachable
  std::string trusted_only_at = {};  // as in client::NodeView

  bool answers() const { return reachable || linked; }  // it answers us or another node
  // Only its node of a hub can ask it, and that node does not miss it. A mirror hears nothing
  // from another mirror.
  bool IsVouchedFor() const {
    return !trusted_only_at.empty() && (linked || (role != NodeRole::kPrimary && !contact_ms_ago));
  }
};

// An alarm, with all nodes that raise it. `nodes` is empty if kembarctl itself raised it.
struct AlarmRow {
  std::string id;  // the id of the condition
  Severity severity = Severity::kUnknown;
  std::string text;  // in English
  std::vector<std::string> nodes;
  std::optional<Alarm> alarm;  // unset: a condition that this version does not know
  bool gap = false;            // it is no alarm, but evidence that the verdict lacks
};

// The thresholds at which kembarctl raises an alarm.
struct AlarmThresholds {
  double warn_lag_s = 60;
  double crit_lag_s = 600;
  // How long a capture may be silent. If one of the two is set, both replace the limit of the nodes
  // (source_silence_s).
  double warn_source_s = 0;
  double crit_source_s = 0;
  int64_t certificate_s = INT64_MAX;  // seconds until the operator's certificate expires
  std::vector<Alarm> ca_alarms = {};  // about those in the operator's own file of CAs
};

// Returns for how many seconds a capture has made no progress.
inline double AgeSeconds(const v1::SourceStatus& source) {
  return static_cast<double>(source.silent_ms()) / 1000;
}

struct LogView {
  std::string log;
  uint64_t epoch = 0;
  std::string primary;  // empty: none is known
  bool primary_reachable = false;
  v1::LogState state = v1::LOG_STATE_NO_PRIMARY;
  uint64_t last_index = 0;
  uint64_t commit_index = 0;
  v1::Config config;  // the latest that any node knows; without members if none knows it
  std::vector<NodeRow> nodes;
  // The captures that feed the log, sorted by name. Each has the newest report of any node, with
  // the longest silence.
  std::vector<v1::SourceStatus> sources;
  std::vector<AlarmRow> alarms;             // why the log is not safe, the worst first
  std::vector<AlarmRow> for_programs = {};  // only JSON has these; `alarms` tell people the same
  DrillsSeen drills;
  LogVerdict verdict = {};
  std::vector<AlarmRow> notes = {};           // they ask nobody to act
  std::vector<PartProof> initial_syncs = {};  // the captures that tell how much is left
  std::vector<PartProof> captures = {};       // all, as the site with the most records has them
  OfficeSites office = {};
  bool names_log = false;  // the reader has several logs, so his commands must name this one
  std::string here = {};   // the site of the reader's server; empty: none
  // Set if the primary site responds, but has lost records. AskFailoverPlanner fills it in.
  std::optional<SituationFacts::Failover> primary_lost_data = {};
  // The takeover by which the primary site runs the office. AddLastTakeover fills it in.
  std::optional<TakeoverRecord> takeover = {};
  uint64_t shared_change = 0;  // see SituationFacts. AddSharedChange fills it in
};

// Unknown for a retired source, and for an agent of an older release.
inline LastWrite LastWriteOf(const LogView& view, const std::string& source) {
  const auto capture = std::ranges::find(view.captures, source, &PartProof::name);
  return capture == view.captures.end() ? LastWrite{} : capture->wrote;
}

inline Msg NoteOf(const AlarmRow& row) {
  return row.alarm ? NoteMsg(*row.alarm) : Msg::Finished(row.text);
}

// What a node says about the drills of a log.
DrillsSeen DrillsOf(const v1::LogStatus& log);
Json DrillJson(const Drill& drill);

// In how many days the log fills this node's disk or its quota, at its average growth. Returns
// nothing if that is not known or is more than ten years away.
std::optional<int64_t> DaysUntilFull(const v1::StatusResponse& node, const v1::LogStatus& log);

// Makes the view from the answers of all nodes. Ignores nodes of other logs.
LogView MakeLogView(const std::vector<client::NodeView>& asked, const std::string& log,
                    const AlarmThresholds& limits = {});
// The reachable mirror with the most records, or null. Of two equal ones, it is not the hub.
const NodeRow* BestMirror(const LogView& view);
// A member that no responding node has heard since its own start, or null. Nobody knows what it
// has.
const NodeRow* UnheardSite(const LogView& view);
// SafeUntilSentence, or else which mirror must respond before the recovery point is known.
std::string RecoveryPointSummary(const LogView& view, int64_t now_us, Language language);
// kOk: the log is safe.
Severity WorstOf(const LogView& view);
Json StatusJson(const LogView& view);
Json BacklogJson(const UploadBacklog& backlog);  // null: there is none
Json SourcesJson(const LogView& view);

}  // namespace kembar::common
