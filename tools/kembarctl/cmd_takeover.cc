// SPDX-License-Identifier: Apache-2.0
// cmd_takeover.cc — `takeover`: makes this site run the office, says whether it could, or
// rehearses.
#include "tools/kembarctl/ask_rehearsal.h"
#include "tools/kembarctl/commands.h"
#include "tools/settings/saved_sites.h"
#include "tools/takeover/readiness.h"
#include "tools/takeover/rehearsal.h"
#include "tools/takeover/takeover.h"

namespace kembar::admin {
namespace {

Result<Answer> RunTakeover(Context* context, const TakeoverOptions& given, bool rehearse) {
  TakeoverOptions options = given;
  options.as_of = context->selected.as_of;
  options.reason = context->selected.reason;
  options.here = context->globals.here;
  options.tls = context->globals.tls;
  if (rehearse) {
    CatchRehearsalSignals();
    ASSIGN_OR_RETURN(Rehearsed done, Rehearse(context->handle, options, AskWhetherSpseWorked));
    return Answer{std::move(done.json), Fixed(done.text), done.passed ? kExitOk : kExitFailed,
                  done.trouble};
  }
  if (options.dry_run) {
    ASSIGN_OR_RETURN(Readiness found, CheckReadiness(context->handle, options));
    return Answer{std::move(found.json), Fixed(found.text), found.ready ? kExitOk : kExitFailed};
  }
  if (options.due || options.remember) {
    return WrongUsage(Msg("{} requires {}", {options.due ? "--due" : "--remember", "--dry-run"}),
                      Msg::Plain("kembarctl takeover --help"));
  }
  ASSIGN_OR_RETURN(TakenOver done, TakeOverOffice(context->handle, options));
  return Answer{std::move(done.json), Fixed(done.text), kExitOk, done.trouble};
}

}  // namespace

void AddTakeoverCommand(CommandLine* line) {
  const auto o = std::make_shared<TakeoverOptions>();
  o->config_dir = kConfigDir;
  const auto rehearse = std::make_shared<bool>();
  line->Add("takeover", Msg("Run the office at this site: after a disaster, or on the way home"),
            [o, rehearse](Context* context) { return RunTakeover(context, *o, *rehearse); })
      .Is({.group = Group::kBadDay,
           .brief = Words("Run the office at this site"),
           .past_damage = true,
           .restores = true})
      .Option("--to", &o->to, Msg("This site"))
      .Option("--without", &o->without, Msg("A site that is lost; may be repeated"),
              {.one_value = true})
      .Option("--dry-run", &o->dry_run, Msg("Only say whether it would work here"))
      .Option("--rehearse", rehearse.get(),
              Msg("Try SPSE here on restored data, while the office works on"),
              {.excludes = "--dry-run"})
      .Option("--due", &o->due, Msg("For the timer: only if this site was set up to take over"))
      .Option("--remember", &o->remember,
              Msg("Write the options into takeover.toml, for the real takeover"))
      .Option("--dsn", &o->dsn, Msg("Any database of the server to use, as its superuser"))
      .Option("--database", &o->database,
              Msg("The name of the new database (default: as at the office)"))
      .Option("--set-aside", &o->set_aside,
              Msg("A database of this server that nobody needs; it is renamed"))
      .Option("--extension", &o->extensions,
              Msg("An extension that a superuser may create; may be repeated"), {.one_value = true})
      .Option("--dir", &o->dir,
              Msg("Where the files go (default: the empty directory at the office's path)"))
      .Option("--owner", &o->owner,
              Msg("USER[:GROUP] who gets all files (default: as at the office)"))
      .Option("--config-dir", &o->config_dir, Msg("Where agent.toml and the mapping go"))
      .Option("--no-start", &o->no_start, Msg("Start and stop no service"))
      .Option("--trust-schema", &o->trust_schema, Msg("Run the SQL of the log as a superuser"))
      .Option("--accept-loss", &o->accept_loss, Msg("Continue although data may be missing"))
      .Option("--emergency", &o->emergency,
              Msg("Accept a loss without approval, if no colleague can be reached"))
      .Shared({"--as-of", "--reason"})
      .Footer(
          Msg("Shows its plan and what can be lost, and asks once. If it is interrupted, type it "
              "again.\nWithout --without, it first waits for the last row and file of the other "
              "site.\nThe command takeover also restores the data of SPSE; failover only changes "
              "the primary site after a loss, and switchover does so while both sites work."));
}

}  // namespace kembar::admin
