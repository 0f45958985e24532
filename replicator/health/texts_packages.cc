// SPDX-License-Identifier: Apache-2.0
// texts_packages.cc — why a package is incomplete or unproven; see text_table.h.
#include "replicator/health/text_table.h"

namespace kembar::text_table {
namespace {

constexpr Words kPackageFlawTexts[] = {
    {"unproven", "belum terbukti"},
    {"Unproven: {}", "Belum terbukti: {}"},
    {"{} unproven", "{} belum terbukti"},
    {"Warning: {} files that rows lead to are not in the log, or differ from their rows.",
     "Peringatan: {} berkas yang ditunjuk oleh baris tidak ada di log, atau berbeda dari "
     "barisnya."},
    {"Without --package, all files count.", "Tanpa --package, semua berkas diikutkan."},
    {"rows complete, files not assigned", "baris lengkap, berkas belum dikaitkan"},
    {"The mapping has no rule for documents, so nobody can tell whether the files of this package "
     "are all there.",
     "Pemetaan tidak punya aturan untuk dokumen, sehingga tidak dapat diketahui apakah semua "
     "berkas paket ini ada."},
    {"Only their paths assign the files, so a missing file cannot be noticed.",
     "Berkas hanya dikaitkan menurut jalurnya, sehingga berkas yang hilang tidak dapat diketahui."},
    {"{} files have not been compared with their hashes in SPSE yet.",
     "{} berkas belum dibandingkan dengan hash-nya di SPSE."},
    {"The file {} has not been compared with the hash in SPSE yet.",
     "Berkas {} belum dibandingkan dengan hash di SPSE."},
    {"The attachment {} has no row in the table {}.", "Lampiran {} tidak punya baris di tabel {}."},
    {"The file {} is missing, although a row names it.",
     "Berkas {} tidak ada, padahal sebuah baris menyebutnya."},
    {"The row of the attachment {} in the table {} names no file.",
     "Baris lampiran {} di tabel {} tidak menyebut berkas."},
    {"The file {} is not stored whole at this site.",
     "Berkas {} tidak tersimpan utuh di situs ini."},
    {"A record that leads to the files is damaged at this site.",
     "Sebuah catatan yang menunjuk ke berkas rusak di situs ini."},
    {"The size of the file {} differs: it has {} bytes, but SPSE states {}.",
     "Ukuran berkas {} berbeda: isinya {} bita, tetapi SPSE mencatat {}."},
    {"The hash of the file {} differs from the one that SPSE states ({}).",
     "Hash berkas {} berbeda dari yang dicatat SPSE ({})."},
};

}  // namespace

std::span<const Words> PackageFlawTexts() { return kPackageFlawTexts; }

}  // namespace kembar::text_table
