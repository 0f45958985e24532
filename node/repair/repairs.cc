// SPDX-License-Identifier: Apache-2.0
#include "node/repair/repairs.h"

#include <algorithm>
#include <chrono>
#include <iomanip>
#include <sstream>

#include "node/service/clock.h"
#include "node/service/log.h"
#include "node/store/rescue.h"
#include "node/store/small_file.h"
#include "replicator/base/msg.h"
#include "replicator/base/utf8.h"
#include "replicator/content/inventory.h"

namespace kembar {
namespace {

constexpr char kDamageFile[] = "/damage";
constexpr std::chrono::milliseconds kRepairTurn{200};
constexpr int64_t kReportAgainMs = 2'000;
constexpr int64_t kDamagedDocumentsMs = 1'000;
// Naming reads the whole index, so it gets only this share of the time.
constexpr int64_t kNamingPauseFactor = 10;
constexpr size_t kSurveyBytes = size_t{4} << 20;
constexpr int64_t kSizesEveryMs = 30'000;
// That is 30,000 packs in a minute, or nearly 2 TB. So a large hub takes longer, and pays no more.
constexpr size_t kPacksInTurn = 100;
constexpr size_t kPacksInTurnAfterDamage = 2'000;

bool HasAll(const IndexRanges& set, const IndexRanges& part) {
  return std::ranges::all_of(
      part.ranges(), [&set](const auto& range) { return set.LastOf(range.first) >= range.second; });
}

}  // namespace

void Repairs::Start() {
  thread_.RunAndWait([this] { Load(); });
  thread_.Run([this] { Turn(); });
}

void Repairs::Stop() {
  stopping_ = true;
  answers_.Stop();
  thread_.Stop();
}

std::array<DatabaseRescue*, 3> Repairs::Databases() const {
  return {&store_->log_files(), &store_->index_files(), &blobs_->files()};
}

Repairs::Log& Repairs::LogOf(const std::string& log) {
  return logs_.try_emplace(log, log, store_).first->second;
}

// ---- The file ----------------------------------------------------------------------------------

// The file has a line with `count_`, and then a line `"LOG" FIRST LAST` for each damaged range.
void Repairs::Load() {
  const Result<std::string> text = LoadSmallFile(options_.dir + kDamageFile);
  saved_ = text.ok() ? *text : "";
  std::istringstream in(saved_);
  uint64_t count = 0;
  in >> count;
  std::string name;
  for (uint64_t first = 0, last = 0; in >> std::quoted(name) >> first >> last;) {
    LogOf(name).repairer.Remember(first, last);
  }
  // The scrub writes its file after this one, so only a directory of version 0.1.0 lacks both.
  const bool was_written =
      LoadSmallFile(options_.dir + kScrubFile).status().code() != Code::kNotFound;
  if (text.status().code() == Code::kCorrupt || (!text.ok() && was_written)) {
    LogError("file_damaged error=\"{}\"", text.status().ToString());
    must_survey_ = true;
    count = 1;
  }
  count_ = count + (store_->TakeReplacedIndex() ? 1 : 0);
  shown_count_ = count;
  for (const std::string& log : engine_->Logs()) {
    gaps_unknown_.insert(log);
    if (ledgers_->FirstUnreadable(log) != 0) LogOf(log).reread = true;
  }
  TakeGapsOfIndex();
  Note(FindDocuments());
  Publish();
  if (!must_survey_) Note(Save());
}

void Repairs::CheckOwnFile() {
  thread_.Run([this] {
    DropFromCache(options_.dir + kDamageFile);
    const Result<std::string> text = LoadSmallFile(options_.dir + kDamageFile);
    if (text.ok() || saved_.empty()) return;
    LogError("file_damaged error=\"{}\"", text.status().ToString());
    saved_.clear();
    ++count_;
  });
}

Status Repairs::CheckFiles() {
  const ReadThrottle unlimited = [this](size_t) { return !stopping_; };
  std::string found;
  for (DatabaseRescue* one : Databases()) {
    std::string cursor;
    do {
      ASSIGN_OR_RETURN(cursor, one->CheckNext(cursor, unlimited));
    } while (!cursor.empty());
    const std::string finding = one->TakeFinding();
    if (found.empty()) found = finding.empty() ? one->trouble() : finding;
  }
  if (found.empty()) return {};
  return {Code::kCorrupt, Msg::Finished(found),
          Msg("the node repairs what it can; see kembarctl status")};
}

Status Repairs::Save() {
  std::ostringstream text;
  text << count_ << '\n';
  for (const auto& [name, log] : logs_) {
    for (const auto& [first, last] : log.repairer.damaged().ranges()) {
      text << std::quoted(name) << ' ' << first << ' ' << last << '\n';
    }
  }
  if (text.str() == saved_) return {};
  RETURN_IF_ERROR(SaveSmallFile(options_.dir + kDamageFile, text.str()));
  saved_ = text.str();
  return {};
}

// The work is tried again at the next turn, and the damage stays an alarm meanwhile.
void Repairs::Note(const Status& status) {
  if (status.ok() || stopping_ || std::exchange(failed_, status.ToString()) == status.ToString()) {
    return;
  }
  LogError("repair_failed error=\"{}\"", failed_);
}

// ---- Finding -----------------------------------------------------------------------------------

// A reconciliation loop: each step starts from what is known now, so one that fails is simply tried
// at the next turn. Damage is published and saved before records are repaired and packages named.
// The *evidence* (the copies of damaged files) is deleted only when nothing is left to repair.
void Repairs::Turn() {
  std::erase_if(logs_, [this](const auto& log) { return !engine_->Holds(log.first); });
  Note(RescueFiles());
  const bool builds = BuildIndex();
  Note(TakeSuspects());
  Note(FindDocuments());
  Publish();
  CheckSizes();
  if (!must_survey_) Note(Save());  // a sound file would keep the next start from surveying
  for (auto& [name, log] : logs_) Note(RepairRecords(name, &log));
  for (auto& [name, log] : logs_) Note(Name(name, &log));
  Publish();
  SendReports();
  std::erase_if(logs_, [](const auto& entry) {
    const Log& log = entry.second;
    return log.repairer.damaged().empty() && log.documents.empty() && !log.reread;
  });
  const bool whole = logs_.empty() && gaps_unknown_.empty() && files().empty();
  if (std::exchange(has_evidence_, !whole) && whole) {
    for (DatabaseRescue* one : Databases()) one->DropEvidence();
  }
  thread_.After(builds ? std::chrono::milliseconds(0) : kRepairTurn, [this] { Turn(); });
}

// Whatever has destroyed one file may have destroyed others. So new damage begins a pass at once,
// and counts as repaired only after that pass, and after the packs that it has found were read.
void Repairs::CheckSizes() {
  const bool continues = sized_to_ != PackId();
  const bool begins = !continues && (MonoMs() >= sizes_at_ms_ || count_before_sizes_ != count_);
  if (begins) {
    sizes_at_ms_ = MonoMs() + kSizesEveryMs;
    count_before_sizes_ = count_;
    for (DatabaseRescue* one : Databases()) Note(one->CheckSizes());
  }
  const size_t most = shown_count_ == count_ ? kPacksInTurn : kPacksInTurnAfterDamage;
  if (begins || continues) blobs_->CheckPackSizes(&sized_to_, most);
  if (sized_to_ == PackId() && !blobs_->doubtful()) shown_count_ = count_before_sizes_;
}

Status Repairs::RescueFiles() {
  store_->log_files().Run();
  store_->index_files().Run();
  const Result<bool> lost_ledgers = blobs_->RescueFiles();
  const uint64_t found = store_->log_files().TakeFound() + store_->index_files().TakeFound() +
                         blobs_->files().TakeFound();
  // The chunks of a damaged file do not count again.
  const uint64_t failed_checks = blobs_->FailedChecks();
  const bool chunks = std::exchange(failed_checks_, failed_checks) != failed_checks;
  count_ += found + (chunks && !blobs_->files().has_lost() ? 1 : 0);
  if (found > 0) has_evidence_ = true;
  if (lost_ledgers.ok() && *lost_ledgers) {
    ledgers_->Doubt();
    for (const std::string& log : engine_->Logs()) options_.reread(log);
  }
  Note(lost_ledgers.status());
  if (found > 0) SendReports();  // what follows may take long
  if (!must_survey_) Note(Save());
  return store_->log_files().has_lost() || must_survey_ ? Survey() : Status();
}

// It pauses after the time of a turn, so that the damage of other logs is repaired meanwhile.
bool Repairs::BuildIndex() {
  for (const std::string& log : engine_->Logs()) {
    if (store_->IndexedTo(log)) gaps_unknown_.insert(log);
  }
  const int64_t until_ms = MonoMs() + kRepairTurn.count();
  const Status built = store_->RebuildIndex([&] { return !stopping_ && MonoMs() < until_ms; });
  TakeGapsOfIndex();
  if (built.code() == Code::kCancelled) return true;
  Note(built);
  return false;
}

void Repairs::TakeGapsOfIndex() {
  std::erase_if(gaps_unknown_, [this](const std::string& log) {
    if (store_->IndexedTo(log)) return false;
    const auto gaps = store_->Unindexed(log);
    Note(gaps.status());
    if (!gaps.ok() || gaps->empty()) return gaps.ok();
    LogOf(log).reread = true;
    for (const auto& [first, last] : *gaps) LogOf(log).repairer.Remember(first, last);
    return true;
  });
}

// A rescue does not know which records were in a block, so all records are read.
Status Repairs::Survey() {
  for (const std::string& name : engine_->Logs()) {
    Log& log = LogOf(name);
    const auto statuses = engine_->ReadStatus(name);
    if (statuses.status().code() == Code::kNotFound) continue;
    RETURN_IF_ERROR(statuses.status());
    const uint64_t last = statuses->at(name).durable_index;
    for (CheckedRecords checked{.next = 1}; checked.next <= last && !checked.ended;) {
      if (stopping_) return {Code::kCancelled, Msg("the node is stopping")};
      ASSIGN_OR_RETURN(checked, log.repairer.Check(checked.next, last, kSurveyBytes));
    }
    log.reread = true;  // the damaged table may have hidden sound records from the folds
  }
  Publish();
  RETURN_IF_ERROR(Save());
  must_survey_ = false;
  return store_->log_files().Surveyed();
}

void Repairs::Suspect(const std::string& log, const IndexRanges& records) {
  thread_.Run([this, log, records] {
    store_->log_files().Run();
    if (store_->log_files().has_lost()) return;  // the survey finds them
    RecordRepairer& repairer = LogOf(log).repairer;
    const IndexRanges before = repairer.damaged();
    for (const auto& [first, last] : records.ranges()) Note(repairer.Check(first, last).status());
    if (!HasAll(before, repairer.damaged())) ++count_;
  });
}

// A gap that came from another node is no fault of this disk.
Status Repairs::TakeSuspects() {
  const auto met = store_->TakeUnreadable();
  if (met.empty()) return {};
  // The reader may have met a damaged table since this turn began.
  if (store_->log_files().Run()) Note(RescueFiles());
  for (const auto& [name, indices] : met) {
    if (!engine_->Holds(name)) continue;
    Log& log = LogOf(name);
    IndexRanges known = log.repairer.damaged();
    for (const uint64_t index : indices) RETURN_IF_ERROR(log.repairer.Suspect(index));
    if (HasAll(known, log.repairer.damaged()) || store_->IndexedTo(name)) continue;
    ASSIGN_OR_RETURN(const auto gaps, store_->Unindexed(name));
    for (const auto& [first, last] : gaps) known.Add(first, last);
    if (!HasAll(known, log.repairer.damaged())) ++count_;
  }
  return {};
}

Status Repairs::FindDocuments() {
  const std::set<blob::ChunkId> chunks = blobs_->Damaged();
  if (!chunks.empty() && MonoMs() < documents_at_ms_) return {};
  std::map<std::string, IndexRanges> documents;
  for (const blob::ChunkId& chunk : chunks) {
    ASSIGN_OR_RETURN(const auto records, blobs_->DocumentsWith(chunk.log, chunk.digest));
    for (const uint64_t index : records) documents[chunk.log].Add(index, index);
  }
  for (auto& [name, log] : logs_) log.documents = {};
  for (auto& [name, records] : documents) LogOf(name).documents = std::move(records);
  if (!chunks.empty()) documents_at_ms_ = MonoMs() + kDamagedDocumentsMs;
  return {};
}

// A package is affected if it has a damaged record, or needs a document of another package that is
// damaged. The first are found in the index, and the second by a pass over all packages.
Status Repairs::Name(const std::string& name, Log* log) {
  const IndexRanges& records = log->repairer.damaged();
  const bool same = records == log->named_records && log->documents == log->named_documents;
  if ((same && !log->rename) || MonoMs() < log->name_at_ms) return {};
  if (store_->IndexedTo(name)) return {};
  const int64_t begun_ms = MonoMs();
  IndexRanges all = records;
  for (const auto& [first, last] : log->documents.ranges()) all.Add(first, last);
  ASSIGN_OR_RETURN(const std::vector<ItemVersion> items, ItemsAmong(*store_, name, all));
  ASSIGN_OR_RETURN(const auto gaps, store_->Unindexed(name));
  std::set<std::string> packages;
  for (const ItemVersion& item : items) packages.insert(item.package);
  const auto is_damaged = [&all](uint64_t record) { return all.Contains(record); };
  const auto add_if_needing = [&](const PackageInfo& package) {
    if (std::ranges::any_of(package.needed.records, is_damaged)) packages.insert(package.package);
    return !stopping_;
  };
  const InventoryScope scope{.log = name, .as_of = engine_->LocalIndex(name)};
  Status needs = all.empty() ? Status() : ForEachPackage(*store_, scope, add_if_needing);
  packages.erase(kNoPackage);
  log->packages = std::move(packages);
  log->unnamed = !records.empty() && (!gaps.empty() || !needs.ok());
  log->rename = false;
  // Other records may concern the same packages. The package counter compares these sets as
  // pointers, so a new one tells it to read them again.
  const auto reported = ledgers_->Documents(name).damaged;
  if (reported != nullptr && records != log->named_records) {
    ledgers_->SetDamaged(name, std::make_shared<const std::set<std::string>>(*reported));
  }
  log->named_records = records;
  log->named_documents = log->documents;
  log->name_at_ms = MonoMs() + kNamingPauseFactor * (MonoMs() - begun_ms);
  return needs;
}

// ---- Repairs -----------------------------------------------------------------------------------

std::vector<std::string> Repairs::PeersOf(const ReplicaStatus& status) const {
  std::vector<std::string> peers;
  const MutexLock lock(&mutex_);
  for (const Member& node : status.control.config.Nodes()) {
    if (connected_.contains(node.name)) peers.push_back(node.name);
  }
  return peers;
}

Status Repairs::RepairRecords(const std::string& name, Log* log) {
  if (!log->repairer.damaged().empty()) {
    ASSIGN_OR_RETURN(const auto statuses, engine_->ReadStatus(name));
    const ReplicaStatus& status = statuses.at(name);
    const uint64_t before = log->repairer.damaged().count();
    ASSIGN_OR_RETURN(const auto ask, log->repairer.Tick(MonoMs(), PeersOf(status)));
    if (log->repairer.damaged().count() < before) log->reread = true;
    if (ask) {
      options_.send(
          ask->peer, name,
          RecordRepairRequest{status.control.log_uuid, ask->first_index, ask->last_index});
    }
  }
  // The index and the folds catch up once after a round, not after each repaired record.
  if (!log->reread || (log->repairer.busy() && !log->repairer.damaged().empty())) return {};
  if (store_->IndexedTo(name)) return {};
  RETURN_IF_ERROR(store_->IndexRepaired(name));
  options_.reread(name);
  log->reread = false;
  log->rename = true;
  return {};
}

void Repairs::OnAnswer(const std::string& peer, const std::string& name,
                       const RecordRepairAnswer& answer) {
  const auto found = logs_.find(name);
  if (found == logs_.end()) return;
  Log& log = found->second;
  if (const std::optional<LogWrite> write = log.repairer.OnAnswer(peer, answer)) {
    const uint64_t first = write->batch->first_index, last = write->batch->last_index();
    const Status repaired = store_->RepairRecords(*write);
    if (repaired.ok()) {
      LogWarning("records_mended log={} first={} last={} peer={}", name, first, last, peer);
    }
    Note(repaired);
    Note(log.repairer.Check(first, last).status());
    log.reread = true;
  }
  Note(RepairRecords(name, &log));
}

// ---- Other nodes -------------------------------------------------------------------------------

void Repairs::PeerConnected(const std::string& peer) {
  {
    const MutexLock lock(&mutex_);
    connected_.insert(peer);
    for (auto& [log, reports] : heard_) reports.erase(peer);  // it says again what still holds
  }
  thread_.Run([this] {
    report_at_ms_ = 0;
    for (auto& [name, log] : logs_) log.repairer.Expedite();
    SendReports();
  });
}

void Repairs::PeerDisconnected(const std::string& peer) {
  const MutexLock lock(&mutex_);
  connected_.erase(peer);
}

void Repairs::Receive(const std::string& peer, const std::string& log, RepairMessage message) {
  if (!engine_->Holds(log)) return;
  if (auto* answer = std::get_if<RecordRepairAnswer>(&message)) {
    const MutexLock lock(&mutex_);
    if (!shown_.contains(log)) return;
    return thread_.Run([this, peer, log, got = std::move(*answer)] { OnAnswer(peer, log, got); });
  }
  const MutexLock lock(&mutex_);
  if (auto* report = std::get_if<DamageReport>(&message)) {
    heard_[log].erase(peer);
    if (report->any()) heard_[log][peer] = std::move(*report);
    return;
  }
  if (!answering_.emplace(log, peer).second) return;  // the peer asks faster than we read
  answers_.Run([this, peer, log, request = std::get<RecordRepairRequest>(std::move(message))] {
    const auto statuses = engine_->ReadStatus(log);
    const std::string uuid = statuses.ok() ? statuses->at(log).control.log_uuid : "";
    RecordRepairAnswer answer = AnswerRecordRepair(*store_, log, uuid, request, kRepairAnswerBytes);
    MutexLock ending(&mutex_);
    answering_.erase({log, peer});
    ending.Unlock();
    options_.send(peer, log, std::move(answer));
  });
}

// A report is repeated, because a new mirror takes none before it holds the log.
void Repairs::SendReports() {
  const bool again = MonoMs() >= report_at_ms_;
  if (again) report_at_ms_ = MonoMs() + kReportAgainMs;
  if (logs_.empty() && reported_.empty() && files().empty()) return;
  for (const std::string& log : engine_->Logs()) {
    const DamageReport report = DamageOf(log).here;
    const DamageReport before = reported_.contains(log) ? reported_.at(log) : DamageReport();
    if (report == before && !(again && report.any())) continue;
    const auto statuses = engine_->ReadStatus(log);
    if (!statuses.ok()) continue;  // the log has just been removed
    for (const std::string& peer : PeersOf(statuses->at(log))) options_.send(peer, log, report);
    reported_.erase(log);
    if (report.any()) reported_[log] = report;
  }
}

// ---- What the node shows -----------------------------------------------------------------------

// A gap that came from another node has the packages that this node names.
DamageReport Repairs::ReportOf(const std::string& name, const Log& log) {
  const IndexRanges& records = log.repairer.damaged();
  DamageReport report{.records = records.count(), .documents = log.documents.count()};
  std::set<std::string> packages = log.packages;
  bool unnamed = log.unnamed;
  MutexLock lock(&mutex_);
  for (const auto& [peer, there] : heard_[name]) {
    if (!unnamed || there.unnamed || there.records != report.records) continue;
    packages.insert(there.packages.begin(), there.packages.end());
    unnamed = false;
  }
  lock.Unlock();
  const bool unknown = !records.empty() && (unnamed || !HasAll(log.named_records, records));
  report.unnamed = unknown || !HasAll(log.named_documents, log.documents) ||
                   packages.size() > kReportedPackagesMax;
  for (const std::string& package : packages) {
    if (report.packages.size() == kReportedPackagesMax) break;
    report.packages.push_back(ReadableText(package));
  }
  if (unknown) packages.insert("");  // any package may be damaged
  const auto before = ledgers_->Documents(name).damaged;
  if (records.empty()) {
    ledgers_->SetDamaged(name, nullptr);
  } else if (before == nullptr || *before != packages) {
    ledgers_->SetDamaged(name, std::make_shared<const std::set<std::string>>(std::move(packages)));
  }
  return report;
}

void Repairs::Publish() {
  std::map<std::string, Shown> shown;
  for (const auto& [name, log] : logs_) {
    const DamageReport report = ReportOf(name, log);
    if (report.any()) shown[name] = {report, log.repairer.damaged()};
  }
  const MutexLock lock(&mutex_);
  for (const auto& [name, now] : shown) {
    if (shown_.contains(name)) continue;
    LogError("data_damaged log={} records={} documents={}", name, now.report.records,
             now.report.documents);
  }
  shown_ = std::move(shown);
}

std::string Repairs::files() const {
  for (const DatabaseRescue* one : Databases()) {
    if (std::string trouble = one->trouble(); !trouble.empty()) return trouble;
  }
  if (store_->log_files().has_lost() || must_survey_)
    return Msg("all records are read, to find out what is lost").English();
  if (blobs_->files().has_lost())
    return Msg("all documents are read, to find out what is lost").English();
  return store_->index_files().has_lost() ? Msg("the index is made again").English() : "";
}

LogDamage Repairs::DamageOf(const std::string& log) const {
  const std::string damaged_files = ReadableText(files());  // first: see Survey
  LogDamage damage;
  const MutexLock lock(&mutex_);
  if (const auto own = shown_.find(log); own != shown_.end()) damage.here = own->second.report;
  if (const auto heard = heard_.find(log); heard != heard_.end()) damage.peers = heard->second;
  damage.here.files = damaged_files;
  return damage;
}

IndexRanges Repairs::LostRecords(const std::string& log) const {
  const MutexLock lock(&mutex_);
  const auto own = shown_.find(log);
  return own == shown_.end() ? IndexRanges() : own->second.records;
}

bool Repairs::IsLost(const std::string& peer, const std::string& log, uint64_t index) const {
  const MutexLock lock(&mutex_);
  const auto own = shown_.find(log);
  return connected_.contains(peer) && own != shown_.end() && own->second.records.Contains(index);
}

}  // namespace kembar
