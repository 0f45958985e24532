// SPDX-License-Identifier: Apache-2.0
#include "tools/copies/import_copy.h"

#include <algorithm>

#include "node/copy/log_copy.h"
#include "proto/wire/convert.h"
#include "replicator/log/items.h"
#include "replicator/schema/authors.h"
#include "replicator/schema/document.h"
#include "tools/common/files/upload.h"
#include "tools/copies/import_plan.h"

namespace kembar::copies {
namespace {

// Finds out which records of the copy the log lacks.
Result<CopyPlan> PlanCopy(const client::LogHandle& handle, LogCopy* copy) {
  ASSIGN_OR_RETURN(const std::shared_ptr<client::NodeStubs> node, handle.Primary());
  auto request = client::RequestFor<v1::ListItemsRequest>(handle.log());
  request.set_as_records(true);
  CopyPlan plan;
  Status added;
  const auto add = [&](const std::string& frame) {
    added = plan.AddNewest(frame);
    return added.ok();
  };
  const auto take = [&](const auto& answer) { return std::ranges::all_of(answer.records(), add); };
  RETURN_IF_ERROR(client::ListAnswers(node.get(), request, take)
                      .Prepend(Msg("read what the log already holds")));
  RETURN_IF_ERROR(added);
  RETURN_IF_ERROR(
      copy->ForEachRecord([&](std::string_view frame) { return plan.AddCopied(frame); }));
  return plan;
}

// Uploads a document's chunks. Chunks that the copy lacks are shown as missing in the log.
Status UploadDocument(const LogCopy& copy, std::string_view payload, files::Uploader* uploader) {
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
Status AppendCopy(const client::LogHandle& handle, const CopyPlan& plan, LogCopy* copy,
                  ImportedCopy* done) {
  ASSIGN_OR_RETURN(client::PrimaryFollower * follower, handle.Follower());
  files::Uploader uploader(follower, {.timeout = handle.timeout()}, /*stop=*/{});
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
      ASSIGN_OR_RETURN(appender, handle.StartAppender(SourceOfImported(source), nullptr));
    }
    std::vector<v1::Draft> drafts = std::exchange(batch, {});
    if (position <= appender->last_position()) return {};
    RETURN_IF_ERROR(uploader.Ensure());
    done->appended += drafts.size();
    return appender->Append(position, std::move(drafts));
  };
  const auto take = [&](std::string_view frame) -> Status {
    ASSIGN_OR_RETURN(const RecordView view, ViewRecord(frame));
    const bool is_put = view.kind == RecordKind::kPut;
    if (!is_put && view.kind != RecordKind::kDelete) return {};  // it concerned the old log
    ++done->read;
    // The end of the batch before may be in a gap.
    if (view.source != batch_source || view.position != position) RETURN_IF_ERROR(end_batch());
    batch_source = view.source;
    position = view.position;
    if (!MayRepeat(view.source, SourceOfImported(batch_source), view.package, view.item)) {
      ++done->left_out;
    } else if (plan.Lacks(view)) {
      v1::Record record;
      RETURN_IF_ERROR(FrameToProto(std::string(frame), /*with_frame=*/false, &record));
      const auto is_held = [copy](const Digest& chunk) { return copy->Holds(chunk); };
      if (copy->IsLeftOut(view.index) &&
          !std::ranges::all_of(ChunksNamedBy(view.kind, view.item, view.payload), is_held)) {
        // The content was erased, and its erasure order means nothing in another log. Append a
        // deletion, because without any record an older version would look current.
        record.set_kind(v1::RECORD_KIND_DELETE);
        record.clear_payload();
        ++done->erased;
      } else if (is_put && IsDocument(view.item)) {
        RETURN_IF_ERROR(UploadDocument(*copy, view.payload, &uploader));
      }
      batch.push_back(client::MakeDraft(record));
    }
    return view.batch_end ? end_batch() : Status();
  };
  RETURN_IF_ERROR(copy->ForEachRecord(take));
  return appender ? appender->Finish() : Status();
}

}  // namespace

Result<ImportedCopy> ImportCopy(const client::LogHandle& handle, const std::string& dir,
                                const std::string& name, bool incomplete) {
  RETURN_IF_ERROR(handle.Open());
  const std::string& from = name.empty() ? handle.log() : name;
  ASSIGN_OR_RETURN(LogCopy copy, LogCopy::Open(dir, from, /*write=*/false));
  if (const Status end = copy.CheckEnd(); !end.ok() && !incomplete) {
    return end.Prepend(Msg("nothing was imported"))
        .WithHint(Msg("copy the files again from an intact copy, or export the log again; to "
                      "import what is left: --incomplete"));
  }
  if (!copy.gaps().empty() && !incomplete) {
    return Status(Code::kCorrupt,
                  Msg("nothing was imported: the copy lacks records from {} on, which its node "
                      "could not read",
                      {copy.gaps().begin()->first}),
                  Msg("to import what is left: --incomplete"));
  }
  RETURN_IF_ERROR(copy.LeaveOutErased());
  ASSIGN_OR_RETURN(const CopyPlan plan, PlanCopy(handle, &copy));
  // No record ever leaves a log again. In doubt, a typed --from is the order.
  const common::TargetOffice target_office = plan.OfficeOfCopy();
  if (target_office == common::TargetOffice::kAnotherOffice ||
      (target_office == common::TargetOffice::kUnknown && name.empty())) {
    return Status(Code::kPrecondition,
                  Msg("nothing was imported: {} has other tenders than this log, so it may be the "
                      "export of another office",
                      {dir}),
                  target_office == common::TargetOffice::kUnknown
                      ? Msg("only if it is this office's, add --from {}", {from})
                      : Msg("import it into a new log"));
  }
  ImportedCopy done;
  RETURN_IF_ERROR(AppendCopy(handle, plan, &copy, &done)
                      .Prepend(Msg("import {}", {dir}))
                      .WithHint(Msg("run the same import again: it continues where it stopped")));
  done.missing_chunks = copy.Missing().size();
  return done;
}

}  // namespace kembar::copies
