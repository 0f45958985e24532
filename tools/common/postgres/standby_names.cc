// SPDX-License-Identifier: Apache-2.0
#include "tools/common/postgres/standby_names.h"

#include <strings.h>

#include <algorithm>
#include <cctype>

#include "replicator/base/postgres_command.h"

namespace kembar::postgres {

Msg UnblockCommitsHint(std::string_view place) {
  return PsqlHint(place,
                  {"ALTER SYSTEM SET synchronous_standby_names = ''", "SELECT pg_reload_conf()"});
}

Msg WaitsFor(const std::string& standby_names) {
  return Msg(
      "Like SPSE's commits, this one waits for {} (synchronous_standby_names). If it "
      "does not end, see kembarctl status.",
      {standby_names});
}

std::vector<std::string> StandbyNames(std::string_view text) {
  std::vector<std::string> names(1);
  bool quoted = false;
  for (size_t i = 0; i < text.size(); ++i) {
    const char c = text[i];
    if (c == '"' && quoted && text.substr(i + 1).starts_with('"')) {
      names.back() += text[++i];
    } else if (c == '"') {
      quoted = !quoted;
    } else if (!quoted && c == '(') {
      names.assign(1, "");  // the method and the number come before it
    } else if (!quoted && c == ',') {
      names.emplace_back();
    } else if (quoted || (c != ')' && std::isspace(static_cast<unsigned char>(c)) == 0)) {
      names.back() += c;
    }
  }
  return names;
}

bool NamesStandby(std::string_view standby_names, std::string_view application_name) {
  return std::ranges::any_of(StandbyNames(standby_names), [&](const std::string& name) {
    return name == "*" ||
           (!name.empty() && strcasecmp(name.c_str(), std::string(application_name).c_str()) == 0);
  });
}

}  // namespace kembar::postgres
