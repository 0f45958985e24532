// SPDX-License-Identifier: Apache-2.0
// conditions_sites.cc — the rows about the link between the sites, and the primary site; see
// condition_table.h.
#include "replicator/health/conditions/condition_table.h"

namespace kembar::condition_table {
namespace {

constexpr MsgPattern kMeaningOfOldFiles(
    "After a takeover, SPSE runs with the files of its current work. Old files follow, and SPSE "
    "cannot open one before it has come. None of them is lost.");
constexpr FixedList<StepRow, 7> kWaitForOtherSite = {
    Do(MsgPattern("wait until the other site has caught up"), At::kAny),
    {kLasts, MsgPattern("find the fault at each site"), At::kAny, kTypeDoctor}};
constexpr FixedList<StepRow, 7> kReachSite = {
    Do(MsgPattern("find out why this server cannot reach it"), At::kAny, kTypeDoctor)};
constexpr StepRow kStayPrimaryIfChosen = {MsgPattern("it goes on in {}"),
                                          MsgPattern("make that the only primary site"), At::kOther,
                                          "kembarctl failover --to {other}{log}"};
constexpr MsgPattern kMeaningOfSolo = MsgPattern(
    "New data is confirmed without a site that should hold it. If no other site has it, it is lost "
    "together with the primary site.");
constexpr MsgPattern kMeaningOfCatchingUp = MsgPattern(
    "The other site may lack the newest data. A takeover now would bring back everything up to the "
    "recovery point that the status shows, and no more.");

constexpr Row kSiteRows[] = {
    Row(kLinkRefused, "link-refused", kCritical, Layer::kLink, kWrongDirectory)
        .Says(MsgPattern("the link with {} is refused: {}"), {Field::kSite, Field::kReason})
        .Means(MsgPattern(
            "A server has come with an old or a copied data folder. It may have forgotten "
            "what it once confirmed, so the sites exchange nothing."))
        .Is(trait::kRefusal)
        .Explains({trait::kSiteSilent})
        .Steps(
            {{MsgPattern("the message names a wrong configuration or clock"),
              MsgPattern("correct that"), At::kAny},
             {MsgPattern("it names an identity or a copy"),
              MsgPattern(
                  "call that site; find out which server has an old or a copied data folder, and "
                  "rebuild that one"),
              At::kSite}}),
    Row(kPeerTrouble, "peer-trouble", kCritical, Layer::kLink)
        .Says(MsgPattern("something is wrong with {}: {}"), {Field::kSite, Field::kReason})
        .Means(MsgPattern(
            "The other site says that it cannot take data, and gives the reason. Its copy "
            "does not grow meanwhile."))
        .Is(trait::kHasCauses)
        .Explains({0, {kStalled, kBehind, kFarBehind}})
        .Steps({Do(kFindFault, At::kSite, kTypeDoctor)}),
    Row(kNeededNodeSilent, "needed-node-silent", kCritical, Layer::kLink)
        .Says(MsgPattern("{} is not responding, and replication cannot work without it"),
              {Field::kSite})
        .Means(kMeaningOfCertificateRefused)
        .Is(trait::kOfKembarctl | trait::kOfRestart | trait::kSiteSilent)
        .Explains(kLogTakesNothing)
        .Steps(kReachSite),
    Row(kNodeSilent, "node-silent", kWarning, Layer::kLink)
        .Says(MsgPattern("{} is not responding"), {Field::kSite})
        .Means(kMeaningOfCertificateRefused)
        .Is(trait::kOfKembarctl | trait::kOfRestart | trait::kSiteSilent)
        .Explains({trait::kLinkLag})
        .Steps(kReachSite),
    Row(kStalled, "stalled", kCritical, Layer::kLink, kLinkDown)
        .Says(MsgPattern("new data is at one site only, and waits for the other"))
        .Means(
            MsgPattern("New data is only at the primary site. If its server is lost now, this data "
                       "is lost with it. SPSE keeps running, unless it uses synchronous commit."))
        .Is(trait::kOfRestart | trait::kSiteSilent | trait::kLinkLag)
        .Explains(kLogTakesNothing)
        .Steps(kWaitForOtherSite),
    Row(kSolo, "solo", kCritical, Layer::kLink, kLinkDown)
        .Says(MsgPattern("the primary site works alone: new data has no second copy"))
        .Means(kMeaningOfSolo)
        .Is(trait::kOfRestart | trait::kSiteSilent | trait::kLinkLag)
        .Explains({trait::kLinkLag})
        .Steps(kWaitForOtherSite),
    Row(kOneCopy, "one-copy", kCritical, Layer::kLink, kLinkDown)
        .Says(MsgPattern("there is one copy only, because the log has no mirror site"))
        .Means(kMeaningOfSolo)
        .Is(trait::kSiteSilent)
        .Steps({Do(MsgPattern("switch the other site on"), At::kAny),
                {MsgPattern("its server is new"), MsgPattern("install Kembar, and join it"),
                 At::kSite, "kembarctl invite NAME"}}),
    Row(kLeftOut, "left-out", kWarning, Layer::kLink, kLinkDown)
        .Says(MsgPattern("{} is left out: new data does not wait for it"), {Field::kSite})
        .Means(kMeaningOfSolo)
        .Is(trait::kSiteSilent | trait::kPublic)
        .Steps(kWaitForOtherSite),
    Row(kFarBehind, "far-behind", kCritical, Layer::kLink)
        .Says(MsgPattern("{} is {} s behind the primary site"), {Field::kSite, Field::kNumber})
        .Means(kMeaningOfCatchingUp)
        .Is(trait::kOfKembarctl | trait::kSiteSilent | trait::kLinkLag)
        .Steps(kWaitForOtherSite),
    Row(kBehind, "behind", kWarning, Layer::kLink)
        .Says(MsgPattern("{} is {} s behind the primary site"), {Field::kSite, Field::kNumber})
        .Means(kMeaningOfCatchingUp)
        .Is(trait::kOfKembarctl | trait::kSiteSilent | trait::kLinkLag)
        .Steps(kWaitForOtherSite),
    Row(kLagUnknown, "lag-unknown", kWarning, Layer::kLink)
        .Says(MsgPattern("nobody knows how much {} holds"), {Field::kSite})
        .Means(kMeaningOfCatchingUp)
        .Is(trait::kOfKembarctl | trait::kOfRestart | trait::kSiteSilent | trait::kLinkLag)
        .Steps(kWaitForOtherSite),
    Row(kBeingFilled, "being-filled", kWarning, Layer::kLink)
        .Says(MsgPattern("site {} is being filled with documents, the newest first"),
              {Field::kSite})
        .Means(MsgPattern(
            "A site is new, or was away. It fetches the files that it lacks from another "
            "site. Until they have come, it cannot restore them on its own."))
        .Explains({0, {kPackagesIncomplete}})
        .Steps({kWait,
                {MsgPattern("that takes days"), MsgPattern("bring the files on a disk"), At::kSite,
                 "kembarctl import contents DIR --at {site}{log}"}}),
    Row(kOldFilesComing, "old-files-coming", kWarning, Layer::kLink)
        .Says(MsgPattern("SPSE still lacks {} old {file|files} (time left: {})"),
              {Field::kNumber, Field::kDetails})
        .Means(kMeaningOfOldFiles)
        .Steps({kWait,
                {MsgPattern("the number does not fall"), MsgPattern("start the fill"), At::kSpse,
                 "systemctl start kembar-fill"}}),
    Row(kOldFilesLackSpace, "old-files-lack-space", kWarning, Layer::kLink)
        .Says(MsgPattern("the disk of SPSE's uploads is too full for the old files"))
        .Means(kMeaningOfOldFiles)
        .Is(trait::kPublic)
        .Step(MsgPattern("see what fills that disk, or enlarge it. The fill then goes on"),
              At::kSpse, "du -xh --max-depth=1 DIR"),
    Row(kCatchingUp, "catching-up", kWarning, Layer::kLink, kLinkDown)
        .Says(MsgPattern("the mirror site is fetching what it missed"))
        .Means(kMeaningOfCatchingUp)
        .Is(trait::kOfRestart | trait::kLinkLag)
        .Steps(kWaitForOtherSite),
    Row(kNotHeld, "not-held", kWarning, Layer::kLink, kLinkDown)
        .Says(MsgPattern("too few sites are known to hold the newest data with its documents"))
        .Means(kMeaningOfCatchingUp)
        .Is(trait::kEvidence | trait::kOfRestart | trait::kLinkLag)
        .Steps(kWaitForOtherSite),
    Row(kNotCosigned, "not-cosigned", kWarning, Layer::kLink)
        .Says(MsgPattern("{} holds new records, but has not signed them"), {Field::kSite})
        .Means(kMeaningOfSigningFails)
        .Is(trait::kLinkLag)
        .Steps({Do(kFindFault, At::kSite, kTypeDoctor)}),
    Row(kSecondPrimary, "second-primary", kCritical, Layer::kPrimary)
        .Says(MsgPattern("{} also says that it is the primary site (epoch {})"),
              {Field::kSite, Field::kNumber})
        .Means(MsgPattern("Two sites each act as the primary site. If SPSE runs at both, they take "
                          "different bids, and one side must be set aside later."))
        .Is(trait::kOfKembarctl)
        .Explains({trait::kSiteSilent, {kFailoverUnfinished}})
        .Steps(
            {{kAlways, MsgPattern("find out where SPSE works now, and stop it at the other site"),
              At::kAny, "", kLinkDown},
             kStayPrimaryIfChosen,
             kStayPrimaryIfChosen.Swapped()}),
    Row(kLogStopped, "log-stopped", kCritical, Layer::kPrimary, kContradiction)
        .Says(MsgPattern("this site takes no more data: {}"), {Field::kReason})
        .Means(MsgPattern(
            "This site has found that it must not go on with the log, for example because "
            "the two sites hold different records. It keeps all that it has, and waits "
            "for a person. Metrics, hooks and JSON also have this alarm beside quota-full "
            "and no-room. Then follow their advice."))
        .Is(trait::kHasCauses)
        .Explains({0, {kStalled}})
        .Step(MsgPattern("delete nothing, and call the other site; see the runbook, \"Two sites "
                         "contradict each other\""),
              At::kAny),
    Row(kTwoHistories, "two-histories", kCritical, Layer::kPrimary, kContradiction)
        .Says(MsgPattern(
                  "{} has signed a history that contradicts the signed records up to record {}"),
              {Field::kSite, Field::kNumber})
        .Means(MsgPattern(
            "The primary site has signed records that contradict what was signed before. "
            "Somebody has put back an old disk, or both sites have gone on alone, or the "
            "data was tampered with."))
        .Explains({0, {kStalled}})
        .Step(MsgPattern("delete nothing, and keep what this prints"), At::kAny,
              "kembarctl checkpoint --evidence{log}"),
    // The primary site has every record, so it can always be chosen again.
    Row(kFailoverUnfinished, "failover-unfinished", kCritical, Layer::kPrimary)
        .Says(MsgPattern("a failover is not finished: {} has promised epoch {} to {}"),
              {Field::kSite, Field::kNumber, Field::kName})
        .Means(MsgPattern(
            "A change of the primary site was begun, and not ended. No site may take new "
            "data until it is ended."))
        .Is(trait::kOfKembarctl)
        .Explains({0, {kNoPrimary, kStalled, kPeerTrouble}})
        .Steps(
            {Do(MsgPattern("call the person who has begun it, and repeat that command"), At::kAny),
             StepRow{MsgPattern("that does not end it"), MsgPattern("let {} stay the primary site"),
                     At::kSite, "kembarctl failover --to {site}{log}"}
                 .Swapped()}),
    Row(kNoPrimary, "no-primary", kCritical, Layer::kPrimary, kServerLost)
        .Says(MsgPattern("the primary site is not responding"))
        .Means(MsgPattern(
            "This site cannot reach the primary site, and gets no new data. The network may "
            "be down, or that server may be lost. Kembar never takes over automatically."))
        .Is(trait::kOfRestart | trait::kSiteSilent)
        .Explains(kLogTakesNothing)
        .Steps({Do(MsgPattern("call that site"), At::kAny),
                {kLasts, MsgPattern("find the fault at each site"), At::kAny, kTypeDoctor},
                StepRow{MsgPattern("its server is lost"), MsgPattern("go on without it"), At::kSite,
                        "{given}"}
                    .If(Only::kMayBeLost)}),
    Row(kPaused, "paused", kWarning, Layer::kPrimary)
        .Says(MsgPattern("a switchover is under way, and new data waits"))
        .Means(MsgPattern(
            "The sites are changing their roles as planned. Nothing can be lost by that."))
        .AsNote()
        .Step(MsgPattern("wait: it continues automatically"), At::kAny),
};

}  // namespace

std::span<const Row> SiteRows() { return kSiteRows; }

}  // namespace kembar::condition_table
