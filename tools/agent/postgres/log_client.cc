// SPDX-License-Identifier: Apache-2.0
// log_client.cc — see log_client.h.
#include "tools/agent/postgres/log_client.h"

#include <map>

#include "replicator/base/check.h"
#include "replicator/log/record.h"
#include "replicator/schema/items.h"
#include "tools/client/reader.h"

namespace kembar::agent {
namespace {

using client::Deadline;

// Each session skips more positions than can be in flight. So a late batch of an earlier session
// has a lower position, and the log ignores it as a duplicate.
constexpr uint64_t kSessionPositions = 2'048;
static_assert(kSessionPositions > 2 * kBatchesInFlightMax);

constexpr size_t kBytesInFlightMax = size_t{32} << 20;
constexpr client::Millis kGiveUpAfter{20'000};  // without any acknowledgement
// Batches are collected for this long, unless they are many or large.
constexpr client::Millis kGatherFor{50};
constexpr size_t kGatherBytesMax = size_t{256} << 10;

}  // namespace

Status LogClient::Connect() {
  cluster_.LookOnlyFor(options_.log);
  RETURN_IF_ERROR(cluster_.Refresh());
  ASSIGN_OR_RETURN(log_, cluster_.ResolveLog(options_.log));
  follower_ = std::make_unique<client::PrimaryFollower>(&cluster_, log_);
  return follower_->Get(Deadline::After(options_.timeout)).status();
}

Status LogClient::Append(std::vector<v1::Draft> drafts) {
  return client::AppendNext(follower_.get(), options_.source, std::move(drafts), &position_,
                            options_.timeout)
      .status();
}

Result<LogStanding> LogClient::Standing() {
  const Deadline deadline = Deadline::After(options_.timeout);
  ASSIGN_OR_RETURN(const v1::SourcePositionResponse last,
                   client::ReadSourcePosition(follower_.get(), options_.source, deadline));
  LogStanding standing{.position = last.position(), .marker = {.part = 0, .last = false}};
  if (last.position() == 0) return standing;
  ASSIGN_OR_RETURN(const auto node, follower_->Get(deadline));
  v1::ReadRequest request;
  request.set_log(log_);
  request.set_from(last.index());
  request.set_to(last.index());
  v1::Record record;
  RETURN_IF_ERROR(client::ReadRecords(node.get(), request, deadline, [&](const v1::Record& found) {
    record = found;
    return true;
  }));
  const ItemKind kind = ParseItem(record.item()).kind;
  if (record.source() != options_.source ||
      (kind != ItemKind::kTransaction && kind != ItemKind::kTransactionPart)) {
    return Status(Code::kCorrupt,
                  "the last record of source " + options_.source + ", at index " +
                      std::to_string(last.index()) + " of log " + log_ + ", is not a marker",
                  "does something else append under this name? give the source another name");
  }
  ASSIGN_OR_RETURN(standing.marker, capture::DecodeMarker(record.payload()));
  return standing;
}

Result<LogStanding> LogClient::Fence(const std::vector<v1::Draft>& drafts, bool discontinued) {
  const Deadline deadline = Deadline::After(options_.timeout);
  client::Backoff backoff;
  while (true) {
    ASSIGN_OR_RETURN(LogStanding standing, Standing());
    if (discontinued) {
      standing.marker.xid = 0;
      standing.marker.last = false;
    }
    v1::AppendRequest request;
    request.set_log(log_);
    request.set_source(options_.source);
    request.set_after_position(standing.position);
    request.set_position(standing.position + kSessionPositions);
    for (const v1::Draft& draft : drafts) *request.add_drafts() = draft;
    *request.add_drafts() = MarkerDraft(options_.source, standing.marker);
    const auto appended = client::AppendOnce(follower_.get(), request, options_.timeout);
    if (appended.ok()) {
      standing.position = request.position();
      ReadAsOf(appended->index());
      return standing;
    }
    // A batch of the previous session is in the log but not committed yet. Ask again.
    if (appended.status().code() != Code::kGap || !backoff.Wait(deadline)) {
      return appended.status().Prepend("begin a session of source " + options_.source);
    }
  }
}

Status LogClient::Read(const std::function<Status(restore::LogReader*, const v1::AsOf&)>& read) {
  const v1::AsOf as_of = as_of_ > 0 ? restore::AtIndex(as_of_) : v1::AsOf();
  return client::ReadCommitted(follower_.get(), Deadline::After(options_.timeout),
                               [&](client::NodeStubs* node) {
                                 // The node outlives the call.
                                 restore::LogReader log({std::shared_ptr<void>(), node}, log_);
                                 return read(&log, as_of);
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

Status LogClient::List(restore::ItemQuery query, const restore::LogReader::EachVersion& each) {
  return Read([&](restore::LogReader* log, const v1::AsOf& as_of) {
    query.as_of = as_of;
    return log->List(query, each);
  });
}

Status LogClient::CheckOnlyDatabase() {
  std::map<std::string, std::pair<uint64_t, ItemKind>> newest;  // by source
  for (const char* prefix : {kIdentityPrefix, kProgressPrefix, kRetiredPrefix}) {
    RETURN_IF_ERROR(List({.package = kNoPackage, .item_prefix = prefix},
                         [&newest](const restore::Version& version) {
                           const ItemName name = ParseItem(version.item);
                           auto& last = newest[name.key];
                           last = std::max(last, {version.index, name.kind});
                           return Status::Ok();
                         }));
  }
  for (const auto& [source, last] : newest) {
    const bool other = source.starts_with(kDatabaseSources) && source != options_.source;
    if (!other || last.second == ItemKind::kRetired) continue;
    return {Code::kInvalid,
            "log " + log_ + " already holds the database " + source + ", and a log holds one",
            "create another log for " + options_.source +
                " (kembarctl log create). If the capture of " + source +
                " has ended for good: kembarctl source retire " + source};
  }
  return {};
}

LogWriter::LogWriter(const LogClient& log, const LogStanding& standing, Wakeup* wakeup)
    : source_(log.options_.source),
      wakeup_(wakeup),
      cluster_(log.options_.nodes, log.channels_),
      // The window is larger than what can be in flight, so the appender never waits for room.
      appender_(&cluster_,
                {.log = log.log_,
                 .source = source_,
                 .window = 2 * kBatchesInFlightMax,
                 .window_bytes = 8 * kBytesInFlightMax,
                 .timeout = kGiveUpAfter},
                [this](const v1::AppendResponse& response) { OnAck(response); }),
      position_at_start_(standing.position),
      position_(standing.position) {
  cluster_.LookOnlyFor(log.log_);
  if (standing.marker.last) acknowledged_.boundary = standing.marker;
  thread_ = std::jthread([this](const std::stop_token& stop) {
    const Status ended = Write(stop);
    const std::lock_guard lock(mutex_);
    ended_ = ended.Prepend("write to the log");
    wakeup_->Wake();
  });
}

void LogWriter::Push(Batch batch) {
  {
    const std::lock_guard lock(mutex_);
    Waiting& waiting =
        waiting_.emplace_back(Waiting{.position = ++position_, .batch = std::move(batch)});
    for (const v1::Draft& draft : waiting.batch.drafts) {
      waiting.bytes += draft.payload().size() + draft.item().size();
    }
    waiting_bytes_ += waiting.bytes;
    const size_t gathered = waiting_.size() - given_;
    hurry_ = hurry_ || waiting_bytes_ >= kGatherBytesMax || gathered >= kBatchesInFlightMax / 4;
    if (!hurry_ && gathered > 1) return;
  }
  appender_.Wake();
}

void LogWriter::Hurry() {
  {
    const std::lock_guard lock(mutex_);
    if (given_ == waiting_.size() || std::exchange(hurry_, true)) return;
  }
  appender_.Wake();
}

bool LogWriter::HasRoom() const {
  const std::lock_guard lock(mutex_);
  return waiting_.size() < kBatchesInFlightMax && waiting_bytes_ < kBytesInFlightMax;
}

Status LogWriter::Write(const std::stop_token& stop) {
  const std::stop_callback wake(stop, [this] { appender_.Wake(); });
  RETURN_IF_ERROR(appender_.Start());
  if (appender_.last_position() != position_at_start_) {
    return {Code::kGap,
            "source " + source_ + " is at position " + std::to_string(appender_.last_position()) +
                ", not at " + std::to_string(position_at_start_),
            "does another agent run under the same name?"};
  }
  const auto has_batches = [&] {
    const std::lock_guard lock(mutex_);
    return given_ < waiting_.size() || stop.stop_requested();
  };
  const auto must_hurry = [this] {
    const std::lock_guard lock(mutex_);
    return hurry_;
  };
  while (!stop.stop_requested()) {
    RETURN_IF_ERROR(GiveWaiting());
    RETURN_IF_ERROR(appender_.WaitUntil(must_hurry, Deadline::After(kGatherFor)));
    RETURN_IF_ERROR(appender_.WaitUntil(has_batches));
  }
  return {};
}

Status LogWriter::GiveWaiting() {
  std::unique_lock lock(mutex_);
  while (given_ < waiting_.size()) {
    Waiting& next = waiting_[given_++];
    const uint64_t position = next.position;
    std::vector<v1::Draft> drafts = std::exchange(next.batch.drafts, {});
    lock.unlock();
    RETURN_IF_ERROR(appender_.Append(position, std::move(drafts)));
    lock.lock();
  }
  hurry_ = false;
  return {};
}

void LogWriter::OnAck(const v1::AppendResponse& response) {
  {
    const std::lock_guard lock(mutex_);
    CHECK(!waiting_.empty() && waiting_.front().position == response.position());
    const Waiting& done = waiting_.front();
    const Marker& marker = done.batch.marker;
    if (marker.last) acknowledged_.boundary = marker;
    if (marker.committed_us != 0) acknowledged_.committed_us = marker.committed_us;
    if (done.batch.canary) ++acknowledged_.canaries;
    acknowledged_.index = response.index();
    ++acknowledged_.batches;
    waiting_bytes_ -= done.bytes;
    waiting_.pop_front();
    --given_;
  }
  wakeup_->Wake();
}

}  // namespace kembar::agent
