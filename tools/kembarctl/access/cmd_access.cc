// SPDX-License-Identifier: Apache-2.0
// cmd_access.cc — `access`: shows who can get in at this server.
#include <algorithm>
#include <iterator>

#include "proto/wire/revocations.h"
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

using RevocationFrom = std::pair<Revocation, std::string>;  // with the node that has sent it

common::Json ReceivedJson(const RevocationFrom& one) {
  common::Json json = RevocationJson(one.first);
  json["from"] = one.second;
  return json;
}

common::Json UnconfirmedJson(const office::Unconfirmed& one) {
  return {{"members", one.members},
          {"reason", one.reason},
          {"revoked", common::ListOf(one.revocations, RevocationJson)},
          {"commands", one.commands}};
}

common::Json HolderJson(const office::CertificateHolder& one) {
  return {{"who", one.who},
          {"expires", JsonTime(one.expires_us)},
          {"revoked", one.revoked},
          {"renewed", one.IsRenewed()}};
}

std::string CaUseLines(const office::CaUse& use) {
  std::string text =
      SayLine("  {institution}, key ID {key_id}", use.ca.institution, use.ca.key_id) +
      SayLine("    created {created:time}, expires {expires:time}", use.ca.created_us,
              use.ca.expires_us);
  if (!use.used_by.empty()) text += SayLine("    used by {used_by}", use.used_by);
  if (!use.perhaps_used_by.empty()) {
    text += SayLine("    perhaps used by {perhaps_used_by}, which could not be asked",
                    use.perhaps_used_by);
  }
  if (use.distrust_command.empty()) return text;
  return text + SayLine("    used by no member; to end its access:\n      {command}",
                        use.distrust_command);
}

std::string RightsLines(const EffectiveRights& one) {
  return SayLine("  {who}, log {log}:\n    {may}", one.who, one.log,
                 one.may.empty() ? std::vector{Say("no rights")} : one.may);
}

std::string HolderLines(const office::CertificateHolder& one) {
  std::string text = SayLine("  {who}, valid until {expires:time}", one.who, one.expires_us);
  if (one.revoked) return text + SayLine("    revoked");
  if (one.IsRenewed()) return text;
  return text + SayLine("    issued for less than a year, so it is not renewed");
}

std::string RevocationLines(const Revocation& one) {
  std::string text;
  if (!one.serial.empty()) {
    text = SayLine("  {who}, serial number {serial}", one.who, one.serial);
  } else if (one.issued_until_us != 0) {
    text = SayLine("  {who}, all issued until {issued_until:time}", one.who, one.issued_until_us);
  }
  return text + (one.issuer.empty() ? "" : SayLine("    only of the CA {issuer}", one.issuer));
}

// The time has the form that a line of the CA file needs.
std::string ReceivedLines(const RevocationFrom& received) {
  const auto& [one, from] = received;
  return SayLine("  {who}, from {from}:", one.who, from) +
         (one.serial.empty() ? SayLine("    all issued until {time}", one.Time())
                             : SayLine("    serial number {serial}", one.serial));
}

struct AccessReport {
  template <class T>
  using List = std::optional<std::vector<T>>;  // unset: it could not be read

  std::string site, institution;
  List<office::CaUse> cas;
  List<EffectiveRights> rights;
  List<Revocation> revoked;
  std::vector<office::Unconfirmed> unconfirmed;
  Msg confirmations;
  List<RevocationFrom> received;
  List<office::CertificateHolder> people;
  List<PageAccount> accounts;
  std::vector<Msg> warnings;
  Status error;

  common::Json Json() const {
    const auto list = [](const auto& items, const auto& make) {
      return items ? common::ListOf(*items, make) : common::Json();
    };
    const auto right = [](const EffectiveRights& one) -> common::Json {
      return {{"who", one.who}, {"log", one.log}, {"may", one.may}};
    };
    const auto account = [](const PageAccount& one) {
      common::Json json = one.Json();
      json["log"] = one.log;
      return json;
    };
    const auto warning = [](const Msg& one) -> common::Json { return {{"warning", one}}; };
    return {{"site", site},
            {"institution", institution},
            {"authorities", list(cas, CaUseJson)},
            {"rights", list(rights, right)},
            {"revoked", list(revoked, RevocationJson)},
            {"unconfirmed", common::ListOf(unconfirmed, UnconfirmedJson)},
            {"received", list(received, ReceivedJson)},
            {"people", list(people, HolderJson)},
            {"accounts", list(accounts, account)},
            {"warnings", common::ListOf(warnings, warning)}};
  }
  // A table would be cut to the terminal's width, and hide a right or a part of a key ID.
  std::string Text() const {
    std::string text;
    const auto section = [&text](const std::string& title, const auto& items, const auto& lines) {
      text += title;
      if (!items || items->empty()) {
        text += items ? SayLine("  (none)") : SayLine("  (unknown)");
        return;
      }
      for (const auto& item : *items) text += lines(item);
    };
    section(SayLine("CAs that {site} trusts:", site), cas, CaUseLines);
    section(SayLine("\nRights of certificates that are not revoked (* is any other name):"), rights,
            RightsLines);
    section(SayLine("\nPeople whose certificates are recorded here:"), people, HolderLines);
    section(SayLine("\nRevoked:"), revoked, RevocationLines);
    text += Say(confirmations);
    section(SayLine("\nRevoked by other sites, each for its own CA:"), received, ReceivedLines);
    if (received && !received->empty()) {
      text += SayLine(
                  "To delete a mistaken one, add its name, and its time or serial number, to "
                  "authorities.pem:") +
              "  # ignore-received NAME TIME\n";
    }
    section(SayLine("\nAccounts of the committee's page:"), accounts, [](const PageAccount& one) {
      return SayLine("  {name}, log {log}: {units}", one.account.name, one.log, one.Sees());
    });
    for (const Msg& warning : warnings) text += SayLine("\nWarning: {warning}.", warning);
    return text;
  }
  Status Error() const { return error; }
};

