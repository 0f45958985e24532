// SPDX-License-Identifier: Apache-2.0
// authors_test.cc — replicator/schema/authors: walks tests/authors.txt, which says for each kind of
// item from which sources it counts, and which callers a primary lets write it.
#include "replicator/schema/authors.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <map>
#include <regex>
#include <set>
#include <sstream>

#include "replicator/schema/incident.h"
#include "replicator/schema/other_data.h"

namespace kembar {
namespace {

using AuthorsLine = std::vector<std::string>;

std::string TextOfTree(const std::string& path) {
  std::ifstream file(std::filesystem::path(KEMBAR_SOURCE_DIR) / path);
  EXPECT_TRUE(file.good()) << path;
  return {std::istreambuf_iterator<char>(file), {}};
}

std::set<std::string> WordsOfCell(const std::string& cell) {
  std::istringstream words(cell);
  return {std::istream_iterator<std::string>(words), {}};
}

// The cells of the lines that begin with this word, without that word.
std::vector<AuthorsLine> AuthorsLines(const std::string& word) {
  std::vector<AuthorsLine> found;
  std::istringstream text(TextOfTree("tests/authors.txt"));
  for (std::string line; std::getline(text, line);) {
    if (!line.starts_with(word + " |")) continue;
    std::istringstream cells(line.substr(word.size() + 2) + "  ");
    AuthorsLine& row = found.emplace_back();
    for (std::string cell; std::getline(cells, cell, '|');) {
      cell.erase(cell.find_last_not_of(' ') + 1);
      row.push_back(cell.erase(0, 1));
    }
  }
  EXPECT_FALSE(found.empty()) << word;
  return found;
}

class AuthorsTest : public ::testing::Test {
 protected:
  AuthorsTest() {
    for (const AuthorsLine& source : AuthorsLines("source")) sources_[source[0]] = source[1];
  }

  // Whether the primary takes the item under any source that this caller may use.
  bool GetsIn(const AuthorsLine& caller, const std::string& package, const std::string& item) {
    const std::set<std::string> rights = WordsOfCell(caller[2]);
    KnownCaller known{.who = *ParseIdentity("spiffe://" + caller[1]),
                      .node = *ParseIdentity("spiffe://tebo.go.id/node/tebo"),
                      .administers = rights.contains("administer"),
                      .only_reports = rights.contains("report")};
    known.may_append_as = [&rights](const std::string& source) {
      return rights.contains("append") ||
             (rights.contains("append:agent/*") && source.starts_with("agent/"));
    };
    known.in_charge = [&known] {
      return known.who.institution == known.node.institution ? Status() : Status(Code::kDenied, {});
    };
    std::vector<std::string> tried = {"kembarctl/spiffe://" + caller[1]};
    for (const std::string& name : WordsOfCell(caller[3])) tried.push_back(sources_.at(name));
    return std::ranges::any_of(tried, [&](const std::string& source) {
      return (known.only_reports || known.may_append_as(source)) &&
             CheckAuthor(&known, source, package, item).ok();
    });
  }

