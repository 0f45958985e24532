// SPDX-License-Identifier: Apache-2.0
// documents_main.cc — the arguments of kembar-sim that begin with --documents.
#include <algorithm>
#include <charconv>
#include <cstdio>

#include "tests/sim/documents.h"

namespace kembar::sim {
namespace {

constexpr char kDocumentsUsage[] =
    "usage: kembar-sim --documents N [FIRST]             seeds of the simulation of documents\n"
    "       kembar-sim --documents-seed S [MUTANT]       one seed with its trace\n"
    "       kembar-sim --documents-mutants N             each mutant must be caught within N "
    "seeds\n";

struct DocumentsMutantName {
  DocumentsMutant mutant;
  const char* name;
};
constexpr DocumentsMutantName kDocumentsMutants[] = {
    {DocumentsMutant::kLookUpEarly, "look-up-early"},
    {DocumentsMutant::kSaveLate, "save-late"},
    {DocumentsMutant::kIgnoreLoss, "ignore-loss"},
    {DocumentsMutant::kIgnoreCut, "ignore-cut"},
    {DocumentsMutant::kKeepCutDocuments, "keep-cut-documents"},
    {DocumentsMutant::kStartWhole, "start-whole"},
    {DocumentsMutant::kTrustOldWord, "trust-old-word"},
    {DocumentsMutant::kTrustAnyBranch, "trust-any-branch"},
    {DocumentsMutant::kHeldTooEarly, "held-too-early"},
    {DocumentsMutant::kOneNamespace, "one-namespace"},
};

int RunDocumentsSeeds(uint64_t count, uint64_t first) {
  DocumentsRun sum;
  uint64_t failed = 0;
  for (uint64_t seed = first; seed < first + count; ++seed) {
    Trace trace(0);
    const DocumentsRun run = RunDocumentsSeed(seed, DocumentsMutant::kNone, &trace);
    sum.documents += run.documents;
    sum.lost += run.lost;
    sum.cuts += run.cuts;
    sum.complete += run.complete;
    if (run.failure.empty()) continue;
    ++failed;
    std::printf("FAILED seed %ju: %s\nreplay: kembar-sim --documents-seed %ju\n",
                static_cast<uintmax_t>(seed), run.failure.c_str(), static_cast<uintmax_t>(seed));
  }
  std::printf(
      "%ju seeds, %ju failed: %ju documents, %ju chunks lost, %ju logs cut back, "
      "%ju verdicts \"complete\" checked\n",
      static_cast<uintmax_t>(count), static_cast<uintmax_t>(failed),
      static_cast<uintmax_t>(sum.documents), static_cast<uintmax_t>(sum.lost),
      static_cast<uintmax_t>(sum.cuts), static_cast<uintmax_t>(sum.complete));
  return failed == 0 ? 0 : 1;
}

int RunDocumentsMutants(uint64_t seeds) {
  int missed = 0;
  for (const auto& [mutant, name] : kDocumentsMutants) {
    uint64_t seed = 0;
    DocumentsRun run;
    while (run.failure.empty() && seed < seeds) {
      Trace trace(0);
      run = RunDocumentsSeed(++seed, mutant, &trace);
    }
    missed += run.failure.empty() ? 1 : 0;
    std::printf("%-20s %s %4ju: %s\n", name,
                run.failure.empty() ? "NOT CAUGHT within" : "caught by",
                static_cast<uintmax_t>(seed), run.failure.c_str());
  }
  return missed == 0 ? 0 : 1;
}

int RunOneDocumentsSeed(uint64_t seed, const std::string& mutant_name) {
  DocumentsMutant mutant = DocumentsMutant::kNone;
  for (const auto& [known, name] : kDocumentsMutants) {
    if (mutant_name == name) mutant = known;
  }
  Trace trace(0);
  trace.set_sink([](const std::string& line) { std::puts(line.c_str()); });
  const DocumentsRun run = RunDocumentsSeed(seed, mutant, &trace);
  std::printf("seed %ju: %s, trace %016jx\n", static_cast<uintmax_t>(seed),
              run.failure.empty() ? "ok" : run.failure.c_str(), static_cast<uintmax_t>(run.hash));
  return run.failure.empty() ? 0 : 1;
}

}  // namespace

int DocumentsMain(const std::vector<std::string>& args) {
  const auto number = [&args](size_t at) {
    uint64_t value = 0;
    if (at < args.size())
      std::from_chars(args[at].data(), args[at].data() + args[at].size(), value);
    return value;
  };
  const uint64_t first = number(1);
  if (first > 0 && args[0] == "--documents")
    return RunDocumentsSeeds(first, std::max<uint64_t>(number(2), 1));
  if (first > 0 && args[0] == "--documents-mutants") return RunDocumentsMutants(first);
  if (first > 0 && args[0] == "--documents-seed")
    return RunOneDocumentsSeed(first, args.size() > 2 ? args[2] : "");
  std::fputs(kDocumentsUsage, stderr);
  return 2;
}

}  // namespace kembar::sim
