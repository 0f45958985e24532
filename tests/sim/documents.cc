// SPDX-License-Identifier: Apache-2.0
// documents.cc — see documents.h: the world around the sites, what goes wrong in it, and the
// checks.
#include "tests/sim/documents.h"

#include <algorithm>
#include <functional>

#include "replicator/log/control.h"
#include "tests/sim/documents_packages.h"
#include "tests/sim/documents_site.h"
#include "tests/sim/random.h"
#include "tests/sim/scheduler.h"
#include "tests/sim/words.h"

namespace kembar::sim {
namespace {

using blob::ChunkId;

constexpr int64_t kFaultsUs = 20'000 * kMs;
constexpr int64_t kRestUs = 300'000 * kMs;  // so long after the last fault all must be well
constexpr size_t kListed = 6;               // documents in one statement: few, so that it overflows
constexpr uint64_t kPackages = 12;
constexpr uint64_t kFiles = 30;  // the names of documents; few, so that documents are replaced

std::string PackageName(uint64_t number) { return "paket/" + std::to_string(number % kPackages); }
std::string FileItem(uint64_t file) { return "document/" + std::to_string(file); }

class Documents {
 public:
  Documents(uint64_t seed, DocumentsMutant mutant, Trace* trace)
      : random_(seed), mutant_(mutant), trace_(trace) {
    for (const char* name : {"tebo", "jambi", "bungo"}) {
      sites_.push_back(std::make_unique<Site>(name));
      Tick(sites_.back().get());
    }
    for (const char* log : {"a", "b"}) Promote(log, random_.Pick(sites_).get());
    for (size_t i = 0; i < sites_.size(); ++i) {
      for (size_t j = 0; j < i; ++j) Link(sites_[i].get(), sites_[j].get(), true);
    }
  }

