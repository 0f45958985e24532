// SPDX-License-Identifier: Apache-2.0
#include "tools/restore/files/trusted_files.h"

#include <fcntl.h>
#include <unistd.h>

#include <csignal>
#include <cstdio>

#include "node/service/clock.h"
#include "tools/common/files/file_system.h"

namespace kembar::restore {
namespace {

// The restore may change a trusted file's owner, and so its ctime. This mark stays the same.
files::CheckMark MarkWithoutCtime(const Document& document, files::FileFacts facts) {
  facts.ctime_ns = 0;
  return files::MarkOfFile(document.path, document.sha256, facts);
}

// The default signal of a lease would end this process.
bool TakeReadLease(const Fd& file) {
  return !files::IsRemote(file.get()) && fcntl(file.get(), F_SETSIG, SIGURG) == 0 &&
         fcntl(file.get(), F_SETLEASE, F_RDLCK) == 0;
}

// Tries the steps of a repair with two empty files beside `path`.
bool CanRepairBeside(const std::string& dir, const std::string& path) {
  constexpr char kOne[] = ".kembar-trial-1", kOther[] = ".kembar-trial-2";
  const Result<files::Tree> tree = files::Tree::Open(dir);
  if (!tree.ok()) return false;
  const Result<Fd> parent = tree->OpenParent(path);
  if (!parent.ok()) return false;
  const int at = parent->get(), flags = O_RDONLY | O_CREAT | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC;
  const Fd one(openat(at, kOne, flags, 0600)), other(openat(at, kOther, flags, 0600));
  const bool works = one.ok() && other.ok() && TakeReadLease(one) &&
                     renameat2(at, kOne, at, kOther, RENAME_EXCHANGE) == 0;
  for (const char* name : {kOne, kOther}) unlinkat(at, name, 0);
  return works;
}

// No restore removes a file of this name, because it may be the application's for an instant.
std::string RepairPathOf(const std::string& path) {
  return path.substr(0, path.rfind('/') + 1) + ".kembar-repair-" +
         ToHex(Sha256({path})).substr(0, 16);
}

Status ChangedDuringRepair(const std::string& other) {
  return {Code::kIo, Msg("it was changed during the repair; compare it with {}", {other})};
}

// A repair that was killed has left the good or the damaged file, or one of the application.
Status CleanUpRepair(const files::Tree& tree, const Document& document) {
  const std::string path = RepairPathOf(document.path);
  const Result<files::FileFacts> left = tree.Stat(path);
  if (!left.ok()) return {};
  if (!LooksRestored(*left, document)) return ChangedDuringRepair(path);
  ASSIGN_OR_RETURN(const Fd parent, tree.OpenParent(path));
  return unlinkat(parent.get(), files::FileName(path).c_str(), 0) == 0
             ? Status()
             : SystemError(Msg("delete {}", {path}));
}

// A lease makes each program wait that wants to write into the damaged file. The exchange shows
// which file had the name at that instant. If either shows a change, the names are exchanged again.
// `spare` says whether the file under the name `good` may be deleted afterwards.
Result<bool> ExchangeUnchanged(const files::Tree& tree, int parent, const std::string& good,
                               const std::string& path, const files::FileFacts& damaged,
                               bool* spare) {
  const auto is_damaged_one = [&](const std::string& name, bool moved) {
    Result<files::FileFacts> now = tree.Stat(name);
    if (now.ok() && moved) now->ctime_ns = damaged.ctime_ns;
    return now.ok() && *now == damaged;
  };
  const auto exchange = [&] {
    return renameat2(parent, files::FileName(good).c_str(), parent, files::FileName(path).c_str(),
                     RENAME_EXCHANGE) == 0;
  };
  Status in_use(Code::kUnavailable, Msg("another program may be writing to it"));
  const Result<Fd> old = tree.OpenFile(path);
  const bool leased = old.ok() && TakeReadLease(*old);
  if (!is_damaged_one(path, /*moved=*/false)) return false;
  RETURN_IF_ERROR(old.status());
  if (!leased) return in_use;
  ASSIGN_OR_RETURN(const files::FileFacts fetched, tree.Stat(good));
  if (!exchange()) return SystemError(Msg("give the file its name"));
  const bool unchanged = is_damaged_one(good, /*moved=*/true);
  if (unchanged && fcntl(old->get(), F_GETLEASE) == F_RDLCK) return true;
  *spare = false;
  if (!exchange()) return ChangedDuringRepair(good);
  const Result<files::FileFacts> back = tree.Stat(good);
  *spare = back.ok() && back->inode == fetched.inode && back->mtime_ns == fetched.mtime_ns;
  if (!*spare) return ChangedDuringRepair(good);
  return unchanged ? Result<bool>(in_use) : Result<bool>(false);
}

// A file that was changed meanwhile also gives false. RepairUnchanged tells the two apart.
bool DiskHasContent(const files::Tree& tree, const Document& document) {
  if (!files::DropFromCache(tree, document.path, /*sync=*/false).ok()) return false;
  files::ContentReader reader(tree, document.path);
  Result<std::string> chunk = reader.Next();
  while (chunk.ok() && !chunk->empty()) chunk = reader.Next();
  return chunk.ok() && reader.Finish() == document.sha256;
}

}  // namespace

bool FileTrust::Trusts(const Document& document, const files::FileFacts& facts) {
  // The agent also records a file again that was open, or whose mode cannot be restored.
  if (document.open || document.mode != facts.mode || excepted_.contains(document.path))
    return false;
  const files::FileCheck check =
      notes_.Find(files::MarkOfFile(document.path, document.sha256, facts));
  if (!check.IsTrusted(now_s_)) return false;
  const files::CheckMark mark = MarkWithoutCtime(document, facts);
  const std::lock_guard lock(mutex_);
  const auto [device, is_new] = repairable_.try_emplace(facts.device);
  if (is_new) device->second = CanRepairBeside(dir_, document.path);
  if (device->second) trusted_[mark] = check.time_s;
  return device->second;
}

void FileTrust::NoteRestored(const Document& document, const files::FileFacts& facts) {
  if (files::IsOwnFile(document.path) || !LooksRestored(facts, document)) return;
  const files::CheckMark mark = files::MarkOfFile(document.path, document.sha256, facts);
  const files::CheckMark before = MarkWithoutCtime(document, facts);
  const std::lock_guard lock(mutex_);
  const auto trusted = trusted_.find(before);
  const bool owed = trusted != trusted_.end();
  restored_.Note(mark, {owed ? trusted->second : now_s_, owed});
}

Status FileTrust::SaveRestored(const files::Tree& tree) {
  const std::lock_guard lock(mutex_);
  return std::exchange(restored_, {}).Save(tree);
}

Result<bool> RepairUnchanged(client::Fetcher* fetcher, const files::PlacedDocument& placed,
                             const files::Tree& tree, const files::FileFacts& damaged) {
  const std::string& path = placed.document.path;
  const Result<files::FileFacts> now = tree.Stat(path);
  if (now.status().code() == Code::kIo) return now.status();
  if (!now.ok() || *now != damaged) return false;
  ASSIGN_OR_RETURN(const Fd parent, tree.OpenParent(path));
  files::PlacedDocument good = placed;
  good.document.path = RepairPathOf(path);
  const auto check = [](const files::PlacedDocument&, const Result<bool>& written) {
    return written.status();
  };
  RETURN_IF_ERROR(RestoreEach(fetcher, {good}, tree,
                              {.sync = false, .owner = files::Owner{damaged.user, damaged.group}},
                              check));
  bool spare = true;
  Result<bool> done =
      ExchangeUnchanged(tree, parent.get(), good.document.path, path, damaged, &spare);
  if (spare) unlinkat(parent.get(), files::FileName(good.document.path).c_str(), 0);
  if (fsync(parent.get()) != 0) return SystemError(Msg("sync a folder"));
  return done;
}

Result<TrustedFilesReport> VerifyTrustedFiles(client::Fetcher* fetcher,
                                              const std::vector<files::PlacedDocument>& documents,
                                              const files::Tree& tree, const OnBytes& progress) {
  files::CheckedFiles notes = files::CheckedFiles::Load(tree);
  TrustedFilesReport report;
  uint64_t done = 0, total = 0;
  for (const files::PlacedDocument& placed : documents) total += placed.document.size;
  for (const files::PlacedDocument& placed : documents) {
    const Document& document = placed.document;
    progress(std::exchange(done, done + document.size), total);
    const Status clean = CleanUpRepair(tree, document);
    const Result<files::FileFacts> facts = clean.ok() ? tree.Stat(document.path) : clean;
    if (facts.status().code() == Code::kIo)
      report.damaged.push_back({placed.package, document.path, facts.status().what()});
    if (!facts.ok()) continue;
    const files::CheckMark mark = files::MarkOfFile(document.path, document.sha256, *facts);
    if (!notes.Find(mark).owed) continue;
    if (DiskHasContent(tree, document)) {
      notes.Note(mark, {WallNs() / kSecondNs});
    } else if (const Result<bool> repaired = RepairUnchanged(fetcher, placed, tree, *facts);
               !repaired.ok()) {
      // Its note stays, so that the agent takes it for damage. The time 1 is too old to be trusted.
      notes.Note(mark, {.time_s = 1, .owed = true});
      report.damaged.push_back({placed.package, document.path, repaired.status().what()});
    } else if (*repaired) {
      notes.Note(mark, {});
      report.repaired.push_back(document.path);
    }
    RETURN_IF_ERROR(notes.SaveNowAndThen(tree));
  }
  if (report.damaged.empty()) report.changed = notes.ForgiveOwed();
  RETURN_IF_ERROR(notes.Save(tree));
  return report;
}

}  // namespace kembar::restore
