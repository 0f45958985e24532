// SPDX-License-Identifier: Apache-2.0
// texts_deleted.cc — the words about deleted packages and their restore; see text_table.h.
#include "replicator/health/text_table.h"

namespace kembar::text_table {
namespace {

constexpr Words kDeletedTexts[] = {
    {"This package was deleted at {}.", "Paket ini dihapus pada {}."},
    {"A part of this package was deleted at {}: {}.", "Sebagian paket ini dihapus pada {}: {}."},
    {"{} and {} others", "{} dan {} lainnya"},
    {"If that was a mistake, this command brings it back.",
     "Bila itu keliru, perintah ini mengembalikannya."},
    {"The work on the package went on after that. To bring it back all the same, type:",
     "Setelah itu paket masih dikerjakan. Untuk tetap mengembalikannya, ketik:"},
    {"This list has packages that were deleted in SPSE.",
     "Daftar ini memuat paket yang sudah dihapus di SPSE."},
    {"{} was deleted at {}. This is its last version.",
     "{} dihapus pada {}. Ini versi terakhirnya."},
    {"Deleted files below {} are left out: {}. Name them, or use --as-of.",
     "Berkas yang sudah dihapus di bawah {} dilewati: {}. Sebutkan namanya, atau pakai --as-of."},
    {"the log has no file {}", "log tidak memuat berkas {}"},
    {"the log has no file {} at that moment", "log tidak memuat berkas {} pada saat itu"},
    {"give the path below the uploads folder, such as 2026/07/bid.pdf",
     "berikan path di bawah folder unggahan, misalnya 2026/07/penawaran.pdf"},
    {"the log has nothing of package {} at that moment",
     "log tidak memuat apa pun dari paket {} pada saat itu"},
    {"name SPSE's database", "sebutkan basis data SPSE"},
    {"name the folder with SPSE's uploads", "sebutkan folder unggahan SPSE"},
    {"a folder or a link is in the way of {}", "sebuah folder atau tautan menghalangi {}"},
    {"move it away; nothing was changed", "pindahkan dulu; tidak ada yang diubah"},
    {"only root can give the files to {}", "hanya root yang dapat memberikan berkas kepada {}"},
    {"run the command with sudo", "jalankan perintah dengan sudo"},
    {"SPSE is busy with these tables; try again in a minute",
     "SPSE sedang sibuk dengan tabel ini; coba lagi sebentar lagi"},
    {"nothing was changed", "tidak ada yang diubah"},
    {"SPSE has rows or files of {} in another state; nothing was changed",
     "di SPSE ada baris atau berkas {} yang isinya lain; tidak ada yang diubah"},
    {"--keep-newer brings back only what is missing; --overwrite also replaces what has changed",
     "--keep-newer hanya mengembalikan yang hilang; --overwrite juga mengganti yang sudah berubah"},
    {"Nothing was restored: SPSE lacks nothing that the log has of {}.",
     "Tidak ada yang dipulihkan: SPSE sudah memuat semua isi log tentang {}."},
    {"Nothing was changed. Without --dry-run, {} gets back {} rows and {} files.",
     "Tidak ada yang diubah. Tanpa --dry-run, {} mendapat kembali {} baris dan {} berkas."},
    {"Restored: {} has got back {} rows and {} files.",
     "Dipulihkan: {} mendapat kembali {} baris dan {} berkas."},
    {"The changed rows and files stay as they are.",
     "Baris dan berkas yang sudah berubah dibiarkan apa adanya."},
    {"Warning: the log never had {} of its files.",
     "Peringatan: {} berkasnya tidak pernah tercatat di log."},
    {"ask the committee to upload them again in SPSE.",
     "minta Pokja mengunggah ulang berkas itu di SPSE."},
    {"Nothing was restored: the database lacks no row that the log has at that moment.",
     "Tidak ada yang dipulihkan: basis data sudah memuat semua baris log pada saat itu."},
    {"CHANGED ROW", "BARIS BERUBAH"},
    {"CHANGED FILE", "BERKAS BERUBAH"},
    {"NOT IN THE LOG", "TIDAK ADA DI LOG"},
    {"KEY", "KUNCI"},
    {"COLUMNS", "KOLOM"},
    {"TABLE", "TABEL"},
    {"INSERTED", "DITAMBAHKAN"},
    {"UPDATED", "DIPERBARUI"},
    {"UNCHANGED", "TETAP"},
    {"FILE", "BERKAS"},
    {"OWNER", "PEMILIK"},
};

}  // namespace

std::span<const Words> DeletedTexts() { return kDeletedTexts; }

}  // namespace kembar::text_table
