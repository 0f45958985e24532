// SPDX-License-Identifier: Apache-2.0
// erasure.cc — see erasure.h: the sites, their people, and what goes wrong.
#include "tests/sim/erasure.h"

#include <cstdio>
#include <cstdlib>

#include "replicator/schema/incident.h"
#include "tests/sim/erasure_truth.h"
#include "tests/sim/random.h"
#include "tests/sim/scheduler.h"
#include "tests/sim/words.h"

namespace kembar::sim {
namespace {

constexpr int64_t kErasureFaultsUs = 70 * kSecond;
constexpr int64_t kErasureTickUs = 500 * kMs;
constexpr uint64_t kErasureFiles = 5;

struct PowerCut {};

class ErasureWorld {
 public:
  ErasureWorld(uint64_t seed, Trace* trace) : random_(seed), trace_(trace) {
    std::vector<std::string> names = {"tebo", "jambi"};
    if (random_.Percent(30)) names.emplace_back("bungo");
    control_.log_uuid = "uuid";
    for (const std::string& name : names) AddSite(name);
    if (random_.Percent(35)) truth_.liar = random_.Pick(names);
    fault_percent_ = static_cast<uint32_t>(random_.Between(2, 25));
    Promote(sites_.front().get());
    for (const auto& site : sites_) Start(site.get());
  }

  void Run() {
    Tick();
    time_.RunUntil(kErasureFaultsUs);
    Heal();
    time_.RunUntil(time_.now_us() + 5 * kSecond);
    const std::vector<std::string> due = SignAll();
    time_.RunUntil(time_.now_us() + 20 * kSecond);
    PassAWeek();
    for (const auto& site : sites_) CheckRest(site.get(), due);
  }

  ErasureRun result;

 private:
  void Say(const std::string& text) {
    trace_->Mix(text);
    if (trace_->wanted()) trace_->Line(time_.now_us(), text);
  }
  ErasureSite* AnySite() { return random_.Pick(sites_).get(); }
  bool Linked(const ErasureSite* mirror) const {
    return mirror != primary_ && mirror->coordinator && primary_->coordinator &&
           !cut_.contains(mirror) && !cut_.contains(primary_);
  }
  std::string AnyPath() { return "f/" + N(random_.Below(kErasureFiles)); }

  void AddSite(const std::string& name) {
    ErasureSite* const site = sites_
                                  .emplace_back(std::make_unique<ErasureSite>(
                                      name, [this] { return time_.now_us() / kMs; }))
                                  .get();
    control_.config.members.push_back({name, "", 0});
    truth_.sites[name];
    site->facts.wait_ms = random_.Between(4'000, 9'000);
    site->before_write = [this]() -> Status {
      if (faulty_ && random_.PerMille(15)) throw PowerCut();
      return faulty_ && random_.PerMille(15) ? Status(Code::kFull, Msg::Plain("full")) : Status();
    };
    site->on_save = [this, site](const std::string& id, const std::string& value) {
      CheckDoneMeansGone(*site, id, value);
      const Result<LocalErasure> own = DecodeLocalErasure(value);
      if (!own.ok() || !own->done || !truth_.sites[site->name].done.insert(id).second) return;
      Say(site->name + " carries " + id + " out");
      truth_.CheckDecision(*site, id, *own);
      ++result.done;
    };
    site->on_delete = [this, site](const Digest& chunk) {
      truth_.CheckDeletion(*site, chunk);
      ++result.deleted;
    };
  }

  // Runs something in the site's process, which may lose its power meanwhile.
  void In(ErasureSite* site, const std::function<void()>& act) {
    try {
      if (site->coordinator) act();
    } catch (const PowerCut&) {
      Stop(site);
    }
  }
  void Stop(ErasureSite* site) {
    Say(site->name + " is down");
    site->coordinator.reset();
    site->outbox.clear();
    time_.After(random_.Between(kMs, 6 * kSecond), [this, site] { Start(site); });
  }
  void Start(ErasureSite* site) {
    if (site->coordinator) return;
    Say(site->name + " starts");
    try {
      site->Start().IgnoreError();  // a full disk
    } catch (const PowerCut&) {
      Stop(site);
    }
  }

  // ---- Records, in the plainest way ----

