// SPDX-License-Identifier: Apache-2.0
#include "tools/copies/import_contents.h"

#include <algorithm>
#include <functional>
#include <map>
#include <memory>
#include <ranges>
#include <set>
#include <utility>

#include "proto/wire/limits.h"
#include "replicator/log/erasure_orders.h"
#include "replicator/schema/carrier.h"
#include "replicator/schema/limits.h"
#include "replicator/text/texts.h"
#include "tools/copies/carried_disk.h"
#include "tools/copies/contents_plan.h"

namespace kembar::copies {
namespace {

constexpr size_t kCarriedChunksInCall = 4'096;
constexpr uint64_t kUnreadNamedMax = 20;
constexpr client::Millis kCarriedShownEvery{250};
constexpr client::Millis kFreeSpacePollInterval{5'000};

// A chunk is "named" if a record at the site lists it. Unnamed chunks are taken only during the
// initial sync, when their records are still to come; otherwise they count as foreign.
class ContentsImporter {
 public:
  ContentsImporter(const client::LogHandle& handle, const CarriedDisk& disk, client::NodeView site)
      : handle_(handle),
        disk_(disk),
        site_(std::move(site)),
        node_(handle.cluster()->Stubs(site_.address)),
        done_{.site = site_.name} {}

  Result<ImportedContents> Run() {
    RETURN_IF_ERROR(AskSite());
    RETURN_IF_ERROR(AwaitLengthOfLog());
    RETURN_IF_ERROR(AwaitRecords());
    RETURN_IF_ERROR(AskSite());  // the captures of the last answer may be older than its records
    if (status().state() == v1::LOG_STATE_NO_PRIMARY) {
      Note(Msg(
          "warning: {} hears no primary site, so it may not know the newest files and releases.",
          {site_.name}));
    }
    RETURN_IF_ERROR(MissingOf({}).status());  // so that a missing right is told at once
    done_.initial_sync = AwaitsInitialSyncOfFiles(status());
    uint64_t unrecorded = 0;
    for (const auto& capture : status().proof().captures()) unrecorded += capture.left_bytes();
    const Status named = ReadNamed();
    // Without the right to read records, UseOf asks Blob.Needs.
    may_read_ = named.code() != Code::kDenied;
    if (may_read_) RETURN_IF_ERROR(named);
    RETURN_IF_ERROR(FindHeld());
    if (FeedsPrimary()) {
      Note(Msg(
          "warning: {} is the primary site. A disk saves network traffic only at a mirror site.",
          {site_.name}));
    }
    for (const CarriedDisk::File& file : disk_.files()) total_bytes_ += file.bytes;
    for (const std::string& path : disk_.unread()) {
      NoteUnread(path, Msg("it cannot be opened, or it is a symbolic link"));
    }
    for (const CarriedDisk::File& file : disk_.files()) {
      if (may_read_ && !done_.initial_sync && LackingBytes() == 0) break;
      RETURN_IF_ERROR(TakeFile(file));
    }
    RETURN_IF_ERROR(Flush());
    RETURN_IF_ERROR(FindHeld());  // the link has worked meanwhile
    // In a status, 0 bytes left also means "not known". `unrecorded` is what the agent has still to
    // send; unnamed chunks that a mirror now holds will not cross the link.
    const bool knows_rest = may_read_ || LackingBytes() != 0 || status().documents().missing() == 0;
    if (knows_rest && (!done_.initial_sync || unrecorded != 0)) {
      const uint64_t spared = FeedsPrimary() ? 0 : std::min(unrecorded, done_.unnamed_bytes);
      done_.left_bytes = LackingBytes() + unrecorded - spared;
    }
    return done_;
  }

 private:
  const v1::LogStatus& status() const { return *site_.Log(handle_.log()); }
  bool FeedsPrimary() const { return done_.initial_sync && status().role() == v1::ROLE_PRIMARY; }

  void Show(const Msg& line) {
    next_shown_ = client::Deadline::After(kCarriedShownEvery);
    handle_.audience()->Update(line);
  }
  void Note(const Msg& line) { handle_.audience()->Note(line); }
  void NoteUnread(const std::string& path, const Msg& why) {
    if (++done_.unread <= kUnreadNamedMax)
      Note(Msg("warning: {} was not read whole: {}", {path, why}));
  }

  // ---- What the site has -----------------------------------------------------------------------

  Status AskSite() {
    client::NodeView now = handle_.cluster()->Ask(site_.name);
    if (!now.reachable) return now.error.Prepend(Msg::Plain(site_.name));
    if (now.Log(handle_.log()) == nullptr) {
      return {Code::kNotFound, Msg("{} does not hold log {} yet", {site_.name, handle_.log()}),
              Msg("see kembarctl status")};
    }
    site_ = std::move(now);
    space_ = std::min(space_, SpaceForUnnamed(site_.status, status()));
    next_asked_ = client::Deadline::After(kFreeSpacePollInterval);
    return {};
  }

  // A restart makes a mirror forget how many records it still lacks.
  Status AwaitLengthOfLog() {
    for (const client::Deadline patience = handle_.deadline();;) {
      if (status().primary_last_index() != 0 ||
          handle_.cluster()->Primary(handle_.log()) != nullptr)
        return {};
      if (patience.expired()) {
        return {Code::kUnavailable,
                Msg("{} has not heard the primary site since its start, so it may not know all "
                    "releases",
                    {site_.name}),
                Msg("try again when the network is back. If the primary site is lost, first type: "
                    "kembarctl failover")};
      }
      client::WaitUnlessStopped({}, client::Deadline::After(kCarriedShownEvery).when());
      RETURN_IF_ERROR(AskSite());
    }
  }

  // Only all records tell which chunks are needed, and which were erased. The site has read them
  // when it has checked their documents.
  Status AwaitRecords() {
    uint64_t wanted = 0;
    for (const client::NodeView& node : handle_.cluster()->nodes()) {
      if (const v1::LogStatus* log = node.Log(handle_.log()))
        wanted = std::max(wanted, log->commit_index());
    }
    if (status().role() == v1::ROLE_MIRROR) {
      wanted = std::max(wanted, status().primary_last_index());
    }
    client::Deadline stuck = handle_.deadline();
    for (uint64_t reached = 0, polls = 0;; ++polls) {
      const uint64_t held = status().durable_index(), read = status().documents().checked_to();
      // A site without a primary commits nothing more.
      const bool alone = status().state() == v1::LOG_STATE_NO_PRIMARY && held >= wanted;
      if (read >= (alone ? status().commit_index() : wanted)) return {};
      if (std::exchange(reached, held + read) != held + read) stuck = handle_.deadline();
      // A site whose store is damaged checks no document for a long time.
      if (stuck.expired() && held >= wanted) return {};
      const Msg has =
          Msg("{} has {} of {} records", {site_.name, CountMsg(held), CountMsg(wanted)});
      if (stuck.expired()) {
        return {Code::kUnavailable, Msg("{}, and gets no more", {has}),
                Msg("see kembarctl status")};
      }
      if (polls > 1) Show(Msg("The records are sent over the network first: {}", {has}));
      client::WaitUnlessStopped({}, client::Deadline::After(kCarriedShownEvery).when());
      RETURN_IF_ERROR(AskSite());
    }
  }

  // Gives all versions of these items, in any order.
  Status ListRecords(const std::string& package, std::string_view prefix, bool past_damage,
                     const std::function<void(const RecordView&, const std::string&)>& each) const {
    v1::ListItemsRequest request = client::ItemsRequest(handle_.log(), {}, package, prefix);
    request.set_versions_max(UINT32_MAX);
    request.set_as_records(true);
    request.set_past_damage(past_damage);
    Status viewed;
    const auto take = [&](const v1::ListItemsResponse& answer) {
      for (const std::string& frame : answer.records()) {
        const Result<RecordView> record = ViewRecord(frame);
        viewed = record.status();
        if (!record.ok()) return false;
        each(*record, frame);
      }
      return true;
    };
    RETURN_IF_ERROR(client::ReadStream(node_->tender, &v1::Tender::Stub::ListItems, request, take));
    return viewed;
  }

  Status ReadNamed() {
    // In an initial sync, a damaged record would make erased contents look like new files.
    const bool past_damage = !done_.initial_sync;
    std::map<uint64_t, std::string> frames;
    RETURN_IF_ERROR(ListRecords(kNoPackage, kErasureItems, /*past_damage=*/false,
                                [&frames](const RecordView& record, const std::string& frame) {
                                  frames[record.index] = frame;
                                })
                        .Prepend(Msg("list the releases")));
    ErasureOrders orders(std::vector<NoteKey>(), status().control().log_uuid());
    for (const auto& [index, frame] : frames) orders.Take(*ViewRecord(frame));
    const ErasedPuts erased = orders.Ordered();
    return ListRecords("", kDocumentPrefix, past_damage,
                       [&](const RecordView& record, const std::string&) {
                         // A deletion names no chunk, and neither does a record that is no
                         // document.
                         const Result<Document> document = DecodeDocument(record.payload);
                         if (document.ok()) named_.Add(*document, erased.contains(record.index));
                       });
  }

  // The question also keeps chunks that no record names for another week.
  Result<std::set<Digest>> MissingOf(const std::vector<Digest>& digests) const {
    std::set<Digest> missing;
    for (size_t first = 0; first == 0 || first < digests.size(); first += kCarriedChunksInCall) {
      auto request = client::RequestFor<v1::ChunksRequest>(handle_.log());
      request.mutable_claim()->set_uploader(kCarrier);
      for (size_t i = first; i < std::min(digests.size(), first + kCarriedChunksInCall); ++i) {
        request.add_digests(std::string(AsBytes(digests[i])));
      }
      ASSIGN_OR_RETURN(const v1::MissingResponse answer,
                       client::Call(node_->blob.get(), &v1::Blob::Stub::Missing, request,
                                    handle_.timeout(), Msg("ask what is missing")));
      for (const std::string& digest : answer.digests()) {
        if (digest.size() == sizeof(Digest)) missing.insert(DigestFromBytes(digest));
      }
    }
    return missing;
  }

  // Without the right to read the records, the site is asked about each chunk.
  Result<ChunkUse> UseOf(const Digest& digest) const {
    if (may_read_) return named_.UseOf(digest);
    auto request = client::RequestFor<v1::ChunksRequest>(handle_.log());
    request.add_digests(std::string(AsBytes(digest)));
    ASSIGN_OR_RETURN(const v1::NeedsResponse answer,
                     client::Call(node_->blob.get(), &v1::Blob::Stub::Needs, request,
                                  handle_.timeout(), Msg("ask what is missing")));
    if (!answer.needed().empty()) return ChunkUse::kLacking;  // Flush asks whether it is held
    return answer.released().empty() ? ChunkUse::kUnnamed : ChunkUse::kErased;
  }
  uint64_t LackingBytes() const {
    return may_read_ ? named_.lacking_bytes() : status().documents().left_bytes();
  }

  Status FindHeld() {
    if (!may_read_) return AskSite();
    const std::vector<Digest> asked = named_.Lacking();
    ASSIGN_OR_RETURN(const std::set<Digest> missing, MissingOf(asked));
    for (const Digest& digest : asked) {
      if (!missing.contains(digest)) named_.NoteHeld(digest);
    }
    return {};
  }

  // ---- Taking chunks ---------------------------------------------------------------------------

  // The chunks that records name have the first right to the disk space.
  bool Fits(uint64_t bytes) const { return bytes + LackingBytes() <= space_; }

  // False: the disk has failed. An error is one of `each`.
  Result<bool> ReadCarried(const CarriedDisk::File& file, const CarriedDisk::EachChunk& each) {
    Status taken;
    const Status read = disk_.Read(file, [&](const Digest& digest, std::string_view bytes) {
      return taken = each(digest, bytes);
    });
    RETURN_IF_ERROR(taken);
    if (!read.ok()) NoteUnread(file.path, read.what());
    return read.ok();
  }

  // Half a file is of no use, and half a dump would take the space of all bids.
  Status TakeFile(const CarriedDisk::File& file) {
    // If the file may not fit, read it twice: first to see whether all its new unnamed chunks do.
    std::set<Digest> too_much;
    if (done_.initial_sync && !file.is_export && !Fits(waiting_bytes_ + file.bytes)) {
      RETURN_IF_ERROR(Flush());
      std::vector<Digest> unnamed;
      const auto list = [&](const Digest& digest, std::string_view) {
        ASSIGN_OR_RETURN(const ChunkUse use, UseOf(digest));
        if (use == ChunkUse::kUnnamed) unnamed.push_back(digest);
        return Status();
      };
      ASSIGN_OR_RETURN(const bool readable, ReadCarried(file, list));
      if (!readable) return {};
      ASSIGN_OR_RETURN(too_much, MissingOf(unnamed));
      if (Fits(std::min<uint64_t>(file.bytes, too_much.size() * kChunkBytesMax))) too_much.clear();
    }
    const auto take = [&](const Digest& digest, std::string_view bytes) {
      done_.read_bytes += bytes.size();
      if (next_shown_.expired()) {
        Show(Msg(
            "Read {} of {}, and stored {}",
            {BytesMsg(done_.read_bytes), BytesMsg(total_bytes_), BytesMsg(done_.stored_bytes)}));
      }
      if (!too_much.contains(digest)) return TakeChunk(digest, bytes);
      done_.no_space_bytes += bytes.size();
      return Status();
    };
    return ReadCarried(file, take).status();
  }

  Status TakeChunk(const Digest& digest, std::string_view bytes) {
    if (waiting_bytes_ + bytes.size() > kPutBytesMax || waiting_.size() == kCarriedChunksInCall) {
      RETURN_IF_ERROR(Flush());
    }
    ASSIGN_OR_RETURN(const ChunkUse use, UseOf(digest));
    if (use == ChunkUse::kErased) {
      done_.erased_bytes += bytes.size();
    } else if (use == ChunkUse::kUnnamed && !done_.initial_sync) {
      done_.foreign_bytes += bytes.size();
    } else if (use != ChunkUse::kHeld) {
      waiting_bytes_ += waiting_.emplace_back(digest, bytes).second.size();
    }
    return {};
  }

  Status Flush() {
    if (waiting_.empty()) return {};
    if (done_.initial_sync && next_asked_.expired()) RETURN_IF_ERROR(AskSite());
    std::vector<Digest> digests(std::from_range, std::views::keys(waiting_));
    ASSIGN_OR_RETURN(std::set<Digest> missing, MissingOf(digests));
    auto request = client::RequestFor<v1::PutRequest>(handle_.log());
    request.mutable_claim()->set_uploader(kCarrier);
    waiting_bytes_ = 0;
    for (auto& [digest, bytes] : std::exchange(waiting_, {})) {
      ASSIGN_OR_RETURN(const ChunkUse use, UseOf(digest));
      if (use != ChunkUse::kUnnamed) {
        named_.NoteHeld(digest);
      } else if (missing.contains(digest) && !Fits(bytes.size())) {
        done_.no_space_bytes += bytes.size();
        continue;
      } else {
        done_.unnamed_bytes += bytes.size();
      }
      if (missing.erase(digest) == 0) continue;
      space_ -= std::min<uint64_t>(space_, bytes.size());
      done_.stored_bytes += bytes.size();
      request.add_chunks(std::move(bytes));
    }
    return request.chunks().empty() ? Status() : Put(request);
  }

  // A disk is faster than the way from a hub to its bucket, so such a hub is full now and then. A
  // site near its quota refuses chunks while it measures the log.
  Status Put(const v1::PutRequest& request) const {
    for (const client::Deadline patience = handle_.deadline();;) {
      Status put = client::Call(node_->blob.get(), &v1::Blob::Stub::Put, request, handle_.timeout(),
                                Msg("send chunks"))
                       .status();
      if (put.ok()) return put;
      const bool passes = IsRetryable(put.code()) ||
                          (put.code() == Code::kFull && site_.status.disk().has_bucket());
      if (!passes || patience.expired()) {
        return put.WithHint(Msg("remove the cause, and type the command again: it continues"));
      }
      client::WaitUnlessStopped({}, client::Deadline::After(kCarriedShownEvery).when());
    }
  }

  const client::LogHandle& handle_;
  const CarriedDisk& disk_;
  client::NodeView site_;
  const std::shared_ptr<client::NodeStubs> node_;
  ImportedContents done_;
  bool may_read_ = true;  // false: `named_` lacks the records
  NamedContents named_;
  uint64_t space_ = UINT64_MAX;  // what is left of SpaceForUnnamed
  uint64_t total_bytes_ = 0;
  std::vector<std::pair<Digest, std::string>> waiting_;  // the chunks for the next call
  uint64_t waiting_bytes_ = 0;
  client::Deadline next_shown_ = client::Deadline::After({});
  client::Deadline next_asked_ = client::Deadline::After({});
};

}  // namespace

Result<ImportedContents> ImportContents(const client::LogHandle& handle, const std::string& dir,
                                        const std::vector<std::string>& exclude) {
  RETURN_IF_ERROR(handle.Open());
  ASSIGN_OR_RETURN(const client::NodeView* site, handle.Site(handle.at()));
  ASSIGN_OR_RETURN(const CarriedDisk disk, CarriedDisk::Open(dir, handle.log(), exclude));
  ContentsImporter importer(handle, disk, *site);
  Result<ImportedContents> done = importer.Run();
  handle.audience()->Update({});
  return done;
}

}  // namespace kembar::copies
