// SPDX-License-Identifier: Apache-2.0
#include "tools/office/propose/proposal_text.h"

#include <algorithm>
#include <utility>

#include "replicator/base/config_text.h"
#include "replicator/base/escape.h"
#include "replicator/schema/code_columns.h"
#include "tools/office/propose/fields.h"

namespace kembar::propose {
namespace {

constexpr size_t kCommentColumns = 100;
constexpr size_t kFoldersListed = 50;
constexpr std::string_view kRestBegins = "\n# ---- What stays unassigned ----\n";
constexpr std::string_view kRestEnds = "# ---- End of what stays unassigned ----\n";

using mapping::kDoubtMark;

// Each line keeps its end.
std::vector<std::string> LinesOfText(std::string_view text) {
  std::vector<std::string> lines;
  while (!text.empty()) {
    const size_t end = std::min(text.find('\n'), text.size() - 1) + 1;
    lines.emplace_back(text.substr(0, end));
    text.remove_prefix(end);
  }
  return lines;
}

// Names come from outside. None of them may end the comment.
std::string TomlComment(std::string_view text, std::string_view indent = "") {
  const std::string plain = PlainLine(text);
  std::string lines;
  std::string line = "#" + std::string(indent);
  bool has_word = false;
  for (size_t at = 0; at < plain.size();) {
    const size_t end = std::min(plain.find(' ', at), plain.size());
    if (has_word && line.size() + end - at >= kCommentColumns) {
      lines += line + "\n";
      line = "#" + std::string(indent) + std::string(indent);
    }
    line += " " + plain.substr(at, end - at);
    has_word = true;
    at = end + 1;
  }
  return lines + line + "\n";
}

// A person may have added rules inside the list. They stay.
std::string WithoutRest(std::string_view given) {
  const size_t from = given.find(kRestBegins), to = given.find(kRestEnds);
  if (from == std::string_view::npos || to == std::string_view::npos || to < from) {
    return std::string(given);
  }
  std::string text(given.substr(0, from));
  for (size_t at = from + kRestBegins.size(); at < to;) {
    const size_t end = given.find('\n', at) + 1;
    if (given[at] != '#') text += "\n" + std::string(given.substr(at, end - at - 1));
    at = end;
  }
  if (!text.ends_with('\n')) text += "\n";
  return text + std::string(given.substr(to + kRestEnds.size()));
}

std::string DoubtfulLines(const ProposedRule& rule) {
  std::string text;
  for (const std::string& line : LinesOfText(RuleLines(rule))) text.append(kDoubtMark).append(line);
  return text;
}

// A rule that stands twice cannot be confirmed.
void EraseDoubtful(const ProposedRule& rule, std::string* text) {
  const std::string lines = DoubtfulLines(rule);
  const size_t at = text->find(lines);
  if (at != std::string::npos &&
      text->compare(at + lines.size(), kDoubtMark.size(), kDoubtMark) != 0)
    text->erase(at, lines.size());
}

std::string RestText(const Proposal& proposal) {
  std::string text(kRestBegins);
  if (!proposal.doubtful.empty()) {
    text += TomlComment(
        "These rules are doubtful, and not in force: chance may explain them. At a terminal, "
        "kembarctl mapping check shows packages with their files, and asks you.");
  }
  if (proposal.doubts_about_files) text += mapping::kDoubtsAboutFiles;
  text += DoubtfulText(proposal.doubtful);
  if (!proposal.doubtful.empty()) text += "#\n";
  for (const std::string& note : proposal.notes) text += TomlComment(note) + "#\n";
  text += TomlComment(PartText(proposal.tables.size(), proposal.tables_in_all) +
                      " tables belong to no package. They are copied all the same.");
  for (const UnassignedTable& table : proposal.tables) {
    text += TomlComment(table.table + " (" + CountText(table.rows) + " rows)" +
                            (table.why.empty() ? "" : ": " + table.why),
                        "  ");
  }
  text += "#\n" + TomlComment(PartText(proposal.files_in_all - proposal.files_assigned,
                                       proposal.files_in_all) +
                              " files belong to no package. They are copied all the same.");
  for (size_t i = 0; i < std::min(proposal.folders.size(), kFoldersListed); ++i) {
    const UnassignedFiles& folder = proposal.folders[i];
    std::string line = CountText(folder.files) +
                       (folder.folder.empty() ? " at the top" : " in " + folder.folder + "/");
    if (folder.named > 0)
      line += ", of which rows outside the packages name " + CountText(folder.named);
    for (const std::string& example : folder.examples) {
      line += (&example == folder.examples.data() ? ": " : ", ") + example;
    }
    text += TomlComment(line + (folder.files > folder.examples.size() ? ", …" : ""), "  ");
  }
  if (proposal.folders.size() > kFoldersListed) {
    text += TomlComment("--output json lists the other folders.", "  ");
  }
  return text + std::string(kRestEnds);
}

}  // namespace

std::string RuleLines(const ProposedRule& rule) {
  return "[[" + rule.kind + "]]\n" + KeyLine("table", rule.table) + rule.keys;
}

std::string DoubtfulText(const std::vector<ProposedRule>& rules) {
  std::string text;
  for (const ProposedRule& rule : rules) {
    text += "#\n" + TomlComment(rule.evidence) + DoubtfulLines(rule);
  }
  return text;
}

bool RuleMark::Fits(std::string_view rule) const {
  const auto has = [rule](const std::string& line) { return rule.find("\n" + line) != rule.npos; };
  return rule.starts_with("[[" + kind + "]]") && std::ranges::all_of(lines, has);
}

std::string FilesEvidence(const FileTable& table) {
  if (table.rule.is_folder)
    return table.paths.Text() + " rows have such a folder. These hold " +
           CountText(table.files.size()) + " files.";
  std::string text = table.paths.Text() + " paths exist.";
  if (!table.size.empty()) text += " The size is right for " + table.sizes.Text() + " files tried.";
  if (!table.hash.empty())
    text += " The hash is right for " + table.hashes.Text() + " files tried.";
  if (table.size.empty() && table.hash.empty()) {
    text += " No column has their size or hash, so a damaged file cannot be noticed.";
  }
  return text;
}

std::string FilesKeys(const FileTable& table) {
  return KeyLine(table.rule.is_folder ? "folder" : "path", table.path) +
         KeyLine("base", table.rule.base) + KeyLine("zone", table.zone) +
         KeyLine("name", table.name) + KeyLine("size", table.size) + KeyLine("hash", table.hash) +
         KeyLine("algorithm", HashName(table.rule.algorithm));
}

std::string WithDoubtful(std::string_view text, const std::set<RuleMark>* marks) {
  const std::vector<std::string> lines = LinesOfText(text);
  std::string out;
  bool files_stay_doubtful = false;
  for (size_t at = 0; at < lines.size();) {
    if (!lines[at].starts_with(kDoubtMark)) {
      out += lines[at++];
      continue;
    }
    std::string rule, comment;
    for (; at < lines.size() && lines[at].starts_with(kDoubtMark); ++at) {
      comment += lines[at];
      rule += lines[at].substr(kDoubtMark.size());
    }
    const auto is_it = [&rule](const RuleMark& mark) { return mark.Fits(rule); };
    if (marks != nullptr && std::ranges::none_of(*marks, is_it)) {
      out += comment;
      files_stay_doubtful = files_stay_doubtful || rule.starts_with("[[attachment") ||
                            rule.starts_with("[[document") || rule.contains("\nwhere = ");
      continue;
    }
    if (!rule.ends_with('\n')) rule += "\n";
    const bool ties = rule.starts_with("[[member]]") || rule.starts_with("[[attachment]]");
    out += rule + (ties ? "confirmed = true\n" : "");
  }
  const size_t doubts = out.find(mapping::kDoubtsAboutFiles);
  if (doubts != std::string::npos && !files_stay_doubtful)
    out.erase(doubts, mapping::kDoubtsAboutFiles.size());
  if (out.find(kDoubtMark) != std::string::npos) return out;
  return WithDoubtfulFiles(std::move(out), false);
}

std::string WithDoubtfulFiles(std::string text, bool doubtful) {
  const std::string line = std::string(kDoubtfulFiles) + "\n";
  if (const size_t at = text.find(kDoubtfulFiles); at != std::string::npos)
    text.erase(at, std::min(text.find('\n', at), text.size()) + 1 - at);
  const size_t rest = text.find(kRestBegins);
  if (doubtful || text.contains(kBidsOutsidePackages))
    text.insert(rest == std::string::npos ? 0 : rest + kRestBegins.size(), line);
  return text;
}

std::string WithoutFileRules(std::string_view text) {
  std::string out;
  bool inside = false;
  for (const std::string& line : LinesOfText(text)) {
    if (line.starts_with('['))
      inside = line.starts_with("[[attachment") || line.starts_with("[[document");
    const bool is_key = line != "\n" && !line.starts_with('#');
    if (!inside || !line.starts_with("confirmed = "))
      out.append(inside && is_key ? kDoubtMark : "").append(line);
  }
  if (out.find(mapping::kDoubtsAboutFiles) == std::string::npos) out += mapping::kDoubtsAboutFiles;
  return out;
}

std::string ProposalText(const Proposal& proposal, std::string_view given) {
  std::string text = WithDoubtfulFiles(WithoutRest(given), false);
  for (const ProposedRule& rule : proposal.rules) EraseDoubtful(rule, &text);
  for (const ProposedRule& rule : proposal.doubtful) EraseDoubtful(rule, &text);
  if (!text.empty() && !text.ends_with('\n')) text += "\n";
  if (!proposal.rules.empty()) {
    text += (text.empty() ? "" : "\n") +
            TomlComment(
                "Proposed by kembarctl mapping propose, from the rows and files themselves. The "
                "comment on each rule is its evidence. Every key: docs/reference/mapping.md");
  }
  for (const ProposedRule& rule : proposal.rules) {
    text += "\n" + TomlComment(rule.evidence) + RuleLines(rule);
  }
  if (const auto code = proposal.example.value_or(ExampleFit()).code) {
    if (std::ranges::count(CodeColumnsOf(text), *code) == 0) text += CodeColumnLines({*code});
  }
  return text + RestText(proposal);
}

}  // namespace kembar::propose
