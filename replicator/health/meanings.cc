// SPDX-License-Identifier: Apache-2.0
// meanings.cc — see meanings.h.
#include "replicator/health/meanings.h"

#include <algorithm>

namespace kembar {
namespace meaning_table {

using enum Condition;

struct Meaning {
  Condition condition;
  Words words = {};  // none: the same as in the next row that has some
};

constexpr Meaning kRows[] = {
    {kStoreClosed,
     Words("A write to the disk has failed, so nobody knows what that write has left there. The "
           "node stops, to keep what it has. No acknowledged data is lost.")},
    {kStatusUnreadable, Words("The node could not read its own state from the disk. So it cannot "
                              "say whether the data is safe.")},
    {kFilesDamaged,
     Words("Some of Kembar's own files fail their checks. The node mends them while it runs, with "
           "data from the other site. After a stop, it may not start again.")},
    {kScrubOverdue,
     Words("Each site reads all its data again once a week, to find damage while the other copy is "
           "still good. This reading is late. No damage is known.")},
    {kDiskFull,
     Words("This site stores only the deletions of files and the steps of an erasure, so "
           "new data of SPSE gets no second copy. What is stored stays intact. The site "
           "goes on by itself when there is room. "
           "The alarm comes when less than disk_reserve is free, or fewer than 64 inodes.")},
    {kDocumentsRefused,
     Words("The last room is kept for the changes of the database. New uploads "
           "get no second copy until there is room again. "
           "The alarm comes when they would leave less than twice disk_reserve free.")},
    {kDiskFillsSoon,
     Words("This is a forecast from the growth of the disk. Everything is still stored. "
           "The alarm comes 60 days before the disk is full.")},
    {kDiskNearlyUsed, Words("Everything is still stored. But one large upload or dump could use up "
                            "the rest of the disk. "
                            "The alarm comes when 90 % of the disk are used.")},
    {kDiskMostlyUsed,
     Words("Kembar has enough room for now. An alarm comes when the free room becomes small. "
           "That is less than Kembar stores, or less than eight times disk_reserve.")},
    {kFewInodes, Words("Each file on a disk needs an inode. When none is left, nothing can be "
                       "stored there, although bytes are free. "
                       "The alarm comes 60 days before that, or when 90 % are used and fewer than "
                       "100,000 are free.")},
    {kBucketAway, Words("This hub keeps the contents of files in an S3 bucket, and cannot reach "
                        "them. A restore of these files must wait, or use the office's own site.")},
    {kDocumentsWait, Words("The hub has no room left for files that the bucket has not taken. New "
                           "uploads of its offices get no second copy meanwhile.")},
    {kNotErased,
     Words("The bucket refuses to erase contents that the hub does not need. They still cost room, "
           "and whoever has the bucket can read them. No data is at risk.")},
    {kStopping,
     Words("Somebody has told the node to stop. It finishes its last write, and loses nothing.")},
    {kNoConnections},
    {kNoThreads, Words("Clients have used up a limit of the node. The agent, the other site or an "
                       "operator may be turned away.")},
    {kLinkRefused, Words("A server has come with an old or a copied data folder. It may have "
                         "forgotten what it once confirmed, so the sites exchange nothing.")},
    {kDiskNotMounted},
    {kBeganEmpty,
     Words("The node has found an empty folder where its data was. Either the disk is new, or it "
           "is not mounted. A disk that is not mounted still has the data.")},
    {kVersionsDiffer, Words("The two programs have no protocol in common, so they exchange "
                            "nothing. Each keeps what it has.")},
    {kClocksFarApart},
    {kClocksApart,
     Words("One of the two clocks is wrong. The data is still copied, but the times in statements "
           "and proofs can be wrong. A very wrong clock makes certificates fail.")},
    {kCertificateEnds},
    {kCertificateEndsSoon},
    {kRenewNow},
    {kRenewSoon},
    {kOwnCertificateEnds, Words("The sites, the agent and the operators know each other by "
                                "certificates. From the day on which one ends, its owner is "
                                "refused. If that is a site or the agent, nothing is copied.")},
    {kAuthorityEnds},
    {kAuthorityEndsSoon,
     Words("An authority vouches for all certificates of one institution. When it ends, they all "
           "fail at once. The renewed authority must be brought to both sites.")},
    {kAccessUnreadable},
    {kAccessMistaken},
    {kRevocationUnreadable, Words("A change of rights has not taken effect. Somebody who was to be "
                                  "shut out may still get in.")},
    {kConfigMistaken, Words("A line of kembard.toml is well formed, but can never apply. The node "
                            "runs as if it were not there.")},
    {kPageFault,
     Words("The committee may not be able to open its page. The data is copied as usual.")},
    {kHookFailed,
     Words("The node runs a program of yours when a role or an alarm changes, and that program has "
           "failed. What it should do, such as moving an address, may not be done.")},
    {kUndelivered},
    {kNotifySilent},
    {kNoNotifier, Words("An alarm of this site may reach nobody. The copy could then stop for "
                        "days, and nobody would notice.")},
    {kLogStopped,
     Words("This site has found that it must not go on with the log, for example because the two "
           "sites hold different records. It keeps all that it has, and waits for a person. "
           "Metrics, hooks and JSON also have this alarm beside quota-full and no-room. Then "
           "follow their advice.")},
    {kNoPrimary,
     Words("This site does not hear the primary site, and gets no new data. The line may be down, "
           "or that server may be lost. Kembar never takes over by itself.")},
    {kStalled, Words("New data waits on the server of SPSE. If that server is lost now, this data "
                     "is lost with it. SPSE goes on, unless its commits wait for both sites.")},
    {kSolo},
    {kOneCopy},
    {kLeftOut, Words("New data is confirmed without a site that should hold it. If no other site "
                     "has it, it is lost together with the primary site.")},
    {kPeerTrouble, Words("The other site says that it cannot take data, and gives the reason. Its "
                         "copy does not grow meanwhile.")},
    {kTwoHistories,
     Words(
         "The primary site has signed records that contradict what was signed before. Somebody has "
         "put back an old disk, or both sites have gone on alone, or the data was tampered with.")},
    {kPrimaryChanged, Words("The other institution has moved the primary site without a person of "
                            "this one. That can be a real takeover, or a misuse.")},
    {kSigningFails},
    {kNotCosigned, Words("New records are not signed by both sites. They are still copied, but an "
                         "auditor cannot get a proof of them yet.")},
    {kDataDamaged},
    {kPeerDamaged, Words("One copy of this data is bad. The site with the damage fetches it again "
                         "from the other one. Until then, there is one good copy at most.")},
    {kDiskRepaired},
    {kEndWasLost,
     Words("The disk has lost or changed data. A disk that has done so once often does it again.")},
    {kSourceSilent},
    {kSourceLate},
    {kSourceStale, Words("Nothing shows that the agent still records this database or folder. What "
                         "SPSE has accepted since then may have no second copy.")},
    {kSourceInDoubt,
     Words("A bid has rows and files, but Kembar receives only one of the two. SPSE has probably "
           "moved to another database or folder, which has no second copy. The recovery point has "
           "gone back to before the first such bid.")},
    {kFilesWithoutRows,
     Words("Another program may write into the uploads, which is harmless. Or SPSE has moved to "
           "another database, which has no second copy.")},
    {kSpseSilent,
     Words("The office may only be closed. But if SPSE has moved to another server, Kembar still "
           "protects the old one, and cannot notice that.")},
    {kMomentWaits,
     Words("One file is not at the other site yet, so the moment stands still. Smaller "
           "files that came after it are copied meanwhile.")},
    {kStandbySilent},
    {kSinkStopped},
    {kSinkFails},
    {kStandbyFarBehind},
    {kStandbyBehind},
    {kStandbyFilling},
    {kStandbyEmpty},
    {kStandbyIncomplete},
    {kStandbyLeftOut, Words("The warm copy at the mirror site may lack something that the log has. "
                            "The log itself is not affected, and a restore from it still works.")},
    {kCatchingUp},
    {kNotHeld},
    {kFarBehind},
    {kBehind},
    {kLagUnknown, Words("The other site may lack the newest data. A takeover now would bring back "
                        "everything up to the moment that the status names, and no more.")},
    {kIndexBuilding,
     Words("A site makes its index again after an upgrade, a crash or damage. Until then nothing "
           "can be restored from it. A mirror still stores new data, but a primary takes none.")},
    {kPacksUnread,
     Words("A site has its documents, but has lost the list of them. Until it has made that list "
           "again, it calls no package with documents complete.")},
    {kBeingFilled, Words("A site is new, or was away. It fetches the files that it lacks from "
                         "another site. Until they have come, it cannot restore them by itself.")},
    {kPackagesIncomplete, Words("A tender package needs a file that is missing, or that differs "
                                "from what its row says. Often SPSE itself lacks that file.")},
    {kFilesUnassigned,
     Words("A row of a tender package leads to a file, but the mapping has no rule for it. The "
           "file is copied. But a restore of this package would leave it out.")},
    {kQuotaNear, Words("This site gives each office a fixed share of its disk, and this office has "
                       "used most of it. "
                       "The alarm comes at 80 %.")},
    {kQuotaFull,
     Words("This office has used its share of this site's disk. New uploads get no second copy "
           "until there is room again. Rows are still stored for some time.")},
    {kNoRoom, Words("The site takes only what frees room, so new data of SPSE gets no second copy. "
                    "What is stored stays intact. The site goes on by itself when there is room.")},
    {kNoPackages},
    {kLooseRows},
    {kLooseDocuments,
     Words("This data is copied like all the rest. But the mapping gives it to no tender package, "
           "so it does not count when a package is called complete.")},
    {kNoDocuments, Words("Only the database is copied. If SPSE keeps bids in files, a takeover "
                         "would bring back none of them.")},
    {kQuarantine, Words("An earlier primary site had data that never reached the other one. It is "
                        "kept apart, and is not in the running SPSE. It can hold bids.")},
    {kEndLost, Words("The disk had confirmed writes that it does not have now. The other site may "
                     "hold the only copy of them.")},
    {kLossAccepted},
    {kLossByOnePerson, Words("The primary site was changed although the new one may lack confirmed "
                             "data. Somebody must find out which tenders that concerns.")},
    {kRowsVanished, Words("A power cut or a failing disk has damaged a table of SPSE. The log "
                          "still has these rows, and a restore or a takeover brings them.")},
    {kFilesLost},
    {kRowsLost},
    {kDirectoryHidden},
    {kDatabaseSetBack},
    {kDatabaseMadeAnew, Words("SPSE has lost much at once, by a mistake, a broken disk or an "
                              "attack. The log still has everything as it was before.")},
    {kRowsExpired, Words("A table outside the packages has lost its oldest rows, as when SPSE "
                         "removes old logins. Restores and warm copies go on.")},
    {kPaused, Words("The sites are changing their roles as planned. Nothing can be lost by that.")},
    {kDrillFailed, Words("A trial restore did not bring back everything. A real one would probably "
                         "fail in the same way.")},
    {kDrillImpossible},
    {kDrillLate,
     Words("No recent trial shows that the copy can be restored. No fault of the copy is known.")},
    {kNotReady, Words("That site lacks something that it needs to run the office. On a bad day, "
                      "the takeover would stop there.")},
    {kArchiveDamaged,
     Words("The third copy may not bring everything back. The two sites are not affected.")},
    {kArchiveLocksEnd, Words("When a lock ends, whoever has the key of the bucket can delete that "
                             "part of the third copy.")},
    {kArchiveFails},
    {kArchiveLate, Words("The third copy lacks the newest data. The two sites are not affected.")},
    {kReleasePending,
     Words(
         "Somebody has ordered that old or deleted files go for good. Nothing goes until a person "
         "of each site has signed and the wait has passed. Until then, one person can cancel.")},
    {kNoSource},
    {kNotProtectedYet},
    {kNoMoment},
    {kFirstCopy},
    {kNotCopied, Words("The other site is not known to have a complete copy. Keep your earlier "
                       "backup running until Kembar says that the data is safe.")},
    {kNotCounted, Words("After a start, a site counts its complete and incomplete packages again. "
                        "Until then, it does not call the data safe.")},
    {kFailoverUnfinished, Words("A change of the primary site was begun, and not ended. No site "
                                "may take new data until it is ended.")},
    {kSecondPrimary, Words("Two sites each act as the primary site. If SPSE runs at both, they "
                           "take different bids, and one side must be set aside later.")},
    {kCertificateRefused},
    {kNeededNodeSilent},
    {kNodeSilent, Words("kembarctl could not ask that site, so its state and its own alarms are "
                        "not known. It may be running all the same.")},
    {kStateUnknown},
    {kModeUnknown, Words("A site has given an answer that this kembarctl does not know. That site "
                         "probably has a newer version.")},
    {kCaptureBlocked},
    {kCaptureFails},
    {kCaptureFarBehind},
    {kCaptureBehind, Words("The newest changes of SPSE are not in the log. They stay on the server "
                           "of SPSE, and the agent records them when it can go on.")},
    {kWriterRefused},
    {kWriterReplaced, Words("Two servers claim to be the same office, and Kembar records only one "
                            "of them. What SPSE accepts on the other one has no second copy.")},
    {kWriterStopped, Words("A takeover has begun, and no agent records the office. What SPSE "
                           "accepts now has no second copy.")},
    {kCanaryOld},
    {kCanaryOff, Words("The canary is a small test row or file. The agent writes it, and sees it "
                       "arrive in the log. Without it, nothing tests the whole way.")},
    {kFilesNotRecorded},
    {kTablesNotCaptured, Words("The log lacks the newest state of these, so a takeover would not "
                               "bring it back. All the rest is copied as usual.")},
    {kUploadDamaged, Words("The contents of these files have changed on the server of SPSE, "
                           "although the agent saw nobody write to them. That disk may be failing. "
                           "The log keeps the earlier version.")},
    {kUploadsNotSynced,
     Words("The agent records these files all the same. But the server of SPSE may have them only "
           "in its memory. After a restart, they may be empty or missing there.")},
    {kFilesKeepChanging,
     Words("Nothing is lost. But every version of these files is kept, so they fill the disks and "
           "the line. A log file or a dump does not belong among the uploads.")},
    {kSchemaNotCaptured,
     Words("The rows are copied, but not the newest definitions of the tables.")},
    {kMappingMistaken, Words("The mapping names a table or a column that the database lacks. "
                             "Everything is copied, but what is said of packages can be wrong.")},
    {kCopyWaits,
     Words("PostgreSQL lets a copy begin only when the older transactions have ended.")},
    {kDocumentRecordsUnreadable, Words("The log has records of files that the agent cannot "
                                       "understand. Their packages count as incomplete.")},
    {kUnwatched, Words("Linux does not tell the agent of new files in these folders. They get "
                       "their second copy only with the next scan.")},
    {kWalFillsDisk},
    {kWalKept},
    {kSlotLeftBehind, Words("PostgreSQL keeps each change on its disk until an agent has recorded "
                            "it. That store is called WAL. If it fills the disk, SPSE stops.")},
    {kSlotGivenUp,
     Words("Kembar has let PostgreSQL drop the changes that were not recorded yet, so that SPSE "
           "can go on. The other site lacks them until the tables are copied again.")},
    {kCommitsWait, Words("PostgreSQL is set to wait for both sites, and gets no answer. Users of "
                         "SPSE can save nothing.")},
    {kCommitsWaitForOther, Words("PostgreSQL is set to wait for another server, and gets no "
                                 "answer. Users of SPSE can save nothing.")},
    {kStatementsWait, Words("Kembar uses a table that a migration or a maintenance job needs for "
                            "itself. Users of SPSE may wait behind that job.")},
    {kUpdatesFail, Words("Users of SPSE get errors when they change these tables. PostgreSQL "
                         "cannot report such a change without a key.")},
    {kHistoryGap, Words("The log has today's state of the database again. It lacks the steps in "
                        "between, so a moment in that time cannot be restored.")},
    {kDeletionsUnseen, Words("These rows are not in the database any more, and Kembar has not seen "
                             "who deleted them. The log keeps their last versions.")},
    {kExcluded, Words("Kembar does not record these tables or files, so a takeover does not bring "
                      "their contents back.")},
    {kAuditDifferences},
    {kAuditLate,
     Words("Once a day, the agent compares all that SPSE has with the log, and corrects the log. "
           "Until an audit finds no difference, nothing shows that the two are equal.")},
    {kStandbyHeld},
    {kStandbyAtLastGood, Words("SPSE has lost much at once. The warm copy does not follow that "
                               "until a person has decided.")},
    {kSourceQuiet,
     Words("The warm copy has all that the log has, but the log has had nothing new for a while.")},
};

}  // namespace meaning_table

Words MeaningOf(Condition condition) {
  using meaning_table::kRows;
  const auto* row = std::ranges::find(kRows, condition, &meaning_table::Meaning::condition);
  while (row != std::end(kRows) && row->words.english.empty()) ++row;
  return row == std::end(kRows) ? Words() : row->words;
}

Msg SentenceWithoutValues(const ConditionInfo& info) {
  return {Msg::Kind::kPattern, std::string(info.sentence.english),
          std::vector<Msg>(PlacesIn(info.sentence.english), Msg::Plain("…"))};
}

}  // namespace kembar
