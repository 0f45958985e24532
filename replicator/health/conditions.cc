// SPDX-License-Identifier: Apache-2.0
// conditions.cc — see conditions.h. The table comes first; it is the only place with these words.
#include "replicator/health/conditions.h"

#include <algorithm>
#include <iterator>
#include <nlohmann/json.hpp>
#include <utility>

#include "replicator/base/check.h"
#include "replicator/base/escape.h"
#include "replicator/base/time.h"

namespace kembar {
namespace {
namespace condition_table {

using enum Condition;
using enum Severity;

constexpr bool kUnhealthy = true;

constexpr ConditionInfo Row(Condition condition, std::string_view id, Severity severity,
                            uint8_t runbook, Words sentence, Words advice, bool unhealthy = false) {
  return {id, sentence, advice, condition, severity, runbook, unhealthy};
}

// Advice that several rows give.
constexpr Words kMakeRoom = {
    "make room on the disk or enlarge it; never delete anything in Kembar's own folder",
    "kosongkan atau perbesar disk; jangan menghapus apa pun di folder milik Kembar"};
constexpr Words kCallThatSite = {"call that site, and check the line between the sites",
                                 "telepon situs itu, dan periksa saluran antarsitus"};
constexpr Words kUseSameVersion = {
    "use the same version of kembarctl as the sites",
    "pakai kembarctl dengan versi yang sama seperti situs-situs itu"};

// The number in each row is ConditionInfo::runbook.
constexpr ConditionInfo kTable[] = {
    // ---- What a node sees of itself ------------------------------------------------------------
    Row(kStoreClosed, "store-closed", kCritical, 9,
        {"nothing is stored here any more, because a write has failed: {}",
         "tidak ada lagi yang disimpan di sini, karena penulisan gagal: {}"},
        {"check the disk, then restart kembard: systemctl restart kembard",
         "periksa disk, lalu jalankan ulang kembard: systemctl restart kembard"},
        kUnhealthy),
    Row(kStatusUnreadable, "status-unreadable", kCritical, 9,
        {"this server cannot read its own state: {}",
         "server ini tidak dapat membaca keadaannya sendiri: {}"},
        {"check the disk, and read: journalctl -u kembard",
         "periksa disk, dan baca: journalctl -u kembard"},
        kUnhealthy),
    Row(kDiskFull, "disk-full", kCritical, 4,
        {"the disk is full, and nothing new is stored here: {} MiB are free, {} MiB are needed",
         "disk penuh, dan tidak ada data baru yang disimpan di sini: tersisa {} MiB, perlu {} MiB"},
        kMakeRoom, kUnhealthy),
    Row(kDocumentsRefused, "documents-refused", kCritical, 4,
        {"the disk is nearly full, and no new documents are stored here: {} MiB are free",
         "disk hampir penuh, dan dokumen baru tidak disimpan di sini: tersisa {} MiB"},
        kMakeRoom, kUnhealthy),
    Row(kDiskFillsSoon, "disk-fills-soon", kWarning, 4,
        {"the disk will be full in {} days", "disk akan penuh dalam {} hari"},
        {"enlarge the disk, or order a new one", "perbesar disk, atau pesan yang baru"}),
    Row(kStopping, "stopping", kWarning, 0, {"kembard is stopping", "kembard sedang berhenti"},
        {"start it again when its work is done", "jalankan lagi setelah pekerjaan selesai"},
        kUnhealthy),
    Row(kNoConnections, "no-connections", kCritical, 0,
        {"too many connections or files are open, and no new client is taken",
         "terlalu banyak koneksi atau berkas yang terbuka, dan klien baru tidak diterima"},
        {"see who holds the connections: ss -tn; block him, or raise limits.connections",
         "lihat siapa yang memegang koneksi: ss -tn; blokir dia, atau naikkan limits.connections"},
        kUnhealthy),
    Row(kNoThreads, "no-threads", kCritical, 0,
        {"too many calls are under way, and new ones are refused",
         "terlalu banyak panggilan yang sedang berjalan, dan panggilan baru ditolak"},
        {"see who calls: journalctl -u kembard; take his rights away in access.toml",
         "lihat siapa yang memanggil: journalctl -u kembard; cabut haknya di access.toml"},
        kUnhealthy),
    Row(kLinkRefused, "link-refused", kCritical, 8,
        {"the link with {} is refused: {}", "hubungan dengan {} ditolak: {}"},
        {"find out which server has an old or a copied data folder, and rebuild that one",
         "cari server yang memakai folder data lama atau salinan, lalu bangun ulang server itu"}),
    Row(kVersionsDiffer, "versions-differ", kCritical, 0,
        {"the versions cannot work together: {}", "versinya tidak dapat bekerja sama: {}"},
        {"upgrade the older one, as docs/upgrade.md says. No data is lost meanwhile",
         "perbarui versi yang lebih lama, menurut docs/upgrade.md. Sementara itu tidak ada data "
         "yang hilang"}),
    Row(kClocksFarApart, "clocks-far-apart", kCritical, 0,
        {"the clock here and the clock of {} differ by {} s",
         "jam di sini dan jam {} berbeda {} detik"},
        {"correct the wrong clock at once: timedatectl set-ntp true",
         "segera betulkan jam yang salah: timedatectl set-ntp true"}),
    Row(kClocksApart, "clocks-apart", kWarning, 0,
        {"the clock here and the clock of {} differ by {} s",
         "jam di sini dan jam {} berbeda {} detik"},
        {"keep both clocks synchronized: timedatectl set-ntp true",
         "pastikan kedua jam selalu tepat: timedatectl set-ntp true"}),
    Row(kCertificateEnds, "certificate-ends", kCritical, 13,
        {"its certificate ends in {} days, and nobody will connect with it any more",
         "sertifikatnya berakhir dalam {} hari, lalu tidak ada yang dapat terhubung"},
        {"renew it today: kembar-certificates", "perbarui hari ini: kembar-certificates"}),
    Row(kCertificateEndsSoon, "certificate-ends-soon", kWarning, 13,
        {"its certificate ends in {} days", "sertifikatnya berakhir dalam {} hari"},
        {"renew it: kembar-certificates", "perbarui: kembar-certificates"}),
    Row(kAccessUnreadable, "access-unreadable", kCritical, 13,
        {"access.toml cannot be read, so rights that were to be removed are still valid: {}",
         "access.toml tidak dapat dibaca, dan orang yang harus ditolak masih memegang haknya: {}"},
        {"correct the file; it takes effect at once", "betulkan berkas itu; langsung berlaku"}),
    Row(kAccessMistaken, "access-mistaken", kCritical, 13,
        {"an entry of access.toml has no effect, so somebody may keep his rights: {}",
         "sebuah entri access.toml tidak berlaku, sehingga hak seseorang bisa tetap ada: {}"},
        {"correct the file; it takes effect at once", "betulkan berkas itu; langsung berlaku"}),
    Row(kConfigMistaken, "config-mistaken", kWarning, 0,
        {"a line of the configuration has no effect: {}",
         "sebuah baris konfigurasi tidak berlaku: {}"},
        {"correct the line, and restart kembard", "betulkan baris itu, lalu mulai ulang kembard"}),
    Row(kHookFailed, "hook-failed", kWarning, 0,
        {"the program {} could not be notified of a change: {}",
         "program {} tidak dapat diberi tahu tentang sebuah perubahan: {}"},
        {"do its work by hand, and repair it; it is called again every minute",
         "kerjakan sendiri tugas program itu, lalu perbaiki; program itu diberi tahu lagi setiap "
         "menit"}),
    Row(kUndelivered, "undelivered", kWarning, 0,
        {"an alarm did not reach everybody: {}", "alarm tidak sampai ke semua orang: {}"},
        {"tell those people yourself, and check /etc/kembar/notify.toml",
         "beri tahu sendiri orang-orang itu, lalu periksa /etc/kembar/notify.toml"}),
    // ---- What a node sees of a log -------------------------------------------------------------
    Row(kLogStopped, "log-stopped", kCritical, 7,
        {"this site takes no more data: {}", "situs ini tidak lagi menerima data: {}"},
        {"delete nothing; see the runbook, \"Two sites contradict each other\"",
         "jangan menghapus apa pun; lihat panduan, \"Dua situs saling bertentangan\""}),
    Row(kNoPrimary, "no-primary", kCritical, 1,
        {"the primary site does not answer", "situs utama tidak menjawab"},
        {"call that site; only if it is lost: kembarctl failover",
         "telepon situs itu; hanya bila situs itu hilang: kembarctl failover"}),
    Row(kStalled, "stalled", kCritical, 3,
        {"new data is at one site only, and waits for the other",
         "data baru hanya ada di satu situs, dan menunggu situs yang lain"},
        {"bring the other site back; the waiting data is then sent automatically",
         "hidupkan kembali situs yang lain; data yang menunggu lalu terkirim sendiri"}),
    Row(kSolo, "solo", kCritical, 3,
        {"the primary site works alone: new data has no second copy",
         "situs utama bekerja sendiri: data baru tidak punya salinan kedua"},
        {"bring the other site back today", "hidupkan kembali situs yang lain hari ini"}),
    Row(kOneCopy, "one-copy", kCritical, 3,
        {"there is one copy only, because the log has no mirror site",
         "hanya ada satu salinan, karena log ini tidak punya situs cermin"},
        {"add a mirror site: kembarctl member add",
         "tambahkan situs cermin: kembarctl member add"}),
    Row(kPeerTrouble, "peer-trouble", kCritical, 0,
        {"something is wrong with {}: {}", "ada masalah dengan {}: {}"},
        {"look at the alarms of that site", "lihat alarm di situs itu"}),
    Row(kSourceSilent, "source-silent", kCritical, 6,
        {"{} has sent nothing for a long time", "{} sudah lama tidak mengirim data"},
        {"is kembar-agent running there? If the source has ended for good: kembarctl source retire",
         "apakah kembar-agent berjalan di sana? Bila sumber itu sudah tidak dipakai: kembarctl "
         "source retire"}),
    Row(kSourceLate, "source-late", kWarning, 6,
        {"{} has sent nothing for a while", "{} beberapa lama tidak mengirim data"},
        {"is kembar-agent running there?", "apakah kembar-agent berjalan di sana?"}),
    Row(kCatchingUp, "catching-up", kWarning, 3,
        {"the mirror site is fetching what it missed",
         "situs cermin sedang mengambil data yang belum diterimanya"},
        {"wait; if it lasts, check the line between the sites",
         "tunggu; jika berlangsung lama, periksa saluran antarsitus"}),
    Row(kLeftOut, "left-out", kWarning, 3,
        {"{} is left out: new data does not wait for it",
         "{} dikeluarkan: data baru tidak menunggunya"},
        {"start that site; it comes back by itself when it has everything",
         "jalankan situs itu; situs itu kembali sendiri setelah datanya lengkap"}),
    Row(kPackagesIncomplete, "packages-incomplete", kWarning, 5,
        {"{} packages are incomplete", "{} paket tidak lengkap"},
        {"see which: kembarctl package list --state incomplete",
         "lihat daftarnya: kembarctl package list --state incomplete"}),
    Row(kQuotaNear, "quota-near", kWarning, 4,
        {"the log has used {} % of its quota of {} MiB",
         "log telah memakai {} % dari kuotanya, {} MiB"},
        {"raise the quota, or tell the office: above the quota, new data is refused",
         "naikkan kuota, atau beri tahu kantor itu: di atasnya tidak ada yang diterima lagi"}),
    Row(kNoPackages, "no-packages", kWarning, 0,
        {"data is recorded, but none of it belongs to a tender package",
         "data dicatat, tetapi tidak ada yang termasuk dalam paket tender"},
        {"set `mapping` in agent.toml; a sample for SPSE comes with kembar-agent",
         "isi `mapping` di agent.toml; contoh untuk SPSE disertakan dalam kembar-agent"}),
    Row(kLooseRows, "loose-rows", kWarning, 0,
        {"at least {} % of the recorded rows belong to no tender package",
         "sedikitnya {} % baris yang dicatat tidak termasuk dalam paket tender"},
        {"add the missing tables to the mapping of the agent",
         "tambahkan tabel yang kurang ke mapping agen"}),
    Row(kLooseDocuments, "loose-documents", kWarning, 0,
        {"at least {} % of the documents belong to no tender package",
         "sedikitnya {} % dokumen tidak termasuk dalam paket tender"},
        {"name the column with their paths in the mapping of the agent",
         "sebutkan kolom yang memuat jalurnya di mapping agen"}),
    Row(kNoDocuments, "no-documents", kWarning, 0,
        {"rows of {} are recorded, but no documents",
         "baris dari {} dicatat, tetapi tidak ada dokumen"},
        {"add [documents] to agent.toml; if there are none, use kembarctl acknowledge",
         "tambahkan [documents] ke agent.toml; bila memang tidak ada, pakai kembarctl "
         "acknowledge"}),
    Row(kQuarantine, "quarantine", kWarning, 2,
        {"data that only one site had accepted was set aside {} times",
         "data yang hanya diterima satu situs disisihkan {} kali"},
        {"see kembarctl quarantine list, then use kembarctl acknowledge",
         "lihat kembarctl quarantine list, lalu pakai kembarctl acknowledge"}),
    Row(kLossAccepted, "loss-accepted", kWarning, 2,
        {"a failover accepted that data may be lost (epoch {})",
         "sebuah failover menerima kemungkinan kehilangan data (periode {})"},
        {"compare with SPSE: kembarctl compare postgres; then use kembarctl acknowledge",
         "bandingkan dengan SPSE: kembarctl compare postgres; lalu pakai kembarctl acknowledge"}),
    Row(kLossByOnePerson, "loss-by-one-person", kCritical, 2,
        {"one person alone accepted that data may be lost (epoch {})",
         "satu orang saja menerima kemungkinan kehilangan data (periode {})"},
        {"a second person examines it, then uses kembarctl acknowledge",
         "orang kedua memeriksanya, lalu memakai kembarctl acknowledge"}),
    Row(kPaused, "paused", kWarning, 0,
        {"a switchover is under way, and new data waits",
         "peralihan sedang berlangsung, dan data baru menunggu"},
        {"wait: it goes on by itself", "tunggu: penerimaan data berlanjut sendiri"}),
    Row(kDrillFailed, "drill-failed", kCritical, 10,
        {"the last drill could not restore everything: {}",
         "uji pemulihan terakhir tidak berhasil memulihkan semuanya: {}"},
        {"kembarctl drill list says what is wrong; repair it, then: kembarctl drill run",
         "kembarctl drill list menyebutkan masalahnya; perbaiki, lalu: kembarctl drill run"}),
    Row(kDrillImpossible, "drill-impossible", kWarning, 10,
        {"the last drill could not run: {}", "uji pemulihan terakhir tidak dapat berjalan: {}"},
        {"remove the cause, then: kembarctl drill run",
         "hilangkan sebabnya, lalu: kembarctl drill run"}),
    Row(kDrillLate, "drill-late", kWarning, 10,
        {"restoring was not tried for {} days", "pemulihan tidak diuji selama {} hari"},
        {"at the mirror site: kembarctl drill run; and is kembar-drill.timer enabled?",
         "di situs cermin: kembarctl drill run; dan apakah kembar-drill.timer aktif?"}),
    // ---- What kembarctl sees, because it asks several nodes ------------------------------------
    Row(kFailoverUnfinished, "failover-unfinished", kCritical, 0,
        {"a failover is not finished: {} has promised epoch {} to {}",
         "sebuah failover belum selesai: {} menjanjikan periode {} kepada {}"},
        {"repeat the failover", "ulangi failover itu"}),
    Row(kSecondPrimary, "second-primary", kCritical, 0,
        {"{} also says that it is the primary site (epoch {})",
         "{} juga menyatakan diri sebagai situs utama (periode {})"},
        {"agree where SPSE goes on, and stop it at the other site; then: kembarctl failover",
         "sepakati di mana SPSE diteruskan, dan hentikan di situs yang lain; lalu: kembarctl "
         "failover"}),
    Row(kCertificateRefused, "certificate-refused", kCritical, 0,
        {"{} cannot be asked, because its certificate has ended or is not trusted here",
         "{} tidak dapat ditanyai, karena sertifikatnya sudah berakhir atau tidak dipercaya di "
         "sini"},
        {"renew it there, or trust its authority here: kembar-certificates",
         "perbarui di sana, atau percayai otoritasnya di sini: kembar-certificates"}),
    Row(kNeededNodeSilent, "needed-node-silent", kCritical, 0,
        {"{} does not answer, and is needed", "{} tidak menjawab, padahal diperlukan"},
        kCallThatSite),
    Row(kNodeSilent, "node-silent", kWarning, 0, {"{} does not answer", "{} tidak menjawab"},
        kCallThatSite),
    Row(kFarBehind, "far-behind", kCritical, 0,
        {"{} is {} s behind the primary site", "{} punya jeda {} detik dari situs utama"},
        {"check the line between the sites", "periksa saluran antarsitus"}),
    Row(kBehind, "behind", kWarning, 0,
        {"{} is {} s behind the primary site", "{} punya jeda {} detik dari situs utama"},
        {"check the line between the sites", "periksa saluran antarsitus"}),
    Row(kLagUnknown, "lag-unknown", kWarning, 0,
        {"nobody knows how much {} holds", "tidak diketahui berapa banyak data di {}"},
        kCallThatSite),
    Row(kStateUnknown, "state-unknown", kUnknown, 0,
        {"the state of the log is not known", "keadaan log tidak diketahui"}, kUseSameVersion),
    Row(kModeUnknown, "mode-unknown", kUnknown, 0,
        {"the protection mode is not known", "mode perlindungan tidak diketahui"}, kUseSameVersion),
    Row(kOwnCertificateEnds, "own-certificate-ends", kWarning, 0,
        {"your own certificate ends in {} days, and then no command works any more",
         "sertifikat Anda sendiri berakhir dalam {} hari, lalu tidak ada perintah yang berjalan"},
        {"renew it where your institution's authority is kept: kembar-certificates person",
         "perbarui di tempat authority instansi Anda disimpan: kembar-certificates person"}),
    // ---- What kembar-agent sees of a capture ---------------------------------------------------
    Row(kCaptureBlocked, "capture-blocked", kCritical, 0,
        {"the capture needs an operator: {}", "perekaman data memerlukan operator: {}"},
        {"do what the message says", "lakukan yang disebutkan"}),
    Row(kCaptureFails, "capture-fails", kWarning, 0,
        {"the capture fails and is tried again: {}", "perekaman data gagal dan dicoba lagi: {}"},
        {"check the source and the sites", "periksa sumber data dan situs"}),
    Row(kCaptureFarBehind, "capture-far-behind", kCritical, 0,
        {"the log has been behind the source for {} s",
         "log tertinggal dari sumber selama {} detik"},
        {"check the agent, the sites and the network", "periksa agen, situs, dan jaringan"}),
    Row(kCaptureBehind, "capture-behind", kWarning, 0,
        {"the log has been behind the source for {} s",
         "log tertinggal dari sumber selama {} detik"},
        {"wait; if it lasts, check the agent, the sites and the network",
         "tunggu; jika berlangsung lama, periksa agen, situs, dan jaringan"}),
    Row(kFirstCopy, "first-copy", kWarning, 0,
        {"the first copy is not finished", "salinan pertama belum selesai"},
        {"wait until it is finished", "tunggu sampai selesai"}),
    Row(kNotCopied, "not-copied", kCritical, 0,
        {"the copy makes no progress: the log has no complete copy of the source",
         "penyalinan tidak maju: log belum memuat salinan lengkap sumber"},
        {"find out why the capture fails", "lihat mengapa perekaman data gagal"}),
    Row(kCanaryOld, "canary-old", kCritical, 0,
        {"no canary has come into the log for {} s",
         "tidak ada berkas uji yang masuk ke log selama {} detik"},
        {"check the agent and the source", "periksa agen dan sumber data"}),
    Row(kCanaryOff, "canary-off", kWarning, 0,
        {"no canary is written: {}", "berkas uji tidak ditulis: {}"},
        {"give the agent the right to write its canary", "beri agen hak untuk menulis berkas uji"}),
    Row(kFilesNotRecorded, "files-not-recorded", kCritical, 0,
        {"{} files or directories of {} cannot be recorded",
         "{} berkas atau direktori dari {} tidak dapat dicatat"},
        {"they cannot be read (the agent needs CAP_DAC_READ_SEARCH), are links, are too large, or "
         "have too long a path: see the agent's log file",
         "tidak dapat dibaca (agen memerlukan CAP_DAC_READ_SEARCH), berupa tautan, terlalu besar, "
         "atau jalurnya terlalu panjang: lihat log agen"}),
    Row(kTablesNotCaptured, "tables-not-captured", kCritical, 0,
        {"tables are not captured: {}", "ada tabel yang tidak diambil: {}"},
        {"remove the cause, or exclude the table; it is tried again",
         "hilangkan sebabnya, atau kecualikan tabel itu; perekaman dicoba lagi"}),
    Row(kSchemaNotCaptured, "schema-not-captured", kCritical, 0,
        {"the schema is not captured: {}", "skema tidak diambil: {}"},
        {"remove the cause: without the schema, new tables cannot be restored",
         "hilangkan sebabnya: tanpa skema, tabel baru tidak dapat dipulihkan"}),
    Row(kMappingMistaken, "mapping-mistaken", kWarning, 0,
        {"the mapping does not fit the database, so packages lack rows or details: {}",
         "pemetaan tidak cocok dengan basis data, sehingga baris atau rincian paket kurang: {}"},
        {"correct the mapping, and reload the agent; the rows themselves are captured",
         "betulkan pemetaan, lalu muat ulang agen; barisnya sendiri tetap diambil"}),
    Row(kCopyWaits, "copy-waits", kWarning, 0,
        {"a copy waits for transactions that are open at the server: {}",
         "penyalinan menunggu transaksi yang masih terbuka di server: {}"},
        {"end them: pg_terminate_backend(PID), or ROLLBACK PREPARED",
         "akhiri transaksi itu: pg_terminate_backend(PID), atau ROLLBACK PREPARED"}),
    Row(kDocumentRecordsUnreadable, "document-records-unreadable", kWarning, 0,
        {"{} records of documents could not be read when the log was last read",
         "{} catatan dokumen tidak dapat dibaca saat log terakhir dibaca"},
        {"kembarctl package list --state incomplete lists their packages",
         "kembarctl package list --state incomplete menyebutkan paketnya"}),
    Row(kUnwatched, "unwatched", kWarning, 0,
        {"{} directories are not watched: changes there are found every {} s",
         "{} direktori tidak dipantau: perubahannya dicari setiap {} detik"},
        {"raise fs.inotify.max_user_watches", "naikkan fs.inotify.max_user_watches"}),
    Row(kWalFillsDisk, "wal-fills-disk", kCritical, 0,
        {"the database server keeps {} MiB of WAL for the capture: its disk may fill",
         "server basis data menyimpan {} MiB WAL: disknya dapat penuh"},
        {"find out why the capture does not advance, or drop its slot",
         "cari tahu mengapa perekaman tidak maju, atau hapus slotnya"}),
    Row(kWalKept, "wal-kept", kWarning, 0,
        {"the database server keeps {} MiB of WAL for the capture",
         "server basis data menyimpan {} MiB WAL untuk perekaman data"},
        {"check the agent, the sites and the network", "periksa agen, situs, dan jaringan"}),
    Row(kSlotGivenUp, "slot-given-up", kCritical, 0,
        {"the capture gave up its slot, so that the database's disk does not fill: {}",
         "perekaman melepas slotnya agar disk basis data tidak penuh: {}"},
        {"make room there, and check the agent and the line; it then copies everything again",
         "kosongkan disk itu, lalu periksa agen dan saluran; semuanya lalu disalin ulang"}),
    Row(kSlotLeftBehind, "slot-left-behind", kWarning, 0,
        {"the database server keeps WAL for slots that no agent reads: {}",
         "server basis data menyimpan WAL untuk slot yang tidak dibaca agen mana pun: {}"},
        {"start their agent, or drop them: kembarctl doctor shows the command",
         "jalankan agennya, atau hapus slot itu: kembarctl doctor menunjukkan perintahnya"}),
    Row(kCommitsWait, "commits-wait", kCritical, 0,
        {"the application stands still, because its commits wait for the agent: {}",
         "aplikasi terhenti, karena commit-nya menunggu agen: {}"},
        {"to go on without waiting, in psql: ALTER SYSTEM SET synchronous_standby_names TO ''; "
         "SELECT pg_reload_conf()",
         "agar berlanjut tanpa menunggu, di psql: ALTER SYSTEM SET synchronous_standby_names TO "
         "''; "
         "SELECT pg_reload_conf()"}),
    Row(kUpdatesFail, "updates-fail", kCritical, 0,
        {"the database refuses updates and deletes in captured tables without a key: {}",
         "basis data menolak update dan delete pada tabel terekam yang tanpa kunci: {}"},
        {"take them out of the publication: kembarctl doctor shows the command",
         "keluarkan tabel itu dari publication: kembarctl doctor menunjukkan perintahnya"}),
    Row(kHistoryGap, "history-gap", kWarning, 0,
        {"changes were lost and copied again: the history has a gap",
         "perubahan hilang dan disalin ulang: riwayat tidak utuh"},
        {"raise max_slot_wal_keep_size at the server", "naikkan max_slot_wal_keep_size di server"}),
    Row(kAuditDifferences, "audit-differences", kCritical, 0,
        {"the last audit found {} differences", "audit terakhir menemukan {} perbedaan"},
        {"see the agent's log file; the next audit shows whether they are repaired",
         "lihat log agen; audit berikutnya menunjukkan apakah sudah diperbaiki"}),
    Row(kAuditLate, "audit-late", kWarning, 0,
        {"there was no audit for {} s", "tidak ada audit selama {} detik"},
        {"ask for one: send SIGUSR1 to the agent", "mintalah audit: kirim SIGUSR1 ke agen"}),
    // ---- What kembar-agent sees of a warm standby ---------------------------------------------
    Row(kSinkStopped, "sink-stopped", kCritical, 0,
        {"the standby is not filled any more: {}", "salinan siaga tidak diisi lagi: {}"},
        {"do what the message says, then restart the agent",
         "lakukan yang disebutkan, lalu jalankan ulang agen"}),
    Row(kSinkFails, "sink-fails", kWarning, 0,
        {"filling the standby fails and is tried again: {}",
         "pengisian salinan siaga gagal dan dicoba lagi: {}"},
        {"check the standby and the sites", "periksa salinan siaga dan situs"}),
    Row(kStandbyFarBehind, "standby-far-behind", kCritical, 0,
        {"the standby is behind the log by {} s", "salinan siaga tertinggal {} detik dari log"},
        {"check the standby and the sites", "periksa salinan siaga dan situs"}),
    Row(kStandbyBehind, "standby-behind", kWarning, 0,
        {"the standby is behind the log by {} s", "salinan siaga tertinggal {} detik dari log"},
        {"wait; if it lasts, check the standby and the sites",
         "tunggu; jika berlangsung lama, periksa salinan siaga dan situs"}),
    Row(kStandbyFilling, "standby-filling", kWarning, 0,
        {"the standby is not filled yet", "salinan siaga belum terisi"},
        {"wait until it is filled", "tunggu sampai terisi"}),
    Row(kStandbyEmpty, "standby-empty", kCritical, 0,
        {"the standby was never filled", "salinan siaga belum pernah terisi"},
        {"find out why filling it fails", "lihat mengapa pengisiannya gagal"}),
    Row(kStandbyHeld, "standby-held", kCritical, 0,
        {"{} deletions are held back in the standby, because very many files were deleted at once",
         "{} penghapusan ditahan di salinan siaga, karena sangat banyak berkas dihapus sekaligus"},
        {"if they are right, type in the standby directory: touch .kembar-confirm-deletions",
         "bila memang benar, ketik di direktori siaga: touch .kembar-confirm-deletions"}),
    Row(kStandbyIncomplete, "standby-incomplete", kWarning, 0,
        {"{} files of the standby are not as in the log, such as {}",
         "{} berkas di salinan siaga belum sama dengan log, misalnya {}"},
        {"wait, because the site fetches what it lacks; if it lasts: kembarctl verify",
         "tunggu, karena situs mengambil yang kurang; jika berlangsung lama: kembarctl verify"}),
    Row(kStandbyLeftOut, "standby-left-out", kWarning, 0,
        {"the standby lacks {} parts that its server refused, such as {}",
         "salinan siaga kekurangan {} bagian yang ditolak servernya, misalnya {}"},
        {"remove the cause there; then let the sink fill a new, empty database",
         "atasi penyebabnya di sana; lalu biarkan salinan siaga mengisi basis data baru yang "
         "kosong"}),
    Row(kSourceQuiet, "source-quiet", kWarning, 0,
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

}  // namespace condition_table

using condition_table::kTable;
using Json = nlohmann::ordered_json;

Alarm AlarmOf(const Json& entry) try {
  const auto id = entry.at("id").get<std::string>();
  Alarm alarm{Condition::kCaptureFails, entry.value("values", std::vector<std::string>())};
  if (const auto since = ParseTime(entry.value("since", "")); since.ok()) alarm.since_us = *since;
  if (const ConditionInfo* info = FindCondition(id, alarm.values.size())) {
    alarm.condition = info->condition;
    return alarm;
  }
  std::string text = id;
  for (const std::string& value : alarm.values) text += " " + value;
  alarm.values = {std::move(text)};
  return alarm;
} catch (const Json::exception&) {
  return {Condition::kCaptureFails, {"its report cannot be read"}};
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
  return std::string(SeverityName(info.severity)) + ": " + PlainLine(AlarmText(alarm)) +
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
  Json list = Json::parse(payload.begin(), payload.end(), nullptr, false);
  if (!list.is_array()) list = Json::array({nullptr});  // one entry that cannot be read
  std::vector<Alarm> alarms;
  for (const Json& entry : list) alarms.emplace_back(AlarmOf(entry)).source = source;
  return alarms;
}

bool IsWorse(Severity a, Severity b) {
  return b != Severity::kCritical && (a == Severity::kCritical || a > b);
}

std::vector<Alarm> WorstFirst(std::vector<Alarm> alarms) {
  std::ranges::stable_sort(alarms, IsWorse, SeverityOf);
  return alarms;
}

Severity WorstOf(const std::vector<Alarm>& alarms) {
  Severity worst = Severity::kOk;
  for (const Alarm& alarm : alarms) worst = std::min(worst, SeverityOf(alarm), IsWorse);
  return worst;
}

bool IsUnhealthy(const std::vector<Alarm>& alarms) {
  return std::ranges::any_of(alarms, [](auto& alarm) { return InfoOf(alarm.condition).unhealthy; });
}

}  // namespace kembar
