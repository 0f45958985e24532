// SPDX-License-Identifier: Apache-2.0
// access.h — who may do what, on which log. Before the handler of a call runs, its method needs a
// right on some log. Gate (gate.h) then asks for the right on the log that the call names.
//
// Without a file a node replicates every log. An agent of the node's own institution appends and
// reads, and a person of it does everything else too. Whoever belongs to another institution reads
// the status of the logs that a node of his institution shares. Whom the file names has only the
// rights that it gives him. The first entry that names both the caller and the log decides:
//
//   [[caller]]
//   who = "spiffe://tebo.go.id/agent/spse"        # a '*' at the end stands for anything
//   may = ["status", "read", "append:postgres/*"] # an empty list: nothing
//   logs = ["tebo"]                               # without this line: every log
//   until = "2027-03-01"                          # afterwards: nothing
//   letter = "094/ST/2026"                        # why he may; it stands in the node's log
//
// Thread-safety: Access is used from any thread.
#pragma once

#include <grpcpp/security/auth_metadata_processor.h>

#include <cstdint>
#include <filesystem>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "node/service/mutex.h"
#include "proto/wire/identity.h"
#include "replicator/base/status.h"

namespace kembar {

enum class Right : uint8_t { kStatus, kRead, kAppend, kReplicate, kAdminister };
// "status", "read" and so on.
std::string_view RightName(Right right);
// The right that a method needs, such as "/kembar.v1.Log/Append". kNotFound: nobody may call it.
Result<Right> RightFor(std::string_view method);

// What somebody wants to do. An empty log or source stands for any one.
struct Wish {
  Right right = Right::kStatus;
  std::string log = {};
  std::string source = {};  // of an append

  std::string ToString() const;  // "append to log tebo as postgres/epns"
};

struct Verdict {
  bool allowed = false;
  std::string letter = {};
  bool if_shared = false;  // it holds only if a node of his institution belongs to the log
};

// The entries of the file.
class AccessRules {
 public:
  static Result<AccessRules> Parse(std::string_view text, const std::string& file);
  static Result<AccessRules> Load(const std::string& file);

  // `institution` is the node's own.
  Verdict Judge(const Identity& caller, const Wish& wish, const std::string& institution,
                int64_t now_us) const;

 private:
  struct Entry {
    std::string who;
    std::vector<std::string> may;
    std::vector<std::string> logs = {"*"};
    std::string letter;
    int64_t until_us = INT64_MAX;
  };
  std::vector<Entry> entries_;
};

// Reads `file` again when it changes (empty: there is none). A file that has become wrong changes
// nothing, and is an alarm, because somebody may believe that he has locked a person out.
class Access final : public grpc::AuthMetadataProcessor {
 public:
  Access(std::string institution, std::string file)
      : institution_(std::move(institution)), file_(std::move(file)) {}

  Verdict Judge(const Identity& caller, const Wish& wish);
  // Why the rights are not those of the file; OK: they are. Ask this before the first use.
  Status trouble();

  bool IsBlocking() const override { return false; }
  grpc::Status Process(const InputMetadata& metadata, grpc::AuthContext* connection,
                       OutputMetadata* consumed, OutputMetadata* response) override;

 private:
  void LookAgain() REQUIRES(mutex_);

  const std::string institution_;
  const std::string file_;
  Mutex mutex_;
  AccessRules rules_ GUARDED_BY(mutex_);
  Status trouble_ GUARDED_BY(mutex_);
  std::filesystem::file_time_type written_ GUARDED_BY(mutex_);
  int64_t look_at_us_ GUARDED_BY(mutex_) = 0;  // when to look at the file again
  // Verdicts since then. A hub has hundreds of entries, and each message of a link asks.
  std::map<std::string, Verdict> known_ GUARDED_BY(mutex_);
};

}  // namespace kembar
