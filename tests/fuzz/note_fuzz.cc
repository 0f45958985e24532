// SPDX-License-Identifier: Apache-2.0
// note_fuzz.cc — any text as a note, a checkpoint, a key or a stored state: each parser refuses it,
// or gives a value whose only text this is.
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "replicator/base/check.h"
#include "replicator/checkpoints/kept_notes.h"
#include "replicator/checkpoints/state.h"
#include "replicator/erasure/rules.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace kembar;
  const std::string_view text(reinterpret_cast<const char*>(data), size);
  if (const auto note = ParseNote(text); note.ok()) CHECK(FormatNote(*note) == text);
  if (const auto key = ParseNoteKey(text); key.ok()) CHECK(FormatNoteKey(*key) == text);
  if (const auto one = ParseCheckpoint(text); one.ok()) CHECK(FormatCheckpoint(*one) == text);
  if (const auto origin = ParseOrigin(text)) CHECK(FormatOrigin(*origin) == text);
  if (const auto state = DecodeSigningState(text); state.ok()) {
    CHECK(*DecodeSigningState(EncodeSigningState(*state)) == *state);
  }
  if (const auto order = DecodeErasureOrder(text); order.ok())
    CHECK(EncodeErasureOrder(*order) == text);
  if (const auto name = ParseErasureItem(text)) CHECK(ErasureItem(*name) == text);
  if (const auto seal = DecodeErasureSeal(text); seal.ok()) {
    CHECK(*DecodeErasureSeal(EncodeErasureSeal(*seal)) == *seal);
  }
  if (const auto own = DecodeLocalErasure(text); own.ok()) {
    CHECK(*DecodeLocalErasure(EncodeLocalErasure(*own)) == *own);
  }
  (void)ParseNoteKeys(text);
  Result<KeptCheckpoints> kept = ParseKeptCheckpoints(text);
  if (!kept.ok()) return 0;
  const Result<KeptCheckpoints> again = ParseKeptCheckpoints(FormatKeptCheckpoints(*kept));
  CHECK(again.ok() && again->keys == kept->keys && again->notes == kept->notes);
  for (const CheckpointNote& one : kept->notes) {
    const auto good = VerifyNote(one.note, kept->keys);
    if (good.ok() && good->size() == one.note.signatures.size()) CHECK(CosignedAt(one.note) >= 0);
  }
  return 0;
}
