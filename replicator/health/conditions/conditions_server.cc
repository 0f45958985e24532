// SPDX-License-Identifier: Apache-2.0
// conditions_server.cc — the rows about a server's disks and clock, its node, and its certificates;
// see condition_table.h.
#include "replicator/health/conditions/condition_table.h"

namespace kembar::condition_table {
namespace {

// Rows are still stored, and that can last for weeks.
constexpr Effects kUploadsWait = {0, {kNotHeld, kSourceStale, kCanaryOld}, {Cause::kNoSpace}};
constexpr Effects kLogIsFull = {
    kLogTakesNothing.traits, kLogTakesNothing.conditions, {Cause::kNoSpace}};
constexpr FixedList<StepRow, 7> kEnlargeInTime = {
    Do(MsgPattern("see what uses the disk space"), At::kSite, kShowSpace),
    Do(MsgPattern("enlarge the disk or the quota in time"), At::kSite)};
constexpr FixedList<StepRow, 7> kHaveDiskChecked = {
    Do(MsgPattern("have that disk checked, and find out whether somebody has deleted files there"),
       At::kSite),
    EndIf(MsgPattern("the disk was checked"))};
constexpr StepRow kSetClockIfWrong = {MsgPattern("the clock in {} is wrong"),
                                      MsgPattern("let it follow a time server"), At::kOther,
                                      "timedatectl set-ntp true"};
constexpr FixedList<StepRow, 7> kUseSameVersion = {
    Do(MsgPattern("use the same version as the sites; yours is shown by"), At::kAny,
       "kembarctl --version")};
constexpr FixedList<StepRow, 7> kRenewCa = {
    Do(MsgPattern("at that institution, attach the disk with the CA key, and renew"), At::kAny,
       "kembar-certificates renew /DISK/authority.key"),
    Do(MsgPattern("bring its authority.pem to the other machines, as that command says"),
       At::kAny)};
constexpr MsgPattern kMeaningOfNoConnections = MsgPattern(
    "Clients have used up a limit of the node. The agent, the other site or an operator may be "
    "turned away.");
constexpr MsgPattern kMeaningOfDiskNotMounted = MsgPattern(
    "The node has found an empty folder where its data was. Either the disk is new, or it is not "
    "mounted. A disk that is not mounted still has the data.");
constexpr MsgPattern kMeaningOfClocksFarApart = MsgPattern(
    "One of the two clocks is wrong. The data is still copied, but the times in statements and "
    "proofs can be wrong. A very wrong clock makes certificates fail.");
constexpr MsgPattern kMeaningOfCertificateEnds = MsgPattern(
    "The sites, the agent and the operators know each other by certificates. From the day on which "
    "one expires, its owner is refused. If that is a site or the agent, nothing is copied.");
constexpr MsgPattern kMeaningOfCaExpires = MsgPattern(
    "A certificate authority (CA) signs all certificates of one institution. When it expires, they "
    "all fail at once. The renewed CA certificate must be brought to both sites.");
constexpr MsgPattern kMeaningOfAccessUnreadable = MsgPattern(
    "A change of rights has not taken effect. Somebody who was to be shut out may still get in.");
constexpr MsgPattern kMeaningOfDataDamaged = MsgPattern(
    "One copy of this data is bad. The site with the damage fetches it again from the other one. "
    "Until then, there is one good copy at most.");
constexpr MsgPattern kMeaningOfDiskRepaired = MsgPattern(
    "The disk has lost or changed data. A disk that has done so once often does it again.");
constexpr MsgPattern kMeaningOfStateUnknown = MsgPattern(
    "A site has given an answer that this kembarctl does not know. That site probably has a newer "
    "version.");

constexpr Row kServerRows[] = {
    Row(kStoreClosed, "store-closed", kCritical, Layer::kServer, kDiskErrors)
        .Says(MsgPattern("nothing is stored here any more, because a write has failed: {}"),
              {Field::kReason})
        .Means(
            MsgPattern("A write to the disk has failed, so nobody knows what that write has left "
                       "there. The node stops, to keep what it has. No acknowledged data is lost."))
        .Is(trait::kUnhealthy)
        .Steps({Do(MsgPattern("check the disk, and restart the node"), At::kSite, kRestartNode)}),
    Row(kStatusUnreadable, "status-unreadable", kCritical, Layer::kServer, kDiskErrors)
        .Says(MsgPattern("this server cannot read its own state: {}"), {Field::kReason})
        .Means(MsgPattern("The node could not read its own state from the disk. So it cannot say "
                          "whether the data is safe."))
        .Is(trait::kUnhealthy)
        .Steps({Do(MsgPattern("check the disk, and read why"), At::kSite, kReadNodeJournal)}),
    Row(kBeganEmpty, "began-empty", kWarning, Layer::kServer, kWrongDirectory)
        .Says(MsgPattern(
                  "this site had data before, but found {} empty and fetches everything again"),
              {Field::kName})
        .Means(kMeaningOfDiskNotMounted)
        .Steps({{MsgPattern("its disk is not mounted"), MsgPattern("stop the node"), At::kSite,
                 "systemctl stop kembard"},
                {MsgPattern("its disk is not mounted"),
                 MsgPattern("mount its disk, and start the node"), At::kSite,
                 "systemctl start kembard"},
                EndIf(MsgPattern("the disk is new"))}),
    Row(kDiskFull, "disk-full", kCritical, Layer::kServer, kFullDisk)
        .Says(MsgPattern(
                  "the disk is full, and only what frees space is stored here: {} MiB are free, "
                  "{} MiB are needed"),
              {Field::kNumber, Field::kNumber})
        .SaysOf(Cause::kNoInodes,
                MsgPattern("the disk has run out of inodes, and only what frees space is stored "
                           "here, although {} MiB are free and only {} MiB are needed"))
        .Means(MsgPattern(
            "This site stores only the deletions of files and the steps of an erasure, so "
            "new data of SPSE gets no second copy. What is stored stays intact. The site "
            "resumes automatically when there is free space. The alarm comes when less "
            "than disk_reserve is free, or fewer than 64 inodes."))
        .Is(trait::kUnhealthy)
        .Explains(kLogIsFull)
        .Steps(kFreeUpSpace),
    Row(kNoSpace, "no-room", kCritical, Layer::kServer, kFullDisk)
        .Says(MsgPattern("{} has no disk space for new records: {}"),
              {Field::kSite, Field::kReason})
        .Means(
            MsgPattern("The site accepts only what frees disk space, so new data of SPSE gets no "
                       "second copy. What is stored stays intact. The site resumes automatically "
                       "when there is free space."))
        .Explains(kLogIsFull)
        .Steps(kFreeUpSpace),
    Row(kDocumentsRefused, "documents-refused", kCritical, Layer::kServer, kFullDisk)
        .Says(MsgPattern(
                  "the disk is nearly full, and no new documents are stored here: {} MiB are free"),
              {Field::kNumber})
        .Means(
            MsgPattern("The remaining disk space is reserved for database changes. New uploads get "
                       "no second copy until space is free again. The alarm comes when they would "
                       "leave less than twice disk_reserve free."))
        .Is(trait::kUnhealthy)
        .Explains(kUploadsWait)
        .Steps(kFreeUpSpace),
    Row(kQuotaFull, "quota-full", kCritical, Layer::kServer, kFullDisk)
        .Says(MsgPattern(
                  "the log has used its quota of {} MiB, and no new documents are stored here"),
              {Field::kNumber})
        .Means(MsgPattern(
            "This office has used its share of this site's disk. New uploads get no "
            "second copy until space is free again. Rows are still stored for some time."))
        .Explains(kUploadsWait)
        .Steps(kFreeUpSpace),
    Row(kDiskFillsSoon, "disk-fills-soon", kWarning, Layer::kServer, kFullDisk)
        .Says(MsgPattern("the disk will be full in {} {day|days}"), {Field::kNumber})
        .Means(MsgPattern(
            "This is a forecast from the growth of the disk. Everything is still stored. "
            "The alarm comes 60 days before the disk is full."))
        .Is(trait::kPublic)
        .Steps(kEnlargeInTime),
    Row(kDiskNearlyUsed, "disk-nearly-full", kWarning, Layer::kServer, kFullDisk)
        .Says(MsgPattern("{} % of the disk are used, and {} MiB are free"),
              {Field::kNumber, Field::kNumber})
        .Means(
            MsgPattern("Everything is still stored. But one large upload or dump could use up the "
                       "rest of the disk. The alarm comes when 90 % of the disk are used."))
        .Is(trait::kPublic)
        .Steps(kEnlargeInTime),
    Row(kDiskMostlyUsed, "disk-mostly-used", kWarning, Layer::kServer, kFullDisk)
        .Says(MsgPattern("{} % of the disk are used, mostly by other programs"), {Field::kNumber})
        .Means(MsgPattern(
            "Kembar has enough disk space for now. An alarm comes when free space runs low. "
            "That is less than Kembar stores, or less than eight times disk_reserve."))
        .AsNote()
        .Steps(kEnlargeInTime),
    Row(kQuotaNear, "quota-near", kWarning, Layer::kServer, kFullDisk)
        .Says(MsgPattern("the log has used {} % of its quota of {} MiB"),
              {Field::kNumber, Field::kNumber})
        .Means(
            MsgPattern("This site gives each office a fixed share of its disk, and this office has "
                       "used most of it. The alarm comes at 80 %."))
        .Steps(kEnlargeInTime),
    Row(kFewInodes, "few-inodes", kWarning, Layer::kServer, kFullDisk)
        .Says(MsgPattern("the disk runs out of inodes: only {} more files can be made on it"),
              {Field::kNumber})
        .Means(MsgPattern(
            "Each file on a disk needs an inode. When none is left, nothing can be stored "
            "there, although bytes are free. The alarm comes 60 days before that, or when "
            "90 % are used and fewer than 100,000 are free."))
        .Steps(kFreeUpInodes),
    Row(kFilesDamaged, "files-damaged", kCritical, Layer::kServer, kDiskErrors)
        .Says(MsgPattern("the disk has damaged files of this server: {}"), {Field::kReason})
        .Means(MsgPattern(
            "Some of Kembar's own files fail their checks. The node repairs them while it "
            "runs, with data from the other site. After a stop, it may not start again."))
        .Step(MsgPattern("do not stop kembard; if the alarm lasts, see the runbook, \"A disk with "
                         "errors\". This tells more"),
              At::kSite, kReadNodeJournal),
    Row(kDataDamaged, "data-damaged", kCritical, Layer::kServer, kDiskErrors)
        .Says(MsgPattern("the disk has damaged {} {record|records} and {} {document|documents}; "
                         "packages: {}"),
              {Field::kNumber, Field::kNumber, Field::kExamples})
        .Means(kMeaningOfDataDamaged)
        .Step(MsgPattern(
            "call the other site, which must keep running: the data is fetched from there. "
            "Delete nothing")),
    Row(kPeerDamaged, "peer-damaged", kCritical, Layer::kServer, kDiskErrors)
        .Says(MsgPattern(
                  "the disk of {} has damaged {} {record|records} and {} {document|documents}; "
                  "packages: {}"),
              {Field::kSite, Field::kNumber, Field::kNumber, Field::kExamples})
        .Means(kMeaningOfDataDamaged)
        .Step(MsgPattern(
                  "keep this site running, because it may have the last good copy; call that site"),
              At::kAny),
    Row(kEndLost, "end-lost", kCritical, Layer::kServer, kDiskErrors)
        .Says(
            MsgPattern(
                "this disk has lost its newest writes, and records after record {} may be missing"),
            {Field::kNumber})
        .Means(MsgPattern(
            "The disk had confirmed writes that it does not have now. The other site may "
            "hold the only copy of them."))
        .Step(MsgPattern("call the other site, which sends them again when it is connected; never "
                         "delete files named *.log here")),
    Row(kDiskRepaired, "disk-repaired", kWarning, Layer::kServer, kDiskErrors)
        .Says(MsgPattern(
                  "the disk had damaged or missing data, which was repaired (repairs so far: {})"),
              {Field::kNumber})
        .Means(kMeaningOfDiskRepaired)
        .Steps(kHaveDiskChecked),
    Row(kEndWasLost, "end-was-lost", kWarning, Layer::kServer, kDiskErrors)
        .Says(MsgPattern("this disk once lost its newest writes, after record {}"),
              {Field::kNumber})
        .Means(kMeaningOfDiskRepaired)
        .Steps(kHaveDiskChecked),
    Row(kScrubOverdue, "scrub-overdue", kWarning, Layer::kServer, kDiskErrors)
        .Says(
            MsgPattern("some data was not read from the disk for {} {hour|hours}, so damage may be "
                       "unnoticed"),
            {Field::kNumber})
        .Means(
            MsgPattern("Each site reads all its data again once a week, to find damage while the "
                       "other copy is still good. This reading is late. No damage is known."))
        .Step(MsgPattern("leave kembard running; if it lasts, the disk is too slow for "
                         "node.scrub_every_s. This tells more"),
              At::kSite, kReadNodeJournal),
    Row(kBucketAway, "bucket-away", kCritical, Layer::kServer)
        .Says(MsgPattern("the bucket cannot be used, so the documents in it cannot be read: {}"),
              {Field::kReason})
        .Means(MsgPattern(
            "This hub keeps the contents of files in an S3 bucket, and cannot reach them. "
            "A restore of these files must wait, or use the office's own site."))
        .Step(MsgPattern("check the S3 server; kembard keeps trying. If you correct [blobs] or the "
                         "secret key, restart kembard. This tells more"),
              At::kSite, kTypeDoctor),
    Row(kNotErased, "not-erased", kWarning, Layer::kServer)
        .Says(MsgPattern("documents that were removed are still in the bucket: {}"),
              {Field::kReason})
        .Means(MsgPattern(
            "The bucket refuses to erase contents that the hub does not need. They still use "
            "storage space, and whoever has the bucket can read them. No data is at risk."))
        .Step(MsgPattern(
                  "let the access key erase them; kembard keeps trying, and stores new documents "
                  "as usual. This tells more"),
              At::kSite, kReadNodeJournal),
    Row(kDocumentsWait, "documents-wait", kCritical, Layer::kServer)
        .Says(MsgPattern("new documents wait, because the local storage of {} MiB is full and the "
                         "bucket takes nothing: {}"),
              {Field::kNumber, Field::kReason})
        .Means(MsgPattern(
            "The hub has no disk space left for files that the bucket has not taken. New "
            "uploads of its offices get no second copy meanwhile."))
        .Step(
            MsgPattern("bring the S3 server back, or raise blobs.local_room; records are stored as "
                       "usual. This tells more"),
            At::kSite, kTypeDoctor),
    Row(kClocksFarApart, "clocks-far-apart", kCritical, Layer::kServer)
        .Says(MsgPattern("the clock here and the clock of {} differ by {} s"),
              {Field::kSite, Field::kNumber})
        .Means(kMeaningOfClocksFarApart)
        .Steps({kSetClockIfWrong, kSetClockIfWrong.Swapped()}),
    Row(kClocksApart, "clocks-apart", kWarning, Layer::kServer)
        .Says(MsgPattern("the clock here and the clock of {} differ by {} s"),
              {Field::kSite, Field::kNumber})
        .Means(kMeaningOfClocksFarApart)
        .Steps({kSetClockIfWrong, kSetClockIfWrong.Swapped()}),
    Row(kStopping, "stopping", kWarning, Layer::kNode)
        .Says(MsgPattern("kembard is stopping"))
        .Means(MsgPattern(
            "Somebody has told the node to stop. It finishes its last write, and loses nothing."))
        .Is(trait::kOfRestart | trait::kUnhealthy)
        .Step(MsgPattern("start it again when its work is done"), At::kSite,
              "systemctl start kembard"),
    Row(kNoConnections, "no-connections", kCritical, Layer::kNode)
        .Says(MsgPattern("too many connections or files are open, and no new client is taken"))
        .Means(kMeaningOfNoConnections)
        .Is(trait::kUnhealthy)
        .Steps({Do(MsgPattern("see who holds the connections"), At::kSite, "ss -tn"),
                Do(MsgPattern("block that client, or raise limits.connections"), At::kSite)}),
    Row(kNoThreads, "no-threads", kCritical, Layer::kNode)
        .Says(MsgPattern("too many calls are under way, and new ones are refused"))
        .Means(kMeaningOfNoConnections)
        .Is(trait::kUnhealthy)
        .Steps({Do(MsgPattern("see who calls"), At::kSite, kReadNodeJournal),
                Do(MsgPattern("take the rights of that client away in access.toml"), At::kSite)}),
    Row(kConfigMistaken, "config-mistaken", kWarning, Layer::kNode)
        .Says(MsgPattern("a line of the configuration has no effect: {}"), {Field::kReason})
        .Means(MsgPattern(
            "A line of kembard.toml is well formed, but can never apply. If it names a peer's "
            "institution, that peer is refused. The node ignores any other such line."))
        .Step(MsgPattern("correct the line, and restart kembard"), At::kSite,
              "systemctl restart kembard"),
    Row(kIndexBuilding, "index-building", kWarning, Layer::kNode)
        .Says(MsgPattern("site {} is making the index of this log, and has read {} of {} records"),
              {Field::kSite, Field::kNumber, Field::kNumber})
        .Means(MsgPattern(
            "A site makes its index again after an upgrade, a crash or damage. Until then nothing "
            "can be restored from it. A mirror still stores new data, but a primary takes none."))
        .Is(trait::kOfRestart)
        .Explains({0, {kNotHeld}})
        .Step(MsgPattern("wait. Small logs come first, and a restart does not make it faster. This "
                         "tells more"),
              At::kSite, kReadNodeJournal),
    Row(kPacksUnread, "packs-unread", kWarning, Layer::kNode)
        .Says(MsgPattern(
                  "site {} is finding out which documents it holds, and has done {} % of that"),
              {Field::kSite, Field::kNumber})
        .Means(
            MsgPattern("A site has its documents, but has lost the list of them. Until it has made "
                       "that list again, it calls no package with documents complete."))
        .Is(trait::kOfRestart)
        .Explains({0, {kNotHeld}})
        .Step(MsgPattern("wait. Small logs come first, and a restart does not make it faster. This "
                         "tells more"),
              At::kSite, kReadNodeJournal),
    Row(kVersionsDiffer, "versions-differ", kCritical, Layer::kNode)
        .Says(MsgPattern("the versions cannot work together: {}"), {Field::kDetails})
        .Means(MsgPattern(
            "The two programs have no protocol in common, so they exchange nothing. Each "
            "keeps what it has."))
        .Is(trait::kRefusal)
        .Explains({trait::kSiteSilent})
        .Step(MsgPattern("call the site with the older one, and have it upgraded, as "
                         "docs/more/upgrade.md says. No data is lost meanwhile")),
    Row(kStateUnknown, "state-unknown", kUnknown, Layer::kNode)
        .Says(MsgPattern("the state of the log is not known"))
        .Means(kMeaningOfStateUnknown)
        .Is(trait::kOfKembarctl)
        .Steps(kUseSameVersion),
    Row(kModeUnknown, "mode-unknown", kUnknown, Layer::kNode)
        .Says(MsgPattern("the protection mode is not known"))
        .Means(kMeaningOfStateUnknown)
        .Is(trait::kOfKembarctl)
        .Steps(kUseSameVersion),
    Row(kSigningFails, "signing-fails", kWarning, Layer::kNode)
        .Says(MsgPattern("this site cannot sign new records: {}"), {Field::kReason})
        .Means(kMeaningOfSigningFails)
        .Steps({Do(MsgPattern("check the disk of this site"), At::kSite),
                EndIf(MsgPattern("the log lacks signed records"))}),
    Row(kCertificateRefused, "certificate-refused", kCritical, Layer::kCertificates)
        .Says(MsgPattern(
                  "{} cannot be asked, because its certificate has expired or is not trusted here"),
              {Field::kSite})
        .Means(kMeaningOfCertificateRefused)
        .Is(trait::kOfKembarctl | trait::kRefusal)
        .Explains({trait::kSiteSilent})
        .Steps({StepRow{MsgPattern("the clock in {} is wrong"),
                        MsgPattern("let it follow a time server"), At::kOther,
                        "timedatectl set-ntp true"}
                    .Swapped(),
                {MsgPattern("its certificate has expired"),
                 MsgPattern("attach the disk with the offline key, and renew"), At::kSite,
                 "kembar-certificates renew /DISK/authority.key", kCertificates},
                {MsgPattern("the server is new"), MsgPattern("invite it at the other site"),
                 At::kAny, "kembarctl invite {site}"},
                {MsgPattern("none of this is so"), kFindFault, At::kSite, kTypeDoctor}}),
    Row(kCertificateExpires, "certificate-ends", kCritical, Layer::kCertificates, kCertificates)
        .Says(MsgPattern(
                  "its certificate expires in {} {day|days}, and then nobody can connect to it"),
              {Field::kNumber})
        .Means(kMeaningOfCertificateEnds)
        .Steps({kRenew, kReplaceCa}),
    Row(kCertificateExpiresSoon, "certificate-ends-soon", kWarning, Layer::kCertificates,
        kCertificates)
        .Says(MsgPattern("its certificate expires in {} {day|days}"), {Field::kNumber})
        .Means(kMeaningOfCertificateEnds)
        .Steps({kRenew, kReplaceCa}),
    Row(kOwnCertificateExpires, "own-certificate-ends", kWarning, Layer::kCertificates)
        .Says(MsgPattern(
                  "your own certificate expires in {} {day|days}, and then no command will work"),
              {Field::kNumber})
        .Means(kMeaningOfCertificateEnds)
        .Is(trait::kOfKembarctl)
        .Steps({kRenew, kReplaceCa}),
    Row(kRenewNow, "renew-now", kCritical, Layer::kCertificates, kCertificates)
        .Says(MsgPattern("these certificates are of no use from {} on: {}"),
              {Field::kDate, Field::kExamples})
        .Means(kMeaningOfCertificateEnds)
        .Steps({kRenew, kReplaceCa}),
    Row(kRenewSoon, "renew-soon", kWarning, Layer::kCertificates, kCertificates)
        .Says(MsgPattern("these certificates must be renewed before {}: {}"),
              {Field::kDate, Field::kExamples})
        .Means(kMeaningOfCertificateEnds)
        .Steps({kRenew, kReplaceCa}),
    Row(kCaExpires, "authority-ends", kCritical, Layer::kCertificates, kCertificates)
        .Says(MsgPattern("no certificate from the CA of {} will be accepted here from {} on"),
              {Field::kName, Field::kDate})
        .Means(kMeaningOfCaExpires)
        .Steps(kRenewCa),
    Row(kCaExpiresSoon, "authority-ends-soon", kWarning, Layer::kCertificates, kCertificates)
        .Says(MsgPattern("the CA certificate of {} must be renewed here before {}"),
              {Field::kName, Field::kDate})
        .Means(kMeaningOfCaExpires)
        .Steps(kRenewCa),
    Row(kAccessUnreadable, "access-unreadable", kCritical, Layer::kCertificates, kCertificates)
        .Says(MsgPattern("access.toml cannot be read, so rights that were to be removed are still "
                         "valid: {}"),
              {Field::kReason})
        .Means(kMeaningOfAccessUnreadable)
        .Step(MsgPattern("correct the file; it takes effect at once. This tells more"), At::kSite,
              kTypeDoctor),
    Row(kAccessMistaken, "access-mistaken", kCritical, Layer::kCertificates, kCertificates)
        .Says(MsgPattern(
                  "an entry of access.toml has no effect, so somebody may keep his rights: {}"),
              {Field::kReason})
        .Means(kMeaningOfAccessUnreadable)
        .Step(MsgPattern("correct the file; it takes effect at once. This tells more"), At::kSite,
              kTypeDoctor),
    Row(kRevocationUnreadable, "revocation-unreadable", kCritical, Layer::kCertificates,
        kCertificates)
        .Says(MsgPattern("a stolen certificate may still be valid: {}"), {Field::kReason})
        .Means(kMeaningOfAccessUnreadable)
        .Step(MsgPattern(
            "write the line as kembar-certificates revoke has printed it; it counts at once")),
};

}  // namespace

std::span<const Row> ServerRows() { return kServerRows; }

}  // namespace kembar::condition_table
