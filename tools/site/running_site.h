// SPDX-License-Identifier: Apache-2.0
// running_site.h — a site that is set up, and that takes another site in: by `invite`, or by
// `init --join` on a server that has a node already.
//
// Thread-safety: none.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <vector>

#include "kembar/v1/join.pb.h"
#include "tools/client/log_handle.h"
#include "tools/site/invitation.h"

namespace kembar::admin {

// What kembard.toml and the files that it names say.
struct SiteFiles {
  struct Peer {
    std::string address, institution;
  };
  std::string name, institution;
  std::string listen, address;
  std::string authorities_file, access_file;
  std::string authorities;  // as PEM
  std::map<std::string, Peer> peers;

  // This site or one of its peers, as another site must know it. Without an authority: unknown.
  v1::Site Describe(const std::string& site) const;
  // Whether `other` may be trusted. An authority can vouch for all of its institution, so a second
  // one for a known institution needs a reason: it replaces the peer of this name, or a person has
  // `allowed` that institution.
  Status CheckNewcomer(const v1::Site& other, const std::string& allowed) const;
};
Result<SiteFiles> ReadSiteFiles(const std::string& dir);
// Whether a new server will trust the site `known`. The site that takes it in asks this before it
// changes a file, so that no site is left half joined.
Status CheckWouldTrust(const v1::Site& newcomer, const v1::Candidacy& candidacy,
                       const v1::Site& known);

// Whether `init --hub` has set this site up.
bool WasSetUpAsHub(const std::string& dir);
// Whether this site only keeps copies for its peer `other`, and so needs no rights there.
Result<bool> IsHubOf(const std::string& dir, const v1::StatusResponse& here,
                     const std::string& other);

struct Sharing {
  std::string log;
  bool administer = true;   // the other site's people may change the log's primary and sites here
  bool ask_it = true;       // kembarctl asks that site, too. A hub does not ask all its offices.
  bool may_be_hub = false;  // it has not said yet what it is, so `administer` waits for that
};
// Writes into the files that this site trusts `other`, and shares a log with it.
Status TrustSite(const std::string& dir, const v1::Site& other, const Sharing& sharing);
// Tells the running node to read its files again.
Status ReloadNode(const std::string& dir);

// Returns a handle for the node that is set up in `dir`, with the certificate that is saved there.
Result<client::LogHandle> OpenSite(const client::LogHandle& handle, const std::string& dir);
Result<v1::StatusResponse> AskOwnNode(const client::LogHandle& handle);
// The sites of a log, also those that are left out.
std::vector<std::string> SitesOf(const v1::LogStatus& log);
// Adds a site to the log, or gives it its new address. It waits for up to two minutes.
Status PutMember(const client::LogHandle& handle, const std::string& log, const v1::Site& site);

// Changes the files of the site that `own` asks, before the `other` gets its answer. `allowed` is
// as for CheckNewcomer. `make_way` is called after all checks, and before the first change.
Result<Invitation> TakeIn(const client::LogHandle& own, const std::string& dir,
                          const std::string& allowed, const Invitation& plan, const v1::Site& other,
                          const v1::Candidacy& candidacy, const std::function<Status()>& make_way,
                          v1::Welcome* welcome);

}  // namespace kembar::admin
