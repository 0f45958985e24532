// SPDX-License-Identifier: Apache-2.0
#include "tools/agent/postgres/log_client.h"

#include <map>
#include <utility>

#include "node/service/clock.h"
#include "proto/wire/release.h"
#include "replicator/base/escape.h"
#include "tools/client/reader.h"

namespace kembar::agent {
namespace {

using client::Deadline;

// At most this many batches are in flight. After a kill, they may still reach the log.
constexpr size_t kBatchesInFlightMax = 512;
// Each session skips more positions than can be in flight. So a late batch of an earlier session
// has a lower position, and the log ignores it as a duplicate.
constexpr uint64_t kSessionPositions = 2'048;
static_assert(kSessionPositions > 2 * kBatchesInFlightMax);

constexpr size_t kBytesInFlightMax = size_t{32} << 20;
constexpr client::Millis kGiveUpAfter{20'000};         // without any acknowledgement
constexpr size_t kGatherBytesMax = size_t{256} << 10;  // more than this leaves at once

}  // namespace

Status LogClient::Connect() {
  RETURN_IF_ERROR(follower_.FindLog());
  cluster_.LookOnlyFor(log());  // further logs may be created later
  return follower_.Get(Deadline::After(timeout_)).status();
}

Result<v1::StatusResponse> LogClient::PrimaryStatus() {
  constexpr client::Millis kWait{1'000};
  ASSIGN_OR_RETURN(const auto node, follower_.Get(Deadline::After(kWait)));
  auto request = client::RequestFor<v1::StatusRequest>(log());
  ToProto(ThisRelease(), request.mutable_caller());
  Result<v1::StatusResponse> said = client::Call(node->admin.get(), &v1::Admin::Stub::Status,
                                                 request, kWait, Msg::Plain(node->address));
  if (said.ok() && said->logs_size() == 1 && said->logs(0).role() == v1::ROLE_PRIMARY) return said;
  follower_.Failed();
  RETURN_IF_ERROR(said.status());
  return Status(Code::kUnavailable, Msg("log {} has no reachable primary", {log()}));
}

Status LogClient::Append(std::vector<v1::Draft> drafts) {
  ASSIGN_OR_RETURN(
      const v1::AppendResponse appended,
      client::AppendNext(&follower_, source_, std::move(drafts), &position_, timeout_));
  acknowledged_in_ = appended.epoch();
  return {};
}

Result<LogStanding> LogClient::Standing() {
  const Deadline deadline = Deadline::After(timeout_);
  ASSIGN_OR_RETURN(const v1::SourcePositionResponse last,
                   client::ReadSourcePosition(&follower_, source_, deadline));
  LogStanding standing{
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

Result<LogStanding> LogClient::Fence(const std::vector<v1::Draft>& drafts,
                                     std::optional<capture::Continuity> discontinued,
                                     uint64_t seen) {
  const Deadline deadline = Deadline::After(timeout_);
  client::Backoff backoff;
  while (true) {
    ASSIGN_OR_RETURN(LogStanding standing, Standing());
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
    request.set_position(standing.position + kSessionPositions);
    for (const v1::Draft& draft : drafts) *request.add_drafts() = draft;
    *request.add_drafts() = MarkerDraft(source_, standing.marker);
    const auto appended = client::AppendOnce(&follower_, request, timeout_);
    if (appended.ok()) {
      standing.position = request.position();
      ReadAsOf(appended->index());
      return standing;
    }
    // A batch of the previous session is in the log but not committed yet. Ask again.
    if (appended.status().code() != Code::kGap || !backoff.Wait(deadline)) {
      return appended.status().Prepend(Msg("begin a session of source {}", {source_}));
    }
  }
}

Status LogClient::Read(const std::function<Status(restore::LogReader*, const v1::AsOf&)>& read) {
  const v1::AsOf as_of = as_of_ > 0 ? restore::AtIndex(as_of_) : v1::AsOf();
  return client::ReadCommitted(&follower_, Deadline::After(timeout_), [&](client::NodeStubs* node) {
    restore::LogReader reader(cluster_.Stubs(node->address), log());
    return read(&reader, as_of);
  });
}

Result<std::optional<std::string>> LogClient::Get(const std::string& package,
                                                  const std::string& item) {
  std::optional<std::string> payload;
  RETURN_IF_ERROR(Read([&](restore::LogReader* log, const v1::AsOf& as_of) -> Status {
    ASSIGN_OR_RETURN(std::optional<restore::Version> found, log->Get(package, item, as_of));
    if (found) payload = std::move(found->payload);
    return {};
  }));
  return payload;
}

Status LogClient::List(restore::ListQuery query, const restore::LogReader::EachVersion& each) {
  return Read([&](restore::LogReader* log, const v1::AsOf& as_of) {
    if (query.as_of.index() == 0 || query.as_of.index() > as_of_) query.as_of = as_of;
    return log->List(query, each);
  });
}

Result<capture::SchemaHistory> LogClient::ReadSchemaHistory() {
  capture::SchemaHistory history;
  RETURN_IF_ERROR(Read([&history](restore::LogReader* log, const v1::AsOf& as_of) -> Status {
    ASSIGN_OR_RETURN(history, restore::ReadSchemaHistory(log, as_of, restore::kRecentTableRecords));
    return {};
  }));
  return history;
}

Status LogClient::ReadFrom(uint64_t from, uint64_t to,
                           const std::function<Status(const restore::Version&)>& each) {
  const auto take = [&](const restore::Version& version) {
    from = version.index + 1;  // a repeated reading goes on there
    return each(version);
  };
  return Read(
      [&](restore::LogReader* log, const v1::AsOf&) { return log->ReadRange(from, to, take); });
}

Result<StartFacts> LogClient::CompareWith(const PostgresConfig& config,
                                          postgres::Connection* database,
                                          const postgres::SystemIdentity& known,
                                          const postgres::SystemIdentity& server) {
  ASSIGN_OR_RETURN(const LogStanding standing, Standing());
  StartFacts facts;
  RETURN_IF_ERROR(Read([&](restore::LogReader* log, const v1::AsOf&) -> Status {
    ASSIGN_OR_RETURN(facts, ReadStartFacts({config, database, log, standing.index}, known, server));
    return {};
  }));
  return facts;
}

Result<restore::Captured> LogClient::ReadCaptured() {
  Result<restore::Captured> captured = restore::Captured();
  RETURN_IF_ERROR(Read([&](restore::LogReader* log, const v1::AsOf& as_of) {
    captured = restore::ReadCaptured(log, {.source = source_, .index = as_of.index()});
    return captured.status();
  }));
  return captured;
}

Status LogClient::CheckOnlyDatabase() {
  std::map<std::string, std::pair<uint64_t, ItemKind>> newest;  // by source
  const auto take = [&newest](const restore::Version& version) {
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

LogWriter::LogWriter(const LogClient& log, const LogStanding& standing, Wakeup* wakeup)
    : wakeup_(wakeup),
      cluster_(log.cluster_),
      // The window is larger than what can be in flight, so the appender never waits for room.
      appender_(&cluster_,
                {.log = log.log(),
                 .source = log.source_,
                 .window = 2 * kBatchesInFlightMax,
                 .window_bytes = 8 * kBytesInFlightMax,
                 .timeout = kGiveUpAfter},
                [this](const v1::AppendResponse& response) { OnAck(response); }),
      progress_{.boundary = standing.marker.last ? standing.marker.lsn : 0} {
  thread_ = std::jthread([this, source = log.source_, standing](const std::stop_token& stop) {
    const Status ended = Write(stop, source, standing.position);
    const MutexLock lock(&mutex_);
    progress_.status = ended.Prepend(Msg("write to the log"));
    wakeup_->Wake();
  });
}

bool LogWriter::Progress::HasRoom() const {
  return waiting < kBatchesInFlightMax && waiting_bytes < kBytesInFlightMax;
}

void LogWriter::Push(Batch batch, bool hurry) {
  MutexLock lock(&mutex_);
  ++progress_.waiting;
  progress_.waiting_bytes += batch.bytes;
  collected_.push_back(std::move(batch));
  hurry_ = hurry_ || hurry || progress_.waiting_bytes >= kGatherBytesMax ||
           collected_.size() >= kBatchesInFlightMax / 4;
  if (!hurry_ && collected_.size() > 1) return;
  lock.Unlock();
  appender_.Wake();
}

void LogWriter::Hurry() {
  MutexLock lock(&mutex_);
  if (collected_.empty() || std::exchange(hurry_, true)) return;
  lock.Unlock();
  appender_.Wake();
}

std::vector<Batch> LogWriter::TakeCollected() {
  const MutexLock lock(&mutex_);
  hurry_ = false;
  return std::exchange(collected_, {});
}

Status LogWriter::Write(const std::stop_token& stop, const std::string& source, uint64_t position) {
  const std::stop_callback wake(stop, [this] { appender_.Wake(); });
  RETURN_IF_ERROR(appender_.Start());
  if (appender_.last_position() != position) {
    return {Code::kGap,
            Msg("source {} is at position {}, not at {}",
                {source, appender_.last_position(), position}),
            Msg("does another agent run under the same name?")};
  }
  const auto has_batches = [&] {
    const MutexLock lock(&mutex_);
    return !collected_.empty() || stop.stop_requested();
  };
  const auto must_hurry = [&] {
    const MutexLock lock(&mutex_);
    return hurry_ || stop.stop_requested();
  };
  while (!stop.stop_requested()) {
    RETURN_IF_ERROR(appender_.WaitUntil(has_batches));
    RETURN_IF_ERROR(appender_.WaitUntil(must_hurry, Deadline::After(kGatherFor)));
    for (Batch& batch : TakeCollected()) {
      std::vector<v1::Draft> drafts = std::exchange(batch.drafts, {});
      sent_.push_back(std::move(batch));
      RETURN_IF_ERROR(appender_.Append(++position, std::move(drafts)));
    }
  }
  return {};
}

// The appender has checked that this answers the oldest batch.
void LogWriter::OnAck(const v1::AppendResponse& response) {
  const Batch done = std::move(sent_.front());
  sent_.pop_front();
  MutexLock lock(&mutex_);
  --progress_.waiting;
  progress_.waiting_bytes -= done.bytes;
  progress_.index = response.index();
  if (done.marker.last) progress_.boundary = done.marker.lsn;
  if (done.marker.last && done.marker.committed_us != 0) {
    progress_.committed_us = done.marker.committed_us;
  }
  ++progress_.batches;
  if (done.canary) progress_.canary_us = WallUs();
  lock.Unlock();
  // A session that woke earlier would confirm only a part, and the other commits would wait longer.
  acks_to_come_ = acks_to_come_ > 0 ? acks_to_come_ - 1 : response.more_size();
  if (sent_.empty()) acks_to_come_ = 0;
  if (acks_to_come_ == 0) wakeup_->Wake();
}

}  // namespace kembar::agent
