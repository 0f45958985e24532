// SPDX-License-Identifier: Apache-2.0
// sheet.cc — see sheet.h. It reads CSV; workbook.cc reads .xlsx.
#include "tools/copies/import/sheet.h"

#include <algorithm>

#include "tools/copies/import/bounds.h"
#include "tools/copies/import/text.h"

namespace kembar::import {
namespace {

class CsvReader {
 public:
  CsvReader(std::string_view text, char separator, CsvQuotes quotes)
      : text_(text),
        separator_(separator),
        special_(quotes == CsvQuotes::kBackslash ? "\"\\" : "\"") {
    // Only a file whose first line ends with CR alone has such line breaks.
    const size_t first = text.find_first_of("\r\n");
    const size_t after = text.find_first_not_of('\r', first);
    if (first != text.npos && (after == text.npos || text[after] != '\n')) line_end_ = '\r';
  }

  bool done() const { return at_ >= text_.size(); }

  Status ReadRow(SheetRow* row) {
    const size_t begin = at_;
    std::string field;
    do {
      field.clear();
      row->broken = ReadField(&field);
      const uint32_t column = row->fields++;
      if (!row->broken.empty()) {
        at_ = std::min(text_.find(line_end_, begin), text_.size()) + 1;
        return {};
      }
      const std::string_view content = WithoutFormula(Trim(field));
      if (content.empty()) continue;
      if (column >= kTableColumnsMax) {
        return OverImportLimit(Msg("has more than {} columns", {kTableColumnsMax}));
      }
      RETURN_IF_ERROR(budget_.AddCell(content.size()));
      row->cells.push_back({.column = column, .text = std::string(content)});
    } while (!done() && text_[at_++] == separator_);
    row->ended = at_ > 0 && text_[at_ - 1] == line_end_;
    return {};
  }

  SheetBudget& budget() { return budget_; }

 private:
  // Programs write ="00123" so that Excel keeps the zeros.
  static std::string_view WithoutFormula(std::string_view text) {
    const bool is = text.starts_with("=\"") && text.find('"', 2) == text.size() - 1;
    return is ? text.substr(2, text.size() - 3) : text;
  }

  bool AtFieldEnd() const { return done() || text_[at_] == separator_ || text_[at_] == line_end_; }

  void SkipSpaces() {
    while (!AtFieldEnd() && (text_[at_] == ' ' || text_[at_] == '\t' || text_[at_] == '\r')) ++at_;
  }

  // Reads up to a separator or the end of the row. Returns what is wrong with the field.
  Msg ReadField(std::string* field) {
    SkipSpaces();
    if (done() || text_[at_] != '"') {
      const size_t begin = at_;
      while (!AtFieldEnd()) ++at_;
      field->assign(text_.substr(begin, at_ - begin));
      return {};
    }
    while (true) {
      const size_t begin = at_ + 1;  // after the opening quote, or the second one of a pair
      const size_t quote = text_.find_first_of(special_, begin);
      if (quote == text_.npos) return Msg("has a quote that is never closed");
      field->append(text_.substr(begin, quote - begin));
      at_ = quote + 1;
      if (text_[quote] == '"') {
        if (done() || text_[at_] != '"') break;
      } else if (done() || special_.find(text_[at_]) == special_.npos) {
        at_ = quote;  // this backslash stands for itself
      }
      field->push_back(text_[at_]);
    }
    SkipSpaces();
    return AtFieldEnd() ? Msg() : Msg("has text between the closing quote and the next separator");
  }

  const std::string_view text_;
  const char separator_;
  const std::string_view special_;  // within quotes
  char line_end_ = '\n';
  size_t at_ = 0;
  SheetBudget budget_;
};

}  // namespace

const Cell& SheetRow::At(size_t column) const {
  static const Cell kEmpty;
  const auto found = std::ranges::lower_bound(cells, column, std::less<>(), &Cell::column);
  return found != cells.end() && found->column == column ? *found : kEmpty;
}

Status SheetBudget::AddRow() { return ++rows_ > kImportRowsMax ? TooManyRows() : Status(); }

Status SheetBudget::AddCell(size_t bytes) {
  bytes_ += bytes;
  if (bytes_ > kTableBytesMax) return TooLarge(kTableBytesMax);
  if (++cells_ <= kTableCellsMax) return {};
  return OverImportLimit(Msg("has more than {} cells", {kTableCellsMax}));
}

Result<Sheet> ReadCsv(std::string_view text, char separator, size_t rows_max, CsvQuotes quotes) {
  CsvReader reader(text, separator, quotes);
  Sheet sheet;
  for (uint64_t number = 1; !reader.done() && sheet.rows.size() < rows_max; ++number) {
    SheetRow row{.number = number};
    RETURN_IF_ERROR(reader.ReadRow(&row));
    if (row.cells.empty() && row.broken.empty()) continue;
    RETURN_IF_ERROR(reader.budget().AddRow());
    sheet.rows.push_back(std::move(row));
  }
  return sheet;
}

}  // namespace kembar::import
