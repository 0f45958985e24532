// SPDX-License-Identifier: Apache-2.0
// workbook.cc — reads an .xlsx file (ECMA-376) for sheet.h. It is a zip archive of XML parts:
// libzip unpacks them, and Expat parses them piece by piece. No formula is calculated; a cell has
// the value that the spreadsheet saved with it.
#include <expat.h>
#include <zip.h>

#include <algorithm>
#include <charconv>
#include <functional>
#include <map>
#include <memory>
#include <utility>

#include "replicator/base/decimal.h"
#include "replicator/base/utf8.h"
#include "tools/copies/import/amount.h"
#include "tools/copies/import/bounds.h"
#include "tools/copies/import/date.h"
#include "tools/copies/import/sheet.h"
#include "tools/copies/import/text.h"

namespace kembar::import {
namespace {

constexpr size_t kWorkbookListMax = 100'000;  // of relations, sheets or styles
constexpr size_t kXmlTagBytesMax = size_t{1} << 20;

Status DamagedWorkbook(const Msg& why) {
  return {Code::kInvalid, Msg("is a damaged workbook or zip archive ({})", {why}),
          Msg("fetch or save the file again")};
}

// ---- XML ---------------------------------------------------------------------------------------

std::string_view LocalName(std::string_view name) { return name.substr(name.find(':') + 1); }

// The beginning of an element. Names have no prefix of a namespace.
struct XmlTag {
  std::string_view name;
  const char** attributes = nullptr;

  std::string_view Get(std::string_view attribute) const {
    for (const char** at = attributes; *at != nullptr; at += 2) {
      if (LocalName(at[0]) == attribute) return at[1];
    }
    return {};
  }
};

struct XmlEvents {
  std::function<Status(const XmlTag&)> open;
  // `text` is what stands between the last tag and the end of the element.
  std::function<Status(std::string_view name, const std::string& text)> close = {};
};

class XmlParser {
 public:
  explicit XmlParser(const XmlEvents& events) : events_(events) {
    XML_SetUserData(parser_.get(), this);
    XML_SetElementHandler(parser_.get(), Open, Close);
    XML_SetCharacterDataHandler(parser_.get(), Text);
    // No workbook declares entities, and they could make a small file large.
    XML_SetStartDoctypeDeclHandler(parser_.get(),
                                   [](void* self, const char*, const char*, const char*, int) {
                                     Of(self).Note(DamagedWorkbook(Msg("DOCTYPE")));
                                   });
  }

  // An empty piece is the end.
  Status Feed(std::string_view piece) {
    since_tag_ += piece.size();
    if (since_tag_ > kXmlTagBytesMax) return DamagedWorkbook(Msg("XML > 1 MiB"));
    const XML_Status result =
        XML_Parse(parser_.get(), piece.data(), static_cast<int>(piece.size()), piece.empty());
    if (!status_.ok() || result == XML_STATUS_OK) return status_;
    return DamagedWorkbook(Msg::Plain(XML_ErrorString(XML_GetErrorCode(parser_.get()))));
  }

 private:
  static XmlParser& Of(void* self) { return *static_cast<XmlParser*>(self); }

  static void Open(void* data, const char* name, const char** attributes) {
    XmlParser& self = Of(data);
    if (++self.depth_ > kNestingMax) {
      self.Note({Code::kInvalid, Msg("nested deeper than {}", {kNestingMax})});
    }
    if (self.status_.ok()) self.Note(self.events_.open({LocalName(name), attributes}));
    self.text_.clear();
    self.since_tag_ = 0;
  }
  static void Close(void* data, const char* name) {
    XmlParser& self = Of(data);
    --self.depth_;
    if (self.status_.ok() && self.events_.close) {
      self.Note(self.events_.close(LocalName(name), self.text_));
    }
  }
  static void Text(void* data, const char* text, int size) {
    Of(data).text_.append(text, static_cast<size_t>(size));
  }

