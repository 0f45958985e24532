// SPDX-License-Identifier: Apache-2.0
#include "tools/restore/rows/thresholds.h"

#include <absl/strings/ascii.h>

#include "node/service/config_file.h"
#include "replicator/base/config_text.h"
#include "replicator/base/decimal.h"
#include "replicator/base/time.h"

namespace kembar::restore {
namespace {

Status CheckDate(const std::string& text) {
  if (IsDate(text)) return {};
  return {Code::kInvalid, Msg("{} is not a date", {Quoted(text)}), Msg("write e.g. 2025-04-30")};
}
Status CheckDecimal(const std::string& text) {
  if (IsDecimal(text)) return {};
  return {Code::kInvalid, Msg("{} is not a decimal number", {Quoted(text)})};
}

}  // namespace

Result<Thresholds> Thresholds::Parse(std::string_view text, const std::string& name) {
  ASSIGN_OR_RETURN(const ConfigFile file,
                   ConfigFile::Parse(text, name, {"[[threshold]]", "[category]"}));
  Thresholds thresholds;
  for (const ConfigSection& section : file.All("threshold")) {
    std::string kind, from, limit;
    std::string regulation;  // for readers of the file
    RETURN_IF_ERROR(section.Read({{"kind", &kind, kAnyText, {}, "works"},
                                  {"from", &from, {.check = CheckDate}, {}, "2025-04-30"},
                                  {"limit", &limit, {.check = CheckDecimal}, {}, "400000000"},
                                  {"rule", &regulation, kAnyText}}));
    thresholds.limits_[kind].emplace(from, limit);
  }
  const ConfigSection categories = file.One("category");
  for (const auto& [category, kind] : categories.Texts()) {
    if (!thresholds.limits_.contains(kind)) {
      return categories.Error(category, Msg("is not the kind of any [[threshold]]"));
    }
    thresholds.kinds_[absl::AsciiStrToLower(category)] = kind;
  }
  if (thresholds.kinds_.empty()) {
    return Status(Code::kInvalid, Msg("{}: has no [[threshold]] or no [category]", {name}));
  }
  return thresholds;
}

ProcurementMethod Thresholds::Judge(std::string_view value, const std::string& category,
                                    std::string_view date) const {
  const auto kind = kinds_.find(absl::AsciiStrToLower(category));
  if (!IsDecimal(value) || kind == kinds_.end()) return ProcurementMethod::kUnknown;
  const auto& limits = limits_.at(kind->second);
  const auto later = limits.upper_bound(date);
  if (later == limits.begin()) return ProcurementMethod::kUnknown;
  return CompareDecimals(value, std::prev(later)->second) > 0 ? ProcurementMethod::kTenderNeeded
                                                              : ProcurementMethod::kDirectPossible;
}

ValueByMethod SumByMethod(const std::vector<PackageFinding>& packages, const Thresholds& thresholds,
                          std::string_view date) {
  ValueByMethod sums;
  for (const PackageFinding& package : packages) {
    const ProcurementMethod method = thresholds.Judge(package.value, package.category, date);
    ValueByMethod::Share& share = method == ProcurementMethod::kTenderNeeded ? sums.tender_needed
                                  : method == ProcurementMethod::kDirectPossible
                                      ? sums.direct_possible
                                      : sums.unknown;
    ++share.count;
    if (!IsDecimal(package.value)) continue;
    share.value = AddDecimals(share.value, package.value);
    sums.total = AddDecimals(sums.total, package.value);
  }
  return sums;
}

}  // namespace kembar::restore
