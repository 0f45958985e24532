// SPDX-License-Identifier: Apache-2.0
// row.cc — see row.h. The only file of the importer that knows the JSON library.
#include "tools/import/row.h"

#include <cstdint>
#include <cstdlib>
#include <nlohmann/json.hpp>
#include <vector>

#include "replicator/base/decimal.h"
#include "replicator/base/utf8.h"

namespace kembar::import {
namespace {

constexpr size_t kDepthMax = 128;
constexpr int kDigitsMax = 60;
constexpr size_t kExcerptBytes = 24;

// What the JSON library found wrong, without the places and quotations that it adds.
std::string PlainReason(std::string_view what) {
  const size_t why = what.find(" - ");
  what.remove_prefix(why == std::string_view::npos ? what.find("] ") + 2 : why + 3);
  return "invalid JSON: " + std::string(what.substr(0, what.find("; last read")));
}

}  // namespace

// Receives the parser's events and keeps the fields. Stops at the first error.
class RowBuilder : public nlohmann::json_sax<nlohmann::json> {
 public:
  RowBuilder(std::string_view slice, size_t slice_begin, Row* row)
      : slice_(slice), slice_begin_(slice_begin), row_(row) {}

  const std::string& error() const { return error_; }

  bool null() override { return Keep(Field::Type::kNull, {}); }
  bool boolean(bool) override { return Keep(Field::Type::kBool, {}); }
  bool number_integer(number_integer_t v) override {
    return Keep(Field::Type::kNumber, std::to_string(v));
  }
  bool number_unsigned(number_unsigned_t v) override {
    return Keep(Field::Type::kNumber, std::to_string(v));
  }
  bool number_float(number_float_t, const string_t& text) override {
    return Keep(Field::Type::kNumber, text);
  }
  bool string(string_t& text) override { return Keep(Field::Type::kString, std::move(text)); }
  bool binary(binary_t&) override { return Fail("binary value"); }

  bool start_object(std::size_t) override { return Open(Field::Type::kObject); }
  bool start_array(std::size_t) override { return Open(Field::Type::kArray); }
  bool end_object() override { return Close(); }
  bool end_array() override { return Close(); }

  bool key(string_t& name) override {
    if (arrays_ > 0) return true;
    path_.resize(path_ends_.back());
    path_ += '/';
    for (char c : name) {
      if (c == '~' || c == '/') {
        path_ += c == '~' ? "~0" : "~1";
      } else {
        path_ += c;
      }
    }
    return true;
  }

  bool parse_error(std::size_t position, const std::string&,
                   const nlohmann::json::exception& e) override {
    const size_t at = position > 0 ? position - 1 : 0;
    return Fail(PlainReason(e.what()) + " at byte " + std::to_string(slice_begin_ + at) +
                ", near " + Excerpt(slice_, at - std::min(at, kExcerptBytes / 2)));
  }

 private:
  bool Keep(Field::Type type, std::string text) {
    if (arrays_ > 0) return true;
    if (path_ends_.empty() && type != Field::Type::kObject) return Fail("not a JSON object");
    auto [place, fresh] = row_->fields_.try_emplace(path_, Field{type, std::move(text)});
    return fresh || Fail("key \"" + Tidy(place->first, 80) + "\" appears twice");
  }

  bool Open(Field::Type type) {
    if (!Keep(type, {})) return false;
    if (++depth_ > kDepthMax) return Fail("nested deeper than " + std::to_string(kDepthMax));
    if (arrays_ > 0 || type == Field::Type::kArray) {
      ++arrays_;
    } else {
      path_ends_.push_back(path_.size());
    }
    return true;
  }

  bool Close() {
    --depth_;
    if (arrays_ > 0) {
      --arrays_;
    } else {
      path_.resize(path_ends_.back());
      path_ends_.pop_back();
    }
    return true;
  }

  bool Fail(std::string reason) {
    if (error_.empty()) error_ = std::move(reason);
    return false;
  }

