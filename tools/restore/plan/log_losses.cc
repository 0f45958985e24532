// SPDX-License-Identifier: Apache-2.0
#include "tools/restore/plan/log_losses.h"

#include <algorithm>
#include <functional>

#include "node/service/language.h"
#include "replicator/base/join.h"
#include "replicator/health/conditions/gaps.h"
#include "replicator/health/evidence/exclusions.h"
#include "replicator/log/record.h"
#include "replicator/plan/find_account.h"
#include "replicator/plan/late_files.h"
#include "replicator/schema/incident.h"
#include "replicator/schema/other_data.h"
#include "tools/common/history/boundary_search.h"
#include "tools/common/sql/sql.h"
#include "tools/restore/plan/complete_recovery_point.h"
#include "tools/restore/plan/good_files.h"
#include "tools/restore/plan/suspect_files.h"
#include "tools/restore/plan/unrecorded_sources.h"

namespace kembar::restore {
namespace {

// Whether the alarm means a gap that stays until a person acts. Lag only moves the recovery point.
bool NeedsPerson(const Alarm& alarm) {
  using enum Condition;
  const Condition condition = alarm.condition;
  return BlocksRecording(alarm) || condition == kFilesNotRecorded ||
         condition == kTablesNotCaptured || condition == kSchemaNotCaptured;
}

Loss LossOfAlarm(LossKind kind, Alarm alarm) {
  const std::vector<std::string> names = SubjectNames(alarm.subjects);
  const std::string source = std::exchange(alarm.source, {});
  alarm.since_us = 0;
  return {kind, Msg("at {}, {}", {source, NoteMsg(alarm)}),
          names.empty() ? std::set{source} : std::set(names.begin(), names.end()),
          UncountedOf(source)};
}

// Counts the rows after the record `index`, and the files after `files_index`, which is no later.
Result<LossCost> CountLaterRecords(LogHistory* history, const RestoreScope& scope, uint64_t index,
                                   uint64_t files_index, uint64_t last,
                                   const std::set<uint64_t>& taken) {
  LossCost cost;
  const auto count = [&](const LoggedVersion& one) {
    if (one.index <= (IsDocument(one.item) ? files_index : index) || one.deleted ||
        taken.contains(one.index) || IsOtherData(one.package, one.item))
      return true;
    const ItemName name = ParseItem(one.item);
    const bool is_file = IsDocument(one.item);
    if (is_file ? files::IsOwnFile(name.key) : history::IsOwn(name.table)) return true;
    ++*(is_file ? cost.files : cost.rows);
    cost.AddPackage(one.package);
    return true;
  };
  // A few records are read faster than the names of all rows.
  constexpr uint64_t kFewRecords = 20'000;
  if (!scope.IsPart() && last - files_index <= std::min(kFewRecords, index / 4)) {
    std::map<std::pair<std::string, std::string>, LoggedVersion> newest;
    RETURN_IF_ERROR(history->Records(files_index, last, [&](const LoggedVersion& one) {
      if (IsDocument(one.item) ? scope.files : scope.rows && one.item.starts_with(kRowPrefix))
        newest[{one.package, one.item}] = {one.package, one.item, one.index, 0, one.deleted};
      return true;
    }));
    for (const auto& one : newest) count(one.second);
    return cost;
  }
  std::set<std::string> packages(scope.packages.begin(), scope.packages.end()), prefixes;
  if (packages.empty()) packages.emplace();
  for (const TableName& table : scope.tables) prefixes.insert(RowPrefix(table));
  if (scope.rows && prefixes.empty()) prefixes.insert(kRowPrefix);
  if (scope.files) prefixes.insert(kDocumentPrefix);
  for (const std::string& package : packages) {
    for (const std::string& prefix : prefixes) {
      RETURN_IF_ERROR(history->Versions(
          {.package = package, .prefix = prefix, .as_of = kNewestRecord, .living = true}, count));
    }
  }
  return cost;
}

// The log cannot count the work that it has not got.
Result<LossCost> WithUnrecorded(history::LogReader* history, const RestoreScope& scope,
                                uint64_t last, LossCost cost) {
  ASSIGN_OR_RETURN(const std::set<std::string> sources, FindUnrecordedSources(history, last));
  for (const std::string& source : sources) {
    if (scope.files && source.starts_with(kDocumentsSources)) cost.files = kUncounted;
    if (scope.rows && source.starts_with(kDatabaseSources) &&
        (scope.source.empty() || scope.source == source))
      cost.rows = kUncounted;
  }
  return cost;
}

// The steps run in a fixed order, because later ones read what earlier ones have found.
// FindInitialSyncs sets `captures_` and the unfinished sources. FindGaps sets the tables that
// FindMigration must not report again. ProveRecoveryPoint sets `late_` for FindRepairs.
//
// Damage in the log must not prevent a restore. A step that meets it is given up, and the plan gets
// the loss kNotKnown instead.
class LossFinder {
 public:
  LossFinder(history::LogReader* history, const PlanRequest& request, RestorePlan* plan)
      : history_(history),
        request_(request),
        scope_(request.scope),
        plan_(plan),
        found_(plan->files.found) {}

