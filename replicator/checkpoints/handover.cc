// SPDX-License-Identifier: Apache-2.0
#include "replicator/checkpoints/handover.h"

#include <algorithm>

#include "replicator/checkpoints/kept_notes.h"

namespace kembar {
namespace {

constexpr size_t kHandedNoteBytes = size_t{128} << 10;  // records may wait behind a page

// A note from the time of the change can have signatures of the old disk and of the new one.
bool AskerLacks(const SignedNote& note, const std::vector<NoteKey>& his_keys) {
  bool has_signed = false;
  for (const NoteSignature& signature : note.signatures) {
    if (std::ranges::count(his_keys, signature.name, &NoteKey::name) == 0) continue;
    if (std::ranges::none_of(his_keys, [&](const NoteKey& key) { return signature.IsOf(key); }))
      return true;
    has_signed = true;
  }
  return !has_signed;
}

}  // namespace

std::string PageToHand(const KeptCheckpoints& kept, const CheckpointMessage& question) {
  KeptCheckpoints page{kept.keys, {}};
  while (page.keys.size() > kSiteKeysMax) page.keys.pop_back();
  size_t bytes = 0;
  for (const CheckpointNote& one : kept.notes) {
    if (one.checkpoint.size < question.wants_from || !AskerLacks(one.note, question.keys)) continue;
    page.notes.push_back(one);
    bytes += FormatNote(one.note).size();
    if (bytes >= kHandedNoteBytes) break;
  }
  return FormatKeptCheckpoints(page);
}

std::vector<CheckpointNote> TakeHandedPage(const KeptCheckpoints& page, uint64_t own_from,
                                           size_t notes_max, Handover* handover) {
  std::vector<CheckpointNote> taken;
  if (page.notes.empty()) handover->wants_from = 0;
  for (const CheckpointNote& one : page.notes) {
    if (one.checkpoint.size > own_from || taken.size() == notes_max) handover->wants_from = 0;
    if (handover->wants_from == 0) break;
    if (one.checkpoint.size < handover->wants_from) continue;  // a page may come twice
    handover->wants_from = one.checkpoint.size + 1;
    const Result<std::vector<GoodSignature>> good = VerifyNote(one.note, page.keys);
    if (good.ok() && good->size() == one.note.signatures.size() && IsCosigned(one.note))
      taken.push_back(one);
  }
  if (taken.empty()) return taken;
  for (const NoteKey& key : page.keys) {
    if (handover->keys.size() < kSiteKeysMax && std::ranges::count(handover->keys, key) == 0)
      handover->keys.push_back(key);
  }
  return taken;
}

}  // namespace kembar
