// SPDX-License-Identifier: Apache-2.0
// fetch.h — lists the documents of a log.
//
// Thread-safety: the functions may be called from many threads.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "kembar/v1/tender.pb.h"
#include "replicator/schema/attachment.h"
#include "replicator/schema/document.h"
#include "replicator/schema/items.h"
#include "tools/common/client/deadline.h"
#include "tools/common/client/fetcher.h"
#include "tools/common/files/places.h"
#include "tools/common/files/tree.h"
#include "tools/common/history/log_reader.h"

namespace kembar::files {

struct PlacedDocument {
  std::string package;
  uint64_t index = 0;  // the index of its record
  Document document;
  int64_t time_us = 0;  // the time of its record
};

// What is wrong with one document.
struct DocumentTrouble {
  std::string package;
  std::string path;  // not percent-encoded
  Msg why;
};

// Whether the record of a contract's file describes a file of the uploads. More people may write
// the first than the second (replicator/schema/authors.h), so such a record is not used.
bool PosesAsUpload(std::string_view package, std::string_view item, const Document& document);

// Selects the documents that ListDocuments returns.
struct DocumentFilter {
  std::vector<std::string> packages = {};  // empty: all packages; "-": documents without a package
  std::string source = {};  // only documents of this source or without one; empty: all
  std::stop_token stop = {};
};

// Lists the documents that are not deleted, by path. While a document moves from one package to
// another, its path exists twice; then the newer record counts. kNotFound: one of the packages did
// not exist at `as_of`. Any client can append a record that cannot be read. Such records of any
// source are added to `unreadable` (null: skipped) and do not stop the listing.
Result<std::vector<PlacedDocument>> ListDocuments(
    history::LogReader* log, const v1::AsOf& as_of, const DocumentFilter& listing,
    std::vector<DocumentTrouble>* unreadable = nullptr);

// Calls `each` for these documents in any order, and keeps none in memory. A path may come twice.
Status ForEachDocument(history::LogReader* log, const v1::AsOf& as_of,
                       const DocumentFilter& listing,
                       const std::function<void(PlacedDocument)>& each,
                       std::vector<DocumentTrouble>* unreadable);

// Returns the path that a document's item contains. If it contains only a hash, returns the item.
std::string PathOfItem(const std::string& item);

}  // namespace kembar::files
