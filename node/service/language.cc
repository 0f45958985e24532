// SPDX-License-Identifier: Apache-2.0
#include "node/service/language.h"

#include <cstdlib>

#include "node/service/reader_clock.h"

namespace kembar {

Language ReaderLanguage() {
  for (const char* name : {"KEMBAR_LANG", "LC_ALL", "LC_MESSAGES", "LANG"}) {
    const char* value = std::getenv(name);
    if (value == nullptr || *value == '\0') continue;
    return std::string_view(value).starts_with("id") ? Language::kIndonesian : Language::kEnglish;
  }
  return Language::kEnglish;
}

Msg TimestampMsg(int64_t time_us) { return TimestampMsg(time_us, ReaderNowUs()); }

// The command-line parser gives finished English sentences. Matching them against its patterns
// recovers the values, so that they can be translated. The first pattern that fits counts.
Msg ParserMsg(std::string_view english) {
  static constexpr MsgPattern kOfParser[] = {
      MsgPattern("A subcommand is required"),
      MsgPattern("{} is required"),
      MsgPattern("{} requires {}"),
      MsgPattern("{} excludes {}"),
      MsgPattern("{}: {} required {} missing"),
      MsgPattern("{}: At Most {} required but received {}"),
      MsgPattern("{}: At least {} required but received {}"),
      MsgPattern("{}: Value {} not in range {}"),
      MsgPattern("{}: Value {} could not be converted"),
      MsgPattern("{}: {} not in {}"),
      MsgPattern("{}: {} is not a number"),
      MsgPattern("Could not convert: {} = {}"),
      MsgPattern("The following argument was not expected: {}"),
      MsgPattern("The following arguments were not expected: {}")};
  for (const MsgPattern& pattern : kOfParser) {
    const auto found = MatchText(pattern.english, english);
    if (!found) continue;
    std::vector<Msg> values;
    for (const std::string& value : *found) values.push_back(Msg::Plain(value));
    return {Msg::Kind::kPattern, std::string(pattern.english), std::move(values)};
  }
  return Msg::Plain(english);
}

}  // namespace kembar
