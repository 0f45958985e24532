// SPDX-License-Identifier: Apache-2.0
#include "replicator/proof/proof_file.h"

#include <optional>
#include <utility>

#include "replicator/base/base64.h"
#include "replicator/base/bytes.h"
#include "replicator/base/cut.h"
#include "replicator/base/decimal.h"
#include "replicator/schema/percent.h"

namespace kembar::proof {
namespace {

constexpr std::string_view kProofVersion = "v1";
constexpr std::string_view kPlainInProofs = "/.";

void AddTied(std::string_view word, const std::vector<BytesWithPath>& all, std::string* text) {
  for (const BytesWithPath& tied : all) {
    text->append(word).append(" ").append(ToBase64(tied.bytes));
    for (const Digest& hash : tied.path) text->append(" ").append(ToBase64(AsBytes(hash)));
    text->append("\n");
  }
}

bool ReadTied(std::string_view words, std::vector<BytesWithPath>* all) {
  std::optional<std::string> bytes = FromBase64(CutBefore(' ', &words));
  if (!bytes || bytes->empty()) return false;
  BytesWithPath& tied = all->emplace_back();
  tied.bytes = *std::move(bytes);
  while (!words.empty()) {
    const std::optional<std::string> hash = FromBase64(CutBefore(' ', &words));
    if (!hash || hash->size() != sizeof(Digest)) return false;
    tied.path.push_back(DigestFromBytes(*hash));
  }
  return true;
}

bool ReadProofLine(std::string_view line, ProofFile* file) {
  const std::string_view word = CutBefore(' ', &line);
  if (word == "made") return ReadNumber(line, &file->made_s);
  if (word == "unsigned") return ReadNumber(line, &file->unsigned_records);
  if (word == "unreadable") return ReadNumber(line, &file->unreadable_records);
  if (word == "checkpoint") return ReadTied(line, &file->checkpoints);
  if (word == "record") return ReadTied(line, &file->records);
  if (word == "package") {
    file->package = PercentToBytes(line);
    return true;
  }
  uint64_t index = 0;
  if (word != "withheld" || !ReadNumber(CutBefore(' ', &line), &index)) return false;
  file->withheld[index] = PercentToBytes(line);
  return true;
}

}  // namespace

std::string FormatProof(const ProofFile& file) {
  std::string text = std::string(kProofStart).append(kProofVersion);
  text += "\npackage " + PercentEncode(file.package, kPlainInProofs);
  text += "\nmade " + std::to_string(file.made_s);
  text += "\nunsigned " + std::to_string(file.unsigned_records);
  text += "\nunreadable " + std::to_string(file.unreadable_records) + "\n";
  AddTied("checkpoint", file.checkpoints, &text);
  AddTied("record", file.records, &text);
  for (const auto& [index, item] : file.withheld) {
    text += "withheld " + std::to_string(index) + " " + PercentEncode(item, kPlainInProofs) + "\n";
  }
  return text;
}

Result<ProofFile> ParseProof(std::string_view text) {
  if (!text.starts_with(kProofStart))
    return Status(Code::kInvalid, Msg("it is not a proof of Kembar"));
  std::string_view rest = text.substr(kProofStart.size());
  if (CutBefore('\n', &rest) != kProofVersion) {
    return Status(Code::kInvalid, Msg("its format is not known"), Msg("use a newer kembarctl"));
  }
  ProofFile file;
  for (size_t number = 2; !rest.empty(); ++number) {
    if (!ReadProofLine(CutBefore('\n', &rest), &file)) {
      return Status(Code::kInvalid, Msg("its line {} is malformed", {number}));
    }
  }
  if (FormatProof(file) != text) {
    return Status(Code::kInvalid, Msg("its lines are not as Kembar writes them"));
  }
  return file;
}

}  // namespace kembar::proof
