// SPDX-License-Identifier: Apache-2.0
// conditions.cc — see conditions.h. The table comes first; it is the only place with these words.
#include "replicator/health/conditions.h"

#include <algorithm>
#include <iterator>
#include <nlohmann/json.hpp>
#include <utility>

#include "replicator/base/check.h"
#include "replicator/base/time.h"

namespace kembar {
namespace {

using enum Condition;

constexpr bool kUnhealthy = true;

constexpr ConditionInfo Critical(Condition condition, std::string_view id, Words sentence,
                                 Words advice, bool unhealthy = false) {
  return {id, sentence, advice, condition, Severity::kCritical, unhealthy};
}
constexpr ConditionInfo Warning(Condition condition, std::string_view id, Words sentence,
                                Words advice, bool unhealthy = false) {
  return {id, sentence, advice, condition, Severity::kWarning, unhealthy};
}
constexpr ConditionInfo Unknown(Condition condition, std::string_view id, Words sentence,
                                Words advice) {
  return {id, sentence, advice, condition, Severity::kUnknown};
}

constexpr ConditionInfo kTable[] = {
    // ---- What a node sees of itself ------------------------------------------------------------
    Critical(kStoreClosed, "store-closed",
             {"nothing is stored here any more, because a write has failed: {}",
              "tidak ada lagi yang disimpan di sini, karena penulisan gagal: {}"},
             {"check the disk, then restart kembard: systemctl restart kembard",
              "periksa disk, lalu jalankan ulang kembard: systemctl restart kembard"},
             kUnhealthy),
    Critical(kStatusUnreadable, "status-unreadable",
             {"this server cannot read its own state: {}",
              "server ini tidak dapat membaca keadaannya sendiri: {}"},
             {"check the disk, and read: journalctl -u kembard",
              "periksa disk, dan baca: journalctl -u kembard"},
             kUnhealthy),
    Critical(
        kDiskFull, "disk-full",
        {"the disk is full, and nothing new is stored here: {} MiB are free, {} MiB are needed",
         "disk penuh, dan tidak ada data baru yang disimpan di sini: tersisa {} MiB, perlu {} "
         "MiB"},
        {"make room on the disk or enlarge it; never delete anything in Kembar's own folder",
         "kosongkan atau perbesar disk; jangan menghapus apa pun di folder milik Kembar"},
        kUnhealthy),
    Critical(kDocumentsRefused, "documents-refused",
             {"the disk is nearly full, and no new documents are stored here: {} MiB are free",
              "disk hampir penuh, dan dokumen baru tidak disimpan di sini: tersisa {} MiB"},
             {"make room on the disk or enlarge it; never delete anything in Kembar's own folder",
              "kosongkan atau perbesar disk; jangan menghapus apa pun di folder milik Kembar"},
             kUnhealthy),
    Warning(kDiskFillsSoon, "disk-fills-soon",
            {"the disk will be full in {} days", "disk akan penuh dalam {} hari"},
            {"enlarge the disk, or order a new one", "perbesar disk, atau pesan yang baru"}),
    Warning(kStopping, "stopping", {"kembard is stopping", "kembard sedang berhenti"},
            {"start it again when its work is done", "jalankan lagi setelah pekerjaan selesai"},
            kUnhealthy),
    Critical(kNoConnections, "no-connections",
             {"too many connections or files are open, and no new client is taken",
              "terlalu banyak koneksi atau berkas yang terbuka, dan klien baru tidak diterima"},
             {"see who holds the connections: ss -tn; block him, or raise limits.connections",
              "lihat siapa yang memegang koneksi: ss -tn; blokir dia, atau naikkan "
              "limits.connections"},
             kUnhealthy),
    Critical(kNoThreads, "no-threads",
             {"too many calls are under way, and new ones are refused",
              "terlalu banyak panggilan yang sedang berjalan, dan panggilan baru ditolak"},
             {"see who calls: journalctl -u kembard; take his rights away in access.toml",
              "lihat siapa yang memanggil: journalctl -u kembard; cabut haknya di access.toml"},
             kUnhealthy),
    Critical(kLinkRefused, "link-refused",
             {"the link with {} is refused: {}", "hubungan dengan {} ditolak: {}"},
             {"find out which server has an old or a copied data folder, and rebuild that one",
              "cari server yang memakai folder data lama atau salinan, lalu bangun ulang server "
              "itu"}),
    Critical(kClocksFarApart, "clocks-far-apart",
             {"the clock here and the clock of {} differ by {} s",
              "jam di sini dan jam {} berbeda {} detik"},
             {"correct the wrong clock at once: timedatectl set-ntp true",
              "segera betulkan jam yang salah: timedatectl set-ntp true"}),
    Warning(kClocksApart, "clocks-apart",
            {"the clock here and the clock of {} differ by {} s",
             "jam di sini dan jam {} berbeda {} detik"},
            {"keep both clocks synchronized: timedatectl set-ntp true",
             "pastikan kedua jam selalu tepat: timedatectl set-ntp true"}),
    Critical(kCertificateEnds, "certificate-ends",
             {"its certificate ends in {} days, and nobody will connect with it any more",
              "sertifikatnya berakhir dalam {} hari, lalu tidak ada yang dapat terhubung"},
             {"renew it today: kembar-certificates", "perbarui hari ini: kembar-certificates"}),
    Warning(kCertificateEndsSoon, "certificate-ends-soon",
            {"its certificate ends in {} days", "sertifikatnya berakhir dalam {} hari"},
            {"renew it: kembar-certificates", "perbarui: kembar-certificates"}),
    Critical(
        kAccessUnreadable, "access-unreadable",
        {"access.toml cannot be read, so rights that were to be removed are still valid: {}",
         "access.toml tidak dapat dibaca, dan orang yang harus ditolak masih memegang haknya: "
         "{}"},
        {"correct the file; it takes effect at once", "betulkan berkas itu; langsung berlaku"}),
    Warning(
        kHookFailed, "hook-failed",
        {"the program {} could not be notified of a change: {}",
         "program {} tidak dapat diberi tahu tentang sebuah perubahan: {}"},
        {"do its work by hand, and repair it; it is called again every minute",
         "kerjakan sendiri tugas program itu, lalu perbaiki; program itu diberi tahu lagi setiap "
         "menit"}),
    Warning(kUndelivered, "undelivered",
            {"an alarm did not reach everybody: {}", "alarm tidak sampai ke semua orang: {}"},
            {"tell those people yourself, and check /etc/kembar/notify.toml",
             "beri tahu sendiri orang-orang itu, lalu periksa /etc/kembar/notify.toml"}),
    // ---- What a node sees of a log -------------------------------------------------------------
    Critical(kLogStopped, "log-stopped",
             {"this site takes no more data: {}", "situs ini tidak lagi menerima data: {}"},
             {"delete nothing; see the runbook, \"Two sites contradict each other\"",
              "jangan menghapus apa pun; lihat panduan, \"Dua situs saling bertentangan\""}),
    Critical(kNoPrimary, "no-primary",
             {"the primary site does not answer", "situs utama tidak menjawab"},
             {"call that site; only if it is lost: kembarctl failover",
              "telepon situs itu; hanya bila situs itu hilang: kembarctl failover"}),
    Critical(kStalled, "stalled",
             {"new data is at one site only, and waits for the other",
              "data baru hanya ada di satu situs, dan menunggu situs yang lain"},
             {"bring the other site back; the waiting data is then sent automatically",
              "hidupkan kembali situs yang lain; data yang menunggu lalu terkirim sendiri"}),
    Critical(kSolo, "solo",
             {"the primary site works alone: new data has no second copy",
              "situs utama bekerja sendiri: data baru tidak punya salinan kedua"},
             {"bring the other site back today", "hidupkan kembali situs yang lain hari ini"}),
    Critical(kOneCopy, "one-copy",
             {"there is one copy only, because the log has no mirror site",
              "hanya ada satu salinan, karena log ini tidak punya situs cermin"},
             {"add a mirror site: kembarctl member add",
              "tambahkan situs cermin: kembarctl member "
              "add"}),
    Critical(kPeerTrouble, "peer-trouble",
             {"something is wrong with {}: {}", "ada masalah dengan {}: {}"},
             {"look at the alarms of that site", "lihat alarm di situs itu"}),
    Critical(
        kSourceSilent, "source-silent",
        {"{} has sent nothing for a long time", "{} sudah lama tidak mengirim data"},
        {"is kembar-agent running there? If the source has ended for good: kembarctl source "
         "retire",
         "apakah kembar-agent berjalan di sana? Bila sumber itu sudah tidak dipakai: kembarctl "
         "source retire"}),
    Warning(kSourceLate, "source-late",
            {"{} has sent nothing for a while", "{} beberapa lama tidak mengirim data"},
            {"is kembar-agent running there?", "apakah kembar-agent berjalan di sana?"}),
    Warning(kCatchingUp, "catching-up",
            {"the mirror site is fetching what it missed",
             "situs cermin sedang mengambil data yang belum diterimanya"},
            {"wait; if it lasts, check the line between the sites",
             "tunggu; jika berlangsung lama, periksa saluran antarsitus"}),
    Warning(kLeftOut, "left-out",
            {"{} is left out: new data does not wait for it",
             "{} dikeluarkan: data baru tidak menunggunya"},
            {"start that site; it comes back by itself when it has everything",
             "jalankan situs itu; situs itu kembali sendiri setelah datanya lengkap"}),
    Warning(kPackagesIncomplete, "packages-incomplete",
            {"{} packages are incomplete", "{} paket tidak lengkap"},
            {"see which: kembarctl package list --state incomplete",
             "lihat daftarnya: kembarctl package list --state incomplete"}),
    Warning(kQuotaNear, "quota-near",
            {"the log has used {} % of its quota of {} MiB",
             "log telah memakai {} % dari kuotanya, {} MiB"},
            {"raise the quota, or tell the office: above the quota, new data is refused",
             "naikkan kuota, atau beri tahu kantor itu: di atasnya tidak ada yang diterima lagi"}),
    Warning(kNoPackages, "no-packages",
            {"data is recorded, but none of it belongs to a tender package",
             "data dicatat, tetapi tidak ada yang termasuk dalam paket tender"},
            {"set `mapping` in agent.toml; a sample for SPSE comes with kembar-agent",
             "isi `mapping` di agent.toml; contoh untuk SPSE disertakan dalam kembar-agent"}),
    Warning(kLooseRows, "loose-rows",
            {"at least {} % of the recorded rows belong to no tender package",
             "sedikitnya {} % baris yang dicatat tidak termasuk dalam paket tender"},
            {"add the missing tables to the mapping of the agent",
             "tambahkan tabel yang kurang ke mapping agen"}),
    Warning(kLooseDocuments, "loose-documents",
            {"at least {} % of the documents belong to no tender package",
             "sedikitnya {} % dokumen tidak termasuk dalam paket tender"},
            {"name the column with their paths in the mapping of the agent",
             "sebutkan kolom yang memuat jalurnya di mapping agen"}),
    Warning(kNoDocuments, "no-documents",
            {"rows of {} are recorded, but no documents",
             "baris dari {} dicatat, tetapi tidak ada dokumen"},
            {"add [documents] to agent.toml; if there are none, use kembarctl acknowledge",
             "tambahkan [documents] ke agent.toml; bila memang tidak ada, pakai kembarctl "
             "acknowledge"}),
    Warning(kQuarantine, "quarantine",
            {"data that only one site had accepted was set aside {} times",
             "data yang hanya diterima satu situs disisihkan {} kali"},
            {"see kembarctl quarantine list, then use kembarctl acknowledge",
             "lihat kembarctl quarantine list, lalu pakai kembarctl acknowledge"}),
    Warning(kLossAccepted, "loss-accepted",
            {"a failover accepted that data may be lost (epoch {})",
             "sebuah failover menerima kemungkinan kehilangan data (periode {})"},
            {"compare with SPSE: kembarctl compare postgres; then use kembarctl acknowledge",
             "bandingkan dengan SPSE: kembarctl compare postgres; lalu pakai kembarctl "
             "acknowledge"}),
    Critical(kLossByOnePerson, "loss-by-one-person",
             {"one person alone accepted that data may be lost (epoch {})",
              "satu orang saja menerima kemungkinan kehilangan data (periode {})"},
             {"a second person examines it, then uses kembarctl acknowledge",
              "orang kedua memeriksanya, lalu memakai kembarctl acknowledge"}),
    Warning(kPaused, "paused",
            {"a switchover is under way, and new data waits",
             "peralihan sedang berlangsung, dan data baru menunggu"},
            {"wait: it goes on by itself", "tunggu: penerimaan data berlanjut sendiri"}),
    Critical(kDrillFailed, "drill-failed",
             {"the last drill could not restore everything: {}",
              "uji pemulihan terakhir tidak berhasil memulihkan semuanya: {}"},
             {"kembarctl drill list says what is wrong; repair it, then: kembarctl drill run",
              "kembarctl drill list menyebutkan masalahnya; perbaiki, lalu: kembarctl drill run"}),
    Warning(kDrillImpossible, "drill-impossible",
            {"the last drill could not run: {}", "uji pemulihan terakhir tidak dapat berjalan: {}"},
            {"remove the cause, then: kembarctl drill run",
             "hilangkan sebabnya, lalu: kembarctl drill run"}),
    Warning(kDrillLate, "drill-late",
            {"restoring was not tried for {} days", "pemulihan tidak diuji selama {} hari"},
            {"at the mirror site: kembarctl drill run; and is kembar-drill.timer enabled?",
             "di situs cermin: kembarctl drill run; dan apakah kembar-drill.timer aktif?"}),
    // ---- What kembarctl sees, because it asks several nodes ------------------------------------
    Critical(kFailoverUnfinished, "failover-unfinished",
             {"a failover is not finished: {} has promised epoch {} to {}",
              "sebuah failover belum selesai: {} menjanjikan periode {} kepada {}"},
             {"repeat the failover", "ulangi failover itu"}),
    Critical(kSecondPrimary, "second-primary",
             {"{} also says that it is the primary site (epoch {})",
              "{} juga menyatakan diri sebagai situs utama (periode {})"},
             {"agree where SPSE goes on, and stop it at the other site; then: kembarctl failover",
              "sepakati di mana SPSE diteruskan, dan hentikan di situs yang lain; lalu: kembarctl "
              "failover"}),
    Critical(
        kCertificateRefused, "certificate-refused",
        {"{} cannot be asked, because its certificate has ended or is not trusted here",
         "{} tidak dapat ditanyai, karena sertifikatnya sudah berakhir atau tidak dipercaya di "
         "sini"},
        {"renew it there, or trust its authority here: deploy/certificates.sh",
         "perbarui di sana, atau percayai otoritasnya di sini: deploy/certificates.sh"}),
    Critical(kNeededNodeSilent, "needed-node-silent",
             {"{} does not answer, and is needed", "{} tidak menjawab, padahal diperlukan"},
             {"call that site, and check the line between the sites",
              "telepon situs itu, dan periksa saluran antarsitus"}),
    Warning(kNodeSilent, "node-silent", {"{} does not answer", "{} tidak menjawab"},
            {"call that site, and check the line between the sites",
             "telepon situs itu, dan periksa saluran antarsitus"}),
    Critical(kFarBehind, "far-behind",
             {"{} is {} s behind the primary site", "{} punya jeda {} detik dari situs utama"},
             {"check the line between the sites", "periksa saluran antarsitus"}),
    Warning(kBehind, "behind",
            {"{} is {} s behind the primary site", "{} punya jeda {} detik dari situs utama"},
            {"check the line between the sites", "periksa saluran antarsitus"}),
    Warning(kLagUnknown, "lag-unknown",
            {"nobody knows how much {} holds", "tidak diketahui berapa banyak data di {}"},
            {"call that site, and check the line between the sites",
             "telepon situs itu, dan periksa saluran antarsitus"}),
    Unknown(kStateUnknown, "state-unknown",
            {"the state of the log is not known", "keadaan log tidak diketahui"},
            {"use the same version of kembarctl as the sites",
             "pakai kembarctl dengan versi yang sama seperti situs-situs itu"}),
    Unknown(kModeUnknown, "mode-unknown",
            {"the protection mode is not known", "mode perlindungan tidak diketahui"},
            {"use the same version of kembarctl as the sites",
             "pakai kembarctl dengan versi yang sama seperti situs-situs itu"}),
    Warning(
        kOwnCertificateEnds, "own-certificate-ends",
        {"your own certificate ends in {} days, and then no command works any more",
         "sertifikat Anda sendiri berakhir dalam {} hari, lalu tidak ada perintah yang berjalan"},
        {"renew it where your institution's authority is kept: kembar-certificates person",
         "perbarui di tempat authority instansi Anda disimpan: kembar-certificates person"}),
    // ---- What kembar-agent sees of a capture ---------------------------------------------------
    Critical(kCaptureBlocked, "capture-blocked",
             {"the capture needs an operator: {}", "perekaman data memerlukan operator: {}"},
             {"do what the message says", "lakukan yang disebutkan"}),
    Warning(
        kCaptureFails, "capture-fails",
        {"the capture fails and is tried again: {}", "perekaman data gagal dan dicoba lagi: {}"},
        {"check the source and the sites", "periksa sumber data dan situs"}),
    Critical(kCaptureFarBehind, "capture-far-behind",
             {"the log has been behind the source for {} s",
              "log tertinggal dari sumber selama {} detik"},
             {"check the agent, the sites and the network", "periksa agen, situs, dan jaringan"}),
    Warning(kCaptureBehind, "capture-behind",
            {"the log has been behind the source for {} s",
             "log tertinggal dari sumber selama {} detik"},
            {"wait; if it lasts, check the agent, the sites and the network",
             "tunggu; jika berlangsung lama, periksa agen, situs, dan jaringan"}),
    Warning(kFirstCopy, "first-copy",
            {"the first copy is not finished", "salinan pertama belum selesai"},
            {"wait until it is finished", "tunggu sampai selesai"}),
    Critical(kNotCopied, "not-copied",
             {"the copy makes no progress: the log has no complete copy of the source",
              "penyalinan tidak maju: log belum memuat salinan lengkap sumber"},
             {"find out why the capture fails", "lihat mengapa perekaman data gagal"}),
    Critical(kCanaryOld, "canary-old",
             {"no canary has come into the log for {} s",
              "tidak ada berkas uji yang masuk ke log selama {} detik"},
             {"check the agent and the source", "periksa agen dan sumber data"}),
    Warning(
        kCanaryOff, "canary-off", {"no canary is written: {}", "berkas uji tidak ditulis: {}"},
        {"give the agent the right to write its canary", "beri agen hak untuk menulis berkas uji"}),
    Critical(kFilesNotRecorded, "files-not-recorded",
             {"{} files or directories of {} cannot be recorded",
              "{} berkas atau direktori dari {} tidak dapat dicatat"},
             {"they cannot be read, are links, are too large, or have too long a path: see the "
              "agent's log file",
              "tidak dapat dibaca, berupa tautan, terlalu besar, atau jalurnya terlalu panjang: "
              "lihat log agen"}),
    Critical(kTablesNotCaptured, "tables-not-captured",
             {"tables are not captured: {}", "ada tabel yang tidak diambil: {}"},
             {"remove the cause, or exclude the table; it is tried again",
              "hilangkan sebabnya, atau kecualikan tabel itu; perekaman dicoba lagi"}),
    Critical(kSchemaNotCaptured, "schema-not-captured",
             {"the schema is not captured: {}", "skema tidak diambil: {}"},
             {"remove the cause: without the schema, new tables cannot be restored",
              "hilangkan sebabnya: tanpa skema, tabel baru tidak dapat dipulihkan"}),
    Warning(kCopyWaits, "copy-waits",
            {"a copy waits for transactions that are open at the server: {}",
             "penyalinan menunggu transaksi yang masih terbuka di server: {}"},
            {"end them: pg_terminate_backend(PID), or ROLLBACK PREPARED",
             "akhiri transaksi itu: pg_terminate_backend(PID), atau ROLLBACK PREPARED"}),
    Warning(kDocumentRecordsUnreadable, "document-records-unreadable",
            {"{} records of documents could not be read when the log was last read",
             "{} catatan dokumen tidak dapat dibaca saat log terakhir dibaca"},
            {"kembarctl package list --state incomplete lists their packages",
             "kembarctl package list --state incomplete menyebutkan paketnya"}),
    Warning(kUnwatched, "unwatched",
            {"{} directories are not watched: changes there are found every {} s",
             "{} direktori tidak dipantau: perubahannya dicari setiap {} detik"},
            {"raise fs.inotify.max_user_watches", "naikkan fs.inotify.max_user_watches"}),
    Critical(kWalFillsDisk, "wal-fills-disk",
             {"the database server keeps {} MiB of WAL for the capture: its disk may fill",
              "server basis data menyimpan {} MiB WAL: disknya dapat penuh"},
             {"find out why the capture does not advance, or drop its slot",
              "cari tahu mengapa perekaman tidak maju, atau hapus slotnya"}),
    Warning(kWalKept, "wal-kept",
            {"the database server keeps {} MiB of WAL for the capture",
             "server basis data menyimpan {} MiB WAL untuk perekaman data"},
            {"check the agent, the sites and the network", "periksa agen, situs, dan jaringan"}),
    Warning(
        kHistoryGap, "history-gap",
        {"changes were lost and copied again: the history has a gap",
         "perubahan hilang dan disalin ulang: riwayat tidak utuh"},
        {"raise max_slot_wal_keep_size at the server", "naikkan max_slot_wal_keep_size di server"}),
    Critical(kAuditDifferences, "audit-differences",
             {"the last audit found {} differences", "audit terakhir menemukan {} perbedaan"},
             {"see the agent's log file; the next audit shows whether they are repaired",
              "lihat log agen; audit berikutnya menunjukkan apakah sudah diperbaiki"}),
    Warning(kAuditLate, "audit-late",
            {"there was no audit for {} s", "tidak ada audit selama {} detik"},
            {"ask for one: send SIGUSR1 to the agent", "mintalah audit: kirim SIGUSR1 ke agen"}),
    // ---- What kembar-agent sees of a warm standby ---------------------------------------------
    Critical(kSinkStopped, "sink-stopped",
             {"the standby is not filled any more: {}", "salinan siaga tidak diisi lagi: {}"},
             {"do what the message says, then restart the agent",
              "lakukan yang disebutkan, lalu jalankan ulang agen"}),
    Warning(kSinkFails, "sink-fails",
            {"filling the standby fails and is tried again: {}",
             "pengisian salinan siaga gagal dan dicoba lagi: {}"},
            {"check the standby and the sites", "periksa salinan siaga dan situs"}),
    Critical(
        kStandbyFarBehind, "standby-far-behind",
        {"the standby is behind the log by {} s", "salinan siaga tertinggal {} detik dari log"},
        {"check the standby and the sites", "periksa salinan siaga dan situs"}),
    Warning(kStandbyBehind, "standby-behind",
            {"the standby is behind the log by {} s", "salinan siaga tertinggal {} detik dari log"},
            {"wait; if it lasts, check the standby and the sites",
             "tunggu; jika berlangsung lama, periksa salinan siaga dan situs"}),
    Warning(kStandbyFilling, "standby-filling",
            {"the standby is not filled yet", "salinan siaga belum terisi"},
            {"wait until it is filled", "tunggu sampai terisi"}),
    Critical(kStandbyEmpty, "standby-empty",
             {"the standby was never filled", "salinan siaga belum pernah terisi"},
             {"find out why filling it fails", "lihat mengapa pengisiannya gagal"}),
    Critical(
        kStandbyHeld, "standby-held",
        {"{} deletions are held back in the standby, because very many files were deleted at once",
         "{} penghapusan ditahan di salinan siaga, karena sangat banyak berkas dihapus sekaligus"},
        {"if they are right, type in the standby directory: touch .kembar-confirm-deletions",
         "bila memang benar, ketik di direktori siaga: touch .kembar-confirm-deletions"}),
    Warning(
        kStandbyIncomplete, "standby-incomplete",
        {"{} files of the standby are not as in the log, such as {}",
         "{} berkas di salinan siaga belum sama dengan log, misalnya {}"},
        {"wait, because the site fetches what it lacks; if it lasts: kembarctl verify",
         "tunggu, karena situs mengambil yang kurang; jika berlangsung lama: kembarctl verify"}),
    Warning(kStandbyLeftOut, "standby-left-out",
            {"the standby lacks {} parts that its server refused, such as {}",
             "salinan siaga kekurangan {} bagian yang ditolak servernya, misalnya {}"},
            {"remove the cause there; then let the sink fill a new, empty database",
             "atasi penyebabnya di sana; lalu biarkan salinan siaga mengisi basis data baru yang "
             "kosong"}),
    Warning(
        kSourceQuiet, "source-quiet",
        {"the log's newest transaction is {} s old", "transaksi terbaru di log berumur {} detik"},
        {"is the source still captured?", "apakah sumber masih diambil?"}),
};

// The number of a condition must be the index of its row.
constexpr bool IsInOrder() {
  for (size_t i = 0; i < std::size(kTable); ++i) {
    if (static_cast<size_t>(kTable[i].condition) != i) return false;
  }
  return true;
}
static_assert(IsInOrder());

using Json = nlohmann::ordered_json;

std::string TextOf(const Json& object, const char* key) {
  const auto at = object.is_object() ? object.find(key) : object.end();
  return at != object.end() && at->is_string() ? at->get<std::string>() : std::string();
}

Alarm AlarmOf(const Json& entry) {
  const std::string id = TextOf(entry, "id");
  Alarm alarm{Condition::kCaptureFails};
  if (entry.is_object() && entry.contains("values") && entry["values"].is_array()) {
    for (const Json& value : entry["values"]) {
      if (value.is_string()) alarm.values.push_back(value.get<std::string>());
    }
  }
  if (const Result<int64_t> since = ParseTime(TextOf(entry, "since")); since.ok()) {
    alarm.since_us = *since;
  }
  if (const ConditionInfo* info = FindCondition(id, alarm.values.size())) {
    alarm.condition = info->condition;
    return alarm;
  }
  std::string text = id.empty() ? "its report cannot be read" : id;
  for (const std::string& value : alarm.values) text += " " + value;
  alarm.values = {std::move(text)};
  return alarm;
}

}  // namespace

std::string_view SeverityName(Severity severity) {
  constexpr std::string_view kNames[] = {"ok", "warning", "critical", "unknown"};
  return kNames[static_cast<size_t>(severity)];
}

std::string SeverityWord(Severity severity, Language language) {
  constexpr std::string_view kWords[] = {"Safe", "Warning", "Critical", "Unknown"};
  return Translate(kWords[static_cast<size_t>(severity)], language);
}

std::span<const ConditionInfo> Conditions() { return kTable; }

const ConditionInfo& InfoOf(Condition condition) {
  const auto row = static_cast<size_t>(condition);
  CHECK(row < std::size(kTable));
  return kTable[row];
}

const ConditionInfo* FindCondition(std::string_view id, size_t places) {
  for (const ConditionInfo& info : kTable) {
    if (info.id == id && PlacesIn(info.sentence.english) == places) return &info;
  }
  return nullptr;
}

Severity SeverityOf(const Alarm& alarm) { return InfoOf(alarm.condition).severity; }

std::string AlarmText(const Alarm& alarm, Language language) {
  std::string text = Fill(InfoOf(alarm.condition).sentence.In(language), alarm.values);
  if (!alarm.source.empty()) text = alarm.source + ": " + text;
  if (alarm.since_us == 0) return text;
  return text + " (" +
         Fill(Translate("since {}", language), {MomentText(alarm.since_us, 0, language)}) + ")";
}

std::string AlarmLines(const Alarm& alarm) {
  const ConditionInfo& info = InfoOf(alarm.condition);
  return std::string(SeverityName(info.severity)) + ": " + AlarmText(alarm) +
         "\n  what to do: " + std::string(info.advice.english) + "\n";
}

std::string EncodeTrouble(const std::vector<Alarm>& alarms) {
  Json list = Json::array();
  for (const Alarm& alarm : alarms) {
    list.push_back({{"id", InfoOf(alarm.condition).id},
                    {"values", alarm.values},
                    {"since", JsonTime(alarm.since_us)}});
  }
  return list.dump(-1, ' ', false, Json::error_handler_t::replace);
}

std::vector<Alarm> DecodeTrouble(std::string_view payload, const std::string& source) {
  const Json list = Json::parse(payload.begin(), payload.end(), nullptr, false);
  std::vector<Alarm> alarms;
  if (list.is_array()) {
    for (const Json& entry : list) alarms.push_back(AlarmOf(entry));
  } else {
    alarms.push_back(AlarmOf(nullptr));
  }
  for (Alarm& alarm : alarms) alarm.source = source;
  return alarms;
}

bool IsWorse(Severity a, Severity b) {
  const auto rank = [](Severity severity) {
    return severity == Severity::kCritical ? 4 : static_cast<int>(severity);
  };
  return rank(a) > rank(b);
}

std::vector<Alarm> WorstFirst(std::vector<Alarm> alarms) {
  std::stable_sort(alarms.begin(), alarms.end(), [](const Alarm& a, const Alarm& b) {
    return IsWorse(SeverityOf(a), SeverityOf(b));
  });
  return alarms;
}

Severity WorstOf(const std::vector<Alarm>& alarms) {
  Severity worst = Severity::kOk;
  for (const Alarm& alarm : alarms) {
    if (IsWorse(SeverityOf(alarm), worst)) worst = SeverityOf(alarm);
  }
  return worst;
}

bool IsUnhealthy(const std::vector<Alarm>& alarms) {
  return std::any_of(alarms.begin(), alarms.end(),
                     [](const Alarm& alarm) { return InfoOf(alarm.condition).unhealthy; });
}

}  // namespace kembar
