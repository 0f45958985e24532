// SPDX-License-Identifier: Apache-2.0
// texts_proposal.cc — the words of `mapping propose` and `mapping check`; see text_table.h.
#include "replicator/health/text_table.h"

namespace kembar::text_table {
namespace {

constexpr Words kProposalTexts[] = {
    {"The mapping assigns {} of {} tables and {} of {} files to packages.",
     "Pemetaan memasukkan {} dari {} tabel dan {} dari {} berkas ke dalam paket."},
    {"Warning: this role may not read {} tables.",
     "Peringatan: role ini tidak boleh membaca {} tabel."},
    {"no table looks like a table of packages", "tidak ada tabel yang tampak seperti tabel paket"},
    {"write its [[package]] into a file, and name that with --from",
     "tulis [[package]] untuk tabel itu di sebuah berkas, lalu sebutkan berkas itu dengan --from"},
    {"{} in the uploads cannot be read", "{} di folder unggahan tidak dapat dibaca"},
    {"the mapping {} does not fit: {}", "pemetaan {} tidak cocok: {}"},
    {"Warning: the mapping does not fit: {}.", "Peringatan: pemetaan tidak cocok: {}."},
    {"the mapping could not be tested: {}", "pemetaan tidak dapat diuji: {}"},
    {"The mapping fits the database and the files.",
     "Pemetaan cocok dengan basis data dan berkasnya."},
    {"Please read {}. The comment on each rule gives its evidence.",
     "Mohon baca {}. Komentar pada setiap aturan menyebut buktinya."},
    {"Kembar looks for the packages and their files, and writes these rules into {}.",
     "Kembar mencari paket dan berkasnya, lalu menulis aturannya ke {}."},
    {"Warning: the sample mapping stays: {}. Later, type:",
     "Peringatan: pemetaan contoh tetap dipakai: {}. Nanti, ketik:"},
};

constexpr Words kFindingMessages[] = {
    {"the database has no table {}, so no row belongs to a package",
     "basis data tidak punya tabel {}, sehingga tidak ada baris yang masuk paket"},
    {"the database has no table of files {}", "basis data tidak punya tabel berkas {}"},
    {"only {} of {} values of {} are in {}", "hanya {} dari {} nilai {} yang ada di {}"},
    {"only {} of {} rows of {} have a path", "hanya {} dari {} baris {} yang punya path"},
    {"only {} of {} paths in {} lead to a file", "hanya {} dari {} path di {} yang menuju berkas"},
    {"only {} of {} sizes in {} are those of the files",
     "hanya {} dari {} ukuran di {} yang sama dengan ukuran berkasnya"},
    {"only {} of {} hashes in {} are those of the files",
     "hanya {} dari {} hash di {} yang sama dengan hash berkasnya"},
    {"it assigns none of the {} files to a package",
     "tidak satu pun dari {} berkas yang dimasukkan ke dalam paket"},
};

}  // namespace

std::span<const Words> ProposalTexts() { return kProposalTexts; }
std::span<const Words> FindingMessages() { return kFindingMessages; }

}  // namespace kembar::text_table
