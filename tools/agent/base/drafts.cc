// SPDX-License-Identifier: Apache-2.0
#include "tools/agent/base/drafts.h"

#include <utility>

namespace kembar::agent {

v1::Draft PutDraft(const std::string& item, std::string payload,
                   const mapping::Placement& placement) {
  v1::Draft draft =
      client::MakeDraft(v1::RECORD_KIND_PUT, placement.package, item, std::move(payload));
  // Protobuf would allocate memory even for an empty text.
  if (!placement.title.empty()) draft.set_title(placement.title);
  if (!placement.value.empty()) draft.set_value(placement.value);
  if (!placement.unit.empty()) draft.set_unit(placement.unit);
  draft.mutable_documents()->Assign(placement.documents.begin(), placement.documents.end());
  return draft;
}

v1::Draft DeleteDraft(const std::string& item, const std::string& package) {
  return client::MakeDraft(v1::RECORD_KIND_DELETE, package, item, {});
}

v1::Draft TableDraft(const TableShape& table) {
  return PutDraft(TableItem(table.name), capture::EncodeTable(table));
}

v1::Draft MarkerDraft(const std::string& source, const Marker& marker) {
  return PutDraft(TransactionItem(source, marker.last), capture::EncodeMarker(marker));
}

}  // namespace kembar::agent
