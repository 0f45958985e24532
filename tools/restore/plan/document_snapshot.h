// SPDX-License-Identifier: Apache-2.0
// document_snapshot.h — lists the documents that belong to a recovery point.
//
// Pure, apart from what the log answers.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "replicator/plan/file_version.h"
#include "tools/common/client/log_handle.h"
#include "tools/common/files/fetch.h"
#include "tools/common/history/captured.h"
#include "tools/common/history/log_reader.h"
#include "tools/common/json/json.h"

namespace kembar::restore {

// A document whose content the sites have agreed to erase.
struct ErasedDocument {
  files::PlacedDocument placed;
  std::string order;
};
// Returns a list of {package, path, order}.
common::Json ErasedDocumentsJson(const std::vector<ErasedDocument>& erased);
// Returns a list of {package, path, why}.
common::Json FileProblemsJson(const std::vector<files::DocumentTrouble>& problems);

inline uint64_t RecordOf(const v1::AsOf& as_of) {
  return as_of.has_index() ? as_of.index() : kNewestRecord;
}

inline files::PlacedDocument PlacedOf(const LoggedContent& content) {
  return {content.package, content.index, content.document, content.time_us};
}

// What has become of the documents that rows lead to.
struct ReferencedDocuments {
  // The chosen versions that did not exist at the recovery point. They came later, or had ended
  // before.
  std::vector<files::PlacedDocument> documents = {};
  std::vector<files::PlacedDocument> passed_over = {};  // living ones whose place those take
  // Documents whose newest version stays away, because its row has not arrived.
  std::vector<files::DocumentTrouble> set_back = {};
  // Documents without any version in the log, and numbers that lead to no document. The path of
  // such a number is "attachment/TABLE/NUMBER".
  std::vector<files::DocumentTrouble> dangling = {};
  std::map<std::string, std::vector<StatedFile>> stated_of_dangling = {};  // by path
  // Documents that do not fit their rows. They are restored as they are.
  std::vector<files::DocumentTrouble> differing = {};
  // The packages whose rows lead to a document, by the id of its item.
  std::unordered_map<NameId, std::vector<std::string>> packages = {};

  void NoteIfDiffers(const std::string& package, const std::string& path, Flaw flaw);
};

// What `--as-of last-good-files` has made of the newest files (good_files.h). Paths are encoded.
struct GoodFiles {
  uint64_t last_good = 0;             // 0: it was not asked for
  // All that have changed after that record. The rules for a time and for suspect contents add
  // their files, because the log's state at the restored record does not describe these either.
  std::set<std::string> judged = {};
  std::set<std::string> set_back = {}, left_out = {}, unproven = {};
};

struct DocumentSnapshot {
  v1::AsOf as_of = {};
  std::shared_ptr<client::NodeStubs> node = {};       // the node that was asked
  std::vector<files::PlacedDocument> documents = {};  // one version of each file
  ReferencedDocuments referenced = {};
  std::vector<files::DocumentTrouble> unreadable = {};
  std::vector<ErasedDocument> erased = {};  // no other version takes their place
  // If `as_of` is inside a transaction: the end of the previous one, whose rows are restored.
  std::optional<uint64_t> end_before_cut = {};
  GoodFiles good = {};
  std::vector<files::DocumentTrouble> trusted = {};  // they have not got their suspect contents
  // They come back in their last whole version, because their newest contents never arrived.
  std::vector<files::DocumentTrouble> outdated = {};
  uint64_t contents_to = kNewestRecord;  // up to this record, all contents have arrived
};

// Returns all versions of these documents, in any order.
using VersionsByItem = std::map<std::string, std::vector<LoggedVersion>>;
// All versions of the documents whose items begin with `prefix`, in any order.
Status ForEachFileVersion(history::LogReader* log, const std::string& prefix,
                          const std::function<void(const LoggedVersion&)>& each);
Result<VersionsByItem> VersionsOfFiles(history::LogReader* history,
                                       const std::set<std::string>& items);
// The same for the files of the office that have changed after the record `after`, up to `as_of`.
Result<VersionsByItem> FilesChangedAfter(history::LogReader* history, uint64_t after,
                                         uint64_t as_of);
// If the snapshot cuts a transaction, the rows before it count too, and their sizes and hashes
// hold.
Result<client::Needs> NeedsOfRestoredRows(history::LogReader* history,
                                          const std::vector<std::string>& packages,
                                          const DocumentSnapshot& found);
// `packages` are whole names; none means all.
Result<DocumentSnapshot> ListDocumentSnapshot(history::LogReader* history,
                                              const std::vector<std::string>& packages,
                                              const v1::AsOf& as_of, const Transit& transit);
// The last step of each list: puts whole versions in the place of those that never arrived, and
// trusted ones in the place of suspect ones (suspects.h). The version in the record `asked_for`
// stays, because a person has named it.
Status TakeSoundVersions(history::LogReader* history, const std::vector<std::string>& packages,
                         DocumentSnapshot* found, uint64_t asked_for = 0);
Msg TrustedMsg(const std::set<std::string>& paths);
// Why a row's file does not come back. `is_too_new`: Transit has excluded its versions.
inline Msg WhyNoVersion(bool is_too_new) {
  return is_too_new ? Msg("it was written after that time") : Msg("the log never had it");
}
// Takes the next record of the log into a list of all packages' documents. False: the record may
// change so much that they must be listed again.
bool RollSnapshotForward(const v1::Record& record, DocumentSnapshot* found);
// Returns the node that listed the documents, then all others with the log: any may have a chunk.
client::Nodes NodesOf(const client::LogHandle& handle, const DocumentSnapshot& found);

}  // namespace kembar::restore
