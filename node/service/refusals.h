// SPDX-License-Identifier: Apache-2.0
// refusals.h — counts and logs what this program refuses because of a right or a limit.
//
// Every refusal is counted. The log gets the same line at most once a minute, and only a few lines
// for each caller. So nobody can fill the disk with lines, or hide those about another caller.
//
// Thread-safety: any thread.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>

namespace kembar {

enum class RefusalKind : uint8_t {
  kConnection,
  kCall,
  kStream,
  kLink,
  kLog,
  kMessage,
  kHttp,
  kGrpc
};

// Logs "call_refused caller=CALLER why=WHY". `caller` is an identity, a peer's name or an address.
void ReportRefusal(RefusalKind what, std::string_view caller, std::string_view why);

// Returns the number of refusals since the start, for each kind: "connection", "call" and so on.
std::map<std::string, uint64_t> CountRefusals();

}  // namespace kembar
