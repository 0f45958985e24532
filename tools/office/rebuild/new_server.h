// SPDX-License-Identifier: Apache-2.0
// new_server.h — a new server takes the place of a lost primary site. The inviting site is the
// primary meanwhile, because only a primary replicates to others.
//
// Thread-safety: none.
#pragma once

#include <map>
#include <string>
#include <utility>
#include <vector>

#include "tools/common/client/log_handle.h"
#include "tools/common/settings/takeover_options.h"
#include "tools/office/rebuild/agenda.h"
#include "tools/office/site/invitation.h"
#include "tools/office/switching/failover.h"

namespace kembar::office {

// The failovers of `invite`. `own` asks the node of the inviting site.
class ServerReplacement {
 public:
  // `yes`: all is agreed in advance. Without that and without a terminal, it only says which
  // failover is needed. Such a script may type that itself, so nothing is refused or read.
  ServerReplacement(client::LogHandle own, Invitation plan, bool yes)
      : own_(std::move(own)), plan_(std::move(plan)), yes_(yes) {}

  // If the invited site is a silent primary, shows the account of a failover, and asks. It changes
  // nothing, and refuses whatever `failover` would refuse.
  Status Agree();
  // Fails over as agreed, with all guards again. Call it when a server has come with the code.
  // Nothing happens if it is the old one.
  Status FailOverForNewServer(const v1::Site& newcomer, const v1::Candidacy& candidacy);
  // Whether FailOverForNewServer has made this site the primary one.
  bool failed_over() const { return failed_over_; }
  // What somebody must type, because FailOverForNewServer could ask nobody. Empty: nothing.
  const Msg& left_to_do() const { return left_to_do_; }

 private:
  struct Needed {
    client::LogHandle handle;
    failover::Request request;
  };
  Result<std::map<std::string, Needed>> FindNeeded() const;  // by log
  Status AgreeTo(const Needed& needed);
  bool IsUnattended() const { return !yes_ && !own_.audience()->CanAsk(); }

  const client::LogHandle own_;
  const Invitation plan_;
  const bool yes_;
  Msg left_to_do_;
  std::map<std::string, FailoverPreview> agreed_;  // by log
  bool failed_over_ = false;
};

// For a takeover by `site` whose plan has neither a database nor a directory. kPrecondition: the
// log has no other data either, as on a new server that has joined the wrong node of a hub.
Status CheckLogHasHeldData(const client::LogHandle& handle, const std::string& site,
                           const std::string& config_dir);

// The site that has the contents which the site of the takeover still lacks. Empty: it lacks none,
// or no site that stays has them. A dry run counts on the office only when SPSE's agent is lost.
std::string FindHolder(const client::LogHandle& handle, const common::TakeoverOptions& options,
                       bool lacks_files);
// Notes those contents at the disk that the node shares with the files, if there is one.
void CountContentsToCome(const client::LogHandle& handle, const common::TakeoverOptions& options,
                         std::vector<DiskFacts>* disks);

enum class CatchUpGoal : uint8_t { kRecords, kMembership, kAll };
// For a takeover by `site` after the loss of the office: waits while the primary fills that site.
// In any other takeover it returns at once. True: files are still to come. kTimeout: nothing
// arrives any more, and no loss is accepted.
Result<bool> AwaitSiteCatchUp(const client::LogHandle& handle, const std::string& site,
                              CatchUpGoal enough, bool accept_loss);

}  // namespace kembar::office
