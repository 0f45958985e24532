// SPDX-License-Identifier: Apache-2.0
// fake_log_history.h — a log in memory, from which a plan can be made. Record n has the second n.
//
// Thread-safety: none.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "tests/unit/common/history/fake_log.h"
#include "tools/restore/plan/document_snapshot.h"

namespace kembar::restore {

class FakeLogHistory : public history::FakeLog {
 public:
  // The file has the time of its record, unless it was written at an earlier second.
  uint64_t Write(const std::string& path, uint64_t size, int64_t second = 0) {
    Document file{.path = path, .size = size, .sha256 = Sha256({std::to_string(size)})};
    if (size > 0) file.chunks = {file.sha256};
    file.ctime_ns = (second != 0 ? second : static_cast<int64_t>(last() + 1)) * 1'000'000'000;
    return Put("paket/1", DocumentItem(path), EncodeDocument(file));
  }

  Status Versions(const HistoryQuery& query, const Each& each) override {
    if (query.prefix == damaged) return {Code::kCorrupt, Msg::Plain("damage")};
    if (query.referring) {
      LoggedVersion row{.documents = named_earlier};
      for (const auto& need : needs.documents) row.documents.push_back(need.first);
      each(row);
      return {};
    }
    bool more = true;
    return List({query.package, query.prefix, history::AtIndex(query.as_of), query.VersionsMax(),
                 true, false, true},
                [&](const history::Version& one) {
                  more = more && each({one.package, one.item, one.index, one.time_us, one.deleted,
                                       one.payload});
                  return Status();
                });
  }
  Status Records(uint64_t after, uint64_t to, const Each& each) override {
    std::map<uint64_t, LoggedVersion> all;
    RETURN_IF_ERROR(Versions({"", "", to, true}, [&all](const LoggedVersion& one) {
      return all.emplace(one.index, one).second;
    }));
    for (auto at = all.upper_bound(after); at != all.end() && each(at->second);) ++at;
    return {};
  }

  // It has nothing of these.
  Result<std::vector<NeededDocument>> Documents(const std::string&, uint64_t) override {
    return std::vector<NeededDocument>();
  }
  Result<uint64_t> IndexAt(int64_t, uint64_t last) override { return last; }
  Status ReadAsSent(uint64_t, uint64_t, const client::Each<v1::Record>&) override { return {}; }

  std::vector<std::string> named_earlier;  // the documents that only earlier rows have named
  std::string damaged = "nothing";         // the prefix of items that cannot be listed
};

}  // namespace kembar::restore
