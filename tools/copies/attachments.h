// SPDX-License-Identifier: Apache-2.0
// attachments.h — the files that a row of `import manual` names. They become documents of the row's
// package (docs/more/manual-procurement.md).
#pragma once

#include <string>
#include <vector>

#include "kembar/v1/log.pb.h"
#include "tools/common/files/tree.h"
#include "tools/copies/import/import.h"

namespace kembar::copies {

// Returns the row's payload with a description of its attachments. Passes their contents to `each`,
// and adds their records to `drafts` (may be null).
Result<std::string> DescribeRow(const import::ImportFile& file, const import::RowDraft& row,
                                const files::ChunkFn& each, std::vector<v1::Draft>* drafts);

// Reads the attachments of all rows and adds their descriptions to the payloads. A row whose
// attachments cannot be read is rejected. The file's hash then covers the attachments.
void DescribeAttachments(import::ImportFile* file);

}  // namespace kembar::copies
