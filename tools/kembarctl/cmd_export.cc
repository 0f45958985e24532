// SPDX-License-Identifier: Apache-2.0
// cmd_export.cc — `export` copies a log into files, `import export` appends such a copy to a log,
// and `log remove` deletes a log from one node.
#include <algorithm>

#include <absl/strings/str_join.h>

#include "node/copy/log_copy.h"
#include "node/service/files.h"
#include "proto/wire/convert.h"
#include "replicator/base/bytes.h"
#include "replicator/schema/document.h"
#include "replicator/schema/items.h"
#include "tools/client/fetcher.h"
#include "tools/client/losses.h"
#include "tools/copies/import_plan.h"
#include "tools/documents/upload.h"
#include "tools/kembarctl/commands.h"
#include "tools/recover/cut.h"

namespace kembar::ctl {
namespace {

struct CopyOptions {
  std::string dir;
  std::string from;  // the log's name in the copy; empty: its current name
  bool incomplete = false;
};

// True: the copy's records were damaged, and all must be copied again.
Result<bool> CheckRecords(client::NodeStubs* node, const std::string& log, LogCopy* copy) {
  return copy->CheckAgainst([&](uint64_t from, const LogCopy::EachFrame& each) {
    auto request = client::RequestFor<v1::ReadRequest>(log);
    request.set_from(from);
    request.set_with_frames(true);
    return client::ReadRecords(node, request, client::Deadline::Never(),
                               [&each](const v1::Record& record) { return each(record.frame()); });
  });
}

Status AddLost(const v1::LostRecords& lost, client::Losses* losses, LogCopy* copy) {
  if (lost.first_index() <= copy->records()) {
    return {Code::kCorrupt,
            "the node cannot read record " + std::to_string(copy->records()) +
                ", with which the copy ends, so the two cannot be compared",
            "keep this copy, and export into an empty directory"};
  }
  losses->Add(lost);
  return copy->AddGap(lost.last_index(), lost.edge());
}

// Begins with the last record that the copy has already. The node has a different one if a failover
// or a repair has replaced committed records since the last export. With `losses`, records that the
// node cannot read become gaps.
Status CopyRecords(client::NodeStubs* node, const std::string& log, client::Losses* losses,
                   LogCopy* copy) {
  auto request = client::RequestFor<v1::ReadRequest>(log);
  request.set_from(copy->records());
  request.set_with_frames(true);
  request.set_past_damage(losses != nullptr);
  Status added;
  // Without any record from the node, the two histories cannot be compared.
  if (copy->records() > 0) added = MoreThanTheNode();
  const auto add_lost = [&](const v1::LostRecords& lost) {
    added = AddLost(lost, losses, copy);
    return added.ok();
  };
  const auto add = [&](const v1::Record& record) {
    const bool is_new = record.index() > copy->records();
    added = is_new ? copy->AddRecord(record.frame()) : copy->CheckLast(record.frame());
    return added.ok();
  };
  const auto take = [&](const v1::ReadResponse& answer) {
    return (losses == nullptr || std::ranges::all_of(answer.lost(), add_lost)) &&
           std::ranges::all_of(answer.records(), add);
  };
  RETURN_IF_ERROR(client::ReadStream(node->log, &v1::Log::Stub::Read, request, take));
  return added;
}

// Whether the node can read all records for which the copy has gaps.
Result<bool> FillsGaps(client::NodeStubs* node, const std::string& log, const LogCopy& copy) {
  for (const auto& [first, last] : copy.gaps()) {
    auto request = client::RequestFor<v1::ReadRequest>(log);
    request.set_from(first);
    request.set_to(last);
    const Status read = client::ReadRecords(node, request, client::Deadline::Never(),
                                            [](const v1::Record&) { return true; });
    if (read.code() == Code::kCorrupt) return false;
    RETURN_IF_ERROR(read);
  }
  return !copy.gaps().empty();
}

// True: the copy's records were damaged, and were all copied again. A copy that is written anew
// gets no gaps, because the old one may have what the node has lost since.
Result<bool> UpdateRecords(Context* context, client::NodeStubs* node, LogCopy* copy) {
  const std::string& log = context->log();
  ASSIGN_OR_RETURN(const bool mended, CheckRecords(node, log, copy));
  ASSIGN_OR_RETURN(bool fills, FillsGaps(node, log, *copy));
  if (fills) {
    ASSIGN_OR_RETURN(fills, copy->BeginWithoutGaps());
  }
  for (const auto& [first, last] : copy->gaps()) {
    v1::LostRecords earlier;
    earlier.set_first_index(first);
    earlier.set_last_index(last);
    if (context->losses) context->losses->Add(earlier);
  }
  RETURN_IF_ERROR(CopyRecords(node, log, mended || fills ? nullptr : node->losses.get(), copy));
  return mended;
}

// Adds those of these chunks that the copy lacks, and that any site can give.
Status CopyChunks(const client::Fetcher& fetcher, std::vector<Digest> wanted, LogCopy* copy) {
  std::erase_if(wanted, [copy](const Digest& chunk) { return copy->Holds(chunk); });
  const ProgressFn progress = ShowProgress("documents");
  uint64_t done = 0;
  return fetcher.FetchAll(wanted, [&](const Digest& digest, const std::string& bytes) {
    progress(++done, wanted.size());
    return copy->AddChunk(digest, bytes);
  });
}

std::vector<Document> DocumentsIn(const std::vector<SetAside>& asides) {
  std::vector<Document> documents;
  for (const SetAside& aside : asides) {
    for (const v1::Record& record : aside.records) {
      if (record.kind() != v1::RECORD_KIND_PUT || !IsDocument(record.item())) continue;
      Result<Document> document = DecodeDocument(record.payload());
      if (document.ok()) documents.push_back(*std::move(document));
    }
  }
  return documents;
}

bool IsWholeIn(const LogCopy& copy, const Document& document) {
  return std::ranges::all_of(document.chunks,
                             [&copy](const Digest& chunk) { return copy.Holds(chunk); });
}

// Returns the paths of the documents of which the copy lacks chunks.
Result<std::set<std::string>> LostDocuments(LogCopy* copy, client::Losses* losses) {
  std::set<std::string> paths;
  if (copy->Missing().empty()) return paths;
  RETURN_IF_ERROR(copy->ForEachRecord([&](std::string_view frame) -> Status {
    ASSIGN_OR_RETURN(const RecordView record, ViewRecord(frame));
    if (record.kind != RecordKind::kPut || !IsDocument(record.item)) return {};
    const Result<Document> document = DecodeDocument(record.payload);
    if (!document.ok() || IsWholeIn(*copy, *document)) return {};
    paths.insert(document->path);
    if (losses != nullptr) losses->AddPut(record.package, record.item, record.index);
    return {};
  }));
  return paths;
}

// A node of an older version signs nothing.
Status CopyCheckpoints(Context* context, client::NodeStubs* node, const std::string& path) {
  auto request = client::RequestFor<v1::CheckpointsRequest>(context->log());
  request.set_with_kept(true);
  const auto answer = Call(node->checkpoints.get(), &v1::Checkpoints::Stub::Get, request,
                           context->timeout(), "copy the signed checkpoints");
  if (answer.status().code() == Code::kUnimplemented) return {};
  RETURN_IF_ERROR(answer.status());
  return answer->kept().empty() ? Status() : WriteFile(path, answer->kept());
}

struct Exported {
  std::string log, dir;
  uint64_t records = 0, bytes = 0;
  Digest root{};
  bool mended = false;  // the copy's records were damaged, and were all copied again
  std::map<uint64_t, uint64_t> gaps = {};  // the first and the last index of each
  uint64_t missing_chunks = 0;
  // The paths of the documents whose contents no site has given.
  std::set<std::string> lost = {}, lost_in_quarantine = {};

