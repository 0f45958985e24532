// SPDX-License-Identifier: Apache-2.0
// parsed.h — reads files for the tests of the importers. Each reason that a test causes must exist
// in Indonesian, too.
#pragma once

#include <gtest/gtest.h>

#include <string>
#include <utility>

#include "replicator/base/utf8.h"
#include "replicator/text/catalog.h"
#include "tests/unit/assert_ok.h"
#include "tools/copies/import/import.h"
#include "tools/copies/import/reasons.h"

namespace kembar::import {

inline void ExpectTranslated(const Status& status) {
  for (const Msg& message : {status.what(), status.advice()}) {
    EXPECT_TRUE(message.empty() || TextIn(Language::kIndonesian, message) != message.English())
        << "not translated: " << message.English();
  }
}

inline void ExpectTranslated(const ImportFile& file) {
  for (const auto* list : {&file.rejected, &file.notes}) {
    for (const Reject& one : *list) ExpectTranslated(Status(Code::kInvalid, one.reason));
  }
}

inline ImportFile Parsed(ImportFormat format, const std::string& bytes, const std::string& name) {
  Result<ImportFile> file = ParseImport(format, name, bytes);
  EXPECT_OK(file);
  if (!file.ok()) return {};
  EXPECT_EQ(file->rows, file->drafts.size() + file->rejected.size());
  ExpectTranslated(*file);
  return *std::move(file);
}

}  // namespace kembar::import
