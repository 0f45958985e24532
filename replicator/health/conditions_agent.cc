// SPDX-License-Identifier: Apache-2.0
// conditions_agent.cc — the words for what kembar-agent sees; see condition_table.h.
#include "replicator/health/condition_table.h"

namespace kembar::condition_table {
namespace {

constexpr ConditionInfo kAgentRows[] = {
    // ---- What kembar-agent sees of a capture ---------------------------------------------------
    Row(kCaptureBlocked, "capture-blocked", kCritical, 0,
        Words("the capture needs an operator: {}"),
        Words("do what the message says, or find the fault"))
        .Then(kTypeDoctor),
    Row(kWriterRefused, "writer-refused", kCritical, 0,
        Words("the agent on {} is refused, because {} is not what the log has recorded so far"),
        Words("on a copy of the server, type there: kembarctl source leave. To bring SPSE there "
              "with all safe data: kembarctl takeover")),
    Row(kWriterReplaced, "writer-replaced", kWarning, 0,
        Words("the old agent on {} still runs, and {} is not recorded any more"),
        Words("make sure that SPSE is stopped there, then type there: kembarctl source leave")),
    Row(kWriterStopped, "writer-stopped", kCritical, 0,
        Words("the agent on {} was told to stop for a takeover, and {} is not recorded"),
        Words("finish the takeover; to give it up instead: kembarctl source resume")),
    Row(kCaptureFails, "capture-fails", kWarning, 0,
        Words("the capture fails and is tried again: {}"), Words("find the fault on SPSE's server"))
        .Then(kTypeDoctor),
    Row(kCaptureFarBehind, "capture-far-behind", kCritical, 0,
        Words("the log has been behind the source for {} s"),
        Words("find the fault on SPSE's server"))
        .Then(kTypeDoctor),
    Row(kCaptureBehind, "capture-behind", kWarning, 0,
        Words("the log has been behind the source for {} s"),
        Words("wait; if it gets no further, find the fault on that server"))
        .Then(kTypeDoctor),
    Row(kFirstCopy, "first-copy", kWarning, 0, Words("the first copy is not finished"),
        Words("wait; if it gets no further, find the fault on that server"))
        .Then(kTypeDoctor),
    Row(kNotCopied, "not-copied", kCritical, 0,
        Words("the copy makes no progress: the log has no complete copy of the source"),
        Words("find the fault on SPSE's server"))
        .Then(kTypeDoctor),
    Row(kCanaryOld, "canary-old", kCritical, 0, Words("no canary has come into the log for {} s"),
        Words("find the fault on SPSE's server"))
        .Then(kTypeDoctor),
    Acceptable(Row(kCanaryOff, "canary-off", kWarning, 0, Words("no canary is written: {}"),
                   Words("give the agent the right to write its canary. This tells more"))
                   .Then(kTypeDoctor)),
    Row(kFilesNotRecorded, "files-not-recorded", kCritical, 0,
        Words("{} {file or directory|files or directories} of {} cannot be recorded"),
        Words("they cannot be read (the agent needs CAP_DAC_READ_SEARCH), are links, keep "
              "changing, are too large, or their path is too long or taken by another directory: "
              "see the agent's journal. Mend them, or name them in exclude. This tells more"))
        .Then(kReadAgentJournal),
    Row(kUploadDamaged, "upload-damaged", kCritical, 0,
        Words("the disk may have damaged {} {file|files} among the uploads, such as {}"),
        Words("open each file. If it is right: touch FILE. If not, restore it, with any options "
              "behind its name: kembarctl restore documents --to DIR --overwrite --path FILE")),
    Row(kUploadsNotSynced, "uploads-not-synced", kWarning, 0,
        Words("the disk of the uploads has failed to store {} {file or directory|files or "
              "directories}, such as {} ({})"),
        Words("check that disk and its free room. The alarm ends when the disk has them. If a file "
              "stays named, replace it with the copy from: kembarctl restore documents --to "
              "NEW_DIR --path FILE")),
    Acceptable(Row(kFilesKeepChanging, "files-keep-changing", kWarning, 4,
                   Words("the versions of {} take {} a day at each site. In [documents] of "
                         "agent.toml, the line {} ends that"),
                   Words("if it is a log file or a dump, write that line, then: systemctl reload "
                         "kembar-agent. If each version must be kept: kembarctl acknowledge"))),
    Acceptable(Row(kTablesNotCaptured, "tables-not-captured", kCritical, 0,
                   Words("tables are not captured: {}"),
                   Words("call SPSE's administrator, who must remove the cause; the table is tried "
                         "again. For a damaged table, see page 10 of the guide"))),
    Row(kSchemaNotCaptured, "schema-not-captured", kCritical, 0,
        Words("the schema is not captured: {}"),
        Words(
            "remove the cause: without the schema, new tables cannot be restored. This tells more"))
        .Then(kReadAgentJournal),
    Row(kMappingMistaken, "mapping-mistaken", kWarning, 0,
        Words("the mapping does not fit the database, so packages lack rows or details: {}"),
        Words("the rows themselves are captured; correct the mapping, and reload the agent"))
        .Then("systemctl reload kembar-agent"),
    Row(kCopyWaits, "copy-waits", kWarning, 0,
        Words("a copy waits for transactions that are open at the server: {}"),
        Words("call SPSE's administrator, who can end them: pg_terminate_backend(PID), or ROLLBACK "
              "PREPARED")),
    Row(kDocumentRecordsUnreadable, "document-records-unreadable", kWarning, 0,
        Words("{} {record|records} of documents could not be read when the log was last read"),
        Words("see which packages are incomplete"))
        .Then("kembarctl package list --state incomplete{log}"),
    Acceptable(Row(kUnwatched, "unwatched", kWarning, 0,
                   Words("{} {directory is|directories are} not watched: changes there are found "
                         "every {} s"),
                   Words("raise fs.inotify.max_user_watches"))
                   .Then("sysctl -w fs.inotify.max_user_watches=1048576")),
    Row(kWalFillsDisk, "wal-fills-disk", kCritical, 0,
        Words("the database server keeps {} MiB of WAL for the capture: its disk may fill"),
        Words("find out why the capture does not advance, or drop its slot. This tells more"))
        .Then(kTypeDoctor),
    Row(kWalKept, "wal-kept", kWarning, 0,
        Words("the database server keeps {} MiB of WAL for the capture"),
        Words("find the fault on SPSE's server"))
        .Then(kTypeDoctor),
    Row(kSlotGivenUp, "slot-given-up", kCritical, 0,
        Words("the capture gave up its slot, so that the database's disk does not fill: {}"),
        Words("make room there, and check the agent and the line; it then copies everything again. "
              "This tells more"))
        .Then(kTypeDoctor),
    Row(kSlotLeftBehind, "slot-left-behind", kWarning, 0,
        Words("the database server keeps WAL for slots that no agent reads: {}"),
        Words("start their agent, or drop them with the command that this shows"))
        .Then(kTypeDoctor),
    Row(kCommitsWait, "commits-wait", kCritical, 0,
        Words("the application stands still, because its commits wait for the agent: {}"),
        Words("to go on without waiting, in psql: ALTER SYSTEM SET synchronous_standby_names TO "
              "''; SELECT pg_reload_conf()")),
    Row(kCommitsWaitForOther, "commits-wait-for-other", kCritical, 0,
        Words("the application stands still, because its commits wait for a standby that is not "
              "Kembar: {}"),
        Words("start that standby, or correct synchronous_standby_names; kembarctl doctor shows "
              "the agent's name")),
    Row(kStatementsWait, "statements-wait", kCritical, 0,
        Words("the application stands still behind a lock of Kembar: {}"),
        Words("end that session, by its number. Kembar loses nothing by that"))
        .Then("sudo -u postgres psql -c 'SELECT pg_terminate_backend(NUMBER)'"),
    Row(kUpdatesFail, "updates-fail", kCritical, 0,
        Words("the database refuses updates and deletes in captured tables without a key: {}"),
        Words("take them out of the publication, with the command that this shows"))
        .Then(kTypeDoctor),
    Row(kHistoryGap, "history-gap", kWarning, 0,
        Words("changes were lost and copied again: the history has a gap"),
        Words("see whether kembarctl status has a note about rows that have left. If the slot was "
              "lost, raise max_slot_wal_keep_size at the server. To end this "
              "warning: systemctl restart kembar-agent")),
    AsNote(
        Row(kDeletionsUnseen, "deletions-unseen", kWarning, 0,
            Words("{} {row has|rows have} left the database while the agent could not see "
                  "deletions, or the table's key has changed. So damage is not ruled out. It "
                  "concerns {}. If SPSE has not deleted "
                  "them, bring each back on its server ({})"),
            Words("ask whether SPSE has deleted them; if not, type the command for each package"))),
    AsNote(Row(kExcluded, "excluded", kWarning, 0, Words("the configuration leaves out {}"),
               Words("if SPSE needs them, change include or exclude in agent.toml"))),
    Row(kAuditDifferences, "audit-differences", kCritical, 0,
        Words("the last audit found {} {difference|differences}"),
        Words("see the agent's journal; the next audit shows whether they are repaired. This tells "
              "more"))
        .Then(kReadAgentJournal),
    Row(kAuditLate, "audit-late", kWarning, 0, Words("there was no audit for {} s"),
        Words("ask for a new audit"))
        .Then("systemctl kill --kill-who=main --signal=USR1 kembar-agent"),
    // ---- What kembar-agent sees of a warm standby ---------------------------------------------
    Row(kSinkStopped, "sink-stopped", kCritical, 0,
        Words("the warm copy is not filled any more: {}"),
        Words("do what the message says, then restart the agent"))
        .Then("systemctl restart kembar-agent"),
    Row(kSinkFails, "sink-fails", kWarning, 0,
        Words("filling the warm copy fails and is tried again: {}"),
        Words("find the fault at that site"))
        .Then(kTypeDoctor),
    Row(kStandbyFarBehind, "standby-far-behind", kCritical, 0,
        Words("the warm copy is behind the log by {} s"), Words("find the fault at that site"))
        .Then(kTypeDoctor),
    Row(kStandbyBehind, "standby-behind", kWarning, 0,
        Words("the warm copy is behind the log by {} s"),
        Words("wait; if it gets no further, find the fault on that server"))
        .Then(kTypeDoctor),
    Row(kStandbyFilling, "standby-filling", kWarning, 0, Words("the warm copy is not filled yet"),
        Words("wait; if it gets no further, find the fault on that server"))
        .Then(kTypeDoctor),
    Row(kStandbyEmpty, "standby-empty", kCritical, 0, Words("the warm copy was never filled"),
        Words("find the fault at that site"))
        .Then(kTypeDoctor),
    Row(kStandbyHeld, "standby-held", kCritical, 0,
        Words("{} {deletion is|deletions are} held back in the warm copy, because very many files "
              "were deleted at once"),
        Words("if they are right, type in the warm copy's directory: touch "
              ".kembar-confirm-deletions")),
    Row(kStandbyAtLastGood, "standby-at-last-good", kWarning, 14,
        Words(
            "the warm copy stays at the last good moment, record {}, because an incident is open"),
        Words("see what is wrong"))
        .Then("kembarctl incident list{log}"),
    Row(kStandbyIncomplete, "standby-incomplete", kWarning, 0,
        Words("{} {file|files} of the warm copy {is|are} not as in the log, such as {}"),
        Words("wait, because the site fetches what it lacks; if it lasts"))
        .Then("kembarctl verify{log}"),
    Row(kStandbyLeftOut, "standby-left-out", kWarning, 0,
        Words("the warm copy lacks {} {part|parts} that its server refused, such as {}"),
        Words("remove the cause there; then let the agent fill a new, empty database. This tells "
              "more"))
        .Then(kReadAgentJournal),
    AsNote(Row(kSourceQuiet, "source-quiet", kWarning, 0,
               Words("the log's newest transaction is {} s old"),
               Words("is the source still captured?"))),
};

}  // namespace

std::span<const ConditionInfo> AgentRows() { return kAgentRows; }

}  // namespace kembar::condition_table
