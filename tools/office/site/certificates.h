// SPDX-License-Identifier: Apache-2.0
// certificates.h — makes the keys and certificates of a site with kembar-certificates.
//
// No key is deleted or replaced. A certificate that is the wanted one stays. Any other file of that
// name is kept as NAME.before-1, NAME.before-2, and so on.
//
// Thread-safety: none.
#pragma once

#include <string>
#include <utility>
#include <vector>

#include "replicator/base/status.h"

namespace kembar::office {

class Certificates {
 public:
  // `dir` is the folder of the configuration.
  Certificates(std::string dir, std::string institution)
      : dir_(std::move(dir)), institution_(std::move(institution)) {}

  // Whether the folder has a CA of this institution, with its key.
  bool HasCa() const;
  Status MakeCa();
  // `kind` is "node" or "agent". Only the services, and root, may read the file KIND-NAME.pem.
  Status MakeForService(const std::string& kind, const std::string& name);
  // The user of the drills may read this one, too.
  Status MakeForDrill();
  // Also writes person-NAME.crt, which has no key. By it the node watches the certificate, and
  // `kembar-certificates renew` finds it, after the person has taken it away.
  Status MakeForPerson(const std::string& name);
  // Returns the SHA-256 fingerprint. The certificate signs itself, so people need that to trust it.
  Result<std::string> MakeForPage(const std::string& host);

 private:
  Status Make(const std::string& kind, const std::string& name);
  Result<std::string> RunMaker(std::vector<std::string> words) const;
  Status SetAside(const std::string& name) const;

  const std::string dir_, institution_;
};

// Renames a file to PATH.before-N, and returns that path. Empty: there is no such file.
Result<std::string> SetFileAside(const std::string& path);
// Gives a file or a folder to the user of the services, if this process is root.
Status GiveToService(const std::string& path);

}  // namespace kembar::office
