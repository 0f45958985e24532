// SPDX-License-Identifier: Apache-2.0
#include "tools/common/incidents/takeover_rewind.h"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <set>
#include <utility>

#include "replicator/base/json.h"
#include "replicator/base/time.h"
#include "replicator/health/evidence/reports.h"
#include "replicator/health/recovery/takeovers.h"
#include "replicator/log/record.h"
#include "replicator/plan/file_version.h"
#include "replicator/plan/good_version.h"
#include "replicator/schema/items.h"
#include "replicator/schema/takeover_note.h"
#include "replicator/schema/writer.h"
#include "tools/common/history/captured.h"
#include "tools/common/mapping/office.h"
#include "tools/common/mapping/path_pattern.h"

namespace kembar::incidents {
namespace {

using FileHistories = std::map<std::string, std::vector<LoggedVersion>>;  // by item

Result<std::optional<history::Version>> FactAt(history::LogReader* log, const std::string& item,
                                               uint64_t at) {
  std::optional<history::Version> found;
  const history::ListQuery query{.package = kNoPackage,
                                 .item_prefix = item,
                                 .as_of = history::AtIndex(at),
                                 .with_payload = true};
  RETURN_IF_ERROR(log->List(query, [&](history::Version one) {
    if (one.item == item) found = std::move(one);
    return Status::Ok();
  }));
  return found;
}

bool IsOrderOfTakeover(const history::Version& order) {
  return !order.deleted && !TakeoverNoteIn(order.payload).site.empty();
}

// A takeover writes its record just before its orders. That of an older release has none.
Result<std::optional<TakeoverRecord>> TakeoverBefore(history::LogReader* log, uint64_t order) {
  TakeoverHistory takeover_history;
  const history::ListQuery query{.package = kNoPackage,
                                 .item_prefix = kTakeoverItems,
                                 .as_of = history::AtIndex(order),
                                 .in_log_order = true};
  RETURN_IF_ERROR(log->List(query, [&takeover_history](const history::Version& one) {
    takeover_history.Take(one.item, one.payload, one.time_us, one.source);
    return Status::Ok();
  }));
  if (takeover_history.takeovers.empty()) return std::optional<TakeoverRecord>();
  return std::optional(takeover_history.takeovers.rbegin()->second);
}

// The files whose last change up to `at` is one that the takeover has gone back over: after
// `oldest`.
Result<FileHistories> ReadUndoneFiles(history::LogReader* log, const TakeoverRecord& takeover,
                                      uint64_t oldest, uint64_t at) {
  FileHistories files;
  std::set<std::string> renewed;
  history::ListQuery query{
      .item_prefix = kDocumentPrefix, .as_of = history::AtIndex(at), .deleted = true};
  RETURN_IF_ERROR(log->List(query, [&](const history::Version& one) {
    // `stopped_at` is the last record of the old agents, so a later one is not undone.
    if (one.index > takeover.stopped_at) renewed.insert(one.item);
    if (one.index > oldest && IsOfficeFile(one.item)) files.try_emplace(one.item);
    return Status::Ok();
  }));
  for (const std::string& item : renewed) files.erase(item);
  if (files.empty()) return files;
  query.versions_max = history::kAllVersions;
  query.with_payload = true;
  RETURN_IF_ERROR(log->List(query, [&files](history::Version one) {
    if (const auto file = files.find(one.item); file != files.end()) {
      file->second.push_back({std::move(one.package), "", one.index, one.time_us, one.deleted,
                              std::move(one.payload)});
    }
    return Status::Ok();
  }));
  return files;
}

// If the record cuts a transaction, the rows before it count too.
Result<client::Needs> NeedsOfTakeover(history::LogReader* log, uint64_t as_of,
                                      const std::vector<std::string>& packages) {
  ASSIGN_OR_RETURN(client::Needs needs, log->NeedsOf(history::AtIndex(as_of), packages));
  const auto boundary = history::FindBoundary(log, history::AtIndex(as_of), "");
  if (boundary.status().code() == Code::kNotFound) return needs;
  RETURN_IF_ERROR(boundary.status());
  ASSIGN_OR_RETURN(client::Needs before, log->NeedsOf(history::AtIndex(boundary->index), packages));
  before.documents.merge(needs.documents);
  return before;
}

// The takeover gives its agent the configuration of the restored record.
Result<mapping::Exclusion> ExclusionAt(const TakeoverRewindReader& reader, uint64_t as_of) {
  ASSIGN_OR_RETURN(const auto office,
                   FactAt(reader.log, mapping::OfficeItem(reader.source), as_of));
  const auto keys = mapping::DecodeDocumentsOffice(office ? office->payload : "").keys;
  const auto patterns = ParseJson(keys.contains("exclude") ? keys.at("exclude") : "[]");
  if (!patterns.is_array()) return mapping::Exclusion();
  return mapping::Exclusion::Parse(patterns.get<std::vector<std::string>>());
}

// A row may have chosen another version that was in transit. That is an ordinary change.
std::optional<LoggedContent> RestoredContent(const TakeoverRecord& takeover, const Transit& transit,
                                             const client::Needs& needs, const std::string& item,
                                             std::vector<LoggedVersion> versions) {
  const auto need = needs.documents.find(item);
  const bool is_needed = need != needs.documents.end();
  if (takeover.good_files != 0) {
    const auto good =
        ChooseGoodVersion(versions, is_needed ? need->second.stated : std::vector<StatedFile>(),
                          {takeover.good_files, takeover.as_of, !needs.documents.empty()});
    if (good) return good->content;
  }
  transit.DropExcluded(&versions);
  const LoggedContents contents = ContentsOf(versions);
  const LoggedContent* const chosen = ChooseVersion(contents, {}, {.as_of = transit.as_of});
  if (chosen != nullptr && (is_needed || LivesAt(*chosen, versions, transit.as_of))) return *chosen;
  return std::nullopt;
}

Result<TakeoverRewind> ReadGoingBack(const TakeoverRewindReader& reader,
                                     const history::Version& order, uint64_t at) {
  TakeoverRewind back{.order = {order.index, order.time_us}};
  if (!IsOrderOfTakeover(order)) return back;
  ASSIGN_OR_RETURN(const auto takeover, TakeoverBefore(reader.log, order.index));
  if (!takeover) return back;
  const uint64_t as_of = takeover->as_of;
  Transit transit{.as_of = as_of};
  if (takeover->target_us != 0) {
    ASSIGN_OR_RETURN(transit, FindTransit(reader.log, as_of, false, takeover->target_us));
  }
  // `good_files` is the earlier record to which damaged files have gone back; 0: none has.
  const uint64_t oldest =
      takeover->good_files != 0 ? takeover->good_files : std::min(as_of, transit.arrived);
  if (oldest >= takeover->stopped_at) return back;
  ASSIGN_OR_RETURN(const FileHistories undone, ReadUndoneFiles(reader.log, *takeover, oldest, at));
  if (undone.empty()) return back;
  ASSIGN_OR_RETURN(back.as_of, reader.point_of(oldest));
  back.stopped_at = takeover->stopped_at;
  const auto rows = takeover->all_rows ? client::AllRows() : std::vector<std::string>();
  ASSIGN_OR_RETURN(const client::Needs needs, NeedsOfTakeover(reader.log, as_of, rows));
  ASSIGN_OR_RETURN(const ErasedPuts erased, reader.erased());
  ASSIGN_OR_RETURN(const mapping::Exclusion excluded, ExclusionAt(reader, as_of));
  for (const auto& [item, versions] : undone) {
    const LoggedContents contents = ContentsOf(versions);
    const auto is_foreign = [&reader](const LoggedContent& one) {
      return !one.document.source.empty() && one.document.source != reader.source;
    };
    if (contents.empty() || is_foreign(contents.front())) continue;
    const LoggedContent& newest = contents.front();
    const std::optional<LoggedContent> chosen =
        RestoredContent(*takeover, transit, needs, item, versions);
    const bool logged = LivesAt(newest, versions, at);
    const bool restored = chosen && !erased.contains(chosen->index);
    if (logged == restored && (!logged || newest.document.sha256 == chosen->document.sha256))
      continue;
    if (restored && excluded.Covers(chosen->document.path)) continue;  // it will get no record
    TakeoverRewind::Difference& difference = back.files[item];
    if (logged) difference.logged = {newest.package, newest.document.sha256};
    if (restored) difference.restored = {newest.package, chosen->document.sha256};
  }
  return back;
}

// The newest order, if it is that of a takeover, and the first comparison has not ended at `at`.
Result<std::optional<history::Version>> AwaitedOrder(history::LogReader* log,
                                                     const std::string& source, uint64_t at) {
  ASSIGN_OR_RETURN(auto order, FactAt(log, WriterItemName(source, WriterItem::kMove), at));
  if (!order || !IsOrderOfTakeover(*order)) return std::optional<history::Version>();
  ASSIGN_OR_RETURN(const auto report, FactAt(log, kProgressPrefix + source, at));
  if (report && EndsRewind(report->payload, report->time_us, order->time_us)) order.reset();
  return order;
}

}  // namespace

bool IsOfficeFile(std::string_view item) {
  return item.starts_with(kDocumentPrefix) && !item.starts_with("document/.kembar-");
}

bool HasCompared(std::string_view report, int64_t time_us, int64_t moved_us) {
  // The former writer may report for so long, until it sees the move.
  constexpr int64_t kFormerWriterUs = 4'000'000;
  const CaptureReport decoded = DecodeCaptureReport(report).value_or(CaptureReport{});
  return decoded.until_us != 0 &&
         decoded.behind_ms < (time_us - moved_us - kFormerWriterUs) / 1'000;
}

bool EndsRewind(std::string_view report, int64_t time_us, int64_t moved_us) {
  // An agent may use the order for a week.
  return HasCompared(report, time_us, moved_us) || time_us - moved_us > 8 * kDayUs;
}

Result<std::vector<TakeoverRewind>> TakeoverRewindReader::Read(uint64_t from, uint64_t to) const {
  std::vector<history::Version> orders;
  const history::ListQuery query{.package = kNoPackage,
                                 .item_prefix = WriterItemName(source, WriterItem::kMove),
                                 .as_of = history::AtIndex(to),
                                 .versions_max = history::kAllVersions,
                                 .with_payload = true,
                                 .deleted = true};
  RETURN_IF_ERROR(log->List(query, [&](history::Version one) {
    if (one.item == query.item_prefix && one.index > from) orders.push_back(std::move(one));
    return Status::Ok();
  }));
  ASSIGN_OR_RETURN(const auto awaited, AwaitedOrder(log, source, from));
  if (awaited) orders.push_back(*awaited);
  std::ranges::sort(orders, {}, &history::Version::index);
  std::vector<TakeoverRewind> all;
  for (const history::Version& order : orders) {
    ASSIGN_OR_RETURN(all.emplace_back(), ReadGoingBack(*this, order, std::max(order.index, from)));
  }
  return all;
}

Result<std::set<std::string>> ReadLeftOut(history::LogReader* log, const std::string& source,
                                          uint64_t at) {
  // No time is needed here. A file whose content was erased counts as restored, which is cautious.
  const TakeoverRewindReader reader{log, source, [](uint64_t index) { return LogPoint{index}; },
                                    [] { return ErasedPuts(); }};
  ASSIGN_OR_RETURN(const std::vector<TakeoverRewind> orders, reader.Read(at, at));
  std::set<std::string> items;
  for (const TakeoverRewind& order : orders) {
    for (const auto& [item, difference] : order.files) {
      if (!difference.restored) items.insert(item);
    }
  }
  return items;
}

}  // namespace kembar::incidents
