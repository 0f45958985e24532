// SPDX-License-Identifier: Apache-2.0
// answer.h — how a command answers. It returns a struct, from which its JSON or its text for people
// (lines.h) is made. --output chooses; no command prints both by itself.
#pragma once

#include <concepts>
#include <functional>
#include <memory>
#include <string>

#include "replicator/base/status.h"
#include "tools/common/json/json.h"
#include "tools/kembarctl/terminal/lines.h"

namespace kembar::ctl {

// The result of any command, with its type erased. If `json` is null, nothing is printed.
struct Answer {
  common::Json json;
  std::function<std::string()> text;  // it may ask for labels, so it is called only for people
  int code = 0;                       // the exit code
  Status error;                       // if not OK: printed after the answer, and the exit code is 1
};

// A command returns a struct with what it has found or done. Both forms of its answer are made from
// that struct, and neither is read again. It may also have `int ExitCode()`, and `Status Error()`
// for an error that is printed after the answer.
template <class T>
concept CommandResult = requires(const T& result) {
  { result.Json() } -> std::same_as<common::Json>;
  { result.Text() } -> std::same_as<std::string>;
};

// For a command whose options choose among several kinds of result.
template <CommandResult T>
Answer AnswerOf(T result) {
  Answer answer{.json = result.Json()};
  if constexpr (requires { result.ExitCode(); }) answer.code = result.ExitCode();
  if constexpr (requires { result.Error(); }) answer.error = result.Error();
  answer.text = [kept = std::make_shared<T>(std::move(result))] { return kept->Text(); };
  return answer;
}
template <CommandResult T>
Result<Answer> AnswerOf(Result<T> result) {
  if (!result.ok()) return result.status();
  return AnswerOf(std::move(*result));
}
inline Result<Answer> AnswerOf(Result<Answer> answer) { return answer; }

}  // namespace kembar::ctl
