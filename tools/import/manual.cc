// SPDX-License-Identifier: Apache-2.0
#include "tools/import/manual.h"

#include <strings.h>

#include <algorithm>
#include <array>
#include <map>
#include <nlohmann/json.hpp>
#include <sstream>
#include <utility>

#include "replicator/base/decimal.h"
#include "replicator/base/time.h"
#include "replicator/base/utf8.h"
#include "replicator/schema/items.h"
#include "replicator/schema/limits.h"
#include "tools/import/row.h"

namespace kembar::import {
namespace {

// Length of the line break at `pos`; 0 if there is none. A single CR is not a line break.
size_t LineEnd(std::string_view bytes, size_t pos) {
  if (bytes[pos] == '\n') return 1;
  return bytes.substr(pos, 2) == "\r\n" ? 2 : 0;
}

// Reads the field at *pos, up to a separator or the end of the row. Returns what is wrong with it.
std::string_view ReadField(std::string_view bytes, char separator, size_t* pos,
                           std::string* field) {
  const bool quoted = bytes.substr(*pos).starts_with('"');
  while (quoted) {
    const size_t begin = *pos + 1;  // after the opening quote, or the second one of a pair
    const size_t quote = bytes.find('"', begin);
    if (quote == std::string_view::npos) return "a quote that is never closed";
    field->append(bytes.substr(begin, quote - begin));
    *pos = quote + 1;
    if (!bytes.substr(*pos).starts_with('"')) break;
    field->push_back('"');
  }
  for (; *pos < bytes.size(); ++*pos) {
    const char c = bytes[*pos];
    if (c == separator || LineEnd(bytes, *pos) > 0) break;
    if (quoted) return "text between the closing quote and the next separator";
    if (c == '"') return "a quote inside a field that does not begin with one";
    if (c == '\r') return "a carriage return without line feed";
    field->push_back(c);
  }
  return {};
}

constexpr size_t kColumnBytesMax = 4'096;

struct Column {
  std::string_view name;
  bool needed;  // the column must exist, and no row may leave it empty
};
constexpr std::array<Column, 10> kColumns = {{{"package", true},
                                              {"title", true},
                                              {"unit", true},
                                              {"value", true},
                                              {"method", true},
                                              {"vendor", true},
                                              {"contract_number", true},
                                              {"contract_date", true},
                                              {"recommendation_letter", false},
                                              {"attachments", false}}};

using Header = std::vector<const Column*>;  // the column of each field
// column -> the text in this row. A missing column is empty.
using Fields = std::map<std::string_view, std::string>;

std::string Trim(std::string_view text) {
  const size_t begin = text.find_first_not_of(" \t\r\n");
  if (begin == std::string_view::npos) return {};
  return std::string(text.substr(begin, text.find_last_not_of(" \t\r\n") - begin + 1));
}

Status BadHeader(const std::string& what) {
  std::string names;
  for (const Column& column : kColumns) {
    names += (names.empty() ? "" : ",") + std::string(column.name);
  }
  return {Code::kInvalid, "row 1: " + what, "the header is " + names};
}

Result<Header> ReadHeader(const CsvRow& row) {
  if (!row.broken.empty()) return BadHeader(row.broken);
  Header columns;
  for (const std::string& field : row.fields) {
    const std::string name = Trim(field);
    const auto* at = std::ranges::find(kColumns, name, &Column::name);
    if (at == kColumns.end()) return BadHeader("unknown column \"" + Tidy(name, 80) + "\"");
    if (std::ranges::count(columns, at) > 0) {
      return BadHeader("column \"" + name + "\" appears twice");
    }
    columns.push_back(at);
  }
  for (const Column& column : kColumns) {
    if (column.needed && std::ranges::count(columns, &column) == 0) {
      return BadHeader("column \"" + std::string(column.name) + "\" is missing");
    }
  }
  return columns;
}

Status BadColumn(std::string_view column, const std::string& what) {
  return {Code::kInvalid, "column \"" + std::string(column) + "\": " + what};
}

// Reads the texts of a row. Rejects texts that a log would refuse.
Result<Fields> ReadFields(const CsvRow& row, const Header& header, char separator) {
  if (!row.broken.empty()) return Status(Code::kInvalid, row.broken);
  if (row.fields.size() != header.size()) {
    const bool split = separator == ';' && row.fields.size() > header.size();
    return Status(Code::kInvalid,
                  "has " + std::to_string(row.fields.size()) + " fields, the header has " +
                      std::to_string(header.size()) +
                      (split ? ": write several attachments in quotes, \"a.pdf;b.pdf\"" : ""));
  }
  Fields fields;
  for (size_t i = 0; i < header.size(); ++i) {
    const auto& [name, needed] = *header[i];
    std::string text = Trim(row.fields[i]);
    // Cells of spreadsheets may hold line breaks.
    if (name == "title") text = Tidy(text, kNameBytesMax);
    const size_t bytes_max = name == "package" || name == "unit" ? kNameBytesMax : kColumnBytesMax;
    if (needed && text.empty()) return BadColumn(name, "is empty");
    if (HasControlCharacter(text)) return BadColumn(name, "has a control character");
    if (text.size() > bytes_max) {
      return BadColumn(name, "is longer than " + std::to_string(bytes_max) + " bytes");
    }
    fields[name] = std::move(text);
  }
  return fields;
}

Result<RowDraft> ToDraft(const CsvRow& row, const Header& header, char separator) {
  ASSIGN_OR_RETURN(Fields fields, ReadFields(row, header, separator));
  // The amount and the date get their standard forms.
  const std::string amount = std::exchange(fields["value"], ReadAmount(fields["value"]));
  if (IsZero(fields["value"])) {
    return BadColumn("value",
                     "\"" + Tidy(amount, 60) +
                         "\" is not an amount in rupiah such as 150000000 or 150000000.50");
  }
  const std::string day = std::exchange(fields["contract_date"], ReadDate(fields["contract_date"]));
  if (fields["contract_date"].empty()) {
    return BadColumn(
        "contract_date",
        "\"" + Tidy(day, 60) + "\" is not a date such as 2026-11-24, 24-11-2026 or 24/11/2026");
  }
  RowDraft draft{.package = fields["package"],
                 .item = ManualItem(fields["contract_number"]),
                 .title = fields["title"],
                 .value = fields["value"],
                 .unit = fields["unit"],
                 .row = row.number};
  std::istringstream attachments(fields["attachments"]);
  for (std::string path; std::getline(attachments, path, ';');) {
    if (path = Trim(path); !path.empty()) draft.attachments.push_back(path);
  }
  nlohmann::ordered_json payload;
  for (const Column& column : kColumns) {
    if (column.name != "package") payload[std::string(column.name)] = fields[column.name];
  }
  payload["attachments"] = draft.attachments;
  draft.payload = payload.dump();
  return draft;
}

// Removes the dots of "150.000.000". Empty: they do not separate groups of three digits.
std::string Ungroup(std::string digits) {
  if (digits.starts_with('.')) return {};
  for (size_t i = 0; i < digits.size(); ++i) {
    if ((digits[i] == '.') != ((digits.size() - i) % 4 == 0)) return {};
  }
  std::erase(digits, '.');
  return digits;
}

// The text after "Rp", "RP." and similar prefixes.
std::string_view WithoutCurrency(std::string_view text) {
  if (text.size() < 2 || strncasecmp(text.data(), "rp", 2) != 0) return text;
  text.remove_prefix(2);
  if (text.starts_with('.')) text.remove_prefix(1);
  while (text.starts_with(' ')) text.remove_prefix(1);
  return text;
}

}  // namespace

bool CsvRow::blank() const {
  return broken.empty() && std::ranges::all_of(fields, [](const std::string& field) {
           return field.find_first_not_of(" \t") == std::string::npos;
         });
}

std::vector<CsvRow> ReadCsv(std::string_view bytes, char separator) {
  std::vector<CsvRow> rows;
  for (size_t pos = 0; pos < bytes.size();) {
    const size_t begin = pos;
    CsvRow& row = rows.emplace_back();
    row.number = rows.size();
    std::string_view broken = ReadField(bytes, separator, &pos, &row.fields.emplace_back());
    while (broken.empty() && pos < bytes.size() && bytes[pos] == separator) {
      ++pos;
      broken = ReadField(bytes, separator, &pos, &row.fields.emplace_back());
    }
    if (broken.empty() && !std::ranges::all_of(row.fields, IsUtf8)) {
      broken = "invalid UTF-8: save the file as UTF-8";
    }
    if (broken.empty()) {
      if (pos < bytes.size()) pos += LineEnd(bytes, pos);
      continue;
    }
    row.broken = "field " + std::to_string(row.fields.size()) + ": " + std::string(broken);
    pos = std::min(bytes.find('\n', begin), bytes.size() - 1) + 1;  // the next line
  }
  return rows;
}

std::string ReadAmount(std::string_view text) {
  text = WithoutCurrency(text);
  const auto dots = std::ranges::count(text, '.');
  size_t point = text.find(',');
  if (point == std::string_view::npos && dots == 1) point = text.find('.');
  std::string digits(text.substr(0, point));
  if (digits.find('.') != std::string::npos) digits = Ungroup(digits);
  if (!IsDigits(digits)) return {};
  if (point == std::string_view::npos) return ExactDecimal(digits);
  const std::string_view sen = text.substr(point + 1);
  // "150.000,-" means no sen. The comma shows that the dots group thousands.
  if (sen == "-" && text[point] == ',') return ExactDecimal(digits);
  if (!IsDigits(sen) || sen.size() > 2) return {};
  return ExactDecimal(digits + "." + std::string(sen));
}

std::string ReadDate(std::string_view text) {
  std::string date(text);
  if (date.size() != 10) return {};
  if ((date[2] == '-' || date[2] == '/') && date[5] == date[2]) {
    date = date.substr(6) + "-" + date.substr(3, 2) + "-" + date.substr(0, 2);
  }
  // Check the year: a missing or extra digit is the most common mistake.
  return IsDate(date) && date >= "1990" && date < "2200" ? date : std::string();
}

Status ReadManual(std::string_view bytes, ImportFile* file) {
  if (bytes.empty()) return {Code::kInvalid, "is empty"};
  // Where the comma is the decimal sign, as in Indonesia, spreadsheets use semicolons. We choose
  // the separator that cuts the header into more fields.
  const auto header_size = [bytes](char c) { return ReadCsv(bytes, c).front().fields.size(); };
  const char separator = header_size(';') > header_size(',') ? ';' : ',';
  const std::vector<CsvRow> rows = ReadCsv(bytes, separator);
  ASSIGN_OR_RETURN(const Header header, ReadHeader(rows.front()));
  // (package, contract) -> index of its draft
  std::map<std::pair<std::string, std::string>, size_t> seen;
  for (const CsvRow& row : rows) {
    if (row.number == 1 || row.blank()) continue;
    ++file->rows;
    Result<RowDraft> draft = ToDraft(row, header, separator);
    if (draft.ok()) {
      const auto [at, fresh] = seen.try_emplace({draft->package, draft->item}, file->drafts.size());
      if (fresh || file->drafts[at->second].payload == draft->payload) {
        file->drafts.push_back(*std::move(draft));
        continue;
      }
      draft = BadColumn("contract_number", "row " + std::to_string(file->drafts[at->second].row) +
                                               " has this package and contract already, with other "
                                               "contents");
    }
    file->rejected.push_back({row.number, draft.status().message()});
  }
  return Status::Ok();
}

}  // namespace kembar::import
