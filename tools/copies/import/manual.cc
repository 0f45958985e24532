// SPDX-License-Identifier: Apache-2.0
#include "tools/copies/import/manual.h"

#include <algorithm>
#include <array>
#include <nlohmann/json.hpp>
#include <utility>

#include "replicator/base/decimal.h"
#include "replicator/base/json.h"
#include "replicator/base/utf8.h"
#include "replicator/schema/items.h"
#include "replicator/schema/limits.h"
#include "tools/copies/import/amount.h"
#include "tools/copies/import/date.h"
#include "tools/copies/import/text.h"

namespace kembar::import {
namespace {

constexpr size_t kColumnBytesMax = 4'096;
constexpr size_t kExactDigitsMax = 15;  // of a number in a spreadsheet

struct Column {
  std::string_view name;
  bool needed;              // the column must exist, and no row may leave it empty
  std::string_view others;  // its other keys, between blanks; an earlier one is preferred
};
constexpr std::array<Column, 10> kColumns = {{
    {"package", true, " kode_paket package_code id_paket kode_tender paket "},
    {"title", true, " nama_paket nama_pengadaan judul nama_pekerjaan uraian pekerjaan "},
    {"unit", true, " satuan_kerja nama_satker satker unit_kerja opd nama_opd skpd "},
    {"value", true, " nilai_kontrak contract_value nilai amount "},
    {"method", true, " metode_pengadaan metode_pemilihan metode "},
    {"vendor", true, " nama_penyedia penyedia rekanan supplier "},
    {"contract_number", true,
     " contractnumber contract_no nomor_kontrak no_kontrak nomor_spk no_spk "},
    {"contract_date", true,
     " contractdate tanggal_kontrak tgl_kontrak tanggal_spk tgl_spk tanggal "},
    {"recommendation_letter", false,
     " recommendationletter surat_rekomendasi nomor_surat_rekomendasi rekomendasi "},
    {"attachments", false, " attachment lampiran "},
}};

// 0 for the column's own name, more for its other keys, and npos for all else.
size_t Distance(const Column& column, const std::string& key) {
  if (key == column.name) return 0;
  const size_t at = column.others.find(" " + key + " ");
  return at == std::string::npos ? at : at + 1;
}

// The name of a column -> its place in the table.
using Places = std::map<std::string_view, size_t>;

Result<Places> FindPlaces(const Table& table) {
  const auto bad = [&table](const Status& what) {
    return what.Prepend(Msg("row {}", {table.header.number})).WithHint(ManualHeaderHint());
  };
  Places places;
  for (const Column& column : kColumns) {
    const auto best = std::ranges::min_element(
        table.keys, {}, [&column](const std::string& key) { return Distance(column, key); });
    const auto place = static_cast<size_t>(best - table.keys.begin());
    if (Distance(column, *best) == std::string::npos) {
      if (!column.needed) continue;
      return bad({Code::kInvalid, Msg("column \"{}\" is missing", {column.name})});
    }
    if (std::ranges::count(table.keys, *best) > 1)
      return bad(table.Wrong(place, Msg("appears twice")));
    places[column.name] = place;
  }
  return places;
}

// Replaces each line break or tab in a cell, and the blanks around it, by `between`.
std::string JoinLines(std::string_view text, char between) {
  std::string joined;
  while (!text.empty()) {
    const size_t end = std::min(text.find_first_of("\r\n\t"), text.size());
    const std::string_view line = Trim(text.substr(0, end));
    if (!line.empty() && !joined.empty()) joined += between;
    joined += line;
    text.remove_prefix(std::min(end + 1, text.size()));
  }
  return joined;
}

std::vector<std::string> AttachmentsIn(std::string_view text) {
  std::vector<std::string> names;
  while (!text.empty()) {
    const size_t end = std::min(text.find(';'), text.size());
    const std::string_view name = Trim(text.substr(0, end));
    const std::string word = Folded(name);
    if (word.find_first_not_of('-') != word.npos && word != "tidak ada") names.emplace_back(name);
    text.remove_prefix(std::min(end + 1, text.size()));
  }
  return names;
}

class ContractReader {
 public:
  ContractReader(const Table& table, Places places) : table_(table), places_(std::move(places)) {
    for (const Column& column : kColumns) {
      if (column.needed) needed_ = std::max(needed_, places_.at(column.name) + 1);
    }
    for (const SheetRow& row : table.rows) {
      if (!table.CheckShape(row, needed_).ok()) continue;
      const Cell& value = row.At(places_.at("value"));
      if (value.kind == Cell::Kind::kText) amounts_.Learn(value.text);
      dates_.Learn(row.At(places_.at("contract_date")).text);
    }
  }

