// SPDX-License-Identifier: Apache-2.0
// cmd_invite.cc — `invite`: a living site shows a code for `init --join`, and takes in the server
// that comes with it. This file also has `init --join` on a server that is set up already.
#include <absl/strings/str_join.h>

#include <algorithm>
#include <set>

#include "node/service/config_file.h"
#include "node/service/host.h"
#include "node/service/listener.h"
#include "replicator/base/config_text.h"
#include "tools/common/settings/site_edits.h"
#include "tools/kembarctl/setup/setup.h"
#include "tools/office/rebuild/new_server.h"
#include "tools/office/site/addresses.h"
#include "tools/office/site/disk_advice.h"
#include "tools/office/site/invitation.h"
#include "tools/office/site/join.h"
#include "tools/office/site/leftover_access.h"
#include "tools/office/site/running_site.h"
#include "tools/office/site/shared_trust.h"
#include "tools/office/site/site_identity.h"
#include "tools/office/site/this_server.h"
#include "tools/office/takeover/leave.h"

namespace kembar::ctl {
namespace {

using office::Admission, office::Invitation, office::ReloadNode;

constexpr uint16_t kInvitePortsTried = 20;

struct InviteOptions : office::InviteRequest {
  std::string code, allowed;
  std::string dir = common::kConfigDir;
  uint64_t port = 0;
  office::MailReceivers mail;
};

// The node has its own port, so the invitation takes the next free one.
Result<uint16_t> InvitePort(const HostPort& node, uint64_t chosen) {
  if (chosen != 0) return static_cast<uint16_t>(chosen);
  Status last;
  for (uint16_t step = 1; step <= kInvitePortsTried; ++step) {
    const auto port = static_cast<uint16_t>(node.port + step);
    last = ListeningSocket::Open(JoinHostPort(node.host, port)).status();
    if (last.ok()) return port;
  }
  return last.WithHint(Msg("choose a port with --port"));
}

// Each institution decides by itself whom it trusts.
void ShowOtherSitesToInvite(const std::vector<std::string>& sites, const std::string& newcomer) {
  for (const std::string& site : sites) {
    Note(Msg("{} must trust {}, too. Until then it raises an alarm. Ask its staff to type:",
             {SiteName(site), SiteName(newcomer)}));
    Note(Msg("  sudo kembarctl invite {}", {newcomer}));
  }
}

void ReportKnownName(const client::LogHandle& own, const v1::StatusResponse& here,
                     const office::SiteFiles& site, const Invitation& plan) {
  if (!site.peers.contains(plan.name) && office::LogsOfSite(here, plan.name).empty()) return;
  if (plan.replaces) return office::NameHandedPackages(own, here, plan.name);
  Note(
      Msg("Warning: this site knows {} already, and will refuse any other server of that name. For "
          "another office, press Ctrl-C, and choose another name.",
          {plan.name}));
}

// For an office that this node of a hub does not hold. Returns the node that does; empty: none.
Result<std::string> FindOfficeAtHub(const Context& context, const client::LogHandle& own,
                                    const v1::StatusResponse& here, const InviteOptions& options) {
  const std::string& given = context.globals.node;
  // The answer is sure only if the hub's other nodes are known, from its list or from --node, and
  // all of them respond.
  bool is_sure = !here.hub().nodes().empty() || given.find(',') != std::string::npos;
  std::vector<client::NodeView> nodes;
  if (is_sure) {
    const auto hub = own.OfNodes(own.options().nodes + "," + given).OfLog("").AskingWholeHub();
    ASSIGN_OR_RETURN(const client::Cluster* const cluster, hub.Connect());
    nodes = cluster->nodes();
  }
  for (const client::NodeView& node : nodes) {
    if (node.IsHub() && !office::LogsOfSite(node.status, options.name).empty() &&
        node.name != here.node()) {
      Note(Msg(
          "Warning: the hub's node {} holds {}. Go on only to move that office to {}. If it has "
          "lost its server, press Ctrl-C, and run this command on {}.",
          {node.name, options.name, here.node(), node.name}));
      return node.name;
    }
    if (node.reachable || (!node.in_hub_list && !node.name.empty())) continue;
    Note(Msg("Warning: {} is not responding, so it is not known whether it holds {}.",
             {node.label(), options.name}));
    is_sure = false;
  }
  if (!is_sure && !options.office) {
    Note(Msg(
        "Note: this node does not hold {}. If that office has lost its server, press Ctrl-C, and "
        "run this command on the node that holds it.",
        {options.name}));
  }
  return std::string();
}

Result<Invitation> PlanAtSite(const Context& context, const client::LogHandle& own,
                              const v1::StatusResponse& here, const InviteOptions& options) {
  ASSIGN_OR_RETURN(Invitation plan, office::PlanInvitation(here, options));
  if (options.at_hub && plan.kind == v1::Welcome::KIND_OFFICE) {
    ASSIGN_OR_RETURN(plan.held_at, FindOfficeAtHub(context, own, here, options));
  }
  return plan;
}

void ShowInvitation(const Context& context, const office::SiteFiles& site, const Invitation& plan,
                    const std::string& address, const std::string& code) {
  std::string command = "sudo kembarctl init --join " + address + " --site " + plan.name;
  const auto peer = site.peers.find(plan.name);
  if (peer != site.peers.end() && !peer->second.institution.empty()) {
    command += " --institution " + peer->second.institution;
  }
  const bool office = plan.kind == v1::Welcome::KIND_OFFICE;
  if (context.globals.output == "json") {
    Print(common::Dump({{"site", plan.name},
                        {"office", office},
                        {"logs", plan.logs},
                        {"address", address},
                        {"command", command},
                        {"code", code}}) +
          "\n");
  } else {
    const std::string becomes =
        office ? SayLine("{site} brings a log of its own, and this site keeps a copy of it.",
                         plan.name)
        : plan.kind == v1::Welcome::KIND_KNOWN_SITE
            ? SayLine("{site} may join again, for the log {logs}.", plan.name, plan.logs)
            : SayLine("{site} becomes a site of the log {logs}, and gets all its data.", plan.name,
                      plan.logs);
    Print(becomes + SayLine("At {site}, within an hour:", plan.name) +
          SayLine("  {command}", command) + SayLine("It asks for this code:  {code}", code));
  }
  Note(Msg("Waiting for {}. The port of {} must be open for it.", {plan.name, address}));
}

void AdviseDiskIfSlow(const v1::StatusResponse& here, const Invitation& plan,
                      const std::string& dir) {
  for (const v1::LogStatus& log : here.logs()) {
    if (std::ranges::count(plan.logs, log.log()) == 0) continue;
    if (const auto advice = office::DiskAdviceForInvite(log, dir, plan.name)) Note(*advice);
  }
}

// An office enters its own address in the logs that it `leads`, because a hub may not.
Status EnterNewcomer(const client::LogHandle& own, const Invitation& settled, const v1::Site& other,
                     const std::set<std::string>& leads) {
  if (settled.kind == v1::Welcome::KIND_OFFICE) return {};  // the office leads its log
  for (const std::string& log : settled.logs) {
    if (!leads.contains(log)) RETURN_IF_ERROR(office::PutMember(own, log, other));
  }
  return {};
}

void ReportNewcomer(const client::LogHandle& own, const v1::StatusResponse& here,
                    const Invitation& settled, const v1::Site& other) {
  Note(Msg("{} of {} has joined, for the log {}.",
           {SiteName(other.name()), *InstitutionOf(other.authority()),
            absl::StrJoin(settled.logs, ", ")}));
  if (settled.kind != v1::Welcome::KIND_KNOWN_SITE) {
    ShowOtherSitesToInvite(office::OtherSitesOf(here, settled.logs.front(), other.name()),
                           other.name());
  }
  if (const Status dialled = office::DialNewcomer(own, other); !dialled.ok()) {
    Note(Msg("Warning: {}.", {dialled.what()}));
    Note(Msg("hint: {}", {dialled.advice()}));
  }
}

// True: the CA is distrusted. During a planned move, the old server's agent needs its keys until
// the takeover has ended.
Result<bool> OfferToDistrust(const Context& context, const client::LogHandle& own,
                             const std::string& dir, const Invitation& settled,
                             const std::string& key_id) {
  if (!context.terminal.CanAsk() || context.globals.output == "json") return false;
  for (const std::string& log : settled.logs) {
    ASSIGN_OR_RETURN(const bool reports, office::HasAgentElsewhere(own.OfLog(log), dir));
    if (reports) return false;
  }
  Note(Msg("The keys of the old server and of its people still work here (CA {}).", {key_id}));
  const Result<std::string> typed = context.terminal.Ask(
      Msg("Type {} to lock them out, or Enter to skip", {"distrust"}), "", std::chrono::minutes(1));
  if (!typed.ok() || *typed != "distrust") return false;  // silence skips, too
  const Program distrust{
      .argv = {InstalledProgram("kembar-certificates"), "distrust", key_id, "--yes"},
      .directory = dir};
  ASSIGN_OR_RETURN(const std::string said, office::OutputOf(distrust));
  NoteText(said);
  return true;
}

// `before` has the files as they were before `other` joined.
void ReportOldAccess(const std::string& dir, const office::SiteFiles& before, const v1::Site& other,
                     bool is_new_server,
                     const std::function<Result<bool>(std::string)>& offer = {}) {
  Note(office::RevocationsLeftOut(other.authority()));
  const auto peer = before.peers.find(other.name());
  if (peer == before.peers.end()) return;
  const std::string& institution = peer->second.institution;
  const auto is_ended = [&](const std::string& key_id) {
    const Result<bool> ended = is_new_server ? offer(key_id) : Result<bool>(false);
    if (!ended.ok()) PrintError(ended.status());  // the server has joined, and the advice follows
    return ended.ok() && *ended;
  };
  for (const Msg& line :
       office::AdviceAfterReplacement(dir, other.name(), other.authority(), institution, is_ended))
    Note(line);
  const auto is_kept = [&other](const std::string& ca) {
    return HaveSameKey(ca, other.authority());
  };
  if (!is_new_server ||
      std::ranges::none_of(common::CaCertificatesOf(before.ca_bundle, institution), is_kept))
    return;
  Note(
      Msg("Warning: {} has kept its CA, so the keys of its old server still work. To revoke them, "
          "run there:",
          {SiteName(other.name())}));
  Note(Msg::Plain("  sudo kembar-certificates renew --revoke-old /DISK/authority.key"));
}

// A new server may keep the CA of its predecessor, and then needs that CA's revocations too.
v1::Site DescribeToInvited(const office::SiteFiles& site, const std::string& name) {
  v1::Site self = site.Describe(site.name);
  const auto peer = site.peers.find(name);
  if (peer != site.peers.end() && peer->second.institution != site.institution)
    *self.mutable_authority() +=
        office::RevocationLinesOf(site.ca_bundle, peer->second.institution);
  return self;
}

Status CheckInviteOptions(const InviteOptions& options) {
  for (const Status& checked :
       {kValidName.check(options.name), office::CheckMailReceivers(options.mail)}) {
    if (!checked.ok()) return WrongUsage(checked.what(), checked.advice());
  }
  return {};
}

Status PrepareRoleAndReceivers(const InviteOptions& options, const v1::StatusResponse& here,
                               Admission* admission) {
  // With --office, a known site may also join its ordinary mirror again.
  const bool is_office =
      (options.office && options.at_hub) || admission->settled.kind == v1::Welcome::KIND_OFFICE;
  for (const std::string& log : admission->settled.logs) {
    if (is_office) RETURN_IF_ERROR(admission->changes.BecomeHub(options.dir, here, log));
    RETURN_IF_ERROR(admission->changes.AddReceivers(options.dir, options.mail, log));
  }
  return {};
}

Result<Answer> RunInvite(Context* context, const InviteOptions& given) {
  InviteOptions options = given;
  options.log = context->globals.log;
  RETURN_IF_ERROR(CheckInviteOptions(options));
  ASSIGN_OR_RETURN(
      const std::string code,
      office::ParseJoinCode(options.code.empty() ? office::NewJoinCode() : options.code));
  ASSIGN_OR_RETURN(const client::LogHandle own, office::OpenSite(context->handle, options.dir));
  ASSIGN_OR_RETURN(const v1::StatusResponse here, office::AskOwnNode(own));
  ASSIGN_OR_RETURN(const office::SiteFiles site, office::ReadSiteFiles(options.dir));
  RETURN_IF_ERROR(
      office::SiteChanges().AddReceivers(options.dir, options.mail, options.name));  // a trial
  options.at_hub = site.hub;
  ASSIGN_OR_RETURN(const Invitation plan, PlanAtSite(*context, own, here, options));
  ASSIGN_OR_RETURN(const HostPort listen, ParseHostPort(site.listen));
  ASSIGN_OR_RETURN(const HostPort reached, ParseHostPort(site.address));
  ASSIGN_OR_RETURN(const uint16_t port, InvitePort(listen, options.port));
  ReportKnownName(own, here, site, plan);
  office::ServerReplacement replacement(own, plan, context->globals.yes);
  RETURN_IF_ERROR(replacement.Agree());
  Invitation settled;
  std::set<std::string> office_leads;
  bool is_new_server = false;
  office::JoinHost host{.self = DescribeToInvited(site, plan.name), .code = code};
  host.on_listening = [&] {
    ShowInvitation(*context, site, plan, JoinHostPort(reached.host, port), code);
    AdviseDiskIfSlow(here, plan, options.dir);
  };
  const auto take_in = [&](const v1::Site& other, const v1::Candidacy& candidacy, bool binding,
                           v1::Welcome* welcome) -> Result<Invitation> {
    ASSIGN_OR_RETURN(Admission admission,
                     office::PrepareAdmission(own, options.dir, options.allowed, plan, other,
                                              candidacy, welcome));
    RETURN_IF_ERROR(PrepareRoleAndReceivers(options, here, &admission));
    if (!binding) return admission.settled;  // the other site only asks; change nothing yet
    RETURN_IF_ERROR(replacement.FailOverForNewServer(other, candidacy));
    RETURN_IF_ERROR(admission.changes.Write([&options] { return ReloadNode(options.dir); }));
    return admission.settled;
  };
  host.admit = [&](const v1::Site& other, const v1::Candidacy& candidacy, bool binding,
                   v1::Welcome* welcome) -> Result<std::string> {
    const Result<Invitation> taken = take_in(other, candidacy, binding, welcome);
    if (!taken.ok())
      Note(Msg("{} has come, but cannot join. The invitation stays.", {other.name()}));
    if (!taken.ok()) PrintError(taken.status());
    ASSIGN_OR_RETURN(settled, taken);
    is_new_server = !candidacy.set_up();
    if (binding && welcome->hub())
      office_leads = {candidacy.logs().begin(), candidacy.logs().end()};
    return settled.logs.front();
  };
  ASSIGN_OR_RETURN(const v1::Site other, office::WaitForSite(JoinHostPort(listen.host, port), host,
                                                             std::chrono::hours(1)));
  const Msg& by_hand = replacement.left_to_do();
  if (!by_hand.empty()) {
    Note(Msg("Warning: {}.", {Msg("{} gets nothing, because the log has no primary site",
                                  {SiteName(other.name())})}));
    Note(Msg("hint: {}", {by_hand}));
  }
  const Status entered = EnterNewcomer(own, settled, other, office_leads);
  RETURN_IF_ERROR(by_hand.empty() ? entered : entered.WithHint(by_hand + "; " + entered.advice()));
  ReportNewcomer(own, here, settled, other);
  ReportOldAccess(options.dir, site, other, is_new_server,
                  std::bind_front(OfferToDistrust, std::cref(*context), own, options.dir, settled));
  Note(replacement.failed_over()
           ? Msg("Next, at the new server: sudo kembarctl takeover --to {}", {other.name()})
           : Msg("Next: {}", {"kembarctl --log " + settled.logs.front() + " status"}));
  return Answer();
}

// The new server of a lost site may be the one that invites. But it would not offer a log that has
// never had this site.
Result<common::Occupant> InspectJoinHost(const office::SiteFiles& site,
                                         const v1::StatusResponse& here,
                                         const office::JoinResult& offer,
                                         const std::string& allowed) {
  v1::Candidacy host;
  host.set_set_up(true);
  ASSIGN_OR_RETURN(const std::string its, InstitutionOf(offer.site.authority()));
  const bool replace = offer.welcome.kind() != v1::Welcome::KIND_FURTHER_SITE || its == allowed;
  return office::InspectNewcomer(site, here, offer.site, host, {replace, allowed});
}

// The site that holds an office refuses a server with another log of that name, even an empty one.
void AdviseEmptyServer(const std::string& dir, const v1::StatusResponse& here) {
  const Msg advice = office::AdviceToJoinAgain(dir, here);
  if (!advice.empty() && here.logs(0).sources().empty() && office::HasNoData(here.logs(0)))
    Note(Msg("Note: {}", {advice}));
}

}  // namespace

common::Json JoinedSites::Json() const {
  return {{"site", site},
          {"other", other},
          {"other_institution", other_institution},
          {"log", log},
          {"dir", dir}};
}

std::string JoinedSites::Summary() const {
  return SayLine("{site} and {other} are joined, for the log {log}.", site, other, log) +
         SayLine("{other} belongs to the institution {other_institution}.", other,
                 other_institution);
}

std::string JoinedSites::Text() const {
  return Summary() + NextText("kembarctl --log " + log + " status");
}

Result<JoinedSites> JoinFromRunningSite(Context* context, const std::string& dir,
                                        const std::string& address, const std::string& code,
                                        const std::string& allowed) {
  ASSIGN_OR_RETURN(const client::LogHandle own, office::OpenSite(context->handle, dir));
  ASSIGN_OR_RETURN(const v1::StatusResponse here, office::AskOwnNode(own));
  ASSIGN_OR_RETURN(const office::SiteFiles site, office::ReadSiteFiles(dir));
  v1::Candidacy candidacy;
  candidacy.set_set_up(true);
  candidacy.set_hub(site.hub);
  for (const v1::LogStatus& log : here.logs()) {
    const bool chosen = context->globals.log.empty() || context->globals.log == log.log();
    if (chosen && log.role() == v1::ROLE_PRIMARY) candidacy.add_logs(log.log());
  }
  common::Occupant replaced = common::Occupant::kNone;
  office::JoinGuest guest{.self = site.Describe(site.name), .code = code, .candidacy = candidacy};
  guest.agree = [&](const office::JoinResult& offer) -> Status {
    RETURN_IF_ERROR(office::CheckWelcome(here, candidacy, offer));
    ASSIGN_OR_RETURN(replaced, InspectJoinHost(site, here, offer, allowed));
    return office::SiteChanges().Trust(dir, offer.site,
                                       {.log = offer.log});  // whether the files allow it
  };
  Result<office::JoinResult> met = office::JoinSite(address, &guest);
  if (met.status().code() == Code::kPrecondition) AdviseEmptyServer(dir, here);
  ASSIGN_OR_RETURN(const office::JoinResult joined, std::move(met));
  if (replaced == common::Occupant::kEarlier)
    office::NameHandedPackages(own, here, joined.site.name());
  ASSIGN_OR_RETURN(const bool hub, office::IsHubOf(dir, here, joined.site.name()));
  const bool joins_hub = joined.welcome.hub();
  // `hub`: this site is the other's hub already. `joins_hub`: the other is a hub, whose people may
  // not administer the log. `is_its_hub`: this site becomes the other's hub now.
  const bool is_its_hub = joined.welcome.guest_is_hub();
  office::SiteChanges changes;
  RETURN_IF_ERROR(
      changes.Trust(dir, joined.site,
                    {.log = joined.log, .administer = !joins_hub, .ask_it = !hub && !is_its_hub}));
  if (is_its_hub) RETURN_IF_ERROR(changes.BecomeHub(dir, here, joined.log));
  RETURN_IF_ERROR(changes.Write());
  RETURN_IF_ERROR(ReloadNode(dir));
  const std::string& other = joined.site.name();
  if (joined.welcome.kind() == v1::Welcome::KIND_OFFICE) {
    RETURN_IF_ERROR(office::PutMember(own, joined.log, joined.site));
    ShowOtherSitesToInvite(office::OtherSitesOf(here, joined.log, other), other);
  } else if (joined.welcome.kind() == v1::Welcome::KIND_KNOWN_SITE &&
             std::ranges::count(candidacy.logs(), joined.log) != 0) {
    // Either address may have changed.
    RETURN_IF_ERROR(office::PutMember(own, joined.log, site.Describe(site.name)));
    RETURN_IF_ERROR(office::PutMember(own, joined.log, joined.site));
  }
  ReportOldAccess(dir, site, joined.site, /*is_new_server=*/false);
  ASSIGN_OR_RETURN(const std::string institution, InstitutionOf(joined.site.authority()));
  return JoinedSites{site.name, other, institution, joined.log, dir};
}

void AddInviteCommand(CommandLine* line) {
  const auto o = std::make_shared<InviteOptions>();
  line->Add("invite", Msg("Show a code with which another server joins this site, and wait for it"),
            RunInvite, o)
      .Is({.brief = MsgPattern("Let another server join this site")})
      .Option("name", &o->name, Msg("The site that joins, such as tebo"), kRequired)
      .Option("--office", &o->office, Msg("It brings a log of its own, and this site keeps a copy"))
      .Option("--mail-to", &o->mail.to,
              Msg("Who gets this site's alarms about its log: mail addresses, with commas between "
                  "them"))
      .Option("--code", &o->code, Msg("The code (default: a random one)"))
      .Option("--port", &o->port,
              Msg("Where this command waits (default: the port after the node's)"),
              {.min = 1, .max = 65'535})
      .Option("--allow-institution", &o->allowed,
              Msg("It may bring an additional CA of this institution, which is known here"))
      .Option("--dir", &o->dir, Msg("Where the configuration is stored"))
      .Footer(Msg("A site that a log here knows is replaced by the new server, but never with "
                  "--office. At a primary site, or with --log, any other becomes one more mirror. "
                  "At a site that only keeps copies, it is an office with a log of its own."));
}

}  // namespace kembar::ctl
