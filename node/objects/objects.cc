// SPDX-License-Identifier: Apache-2.0
#include "node/objects/objects.h"

#include "replicator/base/config_text.h"

namespace kembar {

Status CheckObjectKey(std::string_view key) {
  constexpr size_t kKeyBytesMax = 1'000;
  constexpr char kAllowed[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_./";
  const std::string path = "/" + std::string(key) + "/";
  if (key.size() <= kKeyBytesMax && key.find_first_not_of(kAllowed) == std::string_view::npos &&
      path.find("//") == std::string::npos && path.find("/.") == std::string::npos) {
    return {};
  }
  return {Code::kInvalid, Msg("{} cannot be the key of an object", {Quoted(key)})};
}

Status ObjectTooLarge(const std::string& key) {
  return {Code::kInvalid,
          Msg("the object {} is larger than {}", {Quoted(key), SizeText(kObjectBytesMax)})};
}

}  // namespace kembar
