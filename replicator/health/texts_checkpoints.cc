// SPDX-License-Identifier: Apache-2.0
// texts_checkpoints.cc — the words of the command `checkpoint`; see text_table.h.
#include "replicator/health/text_table.h"

namespace kembar::text_table {
namespace {

constexpr Words kCheckpointTexts[] = {
    {"Print the newest signed checkpoint of the log",
     "Cetak checkpoint bertanda tangan yang terbaru dari log"},
};

constexpr Words kCheckpointMessages[] = {
    {"wait a few seconds; if it lasts, see kembarctl status",
     "tunggu beberapa detik; jika berlanjut, lihat kembarctl status"},
};

}  // namespace

std::span<const Words> CheckpointTexts() { return kCheckpointTexts; }
std::span<const Words> CheckpointMessages() { return kCheckpointMessages; }

}  // namespace kembar::text_table
