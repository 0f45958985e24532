// SPDX-License-Identifier: Apache-2.0
// conditions.h — the table of everything that can be wrong: how severe it is, and what people read
// about it in English and in Bahasa Indonesia.
//
// Every program and every page that shows an alarm takes its severity and its words from here.
// Whoever adds a condition also adds a case to tests/unit/replicator/health/outlets_test.cc.
//
// Pure.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "replicator/base/status.h"
#include "replicator/text/texts.h"

namespace kembar {

// The numbers are the exit codes of monitoring plugins. kUnknown: facts are missing.
enum class Severity : uint8_t { kOk = 0, kWarning = 1, kCritical = 2, kUnknown = 3 };
std::string_view SeverityName(Severity severity);  // "ok", "warning", "critical", "unknown"
// For people: "Safe", "Warning", "Critical", "Unknown", or these words in Bahasa Indonesia.
std::string SeverityWord(Severity severity, Language language);

enum class Condition : uint8_t {
  // A node raises these about itself.
  kStoreClosed,
  kStatusUnreadable,
  kFilesDamaged,
  kScrubOverdue,
  kDiskFull,
  kDocumentsRefused,
  kDiskFillsSoon,
  kDiskNearlyUsed,
  kDiskMostlyUsed,  // about a log
  kFewInodes,
  kBucketAway,
  kDocumentsWait,
  kNotErased,
  kStopping,
  kNoConnections,
  kNoThreads,
  kLinkRefused,
  kDiskNotMounted,
  kBeganEmpty,      // about a log
  kVersionsDiffer,  // kembarctl raises it too
  kClocksFarApart,
  kClocksApart,
  kCertificateEnds,
  kCertificateEndsSoon,
  kRenewNow,
  kRenewSoon,
  kAuthorityEnds,  // kembarctl and kembar-agent raise these two, too
  kAuthorityEndsSoon,
  kAccessUnreadable,
  kAccessMistaken,
  kRevocationUnreadable,
  kConfigMistaken,
  kPageFault,
  kHookFailed,
  kUndelivered,
  kNotifySilent,
  kNoNotifier,  // about a log
  // A node raises these about a log.
  kLogStopped,
  kNoPrimary,
  kStalled,
  kSolo,
  kOneCopy,
  kPeerTrouble,
  kTwoHistories,
  kPrimaryChanged,
  kSigningFails,
  kNotCosigned,
  kDataDamaged,
  kPeerDamaged,
  kDiskRepaired,
  kSourceSilent,
  kSourceLate,
  kSourceStale,
  kSourceInDoubt,
  kFilesWithoutRows,
  kSpseSilent,
  kMomentWaits,
  kStandbySilent,
  kCatchingUp,
  kLeftOut,
  kIndexBuilding,
  kPacksUnread,
  kBeingFilled,
  kPackagesIncomplete,
  kFilesUnassigned,
  kQuotaNear,
  kQuotaFull,
  kNoRoom,
  kNoPackages,
  kLooseRows,
  kLooseDocuments,
  kNoDocuments,
  kQuarantine,
  kEndLost,
  kEndWasLost,
  kLossAccepted,
  kLossByOnePerson,
  kFilesLost,
  kRowsLost,
  kDirectoryHidden,
  kRowsVanished,
  kRowsExpired,
  kDatabaseSetBack,
  kDatabaseMadeAnew,
  kPaused,
  kDrillFailed,
  kDrillImpossible,
  kDrillLate,
  kNotReady,
  kArchiveDamaged,
  kArchiveLocksEnd,
  kArchiveFails,
  kArchiveLate,
  kReleasePending,
  // Evidence that the verdict lacks (verdict.h). No node raises these as alarms.
  kNoSource,
  kNotProtectedYet,
  kNoMoment,
  kNotHeld,
  kNotCounted,
  // Only kembarctl raises these, because it asks several nodes.
  kFailoverUnfinished,
  kSecondPrimary,
  kCertificateRefused,
  kNeededNodeSilent,
  kNodeSilent,
  kFarBehind,
  kBehind,
  kLagUnknown,
  kStateUnknown,
  kModeUnknown,
  kOwnCertificateEnds,
  // kembar-agent raises these about its captures.
  kCaptureBlocked,
  kWriterRefused,
  kWriterReplaced,
  kWriterStopped,
  kCaptureFails,
  kCaptureFarBehind,
  kCaptureBehind,
  kFirstCopy,
  kNotCopied,
  kCanaryOld,
  kCanaryOff,
  kFilesNotRecorded,
  kUploadDamaged,
  kUploadsNotSynced,
  kFilesKeepChanging,
  kTablesNotCaptured,
  kSchemaNotCaptured,
  kMappingMistaken,
  kCopyWaits,
  kDocumentRecordsUnreadable,
  kUnwatched,
  kWalFillsDisk,
  kWalKept,
  kSlotGivenUp,
  kSlotLeftBehind,
  kCommitsWait,
  kCommitsWaitForOther,
  kStatementsWait,
  kUpdatesFail,
  kHistoryGap,
  kDeletionsUnseen,
  kExcluded,
  kAuditDifferences,
  kAuditLate,
  // kembar-agent raises these about a warm standby (a database or a directory).
  kSinkStopped,
  kSinkFails,
  kStandbyFarBehind,
  kStandbyBehind,
  kStandbyFilling,
  kStandbyEmpty,
  kStandbyHeld,
  kStandbyAtLastGood,
  kStandbyIncomplete,
  kStandbyLeftOut,
  kSourceQuiet,
};

// What a condition asks of people.
enum class Demand : uint8_t {
  kAct,          // it is an alarm
  kActOrAccept,  // it is an alarm, until a person accepts the gap (gaps.h). Then it is a note
  kNothing,      // it is a note: it is shown, but sends no message, and the log stays safe
};

struct ConditionInfo {
  std::string_view id;  // the name for programs, such as "no-primary"
  Words sentence;       // each "{}" in it stands for a value of the alarm
  Words advice;
  std::string_view command;  // it ends the advice; may be empty. "{log}" is the place of --log
  Condition condition;
  Severity severity;
  uint8_t runbook = 0;     // which section says more (runbook.h); 0: none
  bool unhealthy = false;  // the process itself is in trouble: /healthz answers 503
  Demand demand = Demand::kAct;

