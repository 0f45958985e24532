// SPDX-License-Identifier: Apache-2.0
// certificate_files.h — finds the expiry times of the certificate files beside the node's own. Most
// of them are used by no running program: those of drill and archive, of people, and of an agent
// that waits for a takeover.
//
// Thread-safety: any thread, after UseTls.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "node/config/config.h"

namespace kembar {

// As CertificateExpiries::files. It has the page's certificate, each agent-NAME.pem, and each
// person-NAME.pem for which there is a person-NAME.crt. That is the part without the key, which
// `init` leaves on the server. A certificate that is revoked, or of another CA, is left out.
// So is one that cannot be read, and `unread` gets that error.
std::map<std::string, int64_t> CertificateFileExpiries(const NodeConfig& config,
                                                       Status* unread = nullptr);

}  // namespace kembar
