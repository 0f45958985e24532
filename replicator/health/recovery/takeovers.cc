// SPDX-License-Identifier: Apache-2.0
#include "replicator/health/recovery/takeovers.h"

#include <algorithm>
#include <utility>

#include "replicator/base/json.h"
#include "replicator/log/record.h"
#include "replicator/schema/authors.h"
#include "replicator/text/texts.h"

namespace kembar {
namespace {

using HistoryJson = nlohmann::json;

constexpr size_t kLateNamesMax = 20, kLatePackagesWithNames = 200;
constexpr size_t kRecordedMissingNamesMax = 4'000;

RecordedLoss RecordedLossIn(const HistoryJson& json) {
  const auto count = [&json](const char* key) {
    return json.at(key).is_number_unsigned() ? std::optional(json.at(key).get<uint64_t>())
                                             : std::nullopt;
  };
  return {json.value("kind", ""),
          json.value("what", ""),
          count("rows"),
          count("files"),
          json.at("packages").get<std::set<std::string>>(),
          json.value("accepted_by", "")};
}

uint64_t CountInHistoryJson(const HistoryJson& json, const char* key) {
  return json.at(key).get_ref<const HistoryJson::number_unsigned_t&>();
}

TakeoverRecord TakeoverRecordIn(const HistoryJson& json) {
  TakeoverRecord record{CountInHistoryJson(json, "stopped_at"), json.value("site", ""),
                        json.value("from", ""), CountInHistoryJson(json, "as_of")};
  const Result<int64_t> until_us = ParseTime(json.value("until", ""));
  if (json.contains("until")) record.until_us = until_us.ok() ? *until_us : 0;
  if (json.contains("good_files")) record.good_files = CountInHistoryJson(json, "good_files");
  record.target_us = json.value("target_us", int64_t{0});
  record.all_rows = json.value("all_rows", false);
  if (json.contains("recovery")) record.recovery = RecoveryFromJson(json.at("recovery"));
  for (const HistoryJson& loss : json.at("losses")) record.losses.push_back(RecordedLossIn(loss));
  return record;
}

LateFind LateFindIn(const HistoryJson& json) {
  LateFind find{CountInHistoryJson(json, "parted_at"),
                json.value("source", ""),
                json.value("site", ""),
                json.value("where", ""),
                json.value("given_up", false),
                json.value("unexamined", "")};
  find.of_clone = json.value("of_clone", false);
  for (const HistoryJson& one : json.at("packages")) {
    find.packages[one.value("package", "")] = {CountInHistoryJson(one, "rows"),
                                               CountInHistoryJson(one, "files"),
                                               one.at("names").get<std::vector<std::string>>()};
  }
  return find;
}

// What the old server's database and folder have shown of a package. Finds with an earlier
// `parted_at` than the quarantine are older, and do not count. For kNoPackage all packages count,
// because these finds know the packages of rows and files that the quarantine has outside them.
LatePackage ShownBySources(const TakeoverHistory& history, const LateFind& quarantine,
                           const std::string& package) {
  LatePackage shown;
  for (const auto& [item, find] : history.finds) {
    if (find.source == kQuarantineFind || find.of_clone || find.parted_at < quarantine.parted_at)
      continue;
    const auto [first, end] = package == kNoPackage
                                  ? std::pair(find.packages.begin(), find.packages.end())
                                  : find.packages.equal_range(package);
    for (auto one = first; one != end; ++one) {
      shown.rows += one->second.rows;
      shown.files += one->second.files;
    }
  }
  return shown;
}

}  // namespace

std::string TakeoverRecord::Item() const {
  return kTakeoverItems + std::to_string(stopped_at) + "/record";
}

std::string TakeoverRecord::Encode() const {
  const auto count = [](const auto& known) { return known ? HistoryJson(*known) : HistoryJson(); };
  HistoryJson json = {{"stopped_at", stopped_at},
                      {"site", site},
                      {"from", from},
                      {"as_of", as_of},
                      {"losses", HistoryJson::array()}};
  if (until_us) json["until"] = *until_us == 0 ? "" : JsonTime(*until_us);
  if (good_files != 0) json["good_files"] = good_files;
  if (target_us != 0) json["target_us"] = target_us;
  if (all_rows) json["all_rows"] = true;
  if (std::optional<RecoveryAccount> account = recovery) {
    account->LimitNames(kRecordedMissingNamesMax);
    json["recovery"] = HistoryJson(RecoveryJson(*account));
  }
  for (const RecordedLoss& loss : losses) {
    json["losses"].push_back({{"kind", loss.kind},
                              {"what", loss.what},
                              {"rows", count(loss.rows)},
                              {"files", count(loss.files)},
                              {"packages", loss.packages},
                              {"accepted_by", loss.accepted_by}});
  }
  return JsonLine(json);
}

void LateFind::Add(const std::string& package, bool is_file, const std::string& name) {
  LatePackage& late = packages[package];
  ++(is_file ? late.files : late.rows);
  if (late.names.size() < kLateNamesMax && packages.size() <= kLatePackagesWithNames)
    late.names.push_back(name);
}

uint64_t LateFind::Amount() const {
  uint64_t amount = 0;
  for (const auto& [package, late] : packages) amount += late.rows + late.files;
  return amount;
}

std::string LateFind::Item() const {
  return kTakeoverItems + std::to_string(parted_at) + "/" + source + "/late";
}

std::string LateFind::Encode() const {
  HistoryJson json = {{"parted_at", parted_at},
                      {"source", source},
                      {"site", site},
                      {"where", where},
                      {"given_up", given_up},
                      {"unexamined", unexamined},
                      {"packages", HistoryJson::array()}};
  if (of_clone) json["of_clone"] = true;
  for (const auto& [package, late] : packages) {
    json["packages"].push_back(
        {{"package", package}, {"rows", late.rows}, {"files", late.files}, {"names", late.names}});
  }
  return JsonLine(json);
}

void TakeoverHistory::Take(std::string_view item, std::string_view payload, int64_t time_us,
                           std::string_view source) {
  if ((AuthorOf(source) & (kByPerson | kByImportedPerson)) == 0) return;
  try {
    if (item.ends_with("/late")) finds[std::string(item)] = LateFindIn(ParseJson(payload));
    if (!item.ends_with("/record")) return;
    TakeoverRecord record = TakeoverRecordIn(ParseJson(payload));
    record.by = AuthorName(source);
    record.time_us = time_us;
    const uint64_t key = record.stopped_at;
    takeovers[key] = std::move(record);
  } catch (const HistoryJson::exception&) {
    // An unreadable record may have told of late data, so it is shown as unexamined.
    finds[std::string(item)] = {.where = std::string(item),
                                .unexamined = Msg("its record cannot be read").English()};
  }
}

std::map<std::string, LateEntry> TakeoverHistory::Late() const {
  std::map<std::string, LateEntry> list;
  for (const bool of_quarantine : {false, true}) {
    for (const auto& [item, find] : finds) {
      if ((find.source == kQuarantineFind) != of_quarantine) continue;
      for (const auto& [package, late] : find.packages) {
        const LatePackage shown =
            of_quarantine ? ShownBySources(*this, find, package) : LatePackage();
        const uint64_t rows = shown.rows > 0 ? 0 : late.rows;
        const uint64_t files = shown.files > 0 ? 0 : late.files;
        if (rows + files == 0) continue;
        LateEntry& entry = list[package];
        entry.rows += rows;
        entry.files += files;
        for (const std::string& name : late.names) {
          if (std::ranges::count(entry.names, name) == 0) entry.names.push_back(name);
        }
        entry.where.insert(find.where);
      }
    }
  }
  return list;
}

TakeoverHistory TakeoverHistory::Part(bool of_clones) const {
  TakeoverHistory part = *this;
  std::erase_if(part.finds, [=](const auto& one) { return one.second.of_clone != of_clones; });
  return part;
}

Msg CloneDataMsg() {
  return Msg(
      "This data is from a copy of SPSE's server, and is not in SPSE. If that copy was only "
      "for training or tests, ignore it. Otherwise the committee decides about it.");
}

std::vector<Msg> TakeoverHistory::Unexamined() const {
  std::vector<Msg> sentences;
  for (const auto& [item, find] : finds) {
    if (find.unexamined.empty()) continue;
    sentences.push_back(Msg("{} was not examined for late data: {}.",
                            {find.where, Msg::Finished(find.unexamined)}));
  }
  for (const std::string& site : UnfinishedSites()) {
    sentences.push_back(
        Msg("This list is unfinished: the old server in {} was not examined yet, and may have more "
            "late bids.",
            {SiteName(site)}));
  }
  return sentences;
}

std::set<std::string> TakeoverHistory::UnfinishedSites() const {
  std::set<std::string> sites;
  for (const auto& [item, quarantined] : finds) {
    if (quarantined.source != kQuarantineFind) continue;
    // Replays the takeovers since the quarantine: SPSE has left its site, and has not come back.
    bool has_left = false;
    for (const auto& [stopped_at, takeover] : takeovers) {
      if (stopped_at < quarantined.parted_at) continue;
      has_left =
          takeover.site != quarantined.site && (has_left || takeover.from == quarantined.site);
    }
    const auto is_examined = [&quarantined](const auto& one) {
      return one.second.source != kQuarantineFind && !one.second.of_clone &&
             one.second.parted_at >= quarantined.parted_at;
    };
    if (has_left && std::ranges::none_of(finds, is_examined)) sites.insert(quarantined.site);
  }
  return sites;
}

bool MayFollowBreakIn(const TakeoverRecord& takeover, const std::vector<Incident>& incidents) {
  return takeover.as_of < takeover.stopped_at || takeover.good_files != 0 ||
         std::ranges::any_of(incidents, [&takeover](const Incident& one) {
           return SpoilsNewest(one) && one.last_good_index < takeover.stopped_at &&
                  (!one.end || one.end->index > takeover.stopped_at);
         });
}

Msg RowsAndFilesMsg(std::optional<uint64_t> rows, std::optional<uint64_t> files) {
  if (rows == 0U && files == 0U) return {};
  const Msg of_rows =
      rows ? Msg("{} {row|rows}", {CountMsg(*rows)}) : Msg("an unknown number of rows");
  const Msg of_files =
      files ? Msg("{} {file|files}", {CountMsg(*files)}) : Msg("an unknown number of files");
  return rows == 0U ? of_files : files == 0U ? of_rows : Msg("{} and {}", {of_rows, of_files});
}

}  // namespace kembar
