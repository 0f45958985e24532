// SPDX-License-Identifier: Apache-2.0
#include "tools/copies/import/table.h"

#include <algorithm>
#include <set>
#include <utility>

#include "replicator/base/cause.h"
#include "replicator/base/decimal.h"
#include "tools/copies/import/bounds.h"
#include "tools/copies/import/text.h"

namespace kembar::import {
namespace {

constexpr size_t kHeaderRowsMax = 100;
constexpr size_t kHeaderBytesMax = size_t{256} << 10;  // the header is sought in so many bytes
constexpr size_t kColumnNameBytesMax = 200;

struct HeaderGuess {
  size_t place = 0;  // in the sheet's rows
  size_t known = 0;  // how many known columns it has
  size_t columns = 0;
};

HeaderGuess FindHeader(const Sheet& sheet, const KnownColumn& is_known) {
  HeaderGuess best;
  for (size_t i = 0; i < std::min(sheet.rows.size(), kHeaderRowsMax); ++i) {
    std::set<std::string> known;
    for (const Cell& cell : sheet.rows[i].cells) {
      if (std::string key = ColumnKey(cell.text); is_known(key)) known.insert(std::move(key));
    }
    if (known.size() > best.known) best = {i, known.size(), sheet.rows[i].cells.size()};
  }
  return best;
}

// Excel obeys a first line such as "sep=;", and does not show it. Otherwise the separator is the
// one that gives the best header.
char ChooseSeparator(std::string_view* text, const KnownColumn& is_known) {
  const size_t sep = text->starts_with('"') ? 1 : 0;
  if (text->size() > sep + 4 && Folded(text->substr(sep, 4)) == "sep=") {
    const char separator = (*text)[sep + 4];
    text->remove_prefix(std::min(text->find_first_of("\r\n"), text->size()));
    text->remove_prefix(text->starts_with("\r\n") ? 2 : std::min<size_t>(text->size(), 1));
    return separator;
  }
  char best = ',';
  std::pair<size_t, size_t> most;
  for (const char separator : {',', ';', '\t', '|'}) {
    const Result<Sheet> top = ReadCsv(text->substr(0, kHeaderBytesMax), separator, kHeaderRowsMax);
    const HeaderGuess header = top.ok() ? FindHeader(*top, is_known) : HeaderGuess();
    const std::pair score(header.known, header.columns);
    if (score > most) best = separator;
    most = std::max(most, score);
  }
  return best;
}

// One kind of quoting holds for the whole file. The backslash counts only if it reads more rows.
Result<Sheet> ReadWithItsQuotes(std::string_view text, Table* table) {
  const auto is_whole = [](const SheetRow& row) { return row.broken.empty(); };
  ASSIGN_OR_RETURN(Sheet usual, ReadCsv(text, table->separator));
  if (std::ranges::all_of(usual.rows, is_whole) || text.find("\\\"") == text.npos) return usual;
  Result<Sheet> other = ReadCsv(text, table->separator, SIZE_MAX, CsvQuotes::kBackslash);
  if (!other.ok()) return usual;
  const auto count = [&](const Sheet& sheet, bool whole) {
    return std::ranges::count(sheet.rows, whole, is_whole);
  };
  // A cell that ends with a backslash could swallow a broken row.
  if (count(*other, false) >= count(usual, false) || count(*other, true) <= count(usual, true))
    return usual;
  table->notes.push_back(
      {0, Msg("has a backslash before the quotes inside its cells, and is read so")});
  return other;
}

Result<Sheet> ReadTextSheet(std::string_view text, const KnownColumn& is_known, Table* table) {
  if (text.ends_with('\x1a')) text.remove_suffix(1);  // the end of a file in DOS
  table->separator = ChooseSeparator(&text, is_known);
  return ReadWithItsQuotes(text, table);
}

// Returns the one sheet that has a header and rows below it. If there is none, the best of the
// rest.
Result<Sheet> ChooseSheet(std::string_view bytes, const KnownColumn& is_known, Table* table) {
  ASSIGN_OR_RETURN(std::vector<Sheet> sheets, ReadWorkbook(bytes));
  std::erase_if(sheets, [](const Sheet& sheet) { return sheet.rows.empty(); });
  if (sheets.empty()) return Sheet();
  std::vector<HeaderGuess> headers;
  headers.reserve(sheets.size());
  for (const Sheet& sheet : sheets) headers.push_back(FindHeader(sheet, is_known));
  const auto best = std::ranges::max_element(headers, {}, &HeaderGuess::known);
  Sheet* chosen = nullptr;
  for (size_t i = 0; best->known > 0 && i < sheets.size(); ++i) {
    const bool has_rows = headers[i].place + 1 < sheets[i].rows.size();
    // A heuristic: a sheet counts if it has at least two thirds of the best sheet's known columns.
    if (!has_rows || headers[i].known * 3 < best->known * 2) continue;
    if (chosen != nullptr) {
      return Status(
          Code::kInvalid,
          Msg("the sheets {} and {} both hold such a table",
              {QuotedExcerpt(chosen->name), QuotedExcerpt(sheets[i].name)}),
          Msg("hide the sheets that are not wanted, or save each sheet as a file of its own"));
    }
    chosen = &sheets[i];
  }
  if (chosen == nullptr) chosen = &sheets[static_cast<size_t>(best - headers.begin())];
  for (const Sheet& sheet : sheets) {
    if (&sheet != chosen)
      table->notes.push_back({0, Msg("the sheet {} is not read", {QuotedExcerpt(sheet.name)})});
  }
  return std::move(*chosen);
}

// Whether the row is like "1, 2, 3, …" or "(1), (2), (3), …", which forms have below their header.
bool NumbersTheColumns(const SheetRow& row) {
  size_t number = 0;
  return row.cells.size() > 3 && std::ranges::all_of(row.cells, [&number](const Cell& cell) {
           return ColumnKey(cell.text) == std::to_string(++number);
         });
}

bool RepeatsHeader(const SheetRow& row, const SheetRow& header) {
  return std::ranges::equal(row.cells, header.cells, {}, &Cell::text, &Cell::text);
}

// Whether the row has only a word such as "JUMLAH", followed by sums.
bool IsTotal(const SheetRow& row, const SheetRow& header) {
  // A heuristic: a total fills at most half of the columns, rounded up.
  if (row.cells.empty() || row.cells.size() * 2 > header.cells.size() + 1) return false;
  const std::string word = ColumnKey(row.cells.front().text) + "_";
  const auto begins = [&word](std::string_view one) { return word.starts_with(one); };
  constexpr std::string_view kWords[] = {"jumlah_",     "total_",       "subtotal_",   "sub_total_",
                                         "sub_jumlah_", "grand_total_", "j_u_m_l_a_h_"};
  return std::ranges::any_of(kWords, begins) && row.cells.front().text.find('/') == word.npos &&
         std::all_of(row.cells.begin() + 1, row.cells.end(), [](const Cell& cell) {
           return cell.kind == Cell::Kind::kFormulaWithoutValue ||
                  Folded(cell.text).find_first_not_of("0123456789.,- rpid") == std::string::npos;
         });
}

// Whether the row is like "Mengetahui," or "Sumber: SiRUP": a few words, and no number or code.
bool IsRemark(const SheetRow& row, const Table& table, const KnownColumn& is_known) {
  if (row.cells.empty() || row.cells.size() > 2 || table.header.cells.size() < 4) return false;
  return std::ranges::all_of(row.cells, [&](const Cell& cell) {
    const std::string_view text = cell.text;
    const std::string_view word = text.substr(0, text.find(' '));
    const bool is_data = cell.column < table.keys.size() && is_known(table.keys[cell.column]);
    return !is_data || word.find_first_of("0123456789/") == word.npos;
  });
}

// Moves the rows of data into the table.
void TakeRows(Sheet sheet, size_t first, const KnownColumn& is_known, Table* table) {
  std::vector<SheetRow>& rows = sheet.rows;
  const auto is_total = [table](const SheetRow& row) {
    return row.broken.empty() && IsTotal(row, table->header);
  };
  size_t end = rows.size();  // only remarks and totals stand from here on
  while (end > first && rows[end - 1].broken.empty() &&
         (is_total(rows[end - 1]) || IsRemark(rows[end - 1], *table, is_known))) {
    --end;
  }
  if (end == first) end = rows.size();  // there is no table above them
  for (size_t i = first; i < rows.size(); ++i) {
    SheetRow& row = rows[i];
    if (RepeatsHeader(row, table->header) || NumbersTheColumns(row)) continue;
    if (i >= end || is_total(row)) {
      table->notes.push_back({row.number, Msg("{} is taken as a total or a remark, and left out",
                                              {QuotedExcerpt(row.cells.front().text)})});
    } else {
      table->rows.push_back(std::move(row));
    }
  }
  // Some programs end each row with a separator, but not the header.
  table->fields = table->header.fields;
  const auto has_one_more = [table](const SheetRow& row) {
    return row.fields == table->fields + 1 && row.At(table->fields).text.empty();
  };
  if (std::ranges::all_of(table->rows, has_one_more)) ++table->fields;
}

}  // namespace

std::string ColumnKey(std::string_view name) {
  std::string key;
  for (const char c : Folded(name.substr(0, kColumnNameBytesMax))) {
    if ((c >= 'a' && c <= 'z') || (c >= '0' && c <= '9')) {
      key += c;
    } else if (!key.empty() && !key.ends_with('_')) {
      key += '_';
    }
  }
  if (key.ends_with('_')) key.pop_back();
  for (const std::string_view currency : {"_rp", "_idr", "_rupiah"}) {
    if (key.ends_with(currency)) key.resize(key.size() - currency.size());
  }
  return key;
}

std::string Table::NameOf(size_t column) const {
  if (const Cell& name = header.At(column); !name.text.empty()) return QuotedExcerpt(name.text);
  std::string letters;
  for (size_t rest = column + 1; rest > 0; rest = (rest - 1) / 26) {
    letters.insert(0, 1, static_cast<char>('A' + (rest - 1) % 26));
  }
  return letters;
}

Status Table::Wrong(size_t column, const Msg& what) const {
  return {Code::kInvalid, Msg("column {}: {}", {NameOf(column), what})};
}

Status Table::CheckShape(const SheetRow& row, size_t needed) const {
  if (!row.broken.empty()) return Wrong(row.fields - 1, row.broken);
  // A last row without a line break may have been cut, so it needs all its fields.
  const size_t least = row.ended ? needed : keys.size();
  if (separator == 0 || (row.fields >= least && row.fields <= fields)) return {};
  const Msg counts = Msg("has {} {field|fields}, the header has {}", {row.fields, header.fields});
  if (row.fields < least) return {Code::kInvalid, counts};
  return {Code::kInvalid,
          Msg("{}; a cell that contains the separator must stand in quotes", {counts})};
}

Status Table::CheckCell(const Cell& cell) const {
  if (cell.kind == Cell::Kind::kFormulaWithoutValue) {
    return Wrong(cell.column,
                 Msg("has a formula without a value; open the workbook and save it again"));
  }
  constexpr std::string_view kErrors[] = {"#N/A",  "#REF!",  "#VALUE!", "#DIV/0!",
                                          "#NUM!", "#NAME?", "#NULL!",  "#SPILL!"};
  if (std::ranges::count(kErrors, cell.text) == 0 && !cell.text.starts_with("####")) return {};
  return Wrong(cell.column, Msg("{} is an error of the spreadsheet", {QuotedExcerpt(cell.text)}));
}

Result<Table> ReadTable(std::string_view bytes, const KnownColumn& is_known) {
  if (bytes.size() > kTableBytesMax) return TooLarge(kTableBytesMax);
  Table table;
  ASSIGN_OR_RETURN(Sheet sheet, IsZipArchive(bytes) ? ChooseSheet(bytes, is_known, &table)
                                                    : ReadTextSheet(bytes, is_known, &table));
  if (sheet.rows.empty()) return Status(Code::kInvalid, Msg("is empty"));
  const HeaderGuess header = FindHeader(sheet, is_known);
  if (header.known == 0) {
    const std::vector<Cell>& first = sheet.rows.front().cells;
    return Status(Code::kInvalid, Msg("has no header with known columns; it begins with {}",
                                      {QuotedExcerpt(first.empty() ? "" : first.front().text)}))
        .Because(Cause::kNoHeader);
  }
  table.header = sheet.rows[header.place];
  table.since_1904 = sheet.since_1904;
  table.keys.resize(table.header.cells.back().column + 1);
  for (const Cell& cell : table.header.cells) table.keys[cell.column] = ColumnKey(cell.text);
  for (size_t i = 0; i < header.place; ++i) {
    if (sheet.rows[i].cells.size() * 2 <= table.header.cells.size() + 1) continue;  // a title
    table.notes.push_back({sheet.rows[i].number, Msg("stands above the header, and is left out")});
  }
  TakeRows(std::move(sheet), header.place + 1, is_known, &table);
  return table;
}

}  // namespace kembar::import
