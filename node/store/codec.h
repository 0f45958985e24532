// SPDX-License-Identifier: Apache-2.0
// codec.h — the values that RocksStore writes beside frames, and their encodings.
//
// Each begins with a version byte, 1. Any other version is kCorrupt. The names and the index of an
// item version are in its key and are not repeated.
//
// Pure.
#pragma once

#include <string>
#include <string_view>

#include "replicator/base/digest.h"
#include "replicator/base/status.h"
#include "replicator/log/store.h"

namespace kembar {

// The end of a log, which the next append must continue.
struct LogEnd {
  uint64_t last_index = 0;
  Digest root{};  // over all records up to last_index
  bool operator==(const LogEnd&) const = default;
};
std::string EncodeLogEnd(const LogEnd& end);
Result<LogEnd> DecodeLogEnd(std::string_view bytes);

// Sets `out` to the encoded item version of a record. The fields of ItemRange::brief come first.
void EncodeItemVersion(const RecordView& record, std::string* out);
inline constexpr size_t kBriefVersionBytes = 11;
// `package`, `item` and `index` of the answer stay empty: they come from the key.
Result<ItemVersion> DecodeItemVersion(std::string_view bytes);
// Decodes only the fields in the first kBriefVersionBytes.
Result<ItemVersion> DecodeBriefVersion(std::string_view bytes);

// `id` is in the key and is not repeated.
std::string EncodeQuarantineInfo(const QuarantineInfo& info);
Result<QuarantineInfo> DecodeQuarantineInfo(std::string_view bytes);

}  // namespace kembar