  Status Run() {
    for (const auto step :
         {&LossFinder::FindInitialSyncs, &LossFinder::LeaveToInitialSync, &LossFinder::FindGaps,
          &LossFinder::FindExcluded, &LossFinder::FindMigration, &LossFinder::FindKeptRows,
          &LossFinder::FindLaterWork, &LossFinder::ProveRecoveryPoint, &LossFinder::FindRepairs,
          &LossFinder::FindSuspects}) {
      const Status found = (this->*step)();
      // FindLaterWork only counts what is left out, so none of its errors stops the restore.
      if (found.code() != Code::kCorrupt && step != &LossFinder::FindLaterWork)
        RETURN_IF_ERROR(found);
      if (!found.ok() && unknown_.empty()) unknown_ = found.what();
    }
    AddFiles();
    for (Loss& loss : LossesOfGoodFiles(found_.good, scope_.rows)) Add(std::move(loss));
    AddDoubtedSources();
    // A capture that has not begun has left no trace.
    if (scope_.to_run && !plan_->database && !plan_->files.sources.empty())
      plan_->notes.push_back(Msg("The log holds no database, so only files are restored."));
    if (!unknown_.empty())
      Add({LossKind::kNotKnown,
           Msg("it is not known what else is lost: {}", {unknown_}),
           {},
           {kUncounted, kUncounted}});
    std::ranges::stable_sort(plan_->losses, {}, &Loss::kind);
    return {};
  }

 private:
  void Add(Loss loss) { plan_->losses.push_back(std::move(loss)); }
  uint64_t last() const { return std::max(request_.last, plan_->index); }
  uint64_t FilesIndex() const { return std::min(plan_->index, plan_->transit.arrived); }
  bool IsEarlier() const { return request_.as_of.has_index(); }

  // Whether the restore has data of this source. `request_.sources` maps each one to "is retired".
  bool Concerns(const std::string& source) const {
    if (scope_.rows && plan_->database && source == plan_->database->source()) return true;
    if (request_.sources.contains(source) && request_.sources.at(source)) return false;
    return source.starts_with(kDatabaseSources) ? scope_.rows && scope_.source.empty()
                                                : scope_.files;
  }

  // Calls `each` with the source and the payload of each item of this kind.
  Status ForEachSource(
      const std::string& prefix,
      const std::function<void(const std::string&, const std::string&)>& each) const {
    const HistoryQuery query{.package = kNoPackage,
                             .prefix = prefix,
                             .as_of = plan_->index,
                             .with_payload = true,
                             .strict = true};
    return history_->Versions(query, [&](const LoggedVersion& one) {
      const std::string source = one.item.substr(prefix.size());
      if (!one.deleted && Concerns(source)) each(source, one.payload);
      return true;
    });
  }

