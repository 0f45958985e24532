// SPDX-License-Identifier: Apache-2.0
// certificate_steps.cc — what kembar-certificates needs from the node's own code before it ends
// somebody's access. The steps only print, and are no public interface.
//
// - files DIR: the paths of the node's CAs and of its rights, one on each line. At a hub, the
//   line "hub" follows.
// - members DIR INSTITUTION FILE: a line NAME|INSTITUTION|EFFECT for each other member. EFFECT
//   is what the CAs in FILE would do to it: accepted, refused or unknown.
// - without-rights DIR INSTITUTION: access.toml without that institution.
// - accepts FILE CERTIFICATE: accepted or refused.
// - confirmations DIR: for people, which members have confirmed the site's revocations. It waits
//   for those that have a link.
#include <algorithm>

#include "node/service/clock.h"
#include "node/service/files.h"
#include "replicator/base/join.h"
#include "replicator/text/texts.h"
#include "tools/common/settings/site_edits.h"
#include "tools/kembarctl/access/access.h"
#include "tools/office/site/site_access.h"

namespace kembar::ctl {
namespace {

std::string EffectOnCertificate(const std::string& certificate, const std::string& ca_bundle) {
  if (certificate.empty()) return "unknown\n";
  return kembar::Identify(certificate, ca_bundle).ok() ? "accepted\n" : "refused\n";
}

Status UseTlsOfSite(const office::SiteAccess& site) {
  return UseTls(site.saved.certificate.empty()
                    ? site.node.tls
                    : TlsFiles{site.saved.certificate, "", site.node.tls.authorities});
}

// A link ends for a moment when its node's old certificate is revoked, and the node here may not
// have loaded the new files yet. So these cases get a few seconds too.
Result<std::string> AwaitConfirmations(const office::SiteAccess& site) {
  constexpr int64_t kLinkedWaitMs = 20'000, kOtherWaitMs = 8'000;
  if (site.node.peers.empty() ||
      RevocationsToSend(Revocations(site.ca_bundle, {}), site.institution).empty())
    return std::string();
  const Status tls = UseTlsOfSite(site);
  if (!tls.ok()) Note(Msg("Warning: {}.", {tls.what()}));
  const int64_t began_ms = MonoMs();
  // With `commands`, somebody must act at that member, so waiting is of no use.
  const auto may_come = [began_ms](const office::Unconfirmed& one) {
    return one.commands.empty() &&
           MonoMs() - began_ms < (one.is_awaited() ? kLinkedWaitMs : kOtherWaitMs);
  };
  office::MemberSites members = office::ListMemberSites(site);
  client::Backoff backoff(client::Millis(250));
  while (tls.ok() && std::ranges::any_of(members.unconfirmed, may_come)) {
    if (!backoff.Wait(client::Deadline::Never())) break;
    members = office::ListMemberSites(site);
  }
  std::vector<std::string> confirmed;
  for (const office::MemberSite& member : members.sites) {
    const auto lacks = [&member](const office::Unconfirmed& one) {
      return std::ranges::count(one.members, member.name) > 0;
    };
    if (member.name != site.node.name && std::ranges::none_of(members.unconfirmed, lacks))
      confirmed.push_back(SiteName(member.name));
  }
  Msg text = office::UnconfirmedText(members.unconfirmed);
  if (!confirmed.empty()) {
    const std::string names = Join(confirmed, ", ");
    text =
        (members.omits_hub_nodes ? Msg("This site's revocations are confirmed by {}, except those "
                                       "of the hub's other nodes.",
                                       {names})
                                 : Msg("This site's revocations are confirmed by {}.", {names})) +
        "\n" + text;
  }
  return Say(text);
}

Result<std::string> EffectOnMembers(const office::SiteAccess& site, const std::string& institution,
                                    const std::string& file) {
  ASSIGN_OR_RETURN(const std::string ca_bundle, ReadFile(file));
  const Status tls = UseTlsOfSite(site);
  const office::MemberSites members = office::FindMemberSites(site, institution);
  if (const Status& doubt = tls.ok() ? members.doubt : tls; !doubt.ok()) {
    Note(Msg("Warning: {}.",
             {doubt.Prepend(Msg("the node could not be asked, so each peer counts as a member"))
                  .what()}));
  }
  std::string lines;
  for (const office::MemberSite& member : members.sites) {
    if (member.name == site.node.name) continue;
    lines += member.name + "|" + member.institution + "|" +
             EffectOnCertificate(member.certificate, ca_bundle);
  }
  return lines;
}

Result<std::string> RightsWithout(const office::SiteAccess& site, const std::string& institution) {
  RETURN_IF_ERROR(site.rules.status());
  ASSIGN_OR_RETURN(const std::string before, ReadConfigFile(site.node.access));
  std::string after = common::WithoutAccess(before, institution);
  const Result<AccessRules> rules = AccessRules::Parse(after, site.node.access);
  if (rules.ok() && !rules->NamesInstitution(institution)) return after;
  return Status(Code::kInvalid,
                Msg("the rights of {} cannot be removed from {} automatically",
                    {institution, site.node.access}),
                Msg("write each entry as a [[caller]] section"));
}

Result<std::string> OutputOfCertificateStep(const std::vector<std::string>& words) {
  const auto is = [&words](std::string_view step, size_t values) {
    return words.size() == values + 1 && words[0] == step;
  };
  if (is("accepts", 2)) {
    ASSIGN_OR_RETURN(const std::string ca_bundle, ReadFile(words[1]));
    ASSIGN_OR_RETURN(const std::string certificate, ReadFile(words[2]));
    return EffectOnCertificate(certificate, ca_bundle);
  }
  if (!is("files", 1) && !is("members", 3) && !is("without-rights", 2) && !is("confirmations", 1))
    return Status(Code::kInvalid,
                  Msg("kembar-certificates and kembarctl are of different releases"));
  ASSIGN_OR_RETURN(const office::SiteAccess site, office::ReadSiteAccess(words[1]));
  if (is("confirmations", 1)) return AwaitConfirmations(site);
  if (is("files", 1)) {
    return site.node.tls.authorities + "\n" + site.node.access + (site.hub ? "\nhub\n" : "\n");
  }
  return is("members", 3) ? EffectOnMembers(site, words[2], words[3])
                          : RightsWithout(site, words[2]);
}

}  // namespace

int RunCertificateStep(const std::vector<std::string>& words) {
  const Result<std::string> text = OutputOfCertificateStep(words);
  if (!text.ok()) {
    PrintError(text.status());
    return kExitFailed;
  }
  const bool written = std::fwrite(text->data(), 1, text->size(), stdout) == text->size() &&
                       std::fflush(stdout) == 0;
  return written ? kExitOk : kExitFailed;
}

}  // namespace kembar::ctl
