// SPDX-License-Identifier: Apache-2.0
#include "tools/restore/plan/loss.h"

#include <algorithm>
#include <array>

#include "node/service/language.h"
#include "replicator/base/join.h"
#include "replicator/base/time.h"
#include "replicator/health/conditions/gaps.h"
#include "replicator/log/record.h"
#include "replicator/schema/items.h"
#include "replicator/text/commands_in_text.h"
#include "replicator/text/file_names.h"
#include "replicator/text/paragraphs.h"

namespace kembar::restore {
namespace {

struct PolicyRow {
  LossKind kind;
  std::string_view id;
  LossOrigin origin;
  std::array<LossPolicy, 5> of;  // by RestoreKind
  bool repairable_later = false;
};

constexpr auto PolicyTable() {
  using enum LossKind;
  using enum LossOrigin;
  using enum LossPolicy;
  // clang-format off
  return std::to_array<PolicyRow>({
    //                                              takeover dry run rehearsal drill  restore
    {kInitialSync,    "first-copy",      kLog,     {kAsk,  kRefuse, kAsk,    kWait,   kNote}},
    {kGap,            "gap",             kLog,     {kNote, kNote,   kNote,   kRefuse, kNote}},
    {kAcceptedGap,    "accepted-gap",    kLog,     {kNote, kNote,   kNote,   kNote,   kNote}},
    {kSourceInDoubt,  "source-in-doubt", kLog,     {kNote, kNote,   kNote,   kNote,   kNote}},
    {kExcluded,       "excluded",        kLog,     {kNote, kNote,   kNote,   kNote,   kNote}},
    {kAwaitsCopy,     "awaits-copy",     kLog,     {kNote, kNote,   kNote,   kRefuse, kNote}},
    {kUnknownValues,  "unknown-values",  kLog,     {kAsk,  kAsk,    kAsk,    kRefuse, kNote}},
    {kLaterWork,      "later-work",      kLog,     {kNote, kNote,   kNote,   kNote,   kNote}},
    {kFilesLeftOut,   "files-left-out",  kLog,     {kNote, kNote,   kNote,   kNote,   kNote}},
    {kFilesSetBack,   "files-set-back",  kLog,     {kNote, kNote,   kNote,   kNote,   kNote}},
    {kUnprovenFiles,  "unproven-files",  kLog,     {kNote, kNote,   kNote,   kNote,   kNote}},
    {kUncheckedRows,  "unchecked-rows",  kLog,     {kNote, kNote,   kNote,   kNote,   kNote}},
    {kSuspectFiles,   "suspect-files",   kLog,     {kNote, kNote,   kNote,   kNote,   kNote}, true},
    {kSuspectCopies,  "suspect-copies",  kLog,     {kNote, kNote,   kNote,   kNote,   kNote}, true},
    {kErased,         "released",        kLog,     {kNote, kNote,   kNote,   kNote,   kRefuse}},
    {kMissingFiles,   "missing-files",   kLog,     {kNote, kNote,   kNote,   kNote,   kNote}},
    {kMismatch,       "mismatch",        kLog,     {kNote, kNote,   kNote,   kNote,   kNote}},
    {kPassedOver,     "passed-over",     kLog,     {kNote, kNote,   kNote,   kNote,   kNote}},
    {kSpoiled,        "spoiled",         kLog,     {kNote, kNote,   kNote,   kNote,   kNote}},
    {kNotKnown,       "not-known",       kLog,     {kNote, kNote,   kNote,   kNote,   kNote}},
    {kOlderServer,    "older-server",    kTarget,  {kAsk,  kRefuse, kAsk,    kNote,   kNote}},
    {kFormerServer,   "former-server",   kTarget,  {kNote, kNote,   kNote,   kNote,   kNote}},
    {kExtension,      "extension",       kTarget,  {kAsk,  kRefuse, kAsk,    kNote,   kNote}},
    {kNeedsSuperuser, "needs-superuser", kBuilt,   {kNote, kNote,   kNote,   kNote,   kNote}},
    {kEmptiedValues,  "emptied-values",  kBuilt,   {kAsk,  kAsk,    kAsk,    kRefuse, kRefuse}},
    {kRefusedRows,    "refused-rows",    kBuilt,   {kAsk,  kAsk,    kAsk,    kRefuse, kRefuse}},
    {kLocale,         "locale",          kBuilt,   {kNote, kNote,   kNote,   kNote,   kNote}},
    {kRoleSettings,   "role-settings",   kTarget,  {kNote, kNote,   kNote,   kNote,   kNote}, true},
    {kFileAccess,     "file-access",     kTarget,  {kNote, kNote,   kNote,   kNote,   kNote}, true},
    {kStoredPaths,    "stored-paths",    kTarget,  {kNote, kRefuse, kNote,   kNote,   kNote}, true},
    {kUnprovenSwitch, "unproven-switch", kSwitch,  {kAsk,  kAsk,    kNote,   kNote,   kNote}},
    {kDamagedRecords, "damaged-records", kSwitch,  {kAsk,  kAsk,    kNote,   kNote,   kNote}},
    {kAbsentContents, "absent-contents", kSwitch,  {kAsk,  kAsk,    kNote,   kNote,   kNote}},
    {kSilentAgent,    "silent-agent",    kSources, {kAsk,  kAsk,    kNote,   kNote,   kNote}},
    {kBlockedSource,  "blocked-source",  kSources, {kNote, kNote,   kNote,   kNote,   kNote}},
    {kStillWorks,     "still-works",     kSources, {kAsk,  kAsk,    kNote,   kNote,   kNote}},
    {kChangedTarget,  "changed-target",  kSources, {kAsk,  kAsk,    kNote,   kNote,   kNote}},
    {kRefusedParts,   "refused-parts",   kResult,  {kFail, kRefuse, kRefuse, kRefuse, kRefuse}},
    {kNotValid,       "not-valid",       kResult,  {kNote, kNote,   kRefuse, kRefuse, kNote}},
    {kLowSequence,    "low-sequence",    kResult,  {kNote, kNote,   kNote,   kRefuse, kNote}},
    {kUnusable,       "unusable",        kResult,  {kNote, kNote,   kNote,   kRefuse, kNote}},
    {kRowsDiffer,     "rows-differ",     kResult,  {kAsk,  kAsk,    kRefuse, kRefuse, kRefuse}},
    {kFilesDiffer,    "files-differ",    kResult,  {kAsk,  kAsk,    kRefuse, kRefuse, kRefuse}}});
  // clang-format on
}
constexpr auto kPolicies = PolicyTable();
static_assert(kPolicies.size() == kLossKinds);
static_assert(std::ranges::is_sorted(kPolicies, {}, &PolicyRow::kind));

const PolicyRow& PolicyRowOf(LossKind kind) { return kPolicies.at(static_cast<size_t>(kind)); }

// Whether the loss is transient (kTransientProblem). `status` reports these anyway, and the alarm
// of a failed check would outlast them.
bool EndsByItself(const Loss& loss) {
  if (loss.kind == LossKind::kInitialSync)
    return loss.subjects.begin()->starts_with(kDocumentsSources);
  return loss.kind == LossKind::kUnknownValues || loss.kind == LossKind::kEmptiedValues ||
         loss.kind == LossKind::kRefusedRows;
}

bool StopsCommand(const Loss& loss, RestoreKind command, bool accept_loss) {
  const LossPolicy policy = PolicyOf(loss.kind, command);
  return policy != LossPolicy::kNote && policy != LossPolicy::kFail &&
         (policy != LossPolicy::kAsk || !accept_loss);
}

enum class LossHeading : uint8_t { kLost, kOnItsWay, kToCheck };

LossHeading HeadingOfLoss(const Loss& loss, bool more_may_come) {
  using enum LossKind;
  const LossKind kind = loss.kind;
  if (CanBeRepairedLater(kind) || kind == kLocale || kind == kFormerServer || kind == kNotValid ||
      kind == kLowSequence || kind == kUnusable || kind == kFilesLeftOut || kind == kFilesSetBack ||
      kind == kUnprovenFiles || kind == kUncheckedRows ||
      (kind == kPassedOver && loss.cost.files == 0U))
    return LossHeading::kToCheck;
  const bool is_half =
      kind == kMissingFiles || kind == kMismatch || kind == kPassedOver || kind == kSpoiled;
  return more_may_come && is_half ? LossHeading::kOnItsWay : LossHeading::kLost;
}

Msg CommandLinesOfLoss(const std::vector<std::string>& commands, bool all) {
  const size_t bytes_max = all ? SIZE_MAX : 500;
  Msg lines;
  size_t shown = 0;
  for (size_t bytes = 0; shown < commands.size() && bytes < bytes_max; ++shown) {
    lines += "\n  " + Msg::Plain(commands[shown]);
    bytes += commands[shown].size();
  }
  if (shown == commands.size()) return lines;
  return lines + "\n" +
         Msg("These are {} of {} commands. The takeover prints all of them when it ends.",
             {CountMsg(shown), CountMsg(commands.size())});
}

common::Json CostJson(const LossCost& cost) {
  return {{"rows", common::OrNull(cost.rows)},
          {"files", common::OrNull(cost.files)},
          {"packages", cost.packages}};
}

LossCost CostFrom(const common::Json& json) {
  const auto count = [&json](const char* key) {
    return json.at(key).is_null() ? kUncounted : std::optional(json.at(key).get<uint64_t>());
  };
  return {count("rows"), count("files"), json.at("packages").get<std::set<std::string>>()};
}

}  // namespace

void LossCost::AddPackage(const std::string& package) {
  if (package != kNoPackage) packages.insert(package);
}

LossCost UncountedOf(const std::string& source) {
  return source.starts_with(kDatabaseSources) ? LossCost{.rows = kUncounted}
                                              : LossCost{.files = kUncounted};
}

const Loss* FindLoss(const Losses& losses, LossKind kind) {
  const auto found = std::ranges::find(losses, kind, &Loss::kind);
  return found == losses.end() ? nullptr : &*found;
}

bool IsCovered(const Loss& loss, const Losses& shown) {
  return std::ranges::any_of(shown, [&loss](const Loss& one) {
    return one.kind == loss.kind && std::ranges::includes(one.subjects, loss.subjects) &&
           one.cost.rows.value_or(UINT64_MAX) >= loss.cost.rows.value_or(UINT64_MAX) &&
           one.cost.files.value_or(UINT64_MAX) >= loss.cost.files.value_or(UINT64_MAX);
  });
}

std::string_view LossId(LossKind kind) { return PolicyRowOf(kind).id; }

LossOrigin OriginOf(LossKind kind) { return PolicyRowOf(kind).origin; }

bool CanBeRepairedLater(LossKind kind) { return PolicyRowOf(kind).repairable_later; }

LossPolicy PolicyOf(LossKind kind, RestoreKind command) {
  return PolicyRowOf(kind).of.at(static_cast<size_t>(command));
}

std::vector<CheckResult> BlockingLosses(const Losses& losses, RestoreKind command,
                                        bool accept_loss) {
  std::vector<CheckResult> obstacles;
  for (const Loss& loss : losses) {
    if (!StopsCommand(loss, command, accept_loss)) continue;
    Status error = LossError(loss);
    // The first three kinds: a takeover, its dry run, and a rehearsal.
    if (command <= RestoreKind::kRehearsal && !accept_loss &&
        PolicyOf(loss.kind, RestoreKind::kTakeover) == LossPolicy::kAsk) {
      error =
          error.WithHint(Msg("{}; or add --accept-loss to go on with this loss", {error.advice()}));
    }
    obstacles.push_back({EndsByItself(loss) ? kTransientProblem : "loss", std::move(error)});
  }
  return obstacles;
}

Losses NonBlockingLosses(Losses losses, RestoreKind command, bool accept_loss) {
  std::erase_if(losses, [&](const Loss& one) { return StopsCommand(one, command, accept_loss); });
  return losses;
}

std::string AbbreviatedList(const std::vector<std::string>& names) {
  constexpr ptrdiff_t kNamed = 5;
  if (std::ssize(names) <= kNamed) return Join(names, ", ");
  return Join(std::vector(names.begin(), names.begin() + kNamed), ", ") + ", …";
}

std::string AbbreviatedList(const std::set<std::string>& names) {
  return AbbreviatedList(std::vector(names.begin(), names.end()));
}

Msg CostMsg(const LossCost& cost) {
  const size_t named = cost.files == 0U ? 5 : 20;  // people must ask for files again
  Msg both = RowsAndFilesMsg(cost.rows, cost.files);
  if (both.empty() || cost.packages.empty()) return both;
  return Msg("{}, in {} {package|packages} ({})",
             {both, CountMsg(cost.packages.size()),
              SubjectsMsg({cost.packages.begin(), cost.packages.end()}, named)});
}

Status LossError(const Loss& loss) {
  const Msg cost = CostMsg(loss.cost);
  Msg hint = loss.hint;
  if (const auto& earlier = loss.instead) {
    const Msg later = CostMsg(earlier->cost);
    hint =
        Msg("{}; or add --as-of {} for the last complete recovery point, {}, which leaves out {}",
            {hint, earlier->as_of, TimestampMsg(earlier->time_us),
             later.empty() ? Msg("no later row or file") : later});
  }
  return {Code::kPrecondition,
          cost.empty() ? loss.what : Msg("{}. That concerns {}", {loss.what, cost}), hint};
}

Msg LossText(const Loss& loss) { return Capitalised(LossError(loss).what()) + "."; }

Loss WithDisplayNames(Loss loss) {
  using enum LossKind;
  // The other kinds name no file, or name it as the file system does.
  constexpr LossKind kOfEncodedPaths[] = {
      kGap,          kAcceptedGap, kFilesLeftOut, kSuspectFiles,  kSuspectCopies, kErased,
      kMissingFiles, kMismatch,    kPassedOver,   kChangedTarget, kFilesDiffer};
  if (std::ranges::count(kOfEncodedPaths, loss.kind) > 0) loss.what = WithShownPaths(loss.what);
  return loss;
}

Msg LossesText(const Losses& losses, bool more_may_come, bool all_commands) {
  constexpr std::pair<LossHeading, MsgPattern> kHeadings[] = {
      {LossHeading::kLost, MsgPattern("Not everything comes back:")},
      {LossHeading::kOnItsWay,
       MsgPattern("This does not come back, unless it is still on its way:")},
      {LossHeading::kToCheck, MsgPattern("Check this before SPSE uses the data:")}};
  std::vector<Msg> parts;
  for (const auto& [heading, title] : kHeadings) {
    Msg lines;
    for (const Loss& loss : losses) {
      if (HeadingOfLoss(loss, more_may_come) != heading) continue;
      const Status error = LossError(WithDisplayNames(loss));
      Msg item = WithFullStop(Capitalised(error.what()));
      if (!error.advice().empty()) item += "\n" + Msg("hint: {}", {error.advice()});
      lines += ListItem("- ", item + CommandLinesOfLoss(loss.commands, all_commands));
    }
    if (!lines.empty()) parts.push_back(Msg(title) + "\n" + lines);
  }
  return Paragraphs(parts);
}

Msg LossesAboveText(const Losses& losses) {
  if (losses.empty()) return {};
  const bool lost = std::ranges::any_of(
      losses, [](const Loss& one) { return HeadingOfLoss(one, false) == LossHeading::kLost; });
  return (lost ? Msg("Read above what does not come back.")
               : Msg("Read above what you must check.")) +
         "\n";
}

std::vector<RecordedLoss> LossesToRecord(const Losses& losses, const std::string& person) {
  std::vector<RecordedLoss> recorded;
  for (const Loss& loss : losses) {
    const bool asked = PolicyOf(loss.kind, RestoreKind::kTakeover) == LossPolicy::kAsk;
    if (IsOfTarget(loss.kind) && !asked) continue;
    recorded.push_back({std::string(LossId(loss.kind)), loss.what.English(), loss.cost.rows,
                        loss.cost.files, loss.cost.packages, asked ? person : ""});
  }
  return recorded;
}

common::Json LossesJson(const Losses& losses) {
  return common::ListOf(losses, [](const Loss& loss) {
    common::Json json = {{"kind", LossId(loss.kind)}, {"subjects", loss.subjects}};
    json.update(CostJson(loss.cost));
    json.update({{"what", loss.what}, {"hint", loss.hint}, {"instead", nullptr}});
    if (!loss.commands.empty()) json["commands"] = loss.commands;
    if (!loss.instead) return json;
    json["instead"] = {{"as_of", loss.instead->as_of}, {"time", JsonTime(loss.instead->time_us)}};
    json["instead"].update(CostJson(loss.instead->cost));
    return json;
  });
}

Losses LossesFrom(const common::Json& json) {
  Losses losses;
  for (const common::Json& one : json) {
    const auto* const row =
        std::ranges::find(kPolicies, one.at("kind").get<std::string>(), &PolicyRow::id);
    losses.push_back({row == kPolicies.end() ? LossKind::kNotKnown : row->kind,
                      common::MsgOf(one.at("what")),
                      one.at("subjects").get<std::set<std::string>>(), CostFrom(one),
                      common::MsgOf(one.at("hint"))});
    losses.back().commands = one.value("commands", std::vector<std::string>());
    const common::Json& earlier = one.at("instead");
    if (earlier.is_null()) continue;
    const Result<int64_t> time_us = ParseTime(earlier.at("time").get<std::string>());
    if (time_us.ok())
      losses.back().instead = {earlier.at("as_of").get<uint64_t>(), *time_us, CostFrom(earlier)};
  }
  return losses;
}

}  // namespace kembar::restore
