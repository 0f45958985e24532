// SPDX-License-Identifier: Apache-2.0
#include "tools/takeover/local_files.h"

#include <absl/strings/str_join.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>

#include "node/service/files.h"
#include "node/service/host.h"
#include "proto/wire/identity.h"
#include "replicator/base/config_text.h"
#include "tools/capture/mapping.h"
#include "tools/site/certificates.h"
#include "tools/site/this_server.h"
#include "tools/terminal/format.h"

namespace kembar::ctl {
namespace {

constexpr char kAgentCertificate[] = "agent-spse.pem";
constexpr char kKeptSuffix[] = ".before-takeover";

bool IsOfDatabase(const AgentSource& source) { return source.source.starts_with(kDatabaseSources); }

std::string MappingFileOf(const AgentSource& source) {
  return IsOfDatabase(source) ? "spse-mapping.toml" : "documents-mapping.toml";
}

Status CheckAbsolute(const std::string& path) {
  if (path.starts_with('/')) return {};
  return {Code::kInvalid, Quoted(path) + " does not begin with /"};
}

void TakeAgentFile(const std::filesystem::path& path, const std::string& log, LocalAgent* local) {
  const Result<std::string> text = ReadConfigFile(path);
  const Result<ConfigFile> file =
      !text.ok() ? text.status()
                 : ConfigFile::Parse(*text, path,
                                     {"[agent]", "[tls]", "[postgres]", "[documents]", "[sink]",
                                      "[documents_sink]", kTopOfFile});
  if (!file.ok() || !file->Has("agent")) return;  // it is another file, or no agent runs with it
  std::map<std::string, std::string> agent = file->One("agent").Texts();
  const bool other_log = !agent["log"].empty() && agent["log"] != log;
  if (path.filename() == "agent.toml") {
    local->agent = agent;
    local->tls = file->One("tls").Texts();
    local->other_log = other_log;
    for (const std::string section : {"postgres", "documents"}) {
      if (file->Has(section))
        local->sources.push_back(section + "/" + file->One(section).Texts()["name"]);
    }
    if (!other_log) local->dir = file->One("documents").Texts()["dir"];
  }
  if (other_log) return;
  const std::string institution = OwnIdentity() == nullptr ? "" : OwnIdentity()->institution + "/";
  const std::string standby = kStandbyPrefix + institution + agent["name"];
  if (file->Has("sink")) local->standbys.push_back(standby + "/database");
  if (!file->Has("documents_sink")) return;
  local->standbys.push_back(standby + "/documents");
  local->warm_dir = file->One("documents_sink").Texts()["dir"];
}

Status WriteAndKeep(const std::string& path, const std::string& text, bool secret) {
  const Result<std::string> before = ReadConfigFile(path);
  if (before.ok() && *before == text) return {};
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

Result<TakeoverConfig> ReadTakeoverConfig(const std::string& config_dir) {
  TakeoverConfig config;
  const std::string path = config_dir + "/" + kTakeoverFile;
  std::error_code error;
  config.exists = std::filesystem::exists(path, error);
  if (!config.exists) return config;
  ASSIGN_OR_RETURN(const std::string text, ReadConfigFile(path));
  ASSIGN_OR_RETURN(const ConfigFile file, ConfigFile::Parse(text, path, {"[takeover]"}));
  const ConfigRange absolute{.text = "an absolute path", .check = CheckAbsolute};
  RETURN_IF_ERROR(file.One("takeover")
                      .Read({{"log", &config.log, kAnyText, "as --log"},
                             {"database", &config.database, kAnyText, "as --database"},
                             {"port", &config.port, kAnyText, "of the PostgreSQL of this server"},
                             {"dir", &config.dir, absolute, "as --dir"},
                             {"owner", &config.owner, kAnyText, "as --owner"}}));
  return config;
}

LocalAgent ReadLocalAgent(const std::string& config_dir, const std::string& log) {
  LocalAgent local;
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
  const std::string authorities = std::filesystem::absolute(own.authorities, error);
  std::map<std::string, std::string> tls = local.tls;
  const std::string beside = config_dir + "/agent.toml";
  const TlsFiles usual{config_dir + "/" + kAgentCertificate, "", authorities};
  const TlsFiles configured{BesideFile(tls["certificate"], beside), BesideFile(tls["key"], beside),
                            BesideFile(tls["authorities"], beside)};
  const TlsFiles with_authorities{BesideFile(kAgentCertificate, authorities), "", authorities};
  for (const TlsFiles& files : {configured, usual, with_authorities}) {
    const Result<std::string> text = ReadConfigFile(files.certificate);
    if (text.ok() && SecondsValid(*text).ok()) return files;
  }
  if (!std::filesystem::exists(config_dir + "/authority.key", error)) {
    return Status(Code::kNotFound,
                  Say("there is no valid certificate for the agent: {}", {usual.certificate}),
                  Say("put authority.key back into {}, and type the command again", {config_dir}));
  }
  if (make)
    RETURN_IF_ERROR(
        Certificates(config_dir, OwnIdentity()->institution).MakeForService("agent", "spse"));
  return usual;
}

std::string AgentFileText(const NewAgent& agent) {
  const auto line = [](const std::string& key, const std::string& value) {
    return value.empty() ? "" : key + " = " + Quoted(value) + "\n";
  };
  const auto quote = [](std::string* list, const std::string& node) { *list += Quoted(node); };
  std::string text = "# Written by kembarctl takeover. Every key: docs/agent.md\n[agent]\n" +
                     line("name", agent.name) + "nodes = [" +
                     absl::StrJoin(agent.nodes, ", ", quote) + "]\n" + line("log", agent.log) +
                     line("http", agent.http);
  if (!agent.tls.certificate.empty()) {
    text += "\n[tls]\n" + line("certificate", agent.tls.certificate) + line("key", agent.tls.key) +
            line("authorities", agent.tls.authorities);
  }
  for (const AgentSource& source : agent.sources) {
    const bool database = IsOfDatabase(source);
    text += database ? "\n[postgres]\n" : "\n[documents]\n";
    text += line("name", source.source.substr(source.source.find('/') + 1));
    text += line(database ? "dsn" : "dir", source.place);
    if (!source.mapping.empty()) text += line("mapping", MappingFileOf(source));
    for (const auto& [key, value] : source.keys)
      text.append(key).append(" = ").append(value) += "\n";
  }
  return text;
}

Result<std::vector<std::string>> WriteAgentFiles(const std::string& config_dir, NewAgent agent) {
  std::vector<std::string> remarks;
  bool secret = false;
  for (AgentSource& source : agent.sources) {
    secret = secret || (IsOfDatabase(source) && KeywordsOf(source.place).contains("password"));
    if (source.mapping.empty()) continue;
    const std::string file = MappingFileOf(source);
    if (capture::Mapping::Parse(source.mapping, file).ok()) {
      RETURN_IF_ERROR(WriteAndKeep((config_dir + "/").append(file), source.mapping, false));
    } else {
      source.mapping.clear();
      remarks.push_back(Say("The mapping in the log cannot be read, so the agent has none."));
    }
  }
  ASSIGN_OR_RETURN(const bool accepted, AgentAccepts(config_dir, AgentFileText(agent)));
  if (!accepted) {
    for (AgentSource& source : agent.sources) {
      source.keys.clear();
      if (IsOfDatabase(source)) source.keys["set_replica_identity"] = "true";
    }
    remarks.push_back(Say("The agent refuses the settings in the log, so it has the usual ones."));
  }
  const std::string path = config_dir + "/agent.toml";
  RETURN_IF_ERROR(WriteAndKeep(path, AgentFileText(agent), secret));

  return remarks;
}

}  // namespace kembar::ctl
