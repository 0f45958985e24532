// SPDX-License-Identifier: Apache-2.0
// local_files.h — the files of this server that a takeover reads and writes: the
// agent's configuration and certificate, and Java's time zone. Every path comes from here or from
// the command line, and none from the log.
//
// Thread-safety: none.
#pragma once

#include <algorithm>
#include <string>
#include <vector>

#include "node/connection/credentials.h"
#include "tools/common/settings/agent_file.h"
#include "tools/common/settings/takeover_file.h"

namespace kembar::office {

// `source leave` gives agent.toml this name.
inline constexpr char kRetiredAgentFile[] = "agent.toml.retired";
// A takeover keeps a file that it replaces under a name that ends with this.
inline constexpr char kKeptSuffix[] = ".before-takeover";

// What the configurations of agents in a directory say about one log.
struct LocalAgent {
  std::string name, http;  // of agent.toml
  TlsFiles tls;
  std::string dsn = {};               // with which it records, or has recorded
  std::vector<std::string> sources;   // that agent.toml records
  std::string dir;                    // that it records
  std::string former_dir;             // that it recorded before the office left this server
  bool other_log = false;             // it is about another log
  std::string warm_dir;               // of any file
  std::vector<std::string> standbys;  // their names in the log
  common::AgentConfig config = {};    // of agent.toml, if that is about this log
  int process = 0;                    // that runs with it; 0: none

  bool KeepsWarmDatabase() const {
    return std::ranges::any_of(standbys, [](auto& one) { return one.ends_with("/database"); });
  }
};
LocalAgent ReadLocalAgent(const std::string& config_dir, const std::string& log);

// Returns the files with which an agent can connect; all are empty without TLS. `own` are those of
// this program. If the certificate is missing and the CA's key is here, `make` creates it.
Result<TlsFiles> FindAgentCertificate(const std::string& config_dir, const LocalAgent& local,
                                      const TlsFiles& own, bool make);

// Writes agent.toml and the mappings, and keeps the earlier ones beside them. Returns a remark for
// each part that the agent would refuse, and that was left out.
Result<std::vector<Msg>> WriteAgentFiles(const std::string& config_dir, common::NewAgent agent);

// Returns ZoneFacts::java for this server, whose own zone is `here`.
std::string ZoneOfJavasFile(const std::string& here);

}  // namespace kembar::office
