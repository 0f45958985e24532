// SPDX-License-Identifier: Apache-2.0
// canary_writer.h — writes a small file now and then. Its age in the mirror's log shows how far
// behind the capture is.
//
// Thread-safety: none; it belongs to the source's thread.
#pragma once

#include <cstdint>

#include "node/service/clock.h"
#include "replicator/base/cause.h"
#include "tools/agent/documents/directory_writer.h"
#include "tools/agent/documents/source.h"
#include "tools/common/files/canary.h"

namespace kembar::documents {

class CanaryWriter {
 public:
  struct Directory {
    bool is_other = false;   // it is not the one that the log knows
    bool confirmed = false;  // an operator has created a new confirmation file
  };

  CanaryWriter(const files::SourceOptions* options, const files::KnownFiles* known,
               DirectoryWriter* writer, SourceStatus* facts)
      : options_(options), known_(known), writer_(writer), facts_(facts) {}

  // Returns whether it has written one. An error stops nothing: see `trouble`.
  bool WriteIfDue(const files::Tree& tree, Directory directory) {
    if (MonoNs() < due_ns()) return false;
    trouble_ = Write(tree, directory).Prepend(Msg("canary"));
    due_ns_ = MonoNs() + options_->canary_every_s * kSecondNs;
    return trouble_.ok() && facts_->may_write;
  }

  void NoteRecorded(int64_t mtime_ns) {
    facts_->canary_us = mtime_ns / 1'000 + files_behind_us_;
    ++facts_->canaries;
  }

  void MakeDue() { due_ns_ = 0; }
  int64_t due_ns() const { return options_->canary_every_s > 0 ? due_ns_ : INT64_MAX; }
  const Status& trouble() const { return trouble_; }

 private:
  Status Write(const files::Tree& tree, Directory directory) {
    // A wrong directory, such as an empty mount point, must not get a canary.
    if (directory.is_other) {
      return Status(Code::kPrecondition,
                    Msg("not written, because this is not the known directory"))
          .Because(Cause::kFolderGone);
    }
    // A missing canary hints at a wrong directory, and a new one would hide that. The exception is
    // the first canary after the source has moved here, because it need not have come along.
    if (!writer_->SpendNewCanary() && !directory.confirmed &&
        files::CompareCanary(tree, *known_) == files::CanaryState::kGone) {
      return {Code::kPrecondition, Msg("not written, because the last one was deleted")};
    }
    ASSIGN_OR_RETURN(facts_->may_write,
                     files::PutCanary(tree, options_->Source(), &files_behind_us_));
    return {};
  }

  const files::SourceOptions* options_;
  const files::KnownFiles* known_;
  DirectoryWriter* writer_;
  SourceStatus* facts_;
  int64_t due_ns_ = 0;           // by the steady clock
  int64_t files_behind_us_ = 0;  // see PutCanary
  Status trouble_;
};

}  // namespace kembar::documents
