// SPDX-License-Identifier: Apache-2.0
// archive_source.h — a log at its nodes, as the source of an archive.
//
// Thread-safety: none.
#pragma once

#include <memory>

#include "tools/common/client/log_handle.h"
#include "tools/copies/archive/source.h"

namespace kembar::copies {

// Reads from the site of handle.at(), or else from `own_site`, so that nothing
// crosses the link twice. Only documents that this node lacks come from other sites. With
// `past_damage`, records that the node cannot read become gaps.
Result<std::unique_ptr<archive::ArchiveSource>> OpenArchiveSource(const client::LogHandle& handle,
                                                                  const std::string& own_site,
                                                                  bool past_damage);

}  // namespace kembar::copies
