// SPDX-License-Identifier: Apache-2.0
// certificate_files.h — finds the expiry times of the certificate files beside the node's own. Most
// of them are used by no running program: those of drill and archive, of people, and of an agent
// that waits for a takeover.
//
// Thread-safety: any thread, after UseTls.
#pragma once

#include "node/config/config.h"
#include "replicator/health/alarms/renewal.h"

namespace kembar {

// Only the page's certificate. The page's own check reports a file that cannot be read.
CertificateExpiries ExpiryOfPage(const PageConfig& page);

// All but the CAs: the page's certificate, each agent-NAME.pem, and each person-NAME.pem for which
// there is a person-NAME.crt. That is the part without the key, which kembar-certificates leaves on
// the server. A certificate that is revoked, temporary, or of another CA, is left out.
// So is one that cannot be read, and `unread` gets that error.
CertificateExpiries CertificateFileExpiries(const NodeConfig& config, Status* unread = nullptr);

}  // namespace kembar
