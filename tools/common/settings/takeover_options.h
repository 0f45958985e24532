// SPDX-License-Identifier: Apache-2.0
// takeover_options.h — the options of `takeover`. One table serves the command line, takeover.toml
// and the commands that hints print.
//
// Pure.
#pragma once

#include <span>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "node/connection/credentials.h"
#include "replicator/base/msg.h"

namespace kembar::common {

struct TakeoverOptions {
  std::string to = {}, log = {};
  std::vector<std::string> without = {};
  std::string dsn = {}, database = {}, dir = {}, owner = {}, config_dir = {};
  std::string as_of = {}, reason = {};
  std::string wait_for = {};                 // "open", "all", or empty
  std::string set_aside = {};                // a place of this server that nobody needs
  std::string set_aside_dir = {};            // a person has said that nobody needs its files
  std::vector<std::string> extensions = {};  // a superuser may create these
  bool dry_run = false, rehearse = false, due = false, remember = false, no_start = false;
  bool trust_schema = false, accept_loss = false, emergency = false, fill = false;
  // These are no options.
  std::string here = {};    // the node of this server; empty: not known
  TlsFiles tls = {};        // of this program
  bool one_screen = false;  // the answer is printed on the screen that shows the plan
  bool for_program = false;  // the answer is JSON
};

struct TakeoverOption {
  std::string_view name;  // such as "--dir"
  std::variant<bool TakeoverOptions::*, std::string TakeoverOptions::*,
               std::vector<std::string> TakeoverOptions::*>
      value;
  MsgPattern about = {};      // empty: it is declared with other commands, or not typed
  std::string_view key = {};  // in takeover.toml; empty: it is not remembered
  std::string_view key_help = {};
  const char* excludes = nullptr;

  bool IsList() const {
    return std::holds_alternative<std::vector<std::string> TakeoverOptions::*>(value);
  }
};
std::span<const TakeoverOption> TakeoverOptionTable();

// The values of one option; empty: it is not given. A flag has one empty value.
std::vector<std::string> ValuesOf(const TakeoverOptions& options, const TakeoverOption& option);
// Whether `options` choose anything that takeover.toml could remember.
bool HasRememberedKind(const TakeoverOptions& options);
// Completes `typed` with what takeover.toml has.
void AddRemembered(const TakeoverOptions& remembered, TakeoverOptions* typed);
// The command for a shell, without the option `except`.
std::string TakeoverCommand(const TakeoverOptions& options, std::string_view except = {});

}  // namespace kembar::common
