// SPDX-License-Identifier: Apache-2.0
#include "replicator/text/commands_in_text.h"

#include <algorithm>
#include <string>

namespace kembar {
namespace {

constexpr std::string_view kCommandWords[] = {
    "kembarctl",     "kembard",     "kembar-agent", "kembar-certificates",
    "kembar-notify", "sudo",        "psql",         "systemctl",
    "journalctl",    "timedatectl", "createdb",     "chown",
    "touch",         "runuser",     "install",      "sysctl",
    "echo"};

// Where the word at `at` ends. In a command, blanks between quotes belong to the word.
size_t EndOfWord(std::string_view text, size_t at, bool in_command) {
  // A line of a configuration, such as `exclude = ["a b", "c"]`, is one word too.
  if (text.substr(std::min(text.find(' ', at), text.size())).starts_with(" = [\"")) {
    if (const size_t close = text.find("\"]", at); close != text.npos) at = close;
  }
  for (; at < text.size() && text[at] != ' '; ++at) {
    if (!in_command || (text[at] != '"' && text[at] != '\'')) continue;
    if (const size_t close = text.find(text[at], at + 1); close != text.npos) at = close;
  }
  return at;
}

}  // namespace

std::vector<TextPiece> PiecesOf(std::string_view line) {
  std::vector<TextPiece> pieces;
  bool in_command = false;
  for (size_t at = 0, begin = 0; (begin = line.find_first_not_of(' ', at)) != line.npos;) {
    const size_t end = EndOfWord(line, begin, in_command);
    const std::string_view word = line.substr(begin, end - begin);
    if (word.starts_with('(')) in_command = false;
    if (!in_command) pieces.emplace_back();
    pieces.back().words.push_back(line.substr(at, end - at));
    const bool after_colon = at > 0 && line[at - 1] == ':';
    const std::string_view rest = line.substr(end);
    // "kembard is stopping" is a sentence, and "kembard --check" is a command.
    const bool needs_option =
        word == "install" ||
        (word.starts_with("kembar") && word != "kembarctl" && word != "kembar-certificates");
    if (std::ranges::count(kCommandWords, word) != 0 && (!needs_option || rest.starts_with(" -"))) {
      if (!in_command) pieces.back().offered = after_colon;
      in_command = in_command || at == 0 || after_colon || word == "kembarctl";
    }
    if (std::string_view(";,.:").find(word.back()) != line.npos) in_command = false;
    at = end;
  }
  return pieces;
}

Msg WithFullStop(const Msg& sentence) {
  const std::string text = sentence.English();
  const std::vector<TextPiece> pieces = PiecesOf(text);
  return !pieces.empty() && pieces.back().words.size() > 1 ? sentence : sentence + ".";
}

}  // namespace kembar
