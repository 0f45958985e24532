// SPDX-License-Identifier: Apache-2.0
#include "tools/office/takeover/journal.h"

#include <algorithm>
#include <filesystem>

#include "node/service/config_file.h"
#include "node/service/files.h"
#include "node/service/language.h"
#include "replicator/base/json.h"
#include "tools/office/rebuild/agenda.h"
#include "tools/restore/plan/remote_account.h"
#include "tools/restore/plan/result_losses.h"

namespace kembar::office {
namespace {

std::string JournalPath(const std::string& config_dir) { return config_dir + "/takeover.state"; }

// The phase that begins when a step and all before it have ended.
constexpr std::pair<const char*, TakeoverPhase> kPhaseAfterStep[] = {
    {kFailoverStep, TakeoverPhase::kRestoring},
    {kDatabaseStep, TakeoverPhase::kRestoring},
    {kFilesStep, TakeoverPhase::kRestoring},
    {kCompareStep, TakeoverPhase::kCompared},
    {kConfigurationStep, TakeoverPhase::kConfigured},
    {kSourcesStep, TakeoverPhase::kMoved},
    {kAgentStep, TakeoverPhase::kFinished}};

// Calls `each` with the name and the variable of every field.
template <class Journal, class Each>
void ForEachJournalField(Journal* j, const Each& each) {
  each("log", j->log);
  each("site", j->site);
  each("as_of", j->as_of);
  each("site_lost", j->site_lost);
  each("index", j->index);
  each("newest", j->newest);
  each("safe_until_us", j->safe_until_us);
  each("database", j->database);
  each("dir", j->dir);
  each("built", j->built);
  each("warm_database", j->warm_database);
  each("warm_dir", j->warm_dir);
  each("writers", j->writers);
  each("remarks", j->remarks);
  each("logins", j->logins);
  each("standbys", j->standbys);
}

// The journal of version 0.2.0 lacks these.
template <class Journal, class Each>
void ForEachOptionalField(Journal* j, const Each& each) {
  each("former_host", j->former_host);
  // That of version 0.3.0 lacks these.
  each("shortfall", j->repairs.shortfall);
  each("repairs", j->repairs.commands);
  // That of version 0.4.0 lacks these.
  each("later_is_suspect", j->later_is_suspect);
  each("aside", j->aside);
  each("at_gate", j->progress.at_gate);
  each("aside_suffix", j->aside_suffix);
  each("from", j->from);
  each("stopped_index", j->stopped_index);
  each("awaited", j->awaited);
  // That of version 0.5.0 lacks these.
  each("rebuilds", j->rebuilds);
  each("owner_dsn", j->owner_dsn);
  // That of version 0.6.0 lacks these.
  each("logins_with_password", j->logins_with_password);
  each("place", j->place);
  each("good_files", j->good_files);
  // That of version 0.9.0 lacks these.
  each("target_us", j->target_us);
  each("defers", j->defers);
  each("from_only_kept", j->from_only_kept);
}

// A journal of version 0.4.0 has sentences, and two flags for the losses that were accepted.
void TakeOlderLosses(const common::Json& json, TakeoverJournal* journal) {
  for (const common::Json& loss : json.value("losses", common::Json::array()))
    journal->remarks.push_back(common::MsgOf(loss));
  const Msg what = Msg("an earlier run has accepted a loss");
  if (json.value("may_lose_rows", false))
    journal->losses.push_back(
        {restore::LossKind::kDamagedRecords, what, {}, {.rows = restore::kUncounted}});
  if (json.value("may_lose_files", false))
    journal->losses.push_back(
        {restore::LossKind::kAbsentContents, what, {}, {.files = restore::kUncounted}});
}

// Up to version 0.5.0, a journal has only a sentence about the first part that was refused.
void TakeRefusedParts(const common::Json& json, TakeoverJournal* journal) {
  for (const common::Json& one : json.value("refused", common::Json::array())) {
    const auto text = [&one](const char* key) { return one.at(key).get<std::string>(); };
    journal->refused.push_back({{text("type"), text("name"), text("sql")},
                                text("reason"),
                                text("sqlstate"),
                                one.at("not_valid").get<bool>()});
  }
  const auto first = json.at("left_out").get<std::string>();
  const size_t blank = first.find(' '), colon = first.find(": ", blank);
  if (json.contains("refused") || colon == std::string::npos) return;
  journal->refused = {{{first.substr(0, blank), first.substr(blank + 1, colon - blank - 1), ""},
                       first.substr(colon + 2),
                       ""}};
  journal->losses.push_back(restore::LossesOfRefused(journal->refused).front());
}

void TakeStepResults(const common::Json& json, CourseProgress* progress) {
  const common::Json& results = json.at("results");
  const auto is_done = [&results](const char* step) {
    return results.value(step, "") == kStepDone;
  };
  progress->has_rows = is_done(kDatabaseStep);
  progress->has_files = is_done(kFilesStep);
  progress->agent_started = is_done(kAgentStep);
  for (const auto& [step, phase] : kPhaseAfterStep) {
    if (!results.contains(step)) break;
    progress->phase = phase;
  }
}

}  // namespace

RecoveryAccount TakeoverJournal::Account() const {
  RecoveryAccount account = restore::AccountWithLosses(recovery, losses);
  if (account.rows_until_us == 0) account.safe_until_us = safe_until_us;
  return account;
}

Result<TakeoverJournal> ReadJournal(const std::string& config_dir) {
  TakeoverJournal journal;
  const std::string path = JournalPath(config_dir);
  if (std::error_code error; !std::filesystem::exists(path, error)) return journal;
  ASSIGN_OR_RETURN(const std::string text, ReadConfigFile(path));
  try {
    const common::Json json = ParseJson<common::Json>(text, kOwnJson);
    ForEachJournalField(&journal,
                        [&json](const char* name, auto& field) { json.at(name).get_to(field); });
    for (const auto& [source, writer] : journal.writers) {
      if (journal.newest && !journal.site_lost)
        journal.awaited.insert(source);  // unless it is said
    }
    ForEachOptionalField(
        &journal, [&json](const char* name, auto& field) { field = json.value(name, field); });
    journal.losses = restore::LossesFrom(json.value("counted_losses", common::Json::array()));
    journal.stopped_at = restore::LossesFrom(json.value("stopped_at", common::Json::array()));
    if (json.contains("recovery"))
      journal.recovery = RecoveryFromJson(nlohmann::json(json.at("recovery")));
    TakeOlderLosses(json, &journal);
    TakeRefusedParts(json, &journal);
    TakeStepResults(json, &journal.progress);
  } catch (const common::Json::exception&) {
    return Status(Code::kCorrupt, Msg("{} cannot be read", {path}),
                  Msg("delete it, and type the command again"));
  }
  return journal;
}

Status WriteJournal(const std::string& config_dir, const TakeoverJournal& journal) {
  if (journal.progress.phase == TakeoverPhase::kUnbegun && !journal.log.empty())
    return WriteJournal(config_dir, {});
  common::Json json;
  const auto add = [&json](const char* name, const auto& field) { json[name] = field; };
  ForEachJournalField(&journal, add);
  ForEachOptionalField(&journal, add);
  json["results"] = StepResults(journal);
  json["counted_losses"] = restore::LossesJson(journal.losses);
  json["stopped_at"] = restore::LossesJson(journal.stopped_at);
  json["recovery"] = RecoveryJson(journal.recovery);
  json["refused"] =
      common::ListOf(journal.refused, [](const restore::RefusedPart& part) -> common::Json {
        return {{"type", part.object.type},  {"name", part.object.name},
                {"sql", part.object.sql},    {"reason", part.reason},
                {"sqlstate", part.sqlstate}, {"not_valid", part.not_valid}};
      });
  json["left_out"] = "";  // 0.9.0 reads no journal without this key
  return WriteFile(JournalPath(config_dir), common::Dump(json) + "\n");
}

std::map<std::string, std::string> StepResults(const TakeoverJournal& journal) {
  const CourseProgress& progress = journal.progress;
  const bool rows = !journal.database.empty(), files = !journal.dir.empty();
  const std::map<std::string, bool> has_work = {{kFailoverStep, true},
                                                {kDatabaseStep, rows},
                                                {kFilesStep, files},
                                                {kAgentStep, progress.agent_started}};
  std::map<std::string, std::string> results;
  for (const auto& [step, phase] : kPhaseAfterStep) {
    if (phase > progress.phase) break;
    results[step] =
        (has_work.contains(step) ? has_work.at(step) : rows || files) ? kStepDone : kStepSkipped;
  }
  if (rows && !progress.has_rows) results.erase(kDatabaseStep);
  if (files && !progress.has_files) results.erase(kFilesStep);
  return results;
}

bool IsCurrent(const TakeoverJournal& journal, const std::map<std::string, WriterItems>& writers) {
  return std::ranges::all_of(journal.writers, [&](const auto& stopped) {
    const auto now = writers.find(stopped.first);
    if (now == writers.end()) return false;
    // The old writer must still be stopped, unless the gate has let it record. A new writer is this
    // takeover's only if agent.toml is written, and it directly follows the run that was stopped.
    const WriterItems& items = now->second;
    if (!IsTaken(journal, stopped.first, items))
      return items.IsStopped() ||
             (journal.progress.at_gate && journal.awaited.contains(stopped.first));
    return journal.progress.phase >= TakeoverPhase::kConfigured && items.claim &&
           items.claim->former.run == stopped.second.second;
  });
}

bool IsTaken(const TakeoverJournal& journal, const std::string& source, const WriterItems& items) {
  return journal.writers.contains(source) && journal.writers.at(source).first != items.id();
}

bool IsTaken(const TakeoverJournal& journal, const std::map<std::string, WriterItems>& writers) {
  return std::ranges::any_of(
      writers, [&journal](const auto& one) { return IsTaken(journal, one.first, one.second); });
}

}  // namespace kembar::office
