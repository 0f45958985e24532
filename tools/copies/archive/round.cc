// SPDX-License-Identifier: Apache-2.0
#include "tools/copies/archive/round.h"

#include <algorithm>

#include "node/service/random.h"
#include "replicator/base/bytes.h"
#include "tools/copies/archive/history_reader.h"
#include "tools/copies/archive/locks.h"

namespace kembar::archive {
namespace {

class RoundRunner {
 public:
  RoundRunner(ObjectStore* store, const ArchiveKey& key, const std::string& log,
              ArchiveSource* source, const RoundOptions& options, ArchiveReport* report)
      : store_(store), key_(key), log_(log), source_(source), options_(options), report_(report) {}

  ArchiveRoundResult Run() {
    // The configuration names another bucket or directory, so what was known of the old one is
    // void.
    if (report_->place != store_->where()) {
      *report_ = {.name = report_->name,
                  .place = store_->where(),
                  .begun_us = report_->place.empty() ? report_->begun_us : began_us_,
                  .overdue_s = report_->overdue_s,
                  .disk = report_->disk,
                  .mount_point = report_->mount_point};
    }
    renewal_ = LockRenewal::Decode(key_, AboutRenewal(), report_->renewal);
    // Damage is looked at again in each round, so its alarm lasts as long as its cause.
    const bool checks = IsSampleDue(report_->sampled_us, began_us_) || !report_->damage.empty();
    Note(Write());
    const bool paused = round_.written.paused;
    if (checks && round_.written.end && !paused) Note(Check());
    const bool finished = round_.failure.ok() && !paused;
    // Only a round that has finished may clear earlier damage.
    if (finished || !round_.damage.ok()) report_->damage = round_.damage.message();
    report_->failure = round_.failure.message();
    report_->renewal = renewal_.Encode(key_, AboutRenewal());
    round_.steps_to_renew = renewal_.waiting();
    if (finished && round_.written.end) report_->written_us = began_us_;
    return std::move(round_);
  }

 private:
  // Keeps the first failure and the first damage.
  void Note(const Status& status) {
    if (round_.failure.ok()) round_.failure = status;
    if (status.code() == Code::kDiverged) NoteDamaged(status);
  }
  void NoteDamaged(const Status& damage) {
    if (round_.damage.ok()) round_.damage = damage;
  }
  // For the checks, whose kCorrupt is a finding and no failure.
  Status Judge(const Status& checked) {
    if (checked.code() != Code::kCorrupt) return checked;
    NoteDamaged(checked);
    return {};
  }

  Status Write() {
    ASSIGN_OR_RETURN(ArchiveReader archive_reader, ArchiveReader::Open(store_, &key_, log_));
    if (options_.past_errors) archive_reader.GoPastErrors();
    const Result<FoundStart> start = FindStart(archive_reader, source_, options_.orders);
    if (!start.ok()) {
      // An archive that cannot go on must still keep what it has.
      Note(start.status());
      report_->locked_until_us = RenewIfDue(&archive_reader, nullptr, report_->locked_until_us);
      return {};
    }
    const FoundStart& found = *start;
    const std::optional<HistoryEnd>& last = found.start.end;
    if (found.most_records < report_->records && HasLocks()) {
      NoteDamaged({Code::kCorrupt,
                   Msg("the bucket had {} {record|records}, and has lost {it|some of them}",
                       {report_->records}),
                   Msg("they are sent again; find out why the server did not keep them")});
    }
    WriteOptions write = options_.write;
    // The earliest end of any older lock. An empty archive has no such limit; 0 makes a renewal
    // due.
    write.locked_until_us = archive_reader.tree().by_id().empty() ? INT64_MAX : 0;
    if (last) write.locked_until_us = last->head.locked_until_us;
    const StepChain kept = last ? archive_reader.tree().ChainTo(last->name) : StepChain();
    write.locked_until_us = RenewIfDue(&archive_reader, &kept, write.locked_until_us);
    write.must_write = found.leaves || round_.renewed || !last;
    if (!found.leaves) write.left_why.clear();
    ASSIGN_OR_RETURN(round_.written, WriteSteps(archive_reader, source_, found.start, write));
    if (!round_.written.end) return {};
    if (renewal_.waiting() == 0) renewal_ = {};  // the newest head tells of it now
    const HistoryEnd& end = *round_.written.end;
    round_.new_records = end.records() - (last ? last->records() : 0);
    report_->records = end.records();
    report_->locked_until_us = end.head.locked_until_us;
    return {};
  }

