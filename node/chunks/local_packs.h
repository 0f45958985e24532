// SPDX-License-Identifier: Apache-2.0
// local_packs.h — packs as files on this machine: DIR/LOG/NUMBER.open.pack while a pack is open,
// and DIR/LOG/NUMBER.pack when it is sealed. No file stays open between two calls, so a node with a
// thousand logs needs no more descriptors than a node with one.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "node/chunks/pack_store.h"

namespace kembar {

// Creates the directory if it is missing. Files with other names are left alone.
Result<std::unique_ptr<PackStore>> OpenLocalPacks(const std::string& dir);
// Only reads, so the node may be running. A missing directory has no packs.
Result<std::vector<PackInfo>> ListPackFiles(const std::string& dir);

// "LOG/NUMBER.pack". NUMBER has 16 hexadecimal digits. LOG has "%XX" for each unusual byte.
std::string PackPath(const PackId& pack);
// The reverse. kInvalid: PackPath returns this text for no pack.
Result<PackId> PackOfPath(std::string_view path);

}  // namespace kembar
