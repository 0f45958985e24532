// SPDX-License-Identifier: Apache-2.0
#include "tools/common/settings/takeover_options.h"

#include <algorithm>
#include <array>

#include "replicator/base/escape.h"

namespace kembar::admin {
namespace {

using TakeoverFlag = bool TakeoverOptions::*;
using TakeoverText = std::string TakeoverOptions::*;
using TakeoverList = std::vector<std::string> TakeoverOptions::*;

}  // namespace

std::span<const TakeoverOption> TakeoverOptionTable() {
  using O = TakeoverOptions;
  static constexpr auto kTable = std::to_array<TakeoverOption>({
      {"--to", &O::to, Words("This site")},
      {"--without", &O::without, Words("A site that is lost; may be repeated")},
      {"--dry-run", &O::dry_run, Words("Only say whether it would work here")},
      {"--rehearse",
       &O::rehearse,
       Words("Try SPSE here on restored data, while the office works on"),
       {},
       "--dry-run"},
      {"--due", &O::due, Words("For the timer: only if this site was set up to take over")},
      {"--remember", &O::remember,
       Words("Write the options into takeover.toml, for the real takeover")},
      {"--dsn", &O::dsn, Words("Any database of the server to use, as its superuser")},
      {"--database", &O::database,
       Words("The name of the new database (default: as at the office)"), "database"},
      {"--set-aside", &O::set_aside,
       Words("A database or folder here that nobody needs; it is kept aside"), "set_aside"},
      {"--extension", &O::extensions,
       Words("An extension that a superuser may create; may be repeated"), "extensions"},
      {"--dir", &O::dir,
       Words("Where the files go (default: the empty directory at the office's path)"), "dir"},
      {"--owner", &O::owner, Words("USER[:GROUP] who gets all files (default: as at the office)"),
       "owner"},
      {"--config-dir", &O::config_dir, Words("Where agent.toml and the mapping go")},
      {"--no-start", &O::no_start, Words("Start and stop no service")},
      {"--trust-schema", &O::trust_schema, Words("Run the SQL of the log as a superuser")},
      {"--accept-loss", &O::accept_loss, Words("Continue although data may be missing")},
      {"--emergency", &O::emergency,
       Words("Accept a loss without approval, if no colleague can be reached")},
      {"--as-of", &O::as_of},
      {"--reason", &O::reason},
      {"--log", &O::log},
  });
  return kTable;
}

std::vector<std::string> ValuesOf(const TakeoverOptions& options, const TakeoverOption& option) {
  if (const auto* const list = std::get_if<TakeoverList>(&option.value)) return options.**list;
  if (const auto* const flag = std::get_if<TakeoverFlag>(&option.value))
    return std::vector<std::string>(options.**flag ? 1 : 0);
  const std::string& text = options.*std::get<TakeoverText>(option.value);
  return text.empty() ? std::vector<std::string>() : std::vector{text};
}

bool HasRememberedKind(const TakeoverOptions& options) {
  return std::ranges::any_of(TakeoverOptionTable(), [&options](const TakeoverOption& one) {
    return !one.key.empty() && !ValuesOf(options, one).empty();
  });
}

void AddRemembered(const TakeoverOptions& remembered, TakeoverOptions* typed) {
  for (const TakeoverOption& option : TakeoverOptionTable()) {
    if (option.key.empty()) continue;
    const auto* const list = std::get_if<TakeoverList>(&option.value);
    for (const std::string& value : ValuesOf(remembered, option)) {
      const std::vector<std::string> given = ValuesOf(*typed, option);
      if (list != nullptr && std::ranges::count(given, value) == 0)
        (typed->**list).push_back(value);
      if (list == nullptr && given.empty()) typed->*std::get<TakeoverText>(option.value) = value;
    }
  }
}

std::string TakeoverCommand(const TakeoverOptions& options, std::string_view except) {
  std::string flags, others;
  for (const TakeoverOption& option : TakeoverOptionTable()) {
    if (option.name == except) continue;
    for (const std::string& value : ValuesOf(options, option)) {
      if (std::holds_alternative<TakeoverFlag>(option.value)) {
        flags.append(" ").append(option.name);
      } else {
        others.append(" ").append(option.name).append(" ").append(ShellWord(value));
      }
    }
  }
  return "kembarctl takeover" + flags + others;
}

}  // namespace kembar::admin
