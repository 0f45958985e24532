// SPDX-License-Identifier: Apache-2.0
// The service ContentRelease (release.proto): who may plan, list, sign and cancel an erasure.

#include <algorithm>
#include <utility>

#include "kembar/v1/release.grpc.pb.h"
#include "node/erasure/erasure_runner.h"
#include "node/rpc/own_people.h"
#include "node/rpc/services.h"
#include "node/service/log.h"
#include "proto/wire/signed_order.h"
#include "replicator/base/config_text.h"
#include "replicator/base/escape.h"
#include "replicator/base/utf8.h"

namespace kembar {
namespace {

constexpr size_t kErasureActorBytesMax = 300;

void WriteErasureRecord(Draft draft, v1::ReleaseRecord* out) {
  out->set_item(std::move(draft.item));
  out->set_payload(std::move(draft.payload));
}

void WriteErasureDetails(const ErasureView& view, v1::ReleaseDetails* out) {
  for (const ErasureSurvey::File& file : view.files) {
    v1::ReleaseDetails::File* const to = out->add_files();
    to->set_path(ReadableText(file.path));
    to->set_versions(file.versions);
    to->set_bytes(file.bytes);
  }
  for (const ConcernedPackage& package : view.packages) {
    v1::ReleaseDetails::Package* const to = out->add_packages();
    to->set_package(ReadableText(package.package));
    to->set_title(ReadableText(package.title));
    to->set_last_time_us(package.last_time_us);
  }
  for (const std::string& path : view.other_paths) out->add_other_paths(ReadableText(path));
  out->set_shared_bytes(view.shared_bytes);
  for (const ErasureView::Staying& staying : view.staying) {
    v1::ReleaseDetails::Staying* const to = out->add_staying();
    to->set_path(ReadableText(staying.path));
    to->set_versions(staying.versions);
    to->set_why(staying.why.English());
  }
}

void WriteErasureInfo(const ErasureView& view, v1::ReleaseInfo* out) {
  // In the order of ErasureState.
  static constexpr v1::ReleaseState kStates[] = {v1::RELEASE_STATE_ORDERED,
                                                 v1::RELEASE_STATE_WAITING, v1::RELEASE_STATE_DONE,
                                                 v1::RELEASE_STATE_CANCELLED};
  out->set_id(view.id);
  out->set_digest(std::string(AsBytes(view.digest)));
  out->set_state(kStates[static_cast<size_t>(view.state)]);
  out->set_reason(view.reason);
  out->set_ordered_by(ReadableText(view.ordered.person));
  out->set_ordered_us(view.ordered.time_us);
  out->set_index(view.ordered.index);
  out->set_bytes(view.bytes);
  for (const auto& [site, person] : view.signed_by) {
    v1::ReleaseInfo::Signature* const to = out->add_signed_by();
    to->set_site(ReadableText(site));
    to->set_person(ReadableText(person));
  }
  for (const std::string& site : view.unsigned_sites) out->add_unsigned_sites(ReadableText(site));
  out->set_cancelled_by(ReadableText(view.cancelled_by));
  out->set_wait_left_s((view.wait_left_ms + 999) / 1'000);
  out->set_why(ReadableText(view.why.English()));
}

class ErasureService final : public v1::ContentRelease::Service {
 public:
  explicit ErasureService(ServiceParts parts) : parts_(std::move(parts)) {}

  grpc::Status Plan(grpc::ServerContext* call, const v1::PlanReleaseRequest* request,
                    v1::PlanReleaseResponse* response) override {
    return gate_.Serve(call, Right::kAdminister, request->log(), [&](const std::string& log) {
      RETURN_IF_ERROR(gate_.Check(*call, {.right = Right::kRead, .log = log}));
      erasure_runner_->AwaitLedger(log);
      return erasure_runner_->With(log, [&](ErasureCoordinator* coordinator) {
        ASSIGN_OR_RETURN(
            ErasurePlan plan,
            coordinator->Plan(request->path(), request->older_than_s(), request->reason()));
        WriteErasureInfo(plan.view, response->mutable_release());
        WriteErasureDetails(plan.view, response->mutable_release()->mutable_details());
        WriteErasureRecord(std::move(plan.record), response->mutable_record());
        response->set_left_over(plan.left_over);
        return Status();
      });
    });
  }

  grpc::Status List(grpc::ServerContext* call, const v1::ListReleasesRequest* request,
                    v1::ListReleasesResponse* response) override {
    const Right right = request->details() ? Right::kRead : Right::kStatus;
    return gate_.Serve(call, right, request->log(), [&](const std::string& log) {
      const bool reads = gate_.Judge(*call->auth_context(), {Right::kRead, log}).allowed;
      response->set_node(parts_.node);
      response->set_log(log);
      response->set_wait_s(erasure_runner_->wait_s());
      if (request->details()) erasure_runner_->AwaitLedger(log);
      return erasure_runner_->With(log, [&](ErasureCoordinator* coordinator) {
        ASSIGN_OR_RETURN(auto views, coordinator->List(request->id(), request->details()));
        const bool with_files = request->with_files() && reads && !request->details();
        for (ErasureView& view : views) {
          const Status named = with_files ? coordinator->AddFiles(&view) : Status();
          if (!named.ok()) view.why = named.what();  // a person can still cancel the order
          v1::ReleaseInfo* const to = response->add_releases();
          WriteErasureInfo(view, to);
          if (!reads) to->clear_reason();
          if (request->details() || with_files) WriteErasureDetails(view, to->mutable_details());
          if (!request->with_puts()) continue;
          to->mutable_released_puts()->Add(view.erased_puts.begin(), view.erased_puts.end());
        }
        return Status();
      });
    });
  }

  grpc::Status Sign(grpc::ServerContext* call, const v1::SignReleaseRequest* request,
                    v1::ReleaseRecord* response) override {
    return gate_.Serve(call, Right::kAdminister, request->log(), [&](const std::string& log) {
      RETURN_IF_ERROR(CheckOwnPerson(*call, Msg("sign a release at")));
      if (request->digest().size() != sizeof(Digest)) {
        return Status(Code::kInvalid, Msg("digests: one is not 32 bytes long"));
      }
      const Digest digest = DigestFromBytes(request->digest());
      ErasureSeal seal{.person = PersonOf(*call, request->actor())};
      // The person signs the digest with his own key, which must be that of the caller.
      if (gate_.knows_callers()) {
        seal.signed_order = request->signed_order();
        ASSIGN_OR_RETURN(
            const Identity signer,
            SignerOfOrder(seal.signed_order, ErasureTextOfPerson(digest, parts_.node)));
        if (signer.ToString() != seal.person) {
          return Status(Code::kDenied, Msg("the signature is not that of {}", {seal.person}));
        }
      }
      erasure_runner_->AwaitLedger(log);
      return erasure_runner_->With(log, [&](ErasureCoordinator* coordinator) {
        ASSIGN_OR_RETURN(Draft record, coordinator->Sign(request->id(), digest, seal));
        LogWarning("release_signed log={} id={} by={}", log, request->id(), Quoted(seal.person));
        WriteErasureRecord(std::move(record), response);
        return Status();
      });
    });
  }

  grpc::Status Cancel(grpc::ServerContext* call, const v1::CancelReleaseRequest* request,
                      v1::ReleaseRecord* response) override {
    return gate_.Serve(call, Right::kStatus, request->log(), [&](const std::string& log) {
      RETURN_IF_ERROR(CheckPersonOfSite(*call, log));
      const std::string person = PersonOf(*call, request->actor());
      return erasure_runner_->With(log, [&](ErasureCoordinator* coordinator) {
        ASSIGN_OR_RETURN(Draft record,
                         coordinator->Cancel(request->id(), person, request->reason()));
        LogWarning("release_cancelled log={} id={} by={}", log, request->id(), Quoted(person));
        WriteErasureRecord(std::move(record), response);
        return Status();
      });
    });
  }

 private:
  std::string PersonOf(const grpc::ServerContext& call, const std::string& claimed) const {
    return gate_.Actor(
        call, PlainLine(claimed.empty() ? call.peer() : claimed.substr(0, kErasureActorBytesMax)));
  }

  Status CheckPersonOfSite(const grpc::ServerContext& call, const std::string& log) const {
    if (!gate_.knows_callers()) return {};
    ASSIGN_OR_RETURN(const Identity caller, CertifiedPeer(*call.auth_context()));
    const auto is_of_caller = [&caller](const NoteKey& key) {
      return key.Institution() == caller.institution;
    };
    if (caller.kind == Identity::Kind::kPerson &&
        std::ranges::any_of(parts_.notary->Keys(log), is_of_caller)) {
      return {};
    }
    return {Code::kDenied, Msg("only a person of one of the log's sites may cancel a release")};
  }

  const ServiceParts parts_;
  AccessGate& gate_ = *parts_.gate;
  ErasureRunner* const erasure_runner_ = parts_.erasure_runner;
};

}  // namespace

std::unique_ptr<grpc::Service> NewErasureService(const ServiceParts& parts) {
  return std::make_unique<ErasureService>(parts);
}

}  // namespace kembar
