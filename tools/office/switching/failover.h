// SPDX-License-Identifier: Apache-2.0
// failover.h — carries out what the Proposer (replicator/failover) asks for: it calls the nodes,
// and asks the operator.
//
// Thread-safety: none.
#pragma once

#include <string>
#include <vector>

#include "replicator/failover/plan.h"
#include "replicator/health/diagnosis/situation.h"
#include "tools/common/client/log_handle.h"
#include "tools/common/target/handover.h"

namespace kembar::office {

struct FailoverOutcome {
  uint64_t epoch = 0, from_index = 0;
  bool lossless = false;
  std::string assurance;      // what the operator has vouched for; empty: nothing
  int64_t safe_until_us = 0;  // of the new primary site, when the operator was asked
  double seconds = 0;         // since he has confirmed
  std::vector<common::AwaitedSource> not_waited_for;
};
// Opens the handle for a command that will make `to` the primary site, and does not wait for the
// sites `without`: they are asked meanwhile, until the switch. Only the functions below, or
// Cluster::AwaitLostSites, prove that they are silent.
Status OpenWithout(const client::LogHandle& handle, const std::string& to,
                   std::vector<std::string> without);
// Tells what is known, asks, and changes the primary. The handle is open.
Result<FailoverOutcome> FailOver(const client::LogHandle& handle, failover::Request request);

// For the steps of a log whose primary site has lost data. It changes nothing. The handle is open.
SituationFacts::Failover AskFailoverPlanner(const client::LogHandle& handle);

// What a failover shows before its question.
struct FailoverPreview {
  std::vector<Msg> lines = {};
  std::vector<Msg> doubts = {};                         // why data may be lost
  bool lacks_records = false, lacks_documents = false;  // the new primary cannot give some back
};
// These two are for work that asks the operator itself.
// Changes nothing. Returns what is known, or the error with which the failover would be refused.
Result<FailoverPreview> PreviewFailover(const client::LogHandle& handle, failover::Request request);
// Waits for no agent, and asks only if another loss than the one that was shown would be accepted.
Status FailOverAsAgreed(const client::LogHandle& handle, const failover::Request& request,
                        const FailoverPreview& shown);

// Approves that a colleague destroys data of the log at `node`. With `ask`, it only checks whether
// somebody has approved. With `remove`, the act is to remove the log; otherwise to accept a loss.
Status Approve(const client::LogHandle& handle, const std::string& node, bool ask, bool remove);

// Gives the primary's log to the site `name`, whose log has stopped. Its own records from the first
// difference on go to quarantine. It does not ask. It returns when the primary accepts records
// again, unless a further site has diverged.
Result<v1::OrderResponse> RepairSite(const client::LogHandle& handle, const std::string& name,
                                     const std::string& reason);

// Lists the packages of the records from..to at this node, the latest first. After an error, the
// last line says why packages may be missing, because the operator decides by what he sees.
std::vector<Msg> PackagesOf(client::NodeStubs* node, const std::string& log, uint64_t from,
                            uint64_t to);

}  // namespace kembar::office
