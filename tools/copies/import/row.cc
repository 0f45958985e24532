// SPDX-License-Identifier: Apache-2.0
// row.cc — see row.h. It maps rows of SiRUP's procurement plan (RUP), releases of the Open
// Contracting Data Standard 1.1, and rows of LKPP's ISB exports of an SPSE.
#include "tools/copies/import/row.h"

#include <algorithm>
#include <map>
#include <nlohmann/json.hpp>
#include <set>
#include <span>
#include <utility>
#include <vector>

#include "replicator/base/bytes.h"
#include "replicator/base/decimal.h"
#include "replicator/base/digest.h"
#include "replicator/base/time.h"
#include "replicator/base/utf8.h"
#include "replicator/log/record.h"
#include "replicator/schema/limits.h"
#include "tools/copies/import/bounds.h"
#include "tools/copies/import/table.h"
#include "tools/copies/import/text.h"

namespace kembar::import {
namespace {

constexpr size_t kKeptPathBytesMax = 64;  // no field that is mapped has a longer path
constexpr size_t kExcerptBytes = 24;

// What the JSON library found wrong, without the places and quotations that it adds.
Msg PlainReason(std::string_view what) {
  const size_t why = what.find(" - ");
  what.remove_prefix(why == std::string_view::npos ? what.find("] ") + 2 : why + 3);
  return Msg("invalid JSON: {}", {what.substr(0, what.find("; last read"))});
}

// ---- The fields of a row ------------------------------------------------------------------------

enum class Type { kAbsent, kNull, kNumber, kString, kOther };
struct Field {
  Type type = Type::kAbsent;
  std::string text;  // a number as it is written in the file, or a decoded string
};

// A JSON object. A path is a JSON Pointer (RFC 6901) through objects, "/tender/value/amount". The
// contents of arrays are checked but not kept. The row is filled by the events of the JSON parser.
// A key such as "KD_TENDER" or "Nama Paket" is also found under its ColumnKey.
class Row : public nlohmann::json_sax<nlohmann::json> {
 public:
  // Rejects invalid UTF-8, repeated keys, and nesting deeper than kNestingMax.
  Status Parse(std::string_view bytes, size_t offset) {
    bytes_ = bytes;
    offset_ = offset;
    try {
      if (nlohmann::json::sax_parse(bytes.begin(), bytes.end(), this)) return {};
    } catch (const std::exception& e) {
      error_ = PlainReason(e.what());
    }
    return {Code::kInvalid, error_};
  }

  const Field& At(std::string_view path) const {
    const auto found = fields_.find(path);
    return found == fields_.end() ? absent_ : found->second;
  }
  bool Has(std::string_view path) const { return At(path).type != Type::kAbsent; }
  bool IsGiven(std::string_view path) const { return Has(path) && At(path).type != Type::kNull; }
  // The field's text, tidied, if it is a string; otherwise empty.
  std::string Text(std::string_view path) const {
    return At(path).type == Type::kString ? Tidy(PlainSpaces(At(path).text), 1000) : "";
  }
  bool HasKeyWith(std::string_view part) const {
    return std::ranges::any_of(
        fields_, [part](const auto& field) { return field.first.find(part) != std::string::npos; });
  }

  bool null() override { return Keep(Type::kNull); }
  bool boolean(bool) override { return Keep(Type::kOther); }
  bool number_integer(int64_t v) override { return Keep(Type::kNumber, std::to_string(v)); }
  bool number_unsigned(uint64_t v) override { return Keep(Type::kNumber, std::to_string(v)); }
  bool number_float(double, const string_t& text) override { return Keep(Type::kNumber, text); }
  bool string(string_t& text) override { return Keep(Type::kString, std::move(text)); }
  bool binary(binary_t&) override { return Fail(Msg("binary value")); }
  bool start_object(std::size_t) override {
    return (path_ends_.empty() || Keep(Type::kOther)) && Open(false);
  }
  bool start_array(std::size_t) override { return Keep(Type::kOther) && Open(true); }
  bool end_object() override { return Close(false); }
  bool end_array() override { return Close(true); }

