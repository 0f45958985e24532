// SPDX-License-Identifier: Apache-2.0
// misleading_test.cc — invents applications whose columns mislead, and knows whose each file is. A
// proposal may leave a file open. It must never give one to a wrong package.
#include <gtest/gtest.h>

#include <cstdio>
#include <cstdlib>
#include <ctime>
#include <random>

#include "tests/unit/assert_ok.h"
#include "tests/unit/office/propose/fake_survey.h"
#include "tools/office/propose/preview.h"
#include "tools/office/propose/propose.h"

namespace kembar::propose {
namespace {

enum class TieForm : uint8_t {
  kBidHoldsNumber,
  kFileNamesBid,
  kKindAndKey,
  kKindInKey,
  kTableBetween
};
constexpr const char* kTieForms[] = {"bid holds number", "file names bid", "kind and key",
                                     "kind in key", "table between"};

// Packages have bids, and bids have files. Vendors have files too. The seed decides how files are
// tied to their owners, and which kinds of evidence exist.
class InventedApplication {
 public:
  explicit InventedApplication(uint32_t seed)
      : form(static_cast<TieForm>(seed % 5)), random_(seed) {
    for (int n = 0; n < 4; ++n) AddVendor();
    for (int n = Between(12, 60); n > 0; --n) {
      AddPackage();
      if (Between(0, 2) == 0) AddVendor();
    }
    for (const auto& [name, rows] : rows_) Publish(name, rows);
  }
  bool HasEvidence() const { return names_ || keys_ || sparse_ || writers_ || times_; }

  const TieForm form;
  FakeSurvey survey;
  std::map<std::string, std::string> owners;  // the key of each file's package; empty: a vendor's

 private:
  using Cells = std::map<std::string, std::string>;

