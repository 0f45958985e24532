// SPDX-License-Identifier: Apache-2.0
// row.cc — see row.h. It maps rows of SiRUP's procurement plan (RUP), releases of the Open
// Contracting Data Standard 1.1, and rows of LKPP's ISB exports of an SPSE.
#include "tools/import/row.h"

#include <algorithm>
#include <map>
#include <nlohmann/json.hpp>
#include <vector>

#include "replicator/base/bytes.h"
#include "replicator/base/decimal.h"
#include "replicator/base/digest.h"
#include "replicator/base/utf8.h"
#include "replicator/log/record.h"

namespace kembar::import {
namespace {

constexpr size_t kDepthMax = 128;
constexpr int kDigitsMax = 60;
constexpr size_t kExcerptBytes = 24;

// What the JSON library found wrong, without the places and quotations that it adds.
std::string PlainReason(std::string_view what) {
  const size_t why = what.find(" - ");
  what.remove_prefix(why == std::string_view::npos ? what.find("] ") + 2 : why + 3);
  return "invalid JSON: " + std::string(what.substr(0, what.find("; last read")));
}

// ---- The fields of a row ------------------------------------------------------------------------

enum class Type { kAbsent, kNull, kNumber, kString, kOther };
struct Field {
  Type type = Type::kAbsent;
  std::string text;  // a number as it is written in the file, or a decoded string
};

// A JSON object. A path is a JSON Pointer (RFC 6901) through objects, "/tender/value/amount". The
// contents of arrays are checked but not kept. The row is filled by the events of the JSON parser.
class Row : public nlohmann::json_sax<nlohmann::json> {
 public:
  // Rejects invalid UTF-8, repeated keys, and nesting deeper than kDepthMax.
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
    return At(path).type == Type::kString ? Tidy(At(path).text, 1000) : "";
  }
  // The field's exact decimal if it is a number or a string with a number; otherwise empty.
  std::string Decimal(std::string_view path) const {
    return ExactDecimal(Tidy(At(path).text, 100));
  }

  bool null() override { return Keep(Type::kNull); }
  bool boolean(bool) override { return Keep(Type::kOther); }
  bool number_integer(int64_t v) override { return Keep(Type::kNumber, std::to_string(v)); }
  bool number_unsigned(uint64_t v) override { return Keep(Type::kNumber, std::to_string(v)); }
  bool number_float(double, const string_t& text) override { return Keep(Type::kNumber, text); }
  bool string(string_t& text) override { return Keep(Type::kString, std::move(text)); }
  bool binary(binary_t&) override { return Fail("binary value"); }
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
    return true;
  }

  bool parse_error(std::size_t position, const std::string&,
                   const nlohmann::json::exception& e) override {
    const size_t at = position > 0 ? position - 1 : 0;
    return Fail(PlainReason(e.what()) + " at byte " + std::to_string(offset_ + at) + ", near " +
                Excerpt(bytes_, at - std::min(at, kExcerptBytes / 2)));
  }

 private:
  bool Keep(Type type, std::string text = {}) {
    if (path_ends_.empty()) return Fail("not a JSON object");
    if (arrays_ > 0 || fields_.try_emplace(path_, Field{type, std::move(text)}).second) return true;
    return Fail("key \"" + Tidy(path_, 80) + "\" appears twice");
  }

  bool Open(bool is_array) {
    if (is_array) ++arrays_;
    path_ends_.push_back(path_.size());
    return path_ends_.size() <= kDepthMax ||
           Fail("nested deeper than " + std::to_string(kDepthMax));
  }

  bool Close(bool is_array) {
    if (is_array) --arrays_;
    path_ends_.pop_back();
    return true;
  }

  // The parser stops at the first event that returns false.
  bool Fail(std::string reason) {
    error_ = std::move(reason);
    return false;
  }

  std::map<std::string, Field, std::less<>> fields_;
  const Field absent_ = {};
  std::string_view bytes_;
  size_t offset_ = 0;
  std::string path_;
  std::vector<size_t> path_ends_;  // the length of the path of each open object or array
  size_t arrays_ = 0;              // how many of these are arrays
  std::string error_;
};

Status Wrong(std::string_view key, const std::string& why) {
  return {Code::kInvalid, std::string(key.substr(1)) + " " + why};
}

