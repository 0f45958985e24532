// SPDX-License-Identifier: Apache-2.0
#include "replicator/health/recovery/recovery_account.h"

#include <algorithm>
#include <iterator>
#include <nlohmann/json.hpp>

#include "replicator/base/time.h"
#include "replicator/base/utf8.h"
#include "replicator/log/record.h"

namespace kembar {
namespace {

const char* FileProofName(FileProof proof) {
  constexpr const char* kNames[] = {"none", "partial", "full"};
  return kNames[static_cast<size_t>(proof)];
}

const char* OverwrittenName(Overwritten overwritten) {
  constexpr const char* kNames[] = {"none", "some", "all"};
  return kNames[static_cast<size_t>(overwritten)];
}

nlohmann::ordered_json MissingJson(const std::map<std::string, MissingFiles>& list) {
  auto missing = nlohmann::ordered_json::array();
  for (const auto& [package, files] : list) {
    missing.push_back({{"package", package}, {"count", files.count}, {"files", files.paths}});
    if (files.overwritten != Overwritten::kNone)
      missing.back()["overwritten"] = OverwrittenName(files.overwritten);
    for (const auto& [path, name] : files.own_names)
      missing.back()["own_names"].push_back({{"file", path}, {"name", name}});
  }
  return missing;
}

std::map<std::string, MissingFiles> MissingFromJson(const nlohmann::json& json) {
  std::map<std::string, MissingFiles> list;
  for (const nlohmann::json& one : json) {
    MissingFiles& files = list[one.at("package").get<std::string>()];
    files = {one.at("count").get_ref<const nlohmann::json::number_unsigned_t&>(),
             one.at("files").get<std::set<std::string>>()};
    for (const Overwritten share : {Overwritten::kSome, Overwritten::kAll}) {
      if (one.value("overwritten", "") == OverwrittenName(share)) files.overwritten = share;
    }
    for (const nlohmann::json& named : one.value("own_names", nlohmann::json::array()))
      files.own_names[named.at("file").get<std::string>()] = named.at("name").get<std::string>();
  }
  return list;
}

}  // namespace

std::vector<std::string> RecoveryAccount::Packages() const {
  std::vector<std::string> packages;
  for (const auto& [package, files] : missing) {
    if (package != kNoPackage) packages.push_back(package);
  }
  return packages;
}

uint64_t RecoveryAccount::CountOf(const std::string& package) const {
  uint64_t count = 0;
  for (const auto* list : {&missing, &earlier, &accepted})
    count += list->contains(package) ? list->at(package).count : 0;
  return count;
}

std::vector<std::string> RecoveryAccount::PackagesToAsk() const {
  std::vector<std::string> packages;
  for (const auto& [package, files] : missing) {
    if (files.overwritten != Overwritten::kAll) packages.push_back(package);
  }
  return packages;
}

void RecoveryAccount::AddMissing(const std::string& package, const std::string& path,
                                 bool overwritten, const std::string& own_name) {
  constexpr size_t kOwnNameBytesMax = 255;  // the record of a takeover must stay small
  if (package == kNoPackage) proof = std::min(proof, FileProof::kPartial);
  MissingFiles& files = missing[package];
  if (!files.paths.insert(path).second) return;
  if (!own_name.empty()) files.own_names[path] = ReadableText(own_name.substr(0, kOwnNameBytesMax));
  const Overwritten of_this = overwritten ? Overwritten::kAll : Overwritten::kNone;
  const bool is_like_others = ++files.count == 1 || files.overwritten == of_this;
  files.overwritten = is_like_others ? of_this : Overwritten::kSome;
}

void RecoveryAccount::RemoveMissing(const std::string& path) {
  for (auto& [package, files] : missing) {
    files.count -= files.paths.erase(path);
    files.own_names.erase(path);
  }
  std::erase_if(missing, [](const auto& one) { return one.second.count == 0; });
}

void RecoveryAccount::LimitNames(size_t names_max) {
  constexpr size_t kPathsPerOwnName = 8;
  for (auto& [package, files] : earlier) files.paths.clear();
  for (auto& [package, files] : accepted) files.paths.clear();
  for (auto& [package, files] : missing) {
    const size_t share = names_max / missing.size();
    while (files.paths.size() > share) {
      files.own_names.erase(*files.paths.rbegin());
      files.paths.erase(std::prev(files.paths.end()));
    }
    while (files.own_names.size() > share / kPathsPerOwnName)
      files.own_names.erase(std::prev(files.own_names.end()));
  }
}

nlohmann::ordered_json RecoveryJson(const RecoveryAccount& account) {
  using nlohmann::ordered_json;
  const auto time_json = [](int64_t time_us) {
    return time_us == 0 ? ordered_json() : ordered_json(JsonTime(time_us));
  };
  return {{"safe_until", time_json(account.safe_until_us)},
          {"rows_until", time_json(account.rows_until_us)},
          {"complete_until", time_json(account.CompleteUntilUs())},
          {"file_proof", FileProofName(account.proof)},
          {"hashed", account.hashed},
          {"missing", MissingJson(account.missing)},
          {"earlier", MissingJson(account.earlier)},
          {"accepted", MissingJson(account.accepted)}};
}

RecoveryAccount RecoveryFromJson(const nlohmann::json& json) {
  const auto time_at = [&json](const char* key) -> int64_t {
    if (json.at(key).is_null()) return 0;
    const Result<int64_t> time_us = ParseTime(json.at(key).get<std::string>());
    return time_us.ok() ? *time_us : 0;
  };
  RecoveryAccount account{.safe_until_us = time_at("safe_until"),
                          .rows_until_us = time_at("rows_until"),
                          .hashed = json.at("hashed").get<bool>()};
  for (const FileProof proof : {FileProof::kPartial, FileProof::kFull}) {
    if (json.at("file_proof") == FileProofName(proof)) account.proof = proof;
  }
  account.missing = MissingFromJson(json.at("missing"));
  account.earlier = MissingFromJson(json.value("earlier", nlohmann::json::array()));
  account.accepted = MissingFromJson(json.value("accepted", nlohmann::json::array()));
  return account;
}

}  // namespace kembar
