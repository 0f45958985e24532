// SPDX-License-Identifier: Apache-2.0
#include "replicator/health/conditions/causes.h"

#include <algorithm>

#include "replicator/health/conditions/condition_table.h"

namespace kembar {
namespace condition_table {
namespace {

struct CauseRow {
  Cause cause;
  Remedy remedy;
};

constexpr StepRow kFillDatabase = {
    MsgPattern("the database is lost, and cannot be repaired"),
    MsgPattern(
        "stop SPSE, and keep the old data directory, which may hold newer bids. Then start an "
        "empty PostgreSQL at the same port, and restore into it"),
    At::kSpse,
    "kembarctl takeover --to {spse}{log}",
    kDataLost,
    Only::kNoIncident};
constexpr StepRow kOtherFault = {MsgPattern("none of this is so"),
                                 MsgPattern("do what the message says, or find the fault"),
                                 At::kSpse, kTypeDoctor, kAgentAlarm};
// The agent gets the same answer from a server that has lost its data. A superuser can tell.
constexpr Remedy kProbeAsSuperuser = {
    Layer::kAccess,
    kAgentAlarm,
    {Do(MsgPattern("PostgreSQL runs, but refuses the agent. Find out why"), At::kSpse,
        kTypeDoctor)}};
constexpr Remedy kFindUploads = {
    Layer::kData,
    kSpseMoved,
    {kFindFolder, kFolderMoved, kMountUploads, kRestoreNewest, kOtherFault}};

constexpr Remedy OfFiles(MsgPattern step) {
  return {Layer::kCapture, kNoSection, {Do(step, At::kSpse)}};
}

constexpr CauseRow kCauseRows[] = {
    {Cause::kNoSpace, {Layer::kServer, kFullDisk, kFreeUpSpace}},
    {Cause::kDiskError,
     {Layer::kServer,
      kDiskErrors,
      {Do(MsgPattern("stop SPSE, and check the disk of the uploads, which fails"), At::kSpse)
           .If(Only::kForUploads),
       StepRow{MsgPattern("that disk is dead"),
               MsgPattern("mount a new one in its place, with the same owner, and fill it"),
               At::kSpse, "kembarctl restore documents --to {place} --as-of newest{log}"}
           .If(Only::kForUploads),
       Do(MsgPattern("check the disk, which fails"), At::kSite, "journalctl -k -p err -n 20")
           .If(Only::kNotForUploads),
       StepRow{MsgPattern("that disk is dead"),
               MsgPattern("mount a new, empty one in its place, and test again"), At::kSite,
               kTypeDoctor}
           .If(Only::kNotForUploads)}}},
    {Cause::kNoInodes, {Layer::kServer, kFullDisk, kFreeUpInodes}},
    {Cause::kMountSilent,
     {Layer::kServer,
      kDiskErrors,
      {Do(MsgPattern("bring back the file server or the disk of that folder, and the network to "
                     "it. The kernel may tell more"),
          At::kSite, "journalctl -k -n 20"),
       {MsgPattern("it works again, and the error stays"),
        MsgPattern("stop what uses the folder, unmount it, and mount it again"), At::kSite}}}},
    {Cause::kTooManyFiles,
     {Layer::kServer,
      kNoSection,
      {Do(MsgPattern("no more files can be opened. See the limits of Kembar's services"), At::kSite,
          "systemctl show -p Id -p LimitNOFILE kembard kembar-agent"),
       Do(MsgPattern("raise LimitNOFILE of that service, and restart it. If the limit of the whole "
                     "system is reached, raise fs.file-max"),
          At::kSite)}}},
    {Cause::kClockWrong, {Layer::kServer}},
    {Cause::kDamagedLog, {Layer::kNode, kDiskErrors}},
    {Cause::kCertificateExpired, {Layer::kCertificates, kCertificates, {kRenew, kReplaceCa}}},
    {Cause::kMisfit, {Layer::kCertificates, kCertificates}},
    {Cause::kVersionsDiffer, {Layer::kNode}},
    {Cause::kNodeUnreachable, {Layer::kLink, kLinkDown}},
    {Cause::kNameUnresolved, {Layer::kLink, kLinkDown}},
    {Cause::kNoRoute, {Layer::kLink, kLinkDown}},
    {Cause::kNotKembar, {Layer::kLink, kLinkDown}},
    {Cause::kRefusedThere, {Layer::kCertificates, kCertificates}},
    // A stopped server looks the same as a lost one, and as one that SPSE has left.
    {Cause::kServerDown,
     {Layer::kPostgres,
      kDataLost,
      {Do(kFindDatabase.text, At::kAny),
       kDatabaseMoved,
       {MsgPattern("SPSE uses this one, and PostgreSQL is only stopped"), MsgPattern("start it"),
        At::kSpse},
       {kDoesNotStart, MsgPattern("see the last error in PostgreSQL's log"), At::kSpse,
        kTypeDoctor},
       kFillDatabase}}},
    {Cause::kServerUnreachable,
     {Layer::kPostgres,
      kDataLost,
      {Do(kFindDatabase.text, At::kAny),
       kDatabaseMoved,
       {MsgPattern("SPSE uses this one"), MsgPattern("bring back its server, or the network to it"),
        At::kSpse},
       kFillDatabase}}},
    {Cause::kServerFull,
     {Layer::kPostgres,
      kPostgresProblem,
      {Do(MsgPattern("PostgreSQL has no free connection. See what is using them"), At::kSpse,
          kTypeDoctor)}}},
    {Cause::kNoDatabase,
     {Layer::kData,
      kDataLost,
      {Do(MsgPattern("PostgreSQL runs, but lacks SPSE's data. Check which database SPSE uses now"),
          At::kAny),
       kDatabaseMoved,
       {kFillDatabase.when, MsgPattern("stop SPSE, and fill it from the log"), At::kSpse,
        kFillDatabase.command, kDataLost, Only::kNoIncident}}}},
    {Cause::kFolderGone, kFindUploads},
    {Cause::kDeletionsHeld, kFindUploads},
    {Cause::kAccessLacking,
     {Layer::kAccess,
      kAgentAlarm,
      {Do(MsgPattern("give the agent what it lacks"), At::kSpse, "kembarctl protect"),
       {kLasts, kFindFault, At::kSpse, kTypeDoctor}}}},
    {Cause::kLoginRefused, kProbeAsSuperuser},
    {Cause::kPasswordWanted, kProbeAsSuperuser},
    {Cause::kFilesUnreadable, {Layer::kAccess, kAgentAlarm, {kDoctorAtSpse}}},
    {Cause::kSymbolicLink,
     OfFiles(
         MsgPattern("Kembar does not follow symbolic links. Replace each link to a folder with a "
                    "bind mount of that folder (mount --bind, and a line in /etc/fstab), and each "
                    "link to a file with the file itself"))},
    {Cause::kFileChanging,
     OfFiles(
         MsgPattern("a file changes all the time. Stop the program that writes it. If it is a log "
                    "file, add it to exclude in agent.toml instead"))},
    {Cause::kFileTooLarge,
     OfFiles(
         MsgPattern("a file is larger than 58 GiB. Move it out of the uploads folder, or back it "
                    "up separately and add it to exclude in agent.toml"))},
    {Cause::kPathTooLong,
     OfFiles(MsgPattern("a path has more than 4,096 bytes, or 200 levels of folders. Have SPSE's "
                        "administrator shorten it"))},
    {Cause::kPathTaken,
     OfFiles(
         MsgPattern("another captured folder has a different file under the same path. Mount both "
                    "folders below one directory, and capture that"))},
    {Cause::kWatchFails,
     {Layer::kCapture,
      kNoSection,
      {Do(MsgPattern("see the error of inotify in the agent's journal"), At::kSite,
          "journalctl -u kembar-agent | grep unwatched")}}},
    {Cause::kClone,
     {Layer::kUpkeep,
      kAgentAlarm,
      {Do(MsgPattern("see what was changed on a copy of SPSE's server"), At::kSite,
          "kembarctl quarantine list{log}"),
       {MsgPattern("real users have worked on it"), MsgPattern("give this list to the committees")},
       EndIf(MsgPattern(
           "that copy was only for training or tests, or the committees have the list"))}}},
    {Cause::kBacklog,
     {Layer::kCapture,
      kNoSection,
      {Do(MsgPattern("wait. The files are on their way, and nobody needs to send them again"),
          At::kAny)}}},
    {Cause::kUploadLimit,
     {Layer::kCapture,
      kNoSection,
      {Do(MsgPattern(
              "wait. The files are on their way, as fast as upload_limit in agent.toml allows"),
          At::kAny)}}},
    {Cause::kLinkLimit,
     {Layer::kCapture,
      kNoSection,
      {Do(MsgPattern(
              "wait. The files are on their way, as fast as link_limit in the primary site's "
              "kembard.toml allows"),
          At::kAny)}}},
};

}  // namespace
}  // namespace condition_table

const Remedy* RemedyOfCause(Cause cause) {
  using condition_table::kCauseRows;
  const auto* const row = std::ranges::find(kCauseRows, cause, &condition_table::CauseRow::cause);
  return row == std::end(kCauseRows) ? nullptr : &row->remedy;
}

const Remedy& RemedyOf(const Alarm& alarm) {
  const bool by_cause = alarm.Has(trait::kHasCauses) || IsBacklog(alarm.cause) ||
                        alarm.cause == Cause::kClone || alarm.cause == Cause::kNoInodes ||
                        alarm.cause == Cause::kTooManyFiles || alarm.cause == Cause::kWatchFails;
  const Remedy* const own = by_cause ? RemedyOfCause(alarm.cause) : nullptr;
  return own != nullptr && own->steps.size() > 0 ? *own : InfoOf(alarm.condition).remedy;
}

}  // namespace kembar
