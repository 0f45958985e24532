// SPDX-License-Identifier: Apache-2.0
// trial_steps.cc — `kembarctl --trial STEP …`: the parts of `init` that kembar-try uses
// (deploy/try). Both are in one package, so this is no interface. A step only reads the office's
// data. It leaves its results as files in the trial's folder WORK, in the reader's language.
#include <algorithm>
#include <cstdio>
#include <filesystem>
#include <map>
#include <set>
#include <utility>

#include "node/service/files.h"
#include "replicator/base/cause.h"
#include "replicator/base/join.h"
#include "tools/common/files/tree.h"
#include "tools/kembarctl/setup/ask_example.h"
#include "tools/kembarctl/setup/confirm_mapping.h"
#include "tools/kembarctl/setup/setup.h"
#include "tools/office/propose/sample.h"
#include "tools/office/site/live_survey.h"
#include "tools/office/site/local_postgres.h"
#include "tools/office/site/mappings.h"

namespace kembar::ctl {
namespace {

// More files would only make the trial longer.
constexpr uint64_t kEnoughSampleBytes = 1'000'000'000;

// Prints the translation of a pattern, or of a sentence that Kembar has finished.
Status TranslateForTrial(const std::string& english) {
  const bool is_pattern = std::ranges::binary_search(CatalogRows(), std::string_view(english), {},
                                                     &CatalogRow::pattern);
  Print(is_pattern ? std::string(PatternIn(ReaderLanguage(), english))
                   : Say(Msg::Finished(english)));
  return {};
}

// Prints the DSN, the database, its port and the folder. Each ends with a zero byte.
Status ChooseForTrial(const std::string& port, const std::string& folder) {
  std::setvbuf(stdin, nullptr, _IONBF, 0);  // the next answer belongs to the script
  const Result<office::RecordedSources> chosen =
      AskWhatToTry(Terminal(/*yes=*/false), {"", folder, port});
  if (chosen.status().cause() == Cause::kPasswordWanted) {
    return {
        Code::kDenied, chosen.status().what(),
        Msg("first give the password of the role postgres: read -s PGPASSWORD; export PGPASSWORD")};
  }
  RETURN_IF_ERROR(chosen.status());
  const std::string dsn =
      chosen->database.empty() ? "" : office::LocalDsn({chosen->database, chosen->port});
  for (const std::string& value : {dsn, chosen->database, chosen->port, chosen->documents})
    Print(value + '\0');
  return {};
}

Result<postgres::PostgresFacts> FactsForTrial(const std::string& dsn,
                                              const office::FoundDatabase& local) {
  if (!local.name.empty()) return office::ReadPostgresFacts(local);
  ASSIGN_OR_RETURN(const auto connection,
                   postgres::Connection::Open(
                       {.dsn = dsn, .application_name = "kembar-try", .lock_wait_ms = 1'000}));
  RETURN_IF_ERROR(connection->Execute("SET default_transaction_read_only = on"));
  return office::ReadPostgresFactsAt(connection.get());
}

Status WriteTrialList(const std::string& file, const std::vector<Msg>& sentences) {
  std::string text;
  for (const Msg& sentence : sentences) text += Say(sentence) + "\n";
  return WriteFile(file, text);
}

// Writes the lists `plan`, `unchecked` and `closed`, and the statements `opening`.
// `unknown` says why it could not, and `stops` exists if the install would stop.
Status CheckServerForTrial(const std::string& work, const std::string& dsn,
                           const office::FoundDatabase& local) {
  const Result<postgres::PostgresFacts> facts = FactsForTrial(dsn, local);
  // A dump may work where these checks do not, as behind a pooler.
  if (!facts.ok()) {
    return WriteTrialList(
        work + "/unknown",
        {Msg(
            "It is not known whether the real agent may read everything. The check has failed: {}.",
            {facts.status().what()})});
  }
  const office::ServerNeeds found = office::NeedsOfServer(*facts);
  if (!found.installable) RETURN_IF_ERROR(WriteFile(work + "/stops", ""));
  RETURN_IF_ERROR(WriteTrialList(work + "/plan", found.needs));
  RETURN_IF_ERROR(WriteTrialList(work + "/unchecked", found.unchecked));
  RETURN_IF_ERROR(WriteTrialList(work + "/closed", office::ClosedObjectsText(*facts)));
  return WriteFile(work + "/opening", Join(office::StatementsToGrantAccess(*facts), ";\n") + ";\n");
}

// With its doubtful rules, as `init` shows packages.
mapping::Mapping TrustingMapping(const mapping::Mapping& mapping) {
  const auto trusting = mapping::Mapping::Parse(propose::WithDoubtful(mapping.text(), nullptr), "");
  return trusting.ok() ? *trusting : mapping;
}

// A line has the package, "link" or "office" for the cause, and what is missing.
std::string LacksForTrial(propose::Survey* survey, const std::string& folder,
                          const propose::MappingTrial& trial) {
  const auto is_behind_link = [&](const std::string& path) {
    std::error_code error;
    return !survey->SizeOf(path) && std::filesystem::is_regular_file(folder + "/" + path, error);
  };
  std::string lines;
  for (const propose::PreviewPackage& package : trial.packages) {
    if (package.lacks.empty()) continue;
    const std::vector<std::string> lacks(package.lacks.begin(), package.lacks.end());
    lines += Fill(
        "{}\t{}\t{}\n",
        {package.package, std::ranges::any_of(package.missing, is_behind_link) ? "link" : "office",
         Printable(Join(lacks, ", "))});
  }
  return lines;
}

// Writes `mapping.toml`, its `summary`, the `tables` of packages, three `examples`, and `lacks`.
Status ProposeForTrial(const std::string& work, const common::Application& office,
                       const std::string& example, bool forced) {
  ASSIGN_OR_RETURN(const auto survey, office::OpenSurvey(office));
  bool unchosen = false;
  ASSIGN_OR_RETURN(propose::Proposal named,
                   ProposeByExample(Terminal(/*yes=*/true), survey.get(), {}, example, &unchosen));
  if (unchosen) Note(Msg("Nobody has chosen, so the first one counts."));
  ASSIGN_OR_RETURN(const ComparedProposal compared,
                   CompareWithoutExample(survey.get(), {}, std::move(named)));
  // A trial asks nothing once it runs.
  const bool ignored = compared.effect.LosesFiles() && !forced;
  const propose::Proposal& proposal = ignored ? compared.without : compared.with;
  std::vector<Msg> summary = {office::ProposalSummary(proposal, /*installed=*/false)};
  if (compared.effect.LosesFiles()) summary.push_back(compared.effect.ToMsg());
  if (ignored)
    summary.push_back(Msg("The example is not used. To use it anyway, add --force-example."));
  RETURN_IF_ERROR(WriteFile(work + "/mapping.toml", proposal.text));
  RETURN_IF_ERROR(WriteTrialList(work + "/summary", summary));
  ASSIGN_OR_RETURN(const auto mapping, mapping::Mapping::Parse(proposal.text, "the proposal"));
  std::string tables;
  for (const mapping::PackageTable& rule : mapping.packages())
    tables += Printable(rule.table.Display()) + "\n";
  RETURN_IF_ERROR(WriteFile(work + "/tables", tables));
  ASSIGN_OR_RETURN(auto packages, propose::PreviewPackages(survey.get(), TrustingMapping(mapping)));
  ASSIGN_OR_RETURN(const propose::MappingTrial trial, propose::TryMapping(survey.get(), mapping));
  if (packages.empty()) packages = trial.packages;
  RETURN_IF_ERROR(WriteFile(work + "/examples", ExamplesText(std::move(packages))));
  return WriteFile(work + "/lacks", LacksForTrial(survey.get(), office.dir, trial));
}

// Writes the chosen `paths`, and the packages that have all their files among these (`sampled`) or
// not (`left-out`). `whole` exists if all files are chosen.
Status SampleForTrial(const std::string& work, const common::Application& office,
                      uint64_t bytes_max) {
  propose::MappingTrial trial;
  if (!office.dsn.empty()) {
    ASSIGN_OR_RETURN(const auto survey, office::OpenSurvey(office));
    ASSIGN_OR_RETURN(const mapping::Mapping mapping,
                     office::ReadMappingFile(work + "/mapping.toml"));
    ASSIGN_OR_RETURN(trial, propose::TryMapping(survey.get(), TrustingMapping(mapping)));
  }
  ASSIGN_OR_RETURN(const files::Tree tree, files::Tree::Open(office.dir));
  std::map<std::string, propose::SampledFile> files;
  for (const auto& [path, facts] : tree.Scan("", {.skip = files::IsOwnFile}).files)
    files[path] = {facts.size, facts.mtime_ns};
  const std::set<std::string> chosen =
      propose::ChooseSample(trial.packages, files, kEnoughSampleBytes, bytes_max);
  if (chosen.size() == files.size()) RETURN_IF_ERROR(WriteFile(work + "/whole", ""));
  std::string paths, sampled, left_out;
  for (const std::string& path : chosen) paths += "./" + path + '\0';
  const auto is_chosen = [&chosen](const auto& file) { return chosen.contains(file.first); };
  const auto is_left = [&](const auto& file) {
    return files.contains(file.first) && !is_chosen(file);
  };
  for (const propose::PreviewPackage& package : trial.packages) {
    if (std::ranges::any_of(package.files, is_left)) {
      left_out += package.package + "\n";
    } else if (std::ranges::any_of(package.files, is_chosen)) {
      sampled += package.package + "\n";
    }
  }
  RETURN_IF_ERROR(WriteFile(work + "/sampled", sampled));
  RETURN_IF_ERROR(WriteFile(work + "/left-out", left_out));
  return WriteFile(work + "/paths", paths);
}

Status TakeTrialStep(const std::vector<std::string>& words) {
  const auto is = [&words](const char* step, size_t values) {
    return words.size() == values + 1 && words[0] == step;
  };
  if (is("translate", 1)) return TranslateForTrial(words[1]);
  if (is("choose", 2)) return ChooseForTrial(words[1], words[2]);
  if (is("check", 4)) return CheckServerForTrial(words[1], words[2], {words[3], words[4]});
  if (is("propose", 5))
    return ProposeForTrial(words[1], {words[2], words[3]}, words[4], !words[5].empty());
  if (is("sample", 4))
    return SampleForTrial(words[1], {words[2], words[3]}, postgres::Number(words[4]));
  return {Code::kInvalid, Msg("--trial is only for the kembar-try of this version")};
}

}  // namespace

int RunTrialStep(const std::vector<std::string>& words) {
  const Status done = TakeTrialStep(words);
  if (!done.ok()) PrintError(done);
  return done.ok() && std::fflush(stdout) == 0 ? kExitOk : kExitFailed;
}

}  // namespace kembar::ctl
