// SPDX-License-Identifier: Apache-2.0
#include "node/service/compression.h"

#include <zstd.h>

#include <memory>

#include "replicator/base/check.h"

namespace kembar {
namespace {

constexpr int kLevel = 1;  // speed counts more than the last percent

struct Deleter {
  void operator()(ZSTD_CCtx* context) const { ZSTD_freeCCtx(context); }
  void operator()(ZSTD_DCtx* context) const { ZSTD_freeDCtx(context); }
};

}  // namespace

bool Compress(std::string_view plain, std::string* packed) {
  thread_local const std::unique_ptr<ZSTD_CCtx, Deleter> context(ZSTD_createCCtx());
  CHECK_MSG(context != nullptr, "there is memory to compress");
  // A string would fill all this space with zeros first, and would keep it afterwards.
  const size_t capacity = plain.size() - plain.size() / 10;
  const auto bytes = std::make_unique_for_overwrite<char[]>(capacity);
  const size_t size =
      ZSTD_compressCCtx(context.get(), bytes.get(), capacity, plain.data(), plain.size(), kLevel);
  const bool fits = ZSTD_isError(size) == 0;
  packed->assign(bytes.get(), fits ? size : 0);
  return fits;
}

Status Decompress(std::string_view packed, size_t size, std::string* plain) {
  if (ZSTD_getFrameContentSize(packed.data(), packed.size()) != size) {
    return {Code::kCorrupt, Msg("it is not zstd, or not of this size")};
  }
  thread_local const std::unique_ptr<ZSTD_DCtx, Deleter> context(ZSTD_createDCtx());
  CHECK_MSG(context != nullptr, "there is memory to decompress");
  plain->resize(size);
  const size_t got =
      ZSTD_decompressDCtx(context.get(), plain->data(), size, packed.data(), packed.size());
  if (got == size) return {};
  return {Code::kCorrupt,
          ZSTD_isError(got) != 0 ? Msg::Plain(ZSTD_getErrorName(got)) : Msg("its size is wrong")};
}

}  // namespace kembar
