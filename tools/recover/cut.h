// SPDX-License-Identifier: Apache-2.0
// cut.h — finds moments at which a captured database and its documents can be restored together
// (docs/capture.md, "Cuts"), and lists the documents of a moment.
//
// Each boundary between two transactions is a cut. A cut is whole if the node has every document
// that the rows refer to. This is checked when the cut is used, because a node may gain or lose
// chunks.
//
// Thread-safety: none; kembarctl runs one command on one thread.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "tools/documents/fetch.h"
#include "tools/kembarctl/context.h"
#include "tools/read/captured.h"
#include "tools/terminal/layout.h"

namespace kembar::ctl {

// Opens the log at the node that --at names, or at the best node.
Result<std::unique_ptr<restore::LogReader>> OpenLog(Context* context);

struct Cut {
  restore::Boundary boundary;
  uint64_t missing_documents = 0;
  std::string example;  // "PACKAGE: what is missing"; empty: nothing is missing
};
// Searches for the newest whole cut. Returns all cuts that it checked, newest first. None is whole
// if documents are missing since the first boundary.
Result<std::vector<Cut>> FindCuts(Context* context);
// Checks the newest `count` cuts, and returns them, newest first. None if nothing is captured.
Result<std::vector<Cut>> NewestCuts(Context* context, uint64_t count);

// Reads an index, or a time as ParseTime reads it, or as FormatMoment or psql prints it. A date
// means the end of that day, and an empty text means now. A time without a date is on the day of
// `now_us`.
Result<v1::AsOf> ParseAsOf(const std::string& text, int64_t now_us);
// Reads --as-of: an index, a time, "cut", "last-good", "newest", or nothing. kNotFound: no cut is
// whole.
Result<v1::AsOf> AsOf(Context* context);

// Refuses an --as-of in the future, which would restore the newest state. Returns a note that names
// the time zone, if --as-of is a time without one.
Result<std::string> CheckAsOf(const std::string& text, int64_t now_us);

// Completes "10074391000" to "paket/10074391000". kNotFound: no match. kInvalid: several.
Result<std::string> CompletePackage(Context* context, const std::string& name);
// The same for all names of --package.
Status CompletePackages(Context* context);

struct DocumentsOfMoment {
  std::shared_ptr<client::NodeStubs> node;           // the node that was asked
  std::vector<documents::PlacedDocument> documents;  // existing ones, then those of `referenced`
  documents::Referenced referenced;
  std::vector<documents::Trouble> unreadable;
};
// Lists the documents of the packages that --package names, at the moment of --as-of.
Result<DocumentsOfMoment> ListDocumentsOfMoment(Context* context);
// Returns the node that listed the documents, then all others with the log: any may have a chunk.
documents::Nodes NodesOf(Context* context, const DocumentsOfMoment& found);

// Returns the --as-of with which the documents fit a database that was restored as of `as_of`, and
// so up to `boundary`. 0: the newest documents. A file is recorded some seconds after its row, so
// the boundary itself may be too early.
Result<uint64_t> IndexOfDocuments(restore::LogReader* log, const v1::AsOf& as_of,
                                  const restore::Boundary& boundary);
// Counts the documents of the log's newest state that were recorded after the moment of `found`,
// and that it does not have. Looks only at the packages that --package names.
Result<uint64_t> CountNewerDocuments(Context* context, const DocumentsOfMoment& found);

// Encodes a document's path for JSON. For an unreadable record, `path` may not be a real path.
std::string JsonPath(const std::string& path);

// Returns "source", "as_of", "boundary_lsn" and "boundary_time", and then the fields of `more`.
Json WithBoundary(const restore::Boundary& boundary, const Json& more);

}  // namespace kembar::ctl
