// SPDX-License-Identifier: Apache-2.0
#include "tools/agent/documents/directory_writer.h"

#include <cstdlib>

#include "replicator/base/escape.h"
#include "tools/common/files/canary.h"

namespace kembar::documents {

Status DirectoryWriter::Check(const files::Tree& tree, bool confirmed) {
  if (gate_ != nullptr && !gate_->holds()) in_doubt_ = true;
  if (!in_doubt_) return {};
  RETURN_IF_ERROR(recorder_->FollowFill(tree, /*at_once=*/true).status());
  const files::KnownFiles& known = recorder_->known();
  client::WriterGate::Admission admission;
  if (gate_ != nullptr) {
    const client::WriterGate::Reading reading{
        .place = dir_,
        .object = std::to_string(tree.id().first) + ":" + std::to_string(tree.id().second),
        .trace = files::TraceOfDirectory(tree, known, recorder_->mounts()),
        .confirmed = confirmed,
        .mark = files::ReadTakeoverMark(tree),
        .bare = !known.empty() && !files::HoldsKnownFiles(tree, known)};
    ASSIGN_OR_RETURN(admission, gate_->Admit(reading, stop_));
  }
  // The takeover may have begun its fill just now, before the move.
  if (admission.taken) RETURN_IF_ERROR(recorder_->FollowFill(tree, /*at_once=*/true).status());
  if (!confirmed && !admission.taken) RETURN_IF_ERROR(RefuseOldCopy(tree));
  // A takeover restores the canary of its recovery point. With the former writer's last one in the
  // log, an agent that restarts before it has recorded its own would refuse the directory as an old
  // copy.
  if (admission.taken && files::CompareCanary(tree, known) == files::CanaryState::kOlder &&
      files::MayHaveGoneBack(tree, known).empty()) {
    RETURN_IF_ERROR(recorder_->Delete({kCanaryFile}));
  }
  // What the former writer has missed says nothing about this directory.
  if (admission.taken && recorder_->missing() != MissingState::kFew)
    RETURN_IF_ERROR(recorder_->RecordMissing(MissingState::kFew));
  for (const v1::Draft& claim : admission.claim) {
    RETURN_IF_ERROR(recorder_->RecordFact(claim.item(), claim.payload()));
  }
  if (gate_ != nullptr) gate_->Claimed();
  recorder_->BecomeWriter(dir_, !admission.claim.empty());
  // A bare mount point must not get a canary, or the real directory would look like an old copy.
  if (admission.taken) new_canary_ = known.size() == 1 || files::HoldsKnownFiles(tree, known);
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
Status DirectoryWriter::RefuseOldCopy(const files::Tree& tree) const {
  if (files::CompareCanary(tree, recorder_->known()) != files::CanaryState::kOlder) return {};
  return {Code::kPrecondition,
          Msg("nothing is recorded: the log has a newer canary file than {}, so another agent "
              "captures as {}, or this is an old copy of the directory",
              {dir_, source_}),
          Msg("to bring all safe files here: kembarctl takeover. Only if this directory has them "
              "all, stop the other agent, and: touch {}",
              {ShellWord(dir_ + "/" + files::kConfirmFile)})};
}

}  // namespace kembar::documents
