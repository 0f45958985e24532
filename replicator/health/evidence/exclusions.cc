// SPDX-License-Identifier: Apache-2.0
#include "replicator/health/evidence/exclusions.h"

#include <nlohmann/json.hpp>
#include <vector>

#include "replicator/base/json.h"
#include "replicator/health/conditions/gaps.h"
#include "replicator/schema/items.h"

namespace kembar {

std::optional<Alarm> ExclusionNote(std::string_view office, const std::string& source) try {
  constexpr size_t kOfficeBytesMax = size_t{1} << 20, kNamesBytesMax = size_t{8} << 10, kNamed = 5;
  const nlohmann::json json = ParseJson(office.substr(0, kOfficeBytesMax));
  auto names =
      (source.starts_with(kDatabaseSources) ? json.at("excluded") : json.at("keys").at("exclude"))
          .get<std::vector<std::string>>();
  std::erase_if(names,
                [](const std::string& name) { return name.size() > kNamesBytesMax / kNamed; });
  if (names.empty()) return std::nullopt;
  return Alarm{.condition = Condition::kExcluded,
               .values = {SubjectsMsg(names, kNamed).English()},
               .source = source,
               .subjects = FewSubjects(names, kNamesBytesMax)};
} catch (const nlohmann::json::exception&) {
  return std::nullopt;  // it has no such key
}

}  // namespace kembar
