// SPDX-License-Identifier: Apache-2.0
// texts_messages.cc — errors, hints and notes that are translated with their values; see
// text_table.h.
#include "replicator/health/text_table.h"

namespace kembar::text_table {
namespace {

constexpr Words kCommonMessages[] = {
    {"nothing listens there", "tidak ada layanan di alamat itu"},
    {"is kembard running? Its port is 7401, unless the configuration says otherwise",
     "apakah kembard berjalan? Port-nya 7401, kecuali konfigurasi menyebut yang lain"},
    {"that is the status page, for a browser", "itu halaman status, untuk peramban"},
    {"Kembar's own port is 7401", "port Kembar sendiri 7401"},
    {"no host has this name", "tidak ada komputer dengan nama ini"},
    {"try its address instead", "coba alamat IP-nya"},
    {"there is no way to that network", "jaringan itu tidak dapat dicapai"},
    {"there is no way to that host", "komputer itu tidak dapat dicapai"},
    {"no answer", "tidak ada jawaban"},
    {"no answer in time", "tidak ada jawaban tepat waktu"},
    {"is the network or VPN up?", "apakah jaringan atau VPN aktif?"},
    {"is the network or VPN up? Does the site use TLS?",
     "apakah jaringan atau VPN aktif? Apakah situs itu memakai TLS?"},
    {"the connection was lost", "sambungan terputus"},
    {"the certificates do not fit", "sertifikat tidak cocok"},
    {"the connection is closed at once", "sambungan langsung ditutup"},
    {"does the site accept your certificate? See --tls-cert and --tls-ca",
     "apakah situs itu menerima sertifikat Anda? Lihat --tls-cert dan --tls-ca"},
    {"see --tls-cert and --tls-ca", "lihat --tls-cert dan --tls-ca"},
    {"no site answers", "tidak ada situs yang menjawab"},
    {"no site is given", "alamat situs belum disebutkan"},
    {"--node HOST:PORT, or once: export KEMBAR_NODE=HOST:PORT",
     "--node HOST:PORT, atau sekali saja: export KEMBAR_NODE=HOST:PORT"},
    {"no site is called {}", "tidak ada situs bernama {}"},
    {"see {}", "lihat {}"},
    {"there is no log yet", "belum ada log"},
    {"create one with {}", "buat dengan {}"},
    {"there is no log {}", "tidak ada log {}"},
    {"there are {} logs; which one?", "ada {} log; yang mana?"},
    {"--log {}, or once: {}", "--log {}, atau sekali saja: {}"},
    {"there is no package {}", "tidak ada paket {}"},
    {"there are {} and {}; which one?", "ada {} dan {}; yang mana?"},
    {"give the whole name", "sebutkan nama lengkapnya"},
    {"no package has \"{}\" in its code, title, unit or vendor",
     "tidak ada paket dengan \"{}\" pada kode, nama, satuan kerja, atau penyedia"},
    {"try one word of the title. Done on paper? {}",
     "coba satu kata dari nama paket. Dikerjakan di kertas? {}"},
    {"--as-of {} is not a time", "--as-of {} bukan waktu"},
    {"--as-of {} (the end of that day) or --as-of {}",
     "--as-of {} (akhir hari itu) atau --as-of {}"},
    {"--as-of {} is in the future; on this machine it is now {}",
     "--as-of {} ada di masa depan; di mesin ini sekarang {}"},
    {"add a time zone such as WIB or +07; for the newest state, leave --as-of out",
     "tulis zona waktu setelah jam, misalnya WIB atau +07; untuk yang terbaru, hapus --as-of"},
    {"--as-of was read in this machine's time zone, as {}",
     "--as-of dibaca dalam zona waktu mesin ini, sebagai {}"},
    {"The restored files belong to {}.", "Berkas yang dipulihkan menjadi milik {}."},
    {"The files belong to root. For the application, add --owner USER, or use chown -R.",
     "Berkas ini milik root. Untuk aplikasi, tambahkan --owner USER, atau pakai chown -R."},
    {"it was still being written when it was recorded", "berkas ini masih ditulis ketika direkam"},
    {"its real time is not within the years 1677 to 2262",
     "waktu aslinya di luar tahun 1677 sampai 2262"},
    {"warning: {} newer documents are left out",
     "peringatan: {} dokumen yang lebih baru tidak disertakan"},
    {"A file is recorded some seconds after its row. Without --as-of, you get the newest files.",
     "Berkas direkam beberapa detik setelah barisnya. Tanpa --as-of, Anda mendapat yang terbaru."},
    {"there is no command {}", "tidak ada perintah {}"},
    {"there is no option {}", "tidak ada opsi {}"},
    {"{} is one word too many", "kata {} berlebih"},
    {"did you mean {}?", "maksudnya {}?"},
    {"choose one of:{}", "pilih salah satu:{}"},
    {"not confirmed; nothing was changed", "tidak dikonfirmasi; tidak ada yang diubah"},
};

}  // namespace

std::span<const Words> CommonMessages() { return kCommonMessages; }

}  // namespace kembar::text_table
