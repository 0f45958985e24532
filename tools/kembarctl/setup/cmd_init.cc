// SPDX-License-Identifier: Apache-2.0
// cmd_init.cc — `init`: sets up this server as the first site, or joins it to another. It asks what
// only people can decide. At the first site it then goes on with `protect`, if a person answers.
#include <ifaddrs.h>
#include <net/if.h>
#include <netdb.h>
#include <netinet/in.h>
#include <sys/stat.h>
#include <unistd.h>

#include <filesystem>
#include <functional>

#include "node/service/own_address.h"
#include "replicator/base/config_text.h"
#include "tools/kembarctl/access/access.h"
#include "tools/kembarctl/setup/ask_receivers.h"
#include "tools/kembarctl/setup/setup.h"
#include "tools/office/site/join.h"
#include "tools/office/site/local_postgres.h"
#include "tools/office/site/running_site.h"
#include "tools/office/site/set_up.h"
#include "tools/office/site/site_identity.h"
#include "tools/office/takeover/readiness.h"

namespace kembar::ctl {
namespace {

namespace fs = std::filesystem;

constexpr uint16_t kPort = 7401;

// A script at a terminal knows only the questions about the site. It must not wait for ever.
constexpr client::Millis kAnswerWait = std::chrono::minutes(2);

struct InitOptions : office::SiteSetup {
  bool answered = false;  // somebody has answered a question
};

// Asks for a value unless its option was given. An empty answer accepts the proposal.
Status AskFor(const Context& context, const Msg& question, const char* option,
              const std::string& proposal, std::string* value, bool* answered) {
  if (!value->empty()) return {};
  *value = proposal;
  if (context.terminal.CanAsk()) {
    const Result<std::string> typed =
        context.terminal.Ask(question, proposal, client::Deadline::Never().remaining());
    *answered = typed.ok();
    if (typed.ok()) *value = *typed;
  }
  if (!value->empty()) return {};
  return {Code::kInvalid, Msg("{} is missing", {option}), Msg("see {}", {"kembarctl init --help"})};
}

// The first address that other machines can reach, with Kembar's port.
std::string OwnAddress() {
  ifaddrs* all = nullptr;
  if (::getifaddrs(&all) != 0) return {};
  const std::unique_ptr<ifaddrs, decltype(&::freeifaddrs)> owner(all, ::freeifaddrs);
  for (const ifaddrs* one = all; one != nullptr; one = one->ifa_next) {
    const bool usable = one->ifa_addr != nullptr && one->ifa_addr->sa_family == AF_INET &&
                        (one->ifa_flags & IFF_LOOPBACK) == 0;
    std::string host(NI_MAXHOST, '\0');
    if (usable && ::getnameinfo(one->ifa_addr, sizeof(sockaddr_in), host.data(), NI_MAXHOST,
                                nullptr, 0, NI_NUMERICHOST) == 0) {
      return JoinHostPort(host.c_str(), kPort);
    }
  }
  return {};
}

Status AskCode(const Context& context, InitOptions* site) {
  if (!site->join.empty()) {
    RETURN_IF_ERROR(AskFor(context, Msg("Code that the other site shows"), "--code", "",
                           &site->code, &site->answered));
  } else if (site->code.empty()) {
    site->code = office::NewJoinCode();
  }
  ASSIGN_OR_RETURN(site->code, office::ParseJoinCode(site->code));
  return {};
}

// An address that this server does not have is that of a router.
Status ChooseListen(const Context& context, InitOptions* site) {
  ASSIGN_OR_RETURN(const HostPort announced, ParseHostPort(site->address));
  const Status own = site->listen.empty() ? CheckOwnAddress("--address", site->address) : Status();
  if (site->listen.empty() && own.ok()) site->listen = site->address;
  if (site->listen.empty()) {
    Note(own.code() == Code::kNotFound
             ? Msg("{} is no address of this server. Go on only if it is that of a router.",
                   {announced.host})
             : Msg("It is not known whether {} is an address of this server: {}.",
                   {announced.host, own.ToMsg()}));
    const char* const all = announced.host.find(':') == std::string::npos ? "0.0.0.0" : "::";
    RETURN_IF_ERROR(AskFor(context, Msg("Address to which the router forwards"), "--listen",
                           JoinHostPort(all, announced.port), &site->listen, &site->answered));
  }
  if (!ParseHostPort(site->listen).ok()) site->listen = JoinHostPort(site->listen, announced.port);
  const Status usable = CheckOwnAddress("--listen", site->listen);
  if (!usable.ok() && usable.code() != Code::kNotFound)
    return WrongUsage(usable.what(), usable.advice());
  if (!usable.ok() || ParseHostPort(site->listen)->port == 0) {
    return WrongUsage(
        Msg("{} has {}, which is no address of this server", {"--listen", site->listen}),
        Msg("name the router's address with --address"));
  }
  if (site->listen == site->address) return {};
  Note(Msg("This server listens on {}. A router must forward {} to it.",
           {site->listen, site->address}));
  return {};
}

Status AskAll(Context* context, InitOptions* site) {
  const auto ask = [&](const Msg& question, const char* option, const std::string& proposal,
                       std::string* value) {
    return AskFor(*context, question, option, proposal, value, &site->answered);
  };
  RETURN_IF_ERROR(ask(Msg("This site"), "--site",
                      client::HostName().substr(0, client::HostName().find('.')), &site->site));
  RETURN_IF_ERROR(ask(Msg("Domain of its institution"), "--institution", site->site + ".go.id",
                      &site->institution));
  RETURN_IF_ERROR(ask(Msg("Address for the other site (HOST:PORT)"), "--address", OwnAddress(),
                      &site->address));
  if (!ParseHostPort(site->address).ok()) site->address = JoinHostPort(site->address, kPort);
  RETURN_IF_ERROR(ParseHostPort(site->address).status().Prepend(Msg("--address")));
  RETURN_IF_ERROR(ChooseListen(*context, site));
  return AskCode(*context, site);
}

std::string MoveCaKeyLine(const std::string& dir) {
  return SayLine("Move {dir}/authority.key to a disk that you keep offline.", dir);
}

// A hub, or a site that waits for its log from a copy.
struct UnjoinedSite {
  std::string site, log, dir;
  bool hub = false;

