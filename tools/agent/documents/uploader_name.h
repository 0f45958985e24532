// SPDX-License-Identifier: Apache-2.0
// uploader_name.h — the name under which a capture asks for chunks (tools/common/client/claims.h).
//
// The name stays after a restart, so that the new process can give up what the old one has sent.
// But two agents may read one directory at the same time, and must not give up each other's chunks.
// So only the first one gets the lasting name, and each other one gets a random name.
//
// Thread-safety: none.
#pragma once

#include <string>

#include "node/service/fd.h"

namespace kembar::documents {

struct UploaderName {
  std::string name = {};
  Fd lock = Fd();  // nobody else on this machine gets the name while it is open
};

// `capture` names the source and its directory.
UploaderName TakeUploaderName(const std::string& capture);

}  // namespace kembar::documents
