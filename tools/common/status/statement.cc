// SPDX-License-Identifier: Apache-2.0
#include "tools/common/status/statement.h"

#include <utility>

#include "replicator/base/json.h"

namespace kembar::common {

Result<NodeStatement> ReadStatement(client::NodeStubs* node, const v1::StatementRequest& request) {
  NodeStatement statement;
  std::string encoded;
  const auto take = [&](const v1::StatementResponse& part) {
    statement.text += part.text();
    encoded += part.facts();
    return true;
  };
  RETURN_IF_ERROR(client::ReadStream(node->tender, &v1::Tender::Stub::Statement, request, take,
                                     client::Deadline::Never(), client::kMayBeSilent));
  Json facts = ParseJson<Json>(encoded, kOwnJson);
  const bool named = facts.contains("package") && facts["package"].is_string();
  if (named) statement.package = facts["package"].get<std::string>();
  if (facts.is_object() && (named || request.package().empty())) statement.facts = std::move(facts);
  return statement;
}

}  // namespace kembar::common
