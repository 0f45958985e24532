// SPDX-License-Identifier: Apache-2.0
// conditions_capture.cc — the rows about the work of the agent, and the packages; see
// condition_table.h.
#include "replicator/health/condition_table.h"
#include "replicator/schema/released_phrases.h"

namespace kembar::condition_table {
namespace {

constexpr FixedList<StepRow, 7> kFindSilentAgent = {
    {Words("SPSE still works on its server"), kFindFault, At::kSpse, kTypeDoctor},
    {Words("this source has ended for good"), Words("retire it"), At::kSpse,
     "kembarctl source retire {source}{log}"},
    {Words("SPSE's server is new"), Words("fill it from the log"), At::kSpse,
     "kembarctl takeover --to {spse}{log}", kDataLost, Only::kNoIncident}};
constexpr FixedList<StepRow, 7> kWaitForAgent = {kWait,
                                                 {kLasts, kFindFault, At::kSpse, kTypeDoctor}};
constexpr Words kMeaningOfSourceSilent = Words(
    "Nothing shows that the agent still records this database or folder. What SPSE has accepted "
    "since then may have no second copy.");
constexpr Words kMeaningOfNoPackages = Words(
    "This data is copied like all the rest. But the mapping gives it to no tender package, so it "
    "does not count when a package is called complete.");
constexpr StepRow kApplyProposal =
    Do(Words("that command only prints the rules. Save them, review them, and put them into the "
             "agent's mapping file. Then reload the agent"),
       At::kSpse, "systemctl reload kembar-agent");
constexpr Words kMeaningOfNoSource = Words(
    "The other site is not known to have a complete copy. Keep your earlier backup running until "
    "Kembar says that the data is safe.");
constexpr Words kMeaningOfCaptureBlocked = Words(
    "The newest changes of SPSE are not in the log. They stay on the server of SPSE, and the agent "
    "records them when it can go on.");
constexpr Words kMeaningOfCanaryOld = Words(
    "The canary is a small test row or file. The agent writes it, and sees it arrive in the log. "
    "Without it, nothing tests the whole way.");
constexpr Words kMeaningOfFilesNotRecorded = Words(
    "The log lacks the newest state of these, so a takeover would not bring it back. All the rest "
    "is copied as usual.");
constexpr Words kMeaningOfAuditDifferences = Words(
    "Once a day, the agent compares all that SPSE has with the log, and corrects the log. Until an "
    "audit finds no difference, nothing shows that the two are equal.");

constexpr Row kCaptureRows[] = {
    Row(kCaptureBlocked, "capture-blocked", kCritical, Layer::kCapture)
        .Says(Words("the capture needs an operator: {}"), {Field::kReason})
        .Means(kMeaningOfCaptureBlocked)
        .Is(trait::kHasCauses)
        .Explains(kCaptureStands)
        .Steps({Do(Words("do what the message says, or find the fault"), At::kSpse, kTypeDoctor)}),
    Row(kCaptureFails, "capture-fails", kWarning, Layer::kCapture)
        .Says(Words("the capture fails and is tried again: {}"), {Field::kReason})
        .Means(kMeaningOfCaptureBlocked)
        .Is(trait::kHasCauses)
        .Explains(kCaptureStands)
        .Steps({Do(Words("do what the message says, or find the fault"), At::kSpse, kTypeDoctor)}),
    Row(kFilesNotRecorded, "files-not-recorded", kCritical, Layer::kCapture)
        .Says(Words("{} {file or directory|files or directories} of {} cannot be recorded"),
              {Field::kNumber, Field::kExamples})
        .Means(kMeaningOfFilesNotRecorded)
        .Is(trait::kHasCauses)
        .Explains({0, {kSourceStale, kCaptureBehind, kCaptureFarBehind}})
        .Step(
            Words(
                "they cannot be read (the agent needs CAP_DAC_READ_SEARCH), are links, keep "
                "changing, are too large, or their path is too long or taken by another directory: "
                "see the agent's journal. Fix them, or name them in exclude. This tells more"),
            At::kSite, kReadAgentJournal),
    Row(kTablesNotCaptured, "tables-not-captured", kCritical, Layer::kCapture)
        .Says(Words("tables are not captured: {}"), {Field::kReason})
        .Means(kMeaningOfFilesNotRecorded)
        .Is(trait::kHasCauses)
        .Acceptable()
        .Explains(kPartIsLeftOut)
        .Step(Words("call SPSE's administrator, who must remove the cause; the table is tried "
                    "again. For a damaged table, see page 10 of the guide")),
    Row(kSchemaNotCaptured, "schema-not-captured", kCritical, Layer::kCapture)
        .Says(Words("the schema is not captured: {}"), {Field::kReason})
        .Means(Words("The rows are copied, but not the newest definitions of the tables."))
        .Is(trait::kHasCauses)
        .Explains(kPartIsLeftOut)
        .Step(Words("remove the cause: without the schema, new tables cannot be restored. This "
                    "tells more"),
              At::kSite, kReadAgentJournal),
    Row(kSourceSilent, "source-silent", kCritical, Layer::kCapture, kNothingSent)
        .Says(Words("{} has sent nothing for a long time"), {Field::kSource})
        .Means(kMeaningOfSourceSilent)
        .Is(trait::kCaptureLag | trait::kPublic)
        .Explains(kCaptureIsLate)
        .Steps(kFindSilentAgent),
    Row(kSourceLate, "source-late", kWarning, Layer::kCapture, kNothingSent)
        .Says(Words("{} has sent nothing for a while"), {Field::kSource})
        .Means(kMeaningOfSourceSilent)
        .Is(trait::kCaptureLag | trait::kPublic)
        .Explains(kCaptureIsLate)
        .Steps(kFindSilentAgent),
    Row(kNotCopied, "not-copied", kCritical, Layer::kCapture)
        .Says(Words("the copy makes no progress: the log has no complete copy of the source"))
        .Means(kMeaningOfNoSource)

        .Steps({kDoctorAtSpse}),
    Row(kCanaryOld, "canary-old", kCritical, Layer::kCapture)
        .Says(Words("no canary has come into the log for {} s"), {Field::kNumber})
        .Means(kMeaningOfCanaryOld)
        .Is(trait::kCaptureLag | trait::kPublic)
        .Steps({kDoctorAtSpse}),
    Row(kCaptureFarBehind, "capture-far-behind", kCritical, Layer::kCapture)
        .Says(Words("the log has been behind the source for {} s"), {Field::kNumber})
        .Means(kMeaningOfCaptureBlocked)
        .Is(trait::kCaptureLag | trait::kPublic)
        .Steps({kDoctorAtSpse}),
    Row(kCanaryOff, "canary-off", kWarning, Layer::kCapture)
        .Says(Words("no canary is written: {}"), {Field::kReason})
        .Means(kMeaningOfCanaryOld)
        .Is(trait::kHasCauses)
        .Acceptable()
        .Step(Words("give the agent the right to write its canary. This tells more"), At::kSite,
              kTypeDoctor),
    Row(kSourceStale, "source-stale", kWarning, Layer::kCapture, kNothingSent)
        .Says(Words("nothing proves that the newest data of {} is recorded"), {Field::kSource})
        .SaysOfBacklog(Words("{} has a backlog of new uploads"))
        .Means(Words("The recovery point of this database or folder is old, because the agent has "
                     "stopped or is still sending large uploads. What SPSE has accepted since then "
                     "may have no second copy."))
        .Is(trait::kCaptureLag | trait::kPublic)
        .Steps(kFindSilentAgent),
    Row(kCaptureBehind, "capture-behind", kWarning, Layer::kCapture)
        .Says(Words("the log has been behind the source for {} s"), {Field::kNumber})
        .Means(kMeaningOfCaptureBlocked)
        .Is(trait::kCaptureLag | trait::kPublic)
        .Steps(kWaitForAgent),
    Row(kFirstCopy, "first-copy", kWarning, Layer::kCapture)
        .Says(kInitialSyncRuns)
        .Means(kMeaningOfNoSource)
        .Steps(kWaitForAgent),
    Row(kRestartWillFail, "restart-will-fail", kWarning, Layer::kAccess)
        .Says(Words("PostgreSQL will not start again, because {} was set too low for Kembar's "
                    "replication slot"),
              {Field::kName})
        .Means(Words("Replication still works. But the new value takes effect at the next restart "
                     "of PostgreSQL or its server, and SPSE is then down until it is corrected."))
        .Step(Words("correct the setting before any restart, with the command that this shows"),
              At::kSpse, kTypeDoctor),
    Row(kWalKept, "wal-kept", kWarning, Layer::kCapture)
        .Says(Words("the database server keeps {} MiB of WAL for the capture"), {Field::kNumber})
        .Means(kMeaningOfWalFillsDisk)
        .Is(trait::kCaptureLag)
        .Steps({kDoctorAtSpse}),
    Row(kNoSource, "no-source", kWarning, Layer::kCapture)
        .Says(Words("not protected yet: no agent has recorded anything"))
        .Means(kMeaningOfNoSource)
        .Is(trait::kEvidence)
        .Steps({Do(Words("begin the capture"), At::kSpse, "kembarctl protect")}),
    Row(kNotProtectedYet, "not-protected-yet", kWarning, Layer::kCapture)
        .Says(Words("not protected yet: the initial sync of {} is not finished ({})"),
              {Field::kSource, Field::kExamples})
        .Means(kMeaningOfNoSource)
        .Is(trait::kEvidence)
        .Steps(kWaitForAgent),
    Row(kNoMoment, "no-moment", kWarning, Layer::kCapture)
        .Says(Words("not protected yet: the agent of {} has not shown that its copy is complete"),
              {Field::kSource})
        .Means(kMeaningOfNoSource)
        .Is(trait::kEvidence | trait::kPublic)
        .Steps(kWaitForAgent),
    Row(kNotCounted, "not-counted", kWarning, Layer::kCapture)
        .Says(Words("it is not known yet whether the packages are complete"))
        .Means(Words("After a start, a site counts its complete and incomplete packages again. "
                     "Until then, it does not call the data safe."))
        .Is(trait::kEvidence | trait::kOfRestart)
        .Step(Words("wait, because they are being counted; if it lasts, read"), At::kAny,
              kReadNodeJournal),
    Row(kMomentWaits, "moment-waits", kWarning, Layer::kCapture)
        .Says(Words("the recovery point is waiting for the file {} of {}, which is being written "
                    "or sent"),
              {Field::kExamples, Field::kName})
        .Means(Words("One file is not at the other site yet, so the recovery point is stalled. "
                     "Smaller files that came after it are copied meanwhile."))
        .AsNote()
        .Step(Words("smaller files pass it. If it does not belong there, delete it, or name it in "
                    "exclude"),
              At::kAny),
    Row(kHistoryGap, "history-gap", kWarning, Layer::kCapture)
        .Says(Words("changes were lost and copied again: the history has a gap"))
        .Means(Words("The log has today's state of the database again. It lacks the steps in "
                     "between, so you cannot restore to a point in that period."))
        .Steps({{Words("the slot was lost"), Words("raise max_slot_wal_keep_size at the server"),
                 At::kSpse},
                {Words("no note of the status names rows that SPSE misses"),
                 Words("end this warning"), At::kSpse, "systemctl restart kembar-agent"}}),
    Row(kAuditDifferences, "audit-differences", kCritical, Layer::kCapture)
        .Says(Words("the last audit found {} {difference|differences}"), {Field::kNumber})
        .Means(kMeaningOfAuditDifferences)
        .Steps({Do(Words("see what has differed"), At::kSpse, kReadAgentJournal),
                Do(Words("ask for a new audit"), At::kSpse,
                   "systemctl kill --kill-who=main --signal=USR1 kembar-agent")}),
    Row(kAuditLate, "audit-late", kWarning, Layer::kCapture)
        .Says(Words("there was no audit for {} s"), {Field::kNumber})
        .Means(kMeaningOfAuditDifferences)
        .Is(trait::kPublic)
        .Step(Words("ask for a new audit"), At::kSite,
              "systemctl kill --kill-who=main --signal=USR1 kembar-agent"),
    Row(kFilesKeepChanging, "files-keep-changing", kWarning, Layer::kCapture, kFullDisk)
        .Says(Words("the versions of {} take {} a day at each site. In [documents] of agent.toml, "
                    "the line {} excludes them"),
              {Field::kExamples, Field::kExamples, Field::kName})
        .Means(Words(
            "Nothing is lost. But every version of these files is kept, so they fill the disks and "
            "the network link. A log file or a dump does not belong among the uploads."))
        .Acceptable()
        .Steps(
            {{Words("it is a log file or a dump"), Words("write that line, and reload the agent"),
              At::kSpse, "systemctl reload kembar-agent"},
             EndIf(Words("each version must be kept"))}),
    Row(kMappingMistaken, "mapping-mistaken", kWarning, Layer::kCapture)
        .Says(Words("the mapping does not fit the database, so packages lack rows or details: {}"),
              {Field::kReason})
        .Means(Words("The mapping names a table or a column that the database lacks. Everything is "
                     "copied, but what is said of packages can be wrong."))
        .Step(Words("the rows themselves are captured; correct the mapping, and reload the agent"),
              At::kSite, "systemctl reload kembar-agent"),
    Row(kDocumentRecordsUnreadable, "document-records-unreadable", kWarning, Layer::kCapture)
        .Says(
            Words("{} {record|records} of documents could not be read when the log was last read"),
            {Field::kNumber})
        .Means(Words("The log has records of files that the agent cannot understand. Their "
                     "packages count as incomplete."))
        .Step(Words("see which packages are incomplete"), At::kSite,
              "kembarctl package list --state incomplete{log}"),
    Row(kUnwatched, "unwatched", kWarning, Layer::kCapture)
        .Says(Words("{} {directory is|directories are} not watched: changes there are found every "
                    "{} s"),
              {Field::kNumber, Field::kNumber})
        .Means(Words("Linux does not tell the agent of new files in these folders. They get their "
                     "second copy only with the next scan."))
        .Acceptable()
        .Step(Words("raise fs.inotify.max_user_watches"), At::kSite,
              "sysctl -w fs.inotify.max_user_watches=1048576"),
    Row(kExcluded, "excluded", kWarning, Layer::kCapture)
        .Says(Words("the configuration leaves out {}"), {Field::kExamples})
        .Means(Words("Kembar does not record these tables or files, so a takeover does not bring "
                     "their contents back."))
        .AsNote()
        .Step(Words("if SPSE needs them, change include or exclude in agent.toml")),
    // Nobody can accept what only one site lacks.
    Row(kPackagesIncomplete, "packages-incomplete", kWarning, Layer::kCapture, kPackageMissing)
        .Says(Words("{} {package is|packages are} incomplete"), {Field::kNumber})
        .Means(Words("A tender package needs a file that is missing, or that differs from what its "
                     "row says. Often SPSE itself lacks that file."))
        .Acceptable()
        .Steps(
            {Do(Words("see which packages are incomplete"), At::kSite,
                "kembarctl package list --state incomplete{log}"),
             Do(Words("wait, because this site fetches their files from the other one"), At::kAny)
                 .If(Only::kLackedHere),
             StepRow{Words("no other site can send their files"),
                     Words("bring the files on a disk"), At::kSite,
                     "kembarctl import contents DIR --at {site}{log}"}
                 .If(Only::kLackedHere),
             StepRow{Words("a file or a folder was deleted by mistake"), Words("bring it back"),
                     At::kSpse, "kembarctl restore documents --to {uploads} --path PATH{log}"}
                 .If(Only::kLackedEverywhere),
             kFolderMoved.If(Only::kLackedEverywhere),
             StepRow{Words("you do not know the cause"),
                     Words("see what each one lacks, and what brings it back"), At::kSpse,
                     "kembarctl package show PACKAGE{log}"}
                 .If(Only::kLackedEverywhere),
             EndIf(Words("nothing can bring it back, and the committee knows"))
                 .If(Only::kLackedEverywhere)}),
    Row(kFilesUnassigned, "files-unassigned", kWarning, Layer::kCapture)
        .Says(Words("{} {package has|packages have} files that no rule of the mapping assigns"),
              {Field::kNumber})
        .Means(Words("A row of a tender package leads to a file, but the mapping has no rule for "
                     "it. The file is copied. But a restore of this package would leave it out."))
        .Acceptable()
        .Steps({Do(Words("add the missing rules"), At::kSpse,
                   "kembarctl mapping check /etc/kembar/spse-mapping.toml")}),
    Row(kNoPackages, "no-packages", kWarning, Layer::kCapture)
        .Says(Words("data is recorded, but none of it belongs to a tender package"))
        .Means(kMeaningOfNoPackages)
        .AsNote()
        .Steps(
            {Do(Words("set `mapping` in agent.toml, and find its rules: kembarctl mapping propose"),
                At::kAny),
             kApplyProposal}),
    Row(kLooseRows, "loose-rows", kWarning, Layer::kCapture)
        .Says(Words("at least {} % of the recorded rows belong to no tender package"),
              {Field::kNumber})
        .Means(kMeaningOfNoPackages)
        .AsNote()
        .Steps({Do(Words("add the missing tables to the mapping of the agent: kembarctl mapping "
                         "propose"),
                   At::kAny),
                kApplyProposal}),
    Row(kLooseDocuments, "loose-documents", kWarning, Layer::kCapture)
        .Says(Words("at least {} % of the documents belong to no tender package"), {Field::kNumber})
        .Means(kMeaningOfNoPackages)
        .AsNote()
        .Steps({Do(Words("add rules for the files to the mapping of the agent: kembarctl mapping "
                         "propose"),
                   At::kAny),
                kApplyProposal}),
    Row(kNoDocuments, "no-documents", kWarning, Layer::kCapture)
        .Says(Words("rows of {} are recorded, but no documents"), {Field::kName})
        .Means(Words("Only the database is copied. If SPSE keeps bids in files, a takeover would "
                     "bring back none of them."))
        .Acceptable()
        .Steps({Do(Words("add [documents] to agent.toml"), At::kSpse),
                EndIf(Words("SPSE has no uploads"))}),
};

}  // namespace

std::span<const Row> CaptureRows() { return kCaptureRows; }

}  // namespace kembar::condition_table
