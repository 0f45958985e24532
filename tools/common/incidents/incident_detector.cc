// SPDX-License-Identifier: Apache-2.0
#include "tools/common/incidents/incident_detector.h"

#include <algorithm>
#include <cstdlib>
#include <utility>

#include "replicator/base/digest.h"
#include "replicator/base/time.h"
#include "replicator/log/record.h"
#include "replicator/log/record_time.h"
#include "replicator/schema/database_items.h"
#include "replicator/schema/document.h"
#include "replicator/schema/items.h"
#include "replicator/schema/missing_files.h"
#include "replicator/schema/other_data.h"
#include "replicator/schema/writer.h"
#include "tools/common/client/ignored.h"

namespace kembar::incidents {
namespace {

constexpr int64_t kJudgeSecondUs = 1'000'000;
// A job may empty a table in one transaction, and fill it ten seconds later.
constexpr int64_t kRefillUs = 11 * kJudgeSecondUs;
// The files of one loss arrive in several batches.
constexpr int64_t kFilesSettleUs = 2 * kJudgeSecondUs;
// The missing rows may be in a table that the agent has not read yet.
constexpr int64_t kUnreadUs = 60 * kJudgeSecondUs;
// A table that loses rows was last good before the agent saw it change, unless that is long ago.
constexpr int64_t kTableChangedUs = 600 * kJudgeSecondUs;
// An earlier release may have replaced its expiry by an incident within this time.
constexpr int64_t kExpiryWatchedUs = 3'600 * kJudgeSecondUs;
constexpr std::string_view kKembarRows = "row/kembar.";

uint32_t ContentNumber(std::string_view digest) {
  uint32_t content = 0;
  for (const char byte : digest.substr(0, 4)) content = content << 8 | static_cast<uint8_t>(byte);
  return content;
}

// Returns "S.T" for a row. A large object counts as one row of a table of its own. Empty: the item
// is neither.
std::string_view TableOfItem(std::string_view item) {
  if (item.starts_with(kLargeObjectPrefix)) return item.ends_with("/0") ? "large objects" : "";
  if (!item.starts_with(kRowPrefix) || item.starts_with(kKembarRows)) return {};
  item.remove_prefix(sizeof kRowPrefix - 1);
  return item.substr(0, item.find('/'));
}

}  // namespace

IncidentDetector::IncidentDetector(std::string source, IncidentRules rules, Start start)
    : source_(std::move(source)),
      rules_(rules),
      files_(source_.starts_with(kDocumentsSources)),
      claim_item_(WriterItemName(source_, WriterItem::kClaim)),
      missing_item_(MissingFilesItem(source_)),
      quiet_until_(start.quiet_until),
      ledger_(files_ ? LossLedger::Of::kFiles : LossLedger::Of::kRows, rules),
      registry_(std::move(start.registry)),
      point_(start.point),
      log_time_us_(start.point.time_us),
      accepts_step_(!start.copied),
      find_destinations_(std::move(start.find_destinations)),
      find_needed_(std::move(start.find_needed)) {
  ledger_.SetAccepted(registry_.routines());
}

std::vector<std::string> IncidentDetector::Prefixes() const {
  if (files_) return {kDocumentPrefix};
  return {kTablePrefix, kRowPrefix, kLargeObjectPrefix};
}

void IncidentDetector::Know(const LoggedVersion& version) {
  const std::string& item = version.item;
  if (version.deleted || IsOtherData(version.package, item)) return;
  if (const std::string_view table = TableOfItem(item); !table.empty()) {
    ledger_.Know({item, version.package, table, ContentNumber(AsBytes(version.sha256))});
  } else if (item.starts_with(kTablePrefix)) {
    TakeTable(item, version.payload, version.index, 0);
  } else if (IsOfficeFile(item)) {
    // The capture raises an alarm when a record cannot be read.
    const Result<Document> document = DecodeDocument(version.payload);
    if (!document.ok() || (!document->source.empty() && document->source != source_)) return;
    newest_file_ns_ = std::max(newest_file_ns_, document->mtime_ns);
    NoteModified(item, *document);
    ledger_.Know({item, version.package, {}, ContentNumber(AsBytes(document->sha256))});
  }
}

void IncidentDetector::Take(const v1::Record& record) {
  if (RecordTime(record) < point_.time_us) SetBack(RecordTime(record));
  log_time_us_ = std::max(log_time_us_, RecordTime(record));
  const bool is_item = client::IsCountedItem(record);
  if (is_item && record.item() == claim_item_) TakeClaim(record);
  if (is_item && files_ && (ledger_.compared() || is_rewinding())) TakeProgress(record);
  if (is_item && record.item().starts_with(kIncidentItems)) {
    TakeOwnItem(record);
  } else if (is_item && record.source() == source_) {
    if (step_began_us_ == 0) step_began_us_ = RecordTime(record);
    files_ ? TakeOfDirectory(record) : TakeOfDatabase(record);
  }
  point_ = {record.index(), RecordTime(record)};
  TakeOrders();
  if (record.batch_end()) claims_ = false;
  if (record.batch_end() && !IsRefilling()) CheckIfDue(Now());
}

// Nothing may keep the time of a clock that was ahead, because it would wait for that time.
void IncidentDetector::SetBack(int64_t time_us) {
  for (int64_t* us : {&log_time_us_, &step_us_, &step_logged_us_, &step_began_us_, &moved_us_}) {
    *us = std::min(*us, time_us);
  }
  lost_us_ = std::min(lost_us_, Now());
  if (much_since_us_) much_since_us_ = std::min(*much_since_us_, Now());
  ledger_.SetBack(time_us);
  registry_.SetBack(time_us);
}

void IncidentDetector::TakeOwnItem(const v1::Record& record) {
  if (record.kind() != v1::RECORD_KIND_PUT || record.package() != kNoPackage) return;
  registry_.Take(record.item(), record.payload(), record.index(), RecordTime(record),
                 record.source());
  if (record.item().starts_with(kRoutinePrefix)) ledger_.SetAccepted(registry_.routines());
  if (const Acceptance acceptance = registry_.AcceptanceOf(source_);
      acceptance.index == record.index()) {
    if (acceptance.left_out) return;  // the ledger has none of these files
    accepts_step_ = true;
    accepted_deletions_ = acceptance.deletions;
    return;
  }
  for (const Incident& incident : registry_.AllAndExpiries(source_)) {
    if (IsFoundByCapture(incident.kind)) continue;
    const auto found = std::ranges::find(
        findings_, incident.id, [](const DetectedIncident& one) { return one.incident.id; });
    if (incident.end && incident.end->index == record.index() && found != findings_.end()) {
      ledger_.Close(found->claim);
      findings_.erase(found);
    } else if (!incident.end && incident.index == record.index()) {
      if (found != findings_.end()) {
        found->incident = incident;
      } else {
        if (unsought_ > 0) ExcuseLosses();  // otherwise the incident claims moved rows too
        const uint32_t claim =
            ledger_.Open({incident.last_good_index, incident.last_good_time_us}, /*logged=*/true);
        findings_.push_back({.incident = incident, .loss = {}, .claim = claim});
        much_since_us_.reset();
      }
      Update();
    }
  }
}

// A plain move is an order that gives the source to a new agent, while nobody has compared its data
// with the log or accepted a loss. So the ledger compares them. But an incident that was open at
// the move has shown a loss already, and has an earlier last good recovery point.
void IncidentDetector::TakeClaim(const v1::Record& record) {
  const WriterClaim claim = DecodeWriterClaim(record.payload());
  claims_ = true;
  if (std::exchange(claim_id_, claim.id) == claim.id) return;  // the writer has started again
  const bool shown =
      std::ranges::any_of(registry_.All(source_), [&claim](const Incident& incident) {
        return SpoilsNewest(incident) &&
               (!incident.end || incident.end->time_us > claim.plain_move_us);
      });
  moved_us_ = RecordTime(record);
  if (claim.plain_move_us == 0 || shown) return ledger_.CompareWith(std::nullopt);
  ledger_.CompareWith(point_);
}

void IncidentDetector::TakeProgress(const v1::Record& record) {
  if (record.item() != kProgressPrefix + source_) return;
  const int64_t time_us = RecordTime(record);
  if (HasCompared(record.payload(), time_us, moved_us_) || time_us - moved_us_ > kDayUs)
    ledger_.CompareWith(std::nullopt);
  if (EndsRewind(record.payload(), time_us, back_.order.time_us)) EndRewind(/*compared=*/true);
}

void IncidentDetector::Expect(std::vector<TakeoverRewind> orders) {
  orders_ = std::move(orders);
  TakeOrders();
}

// From the order of a takeover on, the ledger has the restored folder in the place of the log's. So
// the records that make the log equal to it change nothing, and all others count as usual.
void IncidentDetector::TakeOrders() {
  while (!orders_.empty() && orders_.front().order.index <= point_.index) {
    EndRewind(/*compared=*/false);
    back_ = std::move(orders_.front());
    orders_.erase(orders_.begin());
    back_at_ = 0;
    ledger_.Undo(back_.as_of.index, back_.stopped_at);
    for (const auto& [item, difference] : back_.files) Assume(item, difference.restored);
  }
}

void IncidentDetector::Assume(const std::string& item,
                              const std::optional<TakeoverRewind::File>& file) {
  ledger_.Forget(item);
  if (file) ledger_.Know({item, file->package, {}, ContentNumber(AsBytes(file->sha256))});
}

// The ledger follows the log again. A restored file that the comparison has not found is lost.
void IncidentDetector::EndRewind(bool compared) {
  bool lost = false;
  for (const auto& [item, difference] : std::exchange(back_.files, {})) {
    if (compared && !difference.logged) {
      ledger_.Delete({item, difference.restored->package, {}}, point_);
      lost = true;
    } else {
      Assume(item, difference.logged);
    }
  }
  if (!lost) return;
  back_at_ = point_.index + 1;
  EndStep(log_time_us_, log_time_us_, /*accepted=*/false);
}

void IncidentDetector::TakeTable(const std::string& item, const std::string& payload,
                                 uint64_t index, int64_t time_us) {
  capture::TableRecord record = capture::TableRecord::Of(item, payload, index, time_us);
  if (record.shape) {  // they would only take memory
    record.shape->columns = {};
    record.shape->identity.columns = {};
  }
  if (record.shape) ledger_.SetRoot(record.name.Encoded(), record.shape->root.Encoded());
  tables_.Take(record);
  tables_.Shorten(record.name);
}

std::optional<LogPoint> IncidentDetector::MarkedWithin(const TableName& table, int64_t us) const {
  const capture::TableRecord* const mark = tables_.OpenMark(table);
  if (mark == nullptr || std::abs(log_time_us_ - mark->time_us) >= us) return std::nullopt;
  return LogPoint{mark->index - 1, std::min(mark->time_us, log_time_us_)};
}

// Returns whether the path's previous version, if it has one, was modified over a day ago.
bool IncidentDetector::NoteModified(const std::string& item, const Document& document) {
  const auto before = young_.extract(LossId(item));
  const int64_t modified_us = std::min(document.mtime_ns / 1'000, log_time_us_);
  if (modified_us > log_time_us_ - kDayUs) young_[LossId(item)] = modified_us;
  return before.empty() || before.mapped() <= log_time_us_ - kDayUs;
}

// Asks the log which losses do not count. False: it cannot be read just now.
bool IncidentDetector::ExcuseLosses() {
  const auto find = [this](const LostRows& rows) { return find_destinations_(rows, point_.index); };
  if (find_destinations_ && !ledger_.KeepFound(find).ok()) return false;
  // Rows may have gone together with their files, and a row may reach the log after its file.
  const auto find_needed = [this](uint64_t before) -> Result<std::unordered_set<uint64_t>> {
    ASSIGN_OR_RETURN(std::unordered_set<uint64_t> needed, find_needed_(before));
    ASSIGN_OR_RETURN(std::unordered_set<uint64_t> now, find_needed_(point_.index));
    needed.merge(now);
    return needed;
  };
  if (find_needed_ && !ledger_.KeepToNeededFiles(find_needed).ok()) return false;
  unsought_ = 0;
  return true;
}

void IncidentDetector::TakeOfDatabase(const v1::Record& record) {
  const std::string& item = record.item();
  if (IsOtherData(record.package(), item)) return;
  if (const std::string_view table = TableOfItem(item); !table.empty()) {
    if (record.kind() == v1::RECORD_KIND_PUT) {
      const uint32_t content = ContentNumber(AsBytes(Sha256({record.payload()})));
      return ledger_.Put({item, record.package(), table, content}, point_);
    }
    // The schema may lose a dropped table before the log loses its rows.
    const TableName name = ParseItem(item).table;
    const std::optional<TableName> renamed = tables_.NewName(name);
    return ledger_.Delete({item, record.package(), table},
                          MarkedWithin(name, kTableChangedUs).value_or(point_),
                          renamed ? renamed->Encoded() : "");
  }
  if (item.starts_with(kTablePrefix))
    return TakeTable(item, record.payload(), record.index(), point_.time_us);
  if (!item.starts_with(kTransactionPrefix)) return;
  const Result<capture::Marker> marker = capture::DecodeMarker(record.payload());
  const bool timed = marker.ok() && marker->committed_us != 0;
  bool accepted = std::exchange(accepts_step_, false);
  // Only a copy (xid 0) shows what a new database lacks. If its stream continues the log, it lacks
  // nothing.
  if (ledger_.compared()) accepted = marker.ok() && marker->xid != 0;
  EndStep(timed ? std::min(marker->committed_us, RecordTime(record)) : RecordTime(record),
          RecordTime(record), accepted);
  // The comparison ends with the new writer's first marker that is not a repetition.
  if (std::exchange(marker_, record.payload()) != record.payload() && !claims_ &&
      ledger_.compared()) {
    ledger_.CompareWith(std::nullopt);
  }
}

void IncidentDetector::TakeOfDirectory(const v1::Record& record) {
  const std::string& item = record.item();
  const bool deletes = record.kind() == v1::RECORD_KIND_DELETE;
  if (deletes) ++step_deletions_;
  if (back_.files.erase(item) > 0) back_at_ = record.index();
  if (item == missing_item_) {
    const bool many = DecodeMissingState(record.payload()) == MissingState::kMany;
    missing_since_ = many ? std::optional(point_) : std::nullopt;
  }
  const LogPoint before = missing_since_.value_or(point_);
  if (IsOfficeFile(item) && deletes) {
    ledger_.Delete({item, record.package(), {}}, before);
  } else if (IsOfficeFile(item)) {
    const Result<Document> document = DecodeDocument(record.payload());
    if (document.ok()) {
      const bool newer = document->mtime_ns > newest_file_ns_;
      if (newer && !ledger_.compared()) newest_file_ns_ = document->mtime_ns;
      ledger_.Put({item,
                   record.package(),
                   {},
                   ContentNumber(AsBytes(document->sha256)),
                   newer,
                   NoteModified(item, *document)},
                  before);
    }
  }
  if (!record.batch_end()) return;
  const uint64_t deletions = std::exchange(step_deletions_, 0);
  const bool accepted = deletions > 0 && deletions <= accepted_deletions_;
  accepted_deletions_ = accepted ? accepted_deletions_ - deletions : 0;
  EndStep(RecordTime(record), RecordTime(record), accepted);
}

// The clocks of the source and of the log may differ, so an announcement counts by either.
void IncidentDetector::EndStep(int64_t source_us, int64_t logged_us, bool accepted) {
  const int64_t began_us = std::exchange(step_began_us_, 0);
  // A marker that only repeats the last one says nothing about the clock of the source.
  if (source_us > step_us_) {
    step_us_ = source_us;
    step_logged_us_ = logged_us;
  }
  CheckIfDue(step_us_);  // a loss that has lasted must not be hidden by this step's new rows
  const bool intended =
      accepted || registry_.Expects(source_, source_us) || registry_.Expects(source_, began_us);
  const uint64_t lost = ledger_.EndStep(step_us_, intended);
  unjudged_ += lost;
  unsought_ += lost;
  if (lost > 0) lost_us_ = Now();
  changed_ = changed_ || lost > 0 || !findings_.empty();
}

void IncidentDetector::Wait(int64_t us) {
  log_time_us_ += us;
  if (!IsRefilling()) CheckIfDue(Now());
}

// A large transaction needs some time to arrive. Its end says whether it was committed in time.
bool IncidentDetector::IsRefilling() const {
  return ledger_.is_gaining() && log_time_us_ - step_began_us_ < kUnreadUs;
}

void IncidentDetector::Conclude() { Check(INT64_MAX); }

// A check reads all steps of a day, so there is a pause after it that grows with their number.
void IncidentDetector::CheckIfDue(int64_t now_us) {
  const int64_t pause_us =
      std::clamp<int64_t>(static_cast<int64_t>(ledger_.steps()) / 1'000, 1, 60) * kJudgeSecondUs;
  const bool paused =
      std::abs(now_us - checked_us_) >= (much_since_us_ ? kJudgeSecondUs : pause_us);
  const bool urgent = unjudged_ >= rules_.min && !much_since_us_;
  if (urgent || (paused && (changed_ || much_since_us_))) Check(now_us);
}

// A mass loss opens an incident only after a grace period, in which a job may refill its tables,
// and after a search for rows that have gone to other tables. Conclude passes INT64_MAX to skip the
// wait.
void IncidentDetector::Check(int64_t now_us) {
  const bool concludes = now_us == INT64_MAX;
  if (!concludes) checked_us_ = now_us;
  changed_ = false;
  unjudged_ = 0;
  std::erase_if(young_, [this](const auto& one) { return one.second <= log_time_us_ - kDayUs; });
  Update();
  const std::optional<Loss> loss = ledger_.Judge();
  if (!loss) return much_since_us_.reset();
  if (!much_since_us_) much_since_us_ = lost_us_;
  // A job may empty one table after the other, and each has its own time to be filled.
  if (!files_) much_since_us_ = std::max(*much_since_us_, loss->began_us);
  const bool unread = std::ranges::any_of(tables_.by_name(), [this](const auto& table) {
    return MarkedWithin(table.first, kUnreadUs).has_value();
  });
  const bool may_refill = !files_ && !loss->by_move;
  if (now_us < *much_since_us_ + (!may_refill ? kFilesSettleUs : unread ? kUnreadUs : kRefillUs))
    return;
  // Records that are read again open no incident, because the log already has those of that time.
  const bool quiet = point_.index < quiet_until_;
  if (unsought_ >= (quiet ? std::max<uint64_t>(rules_.min, 1) : 1)) {
    if (ExcuseLosses()) return Check(now_us);
    if (!concludes) return;
  }
  if (quiet) return;
  Open(*loss);
  changed_ = true;  // an earlier loss may be much by itself
}

void IncidentDetector::Open(const Loss& loss) {
  std::set<std::string> ids;
  for (const Incident& incident : registry_.AllAndExpiries(source_)) ids.insert(incident.id);
  for (const DetectedIncident& finding : findings_) ids.insert(finding.incident.id);
  // No state of the log is good while it has what a takeover has left out.
  const bool mixed = loss.last_good.index > back_.as_of.index &&
                     (is_rewinding() || loss.last_good.index < back_at_);
  const LogPoint last_good = mixed ? back_.as_of : loss.last_good;
  uint64_t id = last_good.index + 1;
  while (ids.contains(std::to_string(id))) ++id;
  const IncidentKind kind = files_ ? IncidentKind::kFilesLost : IncidentKind::kRowsLost;
  findings_.push_back({.incident = {.id = std::to_string(id),
                                    .source = source_,
                                    .kind = kind,
                                    .time_us = log_time_us_,
                                    .last_good_index = last_good.index,
                                    .last_good_time_us = last_good.time_us},
                       .loss = {},
                       .claim = ledger_.Open(last_good, /*logged=*/false)});
  much_since_us_.reset();
  Update();
}

void IncidentDetector::Update() {
  for (DetectedIncident& finding : findings_) finding.loss = ledger_.Missing(finding.claim);
  std::erase_if(findings_, [this](const DetectedIncident& one) {
    const Incident& incident = one.incident;
    // An incident that the log does not have yet needs no record to end it.
    const bool is_over = incident.expiry ? log_time_us_ - incident.time_us > kExpiryWatchedUs
                                         : incident.index == 0 && one.loss.back;
    if (is_over) ledger_.Close(one.claim);
    return is_over;
  });
}

}  // namespace kembar::incidents