  void Run(DocumentsRun* run) {
    run_ = run;
    Source();
    Fault();
    time_.RunUntil(kFaultsUs);
    Heal();
    for (std::string trouble = "nobody has looked"; !trouble.empty(); trouble = NotAtRest()) {
      if (time_.now_us() > kFaultsUs + kRestUs) {
        throw Violation{"does not come to rest: " + trouble};
      }
      time_.RunUntil(time_.now_us() + 1'000 * kMs);
    }
  }

 private:
  using Pair = std::pair<std::string, std::string>;
  struct Upload {
    std::string log;
    Site* site;
    uint64_t epoch;
    std::vector<Digest> chunks;
    int64_t begun_us;
  };

  void Note(const std::string& text) {
    trace_->Mix(text);
    trace_->Mix(static_cast<uint64_t>(time_.now_us()));
    if (trace_->wanted()) trace_->Line(time_.now_us(), text);
  }
  // Unless the site has crashed by then.
  void Later(Site* site, int64_t delay_us, std::function<void()> act) {
    time_.After(delay_us, [site, life = site->life, act = std::move(act)] {
      if (site->memory != nullptr && site->life == life) act();
    });
  }
  uint64_t& LinkOf(const Site* a, const Site* b) { return links_[std::minmax(a->name, b->name)]; }
  bool Linked(const Site* a, const Site* b) { return LinkOf(a, b) != 0; }

  // ---- The exchange of chunks: carried out as in node/content/exchange_runner.cc ----

  void Step(Site* site, blob::Event event) {
    for (blob::Action& action : site->memory->exchange.Step(std::move(event), time_.now_us())) {
      std::visit([this, site](auto& a) { Carry(site, a); }, action);
    }
  }
  void Carry(Site* site, blob::Send& send) {
    // The own link says when a piece has left.
    if (const auto* piece = std::get_if<blob::Piece>(&send.message)) {
      Deliver(Find(send.peer), site, kMs, [this, peer = send.peer, sent = piece->sent](Site* own) {
        Step(own, blob::Received{peer, blob::PieceAck{sent}});
      });
    }
    if (time_.now_us() < kFaultsUs && random_.PerMille(20)) return;  // a full queue
    // A link keeps the order of pieces and offers.
    const bool ordered = std::holds_alternative<blob::Piece>(send.message) ||
                         std::holds_alternative<blob::Offer>(send.message);
    const int64_t delay_us = ordered ? 2 * kMs : random_.Between(kMs, 3 * kMs);
    Deliver(site, Find(send.peer), delay_us,
            [this, from = site->name, message = std::move(send.message)](Site* to) {
              Step(to, blob::Received{from, message});
            });
  }
  void Deliver(Site* from, Site* to, int64_t delay_us, std::function<void(Site*)> act) {
    const uint64_t link = LinkOf(from, to);
    if (link == 0) return;
    Later(to, delay_us, [this, from, to, link, act = std::move(act)] {
      if (LinkOf(from, to) == link) act(to);
    });
  }
  void Carry(Site* site, blob::Lookup& lookup) {
    Later(site, kMs, [this, site, lookup = std::move(lookup)] {
      blob::LookupDone lookup_done{.peer = lookup.peer, .log = lookup.log};
      lookup_done.missing = site->Missing(lookup.log, lookup.digests, mutant_);
      for (const Digest& digest : lookup.digests) {
        const auto& missing = lookup_done.missing;
        if (std::count(missing.begin(), missing.end(), digest) == 0)
          lookup_done.held.push_back(digest);
      }
      Step(site, std::move(lookup_done));
    });
  }
  void Carry(Site* site, blob::Load& load) {
    Later(site, kMs, [this, site, load = std::move(load)] {
      blob::Loaded loaded{.peer = load.peer, .id = load.id};
      if (Verify(site, load.id)) loaded.chunk = contents_.at(load.id.digest);
      Step(site, std::move(loaded));
    });
  }
  void Carry(Site* site, blob::Save& save) {
    if (mutant_ == DocumentsMutant::kHeldTooEarly) Step(site, blob::Saved{save.id, Status()});
    Later(site, random_.Between(kMs, 20 * kMs), [this, site, id = save.id] {
      if (!site->disk_full) site->Put(id);
      if (mutant_ == DocumentsMutant::kHeldTooEarly) return;
      Step(site, blob::Saved{id, site->disk_full ? Status(Code::kFull, Msg("full")) : Status()});
    });
  }
  void Carry(Site* /*site*/, blob::GaveUp& gave_up) { uploads_.erase(gave_up.id); }
  void Carry(Site* /*site*/, blob::Ensured& ensured) {
    const Upload upload = uploads_.at(ensured.id);
    uploads_.erase(ensured.id);
    size_t sites = 0;
    for (const auto& site : sites_) {
      // One that has lost a chunk since then may have held it before.
      if (site->HoldsAll(upload.log, upload.chunks) || site->lost_us >= upload.begun_us) ++sites;
    }
    if (sites < ensured.sites) throw Violation{"a source hears that chunks are safe: they are not"};
    if (primary_[upload.log] == upload.site && epoch_[upload.log] == upload.epoch) {
      RecordDocument(upload.log, upload.chunks);
    }
  }
  // Whether the chunk is held and sound; one that is damaged is set aside.
  bool Verify(Site* site, const ChunkId& id) {
    const auto chunk = site->chunks.find(id);
    if (chunk == site->chunks.end()) return false;
    if (chunk->second) return true;
    Note(site->name + " sets a chunk of log " + id.log + " aside");
    site->lost_us = time_.now_us();
    site->SetAside(id, mutant_);
    return false;
  }

  // ---- Records, in the plainest way ----

  void Append(const std::string& log, Record record, std::vector<Digest> chunks) {
    LogCopy& copy = primary_[log]->logs.at(log);
    record.index = copy.size() + 1;
    record.epoch = epoch_[log];
    std::string frame = EncodeRecord(record);
    record.payload.clear();
    copy.Append(std::make_shared<LogEntry>(
        LogEntry{std::move(frame), epoch_[log], std::move(chunks), std::move(record)}));
  }
  // Writes a row that may refer to a document of any package, or deletes a row or a document.
  void RecordOther(const std::string& log) {
    const uint64_t file = random_.Below(kFiles);
    Record record{.package = PackageName(random_.Below(kPackages)), .item = "row/1"};
    if (random_.Percent(20)) {
      record.kind = RecordKind::kDelete;
      if (random_.Percent(50)) {
        record.package = PackageName(file);
        record.item = FileItem(file);
      }
    } else if (random_.Percent(60)) {
      record.documents = {FileItem(file)};
    }
    Append(log, std::move(record), {});
  }
  void RecordDocument(const std::string& log, const std::vector<Digest>& chunks) {
    std::string list;
    for (const Digest& chunk : chunks) list += (list.empty() ? "\"" : ",\"") + ToHex(chunk) + "\"";
    const uint64_t size = chunks.empty() ? 0 : ((chunks.size() - 1) << 20) + 1;
    const uint64_t file = random_.Below(kFiles);
    Record record{.package = PackageName(file), .item = FileItem(file)};
    record.payload = R"({"path":"f","size":)" + std::to_string(size) +
                     R"(,"mode":"0640","mtime_ns":"5","sha256":")" + ToHex(Sha256({list})) +
                     R"(","chunks":[)" + list + "]}";
    Append(log, std::move(record), chunks);
    ++run_->documents;
  }
  // The log goes on at `site`. What only others hold of it is lost.
  void Promote(const std::string& log, Site* site) {
    Note(site->name + " becomes the primary of log " + log);
    primary_[log] = site;
    epoch_[log] += kFirstEpoch;
    ControlState state;
    state.log_uuid = "uuid-" + log;
    state.primary = site->name;
    Append(log, {.kind = RecordKind::kEpochStart, .payload = EncodeControl(state)}, {});
  }
  void Copy(Site* site, const std::string& log) {
    Site* const primary = primary_[log];
    if (primary == site || primary->memory == nullptr || !Linked(site, primary)) return;
    LogCopy& from = primary->logs.at(log);
    LogCopy& to = site->logs.at(log);
    if (const uint64_t common = to.CommonWith(from); common < to.size()) {
      Note(site->name + " cuts log " + log + " back to " + std::to_string(common));
      to.Cut(common);
      ++run_->cuts;
    }
    for (int i = 0; i < 5 && to.size() < from.size(); ++i) to.Append(from.entries()[to.size()]);
    from.commit = std::max(from.commit, to.size());
    to.commit = std::max(to.commit, std::min(to.size(), from.commit));
  }

