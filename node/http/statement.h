// SPDX-License-Identifier: Apache-2.0
// statement.h — a document that an official signs (Berita Acara), as Markdown or as HTML for A4.
//
// Every text is escaped for its form, so the text of a user stays text.
//
// Thread-safety: pure functions and values.
#pragma once

#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "replicator/text/texts.h"

namespace kembar {

// A part of a statement. What is empty is left out; the rest stands in this order.
struct StatementPart {
  std::string heading = {};
  std::vector<std::pair<std::string, std::string>> facts = {};  // a name, and its value
  std::vector<std::string> paragraphs = {};
  // A table. A leading '#' marks a column of numbers, and '`' one of hashes. On paper, a hash has a
  // line of its own below its row.
  std::vector<std::string> columns = {};
  std::vector<std::vector<std::string>> rows = {};
};

struct PrintedStatement {
  Language language = Language::kEnglish;
  std::string title;
  std::string office;
  std::string subject, made;  // for each sheet: what it is about, and by whom and when it was made
  std::vector<StatementPart> parts;
  std::string origin;  // from which site and records it was made, and when
  std::string facts;   // what it says, as a JSON object
};

std::string StatementMarkdown(const PrintedStatement& statement);
// One file without a script. `controls` is HTML that stands above the statement, but not on paper.
std::string StatementHtml(const PrintedStatement& statement, std::string_view controls = {});

}  // namespace kembar
