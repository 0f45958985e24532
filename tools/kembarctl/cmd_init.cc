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
#include <iostream>

#include "node/service/config_file.h"
#include "node/service/host.h"
#include "replicator/base/config_text.h"
#include "tools/kembarctl/page.h"
#include "tools/kembarctl/setup.h"
#include "tools/site/join.h"
#include "tools/site/local_postgres.h"
#include "tools/site/running_site.h"
#include "tools/takeover/takeover.h"

namespace kembar::ctl {
namespace {

namespace fs = std::filesystem;

constexpr uint16_t kPort = 7401;
constexpr int64_t kStartMs = 120'000;  // how long to wait until both nodes answer
// A script at a terminal knows only the questions about the site. It must not wait for ever.
constexpr client::Millis kAnswerWait = std::chrono::minutes(2);

struct InitOptions : NewSite {
  std::string join, code, allowed;
  bool hub = false;
  bool alone = false;     // no other site and no log: both were lost, and the log comes from a copy
  bool answered = false;  // somebody has answered a question
};

// Asks for a value unless its option was given. An empty answer accepts the proposal.
Status AskFor(const Context& context, const std::string& question, const char* option,
              const std::string& proposal, std::string* value, bool* answered) {
  if (!value->empty()) return {};
  if (!context.globals.yes && ::isatty(STDIN_FILENO) == 1) {
    std::cerr << Say(question) << (proposal.empty() ? ": " : " [" + proposal + "]: ") << std::flush;
    *answered = std::getline(std::cin, *value).good();
  }
  if (value->empty()) *value = proposal;
  if (!value->empty()) return {};
  return {Code::kInvalid, Say("{} is missing", {option}), Say("see {}", {"kembarctl init --help"})};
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
    RETURN_IF_ERROR(AskFor(context, "Code that the other site shows", "--code", "", &site->code,
                           &site->answered));
  } else if (site->code.empty()) {
    site->code = NewJoinCode();
  }
  ASSIGN_OR_RETURN(site->code, ParseJoinCode(site->code));
  return {};
}

Status AskAll(Context* context, InitOptions* site) {
  const auto ask = [&](const char* question, const char* option, const std::string& proposal,
                       std::string* value) {
    return AskFor(*context, question, option, proposal, value, &site->answered);
  };
  RETURN_IF_ERROR(
      ask("This site", "--site", HostName().substr(0, HostName().find('.')), &site->site));
  RETURN_IF_ERROR(
      ask("Domain of its institution", "--institution", site->site + ".go.id", &site->institution));
  RETURN_IF_ERROR(
      ask("Address for the other site (HOST:PORT)", "--address", OwnAddress(), &site->address));
  if (!ParseHostPort(site->address).ok()) site->address = JoinHostPort(site->address, kPort);
  RETURN_IF_ERROR(ParseHostPort(site->address).status().Prepend("--address"));
  return AskCode(*context, site);
}

// SPSE is recognised by its usual paths.
void FindUsualSources(Recorded* recorded) {
  std::error_code error;
  if (recorded->database.empty() && fs::exists(kSocketDir, error)) {
    recorded->database = kUsualDatabase;
  }
  if (recorded->documents.empty() && fs::exists(kUsualUploads, error)) {
    recorded->documents = kUsualUploads;
  }
}

// Creates the log. Tries again until the node has started.
Status CreateLog(const InitOptions& site, const v1::Site& other) {
  const client::Deadline deadline = client::Deadline::After(client::Millis(kStartMs));
  client::Backoff backoff(client::Millis(500), client::Millis(2'000));
  const std::string primary = site.site + "=" + site.address;
  const std::string mirror = other.name() + "=" + other.address();
  while (true) {
    Status made = RunToEnd({InstalledProgram("kembarctl"), "--node", site.address, "--tls-cert",
                            "person-" + PersonName() + ".pem", "--tls-ca", "authorities.pem", "log",
                            "create", site.log, "--primary", primary, "--mirror", mirror});
    if (made.ok()) return made;
    if (backoff.Wait(deadline)) continue;
    return made.WithHint("when both nodes run: kembarctl log create " + site.log + " --primary " +
                         primary + " --mirror " + mirror);
  }
}

Result<Joined> MeetOtherSite(const InitOptions& site, const v1::Site& self) {
  if (site.hub) return Joined();
  if (site.alone) return Joined{{}, site.log.empty() ? site.site : site.log, {}};
  if (!site.join.empty()) {
    v1::Candidacy candidacy;
    candidacy.set_new_log(site.log);
    return JoinSite(site.join, site.code, self, candidacy);
  }
  const std::string log = site.log.empty() ? site.site : site.log;
  JoinHost host{.self = self, .code = site.code};
  host.on_listening = [&site] {
    Note("At the other site, within an hour:  sudo kembarctl init --join {}", {site.address});
    Note("It asks for this code:  {}", {site.code});
  };
  host.admit = [&log](const v1::Site& /*other*/, const v1::Candidacy& candidacy,
                      v1::Welcome* /*welcome*/) -> Result<std::string> {
    if (!candidacy.set_up()) return log;
    return Status(Code::kPrecondition, "a server that is set up cannot join a new one",
                  "at that server: sudo kembarctl invite NAME");
  };
  ASSIGN_OR_RETURN(const v1::Site other, WaitForSite(site.address, host, std::chrono::hours(1)));
  return Joined{other, log, {}};
}

// Makes the certificates, meets the other site, writes the configuration, and starts the node.
// Returns whether this site leads the log, and so has SPSE.
Result<bool> SetUpSite(InitOptions* site, v1::Site* other) {
  RETURN_IF_ERROR(MakeCertificates(*site));
  v1::Site self;
  self.set_name(site->site);
  self.set_address(site->address);
  ASSIGN_OR_RETURN(const std::string authority, ReadConfigFile("authority.pem"));
  self.set_authority(authority);
  ASSIGN_OR_RETURN(const Joined joined, MeetOtherSite(*site, self));
  *other = joined.site;
  site->log = joined.log;
  site->joins_hub = joined.welcome.hub();
  const bool leads = site->join.empty() ? !site->hub && !site->alone
                                        : joined.welcome.kind() == v1::Welcome::KIND_OFFICE;
  if (leads) FindUsualSources(&site->recorded);
  RETURN_IF_ERROR(WriteConfiguration(*site, self, *other));
  for (const v1::Site& third : joined.welcome.others()) {
    RETURN_IF_ERROR(TrustSite(third, {.log = site->log}));
  }
  if (HasSystemd()) {
    RETURN_IF_ERROR(RunToEnd({"systemctl", "restart", "kembard"}));
  } else {
    Note("start kembard now");
  }
  if (leads) RETURN_IF_ERROR(CreateLog(*site, *other));
  if (!leads && !site->hub) PrepareTakeover(site->dir, site->log);
  return leads;
}

// Goes on with `protect`. The sites are joined in any case, so it is not a failure of `init` if
// nobody agrees to the plan.
Answer ProtectAfterJoin(const Context& context, const InitOptions& given, Json json) {
  const Recorded named{given.recorded.database, given.recorded.documents, /*port=*/""};
  const Result<Protection> agreed = AgreeOnProtection(context, named, kAnswerWait);
  if (!agreed.ok()) {
    Note(agreed.status().ToString());
    return {json, Stack({Line("Warning: SPSE is not protected yet."),
                         Fixed(NextText("sudo kembarctl protect"))})};
  }
  const Result<Answer> done = Protect(*agreed);
  if (!done.ok())
    return {json, Fixed(NextText("sudo kembarctl protect")), kExitFailed, done.status()};
  json.update(done->json);
  return {json, done->layout, done->code};
}

Result<Answer> RunInit(Context* context, const InitOptions& given) {
  if (given.alone && (given.hub || !given.recorded.empty())) {
    return context->WrongUsage(Say("--alone excludes --hub, --database and --documents"),
                               Say("see {}", {"kembarctl init --help"}));
  }
  InitOptions site = given;
  ::umask(022);  // the services must be able to read their configuration
  std::error_code error;
  site.dir = fs::absolute(site.dir, error).string();
  fs::create_directories(site.dir, error);
  fs::current_path(site.dir, error);
  if (error) return Status(Code::kIo, Say("cannot use {}", {site.dir}) + ": " + error.message());
  if (fs::exists("kembard.toml") && !site.join.empty()) {
    RETURN_IF_ERROR(AskCode(*context, &site));
    return JoinFromRunningSite(context, site.dir, site.join, site.code, site.allowed);
  }
  if (fs::exists("kembard.toml")) {
    return Status(Code::kExists, Say("this server is set up already: {}/kembard.toml", {site.dir}),
                  Say("to test it: kembarctl doctor; to take another server in: kembarctl invite"));
  }
  RETURN_IF_ERROR(AskAll(context, &site));
  v1::Site other;
  ASSIGN_OR_RETURN(const bool leads, SetUpSite(&site, &other));
  if (site.hub) {
    return Answer{{{"site", site.site}, {"dir", site.dir}},
                  Stack({Line("{site} is a hub, and waits for its offices."),
                         Line("Move {dir}/authority.key to a disk that you keep offline."),
                         Fixed(NextText("sudo kembarctl invite NAME"))})};
  }
  if (site.alone) {
    return Answer{{{"site", site.site}, {"log", site.log}, {"dir", site.dir}},
                  Stack({Line("{site} is set up, and waits for the log {log} from a copy."),
                         Line("Move {dir}/authority.key to a disk that you keep offline."),
                         Fixed(NextText("sudo kembarctl archive restore --help"))})};
  }
  const Json json = {{"site", site.site},
                     {"other", other.name()},
                     {"log", site.log},
                     {"dir", site.dir},
                     {"page", PageAddressIn(".")}};
  const Layout joined =
      Stack({Line("{site} and {other} are joined. Both hold the log {log}."),
             Line("The committee's page: {page}"),
             Line("A person gets an account with: sudo kembarctl account add NAME --all"),
             Line("Move {dir}/authority.key to a disk that you keep offline.")});
  const bool may_protect = leads && site.dir == kConfigDir && CanProtect().ok() &&
                           (!LocalPostgresPorts().empty() || !site.recorded.documents.empty());
  if (!may_protect || !site.answered) {
    const char* const next = may_protect ? "protect" : "doctor";
    return Answer{json, Stack({joined, Fixed(NextText(std::string("sudo kembarctl ") + next))})};
  }
  Note("{} and {} are joined.", {site.site, other.name()});
  Answer answer = ProtectAfterJoin(*context, given, json);
  answer.layout = Stack({joined, answer.layout});
  return answer;
}

}  // namespace

void AddInitCommands(CommandLine* line) {
  const auto o = std::make_shared<InitOptions>();
  line->Add("init", "Set up this server: the first site, or one that joins it", RunInit, o)
      .Option("--join", &o->join, "The address that `init` or `invite` shows at the other site")
      .Option("--hub", &o->hub, "Set up a hub, which has no log until it invites an office",
              {.excludes = "--join"})
      .Option("--alone", &o->alone, "All sites are lost: set up one, for a log from the archive",
              {.excludes = "--join"})
      .Option("--code", &o->code, "The code that the first site shows (there: to choose it)")
      .Option("--site", &o->site, "The name of this site, such as tebo")
      .Option("--institution", &o->institution, "Its institution's domain, such as tebo.go.id")
      .Option("--address", &o->address, "Where the other site reaches this server, HOST:PORT")
      .Option("--id", &o->log, "The new log's name (default: the site's)")
      .Option("--database", &o->recorded.database, "SPSE's database on this server")
      .Option("--documents", &o->recorded.documents, "The folder with SPSE's documents")
      .Option("--allow-institution", &o->allowed, "On a server that is set up: as for `invite`")
      .Option("--data", &o->data, "Where the data is stored")
      .Option("--dir", &o->dir, "Where the configuration is stored");
  AddInviteCommand(line);
  AddProtectCommand(line);
  AddDoctorCommand(line);
  AddSupportCommand(line);
}

Status UseSavedSites(const std::string& path, Globals* globals, bool drill) {
  std::error_code error;
  if (!fs::exists(path, error)) return {};
  ASSIGN_OR_RETURN(const std::string text, ReadConfigFile(path));
  ASSIGN_OR_RETURN(const ConfigFile file, ConfigFile::Parse(text, path, {"[sites]"}));
  Globals saved;
  std::string drill_certificate;
  RETURN_IF_ERROR(
      file.One("sites").Read({{"node", &saved.node, kAnyText, "as --node"},
                              {"here", &globals->here, kAnyText, "the node of this server"},
                              {"tls-cert", &saved.tls.certificate, kAnyText, "as --tls-cert"},
                              {"drill-cert", &drill_certificate, kAnyText, "for drill run"},
                              {"tls-ca", &saved.tls.authorities, kAnyText, "as --tls-ca"}}));
  // The primary may belong to another institution, where a person of this one may record nothing.
  if (drill && ::access(drill_certificate.c_str(), R_OK) == 0) {
    saved.tls.certificate = drill_certificate;
  }
  if (globals->node.empty()) globals->node = saved.node;
  if (globals->tls.certificate.empty()) globals->tls.certificate = saved.tls.certificate;
  if (globals->tls.authorities.empty()) globals->tls.authorities = saved.tls.authorities;
  return {};
}

}  // namespace kembar::ctl
