// SPDX-License-Identifier: Apache-2.0
// s3_answers_fuzz.cc — any bytes as the answer of an S3 server: they are read or refused, a refusal
// is one plain line, and only S3's own word makes an object count as missing.
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "node/objects/s3_answers.h"
#include "replicator/base/check.h"
#include "replicator/base/escape.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace kembar;  // NOLINT(google-build-using-namespace)
  const std::string_view bytes(reinterpret_cast<const char*>(data), size);
  if (const Result<s3::Page> page = s3::ReadPage(bytes); page.ok()) {
    CHECK(!page->more || !page->next_token.empty() || !page->next.key.empty());
    for (const ObjectInfo& entry : page->entries) CHECK(!entry.name.key.empty());
  } else {
    CHECK(page.status().code() == Code::kUnavailable);
  }
  const Result<ObjectLock> lock = s3::ReadLock(bytes);
  CHECK(lock.ok() || lock.status().code() == Code::kUnavailable);
  for (const long status : {200, 400, 404}) {
    const Status refusal = s3::Refusal({.status = status, .body = std::string(bytes)}, true);
    CHECK(!refusal.ok() && refusal.message() == PlainLine(refusal.message()));
    CHECK(refusal.code() != Code::kNotFound || s3::ErrorCode(bytes).starts_with("NoSuch"));
  }
  return 0;
}
