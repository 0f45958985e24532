// SPDX-License-Identifier: Apache-2.0
// texts_checkpoints.cc — the words of the command `checkpoint`; see text_table.h.
#include "replicator/health/text_table.h"

namespace kembar::text_table {
namespace {

constexpr Words kCheckpointTexts[] = {
    {"Print the newest signed checkpoint of the log",
     "Cetak checkpoint bertanda tangan yang terbaru dari log"},
    {"Print the public keys of all sites, the old ones too",
     "Cetak kunci publik semua situs, termasuk yang lama"},
    {"Print the newest one that a mirror has signed too",
     "Cetak yang terbaru yang juga ditandatangani situs cermin"},
    {"Print the oldest kept one that covers this record, and that a mirror has signed",
     "Cetak yang tertua yang mencakup catatan ini, dan yang ditandatangani situs cermin"},
    {"Print the checkpoints that show two histories",
     "Cetak checkpoint yang menunjukkan dua riwayat"},
    {"Give your site's node new keys for signing checkpoints",
     "Beri node situs Anda kunci baru untuk menandatangani checkpoint"},
    {"{node} signs with new keys. Its old public keys stay listed.",
     "{node} menandatangani dengan kunci baru. Kunci publik lamanya tetap terdaftar."},
    {"note: {} could not be asked: {}", "catatan: {} tidak dapat ditanyai: {}"},
    {"note: keys of {} are listed on the word of {}",
     "catatan: kunci {} didaftar menurut keterangan {}"},
    {"note: the order is not signed: {}", "catatan: perintah ini tidak ditandatangani: {}"},
    {"At {}, {} found that {} shows two histories.",
     "Pada {}, {} mendapati bahwa {} menunjukkan dua riwayat."},
    {"No site that was asked has seen two histories.",
     "Tidak ada situs yang ditanyai yang pernah melihat dua riwayat."},
};

constexpr Words kCheckpointMessages[] = {
    {"wait a few seconds; if it lasts, see kembarctl status",
     "tunggu beberapa detik; jika berlanjut, lihat kembarctl status"},
    {"nothing of log {} is signed yet", "belum ada isi log {} yang ditandatangani"},
    {"no mirror has cosigned such a checkpoint of log {} yet",
     "belum ada situs cermin yang ikut menandatangani checkpoint seperti itu dari log {}"},
    {"the version of {} signs no checkpoints", "versi di {} tidak menandatangani checkpoint"},
    {"upgrade that site", "tingkatkan versi situs itu"},
    {"--keys, --evidence, --cosigned and --covering exclude each other",
     "--keys, --evidence, --cosigned dan --covering tidak dapat dipakai bersama"},
    {"give one of them", "berikan salah satunya"},
};

}  // namespace

std::span<const Words> CheckpointTexts() { return kCheckpointTexts; }
std::span<const Words> CheckpointMessages() { return kCheckpointMessages; }

}  // namespace kembar::text_table
