// SPDX-License-Identifier: Apache-2.0
// new_server.h — a new server takes the place of a lost primary site. The inviting site leads the
// log meanwhile, because only a primary can fill another site.
//
// Thread-safety: none.
#pragma once

#include <map>
#include <string>
#include <utility>

#include "tools/client/log_handle.h"
#include "tools/recover/failover.h"
#include "tools/site/invitation.h"

namespace kembar::admin {

// The failovers of `invite`. `own` asks the node of the inviting site.
class Succession {
 public:
  Succession(client::LogHandle own, Invitation plan)
      : own_(std::move(own)), plan_(std::move(plan)) {}

  // If the invited site is a silent primary, shows the account of a failover, and asks. It changes
  // nothing, and refuses whatever `failover` would refuse.
  Status Agree();
  // Fails over as agreed, with all guards again. Call it when a server has come with the code.
  // Nothing happens if it is the old one. `ask`: a primary that has fallen silent since may be
  // asked about now.
  Status MakeWay(const v1::Candidacy& candidacy, bool ask);
  // Whether MakeWay has made this site the primary one.
  bool failed_over() const { return failed_over_; }

 private:
  struct Needed {
    client::LogHandle handle;
    failover::Request request;
  };
  Result<std::map<std::string, Needed>> FindNeeded() const;  // by log
  Status AgreeTo(const Needed& needed);

  const client::LogHandle own_;
  const Invitation plan_;
  std::map<std::string, Foreseen> agreed_;  // by log
  bool failed_over_ = false;
};

// For a takeover by `site` after the loss of the office: waits while the primary fills that site.
// In any other takeover it returns at once. kTimeout: nothing arrives any more.
Status AwaitFilling(const client::LogHandle& handle, const std::string& site);

}  // namespace kembar::admin