  void AddDoubtedSources() {
    for (const std::string& source : request_.doubted) {
      if (!Concerns(source)) continue;
      Add({LossKind::kSourceInDoubt,
           Msg("SPSE seems to have left {}, so the log lacks what it has written elsewhere after "
               "{}",
               {source, TimestampMsg(request_.safe_until_us)}),
           {source},
           UncountedOf(source),
           Msg("if SPSE's server still runs, first record the place that SPSE uses now: kembarctl "
               "protect --spse-is-here")});
    }
  }

  Status FindInitialSyncs() {
    ASSIGN_OR_RETURN(captures_, FindCapturesAsOf(history_, plan_->index, last()));
    std::vector<std::string>& unfinished = plan_->shortfall.unfinished = captures_.unfinished;
    for (const auto& [source, retired] : request_.sources) {
      if (!retired && !plan_->database && source.starts_with(kDatabaseSources) &&
          std::ranges::count(unfinished, source) == 0)
        unfinished.push_back(source);
    }
    std::erase_if(unfinished, [this](const std::string& source) { return !Concerns(source); });
    for (const std::string& source : unfinished) {
      const bool no_database = source.starts_with(kDatabaseSources) && !plan_->database;
      Add({LossKind::kInitialSync,
           no_database
               ? Msg("the initial sync of {} was not finished, so the whole database is missing",
                     {source})
               : Msg("the initial sync of {} was not finished", {source}),
           {source},
           UncountedOf(source),
           Msg("wait if the office still runs")});
    }
    return {};
  }

  // A table that an unfinished initial sync has not read is a part of that loss. It looks like the
  // new table of a migration, but any lock may have kept the agent from it.
  Status LeaveToInitialSync() {
    if (!plan_->database) return {};
    DatabaseCopy& copy = *plan_->database;
    ColumnsByTable& values = copy.unknowns.values;
    if (values.empty() || std::ranges::count(plan_->shortfall.unfinished, copy.source()) == 0)
      return {};
    ASSIGN_OR_RETURN(
        const capture::SchemaHistory history,
        history::ReadSchemaHistory(history_, history::AtIndex(copy.captured.boundary.index)));
    for (const auto& [name, shape] : copy.captured.tables) {
      if (history.LastCopy(name) == nullptr && history.LastCopyOf(IdOf(shape)) == nullptr)
        values[name].erase("");  // the empty column name stands for whole rows
    }
    std::erase_if(values, [](const auto& table) { return table.second.empty(); });
    return {};
  }

  // The agent also names the tables that only await their copy. Those are kAwaitsCopy.
  bool OnlyAwaitsCopy(const std::string& subject) const {
    return plan_->database &&
           std::ranges::any_of(plan_->database->captured.incomplete, [&](const TableName& table) {
             return subject == MarkedSubject(table.Display(), kLackedHere);
           });
  }

  Status FindGaps() {
    std::vector<Alarm> gaps;
    RETURN_IF_ERROR(ForEachSource(kTroublePrefix, [&](const auto& source, const auto& payload) {
      for (Alarm& alarm : DecodeTrouble(payload, source)) {
        if (NeedsPerson(alarm)) gaps.push_back(std::move(alarm));
      }
    }));
    if (gaps.empty()) return {};
    ASSIGN_OR_RETURN(const AcceptedGaps accepted,
                     ReadAcceptedGaps(history_, Condition::kTablesNotCaptured, last()));
    for (const Alarm& gap : gaps) {
      for (Alarm& part : accepted.Split(gap)) {
        if (std::erase_if(part.subjects, std::bind_front(&LossFinder::OnlyAwaitsCopy, this)) > 0 &&
            part.subjects.empty())
          continue;
        Add(LossOfAlarm(IsNote(part) ? LossKind::kAcceptedGap : LossKind::kGap, part));
        for (const std::string& name : plan_->losses.back().subjects) {
          gap_tables_.insert(name);
          if (IsNote(part)) accepted_tables_.insert(name);
        }
      }
    }
    return {};
  }

  Status FindExcluded() {
    return ForEachSource(kOfficePrefix, [this](const auto& source, const auto& payload) {
      if (const auto note = ExclusionNote(payload, source))
        Add(LossOfAlarm(LossKind::kExcluded, *note));
    });
  }

