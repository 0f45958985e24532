// SPDX-License-Identifier: Apache-2.0
// running_site.h — a site that is set up, and that takes another site in: by `invite`, or by
// `init --join` on a server that has a node already.
//
// Thread-safety: none. The site's files are in the current directory.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "kembar/v1/join.pb.h"
#include "tools/kembarctl/context.h"

namespace kembar::ctl {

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
Result<SiteFiles> ReadSiteFiles();

struct Sharing {
  std::string log;
  bool administer = true;  // the other site's people may change the log's primary and sites here
  bool ask_it = true;      // kembarctl asks that site, too. A hub does not ask all its offices.
};
// Writes into the files that this site trusts `other`, and shares a log with it.
Status TrustSite(const v1::Site& other, const Sharing& sharing);
// Tells the running node to read its files again.
Status ReloadNode();

// Enters `dir`, lets `context` use its kembarctl.toml, and asks the node of this site.
Result<v1::StatusResponse> OpenSite(Context* context, const std::string& dir);
Result<v1::StatusResponse> AskOwnNode(const Context& context);
// The sites of a log, also those that are left out.
std::vector<std::string> SitesOf(const v1::LogStatus& log);
// Adds a site to the log, or gives it its new address. It waits for up to two minutes.
Status PutMember(Context* context, const std::string& log, const v1::Site& site);

}  // namespace kembar::ctl
