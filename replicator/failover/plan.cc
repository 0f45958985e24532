// SPDX-License-Identifier: Apache-2.0
#include "replicator/failover/plan.h"

#include <algorithm>

#include "replicator/base/join.h"
#include "replicator/log/epoch_history.h"

namespace kembar::failover {
namespace {

// A version whose contents never arrived counts as not yet recorded. Other missing contents are no
// doubt if a site that has promised holds them: it stays, and the candidate fetches them. Records
// beyond the commit index need no check: their contents were sent before them, or else they are
// such versions.
void JudgeDocuments(const NodeFact& candidate, const std::vector<NodeFact>& promises,
                    Completeness* result) {
  const DocumentsHeld& held = candidate.documents;
  const auto all_checked = [](const NodeFact& node) {
    return node.documents.checked_to >= node.commit_index;
  };
  const bool lacks = std::ranges::none_of(promises, [&](const NodeFact& node) {
    return node.documents.missing <= node.documents.never_arrived &&
           (node.name == candidate.name || node.documents.checked_to >= candidate.commit_index);
  });
  if (!lacks && all_checked(candidate)) return;
  Msg doubt;
  if (lacks) {
    doubt = Msg("{} {document is|documents are} missing at {}", {held.missing, candidate.name});
    if (!held.packages.empty()) doubt += Msg(", of {}", {Join(held.packages, ", ")});
  } else {
    result->checking = true;
    doubt = Msg("site {} has checked its documents only up to record {} of {}",
                {candidate.name, held.checked_to, candidate.commit_index});
  }
  result->doubts.push_back(std::move(doubt));
}

// Damage that another node can still repair is a doubt too, because nothing proves that it can.
void JudgeDamage(const NodeFact& candidate, Completeness* result) {
  const DocumentsHeld& held = candidate.documents;
  if (held.damaged_records > 0) {
    Msg doubt = Msg("the disk of {} has damaged {} {record|records}",
                    {candidate.name, held.damaged_records});
    if (!held.damaged_packages.empty())
      doubt += Msg(", of {}", {Join(held.damaged_packages, ", ")});
    result->doubts.push_back(std::move(doubt));
  }
  if (!held.damaged_files.empty()) {
    result->doubts.push_back(
        Msg("the disk of {} has damaged files: {}", {candidate.name, held.damaged_files}));
  }
}

// A node that has lost its end cannot vouch for anything. The others must be enough without it.
void JudgeEnds(const std::vector<NodeFact>& promises, Completeness* result) {
  const NodeFact* const best = MostAdvanced(promises);
  if (best == nullptr) return;
  const ControlState& control = best->held.control;
  std::vector<std::string> lost;
  size_t sound = 0;
  for (const NodeFact& node : promises) {
    const Member* const member = control.config.Find(node.name);
    if (node.end_lost) {
      lost.push_back(node.name);
    } else if (control.config.HasMember(node.name) && member->directory == node.held.directory) {
      if (node.name == control.primary) return;  // it holds all that it has acknowledged
      ++sound;
    }
  }
  // Quorum intersection: in max-protection, each acknowledged record is at the primary and at
  // RequiredMirrors others. If the sound members cannot all lie outside that set, one has it.
  const bool waits = control.config.mode == Mode::kMaxProtection;
  if (waits && sound + control.config.RequiredMirrors() >= control.config.members.size()) return;
  for (const std::string& name : lost) {
    result->doubts.push_back(Msg(
        "the write-ahead log of {} was missing or damaged, so it may have lost its newest records",
        {name}));
  }
}

bool Answers(const NodeFact* node) { return node != nullptr && node->reachable; }

Status Refuse(const Msg& why, const Msg& hint) { return Status(Code::kInvalid, why, hint); }

// The host of "HOST:PORT" or "[HOST]:PORT".
std::string HostOfNode(const NodeFact* node) {
  if (node == nullptr || node->address.empty()) return "ADDRESS";
  const std::string host = node->address.substr(0, node->address.rfind(':'));
  return host.starts_with('[') ? host.substr(1, host.size() - 2) : host;
}

// A node that refuses the operator is alive. Nobody may depose it, or leave it out, as if it were
// lost.
Status CheckAllowed(const std::vector<NodeFact>& nodes, const Request& request) {
  for (const NodeFact& node : nodes) {
    const bool concerned =
        node.is_primary || node.name == request.to || request.without.contains(node.name);
    if (node.refusal.empty() || !concerned) continue;
    return Status(
        Code::kDenied,
        Msg("site {} responds, but refuses you: {}", {node.name, Msg::Finished(node.refusal)}),
        Msg("let the people of {} type the command, or ask them for the right in their access.toml",
            {node.name}));
  }
  return Status::Ok();
}

Status CheckCandidate(const std::vector<NodeFact>& nodes, const Request& request,
                      const Config& latest) {
  const NodeFact* candidate = FindNode(nodes, request.to);
  if (latest.Find(request.to) == nullptr) {
    return Refuse(Msg("site {} does not belong to this log", {request.to}),
                  Msg("see the names in kembarctl status"));
  }
  if (!Answers(candidate)) {
    return Refuse(Msg("site {} is not responding, so it cannot become primary", {request.to}),
                  Msg("give its address with --node, or fail over to a site that responds"));
  }
  if (candidate->held.durable_index == 0) {
    return Refuse(Msg("site {} holds nothing of this log", {request.to}),
                  Msg("fail over to a site that holds the log"));
  }
  return Status::Ok();
}

Status CheckWithout(const std::vector<NodeFact>& nodes, const Request& request,
                    const Config& latest) {
  for (const std::string& name : request.without) {
    if (latest.Find(name) == nullptr) {
      return Refuse(Msg("site {} (--without) does not belong to this log", {name}),
                    Msg("see the names in kembarctl status"));
    }
    if (name == request.to) {
      return Refuse(Msg("site {} cannot be both --to and --without", {name}),
                    Msg("name another --to"));
    }
  }
  return CheckLost(nodes, request, 0);
}

// The new primary must be able to acknowledge with the mirrors that answer.
Status CheckQuorum(const std::vector<NodeFact>& nodes, const Request& request, const Config& next) {
  uint32_t answering = 0;
  std::string silent;
  std::string flags;
  for (const Member& member : next.members) {
    if (Answers(FindNode(nodes, member.name))) {
      if (member.name != request.to) ++answering;
      continue;
    }
    silent += " " + member.name;
    flags += " --without " + member.name;
  }
  const uint32_t required = next.RequiredMirrors();
  if (answering >= required) return Status::Ok();
  return Refuse(
      Msg("site {} could not acknowledge anything: it needs {} mirror(s) and {} answer (silent:{})",
          {request.to, required, answering, silent}),
      Msg("if those sites are lost, add{}", {flags}));
}

// Nodes may have promised a higher epoch: in a failover that was cut off, or to this primary before
// it got an old copy of its disk. They refuse it until it begins a new epoch.
bool IsRefused(const NodeFact& primary, const std::vector<NodeFact>& nodes) {
  return std::any_of(nodes.begin(), nodes.end(), [&](const NodeFact& node) {
    return node.promised_epoch > primary.epoch ||
           (node.promised_epoch == primary.epoch && node.promised_to != primary.name);
  });
}

// A switchover needs a primary that answers and a candidate that can follow it.
Status CheckSwitchover(const std::vector<NodeFact>& nodes, const Request& request,
                       const Plan& plan) {
  if (!request.switchover || plan.drains) return Status::Ok();
  if (plan.candidate_stopped) {
    return Refuse(plan.outlook.doubts.front(),
                  Msg("kembarctl repair --node {}, or, if the log of this site is the right one, "
                      "kembarctl {} --to {} --accept-loss",
                      {request.to, request.command, request.to}));
  }
  if (Answers(FindNode(nodes, plan.old_primary))) {
    return Status(Code::kUnavailable,
                  Msg("site {} responds, but does not work as the primary", {plan.old_primary}),
                  Msg("if it has lost its data: kembarctl failover --to {}", {request.to}));
  }
  return Status(Code::kUnavailable, Msg("primary {} is not responding", {plan.old_primary}),
                Msg("if its site is lost: kembarctl {} --to {} --without {}",
                    {request.command, request.to, plan.old_primary}));
}

std::vector<std::string> WithoutContact(const std::vector<NodeFact>& nodes) {
  std::vector<std::string> names;
  for (const NodeFact& node : nodes) {
    if (node.held.durable_index != 0 && node.contact_ms_ago < 0) names.push_back(node.name);
  }
  return names;
}

std::string SecondsAgo(int64_t ms) { return std::to_string(ms / 1000) + " s ago"; }

// Logs keep this text, and AccountMisses reads them there.
constexpr char kSilentInAccount[] = "does not answer";
constexpr char kEmptyInAccount[] = "answers, but holds nothing of this log";

std::string NodeLine(const NodeFact& node) {
  std::string line = node.name + " (" + node.address + "): ";
  if (!node.refusal.empty()) return line + "refuses you: " + node.refusal;
  if (!node.reachable) return line + kSilentInAccount;
  if (node.held.durable_index == 0) return line + kEmptyInAccount;
  line += node.is_primary ? "primary" : "mirror";
  line += ", epoch " + EpochText(node.epoch) + ", durable " +
          std::to_string(node.held.durable_index) + ", committed " +
          std::to_string(node.commit_index);
  if (!node.is_primary) {
    line += node.contact_ms_ago < 0
                ? ", no contact with a primary since it started"
                : ", last contact with its primary " + SecondsAgo(node.contact_ms_ago);
    if (node.in_sync_ms_ago >= 0) line += ", last in sync " + SecondsAgo(node.in_sync_ms_ago);
  }
  if (node.documents.missing > 0) {
    line += "; " + std::to_string(node.documents.missing) + " document(s) are missing";
  }
  if (node.documents.damaged_records > 0) {
    line += "; " + std::to_string(node.documents.damaged_records) + " record(s) are damaged";
  }
  if (node.end_lost) line += "; its disk has lost its newest writes";
  if (!node.held.alarm.empty()) line += "; STOPPED: " + node.held.alarm;
  return line;
}

std::string LossLine(const NodeFact& candidate) {
  const std::string line = "what may be lost: what was acknowledged after record " +
                           std::to_string(candidate.held.durable_index);
  if (candidate.in_sync_ms_ago < 0) return line + "; since when is not known";
  return line + ", in the last " + std::to_string(candidate.in_sync_ms_ago / 1000 + 1) + " s";
}

void AddConsequences(const Request& request, const Plan& plan, std::vector<std::string>* lines) {
  if (plan.drains) {
    lines->push_back("primary " + plan.old_primary +
                     " answers: it stops taking records first, and " + request.to +
                     " catches up with it");
  }
  std::string names;
  for (const Member& member : plan.config.left_out) names += " " + member.name;
  if (!names.empty()) lines->push_back("left out from now on (may rejoin):" + names);
  if (plan.config.members.size() == 1) {
    lines->push_back(request.to + " will be ALONE (solo): one copy only until a mirror is back");
  }
}

}  // namespace

const NodeFact* MostAdvanced(const std::vector<NodeFact>& nodes) {
  std::vector<Witness> witnesses;
  for (const NodeFact& node : nodes) {
    if (node.reachable) witnesses.push_back(node.held);
  }
  const Witness* best = kembar::MostAdvanced(witnesses);
  return best == nullptr ? nullptr : FindNode(nodes, best->name);
}

Completeness JudgeCompleteness(const std::string& candidate,
                               const std::vector<NodeFact>& promises) {
  std::vector<Witness> witnesses(promises.size());
  std::transform(promises.begin(), promises.end(), witnesses.begin(),
                 [](const NodeFact& node) { return node.held; });
  Completeness result{Enough(witnesses, candidate, /*own=*/false)};
  JudgeEnds(promises, &result);
  const NodeFact* const self = FindNode(promises, candidate);
  if (self != nullptr) JudgeDamage(*self, &result);
  result.records_proven = result.doubts.empty();
  if (self != nullptr) JudgeDocuments(*self, promises, &result);
  return result;
}

uint64_t FirstFreeEpoch(const std::vector<NodeFact>& nodes, const std::string& candidate) {
  uint64_t highest = 0;
  for (const NodeFact& node : nodes) {
    if (!node.reachable) continue;
    highest = std::max({highest, node.promised_epoch, node.held.seen_epoch, node.epoch});
  }
  const NodeFact* node = FindNode(nodes, candidate);
  return MakeEpoch(EpochNumber(highest) + 1, node == nullptr ? 0 : node->held.directory);
}

Status CheckLost(const std::vector<NodeFact>& nodes, const Request& request, int64_t since_ms) {
  for (const std::string& name : request.without) {
    const NodeFact* const lost = FindNode(nodes, name);
    const Msg way_out =
        Msg("If an attacker has that server, cut it off at each other site, and wait half a "
            "minute: ip route add blackhole {}",
            {HostOfNode(lost)});
    if (Answers(lost) || (lost != nullptr && !lost->refusal.empty())) {
      const std::string command = request.command == "failover" ? "switchover" : request.command;
      // Only a working primary can hand over.
      const Msg instead = lost->is_primary ? Msg("use kembarctl {} --to {}, or drop --without {}",
                                                 {command, request.to, name})
                                           : Msg("drop --without {}", {name});
      return Refuse(Msg("site {} responds, so it must not be left out", {name}),
                    instead + ". " + way_out);
    }
    for (const NodeFact& node : nodes) {
      const auto heard = node.linked_ms_ago.find(name);
      if (heard == node.linked_ms_ago.end() || heard->second >= since_ms) continue;
      return Refuse(
          Msg("site {} still hears site {}, so that one must not be left out", {node.name, name}),
          Msg("it is not lost; find out why this machine cannot reach it") + ". " + way_out);
    }
  }
  return {};
}

bool MayHearLost(const std::vector<NodeFact>& nodes, const Request& request) {
  return std::ranges::any_of(nodes, [&request](const NodeFact& node) {
    return std::ranges::any_of(request.without, [&node](const std::string& name) {
      return node.linked_ms_ago.contains(name);
    });
  });
}

Config NextConfig(const Config& latest, const Request& request) {
  Config next = latest;
  next.members.clear();
  next.left_out.clear();
  for (const Member& node : latest.Nodes()) {
    const bool kept = latest.HasMember(node.name) && !request.without.contains(node.name);
    (kept || node.name == request.to ? next.members : next.left_out).push_back(node);
  }
  return next;
}

std::string AssuranceOf(const Request& request, const Completeness& proof) {
  const auto named = [&](const std::string& name) { return request.without.contains(name); };
  // The operator's word can remove only one doubt: that about silent nodes which he has named.
  if (proof.silent.empty() || proof.doubts.size() != 1) return "";
  if (!std::ranges::all_of(proof.silent, named)) return "";
  return Join(proof.silent, " and ") + " did not go on without " + request.to +
         ", and will not before they have met";
}

std::string DiskAssuranceOf(const Plan& plan) {
  if (plan.unconfirmed.empty()) return "";
  return "the disk of " + Join(plan.unconfirmed, " and of ") + " is not an old copy or a snapshot";
}

// The membership and the old primary are those that the most advanced node knows, because the
// candidate may have missed a change. The outlook assumes that each node of the log that answers
// will promise. The proposer judges again when it has the real promises.
Result<Plan> MakePlan(const std::vector<NodeFact>& nodes, const Request& request) {
  RETURN_IF_ERROR(CheckAllowed(nodes, request));
  const NodeFact* latest = MostAdvanced(nodes);
  if (latest == nullptr) {
    return Refuse(Msg("no site that responds holds this log"), Msg("check --node and --log"));
  }
  const Config& config = latest->held.control.config;
  RETURN_IF_ERROR(CheckCandidate(nodes, request, config));
  RETURN_IF_ERROR(CheckWithout(nodes, request, config));
  Plan plan;
  plan.config = NextConfig(config, request);
  RETURN_IF_ERROR(CheckQuorum(nodes, request, plan.config));

  plan.old_primary = latest->held.control.primary;
  plan.old_epoch = latest->held.history.LastEpoch();
  plan.epoch = FirstFreeEpoch(nodes, request.to);
  std::vector<NodeFact> expected;
  for (const NodeFact& node : nodes) {
    if (!node.reachable || config.Find(node.name) == nullptr) continue;
    expected.push_back(node);
    if (node.name != request.to) plan.to_fence.push_back(node.name);
  }
  const NodeFact* old_primary = FindNode(nodes, plan.old_primary);
  plan.old_primary_answers = Answers(old_primary) && old_primary->is_primary;
  if (!Answers(old_primary)) plan.unconfirmed = WithoutContact(expected);
  plan.candidate_stopped = !FindNode(nodes, request.to)->held.alarm.empty();
  // A failover to the working primary makes sense only to leave nodes out, to accept a loss, or to
  // outbid a promise for which the others refuse it.
  const bool stays = plan.old_primary == request.to;
  if (plan.old_primary_answers && stays && request.without.empty() && !request.accept_loss &&
      !IsRefused(*old_primary, nodes)) {
    return Refuse(Msg("site {} is the primary already", {request.to}),
                  Msg("nothing has to be done"));
  }
  plan.drains = plan.old_primary_answers && !stays && !plan.candidate_stopped;
  plan.outlook = JudgeCompleteness(request.to, expected);
  // A guest (a node that copies the log but has no vote yet) cannot take over from a working
  // primary, unless this is a failover that accepts a loss.
  if (plan.drains && plan.outlook.guest && (request.switchover || !request.accept_loss)) {
    return Refuse(Msg("site {} copies the log, but does not count yet", {request.to}),
                  IsRefused(*old_primary, nodes)
                      ? Msg("first end the unfinished failover: kembarctl {} --to {}",
                            {request.command, plan.old_primary})
                      : Msg("wait until kembarctl status shows that it is in sync"));
  }
  RETURN_IF_ERROR(CheckSwitchover(nodes, request, plan));
  return plan;
}

Result<std::pair<std::string, Plan>> PlanWithoutPrimary(const std::vector<NodeFact>& nodes) {
  const NodeFact* const best = MostAdvanced(nodes);
  const Request request{.to = best == nullptr ? "" : best->name};
  ASSIGN_OR_RETURN(Plan plan, MakePlan(nodes, request));
  return std::pair(request.to, std::move(plan));
}

std::vector<std::string> AccountLines(const std::vector<NodeFact>& nodes, const Request& request,
                                      const Plan& plan) {
  std::vector<std::string> lines(nodes.size());
  std::transform(nodes.begin(), nodes.end(), lines.begin(), NodeLine);
  lines.push_back("primary so far: " + plan.old_primary + ", epoch " + EpochText(plan.old_epoch) +
                  ", mode " + std::string(ModeName(plan.config.mode)));
  const NodeFact& candidate = *FindNode(nodes, request.to);
  const std::string held =
      "site " + request.to + " holds records 1 to " + std::to_string(candidate.held.durable_index);
  if (plan.outlook.proven()) {
    const std::string disk_assurance = DiskAssuranceOf(plan);
    lines.push_back((disk_assurance.empty() ? "complete: " : "complete ON YOUR WORD: ") + held +
                    ", which is everything that was acknowledged" +
                    (disk_assurance.empty() ? "" : ", if it is true that"));
    if (!disk_assurance.empty()) lines.push_back("  " + disk_assurance + ",");
    if (!plan.old_primary_answers && plan.old_primary != request.to) {
      lines.push_back("  provided that nobody has let " + plan.old_primary + " go on without " +
                      request.to + " since they last met (failover --without)");
    }
  } else if (const std::string assurance = AssuranceOf(request, plan.outlook); !assurance.empty()) {
    lines.push_back("complete ON YOUR WORD: " + held +
                    ", which is everything that was acknowledged, if it is true that");
    lines.push_back("  " + assurance + ",");
    lines.push_back("  and that the disk of " + request.to + " is not an old copy or a snapshot");
  } else {
    lines.push_back("NOT provably complete: " + held + ", and");
    for (const Msg& doubt : plan.outlook.doubts) lines.push_back("  - " + doubt.English());
    if (!plan.outlook.records_proven) lines.push_back(LossLine(candidate));
  }
  AddConsequences(request, plan, &lines);
  return lines;
}

bool AccountMisses(const std::string& known, const std::string& node) {
  const size_t begin = ("\n" + known).find("\n" + node + " (");
  if (begin == known.npos) return false;
  const std::string line = known.substr(begin, known.find('\n', begin) - begin);
  return line.ends_with(std::string("): ") + kSilentInAccount) || line.ends_with(kEmptyInAccount);
}

}  // namespace kembar::failover
