// SPDX-License-Identifier: Apache-2.0
#include "tools/restore/files/disk_probe.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <filesystem>

#include "tools/restore/files/restore.h"

namespace kembar::restore {
namespace {

Result<PreservedAttributes> TryFile(const files::Tree& tree, const std::string& first,
                                    const std::string& second,
                                    const std::optional<files::Owner>& owner) {
  Document sample;
  sample.mode = 0604;
  sample.mtime_ns = 1'700'000'001'123'456'789;
  const Fd file(::openat(tree.root(), first.c_str(),
                         O_WRONLY | O_CREAT | O_NOFOLLOW | O_EXCL | O_CLOEXEC, 0600));
  if (!file.ok()) return Status(Code::kIo, ErrnoMsg(errno));
  if (owner) RETURN_IF_ERROR(owner->Take(file.get()));
  RETURN_IF_ERROR(SetModeAndTime(file.get(), sample));
  if (::renameat(tree.root(), first.c_str(), tree.root(), second.c_str()) != 0)
    return Status(Code::kIo, ErrnoMsg(errno));
  ASSIGN_OR_RETURN(const files::FileFacts facts, tree.Stat(second));
  return PreservedAttributes{files::HasTime(facts, sample.mtime_ns), facts.mode == sample.mode,
                             !owner || *owner == files::Owner{facts.user, facts.group}};
}

}  // namespace

std::string NearestDirectory(const std::string& dir) {
  std::error_code error;
  std::filesystem::path top = std::filesystem::absolute(dir, error);
  while (top.has_relative_path() && !std::filesystem::exists(top, error)) top = top.parent_path();
  return top;
}

Result<PreservedAttributes> ProbeDisk(const std::string& dir,
                                      const std::optional<files::Owner>& owner) {
  const std::string top = NearestDirectory(dir);
  ASSIGN_OR_RETURN(const files::Tree tree, files::Tree::Open(top));
  RemoveProbeFiles(tree);
  const std::string first = kDiskProbeFile + std::to_string(::getpid()), second = first + "-moved";
  Result<PreservedAttributes> keeps = TryFile(tree, first, second, owner);
  for (const std::string& name : {first, second}) ::unlinkat(tree.root(), name.c_str(), 0);
  if (keeps.ok()) return keeps;
  return Status(Code::kDenied,
                Msg("no file can be written in {}", {top}) + ": " + keeps.status().what());
}

void RemoveProbeFiles(const files::Tree& tree) {
  std::vector<std::string> names;
  files::ListNames(tree.root(), &names);
  for (const std::string& name : names) {
    if (!name.starts_with(kDiskProbeFile)) continue;
    const auto pid = static_cast<pid_t>(std::strtol(&name[sizeof kDiskProbeFile - 1], nullptr, 10));
    if (pid > 0 && ::kill(pid, 0) != 0 && errno == ESRCH) ::unlinkat(tree.root(), name.c_str(), 0);
  }
}

}  // namespace kembar::restore
