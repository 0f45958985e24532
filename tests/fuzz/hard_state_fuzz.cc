// SPDX-License-Identifier: Apache-2.0
// hard_state_fuzz.cc — any bytes: DecodeHardState refuses them or they encode to the same again.
// The other values and the keys of the store are read from them too, and nothing may crash.
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "node/store/format.h"
#include "replicator/base/check.h"
#include "replicator/log/store.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace kembar;
  std::string_view bytes(reinterpret_cast<const char*>(data), size);
  Result<HardState> state = DecodeHardState(bytes);
  if (state.ok()) {
    CHECK(EncodeHardState(*state) == bytes);
  } else {
    CHECK(state.status().code() == Code::kCorrupt);
  }
  if (const Result<LogEnd> end = DecodeLogEnd(bytes); end.ok()) CHECK(EncodeLogEnd(*end) == bytes);
  ItemVersion version;
  DecodeItemVersion(bytes, &version);
  DecodeQuarantineInfo(bytes).status().IgnoreError();
  keys::Parser key(bytes);
  const std::string log = key.Log(), text = key.Str();
  key.Number();
  CHECK(log.size() + text.size() <= size);
  return 0;
}
