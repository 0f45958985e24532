// SPDX-License-Identifier: Apache-2.0
// What the history of a package has, and which of its records are changes in the application.
#include "replicator/content/history.h"

#include <gtest/gtest.h>

#include "replicator/content/inventory.h"
#include "replicator/content/local_log_history.h"
#include "replicator/plan/package_links.h"
#include "replicator/schema/database_items.h"
#include "tests/unit/assert_ok.h"
#include "tests/unit/node/memory_log.h"

namespace kembar {
namespace {

class PackageHistoryTest : public testing::Test, protected MemoryLog {
 protected:
  using Indices = std::vector<uint64_t>;

  uint64_t Put(const std::string& package, const std::string& item, const std::string& payload,
               const std::vector<std::string>& documents = {}) {
    AppendRecord({.package = package, .item = item, .documents = documents, .payload = payload});
    return last_;
  }
  uint64_t Delete(const std::string& package, const std::string& item) {
    AppendRecord({.kind = RecordKind::kDelete, .package = package, .item = item});
    return last_;
  }
  uint64_t File(const std::string& content, const std::string& package = "-") {
    const Digest digest = Sha256({content});
    return Put(package, "document/a",
               EncodeDocument({.path = "a",
                               .size = content.size(),
                               .mtime_ns = time_us_,
                               .sha256 = digest,
                               .chunks = {digest}}));
  }
  // A third column has the default "x".
  void Table(const std::string& name, const std::vector<std::string>& columns, bool keyed = true,
             uint32_t oid = 9) {
    capture::TableShape shape{.name = {"s", name}, .root = {"s", name}, .identity = {"db", oid, 9}};
    shape.storage = "copied";
    if (keyed) shape.key = {"id"};
    for (const std::string& column : columns) {
      shape.columns.push_back({column, "text"});
      shape.identity.columns.push_back({.number = ++shape.identity.width, .type = 25});
      if (shape.identity.width == 3) shape.identity.columns.back().fill = "x";
    }
    Put("-", TableItem(shape.name), capture::EncodeTable(shape));
  }
  PackageHistory Of(const std::string& package) const {
    return *HistoryOfPackage(store_, kLog, last_, package);
  }
  Indices Changes(const std::string& package) const {
    Indices changes;
    for (const auto& [index, entry] : Of(package).records) {
      if (!entry.rewrite) changes.push_back(index);
    }
    return changes;
  }
  uint64_t LastChange(const std::string& package) const {
    return static_cast<uint64_t>(Of(package).last_change_us / kSecond);
  }
  bool Regrouped(const std::string& package) const {
    return FindPackage(store_, {.log = kLog, .as_of = last_}, package)->regrouped;
  }
};

TEST_F(PackageHistoryTest, HasEachVersionOfAFileWhileARowNamesIt) {
  File("of somebody else");
  const Indices changes = {File("900"), Put("p/1", "row/s.t/1", "{}", {"document/a"}),
                           File("8500")};
  File("8500");
  EXPECT_EQ(Changes("p/1"), changes);
  EXPECT_EQ(LastChange("p/1"), changes.back());
  const uint64_t left = Put("p/1", "row/s.t/1", R"({"a":null})");
  File("of the next one");
  EXPECT_EQ(LastChange("p/1"), left);
  const std::vector<FormerFile> former = Of("p/1").former;
  ASSERT_EQ(former.size(), 2U);
  EXPECT_EQ(former[0].sha256, Sha256({"900"}));
  EXPECT_EQ(former[0].end, FormerFile::End::kReplaced);
  EXPECT_EQ(former[1].end, FormerFile::End::kDetached);
}

TEST_F(PackageHistoryTest, ARowOfTheTableOfFilesChangesThePackage) {
  File("old");
  Put("p/1", "row/s.t/1", "{}");
  Put("-", AttachmentItem({HolderOfPackage("p/1"), 2}),
      EncodeAttachment({"row/s.t/1", "p/1", {{"s.f", "7"}}}));
  const uint64_t linked = Put("-", "row/s.f/7", "{}");
  const std::string item = AttachmentItem({HolderOfNumber("s.f", "7"), 3});
  Put("-", item, EncodeAttachment({"row/s.f/7", "-", {}, "document/a"}));
  EXPECT_EQ(LastChange("p/1"), linked);
  const uint64_t gone = Delete("-", "row/s.f/7");
  Delete("-", item);
  EXPECT_EQ(LastChange("p/1"), gone);
}

TEST_F(PackageHistoryTest, ADamagedAttachmentEndsItsLinkWhateverElseIsRead) {
  using enum PackageLinks::With;
  const uint64_t file = File("bid");
  Put("-", "document/a.bak", "of nobody");
  const uint64_t plain = Put("p/1", "row/s.t/1", "{}");
  Put("-", AttachmentItem({HolderOfPackage("p/1"), 2}),
      EncodeAttachment({"row/s.t/1", "p/1", {{"s.f", "7"}}}));
  const std::string item = AttachmentItem({HolderOfNumber("s.f", "7"), 3});
  const uint64_t linked = Put("-", item, EncodeAttachment({"row/s.f/7", "-", {}, "document/a"}));
  Put("-", item, EncodeAttachment({"row/s.f/7", "-", {}, "document/b"}));
  ASSERT_TRUE(store_.CorruptFrame(kLog, last_));

  LocalLogHistory strict(&store_, {.log = kLog}), log(&store_, {.log = kLog}, SkippingDamage());
  EXPECT_EQ(PackageLinks::Read(&strict, "p/1", last_, kNothing).status().code(), Code::kCorrupt);
  for (const PackageLinks::With with : {kNothing, kContents, kAllRecords}) {
    const PackageLinks read = *PackageLinks::Read(&log, "p/1", last_, with);
    const proof::Link& link = read.links().documents.at("document/a").at(0);
    EXPECT_EQ(link.period, (proof::Period{linked, last_}));
    EXPECT_EQ(read.BreaksOf(link).at(0).index, last_);
    EXPECT_EQ(read.NumberedRows().count("row/s.f/7"), 1U);
    EXPECT_TRUE(read.RecordsOf("document/a.bak").empty());
    EXPECT_EQ(read.versions().contains(plain), with == kAllRecords);
    EXPECT_EQ(read.versions().contains(file), with != kNothing);
    if (with == kNothing) continue;
    EXPECT_EQ(read.versions().at(file).payload.empty(), with == kAllRecords);
  }
}

TEST_F(PackageHistoryTest, ANewMappingChangesAndDeletesNothing) {
  const uint64_t row = Put("queue/1", "row/s.t/1", "{}");
  const Indices files = {File("900"), File("850")};
  Delete("queue/1", "row/s.t/1");
  Put("p/1", "row/s.t/1", "{}", {"document/a"});
  Delete("-", "document/a");
  File("850", "p/1");
  EXPECT_EQ(Changes("p/1"), files);
  EXPECT_EQ(LastChange("p/1"), files.back());
  EXPECT_EQ(Of("p/1").former.size(), 1U);
  EXPECT_EQ(LastChange("queue/1"), row);
  EXPECT_TRUE(Regrouped("queue/1"));
  Delete("p/1", "row/s.t/1");
  EXPECT_FALSE(Regrouped("p/1"));
}

TEST_F(PackageHistoryTest, OnlyOtherValuesAreAChangeInACopyAfterAMigration) {
  for (const std::string n : {"1", "2", "3", "4"})
    Put("p/" + n, "row/s.t/" + n, R"({"id":"1","a":"5"})");
  Table("t", {"id", "a"});
  Put("p/1", "row/s.t/1", R"({"id":"1","b":"5","c":"x"})");
  const Indices changes = {1, Put("p/2", "row/s.t/2", R"({"id":"1","b":"6","c":"x"})"),
                           Put("p/3", "row/s.t/3", R"({"id":"1","b":"5","c":"y"})"),
                           Delete("p/4", "row/s.t/4")};
  Table("t", {"id", "b", "c"});
  EXPECT_EQ((Indices{LastChange("p/1"), LastChange("p/2"), LastChange("p/3"), LastChange("p/4")}),
            changes);
}

TEST_F(PackageHistoryTest, RowsOfARenamedTableGoOn) {
  Put("p/1", "row/s.t/1", "{}");
  Put("p/2", "row/s.t/2", "{}");
  Table("t", {"id"});
  Put("-", "row/s.u/1", "{}");
  Table("u", {"id"});
  Delete("p/1", "row/s.t/1");
  Delete("p/2", "row/s.t/2");
  Delete("-", "table/s.t");
  EXPECT_TRUE(Regrouped("p/1"));
  EXPECT_FALSE(Regrouped("p/2"));
  Delete("-", "row/s.u/1");
  Put("p/1", "row/s.u/1", "{}");
  EXPECT_EQ(Changes("p/1"), Indices{1});
  EXPECT_EQ(LastChange("p/1"), 1U);
}

TEST_F(PackageHistoryTest, ARowThatASwappedTableLacksStaysADeletion) {
  for (const std::string table : {"keyed", "keyless"}) {
    const bool keyed = table == "keyed";
    const std::string row = "row/s." + table + "/", old = "row/s.old_" + table + "/";
    const auto values = [](const std::string& id) { return R"({"id":")" + id + "\"}"; };
    const uint32_t oid = keyed ? 10 : 20;
    for (const std::string id : {"1", "2", "3"}) Put(table + id, row + id, values(id));
    Table(table, {"id"}, true, oid);
    for (const std::string id : {"1", "2", "3"}) Put("-", old + id, values(id));
    Table("old_" + table, {"id"}, true, oid);
    Delete(table + "1", row + "1");
    const uint64_t lost = Delete(table + "2", row + "2");
    Delete(table + "3", row + "3");
    Delete("-", "table/s." + table);
    EXPECT_EQ(Changes(table + "2").size(), 1U) << "so far it is only a new name";
    Delete("-", old + "3");
    Put(table + "3", old + "3", values("3"));  // the mapping follows this row
    const std::string kept = keyed ? row + "1" : KeylessRowItem({"s", table}, Sha256({"1"}), 1);
    const uint64_t back = Put(table + "1", kept, values("1"));
    Table(table, {"id"}, keyed, oid + 1);
    const uint64_t restored = Put(table + "2", row + "2", values("2"));
    EXPECT_EQ(Changes(table + "1").at(1), back) << table;
    EXPECT_EQ(Changes(table + "2").at(1), lost) << table;
    EXPECT_EQ(Changes(table + "2").back(), restored) << table;
    EXPECT_EQ(Changes(table + "3").size(), 1U) << table;
  }
}

TEST_F(PackageHistoryTest, ANewNameAndANewMappingAtOnceDeleteNoPackage) {
  const auto each = [](const auto& act) {
    for (int n = 0; n < 20; ++n) act(std::to_string(n));
  };
  each([this](const std::string& n) { Put("p/" + n, "row/s.t/" + n, "{}"); });
  Table("t", {"id"});
  each([this](const std::string& n) { Put("q/" + n, "row/s.u/" + n, "{}"); });
  Table("u", {"id"});
  each([this](const std::string& n) { Delete("p/" + n, "row/s.t/" + n); });
  Delete("-", "table/s.t");
  int regrouped = 0;
  const auto count = [&regrouped](const PackageInfo& one) {
    regrouped += one.regrouped ? 1 : 0;
    return true;
  };
  ASSERT_OK(ForEachPackage(store_, {.log = kLog, .as_of = last_, .with_gone = true}, count));
  EXPECT_EQ(regrouped, 20);
  EXPECT_EQ(LastChange("q/0"), 1U);
}

TEST_F(PackageHistoryTest, RowsWithoutAKeyArePairedOneToOne) {
  const std::string was = R"({"id":"1"})", is = R"({"id":"1","a":null})";
  const auto item = [](const std::string& row, uint64_t n) {
    return KeylessRowItem({"s", "t"}, Sha256({row}), n);
  };
  Put("p/1", item(was, 1), was);
  Put("p/1", item(was, 2), was);
  Table("t", {"id"}, false);
  Put("p/1", item(is, 1), is);
  Delete("p/1", item(was, 1));
  const uint64_t real = Delete("p/1", item(was, 2));
  Table("t", {"id", "a"}, false);
  EXPECT_EQ(Changes("p/1"), (Indices{1, 2, real}));
}

}  // namespace
}  // namespace kembar
