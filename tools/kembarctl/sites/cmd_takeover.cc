// SPDX-License-Identifier: Apache-2.0
// cmd_takeover.cc — `takeover`: makes this site run the office, says whether it could, or
// rehearses.
#include "tools/common/settings/saved_sites.h"
#include "tools/kembarctl/base/commands.h"
#include "tools/kembarctl/base/next_step.h"
#include "tools/kembarctl/sites/ask_rehearsal.h"
#include "tools/kembarctl/terminal/screen.h"
#include "tools/office/drills/rehearsal.h"
#include "tools/office/takeover/fill.h"
#include "tools/office/takeover/readiness.h"
#include "tools/office/takeover/takeover.h"

namespace kembar::ctl {
namespace {

// The library words a takeover, a dry run and a rehearsal itself.
struct TakeoverReport {
  common::Json json;
  Msg text;
  bool passed = true;
  Status error = {};
  std::string next = {};

  common::Json Json() const { return json; }
  std::string Text() const { return Say(text) + next; }
  int ExitCode() const { return passed ? kExitOk : kExitFailed; }
  Status Error() const { return error; }
};

Result<TakeoverReport> RunTakeover(Context* context, const common::TakeoverOptions& given) {
  common::TakeoverOptions options = given;
  options.as_of = context->selected.as_of;
  options.reason = context->selected.reason;
  options.here = context->globals.here;
  options.tls = context->globals.tls;
  options.one_screen = OutputsShareScreen();
  options.for_program = context->globals.output == "json";
  if (!options.wait_for.empty() && options.wait_for != "open" && options.wait_for != "all")
    return WrongUsage(Msg("--wait-for must be open or all"),
                      Msg::Plain("kembarctl takeover --help"));
  if (options.fill) {
    ASSIGN_OR_RETURN(office::TakeoverResult done, office::RunFill(context->handle, options));
    return TakeoverReport{std::move(done.json), done.text};
  }
  if (options.rehearse) {
    if (context->restore_target.IsLastGoodFiles()) {
      return WrongUsage(Msg("a rehearsal cannot use --as-of last-good-files"),
                        Msg("--dry-run shows what such a takeover would bring"));
    }
    CatchRehearsalSignals();
    ASSIGN_OR_RETURN(office::RehearsalOutcome done,
                     office::Rehearse(context->handle, options, AskWhetherSpseWorked));
    return TakeoverReport{std::move(done.json), done.text, done.passed, done.trouble};
  }
  if (options.dry_run) {
    ASSIGN_OR_RETURN(office::Readiness found, office::CheckReadiness(context->handle, options));
    return TakeoverReport{std::move(found.json), found.text, found.ready};
  }
  if (options.due || options.remember) {
    return WrongUsage(Msg("{} requires {}", {options.due ? "--due" : "--remember", "--dry-run"}),
                      Msg::Plain("kembarctl takeover --help"));
  }
  ASSIGN_OR_RETURN(office::TakeoverResult done, office::TakeOverOffice(context->handle, options));
  return TakeoverReport{std::move(done.json), done.text, /*passed=*/true, done.trouble,
                        done.trouble.ok() ? "\n" + NextStatusText(*context) : ""};
}

}  // namespace

void AddTakeoverCommand(CommandLine* line) {
  const auto o = std::make_shared<common::TakeoverOptions>();
  o->config_dir = common::kConfigDir;
  line->Add("takeover", Msg("Run the office at this site: after a disaster, or for a failback"),
            RunTakeover, o)
      .Is({.brief = MsgPattern("Run the office at this site"),
           .past_damage = true,
           .restores = true});
  for (const common::TakeoverOption& option : common::TakeoverOptionTable()) {
    const auto add = [&](auto member) {
      line->Option(std::string(option.name), &(o.get()->*member), Msg(option.about),
                   {.one_value = option.IsList(), .excludes = option.excludes});
    };
    if (!option.about.english.empty()) std::visit(add, option.value);
  }
  line->Shared({"--as-of", "--reason"})
      .Footer(
          Msg("Shows its plan and what can be lost, and asks once. If it is interrupted, type it "
              "again.\nWithout --without, it first waits for the last row and file of the other "
              "site.\nThe command takeover also restores the data of SPSE; failover only changes "
              "the primary site after a loss, and switchover does so while both sites work."));
}

}  // namespace kembar::ctl
