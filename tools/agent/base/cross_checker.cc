// SPDX-License-Identifier: Apache-2.0
#include "tools/agent/base/cross_checker.h"

#include <algorithm>
#include <future>
#include <optional>
#include <thread>
#include <utility>

#include "node/service/clock.h"
#include "node/service/log.h"
#include "replicator/health/evidence/reports.h"
#include "replicator/log/record_time.h"
#include "replicator/schema/authors.h"
#include "replicator/schema/other_data.h"
#include "tools/agent/base/file_census.h"
#include "tools/common/client/failure_cause.h"
#include "tools/common/client/ignored.h"
#include "tools/common/client/reader.h"
#include "tools/common/target/confirm_place.h"

namespace kembar::agent {
namespace {

constexpr int64_t kIdleReadEveryMs = 30'000, kCensusRetryMs = 10'000;
constexpr client::Millis kReadingMax{3'000};  // then the reporter goes on with its other work
// A census (the *listing*) does not learn later files without rows. So it is dropped at this age
// unless there is a doubt, and read anew when the check needs it again.
constexpr int64_t kFileCensusLastMs = 86'400'000;

// Runs ReadFileCensus on a thread and a connection of its own, because it may take a minute.
class FileCensusJob {
 public:
  FileCensusJob(const common::AgentConfig& config, uint64_t as_of) : as_of_(as_of) {
    std::packaged_task<Result<FileCensus>(const std::stop_token&)> task(
        [&config, as_of](const std::stop_token& stop) -> Result<FileCensus> {
          LogClient log(config, "agent/" + config.name, kReadingMax);
          RETURN_IF_ERROR(log.Connect());
          Result<FileCensus> known = FileCensus();
          RETURN_IF_ERROR(log.Read([&](history::LogReader* reader, const v1::AsOf&) {
            known = ReadFileCensus(reader, as_of, stop);
            return known.status();
          }));
          return known;
        });
    result_ = task.get_future();
    thread_ = std::jthread(std::move(task));
  }

  uint64_t as_of() const { return as_of_; }
  bool done() const {
    return result_.wait_for(std::chrono::seconds(0)) == std::future_status::ready;
  }
  Result<FileCensus> Take() { return result_.get(); }

 private:
  const uint64_t as_of_;
  std::future<Result<FileCensus>> result_;
  std::jthread thread_;
};

}  // namespace

// One capture of this agent, and what it has seen of the sources of the other kind.
class CrossChecker::Witness {
 public:
  explicit Witness(std::string source) : source_(std::move(source)) {}

  uint64_t read_to() const { return read_to_; }
  // Whether records may have come that its next report must not pass unchecked.
  bool MustRead(const ComponentReport& report) const {
    return work_ != report.work || (check_->state().doubt != SourceDoubt{});
  }
  void NoteRead(const ComponentReport& report) { work_ = report.work; }

  // Goes on where the source's newest report has left off.
  Status Begin(history::LogReader* log) {
    ASSIGN_OR_RETURN(const auto own, log->Get(kNoPackage, kProgressPrefix + source_, {}));
    if (!own) return {Code::kUnavailable, Msg("the log has no report of {} yet", {source_})};
    const CaptureReport report = DecodeCaptureReport(own->payload).value_or(CaptureReport{});
    wrote_ = report.wrote.time_us != 0 ? report.wrote : LastWrite{own->time_us};
    // The record of the first half of a bid that was still unmatched; 0: there was none.
    const uint64_t from = report.doubt.from;
    return BeginAfter(log, from > 1 && from < own->index ? from - 1 : own->index, report.doubt, {});
  }

  // Begins again when the listing is ready, or when the last one is old.
  Status Refresh(history::LogReader* log) {
    const SourceDoubt doubt = check_->state().doubt;
    if (check_->state().known && doubt == SourceDoubt{} &&
        MonoMs() - listed_ms_ > kFileCensusLastMs)
      return BeginAfter(log, read_to_, doubt, {});
    if (!job_ || !job_->done()) return {};
    const std::unique_ptr<FileCensusJob> job = std::move(job_);
    Result<FileCensus> known = job->Take();
    listed_ms_ = MonoMs();
    census_fault_ = known.status();
    return known.ok() ? BeginAfter(log, job->as_of(), doubt, *std::move(known)) : Status::Ok();
  }

