// SPDX-License-Identifier: Apache-2.0
// mapping.cc — rows of SiRUP's procurement plan (RUP), releases of the Open Contracting Data
// Standard 1.1, and rows of LKPP's ISB exports of an SPSE. See row.h.
#include <algorithm>

#include "replicator/base/bytes.h"
#include "replicator/base/digest.h"
#include "replicator/base/utf8.h"
#include "replicator/log/record.h"
#include "tools/import/row.h"

namespace kembar::import {
namespace {

// Reads an OCDS identifier. It is a string; the id of a release may also be an integer.
Result<std::string> ReadIdentifier(const Row& row, std::string_view key, bool number_allowed) {
  auto odd = [key](std::string_view why) {
    return Status(Code::kInvalid, std::string(key.substr(1)) + " " + std::string(why));
  };
  const Field* field = row.Find(key);
  if (field == nullptr) return odd("is missing");
  bool number = number_allowed && field->type == Field::Type::kNumber;
  if (field->type != Field::Type::kString && !number) return odd("is not a string");
  if (field->text.empty()) return odd("is empty");
  if (HasControlCharacter(field->text)) return odd("contains a control character");
  return field->text;
}

// The amount at `path` if it is in rupiah. The standard allows an amount without a currency. A text
// that is not a number, such as "221,000,000.00", is an error: the package would have no value.
Result<std::string> RupiahAmount(const Row& row, const std::string& path) {
  const Field* currency = row.Find(path + "/currency");
  bool other = currency != nullptr && currency->type == Field::Type::kString &&
               !currency->text.empty() && currency->text != "IDR";
  if (other) return std::string();
  std::string amount = row.Decimal(path + "/amount");
  const std::string text = row.Text(path + "/amount");
  if (!amount.empty() || text.empty()) return amount;
  return Status(Code::kInvalid, "amount \"" + Tidy(text, 40) + "\" is not a number");
}

}  // namespace

Status MapRup(const Row& row, Draft* draft) {
  ASSIGN_OR_RETURN(std::string id, ReadCode(row, "/id"));
  draft->package = "rup/" + id;
  draft->item = "rup";
  draft->title = row.Text("/nama");
  draft->unit = row.Text("/nama_satker");
  draft->value = row.Decimal("/total_pagu");
  return Status::Ok();
}

Status MapOcds(const Row& row, Draft* draft) {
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
// dataset it is. The keys below are unique in one regency's year of 15,000 rows:
// * An addendum repeats its SPPBJ, contract or SPMK with versi_addendum 1: another item.
// * BAP/BAST comes once for each day of export (_event_date) with the same facts: versions. Two
//   payments may share both numbers, but not the day of the BAP.
namespace {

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

bool IsGiven(const Row& row, std::string_view key) {
  const Field* field = row.Find(key);
  return field != nullptr && field->type != Field::Type::kNull;
}

// Makes one part of a natural key from text that people typed: tidies white space, writes "?" for
// null, and escapes the separator of parts.
Result<std::string> KeyPart(const Row& row, std::string_view key) {
  if (!IsGiven(row, key)) return std::string("?");
  const Field* field = row.Find(key);
  if (field->type != Field::Type::kString && field->type != Field::Type::kNumber) {
    return Status(Code::kInvalid, std::string(key.substr(1)) + " is neither text nor a number");
  }
  std::string text = Tidy(field->text, field->text.size());
  // Some exports write days with a time of midnight, some without.
  if (key.starts_with("/tgl_") && text.size() > 10 && text[10] == 'T') text.resize(10);
  std::string out;
  for (char c : text) {
    if (c == '|' || c == '%' || c == '?') {
      out += "%" + ToHex(std::string_view(&c, 1));
    } else {
      out += c;
    }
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

std::string PackageValue(const Row& row) {
  std::string value = row.Decimal("/hps");
  return IsZero(value) ? row.Decimal("/pagu") : value;
}

// Maps a row of the list of work units. Such rows belong to no package.
Status MapSatker(const Row& row, Draft* draft) {
  ASSIGN_OR_RETURN(std::string code, ReadCode(row, "/kd_satker"));
  draft->package = kNoPackage;
  draft->item = "satker/" + code;
  return Status::Ok();
}

}  // namespace

Status MapIsb(const Row& row, Draft* draft) {
  bool tender = IsGiven(row, "/kd_tender");
  bool nontender = IsGiven(row, "/kd_nontender");
  if (tender && nontender) return {Code::kInvalid, "has both kd_tender and kd_nontender"};
  if (!tender && !nontender) {
    if (row.Has("/kd_satker") && row.Has("/status_satker")) return MapSatker(row, draft);
    return {Code::kInvalid, "has neither kd_tender nor kd_nontender"};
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
    draft->value = PackageValue(row);
    draft->unit = row.Text("/nama_satker");
  }
  return Status::Ok();
}

}  // namespace kembar::import
