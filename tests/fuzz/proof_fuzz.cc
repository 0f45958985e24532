// SPDX-License-Identifier: Apache-2.0
// proof_fuzz.cc — any bytes as a proof: refused with a reason, or a text that is written the same
// again. Its records are then told as if they were proven, because no fuzzer finds a signature.
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string_view>
#include <utility>
#include <vector>

#include "replicator/base/check.h"
#include "replicator/log/item_index.h"
#include "replicator/proof/story.h"
#include "replicator/proof/verify.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace kembar;  // NOLINT(google-build-using-namespace)
  const std::string_view bytes(reinterpret_cast<const char*>(data), size);
  const Result<proof::Verified> verified = proof::Verify(bytes, {});
  CHECK(!verified.ok() && !verified.status().message().empty());

  const size_t blank = bytes.find("\n\n");
  const std::string_view text = blank == bytes.npos ? bytes : bytes.substr(0, blank + 1);
  const Result<proof::ProofFile> file = proof::ParseProof(text);
  if (!file.ok()) return 0;
  CHECK(proof::FormatProof(*file) == text);
  CHECK(!proof::VerifyContent(*file, {}).ok());

  std::vector<RecordView> entries;
  for (const proof::BytesWithPath& tied : file->records) {
    Result<RecordView> record = ViewRecord(tied.bytes);
    if (!record.ok() || !IsItem(record->kind)) continue;
    CHECK(!merkle::IsIncluded(merkle::HashLeaf(tied.bytes), record->index, file->made_s, Digest(),
                              tied.path));
    CHECK(!merkle::IsConsistent(record->index, merkle::EmptyRoot(), file->made_s, Digest(),
                                tied.path));
    entries.push_back(*std::move(record));
  }
  for (const auto& [index, item] : file->withheld) {
    entries.push_back(proof::WithheldEntry(index, item));
  }
  std::ranges::sort(entries, {}, &RecordView::index);
  if (std::ranges::adjacent_find(entries, {}, &RecordView::index) != entries.end()) return 0;
  for (const proof::FileStory& story : proof::FileStories(file->package, entries)) {
    for (const proof::FileVersion& version : story.versions) {
      CHECK(version.belongs_from == 0 || version.belongs_from >= version.index);
      CHECK(version.end != proof::FileVersion::End::kNone || &version == &story.versions.back());
    }
  }
  return 0;
}
