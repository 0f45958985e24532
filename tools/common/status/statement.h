// SPDX-License-Identifier: Apache-2.0
// statement.h — asks a node for its statement about an outage or a package.
//
// Thread-safety: any thread.
#pragma once

#include <optional>
#include <string>

#include "tools/common/client/log_handle.h"
#include "tools/common/json/json.h"

namespace kembar::common {

struct NodeStatement {
  std::string text;
  // The same for programs. It is unset if it cannot be read, or lacks the package that was asked
  // for.
  std::optional<Json> facts;
  std::string package;  // the one that the node has found; empty: it is about an outage
};
Result<NodeStatement> ReadStatement(client::NodeStubs* node, const v1::StatementRequest& request);

}  // namespace kembar::common
