// SPDX-License-Identifier: Apache-2.0
// server_files_fuzz.cc — any bytes as PostgreSQL's log, its PID file or a line of its settings. The
// error that is shown is one plain line.
#include <cstddef>
#include <cstdint>
#include <string>

#include "replicator/base/check.h"
#include "replicator/base/escape.h"
#include "tools/common/postgres/server_files.h"
#include "tools/common/postgres/server_log.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace kembar;  // NOLINT(google-build-using-namespace)
  const std::string bytes(reinterpret_cast<const char*>(data), size);
  for (const char* before : {"", "FATAL:  "}) {
    const std::string found = postgres::FindStoppingError(before + bytes, "2027-01-04");
    CHECK(found == PlainLine(found));
  }
  const auto [name, value] = postgres::ParseSettingLine(bytes);
  CHECK(name.size() + value.size() <= size);
  CHECK(!postgres::IsPidFileOf(bytes, "5432", 1) || bytes.find("5432") != bytes.npos);
  return 0;
}
