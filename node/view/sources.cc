// SPDX-License-Identifier: Apache-2.0
#include "node/view/sources.h"

#include <algorithm>
#include <ranges>
#include <set>

#include "node/service/clock.h"
#include "node/view/newest_report.h"
#include "replicator/base/utf8.h"
#include "replicator/health/alarms/incident_alarms.h"
#include "replicator/health/conditions/gaps.h"
#include "replicator/health/evidence/exclusions.h"
#include "replicator/health/evidence/reports.h"
#include "replicator/health/recovery/takeovers.h"
#include "replicator/log/control.h"
#include "replicator/log/items.h"
#include "replicator/log/record_time.h"
#include "replicator/schema/identity.h"
#include "replicator/schema/items.h"
#include "replicator/schema/writer.h"

namespace kembar {
namespace {

// Every status of the node lists all captures and their alarms, so their number is limited. An
// office has two or three captures.
constexpr size_t kCapturesMax = 64;
constexpr size_t kAcknowledgementsMax = 1'000;
constexpr size_t kTroubleBytesMax = size_t{64} << 10;
constexpr size_t kTroubleAlarmsMax = 32;
// For the alarms of all captures of a log together, and again for those of its standbys.
constexpr size_t kAlarmBytesOfLogMax = size_t{128} << 10;
constexpr int64_t kRaisedForMaxMs = 600'000;

// The canary shows a capture of documents that has not reported any progress.
constexpr char kCanaryItem[] = "document/.kembar-canary";
static_assert(std::string_view(kCanaryItem).ends_with(kCanaryFile));

// The items that this fold reads.
constexpr const char* kPrefixes[] = {
    kProgressPrefix, kStandbyPrefix,      kTroublePrefix, kRetiredPrefix,   kIdentityPrefix,
    kDrillPrefix,    kAcknowledgedPrefix, kCanaryItem,    kReadinessPrefix, kIncidentItems,
    kArchivePrefix,  kWriterPrefix,       kOfficePrefix};

// The institution of the person who has appended as `source`. Empty: that is not a person.
std::string InstitutionOfPerson(std::string_view source) {
  if (!source.starts_with(kPersonSource)) return {};
  const Result<Identity> who = ParseIdentity(source.substr(sizeof kPersonSource - 1));
  return who.ok() && who->kind == Identity::Kind::kPerson ? who->institution : "";
}

// A lying primary can forge any number of acknowledgements, so only the newest ones are kept. If a
// real one is dropped, its alarm returns.
template <class Key>
void KeepNewest(std::map<Key, uint64_t>* records, Key key, uint64_t index) {
  (*records)[std::move(key)] = index;
  if (records->size() <= kAcknowledgementsMax) return;
  records->erase(std::ranges::min_element(*records, {}, [](auto& entry) { return entry.second; }));
}

std::string Shortened(std::string_view text, size_t bytes_max = kNameBytesMax) {
  if (text.size() <= bytes_max) return std::string(text);
  return ReadableText(text.substr(0, bytes_max)) + "…";
}

Drill DrillOf(const Record& record) {
  constexpr size_t kDrillBytesMax = size_t{1} << 20, kDrillTroublesMax = 20;
  Drill drill =
      DecodeDrill(std::string_view(record.payload).substr(0, kDrillBytesMax), RecordTime(record));
  drill.site = Shortened(drill.site);
  if (drill.troubles.size() > kDrillTroublesMax) drill.troubles.resize(kDrillTroublesMax);
  for (std::string& trouble : drill.troubles) trouble = Shortened(trouble);
  return drill;
}

// Takes the size of the alarms from `bytes_left`. If they do not fit, only the worst one stays, and
// that without its details.
void FitAlarms(std::vector<Alarm>* alarms, size_t* bytes_left) {
  constexpr size_t kEntryBytes = 16, kAlarmBytes = 256, kShortValueBytes = 100;
  size_t bytes = 0;
  for (const Alarm& alarm : *alarms) {
    bytes += kAlarmBytes + alarm.source.size();
    for (const std::string& value : alarm.values) bytes += kEntryBytes + value.size();
    for (const std::string& subject : alarm.subjects) bytes += kEntryBytes + subject.size();
  }
  if (bytes <= *bytes_left) {
    *bytes_left -= bytes;
    return;
  }
  Alarm worst = WorstFirst(std::move(*alarms)).front();
  for (std::string& value : worst.values) value = Shortened(value, kShortValueBytes);
  worst.subjects = FewSubjects(worst.subjects, 0);
  *alarms = {std::move(worst)};
}

void FitSources(std::vector<SourceSeen>* sources) {
  size_t bytes_left = kAlarmBytesOfLogMax;
  for (SourceSeen& source : *sources) FitAlarms(&source.alarms, &bytes_left);
  for (SourceSeen& source : *sources) FitAlarms(&source.notes, &bytes_left);
}

// The drill that counts at record `as_of`. `drills` has those up to record `known`. The index would
// first write its waiting entries, so this reads the records themselves, and only if they are few.
Result<Drill> CountingDrillAt(const Store& store, const std::string& log, DrillSelector drills,
                              uint64_t known, uint64_t as_of) {
  constexpr uint64_t kUnfollowedRecordsMax = 256;
  if (as_of > known + kUnfollowedRecordsMax) return drills.counting();
  for (uint64_t index = known + 1; index <= as_of; ++index) {
    const Result<Record> record = ReadRecord(store, log, index);
    if (record.status().code() == Code::kCorrupt) continue;  // that is an alarm of its own
    if (record.status().code() == Code::kNotFound) break;    // the log has just been truncated
    RETURN_IF_ERROR(record.status());
    if (record->kind == RecordKind::kPut && record->package == kNoPackage &&
        record->item.starts_with(kDrillPrefix) && !IsIgnored(*record)) {
      drills.Take(DrillOf(*record));
    }
  }
  return drills.counting();
}

// Without the readiness of sites that were removed.
DrillsSeen DrillsOfMembers(DrillsSeen drills, const LogFacts& facts) {
  std::erase_if(drills.unready, [&facts](const auto& site) {
    return facts.control.config.Find(site.first) == nullptr;
  });
  return drills;
}

void TakeReadiness(const Record& record, DrillsSeen* drills) {
  const std::string site = record.item.substr(sizeof kReadinessPrefix - 1);
  drills->unready.erase(site);
  if (record.kind != RecordKind::kPut || drills->unready.size() >= kCapturesMax) return;
  const auto lacks = DecodeReadiness(std::string_view(record.payload).substr(0, kTroubleBytesMax));
  if (!lacks.empty()) drills->unready[site] = Shortened(lacks.front());
}

void TakeExclusions(const Record& record, std::map<std::string, Alarm>* notes) {
  const std::string source = record.item.substr(sizeof kOfficePrefix - 1);
  notes->erase(source);
  if (notes->size() >= kCapturesMax) return;
  if (auto note = ExclusionNote(record.payload, source)) (*notes)[source] = *std::move(note);
}

// The database or folder that the agent has claimed. It is printed in commands, so one that would
// have to be shortened or cleaned is left out.
std::string PlaceOfClaim(const Record& record) {
  const std::string place = DecodeWriterClaim(record.payload).instance.place;
  return place.size() <= kNameBytesMax && ReadableText(place) == place ? place : "";
}

void TakeArchive(const Record& record, std::map<std::string, ArchiveReport>* archives) {
  constexpr size_t kArchivesMax = 16, kReportBytesMax = size_t{8} << 10;
  ArchiveReport report =
      DecodeArchiveReport(std::string_view(record.payload).substr(0, kReportBytesMax));
  report.name = ReadableText(record.item.substr(sizeof kArchivePrefix - 1));
  // A clock that is ahead must not put the alarm off.
  report.begun_us = std::min(report.begun_us, RecordTime(record));
  report.written_us = std::min(report.written_us, RecordTime(record));
  archives->erase(report.name);
  if (record.kind != RecordKind::kPut || report.given_up || archives->size() >= kArchivesMax)
    return;
  (*archives)[report.name] = report;
}

std::vector<Alarm> WorstFew(std::vector<Alarm> alarms) {
  alarms = WorstFirst(std::move(alarms));
  if (alarms.size() > kTroubleAlarmsMax) alarms.resize(kTroubleAlarmsMax);
  return alarms;
}

}  // namespace

std::string OriginalSiteOf(std::string_view first_payload) {
  const Result<ControlState> control = DecodeControl(first_payload);
  return control.ok() ? control->primary : "";
}

// Notes the last takeover, and the data that came too late for it. Late data in a quarantine is
// left out, because a quarantine has a warning of its own.
void SourceTracker::TakeTakeover(const Record& record, Log* state) {
  TakeoverHistory takeover_history;
  takeover_history.Take(record.item, record.payload, RecordTime(record), record.source);
  for (const auto& [item, find] : takeover_history.finds) {
    state->late.erase(item);
    if (find.source != kQuarantineFind && find.Amount() > 0 && state->late.size() < kCapturesMax)
      state->late[item] = {Shortened(find.site), find.Amount(), find.of_clone};
  }
  for (const auto& [number, takeover] : takeover_history.takeovers) {
    if (number >= state->last_takeover.stopped_at) {
      state->last_takeover = {number, Shortened(takeover.site), "", takeover.as_of};
      state->last_takeover.good_files = takeover.good_files;
    }
  }
}

// A directory's report can include ("carry") that of a database. This counts as the database's
// progress only if the same agent has written the database's last own report.
void SourceTracker::TakeCarried(const Record& record, Log* state) {
  for (const auto& [name, report] : DecodeCarriedReports(record.item, record.payload)) {
    const auto known = state->sources.find(name);
    if (known == state->sources.end()) continue;
    Source& source = known->second;
    if (!source.progressed || source.reporter != record.source) continue;
    source.read_ms = MonoMs();
    source.seen.retired = false;
    source.seen.index = record.index;
    source.seen.time_us = RecordTime(record);
  }
}

void SourceTracker::TakeFill(const Record& record, Log* state) {
  if (record.kind != RecordKind::kPut || record.payload.size() > kTroubleBytesMax) return;
  const auto is = [&record](WriterItem what) {
    return SourceOfWriterItem(record.item, what).starts_with(kDocumentsSources);
  };
  if (is(WriterItem::kFill)) state->fill_left.reset();
  if (is(WriterItem::kFill) || is(WriterItem::kMove)) {
    state->of_folder.Add(record.item, record.payload, record.index, RecordTime(record));
  } else if (state->of_folder.OpenFill() != nullptr && record.item.starts_with(kProgressPrefix)) {
    const std::optional<CaptureReport> report = DecodeCaptureReport(record.payload);
    if (report && report->fill) state->fill_left = report->fill;
  }
}

void SourceTracker::TakeStandby(const Record& record, Log* state) {
  if (record.item.starts_with(kRetiredPrefix)) {
    state->standbys.erase(record.item.substr(sizeof kRetiredPrefix - 1));
    return;
  }
  state->standbys.erase(record.item);
  if (record.kind != RecordKind::kPut) return;
  if (state->standbys.size() >= kCapturesMax) {
    const auto last_heard = [](const auto& one) { return one.second.index; };
    state->standbys.erase(std::ranges::min_element(state->standbys, {}, last_heard));
  }
  StandbyHeartbeat heartbeat =
      DecodeStandbyHeartbeat(record.payload.substr(0, kTroubleBytesMax), record.item);
  const PartProof seen{.name = record.item,
                       .time_us = RecordTime(record),
                       .alarms = WorstFew(std::move(heartbeat.alarms))};
  state->standbys[record.item] = {seen, record.index, heartbeat.every_s, MonoMs()};
}

// A standby may miss two reports.
std::vector<PartProof> SourceTracker::StandbysOf(const Log& state) {
  constexpr int64_t kGraceS = 15;
  std::vector<PartProof> standbys;
  size_t bytes_left = kAlarmBytesOfLogMax;
  for (const auto& [name, standby] : state.standbys) {
    const int64_t silent_ms =
        std::max((WallUs() - standby.seen.time_us) / 1'000, MonoMs() - standby.read_ms);
    standbys.emplace_back(standby.seen).fresh =
        silent_ms <= (2 * standby.every_s + kGraceS) * 1'000;
    FitAlarms(&standbys.back().alarms, &bytes_left);
  }
  return standbys;
}

void SourceTracker::RaiseFor(const std::string& log, const std::string& source,
                             std::string_view trouble, int64_t for_ms) {
  Raised now{.until_ms = MonoMs() + std::clamp<int64_t>(for_ms, 0, kRaisedForMaxMs)};
  if (!trouble.empty()) {
    now.alarms = WorstFew(DecodeTrouble(trouble.substr(0, kTroubleBytesMax), source));
  }
  const MutexLock lock(&mutex_);
  // A source that the log does not name is not shown. So nobody can fill the memory.
  const auto known = logs_.find(log);
  if (known == logs_.end() || !known->second.sources.contains(source)) return;
  std::erase_if(raised_[log],
                [&](const auto& one) { return !known->second.sources.contains(one.first); });
  raised_[log][source] = std::move(now);
}

void SourceTracker::TakeAcknowledgement(const Record& record, Log* state) const {
  // The item is "acknowledged/NODE/KEY", where KEY is an Alarm::key.
  const std::string key = record.item.substr(record.item.find('/', sizeof kAcknowledgedPrefix) + 1);
  const std::string institution = InstitutionOfPerson(record.source);
  if (!institution.empty()) KeepNewest(&state->people, {key, record.source}, record.index);
  const bool ours = institution_.empty() || institution == institution_;
  if (!ours || record.item != AcknowledgedItem(node_, key)) return;
  if (!key.starts_with(kAcceptanceKeys)) return KeepNewest(&state->acknowledged, key, record.index);
  // One that cannot be read accepts nothing, so its alarm stays.
  std::optional<GapConsent> acceptance = DecodeGapConsent(record.payload);
  if (!acceptance) return;
  // The certificate says who it was, and not the payload.
  if (!institution.empty()) {
    acceptance->by = record.source.substr(record.source.rfind('/') + 1) + " (" + institution + ")";
  }
  AcceptedGaps gaps = state->accepted ? *state->accepted : AcceptedGaps();
  gaps.Add(*acceptance);
  state->accepted = std::make_shared<const AcceptedGaps>(std::move(gaps));
}

void SourceTracker::Take(const Record& record, Log* state) const {
  if (record.item.starts_with(kIncidentItems)) {
    if (record.kind != RecordKind::kPut) return;
    return state->incidents.Take(record.item, record.payload, record.index, RecordTime(record),
                                 record.source);
  }
  if (record.item.starts_with(kAcknowledgedPrefix)) return TakeAcknowledgement(record, state);
  if (record.item.starts_with(kReadinessPrefix)) return TakeReadiness(record, &state->drills);
  if (record.item.starts_with(kOfficePrefix)) return TakeExclusions(record, &state->excluded);
  if (record.item.starts_with(kTakeoverItems)) return TakeTakeover(record, state);
  if (record.item.starts_with(kArchivePrefix)) return TakeArchive(record, &state->archives);
  if (record.item.starts_with(kStandbyPrefix) ||
      record.item.starts_with(std::string(kRetiredPrefix) + kStandbyPrefix)) {
    return TakeStandby(record, state);
  }
  TakeFill(record, state);
  ItemName name = ParseItem(record.item);
  if (name.kind == ItemKind::kDocument) {
    if (record.item != kCanaryItem || !record.source.starts_with(kDocumentsSources)) return;
    name.key = record.source;
  }
  if (record.item.starts_with(kWriterPrefix)) {  // a capture may stop just after its claim
    name.key = SourceOfWriterItem(record.item, WriterItem::kClaim);
    if (name.key.empty() || record.kind != RecordKind::kPut) return;
  }
  if (name.kind == ItemKind::kDrill) {
    state->drill_history.Take(DrillOf(record));
    state->drills.last = state->drill_history.counting();
    return;
  }
  if (state->sources.size() >= kCapturesMax && !state->sources.contains(name.key)) {
    const auto last_heard = [](const auto& one) { return one.second.seen.index; };
    state->sources.erase(std::ranges::min_element(state->sources, {}, last_heard));
  }
  Source& source = state->sources[name.key];
  SourceSeen& seen = source.seen;
  seen.source = name.key;
  if (record.item.starts_with(kWriterPrefix)) seen.place = PlaceOfClaim(record);
  seen.retired = name.kind == ItemKind::kRetired;
  if (name.kind == ItemKind::kTrouble) {
    seen.alarms.clear();
    if (record.kind == RecordKind::kPut) {
      seen.alarms = WorstFew(DecodeTrouble(record.payload.substr(0, kTroubleBytesMax), name.key));
    }
  }
  const bool is_progress = name.kind == ItemKind::kProgress;
  // Until the first progress report, any record of the source sets its time. Later only reports do.
  if (source.progressed && !is_progress) return;
  source.progressed = is_progress;
  if (is_progress) source.reporter = record.source;
  source.read_ms = MonoMs();
  seen.index = record.index;
  seen.time_us = RecordTime(record);
  // For a capture that never made progress, the silence counts from its first alarm.
  for (const Alarm& alarm : seen.alarms) {
    if (!is_progress && alarm.since_us != 0) seen.time_us = std::min(seen.time_us, alarm.since_us);
  }
  if (is_progress) TakeCarried(record, state);
}

std::vector<SourceSeen> SourceTracker::Of(const std::string& log, StatusTime now) const {
  std::vector<SourceSeen> sources;
  MutexLock lock(&mutex_);
  const auto known = logs_.find(log);
  if (known == logs_.end()) return sources;
  for (const auto& [name, source] : known->second.sources) {
    SourceSeen& seen = sources.emplace_back(source.seen);
    // The primary's clock may be ahead of this one, or may have been.
    seen.silent_ms =
        std::max<int64_t>({(now.wall_us - seen.time_us) / 1'000, now.mono_ms - source.read_ms, 0});
    if (known->second.excluded.contains(name))
      seen.notes.push_back(known->second.excluded.at(name));
    const auto of_log = raised_.find(log);
    if (of_log == raised_.end() || !of_log->second.contains(name)) continue;
    const Raised& raised = of_log->second.at(name);
    if (now.mono_ms >= raised.until_ms) continue;
    for (const Alarm& alarm : raised.alarms) {
      std::erase_if(seen.alarms,
                    [&](const Alarm& old) { return old.condition == alarm.condition; });
      seen.alarms.push_back(alarm);
    }
  }
  FitSources(&sources);
  return sources;
}

std::optional<SourceTracker::Log> SourceTracker::CopyOf(const std::string& log) const {
  const MutexLock lock(&mutex_);
  const auto known = logs_.find(log);
  return known == logs_.end() ? std::nullopt : std::optional(known->second);
}

// It works on a copy, so that nobody waits for the mutex while this reads the disk.
Status SourceTracker::Describe(const std::string& log, LogFacts* facts, StatusTime now) const {
  facts->sources = Of(log, now);
  std::optional<Log> state = CopyOf(log);
  if (!state) {
    // The follower has not come to this log yet. Acknowledged alarms must not return meanwhile.
    ASSIGN_OR_RETURN(state, Read(log, facts->local_index()));
    state->applied.index = facts->local_index();
    // Nor may the log seem to have no captures.
    facts->sources.clear();
    for (const auto& [name, source] : state->sources) {
      facts->sources.emplace_back(source.seen).silent_ms =
          std::max<int64_t>(now.wall_us - source.seen.time_us, 0) / 1'000;
    }
    FitSources(&facts->sources);
  }
  facts->drills = DrillsOfMembers(state->drills, *facts);
  // The page's history reads up to the local index, which the follower may not have reached.
  ASSIGN_OR_RETURN(facts->drills.last, CountingDrillAt(*store_, log, state->drill_history,
                                                       state->applied.index, facts->local_index()));
  facts->proof.standbys = StandbysOf(*state);
  facts->fill = state->of_folder.fill;
  if (state->of_folder.OpenFill() != nullptr)
    facts->fill_left = state->fill_left.value_or(FillProgress{.files = facts->fill->files});
  facts->archives.assign_range(std::views::values(state->archives));
  return AddAcknowledged(log, *state, facts);
}

// An acknowledgement of a loss counts only if it was appended after that loss.
Status SourceTracker::AddAcknowledged(const std::string& log, const Log& state,
                                      LogFacts* facts) const {
  facts->incidents = IncidentAlarms(state.incidents);
  facts->accepted = state.accepted;
  const std::string& taken_to = state.last_takeover.site;
  facts->office = {state.original_site, taken_to.empty() ? state.original_site : taken_to,
                   MayFollowBreakIn(state.last_takeover, state.incidents.All())};
  for (const auto& [item, find] : state.late) {
    // One node warns: that of the site which has the data, or the primary if that site is unknown.
    const bool is_site = facts->control.config.Find(find.site) != nullptr;
    if (node_ != (is_site ? find.site : facts->control.primary)) continue;
    facts->late += find.amount;
    if (find.of_clone) facts->late_in_clones += find.amount;
  }
  for (const auto& [key, index] : state.acknowledged) facts->acknowledged.insert(key);
  for (const EpochEntry& loss : facts->history.LatestLosses()) {
    const std::string key = LossKey(loss.epoch);
    if (state.acknowledged.contains(key) && state.acknowledged.at(key) < loss.first_index) {
      facts->acknowledged.erase(key);
    }
    if (institution_.empty()) continue;
    ASSIGN_OR_RETURN(const Record first, ReadRecord(*store_, log, loss.first_index));
    ASSIGN_OR_RETURN(const ControlState control, DecodeControl(first.payload));
    // The two-person rule: somebody other than the operator who accepted the loss must have
    // approved it beforehand, or acknowledged it afterwards.
    const auto is_second = [&](const auto& entry) {
      const auto& [alarm, person] = entry.first;
      return alarm == key && person != kPersonSource + control.actor &&
             entry.second > loss.first_index;
    };
    if (std::ranges::any_of(state.people, is_second)) continue;
    if (control.approved_by.empty()) facts->losses_by_one_person.insert(loss.epoch);
  }
  return {};
}

Applied SourceTracker::applied(const std::string& log) const {
  MutexLock lock(&mutex_);
  const auto known = logs_.find(log);
  return known == logs_.end() ? Applied() : known->second.applied;
}

Status SourceTracker::Apply(const std::string& log, std::span<const RecordView> records,
                            const Applied& end) {
  MutexLock lock(&mutex_);
  Log& state = logs_[log];
  for (const RecordView& view : records) {
    if (view.index == 0) continue;  // damaged; the next sign of life comes soon
    if (view.index == 1) {
      state.drills.log_begun_us = RecordTime(view);
      state.original_site = OriginalSiteOf(view.payload);
    }
    if (view.item.starts_with(kRowPrefix)) continue;  // most records are rows
    const auto begins = [&view](const char* prefix) { return view.item.starts_with(prefix); };
    if (view.package == kNoPackage && IsItem(view.kind) && std::ranges::any_of(kPrefixes, begins) &&
        !IsIgnored(view)) {
      Take(ToRecord(view), &state);
    }
  }
  state.applied = end;
  return {};
}

Status SourceTracker::Forget(const std::string& log) {
  const MutexLock lock(&mutex_);
  logs_.erase(log);
  raised_.erase(log);
  return {};
}

Status SourceTracker::Rewind(const std::string& log, const Applied& committed) {
  ASSIGN_OR_RETURN(Log state, Read(log, committed.index));
  state.applied = committed;
  MutexLock lock(&mutex_);
  logs_[log] = std::move(state);
  return {};
}

// The newest version of a report says as much as all its versions. But every version of an
// acknowledgement is read, because the newest one may be forged. So is every drill, because the
// newest one may not count.
Result<SourceTracker::Log> SourceTracker::Read(const std::string& log, uint64_t as_of) const {
  std::set<uint64_t> records;
  std::vector<std::string> captures;
  for (const std::string_view prefix : kPrefixes) {
    const ItemRange range{
        .package = kNoPackage, .item_prefix = std::string(prefix), .as_of = as_of, .brief = true};
    RETURN_IF_ERROR(store_->VisitItems(log, range, [&](const ItemVersion& version) {
      records.insert(version.index);
      if (prefix == kProgressPrefix) captures.push_back(version.item.substr(prefix.size()));
      const bool all = prefix == kAcknowledgedPrefix || prefix == kDrillPrefix;
      return all ? Visit::kNext : Visit::kNextItem;
    }));
  }
  for (const std::string& capture : captures) {
    ASSIGN_OR_RETURN(const uint64_t report, NewestReportOf(*store_, log, capture, as_of));
    if (report != 0) records.insert(report);
  }
  Log state;
  // They come in the order of the log, so progress after a retirement ends the retirement.
  for (const uint64_t index : records) {
    const Result<Record> record = ReadRecord(*store_, log, index);
    if (record.status().code() == Code::kCorrupt) continue;  // that is an alarm of its own
    RETURN_IF_ERROR(record.status());
    Take(*record, &state);
  }
  // If the first record is damaged, no alarm reports a missing first drill. `verify` finds it.
  const Result<Record> first = ReadRecord(*store_, log, 1);
  if (as_of > 0 && first.ok()) {
    state.drills.log_begun_us = RecordTime(*first);
    state.original_site = OriginalSiteOf(first->payload);
  }
  return state;
}

}  // namespace kembar
