// SPDX-License-Identifier: Apache-2.0
// texts.cc — see texts.h. The table comes first. tests/unit/health/texts_test.cc finds rows that no
// program uses any more.
#include "replicator/health/texts.h"

#include <algorithm>
#include <iterator>
#include <optional>

#include "replicator/base/check.h"
#include "replicator/base/decimal.h"
#include "replicator/base/time.h"

namespace kembar {
namespace {

constexpr Words kTexts[] = {
    // The verdict.
    {"Safe", "Aman"},
    {"Warning", "Peringatan"},
    {"Critical", "Kritis"},
    {"Unknown", "Tidak diketahui"},
    {"all tender data up to {} is stored in {}", "semua data tender sampai {} tersimpan di {}"},
    {"There is nothing to do.", "Tidak ada yang perlu dilakukan."},
    {"nothing is wrong", "tidak ada masalah"},
    {"this server does not hold a log yet", "server ini belum menyimpan log"},
    {"{} has not answered since {}", "{} tidak menjawab sejak {}"},
    {"Data up to {} is safe in {}.", "Data sampai {} aman di {}."},
    {"What SPSE accepted after that is not in {}.",
     "Yang masuk ke SPSE setelah itu belum ada di {}."},
    {"What SPSE accepted after {} is in {} only, for now.",
     "Yang masuk ke SPSE setelah {} untuk sementara hanya ada di {}."},
    {"there are two primary sites, {} and {}", "ada dua situs utama, {} dan {}"},
    {"Nothing is lost: each keeps what it accepted. But the two grow apart.",
     "Tidak ada yang hilang: masing-masing menyimpan yang diterimanya. Isinya makin berbeda."},
    {"What one site lacks can be added again later, from quarantine.",
     "Selisihnya dapat dimasukkan lagi nanti, dari karantina."},
    {"{} has the older version {}.", "{} masih memakai versi lama {}."},
    {"Until it is upgraded, these features are off: {}.",
     "Sampai diperbarui, fitur ini tidak aktif: {}."},
    {"has another version", "versinya berbeda"},
    // What to do.
    {"Next: {}", "Selanjutnya: {}"},
    {"call the server room in {}.", "telepon ruang server {}."},
    {"Only the line is cut:  wait. Nothing is lost.",
     "Hanya saluran yang putus:  tunggu. Tidak ada data yang hilang."},
    {"The server is lost:    {}", "Server rusak:              {}"},
    {"call {}. Only the line? Wait; it catches up by itself.",
     "telepon {}. Hanya saluran yang putus? Tunggu; datanya menyusul sendiri."},
    {"start the server in {} again. It fetches by itself what it lacks.",
     "jalankan lagi server di {}. Server itu mengambil sendiri data yang kurang."},
    {"agree where SPSE goes on, and stop it at the other site.",
     "sepakati di mana SPSE diteruskan, lalu hentikan SPSE di situs yang lain."},
    {"It goes on in {}:  {}", "Diteruskan di {}:  {}"},
    {"{} more: {}", "{} lagi: {}"},
    {"ask the committee to upload {} again in SPSE.", "minta Pokja mengunggah ulang {} di SPSE."},
    // Many logs.
    {"of {} logs, {} are critical and {} need a look",
     "dari {} log, {} kritis dan {} perlu dilihat"},
    {"LOG", "LOG"},
    {"STATE", "KEADAAN"},
    {"SINCE", "SEJAK"},
    {"PRIMARY SITE", "SITUS UTAMA"},
    {"PACKAGES", "PAKET"},
    {"{} logs", "{} log"},
    {"all logs", "semua log"},
    {"Log", "Log"},
    {"State", "Keadaan"},
    // Packages and their documents.
    {"Whole: {} of {} documents are stored in {}.", "Lengkap: {} dari {} dokumen tersimpan di {}."},
    {"Incomplete: {} of {} documents are stored in {}.",
     "Tidak lengkap: {} dari {} dokumen tersimpan di {}."},
    {"This package has no documents.", "Paket ini tidak punya dokumen."},
    {"{} rows of the database are stored.", "{} baris basis data tersimpan."},
    {"{} packages", "{} paket"},
    {"CODE", "KODE"},
    {"PACKAGE", "PAKET"},
    {"UNIT", "SATUAN KERJA"},
    {"VALUE", "NILAI"},
    {"MISSING", "KURANG"},
    {"DOCUMENT", "DOKUMEN"},
    {"RECEIVED", "DITERIMA"},
    {"SIZE", "UKURAN"},
    {"STORED IN", "TERSIMPAN DI"},
    {"nowhere", "belum ada"},
    {"complete", "lengkap"},
    {"incomplete", "tidak lengkap"},
    {"at-risk", "mungkin baru di satu situs"},
    // Pages in a browser.
    {"This page is more than 5 minutes old. Load it again before you decide anything.",
     "Halaman ini dibuka lebih dari 5 menit lalu. Muat ulang sebelum mengambil keputusan."},
    {"as of {}, as {} sees it", "keadaan per {}, menurut situs {}"},
    {"age of the newest data that is proven at the other site",
     "umur data terbaru yang terbukti ada di situs lain"},
    {"Packages are listed only at a local address of this server.",
     "Daftar paket hanya ditampilkan di alamat lokal server ini."},
    {"This package is whole at all sites that must hold it.",
     "Paket ini lengkap di semua situs yang harus menyimpannya."},
    {"{} documents of this package are missing here.", "{} dokumen paket ini kurang di sini."},
    {"This package is perhaps at one site only.", "Paket ini mungkin baru ada di satu situs."},
    {"The last change came on {}.", "Perubahan terakhir: {}."},
    {"Code, name or unit", "Kode, nama, atau satuan kerja"},
    {"Search", "Cari"},
    {"all", "semua"},
    {"Checks", "Pemeriksaan"},
    {"Delays", "Jeda data"},
    {"Data to the other site, {}", "Data ke situs lain, {}"},
    {"Silence of a source, {}", "Sumber tidak mengirim, {}"},
    {"last 24 hours", "24 jam terakhir"},
    {"last 30 days", "30 hari terakhir"},
    {"at most {}, {}", "paling lama {}, {}"},
    {"nothing is known yet", "belum ada data"},
    {"Sources", "Sumber data"},
    {"Source", "Sumber"},
    {"Last heard", "Terakhir mengirim"},
    {"Limit", "Batas"},
    {"Package", "Paket"},
    {"Value", "Nilai"},
    {"Document", "Dokumen"},
    {"Received", "Diterima"},
    {"Size", "Ukuran"},
    {"stored", "tersimpan"},
    {"not whole here", "tidak utuh di sini"},
    {"{} free on the disk", "sisa disk {}"},
    {"full around {}", "penuh sekitar {}"},
    // Pages to sign.
    {"Statement of disturbance", "Berita Acara Gangguan"},
    {"Statement about a tender package", "Surat Keterangan Paket Tender"},
    {"Place and date:", "Tempat dan tanggal:"},
    {"Name, office and signature:", "Nama, jabatan, dan tanda tangan:"},
    {"{} is the primary site since {}: {}", "{} menjadi situs utama sejak {}: {}"},
    {"By: {}", "Oleh: {}"},
    {"Assurance given: {}", "Menurut pernyataannya: {}"},
    // Sites, sources and packages.
    {"Log {}, {}", "Log {}, {}"},
    {"Kembar at {}", "Kembar di {}"},
    {"Delay", "Jeda"},
    {"primary site", "situs utama"},
    {"mirror site", "situs cermin"},
    {"left out", "dikeluarkan"},
    {"removed", "dihapus"},
    {"this site", "situs ini"},
    {"connected", "terhubung"},
    {"does not answer", "tidak menjawab"},
    {"does not answer here", "tidak menjawab di sini"},
    {"data up to {}", "data sampai {}"},
    {" and in ", " dan di "},
    {", in ", ", di "},
    {"Database", "Basis data"},
    {"Documents", "Dokumen"},
    {"Packages", "Paket"},
    {"sent {} ago", "mengirim {} lalu"},
    {"retired", "sudah diakhiri"},
    {"Last restore drill: {}", "Uji pemulihan terakhir: {}"},
    {"Restore drill", "Uji pemulihan"},
    {"passed", "berhasil"},
    {"failed", "gagal"},
    {"could-not-run", "tidak dapat berjalan"},
    {"{} whole", "{} lengkap"},
    {"{} incomplete", "{} tidak lengkap"},
    {"{} packages whole", "{} paket lengkap"},
    {"{} packages are incomplete", "{} paket tidak lengkap"},
    {"{} perhaps at one site only", "{} mungkin baru di satu situs"},
    {"running for {}", "berjalan selama {}"},
    {"version {}", "versi {}"},
    // Numbers and times.
    {"yes", "ya"},
    {"NO", "TIDAK"},
    {"none", "tidak ada"},
    {"unknown", "tidak diketahui"},
    {"never", "belum pernah"},
    {"as of {}", "per {}"},
    {"since {}", "sejak {}"},
    {"{} ago", "{} lalu"},
    {"now", "sekarang"},
    {"{} left", "{} lagi"},
    {"{} of {}", "{} dari {}"},
    {"{} s", "{} detik"},
    {"{} min", "{} menit"},
    {"{} h", "{} jam"},
    {"{} days", "{} hari"},
    {kMonths, "Jan Feb Mar Apr Mei Jun Jul Agu Sep Okt Nov Des"},
    // Commands, for those who type what they read.
    {"package", "paket"},
    {"error: ", "gagal: "},
    {"hint: ", "saran: "},
};

// Errors, hints and notes. They are found with their values in them, too.
constexpr Words kMessages[] = {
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

std::string DecimalPoint(Language language) { return language == Language::kEnglish ? "." : ","; }

}  // namespace

std::optional<std::vector<std::string>> MatchText(std::string_view pattern, std::string_view text) {
  std::vector<std::string> values;
  size_t place = pattern.find("{}");
  if (!text.starts_with(pattern.substr(0, place))) return std::nullopt;
  if (place == pattern.npos && text.size() != pattern.size()) return std::nullopt;
  text.remove_prefix(std::min(place, text.size()));
  while (place != pattern.npos) {
    pattern.remove_prefix(place + 2);
    place = pattern.find("{}");
    const std::string_view literal = pattern.substr(0, place);
    size_t end = text.find(literal);
    if (place == pattern.npos)
      end = text.ends_with(literal) ? text.size() - literal.size() : text.npos;
    if (end == text.npos) return std::nullopt;
    values.emplace_back(text.substr(0, end));
    text.remove_prefix(end + literal.size());
  }
  return values;
}

std::string Translate(std::string_view english, Language language) {
  if (language == Language::kEnglish) return std::string(english);
  for (const Words& words : kTexts) {
    const auto values = MatchText(words.english, english);
    const auto is_place = [](const std::string& value) {
      return value.starts_with('{') && value.find('}') == value.size() - 1;
    };
    if (values && std::ranges::all_of(*values, is_place)) return Fill(words.indonesian, *values);
  }
  for (const Words& words : kMessages) {
    if (const auto values = MatchText(words.english, english))
      return Fill(words.indonesian, *values);
  }
  for (const std::string_view between : {"\n", ": ", "; "}) {
    const size_t at = english.find(between);
    if (at == english.npos) continue;
    return Translate(english.substr(0, at), language) + std::string(between) +
           Translate(english.substr(at + between.size()), language);
  }
  return std::string(english);
}

std::string Fill(std::string_view text, const std::vector<std::string>& values) {
  std::string filled;
  for (const std::string& value : values) {
    const size_t place = text.find("{}");
    CHECK(place != text.npos);
    filled.append(text.substr(0, place)).append(value);
    text.remove_prefix(place + 2);
  }
  CHECK(text.find("{}") == text.npos);
  return filled.append(text);
}

size_t PlacesIn(std::string_view text) {
  size_t count = 0;
  for (size_t at = text.find("{}"); at != text.npos; at = text.find("{}", at + 2)) ++count;
  return count;
}

std::vector<Words> AllTexts() {
  std::vector<Words> all(std::begin(kTexts), std::end(kTexts));
  all.insert(all.end(), std::begin(kMessages), std::end(kMessages));
  return all;
}

std::string GroupDigits(std::string_view digits, Language language) {
  std::string out;
  for (size_t i = 0; i < digits.size(); ++i) {
    if (i > 0 && (digits.size() - i) % 3 == 0) out += language == Language::kEnglish ? ',' : '.';
    out += digits[i];
  }
  return out;
}

std::string RupiahText(std::string_view decimal, Language language) {
  if (!IsDecimal(decimal)) return std::string(decimal);
  const bool negative = decimal.starts_with('-');
  const std::string_view digits = decimal.substr(negative ? 1 : 0);
  const size_t point = std::min(digits.find('.'), digits.size());
  std::string_view whole = digits.substr(0, point);
  std::string sen(digits.substr(std::min(point + 1, digits.size())));
  whole.remove_prefix(std::min(whole.find_first_not_of('0'), whole.size() - 1));
  sen.erase(sen.find_last_not_of('0') + 1);
  if (sen.size() == 1) sen += '0';
  return (negative ? "-Rp " : "Rp ") + GroupDigits(whole, language) +
         (sen.empty() ? "" : DecimalPoint(language) + sen);
}

std::string BytesText(uint64_t bytes, Language language) {
  constexpr std::string_view kUnits[] = {" B", " kB", " MB", " GB", " TB", " PB", " EB"};
  size_t unit = 0;
  uint64_t scale = 1;
  while (unit + 1 < std::size(kUnits) && bytes / scale >= 1000) {
    scale *= 1000;
    ++unit;
  }
  std::string out = std::to_string(bytes / scale);
  const uint64_t tenth = unit == 0 ? 0 : bytes % scale / (scale / 10);
  if (bytes / scale < 100 && tenth > 0) out += DecimalPoint(language) + std::to_string(tenth);
  return out.append(kUnits[unit]);
}

std::string SiteName(std::string_view node) {
  std::string name(node);
  if (!name.empty() && name[0] >= 'a' && name[0] <= 'z') name[0] = static_cast<char>(name[0] - 32);
  return name;
}

std::string InSites(const std::vector<std::string>& nodes, Language language) {
  std::string text;
  for (size_t i = 0; i < nodes.size(); ++i) {
    if (i > 0) text += Translate(i + 1 < nodes.size() ? ", in " : " and in ", language);
    text += SiteName(nodes[i]);
  }
  return text;
}

std::string DurationText(int64_t ms, Language language) {
  const int64_t seconds = std::max<int64_t>(ms, 0) / 1'000;
  const auto say = [&](std::string_view unit, int64_t unit_s) {
    return Fill(Translate(unit, language), {std::to_string(seconds / unit_s)});
  };
  if (seconds >= 2 * 86'400) return say("{} days", 86'400);
  if (seconds >= 3'600) return say("{} h", 3'600);
  return seconds >= 60 ? say("{} min", 60) : say("{} s", 1);
}

std::string MomentText(int64_t time_us, int64_t now_us, Language language) {
  std::string text = FormatTime(time_us, "%H:%M:%S %Z");
  if (language == Language::kIndonesian) std::replace(text.begin(), text.end(), ':', '.');
  if (FormatTime(time_us, "%F") == FormatTime(now_us, "%F")) return text;
  const std::string months = Translate(kMonths, language);
  const auto month = static_cast<size_t>(std::stoi(FormatTime(time_us, "%m")) - 1);
  return std::to_string(std::stoi(FormatTime(time_us, "%d"))) + " " + months.substr(month * 4, 3) +
         FormatTime(time_us, " %Y ") + text;
}

}  // namespace kembar
