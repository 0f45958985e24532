// SPDX-License-Identifier: Apache-2.0
// Which losses are the application's own clean-up, and which stay incidents.
#include "tools/common/incidents/expiry.h"

#include <gtest/gtest.h>

#include "replicator/health/alarms/incident_alarms.h"
#include "replicator/schema/database_items.h"
#include "replicator/schema/row.h"
#include "tests/unit/assert_ok.h"
#include "tests/unit/common/history/fake_log.h"

namespace kembar::incidents {
namespace {

// The table s.logins has the rows 1 to 300, the oldest first. The first 200 are deleted.
struct CleanUp {
  std::string mapping = "[[package]]\ntable = \"s.paket\"\nprefix = \"paket/\"\n";
  std::string sql = "-- no constraints\n";
  std::string type = "timestamp without time zone", time = "2027-01-15 08:00:00.";
  std::string key_prefix = {};
  std::string column = "note";  // of s.paket
  std::vector<std::string> values = {"a"};
  std::vector<int> also_deleted = {};
  int rows = 300;
  std::string package = "-";  // of the rows of s.logins
  ExpiryQuestion question = {.loss = {.tables = {"s.logins"}, .claimed = 200}, .deleted = {}};

  Incident Judged() {
    history::FakeLog log;
    const auto table = [&log](const std::string& name, const capture::Column& second) {
      const TableName whole{"s", name};
      log.Put("-", TableItem(whole),
              capture::EncodeTable({whole, whole, {{"id", "text"}, second}, {"id"}, "whole"}));
    };
    const auto row = [](const std::string& id, const std::string& name, const std::string& value) {
      return capture::EncodeRow(std::vector<std::string>{"id", name},
                                std::vector<capture::ValueView>{id, value});
    };
    table("logins", {"seen", type});
    table("paket", {column, "text"});
    log.Put("-", "mapping/postgres/a", mapping);
    log.Put("-", kPostDataItem, sql);
    for (int n = 1; n <= rows; ++n) {
      const std::string id = key_prefix + std::to_string(n), item = "row/s.logins/" + id;
      log.Put(package, item, row(id, "seen", time + std::to_string(100 + n)));
      if (n <= 200 || std::ranges::count(also_deleted, n) > 0)
        question.deleted.insert(LossId(item));
    }
    for (size_t n = 0; n < values.size(); ++n) {
      const std::string id = std::to_string(n + 1);
      log.Put("paket/" + id, "row/s.paket/" + id, row(id, column, values[n]));
    }
    question.loss.last_good = {log.Put("-", "transaction/postgres/a", capture::EncodeMarker({})),
                               1'800'000'000'000'000};
    Incident incident{.source = "postgres/a"};
    const Status judged = JudgeExpiry(&log, question, &incident);
    EXPECT_OK(judged);
    return incident;
  }
};
bool Expires(CleanUp one) { return one.Judged().expiry; }

TEST(ExpiryTest, OnlyTheOldestRowsExpire) {
  EXPECT_TRUE(Expires({}));
  EXPECT_TRUE(Expires({.also_deleted = {250}})) << "somebody has logged out meanwhile";
  EXPECT_FALSE(Expires({.also_deleted = {300}}));
  EXPECT_FALSE(Expires({.also_deleted = {210, 220, 230, 240, 250}}));
}

TEST(ExpiryTest, ATableThatKeepsHardlyARowIsEmptied) {
  EXPECT_FALSE(Expires({.rows = 201}));
  EXPECT_FALSE(Expires({.rows = 202}));
  EXPECT_TRUE(Expires({.rows = 203}));
}

TEST(ExpiryTest, AgeComesFromAColumnOfTimes) {
  EXPECT_FALSE(Expires({.type = "text"}));
  EXPECT_TRUE(Expires({.type = "integer", .time = "1799999"}));
  EXPECT_FALSE(Expires({.type = "integer", .time = "1250000"}));
  EXPECT_FALSE(Expires({.type = "integer", .time = ""}));
}

TEST(ExpiryTest, EachKindOfReferenceMakesAnIncident) {
  const std::string key = "ALTER TABLE ONLY s.paket\n    ADD CONSTRAINT k FOREIGN KEY (note) ";
  EXPECT_FALSE(Expires({.sql = key + "REFERENCES s.\"logins\"(id);\n"}));
  EXPECT_FALSE(Expires({.mapping = CleanUp().mapping + "# table = \"s.logins\"\n"}));
  EXPECT_FALSE(Expires({.values = {"7", "280"}}));
  EXPECT_FALSE(Expires({.values = {"{7,8}"}}));
  EXPECT_FALSE(Expires({.column = "login_id", .values = {"7", "900", "901"}}));
  EXPECT_FALSE(Expires({.key_prefix = "0a1b2c3d4e5f", .values = {"/x?k=0a1b2c3d4e5f7", "a", "b"}}));
  EXPECT_TRUE(Expires({.values = {"7", "900", "901"}}));
  EXPECT_TRUE(Expires({.values = {"Jalan 7"}}));
  EXPECT_TRUE(Expires({.sql = key + "REFERENCES s.other(id);\n", .values = {"7", "280"}}));
}

TEST(ExpiryTest, DoubtsMakeAnIncident) {
  EXPECT_FALSE(Expires({.mapping = ""}));
  EXPECT_FALSE(Expires({.sql = ""}));
  EXPECT_FALSE(Expires({.values = {}})) << "the mapping finds no package";
  EXPECT_FALSE(
      Expires({.sql = "ALTER TABLE ONLY s.logins\n FOREIGN KEY (id) REFERENCES s.paket(id);"}));
  CleanUp emptied, wider;
  emptied.question.loss.emptied = true;
  wider.question.loss.beside = 30;
  EXPECT_FALSE(Expires(emptied));
  EXPECT_FALSE(Expires(wider));
}

TEST(ExpiryTest, AnAcceptanceSettlesChanceAndNothingElse) {
  const auto accepted = [](CleanUp one) {
    one.question.routines = {"s.logins"};
    return one.Judged().routine;
  };
  EXPECT_FALSE(CleanUp().Judged().routine);
  EXPECT_TRUE(accepted({.rows = 201}));
  EXPECT_FALSE(accepted({.rows = 200}));
  EXPECT_TRUE(accepted({.values = {"7"}}));
  EXPECT_FALSE(accepted({.column = "login_id", .values = {"7"}}));
  EXPECT_FALSE(accepted({.also_deleted = {300}}));
}

TEST(ExpiryTest, OnlyTheOldestRowsOfAnAcceptedMemberExpire) {
  const std::string member =
      "[[member]]\ntable = \"s.logins\"\ncolumn = \"id\"\nparent = \"s.paket\"\n";
  const auto accepted = [&member](CleanUp one, const std::string& more) {
    one.mapping += member + more;
    one.package = "paket/1";
    one.question.routines = {"s.logins"};
    return one.Judged().routine;
  };
  EXPECT_FALSE(Expires({.mapping = CleanUp().mapping + member, .package = "paket/1"}));
  EXPECT_TRUE(accepted({}, ""));
  EXPECT_FALSE(accepted({.also_deleted = {300}}, ""));
  EXPECT_FALSE(accepted({.rows = 202}, ""));
  EXPECT_FALSE(accepted({.type = "numeric"}, ""));
  EXPECT_FALSE(accepted({}, "unit = \"seen\"\n"));
  EXPECT_FALSE(accepted({}, "[[document_column]]\ntable = \"s.logins\"\ncolumn = \"seen\"\n"));
  EXPECT_FALSE(
      accepted({}, "[[member]]\ntable = \"s.b\"\ncolumn = \"a\"\nparent = \"s.logins\"\n"));
}

std::string RowWithNote(const std::string& note) {
  return capture::EncodeRow(std::vector<std::string>{"note"},
                            std::vector<capture::ValueView>{note});
}

// The folder `files` is accepted, and loses this file.
bool ExpiresBeside(const std::string& item, const std::string& payload, const std::string& file) {
  history::FakeLog log;
  log.Put("paket/1", "document/paket/1/photo.png", "");
  log.Put("-", item, payload);
  const std::string lost = "document/files/" + file;
  const Loss loss{.last_good = {log.Put("-", lost, "")}, .files = {LossId(lost)}};
  Incident incident{.kind = IncidentKind::kFilesLost};
  EXPECT_OK(JudgeExpiry(&log, {loss, {}, {"files/"}}, &incident));
  return incident.expiry;
}

TEST(ExpiryTest, AnAcceptedFolderCoversNoFileThatARowNames) {
  const auto expires = [](const std::string& note, const std::string& file) {
    return ExpiresBeside("row/s.unmapped/1", RowWithNote(note), file);
  };
  for (const char* note :
       {"files/7/a b.pdf", "/srv/files/7/a b.pdf", "7/a b.pdf", "a b.pdf", "files/7/",
        R"({"f":"files\/7\/a b.pdf"})", "see /get?f=files/7/a%20b.pdf&x"}) {
    EXPECT_FALSE(expires(note, "7/a%20b.pdf")) << note;
  }
  for (const char* note : {"7", "files", "/", "files/70", "other/7/a b.pdf", "b.pdf"}) {
    EXPECT_TRUE(expires(note, "7/a%20b.pdf")) << note;
  }
  EXPECT_FALSE(expires(std::string(32, 'e'), std::string(32, 'e') + ".pdf"));
  EXPECT_TRUE(expires("7", "7"));
  EXPECT_TRUE(expires("photo.png", "photo.png")) << "the row means the original";
  EXPECT_FALSE(expires("files/photo.png", "photo.png"));
}

TEST(ExpiryTest, AnAcceptedFolderCoversNoFileOfATableOfFiles) {
  const std::string row =
      EncodeAttachment({.row = "row/s.content/7", .package = "-", .document = "document/files/7"});
  EXPECT_FALSE(ExpiresBeside(AttachmentItem({1, 1}), row, "7"));
  EXPECT_TRUE(ExpiresBeside(AttachmentItem({1, 1}), row, "8"));
}

TEST(ExpiryTest, FilesExpireOnlyInAnAcceptedFolder) {
  history::FakeLog log;
  log.Put("paket/1", "row/s.paket/1", RowWithNote("a"));
  log.Put("-", "document/thumbs/1", "");
  const uint64_t good = log.Put("-", "document/thumbs2/1", "");
  const auto expires = [&](const std::string& path, Incident incident) {
    const Loss loss{.last_good = {good}, .files = {LossId("document/" + path)}};
    return JudgeExpiry(&log, {loss, {}, {"thumbs/"}}, &incident).ok() && incident.routine;
  };
  EXPECT_TRUE(expires("thumbs/1", {.kind = IncidentKind::kFilesLost}));
  EXPECT_FALSE(expires("thumbs2/1", {.kind = IncidentKind::kFilesLost}));
  EXPECT_FALSE(expires("thumbs/1", {.kind = IncidentKind::kFilesLost, .packages = 1}));
  EXPECT_FALSE(expires("thumbs/1", {.kind = IncidentKind::kFilesLost, .held = 9}));
  EXPECT_FALSE(expires("thumbs/1", {.kind = IncidentKind::kHidden}));
}

TEST(ExpiryTest, ItIsOneWarningUntilItGrowsIntoAnIncident) {
  IncidentRegistry registry;
  Incident one{.source = "postgres/a", .tables = {"s.logins"}, .expiry = true};
  for (const char* id : {"5", "7"}) {
    one.id = id;
    registry.Take(IncidentItem(one), EncodeIncident(one), 10, 1, "agent/a");
  }
  ASSERT_EQ(IncidentAlarms(registry).size(), 1U);
  EXPECT_EQ(WorstOf(IncidentAlarms(registry)), Severity::kWarning);
  EXPECT_TRUE(registry.Open().empty());
  registry.Take(IncidentEndItem(one), EncodeIncidentEnd({.by = "siti"}), 11, 1, "kembarctl/siti");
  one.expiry = false;
  registry.Take(IncidentItem(one), EncodeIncident(one), 12, 1, "agent/a");
  EXPECT_EQ(LastGoodIndex(registry.Open()), 6U);
  EXPECT_EQ(registry.Expiries().size(), 1U);
}

}  // namespace
}  // namespace kembar::incidents
