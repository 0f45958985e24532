// SPDX-License-Identifier: Apache-2.0
#include "tools/recover/package_names.h"

#include <algorithm>

#include "tools/read/log_reader.h"

namespace kembar::admin {

Result<std::vector<v1::Package>> DeletedPackages(const client::LogHandle& handle,
                                                 const v1::AsOf& as_of) {
  ASSIGN_OR_RETURN(const auto node, handle.Reader());
  auto request = client::RequestFor<v1::ListPackagesRequest>(handle.log());
  *request.mutable_as_of() = as_of;
  request.set_with_deleted(true);
  std::vector<v1::Package> deleted;
  const auto take = [&deleted](const v1::ListPackagesResponse& answer) {
    std::ranges::copy_if(answer.packages(), std::back_inserter(deleted), [](const auto& package) {
      return package.items() == 0 && package.documents() == 0;
    });
    return true;
  };
  RETURN_IF_ERROR(client::ReadStream(node->tender, &v1::Tender::Stub::ListPackages, request, take));
  return deleted;
}

Result<std::string> CompletePackage(const client::LogHandle& handle, const std::string& name) {
  if (name == kNoPackage || name.find('/') != std::string::npos) return name;
  ASSIGN_OR_RETURN(const auto log, restore::OpenLog(handle));
  ASSIGN_OR_RETURN(const std::vector<v1::Package> packages, log->Packages({}));
  std::vector<std::string> found;
  const auto look_in = [&](const std::vector<v1::Package>& list) {
    for (const v1::Package& package : list) {
      const std::string& full = package.package();
      if (full == name || full.ends_with("/" + name)) found.push_back(full);
    }
  };
  look_in(packages);
  if (found.empty()) {
    ASSIGN_OR_RETURN(const std::vector<v1::Package> deleted, DeletedPackages(handle, {}));
    look_in(deleted);
  }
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
