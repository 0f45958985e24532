// SPDX-License-Identifier: Apache-2.0
// cmd_init.cc — `init`: sets up this server as the first site, or joins it to one. It asks what
// only people can decide, and writes the certificates and the configuration. `doctor` says what is
// wrong with Kembar on this server, and what to type.
#include <absl/strings/ascii.h>
#include <ifaddrs.h>
#include <net/if.h>
#include <netdb.h>
#include <netinet/in.h>
#include <pwd.h>
#include <unistd.h>

#include <cstdlib>
#include <filesystem>
#include <iostream>

#include "node/service/config_file.h"
#include "node/service/program.h"
#include "proto/wire/identity.h"
#include "replicator/base/config_text.h"
#include "replicator/health/alarms.h"
#include "tools/kembarctl/commands.h"
#include "tools/kembarctl/join.h"
#include "tools/kembarctl/log_copy.h"

namespace kembar::ctl {
namespace {

namespace fs = std::filesystem;

constexpr uint16_t kPort = 7401;
constexpr char kMapping[] = "spse-mapping.toml";
constexpr char kExamples[] = "/usr/share/doc/kembar-agent/examples/";
// A person's certificate is valid as long as those of machines, so all are renewed on the same day.
constexpr char kPersonDays[] = "365";
constexpr int64_t kStartMs = 120'000;  // how long to wait until both nodes answer

// ---- Other programs of this machine ------------------------------------------------------------

// Runs a program to its end. If it fails, the last line that it wrote is the error.
Status RunToEnd(const std::vector<std::string>& arguments) {
  ASSIGN_OR_RETURN(const ProgramEnd ended, RunProgram({arguments}));
  if (ended.failure.empty()) return {};
  std::string text = ended.failure + "\n" + ended.output + ended.errors;
  absl::StripTrailingAsciiWhitespace(&text);
  return {Code::kIo, arguments.front() + ": " + text.substr(text.rfind('\n') + 1)};
}

// The path of a program that is installed in the same folder as this one.
std::string Beside(const std::string& name) {
  std::error_code error;
  const fs::path self = fs::read_symlink("/proc/self/exe", error);
  return error ? name : (self.parent_path() / name).string();
}

// ---- init --------------------------------------------------------------------------------------

struct InitOptions {
  std::string join, code;
  std::string site, institution, address, log;
  std::string database, documents;
  std::string data = "/var/lib/kembar/data";
  std::string dir = "/etc/kembar";
};

// Asks for a value unless its option was given. An empty answer accepts the proposal.
Status AskFor(const Context& context, const std::string& question, const char* option,
              const std::string& proposal, std::string* value) {
  if (!value->empty()) return {};
  if (!context.globals.yes && ::isatty(STDIN_FILENO) == 1) {
    std::cerr << question << (proposal.empty() ? ": " : " [" + proposal + "]: ") << std::flush;
    std::getline(std::cin, *value);
  }
  if (value->empty()) *value = proposal;
  if (!value->empty()) return {};
  return {Code::kInvalid, std::string(option) + " is missing", "see kembarctl init --help"};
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

Status AskAll(Context* context, InitOptions* site) {
  const std::string host = HostName().substr(0, HostName().find('.'));
  RETURN_IF_ERROR(AskFor(*context, "This site", "--site", host, &site->site));
  RETURN_IF_ERROR(AskFor(*context, "Domain of its institution", "--institution",
                         site->site + ".go.id", &site->institution));
  RETURN_IF_ERROR(AskFor(*context, "Address for the other site (HOST:PORT)", "--address",
                         OwnAddress(), &site->address));
  if (!ParseHostPort(site->address).ok()) site->address = JoinHostPort(site->address, kPort);
  RETURN_IF_ERROR(ParseHostPort(site->address).status().Prepend("--address"));
  if (!site->join.empty()) {
    RETURN_IF_ERROR(AskFor(*context, "Code that the other site shows", "--code", "", &site->code));
  } else if (site->code.empty()) {
    site->code = NewJoinCode();
  }
  ASSIGN_OR_RETURN(site->code, ParseJoinCode(site->code));
  if (site->log.empty()) site->log = site->site;
  if (!site->join.empty()) return {};
  // SPSE is recognised by its usual paths.
  constexpr char kFiles[] = "/home/file/file_prod";
  std::error_code error;
  if (site->database.empty() && fs::exists("/var/run/postgresql", error)) {
    site->database = "epns_prod";
  }
  if (site->documents.empty() && fs::exists(kFiles, error)) site->documents = kFiles;
  return {};
}

// Only the service, and root, may read what is written for it.
Status GiveToService(const std::string& file) {
  const passwd* const user = ::getpwnam("kembar");
  if (user == nullptr || ::geteuid() != 0) return {};
  if (::chown(file.c_str(), user->pw_uid, user->pw_gid) == 0) return {};
  return {Code::kIo, "cannot give " + file + " to user kembar"};
}

std::string PersonName() {
  const char* const name = std::getenv("SUDO_USER");
  return name == nullptr ? "admin" : name;
}

// Creates the institution's authority, and certificates for the node, the agents and this person.
Status MakeCertificates(const InitOptions& site) {
  const std::string make = "kembar-certificates";
  // An earlier attempt may have left an authority for another institution.
  const Result<std::string> before = ReadConfigFile("authority.pem");
  const Result<std::string> institution = before.ok() ? InstitutionOf(*before) : before.status();
  std::error_code error;
  if (institution.ok() && *institution != site.institution) fs::remove("authority.key", error);
  if (!fs::exists("authority.key")) {
    RETURN_IF_ERROR(RunToEnd({make, "authority", site.institution}));
  }
  RETURN_IF_ERROR(RunToEnd({make, "node", site.institution, site.site}));
  RETURN_IF_ERROR(GiveToService("node-" + site.site + ".pem"));
  RETURN_IF_ERROR(RunToEnd({make, "person", site.institution, PersonName(), kPersonDays}));
  RETURN_IF_ERROR(RunToEnd({make, "agent", site.institution, "drill"}));
  RETURN_IF_ERROR(GiveToService("agent-drill.pem"));
  if (site.database.empty() && site.documents.empty()) return {};
  RETURN_IF_ERROR(RunToEnd({make, "agent", site.institution, "spse"}));
  return GiveToService("agent-spse.pem");
}

// Gives the other institution the rights that the runbook needs, but only on the log that both
// sites hold.
Status WriteAccess(const InitOptions& site, const std::string& institution) {
  const auto entry = [&](const std::string& kind, const std::string& may) {
    return "[[caller]]\nwho = " + Quoted("spiffe://" + institution + "/" + kind + "/*") +
           "\nmay = [\"status\", " + may + "]\nlogs = [" + Quoted(site.log) + "]\n";
  };
  std::string text = Fill(
      "# Written by kembarctl init. Who may do what at this site: docs/security.md\n"
      "# A change counts from the next call on. Nothing has to be restarted.\n#\n"
      "# Has somebody left, or is a laptop lost? Write that person above all others:\n"
      "#   [[caller]]\n#   who = \"spiffe://{}/person/agus\"\n#   may = []\n",
      {site.institution});
  if (institution != site.institution) {
    text +=
        "\n# Your institution decides what the people of the other one may do here. The runbook\n"
        "# needs these rights: \"administer\" to make the other site the primary one, to repair\n"
        "# and to verify, \"append\" to add records again, and \"read\" to find a package.\n" +
        entry("person", R"("read", "append", "administer")") +
        "\n# Its agents record here when this site is the primary one, and so do its drills.\n" +
        entry("agent", R"("read", "append")") +
        "\n# Its node brings and copies this log, and no other.\n" +
        entry("node", R"("replicate")");
  }
  return WriteSynced("access.toml", text);
}

Status WriteNode(const InitOptions& site, const v1::Site& other, const std::string& institution) {
  return WriteSynced("kembard.toml",
                     "# Written by kembarctl init. Every key: docs/configuration.md\n"
                     "[node]\nname = " +
                         Quoted(site.site) + "\nlisten = " + Quoted(site.address) +
                         "\nhttp = \"127.0.0.1:7481\"\ndata = " + Quoted(site.data) +
                         "\ndisk_reserve = \"2GiB\"\n\n[[peer]]\nname = " + Quoted(other.name()) +
                         "\naddress = " + Quoted(other.address()) + "\ninstitution = " +
                         Quoted(institution) + "\n\n[mirror]\naccept_logs = [" + Quoted(site.log) +
                         "]\n\n[tls]\ncertificate = " + Quoted("node-" + site.site + ".pem") +
                         "\nauthorities = \"authorities.pem\"\naccess = \"access.toml\"\n");
}

Status WriteAgent(const InitOptions& site, const v1::Site& other) {
  if (site.database.empty() && site.documents.empty()) return {};
  std::string text =
      "# Written by kembarctl init. Every key: docs/agent.md\n[agent]\nname = \"spse\"\nnodes = [" +
      Quoted(site.address) + ", " + Quoted(other.address()) + "]\nlog = " + Quoted(site.log) +
      "\nhttp = \"127.0.0.1:7490\"\n\n[tls]\ncertificate = \"agent-spse.pem\"\n"
      "authorities = \"authorities.pem\"\n";
  if (!site.database.empty()) {
    std::error_code error;
    fs::copy_file(std::string(kExamples) + kMapping, kMapping, fs::copy_options::skip_existing,
                  error);
    text += "\n[postgres]\nname = " + Quoted(site.database) +
            "\ndsn = " + Quoted("host=/var/run/postgresql dbname=" + site.database) +
            "\nset_replica_identity = true\n" +
            (fs::exists(kMapping) ? "mapping = " + Quoted(kMapping) + "\n" : "");
  }
  if (!site.documents.empty()) {
    text += "\n[documents]\nname = " + Quoted(fs::path(site.documents).filename().string()) +
            "\ndir = " + Quoted(site.documents) + "\n";
  }
  return WriteSynced("agent.toml", text);
}

Status WriteConfiguration(const InitOptions& site, const v1::Site& self, const v1::Site& other) {
  ASSIGN_OR_RETURN(const std::string institution, InstitutionOf(other.authority()));
  RETURN_IF_ERROR(WriteSynced("authorities.pem", self.authority() + other.authority()));
  RETURN_IF_ERROR(WriteAgent(site, other));
  RETURN_IF_ERROR(WriteAccess(site, institution));
  RETURN_IF_ERROR(WriteSynced(
      "kembarctl.toml",
      "# Written by kembarctl init: what kembarctl uses when no option says otherwise.\n[sites]\n"
      "node = " +
          Quoted(site.address + "," + other.address()) + "\nhere = " + Quoted(site.site) +
          "\ntls-cert = " + Quoted(site.dir + "/person-" + PersonName() + ".pem") +
          "\ndrill-cert = " + Quoted(site.dir + "/agent-drill.pem") +
          "\ntls-ca = " + Quoted(site.dir + "/authorities.pem") + "\n"));
  return WriteNode(site, other, institution);  // last: with this file the server counts as set up
}

// Creates the log. Tries again until the node has started.
Status CreateLog(const InitOptions& site, const v1::Site& other) {
  const client::Deadline deadline = client::Deadline::After(client::Millis(kStartMs));
  client::Backoff backoff(client::Millis(500), client::Millis(2'000));
  const std::string primary = site.site + "=" + site.address;
  const std::string mirror = other.name() + "=" + other.address();
  while (true) {
    Status made = RunToEnd({Beside("kembarctl"), "--node", site.address, "--tls-cert",
                            "person-" + PersonName() + ".pem", "--tls-ca", "authorities.pem", "log",
                            "create", site.log, "--primary", primary, "--mirror", mirror});
    if (made.ok()) return made;
    if (backoff.Wait(deadline)) continue;
    return made.WithHint("when both nodes run: kembarctl log create " + site.log + " --primary " +
                         primary + " --mirror " + mirror);
  }
}

Result<v1::Site> MeetOtherSite(InitOptions* site, const v1::Site& self) {
  if (!site->join.empty()) {
    ASSIGN_OR_RETURN(const v1::JoinResponse joined, JoinSite(site->join, site->code, self));
    site->log = joined.log();
    return joined.site();
  }
  Note("At the other site, within an hour:  sudo kembarctl init --join " + site->address);
  Note("It asks for this code:  " + site->code);
  return WaitForSite(site->address, site->code, self, site->log, std::chrono::hours(1));
}

Result<Answer> RunInit(Context* context, const InitOptions& given) {
  InitOptions site = given;
  std::error_code error;
  fs::create_directories(site.dir, error);
  fs::current_path(site.dir, error);
  if (error) return Status(Code::kIo, "cannot use " + site.dir + ": " + error.message());
  if (fs::exists("kembard.toml")) {
    return Status(Code::kExists, "this server is set up already: " + site.dir + "/kembard.toml",
                  "kembarctl doctor");
  }
  RETURN_IF_ERROR(AskAll(context, &site));
  RETURN_IF_ERROR(MakeCertificates(site));
  v1::Site self;
  self.set_name(site.site);
  self.set_address(site.address);
  ASSIGN_OR_RETURN(const std::string authority, ReadConfigFile("authority.pem"));
  self.set_authority(authority);
  ASSIGN_OR_RETURN(const v1::Site other, MeetOtherSite(&site, self));
  RETURN_IF_ERROR(WriteConfiguration(site, self, other));
  if (fs::exists("/run/systemd/system")) {
    RETURN_IF_ERROR(RunToEnd({"systemctl", "restart", "kembard"}));
  } else {
    Note("start kembard now");
  }
  if (site.join.empty()) RETURN_IF_ERROR(CreateLog(site, other));
  return Answer{
      {{"site", site.site}, {"other", other.name()}, {"log", site.log}, {"dir", site.dir}},
      Stack({Line("{site} and {other} are joined. Both hold the log {log}."),
             Line("Move {dir}/authority.key to a disk that you keep offline."),
             Line("Next: sudo kembarctl doctor")})};
}

// ---- doctor ------------------------------------------------------------------------------------

// Lets the daemons that are configured in `dir` (kembard.toml, agent.toml) test themselves. Returns
// what each check found: see ChecksJson, with "program" added. kNotFound: none is configured.
Result<Json> CheckDaemons(const std::string& dir) {
  constexpr std::pair<const char*, const char*> kDaemons[] = {{"kembard", "kembard.toml"},
                                                              {"kembar-agent", "agent.toml"}};
  Json checks = Json::array();
  for (const auto& [program, config] : kDaemons) {
    const std::string file = dir + "/" + config;
    std::error_code error;
    if (!fs::exists(file, error)) continue;
    ASSIGN_OR_RETURN(const ProgramEnd ended,
                     RunProgram({{Beside(program), "--config", file, "--check", "--json"}}));
    const Json found = Json::parse(ended.output, nullptr, false);
    if (!found.is_array()) {
      return Status(Code::kInternal,
                    std::string(program) + " --check: " + ended.output + ended.errors);
    }
    for (const Json& check : found) checks.emplace_back(check)["program"] = program;
  }
  if (!checks.empty()) return checks;
  return Status(Code::kNotFound,
                "Kembar is not set up on this server: " + dir + " has no kembard.toml",
                "sudo kembarctl init");
}

// Checks the operator's own certificate, because no daemon watches it.
Json CheckOwnCertificate(const Context& context) {
  Json check = {{"program", "kembarctl"}, {"what", "certificate"}, {"ok", true}};
  const std::vector<Alarm> alarms = CertificateAlarms(OwnSecondsValid());
  if (alarms.empty()) return check;
  const Identity& self = *OwnIdentity();
  check["ok"] = false;
  check["fault"] = context.globals.tls.certificate + " ends in " + alarms.front().values.front() +
                   " days, and then no command works any more";
  check["hint"] = "where the authority is kept: kembar-certificates person " + self.institution +
                  " " + self.name + " 365";
  return check;
}

Result<Answer> RunDoctor(Context* context, const InitOptions& options) {
  ASSIGN_OR_RETURN(Json checks, CheckDaemons(options.dir));
  checks.push_back(CheckOwnCertificate(*context));
  Json faults = Json::array();
  for (const Json& check : checks) {
    if (check["ok"] == true) continue;
    std::string fault = check["fault"];
    fault[0] = absl::ascii_toupper(static_cast<unsigned char>(fault[0]));
    faults.push_back({{"number", faults.size() + 1},
                      {"program", check["program"]},
                      {"what", check["what"]},
                      {"fault", fault},
                      {"hint", check["hint"]}});
  }
  const Json json = {
      {"faults", faults}, {"count", faults.size()}, {"passed", checks.size() - faults.size()}};
  if (faults.empty()) return Answer{json, Line("Safe: all {passed} checks passed.")};
  const Layout fault = Stack({Line("\n{number}. {fault}."), If("hint", Line("   {hint}"))});
  return Answer{
      json,
      Stack({Line("Warning: {count} faults, {passed} checks passed."), Each("faults", fault),
             Line("\nNext: type the commands, then kembarctl doctor")}),
      kExitFailed};
}

}  // namespace

void AddInitCommands(CommandLine* line) {
  const auto o = std::make_shared<InitOptions>();
  line->Add("init", "Set up this server: the first site, or one that joins it", RunInit, o)
      .Option("--join", &o->join, "The first site's address, HOST:PORT; that site waits")
      .Option("--code", &o->code, "The code that the first site shows (there: to choose it)")
      .Option("--site", &o->site, "The name of this site, such as tebo")
      .Option("--institution", &o->institution, "Its institution's domain, such as tebo.go.id")
      .Option("--address", &o->address, "Where the other site reaches this server, HOST:PORT")
      .Option("--id", &o->log, "The new log's name (default: the site's)")
      .Option("--database", &o->database, "SPSE's database on this server")
      .Option("--documents", &o->documents, "The folder with SPSE's documents")
      .Option("--data", &o->data, "Where the data is stored")
      .Option("--dir", &o->dir, "Where the configuration is stored");
  line->Add("doctor", "Test Kembar on this server, and say what to type for each fault", RunDoctor,
            o)
      .Option("--dir", &o->dir, "Where the configuration is stored");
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
