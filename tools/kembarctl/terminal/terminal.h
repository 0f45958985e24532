// SPDX-License-Identifier: Apache-2.0
// terminal.h — prints for the person at the terminal, and asks him.
//
// Standard output is for data only. Everything else goes to standard error. An error is one line.
//
// Thread-safety: any thread may print a note or an error. The rest is for the command's own thread.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "tools/common/client/audience.h"
#include "tools/common/client/deadline.h"
#include "tools/kembarctl/terminal/format.h"

namespace kembar::ctl {

// Writes data to standard output; the write is checked when the program ends.
void Print(std::string_view text);
// Prints lines in the reader's language on standard error. Control characters are replaced, because
// a server may have sent them. An empty message prints nothing.
void Note(const Msg& lines);
// The same for lines that are in his language already.
void NoteText(const std::string& lines);
// Prints "error: …" and "hint: …". In a pipe, both are on one line.
void PrintError(const Status& status);

class Terminal final : public client::Audience {
 public:
  // With `yes`, it asks no question.
  explicit Terminal(bool yes) : yes_(yes) {}

  void Note(const Msg& lines) override { ctl::Note(lines); }
  void Warn(const Status& trouble) override { PrintError(trouble); }
  client::ProgressFn Progress(const Msg& label) override { return ShowProgress(label); }
  void Update(const Msg& line) override;
  void Step(const Msg& line) override;
  bool Agrees(const Msg& question, const std::string& word) override;
  std::string Prompt(const Msg& question) override;
  bool CanAsk() const override;

  // Returns what he types, or else `proposal`. With `yes`, returns that at once. kCancelled: nobody
  // has answered within `wait`.
  Result<std::string> Ask(const Msg& question, const std::string& proposal,
                          client::Millis wait) const;
  // The line that was typed before its question was asked. The next Ask returns it.
  std::optional<std::string> TypedAhead() const;

 private:
  const bool yes_;
  int64_t next_update_ms_ = 0;  // where a line cannot be drawn again
  mutable std::optional<std::string> ahead_;
};

}  // namespace kembar::ctl
