// SPDX-License-Identifier: Apache-2.0
// recorder.cc — see recorder.h.
#include "tools/documents/recorder.h"

#include <algorithm>
#include <sstream>
#include <utility>

#include "node/service/clock.h"
#include "replicator/log/record.h"
#include "replicator/schema/items.h"
#include "replicator/schema/percent.h"
#include "tools/client/reader.h"
#include "tools/documents/content.h"
#include "tools/documents/fetch.h"

namespace kembar::documents {
namespace {

constexpr size_t kAppendFiles = 256;
// The most document bytes in one batch. A larger file gets a batch of its own.
constexpr uint64_t kAppendContentBytes = uint64_t{64} << 20;
constexpr size_t kBatchPayload = size_t{2} << 20;
constexpr int64_t kBatchNs = 5 * kSecondNs;  // after this time no further file is added to a batch
constexpr client::Millis kPatience(5'000);   // for one attempt; short, so that a stop is noticed

}  // namespace

Recorder::Recorder(RecorderOptions options, const capture::Mapping* mapping, std::stop_token stop)
    : options_(std::move(options)),
      mapping_(mapping),
      stop_(std::move(stop)),
      cluster_(options_.nodes) {}

Status Recorder::Connect() {
  if (follower_) return Status::Ok();
  cluster_.LookOnlyFor(options_.log);
  RETURN_IF_ERROR(cluster_.Refresh());
  ASSIGN_OR_RETURN(const std::string log, cluster_.ResolveLog(options_.log));
  follower_ = std::make_unique<client::PrimaryFollower>(&cluster_, log);
  uploader_ = std::make_unique<Uploader>(follower_.get(), options_.upload, stop_);
  return Status::Ok();
}

Status Recorder::Load(uint64_t from_index) {
  RETURN_IF_ERROR(Connect());
  const auto deadline = client::Deadline::After(kPatience);
  ASSIGN_OR_RETURN(const v1::SourcePositionResponse last,
                   client::ReadSourcePosition(follower_.get(), options_.source, deadline));
  // Read as of the index of that position, because another node may answer, and may be behind.
  v1::AsOf as_of;
  if (const uint64_t index = std::max(last.index(), from_index); index > 0) as_of.set_index(index);
  std::vector<PlacedDocument> listed;
  std::vector<Trouble> unreadable;
  const auto list = [&](client::NodeStubs* node) -> Status {
    unreadable.clear();
    ASSIGN_OR_RETURN(listed,
                     ListDocuments(node, follower_->log(), as_of,
                                   {.source = options_.source, .stop = stop_}, &unreadable));
    return ReadMounts(node, as_of);
  };
  const Status status = client::ReadCommitted(follower_.get(), deadline, list);
  if (!status.ok()) follower_->Failed({});
  RETURN_IF_ERROR(status.Prepend("read what the log holds"));
  known_.clear();
  for (const PlacedDocument& placed : listed) {
    known_.emplace(placed.document.path, KnownFrom(placed.package, placed.document));
  }
  unreadable_ = unreadable.size();
  position_ = last.position();
  loaded_ = true;
  return Status::Ok();
}

// The payload has one encoded path on each line.
Status Recorder::ReadMounts(client::NodeStubs* node, const v1::AsOf& as_of) {
  mounts_.clear();
  const std::string item = MountsItem(options_.source);
  return client::ForEachLiving(node, follower_->log(), as_of, kNoPackage, item,
                               [&](const v1::ItemVersion& version) {
                                 std::istringstream lines(version.payload());
                                 for (std::string line; std::getline(lines, line);) {
                                   const std::optional<std::string> path = DecodePath(line);
                                   if (path && version.item() == item) mounts_.insert(*path);
                                 }
                                 return Status();
                               });
}

Result<KnownFiles> Recorder::Reload() {
  KnownFiles before = known_;
  RETURN_IF_ERROR(Connect());
  RETURN_IF_ERROR(cluster_.Refresh());
  const client::NodeView* node = cluster_.BestReader(follower_->log());
  RETURN_IF_ERROR(Load(node == nullptr ? 0 : node->Log(follower_->log())->commit_index()));
  return before;
}

std::string Recorder::PackageOf(const std::string& path) const {
  if (IsOwnFile(path)) return kNoPackage;
  return mapping_->PackageOfDocument(path).value_or(kNoPackage);
}

// kInternal and kCancelled do not concern the file. For the rest, see Recorder::Outcomes.
Status Recorder::ReadOne(const Tree& tree, const std::string& path, Document* document) {
  Status upload;
  const Status read = ReadContent(
      tree, path,
      [&](const Digest& digest, std::string bytes) {
        if (stop_.stop_requested()) return Status(Code::kCancelled, "stopping");
        upload = uploader_->Add(digest, std::move(bytes));
        return upload;
      },
      document);
  // kInternal marks an error of the upload, so that it is not taken for an error of the file.
  if (!upload.ok()) return Status(Code::kInternal, upload.message(), upload.hint());
  RETURN_IF_ERROR(read);
  document->source = options_.source;
  // The name may belong to a different file by now.
  ASSIGN_OR_RETURN(const FileFacts now, tree.Stat(path));
  return IsAsKnown(KnownFrom(kNoPackage, *document), now)
             ? Status::Ok()
             : Status(Code::kUnavailable, "it changed while it was read");
}

void Recorder::AddDelete(const std::string& path, const std::string& package, Batch* batch) const {
  *batch->request.add_drafts() =
      client::MakeDraft(v1::RECORD_KIND_DELETE, package, DocumentItem(EncodePath(path)), {});
}

void Recorder::Put(const Document& document, Batch* batch) {
  const std::string package = PackageOf(document.path);
  const auto known = known_.find(document.path);
  if (known != known_.end() && known->second.package != package) {
    AddDelete(document.path, known->second.package, batch);
  }
  *batch->request.add_drafts() =
      client::MakeDraft(v1::RECORD_KIND_PUT, package, DocumentItem(EncodePath(document.path)),
                        EncodeDocument(document));
  batch->changes.emplace_back(document.path, KnownFrom(package, document));
}

Result<Recorder::Outcomes> Recorder::Record(const Tree& tree,
                                            const std::vector<std::string>& paths) {
  Batch batch;
  uint64_t bytes = 0;
  size_t payload = 0;
  Outcomes outcomes;
  const int64_t until = MonoNs() + kBatchNs;
  uploader_->Clear();  // a failure may have left chunks there
  for (const std::string& path : paths) {
    if (batch.changes.size() >= kAppendFiles || bytes >= kAppendContentBytes ||
        payload >= kBatchPayload || MonoNs() >= until) {
      break;
    }
    Document document;
    const Status status = ReadOne(tree, path, &document);
    if (status.code() == Code::kInternal || status.code() == Code::kCancelled) {
      return status.Prepend("upload");
    }
    outcomes.emplace_back(path, status);
    if (!status.ok()) continue;
    Put(document, &batch);
    bytes += document.size;
    payload += batch.request.drafts().rbegin()->payload().size();
  }
  if (!batch.changes.empty()) {
    RETURN_IF_ERROR(uploader_->Ensure());
    RETURN_IF_ERROR(Append(std::move(batch)));
  }
  return outcomes;
}

Status Recorder::Delete(const std::vector<std::string>& paths) {
  for (size_t begin = 0; begin < paths.size(); begin += kAppendFiles) {
    Batch batch;
    const size_t end = std::min(paths.size(), begin + kAppendFiles);
    for (size_t i = begin; i < end; ++i) {
      const auto known = known_.find(paths[i]);
      if (known == known_.end()) continue;
      AddDelete(paths[i], known->second.package, &batch);
      batch.changes.emplace_back(paths[i], std::nullopt);
    }
    if (!batch.changes.empty()) RETURN_IF_ERROR(Append(std::move(batch)));
  }
  return Status::Ok();
}

Status Recorder::RecordFact(const std::string& item, const std::string& payload) {
  Batch batch;
  *batch.request.add_drafts() = client::MakeDraft(v1::RECORD_KIND_PUT, kNoPackage, item, payload);
  return Append(std::move(batch));
}

Status Recorder::RecordAudit(const std::string& payload) {
  return RecordFact(AuditItem(options_.source), payload);
}

Status Recorder::RecordMounts(std::set<std::string> mounts) {
  std::string lines;
  for (const std::string& path : mounts) lines += EncodePath(path) + "\n";
  RETURN_IF_ERROR(RecordFact(MountsItem(options_.source), lines));
  mounts_ = std::move(mounts);
  return {};
}

Status Recorder::Append(Batch batch) {
  batch.request.set_log(follower_->log());
  batch.request.set_source(options_.source);
  batch.request.set_position(position_ + 1);
  batch.request.set_after_position(position_);
  Result<v1::AppendResponse> answer = Status(Code::kCancelled, "stopping");
  while (!stop_.stop_requested()) {
    answer = client::AppendOnce(follower_.get(), batch.request, kPatience);
    if (!IsRetryable(answer.status().code())) break;
    on_waiting(answer.status());
  }
  loaded_ = answer.ok() && !answer->duplicate();
  RETURN_IF_ERROR(answer.status().Prepend("append"));
  // The position exists already: either our own earlier attempt succeeded, or another program used
  // it. Read the log again to find out.
  if (answer->duplicate()) {
    return Status(Code::kUnavailable,
                  "the log already has this position; the list of documents is read again");
  }
  on_waiting(Status::Ok());
  ++position_;
  for (auto& [path, known] : batch.changes) {
    if (known) {
      known_.insert_or_assign(path, *std::move(known));
    } else {
      known_.erase(path);
    }
  }
  return Status::Ok();
}

}  // namespace kembar::documents