  void Note(const Status& status) {
    if (status.ok() || !status_.ok()) return;
    status_ = status;
    XML_StopParser(parser_.get(), XML_FALSE);
  }

  const XmlEvents& events_;
  const std::unique_ptr<XML_ParserStruct, void (*)(XML_Parser)> parser_{XML_ParserCreate(nullptr),
                                                                        XML_ParserFree};
  std::string text_;
  size_t depth_ = 0;
  size_t since_tag_ = 0;  // bytes since an element began
  Status status_;
};

// ---- The archive -------------------------------------------------------------------------------

class ZipArchive {
 public:
  Status Open(std::string_view bytes) {
    zip_error_t error;
    zip_error_init(&error);
    zip_source_t* const source = zip_source_buffer_create(bytes.data(), bytes.size(), 0, &error);
    if (source != nullptr) zip_.reset(zip_open_from_source(source, ZIP_RDONLY, &error));
    if (zip_ == nullptr) zip_source_free(source);  // otherwise the archive owns it
    Status status =
        zip_ == nullptr ? DamagedWorkbook(Msg::Plain(zip_error_strerror(&error))) : Status();
    zip_error_fini(&error);
    return status;
  }

  bool Has(const std::string& part) const {
    return zip_name_locate(zip_.get(), part.c_str(), 0) >= 0;
  }

  Status Parse(const std::string& part, const XmlEvents& events) {
    zip_stat_t facts;
    if (zip_stat(zip_.get(), part.c_str(), 0, &facts) != 0)
      return DamagedWorkbook(Msg::Plain(QuotedExcerpt(part)));
    if (facts.size > kUnpackedBytesMax - unpacked_) {
      return OverImportLimit(Msg("unpacks to more than {} MiB", {kUnpackedBytesMax >> 20}));
    }
    unpacked_ += facts.size;
    const std::unique_ptr<zip_file_t, int (*)(zip_file_t*)> file(
        zip_fopen_index(zip_.get(), facts.index, 0), zip_fclose);
    if (file == nullptr) return DamagedWorkbook(Msg::Plain(zip_strerror(zip_.get())));
    XmlParser parser(events);
    char buffer[65536];
    for (uint64_t left = facts.size;;) {
      const zip_int64_t got = zip_fread(file.get(), buffer, sizeof buffer);
      if (got < 0) return DamagedWorkbook(Msg::Plain(zip_file_strerror(file.get())));
      const auto size = static_cast<size_t>(got);
      if (size > left)
        return DamagedWorkbook(Msg::Plain(QuotedExcerpt(part)));  // the archive states a wrong size
      left -= size;
      RETURN_IF_ERROR(parser.Feed({buffer, size}));
      if (size == 0) return {};
    }
  }

