// SPDX-License-Identifier: Apache-2.0
// texts_page.cc — the words of `account`, `page` and `report`; see text_table.h.
#include "replicator/health/text_table.h"

namespace kembar::text_table {
namespace {

constexpr Words kPageTexts[] = {
    {"only a person can change the page, and {} is none",
     "hanya orang yang dapat mengubah halaman, dan {} bukan orang"},
    {"use the certificate of a person", "pakai sertifikat milik seseorang"},
    {"the file {} cannot be read", "berkas {} tidak dapat dibaca"},
    {"a password is one line of 12 to 256 characters",
     "kata sandi adalah satu baris berisi 12 sampai 256 karakter"},
    {"without --password-file, Kembar makes one", "tanpa --password-file, Kembar membuatkannya"},
    {"Warning: no package has the work unit {} yet.",
     "Peringatan: belum ada paket dengan satuan kerja {}."},
    {"say which packages this person may see", "sebutkan paket mana yang boleh dilihat orang ini"},
    {"add --all, or --unit with the name of a work unit",
     "tambahkan --all, atau --unit dengan nama satuan kerja"},
    {"there is an account {} already", "akun {} sudah ada"},
    {"--replace gives it these packages and a new password",
     "--replace memberinya paket ini dan kata sandi baru"},
    {"{} can log in at every site, and sees {} packages.",
     "{} dapat masuk di setiap situs, dan melihat {} paket."},
    {"The committee's page: {}", "Halaman untuk Pokja: {}"},
    {"A person gets an account with: sudo kembarctl account add NAME --all",
     "Akun dibuat dengan: sudo kembarctl account add NAMA --all"},
    {"The SHA-256 fingerprint of the page's certificate:", "Sidik SHA-256 sertifikat halaman:"},
    {"The password, which is shown only now: {}",
     "Kata sandinya, yang hanya ditampilkan sekali ini: {}"},
    {"there is no account {}", "tidak ada akun {}"},
    {"{} cannot log in any more, and is logged out.",
     "{} tidak dapat masuk lagi, dan sesinya berakhir."},
    {"all packages", "semua paket"},
    {"ACCOUNT", "AKUN"},
    {"SEES", "MELIHAT"},
    {"MADE", "DIBUAT"},
    {"{} accounts", "{} akun"},
    {"the log does not hold the table {}", "log tidak memuat tabel {}"},
    {"the table {} lacks the column {}", "tabel {} tidak memiliki kolom {}"},
    {"Office: {}", "Kantor: {}"},
    {"Whom to call: {}", "Yang dihubungi: {}"},
    {"Codes of tenders: {}", "Kode tender: {}"},
    {"Schedule: {}", "Jadwal: {}"},
    {"Names of stages: {}", "Nama tahap: {}"},
    {"Zone of the schedules: {}", "Zona waktu jadwal: {}"},
    {"say what is to be changed", "sebutkan apa yang akan diubah"},
    {"this node is too old to write such a statement",
     "versi situs ini terlalu lama untuk menulis surat seperti itu"},
    {"upgrade it, or name another one with --at", "perbarui, atau sebutkan situs lain dengan --at"},
    {"the statement of {} cannot be read", "surat dari {} tidak dapat dibaca"},
};

}  // namespace

std::span<const Words> PageTexts() { return kPageTexts; }

}  // namespace kembar::text_table
