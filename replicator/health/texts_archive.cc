// SPDX-License-Identifier: Apache-2.0
// texts_archive.cc — what the commands of the archive print; see text_table.h.
#include "replicator/health/text_table.h"

namespace kembar::text_table {
namespace {

constexpr Words kArchiveTexts[] = {
    {"Archive", "Arsip"},
    {"Archive, in records", "Arsip, dalam catatan"},
    {"Archive, in steps", "Arsip, dalam langkah"},
    {"{} holds a new key with the fingerprint {}.", "{} berisi kunci baru dengan sidik jari {}."},
    {"Print the file twice, and lock the papers away in two other buildings. Without this key "
     "nobody can read the archive.",
     "Cetak berkas ini dua kali, dan simpan kertasnya terkunci di dua gedung lain. Tanpa kunci ini "
     "tidak ada yang dapat membaca arsip."},
    {"Another run of this archive is under way. This one waits for it.",
     "Penulisan lain untuk arsip ini sedang berjalan. Penulisan ini menunggunya."},
    {"The archive has {} records of log {}. This run has sent {}.",
     "Arsip berisi {} catatan log {}. Penulisan ini mengirim {}."},
    {"No lock ends before {}.", "Tidak ada kunci hapus yang berakhir sebelum {}."},
    {"A sample was read back: {} of its steps.", "Sampel sudah dibaca kembali: {} langkah."},
    {"warning: no checkpoint signs the last {} records.",
     "peringatan: {} catatan terakhir belum ditandatangani checkpoint."},
    {"warning: no site could give {} parts of documents.",
     "peringatan: tidak ada situs yang dapat memberikan {} bagian dokumen."},
    {"History {} has {} records, the last of {}. The server got it at {}.",
     "Riwayat {} berisi {} catatan, yang terakhir pada {}. Server menerimanya pada {}."},
    {"  Another history claims to replace it: {}", "  Riwayat lain mengaku menggantikannya: {}"},
    {"All {} records of log {} and their documents were read, {}. They are intact.",
     "Semua {} catatan log {} beserta dokumennya sudah dibaca, {}. Semuanya utuh."},
    {"A checkpoint signs {} records.", "Sebuah checkpoint menandatangani {} catatan."},
    {"warning: it has {} gaps, where records are lost.",
     "peringatan: ada {} celah, tempat catatan hilang."},
    {"warning: {} parts of documents are missing.", "peringatan: {} bagian dokumen tidak ada."},
    {"{} has all {} records of log {} and their documents. The last record is of {}.",
     "{} berisi semua {} catatan log {} beserta dokumennya. Catatan terakhir dibuat pada {}."},
    {"Next: sudo kembard --config /etc/kembar/kembard.toml --restore {}",
     "Selanjutnya: sudo kembard --config /etc/kembar/kembard.toml --restore {}"},
    {"{} has what could be read of log {}. It is NOT complete.",
     "{} berisi apa yang masih terbaca dari log {}. Salinan ini TIDAK lengkap."},
    {"Nobody will be told any more that {} is not written, or that its locks end.",
     "Tidak akan ada lagi pemberitahuan bahwa {} tidak ditulis, atau bahwa kunci hapusnya "
     "berakhir."},
    {"Type the name of the archive to give it up:", "Ketik nama arsip untuk menghentikannya:"},
    {"The archive {} is given up. Remove its configuration, or the next run sets it up again.",
     "Arsip {} dihentikan. Hapus konfigurasinya, atau penulisan berikutnya menghidupkannya lagi."},
    // ---- Help ----
    {"An encrypted third copy that nobody can delete",
     "Salinan ketiga yang terenkripsi dan tidak dapat dihapus siapa pun"},
    {"Make the key of an archive, to be printed on paper",
     "Buat kunci arsip, untuk dicetak di kertas"},
    {"The file for the key; it must not exist", "Berkas untuk kunci; berkas itu belum boleh ada"},
    {"Send what is new to the archive, and renew its locks",
     "Kirim data baru ke arsip, dan perpanjang kunci hapusnya"},
    {"The file that names the bucket and the key", "Berkas yang menyebutkan bucket dan kunci"},
    {"The site to read from (default: this server)", "Situs yang dibaca (bawaan: server ini)"},
    {"Go on although the log contradicts the archive, which then holds both histories",
     "Lanjutkan walaupun log bertentangan dengan arsip; arsip lalu menyimpan kedua riwayat"},
    {"Write everything again from this damaged step on",
     "Tulis ulang semuanya mulai dari langkah yang rusak ini"},
    {"Leave a gap for records that the site has lost",
     "Biarkan celah untuk catatan yang hilang di situs itu"},
    {"A timer runs this every hour. An interrupted run loses little, and the next one\n"
     "continues. Once a day it proves the lock, and reads a sample back.",
     "Timer menjalankan ini setiap jam. Penulisan yang terputus dilanjutkan oleh yang berikutnya.\n"
     "Sekali sehari perintah ini menguji kunci hapus, dan membaca kembali sebuah sampel."},
    {"Read the whole archive, and check every record, document and lock",
     "Baca seluruh arsip, dan periksa setiap catatan, dokumen, dan kunci hapus"},
    {"Take an object for which the server gives an error as lost",
     "Anggap hilang objek yang dijawab server dengan galat"},
    {"Get a log out of the archive; needs no site", "Ambil log dari arsip; tidak memerlukan situs"},
    {"The directory for the copy, which kembard --restore takes",
     "Folder untuk salinan, yang diterima kembard --restore"},
    {"Which history to restore, if there are several",
     "Riwayat yang dipulihkan, bila ada lebih dari satu"},
    {"An interrupted restore continues. Exit code 1: the copy is not complete, or the\n"
     "archive holds histories that contradict each other.",
     "Pemulihan yang terputus dapat dilanjutkan. Kode keluar 1: salinan tidak lengkap, atau\n"
     "arsip berisi riwayat yang saling bertentangan."},
    {"Say that an archive is not written any more", "Nyatakan bahwa arsip tidak ditulis lagi"},
    {"Its name, as the alarm shows it (default: the only one)",
     "Namanya, seperti pada alarm (bawaan: satu-satunya)"},
};

constexpr Words kArchiveMessages[] = {
    {"this is not the key of an archive", "ini bukan kunci arsip"},
    {"a key has four lines of sixteen letters and digits",
     "kunci terdiri atas empat baris, masing-masing enam belas huruf dan angka"},
    {"line {} of the key's four lines has a mistake",
     "baris {} dari empat baris kunci salah ketik"},
    {"compare it with the paper", "bandingkan dengan kertasnya"},
    {"type the key from its paper into this file; only for a new archive: kembarctl archive key",
     "ketik kunci dari kertasnya ke berkas ini; hanya untuk arsip baru: kembarctl archive key"},
    {"{} exists already, and a key is never overwritten",
     "{} sudah ada, dan kunci tidak pernah ditimpa"},
    {"an archive cannot be read without its key; name another file",
     "arsip tidak dapat dibaca tanpa kuncinya; sebutkan berkas lain"},
    {"{} holds no archive with the key {}", "{} tidak berisi arsip dengan kunci {}"},
    {"check the bucket, and whether this is the key of this archive",
     "periksa bucket-nya, dan apakah ini kunci arsip tersebut"},
    {"the archive holds several logs", "arsip berisi beberapa log"},
    {"name one of these with --log: {}", "sebutkan salah satunya dengan --log: {}"},
    {"the log does not continue the {} records that the archive holds",
     "log tidak melanjutkan {} catatan yang ada di arsip"},
    {"if a failover with loss explains this: kembarctl archive run --new-history --reason TEXT; if "
     "not, somebody has changed the log or the archive",
     "bila sebabnya failover dengan kehilangan: kembarctl archive run --new-history --reason TEKS; "
     "bila bukan, seseorang telah mengubah log atau arsip"},
    {"the archive holds histories that contradict each other",
     "arsip berisi riwayat yang saling bertentangan"},
    {"the newer one may be forged; choose one with --history ID",
     "yang lebih baru mungkin palsu; pilih salah satu dengan --history ID"},
    {"try the other histories, each with --history ID and an empty directory",
     "coba riwayat yang lain, masing-masing dengan --history ID dan folder kosong"},
    {"its head is damaged", "kepalanya rusak"},
    {"its pack is damaged", "kemasannya rusak"},
    {"its pack is missing", "kemasannya tidak ada"},
    {"an object is missing", "sebuah objek tidak ada"},
    {"while a site has the log, write it again: kembarctl archive run --from-step {}",
     "selama log masih ada di sebuah situs, tulis ulang: kembarctl archive run --from-step {}"},
    {"for a copy that ends before the damage, use an empty directory and --history {}",
     "untuk salinan yang berakhir sebelum kerusakan, pakai folder kosong dan --history {}"},
    {"{} holds another copy of this log", "{} berisi salinan lain dari log ini"},
    {"the server does not refuse to delete a locked object",
     "server tidak menolak penghapusan objek yang terkunci"},
    {"use a bucket that was created with object lock, on a server that enforces it",
     "pakai bucket yang dibuat dengan object lock, di server yang menegakkannya"},
    {"the archive has not been written yet", "arsip belum pernah ditulis"},
    {"the log cannot record the state of its archive", "log tidak dapat mencatat keadaan arsipnya"},
    {"this log has no archive", "log ini tidak punya arsip"},
};

}  // namespace

std::span<const Words> ArchiveTexts() { return kArchiveTexts; }
std::span<const Words> ArchiveMessages() { return kArchiveMessages; }

}  // namespace kembar::text_table
