// SPDX-License-Identifier: Apache-2.0
// thresholds.h — the highest value at which a package may be procured directly, by date and
// category. These rules change, so they are kept as data (deploy/config/thresholds.toml).
//
// Thread-safety: a const Thresholds may be read from many threads.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "replicator/base/status.h"
#include "tools/restore/rows/compare.h"

namespace kembar::restore {

enum class ProcurementMethod : uint8_t {
  kUnknown,  // no value, no category, or no rule for that day
  kTenderNeeded,
  kDirectPossible,
};

class Thresholds {
 public:
  // Parses a TOML file. kInvalid: the message contains `name`, the line and the key.
  static Result<Thresholds> Parse(std::string_view toml, const std::string& name);
  // Returns deploy/config/thresholds.toml as it was when this program was built.
  static Thresholds BuiltIn();

  // Says whether a package needs a tender. `value` is an exact decimal. `category` is an id or a
  // name from the database, in upper or lower case. `date` is "YYYY-MM-DD".
  ProcurementMethod Judge(std::string_view value, const std::string& category,
                          std::string_view date) const;

 private:
  // The limits, by kind and by the day from which they apply.
  std::map<std::string, std::map<std::string, std::string, std::less<>>> limits_;
  std::map<std::string, std::string> kinds_;  // category in lower case -> kind
};

// The values of packages, as exact decimals. A package without a value is only counted.
struct ValueByMethod {
  struct Share {
    uint64_t count = 0;
    std::string value = "0";
  };
  std::string total = "0";
  Share tender_needed, direct_possible, unknown;
};
ValueByMethod SumByMethod(const std::vector<PackageFinding>& packages, const Thresholds& thresholds,
                          std::string_view date);

}  // namespace kembar::restore
