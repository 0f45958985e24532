// SPDX-License-Identifier: Apache-2.0
#include "tools/agent/documents/transfers.h"

#include <algorithm>

#include "node/service/clock.h"
#include "replicator/log/record.h"
#include "replicator/schema/items.h"
#include "replicator/schema/limits.h"

namespace kembar::documents {
namespace {

constexpr size_t kReadyFilesSeen = 2'048;  // more than the slices of one size hold
constexpr size_t kSliceFilesMax = 256;
constexpr size_t kSlicePayloadMax = size_t{2} << 20;  // of the records of its files
constexpr int64_t kSliceReadNs = kSecondNs;
// One slice travels while the next is read. An urgent file that passes them counts only the slices
// of files that are not larger than itself, so that those cannot take its place.
constexpr size_t kSlicesQueued = 2, kSlicesPassing = 3;
constexpr size_t kBegunFilesMax = 16;
constexpr int64_t kLeftoverCheckNs = 5 * kSecondNs;  // a moved file is a candidate by then
// How long a turn waits for a slice that it has just sent, and for an earlier one.
constexpr client::Millis kNewSliceWait(500), kOldSliceWait(200);
// A slice is read this long before the rate limit lets it leave.
constexpr client::Millis kReadAhead(100);

}  // namespace

// Reads files into one slice, and gives their chunks to the uploader.
class Transfers::Filler {
 public:
  Filler(Transfers* owner, const files::Tree& tree, Candidates* candidates,
         const Questions& questions, Slice* slice, Outcomes* failed)
      : owner_(*owner),
        tree_(tree),
        candidates_(*candidates),
        questions_(questions),
        slice_(*slice),
        failed_(*failed) {}

  // Returns the digests that the sites must hold before the finished files are recorded.
  Result<std::set<std::string>> Fill(std::span<const ReadyFile> ready) {
    for (const ReadyFile& file : ready) {
      if (owner_.finished_.contains(file.path)) continue;
      if (!slice_.unfinished.empty() || MonoNs() >= until_ns_) break;
      // These limits do not apply to the first file, so that a slice makes progress.
      if (!slice_.finished.empty()) {
        if (slice_.finished.size() >= kSliceFilesMax || payload_ >= kSlicePayloadMax) break;
        // An urgent file must not wait for a larger one of its own slice.
        if (slice_.urgency != 0 && files::SizeClass(file.bytes) > slice_.size_class) break;
        ASSIGN_OR_RETURN(const bool fits, HasCapacity(file.bytes));
        if (!fits) break;
      }
      RETURN_IF_ERROR(Take(file.path));
    }
    if (!read_.empty()) slice_.syncing = owner_.disk_.Begin(tree_, std::exchange(read_, {}));
    RETURN_IF_ERROR(owner_.uploader_.Flush());
    slice_.sent = Sent();
    slice_.digests = owner_.uploader_.TakeDigests();
    digests_.insert(slice_.digests.begin(), slice_.digests.end());
    return std::move(digests_);
  }

 private:
  uint64_t Sent() const { return owner_.totals().bytes_sent - sent_before_; }

  // Chunks that the primary has already take no space.
  Result<bool> HasCapacity(uint64_t bytes) {
    if (counted_ + bytes <= capacity_) return true;
    RETURN_IF_ERROR(owner_.uploader_.Flush());
    counted_ = Sent();
    return counted_ == 0 || counted_ + bytes <= capacity_;
  }

  // An error concerns the upload, and not this file.
  Status Take(const std::string& path) {
    if (!owner_.begun_.contains(path)) {
      Status refusal;
      RETURN_IF_ERROR(questions_.admit(path, &refusal));
      if (!refusal.ok()) return Fail(path, refusal);
      owner_.begun_[path] = std::make_unique<Reading>(
          Reading{files::DocumentReader(tree_, path),
                  files::WeakHashes(owner_.rules_.Uses(HashKind::kMd5),
                                    owner_.rules_.Uses(HashKind::kSha1))});
    }
    Reading* const reading = owner_.begun_.at(path).get();
    files::DocumentReader& reader = reading->reader;
    slice_.unfinished = path;
    if (path != kCanaryFile) slice_.only_canary = false;
    while (true) {
      Result<std::string> chunk = reader.Next();
      if (!chunk.ok()) return Fail(path, chunk.status());
      if (chunk->empty()) return Finish(path, reading);
      counted_ += chunk->size();
      slice_.bytes += chunk->size();
      reading->hashes.Update(*chunk);
      RETURN_IF_ERROR(owner_.uploader_.Add(reader.document().chunks.back(), *std::move(chunk)));
      if (reader.rest() == 0) continue;
      ASSIGN_OR_RETURN(const bool fits,
                       HasCapacity(std::min<uint64_t>(reader.rest(), kChunkBytesMax)));
      if (!fits || MonoNs() >= until_ns_) break;
    }
    candidates_.NoteRest(path, reader.rest() + kChunkBytesMax);  // a part is still on the link
    return {};
  }

