// SPDX-License-Identifier: Apache-2.0
#include "tools/office/site/initial_sync.h"

#include <absl/strings/numbers.h>
#include <absl/strings/str_split.h>
#include <unistd.h>

#include <algorithm>
#include <cmath>
#include <cstdio>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "node/service/clock.h"
#include "replicator/base/json.h"
#include "replicator/health/conditions/conditions.h"
#include "replicator/text/texts.h"
#include "tools/common/json/json.h"
#include "tools/common/settings/saved_sites.h"
#include "tools/office/site/disk_advice.h"
#include "tools/office/site/this_server.h"

namespace kembar::office {
namespace {

constexpr client::Millis kInitialSyncPollInterval{500};
constexpr client::Millis kCopyStuckAfter{60'000};

// Nothing: this is not the page /alarms, but the refusal of an agent that has none.
std::optional<common::Json> ListedAlarms(const std::string& page) {
  const common::Json json = ParseJson<common::Json>(page);
  const auto alarms = json.find("alarms");
  if (alarms == json.end() || !alarms->is_array()) return std::nullopt;
  return std::make_optional<common::Json>(*alarms);
}

// Returns the value of each metric, without its labels.
std::map<std::string, double> MetricValues(const std::string& page) {
  std::map<std::string, double> values;
  for (const std::string& line : std::vector<std::string>(absl::StrSplit(page, '\n'))) {
    double value = 0;
    if (!line.starts_with('#') && absl::SimpleAtod(line.substr(line.rfind(' ') + 1), &value)) {
      values[line.substr(0, line.find_first_of("{ "))] = value;
    }
  }
  return values;
}

double PartOf(uint64_t part, uint64_t whole) {
  return whole == 0 ? 0 : std::min(static_cast<double>(part) / static_cast<double>(whole), 1.0);
}

double ShareOfFiles(const InitialSyncSize& amount, const InitialSyncStatus& state) {
  if (state.files_finished) return 1;
  // The sizes of files that an earlier process has recorded are not known, only their number.
  const uint64_t earlier = state.files - std::min(state.new_files, state.files);
  return std::min(PartOf(earlier, amount.files) + PartOf(state.new_bytes, amount.file_bytes), 1.0);
}

// Names the carried disk once: at the beginning, or when the link has proved slower than assumed.
class DiskAdviser {
 public:
  void Consider(const InitialSyncSize& amount, const InitialSyncStatus& state,
                client::Audience* audience) {
    if (advised_ || amount.in_log) return;
    const double left = 1 - ShareOfFiles(amount, state);
    std::optional<Msg> advice;
    if (!std::exchange(considered_, true)) {
      const auto bytes = static_cast<uint64_t>(left * static_cast<double>(amount.file_bytes));
      advice = DiskAdviceForInitialSync(bytes, common::kConfigDir);
    } else if (first_left_) {
      advice = DiskAdviceForPace(*first_left_ - left, left, MonoMs() - first_ms_);
    } else if (state.new_bytes > 0) {
      first_left_ = left;
      first_ms_ = MonoMs();
    }
    advised_ = advice.has_value();
    if (advice) audience->Note(*advice);
  }

 private:
  bool considered_ = false, advised_ = false;
  std::optional<double> first_left_;  // the share that was left when the files began to travel
  int64_t first_ms_ = 0;
};

}  // namespace

InitialSyncStatus ParseInitialSyncStatus(const std::string& metrics, const std::string& alarms) {
  std::map<std::string, double> values = MetricValues(metrics);
  const auto count = [&values](const char* name) { return static_cast<uint64_t>(values[name]); };
  // The lag is infinite until the log has once had everything.
  InitialSyncStatus state{
      .has_rows = values.contains("kembar_agent_lag_seconds"),
      .has_files = values.contains("kembar_agent_documents_lag_seconds"),
      .rows_finished = std::isfinite(values["kembar_agent_lag_seconds"]),
      .files_finished = std::isfinite(values["kembar_agent_documents_lag_seconds"]),
      .rows = count("kembar_agent_copy_rows"),
      .files = count("kembar_agent_documents_files"),
      .new_files = count("kembar_agent_documents_recorded_total"),
      .new_bytes = count("kembar_agent_documents_bytes_sent_total")};
  // While uploads never pause, some file always waits.
  const auto age = values.find("kembar_agent_documents_recovery_point_age_seconds");
  if (age != values.end() && std::isfinite(age->second)) state.files_finished = true;
  for (const common::Json& alarm : ListedAlarms(alarms).value_or(common::Json::array())) {
    const auto text = [&alarm](const char* key) {
      const auto found = alarm.find(key);
      return found != alarm.end() && found->is_string() ? found->get<std::string>() : "";
    };
    if (text("id") == InfoOf(Condition::kInitialSync).id) state.is_initial_sync = true;
    if (!state.alarm.empty() || text("severity") != SeverityName(Severity::kCritical)) continue;
    state.alarm = text("text");
    state.advice = text("advice");
    state.command = text("command");
  }
  return state;
}

Result<InitialSyncStatus> FetchInitialSyncStatus(const std::string& http) {
  ASSIGN_OR_RETURN(const std::string metrics, FetchPage(http, "/metrics"));
  if (metrics.find("kembar_agent_build_info") == metrics.npos) {
    return Status(Code::kUnavailable, Msg("{} does not respond as an agent", {http}));
  }
  ASSIGN_OR_RETURN(const std::string alarms, FetchPage(http, "/alarms"));
  return ParseInitialSyncStatus(metrics, alarms);
}

double ShareSynced(const InitialSyncSize& amount, const InitialSyncStatus& state) {
  if (state.finished()) return 1;
  const double files = ShareOfFiles(amount, state);
  const double rows = state.rows_finished ? 1 : PartOf(state.rows, amount.rows);
  const double weight = PartOf(amount.row_bytes, amount.row_bytes + amount.file_bytes);
  return std::min(weight * rows + (1 - weight) * files, 0.99);
}

Msg InitialSyncProgressText(const InitialSyncSize& amount, const InitialSyncStatus& state,
                            double first_share, int64_t elapsed_ms) {
  // Nobody has counted the rows of a takeover, so a share or a time would be a guess.
  if (amount.in_log && amount.rows == 0 && !state.rows_finished)
    return Msg("The agent still compares the rows. It has read {}.", {CountMsg(state.rows)});
  const double share = ShareSynced(amount, state);
  Msg text = Msg(amount.in_log ? MsgPattern("Compared: {} %") : MsgPattern("Initial sync: {} %"),
                 {static_cast<int>(share * 100)});
  if (amount.rows > 0) {
    text += ", " +
            (state.rows_finished ? Msg("all rows") : Msg("{} {row|rows}", {CountMsg(state.rows)}));
  }
  if (amount.files > 0) {
    text += ", " + Msg("{} of {} {file|files}",
                       {CountMsg(state.files), CountMsg(std::max(amount.files, state.files))});
  }
  if (state.finished() || share <= first_share) return text;
  const double left_ms = static_cast<double>(elapsed_ms) * (1 - share) / (share - first_share);
  const auto at_most_ms = static_cast<int64_t>(std::min(left_ms, 1e12));
  return text + ", " + Msg("about {} left", {DurationMsg(at_most_ms + 999)});
}

Result<InitialSyncStatus> WatchInitialSync(const std::string& http, const InitialSyncSize& amount,
                                           client::Audience* audience) {
  const int64_t begun_ms = MonoMs();

  std::optional<double> first_share;
  DiskAdviser adviser;
  uint64_t reached = 0;
  // A watchdog, not a time limit: it runs only while the agent is unreachable, or has an alarm and
  // makes no progress.
  auto stuck = client::Deadline::After(kCopyStuckAfter);
  while (true) {
    Result<InitialSyncStatus> state = FetchInitialSyncStatus(http);
    if (state.ok()) {
      const uint64_t now_at = state->rows + state->new_files + state->new_bytes;
      if (std::exchange(reached, now_at) != now_at || state->alarm.empty()) {
        stuck = client::Deadline::After(kCopyStuckAfter);
      }
      if (!first_share) first_share = ShareSynced(amount, *state);
      adviser.Consider(amount, *state, audience);
      audience->Update(InitialSyncProgressText(amount, *state, *first_share, MonoMs() - begun_ms));
    }
    const bool finished = state.ok() && state->finished();
    if (finished || stuck.expired()) {
      audience->Update({});
      if (finished) return state;
      if (state.ok())
        return Status(Code::kPrecondition, Msg::Finished(state->alarm),
                      Msg::Finished(state->advice));
      return state.status().Prepend(Msg("the agent")).WithHint(Msg("journalctl -u kembar-agent"));
    }
    client::WaitUnlessStopped({}, client::Deadline::After(kInitialSyncPollInterval).when());
  }
}

}  // namespace kembar::office
