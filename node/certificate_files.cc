// SPDX-License-Identifier: Apache-2.0
#include "node/certificate_files.h"

#include <filesystem>

#include "node/service/files.h"
#include "proto/wire/credentials.h"

namespace kembar {

std::map<std::string, int64_t> CertificateFileExpiries(const NodeConfig& config, Status* unread) {
  namespace fs = std::filesystem;
  std::map<std::string, int64_t> ends;
  const auto add = [&ends](const fs::path& file, const std::string& pem) {
    const Result<int64_t> end_us = CertificateExpiryUs(pem);
    if (end_us.ok()) ends[file.filename()] = *end_us;
  };
  const auto read = [unread](const std::string& file) {
    const Result<std::string> text = ReadFileIfAny(file);
    if (!text.ok() && unread != nullptr) *unread = text.status();
    return text.ok() ? *text : std::string();
  };
  if (!config.page.listen.empty())  // the page's own check reports this file
    add(config.page.certificate, ContentOrNothing(config.page.certificate));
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
    std::string pem = ContentOrNothing(pair);  // a person's key may be closed to the node
    if (pem.empty()) pem = read(at->path());
    const Result<Identity> who = Identify(pem, authorities);
    if (who.ok() && who->institution == self->institution) add(pair, pem);
  }
  if (error && unread != nullptr) *unread = FileError(Msg::Plain(folder.native()), error);
  return ends;
}

}  // namespace kembar