  Status Finish(const std::string& path, Reading* reading) {
    ReadFileVersion file{reading->reader.document(), reading->reader.facts()};
    // Its name may belong to a different file by now.
    const Result<files::FileFacts> now = tree_.Stat(path);
    if (!now.ok()) return Fail(path, now.status());
    // A program may have begun to write it again after it had settled. Half a file is no version.
    const bool settled = reading->reader.facts() == candidates_.Settled(path);
    if (!settled || !files::IsAsKnown(files::KnownFrom(kNoPackage, file.document), *now)) {
      return Fail(path, Status(Code::kUnavailable, Msg("it changed while it was read")));
    }
    RETURN_IF_ERROR(reading->hashes.Finish(&file.document));
    file.document.open = questions_.is_open(path);
    candidates_.NoteRead(path);
    // All chunks are asked for, because a site may have changed since the earlier slices.
    for (const Digest& digest : file.document.chunks) digests_.emplace(AsBytes(digest));
    payload_ += 3 * path.size() + file.document.chunks.size() * sizeof(Digest);
    read_.push_back({path, reading->reader.TakeFile(), file.facts});
    slice_.finished.push_back(std::move(file));
    slice_.unfinished.clear();
    owner_.begun_.erase(path);
    return {};
  }

  Status Fail(const std::string& path, const Status& why) {
    slice_.unfinished.clear();
    owner_.Drop(path);
    failed_.emplace_back(path, why);
    return {};
  }

