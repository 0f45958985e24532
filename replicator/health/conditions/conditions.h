// SPDX-License-Identifier: Apache-2.0
// conditions.h — the table of everything that can be wrong. One row has all about a condition: its
// severity, its sentence with the names of its values, its meaning, its traits, its effects and its
// steps. Every program and page takes these from here, and none reads a sentence to decide.
//
// A new condition gets a name below, a row (condition_table.h), and a case in
// tests/unit/replicator/health/outlets_test.cc.
//
// Pure.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "replicator/base/status.h"
#include "replicator/health/conditions/remedy.h"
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
  kBeganEmpty,      // about a log
  kVersionsDiffer,  // kembarctl raises it too
  kClocksFarApart,
  kClocksApart,
  kCertificateExpires,
  kCertificateExpiresSoon,
  kRenewNow,
  kRenewSoon,
  kCaExpires,  // kembarctl and kembar-agent raise these two, too
  kCaExpiresSoon,
  kAccessUnreadable,
  kAccessMistaken,
  kRevocationUnreadable,
  kConfigMistaken,
  kPageFault,
  kPageCertificateExpires,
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
  kRecoveryPointWaits,
  kStandbySilent,
  kCatchingUp,
  kLeftOut,
  kIndexBuilding,
  kPacksUnread,
  kBeingFilled,
  kOldFilesComing,
  kOldFilesLackSpace,
  kPackagesIncomplete,
  kFilesUnassigned,
  kFilesMissing,
  kQuotaNear,
  kQuotaFull,
  kNoSpace,
  kNoPackages,
  kLooseRows,
  kLooseDocuments,
  kNoDocuments,
  kNoDatabase,
  kNothingCaptured,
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
  kDatabaseRecreated,
  kPaused,
  kDrillFailed,
  kDrillImpossible,
  kDrillLate,
  kNotReady,
  kArchiveDamaged,
  kArchiveLocksExpire,
  kArchiveFails,
  kArchiveLate,
  kErasurePending,
  // Evidence that the verdict lacks (verdict.h). No node raises these as alarms.
  kNoSource,
  kNotProtectedYet,
  kNoRecoveryPoint,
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
  kOwnCertificateExpires,
  // kembar-agent raises these about its captures.
  kCaptureBlocked,
  kWriterRefused,
  kWriterReplaced,
  kWriterStopped,
  kCaptureFails,
  kCaptureFarBehind,
  kCaptureBehind,
  kInitialSync,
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
  kRestartWillFail,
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
  kStandbyStopped,
  kStandbyFails,
  kStandbyFarBehind,
  kStandbyBehind,
  kStandbyFilling,
  kStandbyEmpty,
  kStandbyHeld,  // only an agent of release 0.9.0 raises it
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

// What a value of an alarm is.
enum class Field : uint8_t {
  kNumber,  // a count, a size or a duration
  kDate,
  kReason,    // the text of an error, for people only
  kExamples,  // some files, tables or packages, for people only
  kSite,
  kSource,
  kHost,
  kName,  // of an archive, a warm standby, an erasure, a program or an institution
  kIncident,
  kPackages,  // how many an incident concerns
  kWorth,
  kLastGood,
  kTable,
  kDatabase,
  kDetails,  // a few words that a program has put together, for people only
};

using Traits = uint16_t;
namespace trait {
inline constexpr Traits kUnhealthy = 1 << 0;   // the process is in trouble: /healthz answers 503
inline constexpr Traits kBlocksSpse = 1 << 1;  // it comes first wherever alarms are shown
inline constexpr Traits kIncident = 1 << 2;
inline constexpr Traits kSpoilsNewest = 1 << 3;  // an incident whose harm is in the log, too
inline constexpr Traits kOfRestart = 1 << 4;     // a restart of a node brings it for some seconds
inline constexpr Traits kEvidence = 1 << 5;      // what the verdict lacks (verdict.h)
inline constexpr Traits kOfKembarctl = 1 << 6;   // no node raises it
inline constexpr Traits kPublic = 1 << 7;        // its values tell nothing about packages
inline constexpr Traits kRefusal = 1 << 8;       // the site that it is about runs, and is refused
inline constexpr Traits kSiteSilent = 1 << 9;    // it comes when a site does not respond
// It has many causes. One that it names gives the steps (causes.h).
inline constexpr Traits kHasCauses = 1 << 10;
// These only measure how long some cause has lasted.
inline constexpr Traits kLinkLag = 1 << 11;
inline constexpr Traits kCaptureLag = 1 << 12;
}  // namespace trait

// The alarms that follow from a condition, so that one act ends all, and one mail tells of all. An
// alarm that names another cause than this condition does, or than `causes` has, is none of them.
struct Effects {
  Traits traits = 0;  // each condition with one of these
  FixedList<Condition, 10> conditions = {};
  FixedList<Cause, 6> causes = {};  // each alarm of a capture that names one of these
};