  bool key(string_t& name) override {
    if (arrays_ > 0) return true;
    path_.resize(path_ends_.back());
    path_ += '/';
    for (const char c : name) path_ += c == '~' ? "~0" : c == '/' ? "~1" : std::string(1, c);
    return keys_.back().insert(name).second ||
           Fail(Msg("key {} appears twice", {QuotedExcerpt(path_, 80)}));
  }

  bool parse_error(std::size_t position, const std::string&,
                   const nlohmann::json::exception& e) override {
    const size_t at = position > 0 ? position - 1 : 0;
    return Fail(
        Msg("{} at byte {}, near {}",
            {PlainReason(e.what()), offset_ + at,
             QuotedExcerpt(bytes_.substr(at - std::min(at, kExcerptBytes / 2), kExcerptBytes))}));
  }

 private:
  bool Keep(Type type, std::string text = {}) {
    if (path_ends_.empty()) return Fail(Msg("not a JSON object"));
    if (arrays_ > 0 || path_.size() > kKeptPathBytesMax) return true;
    const bool is_plain = path_.find_first_not_of("abcdefghijklmnopqrstuvwxyz_", 1) == path_.npos;
    if (path_ends_.size() == 1 && !is_plain) {
      fields_.try_emplace("/" + ColumnKey(path_), Field{type, text});
    }
    fields_.insert_or_assign(path_, Field{type, std::move(text)});
    return true;
  }

  bool Open(bool is_array) {
    if (is_array) ++arrays_;
    path_ends_.push_back(path_.size());
    keys_.emplace_back();
    return path_ends_.size() <= kNestingMax || Fail(Msg("nested deeper than {}", {kNestingMax}));
  }

  bool Close(bool is_array) {
    if (is_array) --arrays_;
    path_ends_.pop_back();
    keys_.pop_back();
    return true;
  }

  // The parser stops at the first event that returns false.
  bool Fail(Msg reason) {
    error_ = std::move(reason);
    return false;
  }

