// SPDX-License-Identifier: Apache-2.0
#include "tools/common/history/log_reader.h"

#include <algorithm>
#include <iterator>

#include "replicator/log/record.h"
#include "replicator/log/record_time.h"
#include "replicator/schema/other_data.h"
#include "replicator/schema/row.h"
#include "tools/common/client/ignored.h"
#include "tools/common/client/losses.h"
#include "tools/common/client/reader.h"

namespace kembar::history {
namespace {

// `Message` is a Record or an ItemVersion.
template <class Message>
Version VersionOf(const Message& in, int64_t time_us) {
  return {.package = in.package(),
          .item = in.item(),
          .index = in.index(),
          .time_us = time_us,
          .deleted = in.kind() == v1::RECORD_KIND_DELETE,
          .payload = in.payload()};
}

Result<Version> FromProto(const v1::ItemVersion& in) {
  Version out = VersionOf(in, in.time_us());
  out.documents.assign(in.documents().begin(), in.documents().end());
  if (in.payload_sha256().size() == Digest{}.size()) {
    out.sha256 = DigestFromBytes(in.payload_sha256());
  } else if (!out.deleted) {
    return Status(Code::kCorrupt, Msg("{}: no SHA-256", {out.Which()}));
  }
  return out;
}

Result<Version> FromFrame(std::string_view frame) {
  ASSIGN_OR_RETURN(const RecordView record, ViewRecord(frame));
  return Version{.package = std::string(record.package),
                 .item = std::string(record.item),
                 .index = record.index,
                 .time_us = RecordTime(record),
                 .deleted = record.kind == RecordKind::kDelete,
                 .payload = std::string(record.payload),
                 .source = std::string(record.source)};
}

}  // namespace

v1::AsOf AtIndex(uint64_t index) {
  v1::AsOf as_of;
  as_of.set_index(index);
  return as_of;
}

std::unique_ptr<LogReader> LogReader::Strict() const {
  const std::shared_ptr<grpc::Channel>& channel = node_->channel;
  const auto node = std::make_shared<client::NodeStubs>(
      client::NodeStubs{node_->address, v1::Admin::NewStub(channel), v1::Log::NewStub(channel),
                        v1::Tender::NewStub(channel), v1::Blob::NewStub(channel)});
  node->channel = channel;
  return std::make_unique<LogReader>(node, log_, stop_);
}

Status LogReader::List(const ListQuery& query, const EachVersion& each) {
  auto request = client::ItemsRequest(log_, query.as_of, query.package, query.item_prefix);
  request.set_versions_max(query.versions_max);
  request.set_with_payload(query.with_payload);
  request.set_as_records(query.in_log_order);
  request.set_living(!query.deleted && query.versions_max <= 1);
  Status failed;
  const auto take = [&](Result<Version> version) {
    if (stop_.stop_requested()) version = Status(Code::kCancelled, Msg("stopping"));
    failed = version.ok() ? MakeWhole(&*version) : version.status();
    if (version.ok() && failed.code() == Code::kCorrupt && node_->losses) {
      node_->losses->AddPut(version->package, version->item, version->index);  // a part is lost
      failed = {};
      return true;
    }
    if (failed.ok() && (!version->deleted || query.deleted)) failed = each(*std::move(version));
    return failed.ok();
  };
  uint64_t come = 0;
  const auto take_records = [&](const v1::ListItemsResponse& answer) {
    come += static_cast<uint64_t>(answer.records_size());
    if (query.progress) query.progress(come, answer.records_found());
    return std::all_of(answer.records().begin(), answer.records().end(),
                       [&](const std::string& frame) { return take(FromFrame(frame)); });
  };
  const Status status = query.in_log_order ? client::ListAnswers(node_.get(), request, take_records)
                                           : client::ListItems(node_.get(), request,
                                                               [&](const v1::ItemVersion& version) {
                                                                 return take(FromProto(version));
                                                               });
  RETURN_IF_ERROR(failed);
  return status.Prepend(Msg("list items of log {} at {}", {log_, node_->address}));
}

Result<std::optional<Version>> LogReader::Get(const std::string& package, const std::string& item,
                                              const v1::AsOf& as_of) {
  auto request = client::RequestFor<v1::GetItemRequest>(log_);
  request.set_package(package);
  request.set_item(item);
  *request.mutable_as_of() = as_of;
  const auto answer = client::GetItem(node_.get(), std::move(request));
  if (answer.status().code() == Code::kNotFound) return std::optional<Version>();
  RETURN_IF_ERROR(answer.status());
  ASSIGN_OR_RETURN(Version version, FromProto(*answer));
  if (version.deleted) return std::optional<Version>();
  RETURN_IF_ERROR(MakeWhole(&version));
  return std::optional<Version>(std::move(version));
}

Result<std::vector<v1::Package>> LogReader::Packages(const v1::AsOf& as_of,
                                                     const v1::ListPackagesRequest& search) {
  auto request = client::RequestFor<v1::ListPackagesRequest>(log_);
  request.MergeFrom(search);
  constexpr int kNamedMax = 1'000;  // for more, it is faster to list all
  if (request.names_size() > kNamedMax) request.clear_names();
  *request.mutable_as_of() = as_of;
  ASSIGN_OR_RETURN(auto all,
                   client::ReadWhole(node_->tender, &v1::Tender::Stub::ListPackages, request)
                       .Prepend(Msg("list packages of log {}", {log_})));
  auto& packages = *all.mutable_packages();
  return std::vector(std::move_iterator(packages.begin()), std::move_iterator(packages.end()));
}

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

Status LogReader::Read(uint64_t from, uint64_t to,
                       const std::function<Result<bool>(const Version&)>& each) {
  auto request = client::RequestFor<v1::ReadRequest>(log_);
  request.set_from(from);
  request.set_to(to);
  Result<bool> more = true;
  RETURN_IF_ERROR(client::ReadRecords(node_.get(), request, client::Deadline::Never(),
                                      [&](const v1::Record& record) {
                                        more = Pass(record, each);
                                        return more.ok() && *more;
                                      }));
  return more.status();
}

Status LogReader::Watch(uint64_t from, const client::Deadline& deadline,
                        const std::function<Result<bool>(const Version&)>& each) {
  auto request = client::RequestFor<v1::ReadRequest>(log_);
  request.set_from(from);
  Result<bool> more = true;
  const auto take = [&](const v1::Record& record) {
    more = Pass(record, each);
    return more.ok() && *more;
  };
  const Status status = client::WatchRecords(node_.get(), request, deadline, take);
  return status.ok() || status.code() == Code::kTimeout ? more.status() : status;
}

bool LogReader::IsLost(const std::string& package, const std::string& item) const {
  return node_ && node_->losses && node_->losses->Has(package, item);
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

Result<std::unique_ptr<LogReader>> OpenLog(const client::LogHandle& handle) {
  ASSIGN_OR_RETURN(auto node, handle.Reader());
  return std::make_unique<LogReader>(std::move(node), handle.log());
}

}  // namespace kembar::history
