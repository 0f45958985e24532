// SPDX-License-Identifier: Apache-2.0
// archive_fuzz.cc — any bytes as a key on paper, as the name of an object, as an object, and as
// what an owner of the key has sealed: a head, and the blocks of its pack.
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "replicator/base/check.h"
#include "replicator/health/evidence/archive.h"
#include "tools/copies/archive/format.h"

namespace kembar::archive {
namespace {

void ReadAsArchive(std::string_view bytes) {
  if (const Result<ArchiveKey> typed = ArchiveKey::FromPaper(bytes); typed.ok()) {
    CHECK(ArchiveKey::FromPaper(typed->Paper())->Paper() == typed->Paper());
  }
  CHECK(ArchiveAlarms(DecodeArchiveReport(bytes), 1'800'000'000'000'000).size() <= 1);

  const ArchiveKey key(std::string(ArchiveKey::kBytes, 'k'));
  const std::string salt(kSaltBytes, 's');
  const StepName step = NameStep(key, LogFolder(key, "tebo"), nullptr, bytes);
  CHECK(!ParseHeadObject(key, bytes));
  CHECK(!OpenHead(key, step, bytes).ok());

  // A pack with one block of these bytes, which may be records.
  if (!bytes.empty()) {
    StepHead one;
    one.blocks = {{BlockKind::kRecords, bytes.size(), Sha256({bytes})}};
    std::vector<std::string> contents(1);
    CHECK(!OpenPack(key, step, one.blocks, bytes, &contents));
    const std::string pack = SealPack(key, step, salt, {std::string(bytes)});
    CHECK(OpenPack(key, step, one.blocks, pack, &contents) && contents[0] == bytes);
    one.after = *TreeOfEdge(1, std::string(sizeof(Digest), 'h'));
    CHECK(!FramesOf(one, contents).ok());
  }

  const Result<StepHead> head = DecodeHead(bytes);
  if (!head.ok()) {
    CHECK(head.status().code() == Code::kCorrupt);
    return;
  }
  CHECK(EncodeHead(*head) == bytes);
  CHECK(OpenHead(key, step, SealHead(key, step, salt, bytes)).ok() == (head->log == "tebo"));
  const Result<bool> is_signed = IsSignedStep(*head);
  CHECK(is_signed.ok() || is_signed.status().code() == Code::kCorrupt);
}

}  // namespace
}  // namespace kembar::archive

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  kembar::archive::ReadAsArchive({reinterpret_cast<const char*>(data), size});
  return 0;
}
