// SPDX-License-Identifier: Apache-2.0
#include "replicator/base/check.h"

#include <cstdio>
#include <cstdlib>
#include <print>

namespace kembar {

void CheckFailed(std::string_view condition, std::string_view detail, std::source_location where) {
  std::println(stderr, "CHECK failed at {}:{} in {}: {} {}", where.file_name(), where.line(),
               where.function_name(), condition, detail);
  std::fflush(stderr);
  std::abort();
}

}  // namespace kembar
