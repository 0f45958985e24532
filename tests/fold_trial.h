// SPDX-License-Identifier: Apache-2.0
// fold_trial.h — makes a log of any records, and does with it what a node does unasked or for its
// pages. Nothing may end the program, and no fold may stop at a record.
//
// A text has one record on each line: SOURCE, PACKAGE, ITEM and PAYLOAD, with tabs between them. A
// line without a payload is a deletion. tests/fuzz/seeds/folds_fuzz has a record of each kind.
#pragma once

#include <algorithm>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "node/service/clock.h"
#include "node/view/arrivals.h"
#include "node/view/outage.h"
#include "node/view/recovery_points.h"
#include "node/view/refused_writers.h"
#include "node/view/sources.h"
#include "node/view/space.h"
#include "node/view/tender_list.h"
#include "replicator/base/check.h"
#include "replicator/erasure/survey.h"
#include "replicator/health/alarms/verdict.h"
#include "replicator/log/erasure_orders.h"
#include "replicator/proof/gather.h"
#include "replicator/schema/items.h"
#include "tests/memory_store.h"

namespace kembar {

class FoldTrial {
 public:
  static std::vector<Record> RecordsOf(std::string_view text) {
    std::vector<Record> records;
    while (!text.empty()) {
      std::string_view line = Cut(&text, '\n');
      Record& record = records.emplace_back();
      record.source = Cut(&line, '\t');
      record.package = Cut(&line, '\t');
      record.item = Cut(&line, '\t');
      record.payload = line;
      if (line.empty()) record.kind = RecordKind::kDelete;
      if (line.empty() || record.package == kNoPackage || IsDocument(record.item)) continue;
      record.title = "Jalan";
      record.value = "1500.50";
      record.documents = {"document/a.pdf"};
    }
    return records;
  }

  // Leaves out the records that a node would refuse.
  explicit FoldTrial(std::vector<Record> records) {
    for (Fold* fold : Folds()) CHECK(fold->Rewind(log_, {0, merkle::EmptyRoot()}).ok());
    for (Record& record : records) Follow(std::move(record));
    Judge();
    // As after a restart.
    for (Fold* fold : Folds()) CHECK(fold->Rewind(log_, {taken, frontier_.Root()}).ok());
    Judge();
    ReadPackages();
    ReadReports();
  }

  uint64_t taken = 0;
  std::string output;  // the verdicts and the alarms
  std::string errors;  // of the readers that may refuse to answer

 private:
  static std::string_view Cut(std::string_view* text, char end) {
    const std::string_view part = text->substr(0, text->find(end));
    text->remove_prefix(std::min(part.size() + 1, text->size()));
    return part;
  }
  std::vector<Fold*> Folds() { return {&sources_, &writers_}; }
  void Note(const Status& status) { errors += status.ok() ? "" : status.ToString() + "\n"; }

  void Follow(Record record) {
    const Draft draft{.kind = record.kind, .package = record.package, .item = record.item};
    if (!ValidateSource(record.source).ok() || !ValidateDraft(draft).ok()) return;
    record.index = record.position = ++taken;
    record.epoch = 1;
    record.time_us = now_us_;
    auto batch = std::make_shared<FrameBatch>(FrameBatch{
        .first_index = taken, .frames = {EncodeRecord(record)}, .prev_root = frontier_.Root()});
    batch->bytes = batch->frames[0].size();
    LogWrite write;
    write.log = log_;
    frontier_.Append(merkle::HashLeaf(batch->frames[0]), &write.nodes);
    batch->root = frontier_.Root();
    write.batch = batch;
    CHECK(store_.Write(std::span(&write, 1)).ok());
    const std::vector<RecordView> views = *ViewRecords(*batch);
    for (Fold* fold : Folds()) CHECK(fold->Apply(log_, views, {taken, batch->root}).ok());
    const LedgerStep step = StepOf(ledger_.position(), views, batch->root);
    ledger_.Apply(step, step.Chunks());
    erasures_.Take(views[0]);
    if (record.package != kNoPackage) packages_.insert(record.package);
  }

  void Judge() {
    NodeFacts node{.node = "tebo", .wall_us = now_us_, .source_silence_ms = 1'800'000};
    LogFacts& facts = node.logs[log_];
    facts.role = Role::kPrimary;
    facts.state = LogState::kProtected;
    facts.durable_index = facts.commit_index = taken;
    facts.control.config.members = {{"tebo", "tebo:1"}, {"jambi", "jambi:1"}};
    facts.refused_writers = writers_.Of(log_, now_us_);
    CHECK(sources_.Describe(log_, &facts).ok());
    const RecoveryPointFacts known{node.node, now_us_, node.source_silence_ms, ledger_.Documents()};
    CHECK(RecoveryPoints(&store_).Prove(log_, known, &facts).ok());
    const std::vector<Alarm> alarms = NodeAlarms(node);
    const LogVerdict verdict = VerdictOf(node, log_, alarms);
    for (const Language language : {Language::kEnglish, Language::kIndonesian}) {
      output += VerdictSentence(verdict, now_us_, language) + "\n";
      for (const Alarm& alarm : alarms) output += AlarmText(alarm, language) + "\n";
      for (const Alarm& note : NodeNotes(node)) output += AlarmText(note, language) + "\n";
    }
    RecordingHistory recording;
    Note(FindOutages(store_, node, log_, 0, {}, &recording).status());
    Note(ArrivingAfter(store_, log_, taken, facts, now_us_).status());
  }

  void ReadPackages() {
    const LogReadContext context{
        .store = &store_,
        .scope = {
            .log = log_, .as_of = taken, .documents = ledger_.Documents(), .mark_lacks = true}};
    CHECK(ForEachPackage(store_, context.scope, [](const PackageInfo&) { return true; }).ok());
    Note(ReadAccount(context, "tamu").status());
    const Result<PageSettings> settings = ReadPageSettings(context);
    Note(settings.ok() ? ReadTenders(context, *settings, [] { return true; }).status()
                       : settings.status());
    for (const std::string& package : packages_) {
      Note(DocumentsOfPackage(store_, context.scope, package).status());
      Note(proof::Gather(store_, log_, taken, package, true).status());
    }
  }

  void ReadReports() {
    for (const char* prefix : {kAuditPrefix, kDrillPrefix}) {
      Note(ReadPastChecks(store_, log_, taken, prefix, 0).status());
    }
    const Result<TakeoverHistory> takeovers = ReadTakeovers(store_, log_, taken);
    Note(takeovers.status());
    for (const auto& late : takeovers.ok() ? takeovers->Late() : TakeoverHistory().Late())
      output += late.first;
    const LogAsOf log{store_, log_, taken};
    Note(CheckNoIncident(log));
    Note(CheckArchivesHold(log, taken));
    for (const auto& erasure : erasures_.entries()) {
      Note(SurveyErasure(log, erasure.second.order.puts).status());
    }
    SpaceTally space(now_us_, [](std::span<const Digest>) { return std::vector<Digest>(); });
    Note(space.Read(store_, log_, 1, taken));
    for (const SpaceConsumer& taker : space.Lists(3, taken).largest) output += taker.name + "\n";
  }

  const std::string log_ = "tebo";
  const int64_t now_us_ = WallUs();
  MemoryStore store_{"uuid"};
  merkle::Frontier frontier_;
  SourceTracker sources_{&store_, "tebo", ""};
  RefusedWriters writers_{&store_};
  Ledger ledger_;
  ErasureOrders erasures_{std::vector<NoteKey>()};
  std::set<std::string> packages_;
};

}  // namespace kembar
