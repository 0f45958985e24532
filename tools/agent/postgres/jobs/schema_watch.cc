// SPDX-License-Identifier: Apache-2.0
// schema_watch.cc — see schema_jobs.h: gives a CatalogWatch its facts, and does what it decides.
#include <algorithm>
#include <utility>

#include "node/service/log.h"
#include "tools/agent/postgres/jobs/schema_jobs.h"

namespace kembar::agent {

bool SchemaJobs::IsAccepted(const std::string& name) const {
  const auto table = stats_.not_captured.find(name);
  if (table == stats_.not_captured.end()) return false;
  const Alarm one{.condition = Condition::kTablesNotCaptured,
                  .subjects = {SubjectOf(name, table->second)}};
  const MutexLock lock(&context_->mutex);
  return IsNote(context_->accepted_tables.Split(one).front());
}

void SchemaJobs::Confirm(int64_t time_us) {
  ListNotCaptured();
  const auto is_accepted = [this](const auto& table) { return IsAccepted(table.first); };
  if (stream_.complete() && stats_.schema_trouble.empty() && !watch_.is_marked() &&
      std::ranges::all_of(stats_.not_captured, is_accepted))
    watch_.NoteConfirmed(time_us);
}

Result<int64_t> SchemaJobs::Watch(int64_t now_us) {
  watch_.NoteTime(now_us);
  ASSIGN_OR_RETURN(const auto stamp, database_.ReadStamp());
  if (watch_.NeedsCheck(stamp)) jobs_.Want(SideJob::kSchema);
  // Only a dump can end the trouble of an earlier one.
  const bool needs_dump = watch_.NeedsDump(stamp, MonoMs()) || !stats_.schema_trouble.empty();
  if ((needs_dump || dump_failures_ > 0) && !HasDump()) jobs_.Want(SideJob::kDump);
  if (watch_.NeedsCheck(stamp) || needs_dump || jobs_.HoldsRecoveryPoint()) {
    ListNotCaptured();
  } else {
    Confirm(now_us);
  }
  return watch_.confirmed_us();
}

// The tables that await their initial sync. One that cannot be captured has an alarm instead.
std::set<TableName> SchemaJobs::Uncopied() const {
  std::set<TableName> tables;
  const auto add = [&](const TableShape& table) {
    if (!state_.copied.contains(IdOf(table)) && !history::IsOwn(table.name) &&
        !IsAccepted(table.name.Display()))
      tables.insert(table.name);
  };
  for (const auto& [name, table] : inventory_.captured) {
    const auto unread = shared_.unread.find(name);
    if (unread == shared_.unread.end() || unread->second.why.code() == Code::kUnavailable ||
        !stats_.schema_trouble.empty())
      add(table.shape);
  }
  for (const TableName& name : inventory_.without_identity) {
    if (AwaitsIdentity(name)) add(inventory_.unidentified.at(name));
  }
  return tables;
}

// A new table without a key that was in use when the agent tried to give it an identity. A
// snapshot inherits the refusal, although the table may have got one since, or another name.
bool SchemaJobs::AwaitsIdentity(const TableName& refused) const {
  const auto table = inventory_.unidentified.find(refused);
  return postgres_.set_replica_identity && inventory_.refused.at(refused) == kNoIdentity &&
         (table == inventory_.unidentified.end() || !state_.copied.contains(IdOf(table->second)));
}

void SchemaJobs::AddMark(const std::optional<std::set<TableName>>& tables) {
  if (!tables) return;
  batches_.Add(PutDraft(capture::UncopiedItem(source_), capture::EncodeUncopied(*tables)));
  harmed_at_ = batches_.open.marker.lsn;
}

bool SchemaJobs::HasConfirmedHiddenCommit() const {
  return watch_.AwaitsCommit() && stream_.confirmed() >= harmed_at_;
}

// With asynchronous commit, the pause lets one probe serve many commits. The server may then send a
// commit just before the catalog shows it, so the probe is repeated. A synchronous commit stays
// hidden until this agent confirms it, so waiting would not help.
Status SchemaJobs::CheckIfFilesDiffer() {
  constexpr std::chrono::milliseconds kPause{50};
  constexpr int kCatalogProbesMax = 5;
  const bool may_wait = batches_.in_transaction && !stats_.slot.synchronous;
  for (int glances = 1;; ++glances) {
    if (may_wait && !client::WaitUnlessStopped(stop_, probed_at_ + kPause)) return stream_.Tick();
    ASSIGN_OR_RETURN(CatalogProbe catalog_probe, TakeCatalogProbe(database_.connection()));
    probed_at_ = Clock::now();
    if (may_wait && glances < kCatalogProbesMax &&
        catalog_probe.hidden.contains(batches_.open.marker.xid))
      continue;
    return watch_.NoteCatalogProbe(std::move(catalog_probe)) ? CompareTables() : Status();
  }
}

// PostgreSQL 10 does not send TRUNCATE, so there an insert may be the first sign of one.
Status SchemaJobs::BeforeChange(bool harms) {
  if (!harms && (database_.StreamsTruncate() || stats_.slot.synchronous)) return {};
  const Marker& commit = batches_.open.marker;
  if (watch_.NeedsCatalogProbe(commit.lsn)) {
    Status checked = CheckIfFilesDiffer();
    if (!checked.ok() && database_.connection()->is_lost()) {
      stream_.Reconnect();
      if (!database_.connection()->is_lost()) checked = CheckIfFilesDiffer();
    }
    RETURN_IF_ERROR(stream_.failure());
    if (!checked.ok()) {
      LogWarning("source={} a table counts as changed: {}", source_, checked.ToString());
      watch_.NoteFailedProbe();
      stream_.capturer.doubts_files = !database_.StreamsTruncate();
    }
  }
  if (harms) AddMark(watch_.NoteHarm(commit.xid));
  return {};
}

}  // namespace kembar::agent
