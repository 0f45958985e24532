// SPDX-License-Identifier: Apache-2.0
// fake_log.h — a log in memory, for tests of code that reads a log.
//
// Thread-safety: none.
#pragma once

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "tools/common/history/log_reader.h"

namespace kembar::history {

class FakeLog : public LogReader {
 public:
  FakeLog() : LogReader(nullptr, "") {}

  // Each function returns the index of the new record: 1, 2, 3…
  uint64_t Put(const std::string& package, const std::string& item, const std::string& payload) {
    return Add(package, item, payload, false);
  }
  uint64_t Delete(const std::string& package, const std::string& item) {
    return Add(package, item, "", true);
  }

  uint64_t last() const { return records_.size(); }

  Status List(const ListQuery& query, const EachVersion& each) override {
    ++lists;
    std::vector<Version> found;
    for (const Version& version : records_) {
      if (version.index > End(query.as_of)) continue;
      if (!query.package.empty() && version.package != query.package) continue;
      const auto selects = [&version](const std::string& name) {
        return name.ends_with('/') ? version.item.starts_with(name) : version.item == name;
      };
      if (!query.names.empty() && std::ranges::none_of(query.names, selects)) continue;
      if (version.item.starts_with(query.item_prefix)) found.push_back(version);
    }
    std::stable_sort(found.begin(), found.end(), [](const Version& a, const Version& b) {
      return std::tie(a.package, a.item, b.index) < std::tie(b.package, b.item, a.index);
    });
    std::string last;
    uint32_t count = 0;
    for (Version& version : found) {
      const std::string name = version.package + "\n" + version.item;
      count = name == last ? count + 1 : 1;
      last = name;
      if (count > query.versions_max || (version.deleted && !query.deleted)) continue;
      if (!query.with_payload && !query.in_log_order && !query.any_order) version.payload.clear();
      ++listed;
      RETURN_IF_ERROR(each(std::move(version)));
    }
    return {};
  }

  Result<client::Needs> NeedsOf(const v1::AsOf&, const std::vector<std::string>&) override {
    return needs;
  }

  client::Needs needs;
  int lists = 0;
  size_t listed = 0;                  // versions
  std::string source = "postgres/a";  // of the next records

 private:
  uint64_t End(const v1::AsOf& as_of) const {
    return as_of.at_case() == v1::AsOf::kIndex ? as_of.index() : records_.size();
  }
  uint64_t Add(const std::string& package, const std::string& item, const std::string& payload,
               bool deleted) {
    const uint64_t index = records_.size() + 1;
    records_.push_back({.package = package,
                        .item = item,
                        .index = index,
                        .time_us = static_cast<int64_t>(index) * 1'000'000,
                        .deleted = deleted,
                        .payload = payload,
                        .sha256 = deleted ? Digest{} : Sha256({payload}),
                        .source = source});
    return index;
  }

  std::vector<Version> records_;
};

}  // namespace kembar::history
