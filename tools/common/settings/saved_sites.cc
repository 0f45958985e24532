// SPDX-License-Identifier: Apache-2.0
#include "tools/common/settings/saved_sites.h"

#include <unistd.h>

#include <filesystem>

#include "node/service/config_file.h"
#include "node/service/files.h"
#include "replicator/base/config_text.h"

namespace kembar::common {
namespace {

std::vector<ConfigKey> SavedSitesKeys(SavedSites* saved) {
  return {{"node", &saved->nodes, kAnyText, "as --node"},
          {"here", &saved->here, kAnyText, "the node of this server"},
          {"tls-cert", &saved->certificate, kAnyText, "as --tls-cert"},
          {"drill-cert", &saved->drill_certificate, kAnyText, "for drill run"},
          {"tls-ca", &saved->authorities, kAnyText, "as --tls-ca"}};
}

}  // namespace

const std::string& SavedSites::UnattendedCertificate() const {
  return ::access(drill_certificate.c_str(), R_OK) == 0 ? drill_certificate : certificate;
}

Result<SavedSites> ReadSavedSites(const std::string& dir) {
  const std::string path = dir + "/" + kSavedSitesFile;
  SavedSites saved;
  if (std::error_code error; !std::filesystem::exists(path, error)) return saved;
  ASSIGN_OR_RETURN(const std::string text, ReadConfigFile(path));
  ASSIGN_OR_RETURN(const ConfigFile file, ConfigFile::Parse(text, path, {"[sites]"}));
  RETURN_IF_ERROR(file.One("sites").Read(SavedSitesKeys(&saved)));
  return saved;
}

Status WriteSavedSites(const std::string& dir, const SavedSites& saved) {
  std::string text =
      "# Written by kembarctl init: what kembarctl uses when no option says otherwise.\n[sites]\n";
  SavedSites values = saved;
  for (const ConfigKey& key : SavedSitesKeys(&values)) {
    text.append(key.name).append(" = ").append(Quoted(*std::get<std::string*>(key.value))) += "\n";
  }
  return WriteFile(dir + "/" + kSavedSitesFile, text, {.mode = 0644});
}

}  // namespace kembar::common
