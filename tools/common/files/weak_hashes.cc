// SPDX-License-Identifier: Apache-2.0
#include "tools/common/files/weak_hashes.h"

#include <openssl/evp.h>

#include <utility>

namespace kembar::files {

WeakHashes::WeakHashes(bool md5, bool sha1)
    : md5_(md5 ? EVP_MD_CTX_new() : nullptr, EVP_MD_CTX_free),
      sha1_(sha1 ? EVP_MD_CTX_new() : nullptr, EVP_MD_CTX_free),
      works_((!md5 || (md5_ && EVP_DigestInit_ex(md5_.get(), EVP_md5(), nullptr) == 1)) &&
             (!sha1 || (sha1_ && EVP_DigestInit_ex(sha1_.get(), EVP_sha1(), nullptr) == 1))) {}

void WeakHashes::Update(std::string_view part) {
  for (EVP_MD_CTX* context : {md5_.get(), sha1_.get()}) {
    if (works_ && context != nullptr) {
      works_ = EVP_DigestUpdate(context, part.data(), part.size()) == 1;
    }
  }
}

Status WeakHashes::Finish(Document* document) {
  for (const auto& [context, hex] :
       {std::pair(md5_.get(), &document->md5), std::pair(sha1_.get(), &document->sha1)}) {
    if (!works_ || context == nullptr) continue;
    Digest bytes{};  // both hashes are shorter than this
    unsigned int size = 0;
    works_ = EVP_DigestFinal_ex(context, bytes.data(), &size) == 1;
    *hex = ToHex(bytes).substr(0, size_t{2} * size);
  }
  if (works_) return {};
  return {Code::kUnimplemented, Msg("OpenSSL does not compute the hash that the mapping names"),
          Msg("remove hash and algorithm from [[files]] in the mapping")};
}

}  // namespace kembar::files
