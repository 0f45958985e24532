// SPDX-License-Identifier: Apache-2.0
#include "tools/takeover/agenda.h"

#include <absl/strings/str_join.h>

#include <algorithm>

#include "node/service/language.h"
#include "replicator/base/escape.h"
#include "replicator/schema/items.h"
#include "tools/takeover/unknown_values.h"

namespace kembar::admin {
namespace {

std::string MajorOf(int version) { return std::to_string(version / 10'000); }

std::string FirstNames(std::vector<std::string> names) {
  constexpr size_t kNamed = 5;
  if (names.size() > kNamed) {
    names.resize(kNamed);
    names.emplace_back("…");
  }
  return absl::StrJoin(names, ", ");
}

void AddLack(TakeoverPlan* plan, bool blocks, const Msg& what, const Msg& hint) {
  plan->lacks.push_back(
      {.what = "takeover", .result = {Code::kPrecondition, what, hint}, .blocks = blocks});
}

void JudgeFirstCopies(const TakeoverFacts& facts, TakeoverPlan* plan) {
  for (const std::string& source : facts.unfinished_sources) {
    const bool of_files = source.starts_with(kDocumentsSources);
    Msg hint = Msg("wait for it; if that site is lost, --accept-loss goes on without the database");
    if (of_files) {
      hint =
          Msg("wait for it; if that site is lost, --accept-loss goes on without the files that "
              "were not copied");
    } else if (facts.database) {
      hint =
          Msg("wait for it; if that site is lost, --accept-loss goes on without the rows that were "
              "not copied");
    }
    AddLack(plan, !facts.accept_loss, Msg("the first copy of {} is not finished", {source}), hint);
    if (of_files) plan->lacks.back().what = kFirstCopyOfFiles;
  }
}

void JudgeVersion(const TakeoverFacts& facts, TakeoverPlan* plan) {
  const DatabaseFacts& database = *facts.database;
  if (database.office_version == 0) {
    plan->warnings.push_back(
        Msg("An older agent has written the log, so version and encoding of the database are not "
            "known. It gets UTF8."));
    return;
  }
  const std::string here = MajorOf(database.version), there = MajorOf(database.office_version);
  const int major = database.version / 10'000;
  if (major > database.office_version / 10'000) {
    plan->warnings.push_back(
        Msg("This site has PostgreSQL {}, and the office has {}. The older one may refuse parts of "
            "the database on the way home. It is best to have the same version at both sites.",
            {here, there}));
  } else if (major < database.oldest_version / 10'000) {
    plan->may_lose_rows = true;
    AddLack(plan, !facts.accept_loss,
            Msg("this site has PostgreSQL {}, and the office needs {}", {here, there}),
            Msg("install PostgreSQL {} or newer", {there}));
  } else if (here != there) {
    plan->may_lose_rows = true;
    plan->warnings.push_back(
        Msg("The database returns from PostgreSQL {} to {}. What this version refuses is named at "
            "the end.",
            {there, here}));
  }
}

// The hint that chooses a value for an option, now and for the day of the disaster.
Msg Choosing(const TakeoverFacts& facts, const std::string& option, const std::string& value) {
  return Msg::Plain(facts.remember + " " + option + " " + ShellWord(value));
}

Msg AnotherDirectory(const TakeoverFacts& facts) {
  return Msg("choose another directory: {} --dir DIR", {facts.remember});
}

void JudgeExtensions(const TakeoverFacts& facts, TakeoverPlan* plan) {
  const ExtensionFacts& extensions = facts.database->extensions;
  const size_t before = plan->lacks.size();
  if (!extensions.missing.empty()) {
    AddLack(plan, !facts.accept_loss,
            Msg("PostgreSQL lacks these extensions: {}", {FirstNames(extensions.missing)}),
            Msg("install them, or go on without them: add --accept-loss"));
  }
  for (const auto& [name, reason] : extensions.refused) {
    AddLack(plan, !facts.accept_loss,
            Msg("PostgreSQL refuses the extension {}: {}", {name, reason}),
            Msg("do what PostgreSQL says, or go on without it: add --accept-loss"));
  }
  plan->may_lose_rows = plan->may_lose_rows || plan->lacks.size() > before;
  if (extensions.not_agreed.empty()) return;
  std::string command = facts.remember;
  for (const std::string& name : extensions.not_agreed)
    command += " --extension " + ShellWord(name);
  // This loss is never needed, so --accept-loss does not accept it. A warm standby has them all.
  AddLack(
      plan, facts.database->standby.empty(),
      Msg("only a superuser may create these extensions: {}", {FirstNames(extensions.not_agreed)}),
      Msg("if you trust them: {}", {command}));
}

void JudgeOccupant(const TakeoverFacts& facts, TakeoverPlan* plan) {
  const DatabaseFacts& database = *facts.database;
  const Msg other_name = Choosing(facts, "--database", database.name.substr(0, 50) + "_kembar");
  if (database.occupant == Occupant::kInUse) {
    AddLack(plan, true, database.refusal.what(), other_name);
  } else if (database.occupant == Occupant::kForeign) {
    AddLack(plan, true,
            Msg("the database {} exists, and is not that of this office", {database.name}),
            database.can_set_aside
                ? Msg("if nobody needs it, such as after a new install: {}; otherwise: {}",
                      {Choosing(facts, "--set-aside", database.name), other_name})
                : other_name);
  } else if (database.sessions > 0) {
    AddLack(plan, true, Msg("a program uses the old database {} of this server", {database.name}),
            Msg("stop SPSE on this server, and type the command again"));
  } else if (database.prepared > 0) {
    AddLack(
        plan, true,
        Msg("the old database {} of this server has prepared transactions, so it cannot be renamed",
            {database.name}),
        other_name);
  }
}

void JudgeDisks(const TakeoverFacts& facts, TakeoverPlan* plan) {
  const DatabaseFacts* const database = facts.database ? &*facts.database : nullptr;
  for (const DiskFacts& disk : facts.directory->disks) {
    const bool shared =
        database != nullptr && database->device == disk.device && database->standby.empty();
    if (disk.free_bytes < disk.bytes) {
      AddLack(plan, true,
              Msg("{} has {} of room, and the files need {}",
                  {disk.dir, BytesMsg(disk.free_bytes), BytesMsg(disk.bytes)}),
              AnotherDirectory(facts));
    } else if (disk.free_files < disk.files) {
      AddLack(plan, true,
              Msg("the disk of {} has too few inodes for {} {file|files}",
                  {disk.dir, CountMsg(disk.files)}),
              AnotherDirectory(facts));
    } else if (shared && disk.bytes > 0 && disk.free_bytes - disk.bytes < database->bytes) {
      AddLack(plan, false,
              Msg("{} has {} of room, and the files and the database need about {}",
                  {disk.dir, BytesMsg(disk.free_bytes), BytesMsg(disk.bytes + database->bytes)}),
              AnotherDirectory(facts));
    }
  }
}

void JudgeContents(const DatabaseFacts& database, TakeoverPlan* plan) {
  for (const Msg& setting : database.stopping_settings) plan->warnings.push_back(setting);
  if (!database.missing_locale.empty()) {
    plan->warnings.push_back(
        Msg("This server lacks the locale {}, so text is sorted in another order. Install that "
            "locale, and restart PostgreSQL.",
            {database.missing_locale}));
  }
  if (!database.powerful_roles.empty()) {
    plan->warnings.push_back(
        Msg("These roles have special rights here, so they own nothing without --trust-schema: {}.",
            {FirstNames(database.powerful_roles)}));
  }
  if (!database.shared_roles.empty()) {
    plan->warnings.push_back(Msg("These roles exist here already, and are used as they are: {}.",
                                 {FirstNames(database.shared_roles)}));
  }
  for (const Msg& tables : database.not_captured) plan->warnings.push_back(tables);
  if (database.incomplete.empty()) return;
  plan->warnings.push_back(
      Msg("Rows may be missing in {}: the agent had not read these tables completely.",
          {FirstNames(database.incomplete)}));
  if (database.complete_at == 0 || !database.unknowns.values.empty()) return;
  plan->warnings.push_back(
      Msg("With --as-of {}, all tables are complete, but all later data is left out.",
          {database.complete_at}));
}

void JudgeDatabase(const TakeoverFacts& facts, TakeoverPlan* plan) {
  const DatabaseFacts& database = *facts.database;
  if (!database.trouble.ok()) return plan->lacks.push_back({kDatabaseStep, database.trouble});
  JudgeVersion(facts, plan);
  JudgeUnknownValues(database.unknowns, facts.accept_loss, plan);
  if (!database.can_be_recorded && !database.can_be_restarted) {
    AddLack(plan, !facts.no_start,
            Msg("PostgreSQL needs wal_level = logical, two free slots and two free senders"),
            Msg("change these settings, and restart PostgreSQL"));
  }
  if (database.standby.empty() && database.free_bytes && *database.free_bytes < database.bytes) {
    AddLack(plan, false,
            Msg("PostgreSQL has {} of room, and the database needs about {}",
                {BytesMsg(*database.free_bytes), BytesMsg(database.bytes)}),
            Msg("enlarge that disk"));
  } else if (database.free_bytes && *database.free_bytes < database.bytes) {
    plan->warnings.push_back(
        Msg("If the warm copy cannot be used, the database needs about {}. PostgreSQL has only {} "
            "of room.",
            {BytesMsg(database.bytes), BytesMsg(*database.free_bytes)}));
  }
  JudgeOccupant(facts, plan);
  JudgeExtensions(facts, plan);
  JudgeContents(database, plan);
}

void JudgeDirectory(const TakeoverFacts& facts, TakeoverPlan* plan) {
  const DirectoryFacts& directory = *facts.directory;
  if (directory.occupant == Occupant::kInUse)
    return AddLack(plan, true, directory.refusal.what(), directory.refusal.advice());
  if (directory.trouble.code() == Code::kDenied && !directory.trouble.advice().empty())
    return AddLack(plan, true, directory.trouble.what(), directory.trouble.advice());
  if (!directory.trouble.ok())
    return AddLack(plan, true, directory.trouble.what(), AnotherDirectory(facts));
  if (directory.occupant == Occupant::kForeign) {
    AddLack(plan, true, Msg("the files in {} are not those of this office", {directory.dir}),
            AnotherDirectory(facts));
  } else if (!directory.in_the_way.empty()) {
    const std::string path = directory.dir + "/" + directory.in_the_way;
    AddLack(
        plan, true,
        Msg("{} is a link, a mount or a special file, and the log has a file or a directory there",
            {path}),
        Msg::Plain("mv -T -- " + ShellWord(path) + " " + ShellWord(path + ".before")));
  }
  JudgeDisks(facts, plan);
  const std::string& user = directory.missing_user;
  if (!user.empty() && directory.can_add_user) {
    plan->warnings.push_back(
        Msg("This server has no user {}. Is SPSE installed here? The takeover adds that user.",
            {user}));
  } else if (!user.empty()) {
    AddLack(plan, true, Msg("this server has no user {}, who owns the files", {user}),
            Msg("useradd -- {}; or name SPSE's user: {} --owner USER",
                {ShellWord(user), facts.remember}));
  } else if (directory.owner.empty()) {
    plan->warnings.push_back(
        Msg("The files will belong to you. Root can give them to SPSE's user with --owner."));
  }
  if (!directory.other_missing_users.empty()) {
    plan->warnings.push_back(
        Msg("This server lacks these users, so SPSE's user gets their files: {}.",
            {FirstNames(directory.other_missing_users)}));
  }
  if (!directory.office_dir.empty() && directory.office_dir != directory.dir) {
    plan->warnings.push_back(Msg("The office had its files in {}. Here they are in {}.",
                                 {directory.office_dir.substr(0, 200), directory.dir}));
  }
  if (!directory.other_sources.empty()) {
    plan->warnings.push_back(
        Msg("The files of {} go into the same directory.", {FirstNames(directory.other_sources)}));
  }
}

Msg FailoverStepText(const TakeoverFacts& facts) {
  const std::string site = SiteName(facts.site);
  if (!facts.switches) return Msg("Stop the agent that has recorded SPSE so far.");
  if (facts.waits && !facts.leaving.empty()) {
    return Msg(
        "Wait for the last row and file of {}, stop its agent, and make {} the primary site.",
        {SiteName(facts.leaving), site});
  }
  std::vector<std::string> lost(facts.lost.size());
  std::ranges::transform(facts.lost, lost.begin(), SiteName);
  return lost.empty() ? Msg("Make {} the primary site.", {site})
                      : Msg("Make {} the primary site, without {}.", {site, FirstNames(lost)});
}

Msg DatabaseStepText(const DatabaseFacts& database) {
  Msg text = database.standby.empty()
                 ? Msg("Create the database {} with its roles, and fill it.", {database.name})
                 : Msg("Make the warm copy {} the database {}.", {database.standby, database.name});
  if (!database.can_be_recorded && database.can_be_restarted) {
    text += " " + Msg("PostgreSQL is restarted for this.");
  }
  if (database.occupant == Occupant::kEarlier) {
    text += " " + Msg("The old database is kept under another name.");
  }
  return text;
}

Msg FilesStepText(const DirectoryFacts& directory) {
  Msg text =
      directory.warm
          ? Msg("Take the warm directory {}, and check its {} {file|files}.",
                {directory.dir, CountMsg(directory.files)})
          : Msg("Restore {} {file|files} ({}) into {}.",
                {CountMsg(directory.files), BytesMsg(directory.lacking_bytes), directory.dir});
  if (!directory.owner.empty()) text += " " + Msg("They belong to {}.", {directory.owner});
  if (directory.occupant == Occupant::kEarlier) {
    text += " " + Msg("{} other {file|files} there {is|are} set aside.",
                      {CountMsg(directory.other_files)});
  }
  return text;
}

}  // namespace

TakeoverPlan PlanTakeover(const TakeoverFacts& facts) {
  TakeoverPlan plan;
  JudgeFirstCopies(facts, &plan);
  if (facts.database) JudgeDatabase(facts, &plan);
  if (facts.directory) JudgeDirectory(facts, &plan);
  const bool any = facts.database || facts.directory;
  if (any) {
    for (const Status& lack : facts.agent_lacks)
      plan.lacks.push_back({.what = kAgentStep, .result = lack, .blocks = !facts.no_start});
    if (!facts.foreign_agent.ok()) plan.lacks.push_back({kAgentStep, facts.foreign_agent});
  } else {
    plan.warnings.push_back(Msg("The log holds no database and no directory."));
  }
  if (any && facts.lacks_notifier) {
    plan.warnings.push_back(
        Msg("This server can tell nobody of an alarm. See page 3 of the guide, step 3."));
  }
  const auto if_any = [any](const Msg& text) { return any ? text : Msg(); };
  plan.steps = {
      {kFailoverStep, FailoverStepText(facts)},
      {kDatabaseStep, facts.database ? DatabaseStepText(*facts.database) : Msg()},
      {kFilesStep, facts.directory ? FilesStepText(*facts.directory) : Msg()},
      {kCompareStep, if_any(Msg("Compare the result with the log, and try it as SPSE's user."))},
      {kConfigurationStep, if_any(Msg("Write the configuration of the agent."))},
      {kSourcesStep, if_any(Msg("Let only this server record SPSE from now on."))},
      {kAgentStep, facts.starts_agent ? if_any(Msg("Start the agent.")) : Msg()}};
  return plan;
}

Msg TakeoverPlanText(const TakeoverPlan& plan, const std::map<std::string, std::string>& done) {
  Msg text;
  int number = 0;
  for (const PlannedStep& step : plan.steps) {
    if (step.text.empty()) continue;
    text += std::to_string(++number) + ". " + step.text;
    if (done.contains(step.name)) text += " " + Msg("This is done.");
    text += "\n";
  }
  for (const Msg& warning : plan.warnings) text += Msg("Note: {}", {warning}) + "\n";
  return text;
}

Msg LacksText(const std::vector<Check>& lacks) {
  Msg text;
  for (const Check& lack : lacks) {
    text += "- " + lack.result.what() + "\n";
    if (!lack.result.advice().empty()) text += Msg("hint: {}", {lack.result.advice()}) + "\n";
  }
  return text;
}

}  // namespace kembar::admin
