// SPDX-License-Identifier: Apache-2.0
// legacy_text.h — maps today's wording of a message to the released one, and back.
//
// Released programs search for some sentences, key their mail by them, and translate by their
// patterns. So a pattern that is reworded in the source gets a row in legacy_patterns.cc, and
// programs still get its released text. The mapping is applied only where a message leaves or
// enters a program: in Msg::English, Encode and Decode, and where a finished sentence is shown.
//
// Pure.
#pragma once

#include <span>
#include <string_view>

namespace kembar {

struct RewordedPattern {
  std::string_view current, released;  // both have the same places, in the same order
};

std::span<const RewordedPattern> RewordedPatterns();
// The released text of these was false, or gave wrong advice. It is understood, but never sent.
std::span<const RewordedPattern> CorrectedPatterns();

// Each returns its argument if that pattern has no other wording.
std::string_view ReleasedPattern(std::string_view current);
std::string_view CurrentPattern(std::string_view released);

}  // namespace kembar