  std::map<std::string, Field, std::less<>> fields_;
  const Field absent_ = {};
  std::string_view bytes_;
  size_t offset_ = 0;
  std::string path_;
  std::vector<size_t> path_ends_;            // the length of the path of each open object or array
  size_t arrays_ = 0;                        // how many of these are arrays
  std::vector<std::set<std::string>> keys_;  // the keys that each of them has had
  Msg error_;
};

Status Wrong(std::string_view key, const Msg& why) {
  return {Code::kInvalid, Msg("{} {}", {key.substr(1), why})};
}

// Spreadsheets and pandas write the code 7001 as "7001.0" or "7.001". Other texts stay as they are.
std::string PlainCode(const Field& field, const RowSource& source) {
  std::string text = PlainSpaces(field.text);
  if (IsDigits(text) || text.starts_with('0') ||
      text.find_first_not_of("0123456789., ") != text.npos) {
    return text;
  }
  const Result<std::string> number =
      field.type == Type::kNumber ? Result<std::string>(text) : ReadAmount(text, source.amounts);
  return number.ok() && IsDigits(ShortDecimal(*number)) ? ShortDecimal(*number) : text;
}

// A code such as kd_tender or id: a number or a string of digits from 1 to 2^63-1.
Result<std::string> ReadCode(const Row& row, std::string_view key, const RowSource& source) {
  const Type type = row.At(key).type;
  if (type == Type::kAbsent) return Wrong(key, Msg("is missing"));
  if (type == Type::kNull) return Wrong(key, source.of_table ? Msg("is empty") : Msg("is null"));
  if (type == Type::kOther) return Wrong(key, Msg("is not a number"));
  const std::string text = PlainCode(row.At(key), source);
  if (IsShortened(text)) return Wrong(key, DigitsLost(text).what());
  if (!IsDigits(text))
    return Wrong(key, Msg("{} is not a whole positive number", {QuotedExcerpt(text)}));
  if (text[0] == '0')
    return Wrong(key, text == "0" ? Msg("is 0") : Msg("{} begins with 0", {QuotedExcerpt(text)}));
  int64_t code = 0;
  if (!ReadNumber(text, &code))
    return Wrong(key, Msg("{} does not fit in 64 bits", {Tidy(text, 40)}));
  return text;
}

// Sets the draft's value to the amount at `path`. It is empty only if the field is.
Status ReadValue(const Row& row, std::string_view path, const RowSource& source, RowDraft* draft) {
  const Field& field = row.At(path);
  if (field.type == Type::kOther) return Wrong(path, Msg("is not a number"));
  const std::string_view text = Trim(field.text);
  draft->value = ExactDecimal(text);
  // A program writes an exponent with all digits; a spreadsheet does not.
  const bool has_exponent =
      !source.of_table && !draft->value.empty() && text.find_first_of("eE") != text.npos;
  if (text.empty() || has_exponent || (field.type == Type::kNumber && !draft->value.empty())) {
    return {};
  }
  const Result<std::string> amount = ReadAmount(text, source.amounts);
  if (!amount.ok()) return Wrong(path, amount.status().what());
  draft->interpreted = draft->interpreted || *amount != draft->value;
  draft->value = *amount;
  return {};
}

// ---- RUP and OCDS -------------------------------------------------------------------------------

struct RupColumns {
  std::string_view code, title, value;
};
// SiRUP's older exports, and today's.
constexpr RupColumns kRupLayouts[] = {{"/id", "/nama", "/total_pagu"},
                                      {"/kd_rup", "/nama_paket", "/pagu"}};
// The columns of these, of its pages, and of people's own tables.
constexpr std::string_view kRupCodes[] = {"/kd_rup", "/kode_rup", "/id_rup"};
constexpr std::string_view kRupTitles[] = {"/nama", "/nama_paket", "/paket"};
constexpr std::string_view kRupValues[] = {"/total_pagu", "/pagu", "/jumlah_pagu", "/nilai_pagu"};
constexpr std::string_view kRupUnits[] = {"/nama_satker", "/satuan_kerja", "/nama_satuan_kerja",
                                          "/satker"};

// The one of `columns` that the row has; empty: none. Two may only repeat each other.
Result<std::string_view> OnlyOf(const Row& row, std::span<const std::string_view> columns) {
  std::string_view found;
  for (const std::string_view column : columns) {
    if (!row.Has(column)) continue;
    if (found.empty()) found = column;
    if (row.At(found).text == row.At(column).text) continue;
    return Status(
        Code::kInvalid,
        Msg("has both {} and {}, which fit the same field; rename the one that is not meant",
            {found.substr(1), column.substr(1)}));
  }
  return found;
}

// Reads an OCDS identifier. It is a string; the id of a release may also be an integer.
Result<std::string> ReadIdentifier(const Row& row, std::string_view key, bool number_allowed) {
  const Field& field = row.At(key);
  if (field.type == Type::kAbsent) return Wrong(key, Msg("is missing"));
  const bool number = number_allowed && field.type == Type::kNumber;
  if (field.type != Type::kString && !number) return Wrong(key, Msg("is not a string"));
  if (field.text.empty()) return Wrong(key, Msg("is empty"));
  if (HasControlCharacter(field.text)) return Wrong(key, Msg("contains a control character"));
  return field.text;
}

// Sets the draft's value to the OCDS amount at `path` if that is in rupiah. The standard allows an
// amount without a currency. False: it has another currency.
Result<bool> ReadRupiah(const Row& row, const std::string& path, const RowSource& source,
                        MappedRow* mapped) {
  const std::string currency = row.Text(path + "/currency");
  const std::string folded = Folded(currency);
  if (folded.empty() || folded == "idr" || folded == "rp" || !row.IsGiven(path + "/amount")) {
    // Some publishers write the number itself in place of the object.
    const bool is_bare = row.At(path).type == Type::kNumber || row.At(path).type == Type::kString;
    RETURN_IF_ERROR(ReadValue(row, is_bare ? path : path + "/amount", source, &mapped->draft));
    return true;
  }
  mapped->draft.value.clear();
  mapped->note = Msg(
      "{} has the currency {}; the release is recorded, but only rupiah become the package's value",
      {path.substr(1), QuotedExcerpt(currency)});
  return false;
}

// The columns that an export defines, if the row has all those of one export only.
Result<RupColumns> ColumnsOfPlan(const Row& row) {
  const auto fits = [&row](const RupColumns& one) {
    return row.Has(one.code) && row.Has(one.title) && row.Has(one.value);
  };
  if (std::ranges::count_if(kRupLayouts, fits) == 1)
    return *std::ranges::find_if(kRupLayouts, fits);
  RupColumns found;
  // Beside another code, "id" only numbers the rows, unless they look like an older export.
  const bool is_older = row.Has(kRupLayouts[0].title) || row.Has(kRupLayouts[0].value);
  std::vector<std::string_view> codes(std::from_range, kRupCodes);
  if (is_older) codes.push_back(kRupLayouts[0].code);
  ASSIGN_OR_RETURN(found.code, OnlyOf(row, codes));
  if (found.code.empty()) found.code = kRupLayouts[0].code;
  ASSIGN_OR_RETURN(found.title, OnlyOf(row, kRupTitles));
  ASSIGN_OR_RETURN(found.value, OnlyOf(row, kRupValues));
  // INAPROC's downloads of plans and of purchases both have "Total Nilai (Rp)". Only that of plans
  // has "Cara Pengadaan".
  if (found.value.empty() && row.Has("/total_nilai") && row.Has("/cara_pengadaan"))
    found.value = "/total_nilai";
  return found;
}

Status MapRup(const Row& row, const RowSource& source, MappedRow* mapped) {
  RowDraft* const draft = &mapped->draft;
  ASSIGN_OR_RETURN(const RupColumns columns, ColumnsOfPlan(row));
  const auto& [code, title, value] = columns;
  ASSIGN_OR_RETURN(const std::string id, ReadCode(row, code, source));
  ASSIGN_OR_RETURN(const std::string_view unit, OnlyOf(row, kRupUnits));
  if (title.empty() && value.empty()) {
    return {Code::kInvalid,
            Msg("has no title (nama or nama_paket) and no value (total_pagu or pagu)")};
  }
  if (title.empty()) mapped->note = Msg("has no nama or nama_paket, so the package gets no title");
  if (value.empty()) mapped->note = Msg("has no total_pagu or pagu, so the package gets no value");
  draft->package = "rup/" + id;
  draft->item = "rup";
  draft->title = row.Text(title);
  draft->unit = row.Text(unit);
  // LKPP marks what was bought by "realisasi", and its records (pencatatan) by "_pct".
  draft->is_plan = !draft->title.empty() && !value.empty() && !row.HasKeyWith("realisasi") &&
                   !row.HasKeyWith("_pct");
  draft->interpreted = title != kRupTitles[0] || value != kRupValues[0];
  return ReadValue(row, value, source, draft);
}

void ReadReleaseDate(const Row& row, MappedRow* mapped) {
  const std::string text = row.Text("/date");
  if (text.empty()) return;
  Result<int64_t> time_us = ParseTime(text);
  if (!time_us.ok()) {
    const Result<std::string> day = ReadDate(text);
    if (day.ok()) time_us = ParseTime(*day);
  }
  if (time_us.ok()) {
    mapped->draft.date_us = *time_us;
  } else {
    mapped->note =
        Msg("date {} cannot be read, so the release counts as the oldest", {QuotedExcerpt(text)});
  }
}

Status MapOcds(const Row& row, const RowSource& source, MappedRow* mapped) {
  RowDraft* const draft = &mapped->draft;
  if (!row.Has("/ocid") && row.Has("/url")) {
    return {Code::kInvalid, Msg("is only a link to a release; import the file that it names")};
  }
  ASSIGN_OR_RETURN(draft->package, ReadIdentifier(row, "/ocid", false));
  std::string id = "compiled";
  if (!source.compiled || row.IsGiven("/id")) {
    ASSIGN_OR_RETURN(id, ReadIdentifier(row, "/id", true));
  }
  for (std::string_view taken : {"rup/", "tender/", "nontender/"}) {
    if (draft->package == kNoPackage || draft->package.starts_with(taken)) {
      return Wrong("/ocid",
                   Msg("{} is not an OCDS identifier", {QuotedExcerpt(draft->package, 80)}));
    }
  }
  draft->item = "release/" + id;
  ReadReleaseDate(row, mapped);
  draft->title = row.Text("/tender/title");
  draft->unit = row.Text("/tender/procuringEntity/name");
  ASSIGN_OR_RETURN(const bool in_rupiah, ReadRupiah(row, "/tender/value", source, mapped));
  draft->of_tender = {!draft->title.empty(), !IsZero(draft->value), !draft->unit.empty()};
  for (std::string_view path : {"/planning/budget/project", "/planning/project", "/title"}) {
    if (draft->title.empty()) draft->title = row.Text(path);
  }
  if (draft->unit.empty()) draft->unit = row.Text("/buyer/name");
  if (!in_rupiah || !IsZero(draft->value)) return {};
  return ReadRupiah(row, "/planning/budget/amount", source, mapped).status();
}

// ---- ISB ---------------------------------------------------------------------------------------
//
// An export file does not name its dataset, and its file name varies. So the columns decide which
// dataset it is. The keys below are unique in 15,000 real rows from one year of one regency.
// * An addendum repeats its SPPBJ, contract or SPMK with versi_addendum 1. It is another item.
// * A BAP/BAST is repeated for each day of export (_event_date); these rows are versions. Two
//   payments may share both numbers, but not the day of the BAP.

constexpr size_t kItemBytesMax = 200;

struct Dataset {
  std::string_view name;
  std::string_view columns[2];  // a row with all these columns belongs to this dataset
  std::string_view keys[3];
  bool states_package = false;  // its rows give the package's title, value and unit
};

// The first dataset that matches is used, because later steps repeat the columns of earlier ones.
constexpr Dataset kDatasets[] = {
    {"jadwal", {"/kd_tahapan"}, {"/kd_tahapan"}},
    {"peserta", {"/kd_peserta"}, {"/kd_peserta"}},
    {"bapbast", {"/no_bast", "/no_bap"}, {"/no_bast", "/no_bap", "/tgl_bap"}},
    {"spmk", {"/no_spmk_spp"}, {"/no_spmk_spp"}},
    {"kontrak", {"/no_kontrak"}, {"/no_kontrak"}},
    {"sppbj", {"/no_sppbj"}, {"/no_sppbj"}},
    {"nilai", {"/kd_rup_paket", "/nilai_kontrak"}, {"/kd_penyedia"}},
    {"selesai", {"/nama_paket", "/tgl_selesai_nontender"}, {}, true},
    {"selesai", {"/nama_paket", "/tgl_penetapan_pemenang"}, {}, true},
    {"pengumuman", {"/nama_paket", "/tgl_pengumuman_nontender"}, {}, true},
    {"pengumuman", {"/nama_paket", "/tgl_pengumuman_tender"}, {}, true},
};

// Makes one part of a natural key from text that people typed: tidies white space, writes "?" for
// null, and escapes the separator of parts.
// `respelled`: a spreadsheet or pandas has written the row, with its own codes and dates.
Result<std::string> KeyPart(const Row& row, std::string_view key, const RowSource& source,
                            bool respelled) {
  if (!row.IsGiven(key)) return std::string("?");
  const Field& field = row.At(key);
  if (field.type == Type::kOther) return Wrong(key, Msg("is neither text nor a number"));
  std::string text = Tidy(field.text, field.text.size());
  // Some exports write days with a time of midnight, some without.
  if (key.starts_with("/tgl_") && text.size() > 10 && text[10] == 'T') text.resize(10);
  if (respelled && IsShortened(text)) return Wrong(key, DigitsLost(text).what());
  if (respelled && key.starts_with("/kd_")) text = PlainCode(field, source);
  if (source.of_table && key.starts_with("/tgl_")) {
    const Result<std::string> day = ReadDate(text, source.dates);
    if (!day.ok()) return Wrong(key, day.status().what());
    text = *day;
  }
  std::string out;
  for (const char c : text) {
    const bool special = c == '|' || c == '%' || c == '?';
    out += special ? "%" + ToHex(std::string_view(&c, 1)) : std::string(1, c);
  }
  return out;
}

Result<std::string> ItemName(const Dataset& dataset, const Row& row, const RowSource& source,
                             bool respelled) {
  std::string item(dataset.name);
  char separator = '/';
  for (std::string_view key : dataset.keys) {
    if (key.empty()) break;
    ASSIGN_OR_RETURN(std::string part, KeyPart(row, key, source, respelled));
    item += separator + part;
    separator = '|';
  }
  const std::string typed = Tidy(row.At("/versi_addendum").text, 100);
  const std::string addendum = respelled ? ShortDecimal(ExactDecimal(typed)) : ExactDecimal(typed);
  if (!dataset.keys[0].empty() && addendum.empty() && !typed.empty() && typed != "-") {
    return Wrong("/versi_addendum",
                 Msg("{} is not a whole positive number", {QuotedExcerpt(typed)}));
  }
  if (!dataset.keys[0].empty() && !IsZero(addendum)) item += "|addendum " + addendum;
  if (item.size() <= kItemBytesMax) return item;
  return Tidy(item, kItemBytesMax) + "|" + ToHex(Sha256({item})).substr(0, 16);
}

Status MapIsb(const Row& row, const RowSource& source, MappedRow* mapped) {
  RowDraft* const draft = &mapped->draft;
  bool tender = row.IsGiven("/kd_tender");
  bool nontender = row.IsGiven("/kd_nontender");
  if (tender && nontender) return {Code::kInvalid, Msg("has both kd_tender and kd_nontender")};
  if (!tender && !nontender) {
    // A row of the list of work units belongs to no package.
    const bool is_unit = row.Has("/kd_satker") && row.Has("/status_satker");
    if (!is_unit) return {Code::kInvalid, Msg("has neither kd_tender nor kd_nontender")};
    ASSIGN_OR_RETURN(const std::string unit, ReadCode(row, "/kd_satker", source));
    draft->package = kNoPackage;
    draft->item = "satker/" + unit;
    return Status::Ok();
  }
  const std::string_view key = tender ? "/kd_tender" : "/kd_nontender";
  ASSIGN_OR_RETURN(const std::string code, ReadCode(row, key, source));
  draft->package = (tender ? "tender/" : "nontender/") + code;

  const auto* const dataset = std::ranges::find_if(kDatasets, [&row](const Dataset& one) {
    return std::ranges::all_of(
        one.columns, [&row](std::string_view column) { return column.empty() || row.Has(column); });
  });
  if (dataset == std::end(kDatasets)) {
    draft->item = "lain/" + ToHex(Sha256({draft->payload})).substr(0, 16);
    mapped->note = Msg("fits no known dataset, so it gives its package no title and no value");
    return Status::Ok();
  }
  const bool respelled = source.of_table || code != row.At(key).text;
  ASSIGN_OR_RETURN(draft->item, ItemName(*dataset, row, source, respelled));
  if (!dataset->states_package) return {};
  draft->title = row.Text("/nama_paket");
  draft->unit = row.Text("/nama_satker");
  RETURN_IF_ERROR(ReadValue(row, "/hps", source, draft));
  if (!IsZero(draft->value)) return {};
  RETURN_IF_ERROR(ReadValue(row, "/pagu", source, draft));
  if (!IsZero(draft->value))
    mapped->note = Msg("hps is empty or 0, so the package's value is its pagu");
  return {};
}

std::optional<ImportFormat> FormatOfFields(const Row& row) {
  return FormatOfColumns([&row](const std::string& key) { return row.Has("/" + key); });
}

Status CheckLength(const Msg& what, std::string_view text, size_t bytes_max) {
  if (text.size() <= bytes_max) return {};
  return {Code::kInvalid, Msg("{} is longer than {} bytes", {what, bytes_max})};
}

}  // namespace

Result<MappedRow> MapRow(ImportFormat format, std::string_view json, const RowSource& source) {
  RETURN_IF_ERROR(CheckLength(Msg("the row"), json, kPayloadBytesMax));
  if (json.empty())
    return Status(Code::kInvalid, Msg("is empty, because there is a comma too many"));
  Row row;
  RETURN_IF_ERROR(row.Parse(json, source.offset));
  if (format == ImportFormat::kRup && !row.Has(kRupValues[0])) {
    // An ISB row also names its RUP package, but no RUP row has the code of a tender.
    const std::optional<ImportFormat> own = FormatOfFields(row);
    if (own == ImportFormat::kOcds || own == ImportFormat::kIsb) {
      return Status(Code::kInvalid,
                    Msg("is a row of another format; use {}", {ImportCommand(*own)}));
    }
  }
  MappedRow mapped;
  mapped.draft.payload = json;
  const auto map = format == ImportFormat::kRup    ? MapRup
                   : format == ImportFormat::kOcds ? MapOcds
                                                   : MapIsb;
  RETURN_IF_ERROR(map(row, source, &mapped));
  RETURN_IF_ERROR(CheckLength(Msg("the package's name"), mapped.draft.package, kNameBytesMax));
  RETURN_IF_ERROR(CheckLength(Msg("the item's name"), mapped.draft.item, kNameBytesMax));
  return mapped;
}

std::optional<ImportFormat> FormatOfColumns(const std::function<bool(const std::string&)>& has) {
  const auto has_one = [&has](std::span<const std::string_view> paths) {
    return std::ranges::any_of(paths,
                               [&has](auto path) { return has(std::string(path.substr(1))); });
  };
  if (has("ocid") || has("releases") || has("records")) return ImportFormat::kOcds;
  if (has("kd_tender") || has("kd_nontender")) return ImportFormat::kIsb;
  if (has_one(kRupCodes) || (has("id") && has_one(kRupValues))) return ImportFormat::kRup;
  if (has("status_satker")) return ImportFormat::kIsb;
  if (has("contract_number") || has("nomor_kontrak") || has("no_kontrak"))
    return ImportFormat::kManual;
  return std::nullopt;
}

std::optional<ImportFormat> FormatOfRow(std::string_view json) {
  Row row;
  if (json.size() > kPayloadBytesMax || !row.Parse(json, 0).ok()) return std::nullopt;
  return FormatOfFields(row);
}

bool IsAmountColumn(const std::string& key) {
  return key == "hps" || key == "total_nilai" || std::ranges::count(kRupValues, "/" + key) > 0;
}

bool IsExportColumn(const std::string& key) {
  const std::string path = "/" + key;
  return IsAmountColumn(key) || key.starts_with("kd_") || key == "id" || key == "ocid" ||
         std::ranges::count(kRupCodes, path) + std::ranges::count(kRupTitles, path) +
                 std::ranges::count(kRupUnits, path) >
             0;
}

std::string ImportCommand(ImportFormat format) {
  constexpr const char* kNames[] = {"rup", "ocds", "isb", "manual"};
  return std::string("kembarctl import ") + kNames[static_cast<size_t>(format)];
}

}  // namespace kembar::import
