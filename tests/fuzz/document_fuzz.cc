// SPDX-License-Identifier: Apache-2.0
// document_fuzz.cc — any bytes as a document's record: refused as corrupt, or a document that can
// be written and reads the same again. As an attachment, they read as the JSON parser reads them.
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "replicator/base/check.h"
#include "replicator/schema/attachment.h"
#include "replicator/schema/document.h"
#include "replicator/schema/limits.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace kembar;  // NOLINT(google-build-using-namespace)
  const std::string_view bytes(reinterpret_cast<const char*>(data), size);
  const Result<Document> document = DecodeDocument(bytes);
  if (document.ok()) {
    const Result<Document> again = DecodeDocument(EncodeDocument(*document));
    CHECK(again.ok() && *again == *document);
  } else {
    CHECK(document.status().code() == Code::kCorrupt);
    CHECK(!document.status().message().empty());
  }
  // A space at the beginning rules the short way out. It would also spoil a byte order mark.
  if (!bytes.starts_with('{')) return 0;
  const Result<Attachment> usual = DecodeAttachment(bytes);
  const Result<Attachment> parsed = DecodeAttachment(" " + std::string(bytes));
  CHECK(usual.ok() == parsed.ok() && (!usual.ok() || *usual == *parsed));
  return 0;
}
