// SPDX-License-Identifier: Apache-2.0
// chaos_impl.h — one run of the simulator: what goes wrong in it, drawn by its seed.
//
// Private to chaos*.cc. Thread-safety: none.
#pragma once

#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "tests/sim/chaos.h"
#include "tests/sim/swarm.h"
#include "tests/sim/words.h"
#include "tests/sim/world.h"

namespace kembar::sim {

constexpr int64_t kFaultEveryUs = 120 * kMs;

class Chaos {
 public:
  Chaos(uint64_t seed, Trace* trace)
      : draw_(seed ^ 0x6b656d626172ULL),
        options_(DrawWorld(&draw_)),
        faults_(DrawFaults(&draw_, options_)),
        world_(seed, options_, trace),
        random_(world_.random()) {}

  void Run();
  void Fill(RunResult* result);

 private:
  using Names = std::set<std::string>;
  // A member has named an epoch to `node` that only its wrong clock has allowed.
  struct EarlyEpoch {
    std::string node, log;
    uint64_t epoch = 0;
    int64_t wall_offset_us = 0;  // of that clock
  };

  // chaos.cc: nodes and the network
  void DrawClients();
  void Disturb();
  void DisturbNode(const std::string& name);
  void DisturbNetwork();
  void Isolate(const std::string& name, int64_t us);
  void CrashNode(const std::string& name);
  void RestartLater(const std::string& name);
  void Flicker(const std::string& name, int times);
  void Lie(const std::string& log);
  void NoteEarlyEpoch(EarlyEpoch lie, uint64_t true_epoch);
  Message MakeLie(const std::string& log, const std::string& from, const std::string& to);
  int64_t Duration() { return random_.Between(faults_.down_us / 4, faults_.down_us * 2); }

  // chaos_disks.cc: disks that are replaced, forget or corrupt data
  void DisturbDisk(const std::string& name);
  void CheckDisks();
  bool IsLevel(const std::string& log, const std::string& name);
  bool MayReplace(const std::string& name);
  bool IsQuiet(const std::string& log, const std::string& except);
  void Replace(const std::string& name, bool by_old_one);
  void CorruptRecord(const std::string& name);
  void ReplaceCorrupt(const std::string& name, const std::string& corrupt_log, uint64_t index);
  bool IsLastCopy(const std::string& name, const std::string& log, uint64_t index);
  void JudgeLastCopy();
  bool MayForget(const std::string& name);
  bool AwaitsDisk() const;
  bool AlwaysWaits() const;
  void ForgetLastWrites(const std::string& name);
  void DieWhileCatchingUp(const std::string& log, const std::string& mirror);
  void AwaitHalf(const std::string& log, const std::string& mirror, const std::string& reigning,
                 int polls);

  // chaos_office.cc: people
  void DisturbOffice();
  OperatorOrder DrawOrder(const std::string& log);
  bool IsBusy() const;
  bool MayDeclareLost(const OperatorOrder& order, const Names& names);
  void DeclareLost(OperatorOrder order, const Names& names);
  void AwaitEnd(const Operator* op, const Names& lost);
  void FailOver(const std::string& log);
  void FailOverAlone(const std::string& log, const std::string& to);
  void FailBack(const std::string& log);
  void ChangeSomething(const std::string& log);
  void WeakenWhileAway(const std::string& log, const std::string& away);
  std::string AlarmedNode(const std::string& log);
  void EndAlarm(const std::string& log, const std::string& alarmed, bool may_insist = true);

  // chaos_rest.cc: peace, and sites that stay dead
  void Heal();
  std::string WhyNotAtRest(const std::string& log);
  bool NeedsOperator(const std::string& log);
  void AwaitClocksAfterLies();
  void ComeToRest();
  void CheckEnd();
  void DemandProgress(const std::string& log, const std::string& why);
  void SomeStayDead();
  void MirrorsStayDead(const std::string& log);
  void SiteBurns(const std::string& log);

  Random draw_;
  const WorldOptions options_;
  const Faults faults_;
  World world_;
  Random& random_;
  bool disturbing_ = true;
  Names dead_;            // they do not come back for now
  std::string damaged_;   // whose disk is new or corrupt: one at a time, until it is whole again
  bool corrupt_ = false;  // it must be replaced yet
  struct LastCopy {
    std::string node, log;
    uint64_t index = 0;  // 0: no corrupt record is the last copy
  };
  LastCopy last_copy_;
  std::vector<EarlyEpoch> early_epochs_;
  uint64_t crashes_ = 0;
  uint64_t wipes_ = 0;
  uint64_t restores_ = 0;
  int orders_ = 0;
  // Of each log and node, when last looked at.
  std::map<std::pair<std::string, std::string>, size_t> quarantines_;
};

}  // namespace kembar::sim
