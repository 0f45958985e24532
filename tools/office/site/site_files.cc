// SPDX-License-Identifier: Apache-2.0
#include "tools/office/site/site_files.h"

#include <absl/strings/ascii.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>

#include "node/config/config.h"
#include "node/service/config_file.h"
#include "node/service/data_mount.h"
#include "node/service/files.h"
#include "node/service/host.h"
#include "node/service/language.h"
#include "node/service/own_address.h"
#include "proto/wire/identity.h"
#include "replicator/base/config_text.h"
#include "tools/common/client/log_handle.h"
#include "tools/common/postgres/connection.h"
#include "tools/common/settings/agent_file.h"
#include "tools/common/settings/site_edits.h"
#include "tools/office/site/certificates.h"
#include "tools/office/site/service_folders.h"
#include "tools/office/site/shared_trust.h"

namespace kembar::office {
namespace {

namespace fs = std::filesystem;

constexpr uint16_t kPagePortAfterNode = 42, kHttpPortAfterNode = 80;

// It lies below the node's port if the one above does not exist, or is the agent's.
uint16_t PortBesideNode(uint16_t node, uint16_t distance) {
  const int above = node + distance;
  const bool usable = above <= UINT16_MAX && above != ParseHostPort(common::kUsualAgentHttp)->port;
  return static_cast<uint16_t>(usable ? above : node - distance);
}

// The services must be able to read it, whatever the umask is.
Status WriteSiteFile(const std::string& dir, const char* name, const std::string& text) {
  return WriteFile(dir + "/" + name, text, {.mode = 0644});
}

// Gives the other institution the rights that the runbook needs, but only on the log that both
// sites hold.
Status WriteAccess(const NewSite& site, const std::string& institution, const std::string& draft) {
  std::string text = Fill(
      "# Written by kembarctl init. Who may do what at this site: docs/auditor/security.md\n"
      "# A change counts from the next call on. Nothing has to be restarted.\n#\n"
      "# To see what is in effect: sudo kembarctl access\n"
      "# When somebody leaves: sudo kembar-certificates revoke {}/person/NAME\n",
      {site.institution});
  text += common::OwnDrillEntry(site.institution);
  if (institution != site.institution)
    text += common::AccessEntries(institution, site.log, !site.joins_hub);
  return WriteSiteFile(draft, "access.toml", text);
}

Status WriteNode(const NewSite& site, const v1::Site& other, const std::string& institution,
                 const std::string& draft) {
  const std::string peer =
      other.name().empty() ? "" : common::WithPeer("", other.name(), other.address(), institution);
  const std::string logs = site.log.empty() ? "" : Quoted(site.log);
  const std::string role = site.hub ? "hub_for = [\"*\"]\n" : "";
  const std::string announced =
      site.address == site.listen ? "" : "\naddress = " + Quoted(site.address);
  return WriteSiteFile(draft, "kembard.toml",
                       "# Written by kembarctl init. Every key: docs/reference/configuration.md\n"
                       "[node]\nname = " +
                           Quoted(site.site) + "\nlisten = " + Quoted(site.listen) + announced +
                           "\nhttp = " + Quoted(HttpListenOf(site.listen)) +
                           "\ndata = " + Quoted(site.data) + "\ndisk_reserve = \"2GiB\"\n" + peer +
                           "\n[mirror]\n" + role + "accept_logs = [" + logs +
                           "]\n\n[page]\nlisten = " + Quoted(PageListenOf(site.listen)) +
                           "\ncertificate = \"page.pem\"\n\n[tls]\ncertificate = " +
                           Quoted("node-" + site.site + ".pem") +
                           "\nauthorities = \"authorities.pem\"\naccess = \"access.toml\"\n");
}

std::string AddressesOf(const NewSite& site, const v1::Site& other) {
  const bool only_itself = site.hub || other.name().empty();
  return LocalAddressOf(site.listen) + (only_itself ? "" : "," + other.address());
}

// A node that finds its folder empty takes it for a mount point without its disk. And it
// may not make a folder in one that belongs to root, such as /home.
Status PrepareDataFolder(const std::string& data) {
  std::error_code error;
  const bool only_root_can = ServiceUser() && !fs::exists(data, error) &&
                             !data.starts_with(kStateFolder + std::string("/"));
  if (!IsOnEmptyMountPoint(data) && !only_root_can) return {};
  fs::create_directories(data, error);
  if (error)
    return {Code::kIo, Msg("{}: {}", {Msg("cannot use {}", {data}), ErrnoMsg(error.value())})};
  RETURN_IF_ERROR(GiveToService(data));
  RETURN_IF_ERROR(WriteFile(data + "/README", "Kembar's data. Never change or delete a file.\n"));
  return GiveToService(data + "/README");
}

std::string NotifyFileText(const NewSite& site, const v1::Site& other,
                           const std::string& receiver_keys) {
  return Fill(
      "# Whom Kembar tells that something is wrong: docs/more/notify.md\n"
      "site = {}\nnodes = {}\n{}certificate = {}\nauthorities = {}\n\n"
      "# Enter your own addresses and your mail server.\n"
      "[[mail]]\nfrom = {}\n{}"
      "# user = \"kembar\"\n# password = \"\"\n\n"
      "# [[webhook]]\n# name = \"Mattermost\"\n# url = \"https://chat.example/hooks/abc\"\n",
      {Quoted(site.site), Quoted(AddressesOf(site, other)),
       site.hub || site.log.empty() ? "" : "logs = [" + Quoted(site.log) + "]\n",
       Quoted(site.dir + "/node-" + site.site + ".pem"), Quoted(site.dir + "/authorities.pem"),
       Quoted("kembar@" + site.institution), receiver_keys});
}

// The draft has everything but the receivers. Only notify.toml counts, and it may get a password.
Status WriteNotifyFiles(const NewSite& site, const v1::Site& other, const std::string& draft) {
  const MailReceivers sample{.to = {"lpse@" + site.institution}};
  RETURN_IF_ERROR(
      WriteSiteFile(draft, "notify.draft.toml",
                    NotifyFileText(site, other, MailReceiverKeys(sample) + MailVerifyKey(sample))));
  return site.mail.to.empty() ? Status() : WriteReceivers(site, other, draft);
}

// The name of a source has fewer kinds of characters than that of a database or a folder.
std::string SourceNameOf(std::string name) {
  constexpr size_t kNameBytesMax = 63;
  const auto unfit = [](char c) {
    return !absl::ascii_isalnum(static_cast<unsigned char>(c)) && c != '-' && c != '.';
  };
  std::replace_if(name.begin(), name.end(), unfit, '_');
  return name.substr(0, kNameBytesMax);
}

std::string AgentSections(const std::string& here, const std::string& there,
                          const std::string& log) {
  return common::AgentFileText("init", {"spse",
                                        log,
                                        common::kUsualAgentHttp,
                                        {here, there},
                                        {"agent-spse.pem", "", "authorities.pem"},
                                        {}});
}

Status WriteAgent(const std::string& dir, const std::string& first_sections,
                  const RecordedSources& recorded) {
  std::error_code error;
  const std::string mapping = dir + "/" + common::kMappingFile;
  const std::string sample = ContentOrNothing(InstalledFile(common::kMappingFile));
  if (!recorded.database.empty() && !sample.empty() && !fs::exists(mapping, error))
    RETURN_IF_ERROR(WriteSiteFile(dir, common::kMappingFile, sample));
  // A file that somebody has edited may have a password, and so a stricter mode.
  const Result<NewFile> like = LikeFile(dir + "/agent.toml");
  return WriteFile(dir + "/agent.toml",
                   first_sections + SourceSections(recorded, fs::exists(mapping, error)),
                   like.ok() ? *like : NewFile{.mode = 0644});
}

size_t WhereSourcesBegin(const std::string& text) {
  return std::min({text.find("\n[postgres]"), text.find("\n[documents]"), text.size()});
}

}  // namespace

std::string PageListenOf(const std::string& address) {
  const HostPort node = *ParseHostPort(address);
  return JoinHostPort(node.host, PortBesideNode(node.port, kPagePortAfterNode));
}

std::string HttpListenOf(const std::string& address) {
  return JoinHostPort("127.0.0.1",
                      PortBesideNode(ParseHostPort(address)->port, kHttpPortAfterNode));
}

std::vector<std::string> FirstPeople() { return {"operator", "colleague"}; }

Result<std::string> MakeCertificates(const NewSite& site, const std::string& draft) {
  Certificates certificates(draft, site.institution);
  RETURN_IF_ERROR(certificates.MakeCa());
  RETURN_IF_ERROR(certificates.MakeForService("node", site.site));
  for (const std::string& person : FirstPeople())
    RETURN_IF_ERROR(certificates.MakeForPerson(person));
  RETURN_IF_ERROR(certificates.MakeForDrill());
  // A takeover needs this one, and authority.key will be offline on that day.
  RETURN_IF_ERROR(certificates.MakeForService("agent", "spse"));
  ASSIGN_OR_RETURN(const HostPort at, ParseHostPort(site.listen));
  return certificates.MakeForPage(IsWildcard(at.host) ? client::HostName() : at.host);
}

Status PrepareData(const NewSite& site) {
  const std::string data = BesideFile(site.data, site.dir + "/kembard.toml");
  RETURN_IF_ERROR(PrepareDataFolder(data));
  return site.dir == common::kConfigDir ? OpenDataFolder(data) : Status();
}

Status WriteConfiguration(const NewSite& site, const v1::Site& self, const v1::Site& other,
                          const std::string& draft) {
  ASSIGN_OR_RETURN(const std::string institution,
                   InstitutionOf((other.name().empty() ? self : other).authority()));
  std::string trusted =
      common::WithCaCertificates(self.authority(), other.authority(), institution);
  // The other site may also bring revocations of this site's own institution.
  for (const std::string& whose : {institution, site.institution}) {
    ASSIGN_OR_RETURN(trusted, WithRevocations(trusted, other.authority(), whose, draft));
  }
  RETURN_IF_ERROR(WriteSiteFile(draft, "authorities.pem", trusted));
  if (!site.recorded.empty()) {
    RETURN_IF_ERROR(
        WriteAgent(draft, AgentSections(LocalAddressOf(site.listen), other.address(), site.log),
                   site.recorded));
  }
  RETURN_IF_ERROR(WriteNotifyFiles(site, other, draft));
  RETURN_IF_ERROR(WriteAccess(site, institution, draft));
  RETURN_IF_ERROR(common::WriteSavedSites(
      draft, {AddressesOf(site, other), site.site, site.dir + "/person-operator.pem",
              site.dir + "/agent-drill.pem", site.dir + "/authorities.pem"}));
  return WriteNode(site, other, institution, draft);
}

Status WriteReceivers(const NewSite& site, const v1::Site& other, const std::string& dir) {
  std::string keys = MailReceiverKeys(site.mail) + MailVerifyKey(site.mail);
  if (ReaderLanguage() == Language::kIndonesian) keys += "language = \"id\"\n";
  std::optional<SystemUser> owner = ServiceUser();
  if (owner) owner->user = 0;  // the service's group may only read it
  return WriteFile(dir + "/notify.toml", NotifyFileText(site, other, keys),
                   {.mode = 0640, .owner = owner});
}

// While PostgreSQL is down, any user could put a socket of his own into /tmp.
std::string SocketKeywords(const std::string& socket_dir) {
  return "host=" + socket_dir + (socket_dir == kTmpSocketDir ? " requirepeer=postgres" : "");
}

std::string AgentDsnOf(const RecordedSources& recorded) {
  std::string dsn = SocketKeywords(recorded.socket_dir);
  if (recorded.port != kUsualPostgresPort) dsn += " port=" + recorded.port;
  if (SourceNameOf(recorded.database) == recorded.database)
    return dsn + " dbname=" + recorded.database;
  postgres::AppendOption("dbname", recorded.database, &dsn);
  return dsn;
}

std::string SourceSections(const RecordedSources& recorded, bool with_mapping) {
  std::vector<common::AgentSource> sources;
  if (!recorded.database.empty()) {
    sources.push_back({std::string(kDatabaseSources) + SourceNameOf(recorded.database),
                       AgentDsnOf(recorded),
                       with_mapping ? common::kMappingFile : "",
                       {{"set_replica_identity", "true"}}});
  }
  if (!recorded.documents.empty()) {
    const fs::path folder = (fs::path(recorded.documents) / "").parent_path();
    sources.push_back({std::string(kDocumentsSources) + SourceNameOf(folder.filename().string()),
                       recorded.documents,
                       "",
                       {}});
  }
  return common::SourceSections(sources);
}

std::optional<RecordedSources> RecordedIfUnedited(const common::AgentFile& file) {
  std::map<std::string, std::string> dsn = postgres::KeywordsOf(file.dsn);
  dsn.emplace("port", kUsualPostgresPort);
  const RecordedSources recorded{dsn["dbname"], file.documents, dsn["port"],
                                 dsn["host"] == kTmpSocketDir ? kTmpSocketDir : kSocketDir};
  const std::string sections = file.text.substr(WhereSourcesBegin(file.text));
  const bool unedited =
      sections == SourceSections(recorded, true) || sections == SourceSections(recorded, false);
  return unedited && !recorded.empty() ? std::optional(recorded) : std::nullopt;
}

Status ChangeRecorded(const std::string& dir, const RecordedSources& recorded, bool adds) {
  std::error_code error;
  if (fs::exists(dir + "/agent.toml", error)) {
    ASSIGN_OR_RETURN(const common::AgentFile file, common::ReadAgentFile(dir + "/agent.toml"));
    return WriteAgent(dir, adds ? file.text : file.text.substr(0, WhereSourcesBegin(file.text)),
                      recorded);
  }
  ASSIGN_OR_RETURN(const common::SavedSites saved, common::ReadSavedSites(dir));
  if (!fs::exists(dir + "/agent-spse.pem", error)) {
    ASSIGN_OR_RETURN(const std::string ca_pem, ReadConfigFile(dir + "/authority.pem"));
    ASSIGN_OR_RETURN(const std::string institution, InstitutionOf(ca_pem));
    RETURN_IF_ERROR(Certificates(dir, institution)
                        .MakeForService("agent", "spse")
                        .WithHint(Msg("put authority.key back into /etc/kembar, and try again")));
  }
  const std::string& nodes = saved.nodes;
  return WriteAgent(
      dir, AgentSections(nodes.substr(0, nodes.find(',')), nodes.substr(nodes.rfind(',') + 1), ""),
      recorded);
}

std::string PageAddressIn(const std::string& dir) {
  const std::string file = dir + "/kembard.toml";
  const Result<NodeConfig> node = ParseConfig(ContentOrNothing(file), file);
  const Result<HostPort> at = node.ok() ? ParseHostPort(node->page.listen) : node.status();
  if (!at.ok()) return {};
  return "https://" + JoinHostPort(IsWildcard(at->host) ? client::HostName() : at->host, at->port) +
         "/";
}

std::string DataFolderIn(const std::string& dir) {
  const Result<NodeConfig> node = LoadConfig(dir + "/kembard.toml");
  return node.ok() ? node->data : "";
}

}  // namespace kembar::office
