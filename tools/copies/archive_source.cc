// SPDX-License-Identifier: Apache-2.0
#include "tools/copies/archive_source.h"

#include <algorithm>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "replicator/log/items.h"
#include "tools/common/client/erased_contents.h"
#include "tools/common/client/fetcher.h"
#include "tools/common/history/frames.h"
#include "tools/common/history/log_reader.h"
#include "tools/copies/archive/format.h"

namespace kembar::copies {
namespace {

class NodeArchiveSource final : public archive::ArchiveSource {
 public:
  NodeArchiveSource(const client::LogHandle& handle, const client::NodeView& node, bool past_damage)
      : handle_(handle),
        site_(node.name),
        node_(handle.cluster()->Stubs(node.address)),
        past_damage_(past_damage) {
    const client::NodeView* const primary = handle.cluster()->Primary(log());
    is_primary_ = primary != nullptr && primary->name == site_;
  }

  Result<Reach> Now() override {
    const client::NodeView view = handle_.cluster()->Ask(site_);
    if (!view.reachable) return view.error.Prepend(Msg::Plain(site_));
    const v1::LogStatus* const status = view.Log(log());
    if (status == nullptr || status->commit_index() == 0) {
      return Status(Code::kUnavailable,
                    Msg("{} has no committed record of log {}", {site_, log()}));
    }
    is_protected_ = status->state() == v1::LOG_STATE_PROTECTED;
    has_primary_ = status->state() != v1::LOG_STATE_NO_PRIMARY;
    // Only the primary knows where the log ends. A mirror may merely be behind.
    const bool leads = is_primary_ && status->role() == v1::ROLE_PRIMARY;
    return Reach{status->commit_index(), leads ? status->last_index() : UINT64_MAX};
  }

  Result<Digest> RootAt(uint64_t records) override {
    auto request = client::RequestFor<v1::TreeProofRequest>(log());
    request.set_size(records);
    ASSIGN_OR_RETURN(const auto proof,
                     client::Call(node_->tender.get(), &v1::Tender::Stub::TreeProof, request,
                                  handle_.timeout(), Msg("ask for the Merkle root")));
    if (proof.root().size() == sizeof(Digest)) return DigestFromBytes(proof.root());
    return Status(Code::kUnavailable, Msg("the node has not sent its newest records"));
  }

  Status Read(uint64_t from, uint64_t to, const std::function<bool(Entry)>& each) override {
    const Status read = history::ReadFrames(
        node_.get(), log(), {from, to, past_damage_},
        [&each](v1::Record& record) { return each({.frame = std::move(*record.mutable_frame())}); },
        [&each](const v1::LostRecords& lost) {
          return each({.last_lost = lost.last_index(), .edge = lost.edge()});
        });
    return read.code() != Code::kCorrupt
               ? read.Prepend(Msg::Plain(site_))
               : read.Prepend(Msg::Plain(site_))
                     .WithHint(Msg("name another site with --at; if no site has these records: "
                                   "--past-damage"));
  }

  Status ReadChunks(std::span<const Digest> digests,
                    const std::function<void(const Digest&, std::string)>& each) override {
    // The archive owes what no site can give now, and asks for it in the next run.
    const auto take = [&each](const Digest& digest, std::string bytes) {
      each(digest, std::move(bytes));
      return Status();
    };
    return fetcher_.FetchAll(digests, take).Prepend(Msg("read the documents"));
  }

  // Asks the node in batches. If it cannot tell, the rest is answered from one listing of all
  // documents, which is cached for later calls up to the same record.
  Result<std::vector<uint64_t>> FirstUses(std::span<const Digest> digests, uint64_t to) override {
    constexpr size_t kAskedAtOnce = 8'192;
    std::vector<uint64_t> uses;
    if (to > listed_to_) listed_.reset();
    while (uses.size() < digests.size() && !listed_) {
      auto request = client::RequestFor<v1::ChunksRequest>(log());
      const std::span<const Digest> rest = digests.subspan(uses.size());
      for (const Digest& digest : rest.first(std::min(kAskedAtOnce, rest.size()))) {
        request.add_digests(std::string(AsBytes(digest)));
      }
      const auto answer = client::Call(node_->blob.get(), &v1::Blob::Stub::FirstUses, request,
                                       handle_.timeout(), Msg::Plain(site_));
      // A node that has just started may be behind.
      if (!answer.ok() || answer->checked_to() < to ||
          answer->indices_size() != request.digests_size()) {
        RETURN_IF_ERROR(ListFirstUses(to));
        break;
      }
      for (const uint64_t index : answer->indices()) uses.push_back(index <= to ? index : 0);
    }
    for (const Digest& digest : digests.subspan(uses.size())) {
      const auto found = listed_->find(digest);
      uses.push_back(found == listed_->end() || found->second > to ? 0 : found->second);
    }
    return uses;
  }

