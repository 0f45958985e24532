// SPDX-License-Identifier: Apache-2.0
#include "tools/restore/plan/target_losses.h"

#include <absl/strings/ascii.h>

#include "replicator/base/escape.h"
#include "replicator/base/join.h"
#include "tools/restore/plan/log_losses.h"
#include "tools/restore/plan/suspect_files.h"
#include "tools/restore/rows/schema_objects.h"

namespace kembar::restore {
namespace {

void FitServer(const DatabaseCopy& copy, const TargetFacts& target, Losses* losses) {
  const int here = target.version / 10'000, there = copy.office.version / 10'000;
  const LossCost any{.rows = kUncounted};
  // Major versions. A server is only kFormerServer if the office has run on one that old itself.
  if (here != 0 && here < there && here < copy.oldest_version / 10'000) {
    losses->push_back({LossKind::kOlderServer,
                       Msg("this site has PostgreSQL {}, and the office needs {}", {here, there}),
                       {copy.source()},
                       any,
                       Msg("install PostgreSQL {} or newer", {there})});
  } else if (here != 0 && here < there) {
    losses->push_back(
        {LossKind::kFormerServer,
         Msg("the database returns from PostgreSQL {} to {}, which may refuse parts of it",
             {there, here}),
         {copy.source()},
         any});
  }
  if (const std::vector<std::string>& missing = target.extensions.missing; !missing.empty()) {
    losses->push_back({LossKind::kExtension,
                       Msg("PostgreSQL lacks these extensions: {}", {AbbreviatedList(missing)}),
                       {missing.begin(), missing.end()},
                       any,
                       Msg("install them")});
  }
  for (const auto& [name, reason] : target.extensions.refused) {
    losses->push_back({LossKind::kExtension,
                       Msg("PostgreSQL refuses the extension {}: {}", {name, reason}),
                       {name},
                       any,
                       Msg("do what PostgreSQL says")});
  }
}

void FitValues(const RefusedValues& values, Losses* losses) {
  const auto add = [losses](LossKind kind, MsgPattern pattern, const TableName& table,
                            const RefusedValues::OfTable& one) {
    const std::vector<std::string> names = ColumnNames({{table, one.columns}});
    Msg what = Msg(pattern, {Join(names, ", ")});
    if (one.at_most)
      what = Msg("{}. Only the restore can try them, so this is the worst case", {what});
    losses->push_back({kind,
                       what,
                       {names.begin(), names.end()},
                       CostOfRows(one.rows),
                       Msg("wait if the office still runs")});
  };
  for (const auto& [table, one] : values.emptied) {
    add(LossKind::kEmptiedValues,
        MsgPattern("SPSE was changing its tables, and old values that do not fit {} stay empty"),
        table, one);
  }
  for (const auto& [table, one] : values.lost) {
    add(LossKind::kRefusedRows,
        MsgPattern(
            "SPSE was changing its tables, and rows whose old values do not fit {} are lost"),
        table, one);
    losses->back().subjects = {table.Display()};
  }
}

// "en_US.UTF-8" and "en_US.utf8" are the same locale, and so are "id-ID" and "id_ID".
std::string PlainLocale(const postgres::Locale& locale) {
  std::string plain = absl::AsciiStrToLower(locale.collate + " " + locale.ctype + " " + locale.icu);
  std::erase_if(plain, [](char c) { return c == '-' || c == '_'; });
  return plain;
}

std::string ShownLocale(const postgres::Locale& locale) {
  return locale.collate + (locale.ctype == locale.collate ? "" : "/" + locale.ctype) +
         (locale.icu.empty() ? "" : " (ICU " + locale.icu + ")");
}

void FitLocale(const DatabaseCopy& copy, const TargetFacts& target, Losses* losses) {
  const mapping::DatabaseOffice& office = copy.office;
  const postgres::Locale wanted{office.encoding, office.collate, office.ctype, office.icu};
  Msg what,
      hint = Msg("this makes a database like that of the office: {}", {CreatedbCommand(office)});
  if (target.locale && !wanted.encoding.empty() && target.locale->encoding != wanted.encoding) {
    what =
        Msg("this database has the encoding {}, and the office has {}. So lengths and searches of "
            "text can be wrong",
            {target.locale->encoding, wanted.encoding});
  } else if (!target.missing_locale.empty()) {
    what = Msg("this server lacks the locale {}, so text is sorted in another order",
               {target.missing_locale});
    hint = Msg("install that locale, and restart PostgreSQL");
  } else if (target.locale && !wanted.collate.empty() &&
             PlainLocale(*target.locale) != PlainLocale(wanted)) {
    what =
        Msg("this database has the locale {}, and the office has {}. So text is sorted in another "
            "order",
            {ShownLocale(*target.locale), ShownLocale(wanted)});
  }
  if (!what.empty()) losses->push_back({LossKind::kLocale, what, {copy.source()}, {}, hint});
}

// The path comes from the log and is not trusted, so the commands never overwrite anything.
Loss LossOfBase(const BaseFacts& one, const std::string& dir) {
  const std::string link = "ln -sT -- " + ShellWord(dir) + " " + ShellWord(one.base);
  const std::string first = one.there == BaseFacts::There::kEmptyFolder
                                ? "rmdir -- " + ShellWord(one.base)
                                : "mkdir -p -- " + ShellWord(files::ParentOf(one.base) + "/");
  return {
      LossKind::kStoredPaths,
      Msg("rows hold paths below {}, which does not lead to {}. So SPSE will not find these files",
          {one.base, dir}),
      {one.base},
      {},
      one.there == BaseFacts::There::kOther
          ? Msg("if that is SPSE's folder, move it away, and then type: {}", {link})
          : Msg("if that is SPSE's folder, type: {}", {first + " && " + link})};
}

void FitFolder(const TargetFacts& target, Losses* losses) {
  std::vector<Msg> lost;
  if (!target.keeps.times) lost.push_back(Msg("times"));
  if (!target.keeps.modes) lost.push_back(Msg("modes"));
  if (!target.keeps.owners) lost.push_back(Msg("owners"));
  if (!lost.empty()) {
    losses->push_back({LossKind::kFileAccess,
                       Msg("the disk of {} does not keep these facts of files: {}",
                           {target.dir, Msg::Join(lost, ", ")}),
                       {target.dir},
                       {},
                       Msg("check who can read the bids there, or choose another disk")});
  }
  for (const BaseFacts& one : target.bases) {
    if (one.there != BaseFacts::There::kTheFolder) losses->push_back(LossOfBase(one, target.dir));
  }
}

void FitRights(const history::CapturedDatabase& captured, const TargetFacts& target,
               Losses* losses) {
  if (target.to_trust_schema.empty() && !target.awaits_schema) return;
  std::set<std::string> names, forbidden;
  for (const std::string* const dump : {&captured.pre_data, &captured.post_data}) {
    for (const SchemaObject& object : SplitSchema(*dump).objects) {
      if (NeedsSuperuser(object)) names.insert(object.What());
      // An object without a type is a setting of the session, whose refusal does not count.
      if (!object.type.empty() && !CheckSchemaSql(object.sql).ok()) forbidden.insert(object.What());
    }
  }
  if (target.awaits_schema && !forbidden.empty()) {
    losses->push_back(
        {LossKind::kRefusedParts,
         Msg("these parts of the database are never created from a log, nor is what needs them: {}",
             {AbbreviatedList(forbidden)}),
         forbidden,
         {},
         Msg("at the office, drop them, or replace them with an extension or with SQL functions")});
  }
  if (target.to_trust_schema.empty() || names.empty()) return;
  losses->push_back(
      {LossKind::kNeedsSuperuser,
       Msg("only a superuser may create these parts of the database: {}", {AbbreviatedList(names)}),
       names,
       {},
       TrustHint(target.to_trust_schema)});
}

}  // namespace

Msg TrustHint(const std::string& command) {
  return Msg(
      "a superuser can create them, but then the SQL of the log could take over this server. "
      "Only if nobody has broken into SPSE: {}",
      {command});
}

Losses LossesOnTarget(const RestorePlan& plan, const TargetFacts& target) {
  Losses losses = plan.losses;
  if (!plan.files.suspects.empty())
    losses.push_back(LossOfSuspectFiles(plan.files.suspects, target.restore_command));
  if (!plan.files.suspect_copies.empty())
    losses.push_back(LossOfSuspectCopies(plan.files.suspect_copies));
  if (plan.database) {
    FitServer(*plan.database, target, &losses);
    FitRights(plan.database->captured, target, &losses);
    FitValues(target.values, &losses);
    FitLocale(*plan.database, target, &losses);
  }
  for (const auto& [role, setting] : target.own_settings) {
    losses.push_back(
        {LossKind::kRoleSettings,
         Msg("the role {} has its own {} on this server, and none at the office", {role, setting}),
         {role},
         {},
         Msg("if nothing else needs it, type in psql: {}",
             {"ALTER ROLE " + postgres::QuoteIdent(role) + " RESET " + setting})});
  }
  FitFolder(target, &losses);
  return losses;
}

std::string CreatedbCommand(const mapping::DatabaseOffice& office) {
  std::string command = "createdb -T template0 -E " + ShellWord(office.encoding);
  if (!office.collate.empty() && office.collate == office.ctype) {
    command += " -l " + ShellWord(office.collate);
  } else if (!office.collate.empty() && !office.ctype.empty()) {
    command +=
        " --lc-collate " + ShellWord(office.collate) + " --lc-ctype " + ShellWord(office.ctype);
  }
  if (!office.icu.empty())
    command += " --locale-provider icu --icu-locale " + ShellWord(office.icu);
  return command + " -- " + ShellWord(office.name.empty() ? "spse" : office.name);
}

}  // namespace kembar::restore
