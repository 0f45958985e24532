// SPDX-License-Identifier: Apache-2.0
#include "tools/documents/directory_writer.h"

#include <algorithm>
#include <cstdlib>
#include <vector>

#include "node/service/files.h"
#include "tools/documents/canary.h"

namespace kembar::documents {
namespace {

using KnownEntry = KnownFiles::value_type;

constexpr size_t kNewestLookedAt = 16;
constexpr size_t kSamplesLookedAt = 200;

std::vector<const KnownEntry*> RecordedLast(const KnownFiles& known) {
  std::vector<const KnownEntry*> files;
  for (const KnownEntry& file : known) {
    if (!IsOwnFile(file.first)) files.push_back(&file);
  }
  const auto end = files.begin() + static_cast<ptrdiff_t>(std::min(files.size(), kNewestLookedAt));
  std::partial_sort(files.begin(), end, files.end(), [](const KnownEntry* a, const KnownEntry* b) {
    return a->second.until_ns > b->second.until_ns;
  });
  files.erase(end, files.end());
  return files;
}

// False for a bare mount point, and for a directory with quite other files.
bool HoldsKnownFiles(const Tree& tree, const KnownFiles& known) {
  const size_t step = known.size() / kSamplesLookedAt + 1;
  size_t count = 0;
  return std::ranges::any_of(known, [&](const KnownEntry& file) {
    return count++ % step == 0 && tree.Stat(file.first).ok();
  });
}

// To delete a file changes its directory. So if the directory is older than the missing file, the
// file was never there.
bool WasNeverThere(const Tree& tree, const KnownEntry& file) {
  const int64_t made_ns = std::min(file.second.mtime_ns, file.second.until_ns);
  for (std::string path = ParentOf(file.first);; path = ParentOf(path)) {
    const Result<FileFacts> directory = tree.StatDirectory(path);
    if (directory.ok()) return directory->mtime_ns + kCoarseNs < made_ns;
    if (path.empty()) return false;
  }
}

}  // namespace

Trace TraceOfDirectory(const Tree& tree, const KnownFiles& known,
                       const std::set<std::string>& mounts) {
  if (known.empty()) return Trace::kContinues;
  const Canary canary = LookAtCanary(tree, known);
  if (canary == Canary::kOlder) return Trace::kOlder;
  if (canary == Canary::kSame) return Trace::kContinues;
  if (!HoldsKnownFiles(tree, known)) return Trace::kNone;
  const std::vector<const KnownEntry*> newest = RecordedLast(known);
  size_t same = 0;
  for (const KnownEntry* file : newest) {
    const Result<FileFacts> there = tree.Stat(file->first);
    if (there.ok()) {
      const int64_t apart_s = there->mtime_ns / kSecondNs - file->second.mtime_ns / kSecondNs;
      if (there->size == file->second.size && std::abs(apart_s) <= kCoarseNs / kSecondNs) ++same;
      continue;
    }
    const auto holds = [file](const std::string& mount) { return IsBelow(file->first, mount); };
    const bool missing = there.status().code() == Code::kNotFound;
    if (missing && std::ranges::none_of(mounts, holds) && WasNeverThere(tree, *file)) {
      return Trace::kOlder;
    }
  }
  return 2 * same > newest.size() ? Trace::kContinues : Trace::kNone;
}

std::string ReadTakeoverMark(const Tree& tree) {
  constexpr size_t kMarkBytesMax = 512;
  const Result<Fd> file = tree.OpenFile(kTakeoverMark);
  const Result<std::string> text =
      file.ok() ? ReadToEnd(file->get(), kTakeoverMark, kMarkBytesMax) : file.status();
  return text.ok() ? text->substr(0, text->find('\n')) : "";
}

Status DirectoryWriter::Check(const Tree& tree, bool confirmed) {
  if (gate_ != nullptr && !gate_->holds()) in_doubt_ = true;
  if (!in_doubt_) return {};
  const KnownFiles& known = recorder_->known();
  client::WriterGate::Admission admission;
  if (gate_ != nullptr) {
    const client::WriterGate::Reading reading{
        .place = dir_,
        .object = std::to_string(tree.id().first) + ":" + std::to_string(tree.id().second),
        .trace = TraceOfDirectory(tree, known, recorder_->mounts()),
        .confirmed = confirmed,
        .mark = ReadTakeoverMark(tree)};
    ASSIGN_OR_RETURN(admission, gate_->Admit(reading, stop_));
  }
  if (!confirmed && !admission.taken) RETURN_IF_ERROR(RefuseOldCopy(tree));
  // A takeover restores the canary of its moment. With the former writer's last one in the log, an
  // agent that restarts before it has recorded its own would refuse the directory as an old copy.
  if (admission.taken && LookAtCanary(tree, known) == Canary::kOlder &&
      MayHaveGoneBack(tree, known).empty()) {
    RETURN_IF_ERROR(recorder_->Delete({kCanaryFile}));
  }
  for (const v1::Draft& claim : admission.claim) {
    RETURN_IF_ERROR(recorder_->RecordFact(claim.item(), claim.payload()));
  }
  if (gate_ != nullptr) gate_->Claimed();
  recorder_->BecomeWriter(dir_, !admission.claim.empty());
  // A bare mount point must not get a canary, or the real directory would look like an old copy.
  if (admission.taken) new_canary_ = known.size() == 1 || HoldsKnownFiles(tree, known);
  in_doubt_ = false;
  return {};
}

int64_t DirectoryWriter::Flushed(int64_t captured_us, uint64_t left) {
  const int64_t flush_us = gate_ == nullptr ? 0 : gate_->flush_us();
  if (flush_us == 0) return 0;
  gate_->Flushed(flush_us, captured_us >= flush_us ? 0 : left);
  return gate_->flush_us();
}

// Only the writer makes canaries, and it puts them into the directory before the log. So if the
// log's canary is newer, this directory is an old copy. Old files must not become the newest
// versions in the log.
Status DirectoryWriter::RefuseOldCopy(const Tree& tree) const {
  if (LookAtCanary(tree, recorder_->known()) != Canary::kOlder) return {};
  return {Code::kPrecondition,
          Msg("nothing is recorded: the log has a newer canary file than {}, so another agent "
              "captures as {}, or this is an old copy of the directory",
              {dir_, source_}),
          Msg("to bring all safe files here: kembarctl takeover. Only if this directory has them "
              "all, stop the other agent, and: touch {}/{}",
              {dir_, kConfirmFile})};
}

}  // namespace kembar::documents