  // ---- The ledgers: as in node/content/ledgers.cc ----

  void Follow(Site* site, const std::string& log) {
    Site::Memory& memory = *site->memory;
    Ledger& ledger = memory.ledgers[log];
    if (memory.following.contains(log)) return;
    const LedgerPosition& at = ledger.position();
    const uint64_t commit = site->logs.at(log).commit;
    const Result<Digest> root = site->store.RootAt(log, at.index);
    Result<LedgerStep> next = LedgerStep();
    if (!root.ok() || *root != at.root) {
      if (at.index > 0 && mutant_ == DocumentsMutant::kIgnoreCut) return;
      next = StepBack(site->store, log, at);
    } else if (at.index < commit) {
      const FrameBatch more = *site->store.Read(log, at.index + 1, commit, 1'000);
      next = StepOf(at, *ViewRecords(more), more.root);
    } else {
      return;
    }
    if (!next.ok()) throw Violation{"a ledger's next step: " + next.status().ToString()};
    if (mutant_ != DocumentsMutant::kSaveLate) site->Save(log, *next, mutant_);
    memory.following.insert(log);
    const std::vector<Digest> early = site->Missing(log, next->Chunks(), mutant_);
    Later(site, random_.Between(kMs, 30 * kMs), [this, site, log, step = *next, early] {
      const bool stale = mutant_ == DocumentsMutant::kLookUpEarly;
      site->memory->ledgers[log].Apply(step,
                                       stale ? early : site->Missing(log, step.Chunks(), mutant_));
      site->memory->following.erase(log);
      if (mutant_ != DocumentsMutant::kSaveLate) return;
      Later(site, 50 * kMs, [this, site, log, step] { site->Save(log, step, mutant_); });
    });
  }
  void Say(Site* site, const std::string& log) {
    if (!IsCurrent(*site, log)) return;
    Site::Memory& memory = *site->memory;
    const Holding holding = memory.ledgers[log].OwnHolding(kListed);
    if (memory.sent[log] != holding) memory.sent_to[log].clear();
    memory.sent[log] = holding;
    for (const auto& peer : sites_) {
      if (peer.get() == site || !Linked(site, peer.get())) continue;
      if (!memory.sent_to[log].insert(peer->name).second) continue;
      Heard heard{time_.now_us(), site->logs.at(log).entries()};
      for (const SharedEntry& entry : heard.entries) {
        if (site->HoldsAll(log, entry->chunks)) heard.whole.insert(entry->record.index);
      }
      Deliver(site, peer.get(), 2 * kMs, [this, from = site->name, log, holding, heard](Site* to) {
        Ledger& ledger = to->memory->ledgers[log];
        Holding sent = holding;
        if (mutant_ == DocumentsMutant::kTrustAnyBranch) {
          sent.epoch =
              ledger.position().epochs.EpochOf(std::min(sent.known_to, ledger.position().index));
        }
        ledger.Hear(from, std::move(sent));
        to->memory->heard[{log, from}] = heard;
      });
    }
  }
  void FetchMissing(Site* site, const std::string& log) {
    const int64_t now_us = time_.now_us();
    blob::Fetch fetch{.log = log};
    fetch.digests = site->memory->ledgers[log].NextMissing(8, now_us - 2'000 * kMs, now_us);
    for (const auto& other : sites_) {
      if (other.get() != site) fetch.sources.push_back(other->name);
    }
    if (!fetch.digests.empty()) Step(site, std::move(fetch));
  }
  void Tick(Site* site) {
    time_.After(random_.Between(20 * kMs, 200 * kMs), [this, site] {
      Tick(site);
      if (site->memory == nullptr) return;
      Step(site, blob::Tick{});
      for (const char* log : {"a", "b"}) {
        Copy(site, log);
        Follow(site, log);
        Check(*site, log);
        Say(site, log);
        FetchMissing(site, log);
      }
    });
  }

  // ---- Checks ----

  // About a ledger whose log was cut back just now nothing is said: its next step goes back.
  bool IsCurrent(const Site& site, const std::string& log) const {
    const LedgerPosition& at = site.memory->ledgers[log].position();
    if (at.index == 0) return true;
    const Result<Digest> root = site.store.RootAt(log, at.index);
    return root.ok() && *root == at.root;
  }
  void Check(const Site& site, const std::string& log) {
    if (!IsCurrent(site, log)) return;
    const Ledger& ledger = site.memory->ledgers[log];
    const LogEntries& entries = site.logs.at(log).entries();
    const DocumentsHere here = ledger.Documents();
    const Holding sent = ledger.OwnHolding(kListed);
    for (uint64_t index = 1; index <= here.checked_to; ++index) {
      const bool whole = site.HoldsAll(log, entries[index - 1]->chunks);
      if (whole != here.missing->contains(index) && (whole || !sent.Holds(index))) continue;
      throw Violation{
          site.name + " calls document " + std::to_string(index) + " of log " + log +
          (whole ? " incomplete, but holds all of it" : " whole, but lacks a part of it")};
    }
    for (const auto& [peer, holding] : ledger.Others()) CheckHeard(site, log, peer, *holding);
    // Reading all packages takes long, so it is done at some ticks only.
    if (random_.Percent(15)) run_->complete += CheckPackages(site, log, sites_, log == "a" ? 1 : 2);
  }
  void CheckHeard(const Site& site, const std::string& log, const std::string& peer,
                  const Holding& holding) {
    const Heard& heard = site.memory->heard.at({log, peer});
    const uint64_t common = std::min(holding.known_to, site.memory->ledgers[log].position().index);
    const LogEntries& own = site.logs.at(log).entries();
    const auto end = own.begin() + static_cast<std::ptrdiff_t>(common);
    if (!std::equal(own.begin(), end, heard.entries.begin())) {
      throw Violation{site.name + " counts what " + peer + " said about other records"};
    }
    const int64_t wiped_us = Find(peer)->wiped_us;
    if (heard.made_us < wiped_us && linked_us_[std::minmax(site.name, peer)] > wiped_us) {
      throw Violation{site.name + " counts what " + peer + " said before it lost its chunks"};
    }
  }
  // Why the world is not at rest; empty: it is.
  std::string NotAtRest() {
    for (const char* log : {"a", "b"}) {
      const LogEntries& truth = primary_[log]->logs.at(log).entries();
      for (const auto& site : sites_) {
        const Ledger& ledger = site->memory->ledgers[log];
        const std::string where = site->name + ", log " + log + ": ";
        if (!IsCurrent(*site, log) || ledger.position().index != truth.size()) {
          return where + "its ledger has not come to the end";
        }
        for (const SharedEntry& entry : truth) {
          for (const Digest& digest : site->Missing(log, entry->chunks, DocumentsMutant::kNone)) {
            if (HeldAnywhere({log, digest})) return where + "it lacks what another site holds";
          }
        }
        const PeerHoldings others = ledger.Others();
        for (const auto& other : sites_) {
          if (other == site) continue;
          const auto holdings = others.find(other->name);
          const Holding truly = other->memory->ledgers[log].OwnHolding(kListed);
          if (holdings == others.end() || *holdings->second != truly) {
            return where + "it does not know what " + other->name + " holds";
          }
        }
      }
    }
    return {};
  }
  bool HeldAnywhere(const ChunkId& id) const {
    return std::any_of(sites_.begin(), sites_.end(),
                       [&id](const auto& site) { return site->chunks.contains(id); });
  }

  // ---- What happens ----

  void Source() {
    if (time_.now_us() > kFaultsUs) return;
    time_.After(random_.Between(50 * kMs, 300 * kMs), [this] { Source(); });
    const std::string log = random_.Percent(50) ? "a" : "b";
    Site* const site = primary_[log];
    if (site->memory == nullptr) return;
    if (random_.Percent(30)) return RecordOther(log);
    if (site->disk_full) return;
    Upload upload{log, site, epoch_[log], {}, time_.now_us()};
    for (uint64_t left = random_.Below(4); left > 0; --left) {
      // Some contents come again, in both logs.
      const uint64_t number = random_.Below(20 + run_->documents);
      const std::string chunk(100 + number % 5 * 3'000, static_cast<char>(number));
      upload.chunks.push_back(Sha256({chunk, std::to_string(number)}));
      contents_.try_emplace(upload.chunks.back(),
                            std::make_shared<const std::string>(chunk + std::to_string(number)));
      site->Put({log, upload.chunks.back()});
    }
    blob::Ensure ensure{.id = ++made_, .log = log, .digests = upload.chunks, .need = 1};
    for (const auto& mirror : sites_) {
      if (mirror.get() != site) ensure.mirrors.push_back(mirror->name);
    }
    Step(site, blob::Stored{log, upload.chunks});
    uploads_.emplace(ensure.id, std::move(upload));
    Later(site, 8'000 * kMs, [this, site, id = ensure.id] { Step(site, blob::GiveUp{id}); });
    Step(site, std::move(ensure));
  }

  void Fault() {
    if (time_.now_us() > kFaultsUs) return;
    time_.After(random_.Between(20 * kMs, 600 * kMs), [this] { Fault(); });
    Site* const site = random_.Pick(sites_).get();
    Site* const other = random_.Pick(sites_).get();
    switch (random_.Below(8)) {
      case 0: return Crash(site);
      case 1:
      case 2:
        if (site != other) Link(site, other, !Linked(site, other));
        return;
      case 3: site->disk_full = random_.Percent(30); return;
      case 4:
        if (site->memory != nullptr && random_.Percent(40))
          Promote(random_.Percent(50) ? "a" : "b", site);
        return;
      default: return Damage(site);
    }
  }
  // Some chunks turn bad, and some of these are noticed.
  void Damage(Site* site) {
    std::vector<ChunkId> damaged;
    for (auto& [id, sound] : site->chunks) {
      if (!random_.Percent(5)) continue;
      sound = false;
      ++run_->lost;
      damaged.push_back(id);
    }
    for (const ChunkId& id : damaged) {
      if (site->memory != nullptr && random_.Percent(60)) Verify(site, id);
    }
  }
  void Crash(Site* site) {
    if (site->memory == nullptr) return;
    const bool lose_chunks = random_.Percent(30);
    Note(site->name + (lose_chunks ? " crashes and loses its chunks" : " crashes"));
    for (const auto& other : sites_) {
      if (other.get() != site) Link(site, other.get(), false);
    }
    std::erase_if(uploads_, [site](const auto& upload) { return upload.second.site == site; });
    if (lose_chunks) run_->lost += site->chunks.size();
    site->Crash(lose_chunks, time_.now_us());
    time_.After(random_.Between(kMs, 2'000 * kMs), [this, site] { Start(site); });
  }
  void Start(Site* site) {
    if (site->memory != nullptr) return;
    Note(site->name + " starts");
    site->Restart(mutant_);
    for (const auto& other : sites_) {
      if (other.get() != site) Link(site, other.get(), true);
    }
  }
  void Link(Site* a, Site* b, bool up) {
    if (up && (a->memory == nullptr || b->memory == nullptr)) return;
    if (up == Linked(a, b)) return;
    LinkOf(a, b) = up ? ++made_ : 0;
    linked_us_[std::minmax(a->name, b->name)] = time_.now_us();
    for (const auto& [site, peer] : {std::pair(a, b), std::pair(b, a)}) {
      if (site->memory == nullptr) continue;
      up ? Step(site, blob::PeerUp{peer->name}) : Step(site, blob::PeerDown{peer->name});
      for (auto& [log, ledger] : site->memory->ledgers) {
        site->memory->sent_to[log].erase(peer->name);
        if (up && mutant_ != DocumentsMutant::kTrustOldWord) ledger.Forget(peer->name);
      }
    }
  }
  void Heal() {
    Note("all is well from here on");
    for (const auto& site : sites_) {
      site->disk_full = false;
      Start(site.get());
      const std::map<ChunkId, bool> chunks = site->chunks;
      for (const auto& [id, sound] : chunks) Verify(site.get(), id);
    }
    for (size_t i = 0; i < sites_.size(); ++i) {
      for (size_t j = 0; j < i; ++j) Link(sites_[i].get(), sites_[j].get(), true);
    }
  }
  Site* Find(const std::string& name) const {
    for (const auto& site : sites_) {
      if (site->name == name) return site.get();
    }
    throw Violation{"a message to " + name + ", which does not exist"};
  }

  Random random_;
  const DocumentsMutant mutant_;
  Trace* const trace_;
  DocumentsRun* run_ = nullptr;
  Scheduler time_;
  std::vector<std::unique_ptr<Site>> sites_;
  std::map<Pair, uint64_t> links_;  // 0: down; else a new number for each link
  std::map<Pair, int64_t> linked_us_;
  std::map<std::string, Site*> primary_;   // by log
  std::map<std::string, uint64_t> epoch_;  // likewise
  std::map<Digest, blob::SharedChunk> contents_;
  std::map<uint64_t, Upload> uploads_;
  uint64_t made_ = 0;
};

}  // namespace

DocumentsRun RunDocumentsSeed(uint64_t seed, DocumentsMutant mutant, Trace* trace) {
  DocumentsRun run;
  try {
    Documents(seed, mutant, trace).Run(&run);
  } catch (const Violation& violation) {
    run.failure = violation.what;
  }
  run.hash = trace->hash();
  return run;
}

}  // namespace kembar::sim
