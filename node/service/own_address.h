// SPDX-License-Identifier: Apache-2.0
// own_address.h — the address on which a server listens, as its own machine sees it.
//
// Thread-safety: any thread.
#pragma once

#include <string>

#include "replicator/base/status.h"

namespace kembar {

// Whether this machine could listen on the host of this HOST:PORT. `where` has the address, such as
// "kembard.toml". kNotFound: the kernel says that it is not of this machine. With any other error,
// that could not be told.
Status CheckOwnAddress(const std::string& where, const std::string& address);
// That kNotFound.
Status NoAddressOfThisServer(const std::string& where, const std::string& address);
// Where programs of this machine reach a server that listens there. A router may not lead them to
// the address that other sites use. Pure.
std::string LocalAddressOf(const std::string& listen);

}  // namespace kembar
