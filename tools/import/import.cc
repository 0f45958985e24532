// SPDX-License-Identifier: Apache-2.0
#include "tools/import/import.h"

#include <cerrno>
#include <cstdio>
#include <cstring>
#include <memory>

#include "replicator/base/digest.h"
#include "replicator/schema/limits.h"
#include "tools/import/manual.h"
#include "tools/import/row.h"

namespace kembar::import {
namespace {

constexpr std::string_view kByteOrderMark = "\xef\xbb\xbf";
constexpr std::string_view kBlanks = " \t\r\n";

// ---- The rows of a JSON file -------------------------------------------------------------------
//
// Rows are found without parsing them, because a record holds the exact bytes of its row. Only
// quotes, brackets and commas count. So a row that the JSON parser refuses does not affect other
// rows. If a quote or a bracket is missing, it is not certain where the next row begins. Then the
// whole file is refused. The time is linear in the size of the file.

// Parts of the file. They point into its bytes.
using Slices = std::vector<std::string_view>;

size_t SkipBlanks(std::string_view bytes, size_t pos) {
  return std::min(bytes.find_first_not_of(kBlanks, pos), bytes.size());
}

// Returns the position of the quote that ends the string which begins at `pos`.
size_t StringEnd(std::string_view bytes, size_t pos) {
  for (++pos; pos < bytes.size() && bytes[pos] != '"'; ++pos) {
    if (bytes[pos] == '\\') ++pos;
  }
  return pos;
}

// The position of the comma or bracket that ends the part which begins at `pos`.
size_t PartEnd(std::string_view bytes, size_t pos) {
  size_t depth = 0;
  for (; pos < bytes.size(); ++pos) {
    const char c = bytes[pos];
    if (c == '"') pos = StringEnd(bytes, pos);
    if (c == '{' || c == '[') ++depth;
    if (depth == 0 && (c == ',' || c == '}' || c == ']')) return pos;
    if (c == '}' || c == ']') --depth;
  }
  return bytes.size();
}

// The parts of the array or object that opens at *pos, without the blanks around them. Moves *pos
// behind its end.
Result<Slices> Parts(std::string_view bytes, size_t* pos) {
  const size_t open = *pos;
  Slices parts;
  size_t begin = SkipBlanks(bytes, open + 1);
  const bool is_empty = begin < bytes.size() && (bytes[begin] == ']' || bytes[begin] == '}');
  while (true) {
    const size_t stop = PartEnd(bytes, begin);
    if (stop >= bytes.size()) {
      return Status(Code::kInvalid,
                    "truncated at byte " + std::to_string(bytes.size()) + ": the " +
                        (bytes[open] == '[' ? "array" : "object") + " that opens at byte " +
                        std::to_string(open) + " is never closed",
                    "fetch or copy the file again; if it is whole, a quote or bracket is missing");
    }
    const size_t end = bytes.find_last_not_of(kBlanks, stop - 1) + 1;
    if (!is_empty) parts.push_back(bytes.substr(begin, std::max(begin, end) - begin));
    *pos = stop + 1;
    if (bytes[stop] != ',') return parts;
    begin = SkipBlanks(bytes, *pos);
  }
}

// Adds the elements of the array that is the member `key` of `object`. False: there is no such
// array.
Result<bool> AddElements(std::string_view object, const std::string& key, Slices* out) {
  if (!object.starts_with('{')) return false;
  size_t pos = 0;
  ASSIGN_OR_RETURN(const Slices members, Parts(object, &pos));
  for (const std::string_view member : members) {
    if (!member.starts_with('"' + key + '"')) continue;
    pos = member.find_first_not_of(": \t\r\n", key.size() + 2);
    if (pos == member.npos || member[pos] != '[') continue;
    ASSIGN_OR_RETURN(const Slices elements, Parts(member, &pos));
    out->insert(out->end(), elements.begin(), elements.end());
    return true;
  }
  return false;
}

// Adds the releases of a package. Adds the value itself if it is not a package.
Status AddReleases(std::string_view value, Slices* rows) {
  ASSIGN_OR_RETURN(const bool has_releases, AddElements(value, "releases", rows));
  if (has_releases) return Status::Ok();
  Slices records;
  ASSIGN_OR_RETURN(const bool has_records, AddElements(value, "records", &records));
  if (!has_records) rows->push_back(value);
  for (const std::string_view record : records) {
    RETURN_IF_ERROR(AddElements(record, "releases", rows).status());
    if (!record.starts_with('{')) rows->push_back(record);  // it will be rejected
  }
  return Status::Ok();
}

// Returns the elements of the JSON array in `bytes`. With `ocds`, returns the releases instead; see
// import.h for the forms that an OCDS file may have.
Result<Slices> FindRows(std::string_view bytes, bool ocds) {
  const size_t first = SkipBlanks(bytes, 0);
  if (first == bytes.size()) return Status(Code::kInvalid, "is empty");
  size_t pos = first;
  Slices values;
  if (bytes[first] == '[') {
    ASSIGN_OR_RETURN(values, Parts(bytes, &pos));
  }
  // A single object, or JSON Lines: one object after the other.
  while (ocds && bytes[first] == '{' && pos < bytes.size() && bytes[pos] == '{') {
    const size_t begin = pos;
    RETURN_IF_ERROR(Parts(bytes, &pos).status());
    values.push_back(bytes.substr(begin, pos - begin));
    pos = SkipBlanks(bytes, pos);
  }
  pos = SkipBlanks(bytes, pos);
  if (pos != bytes.size()) {
    const char* const start = ocds ? "a JSON array or object" : "a JSON array";
    return Status(Code::kInvalid,
                  "expected " + std::string(pos == first ? start : "the end of the file") +
                      " at byte " + std::to_string(pos) + ", found " + Excerpt(bytes, pos),
                  "rup, ocds and isb are different formats; see kembarctl import --help");
  }
  if (!ocds) return values;
  Slices rows;
  for (const std::string_view value : values) RETURN_IF_ERROR(AddReleases(value, &rows));
  return rows;
}

// ---- From a row to a draft ---------------------------------------------------------------------

Status CheckLimits(const RowDraft& draft) {
  auto too_long = [](std::string_view what, size_t bytes_max) {
    return Status(Code::kInvalid,
                  std::string(what) + " is longer than " + std::to_string(bytes_max) + " bytes");
  };
  if (draft.payload.size() > kPayloadBytesMax) return too_long("the row", kPayloadBytesMax);
  if (draft.package.size() > kNameBytesMax) return too_long("the package's name", kNameBytesMax);
  if (draft.item.size() > kNameBytesMax) return too_long("the item's name", kNameBytesMax);
  return Status::Ok();
}

// Recognises common files that are not UTF-8 text, and says how to convert them.
Status CheckText(std::string_view bytes) {
  struct Known {
    std::string_view begin;
    const char* what;
    const char* hint;
  };
  static constexpr Known kKnown[] = {
      {"\xff\xfe", "is UTF-16 text", "save it as UTF-8"},
      {"\xfe\xff", "is UTF-16 text", "save it as UTF-8"},
      {"\x1f\x8b", "is packed by gzip", "unpack it with gunzip, and import what comes out"},
      {"PK\x03\x04", "is a zip archive or an Excel workbook",
       "unpack it with unzip, or save the workbook as CSV"},
      {"\x28\xb5\x2f\xfd", "is packed by zstd", "unpack it with unzstd"},
      {"\xfd"
       "7zXZ",
       "is packed by xz", "unpack it with unxz"},
  };
  for (const Known& known : kKnown) {
    if (bytes.starts_with(known.begin)) return {Code::kInvalid, known.what, known.hint};
  }
  return Status::Ok();
}

}  // namespace

// Do not use C++ streams here: libstdc++ throws when it reads a directory.
Result<std::string> ReadWholeFile(const std::string& path) {
  const auto cannot_read = [&path] {
    return Status(errno == ENOENT ? Code::kNotFound : Code::kIo,
                  path + ": " + std::strerror(errno));
  };
  const std::unique_ptr<std::FILE, int (*)(std::FILE*)> file(
      path == "-" ? stdin : std::fopen(path.c_str(), "rb"), &std::fclose);
  if (file == nullptr) return cannot_read();
  std::string bytes;
  char buffer[65536];
  while (const size_t got = std::fread(buffer, 1, sizeof buffer, file.get())) {
    bytes.append(buffer, got);
  }
  if (std::ferror(file.get()) != 0) return cannot_read();
  return bytes;
}

Result<ImportFile> ParseImport(Format format, const std::string& name, std::string_view bytes) {
  RETURN_IF_ERROR(CheckText(bytes).Prepend(name));
  ImportFile file{.path = name, .sha256_hex = ToHex(Sha256({bytes}))};
  if (bytes.starts_with(kByteOrderMark)) bytes.remove_prefix(kByteOrderMark.size());
  if (format == Format::kManual) {
    RETURN_IF_ERROR(ReadManual(bytes, &file).Prepend(name));
    return file;
  }
  ASSIGN_OR_RETURN(const Slices rows, FindRows(bytes, format == Format::kOcds).Prepend(name));
  for (const std::string_view row : rows) {
    RowDraft draft{.payload = std::string(row), .row = ++file.rows};
    Status status = MapRow(format, static_cast<size_t>(row.data() - bytes.data()), &draft);
    if (status.ok()) status = CheckLimits(draft);
    if (status.ok()) {
      file.drafts.push_back(std::move(draft));
    } else {
      file.rejected.push_back({draft.row, status.message()});
    }
  }
  return file;
}

Result<ImportFile> ReadImportFile(Format format, const std::string& path) {
  ASSIGN_OR_RETURN(std::string bytes, ReadWholeFile(path));
  return ParseImport(format, path, bytes);
}

}  // namespace kembar::import