  // Says how dates are read, and names the columns whose contents are not recorded.
  void AddNotes(std::vector<Reject>* notes) const {
    if (const Msg note = dates_.Note(); !note.empty()) notes->push_back({0, note});
    std::set<size_t> unused;
    for (const SheetRow& row : table_.rows) {
      if (!table_.CheckShape(row, needed_).ok()) continue;
      for (const Cell& cell : row.cells) unused.insert(cell.column);
    }
    for (const auto& [name, place] : places_) unused.erase(place);
    std::string names;
    for (const size_t place : unused) names += (names.empty() ? "" : ", ") + table_.NameOf(place);
    if (!names.empty())
      notes->push_back({0, Msg("these columns are not recorded: {}", {Tidy(names, 500)})});
  }

  Result<RowDraft> Read(const SheetRow& row) const {
    RETURN_IF_ERROR(table_.CheckShape(row, needed_));
    std::map<std::string_view, std::string> fields;
    for (const Column& column : kColumns) {
      const auto place = places_.find(column.name);
      if (place == places_.end()) continue;
      const Cell& cell = row.At(place->second);
      RETURN_IF_ERROR(table_.CheckCell(cell));
      Result<std::string> text = ReadCell(column, cell);
      if (!text.ok()) return table_.Wrong(place->second, text.status().what());
      fields[column.name] = *std::move(text);
    }
    RowDraft draft{.package = fields["package"],
                   .item = ManualItem(fields["contract_number"]),
                   .title = fields["title"],
                   .value = fields["value"],
                   .unit = fields["unit"],
                   .attachments = AttachmentsIn(fields["attachments"]),
                   .row = row.number};
    nlohmann::ordered_json payload;
    for (const Column& column : kColumns) {
      if (column.name != "package") payload[std::string(column.name)] = fields[column.name];
    }
    payload["attachments"] = draft.attachments;
    draft.payload = payload.dump();
    return draft;
  }

 private:
  // Returns the cell's text in its standard form. Rejects texts that a log would refuse.
  Result<std::string> ReadCell(const Column& column, const Cell& cell) const {
    const std::string_view name = column.name;
    const std::string plain = name == "attachments" ? cell.text : PlainSpaces(cell.text);
    std::string text = name == "title" ? Tidy(plain, kNameBytesMax)
                                       : JoinLines(plain, name == "attachments" ? ';' : ' ');
    const size_t bytes_max = name == "package" || name == "unit" ? kNameBytesMax : kColumnBytesMax;
    if (column.needed && text.empty()) return Status(Code::kInvalid, Msg("is empty"));
    if (HasControlCharacter(text))
      return Status(Code::kInvalid, Msg("contains a control character"));
    if (text.size() > bytes_max) {
      return Status(Code::kInvalid, Msg("is longer than {} bytes", {bytes_max}));
    }
    const bool is_number = cell.kind == Cell::Kind::kNumber;
    if (name == "value") return ReadContractValue(text, is_number);
    if (name == "contract_date") return ReadContractDate(text, is_number);
    if (name != "package" && name != "contract_number" && name != "recommendation_letter")
      return text;
    if (IsShortened(text) || (is_number && text.size() > kExactDigitsMax)) return DigitsLost(text);
    if (cell.kind != Cell::Kind::kDate) return text;
    return Status(
        Code::kInvalid,
        Msg("has become a date in the spreadsheet; format the cell as text, and type it again"));
  }

  Result<std::string> ReadContractValue(const std::string& text, bool is_number) const {
    ASSIGN_OR_RETURN(std::string value,
                     is_number ? Result<std::string>(text) : ReadAmount(text, amounts_));
    if (IsZero(value) || value.starts_with('-')) {
      return Status(Code::kInvalid, Msg("{} is not more than 0", {QuotedExcerpt(text)}));
    }
    const size_t point = std::min(value.find('.'), value.size());
    if (value.size() <= point + 3) return value;
    // Databases write four zeros and more. Three may be a group that has lost its dot.
    if (value.size() > point + 4 && IsZero(value.substr(point + 3)))
      return value.substr(0, point + 3);
    return Status(Code::kInvalid, Msg("{} has more than two digits of sen", {QuotedExcerpt(text)}));
  }

  Result<std::string> ReadContractDate(const std::string& text, bool is_number) const {
    const std::string date = DateOfDays(text, table_.since_1904);
    if (date.empty() || !IsDecimal(text)) return ReadDate(text, dates_);
    if (is_number) return ReadDate(date);
    // A CSV file does not say from which year its spreadsheet counts.
    return Status(Code::kInvalid,
                  Msg("{} is a spreadsheet's number of a day; format the cell as a date",
                      {QuotedExcerpt(text)}));
  }

  const Table& table_;
  const Places places_;
  size_t needed_ = 0;  // a row needs so many fields
  AmountStyle amounts_;
  DateStyle dates_;
};

// Finds packages by what people type for them.
class PackageNames {
 public:
  explicit PackageNames(const TenderCodes& tender_codes) {
    for (const auto& [code, packages] : tender_codes) tender_codes_[Folded(code)] = packages;
  }

