// SPDX-License-Identifier: Apache-2.0
// conditions_upkeep.cc — the rows about mail, drills, further copies, and what people must take
// note of; see condition_table.h.
#include "replicator/health/conditions/condition_table.h"

namespace kembar::condition_table {
namespace {

constexpr MsgPattern kMeaningOfUndelivered = MsgPattern(
    "An alarm of this site may reach nobody. The copy could then stop for days, and nobody would "
    "notice.");
constexpr MsgPattern kMeaningOfStandbySilent = MsgPattern(
    "The warm standby at the mirror site may lack something that the log has. The log itself is "
    "not affected, and a restore from it still works.");
constexpr MsgPattern kMeaningOfLossAccepted = MsgPattern(
    "The primary site was changed although the new one may lack confirmed data. Somebody must find "
    "out which tenders that concerns.");
constexpr MsgPattern kMeaningOfDrillImpossible = MsgPattern(
    "No recent trial shows that the copy can be restored. No fault of the copy is known.");
constexpr MsgPattern kMeaningOfArchiveFails =
    MsgPattern("The third copy lacks the newest data. The two sites are not affected.");
constexpr MsgPattern kMeaningOfStandbyHeld = MsgPattern(
    "SPSE has lost much at once. The warm standby does not follow that until a person has "
    "decided.");

constexpr Row kUpkeepRows[] = {
    Row(kLossByOnePerson, "loss-by-one-person", kCritical, Layer::kUpkeep, kServerBack)
        .Says(MsgPattern("one person alone accepted that data may be lost (epoch {})"),
              {Field::kNumber})
        .Means(kMeaningOfLossAccepted)
        .Steps({EndIf(MsgPattern("you are a second person, and have examined the loss"))}),
    Row(kLossAccepted, "loss-accepted", kWarning, Layer::kUpkeep, kServerBack)
        .Says(MsgPattern("a failover accepted that data may be lost (epoch {})"), {Field::kNumber})
        .Means(kMeaningOfLossAccepted)
        .Steps({Do(MsgPattern("give this statement to the Head of LPSE"), At::kSite,
                   "kembarctl report{log}"),
                EndIf(MsgPattern("the Head of LPSE knows of the loss"))}),
    Row(kPrimaryChanged, "primary-changed", kWarning, Layer::kUpkeep)
        .Says(
            MsgPattern(
                "{} became the primary site (epoch {}), and nobody of this site has ordered that"),
            {Field::kName, Field::kNumber})
        .Means(
            MsgPattern("The other institution has moved the primary site without a person of this "
                       "one. That can be a real takeover, or a misuse."))
        .Steps({Do(MsgPattern("call that site"), At::kAny),
                EndIf(MsgPattern("the change was agreed"))}),
    Row(kQuarantine, "quarantine", kWarning, Layer::kUpkeep, kServerBack)
        .Says(MsgPattern("data that only one site had accepted was set aside {} {time|times}"),
              {Field::kNumber})
        .Means(
            MsgPattern("An earlier primary site had data that never reached the other one. It is "
                       "kept apart, and is not in the running SPSE. It can hold bids."))
        .Steps({Do(MsgPattern("give this list to the committees"), At::kSite,
                   "kembarctl quarantine list{log}"),
                EndIf(MsgPattern("the committees have the list"))}),
    Row(kPageFault, "page-fault", kWarning, Layer::kUpkeep)
        .Says(MsgPattern("the committee's page has a fault: {}"), {Field::kReason})
        .Means(MsgPattern(
            "The committee may not be able to open its page. The data is copied as usual."))
        .Step(MsgPattern("correct [page] in kembard.toml, or its certificate, and reload the node"),
              At::kSite, "systemctl reload kembard"),
    Row(kPageCertificateExpires, "page-certificate-ends", kWarning, Layer::kUpkeep)
        .Says(MsgPattern("{}, the certificate of the committee's page, is valid only until {}, and "
                         "must be renewed by its issuer: {}"),
              {Field::kExamples, Field::kDate, Field::kDetails})
        .Means(MsgPattern("Kembar has not made this certificate, and cannot renew it. Once it has "
                          "expired, browsers refuse the page. The data is copied as usual."))
        .Step(MsgPattern("get a new certificate from that issuer, replace the files that [page] in "
                         "kembard.toml names, and check them"),
              At::kSite, kTypeDoctor),
    Row(kHookFailed, "hook-failed", kWarning, Layer::kUpkeep)
        .Says(MsgPattern("the program {} could not be notified of a change: {}"),
              {Field::kName, Field::kReason})
        .Means(MsgPattern(
            "The node runs a program of yours when a role or an alarm changes, and that program "
            "has failed. What it should do, such as moving an address, may not be done."))
        .Step(
            MsgPattern("do its work by hand, and repair it; it is called again every minute. This "
                       "tells more"),
            At::kSite, kReadNodeJournal),
    Row(kUndelivered, "undelivered", kWarning, Layer::kUpkeep)
        .Says(MsgPattern("an alarm did not reach everybody: {}"), {Field::kReason})
        .Means(kMeaningOfUndelivered)
        .Steps({Do(MsgPattern("tell those people yourself"), At::kAny),
                Do(MsgPattern("check that the mail server or the webhook works, and that "
                              "/etc/kembar/notify.toml names it. Then try it"),
                   At::kSite, "runuser -u kembar -- kembar-notify --test")}),
    Row(kNotifySilent, "notify-silent", kWarning, Layer::kUpkeep)
        .Says(MsgPattern("kembar-notify does not run, so nobody gets messages from this site"))
        .Means(kMeaningOfUndelivered)
        .Steps({Do(MsgPattern("start its timer"), At::kSite,
                   "systemctl enable --now kembar-notify.timer")}),
    Row(kNoNotifier, "no-notifier", kWarning, Layer::kUpkeep)
        .Says(MsgPattern("{} can tell nobody of an alarm, because it has no notify.toml"),
              {Field::kSite})
        .Means(kMeaningOfUndelivered)
        .Is(trait::kPublic)
        .Acceptable()
        .Steps({{MsgPattern("you have not made that file yet"), MsgPattern("copy the draft"),
                 At::kSite,
                 "install -m 640 -g kembar /etc/kembar/notify.draft.toml /etc/kembar/notify.toml"},
                Do(MsgPattern("enter the receivers in that copy, and try them"), At::kSite,
                   "runuser -u kembar -- kembar-notify --test"),
                EndIf(MsgPattern("other monitoring watches that site instead"))}),
    Row(kDrillFailed, "drill-failed", kCritical, Layer::kUpkeep, kDrill)
        .Says(MsgPattern("the last drill could not restore everything: {}"), {Field::kReason})
        .SaysInPublic(MsgPattern("the last drill could not restore everything"))
        .Means(
            MsgPattern("A trial restore did not bring back everything. A real one would probably "
                       "fail in the same way."))
        .Steps({Do(MsgPattern("see what is wrong"), At::kAny, "kembarctl drill list{log}"),
                Do(MsgPattern("fix it, and try again at the mirror site"), At::kAny,
                   "kembarctl drill run{log}")}),
    Row(kDrillImpossible, "drill-impossible", kWarning, Layer::kUpkeep, kDrill)
        .Says(MsgPattern("the last drill could not run: {}"), {Field::kReason})
        .Means(kMeaningOfDrillImpossible)
        .Step(MsgPattern("remove the cause, then"), At::kAny, "kembarctl drill run{log}"),
    Row(kDrillLate, "drill-late", kWarning, Layer::kUpkeep, kDrill)
        .Says(MsgPattern("restoring was not tried for {} {day|days}"), {Field::kNumber})
        .Means(kMeaningOfDrillImpossible)
        .Is(trait::kPublic)
        .Step(
            MsgPattern("see that kembar-drill.timer is enabled at the mirror site, and type there"),
            At::kAny, "kembarctl drill run{log}"),
    Row(kNotReady, "not-ready", kWarning, Layer::kUpkeep)
        .Says(MsgPattern("{} is not ready to take over: {}"), {Field::kSite, Field::kReason})
        .SaysInPublic(MsgPattern("{} is not ready to take over"))
        .Means(MsgPattern(
            "That site lacks something that it needs to run the office. On a bad day, the "
            "takeover would stop there."))
        .Steps({Do(MsgPattern("do what the hint of this command says, and then type it again"),
                   At::kSite, "kembarctl takeover --dry-run{log}")}),
    Row(kArchiveDamaged, "archive-damaged", kCritical, Layer::kUpkeep, kArchive)
        .Says(MsgPattern("the archive {} cannot be trusted: {}"), {Field::kName, Field::kReason})
        .Means(MsgPattern(
            "The third copy may not bring everything back. The two sites are not affected."))
        .Step(MsgPattern("on the server that writes it, this says what to do"), At::kAny,
              "kembarctl archive run"),
    Row(kArchiveFails, "archive-fails", kWarning, Layer::kUpkeep, kArchive)
        .Says(MsgPattern("the archive {} cannot be written: {}"), {Field::kName, Field::kReason})
        .Means(kMeaningOfArchiveFails)
        .Step(MsgPattern("remove the cause; then, on the server that writes it"), At::kAny,
              "kembarctl archive run"),
    Row(kArchiveLocksExpire, "archive-locks-end", kCritical, Layer::kUpkeep, kArchive)
        .Says(
            MsgPattern("the locks of the archive {} were not renewed, and the first expires in {} "
                       "{day|days}"),
            {Field::kName, Field::kNumber})
        .Means(MsgPattern(
            "When a lock expires, whoever has the key of the bucket can delete that part "
            "of the third copy."))
        .Step(MsgPattern("on the server that writes it"), At::kAny, "kembarctl archive run"),
    Row(kArchiveLate, "archive-late", kWarning, Layer::kUpkeep, kArchive)
        .Says(MsgPattern("the archive {} is overdue: no run has finished for {} {hour|hours}"),
              {Field::kName, Field::kNumber})
        .Means(kMeaningOfArchiveFails)
        .Steps({Do(MsgPattern("on the server that writes it, start its timer"), At::kAny,
                   "systemctl enable --now kembar-archive.timer"),
                {MsgPattern("the archive has ended for good"), MsgPattern("give it up there"),
                 At::kAny, "kembarctl archive give-up"}}),
    Row(kErasurePending, "release-pending", kWarning, Layer::kUpkeep)
        .Says(MsgPattern("release {} would delete contents of documents for good: {}"),
              {Field::kName, Field::kDetails})
        .Means(MsgPattern(
            "Somebody has ordered that old or deleted files go for good. Nothing goes "
            "until a person of each site has signed and the wait has passed. Until then, "
            "one person can cancel."))
        .Steps({Do(MsgPattern("see what it deletes"), At::kAny, "kembarctl release list{log}"),
                {MsgPattern("that is not wanted"), MsgPattern("cancel it"), At::kAny,
                 "kembarctl release cancel {name}{log}"}}),
    Row(kStandbySilent, "standby-silent", kWarning, Layer::kUpkeep)
        .Says(MsgPattern("the warm standby {} has stopped reporting"), {Field::kName})
        .Means(kMeaningOfStandbySilent)
        .Is(trait::kLinkLag | trait::kPublic)
        .Steps({Do(MsgPattern("start the agent of that warm standby"), At::kAny,
                   "systemctl restart kembar-agent"),
                {MsgPattern("it has ended for good"), MsgPattern("retire it"), At::kAny,
                 "kembarctl source retire {name}{log}"}}),
    Row(kStandbyStopped, "sink-stopped", kCritical, Layer::kUpkeep)
        .Says(MsgPattern("updates of the warm standby have stopped: {}"), {Field::kReason})
        .Means(kMeaningOfStandbySilent)
        .Step(MsgPattern("do what the message says, then restart the agent"), At::kSite,
              "systemctl restart kembar-agent"),
    Row(kStandbyFails, "sink-fails", kWarning, Layer::kUpkeep)
        .Says(MsgPattern("filling the warm standby fails and is tried again: {}"), {Field::kReason})
        .Means(kMeaningOfStandbySilent)
        .Step(MsgPattern("find the fault at that site"), At::kSite, kTypeDoctor),
    Row(kStandbyFarBehind, "standby-far-behind", kCritical, Layer::kUpkeep)
        .Says(MsgPattern("the warm standby is behind the log by {} s"), {Field::kNumber})
        .Means(kMeaningOfStandbySilent)
        .Step(MsgPattern("find the fault at that site"), At::kSite, kTypeDoctor),
    Row(kStandbyBehind, "standby-behind", kWarning, Layer::kUpkeep)
        .Says(MsgPattern("the warm standby is behind the log by {} s"), {Field::kNumber})
        .Means(kMeaningOfStandbySilent)
        .Step(MsgPattern("wait; if it gets no further, find the fault on that server"), At::kSite,
              kTypeDoctor),
    Row(kStandbyFilling, "standby-filling", kWarning, Layer::kUpkeep)
        .Says(MsgPattern("the warm standby is not filled yet"))
        .Means(kMeaningOfStandbySilent)
        .Step(MsgPattern("wait; if it gets no further, find the fault on that server"), At::kSite,
              kTypeDoctor),
    Row(kStandbyEmpty, "standby-empty", kCritical, Layer::kUpkeep)
        .Says(MsgPattern("the warm standby was never filled"))
        .Means(kMeaningOfStandbySilent)
        .Step(MsgPattern("find the fault at that site"), At::kSite, kTypeDoctor),
    Row(kStandbyHeld, "standby-held", kCritical, Layer::kUpkeep)
        .Says(
            MsgPattern("{} {deletion is|deletions are} held back in the warm standby, because very "
                       "many files were deleted at once"),
            {Field::kNumber})
        .Means(kMeaningOfStandbyHeld)
        .Steps({{MsgPattern("the deletions are right"),
                 MsgPattern("confirm them, in the warm standby's directory"), At::kAny,
                 "touch .kembar-confirm-deletions"}}),
    Row(kStandbyAtLastGood, "standby-at-last-good", kWarning, Layer::kUpkeep, kMuchLost)
        .Says(MsgPattern(
                  "the warm standby stays at the last good recovery point, record {}, because an "
                  "incident is open"),
              {Field::kNumber})
        .Means(kMeaningOfStandbyHeld)
        .Step(MsgPattern("see what is wrong"), At::kSite, "kembarctl incident list{log}"),
    Row(kSourceQuiet, "source-quiet", kWarning, Layer::kUpkeep)
        .Says(MsgPattern("the log's newest transaction is {} s old"), {Field::kNumber})
        .Means(
            MsgPattern("The warm standby has all that the log has, but the log has had nothing new "
                       "for a while."))
        .AsNote()
        .Step(MsgPattern("is the source still captured?")),
    Row(kStandbyIncomplete, "standby-incomplete", kWarning, Layer::kUpkeep)
        .Says(MsgPattern(
                  "{} {file|files} of the warm standby {is|are} not as in the log, such as {}"),
              {Field::kNumber, Field::kDetails})
        .SaysInPublic(MsgPattern("{} {file|files} of the warm standby {is|are} not as in the log"))
        .Means(kMeaningOfStandbySilent)
        .Step(
            MsgPattern("wait, because the site fetches what it lacks; if it lasts, check the data"),
            At::kSite, "kembarctl verify{log}"),
    Row(kStandbyLeftOut, "standby-left-out", kWarning, Layer::kUpkeep)
        .Says(MsgPattern(
                  "the warm standby lacks {} {part|parts} that its server refused, such as {}"),
              {Field::kNumber, Field::kDetails})
        .Means(kMeaningOfStandbySilent)
        .Step(MsgPattern(
                  "remove the cause there; then let the agent fill a new, empty database. This "
                  "tells more"),
              At::kSite, kReadAgentJournal),
};

}  // namespace

std::span<const Row> UpkeepRows() { return kUpkeepRows; }

}  // namespace kembar::condition_table
