// SPDX-License-Identifier: Apache-2.0
// parts.cc — see parts.h. A reference consists of the common prefix of the parts' items and the
// number of parts: "payload-part/SHA256/18".
#include "tools/capture/parts.h"

#include "replicator/base/decimal.h"
#include "replicator/schema/items.h"
#include "replicator/schema/limits.h"

namespace kembar::capture {
namespace {

std::string PrefixOf(std::string_view payload) {
  return kPayloadPartPrefix + ToHex(Sha256({payload})) + "/";
}

}  // namespace

std::string StoredPayload(std::string payload) {
  if (payload.size() <= kPayloadBytesMax) return payload;
  return PrefixOf(payload) + std::to_string((payload.size() - 1) / kPartBytes + 1);
}

Digest StoredDigest(std::string_view payload) {
  if (payload.size() <= kPayloadBytesMax) return Sha256({payload});
  return Sha256({StoredPayload(std::string(payload))});
}

Status WriteParts(std::string_view payload, const PutPart& put) {
  if (payload.size() <= kPayloadBytesMax) return {};
  const std::string prefix = PrefixOf(payload);
  for (size_t part = 0; part * kPartBytes < payload.size(); ++part) {
    RETURN_IF_ERROR(put(prefix + std::to_string(part),
                        std::string(payload.substr(part * kPartBytes, kPartBytes))));
  }
  return {};
}

bool IsReference(std::string_view stored) { return stored.starts_with(kPayloadPartPrefix); }

Result<std::string> ReadParts(std::string_view reference, const GetPart& get) {
  const size_t slash = reference.rfind('/') + 1;
  const std::string prefix(reference.substr(0, slash));
  uint64_t parts = 0;
  ReadNumber(reference.substr(slash), &parts);
  std::string payload;
  for (uint64_t part = 0; part < parts; ++part) {
    ASSIGN_OR_RETURN(const std::string bytes, get(prefix + std::to_string(part)));
    payload += bytes;
  }
  if (PrefixOf(payload) == prefix) return payload;
  return Status(Code::kCorrupt,
                "the parts of " + std::string(reference) + " are not the right ones");
}

}  // namespace kembar::capture