  const std::string_view slice_;
  const size_t slice_begin_;
  Row* const row_;
  std::string path_;
  std::vector<size_t> path_ends_;  // length of the path of each open object outside arrays
  size_t arrays_ = 0;              // open arrays, and objects inside them
  size_t depth_ = 0;
  std::string error_;
};

Result<Row> ParseRow(std::string_view slice, size_t slice_begin) {
  Row row;
  RowBuilder builder(slice, slice_begin, &row);
  try {
    if (nlohmann::json::sax_parse(slice.begin(), slice.end(), &builder)) return row;
  } catch (const std::exception& e) {
    return Status(Code::kInvalid, PlainReason(e.what()));
  }
  return Status(Code::kInvalid, builder.error().empty() ? "invalid JSON" : builder.error());
}

const Field* Row::Find(std::string_view path) const {
  auto found = fields_.find(path);
  return found == fields_.end() ? nullptr : &found->second;
}

std::string Row::Text(std::string_view path) const {
  const Field* field = Find(path);
  if (field == nullptr || field->type != Field::Type::kString) return {};
  return Tidy(field->text, 1000);
}

std::string Row::Decimal(std::string_view path) const {
  const Field* field = Find(path);
  if (field == nullptr) return {};
  if (field->type == Field::Type::kString) return ExactDecimal(Tidy(field->text, 100));
  return field->type == Field::Type::kNumber ? ExactDecimal(field->text) : std::string();
}

std::string Tidy(std::string_view utf8, size_t bytes_max) {
  constexpr std::string_view kEllipsis = "…";
  std::string out;
  size_t fits = 0;  // the part of `out` that leaves room for the ellipsis
  bool space = false;
  while (!utf8.empty()) {
    const Utf8Character character = FirstCharacter(utf8);
    if (character.code == ' ' || IsControlCharacter(character.code)) {
      space = !out.empty();
    } else {
      if (space) out += ' ';
      space = false;
      out += utf8.substr(0, character.bytes);
      if (out.size() + kEllipsis.size() <= bytes_max) fits = out.size();
    }
    utf8.remove_prefix(character.bytes);
  }
  return out.size() <= bytes_max ? out : out.substr(0, fits).append(kEllipsis);
}

std::string Excerpt(std::string_view bytes, size_t pos) {
  return "\"" + Tidy(ReadableText(bytes.substr(pos, kExcerptBytes)), 3 * kExcerptBytes) + "\"";
}

std::string ExactDecimal(std::string_view text) {
  int exponent = 0;
  if (const size_t e = text.find_first_of("eE"); e != std::string_view::npos) {
    std::string_view power = text.substr(e + 1);
    if (power.starts_with('+')) power.remove_prefix(1);
    if (!ReadNumber(power, &exponent) || std::abs(exponent) > kDigitsMax) return {};
    text = text.substr(0, e);
  }
  if (!IsDecimal(text)) return {};
  const std::string sign = text.starts_with('-') ? "-" : "";
  text.remove_prefix(sign.size());
  // The exponent moves the point, perhaps over zeros that are not written.
  const int point = static_cast<int>(std::min(text.find('.'), text.size())) + exponent;
  std::string digits(text);
  std::erase(digits, '.');
  if (point < 1) digits.insert(0, static_cast<size_t>(1 - point), '0');
  const auto whole = static_cast<size_t>(std::max(point, 1));
  digits.resize(std::max(digits.size(), whole), '0');
  if (digits.size() > kDigitsMax) return {};
  if (digits.size() > whole) digits.insert(whole, 1, '.');
  return AddDecimals(sign + digits, "0");  // without leading zeros
}

bool IsZero(std::string_view decimal) {
  return decimal.find_first_not_of("-0.") == std::string_view::npos;
}

Result<std::string> ReadCode(const Row& row, std::string_view key) {
  auto odd = [key](std::string_view why) {
    return Status(Code::kInvalid, std::string(key.substr(1)) + " " + std::string(why));
  };
  const Field* field = row.Find(key);
  if (field == nullptr) return odd("is missing");
  if (field->type == Field::Type::kNull) return odd("is null");
  bool text = field->type == Field::Type::kString || field->type == Field::Type::kNumber;
  if (!text) return odd("is not a number");
  if (!IsDigits(field->text)) {
    // The parser also returns integers above 64 bits as digits, so this is not an integer.
    return odd("\"" + Tidy(field->text, 40) + "\" is not a whole positive number");
  }
  if (field->text.front() == '0') {
    return odd(field->text == "0" ? "is 0" : "\"" + Tidy(field->text, 40) + "\" begins with 0");
  }
  if (int64_t code = 0; !ReadNumber(field->text, &code)) {
    return odd(Tidy(field->text, 40) + " does not fit in 64 bits");
  }
  return field->text;
}

}  // namespace kembar::import
