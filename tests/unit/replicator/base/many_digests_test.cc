// SPDX-License-Identifier: Apache-2.0
// many_digests_test.cc — texts that are hashed side by side get the digests that OpenSSL gives
// them.
#include "replicator/base/many_digests.h"

#include <gtest/gtest.h>
#include <sys/mman.h>

#include <algorithm>
#include <cstring>
#include <random>
#include <string>

namespace kembar {
namespace {

std::string NoiseToHash(size_t bytes) {
  std::mt19937 random(7);
  std::string noise(bytes, '\0');
  for (char& byte : noise) byte = static_cast<char>(random());
  return noise;
}

void ExpectDigestsOfOpenSsl(const std::vector<std::string_view>& texts) {
  for (const std::string_view prefix : {std::string_view(), std::string_view("\0", 1)}) {
    std::vector<Digest> wanted;
    wanted.reserve(texts.size());
    for (const std::string_view text : texts) wanted.push_back(Sha256({prefix, text}));
    ASSERT_EQ(Sha256Each(prefix, texts), wanted) << texts.size() << " texts";
    if (!CanHashSideBySide()) continue;
    ASSERT_EQ(Sha256SideBySide(prefix, texts), wanted) << texts.size() << " texts";
  }
}

TEST(ManyDigestsTest, EveryLengthInAnyOrder) {
  const std::string noise = NoiseToHash(80'000);
  std::vector<std::string_view> texts = {noise};
  for (size_t size = 0; size <= 8'400; ++size) {
    texts.push_back(std::string_view(noise).substr(size % 61, size));
  }
  ExpectDigestsOfOpenSsl(texts);
  std::shuffle(texts.begin(), texts.end(), std::mt19937(1));
  ExpectDigestsOfOpenSsl(texts);
}

TEST(ManyDigestsTest, EveryNumberOfTexts) {
  const std::string noise = NoiseToHash(1'000);
  std::mt19937 random(2);
  for (size_t count = 0; count <= 300; ++count) {
    std::vector<std::string_view> texts(count);
    for (std::string_view& text : texts) {
      const size_t begin = random() % 500;
      text = std::string_view(noise).substr(begin, random() % 300);
    }
    ExpectDigestsOfOpenSsl(texts);
  }
}

// The library is written in assembler, where no sanitizer sees a read beyond the end.
TEST(ManyDigestsTest, NothingBehindATextIsRead) {
  constexpr size_t kPageBytes = size_t{64} << 10;
  void* const memory =
      mmap(nullptr, 2 * kPageBytes, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
  ASSERT_NE(memory, MAP_FAILED);
  char* const end = static_cast<char*>(memory) + kPageBytes;
  std::memset(memory, 'x', kPageBytes);
  ASSERT_EQ(mprotect(end, kPageBytes, PROT_NONE), 0);
  for (size_t size = 1; size <= 200; ++size) {
    ExpectDigestsOfOpenSsl(std::vector<std::string_view>(size % 20 + 1, {end - size, size}));
  }
  EXPECT_EQ(munmap(memory, 2 * kPageBytes), 0);
}

}  // namespace
}  // namespace kembar
