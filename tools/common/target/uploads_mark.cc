// SPDX-License-Identifier: Apache-2.0
#include "tools/common/target/uploads_mark.h"

#include <sys/stat.h>
#include <unistd.h>

#include <sstream>

#include "tools/common/files/trace.h"

namespace kembar::common {
namespace {

Status WriteFolderMark(const files::Tree& tree, const std::string& dir, const char* name,
                       const std::string& line) {
  // The application may own the way to the folder, so the path leads through the open folder.
  const std::string path = "/proc/self/fd/" + std::to_string(tree.root()) + "/" + name;
  // A job of the application, such as `chmod -R`, would fail at a file of root. But on some shares,
  // root cannot give a file away.
  struct stat folder {};
  if (::fstat(tree.root(), &folder) != 0) return SystemError(Msg::Plain(dir));
  const SystemUser owner{folder.st_uid, folder.st_gid};
  if (WriteFile(path, line, {.mode = 0644, .owner = owner}).ok()) return {};
  return WriteFile(path, line, {.mode = 0644}).Prepend(Msg::Plain(dir));
}

}  // namespace

Status MarkUploads(const std::string& dir, const std::string& log) {
  ASSIGN_OR_RETURN(const files::Tree tree, files::Tree::Open(dir));
  if (LogOfUploads(tree) == log || ::faccessat(tree.root(), ".", W_OK, 0) != 0) return {};
  return WriteFolderMark(tree, dir, kUploadsMark,
                         std::to_string(tree.id().second) + " " + log + "\n");
}

Status MarkRestoredFolder(const std::string& dir, const std::string& mark) {
  ASSIGN_OR_RETURN(const files::Tree tree, files::Tree::Open(dir));
  return WriteFolderMark(tree, dir, files::kTakeoverMark, mark + "\n");
}

Status UnmarkUploads(const std::string& dir) {
  const Result<files::Tree> tree = files::Tree::Open(dir);
  if (dir.empty() || !tree.ok()) return {};
  const auto remove = [&](const char* name) {
    const bool gone = ::unlinkat(tree->root(), name, 0) == 0 && ::fsync(tree->root()) == 0;
    return gone ? Status() : SystemError(Msg("delete {}", {dir + "/" + name}));
  };
  if (!files::ReadTakeoverMark(*tree).empty()) RETURN_IF_ERROR(remove(files::kTakeoverMark));
  return LogOfUploads(*tree).empty() ? Status() : remove(kUploadsMark);
}

std::string LogOfUploads(const files::Tree& tree) {
  constexpr size_t kMarkBytesMax = 512;
  const Result<Fd> file = tree.OpenFile(kUploadsMark);
  const Result<std::string> text =
      file.ok() ? ReadToEnd(file->get(), kUploadsMark, kMarkBytesMax) : file.status();
  uint64_t inode = 0;
  std::string log;
  if (text.ok()) std::istringstream(*text) >> inode >> log;
  return inode == tree.id().second ? log : "";
}

}  // namespace kembar::common