  // Gives the loss of this kind an alternative: a recovery point without it, and what that costs.
  Status OfferCompleteRecoveryPoint(LossKind kind, RequiredCompleteness need,
                                    const std::set<std::string>& gaps) {
    const auto loss = std::ranges::find(plan_->losses, kind, &Loss::kind);
    if (loss == plan_->losses.end() || scope_.IsPart()) return {};
    ASSIGN_OR_RETURN(auto whole, FindCompleteRecoveryPoint(history_, *plan_->database, need, gaps));
    if (!whole) return {};
    if (!costs_.contains(whole->as_of)) {
      ASSIGN_OR_RETURN(costs_[whole->as_of],
                       CostOfGoingBack(history_, scope_, whole->as_of, last()));
    }
    whole->cost = costs_.at(whole->as_of);
    loss->instead = std::move(whole);
    return {};
  }

  // A reloaded or renamed table awaits its copy at the last record that has its former rows. True:
  // that copy came next, and found no new row in the wanted packages, or outside all packages.
  Result<bool> CopyFoundNothingNew(const history::CapturedDatabase& then,
                                   const capture::SchemaHistory& schema,
                                   const TableName& table) const {
    const uint64_t index = then.boundary.index;
    const capture::TableShape* const mark = schema.ShapeAt(table, index);
    if (mark == nullptr || mark->gap || mark->identity.missed) return false;
    const capture::TableRecord* const end = schema.NextEnd(table, index);
    const capture::TableRecord* const copy = schema.LastCopy(table, index);
    const bool is_known = copy != nullptr || schema.NamesOf(IdOf(*mark)).size() > 1;
    if (end == nullptr || (!end->shape && !is_known)) return false;
    ASSIGN_OR_RETURN(const auto begun, history::BoundaryUpTo(history_, end->index));
    // The catalog may show a TRUNCATE before the stream brings it. Other transactions may come
    // before the copy if the stream has had all changes of this table.
    const bool is_streamed = copy != nullptr && end->shape &&
                             capture::IsOneTable(*copy->shape, *end->shape) &&
                             copy->shape->identity.published == end->shape->identity.published;
    if (begun.index != index && !is_streamed) return false;
    // Collect the hashes of the rows that the copy wrote, and strike out those that the log had.
    std::vector<std::string> packages = scope_.packages;
    packages.emplace_back(kNoPackage);
    std::set<Digest> found;
    const auto add = [&](const history::Version& row) {
      if (row.index > index) found.insert(row.sha256);
      return Status();
    };
    const auto erase = [&found](const history::Version& row) {
      found.erase(row.sha256);
      return Status();
    };
    for (const std::string& package : packages) {
      const history::ListQuery query{package, RowPrefix(table), history::AtIndex(end->index)};
      RETURN_IF_ERROR(history_->List(query, add));
    }
    packages.emplace_back();  // all packages take longest
    for (const std::string& package : packages) {
      for (const TableName& name : then.incomplete) {
        if (found.empty()) return true;
        const history::ListQuery query{package, RowPrefix(name), history::AtIndex(index),
                                       history::kAllVersions};
        RETURN_IF_ERROR(history_->List(query, erase));
      }
    }
    return found.empty();
  }

