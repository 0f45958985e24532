// SPDX-License-Identifier: Apache-2.0
// site_access.h — whom this server's node lets in, and which sites depend on that. It changes
// nothing.
//
// Thread-safety: none.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "node/config/access_rules.h"
#include "node/config/config.h"
#include "proto/wire/identity.h"
#include "proto/wire/peer_revocations.h"
#include "tools/common/settings/saved_sites.h"
#include "tools/office/site/confirmations.h"

namespace kembar::office {

// The files of a site. They can be read even if the node's own certificate is revoked.
struct SiteAccess {
  std::string dir;
  NodeConfig node;
  common::SavedSites saved;
  std::string institution;
  std::string ca_bundle;  // as PEM
  std::vector<TrustedCa> cas;
  Result<AccessRules> rules = AccessRules();
  bool hub = false;  // it is nothing but a hub
};
// kNotFound: `dir` has no node. kPrecondition: the node has no TLS.
Result<SiteAccess> ReadSiteAccess(const std::string& dir);

// What the node has received from its peers and applies. `damage` names a line that is left out.
Result<ReceivedRevocations> ReadReceivedRevocations(const NodeConfig& node,
                                                    const std::string& ca_bundle, Status* damage);

// The newest certificate of a person of this institution, as the site's folder has recorded it.
struct CertificateHolder {
  std::string who;
  int64_t issued_us = 0, expires_us = 0;
  bool revoked = false;

  bool IsRenewed() const;  // a revoked or temporary certificate is not
};
Result<std::vector<CertificateHolder>> ListCertificateHolders(const SiteAccess& site);

// A site that belongs to a log of this node, or this node itself.
struct MemberSite {
  std::string name, address;
  std::string institution;             // empty: not known
  std::set<std::string> logs = {};     // empty: not known
  std::string certificate = {};        // the one that it uses now; empty: not known
  std::set<std::string> key_ids = {};  // the CAs that it uses; empty: not known
};
struct MemberSites {
  std::vector<MemberSite> sites;  // this node comes first
  Status doubt;                   // why the node could not tell; then every peer is listed
  std::vector<Unconfirmed> unconfirmed = {};
  bool omits_hub_nodes = false;  // `unconfirmed` leaves out revocations of the hub's other nodes
};
// Asks the node for its members.
MemberSites ListMemberSites(const SiteAccess& site);
// The same. A member is also asked for its certificate if it is of the institution `of_interest`,
// or if the files do not tell which CA it uses.
MemberSites FindMemberSites(const SiteAccess& site, const std::string& of_interest = "");

struct CaUse {
  TrustedCa ca;
  std::vector<std::string> used_by = {};
  std::vector<std::string> perhaps_used_by = {};  // members that could not be asked
  std::string distrust_command = {};              // set if certainly no member uses it
};
// Pure.
std::vector<CaUse> UsesOfCas(const std::vector<TrustedCa>& cas,
                             const std::vector<MemberSite>& members);

}  // namespace kembar::office
