// SPDX-License-Identifier: Apache-2.0
#include "replicator/text/package_verdict.h"

#include "replicator/text/texts.h"

namespace kembar {

PackageVerdict VerdictOfPackage(const PackageStanding& package, int64_t now_us) {
  using enum PackageSign;
  const std::optional<int64_t>& stale_us = package.stale_us;
  const Msg sites = InSites(package.sites);
  if (package.regrouped) {
    return {kNeutral, Msg("Regrouped"),
            Msg("This is no package any more, because Kembar now groups its rows in another way. "
                "That is no deletion in SPSE.")};
  }
  if (package.whole_here) {
    return {kNeutral, Msg("Complete at one site"),
            Msg("This package is complete in {}. No second site has a copy now.", {sites})};
  }
  switch (package.state) {
    case PackageState::kComplete:
      if (!stale_us)
        return {kGood, Msg("Complete"), Msg("This package is complete in {}.", {sites})};
      return {kNeutral,
              *stale_us == 0 ? Msg("Complete as far as recorded")
                             : Msg("Complete up to {}", {TimestampMsg(*stale_us, now_us)}),
              Msg("What Kembar has recorded of this package is stored in {}.", {sites})};
    case PackageState::kDeleted:
      return {kNeutral, Msg("Deleted"),
              package.deleted_us == 0
                  ? Msg("This package was deleted in SPSE, but some of its rows or files are left.")
                  : Msg("This package was deleted in SPSE at {}.",
                        {TimestampMsg(package.deleted_us, 0)})};
    case PackageState::kIncomplete:
      return {kWarning, Msg("Incomplete"),
              package.missing_documents == 0 ? Msg("A part of this package is damaged.")
                                             : Msg("This package lacks {} {document|documents}.",
                                                   {CountMsg(package.missing_documents)})};
    case PackageState::kUnproven:
      return {kWarning, Msg("Unproven"),
              Msg("Nothing proves that the files of this package are all there.")};
    case PackageState::kArriving:
      if (package.primary_silent) {
        return {kWarning, Msg("Not arrived"),
                Msg("{} {file has|files have} not arrived, and the primary site is not responding.",
                    {CountMsg(package.arriving_documents)})};
      }
      return {
          stale_us ? kWarning : kArriving, Msg("Arriving"),
          Msg("{} {file is|files are} on {its|their} way. Nobody needs to upload anything again.",
              {CountMsg(package.arriving_documents)})};
    case PackageState::kAtRisk: break;
  }
  // While the primary site is silent, only its copy is in doubt, and no package awaits that one.
  return {package.primary_silent ? kNeutral : kWarning, Msg("Perhaps at one site only"),
          Msg("This package is perhaps at one site only.")};
}

Msg VerdictWithCount(const PackageStanding& package, const StoredDocuments& stored,
                     const Msg& caveat, int64_t now_us) {
  using enum PackageState;
  if (package.state == kUnproven) return Msg("Unproven: {}", {caveat});
  const PackageVerdict verdict = VerdictOfPackage(package, now_us);
  if (package.state == kDeleted || package.regrouped) return verdict.sentence;
  Msg detail = verdict.sentence;
  if (package.state != kArriving && stored.all > 0) {
    detail = Msg("{} of {} documents are stored in {}.",
                 {CountMsg(stored.whole), CountMsg(stored.all), JoinSiteNames(stored.sites)});
  } else if (package.state == kComplete || package.state == kAtRisk) {
    detail = Msg("This package has no documents.");
  }
  const Msg line = verdict.word + ": " + detail;
  return caveat.empty() ? line : line + "\n" + caveat;
}

std::string JoinSiteNames(const std::vector<std::string>& nodes) {
  std::string names;
  for (const std::string& node : nodes) names += (names.empty() ? "" : ", ") + SiteName(node);
  return names;
}

}  // namespace kembar
