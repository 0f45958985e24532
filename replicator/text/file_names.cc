// SPDX-License-Identifier: Apache-2.0
#include "replicator/text/file_names.h"

#include <utility>
#include <vector>

#include "replicator/base/bytes.h"

namespace kembar {

std::string ShownPath(std::string_view encoded) {
  constexpr size_t kCodeBytes = 3;
  std::string shown;
  while (!encoded.empty()) {
    const std::string byte = PercentToBytes(encoded.substr(0, kCodeBytes));
    const bool decodes = byte.size() == 1 && byte[0] >= ' ' && byte[0] <= '~';
    shown += decodes ? byte[0] : encoded[0];
    encoded.remove_prefix(decodes && encoded.size() >= kCodeBytes ? kCodeBytes : 1);
  }
  return shown;
}

Msg WithShownPaths(const Msg& sentence) {
  const bool has_names =
      sentence.kind() == Msg::Kind::kPlain || sentence.kind() == Msg::Kind::kFinished;
  std::vector<Msg> values = sentence.values();
  for (Msg& value : values) value = WithShownPaths(value);
  return {sentence.kind(), has_names ? ShownPath(sentence.text()) : std::string(sentence.text()),
          std::move(values)};
}

}  // namespace kembar
