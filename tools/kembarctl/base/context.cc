// SPDX-License-Identifier: Apache-2.0
#include "tools/kembarctl/base/context.h"

#include <algorithm>

#include "replicator/base/decimal.h"
#include "tools/restore/plan/package_names.h"

namespace kembar::ctl {

void UseSavedSites(const common::SavedSites& saved, bool unattended, GlobalOptions* globals) {
  globals->here = saved.here;
  if (globals->node.empty()) globals->node = saved.nodes;
  TlsFiles& tls = globals->tls;
  if (tls.certificate.empty())
    tls.certificate = unattended ? saved.UnattendedCertificate() : saved.certificate;
  if (tls.authorities.empty()) tls.authorities = saved.authorities;
}

Context::Context(GlobalOptions given, SharedOptions chosen)
    : globals(std::move(given)),
      selected(std::move(chosen)),
      restore_target(restore::ParseRestoreTarget(selected.as_of, WallUs())),
      terminal(globals.yes) {
  const client::Millis timeout(static_cast<int64_t>(globals.timeout_s * 1000));
  handle = client::LogHandle({globals.node, globals.log, timeout}, &terminal).At(selected.at);
}

Result<v1::AsOf> Context::AsOf() {
  if (!as_of_) {
    ASSIGN_OR_RETURN(as_of_,
                     restore::ResolveRestoreTarget(handle, restore_target, selected.source));
  }
  return *as_of_;
}

Result<std::vector<std::string>> Context::Packages() {
  if (packages_) return *packages_;
  std::vector<std::string> whole;
  for (const std::string& typed : selected.packages) {
    ASSIGN_OR_RETURN(whole.emplace_back(), restore::CompletePackage(handle, typed));
  }
  return *(packages_ = std::move(whole));
}

std::optional<int64_t> ParseSeconds(std::string text) {
  constexpr std::pair<std::string_view, int64_t> kUnits[] = {
      {"", 1}, {"s", 1}, {"m", 60}, {"min", 60}, {"h", 3'600}, {"d", 86'400}};
  std::erase(text, ' ');
  const size_t digits = std::min(text.find_first_not_of("0123456789"), text.size());
  int32_t number = 0;
  if (!ReadNumber(std::string_view(text).substr(0, digits), &number)) return std::nullopt;
  for (const auto& [unit, seconds] : kUnits) {
    if (text.substr(digits) == unit) return number * seconds;
  }
  return std::nullopt;
}

}  // namespace kembar::ctl
