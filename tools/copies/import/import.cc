// SPDX-License-Identifier: Apache-2.0
#include "tools/copies/import/import.h"

#include <unistd.h>
#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <cstring>
#include <new>
#include <nlohmann/json.hpp>
#include <set>

#include "node/service/files.h"
#include "replicator/base/cause.h"
#include "replicator/base/digest.h"
#include "replicator/base/utf8.h"
#include "tools/copies/import/bounds.h"
#include "tools/copies/import/json_rows.h"
#include "tools/copies/import/manual.h"
#include "tools/copies/import/row.h"
#include "tools/copies/import/table.h"
#include "tools/copies/import/text.h"

namespace kembar::import {
namespace {

void AddMapped(uint64_t number, Result<MappedRow> mapped, ImportFile* file) {
  ++file->rows;
  if (!mapped.ok()) return file->rejected.push_back({number, mapped.status().what()});
  if (!mapped->note.empty()) file->notes.push_back({number, std::move(mapped->note)});
  mapped->draft.row = number;
  file->drafts.push_back(std::move(mapped->draft));
}

Status OtherFormat(ImportFormat own) {
  constexpr MsgPattern kHolds[] = {
      MsgPattern("holds procurement plans of SiRUP, or rows that refer to them"),
      MsgPattern("holds releases of OCDS"), MsgPattern("holds an ISB export of SPSE"),
      MsgPattern("holds contracts made by hand")};
  return {Code::kInvalid, kHolds[static_cast<size_t>(own)], Msg("use {}", {ImportCommand(own)})};
}

Status ReadJson(ImportFormat format, std::string_view text, ImportFile* file) {
  ASSIGN_OR_RETURN(const std::vector<JsonRow> rows,
                   FindJsonRows(text, format == ImportFormat::kOcds));
  for (size_t i = 0; i < rows.size() && format != ImportFormat::kManual; ++i) {
    const RowSource source{.offset = static_cast<size_t>(rows[i].bytes.data() - text.data()),
                           .compiled = rows[i].compiled};
    AddMapped(i + 1, MapRow(format, rows[i].bytes, source), file);
  }
  if (!file->drafts.empty()) return {};
  const std::optional<ImportFormat> own = rows.empty() ? std::nullopt : FormatOfRow(rows[0].bytes);
  if (own && own != format && own != ImportFormat::kManual) return OtherFormat(*own);
  if (format == ImportFormat::kManual || own == ImportFormat::kManual) {
    return {Code::kInvalid, Msg("is JSON, but contracts made by hand are read from a table"),
            Msg("save them as .xlsx or CSV, and use {}", {ImportCommand(ImportFormat::kManual)})};
  }
  // The rejected rows say what is wrong, unless the file is one object of no known format.
  if (own || format == ImportFormat::kOcds || rows.size() != 1 ||
      text[text.find_first_of("[{")] == '[') {
    return {};
  }
  return {Code::kInvalid,
          Msg("is a JSON object without rows; it begins with {}", {QuotedExcerpt(text)})};
}

// The row as a JSON object. It has every named column, because the columns show the dataset.
Result<std::string> RowAsJson(const Table& table, const SheetRow& row) {
  RETURN_IF_ERROR(table.CheckShape(row, table.keys.size()));
  std::string json = "{";
  for (const Cell& name : table.header.cells) {
    const std::string& key = table.keys[name.column];
    const Cell& cell = row.At(name.column);
    if (key.empty()) continue;
    RETURN_IF_ERROR(table.CheckCell(cell));
    json += (json.size() > 1 ? ",\"" : "\"") + key + "\":";
    json += cell.text.empty()                  ? "null"
            : cell.kind == Cell::Kind::kNumber ? cell.text
                                               : nlohmann::json(cell.text).dump();
  }
  return json + "}";
}

Status ReadExportTable(ImportFormat format, const Table& table, ImportFile* file) {
  std::set<std::string> keys;
  RowSource source{.of_table = true};
  size_t header_bytes = 0;
  for (size_t column = 0; column < table.keys.size(); ++column) {
    const std::string& key = table.keys[column];
    if (!key.empty() && !keys.insert(key).second) {
      return table.Wrong(column, Msg("appears twice"))
          .Prepend(Msg("row {}", {table.header.number}));
    }
    header_bytes += key.size() + 8;
    if (!IsAmountColumn(key) && key != "tgl_bap") continue;
    for (const SheetRow& row : table.rows) {
      const Cell& cell = row.At(column);
      if (cell.kind != Cell::Kind::kText) continue;
      key == "tgl_bap" ? source.dates.Learn(cell.text) : source.amounts.Learn(cell.text);
    }
  }
  // Each row repeats the header.
  if (header_bytes * table.rows.size() > kUnpackedBytesMax) return TooLarge(kUnpackedBytesMax);
  if (const Msg note = source.dates.Note(); !note.empty()) file->notes.push_back({0, note});
  for (const SheetRow& row : table.rows) {
    const Result<std::string> json = RowAsJson(table, row);
    AddMapped(row.number, json.ok() ? MapRow(format, *json, source) : json.status(), file);
  }
  return {};
}

Status ReadAsTable(ImportFormat format, std::string_view bytes, ImportFile* file) {
  const auto is_known = [](const std::string& key) {
    return IsManualColumn(key) || IsExportColumn(key);
  };
  Result<Table> table = ReadTable(bytes, is_known);
  if (format != ImportFormat::kManual && table.status().cause() == Cause::kNoHeader) {
    return {Code::kInvalid, Msg("is not JSON, and {}", {table.status().what()}),
            Msg("see kembarctl import --help")};
  }
  if (!table.ok() && table.status().hint().empty()) {
    return table.status().WithHint(
        format == ImportFormat::kManual ? ManualHeaderHint() : Msg("see kembarctl import --help"));
  }
  RETURN_IF_ERROR(table.status());
  file->notes = std::move(table->notes);
  const auto has = [&table](const std::string& key) {
    return std::ranges::count(table->keys, key) > 0;
  };
  const std::optional<ImportFormat> own = FormatOfColumns(has);
  Status header = CheckManualHeader(*table);
  if (format == ImportFormat::kManual && header.ok()) return ReadManual(*table, file);
  if (own == ImportFormat::kOcds || (!own && format == ImportFormat::kOcds)) {
    return {Code::kInvalid, Msg("is a table (CSV or a workbook), but OCDS is read only from JSON"),
            Msg("download the JSON form, and use {}", {ImportCommand(ImportFormat::kOcds)})};
  }
  if (own && own != format) return OtherFormat(*own);
  if (format == ImportFormat::kManual) return header;
  if (own) return ReadExportTable(format, *table, file);
  return {Code::kInvalid, format == ImportFormat::kRup
                              ? Msg("has no column kd_rup or id")
                              : Msg("has neither kd_tender nor kd_nontender")};
}

Status ReadAnyForm(ImportFormat format, std::string_view bytes, ImportFile* file) {
  if (bytes.size() > kImportBytesMax) return TooLarge(kImportBytesMax);
  RETURN_IF_ERROR(CheckIsText(bytes));
  if (IsZipArchive(bytes)) return ReadAsTable(format, bytes, file);
  const Result<std::string_view> read = TextOfFile(bytes);
  if (!read.ok())
    return read.status().WithHint(
        Msg("save the file as UTF-8, or a table as .xlsx or as \"CSV UTF-8\""));
  const std::string_view text = *read;
  if (IsJson(text)) return ReadJson(format, text, file);
  if (Trim(text.substr(0, 100)).starts_with('<')) {
    return {Code::kInvalid,
            Msg("is a web page or XML; it begins with {}", {QuotedExcerpt(text, 24)}),
            Msg("if a spreadsheet opens it, save it as .xlsx; otherwise download it again")};
  }
  return ReadAsTable(format, text, file);
}

Status OutOfMemory(const std::string& name) {
  return OverImportLimit(Msg("does not fit into the memory of this machine"))
      .Prepend(Msg::Plain(name));
}

}  // namespace

Result<std::string> ReadInput(const std::string& path, size_t bytes_max) try {
  Result<std::string> bytes =
      path == "-" ? ReadToEnd(STDIN_FILENO, path, bytes_max) : ReadFile(path, bytes_max);
  if (bytes.status().code() == Code::kInvalid) return TooLarge(bytes_max).Prepend(Msg::Plain(path));
  return bytes;
} catch (const std::bad_alloc&) {
  return OutOfMemory(path);
}

Result<ImportFile> ParseImport(ImportFormat format, const std::string& name,
                               std::string_view bytes) try {
  ImportFile file{.path = name};
  RETURN_IF_ERROR(ReadAnyForm(format, bytes, &file).Prepend(Msg::Plain(name)));
  file.sha256_hex = ToHex(Sha256({bytes}));
  return file;
} catch (const std::bad_alloc&) {
  return OutOfMemory(name);
}

Result<ImportFile> ReadImportFile(ImportFormat format, const std::string& path) {
  const size_t bytes_max = format == ImportFormat::kManual ? kTableBytesMax : kImportBytesMax;
  ASSIGN_OR_RETURN(const std::string bytes, ReadInput(path, bytes_max));
  return ParseImport(format, path, bytes);
}

}  // namespace kembar::import
