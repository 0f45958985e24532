// SPDX-License-Identifier: Apache-2.0
#include "replicator/base/decimal.h"

#include <openssl/bn.h>

#include <algorithm>
#include <memory>

#include "replicator/base/check.h"

namespace kembar {
namespace {

using BigNumber = std::unique_ptr<BIGNUM, decltype(&BN_free)>;

size_t DigitsAfterPoint(std::string_view decimal) {
  const size_t point = decimal.find('.');
  return point == decimal.npos ? 0 : decimal.size() - point - 1;
}

// `decimal` times ten to the power of `scale`, which is at least the number of digits after its
// point.
BigNumber Scaled(std::string_view decimal, size_t scale) {
  CHECK(IsDecimal(decimal));
  std::string digits(decimal);
  digits.append(scale - DigitsAfterPoint(decimal), '0');
  std::erase(digits, '.');
  BIGNUM* number = nullptr;
  CHECK(BN_dec2bn(&number, digits.c_str()) > 0);
  return {number, BN_free};
}

}  // namespace

bool IsDigits(std::string_view text) {
  return !text.empty() && text.find_first_not_of("0123456789") == std::string_view::npos;
}

bool IsDecimal(std::string_view text) {
  if (text.starts_with('-')) text.remove_prefix(1);
  const size_t point = std::min(text.find('.'), text.size());
  return IsDigits(text.substr(0, point)) &&
         (point == text.size() || IsDigits(text.substr(point + 1)));
}

std::string AddDecimals(std::string_view a, std::string_view b) {
  const size_t scale = std::max(DigitsAfterPoint(a), DigitsAfterPoint(b));
  const BigNumber sum = Scaled(a, scale);
  CHECK(BN_add(sum.get(), sum.get(), Scaled(b, scale).get()) == 1);
  char* const digits = BN_bn2dec(sum.get());
  std::string text = digits;
  OPENSSL_free(digits);
  const size_t first = BN_is_negative(sum.get()) ? 1 : 0;
  while (text.size() - first <= scale) text.insert(first, 1, '0');
  if (scale > 0) text.insert(text.size() - scale, 1, '.');
  return text;
}

int CompareDecimals(std::string_view a, std::string_view b) {
  const size_t scale = std::max(DigitsAfterPoint(a), DigitsAfterPoint(b));
  return BN_cmp(Scaled(a, scale).get(), Scaled(b, scale).get());
}

}  // namespace kembar
