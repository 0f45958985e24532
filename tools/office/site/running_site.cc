// SPDX-License-Identifier: Apache-2.0
#include "tools/office/site/running_site.h"

#include <absl/strings/str_join.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <csignal>
#include <filesystem>

#include "node/config/config.h"
#include "node/config/role.h"
#include "node/service/config_file.h"
#include "node/service/files.h"
#include "node/service/own_address.h"
#include "proto/wire/convert.h"
#include "replicator/base/config_text.h"
#include "replicator/base/escape.h"
#include "replicator/base/utf8.h"
#include "replicator/schema/limits.h"
#include "replicator/text/texts.h"
#include "tools/common/client/package_labels.h"
#include "tools/common/settings/site_edits.h"
#include "tools/office/site/shared_trust.h"
#include "tools/office/site/site_access.h"
#include "tools/office/site/site_identity.h"
#include "tools/office/site/this_server.h"

namespace kembar::office {
namespace {

constexpr char kNodeFile[] = "kembard.toml";
constexpr client::Millis kMemberWait = std::chrono::minutes(2);
constexpr size_t kHandedNamedMax = 5;

Status RewriteSiteFile(const std::string& file, const std::string& text) {
  ASSIGN_OR_RETURN(const NewFile as_before, LikeFile(file));  // notify.toml may hold a password
  const Status written = WriteFile(file, text, as_before);
  return ::geteuid() == 0 ? written : written.WithHint(Msg("type the command with sudo"));
}

// Adds an address to the key `node` of kembarctl.toml, unless the file has it already. That shows
// when WithAddress finds something to replace.
std::string WithSeed(std::string text, const std::string& address) {
  constexpr std::string_view kKey = "\nnode = \"";
  const size_t key = text.find(kKey);
  const size_t end = key == text.npos ? key : text.find('"', key + kKey.size());
  if (end == text.npos || common::WithAddress(text, address, "") != text) return text;
  return text.insert(end, "," + address);
}

Status TryPutMember(const client::LogHandle& handle, const v1::Site& site) {
  RETURN_IF_ERROR(handle.Open());
  client::Cluster* const cluster = handle.cluster();
  ASSIGN_OR_RETURN(const client::NodeView* primary,
                   cluster->WaitForPrimary(handle.log(), handle.deadline()));
  Config config;
  RETURN_IF_ERROR(FromProto(primary->Log(handle.log())->control().config(), &config));
  const Config before = config;
  // The primary makes a new site a member as soon as that site holds all records.
  if (config.Find(site.name()) == nullptr) config.left_out.push_back({site.name(), ""});
  for (std::vector<Member>* members : {&config.members, &config.left_out}) {
    const auto found = std::ranges::find(*members, site.name(), &Member::name);
    if (found != members->end()) found->address = site.address();
  }
  if (config == before) return {};
  auto request = client::RequestFor<v1::ConfigRequest>(handle.log());
  ToProto(config, request.mutable_config());
  request.set_actor(client::Actor());
  request.set_reason(site.name() + " has joined");
  return client::Call(cluster->Stubs(primary->address)->admin.get(), &v1::Admin::Stub::ChangeConfig,
                      request, handle.timeout(), Msg("change log {}", {handle.log()}))
      .status();
}

HubSigns ReadHubSigns(const std::string& node_file, const v1::StatusResponse& here) {
  return {.logs = static_cast<size_t>(here.logs_size()),
          .prepared_for_spse = IsPreparedForSpse(node_file)};
}

// Whether this site has taken its peer `name` in as a hub.
Result<bool> KnowsAsHub(const SiteFiles& site, const std::string& name) {
  if (!site.peers.contains(name)) return false;
  ASSIGN_OR_RETURN(const std::string access, ReadConfigFile(site.access_file));
  return common::HasEntryOfHub(access, site.peers.at(name).institution);
}

}  // namespace

v1::Site SiteFiles::Describe(const std::string& site) const {
  const auto peer = peers.find(site);
  const Peer known = site == name          ? Peer{address, institution}
                     : peer != peers.end() ? peer->second
                                           : Peer();
  v1::Site described;
  described.set_name(site);
  described.set_address(known.address);
  const std::string cas = absl::StrJoin(common::CaCertificatesOf(ca_bundle, known.institution), "");
  if (!cas.empty()) described.set_authority(cas + RevocationLinesOf(ca_bundle, known.institution));
  return described;
}

Result<SiteFiles> ReadSiteFiles(const std::string& dir) {
  const std::string file = dir + "/" + kNodeFile;
  ASSIGN_OR_RETURN(const NodeConfig node, LoadConfig(file));
  if (node.tls.certificate.empty() || node.access.empty()) {
    return Status(Code::kPrecondition,
                  Msg("kembard.toml must name a certificate and an access file in [tls]"),
                  Msg("see {}", {"docs/auditor/security.md"}));
  }
  SiteFiles site;
  site.name = node.name;
  site.hub = IsHubFor(node, kEveryLog);
  site.listen = node.listen;
  site.address = node.address;
  site.ca_file = node.tls.authorities;
  site.access_file = node.access;
  ASSIGN_OR_RETURN(site.ca_bundle, ReadConfigFile(site.ca_file));
  ASSIGN_OR_RETURN(const std::string certificate, ReadConfigFile(node.tls.certificate));
  ASSIGN_OR_RETURN(const Identity self, kembar::Identify(certificate, site.ca_bundle));
  site.institution = self.institution;
  Status damage;  // doctor reports it
  ASSIGN_OR_RETURN(const ReceivedRevocations received,
                   ReadReceivedRevocations(node, site.ca_bundle, &damage));
  for (const auto& [issuer, of_ca] : received.by_issuer()) {
    for (const auto& [one, from] : of_ca) {
      // No line can limit a serial number to a time.
      if (one.serial.empty() || one.issued_until_us == 0) site.ca_bundle += "\n" + one.Line();
    }
  }
  for (const PeerConfig& peer : node.peers)
    site.peers[peer.name] = {peer.address, peer.institution};
  return site;
}

Result<bool> IsHubOf(const std::string& dir, const v1::StatusResponse& here,
                     const std::string& other) {
  const std::string file = dir + "/" + kNodeFile;
  ASSIGN_OR_RETURN(const NodeConfig node, LoadConfig(file));
  const Result<common::SavedSites> saved = common::ReadSavedSites(dir);
  HubSigns signs = ReadHubSigns(file, here);
  // A kembarctl.toml that cannot be read is an error only if the answer may depend on it.
  signs.asks_other_sites = !saved.ok() || saved->nodes.find(',') != std::string::npos;
  if (IsHubOfPeer(node, signs, other, LogsOfSite(here, other))) return true;
  RETURN_IF_ERROR(saved.status());
  return false;
}

Msg AdviceToJoinAgain(const std::string& dir, const v1::StatusResponse& here) {
  const Result<NodeConfig> node = LoadConfig(dir + "/" + kNodeFile);
  if (!node.ok() || node->name != here.node() || here.logs_size() != 1 ||
      here.logs(0).role() != v1::ROLE_PRIMARY)
    return {};
  const auto set_aside = [](const std::string& path) {
    const std::string folder = (std::filesystem::path(path) / "").parent_path().string();
    return " && sudo mv -T " + ShellWord(folder) + " " + ShellWord(folder + ".unused");
  };
  return Msg(
      "if this server replaces a lost one, it may have joined the wrong node. Ask the mirror's "
      "staff which node holds the data, and let them run {} there. Before you run the command "
      "that it prints, set this server's empty log and settings aside: {}",
      {"kembarctl invite " + node->name,
       "sudo systemctl stop kembard" + set_aside(node->data) + set_aside(dir)});
}

// Stages an edit in memory, on top of earlier ones. A file that does not exist is skipped. `before`
// lets Write detect a concurrent change (optimistic locking), and roll back.
Status SiteChanges::Edit(const std::string& file,
                         const std::function<Result<std::string>(std::string)>& edit) {
  std::error_code error;
  if (!std::filesystem::exists(file, error)) return {};
  auto text = std::ranges::find(texts_, file, &Text::file);
  if (text == texts_.end()) {
    ASSIGN_OR_RETURN(const std::string before, ReadConfigFile(file));
    text = texts_.insert(text, Text{file, before, before});
  }
  ASSIGN_OR_RETURN(text->after, edit(text->after));
  if (text->after == text->before || !file.ends_with(".toml")) return {};
  return ConfigFile::Parse(text->after, file, {kTopOfFile}).status();
}

Status SiteChanges::Write(const std::function<Status()>& then) const {
  // A failover may lie between, and another invitation may have ended meanwhile.
  for (const Text& text : texts_) {
    ASSIGN_OR_RETURN(const std::string now, ReadConfigFile(text.file));
    if (now == text.before) continue;
    return {Code::kPrecondition, Msg("somebody else has just changed {}", {text.file}),
            Msg("type the same command again")};
  }
  Status done;
  for (const Text& text : texts_) {
    if (done.ok() && text.after != text.before) done = RewriteSiteFile(text.file, text.after);
  }
  if (done.ok()) done = then();
  for (auto text = texts_.rbegin(); !done.ok() && text != texts_.rend(); ++text) {
    if (text->after != text->before && ContentOrNothing(text->file) == text->after)
      RETURN_IF_ERROR(RewriteSiteFile(text->file, text->before).Prepend(done.what()));
  }
  return done;
}

Status SiteChanges::Trust(const std::string& dir, const v1::Site& other,
                          const LogSharing& sharing) {
  ASSIGN_OR_RETURN(const SiteFiles site, ReadSiteFiles(dir));
  ASSIGN_OR_RETURN(const std::string institution, InstitutionOf(other.authority()));
  if (!IsPlainName(sharing.log, kLogIdBytesMax)) {
    return {Code::kInvalid, Msg("no log can have the name {}", {Quoted(sharing.log)})};
  }
  const std::string old_address = site.Describe(other.name()).address();
  const auto moved = [&](std::string text) {
    return common::WithAddress(std::move(text), old_address, other.address());
  };
  // The rights come before the CA, because a node that has no entry may copy every log.
  RETURN_IF_ERROR(Edit(site.access_file, [&](const std::string& text) {
    if (institution == site.institution) return text;
    if (sharing.may_be_hub) return common::WithAccessForNow(text, institution, sharing.log);
    return common::WithAccess(text, institution, sharing.log, sharing.administer);
  }));
  RETURN_IF_ERROR(Edit(site.ca_file, [&](std::string pem) {
    // If none is left, a person has allowed them: see InspectNewcomer.
    const std::string cas = WithoutDistrustedCas(other.authority(), institution, pem);
    pem = common::WithCaCertificates(std::move(pem), cas.empty() ? other.authority() : cas,
                                     institution);
    return WithRevocations(std::move(pem), other.authority(), institution, dir);
  }));
  RETURN_IF_ERROR(Edit(dir + "/" + common::kSavedSitesFile, [&](const std::string& text) {
    return sharing.ask_it ? WithSeed(moved(text), other.address()) : moved(text);
  }));
  RETURN_IF_ERROR(Edit(dir + "/agent.toml", moved));
  for (const char* file : {"notify.toml", "notify.draft.toml"}) {
    RETURN_IF_ERROR(Edit(dir + "/" + file, [&](const std::string& text) {
      return common::WithWatchedLog(moved(text), sharing.log);
    }));
  }
  RETURN_IF_ERROR(Edit(dir + "/" + kNodeFile, [&](const std::string& text) {
    return common::WithListValue(common::WithPeer(text, other.name(), other.address(), institution),
                                 "accept_logs", sharing.log);
  }));
  return {};
}

Status SiteChanges::BecomeHub(const std::string& dir, const v1::StatusResponse& here,
                              const std::string& log) {
  if (!here.has_hub()) return {};  // that node would refuse its file
  const std::string file = dir + "/" + kNodeFile;
  ASSIGN_OR_RETURN(const NodeConfig node, LoadConfig(file));
  const bool only_hub = IsOnlyHub(node, ReadHubSigns(file, here));
  return Edit(file, [&](const std::string& text) {
    return common::WithHubFor(text, only_hub ? kEveryLog : log);
  });
}

Status SiteChanges::AddReceivers(const std::string& dir, const MailReceivers& mail,
                                 const std::string& log) {
  if (mail.to.empty()) return {};
  const std::string file = dir + "/notify.toml";
  // A file with only this section would end `no-notifier`, although nobody hears of the other logs.
  if (std::error_code error; !std::filesystem::exists(file, error)) {
    return {Code::kNotFound, Msg("--mail-to needs {}, which this site does not have", {file}),
            Msg("first enter this site's own receivers, as docs/more/notify.md says")};
  }
  ASSIGN_OR_RETURN(const SiteFiles site, ReadSiteFiles(dir));
  return Edit(file, [&](const std::string& text) {
    return WithReceiversOfLog(text, mail, log, site.institution);
  });
}

Status ReloadNode(const std::string& dir) {
  if (const int process = DaemonProcess("kembard", dir + "/" + kNodeFile); process != 0) {
    if (::kill(process, SIGHUP) == 0) return {};
  } else if (HasSystemd()) {
    return RunToEnd({"systemctl", "reload", "kembard"});
  }
  return {Code::kIo, Msg("kembard cannot be told to read its configuration again"),
          Msg("sudo systemctl reload kembard")};
}

Result<client::LogHandle> OpenSite(const client::LogHandle& handle, const std::string& dir) {
  if (!IsConfigured(dir)) {
    return Status(Code::kNotFound, Msg("this server is not set up"), Msg("sudo kembarctl init"));
  }
  if (::access(dir.c_str(), W_OK) != 0) {
    return Status(Code::kDenied, Msg("{} cannot be changed", {dir}),
                  Msg("type the command with sudo"));
  }
  ASSIGN_OR_RETURN(const SiteFiles site, ReadSiteFiles(dir));
  ASSIGN_OR_RETURN(const common::SavedSites saved, common::ReadSavedSites(dir));
  if (dir != common::kConfigDir)
    RETURN_IF_ERROR(UseTls({saved.certificate, "", saved.authorities}));
  return handle.OfNodes(LocalAddressOf(site.listen));
}

Result<v1::StatusResponse> AskOwnNode(const client::LogHandle& handle) {
  client::ChannelPool channels;
  Result<v1::StatusResponse> status =
      client::Call(channels.Get(handle.options().nodes)->admin.get(), &v1::Admin::Stub::Status,
                   v1::StatusRequest(), handle.timeout(), Msg::Plain(handle.options().nodes));
  return status.ok() ? status : status.status().WithHint(Msg("sudo kembarctl doctor"));
}

std::vector<std::string> SitesOf(const v1::LogStatus& log) {
  std::vector<std::string> names;
  const v1::Config& config = log.control().config();
  for (const auto* members : {&config.members(), &config.left_out()}) {
    for (const v1::Member& member : *members) names.push_back(member.name());
  }
  return names;
}

Status PutMember(const client::LogHandle& handle, const std::string& log, const v1::Site& site) {
  const client::LogHandle of_log = handle.OfLog(log);
  const client::Deadline deadline = client::Deadline::After(kMemberWait);
  client::Backoff backoff(client::Millis(500), client::Millis(2'000));
  while (true) {
    const Status put = TryPutMember(of_log, site);
    const bool lasts = put.code() == Code::kDenied || put.code() == Code::kInvalid;
    if (put.ok() || lasts || !backoff.Wait(deadline)) {
      return put.WithHint(Msg("the sites trust each other now; type both commands again"));
    }
  }
}

void NameHandedPackages(const client::LogHandle& own, const v1::StatusResponse& here,
                        const std::string& name) {
  client::Audience* const audience = own.audience();
  audience->Note(
      Msg("This site knows {} already. A new server of that name takes its place and its "
          "rights. Another office needs another name.",
          {name}));
  client::ChannelPool channels;
  for (const std::string& log : LogsOfSite(here, name)) {
    std::vector<v1::Package> packages;
    const auto add = [&packages](const v1::ListPackagesResponse& part) {
      packages.insert(packages.end(), part.packages().begin(), part.packages().end());
      return true;
    };
    auto request = client::RequestFor<v1::ListPackagesRequest>(log);
    request.set_with_codes(true);
    const Status listed =
        client::ReadStream(channels.Get(own.options().nodes)->tender,
                           &v1::Tender::Stub::ListPackages, request, add, own.deadline());
    if (!listed.ok()) {  // a person who invites may lack the right to read
      audience->Note(Msg("It gets all packages of the log {}. They cannot be listed: {}",
                         {log, listed.what()}));
      continue;
    }
    std::erase_if(packages, [](const v1::Package& one) { return one.package() == "-"; });
    if (packages.empty()) continue;
    audience->Note(Msg("It gets {} {package|packages} of the log {}, with all bids. The newest:",
                       {CountMsg(packages.size()), log}));
    std::ranges::sort(packages, std::greater(), &v1::Package::last_index);
    packages.resize(std::min(packages.size(), kHandedNamedMax));
    for (const v1::Package& one : packages)
      audience->Note("  " + TenderWithKeyMsg(client::LabelOf(one)));
  }
}

Result<Admission> PrepareAdmission(const client::LogHandle& own, const std::string& dir,
                                   const std::string& allowed, const Invitation& plan,
                                   const v1::Site& other, const v1::Candidacy& candidacy,
                                   v1::Welcome* welcome) {
  ASSIGN_OR_RETURN(const v1::StatusResponse here, AskOwnNode(own));
  ASSIGN_OR_RETURN(const SiteFiles site, ReadSiteFiles(dir));
  ASSIGN_OR_RETURN(const Invitation settled, SettleInvitation(here, plan, other.name(), candidacy));
  RETURN_IF_ERROR(InspectNewcomer(site, here, other, candidacy, {plan.replaces, allowed}).status());
  RETURN_IF_ERROR(CheckWouldTrust(other, candidacy, site.Describe(site.name)));
  for (const std::string& name : OtherSitesOf(here, settled.logs.front(), other.name())) {
    const v1::Site third = site.Describe(name);
    if (third.authority().empty() || third.address().empty()) continue;
    RETURN_IF_ERROR(CheckWouldTrust(other, candidacy, third));
    *welcome->add_others() = third;
  }
  // `hub`: this site is the other's hub, and so its kembarctl does not ask that site. `hub_comes`:
  // the other site is this one's hub, and so gets no right to administer the log.
  ASSIGN_OR_RETURN(const bool was_hub, IsHubOf(dir, here, other.name()));
  const bool hub = was_hub || settled.kind == v1::Welcome::KIND_OFFICE;
  ASSIGN_OR_RETURN(const bool known_as_hub, KnowsAsHub(site, other.name()));
  const bool known = settled.kind == v1::Welcome::KIND_KNOWN_SITE;
  const bool hub_returns = known_as_hub && (known || settled.kind == v1::Welcome::KIND_REPLACEMENT);
  const bool hub_comes = hub_returns || (known && candidacy.hub());
  Admission admission{settled, {}};
  for (const std::string& log : settled.logs) {
    RETURN_IF_ERROR(admission.changes.Trust(
        dir, other, {.log = log, .administer = !hub_comes, .ask_it = !hub}));
  }
  welcome->set_kind(settled.kind);
  welcome->set_guest_is_hub(hub_returns);
  welcome->set_hub(hub);
  welcome->set_no_hub(!hub);
  return admission;
}

}  // namespace kembar::office
