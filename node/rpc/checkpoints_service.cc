// SPDX-License-Identifier: Apache-2.0
// The service Checkpoints (checkpoint.proto): signed notes, public keys, and the alarms about them.

#include <algorithm>
#include <utility>

#include "kembar/v1/checkpoint.grpc.pb.h"
#include "node/rpc/own_people.h"
#include "node/rpc/services.h"
#include "node/service/log.h"
#include "node/signing/notary.h"
#include "replicator/base/utf8.h"
#include "replicator/schema/limits.h"

namespace kembar {
namespace {

// A note that does not exist stays empty.
Status WriteNoteText(const Result<CheckpointNote>& note, std::string* out) {
  if (note.ok()) *out = FormatNote(note->note);
  return note.status().code() == Code::kNotFound ? Status() : note.status();
}

class CheckpointsService final : public v1::Checkpoints::Service {
 public:
  explicit CheckpointsService(ServiceParts parts) : parts_(std::move(parts)) {}

  grpc::Status Get(grpc::ServerContext* call, const v1::CheckpointsRequest* request,
                   v1::CheckpointsResponse* response) override {
    return gate_.Serve(call, Right::kRead, request->log(),
                       [&](const std::string& log) { return Describe(log, *request, response); });
  }

  grpc::Status RotateKeys(grpc::ServerContext* call, const v1::RotateKeysRequest* /*request*/,
                          v1::RotateKeysResponse* response) override {
    const auto rotate = [&]() -> Status {
      RETURN_IF_ERROR(CheckOwnPerson(*call, Msg("replace the keys of")));
      ASSIGN_OR_RETURN(const std::vector<NoteKey> keys, notary_->RotateKeys());
      response->set_node(parts_.node);
      for (const NoteKey& key : keys) response->add_keys(FormatNoteKey(key));
      return {};
    };
    return gate_.Answer({}, rotate(), call);
  }

  grpc::Status Acknowledge(grpc::ServerContext* call, const v1::AcknowledgeRequest* request,
                           v1::AcknowledgeResponse* /*response*/) override {
    return gate_.Serve(call, Right::kAdminister, request->log(), [&](const std::string& log) {
      RETURN_IF_ERROR(CheckOwnPerson(*call, Msg("end the alarms of")));
      RETURN_IF_ERROR(notary_->Acknowledge(log, request->key()));
      std::string reason = ReadableText(request->reason().substr(0, kNameBytesMax));
      std::ranges::replace_if(
          reason, [](unsigned char c) { return c < ' ' || c == '"'; }, ' ');
      LogWarning("alarm_acknowledged log={} key={} by=\"{}\" reason=\"{}\"", log, request->key(),
                 gate_.Actor(*call, call->peer()), reason);
      return Status();
    });
  }

 private:
  // The keys come last, so that they include those of every note.
  Status Describe(const std::string& log, const v1::CheckpointsRequest& request,
                  v1::CheckpointsResponse* out) const {
    out->set_node(parts_.node);
    out->set_log(log);
    RETURN_IF_ERROR(WriteNoteText(notary_->Cosigned(log), out->mutable_cosigned()));
    RETURN_IF_ERROR(WriteNoteText(notary_->Newest(log), out->mutable_newest()));
    if (out->newest().empty()) out->set_newest(out->cosigned());
    if (request.covering() != 0) {
      RETURN_IF_ERROR(
          WriteNoteText(notary_->Covering(log, request.covering(), request.with_handed()),
                        out->mutable_covering()));
    }
    for (const Contradiction& known : notary_->Evidence(log)) {
      v1::TwoHistories* const to = out->add_evidence();
      to->set_primary(ReadableText(known.primary));
      to->set_first(FormatNote(known.first.note));
      to->set_second(FormatNote(known.second.note));
      to->set_found_us(known.found_us);
      to->set_acknowledged(known.acknowledged);
    }
    if (request.with_kept()) {
      ASSIGN_OR_RETURN(const KeptCheckpoints kept, notary_->Kept(log));
      out->set_kept(FormatKeptCheckpoints(kept));
    }
    for (const NoteKey& key : notary_->Keys(log)) out->add_keys(FormatNoteKey(key));
    // Handed keys come from other sites, with their old checkpoints. A caller that does not ask for
    // them would take them for this site's own word.
    if (!request.with_handed()) return {};
    for (const auto& [key, site] : notary_->HandedKeys(log)) {
      v1::HandedKey* const handed = out->add_handed_keys();
      handed->set_key(FormatNoteKey(key));
      handed->set_site(ReadableText(site));
      out->add_keys(handed->key());
    }
    return {};
  }

  const ServiceParts parts_;
  AccessGate& gate_ = *parts_.gate;
  CheckpointNotary* const notary_ = parts_.notary;
};

}  // namespace

std::unique_ptr<grpc::Service> NewCheckpointsService(const ServiceParts& parts) {
  return std::make_unique<CheckpointsService>(parts);
}

}  // namespace kembar
