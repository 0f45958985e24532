// SPDX-License-Identifier: Apache-2.0
#include "tools/office/switching/late_data.h"

#include <set>
#include <utility>

#include "replicator/health/conditions/conditions.h"
#include "replicator/log/record.h"
#include "replicator/schema/items.h"
#include "replicator/text/file_names.h"
#include "tools/common/client/package_labels.h"
#include "tools/common/history/log_reader.h"

namespace kembar::office {
namespace {

// "Late" data is what SPSE has accepted on an old server, and what the state restored by a takeover
// lacks. A "find" lists it by package, for one database, folder or quarantine.
std::vector<Msg> LateLines(const TakeoverHistory& history, const PackageLabels& labels,
                           const std::string& only, const Msg& heading) {
  std::vector<Msg> lines;
  for (const auto& [package, late] : history.Late()) {
    if (!only.empty() && package != only) continue;
    Msg text = (package == kNoPackage ? Msg("Outside the packages") : Msg::Plain(package)) + ": " +
               RowsAndFilesMsg(late.rows, late.files);
    for (const std::string& name : late.names) text += "\n  " + Msg::Plain(ShownPath(name));
    if (late.names.size() < late.rows + late.files) text += "\n  " + Msg::Plain("…");
    for (const std::string& where : late.where) text += "\n  " + Msg("kept in: {}", {where});
    lines.push_back(TenderListItem(LabelIn(labels, package), text));
  }
  if (!lines.empty()) lines.insert(lines.begin(), heading + "\n");
  return lines;
}

}  // namespace

Result<TakeoverHistory> ReadTakeoverHistory(const client::LogHandle& handle, ReadRules rules) {
  ASSIGN_OR_RETURN(const auto log, history::OpenLog(handle, std::move(rules)));
  TakeoverHistory history;
  const history::ListQuery query{
      .package = kNoPackage, .item_prefix = kTakeoverItems, .in_log_order = true};
  RETURN_IF_ERROR(log->List(query, [&history](const history::Version& one) {
    history.Take(one.item, one.payload, one.time_us, one.source);
    return Status::Ok();
  }));
  return history;
}

Status RecordLateFind(const client::LogHandle& handle, const LateFind& find,
                      TakeoverHistory* history) {
  if (std::exchange(history->finds[find.Item()], find) == find) return {};
  return handle.Put(kNoPackage, find.Item(), find.Encode()).status();
}

std::vector<LateFind> FindsOfQuarantines(const std::vector<QuarantinedRecords>& quarantines,
                                         const NewestItems& items) {
  std::vector<LateFind> finds;
  for (const QuarantinedRecords& quarantine : quarantines) {
    LateFind find{quarantine.entry.first_index() - 1, kQuarantineFind, quarantine.node,
                  "kembarctl quarantine export --of " + quarantine.node + " --id " +
                      std::to_string(quarantine.entry.id())};
    for (const v1::Record& record : quarantine.records) {
      const std::string& item = record.item();
      const NewestInQuarantine& newest = items.at({record.package(), item});
      // Several quarantines may have the item. Only its newest record counts, so it is listed once.
      if (newest.record == &record && newest.standing == QuarantineStanding::kMissing)
        find.Add(record.package(), item.starts_with(kDocumentPrefix),
                 item.substr(item.find('/') + 1));
    }
    if (!find.packages.empty()) finds.push_back(std::move(find));
  }
  return finds;
}

void RecordQuarantines(const client::LogHandle& handle, const std::string& site) {
  const Status recorded = [&]() -> Status {
    ASSIGN_OR_RETURN(const std::vector<QuarantinedRecords> quarantines,
                     ReadQuarantines(handle, {site, 0, "", ""}));
    if (quarantines.empty()) return {};
    ASSIGN_OR_RETURN(const auto node, handle.Reader());
    ASSIGN_OR_RETURN(const NewestItems items, JudgeQuarantine(handle, quarantines, node.get()));
    ASSIGN_OR_RETURN(TakeoverHistory history, ReadTakeoverHistory(handle));
    for (const LateFind& find : FindsOfQuarantines(quarantines, items))
      RETURN_IF_ERROR(RecordLateFind(handle, find, &history));
    return {};
  }();
  if (!recorded.ok())
    handle.audience()->Warn(recorded.Prepend(Msg("the list of late data is not in the log")));
}

Msg LateText(const client::LogHandle& handle, const TakeoverHistory& history,
             const std::string& only) {
  std::vector<std::string> packages;
  for (const auto& [package, late] : history.Late()) packages.push_back(package);
  return LateText(history, client::LabelsOrKeys(handle, packages), only);
}

Msg LateText(const TakeoverHistory& history, const PackageLabels& labels, const std::string& only) {
  std::vector<Msg> lines =
      LateLines(history.Part(/*of_clones=*/false), labels, only,
                Msg("This data came too late for a takeover. Kembar has not entered it into SPSE. "
                    "The committee decides about it."));
  lines.append_range(LateLines(history.Part(/*of_clones=*/true), labels, only, CloneDataMsg()));
  for (const Msg& sentence : history.Unexamined()) lines.push_back(sentence + "\n");
  return lines.empty() ? Msg() : Msg::Join(lines, "");
}

Msg LateAboveText(const TakeoverHistory& history) {
  uint64_t rows = 0, files = 0;
  for (const auto& [package, late] : history.Part(/*of_clones=*/false).Late()) {
    rows += late.rows;
    files += late.files;
  }
  if (rows + files == 0) return {};
  const MsgPattern sum = history.UnfinishedSites().empty()
                             ? MsgPattern("In all, {} came too late. The list is above.")
                             : MsgPattern("At least {} came too late. The list is above.");
  return Msg(sum, {RowsAndFilesMsg(rows, files)}) + "\n";
}

// A replaced agent that still raises its alarm shows that its server runs. The alarm's first value
// is that host.
Msg UnfinishedListText(const client::LogHandle& handle, const TakeoverHistory& history) {
  std::set<std::string> hosts;
  for (const client::NodeView& node : handle.cluster()->nodes()) {
    for (const v1::Alarm& alarm : node.status.alarms()) {
      if (alarm.id() == InfoOf(Condition::kWriterReplaced).id && alarm.log() == handle.log() &&
          alarm.values_size() > 0)
        hosts.insert(alarm.values(0));
    }
  }
  if (hosts.empty() && history.UnfinishedSites().empty()) return {};
  Msg text;
  for (const std::string& host : hosts) {
    text += Msg("This list is unfinished: the old agent on {} still runs, so SPSE may still take "
                "bids there.",
                {host}) +
            "\n";
  }
  return text +
         Msg("Before the committees get it, stop SPSE on the old server, and type there: {}",
             {"kembarctl source leave"}) +
         "\n" + Msg("If SPSE must go on there instead, see: {}", {"kembarctl status"}) + "\n";
}

}  // namespace kembar::office
