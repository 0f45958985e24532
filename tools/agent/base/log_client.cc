// SPDX-License-Identifier: Apache-2.0
#include "tools/agent/base/log_client.h"

#include <map>
#include <utility>

#include "node/service/clock.h"
#include "proto/wire/release.h"
#include "replicator/base/escape.h"
#include "tools/common/client/reader.h"

namespace kembar::agent {
namespace {

using client::Deadline;

// Each session skips more positions than can be in flight. So a late batch of an earlier session
// has a lower position, and the log ignores it as a duplicate.
constexpr uint64_t kSessionPositions = 2'048;
static_assert(kSessionPositions > 2 * kBatchesInFlightMax);

}  // namespace

Status LogClient::Connect() {
  RETURN_IF_ERROR(follower_.FindLog());
  cluster_.LimitToLog(log());  // further logs may be created later
  RETURN_IF_ERROR(follower_.Get(Deadline::After(timeout_)).status());
  if (const client::NodeView* const primary = cluster_.Primary(log()))
    found_epoch_ = primary->Log(log())->epoch();
  return {};
}

Result<v1::StatusResponse> LogClient::PrimaryStatus() {
  constexpr client::Millis kWait{1'000};
  ASSIGN_OR_RETURN(const auto node, follower_.Get(Deadline::After(kWait)));
  auto request = client::RequestFor<v1::StatusRequest>(log());
  ToProto(ThisRelease(), request.mutable_caller());
  Result<v1::StatusResponse> response = client::Call(node->admin.get(), &v1::Admin::Stub::Status,
                                                     request, kWait, Msg::Plain(node->address));
  if (response.ok() && response->logs_size() == 1 && response->logs(0).role() == v1::ROLE_PRIMARY)
    return response;
  follower_.Failed();
  RETURN_IF_ERROR(response.status());
  return Status(Code::kUnavailable, Msg("log {} has no reachable primary", {log()}));
}

Status LogClient::Append(std::vector<v1::Draft> drafts, uint64_t epoch) {
  ASSIGN_OR_RETURN(
      const v1::AppendResponse appended,
      client::AppendNext(&follower_, source_, std::move(drafts), &position_, timeout_, epoch));
  acknowledged_in_ = appended.epoch();
  return {};
}

Result<SourceCursor> LogClient::ReadCursor() {
  const Deadline deadline = Deadline::After(timeout_);
  ASSIGN_OR_RETURN(const v1::SourcePositionResponse last,
                   client::ReadSourcePosition(&follower_, source_, deadline));
  SourceCursor standing{
      .position = last.position(), .marker = {.part = 0, .last = false}, .index = last.index()};
  if (last.position() == 0) return standing;
  auto request = client::RequestFor<v1::ReadRequest>(log());
  request.set_from(last.index());
  request.set_to(last.index());
  v1::Record record;
  RETURN_IF_ERROR(client::ReadCommitted(&follower_, deadline, [&](client::NodeStubs* node) {
    return client::ReadRecords(node, request, deadline, [&](const v1::Record& found) {
      record = found;
      return true;
    });
  }));
  const ItemKind kind = ParseItem(record.item()).kind;
  if (record.source() != source_ ||
      (kind != ItemKind::kTransaction && kind != ItemKind::kTransactionPart)) {
    return Status(Code::kCorrupt,
                  Msg("the last record of source {}, at index {} of log {}, is not a marker",
                      {source_, last.index(), log()}),
                  Msg("does something else append under this name? give the source another name"));
  }
  ASSIGN_OR_RETURN(standing.marker, capture::DecodeMarker(record.payload()));
  return standing;
}

// The position serves as a fencing token. The append is conditional on the position that was just
// read, and repeats the last marker, so that the source's newest record is always a marker.
Result<SourceCursor> LogClient::Fence(const std::vector<v1::Draft>& drafts,
                                      std::optional<capture::Continuity> discontinued,
                                      uint64_t seen, bool await_commit) {
  const Deadline deadline = Deadline::After(timeout_);
  client::Backoff backoff;
  while (true) {
    ASSIGN_OR_RETURN(SourceCursor standing, ReadCursor());
    if (standing.position >= seen + kSessionPositions) {
      return Status(Code::kUnavailable,
                    Msg("another session of source {} has just begun", {source_}));
    }
    if (discontinued) {
      standing.marker.xid = 0;
      standing.marker.last = false;
      standing.marker.stream = *discontinued;
    }
    auto request = client::RequestFor<v1::AppendRequest>(log());
    request.set_source(source_);
    request.set_after_position(standing.position);
    request.set_await_commit(await_commit);
    request.set_position(standing.position + kSessionPositions);
    for (const v1::Draft& draft : drafts) *request.add_drafts() = draft;
    *request.add_drafts() = MarkerDraft(source_, standing.marker);
    const auto appended = client::AppendOnce(&follower_, request, timeout_);
    if (appended.ok()) {
      standing.position = request.position();
      standing.epoch = appended->epoch();
      standing.committed = !appended->uncommitted();
      ReadAsOf(appended->index());
      return standing;
    }
    // A batch of the previous session is in the log but not committed yet. Ask again.
    if (appended.status().code() != Code::kGap || !backoff.Wait(deadline)) {
      return appended.status().Prepend(Msg("begin a session of source {}", {source_}));
    }
  }
}

Status LogClient::Read(const std::function<Status(history::LogReader*, const v1::AsOf&)>& read) {
  const v1::AsOf as_of = as_of_ > 0 ? history::AtIndex(as_of_) : v1::AsOf();
  return client::ReadCommitted(&follower_, Deadline::After(timeout_), [&](client::NodeStubs* node) {
    history::LogReader reader(cluster_.Stubs(node->address), log());
    return read(&reader, as_of);
  });
}

Result<std::optional<std::string>> LogClient::Get(const std::string& package,
                                                  const std::string& item) {
  std::optional<std::string> payload;
  RETURN_IF_ERROR(Read([&](history::LogReader* log, const v1::AsOf& as_of) -> Status {
    ASSIGN_OR_RETURN(std::optional<history::Version> found, log->Get(package, item, as_of));
    if (found) payload = std::move(found->payload);
    return {};
  }));
  return payload;
}

Status LogClient::List(history::ListQuery query, const history::LogReader::EachVersion& each) {
  return Read([&](history::LogReader* log, const v1::AsOf& as_of) {
    if (query.as_of.index() == 0 || query.as_of.index() > as_of_) query.as_of = as_of;
    return log->List(query, each);
  });
}

Result<capture::SchemaHistory> LogClient::ReadSchemaHistory() {
  capture::SchemaHistory history;
  RETURN_IF_ERROR(Read([&history](history::LogReader* log, const v1::AsOf& as_of) -> Status {
    ASSIGN_OR_RETURN(history, history::ReadSchemaHistory(log, as_of, history::kRecentTableRecords));
    return {};
  }));
  return history;
}

Status LogClient::ReadFrom(uint64_t from, uint64_t to,
                           const std::function<Status(const history::Version&)>& each) {
  const auto take = [&](const history::Version& version) {
    from = version.index + 1;  // a repeated reading goes on there
    return each(version);
  };
  return Read(
      [&](history::LogReader* log, const v1::AsOf&) { return log->ReadRange(from, to, take); });
}

Result<common::StartFacts> LogClient::CompareWith(const common::PostgresConfig& config,
                                                  postgres::Connection* database,
                                                  const postgres::SystemIdentity& known,
                                                  const postgres::SystemIdentity& server) {
  ASSIGN_OR_RETURN(const SourceCursor standing, ReadCursor());
  common::StartFacts facts;
  RETURN_IF_ERROR(Read([&](history::LogReader* log, const v1::AsOf&) -> Status {
    ASSIGN_OR_RETURN(
        facts, common::ReadStartFacts({config, database, log, standing.index}, known, server));
    return {};
  }));
  return facts;
}

Result<history::CapturedDatabase> LogClient::ReadCaptured() {
  Result<history::CapturedDatabase> captured = history::CapturedDatabase();
  RETURN_IF_ERROR(Read([&](history::LogReader* log, const v1::AsOf& as_of) {
    captured = history::ReadCaptured(log, {.source = source_, .index = as_of.index()});
    return captured.status();
  }));
  return captured;
}

Status LogClient::CheckOnlyDatabase() {
  std::map<std::string, std::pair<uint64_t, ItemKind>> newest;  // by source
  const auto take = [&newest](const history::Version& version) {
    const ItemName name = ParseItem(version.item);
    newest[name.key] = std::max(newest[name.key], {version.index, name.kind});
    return Status::Ok();
  };
  for (const char* prefix : {kIdentityPrefix, kProgressPrefix, kRetiredPrefix}) {
    RETURN_IF_ERROR(List({.package = kNoPackage, .item_prefix = prefix}, take));
  }
  for (const auto& [source, last] : newest) {
    const bool other = source.starts_with(kDatabaseSources) && source != source_;
    if (!other || last.second == ItemKind::kRetired) continue;
    return {Code::kInvalid,
            Msg("log {} already holds the database {}, and a log holds one", {log(), source}),
            Msg("create another log for {} (kembarctl log create). If the capture of {} has ended "
                "for good: kembarctl source retire {}",
                {source_, source, ShellWord(source)})};
  }
  return {};
}

}  // namespace kembar::agent
