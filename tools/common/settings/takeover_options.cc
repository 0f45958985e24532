// SPDX-License-Identifier: Apache-2.0
#include "tools/common/settings/takeover_options.h"

#include <algorithm>
#include <array>

#include "replicator/base/escape.h"

namespace kembar::common {
namespace {

using TakeoverFlag = bool TakeoverOptions::*;
using TakeoverText = std::string TakeoverOptions::*;
using TakeoverList = std::vector<std::string> TakeoverOptions::*;

}  // namespace

std::span<const TakeoverOption> TakeoverOptionTable() {
  using O = TakeoverOptions;
  static constexpr auto kTable = std::to_array<TakeoverOption>({
      {"--to", &O::to, MsgPattern("This site")},
      {"--without", &O::without, MsgPattern("A site that is lost; may be repeated")},
      {"--dry-run", &O::dry_run, MsgPattern("Only say whether it would work here")},
      {"--rehearse",
       &O::rehearse,
       MsgPattern("Try SPSE here on restored data, while the office works on"),
       {},
       {},
       "--dry-run"},
      {"--due", &O::due, MsgPattern("For the timer: only if this site was set up to take over")},
      {"--remember", &O::remember,
       MsgPattern("Write the options into takeover.toml, for the real takeover")},
      {"--dsn", &O::dsn, MsgPattern("Any database of the server to use, as its superuser")},
      {"--database", &O::database,
       MsgPattern("The name of the new database (default: as at the office)"), "database",
       "`--database`: the name of the restored database; empty: its name at the office"},
      {"--set-aside", &O::set_aside,
       MsgPattern("A database or folder here that nobody needs; it is kept aside"), "set_aside",
       "`--set-aside`: an existing database or folder that the takeover may rename without asking; "
       "empty: only an empty database, or an old copy of the office's"},
      // Only the answer to a question sets it.
      {"--set-aside",
       &O::set_aside_dir,
       {},
       "set_aside_dir",
       "an uploads folder whose files the takeover may move aside, whoever they belong to"},
      {"--extension", &O::extensions,
       MsgPattern("An extension that a superuser may create; may be repeated"), "extensions",
       "`--extension`: the extensions that the takeover may create as a superuser"},
      {"--dir", &O::dir,
       MsgPattern("Where the files go (default: the empty directory at the office's path)"), "dir",
       "`--dir`: the folder for the restored uploads; empty: [see below](#the-uploads-folder)"},
      {"--owner", &O::owner,
       MsgPattern("USER[:GROUP] who gets all files (default: as at the office)"), "owner",
       "`--owner`: the owner of the restored files, as `USER[:GROUP]`; empty: the users and groups "
       "with the same names as at the office"},
      {"--config-dir", &O::config_dir, MsgPattern("Where agent.toml and the mapping go")},
      {"--wait-for", &O::wait_for,
       MsgPattern("all (default), or open: end when the files of current work are back")},
      {"--fill",
       &O::fill,
       MsgPattern("For the service: only bring the old files that are left"),
       {},
       {},
       "--dry-run"},
      {"--no-start", &O::no_start, MsgPattern("Start and stop no service")},
      {"--trust-schema", &O::trust_schema, MsgPattern("Run the SQL of the log as a superuser")},
      {"--accept-loss", &O::accept_loss, MsgPattern("Continue although data may be missing")},
      {"--emergency", &O::emergency,
       MsgPattern("Accept a loss without approval, if no colleague can be reached")},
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

}  // namespace kembar::common
