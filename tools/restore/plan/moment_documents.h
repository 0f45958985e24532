// SPDX-License-Identifier: Apache-2.0
// moment_documents.h — lists the documents that belong to a recovery point.
//
// Pure, apart from what the log answers.
#pragma once

#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "replicator/plan/file_version.h"
#include "tools/common/client/log_handle.h"
#include "tools/common/files/fetch.h"
#include "tools/common/json/json.h"
#include "tools/common/past/captured.h"
#include "tools/restore/plan/plan_past.h"

namespace kembar::admin {

// A document whose content the sites have agreed to erase.
struct ReleasedDocument {
  documents::PlacedDocument placed;
  std::string order;
};
// Returns a list of {package, path, order}.
Json ReleasedJson(const std::vector<ReleasedDocument>& released);

inline documents::PlacedDocument PlacedOf(const PastContent& content) {
  return {content.package, content.index, content.document, content.time_us};
}

// What has become of the documents that rows lead to.
struct Referenced {
  // The chosen versions that did not exist at the recovery point. They came later, or had ended
  // before.
  std::vector<documents::PlacedDocument> documents = {};
  std::vector<documents::PlacedDocument> passed_over = {};  // living ones whose place those take
  // Documents whose newest version stays away, because its row has not arrived.
  std::vector<documents::Trouble> set_back = {};
  // Documents without any version in the log, and numbers that lead to no document. The path of
  // such a number is "attachment/TABLE/NUMBER".
  std::vector<documents::Trouble> dangling = {};
  std::map<std::string, std::vector<StatedFile>> stated_of_dangling = {};  // by path
  // Documents that do not fit their rows. They are restored as they are.
  std::vector<documents::Trouble> differing = {};
  // The packages whose rows lead to a document, by the id of its item.
  std::unordered_map<NameId, std::vector<std::string>> packages = {};

  void NoteIfDiffers(const std::string& package, const std::string& path, Flaw flaw);
};

// What `--as-of last-good-files` has made of the newest files (good_files.h). Paths are encoded.
struct GoodFiles {
  uint64_t last_good = 0;             // 0: it was not asked for
  std::set<std::string> judged = {};  // all that have changed after that record
  std::set<std::string> set_back = {}, left_out = {}, unproven = {};
};

struct DocumentsOfMoment {
  v1::AsOf as_of = {};
  std::shared_ptr<client::NodeStubs> node = {};           // the node that was asked
  std::vector<documents::PlacedDocument> documents = {};  // one version of each file
  Referenced referenced = {};
  std::vector<documents::Trouble> unreadable = {};
  std::vector<ReleasedDocument> released = {};  // no other version takes their place
  std::optional<uint64_t> end_before_cut = {};  // see EndBeforeCut
  GoodFiles good = {};
};

// Returns all versions of these documents, in any order.
using VersionsByItem = std::map<std::string, std::vector<PastVersion>>;
Result<VersionsByItem> VersionsOfFiles(PlanPast* past, const std::set<std::string>& items);
// If the snapshot cuts a transaction, the rows before it count too, and their sizes and hashes
// hold.
Result<client::Needs> NeedsOfRestoredRows(PlanPast* past, const std::vector<std::string>& packages,
                                          const DocumentsOfMoment& found);
// `packages` are whole names; none means all.
Result<DocumentsOfMoment> ListDocumentsOfMoment(PlanPast* past,
                                                const std::vector<std::string>& packages,
                                                const v1::AsOf& as_of, const Transit& transit);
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

}  // namespace kembar::admin
