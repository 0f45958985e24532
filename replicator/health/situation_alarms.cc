// SPDX-License-Identifier: Apache-2.0
// situation_alarms.cc — the steps of single alarms; see situation_table.h. An alarm without a row
// has one step, which is its advice.
#include <algorithm>

#include "replicator/health/condition_table.h"
#include "replicator/health/gaps.h"
#include "replicator/health/situation_table.h"

namespace kembar::situation_table {
namespace alarm_rows {
namespace {

using condition_table::kReadAgentJournal;
using condition_table::kReadNodeJournal;
using condition_table::kTypeDoctor;
using enum At;
using enum Condition;

struct Row {
  std::vector<Condition> alarms;
  std::vector<StepRow> steps;
};

constexpr StepRow Do(Words text, At at, std::string_view command = {}) {
  return {kAlways, text, at, command};
}
constexpr StepRow EndIf(Words when) {
  return {when, Words("end this warning"), kSite,
          "kembarctl acknowledge {site} --id {id} --reason TEXT{log}"};
}
constexpr StepRow kWait = Do(Words("wait"), kAny);
constexpr Words kLasts = Words("it lasts"), kFindFault = Words("find the fault");
constexpr std::string_view kRestartNode = "systemctl restart kembard",
                           kRenew = "kembar-certificates renew /DISK/authority.key";
constexpr StepRow kListIncomplete = Do(Words("see which packages are incomplete"), kSite,
                                       "kembarctl package list --state incomplete{log}");

std::vector<Row> OfNodes() {
  return {
      {{kStoreClosed}, {Do(Words("check the disk, and restart the node"), kSite, kRestartNode)}},
      {{kStatusUnreadable}, {Do(Words("check the disk, and read why"), kSite, kReadNodeJournal)}},
      {{kDiskFillsSoon, kDiskNearlyUsed, kQuotaNear},
       {Do(Words("see what takes the room"), kSite, "kembarctl space --at {site}{log}"),
        Do(Words("enlarge the disk or the quota in time"), kSite)}},
      {{kDiskNotMounted},
       {Do(Words("stop the node"), kSite, "systemctl stop kembard"),
        Do(Words("mount its disk, and start the node"), kSite, "systemctl start kembard")}},
      {{kBeganEmpty},
       {{Words("its disk is not mounted"), Words("stop the node"), kSite, "systemctl stop kembard"},
        {Words("its disk is not mounted"), Words("mount its disk, and start the node"), kSite,
         "systemctl start kembard"},
        EndIf(Words("the disk is new"))}},
      {{kClocksFarApart, kClocksApart},
       {Do(Words("at the site with the wrong clock, let it follow a time server"), kAny,
           "timedatectl set-ntp true")}},
      {{kCertificateEnds, kCertificateEndsSoon, kRenewNow, kRenewSoon, kOwnCertificateEnds},
       {{kAlways, Words("attach the disk with the offline key, and renew"), kSite, kRenew,
         Runbook::kCertificates}}},
      {{kCertificateRefused},
       {{Words("its certificate has ended"),
         Words("attach the disk with the offline key, and renew"), kSite, kRenew,
         Runbook::kCertificates},
        {Words("the server is new"), Words("invite it at the other site"), kAny,
         "kembarctl invite {site}"}}},
      {{kNotifySilent},
       {Do(Words("start its timer"), kSite, "systemctl enable --now kembar-notify.timer")}},
      {{kNoNotifier},
       {{Words("you have not made that file yet"), Words("copy the draft"), kSite,
         "sudo install -m 640 -g kembar /etc/kembar/notify.draft.toml /etc/kembar/notify.toml"},
        Do(Words("enter the receivers in that copy, and try them"), kSite,
           "runuser -u kembar -- kembar-notify --test"),
        EndIf(Words("other monitoring watches that site instead"))}},
  };
}

std::vector<Row> OfLogs() {
  return {
      {{kSolo, kStalled, kLeftOut, kCatchingUp, kNotHeld, kBehind, kFarBehind, kLagUnknown},
       {Do(Words("wait until the other site has caught up"), kAny),
        {kLasts, Words("find the fault at each site"), kAny, kTypeDoctor}}},
      {{kPeerTrouble, kNotCosigned}, {Do(kFindFault, kSite, kTypeDoctor)}},
      {{kNodeSilent, kNeededNodeSilent},
       {Do(Words("find out why this server cannot reach it"), kAny, kTypeDoctor)}},
      {{kPrimaryChanged},
       {Do(Words("call that site"), kAny), EndIf(Words("the change was agreed"))}},
      {{kDiskRepaired, kEndWasLost},
       {Do(Words("have that disk checked"), kSite), EndIf(Words("the disk was checked"))}},
      {{kQuarantine},
       {Do(Words("give this list to the committees"), kSite, "kembarctl quarantine list{log}"),
        EndIf(Words("the committees have the list"))}},
      {{kLossAccepted},
       {Do(Words("give this statement to the Head of LPSE"), kSite, "kembarctl report{log}"),
        EndIf(Words("the Head of LPSE knows of the loss"))}},
      {{kLossByOnePerson}, {EndIf(Words("you are a second person, and have examined the loss"))}},
      {{kPackagesIncomplete},
       {kListIncomplete,
        {Words("a file or a folder was deleted by mistake"), Words("bring it back"), kSpse,
         "kembarctl restore documents --to {uploads} --path PATH{log}"},
        kFolderMoved,
        {Words("you do not know the cause"),
         Words("see what each one lacks, and what brings it back"), kSpse,
         "kembarctl package show PACKAGE{log}"},
        EndIf(Words("nothing can bring it back, and the committee knows"))}},
      {{kNoDocuments},
       {Do(Words("add [documents] to agent.toml"), kSpse), EndIf(Words("SPSE has no uploads"))}},
      {{kBeingFilled},
       {kWait,
        {Words("that takes days"), Words("bring the files on a disk"), kSite,
         "kembarctl import contents DIR --at {site}{log}"}}},
      {{kNoSource}, {Do(Words("begin the capture"), kSpse, "kembarctl protect")}},
      {{kStandbySilent},
       {Do(Words("start the agent of that warm copy"), kAny, "systemctl restart kembar-agent"),
        {Words("it has ended for good"), Words("retire it"), kAny,
         "kembarctl source retire {value}{log}"}}},
      {{kDrillFailed},
       {Do(Words("see what is wrong"), kAny, "kembarctl drill list{log}"),
        Do(Words("mend it, and try again at the mirror site"), kAny, "kembarctl drill run{log}")}},
      {{kNotReady}, {Do(Words("see what is wrong"), kSite, "kembarctl takeover --dry-run{log}")}},
      {{kReleasePending},
       {Do(Words("see what it deletes"), kAny, "kembarctl release list{log}"),
        {Words("that is not wanted"), Words("cancel it"), kAny,
         "kembarctl release cancel {value}{log}"}}},
  };
}

std::vector<Row> OfAgents() {
  return {
      {{kNotProtectedYet, kNoMoment, kFirstCopy, kCaptureBehind},
       {kWait, {kLasts, kFindFault, kSpse, kTypeDoctor}}},
      {{kWriterStopped},
       {Do(Words("let the takeover finish. If it was interrupted, type it again"), kAny),
        {Words("you give the takeover up"), Words("let that agent go on"), kSpse,
         "kembarctl source resume {source}{log}"}}},
      {{kUploadDamaged},
       {{Words("a named file is right"), Words("say so"), kSpse, "touch FILE"},
        {Words("it is damaged"), Words("restore it, with any options behind its name"), kSpse,
         "kembarctl restore documents --to {place} --overwrite --path FILE{log}"}}},
      {{kCommitsWait},
       {{Words("SPSE may go on without a second copy"), Words("end the waiting"), kSpse,
         "sudo -u postgres psql -c \"ALTER SYSTEM SET synchronous_standby_names TO ''\" -c "
         "'SELECT pg_reload_conf()'"}}},
      {{kHistoryGap},
       {{Words("the slot was lost"), Words("raise max_slot_wal_keep_size at the server"), kSpse},
        {Words("no note of the status names rows that SPSE misses"), Words("end this warning"),
         kSpse, "systemctl restart kembar-agent"}}},
      {{kAuditDifferences},
       {Do(Words("see what has differed"), kSpse, kReadAgentJournal),
        Do(Words("ask for a new audit"), kSpse,
           "systemctl kill --kill-who=main --signal=USR1 kembar-agent")}},
  };
}

}  // namespace
}  // namespace alarm_rows

void AddStepsOfAlarm(Case* seen, Steps* steps) {
  static const std::vector<alarm_rows::Row> kParts[] = {alarm_rows::OfNodes(), alarm_rows::OfLogs(),
                                                        alarm_rows::OfAgents()};
  const Alarm& alarm = seen->cause.alarm;
  // Nobody can accept what only one site lacks.
  if (std::ranges::any_of(alarm.subjects, IsLackedHere)) {
    return Add(*seen,
               {alarm_rows::kListIncomplete,
                {Words("no other site can send their files"), Words("bring the files on a disk"),
                 At::kSite, "kembarctl import contents DIR --at {site}{log}"}},
               steps);
  }
  for (const auto& part : kParts) {
    for (const alarm_rows::Row& row : part) {
      if (std::ranges::count(row.alarms, alarm.condition) > 0) return Add(*seen, row.steps, steps);
    }
  }
  // An alarm that comes from the log is raised at all sites, so its words say where.
  const ConditionInfo& info = InfoOf(alarm.condition);
  const bool has_site = alarm.log.empty() || !alarm.source.empty();
  Add(*seen, {{kAlways, info.advice, has_site ? At::kSite : At::kAny, info.command}}, steps);
}

}  // namespace kembar::situation_table
