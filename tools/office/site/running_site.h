// SPDX-License-Identifier: Apache-2.0
// running_site.h — a configured site that admits another site: by `invite`, or by `init --join` on
// a server that has a node already.
//
// Thread-safety: none.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <vector>

#include "kembar/v1/join.pb.h"
#include "tools/common/client/log_handle.h"
#include "tools/office/site/invitation.h"
#include "tools/office/site/receivers.h"

namespace kembar::office {

// What kembard.toml and the files that it names say.
struct SiteFiles {
  struct Peer {
    std::string address, institution;
  };
  std::string name, institution;
  std::string listen, address;
  std::string ca_file, access_file;
  std::string ca_bundle;  // as PEM, and with the revocations that the node has received
  std::map<std::string, Peer> peers;
  bool hub = false;  // it is nothing but a hub

  // This site or one of its peers, as another site must know it. Without a CA: unknown.
  v1::Site Describe(const std::string& site) const;
};
Result<SiteFiles> ReadSiteFiles(const std::string& dir);

// Whether this site only keeps copies for its peer `other`, and so needs no rights there.
Result<bool> IsHubOf(const std::string& dir, const v1::StatusResponse& here,
                     const std::string& other);

// For a server that has joined as a new office, but was meant to replace a lost one: how to set its
// empty log aside, and to join again. Empty: the node `here` has anything but a log that it leads.
Msg AdviceToJoinAgain(const std::string& dir, const v1::StatusResponse& here);

struct LogSharing {
  std::string log;
  bool administer = true;   // the other site's people may change the log's primary and sites here
  bool ask_it = true;       // kembarctl asks that site, too. A hub does not ask all its offices.
  bool may_be_hub = false;  // it has not said yet what it is, so `administer` waits for that
};
// The new texts of a site's files. Nothing is written before all are known to be well-formed.
class SiteChanges {
 public:
  // Prepares that the site in `dir` trusts `other`, and shares a log with it.
  Status Trust(const std::string& dir, const v1::Site& other, const LogSharing& sharing);
  // Prepares that the site says of itself that it is the hub of this log. `here` is its node.
  Status BecomeHub(const std::string& dir, const v1::StatusResponse& here, const std::string& log);
  // Prepares that these people hear of this log. kNotFound: the site has no notify.toml.
  Status AddReceivers(const std::string& dir, const MailReceivers& mail, const std::string& log);
  // Writes the files, and calls `then`. If either fails, it writes the old texts again. The changes
  // take no right and no CA away, so a kill between two files does not either.
  Status Write(const std::function<Status()>& then = [] { return Status(); }) const;

 private:
  struct Text {
    std::string file, before, after;
  };
  Status Edit(const std::string& file, const std::function<Result<std::string>(std::string)>& edit);

  std::vector<Text> texts_;
};
// Tells the running node to read its files again.
Status ReloadNode(const std::string& dir);

// Returns a handle for the node that is set up in `dir`, with the certificate that is saved there.
Result<client::LogHandle> OpenSite(const client::LogHandle& handle, const std::string& dir);
Result<v1::StatusResponse> AskOwnNode(const client::LogHandle& handle);
// The sites of a log, also those that are left out.
std::vector<std::string> SitesOf(const v1::LogStatus& log);
// Adds a site to the log, or gives it its new address. It waits for up to two minutes.
Status PutMember(const client::LogHandle& handle, const std::string& log, const v1::Site& site);

// Tells which packages a server gets that takes the place of the site `name`.
void NameHandedPackages(const client::LogHandle& own, const v1::StatusResponse& here,
                        const std::string& name);

struct Admission {
  Invitation settled;
  SiteChanges changes;
};
// Makes all checks of the site that `own` asks, and prepares its files. It changes nothing.
// `allowed` is the institution that may bring a further CA.
Result<Admission> PrepareAdmission(const client::LogHandle& own, const std::string& dir,
                                   const std::string& allowed, const Invitation& plan,
                                   const v1::Site& other, const v1::Candidacy& candidacy,
                                   v1::Welcome* welcome);

}  // namespace kembar::office
