// SPDX-License-Identifier: Apache-2.0
// watched_files_test.cc — from rows to the state of their package: files that no rule assigns,
// folders that rows name, and files that are cut to nothing.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <ranges>

#include "replicator/content/file_finder.h"
#include "replicator/content/inventory.h"
#include "tests/unit/node/memory_log.h"
#include "tools/agent/postgres/rows/attachment_items.h"

namespace kembar::agent {
namespace {

constexpr char kWatchedMapping[] = R"(
package = [{table = "s.paket", prefix = "paket/"}]
member = [{table = "s.surat", column = "paket", parent = "s.paket"},
          {table = "s.pesan", column = "paket", parent = "s.paket"},
          {table = "s.log", column = "paket", parent = "s.paket", watch = false},
          {table = "s.foto", column = "owner", parent = "s.paket", where = "kind", is = "Paket"}]
files = [{table = "s.surat", number = "id", path = "isi"},
         {table = "s.pesan", number = "id", folder = "pesan/{id}"},
         {table = "s.isi", number = "id", path = "letak", base = "/srv/"}]
attachment = [{table = "s.surat", column = "id", to = "s.surat", where = "jenis", is = "pdf"},
              {table = "s.pesan", column = "id", to = "s.pesan"},
              {table = "s.paket", column = "dok_id_berkas", to = "s.isi"}]
document_column = [{table = "s.foto", column = "letak"}]
)";

class WatchedPackage : public testing::Test, protected MemoryLog {
 protected:
  WatchedPackage() {
    Put("mapping/postgres/db", mapping_.stored());
    Write("paket", {});
  }

