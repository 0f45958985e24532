// SPDX-License-Identifier: Apache-2.0
#include "replicator/plan/cached_log_history.h"

#include <algorithm>
#include <numeric>
#include <utility>

#include "replicator/log/record.h"
#include "replicator/schema/items.h"

namespace kembar {
namespace {

// The prefix of all files, all attachments, or all rows of one table outside the packages, if the
// query asks for a part of these. Otherwise it is empty.
std::string PrefixOfListing(const HistoryQuery& query) {
  const std::string& prefix = query.prefix;
  const bool outside = query.package == kNoPackage;
  std::string all;
  if (query.package.empty() && prefix.starts_with(kDocumentPrefix)) all = kDocumentPrefix;
  if (outside && prefix.starts_with(kAttachmentPrefix)) all = kAttachmentPrefix;
  if (outside && prefix.starts_with(kRowPrefix)) {
    const size_t table_end = prefix.find('/', sizeof kRowPrefix - 1);
    if (table_end != std::string::npos) all = prefix.substr(0, table_end + 1);
  }
  return all == prefix || query.as_of == kNewestRecord ? std::string() : all;
}

size_t BytesToRemember(const LoggedVersion& one) {
  return sizeof one + one.item.size() + one.payload.size();
}

}  // namespace

Status CachedLogHistory::AskAndRemember(const HistoryQuery& query, const Each& each) {
  Answer answer;
  size_t bytes = 0;
  bool keeps = query.as_of != kNewestRecord;
  RETURN_IF_ERROR(log_->Versions(query, [&](const LoggedVersion& one) {
    bytes += BytesToRemember(one);
    const bool goes_on = each(one);
    keeps = keeps && goes_on && bytes <= kAnswerBytesMax;
    if (keeps) answer.push_back(one);
    return goes_on;
  }));
  if (!keeps) return {};
  if (answers_.size() >= kAnswersMax) answers_.clear();
  answers_[query] = std::move(answer);
  return {};
}

Status CachedLogHistory::TryToList(const HistoryQuery& all, Listing* listing) {
  Answer versions;
  size_t bytes = 0;
  bool fits = true;
  const Status read = log_->Versions(all, [&](const LoggedVersion& one) {
    bytes += BytesToRemember(one);
    fits = bytes <= bytes_left_ && versions.size() < listing->queries * kVersionsPerQuery;
    if (fits) versions.push_back(one);
    return fits;
  });
  // The damage may be in a file about which nobody asks. If not, the single query meets it.
  const bool damaged = read.code() == Code::kCorrupt;
  if (!damaged) RETURN_IF_ERROR(read);
  listing->try_at = damaged || bytes > bytes_left_ ? SIZE_MAX : 4 * listing->queries;
  if (damaged || !fits) return {};
  bytes_left_ -= bytes;
  listing->by_item.resize(versions.size());
  std::iota(listing->by_item.begin(), listing->by_item.end(), size_t{0});
  std::ranges::sort(listing->by_item, [&versions](size_t a, size_t b) {
    return versions[a].item < versions[b].item;
  });
  listing->versions = std::move(versions);
  listing->complete = true;
  return {};
}

Status CachedLogHistory::Versions(const HistoryQuery& query, const Each& each) {
  if (const auto known = answers_.find(query); known != answers_.end()) {
    const Answer copy = known->second;  // `each` may query too, and so empty the cache
    for (const LoggedVersion& one : copy) {
      if (!each(one)) break;
    }
    return {};
  }
  HistoryQuery all = query;
  all.prefix = PrefixOfListing(query);
  all.strict = true;
  all.exact = false;
  if (all.prefix.empty()) return AskAndRemember(query, each);
  Listing& listing = listings_[all];
  if (!listing.complete && ++listing.queries >= listing.try_at)
    RETURN_IF_ERROR(TryToList(all, &listing));
  if (!listing.complete) return AskAndRemember(query, each);
  const auto item_at = [&listing](size_t at) -> const std::string& {
    return listing.versions[at].item;
  };
  std::vector<size_t> found;
  for (auto at = std::ranges::lower_bound(listing.by_item, query.prefix, {}, item_at);
       at != listing.by_item.end() && item_at(*at).starts_with(query.prefix); ++at) {
    found.push_back(*at);
  }
  std::ranges::sort(found);
  for (const size_t at : found) {
    if (!each(listing.versions[at])) break;
  }
  return {};
}

}  // namespace kembar
