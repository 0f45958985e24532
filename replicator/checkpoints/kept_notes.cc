// SPDX-License-Identifier: Apache-2.0
#include "replicator/checkpoints/kept_notes.h"

#include <algorithm>
#include <string>
#include <tuple>
#include <utility>

#include "replicator/base/bytes.h"

namespace kembar {
namespace {

constexpr int64_t kNoteDayS = 86'400;

// A cosignature begins with its time, so it is longer than a signature.
bool HasTime(const NoteSignature& signature) {
  return signature.bytes.size() == sizeof(uint64_t) + kEd25519SignatureBytes;
}

std::string SiteOfSignature(const NoteSignature& signature) {
  return NoteKey{signature.name, NoteKeyType::kSigning, {}}.Site();
}

// Two notes with the same result belong to the same period.
std::pair<int64_t, int64_t> PeriodOfNote(int64_t time_s, int64_t now_s, int doublings) {
  int64_t length_s = kNoteDayS;
  if (now_s - time_s < 400 * kNoteDayS) length_s = 3'600;
  if (now_s - time_s < 2 * kNoteDayS) length_s = 60;
  return {length_s, (time_s / length_s) >> doublings};
}

}  // namespace

bool IsCosignedBy(const SignedNote& note, std::string_view site) {
  return std::ranges::any_of(note.signatures, [site](const NoteSignature& signature) {
    return HasTime(signature) && SiteOfSignature(signature) == site;
  });
}

bool IsCosigned(const SignedNote& note) {
  const auto primary = std::ranges::find_if_not(note.signatures, HasTime);
  if (primary == note.signatures.end()) return false;
  return std::ranges::any_of(note.signatures, [&primary](const NoteSignature& signature) {
    return HasTime(signature) && SiteOfSignature(signature) != SiteOfSignature(*primary);
  });
}

int64_t CosignedAt(const SignedNote& note, std::string_view site) {
  int64_t latest_s = 0;
  for (const NoteSignature& signature : note.signatures) {
    if (!HasTime(signature)) continue;
    const auto time_s = static_cast<int64_t>(ReadBigEndian64(signature.bytes));
    if (SiteOfSignature(signature) == site) return time_s;
    latest_s = std::max(latest_s, time_s);
  }
  return latest_s;
}

bool MergeSignatures(const SignedNote& from, SignedNote* to) {
  const size_t before = to->signatures.size();
  for (const NoteSignature& signature : from.signatures) {
    const auto same_key = [&signature](const NoteSignature& other) {
      return other.name == signature.name && other.key_id == signature.key_id;
    };
    if (to->signatures.size() < kNoteSignaturesMax &&
        std::ranges::none_of(to->signatures, same_key)) {
      to->signatures.push_back(signature);
    }
  }
  return to->signatures.size() > before;
}

void SortNotes(std::vector<CheckpointNote>* notes) {
  std::stable_sort(notes->begin(), notes->end(), [](const auto& a, const auto& b) {
    return std::tie(a.checkpoint.size, a.note.text) < std::tie(b.checkpoint.size, b.note.text);
  });
  std::vector<CheckpointNote> merged;
  for (CheckpointNote& one : *notes) {
    if (!merged.empty() && merged.back().checkpoint == one.checkpoint) {
      MergeSignatures(one.note, &merged.back().note);
    } else {
      merged.push_back(std::move(one));
    }
  }
  *notes = std::move(merged);
}

void ThinNotes(std::string_view site, int64_t now_s, std::vector<CheckpointNote>* notes,
               size_t count_max) {
  constexpr int kDoublingsMax = 16;
  SortNotes(notes);
  for (int doublings = 0; doublings == 0 || notes->size() > count_max; ++doublings) {
    // Only a clock that jumps about leaves so many periods. Then every second note goes.
    const bool by_count = doublings > kDoublingsMax;
    const auto period = [&](const CheckpointNote& one) {
      return PeriodOfNote(CosignedAt(one.note, site), now_s, std::min(doublings, kDoublingsMax));
    };
    std::vector<CheckpointNote> kept;
    for (size_t i = 0; i < notes->size(); ++i) {
      CheckpointNote& one = (*notes)[i];
      const size_t after = notes->size() - 1 - i;
      const bool ends = after == 0 || (*notes)[i + 1].checkpoint.origin != one.checkpoint.origin ||
                        period((*notes)[i + 1]) != period(one);
      if (by_count ? after % 2 == 0 : ends) kept.push_back(std::move(one));
    }
    *notes = std::move(kept);
    if (notes->size() <= 1) break;
  }
}

}  // namespace kembar
