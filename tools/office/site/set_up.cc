// SPDX-License-Identifier: Apache-2.0
#include "tools/office/site/set_up.h"

#include <unistd.h>

#include <filesystem>

#include "node/connection/credentials.h"
#include "node/service/config_file.h"
#include "node/service/own_address.h"
#include "tools/office/site/join.h"
#include "tools/office/site/members.h"
#include "tools/office/site/running_site.h"
#include "tools/office/site/service_folders.h"
#include "tools/office/site/shared_trust.h"
#include "tools/office/site/site_draft.h"
#include "tools/office/site/site_identity.h"
#include "tools/office/site/system_checks.h"

namespace kembar::office {
namespace {

// SPSE is recognised by its usual paths.
void FindUsualSources(RecordedSources* recorded) {
  std::error_code error;
  if (recorded->database.empty() && std::filesystem::exists(kSocketDir, error)) {
    recorded->database = kUsualDatabase;
  }
  if (recorded->documents.empty() && std::filesystem::exists(kUsualUploads, error)) {
    recorded->documents = kUsualUploads;
  }
}

// What `init` has when the sites have met.
struct Meeting {
  v1::Site self;
  std::string page_fingerprint;
  JoinResult joined;
  bool may_be_trusted = false;  // the other site may have the new CA, also after an error
};

// It looks at this server again, because an hour may have passed.
Status AgreeToSites(const SiteSetup& site, const v1::Site& self, const JoinResult& joined) {
  std::vector<v1::Site> others(joined.welcome.others().begin(), joined.welcome.others().end());
  if (!site.hub && !site.alone) others.push_back(joined.site);
  std::string trusted = self.authority();
  for (const v1::Site& other : others) {
    RETURN_IF_ERROR(CheckFirstTrust(self, other, site.allowed));
    trusted += other.authority();
  }
  ASSIGN_OR_RETURN(const LocalSite found, ReadLocalSite(site));
  return CheckThisServer(found, site, trusted,
                         {.replace = joined.welcome.kind() == v1::Welcome::KIND_REPLACEMENT});
}

Result<JoinResult> JoinOtherSite(const SiteSetup& site, Meeting* meeting) {
  JoinGuest guest{.self = meeting->self, .code = site.code};
  guest.candidacy.set_new_log(site.log);
  guest.candidacy.set_only_own_authority(site.allowed != site.institution);
  guest.agree = [&](const JoinResult& offer) -> Status {
    RETURN_IF_ERROR(AgreeToSites(site, meeting->self, offer));
    return PrepareData(site);
  };
  Result<JoinResult> joined = JoinSite(site.join, &guest);
  meeting->may_be_trusted = guest.may_be_trusted;
  return joined;
}

Status AdmitSecondSite(const SiteSetup& site, const v1::Site& self, const v1::Site& other,
                       const v1::Candidacy& candidacy) {
  if (candidacy.set_up()) {
    return {Code::kPrecondition, Msg("a server that is set up cannot join a new one"),
            Msg("at that server: sudo kembarctl invite NAME")};
  }
  RETURN_IF_ERROR(AgreeToSites(site, self, {other, "", {}}));
  return CheckWouldTrust(other, candidacy, self);
}

Result<JoinResult> MeetOtherSite(const SiteSetup& site, Meeting* meeting,
                                 client::Audience* audience) {
  if (!site.join.empty()) return JoinOtherSite(site, meeting);
  const v1::Site& self = meeting->self;
  const std::string log = site.log.empty() ? site.site : site.log;
  if (site.hub || site.alone) {
    RETURN_IF_ERROR(AgreeToSites(site, self, {}));
    RETURN_IF_ERROR(PrepareData(site));
    return JoinResult{{}, site.hub ? "" : log, {}};
  }
  JoinHost host{.self = self, .code = site.code};
  host.on_listening = [&site, audience] {
    audience->Note(
        Msg("At the other site, within an hour:  sudo kembarctl init --join {}", {site.address}));
    audience->Note(Msg("It asks for this code:  {}", {site.code}));
  };
  host.admit = [&](const v1::Site& other, const v1::Candidacy& candidacy, bool binding,
                   v1::Welcome* /*welcome*/) -> Result<std::string> {
    Status admitted = AdmitSecondSite(site, self, other, candidacy);
    if (admitted.ok() && binding) admitted = PrepareData(site);
    if (admitted.ok()) return log;
    audience->Note(Msg("{} has come, but cannot join. The invitation stays.", {other.name()}));
    audience->Warn(admitted);
    return admitted;
  };
  ASSIGN_OR_RETURN(const v1::Site other, WaitForSite(site.listen, host, std::chrono::hours(1)));
  return JoinResult{other, log, {}};
}

Status DraftAndMeet(const SiteSetup& site, SiteDraft* draft, Meeting* meeting,
                    client::Audience* audience) {
  RETURN_IF_ERROR(draft->Open(site));
  ASSIGN_OR_RETURN(meeting->page_fingerprint, MakeCertificates(site, draft->path()));
  ASSIGN_OR_RETURN(const std::string ca_pem, ReadConfigFile(draft->path() + "/authority.pem"));
  meeting->self.set_name(site.site);
  meeting->self.set_address(site.address);
  meeting->self.set_authority(ca_pem);
  ASSIGN_OR_RETURN(meeting->joined, MeetOtherSite(site, meeting, audience));
  return {};
}

Status InstallSite(const SiteSetup& site, const SiteDraft& draft, const Meeting& meeting,
                   client::Audience* audience) {
  RETURN_IF_ERROR(WriteConfiguration(site, meeting.self, meeting.joined.site, draft.path()));
  audience->Note(RevocationsLeftOut(meeting.joined.site.authority()));
  audience->Note(Msg("{}\n  {}", {Msg("The SHA-256 fingerprint of the page's certificate:"),
                                  meeting.page_fingerprint}));
  SiteChanges changes;
  for (const v1::Site& third : meeting.joined.welcome.others()) {
    RETURN_IF_ERROR(changes.Trust(
        draft.path(), third, {.log = site.log, .ask_it = !site.hub, .may_be_hub = site.replaces}));
    ASSIGN_OR_RETURN(const std::string institution, InstitutionOf(third.authority()));
    audience->Note(
        Msg("This site also trusts {}, of the institution {}.", {third.name(), institution}));
    audience->Note(RevocationsLeftOut(third.authority()));
  }
  RETURN_IF_ERROR(changes.Write());
  return draft.Install(site, audience);
}

// Tries again until the node has started.
Status CreateFirstLog(const client::LogHandle& handle, const SiteSetup& site,
                      const v1::Site& other) {
  ASSIGN_OR_RETURN(const common::SavedSites saved, common::ReadSavedSites(site.dir));
  RETURN_IF_ERROR(UseTls({saved.certificate, "", saved.authorities}));
  const client::Deadline deadline = client::Deadline::After(std::chrono::minutes(2));
  for (client::Backoff backoff(client::Millis(500), client::Millis(2'000));;) {
    Config config;
    config.members = {{.name = site.site, .address = site.address},
                      {.name = other.name(), .address = other.address()}};
    const Result<v1::OrderResponse> made =
        CreateLog(handle, site.log, "created", &config, LocalAddressOf(site.listen));
    if (made.ok() || !backoff.Wait(deadline)) {
      return made.status().WithHint(
          Msg("when both nodes run: kembarctl log create {} --primary {}={} --mirror {}={}",
              {site.log, site.site, site.address, other.name(), other.address()}));
    }
  }
}

}  // namespace

Result<bool> SetUpSite(const client::LogHandle& handle, SiteSetup* site, v1::Site* other) {
  ASSIGN_OR_RETURN(SiteDraft draft, SiteDraft::Lock(site->dir));
  // This refuses at once what no answer of another site could make right.
  ASSIGN_OR_RETURN(const LocalSite found, ReadLocalSite(*site));
  RETURN_IF_ERROR(CheckThisServer(found, *site, found.trusted, {.replace = !site->join.empty()}));
  if (site->dir == common::kConfigDir)
    RETURN_IF_ERROR(CheckDataFolder(BesideFile(site->data, site->dir + "/kembard.toml")));
  // This comes first, because the other site cannot join through a closed port.
  for (const CheckResult& check :
       FirewallAndSelinuxChecks(site->listen, PageListenOf(site->listen))) {
    handle.audience()->Note(
        Msg("Note: {}", {(check.result.ok() ? check.warning : check.result).ToMsg()}));
  }
  Meeting meeting;
  if (const Status met = DraftAndMeet(*site, &draft, &meeting, handle.audience()); !met.ok()) {
    const Status discarded = meeting.may_be_trusted ? Status() : draft.Discard();
    if (!discarded.ok()) handle.audience()->Warn(discarded);
    return met;
  }
  const JoinResult& joined = meeting.joined;
  *other = joined.site;
  site->log = joined.log;
  site->replaces = joined.welcome.kind() == v1::Welcome::KIND_REPLACEMENT;
  site->hub = site->hub || joined.welcome.guest_is_hub();
  site->joins_hub = joined.welcome.hub();
  const bool leads = site->join.empty() ? !site->hub && !site->alone
                                        : joined.welcome.kind() == v1::Welcome::KIND_OFFICE;
  if (leads) FindUsualSources(&site->recorded);
  RETURN_IF_ERROR(InstallSite(*site, draft, meeting, handle.audience()));
  if (HasSystemd()) {
    RETURN_IF_ERROR(RunToEnd({"systemctl", "restart", "kembard"}));
  } else {
    handle.audience()->Note(Msg("start kembard now"));
  }
  if (leads) RETURN_IF_ERROR(CreateFirstLog(handle, *site, *other));
  return leads;
}

}  // namespace kembar::office
