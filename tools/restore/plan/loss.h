// SPDX-License-Identifier: Apache-2.0
// loss.h — the kinds of data loss in a restore, each command's policy for them, and their text
// (docs/reference/losses.md).
//
// Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "node/service/check_result.h"
#include "replicator/health/recovery/takeovers.h"
#include "tools/common/json/json.h"

namespace kembar::restore {

enum class LossKind : uint8_t {
  // The log shows these (restore_plan.h).
  kInitialSync,
  kGap,
  kAcceptedGap,
  kSourceInDoubt,
  kExcluded,
  kAwaitsCopy,
  kUnknownValues,
  kLaterWork,
  kFilesLeftOut,
  kFilesSetBack,
  kUnprovenFiles,
  kUncheckedRows,
  kSuspectFiles,
  kSuspectCopies,
  kErased,
  kMissingFiles,
  kMismatch,
  kPassedOver,
  kSpoiled,
  kNotKnown,
  // The target shows these (target_losses.h).
  kOlderServer,
  kFormerServer,
  kExtension,
  kNeedsSuperuser,
  kEmptiedValues,
  kRefusedRows,
  kLocale,
  kRoleSettings,
  kFileAccess,
  kStoredPaths,
  // The change of the primary site shows these.
  kUnprovenSwitch,
  kDamagedRecords,
  kAbsentContents,
  kSilentAgent,
  kBlockedSource,
  // The gate of a takeover shows these.
  kStillWorks,
  kChangedTarget,
  // Only the result shows these (result_losses.h).
  kRefusedParts,
  kNotValid,
  kLowSequence,
  kUnusable,
  kRowsDiffer,
  kFilesDiffer,
};
inline constexpr size_t kLossKinds = static_cast<size_t>(LossKind::kFilesDiffer) + 1;
std::string_view LossId(LossKind kind);  // as in JSON

// What shows a loss.
enum class LossOrigin : uint8_t {
  kLog,
  kTarget,
  kBuilt,  // a probe of the target foresees it, and the built database tells for certain
  kSwitch,
  kSources,
  kResult,
};
LossOrigin OriginOf(LossKind kind);
inline bool IsOfTarget(LossKind kind) {
  return OriginOf(kind) == LossOrigin::kTarget || OriginOf(kind) == LossOrigin::kBuilt;
}
// Whether its hint still helps when a takeover has ended.
bool CanBeRepairedLater(LossKind kind);

inline constexpr std::nullopt_t kUncounted = std::nullopt;
struct LossCost {
  std::optional<uint64_t> rows = 0, files = 0;
  std::set<std::string> packages = {};  // those that are known

  void AddPackage(const std::string& package);  // it skips "-"
};
// Any number of the rows of a database, or of the files of a folder.
LossCost UncountedOf(const std::string& source);

// An earlier record at which a loss is not there, and what a restore of it leaves out.
struct AlternativeRecoveryPoint {
  uint64_t as_of = 0;
  int64_t time_us = 0;
  LossCost cost = {};
};

struct Loss {
  LossKind kind = LossKind::kNotKnown;
  Msg what;                             // a sentence without its full stop
  std::set<std::string> subjects = {};  // sources, tables, columns or encoded paths
  LossCost cost = {};
  Msg hint = {};
  std::optional<AlternativeRecoveryPoint> instead = {};
  std::vector<std::string> commands = {};  // those that the hint announces
};
using Losses = std::vector<Loss>;
const Loss* FindLoss(const Losses& losses, LossKind kind);  // null: there is none
// Whether one of `shown` has the kind and all subjects of `loss`, and no smaller count.
bool IsCovered(const Loss& loss, const Losses& shown);

enum class RestoreKind : uint8_t { kTakeover, kDryRun, kRehearsal, kDrill, kRestore };
enum class LossPolicy : uint8_t {
  kNote,    // it names the loss, and goes on
  kAsk,     // it needs --accept-loss
  kFail,    // it does all its work, and then ends with this error
  kRefuse,  // it does not end well, whatever is accepted
  kWait,    // it says that it could not run
};
LossPolicy PolicyOf(LossKind kind, RestoreKind command);

// Check::what of a problem that ends by itself while the office runs. It raises no alarm.
inline constexpr char kTransientProblem[] = "passing";
// The losses with which the command cannot end well.
std::vector<CheckResult> BlockingLosses(const Losses& losses, RestoreKind command,
                                        bool accept_loss);
// The others.
Losses NonBlockingLosses(Losses losses, RestoreKind command, bool accept_loss);

// "a, b, c, d, e, …"
std::string AbbreviatedList(const std::vector<std::string>& names);
std::string AbbreviatedList(const std::set<std::string>& names);
// "3 rows and 1 file, in 2 packages (paket/1, paket/7)"; empty: it costs nothing.
Msg CostMsg(const LossCost& cost);
// The loss with its cost and its hint, as an error and as sentences.
Status LossError(const Loss& loss);
Msg LossText(const Loss& loss);
// The same loss for the screen: its sentence has the names of files as people know them.
Loss WithDisplayNames(Loss loss);
// One line for each loss, under the heading of its kind; empty: there is none.
// `more_may_come`: the takeover plans again when it has the last records of the other site.
// Without `all_commands`, it shows only the first commands of a loss, as a takeover's preview does.
Msg LossesText(const Losses& losses, bool more_may_come = false, bool all_commands = false);
// One line that points to that text from the end of a long answer.
Msg LossesAboveText(const Losses& losses);

// For the record of a takeover by `person`. The settings of its server are no loss of data.
std::vector<RecordedLoss> LossesToRecord(const Losses& losses, const std::string& person);

common::Json LossesJson(const Losses& losses);
// Throws Json::exception. A kind that this release does not know becomes kNotKnown.
Losses LossesFrom(const common::Json& json);

}  // namespace kembar::restore