// A code such as kd_tender or id: a number or a string of digits from 1 to 2^63-1.
Result<std::string> ReadCode(const Row& row, std::string_view key) {
  const auto& [type, text] = row.At(key);
  if (type == Type::kAbsent) return Wrong(key, "is missing");
  if (type == Type::kNull) return Wrong(key, "is null");
  if (type == Type::kOther) return Wrong(key, "is not a number");
  const std::string shown = Tidy(text, 40);
  if (!IsDigits(text)) return Wrong(key, "\"" + shown + "\" is not a whole positive number");
  if (text[0] == '0') return Wrong(key, text == "0" ? "is 0" : "\"" + shown + "\" begins with 0");
  int64_t code = 0;
  if (!ReadNumber(text, &code)) return Wrong(key, shown + " does not fit in 64 bits");
  return text;
}

// ---- RUP and OCDS -------------------------------------------------------------------------------

// Reads an OCDS identifier. It is a string; the id of a release may also be an integer.
Result<std::string> ReadIdentifier(const Row& row, std::string_view key, bool number_allowed) {
  const Field& field = row.At(key);
  if (field.type == Type::kAbsent) return Wrong(key, "is missing");
  const bool number = number_allowed && field.type == Type::kNumber;
  if (field.type != Type::kString && !number) return Wrong(key, "is not a string");
  if (field.text.empty()) return Wrong(key, "is empty");
  if (HasControlCharacter(field.text)) return Wrong(key, "contains a control character");
  return field.text;
}

// The amount at `path` if it is in rupiah. The standard allows an amount without a currency. A text
// that is not a number, such as "221,000,000.00", is an error: the package would have no value.
Result<std::string> RupiahAmount(const Row& row, const std::string& path) {
  const Field& currency = row.At(path + "/currency");
  if (currency.type == Type::kString && !currency.text.empty() && currency.text != "IDR") {
    return std::string();
  }
  std::string amount = row.Decimal(path + "/amount");
  const std::string text = row.Text(path + "/amount");
  if (!amount.empty() || text.empty()) return amount;
  return Status(Code::kInvalid, "amount \"" + Tidy(text, 40) + "\" is not a number");
}

Status MapRup(const Row& row, RowDraft* draft) {
  ASSIGN_OR_RETURN(std::string id, ReadCode(row, "/id"));
  draft->package = "rup/" + id;
  draft->item = "rup";
  draft->title = row.Text("/nama");
  draft->unit = row.Text("/nama_satker");
  draft->value = row.Decimal("/total_pagu");
  return Status::Ok();
}

Status MapOcds(const Row& row, RowDraft* draft) {
  ASSIGN_OR_RETURN(draft->package, ReadIdentifier(row, "/ocid", false));
  ASSIGN_OR_RETURN(std::string id, ReadIdentifier(row, "/id", true));
  for (std::string_view taken : {"rup/", "tender/", "nontender/"}) {
    if (draft->package == kNoPackage || draft->package.starts_with(taken)) {
      return {Code::kInvalid,
              "ocid \"" + Tidy(draft->package, 80) + "\" is not an OCDS identifier"};
    }
  }
  draft->item = "release/" + id;
  for (std::string_view path :
       {"/tender/title", "/planning/budget/project", "/planning/project", "/title"}) {
    if (draft->title.empty()) draft->title = row.Text(path);
  }
  for (std::string_view path : {"/tender/procuringEntity/name", "/buyer/name"}) {
    if (draft->unit.empty()) draft->unit = row.Text(path);
  }
  ASSIGN_OR_RETURN(draft->value, RupiahAmount(row, "/tender/value"));
  if (!IsZero(draft->value)) return Status::Ok();
  ASSIGN_OR_RETURN(draft->value, RupiahAmount(row, "/planning/budget/amount"));
  return Status::Ok();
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
Result<std::string> KeyPart(const Row& row, std::string_view key) {
  if (!row.IsGiven(key)) return std::string("?");
  const Field& field = row.At(key);
  if (field.type == Type::kOther) return Wrong(key, "is neither text nor a number");
  std::string text = Tidy(field.text, field.text.size());
  // Some exports write days with a time of midnight, some without.
  if (key.starts_with("/tgl_") && text.size() > 10 && text[10] == 'T') text.resize(10);
  std::string out;
  for (const char c : text) {
    const bool special = c == '|' || c == '%' || c == '?';
    out += special ? "%" + ToHex(std::string_view(&c, 1)) : std::string(1, c);
  }
  return out;
}

Result<std::string> ItemName(const Dataset& dataset, const Row& row) {
  std::string item(dataset.name);
  char separator = '/';
  for (std::string_view key : dataset.keys) {
    if (key.empty()) break;
    ASSIGN_OR_RETURN(std::string part, KeyPart(row, key));
    item += separator + part;
    separator = '|';
  }
  std::string addendum = row.Decimal("/versi_addendum");
  if (!dataset.keys[0].empty() && !IsZero(addendum)) item += "|addendum " + addendum;
  if (item.size() <= kItemBytesMax) return item;
  return Tidy(item, kItemBytesMax) + "|" + ToHex(Sha256({item})).substr(0, 16);
}

Status MapIsb(const Row& row, RowDraft* draft) {
  bool tender = row.IsGiven("/kd_tender");
  bool nontender = row.IsGiven("/kd_nontender");
  if (tender && nontender) return {Code::kInvalid, "has both kd_tender and kd_nontender"};
  if (!tender && !nontender) {
    // A row of the list of work units belongs to no package.
    const bool is_unit = row.Has("/kd_satker") && row.Has("/status_satker");
    if (!is_unit) return {Code::kInvalid, "has neither kd_tender nor kd_nontender"};
    ASSIGN_OR_RETURN(const std::string unit, ReadCode(row, "/kd_satker"));
    draft->package = kNoPackage;
    draft->item = "satker/" + unit;
    return Status::Ok();
  }
  ASSIGN_OR_RETURN(std::string code, ReadCode(row, tender ? "/kd_tender" : "/kd_nontender"));
  draft->package = (tender ? "tender/" : "nontender/") + code;

  const auto* const dataset = std::ranges::find_if(kDatasets, [&row](const Dataset& one) {
    return std::ranges::all_of(
        one.columns, [&row](std::string_view column) { return column.empty() || row.Has(column); });
  });
  if (dataset == std::end(kDatasets)) {
    draft->item = "lain/" + ToHex(Sha256({draft->payload})).substr(0, 16);
    return Status::Ok();
  }
  ASSIGN_OR_RETURN(draft->item, ItemName(*dataset, row));
  if (dataset->states_package) {
    draft->title = row.Text("/nama_paket");
    draft->value = row.Decimal(IsZero(row.Decimal("/hps")) ? "/pagu" : "/hps");
    draft->unit = row.Text("/nama_satker");
  }
  return Status::Ok();
}

}  // namespace

