// SPDX-License-Identifier: Apache-2.0
#include "tools/office/site/site_draft.h"

#include <sys/file.h>
#include <sys/stat.h>

#include <cerrno>
#include <cstdio>
#include <filesystem>
#include <vector>

#include "node/service/files.h"
#include "tools/office/site/certificates.h"

namespace kembar::office {
namespace {

namespace fs = std::filesystem;

std::vector<std::string> FilesToTakeOver(const NewSite& site) {
  std::vector<std::string> names = {
      "authority.key",   "authority.pem",  "node-" + site.site + ".pem",
      "agent-drill.pem", "agent-spse.pem", common::kMappingFile};
  for (const std::string& person : FirstPeople()) {
    names.push_back("person-" + person + ".pem");
    names.push_back("person-" + person + ".crt");
  }
  return names;
}

bool IsDrafted(const std::string& path) {
  std::error_code error;
  return fs::is_regular_file(fs::symlink_status(path, error));
}

}  // namespace

Result<SiteDraft> SiteDraft::Lock(const std::string& dir) {
  Fd lock(::open(dir.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (lock.ok() && ::flock(lock.get(), LOCK_EX | LOCK_NB) == 0)
    return SiteDraft(dir, std::move(lock));
  if (errno != EWOULDBLOCK) return SystemError(Msg("cannot use {}", {dir}));
  return Status(Code::kExists, Msg("another kembarctl init is setting up {}", {dir}),
                Msg("let it finish, or end it with Ctrl-C"));
}

Status SiteDraft::Open(const NewSite& site) {
  is_new_ = ::mkdir(path().c_str(), 0700) == 0;
  if (!is_new_ && errno != EEXIST) return SystemError(Msg("create {}", {path()}));
  RETURN_IF_ERROR(SyncDirectory(dir_));
  // This time, there may be no agent, and no receivers.
  RETURN_IF_ERROR(DeleteDurably(path() + "/agent.toml"));
  RETURN_IF_ERROR(DeleteDurably(path() + "/notify.toml"));
  // A CA that a person has put there comes before that of an earlier attempt.
  const bool has_ca = Certificates(dir_, site.institution).HasCa();
  for (const std::string& name : FilesToTakeOver(site)) {
    const std::string drafted = path() + "/" + name;
    if (IsDrafted(drafted) && !(has_ca && name.starts_with("authority."))) continue;
    std::error_code error;
    fs::remove(drafted, error);
    if (!error && fs::exists(dir_ + "/" + name, error))
      fs::create_symlink("../" + name, drafted, error);
    if (error) return FileError(Msg("create {}", {drafted}), error);
  }
  return {};
}

Status SiteDraft::Install(const NewSite& site, client::Audience* audience) const {
  std::vector<std::string> names = FilesToTakeOver(site);
  names.insert(names.end(),
               {"page.pem", "access.toml", "authorities.pem", "agent.toml", "notify.draft.toml",
                "notify.toml", common::kSavedSitesFile, "kembard.toml"});
  for (const std::string& name : names) {
    const std::string from = path() + "/" + name, to = dir_ + "/" + name;
    if (!IsDrafted(from)) continue;
    ASSIGN_OR_RETURN(const std::string text, ReadFile(from));
    if (text != ContentOrNothing(to)) {
      ASSIGN_OR_RETURN(const std::string kept, SetFileAside(to));
      if (!kept.empty()) audience->Note(Msg("A file was in the way, and is kept as {}.", {kept}));
    }
    if (std::rename(from.c_str(), to.c_str()) != 0) return SystemError(Msg("replace {}", {to}));
    RETURN_IF_ERROR(SyncDirectory(dir_));
  }
  return DeleteDurably(path());
}

Status SiteDraft::Discard() const { return is_new_ ? DeleteDurably(path()) : Status(); }

}  // namespace kembar::office
