// SPDX-License-Identifier: Apache-2.0
// conditions_data.cc — the rows about PostgreSQL, and SPSE's rows and uploads; see
// condition_table.h.
#include "replicator/health/conditions/condition_table.h"

namespace kembar::condition_table {
namespace {

constexpr MsgPattern kRebuildServer = MsgPattern("stop SPSE, and rebuild its server");
constexpr std::string_view kRebuildLastGood =
                               "kembarctl takeover --to {spse} --as-of last-good{log}",
                           kCloseIncident = "kembarctl incident close {name} --reason TEXT{log}",
                           kLeaveSource = "kembarctl source leave";
constexpr StepRow kIntended = {MsgPattern("it was intended"), MsgPattern("close the incident"),
                               At::kSpse, kCloseIncident, kMuchLost};
constexpr StepRow kAcceptCleanUps =
    StepRow{MsgPattern("SPSE deletes these automatically, and nobody needs them"),
            MsgPattern("accept such clean-ups for good"), At::kSpse,
            "kembarctl incident accept{clean_up} --reason TEXT{log}"}
        .If(Only::kOutsidePackages | Only::kWithTables);
constexpr StepRow kBrokenInto = {
    MsgPattern("somebody has broken in"),
    MsgPattern("take SPSE's server off the network. Then read the status at the other site"),
    At::kSpse};
constexpr FixedList<StepRow, 7> kRebuildOrKeep = {
    {MsgPattern("SPSE needs the lost rows"),
     MsgPattern("stop SPSE, and rebuild its server. That leaves out what SPSE has written since"),
     At::kSpse, kRebuildLastGood, kDataLost},
    {MsgPattern("the Head of LPSE gives them up"), MsgPattern("keep this database"), At::kSpse,
     kCloseIncident}};
// The agent records nothing until a person has decided.
constexpr Effects kDatabaseWaits = {
    trait::kCaptureLag,
    {kNotCopied, kInitialSync, kCaptureBlocked, kCaptureFails, kPackagesIncomplete, kFilesMissing,
     kStandbyAtLastGood, kRowsLost}};
constexpr Effects kUploadsAreMissing = {0,
                                        {kSourceStale, kCaptureBlocked, kCaptureFails,
                                         kPackagesIncomplete, kFilesMissing, kStandbyAtLastGood},
                                        {Cause::kFolderGone, Cause::kDeletionsHeld}};
constexpr MsgPattern kFindServer =
    MsgPattern("find out where SPSE works now, and which server the bidders reach");
constexpr MsgPattern kHasLeft = MsgPattern("that server is a copy, or SPSE has left it");
constexpr MsgPattern kRecordThere =
    MsgPattern("stop any other SPSE, and tell Kembar on that server");
constexpr MsgPattern kCannotSave = MsgPattern("bidders get errors when they save a bid");
constexpr StepRow kConfirmPlace = {
    MsgPattern("SPSE's configuration still names the recorded place"), MsgPattern("confirm that"),
    At::kSpse, kSpseIsHere};
constexpr MsgPattern kMeaningOfFilesLost = MsgPattern(
    "SPSE has lost much at once, by a mistake, a broken disk or an attack. The log still has "
    "everything as it was before.");
constexpr MsgPattern kMeaningOfDatabaseWaits = MsgPattern(
    "SPSE's database has lost rows that the log still has. Until you restore them or keep this "
    "database, none of its changes are replicated.");
constexpr MsgPattern kMeaningOfWriterRefused = MsgPattern(
    "Two servers claim to be the same office, and Kembar records only one of them. What SPSE "
    "accepts on the other one has no second copy.");

constexpr Row kDataRows[] = {
    Row(kCommitsWait, "commits-wait", kCritical, Layer::kPostgres)
        .Says(MsgPattern("the application is blocked, because its synchronous commits wait for the "
                         "agent: {}"),
              {Field::kReason})
        .Means(MsgPattern(
            "PostgreSQL uses synchronous commit, and gets no confirmation from the sites. "
            "Users of SPSE cannot save anything."))
        .Is(trait::kBlocksSpse)
        .Steps({StepRow{MsgPattern("SPSE may go on without a second copy"),
                        MsgPattern("end the waiting"), At::kSpse,
                        "ALTER SYSTEM SET synchronous_standby_names TO '';SELECT pg_reload_conf()"}
                    .InPsql()}),
    Row(kCommitsWaitForOther, "commits-wait-for-other", kCritical, Layer::kPostgres)
        .Says(MsgPattern("the application is blocked, because its synchronous commits wait for a "
                         "standby that is not Kembar: {}"),
              {Field::kName})
        .Means(MsgPattern("PostgreSQL uses synchronous commit with another server, and gets no "
                          "confirmation. Users of SPSE cannot save anything."))
        .Is(trait::kBlocksSpse)
        .Step(
            MsgPattern("start that standby, or correct synchronous_standby_names; kembarctl doctor "
                       "shows the agent's name")),
    Row(kStatementsWait, "statements-wait", kCritical, Layer::kPostgres)
        .Says(MsgPattern("the application is blocked by a lock that Kembar holds: {}"),
              {Field::kReason})
        .Means(MsgPattern(
            "Kembar uses a table that a migration or a maintenance job needs for itself. "
            "Users of SPSE may wait behind that job."))
        .Is(trait::kBlocksSpse)
        .Steps({Do(MsgPattern("end that session, by its number. Kembar loses nothing by that"),
                   At::kSpse, "SELECT pg_terminate_backend(NUMBER)")
                    .InPsql()}),
    Row(kUpdatesFail, "updates-fail", kCritical, Layer::kPostgres)
        .Says(MsgPattern(
                  "the database refuses updates and deletes in captured tables without a key: {}"),
              {Field::kExamples})
        .Means(
            MsgPattern("Users of SPSE get errors when they change these tables. PostgreSQL cannot "
                       "report such a change without a key."))
        .Step(MsgPattern("take them out of the publication, with the command that this shows"),
              At::kSite, kTypeDoctor),
    Row(kWalFillsDisk, "wal-fills-disk", kCritical, Layer::kPostgres)
        .Says(MsgPattern(
                  "the database server keeps {} MiB of WAL for the capture: its disk may fill"),
              {Field::kNumber})
        .Means(kMeaningOfWalFillsDisk)
        .Step(MsgPattern(
                  "find out why the capture does not advance, or drop its slot. This tells more"),
              At::kSite, kTypeDoctor),
    Row(kSlotGivenUp, "slot-given-up", kCritical, Layer::kPostgres)
        .Says(MsgPattern(
                  "the capture gave up its slot, so that the database's disk does not fill: {}"),
              {Field::kReason})
        .Means(MsgPattern(
            "Kembar has let PostgreSQL drop the changes that were not recorded yet, so that "
            "SPSE can go on. The other site lacks them until the tables are copied again."))
        .Explains(kCaptureIsStalled)
        .Step(MsgPattern(
                  "free up disk space there, and check the agent and the network; it then copies "
                  "everything again. This tells more"),
              At::kSite, kTypeDoctor),
    Row(kSlotLeftBehind, "slot-left-behind", kWarning, Layer::kPostgres)
        .Says(MsgPattern("the database server keeps WAL for slots that no agent reads: {}"),
              {Field::kExamples})
        .Means(kMeaningOfWalFillsDisk)
        .Step(MsgPattern("start their agent, or drop them with the command that this shows"),
              At::kSite, kTypeDoctor),
    Row(kCopyWaits, "copy-waits", kWarning, Layer::kPostgres)
        .Says(MsgPattern("a copy waits for transactions that are open at the server: {}"),
              {Field::kReason})
        .Means(
            MsgPattern("PostgreSQL lets a copy begin only when the older transactions have ended."))
        .Explains({trait::kCaptureLag, {kNotCopied, kInitialSync, kTablesNotCaptured}})
        .Steps({StepRow{MsgPattern("SPSE's administrator agrees"),
                        MsgPattern("end each session, by its number. A prepared transaction needs "
                                   "ROLLBACK PREPARED instead"),
                        At::kSpse, "SELECT pg_terminate_backend(NUMBER)"}
                    .InPsql(),
                Do(MsgPattern("wait until they have ended"), At::kAny)}),
    // A takeover is under way, which is the remedy for whatever the source lacks.
    Row(kWriterStopped, "writer-stopped", kCritical, Layer::kData)
        .Says(MsgPattern("the agent on {} was told to stop for a takeover, and {} is not recorded"),
              {Field::kHost, Field::kName})
        .Means(MsgPattern(
            "A takeover has begun, and no agent records the office. What SPSE accepts now "
            "has no second copy."))
        .Explains({trait::kCaptureLag | trait::kSpoilsNewest,
                   kCaptureIsStalled.conditions,
                   {Cause::kServerDown, Cause::kLoginRefused, Cause::kNoDatabase,
                    Cause::kFolderGone, Cause::kDeletionsHeld}})
        .Steps({Do(MsgPattern("let the takeover finish. If it was interrupted, type it again"),
                   At::kAny),
                {MsgPattern("you give the takeover up"), MsgPattern("let that agent go on"),
                 At::kSpse, "kembarctl source resume {source}{log}"}}),
    Row(kDatabaseSetBack, "database-set-back", kCritical, Layer::kData, kMuchLost)
        .Says(MsgPattern("incident {}: the database was set back to an older state, and lacks {} "
                         "{row|rows}. It concerns {} {package|packages} worth {}. The last good "
                         "recovery point is {}, record {}"),
              {Field::kIncident, Field::kNumber, Field::kPackages, Field::kWorth, Field::kLastGood,
               Field::kNumber})
        .Means(kMeaningOfDatabaseWaits)
        .Is(trait::kIncident | trait::kSpoilsNewest)
        .Explains(kDatabaseWaits)
        .Steps(kRebuildOrKeep),
    Row(kDatabaseRecreated, "database-made-anew", kCritical, Layer::kData, kMuchLost)
        .Says(MsgPattern(
                  "incident {}: the database was recreated, and lacks {} {row|rows}. It concerns "
                  "{} {package|packages} worth {}. The last good recovery point is {}, record {}"),
              {Field::kIncident, Field::kNumber, Field::kPackages, Field::kWorth, Field::kLastGood,
               Field::kNumber})
        .Means(kMeaningOfDatabaseWaits)
        .Is(trait::kIncident | trait::kSpoilsNewest)
        .Explains(kDatabaseWaits)
        .Steps(kRebuildOrKeep),
    Row(kDirectoryHidden, "directory-hidden", kCritical, Layer::kData, kMuchLost)
        .Says(MsgPattern(
                  "incident {}: {} {file is|files are} hidden, because a disk was mounted or is "
                  "missing. It concerns {} {package|packages} worth {}. The last good recovery "
                  "point is {}, record {}"),
              {Field::kIncident, Field::kNumber, Field::kPackages, Field::kWorth, Field::kLastGood,
               Field::kNumber})
        .Means(kMeaningOfFilesLost)
        .Is(trait::kIncident | trait::kSpoilsNewest)
        .Explains(kUploadsAreMissing)
        .Steps({kMountUploads, kFolderMoved, kRestoreNewest, kIntended}),
    Row(kRowsLost, "rows-lost", kCritical, Layer::kData, kMuchLost)
        .Says(MsgPattern(
                  "incident {}: {} {row was|rows were} deleted or replaced. It concerns {} "
                  "{package|packages} worth {}. The last good recovery point is {}, record {}"),
              {Field::kIncident, Field::kNumber, Field::kPackages, Field::kWorth, Field::kLastGood,
               Field::kNumber})
        .Means(kMeaningOfFilesLost)
        .Is(trait::kIncident | trait::kSpoilsNewest)
        .Explains({0, {kSourceStale, kPackagesIncomplete, kFilesMissing, kStandbyAtLastGood}})
        .Steps(
            {kBrokenInto,
             StepRow{MsgPattern("rows were deleted by mistake"),
                     MsgPattern("bring the rows back, while SPSE is stopped"), At::kSpse,
                     "kembarctl restore postgres --dsn {place}{tables} --as-of last-good{log}"}
                 .If(Only::kWithTables),
             {MsgPattern("a mistake has hit any other table"),
              MsgPattern("find the change, and undo it"), At::kSpse, "kembarctl change list{log}"},
             StepRow{MsgPattern("tables were dropped"), kRebuildServer, At::kSpse, kRebuildLastGood}
                 .If(Only::kInPackages),
             kAcceptCleanUps,
             kIntended}),
    Row(kFilesLost, "files-lost", kCritical, Layer::kData, kMuchLost)
        .Says(MsgPattern(
                  "incident {}: {} {file was|files were} overwritten or deleted. It concerns {} "
                  "{package|packages} worth {}. The last good recovery point is {}, record {}"),
              {Field::kIncident, Field::kNumber, Field::kPackages, Field::kWorth, Field::kLastGood,
               Field::kNumber})
        .Means(kMeaningOfFilesLost)
        .Is(trait::kIncident | trait::kSpoilsNewest)
        .Explains(kUploadsAreMissing)
        .Steps(
            {kBrokenInto,
             kMountUploads,
             kFolderMoved,
             {MsgPattern("files were deleted by mistake"), MsgPattern("bring them back"), At::kSpse,
              "kembarctl restore documents --to {place}{paths} --as-of last-good{log}"},
             {MsgPattern("files were overwritten by mistake"),
              MsgPattern(
                  "set all files back to the last good recovery point, while SPSE is stopped"),
              At::kSpse,
              "kembarctl restore documents --to {place} --overwrite --as-of last-good{log}"},
             kAcceptCleanUps,
             kIntended}),
    Row(kRowsVanished, "rows-vanished", kCritical, Layer::kData, kTableDamaged)
        .Says(MsgPattern(
                  "incident {}: the database is damaged, and has lost {} {row or its values|rows "
                  "or their values}. No recorded statement explains that. It concerns {} "
                  "{package|packages} worth {} ({}). The log keeps what is missing in table {} "
                  "of the database {}"),
              {Field::kIncident, Field::kNumber, Field::kPackages, Field::kWorth, Field::kExamples,
               Field::kTable, Field::kDatabase})
        .Means(MsgPattern(
            "A power cut or a failing disk has damaged a table of SPSE. The log still has "
            "these rows, and a restore or a takeover brings them."))
        .Is(trait::kIncident)
        .Explains(kPartIsLeftOut)
        .Steps({Do(
            MsgPattern("bring the rows back, while SPSE is stopped"), At::kSpse,
            "kembarctl restore postgres --dsn {database} --table {table} --as-of newest{log}")}),
    Row(kRowsExpired, "rows-expired", kWarning, Layer::kData, kMuchLost)
        .Says(
            MsgPattern(
                "clean-up {}: the oldest {} {row was|rows were} deleted in {}, to which nothing "
                "refers. The last good recovery point is {}, record {}"),
            {Field::kIncident, Field::kNumber, Field::kExamples, Field::kLastGood, Field::kNumber})
        .Means(MsgPattern(
            "An earlier release of Kembar has taken this loss for a routine clean-up, as when SPSE "
            "removes old logins. Restores and warm standbys continue."))
        .Steps({{MsgPattern("SPSE does that automatically"),
                 MsgPattern("accept it for good, with the command that this shows"), At::kAny,
                 "kembarctl incident list{log}"},
                {MsgPattern("it was a mistake"), MsgPattern("find the change, and undo it"),
                 At::kSpse, "kembarctl change list{log}"}}),
    Row(kWriterRefused, "writer-refused", kCritical, Layer::kData)
        .Says(MsgPattern(
                  "the agent on {} is refused, because {} is not what the log has recorded so far"),
              {Field::kHost, Field::kName})
        .Means(kMeaningOfWriterRefused)
        .Explains({0, {kPrimaryChanged, kQuarantine}})
        .Steps({Do(kFindServer, At::kAny),
                {kHasLeft, MsgPattern("switch its agent off there"), At::kAny, kLeaveSource},
                StepRow{MsgPattern("SPSE goes on there, such as with a promoted standby or a new "
                                   "folder, and nobody has broken in"),
                        kRecordThere, At::kAny, kSpseIsHere}
                    .If(Only::kNoBreakIn),
                {MsgPattern("that is SPSE's server, and an old state was put back"), kRebuildServer,
                 At::kSpse, "kembarctl takeover --to {spse}{log}", kDataLost, Only::kNoIncident}}),
    // The old server may still take bids. `source leave` lists them, so it comes first.
    Row(kWriterReplaced, "writer-replaced", kWarning, Layer::kData)
        .Says(MsgPattern("the old agent on {} still runs, but has stopped recording {} there"),
              {Field::kHost, Field::kName})
        .Means(kMeaningOfWriterRefused)
        .Explains({0, {kPrimaryChanged, kQuarantine}})
        .Steps(
            {{kAlways, kFindServer, At::kAny, "", kTakeBack},
             StepRow{
                 kHasLeft,
                 MsgPattern(
                     "see that SPSE is stopped on that old server, and switch its agent off there"),
                 At::kAny, kLeaveSource}
                 .If(Only::kSiteUnknown),
             StepRow{MsgPattern("SPSE goes on there, and nobody has broken in"), kRecordThere,
                     At::kAny, kSpseIsHere}
                 .If(Only::kSiteUnknown | Only::kNoBreakIn),
             StepRow{MsgPattern("it goes on in {}"),
                     MsgPattern("stop SPSE in {}, and switch off its agent"), At::kSite,
                     kLeaveSource}
                 .If(Only::kSiteKnown),
             StepRow{MsgPattern("it goes on in {}, and nobody has broken in there"),
                     MsgPattern("stop SPSE in {}, and take the takeover back"), At::kOther,
                     kSpseIsHere}
                 .If(Only::kSiteKnown | Only::kNoBreakIn)
                 .Swapped(),
             Do(MsgPattern("tell the committees only after that, because the list of late bids is "
                           "unfinished until then"),
                At::kAny)}),
    Row(kSourceInDoubt, "source-in-doubt", kCritical, Layer::kData, kSpseMoved)
        .Says(MsgPattern("SPSE seems to fail at saving bids, or to work somewhere else: {}"),
              {Field::kReason})
        .Means(MsgPattern(
            "A bid has rows and files, but Kembar receives only one of the two. Either SPSE cannot "
            "write the other half, or it has moved to another database or folder, which has no "
            "second copy. The recovery point has gone back to before the first such bid."))
        .Explains({0, {kPackagesIncomplete, kFilesMissing, kSourceStale}})
        .Steps(
            {kFindDatabase.If(Only::kNotForUploads), kDatabaseMoved.If(Only::kNotForUploads),
             kFindFolder.If(Only::kForUploads), kFolderMoved.If(Only::kForUploads),
             StepRow{kCannotSave, MsgPattern("see the last error in PostgreSQL's log"), At::kSpse,
                     kTypeDoctor}
                 .If(Only::kNotForUploads),
             StepRow{kCannotSave,
                     MsgPattern("check the free space and the permissions of the uploads folder"),
                     At::kSpse}
                 .If(Only::kForUploads),
             kConfirmPlace}),
    Row(kFilesWithoutRows, "files-without-rows", kWarning, Layer::kData)
        .Says(MsgPattern(
            "new files keep arriving while no table changes, and the mapping cannot tell "
            "whether they are bids. Check that SPSE still uses this database"))
        .Means(
            MsgPattern("Another program may write into the uploads, which is harmless. Or SPSE has "
                       "moved to another database, which has no second copy."))
        .AsNote()
        .Steps({kFindDatabase, kDatabaseMoved}),
    Row(kSpseSilent, "spse-silent", kWarning, Layer::kData)
        .Says(MsgPattern("does SPSE still work here? It has written nothing to {} for {} days"),
              {Field::kSource, Field::kNumber})
        .Means(MsgPattern("The office may only be closed. But if SPSE has moved to another server, "
                          "Kembar still protects the old one, and cannot notice that."))
        .AsNote()
        .Steps({kDatabaseMoved, kFolderMoved}),
    Row(kUploadsNotSynced, "uploads-not-synced", kWarning, Layer::kData)
        .Says(
            MsgPattern("the disk of the uploads has failed to store {} {file or directory|files or "
                       "directories}, such as {} ({})"),
            {Field::kNumber, Field::kExamples, Field::kReason})
        .SaysInPublic(MsgPattern("the disk of the uploads has failed to store {} {file or "
                                 "directory|files or directories}"))
        .Means(MsgPattern(
            "The agent records these files all the same. But the server of SPSE may have "
            "them only in its memory. After a restart, they may be empty or missing there."))
        .Is(trait::kHasCauses)
        .Explains({0, {kFilesNotRecorded, kSourceStale}})
        .Steps({Do(MsgPattern(
                       "check that disk and its free space. The alarm ends when the disk has the "
                       "files"),
                   At::kSpse),
                {MsgPattern("a file stays named"),
                 MsgPattern("restore it into a new folder, and replace it with that copy"),
                 At::kSpse, "kembarctl restore documents --to NEW_DIR --path FILE{log}"}}),
    Row(kUploadDamaged, "upload-damaged", kCritical, Layer::kData)
        .Says(MsgPattern("the disk may have damaged {} {file|files} among the uploads, such as {}"),
              {Field::kNumber, Field::kExamples})
        .SaysInPublic(MsgPattern("the disk may have damaged {} {file|files} among the uploads"))
        .Means(MsgPattern(
            "The contents of these files have changed on the server of SPSE, although the "
            "agent saw nobody write to them. That disk may be failing. The log keeps the "
            "earlier version."))
        .Steps({{MsgPattern("the first named file is right"), MsgPattern("say so"), At::kSpse,
                 "touch -c {file}"},
                {MsgPattern("it is damaged"), MsgPattern("restore its trusted version"), At::kSpse,
                 "kembarctl restore documents --to {place} --overwrite --path FILE{log}"}}),
    Row(kDeletionsUnseen, "deletions-unseen", kWarning, Layer::kData)
        .Says(MsgPattern(
                  "{} {row has|rows have} left the database without a DELETE that the agent saw, "
                  "as when a table is reloaded. So damage is not ruled out. It "
                  "concerns {}. If SPSE has not deleted them, bring each back on its server ({})"),
              {Field::kNumber, Field::kExamples, Field::kDetails})
        .Means(
            MsgPattern("These rows are not in the database any more, and Kembar has not seen who "
                       "deleted them. The log keeps their last versions."))
        .AsNote()
        .Step(MsgPattern(
            "ask whether SPSE has deleted them; if not, type the command for each package")),
};

}  // namespace

std::span<const Row> DataRows() { return kDataRows; }

}  // namespace kembar::condition_table
