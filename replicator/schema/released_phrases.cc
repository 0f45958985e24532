// SPDX-License-Identifier: Apache-2.0
#include "replicator/schema/released_phrases.h"

#include <utility>

#include "replicator/base/cause.h"

namespace kembar {
namespace {

constexpr std::string_view kVersionsPhrase = "the versions cannot work together: ";

// The first one that is found counts.
constexpr std::pair<std::string_view, Cause> kReleasedPhrases[] = {
    {kVersionsPhrase, Cause::kVersionsDiffer},
    {"nearly full", Cause::kNoSpace},
    {"over its quota", Cause::kNoSpace},
    {"reserved for other logs", Cause::kNoSpace},
    // The reports of agents up to 0.6.0.
    {" held; to confirm ", Cause::kDeletionsHeld},
    {"is the server running, and does it listen there", Cause::kServerDown},
    {"the database system is ", Cause::kServerDown},
    {"pg_hba.conf", Cause::kLoginRefused},
    {"only this role is missing", Cause::kLoginRefused},
    {"set the password in ~/.pgpass", Cause::kPasswordWanted},
};

}  // namespace

Cause CauseInReleasedText(std::string_view text) {
  for (const auto& [phrase, cause] : kReleasedPhrases) {
    if (text.find(phrase) != text.npos) return cause;
  }
  return Cause::kNone;
}

bool IsLackOfRoom(std::string_view reason) {
  return CauseInReleasedText(reason) == Cause::kNoSpace;
}

std::string VersionsNamedIn(std::string_view text) {
  const size_t at = text.find(kVersionsPhrase);
  return std::string(at == text.npos ? text : text.substr(at + kVersionsPhrase.size()));
}

}  // namespace kembar
