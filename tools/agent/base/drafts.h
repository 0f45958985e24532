// SPDX-License-Identifier: Apache-2.0
// drafts.h — builds the records that an agent appends. Pure.
#pragma once

#include <string>

#include "replicator/schema/database_items.h"
#include "replicator/schema/items.h"
#include "tools/common/client/follower.h"
#include "tools/common/mapping/mapping.h"

namespace kembar::agent {

using capture::Marker;
using capture::TableShape;

// Returns a PUT of an item, with the package and the package's details from `placement`.
v1::Draft PutDraft(const std::string& item, std::string payload,
                   const mapping::Placement& placement = {});
v1::Draft DeleteDraft(const std::string& item, const std::string& package = kNoPackage);
// Returns the record that describes a table's shape.
v1::Draft TableDraft(const TableShape& table);
// Returns the record that ends a transaction, or a part of it.
v1::Draft MarkerDraft(const std::string& source, const Marker& marker);

}  // namespace kembar::agent