  void Put(const std::string& item, const std::string& payload) {
    AppendRecord({.package = kNoPackage, .item = item, .payload = payload});
  }
  // Each table has one row, whose key and package are 1.
  void Write(const std::string& table, const std::map<std::string, std::string>& values) {
    capture::Row row{{"id", "paket"}, {"1", "1"}};
    for (const auto& [column, value] : values) {
      row.columns.push_back(column);
      row.values.emplace_back(value);
    }
    const std::string item = "row/s." + table + "/1";
    const std::vector<capture::ValueView> views(row.values.begin(), row.values.end());
    const mapping::Placement place = index_.Place(
        {.name = {"s", table}, .root = {"s", table}, .key = {"id"}}, item, row.columns, views);
    index_.Set(item, place.package);
    AppendRecord({.package = place.package, .item = item, .documents = place.documents});
    for (const v1::Draft& draft : items_.Change(item, place, &undo_)) {
      AppendRecord({.kind = static_cast<RecordKind>(draft.kind()),
                    .package = draft.package(),
                    .item = draft.item(),
                    .payload = draft.payload()});
    }
  }
  void Upload(const std::string& path, const std::string& content) {
    Document file{.path = path, .size = content.size(), .sha256 = Sha256({content})};
    if (!content.empty()) file.chunks = {file.sha256};
    Put(DocumentItem(path), EncodeDocument(file));
  }
  void Remove(const std::string& path) {
    AppendRecord({.kind = RecordKind::kDelete, .package = kNoPackage, .item = DocumentItem(path)});
  }
  PackageInfo Now() const {
    // A finder that has read everything must agree with one that looks things up.
    const auto found = [this](size_t look_ups) {
      const FilesOfPackage files = *FileFinder(store_, kLog, last_, look_ups).Follow("paket/1");
      std::set<std::pair<NameId, Flaw>> ends;
      for (const FileEnd& end : files.ends) ends.emplace(end.document, end.flaw);
      return std::pair(ends, files.watched);
    };
    for (const size_t look_ups : {0U, 2U}) EXPECT_EQ(found(look_ups), found(1'000));
    const auto whole = std::make_shared<const Holding>(Holding{UINT64_MAX, 1, {}});
    return *FindPackage(store_,
                        {.log = kLog,
                         .as_of = last_,
                         .others = {.sites = {{UINT64_MAX, whole}}},
                         .documents = {.checked_to = last_}},
                        "paket/1");
  }

  mapping::Mapping mapping_ = *mapping::Mapping::Parse(kWatchedMapping, "m");
  mapping::PackageIndex index_{&mapping_};
  AttachmentItems items_;
  UndoLog undo_;
};

TEST_F(WatchedPackage, AFileOfAnotherKindMakesItUnprovenAlsoAfterItsLoss) {
  Write("surat", {{"jenis", "zip"}, {"isi", "ab"}});
  EXPECT_EQ(Now().state, PackageState::kComplete);
  Upload("ab", "x");
  EXPECT_EQ(Now().state, PackageState::kUnproven);
  Remove("ab");
  Write("surat", {{"jenis", "zip"}, {"isi", "ab"}, {"lain", "b/c.pdf"}});
  EXPECT_THAT(Now().unassigned_documents, testing::ElementsAre("document/ab"));
  Write("surat", {{"jenis", "pdf"}, {"isi", "ab"}});
  EXPECT_EQ(Now().state, PackageState::kIncomplete);
  Write("surat", {{"jenis", "dihapus"}, {"isi", "ab"}});
  EXPECT_EQ(Now().state, PackageState::kComplete);
}

TEST_F(WatchedPackage, ADoubtfulRuleMakesItUnprovenAlthoughItHasOtherFiles) {
  Upload("ab", "x");
  Write("surat", {{"jenis", "pdf"}, {"isi", "ab"}});
  EXPECT_EQ(Now().state, PackageState::kComplete);
  Put("mapping/postgres/db",
      mapping::Mapping::Parse(kWatchedMapping + std::string(kDoubtfulFiles), "m")->stored());
  EXPECT_EQ(Now().state, PackageState::kUnproven);
  Remove("ab");
  EXPECT_EQ(Now().state, PackageState::kIncomplete);
}

TEST_F(WatchedPackage, AColumnThatIsNamedAfterTheTableOfFilesIsWatched) {
  Upload("a/1.pdf", "x");
  Write("isi", {{"letak", "a/1.pdf"}});
  Write("surat", {{"revisi_id", "1"}, {"isi_jenis_id", "1"}});
  EXPECT_EQ(Now().state, PackageState::kComplete);
  Write("surat", {{"kontrak_isi_id", "1"}});
  EXPECT_EQ(Now().state, PackageState::kUnproven);
}

TEST_F(WatchedPackage, NewColumnsAndNewOwnersAreWatched) {
  for (const char* path : {"a/1.pdf", "a/2.pdf", "a/3.pdf"}) Upload(path, "x");
  Write("isi", {{"letak", "a/1.pdf"}});
  Write("surat", {{"jumlah_berkas", "1"}});
  Write("log", {{"teks", "a/2.pdf"}});
  Write("foto", {{"kind", "Rekanan"}, {"owner", "1"}, {"letak", "a/3.pdf"}});
  EXPECT_EQ(Now().state, PackageState::kComplete);
  Write("surat", {{"sgh_id_berkas", "1"}, {"kontrak", "/srv/a/2.pdf"}});
  Write("foto", {{"kind", "App\\Surat"}, {"owner", "1"}, {"letak", "a/3.pdf"}});
  EXPECT_EQ(Now().unassigned_documents.size(), 3U);
  Write("paket", {{"dok_id_berkas", "1"}});
  EXPECT_THAT(Now().unassigned_documents,
              testing::ElementsAre("document/a/2.pdf", "document/a/3.pdf"));
}

TEST_F(WatchedPackage, ANewTableIsWatchedIfAColumnNamesItsOwner) {
  for (const char* path : {"a/1.pdf", "a/2.pdf", "a/3.pdf"}) Upload(path, "x");
  Write("isi", {{"letak", "a/1.pdf"}});
  Write("surat", {{"jenis", "pdf"}, {"isi", "a/3.pdf"}});
  Write("unduhan", {{"paket_id", "1"}, {"letak", "a/3.pdf"}});
  Write("rekanan", {{"owner", "1"}, {"last_paket_id", "1"}, {"logo", "a/2.pdf"}});
  EXPECT_EQ(Now().state, PackageState::kComplete);
  Write("sanggah", {{"paket_id", "1"}, {"sgh_id_berkas", "1"}});
  Write("balasan", {{"id_surat", "1"}, {"letak", "a/2.pdf"}});
  EXPECT_THAT(Now().unassigned_documents,
              testing::ElementsAre("document/a/1.pdf", "document/a/2.pdf"));
}

TEST_F(WatchedPackage, DoubtfulRulesAreWatchedAlsoAfterATakeover) {
  const std::string rules = R"(
package = [{table = "s.paket", prefix = "paket/"}]
files = [{table = "s.isi", number = "id", path = "letak"}]
document_column = [{table = "s.paket", column = "letak"}]
#? [[member]]
#? table = "s.nota"
#? column = "c1"
#? parent = "s.paket"
#? [[attachment]]
#? table = "s.nota"
#? column = "c2"
#? [[attachment]]
#? table = "s.paket"
#? column = "c2"
)";
  for (const char* path : {"a", "b"}) Upload(path, "x");
  const std::string text = rules + std::string(mapping::kDoubtsAboutFiles);
  const std::string stored = mapping::Mapping::Parse(text, "m")->stored();
  EXPECT_EQ(mapping::Mapping::Parse(stored, "m")->stored(), stored);
  for (const std::string& one : {text, TextOfMapping(stored), rules}) {
    mapping_ = *mapping::Mapping::Parse(one, "m");
    Put("mapping/postgres/db", mapping_.stored());
    Write("isi", {{"letak", "b"}});
    for (const char* table : {"paket", "nota"}) {
      Write(table, {{"letak", "a"}, {"c1", "1"}, {"c2", "1"}});
      EXPECT_EQ(Now().state, one == rules ? PackageState::kComplete : PackageState::kUnproven);
      Write(table, {{"letak", "a"}, {"c1", "1"}});
      EXPECT_EQ(Now().state, PackageState::kComplete);
    }
  }
}

TEST_F(WatchedPackage, AFolderMissesADeletedFileButNotARenamedOne) {
  Write("pesan", {});
  Upload("pesan/10/a", "other");
  EXPECT_EQ(Now().state, PackageState::kIncomplete);
  Upload("pesan/1/a.part", "a");
  Upload("pesan/1/sub/b", "b");
  Upload("pesan/1/a", "a");
  Remove("pesan/1/a.part");
  EXPECT_EQ(Now().state, PackageState::kComplete);
  EXPECT_EQ(Now().documents, 2U);
  Remove("pesan/1/sub/b");
  EXPECT_EQ(Now().missing_documents, 1U);
  items_ = {};  // so the attachment is written again
  Write("pesan", {});
  EXPECT_EQ(Now().missing_documents, 1U);
}

TEST_F(WatchedPackage, RowsOutsideThePackagesMissTheirFilesHoweverTheyNameThem) {
  Write("isi", {{"letak", "/srv/izin.pdf"}});
  Write("pesan", {});
  AppendRecord({.package = kNoPackage, .item = "row/s.foto/2", .documents = {"document/foto.jpg"}});
  const std::vector<std::string> paths = {"izin.pdf", "pesan/1/a.pdf", "foto.jpg"};
  const auto absent = [this] {
    const auto found = FileFinder(store_, kLog, last_).AbsentFiles();
    return *found |
           std::views::transform([](const AbsentFile& one) { return ParseItem(one.item).key; }) |
           std::ranges::to<std::vector>();
  };
  for (const std::string& path : paths) Upload(path, path);
  EXPECT_THAT(absent(), testing::IsEmpty());
  for (const std::string& path : paths) Remove(path);
  EXPECT_THAT(absent(), testing::UnorderedElementsAreArray(paths));
}

TEST_F(WatchedPackage, AnEmptyFileIsAFlawOnlyIfItHadAContent) {
  Write("pesan", {});
  Write("surat", {{"jenis", "pdf"}, {"isi", "ab"}});
  Write("foto", {{"kind", "Paket"}, {"owner", "1"}, {"letak", "c"}});
  for (const auto& [content, missing] : {std::pair("", 0U), {"x", 0U}, {"", 3U}, {"x", 0U}}) {
    for (const char* path : {"pesan/1/a", "ab", "c"}) Upload(path, content);
    EXPECT_EQ(Now().missing_documents, missing);
  }
}

}  // namespace
}  // namespace kembar::agent
