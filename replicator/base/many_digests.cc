// SPDX-License-Identifier: Apache-2.0
#include "replicator/base/many_digests.h"

#ifdef __x86_64__
#define NO_COMPAT_IMB_API_053  // its old names are macros such as SHA1
#include <intel-ipsec-mb.h>
#endif

#include <memory>
#include <string>

#include "replicator/base/check.h"

namespace kembar {
namespace {

// With fewer texts, most lanes of the registers would be empty.
constexpr size_t kSideBySideTextsMin = 8;

#ifdef __x86_64__

// A longer text would hold its lane long after the others have ended.
constexpr size_t kLaneBytesMax = size_t{8} << 10;

// These are what the CPU names. The library does not ask whether the system has switched the wide
// registers on, but __builtin_cpu_supports does.
uint64_t CpuFeatures() {
  static const uint64_t features = imb_get_feature_flags();
  return features;
}

bool NamesFeatures(uint64_t all) { return (CpuFeatures() & all) == all; }

bool HasShaInstructions() { return NamesFeatures(IMB_FEATURE_SHANI); }

// The lanes of one thread. They take 200 KiB.
class HashLanes {
 public:
  HashLanes() {
    CHECK_MSG(manager_ != nullptr, "there is memory to hash");
    if (__builtin_cpu_supports("avx512f") && NamesFeatures(IMB_CPUFLAGS_AVX512)) {
      init_mb_mgr_avx512(manager_.get());
    } else {
      init_mb_mgr_avx2(manager_.get());
    }
    CHECK_MSG(imb_get_errno(manager_.get()) == 0, "the processor can hash side by side");
  }

  // Both arguments must stay in their places until Finish.
  void Add(std::string_view text, Digest* digest) {
    IMB_MGR* const manager = manager_.get();
    IMB_JOB* const job = IMB_GET_NEXT_JOB(manager);
    job->cipher_mode = IMB_CIPHER_NULL;
    job->cipher_direction = IMB_DIR_ENCRYPT;
    job->chain_order = IMB_ORDER_HASH_CIPHER;
    job->hash_alg = IMB_AUTH_SHA_256;
    job->src = reinterpret_cast<const uint8_t*>(text.data());
    job->hash_start_src_offset_in_bytes = 0;
    job->msg_len_to_hash_in_bytes = text.size();
    job->auth_tag_output = digest->data();
    job->auth_tag_output_len_in_bytes = digest->size();
    ++open_;
    for (const IMB_JOB* done = IMB_SUBMIT_JOB(manager); done != nullptr;
         done = IMB_GET_COMPLETED_JOB(manager)) {
      Close(done);
    }
  }

  void Finish() {
    IMB_MGR* const manager = manager_.get();
    while (open_ > 0) Close(IMB_FLUSH_JOB(manager));
  }

 private:
  void Close(const IMB_JOB* job) {
    CHECK_MSG(job != nullptr && job->status == IMB_STATUS_COMPLETED, "each text is hashed");
    --open_;
  }

  const std::unique_ptr<IMB_MGR, void (*)(IMB_MGR*)> manager_{alloc_mb_mgr(0), free_mb_mgr};
  size_t open_ = 0;  // texts whose digests are not written yet
};

#else

bool HasShaInstructions() { return false; }

#endif

std::vector<Digest> Sha256OneByOne(std::string_view prefix,
                                   std::span<const std::string_view> texts) {
  std::vector<Digest> digests;
  digests.reserve(texts.size());
  for (const std::string_view text : texts) digests.push_back(Sha256({prefix, text}));
  return digests;
}

}  // namespace

std::vector<Digest> Sha256Each(std::string_view prefix, std::span<const std::string_view> texts) {
  const bool gains =
      texts.size() >= kSideBySideTextsMin && CanHashSideBySide() && !HasShaInstructions();
  return gains ? Sha256SideBySide(prefix, texts) : Sha256OneByOne(prefix, texts);
}

#ifdef __x86_64__

bool CanHashSideBySide() {
  return __builtin_cpu_supports("avx2") && NamesFeatures(IMB_CPUFLAGS_AVX2);
}

std::vector<Digest> Sha256SideBySide(std::string_view prefix,
                                     std::span<const std::string_view> texts) {
  const auto fits = [](std::string_view text) {
    return !text.empty() && text.size() <= kLaneBytesMax;
  };
  // A lane needs prefix and text in one piece. `joined` never grows, so its pieces do not move.
  size_t bytes = 0;
  for (const std::string_view text : texts) bytes += fits(text) ? prefix.size() + text.size() : 0;
  std::string joined;
  if (!prefix.empty()) joined.reserve(bytes);

  thread_local HashLanes lanes;
  std::vector<Digest> digests(texts.size());
  for (size_t i = 0; i < texts.size(); ++i) {
    if (!fits(texts[i])) {
      digests[i] = Sha256({prefix, texts[i]});
    } else if (prefix.empty()) {
      lanes.Add(texts[i], &digests[i]);
    } else {
      const size_t begin = joined.size();
      joined.append(prefix).append(texts[i]);
      lanes.Add(std::string_view(joined).substr(begin), &digests[i]);
    }
  }
  lanes.Finish();
  return digests;
}

#else

bool CanHashSideBySide() { return false; }

std::vector<Digest> Sha256SideBySide(std::string_view prefix,
                                     std::span<const std::string_view> texts) {
  return Sha256OneByOne(prefix, texts);
}

#endif

}  // namespace kembar
