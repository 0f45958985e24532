// SPDX-License-Identifier: Apache-2.0
#include "tools/copies/archive_source.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "tools/archive/format.h"
#include "tools/client/fetcher.h"

namespace kembar::ctl {
namespace {

class NodeArchiveSource final : public archive::Source {
 public:
  NodeArchiveSource(Context* context, const client::NodeView& node, bool past_damage)
      : context_(context),
        site_(node.name),
        node_(context->cluster()->Stubs(node.address)),
        past_damage_(past_damage) {
    const client::NodeView* const primary = context->cluster()->Primary(log());
    is_primary_ = primary != nullptr && primary->name == site_;
  }

  Result<Reach> Now() override {
    const client::NodeView view = context_->cluster()->Ask(site_);
    if (!view.reachable) return view.error.Prepend(site_);
    const v1::LogStatus* const status = view.Log(log());
    if (status == nullptr || status->commit_index() == 0) {
      return Status(Code::kUnavailable, site_ + " has no committed record of log " + log());
    }
    is_protected_ = status->state() == v1::LOG_STATE_PROTECTED;
    const bool leads = is_primary_ && status->role() == v1::ROLE_PRIMARY;
    return Reach{status->commit_index(), leads ? status->last_index() : UINT64_MAX};
  }

  Result<Digest> RootAt(uint64_t records) override {
    auto request = client::RequestFor<v1::TreeProofRequest>(log());
    request.set_size(records);
    const auto proof = Call(node_->tender.get(), &v1::Tender::Stub::TreeProof, request,
                            context_->timeout(), "ask for the Merkle root");
    if (proof.ok() && proof->root().size() == sizeof(Digest)) return DigestFromBytes(proof->root());
    if (proof.status().code() != Code::kUnimplemented) RETURN_IF_ERROR(proof.status());
    // An older node gives only its records.
    merkle::Frontier tree;
    RETURN_IF_ERROR(Read(1, records, [&tree](const Entry& entry) {
      if (!entry.frame.empty()) {
        archive::AddToTree(entry.frame, &tree);
        return true;
      }
      Result<merkle::Frontier> after = archive::TreeOfEdge(entry.last_lost, entry.edge);
      if (after.ok()) tree = *after;
      return after.ok();
    }));
    if (tree.size() == records) return tree.Root();
    return Status(Code::kUnavailable, "the node has not sent its newest records");
  }

  Status Read(uint64_t from, uint64_t to, const std::function<bool(Entry)>& each) override {
    auto request = client::RequestFor<v1::ReadRequest>(log());
    request.set_from(from);
    request.set_to(to);
    request.set_with_frames(true);
    request.set_past_damage(past_damage_);
    const auto take = [&each](v1::ReadResponse& answer) {
      for (const v1::LostRecords& lost : answer.lost()) {
        if (!each({.last_lost = lost.last_index(), .edge = lost.edge()})) return false;
      }
      for (v1::Record& record : *answer.mutable_records()) {
        if (!each({.frame = std::move(*record.mutable_frame())})) return false;
      }
      return true;
    };
    const Status read = client::ReadStream(node_->log, &v1::Log::Stub::Read, request, take);
    return read.code() != Code::kCorrupt
               ? read.Prepend(site_)
               : read.Prepend(site_).WithHint(
                     "name another site with --at; if no site has these records: --past-damage");
  }

  Status ReadChunks(std::span<const Digest> digests,
                    const std::function<void(const Digest&, std::string)>& each) override {
    // The archive owes what no site can give now, and asks for it in the next run.
    const auto take = [&each](const Digest& digest, std::string bytes) {
      each(digest, std::move(bytes));
      return Status();
    };
    return fetcher_.FetchAll(digests, take).Prepend("read the documents");
  }

  Status ReadDocuments(uint64_t to, const std::function<void(std::string_view)>& each) override {
    v1::AsOf as_of;
    as_of.set_index(to);
    v1::ListItemsRequest request = client::ItemsRequest(log(), as_of, "", kDocumentPrefix);
    request.set_versions_max(UINT32_MAX);
    request.set_as_records(true);
    request.set_past_damage(true);
    const auto take = [&each](const v1::ListItemsResponse& answer) {
      for (const std::string& frame : answer.records()) each(frame);
      return true;
    };
    return client::ReadStream(node_->tender, &v1::Tender::Stub::ListItems, request, take)
        .Prepend(site_);
  }

  // A note that a mirror has cosigned is worth the wait, unless no mirror keeps up.
  Result<KeptCheckpoints> Checkpoints(uint64_t records) override {
    constexpr client::Millis kSigningTakesAtMost(15'000);
    const client::Deadline give_up = context_->deadline().Within(kSigningTakesAtMost);
    for (client::Backoff backoff(client::Millis(20), client::Millis(100));;) {
      const auto answer = Call(node_->checkpoints.get(), &v1::Checkpoints::Stub::Get,
                               client::RequestFor<v1::CheckpointsRequest>(log()),
                               context_->timeout(), "ask for the checkpoint");
      if (answer.status().code() == Code::kUnimplemented) return KeptCheckpoints();
      RETURN_IF_ERROR(answer.status());
      std::string text;
      for (const std::string& key : answer->keys()) text += key + "\n";
      text += "\n" + answer->cosigned();
      if (answer->newest() != answer->cosigned()) text += "\n" + answer->newest();
      ASSIGN_OR_RETURN(KeptCheckpoints kept, ParseKeptCheckpoints(text).Prepend(site_));
      const auto awaited =
          ParseCheckpointNote(is_protected_ ? answer->cosigned() : answer->newest());
      if ((awaited.ok() && awaited->checkpoint.size >= records) || !backoff.Wait(give_up)) {
        return kept;
      }
    }
  }

 private:
  const std::string& log() const { return context_->log(); }

  Context* const context_;
  const std::string site_;
  const std::shared_ptr<client::NodeStubs> node_;
  const bool past_damage_;
  const client::Fetcher fetcher_{log(), context_->cluster()->Holders(log(), node_)};
  bool is_primary_ = false;
  bool is_protected_ = false;
};

}  // namespace

Result<std::unique_ptr<archive::Source>> OpenArchiveSource(Context* context, bool past_damage) {
  ASSIGN_OR_RETURN(const client::NodeView* node, context->BestNode());
  const client::NodeView* const here = context->cluster()->Find(context->globals.here);
  if (!context->selected.at.empty()) {
    ASSIGN_OR_RETURN(node, context->Site(context->selected.at));
  } else if (here != nullptr && here->Log(context->log()) != nullptr) {
    node = here;
  }
  return std::unique_ptr<archive::Source>(
      std::make_unique<NodeArchiveSource>(context, *node, past_damage));
}

}  // namespace kembar::ctl
