// SPDX-License-Identifier: Apache-2.0
// reasons.cc — see reasons.h. The tests of tests/unit/import fail on a reason that the table lacks.
#include "tools/import/reasons.h"

#include <algorithm>
#include <map>
#include <utility>

namespace kembar::import {
namespace {

constexpr size_t kRangesMax = 5;

// A text may follow the name of a key, or a place such as `column "value": `.
constexpr Words kReasons[] = {
    // Cells and fields.
    {"is empty", "kosong"},
    {"is missing", "tidak ada"},
    {"is null", "kosong (null)"},
    {"is 0", "bernilai 0"},
    {"is not a number", "bukan angka"},
    {"is not a string", "bukan teks"},
    {"is neither text nor a number", "bukan teks dan bukan angka"},
    {"appears twice", "muncul dua kali"},
    {"contains a control character", "berisi karakter kontrol"},
    {"is longer than {} bytes", "lebih panjang dari {} byte"},
    {"\"{}\" is not an amount in rupiah such as {} or {}",
     "\"{}\" bukan nilai rupiah seperti {} atau {}"},
    {"\"{}\" can mean two amounts; write all its digits without dots and commas",
     "\"{}\" bermakna ganda; tulis semua angkanya tanpa titik dan koma"},
    {"\"{}\" has lost digits in a spreadsheet; format the cell as text, and type the number again",
     "\"{}\" kehilangan angka di lembar kerja; ubah format sel menjadi teks, lalu ketik ulang"},
    {"\"{}\" is not more than 0", "\"{}\" tidak lebih dari 0"},
    {"\"{}\" has more than two digits of sen", "\"{}\" memiliki lebih dari dua angka sen"},
    {"\"{}\" is not a date such as {} or {}", "\"{}\" bukan tanggal seperti {} atau {}"},
    {"\"{}\" is not a day of the calendar", "tanggal \"{}\" tidak ada di kalender"},
    {"\"{}\" names the wrong day of the week",
     "nama hari pada \"{}\" tidak cocok dengan tanggalnya"},
    {"\"{}\" may have the day or the month first; write the name of the month",
     "\"{}\" bisa diawali tanggal atau bulan; tulis nama bulannya"},
    {"\"{}\" may have the year first; write it with four digits",
     "\"{}\" bisa diawali tahun; tulis tahunnya dengan empat angka"},
    {"\"{}\" has the month first, but the day must come first in this file",
     "\"{}\" diawali bulan, padahal di berkas ini tanggal harus lebih dulu"},
    {"\"{}\" is the next day in Indonesia; write the date without a time",
     "\"{}\" sudah hari berikutnya di Indonesia; tulis tanggalnya tanpa jam"},
    {"\"{}\" is a spreadsheet's number of a day; format the cell as a date",
     "\"{}\" adalah nomor hari lembar kerja; ubah format sel menjadi tanggal"},
    {"has become a date in the spreadsheet; format the cell as text, and type it again",
     "berubah menjadi tanggal di lembar kerja; ubah format sel menjadi teks, lalu ketik ulang"},
    {"\"{}\" is an error of the spreadsheet", "\"{}\" adalah galat lembar kerja"},
    {"has a formula without a value; open the workbook and save it again",
     "berisi rumus tanpa hasil; buka buku kerja itu, lalu simpan lagi"},
    {"is not UTF-8, as the rest of the file is; save the file as UTF-8",
     "bukan UTF-8, berbeda dari isi berkas lainnya; simpan berkas sebagai UTF-8"},
    {"has a quote that is never closed", "tanda kutipnya tidak ditutup"},
    {"has text between the closing quote and the next separator",
     "ada teks di antara tanda kutip penutup dan pemisah berikutnya"},
    {"\"{}\" is not a whole positive number", "\"{}\" bukan bilangan bulat positif"},
    {"\"{}\" begins with 0", "\"{}\" diawali 0"},
    {"\"{}\" is not an OCDS identifier", "\"{}\" bukan pengenal OCDS"},
    {"\"{}\" may mean {} or {}; write the whole name",
     "\"{}\" bisa berarti {} atau {}; tulis nama lengkapnya"},
    {"row {} has this package and contract already, with other contents",
     "baris {} sudah memuat paket dan kontrak ini, dengan isi yang berbeda"},
    // Attachments.
    {"\"{}\" is not a file in the folder of the imported file",
     "\"{}\" bukan berkas di folder berkas yang diimpor"},
    {"\"{}\" is not an ordinary file (symbolic links are not followed)",
     "\"{}\" bukan berkas biasa (symbolic link tidak diikuti)"},
    {"\"{}\" gives no valid path together with this package and contract",
     "\"{}\" tidak membentuk nama yang sah bersama paket dan kontrak ini"},
    {"\"{}\" has the same name as another attachment", "\"{}\" bernama sama dengan lampiran lain"},
    // Rows.
    {"has {} fields, the header has {}; a cell that contains the separator must stand in quotes",
     "berisi {} kolom, baris judul {}; sel yang memuat tanda pemisah harus diberi tanda kutip"},
    {"has {} fields, the header has {}", "berisi {} kolom, baris judul {}"},
    {"has no title (nama or nama_paket) and no value (total_pagu or pagu)",
     "tidak memuat nama (nama atau nama_paket) maupun nilai (total_pagu atau pagu)"},
    {"has neither kd_tender nor kd_nontender", "tidak memuat kd_tender maupun kd_nontender"},
    {"has both kd_tender and kd_nontender", "memuat kd_tender dan kd_nontender sekaligus"},
    {"is a row of another format; use {}", "baris ini berformat lain; gunakan {}"},
    {"is only a link to a release; import the file that it names",
     "hanya tautan ke sebuah rilis; impor berkas yang ditunjuknya"},
    {"the row is longer than {} bytes", "baris ini lebih panjang dari {} byte"},
    {"the package's name is longer than {} bytes", "nama paket lebih panjang dari {} byte"},
    {"the item's name is longer than {} bytes", "nama item lebih panjang dari {} byte"},
    {"is empty, because there is a comma too many", "kosong, karena ada koma berlebih"},
    {"not a JSON object", "bukan objek JSON"},
    {"invalid JSON: {} at byte {}, near {}", "JSON tidak sah ({}) pada byte {}, di dekat {}"},
    {"key \"{}\" appears twice", "kunci \"{}\" muncul dua kali"},
    {"nested deeper than {}", "bersarang lebih dalam dari {}"},
    {"id {} does not fit in 64 bits", "id {} terlalu besar"},
    {"kd_{} does not fit in 64 bits", "kd_{} terlalu besar"},
    // Notes.
    {"\"{}\" means the package {}", "\"{}\" berarti paket {}"},
    {"\"{}\" is read as {}, with the day first",
     "\"{}\" dibaca sebagai {}, dengan tanggal lebih dulu"},
    {"\"{}\" is read as {}, because {} shows that the month comes first",
     "\"{}\" dibaca sebagai {}, karena {} menunjukkan bahwa bulan ditulis lebih dulu"},
    {"\"{}\" is taken as a total or a remark, and left out",
     "\"{}\" dianggap jumlah atau catatan, dan dilewati"},
    {"stands above the header, and is left out", "berada di atas baris judul, dan dilewati"},
    {"these columns are not recorded: {}", "kolom ini tidak dicatat: {}"},
    {"the sheet {} is not read", "lembar {} tidak dibaca"},
    {"is not UTF-8, so it is read as Windows-1252",
     "bukan UTF-8, jadi dibaca sebagai Windows-1252"},
    {"has the currency {}; the release is recorded, but only rupiah become the package's value",
     "bermata uang {}; rilisnya dicatat, tetapi hanya rupiah yang menjadi nilai paket"},
    {"\"{}\" cannot be read, so the release counts as the oldest",
     "\"{}\" tidak terbaca, jadi rilis ini dianggap paling lama"},
    {"has no nama or nama_paket, so the package gets no title",
     "tidak memuat nama atau nama_paket, jadi paketnya tanpa nama"},
    {"has no total_pagu or pagu, so the package gets no value",
     "tidak memuat total_pagu atau pagu, jadi paketnya tanpa nilai"},
    {"is empty or 0, so the package's value is its pagu",
     "kosong atau 0, jadi nilai paket adalah pagunya"},
    {"fits no known dataset, so it gives its package no title and no value",
     "tidak cocok dengan jenis data yang dikenal, jadi tidak memberi nama dan nilai pada paketnya"},
    // Files.
    {"No such file or directory", "berkas tidak ditemukan"},
    {"Is a directory", "ini folder, bukan berkas"},
    {"Permission denied", "tidak boleh dibaca"},
    {"column \"{}\" is missing", "kolom \"{}\" tidak ada"},
    {"has no column kd_rup or id", "tidak memuat kolom kd_rup atau id"},
    {"has no header with known columns; it begins with {}",
     "tidak memuat baris judul dengan kolom yang dikenal; awalnya {}"},
    {"is not JSON, and has no header with known columns; it begins with {}",
     "bukan JSON, dan tidak memuat baris judul dengan kolom yang dikenal; awalnya {}"},
    {"the sheets {} and {} both hold such a table",
     "lembar {} dan {} sama-sama memuat tabel seperti ini"},
    {"truncated at byte {}: the {} that opens at byte {} is never closed",
     "terpotong pada byte {}: {} yang dibuka pada byte {} tidak ditutup"},
    {"expected the end of the file at byte {}, found {}",
     "berkas seharusnya berakhir pada byte {}, tetapi ada {}"},
    {"holds procurement plans of SiRUP", "berisi rencana pengadaan dari SiRUP"},
    {"holds releases of OCDS", "berisi rilis OCDS"},
    {"holds an ISB export of SPSE", "berisi ekspor ISB dari SPSE"},
    {"holds contracts made by hand", "berisi kontrak pengadaan manual"},
    {"is JSON, but contracts made by hand are read from a table",
     "berupa JSON, padahal kontrak manual dibaca dari tabel"},
    {"is a JSON object without rows; it begins with {}",
     "berupa objek JSON tanpa baris data; awalnya {}"},
    {"is a table (CSV or a workbook), but OCDS is read only from JSON",
     "berupa tabel (CSV atau buku kerja), padahal OCDS hanya dibaca dari JSON"},
    {"is a web page or XML; it begins with {}", "berupa halaman web atau XML; awalnya {}"},
    {"is not text", "bukan teks"},
    {"is broken UTF-16 text", "berupa teks UTF-16 yang rusak"},
    {"is UTF-32 text", "berupa teks UTF-32"},
    {"is packed by {}", "dipadatkan dengan {}"},
    {"is a RAR or 7z archive", "berupa arsip RAR atau 7z"},
    {"is a zip archive", "berupa arsip zip"},
    {"is a PDF document", "berupa dokumen PDF"},
    {"is a Word document", "berupa dokumen Word"},
    {"is an Excel 97-2003 workbook, or a workbook with a password",
     "berupa buku kerja Excel 97-2003, atau buku kerja berkata sandi"},
    {"is an .ods or .xlsb workbook", "berupa buku kerja .ods atau .xlsb"},
    {"is a damaged workbook or zip archive ({})",
     "berupa buku kerja atau arsip zip yang rusak ({})"},
    {"is larger than {}", "lebih besar dari {}"},
    {"unpacks to more than {}", "setelah dibuka lebih besar dari {}"},
    {"has more than {} rows", "berisi lebih dari {} baris"},
    {"has more than {} columns", "berisi lebih dari {} kolom"},
    {"has more than {} cells", "berisi lebih dari {} sel"},
    {"does not fit into the memory of this machine", "tidak muat di memori komputer ini"},
    // Hints.
    {"use kembarctl {}", "gunakan kembarctl {}"},
    {"see kembarctl {}", "lihat kembarctl {}"},
    {"the header is {}", "baris judulnya adalah {}"},
    {"split it into smaller files", "pecah menjadi beberapa berkas yang lebih kecil"},
    {"save it again, as UTF-8", "simpan lagi sebagai UTF-8"},
    {"save it as .xlsx", "simpan sebagai .xlsx"},
    {"save it as .xlsx without a password", "simpan sebagai .xlsx tanpa kata sandi"},
    {"save them as .xlsx or CSV, and use {}", "simpan sebagai .xlsx atau CSV, lalu gunakan {}"},
    {"download the JSON form, and use {}", "unduh bentuk JSON-nya, lalu gunakan {}"},
    {"unpack it with {}, and import what comes out", "buka dengan {}, lalu impor hasilnya"},
    {"unpack it with {}", "buka dengan {}"},
    {"unpack it, and import what comes out", "buka arsip itu, lalu impor hasilnya"},
    {"import the file from which it was printed", "impor berkas asalnya, bukan hasil cetaknya"},
    {"copy its table into a spreadsheet", "salin tabelnya ke lembar kerja"},
    {"fetch or save the file again", "unduh atau simpan lagi berkas itu"},
    {"fetch or copy the file again; if it is whole, a quote or bracket is missing",
     "unduh atau salin lagi berkas itu; bila sudah utuh, ada tanda kutip atau kurung yang hilang"},
    {"hide the sheets that are not wanted, or save each sheet as a file of its own",
     "sembunyikan lembar yang tidak diperlukan, atau simpan tiap lembar sebagai berkas sendiri"},
    {"if a spreadsheet opens it, save it as .xlsx; otherwise download it again",
     "bila dapat dibuka di Excel, simpan sebagai .xlsx; bila tidak, unduh lagi"},
    // Around the reasons.
    {"nothing was imported", "tidak ada yang diimpor"},
    {"rows with the same fault or note: {} more",
     "baris dengan kesalahan atau catatan yang sama: {} lagi"},
    {"read {}, appended {}, unchanged {}, rejected {}",
     "dibaca {}, ditambahkan {}, tidak berubah {}, ditolak {}"},
    {"FILE", "BERKAS"},
    {"ROW", "BARIS"},
    {"REJECTED BECAUSE", "DITOLAK KARENA"},
    {"NOTE", "CATATAN"},
};

// A text, taken apart: its place, and its row of the table with the values in it.
struct KnownReason {
  std::string_view place;
  const Words* words = nullptr;
  std::vector<std::string> values;
};

std::optional<KnownReason> Recognise(std::string_view text) {
  std::vector<size_t> starts = {0};
  for (size_t at = text.find(": "); at != text.npos; at = text.find(": ", at + 2)) {
    starts.push_back(at + 2);
  }
  starts.push_back(text.find(' ') + 1);
  std::ranges::sort(starts);
  for (const size_t start : starts) {
    const std::string_view rest = text.substr(start);
    for (const Words& words : kReasons) {
      if (rest.empty() || words.english.front() != rest.front()) continue;
      // `"value": "abc" is …` is a column and a value, not one long value.
      if (start == 7 && text.starts_with("column \"")) continue;
      if (auto values = MatchText(words.english, rest)) {
        return KnownReason{text.substr(0, start), &words, *std::move(values)};
      }
    }
  }
  return std::nullopt;
}

// "FILE: row 4: column "value": " in Indonesian.
std::string IndonesianPlace(std::string_view place) {
  std::string text;
  while (!place.empty()) {
    const size_t colon = place.find(": ");
    std::string part(place.substr(0, colon == place.npos ? colon : colon + 2));
    place.remove_prefix(part.size());
    if (part.starts_with("column ")) part.replace(0, 6, "kolom");
    if (part.starts_with("row ")) part.replace(0, 3, "baris");
    text += part;
  }
  return text;
}

// "12-40, 52, 60-61, …". `rows` is sorted.
std::string RangesText(const std::vector<uint64_t>& rows) {
  std::string text;
  for (size_t first = 0, count = 0; first < rows.size(); ++count) {
    if (count == kRangesMax) return text + ", …";
    size_t last = first;
    while (last + 1 < rows.size() && rows[last + 1] <= rows[last] + 1) ++last;
    text += (text.empty() ? "" : ", ") + std::to_string(rows[first]);
    if (rows[last] > rows[first]) text += "-" + std::to_string(rows[last]);
    first = last + 1;
  }
  return text;
}

}  // namespace

std::optional<std::string> IndonesianReason(std::string_view english) {
  const std::optional<KnownReason> known = Recognise(english);
  if (!known) return std::nullopt;
  return IndonesianPlace(known->place) + Fill(known->words->indonesian, known->values);
}

std::string ReasonIn(Language language, std::string_view english) {
  if (language == Language::kEnglish) return std::string(english);
  return IndonesianReason(english).value_or(std::string(english));
}

std::vector<ReasonLine> SumUp(const std::vector<Reject>& reasons, size_t each_max,
                              Language language) {
  std::vector<const Reject*> sorted;
  sorted.reserve(reasons.size());
  for (const Reject& reason : reasons) sorted.push_back(&reason);
  std::ranges::stable_sort(sorted, {}, &Reject::row);
  std::map<std::pair<std::string_view, const Words*>, size_t> places;
  std::vector<std::vector<const Reject*>> faults;
  for (const Reject* reason : sorted) {
    const KnownReason known = Recognise(reason->reason).value_or(KnownReason());
    const auto [at, fresh] = places.try_emplace({known.place, known.words}, faults.size());
    if (fresh) faults.emplace_back();
    faults[at->second].push_back(reason);
  }
  std::vector<ReasonLine> lines;
  for (const std::vector<const Reject*>& fault : faults) {
    const size_t listed = fault.size() == each_max + 1 ? fault.size() : each_max;
    std::vector<uint64_t> others;
    for (size_t i = 0; i < fault.size(); ++i) {
      const uint64_t row = fault[i]->row;
      if (i >= listed) {
        others.push_back(row);
      } else {
        lines.push_back(
            {row == 0 ? "" : std::to_string(row), ReasonIn(language, fault[i]->reason)});
      }
    }
    if (others.empty()) continue;
    const std::string count = GroupDigits(std::to_string(others.size()), language);
    lines.push_back({others.back() == 0 ? "" : RangesText(others),
                     ReasonIn(language, "rows with the same fault or note: " + count + " more")});
  }
  return lines;
}

}  // namespace kembar::import
