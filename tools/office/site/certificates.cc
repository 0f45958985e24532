// SPDX-License-Identifier: Apache-2.0
#include "tools/office/site/certificates.h"

#include <sys/stat.h>
#include <unistd.h>

#include <cstdio>
#include <filesystem>

#include "node/service/files.h"
#include "node/service/host.h"
#include "proto/wire/identity.h"
#include "tools/office/site/this_server.h"

namespace kembar::office {
namespace {

// A person's certificate is valid as long as those of machines, so all are renewed on the same day.
constexpr char kCertificateDays[] = "365";

bool NameIsTaken(const std::string& path) {
  std::error_code error;
  return std::filesystem::exists(std::filesystem::symlink_status(path, error));
}

}  // namespace

Status GiveToService(const std::string& path) {
  const std::optional<SystemUser> service = ServiceUser();
  if (!service || ::chown(path.c_str(), service->user, service->group) == 0) return {};
  return SystemError(Msg("cannot give {} to user kembar", {path}));
}

Result<std::string> SetFileAside(const std::string& path) {
  if (!NameIsTaken(path)) return std::string();
  int number = 1;
  while (NameIsTaken(path + ".before-" + std::to_string(number))) ++number;
  std::string aside = path + ".before-" + std::to_string(number);
  if (std::rename(path.c_str(), aside.c_str()) != 0)
    return SystemError(Msg("set {} aside", {path}));
  RETURN_IF_ERROR(SyncParentDirectory(path));
  return aside;
}

Status Certificates::SetAside(const std::string& name) const {
  return SetFileAside(dir_ + "/" + name).status();
}

// The program writes into the current directory.
Result<std::string> Certificates::RunMaker(std::vector<std::string> words) const {
  words.insert(words.begin(), InstalledProgram("kembar-certificates"));
  return OutputOf({.argv = std::move(words), .directory = dir_});
}

bool Certificates::HasCa() const {
  const std::string ca_pem = ContentOrNothing(dir_ + "/authority.pem");
  const Result<std::string> its = InstitutionOf(ca_pem);
  return its.ok() && *its == institution_ &&
         IsKeyOf(ContentOrNothing(dir_ + "/authority.key"), ca_pem);
}

Status Certificates::MakeCa() {
  if (HasCa()) return {};
  RETURN_IF_ERROR(SetAside("authority.key"));
  RETURN_IF_ERROR(SetAside("authority.pem"));
  return RunMaker({"authority", institution_}).status();
}

Status Certificates::Make(const std::string& kind, const std::string& name) {
  const std::string file = kind + "-" + name + ".pem";
  const std::string pair = ContentOrNothing(dir_ + "/" + file);
  const Result<Identity> who = Identify(pair, ContentOrNothing(dir_ + "/authority.pem"));
  if (who.ok() && who->ToString() == "spiffe://" + institution_ + "/" + kind + "/" + name &&
      SecondsValid(pair).ok() && IsKeyOf(pair, pair)) {
    return {};
  }
  RETURN_IF_ERROR(SetAside(file));
  return RunMaker({kind, institution_, name, kCertificateDays}).status();
}

Status Certificates::MakeForService(const std::string& kind, const std::string& name) {
  RETURN_IF_ERROR(Make(kind, name));
  return GiveToService(dir_ + "/" + kind + "-" + name + ".pem");
}

Status Certificates::MakeForDrill() {
  RETURN_IF_ERROR(MakeForService("agent", "drill"));
  const std::optional<SystemUser> service = ServiceUser(), drill = FindUser(kDrillUserName);
  const std::string path = dir_ + "/agent-drill.pem";
  if (!service || !drill ||
      (::chown(path.c_str(), service->user, drill->group) == 0 && ::chmod(path.c_str(), 0640) == 0))
    return {};
  return SystemError(Msg("set the owner of {}", {path}));
}

Status Certificates::MakeForPerson(const std::string& name) {
  RETURN_IF_ERROR(Make("person", name));
  const std::string stem = dir_ + "/person-" + name;
  ASSIGN_OR_RETURN(const std::string pair, ReadFile(stem + ".pem"));
  constexpr std::string_view kEnd = "-----END CERTIFICATE-----";
  const size_t begin = pair.find("-----BEGIN CERTIFICATE-----"), end = pair.find(kEnd, begin);
  if (end == pair.npos) return {Code::kInvalid, Msg("{} holds no certificate", {stem + ".pem"})};
  return WriteFile(stem + ".crt", pair.substr(begin, end + kEnd.size() - begin) + "\n",
                   {.mode = 0644});
}

Result<std::string> Certificates::MakeForPage(const std::string& host) {
  RETURN_IF_ERROR(SetAside("page.pem"));
  ASSIGN_OR_RETURN(const std::string output, RunMaker({"page", host}));
  RETURN_IF_ERROR(GiveToService(dir_ + "/page.pem"));
  const std::string fingerprint = output.substr(output.rfind('=') + 1);
  return fingerprint.substr(0, fingerprint.find('\n'));
}

}  // namespace kembar::office
