// SPDX-License-Identifier: Apache-2.0
#include "tools/restore/plan/package_names.h"

#include <vector>

#include "replicator/base/json.h"
#include "replicator/base/utf8.h"
#include "replicator/log/record.h"
#include "replicator/text/package_choice.h"
#include "tools/common/client/package_labels.h"
#include "tools/common/client/reader.h"
#include "tools/common/history/log_reader.h"
#include "tools/common/json/json.h"

namespace kembar::restore {
namespace {

Result<ChosenPackage> ChooseAmongListed(const client::LogHandle& handle,
                                        v1::ListPackagesRequest search, const std::string& typed) {
  ASSIGN_OR_RETURN(const auto log, history::OpenLog(handle));
  search.set_with_deleted(true);
  ASSIGN_OR_RETURN(const std::vector<v1::Package> packages, log->Packages({}, search));
  std::vector<PackageCandidate> candidates;
  candidates.reserve(packages.size());
  for (const v1::Package& one : packages) {
    candidates.push_back({.label = client::LabelOf(one),
                          .codes = {one.codes().begin(), one.codes().end()},
                          .former_codes = {one.former_codes().begin(), one.former_codes().end()},
                          .gone = one.items() + one.documents() == 0,
                          .regrouped = one.regrouped()});
  }
  return ChoosePackage(candidates, typed);
}

// Asks for a package's statement (the Statement call), because only that lookup knows the keys of
// all rows, and the tender codes on a node before 0.9.0.
// Empty: it has not found the package in the way that is asked for.
Result<std::string> PackageOfStatement(const client::LogHandle& handle, const std::string& typed,
                                       bool by_any_row) {
  ASSIGN_OR_RETURN(const client::NodeView* const view,
                   handle.at().empty() ? handle.BestNode() : handle.Site(handle.at()));
  auto request = client::RequestFor<v1::StatementRequest>(handle.log());
  request.set_package(typed);
  std::string facts;
  const auto take = [&facts](const v1::StatementResponse& part) {
    facts += part.facts();
    return true;
  };
  const auto node = handle.cluster()->Stubs(view->address);
  const Status asked = client::ReadStream(node->tender, &v1::Tender::Stub::Statement, request, take,
                                          client::Deadline::Never(), client::kMayBeSilent);
  if (asked.code() == Code::kNotFound) return std::string();
  RETURN_IF_ERROR(asked);
  common::Json stated = ParseJson<common::Json>(facts, kOwnJson);
  if (!stated.contains("package") || !stated["package"].is_string())
    return Status(Code::kCorrupt, Msg("the statement of {} cannot be read", {view->label()}));
  const bool fits = by_any_row || stated["code"] == common::Json(typed);
  return fits ? stated["package"].get<std::string>() : std::string();
}

}  // namespace

Result<std::string> CompletePackage(const client::LogHandle& handle, const std::string& typed,
                                    const PackageLookup& lookup) {
  if (typed == kNoPackage) return typed;
  const std::string text = ReadableText(typed);
  const bool may_be_whole = typed.find('/') != std::string::npos;
  if (may_be_whole) {
    // This is quick even while the node has no summaries. If it fails, the command will say why.
    v1::ListPackagesRequest by_key;
    by_key.add_names(text);
    const Result<ChosenPackage> whole = ChooseAmongListed(handle, by_key, text);
    if (whole.ok() ? whole->package == text : whole.status().code() != Code::kNotFound)
      return typed;
  }
  v1::ListPackagesRequest search;
  search.set_code(text);
  search.set_with_codes(true);
  const Result<ChosenPackage> chosen = ChooseAmongListed(handle, search, text);
  if (chosen.ok() && !chosen->note.empty()) handle.audience()->Note(chosen->note);
  if (chosen.ok()) return chosen->package;
  if (chosen.status().code() != Code::kNotFound || typed.empty()) return chosen.status();
  if (may_be_whole) return typed;
  if (!lookup.unlisted.empty()) {
    std::vector<PackageCandidate> unlisted;
    for (const std::string& package : lookup.unlisted) unlisted.push_back({{package}});
    ASSIGN_OR_RETURN(const ChosenPackage one, ChoosePackage(unlisted, typed));
    return one.package;
  }
  ASSIGN_OR_RETURN(const std::string stated, PackageOfStatement(handle, text, lookup.by_any_row));
  if (stated.empty()) return chosen.status();
  return stated;
}

Result<std::string> PackageOrTyped(const client::LogHandle& handle, const std::string& typed) {
  if (typed.empty()) return typed;
  Result<std::string> package = CompletePackage(handle, typed);
  if (package.status().code() == Code::kNotFound) return typed;
  return package;
}

}  // namespace kembar::restore
