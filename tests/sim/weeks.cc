// SPDX-License-Identifier: Apache-2.0
// weeks.cc — see weeks.h.
#include "tests/sim/weeks.h"

#include <array>
#include <cstdio>
#include <cstdlib>
#include <list>

#include "replicator/base/bytes.h"
#include "replicator/base/status.h"
#include "replicator/health/space/disk_space.h"
#include "tests/sim/erasure_truth.h"
#include "tests/sim/random.h"
#include "tests/sim/words.h"

namespace kembar::sim {
namespace {

// For an ErasureCoordinator, each step is one second of running time.
constexpr int64_t kStepsOfDay = 2;
constexpr int64_t kFaultySteps = 42 * kStepsOfDay;
constexpr int64_t kPromisedSteps = 6 * kStepsOfDay;
constexpr size_t kOlderClient = 2;  // the two uploaders before it are agents

using StepOfChunk = std::map<Digest, int64_t>;

struct WeeksUpload {
  size_t by = 0;
  std::vector<Digest> chunks;
  uint32_t pace_percent = 0;
  std::array<StepOfChunk, 2> asked = {};  // by site
  std::string frame = {};                 // its record, once that is appended
  bool acknowledged = false;
};

struct WeeksSite {
  std::unique_ptr<ErasureSite> node;
  uint64_t quota_bytes = 0;
  std::set<Digest> in_flight = {};
  StepOfChunk brought = {};  // by a disk or by an older client
};

struct WeeksAgent {
  blob::UploadClaim claim;
  std::vector<Digest> kept = {};
};

class WeeksWorld {
 public:
  WeeksWorld(uint64_t seed, Trace* trace) : random_(seed), trace_(trace) {
    control_.log_uuid = "uuid";
    for (size_t at = 0; at < 2; ++at) {
      sites_[at].node = std::make_unique<ErasureSite>(at == 0 ? "tebo" : "jambi",
                                                      [this] { return step_ * 1'000; });
      if (random_.Percent(40)) sites_[at].quota_bytes = (6 + random_.Below(12)) * kChunkBytesMax;
      control_.config.members.push_back({Site(at).name, "", 0});
      Site(at).facts.wait_ms = random_.Between(8, 14) * kStepsOfDay * 1'000;
      Site(at).on_delete = [this, at](const Digest& chunk) { CheckDeletion(at, chunk); };
      Site(at).on_save = [this, at](const std::string& id, const std::string& state) {
        CheckDoneMeansGone(Site(at), id, state);
      };
      agents_[at].claim = {.uploader = at + 1, .run = 1};
      Restart(at);
    }
    for (size_t at = 0; at < 2; ++at) Site(at).Meet(Site(1 - at));
    Promote(0);
  }

  void Run() {
    const auto fault_percent = static_cast<uint32_t>(random_.Between(5, 50));
    while (step_ < kFaultySteps) {
      Step();
      Office();
      if (random_.Percent(fault_percent)) Fault();
    }
    Say("the faults end");
    cut_until_ = behind_until_ = 0;
    uploads_.clear();
    for (size_t agent = 0; agent < 2; ++agent) GiveUp(agent);
    for (int i = 0; i < 3; ++i) Step();
    CheckGone(/*only_given_up=*/true);
    step_ += 7 * kStepsOfDay;
    Step();
    CheckGone(/*only_given_up=*/false);
  }

  WeeksRun result;

 private:
  ErasureSite& Site(size_t at) { return *sites_.at(at).node; }
  bool linked() const { return step_ >= cut_until_; }
  // While there are faults, things happen only now and then.
  bool Happens(uint32_t percent) { return step_ > kFaultySteps || random_.Percent(percent); }
  static std::string Name(const Digest& chunk) { return ToHex(chunk).substr(0, 6); }
  void Say(const std::string& text) {
    trace_->Mix(text);
    if (trace_->wanted()) trace_->Line(step_ * 1'000'000, text);
  }

  // ---- The sites ----

  std::string Append(Draft draft) {
    ErasureSite& primary = Site(primary_);
    Say("record " + N(primary.size() + 1) + ": " + draft.item);
    primary.Add(FrameOfDraft(std::move(draft), primary.size() + 1, epoch_, ++made_));
    return primary.frames.back();
  }
  void Promote(size_t at) {
    Say(Site(at).name + " becomes the primary");
    primary_ = at;
    epoch_ += kFirstEpoch;
    control_.primary = Site(at).name;
    Append({.kind = RecordKind::kEpochStart, .package = "-", .payload = EncodeControl(control_)});
    uploads_.remove_if(
        [&](const WeeksUpload& one) { return !one.frame.empty() && !Has(at, one.frame); });
  }
  bool Has(size_t at, const std::string& frame) {
    return std::ranges::count(Site(at).frames, frame) > 0;
  }
  // An upload asks again for what the site has not confirmed.
  void Restart(size_t at) {
    Say(Site(at).name + " starts");
    CHECK(Site(at).Start().ok());
    sites_[at].in_flight.clear();
    for (WeeksUpload& upload : uploads_) {
      std::erase_if(upload.asked[at],
                    [&](const auto& one) { return !Site(at).chunks.contains(one.first); });
    }
  }
  bool Store(size_t at, const Digest& chunk) {
    if (Site(at).chunks.contains(chunk)) return true;
    DiskUse use{.free_bytes = UINT64_MAX};
    use.logs["log"].bytes = Site(at).chunks.size() * kChunkBytesMax;
    JudgeDisk({.shares = {{"log", sites_[at].quota_bytes}}}, {}, &use);
    if (!use.logs["log"].refused.empty()) Fail("contents have left no room for records");
    if (!use.logs["log"].contents_refused.empty()) {
      ++result.refused;
      return false;
    }
    Say(Site(at).name + " stores " + Name(chunk));
    Site(at).Put(chunk);
    return true;
  }
  void CopyRecords() {
    ErasureSite &primary = Site(primary_), &mirror = Site(1 - primary_);
    const auto common = static_cast<uint64_t>(
        std::ranges::mismatch(mirror.frames, primary.frames).in1 - mirror.frames.begin());
    result.quarantined += mirror.size() - common;
    if (common < mirror.size()) mirror.Cut(common);
    while (mirror.size() < primary.size()) mirror.Add(primary.frames[mirror.size()]);
    for (ErasureSite* const site : {&primary, &mirror}) {
      site->Commit(site->size());
      site->Cosign(site->size());
    }
  }
  void CopyChunks(size_t to) {
    std::set<Digest> wanted = Site(to).Lacks();
    wanted.insert(sites_[to].in_flight.begin(), sites_[to].in_flight.end());
    for (const Digest& chunk : wanted) {
      if (Site(1 - to).chunks.contains(chunk)) sites_[to].in_flight.insert(chunk);
      if (Happens(60) && sites_[to].in_flight.erase(chunk) > 0) Store(to, chunk);
    }
  }
  void SetFacts(size_t at, bool in_sync) {
    ErasureFacts& facts = Site(at).facts;
    facts.wall_s = 1'800'000'000 + step_ * 86'400 / kStepsOfDay;
    facts.status.role = at == primary_ ? Role::kPrimary : Role::kMirror;
    facts.status.state = in_sync ? LogState::kProtected : LogState::kCatchingUp;
    facts.status.epoch = epoch_;
    facts.status.primary = control_.primary;
    facts.status.control = control_;
    facts.peer_holdings[Site(1 - at).name] = std::make_shared<const Holding>();
  }

  void Step() {
    ++step_;
    const bool in_sync = linked() && step_ >= behind_until_;
    for (size_t at = 0; at < 2; ++at) SetFacts(at, in_sync);
    if (in_sync) CopyRecords();
    if (goes_alone_) Site(primary_).Commit(Site(primary_).size());
    SendAbandons();
    for (size_t at = 0; at < 2; ++at) {
      ErasureSite& site = Site(at);
      if (linked()) CopyChunks(at);
      if (Happens(80)) site.Follow();
      erasing_ = true;
      if (const Status polled = site.Poll(); !polled.ok())
        Say(site.name + " fails: " + polled.ToString());
      erasing_ = false;
      CHECK(site.Collect().ok());
      for (Draft& draft : std::exchange(site.outbox, {})) Append(std::move(draft));
    }
  }

  // ---- The office ----

  Digest AnyChunk() {
    if (!ordered_.empty() && random_.Percent(25)) return random_.Pick(ordered_);
    if (random_.Percent(45)) return Sha256({N(++contents_)});
    return Sha256({N(contents_ - random_.Below(std::min<uint64_t>(contents_, 8)))});
  }
  void Ask(size_t at, const Digest& chunk, size_t by) {
    Say(Site(at).name + " is asked for " + Name(chunk) + " by " + N(by));
    Site(at).Ask(chunk, by == kOlderClient ? blob::UploadClaim() : agents_[by].claim);
    askers_[chunk].insert(by);
  }
  void Send(size_t at, const Digest& chunk, size_t by) {
    Ask(at, chunk, by);
    if (Store(at, chunk) && by == kOlderClient) sites_[at].brought[chunk] = step_;
  }
  // Sends one more chunk, or appends the record.
  void Continue(WeeksUpload* upload) {
    const size_t mirror = 1 - primary_;
    for (const Digest& chunk : upload->chunks) {
      const auto is_at = [&](size_t at) {
        return upload->asked[at].contains(chunk) && Site(at).chunks.contains(chunk);
      };
      if (is_at(primary_) && (is_at(mirror) || (goes_alone_ && !linked()))) continue;
      Send(primary_, chunk, upload->by);
      upload->asked[primary_][chunk] = step_;
      if (!linked() || !is_at(primary_)) return;
      Ask(mirror, chunk, upload->by);
      upload->asked[mirror][chunk] = step_;
      if (!is_at(mirror)) sites_[mirror].in_flight.insert(chunk);
      return;
    }
    files_.emplace_back("f/" + N(++result.files), upload->chunks);
    upload->frame = Append(DraftOfFile(files_.back().first, upload->chunks));
    for (const Digest& chunk : upload->chunks) records_of_[chunk].push_back(upload->frame);
  }
  void GiveUp(size_t by) {
    if (by == kOlderClient) return;
    Say("agent " + N(by) + " gives up");
    WeeksAgent& agent = agents_[by];
    ++agent.claim.round;
    agent.kept.clear();
    for (const WeeksUpload& upload : uploads_) {
      if (upload.by != by || upload.acknowledged) continue;
      agent.kept.insert(agent.kept.end(), upload.chunks.begin(), upload.chunks.end());
    }
  }
  // It comes again and again, and an old one may come late.
  void SendAbandons() {
    for (const WeeksAgent& agent : agents_) {
      if (agent.claim.round == 0 || !Happens(60)) continue;
      abandons_.push_back({"log", agent.claim, agent.kept, epoch_, Site(primary_).size()});
      for (size_t at = 0; at < 2; ++at) {
        if (at != primary_ && !linked()) continue;
        Site(at).uploads.Hear(Happens(90) ? abandons_.back() : random_.Pick(abandons_),
                              Site(at).wall_us());
      }
    }
  }
  // A file is deleted, ordered and signed in three steps.
  void Erase() {
    ErasureSite& primary = Site(primary_);
    if (const std::optional<Digest> order = std::exchange(unsigned_, std::nullopt)) {
      for (size_t at = 0; at < 2; ++at) {
        const Result<Draft> seal =
            Site(at).coordinator->Sign(ErasureId(*order), *order, {.person = "siti"});
        if (seal.ok()) Append(*seal);
      }
    } else if (!deleted_.empty()) {
      Result<ErasurePlan> plan =
          primary.coordinator->Plan(std::exchange(deleted_, {}), 0, "mistake");
      if (!plan.ok()) return;
      unsigned_ = Sha256({plan->record.payload});
      Append(std::move(plan->record));
    } else if (!files_.empty() && erasures_left_ > 0 && random_.Percent(20)) {
      --erasures_left_;
      const auto& [path, chunks] = random_.Pick(files_);
      deleted_ = path;
      ordered_.insert(ordered_.end(), chunks.begin(), chunks.end());
      Append({.kind = RecordKind::kDelete, .package = "paket/1", .item = DocumentItem(path)});
    }
  }
  void Office() {
    Erase();
    if (random_.Percent(40)) {
      WeeksUpload upload{.by = random_.Below(3), .pace_percent = random_.Percent(40) ? 90U : 15U};
      for (uint64_t left = 1 + random_.Below(3); left > 0; --left)
        upload.chunks.push_back(AnyChunk());
      uploads_.push_back(std::move(upload));
    }
    for (auto next = uploads_.begin(); next != uploads_.end();) {
      const auto upload = next++;
      const size_t by = upload->by;
      if (!upload->frame.empty()) {
        const uint64_t index = ViewRecord(upload->frame)->index;
        upload->acknowledged = upload->acknowledged || index <= Site(primary_).commit;
        if (upload->acknowledged && Has(1 - primary_, upload->frame)) uploads_.erase(upload);
      } else if (random_.Percent(10)) {
        uploads_.erase(upload);
        GiveUp(by);
      } else if (random_.Percent(upload->pace_percent)) {
        Continue(&*upload);
      }
    }
    if (!random_.Percent(8)) return;
    Say("a disk is carried");
    const size_t to = random_.Below(2);
    for (int i = 0; i < 2; ++i) Send(to, AnyChunk(), kOlderClient);
  }

  void Fault() {
    const size_t at = random_.Below(2);
    const uint64_t act = random_.Below(16);
    if (act < 3) {
      Restart(at);
    } else if (act < 8) {
      Say(Site(at).name + " loses chunks");
      std::erase_if(Site(at).chunks, [this](const Digest&) { return random_.Percent(40); });
    } else if (act < 11) {
      Say(Site(at).name + " reads its ledger again");
      CHECK(Site(at).RestartLedger().ok());
    } else if (act < 13) {
      Say(act == 11 ? "the line is cut" : "records are held up");
      (act == 11 ? cut_until_ : behind_until_) =
          step_ + random_.Between(2, random_.Percent(25) ? 20 : 6);
    } else if (act < 15) {
      Promote(at);
    } else {
      Say("agent " + N(at) + " restarts");
      uploads_.remove_if(
          [at](const WeeksUpload& one) { return one.by == at && one.frame.empty(); });
      agents_[at] = {.claim = {.uploader = at + 1, .run = agents_[at].claim.run + 1}};
    }
  }

  // ---- The checks ----

  void CheckDeletion(size_t at, const Digest& chunk) {
    const ErasureSite& site = Site(at);
    const std::string what = site.name + (erasing_ ? " releases " : " collects ") + Name(chunk);
    Say(what);
    ++(erasing_ ? result.erased : result.collected);
    for (const std::string& frame : records_of_[chunk]) {
      const uint64_t index = ViewRecord(frame)->index;
      if (!Has(at, frame)) {
        if (std::ranges::count(site.quarantined, frame) > 0)
          Fail("W1: " + what + ", which a quarantined record needs");
      } else if (site.news.erased == nullptr || !site.news.erased->contains(index)) {
        Fail("W1: " + what + ", which record " + N(index) + " needs");
      }
    }
    const auto is_promised = [&](const StepOfChunk& steps) {
      return steps.contains(chunk) && step_ - steps.at(chunk) < kPromisedSteps;
    };
    for (const WeeksUpload& upload : uploads_) {
      if (is_promised(upload.asked[at])) Fail("W2: " + what + ", for which an upload has asked");
    }
    if (!erasing_ && is_promised(sites_[at].brought)) Fail("W3: " + what + " before its week");
    sites_[at].brought.erase(chunk);
  }

  void CheckGone(bool only_given_up) {
    for (size_t at = 0; at < 2; ++at) {
      for (const Digest& chunk : Site(at).chunks) {
        if (!records_of_[chunk].empty()) continue;
        const std::string what = Site(at).name + " still holds " + Name(chunk);
        if (!only_given_up) Fail("W5: " + what);
        const std::set<size_t>& askers = askers_.at(chunk);
        if (askers.size() == 1 && !askers.contains(kOlderClient)) Fail("W4: " + what);
      }
    }
  }

  Random random_;
  Trace* const trace_;
  const bool goes_alone_ = random_.Percent(40);  // the primary commits without its mirror
  uint64_t erasures_left_ = random_.Below(4);
  std::array<WeeksSite, 2> sites_;
  std::array<WeeksAgent, 2> agents_;
  size_t primary_ = 0;
  ControlState control_;
  std::list<WeeksUpload> uploads_;  // until both sites have their records
  std::vector<blob::Abandon> abandons_;
  std::vector<std::pair<std::string, std::vector<Digest>>> files_;
  std::string deleted_;             // the file that is ordered next
  std::optional<Digest> unsigned_;  // the order that is signed next
  std::vector<Digest> ordered_;
  std::map<Digest, std::set<size_t>> askers_;
  std::map<Digest, std::vector<std::string>> records_of_;
  uint64_t epoch_ = 0, made_ = 0, contents_ = 1;
  int64_t step_ = 0, cut_until_ = 0, behind_until_ = 0;
  bool erasing_ = false;
};

}  // namespace

WeeksRun RunWeeksSeed(uint64_t seed, Trace* trace) {
  try {
    WeeksWorld world(seed, trace);
    world.Run();
    return world.result;
  } catch (const Violation& violation) {
    return {violation.what};
  }
}

int WeeksMain(const std::vector<std::string>& args) {
  const auto number = [&args](size_t at) {
    return at < args.size() ? std::strtoull(args[at].c_str(), nullptr, 10) : 1;
  };
  const bool one = args[0] == "--weeks-seed";
  const uint64_t base = number(one ? 1 : 2), count = one ? 1 : number(1);
  WeeksRun sum;
  uint64_t failed = 0;
  for (uint64_t seed = base; seed < base + count; ++seed) {
    Trace trace(0);
    if (one) trace.set_sink([](const std::string& line) { std::puts(line.c_str()); });
    const WeeksRun run = RunWeeksSeed(seed, &trace);
    sum.files += run.files;
    sum.collected += run.collected;
    sum.erased += run.erased;
    sum.refused += run.refused;
    sum.quarantined += run.quarantined;
    if (run.failure.empty()) continue;
    ++failed;
    std::puts(("FAILED: " + run.failure + "; replay: kembar-sim --weeks-seed " + N(seed)).c_str());
  }
  std::puts((N(count) + " seeds of weeks from " + N(base) + ", " + N(failed) +
             " failed: " + N(sum.files) + " files, " + N(sum.collected) + " chunks collected, " +
             N(sum.erased) + " released, " + N(sum.refused) + " refused by a quota, " +
             N(sum.quarantined) + " records quarantined")
                .c_str());
  return failed == 0 && count > 0 ? 0 : 1;
}

}  // namespace kembar::sim