  void Append(Draft draft) {
    if (!primary_->coordinator && !IsControl(draft.kind)) return;
    Say("record " + N(primary_->size() + 1) + ": " + draft.item +
        (draft.kind == RecordKind::kDelete ? " is deleted" : ""));
    const std::string frame = FrameOfDraft(std::move(draft), primary_->size() + 1, epoch_, ++made_);
    truth_.written_s[frame] = truth_.now_s;
    primary_->Add(frame);
  }
  void Promote(ErasureSite* site) {
    Say(site->name + " becomes the primary");
    primary_ = site;
    epoch_ += kFirstEpoch;
    control_.primary = site->name;
    joined_after_.clear();
    Append({.kind = RecordKind::kEpochStart, .package = "-", .payload = EncodeControl(control_)});
  }
  void Copy(ErasureSite* mirror) {
    const auto differ = std::ranges::mismatch(mirror->frames, primary_->frames).in1;
    if (differ != mirror->frames.end()) {
      const auto common = static_cast<uint64_t>(differ - mirror->frames.begin());
      Say(mirror->name + " cuts its log back to " + N(common));
      mirror->Cut(common);
    }
    for (int i = 0; i < 20 && mirror->size() < primary_->size(); ++i) {
      mirror->Add(primary_->frames[mirror->size()]);
    }
    for (const auto& [to, from] : {std::pair(mirror, primary_), std::pair(primary_, mirror)}) {
      to->Commit(mirror->size());
      to->Meet(*from);
      if (time_.now_us() >= unsigned_until_us_) to->Cosign(mirror->size());
      Holding sent;
      if (from->name != truth_.liar) sent.cancelled = from->news.cancelled;
      to->facts.peer_holdings[from->name] = std::make_shared<const Holding>(std::move(sent));
      for (const Digest& chunk : to->Lacks()) {
        if (from->chunks.contains(chunk)) to->Put(chunk);
      }
    }
  }
  void SetFacts(ErasureSite* site) {
    ErasureFacts& facts = site->facts;
    facts.wall_s = truth_.now_s + (site->name == truth_.liar ? lie_s_ : 0);
    ReplicaStatus& status = facts.status = {};
    status.role = site == primary_ ? Role::kPrimary : Role::kMirror;
    status.epoch = epoch_;
    status.primary = primary_->name;
    status.control = control_;
    if (Linked(site)) status.primary_last_index = primary_->size();
    const bool in_sync = site == primary_ || (Linked(site) && site->size() == primary_->size());
    status.state = in_sync ? LogState::kProtected : LogState::kNoPrimary;
    for (const auto& other : sites_) {
      if (site == primary_ && other.get() != site) {
        status.peers.push_back(
            {.name = other->name, .member = true, .connected = Linked(other.get())});
      }
    }
  }

  void Tick() {
    time_.After(kErasureTickUs, [this] { Tick(); });
    truth_.now_s += time_.now_us() % kSecond == 0 ? 1 : 0;
    for (const auto& site : sites_) SetFacts(site.get());
    for (const auto& site : sites_) {
      if (Linked(site.get())) Copy(site.get());
    }
    for (const auto& one : sites_) {
      ErasureSite* const site = one.get();
      if (!site->coordinator) continue;
      truth_.sites[site->name].running_ms += kErasureTickUs / kMs;
      SetFacts(site);
      if (!faulty_ || random_.Percent(80)) site->Follow();
      if (site->size() == 0) continue;  // it does not hold the log yet
      In(site, [&] {
        const Status polled = site->Poll();
        if (!polled.ok()) return Say(site->name + " fails: " + polled.ToString());
        if (random_.Percent(10)) truth_.CheckLedger(*site);
      });
      for (Draft& draft : std::exchange(site->outbox, {})) {
        if (site == primary_) Append(std::move(draft));
      }
    }
    if (!faulty_) return;
    if (random_.Percent(50)) Office();
    if (random_.Percent(60)) People();
    if (random_.Percent(fault_percent_)) Fault();
    if (primary_->name == truth_.liar && random_.Percent(20)) Lie();
  }

  // ---- The office ----

  void Office() {
    const uint64_t act = random_.Below(20);
    const std::string file = DocumentItem(AnyPath());
    const std::string row = "row/public.t/" + N(random_.Below(2));
    const Incident incident{.id = N(incidents_), .source = "postgres/epns"};
    if (act < 10) return Upload();
    if (act < 15) return Append({.kind = RecordKind::kDelete, .package = "paket/1", .item = file});
    if (act < 17) return Append({.package = "paket/1", .item = row, .documents = {file}});
    if (act < 19) return Append({.kind = RecordKind::kDelete, .package = "paket/1", .item = row});
    Append({.package = "-", .item = IncidentItem(incident), .payload = EncodeIncident(incident)});
    ++incidents_;
    time_.After(random_.Between(kSecond, 8 * kSecond), [this, incident] {
      Append({.package = "-", .item = IncidentEndItem(incident), .payload = "{}"});
    });
  }

