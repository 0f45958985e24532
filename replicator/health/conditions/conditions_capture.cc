// SPDX-License-Identifier: Apache-2.0
// conditions_capture.cc — the rows about the work of the agent, and the packages; see
// condition_table.h.
#include "replicator/health/conditions/condition_table.h"

namespace kembar::condition_table {
namespace {

constexpr StepRow kDeletedByMistake = {
    MsgPattern("a file or a folder was deleted from the disk by mistake"),
    MsgPattern("bring it back"), At::kSpse,
    "kembarctl restore documents --to {uploads} --path PATH{log}"};
constexpr FixedList<StepRow, 7> kFindSilentAgent = {
    {MsgPattern("SPSE still works on its server"), kFindFault, At::kSpse, kTypeDoctor},
    {MsgPattern("this source has ended for good"), MsgPattern("retire it"), At::kSpse,
     "kembarctl source retire {source}{log}"},
    {MsgPattern("SPSE's server is new"), MsgPattern("fill it from the log"), At::kSpse,
     "kembarctl takeover --to {spse}{log}", kDataLost, Only::kNoIncident}};
constexpr FixedList<StepRow, 7> kWaitForAgent = {kWait,
                                                 {kLasts, kFindFault, At::kSpse, kTypeDoctor}};
constexpr MsgPattern kMeaningOfSourceSilent = MsgPattern(
    "Nothing shows that the agent still records this database or folder. What SPSE has accepted "
    "since then may have no second copy.");
constexpr MsgPattern kMeaningOfNoPackages = MsgPattern(
    "This data is copied like all the rest. But the mapping gives it to no tender package, so it "
    "does not count when a package is called complete.");
constexpr StepRow kApplyProposal = Do(
    MsgPattern("that command only prints the rules. Save them, review them, and put them into the "
               "agent's mapping file. Then reload the agent"),
    At::kSpse, "systemctl reload kembar-agent");
constexpr MsgPattern kMeaningOfNoSource = MsgPattern(
    "The other site is not known to have a complete copy. Keep your earlier backup running until "
    "Kembar says that the data is safe.");
constexpr MsgPattern kMeaningOfCaptureBlocked = MsgPattern(
    "The newest changes of SPSE are not in the log. They stay on the server of SPSE, and the agent "
    "records them when it can go on.");
constexpr MsgPattern kMeaningOfCanaryOld = MsgPattern(
    "The canary is a small test row or file. The agent writes it, and sees it arrive in the log. "
    "Without it, nothing tests the whole way.");
constexpr MsgPattern kMeaningOfFilesNotRecorded = MsgPattern(
    "The log lacks the newest state of these, so a takeover would not bring it back. All the rest "
    "is copied as usual.");
constexpr MsgPattern kMeaningOfAuditDifferences = MsgPattern(
    "Once a day, the agent compares all that SPSE has with the log, and corrects the log. Until an "
    "audit finds no difference, nothing shows that the two are equal.");

constexpr Row kCaptureRows[] = {
    Row(kCaptureBlocked, "capture-blocked", kCritical, Layer::kCapture)
        .Says(MsgPattern("the capture needs an operator: {}"), {Field::kReason})
        .Means(kMeaningOfCaptureBlocked)
        .Is(trait::kHasCauses)
        .Explains(kCaptureIsStalled)
        .Steps({Do(MsgPattern("do what the message says, or find the fault"), At::kSpse,
                   kTypeDoctor)}),
    Row(kCaptureFails, "capture-fails", kWarning, Layer::kCapture)
        .Says(MsgPattern("the capture fails and is tried again: {}"), {Field::kReason})
        .Means(kMeaningOfCaptureBlocked)
        .Is(trait::kHasCauses)
        .Explains(kCaptureIsStalled)
        .Steps({Do(MsgPattern("do what the message says, or find the fault"), At::kSpse,
                   kTypeDoctor)}),
    Row(kFilesNotRecorded, "files-not-recorded", kCritical, Layer::kCapture)
        .Says(MsgPattern("{} {file or directory|files or directories} of {} cannot be recorded"),
              {Field::kNumber, Field::kExamples})
        .SaysInPublic(MsgPattern("{} {file or directory|files or directories} cannot be recorded"))
        .Means(kMeaningOfFilesNotRecorded)
        .Is(trait::kHasCauses)
        .Explains({0, {kSourceStale, kCaptureBehind, kCaptureFarBehind}})
        .Step(
            MsgPattern(
                "they cannot be read (the agent needs CAP_DAC_READ_SEARCH), are links, keep "
                "changing, are too large, or their path is too long or taken by another directory: "
                "see the agent's journal. Fix them, or name them in exclude. This tells more"),
            At::kSite, kReadAgentJournal),
    Row(kTablesNotCaptured, "tables-not-captured", kCritical, Layer::kCapture)
        .Says(MsgPattern("tables are not captured: {}"), {Field::kReason})
        .Means(kMeaningOfFilesNotRecorded)
        .Is(trait::kHasCauses)
        .Acceptable()
        .Explains(kPartIsLeftOut)
        .Step(MsgPattern("call SPSE's administrator, who must remove the cause; the table is tried "
                         "again. For a damaged table, see page 10 of the guide")),
    Row(kSchemaNotCaptured, "schema-not-captured", kCritical, Layer::kCapture)
        .Says(MsgPattern("the schema is not captured: {}"), {Field::kReason})
        .Means(MsgPattern("The rows are copied, but not the newest definitions of the tables."))
        .Is(trait::kHasCauses)
        .Explains(kPartIsLeftOut)
        .Step(
            MsgPattern("remove the cause: without the schema, new tables cannot be restored. This "
                       "tells more"),
            At::kSite, kReadAgentJournal),
    Row(kSourceSilent, "source-silent", kCritical, Layer::kCapture, kNothingSent)
        .Says(MsgPattern("{} has sent nothing for a long time"), {Field::kSource})
        .Means(kMeaningOfSourceSilent)
        .Is(trait::kCaptureLag | trait::kPublic)
        .Explains(kCaptureIsLate)
        .Steps(kFindSilentAgent),
    Row(kSourceLate, "source-late", kWarning, Layer::kCapture, kNothingSent)
        .Says(MsgPattern("{} has sent nothing for a while"), {Field::kSource})
        .Means(kMeaningOfSourceSilent)
        .Is(trait::kCaptureLag | trait::kPublic)
        .Explains(kCaptureIsLate)
        .Steps(kFindSilentAgent),
    Row(kNotCopied, "not-copied", kCritical, Layer::kCapture)
        .Says(MsgPattern("the copy makes no progress: the log has no complete copy of the source"))
        .Means(kMeaningOfNoSource)

        .Steps({kDoctorAtSpse}),
    Row(kCanaryOld, "canary-old", kCritical, Layer::kCapture)
        .Says(MsgPattern("no canary has come into the log for {} s"), {Field::kNumber})
        .Means(kMeaningOfCanaryOld)
        .Is(trait::kCaptureLag | trait::kPublic)
        .Steps({kDoctorAtSpse}),
    Row(kCaptureFarBehind, "capture-far-behind", kCritical, Layer::kCapture)
        .Says(MsgPattern("the log has been behind the source for {} s"), {Field::kNumber})
        .Means(kMeaningOfCaptureBlocked)
        .Is(trait::kCaptureLag | trait::kPublic)
        .Steps({kDoctorAtSpse}),
    Row(kCanaryOff, "canary-off", kWarning, Layer::kCapture)
        .Says(MsgPattern("no canary is written: {}"), {Field::kReason})
        .Means(kMeaningOfCanaryOld)
        .Is(trait::kHasCauses)
        .Acceptable()
        .Step(MsgPattern("give the agent the right to write its canary. This tells more"),
              At::kSite, kTypeDoctor),
    Row(kSourceStale, "source-stale", kWarning, Layer::kCapture, kNothingSent)
        .Says(MsgPattern("the newest data of {} may not have been copied"), {Field::kSource})
        .SaysOf(Cause::kBacklog, MsgPattern("{} has a backlog of new uploads"))
        .Means(MsgPattern(
            "The recovery point of this database or folder is old, because the agent has "
            "stopped or is still sending large uploads. What SPSE has accepted since then "
            "may have no second copy."))
        .Is(trait::kCaptureLag | trait::kPublic)
        .Steps(kFindSilentAgent),
    Row(kCaptureBehind, "capture-behind", kWarning, Layer::kCapture)
        .Says(MsgPattern("the log has been behind the source for {} s"), {Field::kNumber})
        .Means(kMeaningOfCaptureBlocked)
        .Is(trait::kCaptureLag | trait::kPublic)
        .Steps(kWaitForAgent),
    Row(kInitialSync, "first-copy", kWarning, Layer::kCapture)
        .Says(MsgPattern("the initial sync is not finished"))
        .Means(kMeaningOfNoSource)
        .Steps(kWaitForAgent),
    Row(kRestartWillFail, "restart-will-fail", kWarning, Layer::kAccess)
        .Says(MsgPattern("PostgreSQL will not start again, because {} was set too low for Kembar's "
                         "replication slot"),
              {Field::kName})
        .Means(MsgPattern(
            "Replication still works. But the new value takes effect at the next restart "
            "of PostgreSQL or its server, and SPSE is then down until it is corrected."))
        .Step(
            MsgPattern("correct the setting before any restart, with the command that this shows"),
            At::kSpse, kTypeDoctor),
    Row(kWalKept, "wal-kept", kWarning, Layer::kCapture)
        .Says(MsgPattern("the database server keeps {} MiB of WAL for the capture"),
              {Field::kNumber})
        .Means(kMeaningOfWalFillsDisk)
        .Is(trait::kCaptureLag)
        .Steps({kDoctorAtSpse}),
    Row(kNoSource, "no-source", kWarning, Layer::kCapture)
        .Says(MsgPattern("not protected yet: no agent has recorded anything"))
        .Means(kMeaningOfNoSource)
        .Is(trait::kEvidence)
        .Steps({Do(MsgPattern("begin the capture"), At::kSpse, "kembarctl protect")}),
    Row(kNotProtectedYet, "not-protected-yet", kWarning, Layer::kCapture)
        .Says(MsgPattern("not protected yet: the initial sync of {} is not finished ({})"),
              {Field::kSource, Field::kExamples})
        .Means(kMeaningOfNoSource)
        .Is(trait::kEvidence)
        .Steps(kWaitForAgent),
    Row(kNoRecoveryPoint, "no-moment", kWarning, Layer::kCapture)
        .Says(MsgPattern(
                  "not protected yet: the agent of {} has not shown that its copy is complete"),
              {Field::kSource})
        .Means(kMeaningOfNoSource)
        .Is(trait::kEvidence | trait::kPublic)
        .Steps(kWaitForAgent),
    Row(kNotCounted, "not-counted", kWarning, Layer::kCapture)
        .Says(MsgPattern("it is not known yet whether the packages are complete"))
        .Means(
            MsgPattern("After a start, a site counts its complete and incomplete packages again. "
                       "Until then, it does not call the data safe."))
        .Is(trait::kEvidence | trait::kOfRestart)
        .Step(MsgPattern("wait, because they are being counted; if it lasts, read"), At::kAny,
              kReadNodeJournal),
    Row(kRecoveryPointWaits, "moment-waits", kWarning, Layer::kCapture)
        .Says(MsgPattern(
                  "the recovery point is waiting for the file {} of {}, which is being written "
                  "or sent"),
              {Field::kExamples, Field::kName})
        .SaysInPublic(
            MsgPattern("the recovery point is waiting for a file that is being written or sent"))
        .Means(
            MsgPattern("One file is not at the other site yet, so the recovery point is stalled. "
                       "Smaller files that came after it are copied meanwhile."))
        .AsNote()
        .Step(MsgPattern(
                  "smaller files pass it. If it does not belong there, delete it, or name it in "
                  "exclude"),
              At::kAny),
    Row(kHistoryGap, "history-gap", kWarning, Layer::kCapture)
        .Says(MsgPattern("changes were lost and copied again: the history has a gap"))
        .Means(MsgPattern("The log has today's state of the database again. It lacks the steps in "
                          "between, so you cannot restore to a point in that period."))
        .Steps({{MsgPattern("the slot was lost"),
                 MsgPattern("raise max_slot_wal_keep_size at the server"), At::kSpse},
                {MsgPattern("no note of the status names rows that SPSE misses"),
                 MsgPattern("end this warning"), At::kSpse, "systemctl restart kembar-agent"}}),
    Row(kAuditDifferences, "audit-differences", kCritical, Layer::kCapture)
        .Says(MsgPattern("the last audit found {} {difference|differences}"), {Field::kNumber})
        .Means(kMeaningOfAuditDifferences)
        .Steps({Do(MsgPattern("see what has differed"), At::kSpse, kReadAgentJournal),
                Do(MsgPattern("ask for a new audit"), At::kSpse,
                   "systemctl kill --kill-who=main --signal=USR1 kembar-agent")}),
    Row(kAuditLate, "audit-late", kWarning, Layer::kCapture)
        .Says(MsgPattern("there was no audit for {} s"), {Field::kNumber})
        .Means(kMeaningOfAuditDifferences)
        .Is(trait::kPublic)
        .Step(MsgPattern("ask for a new audit"), At::kSite,
              "systemctl kill --kill-who=main --signal=USR1 kembar-agent"),
    Row(kFilesKeepChanging, "files-keep-changing", kWarning, Layer::kCapture, kFullDisk)
        .Says(MsgPattern(
                  "the versions of {} take {} a day at each site. In [documents] of agent.toml, "
                  "the line {} excludes them"),
              {Field::kExamples, Field::kExamples, Field::kName})
        .SaysInPublic(MsgPattern("a few files keep changing, and their versions fill the disks"))
        .Means(MsgPattern(
            "Nothing is lost. But every version of these files is kept, so they fill the disks and "
            "the network link. A log file or a dump does not belong among the uploads."))
        .Acceptable()
        .Steps({{MsgPattern("it is a log file or a dump"),
                 MsgPattern("write that line, and reload the agent"), At::kSpse,
                 "systemctl reload kembar-agent"},
                EndIf(MsgPattern("each version must be kept"))}),
    Row(kMappingMistaken, "mapping-mistaken", kWarning, Layer::kCapture)
        .Says(MsgPattern(
                  "the mapping does not fit the database, so packages lack rows or details: {}"),
              {Field::kReason})
        .Means(MsgPattern(
            "The mapping names a table or a column that the database lacks. Everything is "
            "copied, but what is said of packages can be wrong."))
        .Step(MsgPattern(
                  "the rows themselves are captured; correct the mapping, and reload the agent"),
              At::kSite, "systemctl reload kembar-agent"),
    Row(kDocumentRecordsUnreadable, "document-records-unreadable", kWarning, Layer::kCapture)
        .Says(MsgPattern(
                  "{} {record|records} of documents could not be read when the log was last read"),
              {Field::kNumber})
        .Means(MsgPattern("The log has records of files that the agent cannot understand. Their "
                          "packages count as incomplete."))
        .Step(MsgPattern("see which packages are incomplete"), At::kSite,
              "kembarctl package list --state incomplete{log}"),
    Row(kUnwatched, "unwatched", kWarning, Layer::kCapture)
        .Says(MsgPattern(
                  "{} {directory is|directories are} not watched: changes there are found every "
                  "{} s"),
              {Field::kNumber, Field::kNumber})
        .Means(MsgPattern(
            "Linux does not tell the agent of new files in these folders. They get their "
            "second copy only with the next scan."))
        .Acceptable()
        .Step(MsgPattern("raise fs.inotify.max_user_watches"), At::kSite,
              "echo fs.inotify.max_user_watches=1048576 >/etc/sysctl.d/90-kembar.conf && sysctl "
              "--system"),
    Row(kExcluded, "excluded", kWarning, Layer::kCapture)
        .Says(MsgPattern("the configuration leaves out {}"), {Field::kExamples})
        .Means(
            MsgPattern("Kembar does not record these tables or files, so a takeover does not bring "
                       "their contents back."))
        .AsNote()
        .Step(MsgPattern("if SPSE needs them, change include or exclude in agent.toml")),
    // Nobody can accept what only one site lacks.
    Row(kPackagesIncomplete, "packages-incomplete", kWarning, Layer::kCapture, kPackageMissing)
        .Says(MsgPattern("{} {package is|packages are} incomplete"), {Field::kNumber})
        .Means(MsgPattern(
            "A tender package needs a file that is missing, or that differs from what its "
            "row says. Often SPSE itself lacks that file."))
        .Acceptable()
        .Steps({Do(MsgPattern("see which packages are incomplete"), At::kSite,
                   "kembarctl package list --state incomplete{log}"),
                Do(MsgPattern("wait, because this site fetches their files from the other one"),
                   At::kAny)
                    .If(Only::kLackedHere),
                StepRow{MsgPattern("no other site can send their files"),
                        MsgPattern("bring the files on a disk"), At::kSite,
                        "kembarctl import contents DIR --at {site}{log}"}
                    .If(Only::kLackedHere),
                kDeletedByMistake.If(Only::kLackedEverywhere),
                kFolderMoved.If(Only::kLackedEverywhere), kShowPackage.If(Only::kLackedEverywhere),
                EndIf(MsgPattern("nothing can bring it back, and the committee knows"))
                    .If(Only::kLackedEverywhere)}),
    Row(kFilesUnassigned, "files-unassigned", kWarning, Layer::kCapture)
        .Says(
            MsgPattern("{} {package has|packages have} files that no rule of the mapping assigns"),
            {Field::kNumber})
        .Means(
            MsgPattern("A row of a tender package leads to a file, but the mapping has no rule for "
                       "it. The file is copied. But a restore of this package would leave it out."))
        .Acceptable()
        .Steps({Do(MsgPattern("add the missing rules"), At::kSpse,
                   "kembarctl mapping check /etc/kembar/spse-mapping.toml")}),
    Row(kFilesMissing, "files-missing", kWarning, Layer::kCapture)
        .Says(MsgPattern("{} {file is|files are} missing outside the packages"), {Field::kNumber})
        .SaysInPublic(MsgPattern("{} {file is|files are} missing outside the packages"))
        .Means(MsgPattern(
            "A row of the database names a file that is missing. No package leads to it, so it may "
            "be a vendor's document, or a bid that the mapping misses."))
        .Acceptable()
        .Steps({Do(MsgPattern("see all their names"), At::kSite,
                   "kembarctl --output json status{log}"),
                kDeletedByMistake, kFolderMoved,
                EndIf(MsgPattern("nothing can bring it back, and the committee knows"))}),
    Row(kNoPackages, "no-packages", kWarning, Layer::kCapture)
        .Says(MsgPattern("data is recorded, but none of it belongs to a tender package"))
        .Means(kMeaningOfNoPackages)
        .AsNote()
        .Steps(
            {Do(MsgPattern(
                    "set `mapping` in agent.toml, and find its rules: kembarctl mapping propose"),
                At::kAny),
             kApplyProposal}),
    Row(kLooseRows, "loose-rows", kWarning, Layer::kCapture)
        .Says(MsgPattern("at least {} % of the recorded rows belong to no tender package"),
              {Field::kNumber})
        .Means(kMeaningOfNoPackages)
        .AsNote()
        .Steps(
            {Do(MsgPattern("add the missing tables to the mapping of the agent: kembarctl mapping "
                           "propose"),
                At::kAny),
             kApplyProposal}),
    Row(kLooseDocuments, "loose-documents", kWarning, Layer::kCapture)
        .Says(MsgPattern("at least {} % of the documents belong to no tender package"),
              {Field::kNumber})
        .Means(kMeaningOfNoPackages)
        .AsNote()
        .Steps(
            {Do(MsgPattern("add rules for the files to the mapping of the agent: kembarctl mapping "
                           "propose"),
                At::kAny),
             kApplyProposal}),
    Row(kNoDocuments, "no-documents", kWarning, Layer::kCapture)
        .Says(MsgPattern("rows of {} are recorded, but no documents"), {Field::kName})
        .Means(
            MsgPattern("Only the database is copied. If SPSE keeps bids in files, a takeover would "
                       "bring back none of them."))
        .Acceptable()
        .Steps({Do(MsgPattern("record the folder with the uploads, too"), At::kSpse,
                   "kembarctl protect --documents DIR"),
                EndIf(MsgPattern("SPSE has no uploads"))}),
    Row(kNoDatabase, "no-database", kWarning, Layer::kCapture)
        .Says(MsgPattern("the files of {} are recorded, but no database"), {Field::kName})
        .Means(MsgPattern("Only the uploads are copied. A takeover would bring back no tender."))
        .Acceptable()
        .Steps({{MsgPattern("PostgreSQL runs on SPSE's server"),
                 MsgPattern("record its database, too"), At::kSpse,
                 "kembarctl protect --database NAME"},
                {MsgPattern("it runs on another server"),
                 MsgPattern("follow \"Prepare PostgreSQL by hand\" in docs/more/installers.md")},
                EndIf(MsgPattern("the database is protected in another way"))}),
    Row(kNothingCaptured, "nothing-captured", kWarning, Layer::kCapture)
        .Says(MsgPattern("neither the database nor the uploads are recorded any more"))
        .Means(MsgPattern("All sources of this log are retired. New bids reach no other site."))
        .Step(MsgPattern("begin the capture"), At::kSpse, "kembarctl protect"),
};

}  // namespace

std::span<const Row> CaptureRows() { return kCaptureRows; }

}  // namespace kembar::condition_table
