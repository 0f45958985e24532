// SPDX-License-Identifier: Apache-2.0
// manual.cc — see manual.h.
#include "tools/import/manual.h"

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

struct Sheet {
  char separator = ',';
  std::vector<const Column*> columns;  // the column of each field
  std::vector<CsvRow> rows;            // the first row is the header
};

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

// Finds the column of each field.
Result<std::vector<const Column*>> ReadHeader(const CsvRow& row) {
  if (!row.broken.empty()) return BadHeader(row.broken);
  std::vector<const Column*> columns;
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

// Finds the separator. Where the comma is the decimal sign, as in Indonesia, spreadsheets use
// semicolons. We choose the separator that cuts the header into more fields.
Result<Sheet> ReadSheet(std::string_view bytes) {
  Sheet sheet;
  sheet.rows = ReadCsv(bytes);
  if (sheet.rows.empty()) return Status(Code::kInvalid, "is empty");
  std::vector<CsvRow> rows = ReadCsv(bytes, ';');
  if (rows.front().fields.size() > sheet.rows.front().fields.size()) {
    sheet.separator = ';';
    sheet.rows = std::move(rows);
  }
  ASSIGN_OR_RETURN(sheet.columns, ReadHeader(sheet.rows.front()));
  return sheet;
}

Status Odd(std::string_view column, const std::string& what) {
  return {Code::kInvalid, "column \"" + std::string(column) + "\": " + what};
}

Status WrongCount(const CsvRow& row, const Sheet& sheet) {
  std::string what = "has " + std::to_string(row.fields.size()) + " fields, the header has " +
                     std::to_string(sheet.columns.size());
  if (sheet.separator == ';' && row.fields.size() > sheet.columns.size()) {
    what += ": write several attachments in quotes, \"a.pdf;b.pdf\"";
  }
  return {Code::kInvalid, std::move(what)};
}

// Reads the texts of a row. Rejects texts that a log would refuse.
Result<Fields> ReadFields(const CsvRow& row, const Sheet& sheet) {
  if (!row.broken.empty()) return Status(Code::kInvalid, row.broken);
  if (row.fields.size() != sheet.columns.size()) return WrongCount(row, sheet);
  Fields fields;
  for (size_t i = 0; i < sheet.columns.size(); ++i) {
    const auto& [name, needed] = *sheet.columns[i];
    std::string text = Trim(row.fields[i]);
    // Cells of spreadsheets may hold line breaks.
    if (name == "title") text = Tidy(text, kNameBytesMax);
    const size_t bytes_max = name == "package" || name == "unit" ? kNameBytesMax : kColumnBytesMax;
    if (needed && text.empty()) return Odd(name, "is empty");
    if (HasControlCharacter(text)) return Odd(name, "has a control character");
    if (text.size() > bytes_max) {
      return Odd(name, "is longer than " + std::to_string(bytes_max) + " bytes");
    }
    fields[name] = std::move(text);
  }
  return fields;
}

// Replaces the amount and the date by their standard forms.
Status Interpret(Fields* fields) {
  std::string& value = (*fields)["value"];
  const std::string amount = ReadAmount(value);
  if (IsZero(amount)) {
    return Odd("value", "\"" + Tidy(value, 60) +
                            "\" is not an amount in rupiah such as 150000000 or 150000000.50");
  }
  value = amount;
  std::string& date = (*fields)["contract_date"];
  const std::string day = ReadDate(date);
  if (day.empty()) {
    return Odd(
        "contract_date",
        "\"" + Tidy(date, 60) + "\" is not a date such as 2026-11-24, 24-11-2026 or 24/11/2026");
  }
  date = day;
  return Status::Ok();
}

std::vector<std::string> SplitAttachments(const std::string& text) {
  std::vector<std::string> paths;
  std::istringstream list(text);
  for (std::string path; std::getline(list, path, ';');) {
    if (path = Trim(path); !path.empty()) paths.push_back(path);
  }
  return paths;
}

Result<Draft> ToDraft(const CsvRow& row, const Sheet& sheet) {
  ASSIGN_OR_RETURN(Fields fields, ReadFields(row, sheet));
  RETURN_IF_ERROR(Interpret(&fields));
  Draft draft{.package = fields["package"],
              .item = ManualItem(fields["contract_number"]),
              .payload = "",
              .title = fields["title"],
              .value = fields["value"],
              .unit = fields["unit"],
              .attachments = SplitAttachments(fields["attachments"]),
              .row = row.number};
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
  const bool rupiah =
      text.size() >= 2 && (text[0] == 'R' || text[0] == 'r') && (text[1] == 'P' || text[1] == 'p');
  if (!rupiah) return text;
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
  if (text.size() != 10) return {};
  const bool iso = text[4] == '-' && text[7] == '-';
  const bool local = (text[2] == '-' || text[2] == '/') && text[5] == text[2];
  if (!iso && !local) return {};
  const std::string_view year = iso ? text.substr(0, 4) : text.substr(6, 4);
  const std::string_view month = iso ? text.substr(5, 2) : text.substr(3, 2);
  const std::string_view day = iso ? text.substr(8, 2) : text.substr(0, 2);
  const std::string date = std::string(year).append("-").append(month).append("-").append(day);
  // Check the year: a missing or extra digit is the most common mistake.
  return IsDate(date) && date >= "1990" && date < "2200" ? date : std::string();
}

Status ReadManual(std::string_view bytes, ImportFile* file) {
  ASSIGN_OR_RETURN(const Sheet sheet, ReadSheet(bytes));
  // (package, contract) -> index of its draft
  std::map<std::pair<std::string, std::string>, size_t> seen;
  for (size_t i = 1; i < sheet.rows.size(); ++i) {
    const CsvRow& row = sheet.rows[i];
    if (row.blank()) continue;
    ++file->rows;
    Result<Draft> draft = ToDraft(row, sheet);
    if (draft.ok()) {
      const auto [at, fresh] = seen.try_emplace({draft->package, draft->item}, file->drafts.size());
      if (fresh || file->drafts[at->second].payload == draft->payload) {
        file->drafts.push_back(*std::move(draft));
        continue;
      }
      draft = Odd("contract_number", "row " + std::to_string(file->drafts[at->second].row) +
                                         " has this package and contract already, with other "
                                         "contents");
    }
    file->rejected.push_back({file->path, row.number, draft.status().message()});
  }
  return Status::Ok();
}

}  // namespace kembar::import