  bool lacks_something() const {
    return !gaps.empty() || !lost.empty() || !lost_in_quarantine.empty();
  }
};

// Brings the copy up to date with the node, and verifies it by reading it again from the disk.
Result<Exported> ExportLog(Context* context, const std::string& dir) {
  ASSIGN_OR_RETURN(const std::shared_ptr<client::NodeStubs> node, context->Reader());
  const std::string& log = context->log();
  ASSIGN_OR_RETURN(LogCopy copy, LogCopy::Open(dir, log, /*write=*/true));
  ASSIGN_OR_RETURN(
      const bool mended,
      UpdateRecords(context, node.get(), &copy).Prepend("copy the records of log " + log));
  ASSIGN_OR_RETURN(const std::vector<SetAside> asides,
                   ReadAsides(context, {.node = context->selected.at}));
  const std::vector<Document> set_aside = DocumentsIn(asides);
  std::vector<Digest> wanted = copy.Missing();
  for (const Document& one : set_aside)
    wanted.insert(wanted.end(), one.chunks.begin(), one.chunks.end());
  const client::Fetcher fetcher(log, context->cluster()->Holders(log, node));
  RETURN_IF_ERROR(
      CopyChunks(fetcher, std::move(wanted), &copy).Prepend("copy the documents of log " + log));
  if (const std::string lines = QuarantineLines(asides); !lines.empty()) {
    RETURN_IF_ERROR(WriteFile(dir + "/" + log + ".quarantine.jsonl", lines, kPrivateFile));
  }
  RETURN_IF_ERROR(copy.Sync());
  RETURN_IF_ERROR(CopyCheckpoints(context, node.get(), dir + "/" + log + ".checkpoints"));
  ASSIGN_OR_RETURN(const LogCopy proven, LogCopy::Open(dir, log, /*write=*/false));
  if (proven.root() != copy.root() || proven.Missing() != copy.Missing()) {
    return Status(Code::kCorrupt, dir + " does not hold what was written to it",
                  "use another disk");
  }
  Exported exported{log,           dir,    proven.records(), proven.bytes(),
                    proven.root(), mended, proven.gaps(),    proven.Missing().size()};
  ASSIGN_OR_RETURN(exported.lost, LostDocuments(&copy, context->losses.get()));
  for (const Document& one : set_aside) {
    if (!IsWholeIn(proven, one)) exported.lost_in_quarantine.insert(one.path);
  }
  return exported;
}

// Names what the copy lacks.
std::string LacksOf(const Exported& exported) {
  constexpr size_t kLacksNamed = 5;
  std::vector<std::string> lacks;
  for (const auto& [first, last] : exported.gaps)
    lacks.push_back("records " + std::to_string(first) + " to " + std::to_string(last));
  for (const std::string& path : exported.lost) lacks.push_back("the document " + path);
  for (const std::string& path : exported.lost_in_quarantine)
    lacks.push_back("the document " + path + " of the quarantine");
  if (const size_t all = lacks.size(); all > kLacksNamed) {
    lacks.resize(kLacksNamed);
    lacks.push_back("and " + std::to_string(all - kLacksNamed) + " more");
  }
  return absl::StrJoin(lacks, ", ");
}

Status OrderRemoval(Context* context, const Exported& exported) {
  auto request = client::RequestFor<v1::RemoveLogRequest>(context->log());
  request.set_records(exported.records);
  request.set_root(std::string(AsBytes(exported.root)));
  ASSIGN_OR_RETURN(const std::shared_ptr<client::NodeStubs> stubs, context->Reader());
  const client::Deadline give_up = context->deadline();
  for (client::Backoff backoff;;) {
    Status done = Call(stubs->admin.get(), &v1::Admin::Stub::RemoveLog, request, context->timeout(),
                       "nothing was deleted")
                      .status();
    if (done.code() != Code::kUnavailable || !backoff.Wait(give_up)) return done;
  }
}

Answer AnswerOf(const Exported& exported) {
  const Layout done = exported.gaps.empty() && exported.lost.empty()
                          ? Line(
                                "{dir} has all {records} records of log {log} and their documents, "
                                "{bytes:bytes}. Everything was read again and is intact.")
                          : Line(
                                "{dir} has what can be read of the {records} records of log {log} "
                                "and of their documents, {bytes:bytes}. It is NOT complete.");
  return Answer{
      {{"log", exported.log},
       {"dir", exported.dir},
       {"records", exported.records},
       {"root", ToHex(exported.root)},
       {"bytes", exported.bytes},
       {"mended", exported.mended},
       {"gaps", exported.gaps.size()},
       {"missing_chunks", exported.missing_chunks},
       {"missing_in_quarantine", ListOf(exported.lost_in_quarantine, JsonPath)}},
      Stack({done,
             If("mended", Line("warning: its records were damaged, and were copied again. Do not "
                               "trust this disk.")),
             If("missing_chunks",
                Line("{missing_chunks} parts of documents were missing at the node too.")),
             If("missing_in_quarantine", Line("No site has the contents of these documents in "
                                              "quarantine: {missing_in_quarantine}"))})};
}

Result<Answer> RunExport(Context* context, const CopyOptions& options) {
  ASSIGN_OR_RETURN(const Exported exported, ExportLog(context, options.dir));
  return AnswerOf(exported);
}

Result<Answer> RunRemoveLog(Context* context, const CopyOptions& options) {
  context->losses = std::make_shared<client::Losses>();  // so that all that is lacking is named
  ASSIGN_OR_RETURN(Exported exported, ExportLog(context, options.dir));
  const std::string& node = context->selected.at;
  if (exported.lacks_something() && !options.incomplete) {
    return Status(Code::kCorrupt,
                  "nothing was deleted, because the copy lacks " + LacksOf(exported),
                  "add a site that has it to --node, and type the command again; if no site has it "
                  "any more: --incomplete");
  }
  RETURN_IF_ERROR(context->Confirm(
      exported.lacks_something()
          ? "The copy LACKS " + LacksOf(exported) +
                ". Type the name of the log to delete it from " + node + " all the same:"
          : "The copy is complete. Type the name of the log to delete it from " + node + ":",
      context->log(), "not confirmed; the log was copied, and nothing was deleted"));
  // The node may have found more while the person was reading. It refuses as long as it is looking.
  if (exported.lacks_something()) {
    ASSIGN_OR_RETURN(exported, ExportLog(context, options.dir));
  }
  RETURN_IF_ERROR(OrderRemoval(context, exported));
  Answer answer = AnswerOf(exported);
  answer.json["removed_from"] = node;
  answer.layout = Stack({answer.layout, Line("Log {log} is deleted from {removed_from}.")});
  return answer;
}

// Finds out which records of the copy the log lacks.
Result<CopyPlan> PlanCopy(Context* context, LogCopy* copy) {
  ASSIGN_OR_RETURN(const std::shared_ptr<client::NodeStubs> node, context->Primary());
  auto request = client::RequestFor<v1::ListItemsRequest>(context->log());
  request.set_as_records(true);
  CopyPlan plan;
  Status added;
  const auto add = [&](const std::string& frame) {
    added = plan.AddNewest(frame);
    return added.ok();
  };
  const auto take = [&](const auto& answer) {
    return std::all_of(answer.records().begin(), answer.records().end(), add);
  };
  RETURN_IF_ERROR(client::ReadStream(node->tender, &v1::Tender::Stub::ListItems, request, take)
                      .Prepend("read what the log already holds"));
  RETURN_IF_ERROR(added);
  RETURN_IF_ERROR(
      copy->ForEachRecord([&](std::string_view frame) { return plan.AddCopied(frame); }));
  return plan;
}

// Uploads a document's chunks. Chunks that the copy lacks are shown as missing in the log.
Status UploadDocument(const LogCopy& copy, std::string_view payload,
                      documents::Uploader* uploader) {
  const Result<Document> document = DecodeDocument(payload);
  if (!document.ok()) return {};
  for (const Digest& digest : document->chunks) {
    Result<std::string> chunk = copy.ReadChunk(digest);
    if (chunk.status().code() == Code::kNotFound) continue;
    RETURN_IF_ERROR(chunk.status());
    RETURN_IF_ERROR(uploader->Add(digest, *std::move(chunk)));
  }
  return {};
}

// Appends what the log lacks, and counts the records. Each record keeps its source and position, so
// that an interrupted import can continue.
Status AppendCopy(Context* context, const CopyPlan& plan, LogCopy* copy, uint64_t* read,
                  uint64_t* appended) {
  ASSIGN_OR_RETURN(client::PrimaryFollower * follower, context->Follower());
  documents::Uploader uploader(follower, {.timeout = context->timeout()}, /*stop=*/{});
  std::unique_ptr<client::Appender> appender;
  std::string source;  // the source whose records the appender takes
  std::vector<v1::Draft> batch;
  std::string batch_source;
  uint64_t position = 0;  // that of `batch`
  const auto end_batch = [&]() -> Status {
    if (batch.empty()) return {};
    if (!appender || batch_source != source) {
      if (appender) RETURN_IF_ERROR(appender->Finish());  // so that the records keep their order
      source = batch_source;
      ASSIGN_OR_RETURN(appender, context->StartAppender(SourceOfImported(source), nullptr));
    }
    std::vector<v1::Draft> drafts = std::exchange(batch, {});
    if (position <= appender->last_position()) return {};
    RETURN_IF_ERROR(uploader.Ensure());
    *appended += drafts.size();
    return appender->Append(position, std::move(drafts));
  };
  const auto take = [&](std::string_view frame) -> Status {
    ASSIGN_OR_RETURN(const RecordView view, ViewRecord(frame));
    const bool is_put = view.kind == RecordKind::kPut;
    if (!is_put && view.kind != RecordKind::kDelete) return {};  // it concerned the old log
    ++*read;
    // The end of the batch before may be in a gap.
    if (view.source != batch_source || view.position != position) RETURN_IF_ERROR(end_batch());
    batch_source = view.source;
    position = view.position;
    if (plan.Lacks(view)) {
      v1::Record record;
      RETURN_IF_ERROR(FrameToProto(std::string(frame), /*with_frame=*/false, &record));
      if (is_put && IsDocument(view.item)) {
        RETURN_IF_ERROR(UploadDocument(*copy, view.payload, &uploader));
      }
      batch.push_back(client::MakeDraft(record));
    }
    return view.batch_end ? end_batch() : Status();
  };
  RETURN_IF_ERROR(copy->ForEachRecord(take));
  return appender ? appender->Finish() : Status();
}

Result<Answer> RunImportCopy(Context* context, const CopyOptions& options) {
  RETURN_IF_ERROR(context->Open());
  const std::string& from = options.from.empty() ? context->log() : options.from;
  ASSIGN_OR_RETURN(LogCopy copy, LogCopy::Open(options.dir, from, /*write=*/false));
  if (const Status end = copy.CheckEnd(); !end.ok() && !options.incomplete) {
    return end.Prepend("nothing was imported")
        .WithHint(
            "copy the files again from an intact copy, or export the log again; to import what is "
            "left: --incomplete");
  }
  if (!copy.gaps().empty() && !options.incomplete) {
    return Status(Code::kCorrupt,
                  "nothing was imported: the copy lacks records from " +
                      std::to_string(copy.gaps().begin()->first) +
                      " on, which its node could not read",
                  "to import what is left: --incomplete");
  }
  ASSIGN_OR_RETURN(const CopyPlan plan, PlanCopy(context, &copy));
  uint64_t read = 0, appended = 0;
  RETURN_IF_ERROR(AppendCopy(context, plan, &copy, &read, &appended)
                      .Prepend("import " + options.dir)
                      .WithHint("run the same import again: it continues where it stopped"));
  const size_t missing = copy.Missing().size();
  return Answer{{{"read", read},
                 {"appended", appended},
                 {"unchanged", read - appended},
                 {"missing_chunks", missing}},
                Stack({Line("read {read}, appended {appended}, unchanged {unchanged}"),
                       If("missing_chunks", Line("{missing_chunks} parts of documents are missing "
                                                 "in the copy."))}),
                missing == 0 ? kExitOk : kExitFailed};
}

}  // namespace

void AddExportCommands(CommandLine* line) {
  const auto o = std::make_shared<CopyOptions>();
  line->Add("export", "Copy a log with its documents into files, and check the copy", RunExport, o)
      .Option("--to", &o->dir, "A directory; a second export adds what is new", kRequired)
      .Shared({"--at"});
  line->Add("import export", "A copy that kembarctl export created", RunImportCopy, o)
      .Option("dir", &o->dir, "Its directory", kRequired)
      .Option("--from", &o->from, "The name that the log had (default: the same)")
      .Option("--incomplete", &o->incomplete, "Import what is left of a damaged copy");
  line->Add("log remove", "Copy a log into files, check the copy, and delete the log from one node",
            RunRemoveLog, o)
      .Option("--to", &o->dir, "A directory; a second export adds what is new", kRequired)
      .Option("--at", &line->selected()->at, "The node that gives up the log", kRequired)
      .Option("--incomplete", &o->incomplete,
              "Delete it although the copy lacks what no site has any more");
}

}  // namespace kembar::ctl
