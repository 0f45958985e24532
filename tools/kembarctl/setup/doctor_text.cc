// SPDX-License-Identifier: Apache-2.0
#include "tools/kembarctl/setup/doctor_text.h"

#include <algorithm>
#include <utility>

#include "node/service/reader_clock.h"
#include "replicator/base/cause.h"
#include "replicator/schema/items.h"
#include "tools/common/status/next_steps.h"
#include "tools/common/status/verdict_facts.h"
#include "tools/kembarctl/terminal/format.h"
#include "tools/kembarctl/terminal/lines.h"

namespace kembar::ctl {
namespace {

// Gives a failed check its layer of dependency, which orders the next steps, and its source.
// `facts.places` is keyed by source name, so `lower_bound` finds the first of that kind. A check
// that does not block would not stop the work in an emergency, so it counts only as upkeep.
LocalFault FaultOfCheck(const CheckResult& check, const SituationFacts& facts) {
  if (!check.blocks) return {check.result, Layer::kUpkeep};
  if (check.program != "kembar-agent") return {check.result, Layer::kNode};
  const std::string kind(check.what == "documents" ? kDocumentsSources : kDatabaseSources);
  const auto source = facts.places.lower_bound(kind);
  const bool is_known = source != facts.places.end() && source->first.starts_with(kind);
  return {check.result, check.what == "running" ? Layer::kCapture : Layer::kAccess,
          is_known ? source->first : kind};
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

size_t CheckReport::Faults() const {
  const auto fails = [](const CheckResult& check) { return !check.result.ok(); };
  return static_cast<size_t>(std::ranges::count_if(checks, fails));
}

common::Json CheckReport::Json() const {
  common::Json faults = common::Json::array(), notes = common::Json::array();
  for (const CheckResult& check : checks) {
    const bool passes = check.result.ok();
    const Status& found = passes ? check.warning : check.result;
    if (found.ok()) continue;
    common::Json& list = passes ? notes : faults;
    list.push_back({{"number", list.size() + 1},
                    {"program", check.program},
                    {"what", check.what},
                    {passes ? "warning" : "fault", Capitalised(found.what())},
                    {"hint", found.advice()}});
  }
  return {{"faults", faults}, {"count", Faults()}, {"passed", Passed()}, {"notes", notes}};
}

std::string CheckReport::CountLine(bool is_critical) const {
  return is_critical ? SayLine("Critical: {count} {fault|faults}, {passed} {check|checks} passed.",
                               Faults(), Passed())
                     : SayLine("Warning: {count} {fault|faults}, {passed} {check|checks} passed.",
                               Faults(), Passed());
}

std::string CheckReport::Findings(const std::vector<NextStep>& steps) const {
  const auto hint_line = [](const Status& found) {
    return found.advice().empty() ? "" : SayLine("   {hint}", found.advice());
  };
  std::string faults, notes;
  size_t number = 0;
  for (const CheckResult& check : checks) {
    if (!check.result.ok()) {
      faults += SayLine("\n{number}. {fault}.", ++number, Capitalised(check.result.what()));
      const auto says_it = [hint = check.result.advice().English()](const NextStep& step) {
        return hint == step.command || hint == step.text.English();
      };
      if (std::ranges::none_of(steps, says_it)) faults += hint_line(check.result);
    } else if (!check.warning.ok()) {
      notes += SayLine("\nNote: {warning}.", Capitalised(check.warning.what())) +
               hint_line(check.warning);
    }
  }
  if (faults.empty() || !steps.empty()) return faults + notes;
  return faults + notes + SayLine("\nNext: type the commands, then kembarctl doctor");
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

DoctorReport::DoctorReport(Result<common::LogView> view, std::vector<CheckResult> checks,
                           std::vector<NextStep> steps, std::vector<office::DoubtEvidence> doubts)
    : view_(std::move(view)),
      checks_{std::move(checks)},
      steps_(std::move(steps)),
      doubts_(std::move(doubts)) {
  if (!view_.ok()) return;
  const SituationFacts facts = common::FactsOfView(*view_);
  for (CheckResult& check : checks_.checks) {
    if (IsOfLeftOutSite(facts, check.result)) check.result = check.result.WithHint({});
  }
}

common::Json DoctorReport::Json() const {
  LogVerdict verdict = view_.ok() ? view_->verdict : LogVerdict();
  verdict.safe = verdict.safe && checks_.Faults() == 0;
  common::Json json = checks_.Json();
  json.update(common::VerdictJson(verdict));
  json["next"] = common::StepsJson(steps_);
  json["in_doubt"] = common::ListOf(doubts_, office::DoubtEvidenceJson);
  return json;
}

// A server without faults may still protect nothing, so it begins with the verdict. A fault is a
// warning at least, and the first word is never milder than that of `status`.
std::string DoctorReport::Headline() const {
  const Language language = ReaderLanguage();
  const bool faultless = checks_.Faults() == 0;
  const std::string passed =
      Say("All {} checks of this server passed.", {CountMsg(checks_.Passed())}) + "\n";
  if (!view_.ok()) {
    if (faultless) {
      return SeverityWord(Severity::kUnknown, language) + ": " +
             Printable(Say(view_.status().what())) + ".\n" + passed;
    }
    // Without a site's verdict, an agent that reaches no node is known to record nothing.
    const auto is_cut_off = [](const CheckResult& check) {
      return check.program == "kembar-agent" && check.what == "nodes" && !check.result.ok();
    };
    return checks_.CountLine(std::ranges::any_of(checks_.checks, is_cut_off)) +
           Say("It is not known whether the data is safe, because no site has given its status.") +
           "\n";
  }
  const LogVerdict& verdict = view_->verdict;
  std::string recovery_point =
      Printable(common::RecoveryPointSummary(*view_, ReaderNowUs(), language));
  if (!recovery_point.empty()) recovery_point += "\n";
  if (!faultless)
    return checks_.CountLine(verdict.severity == Severity::kCritical) + recovery_point;
  return SeverityWord(verdict.severity, language) + ": " +
         Printable(VerdictSentence(verdict, ReaderNowUs(), language)) + ".\n" +
         (verdict.safe ? "" : recovery_point) + passed;
}

std::string DoctorReport::Text() const {
  std::string text = Headline() + checks_.Findings(steps_);
  for (const office::DoubtEvidence& evidence : doubts_)
    text += "\n" + Say(office::DoubtEvidenceText(evidence));
  return text + (steps_.empty() ? "" : "\n" + Say(common::StepsText(steps_)));
}

}  // namespace kembar::ctl
