// SPDX-License-Identifier: Apache-2.0
// writer_gate.h — the check that a capture passes before it records, because a source has one
// writer (replicator/schema/writer.h). tools/agent/base/writer_watch.h implements it.
//
// Thread-safety: the capture's thread calls the gate.
#pragma once

#include <map>
#include <stop_token>
#include <string>
#include <utility>
#include <vector>

#include "replicator/schema/writer.h"
#include "tools/common/client/follower.h"

namespace kembar::client {

// WriterReply::left while the agent has read an order to flush, but its capture has not.
inline constexpr uint64_t kLeftNotCounted = UINT32_MAX;

class WriterGate {
 public:
  virtual ~WriterGate() = default;

  // What the capture reads; see WriterInstance and WriterApplicant.
  struct Reading {
    std::string place;
    std::string object;
    SourceTrace trace = SourceTrace::kNone;
    bool confirmed = false;
    std::string mark = {};
    bool bare = false;
  };
  struct Admission {
    bool taken = false;  // a person has accepted this source, although the log may differ from it
    // The capture appends these after the position that it has read before Admit.
    std::vector<v1::Draft> claim = {};
  };
  // It may wait some seconds for the answer of another agent. kPrecondition: this agent may not
  // record. After any error, try again later.
  virtual Result<Admission> Admit(const Reading& reading, const std::stop_token& stop) = 0;
  // The claim of the last admission is in the log.
  virtual void Claimed() = 0;
  // False: record nothing more, and call Admit.
  virtual bool holds() const = 0;

  // Not 0: a person waits until the log has all that the source accepted before this time.
  virtual int64_t flush_us() const = 0;
  // Says how much of that is still to do, in any unit. 0: nothing.
  virtual void Flushed(int64_t flush_us, uint64_t left) = 0;
};

using WriterVersions =
    std::map<std::string, std::pair<uint64_t, int64_t>>;  // index and time, by item
struct WriterListing {
  WriterVersions versions;
  WriterItems items;  // they need the payloads
};
// The writer's items of one source, as this node has them.
Result<WriterListing> ListWriterItems(NodeStubs* node, const std::string& log,
                                      const std::string& source, bool with_payload,
                                      const Deadline& deadline);

// Reads the writer's items of one source at the primary. It is made for being asked every second:
// payloads are sent only if an item has changed.
//
// Thread-safety: none.
class WriterItemsReader {
 public:
  WriterItemsReader(PrimaryFollower* follower, std::string source)
      : follower_(follower), source_(std::move(source)) {}

  Result<WriterItems> Read(const Deadline& deadline);

 private:
  PrimaryFollower* const follower_;
  const std::string source_;
  WriterListing last_;
};

}  // namespace kembar::client
