// SPDX-License-Identifier: Apache-2.0
#include "tools/office/rebuild/restored_office.h"

#include <algorithm>
#include <iterator>

#include "tools/restore/plan/result_losses.h"

namespace kembar::office {
namespace {

Status ExamineRestoredRows(const restore::DatabaseCopy& copy, const restore::Losses& shown,
                           const RestoredOffice& office, client::Audience* audience,
                           RestoredOfficeReport* found) {
  restore::Losses& losses = found->losses;
  const Result<restore::CompareReport> report =
      office.builder->Compare(office.database, audience->Progress(Msg("Comparison, in rows")));
  if (report.status().code() == Code::kInvalid) {
    losses.push_back({restore::LossKind::kRowsDiffer,
                      report.status().what(),
                      {},
                      {.rows = restore::kUncounted},
                      Msg("remove the cause, and type the command again")});
    return {};
  }
  RETURN_IF_ERROR(report.status());
  for (const restore::TableFinding& table : report->tables) found->rows += table.rows;
  std::ranges::move(restore::UnplannedRows(*report, copy, shown), std::back_inserter(losses));
  for (const restore::LowSequence& sequence : report->sequences_behind) {
    const std::string name = sequence.name.Display();
    losses.push_back({restore::LossKind::kLowSequence,
                      Msg("sequence {} would give out numbers again", {name}),
                      {name}});
  }
  Status tried = office.builder->TryAsApplication(office.database);
  if (tried.ok() || tried.code() == Code::kUnavailable || tried.code() == Code::kFull) return tried;
  const std::string& role = office.builder->roles().application;
  losses.push_back({restore::LossKind::kUnusable,
                    Msg("the role {} cannot use the database: {}", {role, tried.what()}),
                    {role}});
  return {};
}

// These two return the files that differ.
Result<std::vector<files::DocumentTrouble>> ReadRestoredFiles(const restore::FilesCopy& copy,
                                                              const RestoredOffice& office,
                                                              client::Audience* audience,
                                                              RestoredOfficeReport* found) {
  ASSIGN_OR_RETURN(const auto findings,
                   restore::CompareDocuments(copy.found.documents, office.dir, /*with_extra=*/true,
                                             audience->Progress(Msg("compare documents")),
                                             office.stop, office.keeps));
  std::vector<files::DocumentTrouble> differing;
  for (const restore::FileFinding& file : findings) {
    if (file.state == restore::FileState::kIdentical) {
      ++found->files;
    } else {
      differing.push_back(
          {file.package, file.path, Msg("it is not as in the log") + ": " + Msg::Plain(file.what)});
    }
  }
  return differing;
}

Result<std::vector<files::DocumentTrouble>> ListRestoredFiles(const restore::FilesCopy& copy,
                                                              const RestoredOffice& office,
                                                              RestoredOfficeReport* found) {
  ASSIGN_OR_RETURN(const DirectoryState state,
                   InspectDirectory(copy, office.arrangement, office.dir, office.keeps));
  found->files = state.equal;
  const auto add = [&](const Msg& what) {
    found->losses.push_back({restore::LossKind::kUnusable, what, {office.dir}});
  };
  if (!state.wrong_owner.empty())
    add(Msg("the owner or the mode of {} could not be set", {common::JsonPath(state.wrong_owner)}));
  if (const auto& user = office.arrangement.others; user && !CanReach(*user, office.dir))
    add(Msg("{} may not enter a directory above {}", {user->Text(), office.dir}));
  return TroublesOf(state);
}

Status ExamineRestoredFiles(const restore::FilesCopy& copy, const RestoredOffice& office,
                            client::Audience* audience, RestoredOfficeReport* found) {
  ASSIGN_OR_RETURN(const std::vector<files::DocumentTrouble> differing,
                   office.is_scratch ? ReadRestoredFiles(copy, office, audience, found)
                                     : ListRestoredFiles(copy, office, found));
  std::vector<files::DocumentTrouble> troubles = office.unwritten;  // these know the cause
  troubles.insert(troubles.end(), differing.begin(), differing.end());
  std::ranges::move(restore::UnplannedFiles(troubles, copy), std::back_inserter(found->losses));
  if (const Status tried = TryFilesAsApplication(copy, office.arrangement, office.dir);
      !tried.ok()) {
    found->losses.push_back({restore::LossKind::kUnusable,
                             Msg("SPSE's user cannot use the files: {}", {tried.what()}),
                             {office.dir}});
  }
  return {};
}

}  // namespace

Result<RestoredOfficeReport> ExamineRestored(const restore::RestorePlan& plan,
                                             const restore::Losses& shown,
                                             const RestoredOffice& office,
                                             client::Audience* audience) {
  RestoredOfficeReport found{restore::LossesOfRefused(office.refused)};
  if (office.builder != nullptr)
    RETURN_IF_ERROR(ExamineRestoredRows(*plan.database, shown, office, audience, &found));
  if (!office.dir.empty())
    RETURN_IF_ERROR(ExamineRestoredFiles(plan.files, office, audience, &found));
  return found;
}

}  // namespace kembar::office
