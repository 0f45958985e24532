// SPDX-License-Identifier: Apache-2.0
#include "tools/office/move/difference.h"

#include <map>
#include <set>
#include <vector>

#include "replicator/log/record.h"
#include "replicator/schema/percent.h"
#include "tools/common/history/log_reader.h"
#include "tools/common/mapping/path_pattern.h"
#include "tools/office/rebuild/directory_builder.h"
#include "tools/restore/rows/compare.h"

namespace kembar::office {
namespace {

using RowsByItem = std::map<std::string, history::Version>;

v1::AsOf IndexOrNewest(uint64_t index) { return index == 0 ? v1::AsOf() : history::AtIndex(index); }

// The application's rows that are new or have other contents since record `index`.
Result<RowsByItem> RowsWrittenSince(history::LogReader* log, uint64_t index) {
  RowsByItem rows;
  if (index == 0) return rows;
  RETURN_IF_ERROR(log->List({.item_prefix = kRowPrefix}, [&](const history::Version& one) {
    if (one.index > index && !history::IsOwn(ParseItem(one.item).table)) rows[one.item] = one;
    return Status();
  }));
  if (rows.empty()) return rows;
  const history::ListQuery before{.item_prefix = kRowPrefix, .as_of = history::AtIndex(index)};
  RETURN_IF_ERROR(log->List(before, [&rows](const history::Version& one) {
    const auto row = rows.find(one.item);
    if (row != rows.end() && row->second.sha256 == one.sha256) rows.erase(row);
    return Status();
  }));
  return rows;
}

PlaceDifference DifferenceOfReport(const restore::CompareReport& report) {
  PlaceDifference found;
  for (const auto* list : {&report.missing, &report.differing}) {
    for (const restore::PackageFinding& one : *list) found.packages.insert(one.package);
  }
  found.packages.erase(kNoPackage);
  // Without a mapping, nobody knows which tables have tender data.
  const bool has_packages = report.identical > 0 || !found.packages.empty();
  for (const restore::TableFinding& table : report.tables) {
    found.same += table.identical;
    found.changed += table.differing;
    found.missing += table.missing;
    found.added += table.extra;
    // Only tables with rows of a package count as `lost`: SPSE deletes other rows all day.
    if (!has_packages || table.packages.size() > table.packages.count(kNoPackage))
      found.lost += table.missing;
  }
  return found;
}

struct FilesOfFolder {
  std::vector<files::PlacedDocument> missing, changed;
  uint64_t same = 0, added = 0;
};

// A quick check by metadata comes first. A path that is then both `lacking` and `other` exists with
// other metadata, and only its hash tells whether it has changed.
Result<FilesOfFolder> CompareFilesAt(const client::LogHandle& handle,
                                     const files::SourceOptions& folder, uint64_t index) {
  ASSIGN_OR_RETURN(const auto node, handle.Reader());
  ASSIGN_OR_RETURN(const auto excluded, mapping::Exclusion::Parse(folder.exclude));
  ASSIGN_OR_RETURN(const files::Tree tree, files::Tree::Open(folder.dir));
  restore::FilesCopy logged;
  history::LogReader reader(node, handle.log());
  ASSIGN_OR_RETURN(logged.found.documents, files::ListDocuments(&reader, IndexOrNewest(index),
                                                                {.source = folder.Source()}));
  std::erase_if(logged.found.documents, [&excluded](const files::PlacedDocument& one) {
    return files::IsOwnFile(one.document.path) || excluded.Covers(one.document.path);
  });
  ASSIGN_OR_RETURN(const DirectoryState state, InspectDirectory(logged, {}, folder.dir));
  std::set<std::string> others(state.other.begin(), state.other.end());
  FilesOfFolder files{.same = state.equal};
  const client::ProgressFn progress = handle.audience()->Progress(Msg("Comparison, in files"));
  uint64_t done = 0;
  for (const files::PlacedDocument* const placed : state.lacking) {
    progress(++done, state.lacking.size());
    if (others.erase(placed->document.path) == 0) {
      files.missing.push_back(*placed);
      continue;
    }
    Document read;
    RETURN_IF_ERROR(files::ReadContent(tree, placed->document.path, nullptr, &read));
    if (read.sha256 == placed->document.sha256) {
      ++files.same;
    } else {
      files.changed.push_back(*placed);
    }
  }
  std::erase_if(others, [&excluded](const std::string& path) { return excluded.Covers(path); });
  files.added = others.size();
  return files;
}

const std::string& PackageByNeeds(const client::Needs& needs, const std::string& item,
                                  const std::string& logged) {
  const std::vector<std::string>& packages = needs.PackagesOf(item);
  return logged != kNoPackage || packages.empty() ? logged : packages.front();
}

}  // namespace

// `later` starts with all that the log has got after `index`. The comparison removes the rows that
// this database has too, and the rest is what a move would displace.
Result<ComparedPlace> CompareNamedDatabase(const client::LogHandle& handle,
                                           const std::string& source, uint64_t index,
                                           postgres::Connection* connection) {
  ASSIGN_OR_RETURN(const auto log, history::OpenLog(handle));
  const Result<history::CapturedDatabase> captured =
      history::ReadCaptured(log.get(), IndexOrNewest(index), source);
  if (captured.status().code() == Code::kNotFound) return ComparedPlace();  // no initial sync yet
  RETURN_IF_ERROR(captured.status());
  ASSIGN_OR_RETURN(const restore::Migration migration,
                   restore::ReadMigration(log.get(), *captured));
  ASSIGN_OR_RETURN(RowsByItem later, RowsWrittenSince(log.get(), index));
  const auto forget_if_equal = [&later](const restore::OtherRow& one) {
    const auto row = later.find(one.item);
    if (row != later.end() && row->second.sha256 == Sha256({one.payload})) later.erase(row);
  };
  RETURN_IF_ERROR(connection->BeginReading());
  ASSIGN_OR_RETURN(const restore::CompareReport report,
                   restore::CompareDatabase(connection, log.get(), *captured, migration, {},
                                            handle.audience()->Progress(Msg("Comparison, in rows")),
                                            forget_if_equal));
  ComparedPlace compared{DifferenceOfReport(report)};
  if (later.empty()) return compared;
  ASSIGN_OR_RETURN(const client::Needs needs, log->NeedsOf({}, {}));
  for (const auto& [item, row] : later) {
    compared.displaced.Add(PackageByNeeds(needs, item, row.package), /*is_file=*/false,
                           item.substr(sizeof kRowPrefix - 1));
  }
  return compared;
}

// Two comparisons: that with `index` gives the difference, and that with the newest record gives
// the later files that a move would displace.
Result<ComparedPlace> CompareNamedFolder(const client::LogHandle& handle,
                                         const files::SourceOptions& folder, uint64_t index) {
  ASSIGN_OR_RETURN(const FilesOfFolder then, CompareFilesAt(handle, folder, index));
  ComparedPlace compared{{.same = then.same,
                          .changed = then.changed.size(),
                          .missing = then.missing.size(),
                          .added = then.added,
                          .lost = then.missing.size() + then.changed.size()}};
  if (index == 0 && compared.difference.lost == 0) return compared;
  ASSIGN_OR_RETURN(const auto log, history::OpenLog(handle));
  ASSIGN_OR_RETURN(const client::Needs needs, log->NeedsOf({}, {}));
  const auto package_of = [&needs](const files::PlacedDocument& one) -> std::string {
    return PackageByNeeds(needs, DocumentItem(EncodePath(one.document.path)), one.package);
  };
  for (const auto* list : {&then.missing, &then.changed}) {
    for (const auto& one : *list) compared.difference.packages.insert(package_of(one));
  }
  compared.difference.packages.erase(kNoPackage);
  if (index == 0) return compared;
  ASSIGN_OR_RETURN(const FilesOfFolder now, CompareFilesAt(handle, folder, 0));
  for (const auto* list : {&now.missing, &now.changed}) {
    for (const files::PlacedDocument& one : *list) {
      if (one.index > index)
        compared.displaced.Add(package_of(one), /*is_file=*/true,
                               common::JsonPath(one.document.path));
    }
  }
  return compared;
}

}  // namespace kembar::office