  Status FindMigration() {
    if (!plan_->database) return {};
    const DatabaseCopy& copy = *plan_->database;
    const Msg wait = Msg("wait if the office still runs");
    std::set<std::string> awaiting, by_name;
    Result<capture::SchemaHistory> schema = capture::SchemaHistory();
    if (!scope_.packages.empty() && !copy.captured.incomplete.empty())
      schema = history::ReadSchemaHistory(history_, history::AtIndex(last()));
    for (const TableName& table : copy.captured.incomplete) {
      if (gap_tables_.contains(table.Display()) ||
          (!scope_.tables.empty() && !scope_.tables.contains(table)))
        continue;
      const Result<bool> is_whole = schema.ok() ? CopyFoundNothingNew(copy.captured, *schema, table)
                                                : Result<bool>(schema.status());
      if (is_whole.status().code() != Code::kCorrupt) RETURN_IF_ERROR(is_whole.status());
      if (!is_whole.ok() || !*is_whole) awaiting.insert(table.Display());
    }
    if (!awaiting.empty()) {
      Add({LossKind::kAwaitsCopy,
           Msg("rows may be missing in {}: the agent had not read these tables completely",
               {sql::CommaList(awaiting, std::identity())}),
           awaiting,
           {.rows = kUncounted},
           wait});
    }
    ColumnsByTable values = copy.unknowns.values;
    std::erase_if(
        values, [this](const auto& one) { return accepted_tables_.contains(one.first.Display()); });
    if (const std::vector<std::string> names = ColumnNames(values); !names.empty()) {
      Add({LossKind::kUnknownValues,
           Msg("SPSE was changing its tables, so these values may be old or empty: {}",
               {Join(names, ", ")}),
           {names.begin(), names.end()},
           copy.unknowns.rows ? CostOfRows(*copy.unknowns.rows) : LossCost{.rows = kUncounted},
           wait});
    }
    for (const TableName& table : copy.migration.by_name) by_name.insert(table.Display());
    if (!by_name.empty()) {
      plan_->notes.push_back(Msg(
          "The columns of {} are matched by name, because the log does not know their identity.",
          {sql::CommaList(by_name, std::identity())}));
    }
    RETURN_IF_ERROR(OfferCompleteRecoveryPoint(LossKind::kUnknownValues,
                                               RequiredCompleteness::kValues, accepted_tables_));
    return OfferCompleteRecoveryPoint(LossKind::kAwaitsCopy, RequiredCompleteness::kTables,
                                      gap_tables_);
  }

  Status FindKeptRows() {
    if (!plan_->database || scope_.IsPart()) return {};
    ASSIGN_OR_RETURN(const IncidentRegistry registry,
                     history::ReadIncidents(history_, history::AtIndex(plan_->index)));
    for (const Incident& one : registry.Open()) {
      if (one.kind != IncidentKind::kRowsVanished || one.held == 0) continue;
      std::vector<std::string> packages = one.examples;
      if (one.packages > packages.size()) packages.emplace_back("…");
      plan_->notes.push_back(
          Msg("The log has kept {} {row|rows} of {} that the database had lost (incident {}). They "
              "come back too. It concerns {} {package|packages} ({}).",
              {one.held, Join(one.tables, ", "), one.id, one.packages,
               packages.empty() ? "-" : Join(packages, ", ")}));
    }
    return {};
  }

  // The records after the recovery point that are restored, because a row leads to them.
  std::set<uint64_t> LaterFilesTaken() const {
    std::set<uint64_t> taken;
    for (const files::PlacedDocument& placed : found_.documents) {
      if (placed.index > FilesIndex()) taken.insert(placed.index);
    }
    return taken;
  }

  Status FindLaterWork() {
    if (!IsEarlier() || (scope_.pick && scope_.packages.empty())) return {};
    ASSIGN_OR_RETURN(LossCost cost, CountLaterRecords(history_, scope_, plan_->index, FilesIndex(),
                                                      last(), LaterFilesTaken()));
    plan_->files.newer = *cost.files;
    ASSIGN_OR_RETURN(cost, WithUnrecorded(history_, scope_, last(), cost));
    if (CostMsg(cost).empty()) return {};
    Add({LossKind::kLaterWork,
         Msg("what was written after record {} is left out", {plan_->index}),
         {},
         std::move(cost)});
    return {};
  }

  // The time of the last transaction, or else that of the newest file. It proves nothing alone.
  int64_t ClaimedRecoveryPoint() const {
    int64_t time_us = 0;
    for (const auto& placed : found_.documents) time_us = std::max(time_us, placed.time_us);
    if (plan_->database) time_us = plan_->database->captured.boundary.time_us;
    return request_.safe_until_us == 0 ? time_us : std::min(request_.safe_until_us, time_us);
  }

