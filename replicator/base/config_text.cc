// SPDX-License-Identifier: Apache-2.0
#include "replicator/base/config_text.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <limits>
#include <ranges>

#include "replicator/base/bytes.h"
#include "replicator/base/decimal.h"

namespace kembar {
namespace {

// A longer word resembles no key, and comparing it would cost the product of both lengths.
constexpr size_t kWordBytesMax = 200;
constexpr std::array<std::string_view, 6> kUnits = {"", "KiB", "MiB", "GiB", "TiB", "PiB"};

size_t EditDistance(std::string_view a, std::string_view b) {
  std::vector<size_t> row(b.size() + 1);
  for (size_t j = 0; j <= b.size(); ++j) row[j] = j;
  for (size_t i = 1; i <= a.size(); ++i) {
    size_t diagonal = row[0];
    row[0] = i;
    for (size_t j = 1; j <= b.size(); ++j) {
      const size_t above = row[j];
      row[j] = std::min({row[j] + 1, row[j - 1] + 1, diagonal + (a[i - 1] == b[j - 1] ? 0 : 1)});
      diagonal = above;
    }
  }
  return row[b.size()];
}

}  // namespace

std::string KeyLine(std::string_view key, std::string_view value) {
  return value.empty() ? "" : std::string(key) + " = " + Quoted(value) + "\n";
}

std::string_view NearestWord(std::string_view word, const std::vector<std::string_view>& known) {
  std::string_view best;
  size_t distance = std::max<size_t>(2, word.size() / 3) + 1;
  for (const std::string_view candidate : known) {
    if (word.size() > kWordBytesMax || candidate.size() > kWordBytesMax) continue;
    if (const size_t d = EditDistance(word, candidate); d < distance) {
      distance = d;
      best = candidate;
    }
  }
  return best;
}

Msg DidYouMean(std::string_view word, const std::vector<std::string_view>& known) {
  const std::string_view best = NearestWord(word, known);
  if (!best.empty()) return Msg("did you mean {}?", {best});
  std::string all;
  for (const std::string_view candidate : known) all += " " + std::string(candidate);
  return Msg("choose one of:{}", {all});
}

std::optional<int> ParseMinuteOfDay(std::string_view text) {
  unsigned hour = 0, minute = 0;
  const bool read = text.size() == 5 && text[2] == ':' && ReadNumber(text.substr(0, 2), &hour) &&
                    ReadNumber(text.substr(3), &minute);
  if (!read || hour > 23 || minute > 59) return std::nullopt;
  return static_cast<int>(hour * 60 + minute);
}

std::string MinuteText(int minute) {
  const auto two = [](int n) { return (n < 10 ? "0" : "") + std::to_string(n); };
  return two(minute / 60) + ":" + two(minute % 60);
}

std::optional<int64_t> ParseSize(std::string_view text) {
  uint64_t number = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  if (error != std::errc()) return std::nullopt;
  std::string_view unit(end, static_cast<size_t>(text.data() + text.size() - end));
  while (!unit.empty() && unit.front() == ' ') unit.remove_prefix(1);
  const auto* at = std::find(kUnits.begin(), kUnits.end(), unit);
  if (at == kUnits.end()) return std::nullopt;
  const auto shift = static_cast<unsigned>(10 * (at - kUnits.begin()));
  if (number > (static_cast<uint64_t>(std::numeric_limits<int64_t>::max()) >> shift)) {
    return std::nullopt;
  }
  return static_cast<int64_t>(number << shift);
}

std::string SizeText(uint64_t bytes) {
  size_t unit = 0;
  while (bytes != 0 && bytes % 1024 == 0 && unit + 1 < kUnits.size()) {
    bytes /= 1024;
    ++unit;
  }
  return std::to_string(bytes) + std::string(kUnits[unit]);
}

std::string Quoted(std::string_view text) {
  std::string out = "\"";
  for (const char c : text) {
    const auto byte = static_cast<unsigned char>(c);
    if ((byte < 0x20 && c != '\t') || byte == 0x7f) {
      out.append("\\u00").append(ToHex({&c, 1}));
      continue;
    }
    if (c == '"' || c == '\\') out += '\\';
    out += c;
  }
  return out + "\"";
}

Result<HostPort> ParseHostPort(std::string_view text) {
  const auto bad = [text](const Msg& why) {
    return Status(Code::kInvalid, Msg("{} is not HOST:PORT: {}", {Quoted(text), why}));
  };
  const size_t colon = text.rfind(':');
  if (colon == std::string_view::npos) return bad(Msg("the port is missing"));
  std::string_view host = text.substr(0, colon);
  const std::string_view port = text.substr(colon + 1);
  if (host.size() >= 2 && host.front() == '[' && host.back() == ']') {
    host = host.substr(1, host.size() - 2);
  } else if (host.find(':') != std::string_view::npos) {
    return bad(Msg("an IPv6 address needs brackets, as in [::1]:7401"));
  }
  if (host.empty()) return bad(Msg("the host is missing"));
  if (host.find_first_of(" \t/[]\"") != std::string_view::npos)
    return bad(Msg("invalid host name"));
  uint16_t number = 0;
  if (!ReadNumber(port, &number)) return bad(Msg("the port must be a number from 0 to 65535"));
  return HostPort{std::string(host), number};
}

bool IsWildcard(std::string_view host) { return host == "0.0.0.0" || host == "::" || host == "*"; }

bool IsLoopback(std::string_view host) {
  if (!host.starts_with("127.")) return host == "localhost" || host == "::1";
  // The resolver takes a malformed address for a name, and a name may lead anywhere.
  const auto is_byte = [](const auto& part) {
    const std::string_view digits(part);
    uint8_t byte = 0;
    return ReadNumber(digits, &byte) && digits == std::to_string(byte);
  };
  return std::ranges::count(host, '.') <= 3 &&
         std::ranges::all_of(std::views::split(host, '.'), is_byte);
}

std::string JoinHostPort(std::string_view host, uint16_t port) {
  const bool brackets = host.find(':') != std::string_view::npos;
  return (brackets ? "[" : "") + std::string(host) + (brackets ? "]:" : ":") + std::to_string(port);
}

}  // namespace kembar