struct ConditionInfo {
  Condition condition;
  std::string_view id;  // the name for programs, such as "no-primary"
  Severity severity;
  MsgPattern sentence = {};
  FixedList<Field, 7> fields = {};  // one for each "{}" of the sentence
  // With the same values, for an alarm with this cause. Each backlog counts as kBacklog.
  Cause other_cause = {};
  MsgPattern other_sentence = {};
  // If the values may name files: the sentence for WithoutFileNames. It takes the first values.
  MsgPattern public_sentence = {};
  MsgPattern meaning = {};  // for the office's data, in full sentences without values
  Traits traits = 0;
  Demand demand = Demand::kAct;
  Effects effects = {};
  Remedy remedy = {};  // unless the alarm names a cause that has its own (causes.h)
  size_t rank = 0;     // within a layer, the lower one is repaired first

  bool Has(Traits any) const { return (traits & any) != 0; }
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
  // A command that depends on the log, for those who have only this alarm to go by.
  std::string command = {};
  // With one of these, an alarm without `log` is no fault of the whole node (peers.h).
  std::vector<std::string> peers = {};      // the other sites that it is about
  std::vector<std::string> only_logs = {};  // the logs in whose verdicts it counts
  std::vector<std::string> tables = {};     // of an incident: its tables, or its folders
  Cause cause = {};                         // as whoever raises it knows it
  bool without_files = false;               // see WithoutFileNames

  // The first value of this kind; empty: it has none.
  const std::string& Get(Field field) const;
  bool Has(Traits any) const { return InfoOf(condition).Has(any); }
};

// Whether the alarm counts in the verdict of this log.
bool CountsFor(const Alarm& alarm, const std::string& log);
bool IsNote(const Alarm& alarm);
// For pages, mail and everything else but kembarctl, because a file's name can give a bidder away.
// Neither its sentence nor its steps name a file, and its subjects only tell the files apart.
Alarm WithoutFileNames(Alarm alarm);
// The capture that it is about; empty: none.
std::string CaptureOf(const Alarm& alarm);
// What to do about this alarm alone, as one line. situation.h also knows the office.
Msg AdviceOf(const Alarm& alarm);
// The section of the runbook that says more.
Runbook RunbookOf(const Alarm& alarm);
// The runbook's command for a lost primary site. A log that `captures` nothing has no office to
// take over. A `hub` cannot run SPSE, so it fills a new server.
std::string LostSiteCommand(const std::string& lost, const std::string& heir, bool captures,
                            bool hub = false);
// The one relation of cause and effect, for `status` and for the mail; see Effects.
bool Explains(const Alarm& cause, const Alarm& symptom);
// The same for each occurrence of one alarm, however it is worded and whatever it has counted.
std::string IdentityOf(const Alarm& alarm);

Severity SeverityOf(const Alarm& alarm);
// The sentence with the alarm's values. For a capture it also gives the source and the start time.
Msg AlarmMsg(const Alarm& alarm);
// For other programs.
inline std::string AlarmText(const Alarm& alarm) { return AlarmMsg(alarm).English(); }
// For a person.
inline std::string AlarmText(const Alarm& alarm, Language language) {
  return TextIn(language, AlarmMsg(alarm));
}
// The sentence with "…" in the place of each value.
Msg SentenceWithoutValues(const ConditionInfo& info);
// For /healthz: one line with the severity and the sentence, and one with the advice. A note has
// one line. They name no file.
std::string AlarmLines(const Alarm& raised);

// Encodes a capture's alarms for the log (item "trouble/SOURCE") as a JSON list of
// {"id","values","since"}, with "subjects" if there are any. The agent appends it, and the nodes of
// all sites raise these alarms.
std::string EncodeTrouble(const std::vector<Alarm>& alarms);
// Never fails: an alarm that this version does not know is shown as a failing capture.
std::vector<Alarm> DecodeTrouble(std::string_view payload, const std::string& source);

// Whether `a` must be shown before `b`. Critical comes before unknown, because it is certain.
bool IsWorse(Severity a, Severity b);
inline bool StopsApplication(Condition condition) {
  return InfoOf(condition).Has(trait::kBlocksSpse);
}
// The worst first, otherwise in the given order.
std::vector<Alarm> WorstFirst(std::vector<Alarm> alarms);
// kOk when there is none.
Severity WorstOf(const std::vector<Alarm>& alarms);
// Whether the process that raises these alarms is in trouble itself: its /healthz answers 503. A
// log without a primary does not count, because restarting this process would not help.
bool IsUnhealthy(const std::vector<Alarm>& alarms);

}  // namespace kembar
