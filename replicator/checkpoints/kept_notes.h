// SPDX-License-Identifier: Apache-2.0
// kept_notes.h — the retention of cosigned checkpoints (notes). A note proves that both sites held
// a record at its time, so an auditor wants the first note after the record. The older the notes
// are, the fewer of them stay.
//
// These functions read notes whose signatures were verified before. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>
#include <vector>

#include "replicator/log/checkpoint.h"

namespace kembar {

inline constexpr size_t kKeptNotesMax = 20'000;

// Whether this site has cosigned the note.
bool IsCosignedBy(const SignedNote& note, std::string_view site);
// Whether one site has signed the note, and another one has cosigned it.
bool IsCosigned(const SignedNote& note);
// The time of this site's cosignature, or else the latest time in the note. 0: it has none.
int64_t CosignedAt(const SignedNote& note, std::string_view site = {});

// Adds the signatures of `from` whose keys have not signed `to`. False: there were none.
bool MergeSignatures(const SignedNote& from, SignedNote* to);

// Orders the notes by their size, and makes one note of those that have the same checkpoint.
void SortNotes(std::vector<CheckpointNote>* notes);
// Sorts the notes. Keeps the last one of each minute for 2 days, of each hour for 400 days, and of
// each day after that. These periods double until at most `count_max` notes are left. `site` is the
// node's own name: another site's clock cannot make it drop notes.
void ThinNotes(std::string_view site, int64_t now_s, std::vector<CheckpointNote>* notes,
               size_t count_max = kKeptNotesMax);

}  // namespace kembar