  std::map<std::string, std::string> sources_;
  const std::vector<AuthorsLine> items_ = AuthorsLines("item");
};

TEST_F(AuthorsTest, EachItemCountsFromItsAuthorsOnly) {
  for (const AuthorsLine& line : items_) {
    EXPECT_EQ(RuleOf(line[1], line[2]).name, line[0]) << line[2];
    std::set<std::string> counted;
    for (const auto& [name, source] : sources_) {
      const bool counts = CountsFrom(source, line[1], line[2]);
      if (counts) counted.insert(name);
      EXPECT_EQ(CheckAuthor(nullptr, source, line[1], line[2]).ok(), counts) << line[2] << source;
    }
    EXPECT_EQ(counted, WordsOfCell(line[3])) << line[2];
  }
}

TEST_F(AuthorsTest, ThePrimaryTakesEachItemFromItsCallersOnly) {
  const std::vector<AuthorsLine> callers = AuthorsLines("caller");
  for (const AuthorsLine& line : items_) {
    std::set<std::string> taken;
    for (const AuthorsLine& caller : callers) {
      if (GetsIn(caller, line[1], line[2])) taken.insert(caller[0]);
    }
    EXPECT_EQ(taken, WordsOfCell(line[4])) << line[2];
  }
}

TEST_F(AuthorsTest, OnlyAConvertedLogHasRowsOfADirectory) {
  const AuthorsLine agent = {"", "tebo.go.id/agent/spse", "append", "dir"};
  EXPECT_TRUE(GetsIn(agent, "paket/1", "document/a.pdf"));
  EXPECT_FALSE(GetsIn(agent, "paket/1", "row/public.t/1"));
  EXPECT_TRUE(CountsFrom(sources_["dir"], "paket/1", "row/public.t/1"));
}

TEST_F(AuthorsTest, EachRowIsWalkedAndIsInTheManual) {
  const std::string formats = TextOfTree("docs/internals/formats.md");
  const std::string manual = formats.substr(formats.find("\n## Who may write what"));
  for (const ItemRule& rule : ItemRules()) {
    const size_t row = manual.find("\n| " + std::string(rule.name) + " | ");
    ASSERT_NE(row, std::string::npos) << rule.name;
    const std::string line = manual.substr(row, manual.find('\n', row + 1) - row);
    EXPECT_THAT(items_, ::testing::Contains(::testing::Contains(std::string(rule.name))));
    for (const std::string_view prefix : rule.prefixes) {
      EXPECT_THAT(line, ::testing::HasSubstr("`" + std::string(prefix)));
      const auto is_example = [&](const AuthorsLine& one) {
        return one[0] == rule.name && one[2].starts_with(prefix);
      };
      EXPECT_TRUE(std::ranges::any_of(items_, is_example)) << prefix;
    }
  }
}

// The names of items are constants in replicator/schema.
TEST_F(AuthorsTest, EachKindOfItemHasARow) {
  const std::regex constant(R"re(constexpr [\w:]+ k\w+(Prefix|Item)(\[\])? =\s+"([^"]+)")re");
  size_t kinds = 0;
  for (const auto& file :
       std::filesystem::directory_iterator(KEMBAR_SOURCE_DIR "/replicator/schema")) {
    if (file.path().extension() != ".h") continue;
    const std::string text = TextOfTree(file.path().string());
    for (std::sregex_iterator at(text.begin(), text.end(), constant), end; at != end; ++at) {
      const std::string name = (*at)[3];
      const std::string item =
          name.ends_with('/') ? name + (name == kRowPrefix ? "a.b/c" : "a.b") : name;
      EXPECT_FALSE(RuleOf("-", item).prefixes.empty()) << name << " has no row in authors.cc";
      ++kinds;
    }
  }
  EXPECT_GE(kinds, 36U);
}

TEST_F(AuthorsTest, InAPackageOnlyRowsAndDocumentsAreClaimed) {
  for (const AuthorsLine& line : items_) {
    const std::string& item = line[2];
    const bool claimed = ParseItem(item).kind == ItemKind::kRow || IsDocument(item);
    EXPECT_EQ(CountsFrom("keuangan", "paket/1", item), !claimed) << item;
    EXPECT_EQ(IsOtherData("paket/1", item), !claimed) << item;
  }
}

TEST_F(AuthorsTest, EachNameThatATableCanHaveIsClaimed) {
  for (int byte = 0; byte < 256; ++byte) {
    const TableName table{std::string(1, static_cast<char>(byte)), "é"};
    for (const std::string& item : {RowPrefix(table), TableItem(table), SequenceItem(table)}) {
      EXPECT_FALSE(CountsFrom("keuangan", "-", item)) << item;
      EXPECT_FALSE(IsOtherData("-", item)) << item;
    }
  }
  for (const char* item :
       {"row/", "row/a.b", "row/.b/1", "row/a./1", "row/no. 7/1", "table/a.b/c"}) {
    EXPECT_EQ(ParseItem(item).kind, ItemKind::kOther) << item;
    EXPECT_TRUE(CountsFrom("keuangan", "-", item)) << item;
  }
}

TEST_F(AuthorsTest, NothingGainsAuthorityWhenItIsAppendedAgain) {
  const std::string siti = sources_["person"], watcher = sources_["watcher"];
  const std::string agus = "kembarctl/spiffe://tebo.go.id/person/agus";
  const std::string budi = "kembarctl/spiffe://jambi.go.id/person/budi";
  EXPECT_TRUE(MayRepeat(sources_["db"], siti, "paket/1", "row/public.t/1"));
  EXPECT_FALSE(MayRepeat(sources_["agent"], siti, "paket/1", "row/public.t/1"));
  EXPECT_FALSE(MayRepeat(sources_["db"], siti, "-", "schema/pre-data"));
  EXPECT_TRUE(MayRepeat(budi, siti, "-", "account/tamu"));
  EXPECT_FALSE(MayRepeat(sources_["job"], siti, "-", "account/tamu"));
  EXPECT_FALSE(MayRepeat(sources_["user"], siti, "-", "account/tamu"));
  EXPECT_FALSE(MayRepeat(siti, sources_["imported"], "-", "account/tamu"));
  EXPECT_FALSE(MayRepeat(watcher, siti, "-", "incident-ended/7/postgres/epns"));
  EXPECT_TRUE(MayRepeat(watcher, watcher, "-", "incident-ended/7/postgres/epns"));
  EXPECT_TRUE(MayRepeat(siti, sources_["imported"], "-", "incident-ended/7/postgres/epns"));
  EXPECT_TRUE(MayRepeat(agus, siti, "-", "acknowledged/tebo/quarantine/1"));
  EXPECT_FALSE(MayRepeat(budi, siti, "-", "acknowledged/tebo/quarantine/1"));
  EXPECT_FALSE(MayRepeat(sources_["imported"], siti, "-", "acknowledged/tebo/quarantine/1"));
  // Their time would begin again.
  EXPECT_FALSE(MayRepeat(siti, siti, "-", "incident-expected/all"));
  EXPECT_FALSE(MayRepeat(siti, sources_["imported"], "-", "writer/postgres/epns/move"));
}

TEST_F(AuthorsTest, WhoHasClosedAnIncidentIsSaidByTheSource) {
  const auto closed_by = [](const std::string& source, const std::string& said) {
    const Incident incident{.id = "7", .source = "postgres/epns"};
    IncidentRegistry registry;
    registry.Take(IncidentItem(incident), EncodeIncident(incident), 8, 1, source);
    registry.Take(IncidentEndItem(incident), EncodeIncidentEnd({.by = said}), 9, 2, source);
    return registry.All().at(0).end.value_or(IncidentEnd{.by = "open"}).by;
  };
  const std::string siti = "spiffe://tebo.go.id/person/siti";
  EXPECT_EQ(closed_by(sources_["person"], "budi"), siti);
  EXPECT_EQ(closed_by(sources_["imported"], "budi"), siti + " (import)");
  EXPECT_EQ(closed_by(sources_["watcher"], siti), "agent/spse");
  EXPECT_EQ(closed_by(sources_["watcher"], ""), "");
}

}  // namespace
}  // namespace kembar
