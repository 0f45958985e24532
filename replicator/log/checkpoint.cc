// SPDX-License-Identifier: Apache-2.0
#include "replicator/log/checkpoint.h"

#include <algorithm>
#include <utility>

#include "replicator/base/base64.h"
#include "replicator/base/bytes.h"
#include "replicator/base/cut.h"
#include "replicator/base/decimal.h"
#include "replicator/schema/percent.h"

namespace kembar {
namespace {

constexpr std::string_view kOriginStart = "kembar/";
constexpr std::string_view kPlainInOrigins = ".-_";

// Removes the note with which `rest` begins, and returns it: four lines, and then the signatures.
std::string_view CutCheckpointNote(std::string_view* rest) {
  const std::string_view all = *rest;
  for (int line = 0; line < 4; ++line) CutBefore('\n', rest);
  // A signature's line begins with an em dash.
  while (rest->starts_with("\xe2\x80\x94")) CutBefore('\n', rest);
  return all.substr(0, all.size() - rest->size());
}

}  // namespace

std::string FormatOrigin(const CheckpointOrigin& origin) {
  std::string line(kOriginStart);
  line += PercentEncode(origin.log, kPlainInOrigins) + "/";
  line += PercentEncode(origin.log_uuid, kPlainInOrigins);
  if (origin.loss_epoch != 0) line += "/after-loss/" + std::to_string(origin.loss_epoch);
  return line;
}

std::optional<CheckpointOrigin> ParseOrigin(std::string_view line) {
  std::string_view rest = line;
  CheckpointOrigin origin;
  CutBefore('/', &rest);
  origin.log = PercentToBytes(CutBefore('/', &rest));
  origin.log_uuid = PercentToBytes(CutBefore('/', &rest));
  CutBefore('/', &rest);
  if (!rest.empty() && !ReadNumber(rest, &origin.loss_epoch)) return std::nullopt;
  if (FormatOrigin(origin) != line) return std::nullopt;
  return origin;
}

std::string FormatCheckpoint(const Checkpoint& checkpoint) {
  return checkpoint.origin + "\n" + std::to_string(checkpoint.size) + "\n" +
         ToBase64(AsBytes(checkpoint.root)) + "\n";
}

Result<Checkpoint> ParseCheckpoint(std::string_view text) {
  const Status malformed(Code::kInvalid, Msg("not a checkpoint: it has not origin, size and root"));
  std::string_view rest = text;
  Checkpoint checkpoint;
  checkpoint.origin = CutBefore('\n', &rest);
  if (checkpoint.origin.empty()) return malformed;
  if (!ReadNumber(CutBefore('\n', &rest), &checkpoint.size)) return malformed;
  const std::optional<std::string> root = FromBase64(CutBefore('\n', &rest));
  if (!root || root->size() != sizeof(Digest)) return malformed;
  checkpoint.root = DigestFromBytes(*root);
  if (FormatCheckpoint(checkpoint) != text) return malformed;
  return checkpoint;
}

Result<CheckpointNote> ParseCheckpointNote(std::string_view text) {
  ASSIGN_OR_RETURN(SignedNote note, ParseNote(text));
  ASSIGN_OR_RETURN(Checkpoint checkpoint, ParseCheckpoint(note.text));
  return CheckpointNote{std::move(checkpoint), std::move(note)};
}

Result<VerifiedCheckpoint> VerifyCheckpoint(std::string_view text, std::span<const NoteKey> keys) {
  ASSIGN_OR_RETURN(CheckpointNote parsed, ParseCheckpointNote(text));
  ASSIGN_OR_RETURN(std::vector<GoodSignature> signatures, VerifyNote(parsed.note, keys));
  return VerifiedCheckpoint{std::move(parsed.checkpoint), std::move(signatures)};
}

std::string FormatKeptCheckpoints(const KeptCheckpoints& kept) {
  std::string text;
  for (const NoteKey& key : kept.keys) text += FormatNoteKey(key) + "\n";
  for (const CheckpointNote& one : kept.notes) text += "\n" + FormatNote(one.note);
  return text;
}

Result<KeptCheckpoints> ParseKeptCheckpoints(std::string_view text) {
  KeptCheckpoints kept;
  while (!text.empty()) {
    const std::string_view line = text.substr(0, text.find('\n'));
    if (line.empty()) {
      text.remove_prefix(1);
    } else if (line.find('+') == std::string_view::npos) {  // a key has a plus, an origin has none
      ASSIGN_OR_RETURN(CheckpointNote note, ParseCheckpointNote(CutCheckpointNote(&text)));
      kept.notes.push_back(std::move(note));
    } else {
      ASSIGN_OR_RETURN(NoteKey key, ParseNoteKey(CutBefore('\n', &text)));
      if (std::ranges::find(kept.keys, key) == kept.keys.end()) kept.keys.push_back(std::move(key));
    }
  }
  return kept;
}

}  // namespace kembar
