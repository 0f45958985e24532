// SPDX-License-Identifier: Apache-2.0
// access_rules.h — access.toml: who may do what, on which log.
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
// Thread-safety: values.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "node/service/config_file.h"
#include "replicator/base/status.h"
#include "replicator/schema/identity.h"

namespace kembar {

enum class Right : uint8_t { kStatus, kRead, kAppend, kReplicate, kAdminister, kReport };
// "status", "read" and so on.
std::string_view RightName(Right right);

// What a caller wants to do. An empty log or source means "at least one".
struct AccessRequest {
  Right right = Right::kStatus;
  std::string log = {};
  std::string source = {};  // the source under which an append is made

  std::string ToString() const;  // for example "append log tebo as postgres/epns"
};

struct AccessDecision {
  bool allowed = false;
  std::string letter = {};
  bool if_shared = false;  // allowed only if a node of the caller's institution is in the log
};

// What the callers that fit a pattern may do, unless a more specific pattern fits them too.
struct EffectiveRights {
  std::string who, log;  // both may end with '*'
  std::vector<std::string> may;
};

// The entries of the file.
class AccessRules {
 public:
  static Result<AccessRules> Parse(std::string_view text, const std::string& file);
  static Result<AccessRules> Load(const std::string& file);

  // `institution` is that of this node. `now_us` is the wall clock.
  AccessDecision Judge(const Identity& caller, const AccessRequest& request,
                       const std::string& institution, int64_t now_us) const;
  // What Judge allows each caller of `callers_institution`, including the default rights.
  std::vector<EffectiveRights> RightsOf(const std::string& callers_institution,
                                        const std::string& institution, int64_t now_us) const;
  // Whether an entry is about callers of this institution only.
  bool NamesInstitution(const std::string& institution) const;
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
  std::vector<std::string> Granted(const Identity& caller, const std::string& log,
                                   const std::string& institution, int64_t now_us) const;

  std::vector<Entry> entries_;
  Status mistake_;
};

}  // namespace kembar
