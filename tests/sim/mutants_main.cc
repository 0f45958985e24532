// SPDX-License-Identifier: Apache-2.0
// mutants_main.cc — kembar-mutants: the simulator with deliberately broken code. Each defect must
// be caught; this is how we know that the simulator can fail. See README.md.
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <string>
#include <vector>

#include "tests/sim/chaos.h"
#include "tests/sim/corruption.h"
#include "tests/sim/documents.h"
#include "tests/sim/erasure.h"
#include "tests/sim/mutants.h"
#include "tests/sim/scenario.h"
#include "tests/sim/trace.h"
#include "tests/sim/weeks.h"

namespace kembar::sim {
namespace {

constexpr char kMutantsUsage[] =
    "usage: kembar-mutants SEEDS [NAME…] [STORY.txt…]   each mutant, or those named, must be "
    "caught\n"
    "           within so many seeds or by a story, which must then be told in another way\n"
    "       kembar-mutants --seed S NAME   one mutant, one seed, with its whole trace\n";

constexpr uint64_t kSeedsFirst = 20;  // most defects show in them; the stories come next

// Returns what the seed has found wrong, or nothing.
std::string Try(const Mutant& mutant, uint64_t seed, Trace* trace) {
  if (mutant.name.starts_with("rot-")) return RunCorruptionSeed(seed, trace).failure;
  if (mutant.name.starts_with("release-")) return RunErasureSeed(seed, trace).failure;
  if (mutant.name.starts_with("weeks-")) return RunWeeksSeed(seed, trace).failure;
  if (mutant.documents) return RunDocumentsSeed(seed, DocumentsMutant::kNone, trace).failure;
  const RunResult run = RunSeed(seed, trace);
  return run.ok ? "" : run.failure;
}

// 0 when a seed or a story catches the defect that is switched on.
int Catch(const Mutant& mutant, uint64_t seeds, const std::vector<std::string>& stories) {
  for (uint64_t turn = 0; turn <= seeds; ++turn) {
    const uint64_t seed = turn == 0 ? mutant.first_seed : turn;
    for (const std::string& story : turn == kSeedsFirst ? stories : std::vector<std::string>()) {
      if (RunScenario(story, /*rewrite=*/false).empty()) continue;
      std::printf("%-24s %s\n", mutant.name.c_str(), story.c_str());
      return 0;
    }
    Trace trace(0);
    const std::string failure = Try(mutant, seed, &trace);
    if (failure.empty()) continue;
    std::printf("%-24s seed %4llu: %s\n", mutant.name.c_str(),
                static_cast<unsigned long long>(seed), failure.c_str());
    return 0;
  }
  std::printf("%-24s NOT CAUGHT within %llu seeds: %s\n", mutant.name.c_str(),
              static_cast<unsigned long long>(seeds), mutant.what.c_str());
  return 1;
}

// In a process of its own: broken code may end it in any way, and then it is caught.
bool IsCaught(const Mutant& mutant, uint64_t seeds, const std::vector<std::string>& stories) {
  std::fflush(stdout);
  const pid_t child = fork();
  if (child == 0) {
    const int status = Catch(mutant, seeds, stories);
    std::fflush(stdout);
    _exit(status);
  }
  int status = 0;
  if (child < 0 || waitpid(child, &status, 0) != child) return false;
  if (WIFSIGNALED(status)) {
    std::printf("%-24s ends the process by signal %d\n", mutant.name.c_str(), WTERMSIG(status));
  }
  return !WIFEXITED(status) || WEXITSTATUS(status) == 0;
}

int MutantsMain(std::vector<std::string> args) {
  const bool one = args.size() == 3 && args[0] == "--seed";
  if (one) args.erase(args.begin());
  const uint64_t number = args.empty() ? 0 : std::strtoull(args[0].c_str(), nullptr, 10);
  if (number == 0) {
    std::fputs(kMutantsUsage, stderr);
    return 2;
  }
  args.erase(args.begin());
  const auto names_end = std::stable_partition(
      args.begin(), args.end(), [](const std::string& arg) { return !arg.ends_with(".txt"); });
  const std::vector<std::string> stories(names_end, args.end());
  args.erase(names_end, args.end());
  size_t missed = 0;
  size_t tried = 0;
  for (size_t i = 0; i < kMutants.size(); ++i) {
    const Mutant& mutant = kMutants[i];
    if (!args.empty() && std::find(args.begin(), args.end(), mutant.name) == args.end()) continue;
    broken = static_cast<int>(i) + 1;
    ++tried;
    if (one) {
      Trace trace(0);
      trace.set_sink([](const std::string& line) { std::puts(line.c_str()); });
      const std::string failure = Try(mutant, number, &trace);
      std::printf("%s\n", failure.empty() ? "not caught" : failure.c_str());
    } else if (!IsCaught(mutant, number, stories)) {
      ++missed;
    }
  }
  std::printf("%zu mutants, %zu not caught\n", tried, missed);
  return tried == 0 || missed > 0 ? 1 : 0;
}

}  // namespace
}  // namespace kembar::sim

int main(int argc, char** argv) { return kembar::sim::MutantsMain({argv + 1, argv + argc}); }
