// SPDX-License-Identifier: Apache-2.0
#include "tools/agent/documents/folder_watch.h"

#include <chrono>

#include "node/service/clock.h"
#include "node/service/disk.h"
#include "replicator/base/cause.h"
#include "replicator/base/escape.h"
#include "tools/common/client/deadline.h"

namespace kembar::documents {

void FolderWatch::SetMounts(const std::set<std::string>& mounts,
                            const std::function<bool(const std::string&)>& skip) {
  const std::lock_guard lock(mutex_);
  folders_ = {root_};
  for (const std::string& mount : mounts) {
    if (!skip(mount)) folders_.push_back(root_ + "/" + mount);
  }
}

// No cache answers for the free space of a file server. An error is an answer too, and the capture
// reports it.
void FolderWatch::AskFileSystem(const std::string& folder) {
  MeasureDisk(folder).status().IgnoreError();
}

void FolderWatch::NoteAsking(const std::string& folder) {
  const std::lock_guard lock(mutex_);
  asked_ = folder;
  asked_ms_ = MonoMs();
}

void FolderWatch::Run(const std::stop_token& stop, const Ask& ask) {
  constexpr std::chrono::seconds kAskEvery{5};
  do {
    std::unique_lock lock(mutex_);
    const std::vector<std::string> folders = folders_;
    lock.unlock();
    for (const std::string& folder : folders) {
      NoteAsking(folder);
      ask(folder);
    }
    NoteAsking({});
  } while (client::WaitUnlessStopped(stop, std::chrono::steady_clock::now() + kAskEvery));
}

Status FolderWatch::Silence(int64_t mono_ms) const {
  constexpr int64_t kPatienceS = 15;  // a disk that sleeps needs some seconds to start
  const std::lock_guard lock(mutex_);
  if (asked_.empty() || mono_ms - asked_ms_ <= kPatienceS * 1'000) return {};
  return Status(Code::kTimeout,
                Msg("the folder {} is not responding: its file system has given no answer for "
                    "more than {} s",
                    {PlainLine(asked_), kPatienceS}))
      .Because(Cause::kMountSilent);
}

}  // namespace kembar::documents
