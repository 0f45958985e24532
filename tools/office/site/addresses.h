// SPDX-License-Identifier: Apache-2.0
// addresses.h — checks that the sites can dial each other, and that no file has an old address.
//
// Thread-safety: none.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "kembar/v1/join.pb.h"
#include "node/service/check_result.h"
#include "tools/common/client/log_handle.h"

namespace kembar::office {

// The addresses of nodes in the text of kembarctl.toml, notify.toml or an agent's file. Pure.
std::vector<std::string> NodeAddressesIn(const std::string& text);

// Waits a while for the node of a site that has just joined, and dials it. `own` asks this site's
// node. The error says what fails without that direction, and what to do.
Status DialNewcomer(const client::LogHandle& own, const v1::Site& other);

// What each address has answered to this program. No check of `doctor` waits for one again.
using AnswersByAddress = std::map<std::string, Result<v1::StatusResponse>>;
// Connects `handle`, and returns what that has shown. `failure` gets its error.
AnswersByAddress ConnectAndKeepAnswers(const client::LogHandle& handle, Status* failure);

// The rest is for `doctor` on the server that is set up in `dir`.
//
// Takes the certificate that is saved there, if this program has none yet.
Status UseSavedCertificate(const std::string& dir);
struct AddressFindings {
  std::vector<CheckResult> checks;
  // Where the node has only found that a peer does not answer, these have the real cause. Each
  // takes the place of the node's check with the same name.
  std::vector<CheckResult> instead;
};
// `of_node` has the node's own checks, which have asked its peers.
AddressFindings AddressChecks(const std::string& dir, const std::vector<CheckResult>& of_node,
                              AnswersByAddress answers, client::Millis wait);
// Whether the committee's page could listen on its address.
std::vector<CheckResult> PageAddressChecks(const std::string& dir);

}  // namespace kembar::office
