// SPDX-License-Identifier: Apache-2.0
// access.h — applies the rules of node/config/access_rules.h. Before the handler of a call runs,
// its method needs a right on some log. AccessGate then asks for the right on the log that the call
// names.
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

#include "node/config/access_rules.h"
#include "node/service/mutex.h"
#include "replicator/base/status.h"

namespace kembar {

// The right that a method needs, such as "/kembar.v1.Log/Append". kNotFound: nobody may call it.
Result<Right> RightFor(std::string_view method);

// Applies the rules of `file` (empty: the defaults), and reads it again when it changes. If it has
// an error, the old rules stay and the node raises an alarm, because a revocation may be lost.
class AccessControl final : public grpc::AuthMetadataProcessor {
 public:
  AccessControl(std::string institution, std::string file)
      : institution_(std::move(institution)), file_(std::move(file)) {}

  AccessDecision Judge(const Identity& caller, const AccessRequest& request);
  // Returns why the file cannot be used, or OK. Call this before the first use.
  Status trouble();
  // Returns the mistakes of the rules that apply now, or OK.
  Status mistake();

  bool IsBlocking() const override { return false; }
  grpc::Status Process(const InputMetadata& metadata, grpc::AuthContext* connection,
                       OutputMetadata* consumed, OutputMetadata* response) override;

 private:
  void ReloadIfChanged() REQUIRES(mutex_);

  const std::string institution_;
  const std::string file_;
  Mutex mutex_;
  AccessRules rules_ GUARDED_BY(mutex_);
  Status trouble_ GUARDED_BY(mutex_);
  std::filesystem::file_time_type written_ GUARDED_BY(mutex_);
  int64_t poll_at_us_ GUARDED_BY(mutex_) = 0;  // when to look at the file again
  // Recent verdicts are cached: a hub has hundreds of entries, and each link message needs one.
  std::map<std::string, AccessDecision> known_ GUARDED_BY(mutex_);
};

}  // namespace kembar
