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

Msg MomentMsg(int64_t time_us) { return MomentMsg(time_us, ReaderNowUs()); }

Msg ParserMsg(std::string_view english) {
  static constexpr Words kOfParser[] = {Words("A subcommand is required"),
                                        Words("{} is required"),
                                        Words("{} requires {}"),
                                        Words("{} excludes {}"),
                                        Words("{}: {} required {} missing"),
                                        Words("{}: At Most {} required but received {}"),
                                        Words("{}: At least {} required but received {}"),
                                        Words("{}: Value {} not in range {}"),
                                        Words("{}: Value {} could not be converted"),
                                        Words("{}: {} not in {}"),
                                        Words("{}: {} is not a number"),
                                        Words("Could not convert: {} = {}"),
                                        Words("The following argument was not expected: {}"),
                                        Words("The following arguments were not expected: {}")};
  for (const Words& words : kOfParser) {
    const auto found = MatchText(words.english, english);
    if (!found) continue;
    std::vector<Msg> values;
    for (const std::string& value : *found) values.push_back(Msg::Plain(value));
    return {Msg::Kind::kPattern, std::string(words.english), std::move(values)};
  }
  return Msg::Plain(english);
}

}  // namespace kembar
