// SPDX-License-Identifier: Apache-2.0
// needed_files_history.h — the files that the rows of one package have ever named, and the rows
// that led to them. It walks like client::FindNeeds, but over all versions. The periods come from
// proof::FindLinks, as those on the package's page do. It reads no payload of a row.
//
// Thread-safety: a const object may be read from many threads.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "replicator/proof/links.h"
#include "tools/restore/plan/item_versions.h"

namespace kembar::changes {

class NeededFilesHistory {
 public:
  static Result<NeededFilesHistory> Read(history::LogReader* log, const std::string& package,
                                         const v1::AsOf& as_of);

  const proof::Links& links() const { return links_; }
  // Takes a record that begins or ends a link.
  int64_t TimeOf(uint64_t index) const { return times_.at(index); }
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
  struct LoggedAttachment : Attachment {
    std::string item;
    NameId holder = 0;
  };
  struct Source {
    history::LogReader* log;
    const std::string& package;
    const v1::AsOf& as_of;
  };

  Status List(const Source& source, const std::string& package,
              const std::set<std::string>& prefixes);
  Status ReadAttachments(const Source& source);
  void FindLinks(const std::string& package);
  uint64_t FirstWithout(uint64_t index, const std::function<bool(const Attachment&)>& leads) const;

  std::map<std::string, restore::ItemVersions> items_;
  std::map<uint64_t, LoggedAttachment> attachments_;  // by index, as `times_`
  std::map<uint64_t, int64_t> times_;
  proof::Links links_;
};

}  // namespace kembar::changes
