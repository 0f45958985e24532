// SPDX-License-Identifier: Apache-2.0
// site_identity.h — the identity check of a site, for `init` and `invite`. A server asks for a
// place: the folders of this machine, or a name among the peers. The check says who occupies it. A
// site is known by its keys and by its data directory. An equal name or domain proves nothing.
//
// Thread-safety: none. All but ReadLocalSite is pure.
#pragma once

#include <string>
#include <vector>

#include "kembar/v1/admin.pb.h"
#include "kembar/v1/join.pb.h"
#include "replicator/base/status.h"
#include "tools/common/target/occupant.h"
#include "tools/office/site/running_site.h"
#include "tools/office/site/site_files.h"

namespace kembar::office {

// The site that has the place, compared with the server that asks for it.
struct SiteFacts {
  bool taken = false;       // there is such a site
  bool works = false;       // its node runs, or is heard
  bool same_names = false;  // no known name or domain differs
  bool same_keys = false;
  bool continues = false;  // the server goes on with what that site has, and does not start empty
  bool other_log = false;  // the server has, or wants, a log that cannot be that site's
};
// kNone: nobody, or that server itself. kEarlier: perhaps a lost server of the same office. Only a
// person can know that.
common::Occupant JudgeSite(const SiteFacts& facts);

// What people have ordered at the site that checks.
struct SiteOrder {
  bool replace = false;      // a lost server of that name may be replaced
  std::string allowed = {};  // this institution may bring a further CA
};

// Whether the site `own` may trust `other`. Returns whose place that server gets: kNone or
// kEarlier. `here` is empty if `own` has no node yet.
Result<common::Occupant> InspectNewcomer(const SiteFiles& own, const v1::StatusResponse& here,
                                         const v1::Site& other, const v1::Candidacy& candidacy,
                                         const SiteOrder& order);
// The same for a new server, which knows only itself.
Status CheckFirstTrust(const v1::Site& self, const v1::Site& other, const std::string& allowed);
// Whether a new server will trust the site `known`. One of an older version asks that too late.
Status CheckWouldTrust(const v1::Site& newcomer, const v1::Candidacy& candidacy,
                       const v1::Site& known);

// What the two folders of `init` hold.
struct LocalSite {
  struct Owner {
    std::string folder;
    std::string institution, node;  // empty: not known
  };
  std::vector<Owner> owners;  // as the keys in force and the data directory name them
  bool configured = false;    // it has a kembard.toml
  std::string in_use;         // the folder that a running node uses; empty: none
  bool keeps_keys = true;     // `init` would not replace the CA of a key in force
  std::string trusted;        // the CAs in force, as PEM
};
// Whether a node can start from this folder. A folder without that may still be a site's.
bool IsConfigured(const std::string& dir);
Result<LocalSite> ReadLocalSite(const NewSite& site);
// Whether `init` may install `site`, which will trust the CAs in `trusted`.
Status CheckThisServer(const LocalSite& found, const NewSite& site, const std::string& trusted,
                       const SiteOrder& order);

}  // namespace kembar::office