  void Add(const std::string& package) {
    if (!exact_.insert(package).second) return;
    const std::string folded = Folded(package);
    whole_[folded].push_back(package);
    const size_t slash = folded.find('/');
    if (slash == folded.npos) return;
    codes_[folded.substr(slash + 1)].push_back(package);
    const size_t last = folded.rfind('/');
    if (last != slash) codes_[folded.substr(last + 1)].push_back(package);
  }

  std::vector<std::string> Find(const std::string& typed) const {
    if (exact_.contains(typed)) return {typed};
    std::string folded = Folded(typed);
    if (const auto found = whole_.find(folded); found != whole_.end()) return found->second;
    // A spreadsheet may have written the code as "10.000.001.000" or "10000001000.0".
    if (!codes_.contains(folded) && !tender_codes_.contains(folded) &&
        folded.find_first_not_of("0123456789.,") == folded.npos) {
      if (const auto number = ReadAmount(folded); number.ok()) folded = ShortDecimal(*number);
    }
    const auto& codes = codes_.contains(folded) ? codes_ : tender_codes_;
    const auto found = codes.find(folded);
    if (found == codes.end()) return {};
    // Two are enough for the message that the code is ambiguous.
    return {found->second.begin(), found->second.begin() + (found->second.size() > 1 ? 2 : 1)};
  }

 private:
  std::set<std::string> exact_;
  std::map<std::string, std::vector<std::string>> whole_;
  std::map<std::string, std::vector<std::string>> codes_;
  TenderCodes tender_codes_;
};

void ChoosePackagesOfFile(PackageNames* names, ImportFile* file) {
  std::vector<RowDraft> good;
  std::map<std::pair<std::string, std::string>, size_t> seen;  // (package, item) -> place in `good`
  for (RowDraft& draft : file->drafts) {
    const std::vector<std::string> found = names->Find(draft.package);
    const std::string typed = "column \"package\": " + QuotedExcerpt(draft.package);
    if (found.size() > 1) {
      file->rejected.push_back({draft.row, Msg("{} may mean {} or {}; write the whole name",
                                               {typed, found[0], found[1]})});
      continue;
    }
    if (found.empty()) names->Add(draft.package);
    if (!found.empty() && found[0] != draft.package) {
      file->notes.push_back({draft.row, Msg("{} means the package {}", {typed, found[0]})});
      draft.package = found[0];
    }
    const auto [at, fresh] = seen.try_emplace({draft.package, draft.item}, good.size());
    if (fresh || ContractEssence(good[at->second].payload) == ContractEssence(draft.payload)) {
      good.push_back(std::move(draft));
      continue;
    }
    file->rejected.push_back({draft.row, Msg("column \"contract_number\": row {} has this package "
                                             "and contract already, with other contents",
                                             {good[at->second].row})});
  }
  file->drafts = std::move(good);
}

}  // namespace

bool IsManualColumn(const std::string& key) {
  return std::ranges::any_of(
      kColumns, [&key](const Column& column) { return Distance(column, key) != key.npos; });
}

Status CheckManualHeader(const Table& table) { return FindPlaces(table).status(); }

Msg ManualHeaderHint() {
  std::string names;
  for (const Column& column : kColumns) {
    names += (names.empty() ? "" : ",") + std::string(column.name);
  }
  return Msg("the header is {}", {names});
}

Status ReadManual(const Table& table, ImportFile* file) {
  ASSIGN_OR_RETURN(Places places, FindPlaces(table));
  const ContractReader reader(table, std::move(places));
  reader.AddNotes(&file->notes);
  for (const SheetRow& row : table.rows) {
    ++file->rows;
    Result<RowDraft> draft = reader.Read(row);
    if (draft.ok()) {
      file->drafts.push_back(*std::move(draft));
    } else {
      file->rejected.push_back({row.number, draft.status().what()});
    }
  }
  return {};
}

void ChoosePackages(const std::set<std::string>& existing, std::span<ImportFile> files,
                    const TenderCodes& tender_codes) {
  PackageNames names(tender_codes);
  for (const std::string& package : existing) names.Add(package);
  // A bare code may stand before the row that has the whole name.
  for (const ImportFile& file : files) {
    for (const RowDraft& draft : file.drafts) {
      const bool is_whole = draft.package.find('/') != std::string::npos;
      if (is_whole && names.Find(draft.package).empty()) names.Add(draft.package);
    }
  }
  for (ImportFile& file : files) ChoosePackagesOfFile(&names, &file);
}

std::string ContractEssence(std::string_view payload) {
  auto json = ParseJson<nlohmann::ordered_json>(payload);
  if (!json.is_object()) return std::string(payload);
  json.erase("recorded_by");
  for (nlohmann::ordered_json& field : json) {
    if (field.is_string()) field = Squeeze(field.get_ref<const std::string&>());
  }
  if (json["value"].is_string()) json["value"] = ShortDecimal(json["value"].get<std::string>());
  return json.dump();
}

}  // namespace kembar::import
