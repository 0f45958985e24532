// SPDX-License-Identifier: Apache-2.0
#include "tools/kembarctl/setup/doctor_text.h"

#include <algorithm>
#include <utility>

#include "node/service/reader_clock.h"
#include "replicator/base/cause.h"
#include "replicator/schema/items.h"
#include "tools/common/status/next_steps.h"
#include "tools/common/status/verdict_facts.h"
#include "tools/kembarctl/base/context.h"
#include "tools/kembarctl/terminal/format.h"

namespace kembar::ctl {
namespace {

// What a check has looked at. A fault that does not block is no finding of a probe.
LocalFault FaultOfCheck(const CheckResult& check, const SituationFacts& facts) {
  if (!check.blocks) return {check.result, Layer::kUpkeep};
  if (check.program != "kembar-agent") return {check.result, Layer::kNode};
  const std::string kind(check.what == "documents" ? kDocumentsSources : kDatabaseSources);
  const auto source = facts.places.lower_bound(kind);
  const bool is_known = source != facts.places.end() && source->first.starts_with(kind);
  return {check.result, check.what == "running" ? Layer::kCapture : Layer::kAccess,
          is_known ? source->first : kind};
}

// The first lines of `doctor` for a server without faults. It may still protect nothing.
std::string DoctorHeadline(const Result<LogVerdict>& asked, const std::string& recovery_point,
                           size_t passed) {
  const Language language = ReaderLanguage();
  const std::string checks = Say("All {} checks of this server passed.", {CountMsg(passed)});
  if (!asked.ok()) {
    return SeverityWord(Severity::kUnknown, language) + ": " +
           Printable(Say(asked.status().what())) + ".\n" + checks + "\n";
  }
  std::string text = SeverityWord(asked->severity, language) + ": " +
                     Printable(VerdictSentence(*asked, ReaderNowUs(), language)) + ".\n";
  if (!asked->safe && !recovery_point.empty()) text += Printable(recovery_point) + "\n";
  return text + checks + "\n";
}

// A hint that has become a step is printed only there.
common::Json WithoutHintsOf(const std::vector<NextStep>& steps, common::Json answer) {
  for (common::Json& fault : answer["faults"]) {
    const std::string hint = common::MsgOf(fault["hint"]).English();
    const auto says_it = [&hint](const NextStep& step) {
      return hint == step.command || hint == step.text.English();
    };
    if (std::ranges::any_of(steps, says_it)) fault["hint"] = nullptr;
  }
  return answer;
}

std::vector<CheckResult> WithoutHintsForLeftOutSites(const common::LogView& view,
                                                     std::vector<CheckResult> checks) {
  const SituationFacts facts = common::FactsOfView(view);
  for (CheckResult& check : checks) {
    if (IsOfLeftOutSite(facts, check.result)) check.result = check.result.WithHint({});
  }
  return checks;
}

}  // namespace

std::string WaitingLine(const std::vector<Awaited>& awaited, int64_t waited_s, size_t columns) {
  std::string line;
  std::vector<Msg> names;
  for (const Awaited& one : awaited) {
    // A check that asks several nodes does not know which of them is silent. Another one may.
    const auto is_more_exact = [&one](const Awaited& other) {
      return one.kind == Awaited::kNode && other.kind == one.kind && other.name != one.name &&
             one.name.find(other.name) != std::string::npos;
    };
    if (std::ranges::any_of(awaited, is_more_exact)) continue;
    names.push_back(one.ToMsg());
    const std::string longer =
        Printable(Say("{} s: waiting for {}", {waited_s, Msg::Join(names, "; ")}));
    if (!line.empty() && DisplayWidth(longer) >= columns) break;
    line = longer;
  }
  while (!line.empty() && DisplayWidth(line) >= columns) {
    while (line.size() > 1 && (line.back() & 0xC0) == 0x80) line.pop_back();  // within a character
    line.pop_back();
  }
  return line;
}

Answer FaultsOf(const std::vector<CheckResult>& checks) {
  common::Json faults = common::Json::array(), notes = common::Json::array();
  // `key` is "fault", or "warning" for a risk that a check names although it passes.
  const auto add = [](const CheckResult& check, const char* key, const Status& found,
                      common::Json* list) {
    if (found.ok()) return;
    list->push_back({{"number", list->size() + 1},
                     {"program", check.program},
                     {"what", check.what},
                     {key, Capitalised(found.what())},
                     {"hint", found.advice()}});
  };
  for (const CheckResult& check : checks) {
    add(check, "fault", check.result, &faults);
    if (check.result.ok()) add(check, "warning", check.warning, &notes);
  }
  const common::Json json = {{"faults", faults},
                             {"count", faults.size()},
                             {"passed", checks.size() - faults.size()},
                             {"notes", notes}};
  const Layout hint = If("hint", Line("   {hint}"));
  const Layout noted = Each("notes", Stack({Line("\nNote: {warning}."), hint}));
  const Layout again =
      [line = Line("\nNext: type the commands, then kembarctl doctor")](const common::Json& all) {
        return all.contains("next") && !all["next"].empty() ? "" : line(all);
      };
  if (faults.empty()) return Answer{json, Stack({Line("All {passed} checks passed."), noted})};
  return Answer{json,
                Stack({Line("Warning: {count} {fault|faults}, {passed} {check|checks} passed."),
                       Each("faults", Stack({Line("\n{number}. {fault}."), hint})), noted, again}),
                kExitFailed};
}

std::vector<NextStep> DoctorSteps(const Result<common::LogView>& view, const std::string& here,
                                  const std::vector<CheckResult>& checks,
                                  std::vector<LocalFault> faults) {
  SituationFacts facts =
      view.ok() ? common::FactsOfView(*view) : SituationFacts{.primary = here, .here = here};
  if (view.ok() && view->verdict.safe) facts.alarms.clear();
  for (const CheckResult& check : checks) {
    if (!check.result.ok()) faults.push_back(FaultOfCheck(check, facts));
  }
  // A fault with the same cause has shown the evidence already.
  const bool is_shown = std::ranges::any_of(facts.sites, [&faults](const auto& site) {
    const auto cause_of = [](const LocalFault& fault) { return fault.found.cause(); };
    const Cause cause = site.unreached.cause();
    return cause != Cause::kNone && std::ranges::count(faults, cause, cause_of) > 0;
  });
  std::vector<NextStep> steps = StepsAfterProbes(std::move(facts), faults);
  for (NextStep& step : steps) {
    if (is_shown) step.seen = {};
  }
  return steps;
}

CheckResult CheckOfServerFault(const LocalFault& fault, const std::vector<NextStep>& next) {
  const bool are_next = std::ranges::all_of(fault.steps, [&next](const NextStep& own) {
    return std::ranges::any_of(next, [&own](const NextStep& step) {
      return step.text == own.text && step.command == own.command;
    });
  });
  return {.what = "PostgreSQL",
          .result = are_next ? fault.found : fault.found.WithHint(AdviceOf(fault.steps)),
          .program = "kembar-agent"};
}

Answer DoctorAnswer(const Result<common::LogView>& view, const std::vector<CheckResult>& checks,
                    const std::string& doubts, const std::vector<NextStep>& steps) {
  Answer answer = FaultsOf(view.ok() ? WithoutHintsForLeftOutSites(*view, checks) : checks);
  const Result<LogVerdict> asked = view.ok() ? Result<LogVerdict>(view->verdict) : view.status();
  LogVerdict verdict = asked.ok() ? *asked : LogVerdict();
  const bool faultless = answer.code == kExitOk;
  verdict.safe = verdict.safe && faultless;
  answer.json.update(common::VerdictJson(verdict));
  const std::string recovery_point =
      view.ok() ? common::RecoveryPointSummary(*view, ReaderNowUs(), ReaderLanguage()) : "";
  std::string head = recovery_point.empty() ? "" : Printable(recovery_point) + "\n";
  if (faultless) head = DoctorHeadline(asked, recovery_point, answer.json["passed"].get<size_t>());
  if (!faultless && !view.ok())
    head = Say("It is not known whether the data is safe, because no site has given its status.") +
           "\n";
  // Without a site's verdict, an agent that reaches no node is known to record nothing.
  const auto is_cut_off = [](const CheckResult& check) {
    return check.program == "kembar-agent" && check.what == "nodes" && !check.result.ok();
  };
  const bool is_critical = verdict.severity == Severity::kCritical ||
                           (!view.ok() && std::ranges::any_of(checks, is_cut_off));
  // A fault is a warning at least, and the first word is never milder than that of `status`.
  const Layout critical = Line("Critical: {count} {fault|faults}, {passed} {check|checks} passed.");
  answer.json["next"] = common::StepsJson(steps);
  const std::string next = doubts + (steps.empty() ? "" : "\n" + Say(common::StepsText(steps)));
  answer.layout = [=, faults = answer.layout](const common::Json& json) {
    const std::string text = faults(WithoutHintsOf(steps, json));
    const size_t second_line = text.find('\n') + 1;
    const std::string count = is_critical ? critical(json) : text.substr(0, second_line);
    return (faultless ? "" : count) + head + text.substr(second_line) + next;
  };
  return answer;
}

}  // namespace kembar::ctl
