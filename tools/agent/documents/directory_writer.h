// SPDX-License-Identifier: Apache-2.0
// directory_writer.h — decides whether a capture may record its directory at all: its agent must be
// the source's one writer (replicator/schema/writer.h), and the directory must not be an old copy.
//
// Thread-safety: none; belongs to the thread of its capture.
#pragma once

#include <stop_token>
#include <string>
#include <utility>

#include "tools/agent/documents/recorder.h"
#include "tools/common/client/writer_gate.h"
#include "tools/common/files/trace.h"

namespace kembar::documents {

class DirectoryWriter {
 public:
  // Without a `gate`, every agent is the writer. The gate and the recorder must outlive this.
  DirectoryWriter(client::WriterGate* gate, Recorder* recorder, std::string source, std::string dir,
                  std::stop_token stop)
      : gate_(gate),
        recorder_(recorder),
        source_(std::move(source)),
        dir_(std::move(dir)),
        stop_(std::move(stop)) {}

  // The log was read again, or the path leads to another directory.
  void Recheck() { in_doubt_ = true; }
  // Call it before each turn. kPrecondition: nothing may be recorded until a person acts.
  // `confirmed`: a person has put kConfirmFile there.
  Status Check(const files::Tree& tree, bool confirmed);
  // Whether the source has just moved to this directory, which may lack the log's canary. It is
  // true only once.
  bool SpendNewCanary() { return std::exchange(new_canary_, false); }
  // Tells a person who waits for the last file that the log has all up to `captured_us`, and how
  // much is `left`. Returns the time up to which that person still needs the files; 0: nobody
  // waits.
  int64_t Flushed(int64_t captured_us, uint64_t left);

 private:
  Status RefuseOldCopy(const files::Tree& tree) const;

  client::WriterGate* const gate_;
  Recorder* const recorder_;
  const std::string source_;
  const std::string dir_;
  const std::stop_token stop_;
  bool in_doubt_ = true;
  bool new_canary_ = false;
};

}  // namespace kembar::documents
