// SPDX-License-Identifier: Apache-2.0
// condition_table.h — how the rows of the table of conditions (conditions.h) are written, and the
// steps that several of them share. Each condition has exactly one row, in any part.
//
// Pure.
#pragma once

#include <span>
#include <string_view>

#include "replicator/base/cause.h"
#include "replicator/health/conditions/conditions.h"

namespace kembar::condition_table {

using enum Condition;
using enum Severity;
using enum Runbook;

struct Row {
  constexpr Row(Condition condition, std::string_view id, Severity severity, Layer layer,
                Runbook page = kNoSection)
      : info{.condition = condition, .id = id, .severity = severity, .remedy = {layer, page}} {}

  constexpr Row& Says(MsgPattern sentence, FixedList<Field, 7> fields = {}) {
    info.sentence = sentence;
    info.fields = fields;
    return *this;
  }
  constexpr Row& SaysOf(Cause cause, MsgPattern sentence) {
    info.other_cause = cause;
    info.other_sentence = sentence;
    return *this;
  }
  constexpr Row& SaysInPublic(MsgPattern sentence) {
    info.public_sentence = sentence;
    return *this;
  }
  constexpr Row& Means(MsgPattern meaning) {
    info.meaning = meaning;
    return *this;
  }
  constexpr Row& Is(Traits traits) {
    info.traits = traits;
    return *this;
  }
  constexpr Row& AsNote() {
    info.demand = Demand::kNothing;
    return *this;
  }
  constexpr Row& Acceptable() {
    info.demand = Demand::kActOrAccept;
    return *this;
  }
  constexpr Row& Explains(const Effects& effects) {
    info.effects = effects;
    return *this;
  }
  constexpr Row& Steps(const FixedList<StepRow, 7>& steps) {
    info.remedy.steps = steps;
    return *this;
  }
  // The only step.
  constexpr Row& Step(MsgPattern text, At at = At::kSite, std::string_view command = {}) {
    return Steps({{MsgPattern(), text, at, command}});
  }