  Transfers& owner_;
  const files::Tree& tree_;
  Candidates& candidates_;
  const Questions& questions_;
  Slice& slice_;
  Outcomes& failed_;
  const uint64_t capacity_ = owner_.SliceBytes();
  const uint64_t sent_before_ = owner_.totals().bytes_sent;
  const int64_t until_ns_ = MonoNs() + kSliceReadNs;
  uint64_t counted_ = 0;  // bytes that were sent, or may have to be
  size_t payload_ = 0;
  std::set<std::string> digests_;
  std::vector<DiskSync::Entry> read_;  // the finished files stay open, because they may be moved
};

bool Transfers::Slice::Wait(client::Millis longest) const {
  const auto until = std::chrono::steady_clock::now() + longest;
  return mirror_wait->Wait(longest) &&
         (!syncing.valid() || syncing.wait_until(until) == std::future_status::ready);
}

Transfers::Transfers(client::PrimaryFollower* follower, files::UploadOptions options,
                     const mapping::AttachmentRules* rules, DiskSync* disk, std::stop_token stop)
    : follower_(follower),
      options_(options),
      rules_(*rules),
      disk_(*disk),
      stop_(std::move(stop)),
      uploader_(follower, options, stop_) {}

Result<std::vector<ReadFileVersion>> Transfers::Continue(const files::Tree& tree,
                                                         Candidates* candidates,
                                                         const Questions& questions,
                                                         Outcomes* failed) {
  DropChanged(tree, failed);
  const Result<client::Millis> wait = SendSlice(tree, candidates, questions, failed);
  if (!wait.ok()) uploader_.Clear();
  RETURN_IF_ERROR(wait.status().Prepend(Msg("upload")));
  return Await(*wait);
}

// A file that was read to its end is a true version, and is recorded whatever has become of it.
void Transfers::DropChanged(const files::Tree& tree, Outcomes* failed) {
  for (auto next = begun_.begin(); next != begun_.end();) {
    const auto file = next++;
    const Result<files::FileFacts> now = tree.Stat(file->first);
    if (now.ok() && *now == file->second->reader.facts()) continue;
    const Status changed(Code::kUnavailable, Msg("it changed while it was read"));
    Drop(failed->emplace_back(file->first, now.ok() ? changed : now.status()).first);
  }
}

void Transfers::Drop(const std::string& path) {
  slices_.remove_if(
      [&path](const Slice& slice) { return slice.unfinished == path && slice.finished.empty(); });
  if (const auto begun = begun_.extract(path)) NoteLeftover(begun.mapped()->reader.document());
}

void Transfers::NoteLeftover(const Document& document) {
  Leftover& leftover = leftovers_[document.path];
  leftover.size = document.size;
  leftover.check_at_ns = MonoNs() + kLeftoverCheckNs;
  // An earlier attempt may have come further.
  leftover.chunks.resize(std::max(leftover.chunks.size(), document.chunks.size()));
  std::ranges::copy(document.chunks, leftover.chunks.begin());
}

bool Transfers::ForgetLeftovers(const Candidates& candidates, int64_t now_ns) {
  for (auto next = leftovers_.begin(); next != leftovers_.end();) {
    const auto one = next++;
    if (now_ns < one->second.check_at_ns) continue;
    one->second.check_at_ns = now_ns + kLeftoverCheckNs;
    if (candidates.HasOneLike(one->first, one->second.size)) continue;
    leftovers_.erase(one);
    has_forgotten_ = true;
  }
  // What an earlier process has sent is given up only when no ordinary candidate could reuse it.
  const bool is_idle = candidates.size() <= candidates.restless().size() + candidates.deferred();
  if (is_idle && std::exchange(restarted_, false)) has_forgotten_ = true;
  return std::exchange(has_forgotten_, false);
}

std::string Transfers::Abandon() {
  Clear();
  has_forgotten_ = true;
  const std::map<std::string, Leftover> all = std::exchange(leftovers_, {});
  const auto largest =
      std::ranges::max_element(all, {}, [](const auto& one) { return one.second.size; });
  return largest == all.end() ? std::string() : largest->first;
}

void Transfers::Restart() {
  Clear();
  restarted_ = true;
}

std::set<std::string> Transfers::Needed() const {
  std::set<std::string> digests;
  const auto add = [&digests](const std::vector<Digest>& chunks) {
    for (const Digest& chunk : chunks) digests.emplace(AsBytes(chunk));
  };
  for (const auto& [path, leftover] : leftovers_) add(leftover.chunks);
  for (const auto& [path, reading] : begun_) add(reading->reader.document().chunks);
  for (const Slice& slice : slices_) {
    for (const ReadFileVersion& file : slice.finished) add(file.document.chunks);
  }
  return digests;
}

void Transfers::Clear() {
  for (const auto& [path, reading] : begun_) NoteLeftover(reading->reader.document());
  for (const Slice& slice : slices_) {
    for (const ReadFileVersion& file : slice.finished) NoteLeftover(file.document);
  }
  slices_.clear();
  finished_.clear();
  begun_.clear();
  trouble_ = {};
}

// Only the bytes that the primary lacked tell how fast the link is.
void Transfers::CountConfirmed(double share, Slice* slice) {
  if (share <= slice->confirmed || slice->only_canary) return;
  const double more = share - std::exchange(slice->confirmed, share);
  ++progress_.confirmations;
  progress_.confirmed_bytes += static_cast<uint64_t>(more * static_cast<double>(slice->sent));
}

TransferProgress Transfers::progress() const {
  TransferProgress progress = progress_;
  for (const Slice& slice : slices_) {
    progress.unconfirmed_bytes +=
        static_cast<uint64_t>((1 - slice.confirmed) * static_cast<double>(slice.bytes));
  }
  return progress;
}

uint64_t Transfers::SliceBytes() const {
  return options_.bytes_per_s > 0 ? std::min(slice_bytes_, options_.bytes_per_s) : slice_bytes_;
}

Result<client::Millis> Transfers::SendSlice(const files::Tree& tree, Candidates* candidates,
                                            const Questions& questions, Outcomes* failed) {
  const std::vector<ReadyFile> ready = candidates->NextFiles(kReadyFilesSeen);
  const auto first = std::ranges::find_if(
      ready, [this](const ReadyFile& file) { return !finished_.contains(file.path); });
  if (first == ready.end()) return waiting() ? kOldSliceWait : client::Millis(0);
  // It may overtake the slices in flight if it heads the queue, and none has a part of it.
  const bool passes = first->urgent && first == ready.begin() &&
                      std::ranges::count(slices_, first->path, &Slice::unfinished) == 0;
  const int size_class = files::SizeClass(first->bytes);
  const auto counts = [&](const Slice& one) { return !passes || one.size_class <= size_class; };
  const auto ahead = static_cast<size_t>(std::ranges::count_if(slices_, counts));
  if (ahead >= (passes ? kSlicesPassing : kSlicesQueued)) return kOldSliceWait;

  // A small file borrows from the rate limit, so that it need not wait after a large chunk.
  const bool borrows = passes && first->bytes <= kChunkBytesMax;
  const uint64_t credit = borrows ? 2 * std::max<uint64_t>(SliceBytes(), kChunkBytesMax) : 0;
  const client::Millis pause = uploader_.Pause(credit) - kReadAhead;
  if (pause > client::Millis(0)) return std::min(pause, kOldSliceWait);
  if (borrows) uploader_.Expedite();

  Slice slice{.size_class = size_class, .began_ns = MonoNs()};
  // The mirrors get the slices in the order of the candidates. One that follows another keeps its
  // place behind it.
  if (first->urgent) {
    const bool follows = !passes && waiting() && slices_.back().urgency != 0;
    slice.urgency = follows ? slices_.back().urgency : static_cast<uint64_t>(WallUs());
  }
  Filler filler(this, tree, candidates, questions, &slice, failed);
  const Result<std::set<std::string>> digests = filler.Fill({first, ready.end()});
  if (!digests.ok()) {
    Drop(slice.unfinished);  // the primary may lack what was read of it
    for (const ReadFileVersion& file : slice.finished) NoteLeftover(file.document);
    return digests.status();
  }
  if (slice.finished.empty() && slice.unfinished.empty()) return client::Millis(0);

  slice.mirror_wait = std::make_unique<files::MirrorWait>(
      *follower_, *digests, slice.urgency, options_.timeout,
      options_.claims == nullptr ? v1::UploadClaim() : options_.claims->current(), slice.digests);
  for (const ReadFileVersion& file : slice.finished)
    finished_[file.document.path] = file.facts.inode;
  // After a full slice, more files wait. They are read while this one travels and is synced.
  const bool is_awaited = !slice.finished.empty() && slice.finished.size() < kSliceFilesMax;
  slices_.push_back(std::move(slice));
  if (begun_.size() > kBegunFilesMax) {
    // The primary keeps what it has got of this file, so it is only read again.
    const auto least = std::ranges::min_element(
        begun_, {}, [](const auto& file) { return file.second->reader.document().chunks.size(); });
    NoteLeftover(least->second->reader.document());
    begun_.erase(least);
  }
  return is_awaited ? kNewSliceWait : client::Millis(0);
}

Result<std::vector<ReadFileVersion>> Transfers::Await(client::Millis wait) {
  if (slices_.empty()) {
    trouble_ = {};
    client::WaitUnlessStopped(stop_, std::chrono::steady_clock::now() + wait);
    return std::vector<ReadFileVersion>();
  }
  for (Slice& one : slices_) CountConfirmed(one.mirror_wait->confirmed(), &one);
  const auto has_ended = [](const Slice& one) { return one.Wait(client::Millis(0)); };
  auto slice = std::ranges::max_element(slices_, {}, &Slice::urgency);
  const bool other_has_ended = std::ranges::any_of(slices_, has_ended);
  if (!slice->Wait(other_has_ended ? client::Millis(0) : wait)) {
    slice = std::ranges::find_if(slices_, has_ended);
  }
  if (slice == slices_.end()) {
    RETURN_IF_ERROR(trouble_);
    return std::vector<ReadFileVersion>();
  }
  trouble_ = slice->mirror_wait->result();
  if (!trouble_.ok()) {
    // The slice follows the primary automatically. A former primary may still take our chunks.
    follower_->Failed();
    // All that have failed try again, so that none of them reports an old failure later.
    for (Slice& one : slices_) {
      if (has_ended(one) && IsRetryable(one.mirror_wait->result().code()))
        one.mirror_wait->Repeat();
    }
    Status failure = trouble_;
    if (!IsRetryable(failure.code())) Clear();
    return failure;
  }
  CountConfirmed(1, &*slice);
  slice_bytes_ = files::NextSliceBytes(slice_bytes_, slice->sent, MonoNs() - slice->began_ns);
  std::vector<ReadFileVersion> files = std::move(slice->finished);
  for (const ReadFileVersion& file : files) finished_.erase(file.document.path);
  slices_.erase(slice);
  return files;
}

}  // namespace kembar::documents
