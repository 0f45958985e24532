// SPDX-License-Identifier: Apache-2.0
// plan.h — decides from the nodes' status, before anything is changed, whether a failover can be
// carried out and how, and writes the summary (account) that the operator reads before saying yes.
//
// Pure functions; no I/O, no clock.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "replicator/base/status.h"
#include "replicator/core/enough.h"
#include "replicator/log/control.h"

namespace kembar::failover {

// The contents of documents, as far as a node knows whether it holds them.
struct DocumentsHeld {
  uint64_t checked_to = 0;            // the node has checked the documents up to this record
  uint64_t missing = 0;               // documents that are not whole at the node
  std::vector<std::string> packages;  // some of the packages that these documents belong to
  // What its disk has damaged, and is not repaired yet.
  uint64_t damaged_records = 0;
  std::vector<std::string> damaged_packages = {};  // some of the packages of all its damage
  std::string damaged_files = {};
  uint64_t never_arrived =
      0;  // of `missing`: they lie after its recovery point, and no site that it hears has them
};

// What one node reports about the log, in its status or in its promise. If it does not answer, only
// `name` and `address` are valid. If it refuses the operator, `is_primary` is valid too.
struct NodeFact {
  std::string name;
  std::string address;
  bool reachable = false;
  std::string refusal = {};  // why it answers but refuses to show its log to this operator
  bool is_primary = false;
  uint64_t epoch = 0;  // the epoch that it leads or follows
  uint64_t last_index = 0;
  uint64_t commit_index = 0;
  uint64_t promised_epoch = 0;
  std::string promised_to;
  int64_t contact_ms_ago = -1;  // the time since it heard the primary; -1: not since it started
  int64_t in_sync_ms_ago = -1;  // the time since it last held everything that the primary held
  Witness held;
  DocumentsHeld documents;
  bool end_lost =
      false;  // its disk has lost synced writes, and no peer has confirmed its log since
  // For each node of the log that it is linked to, the time since it heard that node.
  std::map<std::string, int64_t> linked_ms_ago = {};
};

// Whether the candidate provably holds every acknowledged record, and its documents. The claim
// "lost: none" rests on this.
//
// The nodes cannot know whether an operator has let a silent node continue without the others
// (`failover --without`). The account says so.
struct Completeness : QuorumJudgement {
  bool records_proven = false;  // the doubts, if there are any, concern documents only
  bool checking = false;  // the candidate still checks its documents: ask again a little later
  bool proven() const { return doubts.empty(); }
};

// `promises` are the facts of the nodes that have promised, the candidate's among them.
Completeness JudgeCompleteness(const std::string& candidate, const std::vector<NodeFact>& promises);

using kembar::FindNode;
// Of the nodes that answer, the one that holds the most; null when none holds the log.
const NodeFact* MostAdvanced(const std::vector<NodeFact>& nodes);

// What the operator asks for.
struct Request {
  std::string to;  // the node that becomes primary
  // Lost nodes, which are left out from now on. The operator assures that they have not gone
  // on without the others, and will not.
  std::set<std::string> without = {};
  bool accept_loss = false;  // go on although acknowledged records may be missing
  bool emergency = false;    // accept a loss although no second person agrees
  bool switchover = false;   // only if the present primary answers, so that nothing is lost
  // The one that the operator has typed, for the hints that tell him to type it again.
  std::string command = "failover";
  std::string reason = {};  // `reason` and `actor` are recorded in the log
  std::string actor = {};
};

struct Plan {
  std::string old_primary;
  uint64_t old_epoch = 0;             // the old primary's epoch, as far as the answering nodes know
  uint64_t epoch = 0;                 // the first epoch to propose
  std::vector<std::string> to_fence;  // the nodes that answer, without the candidate
  Config config;                      // the membership to promote the candidate with
  Completeness outlook;               // what the promises will show if nothing changes meanwhile
  bool old_primary_answers = false;   // the old primary answers, and still calls itself primary
  // Mirrors that have heard no primary since they started, while the old primary does not answer.
  // Nobody but the operator can know that their disks are no old copies.
  std::vector<std::string> unconfirmed;
  bool candidate_stopped = false;  // an alarm has stopped the log at the candidate
  // The old primary stops taking records first, and the candidate catches up with it.
  bool drains = false;
};

// kInvalid or kUnavailable, with a hint, when the request cannot or must not be carried out. Loss
// that the operator has not accepted is not an error here: see Plan::outlook.
Result<Plan> MakePlan(const std::vector<NodeFact>& nodes, const Request& request);

// For a log whose primary answers, but has lost records: the plan that makes the node with the most
// records primary. The first member is that node.
Result<std::pair<std::string, Plan>> PlanWithoutPrimary(const std::vector<NodeFact>& nodes);

// Refuses if a node of `request.without` answers, or if a node that answers has heard it within
// `since_ms`, which is at most the time since the command began.
Status CheckLost(const std::vector<NodeFact>& nodes, const Request& request, int64_t since_ms);
// Whether a node that answers is linked to one of `request.without`, and so may yet hear it.
bool MayHearLost(const std::vector<NodeFact>& nodes, const Request& request);

// `latest` without the nodes of `request.without`, and with `request.to`.
Config NextConfig(const Config& latest, const Request& request);

// The first epoch that a tool may propose for the candidate: above every epoch that a node which
// answers has promised, seen or holds records of.
uint64_t FirstFreeEpoch(const std::vector<NodeFact>& nodes, const std::string& candidate);

// The assurance that the operator gives with `--without`, because the nodes cannot prove it. Empty
// if none is needed, or if there are doubts that an assurance cannot remove.
std::string AssuranceOf(const Request& request, const Completeness& proof);

// The same about the disks of Plan::unconfirmed. It is not recorded as an assurance of the new
// epoch, because no node can have gone on without the others if it is false.
std::string DiskAssuranceOf(const Plan& plan);

// The account: a line for each node, then what is proven and what is in doubt.
std::vector<std::string> AccountLines(const std::vector<NodeFact>& nodes, const Request& request,
                                      const Plan& plan);
// Whether an account, as ControlState::known keeps it, says that this node was silent or empty.
bool AccountMisses(const std::string& known, const std::string& node);

}  // namespace kembar::failover
