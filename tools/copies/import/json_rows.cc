// SPDX-License-Identifier: Apache-2.0
#include "tools/copies/import/json_rows.h"

#include <algorithm>
#include <string>

#include "tools/copies/import/bounds.h"
#include "tools/copies/import/text.h"

namespace kembar::import {
namespace {

constexpr std::string_view kBlanks = " \t\r\n";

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
Result<Slices> PartsAt(std::string_view bytes, size_t* pos) {
  const size_t open = *pos;
  Slices parts;
  size_t begin = SkipBlanks(bytes, open + 1);
  const bool is_empty = begin < bytes.size() && (bytes[begin] == ']' || bytes[begin] == '}');
  while (true) {
    const size_t stop = PartEnd(bytes, begin);
    if (stop >= bytes.size()) {
      return Status(
          Code::kInvalid,
          Msg("truncated at byte {}: the {} that opens at byte {} is never closed",
              {bytes.size(), bytes[open] == '[' ? Msg("array") : Msg("object"), open}),
          Msg("fetch or copy the file again; if it is complete, a quote or bracket is missing"));
    }
    const size_t end = bytes.find_last_not_of(kBlanks, stop - 1) + 1;
    if (!is_empty) parts.push_back(bytes.substr(begin, std::max(begin, end) - begin));
    if (parts.size() > kImportRowsMax) return TooManyRows();
    *pos = stop + 1;
    if (bytes[stop] != ',') return parts;
    begin = SkipBlanks(bytes, *pos);
  }
}

// The parts of `value` if it begins with `bracket`; otherwise none.
Result<Slices> PartsOf(std::string_view value, char bracket) {
  size_t pos = 0;
  return value.starts_with(bracket) ? PartsAt(value, &pos) : Result<Slices>(Slices());
}

// The value of the member `key`, if it begins with `first`; otherwise empty.
std::string_view MemberValue(const Slices& members, const std::string& key, char first) {
  const std::string quoted = '"' + key + '"';
  for (const std::string_view member : members) {
    if (!member.starts_with(quoted)) continue;
    const size_t pos = member.find_first_not_of(": \t\r\n", quoted.size());
    if (pos != member.npos && member[pos] == first) return member.substr(pos);
  }
  return {};
}

Status AddJsonRow(JsonRow row, std::vector<JsonRow>* rows) {
  rows->push_back(row);
  return rows->size() > kImportRowsMax ? TooManyRows() : Status();
}

// Adds the releases of a release package or of a record. Adds `value` itself if it is neither. A
// record's compiled release stands in for releases that are absent, or only links.
Status AddReleases(std::string_view value, const Slices& members, std::vector<JsonRow>* rows) {
  const std::string_view list = MemberValue(members, "releases", '[');
  const std::string_view compiled = MemberValue(members, "compiledRelease", '{');
  if (list.empty() && compiled.empty()) return AddJsonRow({value}, rows);
  ASSIGN_OR_RETURN(const Slices releases, PartsOf(list, '['));
  bool all_here = !releases.empty();
  for (const std::string_view release : releases) {
    ASSIGN_OR_RETURN(const Slices fields, PartsOf(compiled.empty() ? "" : release, '{'));
    const bool is_link =
        !MemberValue(fields, "url", '"').empty() && MemberValue(fields, "ocid", '"').empty();
    all_here = all_here && !is_link;
    if (!is_link) RETURN_IF_ERROR(AddJsonRow({release}, rows));
  }
  return all_here || compiled.empty() ? Status() : AddJsonRow({compiled, true}, rows);
}

// Adds the rows of one value of the file. Services wrap their rows in {"data": […]}.
Status AddValue(std::string_view value, bool is_whole_file, std::vector<JsonRow>* rows) {
  ASSIGN_OR_RETURN(const Slices members, PartsOf(value, '{'));
  std::string_view list = MemberValue(members, "records", '[');
  const bool is_row = std::ranges::any_of(members, [](std::string_view member) {
    return member.starts_with("\"ocid\"") || member.starts_with("\"kd_") ||
           member.starts_with("\"id\"");
  });
  if (list.empty() && is_whole_file && !is_row) list = MemberValue(members, "data", '[');
  if (list.empty() || !MemberValue(members, "releases", '[').empty()) {
    return AddReleases(value, members, rows);
  }
  ASSIGN_OR_RETURN(const Slices records, PartsOf(list, '['));
  for (const std::string_view record : records) {
    ASSIGN_OR_RETURN(const Slices fields, PartsOf(record, '{'));
    RETURN_IF_ERROR(AddReleases(record, fields, rows));
  }
  return {};
}

}  // namespace

bool IsJson(std::string_view text) {
  text.remove_prefix(SkipBlanks(text, 0));
  return text.starts_with('[') || text.starts_with('{');
}

Result<std::vector<JsonRow>> FindJsonRows(std::string_view text, bool packages) {
  size_t pos = SkipBlanks(text, 0);
  const bool is_array = text.substr(pos).starts_with('[');
  Slices values;
  if (is_array) {
    ASSIGN_OR_RETURN(values, PartsAt(text, &pos));
  }
  // A single object, or JSON Lines: one object after the other.
  while (!is_array && text.substr(pos).starts_with('{')) {
    const size_t begin = pos;
    RETURN_IF_ERROR(PartsAt(text, &pos).status());
    values.push_back(text.substr(begin, pos - begin));
    if (values.size() > kImportRowsMax) return TooManyRows();
    pos = SkipBlanks(text, pos);
  }
  pos = SkipBlanks(text, pos);
  if (pos != text.size()) {
    return Status(Code::kInvalid, Msg("expected the end of the file at byte {}, found {}",
                                      {pos, QuotedExcerpt(text.substr(pos), 24)}));
  }
  const bool is_whole_file = !is_array && values.size() == 1;
  std::vector<JsonRow> rows;
  for (const std::string_view value : values) {
    RETURN_IF_ERROR(packages || is_whole_file ? AddValue(value, is_whole_file, &rows)
                                              : AddJsonRow({value}, &rows));
  }
  return rows;
}

}  // namespace kembar::import
