// SPDX-License-Identifier: Apache-2.0
// conditions_node.cc — the words for what a node sees of itself; see condition_table.h.
#include "replicator/health/condition_table.h"
#include "replicator/health/renewal.h"

namespace kembar::condition_table {
namespace {

constexpr Words kFindWhatGrows = Words(
    "see what takes the room: kembarctl space --at SITE. Enlarge the disk, or order a new one");

constexpr ConditionInfo kNodeRows[] = {
    Row(kStoreClosed, "store-closed", kCritical, 9,
        Words("nothing is stored here any more, because a write has failed: {}"),
        Words("check the disk, then restart kembard: systemctl restart kembard"), kUnhealthy),
    Row(kStatusUnreadable, "status-unreadable", kCritical, 9,
        Words("this server cannot read its own state: {}"),
        Words("check the disk, and read: journalctl -u kembard"), kUnhealthy),
    Row(kFilesDamaged, "files-damaged", kCritical, 9,
        Words("the disk has damaged files of this server: {}"),
        Words("do not stop kembard; if the alarm lasts, see the runbook, \"A disk with errors\". "
              "This tells more"))
        .Then(kReadNodeJournal),
    Row(kScrubOverdue, "scrub-overdue", kWarning, 9,
        Words(
            "some data was not read from the disk for {} {hour|hours}, so damage may be unnoticed"),
        Words("leave kembard running; if it lasts, the disk is too slow for node.scrub_every_s. "
              "This tells more"))
        .Then(kReadNodeJournal),
    Row(kDiskFull, "disk-full", kCritical, 4,
        Words("the disk is full, and only what frees room is stored here: {} MiB are free, {} MiB "
              "are needed"),
        kMakeRoom, kUnhealthy),
    Row(kDocumentsRefused, "documents-refused", kCritical, 4,
        Words("the disk is nearly full, and no new documents are stored here: {} MiB are free"),
        kMakeRoom, kUnhealthy),
    Row(kDiskFillsSoon, "disk-fills-soon", kWarning, 4,
        Words("the disk will be full in {} {day|days}"), kFindWhatGrows),
    Row(kDiskNearlyUsed, "disk-nearly-full", kWarning, 4,
        Words("{} % of the disk are used, and {} MiB are free"), kFindWhatGrows),
    AsNote(Row(kDiskMostlyUsed, "disk-mostly-used", kWarning, 4,
               Words("{} % of the disk are used, mostly by other programs"), kFindWhatGrows)),
    Row(kFewInodes, "few-inodes", kWarning, 4,
        Words("the disk runs out of inodes: only {} more files can be made on it"),
        Words("find the folder with very many files: du --inodes -x / | sort -n | tail. Never "
              "delete anything in Kembar's own folder")),
    Row(kBucketAway, "bucket-away", kCritical, 0,
        Words("the bucket cannot be used, so the documents in it cannot be read: {}"),
        Words("check the S3 server; kembard keeps trying. If you correct [blobs] or the secret "
              "key, restart kembard. This tells more"))
        .Then(kTypeDoctor),
    Row(kDocumentsWait, "documents-wait", kCritical, 0,
        Words("new documents wait, because the local room of {} MiB is full and the bucket takes "
              "nothing: {}"),
        Words("bring the S3 server back, or raise blobs.local_room; records are stored as usual. "
              "This tells more"))
        .Then(kTypeDoctor),
    Row(kNotErased, "not-erased", kWarning, 0,
        Words("documents that were removed are still in the bucket: {}"),
        Words("let the access key erase them; kembard keeps trying, and stores new documents as "
              "usual. This tells more"))
        .Then(kReadNodeJournal),
    Row(kStopping, "stopping", kWarning, 0, Words("kembard is stopping"),
        Words("start it again when its work is done"), kUnhealthy)
        .Then("systemctl start kembard"),
    Row(kNoConnections, "no-connections", kCritical, 0,
        Words("too many connections or files are open, and no new client is taken"),
        Words("see who holds the connections: ss -tn; block him, or raise limits.connections"),
        kUnhealthy),
    Row(kNoThreads, "no-threads", kCritical, 0,
        Words("too many calls are under way, and new ones are refused"),
        Words("see who calls: journalctl -u kembard; take his rights away in access.toml"),
        kUnhealthy),
    Row(kLinkRefused, "link-refused", kCritical, 8, Words("the link with {} is refused: {}"),
        Words("call that site; find out which server has an old or a copied data folder, and "
              "rebuild that one")),
    Row(kDiskNotMounted, "disk-not-mounted", kCritical, 8,
        Words("the disk {} is not mounted, so this site stores its data on another disk"),
        Words("type systemctl stop kembard, mount the disk, and start kembard; it goes on with "
              "that disk")),
    Row(kBeganEmpty, "began-empty", kWarning, 8,
        Words("this site had data before, but found {} empty and fetches everything again"),
        Words("if its disk is not mounted: stop kembard, mount the disk, and start kembard. If the "
              "disk is new: kembarctl acknowledge")),
    Row(kVersionsDiffer, "versions-differ", kCritical, 0,
        Words("the versions cannot work together: {}"),
        Words("call the site with the older one, and have it upgraded, as docs/more/upgrade.md "
              "says. No data is lost meanwhile")),
    Row(kClocksFarApart, "clocks-far-apart", kCritical, 0,
        Words("the clock here and the clock of {} differ by {} s"),
        Words("correct the wrong clock at once: timedatectl set-ntp true")),
    Row(kClocksApart, "clocks-apart", kWarning, 0,
        Words("the clock here and the clock of {} differ by {} s"),
        Words("keep both clocks synchronized: timedatectl set-ntp true")),
    Row(kCertificateEnds, "certificate-ends", kCritical, 13,
        Words("its certificate ends in {} {day|days}, and nobody will connect with it any more"),
        kRenewSite),
    Row(kCertificateEndsSoon, "certificate-ends-soon", kWarning, 13,
        Words("its certificate ends in {} {day|days}"), kRenewSite),
    Row(kRenewNow, "renew-now", kCritical, 13,
        Words("these certificates are of no use from {} on: {}"), kRenewSite),
    Row(kRenewSoon, "renew-soon", kWarning, 13,
        Words("these certificates must be renewed before {}: {}"), kRenewSite),
    Row(kAuthorityEnds, "authority-ends", kCritical, 13,
        Words("no certificate of the authority of {} is accepted here from {} on"),
        kRenewAuthority),
    Row(kAuthorityEndsSoon, "authority-ends-soon", kWarning, 13,
        Words("the certificate of the authority of {} must be renewed here before {}"),
        kRenewAuthority),
    Row(kAccessUnreadable, "access-unreadable", kCritical, 13,
        Words("access.toml cannot be read, so rights that were to be removed are still valid: {}"),
        Words("correct the file; it takes effect at once. This tells more"))
        .Then(kTypeDoctor),
    Row(kAccessMistaken, "access-mistaken", kCritical, 13,
        Words("an entry of access.toml has no effect, so somebody may keep his rights: {}"),
        Words("correct the file; it takes effect at once. This tells more"))
        .Then(kTypeDoctor),
    Row(kRevocationUnreadable, "revocation-unreadable", kCritical, 13,
        Words("a stolen certificate may still be valid: {}"),
        Words("write the line as kembar-certificates revoke has printed it; it counts at once")),
    Row(kConfigMistaken, "config-mistaken", kWarning, 0,
        Words("a line of the configuration has no effect: {}"),
        Words("correct the line, and restart kembard"))
        .Then("systemctl restart kembard"),
    Row(kPageFault, "page-fault", kWarning, 0, Words("the committee's page has a fault: {}"),
        Words("correct [page] in kembard.toml, or its certificate; then"))
        .Then("systemctl reload kembard"),
    Row(kHookFailed, "hook-failed", kWarning, 0,
        Words("the program {} could not be notified of a change: {}"),
        Words(
            "do its work by hand, and repair it; it is called again every minute. This tells more"))
        .Then(kReadNodeJournal),
    Row(kNotifySilent, "notify-silent", kWarning, 0,
        Words("kembar-notify does not run, so nobody gets messages from this site"),
        Words("on that server: systemctl enable --now kembar-notify.timer")),
    Acceptable(Row(kNoNotifier, "no-notifier", kWarning, 0,
                   Words("{} can tell nobody of an alarm, because it has no notify.toml"),
                   Words("on that server, copy /etc/kembar/notify.draft.toml to notify.toml, and "
                         "enter the receivers. If other monitoring watches it: kembarctl "
                         "acknowledge SITE --id no-notifier"))),
    Row(kUndelivered, "undelivered", kWarning, 0, Words("an alarm did not reach everybody: {}"),
        Words("tell those people yourself, check /etc/kembar/notify.toml, and try it"))
        .Then("runuser -u kembar -- kembar-notify --test"),
};

}  // namespace

std::span<const ConditionInfo> NodeRows() { return kNodeRows; }

}  // namespace kembar::condition_table