  void Take(const v1::Record& record) {
    if (record.index() <= read_to_) return;
    read_to_ = record.index();
    // A file that changes its package is deleted, and put again by the next record.
    if (record.item() == deleted_) deleted_.clear();
    TakeLastDeletion();
    if (!client::IsCountedItem(record) || IsOtherData(record.package(), record.item())) return;
    const Author author = AuthorOf(record.source());
    if (IsDocument(record.item())) {
      if (author == kByDirectory) TakeFile(record);
    } else if (author != kByDatabase || !TakeOfDatabase(record)) {
      if (record.kind() == v1::RECORD_KIND_PUT)
        TakeFact(record.item(), record.payload(), record.source(), RecordTime(record));
    }
  }

  // `reports` are those of this agent's captures. They are newer than the log's.
  CheckedCapture Decide(const common::AgentConfig& config,
                        const std::vector<ComponentReport>& reports) {
    TakeLastDeletion();
    // The earliest recovery point among the other captures, each by its newest report.
    int64_t other_until_us = others_.empty() ? 0 : INT64_MAX;
    for (const auto& [source, other] : others_) {
      const auto here = std::ranges::find(reports, source, &ComponentReport::source);
      const int64_t here_us = here == reports.end() ? 0 : here->captured_us;
      other_until_us = std::min(other_until_us, std::max(other.until_us, here_us));
    }
    if (others_.empty()) check_.emplace(CrossCheck::Start{.witness = side()});
    const SourceDoubt& doubt = check_->Decide(other_until_us, WallUs());
    if (!check_->needs_census()) census_fault_ = {};
    if (check_->needs_census() && !job_ &&
        (census_fault_.ok() || MonoMs() - listed_ms_ > kCensusRetryMs))
      job_ = std::make_unique<FileCensusJob>(config, std::max<uint64_t>(doubt.from, 2) - 1);
    return {wrote_, doubt};
  }

  // What is known while records are unread. A restarted agent must not skip them.
  CheckedCapture Undecided() const {
    CheckedCapture known{wrote_, check_->state().doubt};
    if (known.doubt.from == 0) known.doubt.from = read_to_ + 1;
    return known;
  }
  const Status& census_fault() const { return census_fault_; }

 private:
  struct Other {
    int64_t until_us = 0;
    int64_t wrote_us = 0;
    std::optional<std::string> writer = {};  // the id of its claim
  };

  CrossCheck::Witness side() const {
    return source_.starts_with(kDatabaseSources) ? CrossCheck::Witness::kDatabase
                                                 : CrossCheck::Witness::kDirectory;
  }
  bool IsOther(std::string_view source) const {
    return source.starts_with(side() == CrossCheck::Witness::kDatabase ? kDocumentsSources
                                                                       : kDatabaseSources);
  }

  // Learns the other sources as of this record. After an error, nothing has changed.
  Status BeginAfter(history::LogReader* log, uint64_t index, const SourceDoubt& doubt,
                    std::optional<FileCensus> known) {
    std::map<uint64_t, history::Version> facts;
    for (const char* prefix : {kProgressPrefix, kRetiredPrefix, kWriterPrefix}) {
      const history::ListQuery query{.package = kNoPackage,
                                     .item_prefix = prefix,
                                     .as_of = history::AtIndex(index),
                                     .with_payload = true};
      const Status listed = log->List(query, [&facts](history::Version fact) {
        facts[fact.index] = std::move(fact);
        return Status::Ok();
      });
      if (listed.code() != Code::kCorrupt) RETURN_IF_ERROR(listed);  // the next report tells again
    }
    // This check is a throwaway: TakeFact needs one, but is called only to fill `others_`.
    check_.emplace(CrossCheck::Start{.witness = side()});
    others_.clear();
    for (const auto& [at, fact] : facts) TakeFact(fact.item, fact.payload, "", fact.time_us);
    int64_t other_wrote_us = 0;
    for (const auto& [source, other] : others_)
      other_wrote_us = std::max(other_wrote_us, other.wrote_us);
    check_.emplace(CrossCheck::Start{side(), doubt, other_wrote_us, std::move(known)});
    read_to_ = index;
    first_of_transaction_ = 0;
    marker_.clear();
    deleted_.clear();
    work_.reset();
    return {};
  }

