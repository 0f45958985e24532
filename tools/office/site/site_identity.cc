// SPDX-License-Identifier: Apache-2.0
#include "tools/office/site/site_identity.h"

#include <absl/strings/escaping.h>
#include <absl/strings/str_split.h>

#include <algorithm>
#include <filesystem>
#include <sstream>

#include "node/service/config_file.h"
#include "node/service/data_mount.h"
#include "node/service/files.h"
#include "proto/wire/identity.h"
#include "replicator/base/escape.h"
#include "tools/common/settings/site_edits.h"
#include "tools/office/site/shared_trust.h"
#include "tools/office/site/site_draft.h"

namespace kembar::office {
namespace {

// A renewed CA has the key that it had before.
bool HasKeyOf(const std::string& pem, const std::string& ca_pem) {
  const Result<std::string> its = InstitutionOf(ca_pem);
  const auto is_it = [&ca_pem](const std::string& one) { return HaveSameKey(one, ca_pem); };
  return its.ok() && std::ranges::any_of(common::CaCertificatesOf(pem, *its), is_it);
}

bool HasAllKeysOf(const std::string& pem, const std::string& ca_bundle) {
  constexpr char kBegin[] = "-----BEGIN CERTIFICATE-----";
  const std::vector<std::string> parts = absl::StrSplit(ca_bundle, kBegin);
  return std::ranges::all_of(parts, [&](const std::string& part) {
    return !InstitutionOf(kBegin + part).ok() || HasKeyOf(pem, kBegin + part);
  });
}

bool MayTakePlace(common::Occupant occupant, const SiteOrder& order) {
  return occupant == common::Occupant::kNone ||
         (occupant == common::Occupant::kEarlier && order.replace);
}

bool HearsSite(const v1::StatusResponse& here, const std::string& name) {
  return std::ranges::any_of(here.logs(), [&name](const v1::LogStatus& log) {
    const bool follows = log.role() == v1::ROLE_MIRROR && log.state() != v1::LOG_STATE_NO_PRIMARY;
    if (follows && log.primary() == name) return true;
    return std::ranges::any_of(log.peers(), [&name](const v1::PeerStatus& peer) {
      return peer.name() == name && peer.connected();
    });
  });
}

// For a server with new keys. It can lead one of the `shared` logs only if a third site has filled
// it, because this site has never trusted it.
bool BringsOtherLog(const v1::StatusResponse& here, const std::vector<std::string>& shared,
                    const std::string& name, const v1::Candidacy& candidacy) {
  if (shared.empty()) return false;
  if (!candidacy.new_log().empty()) return std::ranges::count(shared, candidacy.new_log()) == 0;
  return !candidacy.logs().empty() && std::ranges::all_of(shared, [&](const std::string& log) {
    return OtherSitesOf(here, log, name).empty();
  });
}

// A file that cannot be asked for counts as there.
bool MayBeThere(const std::string& path) {
  std::error_code error;
  return std::filesystem::exists(path, error) || error;
}

// A node calls its signing keys INSTITUTION/NODE, or NODE (docs/internals/formats.md).
LocalSite::Owner OwnerOfData(const std::string& data) {
  std::istringstream lines(ContentOrNothing(data + "/checkpoints/private-keys"));
  for (std::string what, value, seal, name; lines >> what >> value >> seal;) {
    if (what != "name" || !absl::Base64Unescape(value, &name)) continue;
    const size_t slash = name.find('/');
    return {data, slash == name.npos ? "" : name.substr(0, slash), name.substr(slash + 1)};
  }
  return {data, "", ""};
}

// Adds the certificates with which a node or an agent can work, whatever their files are called.
Status AddKeysInForce(const std::string& dir, LocalSite* found) {
  ASSIGN_OR_RETURN(const std::string trusted, ReadFileIfAny(dir + "/authorities.pem"));
  const std::string ca_pem = ContentOrNothing(dir + "/authority.pem");
  const bool can_sign = IsKeyOf(ContentOrNothing(dir + "/authority.key"), ca_pem);
  std::error_code error;
  for (std::filesystem::directory_iterator at(dir, error), end; !error && at != end;
       at.increment(error)) {
    if (at->path().extension() != ".pem") continue;
    ASSIGN_OR_RETURN(const std::string pair, ReadFileIfAny(at->path()));
    const Result<Identity> who = kembar::Identify(pair, trusted);
    if (!who.ok() || who->kind == Identity::Kind::kPerson || !IsKeyOf(pair, pair)) continue;
    found->owners.push_back(
        {dir, who->institution, who->kind == Identity::Kind::kNode ? who->name : ""});
    found->keeps_keys = found->keeps_keys && can_sign && kembar::Identify(pair, ca_pem).ok();
    found->trusted = trusted;
  }
  return error ? FileError(Msg("cannot use {}", {dir}), error) : Status();
}

}  // namespace

common::Occupant JudgeSite(const SiteFacts& facts) {
  const bool itself = facts.same_names && facts.same_keys && facts.continues;
  if (!facts.taken || itself) return common::Occupant::kNone;
  if (facts.works) return common::Occupant::kInUse;
  return facts.same_names && !facts.other_log ? common::Occupant::kEarlier
                                              : common::Occupant::kForeign;
}

Result<common::Occupant> InspectNewcomer(const SiteFiles& own, const v1::StatusResponse& here,
                                         const v1::Site& other, const v1::Candidacy& candidacy,
                                         const SiteOrder& order) {
  const std::string& name = other.name();
  ASSIGN_OR_RETURN(const std::string its, InstitutionOf(other.authority()));
  RETURN_IF_ERROR(kValidName.check(name));
  RETURN_IF_ERROR(kDial.check(other.address()));
  const bool is_peer = own.peers.contains(name);
  const bool other_case = !is_peer && std::ranges::any_of(own.peers, [&name](const auto& peer) {
    return client::IsSame(peer.first, name);
  });
  const std::string expected = is_peer ? own.peers.at(name).institution : "";
  // `allowed`: a person has named this institution with --allow-institution.
  const bool allowed = its == order.allowed;
  const bool other_domain = !expected.empty() && its != expected && !allowed;
  const std::vector<std::string> shared = LogsOfSite(here, name);
  const std::vector<std::string> brought = common::CaCertificatesOf(other.authority(), its);
  const auto is_known = [&own](const std::string& one) { return HasKeyOf(own.ca_bundle, one); };
  const common::Occupant occupant = JudgeSite(
      {.taken = is_peer || other_case || !shared.empty(),
       .works = HearsSite(here, name),
       .same_names = !other_case && !other_domain,
       .same_keys = std::ranges::any_of(brought, is_known),
       .continues = candidacy.set_up() || shared.empty(),
       .other_log = is_peer && !allowed && BringsOtherLog(here, shared, name, candidacy)});
  if (occupant == common::Occupant::kInUse && order.replace) {
    return Status(Code::kPrecondition,
                  Msg("the old server of {} still responds, or has stopped just now", {name}),
                  Msg("if this one replaces it, stop kembard there, and try again a little later. "
                      "Another office needs another name"));
  }
  if (other_domain && order.replace) {
    return Status(Code::kPrecondition,
                  Msg("site {} belongs to the institution {}, not to {}", {name, expected, its}),
                  Msg("only if the new server replaces it, type the command there again with "
                      "--institution {}. If its domain has changed, add at {} the option "
                      "--allow-institution {}. Another office needs another name",
                      {expected, own.name, ShellWord(its)}));
  }
  if (occupant == common::Occupant::kForeign && order.replace && !other_case) {
    return Status(Code::kPrecondition, Msg("{} knows another site called {}", {own.name, name}),
                  Msg("another office needs another name and its own domain. Only if this server "
                      "replaces that site, add at {} the option --allow-institution {}",
                      {own.name, ShellWord(its)}));
  }
  if (!MayTakePlace(occupant, order)) {
    return Status(Code::kPrecondition, Msg("{} knows another site called {}", {own.name, name}),
                  Msg("another office needs another name and its own domain. To replace a lost "
                      "server, see docs/more/sites.md"));
  }
  if (!allowed && WithoutDistrustedCas(other.authority(), its, own.ca_bundle).empty()) {
    return Status(Code::kPrecondition,
                  Msg("{} still uses a CA that was distrusted at {}", {name, own.name}),
                  Msg("if its keys were stolen, join a freshly installed server without them. To "
                      "make all of them work again, add at {} the option --allow-institution {}",
                      {own.name, ShellWord(its)}));
  }
  const bool is_new = common::CaCertificatesOf(own.ca_bundle, its).empty();
  // Revocations ignore letter case, so each of the two could revoke the other's certificates.
  for (const TrustedCa& ca : ListCas(own.ca_bundle)) {
    if (!is_new || !client::IsSame(ca.institution, its)) continue;
    return Status(Code::kPrecondition,
                  Msg("the domain {} differs only in letter case from {}, which {} trusts",
                      {its, ca.institution, own.name}),
                  Msg("spell one institution's domain the same at all its sites. Another "
                      "institution needs its own domain"));
  }
  // A CA can vouch for all of its institution, so it would get the rights of other sites. So an
  // unknown CA is accepted only if a person allows it, if this name is a peer of that institution
  // already (checked above), or if the institution is new here.
  if (allowed || its == expected || is_new || std::ranges::all_of(brought, is_known))
    return occupant;
  return Status(Code::kPrecondition,
                Msg("the institution {} is known at {} with another CA", {its, own.name}),
                Msg("if {} really belongs to it, add at {} the option --allow-institution {}",
                    {name, own.name, its}));
}

Status CheckFirstTrust(const v1::Site& self, const v1::Site& other, const std::string& allowed) {
  SiteFiles own;
  own.name = self.name();
  own.ca_bundle = self.authority();
  return InspectNewcomer(own, {}, other, {}, {.allowed = allowed}).status();
}

Status CheckWouldTrust(const v1::Site& newcomer, const v1::Candidacy& candidacy,
                       const v1::Site& known) {
  return candidacy.only_own_authority() ? CheckFirstTrust(newcomer, known, "") : Status();
}

bool IsConfigured(const std::string& dir) {
  std::error_code error;
  return std::filesystem::exists(dir + "/kembard.toml", error);
}

Result<LocalSite> ReadLocalSite(const NewSite& site) {
  LocalSite found;
  found.configured = IsConfigured(site.dir);
  if (found.configured) return found;
  const std::string data = BesideFile(site.data, site.dir + "/kembard.toml");
  if (IsDataDirectoryOpen(data)) found.in_use = data;
  if (DaemonRunsIn("kembard", site.dir)) found.in_use = site.dir;
  // Keys that were only made are not in force. Neither are those of an installation that was agreed
  // and then interrupted.
  const bool has_data = MayBeThere(data + "/CURRENT");
  bool used = has_data;
  for (const char* file : {"access.toml", "agent.toml", common::kSavedSitesFile})
    used = used || MayBeThere(site.dir + "/" + file);
  if (used && !IsConfigured(site.dir + kDraftFolder))
    RETURN_IF_ERROR(AddKeysInForce(site.dir, &found));
  if (has_data) found.owners.push_back(OwnerOfData(data));
  return found;
}

Status CheckThisServer(const LocalSite& found, const NewSite& site, const std::string& trusted,
                       const SiteOrder& order) {
  const auto stranger = std::ranges::find_if(found.owners, [&site](const LocalSite::Owner& owner) {
    return (!owner.institution.empty() && owner.institution != site.institution) ||
           (!owner.node.empty() && owner.node != site.site);
  });
  const bool works = found.configured || !found.in_use.empty();
  const common::Occupant occupant =
      JudgeSite({.taken = works || !found.owners.empty(),
                 .works = works,
                 .same_names = stranger == found.owners.end(),
                 .same_keys = found.keeps_keys,
                 .continues = !works && HasAllKeysOf(trusted, found.trusted)});
  if (MayTakePlace(occupant, order)) return {};
  if (occupant == common::Occupant::kInUse) {
    return {Code::kExists,
            found.configured
                ? Msg("this server is set up already: {}/kembard.toml", {site.dir})
                : Msg("this server is set up already: a running node uses {}", {found.in_use}),
            Msg("to test it: kembarctl doctor; to take another server in: kembarctl invite")};
  }
  const LocalSite::Owner& owner =
      occupant == common::Occupant::kForeign ? *stranger : found.owners.front();
  return {
      Code::kExists,
      Msg("{} belongs to a site that was set up before ({})",
          {owner.folder, PlainLine(owner.institution.empty() ? owner.node : owner.institution)}),
      Msg("put its kembard.toml back, or choose other folders with --dir and --data. Only if "
          "that site is given up for good, rename this folder")};
}

}  // namespace kembar::office