  int Between(int low, int high) {
    return low + static_cast<int>(random_() % static_cast<uint32_t>(high - low + 1));
  }
  std::string Number(int low, int high) { return std::to_string(Between(low, high)); }
  // The name of a column that refers to a table.
  std::string To(const std::string& table) {
    std::string& name = columns_[table];
    if (name.empty()) name = names_ ? table + "_id" : "c" + std::to_string(columns_.size());
    return name;
  }
  void Commit() {
    ++writer_;
    second_ += Between(60, 9'000);
  }

  std::string Insert(const std::string& table, Cells cells) {
    std::vector<Cells>& rows = rows_[table];
    cells["id"] = std::to_string(last_[table] += sparse_ ? Between(1, 40) : 1);
    // None of these refers to a file or to an owner.
    cells["root"] = cells["id"];
    cells["line"] = std::to_string(rows.size() + 1);
    cells["score"] = Number(1, 100);
    cells["status"] = Number(1, 4);
    cells["jumlah_berkas"] = Number(1, 6);
    cells["later"] = std::to_string(rows.size() * 3 / 2 + 1);
    if (table != "jurnal") cells["z"] = Insert("jurnal", {});
    if (writers_) cells[kWriterColumn] = std::to_string(writer_);
    if (times_) {
      std::tm time{};
      char text[20];
      cells["dibuat"].assign(text,
                             std::strftime(text, sizeof text, "%F %T", gmtime_r(&second_, &time)));
    }
    return rows.emplace_back(std::move(cells))["id"];
  }

  std::string AddFile(const std::string& package, Cells cells) {
    const std::string path =
        "a/" + ToHex(Sha256({std::to_string(owners.size())})).substr(0, 12) + ".pdf";
    survey.files[path] = std::string(static_cast<size_t>(Between(500, 900)), 'x');
    owners[path] = package;
    cells["lokasi"] = path;
    cells["besar"] = std::to_string(survey.files[path].size());
    return Insert("berkas", std::move(cells));
  }

  std::string AddOwner(const std::string& table, Cells cells, const std::string& package) {
    const bool bid = !package.empty();
    if (form == TieForm::kBidHoldsNumber) {
      if (Between(0, 4) > 0) cells[To("berkas")] = AddFile(package, {});
      return Insert(table, std::move(cells));
    }
    const std::string key = Insert(table, std::move(cells));
    const std::string kind = names_ ? table : bid ? "1" : "2";
    for (int n = Between(0, 3); n > 0; --n) {
      if (form == TieForm::kFileNamesBid) AddFile(package, {{To(table), key}});
      if (form == TieForm::kKindInKey) AddFile(package, {{"milik", kind + "," + key}});
      if (form == TieForm::kKindAndKey)
        AddFile(package, {{names_ ? "owner_type" : "k1", kind}, {names_ ? "owner_id" : "m2", key}});
      if (form == TieForm::kTableBetween)
        Insert(bid ? "t7" : "t8", {{To(table), key}, {To("berkas"), AddFile(package, {})}});
    }
    return key;
  }

  void AddVendor() {
    Commit();
    vendors_.push_back(AddOwner("rekanan", {{"nama", "CV Karya " + std::to_string(writer_)}}, ""));
  }

  void AddPackage() {
    Commit();
    const std::string key = Insert("paket", {{"nama", "Jalan desa " + std::to_string(writer_)},
                                             {"pagu", Number(2, 900) + "000000"}});
    for (int n = Between(1, 3); n > 0; --n) {
      const std::string vendor = vendors_[random_() % vendors_.size()];
      AddOwner("tawaran", {{To("paket"), key}, {To("rekanan"), vendor}}, key);
      if (apart_) Commit();
    }
  }

  void Publish(const std::string& name, const std::vector<Cells>& rows) {
    std::set<std::string> names;
    for (const Cells& row : rows) {
      for (const auto& cell : row) names.insert(cell.first);
    }
    std::vector<MadeColumn> columns;
    for (const std::string& column : names) {
      const auto value = [&rows, column](int n) {
        const Cells& row = rows[static_cast<size_t>(n - 1)];
        return row.contains(column) ? Value(row.at(column)) : std::nullopt;
      };
      const bool text = value(1).value_or("").find_first_not_of("0123456789") != std::string::npos;
      columns.insert(column == "id" ? columns.begin() : columns.end(),
                     {column, text ? ValueKind::kText : ValueKind::kNumber, value});
    }
    SurveyedTable& table = survey.Add(name, static_cast<int>(rows.size()), std::move(columns));
    table.columns[0].counts = true;
    for (const auto& [parent, column] : columns_) {
      if (keys_ && names.contains(column))
        table.references.push_back({{column}, {"s", parent}, {"id"}});
    }
  }

  std::mt19937 random_;
  const bool names_ = Between(0, 2) == 0, keys_ = Between(0, 3) == 0, sparse_ = Between(0, 3) == 0,
             writers_ = Between(0, 2) == 0, times_ = Between(0, 2) == 0,
             apart_ = Between(0, 3) == 0;
  int writer_ = 700;
  time_t second_ = 1'760'000'000;
  std::map<std::string, std::vector<Cells>> rows_;
  std::map<std::string, int> last_;
  std::map<std::string, std::string> columns_;
  std::vector<std::string> vendors_;
};

TEST(MisleadingColumns, NoFileGoesToAWrongPackage) {
  const char* const rounds = std::getenv("KEMBAR_ROUNDS");  // NOLINT(concurrency-mt-unsafe)
  const uint32_t seeds = rounds != nullptr ? static_cast<uint32_t>(std::stoul(rounds)) : 40;
  struct Counts {
    size_t right = 0, open = 0, wrong = 0;
  };
  std::map<std::string, Counts> counts;
  for (uint32_t seed = 0; seed < seeds; ++seed) {
    InventedApplication application(seed);
    const Result<Proposal> proposal = ProposeMapping(&application.survey, {});
    ASSERT_OK(proposal) << "seed " << seed << ": " << proposal.status().ToString();
    const mapping::Mapping mapping = *mapping::Mapping::Parse(proposal->text, "m");
    const auto packages = PreviewPackages(&application.survey, mapping);
    Counts found;
    for (const PreviewPackage& package : *packages) {
      for (const auto& [path, name] : package.files) {
        ++(package.package == "paket/" + application.owners.at(path) ? found.right : found.wrong);
      }
    }
    for (const auto& [path, owner] : application.owners) found.open += owner.empty() ? 0U : 1U;
    EXPECT_EQ(found.wrong, 0U) << "seed " << seed << "\n" << proposal->text;
    EXPECT_TRUE(DoubtMapping(&application.survey, mapping)->empty()) << "seed " << seed;
    for (const char* group :
         {"all", application.HasEvidence() ? kTieForms[seed % 5] : "no evidence"}) {
      counts[group].right += found.right;
      counts[group].open += found.open - found.right;
      counts[group].wrong += found.wrong;
    }
  }
  for (const auto& [group, of] : counts) {
    std::printf("%-18s right %zu, left open %zu, wrong %zu\n", group.c_str(), of.right, of.open,
                of.wrong);
  }
  // Proposing nothing would never be wrong.
  for (const char* form : kTieForms) EXPECT_GT(counts[form].right, 0U) << form;
}

}  // namespace
}  // namespace kembar::propose
