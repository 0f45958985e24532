// SPDX-License-Identifier: Apache-2.0
#include "tools/office/rebuild/restored_office.h"

#include <algorithm>
#include <iterator>

#include "tools/restore/plan/outcome.h"

namespace kembar::admin {
namespace {

Status ExamineRestoredRows(const DatabaseCopy& copy, const Losses& shown,
                           const RestoredOffice& office, Audience* audience, Examined* found) {
  Losses& losses = found->losses;
  const Result<restore::CompareReport> report =
      office.builder->Compare(office.database, audience->Progress(Msg("Comparison, in rows")));
  if (report.status().code() == Code::kInvalid) {
    losses.push_back({LossKind::kRowsDiffer,
                      report.status().what(),
                      {},
                      {.rows = kUncounted},
                      Msg("remove the cause, and type the command again")});
    return {};
  }
  RETURN_IF_ERROR(report.status());
  for (const restore::TableFinding& table : report->tables) found->rows += table.rows;
  std::ranges::move(UnplannedRows(*report, copy, shown), std::back_inserter(losses));
  for (const restore::LowSequence& sequence : report->sequences_behind) {
    const std::string name = sequence.name.Display();
    losses.push_back(
        {LossKind::kLowSequence, Msg("sequence {} would give out numbers again", {name}), {name}});
  }
  Status tried = office.builder->TryAsApplication(office.database);
  if (tried.ok() || tried.code() == Code::kUnavailable || tried.code() == Code::kFull) return tried;
  const std::string& role = office.builder->roles().application;
  losses.push_back({LossKind::kUnusable,
                    Msg("the role {} cannot use the database: {}", {role, tried.what()}),
                    {role}});
  return {};
}

// These two return the files that differ.
Result<std::vector<documents::Trouble>> ReadRestoredFiles(const FilesCopy& copy,
                                                          const RestoredOffice& office,
                                                          Audience* audience, Examined* found) {
  ASSIGN_OR_RETURN(const auto findings,
                   documents::CompareDocuments(
                       copy.found.documents, office.dir, /*with_extra=*/true,
                       audience->Progress(Msg("compare documents")), office.stop, office.keeps));
  std::vector<documents::Trouble> differing;
  for (const documents::FileFinding& file : findings) {
    if (file.state == documents::FileState::kIdentical) {
      ++found->files;
    } else {
      differing.push_back(
          {file.package, file.path, Msg("it is not as in the log") + ": " + Msg::Plain(file.what)});
    }
  }
  return differing;
}

Result<std::vector<documents::Trouble>> ListRestoredFiles(const FilesCopy& copy,
                                                          const RestoredOffice& office,
                                                          Examined* found) {
  ASSIGN_OR_RETURN(const DirectoryState state,
                   LookAtDirectory(copy, office.arrangement, office.dir, office.keeps));
  found->files = state.equal;
  const auto add = [&](const Msg& what) {
    found->losses.push_back({LossKind::kUnusable, what, {office.dir}});
  };
  if (!state.wrong_owner.empty())
    add(Msg("the owner or the mode of {} could not be set", {JsonPath(state.wrong_owner)}));
  if (const auto& user = office.arrangement.others; user && !CanReach(*user, office.dir))
    add(Msg("{} may not enter a directory above {}", {user->Text(), office.dir}));
  return TroublesOf(state);
}

Status ExamineRestoredFiles(const FilesCopy& copy, const RestoredOffice& office, Audience* audience,
                            Examined* found) {
  ASSIGN_OR_RETURN(const std::vector<documents::Trouble> differing,
                   office.is_scratch ? ReadRestoredFiles(copy, office, audience, found)
                                     : ListRestoredFiles(copy, office, found));
  std::vector<documents::Trouble> troubles = office.unwritten;  // these know the cause
  troubles.insert(troubles.end(), differing.begin(), differing.end());
  std::ranges::move(UnplannedFiles(troubles, copy), std::back_inserter(found->losses));
  if (const Status tried = TryFilesAsApplication(copy, office.arrangement, office.dir);
      !tried.ok()) {
    found->losses.push_back({LossKind::kUnusable,
                             Msg("SPSE's user cannot use the files: {}", {tried.what()}),
                             {office.dir}});
  }
  return {};
}

}  // namespace

Result<Examined> ExamineRestored(const RestorePlan& plan, const Losses& shown,
                                 const RestoredOffice& office, Audience* audience) {
  Examined found{LossesOfRefused(office.refused)};
  if (office.builder != nullptr)
    RETURN_IF_ERROR(ExamineRestoredRows(*plan.database, shown, office, audience, &found));
  if (!office.dir.empty())
    RETURN_IF_ERROR(ExamineRestoredFiles(plan.files, office, audience, &found));
  return found;
}

}  // namespace kembar::admin
