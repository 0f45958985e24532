// SPDX-License-Identifier: Apache-2.0
#include "tools/office/rebuild/own_office.h"

#include <filesystem>
#include <string>
#include <utility>

#include "replicator/base/escape.h"
#include "tools/common/target/handover.h"
#include "tools/office/rebuild/uploads_path.h"
#include "tools/office/site/site_files.h"

namespace kembar::office {
namespace {

// Fills in the reports that `places` lacks, so a caller resets one to have it read again. The
// preflight's verdict on whose data it is counts only for the target that the preflight has seen.
Result<OfficePlaces> InspectOfficePlaces(const TakeoverSetting& setting, const Preflight& preflight,
                                         bool in_journal, OfficePlaces places) {
  const client::LogHandle& handle = setting.handle;
  const auto about = [&](const std::string& source,
                         std::optional<common::TargetOffice> target_office) {
    return common::TargetStateQuery{
        setting.options.to,
        source,
        setting.local.config,
        setting.local.process,
        [&handle, source] { return common::WriterAnswers(handle, source); },
        target_office,
        in_journal};
  };
  if (const auto& target = preflight.facts.database; target && !places.rows) {
    const std::string& name = places.database;
    places.rows.emplace();  // the preflight says why a server cannot be used
    if (preflight.server && target->version != 0) {
      ASSIGN_OR_RETURN(
          places.rows,
          common::ReadDatabaseTargetState(
              handle,
              about(preflight.plan.database->source(),
                    name == target->name ? target->target_office : std::nullopt),
              preflight.server->admin(), name, [&] { return preflight.server->Connect(name); }));
    }
  }
  if (const auto& target = preflight.facts.directory; target && !places.files) {
    ASSIGN_OR_RETURN(places.files,
                     common::ReadFolderTargetState(
                         handle,
                         about(preflight.plan.files.sources.front(),
                               places.dir == target->dir ? target->target_office : std::nullopt),
                         places.dir));
  }
  return places;
}

Result<OfficePlaces> InspectTargets(const TakeoverSetting& setting, bool in_journal,
                                    Preflight* preflight) {
  TakeoverFacts& facts = preflight->facts;
  OfficePlaces targets{facts.database ? facts.database->name : "",
                       facts.directory ? facts.directory->dir : ""};
  // Up to version 0.6.0, a takeover without a folder restored into the usual one.
  if (facts.directory && targets.dir.empty()) targets.dir = kUsualUploads;
  ASSIGN_OR_RETURN(targets, InspectOfficePlaces(setting, *preflight, in_journal, targets));
  if (facts.database && targets.rows) facts.database->state_report = *targets.rows;
  if (facts.directory && targets.files) facts.directory->state_report = *targets.files;
  return targets;
}

void TakeIfLive(OfficePlaces places, Preflight* preflight) {
  preflight->runs_here.reset();
  if (RunsHere(places.rows, places.files)) preflight->runs_here = std::move(places);
}

// No printed command replaces a file, because SPSE may have stored bids at the wanted path.
Msg HowToMoveUploads(const std::string& now, const std::filesystem::path& wanted) {
  const std::string to = ShellWord(wanted.string());
  const std::string record = "kembarctl protect --spse-is-here --documents " + to;
  std::error_code error;
  if (!std::filesystem::exists(now, error))
    return Msg("if you have moved the folder: {}", {record});
  std::string first;
  const bool exists = std::filesystem::exists(wanted, error);
  if (exists) {
    first = "rmdir -- " + to + " && ";
  } else if (!std::filesystem::exists(wanted.parent_path(), error)) {
    first = "mkdir -p -- " + ShellWord(wanted.parent_path().string()) + " && ";
  }
  const std::string both = ShellWord(now) + " " + to;
  Msg ways = Msg("stop SPSE, and link the folder: {}; or move it: {}; and record the move: {}",
                 {first + "ln -sT -- " + both, first + "mv -T -- " + both, record});
  if (!exists || std::filesystem::is_empty(wanted, error)) return ways;
  return Msg(
      "{} is not empty, so first move SPSE's uploads from there into {}, and empty it. Then {}",
      {wanted.string(), now, ways});
}

}  // namespace

bool RunsHere(const std::optional<common::TargetStateReport>& rows,
              const std::optional<common::TargetStateReport>& files) {
  if (!rows) return files && common::IsLive(files->state);
  if (!files || common::IsLive(files->state)) return common::IsLive(rows->state);
  // The folder here is not live. That is in order only if another machine records the files: no
  // agent here is set up for them, and no takeover is moving them here.
  return rows->state == common::TargetState::kContinues && !files->has_agent &&
         files->move == common::MoveSign::kNone;
}

Status DetectOwnOffice(const TakeoverSetting& setting, bool in_journal, Preflight* preflight) {
  ASSIGN_OR_RETURN(OfficePlaces places, InspectTargets(setting, in_journal, preflight));
  // SPSE is where this server's agent reads, even if a takeover would restore into another place.
  const LocalAgent& local = setting.local;
  const std::string database =
      local.config.postgres ? postgres::KeywordsOf(local.dsn)["dbname"] : "";
  if (places.rows && !common::IsLive(places.rows->state) && setting.options.database.empty() &&
      !database.empty() && database != places.database) {
    places.database = database;
    places.rows.reset();
  }
  if (places.files && !places.files->has_agent && !common::IsLive(places.files->state) &&
      !local.dir.empty()) {
    places.dir = local.dir;
    places.files.reset();
  }
  ASSIGN_OR_RETURN(places, InspectOfficePlaces(setting, *preflight, in_journal, places));
  TakeIfLive(std::move(places), preflight);
  return {};
}

bool AwaitsItsAgent(const Preflight& preflight) {
  const auto awaits = [](const auto& state_report) {
    return state_report && state_report->move == common::MoveSign::kOffered;
  };
  return preflight.runs_here &&
         (awaits(preflight.runs_here->rows) || awaits(preflight.runs_here->files));
}

Status RefuseOtherPlace(const TakeoverSetting& setting, const Preflight& preflight) {
  if (!preflight.runs_here) return {};
  const OfficePlaces& places = *preflight.runs_here;
  const common::TakeoverOptions& typed = setting.typed;
  const std::string& dir = setting.local.dir.empty() ? places.dir : setting.local.dir;
  if (!typed.dir.empty() && places.files && common::IsLive(places.files->state) &&
      !IsSameFolder(typed.dir, dir)) {
    return {Code::kPrecondition,
            Msg("Kembar has SPSE's uploads in {} on this server, and a takeover does not move them "
                "to {}",
                {dir, typed.dir}),
            HowToMoveUploads(dir, typed.dir)};
  }
  if (typed.database.empty() || !places.rows || typed.database == places.database) return {};
  return {Code::kPrecondition,
          Msg("Kembar has SPSE's data in the database {} on this server, and a takeover does not "
              "move it to {}",
              {places.database, typed.database}),
          Msg("let SPSE use {}. If SPSE already works in the other database: {}",
              {places.database,
               "kembarctl protect --spse-is-here --database " + ShellWord(typed.database)})};
}

Msg RunsHereMsg(const Preflight& preflight) {
  return AwaitsItsAgent(preflight)
             ? Msg("This server has the result of a takeover. SPSE is recorded here when its agent "
                   "runs.")
             : Msg("SPSE is recorded on this server already.");
}

Status InspectTakeoverResult(const TakeoverSetting& setting, Preflight* preflight) {
  if (preflight->facts.database) preflight->facts.database->target_office.reset();
  if (preflight->facts.directory) preflight->facts.directory->target_office.reset();
  ASSIGN_OR_RETURN(OfficePlaces targets, InspectTargets(setting, /*in_journal=*/true, preflight));
  TakeIfLive(std::move(targets), preflight);
  return {};
}

}  // namespace kembar::office
