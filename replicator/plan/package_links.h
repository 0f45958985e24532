// SPDX-License-Identifier: Apache-2.0
// package_links.h — which files a package has ever had, and which rows led to them. A node asks
// here for a package's history, and a tool for its removed documents and its changes.
//
// It reads all that was ever reachable from the package, but no payload of a row. proof::FindLinks
// then says what was so at one time. A damaged version that the ReadRules skip has no payload.
//
// Pure. Thread-safety: a const object may be read from many threads.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "replicator/plan/log_history.h"
#include "replicator/proof/links.h"

namespace kembar {

class PackageLinks {
 public:
  // What is read beside the attachments. A tool on a slow link leaves out what it does not need.
  enum class With : uint8_t {
    kNothing,     // enough for NumberedRows
    kContents,    // the package's rows of tables that name files, and the files with payloads
    kAllRecords,  // all versions of the package's items and of its files, without payloads
  };

  static Result<PackageLinks> Read(LogHistory* log, const std::string& package, uint64_t as_of,
                                   With with);

  const proof::Links& links() const { return links_; }
  // By index. These include each record that begins or ends a link.
  const std::map<uint64_t, LoggedVersion>& versions() const { return versions_; }
  const std::map<uint64_t, Attachment>& attachments() const { return attachments_; }
  // The records of a document or an attachment, in all packages.
  const std::set<uint64_t>& RecordsOf(const std::string& item) const;

  // What the application calls the file; empty: not known.
  std::string NameOf(const proof::Link& link) const;
  // The rows that numbers have led to, by item. Each period has the records of one version.
  std::multimap<std::string, proof::Period> NumberedRows() const;

  // A row that no longer leads to a document, and the record since which that is so.
  struct BrokenReference {
    std::string row;
    uint64_t index = 0;
  };
  // Takes a link that has ended.
  std::vector<BrokenReference> BreaksOf(const proof::Link& link) const;

 private:
  // Adds all versions that the query selects, and returns their records.
  Result<std::set<uint64_t>> List(LogHistory* log, HistoryQuery query);
  void FindLinks(const std::string& package);
  NameId HolderAt(uint64_t index) const;
  uint64_t FirstWithout(uint64_t index, const std::function<bool(const Attachment&)>& leads) const;

  std::map<uint64_t, LoggedVersion> versions_;
  std::map<uint64_t, Attachment> attachments_;
  std::map<std::string, std::set<uint64_t>> records_;
  proof::Links links_;
};

}  // namespace kembar
