// SPDX-License-Identifier: Apache-2.0
// texts_losses.cc — what a reader of the last copy is told; see text_table.h.
#include "replicator/health/text_table.h"

namespace kembar::text_table {
namespace {

constexpr Words kLossTexts[] = {
    {"DAMAGED TABLE", "TABEL RUSAK"},
    {"DAMAGED PACKAGE", "PAKET RUSAK"},
    {"ROWS LOST", "BARIS HILANG"},
    {"LOST", "HILANG"},
    {"OLDER VERSION", "VERSI LAMA"},
    {"lost: {}", "hilang: {}"},
    {"  an older version stands in for it", "  versi yang lebih lama menggantikannya"},
    {"lost: records {} to {}, whose contents are not known",
     "hilang: catatan {} sampai {}, yang isinya tidak diketahui"},
    {"some records or documents are damaged or missing at this site, and all others were taken",
     "beberapa catatan atau dokumen rusak atau hilang di situs ini, dan semua yang lain sudah "
     "diambil"},
    {"keep this disk; an offline copy or another site may have them",
     "simpan disk ini; salinan luring atau situs lain mungkin masih memilikinya"},
    {"note: {} holds {} more records, which can be read only after a failover",
     "catatan: {} menyimpan {} catatan lagi, yang baru dapat dibaca setelah failover"},
};

}  // namespace

std::span<const Words> LossTexts() { return kLossTexts; }

}  // namespace kembar::text_table
