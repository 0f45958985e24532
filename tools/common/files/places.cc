// SPDX-License-Identifier: Apache-2.0
#include "tools/common/files/places.h"

#include <sys/stat.h>

#include <format>
#include <nlohmann/json.hpp>
#include <set>

#include "replicator/base/decimal.h"
#include "replicator/base/json.h"
#include "replicator/log/record.h"
#include "replicator/schema/items.h"
#include "replicator/schema/percent.h"
#include "tools/common/files/tree.h"

namespace kembar::files {
namespace {

constexpr char kRootPlace[] = ".";
constexpr size_t kPlaceBytesMax = size_t{64} << 10;

std::string EncodedPlacePath(const std::string& path) {
  return path.empty() ? kRootPlace : EncodePath(path);
}

}  // namespace

std::string PlacesPrefix(std::string_view source) {
  return kPlacePrefix + std::string(source) + "/";
}

std::string PlaceItem(std::string_view source, const std::string& path) {
  return FittingName(PlacesPrefix(source), EncodedPlacePath(path));
}

std::string EncodePlace(const std::string& path, const Place& place) {
  nlohmann::ordered_json json = {{"path", EncodedPlacePath(path)}, {"owner", place.owner}};
  if (place.directory) json["directory_mode"] = std::format("{:04o}", place.mode);
  return JsonLine(json);
}

std::optional<std::pair<std::string, Place>> DecodePlace(std::string_view payload) try {
  if (payload.size() > kPlaceBytesMax) return std::nullopt;
  const nlohmann::json json = ParseJson(payload);
  const auto encoded = json.at("path").get<std::string>();
  const std::optional<std::string> path = encoded == kRootPlace ? "" : DecodePath(encoded);
  Place place{.directory = json.contains("directory_mode"),
              .owner = json.at("owner").get<std::string>()};
  const bool has_mode =
      !place.directory || ReadNumber(json.at("directory_mode").get<std::string>(), &place.mode, 8);
  if (!path || !has_mode || place.owner.empty()) return std::nullopt;
  return std::pair(*path, std::move(place));
} catch (const nlohmann::json::exception&) {
  return std::nullopt;
}

Place PlaceOf(const Places& places, std::string path, bool directory) {
  for (bool wanted = directory;; wanted = true) {
    if (const auto found = places.find(path);
        found != places.end() && found->second.directory == wanted) {
      return {directory, directory ? found->second.mode : 0, found->second.owner};
    }
    if (path.empty()) return {.directory = directory};
    path = ParentOf(path);
  }
}

Result<Places> ListPlaces(history::LogReader* log, const v1::AsOf& as_of) {
  Places places;
  std::map<std::string, uint64_t> indexes;  // a renamed source has left the same paths
  const auto take = [&](const LoggedVersion& version) {
    auto decoded = DecodePlace(version.payload);
    if (decoded && indexes[decoded->first] < version.index) {
      indexes[decoded->first] = version.index;
      places[decoded->first] = std::move(decoded->second);
    }
    return Status();
  };
  RETURN_IF_ERROR(log->List(
      {.package = kNoPackage, .item_prefix = kPlacePrefix, .as_of = as_of, .any_order = true},
      take));
  return places;
}

std::optional<Owner> LocalOwner(const std::string& text) {
  if (text.find('\0') != std::string::npos) return std::nullopt;
  const std::string user = text.substr(0, text.find(':'));
  for (const std::string& attempt : {text, user}) {
    const Result<Owner> owner = ParseOwner(attempt);
    if (!owner.ok() || owner->user == 0) continue;
    // The log has a number for an account without a name. Here that number may be somebody else's.
    const std::string here = owner->Text();
    if (here == text || (attempt == user && here.starts_with(user + ":"))) return *owner;
  }
  return std::nullopt;
}

std::map<std::string, Owner> LocalAccounts(const Places& places) {
  std::set<std::string> names;
  for (const auto& [path, place] : places) names.insert(place.owner);
  std::map<std::string, Owner> accounts;
  for (const std::string& name : names) {
    if (const std::optional<Owner> owner = LocalOwner(name)) accounts[name] = *owner;
  }
  return accounts;
}

std::optional<Owner> OwnershipPlan::OwnerFor(const std::string& path, bool directory) const {
  const auto account = accounts.find(PlaceOf(places, path, directory).owner);
  return account == accounts.end() ? others : account->second;
}

// The set-gid bit of a directory only chooses the group of new files, which must not be root's.
std::optional<uint32_t> OwnershipPlan::ModeFor(const std::string& directory) const {
  const Place place = PlaceOf(places, directory, true);
  if (place.owner.empty()) return std::nullopt;
  const std::optional<Owner> owner = OwnerFor(directory, true);
  const uint32_t group_bit = owner && owner->group != 0 ? S_ISGID : 0;
  return place.mode & (0777U | S_ISVTX | group_bit);
}

}  // namespace kembar::files
