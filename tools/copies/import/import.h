// SPDX-License-Identifier: Apache-2.0
// import.h — reads published tender files and turns each row or release into a draft.
//
// Pure, except the functions that read a whole file into memory. There are four formats:
//   kRup   SiRUP procurement plans. Package "rup/<id>", item "rup"; a repeated id with other
//          contents is another version of the same item.
//   kOcds  OCDS 1.1: a release package, a record package, or a release; also an array of these, or
//          one in each line (JSON Lines). Package = ocid, item "release/<id>".
//   kIsb   LKPP's ISB exports of an SPSE: one file per dataset. The fields of a row show its
//          dataset. Package "tender/<kd_tender>" or "nontender/<kd_nontender>", item
//          "<dataset>/<natural key>"; rows of all files join into the same packages (row.cc).
//   kManual  A table of procurement that was done by hand (manual.h).
// kRup and kIsb are a JSON array, JSON Lines, or a table (table.h).
//
// The payload of a JSON row is always exactly the row's bytes in the file. Bytes between rows
// (brackets, commas, white space, package metadata) are not kept. A row of a table becomes a JSON
// object. Amounts are exact decimal text (amount.h).
//
// A row that is wrong is rejected with its position, and the other rows are imported. A file that
// is truncated, lacks a quote or bracket, has another format or passes a limit (bounds.h) gives
// kInvalid, and nothing of it is imported. kIo and kNotFound: the file cannot be read. Bytes are
// counted from 0, rows from 1.
//
// Rows of one file may have the same package and item but different contents. All of them are
// versions, in file order. So the latest version of an item does not show whether a log holds a
// row.
//
// Thread-safety: all functions may be called from any thread. The caller owns the results.
#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "replicator/base/status.h"

namespace kembar::import {

struct RowDraft {
  std::string package;  // "rup/352749", an ocid, "tender/10011868000"; "-": no package
  std::string item;     // name inside the package; the same for the same row key in every file
  std::string payload;  // the row's exact bytes
  std::string title;    // the package's title, tidied; empty if the row has none
  std::string value;    // the package's value in rupiah, such as "999995334.78"; or empty
  std::string unit;     // the work unit that buys; or empty
  std::vector<std::string> attachments;  // files beside the imported one that belong to the row
  uint64_t row = 0;                      // the row's number in the file; rejected rows count, too
  // The value is not the number that stands in the row's usual field, but was read from it.
  bool interpreted = false;
  // SiRUP only: it has a title and a budget column, and records no purchase.
  bool is_plan = false;
  // OCDS only: the release's date, and whether its tender gives the title, the value and the unit.
  int64_t date_us = INT64_MIN;
  std::array<bool, 3> of_tender = {};
};

struct Reject {
  uint64_t row = 0;  // 0: a note about the whole file
  Msg reason;        // one line of English, which names the byte, the key or the column
};

struct ImportFile {
  std::string path;
  std::string sha256_hex;  // the hash of the file's bytes
  std::vector<RowDraft> drafts;
  std::vector<Reject> rejected;
  std::vector<Reject> notes;  // what was left out or decided, without rejecting a row
  uint64_t rows = 0;          // the number of drafts and rejected rows together
};

enum class ImportFormat { kRup, kOcds, kIsb, kManual };

Result<ImportFile> ReadImportFile(ImportFormat format, const std::string& path);

// Like ReadImportFile, for bytes in memory. Messages use `name` instead of a path.
Result<ImportFile> ParseImport(ImportFormat format, const std::string& name,
                               std::string_view bytes);

// Returns the bytes of a file; "-" is standard input. kNotFound: it does not exist. kIo: it cannot
// be read. kInvalid: it is larger than `bytes_max`, which is a whole number of MiB.
Result<std::string> ReadInput(const std::string& path, size_t bytes_max);

}  // namespace kembar::import
