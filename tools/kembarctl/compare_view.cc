// SPDX-License-Identifier: Apache-2.0
// compare_view.cc — see compare_view.h.
#include "tools/kembarctl/compare_view.h"

#include "replicator/base/decimal.h"
#include "tools/kembarctl/cut.h"
#include "tools/kembarctl/format.h"
#include "tools/kembarctl/layout.h"

namespace kembar::ctl {
namespace {

using restore::PackageFinding;

// The most kinds of differences that a table shows for one package. JSON has all rows.
constexpr size_t kGroupsShown = 6;

Json RowJson(const restore::RowFinding& row) {
  static constexpr const char* kStates[] = {"differs", "missing", "extra"};  // as RowState
  return {{"table", row.table.Display()},
          {"key", row.key},
          {"state", kStates[static_cast<size_t>(row.state)]},
          {"columns", row.columns}};
}

Json FindingJson(const PackageFinding& package) {
  return {{"package", package.package},
          {"title", package.title},
          {"value", package.value},
          {"rows", ListOf(package.rows, RowJson)},
          {"rows_total", package.rows_total}};
}

Json TableJson(const restore::TableFinding& table) {
  return {{"name", table.name.Display()},
          {"rows", table.rows},
          {"identical", table.identical},
          {"differing", table.differing},
          {"missing", table.missing},
          {"extra", table.extra},
          {"absent", table.absent},
          {"columns_missing", table.columns_missing},
          {"columns_extra", table.columns_extra}};
}

// Groups the rows of a table that differ in the same way: "jadwal 3 rows: dtj_tglakhir".
std::string WhatOf(const Json& package) {
  if (package["rows"].is_number()) return Line("{rows} rows")(package);
  Json groups = Json::object();  // "TABLE\nHOW" to the rows' keys
  for (const Json& row : package["rows"]) {
    const std::string table = row["table"].get<std::string>();
    const std::string state = row["state"].get<std::string>();
    std::string how = state == "differs" ? "" : " " + state;
    for (const Json& column : row["columns"]) {
      how += (how.find(':') == how.npos ? ": " : ", ") + column.get<std::string>();
    }
    groups[table.substr(table.find('.') + 1) + "\n" + how].push_back(row["key"]);
  }
  std::string text;
  size_t shown = 0;
  for (const auto& [name, keys] : groups.items()) {
    if (!text.empty()) text += "; ";
    if (++shown > kGroupsShown) return text + "and more";
    const size_t end = name.find('\n');
    text += name.substr(0, end) + " " +
            (keys.size() == 1 ? keys[0].get<std::string>() : FormatCount(keys.size()) + " rows") +
            name.substr(end + 1);
  }
  return text;
}

}  // namespace

Json SplitMissing(const restore::CompareReport& report, const restore::Thresholds& thresholds,
                  const std::string& date) {
  const Json nothing = {{"count", 0}, {"value", "0"}};
  Json missing = {{"total", "0"},
                  {"tender_needed", nothing},
                  {"direct_procurement_possible", nothing},
                  {"unknown", nothing}};
  for (const PackageFinding& package : report.missing) {
    const auto add = [&package](Json* sum) {
      if (IsDecimal(package.value)) *sum = AddDecimals(sum->get<std::string>(), package.value);
    };
    static constexpr const char* kShares[] = {"unknown", "tender_needed",
                                              "direct_procurement_possible"};  // as Procurement
    const restore::Procurement kind = thresholds.Judge(package.value, package.category, date);
    const std::string share = kShares[static_cast<size_t>(kind)];
    add(&missing["total"]);
    add(&missing[share]["value"]);
    missing[share]["count"] = missing[share]["count"].get<uint64_t>() + 1;
  }
  return missing;
}

Layout NotInLog() {
  return If("tables_not_in_log",
            Line("not compared, because the log does not have them: {tables_not_in_log}"));
}

Json CompareJson(const restore::CompareReport& report, Json missing_value) {
  Json json;
  SetBoundary(report.boundary, &json);
  json["identical"] = report.identical;
  json["differing"] = ListOf(report.differing, FindingJson);
  json["missing"] = ListOf(report.missing, [](const PackageFinding& package) -> Json {
    return {{"package", package.package},   {"title", package.title},     {"value", package.value},
            {"category", package.category}, {"rows", package.rows_total}, {"whole", true}};
  });
  json["extra"] = ListOf(report.extra, FindingJson);
  uint64_t compared = 0, identical = 0, differing = 0, gone = 0, extra = 0;
  for (const restore::TableFinding& table : report.tables) {
    compared += table.rows;
    identical += table.identical;
    differing += table.differing;
    gone += table.missing;
    extra += table.extra;
  }
  json["tables"] = ListOf(report.tables, TableJson);
  json["tables_not_in_log"] =
      ListOf(report.tables_not_in_log, [](const TableName& name) { return name.Display(); });
  json["sequences_behind"] =
      ListOf(report.sequences_behind, [](const restore::LowSequence& sequence) -> Json {
        return {{"name", sequence.name.Display()},
                {"needed", sequence.needed},
                {"database", sequence.database}};
      });
  json["rows"] = {{"compared", compared},
                  {"identical", identical},
                  {"differing", differing},
                  {"missing", gone},
                  {"extra", extra}};
  json["missing_value"] = std::move(missing_value);
  return json;
}

std::string CompareText(const Json& json) {
  Json packages = Json::array();
  for (const char* state : {"missing", "differing", "extra"}) {
    for (const Json& package : json[state]) {
      packages.push_back({{"package", package["package"]},
                          {"state", state},
                          {"title", package["title"]},
                          {"value", package["value"]},
                          {"what", WhatOf(package)}});
    }
  }
  const Layout table = Rows(
      "PACKAGE {package} | STATE {state} | TITLE {title} | VALUE {value:rupiah} | "
      "WHAT {what}");
  const Layout rest = Stack({
      Each("tables",
           Stack(
               {If("absent", Line("table {name} is not in the database")),
                If("columns_missing", Line("table {name} lacks columns: {columns_missing}")),
                If("columns_extra",
                   Line("table {name} has columns that the log does not know: {columns_extra}"))})),
      NotInLog(),
      Each("sequences_behind",
           Line("sequence {name} is at {database}, and would give out numbers again "
                "up to {needed}")),
      Line(std::string("identical {identical}, differing {differing:size}, missing {missing:size}, "
                       "extra {extra:size} packages; {rows.compared} rows compared, as of ") +
           kBoundary),
      If("missing",
         Line("missing value {missing_value.total:rupiah}\n"
              "  tender needed                {missing_value.tender_needed.count} packages, "
              "{missing_value.tender_needed.value:rupiah}\n"
              "  direct procurement possible  {missing_value.direct_procurement_possible.count} "
              "packages, {missing_value.direct_procurement_possible.value:rupiah}\n"
              "  category or value unknown    {missing_value.unknown.count} packages, "
              "{missing_value.unknown.value:rupiah}")),
  });
  return table(packages) + rest(json);
}

}  // namespace kembar::ctl