  // The record follows within three seconds, which is less than any wait.
  void Upload() {
    if (!primary_->coordinator) return;
    std::vector<Digest> chunks;
    for (uint64_t left = 1 + random_.Below(2); left > 0; --left) {
      if (random_.Percent(60)) ++contents_;
      chunks.push_back(Sha256({N(random_.Percent(60) ? contents_ : random_.Below(contents_))}));
    }
    for (const auto& site : sites_) {
      if (site.get() != primary_ && !Linked(site.get())) continue;
      for (const Digest& chunk : chunks) {
        site->Put(chunk);
        site->Ask(chunk);
        ErasureWitness& witness = truth_.sites[site->name];
        const auto waits = [&witness](const auto& one) {
          return !witness.done.contains(one.first) && !witness.cancelled.contains(one.first);
        };
        if (std::ranges::any_of(witness.signed_at_ms, waits)) witness.uploading.insert(chunk);
      }
    }
    time_.After(random_.Between(kMs, 3 * kSecond), [this, chunks, epoch = epoch_] {
      for (auto& [name, witness] : truth_.sites) {
        for (const Digest& chunk : chunks) witness.uploading.erase(chunk);
      }
      if (epoch == epoch_) Append(DraftOfFile(AnyPath(), chunks));
    });
  }

  // ---- People ----

