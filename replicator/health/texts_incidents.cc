// SPDX-License-Identifier: Apache-2.0
// texts_incidents.cc — the words of the commands about incidents; see text_table.h.
#include "replicator/health/text_table.h"

namespace kembar::text_table {
namespace {

constexpr Words kIncidentTexts[] = {
    {"--as-of last-good gives the state of {}.", "--as-of last-good memberikan keadaan pada {}."},
    {"It leaves out {} rows and {} files that were written later, in {} packages.",
     "Pilihan ini tidak memuat {} baris dan {} berkas yang ditulis sesudahnya, di {} paket."},
    {"--as-of newest gives everything that was recorded.",
     "--as-of newest memberikan semua yang sudah direkam."},
    {"It leaves out what was deleted or overwritten.",
     "Pilihan ini tidak memuat apa yang dihapus atau ditimpa."},
    {"The packages with the highest values: {}", "Paket dengan nilai tertinggi: {}"},
    {"It is open.", "Insiden ini masih terbuka."},
    {"It ended at {}, because nothing was missing any more.",
     "Insiden ini berakhir pada {}, karena tidak ada lagi yang hilang."},
    {"It was closed at {} by {}: {}", "Insiden ini ditutup pada {} oleh {}: {}"},
    {"This log has had no incident.", "Log ini belum pernah mengalami insiden."},
    {"restore with --as-of last-good, or: kembarctl incident close ID",
     "pulihkan dengan --as-of last-good, atau: kembarctl incident close ID"},
    {"The warm copies will then lose the same data. Type the id {} to go on:",
     "Salinan siaga lalu kehilangan data yang sama. Ketik id {} untuk melanjutkan:"},
    {"Incident {id} was closed already.", "Insiden {id} sudah ditutup."},
    {"Incident {id} is closed. The log keeps its history.",
     "Insiden {id} ditutup. Riwayatnya tetap ada di log."},
    {"No loss is expected any more.", "Tidak ada lagi penghapusan yang diumumkan."},
    {"Losses until {until:time} raise no incident.",
     "Kehilangan data sampai {until:time} tidak menimbulkan insiden."},
    {"as of the last good moment, record {}", "menurut saat baik terakhir, catatan {}"},
    // The help.
    {"A source has lost much at once", "Sebuah sumber kehilangan banyak data sekaligus"},
    {"While an incident is open, the warm copies stay at its last good moment.",
     "Selama insiden terbuka, salinan siaga tetap pada saat baik terakhirnya."},
    {"List the incidents: what was lost, and the last good moment",
     "Tampilkan insiden: apa yang hilang, dan saat baik terakhir"},
    {"Say that a loss was intended, so that the warm copies follow again",
     "Nyatakan bahwa kehilangan itu disengaja, agar salinan siaga mengikuti lagi"},
    {"The incident, as `incident list` names it",
     "Insidennya, seperti disebut oleh `incident list`"},
    {"Announce a clean-up, so that it raises no incident",
     "Umumkan pembersihan data, agar tidak menimbulkan insiden"},
    {"How long it takes: 30m, 2h or 1d; 0 ends the announcement",
     "Lamanya: 30m, 2h, atau 1d; 0 mengakhiri pengumuman"},
    {"last-good: promote them at the last good moment of an open incident",
     "last-good: promosikan pada saat baik terakhir dari insiden yang terbuka"},
};

constexpr Words kIncidentMessages[] = {
    {"incident {} is open, so the newest state may be damaged",
     "insiden {} masih terbuka, sehingga keadaan terbaru mungkin rusak"},
    {"choose with --as-of last-good or --as-of newest",
     "pilih dengan --as-of last-good atau --as-of newest"},
    {"this log has had no incident, so it has no last good moment",
     "log ini belum pernah mengalami insiden, sehingga tidak punya saat baik terakhir"},
    {"there is no incident {}", "tidak ada insiden {}"},
    {"an incident is closed only with a reason", "insiden hanya dapat ditutup dengan alasan"},
    {"say why the loss was intended: --reason TEXT",
     "sebutkan mengapa kehilangan itu disengaja: --reason TEKS"},
    {"the warm copies stay at the last good moment while an incident is open",
     "salinan siaga tetap pada saat baik terakhir selama ada insiden yang terbuka"},
};

}  // namespace

std::span<const Words> IncidentTexts() { return kIncidentTexts; }
std::span<const Words> IncidentMessages() { return kIncidentMessages; }

}  // namespace kembar::text_table
