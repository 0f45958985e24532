// SPDX-License-Identifier: Apache-2.0
// recovery_account.h — what has reached the surviving site after a disaster, and what has not.
//
// Rows never wait for files, and small files pass large ones. So much that is newer than the
// recovery point is complete. replicator/plan/find_account.h computes the account, the record of a
// takeover keeps it, and every outlet shows it with recovery_text.h.
//
// Pure: value types.
#pragma once

#include <cstdint>
#include <map>
#include <nlohmann/json_fwd.hpp>
#include <set>
#include <string>
#include <vector>

namespace kembar {

// What is known about the files that are newer than the recovery point, and not listed as missing.
enum class FileProof : uint8_t {
  kNone,     // any of them may be missing
  kPartial,  // those that the rows of packages name have arrived, but packages have others too
  kFull,     // the rows name all files of the packages, and these have arrived
};

// How many of some files have arrived whole, and were then overwritten with a content that does not
// match their rows. The log still has the versions that match.
enum class Overwritten : uint8_t { kNone, kSome, kAll };

struct MissingFiles {
  uint64_t count = 0;
  std::set<std::string> paths = {};  // encoded; fewer than `count` if names are left out
  Overwritten overwritten = Overwritten::kNone;
  std::map<std::string, std::string> own_names = {};  // what the application calls some of `paths`
  bool operator==(const MissingFiles&) const = default;
};

struct RecoveryAccount {
  int64_t safe_until_us = 0;  // the recovery point of everything; 0: not known
  int64_t rows_until_us = 0;  // that of the rows alone, which is never earlier; 0: not known
  FileProof proof = FileProof::kNone;
  bool hashed = false;  // the rows state hashes, so an older version of a file is noticed
  // What this disaster has lost: the files that rows need, and that are absent or differ from them.
  // By package, or "-". A file of "-" may be a bid that the mapping misses, so it limits the proof.
  std::map<std::string, MissingFiles> missing = {};
  // The other gaps of packages: those from before the recovery point, and the accepted ones.
  std::map<std::string, MissingFiles> earlier = {}, accepted = {};

  // Up to this time, the packages lack only what these list. 0: no such time is known.
  int64_t CompleteUntilUs() const {
    return proof == FileProof::kFull ? rows_until_us : safe_until_us;
  }
  std::vector<std::string> Packages() const;  // those of `missing`, without "-"
  uint64_t CountOf(const std::string& package) const;  // its files in all three lists
  // The packages with files that their owners must send again.
  std::vector<std::string> PackagesToAsk() const;
  void AddMissing(const std::string& package, const std::string& path, bool overwritten = false,
                  const std::string& own_name = {});
  void RemoveMissing(const std::string& path);
  // Keeps all packages and counts, but at most `names_max` paths, shared evenly. It keeps fewer
  // own names, and no name of an earlier or accepted gap.
  void LimitNames(size_t names_max);
  bool operator==(const RecoveryAccount&) const = default;
};

// The key "recovery" of answers, records and journals.
nlohmann::ordered_json RecoveryJson(const RecoveryAccount& account);
// Throws json::exception. It skips unknown keys, and an unknown proof counts as none.
RecoveryAccount RecoveryFromJson(const nlohmann::json& json);

}  // namespace kembar
