// SPDX-License-Identifier: Apache-2.0
#include "tools/office/rebuild/local_files.h"

#include <absl/strings/str_join.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cstdlib>
#include <filesystem>

#include "node/service/files.h"
#include "node/service/host.h"
#include "node/service/language.h"
#include "proto/wire/identity.h"
#include "replicator/schema/office_zone.h"
#include "tools/common/mapping/mapping.h"
#include "tools/common/postgres/connection.h"
#include "tools/office/site/certificates.h"
#include "tools/office/site/this_server.h"

namespace kembar::office {
namespace {

constexpr char kAgentCertificate[] = "agent-spse.pem";

void TakeAgentFile(const std::filesystem::path& path, const std::string& log, LocalAgent* local) {
  const Result<common::AgentFile> file = common::ReadAgentFile(path);
  if (!file.ok()) return;  // it is another file, or no agent runs with it
  const common::AgentConfig& config = file->config;
  const bool other_log = !config.log.empty() && config.log != log;
  if (path.filename() == "agent.toml") {
    local->name = config.name;
    local->http = config.http;
    local->tls = config.tls;
    if (!file->dsn.empty()) local->dsn = file->dsn;
    local->other_log = other_log;
    if (config.postgres) local->sources.push_back(config.postgres->Source());
    if (config.documents)
      local->sources.push_back(std::string(kDocumentsSources) + config.documents->options.name);
    if (other_log) return;
    local->dir = file->documents;
    local->config = config;
    local->process = DaemonProcess("kembar-agent", path);
  }
  if (other_log) return;
  const std::string institution = OwnIdentity() == nullptr ? "" : OwnIdentity()->institution + "/";
  const std::string standby = kStandbyPrefix + institution + config.name;
  if (config.sink) local->standbys.push_back(standby + "/database");
  if (!config.documents_sink) return;
  local->standbys.push_back(standby + "/documents");
  local->warm_dir = config.documents_sink->options.dir;
}

Status WriteAndKeep(const std::string& path, const std::string& text, bool secret) {
  const Result<std::string> before = ReadConfigFile(path);
  if (before.ok() && *before == text) return secret ? GiveToService(path) : Status();
  if (before.ok()) {
    ASSIGN_OR_RETURN(const NewFile as_before, LikeFile(path));
    RETURN_IF_ERROR(WriteFile(path + kKeptSuffix, *before, as_before));
  }
  return WriteFile(path, text, secret ? NewFile{0600, ServiceUser()} : NewFile{0644});
}

// False only if the agent is installed, and refuses this text.
Result<bool> AgentAccepts(const std::string& config_dir, const std::string& text) {
  const std::string program = InstalledProgram("kembar-agent");
  if (!program.starts_with('/')) return true;
  const std::string draft = config_dir + "/agent.toml.draft";
  RETURN_IF_ERROR(WriteFile(draft, text, {0600, ServiceUser()}));
  const bool accepts = RunToEnd({program, "--config", draft, "--print-config"}).ok();
  ::unlink(draft.c_str());
  return accepts;
}

}  // namespace

LocalAgent ReadLocalAgent(const std::string& config_dir, const std::string& log) {
  LocalAgent local;
  if (const Result<common::AgentFile> former =
          common::ReadAgentFile(config_dir + "/" + kRetiredAgentFile);
      former.ok() && (former->config.log.empty() || former->config.log == log)) {
    local = {.name = former->config.name,
             .http = former->config.http,
             .tls = former->config.tls,
             .dsn = former->dsn,
             .former_dir = former->documents};
  }
  std::error_code error;
  for (const auto& entry : std::filesystem::directory_iterator(config_dir, error)) {
    if (entry.path().extension() == ".toml") TakeAgentFile(entry.path(), log, &local);
  }
  return local;
}

Result<TlsFiles> FindAgentCertificate(const std::string& config_dir, const LocalAgent& local,
                                      const TlsFiles& own, bool make) {
  if (OwnIdentity() == nullptr) return TlsFiles();
  std::error_code error;
  const std::string ca_file = std::filesystem::absolute(own.authorities, error);

  const TlsFiles usual{config_dir + "/" + kAgentCertificate, "", ca_file};

  const TlsFiles with_ca_file{BesideFile(kAgentCertificate, ca_file), "", ca_file};
  for (const TlsFiles& files : {local.tls, usual, with_ca_file}) {
    const Result<std::string> text = ReadConfigFile(files.certificate);
    if (text.ok() && SecondsValid(*text).ok()) return files;
  }
  if (!std::filesystem::exists(config_dir + "/authority.key", error)) {
    return Status(Code::kNotFound,
                  Msg("there is no valid certificate for the agent: {}", {usual.certificate}),
                  Msg("put authority.key back into {}, and type the command again", {config_dir}));
  }
  if (make)
    RETURN_IF_ERROR(
        Certificates(config_dir, OwnIdentity()->institution).MakeForService("agent", "spse"));
  return usual;
}

Result<std::vector<Msg>> WriteAgentFiles(const std::string& config_dir, common::NewAgent agent) {
  std::vector<Msg> remarks;
  bool secret = false;
  for (common::AgentSource& source : agent.sources) {
    secret =
        secret || (source.is_database() && postgres::KeywordsOf(source.place).contains("password"));
    if (source.mapping.empty()) continue;
    const std::string file = source.MappingFile();
    if (mapping::Mapping::Parse(source.mapping, file).ok()) {
      RETURN_IF_ERROR(WriteAndKeep((config_dir + "/").append(file), source.mapping, false));
    } else {
      source.mapping.clear();
      remarks.push_back(Msg("The mapping in the log cannot be read, so the agent has none."));
    }
  }
  ASSIGN_OR_RETURN(const bool accepted,
                   AgentAccepts(config_dir, common::AgentFileText("takeover", agent)));
  if (!accepted) {
    for (common::AgentSource& source : agent.sources) {
      source.keys.clear();
      if (source.is_database()) source.keys["set_replica_identity"] = "true";
    }
    remarks.push_back(Msg("The agent refuses the settings in the log, so it has the usual ones."));
  }
  const std::string path = config_dir + "/agent.toml";
  RETURN_IF_ERROR(WriteAndKeep(path, common::AgentFileText("takeover", agent), secret));

  return remarks;
}

// Java takes its zone from TZ, or else from /etc/timezone, or else from /etc/localtime.
std::string ZoneOfJavasFile(const std::string& here) {
  const Result<std::string> file = ReadFile("/etc/timezone");
  const std::string name = file.ok() ? file->substr(0, file->find_first_of(" \r\n")) : "";
  if (name.empty() || std::getenv("TZ") != nullptr) return {};
  if (const std::string zone = ZoneOfTimezone(name); !zone.empty()) return zone;
  const auto its = ReadFile("/usr/share/zoneinfo/" + name), own = ReadFile("/etc/localtime");
  return its.ok() && own.ok() && *its != *own ? name : here;
}

}  // namespace kembar::office
