// SPDX-License-Identifier: Apache-2.0
// file_patterns.h — learns from the paths of earlier files what the files of bids look like.
//
// A path is reduced to its pattern: numbers, dates and hashes become "#". A new path is compared
// part by part: its depth, its folders, its extension, the first word of its name, and the whole
// name. A part that no earlier file had makes it a stranger, unless earlier bids differed freely in
// that part, as names that bidders choose do.
//
// Pure. Memory: at most about 10 MB.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

namespace kembar {

class FilePatterns {
 public:
  enum class Kind : uint8_t {
    kWithRow,     // the file came, and so did a row for it
    kWithoutRow,  // the file came alone
    kNeverCame,   // a row names it, but the log has never had it
  };
  enum class Likeness : uint8_t {
    kBid,      // most files like it had a row
    kOther,    // bids look different
    kUnclear,  // most files like it had no row, or no bid is known at all
  };

  void Learn(std::string_view path, Kind kind);
  Likeness Compare(std::string_view path) const;
  // Whether rows have often named files like this one in vain, as those in an excluded folder.
  bool NeverComes(std::string_view path) const;

 private:
  using Pattern = std::vector<std::string>;
  struct Counts {
    std::array<uint64_t, 3> by_kind{};
    uint64_t operator[](Kind kind) const { return by_kind[static_cast<size_t>(kind)]; }
  };
  using Examples = std::vector<const std::pair<const Pattern, Counts>*>;

  Counts CountAlike(std::string_view path, Kind other) const;
  static bool BidsVary(const Examples& examples, size_t part);

  std::map<Pattern, Counts> patterns_;
  // For each kind: how many patterns it has added, by their folders and extension, and in all.
  std::array<std::map<Pattern, size_t>, 3> added_in_;
  std::array<size_t, 3> added_{};
  bool has_bids_ = false;
};

}  // namespace kembar
