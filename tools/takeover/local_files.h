// SPDX-License-Identifier: Apache-2.0
// local_files.h — the files of this server that a takeover reads and writes: takeover.toml, the
// agent's configuration, and the agent's certificate. Every path comes from here or from the
// command line, and none from the log.
//
// Thread-safety: none.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "proto/wire/credentials.h"
#include "tools/capture/office.h"

namespace kembar::ctl {

inline constexpr char kTakeoverFile[] = "takeover.toml";

// The file takeover.toml. If it exists, this site was set up to take over.
struct TakeoverConfig {
  bool exists = false;
  std::string log, database, port, dir, owner;
};
Result<TakeoverConfig> ReadTakeoverConfig(const std::string& config_dir);

// What the configurations of agents in a directory say about one log.
struct LocalAgent {
  std::map<std::string, std::string> agent, tls;  // these sections of agent.toml
  std::vector<std::string> sources;               // that agent.toml records
  std::string dir;                                // that it records
  bool other_log = false;                         // it is about another log
  std::string warm_dir;                           // of any file
  std::vector<std::string> standbys;              // their names in the log
};
LocalAgent ReadLocalAgent(const std::string& config_dir, const std::string& log);

// Returns the files with which an agent can connect; all are empty without TLS. `own` are those of
// this program. If the certificate is missing and the authority's key is here, `make` creates it.
Result<TlsFiles> FindAgentCertificate(const std::string& config_dir, const LocalAgent& local,
                                      const TlsFiles& own, bool make);

struct AgentSource {
  std::string source;  // "postgres/NAME" or "documents/NAME"
  std::string place;   // the DSN or the directory
  std::string mapping;
  capture::CarriedKeys keys;
};
struct NewAgent {
  std::string name, log, http;
  std::vector<std::string> nodes;
  TlsFiles tls;
  std::vector<AgentSource> sources;
};
// Pure.
std::string AgentFileText(const NewAgent& agent);
// Writes agent.toml and the mappings, and keeps the earlier ones beside them. Returns a remark for
// each part that the agent would refuse, and that was left out.
Result<std::vector<std::string>> WriteAgentFiles(const std::string& config_dir, NewAgent agent);

}  // namespace kembar::ctl
