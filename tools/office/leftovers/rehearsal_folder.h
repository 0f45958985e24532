// SPDX-License-Identifier: Apache-2.0
// rehearsal_folder.h — lends the folder of uploads to a rehearsal, and gives it back.
//
// The "fixed" directories cannot be moved: the folder, its mounts, and those between the two.
// Each fixed directory is emptied, and then gets a mark with the rehearsal's token. While it has
// that mark and its inode, all in it has come during the rehearsal. The mark goes before the
// earlier entries return. So GiveFolderBack may be called after a kill at any point, also of
// itself.
//
// Thread-safety: none.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "replicator/schema/document.h"
#include "tools/office/leftovers/rehearsal_state.h"

namespace kembar::office {

// Whether one of the directories is the other, or lies in it. An empty name meets nothing.
bool DirectoriesOverlap(const std::string& one, const std::string& other);

// Makes or empties `state->dir`. `save` writes the state.
Status BorrowFolder(RehearsalState* state, const std::function<Status()>& save);
// Whether the folder is still lent to this rehearsal.
bool IsFolderBorrowed(const RehearsalState& state);

// Deletes the files that are still equal to `restored`, sets all else aside, and puts the earlier
// entries back. `used`: an agent uses the folder now, so nothing is changed. `notes` gets what
// people must know. The stored state must not say `marked` any more.
Status GiveFolderBack(const RehearsalState& state, const std::vector<Document>& restored, bool used,
                      std::vector<Msg>* notes);

}  // namespace kembar::office
