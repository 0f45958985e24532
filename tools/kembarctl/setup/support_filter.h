// SPDX-License-Identifier: Apache-2.0
// support_filter.h — takes secrets and tender data out of texts that leave the office.
//
// Nobody can list what a password or a title looks like. So each filter keeps only what it knows to
// be harmless, and drops everything else.
//
// Pure.
#pragma once

#include <string>
#include <string_view>
#include <unordered_set>

namespace kembar::ctl {

// The wording of Kembar's own messages. A message is wording with values in between, and a value
// may be a title, the name of a file or a row that PostgreSQL quotes.
class OwnWording {
 public:
  // Learns the texts that are in the file of a program.
  void Learn(std::string_view program);
  // Keeps a word if it stands beside the same neighbour in a program, or if it is the name of a
  // "name=value" there. Everything else, numbers too, becomes "…".
  std::string Filter(std::string_view message) const;

 private:
  void LearnText(std::string_view text);

  std::unordered_set<std::string> known_;  // "word word" and "word="
};

// Filters what a daemon prints for --print-config. Numbers, switches, and the texts of a list of
// keys stay. Of a connection string, only where it leads stays.
std::string FilterConfig(const std::string& printed);

}  // namespace kembar::ctl
