// SPDX-License-Identifier: Apache-2.0
#include "tools/restore/plan/remote_log_history.h"

#include <algorithm>
#include <future>

#include "replicator/base/escape.h"
#include "replicator/log/record.h"
#include "replicator/log/record_time.h"
#include "replicator/log/time_search.h"
#include "tools/common/client/erased_contents.h"
#include "tools/common/client/ignored.h"
#include "tools/common/client/losses.h"
#include "tools/common/client/needs.h"
#include "tools/common/history/captured.h"
#include "tools/common/settings/application.h"

namespace kembar::restore {

Status RemoteLogHistory::Versions(const HistoryQuery& query, const Each& each) {
  v1::ListItemsRequest request =
      client::ItemsRequest(log_, history::AtIndex(query.as_of), query.package, query.prefix);
  if (query.as_of == kNewestRecord) request.clear_as_of();
  request.set_versions_max(query.older ? history::kAllVersions : 1);
  request.set_with_payload(query.with_payload);
  request.set_living(query.living);
  // A damaged version is skipped. It is no loss of the restore, which notes its own.
  auto losses = std::exchange(node_->losses, std::make_shared<client::DamageLosses>());
  Status listed = client::ListItems(node_.get(), request, [&each](const v1::ItemVersion& one) {
    const std::string& hash = one.payload_sha256();
    return each({.package = one.package(),
                 .item = one.item(),
                 .index = one.index(),
                 .time_us = one.time_us(),
                 .deleted = one.kind() == v1::RECORD_KIND_DELETE,
                 .payload = one.payload(),
                 .bytes = one.payload_bytes(),
                 .sha256 = hash.size() == Digest().size() ? DigestFromBytes(hash) : Digest(),
                 .documents = {one.documents().begin(), one.documents().end()}});
  });
  const auto skipped = std::exchange(node_->losses, std::move(losses))->list().items;
  if (listed.ok() && query.strict && !skipped.empty()) {
    return Status(Code::kCorrupt, Msg("its record cannot be read"))
        .Prepend(Msg::Plain(skipped.begin()->first.second));
  }
  return listed;
}

Status RemoteLogHistory::Records(uint64_t after, uint64_t to, const Each& each) {
  if (after >= to) return {};
  auto request = client::RequestFor<v1::ReadRequest>(log_);
  request.set_from(after + 1);
  request.set_to(to);
  request.set_past_damage(true);
  const auto take = [&each](const v1::Record& record) {
    if (!client::IsCountedItem(record)) return true;
    return each({.package = record.package(),
                 .item = record.item(),
                 .index = record.index(),
                 .time_us = RecordTime(record),
                 .deleted = record.kind() == v1::RECORD_KIND_DELETE,
                 .payload = record.payload(),
                 .source = record.source()});
  };
  return client::ReadRecords(node_.get(), request, client::Deadline::Never(), take);
}

Result<std::vector<NeededDocument>> RemoteLogHistory::Documents(const std::string& package,
                                                                uint64_t as_of) {
  auto request = client::RequestFor<v1::ShowPackageRequest>(log_);
  request.set_package(package);
  request.set_living(true);
  *request.mutable_as_of() = history::AtIndex(as_of);
  std::vector<NeededDocument> documents;
  const auto take = [&documents](const v1::ShowPackageResponse& part) {
    for (const auto& one : part.documents()) documents.push_back(client::NeededFrom(one));
    return true;
  };
  const Status read =
      client::ReadStream(node_->tender, &v1::Tender::Stub::ShowPackage, request, take);
  if (read.code() != Code::kNotFound) RETURN_IF_ERROR(read);
  return documents;
}

Result<uint64_t> RemoteLogHistory::IndexAt(int64_t time_us, uint64_t last) {
  const auto ask = [&](uint64_t index) {
    auto request = client::RequestFor<v1::ReadRequest>(log_);
    request.set_from(index);
    request.set_to(index);
    request.set_past_damage(true);
    return client::ReadWhole(node_->log, &v1::Log::Stub::Read, request);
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

Status RemoteLogHistory::FileVersions(const std::string& prefix, const Each& each) {
  v1::ListItemsRequest request = client::ItemsRequest(log_, {}, "", prefix);
  request.set_versions_max(history::kAllVersions);
  request.set_with_payload(true);
  request.set_as_records(true);
  const auto take = [&each](const v1::ItemVersion& one) {
    return each({one.package(), one.item(), one.index(), one.time_us(),
                 one.kind() != v1::RECORD_KIND_PUT, one.payload()});
  };
  return client::ListItems(node_.get(), request, take)
      .Prepend(Msg("list all versions of documents"));
}

Result<client::Needs> RemoteLogHistory::NeedsOfAllVersions(uint64_t as_of) {
  const auto list = [this](v1::ListItemsRequest request,
                           const client::Each<v1::ItemVersion>& each) {
    request.set_log(log_);
    if (request.living()) request.set_versions_max(history::kAllVersions);
    request.set_living(false);
    return client::ListItems(node_.get(), request, each);
  };
  // As in Versions, a damaged version is no loss of the restore.
  auto losses = std::exchange(node_->losses, std::make_shared<client::DamageLosses>());
  Result<client::Needs> needs = client::FindNeeds(list, history::AtIndex(as_of), client::AllRows());
  node_->losses = std::move(losses);
  return needs;
}

// A node that cannot tell must not stop a restore.
std::map<uint64_t, std::string> RemoteLogHistory::ErasedRecords() {
  const Result<ErasedContents> erased =
      client::ReadErasedContents(handle_.cluster()->Holders(log_, node_), log_);
  if (erased.ok()) return {erased->here.begin(), erased->here.end()};
  handle_.audience()->Note(
      Msg("warning: released contents will count as missing: {}", {erased.status().what()}));
  return {};
}

Result<bool> RemoteLogHistory::AllRecordsPass(uint64_t from, uint64_t to,
                                              const client::Each<v1::Record>& each) {
  auto request = client::RequestFor<v1::ReadRequest>(log_);
  request.set_from(from);
  request.set_to(to);
  uint64_t next = from;
  const auto take = [&](const v1::Record& record) {
    const bool passes = record.index() == next && each(record);
    if (passes) ++next;
    return passes;
  };
  const Status read = client::ReadRecords(node_.get(), request, client::Deadline::Never(), take);
  if (read.code() != Code::kCorrupt) RETURN_IF_ERROR(read);
  return next > to;
}

// The node searches for one reading while this program decodes the other.
Status RemoteLogHistory::ReadBoth(const Reading& first, const Reading& second) {
  std::future<Status> other = std::async(std::launch::async, second);
  const Status own = first(), others = other.get();
  return own.ok() ? others : own;
}

Result<std::optional<EarlierRows>> FindEarlierRows(const client::LogHandle& handle,
                                                   const std::string& package,
                                                   const v1::AsOf& as_of) {
  ASSIGN_OR_RETURN(const auto node, handle.Reader());
  history::LogReader log(node, handle.log());
  const Result<history::TransactionBoundary> now = history::FindBoundary(&log, as_of, "");
  if (now.status().code() == Code::kNotFound) return std::optional<EarlierRows>();
  RETURN_IF_ERROR(now.status());
  ASSIGN_OR_RETURN(const client::NodeView* const site,
                   handle.at().empty() ? handle.BestNode() : handle.Site(handle.at()));
  const v1::LogStatus* const held = site->Log(handle.log());
  const uint64_t last = std::max(now->index, held == nullptr ? 0 : held->commit_index());
  RemoteLogHistory history(handle, node);
  ASSIGN_OR_RETURN(const std::optional<Spoiled> spoiled,
                   FindSpoiledRows(&history, package, {.as_of = now->index, .last = last}));
  if (!spoiled) return std::optional<EarlierRows>();
  ASSIGN_OR_RETURN(const history::TransactionBoundary then,
                   history::FindBoundary(&log, history::AtIndex(spoiled->as_of), ""));
  std::string command = common::ApplicationCommand(spoiled->Command());
  if (!handle.options().log.empty()) command += " --log " + ShellWord(handle.log());
  return std::optional(EarlierRows{*spoiled, then.time_us, std::move(command)});
}

}  // namespace kembar::restore
