// SPDX-License-Identifier: Apache-2.0
#include "tools/restore/repair/package_history.h"

#include <algorithm>
#include <map>
#include <utility>

#include "replicator/log/record_time.h"
#include "replicator/schema/items.h"
#include "replicator/text/package_choice.h"
#include "tools/common/client/ignored.h"
#include "tools/common/client/reader.h"
#include "tools/restore/plan/package_names.h"

namespace kembar::restore {
namespace {

// Reads neighbouring records with one call.
Status AddIgnoredToHistory(client::NodeStubs* node, const std::string& log,
                           std::vector<uint64_t> indices, std::vector<RecordOfHistory>* history) {
  const auto add = [history](const v1::Record& record) {
    history->push_back({.record = record, .ignored = true});
    return true;
  };
  std::ranges::sort(indices);
  for (auto at = indices.begin(); at != indices.end();) {
    auto request = client::RequestFor<v1::ReadRequest>(log);
    request.set_from(*at);
    request.set_to(*at);
    while (++at != indices.end() && *at == request.to() + 1) request.set_to(*at);
    RETURN_IF_ERROR(client::ReadRecords(node, request, client::Deadline::Never(), add));
  }
  return {};
}

}  // namespace

Result<std::vector<RecordOfHistory>> ReadPackageHistory(const client::LogHandle& handle,
                                                        const std::string& typed,
                                                        const v1::AsOf& as_of) {
  ASSIGN_OR_RETURN(const auto node, handle.Reader());
  std::map<std::string, std::vector<uint64_t>> ignored;  // by package
  std::set<std::string> unlisted;
  const auto note = [&](const v1::Record& record) {
    if (!IsKeyOrItsEnd(record.package(), typed)) return;
    ignored[record.package()].push_back(record.index());
    unlisted.insert(record.package());
  };
  RETURN_IF_ERROR(client::ForEachIgnored(node.get(), handle.log(), as_of, note));
  ASSIGN_OR_RETURN(const std::string package,
                   CompletePackage(handle, typed, {.unlisted = unlisted}));

  auto request = client::RequestFor<v1::PackageHistoryRequest>(handle.log());
  request.set_package(package);
  *request.mutable_as_of() = as_of;
  request.set_whole(true);
  std::vector<RecordOfHistory> history;
  std::set<uint64_t> rewrites;
  const auto add = [&](const v1::PackageHistoryResponse& answer) {
    rewrites.insert(answer.rewrites().begin(), answer.rewrites().end());
    for (const v1::Record& record : answer.records()) history.push_back({.record = record});
    return true;
  };
  Status read = client::ReadStream(node->tender, &v1::Tender::Stub::PackageHistory, request, add);
  for (RecordOfHistory& one : history) one.rewrite = rewrites.contains(one.record.index());
  if (ignored.contains(package) && (read.ok() || read.code() == Code::kNotFound)) {
    read = AddIgnoredToHistory(node.get(), handle.log(), std::move(ignored[package]), &history);
  }
  RETURN_IF_ERROR(read.Prepend(Msg("history of package {}", {package})));
  std::ranges::sort(history, {}, [](const RecordOfHistory& one) { return one.record.index(); });
  return history;
}

Result<std::set<uint64_t>> ReadRewrites(client::NodeStubs* node, const std::string& log,
                                        const std::string& package, const v1::AsOf& as_of) {
  auto request = client::RequestFor<v1::PackageHistoryRequest>(log);
  request.set_package(package);
  *request.mutable_as_of() = as_of;
  request.set_whole(true);
  request.set_only_rewrites(true);
  std::set<uint64_t> rewrites;
  const auto add = [&rewrites](const v1::PackageHistoryResponse& answer) {
    rewrites.insert(answer.rewrites().begin(), answer.rewrites().end());
    return true;
  };
  RETURN_IF_ERROR(
      client::ReadStream(node->tender, &v1::Tender::Stub::PackageHistory, request, add));
  return rewrites;
}

std::vector<ReplacedFile> ReplacedFiles(const std::vector<RecordOfHistory>& history) {
  std::vector<ReplacedFile> replaced;
  std::map<std::string, std::set<Digest>> later;  // the contents of each file
  for (size_t i = history.size(); i-- > 0;) {
    const v1::Record& record = history[i].record;
    if (history[i].ignored || !IsDocument(record.item())) continue;
    const Result<Document> document = DecodeDocument(record.payload());
    if (!document.ok()) continue;  // a deletion
    std::set<Digest>& contents = later[record.item()];
    if (!contents.insert(document->sha256).second || contents.size() == 1) continue;
    replaced.push_back({*document, record.index(), document->ReceivedUs(RecordTime(record))});
  }
  return replaced;
}

}  // namespace kembar::restore
