// SPDX-License-Identifier: Apache-2.0
#include "tools/takeover/not_brought.h"

#include <algorithm>
#include <set>
#include <string>
#include <vector>

#include "replicator/base/escape.h"
#include "replicator/log/record.h"
#include "replicator/plan/late_files.h"
#include "tools/plan/asked_past.h"
#include "tools/plan/incidents.h"
#include "tools/settings/saved_sites.h"

namespace kembar::admin {
namespace {

// Quotes within quotes are hard to type, and plain values need none.
std::string DsnToType(std::string dsn) {
  const auto is_plain = [](const auto& option) {
    return ShellWord(option.second) == option.second;
  };
  if (std::ranges::all_of(postgres::KeywordsOf(dsn), is_plain)) std::erase(dsn, '\'');
  return ShellWord(dsn);
}

// The command logs in as the agent does, because a superuser must not run the functions of a log.
std::string CommandAfterTakeover(const TakeoverSetting& setting, const Survey& survey,
                                 const Spoiled& spoiled) {
  const TakeoverFacts& facts = survey.facts;
  const bool installed = setting.options.config_dir == kConfigDir;
  const std::string dir = facts.directory ? ShellWord(facts.directory->dir) : "DIR";
  std::string command = (installed ? "sudo kembarctl " : "kembarctl ") + spoiled.Command();
  if (!spoiled.IsOfRows()) {
    command += " --to " + dir;
  } else if (!installed) {
    const bool known = survey.server && facts.database;
    command +=
        " --dsn " + (known ? DsnToType(survey.server->AgentDsn(facts.database->name)) : "DSN");
    if (facts.directory) command += " --dir " + dir;
  }
  if (setting.owner) command += " --owner " + ShellWord(setting.options.owner);
  if (!setting.handle.options().log.empty()) command += " --log " + ShellWord(setting.handle.log());
  return command;
}

// The survey has followed all rows to their files. So the node is asked only if one is amiss.
Result<std::vector<std::string>> PackagesThatLack(const TakeoverSetting& setting,
                                                  const OfficeCopy& copy) {
  const client::LogHandle& handle = setting.handle;
  const documents::Referenced& referenced = copy.files.found.referenced;
  const auto lacks_contents = [&setting](const SiteProof& site) {
    return site.name == setting.options.to && site.missing_documents > 0;
  };
  const LogView view = MakeLogView(handle.cluster()->nodes(), handle.log());
  std::vector<std::string> names;
  if (referenced.documents.empty() && referenced.dangling.empty() && referenced.differing.empty() &&
      std::ranges::none_of(view.verdict.sites, lacks_contents)) {
    return names;
  }
  ASSIGN_OR_RETURN(const auto log, restore::OpenLog(handle));
  v1::ListPackagesRequest search;
  search.set_lacking(true);
  for (const uint64_t index :
       std::set{copy.index, copy.files.found.end_before_cut.value_or(copy.index)}) {
    ASSIGN_OR_RETURN(const auto packages, log->Packages(restore::AtIndex(index), search));
    for (const v1::Package& package : packages) {
      if (package.missing_documents() > 0) names.push_back(package.package());
    }
  }
  // Each of the two states may be whole, and the rows of one not fit the files of the other.
  for (const documents::Trouble& one : referenced.differing) {
    if (copy.files.found.end_before_cut && one.package != kNoPackage) names.push_back(one.package);
  }
  return names;
}

// The time of the last transaction, or else that of the newest file.
int64_t TimeOfCopy(const OfficeCopy& copy) {
  if (copy.database) return copy.database->captured.boundary.time_us;
  int64_t time_us = 0;
  for (const auto& placed : copy.files.found.documents) time_us = std::max(time_us, placed.time_us);
  return time_us;
}

int64_t ClaimedMoment(const OfficeCopy& copy, int64_t safe_until_us) {
  return safe_until_us == 0 ? TimeOfCopy(copy) : std::min(safe_until_us, TimeOfCopy(copy));
}

// Whether the restore of an earlier record may lack something that SPSE did before `moment_us`.
Result<bool> MayLackEarlierWork(const TakeoverSetting& setting, const Survey& survey,
                                int64_t moment_us) {
  ShortfallScope scope{.as_of = survey.copy.index, .safe_until_us = moment_us};
  ASSIGN_OR_RETURN(scope.last, NewestIndexAt(setting.handle, setting.options.to));
  AskedPast past(survey.copy.files.found.node, setting.handle.log());
  ASSIGN_OR_RETURN(const LateFiles late, FindLateFiles(&past, scope));
  if (late.possible || !survey.copy.database) return late.possible;
  return MayLackMigration(&past, survey.copy.database->captured.boundary.source, scope);
}

Result<Shortfall> ShortfallOfSurvey(const TakeoverSetting& setting, const Survey& survey,
                                    int64_t safe_until_us) {
  ShortfallScope scope{.as_of = survey.copy.index, .safe_until_us = safe_until_us};
  ASSIGN_OR_RETURN(scope.last, NewestIndexAt(setting.handle, setting.options.to));
  ASSIGN_OR_RETURN(scope.lacking, PackagesThatLack(setting, survey.copy));
  AskedPast past(survey.copy.files.found.node, setting.handle.log());
  Shortfall found = FindShortfall(&past, scope, survey.past_captures);
  // Around an incident, a late file may be the first one that was spoiled.
  const std::string& chosen = setting.options.as_of;
  if (chosen.empty() || chosen == kNewest || chosen == kLastGood) return found;
  ASSIGN_OR_RETURN(const std::vector<Incident> open, OpenIncidents(setting.handle));
  if (!open.empty()) return found;
  scope.safe_until_us = ClaimedMoment(survey.copy, safe_until_us);
  const Result<LateFiles> late = FindLateFiles(&past, scope);
  if (!late.ok()) {
    found.unknown = late.status().what();
    return found;
  }
  std::set<uint64_t> brought;  // the restore takes a later file itself if a row leads to it
  for (const auto& placed : survey.copy.files.found.referenced.documents)
    brought.insert(placed.index);
  for (const Spoiled& file : late->known) {
    if (!brought.contains(file.as_of)) found.spoiled.push_back(file);
  }
  return found;
}

}  // namespace

int64_t MomentOfEarlierCopy(const TakeoverSetting& setting, const Survey& survey,
                            int64_t safe_until_us) {
  // The time of a transaction proves nothing alone. The agent may not have seen a migration yet.
  if (safe_until_us == 0) return 0;
  const int64_t claimed_us = ClaimedMoment(survey.copy, safe_until_us);
  const Result<bool> late = MayLackEarlierWork(setting, survey, claimed_us);
  if (!late.ok()) setting.handle.audience()->Warn(late.status());
  return late.ok() && !*late ? claimed_us : std::min(claimed_us, survey.past_captures.until_us);
}

NotBrought FindNotBrought(const TakeoverSetting& setting, const Survey& survey,
                          int64_t safe_until_us, bool other_site_lives) {
  Shortfall found;
  if (!other_site_lives) {
    const Result<Shortfall> searched = ShortfallOfSurvey(setting, survey, safe_until_us);
    found = searched.ok() ? *searched : Shortfall{.unknown = searched.status().what()};
  }
  found.unfinished = survey.facts.unfinished_sources;
  found.released.clear();  // the survey also knows those that no package needs
  for (const ReleasedDocument& one : survey.copy.files.found.released) {
    found.released.push_back({one.placed.package, JsonPath(one.placed.document.path), one.order});
  }
  const auto command_of = [&](const Spoiled& one) {
    return CommandAfterTakeover(setting, survey, one);
  };
  NotBrought said{.json = ShortfallJson<Json>(found, command_of),
                  .losses = ShortfallSentences(found)};
  // A capture that has not begun has left no trace.
  if (survey.facts.directory && !survey.facts.database) {
    said.losses.push_back(Msg("The log holds no database, so only files are restored."));
  }
  if (!found.released.empty()) {
    said.losses.push_back(Msg("One of the released files is {}. --output json lists all.",
                              {found.released.front().path}));
  }
  for (const Spoiled& one : found.spoiled) said.repairs.emplace_back(one.What(), command_of(one));
  return said;
}

Result<bool> HasCapturedBetween(const client::LogHandle& handle, uint64_t after, uint64_t to) {
  ASSIGN_OR_RETURN(const auto node, handle.Reader());
  bool captured = false;
  RETURN_IF_ERROR(AskedPast(node, handle.log()).Records(after, to, [&](const PastVersion& record) {
    captured = record.source.starts_with(kDatabaseSources) ||
               record.source.starts_with(kDocumentsSources) ||
               (record.package == kNoPackage && record.item.starts_with(kProgressPrefix));
    return !captured;
  }));
  return captured;
}

Msg RepairsText(const NotBrought& found) {
  if (found.repairs.empty()) return {};
  const Msg text = Msg("Bring back what later changes have spoiled. Type these commands after the "
                       "takeover, and before SPSE starts. Each undoes the later changes of what it "
                       "names.") +
                   "\n";
  constexpr size_t kPrinted = 100;
  std::vector<Msg> lines;
  for (const auto& [what, command] : found.repairs) {
    if (lines.size() < kPrinted) lines.push_back(what + "\n  " + Msg::Plain(command));
  }
  if (found.repairs.size() > kPrinted) {
    lines.push_back(Msg("These are {} of {} commands. --output json lists all.",
                        {CountMsg(kPrinted), CountMsg(found.repairs.size())}));
  }
  return text + Msg::Join(lines, "\n") + "\n";
}

Msg NotBroughtText(const NotBrought& found) {
  if (found.losses.empty() && found.repairs.empty()) return {};
  Msg text = Msg("The takeover will not bring everything:") + "\n";
  for (const Msg& loss : found.losses) text += loss + "\n";
  return text + RepairsText(found);
}

}  // namespace kembar::admin
