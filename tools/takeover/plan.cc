// SPDX-License-Identifier: Apache-2.0
#include "tools/takeover/plan.h"

#include <absl/strings/str_join.h>

#include <algorithm>

#include "replicator/base/escape.h"
#include "tools/terminal/format.h"

namespace kembar::ctl {
namespace {

std::string MajorOf(int version) { return std::to_string(version / 10'000); }
std::string SizeOf(uint64_t bytes) { return BytesText(bytes, ReaderLanguage()); }

std::string FirstNames(std::vector<std::string> names) {
  constexpr size_t kNamed = 5;
  if (names.size() > kNamed) {
    names.resize(kNamed);
    names.emplace_back("…");
  }
  return Printable(absl::StrJoin(names, ", "));
}

void AddLack(TakeoverPlan* plan, bool blocks, std::string what, std::string hint) {
  plan->lacks.push_back({{Code::kPrecondition, std::move(what), std::move(hint)}, blocks});
}

void JudgeVersion(const TakeoverFacts& facts, TakeoverPlan* plan) {
  const DatabaseFacts& database = *facts.database;
  if (database.office_version == 0) {
    plan->warnings.push_back(
        Say("An older agent has written the log, so version and encoding of the database are not "
            "known. It gets UTF8."));
    return;
  }
  const std::string here = MajorOf(database.version), there = MajorOf(database.office_version);
  const int major = database.version / 10'000;
  if (major > database.office_version / 10'000) {
    plan->warnings.push_back(
        Say("This site has PostgreSQL {}, and the office has {}. The older one may refuse parts of "
            "the database on the way home. It is best to have the same version at both sites.",
            {here, there}));
  } else if (major < database.oldest_version / 10'000) {
    AddLack(plan, !facts.accept_loss,
            Say("this site has PostgreSQL {}, and the office needs {}", {here, there}),
            Say("install PostgreSQL {} or newer", {there}));
  } else if (here != there) {
    plan->warnings.push_back(
        Say("The database returns from PostgreSQL {} to {}. What this version refuses is named at "
            "the end.",
            {there, here}));
  }
}

void JudgeContents(const DatabaseFacts& database, TakeoverPlan* plan) {
  if (!database.missing_extensions.empty()) {
    AddLack(plan, false,
            Say("PostgreSQL lacks these extensions: {}", {FirstNames(database.missing_extensions)}),
            Say("install the packages that have them"));
  }
  if (!database.missing_locale.empty()) {
    plan->warnings.push_back(
        Say("This server lacks the locale {}, so text is sorted in another order. Install that "
            "locale, and restart PostgreSQL.",
            {database.missing_locale}));
  }
  if (!database.powerful_roles.empty()) {
    plan->warnings.push_back(
        Say("These roles have special rights here, so they own nothing without --trust-schema: {}.",
            {FirstNames(database.powerful_roles)}));
  }
  if (!database.shared_roles.empty()) {
    plan->warnings.push_back(Say("These roles exist here already, and are used as they are: {}.",
                                 {FirstNames(database.shared_roles)}));
  }
  if (database.incomplete.empty()) return;
  plan->warnings.push_back(
      Say("Rows may be missing in {}: the agent had not read these tables completely.",
          {FirstNames(database.incomplete)}));
  if (database.complete_at == 0) return;
  plan->warnings.push_back(
      Say("With --as-of {}, all tables are complete, but all later data is left out.",
          {std::to_string(database.complete_at)}));
}

void JudgeDatabase(const TakeoverFacts& facts, TakeoverPlan* plan) {
  const DatabaseFacts& database = *facts.database;
  if (!database.trouble.ok()) return plan->lacks.push_back({database.trouble});
  JudgeVersion(facts, plan);
  if (!database.can_be_recorded && !database.can_be_restarted) {
    AddLack(plan, !facts.no_start,
            Say("PostgreSQL needs wal_level = logical, two free slots and two free senders"),
            Say("change these settings, and restart PostgreSQL"));
  }
  if (database.standby.empty() && database.free_bytes && *database.free_bytes < database.bytes) {
    AddLack(plan, false,
            Say("PostgreSQL has {} of room, and the database needs about {}",
                {SizeOf(*database.free_bytes), SizeOf(database.bytes)}),
            Say("enlarge that disk"));
  }
  if (database.occupant == Occupant::kForeign) {
    AddLack(plan, true,
            Say("the database {} of this server is not that of this office", {database.name}),
            Say("choose another name with --database"));
  } else if (database.sessions > 0) {
    AddLack(plan, true, Say("a program uses the old database {} of this server", {database.name}),
            Say("stop SPSE on this server, and type the command again"));
  }
  JudgeContents(database, plan);
}

void JudgeDirectory(const DirectoryFacts& directory, TakeoverPlan* plan) {
  if (!directory.trouble.ok()) return plan->lacks.push_back({directory.trouble});
  if (directory.occupant == Occupant::kForeign) {
    AddLack(plan, true, Say("the files in {} are not those of this office", {directory.dir}),
            Say("choose another directory with --dir"));
  }
  if (directory.free_bytes < directory.lacking_bytes) {
    AddLack(plan, true,
            Say("{} has {} of room, and the files need {}",
                {directory.dir, SizeOf(directory.free_bytes), SizeOf(directory.lacking_bytes)}),
            Say("choose another directory with --dir"));
  }
  const std::string user = Printable(directory.missing_user);
  if (!user.empty() && directory.can_add_user) {
    plan->warnings.push_back(
        Say("This server has no user {}. Is SPSE installed here? The takeover adds that user.",
            {user}));
  } else if (!user.empty()) {
    AddLack(plan, true, Say("this server has no user {}, who owns the files", {user}),
            Say("type useradd -- {}, or name SPSE's user with --owner", {ShellWord(user)}));
  } else if (directory.owner.empty()) {
    plan->warnings.push_back(
        Say("The files will belong to you. Root can give them to SPSE's user with --owner."));
  }
  if (!directory.other_missing_users.empty()) {
    plan->warnings.push_back(
        Say("This server lacks these users, so SPSE's user gets their files: {}.",
            {FirstNames(directory.other_missing_users)}));
  }
  if (!directory.office_dir.empty() && directory.office_dir != directory.dir) {
    plan->warnings.push_back(Say("The office had its files in {}. Here they are in {}.",
                                 {Printable(directory.office_dir.substr(0, 200)), directory.dir}));
  }
  if (!directory.other_sources.empty()) {
    plan->warnings.push_back(
        Say("The files of {} go into the same directory.", {FirstNames(directory.other_sources)}));
  }
}

std::string FailoverStepText(const TakeoverFacts& facts) {
  const std::string site = SiteName(facts.site);
  if (!facts.switches) return Say("Stop the agent that has recorded SPSE so far.");
  if (facts.waits && !facts.leaving.empty()) {
    return Say(
        "Wait for the last row and file of {}, stop its agent, and make {} the primary site.",
        {SiteName(facts.leaving), site});
  }
  std::vector<std::string> lost(facts.lost.size());
  std::ranges::transform(facts.lost, lost.begin(), SiteName);
  return lost.empty() ? Say("Make {} the primary site.", {site})
                      : Say("Make {} the primary site, without {}.", {site, FirstNames(lost)});
}

std::string DatabaseStepText(const DatabaseFacts& database) {
  std::string text =
      database.standby.empty()
          ? Say("Create the database {} with its roles, and fill it.", {database.name})
          : Say("Make the warm standby {} the database {}.", {database.standby, database.name});
  if (!database.can_be_recorded && database.can_be_restarted) {
    text += " " + Say("PostgreSQL is restarted for this.");
  }
  if (database.occupant == Occupant::kEarlier) {
    text += " " + Say("The old database is kept under another name.");
  }
  return text;
}

std::string FilesStepText(const DirectoryFacts& directory) {
  std::string text =
      directory.warm
          ? Say("Take the warm directory {}, and check its {} files.",
                {directory.dir, FormatCount(directory.files)})
          : Say("Restore {} files ({}) into {}.",
                {FormatCount(directory.files), SizeOf(directory.lacking_bytes), directory.dir});
  if (!directory.owner.empty())
    text += " " + Say("They belong to {}.", {Printable(directory.owner)});
  if (directory.occupant == Occupant::kEarlier) {
    text += " " + Say("{} other files there are set aside.", {FormatCount(directory.other_files)});
  }
  return text;
}

}  // namespace

TakeoverPlan PlanTakeover(const TakeoverFacts& facts) {
  TakeoverPlan plan;
  if (!facts.unfinished_source.empty()) {
    AddLack(&plan, !facts.accept_loss,
            Say("the first copy of {} is not finished", {Printable(facts.unfinished_source)}),
            Say("wait for it; if that site is lost, --accept-loss goes on without the database"));
  }
  if (facts.database) JudgeDatabase(facts, &plan);
  if (facts.directory) JudgeDirectory(*facts.directory, &plan);
  const bool any = facts.database || facts.directory;
  if (any) {
    for (const Status& lack : facts.agent_lacks) plan.lacks.push_back({lack, !facts.no_start});
    if (!facts.foreign_agent.ok()) plan.lacks.push_back({facts.foreign_agent});
  } else {
    plan.warnings.push_back(Say("The log holds no database and no directory."));
  }
  const auto if_any = [any](std::string text) { return any ? std::move(text) : std::string(); };
  plan.steps = {
      {kFailoverStep, FailoverStepText(facts)},
      {kDatabaseStep, facts.database ? DatabaseStepText(*facts.database) : ""},
      {kFilesStep, facts.directory ? FilesStepText(*facts.directory) : ""},
      {kCompareStep, if_any(Say("Compare the result with the log, and try it as SPSE's user."))},
      {kConfigurationStep, if_any(Say("Write the configuration of the agent."))},
      {kSourcesStep, if_any(Say("Let only this server record SPSE from now on."))},
      {kAgentStep, facts.starts_agent ? if_any(Say("Start the agent.")) : ""}};
  return plan;
}

}  // namespace kembar::ctl
