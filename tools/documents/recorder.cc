// SPDX-License-Identifier: Apache-2.0
#include "tools/documents/recorder.h"

#include <algorithm>
#include <span>
#include <sstream>
#include <utility>

#include "node/service/clock.h"
#include "replicator/log/record.h"
#include "replicator/schema/items.h"
#include "replicator/schema/percent.h"
#include "tools/client/reader.h"
#include "tools/documents/fetch.h"
#include "tools/documents/weak_hashes.h"

namespace kembar::documents {
namespace {

constexpr size_t kAppendFiles = 256;
// The most document bytes in one batch. A larger file gets a batch of its own.
constexpr uint64_t kAppendContentBytes = uint64_t{64} << 20;
// So much of the next batch is sent while this one waits for a slow line.
constexpr uint64_t kAheadBytes = uint64_t{8} << 20;
constexpr size_t kBatchPayload = size_t{2} << 20;
constexpr int64_t kBatchNs = 5 * kSecondNs;  // after this time no further file is added to a batch
constexpr client::Millis kPatience(5'000);   // one attempt is short, to notice a stop

v1::Draft DeletionOf(const std::string& path, const Known& known) {
  const std::string item = DocumentItem(EncodePath(path));
  return client::MakeDraft(v1::RECORD_KIND_DELETE, known.package, item, {});
}

// Reads a file, and checks that its name does not belong to a different file by now. Returns the
// ctime that it had before. `known` may be null.
Result<int64_t> ReadDocument(const Tree& tree, const std::string& path, const Known* known,
                             const ChunkFn& each, Document* document) {
  ASSIGN_OR_RETURN(const FileFacts before, tree.Stat(path));
  RETURN_IF_ERROR(ReadContent(tree, path, each, document));
  ASSIGN_OR_RETURN(const FileFacts now, tree.Stat(path));
  if (!IsAsKnown(KnownFrom(kNoPackage, *document), now)) {
    return Status(Code::kUnavailable, Msg("it changed while it was read"));
  }
  if (known != nullptr && known->sha256 != document->sha256 && IsUntouched(*known, now)) {
    return Status(Code::kCorrupt, Msg("the disk has damaged it"));
  }
  return before.ctime_ns;
}

// A restore has one file for each path, so the directory that came first keeps it. An equal content
// does no harm.
Status CheckSameAs(const Document& other, const Tree& tree) {
  Document own;
  RETURN_IF_ERROR(ReadContent(tree, other.path, nullptr, &own));
  if (own.sha256 == other.sha256) return {};
  return {Code::kExists,
          Msg("{} has another file under this path; mount both folders below one directory",
              {other.source})};
}

// A file that cannot be read is skipped here, and is reported when its batch comes.
Status AddBeginningOf(const Tree& tree, std::span<const std::string> paths, Uploader* uploader) {
  uint64_t bytes = 0;
  for (const std::string& path : paths.first(std::min(paths.size(), kAppendFiles))) {
    ContentReader reader(tree, path);
    for (auto chunk = reader.Next(); chunk.ok() && !chunk->empty(); chunk = reader.Next()) {
      bytes += chunk->size();
      const Digest digest = Sha256({*chunk});
      RETURN_IF_ERROR(uploader->Add(digest, std::move(*chunk)));
      if (bytes >= kAheadBytes) return {};
    }
  }
  return {};
}

bool AreMirrorsInSync(client::Cluster* cluster, const std::string& log) {
  const client::NodeView* const primary =
      cluster->Refresh(kPatience).ok() ? cluster->Primary(log) : nullptr;
  return primary != nullptr && primary->Log(log)->state() == v1::LOG_STATE_PROTECTED;
}

}  // namespace

Recorder::Recorder(std::vector<std::string> nodes, std::string log, std::string source,
                   UploadOptions upload, const capture::Mapping* mapping, std::stop_token stop)
    : source_(std::move(source)),
      mapping_(mapping),
      stop_(std::move(stop)),
      cluster_(std::move(nodes)),
      follower_(&cluster_, std::move(log)),
      uploader_(&follower_, upload, stop_) {}

Status Recorder::Load() {
  RETURN_IF_ERROR(follower_.FindLog());
  const std::string& log = follower_.log();
  const auto deadline = client::Deadline::After(kPatience);
  ASSIGN_OR_RETURN(const v1::SourcePositionResponse last,
                   client::ReadSourcePosition(&follower_, source_, deadline));
  // Read as of an index that includes this position. Another node may answer, and may be behind.
  const client::NodeView* best = cluster_.BestReader(log);
  const uint64_t committed = best == nullptr ? 0 : best->Log(log)->commit_index();
  v1::AsOf as_of;
  if (const uint64_t index = std::max(last.index(), committed); index > 0) as_of.set_index(index);

  std::vector<PlacedDocument> listed;
  std::vector<Trouble> unreadable;
  std::string mounts;  // one encoded path on each line
  const auto take_mounts = [&](const v1::ItemVersion& version) {
    if (version.item() == kMountsPrefix + source_) mounts = version.payload();
    return Status();
  };
  const auto list = [&](client::NodeStubs* node) -> Status {
    unreadable.clear();
    ASSIGN_OR_RETURN(
        listed, ListDocuments(node, log, as_of, {.source = source_, .stop = stop_}, &unreadable));
    return client::ForEachLiving(node, log, as_of, kNoPackage, kMountsPrefix + source_,
                                 take_mounts);
  };
  const Status status = client::ReadCommitted(&follower_, deadline, list);
  if (!status.ok()) follower_.Failed();
  RETURN_IF_ERROR(status.Prepend(Msg("read what the log holds")));

  const KnownFiles before = std::exchange(known_, {});
  const int64_t now_us = WallUs();
  for (const PlacedDocument& placed : listed) {
    Known file =
        KnownFrom(placed.package, placed.document, std::min(placed.time_us, now_us) * 1'000);
    const auto old = before.find(placed.document.path);
    if (old != before.end() && old->second.IsSameVersion(file))
      file.until_ns = old->second.until_ns;
    file.received_us = placed.document.ReceivedUs(placed.time_us);
    known_.emplace(placed.document.path, std::move(file));
  }
  mounts_.clear();
  std::istringstream lines(mounts);
  for (std::string line; std::getline(lines, line);) {
    if (const std::optional<std::string> path = DecodePath(line)) mounts_.insert(*path);
  }
  others_.clear();
  unreadable_ = unreadable.size();
  position_ = last.position();
  loaded_as_of_ = as_of;
  loaded_ = true;
  return {};
}

std::string Recorder::PackageOf(const std::string& path) const {
  if (IsOwnFile(path)) return kNoPackage;
  return mapping_->PackageOfDocument(path).value_or(kNoPackage);
}

void Recorder::SetUntil(const std::string& path, int64_t ctime_ns) {
  if (const auto known = known_.find(path); known != known_.end())
    known->second.until_ns = ctime_ns;
}

// Most logs have one directory. Then this one question is all that a batch pays.
Status Recorder::FindOtherDirectories() {
  const auto find = [&](client::NodeStubs* node) -> Status {
    std::map<std::string, std::pair<uint64_t, ItemKind>> newest;  // by source
    const auto take = [&newest](const v1::ItemVersion& version) {
      const ItemName name = ParseItem(version.item());
      newest[name.key] = std::max(newest[name.key], {version.index(), name.kind});
      return Status();
    };
    for (const std::string prefix : {kProgressPrefix, kRetiredPrefix}) {
      RETURN_IF_ERROR(client::ForEachLiving(node, follower_.log(), {}, kNoPackage,
                                            prefix + std::string(kDocumentsSources), take));
      newest.erase(source_);
      if (newest.empty()) break;
    }
    std::set<std::string> others;
    for (const auto& [source, last] : newest) {
      if (last.second != ItemKind::kRetired) others.insert(source);
    }
    if (others == others_) return {};
    packages_of_others_.clear();
    for (const std::string& other : others) {
      ASSIGN_OR_RETURN(const std::vector<PlacedDocument> listed,
                       ListDocuments(node, follower_.log(), {}, {.source = other, .stop = stop_}));
      for (const PlacedDocument& one : listed) packages_of_others_[one.document.path] = one.package;
    }
    others_ = std::move(others);
    return {};
  };
  const Status found = client::ReadCommitted(&follower_, client::Deadline::After(kPatience), find);
  if (!found.ok()) follower_.Failed();
  return found.Prepend(Msg("read what the log holds"));
}

// The document that another directory has under this path now.
Result<std::optional<Document>> Recorder::OfOtherDirectory(const std::string& path) {
  std::optional<Document> found;
  if (others_.empty() || IsOwnFile(path)) return found;
  std::set<std::string> packages = {PackageOf(path)};
  if (const auto listed = packages_of_others_.find(path); listed != packages_of_others_.end()) {
    packages.insert(listed->second);
  }
  const std::string item = DocumentItem(EncodePath(path));
  const auto take = [&](const v1::ItemVersion& version) {
    Result<Document> document = DecodeDocument(version.payload());
    if (version.item() == item && document.ok() && others_.contains(document->source)) {
      found = *std::move(document);
    }
    return Status();
  };
  for (const std::string& package : packages) {
    const Status asked = client::ReadCommitted(
        &follower_, client::Deadline::After(kPatience), [&](client::NodeStubs* node) {
          return client::ForEachLiving(node, follower_.log(), {}, package, item, take);
        });
    if (!asked.ok()) follower_.Failed();
    RETURN_IF_ERROR(asked.Prepend(Msg("read what the log holds")));
  }
  return found;
}

bool Recorder::IsOutdated(const std::string& path, const Known& known) const {
  const capture::AttachmentRules& rules = mapping_->attachments();
  return known.package != PackageOf(path) || (!known.md5 && rules.Uses(HashKind::kMd5)) ||
         (!known.sha1 && rules.Uses(HashKind::kSha1));
}

// When the log got this content under this path; 0: its newest version has another content.
Result<int64_t> Recorder::ReceivedBefore(const Document& document) {
  const auto known = known_.find(document.path);
  if (known == known_.end() || known->second.sha256 != document.sha256) return int64_t{0};
  int64_t received_us = known->second.received_us;
  if (received_us != 0) return received_us;
  // This recorder has appended it. The answer to an append does not tell the time.
  const std::string item = DocumentItem(EncodePath(document.path));
  const auto take = [&](const v1::ItemVersion& version) {
    if (version.item() == item) received_us = version.time_us();
    return Status();
  };
  const auto ask = [&](client::NodeStubs* node) {
    return client::ForEachLiving(node, follower_.log(), {}, known->second.package, item, take);
  };
  const Status asked = client::ReadCommitted(&follower_, client::Deadline::After(kPatience), ask);
  if (!asked.ok()) follower_.Failed();
  RETURN_IF_ERROR(asked.Prepend(Msg("read what the log holds")));
  return received_us;
}

void Recorder::Put(const Document& document, int64_t ctime_ns, Batch* batch) const {
  const std::string package = PackageOf(document.path);
  const auto known = known_.find(document.path);
  if (known != known_.end() && known->second.package != package) {
    *batch->request.add_drafts() = DeletionOf(document.path, known->second);
  }
  *batch->request.add_drafts() =
      client::MakeDraft(v1::RECORD_KIND_PUT, package, DocumentItem(EncodePath(document.path)),
                        EncodeDocument(document));
  batch->changes.emplace_back(document.path, KnownFrom(package, document, ctime_ns));
}

Result<Recorder::Outcomes> Recorder::Record(const Tree& tree, const std::vector<std::string>& paths,
                                            const IsOpenFn& is_open) {
  Batch batch;
  uint64_t bytes = 0;
  size_t payload = 0;
  Outcomes outcomes;
  const int64_t until = MonoNs() + kBatchNs;
  RETURN_IF_ERROR(FindOtherDirectories());
  uploader_.Clear();  // a failure may have left chunks there
  Status uploaded;    // an error of the upload must not be taken for an error of the file
  const capture::AttachmentRules& rules = mapping_->attachments();
  std::optional<WeakHashes> hashes;
  const auto upload = [&](const Digest& digest, std::string chunk) {
    hashes->Update(chunk);
    uploaded = uploader_.Add(digest, std::move(chunk));
    return uploaded;
  };
  for (const std::string& path : paths) {
    if (batch.changes.size() >= kAppendFiles || bytes >= kAppendContentBytes ||
        payload >= kBatchPayload || MonoNs() >= until) {
      break;
    }
    ASSIGN_OR_RETURN(const std::optional<Document> other, OfOtherDirectory(path));
    if (Status same = other ? CheckSameAs(*other, tree) : Status(); !same.ok()) {
      outcomes.emplace_back(path, std::move(same));
      continue;
    }
    const auto known = known_.find(path);
    Document document;
    hashes.emplace(rules.Uses(HashKind::kMd5), rules.Uses(HashKind::kSha1));
    const Result<int64_t> ctime_ns = ReadDocument(
        tree, path, known == known_.end() ? nullptr : &known->second, upload, &document);
    outcomes.emplace_back(path, ctime_ns.status());
    RETURN_IF_ERROR(uploaded.Prepend(Msg("upload")));
    if (!outcomes.back().second.ok()) continue;
    RETURN_IF_ERROR(hashes->Finish(&document));
    ASSIGN_OR_RETURN(document.received_us, ReceivedBefore(document));
    document.source = source_;
    document.open = is_open && is_open(path);
    Put(document, *ctime_ns, &batch);
    bytes += document.size;
    payload += batch.request.drafts().rbegin()->payload().size();
  }
  if (batch.changes.empty()) return outcomes;
  const std::span<const std::string> next = std::span(paths).subspan(outcomes.size());
  bool waited_for_mirrors = false;
  const Status ensured = uploader_.Ensure([&] {
    waited_for_mirrors = true;
    return AddBeginningOf(tree, next, &uploader_);
  });
  // A thin line is no failure. The mirrors go on fetching, and the files are offered again.
  if (ensured.code() == Code::kTimeout && waited_for_mirrors &&
      AreMirrorsInSync(&cluster_, follower_.log())) {
    return Outcomes();
  }
  RETURN_IF_ERROR(ensured);
  RETURN_IF_ERROR(Append(std::move(batch)));
  return outcomes;
}

Status Recorder::Delete(const std::vector<std::string>& paths) {
  Batch batch;
  for (const std::string& path : paths) {
    const auto known = known_.find(path);
    if (known == known_.end()) continue;
    *batch.request.add_drafts() = DeletionOf(path, known->second);
    batch.changes.emplace_back(path, std::nullopt);
    if (batch.changes.size() == kAppendFiles) RETURN_IF_ERROR(Append(std::exchange(batch, {})));
  }
  return batch.changes.empty() ? Status() : Append(std::move(batch));
}

Status Recorder::RecordFact(const std::string& item, const std::string& payload) {
  Batch batch;
  *batch.request.add_drafts() = client::MakeDraft(v1::RECORD_KIND_PUT, kNoPackage, item, payload);
  return Append(std::move(batch));
}

Status Recorder::RecordFacts(std::vector<v1::Draft> drafts) {
  Batch batch;
  for (v1::Draft& draft : drafts) *batch.request.add_drafts() = std::move(draft);
  return Append(std::move(batch));
}

Result<std::map<std::string, std::string>> Recorder::ReadFacts(const std::string& prefix) {
  std::map<std::string, std::string> facts;
  const auto take = [&facts](const v1::ItemVersion& version) {
    facts[version.item()] = version.payload();
    return Status();
  };
  const Status status = client::ReadCommitted(
      &follower_, client::Deadline::After(kPatience), [&](client::NodeStubs* node) {
        return client::ForEachLiving(node, follower_.log(), loaded_as_of_, kNoPackage, prefix,
                                     take);
      });
  if (!status.ok()) follower_.Failed();
  RETURN_IF_ERROR(status.Prepend(Msg("read what the log holds")));
  return facts;
}

Status Recorder::RecordMounts(std::set<std::string> mounts) {
  std::string lines;
  for (const std::string& path : mounts) lines += EncodePath(path) + "\n";
  RETURN_IF_ERROR(RecordFact(kMountsPrefix + source_, lines));
  mounts_ = std::move(mounts);
  return {};
}

Status Recorder::Append(Batch batch) {
  batch.request.set_log(follower_.log());
  batch.request.set_source(source_);
  batch.request.set_position(position_ + 1);
  batch.request.set_after_position(position_);
  Result<v1::AppendResponse> answer = Status(Code::kCancelled, Msg("stopping"));
  while (!stop_.stop_requested()) {
    answer = client::AppendOnce(&follower_, batch.request, kPatience);
    if (!IsRetryable(answer.status().code())) break;
    on_waiting(answer.status());
  }
  loaded_ = answer.ok() && !answer->duplicate();
  RETURN_IF_ERROR(answer.status().Prepend(Msg("append")));
  // The position exists already: either our own earlier attempt succeeded, or another program used
  // it. Read the log again to find out.
  if (answer->duplicate()) {
    return Status(Code::kUnavailable,
                  Msg("the log already has this position; the list of documents is read again"));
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
