// SPDX-License-Identifier: Apache-2.0
#include "replicator/content/first_copies.h"

#include <algorithm>
#include <map>
#include <optional>
#include <string_view>

#include "replicator/content/file_finder.h"
#include "replicator/health/reports.h"
#include "replicator/log/items.h"
#include "replicator/schema/items.h"
#include "replicator/schema/writer.h"

namespace kembar {
namespace {

class FirstCopyReader {
 public:
  FirstCopyReader(const Store& store, const std::string& log, uint64_t as_of)
      : store_(store), log_(log), as_of_(as_of) {}

  Result<FirstCopies> Run() {
    ASSIGN_OR_RETURN(retired_, Newest(kRetiredPrefix, ""));
    FirstCopies unfinished;
    ASSIGN_OR_RETURN(unfinished.of_rows, OfRows());
    ASSIGN_OR_RETURN(unfinished.of_files, OfFiles());
    if (unfinished.of_files) {
      ASSIGN_OR_RETURN(unfinished.by_paths, PathsMayAssign(store_, log_, as_of_));
    }
    return unfinished;
  }

 private:
  using Indices = std::map<std::string, uint64_t>;

  // The living items of one kind of sources, by their names without the prefix.
  Result<Indices> Newest(const std::string& prefix, std::string_view sources) const {
    Indices found;
    const ItemRange range{.package = kNoPackage,
                          .item_prefix = prefix + std::string(sources),
                          .as_of = as_of_,
                          .brief = true};
    RETURN_IF_ERROR(store_.VisitItems(log_, range, [&](const ItemVersion& version) {
      if (version.kind != RecordKind::kDelete)
        found[version.item.substr(prefix.size())] = version.index;
      return Visit::kNextItem;
    }));
    return found;
  }

  bool IsRetired(const std::string& source, uint64_t last_sign) const {
    return retired_.contains(source) && retired_.at(source) > last_sign;
  }

  bool AnyIsUnended(const Indices& begun, const Indices& ended) const {
    return std::ranges::any_of(begun, [&](const auto& one) {
      return !ended.contains(one.first) && !IsRetired(one.first, one.second);
    });
  }

  Result<bool> OfRows() const {
    ASSIGN_OR_RETURN(const Indices begun, Newest(kTransactionPartPrefix, kDatabaseSources));
    ASSIGN_OR_RETURN(const Indices ended, Newest(kTransactionPrefix, kDatabaseSources));
    return AnyIsUnended(begun, ended);
  }

  Result<bool> OfFiles() const {
    ASSIGN_OR_RETURN(const Indices reports, Newest(kProgressPrefix, kDocumentsSources));
    for (const auto& [source, index] : reports) {
      if (IsRetired(source, index)) continue;
      ASSIGN_OR_RETURN(const bool copies, ReportsFirstCopy(source, index));
      if (copies) return true;
    }
    // A capture that cannot begin has only its alarm.
    ASSIGN_OR_RETURN(Indices begun, Newest(kTroublePrefix, kDocumentsSources));
    // Its claim comes a moment before both. But `status` does not show a capture that has left
    // nothing else, so a claim must not count beside one that works.
    if (reports.empty()) {
      ASSIGN_OR_RETURN(const Indices items, Newest(kWriterPrefix, kDocumentsSources));
      for (const auto& [name, index] : items) {
        const std::string source = name.substr(0, name.rfind('/'));
        if (kWriterPrefix + name == WriterItemName(source, WriterItem::kClaim))
          begun.emplace(source, index);
      }
    }
    return AnyIsUnended(begun, reports);
  }

  // The newest report that is not damaged decides. An agent of version 0.1.0 does not say it.
  Result<bool> ReportsFirstCopy(const std::string& source, uint64_t index) const {
    while (index > 1) {
      const Result<Record> record = ReadRecord(store_, log_, index);
      if (record.ok()) {
        const std::optional<CaptureReport> report = DecodeCaptureReport(record->payload);
        return report && report->until_us == 0;
      }
      if (record.status().code() != Code::kCorrupt) return record.status();
      ASSIGN_OR_RETURN(index,
                       store_.NewestIndexOf(log_, kNoPackage, kProgressPrefix + source, index - 1));
    }
    return true;
  }

  const Store& store_;
  const std::string& log_;
  const uint64_t as_of_;
  Indices retired_;
};

}  // namespace

Result<FirstCopies> UnfinishedFirstCopies(const Store& store, const std::string& log,
                                          uint64_t as_of) {
  return FirstCopyReader(store, log, as_of).Run();
}

}  // namespace kembar
