// SPDX-License-Identifier: Apache-2.0
#include "tools/agent/documents/recorder.h"

#include <algorithm>
#include <sstream>
#include <utility>

#include "node/service/clock.h"
#include "node/service/log.h"
#include "replicator/base/cause.h"
#include "replicator/log/epoch_history.h"
#include "replicator/log/record.h"
#include "replicator/schema/items.h"
#include "replicator/schema/percent.h"
#include "tools/common/client/reader.h"
#include "tools/common/files/fetch.h"
#include "tools/common/history/captured.h"
#include "tools/common/incidents/takeover_rewind.h"

namespace kembar::documents {
namespace {

constexpr size_t kAppendFiles = 256;
constexpr uint32_t kVersionsChecked = 1'000;
constexpr client::Millis kPatience(5'000);  // one attempt is short, to notice a stop

v1::Draft DeletionOf(const std::string& path, const files::KnownVersion& known) {
  const std::string item = DocumentItem(EncodePath(path));
  return client::MakeDraft(v1::RECORD_KIND_DELETE, known.package, item, {});
}

// A restore has one file for each path, so the directory that came first keeps it. An equal content
// does no harm.
Status CheckSameAs(const Document& other, const files::Tree& tree) {
  Document own;
  RETURN_IF_ERROR(files::ReadContent(tree, other.path, nullptr, &own));
  if (own.sha256 == other.sha256) return {};
  return Status(Code::kExists,
                Msg("{} has another file under this path; mount both folders below one directory",
                    {other.source}))
      .Because(Cause::kPathTaken);
}

}  // namespace

Recorder::Recorder(std::vector<std::string> nodes, std::string log, std::string source,
                   files::UploadOptions upload, const mapping::Mapping* mapping,
                   std::stop_token stop)
    : source_(std::move(source)),
      mapping_(mapping),
      stop_(std::move(stop)),
      cluster_(std::move(nodes), Sight::kLocal),
      follower_(&cluster_, std::move(log)),
      transfers_(&follower_, {upload.timeout, upload.bytes_per_s, &claims_},
                 &mapping->attachments(), &disk_, stop_) {}

Status Recorder::ReadLog(const std::function<Status(history::LogReader*)>& read) {
  const auto at = [&](client::NodeStubs* node) {
    history::LogReader reader(cluster_.Stubs(node->address), follower_.log());
    return read(&reader);
  };
  return client::ReadCommitted(&follower_, client::Deadline::After(kPatience), at)
      .Prepend(Msg("read what the log holds"));
}

Status Recorder::ForEachLiving(const v1::AsOf& as_of, const std::string& package,
                               const std::string& prefix,
                               const std::function<void(const LoggedVersion&)>& each) {
  const HistoryQuery query{.package = package,
                           .prefix = prefix,
                           .as_of = kNewestRecord,
                           .with_payload = true,
                           .living = true};
  return ReadLog([&](history::LogReader* log) {
    return log->AsOf(as_of).Versions(query, [&each](const LoggedVersion& version) {
      each(version);
      return true;
    });
  });
}

// Mark and sweep: each `listed_at` is cleared, the listing sets it again, and Adopt removes the
// files that still have 0.
Status Recorder::Load(const DiffersFn& differs) {
  RETURN_IF_ERROR(follower_.FindLog());
  const std::string& log = follower_.log();
  const auto deadline = client::Deadline::After(kPatience);
  ASSIGN_OR_RETURN(const v1::SourcePositionResponse last,
                   client::ReadSourcePosition(&follower_, source_, deadline));
  // Read as of an index that includes this position. Another node may answer, and may be behind.
  const client::NodeView* best = cluster_.BestReader(log);
  const uint64_t committed = best == nullptr ? 0 : client::ReadableIndex(*best->Log(log));
  v1::AsOf as_of;
  if (const uint64_t index = std::max(last.index(), committed); index > 0) as_of.set_index(index);

  // Only versions that differ from the known ones go here, so that an audit needs no second list.
  // It has nothing to do with `others_`, the other directories.
  files::KnownFiles others;
  const int64_t now_us = WallUs();
  const auto take = [&](const files::PlacedDocument& placed) {
    const Document& document = placed.document;
    files::KnownVersion file =
        files::KnownFrom(placed.package, document, std::min(placed.time_us, now_us) * 1'000);
    file.received_us = document.ReceivedUs(placed.time_us);
    file.listed_at = placed.index;
    const auto old = known_.find(document.path);
    if (old != known_.end() && old->second.IsSameVersion(file)) {
      file.until_ns = old->second.until_ns;
      file.ctime_ns = old->second.ctime_ns;
      file.inode = old->second.inode;
      file.pending = old->second.pending;
      old->second = std::move(file);
    } else if (files::KnownVersion& other = others[document.path]; other.listed_at < placed.index) {
      other = std::move(file);
    }
  };
  std::vector<files::DocumentTrouble> unreadable;
  RETURN_IF_ERROR(ReadLog([&](history::LogReader* reader) {
    unreadable.clear();
    others.clear();
    for (auto& [path, file] : known_) file.listed_at = 0;
    return files::ForEachDocument(reader, as_of, {.source = source_, .stop = stop_}, take,
                                  &unreadable);
  }));
  RETURN_IF_ERROR(LoadMountsAndMissing(as_of));
  RETURN_IF_ERROR(LoadSuspects(as_of));
  RETURN_IF_ERROR(ReadLog([this](history::LogReader* reader) -> Status {
    ASSIGN_OR_RETURN(std::set<uint64_t> absent, reader->NeverArrived());
    has_lost_ = has_lost_ || !std::ranges::includes(never_arrived_, absent);
    never_arrived_ = std::move(absent);
    return {};
  }));
  has_lost_ = has_lost_ || last.position() < position_;

  Adopt(std::move(others), differs);
  others_.clear();
  unreadable_ = unreadable.size();
  position_ = last.position();
  loaded_as_of_ = as_of;
  known_at_ = as_of.index();
  loaded_ = true;
  fill_.Forget();
  return {};
}

Status Recorder::LoadMountsAndMissing(const v1::AsOf& as_of) {
  std::map<std::string, std::string> facts;
  const auto take = [&facts](const LoggedVersion& one) { facts[one.item] = one.payload; };
  RETURN_IF_ERROR(ForEachLiving(as_of, kNoPackage, kMountsPrefix + source_, take));
  RETURN_IF_ERROR(ForEachLiving(as_of, kNoPackage, MissingFilesItem(source_), take));
  mounts_.clear();
  std::istringstream lines(facts[kMountsPrefix + source_]);  // one encoded path on each line
  for (std::string line; std::getline(lines, line);) {
    if (const std::optional<std::string> path = DecodePath(line)) mounts_.insert(*path);
  }
  missing_ = DecodeMissingState(facts[MissingFilesItem(source_)]);
  if (!facts[MissingFilesItem(source_)].empty()) return {};
  // A log without that item says by an open incident that files are hidden.
  return ReadLog([&](history::LogReader* log) -> Status {
    ASSIGN_OR_RETURN(const IncidentRegistry incidents, history::ReadIncidents(log, as_of));
    if (std::ranges::contains(incidents.Open(source_), IncidentKind::kHidden, &Incident::kind))
      missing_ = MissingState::kHeld;
    return {};
  });
}

Result<bool> Recorder::FollowFill(const files::Tree& tree, bool at_once) {
  if (at_once) fill_.Forget();
  if (!fill_.IsDue()) return false;
  WriterItems items;
  RETURN_IF_ERROR(ForEachLiving({}, kNoPackage, WriterItemPrefix(source_), [&](const auto& one) {
    items.Add(one.item, one.payload, one.index, one.time_us);
  }));
  return fill_.Take(items, tree, &known_);
}

void Recorder::NoteThere(const std::string& path, const files::FileFacts& facts) {
  const auto known = known_.find(path);
  if (known == known_.end() || !std::exchange(known->second.pending, false)) return;
  if (files::IsAsKnown(known->second, facts)) known->second.until_ns = facts.ctime_ns;
}

// Another primary may have all records, and yet lack their contents.
Status Recorder::CheckEpoch(uint64_t epoch, uint64_t before) {
  follower_.Failed();  // a primary that was replaced may still answer
  ASSIGN_OR_RETURN(
      const v1::SourcePositionResponse last,
      client::ReadSourcePosition(&follower_, source_, client::Deadline::After(kPatience)));
  if (last.position() != position_ || (before != 0 && !SamePrimary(epoch, before))) loaded_ = false;
  return {};
}

// Takes the listed versions that were not known, and forgets the files that were not listed.
void Recorder::Adopt(files::KnownFiles listed, const DiffersFn& differs) {
  while (!listed.empty()) {
    auto other = listed.extract(listed.begin());
    const auto old = known_.find(other.key());
    if (old != known_.end()) {
      // While a document moves to another package, its path exists twice. The newer record counts.
      if (old->second.listed_at > other.mapped().listed_at) continue;
      known_.erase(old);
    }
    const auto file = known_.insert(std::move(other)).position;
    if (differs) differs(file->first, file->second, true);
  }
  std::erase_if(known_, [&differs](const auto& file) {
    if (file.second.listed_at == 0 && differs) differs(file.first, file.second, false);
    return file.second.listed_at == 0;
  });
}

std::string Recorder::PackageOf(const std::string& path) const {
  if (files::IsOwnFile(path)) return kNoPackage;
  return mapping_->PackageOfDocument(path).value_or(kNoPackage);
}

void Recorder::SetUntil(const std::string& path, int64_t ctime_ns) {
  if (const auto known = known_.find(path); known != known_.end())
    known->second.until_ns = ctime_ns;
}

void Recorder::SetCtime(const std::string& path, int64_t ctime_ns) {
  if (const auto known = known_.find(path); known != known_.end())
    known->second.until_ns = known->second.ctime_ns = ctime_ns;
}

void Recorder::SetInode(const std::string& path, uint64_t inode) {
  if (const auto known = known_.find(path); known != known_.end()) known->second.inode = inode;
}

Status Recorder::FindLookalikes(std::set<std::string>* paths) {
  const auto lacks_ctime = [](const auto& file) { return file.second.ctime_ns == 0; };
  if (knows_lookalikes_ || std::ranges::none_of(known_, lacks_ctime)) {
    knows_lookalikes_ = true;
    return {};
  }
  const HistoryQuery query{.prefix = kDocumentPrefix,
                           .as_of = kNewestRecord,
                           .older = true,
                           .with_payload = true,
                           .older_max = kVersionsChecked};
  const auto take = [&](const LoggedVersion& version) {
    const Result<Document> old = DecodeDocument(version.payload);
    const auto file = old.ok() ? known_.find(old->path) : known_.end();
    if (file != known_.end() && lacks_ctime(*file) && file->second.size == old->size &&
        file->second.mtime_ns == old->mtime_ns && file->second.sha256 != old->sha256) {
      paths->insert(old->path);
    }
    return !stop_.stop_requested();
  };
  const Status listed = ReadLog(
      [&](history::LogReader* log) { return log->AsOf(loaded_as_of_).Versions(query, take); });
  // A damaged old version has an alarm of its own, and must not stop the capture.
  knows_lookalikes_ = listed.ok() || listed.code() == Code::kCorrupt;
  return knows_lookalikes_ ? Status() : listed;
}

// Most logs have one directory. Then this one question is all that a batch pays.
Status Recorder::FindOtherDirectories() {
  const auto find = [&](history::LogReader* log) -> Status {
    std::map<std::string, std::pair<uint64_t, ItemKind>> newest;  // by source
    const auto take = [&newest](const LoggedVersion& version) {
      const ItemName name = ParseItem(version.item);
      newest[name.key] = std::max(newest[name.key], {version.index, name.kind});
      return Status();
    };
    for (const std::string prefix : {kProgressPrefix, kRetiredPrefix}) {
      RETURN_IF_ERROR(log->List({kNoPackage, prefix + std::string(kDocumentsSources), {}}, take));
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
      ASSIGN_OR_RETURN(const std::vector<files::PlacedDocument> listed,
                       files::ListDocuments(log, {}, {.source = other, .stop = stop_}));
      for (const files::PlacedDocument& one : listed)
        packages_of_others_[one.document.path] = one.package;
    }
    others_ = std::move(others);
    return {};
  };
  return ReadLog(find);
}

// The document that another directory has under this path now.
Result<std::optional<Document>> Recorder::OfOtherDirectory(const std::string& path) {
  std::optional<Document> found;
  if (others_.empty() || files::IsOwnFile(path)) return found;
  std::set<std::string> packages = {PackageOf(path)};
  if (const auto listed = packages_of_others_.find(path); listed != packages_of_others_.end()) {
    packages.insert(listed->second);
  }
  const std::string item = DocumentItem(EncodePath(path));
  const auto take = [&](const LoggedVersion& version) {
    Result<Document> document = DecodeDocument(version.payload);
    if (version.item == item && document.ok() && others_.contains(document->source)) {
      found = *std::move(document);
    }
  };
  for (const std::string& package : packages) {
    RETURN_IF_ERROR(ForEachLiving({}, package, item, take));
  }
  return found;
}

bool Recorder::IsOutdated(const std::string& path, const files::KnownVersion& known) const {
  const mapping::AttachmentRules& rules = mapping_->attachments();
  return known.package != PackageOf(path) || never_arrived_.contains(known.listed_at) ||
         (!known.md5 && rules.Uses(HashKind::kMd5)) || (!known.sha1 && rules.Uses(HashKind::kSha1));
}

Result<std::vector<Document>> Recorder::ReadVersions(const std::string& package,
                                                     const std::string& path) {
  const std::string item = DocumentItem(EncodePath(path));
  const HistoryQuery query{.package = package,
                           .prefix = item,
                           .as_of = kNewestRecord,
                           .older = true,
                           .with_payload = true,
                           .older_max = kVersionsChecked};
  std::vector<Document> versions;
  const auto take = [&](const LoggedVersion& version) {
    if (version.item != item) return false;  // the shortest name comes first
    if (version.deleted) {
      versions.emplace_back();
    } else if (Result<Document> document = DecodeDocument(version.payload); document.ok()) {
      document->received_us = document->ReceivedUs(version.time_us);
      versions.push_back(*std::move(document));
    }
    return true;
  };
  RETURN_IF_ERROR(ReadLog([&](history::LogReader* log) {
    versions.clear();
    return log->Versions(query, take);
  }));
  return versions;
}

// When the log got this content under this path; 0: its newest version has another content.
Result<int64_t> Recorder::ReceivedBefore(const Document& document) {
  const auto known = known_.find(document.path);
  if (known == known_.end() || known->second.sha256 != document.sha256) return int64_t{0};
  int64_t received_us = known->second.received_us;
  if (received_us != 0) return received_us;
  // This recorder has appended it. The answer to an append does not tell the time.
  const std::string item = DocumentItem(EncodePath(document.path));
  const auto take = [&](const LoggedVersion& version) {
    if (version.item == item) received_us = version.time_us;
  };
  RETURN_IF_ERROR(ForEachLiving({}, known->second.package, item, take));
  return received_us;
}

void Recorder::Put(const Document& document, Batch* batch) const {
  const std::string package = PackageOf(document.path);
  const auto known = known_.find(document.path);
  if (known != known_.end() && known->second.package != package) {
    *batch->request.add_drafts() = DeletionOf(document.path, known->second);
  }
  *batch->request.add_drafts() =
      client::MakeDraft(v1::RECORD_KIND_PUT, package, DocumentItem(EncodePath(document.path)),
                        EncodeDocument(document));
  batch->changes.emplace_back(document.path, files::KnownFrom(package, document));
}

Result<Outcomes> Recorder::Record(const files::Tree& tree, Candidates* candidates,
                                  const IsOpenFn& is_open, const VanishedFiles& vanished) {
  bool knows_others = false;
  const auto admit = [&](const std::string& path, Status* refusal) -> Status {
    if (!std::exchange(knows_others, true)) RETURN_IF_ERROR(FindOtherDirectories());
    ASSIGN_OR_RETURN(const std::optional<Document> other, OfOtherDirectory(path));
    if (other) *refusal = CheckSameAs(*other, tree);
    return {};
  };
  Outcomes outcomes;
  ASSIGN_OR_RETURN(std::vector<ReadFileVersion> arrived,
                   transfers_.Continue(tree, candidates, {admit, is_open}, &outcomes));
  const Status appended = AppendArrived(vanished, &arrived, &outcomes);
  for (const auto& [document, facts] : arrived) {
    SetInode(document.path, facts.inode);
    if (!appended.ok()) transfers_.NoteLeftover(document);
  }
  RETURN_IF_ERROR(appended);
  return outcomes;
}

Status Recorder::AppendArrived(const VanishedFiles& vanished, std::vector<ReadFileVersion>* arrived,
                               Outcomes* outcomes) {
  if (arrived->empty()) return {};
  std::map<int64_t, std::vector<const files::KnownFile*>> gone;  // by the mtimes that have arrived
  for (const auto& [document, facts] : *arrived) gone.try_emplace(facts.mtime_ns);
  for (const auto& [path, since_ns] : vanished) {
    const auto file = known_.find(path);
    if (file != known_.end() && gone.contains(file->second.mtime_ns))
      gone[file->second.mtime_ns].push_back(&*file);
  }
  Batch batch;
  std::map<std::string, int64_t> damaged;  // with their ctimes
  for (auto& [document, facts] : *arrived) {
    ASSIGN_OR_RETURN(const files::ContentVerdict verdict,
                     Judge(document.path, document.sha256, facts, gone[facts.mtime_ns], &batch));
    if (verdict == files::ContentVerdict::kDamaged) {
      damaged[document.path] = facts.ctime_ns;
      transfers_.NoteLeftover(document);
      outcomes->emplace_back(document.path, Status(Code::kCorrupt, Msg("the disk has damaged it")));
      continue;
    }
    ASSIGN_OR_RETURN(document.received_us, ReceivedBefore(document));
    document.source = source_;
    document.ctime_ns = facts.ctime_ns;
    Put(document, &batch);
    outcomes->emplace_back(document.path, Status());
  }
  if (!batch.request.drafts().empty()) RETURN_IF_ERROR(Append(std::move(batch)));
  for (const auto& [path, ctime_ns] : damaged) SetCtime(path, ctime_ns);
  return {};
}

Status Recorder::Defer(const Status& why, Candidates* candidates) {
  const std::string largest = transfers_.Abandon();
  candidates->Defer(largest, MonoNs());
  // The error becomes an alarm's reason, which must name no file.
  if (!largest.empty())
    LogWarning("source={} {} waits: {}", source_, EncodePath(largest), why.ToString());
  return why;
}

// If no site reports its free space, another attempt shows it.
void Recorder::OfferWhatFits(Candidates* candidates) {
  is_writer_ = true;
  if (candidates->deferred() == 0 || MonoNs() < ask_space_ns_) return;
  const bool refreshed = cluster_.Refresh(client::kBriefRefresh).ok();
  const std::optional<uint64_t> free_bytes =
      refreshed ? client::SpaceForContents(cluster_, follower_.log()) : std::nullopt;
  candidates->ResumeDeferred(free_bytes.value_or(UINT64_MAX), MonoNs());
  ask_space_ns_ = MonoNs() + 2 * kSecondNs;
}

void Recorder::BecomeWriter(const std::string& dir, bool after_other_writer) {
  if (!uploader_.name.empty() && !after_other_writer) return;
  if (uploader_.name.empty())
    uploader_ = TakeUploaderName(follower_.log() + "/" + source_ + "/" + dir);
  claims_.BeginRun(uploader_.name);
  transfers_.Restart();
}

// After a failed append, nobody knows whether the log has its records until it is read again.
Status Recorder::GiveUpLeftovers(const Candidates& candidates) {
  if (!is_writer_ || !loaded_) return {};
  if (transfers_.ForgetLeftovers(candidates, MonoNs())) claims_.GiveUpAllBut(transfers_.Needed());
  return claims_.Send(&follower_, stop_);
}

// If another directory still has this path, makes its version the newest one, and returns true.
Result<bool> Recorder::LeaveToOther(const std::string& package, const std::string& path) {
  if (others_.empty() || files::IsOwnFile(path)) return false;
  ASSIGN_OR_RETURN(const std::vector<Document> before, ReadVersions(package, path));
  const Document* const held = files::StillHeld(before, others_);
  if (held == nullptr) return false;
  Document kept = *held;
  kept.left_by = source_;
  Batch batch;
  *batch.request.add_drafts() = client::MakeDraft(
      v1::RECORD_KIND_PUT, package, DocumentItem(EncodePath(path)), EncodeDocument(kept));
  RETURN_IF_ERROR(Append(std::move(batch)));
  // The other directory may have left the path to this one at the same time.
  ASSIGN_OR_RETURN(const std::vector<Document> after, ReadVersions(package, path));
  return files::StillHeld(after, others_) != nullptr;
}

Status Recorder::Delete(const std::vector<std::string>& paths) {
  RETURN_IF_ERROR(FindOtherDirectories());
  Batch batch;
  for (const std::string& path : paths) {
    const auto known = known_.find(path);
    if (known == known_.end()) continue;
    ASSIGN_OR_RETURN(const bool stays, LeaveToOther(known->second.package, path));
    if (stays) {
      known_.erase(known);
      continue;
    }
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
  const auto take = [&facts](const LoggedVersion& version) {
    facts[version.item] = version.payload;
  };
  RETURN_IF_ERROR(ForEachLiving(loaded_as_of_, kNoPackage, prefix, take));
  return facts;
}

Status Recorder::RecordMounts(std::set<std::string> mounts) {
  std::string lines;
  for (const std::string& path : mounts) lines += EncodePath(path) + "\n";
  RETURN_IF_ERROR(RecordFact(kMountsPrefix + source_, lines));
  mounts_ = std::move(mounts);
  return {};
}

Status Recorder::RecordMissing(MissingState missing) {
  RETURN_IF_ERROR(RecordFact(MissingFilesItem(source_), EncodeMissingState(missing)));
  missing_ = missing;
  return {};
}

Result<std::set<std::string>> Recorder::ReadLeftOut() {
  std::set<std::string> items;
  RETURN_IF_ERROR(ReadLog([&](history::LogReader* log) -> Status {
    ASSIGN_OR_RETURN(items, incidents::ReadLeftOut(log, source_, known_at_));
    return {};
  }));
  return items;
}

// A conditional append (optimistic concurrency): it succeeds only directly after `position_`, so a
// retry cannot append twice. `known_` changes only after the acknowledgement. Any other outcome
// leaves the log's state uncertain, and clears `loaded_`.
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
  known_at_ = answer->index();
  for (const files::SuspectContent& suspect : batch.suspects) {
    suspects_.Add(suspect);
    unhashed_.erase(suspect.path);
  }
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
