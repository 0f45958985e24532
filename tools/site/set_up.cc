// SPDX-License-Identifier: Apache-2.0
#include "tools/site/set_up.h"

#include <filesystem>

#include "node/service/config_file.h"
#include "node/service/own_address.h"
#include "proto/wire/credentials.h"
#include "tools/site/invitation.h"
#include "tools/site/join.h"
#include "tools/site/members.h"
#include "tools/site/running_site.h"
#include "tools/site/service_folders.h"
#include "tools/site/system_checks.h"

namespace kembar::admin {
namespace {

// SPSE is recognised by its usual paths.
void FindUsualSources(Recorded* recorded) {
  std::error_code error;
  if (recorded->database.empty() && std::filesystem::exists(kSocketDir, error)) {
    recorded->database = kUsualDatabase;
  }
  if (recorded->documents.empty() && std::filesystem::exists(kUsualUploads, error)) {
    recorded->documents = kUsualUploads;
  }
}

// What this site trusts before it has met any other.
SiteFiles TrustingItself(const SetUp& site, const v1::Site& self) {
  SiteFiles files;
  files.name = site.site;
  files.institution = site.institution;
  files.authorities = self.authority();
  return files;
}

// A site of an earlier release takes this one in without asking what it would refuse.
Result<Joined> JoinAndCheck(const SetUp& site, const v1::Site& self) {
  v1::Candidacy candidacy;
  candidacy.set_new_log(site.log);
  candidacy.set_only_own_authority(site.allowed != site.institution);
  ASSIGN_OR_RETURN(Joined joined, JoinSite(site.join, site.code, self, candidacy));
  const SiteFiles own = TrustingItself(site, self);
  RETURN_IF_ERROR(own.CheckNewcomer(joined.site, site.allowed));
  for (const v1::Site& third : joined.welcome.others())
    RETURN_IF_ERROR(own.CheckNewcomer(third, site.allowed));
  return joined;
}

Status AdmitSecondSite(const SetUp& site, const v1::Site& self, const v1::Site& other,
                       const v1::Candidacy& candidacy) {
  if (candidacy.set_up()) {
    return {Code::kPrecondition, Msg("a server that is set up cannot join a new one"),
            Msg("at that server: sudo kembarctl invite NAME")};
  }
  RETURN_IF_ERROR(TrustingItself(site, self).CheckNewcomer(other, site.allowed));
  return CheckWouldTrust(other, candidacy, self);
}

Result<Joined> MeetOtherSite(const SetUp& site, const v1::Site& self, Audience* audience) {
  if (site.hub) return Joined();
  if (site.alone) return Joined{{}, site.log.empty() ? site.site : site.log, {}};
  if (!site.join.empty()) return JoinAndCheck(site, self);
  const std::string log = site.log.empty() ? site.site : site.log;
  JoinHost host{.self = self, .code = site.code};
  host.on_listening = [&site, audience] {
    audience->Note(
        Msg("At the other site, within an hour:  sudo kembarctl init --join {}", {site.address}));
    audience->Note(Msg("It asks for this code:  {}", {site.code}));
  };
  host.admit = [&](const v1::Site& other, const v1::Candidacy& candidacy,
                   v1::Welcome* /*welcome*/) -> Result<std::string> {
    Status admitted = AdmitSecondSite(site, self, other, candidacy);
    if (admitted.ok()) return log;
    audience->Note(Msg("{} has come, but cannot join. The invitation stays.", {other.name()}));
    audience->Warn(admitted);
    return admitted;
  };
  ASSIGN_OR_RETURN(const v1::Site other, WaitForSite(site.listen, host, std::chrono::hours(1)));
  return Joined{other, log, {}};
}

// Tries again until the node has started.
Status CreateFirstLog(const client::LogHandle& handle, const SetUp& site, const v1::Site& other) {
  ASSIGN_OR_RETURN(const SavedSites saved, ReadSavedSites(site.dir));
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

Result<bool> SetUpSite(const client::LogHandle& handle, SetUp* site, v1::Site* other) {
  if (site->dir == kConfigDir)
    RETURN_IF_ERROR(CheckDataFolder(BesideFile(site->data, site->dir + "/kembard.toml")));
  // This comes first, because the other site cannot join through a closed port.
  for (const Check& check : GuardChecks(site->listen, PageListenOf(site->listen))) {
    handle.audience()->Note(
        Msg("Note: {}", {(check.result.ok() ? check.warning : check.result).Told()}));
  }
  RETURN_IF_ERROR(MakeCertificates(*site, handle.audience()));
  v1::Site self;
  self.set_name(site->site);
  self.set_address(site->address);
  ASSIGN_OR_RETURN(const std::string authority, ReadConfigFile(site->dir + "/authority.pem"));
  self.set_authority(authority);
  ASSIGN_OR_RETURN(const Joined joined, MeetOtherSite(*site, self, handle.audience()));
  *other = joined.site;
  site->log = joined.log;
  site->replaces = joined.welcome.kind() == v1::Welcome::KIND_REPLACEMENT;
  site->joins_hub =
      MayBeUntoldHub(joined.welcome) ? site->is_hub(other->name()) : joined.welcome.hub();
  const bool leads = site->join.empty() ? !site->hub && !site->alone
                                        : joined.welcome.kind() == v1::Welcome::KIND_OFFICE;
  if (leads) FindUsualSources(&site->recorded);
  RETURN_IF_ERROR(WriteConfiguration(*site, self, *other, handle.audience()));
  for (const v1::Site& third : joined.welcome.others()) {
    RETURN_IF_ERROR(TrustSite(site->dir, third, {.log = site->log, .may_be_hub = site->replaces}));
    ASSIGN_OR_RETURN(const std::string institution, InstitutionOf(third.authority()));
    handle.audience()->Note(
        Msg("This site also trusts {}, of the institution {}.", {third.name(), institution}));
  }
  if (HasSystemd()) {
    RETURN_IF_ERROR(RunToEnd({"systemctl", "restart", "kembard"}));
  } else {
    handle.audience()->Note(Msg("start kembard now"));
  }
  if (leads) RETURN_IF_ERROR(CreateFirstLog(handle, *site, *other));
  return leads;
}

}  // namespace kembar::admin
