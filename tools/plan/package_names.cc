// SPDX-License-Identifier: Apache-2.0
#include "tools/plan/package_names.h"

#include <vector>

#include "replicator/base/utf8.h"
#include "replicator/log/record.h"
#include "tools/past/log_reader.h"

namespace kembar::admin {

bool IsNameOrCodeOf(const std::string& package, const std::string& typed) {
  return package == typed || package.ends_with("/" + typed);
}

Result<std::string> CompletePackage(const client::LogHandle& handle, const std::string& name,
                                    const std::set<std::string>& unlisted) {
  if (name == kNoPackage || name.find('/') != std::string::npos) return name;
  ASSIGN_OR_RETURN(const auto log, restore::OpenLog(handle));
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

}  // namespace kembar::admin