  ConditionInfo info;
};

inline constexpr MsgPattern kAlways;
constexpr StepRow Do(MsgPattern text, At at, std::string_view command = {}) {
  return {kAlways, text, at, command};
}
constexpr StepRow EndIf(MsgPattern when) {
  return {when, MsgPattern("end this warning"), At::kSite,
          "kembarctl acknowledge {site} --id {id} --reason TEXT{log}"};
}

inline constexpr std::string_view kTypeDoctor = "kembarctl doctor",
                                  kReadNodeJournal = "journalctl -u kembard",
                                  kReadAgentJournal = "journalctl -u kembar-agent",
                                  kRestartNode = "systemctl restart kembard",
                                  kShowSpace = "kembarctl space --at {site}{log}",
                                  kSpseIsHere = "kembarctl protect --spse-is-here";
inline constexpr MsgPattern kLasts = MsgPattern("it lasts"),
                            kFindFault = MsgPattern("find the fault");

inline constexpr StepRow kWait = Do(MsgPattern("wait"), At::kAny);
inline constexpr StepRow kDoctorAtSpse = Do(kFindFault, At::kSpse, kTypeDoctor);
inline constexpr FixedList<StepRow, 7> kFreeUpSpace = {
    Do(MsgPattern("see what uses the disk space"), At::kSite, kShowSpace),
    Do(MsgPattern(
           "free up space on that disk, enlarge it, or raise the quota. Never delete anything in "
           "Kembar's own folder. Waiting data is then sent automatically"),
       At::kSite)};
inline constexpr FixedList<StepRow, 7> kFreeUpInodes = {
    Do(MsgPattern(
           "see which disk lacks inodes. Use its mount point in place of / in the next command"),
       At::kSite, "df -i"),
    Do(MsgPattern("find the folder with very many files"), At::kSite,
       "du --inodes -x / | sort -n | tail"),
    Do(MsgPattern("remove those that are not needed. Never delete anything in Kembar's own "
                  "folder"),
       At::kSite)};
inline constexpr StepRow kRenew = {MsgPattern("you have the disk with the CA key"),
                                   MsgPattern("attach it, and renew"), At::kSite,
                                   "kembar-certificates renew /DISK/authority.key", kCertificates};
inline constexpr StepRow kReplaceCa = {MsgPattern("the CA key is lost for good"),
                                       MsgPattern("make a new CA"), At::kSite,
                                       "kembar-certificates renew --new-authority"};

inline constexpr StepRow kFindDatabase = {kAlways, MsgPattern("check which database SPSE uses now"),
                                          At::kAny, "", kSpseMoved};
inline constexpr StepRow kDatabaseMoved = {
    MsgPattern("SPSE uses another database, such as a promoted standby"),
    MsgPattern("give Kembar its connection string"), At::kSpse,
    "kembarctl protect --spse-is-here --dsn DSN"};
inline constexpr StepRow kFindFolder = {
    kAlways, MsgPattern("check which folder SPSE uses for uploads now"), At::kAny, "", kSpseMoved};
inline constexpr StepRow kFolderMoved = {MsgPattern("the uploads have moved to another folder"),
                                         MsgPattern("tell Kembar"), At::kSpse,
                                         "kembarctl protect --spse-is-here --documents DIR"};
inline constexpr StepRow kShowPackage = {
    MsgPattern("documents were deleted in SPSE, or you do not know the cause"),
    MsgPattern("see what each one lacks, and what brings it back"), At::kSpse,
    "kembarctl package show PACKAGE{log}"};
inline constexpr FixedList<StepRow, 7> kUndoSharedChange = {
    Do(MsgPattern("see which packages are incomplete"), At::kSite,
       "kembarctl package list --state incomplete{log}"),
    {MsgPattern("it was a mistake"),
     MsgPattern("undo the transaction that deleted documents of several packages"), At::kSpse,
     "kembarctl change undo {change}{log}"},
    {MsgPattern("you do not want to undo all of it"), kShowPackage.text, At::kSpse,
     kShowPackage.command},
    EndIf(MsgPattern("it was intended, and the committee knows"))};
inline constexpr StepRow kMountUploads = {MsgPattern("the disk of the uploads is not mounted"),
                                          MsgPattern("stop SPSE, mount it, and start SPSE again"),
                                          At::kSpse, "", kMuchLost};
inline constexpr StepRow kRestoreNewest = {
    MsgPattern("SPSE misses uploads on the right disk"), MsgPattern("bring them back"), At::kSpse,
    "kembarctl restore documents --to {place} --as-of newest{log}"};

// While the log takes no records, no agent can report.
inline constexpr Effects kLogTakesNothing = {
    trait::kLinkLag | trait::kCaptureLag,
    {kCaptureFails, kNotCopied, kInitialSync},
    {Cause::kNodeUnreachable, Cause::kNameUnresolved, Cause::kNoRoute, Cause::kNotKembar}};
inline constexpr Effects kCaptureIsLate = {trait::kCaptureLag, {kNotCopied, kInitialSync}};
inline constexpr Effects kCaptureIsStalled = {
    trait::kCaptureLag,
    {kNotCopied, kInitialSync, kCaptureBlocked, kCaptureFails, kPackagesIncomplete, kFilesMissing}};
// These can last for weeks, and hold only the recovery point back.
inline constexpr Effects kPartIsLeftOut = {0, {kSourceStale}};

inline constexpr MsgPattern kMeaningOfSigningFails = MsgPattern(
    "New records are not signed by both sites. They are still copied, but an auditor cannot get a "
    "proof of them yet.");
inline constexpr MsgPattern kMeaningOfCertificateRefused = MsgPattern(
    "kembarctl could not ask that site, so its state and its own alarms are not known. It may be "
    "running all the same.");
inline constexpr MsgPattern kMeaningOfWalFillsDisk = MsgPattern(
    "PostgreSQL keeps each change on its disk until an agent has recorded it. That store is called "
    "WAL. If it fills the disk, SPSE stops.");

std::span<const Row> ServerRows();   // a server, its node and its certificates
std::span<const Row> SiteRows();     // the link, and the primary site
std::span<const Row> DataRows();     // PostgreSQL, and SPSE's rows and uploads
std::span<const Row> CaptureRows();  // the agent
std::span<const Row> UpkeepRows();

}  // namespace kembar::condition_table
