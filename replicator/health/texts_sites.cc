// SPDX-License-Identifier: Apache-2.0
// texts_sites.cc — the words of the commands that join sites, move sources and change the primary
// site; see text_table.h.
#include "replicator/health/text_table.h"

namespace kembar::text_table {
namespace {

constexpr Words kSitesTexts[] = {
    // The writer of a source.
    {"the log {} has no source called {}", "log {} tidak punya sumber bernama {}"},
    {"So far the agent on {} records {} from {}.", "Selama ini agen di {} merekam {} dari {}."},
    {"An agent on {} waits, and may take it at once.",
     "Agen di {} sedang menunggu, dan dapat langsung mengambilnya."},
    {"The log then becomes equal to what the next agent reads. Its history stays.",
     "Log lalu disamakan dengan yang dibaca agen berikutnya. Riwayatnya tetap ada."},
    {"Type the name of the source to move it:", "Ketik nama sumber untuk memindahkannya:"},
    {"The next agent that comes within a week takes {source}.",
     "Agen berikutnya yang datang dalam seminggu mengambil {source}."},
    {"The next agent that comes on {to} within a week takes {source}.",
     "Agen berikutnya yang datang di {to} dalam seminggu mengambil {source}."},
    {"{source} stays with the agent on {host}, which may record it.",
     "{source} tetap pada agen di {host}, yang boleh merekamnya."},
    {"Waiting until the agent on {} has recorded the rest of {}.",
     "Menunggu sampai agen di {} selesai merekam sisa {}."},
    {"its agent is of an older version, and cannot be asked",
     "agennya versi lama, dan tidak dapat ditanyai"},
    {"its agent has not caught up", "agennya belum selesai merekam"},
    {"its agent does not answer", "agennya tidak menjawab"},
    {"its agent was stopped before it had caught up", "agennya dihentikan sebelum selesai merekam"},
    {"Warning: the newest data of {source} may not be in the log: {why:word}.",
     "Peringatan: data terbaru dari {source} mungkin belum ada di log: {why:word}."},
};

}  // namespace

std::span<const Words> SitesTexts() { return kSitesTexts; }

}  // namespace kembar::text_table
