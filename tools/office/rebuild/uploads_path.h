// SPDX-License-Identifier: Apache-2.0
// uploads_path.h — chooses the folder into which a takeover restores the uploads.
//
// The office's path comes from the log, so it is untrusted. It is used only if this server confirms
// it: by --dir, or by an empty folder that belongs to the owner of the files.
//
// Thread-safety: none.
#pragma once

#include <string>
#include <vector>

#include "tools/office/rebuild/preflight.h"

namespace kembar::office {

// Sets `dir`, `office_dir` and `office_path`. It only reads.
DirectoryFacts ChooseDirectory(const TakeoverSetting& setting, const restore::FilesCopy& files);

// Whether all these files are hidden, such as the .gitkeep or .htaccess of a new install.
bool AreAllHidden(const std::vector<std::string>& paths);
// Whether two paths name one folder, also through a link or a mount.
bool IsSameFolder(const std::string& one, const std::string& other);

}  // namespace kembar::office
