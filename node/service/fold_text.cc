// SPDX-License-Identifier: Apache-2.0
#include "node/service/fold_text.h"

#include <algorithm>
#include <vector>

namespace kembar {
namespace {

constexpr size_t kHelpTextColumn = 30;
constexpr std::string_view kCommandWords[] = {
    "kembarctl",     "kembard",     "kembar-agent", "kembar-certificates",
    "kembar-notify", "sudo",        "psql",         "systemctl",
    "journalctl",    "timedatectl", "createdb",     "chown",
    "touch",         "runuser",     "install",      "sysctl"};

size_t CharactersIn(std::string_view text) {
  return static_cast<size_t>(std::ranges::count_if(
      text, [](char c) { return (static_cast<unsigned char>(c) & 0xC0) != 0x80; }));
}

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

// A word, or all words of a command. Each word has the blanks before it.
using FoldPiece = std::vector<std::string_view>;

std::vector<FoldPiece> PiecesOf(std::string_view text) {
  std::vector<FoldPiece> pieces;
  bool in_command = false;
  for (size_t at = 0, begin = 0; (begin = text.find_first_not_of(' ', at)) != text.npos;) {
    const size_t end = EndOfWord(text, begin, in_command);
    const std::string_view word = text.substr(begin, end - begin);
    if (word.starts_with('(')) in_command = false;
    if (!in_command) pieces.emplace_back();
    pieces.back().push_back(text.substr(at, end - at));
    const bool after_colon = at > 0 && text[at - 1] == ':';
    const std::string_view rest = text.substr(end);
    // "kembard is stopping" is a sentence, and "kembard --check" is a command.
    const bool needs_option =
        word == "install" ||
        (word.starts_with("kembar") && word != "kembarctl" && word != "kembar-certificates");
    if (std::ranges::count(kCommandWords, word) != 0 && (!needs_option || rest.starts_with(" -"))) {
      in_command = in_command || at == 0 || after_colon || word == "kembarctl";
    }
    if (std::string_view(";,.:").find(word.back()) != text.npos) in_command = false;
    at = end;
  }
  return pieces;
}

// `head` begins the first line. The others begin with `indent` blanks.
std::string FoldOneLine(std::string_view head, std::string_view text, size_t indent,
                        size_t columns) {
  std::string out;
  std::string line(head);
  bool has_word = false;
  const auto next_line = [&](std::string_view end, size_t more) {
    out.append(line).append(end).append("\n");
    line.assign(indent + more, ' ');
    has_word = false;
  };
  for (const FoldPiece& piece : PiecesOf(text)) {
    size_t width = 0;
    for (const std::string_view word : piece) width += CharactersIn(word);
    if (has_word && CharactersIn(line) + width > columns) next_line("", piece.size() > 1 ? 2 : 0);
    for (size_t i = 0; i < piece.size(); ++i) {
      const size_t backslash = i + 1 < piece.size() ? 2 : 0;
      const bool overflows = CharactersIn(line) + width - (has_word ? 0 : 1) > columns;
      if (i > 0 && overflows && CharactersIn(line) + CharactersIn(piece[i]) + backslash > columns) {
        next_line(" \\", 4);
      }
      width -= CharactersIn(piece[i]);
      line += has_word ? piece[i] : piece[i].substr(piece[i].find_first_not_of(' '));
      has_word = true;
    }
  }
  return out + line;
}

std::string FoldLines(std::string_view text, size_t columns, bool help) {
  std::string out;
  for (size_t at = 0, end = 0; at < text.size(); at = end + 1) {
    end = std::min(text.find('\n', at), text.size());
    const std::string_view line = text.substr(at, end - at);
    size_t head = line.find_first_not_of(' ');
    if (columns == 0 || CharactersIn(line) <= columns || head == line.npos) {
      out += line;
    } else {
      if (line.substr(head).starts_with("- ")) head += 2;
      if (help && head == 2 && line.size() > kHelpTextColumn && line[kHelpTextColumn - 1] == ' ') {
        head = kHelpTextColumn;
      }
      out += FoldOneLine(line.substr(0, head), line.substr(head), head, columns);
    }
    if (end < text.size()) out += '\n';
  }
  return out;
}

}  // namespace

std::string FoldText(std::string_view text, size_t columns) {
  return FoldLines(text, columns, /*help=*/false);
}

std::string FoldHelp(std::string_view help, size_t columns) {
  return FoldLines(help, columns, /*help=*/true);
}

}  // namespace kembar
