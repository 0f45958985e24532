// SPDX-License-Identifier: Apache-2.0
// state.h — the state that kembar-notify keeps between runs, and what follows from it: which
// receiver has not yet heard of which alarm, or of its end. Times are seconds since 1970.
//
// Pure.
#pragma once

#include <cstdint>
#include <future>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "replicator/health/conditions/conditions.h"
#include "replicator/text/package_label.h"

namespace kembar::notify {

// A warning that goes by itself wakes nobody. An alarm that comes and goes is one alarm.
inline constexpr int64_t kWarningAfterS = int64_t{15} * 60;
inline constexpr int64_t kOverAfterS = int64_t{10} * 60;
// A site that is away for less than this may be restarting. One that restarts again and again is
// told when all runs of this longer time have missed it.
inline constexpr int64_t kRestartS = 20;
inline constexpr int64_t kRestartsAgainS = 110;
// After its cause has ended, a symptom has this time to end too.
inline constexpr int64_t kSymptomEndsS = 150;
// Greylisting and rate limits are routine, so a refusal for now is no alarm for this long.
inline constexpr int64_t kRetryS = int64_t{15} * 60;
inline constexpr int64_t kWeekS = int64_t{7} * 24 * 3600;

// A mail server locks an account whose password it has refused often. So a refused login waits,
// each time twice as long.
inline constexpr int64_t kLoginPauseS = int64_t{15} * 60;
inline constexpr int64_t kLoginPauseMaxS = int64_t{60} * 60;

// The name of a receiver of mail is this, followed by its address.
inline constexpr std::string_view kMailPrefix = "e-mail to ";

// A finished text for people, in both languages. No key is made from it.
// The state file has each text in both languages, because the receivers read different ones.
struct BilingualText {
  std::string english;
  std::string indonesian;
  const std::string& In(Language language) const {
    return language == Language::kEnglish ? english : indonesian;
  }
};
inline BilingualText InBoth(const Msg& text) {
  return {TextIn(Language::kEnglish, text), TextIn(Language::kIndonesian, text)};
}

// An alarm, as people are told of it.
struct AlarmNotice {
  std::string severity;  // "warning", "critical" or "unknown"
  std::string log;       // empty: it is about no single log
  std::string id;        // the same for alarms of one kind; may be empty
  BilingualText text;
  BilingualText advice;  // it may have several lines
  int64_t first = 0;     // when it was first and last seen
  int64_t last = 0;
  // When each subject was first and last seen, in seconds after `first`.
  struct Span {
    int64_t from = 0, to = 0;
  };
  std::map<std::string, Span> subjects = {};
  std::string source = {};  // the capture that it is about; may be empty
  // A restart could be the cause, and the site has been away for so long; negative: nobody knows.
  std::optional<int64_t> away_s = {};
  std::string cause = {};        // its name (cause.h); may be empty
  // Of the subjects that are packages; unset: the alarm is not there now. They are read on first
  // use.
  std::shared_future<PackageLabels> labels = {};
  std::optional<Alarm> examples = {};  // the alarm, if its sentence has the keys of packages
};

// A note of a log. Only the weekly report tells of it.
struct LogNote {
  std::string log;
  std::string id;
  BilingualText text;
  std::set<std::string> subjects = {};
  std::shared_future<BilingualText> with_tenders = {};  // if set, it takes the place of `text`
};

// The verdict of a log.
struct LogSafety {
  bool safe = false;
  BilingualText
      recovery_point;  // "Data up to 13:56:04 WIB is safe in Jambi."; empty: it is not known
  std::vector<BilingualText> writes = {};  // SPSE's last write to each source
  // When SPSE was last rehearsed; unset: the log has no database. It is read from the log on first
  // use, because only the weekly report needs it.
  std::shared_future<BilingualText> rehearsal = {};
};

// The id of the alarm that another node of this hub is not responding (hub_watch.h).
inline constexpr char kHubNodeSilent[] = "hub-node-silent";

// A node of this hub, at its last response.
struct HubNodeSeen {
  std::string name;
  int offices = 0;
};

// What one run has found.
struct Observation {
  std::map<std::string, AlarmNotice> alarms;  // by a key that stays the same while the alarm lasts
  std::set<std::string> unknown_logs;         // their state could not be asked for; "": that of all
  std::map<std::string, LogSafety> logs = {};
  std::vector<LogNote> notes = {};
  std::map<std::string, HubNodeSeen> hub_nodes = {};  // by address
};

// The key of an alarm: its log, its id, and its English text without the numbers, which change.
std::string AlarmKey(const std::string& log, const std::string& id, std::string_view text);
// The alarm that a message did not reach `receiver`, such as "webhook chat".
AlarmNotice UndeliveredNotice(const std::string& receiver, const std::string& reason);

// What one receiver is to be told: keys of NotifyState::alarms.
struct News {
  std::vector<std::string> begun;
  std::vector<std::string> over;
  bool weekly = false;
  std::vector<std::string> lasting;  // for the weekly report: all others that are there
  // For alarms that have begun: the subjects that the receiver has not heard of.
  std::map<std::string, std::vector<std::string>> subjects = {};
  // The logs whose verdict the message gives: those that it is about, and those that are safe again
  // after the receiver was told otherwise. True: safe.
  std::map<std::string, bool> verdicts = {};