  common::Json Json() const {
    if (hub) return {{"site", site}, {"dir", dir}};
    return {{"site", site}, {"log", log}, {"dir", dir}};
  }
  std::string Text() const {
    if (hub) {
      return SayLine("{site} is a hub, and waits for its offices.", site) + MoveCaKeyLine(dir) +
             NextText("sudo kembarctl invite NAME");
    }
    return SayLine("{site} is set up, and waits for the log {log} from a copy.", site, log) +
           MoveCaKeyLine(dir) + NextText("sudo kembarctl archive restore --help");
  }
};

// A new server that has joined another.
struct JoinedServer {
  JoinedSites sites;
  std::string page;
  bool replaces = false, hub = false, may_protect = false;

  common::Json Json() const {
    common::Json json = sites.Json();
    json["page"] = page;
    return json;
  }
  std::string Summary() const {
    return sites.Summary() + SayLine("The committee's page: {page}", page) +
           SayLine("A person gets an account with: sudo kembarctl account add NAME --all") +
           MoveCaKeyLine(sites.dir);
  }
  std::string Text() const {
    if (!replaces)
      return Summary() + NextText(may_protect ? "sudo kembarctl protect" : "sudo kembarctl doctor");
    const std::string& site = sites.site;
    const std::string text =
        Summary() +
        SayLine("{site} has no data yet. kembarctl status shows what has arrived.", site);
    if (!hub)
      return text + SayLine("If SPSE is to run here: sudo kembarctl takeover --to {site}", site);
    return text +
           SayLine(
               "{site} is a hub again. If it had a bucket, take that now, or all documents "
               "are sent over the network again.",
               site) +
           SayLine("Go on with docs/more/hub.md, \"The hub is lost\".");
  }
};

// The end of an `init` that has gone on with `protect`. The summary of the join is printed already.
struct ProtectionAfterJoin {
  JoinedServer joined;
  std::optional<ProtectionReport> done = {};  // unset: nobody has agreed, or `error` says why
  Status error = {};

