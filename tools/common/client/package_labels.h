// SPDX-License-Identifier: Apache-2.0
// package_labels.h — asks a node for the tender codes, titles and work units of packages.
//
// A node before 0.9.0 tells no codes and no deadlines, so its labels have only the rest.
//
// Thread-safety: as that of the arguments.
#pragma once

#include <string>
#include <vector>

#include "replicator/text/package_label.h"
#include "tools/common/client/log_handle.h"

namespace kembar::client {

// `package` comes from a request with `with_codes`.
PackageLabel LabelOf(const v1::Package& package);

// One call, for any number of packages; deleted ones have labels too.
Result<PackageLabels> ReadLabels(const NodeStubs& node, const std::string& log,
                                 const std::vector<std::string>& packages,
                                 const Deadline& deadline);

// The same for a text that must be printed in any case. If the node from which `handle` reads
// refuses, or does not answer within `wait`, there are no labels, and LabelIn gives bare keys.
inline constexpr Millis kWaitForLabels{5'000};
PackageLabels LabelsOrKeys(const LogHandle& handle, const std::vector<std::string>& packages,
                           Millis wait = kWaitForLabels);
// The same for one package.
PackageLabel LabelOrKey(const LogHandle& handle, const std::string& package);

}  // namespace kembar::client