  // An earlier record may lack a file, or a migration, from before its own time. So its recovery
  // point is first limited to what the sources had reported by then (`captures_.until_us`). That
  // limit is lifted if the later records show that nothing is lacking.
  Status ProveRecoveryPoint() {
    if (!scope_.IsOffice()) return {};
    const int64_t proven_us = plan_->shortfall.unfinished.empty() ? request_.safe_until_us : 0;
    plan_->safe_until_us = proven_us;
    if (!IsEarlier()) return {};
    const ShortfallScope then{plan_->index, last(), ClaimedRecoveryPoint()};
    plan_->safe_until_us = std::min({proven_us, then.safe_until_us, captures_.until_us});
    ASSIGN_OR_RETURN(late_, FindLateFiles(history_, then));
    bool lacks = late_.possible;
    if (!lacks && plan_->database) {
      ASSIGN_OR_RETURN(lacks, MayLackMigration(history_, plan_->database->source(), then));
    }
    if (!lacks) plan_->safe_until_us = std::min(proven_us, then.safe_until_us);
    return {};
  }

  // The plan has followed all rows to their files. So the node is asked only if one is amiss.
  Result<std::vector<std::string>> PackagesThatLack() const {
    const ReferencedDocuments& amiss = found_.referenced;
    std::vector<std::string> names;
    if (amiss.documents.empty() && amiss.dangling.empty() && amiss.differing.empty() &&
        !request_.lacks_contents)
      return names;
    v1::ListPackagesRequest search;
    search.set_lacking(true);
    for (const uint64_t index :
         std::set{plan_->index, found_.end_before_cut.value_or(plan_->index)}) {
      ASSIGN_OR_RETURN(const auto packages, history_->Packages(history::AtIndex(index), search));
      for (const v1::Package& package : packages) {
        if (package.missing_documents() > 0) names.push_back(package.package());
      }
    }
    // Each of the two states may be whole, and the rows of one not fit the files of the other.
    for (const files::DocumentTrouble& one : amiss.differing) {
      if (found_.end_before_cut && one.package != kNoPackage) names.push_back(one.package);
    }
    return names;
  }

  Status FindRepairs() {
    if (!request_.seeks_repairs) return {};
    const Result<std::vector<std::string>> lacking = PackagesThatLack();
    Shortfall searched =
        lacking.ok()
            ? FindShortfall(history_,
                            {plan_->index, last(), request_.safe_until_us, *lacking,
                             request_.later_is_suspect, /*offers=*/true, found_.contents_to},
                            captures_)
            : Shortfall{.unknown = lacking.status().what()};
    CorrectJudgedFiles(found_, &searched);
    Shortfall& own = plan_->shortfall;
    own.spoiled = std::move(searched.spoiled);
    own.incomplete = std::move(searched.incomplete);
    own.overwritten = std::move(searched.overwritten);
    own.own_names = std::move(searched.own_names);
    if (unknown_.empty()) unknown_ = searched.unknown;
    own.unknown = unknown_;
    const std::set<uint64_t> taken = LaterFilesTaken();
    for (const Spoiled& file : late_.known) {
      if (!request_.later_is_suspect && !taken.contains(file.as_of)) own.spoiled.push_back(file);
    }
    return {};
  }

  Status FindSuspects() { return FindSuspectFiles(history_, request_, &plan_->files); }

