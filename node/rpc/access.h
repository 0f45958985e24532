// SPDX-License-Identifier: Apache-2.0
// access.h — who may do what, on which log. Before the handler of a call runs, its method needs a
// right on some log. Gate (gate.h) then asks for the right on the log that the call names.
//
// By default, a node may replicate every log. An agent of this node's institution may append and
// read, and a person of it may also administer. Callers of another institution may read the status
// of the logs that one of their nodes shares. A caller that the file names has only the rights that
// the file grants. The first entry that names both the caller and the log decides:
//
//   [[caller]]
//   who = "spiffe://tebo.go.id/agent/spse"        # a '*' at the end stands for anything
//   may = ["status", "read", "append:postgres/*"] # an empty list: nothing
//   logs = ["tebo"]                               # without this line: every log
//   until = "2027-03-01"                          # the rights end on this day
//   letter = "094/ST/2026"                        # the authorising letter; it is logged
//
// "report" is the part of "append" that a drill, an archive or an acknowledgement needs. What else
// a caller may append is in replicator/schema/authors.h.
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

#include "node/service/config_file.h"
#include "node/service/mutex.h"
#include "proto/wire/identity.h"
#include "replicator/base/status.h"

namespace kembar {

enum class Right : uint8_t { kStatus, kRead, kAppend, kReplicate, kAdminister, kReport };
// "status", "read" and so on.
std::string_view RightName(Right right);
// The right that a method needs, such as "/kembar.v1.Log/Append". kNotFound: nobody may call it.
Result<Right> RightFor(std::string_view method);

// What a caller wants to do. An empty log or source means "at least one".
struct Wish {
  Right right = Right::kStatus;
  std::string log = {};
  std::string source = {};  // the source under which an append is made

  std::string ToString() const;  // for example "append log tebo as postgres/epns"
};

struct Verdict {
  bool allowed = false;
  std::string letter = {};
  bool if_shared = false;  // allowed only if a node of the caller's institution is in the log
};

// The entries of the file.
class AccessRules {
 public:
  static Result<AccessRules> Parse(std::string_view text, const std::string& file);
  static Result<AccessRules> Load(const std::string& file);

  // `institution` is that of this node. `now_us` is the wall clock.
  Verdict Judge(const Identity& caller, const Wish& wish, const std::string& institution,
                int64_t now_us) const;
  // The entries that have no effect; see ConfigMistakes.
  const Status& mistake() const { return mistake_; }
  // The first entry that lets a drill, or a person who may not administer, append more than they
  // need. Earlier releases wrote such entries.
  Status FindExcess(int64_t now_us) const;

 private:
  struct Entry {
    std::string who;
    std::vector<std::string> may;
    std::vector<std::string> logs = {"*"};
    std::string letter;
    int64_t until_us = INT64_MAX;
  };
  Status FindMistakes(const std::vector<ConfigSection>& sections) const;

  std::vector<Entry> entries_;
  Status mistake_;
};

// Applies the rules of `file` (empty: the defaults), and reads it again when it changes. If it has
// an error, the old rules stay and the node raises an alarm, because a revocation may be lost.
class Access final : public grpc::AuthMetadataProcessor {
 public:
  Access(std::string institution, std::string file)
      : institution_(std::move(institution)), file_(std::move(file)) {}

  Verdict Judge(const Identity& caller, const Wish& wish);
  // Returns why the file cannot be used, or OK. Call this before the first use.
  Status trouble();
  // Returns the mistakes of the rules that apply now, or OK.
  Status mistake();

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
  // Recent verdicts are cached: a hub has hundreds of entries, and each link message needs one.
  std::map<std::string, Verdict> known_ GUARDED_BY(mutex_);
};

}  // namespace kembar
