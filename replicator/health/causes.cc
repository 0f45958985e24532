// SPDX-License-Identifier: Apache-2.0
#include "replicator/health/causes.h"

#include <algorithm>

#include "replicator/health/condition_table.h"

namespace kembar {
namespace condition_table {
namespace {

struct CauseRow {
  Cause cause;
  Remedy remedy;
};

constexpr StepRow kFillDatabase = {
    Words("the database is lost"),
    Words("stop SPSE, start an empty PostgreSQL at the same port, and fill it from the log"),
    At::kSpse,
    "kembarctl takeover --to {spse}{log}",
    kDataLost,
    Only::kNoIncident};
constexpr StepRow kOtherFault = {Words("none of this is so"),
                                 Words("do what the message says, or find the fault"), At::kSpse,
                                 kTypeDoctor, kAgentAlarm};
// The agent gets the same answer from a server that has lost its data. A superuser can tell.
constexpr Remedy kProbeAsSuperuser = {
    Layer::kAccess,
    kAgentAlarm,
    {Do(Words("PostgreSQL runs, but refuses the agent. Find out why"), At::kSpse, kTypeDoctor)}};
constexpr Remedy kFindUploads = {
    Layer::kData,
    kSpseMoved,
    {kFindFolder, kFolderMoved, kMountUploads, kRestoreNewest, kOtherFault}};

constexpr CauseRow kCauseRows[] = {
    {Cause::kNoSpace, {Layer::kServer, kFullDisk, kMakeRoom}},
    {Cause::kDiskError,
     {Layer::kServer,
      kDiskErrors,
      {Do(Words("stop SPSE, and check the disk of the uploads, which fails"), At::kSpse)
           .If(Only::kForUploads),
       StepRow{Words("that disk is dead"),
               Words("mount a new one in its place, with the same owner, and fill it"), At::kSpse,
               "kembarctl restore documents --to {place} --as-of newest{log}"}
           .If(Only::kForUploads),
       Do(Words("check the disk, which fails"), At::kSite, "journalctl -k -p err -n 20")
           .If(Only::kNotForUploads),
       StepRow{Words("that disk is dead"),
               Words("mount a new, empty one in its place, and test again"), At::kSite, kTypeDoctor}
           .If(Only::kNotForUploads)}}},
    {Cause::kClockWrong, {Layer::kServer}},
    {Cause::kDamagedLog, {Layer::kNode, kDiskErrors}},
    {Cause::kCertificateExpired, {Layer::kCertificates, kCertificates, {kRenew, kReplaceCa}}},
    {Cause::kMisfit, {Layer::kCertificates, kCertificates}},
    {Cause::kVersionsDiffer, {Layer::kNode}},
    {Cause::kNodeUnreachable, {Layer::kLink, kLineDown}},
    // A stopped server looks the same as a lost one, and as one that SPSE has left.
    {Cause::kServerDown,
     {Layer::kPostgres,
      kDataLost,
      {Do(kFindDatabase.text, At::kAny),
       kDatabaseMoved,
       {Words("SPSE uses this one, and PostgreSQL is only stopped"), Words("start it"), At::kSpse},
       kFillDatabase}}},
    {Cause::kServerUnreachable,
     {Layer::kPostgres,
      kDataLost,
      {Do(kFindDatabase.text, At::kAny),
       kDatabaseMoved,
       {Words("SPSE uses this one"), Words("bring back its server, or the network to it"),
        At::kSpse},
       kFillDatabase}}},
    {Cause::kNoDatabase,
     {Layer::kData,
      kDataLost,
      {Do(Words("PostgreSQL runs, but lacks SPSE's data. Check which database SPSE uses now"),
          At::kAny),
       kDatabaseMoved,
       {kFillDatabase.when, Words("stop SPSE, and fill it from the log"), At::kSpse,
        kFillDatabase.command, kDataLost, Only::kNoIncident}}}},
    {Cause::kFolderGone, kFindUploads},
    {Cause::kDeletionsHeld, kFindUploads},
    {Cause::kAccessLacking,
     {Layer::kAccess,
      kAgentAlarm,
      {Do(Words("give the agent what it lacks"), At::kSpse, "kembarctl protect"),
       {kLasts, kFindFault, At::kSpse, kTypeDoctor}}}},
    {Cause::kLoginRefused, kProbeAsSuperuser},
    {Cause::kPasswordWanted, kProbeAsSuperuser},
    {Cause::kFilesUnreadable, {Layer::kAccess, kAgentAlarm, {kDoctorAtSpse}}},
    {Cause::kBacklog,
     {Layer::kCapture,
      kNoSection,
      {Do(Words("wait. The files are on their way, and nobody needs to send them again"),
          At::kAny)}}},
    {Cause::kUploadLimit,
     {Layer::kCapture,
      kNoSection,
      {Do(Words("wait. The files are on their way, as fast as upload_limit in agent.toml allows"),
          At::kAny)}}},
    {Cause::kLinkLimit,
     {Layer::kCapture,
      kNoSection,
      {Do(Words("wait. The files are on their way, as fast as link_limit in the primary site's "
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
  const bool by_cause = alarm.Has(trait::kHasCauses) || IsBacklog(alarm.cause);
  const Remedy* const own = by_cause ? RemedyOfCause(alarm.cause) : nullptr;
  return own != nullptr && own->steps.size() > 0 ? *own : InfoOf(alarm.condition).remedy;
}

}  // namespace kembar
