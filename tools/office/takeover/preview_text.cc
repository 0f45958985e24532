// SPDX-License-Identifier: Apache-2.0
#include "tools/office/takeover/preview_text.h"

#include <algorithm>
#include <ranges>
#include <set>

#include "node/service/language.h"
#include "node/service/reader_clock.h"
#include "replicator/base/escape.h"
#include "replicator/health/recovery/recovery_text.h"
#include "replicator/text/paragraphs.h"
#include "tools/office/takeover/repair_commands.h"
#include "tools/restore/plan/restore_plan.h"

namespace kembar::office {
namespace {

Msg NotesOfPlan(const TakeoverPreview& preview) {
  std::vector<Msg> notes = preview.agenda.warnings;
  notes.insert(notes.end(), preview.notes.begin(), preview.notes.end());
  return restore::PlanText(notes, {});
}

Msg OutcomeOfPlan(const TakeoverPreview& preview) {
  const std::optional<RecoveryAccount>& account = preview.account;
  const restore::Losses losses = account ? BeyondAccount(preview.losses, *account) : preview.losses;
  return Paragraphs(
      {account ? AccountText(*account, preview.labels, preview.site, preview.log) : Msg(),
       restore::LossesText(losses, preview.more_may_come),
       RepairsText(preview.repairs, /*config_dir=*/""),
       ConcernedTendersText(losses, preview.repairs, preview.labels)});
}

}  // namespace

std::vector<std::string> PackagesOfOutcome(const RecoveryAccount& account,
                                           const restore::Losses& losses,
                                           const RepairCommands& repairs) {
  std::vector<std::string> packages = account.Packages();
  packages.append_range(std::views::keys(account.earlier));
  for (const restore::Loss& loss : losses) packages.append_range(loss.cost.packages);
  if (!repairs.shortfall.contains("spoiled")) return packages;
  for (const common::Json& one : repairs.shortfall.at("spoiled"))
    packages.push_back(one.value("package", ""));
  return packages;
}

Msg ConcernedTendersText(const restore::Losses& losses, const RepairCommands& repairs,
                         const PackageLabels& labels) {
  std::vector<PackageLabel> tenders = ByDeadline(PackagesOfOutcome({}, losses, repairs), labels);
  std::erase_if(tenders,
                [](const PackageLabel& one) { return one.code.empty() && one.title.empty(); });
  if (tenders.empty()) return {};
  Msg text = Msg("That concerns these tenders:") + "\n";
  for (size_t i = 0; i < std::min(tenders.size(), kTendersListed); ++i)
    text += TenderListItem(tenders[i]);
  if (tenders.size() <= kTendersListed) return text;
  return text + Msg("and {} more", {CountMsg(tenders.size() - kTendersListed)}) + "\n";
}

Msg AccountText(const RecoveryAccount& account, const PackageLabels& labels,
                const std::string& site, const std::string& log) {
  const RecoveryStyle style{RecoveryStage::kTakeover, site, ReaderNowUs()};
  const std::string report = "kembarctl report --log " + ShellWord(log);
  return RecoveryLines(DescribeRecovery(account, labels, style),
                       Msg("After the takeover, see all: {}", {report}));
}

restore::Losses BeyondAccount(restore::Losses losses, const RecoveryAccount& account) {
  std::set<std::string> paths;
  const auto is_told = [&account](const std::string& one) { return account.CountOf(one) > 0; };
  for (const auto* list : {&account.earlier, &account.accepted, &account.missing}) {
    for (const auto& [package, files] : *list) paths.insert_range(files.paths);
    // The list of lost files does not say that one differs from its row, so that loss stays.
    std::erase_if(losses, [&](const restore::Loss& one) {
      const bool differs = one.kind == restore::LossKind::kMismatch && list != &account.missing;
      return (differs || one.kind == restore::LossKind::kMissingFiles) && !one.subjects.empty() &&
             std::ranges::includes(paths, one.subjects) &&
             std::ranges::all_of(one.cost.packages, is_told);
    });
  }
  return losses;
}

Msg OutlookText(const TakeoverPreview& preview) {
  return Paragraphs({NotesOfPlan(preview), OutcomeOfPlan(preview)});
}

Msg QuestionText(const TakeoverPreview& preview, const Msg& cautions,
                 const std::optional<std::map<std::string, std::string>>& done) {
  const std::string site = SiteName(preview.site);
  const Msg heading =
      done ? Msg("The takeover by {} goes on:", {site}) : Msg("{} takes over:", {site});
  const Msg steps = done ? AgendaText(preview.agenda, *done) : AgendaText(preview.agenda, {});
  return Paragraphs({heading + "\n" + steps + NotesOfPlan(preview), LacksText(preview.agenda.lacks),
                     OutcomeOfPlan(preview), cautions}) +
         "\n";
}

Msg DryRunText(const TakeoverPreview& preview, const Msg& duration, const std::string& saved_in) {
  const std::string site = SiteName(preview.site);
  const std::vector<CheckResult>& lacks = preview.agenda.lacks;
  Msg verdict, next;
  if (!lacks.empty()) {
    const Msg problems = Msg("{} {problem|problems}", {CountMsg(lacks.size())});
    verdict = Msg("{} is not ready to take over: {}", {site, problems}) + ".";
    next = Msg("Next: {}", {Msg("fix the following, and repeat the dry run.")}) + "\n" +
           LacksText(lacks);
  } else if (saved_in.empty()) {
    verdict = Msg("{} could take over. Nothing was changed.", {site});
  } else {
    verdict = Msg("{} could take over. Your choice is in {}.", {site, saved_in});
  }
  const Msg steps = AgendaText(preview.agenda, {});
  return Paragraphs(
      {verdict, steps.empty() ? duration : steps + duration, OutlookText(preview), next});
}

}  // namespace kembar::office
