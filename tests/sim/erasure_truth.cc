// SPDX-License-Identifier: Apache-2.0
#include "tests/sim/erasure_truth.h"

#include "tests/sim/trace.h"
#include "tests/sim/words.h"

namespace kembar::sim {
namespace {

// The puts that the site has let go in its present history.
std::set<uint64_t> PutsLetGo(const ErasureSite& site, bool only_done) {
  std::set<uint64_t> puts;
  for (const auto& [id, value] : site.saved) {
    const Result<LocalErasure> own = DecodeLocalErasure(value);
    if (!own.ok() || (only_done && !own->done)) continue;
    const Result<Digest> root = site.store.RootAt(ErasureSite::kLog, own->size);
    if (root.ok() && *root == own->root) puts.insert(own->puts.begin(), own->puts.end());
  }
  return puts;
}

// The newest committed record of each item. In this simulation an item stays in one package.
std::map<std::string_view, RecordView> NewestRecordsOf(const ErasureSite& site) {
  std::map<std::string_view, RecordView> newest;
  for (uint64_t index = 1; index <= site.commit; ++index)
    newest[site.At(index).item] = site.At(index);
  return newest;
}

void CheckConsent(const ErasureTruth& truth, const ErasureSite& site, const std::string& id) {
  const std::string what = site.name + " carries " + id + " out ";
  const ErasureWitness& witness = truth.sites.at(site.name);
  if (!witness.signed_at_ms.contains(id)) Fail(what + "without its own person");
  if (witness.running_ms - witness.signed_at_ms.at(id) < site.facts.wait_ms) {
    Fail(what + "before it has run for its wait");
  }
  if (witness.cancelled.contains(id)) Fail(what + "although it was cancelled there");
  // A mirror takes the primary's word for the other mirror.
  const bool is_deceived = site.facts.status.role == Role::kMirror && !truth.liar.empty();
  for (const auto& [other, its] : truth.sites) {
    if (other == truth.liar || (is_deceived && other != site.facts.status.primary)) continue;
    if (!truth.signers.at(id).contains(other)) Fail(what + "without a person of " + other);
  }
  for (uint64_t index = 1; index <= site.size(); ++index) {
    const std::string_view item = site.At(index).item;
    if (item == kErasureCancelledPrefix + id) Fail(what + "although its log has a cancel");
    if (item == kErasurePrefix + id &&
        (site.cosignatures.empty() || site.cosignatures.back().size < index)) {
      Fail(what + "before a cosigned checkpoint covers it");
    }
  }
}

}  // namespace

std::vector<Digest> ChunksOfFrame(const std::string& frame) {
  const RecordView record = *ViewRecord(frame);
  if (record.kind != RecordKind::kPut || !IsDocument(record.item)) return {};
  return DecodeDocument(record.payload)->chunks;
}

void CheckDoneMeansGone(const ErasureSite& site, const std::string& id, const std::string& state) {
  const Result<LocalErasure> own = DecodeLocalErasure(state);
  if (!own.ok() || !own->swept || DecodeLocalErasure(site.saved.at(id))->swept) return;
  std::set<Digest> needed;
  for (const auto& [chunk, put] : site.references) needed.insert(chunk);
  std::vector<std::string> outside = site.quarantined;
  for (uint64_t index = std::max(site.ledger_to(), own->size); index < site.size(); ++index)
    outside.push_back(site.frames[index]);
  for (const std::string& frame : outside) {
    for (const Digest& chunk : ChunksOfFrame(frame)) needed.insert(chunk);
  }
  for (const uint64_t put : own->puts) {
    for (const Digest& chunk : ChunksOfFrame(site.frames.at(put - 1))) {
      if (site.chunks.contains(chunk) && !needed.contains(chunk))
        Fail(site.name + " calls " + id + " done, and still holds a part of it");
    }
  }
}

void ErasureTruth::CheckDecision(const ErasureSite& site, const std::string& id,
                                 const LocalErasure& own) const {
  CheckConsent(*this, site, id);
  const std::string what = site.name + " carries " + id + " out, although ";
  const std::map<std::string_view, RecordView> newest = NewestRecordsOf(site);
  std::set<std::string_view> files;
  int64_t superseded_s = 0;
  for (const uint64_t put : own.puts) {
    const std::string_view item = site.At(put).item;
    files.insert(item);
    uint64_t next = put + 1;
    while (next <= site.commit && site.At(next).item != item) ++next;
    if (next > site.commit) Fail(what + "put " + N(put) + " is living");
    superseded_s = std::max(superseded_s, written_s.at(site.frames[next - 1]));
  }
  if (files.size() > 1 && site.name != liar && now_s - superseded_s < 90 * 86'400) {
    Fail(what + "it takes young versions of several files");
  }
  for (const auto& [item, record] : newest) {
    if (record.kind != RecordKind::kPut) continue;
    if (item.starts_with(kIncidentPrefix) &&
        !newest.contains(kIncidentEndPrefix + std::string(item.substr(item.find('/') + 1)))) {
      Fail(what + "an incident is open");
    }
    for (const std::string_view file : record.documents) {
      if (files.contains(file) && newest.at(file).kind != RecordKind::kPut) {
        Fail(what + "a living row names the deleted " + std::string(file));
      }
    }
  }
}

void ErasureTruth::CheckDeletion(const ErasureSite& site, const Digest& chunk) const {
  const std::string what = site.name + " deletes a chunk that ";
  const auto names_it = [&chunk](const std::string& frame) {
    return std::ranges::count(ChunksOfFrame(frame), chunk) > 0;
  };
  const std::set<uint64_t> let_go = PutsLetGo(site, /*only_done=*/false);
  const std::set<uint64_t> done = PutsLetGo(site, /*only_done=*/true);
  bool ordered = false;
  for (uint64_t index = 1; index <= site.size(); ++index) {
    if (!names_it(site.frames[index - 1])) continue;
    ordered = ordered || done.contains(index);
    if (!let_go.contains(index)) {
      Fail(what + "put " + N(index) + " needs");
    }
  }
  if (!ordered) Fail(what + "no order names");
  for (const std::string& frame : site.quarantined) {
    if (names_it(frame) && std::ranges::count(site.frames, frame) == 0) {
      Fail(what + "a quarantined record needs");
    }
  }
  if (sites.at(site.name).uploading.contains(chunk)) Fail(what + "an upload has asked for");
}

void ErasureTruth::CheckLedger(const ErasureSite& site) const {
  const std::set<uint64_t> let_go = PutsLetGo(site, /*only_done=*/false);
  for (uint64_t index = 1; index <= site.ledger_to(); ++index) {
    for (const Digest& chunk : ChunksOfFrame(site.frames[index - 1])) {
      if (let_go.contains(index) || site.references.contains({chunk, index})) continue;
      Fail(site.name + " has forgotten that put " + N(index) + " needs its chunks");
    }
  }
}

}  // namespace kembar::sim
