// SPDX-License-Identifier: Apache-2.0
// random.h — random bytes that nobody can guess.
//
// Thread-safety: any thread may call these functions.
#pragma once

#include <cstddef>
#include <string>

namespace kembar {

std::string RandomBytes(size_t size);
// A UUID of version 4 (RFC 9562), such as "0b9d1a4e-6f0c-4d6b-9a57-3c1d2e4f5a6b".
std::string RandomUuid();

}  // namespace kembar