 private:
  std::unique_ptr<zip_t, void (*)(zip_t*)> zip_{nullptr, zip_discard};
  uint64_t unpacked_ = 0;
};

// ---- Cells -------------------------------------------------------------------------------------

// How a spreadsheet shows the number in a cell.
struct NumberFormat {
  bool date = false;
  size_t digits = 0;  // with the format "000", the number 1 is shown as 001
};

NumberFormat ReadNumberFormat(std::string_view code) {
  if (code.size() > 1 && code.size() < 30 && code.find_first_not_of('0') == code.npos) {
    return {.digits = code.size()};
  }
  // A "d" or "y" makes it a date, unless it is escaped, quoted or in brackets such as [Red].
  for (size_t at = 0; at < code.size(); ++at) {
    const char c = code[at];
    if (c == 'd' || c == 'D' || c == 'y' || c == 'Y') return {.date = true};
    if (c == '\\' || c == '_' || c == '*') ++at;
    if (c == '"' || c == '[') at = std::min(code.find(c == '[' ? ']' : c, at + 1), code.size());
  }
  return {};
}

// The file has the nearest binary fraction, such as 999995334.77999997. A spreadsheet knows 15
// digits, so these are what somebody typed.
std::string TypedNumber(const std::string& stored) {
  if (IsDigits(stored)) return ExactDecimal(stored);
  double number = 0;
  const char* const end = stored.data() + stored.size();
  const auto read = std::from_chars(stored.data(), end, number);
  if (read.ec != std::errc() || read.ptr != end) return {};
  char text[40];
  const auto written = std::to_chars(text, std::end(text), number, std::chars_format::general, 15);
  return ExactDecimal(std::string(text, written.ptr));
}

// A workbook writes a character that XML cannot hold as "_x000D_".
std::string WithoutEscapes(std::string_view text) {
  std::string out;
  for (size_t at = 0; at < text.size(); ++at) {
    uint32_t code = 0;
    if (text[at] == '_' && at + 6 < text.size() && text[at + 1] == 'x' && text[at + 6] == '_' &&
        ReadNumber(text.substr(at + 2, 4), &code, 16)) {
      AppendCharacter(code, &out);
      at += 6;
    } else {
      out += text[at];
    }
  }
  return out;
}

// Joins the pieces of a text that has several fonts, without its phonetic hints.
struct RichText {
  std::string text;
  bool phonetic = false;

  void Open(std::string_view name) { phonetic = phonetic || name == "rPh"; }
  void Close(std::string_view name, const std::string& piece) {
    if (name == "rPh") phonetic = false;
    if (name == "t" && !phonetic) text += WithoutEscapes(piece);
  }
};

// A cell as the file has it.
struct StoredCell {
  std::string type;
  size_t style = 0;
  bool formula = false;
  std::string value = {};
  RichText own = {};
};

// The column of a reference such as "B4", counted from 1. 0: it has none.
uint32_t ColumnIn(std::string_view reference) {
  uint32_t column = 0;
  for (const char c : reference.substr(0, 4)) {
    if (c >= 'A' && c <= 'Z') column = column * 26 + static_cast<uint32_t>(c - 'A' + 1);
  }
  return column;
}

uint32_t RowIn(std::string_view reference) {
  uint32_t row = 0;
  reference.remove_prefix(std::min(reference.find_first_of("0123456789"), reference.size()));
  return ReadNumber(reference, &row) ? row : 0;
}

class WorkbookReader {
 public:
  Result<std::vector<Sheet>> Read(std::string_view bytes) {
    RETURN_IF_ERROR(zip_.Open(bytes));
    if (zip_.Has("content.xml") || zip_.Has("xl/workbook.bin")) {
      return Status(Code::kInvalid, Msg("is an .ods or .xlsb workbook"), Msg("save it as .xlsx"));
    }
    if (zip_.Has("word/document.xml")) {
      return Status(Code::kInvalid, Msg("is a Word document"),
                    Msg("copy its table into a spreadsheet"));
    }
    if (!zip_.Has("xl/workbook.xml")) {
      return Status(Code::kInvalid, Msg("is a zip archive"),
                    Msg("unpack it with unzip, and import what comes out"));
    }
    RETURN_IF_ERROR(ReadRelations());
    RETURN_IF_ERROR(ReadSheetList());
    if (!strings_part_.empty()) RETURN_IF_ERROR(ReadStrings());
    if (!styles_part_.empty()) RETURN_IF_ERROR(ReadStyles());
    std::vector<Sheet> sheets;
    for (const auto& [name, part] : sheet_parts_) {
      sheets.push_back({.name = name, .since_1904 = since_1904_});
      RETURN_IF_ERROR(ReadSheet(part, &sheets.back()));
    }
    return sheets;
  }

 private:
  static Status CheckCount(size_t count) {
    return count <= kWorkbookListMax ? Status() : DamagedWorkbook(Msg("> 100000"));
  }

