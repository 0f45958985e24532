// SPDX-License-Identifier: Apache-2.0
// gather.h — chooses the records for the proof of one package.
//
// A proof has every version of the package's own items, of the attachments that lead from it to its
// files, and of these files. A frame can only be shown as a whole. So a record that names another
// package is withheld, even if this package needs it. So is a content that has never belonged to
// this package, if another package has ever used its path.
//
// Thread-safety: a pure function over a store, which may be read from any thread.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "replicator/base/status.h"
#include "replicator/log/store.h"

namespace kembar::proof {

struct Gathered {
  std::map<uint64_t, std::string> frames;    // by index
  std::map<uint64_t, std::string> withheld;  // the item of each withheld record, by index
};

// Sees the records up to `as_of`. `with_shared`: withholds nothing. kNotFound: the package has no
// record. kCorrupt: the store has lost one of the records. kFull: they are too many for one file.
Result<Gathered> Gather(const Store& store, const std::string& log, uint64_t as_of,
                        const std::string& package, bool with_shared);

}  // namespace kembar::proof
