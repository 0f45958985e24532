// SPDX-License-Identifier: Apache-2.0
// takeover_news.h — what the pages and the statements tell the committee after a takeover
// (docs/internals/operating-rules.md, "The status page").
//
// Thread-safety: each object belongs to one thread.
#pragma once

#include <nlohmann/json.hpp>
#include <optional>
#include <set>
#include <string>

#include "node/http/log_pages.h"
#include "node/http/recovery_view.h"
#include "node/view/outage.h"
#include "replicator/content/history.h"

namespace kembar {

struct TakeoverNews {
  // It is news for 30 days, and for as long as this site is alone. `only` limits it to
  // one package; empty: all.
  static TakeoverNews Of(const LogAccess& access, const std::string& only = {});

  bool MayLack(const PackageInfo& package) const { return lacking.contains(package.package); }
  // These two need `found`.
  std::string Headline(const PageWording& wording) const;
  std::string SendAgain(const PageWording& wording) const;
  // Empty: there is no news, as for a package that was created after the takeover.
  std::string AboutPackage(const PageWording& wording, const PackageInfo& package,
                           const PackageHistory& changes) const;

  // The parts of the outage report about all recorded takeovers between these times, and about the
  // data that came too late. They never end. `facts` gets "takeovers" and "late".
  Status AddParts(const LogAccess& access, const PageWording& wording,
                  const StatementOptions& options, PrintedStatement* statement,
                  nlohmann::ordered_json* facts) const;

  TakeoverHistory history;
  Status read;  // of `history`
  std::optional<PastTakeover> found;
  RecoveryAccount account;  // of `found`, as far as the reader may see it
  // These packages may have lost a file that no row names. So their state does not show it.
  std::set<std::string> lacking;
  bool unsure = false;  // it is not known whether other packages have lost something
};

}  // namespace kembar