  Status ReadRelations() {
    const auto open = [this](const XmlTag& tag) {
      if (tag.name != "Relationship") return Status();
      const std::string target(tag.Get("Target"));
      const std::string part = target.starts_with('/') ? target.substr(1) : "xl/" + target;
      const std::string_view type = tag.Get("Type");
      if (type.ends_with("/worksheet")) parts_[std::string(tag.Get("Id"))] = part;
      if (type.ends_with("/sharedStrings") && zip_.Has(part)) strings_part_ = part;
      if (type.ends_with("/styles")) styles_part_ = part;
      return CheckCount(parts_.size());
    };
    return zip_.Parse("xl/_rels/workbook.xml.rels", {open});
  }

  Status ReadSheetList() {
    const auto open = [this](const XmlTag& tag) {
      if (tag.Get("date1904") == "1" || tag.Get("date1904") == "true") since_1904_ = true;
      // The state is "hidden" or "veryHidden".
      if (tag.name != "sheet" || tag.Get("state").ends_with("idden")) return Status();
      const auto part = parts_.find(std::string(tag.Get("id")));
      if (part == parts_.end()) return Status();  // a chart
      sheet_parts_.emplace_back(tag.Get("name"), std::move(part->second));
      parts_.erase(part);
      return Status();
    };
    return zip_.Parse("xl/workbook.xml", {open});
  }

  Status ReadStrings() {
    RichText rich;
    SheetBudget budget;
    const auto open = [&rich](const XmlTag& tag) {
      rich.Open(tag.name);
      return Status();
    };
    const auto close = [&](std::string_view name, const std::string& text) {
      rich.Close(name, text);
      if (name != "si") return Status();
      strings_.emplace_back(Trim(rich.text));
      rich = {};
      return budget.AddCell(strings_.back().size());
    };
    return zip_.Parse(strings_part_, {open, close});
  }

  Status ReadStyles() {
    std::map<int, NumberFormat> formats;
    for (const int id : {14, 15, 16, 17, 22}) formats[id].date = true;  // these are built in
    bool of_cells = false;
    const auto open = [&](const XmlTag& tag) {
      if (tag.name == "cellXfs") of_cells = true;
      int id = 0;
      const bool has_id = ReadNumber(tag.Get("numFmtId"), &id);
      if (tag.name == "numFmt" && has_id) formats[id] = ReadNumberFormat(tag.Get("formatCode"));
      if (tag.name == "xf" && of_cells) styles_.push_back(formats[id]);
      return CheckCount(formats.size() + styles_.size());
    };
    const auto close = [&of_cells](std::string_view name, const std::string&) {
      if (name == "cellXfs") of_cells = false;
      return Status();
    };
    return zip_.Parse(styles_part_, {open, close});
  }

  Result<Cell> CellOf(const StoredCell& stored) const {
    if (stored.type == "inlineStr") return Cell{.text = std::string(Trim(stored.own.text))};
    if (stored.type == "str") return Cell{.text = std::string(Trim(WithoutEscapes(stored.value)))};
    if (stored.value.empty()) {
      return stored.formula ? Cell{.kind = Cell::Kind::kFormulaWithoutValue, .text = "="} : Cell{};
    }
    if (stored.type == "s") {
      size_t index = 0;
      if (!ReadNumber(stored.value, &index) || index >= strings_.size()) {
        return DamagedWorkbook(Msg("sharedStrings.xml"));
      }
      return Cell{.text = strings_[index]};
    }
    if (stored.type == "b") return Cell{.text = stored.value == "0" ? "FALSE" : "TRUE"};
    if (stored.type == "d") return Cell{.kind = Cell::Kind::kDate, .text = stored.value};
    std::string number = stored.type == "e" ? "" : TypedNumber(stored.value);
    if (number.empty()) return Cell{.text = stored.value};
    const NumberFormat format =
        stored.style < styles_.size() ? styles_[stored.style] : NumberFormat{};
    if (std::string date = format.date ? DateOfDays(number, since_1904_) : ""; !date.empty()) {
      return Cell{.kind = Cell::Kind::kDate, .text = std::move(date)};
    }
    if (IsDigits(number) && number.size() < format.digits) {
      return Cell{.text = std::string(format.digits - number.size(), '0') + number};
    }
    return Cell{.kind = Cell::Kind::kNumber, .text = std::move(number)};
  }

