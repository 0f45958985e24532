// SPDX-License-Identifier: Apache-2.0
// layouts_test.cc — ways in which applications commonly tie files to a tender. With one example and
// one yes, each package must get exactly its files. No table has a foreign key.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <random>

#include "replicator/base/decimal.h"
#include "tests/unit/office/propose/fake_survey.h"
#include "tools/office/propose/preview.h"
#include "tools/office/propose/propose.h"

namespace kembar::propose {
namespace {

// The parameter says whether rows show their transactions. After a reload from a dump they do not.
class CommonLayout : public testing::TestWithParam<bool> {
 protected:
  using Cells = std::vector<std::pair<std::string, std::string>>;
  using Step = std::function<void(const std::string&)>;

  std::string Any(size_t count) { return std::to_string(random_() % count + 1); }
  static std::string Hash(const std::string& text) { return ToHex(Sha256({text})); }
  std::string FileName() { return "Surat " + Any(90'000) + (Any(3) == "1" ? ".zip" : ".pdf"); }
  void Tie(const std::string& table, Cells cells) {
    if (GetParam()) cells.emplace_back(kWriterColumn, std::to_string(transaction_));
    rows_[table].push_back(std::move(cells));
  }
  // Adds a row whose key counts, and returns the key.
  std::string Insert(const std::string& table, Cells cells, const std::string& key = "id") {
    std::string id = std::to_string(rows_[table].size() + 1);
    cells.emplace(cells.begin(), key, id);
    Tie(table, std::move(cells));
    keys_[table] = {key};
    return id;
  }
  // Returns the size. Without a tender, the file belongs to no package.
  std::string Store(const std::string& path, const std::string& tender) {
    if (!tender.empty()) wanted_.emplace(tender, path);
    return std::to_string((survey_.files[path] = std::string(500 + random_() % 900, 'x')).size());
  }

  // `open` gets the title of each new tender, and `upload` the key of a recent one.
  void Fill(const Step& open, const Step& upload) {
    for (int n = 1; n <= 6; ++n) Insert("users", {{"name", "Petugas " + Any(900)}});
    for (size_t n = 1; n <= 24; ++n) {
      ++transaction_;
      open("Jalan desa " + std::to_string(n));
      for (size_t left = random_() % 5; left > 0; --left) {
        ++transaction_;
        upload(std::to_string(n - random_() % std::min<size_t>(n, 5)));
      }
    }
    for (const auto& [name, rows] : rows_) AddTable(name, rows);
  }

  void AddTable(const std::string& name, const std::vector<Cells>& rows) {
    std::vector<MadeColumn> columns;
    for (size_t i = 0; i < rows[0].size(); ++i) {
      const bool numbers =
          std::ranges::all_of(rows, [i](const Cells& row) { return IsDigits(row[i].second); });
      columns.push_back({rows[0][i].first, numbers ? ValueKind::kNumber : ValueKind::kText,
                         [&rows, i](int n) { return rows[static_cast<size_t>(n - 1)][i].second; }});
    }
    survey_.Add(name, static_cast<int>(rows.size()), columns).key = keys_[name];
  }

  // Returns the confirmed mapping.
  std::string ExpectAllFilesIn(const std::string& table) {
    const std::string proposed = ProposeMapping(&survey_, {}, {"Jalan desa 17"})->text;
    const auto trusting = *mapping::Mapping::Parse(WithDoubtful(proposed, nullptr), "m");
    std::set<RuleMark> shown;
    for (const PreviewPackage& one : ChooseExamples(*PreviewPackages(&survey_, trusting), 3))
      shown.insert(one.rules.begin(), one.rules.end());
    std::string text = WithDoubtful(proposed, &shown);
    const MappingTrial trial = *TryMapping(&survey_, *mapping::Mapping::Parse(text, "m"));
    size_t right = 0, wrong = 0;
    for (const PreviewPackage& one : trial.packages) {
      const std::string key =
          one.package.starts_with(table + "/") ? one.package.substr(table.size() + 1) : "";
      for (const auto& file : one.files) ++(wanted_.contains({key, file.first}) ? right : wrong);
    }
    EXPECT_THAT(std::vector({right, wrong, trial.OfAllRules().lacks}),
                testing::ElementsAre(wanted_.size(), 0U, 0U))
        << text.substr(0, text.find("files belong to no package"));
    return text;
  }

  std::map<std::string, std::vector<std::string>> keys_;

 private:
  std::mt19937 random_{7};
  int transaction_ = 1'000;
  std::map<std::string, std::vector<Cells>> rows_;
  std::set<std::pair<std::string, std::string>> wanted_;
  FakeSurvey survey_;
};
INSTANTIATE_TEST_SUITE_P(Transactions, CommonLayout, testing::Bool());

TEST_P(CommonLayout, TablesOfPairsAndFilesThatAreNamedByNumber) {
  const auto attach = [&](const std::string& kind, const std::string& pairs,
                          const std::string& name, const std::string& key) {
    const std::string id = Insert("_" + kind, {{"_name", name}, {"_creator", Any(6)}});
    Store(kind + "/0/" + kind + id, key);
    Tie(pairs, {{"linkid", id}, {"nodeid", key}});
  };
  Fill(
      [&](const auto& title) {
        const std::string key = Insert("_issue", {{"_title", title}, {"_creator", Any(6)}});
        attach("msg", "issue_messages", "Pesan " + Any(900), key);
        Tie("issue_nosy", {{"linkid", Any(6)}, {"nodeid", key}});
      },
      [&](const auto& key) {
        attach("file", "issue_files", FileName(), key);
        if (Any(4) != "1") attach("msg", "issue_messages", "Pesan " + Any(900), key);
      });
  ExpectAllFilesIn("_issue");
}

TEST_P(CommonLayout, FoldersThatAreNamedByTheHashOfAKey) {
  keys_["attachment"] = {"type", "id", "filename"};
  const auto attach = [&](const std::string& type, const std::string& id) {
    const std::string name = FileName(),
                      folder = type + "/" + Hash(id).substr(0, 3) + "/" + Hash(id);
    const std::string size =
        Store(folder + "/" + Hash(name) + name.substr(name.size() - 4), type == "ticket" ? id : "");
    Tie("attachment", {{"type", type}, {"id", id}, {"filename", name}, {"size", size}});
  };
  attach("wiki", "Start");
  Fill(
      [&](const auto& title) {
        Insert("ticket", {{"summary", title}});
      },
      [&](const auto& key) { attach("ticket", key); });
  ExpectAllFilesIn("ticket");
}

TEST_P(CommonLayout, AFolderForEachMessageOfOneDay) {
  const auto write = [&](const std::string& key, const std::string& subject) {
    const std::string id = Insert("article", {{"ticket_id", key}, {"create_by", Any(6)}});
    Insert("article_data",
           {{"article_id", id}, {"subject", subject}, {"content_path", "2026/03/10"}});
    for (int n = 0; n < 2; ++n) Insert("ticket_history", {{"ticket_id", key}, {"article_id", id}});
    return "2026/03/10/" + id + "/";
  };
  Fill(
      [&](const auto& title) {
        write(Insert("ticket", {{"title", title}}), title);
      },
      [&](const auto& key) {
        const std::string path = write(key, "Jawaban " + Any(900)) + FileName();
        for (const char* side : {"", ".content_type", ".disposition"}) Store(path + side, key);
      });
  EXPECT_THAT(ExpectAllFilesIn("ticket"), testing::HasSubstr("{content_path}/{article_id}"));
}

TEST_P(CommonLayout, ATableBetweenOwnersOfSeveralKindsAndTheirFiles) {
  const auto attach = [&](const std::string& type, const std::string& id, const std::string& key) {
    const std::string token = Hash(FileName()).substr(0, 28);
    const std::string size =
        Store(token.substr(0, 2) + "/" + token.substr(2, 2) + "/" + token, key);
    const std::string blob =
        Insert("storage_blobs", {{"key", token}, {"filename", FileName()}, {"byte_size", size}});
    Insert("storage_attachments", {{"record_type", type}, {"record_id", id}, {"blob_id", blob}});
  };
  for (const char* user : {"1", "2", "5"}) attach("User", user, "");
  Fill(
      [&](const auto& title) {
        const std::string key = Insert("tenders", {{"title", title}, {"user_id", Any(6)}});
        attach("Tender", key, key);
      },
      [&](const auto& key) {
        attach("Bid", Insert("bids", {{"tender_id", key}, {"user_id", Any(6)}}), key);
      });
  ExpectAllFilesIn("tenders");
}

TEST_P(CommonLayout, AColumnForEachKindOfOwnerWithZeroForNone) {
  const auto attach = [&](const std::string& issue, const std::string& comment,
                          const std::string& release) {
    const std::string uuid = Hash(FileName()).substr(0, 32).insert(8, "-");
    const std::string size =
        Store(uuid.substr(0, 1) + "/" + uuid.substr(1, 1) + "/" + uuid, issue == "0" ? "" : issue);
    Insert("attachment", {{"uuid", uuid},
                          {"issue_id", issue},
                          {"comment_id", comment},
                          {"release_id", release},
                          {"size", size}});
  };
  Fill(
      [&](const auto& title) {
        attach(Insert("issue", {{"name", title}, {"poster_id", Any(6)}}), "0", "0");
        if (Any(3) == "1") attach("0", "0", Insert("release", {{"title", "Versi " + Any(900)}}));
      },
      [&](const auto& key) {
        attach(key, Insert("comment", {{"issue_id", key}}), "0");
      });
  ExpectAllFilesIn("issue");
}

TEST_P(CommonLayout, TheTitleIsInATableOfTranslations) {
  keys_["node_texts"] = {"nid", "language"};
  keys_["file_usage"] = {"fid", "type", "id"};
  Fill(
      [&](const auto& title) {
        Tie("node_texts", {{"nid", Insert("node", {{"uuid", Hash(title)}}, "nid")},
                           {"language", "id"},
                           {"title", title}});
      },
      [&](const auto& key) {
        const std::string path = "2026-03/" + FileName();
        const std::string fid = Insert(
            "file_managed", {{"uri", "public://" + path}, {"filesize", Store(path, key)}}, "fid");
        Tie("file_usage", {{"fid", fid}, {"type", "node"}, {"id", key}});
      });
  ExpectAllFilesIn("node");
}

TEST_P(CommonLayout, AFolderWithTheCodeOfEachTender) {
  Fill(
      [&](const auto& title) {
        Insert("offer", {{"ref", "PR2603-" + title.substr(11)}, {"label", title}}, "rowid");
      },
      [&](const auto& key) { Store("offer/PR2603-" + key + "/" + FileName(), key); });
  ExpectAllFilesIn("offer");
}

TEST_P(CommonLayout, ThePathHasAKeyThatOnlyTheParentHolds) {
  Fill(
      [&](const auto& title) {
        Insert("ticket", {{"title", title}});
      },
      [&](const auto& key) {
        const std::string reply = Insert("reply", {{"ticket_id", key}}), name = FileName();
        const std::string size = Store(key + "/" + reply + "/" + name, key);
        Insert("upload", {{"reply_id", reply}, {"name", name}, {"size", size}});
      });
  ExpectAllFilesIn("ticket");
}

}  // namespace
}  // namespace kembar::propose
