// SPDX-License-Identifier: Apache-2.0
#include "tools/office/leftovers/rehearsal_end.h"

#include <algorithm>

#include "node/service/disk.h"
#include "node/service/files.h"
#include "node/service/language.h"
#include "tools/office/leftovers/rehearsal_database.h"
#include "tools/office/leftovers/rehearsal_folder.h"

namespace kembar::office {
namespace {

enum class EndedBy : uint8_t { kItself, kNextRehearsal, kTakeover };

// If the log cannot tell them, no file is deleted.
std::vector<Document> RehearsedDocuments(const TakeoverSetting& setting,
                                         const RehearsalState& state) {
  std::vector<Document> restored;
  if (state.fixed.empty() || state.log != setting.handle.log()) return restored;
  Result<restore::DocumentSnapshot> found =
      restore::ListFilesOfPlan(setting.handle, history::AtIndex(state.index), {}, false);
  if (!found.ok()) {
    setting.handle.audience()->Warn(found.status());
    return restored;
  }
  for (files::PlacedDocument& placed : found->documents)
    restored.push_back(std::move(placed.document));
  return restored;
}

// Whether a takeover fits beside the rehearsal's files. The office may have grown, and the node
// needs disk space, too. The factor of two is only a margin.
bool HasSpaceBesideRehearsal(const TakeoverSetting& setting, const RehearsalState& state) {
  const client::NodeView* const node = setting.handle.cluster()->Find(setting.options.to);
  const uint64_t reserve = node == nullptr ? 0 : node->status.room_needed_bytes();
  return std::ranges::all_of(state.fixed, [&](const FixedDirectory& fixed) {
    const Result<FileSystemSpace> disk = MeasureDisk(state.dir + "/" + fixed.path);
    return !disk.ok() ||
           (disk->free_bytes / 2 > state.bytes + reserve && disk->free_inodes / 2 > state.files);
  });
}

// If the office has fallen silent, people may have done real work in the rehearsal.
bool OfficeWorksOn(const TakeoverSetting& setting, const RehearsalState& state) {
  const client::LogHandle& handle = setting.handle;
  if (!handle.cluster()->Refresh().ok()) return false;
  const common::LogView view = common::MakeLogView(handle.cluster()->nodes(), state.log);
  constexpr int64_t kSilentMs = 600'000;
  return view.primary_reachable && view.primary != setting.options.to &&
         std::ranges::all_of(view.sources, [](const v1::SourceStatus& source) {
           return source.retired() || source.silent_ms() < kSilentMs;
         });
}

Status TakeRehearsalBack(const TakeoverSetting& setting, const RehearsalState& state, EndedBy by,
                         std::vector<Msg>* notes) {
  const bool for_takeover = by == EndedBy::kTakeover;
  if (!state.database.empty()) {
    ASSIGN_OR_RETURN(const TargetServer server,
                     TargetServer::Open(setting.options.dsn, setting.config.port));
    ASSIGN_OR_RETURN(const std::string system, SystemIdentifierOf(server));
    const Msg elsewhere =
        Msg("the rehearsal's database {} is in another PostgreSQL", {state.database});
    if (system == state.system) {
      RETURN_IF_ERROR(GiveDatabaseBack(
          server, state, by != EndedBy::kItself || !OfficeWorksOn(setting, state), notes));
    } else if (for_takeover) {
      notes->push_back(Capitalised(elsewhere) + ".");
    } else {
      return {Code::kPrecondition, elsewhere};
    }
  }
  const LocalAgent agent = ReadLocalAgent(setting.options.config_dir, state.log);
  const bool used =
      DirectoriesOverlap(state.dir, agent.dir) || DirectoriesOverlap(state.dir, agent.warm_dir);
  // To set all files aside is faster, but they must not use the space that the takeover needs.
  const bool keeps_all = used || (for_takeover && HasSpaceBesideRehearsal(setting, state));
  // GiveFolderBack deletes the marker files. If the stored state still said `marked` after a kill,
  // the next program would take their absence for a replaced folder, and leave the rest aside.
  RehearsalState ending = state;
  ending.marked = false;
  const Status noted =
      state.marked ? WriteRehearsalState(setting.options.config_dir, ending) : Status();
  // Freeing disk space must not need any. After a kill, the next program is only more cautious.
  if (noted.code() != Code::kFull) RETURN_IF_ERROR(noted);
  return GiveFolderBack(
      state, keeps_all ? std::vector<Document>() : RehearsedDocuments(setting, state), used, notes);
}

Result<std::vector<Msg>> EndAnyRehearsal(const TakeoverSetting& setting, EndedBy by) {
  std::vector<Msg> notes;
  ASSIGN_OR_RETURN(const auto state, ReadRehearsalState(setting.options.config_dir));
  if (!state) return notes;
  setting.handle.audience()->Note(
      Msg("Kembar ends the rehearsal of {}.", {TimestampMsg(state->begun_us)}));
  if (by == EndedBy::kTakeover) {
    notes.push_back(
        Msg("If SPSE still runs from the rehearsal, stop it. Undo what you have changed for the "
            "rehearsal in its configuration and in the firewall."));
  }
  const std::string path = RehearsalStatePath(setting.options.config_dir);
  RETURN_IF_ERROR(
      TakeRehearsalBack(setting, *state, by, &notes)
          .Prepend(Msg("the rehearsal cannot be ended"))
          .WithHint(Msg(
              "remove the cause, and type the command again; to leave all as it is now, delete {}",
              {path})));
  RETURN_IF_ERROR(DeleteDurably(path));
  return notes;
}

// If the rehearsal's database has the name, this changes `facts` to those of the database that will
// get the name back. kForeign: a takeover needs --set-aside for it, as the rehearsal did.
Status InspectEarlierDatabase(const TakeoverSetting& setting, const RehearsalState& state,
                              const TargetServer& server, DatabaseFacts* facts) {
  ASSIGN_OR_RETURN(const std::string system, SystemIdentifierOf(server));
  ASSIGN_OR_RETURN(const uint64_t oid, OidOfDatabase(server, facts->name));
  if (system != state.system || oid == 0 || oid != state.oid) return {};
  facts->sessions = facts->prepared = 0;
  const bool agreed = !state.earlier_needs_consent || setting.options.set_aside == facts->name;
  facts->occupant = agreed ? common::Occupant::kEarlier : common::Occupant::kForeign;
  if (state.earlier_oid == 0) facts->occupant = common::Occupant::kNone;
  return {};
}

}  // namespace

Result<std::vector<Msg>> EndRehearsal(const TakeoverSetting& setting, bool killed) {
  return EndAnyRehearsal(setting, killed ? EndedBy::kNextRehearsal : EndedBy::kItself);
}

Result<std::vector<Msg>> EndRehearsalForTakeover(const TakeoverSetting& setting) {
  RETURN_IF_ERROR(StopRehearsal(setting.options.config_dir));
  ASSIGN_OR_RETURN(std::vector<Msg> notes, EndAnyRehearsal(setting, EndedBy::kTakeover));
  // The takeover may never come to its last lines.
  for (const Msg& note : notes) setting.handle.audience()->Note(Msg("Note: {}", {note}));
  if (!notes.empty())
    setting.handle.audience()->Note(
        Msg("The rehearsal has ended, even if the takeover does not continue."));
  return notes;
}

Result<Preflight> PreflightBehindRehearsal(TakeoverSetting setting, restore::RestorePlan plan,
                                           std::vector<Msg>* warnings) {
  ASSIGN_OR_RETURN(const auto state, ReadRehearsalState(setting.options.config_dir));
  const bool borrowed = state && IsFolderBorrowed(*state);
  // The office's path is empty again when the rehearsal has ended.
  if (borrowed && state->dir_is_default && setting.options.dir.empty() &&
      common::NameOnePlace(state->dir, plan.files.office.dir, /*is_database=*/false))
    setting.options.dir = state->dir;
  ASSIGN_OR_RETURN(Preflight preflight, RunPreflight(setting, std::move(plan), /*resumed=*/false));
  if (!state) return preflight;
  warnings->push_back(
      Msg("The rehearsal of {} has not ended. A takeover or a new rehearsal ends it.",
          {TimestampMsg(state->begun_us)}));
  TakeoverFacts& facts = preflight.facts;
  if (facts.database && facts.database->trouble.ok())
    RETURN_IF_ERROR(InspectEarlierDatabase(setting, *state, *preflight.server, &*facts.database));
  if (borrowed && facts.directory && facts.directory->dir == state->dir) {
    facts.directory->occupant = common::Occupant::kNone;
    facts.directory->in_the_way.clear();
    facts.directory->lacking_bytes = 0;
    for (const files::PlacedDocument& placed : preflight.plan.files.found.documents)
      facts.directory->lacking_bytes += placed.document.size;
  }
  return preflight;
}

}  // namespace kembar::office
