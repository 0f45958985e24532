// SPDX-License-Identifier: Apache-2.0
#include "tools/common/mapping/row_template.h"

#include <openssl/evp.h>

#include <algorithm>
#include <ctime>
#include <nlohmann/json.hpp>
#include <utility>

#include "replicator/base/bytes.h"
#include "replicator/base/config_text.h"
#include "replicator/base/decimal.h"
#include "replicator/base/json.h"

namespace kembar::mapping {
namespace {

constexpr std::string_view kFieldArrow = "->";
constexpr std::string_view kTimeLetters = "YymdHMS";
constexpr size_t kPaddedMax = 64;

// Follows names of objects and numbers of arrays. Only a text or a number is a value.
capture::Value JsonField(const std::string& text, const std::vector<std::string>& fields) {
  const nlohmann::json whole = ParseJson(text, kColumnJson);
  const nlohmann::json* at = &whole;
  for (const std::string& field : fields) {
    size_t place = 0;
    if (at->is_array() && ReadNumber(field, &place) && place < at->size()) {
      at = &(*at)[place];
    } else if (at->is_object() && at->contains(field)) {
      at = &(*at)[field];
    } else {
      return std::nullopt;
    }
  }
  if (at->is_string()) return at->get<std::string>();
  const auto is_plain = [](const nlohmann::json& one) { return one.is_primitive(); };
  const bool list = at->is_array() && std::all_of(at->begin(), at->end(), is_plain);
  return at->is_number() || list ? capture::Value(at->dump()) : std::nullopt;
}

// Reads PostgreSQL's "2019-07-03", "2019-07-03 14:05:00.5" and "2019-07-03 07:05:00+00".
std::optional<std::tm> CalendarOf(const std::string& text, int64_t zone_s) {
  std::tm time{};
  const char* rest = strptime(text.c_str(), "%Y-%m-%d", &time);
  if (rest == nullptr) return std::nullopt;
  if (*rest == '\0') return time;
  rest = strptime(rest + 1, "%H:%M:%S", &time);
  if (rest == nullptr) return std::nullopt;
  const size_t zone = text.find_first_of("+-Z", static_cast<size_t>(rest - text.c_str()));
  if (zone == std::string::npos) return time;
  std::tm offset{};
  if (strptime(text.c_str() + zone, "%z", &offset) == nullptr) return std::nullopt;
  const time_t shifted = timegm(&time) - offset.tm_gmtoff + zone_s;
  return gmtime_r(&shifted, &time) != nullptr ? std::optional(time) : std::nullopt;
}

// Returns nothing if the format has a letter that is not in kTimeLetters.
capture::Value CalendarText(const std::tm& time, std::string_view format) {
  const int year = time.tm_year + 1900;
  const int values[] = {year,         year % 100,  time.tm_mon + 1, time.tm_mday,
                        time.tm_hour, time.tm_min, time.tm_sec};
  std::string out;
  for (size_t i = 0; i < format.size(); ++i) {
    if (format[i] != '%') {
      out += format[i];
      continue;
    }
    const bool bare = format.substr(i).starts_with("%-");
    i += bare ? 2 : 1;
    const size_t which = i < format.size() ? kTimeLetters.find(format[i]) : std::string_view::npos;
    if (which == std::string_view::npos) return std::nullopt;
    out += (!bare && values[which] < 10 ? "0" : "") + std::to_string(values[which]);
  }
  return out;
}

// Returns nothing if `name` is no kind of hash.
capture::Value HashOfText(const std::string& text, std::string_view name) {
  const EVP_MD* const kind = name == "md5"      ? EVP_md5()
                             : name == "sha1"   ? EVP_sha1()
                             : name == "sha256" ? EVP_sha256()
                                                : nullptr;
  unsigned char bytes[EVP_MAX_MD_SIZE];
  unsigned int size = 0;
  if (kind == nullptr || EVP_Digest(text.data(), text.size(), bytes, &size, kind, nullptr) != 1) {
    return std::nullopt;
  }
  return ToHex(std::string(bytes, bytes + size));
}

// Returns nothing if the value does not fit the format, or if there is no such format.
capture::Value Formatted(const std::string& value, std::string_view format, int64_t zone_s) {
  if (format.empty()) return value;
  const std::string_view first = format.substr(0, format.find(':'));
  if (const capture::Value hash = HashOfText(value, first)) {
    const std::string_view rest = format.substr(std::min(first.size() + 1, format.size()));
    // Only a stretch may follow, so that a format cannot nest without end.
    return rest.find(':') == std::string_view::npos ? Formatted(*hash, rest, zone_s) : std::nullopt;
  }
  if ((format[0] == '/' || format[0] == '%') && IsDigits(format.substr(1))) {
    uint64_t number = 0, by = 0;
    if (!ReadNumber(value, &number) || !ReadNumber(format.substr(1), &by) || by == 0) {
      return std::nullopt;
    }
    return std::to_string(format[0] == '/' ? number / by : number % by);
  }
  if (format.find('%') != std::string_view::npos) {
    const std::optional<std::tm> time = CalendarOf(value, zone_s);
    return time ? CalendarText(*time, format) : std::nullopt;
  }
  size_t from = 0, to = 0;
  if (const size_t dots = format.find(".."); dots != std::string_view::npos) {
    const bool fits = ReadNumber(format.substr(0, dots), &from) &&
                      ReadNumber(format.substr(dots + 2), &to) && from < to;
    return fits ? capture::Value(value.substr(std::min(from, value.size()), to - from))
                : std::nullopt;
  }
  if (!format.starts_with('0') || !ReadNumber(format, &to) || to > kPaddedMax) return std::nullopt;
  return std::string(to - std::min(to, value.size()), '0') + value;
}

std::vector<std::string> SplitAtArrows(std::string_view text) {
  std::vector<std::string> names;
  for (size_t end = 0; end != std::string_view::npos;) {
    end = text.find(kFieldArrow);
    names.emplace_back(text.substr(0, end));
    if (end != std::string_view::npos) text.remove_prefix(end + kFieldArrow.size());
  }
  return names;
}

}  // namespace

Result<RowTemplate> RowTemplate::Parse(std::string_view text) {
  const std::string whole(text);
  const auto refuse = [&whole](const Msg& why) {
    return Status(
        Code::kInvalid, Msg("{} {}", {Quoted(whole), why}),
        Msg("write {} or {}", {R"("column", "column->field")", R"("{day:%Y/%m}/{id:08}/{name}")"}));
  };
  const bool bare = text.find_first_of("{}") == std::string_view::npos;
  RowTemplate parsed;
  while (!text.empty()) {
    Part& part = parsed.parts_.emplace_back();
    std::string_view inside = std::exchange(text, {});
    if (!bare) {
      const size_t open = inside.find('{'), close = inside.find('}');
      part.before = inside.substr(0, open);
      if (open == close) break;  // there is neither
      if (close < open || close == std::string_view::npos || inside.find('{', open + 1) < close) {
        return refuse(Msg("has a brace without its partner"));
      }
      text = inside.substr(close + 1);
      inside = inside.substr(open + 1, close - open - 1);
      if (const size_t colon = inside.find(':'); colon != std::string_view::npos) {
        part.format = inside.substr(colon + 1);
        inside = inside.substr(0, colon);
      }
    }
    part.fields = SplitAtArrows(inside);
    if (std::ranges::count(part.fields, "") > 0) return refuse(Msg("has an empty name"));
    part.column = part.fields.front();
    part.fields.erase(part.fields.begin());
    // Each valid format accepts a date or a number, so trying both validates it.
    if (!Formatted("2000-01-01", part.format, 0) && !Formatted("1", part.format, 0)) {
      return refuse(Msg("has the unknown format {}", {Quoted(part.format)}));
    }
  }
  return parsed;
}

capture::Value RowTemplate::Of(const capture::Row& row, int64_t zone_s) const {
  if (parts_.empty()) return std::nullopt;
  std::string out;
  for (const Part& part : parts_) {
    out += part.before;
    if (part.column.empty()) continue;
    const capture::Value* column = row.Find(part.column);
    if (column == nullptr || !*column) return std::nullopt;
    capture::Value value = part.fields.empty() ? *column : JsonField(**column, part.fields);
    if (value) value = Formatted(*value, part.format, zone_s);
    if (!value) return std::nullopt;
    out += *value;
  }
  return out;
}

std::vector<std::string> RowTemplate::Columns() const {
  std::vector<std::string> columns;
  for (const Part& part : parts_) {
    if (!part.column.empty()) columns.push_back(part.column);
  }
  return columns;
}

}  // namespace kembar::mapping
