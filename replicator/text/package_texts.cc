// SPDX-License-Identifier: Apache-2.0
#include "replicator/text/package_texts.h"

#include "replicator/base/utf8.h"
#include "replicator/schema/items.h"
#include "replicator/schema/percent.h"

namespace kembar {

std::string_view FlawName(Flaw flaw) {
  static constexpr std::string_view kNames[] = {
      "",         "unchecked", "no-row", "no-file", "not-whole", "size-differs", "hash-differs",
      "released", "emptied"};
  return kNames[static_cast<size_t>(flaw)];
}

std::string_view AssignmentName(Assignment assignment) {
  static constexpr std::string_view kNames[] = {"not-needed", "none", "by-path", "by-rows"};
  return kNames[static_cast<size_t>(assignment)];
}

Msg FlawMsg(const NeededDocument& document) {
  const std::string encoded = ParseItem(document.item).key;
  std::string path = DecodePath(encoded).value_or(encoded);
  if (!IsUtf8(path) || HasControlCharacter(path)) path = encoded;
  if (!document.name.empty()) path = document.name + (path.empty() ? "" : " (" + path + ")");
  if (document.arriving) return Msg("The file {} is on its way.", {path});
  switch (document.flaw) {
    case Flaw::kNone: break;
    case Flaw::kUnchecked:
      return Msg("The file {} has not been compared with the hash in SPSE yet.", {path});
    case Flaw::kNoRow:
      return Msg("The attachment {} has no row in the table {}.",
                 {document.number, document.table});
    case Flaw::kNoFile:
      if (path.ends_with('/'))
        return Msg("The folder {} has no file, although a row names it.", {path});
      if (!path.empty()) return Msg("The file {} is missing, although a row names it.", {path});
      return Msg("The row of the attachment {} in the table {} names no file.",
                 {document.number, document.table});
    case Flaw::kNotWhole:
      if (!path.empty()) return Msg("The file {} is not stored whole at this site.", {path});
      return Msg("A record that leads to the files is damaged at this site.");
    case Flaw::kSizeDiffers:
      return Msg("The size of the file {} differs: it has {} bytes, but SPSE states {}.",
                 {path, CountMsg(document.size), CountMsg(document.stated_size)});
    case Flaw::kHashDiffers:
      return Msg("The hash of the file {} differs from the one that SPSE states ({}).",
                 {path, document.algorithm});
    case Flaw::kErased:
      return Msg("The content of the file {} was erased by the order {}.",
                 {path, document.erasure_id});
    case Flaw::kEmptied:
      return Msg("The file {} is empty now, although it had a content and its row is still there.",
                 {path});
  }
  return {};
}

Msg CaveatMsg(Assignment assignment, uint64_t unchecked_documents, bool awaits_initial_sync,
              size_t unassigned_documents) {
  if (awaits_initial_sync) {
    return Msg(
        "The initial sync is not finished, or a takeover has ended it. So this package may have "
        "more files than are stored.");
  }
  if (unassigned_documents > 0) {
    return Msg(
        "The rows of this package lead to {} {file|files} that no rule of the mapping assigns.",
        {CountMsg(unassigned_documents)});
  }
  if (assignment == Assignment::kNone) {
    return Msg("rows complete, files not assigned") + ". " +
           Msg("The mapping has no rule for documents, or one that is not confirmed. So nobody can "
               "tell whether the files of this package are all there.");
  }
  if (assignment == Assignment::kByPath) {
    return Msg("Only their paths assign the files, so a missing file cannot be noticed.");
  }
  if (unchecked_documents == 0) return {};
  return Msg("{} {file has|files have} not been compared with {its hash|their hashes} in SPSE yet.",
             {CountMsg(unchecked_documents)});
}

}  // namespace kembar