  // Gives each row of a merged range such as "C4:C9" its text. An amount counts only once.
  Status FillMerged(std::string_view range, Sheet* sheet) {
    const std::string_view first = range.substr(0, range.find(':'));
    const uint32_t last_row = RowIn(range.substr(range.find(':') + 1));
    auto row =
        std::ranges::lower_bound(sheet->rows, RowIn(first), std::less<>(), &SheetRow::number);
    if (row == sheet->rows.end() || row->number != RowIn(first)) return {};
    const Cell cell = row->At(ColumnIn(first) - 1);
    if (cell.text.empty() || ReadAmount("Rp " + cell.text).ok() || ReadAmount(cell.text).ok())
      return {};
    for (++row; row != sheet->rows.end() && row->number <= last_row; ++row) {
      RETURN_IF_ERROR(budget_.AddCell(cell.text.size()));
      const auto at = std::ranges::lower_bound(row->cells, cell.column, {}, &Cell::column);
      if (at == row->cells.end() || at->column != cell.column) row->cells.insert(at, cell);
    }
    return {};
  }

  Status ReadSheet(const std::string& part, Sheet* sheet) {
    SheetRow row;
    StoredCell stored;
    uint32_t next = 0;  // the column after the present cell
    const auto open = [&](const XmlTag& tag) {
      stored.own.Open(tag.name);
      if (tag.name == "f") stored.formula = true;
      if (tag.name == "row") {
        row = {.number = row.number + 1};
        if (uint32_t number = 0; ReadNumber(tag.Get("r"), &number)) row.number = number;
        next = 0;
      }
      if (tag.name == "mergeCell") return FillMerged(tag.Get("ref"), sheet);
      if (tag.name != "c") return Status();
      stored = {.type = std::string(tag.Get("t"))};
      if (!ReadNumber(tag.Get("s"), &stored.style)) stored.style = 0;
      uint32_t named = ColumnIn(tag.Get("r"));
      if (named == 0) named = next + 1;
      if (named <= next || named > kTableColumnsMax)
        return DamagedWorkbook(Msg::Plain(QuotedExcerpt(tag.Get("r"))));
      next = named;
      return Status();
    };
    const auto close = [&](std::string_view name, const std::string& text) -> Status {
      stored.own.Close(name, text);
      if (name == "v") stored.value = text;
      if (name == "row" && !row.cells.empty()) {
        sheet->rows.push_back(std::exchange(row, {.number = row.number}));
        return budget_.AddRow();
      }
      if (name != "c" || next == 0) return {};
      ASSIGN_OR_RETURN(Cell cell, CellOf(std::exchange(stored, {})));
      if (cell.text.empty()) return {};
      cell.column = next - 1;
      row.cells.push_back(std::move(cell));
      return budget_.AddCell(row.cells.back().text.size());
    };
    return zip_.Parse(part, {open, close});
  }

  ZipArchive zip_;
  std::map<std::string, std::string> parts_;  // the id of a relation -> the part of its sheet
  std::vector<std::pair<std::string, std::string>> sheet_parts_;  // name, part
  std::string strings_part_;
  std::string styles_part_;
  bool since_1904_ = false;
  std::vector<std::string> strings_;
  std::vector<NumberFormat> styles_;
  SheetBudget budget_;
};

}  // namespace

Result<std::vector<Sheet>> ReadWorkbook(std::string_view bytes) {
  return WorkbookReader().Read(bytes);
}

}  // namespace kembar::import
