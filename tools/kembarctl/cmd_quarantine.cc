// SPDX-License-Identifier: Apache-2.0
// cmd_quarantine.cc — `quarantine list|show|export|resubmit`: records that a failover left behind.
#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <set>

#include "node/service/fd.h"
#include "node/service/files.h"
#include "replicator/base/digest.h"
#include "replicator/schema/items.h"
#include "tools/documents/tree.h"
#include "tools/kembarctl/commands.h"

namespace kembar::ctl {
namespace {

Status ReadNode(Context* context, client::NodeStubs* stubs, const std::string& name,
                const QuarantineOptions& options, std::vector<SetAside>* asides) {
  const std::string& log = context->log();
  ASSIGN_OR_RETURN(const v1::ListQuarantineResponse entries,
                   Call(stubs->admin.get(), &v1::Admin::Stub::ListQuarantine,
                        client::RequestFor<v1::ListQuarantineRequest>(log), context->timeout(),
                        "quarantine of " + name));
  for (const v1::QuarantineEntry& entry : entries.entries()) {
    if (options.id != 0 && options.id != entry.id()) continue;
    SetAside& aside = asides->emplace_back(SetAside{.node = name, .entry = entry});
    auto request = client::RequestFor<v1::ReadQuarantineRequest>(log);
    request.set_id(entry.id());
    const auto take = [&](const auto& part) {
      for (const v1::Record& record : part.records()) {
        const bool chosen = options.package.empty() || record.package() == options.package;
        if (chosen) AddRecord(record, &aside);
      }
      return true;
    };
    RETURN_IF_ERROR(
        client::ReadStream(stubs->admin, &v1::Admin::Stub::ReadQuarantine, request, take)
            .Prepend("quarantine " + std::to_string(entry.id()) + " of " + name));
  }
  return Status::Ok();
}

using NewestItems = std::map<ItemKey, Newest>;

// The newest record of each item in quarantine, with its standing in the log as `node` holds it.
Result<NewestItems> Judge(Context* context, const std::vector<SetAside>& asides,
                          client::NodeStubs* node) {
  NewestItems items = NewestOfItems(asides);
  std::map<std::string, uint64_t> sources;  // source -> index of its last record
  for (auto& [name, newest] : items) {
    auto request = client::RequestFor<v1::GetItemRequest>(context->log());
    request.set_package(name.first);
    request.set_item(name.second);
    const auto latest = Call(node->tender.get(), &v1::Tender::Stub::GetItem, request,
                             context->timeout(), "read item " + name.second);
    if (latest.status().code() != Code::kNotFound) RETURN_IF_ERROR(latest.status());
    const std::string& source = newest.record->source();
    if (!sources.contains(source)) {
      auto of_source = client::RequestFor<v1::SourcePositionRequest>(context->log());
      of_source.set_source(source);
      ASSIGN_OR_RETURN(const v1::SourcePositionResponse last,
                       Call(node->log.get(), &v1::Log::Stub::SourcePosition, of_source,
                            context->timeout(), "position of " + source));
      sources[source] = last.index();
    }
    newest.standing = StandingOf(newest, latest.ok() ? &latest->item() : nullptr, sources[source]);
  }
  return items;
}

// A record that equals its item's newest record has the same standing. Any other is superseded.
Standing StandingOfRecord(const v1::Record& record, const NewestItems& items) {
  const Newest& newest = items.at({record.package(), record.item()});
  const bool equal =
      record.kind() == newest.record->kind() && record.payload() == newest.record->payload();
  return equal ? newest.standing : Standing::kSuperseded;
}

Result<Answer> RunQuarantineList(Context* context, const QuarantineOptions& options) {
  ASSIGN_OR_RETURN(const std::vector<SetAside> asides, ReadAsides(context, options));
  // If there is no primary, compare with the node that has the longest log.
  ASSIGN_OR_RETURN(const std::shared_ptr<client::NodeStubs> node, context->Reader());
  ASSIGN_OR_RETURN(const NewestItems items, Judge(context, asides, node.get()));
  Json list = Json::array();
  for (const SetAside& aside : asides) {
    std::map<Standing, uint64_t> records;
    std::set<std::string> packages;
    for (const v1::Record& record : aside.records) {
      ++records[StandingOfRecord(record, items)];
      packages.insert(record.package());
    }
    list.push_back({{"node", aside.node},
                    {"id", aside.entry.id()},
                    {"origin", aside.entry.origin()},
                    {"time", JsonTime(aside.entry.time_us())},
                    {"first_index", aside.entry.first_index()},
                    {"last_index", aside.entry.last_index()},
                    {"acknowledged_to", aside.entry.acknowledged_to()},
                    {"records", aside.records.size()},
                    {"resubmitted", records[Standing::kPresent]},
                    {"superseded", records[Standing::kSuperseded]},
                    {"packages", packages}});
  }
  return Answer{
      std::move(list),
      Stack({Rows("NODE {node} | ID {id} | SINCE {time:time} | RECORDS {records} | "
                  "RESUBMITTED {resubmitted} | SUPERSEDED {superseded} | PACKAGES {packages}"),
             Line("{:size} in quarantine")})};
}

Json RecordsInQuarantine(const std::vector<SetAside>& asides) {
  Json list = Json::array();
  for (const auto& [node, entry, records, control_records] : asides) {
    for (const v1::Record& record : records) {
      list.emplace_back(RecordJson(record))
          .update({{"node", node},
                   {"quarantine", entry.id()},
                   {"origin", entry.origin()},
                   {"acknowledged", record.index() <= entry.acknowledged_to()}});
    }
  }
  return list;
}

Result<Answer> RunQuarantineShow(Context* context, const QuarantineOptions& options) {
  ASSIGN_OR_RETURN(const std::vector<SetAside> asides, ReadAsides(context, options));
  return Answer{RecordsInQuarantine(asides),
                Rows("NODE {node} | ID {quarantine} | RECORD {index} | TIME {time:time} | "
                     "KIND {kind} | PACKAGE {package} | ITEM {item}")};
}

Result<Answer> RunQuarantineExport(Context* context, const QuarantineOptions& options) {
  ASSIGN_OR_RETURN(const std::vector<SetAside> asides, ReadAsides(context, options));
  const std::string lines = QuarantineLines(asides);
  if (options.file.empty()) {
    Print(lines);
    return Answer{};
  }
  const Status written = WriteFile(options.file, lines, {.mode = 0600, .must_be_new = true});
  RETURN_IF_ERROR(written.code() == Code::kExists ? written.WithHint("--file needs a new file")
                                                  : written);
  Note("{} records exported", {std::to_string(std::ranges::count(lines, '\n'))});
  return Answer{};
}

Result<Answer> RunResubmit(Context* context, const QuarantineOptions& options) {
  ASSIGN_OR_RETURN(const std::vector<SetAside> asides, ReadAsides(context, options));
  ASSIGN_OR_RETURN(const std::shared_ptr<client::NodeStubs> primary, context->Primary());
  ASSIGN_OR_RETURN(const NewestItems items, Judge(context, asides, primary.get()));
  uint64_t control = 0, present = 0, superseded = 0;
  std::vector<const v1::Record*> absent;
  for (const SetAside& aside : asides) {
    control += aside.control_records;
    for (const v1::Record& record : aside.records) {
      const Standing standing = StandingOfRecord(record, items);
      if (standing == Standing::kSuperseded) {
        ++superseded;
      } else if (standing == Standing::kAbsent &&
                 items.at({record.package(), record.item()}).record == &record) {
        absent.push_back(&record);
      } else {
        ++present;  // in the log, or a copy from another node's quarantine
      }
    }
  }
  std::ranges::sort(absent, {}, [](const v1::Record* record) {
    return std::pair(record->epoch(), record->index());
  });
  for (const v1::Record* record : absent) {
    RETURN_IF_ERROR(context->Append(client::MakeDraft(*record))
                        .status()
                        .Prepend("resubmit record " + std::to_string(record->index()))
                        .WithHint("run it again: nothing is appended twice"));
  }
  return Answer{
      {{"resubmitted", absent.size()},
       {"already_present", present},
       {"superseded", superseded},
       {"control_records", control}},
      Line("{resubmitted} records resubmitted, {already_present} were in the log already, "
           "{superseded} stay in quarantine because the log has newer data")};
}

}  // namespace

void AddRecord(const v1::Record& record, SetAside* aside) {
  if (record.kind() == v1::RECORD_KIND_PUT || record.kind() == v1::RECORD_KIND_DELETE) {
    aside->records.push_back(record);
  } else {
    ++aside->control_records;
  }
}

std::map<ItemKey, Newest> NewestOfItems(const std::vector<SetAside>& asides) {
  std::map<ItemKey, Newest> items;
  for (const SetAside& aside : asides) {
    for (const v1::Record& record : aside.records) {
      Newest& newest = items[{record.package(), record.item()}];
      // The record with the higher epoch is newer, even if its index is lower.
      const auto written = [](const v1::Record& r) { return std::pair(r.epoch(), r.index()); };
      if (newest.record == nullptr || written(*newest.record) < written(record)) {
        newest = {&record, aside.entry.first_index()};
      }
    }
  }
  return items;
}

Standing StandingOf(const Newest& newest, const v1::ItemVersion* latest, uint64_t source_index) {
  if (latest == nullptr || latest->index() < newest.diverged_at) {
    const std::string& source = newest.record->source();
    const bool capture =
        source.starts_with(kDatabaseSources) || source.starts_with(kDocumentsSources);
    const bool continued = capture && source_index >= newest.diverged_at;
    return continued ? Standing::kSuperseded : Standing::kAbsent;
  }
  const bool same = latest->kind() == newest.record->kind() &&
                    latest->payload_sha256() == AsBytes(Sha256({newest.record->payload()}));
  return same ? Standing::kPresent : Standing::kSuperseded;
}

// Reads the quarantines of all nodes that answer and allow it.
Result<std::vector<SetAside>> ReadAsides(Context* context, const QuarantineOptions& options) {
  RETURN_IF_ERROR(context->Open());
  client::Cluster* const cluster = context->cluster();
  if (!options.node.empty()) RETURN_IF_ERROR(context->Site(options.node).status());
  const std::string only = cluster->NameOf(options.node);
  std::vector<SetAside> asides;
  for (const client::NodeView& view : cluster->nodes()) {
    if (!only.empty() && view.name != only) continue;
    if (!view.reachable) {
      Note("note: node " + view.label() + " does not answer; its quarantine is not shown");
    }
    if (view.Log(context->log()) == nullptr) continue;
    const Status read =
        ReadNode(context, cluster->Stubs(view.address).get(), view.name, options, &asides);
    if (read.ok()) continue;
    if (read.code() != Code::kDenied || !options.node.empty()) return read;
    Note("note: not allowed there, and not shown: " + read.message());
  }
  return asides;
}

std::string QuarantineLines(const std::vector<SetAside>& asides) {
  std::string lines;
  for (const Json& record : RecordsInQuarantine(asides)) lines += Dump(record) + "\n";
  return lines;
}

void AddQuarantineCommands(CommandLine* line) {
  line->Add("quarantine", "Records that a failover removed from a log and kept");
  const auto o = std::make_shared<QuarantineOptions>();
  const auto add = [line, o](const std::string& name, const char* about, auto run) {
    line->Add("quarantine " + name, about, run, o)
        .Option("--of", &o->node, "The node that keeps them (default: all)")
        .Option("--id", &o->id, "The quarantine's number there (default: all)")
        .Option("--package", &o->package, "Only records of this package");
  };
  add("list", "List the quarantines, and how much of them is in the log again", RunQuarantineList);
  add("show", "List the records, with package and origin", RunQuarantineShow);
  add("export", "Print the records with their contents, as JSON lines", RunQuarantineExport);
  line->Option("--file", &o->file, "A new file to write to (default: standard output)");
  add("resubmit", "Append the records again, once, unless the log has newer data", RunResubmit);
}

}  // namespace kembar::ctl