  void TakeFile(const v1::Record& record) {
    if (record.item() == DocumentItem(kCanaryFile)) return;
    if (record.kind() != v1::RECORD_KIND_PUT) {
      deleted_ = record.item();
      return;
    }
    // The node calls a document that cannot be read incomplete.
    const Result<Document> file = DecodeDocument(record.payload());
    if (!file.ok() || file->received_us != 0) return;  // or the log has this content already
    const int64_t logged_us = RecordTime(record);
    const int64_t written_us = std::min(AppearedUs(*file), logged_us);
    const bool copied = file->mtime_ns / 1'000 < written_us - kOtherHalfWithinUs;
    check_->TakeFile(record.item(), record.package(),
                     {record.index(), written_us, logged_us, copied});
    // A stored time that lies far ahead came from a wrong clock.
    const bool newer = written_us > wrote_.time_us || wrote_.time_us > WallUs();
    if (record.source() == source_ && newer) wrote_ = {written_us, true};
  }

  void TakeLastDeletion() {
    if (!deleted_.empty() && side() == CrossCheck::Witness::kDirectory)
      check_->TakeDeletion(deleted_);
    deleted_.clear();
  }

  // False: it is no part of a transaction.
  bool TakeOfDatabase(const v1::Record& record) {
    const std::string& item = record.item();
    const auto refer = std::bind_front(&CrossCheck::TakeReference, &*check_);
    if (item.starts_with(kTransactionPrefix)) {
      TakeMarker(record);
    } else if (item.starts_with(kAttachmentPrefix)) {
      if (record.kind() != v1::RECORD_KIND_PUT) return true;
      if (first_of_transaction_ == 0) first_of_transaction_ = record.index();
      VisitReferences(record.payload(), refer);
    } else if (!item.starts_with(kRowPrefix)) {
      return false;
    } else if (!item.starts_with("row/kembar.")) {
      // Kembar's own tables, such as the canary, are no writes of the application.
      if (first_of_transaction_ == 0) first_of_transaction_ = record.index();
      check_->TakeRow(record.package());
      if (record.kind() != v1::RECORD_KIND_PUT) check_->TakeDeletion(item);
      for (const std::string& file : record.documents()) refer(item, file);
    }
    return true;
  }

  // Records between two transactions end with a repetition of the last marker. A copy of tables
  // brings changes whose time nobody knows.
  void TakeMarker(const v1::Record& record) {
    const bool repeated = std::exchange(marker_, record.payload()) == marker_;
    const uint64_t first = std::exchange(first_of_transaction_, 0);
    if (first == 0 || repeated) return check_->TakeCommit(std::nullopt);
    const Result<capture::Marker> marker = capture::DecodeMarker(record.payload());
    const bool streamed = marker.ok() && marker->xid != 0 && marker->committed_us != 0;
    const int64_t logged_us = RecordTime(record);
    const int64_t committed_us = streamed ? std::min(marker->committed_us, logged_us) : logged_us;
    if (record.source() == source_) wrote_ = {committed_us, streamed};
    check_->TakeCommit(streamed ? std::optional(CrossCheck::Event{first, committed_us, logged_us})
                                : std::nullopt);
  }

  void TakeFact(const std::string& item, const std::string& payload, const std::string& author,
                int64_t time_us) {
    if (item.starts_with(kProgressPrefix)) {
      CarriedReports reports = DecodeCarriedReports(item, payload);
      reports[ParseItem(item).key] = DecodeCaptureReport(payload).value_or(CaptureReport{});
      for (const auto& [source, report] : reports) {
        if (!IsOther(source)) continue;
        if (report.wrote.seen) check_->TakeWriteOfOther(report.wrote.time_us);
        others_[source].until_us = report.until_us;
        others_[source].wrote_us = report.wrote.time_us != 0 ? report.wrote.time_us : time_us;
      }
    } else if (item.starts_with(kRetiredPrefix)) {
      if (others_.erase(ParseItem(item).key) > 0) check_->TakeReplacement(time_us);
    } else if (const std::string claimed = SourceOfWriterItem(item, WriterItem::kClaim);
               IsOther(claimed)) {
      // The id changes only when a person has moved the source.
      const WriterClaim claim = DecodeWriterClaim(payload);
      if (std::exchange(others_[claimed].writer, claim.id).value_or(claim.id) == claim.id) return;
      claim.plain_move_us != 0 ? check_->TakeConfirmation(read_to_, time_us)
                               : check_->TakeReplacement(time_us);
    } else if (item.starts_with(kWriterPrefix) && AuthorOf(author) == kByPerson) {
      for (const auto& [source, other] : others_) {
        if (item == common::PlaceConfirmedItem(source)) check_->TakeConfirmation(read_to_, time_us);
      }
    }
  }

