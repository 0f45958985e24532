// SPDX-License-Identifier: Apache-2.0
// moment_documents.h — lists the documents that belong to a moment of the log.
//
// Thread-safety: none.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "tools/client/log_handle.h"
#include "tools/documents/fetch.h"
#include "tools/json/json.h"
#include "tools/past/captured.h"

namespace kembar::admin {

// A document whose content the sites have agreed to delete.
struct ReleasedDocument {
  documents::PlacedDocument placed;
  std::string order;
};
// Takes those out of `documents` whose contents this node has let go. No other version takes their
// place. A node that cannot tell must not stop a restore, so that is only a warning.
std::vector<ReleasedDocument> TakeReleased(const client::LogHandle& handle,
                                           const std::shared_ptr<client::NodeStubs>& node,
                                           std::vector<documents::PlacedDocument>* documents);
// Returns a list of {package, path, order}.
Json ReleasedJson(const std::vector<ReleasedDocument>& released);

struct DocumentsOfMoment {
  v1::AsOf as_of = {};
  std::shared_ptr<client::NodeStubs> node = {};  // the node that was asked
  std::vector<documents::PlacedDocument> documents =
      {};  // existing ones, then those of `referenced`
  documents::Referenced referenced = {};
  std::vector<documents::Trouble> unreadable = {};
  std::vector<ReleasedDocument> released = {};  // for the result of TakeReleased
  std::optional<uint64_t> end_before_cut = {};  // see EndBeforeCut
};

// `packages` are whole names; none means all.
Result<DocumentsOfMoment> ListDocumentsOfMoment(const client::LogHandle& handle,
                                                const std::vector<std::string>& packages,
                                                const v1::AsOf& as_of);
// Takes the next record of the log into a list of all packages' documents. False: the record may
// change so much that they must be listed again.
bool BringForward(const v1::Record& record, DocumentsOfMoment* found);
// Returns the node that listed the documents, then all others with the log: any may have a chunk.
documents::Nodes NodesOf(const client::LogHandle& handle, const DocumentsOfMoment& found);
// Returns the --as-of with which the documents fit a database that was restored as of `as_of`, and
// so up to `boundary`. 0: the newest documents. A file is recorded some seconds after its row, so
// the boundary itself may be too early.
Result<uint64_t> IndexOfDocuments(restore::LogReader* log, const v1::AsOf& as_of,
                                  const restore::Boundary& boundary);
// Counts the documents of the log's newest state that were recorded after the moment of `found`,
// and that it does not have. Looks only at the packages that are `named`.
Result<uint64_t> CountNewerDocuments(const client::LogHandle& handle,
                                     const DocumentsOfMoment& found,
                                     const std::vector<std::string>& named);

// Warns if the mapping assigns no files to one of these packages.
Status WarnOfUnassigned(client::NodeStubs* node, const std::string& log, const v1::AsOf& as_of,
                        const std::vector<std::string>& packages, Audience* audience);

}  // namespace kembar::admin
