// SPDX-License-Identifier: Apache-2.0
#include "node/certificate_files.h"

#include <filesystem>

#include "node/connection/credentials.h"
#include "node/service/files.h"

namespace kembar {

CertificateExpiries ExpiryOfPage(const PageConfig& page) {
  constexpr size_t kIssuerBytesMax = 200;
  if (page.listen.empty()) return {};
  const Result<CertificateFacts> facts = FactsOfCertificate(ContentOrNothing(page.certificate));
  if (!facts.ok()) return {};
  const std::string file = std::filesystem::path(page.certificate).filename();
  if (facts->issuer.ends_with(",O=Kembar")) return {.files = {{file, facts->valid_until_us}}};
  return {.of_page = PublicCertificate{file, facts->issuer.substr(0, kIssuerBytesMax),
                                       facts->valid_until_us}};
}

CertificateExpiries CertificateFileExpiries(const NodeConfig& config, Status* unread) {
  namespace fs = std::filesystem;
  CertificateExpiries ends = ExpiryOfPage(config.page);
  const auto read = [unread](const std::string& file) {
    const Result<std::string> text = ReadFileIfAny(file);
    if (!text.ok() && unread != nullptr) *unread = text.status();
    return text.ok() ? *text : std::string();
  };
  const Identity* const self = OwnIdentity();
  if (self == nullptr) return ends;
  const std::string authorities = read(config.tls.authorities);
  std::error_code error, ignored;
  const fs::path folder = fs::absolute(config.tls.certificate, error).parent_path();
  for (fs::directory_iterator at(folder, error), end; !error && at != end; at.increment(error)) {
    const std::string name = at->path().filename();
    const bool watched = (name.starts_with("agent-") && name.ends_with(".pem")) ||
                         (name.starts_with("person-") && name.ends_with(".crt"));
    if (!watched || !at->is_regular_file(ignored)) continue;
    const fs::path pair = fs::path(at->path()).replace_extension(".pem");
    std::string pem = ContentOrNothing(pair);  // a person's key may be closed to the node, or old
    Result<Identity> who = Identify(pem, authorities);
    if (!who.ok()) {
      pem = read(at->path());
      who = Identify(pem, authorities);
    }
    const Result<CertificateFacts> facts = FactsOfCertificate(pem);
    if (!who.ok() || who->institution != self->institution || !facts.ok()) continue;
    if (who->kind != Identity::Kind::kPerson ||
        !IsTemporaryCertificate(who->name, facts->valid_from_us, facts->valid_until_us))
      ends.files[pair.filename()] = facts->valid_until_us;
  }
  if (error && unread != nullptr) *unread = FileError(Msg::Plain(folder.native()), error);
  return ends;
}

}  // namespace kembar