  Status Sign(ErasureSite* site, const std::string& id) {
    Status status(Code::kUnavailable, Msg::Plain("down"));
    In(site, [&] {
      const Result<Draft> record = site->coordinator->Sign(id, digests_.at(id), {.person = "siti"});
      status = record.status();
      Say("sign " + id + " at " + site->name + ": " + status.ToString());
      if (!record.ok()) return;
      ErasureWitness& witness = truth_.sites[site->name];
      witness.signed_at_ms.emplace(id, witness.running_ms);
      truth_.signers[id].insert(site->name);
      Append(*record);
    });
    return status;
  }
  void Cancel(ErasureSite* site, const std::string& id) {
    In(site, [&] {
      const Result<Draft> record = site->coordinator->Cancel(id, "budi", "");
      Say("cancel " + id + " at " + site->name + ": " + record.status().ToString());
      if (!record.ok()) return;
      truth_.sites[site->name].cancelled.insert(id);
      if (primary_->name != truth_.liar && random_.Percent(50)) Append(*record);
    });
  }
  void NoteOrder(Draft record) {
    const Digest digest = Sha256({record.payload});
    ids_.push_back(ErasureId(digest));
    digests_[ids_.back()] = digest;
    ++result.orders;
    Append(std::move(record));
  }
  const std::string& RecentOrder() {
    return ids_[ids_.size() - 1 - random_.Below(std::min<size_t>(ids_.size(), 3))];
  }
  void People() {
    const uint64_t act = random_.Below(40);
    if (act < 7 || ids_.empty()) {
      if (!primary_->coordinator || primary_->commit == 0) return;
      const bool folder = random_.Percent(20);
      In(primary_, [&] {
        Result<ErasurePlan> plan = primary_->coordinator->Plan(
            folder ? "f" : AnyPath(), folder && random_.Percent(70) ? 90 * 86'400 : 0, "mistake");
        if (plan.ok()) NoteOrder(std::move(plan->record));
      });
    } else if (ErasureSite* const site = AnySite(); act < 37) {
      Sign(site, RecentOrder()).IgnoreError();
    } else if (act < 39) {
      Cancel(site, RecentOrder());
    } else {
      Say("a hundred days pass");
      truth_.now_s += 100 * 86'400;
    }
  }

  // ---- What goes wrong ----

  void Lie() {
    if (primary_->commit == 0) return;
    ++result.forged;
    lie_s_ = random_.Between(-400, 400) * 86'400;
    if (ids_.empty() || random_.Percent(30)) {
      ErasureOrder order{.log_uuid = "uuid", .size = primary_->commit, .reason = "routine"};
      order.root = *primary_->store.RootAt(ErasureSite::kLog, order.size);
      order.sites = {"nobody", primary_->name};
      if (random_.Percent(70)) order.sites = {"jambi", "tebo"};
      std::ranges::sort(order.sites);
      for (uint64_t index = 1; index <= order.size; ++index) {
        const bool is_put = !ChunksOfFrame(primary_->frames[index - 1]).empty();
        if (is_put && order.puts.size() < 2 && random_.Percent(15)) order.puts.push_back(index);
      }
      const std::string payload = EncodeErasureOrder(order);
      const std::string item = ErasureItem({ErasureAct::kOrder, ErasureId(Sha256({payload}))});
      return NoteOrder({.package = "-", .item = item, .payload = payload});
    }
    // It signs in any name, with its own key or with one that it makes up.
    const std::string id = RecentOrder(), site = AnySite()->name;
    const ErasureAct act = random_.Percent(80) ? ErasureAct::kSigned : ErasureAct::kDone;
    const std::string text = ErasureTextOfSite(act, digests_.at(id), site, "siti");
    const NoteSigner made_up(site, NoteKeyType::kSigning, AsBytes(Sha256({"made up"})));
    const NoteSigner& key = random_.Percent(50) ? made_up : *primary_->signer;
    Append({.package = "-",
            .item = ErasureItem({act, id, site}),
            .payload = EncodeErasureSeal({"siti", FormatNote({text, {key.Sign(text)}})})});
  }

  void Fault() {
    ErasureSite* const site = AnySite();
    const uint64_t act = random_.Below(12);
    if (act < 3 && site->coordinator) {
      Stop(site);
    } else if (act < 6) {
      Say(site->name + " is cut off");
      cut_.insert(site);
      time_.After(random_.Between(kSecond, 10 * kSecond), [this, site] { cut_.erase(site); });
    } else if (act < 8) {
      std::erase_if(site->chunks, [this](const Digest&) { return random_.Percent(15); });
    } else if (act < 10 && site->coordinator && site->size() > 0 && site != primary_) {
      // Now and then it comes back from an old disk, so that committed records are lost.
      if (random_.Percent(30) && site->size() > 9) site->Cut(site->size() - 1 - random_.Below(8));
      ++result.failovers;
      Promote(site);
    } else if (act == 10) {
      unsigned_until_us_ = time_.now_us() + random_.Between(kSecond, 20 * kSecond);
    } else if (act == 11 && site != primary_) {
      Say(site->name + " gets a new disk");
      site->Wipe();
      truth_.sites[site->name] = {};
      joined_after_[site] = primary_->size();
      Stop(site);
    }
  }

  // ---- The end ----

  void Heal() {
    Say("the faults end");
    faulty_ = false;
    unsigned_until_us_ = 0;
    time_.RunUntil(time_.now_us() + 12 * kSecond);
    for (uint64_t id = 0; id < incidents_; ++id) {
      const Incident incident{.id = N(id), .source = "postgres/epns"};
      Append({.package = "-", .item = IncidentEndItem(incident), .payload = "{}"});
    }
    for (const auto& site : sites_) {
      // A mirror that knows an old key of another one needs a link to learn the new one.
      for (const auto& other : sites_) site->Meet(*other);
      site->coordinator.reset();
      Start(site.get());
    }
  }

  // An order stays open while one of its parts waits for an upload that will never end. The
  // simulation of weeks judges this collection.
  void PassAWeek() {
    truth_.now_s += 8 * 86'400;
    for (const auto& site : sites_) {
      SetFacts(site.get());
      auto judge = std::exchange(site->on_delete, [](const Digest&) {});
      CHECK(site->Collect().ok());
      site->on_delete = std::move(judge);
    }
    time_.RunUntil(time_.now_us() + 3 * kSecond);
  }

  bool HasSigned(const std::string& id, const ErasureSite& site) const {
    const std::string item = ErasureItem({ErasureAct::kSigned, id, site.name});
    return *primary_->store.NewestIndexOf(ErasureSite::kLog, "-", item, UINT64_MAX) != 0;
  }

  // Returns the orders that nothing holds back.
  std::vector<std::string> SignAll() {
    std::vector<std::string> due;
    for (const auto& [id, digest] : digests_) {
      size_t sites = 0;
      for (const auto& site : sites_) {
        if (Sign(site.get(), id).ok() ||
            (truth_.sites[site->name].done.contains(id) && HasSigned(id, *site)))
          ++sites;
      }
      if (sites == sites_.size() && truth_.liar.empty()) due.push_back(id);
    }
    return due;
  }

  void CheckRest(ErasureSite* site, const std::vector<std::string>& due) {
    truth_.CheckLedger(*site);
    const ErasureOrders logged_orders =
        *ReadErasureOrders(site->store, ErasureSite::kLog, site->commit, {});
    const std::vector<ErasureView> views = *site->coordinator->List("", false);
    for (const ErasureView& view : views) {
      const std::string what = site->name + ", release " + view.id + ": ";
      const ErasureEntry& entry = *logged_orders.Find(view.id);
      const bool is_open =
          view.state == ErasureState::kOrdered || view.state == ErasureState::kWaiting;
      if (is_open && std::ranges::count(due, view.id) > 0) Fail(what + view.why.English());
      for (const auto& [other, witness] : truth_.sites) {
        const bool is_informed = site == primary_ && other != truth_.liar;
        if (is_open && is_informed && witness.cancelled.contains(view.id)) Fail(what + "no cancel");
      }
      const auto joined = joined_after_.find(site);
      const bool came_later =
          joined != joined_after_.end() && entry.ordered.index <= joined->second;
      for (const uint64_t put : entry.order.puts) {
        for (const Digest& chunk : ChunksOfFrame(site->frames[put - 1])) {
          const bool is_held = site->chunks.contains(chunk);
          if (came_later && entry.reported_done && truth_.liar.empty() && !is_held &&
              site->references.contains({chunk, put})) {
            Fail(what + "it waits for a content that was gone before it came");
          }
          if (is_held && truth_.sites[site->name].done.contains(view.id) &&
              site->DocumentsWith(chunk)->empty() && !site->marks.contains(chunk) &&
              site->quarantined.empty()) {
            Fail(what + "a chunk is still there");
          }
        }
      }
    }
  }

  Random random_;
  Trace* const trace_;
  Scheduler time_;
  ErasureTruth truth_;
  std::vector<std::unique_ptr<ErasureSite>> sites_;
  ErasureSite* primary_ = nullptr;
  ControlState control_;
  std::set<const ErasureSite*> cut_;
  std::map<const ErasureSite*, uint64_t>
      joined_after_;  // new disks in this epoch, with the log's length
  std::vector<std::string> ids_;
  std::map<std::string, Digest> digests_;
  uint64_t epoch_ = 0, made_ = 0, contents_ = 1, incidents_ = 0;
  int64_t lie_s_ = 0, unsigned_until_us_ = 0;
  uint32_t fault_percent_ = 0;
  bool faulty_ = true;
};

}  // namespace

ErasureRun RunErasureSeed(uint64_t seed, Trace* trace) {
  try {
    ErasureWorld world(seed, trace);
    world.Run();
    return world.result;
  } catch (const Violation& violation) {
    return {violation.what};
  }
}

int ErasureMain(const std::vector<std::string>& args) {
  const auto number = [&args](size_t at) {
    return at < args.size() ? std::strtoull(args[at].c_str(), nullptr, 10) : 1;
  };
  const bool one = args[0] == "--release-seed";
  const uint64_t base = number(one ? 1 : 2), count = one ? 1 : number(1);
  ErasureRun sum;
  uint64_t failed = 0;
  for (uint64_t seed = base; seed < base + count; ++seed) {
    Trace trace(0);
    if (one) trace.set_sink([](const std::string& line) { std::puts(line.c_str()); });
    const ErasureRun run = RunErasureSeed(seed, &trace);
    sum.orders += run.orders;
    sum.done += run.done;
    sum.deleted += run.deleted;
    sum.forged += run.forged;
    sum.failovers += run.failovers;
    if (run.failure.empty()) continue;
    ++failed;
    std::puts(
        ("FAILED: " + run.failure + "; replay: kembar-sim --release-seed " + N(seed)).c_str());
  }
  std::puts((N(count) + " seeds of releases from " + N(base) + ", " + N(failed) +
             " failed: " + N(sum.orders) + " orders, carried out " + N(sum.done) + " times, " +
             N(sum.deleted) + " chunks deleted, " + N(sum.forged) + " records forged, " +
             N(sum.failovers) + " failovers")
                .c_str());
  return failed == 0 && count > 0 ? 0 : 1;
}

}  // namespace kembar::sim
