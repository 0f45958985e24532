// SPDX-License-Identifier: Apache-2.0
#include "tools/takeover/journal.h"

#include <algorithm>
#include <filesystem>

#include "node/service/config_file.h"
#include "node/service/files.h"
#include "node/service/language.h"
#include "replicator/base/json.h"
#include "tools/json/json.h"
#include "tools/takeover/agenda.h"

namespace kembar::admin {
namespace {

std::string JournalPath(const std::string& config_dir) { return config_dir + "/takeover.state"; }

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
  each("results", j->results);
  each("remarks", j->remarks);
  each("logins", j->logins);
  each("standbys", j->standbys);
  each("left_out", j->left_out);
  each("finished", j->finished);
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
  each("at_gate", j->at_gate);
  each("aside_suffix", j->aside_suffix);
  each("from", j->from);
  each("stopped_index", j->stopped_index);
  each("awaited", j->awaited);
}

// A journal of version 0.4.0 has sentences, and two flags for the losses that were accepted.
void TakeOlderLosses(const Json& json, TakeoverJournal* journal) {
  for (const Json& loss : json.value("losses", Json::array()))
    journal->remarks.push_back(MsgOf(loss));
  const Msg what = Msg("an earlier run has accepted a loss");
  if (json.value("may_lose_rows", false))
    journal->losses.push_back({LossKind::kDamagedRecords, what, {}, {.rows = kUncounted}});
  if (json.value("may_lose_files", false))
    journal->losses.push_back({LossKind::kAbsentContents, what, {}, {.files = kUncounted}});
}

}  // namespace

Result<TakeoverJournal> ReadJournal(const std::string& config_dir) {
  TakeoverJournal journal;
  const std::string path = JournalPath(config_dir);
  if (std::error_code error; !std::filesystem::exists(path, error)) return journal;
  ASSIGN_OR_RETURN(const std::string text, ReadConfigFile(path));
  try {
    const Json json = ParseJson<Json>(text, kOwnJson);
    ForEachJournalField(&journal,
                        [&json](const char* name, auto& field) { json.at(name).get_to(field); });
    for (const auto& [source, writer] : journal.writers) {
      if (journal.newest && !journal.site_lost)
        journal.awaited.insert(source);  // unless it is said
    }
    ForEachOptionalField(
        &journal, [&json](const char* name, auto& field) { field = json.value(name, field); });
    journal.losses = LossesFrom(json.value("counted_losses", Json::array()));
    journal.stopped_at = LossesFrom(json.value("stopped_at", Json::array()));
    TakeOlderLosses(json, &journal);
  } catch (const Json::exception&) {
    return Status(Code::kCorrupt, Msg("{} cannot be read", {path}),
                  Msg("delete it, and type the command again"));
  }
  return journal;
}

Status WriteJournal(const std::string& config_dir, const TakeoverJournal& journal) {
  Json json;
  const auto add = [&json](const char* name, const auto& field) { json[name] = field; };
  ForEachJournalField(&journal, add);
  ForEachOptionalField(&journal, add);
  json["counted_losses"] = LossesJson(journal.losses);
  json["stopped_at"] = LossesJson(journal.stopped_at);
  return WriteFile(JournalPath(config_dir), Dump(json) + "\n");
}

// An empty journal is written, because a file that was only deleted may return after a power cut.
Status RemoveJournal(const std::string& config_dir) { return WriteJournal(config_dir, {}); }

bool IsCurrent(const TakeoverJournal& journal, const std::map<std::string, WriterItems>& writers,
               const std::string& host) {
  return std::ranges::all_of(journal.writers, [&](const auto& stopped) {
    const auto now = writers.find(stopped.first);
    if (now == writers.end()) return false;
    const WriterItems& items = now->second;
    if (items.id() == stopped.second.first)
      return items.IsStopped() || (journal.at_gate && journal.awaited.contains(stopped.first));
    return items.claim && items.claim->seat.host == host &&
           items.claim->former.run == stopped.second.second;
  });
}

bool IsBeforeGate(const TakeoverJournal& journal,
                  const std::map<std::string, WriterItems>& writers) {
  return !journal.results.contains(kSourcesStep) &&
         std::ranges::all_of(journal.writers, [&writers](const auto& one) {
           return writers.contains(one.first) && writers.at(one.first).id() == one.second.first;
         });
}

}  // namespace kembar::admin
