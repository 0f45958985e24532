// SPDX-License-Identifier: Apache-2.0
#include "tools/common/files/standby_claim.h"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>
#include <algorithm>
#include <cerrno>
#include <sstream>

#include "node/service/clock.h"
#include "node/service/files.h"
#include "replicator/schema/percent.h"

namespace kembar::files {
namespace {

constexpr size_t kClaimBytesMax = 512;

Status ClaimFailed(const Msg& doing) { return SystemError(Msg("{} {}", {doing, kClaimFile})); }

Result<StandbyClaimState> ReadClaimStanding(int fd) {
  std::string text(kClaimBytesMax, '\0');
  const ssize_t size = pread(fd, text.data(), text.size(), 0);
  if (size < 0) return ClaimFailed(Msg("read"));
  std::istringstream line(text.substr(0, std::min(text.find('\n'), static_cast<size_t>(size))));
  StandbyClaimState state;
  line >> state.index >> state.waiting >> std::ws;
  // A line that a power cut has damaged is read as the claim of a standby that has just started.
  return std::getline(line, state.owner) ? state : StandbyClaimState();
}

}  // namespace

Result<StandbyClaim> StandbyClaim::Lock(const Tree& tree) {
  const Status none(Code::kNotFound, Msg("there is no file {}", {kClaimFile}));
  StandbyClaim claim;
  claim.fd_ = Fd(openat(tree.root(), kClaimFile, O_RDWR | O_NOFOLLOW | O_CLOEXEC));
  if (!claim.fd_.ok()) return errno == ENOENT ? none : ClaimFailed(Msg("open"));
  if (flock(claim.fd_.get(), LOCK_EX | LOCK_NB) != 0) {
    if (errno != EWOULDBLOCK) return ClaimFailed(Msg("lock"));
    return Status(Code::kUnavailable, Msg("another process is working in the directory"));
  }
  struct stat facts {};
  if (fstat(claim.fd_.get(), &facts) != 0) return ClaimFailed(Msg("look at"));
  if (facts.st_nlink == 0) return none;  // it was deleted before we locked it
  ASSIGN_OR_RETURN(claim.state_, ReadClaimStanding(claim.fd_.get()));
  return claim;
}

std::optional<StandbyClaimState> StandbyClaim::Peek(const Tree& tree) {
  if (!tree.Stat(kClaimFile).ok()) return std::nullopt;
  const Result<Fd> file = tree.OpenFile(kClaimFile);
  const Result<StandbyClaimState> state =
      file.ok() ? ReadClaimStanding(file->get()) : file.status();
  return state.ok() ? *state : StandbyClaimState();
}

Result<StandbyClaim> StandbyClaim::Make(const Tree& tree, const std::string& owner) {
  const TreeScan scan = tree.Scan("", {.skip = IsOwnFile});
  if (!scan.files.empty() || !scan.unreadable.empty()) {
    const Msg held = scan.files.empty() ? Msg("what cannot be read")
                                        : Msg("file {}", {EncodePath(scan.files.begin()->first)});
    return Status(
        Code::kExists,
        Msg("the directory is not empty, and is not a warm standby: it holds {}", {held}));
  }
  const Fd made(openat(tree.root(), kClaimFile, O_WRONLY | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0644));
  if (!made.ok()) return ClaimFailed(Msg("create"));
  ASSIGN_OR_RETURN(StandbyClaim claim, Lock(tree));
  RETURN_IF_ERROR(claim.Write({.owner = owner}));
  return claim;
}

Status StandbyClaim::Write(const StandbyClaimState& state) {
  if (state == state_) return {};
  const std::string line =
      std::to_string(state.index) + " " + std::to_string(state.waiting) + " " + state.owner + "\n";
  if (pwrite(fd_.get(), line.data(), line.size(), 0) != static_cast<ssize_t>(line.size())) {
    return ClaimFailed(Msg("write"));
  }
  state_ = state;
  return {};
}

Result<StandbyClaimState> TakeOver(const std::string& dir, uint64_t newest, client::Millis timeout,
                                   bool accept_behind) {
  ASSIGN_OR_RETURN(const Tree tree, Tree::Open(dir));
  const client::Deadline deadline = client::Deadline::After(timeout);
  client::Backoff backoff{client::Millis(100), client::Millis(1'000)};
  StandbyClaimState state;
  for (bool late = false; !late; backoff.Wait(deadline)) {
    late = deadline.expired();
    const Result<StandbyClaim> claim = StandbyClaim::Lock(tree);
    if (claim.status().code() == Code::kUnavailable) continue;  // the standby's agent works there
    if (claim.status().code() == Code::kNotFound) {
      return claim.status()
          .Prepend(Msg("{} is not a warm standby", {dir}))
          .WithHint(Msg("kembar-agent must have filled it; was it promoted already?"));
    }
    RETURN_IF_ERROR(claim.status().Prepend(Msg::Plain(dir)));
    state = claim->state();
    const bool in_sync = state.index >= newest && state.waiting == 0;
    if (!in_sync && !(accept_behind && late)) continue;
    if (unlinkat(tree.root(), kClaimFile, 0) != 0) return ClaimFailed(Msg("delete"));
    // From now on, an application depends on these files, so they must be on disk.
    if (syncfs(tree.root()) != 0) return ClaimFailed(Msg("sync the file system of"));
    return state;
  }
  return Status(Code::kPrecondition,
                Msg("{} is at record {} of {}, and {} {file is|files are} not as in the log",
                    {dir, state.index, newest, state.waiting}),
                Msg("does its agent run? --accept-behind promotes it without the missing data"));
}

}  // namespace kembar::files