  bool empty() const { return begun.empty() && over.empty() && !weekly && verdicts.empty(); }
  bool operator==(const News&) const = default;
};

struct NotifyState {
  struct Receiver {
    std::set<std::string> known;  // the alarms that it was told of, and that are not over for it
    int64_t weekly = 0;           // when it got the last weekly report, or its first test message
    std::map<std::string, std::set<std::string>> subjects = {};  // those it knows, by alarm
    std::set<std::string> unsafe =
        {};  // the logs of which it has last heard that they are not safe
    int64_t refused_since = 0;  // since when its news is refused for now; 0: it is not
  };
  std::map<std::string, AlarmNotice> alarms;
  std::map<std::string, Receiver> receivers;
  // The receivers that the last run could not reach, each with the reason.
  std::map<std::string, std::string> undelivered;
  std::map<std::string, std::string> deferred;  // the same, where that is no alarm yet; not stored
  // For those in `undelivered` who have `logs`: the only logs that this concerns.
  std::map<std::string, std::vector<std::string>> undelivered_logs;
  struct RefusedLogin {
    int64_t last = 0;  // when it was refused
    int64_t pause_s = 0;
    std::string reason;
  };
  // By a name that changes with the server, the user and the password.
  std::map<std::string, RefusedLogin> refused_logins;
  std::map<std::string, HubNodeSeen> hub_nodes;  // as in Observation

  // Notes a refusal for now. False: it has lasted for so long that it is an alarm.
  bool MayRetry(const std::string& receiver, int64_t now);
  // Null: this login may be tried now.
  const RefusedLogin* LoginWaits(const std::string& login, int64_t now) const;
  void RefuseLogin(const std::string& login, const std::string& reason, int64_t now);

  // Whether a site is away for the first time, and nobody knows since when. Then only another poll
  // tells a restart from a loss.
  bool WantsAnotherPoll(const Observation& seen) const;
  // The first week of a receiver begins with its test message. `tested` is the state after a test.
  void NoteTest(const NotifyState& tested);
  void Remember(const Observation& seen, int64_t now);
  News NewsFor(const std::string& receiver, const Observation& seen, int64_t now) const;
  void NoteDelivered(const std::string& receiver, const News& news, int64_t now);
  // Keeps only these receivers, and the alarms that still matter to them.
  void Tidy(const std::set<std::string>& configured, int64_t now);
};

// The state file, as JSON. A damaged one gives an empty state: better told twice than never.
std::string EncodeNotifyState(const NotifyState& state);
NotifyState DecodeNotifyState(std::string_view text);

}  // namespace kembar::notify
