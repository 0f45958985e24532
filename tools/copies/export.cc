// SPDX-License-Identifier: Apache-2.0
#include "tools/copies/export.h"

#include <algorithm>
#include <filesystem>

#include "node/copy/log_copy.h"
#include "node/service/clock.h"
#include "node/service/files.h"
#include "replicator/base/bytes.h"
#include "replicator/log/record.h"
#include "replicator/schema/document.h"
#include "tools/common/client/erased_contents.h"
#include "tools/common/client/fetcher.h"
#include "tools/common/client/losses.h"
#include "tools/common/history/frames.h"
#include "tools/common/target/folder.h"
#include "tools/office/switching/quarantine.h"

namespace kembar::copies {
namespace {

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

Status AddLost(const v1::LostRecords& lost, client::DamageLosses* losses, LogCopy* copy) {
  if (lost.first_index() <= copy->records()) {
    return {Code::kCorrupt,
            Msg("the node cannot read record {}, with which the copy ends, so the two cannot be "
                "compared",
                {copy->records()}),
            Msg("keep this copy, and export into an empty directory")};
  }
  losses->Add(lost);
  return copy->AddGap(lost.last_index(), lost.edge());
}

// Begins with the last record that the copy has already. The node has a different one if a failover
// or a repair has replaced committed records since the last export. With `losses`, records that the
// node cannot read become gaps.
Status CopyRecords(client::NodeStubs* node, const std::string& log, client::DamageLosses* losses,
                   LogCopy* copy) {
  Status added;
  // Without any record from the node, the two histories cannot be compared.
  if (copy->records() > 0) added = CopyAheadOfNode();
  const auto add_lost = [&](const v1::LostRecords& lost) {
    added = AddLost(lost, losses, copy);
    return added.ok();
  };
  const auto add = [&](const v1::Record& record) {
    const bool is_new = record.index() > copy->records();
    added = is_new ? copy->AddRecord(record.frame()) : copy->CheckLast(record.frame());
    return added.ok();
  };
  RETURN_IF_ERROR(
      history::ReadFrames(node, log, {copy->records(), 0, losses != nullptr}, add, add_lost));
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

// True: the copy's records were damaged, and were all copied again. A copy that is rewritten gets
// no gaps, because the old one may have what the node has lost since.
Result<bool> UpdateRecords(const client::LogHandle& handle, client::NodeStubs* node,
                           LogCopy* copy) {
  const std::string& log = handle.log();
  ASSIGN_OR_RETURN(const bool repaired, CheckRecords(node, log, copy));
  ASSIGN_OR_RETURN(bool fills, FillsGaps(node, log, *copy));
  if (fills) {
    ASSIGN_OR_RETURN(fills, copy->BeginWithoutGaps());
  }
  for (const auto& [first, last] : copy->gaps()) {
    v1::LostRecords earlier;
    earlier.set_first_index(first);
    earlier.set_last_index(last);
    if (handle.losses()) handle.losses()->Add(earlier);
  }
  RETURN_IF_ERROR(CopyRecords(node, log, repaired || fills ? nullptr : node->losses.get(), copy));
  return repaired;
}

// Adds those of these chunks that the copy lacks, and that any site can give.
Status CopyChunks(const client::Fetcher& fetcher, std::vector<Digest> wanted,
                  client::Audience* audience, LogCopy* copy) {
  std::erase_if(wanted, [copy](const Digest& chunk) { return copy->Holds(chunk); });
  const client::ProgressFn progress = audience->Progress(Msg("documents"));
  uint64_t done = 0;
  return fetcher.FetchAll(wanted, [&](const Digest& digest, const std::string& bytes) {
    progress(++done, wanted.size());
    return copy->AddChunk(digest, bytes);
  });
}

std::vector<Document> DocumentsIn(const std::vector<office::QuarantinedRecords>& quarantines) {
  std::vector<Document> documents;
  for (const office::QuarantinedRecords& quarantine : quarantines) {
    for (const v1::Record& record : quarantine.records) {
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

// Notes the documents of which the copy lacks chunks. It does not count those that another site may
// have erased already.
Status NoteLostDocuments(const ErasedPuts& erased, client::DamageLosses* losses, LogCopy* copy,
                         ExportResult* exported) {
  if (copy->Missing().empty()) return {};
  std::set<Digest> missing;
  RETURN_IF_ERROR(copy->ForEachRecord([&](std::string_view frame) -> Status {
    ASSIGN_OR_RETURN(const RecordView record, ViewRecord(frame));
    if (record.kind != RecordKind::kPut || !IsDocument(record.item)) return {};
    const Result<Document> document = DecodeDocument(record.payload);
    if (!document.ok() || erased.contains(record.index) || IsWholeIn(*copy, *document)) return {};
    for (const Digest& chunk : document->chunks) {
      if (!copy->Holds(chunk)) missing.insert(chunk);
    }
    exported->lost.insert(document->path);
    if (losses != nullptr) losses->AddPut(record.package, record.item, record.index);
    return {};
  }));
  exported->missing_chunks = missing.size();
  return {};
}

// A copy that went on would keep for ever what the sites have agreed to erase.
Status LeaveOutOfExport(const ErasedPuts& erased, const std::string& dir, LogCopy* copy) {
  RETURN_IF_ERROR(copy->LeaveOut(erased));
  if (copy->held_erased().empty()) return {};
  return {
      Code::kPrecondition, Msg("{} holds contents that the sites have released since", {dir}),
      Msg("export into an empty directory, and then delete this copy; see kembarctl release list")};
}

Status CopyCheckpoints(const client::LogHandle& handle, client::NodeStubs* node,
                       const std::string& path) {
  auto request = client::RequestFor<v1::CheckpointsRequest>(handle.log());
  request.set_with_kept(true);
  const auto answer = client::Call(node->checkpoints.get(), &v1::Checkpoints::Stub::Get, request,
                                   handle.timeout(), Msg("copy the signed checkpoints"));
  RETURN_IF_ERROR(answer.status());
  return answer->kept().empty() ? Status() : WriteFile(path, answer->kept());
}

Status OrderRemoval(const client::LogHandle& handle, const ExportResult& exported) {
  auto request = client::RequestFor<v1::RemoveLogRequest>(handle.log());
  request.set_records(exported.records);
  request.set_root(std::string(AsBytes(exported.root)));
  ASSIGN_OR_RETURN(const std::shared_ptr<client::NodeStubs> stubs, handle.Reader());
  const client::Deadline give_up = handle.deadline();
  for (client::Backoff backoff;;) {
    Status done = client::Call(stubs->admin.get(), &v1::Admin::Stub::RemoveLog, request,
                               handle.timeout(), Msg("nothing was deleted"))
                      .status();
    if (done.code() != Code::kUnavailable || !backoff.Wait(give_up)) return done;
  }
}

// Names what the copy lacks.
Msg LacksOf(const ExportResult& exported) {
  constexpr size_t kLacksNamed = 5;
  std::vector<Msg> lacks;
  lacks.reserve(exported.gaps.size());
  for (const auto& [first, last] : exported.gaps)
    lacks.push_back(Msg("records {} to {}", {first, last}));
  for (const std::string& path : exported.lost) lacks.push_back(Msg("the document {}", {path}));
  for (const std::string& path : exported.lost_in_quarantine)
    lacks.push_back(Msg("the document {} of the quarantine", {path}));
  if (const size_t all = lacks.size(); all > kLacksNamed) {
    lacks.resize(kLacksNamed);
    lacks.push_back(Msg("and {} more", {all - kLacksNamed}));
  }
  return Msg::Join(lacks, ", ");
}

}  // namespace

Result<ExportResult> ExportLog(const client::LogHandle& handle, const std::string& dir,
                               bool read_whole) {
  ASSIGN_OR_RETURN(const std::shared_ptr<client::NodeStubs> node, handle.Reader());
  const std::string& log = handle.log();
  // An export that is there already goes on, because the agent may leave its folder out.
  if (std::error_code error; !std::filesystem::exists(dir + "/" + log + ".records", error)) {
    history::LogReader reader(node, log);
    RETURN_IF_ERROR(common::CheckFolderIsUnused(&reader, dir));
  }
  ASSIGN_OR_RETURN(LogCopy copy, read_whole ? LogCopy::Open(dir, log, /*write=*/true)
                                            : LogCopy::Resume(dir, log, WallUs()));
  ASSIGN_OR_RETURN(
      const bool repaired,
      UpdateRecords(handle, node.get(), &copy).Prepend(Msg("copy the records of log {}", {log})));
  const client::Nodes holders = handle.cluster()->Holders(log, node);
  ASSIGN_OR_RETURN(const ErasedContents erased, client::ReadErasedContents(holders, log));
  // The node may have carried out an order that is newer than the records which were just copied.
  if (erased.shown_at > copy.records()) {
    RETURN_IF_ERROR(CopyRecords(node.get(), log, node->losses.get(), &copy));
  }
  // `here` is what this node has erased. `anywhere` adds what another site may have erased already:
  // such contents are still copied if a site has them, but their absence is no loss.
  RETURN_IF_ERROR(LeaveOutOfExport(erased.here, dir, &copy));
  const client::Fetcher fetcher(log, holders);
  const Msg copying = Msg("copy the documents of log {}", {log});
  // The log comes first, because its quarantine may be unreadable.
  RETURN_IF_ERROR(CopyChunks(fetcher, copy.Missing(), handle.audience(), &copy).Prepend(copying));
  ASSIGN_OR_RETURN(const std::vector<office::QuarantinedRecords> quarantines,
                   office::ReadQuarantines(handle, {.node = handle.at()}));
  const std::vector<Document> quarantined = DocumentsIn(quarantines);
  std::vector<Digest> wanted;
  for (const Document& one : quarantined) wanted.append_range(one.chunks);
  RETURN_IF_ERROR(
      CopyChunks(fetcher, std::move(wanted), handle.audience(), &copy).Prepend(copying));
  if (const std::string lines = office::QuarantineLines(quarantines); !lines.empty()) {
    RETURN_IF_ERROR(WriteFile(dir + "/" + log + ".quarantine.jsonl", lines));
  }
  RETURN_IF_ERROR(copy.NoteErased(erased.anywhere));
  RETURN_IF_ERROR(copy.Sync());
  RETURN_IF_ERROR(CopyCheckpoints(handle, node.get(), dir + "/" + log + ".checkpoints"));
  const int64_t now_us = WallUs();
  RETURN_IF_ERROR(copy.ReadBack(now_us));
  ExportResult exported{log, dir, copy.records(), copy.bytes(), copy.root(), repaired, copy.gaps()};
  exported.erased = erased.here.size();
  exported.read_whole = !copy.read_whole_us();
  exported.read_whole_us = copy.read_whole_us().value_or(now_us);
  RETURN_IF_ERROR(NoteLostDocuments(erased.anywhere, handle.losses().get(), &copy, &exported));
  for (const Document& one : quarantined) {
    if (!IsWholeIn(copy, one)) exported.lost_in_quarantine.insert(one.path);
  }
  return exported;
}

Result<ExportResult> RemoveLog(const client::LogHandle& handle, const std::string& dir,
                               bool incomplete) {
  const client::LogHandle reading =
      handle.PastDamage(std::make_shared<client::DamageLosses>());  // so that all lacks are named
  ASSIGN_OR_RETURN(ExportResult exported, ExportLog(reading, dir, /*read_whole=*/true));
  if (exported.lacks_something() && !incomplete) {
    return Status(Code::kCorrupt,
                  Msg("nothing was deleted, because the copy lacks {}", {LacksOf(exported)}),
                  Msg("add a site that has it to --node, and type the command again; if no site "
                      "has it any more: --incomplete"));
  }
  const Msg question =
      exported.lacks_something()
          ? Msg("The copy LACKS {}. Type the name of the log to delete it from {} all the same:",
                {LacksOf(exported), handle.at()})
          : Msg("The copy is complete. Type the name of the log to delete it from {}:",
                {handle.at()});
  RETURN_IF_ERROR(handle.audience()->Confirm(
      question, handle.log(), Msg("not confirmed; the log was copied, and nothing was deleted")));
  // The node may have found more while the person was reading. It refuses as long as it is looking.
  if (exported.lacks_something()) {
    ASSIGN_OR_RETURN(exported, ExportLog(reading, dir, /*read_whole=*/true));
  }
  RETURN_IF_ERROR(OrderRemoval(handle, exported));
  return exported;
}

}  // namespace kembar::copies
