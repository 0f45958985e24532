// SPDX-License-Identifier: Apache-2.0
#include "tools/common/client/package_labels.h"

#include <set>

#include "replicator/base/utf8.h"

namespace kembar::client {

PackageLabel LabelOf(const v1::Package& package) {
  return {.package = package.package(),
          .code = package.codes().empty() ? "" : package.codes(package.codes_size() - 1),
          .title = package.title(),
          .unit = package.unit(),
          .deadline_us = package.deadline_us(),
          .value = package.value()};
}

Result<PackageLabels> ReadLabels(const NodeStubs& node, const std::string& log,
                                 const std::vector<std::string>& packages,
                                 const Deadline& deadline) {
  PackageLabels labels;
  std::set<std::string> wanted;
  for (const std::string& package : packages) wanted.insert(ReadableText(package));
  if (wanted.empty()) return labels;
  auto request = RequestFor<v1::ListPackagesRequest>(log);
  request.set_with_deleted(true);
  request.set_with_codes(true);
  constexpr size_t kLabelsByNameMax = 1'000;  // for more, it is faster to list all
  if (wanted.size() <= kLabelsByNameMax) request.mutable_names()->Add(wanted.begin(), wanted.end());
  const auto take = [&](const v1::ListPackagesResponse& answer) {
    for (const v1::Package& one : answer.packages()) {
      if (wanted.contains(one.package())) labels[one.package()] = LabelOf(one);
    }
    return true;
  };
  RETURN_IF_ERROR(
      ReadStream(node.tender, &v1::Tender::Stub::ListPackages, request, take, deadline));
  return labels;
}

PackageLabels LabelsOrKeys(const LogHandle& handle, const std::vector<std::string>& packages,
                           Millis wait) {
  if (packages.empty() || !handle.Open().ok()) return {};
  // LogHandle::BestNode would wait for a node that is making its index.
  const NodeView* best = nullptr;
  for (const NodeView& view : handle.cluster()->nodes()) {
    const v1::LogStatus* const status = view.reachable ? view.Log(handle.log()) : nullptr;
    if (status == nullptr || (!handle.at().empty() && view.name != handle.at())) continue;
    if (best == nullptr || status->commit_index() > best->Log(handle.log())->commit_index())
      best = &view;
  }
  if (best == nullptr) return {};
  Result<PackageLabels> labels = ReadLabels(*handle.cluster()->Stubs(best->address), handle.log(),
                                            packages, Deadline::After(wait));
  return labels.ok() ? std::move(*labels) : PackageLabels();
}

PackageLabel LabelOrKey(const LogHandle& handle, const std::string& package) {
  return LabelIn(LabelsOrKeys(handle, {package}), package);
}

}  // namespace kembar::client