  // Begins or continues a renewal. Takes and returns the time before which no lock ends. New
  // records must not wait for a renewal that fails, so its error is only noted.
  int64_t RenewIfDue(ArchiveReader* archive_reader, const StepChain* needed,
                     int64_t locked_until_us) {
    const int64_t lock_us = options_.write.lock_us;
    if (LastStep(*archive_reader) == 0) {
      renewal_ = {};
    } else if (IsRenewalDue(std::max(locked_until_us, renewal_.until_us()), lock_us, began_us_)) {
      renewal_ = LockRenewal(began_us_ + lock_us, LastStep(*archive_reader));
    }
    if (renewal_.waiting() > 0) {
      const Status listed = archive_reader->ListPacks();
      Note(listed.ok() ? Renew(*archive_reader, needed, locked_until_us) : listed);
    }
    round_.renewed = renewal_.waiting() == 0 && renewal_.until_us() > locked_until_us;
    return round_.renewed ? renewal_.until_us() : locked_until_us;
  }

  Status Renew(const ArchiveReader& archive_reader, const StepChain* needed,
               int64_t locked_until_us) {
    const bool urgent = IsRenewalUrgent(locked_until_us, options_.write.lock_us, began_us_);
    const int64_t start_us = options_.write.now_us();
    uint64_t turns = 0;
    const LockRenewalResult renewed =
        RenewLocks(archive_reader, needed, &renewal_, [&](const LockRenewalResult& so_far) {
          // A server that fails slowly could take days.
          const bool pauses = options_.write.now_us() - start_us >= options_.renew_for_us &&
                              (!urgent || so_far.failed_steps > 0);
          if (!IsProgressKept(++turns) && !pauses) return true;
          report_->renewal = renewal_.Encode(key_, AboutRenewal());
          // If nothing is kept, the next run would begin again.
          return !(options_.keep && options_.keep(*report_) && pauses);
        });
    round_.left_not_renewed = renewed.failed_left;
    return renewed.failure;
  }

  static uint64_t LastStep(const ArchiveReader& archive_reader) {
    const std::vector<StepName> ends = archive_reader.tree().Ends();
    return ends.empty() ? 0 : ends.front().number;
  }
  std::string AboutRenewal() const {
    return log_ + "\n" + store_->where() + "\n" + std::to_string(options_.write.lock_us);
  }

  // It lists the store again, because the steps of this round must be there too.
  Status Check() {
    if (HasLocks()) RETURN_IF_ERROR(Judge(ProveLock(store_, options_.write.now_us())));
    ASSIGN_OR_RETURN(ArchiveReader archive_reader, ArchiveReader::Open(store_, &key_, log_));
    RETURN_IF_ERROR(archive_reader.ListPacks());
    HistoryEnd end = *round_.written.end;
    const StepChain chain = archive_reader.tree().ChainTo(end.name);
    end.first_incomplete = archive_reader.FirstIncomplete(chain);
    const std::vector<StepName> sample =
        ChooseSample(chain.steps, report_->damaged_step, ReadBigEndian64(RandomBytes(8)));
    ASSIGN_OR_RETURN(const ArchiveReadResult read, ReadSample(archive_reader, end, sample));
    NoteDamaged(WithRewriteHint(read.damage, read.damaged_step));
    report_->damaged_step = read.damaged_step;
    round_.sampled_steps = read.steps;
    if (HasLocks()) {
      // A bucket that was copied from another one has lost its locks on the way.
      const int64_t until_us =
          std::min(end.head.locked_until_us, began_us_ + options_.write.lock_us);
      uint64_t failed = 0;
      Status locked = CheckLocks(archive_reader, sample, until_us, &failed);
      // Unless a renewal under way will reach that step, renew all locks now, and check once more.
      if (locked.code() == Code::kCorrupt && !renewal_.Waits(failed)) {
        renewal_ = LockRenewal(std::max(until_us, renewal_.until_us()), LastStep(archive_reader));
        RETURN_IF_ERROR(Renew(archive_reader, &chain, end.head.locked_until_us));
        locked = CheckLocks(archive_reader, sample, until_us, &failed);
      }
      if (locked.code() == Code::kCorrupt && read.damage.ok()) report_->damaged_step = failed;
      RETURN_IF_ERROR(Judge(locked));
    }
    report_->sampled_us = began_us_;
    return {};
  }

  bool HasLocks() const { return options_.write.lock_us != 0; }

  ObjectStore* const store_;
  const ArchiveKey& key_;
  const std::string& log_;
  ArchiveSource* const source_;
  const RoundOptions& options_;
  ArchiveReport* const report_;
  const int64_t began_us_ = options_.write.now_us();
  LockRenewal renewal_;
  ArchiveRoundResult round_;
};

}  // namespace

ArchiveRoundResult RunRound(ObjectStore* store, const ArchiveKey& key, const std::string& log,
                            ArchiveSource* source, const RoundOptions& options,
                            ArchiveReport* report) {
  return RoundRunner(store, key, log, source, options, report).Run();
}

Status WithRewriteHint(const Status& damage, uint64_t step) {
  return damage.WithHint(Msg(
      "while a site has the log, write it again: kembarctl archive run --from-step {}", {step}));
}

}  // namespace kembar::archive
