// SPDX-License-Identifier: Apache-2.0
// site_files.h — writes the certificates and the configuration of a new site.
//
// Thread-safety: none.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "kembar/v1/join.pb.h"
#include "replicator/base/status.h"
#include "tools/common/postgres/dsn.h"
#include "tools/office/site/receivers.h"
#include "tools/office/site/this_server.h"

namespace kembar::office {

using postgres::kSocketDir;
inline constexpr char kTmpSocketDir[] = "/tmp";  // that of a server that was built from source
inline constexpr char kUsualPostgresPort[] = "5432";
inline constexpr char kUsualDatabase[] = "epns_prod";
inline constexpr char kUsualUploads[] = "/home/file/file_prod";

// What the agent of this server records. An empty value: nothing of that kind.
struct RecordedSources {
  std::string database;
  std::string documents;
  std::string port = kUsualPostgresPort;
  std::string socket_dir = kSocketDir;

  bool empty() const { return database.empty() && documents.empty(); }
  bool operator==(const RecordedSources&) const = default;
};

struct NewSite {
  std::string site, institution, address, log;
  std::string listen;  // it differs from `address` behind a router
  RecordedSources recorded;
  std::string data = "/var/lib/kembar/data";
  std::string dir = common::kConfigDir;
  bool joins_hub = false;  // the other site only keeps copies
  MailReceivers mail = {};
  bool hub = false;  // this site only keeps copies
};

// Where the page of a new site listens: beside the node's `address`. Port 7401 gives 7443.
std::string PageListenOf(const std::string& address);
// Where its status page and its metrics listen. Port 7401 gives 127.0.0.1:7481.
std::string HttpListenOf(const std::string& address);

// The server's operator, whoever that is, and a colleague. Only a second person can approve of a
// loss.
std::vector<std::string> FirstPeople();

// Creates in the folder `draft` the institution's CA, and certificates for the node, the agents,
// the first people and the page. Returns the fingerprint of the page's certificate.
Result<std::string> MakeCertificates(const NewSite& site, const std::string& draft);
// Makes the data directory, if the node could not, and lets the service reach it.
Status PrepareData(const NewSite& site);
// Writes all files of the configuration into `draft`. A new hub has an empty `other`, and no log.
Status WriteConfiguration(const NewSite& site, const v1::Site& self, const v1::Site& other,
                          const std::string& draft);
// Writes notify.toml into `dir`, with the receivers of `site`.
Status WriteReceivers(const NewSite& site, const v1::Site& other, const std::string& dir);

// The part of a DSN that names this folder of sockets. Pure.
std::string SocketKeywords(const std::string& socket_dir);
// The DSN with which the agent reaches a database of this server. Pure.
std::string AgentDsnOf(const RecordedSources& recorded);
// The sections of agent.toml that say what is recorded. Pure.
std::string SourceSections(const RecordedSources& recorded, bool with_mapping);
// What this file records, if its sections are as SourceSections has written them. Pure.
std::optional<RecordedSources> RecordedIfUnedited(const common::AgentFile& file);
// Writes agent.toml on a server that is set up, and the agent's certificate if it has none. The
// sections before those of the sources stay as they are. With `adds`, its sources stay too.
Status ChangeRecorded(const std::string& dir, const RecordedSources& recorded, bool adds = false);

// The address of the page that the kembard.toml in `dir` sets up. Empty: none, or not known.
std::string PageAddressIn(const std::string& dir);
// The same for the node's data directory.
std::string DataFolderIn(const std::string& dir);

}  // namespace kembar::office
