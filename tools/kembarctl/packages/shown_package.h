// SPDX-License-Identifier: Apache-2.0
// shown_package.h — the answer of `package show`: a package's rows, the documents that they lead to
// (docs/reference/mapping.md), and the sites that store these. package_text.cc has its text.
//
// Thread-safety: none; kembarctl runs one command on one thread.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "kembar/v1/tender.pb.h"
#include "replicator/health/evidence/upload_backlog.h"
#include "replicator/text/package_verdict.h"
#include "tools/kembarctl/packages/deletions.h"
#include "tools/kembarctl/packages/removed_documents.h"
#include "tools/kembarctl/packages/replaced_files.h"

namespace kembar::ctl {

// A row or a document. With neither `record` nor `file`, it is a document that never arrived.
struct PackageItem {
  struct Content {
    int64_t time_us = 0;
    uint64_t bytes = 0;
    std::string sha256;  // in hexadecimal
  };
  std::string item;
  uint64_t index = 0, versions = 0;
  v1::RecordKind kind = v1::RECORD_KIND_PUT;
  bool missing = false;
  std::optional<Content> record = {};
  std::optional<Content> file = {};  // what the record describes, for the package's own documents
  std::optional<std::string> payload = {};
  std::optional<std::string> needed_by = {};  // the row, if another package has the document
  std::optional<Flaw> flaw = {};              // set if a row needs it; kNone while it is arriving
  std::optional<std::string> erasure_id = {};
  std::optional<std::vector<std::string>> stored_in = {};  // set for the documents that count
  std::string name = {};  // what the application calls the file; empty: not known

  const std::optional<Content>& content() const { return file ? file : record; }
};

struct PackageAtSite {
  std::string name;
  v1::Package package = {};
  std::vector<std::string> missing = {};  // see client::NotStored
  std::string error = {};                 // why the site gave no answer; empty: it gave one
  std::map<std::string, uint64_t> versions = {};  // the newest record of each item that it has
};

// What the state of the log says about files that it does not have.
struct UploadsState {
  UploadBacklog backlog = {};
  // With either of these, such a file may be in SPSE all the same.
  bool unrecorded = false, stopped = false;
};

struct ShownPackage {
  v1::Package package;
  PackageStanding standing;
  std::vector<PackageItem> items;
  std::vector<NeededDocument> needed;
  std::vector<PackageAtSite> sites;
  std::optional<ShownDeletion> deletion;
  std::optional<restore::EarlierRows> earlier;
  FittingVersions fitting;
  RemovedFiles removed;
  ReplacedVersions replaced;
  UploadsState uploads;

  // What the package's state cannot promise; empty: nothing.
  Msg Caveat() const;
  common::Json Json() const;
  std::string Text() const;
};

// `report` prints this answer, too.
Result<ShownPackage> ShowPackage(Context* context, const std::string& package);

// The state as `package list --state` takes it.
std::string PackageStateText(const v1::Package& package);
common::Json PackageJson(const v1::Package& package);

}  // namespace kembar::ctl