  const std::string source_;
  std::optional<CrossCheck> check_;
  std::map<std::string, Other> others_;  // those that are not retired
  LastWrite wrote_;
  uint64_t read_to_ = 0;
  uint64_t first_of_transaction_ = 0;  // its first row or attachment; 0: it has none yet
  std::string marker_;
  std::optional<uint64_t> work_;  // ComponentReport::work, when the log was last read to its end
  std::unique_ptr<FileCensusJob> job_;
  int64_t listed_ms_ = 0;
  Status census_fault_;
  std::string deleted_;  // the last record has deleted this file
};

CrossChecker::CrossChecker(const common::AgentConfig& config) : config_(config) {}
CrossChecker::~CrossChecker() = default;

void CrossChecker::Forget() {
  witnesses_.clear();
  end_ = {};
}

// The last record is read once more. If the log has another one there, a failover has cut it off.
Status CrossChecker::ReadToEnd(history::LogReader* log) {
  uint64_t from = end_.index == 0 ? UINT64_MAX : end_.index;
  for (const auto& [source, witness] : witnesses_) from = std::min(from, witness->read_to() + 1);
  auto request = client::RequestFor<v1::ReadRequest>(log->name());
  request.set_from(from);
  request.set_past_damage(true);
  request.set_without_row_payloads(true);
  TailReading reading(&end_);
  const auto take = [&](const v1::ReadResponse& response) {
    return reading.Take(response, [this](const v1::Record& record) {
      for (const auto& [source, witness] : witnesses_) witness->Take(record);
    });
  };
  RETURN_IF_ERROR(client::ReadStream(log->node()->log, &v1::Log::Stub::Read, request, take,
                                     client::Deadline::After(kReadingMax)));
  if (!reading.WasCut()) return {};
  Forget();
  return {Code::kUnavailable, Msg("the end of the log has changed")};
}

Status CrossChecker::Follow(history::LogReader* log, const std::vector<ComponentReport>& reports) {
  bool must_read = read_ms_ == 0 || MonoMs() - read_ms_ >= kIdleReadEveryMs;
  for (const ComponentReport& report : reports) {
    if (report.source.empty()) continue;
    if (!witnesses_.contains(report.source)) {
      auto witness = std::make_unique<Witness>(report.source);
      RETURN_IF_ERROR(witness->Begin(log));
      witnesses_[report.source] = std::move(witness);
    }
    Witness& witness = *witnesses_.at(report.source);
    RETURN_IF_ERROR(witness.Refresh(log));
    must_read = must_read || witness.MustRead(report);
  }
  if (!must_read || witnesses_.empty()) return {};
  read_ms_ = 0;
  RETURN_IF_ERROR(ReadToEnd(log));
  read_ms_ = MonoMs();
  return {};
}

void CrossChecker::Check(LogClient* log, std::vector<ComponentReport>* reports) {
  std::erase_if(witnesses_, [reports](const auto& one) {
    return std::ranges::count(*reports, one.first, &ComponentReport::source) == 0;
  });
  const Status read = log->Read(
      [&](history::LogReader* reader, const v1::AsOf&) { return Follow(reader, *reports); });
  if (!read.ok()) LogDebug("the captures are not compared: {}", read.ToString());
  for (ComponentReport& report : *reports) {
    if (report.source.empty()) continue;
    const auto witness = witnesses_.find(report.source);
    if (read.ok()) {
      witness->second->NoteRead(report);
      report.checked = witness->second->Decide(config_, *reports);
    } else {
      report.captured_us = 0;
      if (witness != witnesses_.end()) report.checked = witness->second->Undecided();
    }
    const Status& fault = read.ok() ? witness->second->census_fault() : read;
    if (fault.ok() || IsRetryable(fault.code())) continue;
    const Msg why =
        Msg("rows and files cannot be compared with each other: {}", {fault.ToString()});
    report.alarms.push_back({.condition = Condition::kCaptureFails,
                             .values = {why.English()},
                             .cause = client::CauseOf(fault)});
  }
}

}  // namespace kembar::agent