Status MapRow(Format format, size_t offset, RowDraft* draft) {
  Row row;
  RETURN_IF_ERROR(row.Parse(draft->payload, offset));
  if (format == Format::kRup) return MapRup(row, draft);
  return format == Format::kOcds ? MapOcds(row, draft) : MapIsb(row, draft);
}

std::string Tidy(std::string_view utf8, size_t bytes_max) {
  constexpr std::string_view kEllipsis = "…";
  std::string out;
  size_t fits = 0;  // the part of `out` that leaves room for the ellipsis
  bool space = false;
  while (!utf8.empty()) {
    const Utf8Character character = FirstCharacter(utf8);
    if (character.code == ' ' || IsControlCharacter(character.code)) {
      space = !out.empty();
    } else {
      if (space) out += ' ';
      space = false;
      out += utf8.substr(0, character.bytes);
      if (out.size() + kEllipsis.size() <= bytes_max) fits = out.size();
    }
    utf8.remove_prefix(character.bytes);
  }
  return out.size() <= bytes_max ? out : out.substr(0, fits).append(kEllipsis);
}

std::string Excerpt(std::string_view bytes, size_t pos) {
  return "\"" + Tidy(ReadableText(bytes.substr(pos, kExcerptBytes)), 3 * kExcerptBytes) + "\"";
}

std::string ExactDecimal(std::string_view text) {
  int exponent = 0;
  if (const size_t e = text.find_first_of("eE"); e != std::string_view::npos) {
    std::string_view power = text.substr(e + 1);
    if (power.starts_with('+')) power.remove_prefix(1);
    if (!ReadNumber(power, &exponent) || exponent < -kDigitsMax || exponent > kDigitsMax) return {};
    text = text.substr(0, e);
  }
  if (!IsDecimal(text)) return {};
  const std::string sign = text.starts_with('-') ? "-" : "";
  text.remove_prefix(sign.size());
  // The exponent moves the point, perhaps over zeros that are not written.
  const int point = static_cast<int>(std::min(text.find('.'), text.size())) + exponent;
  std::string digits(text);
  std::erase(digits, '.');
  if (point < 1) digits.insert(0, static_cast<size_t>(1 - point), '0');
  const auto whole = static_cast<size_t>(std::max(point, 1));
  digits.resize(std::max(digits.size(), whole), '0');
  if (digits.size() > kDigitsMax) return {};
  if (digits.size() > whole) digits.insert(whole, 1, '.');
  return AddDecimals(sign + digits, "0");  // without leading zeros
}

bool IsZero(std::string_view decimal) {
  return decimal.find_first_not_of("-0.") == std::string_view::npos;
}

}  // namespace kembar::import
