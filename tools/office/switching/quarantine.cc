// SPDX-License-Identifier: Apache-2.0
#include "tools/office/switching/quarantine.h"

#include <algorithm>
#include <tuple>

#include "replicator/base/digest.h"
#include "replicator/log/record.h"
#include "replicator/schema/authors.h"
#include "replicator/schema/items.h"
#include "replicator/schema/writer.h"
#include "tools/common/client/ignored.h"
#include "tools/common/history/log_reader.h"

namespace kembar::office {
namespace {

Status ReadNode(const client::LogHandle& handle, client::NodeStubs* stubs, const std::string& name,
                const QuarantineOptions& options, std::vector<QuarantinedRecords>* quarantines) {
  const std::string& log = handle.log();
  ASSIGN_OR_RETURN(const v1::ListQuarantineResponse entries,
                   client::Call(stubs->admin.get(), &v1::Admin::Stub::ListQuarantine,
                                client::RequestFor<v1::ListQuarantineRequest>(log),
                                handle.timeout(), Msg("quarantine of {}", {name})));
  for (const v1::QuarantineEntry& entry : entries.entries()) {
    if (options.id != 0 && options.id != entry.id()) continue;
    QuarantinedRecords& quarantine =
        quarantines->emplace_back(QuarantinedRecords{.node = name, .entry = entry});
    auto request = client::RequestFor<v1::ReadQuarantineRequest>(log);
    request.set_id(entry.id());
    const auto take = [&](const auto& part) {
      for (const v1::Record& record : part.records()) {
        const bool chosen = options.package.empty() || record.package() == options.package;
        if (chosen) AddRecord(record, &quarantine);
      }
      return true;
    };
    RETURN_IF_ERROR(
        client::ReadStream(stubs->admin, &v1::Admin::Stub::ReadQuarantine, request, take)
            .Prepend(Msg("quarantine {} of {}", {entry.id(), name})));
  }
  return Status::Ok();
}

Result<SourceInLog> AskAboutSource(const client::LogHandle& handle, client::NodeStubs* node,
                                   const std::string& source, uint64_t diverged_at) {
  auto request = client::RequestFor<v1::SourcePositionRequest>(handle.log());
  request.set_source(source);
  ASSIGN_OR_RETURN(const v1::SourcePositionResponse last,
                   client::Call(node->log.get(), &v1::Log::Stub::SourcePosition, request,
                                handle.timeout(), Msg("position of {}", {source})));
  SourceInLog found{.last = last.index()};
  const std::string item = WriterItemName(source, WriterItem::kMove);
  const auto take = [&](const LoggedVersion& version) {
    if (version.item == item && !version.deleted && version.index >= diverged_at)
      found.moved = version.index;
    return true;
  };
  history::LogReader log(handle.cluster()->Stubs(node->address), handle.log());
  RETURN_IF_ERROR(log.Versions({kNoPackage, item, kNewestRecord, /*older=*/true}, take));
  return found;
}

// Computes SourceInLog::had_content. Versions come newest first, and the search ends at the latest
// with the first one from before the histories separated.
Result<bool> LogHadContent(LogHistory* log, const NewestInQuarantine& newest, uint64_t moved) {
  const v1::Record& record = *newest.record;
  const HistoryQuery query{record.package(), record.item(), kNewestRecord, /*older=*/true};
  const Digest content = Sha256({record.payload()});
  bool had = false;
  RETURN_IF_ERROR(log->Versions(query, [&](const LoggedVersion& version) {
    if (version.item != record.item()) return false;
    had = (version.deleted == (record.kind() == v1::RECORD_KIND_DELETE) &&
           version.sha256 == content) ||
          (version.index >= newest.diverged_at && version.index < moved);
    return !had && version.index >= newest.diverged_at;
  }));
  return had;
}

}  // namespace

void AddRecord(const v1::Record& record, QuarantinedRecords* quarantine) {
  if (record.kind() == v1::RECORD_KIND_PUT || record.kind() == v1::RECORD_KIND_DELETE) {
    quarantine->records.push_back(record);
  } else {
    ++quarantine->control_records;
  }
}

Result<std::vector<QuarantinedRecords>> ReadQuarantines(const client::LogHandle& handle,
                                                        const QuarantineOptions& options) {
  RETURN_IF_ERROR(handle.Open());
  client::Cluster* const cluster = handle.cluster();
  if (!options.node.empty()) RETURN_IF_ERROR(handle.Site(options.node).status());
  const std::string only = cluster->NameOf(options.node);
  std::vector<QuarantinedRecords> quarantines;
  for (const client::NodeView& view : cluster->nodes()) {
    if (!only.empty() && view.name != only) continue;
    if (!view.reachable) {
      handle.audience()->Note(
          Msg("note: site {} is not responding; its quarantine is not shown", {view.label()}));
    }
    if (view.Log(handle.log()) == nullptr) continue;
    const Status read =
        ReadNode(handle, cluster->Stubs(view.address).get(), view.name, options, &quarantines);
    if (read.ok()) continue;
    if (read.code() != Code::kDenied || !options.node.empty()) return read;
    handle.audience()->Note(Msg("note: not allowed there, and not shown: {}", {read.what()}));
  }
  return quarantines;
}

std::map<ItemKey, NewestInQuarantine> NewestOfItems(
    const std::vector<QuarantinedRecords>& quarantines) {
  std::map<ItemKey, NewestInQuarantine> items;
  for (const QuarantinedRecords& quarantine : quarantines) {
    for (const v1::Record& record : quarantine.records) {
      NewestInQuarantine& newest = items[{record.package(), record.item()}];
      // The record with the higher epoch is newer, even if its index is lower.
      const auto written = [](const v1::Record& r) {
        return std::tuple(client::IsCountedItem(r), r.epoch(), r.index());
      };
      if (newest.record == nullptr || written(*newest.record) < written(record)) {
        newest = {&record, quarantine.entry.first_index()};
      }
    }
  }
  return items;
}

QuarantineStanding StandingOf(const NewestInQuarantine& newest, const v1::ItemVersion* latest,
                              const SourceInLog& log) {
  const v1::Record& record = *newest.record;
  const bool same = latest != nullptr && latest->kind() == record.kind() &&
                    latest->payload_sha256() == AsBytes(Sha256({record.payload()}));
  // `written`: the log has got a version of this item since the histories separated.
  const bool written = latest != nullptr && latest->index() >= newest.diverged_at;
  if (written && same) return QuarantineStanding::kPresent;
  // After a move, the newer version comes from an application that never saw the record.
  if (written && (log.moved == 0 || log.had_content)) return QuarantineStanding::kSuperseded;
  const std::string& source = record.source();
  // What an agent has said of its own state was true only then.
  const auto is = [&record](const char* prefix) { return record.item().starts_with(prefix); };
  if (AuthorOf(source) == kByAgent &&
      (is(kTroublePrefix) || is(kProgressPrefix) || is(kStandbyPrefix) || is(kWriterPrefix)))
    return QuarantineStanding::kSuperseded;
  const bool capture =
      source.starts_with(kDatabaseSources) || source.starts_with(kDocumentsSources);
  if (!written && (!capture || log.last < newest.diverged_at)) return QuarantineStanding::kAbsent;
  // The source has gone on without this record, so it is not appended again. It is kMissing only if
  // it is a put of the application's own data (not of Kembar's canary or marker files) that differs
  // from the log's version.
  const ItemName name = ParseItem(record.item());
  const bool of_office = name.kind == ItemKind::kRow
                             ? name.table.schema != "kembar"
                             : record.item().starts_with(kDocumentPrefix) &&
                                   !record.item().starts_with("document/.kembar-");
  const bool missing = of_office && !same && record.kind() == v1::RECORD_KIND_PUT;
  return missing ? QuarantineStanding::kMissing : QuarantineStanding::kSuperseded;
}

Result<NewestItems> JudgeQuarantine(const client::LogHandle& handle,
                                    const std::vector<QuarantinedRecords>& quarantines,
                                    client::NodeStubs* node) {
  NewestItems items = NewestOfItems(quarantines);
  std::map<std::pair<std::string, uint64_t>, SourceInLog> sources;
  for (auto& [name, newest] : items) {
    auto request = client::RequestFor<v1::GetItemRequest>(handle.log());
    request.set_package(name.first);
    request.set_item(name.second);
    auto latest = client::Call(node->tender.get(), &v1::Tender::Stub::GetItem, request,
                               handle.timeout(), Msg("read item {}", {name.second}));
    if (latest.status().code() != Code::kNotFound) RETURN_IF_ERROR(latest.status());
    const std::pair source(newest.record->source(), newest.diverged_at);
    if (!sources.contains(source)) {
      ASSIGN_OR_RETURN(sources[source], AskAboutSource(handle, node, source.first, source.second));
    }
    SourceInLog log = sources[source];
    if (log.moved != 0) {
      history::LogReader reader(handle.cluster()->Stubs(node->address), handle.log());
      ASSIGN_OR_RETURN(log.had_content, LogHadContent(&reader, newest, log.moved));
    }
    newest.standing = StandingOf(newest, latest.ok() ? &latest->item() : nullptr, log);
  }
  return items;
}

QuarantineStanding StandingOfRecord(const v1::Record& record, const NewestItems& items) {
  const NewestInQuarantine& newest = items.at({record.package(), record.item()});
  const bool equal =
      record.kind() == newest.record->kind() && record.payload() == newest.record->payload();
  return equal ? newest.standing : QuarantineStanding::kSuperseded;
}

QuarantineSummary SummaryOfQuarantine(const QuarantinedRecords& quarantine,
                                      const NewestItems& items) {
  QuarantineSummary summary{quarantine.node, quarantine.entry, quarantine.records.size()};
  for (const v1::Record& record : quarantine.records) {
    const QuarantineStanding standing = StandingOfRecord(record, items);
    if (standing == QuarantineStanding::kPresent) ++summary.present;
    if (standing == QuarantineStanding::kSuperseded) ++summary.superseded;
    if (standing == QuarantineStanding::kMissing) ++summary.missing;
    summary.packages.insert(record.package());
  }
  return summary;
}

common::Json RecordsInQuarantine(const std::vector<QuarantinedRecords>& quarantines) {
  common::Json list = common::Json::array();
  for (const auto& [node, entry, records, control_records] : quarantines) {
    for (const v1::Record& record : records) {
      list.emplace_back(common::RecordJson(record))
          .update({{"node", node},
                   {"quarantine", entry.id()},
                   {"origin", entry.origin()},
                   {"acknowledged", record.index() <= entry.acknowledged_to()}});
    }
  }
  return list;
}

std::string QuarantineLines(const std::vector<QuarantinedRecords>& quarantines) {
  std::string lines;
  for (const common::Json& record : RecordsInQuarantine(quarantines))
    lines += common::Dump(record) + "\n";
  return lines;
}

Result<ResubmitResult> Resubmit(const client::LogHandle& handle, const QuarantineOptions& options) {
  ASSIGN_OR_RETURN(const std::vector<QuarantinedRecords> quarantines,
                   ReadQuarantines(handle, options));
  ASSIGN_OR_RETURN(const std::shared_ptr<client::NodeStubs> primary, handle.Primary());
  ASSIGN_OR_RETURN(const NewestItems items, JudgeQuarantine(handle, quarantines, primary.get()));
  uint64_t control = 0, present = 0, superseded = 0;
  std::vector<const v1::Record*> absent;
  std::vector<v1::Record> missing;
  for (const QuarantinedRecords& quarantine : quarantines) {
    control += quarantine.control_records;
    for (const v1::Record& record : quarantine.records) {
      const QuarantineStanding standing = StandingOfRecord(record, items);
      if (standing == QuarantineStanding::kSuperseded) {
        ++superseded;
      } else if (standing == QuarantineStanding::kMissing) {
        missing.push_back(record);
      } else if (standing == QuarantineStanding::kAbsent &&
                 items.at({record.package(), record.item()}).record == &record) {
        absent.push_back(&record);
      } else {
        ++present;  // in the log, or a copy from another node's quarantine
      }
    }
  }
  // Append in the original order. An interrupted run is safe to repeat, because what it has
  // appended is then judged kPresent.
  std::ranges::sort(absent, {}, [](const v1::Record* record) {
    return std::pair(record->epoch(), record->index());
  });
  ResubmitResult done{.present = present,
                      .superseded = superseded,
                      .control = control,
                      .missing = std::move(missing)};
  const std::string self = client::OwnSource();
  for (const v1::Record* record : absent) {
    if (!MayRepeat(record->source(), self, record->package(), record->item())) {
      done.left_out.push_back(*record);
      continue;
    }
    ++done.appended;
    RETURN_IF_ERROR(handle.Append(client::MakeDraft(*record))
                        .status()
                        .Prepend(Msg("resubmit record {}", {record->index()}))
                        .WithHint(Msg("run it again: nothing is appended twice")));
  }
  return done;
}

}  // namespace kembar::office
