// SPDX-License-Identifier: Apache-2.0
// conditions_log.cc — the words for what a node, or kembarctl, sees of a log; see
// condition_table.h.
#include "replicator/health/condition_table.h"
#include "replicator/health/renewal.h"

namespace kembar::condition_table {
namespace {

constexpr ConditionInfo kLogRows[] = {
    // ---- What a node sees of a log -------------------------------------------------------------
    Row(kLogStopped, "log-stopped", kCritical, 7, Words("this site takes no more data: {}"),
        Words("delete nothing, and call the other site; see the runbook, \"Two sites contradict "
              "each other\"")),
    Row(kNoPrimary, "no-primary", kCritical, 1, Words("the primary site does not answer"),
        Words("call that site; if its server is lost, this shows how to take over: kembarctl "
              "status")),
    Row(kStalled, "stalled", kCritical, 3,
        Words("new data is at one site only, and waits for the other"),
        Words("call the other site, and have it brought back; the waiting data is then sent "
              "automatically")),
    Row(kSolo, "solo", kCritical, 3,
        Words("the primary site works alone: new data has no second copy"),
        Words("call the other site, and have it brought back today; if it is back, wait until it "
              "has all data")),
    Row(kOneCopy, "one-copy", kCritical, 3,
        Words("there is one copy only, because the log has no mirror site"),
        Words("switch the other site on; if its server is new: kembarctl invite NAME")),
    Row(kPeerTrouble, "peer-trouble", kCritical, 0, Words("something is wrong with {}: {}"),
        Words("find the fault at that site"))
        .Then(kTypeDoctor),
    Row(kTwoHistories, "two-histories", kCritical, 7,
        Words("{} has signed a history that contradicts the signed records up to record {}"),
        Words("delete nothing, and keep what this prints"))
        .Then("kembarctl checkpoint --evidence{log}"),
    Row(kPrimaryChanged, "primary-changed", kWarning, 0,
        Words("{} became the primary site (epoch {}), and nobody of this site has ordered that"),
        Words("call that site; if the change was agreed: kembarctl acknowledge")),
    Row(kSigningFails, "signing-fails", kWarning, 0, Words("this site cannot sign new records: {}"),
        Words(
            "check the disk of this site. If the log lacks signed records: kembarctl acknowledge")),
    Row(kNotCosigned, "not-cosigned", kWarning, 0,
        Words("{} holds new records, but has not signed them"),
        Words("find the fault at that site"))
        .Then(kTypeDoctor),
    Row(kDataDamaged, "data-damaged", kCritical, 9,
        Words("the disk has damaged {} {record|records} and {} {document|documents}; packages: {}"),
        Words("call the other site, which must keep running: the data is fetched from there. "
              "Delete nothing")),
    Row(kPeerDamaged, "peer-damaged", kCritical, 9,
        Words("the disk of {} has damaged {} {record|records} and {} {document|documents}; "
              "packages: {}"),
        Words("keep this site running, because it may have the last good copy; call that site")),
    Row(kDiskRepaired, "disk-repaired", kWarning, 9,
        Words("the disk had damaged data, which was repaired (repairs so far: {})"),
        Words("check the disk with smartctl, and plan to replace it; then use kembarctl "
              "acknowledge")),
    Row(kSourceSilent, "source-silent", kCritical, 6, Words("{} has sent nothing for a long time"),
        Words("is kembar-agent running there? If the source has ended for good: kembarctl source "
              "retire")),
    Row(kSourceLate, "source-late", kWarning, 6, Words("{} has sent nothing for a while"),
        Words("find the fault on SPSE's server"))
        .Then(kTypeDoctor),
    Row(kSourceStale, "source-stale", kWarning, 6,
        Words("nothing proves that the newest data of {} is recorded"),
        Words("on the server of SPSE: kembarctl doctor")),
    Row(kSourceInDoubt, "source-in-doubt", kCritical, 25,
        Words("SPSE seems to work somewhere else: {}"),
        Words("find out which database and folder SPSE uses now. On SPSE's server, type this, with "
              "--database, --port, --dsn or --documents if one of them has changed"))
        .Then("sudo kembarctl protect --spse-is-here"),
    AsNote(Row(kFilesWithoutRows, "files-without-rows", kWarning, 0,
               Words("new files keep arriving while no table changes, and the mapping cannot tell "
                     "whether they are bids. Check that SPSE still uses this database"),
               Words("if SPSE uses another one, name that with --database, --port or --dsn"))
               .Then("sudo kembarctl protect --spse-is-here")),
    AsNote(Row(kSpseSilent, "spse-silent", kWarning, 0,
               Words("does SPSE still work here? It has written nothing to {} for {} days"),
               Words("if SPSE has moved, name its new place with --database, --port, --dsn or "
                     "--documents"))
               .Then("sudo kembarctl protect --spse-is-here")),
    AsNote(Row(kMomentWaits, "moment-waits", kWarning, 0,
               Words("the moment waits for the file {} of {}, which is being written or sent"),
               Words("smaller files pass it. If it does not belong there, delete it, or name it in "
                     "exclude"))),
    Row(kStandbySilent, "standby-silent", kWarning, 0,
        Words("the warm copy {} has stopped reporting"),
        Words("start kembar-agent there. If the warm copy has ended for good: kembarctl source "
              "retire")),
    Row(kNoSource, "no-source", kWarning, 0,
        Words("not protected yet: no agent has recorded anything"),
        Words("on the server of SPSE: sudo kembarctl protect")),
    Row(kNotProtectedYet, "not-protected-yet", kWarning, 0,
        Words("not protected yet: the first copy of {} is not finished ({})"),
        Words("wait; if it gets no further, on the server of SPSE: kembarctl doctor")),
    Row(kNoMoment, "no-moment", kWarning, 0,
        Words("not protected yet: the agent of {} has not shown that its copy is complete"),
        Words("wait up to ten minutes; if it lasts, on the server of SPSE: kembarctl doctor")),
    Row(kNotHeld, "not-held", kWarning, 3,
        Words("too few sites are known to hold the newest data with its documents"),
        Words("wait; if it lasts, check the line between the sites, then: kembarctl verify")),
    Row(kNotCounted, "not-counted", kWarning, 0,
        Words("it is not known yet whether the packages are complete"),
        Words("wait, because they are being counted; if it lasts, read"))
        .Then(kReadNodeJournal),
    Row(kCatchingUp, "catching-up", kWarning, 3,
        Words("the mirror site is fetching what it missed"),
        Words("wait; if it lasts, call the provider of the line between the sites")),
    Row(kLeftOut, "left-out", kWarning, 3, Words("{} is left out: new data does not wait for it"),
        Words("start that site, and it comes back by itself; if its server is new: kembarctl "
              "invite NAME")),
    Row(kIndexBuilding, "index-building", kWarning, 0,
        Words("site {} is making the index of this log, and has read {} of {} records"),
        Words(
            "wait. Small logs come first, and a restart does not make it faster. This tells more"))
        .Then(kReadNodeJournal),
    Row(kPacksUnread, "packs-unread", kWarning, 0,
        Words("site {} is finding out which documents it holds, and has done {} % of that"),
        Words(
            "wait. Small logs come first, and a restart does not make it faster. This tells more"))
        .Then(kReadNodeJournal),
    Row(kBeingFilled, "being-filled", kWarning, 0,
        Words("site {} is being filled with documents, the newest first"),
        Words("wait. If that takes days, bring the files on a disk: kembarctl import contents DIR "
              "--at SITE")),
    Acceptable(Row(kPackagesIncomplete, "packages-incomplete", kWarning, 5,
                   Words("{} {package is|packages are} incomplete"),
                   Words("see which: kembarctl package list --state incomplete. To accept an old "
                         "gap: kembarctl acknowledge SITE --id packages-incomplete"))),
    Acceptable(
        Row(kFilesUnassigned, "files-unassigned", kWarning, 0,
            Words("{} {package has|packages have} files that no rule of the mapping assigns"),
            Words("on SPSE's server, add the missing rules"))
            .Then("sudo kembarctl mapping check /etc/kembar/spse-mapping.toml")),
    Row(kQuotaNear, "quota-near", kWarning, 4,
        Words("the log has used {} % of its quota of {} MiB"),
        Words("raise the quota, or call the office: above the quota, new data is refused")),
    Row(kQuotaFull, "quota-full", kCritical, 4,
        Words("the log has used its quota of {} MiB, and no new documents are stored here"),
        Words("raise the quota, or free room; see what takes it: kembarctl space --at SITE")),
    Row(kNoRoom, "no-room", kCritical, 4, Words("{} has no room for new records: {}"),
        Words("make room at that site; see what takes it: kembarctl space --at SITE")),
    AsNote(
        Row(kNoPackages, "no-packages", kWarning, 0,
            Words("data is recorded, but none of it belongs to a tender package"),
            Words("set `mapping` in agent.toml, and find its rules: kembarctl mapping propose"))),
    AsNote(Row(
        kLooseRows, "loose-rows", kWarning, 0,
        Words("at least {} % of the recorded rows belong to no tender package"),
        Words("add the missing tables to the mapping of the agent: kembarctl mapping propose"))),
    AsNote(Row(
        kLooseDocuments, "loose-documents", kWarning, 0,
        Words("at least {} % of the documents belong to no tender package"),
        Words("add rules for the files to the mapping of the agent: kembarctl mapping propose"))),
    Acceptable(
        Row(kNoDocuments, "no-documents", kWarning, 0,
            Words("rows of {} are recorded, but no documents"),
            Words("add [documents] to agent.toml; if there are none, use kembarctl acknowledge"))),
    Row(kQuarantine, "quarantine", kWarning, 2,
        Words("data that only one site had accepted was set aside {} {time|times}"),
        Words("see kembarctl quarantine list, then use kembarctl acknowledge")),
    Row(kEndLost, "end-lost", kCritical, 9,
        Words("this disk has lost its newest writes, and records after record {} may be missing"),
        Words("call the other site, which sends them again when it is connected; never delete "
              "files named *.log here")),
    Row(kEndWasLost, "end-was-lost", kWarning, 9,
        Words("this disk once lost its newest writes, after record {}"),
        Words("check the disk, and that nothing deletes files named *.log; then: kembarctl "
              "acknowledge")),
    Row(kLossAccepted, "loss-accepted", kWarning, 2,
        Words("a failover accepted that data may be lost (epoch {})"),
        Words("compare with SPSE: kembarctl compare postgres; then use kembarctl acknowledge")),
    Row(kLossByOnePerson, "loss-by-one-person", kCritical, 2,
        Words("one person alone accepted that data may be lost (epoch {})"),
        Words("a second person examines it, then uses kembarctl acknowledge")),
    Row(kFilesLost, "files-lost", kCritical, 14,
        Words("incident {}: {} {file was|files were} overwritten or deleted. It concerns {} "
              "{package|packages} worth {}. The last good moment is {}, record {}"),
        Words("restore with --as-of last-good; if it was intended: kembarctl incident close")),
    Row(kRowsLost, "rows-lost", kCritical, 14,
        Words("incident {}: {} {row was|rows were} deleted or replaced. It concerns {} "
              "{package|packages} "
              "worth {}. The last good moment is {}, record {}"),
        Words("restore with --as-of last-good; if it was intended: kembarctl incident close")),
    Row(kDirectoryHidden, "directory-hidden", kCritical, 14,
        Words(
            "incident {}: {} {file is|files are} hidden, because a disk was mounted or is missing. "
            "It concerns {} {package|packages} worth {}. The last good moment is {}, record {}"),
        Words("mount the right disk; bring back what it hides with: kembarctl restore documents "
              "--as-of newest")),
    Row(kRowsVanished, "rows-vanished", kCritical, 16,
        Words(
            "incident {}: the database is damaged, and has lost {} {row or its values|rows or "
            "their values}. No recorded statement explains that. It concerns {} {package|packages} "
            "worth {} ({}). The log keeps what is missing in table {} of the database {}"),
        Words("stop SPSE, and type the command that kembarctl incident list shows")),
    Row(kRowsExpired, "rows-expired", kWarning, 14,
        Words("clean-up {}: the oldest {} {row was|rows were} deleted in {}, to which nothing "
              "refers. The last good moment is {}, record {}"),
        Words("if SPSE does that by itself, accept it for good with the command that this shows"))
        .Then("kembarctl incident list{log}"),
    Row(kDatabaseSetBack, "database-set-back", kCritical, 14,
        Words("incident {}: the database was set back to an older state, and lacks {} {row|rows}. "
              "It concerns {} {package|packages} worth {}. The last good moment is {}, record {}"),
        Words("nothing is recorded until you restore with --as-of last-good, which lacks what SPSE "
              "has written since, or keep this database with: kembarctl incident close")),
    Row(kDatabaseMadeAnew, "database-made-anew", kCritical, 14,
        Words("incident {}: the database was made anew, and lacks {} {row|rows}. It concerns {} "
              "{package|packages} worth {}. The last good moment is {}, record {}"),
        Words("nothing is recorded until you restore with --as-of last-good, which lacks what SPSE "
              "has written since, or keep this database with: kembarctl incident close")),
    AsNote(Row(kPaused, "paused", kWarning, 0,
               Words("a switchover is under way, and new data waits"),
               Words("wait: it goes on by itself"))),
    Row(kDrillFailed, "drill-failed", kCritical, 10,
        Words("the last drill could not restore everything: {}"),
        Words("kembarctl drill list says what is wrong; repair it, then: kembarctl drill run")),
    Row(kDrillImpossible, "drill-impossible", kWarning, 10,
        Words("the last drill could not run: {}"), Words("remove the cause, then"))
        .Then("kembarctl drill run{log}"),
    Row(kDrillLate, "drill-late", kWarning, 10, Words("restoring was not tried for {} {day|days}"),
        Words("see that kembar-drill.timer is enabled at the mirror site, and type there"))
        .Then("kembarctl drill run{log}"),
    Row(kNotReady, "not-ready", kWarning, 10, Words("{} is not ready to take over: {}"),
        Words("at that site, this says what to do: sudo kembarctl takeover --dry-run")),
    Row(kArchiveDamaged, "archive-damaged", kCritical, 15,
        Words("the archive {} cannot be trusted: {}"),
        Words("on the server that writes it, this says what to do"))
        .Then("sudo kembarctl archive run"),
    Row(kArchiveLocksEnd, "archive-locks-end", kCritical, 15,
        Words("the locks of the archive {} were not renewed, and the first ends in {} {day|days}"),
        Words("on the server that writes it"))
        .Then("sudo kembarctl archive run"),
    Row(kArchiveFails, "archive-fails", kWarning, 15, Words("the archive {} cannot be written: {}"),
        Words("remove the cause; then, on the server that writes it"))
        .Then("sudo kembarctl archive run"),
    Row(kArchiveLate, "archive-late", kWarning, 15,
        Words("the archive {} is overdue: no run has finished for {} {hour|hours}"),
        Words("is kembar-archive.timer enabled? If the archive has ended: kembarctl archive "
              "give-up")),
    Row(kReleasePending, "release-pending", kWarning, 0,
        Words("release {} would delete contents of documents for good: {}"),
        Words("see what it deletes: kembarctl release list; if that is not wanted: kembarctl "
              "release cancel ID")),
    // ---- What kembarctl sees, because it asks several nodes ------------------------------------
    Row(kFailoverUnfinished, "failover-unfinished", kCritical, 0,
        Words("a failover is not finished: {} has promised epoch {} to {}"),
        Words("call the person who has begun it, and repeat that command")),
    Row(kSecondPrimary, "second-primary", kCritical, 0,
        Words("{} also says that it is the primary site (epoch {})"),
        Words("agree where SPSE goes on, and stop it at the other site; then: kembarctl failover")),
    Row(kCertificateRefused, "certificate-refused", kCritical, 0,
        Words("{} cannot be asked, because its certificate has ended or is not trusted here"),
        Words("renew it there with kembar-certificates; if that site is new: kembarctl invite")),
    Row(kNeededNodeSilent, "needed-node-silent", kCritical, 0,
        Words("{} does not answer, and is needed"), kCallThatSite),
    Row(kNodeSilent, "node-silent", kWarning, 0, Words("{} does not answer"), kCallThatSite),
    Row(kFarBehind, "far-behind", kCritical, 0, Words("{} is {} s behind the primary site"),
        Words("call the provider of the line between the sites")),
    Row(kBehind, "behind", kWarning, 0, Words("{} is {} s behind the primary site"),
        Words("call the provider of the line between the sites")),
    Row(kLagUnknown, "lag-unknown", kWarning, 0, Words("nobody knows how much {} holds"),
        kCallThatSite),
    Row(kStateUnknown, "state-unknown", kUnknown, 0, Words("the state of the log is not known"),
        kUseSameVersion),
    Row(kModeUnknown, "mode-unknown", kUnknown, 0, Words("the protection mode is not known"),
        kUseSameVersion),
    Row(kOwnCertificateEnds, "own-certificate-ends", kWarning, 0,
        Words("your own certificate ends in {} {day|days}, and then no command works any more"),
        kRenewSite),
};

}  // namespace

std::span<const ConditionInfo> LogRows() { return kLogRows; }

}  // namespace kembar::condition_table
