// SPDX-License-Identifier: Apache-2.0
// texts_verdict.cc — the words with which kembarctl shows the verdict; see text_table.h.
#include "replicator/health/text_table.h"

namespace kembar::text_table {
namespace {

constexpr Words kVerdictTexts[] = {
    {"Warm standby", "Salinan siaga"},
    {"works", "bekerja"},
    {"does not work", "tidak bekerja"},
    {"All {} checks of this server passed.", "Semua {} pemeriksaan di server ini berhasil."},
    {"no site can be asked whether the data is safe",
     "tidak ada situs yang dapat ditanya apakah data aman"},
    {"SAFE UNTIL", "AMAN SAMPAI"},
    {"No moment is known up to which {} has everything.",
     "Tidak diketahui sampai kapan data di {} lengkap."},
};

}  // namespace

std::span<const Words> VerdictTexts() { return kVerdictTexts; }

}  // namespace kembar::text_table
