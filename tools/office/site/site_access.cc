// SPDX-License-Identifier: Apache-2.0
#include "tools/office/site/site_access.h"

#include <absl/strings/match.h>
#include <grpc/grpc_security_constants.h>

#include <algorithm>
#include <deque>
#include <filesystem>
#include <future>
#include <map>
#include <ranges>

#include "node/config/role.h"
#include "node/service/clock.h"
#include "node/service/files.h"
#include "node/service/own_address.h"
#include "proto/wire/rpc_status.h"
#include "replicator/health/alarms/renewal.h"
#include "tools/office/site/running_site.h"
#include "tools/office/site/site_identity.h"

namespace kembar::office {
namespace {

constexpr client::Millis kMemberProbeWait{8'000};
constexpr size_t kMemberProbesAtOnce = 16;

// A node that denies the request has still shown its `certificate`.
Result<v1::StatusResponse> ProbeMember(const std::string& address,
                                       std::string* certificate = nullptr) {
  client::ChannelPool channels;
  grpc::ClientContext call;
  client::Deadline::After(kMemberProbeWait).ApplyTo(&call);
  v1::StatusResponse response;
  v1::StatusRequest request;
  request.set_revocations(certificate == nullptr);
  const grpc::Status status = channels.Get(address)->admin->Status(&call, request, &response);
  const auto connection = call.auth_context();
  if (certificate != nullptr && connection != nullptr) {
    for (const grpc::string_ref& pem :
         connection->FindPropertyValues(GRPC_X509_PEM_CERT_PROPERTY_NAME))
      certificate->assign(pem.data(), pem.size());
  }
  if (!status.ok()) return FromGrpc(status, call);
  return response;
}

// A node's status omits the logs that the caller may not see.
Result<v1::StatusResponse> StatusOfAllLogs(const SiteAccess& site) {
  RETURN_IF_ERROR(site.rules.status());
  const Identity* const self = OwnIdentity();
  const auto sees = [&](const std::string& log) {
    const AccessDecision verdict =
        site.rules->Judge(*self, {.log = log}, site.institution, WallUs());
    return verdict.allowed && !verdict.if_shared;
  };
  if (self == nullptr || !sees("*") ||
      !std::ranges::all_of(site.rules->RightsOf(self->institution, site.institution, WallUs()),
                           sees, &EffectiveRights::log))
    return Status(Code::kDenied, Msg("kembarctl has no certificate that may see all logs here"));
  return ProbeMember(LocalAddressOf(site.node.listen));
}

// Changes `member` only if the certificate is trusted and has its name. Several calls run in
// parallel, each for another member.
void AskForCertificate(const SiteAccess& site, MemberSite* member) {
  std::string shown;
  const bool answered = ProbeMember(member->address, &shown).ok();
  if (!answered && shown.empty()) return;
  const Result<Identity> who = kembar::Identify(shown, site.ca_bundle);
  if (!who.ok() || who->name != member->name) return;
  if (!member->institution.empty() && member->institution != who->institution) return;
  member->institution = who->institution;
  member->key_ids = {IssuerKeyId(shown, site.ca_bundle)};
  member->certificate = std::move(shown);
}

// A hub's node also revokes the old keys of the hub's other nodes. No office can take that from it,
// and none needs to: a node that is not a member of a log gets none of its data.
Revocations RevocationsToConfirm(const SiteAccess& site, std::vector<std::string> members) {
  Revocations all(site.ca_bundle, {});
  if (!IsHubFor(site.node, kEveryLog)) return all;
  members.push_back(site.node.name);
  std::string lines;
  for (const Revocation& one : all.list()) {
    const auto is_its = [&one](const std::string& name) {
      return absl::EndsWithIgnoreCase(one.who, "/node/" + name);
    };
    if (one.who.find("/node/") == std::string::npos || std::ranges::any_of(members, is_its))
      lines += one.Line() + "\n";
  }
  return {lines, {}};
}

MemberSite ThisMemberSite(const SiteAccess& site) {
  MemberSite self{site.node.name, LocalAddressOf(site.node.listen), site.institution};
  self.certificate = ContentOrNothing(site.node.tls.certificate);
  for (const std::string& file :
       {site.node.tls.certificate, site.saved.certificate, site.saved.drill_certificate}) {
    const std::string key_id = IssuerKeyId(ContentOrNothing(file), site.ca_bundle);
    if (!key_id.empty()) self.key_ids.insert(key_id);
  }
  return self;
}

}  // namespace

Result<SiteAccess> ReadSiteAccess(const std::string& dir) {
  if (!IsConfigured(dir)) {
    return Status(Code::kNotFound, Msg("no node is set up in {}", {dir}),
                  Msg("run the command with sudo on the server of a node"));
  }
  SiteAccess site;
  site.dir = dir;
  ASSIGN_OR_RETURN(site.node, LoadConfig(dir + "/kembard.toml"));
  if (site.node.tls.certificate.empty()) {
    return Status(Code::kPrecondition,
                  Msg("this node has no TLS, so every user of this server has all rights"),
                  Msg("see {}", {"docs/auditor/security.md"}));
  }
  ASSIGN_OR_RETURN(site.saved, common::ReadSavedSites(dir));
  ASSIGN_OR_RETURN(site.ca_bundle, ReadFile(site.node.tls.authorities));
  ASSIGN_OR_RETURN(const std::string certificate, ReadFile(site.node.tls.certificate));
  ASSIGN_OR_RETURN(const Identity self,
                   ClaimedIdentity(certificate).Prepend(Msg::Plain(site.node.tls.certificate)));
  site.institution = self.institution;
  site.hub = IsHubFor(site.node, kEveryLog);
  site.cas = ListCas(site.ca_bundle);
  if (!site.node.access.empty()) site.rules = AccessRules::Load(site.node.access);
  return site;
}

Result<ReceivedRevocations> ReadReceivedRevocations(const NodeConfig& node,
                                                    const std::string& ca_bundle, Status* damage) {
  const std::string file = node.data + "/" + kReceivedRevocationsFile;
  ASSIGN_OR_RETURN(const std::string text, ReadFileIfAny(file));
  ASSIGN_OR_RETURN(ReceivedRevocations received,
                   ReceivedRevocations::Parse(text, damage).Prepend(Msg::Plain(file)));
  *damage = damage->Prepend(Msg::Plain(file));
  received.Prune(Revocations(ca_bundle, {}), ListCas(ca_bundle));
  return received;
}

bool CertificateHolder::IsRenewed() const {
  return !revoked && !IsTemporaryCertificate(who.substr(who.rfind('/') + 1), issued_us, expires_us);
}

Result<std::vector<CertificateHolder>> ListCertificateHolders(const SiteAccess& site) {
  std::map<std::string, CertificateHolder> newest;
  std::error_code error, ignored;
  for (std::filesystem::directory_iterator at(site.dir, error), end; !error && at != end;
       at.increment(error)) {
    const std::string name = at->path().filename();
    if (!name.starts_with("person-") || !(name.ends_with(".crt") || name.ends_with(".pem")) ||
        !at->is_regular_file(ignored))
      continue;
    const std::string pem = ContentOrNothing(at->path());  // a key may be closed to this user
    const Result<IssuedCertificate> issued = DescribeIssued(pem, site.ca_bundle);
    if (!issued.ok() || issued->who.institution != site.institution) continue;
    ASSIGN_OR_RETURN(const int64_t expires_us, CertificateExpiryUs(pem));
    CertificateHolder& holder = newest[issued->who.ToString()];
    if (issued->issued_us >= holder.issued_us) {
      holder = {issued->who.ToString(), issued->issued_us, expires_us,
                !kembar::Identify(pem, site.ca_bundle).ok()};
    }
  }
  if (error) return FileError(Msg("cannot use {}", {site.dir}), error);
  return std::vector(std::from_range, std::views::values(newest));
}

MemberSites ListMemberSites(const SiteAccess& site) {
  const Result<v1::StatusResponse> status = StatusOfAllLogs(site);
  MemberSites members{{ThisMemberSite(site)}, status.status()};
  std::map<std::string, std::set<std::string>> logs_by_site;
  if (status.ok()) {
    for (const v1::LogStatus& log : status->logs()) {
      members.sites.front().logs.insert(log.log());
      for (const std::string& name : SitesOf(log)) logs_by_site[name].insert(log.log());
      logs_by_site[log.primary()].insert(log.log());  // an empty log has no members yet
    }
  }
  std::vector<std::string> names;
  for (const PeerConfig& peer : site.node.peers) {
    if (status.ok() && !logs_by_site.contains(peer.name)) continue;
    members.sites.push_back({peer.name, peer.address, peer.institution, logs_by_site[peer.name]});
    names.push_back(peer.name);
  }
  for (const auto& [name, logs] : logs_by_site) {
    if (!name.empty() && name != site.node.name && std::ranges::count(names, name) == 0)
      names.push_back(name);
  }
  const Revocations asked = RevocationsToConfirm(site, names);
  members.omits_hub_nodes = RevocationsToSend(asked, site.institution) !=
                            RevocationsToSend(Revocations(site.ca_bundle, {}), site.institution);
  members.unconfirmed =
      FindUnconfirmed(asked, site.institution, names,
                      status.ok() && status->has_revocations() ? &status->revocations() : nullptr);
  return members;
}

MemberSites FindMemberSites(const SiteAccess& site, const std::string& of_interest) {
  MemberSites members = ListMemberSites(site);
  std::deque<std::future<void>> probes;
  for (MemberSite& member : members.sites) {
    if (OwnIdentity() == nullptr || member.name == site.node.name || member.address.empty())
      continue;
    if (probes.size() == kMemberProbesAtOnce) {
      probes.front().get();
      probes.pop_front();
    }
    if (member.institution.empty() || member.institution == of_interest ||
        std::ranges::count(site.cas, member.institution, &TrustedCa::institution) > 1)
      probes.push_back(std::async(std::launch::async, AskForCertificate, std::cref(site), &member));
  }
  for (std::future<void>& probe : probes) probe.get();
  return members;
}

// Distrusting a CA that is in use would shut a site out. So a member whose CA is unknown counts as
// a possible user, and the command is offered only if there is none.
std::vector<CaUse> UsesOfCas(const std::vector<TrustedCa>& cas,
                             const std::vector<MemberSite>& members) {
  std::vector<CaUse> uses;
  for (const TrustedCa& ca : cas) {
    CaUse use{ca};
    const bool is_only = std::ranges::count(cas, ca.institution, &TrustedCa::institution) == 1;
    bool has_member = false;
    for (const MemberSite& member : members) {
      const bool is_its = member.institution == ca.institution;
      has_member = has_member || is_its;
      if (member.key_ids.contains(ca.key_id) || (is_its && is_only)) {
        use.used_by.push_back(member.name);
      } else if (member.key_ids.empty() && (is_its || member.institution.empty())) {
        use.perhaps_used_by.push_back(member.name);
      }
    }
    if (use.used_by.empty() && use.perhaps_used_by.empty())
      use.distrust_command =
          "sudo kembar-certificates distrust " + (has_member ? ca.key_id : ca.institution);
    uses.push_back(std::move(use));
  }
  return uses;
}

}  // namespace kembar::office