  Result<ErasedContents> ReadErased() override {
    return client::ReadErasedContents(handle_.cluster()->Holders(log(), node_), log())
        .Prepend(Msg::Plain(site_));
  }

  // A note that a mirror has cosigned is worth the wait, unless no mirror keeps up.
  Result<KeptCheckpoints> Checkpoints(uint64_t records) override {
    constexpr client::Millis kSigningTakesAtMost(15'000);
    const client::Deadline give_up = handle_.deadline().Within(kSigningTakesAtMost);
    for (client::Backoff backoff(client::Millis(20), client::Millis(100));;) {
      const auto answer = client::Call(node_->checkpoints.get(), &v1::Checkpoints::Stub::Get,
                                       client::RequestFor<v1::CheckpointsRequest>(log()),
                                       handle_.timeout(), Msg("ask for the checkpoint"));
      RETURN_IF_ERROR(answer.status());
      std::string text;
      for (const std::string& key : answer->keys()) text += key + "\n";
      text += "\n" + answer->cosigned();
      if (answer->newest() != answer->cosigned()) text += "\n" + answer->newest();
      ASSIGN_OR_RETURN(KeptCheckpoints kept, ParseKeptCheckpoints(text).Prepend(Msg::Plain(site_)));
      const auto awaited =
          ParseCheckpointNote(is_protected_ ? answer->cosigned() : answer->newest());
      if ((awaited.ok() && awaited->checkpoint.size >= records) || !has_primary_ ||
          !backoff.Wait(give_up)) {
        return kept;
      }
    }
  }

 private:
  const std::string& log() const { return handle_.log(); }

  // Reads every version of every document.
  Status ListFirstUses(uint64_t to) {
    std::map<Digest, uint64_t> uses;
    const auto take = [&uses](const LoggedVersion& one) {
      if (one.deleted) return true;
      for (const Digest& chunk : ChunksNamedBy(RecordKind::kPut, one.item, one.payload)) {
        uint64_t& first = uses.try_emplace(chunk, one.index).first->second;
        first = std::min(first, one.index);
      }
      return true;
    };
    RETURN_IF_ERROR(
        history::LogReader(node_, log(), SkippingDamage())
            .Versions({.prefix = kDocumentPrefix, .as_of = to, .older = true, .any_order = true},
                      take)
            .Prepend(Msg::Plain(site_)));
    listed_ = std::move(uses);
    listed_to_ = to;
    return {};
  }

  const client::LogHandle handle_;
  const std::string site_;
  const std::shared_ptr<client::NodeStubs> node_;
  const bool past_damage_;
  const client::Fetcher fetcher_{log(), handle_.cluster()->Holders(log(), node_)};
  std::optional<std::map<Digest, uint64_t>> listed_;  // the result of ListFirstUses
  uint64_t listed_to_ = 0;
  bool is_primary_ = false;
  bool is_protected_ = false;
  bool has_primary_ = true;  // only a primary signs
};

}  // namespace

Result<std::unique_ptr<archive::ArchiveSource>> OpenArchiveSource(const client::LogHandle& handle,
                                                                  const std::string& own_site,
                                                                  bool past_damage) {
  ASSIGN_OR_RETURN(const client::NodeView* node, handle.BestNode());
  const client::NodeView* const here = handle.cluster()->Find(own_site);
  if (!handle.at().empty()) {
    ASSIGN_OR_RETURN(node, handle.Site(handle.at()));
  } else if (here != nullptr && here->Log(handle.log()) != nullptr) {
    node = here;
  }
  return std::unique_ptr<archive::ArchiveSource>(
      std::make_unique<NodeArchiveSource>(handle, *node, past_damage));
}

}  // namespace kembar::copies
