// SPDX-License-Identifier: Apache-2.0
#include "node/http/takeover_news.h"

#include <algorithm>
#include <vector>

#include "node/service/log.h"
#include "node/view/stored_past.h"
#include "replicator/base/time.h"
#include "replicator/log/items.h"

namespace kembar {
namespace {

constexpr int64_t kTakeoverIsNewsUs = 30 * kDayUs;

Status ReadTakeoverNews(const LogAccess& access, const std::string& only, TakeoverNews* news) {
  const Store& store = *access.sight.store;
  ASSIGN_OR_RETURN(const auto found, FindTakeover(store, *access.node, access.log()));
  if (!found) return {};
  if (found->time_us < access.node->wall_us - kTakeoverIsNewsUs && !access.sight.others.empty())
    return {};
  news->found = found;
  if (!found->failover) return {};
  ASSIGN_OR_RETURN(Shortfall shortfall, ShortfallOf(access, *found->failover, only));
  news->unsure = !shortfall.unknown.empty() || !shortfall.unfinished.empty();
  for (const Spoiled& one : shortfall.spoiled) {
    if (one.kind == Spoiled::Kind::kShrunk) news->lacking.insert(one.package);
    shortfall.incomplete.push_back({one.package, one.files});
  }
  for (const LackedFiles& one : shortfall.incomplete) {
    for (const std::string& path : one.files) {
      const auto now =
          FindItem(store, access.log(), access.sight.scope.as_of, one.package, DocumentItem(path));
      if (now.status().code() != Code::kNotFound) RETURN_IF_ERROR(now.status());
      if (now.ok() && now->kind == RecordKind::kDelete) news->lacking.insert(one.package);
    }
  }
  return {};
}

}  // namespace

Result<Shortfall> ShortfallOf(const LogAccess& access, const Outage& outage,
                              const std::string& only) {
  // The moment of an incident is earlier than the one up to which the log has everything.
  ShortfallScope scope{outage.left_at, outage.left_at,
                       outage.cause == OutageCause::kIncident ? 0 : outage.safe_until_us};
  std::set<std::string> allowed = {only};
  StoredPast past(access.sight.store, access.sight.scope);
  if (only.empty()) {
    // If this fails, FindShortfall says so.
    const Result<std::optional<uint64_t>> cut = EndBeforeCut(&past, scope.as_of);
    ASSIGN_OR_RETURN(const LogAccess::Seen seen, access.Tenders(scope.as_of));
    for (const PackageInfo& one : seen.list->tenders) {
      // Half of a transaction can make a package look whole.
      if (one.missing_documents > 0 || (cut.ok() && cut->has_value()))
        scope.lacking.push_back(one.package);
    }
    for (const TenderInfo* tender : seen.tenders) allowed.insert(tender->package);
  } else {
    scope.lacking = {only};
  }
  const Result<PastCaptures> copies = FindPastCaptures(&past, scope.as_of, scope.last);
  Shortfall found = copies.ok() ? FindShortfall(&past, scope, *copies)
                                : Shortfall{.unknown = copies.status().what()};
  if (!found.unknown.empty() && !access.SeesDetails())
    found.unknown = Msg("the log cannot be read");
  if (access.reader.SeesAll()) return found;
  const auto is_hidden = [&allowed](const auto& one) { return !allowed.contains(one.package); };
  std::erase_if(found.released, is_hidden);
  std::erase_if(found.spoiled, is_hidden);
  std::erase_if(found.incomplete, is_hidden);
  return found;
}

// The page must come up on a bad day, so it says what it does not know.
TakeoverNews TakeoverNews::Of(const LogAccess& access, const std::string& only) {
  TakeoverNews news;
  if (const Status read = ReadTakeoverNews(access, only, &news); !read.ok()) {
    LogWarning("takeover_unknown log={} error=\"{}\"", access.log(), read.ToString());
    news.unsure = true;
  }
  return news;
}

// A person starts SPSE after the takeover, and the log does not show when.
std::string TakeoverNews::Headline(const Wording& wording) const {
  return wording.Say(Words("SPSE has moved to {}."), {SiteName(found->site)});
}

std::string TakeoverNews::SendAgain(const Wording& wording) const {
  if (found->until_us == 0) {
    return wording.Say(
        Words("It is not known up to which time the data has arrived. Bidders must check their "
              "bids, and send again what is missing."));
  }
  return wording.Say(
      Words("Bids and other data that the old server got after {} must be sent again."),
      {wording.DatedMoment(found->until_us)});
}

std::string TakeoverNews::AboutPackage(const Wording& wording, const PackageInfo& package) const {
  if (!found) return {};
  std::string text = Headline(wording) + " " + SendAgain(wording);
  if (MayLack(package))
    text +=
        " " + wording.Say(Words("A file may have been lost in the takeover. Ask the IT staff."));
  return text;
}

}  // namespace kembar