  void AddFiles() {
    std::map<std::string, NamedFiles> erased;  // by order
    NamedFiles missing, differing, set_back, outdated, trusted, spoiled;
    for (const ErasedDocument& one : found_.erased) {
      const std::string path = common::JsonPath(one.placed.document.path);
      plan_->shortfall.erased.push_back({one.placed.package, path, one.order});
      erased[one.order].Add(one.placed.package, path, found_.referenced);
    }
    for (const auto* list : {&found_.referenced.dangling, &found_.unreadable}) {
      for (const auto& one : *list)
        missing.Add(one.package, common::JsonPath(one.path), found_.referenced);
    }
    for (const auto& one : found_.referenced.differing)
      differing.Add(one.package, common::JsonPath(one.path), found_.referenced);
    for (const auto& one : found_.referenced.set_back)
      set_back.Add(one.package, common::JsonPath(one.path), found_.referenced);
    for (const auto& one : found_.outdated)
      outdated.Add(one.package, common::JsonPath(one.path), found_.referenced);
    for (const auto& one : found_.trusted)
      trusted.Add(one.package, common::JsonPath(one.path), found_.referenced);
    trusted.cost.files = 0;  // none of them is lost
    if (!trusted.paths.empty())
      Add({LossKind::kPassedOver, TrustedMsg(trusted.paths), trusted.paths, trusted.cost,
           found_.trusted.front().why});
    for (const LackedFiles& one : plan_->shortfall.incomplete) {
      for (const std::string& path : one.files) {
        if (!differing.paths.contains(path)) missing.Add(one.package, path, found_.referenced);
      }
    }
    for (const Spoiled& one : plan_->shortfall.spoiled) {
      if (one.kind == Spoiled::Kind::kUnfit) continue;  // it is among `differing`
      spoiled.cost.AddPackage(one.package);
      for (const std::string& path : one.files) spoiled.Add(one.package, path, {});
      if (one.files.empty()) spoiled.cost.rows = kUncounted;
    }
    const auto add = [this](LossKind kind, const NamedFiles& files, const Msg& what) {
      if (!CostMsg(files.cost).empty()) Add({kind, what, files.paths, files.cost});
    };
    for (const auto& [order, files] : erased) {
      add(LossKind::kErased, files,
          Msg("the sites have erased the contents of {} (order {})",
              {AbbreviatedList(files.paths), order}));
    }
    add(LossKind::kMissingFiles, missing,
        Msg("the log lacks these needed files: {}", {AbbreviatedList(missing.paths)}));
    add(LossKind::kMismatch, differing,
        Msg("these files were emptied, or do not have the size or the hash that their rows state: "
            "{}",
            {AbbreviatedList(differing.paths)}));
    add(LossKind::kPassedOver, set_back,
        Msg("these files come back in an earlier version, because the rows of their last change "
            "have not arrived: {}",
            {AbbreviatedList(set_back.paths)}));
    add(LossKind::kPassedOver, outdated,
        Msg("these files come back in an earlier version, because their newest contents never "
            "arrived: {}",
            {AbbreviatedList(outdated.paths)}));
    add(LossKind::kSpoiled, spoiled, Msg("only one half of some changes may have arrived"));
  }

  history::LogReader* const history_;
  const PlanRequest& request_;
  const RestoreScope& scope_;
  RestorePlan* const plan_;
  const DocumentSnapshot& found_;
  CapturesAsOf captures_;
  LateFiles late_;
  std::set<std::string> gap_tables_, accepted_tables_;
  std::map<uint64_t, LossCost> costs_;  // of going back to these records
  Msg unknown_;                         // why a search has failed
};

}  // namespace

void NamedFiles::Add(const std::string& package, const std::string& path,
                     const ReferencedDocuments& referenced) {
  paths.insert(path);
  cost.files = paths.size();
  cost.AddPackage(package);
  const auto users = referenced.packages.find(IdOfName(DocumentItem(path)));
  if (users == referenced.packages.end()) return;
  for (const std::string& user : users->second) cost.AddPackage(user);
}

LossCost CostOfRows(const CountedRows& counted) {
  LossCost cost{.rows = counted.rows};
  for (const std::string& package : counted.packages) cost.AddPackage(package);
  return cost;
}

Status FindLosses(history::LogReader* history, const PlanRequest& request, RestorePlan* plan) {
  return LossFinder(history, request, plan).Run();
}

Result<LossCost> CostOfGoingBack(history::LogReader* history, const RestoreScope& scope,
                                 uint64_t index, uint64_t last) {
  ASSIGN_OR_RETURN(LossCost cost, CountLaterRecords(history, scope, index, index, last, {}));
  return WithUnrecorded(history, scope, last, std::move(cost));
}

}  // namespace kembar::restore
