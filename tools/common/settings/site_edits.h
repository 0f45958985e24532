// SPDX-License-Identifier: Apache-2.0
// site_edits.h — changes the text of a site's files when another site joins. People may have edited
// these files, so all other lines and comments stay as they are. Each change may be repeated.
//
// Pure.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "replicator/base/status.h"

namespace kembar::common {

// kembard.toml with this [[peer]]. One of that name gets the new address and institution.
std::string WithPeer(const std::string& text, const std::string& name, const std::string& address,
                     const std::string& institution);
// Adds `value` to the list `key`. A list that is absent or has "*" already stands for everything.
std::string WithListValue(std::string text, std::string_view key, const std::string& value);
// notify.toml, which watches this log too. The `logs` of its receivers stay as they are.
std::string WithWatchedLog(const std::string& text, const std::string& log);
// kembard.toml with this log, or "*", in `mirror.hub_for`.
std::string WithHubFor(const std::string& text, const std::string& log);
// agent.toml with this `dsn` in [postgres], or this `dir` in [documents]. A comment behind the
// value stays. kInvalid: the key is not written as one line of its section.
Result<std::string> WithSourcePlace(const std::string& text, bool is_database,
                                    const std::string& place);
// Replaces an address wherever it stands in quotes or between commas.
std::string WithAddress(std::string text, const std::string& from, const std::string& to);

// The entries of access.toml that let another institution share a log. Without `administer`, its
// people cannot change the primary or the sites of the log here.
std::string AccessEntries(const std::string& institution, const std::string& log, bool administer);
// The entry for the certificate of this site that runs without a person.
std::string OwnDrillEntry(const std::string& institution);
// access.toml with these entries above the one for everybody. If it names the institution's node
// for this log already, its rights were decided by a person, and stay.
std::string WithAccess(const std::string& text, const std::string& institution,
                       const std::string& log, bool administer);
// The same for a site that may be a hub. Its people get the rights of a hub's people, until
// WithAccess is called for it.
std::string WithAccessForNow(const std::string& text, const std::string& institution,
                             const std::string& log);
// access.toml without the [[caller]] sections of this institution, and the comments on them.
std::string WithoutAccess(const std::string& text, const std::string& institution);
// Whether access.toml has taken this institution in as a hub, and nobody has let it administer
// since.
bool HasEntryOfHub(const std::string& text, const std::string& institution);

// The certificates in `pem` that are CAs of this institution, each as PEM.
std::vector<std::string> CaCertificatesOf(const std::string& pem, const std::string& institution);
// Adds those of `more` that `pem` lacks. Whatever else `more` holds is left out.
std::string WithCaCertificates(std::string pem, const std::string& more,
                               const std::string& institution);

}  // namespace kembar::common
