// SPDX-License-Identifier: Apache-2.0
#include "node/service/wrap_text.h"

#include <algorithm>

#include "replicator/base/utf8.h"
#include "replicator/text/commands_in_text.h"

namespace kembar {
namespace {

constexpr size_t kHelpTextColumn = 30;

// `head` begins the first line. The others begin with `indent` blanks.
std::string WrapOneLine(std::string_view head, std::string_view text, size_t indent,
                        size_t columns) {
  std::string out;
  std::string line(head);
  bool has_word = false;
  const auto next_line = [&](std::string_view end, size_t more) {
    out.append(line).append(end).append("\n");
    line.assign(indent + more, ' ');
    has_word = false;
  };
  // A piece is one word, or all words of a command; `offered`: a command that follows a colon. Each
  // word includes the blanks before it, so widths add up. A line's first word loses these blanks.
  bool after_command = false;
  for (const auto& [piece, offered] : PiecesOf(text)) {
    // The sentence goes on after this command, so it gets a line of its own.
    const bool enclosed = offered && piece.back().ends_with(';');
    size_t width = 0;
    for (const std::string_view word : piece) width += DisplayWidth(word);
    if (has_word && (enclosed || after_command || DisplayWidth(line) + width > columns))
      next_line("", piece.size() > 1 ? 2 : 0);
    after_command = enclosed;
    for (size_t i = 0; i < piece.size(); ++i) {
      // `width` is what is left of the piece. A command is broken only if that rest does not fit,
      // and then before the first word that leaves no space for " \".
      const size_t backslash = i + 1 < piece.size() ? 2 : 0;
      const bool overflows = DisplayWidth(line) + width - (has_word ? 0 : 1) > columns;
      if (i > 0 && overflows && DisplayWidth(line) + DisplayWidth(piece[i]) + backslash > columns) {
        next_line(" \\", 4);
      }
      width -= DisplayWidth(piece[i]);
      line += has_word ? piece[i] : piece[i].substr(piece[i].find_first_not_of(' '));
      has_word = true;
    }
  }
  return out + line;
}

// The width of "- ", "12. " or "[3/7] " at the beginning of `text`; 0: it is no item of a list.
size_t MarkerWidth(std::string_view text) {
  const std::string_view word = text.substr(0, text.find(' '));
  const bool is_number = word.size() > 1 && word.ends_with('.') &&
                         word.find_first_not_of("0123456789") == word.size() - 1;
  const bool is_step =
      word.starts_with('[') && word.find_first_not_of("[0123456789/]") == word.npos;
  return word.size() < text.size() && (word == "-" || is_number || is_step) ? word.size() + 1 : 0;
}

// The width of a tender code with the two blanks after it; 0: `text` does not begin so.
size_t CodeColumnWidth(std::string_view text) {
  const std::string_view word = text.substr(0, text.find(' '));
  const bool is_code = word.find_first_of("0123456789/") != word.npos;
  const bool has_gap = text.find_first_not_of(' ', word.size()) == word.size() + 2;
  return is_code && has_gap && word.size() < kHelpColumns / 2 ? word.size() + 2 : 0;
}

// As "Warning: " or "hint: " does.
bool BeginsWithLabel(std::string_view text) {
  return text.substr(0, text.find(' ')).ends_with(':');
}

std::string WrapLines(std::string_view text, size_t columns, bool help) {
  std::string out;
  for (size_t at = 0, end = 0; at < text.size(); at = end + 1) {
    end = std::min(text.find('\n', at), text.size());
    const std::string_view line = text.substr(at, end - at);
    size_t head = line.find_first_not_of(' ');
    if (columns == 0 || DisplayWidth(line) <= columns || head == line.npos) {
      out += line;
    } else {
      const size_t marker =
          std::max(MarkerWidth(line.substr(head)), help ? 0 : CodeColumnWidth(line.substr(head)));
      const size_t hang = !help && marker == 0 && BeginsWithLabel(line.substr(head)) ? 2 : 0;
      head += marker;
      // CLI11 indents an option by two blanks, and pads it up to the column of its description.
      if (help && head == 2 && line.size() > kHelpTextColumn && line[kHelpTextColumn - 1] == ' ') {
        head = kHelpTextColumn;
      }
      out += WrapOneLine(line.substr(0, head), line.substr(head), head + hang, columns);
    }
    if (end < text.size()) out += '\n';
  }
  return out;
}

}  // namespace

std::string WrapText(std::string_view text, size_t columns) {
  return WrapLines(text, columns, /*help=*/false);
}

std::string WrapHelp(std::string_view help, size_t columns) {
  return WrapLines(help, columns, /*help=*/true);
}

}  // namespace kembar
