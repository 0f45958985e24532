// SPDX-License-Identifier: Apache-2.0
// former_files.h — the earlier versions of a package's documents, for its page and its statement.
//
// Thread-safety: pure functions and values.
#pragma once

#include <string>
#include <vector>

#include "node/http/log_pages.h"
#include "replicator/content/history.h"

namespace kembar {

// It has only what the reader may learn.
struct ShownFormerFile {
  FormerFile file;
  std::string name, received, size, sha256, end;
};

// The one that ended last comes first. `documents` are those that the package has now.
std::vector<ShownFormerFile> ShowFormerFiles(const LogAccess& access, const PageWording& wording,
                                             const PackageHistory& history,
                                             const std::vector<ShownDocument>& documents);
// Says how often a document was replaced; empty: never.
std::string ReplacedSentence(const PageWording& wording, const std::vector<ShownFormerFile>& files);

}  // namespace kembar
