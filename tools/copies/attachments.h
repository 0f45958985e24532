// SPDX-License-Identifier: Apache-2.0
// attachments.h — the files that a row of `import manual` names. They become documents of the row's
// package (docs/manual-procurement.md). DescribeAttachments (commands.h) reads those of a whole
// file.
#pragma once

#include <string>
#include <vector>

#include "kembar/v1/log.pb.h"
#include "tools/documents/tree.h"
#include "tools/import/import.h"

namespace kembar::ctl {

// Returns the row's payload with a description of its attachments. Passes their contents to `each`,
// and adds their records to `drafts` (may be null).
Result<std::string> DescribeRow(const import::ImportFile& file, const import::RowDraft& row,
                                const documents::ChunkFn& each, std::vector<v1::Draft>* drafts);

}  // namespace kembar::ctl
