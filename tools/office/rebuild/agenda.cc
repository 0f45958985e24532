// SPDX-License-Identifier: Apache-2.0
#include "tools/office/rebuild/agenda.h"

#include <algorithm>

#include "node/service/language.h"
#include "replicator/base/escape.h"
#include "replicator/schema/office_zone.h"
#include "replicator/text/paragraphs.h"

namespace kembar::office {
namespace {

std::string MajorOf(int version) { return std::to_string(version / 10'000); }

void AddLack(TakeoverAgenda* agenda, bool blocks, const Msg& what, const Msg& hint) {
  agenda->lacks.push_back(
      {.what = "takeover", .result = {Code::kPrecondition, what, hint}, .blocks = blocks});
}

void JudgeVersion(const TakeoverFacts& facts, TakeoverAgenda* agenda) {
  const DatabaseFacts& database = *facts.database;
  if (database.office_version == 0) {
    agenda->warnings.push_back(
        Msg("An older agent has written the log, so version and encoding of the database are not "
            "known. It gets UTF8."));
    return;
  }
  const std::string here = MajorOf(database.version), there = MajorOf(database.office_version);
  const int major = database.version / 10'000;
  if (major > database.office_version / 10'000) {
    agenda->warnings.push_back(
        Msg("This site has PostgreSQL {}, and the office has {}. The older one may refuse parts of "
            "the database during a failback. It is best to have the same version at both sites.",
            {here, there}));
  }
}

// The hint that chooses a value for an option, now and for the day of the disaster.
Msg Choosing(const TakeoverFacts& facts, const std::string& option, const std::string& value) {
  return Msg::Plain(common::TakeoverCommand(facts.again, option) + " " + option + " " +
                    ShellWord(value));
}

Msg AnotherDirectory(const TakeoverFacts& facts) {
  return Msg("choose another directory: {} --dir DIR",
             {common::TakeoverCommand(facts.again, "--dir")});
}

void JudgeExtensions(const TakeoverFacts& facts, TakeoverAgenda* agenda) {
  if (facts.database->not_agreed.empty()) return;
  std::string command = common::TakeoverCommand(facts.again);
  for (const std::string& name : facts.database->not_agreed)
    command += " --extension " + ShellWord(name);
  // This loss is never needed, so --accept-loss does not accept it. A warm standby has them all.
  AddLack(agenda, facts.database->standby.empty(),
          Msg("only a superuser may create these extensions: {}",
              {restore::AbbreviatedList(facts.database->not_agreed)}),
          Msg("if you trust them: {}", {command}));
}

void JudgeOccupant(const TakeoverFacts& facts, TakeoverAgenda* agenda) {
  const DatabaseFacts& database = *facts.database;
  const Msg other_name = Choosing(facts, "--database", database.name.substr(0, 50) + "_kembar");
  if (database.occupant == common::Occupant::kInUse) {
    AddLack(agenda, true, database.refusal.what(), other_name);
  } else if (database.occupant == common::Occupant::kForeign) {
    AddLack(agenda, true,
            Msg("the database {} exists, and is not that of this office", {database.name}),
            database.can_set_aside
                ? Msg("if nobody needs it, such as after a new install: {}; otherwise: {}",
                      {Choosing(facts, "--set-aside", database.name), other_name})
                : other_name);
  } else if (database.sessions > 0) {
    AddLack(agenda, true, Msg("a program uses the old database {} of this server", {database.name}),
            Msg("stop SPSE on this server, and type the command again"));
  } else if (database.prepared > 0) {
    AddLack(
        agenda, true,
        Msg("the old database {} of this server has prepared transactions, so it cannot be renamed",
            {database.name}),
        other_name);
  }
}

void JudgeDisks(const TakeoverFacts& facts, TakeoverAgenda* agenda) {
  const DatabaseFacts* const database = facts.database ? &*facts.database : nullptr;
  for (const DiskFacts& disk : facts.directory->disks) {
    const bool shared =
        database != nullptr && database->device == disk.device && database->standby.empty();
    if (disk.free_bytes < disk.bytes) {
      AddLack(agenda, true,
              Msg("{} has {} of free space, and the files need {}",
                  {disk.dir, BytesMsg(disk.free_bytes), BytesMsg(disk.bytes)}),
              AnotherDirectory(facts));
    } else if (disk.free_files < disk.files) {
      AddLack(agenda, true,
              Msg("the disk of {} has too few inodes for {} {file|files}",
                  {disk.dir, CountMsg(disk.files)}),
              AnotherDirectory(facts));
    } else if (disk.free_bytes - disk.bytes < disk.node_bytes) {
      AddLack(agenda, false,
              Msg("{} has {} of free space, and the files and the node's copies need about {}",
                  {disk.dir, BytesMsg(disk.free_bytes), BytesMsg(disk.bytes + disk.node_bytes)}),
              AnotherDirectory(facts));
    } else if (shared && disk.bytes > 0 && disk.free_bytes - disk.bytes < database->bytes) {
      AddLack(agenda, false,
              Msg("{} has {} of free space, and the files and the database need about {}",
                  {disk.dir, BytesMsg(disk.free_bytes), BytesMsg(disk.bytes + database->bytes)}),
              AnotherDirectory(facts));
    }
  }
}

void JudgeContents(const DatabaseFacts& database, TakeoverAgenda* agenda) {
  for (const Msg& setting : database.blocking_settings) agenda->warnings.push_back(setting);
  if (!database.powerful_roles.empty()) {
    agenda->warnings.push_back(
        Msg("These roles have special rights here, so they own nothing without --trust-schema: {}.",
            {restore::AbbreviatedList(database.powerful_roles)}));
  }
  if (!database.shared_roles.empty()) {
    agenda->warnings.push_back(Msg("These roles exist here already, and are used as they are: {}.",
                                   {restore::AbbreviatedList(database.shared_roles)}));
  }
}

void JudgeDatabase(const TakeoverFacts& facts, TakeoverAgenda* agenda) {
  const DatabaseFacts& database = *facts.database;
  if (const Msg zone = ZoneWarning(database.zones); !zone.empty()) agenda->warnings.push_back(zone);
  if (!database.trouble.ok()) return agenda->lacks.push_back({kDatabaseStep, database.trouble});
  JudgeVersion(facts, agenda);
  if (!database.can_be_recorded && !database.can_be_restarted) {
    AddLack(agenda, !facts.no_start,
            Msg("PostgreSQL needs wal_level = logical, two free slots and two free senders"),
            Msg("change these settings, and restart PostgreSQL"));
  }
  if (database.standby.empty() && database.free_bytes && *database.free_bytes < database.bytes) {
    AddLack(agenda, false,
            Msg("PostgreSQL has {} of free space, and the database needs about {}",
                {BytesMsg(*database.free_bytes), BytesMsg(database.bytes)}),
            Msg("enlarge that disk"));
  } else if (database.free_bytes && *database.free_bytes < database.bytes) {
    agenda->warnings.push_back(
        Msg("If the warm standby cannot be used, the database needs about {}. PostgreSQL has only "
            "{} of free space.",
            {BytesMsg(database.bytes), BytesMsg(*database.free_bytes)}));
  }
  JudgeOccupant(facts, agenda);
  JudgeExtensions(facts, agenda);
  JudgeContents(database, agenda);
}

// The path comes from the log, so the hint asks the person to check it.
void AskForDirectory(const TakeoverFacts& facts, TakeoverAgenda* agenda) {
  const DirectoryFacts& directory = *facts.directory;
  const std::string path = directory.office_dir.substr(0, 200);
  const Msg command = Choosing(facts, "--dir", directory.office_dir);
  Msg hint =
      Msg("use --dir to name the folder that SPSE uses on this server. If it is the same path: {}",
          {command});
  Msg what = Msg("the office's uploads folder {} is not empty on this server", {path});
  switch (directory.office_path) {
    case OfficePath::kMissing:
      what = Msg("the office's uploads folder {} does not exist on this server", {path});
      break;
    case OfficePath::kOtherOwner:
      what = Msg("the office's uploads folder {} does not belong to SPSE's user on this server",
                 {path});
      break;
    case OfficePath::kHasHiddenFiles:
      what = Msg("the office's uploads folder {} has hidden files on this server", {path});
      break;
    case OfficePath::kHasFiles:
      hint = Msg("if it holds a copy of this office's uploads: {}; otherwise {}",
                 {command, AnotherDirectory(facts)});
      break;
    default:
      what = Msg("the office's uploads folder {} cannot be used on this server", {path});
      hint = AnotherDirectory(facts);
  }
  AddLack(agenda, true, what, hint);
}

void JudgeDirectory(const TakeoverFacts& facts, TakeoverAgenda* agenda) {
  const DirectoryFacts& directory = *facts.directory;
  if (directory.dir.empty()) AskForDirectory(facts, agenda);
  if (directory.occupant == common::Occupant::kInUse)
    return AddLack(agenda, true, directory.refusal.what(), directory.refusal.advice());
  if (directory.trouble.code() == Code::kDenied && !directory.trouble.advice().empty())
    return AddLack(agenda, true, directory.trouble.what(), directory.trouble.advice());
  if (!directory.trouble.ok())
    return AddLack(agenda, true, directory.trouble.what(), AnotherDirectory(facts));
  if (directory.occupant == common::Occupant::kForeign) {
    AddLack(agenda, true, Msg("the files in {} are not those of this office", {directory.dir}),
            AnotherDirectory(facts));
  } else if (!directory.in_the_way.empty()) {
    const std::string path = directory.dir + "/" + directory.in_the_way;
    AddLack(
        agenda, true,
        Msg("{} is a link, a mount or a special file, and the log has a file or a directory there",
            {path}),
        Msg::Plain("mv -T -- " + ShellWord(path) + " " + ShellWord(path + ".before")));
  }
  JudgeDisks(facts, agenda);
  const std::string& user = directory.missing_user;
  if (!user.empty() && directory.can_add_user) {
    agenda->warnings.push_back(
        Msg("This server has no user {}. Is SPSE installed here? The takeover adds that user.",
            {user}));
  } else if (!user.empty()) {
    AddLack(agenda, true, Msg("this server has no user {}, who owns the files", {user}),
            Msg("useradd -- {}; or name SPSE's user: {} --owner USER",
                {ShellWord(user), common::TakeoverCommand(facts.again, "--owner")}));
  } else if (directory.owner.empty()) {
    agenda->warnings.push_back(
        Msg("The files will belong to you. Root can give them to SPSE's user with --owner."));
  }
  if (!directory.other_missing_users.empty()) {
    agenda->warnings.push_back(
        Msg("This server lacks these users, so SPSE's user gets their files: {}.",
            {restore::AbbreviatedList(directory.other_missing_users)}));
  }
  if (!directory.dir.empty() && !directory.office_dir.empty() &&
      directory.office_dir != directory.dir) {
    agenda->warnings.push_back(Msg("The office had its files in {}. Here they are in {}.",
                                   {directory.office_dir.substr(0, 200), directory.dir}));
  }
  if (!directory.other_sources.empty()) {
    agenda->warnings.push_back(Msg("The files of {} go into the same directory.",
                                   {restore::AbbreviatedList(directory.other_sources)}));
  }
}

// SPSE may have work there that the log lacks, and that nobody has given up.
void JudgeReplacing(const TakeoverFacts& facts, TakeoverAgenda* agenda) {
  const auto judge = [&](const std::string& place, common::TargetState standing) {
    const std::string command =
        common::TakeoverCommand(facts.real, "--set-aside") + " --set-aside " + ShellWord(place);
    if (standing == common::TargetState::kOwnResult) {
      AddLack(agenda, true,
              Msg("{} is the result of the last takeover, and SPSE may have worked on it", {place}),
              Msg("to set it aside and restore again: {}", {command}));
    } else if (standing == common::TargetState::kUndetermined) {
      AddLack(agenda, true, Msg("it cannot be told whether {} has all that the log has", {place}),
              Msg("if SPSE runs here, start the agent, and see kembarctl status. To set it aside "
                  "and restore: {}",
                  {command}));
    }
  };
  if (facts.may_replace) return;
  if (facts.database) judge(facts.database->name, facts.database->state_report.state);
  if (!facts.directory || facts.directory->dir.empty()) return;
  const DirectoryFacts& directory = *facts.directory;
  // A doubt about the folder changes nothing if the database must be restored in any case. In the
  // result of a takeover, only files that differ from the log can be lost work.
  const bool matters = directory.state_report.state == common::TargetState::kOwnResult
                           ? directory.other_files > 0
                           : !facts.database || common::IsLive(facts.database->state_report.state);
  if (matters && directory.trouble.ok()) judge(directory.dir, directory.state_report.state);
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
  return lost.empty()
             ? Msg("Make {} the primary site.", {site})
             : Msg("Make {} the primary site, without {}.", {site, restore::AbbreviatedList(lost)});
}

Msg DatabaseStepText(const DatabaseFacts& database) {
  Msg text =
      database.standby.empty()
          ? Msg("Create the database {} with its roles, and fill it.", {database.name})
          : Msg("Make the warm standby {} the database {}.", {database.standby, database.name});
  if (!database.can_be_recorded && database.can_be_restarted) {
    text += " " + Msg("PostgreSQL is restarted for this.");
  }
  if (database.occupant == common::Occupant::kEarlier) {
    text += " " + Msg("The old database is kept under another name.");
  }
  return text;
}

Msg FilesStepText(const DirectoryFacts& directory) {
  if (directory.dir.empty()) return Msg("Restore the files into the folder that --dir names.");
  Msg text =
      directory.warm
          ? Msg("Take the warm directory {}, and check its {} {file|files}.",
                {directory.dir, CountMsg(directory.files)})
          : Msg("Restore {} {file|files} ({}) into {}.",
                {CountMsg(directory.files), BytesMsg(directory.lacking_bytes), directory.dir});
  if (directory.later_files > 0) {
    text += " " + Msg("Of these, {} old {file follows|files follow} ({}) while SPSE runs.",
                      {CountMsg(directory.later_files), BytesMsg(directory.later_bytes)});
  }
  if (!directory.owner.empty()) text += " " + Msg("They belong to {}.", {directory.owner});
  if (directory.occupant == common::Occupant::kEarlier) {
    text += " " + Msg("{} other {file|files} there {is|are} set aside.",
                      {CountMsg(directory.other_files)});
  }
  return text;
}

}  // namespace

TakeoverAgenda MakeAgenda(const TakeoverFacts& facts, const restore::Losses& losses,
                          restore::RestoreKind command) {
  TakeoverAgenda agenda;
  agenda.lacks = restore::BlockingLosses(losses, command, facts.accept_loss);
  JudgeReplacing(facts, &agenda);
  if (facts.database) JudgeDatabase(facts, &agenda);
  if (facts.directory) JudgeDirectory(facts, &agenda);
  const bool any = facts.database || facts.directory;
  if (any) {
    for (const Status& lack : facts.agent_lacks)
      agenda.lacks.push_back({.what = kAgentStep, .result = lack, .blocks = !facts.no_start});
    if (!facts.foreign_agent.ok()) agenda.lacks.push_back({kAgentStep, facts.foreign_agent});
  } else if (!facts.empty_log.ok()) {
    // Before `protect`, that is no fault of the mirror, so its nightly dry run raises no alarm.
    agenda.lacks.push_back({restore::kTransientProblem, facts.empty_log});
  } else {
    agenda.warnings.push_back(Msg("The log holds no database and no directory."));
  }
  if (any && facts.lacks_notifier) {
    agenda.warnings.push_back(
        Msg("This server can tell nobody of an alarm. See page 3 of the guide, step 3."));
  }
  const auto if_any = [any](const Msg& text) { return any ? text : Msg(); };
  agenda.steps = {
      {kFailoverStep, FailoverStepText(facts)},
      {kDatabaseStep, facts.database ? DatabaseStepText(*facts.database) : Msg()},
      {kFilesStep, facts.directory ? FilesStepText(*facts.directory) : Msg()},
      {kCompareStep, if_any(Msg("Compare the result with the log, and try it as SPSE's user."))},
      {kConfigurationStep, if_any(Msg("Write the configuration of the agent."))},
      {kSourcesStep, if_any(Msg("Let only this server record SPSE from now on."))},
      {kAgentStep, facts.starts_agent ? if_any(Msg("Start the agent.")) : Msg()}};
  return agenda;
}

// Kembar cannot see whether SPSE's start script gives Java a zone, or which zone is the right one.
Msg ZoneWarning(const ZoneFacts& zones) {
  const std::string& there = zones.office.empty() ? zones.database : zones.office;
  const bool java_differs = !zones.java.empty() && zones.java != there;
  if (there.empty() || (there == zones.here && !java_differs)) return {};
  const Msg difference =
      there == zones.here
          ? Msg("Java takes the time zone {} from /etc/timezone, but the office's is {}.",
                {zones.java, there})
      : zones.office.empty()
          ? Msg("This server's time zone is {}, but the office's database has {}.",
                {zones.here, there})
          : Msg("This server's time zone is {}, but the office's is {}.", {zones.here, there});
  const std::string name = TimezoneOfZone(there).empty() ? "ZONE" : TimezoneOfZone(there);
  Msg remedy = Msg("To keep them in {}, run this as root before you start SPSE:", {there});
  if (there != zones.here) remedy += "\n  " + Msg::Plain("timedatectl set-timezone " + name);
  if (java_differs) remedy += "\n  " + Msg::Plain("echo " + name + " >/etc/timezone");
  const Msg effect =
      zones.was_office && there != zones.here
          ? Msg("It was {} earlier, so decide in which of the two SPSE's deadlines are meant.",
                {zones.here})
          : Msg("SPSE normally follows its server's zone, so all deadlines would shift.");
  return difference + " " + effect + " " + remedy;
}

Msg AgendaText(const TakeoverAgenda& agenda, const std::map<std::string, std::string>& done) {
  std::vector<Msg> steps;
  for (const PlannedStep& step : agenda.steps) {
    if (step.text.empty()) continue;
    steps.push_back(done.contains(step.name) ? step.text + " " + Msg("This is done.") : step.text);
  }
  return NumberedList(steps);
}

Msg LacksText(const std::vector<CheckResult>& lacks) {
  Msg text;
  for (const CheckResult& lack : lacks) {
    Msg item = lack.result.what();
    if (!lack.result.advice().empty()) item += "\n" + Msg("hint: {}", {lack.result.advice()});
    text += ListItem("- ", item);
  }
  return text;
}

}  // namespace kembar::office
