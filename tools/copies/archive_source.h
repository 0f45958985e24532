// SPDX-License-Identifier: Apache-2.0
// archive_source.h — a log at its nodes, as the source of an archive.
//
// Thread-safety: none.
#pragma once

#include <memory>

#include "tools/archive/source.h"
#include "tools/kembarctl/context.h"

namespace kembar::ctl {

// Reads from the node that --at names, or else from the node of this server, so that nothing
// crosses the line twice. Only documents that this node lacks come from other sites. With
// `past_damage`, records that the node cannot read become gaps. The context must outlive the
// result.
Result<std::unique_ptr<archive::Source>> OpenArchiveSource(Context* context, bool past_damage);

}  // namespace kembar::ctl
