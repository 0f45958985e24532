// SPDX-License-Identifier: Apache-2.0
// config_text.h — reads and writes the values of a configuration: sizes, addresses, times of day
// and quoted text. It also suggests corrections for misspelt words.
//
// Pure functions.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "replicator/base/status.h"

namespace kembar {

struct HostPort {
  std::string host;  // an IPv6 address has no brackets here
  uint16_t port = 0;
};
// Reads "HOST:PORT" or "[IPv6]:PORT". kInvalid says what is wrong with the text.
Result<HostPort> ParseHostPort(std::string_view text);
std::string JoinHostPort(std::string_view host, uint16_t port);
// True for "0.0.0.0" and "::". A server listens there on all its addresses, but no client can
// connect to such an address.
bool IsWildcard(std::string_view host);
// Whether a server that listens on `host` can be reached only from this machine.
bool IsLoopback(std::string_view host);

// "07:00" as minutes of the day, 00:00 to 23:59.
std::optional<int> ParseMinuteOfDay(std::string_view text);
std::string MinuteText(int minute);

// "512MiB" in bytes. The units are KiB to PiB; a number without a unit counts bytes.
std::optional<int64_t> ParseSize(std::string_view text);
// The reverse of ParseSize, in the largest unit that keeps the value exact.
std::string SizeText(uint64_t bytes);

// The text in quotes, escaped as TOML requires.
std::string Quoted(std::string_view text);
// Returns the line `key = "value"`, or nothing if the value is empty.
std::string KeyLine(std::string_view key, std::string_view value);

// The one of `known` that resembles `word` most; empty if none does.
std::string_view NearestWord(std::string_view word, const std::vector<std::string_view>& known);
// "did you mean NAME?" if one of `known` resembles `word`; otherwise a list of all of them.
Msg DidYouMean(std::string_view word, const std::vector<std::string_view>& known);

}  // namespace kembar
