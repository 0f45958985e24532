// SPDX-License-Identifier: Apache-2.0
// claim.cc — see claim.h. The file has one line, "INDEX WAITING OWNER", written in one piece.
#include "tools/documents/claim.h"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <cstring>
#include <sstream>

#include "replicator/schema/percent.h"
#include "tools/documents/fetch.h"

namespace kembar::documents {
namespace {

constexpr size_t kLineBytesMax = 512;

Status ClaimFailed(const std::string& what) {
  return {Code::kIo, what + " " + kClaimFile + ": " + std::strerror(errno)};
}

// A line that a power cut has damaged is read as the claim of a sink that has just started.
Standing ParseStanding(const std::string& text) {
  Standing standing;
  std::istringstream line(text.substr(0, text.find('\n')));
  line >> standing.index >> standing.waiting >> std::ws;
  std::getline(line, standing.owner);
  return line.fail() ? Standing() : standing;
}

}  // namespace

Result<Claim> Claim::Lock(const Tree& tree) {
  ASSIGN_OR_RETURN(const Fd root, tree.OpenDirectory(""));
  Claim claim(Fd(openat(root.get(), kClaimFile, O_RDWR | O_NOFOLLOW | O_CLOEXEC)));
  const Status none(Code::kNotFound, std::string("there is no file ") + kClaimFile);
  if (!claim.fd_.ok()) return errno == ENOENT ? none : ClaimFailed("open");
  if (flock(claim.fd_.get(), LOCK_EX | LOCK_NB) != 0) {
    if (errno != EWOULDBLOCK) return ClaimFailed("lock");
    return Status(Code::kUnavailable, "another process is working in the directory");
  }
  struct stat facts {};
  if (fstat(claim.fd_.get(), &facts) != 0) return ClaimFailed("look at");
  if (facts.st_nlink == 0) return none;  // it was deleted before we locked it
  std::array<char, kLineBytesMax> line{};
  const ssize_t size = pread(claim.fd_.get(), line.data(), line.size(), 0);
  if (size < 0) return ClaimFailed("read");
  claim.standing_ = ParseStanding({line.data(), static_cast<size_t>(size)});
  return claim;
}

Result<Claim> Claim::Make(const Tree& tree, const std::string& owner) {
  TreeScan scan;
  tree.Scan("", {.skip = IsOwnFile, .entered = {}}, &scan);
  if (!scan.files.empty() || !scan.unreadable.empty()) {
    const std::string held = scan.files.empty() ? "what cannot be read"
                                                : "file " + EncodePath(scan.files.begin()->first);
    return Status(Code::kExists,
                  "the directory is not empty, and belongs to no sink: it holds " + held);
  }
  {
    ASSIGN_OR_RETURN(const Fd root, tree.OpenDirectory(""));
    const Fd made(
        openat(root.get(), kClaimFile, O_WRONLY | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0644));
    if (!made.ok()) return ClaimFailed("create");
  }
  ASSIGN_OR_RETURN(Claim claim, Lock(tree));
  RETURN_IF_ERROR(claim.Write({.owner = owner}));
  return claim;
}

Status Claim::Write(const Standing& standing) {
  if (standing == standing_) return {};
  const std::string line = std::to_string(standing.index) + " " + std::to_string(standing.waiting) +
                           " " + standing.owner + "\n";
  if (pwrite(fd_.get(), line.data(), line.size(), 0) != static_cast<ssize_t>(line.size())) {
    return ClaimFailed("write");
  }
  standing_ = standing;
  return {};
}

Status Claim::Delete(const Tree& tree) {
  ASSIGN_OR_RETURN(const Fd root, tree.OpenDirectory(""));
  if (unlinkat(root.get(), kClaimFile, 0) != 0) return ClaimFailed("delete");
  // From now on, an application depends on these files, so they must be on disk.
  return syncfs(root.get()) == 0 ? Status() : ClaimFailed("sync the file system of");
}

Result<Standing> TakeOver(const std::string& dir, uint64_t newest, client::Millis timeout,
                          bool accept_behind) {
  ASSIGN_OR_RETURN(const Tree tree, Tree::Open(dir));
  const client::Deadline deadline = client::Deadline::After(timeout);
  client::Backoff backoff{client::Millis(100), client::Millis(1'000)};
  while (true) {
    Result<Claim> claim = Claim::Lock(tree);
    if (claim.status().code() == Code::kNotFound) {
      return Status(Code::kNotFound,
                    dir + " is not a standby directory: " + claim.status().message(),
                    "a sink of kembar-agent must have filled it; was it promoted already?");
    }
    const bool locked = claim.status().code() != Code::kUnavailable;  // the sink works there
    if (locked) RETURN_IF_ERROR(claim.status().Prepend(dir));
    const Standing standing = locked ? claim->standing() : Standing();
    const bool level = locked && standing.index >= newest && standing.waiting == 0;
    const bool late = deadline.expired();
    if (level || (locked && late && accept_behind)) {
      RETURN_IF_ERROR(claim->Delete(tree));
      return standing;
    }
    if (late) {
      return Status(Code::kPrecondition,
                    dir + " is at record " + std::to_string(standing.index) + " of " +
                        std::to_string(newest) + ", and " + std::to_string(standing.waiting) +
                        " files are not as in the log",
                    "is the sink running? --accept-behind promotes it without the missing data");
    }
    claim = Status(Code::kUnavailable, "released");
    backoff.Wait(deadline);
  }
}

}  // namespace kembar::documents
