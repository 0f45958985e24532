// SPDX-License-Identifier: Apache-2.0
// cmd_invite.cc — `invite`: a living site shows a code for `init --join`, and takes in the server
// that comes with it. This file also has `init --join` on a server that is set up already.
#include <absl/strings/str_join.h>

#include <algorithm>

#include "node/service/config_file.h"
#include "node/service/listener.h"
#include "replicator/base/config_text.h"
#include "tools/kembarctl/setup.h"
#include "tools/site/invitation.h"
#include "tools/site/join.h"
#include "tools/site/running_site.h"

namespace kembar::ctl {
namespace {

constexpr uint16_t kInvitePortsTried = 20;

struct InviteOptions : Invited {
  std::string code, allowed;
  std::string dir = kConfigDir;
  uint64_t port = 0;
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
  return last.WithHint(Say("choose a port with --port"));
}

const v1::LogStatus* HeldLog(const v1::StatusResponse& here, const std::string& log) {
  const auto found = std::ranges::find(here.logs(), log, &v1::LogStatus::log);
  return found == here.logs().end() ? nullptr : &*found;
}

std::vector<std::string> OtherSitesOf(const v1::StatusResponse& here, const std::string& log,
                                      const std::string& newcomer) {
  const v1::LogStatus* const held = HeldLog(here, log);
  std::vector<std::string> sites = held == nullptr ? std::vector<std::string>() : SitesOf(*held);
  std::erase(sites, here.node());
  std::erase(sites, newcomer);
  return sites;
}

// Each institution decides by itself whom it trusts.
void TellOtherSitesToInvite(const std::vector<std::string>& sites, const std::string& newcomer) {
  for (const std::string& site : sites) {
    Note("{} must trust {}, too. Until then it raises an alarm. Ask its staff to type:",
         {SiteName(site), SiteName(newcomer)});
    Note("  sudo kembarctl invite {}", {newcomer});
  }
}

void ShowInvitation(const Context& context, const SiteFiles& site, const Invitation& plan,
                    const std::string& address, const std::string& code) {
  std::string command = "sudo kembarctl init --join " + address + " --site " + plan.name;
  const auto peer = site.peers.find(plan.name);
  if (peer != site.peers.end() && !peer->second.institution.empty()) {
    command += " --institution " + peer->second.institution;
  }
  const bool office = plan.kind == v1::Welcome::KIND_OFFICE;
  const Json json = {{"site", plan.name},  {"office", office},   {"logs", plan.logs},
                     {"address", address}, {"command", command}, {"code", code}};
  const Layout layout =
      Stack({office ? Line("{site} brings a log of its own, and this site keeps a copy of it.")
                    : Line("{site} becomes a site of the log {logs}, and gets all its data."),
             Line("At {site}, within an hour:"), Line("  {command}"),
             Line("It asks for this code:  {code}")});
  Print(context.globals.output == "json" ? Dump(json) + "\n" : layout(json));
  Note("Waiting for {}. The port of {} must be open for it.", {plan.name, address});
}

// Changes this site's files before the other site gets its answer.
Result<Invitation> TakeIn(Context* context, const InviteOptions& options, const Invitation& plan,
                          const v1::Site& other, const v1::Candidacy& candidacy,
                          v1::Welcome* welcome) {
  ASSIGN_OR_RETURN(const v1::StatusResponse here, AskOwnNode(*context));
  ASSIGN_OR_RETURN(const SiteFiles site, ReadSiteFiles());
  ASSIGN_OR_RETURN(const Invitation settled, SettleInvitation(here, plan, other.name(), candidacy));
  RETURN_IF_ERROR(site.CheckNewcomer(other, options.allowed));
  const bool hub = settled.kind == v1::Welcome::KIND_OFFICE || here.logs_size() > 1;
  for (const std::string& log : settled.logs) {
    RETURN_IF_ERROR(TrustSite(other, {.log = log, .ask_it = !hub}));
  }
  RETURN_IF_ERROR(ReloadNode());
  welcome->set_kind(settled.kind);
  welcome->set_hub(hub);
  for (const std::string& name : OtherSitesOf(here, settled.logs.front(), other.name())) {
    const v1::Site third = site.Describe(name);
    if (!third.authority().empty() && !third.address().empty()) *welcome->add_others() = third;
  }
  return settled;
}

Result<Answer> RunInvite(Context* context, const InviteOptions& given) {
  InviteOptions options = given;
  options.log = context->globals.log;
  if (const Status name = kName.check(options.name); !name.ok()) {
    return context->WrongUsage(name.message(), name.hint());
  }
  ASSIGN_OR_RETURN(const std::string code,
                   ParseJoinCode(options.code.empty() ? NewJoinCode() : options.code));
  ASSIGN_OR_RETURN(const v1::StatusResponse here, OpenSite(context, options.dir));
  ASSIGN_OR_RETURN(const SiteFiles site, ReadSiteFiles());
  ASSIGN_OR_RETURN(const Invitation plan, PlanInvitation(here, options));
  ASSIGN_OR_RETURN(const HostPort listen, ParseHostPort(site.listen));
  ASSIGN_OR_RETURN(const HostPort reached, ParseHostPort(site.address));
  ASSIGN_OR_RETURN(const uint16_t port, InvitePort(listen, options.port));
  Invitation settled;
  JoinHost host{.self = site.Describe(site.name), .code = code};
  host.on_listening = [&] {
    ShowInvitation(*context, site, plan, JoinHostPort(reached.host, port), code);
  };
  host.admit = [&](const v1::Site& other, const v1::Candidacy& candidacy,
                   v1::Welcome* welcome) -> Result<std::string> {
    const Result<Invitation> taken = TakeIn(context, options, plan, other, candidacy, welcome);
    if (!taken.ok()) Note("{} has come, but cannot join. The invitation stays.", {other.name()});
    if (!taken.ok()) PrintError(taken.status());
    ASSIGN_OR_RETURN(settled, taken);
    return settled.logs.front();
  };
  ASSIGN_OR_RETURN(const v1::Site other,
                   WaitForSite(JoinHostPort(listen.host, port), host, std::chrono::hours(1)));
  for (const std::string& log : settled.logs) {
    if (settled.kind == v1::Welcome::KIND_OFFICE) break;  // the office leads its log
    Context of_log;
    of_log.globals = context->globals;
    RETURN_IF_ERROR(PutMember(&of_log, log, other));
  }
  Note("{} of {} has joined. Both sites hold the log {}.",
       {SiteName(other.name()), *InstitutionOf(other.authority()),
        absl::StrJoin(settled.logs, ", ")});
  if (settled.kind != v1::Welcome::KIND_KNOWN_SITE) {
    TellOtherSitesToInvite(OtherSitesOf(here, settled.logs.front(), other.name()), other.name());
  }
  Note("Next: {}", {"kembarctl --log " + settled.logs.front() + " status"});
  return Answer{};
}

// The inviting site must not get rights on a log that it has nothing to do with.
Status CheckWelcome(const v1::StatusResponse& here, const v1::Candidacy& offered,
                    const Joined& joined) {
  const v1::LogStatus* const held = HeldLog(here, joined.log);
  const bool office = joined.welcome.kind() == v1::Welcome::KIND_OFFICE;
  const bool fits =
      office ? std::ranges::count(offered.logs(), joined.log) != 0
             : held == nullptr || std::ranges::count(SitesOf(*held), joined.site.name()) != 0;
  if (fits && joined.welcome.kind() != v1::Welcome::KIND_UNSPECIFIED) return {};
  return {Code::kPrecondition,
          Say("{} is no site of the log {} that this site holds", {joined.site.name(), joined.log}),
          Say("nothing was changed here; call that site")};
}

}  // namespace

Result<Answer> JoinFromRunningSite(Context* context, const std::string& dir,
                                   const std::string& address, const std::string& code,
                                   const std::string& allowed) {
  ASSIGN_OR_RETURN(const v1::StatusResponse here, OpenSite(context, dir));
  ASSIGN_OR_RETURN(const SiteFiles site, ReadSiteFiles());
  v1::Candidacy candidacy;
  candidacy.set_set_up(true);
  for (const v1::LogStatus& log : here.logs()) {
    const bool chosen = context->globals.log.empty() || context->globals.log == log.log();
    if (chosen && log.role() == v1::ROLE_PRIMARY) candidacy.add_logs(log.log());
  }
  ASSIGN_OR_RETURN(const Joined joined,
                   JoinSite(address, code, site.Describe(site.name), candidacy));
  RETURN_IF_ERROR(CheckWelcome(here, candidacy, joined));
  RETURN_IF_ERROR(site.CheckNewcomer(joined.site, allowed));
  RETURN_IF_ERROR(TrustSite(
      joined.site,
      {.log = joined.log, .administer = !joined.welcome.hub(), .ask_it = here.logs_size() <= 1}));
  RETURN_IF_ERROR(ReloadNode());
  const std::string& other = joined.site.name();
  if (joined.welcome.kind() == v1::Welcome::KIND_OFFICE) {
    RETURN_IF_ERROR(PutMember(context, joined.log, joined.site));
    TellOtherSitesToInvite(OtherSitesOf(here, joined.log, other), other);
  }
  return Answer{{{"site", site.name}, {"other", other}, {"log", joined.log}, {"dir", dir}},
                Stack({Line("{site} and {other} are joined. Both hold the log {log}."),
                       Fixed(NextText("kembarctl --log " + joined.log + " status"))})};
}

void AddInviteCommand(CommandLine* line) {
  const auto o = std::make_shared<InviteOptions>();
  line->Add("invite", "Show a code with which another server joins this site, and wait for it",
            RunInvite, o)
      .Option("name", &o->name, "The site that joins, such as tebo", kRequired)
      .Option("--office", &o->office, "It brings a log of its own, and this site keeps a copy")
      .Option("--code", &o->code, "The code (default: a random one)")
      .Option("--port", &o->port, "Where this command waits (default: the port after the node's)",
              {.min = 1, .max = 65'535})
      .Option("--allow-institution", &o->allowed,
              "It may bring a further authority of this institution, which is known here")
      .Option("--dir", &o->dir, "Where the configuration is stored")
      .Footer(
          "A site that a log here knows is replaced by the new server. At a primary site, or with "
          "--log, any other becomes one more mirror. At a site that only keeps copies, it is an "
          "office with a log of its own.");
}

}  // namespace kembar::ctl
