// SPDX-License-Identifier: Apache-2.0
#include "tools/restore/plan/package_names.h"

#include <vector>

#include "replicator/base/json.h"
#include "replicator/base/utf8.h"
#include "replicator/log/record.h"
#include "tools/common/client/reader.h"
#include "tools/common/history/log_reader.h"
#include "tools/common/json/json.h"

namespace kembar::restore {

bool IsNameOrCodeOf(const std::string& package, const std::string& typed) {
  return package == typed || package.ends_with("/" + typed);
}

Result<std::string> CompletePackage(const client::LogHandle& handle, const std::string& name,
                                    const std::set<std::string>& unlisted) {
  if (name == kNoPackage || name.find('/') != std::string::npos) return name;
  ASSIGN_OR_RETURN(const auto log, history::OpenLog(handle));
  std::vector<std::string> found;
  v1::ListPackagesRequest search;
  search.set_code(ReadableText(name));
  for (const bool deleted : {false, true}) {
    if (!found.empty()) break;
    search.set_with_deleted(deleted);
    ASSIGN_OR_RETURN(const std::vector<v1::Package> packages, log->Packages({}, search));
    for (const v1::Package& package : packages) {
      const std::string& full = package.package();
      if (IsNameOrCodeOf(full, name)) found.push_back(full);
    }
  }
  if (found.empty()) found.assign(unlisted.begin(), unlisted.end());
  if (found.empty()) {
    return Status(Code::kNotFound, Msg("there is no package {}", {name}),
                  Msg("kembarctl package find WORD"));
  }
  if (found.size() > 1) {
    return Status(Code::kInvalid, Msg("there are {} and {}; which one?", {found[0], found[1]}),
                  Msg("give the whole name"));
  }
  return found.front();
}

Result<std::string> FindPackageToShow(const client::LogHandle& handle, const std::string& typed) {
  Result<std::string> named = CompletePackage(handle, typed);
  if (named.status().code() != Code::kNotFound || typed.empty()) return named;
  ASSIGN_OR_RETURN(const client::NodeView* const view,
                   handle.at().empty() ? handle.BestNode() : handle.Site(handle.at()));
  if (!view->status.has_release()) return named;  // a node of version 0.1.0 writes no statement
  auto request = client::RequestFor<v1::StatementRequest>(handle.log());
  request.set_package(ReadableText(typed));
  std::string facts;
  const auto take = [&facts](const v1::StatementResponse& part) {
    facts += part.facts();
    return true;
  };
  const auto node = handle.cluster()->Stubs(view->address);
  const Status asked = client::ReadStream(node->tender, &v1::Tender::Stub::Statement, request, take,
                                          client::Deadline::Never(), client::kMayBeSilent);
  if (asked.code() == Code::kNotFound) return named;
  RETURN_IF_ERROR(asked);
  const common::Json stated = ParseJson<common::Json>(facts, kOwnJson);
  if (!stated.contains("package") || !stated["package"].is_string())
    return Status(Code::kCorrupt, Msg("the statement of {} cannot be read", {view->label()}));
  return stated["package"].get<std::string>();
}

}  // namespace kembar::restore