  constexpr ConditionInfo Then(std::string_view to_type) const {
    ConditionInfo row = *this;
    row.command = to_type;
    return row;
  }
  Msg WholeAdvice() const;
};

// All of them, in the order of the enumeration.
std::span<const ConditionInfo> Conditions();
const ConditionInfo& InfoOf(Condition condition);
// The condition with this id; null: there is none.
const ConditionInfo* FindCondition(std::string_view id);
// The same, if its sentence has `places` placeholders; otherwise null.
const ConditionInfo* FindCondition(std::string_view id, size_t places);

struct Alarm {
  Condition condition = Condition::kStateUnknown;
  std::vector<std::string> values = {};  // names and numbers that replace each "{}" of the sentence
  std::string log = {};                  // empty: the alarm concerns a whole node
  std::string source = {};               // the capture that reported it; empty: a node raises it
  int64_t since_us = 0;                  // when the alarm began; 0: unknown
  // Names the occasion of an alarm that lasts until a person of that site has acknowledged it
  // (AcknowledgedItem in replicator/schema/items.h). Empty: the alarm ends with its cause.
  std::string key = {};
  // The packages, tables or files that it is about. A new one is news, whatever was told before.
  // gaps.h says how a subject is written.
  std::vector<std::string> subjects = {};
  // Not empty: this person has accepted the gap for this reason, so it is a note.
  std::string accepted_by = {};
  std::string reason = {};
  // The command that the advice names, if it depends on the log; empty: the table's advice holds.
  std::string command = {};
  // With one of these, an alarm without `log` is no fault of the whole node (peers.h).
  std::vector<std::string> peers = {};      // the other sites that it is about
  std::vector<std::string> only_logs = {};  // the logs in whose verdicts it counts
  std::vector<std::string> tables = {};     // of an incident: those that have lost much
  Cause cause = {};                         // as whoever raises it knows it
};

// Whether the alarm counts in the verdict of this log.
bool CountsFor(const Alarm& alarm, const std::string& log);
bool IsNote(const Alarm& alarm);
// What to do about this alarm alone. situation.h also knows the office and its other alarms.
Msg AdviceOf(const Alarm& alarm);
// Only for kRowsVanished.
std::string VanishedRowsCommand(const Alarm& alarm);
// The condition whose advice and section of the runbook fit this alarm. It is usually its own.
const ConditionInfo& RemedyOf(const Alarm& alarm);
// The runbook's command for a lost primary site. A log that `captures` nothing has no office to
// take over. A `hub` cannot run SPSE, so it fills a new server.
std::string LostSiteCommand(const std::string& lost, const std::string& heir, bool captures,
                            bool hub = false);
// Whether `symptom` follows from `cause`, so that one act ends both, and one message tells of both.
bool Explains(Condition cause, Condition symptom);
// Whether a restart of a node brings this condition about for some seconds.
bool ComesWithRestart(Condition condition);

Severity SeverityOf(const Alarm& alarm);
// The sentence with the alarm's values. For a capture it also gives the source and the start time.
Msg AlarmMsg(const Alarm& alarm);
inline std::string AlarmText(const Alarm& alarm, Language language = Language::kEnglish) {
  return TextIn(language, AlarmMsg(alarm));
}
// For /healthz: one line with the severity and the sentence, and one with the advice. A note has
// one line.
std::string AlarmLines(const Alarm& alarm);

// Encodes a capture's alarms for the log (item "trouble/SOURCE") as a JSON list of
// {"id","values","since"}, with "subjects" if there are any. The agent appends it, and the nodes of
// all sites raise these alarms.
std::string EncodeTrouble(const std::vector<Alarm>& alarms);
// Never fails: an alarm that this version does not know is shown as a failing capture.
std::vector<Alarm> DecodeTrouble(std::string_view payload, const std::string& source);

// Whether `a` must be shown before `b`. Critical comes before unknown, because it is certain.
bool IsWorse(Severity a, Severity b);
// Whether SPSE stands still. Such an alarm comes first wherever alarms are shown.
bool StopsApplication(Condition condition);
// The worst first, otherwise in the given order.
std::vector<Alarm> WorstFirst(std::vector<Alarm> alarms);
// kOk when there is none.
Severity WorstOf(const std::vector<Alarm>& alarms);
// Whether the process that raises these alarms is in trouble itself: its /healthz answers 503. A
// log without a primary does not count, because restarting this process would not help.
bool IsUnhealthy(const std::vector<Alarm>& alarms);

}  // namespace kembar
