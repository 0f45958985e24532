// SPDX-License-Identifier: Apache-2.0
// cmd_access.cc — `access`: shows who can get in at this server.
#include "proto/wire/revocations.h"
#include "replicator/health/alarms/renewal.h"
#include "tools/kembarctl/access/access.h"
#include "tools/office/site/site_access.h"

namespace kembar::ctl {
namespace {

struct AccessOptions {
  std::string dir = common::kConfigDir;
};

common::Json CaUseJson(const office::CaUse& use) {
  return {{"institution", use.ca.institution},
          {"key_id", use.ca.key_id},
          {"created", JsonTime(use.ca.created_us)},
          {"expires", JsonTime(use.ca.expires_us)},
          {"used_by", use.used_by},
          {"perhaps_used_by", use.perhaps_used_by},
          {"command", common::OrNull(!use.distrust_command.empty(), use.distrust_command)}};
}

common::Json RevocationJson(const Revocation& one) {
  return {{"who", one.who},
          {"serial", common::OrNull(!one.serial.empty(), one.serial)},
          {"issued_until", common::TimeOrNull(one.serial.empty() ? one.issued_until_us : 0)},
          {"issuer", common::OrNull(!one.issuer.empty(), one.issuer)}};
}

common::Json ReceivedJson(const ReceivedRevocations& received) {
  common::Json list = common::Json::array();
  for (const auto& [issuer, of_ca] : received.by_issuer()) {
    for (const auto& [one, from] : of_ca) {
      list.push_back(RevocationJson(one));
      list.back()["from"] = from;
    }
  }
  return list;
}

common::Json UnconfirmedJson(const office::Unconfirmed& one) {
  return {{"members", one.members},
          {"reason", one.reason},
          {"revoked", common::ListOf(one.revocations, RevocationJson)},
          {"commands", one.commands}};
}

common::Json HolderJson(const office::CertificateHolder& one) {
  return {
      {"who", one.who},
      {"expires", JsonTime(one.expires_us)},
      {"revoked", one.revoked},
      {"renewed", !one.revoked && !IsTemporaryCertificate(one.who.substr(one.who.rfind('/') + 1),
                                                          one.issued_us, one.expires_us)}};
}

common::Json EffectiveRightsJson(const office::SiteAccess& site,
                                 const std::set<std::string>& institutions) {
  common::Json rights = common::Json::array();
  for (const std::string& institution : institutions) {
    for (const EffectiveRights& one : site.rules->RightsOf(institution, site.institution, WallUs()))
      rights.push_back({{"who", one.who}, {"log", one.log}, {"may", one.may}});
  }
  return rights;
}

// The accounts are items of the logs, so only a running node can tell them.
Result<common::Json> AccountsOfAllLogs(const Context& context, const office::MemberSites& members) {
  RETURN_IF_ERROR(members.doubt);
  const office::MemberSite& self = members.sites.front();
  common::Json accounts = common::Json::array();
  for (const std::string& log : self.logs) {
    ASSIGN_OR_RETURN(Answer listed,
                     ListPageAccounts(context.handle.OfLog(log).OfOnlyNode(self.address)));
    RETURN_IF_ERROR(listed.trouble);
    for (common::Json& account : listed.json) {
      account["log"] = log;
      accounts.push_back(std::move(account));
    }
  }
  return accounts;
}

// A table would be cut to the terminal's width, and hide a right or a part of a key ID.
std::string AccessText(common::Json json, const Msg& confirmations) {
  for (common::Json& person : json["people"])
    person["is_short"] = person["revoked"] == false && person["renewed"] == false;
  for (common::Json& one : json["received"]) {  // as a line of the CA file needs it
    if (one["serial"].is_null())
      one["time"] = one["issued_until"].get<std::string>().substr(0, 19) + "Z";
  }
  for (common::Json& right : json["rights"]) {
    if (right["may"].empty()) right["may"] = Say("no rights");
  }
  for (common::Json& account : json["accounts"]) {
    if (account["all"] == true) account["units"] = Say("all packages");
  }
  const auto section = [&json](const Layout& title, const char* key, const Layout& item) {
    if (json[key].is_null()) return Stack({title, Line("  (unknown)")});
    return Stack({title, json[key].empty() ? Line("  (none)") : Each(key, item)});
  };
  return Stack(
      {section(Line("CAs that {site} trusts:"), "authorities",
               Stack({Line("  {institution}, key ID {key_id}"),
                      Line("    created {created:time}, expires {expires:time}"),
                      If("used_by", Line("    used by {used_by}")),
                      If("perhaps_used_by",
                         Line("    perhaps used by {perhaps_used_by}, which could not be asked")),
                      If("command",
                         Line("    used by no member; to end its access:\n      {command}"))})),
       section(Line("\nRights of certificates that are not revoked (* is any other name):"),
               "rights", Line("  {who}, log {log}:\n    {may}")),
       section(
           Line("\nPeople whose certificates are recorded here:"), "people",
           Stack({Line("  {who}, valid until {expires:time}"), If("revoked", Line("    revoked")),
                  If("is_short", Line("    issued for less than a year, so it is not renewed"))})),
       section(Line("\nRevoked:"), "revoked",
               Stack({If("serial", Line("  {who}, serial number {serial}")),
                      If("issued_until", Line("  {who}, all issued until {issued_until:time}")),
                      If("issuer", Line("    only of the CA {issuer}"))})),
       Fixed(confirmations),
       section(
           Line("\nRevoked by other sites, each for its own CA:"), "received",
           Stack({Line("  {who}, from {from}:"), If("serial", Line("    serial number {serial}")),
                  If("time", Line("    all issued until {time}"))})),
       If("received",
          Stack({Line("To delete a mistaken one, add its name, and its time or serial number, to "
                      "authorities.pem:"),
                 Fixed(std::string("  # ignore-received NAME TIME\n"))})),
       section(Line("\nAccounts of the committee's page:"), "accounts",
               Line("  {name}, log {log}: {units}")),
       Each("warnings", Line("\nWarning: {warning}."))})(json);
}

Result<Answer> RunAccess(Context* context, const AccessOptions& options) {
  ASSIGN_OR_RETURN(const office::SiteAccess site, office::ReadSiteAccess(options.dir));
  common::Json warnings = common::Json::array();
  const auto warn = [&warnings](const Status& found) {
    if (!found.ok()) warnings.push_back({{"warning", found.what()}});
  };
  if (OwnIdentity() == nullptr || options.dir != common::kConfigDir)
    warn(UseTls({site.saved.certificate, "", site.saved.authorities}));
  std::set<std::string> institutions;
  for (const TrustedCa& ca : site.cas) institutions.insert(ca.institution);
  const Revocations revoked(site.ca_bundle, institutions);
  const office::MemberSites members = office::FindMemberSites(site);
  const Result<common::Json> accounts = AccountsOfAllLogs(*context, members);
  if (IssuerKeyId(members.sites.front().certificate, site.ca_bundle).empty()) {
    warn({Code::kInvalid,
          Msg("{} lacks the node's own CA, so a running node still trusts the earlier CAs",
              {site.node.tls.authorities})});
  }
  warn(revoked.mistake());
  Status damage;
  const auto received = office::ReadReceivedRevocations(site.node, site.ca_bundle, &damage);
  warn(received.ok() ? damage : received.status());
  const auto holders = office::ListCertificateHolders(site);
  warn(holders.status());
  Msg confirmations = office::UnconfirmedText(members.unconfirmed);
  if (members.unconfirmed.empty() && members.sites.size() > 1 &&
      !RevocationsToSend(revoked, site.institution).empty()) {
    confirmations =
        members.omits_hub_nodes
            ? Msg("All members have confirmed the revocations of {}, except those of the hub's "
                  "other nodes.",
                  {site.institution})
            : Msg("All members have confirmed the revocations of {}.", {site.institution});
    confirmations += Msg::Plain("\n");
  }
  if (site.rules.ok()) warn(site.rules->mistake());
  warn(members.doubt.ok() ? accounts.status()
                          : members.doubt.Prepend(Msg(
                                "the node could not be asked, so each peer counts as a member")));
  return Answer{
      {{"site", site.node.name},
       {"institution", site.institution},
       {"authorities", common::ListOf(office::UsesOfCas(site.cas, members.sites), CaUseJson)},
       {"rights", site.rules.ok() ? EffectiveRightsJson(site, institutions) : common::Json()},
       {"revoked", common::ListOf(revoked.list(), RevocationJson)},
       {"unconfirmed", common::ListOf(members.unconfirmed, UnconfirmedJson)},
       {"received", received.ok() ? ReceivedJson(*received) : common::Json()},
       {"people", holders.ok() ? common::ListOf(*holders, HolderJson) : common::Json()},
       {"accounts", accounts.ok() ? *accounts : common::Json()},
       {"warnings", warnings}},
      [confirmations](const common::Json& json) { return AccessText(json, confirmations); },
      kExitOk,
      site.rules.status().Prepend(Msg("a running node still applies the earlier rights"))};
}

}  // namespace

void AddAccessCommand(CommandLine* line) {
  const auto o = std::make_shared<AccessOptions>();
  line->Add("access",
            Msg("Show who can get in at this server: CAs, rights, revocations and accounts"),
            RunAccess, o)
      .Is({.despite_settings = true})
      .Option("--dir", &o->dir, Msg("Where the configuration is stored"));
}

}  // namespace kembar::ctl
