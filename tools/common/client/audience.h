// SPDX-License-Identifier: Apache-2.0
// audience.h — the user interface of a command. The libraries behind kembarctl print nothing; they
// report and prompt through this interface.
//
// Thread-safety: none; used by the thread that does the work.
#pragma once

#include <cstdint>
#include <functional>
#include <string>

#include "replicator/base/status.h"

namespace kembar::client {

// `total` is 0 if it is not known.
using ProgressFn = std::function<void(uint64_t done, uint64_t total)>;

class Audience {
 public:
  virtual ~Audience() = default;

  // One or more lines. An empty message says nothing.
  virtual void Note(const Msg& lines) = 0;
  // An error after which the work goes on.
  virtual void Warn(const Status& trouble) = 0;
  // The progress is shown until the last copy of the result is destroyed.
  virtual ProgressFn Progress(const Msg& label) = 0;
  // A line that takes the place of the one before. An empty one ends the series, as a note does.
  virtual void Update(const Msg& line) = 0;
  // Names the step that begins. On a screen the next step takes its place, unless something else
  // was said in between.
  virtual void Step(const Msg& line) = 0;
  // Whether the person types `word`, in upper or lower case, or has agreed in advance.
  virtual bool Agrees(const Msg& question, const std::string& word) = 0;
  // The line that the person types. Empty: none.
  virtual std::string Prompt(const Msg& question) = 0;
  // Whether a question would reach a person at a terminal.
  virtual bool CanAsk() const { return false; }

  // As Agrees. kCancelled: he does not.
  Status Confirm(const Msg& question, const std::string& word,
                 const Msg& refusal = Msg("not confirmed; nothing was changed")) {
    return Agrees(question, word) ? Status() : Status(Code::kCancelled, refusal);
  }
};

}  // namespace kembar::client
