// SPDX-License-Identifier: Apache-2.0
// import_rows.h — appends the rows of files to a log, each row once.
//
// Thread-safety: none.
#pragma once

#include <string>
#include <vector>

#include "tools/common/client/log_handle.h"
#include "tools/copies/import/import.h"

namespace kembar::copies {

struct RowsToImport {
  import::ImportFormat format = import::ImportFormat::kRup;
  std::string name;  // the format's name
  std::vector<std::string> files = {};

  bool manual() const { return format == import::ImportFormat::kManual; }
};

struct ImportedRows {
  std::vector<import::ImportFile> files;               // with their rejected rows and notes
  uint64_t appended = 0, unchanged = 0, rejected = 0;  // rows
  uint64_t documents = 0;                              // attachments of the appended rows

  uint64_t read() const { return appended + unchanged + rejected; }
};

// After an error, the same call continues.
Result<ImportedRows> ImportRows(const client::LogHandle& handle, const RowsToImport& options);

}  // namespace kembar::copies
