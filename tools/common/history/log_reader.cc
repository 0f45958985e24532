// SPDX-License-Identifier: Apache-2.0
#include "tools/common/history/log_reader.h"

#include <algorithm>
#include <iterator>

#include "replicator/base/utf8.h"
#include "replicator/log/record.h"
#include "replicator/log/record_time.h"
#include "replicator/log/time_search.h"
#include "replicator/schema/other_data.h"
#include "replicator/schema/row.h"
#include "tools/common/client/ignored.h"
#include "tools/common/client/losses.h"
#include "tools/common/client/reader.h"

namespace kembar::history {
namespace {

constexpr size_t kNamesAtOnce = 1'000;

// `Message` is a Record or an ItemVersion.
template <class Message>
Version VersionOf(const Message& in, int64_t time_us) {
  return {.package = in.package(),
          .item = in.item(),
          .index = in.index(),
          .time_us = time_us,
          .deleted = in.kind() == v1::RECORD_KIND_DELETE,
          .payload = in.payload(),
          .bytes = in.payload().size(),
          .documents = {in.documents().begin(), in.documents().end()}};
}

Result<Version> FromProto(const v1::ItemVersion& in) {
  Version out = VersionOf(in, in.time_us());
  out.bytes = in.payload_bytes();
  if (in.payload_sha256().size() == Digest{}.size()) {
    out.sha256 = DigestFromBytes(in.payload_sha256());
  } else if (!out.deleted) {
    return Status(Code::kCorrupt, Msg("{}: no SHA-256", {out.Which()}));
  }
  return out;
}

// With `as_listed`, its names are valid UTF-8, as those of a listing by name are.
Result<Version> FromFrame(std::string_view frame, bool as_listed) {
  ASSIGN_OR_RETURN(const RecordView record, ViewRecord(frame));
  Version version = VersionOfRecord(record);
  if (!as_listed) return version;
  for (std::string* name : {&version.package, &version.item}) *name = ReadableText(*name);
  for (std::string& name : version.documents) name = ReadableText(name);
  return version;
}

void NoteSkipped(const v1::ListItemsResponse& answer, const ReadRules& rules) {
  for (const v1::LostItem& one : answer.lost_items())
    rules.skipped({one.index(), one.index(), one.package(), one.item(), one.stand_in()});
  for (const v1::LostRecords& gap : answer.lost())
    rules.skipped({gap.first_index(), gap.last_index()});
}

}  // namespace

v1::AsOf AtIndex(uint64_t index) {
  v1::AsOf as_of;
  as_of.set_index(index);
  return as_of;
}

LogReader LogReader::AsOf(const v1::AsOf& as_of) const {
  LogReader reader = *this;
  reader.result_as_of_ = as_of;
  return reader;
}

std::unique_ptr<LogReader> LogReader::Strict() const {
  auto reader = std::make_unique<LogReader>(*this);
  reader->strict_ = true;
  reader->rules_.skipped = nullptr;
  return reader;
}

client::Deadline LogReader::deadline() const {
  return rules_.left_ms ? client::Deadline::After(client::Millis(rules_.left_ms()))
                        : client::Deadline::Never();
}

Status LogReader::Explained(const Status& status) const {
  return status.code() == Code::kTimeout && rules_.left_ms ? ReadRules::TooLate() : status;
}

client::DamageLosses* LogReader::losses() const {
  return strict_ || !node_ ? nullptr : node_->losses.get();
}

v1::AsOf LogReader::Resolved(uint64_t index) const {
  return index == kNewestRecord ? result_as_of_.value_or(v1::AsOf()) : AtIndex(index);
}

Status LogReader::ListVersions(const ListQuery& query, v1::ListItemsRequest request,
                               client::DamageLosses* noted, const Take& take) const {
  RETURN_IF_ERROR(rules_.CheckTime());
  request.MergeFrom(client::ItemsRequest(log_, query.as_of, query.package, query.item_prefix));
  request.set_versions_max(query.versions_max);
  request.set_with_payload(query.with_payload || query.any_order);
  request.set_as_records(query.in_log_order || query.any_order);
  bool by_names = false;  // the node knows them; otherwise it lists the first one as a prefix
  const auto judge = [&](Result<Version>&& version) -> Result<bool> {
    if (stop_.stop_requested()) return Status(Code::kCancelled, Msg("stopping"));
    RETURN_IF_ERROR(rules_.CheckTime());
    RETURN_IF_ERROR(version.status());
    // A listing of records gives these nevertheless.
    if (request.referring() && version->documents.empty()) return true;
    if (request.living() && version->deleted) return true;
    const std::string& first = request.item_prefix();
    if (!query.names.empty() && !by_names && !first.ends_with('/') && version->item != first)
      return true;
    return take(*std::move(version));
  };
  Result<bool> more = true;
  const auto give = [&](Result<Version>&& version) {
    more = judge(std::move(version));
    return more.ok() && *more;
  };
  bool answered = false;
  uint64_t come = 0;
  const auto take_answer = [&](const v1::ListItemsResponse& answer) {
    answered = true;
    by_names = by_names || answer.by_names();
    if (noted != nullptr) {
      noted->Add(answer);
    } else if (request.past_damage()) {
      NoteSkipped(answer, rules_);
    }
    come += static_cast<uint64_t>(answer.records_size());
    if (query.progress && query.in_log_order) query.progress(come, answer.records_found());
    for (const std::string& frame : answer.records()) {
      if (!give(FromFrame(frame, query.any_order))) return false;
    }
    return std::ranges::all_of(answer.items(), [&](auto& one) { return give(FromProto(one)); });
  };
  std::span<const std::string> left = query.names;
  for (size_t at_once = kNamesAtOnce;; at_once = by_names ? kNamesAtOnce : 1) {
    const auto names = left.first(std::min(at_once, left.size()));
    request.mutable_names()->Assign(names.begin(), names.end());
    if (!names.empty()) request.set_item_prefix(names.front());
    answered = false;
    Status listed = client::ListCounted(node(), request, take_answer, deadline());
    // Fall back to a listing by name (see ListQuery::any_order). That is safe only before the first
    // answer, or `take` would get items twice.
    if (query.any_order && listed.code() == Code::kCorrupt && !answered) {
      request.set_as_records(false);
      listed = client::ListCounted(node(), request, take_answer, deadline());
    }
    RETURN_IF_ERROR(more.status());
    left = left.subspan(by_names || names.empty() ? names.size() : 1);
    if (left.empty() || !listed.ok() || !*more) return Explained(listed);
  }
}

Status LogReader::Versions(const HistoryQuery& query, const Each& each) {
  client::DamageLosses* const noted = result_as_of_ && !query.strict ? losses() : nullptr;
  v1::ListItemsRequest request;
  request.set_living(query.living && !query.older);
  request.set_package_prefix(query.package_prefix);
  request.set_referring(query.referring);
  request.set_past_damage(result_as_of_ ? noted != nullptr : rules_.skipped && !query.strict);
  const ListQuery listing{.package = query.package,
                          .item_prefix = query.prefix,
                          .as_of = Resolved(query.as_of),
                          .versions_max = query.VersionsMax(),
                          .with_payload = query.with_payload,
                          .any_order = query.any_order,
                          .names = query.names};
  return ListVersions(listing, std::move(request), noted,
                      [&each](const Version& one) -> Result<bool> { return each(one); });
}

Status LogReader::List(const ListQuery& query, const EachVersion& each) {
  client::DamageLosses* const noted = losses();
  v1::ListItemsRequest request;
  request.set_living(!query.deleted && query.versions_max <= 1);
  request.set_past_damage(noted != nullptr);
  Status failed;
  const auto take = [&](Version&& version) -> Result<bool> {
    failed = query.any_order ? Status() : MakeWhole(&version);
    if (failed.code() == Code::kCorrupt && noted != nullptr) {
      noted->AddPut(version.package, version.item, version.index);  // a part is lost
      failed = {};
    } else if (failed.ok() && (!version.deleted || query.deleted)) {
      failed = each(std::move(version));
    }
    return failed.ok();
  };
  Status listed = ListVersions(query, std::move(request), noted, take);
  RETURN_IF_ERROR(failed);
  if (query.any_order || listed.code() == Code::kCancelled) return listed;
  return listed.Prepend(Msg("list items of log {} at {}", {log_, node_->address}));
}

Result<std::optional<Version>> LogReader::Get(const std::string& package, const std::string& item,
                                              const v1::AsOf& as_of) {
  RETURN_IF_ERROR(rules_.CheckTime());
  auto request = client::RequestFor<v1::GetItemRequest>(log_);
  request.set_package(package);
  request.set_item(item);
  *request.mutable_as_of() = as_of;
  client::DamageLosses* const noted = losses();
  request.set_past_damage(noted != nullptr);
  const client::Deadline until = deadline().Within(node_->silence);
  const Msg what = Msg("read item {} of log {}", {item, log_});
  auto answer = client::Call(node_->tender.get(), &v1::Tender::Stub::GetItem, request,
                             until.remaining(), what);
  Status read = answer.status();
  if (read.ok() && noted != nullptr) {
    for (const v1::LostItem& lost : answer->lost_items()) noted->Add(lost);
  }
  if (read.ok() && !answer->has_item())
    read = {Code::kNotFound, Msg("{}: no version can be read", {what})};
  if (read.code() == Code::kNotFound) return std::optional<Version>();
  RETURN_IF_ERROR(Explained(read));
  ASSIGN_OR_RETURN(Version version, FromProto(answer->item()));
  if (version.deleted) return std::optional<Version>();
  RETURN_IF_ERROR(MakeWhole(&version));
  return std::optional<Version>(std::move(version));
}

Status LogReader::Records(uint64_t after, uint64_t to, const Each& each) {
  if (after >= to) return {};
  RETURN_IF_ERROR(rules_.CheckTime());
  auto request = client::RequestFor<v1::ReadRequest>(log_);
  request.set_from(after + 1);
  request.set_to(to);
  request.set_past_damage(rules_.skipped != nullptr);
  Status time;
  const auto give = [&](const v1::Record& record) {
    time = rules_.CheckTime();
    if (!time.ok() || !client::IsCountedItem(record)) return time.ok();
    Version version = VersionOf(record, RecordTime(record));
    version.source = record.source();
    version.epoch = record.epoch();
    return each(version);
  };
  const auto take = [&](const v1::ReadResponse& answer) {
    for (const v1::LostRecords& gap : answer.lost()) {
      if (rules_.skipped) rules_.skipped({gap.first_index(), gap.last_index()});
    }
    return std::ranges::all_of(answer.records(), give);
  };
  RETURN_IF_ERROR(Explained(client::ReadStream(node_->log, &v1::Log::Stub::Read, request, take,
                                               deadline(), node_->silence)));
  return time;
}

Result<std::vector<NeededDocument>> LogReader::Documents(const std::string& package,
                                                         uint64_t as_of) {
  RETURN_IF_ERROR(rules_.CheckTime());
  auto request = client::RequestFor<v1::ShowPackageRequest>(log_);
  request.set_package(package);
  request.set_living(true);
  request.set_count_on_others(counts_on_others_);
  *request.mutable_as_of() = Resolved(as_of);
  std::vector<NeededDocument> documents;
  const auto take = [&documents](const v1::ShowPackageResponse& part) {
    for (const auto& one : part.documents()) documents.push_back(client::NeededFrom(one));
    return true;
  };
  const Status read = client::ReadStream(node_->tender, &v1::Tender::Stub::ShowPackage, request,
                                         take, deadline(), node_->silence);
  if (read.code() != Code::kNotFound) RETURN_IF_ERROR(Explained(read));
  return documents;
}

// SearchTime does the search, and each of its probes reads one record from the node. The first call
// only learns the commit index, which bounds the search.
Result<uint64_t> LogReader::IndexAt(int64_t time_us, uint64_t last) {
  const auto ask = [this](uint64_t index) -> Result<v1::ReadResponse> {
    RETURN_IF_ERROR(rules_.CheckTime());
    auto request = client::RequestFor<v1::ReadRequest>(log_);
    request.set_from(index);
    request.set_to(index);
    request.set_past_damage(true);
    auto answer =
        client::ReadWhole(node_->log, &v1::Log::Stub::Read, request, deadline(), node_->silence);
    RETURN_IF_ERROR(Explained(answer.status()));
    return answer;
  };
  const auto read = [&](uint64_t index) -> Result<Record> {
    ASSIGN_OR_RETURN(const v1::ReadResponse answer, ask(index));
    if (!answer.lost().empty()) return Status(Code::kCorrupt, Msg("its record cannot be read"));
    if (answer.records().empty()) {
      return Status(Code::kUnavailable,
                    Msg("{} has not committed record {}", {node_->address, index}));
    }
    Record record;
    record.time_us = answer.records(0).time_us();
    record.clock_us = answer.records(0).clock_us();
    return record;
  };
  ASSIGN_OR_RETURN(const v1::ReadResponse first, ask(1));
  return SearchTime(read, std::min(last, first.commit_index()), time_us);
}

Result<std::set<uint64_t>> LogReader::NeverArrived() const {
  if (!node_) return std::set<uint64_t>();
  const auto answer = client::Call(
      node_->blob.get(), &v1::Blob::Stub::NeverArrived, client::RequestFor<v1::ChunksRequest>(log_),
      deadline().Within(node_->silence).remaining(), Msg::Plain(node_->address));
  // No primary runs ahead of a site without Feature::kRunningAhead.
  if (answer.status().code() == Code::kUnimplemented) return std::set<uint64_t>();
  RETURN_IF_ERROR(Explained(answer.status()));
  return std::set<uint64_t>(std::from_range, answer->indices());
}

Result<client::Needs> LogReader::NeedsOf(const v1::AsOf& as_of,
                                         const std::vector<std::string>& packages) {
  LogReader then = AsOf(as_of);
  return client::FindNeeds(&then, kNewestRecord, packages);
}

Result<std::vector<v1::Package>> LogReader::Packages(const v1::AsOf& as_of,
                                                     const v1::ListPackagesRequest& search) {
  auto request = client::RequestFor<v1::ListPackagesRequest>(log_);
  request.MergeFrom(search);
  request.set_count_on_others(counts_on_others_);
  constexpr int kNamedMax = 1'000;  // for more, it is faster to list all
  if (request.names_size() > kNamedMax) request.clear_names();
  *request.mutable_as_of() = as_of;
  RETURN_IF_ERROR(rules_.CheckTime());
  auto all = client::ReadWhole(node_->tender, &v1::Tender::Stub::ListPackages, request, deadline(),
                               node_->silence);
  RETURN_IF_ERROR(Explained(all.status()).Prepend(Msg("list packages of log {}", {log_})));
  auto& packages = *all->mutable_packages();
  return std::vector(std::move_iterator(packages.begin()), std::move_iterator(packages.end()));
}

// A watch may end early, so it is resumed after the last record, as long as each one brings any.
Status LogReader::ReadRange(uint64_t from, uint64_t to,
                            const std::function<Status(const Version&)>& each) {
  constexpr client::Millis kWithoutRecord{15'000};
  const auto take = [&](const Version& version) -> Result<bool> {
    RETURN_IF_ERROR(each(version));
    from = version.index + 1;
    return from <= to;
  };
  while (from <= to) {
    const uint64_t before = from;
    RETURN_IF_ERROR(Watch(from, client::Deadline::After(kWithoutRecord), take));
    if (from == before) return {Code::kUnavailable, Msg("the node has ended the watch")};
  }
  return {};
}

Result<bool> LogReader::Pass(const v1::Record& record,
                             const std::function<Result<bool>(const Version&)>& each) {
  Version version = VersionOf(record, RecordTime(record));
  if (!client::IsCountedItem(record) || IsOtherData(record.package(), record.item())) {
    version = {.index = version.index, .time_us = version.time_us};
  }
  version.source = record.source();
  version.epoch = record.epoch();
  RETURN_IF_ERROR(MakeWhole(&version));
  return each(version);
}

Status LogReader::ReadAsSent(uint64_t from, uint64_t to, const client::Each<v1::Record>& each) {
  RETURN_IF_ERROR(rules_.CheckTime());
  auto request = client::RequestFor<v1::ReadRequest>(log_);
  request.set_from(from);
  request.set_to(to);
  return Explained(client::ReadRecords(node(), request, deadline(), each));
}

Status LogReader::Read(uint64_t from, uint64_t to,
                       const std::function<Result<bool>(const Version&)>& each) {
  Result<bool> more = true;
  RETURN_IF_ERROR(ReadAsSent(from, to, [&](const v1::Record& record) {
    more = Pass(record, each);
    return more.ok() && *more;
  }));
  return more.status();
}

Status LogReader::Watch(uint64_t from, const client::Deadline& until,
                        const std::function<Result<bool>(const Version&)>& each) {
  auto request = client::RequestFor<v1::ReadRequest>(log_);
  request.set_from(from);
  Result<bool> more = true;
  const auto take = [&](const v1::Record& record) {
    more = Pass(record, each);
    return more.ok() && *more;
  };
  const Status status = client::WatchRecords(node_.get(), request, until, take);
  return status.ok() || status.code() == Code::kTimeout ? more.status() : status;
}

bool LogReader::IsLost(const std::string& package, const std::string& item) const {
  return losses() != nullptr && losses()->Has(package, item);
}

Status LogReader::MakeWhole(Version* version) {
  if (!capture::IsReference(version->payload)) return {};
  if (IsOtherData(version->package, version->item)) return {};  // its payload may be any text
  const auto get = [&](const std::string& item) -> Result<std::string> {
    ASSIGN_OR_RETURN(std::optional<Version> part, Get(kNoPackage, item, AtIndex(version->index)));
    if (part) return std::move(part->payload);
    return Status(Code::kCorrupt, Msg("log {} does not hold {}", {log_, item}));
  };
  ASSIGN_OR_RETURN(version->payload, capture::ReadParts(version->payload, get));
  return {};
}

Result<std::unique_ptr<LogReader>> OpenLog(const client::LogHandle& handle, ReadRules rules) {
  ASSIGN_OR_RETURN(auto node, handle.Reader());
  return std::make_unique<LogReader>(std::move(node), handle.log(), std::move(rules));
}

}  // namespace kembar::history