// The accounts are items of the logs, so only a running node can tell them.
Result<std::vector<PageAccount>> AccountsOfAllLogs(const Context& context,
                                                   const office::MemberSites& members) {
  RETURN_IF_ERROR(members.doubt);
  const office::MemberSite& self = members.sites.front();
  std::vector<PageAccount> accounts;
  for (const std::string& log : self.logs) {
    ASSIGN_OR_RETURN(const PageAccounts listed,
                     ListPageAccounts(context.handle.OfLog(log).OfOnlyNode(self.address)));
    RETURN_IF_ERROR(listed.error);
    accounts.insert(accounts.end(), listed.accounts.begin(), listed.accounts.end());
  }
  return accounts;
}

Result<AccessReport> RunAccess(Context* context, const AccessOptions& options) {
  ASSIGN_OR_RETURN(const office::SiteAccess site, office::ReadSiteAccess(options.dir));
  AccessReport report{.site = site.node.name, .institution = site.institution};
  const auto warn = [&report](const Status& found) {
    if (!found.ok()) report.warnings.push_back(found.what());
  };
  if (OwnIdentity() == nullptr || options.dir != common::kConfigDir)
    warn(UseTls({site.saved.certificate, "", site.saved.authorities}));
  std::set<std::string> institutions;
  for (const TrustedCa& ca : site.cas) institutions.insert(ca.institution);
  const Revocations revoked(site.ca_bundle, institutions);
  const office::MemberSites members = office::FindMemberSites(site);
  report.cas = office::UsesOfCas(site.cas, members.sites);
  report.revoked = revoked.list();
  report.unconfirmed = members.unconfirmed;
  const auto accounts = AccountsOfAllLogs(*context, members);
  if (accounts.ok()) report.accounts = *accounts;
  if (IssuerKeyId(members.sites.front().certificate, site.ca_bundle).empty()) {
    warn({Code::kInvalid,
          Msg("{} lacks the node's own CA, so a running node still trusts the earlier CAs",
              {site.node.tls.authorities})});
  }
  warn(revoked.mistake());
  Status damage;
  const auto received = office::ReadReceivedRevocations(site.node, site.ca_bundle, &damage);
  warn(received.ok() ? damage : received.status());
  if (received.ok()) {
    report.received.emplace();
    for (const auto& [issuer, of_ca] : received->by_issuer()) report.received->append_range(of_ca);
  }
  const auto holders = office::ListCertificateHolders(site);
  warn(holders.status());
  if (holders.ok()) report.people = *holders;
  report.confirmations = office::UnconfirmedText(members.unconfirmed);
  if (members.unconfirmed.empty() && members.sites.size() > 1 &&
      !RevocationsToSend(revoked, site.institution).empty()) {
    report.confirmations =
        members.omits_hub_nodes
            ? Msg("All members have confirmed the revocations of {}, except those of the hub's "
                  "other nodes.",
                  {site.institution})
            : Msg("All members have confirmed the revocations of {}.", {site.institution});
    report.confirmations += Msg::Plain("\n");
  }
  report.error =
      site.rules.status().Prepend(Msg("a running node still applies the earlier rights"));
  if (site.rules.ok()) {
    warn(site.rules->mistake());
    report.rights.emplace();
    for (const std::string& institution : institutions) {
      std::ranges::copy(site.rules->RightsOf(institution, site.institution, WallUs()),
                        std::back_inserter(*report.rights));
    }
  }
  warn(members.doubt.ok() ? accounts.status()
                          : members.doubt.Prepend(Msg(
                                "the node could not be asked, so each peer counts as a member")));
  return report;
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