  common::Json Json() const {
    common::Json json = joined.Json();
    if (done) json.update(done->Json());
    return json;
  }
  std::string Text() const {
    if (done) return done->Text();
    return (error.ok() ? SayLine("Warning: SPSE is not protected yet.") : "") +
           NextText("sudo kembarctl protect");
  }
  int ExitCode() const { return done ? done->ExitCode() : kExitOk; }
  Status Error() const { return error; }
};

// Goes on with `protect`. The sites are joined in any case, so it is not a failure of `init` if
// nobody agrees to the plan.
ProtectionAfterJoin ProtectAfterJoin(Context* context, const InitOptions& given,
                                     const std::string& address, const JoinedServer& joined,
                                     const std::function<void()>& ask_receivers) {
  const client::LogHandle handle = context->handle.OfNodes(address);
  const office::RecordedSources named{given.recorded.database, given.recorded.documents,
                                      /*port=*/""};
  const Result<office::ProtectionPlan> agreed =
      AgreeOnProtection(context, handle, named, kAnswerWait);
  if (!agreed.ok()) {
    Note(agreed.status().ToMsg());
    ask_receivers();
    return {joined};
  }
  bool started = false;
  const Result<ProtectionReport> done = ProtectAndCheck(context, *agreed, [&] {
    started = true;
    ask_receivers();
  });
  if (!started) ask_receivers();
  if (!done.ok()) return {.joined = joined, .error = done.status()};
  return {joined, *done};
}

Status CheckInitOptions(const InitOptions& given) {
  const Msg help = Msg("see {}", {"kembarctl init --help"});
  if (given.alone && (given.hub || !given.recorded.empty()))
    return WrongUsage(Msg("--alone excludes --hub, --database and --documents"), help);
  if (const Status mail = office::CheckMailReceivers(given.mail); !mail.ok())
    return WrongUsage(mail.what(), help);
  if (given.mail.to.empty() || given.join.empty() || !office::IsConfigured(given.dir)) return {};
  return WrongUsage(
      Msg("this server is set up, and --mail-to is only for a new one"),
      Msg("leave it out, and write the receivers into {}", {given.dir + "/notify.toml"}));
}

Result<Answer> RunInit(Context* context, const InitOptions& given) {
  RETURN_IF_ERROR(CheckInitOptions(given));
  InitOptions site = given;
  ::umask(022);  // the services must be able to read their configuration
  std::error_code error;
  site.dir = fs::absolute(site.dir, error).string();
  fs::create_directories(site.dir, error);
  if (error) return FileError(Msg("cannot use {}", {site.dir}), error);
  if (office::IsConfigured(site.dir) && !site.join.empty()) {
    RETURN_IF_ERROR(AskCode(*context, &site));
    return AnswerOf(JoinFromRunningSite(context, site.dir, site.join, site.code, site.allowed));
  }
  // SetUpSite refuses a server that is set up, whatever the answers would be.
  if (!office::IsConfigured(site.dir)) RETURN_IF_ERROR(AskAll(context, &site));
  v1::Site other;
  ASSIGN_OR_RETURN(const bool leads, office::SetUpSite(context->handle, &site, &other));
  if (!leads && !site.hub) office::PrepareTakeover(site.dir, site.log, &context->terminal);
  const bool may_protect =
      leads && site.dir == common::kConfigDir && office::CanProtect().ok() &&
      (!office::LocalPostgresPorts().empty() || !site.recorded.documents.empty());
  const bool protects = may_protect && site.answered;
  // This is the last question, because scripts answer the others in their order.
  const auto ask_receivers = [&] { AskForReceivers(context->terminal, site, other); };
  if (!protects) ask_receivers();
  if (given.hub || site.alone)
    return AnswerOf(UnjoinedSite{site.site, site.log, site.dir, given.hub});
  ASSIGN_OR_RETURN(const std::string institution, InstitutionOf(other.authority()));
  const JoinedServer joined{{site.site, other.name(), institution, site.log, site.dir},
                            office::PageAddressIn(site.dir),
                            site.replaces,
                            site.hub,
                            may_protect};
  if (site.replaces || !protects) return AnswerOf(joined);
  // This is said now, because the person may not wait for the end of the initial sync.
  NoteText(joined.Summary());
  return AnswerOf(
      ProtectAfterJoin(context, given, LocalAddressOf(site.listen), joined, ask_receivers));
}

}  // namespace

void AddInitCommands(CommandLine* line) {
  const auto o = std::make_shared<InitOptions>();
  line->Add("init", Msg("Set up this server: the first site, or one that joins it"), RunInit, o)
      .Is({.brief = MsgPattern("Set up this server, and join the other site")})
      .Option("--join", &o->join,
              Msg("The address that `init` or `invite` shows at the other site"))
      .Option("--hub", &o->hub, Msg("Set up a hub, which has no log until it invites an office"),
              {.excludes = "--join"})
      .Option("--alone", &o->alone,
              Msg("All sites are lost: set up one, for a log from the archive"),
              {.excludes = "--join"})
      .Option("--code", &o->code, Msg("The code that the first site shows (there: to choose it)"))
      .Option("--site", &o->site, Msg("The name of this site, such as tebo"))
      .Option("--institution", &o->institution, Msg("Its institution's domain, such as tebo.go.id"))
      .Option("--address", &o->address, Msg("Where the other site reaches this server, HOST:PORT"))
      .Option("--listen", &o->listen,
              Msg("Behind a router: the HOST:PORT to which it forwards that address"))
      .Option("--id", &o->log, Msg("The new log's name (default: the site's)"))
      .Option("--database", &o->recorded.database, Msg("SPSE's database on this server"))
      .Option("--documents", &o->recorded.documents, Msg("The folder with SPSE's documents"))
      .Option("--mail-to", &o->mail.to,
              Msg("Who gets this site's alarms: mail addresses, with commas between them"))
      .Option("--mail-server", &o->mail.server, Msg("The mail server that takes them, HOST:PORT"),
              {.needs = "--mail-to"})
      .Option("--allow-institution", &o->allowed,
              Msg("The other site may bring a second CA of this institution"))
      .Option("--data", &o->data, Msg("Where the data is stored"))
      .Option("--dir", &o->dir, Msg("Where the configuration is stored"));
  AddInviteCommand(line);
  AddProtectCommand(line);
  AddDoctorCommand(line);
  AddAccessCommand(line);
  AddSupportCommand(line);
}

}  // namespace kembar::ctl
